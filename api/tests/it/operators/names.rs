//! The text that an operator types finds the request that they mean, or none.

use crate::support::client::Request;
use crate::support::prelude::*;
use crate::support::service::Exit;

tests!(both [
    a_write_refuses_a_name_of_two_unknown_outcomes,
    the_typed_order_number_comes_before_the_trimmed_one,
] sqlite [
    the_refusal_also_lists_an_ensured_order,
    a_command_names_a_settled_order_with_the_same_name,
    a_key_may_equal_its_own_order_number_and_a_booking_id,
    an_account_ignores_the_orders_of_others,
    spaces_and_quotes_around_a_name_are_dropped,
    each_spelling_finds_a_booking_that_the_database_has_lost,
    an_id_in_capitals_is_erased,
    an_id_in_capitals_finds_its_cancellation,
    a_reference_in_capitals_continues_a_list,
    an_id_in_capitals_names_a_reservation,
    a_reference_in_capitals_settles_its_key,
    keys_and_order_numbers_keep_their_case,
    a_uuid_names_its_key_or_order_in_either_case,
    every_command_reads_each_spelling_of_an_id,
    keys_and_order_numbers_keep_their_hyphens,
    the_reference_of_a_change_finds_its_booking,
    an_expired_key_is_not_reported_as_unbooked,
    only_an_absence_makes_an_unknown_uuid_an_error,
    an_order_number_finds_its_released_key,
]);

struct Desk<'a> {
    case: &'a Case,
    upstream: Upstream,
    service: Service,
}

impl<'a> Desk<'a> {
    async fn start(case: &'a Case) -> Self {
        let (upstream, service) = case.start_service().await;
        Self { case, upstream, service }
    }

    /// Only a person can settle a lost response, and nothing contradicts a wrong release.
    async fn without_lookups(case: &'a Case) -> Self {
        let upstream = case.upstream_with(false, false).await;
        Self { case, service: case.api(&upstream).start().await, upstream }
    }

    fn order(&self, number: &str) -> Value {
        changed(&self.case.body(), json!({"client_reference": number}))
    }

    async fn book(&self, number: &str) -> String {
        self.service.post(&self.case.key(), &self.order(number)).await.id()
    }

    /// Returns the reference of a request with an unknown outcome, whose call has done `effect`.
    async fn lose(&self, request: Request, body: &Value, effect: &[Step]) -> String {
        self.upstream.on_post(body, [[effect, &[Status(500)]].concat(), vec![Answer]]);
        assert!(!request.await.is_final());
        let running = "SELECT count(*) AS n FROM idempotency_key WHERE state = 'in_progress'";
        eventually("the outcome is unknown", async || {
            (self.case.database.number(running).await == 0).then_some(())
        })
        .await;
        self.case.end_in_flight_window("state = 'outcome_unknown'").await;
        self.upstream.posts(body)[0].body["reference"].as_str().unwrap().to_owned()
    }

    async fn lose_unbooked(&self, key: &str, number: &str) -> String {
        let body = self.order(number);
        self.lose(self.service.post(key, &body), &body, &[]).await
    }

    /// The `name` is the last argument, and may have spaces.
    async fn run(&self, words: &str, name: &str) -> Exit {
        self.case.jobs(&self.upstream).arguments(words.split(' ').chain([name])).run().await
    }

    async fn expect_output(&self, words: &str, name: &str, part: &str) -> Exit {
        let exit = self.run(words, name).await;
        assert!(exit.expect_success().stdout.contains(part), "{words} {name:?}: {exit:?}");
        exit
    }

    async fn get(&self, path: &str) -> Reply {
        self.service.get(&format!("/operator/{path}")).unchecked().await
    }

    async fn post(&self, path: &str, body: Value) -> Reply {
        self.service.request("POST", &format!("/operator/{path}")).json(&body).unchecked().await
    }

    async fn attempt(&self, name: &str) -> Value {
        self.get(&format!("keys/{name}")).await.json()["key"]["attempt"].clone()
    }
}

const RELEASE: &str = "keys release --reason checked";
const RELEASE_IN_ACCOUNT: &str = "keys release --reason checked --account local";

