//! Simulates the limiter during and after failures of the booking system.

use rand::rngs::Xoshiro256PlusPlus as Dice;
use rand::{RngExt as _, SeedableRng as _};

use super::population::SimulatedSystem;
use super::seeds;
use super::world::ServiceTime::About;
use super::world::{
    Caller, DEFAULT_CALLER, Failure, Observations, RequestKind, UNLIMITED_WORKERS, World,
    evenly_spaced_callers,
};

/// Returns the mean time from arrival to final response for the selected callers.
fn mean_wait(world: &World, seen: &Observations, is_meant: impl Fn(&Caller) -> bool) -> f64 {
    let meant = world.callers.iter().zip(&seen.answered_at).filter(|(caller, _)| is_meant(caller));
    let waits: Vec<_> = meant.map(|(caller, at)| at - caller.comes_at).collect();
    waits.iter().sum::<f64>() / waits.len() as f64
}

/// Draws a random booking system, and a load until `until` that it can serve. Also returns its mean
/// time per booking.
fn random_healthy_world(seed: u64, rng: &mut Dice, until: f64) -> (World, f64) {
    let SimulatedSystem { workers, takes, refuses, .. } =
        SimulatedSystem::draw(seed, seed.is_multiple_of(2));
    let call_time = (0..100).map(|_| takes.draw(rng)).sum::<f64>() / 100.0;
    let per_second = rng
        .random_range(1.0..15.0_f64)
        .min(rng.random_range(0.3..0.7) * workers as f64 / call_time);
    let items = &["show", "room", "tour", "seat"][..rng.random_range(1..=4)];
    let mut world = World::new(workers, takes);
    world.processes = if workers == UNLIMITED_WORKERS && rng.random_bool(0.3) { 2 } else { 1 };
    world.callers =
        evenly_spaced_callers((per_second * until) as usize, 0.0..until, DEFAULT_CALLER);
    for (n, caller) in world.callers.iter_mut().enumerate() {
        caller.item = items[n % items.len()];
        caller.account = ["shop", "agency"][rng.random_range(0..2)];
        caller.request_kind = match rng.random_range(0..20) {
            0 => RequestKind::Cancellation,
            1 => RequestKind::Ticket,
            _ if rng.random_bool(refuses) => RequestKind::SoldOut,
            _ => RequestKind::Booking,
        };
    }
    world.ends_at = until + 300.0;
    (world, call_time)
}

/// Asserts that 95% of the seeds meet the goal. `judge` returns the measured wait, the baseline
/// wait, the duration of a call, and a description.
fn assert_most_seeds_pass(what: &str, judge: impl Fn(u64) -> (f64, f64, f64, String)) {
    let meets_goal = |seed: &u64| {
        let (wait, yardstick, call_time, case) = judge(*seed);
        let is_met = wait <= 1.5 * yardstick + 2.0 * call_time;
        if !is_met {
            println!("seed {seed}: {wait:.1} s against {yardstick:.1} s; {case}");
        }
        is_met
    };
    let met = seeds().filter(meets_goal).count();
    println!("{what}: {met} of 200");
    assert!(met >= 190);
}

#[test]
#[ignore = "slow"]
fn after_an_incident_the_limiter_is_never_worse_than_a_restart() {
    assert_most_seeds_pass("as good as a restart", |seed| {
        let rng = &mut Dice::seed_from_u64(seed);
        let failure = [
            Failure::Gateway(1.0),
            Failure::Gateway(1.0),
            Failure::Gateway(rng.random_range(0.2..0.8)),
            Failure::Hang,
            Failure::Hang,
            Failure::InternalError,
            Failure::Maintenance,
            Failure::NoConnection,
            Failure::RateLimit,
        ][rng.random_range(0..9)];
        let begins = rng.random_range(3.0..40.0);
        let ends = begins + rng.random_range(0.0..4.1_f64).exp();
        let (mut world, call_time) = random_healthy_world(seed, rng, ends + 90.0);
        world.incident = Some((failure, begins..ends));
        world.spares_lookups = rng.random();
        let [wait, yardstick] = [false, true].map(|restarts| {
            let seen = World { restarts, ..world.clone() }.run(seed);
            let from = seen.recovered_at.unwrap();
            mean_wait(&world, &seen, |caller| (from..from + 30.0).contains(&caller.comes_at))
        });
        let World { workers, takes, incident, processes, .. } = &world;
        let rate = world.callers.len() as f64 / (ends + 90.0);
        let case = format!("{processes} x {workers} {takes:.2?} {rate:.1}/s {incident:.1?}");
        (wait, yardstick, call_time, case)
    });
}

