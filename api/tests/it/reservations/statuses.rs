//! Every operation reads the `status` of a booking through one table.

use crate::support::appointment::Appointment;
use crate::support::prelude::*;

tests!(both [
    a_cancellation_ends_once_its_word_is_declared,
    a_refusal_after_a_lost_call_counts_if_the_unknown_word_was_there_before,
] sqlite [
    a_word_of_the_table_means_the_same_everywhere,
    an_unknown_word_neither_confirms_nor_ends,
    no_response_with_an_unknown_word_cancels,
    a_refusal_after_a_lost_call_does_not_outweigh_an_unknown_word,
    only_a_booking_has_a_status,
    a_410_with_our_reference_is_an_ended_booking,
    a_redefined_word_stops_the_start,
]);

const DECLARED: (&str, &str) = ("BOOKING_STATUSES", "checked_in=confirmed,9=cancelled");
const QUICK: [(&str, &str); 2] = [("ANSWER_WITHIN", "3s"), ("BOOKING_TIMEOUT", "3s")];

async fn ticket(booked: &Appointment<'_>) -> Value {
    booked.service.get(&format!("/reservations/{}/booking", booked.id)).await.json()
}

fn created(status: &Value) -> Step {
    Raw(201, "application/json", &[], json!({"booking_id": "BK-1", "status": status}).to_string())
}

async fn a_word_of_the_table_means_the_same_everywhere(case: &Case) {
    for (active, ended) in [(json!("paid"), json!("voided")), (json!("Checked_In"), json!(9))] {
        let booked = Appointment::book_under(case, &[DECLARED], json!({}), Answer).await;
        let (confirmed, refused) = (case.body(), case.body());
        booked.upstream.on_post(&confirmed, [vec![created(&active)]]);
        booked.upstream.on_post(&refused, [vec![created(&ended)]]);
        booked.service.post(&case.key(), &confirmed).await.expect_created();
        booked.service.post(&case.key(), &refused).await.expect_problem(422, "booking-rejected");

        booked.staff_set(json!({"status": active}));
        assert_eq!(ticket(&booked).await["status"], "confirmed");
        assert_eq!(booked.refresh("").await.json()["result"], "same");
        booked.staff_set(json!({"status": ended}));
        assert_eq!(ticket(&booked).await["status"], "cancelled");
        booked.patch(json!({"quantity": 2})).await.expect_problem(422, "booking-rejected");
        assert_eq!(booked.refresh("").await.json()["result"], "cancelled");
    }
}

async fn an_unknown_word_neither_confirms_nor_ends(case: &Case) {
    let booked = Appointment::book(case).await;
    booked.staff_set(json!({"status": "checked_in", "details": {"code": "7"}}));
    let shown = ticket(&booked).await;
    assert_eq!((&shown["status"], &shown["details"]), (&json!("unknown"), &json!({"code": "7"})));
    let refreshed = booked.refresh("").await.json();
    assert_eq!(
        (&refreshed["result"], &refreshed["differences"]),
        (&json!("differs"), &json!(["status"]))
    );
    booked.staff_set(json!({"quantity": 3}));
    assert_eq!(booked.refresh("?follow=changes").await.json()["reservation"]["quantity"], 3);
    booked.change(json!({"quantity": 2})).await;
}

/// The scheduler is a process of its own, which starts before the word is declared.
async fn a_cancellation_ends_once_its_word_is_declared(case: &Case) {
    let settings = [QUICK[0], QUICK[1], ("SCHEDULER", "off")];
    let booked = Appointment::book_under(case, &settings, json!({}), Answer).await;
    let scheduler = case.jobs(&booked.upstream).spawn();
    eventually("it runs", async || scheduler.output().contains("scheduler runs").then_some(()))
        .await;
    booked.upstream.on_change([vec![Status(502)], vec![Absent(404)]]);
    booked.upstream.on_lookup([vec![Answer], booked.showing(json!({"status": "inactive"}))]);
    booked.service.delete(&booked.id).await.expect_problem(503, "outcome-pending");
    let names_both = |text: &str| text.contains("inactive") && text.contains("BOOKING_STATUSES");
    assert!(booked.service.log().lines().any(names_both));
    let open = "SELECT reference AS name FROM idempotency_key WHERE state <> 'completed'";
    let reference = case.database.texts(open).await.remove(0);
    eventually("the operator sees the word", async || {
        let shown = case.jobs(&booked.upstream).arguments(["keys", "show", &reference]).run().await;
        names_both(&shown.stdout).then_some(())
    })
    .await;

    let declared = case.api(&booked.upstream).set("BOOKING_STATUSES", "inactive=cancelled");
    let _server = declared.set("SCHEDULER", "off").start().await;
    booked.settle_after_the_window().await;
    assert_eq!(booked.read().await["status"], "cancelled");
}

