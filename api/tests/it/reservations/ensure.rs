//! `POST /reservations/ensure`: one order, one booking, whatever becomes of its key.

use crate::support::client::Request;
use crate::support::prelude::*;

tests!(both [
    an_order_is_booked_once_and_then_shown,
    an_order_belongs_to_its_account_and_to_no_key,
    a_request_in_flight_answers_as_for_a_key,
    an_unknown_outcome_blocks_every_body,
    a_reservation_of_the_other_route_counts,
    only_fields_that_cannot_have_been_altered_are_compared: "slow",
    a_refusal_is_replayed_and_is_replaced_by_a_corrected_body,
    a_released_key_is_replaceable_only_after_its_final_check,
    a_reservation_outranks_a_released_or_stale_key,
    a_crash_is_recovered_as_a_creation,
    processes_and_the_cleanup_race_for_the_same_orders: "slow",
    no_process_replays_a_refusal_that_another_has_replaced,
] sqlite [
    the_reference_is_required,
    an_adopted_order_is_not_compared_in_what_its_operator_did_not_know,
    an_erased_refusal_stays_a_refusal,
    an_operator_finds_the_key_by_the_order,
    a_known_order_is_answered_beyond_the_rate_limit,
    a_booked_order_needs_no_slot_and_a_corrected_one_waits_for_it,
] postgres [
    a_worker_that_lost_its_lease_does_not_show_the_booking_of_another_body,
]);

fn order(case: &Case) -> Value {
    let body = case.body();
    changed(
        &body,
        json!({"client_reference": format!("注文 {}", body["item_code"].as_str().unwrap())}),
    )
}

fn ensure(service: &Service, body: &Value) -> Request {
    service.request("POST", "/reservations/ensure").json(body)
}

async fn delete_settled_keys(case: &Case) {
    case.database.execute("DELETE FROM idempotency_key WHERE expires_at_ms IS NOT NULL").await;
}

async fn keys_in(case: &Case, condition: &str) -> i64 {
    case.database
        .number(&format!("SELECT count(*) AS n FROM idempotency_key WHERE {condition}"))
        .await
}

#[track_caller]
fn expect_reused(reply: &Reply, mismatch: &[&str]) -> Value {
    let problem = reply.expect_problem(422, "reference-reused").json();
    assert_eq!(
        (&problem["retry"], &problem["mismatch"]),
        (&json!("never"), &json!(mismatch)),
        "{reply:?}"
    );
    problem["reservation"].clone()
}

async fn an_order_is_booked_once_and_then_shown(case: &Case) {
    let upstream = case.upstream().await;
    let service = case.api(&upstream).set("SCHEDULER", "off").start().await;
    let body = order(case);
    let first = ensure(&service, &body).await;
    first.expect_created();
    for retention in ["runs", "is over", "is over, and the key is deleted"] {
        let again = ensure(&service, &body).await;
        again.expect_same_reservation(&first);
        assert_eq!(
            (again.body(), again.header("location")),
            (first.body(), first.header("location")),
            "{retention}"
        );
        let other = ensure(&service, &changed(&body, json!({"quantity": 2, "note": "n"}))).await;
        assert_eq!(expect_reused(&other, &["/note", "/quantity"]), first.json(), "{retention}");
        match retention {
            "runs" => case.database.execute("UPDATE idempotency_key SET expires_at_ms = 1").await,
            _ => delete_settled_keys(case).await,
        }
    }
    assert_eq!((upstream.request_count(), keys_in(case, "true").await), (1, 0));
}