async fn a_write_refuses_a_name_of_two_unknown_outcomes(case: &Case) {
    let desk = Desk::without_lookups(case).await;
    let (first, second) = (desk.order("7"), desk.order("1042"));
    let booked = desk.lose(desk.service.post("1042", &first), &first, &[Book]).await;
    let unbooked = desk.lose(desk.service.post("other", &second), &second, &[]).await;
    let both = format!("{booked}, {unbooked}");
    for (words, name) in [
        ("keys resolve --not-booked --force --reason checked", "1042"),
        ("keys resolve --booking-id B-1 --dry-run --reason checked", "1042"),
        ("keys look-again --reason checked", "1042"),
        (RELEASE, "\"1042\""),
        (RELEASE_IN_ACCOUNT, "1042"),
    ] {
        let exit = desk.run(words, name).await;
        assert!(exit.expect_refusal().stderr.contains(&both), "{words}: {exit:?}");
    }
    let attempt = desk.attempt("1042").await;
    let decision = json!({"reference": "1042", "attempt": attempt, "not_booked": true});
    for (path, body, status) in [
        ("keys/1042/resolve", json!({"reason": "r", "attempt": attempt, "not_booked": true}), 400),
        ("keys/1042/look-again", json!({"reason": "r", "attempt": attempt}), 400),
        ("settle", json!({"reason": "r", "keys": [decision]}), 200),
    ] {
        let reply = desk.post(path, body).await;
        assert!(reply.status == status && reply.text().contains(&both), "{reply:?}");
    }
    assert!(desk.expect_output("keys show", "1042", &booked).await.stderr.contains(&unbooked));

    desk.run("keys release --reason checked --account acme", &unbooked).await.expect_refusal();
    desk.expect_output(RELEASE_IN_ACCOUNT, &unbooked, "is released").await;
    desk.service.post("other", &second).await.expect_created();
    desk.service.post("1042", &first).await.expect_problem(409, "outcome-unknown");
    assert_eq!(desk.upstream.bookings().len(), 2);
}

async fn the_refusal_also_lists_an_ensured_order(case: &Case) {
    let desk = Desk::without_lookups(case).await;
    let keyed = desk.lose_unbooked("1042", "7").await;
    let order = desk.order("1042");
    let ensure = desk.service.request("POST", "/reservations/ensure").json(&order);
    let ensured = desk.lose(ensure, &order, &[]).await;
    for words in [RELEASE, RELEASE_IN_ACCOUNT] {
        let exit = desk.run(words, "1042").await;
        assert!(exit.expect_refusal().stderr.contains(&format!("{keyed}, {ensured}")), "{exit:?}");
    }
}

async fn a_command_names_a_settled_order_with_the_same_name(case: &Case) {
    let desk = Desk::without_lookups(case).await;
    let other = desk.book("1042").await;
    desk.lose_unbooked("1042", "7").await;
    for words in ["keys show", "keys show --account local", "keys lookup", RELEASE] {
        let exit = desk.run(words, "1042").await;
        assert!(exit.expect_success().stderr.contains(&other), "{words}: {exit:?}");
    }
    assert_eq!(desk.service.key_state("1042").await.as_deref(), Some("released"));
}

async fn a_key_may_equal_its_own_order_number_and_a_booking_id(case: &Case) {
    let desk = Desk::without_lookups(case).await;
    desk.book("7").await;
    let name = desk.upstream.bookings().remove(0).booking_id;
    let reference = desk.lose_unbooked(&name, &name).await;
    let exit = desk.expect_output(RELEASE, &name, &reference).await;
    assert!(!exit.stderr.contains("order number"), "{exit:?}");
}

async fn an_account_ignores_the_orders_of_others(case: &Case) {
    let desk = Desk::without_lookups(case).await;
    let other = desk.lose_unbooked("other", "1042").await;
    case.database.execute("UPDATE idempotency_key SET account = 'acme'").await;
    let reference = desk.lose_unbooked("1042", "7").await;
    let exit = desk.expect_output(RELEASE_IN_ACCOUNT, "1042", &reference).await;
    assert!(!exit.stderr.contains(&other), "{exit:?}");
}

async fn the_typed_order_number_comes_before_the_trimmed_one(case: &Case) {
    let desk = Desk::without_lookups(case).await;
    let orders = [
        ("17 ", desk.book("17 ").await),
        ("17", desk.book("17").await),
        (" 17", desk.lose_unbooked("key", " 17").await),
    ];
    for (number, id) in orders {
        desk.expect_output("reservations show", number, &id).await;
        desk.expect_output("keys show", number, &id).await;
        let shown = desk.get(&format!("keys/{}", number.replace(' ', "%20"))).await;
        assert_eq!(shown.json()["reference"], id);
    }
}

async fn spaces_and_quotes_around_a_name_are_dropped(case: &Case) {
    let desk = Desk::start(case).await;
    let id = desk.book("17").await;
    desk.expect_output("reservations show", "17 ", &id).await;
    for name in ["17 ", "\"17\"", &format!(" {id}\n")] {
        desk.expect_output("keys show", name, &id).await;
    }
}

