//! The desk sees and cancels requests that wait for the booking system.

use super::desk::{OperatorClient, listen};
use crate::support::prelude::*;

tests!(both [
    the_desk_closes_an_order_that_waits,
    the_desk_withdraws_a_keyed_request_and_leaves_its_order_open,
    a_call_that_hangs_lets_the_desk_cancel_only_an_order,
    the_desk_closes_an_order_that_was_given_up,
    the_desk_cancels_no_other_reservation_of_a_waiting_order,
    a_request_that_waits_has_no_stale_lease,
]);

fn order(case: &Case, number: &str) -> Value {
    changed(&case.body(), json!({"client_reference": number, "reserved_by": number}))
}

async fn ensure(service: &Service, body: &Value) -> Reply {
    service.request("POST", "/reservations/ensure").json(body).await
}

/// Returns the id of an accepted order, once its worker has ended.
async fn hand_over(case: &Case, service: &Service, body: &Value) -> String {
    let request = service.request("POST", "/reservations/ensure").json(body);
    let id = request.prefer("respond-async").await.id();
    case.wait_for_workers().await;
    id
}

async fn release_once(case: &Case, upstream: &Upstream) {
    case.expire_leases().await;
    case.jobs(upstream).arguments(["--once", "--job", "release"]).run().await.expect_success();
}

async fn cancel(desk: &OperatorClient<'_>, id: &str) -> Value {
    desk.cancel(id, json!({"version": 0})).await.json()
}

async fn outcome(service: &Service, id: &str) -> Value {
    let reservation = service.reservation(id).await.json();
    json!([reservation["status"], reservation["reason"]])
}

async fn events(case: &Case) -> Vec<String> {
    case.database.texts("SELECT event_type AS name FROM webhook_event ORDER BY id").await
}

async fn the_desk_closes_an_order_that_waits(case: &Case) {
    let _receiver = listen(case).await;
    let (upstream, service) = case.start_without_scheduler().await;
    let desk = OperatorClient::at(&service).await;
    let command = async |words: &str| case.jobs(&upstream).arguments(words.split(' ')).run().await;
    let (denied, unreached) = (order(case, "denied"), order(case, "unreached"));
    upstream.on_post(&denied, [vec![Status(401)], vec![Answer]]);
    let first = hand_over(case, &service, &denied).await;
    upstream.close().await;
    let second = hand_over(case, &service, &unreached).await;

    let trial = desk.cancel(&first, json!({"version": 0, "dry_run": true})).await.json();
    assert_eq!(trial, json!({"state": "cancelled", "done": false, "closes_order": true}));
    assert_eq!(desk.cancel(&first, json!({"version": 0, "here_only": true})).await.status, 400);
    assert_eq!(desk.history(&first).await, ["create pending"]);
    assert_eq!(cancel(&desk, &first).await["state"], "cancelled");

    let erase = "person erase --reserved-by unreached --reason asked";
    assert!(command(erase).await.expect_refusal().stderr.contains("`reservations cancel`"));
    let shown = command("reservations show unreached").await.stdout;
    assert!(shown.contains("waits for the booking system since"), "{shown}");
    let done = command(&format!("reservations cancel {second} --reason called")).await;
    assert!(done.expect_success().stdout.ends_with("its order is closed permanently\n"));

    upstream.open().await;
    release_once(case, &upstream).await;
    for (id, body) in [(&first, &denied), (&second, &unreached)] {
        assert_eq!(outcome(&service, id).await, json!(["rejected", "cancelled"]));
        let mut history = desk.history(id).await;
        history.sort();
        assert_eq!(history, ["close done", "create refused", "operator cancel requested"]);
        // A stored refusal alone would let the corrected order book.
        for again in [body.clone(), changed(body, json!({"quantity": 2}))] {
            ensure(&service, &again).await.expect_problem(422, "booking-rejected");
        }
    }
    assert!(upstream.bookings().is_empty());
    assert_eq!(events(case).await, ["reservation.rejected"; 2]);
    command(erase).await.expect_success();
}

async fn the_desk_withdraws_a_keyed_request_and_leaves_its_order_open(case: &Case) {
    let _receiver = listen(case).await;
    let (upstream, service) = case.start_without_scheduler().await;
    let (desk, key, body) = (OperatorClient::at(&service).await, case.key(), order(case, "17"));
    upstream.on_post(&body, [vec![Status(401)], vec![Answer]]);
    let id = service.post(&key, &body).prefer("respond-async").await.id();
    case.wait_for_workers().await;
    assert_eq!(cancel(&desk, &id).await, json!({"state": "cancelled", "done": true}));
    release_once(case, &upstream).await;
    service.post(&key, &body).await.expect_problem(422, "booking-rejected");
    assert!(upstream.bookings().is_empty());
    assert_eq!(outcome(&service, &id).await, json!(["rejected", "cancelled"]));
    assert_eq!(desk.history(&id).await, ["create refused", "operator cancel requested"]);
    assert_eq!(events(case).await, ["reservation.rejected"]);
    service.post(&case.key(), &body).await.expect_created();
}

