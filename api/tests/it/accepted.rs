//! A 202 is a promise: its request is sent although nobody asks again.

use super::support::prelude::*;
use super::support::service::Setup;

tests!(both [
    a_request_that_waited_is_sent_after_a_crash_and_needs_no_operator,
    a_request_that_was_sent_is_not_sent_again_after_a_crash,
    a_stop_leaves_the_queue_to_the_next_process,
    a_request_lines_up_again_until_the_booking_system_is_back,
    a_change_that_waited_is_sent_after_an_outage,
    a_request_that_waits_is_cancelled_at_once_and_never_sent,
    an_outdated_mark_is_looked_up_first,
] sqlite [
    a_stopping_process_serves_its_queue,
    a_promise_ends_after_its_time,
    a_queue_that_was_taken_over_is_not_fed_into_failures,
    a_paused_item_does_not_keep_the_release_job_from_others,
    an_unanswered_lookup_unclaims_nothing,
    a_cancellation_does_not_wait_behind_new_bookings,
    a_request_that_gives_up_does_not_deny_its_waiting_duplicate,
    an_unclaimed_request_does_not_deny_its_waiting_duplicate,
    one_account_leaves_room_in_the_queue,
]);

const MARKED: &str = "SELECT count(*) AS n FROM idempotency_key \
     WHERE state = 'in_progress' AND unsent_attempt = attempt";

fn one_at_a_time(case: &Case, upstream: &Upstream) -> Setup {
    let setup = case.api(upstream).set("BOOKING_CONCURRENCY", 1);
    setup.set("BOOKING_TIMEOUT", "60s").set("ANSWER_WITHIN", "60s")
}

/// Returns the key and the body.
async fn accept(case: &Case, service: &Service) -> (String, Value) {
    let (key, body) = (case.key(), case.body());
    assert_eq!(service.post(&key, &body).prefer("respond-async").await.status, 202);
    (key, body)
}

/// Takes the only turn until the test opens the gate "go on".
async fn take_the_turn(case: &Case, upstream: &Upstream, service: &Service) {
    let body = case.body();
    upstream.on_post(&body, [vec![Gate("go on"), Answer]]);
    assert_eq!(service.post(&case.key(), &body).prefer("respond-async").await.status, 202);
    upstream.wait_for_post(&body).await;
}

async fn until_waiting(service: &Service, count: u64) {
    let line = format!("reservation_api_booking_gate_waiting {count}\n");
    eventually("calls wait at the gate", async || {
        service.get("/metrics").await.text().contains(&line).then_some(())
    })
    .await;
}

async fn a_request_that_waited_is_sent_after_a_crash_and_needs_no_operator(case: &Case) {
    let upstream = case.upstream_with(false, false).await;
    let service = one_at_a_time(case, &upstream).set("RECOVERY_CALLS", 1).start().await;
    take_the_turn(case, &upstream, &service).await;
    let mut accepted = Vec::new();
    for _ in 0..4 {
        accepted.push(accept(case, &service).await);
        sleep_ms(2).await;
    }
    assert_eq!(case.database.number(MARKED).await, 4, "a free turn needs no mark");
    service.kill_9();
    // The newest lease lapses first.
    let lapse = "UPDATE idempotency_key SET lease_until_ms = 3000000000000 - created_at_ms";
    case.database.execute(lapse).await;
    service.restart().await;
    for (key, _) in &accepted {
        service.wait_for_state(key, "completed").await;
    }
    let sent = upstream.requests("POST").into_iter().skip(1);
    assert_eq!(
        sent.map(|post| post.body["item_code"].clone()).collect::<Vec<_>>(),
        accepted.iter().map(|(_, body)| body["item_code"].clone()).collect::<Vec<_>>()
    );
}

