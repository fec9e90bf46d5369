//! The booking system denies every booking, as for another user's token. After the repair, an operator runs
//! `bookings refresh`, and does what it says.

use super::{active_bookings, between, run};
use crate::support::prelude::*;
use crate::support::rooms::{MAPPING, Rooms, ScriptedAction};
use crate::support::service::{Exit, Setup};

tests!(both [
    only_a_false_cancellation_is_reported,
    only_recent_cancellations_past_their_window_are_looked_up,
    a_falsely_released_key_ends_with_one_booking,
    only_unexpired_final_releases_are_looked_up_and_they_come_first,
    a_falsely_released_key_is_still_reported_after_its_cancellation,
] sqlite [
    a_key_that_an_operator_released_is_reported_after_its_cancellation,
    unsent_and_refused_requests_are_not_looked_up,
    a_withdrawn_pending_booking_is_reported_only_after_its_window,
    stable_ids_tell_a_copy_from_the_cancelled_booking,
    a_removed_item_is_counted_once,
    a_removed_item_is_looked_up_if_the_search_does_not_need_it,
    a_caller_that_has_booked_again_keeps_that_booking,
    a_retry_during_the_lookup_is_no_finding,
    failed_lookups_end_the_pass_and_not_the_command,
    a_dry_run_asks_the_old_system_after_a_move,
    a_mapping_shows_pending_and_several_bookings_but_not_from_a_cache,
    a_pending_booking_of_a_released_key_is_adopted_after_its_approval,
] postgres [
    stale_statistics_make_no_batch_read_a_whole_table,
]);

const HOUR_MS: i64 = 3_600_000;
const DENIED: Step = Absent(404);

/// The booking system does not deduplicate, and the tests run the release job.
async fn start(case: &Case) -> (Upstream, Service) {
    let upstream = case.upstream_with(false, true).await;
    let service = case.api(&upstream).set("SCHEDULER", "off").start().await;
    (upstream, service)
}

/// Expects success, and this number under `differ` in the last line.
async fn refresh(program: Setup, differ: usize) -> Exit {
    let exit = run(program, "bookings refresh").await;
    let end = format!(" cancelled, {differ} differ, 0 not found, 0 skipped, 0 unanswered\n");
    assert!(exit.expect_success().stdout.ends_with(&end), "{exit:?}");
    exit
}

/// Pastes the printed command that begins with these `words` into a shell.
async fn paste(program: Setup, report: &Exit, words: &str) -> Exit {
    let rest = between(&report.stdout, &format!("reservation-ctl {words}"), "\n");
    program.wrapped_by(&format!("exec \"$@\" {words}{rest}")).run().await
}

async fn let_an_hour_pass(case: &Case) {
    let sql = format!(
        "UPDATE reservation SET updated_at_ms = updated_at_ms - {HOUR_MS}; \
         UPDATE idempotency_key SET completed_at_ms = completed_at_ms - {HOUR_MS}"
    );
    case.database.execute(&sql).await;
}

async fn book_and_cancel(case: &Case, service: &Service, fields: Value) -> String {
    let id = service.post(&case.key(), &changed(&case.body(), fields)).await.id();
    service.delete(&id).until_final().await.expect_no_content();
    id
}

/// Returns the id of a cancelled reservation whose booking is active.
async fn cancel_falsely(
    case: &Case,
    upstream: &Upstream,
    service: &Service,
    fields: Value,
) -> String {
    let id = book_and_cancel(case, service, fields).await;
    upstream.edit(&id, |booking| booking.cancelled = false);
    id
}

/// Runs the release job, past every in-flight window, until each key has its expiry.
async fn settle_all(case: &Case, jobs: impl Fn() -> Setup) {
    let due = "UPDATE idempotency_key SET next_look_at_ms = 1 WHERE next_look_at_ms IS NOT NULL";
    let open = "SELECT count(*) AS n FROM idempotency_key WHERE expires_at_ms IS NULL";
    eventually("the release is final", async || {
        case.end_in_flight_window("expires_at_ms IS NULL").await;
        case.database.execute(due).await;
        run(jobs(), "--once --job release").await;
        (case.database.number(open).await == 0).then_some(())
    })
    .await;
}

