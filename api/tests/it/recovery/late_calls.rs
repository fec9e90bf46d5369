//! A call with an unknown outcome may still be running, so it gets the wait of four in-flight windows.

use super::other_origin::{RELEASE, count_keys, run};
use crate::booking_systems::adapters::{SYSTEMS, Supplier};
use crate::support::gateway::{Call, Fault};
use crate::support::prelude::*;
use crate::support::rooms::{MAPPING, Rooms, ScriptedAction};
use crate::support::service::Setup;

tests!(both [
    every_unknown_outcome_without_deduplication_gets_four_windows,
    a_commit_long_after_a_503_books_once,
    a_longer_lease_does_not_shorten_the_wait_after_a_crash,
    parking_keeps_a_later_time,
    a_key_that_only_waits_calls_no_person,
    a_call_that_is_lost_in_a_crash_gets_four_windows,
    the_next_change_waits_four_windows_after_an_unknown_outcome,
    a_change_is_not_refused_while_its_call_may_still_commit,
    a_parked_key_gets_four_windows,
    a_crash_in_a_recheck_gets_four_windows,
] sqlite [
    an_operator_waits_four_windows_after_a_crashed_recheck,
    a_timed_out_change_is_repeated_behind_a_proxy: "slow",
    a_pending_repetition_keeps_the_later_time_of_a_change,
    parking_trusts_no_deduplication_of_another_system,
    a_crash_gets_one_window_only_while_the_system_deduplicates,
    a_commit_in_the_fourth_window_books_once,
    a_refused_repetition_is_rechecked_when_the_fourth_window_ends,
    retry_after_stays_within_one_window,
    rechecks_go_on_while_lookups_fail,
    a_change_that_is_not_shown_gets_one_window,
    a_confirmation_gets_four_windows_and_a_hold_one,
] postgres [
    a_stall_in_the_last_check_does_not_shorten_the_wait,
]);

/// The in-flight window is 100 s.
fn with_long_window(setup: Setup) -> Setup {
    setup.set("BOOKING_TIMEOUT", "2s").set("ABSENT_AFTER", "98s").set("SCHEDULER", "off")
}

/// Returns a key whose only call has met this script, and whose worker has ended.
async fn fail_once(
    case: &Case,
    upstream: &Upstream,
    script: Vec<Step>,
) -> (Service, String, Value) {
    let service = with_long_window(case.api(upstream)).set("ANSWER_WITHIN", "3s").start().await;
    let (key, body) = (case.key(), case.body());
    upstream.on_post(&body, [script, vec![Answer]]);
    service.post(&key, &body).prefer("respond-async").await;
    upstream.wait_for_post(&body).await;
    case.wait_for_workers().await;
    (service, key, body)
}

/// Returns how much later than its claim the newest key counts as sent, in whole windows.
async fn windows_added(case: &Case) -> i64 {
    let sql = "SELECT (maybe_sent_until_ms - created_at_ms + 1000) / 100000 AS n \
         FROM idempotency_key ORDER BY reference DESC LIMIT 1";
    case.database.number(sql).await
}

async fn let_pass(case: &Case, seconds: i64) {
    let sql = format!(
        "UPDATE idempotency_key SET maybe_sent_until_ms = maybe_sent_until_ms - {seconds} * 1000, \
         next_look_at_ms = CASE WHEN next_look_at_ms IS NOT NULL THEN 1 END"
    );
    case.database.execute(&sql).await;
}

async fn release(case: &Case, upstream: &Upstream) {
    run(with_long_window(case.jobs(upstream)), RELEASE).await;
}

async fn every_unknown_outcome_without_deduplication_gets_four_windows(case: &Case) {
    let upstream = case.upstream_with(false, true).await;
    let unknown =
        [Silence, Page(504), Page(502), Status(503), Status(500), Reset, Close, Page(200)];
    // A report shows that the system has the request.
    for (step, expected) in unknown.map(|step| (step, 3)).into_iter().chain([(Status(202), 0)]) {
        fail_once(case, &upstream, vec![step.clone()]).await;
        assert_eq!(windows_added(case).await, expected, "{step:?}");
    }
    // The refusal may answer a proxy's second copy, while the first waits for a lock.
    upstream.on_lookup([vec![Status(500)]]);
    fail_once(case, &upstream, vec![Status(409)]).await;
    assert_eq!(windows_added(case).await, 3);
    case.database.execute("DELETE FROM idempotency_key").await;
    let deduplicates = case.upstream().await;
    deduplicates.on_lookup([vec![Status(500)]]);
    fail_once(case, &deduplicates, vec![Page(504)]).await;
    assert_eq!(windows_added(case).await, 0);
}

