//! A system can book, and then answer 401, 403, 404 or 429. So a lookup comes before the key is
//! deleted or its request is sent again. In an outage, a lookup also comes before a probe.

use crate::support::prelude::*;

tests!(both [
    a_booking_behind_an_error_completes_the_key,
] sqlite [
    an_accepted_request_is_not_sent_again,
    a_recheck_does_not_send_again,
    a_booking_that_is_not_confirmed_keeps_the_key,
    after_any_other_lookup_the_key_is_deleted,
    no_booking_probes_an_outage_while_lookups_fail,
]);

async fn start(case: &Case) -> (Upstream, Service) {
    let upstream = case.upstream_with(false, true).await;
    let service = case.api(&upstream).start().await;
    (upstream, service)
}

async fn a_booking_behind_an_error_completes_the_key(case: &Case) {
    let (upstream, service) = start(case).await;
    // The last one opens the circuit breaker for ten seconds.
    for error in [Status(401), Status(403), Status(404), Busy(429, "3600")] {
        let body = case.body();
        upstream.on_post(&body, [vec![Book, error]]);
        service.post(&case.key(), &body).await.expect_created();
    }
}

async fn an_accepted_request_is_not_sent_again(case: &Case) {
    let (upstream, service) = start(case).await;
    let (key, body) = (case.key(), case.body());
    upstream.on_post(&body, [vec![Barrier("accepted"), Book, Status(429)], vec![Answer]]);
    assert_eq!(service.post(&key, &body).prefer("respond-async").await.status, 202);
    upstream.open_barrier("accepted");
    service.wait_for_state(&key, "completed").await;
    assert_eq!(upstream.posts(&body).len(), 1);
}

async fn a_recheck_does_not_send_again(case: &Case) {
    let (upstream, service) = start(case).await;
    let (key, body) = (case.key(), case.body());
    let first = vec![Barrier("accepted"), Status(500)];
    upstream.on_post(&body, [first, vec![Book, Status(429)], vec![Answer]]);
    assert_eq!(service.post(&key, &body).prefer("respond-async").await.status, 202);
    upstream.open_barrier("accepted");
    case.complete_after_the_window(&service, &key).await;
    assert_eq!(upstream.posts(&body).len(), 2);
}

async fn a_booking_that_is_not_confirmed_keeps_the_key(case: &Case) {
    let (upstream, service) = start(case).await;
    for (barrier, mut booking) in [
        ("pending", json!({"booking_id": 1, "status": "pending"})),
        ("unreadable", json!({"id": 1})),
    ] {
        let (key, body) = (case.key(), case.body());
        upstream.on_post(&body, [vec![Barrier(barrier), Book, Status(403)], vec![Answer]]);
        let reply = service.post(&key, &body).in_flight();
        booking["reference"] = upstream.wait_for_post(&body).await.body["reference"].clone();
        let lookup = Raw(200, "application/json", &[], booking.to_string());
        upstream.on_lookup([vec![lookup], vec![Answer]]);
        upstream.open_barrier(barrier);
        reply.await.unwrap().expect_problem(503, "outcome-pending");
        service.settle(&key, &body).await.expect_reserved();
    }
}

async fn after_any_other_lookup_the_key_is_deleted(case: &Case) {
    let (upstream, service) = start(case).await;
    let lookups = [Answer, Status(404), Status(401), Status(500), Busy(429, "3600")];
    for lookup in lookups.clone() {
        let (key, body) = (case.key(), case.body());
        upstream.on_post(&body, [vec![Status(401)]]);
        upstream.on_lookup([vec![lookup]]);
        service.post(&key, &body).await.expect_problem(502, "booking-system-misconfigured");
        assert_eq!(service.key_state(&key).await, None);
    }
    assert_eq!(upstream.requests("GET").len(), lookups.len());
    assert!(service.get("/metrics").await.text().contains("booking_gate_paused 0"));
}

async fn no_booking_probes_an_outage_while_lookups_fail(case: &Case) {
    case.use_short_timeouts();
    let upstream = case.upstream_with(false, true).await;
    let service = case.api(&upstream).set("SCHEDULER", "off").start().await;
    let body = case.body();
    upstream.on_post(&body, [vec![Page(502)]]);
    // "Not found" ends each of these attempts.
    for _ in 0..5 {
        service.post(&case.key(), &body).await.expect_problem(503, "outcome-pending");
    }
    upstream.on_lookup([vec![Page(502)]]);
    let key = case.key();
    for _ in 0..3 {
        service.post(&key, &body).await.expect_problem(503, "booking-system-unavailable");
    }
    assert_eq!(upstream.posts(&body).len(), 5);

    upstream.on_post(&body, [vec![Answer]]);
    upstream.on_lookup([vec![Answer]]);
    service.post(&key, &body).await.expect_created();
}
