//! A change is done when the room has accepted it.

use super::{HOUR, Office, later, room};
use crate::support::prelude::*;
use crate::support::rooms::{MAPPING, ScriptedAction};

tests!(
    both [
        an_edit_that_was_overwritten_long_ago_delays_no_move,
        a_move_waits_for_the_room_and_does_not_delay_the_next,
        a_declined_move_ends_the_reservation,
        a_reservation_is_cancelled_while_its_move_waits,
    ]
    sqlite [
        a_quantity_waits_while_the_pending_booking_shows_the_old_one,
        a_change_that_nobody_decides_about_does_not_wait,
        a_move_whose_response_is_lost_is_not_sent_again,
        a_search_that_lags_behind_a_move_decides_nothing,
        no_other_end_of_a_move_ends_its_reservation,
        a_change_that_is_approved_with_another_field_altered_is_listed,
        a_new_time_that_is_approved_with_the_other_one_altered_is_listed,
        a_search_that_lags_does_not_replace_the_id_of_a_move,
        a_cached_search_confirms_a_move_only_if_it_followed_the_send,
        a_move_whose_response_shows_an_ended_booking_is_not_done,
        a_cancelled_predecessor_gives_no_204,
        a_move_without_a_body_does_not_delay_the_next_change,
        a_move_does_not_trust_a_search_that_may_lag_behind_the_approval,
        an_end_that_is_sent_is_compared_although_no_caller_can_change_it,
        a_cached_search_from_within_the_wait_refuses_no_move,
        a_move_back_whose_response_is_lost_is_not_sent_again,
        times_that_an_earlier_move_has_overwritten_confirm_nothing,
        a_move_that_is_rounded_to_earlier_times_waits_for_the_search,
        a_replica_without_the_edit_of_staff_does_not_make_us_forget_it,
        a_booking_that_expires_before_a_move_is_repeated_cancels_the_reservation,
        a_note_does_not_repeat_a_declined_move_that_the_search_still_shows,
        a_change_that_is_pending_for_fewer_people_is_listed_once_approved,
        a_booking_that_is_pending_for_fewer_people_is_listed_once_approved,
        a_move_within_the_window_does_not_forget_an_overwritten_edit,
        a_late_move_that_overwrites_another_edit_does_not_forget_it,
        a_move_back_that_nothing_shows_as_pending_is_not_said_to_wait_for_approval,
    ]
);

fn from(hour: u8) -> Value {
    json!({"starts_at": format!("2099-01-05T{hour:02}:00:00Z")})
}

impl Office<'_> {
    async fn moving(&self) -> String {
        let id = self.confirmed().await;
        self.until_it_waits(|| self.change(&id, &later())).await
    }

    /// Moves the booking an hour later. The room accepts that immediately.
    async fn move_later(&self, id: &str) {
        self.rooms.on("PATCH", ScriptedAction::Set(json!({"state": "booked"})));
        let moved = self.service.patch(id, &self.case.key(), "*", &later()).until_final().await;
        assert_eq!(moved.status, 200);
    }

    /// Lets the booking start at this hour. The room accepts that immediately.
    async fn start_at(&self, id: &str, hour: u8) {
        self.rooms.on("PATCH", ScriptedAction::Set(json!({"state": "booked"})));
        let moved = self.service.patch(id, &self.case.key(), "*", &from(hour)).until_final().await;
        assert_eq!(moved.status, 200);
    }

    /// Staff let the booking start at this hour, and a move to the next hour overwrites that.
    /// Returns the rows with the edit.
    async fn overwrite_edit(&self, id: &str, hour: u8) -> Vec<Value> {
        self.rooms.set(0, json!({"from": from(hour)["starts_at"]}));
        let edited = self.rooms.state().rows.clone();
        self.start_at(id, hour + 1).await;
        edited
    }

    /// Expects that the move waits, although the search shows these rows.
    async fn waits_behind(&self, id: &str, change: &Value, rows: Vec<Value>) {
        self.until_it_waits(|| self.change(id, change)).await;
        self.rooms.state().search = Some(rows);
        self.look().await;
        self.change(id, change).await.expect_problem(409, "outcome-unknown");
    }

    /// Approves a booking for four, whose request asked for another quantity.
    async fn approve_and_expect_listing(&self) {
        self.rooms.decide(0, "booked");
        self.let_the_wait_pass().await;
        self.look().await;
        assert_eq!(self.listed().await, ["approved_otherwise"]);

        // 0.8.0 stores that quantity, and confirms any that it finds stored.
        let database = &self.case.database;
        assert_eq!(database.number("SELECT count(adjusted) AS n FROM waiting_key").await, 0);
        let adjusted = json!([4, HOUR[0], HOUR[1]]);
        database.execute(&format!("UPDATE waiting_key SET adjusted = '{adjusted}'")).await;
        self.look().await;
        assert_eq!(self.listed().await, ["approved_otherwise"]);
    }

    async fn starts_at(&self, id: &str) -> Value {
        self.service.reservation(id).await.json()["starts_at"].take()
    }

    /// The type and the operation of the last two events.
    async fn last_events(&self) -> Vec<String> {
        let last = "SELECT event_type || ' ' || operation AS name FROM webhook_event \
             ORDER BY id DESC LIMIT 2";
        self.case.database.texts(last).await.into_iter().rev().collect()
    }

    async fn add_webhook(&self) {
        let url = format!("http://127.0.0.1:{}", free_port());
        self.ctl(&format!("webhook create --account local --allow-private {url}")).await;
    }
}