async fn a_request_that_was_sent_is_not_sent_again_after_a_crash(case: &Case) {
    let upstream = case.upstream_with(false, false).await;
    let service = one_at_a_time(case, &upstream).start().await;
    take_the_turn(case, &upstream, &service).await;
    let (key, body) = (case.key(), case.body());
    upstream.on_post(&body, [vec![Book, Silence], vec![Answer]]);
    let id = service.post(&key, &body).prefer("respond-async").await.id();
    upstream.open_gate("go on");
    upstream.wait_for_booking(&body).await;
    service.delete(&id).await.expect_problem(409, "reservation-busy");
    service.kill_9();
    case.lapse_leases().await;
    service.restart().await;
    service.wait_for_state(&key, "outcome_unknown").await;
    assert_eq!(upstream.posts(&body).len(), 1);
}

async fn a_stop_leaves_the_queue_to_the_next_process(case: &Case) {
    let upstream = case.upstream_with(false, false).await;
    let service = case.api(&upstream).set("BOOKING_RATE", "1/h").set("LEASE", "30m").start().await;
    service.post(&case.key(), &case.body()).await.expect_created();
    let (key, body) = accept(case, &service).await;
    service.terminate();
    assert_eq!(service.wait_for_exit().await, Some(0), "{}", service.log());
    service.restart().await;
    service.wait_for_state(&key, "completed").await;
    assert_eq!(upstream.bookings_of(&body).len(), 1);
}

async fn a_stopping_process_serves_its_queue(case: &Case) {
    let upstream = case.upstream().await;
    let service = one_at_a_time(case, &upstream).set("SHUTDOWN_GRACE", "120s").start().await;
    take_the_turn(case, &upstream, &service).await;
    let (_, body) = accept(case, &service).await;
    let without_202 = service.post(&case.key(), &case.body()).in_flight();
    until_waiting(&service, 2).await;
    service.terminate();
    without_202.await.unwrap().expect_problem(503, "booking-system-busy");
    upstream.open_gate("go on");
    assert_eq!(service.wait_for_exit().await, Some(0), "{}", service.log());
    assert_eq!(upstream.bookings_of(&body).len(), 1);
}

async fn a_request_lines_up_again_until_the_booking_system_is_back(case: &Case) {
    let upstream = case.upstream_with(false, false).await;
    let service = case.api(&upstream).start().await;
    upstream.close().await;
    service.post(&case.key(), &case.body()).await.expect_problem(503, "booking-system-unavailable");
    let (key, body) = accept(case, &service).await;
    let failed = "SELECT count(unsent_failed_at_ms) AS n FROM idempotency_key";
    eventually("it fails", async || (case.database.number(failed).await == 1).then_some(())).await;
    upstream.on_post(&body, [vec![Busy(429, "1")], vec![Answer]]);
    upstream.open().await;
    service.wait_for_state(&key, "completed").await;
    assert_eq!((upstream.posts(&body).len(), upstream.bookings().len()), (2, 1));
}

async fn a_change_that_waited_is_sent_after_an_outage(case: &Case) {
    let (upstream, service) = case.start_service().await;
    let made = service.post(&case.key(), &case.body()).await.expect_reserved();
    upstream.close().await;
    let change = service.patch(&made.id(), &case.key(), "*", &json!({"quantity": 2}));
    assert_eq!(change.prefer("respond-async").await.status, 202);
    eventually("it waits", async || (case.database.number(MARKED).await == 1).then_some(())).await;
    service.delete(&made.id()).await.expect_problem(409, "reservation-busy");
    service.kill_9();
    case.lapse_leases().await;
    upstream.open().await;
    service.restart().await;
    eventually("it is changed", async || {
        (service.reservation(&made.id()).await.json()["quantity"] == 2).then_some(())
    })
    .await;
}

