//! Requests wait for a slot here, and not in the booking system.

use crate::support::prelude::*;
use crate::support::service::Setup;
use tokio::task::JoinHandle;

tests!(both [
    a_request_without_a_slot_claims_nothing_and_may_come_again,
    replays_conflicts_and_reads_do_not_wait,
    a_crash_leaves_no_key_of_a_request_that_waited,
    an_accepted_request_keeps_its_lease_and_is_sent_after_answer_within,
    a_key_that_may_have_been_sent_is_never_told_that_nothing_was_booked,
    a_key_that_another_process_claimed_meanwhile_is_never_told_that_nothing_was_booked,
    a_change_is_checked_again_after_its_wait,
] sqlite [
    the_queue_leaves_memory_for_replays,
    the_429s_of_two_items_hold_all_calls_back_until_a_probe_succeeds,
    a_429_of_one_item_leaves_the_others_alone,
    an_outage_holds_the_queue_back,
    a_maintenance_page_holds_the_queue_back,
    a_limiter_that_is_too_narrow_says_so: "slow",
    cancellations_that_time_out_lower_the_limit_and_the_log_says_why,
    tickets_that_hang_leave_a_slot_to_those_of_another_account,
    the_429_of_a_lookup_holds_calls_back_too,
    a_probe_that_gets_429_undoes_no_202,
    a_duplicate_of_a_waiting_request_is_never_told_that_nothing_was_booked,
    a_refusal_is_stored_although_its_lookup_had_to_wait,
    the_rate_counts_calls_and_not_replays,
    operators_wait_at_the_same_limiter,
    retries_do_not_multiply_lookups,
    a_database_that_stores_no_claim_sends_the_queue_away,
]);

const KEYS: &str = "SELECT count(*) AS n FROM idempotency_key";

fn one_at_a_time(case: &Case, upstream: &Upstream) -> Setup {
    case.api(upstream)
        .set("BOOKING_CONCURRENCY", 1)
        .set("BOOKING_TIMEOUT", "120s")
        .set("ANSWER_WITHIN", "120s")
}

/// After its first call, this server has no slot for an hour.
fn one_call_only(case: &Case, upstream: &Upstream) -> Setup {
    case.api(upstream)
        .set("BOOKING_RATE", "1/h")
        .set("BOOKING_TIMEOUT", "3s")
        .set("ANSWER_WITHIN", "3s")
        .set("SCHEDULER", "off")
}

/// Takes the only slot until the test opens the barrier "go on".
async fn take_the_slot(
    case: &Case,
    upstream: &Upstream,
    service: &Service,
) -> JoinHandle<std::io::Result<Reply>> {
    let body = case.body();
    upstream.on_post(&body, [vec![Barrier("go on"), Answer]]);
    let first = tokio::spawn(service.post(&case.key(), &body).attempt());
    upstream.wait_for_post(&body).await;
    first
}

async fn limiter_metric(service: &Service, name: &str) -> u64 {
    let text = service.get("/metrics").await.text();
    let line = format!("reservation_api_booking_gate_{name} ");
    text.lines()
        .find_map(|found| found.strip_prefix(&line))
        .unwrap_or_else(|| panic!("no {line}in {text}"))
        .parse()
        .unwrap()
}

async fn until_waiting(service: &Service, count: u64) {
    eventually("calls wait at the gate", async || {
        (limiter_metric(service, "waiting").await == count).then_some(())
    })
    .await;
}

async fn a_request_without_a_slot_claims_nothing_and_may_come_again(case: &Case) {
    let upstream = case.upstream().await;
    let service = one_call_only(case, &upstream).start().await;
    service.post(&case.key(), &case.body()).await.expect_created();
    let (key, body) = (case.key(), case.body());
    let busy = service.post(&key, &body).await;
    assert!((30..=60).contains(&busy.expect_problem(503, "booking-system-busy").retry_after()));
    assert_eq!((service.key_state(&key).await, upstream.request_count()), (None, 1));
    service.kill_9();
    service.restart().await;
    service.post(&key, &body).await.expect_created();
}

