//! A booking that waits for approval is withdrawn.

use super::{Office, room};
use crate::support::client::Request;
use crate::support::prelude::*;
use crate::support::rooms::{MAPPING, ScriptedAction};

tests!(
    both [
        a_waiting_booking_is_withdrawn_immediately,
        a_booking_that_is_confirmed_first_is_cancelled_or_listed: "slow",
        a_refused_withdrawal_ends_a_delete_but_not_a_closing: "slow",
    ]
    sqlite [
        a_closed_order_withdraws_a_booking_that_begins_to_wait_later,
        a_withdrawal_gives_no_204_while_a_call_may_arrive,
        a_booking_that_vanished_before_its_withdrawal_gives_no_204,
        a_withdrawal_that_does_not_get_through_is_listed,
        a_withdrawal_is_listed_while_lookups_fail,
        an_operator_who_is_refused_takes_no_wish_of_the_caller_back,
        a_move_that_vanishes_between_two_lookups_is_not_withdrawn,
        another_account_withdraws_nothing,
        no_withdrawal_relies_on_a_cached_search,
        a_lost_withdrawal_is_repeated_within_the_window,
        a_withdrawal_is_marked_before_it_goes_out,
        an_absence_proves_no_withdrawal_where_cancelled_bookings_stay,
    ]
);

impl Office<'_> {
    pub(super) fn cancel_order(&self) -> Request {
        let order = json!({"client_reference": "17"});
        self.service.request("POST", "/reservations/cancel").json(&order)
    }

    /// Repeats a `DELETE` until its answer is not "pending".
    async fn delete(&self, id: &str) -> Reply {
        let answered = async || Some(self.service.delete(id).await).filter(|it| it.status != 503);
        eventually("the DELETE is answered", answered).await
    }

    /// Stores a wish that cannot be carried out, because the search shows nothing.
    async fn wish_in_vain(&self, id: &str) {
        self.rooms.state().search = Some(Vec::new());
        self.service.delete(id).await.expect_problem(503, "outcome-pending");
        let wishes = "SELECT count(*) AS n FROM withdrawal";
        let is_stored = async || (self.case.database.number(wishes).await == 1).then_some(());
        eventually("the wish is stored", is_stored).await;
        // Its task may still be between two lookups.
        self.service.terminate();
        self.service.wait_for_exit().await;
        self.service.restart().await;
    }

    /// Like [`Office::look`], but the job may warn.
    async fn check_wishes(&self) {
        let database = &self.case.database;
        database.execute("UPDATE withdrawal SET next_check_at_ms = 1").await;
        database.execute("UPDATE closed_order SET next_check_at_ms = 1").await;
        let due = "UPDATE idempotency_key SET next_look_at_ms = 1 WHERE state = 'outcome_unknown'";
        database.execute(due).await;
        self.rooms.program(self.case, "jobs").arguments(["--once"]).run().await;
    }
}

async fn a_waiting_booking_is_withdrawn_immediately(case: &Case) {
    let mut office = Office::open(case).await;
    for way in ["DELETE", "operator", "order"] {
        office.key = case.key();
        let id = office.waiting().await;
        // No lookup has to show the cancellation.
        office.rooms.lag();
        match way {
            "DELETE" => _ = office.delete(&id).await.expect_no_content(),
            "order" => _ = office.cancel_order().until_final().await.expect_no_content(),
            _ => _ = office.ctl(&format!("reservations cancel {id} --reason r")).await,
        }
        office.rooms.state().search = None;
        let refusal = office.book().await;
        assert!(refusal.expect_problem(422, "booking-rejected").text().contains("was cancelled"));
    }
    assert_eq!(office.rooms.states(), ["cancelled"; 3]);
    assert_eq!(office.rooms.calls("DELETE"), 3);
}

async fn a_closed_order_withdraws_a_booking_that_begins_to_wait_later(case: &Case) {
    let office = Office::open(case).await;
    office.rooms.on("POST", ScriptedAction::Empty(504));
    office.rooms.state().search = Some(Vec::new());
    let ensure = office.service.request("POST", "/reservations/ensure").json(&room());
    assert_eq!(ensure.prefer("respond-async").await.status, 202);
    office.until_idle().await;
    office.cancel_order().await.expect_problem(503, "outcome-pending");
    office.rooms.state().search = None;
    office.look().await;
    assert_eq!(office.rooms.states(), ["cancelled"]);
}