/// Returns a key that is released although it has booked, and the id of its reservation.
async fn release_falsely(
    case: &Case,
    upstream: &Upstream,
    service: &Service,
    body: &Value,
) -> (String, String) {
    let key = case.key();
    upstream.on_post(body, [vec![Book, Status(504)], vec![Answer]]);
    upstream.on_lookup([vec![DENIED]]);
    assert!(!service.post(&key, body).await.is_final());
    settle_all(case, || case.jobs(upstream)).await;
    upstream.on_lookup([vec![Answer]]);
    (key, upstream.bookings_of(body).remove(0).reference)
}

/// The reservation ids of the findings, in their order.
fn reported(report: &Exit) -> Vec<&str> {
    let findings = report.stdout.lines().filter(|line| line.contains("  differs: "));
    findings.map(|line| line.split_once(' ').unwrap().0).collect()
}

async fn only_a_false_cancellation_is_reported(case: &Case) {
    let (upstream, service) = start(case).await;
    let id = cancel_falsely(case, &upstream, &service, json!({"reserved_by": "Hanako"})).await;
    book_and_cancel(case, &service, json!({})).await;
    service.kill_9();
    let_an_hour_pass(case).await;
    let tables = case.database.columns().await;
    let before = case.database.rows_of(&tables).await;

    let report = refresh(case.jobs(&upstream), 1).await;
    let finding = format!("{id}  {}  differs: cancelled here", upstream.bookings()[0].booking_id);
    assert!(
        report.stdout.starts_with(&finding) && report.stdout.contains("\n0 same, "),
        "{report:?}"
    );
    assert!(!report.stdout.contains("Hanako") && report.stderr.is_empty(), "{report:?}");
    assert_eq!(case.database.rows_of(&tables).await, before);
    assert_eq!(active_bookings(&upstream), 1);

    let reference = between(&report.stdout, "has the reference ", ",");
    let port = upstream.url().rsplit(':').next().unwrap().parse().unwrap();
    let by_staff = service.request("DELETE", &format!("/bookings/{reference}"));
    by_staff.via_port(port).unchecked().await;
    assert_eq!(active_bookings(&upstream), 0);
    refresh(case.jobs(&upstream), 0).await;
}

async fn only_recent_cancellations_past_their_window_are_looked_up(case: &Case) {
    let (upstream, service) = start(case).await;
    let cancel = async |days_ago: i64, fields: Value| {
        let id = cancel_falsely(case, &upstream, &service, fields).await;
        let ago_ms = days_ago * 24 * HOUR_MS;
        let sql = format!(
            "UPDATE reservation SET updated_at_ms = updated_at_ms - {ago_ms} WHERE id = '{id}'; \
             UPDATE idempotency_key SET completed_at_ms = 1 WHERE reference = '{id}'"
        );
        case.database.execute(&sql).await;
        id
    };
    let (past, future) = ("2020-01-01T10:00:00Z", "2099-01-01T10:00:00Z");
    let expected = [
        cancel(29, json!({})).await,
        cancel(0, json!({"starts_at": past, "ends_at": future})).await,
    ];
    cancel(31, json!({})).await;
    cancel(0, json!({"starts_at": past})).await;
    let_an_hour_pass(case).await;
    cancel(0, json!({})).await;
    // This cancellation was claimed yesterday, and has only just been sent.
    cancel(1, json!({})).await;

    let before = upstream.request_count();
    let report = refresh(case.jobs(&upstream).set("ABSENT_AFTER", "10m"), 2).await;
    assert_eq!(reported(&report), expected);
    assert_eq!(upstream.request_count() - before, 2);
}

