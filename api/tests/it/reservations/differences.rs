//! A booking system may book other values than we ask for. The reservation then shows them in
//! `differences`.

use crate::support::appointment::{Appointment, at};
use crate::support::prelude::*;

tests!(both [
    a_creation_reports_what_was_booked_instead,
    an_adjusted_change_ends_and_reports_the_difference,
    a_refresh_ends_a_difference,
    a_difference_outlasts_an_erasure_but_not_a_change_by_an_old_process,
] sqlite [
    an_order_with_a_202_sees_the_difference,
    a_recorded_value_stays_until_a_change_ends_it,
    a_time_that_the_system_chooses_is_no_edit,
    any_other_note_is_a_difference,
    gos_zero_time_is_no_time,
    an_ignored_move_is_refused_although_a_difference_is_recorded,
    an_adjustment_ends_a_change_without_lookups,
    a_recorded_value_is_the_old_one_without_lookups,
    a_change_that_is_adjusted_later_ends_after_the_window,
]);

fn until_ten() -> Value {
    json!({"ends_at": at("10:00")})
}

/// The system books until 10:00, whatever we ask for.
async fn book_until_ten(case: &Case, fields: Value) -> Appointment<'_> {
    let booked = Appointment::book_with(case, fields, Showing(until_ten())).await;
    booked.staff_set(until_ten());
    booked
}

async fn a_creation_reports_what_was_booked_instead(case: &Case) {
    let booked = book_until_ten(case, json!({})).await;
    let created = booked.created.json();
    assert_eq!((&created["ends_at"], &created["differences"]), (&json!(at("09:15")), &until_ten()));
    booked.service.reservation(&booked.id).await.expect_same_reservation(&booked.created);
    assert_eq!(booked.service.get("/reservations").await.json()["items"][0], created);
    let shown = case.program("jobs").arguments(["reservations", "show", &booked.id]).run().await;
    assert!(shown.expect_success().stdout.contains(&until_ten().to_string()), "{shown:?}");
}

async fn an_order_with_a_202_sees_the_difference(case: &Case) {
    let (upstream, service) = case.start_service().await;
    let body = changed(&case.body(), json!({"client_reference": "17"}));
    upstream.on_post(&body, [vec![Showing(json!({"quantity": 4}))]]);
    let ensure = service.request("POST", "/reservations/ensure").json(&body);
    let accepted = ensure.clone().prefer("respond-async").await;
    assert_eq!(accepted.status, 202);
    let polled = eventually("it is booked", async || {
        Some(service.reservation(&accepted.id()).await.json())
            .filter(|it| it["status"] == "confirmed")
    });
    assert_eq!(polled.await["differences"], json!({"quantity": 4}));
    assert_eq!(ensure.await.json()["differences"], json!({"quantity": 4}));
}

async fn an_adjusted_change_ends_and_reports_the_difference(case: &Case) {
    for (change, differences) in [
        (
            json!({"starts_at": at("14:00"), "ends_at": at("14:15")}),
            json!({"ends_at": at("15:00")}),
        ),
        (json!({"starts_at": "2031-07-01T08:00:30Z"}), json!({"starts_at": at("08:00")})),
        (json!({"quantity": 2, "ends_at": null}), json!({"ends_at": at("09:15")})),
        (json!({"ends_at": at("11:00")}), json!({"ends_at": null})),
    ] {
        let booked = Appointment::book(case).await;
        let mut shown = change.clone();
        shown.as_object_mut().unwrap().extend(differences.as_object().unwrap().clone());
        booked.upstream.on_change([vec![Showing(shown)], vec![Answer]]);
        let patch = booked.service.patch(&booked.id, &case.key(), "*", &change);
        let done = patch.clone().await;
        assert_eq!((done.status, &done.json()["differences"]), (200, &differences), "{done:?}");
        for (name, value) in change.as_object().unwrap() {
            assert_eq!(&done.json()[name], value);
        }
        booked.service.reservation(&booked.id).await.expect_same_reservation(&done);
        booked.service.delete(&booked.id).await.expect_no_content();
        patch.await.expect_replay_of(&done);
    }
}

async fn a_recorded_value_stays_until_a_change_ends_it(case: &Case) {
    let booked = book_until_ten(case, json!({})).await;
    // The response does not show the end, so the difference stays.
    booked.upstream.on_change([vec![Showing(json!({}))], vec![Answer]]);
    let repeated = json!({"note": "aisle", "ends_at": at("09:15")});
    assert_eq!(booked.change(repeated.clone()).await["differences"], until_ten());
    booked.staff_set(json!({"note": "aisle"}));
    assert_eq!(booked.change(repeated).await.get("differences"), None);
}

async fn an_ignored_move_is_refused_although_a_difference_is_recorded(case: &Case) {
    let booked = book_until_ten(case, json!({})).await;
    let old = json!({"starts_at": at("09:00"), "ends_at": at("10:00")});
    booked.upstream.on_change([booked.showing(old)]);
    let moved = json!({"starts_at": at("14:00"), "ends_at": at("14:15")});
    let patch = booked.service.patch(&booked.id, &case.key(), "*", &moved);
    patch.clone().await.expect_problem(503, "outcome-pending");
    let end_window = "UPDATE idempotency_key SET maybe_sent_until_ms = 1, next_look_at_ms = 1 \
         WHERE state = 'outcome_unknown'";
    case.database.execute(end_window).await;
    patch.until_final().await.expect_problem(422, "booking-rejected");
}

