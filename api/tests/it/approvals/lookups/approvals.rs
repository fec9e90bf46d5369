//! Which lookup shows the decision about a request that waits.

use std::time::Duration;

use super::MOVE;
use crate::approvals::simulation::Protocol::{self, Mapping, Octo};
use crate::approvals::simulation::{
    CallKind, Caller, Change, Fault, IdBehaviour, KeyedRequest, Profile, SearchBehaviour,
    Simulation, StaffAction, Status, System,
};
use crate::support::prelude::*;

tests!("slow": sqlite [
    times_that_staff_had_set_before_a_move_do_not_confirm_it,
    times_that_staff_had_set_before_a_repeated_move_do_not_confirm_it,
    an_approved_move_whose_response_was_lost_is_not_repeated,
    times_from_before_the_last_move_do_not_confirm_a_move_back,
    a_search_that_still_shows_a_declined_move_confirms_no_other,
    a_withdrawal_does_not_go_to_the_pending_booking_of_an_earlier_move,
    an_approval_confirms_the_times_that_the_response_showed,
    an_approval_confirms_a_move_with_the_quantity_that_staff_had_set,
    an_approval_that_differs_from_the_response_is_listed,
    a_move_that_expires_with_its_booking_cancels_the_reservation,
    a_move_that_is_cancelled_with_its_booking_cancels_the_reservation,
    a_move_that_expires_at_an_octo_supplier_cancels_the_reservation,
    a_lost_move_that_ends_under_a_new_id_cancels_the_reservation,
    a_run_fails_if_every_lookup_of_a_waiting_key_fails,
]);

fn lagging() -> Profile {
    Profile { absent_after: Duration::from_secs(8), ..Profile::with_approval(Mapping) }
}

fn padding() -> Profile {
    Profile { adds_minutes: 15, ..Profile::with_approval(Mapping) }
}

/// From the call on, the search shows a `moment` at which the booking had the requested times.
async fn decline_behind_an_old_search(caller: &Caller<'_>, change: Change, moment: Duration) {
    caller.simulation.system().on_next(CallKind::Change, move |system, _| {
        system.profile.search = SearchBehaviour::StuckAt(moment);
        None
    });
    let change = caller.waiting_change(change).await;
    caller.expect_to_wait(&change, 2).await;
    caller.staff(StaffAction::End(Status::Refused));
    caller.expect(&change, 422).await;
}

async fn times_that_staff_had_set_before_a_move_do_not_confirm_it(case: &Case) {
    let simulation = Simulation::start(case, lagging()).await;
    let caller = simulation.booked().await;
    caller.staff(StaffAction::Move(10));
    decline_behind_an_old_search(&caller, MOVE, System::now()).await;
}

async fn times_that_staff_had_set_before_a_repeated_move_do_not_confirm_it(case: &Case) {
    let simulation = Simulation::start(case, lagging()).await;
    let caller = simulation.booked().await;
    simulation.system().on_each(CallKind::Change, |system, order| {
        if system.order(order).count(CallKind::Change) == 0 {
            return Some(Fault::LostBefore);
        }
        system.profile.search = SearchBehaviour::StuckAt(System::now());
        None
    });
    // Until the repetition, every second lookup shows the edit: the one that prepares the write.
    let at_eight = System::now();
    simulation.system().on_each(CallKind::Lookup, move |system, order| {
        if system.order(order).count(CallKind::Change) == 1 {
            system.staff(order, StaffAction::Move(10));
            system.profile.search = match system.profile.search {
                SearchBehaviour::Current => SearchBehaviour::StuckAt(at_eight),
                _ => SearchBehaviour::Current,
            };
        }
        None
    });
    let change = caller.waiting_change(MOVE).await;
    caller.expect_to_wait(&change, 2).await;
    caller.staff(StaffAction::End(Status::Refused));
    caller.expect(&change, 422).await;
}

async fn an_approved_move_whose_response_was_lost_is_not_repeated(case: &Case) {
    let simulation = Simulation::start(case, lagging()).await;
    let caller = simulation.booked().await;
    let at_eight = System::now();
    simulation.system().on_each(CallKind::Change, |_, _| Some(Fault::LostAfter));
    // Only the first lookup after the call lags.
    simulation.system().on_each(CallKind::Lookup, move |system, order| {
        system.staff(order, StaffAction::Approve);
        system.profile.search = match system.order(order).calls.last() {
            Some((CallKind::Change, _)) => SearchBehaviour::StuckAt(at_eight),
            _ => SearchBehaviour::Current,
        };
        None
    });
    caller.expect(&KeyedRequest::change(MOVE), 200).await;
    caller.require(caller.calls(CallKind::Change) == 1, "the move was sent again");
}

async fn times_from_before_the_last_move_do_not_confirm_a_move_back(case: &Case) {
    let simulation = Simulation::start(case, lagging()).await;
    let caller = simulation.booked().await;
    let at_eight = System::now();
    let change = caller.waiting_change(MOVE).await;
    caller.staff(StaffAction::Approve);
    caller.expect(&change, 200).await;
    decline_behind_an_old_search(&caller, Change::Move(8), at_eight).await;
}

/// The move of a booking that is pending already would wait for no decision.
async fn a_search_that_still_shows_a_declined_move_confirms_no_other(case: &Case) {
    let simulation = Simulation::start(case, lagging()).await;
    let caller = simulation.booked().await;
    let declined = caller.waiting_change(MOVE).await;
    tokio::time::sleep(lagging().in_flight_window()).await;
    let pending = System::now();
    caller.staff(StaffAction::Restore);
    caller.expect(&declined, 422).await;
    simulation.system().profile.search = SearchBehaviour::StuckAt(pending);
    let change = caller.waiting_change(Change::Move(12)).await;
    caller.staff(StaffAction::Approve);
    caller.expect(&change, 200).await;
}

