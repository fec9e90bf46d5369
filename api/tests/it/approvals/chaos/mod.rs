//! Each seed draws a booking system. Callers book, change, cancel and withdraw, staff decide and
//! edit, calls get lost, and servers are killed. Every final response must be true, and after the
//! faults have stopped every key must settle.
//!
//! `CHAOS_SEED=7` runs one seed, and `CHAOS_SEED=100-199` a range.

mod draw;
mod order;

use std::panic::AssertUnwindSafe;
use std::time::{Duration, Instant};

use futures_util::{FutureExt, StreamExt, stream};
use tokio::sync::Mutex;

use super::simulation::{Simulation, System};
use crate::common::seeded_rng::SeededRng;
use crate::support::Engine;
use crate::support::prelude::*;

tests!("slow": both[every_answer_is_true_and_every_key_settles]);

/// Our protocol and OCTO behind a cache, a mapping with lag and with replicas, a constant `Age`,
/// and a mapping that reads only the id of a pending booking.
const USUAL_SEEDS: [u64; 6] = [2, 32, 34, 48, 49, 59];
const ORDERS: u64 = 24;
const FAULTS_LAST: Duration = Duration::from_secs(24);

fn seeds() -> Vec<u64> {
    let Ok(text) = std::env::var("CHAOS_SEED") else { return USUAL_SEEDS.into() };
    let number = |text: &str| text.parse::<u64>().expect("CHAOS_SEED is like 7 or 3,100-199");
    let ranges = text.split(',').map(|range| range.split_once('-').unwrap_or((range, range)));
    ranges.flat_map(|(first, last)| number(first)..=number(last)).collect()
}

async fn every_answer_is_true_and_every_key_settles(case: &Case) {
    // A seed mostly waits. On PostgreSQL, the connections of its servers set the limit.
    let side_by_side = if case.engine == Engine::Sqlite { 20 } else { 3 };
    let next_start = Mutex::new(Instant::now());
    let chaos_runs = stream::iter(seeds()).map(|seed| chaos_run(case.engine, seed, &next_start));
    let failures = chaos_runs.buffer_unordered(side_by_side).concat().await;
    assert!(failures.is_empty(), "the histories are above:\n{}", failures.join("\n"));
}

/// Returns one line per order that has failed.
async fn chaos_run(engine: Engine, seed: u64, next_start: &Mutex<Instant>) -> Vec<String> {
    let mut next_start = next_start.lock().await;
    tokio::time::sleep_until((*next_start).into()).await;
    let (case, began) = (Case::new(engine).await, Instant::now());
    let mut rng = SeededRng::of(seed, "kills");
    let kills = rng.percent(25);
    let mut simulation = Simulation::start(&case, draw::profile(seed)).await;
    // The slower a server starts, the busier is the machine, and the fewer chaos tests run
    // together.
    *next_start = Instant::now() + began.elapsed() * 2;
    drop(next_start);
    if kills {
        simulation.add_server().await;
    }
    draw::faults(seed, &mut simulation.system());
    let names = Vec::from_iter((0..ORDERS).map(|number| format!("seed {seed} order {number}")));
    let orders =
        together(names.iter().map(|name| {
            AssertUnwindSafe(order::run(simulation.caller(name), seed)).catch_unwind()
        }));
    let surroundings = async {
        let calm = Instant::now() + FAULTS_LAST;
        while Instant::now() < calm {
            sleep_ms(rng.between(3000, 9000)).await;
            if kills {
                let server = rng.one_of(&simulation.servers);
                server.kill_9();
                for name in &names {
                    simulation.system().note(name, "fault   a server is killed".into());
                }
                server.restart().await;
            }
        }
        simulation.system().stop_faults();
        shorten_pauses(&case).await
    };
    let ends = tokio::select! {
        ends = orders => ends,
        never = surroundings => never,
    };
    let judged: usize = ends.iter().flatten().sum();
    let failures = Vec::from_iter(ends.into_iter().filter_map(Result::err).map(|panic| {
        let first_line = panic.downcast_ref::<String>().and_then(|text| text.lines().next());
        first_line.map_or_else(|| format!("seed {seed}"), str::to_owned)
    }));
    let (failed, took) = (failures.len(), began.elapsed());
    eprintln!("seed {seed}: {judged} true answers, {failed} failed orders, {took:.0?}");
    assert!(judged + failed > 0, "seed {seed}: no caller got a final response");
    drop(simulation);
    case.verify_and_remove().await;
    failures
}

/// The pauses between rechecks grow to minutes. No in-flight window gets shorter by this.
async fn shorten_pauses(case: &Case) -> ! {
    loop {
        let soon = System::now().as_millis() + 4000;
        let statement = format!(
            "UPDATE idempotency_key SET next_look_at_ms = {soon} \
             WHERE state = 'outcome_unknown' AND next_look_at_ms > {soon}"
        );
        case.database.execute(&statement).await;
        sleep_ms(4000).await;
    }
}
