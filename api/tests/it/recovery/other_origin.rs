//! A process whose `BOOKING_URL` differs from that of the latest server.

use crate::booking_systems::adapters::{SYSTEMS, Supplier};
use crate::common::mock;
use crate::common::proxy::Proxy;
use crate::common::wire::{UnframedBody, response};
use crate::support::prelude::*;
use crate::support::rooms::{Rooms, ScriptedAction};
use crate::support::service::{Exit, Setup};

tests!(both [
    cron_settles_no_key_at_another_system,
    after_a_move_only_the_newer_bookings_count,
    a_server_moves_to_another_system_only_with_parked_keys,
    a_forced_move_needs_parked_keys_and_is_audited,
] sqlite [
    the_scheduler_of_a_server_that_stayed_behind_touches_no_key,
    unsettled_keys_stop_no_start_at_a_second_name_or_without_evidence,
    a_cancellation_does_not_stop_a_move_but_a_final_check_does,
    only_commands_that_act_on_the_booking_system_are_refused,
    a_failed_lookup_touches_no_key_and_a_scheduler_asks_again,
    a_scheduler_notices_that_the_server_has_moved,
    without_lookups_or_bookings_cron_only_warns,
    without_a_stored_origin_nothing_is_checked,
    an_octo_supplier_is_recognised_by_its_bookings,
    a_mapped_system_is_recognised_by_its_bookings,
    a_url_that_stops_the_start_of_the_release_job_stops_no_other_job,
]);

pub(super) const RELEASE: &str = "--once --job release";
const DENIED: &str = "has none of our latest bookings";
const WARNING: &str = "make sure that both are the same booking system";
pub(super) const MAY_MISS: &str = "changed and cancelled only in the old system";

pub(super) async fn start(server: Setup) -> Service {
    server.set("SCHEDULER", "off").start().await
}

pub(super) async fn run(program: Setup, words: &str) -> Exit {
    program.arguments(words.split(' ')).run().await
}

/// Returns another URL of the booking system of the latest server.
pub(super) async fn second_name(case: &Case) -> (String, Proxy) {
    let origins = case.database.texts("SELECT origin AS name FROM booking_system").await;
    let proxy = Proxy::to(origins[0].replace("http://", "")).await;
    (format!("http://127.0.0.1:{}", proxy.port()), proxy)
}

/// Leaves a confirmed reservation, whose id it returns, and two booked keys with stale leases. One
/// of them is an accepted request.
pub(super) async fn crash_after_one_booking(case: &Case, upstream: &Upstream) -> String {
    let service = start(case.api(upstream)).await;
    let id = service.settle(&case.key(), &case.body()).await.expect_reserved().id();
    let mut connections = Vec::new();
    for preference in ["respond-async", "wait=20"] {
        let body = case.body();
        upstream.on_post(&body, [vec![Book, Silence], vec![Answer]]);
        connections.push(service.post(&case.key(), &body).prefer(preference).send().await.unwrap());
        upstream.wait_for_booking(&body).await;
    }
    service.kill_9();
    let window_is_over = "UPDATE idempotency_key SET lease_until_ms = created_at_ms - 60000 \
         WHERE state = 'in_progress'";
    case.database.execute(window_is_over).await;
    id
}

pub(super) async fn count_keys(case: &Case, condition: &str) -> i64 {
    let count = format!("SELECT count(*) AS n FROM idempotency_key WHERE {condition}");
    case.database.number(&count).await
}

async fn untouched_keys(case: &Case) -> i64 {
    count_keys(case, "state = 'in_progress' AND lease_until_ms < created_at_ms").await
}

pub(super) async fn wait_for_log(process: &Service, text: &str) {
    eventually(text, async || process.log().contains(text).then_some(())).await;
}

#[track_caller]
fn expect_other_jobs_ran(exit: &Exit) {
    assert_eq!(exit.status, Some(1), "{exit:?}");
    for job in ["deliver-webhooks", "delete-expired-keys"] {
        assert!(exit.stdout.contains(job), "{exit:?}");
    }
}

async fn cron_settles_no_key_at_another_system(case: &Case) {
    let ours = case.upstream().await;
    let other = case.upstream().await;
    crash_after_one_booking(case, &ours).await;
    let refused = run(case.jobs(&other), RELEASE).await;
    for part in ["BOOKING_URL", DENIED, &ours.url(), &other.url()] {
        assert!(refused.expect_refusal().stderr.contains(part), "{refused:?}");
    }
    expect_other_jobs_ran(&run(case.jobs(&other), "--once").await);
    assert_eq!(untouched_keys(case).await, 2);
    assert!(other.requests("POST").is_empty());

    let (url, _proxy) = second_name(case).await;
    let settled = run(case.jobs(&ours).set("BOOKING_URL", url), RELEASE).await;
    assert!(!settled.expect_success().stderr.contains("BOOKING_URL"), "{settled:?}");
    assert_eq!(count_keys(case, "state = 'completed'").await, 3);
}

