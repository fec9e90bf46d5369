//! An accepted request is tried until its one deadline, and ends with one final event.

use crate::support::prelude::*;
use crate::support::receiver::{Receiver, ReceiverAction};

tests!(both [
    a_202_outlasts_hours_of_failures_but_not_its_day,
    a_longer_setting_rescues_a_waiting_request,
    the_first_202_sets_the_limit_and_a_later_retry_gets_its_own,
    an_invalid_limit_is_refused_and_stores_nothing,
    the_end_of_a_booking_limits_it_only_if_it_lay_ahead,
    a_request_in_the_queue_is_not_sent_after_its_deadline,
    a_change_in_the_queue_is_not_sent_after_its_deadline,
    a_call_that_has_gone_out_is_settled_but_not_repeated,
    a_call_is_repeated_late_if_nothing_else_reveals_its_outcome,
    the_lookup_at_the_deadline_finds_a_booking_behind_an_outdated_mark,
    a_shutdown_leaves_the_lookup_at_the_deadline_to_the_next_process,
    a_key_that_is_given_up_keeps_its_reference,
    an_unsent_change_keeps_its_reservation_busy_until_it_is_refused,
    a_parked_key_waits_for_a_person,
    the_limit_of_a_duplicate_stops_a_retry_before_its_first_call,
    the_limit_of_a_duplicate_stops_the_worker_of_the_first_request,
    a_caller_who_hears_that_nothing_was_booked_gets_no_event,
    a_caller_who_asks_again_after_the_deadline_is_served,
]);

const HOUR_MS: i64 = 3_600_000;

/// Moves every 202 into the past, with its claim and its limit.
async fn age(case: &Case, ms: i64) {
    let columns = ["created_at_ms", "accepted_at_ms", "retry_until_ms", "unsent_failed_at_ms"];
    let older = columns.map(|column| format!("{column} = {column} - {ms}")).join(", ");
    case.database.execute(&format!("UPDATE idempotency_key SET {older}")).await;
}

async fn release_once(case: &Case, upstream: &Upstream) {
    case.expire_leases().await;
    let job = case.jobs(upstream).set("ON_ABSENT", "rebook");
    job.arguments(["--once", "--job", "release"]).run().await;
}

/// Returns the key, the body and the 202 of a request whose first call got 401.
async fn waiting(
    case: &Case,
    upstream: &Upstream,
    service: &Service,
    more: Value,
) -> (String, Value) {
    let (key, body) = (case.key(), changed(&case.body(), more));
    upstream.on_post(&body, [vec![Status(401)], vec![Answer]]);
    assert_eq!(service.post(&key, &body).prefer("respond-async").await.status, 202);
    case.wait_for_workers().await;
    (key, body)
}

async fn listen(case: &Case) -> Receiver {
    let receiver = Receiver::start(|_| ReceiverAction::Say("204 Fine")).await;
    let create = ["webhook", "create", "--account", "local", &receiver.url()];
    receiver.verify_with(
        case.program("api").arguments(create).run().await.expect_success().stdout.trim(),
    );
    receiver
}

async fn events(case: &Case) -> Vec<String> {
    let types =
        "SELECT replace(event_type, 'reservation.', '') AS name FROM webhook_event ORDER BY id";
    case.database.texts(types).await
}

async fn a_202_outlasts_hours_of_failures_but_not_its_day(case: &Case) {
    let (upstream, service) = case.start_without_scheduler().await;
    let (old_key, old) = waiting(case, &upstream, &service, json!({})).await;
    age(case, 2 * HOUR_MS).await;
    let (key, _) = waiting(case, &upstream, &service, json!({})).await;
    age(case, 23 * HOUR_MS).await;
    release_once(case, &upstream).await;
    assert_eq!(service.key_state(&key).await.unwrap(), "completed");
    assert_eq!(service.key_state(&old_key).await.unwrap(), "released");
    assert_eq!(upstream.posts(&old).len(), 1);
}

async fn a_longer_setting_rescues_a_waiting_request(case: &Case) {
    let upstream = case.upstream().await;
    let api = |limit| case.api(&upstream).set("SCHEDULER", "off").set("RETRY_ACCEPTED_FOR", limit);
    let (key, _) = waiting(case, &upstream, &api("1h").start().await, json!({})).await;
    age(case, 2 * HOUR_MS).await;
    let service = api("3h").start().await;
    case.expire_leases().await;
    let job = case.jobs(&upstream).set("RETRY_ACCEPTED_FOR", "1m");
    job.arguments(["--once", "--job", "release"]).run().await.expect_success();
    assert_eq!(service.key_state(&key).await.unwrap(), "completed");
}