#[test]
#[ignore = "slow"]
fn a_failure_stays_where_it_is() {
    assert_most_seeds_pass("as good as without the failure", |seed| {
        let rng = &mut Dice::seed_from_u64(seed);
        let (mut world, call_time) = random_healthy_world(seed, rng, 90.0);
        let is_ordinary = |caller: &Caller| caller.fails.is_none() && caller.comes_at >= 10.0;
        let yardstick = mean_wait(&world, &world.run(seed), is_ordinary);
        let broken = |fails| Caller { item: "broken", fails: Some(fails), ..DEFAULT_CALLER };
        let ticket = |fails| Caller {
            request_kind: RequestKind::Ticket,
            fails: Some(fails),
            ..DEFAULT_CALLER
        };
        let cancellation = |fails| Caller {
            request_kind: RequestKind::Cancellation,
            fails: Some(fails),
            ..DEFAULT_CALLER
        };
        let (count, caller) = [
            (rng.random_range(10..150), broken(Failure::Gateway(1.0))),
            (rng.random_range(10..150), broken(Failure::RateLimit)),
            (rng.random_range(10..150), broken(Failure::Hang)),
            (6, Caller { fails: Some(Failure::InternalError), ..DEFAULT_CALLER }),
            (30, cancellation(Failure::InternalError)),
            (30, cancellation(Failure::Gateway(1.0))),
            (6, Caller { fails: Some(Failure::Gateway(1.0)), ..DEFAULT_CALLER }),
            (rng.random_range(10..150), ticket(Failure::Gateway(1.0))),
        ][rng.random_range(0..8)];
        let until = if rng.random() { 10.5 } else { 80.0 };
        world.callers.extend(evenly_spaced_callers(count, 10.0..until, caller));
        let wait = mean_wait(&world, &world.run(seed), is_ordinary);
        let World { workers, takes, processes, .. } = &world;
        let Caller { request_kind: wish, item, fails, .. } = caller;
        let rate = (world.callers.len() - count) as f64 / 90.0;
        let case =
            format!("{processes} x {workers} {takes:.2?} {rate:.1}/s; {count} until {until}");
        let case = format!("{case} {wish:?} {item} {fails:?}");
        (wait, yardstick, call_time, case)
    });
}

/// Returns two means over 20 seeds: the time to serve all selected callers, and the number of
/// unknown outcomes. Each selected caller must be served, because a limiter that sends nothing has
/// no unknown outcomes either.
fn mean_duration_and_unknowns(
    what: &str,
    world: &World,
    is_meant: impl Fn(&Caller) -> bool,
) -> (f64, f64) {
    let mut seconds = 0.0;
    let mut unknown = 0.0;
    for seed in seeds().take(20) {
        let seen = world.run(seed);
        let meant = || world.callers.iter().zip(&seen.answered_at).filter(|(c, _)| is_meant(c));
        assert!(meant().all(|(_, at)| *at < world.ends_at), "{what}: unserved with seed {seed}");
        let first = meant().map(|(caller, _)| caller.comes_at).fold(f64::INFINITY, f64::min);
        seconds += (meant().map(|(_, at)| *at).fold(0.0, f64::max) - first) / 20.0;
        unknown += seen.unknown as f64 / 20.0;
    }
    println!("{what}: {seconds:.1} s, {unknown:.1} unknown");
    (seconds, unknown)
}

#[test]
#[ignore = "slow"]
fn callers_go_at_full_speed_after_an_outage() {
    for (failure, lasts, count, over) in [
        (Failure::Gateway(1.0), 5.0, 60, 15.0),
        (Failure::Gateway(1.0), 60.0, 240, 30.0),
        (Failure::Gateway(0.5), 20.0, 60, 15.0),
        (Failure::Hang, 12.0, 60, 15.0),
        (Failure::Hang, 20.0, 60, 15.0),
    ] {
        let ends = 4.0 + lasts;
        let before = evenly_spaced_callers(2 * ends as usize, 0.0..ends, DEFAULT_CALLER);
        let world = World {
            incident: Some((failure, 4.0..ends)),
            callers: [before, evenly_spaced_callers(count, ends..ends + over, DEFAULT_CALLER)]
                .concat(),
            ..World::new(UNLIMITED_WORKERS, About(2.0))
        };
        let what = format!("{failure:?} for {lasts} s");
        let (seconds, _) =
            mean_duration_and_unknowns(&what, &world, |caller| caller.comes_at >= ends);
        assert!(seconds < 2.0 * (over + 2.0));
    }
}

