//! A 202 means that its request is sent although nobody asks again.

use crate::support::client::Request;
use crate::support::prelude::*;
use crate::support::service::Setup;

tests!(both [
    a_request_that_waited_is_sent_after_a_crash_and_needs_no_operator,
    a_request_that_was_sent_is_not_sent_again_after_a_crash,
    a_stop_leaves_the_queue_to_the_next_process,
    a_request_lines_up_again_until_the_booking_system_is_back,
    a_change_that_waited_is_sent_after_an_outage,
    a_request_that_waits_is_cancelled_immediately_and_never_sent,
    an_outdated_mark_is_looked_up_first,
    a_202_is_sent_again_after_a_5xx_and_no_other_request_is,
    a_202_that_was_handed_over_is_sent_again_after_a_5xx,
    the_202_of_a_duplicate_is_kept_after_a_crash,
    the_202_of_a_duplicate_is_kept_if_the_first_request_fails,
    the_202_of_a_duplicate_is_kept_if_the_release_job_has_the_key,
    a_202_whose_order_is_closed_during_a_call_is_not_sent_again,
    a_throttled_item_leaves_slots_to_others: "slow",
] sqlite [
    a_stopping_process_serves_its_queue,
    a_202_that_only_waits_through_an_open_breaker_is_at_risk,
    a_202_that_fails_for_too_long_is_released_and_reported,
    the_202_of_a_closed_order_is_not_sent_again,
    the_202_of_a_duplicate_is_kept_after_a_401,
    the_202_of_a_change_is_reported_as_broken_by_the_next_worker,
    closed_orders_leave_permits_to_a_202,
    a_queue_that_was_taken_over_is_not_fed_into_failures,
    a_blocked_item_does_not_keep_the_release_job_from_others,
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

/// Takes the only slot until the test opens the barrier "go on".
async fn take_the_slot(case: &Case, upstream: &Upstream, service: &Service) {
    let body = case.body();
    upstream.on_post(&body, [vec![Barrier("go on"), Answer]]);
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

async fn until_broken(service: &Service, count: u64) {
    let line = format!("reservation_api_broken_promises_total {count}\n");
    eventually("the broken promises are counted", async || {
        service.get("/metrics").await.text().contains(&line).then_some(())
    })
    .await;
}

async fn until_count(case: &Case, rows: &str, count: i64) {
    let sql = format!("SELECT count(*) AS n FROM {rows}");
    eventually(&sql, async || (case.database.number(&sql).await == count).then_some(())).await;
}

async fn a_request_that_waited_is_sent_after_a_crash_and_needs_no_operator(case: &Case) {
    let upstream = case.upstream_with(false, false).await;
    let service = one_at_a_time(case, &upstream).set("RECOVERY_CALLS", 1).start().await;
    take_the_slot(case, &upstream, &service).await;
    let mut accepted = Vec::new();
    for _ in 0..4 {
        accepted.push(accept(case, &service).await);
        sleep_ms(2).await;
    }
    assert_eq!(case.database.number(MARKED).await, 4, "a free turn needs no mark");
    service.kill_9();
    case.expire_leases().await;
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
    take_the_slot(case, &upstream, &service).await;
    let (key, body) = (case.key(), case.body());
    upstream.on_post(&body, [vec![Book, Silence], vec![Answer]]);
    let id = service.post(&key, &body).prefer("respond-async").await.id();
    upstream.open_barrier("go on");
    upstream.wait_for_booking(&body).await;
    service.delete(&id).await.expect_problem(409, "reservation-busy");
    service.kill_9();
    case.expire_leases().await;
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
    take_the_slot(case, &upstream, &service).await;
    let (_, body) = accept(case, &service).await;
    let without_202 = service.post(&case.key(), &case.body()).in_flight();
    until_waiting(&service, 2).await;
    service.terminate();
    without_202.await.unwrap().expect_problem(503, "booking-system-busy");
    upstream.open_barrier("go on");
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
    service.kill_9();
    case.expire_leases().await;
    upstream.open().await;
    service.restart().await;
    eventually("it is changed", async || {
        (service.reservation(&made.id()).await.json()["quantity"] == 2).then_some(())
    })
    .await;
}

async fn a_request_that_waits_is_cancelled_immediately_and_never_sent(case: &Case) {
    let upstream = case.upstream().await;
    // The worker learns of the cancellation when it gets its slot, and not from a renewal.
    let service = one_at_a_time(case, &upstream).set("LEASE", "30m").start().await;
    take_the_slot(case, &upstream, &service).await;
    let (key, body) = (case.key(), case.body());
    let id = service.post(&key, &body).prefer("respond-async").await.id();
    service.delete(&id).await.expect_no_content();
    upstream.open_barrier("go on");
    until_waiting(&service, 0).await;
    service.post(&case.key(), &case.body()).await.expect_created();
    service.post(&key, &body).await.expect_problem(422, "booking-rejected");
    assert_eq!(service.reservation(&id).await.json()["status"], "rejected");
    assert_eq!(upstream.posts(&body).len(), 0);
}

/// Leaves a booking, and its key as a backup from before the call has it.
async fn restore_a_mark(case: &Case, upstream: &Upstream, service: &Service) -> (String, Value) {
    let (key, body) = (case.key(), case.body());
    upstream.on_post(&body, [vec![Book, Silence], vec![Answer]]);
    assert_eq!(service.post(&key, &body).prefer("respond-async").await.status, 202);
    upstream.wait_for_booking(&body).await;
    service.kill_9();
    case.database.execute("UPDATE idempotency_key SET unsent_attempt = attempt").await;
    case.expire_leases().await;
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

async fn a_cancellation_does_not_wait_behind_new_bookings(case: &Case) {
    let upstream = case.upstream().await;
    let service = one_at_a_time(case, &upstream).start().await;
    let body = case.body();
    let made = service.post(&case.key(), &body).await.expect_reserved();
    take_the_slot(case, &upstream, &service).await;
    upstream.on_post(&body, [vec![Barrier("later"), Answer]]);
    assert_eq!(service.post(&case.key(), &body).prefer("respond-async").await.status, 202);
    let cancellation = service.delete(&made.id()).in_flight();
    until_waiting(&service, 2).await;
    upstream.open_barrier("go on");
    cancellation.await.unwrap().expect_no_content();
    upstream.open_barrier("later");
}

async fn a_request_that_gives_up_does_not_deny_its_waiting_duplicate(case: &Case) {
    let upstream = case.upstream().await;
    let setup = case.api(&upstream).set("BOOKING_RATE", "1/h").set("WAIT_LIMIT", "60s");
    let service = setup.set("ANSWER_WITHIN", "6s").start().await;
    service.post(&case.key(), &case.body()).await.expect_created();
    let order = |number: &str| changed(&case.body(), json!({"client_reference": number}));
    let (key, body) = (case.key(), order("waits"));
    let first = service.post(&key, &body).in_flight();
    until_waiting(&service, 1).await;
    let _duplicate = tokio::spawn(service.post(&key, &body).prefer("wait=60").attempt());
    until_waiting(&service, 2).await;
    first.await.unwrap().expect_problem(503, "outcome-pending");

    // The desk must not hear "not booked" either. The call log is written in order, so an entry for
    // the waiting order would be there before that of a later one.
    let later = service.post(&case.key(), &order("later")).await;
    later.expect_problem(503, "booking-system-busy");
    let unsent = async |number: &str| {
        let search = service.request("POST", "/operator/search").json(&json!({"text": number}));
        search.unchecked().await.json().get("unsent").cloned()
    };
    eventually("the journal has the later order", async || unsent("later").await).await;
    assert_eq!(unsent("waits").await, None);
}

async fn an_unclaimed_request_does_not_deny_its_waiting_duplicate(case: &Case) {
    let upstream = case.upstream().await;
    let service = one_at_a_time(case, &upstream).set("WAIT_LIMIT", "60s").start().await;
    take_the_slot(case, &upstream, &service).await;
    let (key, body) = (case.key(), case.body());
    upstream.on_post(&body, [vec![Busy(429, "1")], vec![Answer]]);
    let first = service.post(&key, &body).in_flight();
    until_waiting(&service, 1).await;
    let duplicate = service.post(&key, &body).prefer("wait=60").in_flight();
    until_waiting(&service, 2).await;
    upstream.open_barrier("go on");
    let problem = first.await.unwrap().expect_problem(503, "booking-system-busy").json();
    assert!(problem["detail"].as_str().unwrap().contains("a duplicate of the request goes on"));
    duplicate.await.unwrap().expect_created();
}

async fn one_account_leaves_room_in_the_queue(case: &Case) {
    let upstream = case.upstream().await;
    let (greedy, other) = ("a".repeat(40), "b".repeat(40));
    let setup = one_at_a_time(case, &upstream).set("REQUEST_MEMORY", "4MiB");
    let service = setup.set("API_TOKENS", format!("a:{greedy},b:{other}")).start().await;
    take_the_slot(case, &upstream, &service).await;
    let post = |token| service.post(&case.key(), &case.body()).token(token).prefer("respond-async");
    while post(&greedy).await.status == 202 {}
    assert_eq!(post(&other).await.status, 202);
}

/// Leaves these requests marked, as a crash does.
async fn leave_marked(case: &Case, upstream: &Upstream, bodies: &[&Value]) -> Vec<String> {
    // The release job might find work of an earlier process, and take the only slot of the hour.
    let setup = one_at_a_time(case, upstream).set("BOOKING_RATE", "1/h").set("SCHEDULER", "off");
    let service = setup.start().await;
    service.post(&case.key(), &case.body()).await.expect_created();
    let keys: Vec<_> = bodies.iter().map(|_| case.key()).collect();
    for (key, body) in keys.iter().zip(bodies) {
        assert_eq!(service.post(key, body).prefer("respond-async").await.status, 202);
    }
    service.kill_9();
    case.expire_leases().await;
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

async fn a_blocked_item_does_not_keep_the_release_job_from_others(case: &Case) {
    let (upstream, throttled, other) = (case.upstream().await, case.body(), case.body());
    upstream.on_post(&throttled, [vec![Busy(429, "3600")]]);
    let keys = leave_marked(case, &upstream, &[&throttled, &throttled, &throttled, &other]).await;
    let setup = one_at_a_time(case, &upstream).set("RECOVERY_CALLS", 1);
    let service = setup.set("BOOKING_TIMEOUT", "10m").set("ANSWER_WITHIN", "10m").start().await;
    service.wait_for_state(&keys[3], "completed").await;
    assert_eq!(upstream.posts(&throttled).len(), 1);
}

async fn a_202_is_sent_again_after_a_5xx_and_no_other_request_is(case: &Case) {
    case.use_short_timeouts();
    let upstream = case.upstream_with(false, true).await;
    let service = case.api(&upstream).set("SCHEDULER", "off").start().await;
    let mut requests = Vec::new();
    for (preference, status, end) in [
        ("respond-async", 202, "completed"),
        ("wait=0", 202, "completed"),
        ("wait=60", 503, "released"),
    ] {
        let (key, body) = (case.key(), case.body());
        let held = if status == 202 { Barrier("go on") } else { Delay(0) };
        upstream.on_post(&body, [vec![held, Status(502)], vec![Busy(503, "1")], vec![Answer]]);
        assert_eq!(service.post(&key, &body).prefer(preference).await.status, status);
        requests.push((key, body, end));
    }
    upstream.open_barrier("go on");
    let _jobs = case.jobs(&upstream).spawn();
    for (key, body, end) in requests {
        service.wait_for_state(&key, end).await;
        assert_eq!(upstream.bookings_of(&body).len(), usize::from(end == "completed"));
    }
}

async fn a_202_that_was_handed_over_is_sent_again_after_a_5xx(case: &Case) {
    let (upstream, body) = (case.upstream().await, case.body());
    upstream.on_post(&body, [vec![Status(502)], vec![Answer]]);
    let keys = leave_marked(case, &upstream, &[&body]).await;
    // As 0.5.0 leaves it.
    case.database.execute("UPDATE idempotency_key SET accepted_at_ms = NULL").await;
    let service = case.api(&upstream).start().await;
    case.complete_after_the_window(&service, &keys[0]).await;
    assert_eq!(upstream.bookings_of(&body).len(), 1);
}

async fn the_202_of_a_duplicate_is_kept_after_a_crash(case: &Case) {
    let (upstream, key, body) = (case.upstream_with(false, true).await, case.key(), case.body());
    upstream.on_post(&body, [vec![Barrier("never"), Status(502)], vec![Answer]]);
    let first = one_at_a_time(case, &upstream).set("LEASE", "120s").start().await;
    let other = case.api(&upstream).start().await;
    let caller = first.post(&key, &body).unchecked().in_flight();
    upstream.wait_for_post(&body).await;
    assert_eq!(other.post(&key, &body).prefer("respond-async").await.status, 202);
    caller.abort();
    first.kill_9();
    case.expire_leases().await;
    case.complete_after_the_window(&other, &key).await;
    assert_eq!(upstream.bookings_of(&body).len(), 1);
}

/// Alone, the first request would be unclaimed. The system offers neither lookups nor
/// deduplication.
async fn the_202_of_a_duplicate_is_kept_if_the_first_request_fails(case: &Case) {
    let (upstream, body) = (case.upstream_with(false, false).await, case.body());
    let service = one_at_a_time(case, &upstream).start().await;
    let is_kept = async |request: Request, barrier| {
        let sent = upstream.request_count();
        let first = request.clone().in_flight();
        eventually("it is sent", async || (upstream.request_count() > sent).then_some(())).await;
        assert_eq!(request.prefer("respond-async").await.status, 202);
        upstream.open_barrier(barrier);
        first.await.unwrap().expect_problem(503, "outcome-pending");
        until_count(case, "idempotency_key WHERE state <> 'completed'", 0).await;
        assert_eq!(upstream.request_count(), sent + 2);
    };
    upstream.on_post(&body, [vec![Barrier("book"), Busy(429, "1")], vec![Answer]]);
    let key = case.key();
    is_kept(service.post(&key, &body), "book").await;
    let id = service.post(&key, &body).await.id();
    assert_eq!(upstream.bookings_of(&body).len(), 1);

    upstream.on_change([vec![Barrier("change"), Busy(429, "1")], vec![Answer]]);
    is_kept(service.patch(&id, &case.key(), "*", &json!({"quantity": 2})), "change").await;
    assert_eq!(service.reservation(&id).await.json()["quantity"], 2);
}

/// The job has read that there is no 202, and is about to release the key.
async fn the_202_of_a_duplicate_is_kept_if_the_release_job_has_the_key(case: &Case) {
    let (upstream, key, body) = (case.upstream_with(true, true).await, case.key(), case.body());
    upstream.on_post(&body, [vec![Barrier("never"), Status(502)], vec![Answer]]);
    upstream.on_lookup([vec![Barrier("look"), Answer], vec![Answer]]);
    let service = one_at_a_time(case, &upstream).start().await;
    let caller = service.post(&key, &body).unchecked().in_flight();
    upstream.wait_for_post(&body).await;
    caller.abort();
    service.kill_9();
    case.expire_leases().await;
    let sent = upstream.request_count();
    service.restart().await;
    eventually("the job asks", async || (upstream.request_count() > sent).then_some(())).await;
    assert_eq!(service.post(&key, &body).prefer("respond-async").await.status, 202);
    upstream.open_barrier("look");
    service.wait_for_state(&key, "completed").await;
    assert_eq!(upstream.bookings_of(&body).len(), 1);
}

async fn the_202_of_a_duplicate_is_kept_after_a_401(case: &Case) {
    let (upstream, key, body) = (case.upstream().await, case.key(), case.body());
    upstream.on_post(&body, [vec![Barrier("answer"), Status(401)], vec![Page(404)], vec![Answer]]);
    let service = one_at_a_time(case, &upstream).start().await;
    let first = service.post(&key, &body).in_flight();
    upstream.wait_for_post(&body).await;
    assert_eq!(service.post(&key, &body).prefer("respond-async").await.status, 202);
    upstream.open_barrier("answer");
    first.await.unwrap().expect_problem(503, "outcome-pending");
    service.wait_for_state(&key, "completed").await;
    until_broken(&service, 0).await;
}

/// The first worker left the key without a call and without a mark. That its order was once closed
/// excuses nothing.
async fn the_202_of_a_change_is_reported_as_broken_by_the_next_worker(case: &Case) {
    let (upstream, order) = (case.upstream().await, json!({"client_reference": "17"}));
    let service = case.api(&upstream).set("RETRY_ACCEPTED_FOR", "0s").start().await;
    assert_eq!(service.request("POST", "/reservations/cancel").json(&order).await.status, 204);
    let post = service.post(&case.key(), &changed(&case.body(), order));
    let made = case.despite_closed_orders(post).await.expect_reserved();
    upstream.on_change([vec![Barrier("never"), Status(502)], vec![Status(401)]]);
    let change = service.patch(&made.id(), &case.key(), "*", &json!({"quantity": 2}));
    assert_eq!(change.prefer("respond-async").await.status, 202);
    eventually("it is sent", async || upstream.requests("PATCH").pop()).await;
    service.kill_9();
    let left = "UPDATE idempotency_key SET unsent_attempt = attempt WHERE state = 'in_progress'";
    case.database.execute(left).await;
    case.expire_leases().await;
    service.restart().await;
    until_broken(&service, 1).await;
    let list = async || case.jobs(&upstream).arguments(["attention", "list"]).run().await.stdout;
    let listed = list().await;
    assert!(listed.contains(&format!("change of {}", made.id())) && listed.contains(" 17 "));
    upstream.on_change([]);
    service.delete(&made.id()).await.expect_no_content();
    assert_eq!(list().await, "nothing needs a person\n");
}

/// A request that 0.18.0 has accepted after the cancellation is a new wish.
async fn a_202_whose_order_is_closed_during_a_call_is_not_sent_again(case: &Case) {
    let (upstream, order) = (case.upstream().await, json!({"client_reference": "17"}));
    let service = one_at_a_time(case, &upstream).set("SCHEDULER", "off").start().await;
    for is_later in [false, true] {
        let (key, body) = (case.key(), changed(&case.body(), order.clone()));
        upstream.on_post(&body, [vec![Barrier("answer"), Busy(429, "1")], vec![Answer]]);
        let post = service.post(&key, &body).prefer("respond-async");
        assert_eq!(case.despite_closed_orders(post).await.status, 202);
        if !is_later {
            upstream.wait_for_post(&body).await;
            let cancel = service.request("POST", "/reservations/cancel").json(&order);
            cancel.await.expect_problem(503, "outcome-pending");
            upstream.open_barrier("answer");
        }
        service.wait_for_state(&key, "completed").await;
        assert_eq!(upstream.bookings_of(&body).len(), usize::from(is_later));
    }
}

async fn a_202_that_fails_for_too_long_is_released_and_reported(case: &Case) {
    case.use_short_timeouts();
    let upstream = case.upstream_with(false, true).await;
    let service = case.api(&upstream).set("RETRY_ACCEPTED_FOR", "3s").start().await;
    let (key, body) = (case.key(), case.body());
    upstream.on_post(&body, [vec![Status(502)]]);
    let id = service.post(&key, &body).prefer("respond-async").await.id();
    service.wait_for_state(&key, "released").await;
    until_broken(&service, 1).await;
    service.terminate();
    service.wait_for_exit().await;
    let says_so = |line: &str| ["WARN", "gave up", &id].iter().all(|part| line.contains(part));
    assert!(service.log().lines().any(says_so), "{}", service.log());
    let report = case.jobs(&upstream).arguments(["report"]).run().await;
    assert!(report.expect_success().stdout.contains("\nbroken promises: 1\n"), "{}", report.stdout);
}

/// Leaves a key whose caller has a 202 and whose only send got 502. No release job runs.
async fn fail_once(case: &Case, upstream: &Upstream, key: &str, body: &Value) -> Service {
    let service = case.api(upstream).set("SCHEDULER", "off").start().await;
    upstream.on_post(body, [vec![Status(502)], vec![Answer]]);
    assert_eq!(service.post(key, body).prefer("respond-async").await.status, 202);
    until_count(case, "idempotency_key WHERE lease_ended_at_ms IS NOT NULL", 1).await;
    service
}

async fn the_202_of_a_closed_order_is_not_sent_again(case: &Case) {
    case.use_short_timeouts();
    let (upstream, order) =
        (case.upstream_with(false, true).await, json!({"client_reference": "17"}));
    let body = changed(&case.body(), order.clone());
    let first = fail_once(case, &upstream, &case.key(), &body).await;
    first.request("POST", "/reservations/cancel").json(&order).await;
    let service = case.api(&upstream).start().await;
    until_count(case, "idempotency_key WHERE expires_at_ms IS NULL", 0).await;
    assert_eq!(upstream.posts(&body).len(), 1);
    until_broken(&service, 0).await;
}

async fn a_throttled_item_leaves_slots_to_others(case: &Case) {
    let (upstream, throttled, other) = (case.upstream().await, case.body(), case.body());
    upstream.on_post(&throttled, [vec![Busy(429, "1")]]);
    let keys = leave_marked(case, &upstream, &[&[&throttled; 60][..], &[&other]].concat()).await;
    let service = one_at_a_time(case, &upstream).set("RECOVERY_CALLS", 4).start().await;
    service.wait_for_state(&keys[60], "completed").await;
    // Each further key of the throttled item would have cost a second.
    assert!(upstream.posts(&throttled).len() < 40, "{}", upstream.posts(&throttled).len());
}

async fn closed_orders_leave_permits_to_a_202(case: &Case) {
    let (upstream, throttled, other) = (case.upstream().await, case.body(), case.body());
    let service = case.api(&upstream).set("SCHEDULER", "off").start().await;
    upstream.on_change([vec![Status(403)]]);
    for number in 0..10 {
        let order = json!({"client_reference": number.to_string()});
        service.post(&case.key(), &changed(&throttled, order.clone())).await.expect_created();
        service.request("POST", "/reservations/cancel").json(&order).await;
    }
    service.kill_9();
    case.database.execute("UPDATE closed_order SET next_check_at_ms = 1").await;
    let keys = leave_marked(case, &upstream, &[&other]).await;
    upstream.on_change([vec![Silence]]);
    let setup = one_at_a_time(case, &upstream).set("BOOKING_CONCURRENCY", 8);
    let service = setup.set("RECOVERY_CALLS", 2).start().await;
    service.wait_for_state(&keys[0], "completed").await;
}

async fn a_202_that_only_waits_through_an_open_breaker_is_at_risk(case: &Case) {
    let upstream = case.upstream().await;
    let service = one_at_a_time(case, &upstream).set("BOOKING_RATE", "1/h").start().await;
    upstream.close().await;
    service.post(&case.key(), &case.body()).await.expect_problem(503, "booking-system-unavailable");
    accept(case, &service).await;
    eventually("the gauge rises", async || {
        let text = service.get("/metrics").await.text();
        let name = "reservation_api_oldest_promise_at_risk_seconds ";
        text.lines().filter_map(|line| line.strip_prefix(name)).any(|age| age != "0").then_some(())
    })
    .await;
}