async fn the_first_202_sets_the_limit_and_a_later_retry_gets_its_own(case: &Case) {
    let (upstream, service) = case.start_service().await;
    let receiver = listen(case).await;
    upstream.close().await;
    let applied = async |key: &str, body: &Value, seconds: u32| {
        let reply =
            service.post(key, body).prefer(&format!("respond-async, retry-for={seconds}")).await;
        assert_eq!(reply.status, 202, "{reply:?}");
        reply.header("preference-applied").unwrap().to_owned()
    };
    let (key, body) = (case.key(), case.body());
    assert_eq!(applied(&key, &body, 600).await, "respond-async, retry-for=600");
    assert_eq!(applied(&key, &body, 7200).await, "respond-async, retry-for=600");
    age(case, HOUR_MS).await;
    service.wait_for_state(&key, "released").await;

    assert_eq!(applied(&key, &body, 2).await, "respond-async, retry-for=2");
    service.wait_for_state(&key, "released").await;
    assert_eq!(applied(&key, &body, 999_999).await, "respond-async, retry-for=86400");
    upstream.open().await;
    eventually("the events arrive", async || (receiver.accepted_ids().len() == 3).then_some(()))
        .await;
    assert_eq!(events(case).await, ["not_booked", "not_booked", "confirmed"]);
    assert_eq!(upstream.bookings().len(), 1);
}

async fn an_invalid_limit_is_refused_and_stores_nothing(case: &Case) {
    let (upstream, service) = case.start_service().await;
    let post = service.post(&case.key(), &case.body()).prefer("respond-async, retry-for=10m");
    let problem = post.unchecked().await;
    assert!(problem.status == 400 && problem.text().contains("whole seconds"));
    assert_eq!(case.database.number("SELECT count(*) AS n FROM idempotency_key").await, 0);
    assert_eq!(upstream.request_count(), 0);
}

async fn the_end_of_a_booking_limits_it_only_if_it_lay_ahead(case: &Case) {
    let (upstream, service) = case.start_without_scheduler().await;
    #[expect(clippy::disallowed_methods, reason = "the database runs on this machine")]
    let now = chrono::Utc::now();
    let ending = |hours| {
        let at = |hours| (now + chrono::Duration::hours(hours)).format("%FT%TZ").to_string();
        json!({"starts_at": at(hours - 1), "ends_at": at(hours)})
    };
    let (ahead, _) = waiting(case, &upstream, &service, ending(1)).await;
    let limit = "SELECT (retry_until_ms - accepted_at_ms) / 3000000 AS n FROM idempotency_key";
    assert_eq!(case.database.number(limit).await, 1);
    // Three hours ago, only the first of these lay ahead. Like the keys of 0.18.0, they have no limit.
    let (ended, body) = waiting(case, &upstream, &service, ending(-1)).await;
    let (past, _) = waiting(case, &upstream, &service, ending(-5)).await;
    age(case, 3 * HOUR_MS).await;
    release_once(case, &upstream).await;
    for (key, state) in [(ahead, "released"), (ended, "released"), (past, "completed")] {
        assert_eq!(service.key_state(&key).await.unwrap(), state);
    }
    assert_eq!(upstream.posts(&body).len(), 1);
}

/// Starts a service whose only slot is taken until the test opens the barrier "go on".
async fn without_a_free_slot(case: &Case, upstream: &Upstream) -> (Service, String) {
    let setup = case.api(upstream).set("BOOKING_CONCURRENCY", 1).set("BOOKING_TIMEOUT", "60s");
    let service = setup.set("ANSWER_WITHIN", "60s").start().await;
    let id = service.post(&case.key(), &case.body()).await.expect_reserved().id();
    let body = case.body();
    upstream.on_post(&body, [vec![Barrier("go on"), Answer]]);
    assert_eq!(service.post(&case.key(), &body).prefer("respond-async").await.status, 202);
    upstream.wait_for_post(&body).await;
    (service, id)
}

