//! A key or an order number that is a UUID is the same in small letters and in capitals.

use crate::support::client::Request;
use crate::support::pgbouncer::PgBouncer;
use crate::support::prelude::*;

tests!(both [
    a_key_replays_in_the_other_case,
    other_keys_and_numbers_keep_their_case,
    two_spellings_at_once_book_once,
    the_key_of_a_change_replays_in_the_other_case,
    the_other_case_waits_for_the_first_request,
    the_other_case_takes_over_after_a_crash,
    an_expired_key_is_new_in_either_case,
    an_order_is_found_in_the_other_case,
    a_refused_order_is_corrected_in_the_other_case,
    a_list_has_both_spellings_in_order,
    a_cancellation_covers_both_spellings,
    the_release_job_finishes_a_cancellation_in_the_other_case,
    a_given_up_order_ends_when_the_other_case_books,
] sqlite [
    the_other_case_is_a_duplicate_while_both_wait_for_a_slot,
] postgres [
    two_spellings_at_once_book_once_behind_a_pooler,
]);

/// A new UUID, with each of its spellings first.
fn pairs(case: &Case) -> [[String; 2]; 2] {
    // A random one may have no letter.
    let [one, other] = [(); 2].map(|()| format!("a{}", &case.key()[1..]));
    [[one.to_uppercase(), one], [other.clone(), other.to_uppercase()]]
}

fn numbered(body: &Value, number: &str) -> Value {
    changed(body, json!({"client_reference": number}))
}

fn ensure(service: &Service, body: &Value, number: &str) -> Request {
    service.request("POST", "/reservations/ensure").json(&numbered(body, number))
}

fn cancel(service: &Service, number: &str) -> Request {
    service.request("POST", "/reservations/cancel").json(&json!({"client_reference": number}))
}

async fn a_key_replays_in_the_other_case(case: &Case) {
    let (upstream, service) = case.start_service().await;
    // With a rate limit, a process reads each key before it claims.
    let reads_first = case.api(&upstream).set("RATE_LIMIT", "1000/s").start().await;
    for [key, other] in pairs(case) {
        let item = changed(&case.body(), json!({"contact": {"phone": "1"}}));
        let first = service.post(&key, &numbered(&item, &key)).await;
        first.expect_created();
        for service in [&service, &reads_first] {
            let changed = changed(&numbered(&item, &other), json!({"quantity": 2}));
            let refused = service.post(&other, &changed).await;
            assert_eq!(
                refused.expect_problem(422, "key-reused").json()["mismatch"],
                json!(["/quantity"])
            );
            for (key, number) in [(&other, &other), (&other, &key), (&key, &other)] {
                service.post(key, &numbered(&item, number)).await.expect_replay_of(&first);
            }
        }
        let record = service.key_record(&other).await.unwrap();
        assert_eq!([&record["key"], &record["reservation_id"]], [&other, &first.id()]);
    }
    assert_eq!(upstream.request_count(), 2);
}

async fn other_keys_and_numbers_keep_their_case(case: &Case) {
    let (upstream, service) = case.start_service().await;
    let uuid = "8e03978e-40d5-43e8-bc93-6894a57f9324";
    let names = ["a-17".into(), "A-17".into(), uuid.into(), uuid.replacen('e', "E", 1)];
    let longer = [format!("{uuid}-1"), format!("{uuid}-1").to_uppercase()];
    let body = case.body();
    for name in names.iter().chain(&longer) {
        service.post(name, &body).await.expect_created();
        ensure(&service, &case.body(), name).await.expect_created();
    }
    cancel(&service, "A-17").await.expect_no_content();
    assert_eq!(upstream.bookings().iter().filter(|booking| !booking.cancelled).count(), 11);
}

async fn race(case: &Case, url: &str) {
    let upstream = case.upstream().await;
    let start = || case.api(&upstream).set("DATABASE_URL", url).set("SCHEDULER", "off").start();
    let (one, two) = tokio::join!(start(), start());
    for _ in 0..3 {
        let mut requests = Vec::new();
        for [name, other] in (0..4).flat_map(|_| pairs(case)) {
            let (keyed, ordered) = (case.body(), case.body());
            for (service, name) in [(&one, &name), (&two, &other), (&one, &other)] {
                requests.extend([service.post(name, &keyed), ensure(service, &ordered, name)]);
            }
        }
        for reply in together(requests).await {
            assert!(matches!(reply.status, 200 | 201 | 409), "{reply:?}");
        }
    }
    assert_eq!(upstream.bookings().len(), 3 * 8 * 2);

    let [[number, other], _] = pairs(case);
    let made = ensure(&one, &case.body(), &number).await;
    let change =
        |service: &Service, key| service.patch(&made.id(), key, "*", &json!({"quantity": 2}));
    together([change(&one, &number), change(&two, &other)]).await;
    assert_eq!(upstream.requests("PATCH").len(), 1);
    together([cancel(&one, &number), cancel(&two, &other)]).await;
    cancel(&two, &other).until_final().await.expect_no_content();
    assert_eq!(upstream.requests("DELETE").len(), 1);
}

