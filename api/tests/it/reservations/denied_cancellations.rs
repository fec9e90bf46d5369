//! "No such booking" may come from another system, or from a token that sees only its own bookings.
//! So it ends a cancellation only if that cancellation may have removed the booking.

use crate::booking_systems::adapters::{SYSTEMS, Supplier};
use crate::common::proxy::Proxy;
use crate::support::appointment::Appointment;
use crate::support::prelude::*;

tests!(both [
    a_denied_cancellation_gets_502_and_is_listed_until_it_is_cancelled_here,
    a_cancellation_in_doubt_ends_like_an_unsent_one_after_its_wait,
    a_cancellation_from_before_a_move_believes_no_denial,
    a_denial_after_a_dismissal_is_listed_again,
] sqlite [
    the_entry_goes_once_a_repaired_cancellation_succeeds,
    a_denied_order_is_cancelled_once_the_system_shows_it_again,
    without_lookups_a_404_counts_only_after_a_call_in_doubt,
    an_octo_supplier_keeps_its_cancelled_bookings,
    a_lookup_that_lags_behind_a_new_booking_is_repeated,
    a_404_that_shows_the_booking_as_cancelled_is_no_denial,
]);

const NO_SCHEDULER: (&str, &str) = ("SCHEDULER", "off");
const NO_LOOKUPS: (&str, &str) = ("BOOKING_LOOKUP", "false");

/// A system that has found one of our bookings, so that its other denials are believed.
async fn trusted<'a>(case: &'a Case, settings: &[(&str, &str)], fields: Value) -> Appointment<'a> {
    let booked = Appointment::book_under(case, settings, fields, Answer).await;
    booked.refresh("").await;
    booked
}

fn deny(booked: &Appointment<'_>) {
    booked.upstream.on_lookup([vec![Absent(404)]]);
    booked.upstream.on_change([vec![Absent(404)]]);
}

fn repair(booked: &Appointment<'_>) {
    booked.upstream.on_lookup([]);
    booked.upstream.on_change([]);
}

/// The kind and the cause of each entry.
async fn listed(service: &Service) -> Vec<Value> {
    let list = service.get("/operator/attention").unchecked().await.json();
    let entries = list["items"].as_array().unwrap().iter();
    entries.map(|entry| json!([entry["kind"], entry["cause"]["code"]])).collect()
}

async fn expect_denial(service: &Service, id: &str) {
    service.delete(id).await.expect_problem(502, "booking-system-misconfigured");
    assert_eq!(service.reservation(id).await.json()["status"], "confirmed");
    assert_eq!(listed(service).await, [json!(["not_cancelled", "booking_denied"])]);
}

async fn cancellations(case: &Case) -> Vec<String> {
    let states = "SELECT state AS name FROM idempotency_key WHERE operation = 'cancelReservation'";
    case.database.texts(states).await
}

async fn cancel_here(case: &Case, booked: &Appointment<'_>) -> crate::support::service::Exit {
    let command = ["reservations", "cancel", &booked.id, "--here-only", "--reason", "gone"];
    case.jobs(&booked.upstream).arguments(command).run().await
}

async fn a_denied_cancellation_gets_502_and_is_listed_until_it_is_cancelled_here(case: &Case) {
    let booked = trusted(case, &[], json!({})).await;
    deny(&booked);
    expect_denial(&booked.service, &booked.id).await;
    case.age_reservations().await;
    expect_denial(&booked.service, &booked.id).await;
    assert_eq!(booked.calls()[2], 0);
    let list = case.jobs(&booked.upstream).arguments(["attention", "list"]).run().await.stdout;
    assert!(list.contains(&booked.id) && list.contains("--here-only"), "{list}");

    cancel_here(case, &booked).await.expect_success();
    booked.service.delete(&booked.id).await.expect_no_content();
    assert_eq!(listed(&booked.service).await, [Value::Null; 0]);
}

async fn the_entry_goes_once_a_repaired_cancellation_succeeds(case: &Case) {
    let booked = trusted(case, &[], json!({})).await;
    deny(&booked);
    expect_denial(&booked.service, &booked.id).await;
    repair(&booked);
    booked.service.delete(&booked.id).await.expect_no_content();
    assert!(booked.upstream.bookings()[0].cancelled && listed(&booked.service).await.is_empty());
}

async fn a_denied_order_is_cancelled_once_the_system_shows_it_again(case: &Case) {
    let order = json!({"client_reference": "17"});
    let booked = trusted(case, &[("LEASE", "4s")], order.clone()).await;
    deny(&booked);
    let cancel = booked.service.request("POST", "/reservations/cancel").json(&order).await;
    cancel.expect_problem(502, "booking-system-misconfigured");
    assert_eq!(listed(&booked.service).await[0][1], "booking_denied");
    repair(&booked);
    let is_cancelled = async || booked.upstream.bookings()[0].cancelled.then_some(());
    eventually("the job cancels it", is_cancelled).await;
}

/// Kills the server once the cancellation has made this many calls, and lets the system deny.
async fn crash_after(case: &Case, booked: &Appointment<'_>, calls: [usize; 2]) {
    let before = booked.calls();
    let _lost = booked.service.delete(&booked.id).send().await.unwrap();
    eventually("the call hangs", async || {
        let now = booked.calls();
        ([now[0] - before[0], now[2] - before[2]] == calls).then_some(())
    })
    .await;
    booked.service.kill_9();
    case.expire_leases().await;
    deny(booked);
}

