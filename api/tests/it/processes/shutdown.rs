//! After SIGTERM the service finishes running requests within `SHUTDOWN_GRACE`. It leaves the rest
//! to recovery after their leases expire.

use crate::common::wire::HttpConnection;
use crate::databases::statements::{statements, until_statement_after};
use crate::recovery::jobs::{abandoned_keys, wait_until_completed};
use crate::support::prelude::*;

tests!(both [
    running_requests_finish_within_the_grace_period,
    accepted_work_finishes_within_the_grace_period,
    a_request_that_outlasts_the_grace_period_is_recovered_later,
    an_abandoned_request_keeps_its_lease_until_it_expires,
    a_stopping_release_job_finishes_its_keys_and_takes_no_more,
    the_call_log_is_complete_after_a_stop,
    a_caller_who_waits_for_another_process_is_answered_immediately,
] sqlite [
    idle_connections_do_not_delay_the_shutdown,
    a_second_signal_stops_the_service_immediately,
    a_draining_service_still_accepts_requests,
]);

const IN_PROGRESS: &str = "SELECT count(*) AS n FROM idempotency_key WHERE state = 'in_progress'";

async fn running_requests_finish_within_the_grace_period(case: &Case) {
    let upstream = case.upstream().await;
    let setup = case
        .api(&upstream)
        .set("SHUTDOWN_GRACE", "20s")
        .set("BOOKING_TIMEOUT", "15s")
        .set("LEASE", "20s");
    let service = setup.start().await;
    let (key, body) = (case.key(), case.body());
    upstream.on_post(&body, [vec![Barrier("go on"), Answer]]);
    let first = service.post(&key, &body).in_flight();
    upstream.wait_for_post(&body).await;
    service.terminate();
    eventually("the service is no longer ready", async || {
        match service.get("/health/ready").unchecked().attempt().await {
            Ok(reply) => (reply.status != 200).then_some(()),
            Err(_) => Some(()),
        }
    })
    .await;
    eventually("the service accepts no new connection", async || {
        HttpConnection::connect(service.port()).await.err()
    })
    .await;
    assert!(!first.is_finished() && !service.has_exited());
    upstream.open_barrier("go on");
    let first = first.await.unwrap();
    first.expect_created();
    assert_eq!(service.wait_for_exit().await, Some(0), "{}", service.log());
    assert_eq!(case.database.number(IN_PROGRESS).await, 0);
    service.restart().await;
    service.post(&key, &body).await.expect_replay_of(&first);
}

/// The other process goes on with the work, so this one need not wait for it.
async fn a_caller_who_waits_for_another_process_is_answered_immediately(case: &Case) {
    let upstream = case.upstream().await;
    let setup = || {
        case.api(&upstream)
            .set("BOOKING_TIMEOUT", "25s")
            .set("LEASE", "60s")
            .set("SHUTDOWN_GRACE", "5s")
    };
    let (working, stopping) =
        (setup().start().await, setup().set("SCHEDULER", "off").start().await);
    let (key, body) = (case.key(), case.body());
    upstream.on_post(&body, [vec![Barrier("go on"), Answer]]);
    let first = working.post(&key, &body).in_flight();
    upstream.wait_for_post(&body).await;
    let before = statements(&stopping).await;
    let waiting = stopping.post(&key, &body).prefer("wait=30").in_flight();
    until_statement_after(before, &stopping).await;
    stopping.terminate();
    waiting.await.expect("a response").expect_problem(409, "key-in-progress");
    assert_eq!(stopping.wait_for_exit().await, Some(0), "{}", stopping.log());
    upstream.open_barrier("go on");
    first.await.unwrap().expect_created();
}

/// Nobody waits for this request any more, so only its task keeps the process running.
async fn accepted_work_finishes_within_the_grace_period(case: &Case) {
    let upstream = case.upstream().await;
    let setup = case
        .api(&upstream)
        .set("SHUTDOWN_GRACE", "20s")
        .set("BOOKING_TIMEOUT", "15s")
        .set("LEASE", "20s");
    let service = setup.start().await;
    let body = case.body();
    upstream.on_post(&body, [vec![Barrier("go on"), Answer]]);
    assert_eq!(service.post(&case.key(), &body).prefer("respond-async").await.status, 202);
    service.terminate();
    eventually("the service accepts no new connection", async || {
        HttpConnection::connect(service.port()).await.err()
    })
    .await;
    upstream.open_barrier("go on");
    assert_eq!(service.wait_for_exit().await, Some(0), "{}", service.log());
    assert_eq!(case.database.number(IN_PROGRESS).await, 0);
}

/// Entries are collected for a moment before they are written.
async fn the_call_log_is_complete_after_a_stop(case: &Case) {
    let (_, service) = case.start_service().await;
    for _ in 0..3 {
        service.post(&case.key(), &case.body()).await.expect_created();
    }
    service.terminate();
    assert_eq!(service.wait_for_exit().await, Some(0), "{}", service.log());
    assert_eq!(
        case.database
            .number("SELECT count(*) AS n FROM attempt_journal WHERE what = 'attempt'")
            .await,
        3
    );
}

async fn a_request_that_outlasts_the_grace_period_is_recovered_later(case: &Case) {
    let upstream = case.upstream().await;
    let setup = case
        .api(&upstream)
        .set("SHUTDOWN_GRACE", "1s")
        .set("BOOKING_TIMEOUT", "15s")
        .set("LEASE", "3s");
    let service = setup.start().await;
    let (key, body) = (case.key(), case.body());
    upstream.on_post(&body, [vec![Book, Silence], vec![Answer]]);
    let first = service.post(&key, &body).unchecked().in_flight();
    let booking = upstream.wait_for_booking(&body).await;
    service.terminate();
    let _ = service.wait_for_exit().await;
    // The caller may get any response except a final one.
    assert!(!first.await.is_ok_and(|reply| reply.is_final()));
    service.restart().await;
    let reply = service.settle(&key, &body).await;
    assert_eq!((reply.status, reply.id()), (201, booking.reference));
    assert_eq!(upstream.bookings_of(&body).len(), 1);
}