async fn two_spellings_at_once_book_once(case: &Case) {
    race(case, &case.database.url()).await;
}

async fn two_spellings_at_once_book_once_behind_a_pooler(case: &Case) {
    let pooler = PgBouncer::start(case.database.server(), "transaction", 4).await;
    race(case, &pooler.url(case.database.name(), "&statement-cache-capacity=0")).await;
}

async fn the_key_of_a_change_replays_in_the_other_case(case: &Case) {
    let (upstream, service) = case.start_service().await;
    // `*` passes every check before the claim, and the old tag fails one.
    for ([key, other], is_any_version) in pairs(case).into_iter().zip([true, false]) {
        let made = service.post(&case.key(), &case.body()).await;
        let etag = if is_any_version { "*".into() } else { made.etag() };
        let change = |key| service.patch(&made.id(), key, &etag, &json!({"quantity": 2}));
        let first = change(&key).await;
        change(&other).await.expect_replay_of(&first);
    }
    assert_eq!(upstream.requests("PATCH").len(), 2);
}

/// The second one must not hear that nothing was booked while the first may still book.
async fn the_other_case_is_a_duplicate_while_both_wait_for_a_slot(case: &Case) {
    let upstream = case.upstream().await;
    let service = case.api(&upstream).set("BOOKING_CONCURRENCY", "1").start().await;
    let ([spellings, _], blocker, body) = (pairs(case), case.body(), case.body());
    upstream.on_post(&blocker, [vec![Barrier("answer"), Answer]]);
    let _blocking = service.post_until_sent(&upstream, &case.key(), &blocker).await;
    let requests = spellings.map(|key| service.post(&key, &body).in_flight());
    let (second, _, mut first) = futures_util::future::select_all(requests).await;
    second.unwrap().expect_problem(409, "key-in-progress");
    assert!(upstream.posts(&body).is_empty());
    upstream.open_barrier("answer");
    first.remove(0).await.unwrap().expect_created();
}

async fn the_other_case_waits_for_the_first_request(case: &Case) {
    let (upstream, service) = case.start_service().await;
    let ([[key, other], _], body) = (pairs(case), case.body());
    upstream.on_post(&body, [vec![Barrier("answer"), Answer], vec![Answer]]);
    let first = service.post_until_sent(&upstream, &key, &body).await;
    let second = service.post(&other, &body).waiting_in_flight().await;
    upstream.open_barrier("answer");
    second.await.unwrap().expect_replay_of(&first.await.unwrap());
    assert_eq!(upstream.request_count(), 1);
}

async fn the_other_case_takes_over_after_a_crash(case: &Case) {
    let (upstream, service) = case.start_without_scheduler().await;
    let ([[key, other], _], body) = (pairs(case), case.body());
    upstream.on_post(&body, [vec![Book, Barrier("never")], vec![Answer]]);
    let interrupted = service.post(&key, &body).in_flight();
    let booking = upstream.wait_for_booking(&body).await;
    service.kill_9();
    let _ = interrupted.await;
    case.expire_leases().await;
    service.restart().await;
    let recovered = service.post(&other, &body).await.expect_reserved();
    assert_eq!((recovered.id(), upstream.bookings().len()), (booking.reference, 1));
    service.post(&key, &body).await.expect_replay_of(&recovered);
}

async fn an_expired_key_is_new_in_either_case(case: &Case) {
    let (upstream, service) = case.start_without_scheduler().await;
    for [key, other] in pairs(case) {
        service.post(&key, &case.body()).await.expect_created();
        case.database.execute("UPDATE idempotency_key SET expires_at_ms = 1").await;
        assert_eq!(service.key_record(&other).await, None);
        service.post(&other, &case.body()).await.expect_created();
    }
    assert_eq!(upstream.bookings().len(), 4);
}

async fn an_order_is_found_in_the_other_case(case: &Case) {
    let (upstream, service) = case.start_without_scheduler().await;
    for [number, other] in pairs(case) {
        let body = case.body();
        let first = ensure(&service, &body, &number).await;
        first.expect_created();
        case.database.execute("DELETE FROM idempotency_key").await;
        // This process has never seen this spelling, so only its claim can find the reservation.
        ensure(&service, &body, &other).await.expect_same_reservation(&first);
        let refused = ensure(&service, &changed(&body, json!({"quantity": 2})), &other).await;
        assert_eq!(
            refused.expect_problem(422, "reference-reused").json()["mismatch"],
            json!(["/quantity"])
        );
    }
    assert_eq!(upstream.request_count(), 2);
}