async fn replays_conflicts_and_reads_do_not_wait(case: &Case) {
    let upstream = case.upstream().await;
    let (done_key, done_body) = (case.key(), case.body());
    // Another process answers, so the one under test knows nothing of this key.
    let done =
        case.api(&upstream).start().await.post(&done_key, &done_body).await.expect_reserved();
    let service = one_at_a_time(case, &upstream).start().await;
    let first = take_the_slot(case, &upstream, &service).await;
    let (key, body) = (case.key(), case.body());
    let waiting = service.post(&key, &body).in_flight();
    until_waiting(&service, 1).await;
    let change = service
        .patch(&done.id(), &case.key(), &done.etag(), &json!({"quantity": 2}))
        .prefer("respond-async")
        .await;
    assert_eq!(change.status, 202);

    service.post(&done_key, &case.body()).await.expect_problem(422, "key-reused");
    service.post(&done_key, &done_body).await.expect_replay_of(&done);
    service.post(&key, &body).await.expect_problem(409, "key-in-progress");
    service
        .patch(&done.id(), &case.key(), "\"old\"", &json!({"quantity": 3}))
        .await
        .expect_problem(412, "version-stale");
    let second = service.patch(&done.id(), &case.key(), "*", &json!({"quantity": 3})).await;
    second.expect_problem(409, "reservation-busy");
    assert_eq!(service.reservation(&done.id()).await.status, 200);
    assert_eq!((upstream.request_count(), limiter_metric(&service, "limit").await), (2, 1));

    upstream.open_barrier("go on");
    first.await.unwrap().unwrap().expect_created();
    waiting.await.unwrap().expect_created();
}

async fn a_crash_leaves_no_key_of_a_request_that_waited(case: &Case) {
    let upstream = case.upstream_with(false, false).await;
    let service = one_at_a_time(case, &upstream).start().await;
    let _first = take_the_slot(case, &upstream, &service).await;
    let requests: Vec<_> = (0..5).map(|_| (case.key(), case.body())).collect();
    let _waiting: Vec<_> = requests
        .iter()
        .map(|(key, body)| tokio::spawn(service.post(key, body).attempt()))
        .collect();
    until_waiting(&service, 5).await;
    // Claims are stored in order, so any of the five would be there before this one.
    assert_eq!(service.post(&case.key(), &case.body()).prefer("respond-async").await.status, 202);
    service.kill_9();
    assert_eq!(case.database.number(KEYS).await, 2);
    service.restart().await;
    for (key, body) in &requests {
        service.post(key, body).await.expect_created();
    }
}

async fn an_accepted_request_keeps_its_lease_and_is_sent_after_answer_within(case: &Case) {
    let upstream = case.upstream_with(false, false).await;
    // One call per ten seconds, which is longer than ANSWER_WITHIN and the lease.
    let service = one_call_only(case, &upstream)
        .set("BOOKING_RATE", "6/m")
        .set("LEASE", "6s")
        .unset("SCHEDULER")
        .start()
        .await;
    service.post(&case.key(), &case.body()).await.expect_created();
    let (key, body) = (case.key(), case.body());
    assert_eq!(service.post(&key, &body).prefer("wait=1").await.status, 202);
    service.wait_for_state(&key, "completed").await;
    assert_eq!(
        (service.key_record(&key).await.unwrap()["attempt"].clone(), upstream.posts(&body).len()),
        (json!(1), 1)
    );
}