async fn a_promise_ends_after_its_time(case: &Case) {
    let upstream = case.upstream().await;
    let setup = || case.api(&upstream).set("RETRY_ACCEPTED_FOR", "2s");
    let (probes, waits) = (setup().start().await, setup().set("BOOKING_RATE", "1/h").start().await);
    upstream.close().await;
    // The last request never gets a turn, so it never fails by itself.
    for service in [&probes, &waits, &waits] {
        accept(case, service).await;
    }
    let keys = "SELECT count(*) AS n FROM idempotency_key";
    eventually("all are unclaimed", async || (case.database.number(keys).await == 0).then_some(()))
        .await;
}

async fn a_request_that_waits_is_cancelled_at_once_and_never_sent(case: &Case) {
    let upstream = case.upstream().await;
    // The worker learns of the cancellation at its turn, and not from a renewal.
    let service = one_at_a_time(case, &upstream).set("LEASE", "30m").start().await;
    take_the_turn(case, &upstream, &service).await;
    let (key, body) = (case.key(), case.body());
    let id = service.post(&key, &body).prefer("respond-async").await.id();
    service.delete(&id).await.expect_no_content();
    upstream.open_gate("go on");
    until_waiting(&service, 0).await;
    service.post(&case.key(), &case.body()).await.expect_created();
    service.post(&key, &body).await.expect_problem(422, "booking-rejected");
    assert_eq!(service.reservation(&id).await.json()["status"], "rejected");
    assert_eq!(upstream.posts(&body).len(), 0);
}

/// Leaves a booking, and its key as a backup from before the send has it.
async fn restore_a_mark(case: &Case, upstream: &Upstream, service: &Service) -> (String, Value) {
    let (key, body) = (case.key(), case.body());
    upstream.on_post(&body, [vec![Book, Silence], vec![Answer]]);
    assert_eq!(service.post(&key, &body).prefer("respond-async").await.status, 202);
    upstream.wait_for_booking(&body).await;
    service.kill_9();
    case.database.execute("UPDATE idempotency_key SET unsent_attempt = attempt").await;
    case.lapse_leases().await;
    (key, body)
}

async fn an_outdated_mark_is_looked_up_first(case: &Case) {
    let upstream = case.upstream_with(false, true).await;
    let service = one_at_a_time(case, &upstream).start().await;
    let (key, body) = restore_a_mark(case, &upstream, &service).await;
    upstream.on_lookup([vec![Status(500)], vec![Answer]]);
    service.restart().await;
    service.wait_for_state(&key, "completed").await;
    assert_eq!(upstream.posts(&body).len(), 1);
}

async fn an_unanswered_lookup_unclaims_nothing(case: &Case) {
    let upstream = case.upstream_with(false, true).await;
    let service = one_at_a_time(case, &upstream).set("RETRY_ACCEPTED_FOR", "1s").start().await;
    let (key, body) = restore_a_mark(case, &upstream, &service).await;
    upstream.on_lookup([vec![Status(500)]]);
    service.restart().await;
    service.wait_for_state(&key, "outcome_unknown").await;
    assert_eq!(upstream.posts(&body).len(), 1);
}

async fn a_cancellation_does_not_wait_behind_new_bookings(case: &Case) {
    let upstream = case.upstream().await;
    let service = one_at_a_time(case, &upstream).start().await;
    let body = case.body();
    let made = service.post(&case.key(), &body).await.expect_reserved();
    take_the_turn(case, &upstream, &service).await;
    upstream.on_post(&body, [vec![Gate("later"), Answer]]);
    assert_eq!(service.post(&case.key(), &body).prefer("respond-async").await.status, 202);
    let cancellation = service.delete(&made.id()).in_flight();
    until_waiting(&service, 2).await;
    upstream.open_gate("go on");
    cancellation.await.unwrap().expect_no_content();
    upstream.open_gate("later");
}