async fn the_reference_is_required(case: &Case) {
    let (upstream, service) = case.start_service().await;
    for reference in [None, Some(Value::Null), Some(json!("")), Some(json!(17))] {
        let mut body = case.body();
        body.as_object_mut()
            .unwrap()
            .extend(reference.map(|reference| ("client_reference".to_owned(), reference)));
        let errors =
            ensure(&service, &body).await.expect_problem(400, "request-invalid").json()["errors"]
                .clone();
        assert_eq!(
            (&errors[0]["pointer"], &errors[1]),
            (&json!("/client_reference"), &Value::Null),
            "{body}"
        );
    }
    service
        .request("POST", "/reservations/ensure?a=1")
        .json(&order(case))
        .await
        .expect_problem(400, "request-invalid");
    let read = service.get("/reservations/ensure").await;
    assert_eq!(
        read.expect_problem(405, "method-not-allowed").header("allow"),
        Some("OPTIONS, POST")
    );
    assert_eq!(upstream.request_count(), 0);
}

async fn an_order_belongs_to_its_account_and_to_no_key(case: &Case) {
    let upstream = case.upstream().await;
    let service = case
        .api(&upstream)
        .set("API_TOKENS", "acme:acme-1,acme:acme-2,other:other-1")
        .start()
        .await;
    let body = changed(&case.body(), json!({"client_reference": "order-17"}));
    service.post("order-17", &case.body()).await.expect_created();
    let first = ensure(&service, &body).raw_key("order-17").await;
    first.expect_created();
    ensure(&service, &body)
        .token("acme-2")
        .raw_key("another")
        .await
        .expect_same_reservation(&first);
    ensure(&service, &body).token("other-1").await.expect_created();
    ensure(&service, &changed(&body, json!({"client_reference": "ORDER-17"})))
        .await
        .expect_created();
    // The keyed route books whatever the reference.
    service
        .post(&case.key(), &changed(&case.body(), json!({"client_reference": "order-17"})))
        .await
        .expect_created();
}

async fn a_request_in_flight_answers_as_for_a_key(case: &Case) {
    let upstream = case.upstream().await;
    let service = case.api(&upstream).set("BOOKING_TIMEOUT", "25s").start().await;
    let body = order(case);
    upstream.on_post(&body, [vec![Barrier("book")]]);
    let first = ensure(&service, &body).in_flight();
    upstream.wait_for_post(&body).await;
    let conflict = ensure(&service, &body).await;
    assert!(
        !conflict.expect_problem(409, "key-in-progress").json()["detail"]
            .to_string()
            .contains("key"),
        "{conflict:?}"
    );
    let accepted = ensure(&service, &body).prefer("respond-async").await;
    assert_eq!(
        (accepted.status, &accepted.json()["status"]),
        (202, &json!("pending")),
        "{accepted:?}"
    );
    assert_eq!(
        expect_reused(
            &ensure(&service, &changed(&body, json!({"quantity": 2}))).await,
            &["/quantity"]
        ),
        Value::Null
    );
    let waiting = ensure(&service, &body).waiting_in_flight().await;
    upstream.open_barrier("book");
    let first = first.await.unwrap();
    assert_eq!(first.expect_created()["id"], accepted.json()["id"]);
    waiting.await.unwrap().expect_same_reservation(&first);
    assert_eq!(upstream.posts(&body).len(), 1);
}

async fn an_unknown_outcome_blocks_every_body(case: &Case) {
    let upstream = case.upstream_with(false, false).await;
    let (service, body) = (case.api(&upstream).start().await, order(case));
    upstream.on_post(&body, [vec![Book, Close]]);
    ensure(&service, &body).await.expect_problem(503, "outcome-pending");
    eventually("the key is unknown", async || {
        (keys_in(case, "state = 'outcome_unknown'").await == 1).then_some(())
    })
    .await;
    ensure(&service, &body).await.expect_problem(409, "outcome-unknown");
    expect_reused(&ensure(&service, &changed(&body, json!({"quantity": 2}))).await, &["/quantity"]);
    assert_eq!(upstream.request_count(), 1);
}