async fn a_withdrawal_gives_no_204_while_a_call_may_arrive(case: &Case) {
    let office = Office::open(case).await;
    office.rooms.on("POST", ScriptedAction::Empty(504));
    office.rooms.on("DELETE", ScriptedAction::Set(json!({"state": "deleted"})));
    let id = office.waiting().await;
    office.rooms.lag();
    let copy = changed(&office.rooms.state().rows[0], json!({"id": 1}));
    office.service.delete(&id).await.expect_problem(503, "outcome-pending");
    eventually("it is cancelled", async || (office.rooms.calls("DELETE") > 0).then_some(())).await;
    office.look().await;
    assert_eq!(office.rooms.calls("DELETE"), 1, "the search only lags");

    office.rooms.state().search = None;
    office.look().await;
    office.service.delete(&id).await.expect_problem(503, "outcome-pending");
    office.rooms.on("DELETE", ScriptedAction::Set(json!({"state": "deleted"})));
    office.rooms.state().rows.push(copy);
    office.look().await;
    office.let_the_wait_pass().await;
    office.delete(&id).await.expect_no_content();
    assert_eq!(office.rooms.states(), ["deleted"; 2]);
}

async fn a_booking_that_vanished_before_its_withdrawal_gives_no_204(case: &Case) {
    let office = Office::open(case).await;
    let id = office.waiting().await;
    office.wish_in_vain(&id).await;
    office.look().await;
    office.let_the_wait_pass().await;
    office.look().await;
    assert_eq!(office.listed().await, ["waiting_booking_vanished"]);
    office.service.delete(&id).await.expect_problem(503, "outcome-pending");
    assert_eq!(office.rooms.states(), ["pending"]);
}

async fn a_booking_that_is_confirmed_first_is_cancelled_or_listed(case: &Case) {
    let mut office = Office::open(case).await;
    for (row, is_refused) in [false, true].into_iter().enumerate() {
        office.key = case.key();
        let id = office.waiting().await;
        office.wish_in_vain(&id).await;
        office.rooms.state().search = None;
        office.rooms.decide(row, "booked");
        if is_refused {
            office.rooms.on("DELETE", ScriptedAction::Fail(409));
        }
        office.check_wishes().await;
        office.check_wishes().await;
        assert_eq!(office.status(&id).await, if is_refused { "confirmed" } else { "cancelled" });
        assert_eq!(case.database.number("SELECT count(*) AS n FROM withdrawal").await, 0);
    }
    assert_eq!(office.rooms.states(), ["cancelled", "booked"]);
    assert_eq!(office.listed().await, ["refused_because"]);
}

async fn a_refused_withdrawal_ends_a_delete_but_not_a_closing(case: &Case) {
    let mut office = Office::open(case).await;
    let id = office.waiting().await;
    office.refused_delete(&id).await.expect_problem(409, "reservation-busy");
    office.rooms.decide(0, "booked");
    office.check_wishes().await;
    office.check_wishes().await;
    assert_eq!((office.status(&id).await, office.listed().await.len()), ("confirmed".into(), 0));

    case.database.execute("UPDATE reservation SET client_reference = 'other'").await;
    office.key = case.key();
    office.waiting().await;
    office.cancel_order().await.expect_problem(503, "outcome-pending");
    office.look().await;
    let refusals = office.rooms.calls("DELETE");
    office.look().await;
    assert_eq!(office.rooms.calls("DELETE"), refusals, "it asks once");
    office.rooms.forget_script();
    office.rooms.decide(1, "booked");
    office.check_wishes().await;
    office.check_wishes().await;
    assert_eq!(office.rooms.states(), ["booked", "cancelled"]);
}

async fn a_withdrawal_that_does_not_get_through_is_listed(case: &Case) {
    let office = Office::open(case).await;
    let id = office.waiting().await;
    office.wish_in_vain(&id).await;
    office.rooms.state().search = None;
    case.database.execute("UPDATE withdrawal SET wished_at_ms = wished_at_ms - 60000").await;
    office.rooms.on("DELETE", ScriptedAction::Fail(403));
    office.check_wishes().await;
    assert_eq!(office.listed().await, ["not_withdrawn"]);
    office.look().await;
    assert_eq!((office.status(&id).await, office.listed().await.len()), ("rejected".into(), 0));
}

async fn another_account_withdraws_nothing(case: &Case) {
    let office = Office::open(case).await;
    let id = office.waiting().await;
    case.database.execute("UPDATE idempotency_key SET account = 'other'").await;
    office.service.delete(&id).await.expect_problem(404, "not-found");
    assert_eq!(office.rooms.calls("DELETE"), 0);
}

