//! Where a short wait makes a lookup believable, the caller needs no retry.

use std::time::Duration;

use super::MOVE;
use crate::approvals::simulation::Protocol::{self, Mapping, Octo, Own};
use crate::approvals::simulation::{
    CallKind, CancelRoute, Change, Fault, KeyedRequest, Profile, SearchBehaviour, Simulation,
    StaffAction,
};
use crate::support::prelude::*;

tests!("slow": sqlite [
    a_refused_change_is_checked_by_one_lookup_despite_an_age,
    a_refused_cancellation_is_checked_by_one_lookup_despite_an_age,
    the_first_change_with_octo_needs_one_lookup_behind_an_empty_cache,
    a_lookup_that_comes_too_soon_is_no_failed_call,
    a_booking_is_read_right_after_its_change_despite_a_small_age,
    a_booking_is_read_right_after_its_change_despite_a_young_copy,
    a_booking_that_staff_have_edited_is_read_right_after_its_change,
]);

/// Varnish keeps a response for two minutes by default.
const VARNISH: SearchBehaviour = SearchBehaviour::Cache(Duration::from_secs(120));

async fn start(case: &Case, protocol: Protocol, search: SearchBehaviour) -> Simulation<'_> {
    let profile = Profile::of(protocol).with_default_settings();
    Simulation::start(case, Profile { search, always_sends_age: true, ..profile }).await
}

async fn a_refused_change_is_checked_by_one_lookup_despite_an_age(case: &Case) {
    let simulation = start(case, Own, SearchBehaviour::ConstantAge(0)).await;
    simulation.system().on_each(CallKind::Change, |_, _| Some(Fault::Refused(Duration::ZERO)));
    let caller = simulation.booked().await;
    assert_eq!(caller.try_once(&KeyedRequest::change(MOVE)).await, Some(422));
    assert_eq!(caller.calls(CallKind::Lookup), 2, "one before the call, and one after it");
}

async fn a_refused_cancellation_is_checked_by_one_lookup_despite_an_age(case: &Case) {
    let simulation = start(case, Own, SearchBehaviour::ConstantAge(0)).await;
    simulation.system().on_each(CallKind::Cancel, |_, _| Some(Fault::Refused(Duration::ZERO)));
    let caller = simulation.booked().await;
    assert_eq!(caller.try_cancel(CancelRoute::ById).await, Some(422));
    assert_eq!(caller.calls(CallKind::Lookup), 2, "one before the call, and one after it");
}

async fn the_first_change_with_octo_needs_one_lookup_behind_an_empty_cache(case: &Case) {
    let simulation = start(case, Octo, VARNISH).await;
    let caller = simulation.booked().await;
    assert_eq!(caller.try_once(&KeyedRequest::change(MOVE)).await, Some(200));
    assert_eq!(caller.calls(CallKind::Lookup), 1);
}

async fn a_lookup_that_comes_too_soon_is_no_failed_call(case: &Case) {
    let simulation = start(case, Octo, SearchBehaviour::ConstantAge(0)).await;
    let caller = simulation.booked().await;
    assert_eq!(caller.try_once(&KeyedRequest::change(MOVE)).await, Some(200));
    // The delay of a second is too short for this `Age`.
    simulation.system().profile.search = SearchBehaviour::ConstantAge(2);
    assert_eq!(caller.try_once(&KeyedRequest::change(Change::Move(12))).await, Some(200));
    assert_eq!(simulation.failed_calls().await, [""; 0]);
}

async fn read_after_a_change(case: &Case, protocol: Protocol, search: SearchBehaviour) {
    let simulation = start(case, protocol, SearchBehaviour::Current).await;
    let caller = simulation.booked().await;
    caller.expect(&KeyedRequest::change(Change::Resize(3)), 200).await;
    simulation.system().profile.search = search;
    assert_eq!(caller.read_booking().await.expect("a 200")["quantity"], 3);
}

async fn a_booking_is_read_right_after_its_change_despite_a_small_age(case: &Case) {
    read_after_a_change(case, Own, SearchBehaviour::ConstantAge(2)).await;
}

async fn a_booking_is_read_right_after_its_change_despite_a_young_copy(case: &Case) {
    read_after_a_change(case, Mapping, SearchBehaviour::OldCopy(2)).await;
}

async fn a_booking_that_staff_have_edited_is_read_right_after_its_change(case: &Case) {
    let simulation = start(case, Own, SearchBehaviour::ConstantAge(0)).await;
    let caller = simulation.booked().await;
    caller.expect(&KeyedRequest::change(MOVE), 200).await;
    caller.staff(StaffAction::Resize(1));
    assert_eq!(caller.read_booking().await.expect("a 200")["quantity"], 1);
}