async fn a_request_that_gives_up_does_not_deny_its_waiting_duplicate(case: &Case) {
    let upstream = case.upstream().await;
    let setup = case.api(&upstream).set("BOOKING_RATE", "1/h").set("WAIT_LIMIT", "60s");
    let service = setup.set("ANSWER_WITHIN", "6s").start().await;
    service.post(&case.key(), &case.body()).await.expect_created();
    let (key, body) = (case.key(), case.body());
    let first = service.post(&key, &body).in_flight();
    until_waiting(&service, 1).await;
    let _duplicate = tokio::spawn(service.post(&key, &body).prefer("wait=60").attempt());
    until_waiting(&service, 2).await;
    first.await.unwrap().expect_problem(503, "outcome-pending");
}

async fn an_unclaimed_request_does_not_deny_its_waiting_duplicate(case: &Case) {
    let upstream = case.upstream().await;
    let service = one_at_a_time(case, &upstream).set("WAIT_LIMIT", "60s").start().await;
    take_the_turn(case, &upstream, &service).await;
    let (key, body) = (case.key(), case.body());
    upstream.on_post(&body, [vec![Busy(429, "1")], vec![Answer]]);
    let first = service.post(&key, &body).in_flight();
    until_waiting(&service, 1).await;
    let duplicate = service.post(&key, &body).prefer("wait=60").in_flight();
    until_waiting(&service, 2).await;
    upstream.open_gate("go on");
    let problem = first.await.unwrap().expect_problem(503, "booking-system-busy").json();
    assert!(problem["detail"].as_str().unwrap().contains("a duplicate of the request goes on"));
    duplicate.await.unwrap().expect_created();
}

async fn one_account_leaves_room_in_the_queue(case: &Case) {
    let upstream = case.upstream().await;
    let (greedy, other) = ("a".repeat(40), "b".repeat(40));
    let setup = one_at_a_time(case, &upstream).set("REQUEST_MEMORY", "4MiB");
    let service = setup.set("API_TOKENS", format!("a:{greedy},b:{other}")).start().await;
    take_the_turn(case, &upstream, &service).await;
    let post = |token| service.post(&case.key(), &case.body()).token(token).prefer("respond-async");
    while post(&greedy).await.status == 202 {}
    assert_eq!(post(&other).await.status, 202);
}

/// Leaves these requests marked, as a crash does.
async fn leave_marked(case: &Case, upstream: &Upstream, bodies: &[&Value]) -> Vec<String> {
    let service = one_at_a_time(case, upstream).set("BOOKING_RATE", "1/h").start().await;
    service.post(&case.key(), &case.body()).await.expect_created();
    let keys: Vec<_> = bodies.iter().map(|_| case.key()).collect();
    for (key, body) in keys.iter().zip(bodies) {
        assert_eq!(service.post(key, body).prefer("respond-async").await.status, 202);
    }
    service.kill_9();
    case.lapse_leases().await;
    keys
}

async fn a_queue_that_was_taken_over_is_not_fed_into_failures(case: &Case) {
    let (upstream, body) = (case.upstream_with(false, false).await, case.body());
    upstream.on_post(&body, [vec![Status(502)]]);
    leave_marked(case, &upstream, &[&body; 10]).await;
    let service = one_at_a_time(case, &upstream).start().await;
    eventually("the gate pauses", async || {
        service.get("/metrics").await.text().contains("booking_gate_paused 1\n").then_some(())
    })
    .await;
    assert!(upstream.posts(&body).len() < 10);
}

async fn a_paused_item_does_not_keep_the_release_job_from_others(case: &Case) {
    let (upstream, throttled, other) = (case.upstream().await, case.body(), case.body());
    upstream.on_post(&throttled, [vec![Busy(429, "3600")]]);
    let keys = leave_marked(case, &upstream, &[&throttled, &throttled, &throttled, &other]).await;
    let setup = one_at_a_time(case, &upstream).set("RECOVERY_CALLS", 1);
    let service = setup.set("BOOKING_TIMEOUT", "10m").set("ANSWER_WITHIN", "10m").start().await;
    service.wait_for_state(&keys[3], "completed").await;
    assert_eq!(upstream.posts(&throttled).len(), 1);
}