async fn a_reservation_of_the_other_route_counts(case: &Case) {
    let (upstream, service) = case.start_service().await;
    let body = order(case);
    let mut made = Vec::new();
    for _ in 0..3 {
        made.push(service.post(&case.key(), &body).await.id());
    }
    // The oldest confirmed one, or else the oldest.
    for (cancelled, shown) in [(0, 1), (1, 2), (2, 0)] {
        service.delete(&made[cancelled]).await.expect_no_content();
        ensure(&service, &body)
            .await
            .expect_same_reservation(&service.reservation(&made[shown]).await);
    }
    assert_eq!(upstream.posts(&body).len(), 3);
}

async fn only_fields_that_cannot_have_been_altered_are_compared(case: &Case) {
    let (upstream, service) = case.start_service().await;
    let other = json!({
        "item_code": "OTHER", "quantity": 9, "reserved_by": "jiro", "note": "other",
        "starts_at": "2031-01-01T00:00:00Z",
        "contact": {"email": "jiro@example.com"},
    });
    for (steps, compared) in [
        (
            "cancel",
            &["/contact", "/item_code", "/note", "/quantity", "/reserved_by", "/starts_at"][..],
        ),
        ("change", &["/contact", "/item_code", "/reserved_by"]),
        ("note", &["/contact", "/item_code", "/quantity", "/reserved_by", "/starts_at"]),
        ("note by-0.4.0", &["/contact", "/item_code", "/reserved_by"]),
        ("change cancel", &["/contact", "/item_code", "/reserved_by"]),
        ("erase", &["/item_code", "/quantity", "/starts_at"]),
        ("erase again", &["/item_code", "/quantity", "/starts_at"]),
        ("change erase", &["/item_code"]),
    ] {
        let own = json!({
            "reserved_by": steps, "note": "window", "starts_at": "2030-01-01T09:00:00+09:00",
            "contact": {"email": "taro@example.com"}, "metadata": {"seat": "12"},
        });
        let body = changed(&order(case), own);
        let id = ensure(&service, &body).await.id();
        for step in steps.split(' ') {
            let change = json!({"quantity": 2, "note": null, "starts_at": null});
            let erase = ["person", "erase", "--reservation", &id, "--reason", "asked"];
            match step {
                "cancel" => _ = service.delete(&id).await.expect_no_content(),
                "change" => {
                    assert_eq!(service.patch(&id, &case.key(), "*", &change).await.status, 200)
                }
                "note" => {
                    let change = json!({"note": "door"});
                    assert_eq!(service.patch(&id, &case.key(), "*", &change).await.status, 200)
                }
                "by-0.4.0" => {
                    let change = "UPDATE reservation SET quantity = 2, version = version + 1";
                    case.database.execute(&format!("{change} WHERE id = '{id}'")).await;
                }
                _ => _ = case.jobs(&upstream).arguments(erase).run().await.expect_success(),
            }
        }
        let now = service.reservation(&id).await;
        ensure(&service, &body).await.expect_same_reservation(&now);
        assert_eq!(
            expect_reused(&ensure(&service, &changed(&body, other.clone())).await, compared),
            now.json(),
            "{steps}"
        );
        ensure(&service, &body).await.expect_same_reservation(&now);
    }
    assert_eq!(upstream.requests("POST").len(), 8);
}

async fn a_refusal_is_replayed_and_is_replaced_by_a_corrected_body(case: &Case) {
    let (upstream, service) = case.start_service().await;
    let body = changed(&order(case), json!({"quantity": 9}));
    upstream.on_post(&body, [vec![Status(409)], vec![Answer]]);
    let refused = ensure(&service, &body).await;
    let detail = &refused.expect_problem(422, "booking-rejected").json()["detail"];
    assert_eq!(detail, "The booking system refused this order. Nothing is booked.");
    ensure(&service, &body).await.expect_replay_of(&refused);
    let corrected = ensure(&service, &changed(&body, json!({"quantity": 1}))).await;
    assert_eq!(
        expect_reused(&ensure(&service, &body).await, &["/quantity"]),
        corrected.expect_created()
    );
    let posts = upstream.posts(&body);
    assert!(
        posts.len() == 2 && posts[0].body["reference"] != posts[1].body["reference"],
        "{posts:?}"
    );

    // The refusal of a key stays.
    let (key, body) = (case.key(), order(case));
    upstream.on_post(&body, [vec![Status(409)], vec![Answer]]);
    service.post(&key, &body).await.expect_problem(422, "booking-rejected");
    let other = case.api(&upstream).start().await;
    other
        .post(&key, &changed(&body, json!({"quantity": 2})))
        .await
        .expect_problem(422, "key-reused");
}

