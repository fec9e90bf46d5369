//! The advice for an accepted request that was given up must neither lose nor repeat a booking.

use super::accept;
use crate::support::prelude::*;

tests!(both [
    only_a_confirmed_reservation_of_the_same_item_is_named,
    a_creation_that_was_sent_again_is_in_flight,
    a_change_that_was_sent_again_must_be_compared,
] sqlite [
    the_list_counts_the_requests_that_it_leaves_out,
]);

async fn start(case: &Case) -> (Upstream, Service) {
    let upstream = case.upstream().await;
    let setup = case.api(&upstream).set("RETRY_ACCEPTED_FOR", "0s").set("BOOKING_TIMEOUT", "20s");
    (upstream, setup.set("SCHEDULER", "off").start().await)
}

/// Waits for the entry with this index, and returns its cause.
async fn cause(service: &Service, index: usize) -> Value {
    eventually("the request is listed", async || {
        let list = service.get("/operator/attention").unchecked().await.json();
        Some(list["items"].get(index)?["cause"].clone())
    })
    .await
}

fn item_of_order(case: &Case) -> Value {
    changed(&case.body(), json!({"client_reference": "17"}))
}

async fn only_a_confirmed_reservation_of_the_same_item_is_named(case: &Case) {
    let ((upstream, service), body) = (start(case).await, item_of_order(case));
    upstream.on_post(&body, [vec![Answer], vec![Status(401)], vec![Answer]]);
    let cancelled = service.post(&case.key(), &body).await.id();
    service.delete(&cancelled).await.expect_no_content();
    accept(service.post(&case.key(), &body)).await;
    assert_eq!(cause(&service, 0).await["code"], "send_again");
    service.post(&case.key(), &item_of_order(case)).await.expect_created();
    assert_eq!(cause(&service, 0).await["code"], "send_again");
    let id = service.post(&case.key(), &body).await.id();
    assert_eq!(cause(&service, 0).await, json!({"code": "order_has_reservation", "value": id}));
    let listed = case.jobs(&upstream).arguments(["attention", "list"]).run().await.stdout;
    assert!(listed.contains("compare its times and quantity"), "{listed}");
}

async fn a_creation_that_was_sent_again_is_in_flight(case: &Case) {
    let (upstream, service) = start(case).await;
    let other = item_of_order(case);
    upstream.on_post(&other, [vec![Silence]]);
    accept(service.post(&case.key(), &other)).await;
    for (index, body, keys) in
        [(0, case.body(), ["same", "same"]), (1, item_of_order(case), ["old", "new"])]
    {
        upstream.on_post(&body, [vec![Status(401)], vec![Silence]]);
        accept(service.post(keys[0], &body)).await;
        assert_eq!(cause(&service, index).await["code"], "send_again");
        accept(service.post(keys[1], &body)).await;
        assert_eq!(cause(&service, index).await["code"], "request_under_way");
    }
}

async fn a_change_that_was_sent_again_must_be_compared(case: &Case) {
    let (upstream, service) = start(case).await;
    let id = service.post(&case.key(), &case.body()).await.id();
    let patch =
        |key: &str, quantity: u8| service.patch(&id, key, "*", &json!({"quantity": quantity}));
    upstream.on_change([vec![Answer], vec![Status(401)], vec![Barrier("answer"), Answer]]);
    assert_eq!(patch("earlier", 2).await.status, 200);
    accept(patch("dropped", 3)).await;
    assert_eq!(cause(&service, 0).await["code"], "send_again");
    accept(patch("repeated", 3)).await;
    assert_eq!(cause(&service, 0).await["code"], "request_under_way");
    upstream.open_barrier("answer");
    assert_eq!(patch("repeated", 3).until_final().await.status, 200);
    assert_eq!(cause(&service, 0).await["code"], "changed_since");
}

async fn the_list_counts_the_requests_that_it_leaves_out(case: &Case) {
    let ((upstream, service), body) = (start(case).await, case.body());
    upstream.on_post(&body, [vec![Status(401)]]);
    for _ in 0..53 {
        accept(service.post(&case.key(), &body)).await;
    }
    let count = "SELECT count(*) AS n FROM broken_promise";
    eventually("all are given up", async || {
        (case.database.number(count).await == 53).then_some(())
    })
    .await;
    let listed = case.jobs(&upstream).arguments(["attention", "list"]).run().await;
    assert!(listed.stderr.contains(" 3 more of the kind broken_promise"), "{listed:?}");
    assert_eq!(
        service.get("/operator/attention").unchecked().await.json()["more_broken_promises"],
        3
    );
}