async fn a_commit_in_the_fourth_window_books_once(case: &Case) {
    let upstream = case.upstream_with(false, true).await;
    let (service, key, body) = fail_once(case, &upstream, vec![Barrier("lock"), Book]).await;
    let_pass(case, 310).await;
    release(case, &upstream).await;
    assert_eq!(upstream.posts(&body).len(), 1);
    upstream.open_barrier("lock");
    upstream.wait_for_booking(&body).await;
    let_pass(case, 0).await;
    release(case, &upstream).await;
    service.post(&key, &body).await.expect_reserved();
    assert_eq!(upstream.bookings().len(), 1);

    // After the fourth window, a call that has booked nothing is sent again.
    let (service, key, body) = fail_once(case, &upstream, vec![Page(504)]).await;
    let_pass(case, 401).await;
    release(case, &upstream).await;
    service.post(&key, &body).await.expect_reserved();
}

/// A middleware has answered, and the handler goes on.
async fn a_commit_long_after_a_503_books_once(case: &Case) {
    let upstream = case.upstream_with(false, true).await;
    let (service, key, body) = fail_once(case, &upstream, vec![Status(503)]).await;
    let_pass(case, 390).await;
    release(case, &upstream).await;
    assert_eq!(upstream.posts(&body).len(), 1);
    let reference = &upstream.posts(&body)[0].body["reference"];
    let shown =
        run(case.jobs(&upstream), &format!("keys show {}", reference.as_str().unwrap())).await;
    let ends_ms = "SELECT maybe_sent_until_ms + 118000 AS n FROM idempotency_key";
    let ends =
        chrono::DateTime::from_timestamp_millis(case.database.number(ends_ms).await).unwrap();
    let line = ends.format("wait ends         %FT%T").to_string();
    assert!(shown.stdout.contains(&line), "{line} {shown:?}");

    upstream.book_late(&body);
    let_pass(case, 0).await;
    release(case, &upstream).await;
    service.post(&key, &body).await.expect_reserved();
    assert_eq!(upstream.bookings().len(), 1);
}

async fn a_longer_lease_does_not_shorten_the_wait_after_a_crash(case: &Case) {
    let upstream = case.upstream_with(false, true).await;
    crash_during_call(case, &upstream, "lock").await;
    run(with_long_window(case.jobs(&upstream)).set("LEASE", "5m"), RELEASE).await;
    assert_eq!(windows_added(case).await, 3);
}

async fn parking_keeps_a_later_time(case: &Case) {
    let upstream = case.upstream_with(false, true).await;
    fail_once(case, &upstream, vec![Page(504)]).await;
    let_pass(case, -200).await;
    run(case.jobs(&upstream), "keys park --reason restore").await.expect_success();
    assert_eq!(windows_added(case).await, 5);
}

/// Kills the server while the booking system holds the call back, and lets the lease end.
async fn crash_during_call(
    case: &Case,
    upstream: &Upstream,
    lock: &'static str,
) -> (String, Value) {
    let setup = case.api(upstream).set("SCHEDULER", "off");
    let (service, key, body) = (setup.start().await, case.key(), case.body());
    upstream.on_post(&body, [vec![Barrier(lock), Book], vec![Answer]]);
    let _caller = service.post(&key, &body).send().await.unwrap();
    upstream.wait_for_post(&body).await;
    service.kill_9();
    let end =
        "UPDATE idempotency_key SET lease_until_ms = created_at_ms WHERE state = 'in_progress'";
    case.database.execute(end).await;
    (key, body)
}

async fn a_call_that_is_lost_in_a_crash_gets_four_windows(case: &Case) {
    let upstream = case.upstream_with(false, true).await;
    for (lock, is_found_by_a_retry) in [("job", false), ("retry", true)] {
        let (key, body) = crash_during_call(case, &upstream, lock).await;
        let service = with_long_window(case.api(&upstream)).start().await;
        if is_found_by_a_retry {
            assert_ne!(service.post(&key, &body).await.status, 201);
        }
        release(case, &upstream).await;
        let added = "SELECT maybe_sent_until_ms - created_at_ms AS n FROM idempotency_key \
             WHERE state <> 'completed'";
        assert_eq!(case.database.number(added).await, 300_000);
        let_pass(case, 370).await;
        release(case, &upstream).await;
        service.post(&key, &body).await.expect_problem(409, "outcome-unknown");
        upstream.open_barrier(lock);
        upstream.wait_for_booking(&body).await;
        let_pass(case, 0).await;
        release(case, &upstream).await;
        service.post(&key, &body).await.expect_reserved();
        assert_eq!(upstream.posts(&body).len(), 1);
    }
}

