//! Behind a cache, the release job may finish the check of a refused cancellation. Its caller must
//! still hear the refusal.

use super::{Office, later};
use crate::support::prelude::*;
use crate::support::rooms::ScriptedAction;

tests!(
    both [a_late_retry_hears_the_refusal_and_the_next_one_is_sent]
    sqlite [
        a_refusal_is_kept_for_five_minutes_at_most,
        a_reservation_that_was_cancelled_since_gets_204,
        the_second_try_of_an_operator_is_sent,
        an_order_that_hears_the_refusal_ends_it,
        an_order_that_gets_503_keeps_the_refusal,
        a_cancellation_after_a_move_is_sent,
        the_cancellation_of_an_operator_after_a_move_is_sent,
    ]
);

impl Office<'_> {
    /// Returns a reservation whose refused cancellation the job stored so many seconds ago.
    async fn with_unheard_refusal(&self, seconds_ago: u32) -> String {
        let id = self.confirmed().await;
        let rows = self.rooms.state().rows.clone();
        self.rooms.state().cache_after_failure = Some((100, rows));
        self.rooms.on("DELETE", ScriptedAction::Fail(409));
        eventually("the cancellation is sent", async || {
            assert_eq!(self.service.delete(&id).await.status, 503);
            self.until_idle().await;
            (self.rooms.calls("DELETE") > 0).then_some(())
        })
        .await;
        self.rooms.state().age = 0;
        self.rooms.state().search = None;
        self.look().await;
        let time_passes = format!(
            "UPDATE idempotency_key SET expires_at_ms = expires_at_ms - {seconds_ago} * 1000 \
             WHERE answer_status = 422"
        );
        self.case.database.execute(&time_passes).await;
        id
    }

    /// Returns a reservation that was moved while the refusal of its cancellation was kept.
    async fn moved_after_unheard_refusal(&self) -> String {
        let id = self.with_unheard_refusal(50).await;
        self.rooms.on("PATCH", ScriptedAction::Set(json!({"state": "booked"})));
        assert_eq!(self.change(&id, &later()).until_final().await.status, 200);
        id
    }
}

async fn a_late_retry_hears_the_refusal_and_the_next_one_is_sent(case: &Case) {
    let office = Office::open(case).await;
    let id = office.with_unheard_refusal(50).await;
    office.service.delete(&id).await.expect_problem(422, "booking-rejected");
    assert_eq!(office.rooms.calls("DELETE"), 1);
    office.service.delete(&id).until_final().await.expect_no_content();
}

async fn a_refusal_is_kept_for_five_minutes_at_most(case: &Case) {
    let office = Office::open(case).await;
    let id = office.with_unheard_refusal(300).await;
    office.service.delete(&id).until_final().await.expect_no_content();
}

async fn a_reservation_that_was_cancelled_since_gets_204(case: &Case) {
    let office = Office::open(case).await;
    let id = office.with_unheard_refusal(0).await;
    office.rooms.decide(0, "cancelled");
    office.ctl("bookings refresh").await;
    // With a rate limit, a server reads the key before the reservation.
    let server = office.rooms.program(case, "api").set("RATE_LIMIT", "100/s").start().await;
    server.delete(&id).await.expect_no_content();
}

async fn the_second_try_of_an_operator_is_sent(case: &Case) {
    let office = Office::open(case).await;
    let id = office.with_unheard_refusal(0).await;
    let cancel = format!("reservations cancel {id} --reason asked");
    let first = office.rooms.program(case, "reservation-ctl").arguments(cancel.split(' '));
    first.run().await.expect_refusal();
    office.ctl(&cancel).await;
    assert_eq!(office.rooms.states(), ["cancelled"]);
}

async fn a_cancellation_after_a_move_is_sent(case: &Case) {
    let office = Office::open(case).await;
    let id = office.moved_after_unheard_refusal().await;
    office.service.delete(&id).until_final().await.expect_no_content();
    assert_eq!(office.rooms.states(), ["cancelled"]);
}

async fn the_cancellation_of_an_operator_after_a_move_is_sent(case: &Case) {
    let office = Office::open(case).await;
    let id = office.moved_after_unheard_refusal().await;
    office.ctl(&format!("reservations cancel {id} --reason asked")).await;
    assert_eq!(office.rooms.states(), ["cancelled"]);
}

async fn an_order_that_hears_the_refusal_ends_it(case: &Case) {
    let office = Office::open(case).await;
    office.with_unheard_refusal(0).await;
    office.cancel_order().await.expect_problem(422, "booking-rejected");
    office.cancel_order().until_final().await.expect_no_content();
}

async fn an_order_that_gets_503_keeps_the_refusal(case: &Case) {
    let office = Office::open(case).await;
    let refused = office.with_unheard_refusal(0).await;
    // The order has a second booking, whose cancellation stays unknown.
    office.confirmed().await;
    (0..20).for_each(|_| office.rooms.on("DELETE", ScriptedAction::Fail(504)));
    assert_eq!(office.cancel_order().await.status, 503);
    office.service.delete(&refused).await.expect_problem(422, "booking-rejected");
}