async fn a_falsely_released_key_ends_with_one_booking(case: &Case) {
    let (upstream, service) = start(case).await;
    let fields = json!({"reserved_by": "Hanako", "client_reference": "-it's \"$HOME\" 17"});
    let body = changed(&case.body(), fields);
    let (key, id) = release_falsely(case, &upstream, &service, &body).await;
    let report = refresh(case.jobs(&upstream), 1).await;
    assert!(!report.stdout.contains("Hanako"), "{report:?}");
    assert_eq!(service.key_state(&key).await.as_deref(), Some("released"));

    paste(case.jobs(&upstream), &report, "keys adopt").await.expect_success();
    assert_eq!(service.post(&key, &body).await.expect_reserved().id(), id);
    assert_eq!(active_bookings(&upstream), 1);
    refresh(case.jobs(&upstream), 0).await;
}

async fn only_unexpired_final_releases_are_looked_up_and_they_come_first(case: &Case) {
    let (upstream, service) = start(case).await;
    let cancelled = cancel_falsely(case, &upstream, &service, json!({})).await;
    let (_, released) = release_falsely(case, &upstream, &service, &case.body()).await;
    let_an_hour_pass(case).await;
    assert_eq!(reported(&refresh(case.jobs(&upstream), 2).await), [&released, &cancelled]);

    let replace = format!(
        "INSERT INTO booking_reference (reservation_id, reference, created_at_ms) \
         VALUES ('{released}', 'latest', 1)"
    );
    case.database.execute(&replace).await;
    let lookups =
        || upstream.requests("GET").iter().filter(|it| it.path.ends_with("/latest")).count();
    refresh(case.jobs(&upstream), 1).await;
    assert_eq!(lookups(), 1);
    for values in ["expires_at_ms = 1", "expires_at_ms = NULL, next_look_at_ms = 1"] {
        let sql = format!("UPDATE idempotency_key SET {values} WHERE state = 'released'");
        case.database.execute(&sql).await;
        refresh(case.jobs(&upstream), 1).await;
        assert_eq!(lookups(), 1, "{values}");
    }
}

async fn a_falsely_released_key_is_still_reported_after_its_cancellation(case: &Case) {
    let (upstream, service) = start(case).await;
    let (_, id) = release_falsely(case, &upstream, &service, &case.body()).await;
    service.delete(&id).await.expect_no_content();
    let report = refresh(case.jobs(&upstream), 1).await;
    let finding = format!("{id}  {}  differs: cancelled here", upstream.bookings()[0].booking_id);
    assert!(report.stdout.starts_with(&finding), "{report:?}");

    case.database.execute("UPDATE idempotency_key SET expires_at_ms = 1").await;
    refresh(case.jobs(&upstream), 0).await;
}

async fn a_key_that_an_operator_released_is_reported_after_its_cancellation(case: &Case) {
    let (upstream, service) = start(case).await;
    let order = json!({"client_reference": "17"});
    let body = changed(&case.body(), order.clone());
    upstream.on_post(&body, [vec![Book, Status(504)]]);
    upstream.on_lookup([vec![DENIED]]);
    assert!(!service.request("POST", "/reservations/ensure").json(&body).await.is_final());
    for words in ["keys park", "keys release 17 --force --reason checked"] {
        run(case.jobs(&upstream), words).await.expect_success();
    }
    // `settle_all` would store a time of the last call again.
    let is_final =
        "UPDATE idempotency_key SET next_look_at_ms = NULL, expires_at_ms = created_at_ms * 2";
    case.database.execute(is_final).await;
    service.request("POST", "/reservations/cancel").json(&order).await.expect_no_content();
    upstream.on_lookup([vec![Answer]]);
    assert!(refresh(case.jobs(&upstream), 1).await.stdout.contains("cancelled here"));
}