async fn a_time_that_the_system_chooses_is_no_edit(case: &Case) {
    let booked = book_until_ten(case, json!({"ends_at": null})).await;
    assert_eq!(booked.created.json()["differences"], until_ten());
    assert_eq!(booked.refresh("").await.json()["result"], "same");
}

async fn gos_zero_time_is_no_time(case: &Case) {
    let zero = json!({"ends_at": "0001-01-01T00:00:00Z"});
    let booked =
        Appointment::book_with(case, json!({"ends_at": null}), Showing(zero.clone())).await;
    assert_eq!(booked.created.json().get("differences"), None);
    booked.staff_set(changed(&zero, json!({"quantity": 3})));
    let followed = booked.refresh("?follow=changes").await.json();
    assert_eq!(followed["differences"], json!(["quantity"]), "{followed}");

    let creation = booked.service.post(&case.key(), &changed(&case.body(), zero)).await;
    for reply in [creation, booked.patch(json!({"starts_at": "0001-01-01T00:00:00Z"})).await] {
        assert!(reply.expect_problem(400, "request-invalid").text().contains("unset time"));
    }
}

async fn a_refresh_ends_a_difference(case: &Case) {
    let booked = book_until_ten(case, json!({})).await;
    let refreshed = booked.refresh("").await.json();
    assert_eq!(refreshed["result"], "differs");
    assert_eq!(refreshed["reservation"]["differences"], until_ten());
    booked.staff_set(json!({"ends_at": at("09:15")}));
    let refreshed = booked.refresh("").await.json();
    assert_eq!(refreshed["result"], "same");
    assert_eq!(refreshed["reservation"].get("differences"), None);

    let booked = book_until_ten(case, json!({})).await;
    let followed = booked.refresh("?follow=changes").await.json()["reservation"].take();
    assert_eq!((&followed["ends_at"], followed.get("differences")), (&json!(at("10:00")), None));
}

async fn any_other_note_is_a_difference(case: &Case) {
    let booked = Appointment::book(case).await;
    for (quantity, shown, differences) in [
        (2, "window", json!({"note": true})),
        (3, "window", json!({"note": true})),
        (4, "ais", json!({"note": true})),
        (5, "aisle 5", Value::Null),
    ] {
        booked.upstream.on_change([vec![Showing(json!({"quantity": quantity, "note": shown}))]]);
        let change = json!({"quantity": quantity, "note": format!("aisle {quantity}")});
        assert_eq!(booked.change(change).await["differences"], differences);
    }
    assert_eq!(case.database.rows_with("window").await, 1, "only the key of the creation has it");
}

async fn a_difference_outlasts_an_erasure_but_not_a_change_by_an_old_process(case: &Case) {
    let booked = book_until_ten(case, json!({})).await;
    let erase = ["person", "erase", "--reservation", &booked.id, "--reason", "asked"];
    case.jobs(&booked.upstream).arguments(erase).run().await.expect_success();
    let erased = booked.read().await;
    assert_eq!((&erased["note"], &erased["differences"]), (&Value::Null, &until_ten()));

    case.database.execute("UPDATE reservation SET version = version + 1").await;
    assert_eq!(booked.read().await.get("differences"), None);
}

async fn an_adjustment_ends_a_change_without_lookups(case: &Case) {
    let upstream = case.upstream_with(true, false).await;
    let service = case.api(&upstream).start().await;
    let id = service.post(&case.key(), &case.body()).await.id();
    upstream.on_change([vec![Showing(json!({"quantity": 6}))]]);
    let done = service.patch(&id, &case.key(), "*", &json!({"quantity": 5})).await;
    assert_eq!(done.json()["differences"], json!({"quantity": 6}), "{done:?}");
}

/// The system adds 45 minutes, so the new end is booked as the reservation's old one.
async fn a_recorded_value_is_the_old_one_without_lookups(case: &Case) {
    let (settings, old) = ([("BOOKING_LOOKUP", "false")], json!({"ends_at": at("09:15")}));
    let early = json!({"starts_at": at("08:00")});
    let booked = Appointment::book_under(case, &settings, early, Showing(until_ten())).await;
    booked.upstream.on_change([booked.showing(old.clone())]);
    assert_eq!(booked.change(json!({"ends_at": at("08:30")})).await["differences"], old);
}

/// The responses show the old values, and only a lookup shows what the system has made of the change.
async fn a_change_that_is_adjusted_later_ends_after_the_window(case: &Case) {
    let (upstream, service) = case.start_service().await;
    let id = service.post(&case.key(), &case.body()).await.id();
    upstream.on_change([vec![Showing(json!({"quantity": 1}))]]);
    let patch = service.patch(&id, &case.key(), "*", &json!({"quantity": 5}));
    patch.clone().await.expect_problem(503, "outcome-pending");
    upstream.on_lookup([vec![Showing(json!({"quantity": 6}))]]);
    let end_window = "UPDATE idempotency_key SET maybe_sent_until_ms = 1, next_look_at_ms = 1 \
         WHERE state = 'outcome_unknown'";
    case.database.execute(end_window).await;
    let done = patch.until_final().await;
    assert_eq!(done.json()["differences"], json!({"quantity": 6}), "{done:?}");
}