async fn a_key_that_may_have_been_sent_is_never_told_that_nothing_was_booked(case: &Case) {
    let upstream = case.upstream().await;
    let service = one_call_only(case, &upstream).set("REQUEST_MEMORY", "1MiB").start().await;
    let (key, body) = (case.key(), case.body());
    upstream.on_post(&body, [vec![Book, Close]]);
    service.post(&key, &body).await.expect_problem(503, "outcome-pending");
    let ended = "SELECT count(*) AS n FROM idempotency_key WHERE lease_ended_at_ms IS NOT NULL";
    eventually("the worker ends its lease", async || {
        (case.database.number(ended).await == 1).then_some(())
    })
    .await;
    // Fill the queue.
    while service.post(&case.key(), &case.body()).prefer("respond-async").await.status == 202 {}
    service.post(&key, &body).await.expect_problem(503, "outcome-pending");
    assert_eq!(upstream.request_count(), 1);
}

async fn a_key_that_another_process_claimed_meanwhile_is_never_told_that_nothing_was_booked(
    case: &Case,
) {
    let upstream = case.upstream().await;
    let (service, other) = (
        one_at_a_time(case, &upstream).set("BOOKING_RATE", "1/h").start().await,
        case.api(&upstream).start().await,
    );
    service.post(&case.key(), &case.body()).await.expect_created();
    let (key, body) = (case.key(), case.body());
    let waiting = service.post(&key, &body).in_flight();
    until_waiting(&service, 1).await;
    // It has read the key by the time that a duplicate gets 409.
    service.post(&key, &body).await.expect_problem(409, "key-in-progress");
    let booked = other.post(&key, &body).await.expect_reserved();
    service.terminate();
    waiting.await.unwrap().expect_replay_of(&booked);
}

async fn a_change_is_checked_again_after_its_wait(case: &Case) {
    let (upstream, other) = case.start_service().await;
    let service = one_at_a_time(case, &upstream).start().await;
    let made = other.post(&case.key(), &case.body()).await.expect_reserved();
    let _first = take_the_slot(case, &upstream, &service).await;
    let waiting =
        service.patch(&made.id(), &case.key(), &made.etag(), &json!({"quantity": 2})).in_flight();
    until_waiting(&service, 1).await;
    assert_eq!(
        other.patch(&made.id(), &case.key(), &made.etag(), &json!({"quantity": 3})).await.status,
        200
    );
    upstream.open_barrier("go on");
    let refused = waiting.await.unwrap();
    assert!(
        matches!(refused.code().as_deref(), Some("version-stale" | "reservation-busy")),
        "{refused:?}"
    );
    assert_eq!(upstream.requests("PATCH").len(), 1);
}

async fn the_queue_leaves_memory_for_replays(case: &Case) {
    let upstream = case.upstream().await;
    let service = one_at_a_time(case, &upstream).set("REQUEST_MEMORY", "2MiB").start().await;
    let (key, body) = (case.key(), case.body());
    let done = service.post(&key, &body).await.expect_reserved();
    let _first = take_the_slot(case, &upstream, &service).await;
    let mut accepted = 1;
    let refused = loop {
        let reply = service.post(&case.key(), &case.body()).prefer("respond-async").await;
        if reply.status != 202 {
            break reply;
        }
        accepted += 1;
    };
    refused.expect_problem(503, "booking-system-busy");
    assert_eq!(
        case.database.number(KEYS).await,
        accepted + 1,
        "the refused request claimed nothing"
    );
    service.post(&key, &body).await.expect_replay_of(&done);
    upstream.open_barrier("go on");
    eventually("all accepted requests are booked", async || {
        (upstream.bookings().len() == accepted as usize + 1).then_some(())
    })
    .await;
}

async fn the_429s_of_two_items_hold_all_calls_back_until_a_probe_succeeds(case: &Case) {
    let upstream = case.upstream().await;
    let service = case.api(&upstream).set("BOOKING_TIMEOUT", "8s").start().await;
    for limited in [case.body(), case.body()] {
        upstream.on_post(&limited, [vec![Busy(429, "86400")]]);
        service.post(&case.key(), &limited).await.expect_problem(503, "booking-system-busy");
    }
    assert_eq!(limiter_metric(&service, "paused").await, 1);
    let body = case.body();
    upstream.on_post(&body, [vec![Barrier("go on"), Answer], vec![Answer]]);
    let waiting: Vec<_> = (0..3).map(|_| service.post(&case.key(), &body).in_flight()).collect();
    upstream.wait_for_post(&body).await;
    until_waiting(&service, 2).await;
    upstream.open_barrier("go on");
    for reply in together(waiting).await {
        reply.unwrap().expect_created();
    }
}

