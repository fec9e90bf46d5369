//! A cache that ignores `no-cache` and sends `Age` may delay an answer, but never falsifies it.

use std::time::Duration;

use super::MOVE;
use crate::approvals::simulation::Change::Resize;
use crate::approvals::simulation::Protocol::{self, Mapping, Octo, Own};
use crate::approvals::simulation::{
    CallKind, Caller, Fault, KeyedRequest, Profile, SearchBehaviour, Simulation, StaffAction,
    System,
};
use crate::support::prelude::*;

tests!("slow": sqlite [
    a_copy_with_the_requested_quantity_skips_no_write,
    a_copy_from_this_second_skips_no_write,
    a_copy_with_the_requested_quantity_overrules_no_refusal,
    a_copy_with_the_old_quantity_refuses_no_pending_change,
    a_refresh_undoes_no_change_with_octo,
    a_refresh_undoes_no_change_with_our_protocol,
    an_absence_from_this_second_overrules_no_refused_cancellation,
    the_first_cached_response_overrules_no_refused_cancellation,
    a_copy_from_before_a_change_is_no_ticket,
    a_copy_from_before_the_booking_does_not_report_it_missing,
    a_copy_from_before_a_lost_cancellation_does_not_repeat_it,
    a_slow_refusal_of_a_cancellation_reaches_its_caller,
    a_copy_that_is_older_than_absent_after_confirms_an_approved_move,
]);

/// Longer than the in-flight window, and than a caller waits.
const LIFETIME: Duration = Duration::from_secs(12);

/// The booking is for three, and the cache has a copy for two with at least this `Age`.
async fn resized<'a>(simulation: &'a Simulation<'a>, age: u64) -> Caller<'a> {
    let caller = simulation.booked().await;
    simulation.system().profile.search = SearchBehaviour::Cache(LIFETIME);
    caller.refresh().await;
    caller.expect(&KeyedRequest::change(Resize(3)), 200).await;
    sleep_ms(age * 1000).await;
    caller
}

async fn a_copy_with_the_requested_quantity_skips_no_write(case: &Case) {
    let simulation = Simulation::start(case, Profile::of(Octo)).await;
    resized(&simulation, 2).await.expect(&KeyedRequest::change(Resize(2)), 200).await;
}

async fn a_copy_from_this_second_skips_no_write(case: &Case) {
    let simulation = Simulation::start(case, Profile::of(Octo)).await;
    resized(&simulation, 0).await.expect(&KeyedRequest::change(Resize(2)), 200).await;
}

async fn a_copy_with_the_requested_quantity_overrules_no_refusal(case: &Case) {
    let simulation = Simulation::start(case, Profile::of(Own)).await;
    let caller = resized(&simulation, 2).await;
    simulation.system().on_each(CallKind::Change, |_, _| Some(Fault::Refused(Duration::ZERO)));
    caller.expect(&KeyedRequest::change(Resize(2)), 422).await;
}

async fn a_copy_with_the_old_quantity_refuses_no_pending_change(case: &Case) {
    let simulation = Simulation::start(case, Profile::with_approval(Octo)).await;
    let caller = simulation.booked().await;
    simulation.system().profile.search = SearchBehaviour::Cache(LIFETIME);
    let change = caller.waiting_change(Resize(3)).await;
    tokio::time::sleep(LIFETIME).await;
    caller.staff(StaffAction::Approve);
    caller.expect(&change, 200).await;
}

async fn refresh_after_a_change(case: &Case, protocol: Protocol) {
    let simulation = Simulation::start(case, Profile::of(protocol)).await;
    let caller = resized(&simulation, 2).await;
    let is_same = async || caller.refresh().await.filter(|result| result == "same");
    caller.until("a refresh sees the change", is_same).await;
    caller.expect_agreement().await;
}

async fn a_refresh_undoes_no_change_with_octo(case: &Case) {
    refresh_after_a_change(case, Octo).await;
}

async fn a_refresh_undoes_no_change_with_our_protocol(case: &Case) {
    refresh_after_a_change(case, Own).await;
}