/// The first call could otherwise commit after the next change, and undo it.
async fn the_next_change_waits_four_windows_after_an_unknown_outcome(case: &Case) {
    let upstream = case.upstream_with(false, true).await;
    let setup = case.api(&upstream).set("ABSENT_AFTER", "80s").set("SCHEDULER", "off");
    let service = setup.start().await;
    for (step, crashes) in [(Status(500), false), (Page(504), false), (Silence, true)] {
        let created = service.post(&case.key(), &case.body()).await;
        let (id, key, change) = (created.id(), case.key(), json!({"quantity": 2}));
        upstream.on_change([vec![step.clone()], vec![Answer]]);
        if crashes {
            let doomed = case.api(&upstream).set("SCHEDULER", "off").start().await;
            let calls = upstream.requests("PATCH").len();
            let _caller = doomed.patch(&id, &key, &created.etag(), &change).send().await.unwrap();
            eventually("the call hangs", async || upstream.requests("PATCH").get(calls).map(drop))
                .await;
            doomed.kill_9();
            let end = "UPDATE idempotency_key SET lease_until_ms = created_at_ms \
                 WHERE state = 'in_progress'";
            case.database.execute(end).await;
        }
        assert_eq!(service.patch(&id, &key, &created.etag(), &change).await.status, 200);
        let busy = format!(
            "SELECT (busy_until_ms - updated_at_ms + 1000) / 20000 * 20 AS n FROM reservation \
             WHERE id = '{id}'"
        );
        assert_eq!(case.database.number(&busy).await, 400, "{step:?}");
    }
}

/// A system may refuse the repetition because the first call still holds a lock.
async fn a_change_is_not_refused_while_its_call_may_still_commit(case: &Case) {
    let upstream = case.upstream_with(false, true).await;
    let service = with_long_window(case.api(&upstream)).set("ANSWER_WITHIN", "3s").start().await;
    for step in [Page(504), Status(500)] {
        let created = service.post(&case.key(), &case.body()).until_final().await;
        let (key, change) = (case.key(), json!({"quantity": 2}));
        let patch = || service.patch(&created.id(), &key, &created.etag(), &change);
        upstream.on_change([vec![step], vec![Status(409)]]);
        for seconds in [300, 101] {
            assert_eq!(patch().await.status, 503);
            case.wait_for_workers().await;
            let_pass(case, seconds).await;
        }
        patch().until_final().await.expect_problem(422, "booking-rejected");
        upstream.on_change([vec![Answer]]);
        let next = service.patch(&created.id(), &case.key(), &created.etag(), &change).await;
        assert_eq!(next.status, 200);
    }
}

async fn a_refused_repetition_is_rechecked_when_the_fourth_window_ends(case: &Case) {
    let upstream = case.upstream_with(false, true).await;
    let service = with_long_window(case.api(&upstream)).set("ANSWER_WITHIN", "3s").start().await;
    let created = service.post(&case.key(), &case.body()).until_final().await;
    upstream.on_change([vec![Page(504)], vec![Status(409)]]);
    service.patch(&created.id(), &case.key(), &created.etag(), &json!({"quantity": 2})).await;
    case.wait_for_workers().await;
    let_pass(case, 300).await;
    case.database.execute("UPDATE idempotency_key SET looks = 9").await;
    release(case, &upstream).await;
    let is_in_time = "state = 'outcome_unknown' AND next_look_at_ms < maybe_sent_until_ms + 130000";
    assert_eq!(count_keys(case, is_in_time).await, 1);
}

