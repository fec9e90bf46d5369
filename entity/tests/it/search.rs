//! A reservation is found by what its guest knows.

use entity::search::{exact, search};
use entity::tables::reservation::{self, Details, ListSelection, Reservation, Status};
use entity::timestamp::Timestamp;
use sea_orm::ConnectionTrait as _;
use serde_json::json;

use crate::support::{LONG_MS, TestDatabase, details, lease, new_key, response};
use entity::lifecycle::{NewKey, ReservationEffect};

crate::on_both_databases![
    a_guest_is_found_however_the_desk_spells_it,
    closer_matches_come_first_from_any_batch,
    a_list_has_full_pages_however_rare_its_filter,
];

/// Several batches of reservations. The number of each is its booking id, and the end of its id.
pub async fn fill(fresh: &TestDatabase, count: u32) {
    let insert = format!(
        "WITH RECURSIVE numbers (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM numbers \
         WHERE n < {count}) INSERT INTO reservation (id, account, status, item_code, quantity, \
         reserved_by, booking_id, created_at_ms, updated_at_ms, client_reference, starts_at_us) \
         SELECT '00000000-0000-0000-0000-' || (100000000000 + n), 'shop-' || (n % 7 / 5), \
         CASE WHEN n % 450 = 0 THEN 'cancelled' ELSE 'confirmed' END, \
         CASE WHEN n % 1000 < 2 THEN 'RARE' ELSE 'ROOM' END, 1, '小林 ' || n, CAST(n AS text), 1, 1, \
         CASE WHEN n % 900 = 0 THEN 'order' END, n % 50 FROM numbers"
    );
    fresh.raw.execute_unprepared(&insert).await.unwrap();
}

async fn closer_matches_come_first_from_any_batch(fresh: TestDatabase) {
    fill(&fresh, 4001).await;
    // The first and the last rows of batches. One name has the separator of a batch in it.
    for (number, name) in [(1, "林"), (2, "林\u{1f}実"), (2001, "林田"), (2002, "林 花子")]
    {
        let rename =
            format!("UPDATE reservation SET reserved_by = '{name}' WHERE booking_id = '{number}'");
        fresh.raw.execute_unprepared(&rename).await.unwrap();
    }
    let found = search(&fresh.db, "林", 6).await.unwrap();
    let numbers: Vec<_> = found.iter().map(|id| &id[32..]).collect();
    assert_eq!(numbers, ["0001", "2002", "0002", "2001", "4001", "4000"]);
    assert_eq!(reservation::find_by_booking(&fresh.db, "1").await.unwrap().unwrap().id, found[0]);
}

/// Compares the pages of every combination of filters with a filtered list of everything.
async fn a_list_has_full_pages_however_rare_its_filter(fresh: TestDatabase) {
    fill(&fresh, 4500).await;
    let (all, _) = reservation::select(&fresh.db, ListSelection::default(), 5000).await.unwrap();
    let at = |micros| Timestamp::from_micros(micros).ok();
    for choice in 0..64 {
        let has = |bit: u32| choice >> bit & 1 == 1;
        let status = has(1).then_some(if has(2) { Status::Confirmed } else { Status::Cancelled });
        let mut selection = ListSelection {
            account: has(0).then(|| "shop-0".into()),
            status,
            item_code: has(2).then(|| "RARE".into()),
            client_reference: has(3).then(|| "order".into()),
            starts_from: at(1).filter(|_| has(4)),
            starts_before: at(49).filter(|_| has(5)),
            after: None,
        };
        let mut expected: Vec<_> = all.iter().collect();
        expected.retain(|Reservation { account, status: own, details, .. }| {
            (!has(0) || account == "shop-0")
                && status.is_none_or(|status| status == *own)
                && (!has(2) || details.item_code == "RARE")
                && (!has(3) || details.client_reference.is_some())
                && (!has(4) || details.starts_at >= at(1))
                && (!has(5) || details.starts_at < at(49))
        });
        if has(4) || has(5) {
            expected.sort_by_key(|one| (one.details.starts_at, one.id.clone()));
        }
        let pages: Vec<_> = expected.chunks(3).collect();
        for number in 0..pages.len().clamp(1, 4) {
            let (page, next) = reservation::select(&fresh.db, selection.clone(), 3).await.unwrap();
            let page: Vec<_> = page.iter().collect();
            assert_eq!(page, pages.get(number).copied().unwrap_or_default(), "{selection:?}");
            assert_eq!(next.is_some(), number + 1 < pages.len(), "{selection:?}");
            selection.after = next;
        }
    }
}