async fn unsent_and_refused_requests_are_not_looked_up(case: &Case) {
    let (upstream, service) = start(case).await;
    let refused = case.body();
    upstream.on_post(&refused, [vec![Refuse(422, "sold out")]]);
    service.post(&case.key(), &refused).await.expect_problem(422, "booking-rejected");
    case.end_in_flight_window("state = 'completed'").await;
    upstream.close().await;
    let unsent = service.post(&case.key(), &case.body()).prefer("respond-async").await.id();
    service.delete(&unsent).until_final().await.expect_no_content();
    // Its worker would still probe the outage with a lookup.
    service.kill_9();
    upstream.open().await;
    let_an_hour_pass(case).await;
    let before = upstream.request_count();
    refresh(case.jobs(&upstream), 0).await;
    assert_eq!(upstream.request_count(), before);
}

async fn a_withdrawn_pending_booking_is_reported_only_after_its_window(case: &Case) {
    let rooms = Rooms::start().await;
    let service = rooms.program(case, "api").start().await;
    let (key, body) = (case.key(), changed(&case.body(), json!({"item_code": "ROOM"})));
    let id = service.post(&key, &body).prefer("respond-async").await.id();
    eventually("the booking is pending", async || rooms.states().pop()).await;
    service.delete(&id).until_final().await.expect_no_content();
    rooms.decide(0, "pending");
    case.end_in_flight_window("maybe_sent_until_ms IS NOT NULL").await;
    assert_eq!(refresh(rooms.program(case, "jobs"), 0).await.stderr, "");
    let_an_hour_pass(case).await;
    assert_eq!(reported(&refresh(rooms.program(case, "jobs"), 1).await), [id]);
}

fn write_mapping(case: &Case, text: &str) {
    std::fs::write(case.folder().join("rooms.toml"), text).unwrap();
}

/// Starts a system with this mapping, in which two rooms were booked and cancelled an hour ago.
async fn cancel_two_rooms(case: &Case, mapping: &str) -> (Rooms, Service) {
    write_mapping(case, mapping);
    let rooms = Rooms::start().await;
    let service = rooms.program(case, "api").start().await;
    for _ in 0..2 {
        rooms.on("POST", ScriptedAction::Set(json!({"state": "booked"})));
        book_and_cancel(case, &service, json!({"item_code": "ROOM"})).await;
    }
    let_an_hour_pass(case).await;
    (rooms, service)
}

async fn stable_ids_tell_a_copy_from_the_cancelled_booking(case: &Case) {
    let (rooms, _service) = cancel_two_rooms(case, &format!("stable_ids = true{MAPPING}")).await;
    let copy = changed(&rooms.state().rows[0], json!({"id": 2, "state": "booked"}));
    rooms.state().rows.push(copy);
    assert_eq!(refresh(rooms.program(case, "jobs"), 0).await.stderr, "");
    rooms.decide(0, "booked");
    let said = refresh(rooms.program(case, "jobs"), 1).await.stdout;
    assert!(said.contains("  0  differs: cancelled here, but its booking is active"), "{said}");
}

async fn a_removed_item_is_counted_once(case: &Case) {
    let mapping = MAPPING
        .replace("[items.ROOM]", "[items.ROOM]\nlist = \"bookings\"")
        .replace("\"/bookings\"", "\"/{item.list}\"");
    let (rooms, service) = cancel_two_rooms(case, &mapping).await;
    write_mapping(case, &mapping.replace("items.ROOM", "items.HALL"));
    let said = refresh(rooms.program(case, "jobs"), 0).await.stderr;
    assert!(said.lines().count() == 1 && said.ends_with("items: 2 of ROOM\n"), "{said}");

    // A confirmed reservation needs its item back, so the command fails.
    rooms.on("POST", ScriptedAction::Set(json!({"state": "booked"})));
    let body = changed(&case.body(), json!({"item_code": "ROOM"}));
    let id = service.settle(&case.key(), &body).await.expect_reserved().id();
    let exit = run(rooms.program(case, "jobs"), "bookings refresh").await;
    assert!(exit.expect_refusal().stderr.contains("items: 3 of ROOM\n"), "{exit:?}");
    assert!(exit.stdout.ends_with(" 1 unanswered\n"), "{exit:?}");
    let line = format!("{id}  2  no clear answer: BOOKING_MAPPING lacks its item ROOM\n");
    assert!(exit.stdout.starts_with(&line), "{exit:?}");
    assert!(exit.stderr.contains("put their items back"), "{exit:?}");
    assert!(!exit.stderr.contains("the booking system gave"), "{exit:?}");
    write_mapping(case, &mapping);
    run(rooms.program(case, "jobs"), "bookings refresh").await.expect_success();
}

