//! What callers get from a mapping after staff have edited a booking in the real json-server.

use crate::support::prelude::*;
use crate::support::real_systems::{Edits, JsonServer};

tests!("needs json-server": both [
    a_change_of_nothing_restores_only_what_it_names,
    a_change_that_sends_nothing_causes_no_wait,
] sqlite [
    a_refresh_causes_no_wait,
    a_move_does_not_erase_an_end_that_staff_have_added,
    a_restoration_whose_response_was_lost_causes_a_wait,
    what_cannot_be_restored_is_refused_before_anything_is_sent,
    a_restoration_that_the_system_ignores_ends_as_a_refusal,
    an_end_that_is_not_read_moves_with_the_start,
    no_change_guesses_a_start_that_is_not_read,
    a_change_keeps_the_time_of_day_on_a_moved_day,
    no_ticket_comes_from_a_search_that_may_lag,
    a_wait_for_the_search_names_both_causes,
    a_move_by_days_keeps_the_local_time_of_day,
    no_end_is_booked_and_read_in_a_zone,
    a_cancellation_needs_no_readable_time,
    a_refusal_counts_although_the_booking_is_pending,
    a_pending_booking_is_not_adopted,
]);

const LAGS: (&str, &str) = ("absent_after = \"5s\"", "absent_after = \"1h\"");
const STATES: (&str, &str) = ("state = \"booked\"", "state = \"= row.state | default('booked')\"");
const ALL_FIELDS: &str = r#"["quantity", "starts_at", "ends_at", "note"]"#;
const ONLY_NOTE: (&str, &str) = (ALL_FIELDS, r#"["note"]"#);

/// A reservation of three places, from 10:00 to 11:00.
struct BookedReservation<'a> {
    case: &'a Case,
    server: JsonServer,
    service: Service,
    id: String,
}

fn at(hour: u8) -> String {
    format!("2031-07-01T{hour:02}:00:00Z")
}

fn request(fields: Value) -> Value {
    let usual = json!({"item_code": "ROOM-101", "quantity": 3, "reserved_by": "taro",
        "starts_at": at(10), "ends_at": at(11)});
    changed(&usual, fields)
}

impl<'a> BookedReservation<'a> {
    async fn with(case: &'a Case, edits: Edits<'_>, fields: Value) -> Self {
        let server = JsonServer::start(case).await;
        let service = server.program(case, "api", edits).set("BOOKING_TIMEOUT", "3s").start().await;
        let id = service.settle(&case.key(), &request(fields)).await.expect_reserved().id();
        Self { case, server, service, id }
    }

    async fn staff_set(&self, fields: Value) {
        self.server.call("PATCH", "/bookings/1", &fields).await;
    }

    async fn row(&self, fields: &[&str]) -> Value {
        let row = self.server.rows().await.remove(0);
        fields.iter().map(|field| row[field].clone()).collect()
    }

    async fn patch(&self, fields: Value) -> Reply {
        self.service.patch(&self.id, &self.case.key(), "*", &fields).until_final().await
    }

    async fn booking(&self) -> Reply {
        self.service.get(&format!("/reservations/{}/booking", self.id)).await
    }

    async fn follow(&self) -> Value {
        let target = format!("/reservations/{}/refresh?follow=changes", self.id);
        self.service.request("POST", &target).await.json()["reservation"].take()
    }
}

fn expect_detail(reply: &Reply, status: u16, text: &str) {
    assert!(reply.status == status && reply.text().contains(text), "{reply:?}");
}

async fn a_change_of_nothing_restores_only_what_it_names(case: &Case) {
    let booked = BookedReservation::with(case, &[], json!({})).await;
    booked.staff_set(json!({"people": 2, "from": at(14), "until": at(15), "note": "staff"})).await;
    expect_detail(&booked.patch(json!({"starts_at": at(10)})).await, 422, "name `ends_at`");
    assert_eq!(booked.patch(json!({"starts_at": at(10), "ends_at": at(11)})).await.status, 200);
    assert_eq!(
        booked.row(&["people", "from", "until", "note"]).await,
        json!([2, at(10), at(11), "staff"])
    );
}