/// Loses the request of an order, and waits until its key is released. The final check is an hour
/// away.
async fn released(case: &Case, upstream: &Upstream) -> (Service, Value) {
    let service =
        case.api(upstream).set("ABSENT_AFTER", "1h").set("ANSWER_WITHIN", "3s").start().await;
    let body = order(case);
    upstream.on_post(&body, [vec![Close]]);
    ensure(&service, &body).await.expect_problem(503, "outcome-pending");
    eventually("the key is released", async || {
        (keys_in(case, "state = 'released'").await == 1).then_some(())
    })
    .await;
    upstream.on_post(&body, [vec![Answer]]);
    (service, body)
}

async fn a_released_key_is_replaceable_only_after_its_final_check(case: &Case) {
    let upstream = case.upstream().await;
    let (service, body) = released(case, &upstream).await;
    assert_eq!(
        ensure(&service, &body).until_final().await.id(),
        upstream.posts(&body)[0].body["reference"]
    );

    let (service, body) = released(case, &upstream).await;
    let other = changed(&body, json!({"quantity": 2}));
    ensure(&service, &other).await.expect_problem(409, "reservation-busy");
    case.database
        .execute("UPDATE idempotency_key SET next_look_at_ms = 1 WHERE state = 'released'")
        .await;
    let booked = ensure(&service, &other).until_final().await;
    assert_eq!(booked.json()["quantity"], 2, "{booked:?}");
    assert_ne!(booked.id(), upstream.posts(&body)[0].body["reference"]);
}

async fn a_reservation_outranks_a_released_or_stale_key(case: &Case) {
    let upstream = case.upstream().await;
    let (service, body) = released(case, &upstream).await;
    service.kill_9();
    let service = case.api(&upstream).set("SCHEDULER", "off").start().await;
    let keyed = service.post(&case.key(), &body).await;
    let sent = upstream.request_count();
    ensure(&service, &body).await.expect_same_reservation(&keyed);
    let expire_lease = "UPDATE idempotency_key SET state = 'in_progress', lease_until_ms = 1, \
         next_look_at_ms = NULL WHERE state = 'released'";
    case.database.execute(expire_lease).await;
    ensure(&service, &body).await.expect_same_reservation(&keyed);
    assert_eq!(upstream.request_count(), sent);
}

async fn a_crash_is_recovered_as_a_creation(case: &Case) {
    let upstream = case.upstream_with(false, true).await;
    let (service, body) =
        (case.api(&upstream).set("BOOKING_TIMEOUT", "20s").start().await, order(case));
    upstream.on_post(&body, [vec![Book, Silence]]);
    let _connection = ensure(&service, &body).send().await.unwrap();
    let booking = upstream.wait_for_booking(&body).await;
    service.kill_9();
    assert_eq!(keys_in(case, "operation = 'createReservation'").await, 1);
    case.expire_leases().await;
    service.restart().await;
    case.expect_no_orphans(&upstream, &service).await;
    delete_settled_keys(case).await;
    let found = ensure(&service, &body).await;
    assert_eq!(
        (found.status, found.id(), upstream.posts(&body).len()),
        (200, booking.reference, 1)
    );
}