async fn a_move_waits_for_the_room_and_does_not_delay_the_next(case: &Case) {
    let office = Office::open(case).await;
    let id = office.moving().await;
    office.look().await;
    assert_eq!(office.starts_at(&id).await, HOUR[0]);
    let note = || office.service.patch(&id, &case.key(), "*", &json!({"note": "n"}));
    let busy = note().await;
    assert!(busy.expect_problem(409, "reservation-busy").text().contains("waits for approval"));
    case.database.execute("UPDATE waiting_key SET list_at_ms = 1").await;
    assert_eq!(office.listed().await, ["waits_for_approval"]);

    office.rooms.decide(0, "booked");
    office.look().await;
    assert_eq!(office.change(&id, &later()).await.json()["starts_at"], HOUR[1]);
    assert_eq!(office.rooms.calls("PATCH"), 1);
    assert_eq!(note().until_final().await.status, 200);
}

async fn a_declined_move_ends_the_reservation(case: &Case) {
    let mut office = Office::open(case).await;
    office.add_webhook().await;
    for (row, when) in ["in the response", "later", "after a lost response"].into_iter().enumerate()
    {
        office.key = case.key();
        let id = office.confirmed().await;
        match when {
            "in the response" => {
                office.rooms.on("PATCH", ScriptedAction::Set(json!({"state": "refused"})))
            }
            "later" => _ = office.until_it_waits(|| office.change(&id, &later())).await,
            _ => {
                office
                    .rooms
                    .on("PATCH", ScriptedAction::Set(json!({"state": "refused", "reference": 0})));
                office.rooms.lag();
                assert_eq!(office.change(&id, &later()).prefer("respond-async").await.status, 202);
                office.until_idle().await;
                office.rooms.set(row, json!({"reference": id}));
                office.rooms.state().search = None;
                case.database.execute("DELETE FROM waiting_key").await;
            }
        }
        if row > 0 {
            office.rooms.decide(row, "refused");
        }
        let refusal = office.change(&id, &later()).until_final().await;
        let detail = refusal.expect_problem(422, "booking-rejected").text();
        assert!(detail.contains("The reservation is cancelled"), "{when}: {detail}");
        assert_eq!(office.status(&id).await, "cancelled");
        assert_eq!(
            office.last_events().await,
            ["reservation.rejected changeReservation", "reservation.cancelled refreshReservation"]
        );
    }
    assert_eq!((office.rooms.calls("PATCH"), office.rooms.calls("DELETE")), (3, 0));
}

async fn a_reservation_is_cancelled_while_its_move_waits(case: &Case) {
    let office = Office::open(case).await;
    office.add_webhook().await;
    let id = office.moving().await;
    office
        .service
        .delete(&id)
        .header("If-Match", "\"v9\"")
        .await
        .expect_problem(412, "version-stale");
    office.refused_delete(&id).await.expect_problem(409, "reservation-busy");
    assert!(!office.change(&id, &later()).await.is_final());

    office.rooms.forget_script();
    let order = json!({"client_reference": "17"});
    let cancel = office.service.request("POST", "/reservations/cancel").json(&order);
    cancel.until_final().await.expect_no_content();
    assert_eq!(
        (office.status(&id).await, office.rooms.states().remove(0)),
        ("cancelled".into(), "cancelled".into())
    );
    office.change(&id, &later()).await.expect_problem(422, "booking-rejected");
    assert_eq!(
        office.last_events().await,
        ["reservation.rejected changeReservation", "reservation.cancelled cancelReservation"]
    );
}

