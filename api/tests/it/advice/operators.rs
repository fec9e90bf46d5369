//! An operator settles keys at the command line, and obeys what the commands print.

use super::{active_bookings, between, run};
use crate::support::prelude::*;
use crate::support::service::Setup;

tests!(sqlite [
    an_operator_who_must_wait_checks_the_booking_system_again,
    a_booking_that_is_still_active_is_cancelled_again,
    an_unchanged_booking_is_changed_again,
    an_erasure_names_the_keys_that_only_a_person_settles,
]);

/// Only a person can settle a lost response of this system.
async fn start(case: &Case) -> (Upstream, Service) {
    let upstream = case.upstream_with(false, false).await;
    let service = case.api(&upstream).set("SCHEDULER", "off").start().await;
    (upstream, service)
}

/// Lets the release job take the one unsettled key over, and returns its reference.
async fn unknown_key(case: &Case, jobs: impl Fn() -> Setup) -> String {
    let unknown = "SELECT reference AS name FROM idempotency_key WHERE state = 'outcome_unknown'";
    eventually("the key is unknown", async || {
        case.expire_leases().await;
        run(jobs(), "--once --job release").await;
        case.database.texts(unknown).await.pop()
    })
    .await
}

async fn an_operator_who_must_wait_checks_the_booking_system_again(case: &Case) {
    let (upstream, service) = start(case).await;
    let (key, body) = (case.key(), case.body());
    upstream.on_post(&body, [vec![Barrier("on its way")], vec![Answer]]);
    let _connection = service.post(&key, &body).send().await.unwrap();
    upstream.wait_for_post(&body).await;
    service.kill_9();
    let jobs = || case.jobs(&upstream).set("ABSENT_AFTER", "10m");
    let reference = unknown_key(case, jobs).await;
    let finding = || match upstream.bookings().pop() {
        Some(booking) => format!("--booking-id {}", booking.booking_id),
        None => "--not-booked".to_owned(),
    };
    let resolve = |finding: &str| format!("keys resolve {reference} {finding} --reason seen");

    let mut seen = finding();
    let advice = run(jobs(), &resolve(&seen)).await.expect_refusal().stderr.clone();
    assert!(!advice.contains("--force"), "{advice}");
    upstream.open_barrier("on its way");
    upstream.wait_for_booking(&body).await;
    case.end_in_flight_window("maybe_sent_until_ms > 1").await;
    if advice.contains("check the booking system again") {
        seen = finding();
    }
    run(jobs(), &resolve(&seen)).await.expect_success();
    service.restart().await;
    service.settle(&key, &body).await.expect_reserved();
    assert_eq!(active_bookings(&upstream), 1);
}

/// Runs the command that `keys show` gives for this answer, and returns what both have printed.
async fn answer(case: &Case, upstream: &Upstream, answer: &str) -> (String, String) {
    let jobs = || case.jobs(upstream);
    let reference = unknown_key(case, jobs).await;
    case.end_in_flight_window("maybe_sent_until_ms > 1").await;
    let shown = run(jobs(), &format!("keys show {reference}")).await.stdout;
    let command = between(&shown, &format!("\nif {answer} "), "\n").trim();
    let settled = run(jobs(), command).await.expect_success().stdout.clone();
    upstream.on_change([vec![Answer]]);
    (shown, settled)
}

async fn a_booking_that_is_still_active_is_cancelled_again(case: &Case) {
    let (upstream, service) = start(case).await;
    let id = service.post(&case.key(), &case.body()).await.id();
    upstream.on_change([vec![Status(500)]]);
    let _connection = service.delete(&id).send().await.unwrap();
    eventually("the call arrives", async || upstream.requests("DELETE").pop()).await;
    service.kill_9();

    let jobs = || case.jobs(&upstream);
    let reference = unknown_key(case, jobs).await;
    let wrong = format!("keys resolve {reference} --booking-id BK-1 --reason seen --dry-run");
    let preview = run(jobs(), &wrong).await.expect_success().stdout.clone();
    assert!(preview.contains("if it is still active, use --not-booked"), "{preview}");
    let stored = upstream.bookings().remove(0).booking_id;
    assert!(preview.contains(&format!("the stored booking id {stored} stays")), "{preview}");
    let (_, advice) = answer(case, &upstream, "still active").await;
    service.restart().await;
    assert_eq!(service.reservation(&id).await.json()["status"], "confirmed");
    if advice.contains("cancel it again") {
        service.delete(&id).until_final().await.expect_no_content();
    }
    assert_eq!(active_bookings(&upstream), 0);
}

async fn an_unchanged_booking_is_changed_again(case: &Case) {
    let (upstream, service) = start(case).await;
    let id = service.post(&case.key(), &case.body()).await.id();
    let change = || service.patch(&id, &case.key(), "*", &json!({"quantity": 3}));
    upstream.on_change([vec![Status(500)]]);
    let _connection = change().send().await.unwrap();
    eventually("the call arrives", async || upstream.requests("PATCH").pop()).await;
    service.kill_9();

    let (shown, advice) = answer(case, &upstream, "unchanged").await;
    assert_eq!(between(&shown, "\nquantity", "\n").trim(), "1 before, 3 if changed");
    service.restart().await;
    if advice.contains("send the change again, under a new key") {
        change().until_final().await;
    }
    assert_eq!(service.reservation(&id).await.json()["quantity"], 3);
    assert_eq!(upstream.bookings()[0].details["quantity"], 3);
}

async fn an_erasure_names_the_keys_that_only_a_person_settles(case: &Case) {
    let (upstream, service) = start(case).await;
    let (key, body) = (case.key(), case.body());
    upstream.on_post(&body, [vec![Book, Status(500)]]);
    service.post(&key, &body).await.expect_problem(503, "outcome-pending");
    let jobs = || case.jobs(&upstream);
    let reference = unknown_key(case, jobs).await;
    let erase = "person erase --reserved-by hanako --reason request";
    let advice = run(jobs(), erase).await.expect_refusal().stderr.clone();
    let list = run(jobs(), between(&advice, "settle those that `", "`")).await.stdout;
    assert!(list.contains(&reference), "{list}");
    let id = upstream.bookings().remove(0).booking_id;
    let resolve = format!("keys resolve {reference} --booking-id {id} --reason seen");
    run(jobs(), &resolve).await.expect_success();
    run(jobs(), erase).await.expect_success();
}