async fn a_parked_key_gets_four_windows(case: &Case) {
    let upstream = case.upstream_with(false, true).await;
    crash_during_call(case, &upstream, "lock").await;
    let jobs = || with_long_window(case.jobs(&upstream));
    // The command takes the window from the settings of the last server.
    drop(with_long_window(case.api(&upstream)).start().await);
    run(case.jobs(&upstream), "keys park").await.expect_success();
    assert_eq!(windows_added(case).await, 3);
    let reference =
        case.database.texts("SELECT reference AS name FROM idempotency_key").await.remove(0);
    let release = format!("keys release {reference} --reason searched");
    case.database
        .execute("UPDATE idempotency_key SET maybe_sent_until_ms = maybe_sent_until_ms - 310000")
        .await;
    assert!(run(jobs(), &release).await.stderr.contains("may still reach"));
    case.database
        .execute("UPDATE idempotency_key SET maybe_sent_until_ms = maybe_sent_until_ms - 91000")
        .await;
    run(jobs(), &release).await.expect_success();
}

/// Before a move, the shell may have the settings of the next system already.
async fn parking_trusts_no_deduplication_of_another_system(case: &Case) {
    let upstream = case.upstream_with(false, true).await;
    crash_during_call(case, &upstream, "lock").await;
    drop(with_long_window(case.api(&upstream)).start().await);
    let file = case.folder().join("next.toml");
    let mapping =
        MAPPING.replace("10m", "98s").replace("deduplicates = false", "deduplicates = '1d'");
    std::fs::write(&file, mapping).unwrap();
    let next =
        |protocol| case.program("jobs").unset("ABSENT_AFTER").set("BOOKING_PROTOCOL", protocol);
    for (of_server, own) in
        [("http", next("octo")), ("rest", next("rest").set("BOOKING_MAPPING", file.display()))]
    {
        let reset = format!(
            "UPDATE server_settings SET booking_protocol = '{of_server}'; \
             UPDATE idempotency_key SET maybe_sent_until_ms = NULL"
        );
        case.database.execute(&reset).await;
        run(own, "keys park").await.expect_success();
        assert_eq!(windows_added(case).await, 3, "{of_server}");
    }
}

/// Returns how long after the end of its lease the call of the only key counts as having begun, once
/// the release job has found this `state` of a crashed worker.
async fn delay_after_crash_ms(case: &Case, upstream: &Upstream, state: &str) -> i64 {
    let crashed = format!(
        "UPDATE idempotency_key SET {state}, lease_ended_at_ms = NULL, maybe_sent_until_ms = NULL, \
         lease_until_ms = {LEASE_END_MS}"
    );
    case.database.execute(&crashed).await;
    release(case, upstream).await;
    let delay = format!("SELECT maybe_sent_until_ms - {LEASE_END_MS} AS n FROM idempotency_key");
    case.database.number(&delay).await
}

const LEASE_END_MS: i64 = 1_700_000_000_000;

async fn a_crash_in_a_recheck_gets_four_windows(case: &Case) {
    let upstream = case.upstream_with(false, true).await;
    crash_during_call(case, &upstream, "lock").await;
    upstream.on_lookup([vec![Status(500)]]);
    let recheck = "state = 'outcome_unknown', next_look_at_ms = 1";
    assert_eq!(delay_after_crash_ms(case, &upstream, recheck).await, 300_000);
}

/// The service may stay down, so that no takeover stores the later time.
async fn an_operator_waits_four_windows_after_a_crashed_recheck(case: &Case) {
    let upstream = case.upstream_with(false, true).await;
    let service = with_long_window(case.api(&upstream)).start().await;
    let created = service.post(&case.key(), &case.body()).until_final().await;
    upstream.on_change([vec![Silence]]);
    let change =
        service.patch(&created.id(), &case.key(), &created.etag(), &json!({"quantity": 2}));
    let _caller = change.send().await.unwrap();
    eventually("the call hangs", async || upstream.requests("PATCH").pop()).await;
    service.kill_9();
    crash_during_call(case, &upstream, "lock").await;
    let crashed = "UPDATE idempotency_key SET state = 'outcome_unknown', maybe_sent_until_ms = NULL, \
         lease_ended_at_ms = NULL, lease_until_ms = CAST(unixepoch('subsec') * 1000 AS INTEGER) - 150000 \
         WHERE state = 'in_progress'";
    case.database.execute(crashed).await;
    let unknown =
        "SELECT reference AS name FROM idempotency_key WHERE state = 'outcome_unknown' ORDER BY 1";
    let references = case.database.texts(unknown).await;
    let jobs = || with_long_window(case.jobs(&upstream));
    for reference in &references {
        let released = run(jobs(), &format!("keys release {reference} --reason searched")).await;
        assert!(released.stderr.contains("may still reach"), "{released:?}");
    }
    let forced = format!("keys release {} --reason searched --force", references[0]);
    run(jobs(), &forced).await.expect_success();
    let busy = "SELECT count(*) AS n FROM reservation WHERE busy_until_ms > unixepoch('subsec') * 1000 + 200000";
    assert_eq!(case.database.number(busy).await, 1);
}