async fn a_removed_item_is_looked_up_if_the_search_does_not_need_it(case: &Case) {
    let (rooms, _service) = cancel_two_rooms(case, MAPPING).await;
    write_mapping(case, &MAPPING.replace("items.ROOM", "items.HALL"));
    rooms.decide(0, "booked");
    assert_eq!(refresh(rooms.program(case, "jobs"), 1).await.stderr, "");
}

async fn a_caller_that_has_booked_again_keeps_that_booking(case: &Case) {
    let (upstream, service) = start(case).await;
    let body = changed(&case.body(), json!({"client_reference": "17"}));
    release_falsely(case, &upstream, &service, &body).await;
    let held = service.settle(&case.key(), &body).await.expect_reserved().id();
    let report = refresh(case.jobs(&upstream), 1).await;
    for words in ["keys adopt", "reservations cancel"] {
        paste(case.jobs(&upstream), &report, words).await.expect_success();
    }
    let active = upstream.bookings().into_iter().filter(|booking| !booking.cancelled);
    assert_eq!(Vec::from_iter(active.map(|booking| booking.reference)), [held]);
}

async fn a_retry_during_the_lookup_is_no_finding(case: &Case) {
    let (upstream, service) = start(case).await;
    let body = case.body();
    let (key, _) = release_falsely(case, &upstream, &service, &body).await;
    let outdated = refresh(case.jobs(&upstream), 1).await;
    upstream.on_lookup([vec![Barrier("lookup"), Answer], vec![Answer]]);
    let before = upstream.request_count();
    let retry = async {
        eventually("the lookup arrives", async || {
            (upstream.request_count() > before).then_some(())
        })
        .await;
        service.settle(&key, &body).await.expect_reserved();
        upstream.open_barrier("lookup");
    };
    tokio::join!(refresh(case.jobs(&upstream), 0), retry);
    // The earlier advice ends here, before its cancellation.
    paste(case.jobs(&upstream), &outdated, "keys adopt").await.expect_refusal();
    assert_eq!(active_bookings(&upstream), 1);
}

async fn failed_lookups_end_the_pass_and_not_the_command(case: &Case) {
    let (upstream, service) = start(case).await;
    for _ in 0..12 {
        book_and_cancel(case, &service, json!({})).await;
    }
    let_an_hour_pass(case).await;
    for (status, lookups) in [(401, 10), (410, 12)] {
        upstream.on_lookup([vec![Status(status)]]);
        let before = upstream.request_count();
        let said = refresh(case.jobs(&upstream), 0).await.stderr;
        assert!(said.contains(&format!("no clear answer for {lookups} released")), "{said}");
        assert_eq!(said.contains("the rest was not asked about"), lookups == 10, "{said}");
        assert_eq!(upstream.request_count() - before, lookups);
    }
    upstream.on_lookup([vec![Busy(429, "1")], vec![Answer]]);
    let said = refresh(case.jobs(&upstream), 0).await.stderr;
    assert!(!said.contains("no clear answer"), "{said}");
}

