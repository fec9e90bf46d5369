//! With our own protocol, a lookup precedes each change and cancellation, and follows a `DELETE`
//! whose response does not show the booking as ended.

use crate::support::appointment::{Appointment, at};
use crate::support::prelude::*;
use tokio::task::JoinHandle;

tests!(both [
    a_lookup_from_before_a_crash_still_counts,
] sqlite [
    a_change_costs_one_lookup_and_a_cancellation_one_or_two,
    nothing_is_sent_if_the_lookup_shows_another_guests_booking,
    a_success_that_cancels_nothing_gets_no_204,
    a_failed_lookup_does_not_outweigh_one_that_showed_the_booking,
    a_404_for_a_booking_that_was_just_found_gets_no_204,
    a_lookup_ends_a_cancellation_that_gets_202_or_500,
    a_lookup_ends_the_release_jobs_cancellation_in_one_attempt,
    a_failed_job_gets_no_204,
    a_failed_or_cached_lookup_does_not_block_a_successful_cancellation,
    a_system_whose_404_is_bare_still_changes_and_cancels,
    a_200_that_shows_the_booking_as_confirmed_needs_a_lookup,
    a_refused_cancellation_of_a_deleted_booking_gets_204,
    a_call_that_hits_a_rate_limit_is_repeated_without_another,
    no_change_is_sent_to_a_booking_that_is_gone,
    a_booking_that_staff_have_cancelled_needs_no_call,
    a_change_does_not_move_back_what_staff_have_moved,
    a_time_that_staff_have_added_is_not_erased,
    a_lookup_that_may_lag_behind_our_change_refuses_nothing,
    an_edit_refuses_no_change_whose_call_is_in_doubt,
    a_change_in_doubt_ends_without_undoing_an_edit,
    a_cut_fraction_blocks_nothing,
    an_unreadable_time_counts_as_different,
]);

fn no_content() -> Vec<Step> {
    vec![Raw(204, "text/plain", &[], String::new())]
}

/// A change of one end of the period, which staff's edit of the other end stands in the way of.
fn later_start() -> Value {
    json!({"starts_at": at("09:05")})
}

/// Waits until the worker has begun another round of calls, and so has not believed the first.
async fn expect_unfinished(booked: &Appointment<'_>, request: &JoinHandle<Reply>) {
    let enough = booked.calls()[0] + 3;
    let goes_on = async || (request.is_finished() || booked.calls()[0] >= enough).then_some(());
    eventually("the worker looks again", goes_on).await;
    assert!(!request.is_finished(), "the request has a response after {:?}", booked.calls());
}

async fn cancel_in_vain(booked: &Appointment<'_>) -> JoinHandle<Reply> {
    let request = booked.service.delete(&booked.id).in_flight();
    expect_unfinished(booked, &request).await;
    assert_eq!(booked.read().await["status"], "confirmed");
    request
}

/// Lets the booking system work again, and expects that the cancellation then ends the booking.
async fn repair(booked: &Appointment<'_>, request: JoinHandle<Reply>) {
    booked.upstream.on_change([vec![Answer]]);
    booked.upstream.on_lookup([vec![Answer]]);
    request.await.unwrap().expect_no_content();
    assert!(booked.upstream.bookings()[0].cancelled);
}

fn expect_refusal(reply: &Reply, words: &[&str]) {
    reply.expect_problem(422, "booking-rejected");
    assert!(words.iter().all(|word| reply.text().contains(word)), "{reply:?}");
}

async fn a_change_costs_one_lookup_and_a_cancellation_one_or_two(case: &Case) {
    let booked = Appointment::book(case).await;
    booked.change(json!({"quantity": 2})).await;
    assert_eq!(booked.calls(), [1, 1, 0]);
    booked.service.delete(&booked.id).await.expect_no_content();
    assert_eq!(booked.calls(), [3, 1, 1]);

    let booked = Appointment::book(case).await;
    booked.upstream.on_change([booked.showing(json!({"status": "cancelled"}))]);
    booked.service.delete(&booked.id).await.expect_no_content();
    assert_eq!(booked.calls(), [1, 0, 1]);
}