async fn a_refused_order_is_corrected_in_the_other_case(case: &Case) {
    let (upstream, service) = case.start_service().await;
    let ([[number, other], _], body) = (pairs(case), case.body());
    upstream.on_post(&body, [vec![Status(409)], vec![Answer]]);
    for number in [&number, &other] {
        ensure(&service, &body, number).await.expect_problem(422, "booking-rejected");
    }
    let corrected = changed(&body, json!({"quantity": 2}));
    let made = ensure(&service, &corrected, &other).await;
    made.expect_created();
    ensure(&service, &corrected, &number).await.expect_same_reservation(&made);
    assert_eq!(upstream.posts(&body).len(), 2);
}

async fn a_list_has_both_spellings_in_order(case: &Case) {
    let (_upstream, service) = case.start_service().await;
    let [spellings, _] = pairs(case);
    let mut ids = Vec::new();
    for (day, spelling) in [(3, 0), (1, 1), (5, 1), (2, 0), (4, 0)] {
        let start = json!({"starts_at": format!("2031-01-0{day}T00:00:00Z")});
        let body = numbered(&changed(&case.body(), start), &spellings[spelling]);
        ids.push(json!(service.post(&case.key(), &body).await.id()));
    }
    for (filter, order) in
        [("", [4, 3, 2, 1, 0]), ("&starts_from=2031-01-01T00:00:00Z", [1, 3, 0, 4, 2])]
    {
        for (number, limit) in spellings.iter().zip([2, 3]) {
            let query = format!("/reservations?client_reference={number}&limit={limit}{filter}");
            let (mut listed, mut cursor) = (Vec::new(), Some(String::new()));
            while let Some(after) = cursor {
                let page = service.get(&format!("{query}{after}")).await.json();
                let items = page["items"].as_array().unwrap();
                assert!((1..=limit).contains(&items.len()), "{page}");
                listed.extend(items.iter().map(|item| item["id"].clone()));
                cursor = page["next_cursor"].as_str().map(|next| format!("&cursor={next}"));
            }
            assert_eq!(listed, order.map(|place| ids[place].clone()), "{query}");
        }
    }
}

async fn a_cancellation_covers_both_spellings(case: &Case) {
    let (upstream, service) = case.start_without_scheduler().await;
    for [number, other] in pairs(case) {
        ensure(&service, &case.body(), &number).await.expect_created();
        service.post(&case.key(), &numbered(&case.body(), &other)).await.expect_created();
        cancel(&service, &other).await.expect_no_content();
        assert!(upstream.bookings().iter().all(|booking| booking.cancelled));
    }
    for [number, other] in pairs(case) {
        cancel(&service, &number).await.expect_no_content();
        ensure(&service, &case.body(), &other).await.expect_problem(422, "booking-rejected");
    }
    assert_eq!(upstream.bookings().len(), 4);
}

async fn the_release_job_finishes_a_cancellation_in_the_other_case(case: &Case) {
    let (upstream, service) = case.start_without_scheduler().await;
    let ([[number, other], _], body) = (pairs(case), case.body());
    upstream.on_post(&body, [vec![Barrier("answer"), Answer]]);
    let booking = ensure(&service, &body, &number).in_flight();
    upstream.wait_for_post(&body).await;
    cancel(&service, &other).await.expect_problem(503, "outcome-pending");
    upstream.open_barrier("answer");
    booking.await.unwrap().expect_created();
    case.database
        .execute("UPDATE closed_order SET next_check_at_ms = next_check_at_ms * 0 + 1")
        .await;
    case.jobs(&upstream).arguments(["--once", "--job", "release"]).run().await.expect_success();
    assert!(upstream.bookings()[0].cancelled);
}

async fn a_given_up_order_ends_when_the_other_case_books(case: &Case) {
    let upstream = case.upstream().await;
    let setup = case.api(&upstream).set("SCHEDULER", "off").set("RETRY_ACCEPTED_FOR", "0s");
    let service = setup.start().await;
    let wait_for_entries = async |count: usize| {
        eventually("the list has its entries", async || {
            let list = service.get("/operator/attention").unchecked().await.json();
            (list["items"].as_array().unwrap().len() == count).then_some(())
        })
        .await;
    };
    for [number, other] in pairs(case) {
        let body = case.body();
        upstream.on_post(&body, [vec![Status(401)], vec![Answer]]);
        assert_eq!(ensure(&service, &body, &number).prefer("respond-async").await.status, 202);
        wait_for_entries(1).await;
        ensure(&service, &body, &other).await.expect_created();
        wait_for_entries(0).await;
    }
}