async fn a_known_order_is_answered_beyond_the_rate_limit(case: &Case) {
    let upstream = case.upstream().await;
    let service = case.api(&upstream).set("RATE_LIMIT", "2/h").start().await;
    let (body, refused) = (order(case), order(case));
    upstream.on_post(&refused, [vec![Status(409)]]);
    let first = ensure(&service, &body).await;
    let refusal = ensure(&service, &refused).await;
    // A corrected body is a new request, and one that is turned away leaves the refusal stored.
    ensure(&service, &changed(&refused, json!({"quantity": 2})))
        .await
        .expect_problem(429, "too-many-requests");
    ensure(&service, &refused).await.expect_replay_of(&refusal);
    delete_settled_keys(case).await;
    ensure(&service, &body).await.expect_same_reservation(&first);
}

/// The booking system would book every request that reaches it, and each key is deleted as soon as
/// it is settled.
async fn processes_and_the_cleanup_race_for_the_same_orders(case: &Case) {
    let upstream = case.upstream_with(false, true).await;
    let servers = together(
        (0..3).map(|_| Box::pin(case.api(&upstream).set("BOOKING_TIMEOUT", "20s").start())),
    )
    .await;
    let orders: Vec<_> = (0..20).map(|_| order(case)).collect();
    // Each caller has a quantity of its own. Every other order is refused first, so that the bodies
    // replace each other.
    orders.iter().step_by(2).for_each(|body| {
        upstream.on_post(body, [vec![Status(409)], vec![Status(409)], vec![Answer]])
    });
    let caller = async |number: usize| {
        let mut ids = Vec::new();
        for body in &orders {
            let body = changed(body, json!({"quantity": 1 + number % 2}));
            let id = eventually("the order has a reservation", async || {
                let reply = ensure(&servers[number % 3], &body).prefer("wait=5").await;
                assert!(matches!(reply.status, 200..=202 | 409 | 422), "{reply:?}");
                let shown = if reply.status <= 201 {
                    reply.json()
                } else {
                    reply.json()["reservation"].clone()
                };
                shown["id"].as_str().map(str::to_owned)
            });
            ids.push(id.await);
        }
        ids
    };
    let cleanup = async {
        loop {
            let _ = case
                .database
                .try_rows("DELETE FROM idempotency_key WHERE answer_status = 201")
                .await;
            sleep_ms(5).await;
        }
    };
    let seen = tokio::select! {
        seen = futures_util::future::join_all((0..6).map(&caller)) => seen,
        () = cleanup => unreachable!(),
    };
    let booked: Vec<_> = upstream.bookings().into_iter().map(|booking| booking.reference).collect();
    assert!(seen.iter().all(|ids| *ids == booked), "{seen:?} {booked:?}");
}

async fn no_process_replays_a_refusal_that_another_has_replaced(case: &Case) {
    let (upstream, one) = case.start_service().await;
    let (other, body) = (case.api(&upstream).start().await, order(case));
    upstream.on_post(&body, [vec![Status(409)], vec![Answer]]);
    for _ in 0..2 {
        ensure(&one, &body).await.expect_problem(422, "booking-rejected");
    }
    ensure(&other, &changed(&body, json!({"quantity": 2}))).await.expect_created();
    expect_reused(&ensure(&one, &body).await, &["/quantity"]);
}

async fn a_booked_order_needs_no_slot_and_a_corrected_one_waits_for_it(case: &Case) {
    let upstream = case.upstream().await;
    let service = case
        .api(&upstream)
        .set("BOOKING_CONCURRENCY", "1")
        .set("BOOKING_TIMEOUT", "25s")
        .start()
        .await;
    let (booked, refused, slow) = (order(case), order(case), case.body());
    let first = service.post(&case.key(), &booked).await;
    upstream.on_post(&refused, [vec![Status(409)], vec![Answer]]);
    let refusal = ensure(&service, &refused).await;
    upstream.on_post(&slow, [vec![Barrier("turn"), Answer]]);
    assert_eq!(service.post(&case.key(), &slow).prefer("respond-async").await.status, 202);
    upstream.wait_for_post(&slow).await;
    let calls = upstream.request_count();

    ensure(&service, &booked).await.expect_same_reservation(&first);
    let corrected = ensure(&service, &changed(&refused, json!({"quantity": 2}))).in_flight();
    sleep_ms(300).await;
    ensure(&service, &refused).await.expect_replay_of(&refusal);
    assert_eq!(upstream.request_count(), calls);
    upstream.open_barrier("turn");
    assert_eq!(corrected.await.unwrap().expect_created()["quantity"], 2);
}