async fn a_guest_is_found_however_the_desk_spells_it(fresh: TestDatabase) {
    let guests = [
        ("Jörg Müller", "A-17", json!({"email": "Joerg@Example.com", "phone": "+49 30 901820"})),
        ("佐藤　花子", "B-18", json!({"phone": "090-1234-5678"})),
        ("ИВАН O'Brien", "100%", json!({"email": "a_b@example.org"})),
        ("Team A-17", "C-19", json!({})),
    ];
    // Each guest has a reservation, and a later request whose outcome is open.
    let mut ids = Vec::new();
    for is_booked in [true, false] {
        for (number, (name, order, contact)) in guests.iter().enumerate() {
            let (reserved_by, client_reference) = ((*name).into(), Some((*order).into()));
            let details = Details { reserved_by, client_reference, ..details() };
            let mut request = json!(details);
            request["contact"] = contact.clone();
            let key = NewKey {
                request: request.to_string().into_bytes(),
                ..new_key(&format!("{is_booked} {number}"))
            };
            let leased = lease(&fresh.keys, &key).await;
            ids.push(key.reference.clone());
            if is_booked {
                let booking_id = format!("BK{number}");
                let booked = ReservationEffect::Create(Reservation {
                    extras: serde_json::from_value(request).unwrap(),
                    ..Reservation::new(key.reference, key.account, details, booking_id, 1)
                });
                fresh.keys.finalize(&leased.lease, &response("x"), &booked, LONG_MS).await.unwrap();
            }
        }
    }
    let unreadable = NewKey { request: b"\xff".to_vec(), ..new_key("unreadable") };
    lease(&fresh.keys, &unreadable).await;

    let find = async |text: &str, limit| {
        let found = search(&fresh.db, text, limit).await.unwrap();
        found.iter().map(|id| ids.iter().position(|known| known == id).unwrap()).collect::<Vec<_>>()
    };
    for (texts, expected) in [
        (&["müller", "MULLER", "Müller, Jörg", "ｊｏｒｇ", " joerg@example.COM "][..], &[4, 0][..]),
        (&["030 901820", "+4930901820"], &[4, 0]),
        (&["佐藤花子", "花子 佐藤", "佐藤", "09012345678", "+81 90-1234-5678", "b-18"], &[5, 1]),
        (&["иван", "o’brien", "100%", "a_b@"], &[6, 2]),
        (&["A-17"], &[4, 0, 7, 3]),
        (&["TÉAM"], &[7, 3]),
        (&["bk1", &ids[1].to_uppercase()], &[1]),
        (&[&*ids[5]], &[5]),
        (&["%", "*", "[", ".", "'", "\\", "", "a%b@", "Jörg Brien", "090 1234 5679"], &[]),
    ] {
        for text in texts {
            assert_eq!(find(text, 10).await, expected, "{text}");
        }
    }
    // An index knows the order numbers of reservations, but not those of keys.
    for (text, expected) in [
        ("a-17", &[0][..]),
        ("＃Ｂー１８", &[1]),
        (&ids[1].to_uppercase(), &[1]),
        (&ids[5], &[5]),
        ("Jörg", &[]),
        ("", &[]),
    ] {
        let expected: Vec<_> = expected.iter().map(|number| ids[*number].clone()).collect();
        assert_eq!(exact(&fresh.db, text, 10).await.unwrap(), expected, "{text}");
    }
    assert_eq!(find("A-17", 3).await, [4, 0, 7]);
    // The key of an erased response no longer says that it has booked.
    let erase = "UPDATE idempotency_key SET answer_status = 410 WHERE state = 'completed'";
    fresh.raw.execute_unprepared(erase).await.unwrap();
    assert_eq!(find("B-18", 10).await, [5, 1]);
}

#[test]
fn the_keyboard_of_an_arabic_name_does_not_matter() {
    for (one, other) in [("محـــمد", "محمد"), ("کریمی", "كريمي"), ("فاطمة مصطفى", "فاطمه مصطفي")]
    {
        for (typed, stored) in [(one, other), (other, one)] {
            assert!(
                entity::search::SearchQuery::new(typed).occurs_in(stored),
                "{typed} in {stored}"
            );
        }
    }
}
