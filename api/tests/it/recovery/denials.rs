//! "No such booking" counts only from a system whose lookups have found one of our bookings.

use super::other_origin::{RELEASE, count_keys, run, second_name, start, wait_for_log};
use crate::booking_systems::adapters::{SYSTEMS, Supplier};
use crate::support::prelude::*;
use crate::support::rooms::{Rooms, ScriptedAction};
use crate::support::service::Setup;

tests!(both [
    a_system_that_denies_everything_gets_one_booking_and_no_false_204,
    a_new_booking_is_looked_up_before_staff_delete_it,
    after_a_move_an_old_reservation_is_not_cancelled_by_a_denial,
    a_key_that_books_after_the_move_says_nothing_about_older_bookings,
    a_key_that_books_after_the_move_counts_as_confirmed_there,
    a_booking_that_an_operator_found_in_the_old_system_stays_there,
    the_system_before_the_last_does_not_speak_for_the_one_between,
] sqlite [
    the_first_request_of_a_system_is_believed,
    a_cancelled_reservation_still_counts_as_confirmed,
    a_request_without_a_call_in_doubt_is_sent_refused_and_released,
    the_first_denial_after_an_upgrade_is_believed,
    a_hundred_bookings_cost_one_lookup,
    a_system_that_finds_nothing_gets_few_lookups,
    a_lookup_that_lags_is_repeated: "slow",
    a_lookup_at_another_origin_verifies_nothing,
    a_new_name_of_the_same_system_is_believed,
    a_mapping_whose_search_finds_nothing_cancels_nothing,
    the_search_before_a_mapped_cancellation_counts,
    a_new_octo_supplier_cancels_nothing,
]);

const CAUSE: &str = "whose lookups have found none of our bookings";

/// Returns a system without deduplication, and lets the database forget what any lookup has found.
async fn unverified(case: &Case) -> Upstream {
    // Each statement fails on the other database, or with an earlier release.
    for undo in [
        "DROP TRIGGER verify_insert; DROP TRIGGER verify_update",
        "DROP FUNCTION verify CASCADE",
        "DELETE FROM origin_period",
    ] {
        case.database.refuses(undo).await;
    }
    case.upstream_with(false, true).await
}

/// It echoes our reference, but searches by its own id.
async fn blind(case: &Case) -> Upstream {
    let upstream = unverified(case).await;
    upstream.on_lookup([vec![Absent(404)]]);
    upstream.on_change([vec![Absent(404)]]);
    upstream
}

async fn book(case: &Case, service: &Service) -> String {
    service.settle(&case.key(), &case.body()).await.expect_reserved().id()
}

async fn until_verified(case: &Case) {
    let found = "SELECT count(found_in_ms) AS n FROM origin_period";
    eventually("a booking is found", async || {
        (case.database.number(found).await > 0).then_some(())
    })
    .await;
}

/// Sends a request whose call meets this script, and lets the release job look after its window.
async fn fail_and_recover(
    case: &Case,
    upstream: &Upstream,
    service: &Service,
    script: Vec<Step>,
) -> (String, Value) {
    let (key, body) = (case.key(), case.body());
    upstream.on_post(&body, [script, vec![Answer]]);
    service.post(&key, &body).await.expect_problem(503, "outcome-pending");
    case.wait_for_workers().await;
    case.end_in_flight_window("state = 'in_progress'").await;
    run(case.jobs(upstream), RELEASE).await;
    (key, body)
}

/// The worker repeats an inconclusive lookup until `ANSWER_WITHIN`.
fn quick(setup: Setup) -> Setup {
    setup.set("BOOKING_TIMEOUT", "2s").set("ANSWER_WITHIN", "2s").set("ABSENT_AFTER", "1m")
}

async fn expect_no_cancellation(service: &Service, id: &str) {
    let reply = service.delete(id).await;
    reply.expect_problem(502, "booking-system-misconfigured");
    assert_eq!(service.reservation(id).await.json()["status"], "confirmed");
}

async fn refresh(service: &Service, id: &str) -> Reply {
    service.request("POST", &format!("/reservations/{id}/refresh")).await
}

/// A refresh shows whether a denial counts. No denial ends a cancellation through our protocol.
async fn expect_belief(service: &Service, id: &str) {
    let reply = refresh(service, id).await;
    assert_eq!(reply.json()["result"], "not_found", "{reply:?}");
}

async fn expect_disbelief(service: &Service, id: &str) {
    let reply = refresh(service, id).await;
    assert!(reply.status == 503 && reply.text().contains(CAUSE), "{reply:?}");
    expect_no_cancellation(service, id).await;
}