async fn only_commands_that_act_on_the_booking_system_are_refused(case: &Case) {
    let ours = case.upstream().await;
    let other = case.upstream().await;
    let id = crash_after_one_booking(case, &ours).await;
    let unsettled = ours.bookings().remove(2).reference;
    let list = format!("reference,booking_id\n{id},{}\n", ours.bookings()[0].booking_id);
    std::fs::write(case.folder().join("list.csv"), list).unwrap();
    for words in [
        &format!("reservations cancel {id} --reason r"),
        &format!("reservations cancel {id} --here-only --reason r"),
        &format!("keys release {unsettled} --reason r"),
        &format!("keys resolve {unsettled} --not-booked --reason r"),
        &format!("keys adopt {unsettled} --booking-id 1 --account a --reason r"),
        "keys settle --bookings list.csv",
        "bookings adopt list.csv --account a",
        "bookings refresh",
    ] {
        let refused = run(case.jobs(&other), words).await;
        assert!(refused.expect_refusal().stderr.contains(DENIED), "{words}: {refused:?}");
    }
    let calls = other.request_count();
    for words in [
        "keys list",
        "reservations list",
        "attention list",
        "bookings compare list.csv",
        "--once --job cleanup",
        "--once --job webhooks",
    ] {
        run(case.jobs(&other), words).await.expect_success();
    }
    assert_eq!(other.request_count(), calls);
    let lookup = run(case.jobs(&other), &format!("keys lookup {id}")).await;
    assert!(lookup.expect_success().stderr.contains(WARNING), "{lookup:?}");
}

async fn a_failed_lookup_touches_no_key_and_a_scheduler_asks_again(case: &Case) {
    const FAILED: &str = "cannot be looked up at BOOKING_URL (status 500)";
    let ours = case.upstream().await;
    crash_after_one_booking(case, &ours).await;
    let (url, _proxy) = second_name(case).await;
    let jobs = || case.jobs(&ours).set("BOOKING_URL", &url);
    ours.on_lookup([vec![Status(500)]]);
    let failed = run(jobs(), RELEASE).await;
    assert_eq!(untouched_keys(case).await, 2);
    assert!(failed.expect_refusal().stderr.contains(FAILED), "{failed:?}");
    let scheduler = jobs().spawn();
    wait_for_log(&scheduler, FAILED).await;
    assert_eq!(untouched_keys(case).await, 2);
    ours.on_lookup([vec![Answer]]);
    eventually("the keys are settled", async || {
        (count_keys(case, "state = 'completed'").await == 3).then_some(())
    })
    .await;
}

async fn a_scheduler_notices_that_the_server_has_moved(case: &Case) {
    let old = case.upstream().await;
    let new = case.upstream().await;
    let first = start(case.api(&old)).await;
    first.settle(&case.key(), &case.body()).await.expect_reserved();
    let second = start(case.api(&new)).await;
    let scheduler = case.jobs(&old).spawn();
    case.wait_for_jobs().await;
    case.wait_for_jobs().await;
    assert_eq!(old.requests("GET").len(), 1, "an idle scheduler asks once");
    wait_for_log(&second, WARNING).await;
    assert!(!first.log().contains(WARNING));
    second.settle(&case.key(), &case.body()).await.expect_reserved();
    wait_for_log(&scheduler, DENIED).await;
}

async fn after_a_move_only_the_newer_bookings_count(case: &Case) {
    let old = case.upstream().await;
    let new = case.upstream().await;
    start(case.api(&old)).await.settle(&case.key(), &case.body()).await.expect_reserved();
    let id = crash_after_one_booking(case, &new).await;
    let returning = case.api(&old).run().await;
    assert!(returning.expect_refusal().stderr.contains(DENIED), "{returning:?}");
    // A restart is no move.
    start(case.api(&new)).await;
    expect_only_our_system_works(case, &id, || case.jobs(&old)).await;
    assert_eq!(count_keys(case, "state <> 'completed'").await, 0);
    assert_eq!(old.bookings().len(), 1);

    // A server of 0.9.0 has moved since, so the time of the last move is unknown.
    case.database.execute("UPDATE booking_system SET origin = 'http://127.0.0.1:1'").await;
    let doubted = run(case.jobs(&old), RELEASE).await;
    assert!(doubted.expect_success().stderr.contains(WARNING), "{doubted:?}");
}