async fn a_request_in_the_queue_is_not_sent_after_its_deadline(case: &Case) {
    let upstream = case.upstream_with(false, false).await;
    let (service, _) = without_a_free_slot(case, &upstream).await;
    let (key, body) = (case.key(), case.body());
    assert_eq!(service.post(&key, &body).prefer("respond-async, retry-for=1").await.status, 202);
    service.wait_for_state(&key, "released").await;
    upstream.open_barrier("go on");
    service.post(&case.key(), &case.body()).await.expect_created();
    assert_eq!(upstream.posts(&body).len(), 0);
}

/// The change waits for a lock of the database, after it has got its slot.
async fn a_change_in_the_queue_is_not_sent_after_its_deadline(case: &Case) {
    let upstream = case.upstream_with(false, false).await;
    let (service, id) = without_a_free_slot(case, &upstream).await;
    let change = service.patch(&id, &case.key(), "*", &json!({"quantity": 2}));
    assert_eq!(change.clone().prefer("respond-async, retry-for=2").await.status, 202);
    let lock = case.database.block_writes().await;
    upstream.open_barrier("go on");
    sleep_ms(2100).await;
    lock.release().await;
    let refused = "SELECT count(*) AS n FROM idempotency_key WHERE answer_status = 422";
    eventually(refused, async || (case.database.number(refused).await == 1).then_some(())).await;
    assert_eq!(upstream.requests("PATCH").len(), 0);
}

/// Returns a key whose call got 502, and whose deadline has passed since.
async fn overdue_after_a_call(case: &Case, upstream: &Upstream) -> (Service, String, Value) {
    let setup = case.api(upstream).set("SCHEDULER", "off").set("ABSENT_AFTER", "10m");
    let service = setup.set("BOOKING_TIMEOUT", "60s").set("ANSWER_WITHIN", "60s").start().await;
    let (key, body) = (case.key(), case.body());
    upstream.on_post(&body, [vec![Barrier("never"), Status(502)], vec![Answer]]);
    assert_eq!(service.post(&key, &body).prefer("respond-async, retry-for=600").await.status, 202);
    upstream.wait_for_post(&body).await;
    service.kill_9();
    service.restart().await;
    case.database.execute("UPDATE idempotency_key SET retry_until_ms = accepted_at_ms + 1").await;
    (service, key, body)
}

/// With deduplication, "not found" would allow a repetition or a release immediately.
async fn a_call_that_has_gone_out_is_settled_but_not_repeated(case: &Case) {
    let upstream = case.upstream_with(true, true).await;
    let (service, key, body) = overdue_after_a_call(case, &upstream).await;
    let recent = "UPDATE idempotency_key SET maybe_sent_until_ms = created_at_ms";
    case.database.execute(recent).await;
    release_once(case, &upstream).await;
    assert_eq!(service.key_state(&key).await.unwrap(), "outcome_unknown");
    let over = "UPDATE idempotency_key SET maybe_sent_until_ms = 1, next_look_at_ms = 1";
    case.database.execute(over).await;
    release_once(case, &upstream).await;
    assert_eq!(service.key_state(&key).await.unwrap(), "released");
    assert_eq!(upstream.posts(&body).len(), 1);
}

async fn a_call_is_repeated_late_if_nothing_else_reveals_its_outcome(case: &Case) {
    let upstream = case.upstream_with(true, false).await;
    let (service, key, _) = overdue_after_a_call(case, &upstream).await;
    release_once(case, &upstream).await;
    assert_eq!(service.key_state(&key).await.unwrap(), "completed");
}

/// Leaves a booking, and its overdue key as a backup from before the call has it.
async fn overdue_behind_an_outdated_mark(
    case: &Case,
    upstream: &Upstream,
) -> (Service, String, Value) {
    let setup = case.api(upstream).set("SCHEDULER", "off").set("BOOKING_TIMEOUT", "60s");
    let service = setup.set("ANSWER_WITHIN", "60s").start().await;
    let (key, body) = (case.key(), case.body());
    upstream.on_post(&body, [vec![Book, Silence], vec![Answer]]);
    assert_eq!(service.post(&key, &body).prefer("respond-async, retry-for=600").await.status, 202);
    upstream.wait_for_booking(&body).await;
    service.kill_9();
    service.restart().await;
    case.database.execute("UPDATE idempotency_key SET unsent_attempt = attempt").await;
    age(case, HOUR_MS).await;
    (service, key, body)
}