/// Covers outages in which only some calls fail, such as a rolling deploy. For comparison, a new
/// process serves these callers in 2 s.
#[test]
#[ignore = "slow"]
fn callers_go_at_full_speed_soon_after_a_partial_outage() {
    for (failure, lasts) in
        [(Failure::Gateway(0.33), 30.0), (Failure::Gateway(0.6), 20.0), (Failure::BrownOut, 40.0)]
    {
        let ends = 10.0 + lasts;
        let world = World {
            incident: Some((failure, 10.0..ends)),
            processes: 2,
            callers: evenly_spaced_callers(
                4 * (ends as usize + 40),
                0.0..ends + 40.0,
                DEFAULT_CALLER,
            ),
            ..World::new(UNLIMITED_WORKERS, About(2.0))
        };
        let wait = |seed| mean_wait(&world, &world.run(seed), |c| c.comes_at >= ends + 10.0);
        let longest = seeds().take(20).map(wait).fold(0.0, f64::max);
        println!("{failure:?} for {lasts} s: later callers wait up to {longest:.1} s on average");
        assert!(longest < 8.0);
    }
}

/// A proxy allows very few concurrent calls. This test would fail if the limit had a minimum, or
/// recovered quickly after every drop.
#[test]
#[ignore = "slow"]
fn a_tight_proxy_is_used_and_leaves_few_unknown_outcomes() {
    for (proxy_allows, processes, takes, count, within, may_be_unknown) in [
        (10, 1, 0.5, 300, 32.0, 40.0),
        (10, 3, 0.5, 300, 32.0, 70.0),
        (4, 3, 0.3, 1000, 150.0, 140.0),
        (2, 1, 0.3, 120, 36.0, 24.0),
        (2, 1, 3.0, 120, 360.0, 24.0),
        (2, 2, 0.3, 120, 36.0, 54.0),
        (1, 1, 0.3, 300, 180.0, 48.0),
    ] {
        let callers = vec![DEFAULT_CALLER; count];
        let world = World {
            proxy_allows,
            processes,
            callers,
            ends_at: 600.0,
            ..World::new(UNLIMITED_WORKERS, About(takes))
        };
        let what =
            format!("{count} callers in {processes} processes, proxy of {proxy_allows}, {takes} s");
        let (seconds, unknown) = mean_duration_and_unknowns(&what, &world, |_| true);
        assert!(seconds < within && unknown < may_be_unknown);
    }
}

/// A ticket read that the proxy refuses still occupies a slot, which must not make the proxy look
/// larger than it is.
#[test]
#[ignore = "slow"]
fn tickets_do_not_hide_a_tight_proxy() {
    for (count, others_take) in [(400, 0.05), (400, 0.2), (2000, 0.05), (2000, 0.2)] {
        let tickets = evenly_spaced_callers(
            count,
            2.0..42.0,
            Caller { request_kind: RequestKind::Ticket, ..DEFAULT_CALLER },
        );
        let world = World {
            proxy_allows: 4,
            others_take: Some(others_take),
            callers: [
                vec![DEFAULT_CALLER; 2],
                evenly_spaced_callers(120, 2.0..2.1, DEFAULT_CALLER),
                tickets,
            ]
            .concat(),
            ..World::new(UNLIMITED_WORKERS, About(0.5))
        };
        assert!(mean_duration_and_unknowns("a proxy of 4 and tickets", &world, |_| true).1 < 35.0);
    }
}

/// The limit must drop soon after a proxy lowers its capacity, however many calls succeeded before.
#[test]
#[ignore = "slow"]
fn a_proxy_that_becomes_tight_is_kept_to() {
    for calls in [2, 6] {
        let world = World {
            incident: Some((Failure::Narrow(calls), 20.0..900.0)),
            callers: evenly_spaced_callers(2000, 0.0..40.0, DEFAULT_CALLER),
            ends_at: 900.0,
            ..World::new(UNLIMITED_WORKERS, About(0.5))
        };
        assert!(
            mean_duration_and_unknowns(&format!("a proxy falls to {calls}"), &world, |_| true).1
                < 200.0
        );
    }
}