async fn a_429_of_one_item_leaves_the_others_alone(case: &Case) {
    let upstream = case.upstream().await;
    let service = one_at_a_time(case, &upstream).start().await;
    let hot = case.body();
    upstream.on_post(&hot, [vec![Busy(429, "3600")]]);
    service.post(&case.key(), &hot).await.expect_problem(503, "booking-system-busy");
    let _held = tokio::spawn(service.post(&case.key(), &hot).attempt());
    until_waiting(&service, 1).await;
    service.post(&case.key(), &case.body()).await.expect_created();
    assert_eq!(upstream.posts(&hot).len(), 1);
}

async fn an_outage_holds_the_queue_back(case: &Case) {
    let upstream = case.upstream_with(false, false).await;
    let service = one_at_a_time(case, &upstream).start().await;
    let (key, first, other) = (case.key(), case.body(), case.body());
    upstream.on_post(&first, [vec![Busy(503, "3600")]]);
    service.post(&key, &first).await.expect_problem(503, "outcome-pending");
    let _held = tokio::spawn(service.post(&case.key(), &other).attempt());
    until_waiting(&service, 1).await;
    assert_eq!((upstream.request_count(), limiter_metric(&service, "running").await), (1, 0));
}

async fn a_maintenance_page_holds_the_queue_back(case: &Case) {
    let upstream = case.upstream_with(false, false).await;
    let setup = one_at_a_time(case, &upstream).set("BOOKING_TIMEOUT", "1h");
    let service = setup.set("ANSWER_WITHIN", "1h").set("KEY_RETENTION", "2h").start().await;
    for (page, held) in [(Page(200), 1), (Redirect(302, "/maintenance".into()), 2)] {
        let body = case.body();
        upstream.on_post(&body, [vec![page]]);
        for _ in 0..5 {
            service.post(&case.key(), &body).await.expect_problem(503, "outcome-pending");
        }
        assert_eq!(limiter_metric(&service, "paused").await, 1);
        let _held = tokio::spawn(service.post(&case.key(), &body).attempt());
        until_waiting(&service, held).await;
        assert_eq!(upstream.posts(&body).len(), 5);
        // Another item works, so the pause stays with this one.
        service.post(&case.key(), &case.body()).await.expect_created();
    }
}

/// The first eight calls prove nothing: a system with eight workers answers them just as well.
/// The limiter compares real latencies, so this test cannot replace its delays by events.
async fn a_limiter_that_is_too_narrow_says_so(case: &Case) {
    let upstream = case.upstream().await;
    let setup = case.api(&upstream).set("BOOKING_TIMEOUT", "12s").set("ANSWER_WITHIN", "60s");
    let service = setup.start().await;
    let body = case.body();
    let calls = |count, step| vec![vec![step, Answer]; count];
    let (first, trial) = (calls(8, Delay(4000)), calls(32, Barrier("go on")));
    upstream.on_post(&body, [first, trial, calls(1, Delay(10_000))].concat());
    let _callers: Vec<_> =
        (0..120).map(|_| tokio::spawn(service.post(&case.key(), &body).attempt())).collect();
    eventually("a trial begins", async || (upstream.posts(&body).len() > 16).then_some(())).await;
    assert_eq!(limiter_metric(&service, "too_narrow").await, 0);
    assert!(!service.log().contains("set BOOKING_CONCURRENCY"));
    upstream.open_barrier("go on");
    eventually("the gate is too narrow", async || {
        let is_advised = service.log().contains("set BOOKING_CONCURRENCY");
        (is_advised && limiter_metric(&service, "too_narrow").await == 1).then_some(())
    })
    .await;
}

