//! A command acts on no old copy, and names the cache.

use crate::approvals::simulation::{CallKind, Profile, Protocol, SearchBehaviour, Simulation};
use crate::support::prelude::*;
use crate::support::service::Exit;

tests!(sqlite [
    no_booking_is_adopted_from_an_old_copy,
    a_refresh_names_the_cache,
]);

const A_DAY_OLD: SearchBehaviour = SearchBehaviour::ConstantAge(86_400);

async fn run(simulation: &Simulation<'_>, words: &str) -> Exit {
    simulation.program("reservation-ctl").arguments(words.split(' ')).run().await
}

async fn no_booking_is_adopted_from_an_old_copy(case: &Case) {
    let simulation = Simulation::start(case, Profile::of(Protocol::Own)).await;
    let caller = simulation.booked().await;
    case.database.execute("DELETE FROM idempotency_key").await;
    case.database.execute("DELETE FROM reservation").await;
    let adopt = format!(
        "keys adopt {} --booking-id 1 --account local --reason restored --item-code ROOM \
         --quantity 2 --reserved-by order",
        caller.id()
    );
    // One lookup finds the booking, and a second one reads its values.
    let recent = SearchBehaviour::ConstantAge(1);
    for (first, second) in [(A_DAY_OLD, recent), (recent, A_DAY_OLD)] {
        simulation.system().profile.search = first;
        simulation.system().on_next(CallKind::Lookup, move |system, _| {
            system.profile.search = second;
            None
        });
        let exit = run(&simulation, &adopt).await;
        assert!(exit.expect_refusal().stderr.contains("a cache"), "{exit:?}");
    }
    simulation.system().profile.search = recent;
    run(&simulation, &adopt).await.expect_success();
}

async fn a_refresh_names_the_cache(case: &Case) {
    let simulation = Simulation::start(case, Profile::of(Protocol::Own)).await;
    let id = simulation.booked().await.id();
    simulation.system().profile.search = A_DAY_OLD;
    let exit = run(&simulation, "bookings refresh").await;
    assert!(exit.expect_refusal().stdout.contains("no clear answer: a cache"), "{exit:?}");
    let reply = simulation.servers[0].request("POST", &format!("/reservations/{id}/refresh")).await;
    assert!(reply.expect_problem(503, "booking-system-unavailable").text().contains("a cache"));
}