async fn no_response_with_an_unknown_word_cancels(case: &Case) {
    for lookups in ["true", "false"] {
        let settings = [QUICK[0], QUICK[1], ("BOOKING_LOOKUP", lookups)];
        let booked = Appointment::book_under(case, &settings, json!({}), Answer).await;
        let failed = booked.showing(json!({"status": "cancellation_failed"}));
        booked.upstream.on_change([failed.clone()]);
        booked.upstream.on_lookup([vec![Answer], vec![Status(500)], failed]);
        booked.service.delete(&booked.id).await.expect_problem(503, "outcome-pending");
        assert!(booked.service.log().contains("cancellation_failed"));
        booked.service.kill_9();
    }
}

async fn a_refusal_after_a_lost_call_does_not_outweigh_an_unknown_word(case: &Case) {
    let booked = Appointment::book_under(case, &QUICK, json!({}), Answer).await;
    booked.staff_set(json!({"status": "InHouse"}));
    booked.upstream.on_lookup([vec![Answer], booked.showing(json!({"status": "inactive"}))]);
    booked.upstream.on_change([vec![Status(502)], vec![Status(409)]]);
    booked.service.delete(&booked.id).await.expect_problem(503, "outcome-pending");
    let is_due = "UPDATE idempotency_key SET maybe_sent_until_ms = 1, next_look_at_ms = 1 \
         WHERE state = 'outcome_unknown'";
    let enough = booked.calls()[2] + 4;
    eventually("the job repeats the cancellation after the window", async || {
        case.database.execute(is_due).await;
        let completed = "SELECT count(*) AS n FROM idempotency_key WHERE state = 'completed'";
        assert_eq!(case.database.number(completed).await, 1);
        (booked.calls()[2] >= enough).then_some(())
    })
    .await;
}

async fn a_refusal_after_a_lost_call_counts_if_the_unknown_word_was_there_before(case: &Case) {
    let settings = [QUICK[0], QUICK[1], ("SCHEDULER", "off")];
    let booked = Appointment::book_under(case, &settings, json!({}), Answer).await;
    booked.staff_set(json!({"status": "InHouse"}));
    booked.upstream.on_change([vec![Status(502)], vec![Status(422)]]);
    booked.service.delete(&booked.id).await.expect_problem(503, "outcome-pending");
    case.wait_for_workers().await;
    case.end_in_flight_window("state = 'in_progress'").await;
    booked.service.delete(&booked.id).await.expect_problem(422, "booking-rejected");
    booked.upstream.on_change([]);
    booked.change(json!({"quantity": 2})).await;
}

async fn only_a_booking_has_a_status(case: &Case) {
    let booked = Appointment::book(case).await;
    let body = |status| json!({"status": status, "reference": booked.id}).to_string();
    booked
        .upstream
        .on_lookup([vec![Raw(404, "application/json", &[], body("deleted"))], vec![Answer]]);
    assert_eq!(booked.refresh("").await.json()["result"], "not_found");
    booked.upstream.on_change([vec![Book, Raw(200, "application/json", &[], body("ok"))]]);
    booked.service.delete(&booked.id).await.expect_no_content();
}

async fn a_410_with_our_reference_is_an_ended_booking(case: &Case) {
    let booked = Appointment::book(case).await;
    booked.upstream.on_lookup([vec![Status(410)], vec![Absent(410)]]);
    booked.service.delete(&booked.id).await.expect_problem(503, "booking-system-unavailable");
    assert_eq!(ticket(&booked).await["status"], "cancelled");
    booked.patch(json!({"quantity": 2})).await.expect_problem(422, "booking-rejected");
    booked.service.delete(&booked.id).await.expect_no_content();

    // A creation whose booking has ended is not sent again.
    booked.service.kill_9();
    let upstream = Upstream::start(false, true).await;
    let service = case.api(&upstream).set(QUICK[1].0, QUICK[1].1).start().await;
    let body = case.body();
    upstream.on_post(&body, [vec![Status(502)], vec![Answer]]);
    upstream.on_lookup([vec![Absent(410)]]);
    service.settle(&case.key(), &body).await.expect_problem(422, "booking-rejected");
    assert_eq!(upstream.posts(&body).len(), 1);
}

async fn a_redefined_word_stops_the_start(case: &Case) {
    let exit = case.program("api").set("BOOKING_STATUSES", "paid=cancelled").run().await;
    assert!(exit.status != Some(0) && exit.stderr.contains("--booking-statuses"), "{exit:?}");
    assert!(exit.stderr.contains("another meaning"), "{exit:?}");
}
