//! A cancellation withdraws an accepted change that has had no effect, and no other.

use crate::support::prelude::*;
use crate::support::service::Setup;

tests!(both [
    every_kind_of_cancellation_withdraws_an_unsent_change,
    a_change_that_may_have_arrived_is_not_withdrawn,
] sqlite [
    a_refused_request_withdraws_nothing,
    the_worker_of_a_withdrawn_change_sends_nothing,
]);

const MARKED: &str = "SELECT count(*) AS n FROM idempotency_key WHERE state = 'in_progress' AND unsent_attempt = attempt";

fn change() -> Value {
    json!({"quantity": 2})
}

/// Books the order `name`, and returns its id. Its change has the key `name` and has got 403. The
/// restart leaves that key without a worker, so no retry races with the test.
async fn with_unsent_change(
    case: &Case,
    upstream: &Upstream,
    setup: Setup,
    name: &str,
) -> (Service, String) {
    let service = setup.set("SCHEDULER", "off").set("SHUTDOWN_GRACE", "2s").start().await;
    let body = changed(&case.body(), json!({"client_reference": name}));
    let id = service.post(&case.key(), &body).await.expect_reserved().id();
    upstream.on_change([vec![Status(403)]]);
    assert_eq!(service.patch(&id, name, "*", &change()).prefer("respond-async").await.status, 202);
    eventually("it waits", async || (case.database.number(MARKED).await == 1).then_some(())).await;
    service.terminate();
    service.wait_for_exit().await;
    upstream.on_change([]);
    service.restart().await;
    (service, id)
}

async fn every_kind_of_cancellation_withdraws_an_unsent_change(case: &Case) {
    let upstream = case.upstream().await;
    for by in ["delete", "order", "operator"] {
        let (service, id) = with_unsent_change(case, &upstream, case.api(&upstream), by).await;
        let sent = upstream.requests("PATCH").len();
        if by == "delete" {
            service.delete(&id).await.expect_no_content();
        } else if by == "order" {
            let order = json!({"client_reference": by});
            service.request("POST", "/reservations/cancel").json(&order).await.expect_no_content();
        } else {
            let words = ["reservations", "cancel", &id, "--reason", "r"];
            case.jobs(&upstream).arguments(words).run().await.expect_success();
        }
        let retry = service.patch(&id, by, "*", &change()).await;
        assert!(retry.expect_problem(422, "booking-rejected").text().contains("withdrew"));
        assert_eq!(upstream.requests("PATCH").len(), sent);
        assert!(upstream.bookings().iter().all(|booking| booking.cancelled));
    }
}

async fn a_refused_request_withdraws_nothing(case: &Case) {
    let upstream = case.upstream().await;
    let setup = case.api(&upstream).set("RATE_LIMIT", "2/h");
    let (service, id) = with_unsent_change(case, &upstream, setup, "order").await;
    service.patch(&id, &case.key(), "*", &change()).await.expect_problem(409, "reservation-busy");
    assert_eq!(service.delete(&id).header("If-Match", "\"other\"").await.status, 412);
    for _ in 0..2 {
        service.post(&case.key(), &case.body()).await.expect_created();
    }
    assert_eq!(service.delete(&id).await.status, 429);
    assert_eq!(case.database.number(MARKED).await, 1);
}

async fn a_change_that_may_have_arrived_is_not_withdrawn(case: &Case) {
    let upstream = case.upstream().await;
    let service = case.api(&upstream).set("BOOKING_TIMEOUT", "20s").start().await;
    let id = service.post(&case.key(), &case.body()).await.expect_reserved().id();
    upstream.on_change([vec![Status(403)], vec![Barrier("answer"), Answer]]);
    let patch = || service.patch(&id, "change", "*", &change());
    assert_eq!(patch().prefer("respond-async").await.status, 202);
    eventually("it is sent again", async || (upstream.requests("PATCH").len() == 2).then_some(()))
        .await;
    service.delete(&id).await.expect_problem(409, "reservation-busy");
    upstream.open_barrier("answer");
    assert_eq!(patch().until_final().await.status, 200);
}

async fn the_worker_of_a_withdrawn_change_sends_nothing(case: &Case) {
    let (upstream, slow) = (case.upstream().await, case.body());
    let setup = case.api(&upstream).set("BOOKING_TIMEOUT", "20s");
    let service = setup.set("BOOKING_CONCURRENCY", 1).start().await;
    let id = service.post(&case.key(), &case.body()).await.expect_reserved().id();
    upstream.on_post(&slow, [vec![Barrier("answer"), Answer]]);
    assert_eq!(service.post(&case.key(), &slow).prefer("respond-async").await.status, 202);
    upstream.wait_for_post(&slow).await;
    assert_eq!(
        service.patch(&id, "change", "*", &change()).prefer("respond-async").await.status,
        202
    );
    let other = case.api(&upstream).start().await;
    other.delete(&id).await.expect_no_content();
    upstream.open_barrier("answer");
    eventually("the worker ends", async || service.log().contains("lease_lost").then_some(()))
        .await;
    assert!(upstream.requests("PATCH").is_empty());
}