async fn a_call_that_hangs_lets_the_desk_cancel_only_an_order(case: &Case) {
    let upstream = case.upstream().await;
    let setup = case.api(&upstream).set("BOOKING_TIMEOUT", "60s").set("LEASE", "5m");
    let service = setup.set("ANSWER_WITHIN", "60s").start().await;
    let desk = OperatorClient::at(&service).await;
    let (ordered, keyed, key) = (order(case, "17"), case.body(), case.key());
    let mut ids = Vec::new();
    for (body, request) in [
        (&ordered, service.request("POST", "/reservations/ensure").json(&ordered)),
        (&keyed, service.post(&key, &keyed)),
    ] {
        upstream.on_post(body, [vec![Barrier("answer"), Answer]]);
        ids.push(request.prefer("respond-async").await.id());
        upstream.wait_for_post(body).await;
    }
    assert_eq!(cancel(&desk, &ids[0]).await["state"], "pending");
    let trial = desk.cancel(&ids[1], json!({"version": 0, "dry_run": true})).await;
    assert_eq!(
        trial.expect_problem(400, "request-invalid").json()["cause"]["subcode"],
        "may_be_booked"
    );

    upstream.open_barrier("answer");
    let is_cancelled = async || (outcome(&service, &ids[0]).await[0] == "cancelled").then_some(());
    eventually("the late booking is cancelled", is_cancelled).await;
    service.wait_for_state(&key, "completed").await;
    assert!(
        upstream.bookings_of(&ordered)[0].cancelled && !upstream.bookings_of(&keyed)[0].cancelled
    );
}

async fn the_desk_closes_an_order_that_was_given_up(case: &Case) {
    let (upstream, service) = case.start_without_scheduler().await;
    let (desk, body) = (OperatorClient::at(&service).await, order(case, "17"));
    upstream.on_post(&body, [vec![Status(401)], vec![Answer]]);
    let id = hand_over(case, &service, &body).await;
    case.database.execute("UPDATE idempotency_key SET created_at_ms = 1, accepted_at_ms = 1").await;
    case.jobs(&upstream).arguments(["--once", "--job", "release"]).run().await;
    assert_eq!(desk.search("17").await[0]["reason"], "deadline");
    let check = async || desk.call("erased", "", Some(json!({"ids": [id]}))).await.json();
    assert_eq!(check().await["unbooked"][&id], "released");

    assert_eq!(cancel(&desk, &id).await["state"], "cancelled");
    assert_eq!(check().await, json!({"ids": []}));
    ensure(&service, &body).await.expect_problem(422, "booking-rejected");
    assert_eq!(desk.call("attention", "", None).await.json()["items"], json!([]));
}

async fn the_desk_cancels_no_other_reservation_of_a_waiting_order(case: &Case) {
    let (upstream, service) = case.start_without_scheduler().await;
    let (desk, body) = (OperatorClient::at(&service).await, order(case, "17"));
    upstream.on_post(&body, [vec![Status(401)], vec![Answer]]);
    let waiting = hand_over(case, &service, &body).await;
    let booked = service.post(&case.key(), &order(case, "17")).await.id();
    assert_eq!(cancel(&desk, &waiting).await, json!({"state": "cancelled", "done": true}));
    assert_eq!(outcome(&service, &waiting).await, json!(["rejected", "cancelled"]));
    assert_eq!(outcome(&service, &booked).await, json!(["confirmed", null]));
}

async fn a_request_that_waits_has_no_stale_lease(case: &Case) {
    let (upstream, service) = case.start_without_scheduler().await;
    let (desk, body) = (OperatorClient::at(&service).await, order(case, "17"));
    service.post(&case.key(), &case.body()).await.expect_created();
    upstream.on_post(&body, [vec![Status(401)]]);
    hand_over(case, &service, &body).await;
    case.expire_leases().await;
    let seen = async || {
        let summary = desk.call("summary", "", None).await.json();
        let keys = desk.call("keys?only_accepted=true", "", None).await.json();
        let [key] = &keys.as_array().unwrap()[..] else { panic!("{keys}") };
        assert_eq!(key["accepted"]["waiting"], true);
        assert_eq!(key["accepted"]["last_failure"], "status 401");
        json!([key["stale_lease"], summary["lapsed"], summary["waiting"]])
    };
    assert_eq!(seen().await, json!([false, 0, 1]));
    // A request that has never failed lacks a worker, and not the booking system.
    case.database.execute("UPDATE idempotency_key SET unsent_failed_at_ms = NULL").await;
    assert_eq!(seen().await, json!([true, 1, 0]));
}