async fn a_withdrawal_is_listed_while_lookups_fail(case: &Case) {
    let office = Office::open(case).await;
    office.wish_in_vain(&office.waiting().await).await;
    case.database.execute("UPDATE withdrawal SET wished_at_ms = wished_at_ms - 60000").await;
    (0..3).for_each(|_| office.rooms.on("GET", ScriptedAction::Fail(500)));
    office.check_wishes().await;
    assert_eq!(office.listed().await, ["not_withdrawn"]);
}

async fn an_operator_who_is_refused_takes_no_wish_of_the_caller_back(case: &Case) {
    let office = Office::open(case).await;
    let id = office.waiting().await;
    office.wish_in_vain(&id).await;
    office.rooms.state().search = None;
    office.rooms.on("DELETE", ScriptedAction::Fail(409));
    let cancel = ["reservations", "cancel", &id, "--reason", "r"];
    office.rooms.program(case, "jobs").arguments(cancel).run().await.expect_refusal();
    office.rooms.decide(0, "booked");
    office.check_wishes().await;
    office.check_wishes().await;
    assert_eq!(office.rooms.states(), ["cancelled"]);
}

async fn a_move_that_vanishes_between_two_lookups_is_not_withdrawn(case: &Case) {
    let office = Office::open(case).await;
    let id = office.confirmed().await;
    office.until_it_waits(|| office.change(&id, &super::later())).await;
    office.wish_in_vain(&id).await;
    case.age_reservations().await;
    office.rooms.state().search = None;
    office.rooms.state().finds_left = Some(1);
    eventually("the job has looked", async || {
        office.check_wishes().await;
        (office.rooms.state().finds_left == Some(0)).then_some(())
    })
    .await;
    assert_eq!((office.status(&id).await, office.rooms.calls("DELETE")), ("confirmed".into(), 0));
}

/// Its id may belong to a stranger by now.
async fn no_withdrawal_relies_on_a_cached_search(case: &Case) {
    let office = Office::open(case).await;
    let id = office.waiting().await;
    office.rooms.state().age = 7;
    office.service.delete(&id).await.expect_problem(503, "outcome-pending");
    office.look_despite_warnings().await;
    assert_eq!(office.rooms.calls("DELETE"), 0);
    office.rooms.state().age = 0;
    office.service.delete(&id).until_final().await.expect_no_content();
}

async fn a_lost_withdrawal_is_repeated_within_the_window(case: &Case) {
    let office = Office::open(case).await;
    let id = office.waiting().await;
    office.rooms.on("DELETE", ScriptedAction::Fail(504));
    eventually("it is cancelled", async || {
        office.service.delete(&id).await.expect_problem(503, "outcome-pending");
        (office.rooms.states() == ["cancelled"]).then_some(())
    })
    .await;
}

impl Office<'_> {
    /// Lets the release job crash at its withdrawal, which deletes the booking if it arrives.
    async fn crash_in_withdrawal(&self, moment: &str) -> String {
        let id = self.waiting().await;
        self.wish_in_vain(&id).await;
        self.rooms.state().search = None;
        self.rooms.on("DELETE", ScriptedAction::Set(json!({"state": "deleted"})));
        self.make_due().await;
        let job = self.rooms.program(self.case, "jobs").arguments(["--once"]);
        assert_ne!(job.set("CRASH_AT", format!("cancel:{moment}")).run().await.status, Some(0));
        self.case.end_in_flight_window("true").await;
        let long_ago = "UPDATE idempotency_key SET lease_until_ms = 2; \
             UPDATE waiting_key SET withdrawn_at_ms = withdrawn_at_ms * 0 + 1";
        self.case.database.execute(long_ago).await;
        id
    }
}

async fn a_withdrawal_is_marked_before_it_goes_out(case: &Case) {
    let office = Office::open(case).await;
    let id = office.crash_in_withdrawal("after").await;
    office.check_wishes().await;
    assert_eq!(office.status(&id).await, "rejected");
}

async fn an_absence_proves_no_withdrawal_where_cancelled_bookings_stay(case: &Case) {
    let mapping = MAPPING.replace("keeps_cancelled = false", "keeps_cancelled = true");
    std::fs::write(case.folder().join("rooms.toml"), mapping).unwrap();
    let office = Office::open(case).await;
    let id = office.crash_in_withdrawal("before").await;
    office.rooms.state().search = Some(Vec::new());
    office.check_wishes().await;
    assert_eq!(office.status(&id).await, "pending");
}