async fn the_scheduler_of_a_server_that_stayed_behind_touches_no_key(case: &Case) {
    let old = case.upstream().await;
    let new = case.upstream().await;
    let behind = case.api(&old).start().await;
    behind.settle(&case.key(), &case.body()).await.expect_reserved();
    start(case.api(&new)).await.settle(&case.key(), &case.body()).await.expect_reserved();
    wait_for_log(&behind, DENIED).await;
    crash_after_one_booking(case, &new).await;
    let calls = old.request_count();
    eventually("two more runs", async || (old.request_count() > calls + 4).then_some(())).await;
    assert_eq!(untouched_keys(case).await, 2);

    // Another name is another move, and the old system passes the check until the next booking.
    behind.kill_9();

    // A server with another name of the new system goes on settling keys.
    let (url, _proxy) = second_name(case).await;
    let _renamed = case.api(&new).set("BOOKING_URL", url).start().await;
    crash_after_one_booking(case, &new).await;
    eventually("the keys are settled", async || {
        (count_keys(case, "state <> 'completed'").await == 0).then_some(())
    })
    .await;
    assert_eq!(old.bookings().len(), 1);
}

async fn a_server_moves_to_another_system_only_with_parked_keys(case: &Case) {
    let old = case.upstream().await;
    let new = case.upstream().await;
    crash_after_one_booking(case, &old).await;
    let mut records = case.database.columns().await;
    records.retain(|(table, _)| {
        ["booking_system", "origin_change", "server_settings"].contains(&table.as_str())
    });
    let before = case.database.rows_of(&records).await;
    let refused = case.api(&new).set("ABSENT_AFTER", "77s").run().await;
    for part in [DENIED, "keys park", &old.url(), &new.url()] {
        assert!(refused.expect_refusal().stderr.contains(part), "{refused:?}");
    }
    assert_eq!(case.database.rows_of(&records).await, before);

    run(case.jobs(&new), "keys park --reason move").await.expect_success();
    wait_for_log(&start(case.api(&new)).await, MAY_MISS).await;
    run(case.jobs(&new), RELEASE).await.expect_success();
    assert!(new.requests("POST").is_empty());
}

async fn unsettled_keys_stop_no_start_at_a_second_name_or_without_evidence(case: &Case) {
    let ours = case.upstream().await;
    crash_after_one_booking(case, &ours).await;
    let (url, _proxy) = second_name(case).await;
    let renamed = start(case.api(&ours).set("BOOKING_URL", url)).await;
    renamed.settle(&case.key(), &case.body()).await.expect_reserved();
    wait_for_log(&renamed, WARNING).await;
    assert!(!renamed.log().contains(MAY_MISS));

    start(case.api(&case.upstream_with(true, false).await)).await;
    case.database.execute("UPDATE reservation SET status = 'cancelled'").await;
    start(case.api(&case.upstream().await)).await;
}

async fn a_cancellation_does_not_stop_a_move_but_a_final_check_does(case: &Case) {
    let old = case.upstream().await;
    let new = case.upstream().await;
    let id = crash_after_one_booking(case, &old).await;
    let crashing = start(case.api(&old)).await;
    old.on_change([vec![Silence]]);
    let _connection = crashing.delete(&id).send().await.unwrap();
    eventually("the cancellation arrives", async || old.requests("DELETE").pop()).await;
    crashing.kill_9();
    run(case.jobs(&old), "keys park").await.expect_success();
    let release = format!("keys release {} --force --reason r", old.bookings()[2].reference);
    run(case.jobs(&old), &release).await.expect_success();
    let refused = case.api(&new).run().await;
    assert!(refused.expect_refusal().stderr.contains("keys park"), "{refused:?}");
    run(case.jobs(&old), "keys park").await.expect_success();
    assert_eq!(count_keys(case, "state = 'in_progress'").await, 1);
    start(case.api(&new)).await;
}