async fn a_quantity_waits_while_the_pending_booking_shows_the_old_one(case: &Case) {
    let office = Office::open(case).await;
    let (id, two) = (office.confirmed().await, json!({"quantity": 2}));
    office.rooms.on("PATCH", ScriptedAction::Set(json!({"people": 1})));
    office.until_it_waits(|| office.change(&id, &two)).await;
    office.let_the_wait_pass().await;
    office.look().await;
    office.change(&id, &two).await.expect_problem(409, "outcome-unknown");
    office.rooms.set(0, json!({"people": 2, "state": "booked"}));
    office.look().await;
    assert_eq!(office.change(&id, &two).await.json()["quantity"], 2);
    assert_eq!(office.rooms.calls("PATCH"), 1);
}

/// `pending` may mean unpaid.
async fn a_change_that_nobody_decides_about_does_not_wait(case: &Case) {
    let office = Office::open(case).await;
    let id = office.confirmed().await;
    let change = async |body: Value| {
        let reply = office.service.patch(&id, &case.key(), "*", &body).until_final().await;
        assert_eq!((reply.status, office.rooms.states().remove(0)), (200, "pending".into()));
    };
    office.rooms.on("PATCH", ScriptedAction::Set(json!({"state": "pending"})));
    change(json!({"note": "n"})).await;
    office.rooms.decide(0, "booked");
    change(json!({"quantity": 2})).await;
    case.age_reservations().await;
    // The second try cannot see that the booking was pending before.
    office.rooms.on("PATCH", ScriptedAction::Empty(504));
    change(later()).await;
}

async fn a_move_whose_response_is_lost_is_not_sent_again(case: &Case) {
    let office = Office::open(case).await;
    office.rooms.on("PATCH", ScriptedAction::Empty(504));
    let id = office.moving().await;
    office.rooms.decide(0, "booked");
    office.look().await;
    assert_eq!((office.starts_at(&id).await, office.rooms.calls("PATCH")), (HOUR[1].into(), 1));
    let next = office.service.patch(&id, &case.key(), "*", &json!({"note": "n"})).await;
    next.expect_problem(409, "reservation-busy");
}

async fn a_search_that_lags_behind_a_move_decides_nothing(case: &Case) {
    let office = Office::open(case).await;
    let id = office.confirmed().await;
    office.rooms.lag();
    office.rooms.on("PATCH", ScriptedAction::Empty(204));
    office.until_unconfirmed(|| office.change(&id, &later())).await;
    office.look().await;
    office.change(&id, &later()).await.expect_problem(409, "outcome-unknown");
    // The room has put the old hour back.
    office.let_the_wait_pass().await;
    office.look().await;
    office.change(&id, &later()).await.expect_problem(422, "booking-rejected");
    assert_eq!((office.status(&id).await, office.rooms.calls("PATCH")), ("confirmed".into(), 1));
}

async fn no_other_end_of_a_move_ends_its_reservation(case: &Case) {
    let office = Office::open(case).await;
    let id = office.moving().await;
    for (row, cause) in [
        (json!({"state": "deleted"}), "waiting_booking_vanished"),
        (json!({"state": "booked", "until": "2099-01-05T13:00:00Z"}), "approved_otherwise"),
    ] {
        office.rooms.set(0, row);
        office.look().await;
        office.let_the_wait_pass().await;
        office.look().await;
        assert_eq!(office.listed().await, [cause]);
    }
    office.rooms.set(0, json!({"state": "refused", "from": HOUR[0], "until": HOUR[1]}));
    office.look().await;
    office.change(&id, &later()).await.expect_problem(422, "booking-rejected");
    assert_eq!(office.status(&id).await, "confirmed");
}

async fn a_change_that_is_approved_with_another_field_altered_is_listed(case: &Case) {
    let office = Office::open(case).await;
    office.moving().await;
    office.rooms.set(0, json!({"state": "booked", "people": 5}));
    office.let_the_wait_pass().await;
    office.look().await;
    assert_eq!(office.listed().await, ["approved_otherwise"]);
}