async fn cancellations_that_time_out_lower_the_limit_and_the_log_says_why(case: &Case) {
    let upstream = case.upstream().await;
    let service = case.api(&upstream).set("BOOKING_TIMEOUT", "3s").start().await;
    let mut ids = Vec::new();
    for _ in 0..2 {
        ids.push(service.post(&case.key(), &case.body()).until_final().await.id());
    }
    upstream.on_change([vec![Silence]]);
    let _callers: Vec<_> =
        ids.iter().map(|id| tokio::spawn(service.delete(id).attempt())).collect();
    eventually("the log names the reason", async || {
        service.log().contains("calls time out").then_some(())
    })
    .await;
    assert_eq!(limiter_metric(&service, "limit").await, 4);
}

async fn tickets_that_hang_leave_a_slot_to_those_of_another_account(case: &Case) {
    let upstream = case.upstream().await;
    let [first, second] = ["a", "b"].map(|letter| letter.repeat(40));
    let setup = case.api(&upstream).set("API_TOKENS", format!("a:{first},b:{second}"));
    let service = setup.set("BOOKING_TIMEOUT", "120s").set("ANSWER_WITHIN", "120s").start().await;
    let ticket_of = async |token: &str| {
        let id = service.post(&case.key(), &case.body()).token(token).await.id();
        format!("/reservations/{id}/booking")
    };
    let (of_first, of_second) = (ticket_of(&first).await, ticket_of(&second).await);
    upstream.on_lookup([vec![vec![Silence]; 8], vec![vec![Answer]]].concat());
    let _hanging: Vec<_> =
        (0..10).map(|_| tokio::spawn(service.get(&of_first).token(&first).attempt())).collect();
    until_waiting(&service, 2).await;
    eventually("eight calls hang", async || (upstream.requests("GET").len() == 8).then_some(()))
        .await;
    assert_eq!(service.get(&of_second).token(&second).await.status, 200);
    assert_eq!(limiter_metric(&service, "waiting").await, 2);
}

async fn the_429_of_a_lookup_holds_calls_back_too(case: &Case) {
    let upstream = case.upstream().await;
    let service = one_at_a_time(case, &upstream).start().await;
    let body = case.body();
    upstream.on_post(&body, [vec![Book, Close]]);
    upstream.on_lookup([vec![Busy(429, "3600")]]);
    assert_eq!(service.post(&case.key(), &body).prefer("wait=4").await.status, 202);
    until_waiting(&service, 1).await;
    assert_eq!((upstream.requests("GET").len(), limiter_metric(&service, "paused").await), (1, 1));
}

async fn a_probe_that_gets_429_undoes_no_202(case: &Case) {
    let upstream = case.upstream().await;
    let service = one_at_a_time(case, &upstream).set("BOOKING_TIMEOUT", "8s").start().await;
    let (key, body) = (case.key(), case.body());
    upstream.on_post(
        &body,
        [vec![Barrier("go on"), Busy(429, "3600")], vec![Busy(429, "3600")], vec![Answer]],
    );
    let first = service.post(&case.key(), &body).in_flight();
    upstream.wait_for_post(&body).await;
    assert_eq!(service.post(&key, &body).prefer("respond-async").await.status, 202);
    upstream.open_barrier("go on");
    first.await.unwrap().expect_problem(503, "booking-system-busy");
    service.wait_for_state(&key, "completed").await;
    assert_eq!(upstream.posts(&body).len(), 3);
}

