//! Compares the adaptive limit with the best fixed limit, on many healthy booking systems.
//!
//! The fixed limit is the baseline. It equals the system's number of workers.

use std::num::NonZeroUsize;

use rand::rngs::Xoshiro256PlusPlus as Dice;
use rand::{RngExt as _, SeedableRng as _};

use super::seeds;
use super::world::ServiceTime::{self, About, Between, Skewed};
use super::world::{
    Caller, DEFAULT_CALLER, Failure, RequestKind, UNLIMITED_WORKERS, World, evenly_spaced_callers,
};
use crate::limiter::Concurrency::{self, Auto, Fixed};
use LoadPattern::{AfterQuiet, Burst, Steady, TwoSales};

#[derive(Debug, Clone, Copy)]
enum LoadPattern {
    Burst(usize),
    /// 1,500 simultaneous callers for a sold-out item, and 200 for another item 30 s later.
    TwoSales,
    /// Calls per second, and for how many seconds.
    Steady(f64, f64),
    /// Single calls for 100 s, and then this many calls per second for three minutes.
    AfterQuiet(usize),
}

#[derive(Debug, Clone, Copy)]
pub(super) struct SimulatedSystem {
    pub(super) workers: usize,
    pub(super) takes: ServiceTime,
    /// The second at which the duration of calls changes, and their new duration.
    later: Option<(f64, ServiceTime)>,
    /// The share of calls that it refuses immediately.
    pub(super) refuses: f64,
    /// The share of calls that get a 502, whatever the load.
    fails: f64,
    load: LoadPattern,
    processes: usize,
}

const fn system(workers: usize, takes: ServiceTime, load: LoadPattern) -> SimulatedSystem {
    SimulatedSystem { workers, takes, later: None, refuses: 0.0, fails: 0.0, load, processes: 1 }
}

#[derive(Debug)]
struct RunStats {
    seconds: f64,
    median_wait: f64,
    lost_share: f64,
}

impl SimulatedSystem {
    fn callers(&self, rng: &mut Dice) -> Vec<Caller> {
        let sold_out = Caller { request_kind: RequestKind::SoldOut, ..DEFAULT_CALLER };
        let mut callers = match self.load {
            Burst(count) => vec![DEFAULT_CALLER; count],
            TwoSales => {
                [vec![sold_out; 1500], evenly_spaced_callers(200, 30.0..30.0, DEFAULT_CALLER)]
                    .concat()
            }
            Steady(rate, end) => {
                evenly_spaced_callers((rate * end) as usize, 0.0..end, DEFAULT_CALLER)
            }
            AfterQuiet(rate) => [
                evenly_spaced_callers(30, 0.0..100.0, DEFAULT_CALLER),
                evenly_spaced_callers(rate * 180, 100.0..280.0, DEFAULT_CALLER),
            ]
            .concat(),
        };
        for caller in callers.iter_mut().filter(|_| rng.random_bool(self.refuses)) {
            caller.request_kind = RequestKind::SoldOut;
        }
        callers
    }

    fn run(&self, seed: u64, concurrency: Concurrency) -> RunStats {
        let ends_at = 86_400.0;
        let world = World {
            later: self.later,
            incident: (self.fails > 0.0).then_some((Failure::Gateway(self.fails), 0.0..ends_at)),
            processes: self.processes,
            concurrency,
            callers: self.callers(&mut Dice::seed_from_u64(seed.rotate_left(32))),
            ends_at,
            ..World::new(self.workers, self.takes)
        };
        let seen = world.run(seed);
        let slots = world.callers.iter().zip(&seen.slot_at);
        let mut waits: Vec<_> = slots.map(|(caller, at)| at.unwrap() - caller.comes_at).collect();
        RunStats {
            seconds: seen.answered_at.into_iter().fold(0.0, f64::max),
            median_wait: *waits.select_nth_unstable_by(world.callers.len() / 2, f64::total_cmp).1,
            lost_share: seen.timed_out as f64 / world.callers.len() as f64,
        }
    }