async fn a_new_time_that_is_approved_with_the_other_one_altered_is_listed(case: &Case) {
    let mut office = Office::open(case).await;
    for (row, change, approved) in [
        (0, json!({"ends_at": HOUR[2]}), json!({"from": HOUR[1]})),
        (1, json!({"starts_at": "2099-01-05T09:00:00Z"}), json!({"until": HOUR[0]})),
    ] {
        office.key = case.key();
        let id = office.confirmed().await;
        office.until_it_waits(|| office.change(&id, &change)).await;
        office.rooms.set(row, changed(&approved, json!({"state": "booked"})));
    }
    office.let_the_wait_pass().await;
    office.look().await;
    assert_eq!(office.listed().await, ["approved_otherwise"; 2]);
}

/// The system replaces the booking at each change.
async fn a_search_that_lags_does_not_replace_the_id_of_a_move(case: &Case) {
    let mut office = Office::open(case).await;
    // Staff have moved the second to the hour that the caller asks for.
    for (row, edit) in [json!({}), json!({"from": HOUR[1], "until": HOUR[2]})].iter().enumerate() {
        office.key = case.key();
        let id = office.confirmed().await;
        office.rooms.set(row, edit.clone());
        office.rooms.lag();
        office.rooms.on("PATCH", ScriptedAction::Set(json!({"id": row + 10, "state": "pending"})));
        office.until_it_waits(|| office.change(&id, &later())).await;
        office.look().await;
        office.rooms.decide(row, "refused");
        office.rooms.state().search = None;
        office.look().await;
        assert_eq!(office.status(&id).await, "cancelled");
    }
}

async fn a_cached_search_confirms_a_move_only_if_it_followed_the_send(case: &Case) {
    let office = Office::open(case).await;
    let id = office.moving().await;
    office.rooms.state().age = 500;
    office.rooms.decide(0, "booked");
    office.look_despite_warnings().await;
    assert_eq!(office.starts_at(&id).await, HOUR[0]);
    case.database.execute("UPDATE waiting_key SET since_ms = since_ms - 510000").await;
    office.look().await;
    assert_eq!(office.starts_at(&id).await, HOUR[1]);
}

async fn a_move_whose_response_shows_an_ended_booking_is_not_done(case: &Case) {
    let office = Office::open(case).await;
    let id = office.confirmed().await;
    office.rooms.on("PATCH", ScriptedAction::Set(json!({"state": "expired"})));
    office.until_unconfirmed(|| office.change(&id, &later())).await;
    office.let_the_wait_pass().await;
    office.look().await;
    assert_eq!(office.change(&id, &later()).await.status, 422);
}

async fn a_cancelled_predecessor_gives_no_204(case: &Case) {
    let mut office = Office::open(case).await;
    // Staff have extended the second, so it shows neither the old values nor the new ones.
    for (row, until) in [(0, HOUR[1]), (2, "2099-01-05T11:30:00Z")] {
        office.key = case.key();
        let id = office.confirmed().await;
        office.rooms.set(row, json!({"until": until}));
        office.rooms.lag();
        office.rooms.on("PATCH", ScriptedAction::Empty(204));
        office.until_unconfirmed(|| office.change(&id, &later())).await;
        let successor = changed(&office.rooms.state().rows[row], json!({"id": row + 1}));
        office.rooms.state().rows.push(successor);
        office.rooms.decide(row, "cancelled");
        office.service.delete(&id).await.expect_problem(503, "outcome-pending");
        office.rooms.state().search = None;
        eventually("the successor is cancelled", async || {
            office.look().await;
            (office.rooms.states()[row..] == ["cancelled", "cancelled"]).then_some(())
        })
        .await;
    }
}

async fn a_move_does_not_trust_a_search_that_may_lag_behind_the_approval(case: &Case) {
    let office = Office::open(case).await;
    let id = office.confirmed().await;
    office.rooms.decide(0, "pending");
    office.rooms.lag();
    office.rooms.decide(0, "booked");
    assert_eq!(office.change(&id, &later()).await.status, 503);
    assert_eq!(office.rooms.calls("PATCH"), 0);
}