async fn a_move_does_not_erase_an_end_that_staff_have_added(case: &Case) {
    let booked = BookedReservation::with(case, &[], json!({"ends_at": null})).await;
    booked.staff_set(json!({"until": at(15)})).await;
    expect_detail(&booked.patch(json!({"starts_at": at(9)})).await, 422, "another `ends_at`");
    assert_eq!(booked.row(&["from", "until"]).await, json!([at(10), at(15)]));
}

async fn what_cannot_be_restored_is_refused_before_anything_is_sent(case: &Case) {
    let booked = BookedReservation::with(case, &[ONLY_NOTE, LAGS], json!({})).await;
    booked.staff_set(json!({"people": 2, "note": "staff"})).await;
    expect_detail(&booked.patch(json!({"quantity": 3})).await, 422, "shows another `quantity`");
    assert_eq!(booked.row(&["people", "note"]).await, json!([2, "staff"]));
    assert_eq!(booked.patch(json!({"note": null})).await.status, 200);
    assert_eq!(booked.row(&["people", "note"]).await, json!([2, null]));
    // No change of ours has touched the quantity, so it says nothing about a lag.
    booked.service.delete(&booked.id).await.expect_no_content();
}

async fn a_restoration_that_the_system_ignores_ends_as_a_refusal(case: &Case) {
    let edits = [
        ("{booking_id}\"\njson.people", "{booking_id}\"\njson.persons"),
        ("absent_after = \"5s\"", "absent_after = \"0s\""),
    ];
    let booked = BookedReservation::with(case, &edits, json!({})).await;
    booked.staff_set(json!({"people": 2})).await;
    expect_detail(&booked.patch(json!({"quantity": 3})).await, 422, "did not make it");
}

async fn an_end_that_is_not_read_moves_with_the_start(case: &Case) {
    let edits = [ONLY_NOTE, ("ends_at = \"= row.until\"\n", "")];
    let booked = BookedReservation::with(case, &edits, json!({})).await;
    booked.staff_set(json!({"from": at(14), "until": at(15)})).await;
    assert_eq!(booked.patch(json!({"note": "hi"})).await.status, 200);
    assert_eq!(booked.row(&["from", "until", "note"]).await, json!([at(14), at(15), "hi"]));
}

async fn no_change_guesses_a_start_that_is_not_read(case: &Case) {
    let edits = [ONLY_NOTE, ("starts_at = \"= row.from\"\n", "")];
    let booked = BookedReservation::with(case, &edits, json!({})).await;
    for (from, until, why) in [(7, 8, "an end before"), (14, 15, "another `ends_at`")] {
        booked.staff_set(json!({"from": at(from), "until": at(until)})).await;
        let reply = booked.patch(json!({"note": "hi"})).await;
        expect_detail(&reply, 422, why);
        // An earlier attempt of the same key may have sent the change.
        assert!(!reply.text().contains("Nothing was sent"), "{reply:?}");
        assert_eq!(booked.row(&["from", "until"]).await, json!([at(from), at(until)]));
    }
    booked.staff_set(json!({"from": at(10), "until": at(11)})).await;
    assert_eq!(booked.patch(json!({"note": "hi"})).await.status, 200);
}