/// The system reads our UUID as the number 1.
async fn nothing_is_sent_if_the_lookup_shows_another_guests_booking(case: &Case) {
    let booked = Appointment::book(case).await;
    booked.upstream.on_lookup([booked.showing(json!({"booking_id": 1, "reference": case.key()}))]);
    booked.service.delete(&booked.id).await.expect_problem(503, "booking-system-unavailable");
    booked.patch(json!({"quantity": 2})).await.expect_problem(503, "booking-system-unavailable");
    assert_eq!(booked.calls(), [2, 0, 0]);
}

async fn a_success_that_cancels_nothing_gets_no_204(case: &Case) {
    for status in [Value::Null, json!("paid"), json!("checked_in")] {
        let booked = Appointment::book(case).await;
        booked.staff_set(json!({"status": status}));
        booked.upstream.on_change([no_content()]);
        repair(&booked, cancel_in_vain(&booked).await).await;
    }
}

async fn a_failed_lookup_does_not_outweigh_one_that_showed_the_booking(case: &Case) {
    let booked = Appointment::book(case).await;
    booked.upstream.on_change([no_content()]);
    booked.upstream.on_lookup([Answer, Answer, Answer, Status(500), Answer].map(|step| vec![step]));
    let request = cancel_in_vain(&booked).await;
    expect_unfinished(&booked, &request).await;
    repair(&booked, request).await;
}

async fn a_404_for_a_booking_that_was_just_found_gets_no_204(case: &Case) {
    let booked = Appointment::book(case).await;
    booked.upstream.on_change([vec![Absent(404)]]);
    booked.upstream.on_lookup([Answer, Status(500), Status(500), Answer].map(|step| vec![step]));
    repair(&booked, cancel_in_vain(&booked).await).await;
}

async fn a_lookup_ends_a_cancellation_that_gets_202_or_500(case: &Case) {
    for status in [202, 500] {
        let booked = Appointment::book(case).await;
        booked.upstream.on_change([vec![Book, Status(status)]]);
        booked.service.delete(&booked.id).await.expect_no_content();
        assert_eq!(booked.calls(), [2, 0, 1]);
    }
}

async fn a_lookup_ends_the_release_jobs_cancellation_in_one_attempt(case: &Case) {
    let booked = Appointment::book(case).await;
    booked.upstream.on_change([vec![Silence], vec![Book, Status(500)]]);
    let _lost = booked.service.delete(&booked.id).send().await.unwrap();
    eventually("the DELETE arrives", async || (booked.calls()[2] == 1).then_some(())).await;
    booked.service.kill_9();
    case.expire_leases().await;
    booked.service.restart().await;
    let is_cancelled = async || (booked.read().await["status"] == "cancelled").then_some(());
    eventually("the job cancels it", is_cancelled).await;
    assert_eq!(case.database.number("SELECT max(attempt) AS n FROM idempotency_key").await, 2);
}

async fn a_failed_job_gets_no_204(case: &Case) {
    let booked = Appointment::book(case).await;
    booked.upstream.on_change([vec![Status(202)]]);
    booked.upstream.on_lookup([vec![Answer], booked.showing(json!({"status": "cancel_failed"}))]);
    repair(&booked, cancel_in_vain(&booked).await).await;
}

async fn a_lookup_from_before_a_crash_still_counts(case: &Case) {
    let booked = Appointment::book(case).await;
    booked.upstream.on_change([vec![Silence], no_content()]);
    let _lost = booked.service.delete(&booked.id).send().await.unwrap();
    eventually("the DELETE arrives", async || (booked.calls()[2] == 1).then_some(())).await;
    booked.service.kill_9();
    booked.upstream.on_lookup([vec![Absent(404)]]);
    case.expire_leases().await;
    booked.service.restart().await;
    booked.service.delete(&booked.id).until_final().await.expect_no_content();
    assert_eq!(booked.calls(), [2, 0, 1]);
}

async fn a_failed_or_cached_lookup_does_not_block_a_successful_cancellation(case: &Case) {
    for is_cached in [false, true] {
        let booked = Appointment::book(case).await;
        let copy = json!({"booking_id": "1", "reference": booked.id}).to_string();
        let cached = Raw(200, "application/json", &[("Age", "30")], copy);
        booked.upstream.on_lookup([vec![Answer], vec![if is_cached { cached } else { Page(502) }]]);
        booked.service.delete(&booked.id).await.expect_no_content();
        assert_eq!(booked.calls(), [2, 0, 1]);
    }
}