async fn a_withdrawal_does_not_go_to_the_pending_booking_of_an_earlier_move(case: &Case) {
    let simulation =
        Simulation::start(case, Profile { ids: IdBehaviour::Replaced, ..lagging() }).await;
    let caller = simulation.booked().await;
    let first = caller.waiting_change(MOVE).await;
    let pending = System::now();
    caller.staff(StaffAction::Approve);
    caller.expect(&first, 200).await;
    simulation.system().on_next(CallKind::Change, move |system, _| {
        system.profile.search = SearchBehaviour::StuckAt(pending);
        None
    });
    caller.waiting_change(Change::Move(12)).await;
    caller.expect_delete(204).await;
    caller.require(caller.calls(CallKind::Cancel) == 1, "the replaced booking got a cancellation");
}

async fn an_approval_confirms_the_times_that_the_response_showed(case: &Case) {
    let simulation = Simulation::start(case, padding()).await;
    let caller = simulation.booked().await;
    let change = caller.waiting_change(MOVE).await;
    caller.staff(StaffAction::Approve);
    caller.expect(&change, 200).await;
}

async fn an_approval_confirms_a_move_with_the_quantity_that_staff_had_set(case: &Case) {
    let simulation = Simulation::start(case, Profile::with_approval(Mapping)).await;
    let caller = simulation.booked().await;
    caller.staff(StaffAction::Resize(1));
    let change = caller.waiting_change(MOVE).await;
    caller.staff(StaffAction::Approve);
    caller.require(caller.finish(&change).await == 200, "expected 200");
}

async fn an_approval_that_differs_from_the_response_is_listed(case: &Case) {
    let simulation = Simulation::start(case, padding()).await;
    let moving = (simulation.booked().await, KeyedRequest::change(MOVE), StaffAction::Resize(1));
    let booking = (simulation.caller("other"), KeyedRequest::creation(), StaffAction::Move(9));
    for (caller, keyed, edit) in [moving, booking] {
        caller.leave_waiting(&keyed).await;
        caller.staff(edit);
        // A lookup of the pending booking must not replace what the response showed.
        caller.expect_to_wait(&keyed, 2).await;
        caller.staff(StaffAction::Approve);
        let cause = caller.until("it is listed", async || caller.listed().await).await;
        caller.require(cause == "approved_otherwise", &cause);
    }
}

async fn end_a_pending_move(case: &Case, protocol: Protocol, status: Status) {
    let simulation = Simulation::start(case, Profile::with_approval(protocol)).await;
    let caller = simulation.booked().await;
    let change = caller.waiting_change(MOVE).await;
    caller.staff(StaffAction::End(status));
    caller.expect(&change, 422).await;
}

async fn a_move_that_expires_with_its_booking_cancels_the_reservation(case: &Case) {
    end_a_pending_move(case, Mapping, Status::Expired).await;
}

async fn a_move_that_is_cancelled_with_its_booking_cancels_the_reservation(case: &Case) {
    end_a_pending_move(case, Mapping, Status::Cancelled).await;
}

async fn a_move_that_expires_at_an_octo_supplier_cancels_the_reservation(case: &Case) {
    end_a_pending_move(case, Octo, Status::Expired).await;
}

/// The system deletes the old booking, and staff decide before any lookup has shown the new one.
async fn a_lost_move_that_ends_under_a_new_id_cancels_the_reservation(case: &Case) {
    let profile = Profile {
        ids: IdBehaviour::Replaced,
        deletes_cancelled: true,
        ..Profile::with_approval(Mapping)
    };
    let simulation = Simulation::start(case, profile).await;
    let caller = simulation.booked().await;
    simulation.system().on_each(CallKind::Change, |_, _| Some(Fault::LostAfter));
    simulation.system().on_each(CallKind::Lookup, |system, order| {
        if system.order(order).count(CallKind::Change) > 0 {
            system.staff(order, StaffAction::End(Status::Refused));
        }
        None
    });
    caller.expect(&KeyedRequest::change(MOVE), 422).await;
}

async fn a_run_fails_if_every_lookup_of_a_waiting_key_fails(case: &Case) {
    let simulation = Simulation::start(case, Profile::with_approval(Mapping)).await;
    let caller = simulation.caller("order");
    caller.leave_waiting(&KeyedRequest::creation()).await;
    simulation.servers[0].kill_9();
    case.expire_leases().await;
    let run = async || {
        let due = "UPDATE idempotency_key SET next_look_at_ms = 1 WHERE state = 'outcome_unknown'";
        case.database.execute(due).await;
        simulation.program("jobs").arguments(["--once", "--job", "release"]).run().await
    };
    run().await.expect_success();

    simulation
        .system()
        .on_each(CallKind::Lookup, |_, order| (order == "order").then_some(Fault::LostBefore));
    let an_hour_passes = "UPDATE waiting_key SET since_ms = since_ms - 3600000, \
         slow_from_ms = slow_from_ms - 3600000";
    case.database.execute(an_hour_passes).await;
    let exit = run().await;
    assert!(exit.status == Some(1) && !exit.stdout.contains("nothing was due"), "{exit:?}");

    simulation.system().stop_faults();
    run().await.expect_success();
}
