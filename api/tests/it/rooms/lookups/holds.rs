//! An OCTO supplier first makes a hold, which the service then confirms or cancels.

use std::time::Duration;

use crate::rooms::simulation::Protocol::Octo;
use crate::rooms::simulation::{Fault, Keyed, Kind, Profile, Search, Simulation};
use crate::support::prelude::*;

tests!("slow": sqlite [
    a_delayed_cancellation_of_a_hold_hits_no_booking,
    a_copy_from_before_the_cancellation_of_a_hold_does_not_repeat_it,
    a_spent_reference_is_replaced_behind_a_proxy_that_sends_age,
]);

async fn after_a_refused_confirmation(case: &Case, search: Search, fault: Fault) -> Simulation<'_> {
    let profile = Profile { search, deletes_cancelled: true, ..Profile::of(Octo) };
    let simulation = Simulation::start(case, profile).await;
    simulation.system().on_next(Kind::Confirm, |_, _| Some(Fault::Refused(Duration::ZERO)));
    simulation.system().on_next(Kind::Cancel, move |_, _| Some(fault));
    simulation.caller("order").expect(&Keyed::creation(), 422).await;
    simulation
}

async fn a_delayed_cancellation_of_a_hold_hits_no_booking(case: &Case) {
    let late = Fault::Late(Duration::from_millis(1500));
    let simulation = after_a_refused_confirmation(case, Search::Current, late).await;
    assert_eq!(simulation.caller("order").calls(Kind::Confirm), 1);
}

async fn a_copy_from_before_the_cancellation_of_a_hold_does_not_repeat_it(case: &Case) {
    let cache = Search::Cache(Duration::from_secs(12));
    let simulation = after_a_refused_confirmation(case, cache, Fault::LostAfter).await;
    assert_eq!(simulation.caller("order").calls(Kind::Cancel), 1);
}

async fn a_spent_reference_is_replaced_behind_a_proxy_that_sends_age(case: &Case) {
    let profile = Profile { search: Search::ConstantAge(1), ..Profile::of(Octo) };
    let simulation = Simulation::start(case, profile).await;
    simulation.system().on_next(Kind::Create, |_, _| Some(Fault::Spent));
    let caller = simulation.booked().await;
    let reference = simulation.system().order("order").active().unwrap().reference.clone();
    caller.require(reference != caller.id(), "the spent reference was used again");
}
