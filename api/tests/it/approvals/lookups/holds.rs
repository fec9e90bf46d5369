//! An OCTO supplier first makes a hold, which the service then confirms or cancels.

use std::time::Duration;

use crate::approvals::simulation::Protocol::Octo;
use crate::approvals::simulation::{
    CallKind, Fault, KeyedRequest, Profile, SearchBehaviour, Simulation,
};
use crate::support::prelude::*;

tests!("slow": sqlite [
    a_delayed_cancellation_of_a_hold_hits_no_booking,
    a_copy_from_before_the_cancellation_of_a_hold_does_not_repeat_it,
    a_spent_reference_is_replaced_behind_a_proxy_that_sends_age,
]);

async fn after_a_refused_confirmation(
    case: &Case,
    search: SearchBehaviour,
    fault: Fault,
) -> Simulation<'_> {
    let profile = Profile { search, deletes_cancelled: true, ..Profile::of(Octo) };
    let simulation = Simulation::start(case, profile).await;
    simulation.system().on_next(CallKind::Confirm, |_, _| Some(Fault::Refused(Duration::ZERO)));
    simulation.system().on_next(CallKind::Cancel, move |_, _| Some(fault));
    simulation.caller("order").expect(&KeyedRequest::creation(), 422).await;
    simulation
}

async fn a_delayed_cancellation_of_a_hold_hits_no_booking(case: &Case) {
    let late = Fault::Late(Duration::from_millis(1500));
    let simulation = after_a_refused_confirmation(case, SearchBehaviour::Current, late).await;
    assert_eq!(simulation.caller("order").calls(CallKind::Confirm), 1);
}

async fn a_copy_from_before_the_cancellation_of_a_hold_does_not_repeat_it(case: &Case) {
    let cache = SearchBehaviour::Cache(Duration::from_secs(12));
    let simulation = after_a_refused_confirmation(case, cache, Fault::LostAfter).await;
    assert_eq!(simulation.caller("order").calls(CallKind::Cancel), 1);
}

async fn a_spent_reference_is_replaced_behind_a_proxy_that_sends_age(case: &Case) {
    let profile = Profile { search: SearchBehaviour::ConstantAge(1), ..Profile::of(Octo) };
    let simulation = Simulation::start(case, profile).await;
    simulation.system().on_next(CallKind::Create, |_, _| Some(Fault::Spent));
    let caller = simulation.booked().await;
    let reference = simulation.system().order("order").active().unwrap().reference.clone();
    caller.require(reference != caller.id(), "the spent reference was used again");
}