async fn each_spelling_finds_a_booking_that_the_database_has_lost(case: &Case) {
    let desk = Desk::start(case).await;
    let id = desk.book("17").await;
    desk.service.kill_9();
    for table in ["idempotency_key", "reservation", "attempt_journal"] {
        case.database.execute(&format!("DELETE FROM {table}")).await;
    }
    let booking_id = desk.upstream.bookings().remove(0).booking_id;
    for typed in spellings(&id) {
        assert_eq!(desk.expect_output("keys lookup", &typed, &booking_id).await.stderr, "");
    }
    let adopt = format!(
        "keys adopt --booking-id {booking_id} --account local --item-code ITEM-0 --quantity 1 \
         --reserved-by hanako --client-reference 17 --reason restored"
    );
    desk.expect_output(&adopt, &id.to_uppercase(), &id).await;
}

async fn an_id_in_capitals_is_erased(case: &Case) {
    let desk = Desk::start(case).await;
    let id = desk.book("17").await.to_uppercase();
    desk.expect_output("person erase --reason asked --reservation", &id, "reservations: 1").await;
    assert_eq!(case.database.rows_with("hanako").await, 0);
}

async fn an_id_in_capitals_finds_its_cancellation(case: &Case) {
    let desk = Desk::start(case).await;
    let id = desk.book("17").await;
    desk.service.delete(&id).await.expect_no_content();
    let show = "keys show --account local --operation cancelReservation";
    desk.expect_output(show, &id.to_uppercase(), "cancelReservation").await;
}

async fn a_reference_in_capitals_continues_a_list(case: &Case) {
    let desk = Desk::start(case).await;
    let (first, second) = (desk.book("17").await, desk.book("18").await);
    let after = first.to_uppercase();
    assert!(
        !desk.expect_output("keys list --after", &after, &second).await.stdout.contains(&first)
    );
    assert_eq!(desk.get(&format!("keys?after={after}")).await.json()[0]["reference"], second);
}

async fn an_id_in_capitals_names_a_reservation(case: &Case) {
    let (upstream, service) = case.start_without_scheduler().await;
    let desk = Desk { case, upstream, service };
    let id = desk.book("17").await;
    let capitals = id.to_uppercase();
    for path in ["keys/ID", "keys/ID/booking", "reservations/ID", "reservations/ID/booking"] {
        assert_eq!(desk.get(&path.replace("ID", &capitals)).await.status, 200, "{path}");
    }
    for exact_only in [true, false] {
        let found = desk.post("search", json!({"text": capitals, "exact_only": exact_only})).await;
        assert_eq!(found.json()["items"][0]["reservation"]["id"], id);
    }
    // A refused cancellation of the order leaves an entry to dismiss.
    desk.upstream.on_change([vec![Refuse(422, "too late")]]);
    let order = json!({"client_reference": "17"});
    desk.service.request("POST", "/reservations/cancel").json(&order).await;
    for (action, body) in [
        ("refresh", json!({})),
        ("dismiss", json!({"reason": "r", "dry_run": true})),
        ("cancel", json!({"reason": "r", "version": 1, "dry_run": true})),
    ] {
        let reply = desk.post(&format!("reservations/{capitals}/{action}"), body).await;
        assert_eq!(reply.status, 200, "{reply:?}");
    }
    desk.upstream.on_change([vec![Answer]]);
    for (words, part) in [
        ("keys show", &*id),
        ("keys lookup", "booked as"),
        ("reservations show", &id),
        ("reservations list --search", &id),
        ("attention dismiss --reason seen", "is dismissed"),
        ("reservations cancel --reason asked", "is cancelled"),
    ] {
        desk.expect_output(words, &capitals, part).await;
    }
}

async fn a_reference_in_capitals_settles_its_key(case: &Case) {
    let desk = Desk::without_lookups(case).await;
    let capitals = desk.lose_unbooked("key", "17").await.to_uppercase();
    let attempt = desk.attempt(&capitals).await;
    let body = json!({"reason": "r", "attempt": attempt, "not_booked": true, "dry_run": true});
    assert_eq!(desk.post(&format!("keys/{capitals}/resolve"), body).await.status, 200);
    let decision = json!({"reference": capitals, "attempt": attempt, "not_booked": true});
    let body = json!({"reason": "r", "keys": [decision], "dry_run": true});
    assert_eq!(desk.post("settle", body).await.json()[0]["state"], "released");
    desk.expect_output(RELEASE, &capitals, "is released").await;
}

async fn keys_and_order_numbers_keep_their_case(case: &Case) {
    let desk = Desk::start(case).await;
    let (key, number) = ("key-a".to_owned(), "order-a".to_owned());
    for (key, number) in
        [(key.clone(), number.clone()), (key.to_uppercase(), number.to_uppercase())]
    {
        let id = desk.service.post(&key, &desk.order(&number)).await.id();
        desk.expect_output("keys show", &key, &id).await;
        desk.expect_output("keys show --account local", &key, &id).await;
        desk.expect_output("keys show", &number, &id).await;
        desk.expect_output("reservations show", &number, &id).await;
    }
}