/// If a connection without a request used up the grace, this test would not end.
async fn idle_connections_do_not_delay_the_shutdown(case: &Case) {
    let upstream = case.upstream().await;
    let service = case.api(&upstream).set("SHUTDOWN_GRACE", "1h").start().await;
    let mut silent = Vec::new();
    for head in
        ["", "GET /health/live HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n", "POST /reservations HTT"]
    {
        let mut wire = HttpConnection::connect(service.port()).await.unwrap();
        wire.write(head.as_bytes()).await.unwrap();
        silent.push(wire);
    }
    sleep_ms(300).await;
    service.terminate();
    assert_eq!(service.wait_for_exit().await, Some(0), "{}", service.log());
}

/// The booking system may have booked. So the key is neither unclaimed nor taken over before its
/// lease expires.
async fn an_abandoned_request_keeps_its_lease_until_it_expires(case: &Case) {
    let upstream = case.upstream().await;
    let setup = case
        .api(&upstream)
        .set("SHUTDOWN_GRACE", "500ms")
        .set("BOOKING_TIMEOUT", "15s")
        .set("LEASE", "30s")
        .set("SCHEDULER", "off");
    let service = setup.start().await;
    let (key, body) = (case.key(), case.body());
    upstream.on_post(&body, [vec![Book, Silence], vec![Answer]]);
    let _first = service.post(&key, &body).unchecked().in_flight();
    upstream.wait_for_booking(&body).await;
    service.terminate();
    assert_eq!(service.wait_for_exit().await, Some(0), "{}", service.log());
    assert_eq!(case.database.number(IN_PROGRESS).await, 1);
    service.restart().await;
    let record = service.key_record(&key).await.unwrap();
    assert_eq!((&record["state"], &record["attempt"]), (&json!("in_progress"), &json!(1)));
    assert!(
        record["lease_remaining_ms"].as_i64().unwrap() > 0,
        "the lease was ended early: {record}"
    );
    service.post(&key, &body).await.expect_problem(409, "key-in-progress");
    assert_eq!(
        upstream.request_count(),
        1,
        "the booking system was called before the lease lapsed"
    );
}

async fn a_second_signal_stops_the_service_immediately(case: &Case) {
    let upstream = case.upstream().await;
    // The timeouts are so long that only the second signal can stop the service during the test.
    let setup = case
        .api(&upstream)
        .set("SHUTDOWN_GRACE", "1h")
        .set("BOOKING_TIMEOUT", "15m")
        .set("ANSWER_WITHIN", "15m")
        .set("LEASE", "2s");
    let service = setup.start().await;
    let (key, body) = (case.key(), case.body());
    upstream.on_post(&body, [vec![Book, Barrier("never")], vec![Answer]]);
    let first = service.post(&key, &body).unchecked();
    let first =
        tokio::spawn(async move { first.attempt().await.is_ok_and(|reply| reply.is_final()) });
    upstream.wait_for_booking(&body).await;
    service.terminate();
    eventually("the service accepts no new connection", async || {
        HttpConnection::connect(service.port()).await.err()
    })
    .await;
    assert!(!service.has_exited());
    service.terminate();
    assert_eq!(service.wait_for_exit().await, Some(0), "{}", service.log());
    assert!(!first.await.unwrap());
    service.restart().await;
    assert_eq!(service.settle(&key, &body).await.status, 201);
    assert_eq!(upstream.bookings_of(&body).len(), 1);
}

/// SIGTERM arrives while the release job still has more keys to take over.
async fn a_stopping_release_job_finishes_its_keys_and_takes_no_more(case: &Case) {
    let upstream = case.upstream().await;
    let keys = abandoned_keys(case, &upstream, 12).await;
    upstream.on_lookup([vec![Barrier("answer now"), Answer]]);
    let setup = || {
        case.jobs(&upstream)
            .set("RECOVERY_CALLS", "4")
            .set("BOOKING_TIMEOUT", "20s")
            .set("ANSWER_WITHIN", "20s")
    };
    let jobs = setup().set("SHUTDOWN_GRACE", "25s").set("LEASE", "30s").spawn();
    eventually("four lookups are under way", async || {
        (upstream.requests("GET").len() == 4).then_some(())
    })
    .await;
    jobs.terminate();
    sleep_ms(500).await;
    assert!(!jobs.has_exited(), "it abandons the keys that it has taken over: {}", jobs.log());
    upstream.open_barrier("answer now");
    assert_eq!(jobs.wait_for_exit().await, Some(0), "{}", jobs.log());
    assert_eq!(upstream.requests("GET").len(), 4, "it took over more keys");
    assert_eq!(
        case.database
            .number("SELECT count(*) AS n FROM idempotency_key WHERE state = 'completed'")
            .await,
        4
    );
    let service = case.api(&upstream).start().await;
    wait_until_completed(&service, &keys).await;
}

/// `DRAIN_DELAY`, as `docs/reference/settings.md` describes it.
async fn a_draining_service_still_accepts_requests(case: &Case) {
    let upstream = case.upstream().await;
    let service = case.api(&upstream).set("DRAIN_DELAY", "3s").start().await;
    service.terminate();
    service.wait_for_readiness(503).await;
    service.post(&case.key(), &case.body()).await.expect_created();
    assert_eq!(service.wait_for_exit().await, Some(0), "{}", service.log());
}