/// The limit must also drop under light load, where the proxy's errors are rare.
#[test]
#[ignore = "slow"]
fn a_tight_proxy_is_kept_to_on_an_ordinary_day() {
    for (proxy_allows, processes) in [(2, 1), (5, 1), (5, 2)] {
        let rng = &mut Dice::seed_from_u64(1);
        let at = |_| Caller {
            comes_at: rng.random_range(0.0..700.0 / proxy_allows as f64),
            ..DEFAULT_CALLER
        };
        let callers = (0..1000).map(at).collect();
        let world = World {
            proxy_allows,
            processes,
            callers,
            ends_at: 900.0,
            ..World::new(UNLIMITED_WORKERS, About(0.5))
        };
        let what = format!("an ordinary day in {processes} processes, proxy of {proxy_allows}");
        assert!(mean_duration_and_unknowns(&what, &world, |_| true).1 < 150.0);
    }
}

#[test]
#[ignore = "slow"]
fn stray_errors_do_not_throttle_a_spike_that_is_sold_out() {
    let callers = vec![Caller { request_kind: RequestKind::SoldOut, ..DEFAULT_CALLER }; 3000];
    let incident = Some((Failure::Gateway(0.01), 0.0..300.0));
    let world = World { callers, incident, ..World::new(UNLIMITED_WORKERS, About(1.0)) };
    assert!(mean_duration_and_unknowns("sold out", &world, |_| true).0 < 20.0);
}

#[test]
#[ignore = "slow"]
fn many_cancellations_or_tickets_do_not_open_the_limiter_for_the_next_sale() {
    for wish in [RequestKind::Cancellation, RequestKind::Ticket] {
        let many = vec![Caller { request_kind: wish, ..DEFAULT_CALLER }; 800];
        let few =
            evenly_spaced_callers(100, 0.0..100.0, Caller { account: "agency", ..DEFAULT_CALLER });
        let sale = evenly_spaced_callers(200, 120.0..120.1, DEFAULT_CALLER);
        let callers = [many, few, sale].concat();
        let world = World { callers, others_take: Some(1.0), ..World::new(2, About(0.5)) };
        assert!(
            mean_duration_and_unknowns(&format!("a sale after many of {wish:?}"), &world, |_| true)
                .1
                < 1.0
        );
    }
}

#[test]
#[ignore = "slow"]
fn calls_that_time_out_in_a_queue_lower_the_limit_permanently() {
    for (wish, takes, count, within, may_be_unknown) in [
        (RequestKind::Cancellation, 1.5, 24, 60.0, 12.0),
        (RequestKind::Cancellation, 1.5, 200, 400.0, 25.0),
        (RequestKind::Booking, 1.5, 200, 400.0, 25.0),
        (RequestKind::Booking, 4.0, 100, 500.0, 35.0),
    ] {
        let callers = vec![Caller { request_kind: wish, ..DEFAULT_CALLER }; count];
        let world = World { callers, ends_at: 900.0, ..World::new(1, About(takes)) };
        let (seconds, unknown) =
            mean_duration_and_unknowns(&format!("{count} of {wish:?}, {takes} s"), &world, |_| {
                true
            });
        assert!(seconds < within && unknown < may_be_unknown);
    }
}

#[test]
#[ignore = "slow"]
fn tickets_slow_neither_bookings_nor_the_tickets_of_another_account() {
    let ticket = Caller { request_kind: RequestKind::Ticket, ..DEFAULT_CALLER };
    let flaky = evenly_spaced_callers(
        180,
        0.0..30.0,
        Caller { fails: Some(Failure::Gateway(0.2)), ..ticket },
    );
    let of_many = ["a", "b", "c", "d", "e", "f"].map(|account| Caller { account, ..ticket });
    for tickets in [flaky, vec![ticket; 400], of_many.repeat(200)] {
        let other = evenly_spaced_callers(30, 0.5..30.0, Caller { account: "agency", ..ticket });
        let callers =
            [tickets, other, evenly_spaced_callers(120, 0.0..30.0, DEFAULT_CALLER)].concat();
        let world =
            World { callers, others_take: Some(1.0), ..World::new(UNLIMITED_WORKERS, About(1.0)) };
        let is_meant = |caller: &Caller| {
            caller.request_kind == RequestKind::Booking || caller.account == "agency"
        };
        assert!(mean_duration_and_unknowns("beside tickets", &world, is_meant).0 < 35.0);
    }
}