async fn a_uuid_names_its_key_or_order_in_either_case(case: &Case) {
    let desk = Desk::without_lookups(case).await;
    let [key, number, unknown] = [(); 3].map(|()| case.key());
    let id = desk.service.post(&key.to_uppercase(), &desk.order(&number)).await.id();
    for words in ["keys show", "keys show --account local"] {
        desk.expect_output(words, &key, &id).await;
        desk.expect_output(words, &number.to_uppercase(), &id).await;
    }
    desk.expect_output("reservations show", &number.to_uppercase(), &id).await;
    let list = desk.get(&format!("reservations?client_reference={}", number.to_uppercase())).await;
    assert_eq!(list.json()["items"][0]["reservation"]["id"], id, "{list:?}");

    let reference = desk.lose_unbooked("key", &unknown.to_uppercase()).await;
    desk.expect_output("keys show", &unknown, &reference).await;
}

fn spellings(id: &str) -> [String; 4] {
    [id.to_uppercase(), id.replace('-', ""), format!("{{{id}}}"), format!(" {id} ")]
}

async fn every_command_reads_each_spelling_of_an_id(case: &Case) {
    let desk = Desk::start(case).await;
    let (id, next) = (desk.book("17").await, desk.book("18").await);
    for typed in spellings(&id) {
        for (words, part) in [
            ("keys show --account local", &id),
            ("keys list --limit 1 --after", &next),
            ("reservations show", &id),
            ("reservations list --search", &id),
            ("reservations cancel --dry-run --reason asked", &id),
            ("person erase --dry-run --reason asked --reservation", &"reservations: 1".into()),
        ] {
            desk.expect_output(words, &typed, part).await;
        }
        let found = desk.post("search", json!({"text": typed, "exact_only": true})).await;
        assert_eq!(found.json()["items"][0]["reservation"]["id"], id);
    }
}

async fn keys_and_order_numbers_keep_their_hyphens(case: &Case) {
    let desk = Desk::start(case).await;
    let uuids = [(); 2].map(|()| uuid::Uuid::new_v4());
    for [key, number] in [uuids.map(|it| it.to_string()), uuids.map(|it| it.simple().to_string())] {
        let id = desk.service.post(&key, &desk.order(&number)).await.id();
        desk.expect_output("keys show", &key, &id).await;
        desk.expect_output("keys lookup", &key, "booked as").await;
        desk.expect_output("reservations show", &number, &id).await;
        let found = desk.post("search", json!({"text": number})).await.json();
        assert_eq!(found["items"].as_array().unwrap().len(), 1, "{found}");
    }
}

async fn an_expired_key_is_not_reported_as_unbooked(case: &Case) {
    let desk = Desk::start(case).await;
    let (random, like_ours) = (uuid::Uuid::new_v4(), uuid::Uuid::now_v7());
    for (key, status, output) in [
        (random.to_string(), 1, ""),
        (random.simple().to_string(), 1, ""),
        (like_ours.simple().to_string(), 1, ""),
        (like_ours.to_string(), 0, "not booked\n"),
    ] {
        let id = desk.service.settle(&key, &case.body()).await.expect_reserved().id();
        case.database.execute("DELETE FROM idempotency_key").await;
        for words in ["keys lookup", "keys lookup --account local"] {
            let exit = desk.run(words, &key).await;
            assert_eq!((exit.status, &*exit.stdout), (Some(status), output), "{exit:?}");
            assert!(exit.stderr.contains("for an expired key that proves nothing"), "{exit:?}");
            assert_eq!(exit.stderr.contains("there is no such key"), status == 1, "{exit:?}");
        }
        desk.expect_output("reservations list --search", "hanako", &id).await;
    }
}

async fn only_an_absence_makes_an_unknown_uuid_an_error(case: &Case) {
    let desk = Desk::start(case).await;
    desk.upstream.on_lookup([vec![Status(500)]]);
    desk.expect_output("keys lookup", &uuid::Uuid::new_v4().to_string(), "no clear answer").await;
}

async fn an_order_number_finds_its_released_key(case: &Case) {
    let desk = Desk::without_lookups(case).await;
    let reference = desk.lose_unbooked("key", "17").await;
    desk.expect_output(RELEASE, "17", "is released").await;
    desk.expect_output("keys show", "17", &reference).await;
}

async fn the_reference_of_a_change_finds_its_booking(case: &Case) {
    let desk = Desk::start(case).await;
    let id = desk.service.settle(&case.key(), &case.body()).await.expect_reserved().id();
    desk.service.patch(&id, &case.key(), "*", &json!({"quantity": 2})).until_final().await;
    let of_change =
        "SELECT reference AS name FROM idempotency_key WHERE reference <> reservation_id";
    let reference = &case.database.texts(of_change).await[0];
    for words in ["keys lookup", "keys lookup --account local"] {
        desk.expect_output(words, reference, "booked as").await;
    }
}