/// Berlin's clocks go back on 26 October 2031.
async fn a_change_keeps_the_time_of_day_on_a_moved_day(case: &Case) {
    let day = "| time('%F', 'Europe/Berlin') | read_time('%F', 'Europe/Berlin')";
    let (from, until) = (format!("= row.from {day}"), format!("= row.until {day}"));
    let edits = [ONLY_NOTE, ("= row.from", &*from), ("= row.until", &*until)];
    let stay =
        json!({"starts_at": "2031-10-20T15:00:00+02:00", "ends_at": "2031-10-22T10:00:00+02:00"});
    let booked = BookedReservation::with(case, &edits, stay).await;
    let moved = ["2031-10-25T13:00:00Z", "2031-10-27T09:00:00Z"];
    booked.staff_set(json!({"from": moved[0], "until": moved[1]})).await;
    assert_eq!(booked.patch(json!({"note": "hi"})).await.status, 200);
    assert_eq!(booked.row(&["from", "until"]).await, json!(moved));

    // On one day, our times of day would end before they start.
    booked.staff_set(json!({"until": "2031-10-25T16:00:00Z"})).await;
    expect_detail(&booked.patch(json!({"note": "ho"})).await, 422, "an end before");
}

async fn no_ticket_comes_from_a_search_that_may_lag(case: &Case) {
    let booked = BookedReservation::with(case, &[LAGS, STATES], json!({})).await;
    assert_eq!(booked.patch(json!({"quantity": 2})).await.status, 200);
    assert_eq!(booked.booking().await.json()["quantity"], 2);
    // A search that lags shows the predecessor, at first as booked and then as cancelled.
    for state in ["booked", "cancelled"] {
        booked.staff_set(json!({"people": 3, "state": state})).await;
        booked.booking().await.expect_problem(503, "booking-system-unavailable");
    }
    case.age_reservations().await;
    case.database.execute("UPDATE reservation SET changed_at_ms = 1").await;
    assert_eq!(booked.booking().await.json()["status"], "cancelled");

    booked.staff_set(json!({"people": 2, "state": "booked"})).await;
    booked.service.delete(&booked.id).await.expect_no_content();
    assert_eq!(booked.booking().await.json()["status"], "cancelled");
}

async fn a_refresh_causes_no_wait(case: &Case) {
    let booked = BookedReservation::with(case, &[LAGS], json!({})).await;
    assert_eq!(booked.patch(json!({"note": "aisle"})).await.status, 200);
    case.age_reservations().await;
    case.database.execute("UPDATE reservation SET changed_at_ms = 1").await;
    for people in [2, 1] {
        booked.staff_set(json!({"people": people, "note": "staff"})).await;
        assert_eq!(booked.follow().await["quantity"], people);
        assert_eq!(booked.booking().await.json()["quantity"], people);
    }
    booked.service.delete(&booked.id).await.expect_no_content();
}

async fn a_change_that_sends_nothing_causes_no_wait(case: &Case) {
    let booked = BookedReservation::with(case, &[LAGS], json!({})).await;
    booked.staff_set(json!({"note": "staff"})).await;
    assert_eq!(booked.patch(json!({"quantity": 3})).await.status, 200);
    assert_eq!(booked.booking().await.status, 200);
    booked.staff_set(json!({"people": 2})).await;
    assert_eq!(booked.follow().await["quantity"], 2);

    // Nor does it end the wait after a change that was sent.
    assert_eq!(booked.patch(json!({"note": null})).await.status, 200);
    assert_eq!(booked.patch(json!({"note": null})).await.status, 200);
    booked.staff_set(json!({"note": "staff"})).await;
    booked.booking().await.expect_problem(503, "booking-system-unavailable");
}

/// The repetition finds nothing left to send, but the first request has changed the booking.
async fn a_restoration_whose_response_was_lost_causes_a_wait(case: &Case) {
    let booked =
        BookedReservation::with(case, &[LAGS, ("\"done\"", "\"unknown\"")], json!({})).await;
    booked.staff_set(json!({"people": 2})).await;
    assert_eq!(booked.patch(json!({"quantity": 3})).await.status, 200);
    booked.staff_set(json!({"people": 2})).await;
    booked.booking().await.expect_problem(503, "booking-system-unavailable");
}

async fn a_wait_for_the_search_names_both_causes(case: &Case) {
    let booked = BookedReservation::with(case, &[LAGS], json!({})).await;
    assert_eq!(booked.patch(json!({"quantity": 2})).await.status, 200);
    booked.staff_set(json!({"people": 3})).await;
    let reply = booked.service.delete(&booked.id).await;
    expect_detail(&reply, 503, "search lags, or staff have changed");
}