/// The process has never seen `Age`, so it does not delay its lookup. It gets a copy with `Age: 0`
/// from just before the booking, such as another process's lookup leaves.
async fn the_first_cached_response_overrules_no_refused_cancellation(case: &Case) {
    let simulation = Simulation::start(case, Profile::of(Own)).await;
    simulation.system().on_each(CallKind::Cancel, |_, _| Some(Fault::Refused(Duration::ZERO)));
    let made_at = System::now();
    let caller = simulation.booked().await;
    simulation.system().profile.search =
        SearchBehaviour::OneCopy { made_at, lifetime: Duration::from_secs(3) };
    caller.expect_delete(422).await;
}

/// The lookup after the lost call leaves a copy without the booking.
async fn an_absence_from_this_second_overrules_no_refused_cancellation(case: &Case) {
    let profile =
        Profile { search: SearchBehaviour::Cache(Duration::from_secs(3)), ..Profile::of(Own) };
    let simulation = Simulation::start(case, profile).await;
    simulation.system().on_next(CallKind::Create, |_, _| Some(Fault::LostBefore));
    simulation.system().on_each(CallKind::Cancel, |_, _| Some(Fault::Refused(Duration::ZERO)));
    let caller = simulation.booked().await;
    assert_ne!(caller.refresh().await.as_deref(), Some("not_found"));
    caller.expect_delete(422).await;
}

/// Asks for the booking until the response is no 503.
async fn ticket(caller: &Caller<'_>) -> Value {
    let target = format!("/reservations/{}/booking", caller.id());
    let ask = async || {
        let reply = caller.simulation.servers[0].get(&target).await;
        (reply.status != 503).then(|| reply.json())
    };
    caller.until("the booking is shown", ask).await
}

async fn a_copy_from_before_a_change_is_no_ticket(case: &Case) {
    let simulation = Simulation::start(case, Profile::of(Own)).await;
    let caller = resized(&simulation, 0).await;
    assert_eq!(ticket(&caller).await["quantity"], 3);
    caller.expect_delete(204).await;
    assert_eq!(ticket(&caller).await["status"], "cancelled");
}

async fn a_copy_from_before_the_booking_does_not_report_it_missing(case: &Case) {
    let profile = Profile { search: SearchBehaviour::OldCopy(4), ..Profile::of(Own) };
    let simulation = Simulation::start(case, profile).await;
    assert_eq!(ticket(&simulation.booked().await).await["status"], "confirmed");
}

/// The id of the cancelled booking may be a stranger's by then.
async fn a_copy_from_before_a_lost_cancellation_does_not_repeat_it(case: &Case) {
    let profile = Profile { search: SearchBehaviour::OldCopy(3), ..Profile::of(Mapping) };
    let simulation = Simulation::start(case, profile).await;
    simulation.system().on_next(CallKind::Cancel, |_, _| Some(Fault::LostAfter));
    let caller = simulation.booked().await;
    caller.expect_delete(204).await;
    caller.require(caller.calls(CallKind::Cancel) == 1, "the cancellation was sent again");
}

async fn a_slow_refusal_of_a_cancellation_reaches_its_caller(case: &Case) {
    let profile = Profile { search: SearchBehaviour::Cache(LIFETIME), ..Profile::of(Mapping) };
    let simulation = Simulation::start(case, profile).await;
    simulation
        .system()
        .on_each(CallKind::Cancel, |_, _| Some(Fault::Refused(Duration::from_secs(2))));
    simulation.booked().await.expect_delete(422).await;
}

async fn a_copy_that_is_older_than_absent_after_confirms_an_approved_move(case: &Case) {
    let profile = Profile::with_approval(Mapping);
    let simulation = Simulation::start(case, profile).await;
    let caller = simulation.booked().await;
    let change = caller.waiting_change(MOVE).await;
    simulation.system().profile.search =
        SearchBehaviour::OldCopy(profile.absent_after.as_secs() + 2);
    caller.staff(StaffAction::Approve);
    caller.expect(&change, 200).await;
}