async fn release(case: &Case, booked: &Appointment<'_>) {
    case.jobs(&booked.upstream).arguments(["--once", "--job", "release"]).run().await;
}

async fn expect_that_it_ends_after_its_wait(case: &Case, booked: &Appointment<'_>) {
    release(case, booked).await;
    assert_eq!(cancellations(case).await, ["outcome_unknown"]);
    cancel_here(case, booked).await.expect_refusal();
    let is_over = "UPDATE idempotency_key SET maybe_sent_until_ms = 1, next_look_at_ms = 1 \
         WHERE state = 'outcome_unknown'";
    case.database.execute(is_over).await;
    release(case, booked).await;
    assert_eq!(cancellations(case).await, [""; 0]);
    booked.service.restart().await;
    assert_eq!(listed(&booked.service).await, [json!(["not_cancelled", "booking_denied"])]);
    assert_eq!(booked.read().await["status"], "confirmed");
    cancel_here(case, booked).await.expect_success();
}

async fn a_cancellation_in_doubt_ends_like_an_unsent_one_after_its_wait(case: &Case) {
    let booked = trusted(case, &[NO_SCHEDULER], json!({})).await;
    booked.upstream.on_lookup([vec![Silence]]);
    crash_after(case, &booked, [1, 0]).await;
    expect_that_it_ends_after_its_wait(case, &booked).await;
}

async fn a_cancellation_from_before_a_move_believes_no_denial(case: &Case) {
    for (settings, calls) in [(&[NO_SCHEDULER][..], [1, 1]), (&[NO_SCHEDULER, NO_LOOKUPS], [0, 1])]
    {
        let case = &Case::new(case.engine).await;
        let booked = trusted(case, settings, json!({})).await;
        booked.upstream.on_change([vec![Silence]]);
        crash_after(case, &booked, calls).await;
        let moved = "INSERT INTO origin_change SELECT 1, origin, (SELECT max(created_at_ms) + 1 \
             FROM idempotency_key) FROM booking_system";
        case.database.execute(moved).await;
        expect_that_it_ends_after_its_wait(case, &booked).await;
        booked.service.kill_9();
        case.database.remove().await;
    }
}

async fn without_lookups_a_404_counts_only_after_a_call_in_doubt(case: &Case) {
    let booked = trusted(case, &[NO_LOOKUPS], json!({})).await;
    deny(&booked);
    expect_denial(&booked.service, &booked.id).await;
    booked.upstream.on_change([vec![Book, Status(500)], vec![Absent(404)]]);
    booked.service.delete(&booked.id).await.expect_no_content();

    let id = booked.service.post(&case.key(), &case.body()).await.id();
    booked.upstream.on_change([vec![Absent(410)]]);
    booked.service.delete(&id).await.expect_no_content();
}

/// Another supplier answers at the same URL.
async fn an_octo_supplier_keeps_its_cancelled_bookings(case: &Case) {
    let ours = Supplier::start(case, SYSTEMS[1]).await;
    let other = Supplier::start(case, SYSTEMS[1]).await;
    let proxy = Proxy::to(format!("127.0.0.1:{}", ours.gateway.port)).await;
    let url = format!("http://127.0.0.1:{}", proxy.port());
    let service = ours.api(case).set("BOOKING_URL", url).start().await;
    let body = json!({"item_code": "ROOM-101", "quantity": 1, "reserved_by": "hanako"});
    let id = service.post(&case.key(), &body).await.expect_reserved().id();
    assert_eq!(service.get(&format!("/reservations/{id}/booking")).await.status, 200);
    proxy.redirect_new_connections_to(format!("127.0.0.1:{}", other.gateway.port));
    expect_denial(&service, &id).await;
    assert_eq!(ours.guests(&service).await["hanako"], (1, 0));
}

async fn a_denial_after_a_dismissal_is_listed_again(case: &Case) {
    let booked = trusted(case, &[], json!({})).await;
    case.age_reservations().await;
    deny(&booked);
    expect_denial(&booked.service, &booked.id).await;
    let dismiss = ["attention", "dismiss", &booked.id, "--reason", "seen"];
    case.jobs(&booked.upstream).arguments(dismiss).run().await.expect_success();
    assert_eq!(listed(&booked.service).await, [Value::Null; 0]);
    expect_denial(&booked.service, &booked.id).await;
}

async fn a_lookup_that_lags_behind_a_new_booking_is_repeated(case: &Case) {
    let booked = trusted(case, &[], json!({})).await;
    booked.upstream.on_lookup([vec![Absent(404)], vec![Answer]]);
    booked.service.delete(&booked.id).await.expect_no_content();
    assert!(booked.upstream.bookings()[0].cancelled);
}

async fn a_404_that_shows_the_booking_as_cancelled_is_no_denial(case: &Case) {
    let booked = trusted(case, &[], json!({})).await;
    let ended = json!({"booking_id": "1", "reference": booked.id, "status": "cancelled"});
    booked.upstream.on_lookup([vec![Raw(404, "application/json", &[], ended.to_string())]]);
    booked.service.delete(&booked.id).await.expect_no_content();
}
