//! A withdrawal is a write too: its response may be lost, and a search may lag behind it.

use std::time::{Duration, Instant};

use super::MOVE;
use crate::approvals::simulation::Protocol::{Mapping, Octo};
use crate::approvals::simulation::{
    CallKind, Caller, CancelRoute, Fault, KeyedRequest, Profile, SearchBehaviour, Simulation,
    StaffAction, System,
};
use crate::support::prelude::*;

tests!("slow": sqlite [
    a_withdrawal_that_deletes_the_booking_needs_no_response,
    a_withdrawal_that_deletes_a_pending_move_needs_no_response,
    an_approval_from_before_our_withdrawal_confirms_nothing,
    an_operator_is_shown_no_approval_from_before_our_withdrawal,
    a_waiting_key_is_withdrawn_although_its_mapping_never_names_pending,
    a_closed_order_whose_move_cannot_be_withdrawn_waits_for_the_decision,
]);

fn deleting() -> Profile {
    Profile { deletes_cancelled: true, ..Profile::with_approval(Mapping) }
}

async fn withdraw_without_response(caller: &Caller<'_>, waiting: &KeyedRequest) {
    caller.leave_waiting(waiting).await;
    caller.simulation.system().on_next(CallKind::Cancel, |_, _| Some(Fault::LostAfter));
    let began = Instant::now();
    caller.expect_delete(204).await;
    let has_waited = began.elapsed() >= deleting().in_flight_window();
    caller.require(has_waited, "an absence was believed within the in-flight window");
    caller.expect(waiting, 422).await;
}

async fn a_withdrawal_that_deletes_the_booking_needs_no_response(case: &Case) {
    let simulation = Simulation::start(case, deleting()).await;
    withdraw_without_response(&simulation.caller("order"), &KeyedRequest::creation()).await;
}

async fn a_withdrawal_that_deletes_a_pending_move_needs_no_response(case: &Case) {
    let simulation = Simulation::start(case, deleting()).await;
    withdraw_without_response(&simulation.booked().await, &KeyedRequest::change(MOVE)).await;
}

async fn an_approval_from_before_our_withdrawal_confirms_nothing(case: &Case) {
    let profile = Profile { absent_after: Duration::from_secs(6), ..deleting() };
    let simulation = Simulation::start(case, profile).await;
    let (caller, creation) = (simulation.caller("order"), KeyedRequest::creation());
    caller.leave_waiting(&creation).await;
    simulation.system().on_next(CallKind::Cancel, |system, order| {
        system.staff(order, StaffAction::Approve);
        system.profile.search = SearchBehaviour::StuckAt(System::now());
        Some(Fault::LostAfter)
    });
    tokio::join!(caller.expect_delete(204), caller.expect(&creation, 422));
}

async fn an_operator_is_shown_no_approval_from_before_our_withdrawal(case: &Case) {
    let simulation = Simulation::start(case, Profile::with_approval(Octo)).await;
    let caller = simulation.caller("order");
    caller.leave_waiting(&KeyedRequest::creation()).await;
    simulation.system().on_each(CallKind::Cancel, |system, order| {
        system.staff(order, StaffAction::Approve);
        system.profile.search = SearchBehaviour::ConstantAge(600);
        Some(Fault::LostBefore)
    });
    caller.try_cancel(CancelRoute::ById).await;
    caller.until("it is sent", async || (caller.calls(CallKind::Cancel) > 0).then_some(())).await;
    let ask = simulation.program("reservation-ctl").arguments(["keys", "lookup", &caller.id()]);
    let exit = ask.run().await;
    assert!(exit.stdout.contains("no clear answer"), "{exit:?}");
}

async fn a_waiting_key_is_withdrawn_although_its_mapping_never_names_pending(case: &Case) {
    let profile = Profile { passes_states_on: true, ..Profile::with_approval(Mapping) };
    let simulation = Simulation::start(case, profile).await;
    for (order, way) in [("first", CancelRoute::ById), ("second", CancelRoute::ByOrder)] {
        let (caller, creation) = (simulation.caller(order), KeyedRequest::creation());
        caller.hand_in(&creation).await;
        caller.expect_to_wait(&creation, 1).await;
        caller.require(caller.cancel(way).await == 204, "expected 204");
        caller.expect(&creation, 422).await;
    }
}

async fn a_closed_order_whose_move_cannot_be_withdrawn_waits_for_the_decision(case: &Case) {
    let simulation = Simulation::start(case, Profile::with_approval(Mapping)).await;
    let caller = simulation.booked().await;
    let change = caller.waiting_change(MOVE).await;
    simulation.system().on_each(CallKind::Cancel, |_, _| Some(Fault::Refused(Duration::ZERO)));
    caller.require(caller.try_cancel(CancelRoute::ByOrder).await.is_none(), "expected 503");
    caller
        .until("it is refused", async || (caller.calls(CallKind::Cancel) > 0).then_some(()))
        .await;
    // A check of the order that began before the refusal may ask once more.
    caller.expect_to_wait(&change, 4).await;
    let refusals = caller.calls(CallKind::Cancel);
    for _ in 0..3 {
        case.database.execute("UPDATE closed_order SET next_check_at_ms = 1").await;
        caller.expect_to_wait(&change, 2).await;
    }
    caller.require(
        caller.calls(CallKind::Cancel) == refusals,
        "the refused cancellation was sent again",
    );

    simulation.system().stop_faults();
    caller.staff(StaffAction::Approve);
    caller
        .until("the order is cancelled without its caller", async || {
            let is_cancelled = simulation.system().order("order").active().is_none();
            (is_cancelled && caller.agrees().await).then_some(())
        })
        .await;
}