async fn the_lookup_at_the_deadline_finds_a_booking_behind_an_outdated_mark(case: &Case) {
    let upstream = case.upstream_with(false, true).await;
    let (service, key, _) = overdue_behind_an_outdated_mark(case, &upstream).await;
    release_once(case, &upstream).await;
    assert_eq!(service.key_state(&key).await.unwrap(), "completed");
}

/// A release without that lookup would tell the caller that nothing was booked.
async fn a_shutdown_leaves_the_lookup_at_the_deadline_to_the_next_process(case: &Case) {
    let upstream = case.upstream_with(false, true).await;
    let (service, first, _) = overdue_behind_an_outdated_mark(case, &upstream).await;
    let (_, second, _) = overdue_behind_an_outdated_mark(case, &upstream).await;
    case.expire_leases().await;
    // The lookup of one key holds the only slot, and the other key waits for it.
    upstream.on_lookup([vec![Barrier("go on"), Answer]]);
    let setup = case.api(&upstream).set("BOOKING_CONCURRENCY", 1).set("ANSWER_WITHIN", "60s");
    // No further call fits into this grace period, so the hand-over begins with the signal.
    let stopping = setup.set("BOOKING_TIMEOUT", "60s").set("SHUTDOWN_GRACE", "60s").start().await;
    eventually("a lookup waits for the slot", async || {
        let waits = stopping.metrics().await.contains("reservation_api_booking_gate_waiting 1\n");
        (waits && !upstream.requests("GET").is_empty()).then_some(())
    })
    .await;
    stopping.terminate();
    let leased = "SELECT count(*) AS n FROM idempotency_key \
         WHERE lease_until_ms > created_at_ms AND lease_ended_at_ms IS NULL";
    eventually("its worker leaves", async || {
        (case.database.number(leased).await < 2).then_some(())
    })
    .await;
    upstream.open_barrier("go on");
    stopping.wait_for_exit().await;

    release_once(case, &upstream).await;
    for key in [first, second] {
        assert_eq!(service.key_state(&key).await.unwrap(), "completed");
    }
}

async fn a_key_that_is_given_up_keeps_its_reference(case: &Case) {
    for has_lookups in [true, false] {
        let upstream = case.upstream_with(!has_lookups, has_lookups).await;
        let (service, key, body) = overdue_behind_an_outdated_mark(case, &upstream).await;
        // A bare 404 proves nothing, and neither does a retry that cannot get through.
        upstream.on_lookup([vec![Status(404)]]);
        upstream.on_post(&body, [vec![Status(401)]]);
        release_once(case, &upstream).await;
        assert_eq!(service.key_state(&key).await.unwrap(), "released");
        if has_lookups {
            assert_eq!(service.post(&key, &body).prefer("respond-async").await.status, 202);
            case.wait_for_workers().await;
            assert_eq!(upstream.posts(&body).len(), 1);
        } else {
            service.post(&key, &body).await.expect_problem(502, "booking-system-misconfigured");
        }
        upstream.on_lookup([]);
        upstream.on_post(&body, []);
        service.settle(&key, &body).await.expect_created();
        assert_eq!(upstream.bookings_of(&body).len(), 1);
        service.kill_9();
        case.database.execute("DELETE FROM idempotency_key").await;
    }
}

async fn an_unsent_change_keeps_its_reservation_busy_until_it_is_refused(case: &Case) {
    let (upstream, service) = case.start_without_scheduler().await;
    let id = service.post(&case.key(), &case.body()).await.expect_reserved().id();
    let _receiver = listen(case).await;
    upstream.close().await;
    let change = service.patch(&id, &case.key(), "*", &json!({"quantity": 2}));
    assert_eq!(change.clone().prefer("respond-async, retry-for=600").await.status, 202);
    case.wait_for_workers().await;
    let other = service.patch(&id, &case.key(), "*", &json!({"quantity": 3}));
    let until_ms =
        case.database.number("SELECT max(retry_until_ms) AS n FROM idempotency_key").await;
    let until = chrono::DateTime::from_timestamp_millis(until_ms).unwrap().format("until %FT%T");
    let busy = other.clone().await.expect_problem(409, "reservation-busy").text();
    assert!(busy.contains(&until.to_string()), "{busy}");

    age(case, HOUR_MS).await;
    upstream.open().await;
    release_once(case, &upstream).await;
    assert!(change.await.expect_problem(422, "booking-rejected").text().contains("deadline"));
    assert_eq!(
        (events(case).await, upstream.requests("PATCH").len()),
        (vec!["rejected".into()], 0)
    );
    let listed = service.get("/operator/attention").unchecked().await.json();
    assert_eq!(listed["items"][0]["kind"], "broken_promise");
    assert_eq!(other.until_final().await.status, 200);
}