async fn a_forced_move_needs_parked_keys_and_is_audited(case: &Case) {
    const FORCE: &str = "booking moved --force --reason forced";
    let old = case.upstream().await;
    let new = case.upstream().await;
    crash_after_one_booking(case, &old).await;
    let refused = run(case.jobs(&new), FORCE).await;
    assert!(refused.expect_refusal().stderr.contains("unsettled keys"), "{refused:?}");
    run(case.jobs(&new), "keys park").await.expect_success();
    let audit = "SELECT said AS name FROM operator_action WHERE reason = 'forced'";
    run(case.jobs(&new), &format!("{FORCE} --dry-run")).await.expect_success();
    assert!(case.database.texts(audit).await.is_empty());
    for _ in 0..2 {
        run(case.jobs(&new), FORCE).await.expect_success();
    }
    assert_eq!(case.database.texts(audit).await, [format!("moved to {} (forced)", new.url())]);

    start(case.api(&new)).await.settle(&case.key(), &case.body()).await.expect_reserved();
    let refused = run(case.jobs(&old), RELEASE).await;
    assert!(refused.expect_refusal().stderr.contains(DENIED), "{refused:?}");
}

async fn without_lookups_or_bookings_cron_only_warns(case: &Case) {
    let other = case.upstream().await;
    let expect_warning = async || {
        let exit = run(case.jobs(&other), RELEASE).await;
        assert!(exit.expect_success().stderr.contains(WARNING), "{exit:?}");
    };
    start(case.api(&case.upstream().await)).await;
    expect_warning().await;
    let service = start(case.api(&case.upstream_with(true, false).await)).await;
    service.settle(&case.key(), &case.body()).await.expect_reserved();
    expect_warning().await;
    assert_eq!(other.request_count(), 0);
}

async fn without_a_stored_origin_nothing_is_checked(case: &Case) {
    let service = start(case.api(&case.upstream().await)).await;
    service.settle(&case.key(), &case.body()).await.expect_reserved();
    let other = case.upstream().await;
    for forget in ["UPDATE booking_system SET origin = ''", "DELETE FROM booking_system"] {
        case.database.execute(forget).await;
        let exit = run(case.jobs(&other), RELEASE).await;
        assert!(!exit.expect_success().stderr.contains("BOOKING_URL"), "{exit:?}");
    }
    assert_eq!(other.request_count(), 0);
}

/// Expects that `jobs` is refused at its own URL, and works at a second name of the server's
/// system.
async fn expect_only_our_system_works(case: &Case, id: &str, jobs: impl Fn() -> Setup) {
    let (url, _proxy) = second_name(case).await;
    for words in [RELEASE, &format!("reservations cancel {id} --reason r")] {
        let refused = run(jobs(), words).await;
        assert!(refused.expect_refusal().stderr.contains(DENIED), "{words}: {refused:?}");
        run(jobs().set("BOOKING_URL", &url), words).await.expect_success();
    }
}

async fn an_octo_supplier_is_recognised_by_its_bookings(case: &Case) {
    let ours = Supplier::start(case, SYSTEMS[1]).await;
    let other = Supplier::start(case, SYSTEMS[1]).await;
    let service = start(ours.api(case)).await;
    let body = changed(&case.body(), json!({"item_code": "ROOM-101"}));
    let id = service.settle(&case.key(), &body).await.expect_reserved().id();
    expect_only_our_system_works(case, &id, || other.program(case, "jobs")).await;
}

async fn a_mapped_system_is_recognised_by_its_bookings(case: &Case) {
    let ours = Rooms::start().await;
    let other = Rooms::start().await;
    let service = start(ours.program(case, "api")).await;
    ours.on("POST", ScriptedAction::Set(json!({"state": "booked"})));
    let room = json!({
        "item_code": "ROOM", "starts_at": "2099-01-05T10:00:00Z", "ends_at": "2099-01-05T11:00:00Z"
    });
    let id = service.settle(&case.key(), &changed(&case.body(), room)).await.expect_reserved().id();
    case.age_reservations().await;

    // A booking that waits for approval again is still ours.
    ours.decide(0, "pending");
    let (url, _proxy) = second_name(case).await;
    run(ours.program(case, "jobs").set("BOOKING_URL", url), RELEASE).await.expect_success();
    ours.decide(0, "booked");

    expect_only_our_system_works(case, &id, || other.program(case, "jobs")).await;
    assert_eq!(ours.states(), ["cancelled"]);
}

async fn a_url_that_stops_the_start_of_the_release_job_stops_no_other_job(case: &Case) {
    let ours = Supplier::start(case, SYSTEMS[1]).await;
    start(ours.api(case)).await;
    let without_products = mock::serve(&(), |(), mut wire| async move {
        while wire.read(UnframedBody::Empty).await.is_ok() {
            let _ = wire.write(&response(200, "application/json", &[], b"[]")).await;
        }
    });
    let url = format!("http://127.0.0.1:{}", without_products.await);
    expect_other_jobs_ran(&run(ours.program(case, "jobs").set("BOOKING_URL", url), "--once").await);
}