async fn a_system_that_denies_everything_gets_one_booking_and_no_false_204(case: &Case) {
    let upstream = blind(case).await;
    let service = start(quick(case.api(&upstream))).await;
    let id = book(case, &service).await;
    let (key, body) = fail_and_recover(case, &upstream, &service, vec![Book, Status(500)]).await;
    service.post(&key, &body).await.expect_problem(409, "outcome-unknown");
    let shown = run(case.jobs(&upstream), &format!("keys show {key}")).await;
    assert!(shown.stdout.contains(CAUSE), "{shown:?}");
    let released = run(case.jobs(&upstream), &format!("keys release {key} --reason r")).await;
    assert!(released.stderr.contains(CAUSE), "{released:?}");

    case.age_reservations().await;
    expect_no_cancellation(&service, &id).await;
    let by_command =
        run(case.jobs(&upstream), &format!("reservations cancel {id} --reason r")).await;
    assert!(by_command.stderr.contains("not by the system's own id"), "{by_command:?}");
    assert_eq!(by_command.status, Some(1), "{by_command:?}");
    for (method, action, status) in [("POST", "refresh", 503), ("GET", "booking", 502)] {
        let reply = service.request(method, &format!("/reservations/{id}/{action}")).await;
        assert!(reply.status == status && reply.text().contains(CAUSE), "{reply:?}");
    }

    upstream.on_lookup([vec![Answer]]);
    upstream.on_change([vec![Answer]]);
    case.database.execute("UPDATE idempotency_key SET next_look_at_ms = 1 WHERE looks > 0").await;
    run(case.jobs(&upstream), RELEASE).await.expect_success();
    service.post(&key, &body).await.expect_reserved();
    service.delete(&id).until_final().await.expect_no_content();
    assert_eq!(upstream.bookings_of(&body).len(), 1);
}

async fn the_first_request_of_a_system_is_believed(case: &Case) {
    let upstream = unverified(case).await;
    let service = start(quick(case.api(&upstream))).await;
    let (key, body) = fail_and_recover(case, &upstream, &service, vec![Status(500)]).await;
    service.post(&key, &body).await.expect_created();
}

async fn a_cancelled_reservation_still_counts_as_confirmed(case: &Case) {
    let upstream = blind(case).await;
    let service = start(quick(case.api(&upstream))).await;
    let cancel =
        format!("reservations cancel {} --here-only --reason r", book(case, &service).await);
    run(case.jobs(&upstream), &cancel).await.expect_success();
    let (key, body) = fail_and_recover(case, &upstream, &service, vec![Book, Status(500)]).await;
    service.post(&key, &body).await.expect_problem(409, "outcome-unknown");
}

async fn a_request_without_a_call_in_doubt_is_sent_refused_and_released(case: &Case) {
    let upstream = blind(case).await;
    let service = start(case.api(&upstream)).await;
    book(case, &service).await;
    let sold_out = case.body();
    upstream.on_post(&sold_out, [vec![Refuse(409, "sold out")]]);
    service.post(&case.key(), &sold_out).await.expect_problem(422, "booking-rejected");

    upstream.close().await;
    let (key, body) = (case.key(), case.body());
    service.post(&key, &body).prefer("respond-async").await;
    service.terminate();
    service.wait_for_exit().await;
    upstream.open().await;
    case.expire_leases().await;
    run(case.jobs(&upstream), RELEASE).await.expect_success();
    assert_eq!(upstream.bookings_of(&body).len(), 1);

    let service = start(quick(case.api(&upstream))).await;
    let (key, _) = fail_and_recover(case, &upstream, &service, vec![Status(500)]).await;
    let release = format!("keys release {key} --force --reason searched");
    run(case.jobs(&upstream), &release).await.expect_success();
    case.database
        .execute("UPDATE idempotency_key SET next_look_at_ms = 1 WHERE state = 'released'")
        .await;
    run(case.jobs(&upstream), RELEASE).await.expect_success();
    assert_eq!(count_keys(case, "state = 'released' AND next_look_at_ms IS NULL").await, 1);
}

async fn a_new_booking_is_looked_up_before_staff_delete_it(case: &Case) {
    let upstream = unverified(case).await;
    let service = start(case.api(&upstream)).await;
    let id = book(case, &service).await;
    until_verified(case).await;
    upstream.edit(&id, |booking| booking.cancelled = true);
    case.age_reservations().await;
    expect_belief(&start(case.api(&upstream)).await, &id).await;
}