/// No response with an `Age` could be from after a time in the future.
async fn a_timed_out_change_is_repeated_behind_a_proxy(case: &Case) {
    let rooms = Rooms::start().await;
    rooms.state().age = 2;
    let service = rooms.program(case, "api").start().await;
    let body = changed(&case.body(), json!({"item_code": "ROOM"}));
    let approve = || ScriptedAction::Set(json!({"state": "booked"}));
    rooms.on("POST", approve());
    let created = service.post(&case.key(), &body).until_final().await;
    rooms.on("PATCH", ScriptedAction::Fail(504));
    rooms.on("PATCH", approve());
    let change =
        service.patch(&created.id(), &case.key(), &created.etag(), &json!({"quantity": 2}));
    assert_eq!((change.until_final().await.status, rooms.calls("PATCH")), (200, 2));
}

/// The pending change may be the repetition, so the first call may still commit.
async fn a_pending_repetition_keeps_the_later_time_of_a_change(case: &Case) {
    let rooms = Rooms::start().await;
    let service = rooms.program(case, "api").start().await;
    let body = changed(&case.body(), json!({"item_code": "ROOM"}));
    rooms.on("POST", ScriptedAction::Set(json!({"state": "booked"})));
    let created = service.post(&case.key(), &body).until_final().await;
    rooms.on("PATCH", ScriptedAction::Fail(504));
    let period = json!({"starts_at": "2099-01-05T10:00:00Z", "ends_at": "2099-01-05T11:00:00Z"});
    let change = service.patch(&created.id(), &case.key(), &created.etag(), &period);
    assert_eq!(change.prefer("respond-async").await.status, 202);
    let waits = "digest IN (SELECT digest FROM waiting_key)";
    eventually("it waits", async || (count_keys(case, waits).await == 1).then_some(())).await;
    let is_later = format!("{waits} AND maybe_sent_until_ms >= created_at_ms + 300000");
    assert_eq!(count_keys(case, &is_later).await, 1);
}

async fn a_crash_gets_one_window_only_while_the_system_deduplicates(case: &Case) {
    let upstream = case.upstream().await;
    crash_during_call(case, &upstream, "lock").await;
    upstream.on_lookup([vec![Status(500)]]);
    for (age_ms, delay_ms) in [(60_000, 0), (100 * 86_400_000, 300_000)] {
        let state = format!(
            "state = 'in_progress', next_look_at_ms = NULL, created_at_ms = {}",
            LEASE_END_MS - age_ms
        );
        assert_eq!(delay_after_crash_ms(case, &upstream, &state).await, delay_ms);
    }
}

async fn retry_after_stays_within_one_window(case: &Case) {
    let upstream = case.upstream_with(false, true).await;
    let (service, key, body) = fail_once(case, &upstream, vec![Page(504)]).await;
    release(case, &upstream).await;
    let began = std::time::Instant::now();
    let twenty_s_after_the_call = "UPDATE idempotency_key SET maybe_sent_until_ms = CAST(unixepoch('subsec') * 1000 AS INTEGER) + 280000";
    case.database.execute(twenty_s_after_the_call).await;
    let reply = service.post(&key, &body).await;
    let retry_after = reply.expect_problem(409, "outcome-unknown").retry_after();
    assert!(
        (29_u64.saturating_sub(began.elapsed().as_secs())..=30).contains(&retry_after),
        "{reply:?}"
    );
}