/// Berlin's clocks go back on 26 October 2031.
async fn a_move_by_days_keeps_the_local_time_of_day(case: &Case) {
    let edits = [
        ONLY_NOTE,
        ("= starts_at\"", "= starts_at | time('%F', 'Europe/Berlin')\""),
        ("= row.from", "= row.from | read_time('%F', 'Europe/Berlin')"),
        ("ends_at = \"= row.until\"\n", ""),
    ];
    let stay =
        json!({"starts_at": "2031-10-20T15:00:00+02:00", "ends_at": "2031-10-22T10:00:00+02:00"});
    let booked = BookedReservation::with(case, &edits, stay).await;
    for (day, period) in [
        ("2031-10-25", ["2031-10-25T13:00:00Z", "2031-10-27T09:00:00Z"]),
        ("2031-10-28", ["2031-10-28T14:00:00Z", "2031-10-30T09:00:00Z"]),
    ] {
        booked.staff_set(json!({"from": day})).await;
        let moved = booked.follow().await;
        assert_eq!([&moved["starts_at"], &moved["ends_at"]], period);
    }
}

async fn no_end_is_booked_and_read_in_a_zone(case: &Case) {
    let edits = [
        ("= ends_at\"", "= ends_at | time('%F', 'Europe/Berlin')\""),
        ("= row.until", "= row.until | read_time('%F', 'Europe/Berlin')"),
    ];
    let booked =
        BookedReservation::with(case, &edits, json!({"ends_at": "9999-12-31T00:00:00Z"})).await;
    assert_eq!(booked.row(&["until"]).await, json!(["9999-12-31"]));
    // In Berlin, this is in the year 10000.
    let beyond = request(json!({"ends_at": "9999-12-31T23:59:59Z"}));
    expect_detail(&booked.service.post(&case.key(), &beyond).await, 422, "9999");
    booked.service.delete(&booked.id).await.expect_no_content();
    assert!(booked.server.rows().await.is_empty());
}

async fn a_cancellation_needs_no_readable_time(case: &Case) {
    let booked = BookedReservation::with(case, &[], json!({})).await;
    booked.staff_set(json!({"until": "open end"})).await;
    booked.service.delete(&booked.id).await.expect_no_content();
    assert!(booked.server.rows().await.is_empty());
}

async fn a_refusal_counts_although_the_booking_is_pending(case: &Case) {
    let refuses = ("/bookings/{booking_id}", "/nowhere/{booking_id}");
    let booked = BookedReservation::with(case, &[STATES, refuses, refuses], json!({})).await;
    booked.staff_set(json!({"state": "pending"})).await;
    let change = booked.service.patch(&booked.id, &case.key(), "*", &json!({"quantity": 2}));
    change.await.expect_problem(422, "booking-rejected");
    booked.staff_set(json!({"until": "open end"})).await;
    booked.service.delete(&booked.id).await.expect_problem(422, "booking-rejected");
}

async fn a_pending_booking_is_not_adopted(case: &Case) {
    let booked = BookedReservation::with(case, &[STATES], json!({})).await;
    let reference = uuid::Uuid::now_v7().to_string();
    booked.staff_set(json!({"reference": reference, "state": "pending"})).await;
    let adopt = format!(
        "keys adopt {reference} --booking-id 1 --account local --item-code ROOM-101 --quantity 3 \
         --reserved-by jiro --reason test"
    );
    let command = || booked.server.program(case, "jobs", &[STATES]).set("BOOKING_TIMEOUT", "10s");
    let exit = command().arguments(adopt.split(' ')).run().await;
    assert!(exit.expect_refusal().stderr.contains("waits for approval"), "{exit:?}");
    let exit = command().arguments(["keys", "lookup", &reference]).run().await;
    assert!(exit.expect_success().stdout.contains("no decision yet"), "{exit:?}");
}