async fn the_first_denial_after_an_upgrade_is_believed(case: &Case) {
    let upstream = case.upstream().await;
    let service = start(case.api(&upstream)).await;
    let ids = [book(case, &service).await, book(case, &service).await];
    upstream.edit(&ids[1], |booking| booking.cancelled = true);
    case.age_reservations().await;
    unverified(case).await;
    expect_belief(&start(case.api(&upstream)).await, &ids[1]).await;
    until_verified(case).await;
}

async fn a_hundred_bookings_cost_one_lookup(case: &Case) {
    let upstream = unverified(case).await;
    let service = start(case.api(&upstream)).await;
    together((0..100).map(|_| book(case, &service))).await;
    until_verified(case).await;
    book(case, &start(case.api(&upstream)).await).await;
    assert_eq!(upstream.requests("GET").len(), 1);
}

async fn a_system_that_finds_nothing_gets_few_lookups(case: &Case) {
    let upstream = blind(case).await;
    let service = start(case.api(&upstream)).await;
    let began = std::time::Instant::now();
    for _ in 0..40 {
        book(case, &service).await;
    }
    wait_for_log(&service, "not by the system's own id").await;
    let lookups = upstream.requests("GET").len();
    let samples = [0, 3, 12, 39, 99].iter().filter(|at_s| **at_s <= began.elapsed().as_secs());
    assert!(lookups <= samples.count() * 5, "{lookups}");
}

async fn a_lookup_that_lags_is_repeated(case: &Case) {
    let upstream = unverified(case).await;
    upstream.on_lookup([vec![Absent(404)], vec![Answer]]);
    let service = start(case.api(&upstream)).await;
    book(case, &service).await;
    until_verified(case).await;
    assert!(!service.log().contains("own id"), "{}", service.log());
}

async fn a_lookup_at_another_origin_verifies_nothing(case: &Case) {
    let upstream = blind(case).await;
    let service = start(case.api(&upstream)).await;
    let id = book(case, &service).await;
    service.kill_9();
    upstream.on_lookup([vec![Answer]]);
    let (url, _proxy) = second_name(case).await;
    let said =
        run(case.jobs(&upstream).set("BOOKING_URL", url), &format!("keys lookup {id}")).await;
    assert!(said.stdout.starts_with("booked as"), "{said:?}");
    assert_eq!(case.database.number("SELECT count(*) AS n FROM origin_period").await, 0);
}

/// Books in the system of a server that starts now, and returns once a lookup has found that booking.
async fn move_and_book(case: &Case, upstream: &Upstream) -> (Service, String) {
    let service = start(quick(case.api(upstream)).set("ABSENT_AFTER", "1ms")).await;
    let id = book(case, &service).await;
    assert_eq!(service.get(&format!("/reservations/{id}/booking")).await.status, 200);
    (service, id)
}

async fn after_a_move_an_old_reservation_is_not_cancelled_by_a_denial(case: &Case) {
    let (old, new) = (unverified(case).await, unverified(case).await);
    let (_, earlier) = move_and_book(case, &old).await;
    let (service, later) = move_and_book(case, &new).await;
    expect_disbelief(&service, &earlier).await;
    wait_for_log(&service, "Cancel such a booking in the old system").await;
    new.edit(&later, |booking| booking.cancelled = true);
    expect_belief(&service, &later).await;

    let cancel = format!("reservations cancel {earlier} --here-only --reason moved");
    run(case.jobs(&new), &cancel).await.expect_success();
}

/// Leaves a parked key and a newer reservation at an old system, and starts a server at the `new`
/// one. Returns that server, the key with its body, and the id of the reservation.
async fn park_and_move(case: &Case, new: &Upstream) -> (Service, (String, Value), String) {
    let old = unverified(case).await;
    let service = start(quick(case.api(&old))).await;
    let (key, body) = (case.key(), case.body());
    old.on_post(&body, [vec![Page(504)]]);
    service.post(&key, &body).await.expect_problem(503, "outcome-pending");
    let earlier = book(case, &service).await;
    service.kill_9();
    run(case.jobs(&old), "keys park --reason move").await.expect_success();
    case.end_in_flight_window("state = 'outcome_unknown'").await;
    (start(quick(case.api(new)).set("ABSENT_AFTER", "1ms")).await, (key, body), earlier)
}