async fn a_key_that_only_waits_calls_no_person(case: &Case) {
    let upstream = case.upstream_with(false, true).await;
    let (service, ..) = fail_once(case, &upstream, vec![Page(504)]).await;
    release(case, &upstream).await;
    let long_ago = "UPDATE idempotency_key SET created_at_ms = created_at_ms - 700000, \
         unsent_failed_at_ms = unsent_failed_at_ms - 700000";
    case.database.execute(long_ago).await;
    let alarms = async || {
        let metrics = service.metrics().await;
        let rings = |name: &str| {
            let name = format!("reservation_api_oldest_{name}_seconds ");
            let age = metrics.lines().find_map(|line| line.strip_prefix(&name)).expect(&metrics);
            age.parse::<f64>().unwrap() > 600.0
        };
        let listed = service.get("/operator/attention").unchecked().await.json();
        [rings("unknown_key"), rings("promise_at_risk"), listed["items"] != json!([])]
    };
    assert_eq!(alarms().await, [false; 3]);
    let_pass(case, 390).await;
    assert_eq!(alarms().await, [false; 3]);
    // A key whose calls keep failing is always inside some window.
    case.database.execute("UPDATE idempotency_key SET looks = 2").await;
    assert_eq!(alarms().await, [true; 3]);
    case.database.execute("UPDATE idempotency_key SET looks = 1").await;
    let_pass(case, 70).await;
    assert_eq!(alarms().await, [true; 3]);
}

async fn rechecks_go_on_while_lookups_fail(case: &Case) {
    let upstream = case.upstream_with(false, true).await;
    fail_once(case, &upstream, vec![Page(504)]).await;
    // A failed connection opens the circuit breaker.
    upstream.close().await;
    release(case, &upstream).await;
    let is_soon = "looks = 0 AND next_look_at_ms <= unixepoch('subsec') * 1000 + 5001";
    assert_eq!(count_keys(case, is_soon).await, 1);
}

/// Each recheck repeats such a change, so a longer wait would never end.
async fn a_change_that_is_not_shown_gets_one_window(case: &Case) {
    let upstream = case.upstream_with(false, true).await;
    let service = with_long_window(case.api(&upstream)).start().await;
    let id = service.post(&case.key(), &case.body()).until_final().await.id();
    upstream.on_change([vec![Showing(json!({"quantity": 1}))]]);
    let change = service.patch(&id, &case.key(), "*", &json!({"quantity": 2})).await;
    change.expect_problem(503, "outcome-pending");
    assert_eq!(windows_added(case).await, 0);
}

/// A late confirmation could revive an expired hold, after the key has booked another.
async fn a_confirmation_gets_four_windows_and_a_hold_one(case: &Case) {
    let supplier = Supplier::start(case, SYSTEMS[1]).await;
    let setup = with_long_window(supplier.api(case)).set("ANSWER_WITHIN", "2s");
    let service = setup.set("BOOKING_CONCURRENCY", "off").start().await;
    for (guest, call, expected) in [("held", Call::Create, 0), ("confirmed", Call::Confirm, 3)] {
        (0..20).for_each(|_| supplier.gateway.on(guest, call, Fault::ErrorWithoutEffect));
        let body = json!({"item_code": "ROOM-101", "quantity": 1, "reserved_by": guest});
        service.post(&case.key(), &body).await.expect_problem(503, "outcome-pending");
        case.wait_for_workers().await;
        assert_eq!(windows_added(case).await, expected, "{call:?}");
    }
}

/// The lookup takes so long that the worker reads its deadline again, and a lock holds that read up.
async fn a_stall_in_the_last_check_does_not_shorten_the_wait(case: &Case) {
    let upstream = case.upstream_with(false, true).await;
    let (_, key, body) = fail_once(case, &upstream, vec![Status(500)]).await;
    case.end_in_flight_window("state <> 'completed'").await;
    upstream.on_post(&body, [vec![Status(500)]]);
    upstream.on_lookup([vec![Barrier("go on"), Answer], vec![Answer]]);
    let setup = with_long_window(case.api(&upstream)).set("BOOKING_TIMEOUT", "20s");
    let service = setup.set("ABSENT_AFTER", "80s").set("LEASE", "60s").start().await;
    let lookups = upstream.requests("GET").len();
    assert_eq!(service.post(&key, &body).prefer("respond-async").await.status, 202);
    eventually("its lookup hangs", async || upstream.requests("GET").get(lookups).map(drop)).await;
    sleep_ms(600).await;
    let lock = case.database.hold_lock("LOCK TABLE idempotency_key").await;
    upstream.open_barrier("go on");
    sleep_ms(3000).await;
    let unlocked_at_ms = jiff::Timestamp::now().as_millisecond();
    lock.release().await;
    eventually("it is sent again", async || upstream.posts(&body).get(1).map(drop)).await;
    case.wait_for_workers().await;
    let sent_at = "SELECT maybe_sent_until_ms - 300000 AS n FROM idempotency_key";
    assert!(case.database.number(sent_at).await >= unlocked_at_ms - 500);
}