async fn a_worker_that_lost_its_lease_does_not_show_the_booking_of_another_body(case: &Case) {
    let upstream = case.upstream().await;
    let start = async || {
        case.api(&upstream).set("SCHEDULER", "off").set("BOOKING_TIMEOUT", "25s").start().await
    };
    let (paused, other, body) = (start().await, start().await, order(case));
    upstream.on_post(&body, [vec![Barrier("refuse"), Status(409)], vec![Answer]]);
    let first = ensure(&paused, &body).prefer("wait=25").in_flight();
    upstream.wait_for_post(&body).await;
    paused.pause();
    // As if another worker had taken the key over and released it permanently.
    let release = "UPDATE idempotency_key SET state = 'released', attempt = 2, \
         lease_token = 'other', lease_until_ms = NULL, expires_at_ms = 99999999999999";
    case.database.execute(release).await;
    ensure(&other, &changed(&body, json!({"quantity": 2}))).await.expect_created();
    upstream.open_barrier("refuse");
    paused.resume();
    first.await.unwrap().expect_problem(503, "outcome-pending");
}

async fn an_operator_finds_the_key_by_the_order(case: &Case) {
    let (upstream, service) = case.start_service().await;
    let body = changed(&case.body(), json!({"client_reference": "order-17"}));
    upstream.on_post(&body, [vec![Status(409)]]);
    ensure(&service, &body).await.expect_problem(422, "booking-rejected");
    let show = |more: &'static str| {
        case.jobs(&upstream)
            .arguments(["keys", "show", "order-17"].into_iter().chain(more.split_whitespace()))
            .run()
    };
    for more in ["", "--account local"] {
        let shown = show(more).await;
        assert!(
            shown
                .expect_success()
                .stdout
                .contains(upstream.posts(&body)[0].body["reference"].as_str().unwrap()),
            "{shown:?}"
        );
    }
    // An unrelated key has the same name.
    service.post("order-17", &case.body()).await.expect_created();
    for more in ["", "--account local"] {
        show(more).await.expect_refusal();
    }
}

async fn an_erased_refusal_stays_a_refusal(case: &Case) {
    let (upstream, service) = case.start_service().await;
    let body = changed(&order(case), json!({"reserved_by": "taro"}));
    upstream.on_post(&body, [vec![Status(409)], vec![Answer]]);
    ensure(&service, &body).await.expect_problem(422, "booking-rejected");
    case.jobs(&upstream)
        .arguments(["person", "erase", "--reserved-by", "taro", "--reason", "asked"])
        .run()
        .await
        .expect_success();
    ensure(&service, &body).await.expect_problem(422, "booking-rejected");
    ensure(&service, &changed(&body, json!({"quantity": 2}))).await.expect_created();
}

async fn an_adopted_order_is_not_compared_in_what_its_operator_did_not_know(case: &Case) {
    let (upstream, service) = case.start_service().await;
    let body = changed(&order(case), json!({"contact": {"email": "taro@example.com"}}));
    let booked = ensure(&service, &body).await.expect_created();
    case.database.execute("DELETE FROM reservation").await;
    delete_settled_keys(case).await;
    let text = |name: &str| booked[name].as_str().unwrap();
    let adopt = ["keys", "adopt", text("id"), "--booking-id", text("booking_id")];
    let adopt = adopt.into_iter().chain(["--account", "local", "--reason", "restored"]);
    let adopt = adopt.chain(["--client-reference", text("client_reference")]);
    case.jobs(&upstream).arguments(adopt).run().await.expect_success();
    assert_eq!(ensure(&service, &body).await.status, 200);
    expect_reused(&ensure(&service, &changed(&body, json!({"quantity": 7}))).await, &["/quantity"]);
}