async fn a_system_whose_404_is_bare_still_changes_and_cancels(case: &Case) {
    let booked = Appointment::book(case).await;
    booked.change(json!({"quantity": 2})).await;
    booked.upstream.on_lookup([vec![Answer], vec![Status(404)]]);
    booked.service.delete(&booked.id).await.expect_no_content();
    assert_eq!(booked.calls(), [3, 1, 1]);
}

async fn a_200_that_shows_the_booking_as_confirmed_needs_a_lookup(case: &Case) {
    let booked = Appointment::book(case).await;
    booked.upstream.on_change([booked.showing(json!({"status": "confirmed"}))]);
    booked.upstream.on_lookup([Answer, Status(500), Answer].map(|step| vec![step]));
    repair(&booked, cancel_in_vain(&booked).await).await;
}

async fn a_refused_cancellation_of_a_deleted_booking_gets_204(case: &Case) {
    let booked = Appointment::book(case).await;
    booked.staff_set(json!({"status": "deleted"}));
    booked.upstream.on_change([vec![Status(409)]]);
    booked.service.delete(&booked.id).await.expect_no_content();
}

async fn a_call_that_hits_a_rate_limit_is_repeated_without_another(case: &Case) {
    let booked = Appointment::book(case).await;
    booked.upstream.on_change([Busy(429, "1"), Answer, Status(503), Answer].map(|it| vec![it]));
    booked.change(json!({"quantity": 2})).await;
    assert_eq!(booked.calls(), [1, 2, 0]);
    booked.upstream.on_lookup([Answer, Status(503), Answer].map(|step| vec![step]));
    booked.service.delete(&booked.id).await.expect_no_content();
    assert_eq!(booked.calls(), [4, 2, 2]);
}

async fn no_change_is_sent_to_a_booking_that_is_gone(case: &Case) {
    let booked = Appointment::book(case).await;
    booked.upstream.on_lookup([booked.showing(json!({"status": "cancelled"})), vec![Absent(404)]]);
    expect_refusal(&booked.patch(json!({"quantity": 2})).await, &["as ended"]);
    booked.patch(json!({"quantity": 2})).await.expect_problem(503, "booking-system-unavailable");
    case.age_reservations().await;
    expect_refusal(&booked.patch(json!({"quantity": 2})).await, &["does not have it"]);
    assert_eq!(booked.calls(), [3, 0, 0]);
}

async fn a_booking_that_staff_have_cancelled_needs_no_call(case: &Case) {
    let booked = Appointment::book(case).await;
    booked.staff_set(json!({"status": "cancelled"}));
    booked.service.delete(&booked.id).await.expect_no_content();
    assert_eq!(booked.calls(), [1, 0, 0]);
}

async fn a_change_does_not_move_back_what_staff_have_moved(case: &Case) {
    let booked = Appointment::book(case).await;
    booked.staff_set(json!({"starts_at": at("14:00"), "ends_at": at("14:15"), "quantity": 3}));
    let partly = booked.patch(json!({"quantity": 1, "starts_at": at("08:00")})).await;
    expect_refusal(&partly, &["another `ends_at` than", "follow=changes", "name `ends_at`"]);
    assert_eq!(booked.calls(), [1, 0, 0]);

    booked.change(json!({"note": "aisle"})).await;
    let shown = booked.booked(&["starts_at", "quantity", "note"]);
    assert_eq!(shown, json!([at("14:00"), 3, "aisle"]));
}

async fn a_time_that_staff_have_added_is_not_erased(case: &Case) {
    let booked = Appointment::book_with(case, json!({"ends_at": null}), Answer).await;
    booked.staff_set(json!({"ends_at": at("10:00")}));
    booked.change(json!({"note": "aisle"})).await;
    assert_eq!(booked.booked(&["ends_at"]), json!([at("10:00")]));
}

async fn a_lookup_that_may_lag_behind_our_change_refuses_nothing(case: &Case) {
    let booked = Appointment::book(case).await;
    booked.change(json!({"ends_at": at("09:30")})).await;
    booked.upstream.on_lookup([booked.showing(json!({"ends_at": at("09:15")}))]);
    let patch = booked.service.patch(&booked.id, &case.key(), "*", &later_start());
    patch.clone().await.expect_problem(503, "booking-system-unavailable");
    booked.upstream.on_lookup([vec![Answer]]);
    assert_eq!(patch.await.status, 200);

    booked.staff_set(json!({"ends_at": at("09:15")}));
    case.age_reservations().await;
    expect_refusal(&booked.patch(json!({"starts_at": at("09:10")})).await, &["`ends_at`"]);
}

