//! A reservation is found by what its guest knows.

use entity::search::search;
use entity::tables::reservation::{Details, Reservation};
use sea_orm::ConnectionTrait as _;
use serde_json::json;

use crate::support::{Fresh, LONG_MS, details, lease, new_key, response};
use entity::lifecycle::{Effect, NewKey};

crate::on_both_databases![a_guest_is_found_however_the_desk_spells_it];

async fn a_guest_is_found_however_the_desk_spells_it(fresh: Fresh) {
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
                let booked = Effect::Create(Reservation {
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
    assert_eq!(find("A-17", 3).await, [4, 0, 7]);
    // The key of an erased response no longer says that it has booked.
    let erase = "UPDATE idempotency_key SET answer_status = 410 WHERE state = 'completed'";
    fresh.raw.execute_unprepared(erase).await.unwrap();
    assert_eq!(find("B-18", 10).await, [5, 1]);
}