async fn the_limit_of_a_duplicate_stops_the_worker_of_the_first_request(case: &Case) {
    let upstream = case.upstream_with(true, true).await;
    let setup = case.api(&upstream).set("SCHEDULER", "off").set("BOOKING_TIMEOUT", "60s");
    let service = setup.set("ANSWER_WITHIN", "60s").start().await;
    let (key, body) = (case.key(), case.body());
    upstream.on_post(&body, [vec![Barrier("answer"), Status(503)], vec![Answer]]);
    let first = service.post(&key, &body).in_flight();
    upstream.wait_for_post(&body).await;
    assert_eq!(service.post(&key, &body).prefer("respond-async, retry-for=1").await.status, 202);
    sleep_ms(1100).await;
    upstream.open_barrier("answer");
    first.await.unwrap().expect_problem(503, "outcome-pending");
    assert_eq!(upstream.posts(&body).len(), 1);
}

async fn the_limit_of_a_duplicate_stops_a_retry_before_its_first_call(case: &Case) {
    let upstream = case.upstream().await;
    let setup = case.api(&upstream).set("SCHEDULER", "off").set("BOOKING_TIMEOUT", "60s");
    let service = setup.set("ANSWER_WITHIN", "60s").start().await;
    let (key, body) = waiting(case, &upstream, &service, json!({})).await;
    age(case, 48 * HOUR_MS).await;
    release_once(case, &upstream).await;
    upstream.on_lookup([vec![Barrier("answer"), Answer]]);
    let retry = service.post(&key, &body).in_flight();
    service.wait_for_state(&key, "in_progress").await;
    assert_eq!(service.post(&key, &body).prefer("respond-async, retry-for=1").await.status, 202);
    sleep_ms(1100).await;
    upstream.open_barrier("answer");
    retry.await.unwrap().expect_problem(503, "outcome-pending");
    assert_eq!(upstream.posts(&body).len(), 1);
}

async fn a_parked_key_waits_for_a_person(case: &Case) {
    let (upstream, service) = case.start_without_scheduler().await;
    let (key, _) = waiting(case, &upstream, &service, json!({})).await;
    let park = case.jobs(&upstream).arguments(["keys", "park", "--reason", "restore"]);
    park.run().await.expect_success();
    age(case, 48 * HOUR_MS).await;
    release_once(case, &upstream).await;
    assert_eq!(service.key_state(&key).await.unwrap(), "outcome_unknown");
}

async fn a_caller_who_hears_that_nothing_was_booked_gets_no_event(case: &Case) {
    let (upstream, service) = case.start_without_scheduler().await;
    let _receiver = listen(case).await;
    let (key, body) = waiting(case, &upstream, &service, json!({})).await;
    age(case, 48 * HOUR_MS).await;
    release_once(case, &upstream).await;
    upstream.on_post(&body, [vec![Status(401)]]);
    for key in [key, case.key()] {
        service.post(&key, &body).await.expect_problem(502, "booking-system-misconfigured");
    }
    assert_eq!(events(case).await, ["not_booked"], "only the 202 has one");

    upstream.on_post(&body, [vec![Barrier("answer"), Status(401)]]);
    let sent = upstream.posts(&body).len();
    let hangs_up = service.post(&case.key(), &body).send().await.unwrap();
    eventually("it is sent", async || (upstream.posts(&body).len() > sent).then_some(())).await;
    drop(hangs_up);
    // The service gets a round trip and a pause in which to notice.
    service.metrics().await;
    sleep_ms(500).await;
    upstream.open_barrier("answer");
    eventually("it gets an event", async || (events(case).await.len() == 2).then_some(())).await;
}

async fn a_caller_who_asks_again_after_the_deadline_is_served(case: &Case) {
    let (upstream, service) = case.start_without_scheduler().await;
    let (key, body) = waiting(case, &upstream, &service, json!({})).await;
    age(case, 48 * HOUR_MS).await;
    case.expire_leases().await;
    service.post(&key, &body).await.expect_created();
}