async fn a_move_without_a_body_does_not_delay_the_next_change(case: &Case) {
    let office = Office::open(case).await;
    let id = office.confirmed().await;
    office.rooms.lag();
    office.rooms.on("PATCH", ScriptedAction::Empty(204));
    office.until_unconfirmed(|| office.change(&id, &later())).await;
    office.rooms.decide(0, "booked");
    office.rooms.state().search = None;
    office.look().await;
    let next = office.service.patch(&id, &case.key(), "*", &json!({"note": "n"}));
    assert_eq!(next.until_final().await.json()["starts_at"], HOUR[1]);
}

async fn an_end_that_is_sent_is_compared_although_no_caller_can_change_it(case: &Case) {
    let mapping = MAPPING.replace(r#""starts_at", "ends_at","#, r#""starts_at","#);
    assert_ne!(mapping, MAPPING);
    std::fs::write(case.folder().join("rooms.toml"), mapping).unwrap();
    let office = Office::open(case).await;
    let (id, earlier) = (office.confirmed().await, json!({"starts_at": "2099-01-05T09:00:00Z"}));
    office.until_it_waits(|| office.change(&id, &earlier)).await;
    office.rooms.set(0, json!({"state": "booked", "until": HOUR[0]}));
    office.let_the_wait_pass().await;
    office.look().await;
    assert_eq!(office.listed().await, ["approved_otherwise"]);
}

async fn a_cached_search_from_within_the_wait_refuses_no_move(case: &Case) {
    let office = Office::open(case).await;
    let id = office.confirmed().await;
    office.rooms.lag();
    office.until_it_waits(|| office.change(&id, &later())).await;
    office.rooms.decide(0, "booked");
    // The call was answered 700 s ago. The cache made its copy 200 s later, while the search
    // lagged.
    let send = "UPDATE idempotency_key SET maybe_sent_until_ms = maybe_sent_until_ms - 700000 \
         WHERE state <> 'completed'";
    case.database.execute(send).await;
    let answer = "UPDATE waiting_key SET since_ms = since_ms - 700000, \
         answered_until_ms = answered_until_ms - 700000";
    case.database.execute(answer).await;
    office.rooms.state().age = 500;
    office.look_despite_warnings().await;

    office.rooms.state().search = None;
    office.rooms.state().age = 50;
    office.look().await;
    assert_eq!(office.starts_at(&id).await, HOUR[1]);
}

async fn a_move_back_whose_response_is_lost_is_not_sent_again(case: &Case) {
    let office = Office::open(case).await;
    let (id, back) = (office.confirmed().await, json!({"starts_at": HOUR[0], "ends_at": HOUR[1]}));
    office.move_later(&id).await;
    office.rooms.on("PATCH", ScriptedAction::Empty(504));
    office.until_it_waits(|| office.change(&id, &back)).await;
    office.rooms.decide(0, "booked");
    office.let_the_wait_pass().await;
    office.look().await;
    assert_eq!((office.starts_at(&id).await, office.rooms.calls("PATCH")), (HOUR[0].into(), 2));
}

async fn times_that_an_earlier_move_has_overwritten_confirm_nothing(case: &Case) {
    let office = Office::open(case).await;
    let (id, nine) = (office.confirmed().await, "2099-01-05T09:00:00Z");
    office.rooms.set(0, json!({"from": nine}));
    let edited = office.rooms.state().rows.clone();
    office.move_later(&id).await;
    office.waits_behind(&id, &json!({"starts_at": nine, "ends_at": HOUR[1]}), edited).await;
}

async fn a_move_that_is_rounded_to_earlier_times_waits_for_the_search(case: &Case) {
    let office = Office::open(case).await;
    let id = office.confirmed().await;
    let first = office.rooms.state().rows.clone();
    office.move_later(&id).await;
    office.rooms.on("PATCH", ScriptedAction::Set(json!({"from": HOUR[0]})));
    let nearly_back = json!({"starts_at": "2099-01-05T10:05:00Z", "ends_at": HOUR[1]});
    office.waits_behind(&id, &nearly_back, first).await;
}

async fn a_replica_without_the_edit_of_staff_does_not_make_us_forget_it(case: &Case) {
    let office = Office::open(case).await;
    let id = office.confirmed().await;
    office.rooms.lag();
    office.rooms.set(0, json!({"from": HOUR[1], "until": HOUR[2]}));
    let edited = office.rooms.state().rows.clone();
    office.rooms.on("GET", ScriptedAction::Show(edited.clone()));
    office.rooms.on("PATCH", ScriptedAction::Set(json!({"state": "pending"})));
    office.waits_behind(&id, &later(), edited).await;
}

async fn a_note_does_not_repeat_a_declined_move_that_the_search_still_shows(case: &Case) {
    let office = Office::open(case).await;
    let id = office.moving().await;
    let pending = office.rooms.state().rows.clone();
    office.rooms.set(0, json!({"state": "booked", "from": HOUR[0], "until": HOUR[1]}));
    office.let_the_wait_pass().await;
    office.look().await;
    office.rooms.state().search = Some(pending);
    let note = office.service.patch(&id, &case.key(), "*", &json!({"note": "n"})).await;
    assert_eq!((note.status, office.rooms.calls("PATCH")), (503, 1));
}

async fn a_booking_that_expires_before_a_move_is_repeated_cancels_the_reservation(case: &Case) {
    let office = Office::open(case).await;
    let id = office.confirmed().await;
    let booked = office.rooms.state().rows.clone();
    (0..20).for_each(|_| office.rooms.on("PATCH", ScriptedAction::Fail(504)));
    assert_eq!(office.change(&id, &later()).prefer("respond-async").await.status, 202);
    office.let_the_wait_pass().await;
    office.rooms.decide(0, "expired");
    office.rooms.on("GET", ScriptedAction::Show(booked));
    office.look_despite_warnings().await;
    office.look_despite_warnings().await;
    assert_eq!(office.status(&id).await, "cancelled");
}

async fn a_change_that_is_pending_for_fewer_people_is_listed_once_approved(case: &Case) {
    let office = Office::open(case).await;
    let id = office.confirmed().await;
    office.rooms.on("PATCH", ScriptedAction::Set(json!({"people": 4})));
    office.until_it_waits(|| office.change(&id, &json!({"quantity": 6}))).await;
    office.approve_and_expect_listing().await;
    assert_eq!(office.service.reservation(&id).await.json()["quantity"], 1);
}

async fn a_booking_that_is_pending_for_fewer_people_is_listed_once_approved(case: &Case) {
    let office = Office::open(case).await;
    let six = changed(&room(), json!({"quantity": 6}));
    office.rooms.on("POST", ScriptedAction::Set(json!({"people": 4})));
    office.until_it_waits(|| office.service.post(&office.key, &six)).await;
    office.approve_and_expect_listing().await;
}

async fn an_edit_that_was_overwritten_long_ago_delays_no_move(case: &Case) {
    let office = Office::open(case).await;
    let id = office.confirmed().await;
    office.overwrite_edit(&id, 1).await;
    case.age_reservations().await;
    office.start_at(&id, 3).await;
    office.until_it_waits(|| office.change(&id, &from(4))).await;
    office.rooms.decide(0, "booked");
    office.look().await;
    assert_eq!(office.change(&id, &from(4)).await.status, 200);
}

async fn a_move_within_the_window_does_not_forget_an_overwritten_edit(case: &Case) {
    let office = Office::open(case).await;
    let id = office.confirmed().await;
    let edited = office.overwrite_edit(&id, 1).await;
    office.start_at(&id, 3).await;
    office.waits_behind(&id, &from(1), edited).await;
}

async fn a_late_move_that_overwrites_another_edit_does_not_forget_it(case: &Case) {
    let office = Office::open(case).await;
    let id = office.confirmed().await;
    office.overwrite_edit(&id, 1).await;
    case.age_reservations().await;
    let edited = office.overwrite_edit(&id, 3).await;
    office.waits_behind(&id, &from(3), edited).await;
}

async fn a_move_back_that_nothing_shows_as_pending_is_not_said_to_wait_for_approval(case: &Case) {
    let office = Office::open(case).await;
    let id = office.confirmed().await;
    let first = office.rooms.state().rows.clone();
    office.start_at(&id, 9).await;
    let moved = office.rooms.state().rows.clone();
    office.rooms.on("GET", ScriptedAction::Show(moved));
    office.rooms.state().search = Some(first);
    office.rooms.on("PATCH", ScriptedAction::Empty(204));
    office.until_unconfirmed(|| office.change(&id, &from(10))).await;
    office.look().await;
    let retry = office.change(&id, &from(10)).await;
    assert!(!retry.expect_problem(409, "outcome-unknown").text().contains("approval"));
    let other = office.service.patch(&id, &case.key(), "*", &from(8)).await;
    assert!(!other.expect_problem(409, "reservation-busy").text().contains("approval"));
}