    /// Returns whether the adaptive limit met the time goal, and the share of calls that it lost.
    fn compare_with_fixed_limit(&self, seed: u64) -> (bool, f64) {
        let seen = self.run(seed, Auto);
        let share = NonZeroUsize::new(self.workers.div_ceil(self.processes)).unwrap();
        let best = self.run(seed, Fixed(share));
        let ratio = seen.seconds / best.seconds;
        let is_quick = match (self.workers, self.load) {
            (UNLIMITED_WORKERS, Steady(..) | AfterQuiet(_)) => {
                ratio <= 1.1 && seen.median_wait < 10.0
            }
            // Allow a larger ratio on an unlimited system, because the limit needs several rounds
            // to grow to the size of the burst.
            (UNLIMITED_WORKERS, _) => ratio <= 8.0,
            _ => ratio <= 1.2,
        };
        if !is_quick || seen.lost_share >= 0.02 {
            println!("seed {seed}: {ratio:.2} {seen:.3?} {self:.2?}");
        }
        (is_quick, seen.lost_share)
    }

    /// Draws a system that can serve the first calls of all processes within the timeout.
    pub(super) fn draw(seed: u64, is_wide: bool) -> Self {
        let rng = &mut Dice::seed_from_u64(!seed);
        let scale =
            |rng: &mut Dice, least: f64, most: f64| rng.random_range(least.ln()..most.ln()).exp();
        loop {
            let mean = scale(rng, if is_wide { 0.2 } else { 0.05 }, 8.0);
            let spread = rng.random_range(0.2..0.8) * mean;
            let (takes, slowest) = [
                (About(mean), mean * 1.05),
                (Between(mean - spread, mean + spread), mean + spread),
                (Skewed(mean / 1.28), mean * 3.0),
            ][rng.random_range(0..3)];
            let refuses = if rng.random_bool(0.25) { rng.random_range(0.0..0.5) } else { 0.0 };
            let processes: usize = if rng.random() { 1 } else { rng.random_range(2..=5) };
            let workers = if is_wide { UNLIMITED_WORKERS } else { scale(rng, 1.0, 65.0) as usize };
            let load = if is_wide {
                Steady(scale(rng, 2.0, 30.0), 120.0)
            } else {
                Burst(((workers as f64 / mean * 120.0) as usize).clamp(200, 3000))
            };
            let first_queue = (8 * processes).saturating_sub(workers) as f64 / workers as f64;
            if first_queue * mean + slowest <= 9.5 {
                return Self { refuses, processes, ..system(workers, takes, load) };
            }
        }
    }
}