async fn a_key_that_books_after_the_move_says_nothing_about_older_bookings(case: &Case) {
    let new = unverified(case).await;
    let (service, (key, body), earlier) = park_and_move(case, &new).await;
    run(case.jobs(&new), &format!("keys release {key} --reason r")).await.expect_success();
    let id = service.post(&key, &body).await.expect_reserved().id();
    assert_eq!(service.get(&format!("/reservations/{id}/booking")).await.status, 200);
    expect_disbelief(&service, &earlier).await;
    new.edit(&id, |booking| booking.cancelled = true);
    expect_belief(&service, &id).await;
}

async fn a_key_that_books_after_the_move_counts_as_confirmed_there(case: &Case) {
    let new = blind(case).await;
    let (service, (key, body), _) = park_and_move(case, &new).await;
    run(case.jobs(&new), &format!("keys release {key} --reason r")).await.expect_success();
    service.post(&key, &body).await.expect_reserved();
    let (key, body) = fail_and_recover(case, &new, &service, vec![Book, Status(500)]).await;
    service.post(&key, &body).await.expect_problem(409, "outcome-unknown");
}

async fn a_booking_that_an_operator_found_in_the_old_system_stays_there(case: &Case) {
    let new = unverified(case).await;
    let (service, (key, body), _) = park_and_move(case, &new).await;
    let resolve = format!("keys resolve {key} --booking-id OLD-1 --force --reason old");
    run(case.jobs(&new), &resolve).await.expect_success();
    let (service, id) = (&service, service.post(&key, &body).await.id());
    let later = book(case, service).await;
    assert_eq!(service.get(&format!("/reservations/{later}/booking")).await.status, 200);
    expect_disbelief(service, &id).await;
}

async fn the_system_before_the_last_does_not_speak_for_the_one_between(case: &Case) {
    let (first, second) = (unverified(case).await, unverified(case).await);
    let (_, oldest) = move_and_book(case, &first).await;
    let (_, between) = move_and_book(case, &second).await;
    let (service, _) = move_and_book(case, &first).await;
    service.delete(&oldest).until_final().await.expect_no_content();
    expect_disbelief(&service, &between).await;
}

async fn a_new_name_of_the_same_system_is_believed(case: &Case) {
    let upstream = unverified(case).await;
    let (service, _) = move_and_book(case, &upstream).await;
    let deleted = book(case, &service).await;
    upstream.edit(&deleted, |booking| booking.cancelled = true);
    let (url, _proxy) = second_name(case).await;
    case.age_reservations().await;
    let renamed = start(case.api(&upstream).set("BOOKING_URL", url)).await;
    expect_belief(&renamed, &deleted).await;
}

async fn a_mapping_whose_search_finds_nothing_cancels_nothing(case: &Case) {
    unverified(case).await;
    let rooms = Rooms::start().await;
    rooms.state().search = Some(Vec::new());
    rooms.on("POST", ScriptedAction::Set(json!({"state": "booked"})));
    let service = start(rooms.program(case, "api")).await;
    let body = json!({"item_code": "ROOM", "quantity": 1, "reserved_by": "hanako"});
    let id = service.post(&case.key(), &body).await.expect_reserved().id();
    case.age_reservations().await;
    expect_no_cancellation(&service, &id).await;
}

/// The cancellation deletes the only booking, so no later lookup could find one.
async fn the_search_before_a_mapped_cancellation_counts(case: &Case) {
    let rooms = Rooms::start().await;
    rooms.on("POST", ScriptedAction::Set(json!({"state": "booked"})));
    let body = json!({"item_code": "ROOM", "quantity": 1, "reserved_by": "hanako"});
    let id = start(rooms.program(case, "api")).await.post(&case.key(), &body).await.id();
    unverified(case).await;
    case.age_reservations().await;
    rooms.on("DELETE", ScriptedAction::Set(json!({"state": "deleted"})));
    start(rooms.program(case, "api")).await.delete(&id).until_final().await.expect_no_content();
    assert_eq!(case.database.number("SELECT count(found_in_ms) AS n FROM origin_period").await, 1);
}

async fn a_new_octo_supplier_cancels_nothing(case: &Case) {
    unverified(case).await;
    let (old, new) =
        (Supplier::start(case, SYSTEMS[1]).await, Supplier::start(case, SYSTEMS[1]).await);
    let body = json!({"item_code": "ROOM-101", "quantity": 1, "reserved_by": "hanako"});
    let id = start(old.api(case)).await.settle(&case.key(), &body).await.expect_reserved().id();
    case.age_reservations().await;
    let service = start(new.api(case)).await;
    assert_ne!(service.delete(&id).await.status, 204);
    assert_eq!(service.reservation(&id).await.json()["status"], "confirmed");
}