async fn a_duplicate_of_a_waiting_request_is_never_told_that_nothing_was_booked(case: &Case) {
    let upstream = case.upstream().await;
    let service = one_at_a_time(case, &upstream).set("REQUEST_MEMORY", "1MiB").start().await;
    let _first = take_the_slot(case, &upstream, &service).await;
    let (key, body) = (case.key(), case.body());
    let waiting = service.post(&key, &body).in_flight();
    until_waiting(&service, 1).await;
    // Fill the queue.
    while service.post(&case.key(), &case.body()).prefer("respond-async").await.status == 202 {}
    service.post(&key, &body).await.expect_problem(409, "key-in-progress");
    service.post(&key, &body).prefer("respond-async").await.expect_problem(503, "outcome-pending");
    upstream.open_barrier("go on");
    waiting.await.unwrap().expect_created();
}

async fn a_refusal_is_stored_although_its_lookup_had_to_wait(case: &Case) {
    let upstream = case.upstream().await;
    // The refusal comes after 2 s, and the next slot after 6 s.
    let setup = one_call_only(case, &upstream)
        .set("BOOKING_RATE", "10/m")
        .set("BOOKING_TIMEOUT", "5s")
        .set("ANSWER_WITHIN", "5s");
    let service = setup.start().await;
    let (key, body) = (case.key(), case.body());
    upstream.on_post(&body, [vec![Delay(2000), Status(409)]]);
    service.post(&key, &body).await.expect_problem(503, "outcome-pending");
    service.wait_for_state(&key, "completed").await;
}

async fn the_rate_counts_calls_and_not_replays(case: &Case) {
    let (upstream, other) = case.start_service().await;
    let (key, body) = (case.key(), case.body());
    let done = other.post(&key, &body).await.expect_reserved();
    let service = one_call_only(case, &upstream).start().await;
    service.post(&key, &body).await.expect_replay_of(&done);
    service.post(&case.key(), &case.body()).await.expect_created();
}

async fn operators_wait_at_the_same_limiter(case: &Case) {
    let upstream = case.upstream().await;
    let service = one_call_only(case, &upstream).start().await;
    let (key, body) = (case.key(), case.body());
    upstream.on_post(&body, [vec![Book, Close]]);
    service.post(&key, &body).await.expect_problem(503, "outcome-pending");
    let booking = upstream.wait_for_booking(&body).await;
    let shown =
        service.get(&format!("/operator/keys/{}/booking", booking.reference)).unchecked().await;
    assert_eq!(
        (&shown.json()["result"], upstream.request_count()),
        (&json!("unknown"), 1),
        "{shown:?}"
    );
}

/// Without deduplication, "no such booking" settles nothing yet, so each attempt ends after one
/// lookup.
async fn retries_do_not_multiply_lookups(case: &Case) {
    let upstream = case.upstream_with(false, true).await;
    let service =
        case.api(&upstream).set("ABSENT_AFTER", "1h").set("SCHEDULER", "off").start().await;
    let (key, body) = (case.key(), case.body());
    upstream.on_post(&body, [vec![Close]]);
    let impatient = async {
        loop {
            assert!(!service.post(&key, &body).await.is_final());
        }
    };
    let _ = tokio::time::timeout(std::time::Duration::from_secs(4), impatient).await;
    // A slow machine makes fewer.
    assert!(upstream.requests("GET").len() <= 5, "{}", upstream.requests("GET").len());
}

async fn a_database_that_stores_no_claim_sends_the_queue_away(case: &Case) {
    let upstream = case.upstream().await;
    // The first request takes the only slot, and those behind it would get theirs 4 s apart.
    let setup = case
        .api(&upstream)
        .set("BOOKING_CONCURRENCY", 1)
        .set("DATABASE_ACQUIRE_TIMEOUT", "4s")
        .set("ANSWER_WITHIN", "10s");
    let service = setup.start().await;
    let lock = case.database.block_writes().await;
    for reply in together((0..6).map(|_| service.post(&case.key(), &case.body()))).await {
        reply.expect_problem(503, "storage-unavailable");
    }
    lock.release().await;
    assert_eq!(upstream.request_count(), 0);
}