#[test]
#[ignore = "slow"]
fn typical_systems_are_used_in_full_and_lose_few_calls() {
    let quick = About(0.2);
    let half = Between(0.4, 0.6);
    let steady = |takes, rate| system(UNLIMITED_WORKERS, takes, Steady(rate, 120.0));
    let slows = |from, to, rate| SimulatedSystem {
        later: Some((20.0, to)),
        ..system(UNLIMITED_WORKERS, from, Steady(rate, 180.0))
    };
    let slows_in_the_spike = |from, to| SimulatedSystem {
        later: Some((100.0, to)),
        ..system(UNLIMITED_WORKERS, from, AfterQuiet(15))
    };
    let usual = [
        system(4, quick, Burst(600)),
        SimulatedSystem { processes: 3, ..system(4, quick, Burst(600)) },
        SimulatedSystem { processes: 8, ..system(4, quick, Burst(6000)) },
        system(1, half, Burst(200)),
        system(16, Skewed(1.0), Burst(1500)),
        system(16, Between(1.0, 5.0), Burst(600)),
        system(8, About(4.0), Burst(400)),
        system(1, About(1.0), AfterQuiet(2)),
        SimulatedSystem { refuses: 0.5, ..system(2, half, Burst(600)) },
        SimulatedSystem { refuses: 0.8, ..system(50, About(4.0), Burst(6000)) },
        system(2, half, TwoSales),
        SimulatedSystem { later: Some((10.0, Between(0.9, 1.1))), ..system(4, quick, Burst(800)) },
        system(UNLIMITED_WORKERS, Between(0.04, 0.06), Burst(6000)),
        system(UNLIMITED_WORKERS, About(2.0), Burst(200)),
        system(UNLIMITED_WORKERS, Between(5.9, 6.1), Burst(200)),
        steady(Between(1.0, 5.0), 10.0),
        steady(Between(7.0, 9.0), 4.0),
        steady(Skewed(2.0), 20.0),
        SimulatedSystem { refuses: 0.2, ..steady(Between(2.9, 3.1), 10.0) },
        SimulatedSystem { fails: 0.03, ..steady(Between(1.5, 2.5), 15.0) },
        slows_in_the_spike(quick, Between(3.0, 7.0)),
        slows_in_the_spike(About(3.0), About(5.0)),
        slows(quick, Between(6.9, 7.1), 10.0),
        slows(Between(1.5, 2.5), Between(4.0, 6.0), 20.0),
    ];
    // These systems are hard to judge. Their first eight calls nearly time out, as on a slow system
    // with spare workers, and only lost calls show the difference.
    let deceptive =
        [system(2, Between(1.0, 3.0), Burst(200)), system(8, Between(5.9, 6.1), Burst(200))];
    // This system's random slow rounds look like an overload. We prefer avoiding lost calls, so its
    // callers sometimes wait longer than the goal.
    let uneven = steady(Between(2.0, 9.0), 10.0);
    let waits: Vec<_> = (1000..1050).map(|seed| uneven.run(seed, Auto).median_wait).collect();
    let quick_starts = waits.iter().filter(|wait| **wait < 10.0).count();
    println!("calls of 2 to 9 s: {quick_starts} of 50 cold starts meet the wait");
    assert!(quick_starts >= 35);
    let flaky =
        SimulatedSystem { fails: 0.03, ..system(UNLIMITED_WORKERS, About(2.0), Burst(1000)) };
    let seconds = (1000..1050).map(|seed| flaky.run(seed, Auto).seconds).sum::<f64>() / 50.0;
    assert!(seconds < 25.0, "stray failures throttle a burst: {seconds}");
    for (systems, may_lose) in [(&usual[..], 0.02), (&deceptive[..], 0.07)] {
        for system in systems {
            let runs: Vec<_> =
                (1000..1010).map(|seed| system.compare_with_fixed_limit(seed)).collect();
            // Tolerate three bad runs in ten, because random latencies can mimic or hide an
            // overload.
            let good = runs.iter().filter(|(is_quick, lost)| *is_quick && *lost < may_lose).count();
            assert!(good >= 7, "{good} of 10: {system:?}");
        }
    }
}

#[test]
#[ignore = "slow"]
fn nearly_all_systems_drawn_at_random_meet_the_goals() {
    for (is_wide, may_be_slow, may_lose) in [(true, 3, 0), (false, 11, 5)] {
        let runs: Vec<_> = seeds()
            .map(|seed| SimulatedSystem::draw(seed, is_wide).compare_with_fixed_limit(seed))
            .collect();
        let slow = runs.iter().filter(|(is_quick, _)| !is_quick).count();
        let losing = runs.iter().filter(|(_, lost)| *lost >= 0.02).count();
        let mean_loss = runs.iter().map(|(_, lost)| lost).sum::<f64>() / 200.0;
        println!("wide: {is_wide}; of 200, {slow} slow and {losing} losing; {mean_loss:.4} lost");
        assert!(slow <= may_be_slow && losing <= may_lose && mean_loss < 0.002);
    }
}
