//! An operator hears of each 202 that is given up, unless its caller has cancelled the order since.

use crate::support::prelude::*;

tests!(both [
    a_202_is_reported_if_its_order_was_closed_before_it,
    a_202_is_not_reported_if_its_order_is_closed_during_its_last_send,
] sqlite [
    a_202_is_reported_after_a_lost_acknowledgement_but_not_after_a_takeover,
]);

fn order() -> Value {
    json!({"client_reference": "17"})
}

/// A process that stops finishes its attempts first.
async fn reports(service: &Service) -> usize {
    service.terminate();
    assert_eq!(service.wait_for_exit().await, Some(0));
    service.log().matches("gave up a request that got a 202").count()
}

/// Returns during a send that gets 401 when the test opens the gate "answer".
async fn during_the_last_send(case: &Case) -> (Upstream, Service) {
    let (upstream, body) = (case.upstream().await, changed(&case.body(), order()));
    upstream.on_post(&body, [vec![Gate("answer"), Status(401)]]);
    let setup = case.api(&upstream).set("SCHEDULER", "off").set("LEASE", "5m");
    let service = setup.set("BOOKING_TIMEOUT", "60s").set("ANSWER_WITHIN", "60s").start().await;
    assert_eq!(service.post(&case.key(), &body).prefer("respond-async").await.status, 202);
    upstream.wait_for_post(&body).await;
    (upstream, service)
}

async fn a_202_is_reported_if_its_order_was_closed_before_it(case: &Case) {
    let upstream = case.upstream_with(false, true).await;
    let service = case.api(&upstream).start().await;
    assert_eq!(service.request("POST", "/reservations/cancel").json(&order()).await.status, 204);
    let (key, body) = (case.key(), changed(&case.body(), order()));
    upstream.on_post(&body, [vec![Status(502)]]);
    assert_eq!(service.post(&key, &body).prefer("respond-async").await.status, 202);
    service.wait_for_state(&key, "released").await;
    assert_eq!(reports(&service).await, 1);
}

/// The report would ask for another request, and that one would book the cancelled order.
async fn a_202_is_not_reported_if_its_order_is_closed_during_its_last_send(case: &Case) {
    let (upstream, service) = during_the_last_send(case).await;
    let cancel = service.request("POST", "/reservations/cancel").json(&order());
    cancel.await.expect_problem(503, "outcome-pending");
    upstream.open_gate("answer");
    assert_eq!(reports(&service).await, 0);
    assert_eq!(case.database.number("SELECT count(*) AS n FROM idempotency_key").await, 0);
}

/// The first two rows are what a worker finds when it repeats a statement that has committed.
async fn a_202_is_reported_after_a_lost_acknowledgement_but_not_after_a_takeover(case: &Case) {
    let released = "UPDATE idempotency_key SET state = 'released', lease_until_ms = NULL, \
         expires_at_ms = 9000000000000000";
    for (meanwhile, expected) in [
        ("DELETE FROM idempotency_key", 1),
        (released, 1),
        (&format!("{released}, attempt = 2"), 0),
        ("UPDATE idempotency_key SET lease_token = 'another'", 0),
    ] {
        let (upstream, service) = during_the_last_send(case).await;
        case.database.execute(meanwhile).await;
        upstream.open_gate("answer");
        assert_eq!(reports(&service).await, expected, "{meanwhile}");
    }
}