async fn a_dry_run_asks_the_old_system_after_a_move(case: &Case) {
    let (old, service) = start(case).await;
    let id = service.post(&case.key(), &case.body()).await.id();
    service.kill_9();
    let (new, service) = start(case).await;
    service.post(&case.key(), &case.body()).await.expect_created();
    let cancel = format!("reservations cancel {id} --here-only --reason move");
    run(case.jobs(&new), &cancel).await.expect_success();
    let_an_hour_pass(case).await;
    run(case.jobs(&old), "bookings refresh").await.expect_refusal();
    let report = run(case.jobs(&old), "bookings refresh --dry-run").await;
    assert_eq!(reported(report.expect_success()), [id]);
}

async fn a_mapping_shows_pending_and_several_bookings_but_not_from_a_cache(case: &Case) {
    let file = MAPPING.replace("keeps_cancelled = false", "keeps_cancelled = true");
    std::fs::write(case.folder().join("rooms.toml"), file).unwrap();
    let rooms = Rooms::start().await;
    let jobs = || rooms.program(case, "jobs");
    let service = rooms.program(case, "api").start().await;
    rooms.on("POST", ScriptedAction::Set(json!({"state": "booked"})));
    book_and_cancel(case, &service, json!({"item_code": "ROOM"})).await;
    let_an_hour_pass(case).await;
    for state in ["cancelled", "deleted"] {
        rooms.decide(0, state);
        assert_eq!(refresh(jobs(), 0).await.stderr, "");
    }
    let copy = changed(&rooms.state().rows[0], json!({"id": 1, "state": "pending"}));
    rooms.state().rows.push(copy);
    let said = refresh(jobs(), 1).await.stdout;
    assert!(said.contains("  1  differs: cancelled here, but its booking waits"), "{said}");
    rooms.decide(0, "booked");
    let said = refresh(jobs(), 1).await.stdout;
    assert!(said.contains("several bookings have its reference"), "{said}");
    rooms.state().age = 7200;
    let said = refresh(jobs(), 0).await.stderr;
    assert!(said.contains("a cache has given an old response"), "{said}");
}

async fn a_pending_booking_of_a_released_key_is_adopted_after_its_approval(case: &Case) {
    let rooms = Rooms::start().await;
    let jobs = || rooms.program(case, "jobs");
    let service = rooms.program(case, "api").set("SCHEDULER", "off").start().await;
    let (key, body) = (case.key(), changed(&case.body(), json!({"item_code": "ROOM"})));
    rooms.lag();
    rooms.on("POST", ScriptedAction::Empty(504));
    assert!(!service.post(&key, &body).await.is_final());
    settle_all(case, jobs).await;
    rooms.state().search = None;
    let second = changed(&rooms.state().rows[0], json!({"id": 1}));
    rooms.state().rows.push(second);
    assert!(refresh(jobs(), 1).await.stdout.contains("Let staff keep one booking"));
    rooms.decide(1, "cancelled");

    let report = refresh(jobs(), 1).await;
    assert!(report.stdout.contains("If they approve it, adopt it"), "{report:?}");
    rooms.decide(0, "booked");
    paste(jobs(), &report, "keys adopt").await.expect_success();
    service.post(&key, &body).await.expect_reserved();
    assert_eq!(rooms.states(), ["booked", "cancelled"]);
}

/// The statistics know of no cancellation, and each scan has ten batches.
async fn stale_statistics_make_no_batch_read_a_whole_table(case: &Case) {
    const ROWS: usize = 20_000;
    let upstream = case.upstream().await;
    case.database.age(ROWS, "http://127.0.0.1:1/never-called").await;
    case.database.execute("UPDATE reservation SET status = 'cancelled', updated_at_ms = 1").await;
    case.database.execute("VACUUM reservation").await;
    let before = case.database.rows_read_by_table().await;
    refresh(case.jobs(&upstream), 0).await;
    let after = case.database.rows_read_by_table().await;
    for table in ["reservation", "idempotency_key"] {
        let read = after[table] - before[table];
        eprintln!("{table}: {read}");
        assert!(read < 10 * ROWS as i64, "{read} rows of {table}");
    }
}
