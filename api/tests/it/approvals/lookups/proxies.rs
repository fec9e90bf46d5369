//! A proxy may add a small `Age` to a response that no cache has kept.

use std::time::Duration;

use super::MOVE;
use crate::approvals::simulation::Protocol::{self, Mapping, Octo, Own};
use crate::approvals::simulation::{
    CallKind, Fault, KeyedRequest, Profile, SearchBehaviour, Simulation,
};
use crate::support::prelude::*;

tests!("slow": sqlite [
    a_202_is_sent_after_a_deploy_with_a_mapping,
    a_202_is_sent_after_a_deploy_with_octo,
    a_202_is_sent_after_a_deploy_with_our_protocol,
    a_final_check_ends,
    a_lost_hold_is_made_again,
    the_booking_check_passes,
    an_age_that_is_the_duration_of_the_search_prevents_no_write,
    an_age_from_a_clock_that_is_off_prevents_no_write,
]);

fn with_age(protocol: Protocol, age: u64) -> Profile {
    Profile { search: SearchBehaviour::ConstantAge(age), ..Profile::of(protocol) }
}

async fn deploy_before_the_send(case: &Case, protocol: Protocol) {
    let simulation = Simulation::start(case, with_age(protocol, 1)).await;
    let (caller, creation) = (simulation.caller("order"), KeyedRequest::creation());
    simulation.system().on_each(CallKind::Create, |_, _| Some(Fault::Busy));
    caller.hand_in(&creation).await;
    let server = &simulation.servers[0];
    server.terminate();
    server.wait_for_exit().await;
    simulation.system().stop_faults();
    server.restart().await;
    caller.require(caller.watch(&creation).await, "the 202 was dropped");
    caller.expect(&creation, 201).await;
}

async fn a_202_is_sent_after_a_deploy_with_a_mapping(case: &Case) {
    deploy_before_the_send(case, Mapping).await;
}

async fn a_202_is_sent_after_a_deploy_with_octo(case: &Case) {
    deploy_before_the_send(case, Octo).await;
}

async fn a_202_is_sent_after_a_deploy_with_our_protocol(case: &Case) {
    deploy_before_the_send(case, Own).await;
}

async fn a_final_check_ends(case: &Case) {
    let simulation = Simulation::start(case, with_age(Own, 1)).await;
    let (caller, creation) = (simulation.caller("order"), KeyedRequest::creation());
    simulation.system().on_each(CallKind::Create, |_, _| Some(Fault::LostBefore));
    caller
        .until("the booking is sent", async || {
            caller.send(&creation, None).await;
            (caller.calls(CallKind::Create) > 0).then_some(())
        })
        .await;
    caller.require(!caller.watch(&creation).await, "expected a released key");
    // A `DELETE` gets 409 until the release is final.
    caller.expect_delete(204).await;
}

async fn a_lost_hold_is_made_again(case: &Case) {
    let simulation = Simulation::start(case, with_age(Octo, 1)).await;
    simulation.system().on_next(CallKind::Create, |_, _| Some(Fault::LostBefore));
    simulation.booked().await;
}

async fn the_booking_check_passes(case: &Case) {
    let simulation = Simulation::start(case, with_age(Mapping, 1)).await;
    for words in ["booking check", "booking check --book ROOM"] {
        let check = simulation.program("reservation-ctl").arguments(words.split(' '));
        check.run().await.expect_success();
    }
}

async fn move_and_cancel(simulation: &Simulation<'_>) {
    let caller = simulation.booked().await;
    caller.expect(&KeyedRequest::change(MOVE), 200).await;
    caller.expect_delete(204).await;
}

async fn an_age_that_is_the_duration_of_the_search_prevents_no_write(case: &Case) {
    let simulation = Simulation::start(case, with_age(Mapping, 2)).await;
    let slow = Fault::Slow(Duration::from_millis(2100));
    simulation.system().on_each(CallKind::Lookup, move |_, _| Some(slow));
    move_and_cancel(&simulation).await;
}

async fn an_age_from_a_clock_that_is_off_prevents_no_write(case: &Case) {
    move_and_cancel(&Simulation::start(case, with_age(Mapping, 3)).await).await;
}