/// Sends a change of the start whose call gets 500. Staff move the end during that call.
async fn change_in_doubt(case: &Case, booked: &Appointment<'_>, effect: Step) -> JoinHandle<Reply> {
    booked.upstream.on_change([vec![effect, Barrier("moved"), Status(500)], vec![Answer]]);
    let patch = booked.service.patch(&booked.id, &case.key(), "*", &later_start());
    let request = patch.in_flight();
    eventually("the PATCH arrives", async || (booked.calls()[1] == 1).then_some(())).await;
    booked.staff_set(json!({"ends_at": at("10:00")}));
    booked.upstream.open_barrier("moved");
    request
}

async fn an_edit_refuses_no_change_whose_call_is_in_doubt(case: &Case) {
    let booked = Appointment::book(case).await;
    let request = change_in_doubt(case, &booked, Delay(0)).await;
    expect_unfinished(&booked, &request).await;
    // The call takes effect late.
    booked.staff_set(later_start());
    assert_eq!(request.await.unwrap().status, 200);
    assert_eq!(booked.booked(&["ends_at"]), json!([at("10:00")]));
}

async fn a_change_in_doubt_ends_without_undoing_an_edit(case: &Case) {
    let booked = Appointment::book(case).await;
    let done = change_in_doubt(case, &booked, Book).await.await.unwrap();
    assert_eq!(done.json()["differences"], json!({"ends_at": at("10:00")}), "{done:?}");
    assert_eq!((booked.calls(), booked.booked(&["ends_at"])), ([2, 1, 0], json!([at("10:00")])));

    // After the wait, the old start proves that the call has failed.
    let booked = Appointment::book(case).await;
    booked.upstream.on_change([vec![Silence]]);
    let key = case.key();
    let patch = booked.service.patch(&booked.id, &key, "*", &later_start());
    let _lost = patch.send().await.unwrap();
    eventually("the PATCH arrives", async || (booked.calls()[1] == 1).then_some(())).await;
    booked.service.kill_9();
    booked.staff_set(json!({"ends_at": at("10:00")}));
    case.expire_leases().await;
    booked.service.restart().await;
    eventually("the key is completed", async || {
        case.end_in_flight_window("state = 'outcome_unknown'").await;
        let unsettled = "SELECT count(*) AS n FROM idempotency_key WHERE state <> 'completed'";
        (case.database.number(unsettled).await == 0).then_some(())
    })
    .await;
    expect_refusal(&patch.await, &["`ends_at`"]);
    assert_eq!(booked.calls()[1], 1);
}

async fn a_cut_fraction_blocks_nothing(case: &Case) {
    let exact = json!({"starts_at": "2031-07-01T09:00:00.75Z"});
    let booked = Appointment::book_with(case, exact, Answer).await;
    for cut in ["2031-07-01T18:00:00+09:00", "2031-07-01T09:00:00.000Z"] {
        booked.staff_set(json!({"starts_at": cut, "quantity": "1"}));
        assert_eq!(booked.refresh("").await.json()["result"], "same");
        assert_eq!(booked.change(json!({"note": cut})).await.get("differences"), None);
    }
}

async fn an_unreadable_time_counts_as_different(case: &Case) {
    let booked = Appointment::book(case).await;
    booked.staff_set(json!({"starts_at": "2031-07-01 08:00:00"}));
    for query in ["", "?follow=changes"] {
        let reply = booked.refresh(query).await;
        reply.expect_problem(503, "booking-system-unavailable");
        assert!(reply.text().contains("`starts_at` is not RFC 3339, so a refresh cannot tell"));
    }
    let later_end = booked.patch(json!({"ends_at": at("09:30")})).await;
    expect_refusal(&later_end, &["RFC 3339", "`starts_at`"]);
    booked.staff_set(json!({"quantity": 2}));
    assert_eq!(booked.refresh("").await.json()["differences"], json!(["quantity", "starts_at"]));
    booked.change(json!({"quantity": 1, "starts_at": at("09:00")})).await;
}
