//! Chaos tests. They run several `api` and `jobs` processes on one database, with a faulty booking
//! system, broken connections, killed and paused processes, and callers that retry as documented.
//! At the end of each chaos test the faults stop, and the test compares the bookings, the database
//! and every response.
//!
//! `make chaos` runs a short chaos test on each database, or longer ones on request.
//! `docs/develop/testing.md` explains how to run it and how to read the results.
//!
//! A chaos test runs four worlds, one for each kind of booking system, with 16 callers each. An
//! operator settles unknown keys by what the booking system shows. That system has a few workers
//! and a short queue, and responds with 429 when it is full.
//!
//! A third of the reservations are orders, which are repeated while their keys expire, or cancelled
//! at a random moment. Some callers ask for a 202, and then stay away or delete the reservation.
//! Each 202 must end booked, refused, cancelled or listed, and no booking may be active after a
//! 204.
#![allow(
    clippy::unwrap_used,
    clippy::expect_used,
    clippy::print_stdout,
    clippy::print_stderr,
    reason = "a test that cannot continue reports why and stops"
)]

mod accepted;
mod arguments;
mod behaviour;
mod booking;
mod booking_request;
mod bookings;
mod caller;
mod calls;
mod capacity;
#[path = "../common/mod.rs"]
mod common;
mod database;
mod fault_periods;
mod faults;
mod forgotten;
mod gateway;
mod lease;
mod ledger;
mod odds;
mod operator;
mod oracle;
mod orders;
mod process;
mod requests;
mod server;
mod settings;
mod shared;
mod strike;
mod traps;
mod world;

use std::sync::Arc;

use arguments::Arguments;
use booking::SystemCapabilities;
use common::database::Engine;
use faults::Fault;
use server::PrivateServer;
use shared::{FaultLimit, SharedResources};
use world::World;

#[test]
fn sqlite() {
    run(Engine::Sqlite);
}

#[test]
fn postgres() {
    run(Engine::Postgres);
}

/// The sums over all chaos tests of a run.
#[derive(Default)]
struct RunTotals {
    chaos_runs: u64,
    faults: u64,
    requests: u64,
    bookings: u64,
    /// Workers that lost their connections just before the finalize: how many stored their response
    /// with a retry, and how many did not.
    finalize_retries: (u64, u64),
    violations: Vec<String>,
}

/// What all chaos tests of a run share.
#[derive(Clone)]
struct Environment {
    engine: Engine,
    has_clocks: bool,
    server: Option<Arc<PrivateServer>>,
    fault_limit: Arc<FaultLimit>,
}

impl Environment {
    /// Removes faults that are impossible on this machine from the arguments, and prints a line for
    /// each.
    async fn prepare(engine: Engine, arguments: &mut Arguments) -> Self {
        // Without faults of the clock, nobody needs a clock of its own.
        let has_clocks = arguments.kinds.iter().any(|(_, _, fault)| *fault == Fault::Clock);
        let server = match engine {
            Engine::Sqlite => None,
            Engine::Postgres => PrivateServer::start(has_clocks).await,
        };
        if engine == Engine::Postgres && server.is_none() {
            let why =
                "PostgreSQL's server programs are missing (Debian: apt-get install postgresql)";
            arguments.remove(Fault::Restart, engine, why);
            arguments.remove(Fault::Clock, engine, why);
        }
        Self {
            engine,
            has_clocks,
            server: server.map(Arc::new),
            fault_limit: Arc::new(FaultLimit::new(arguments.max_faults)),
        }
    }
}

fn run(engine: Engine) {
    let mut arguments = Arguments::read();
    let database = engine.name();
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .worker_threads(2)
        .enable_all()
        .build()
        .expect("a runtime");
    let environment = runtime.block_on(Environment::prepare(engine, &mut arguments));
    let (first, mut total) = (arguments.seed, RunTotals::default());
    for seed in (0..arguments.chaos_runs).map(|n| first.wrapping_add(n)) {
        let repeat_command = arguments.repeat_command(database, seed);
        let (arguments_of_chaos_run, environment_of_chaos_run) =
            (arguments.clone(), environment.clone());
        // A panic is an error of this test program or its environment and says nothing about the
        // service. Violations of the service are collected in `total`.
        match runtime.block_on(runtime.spawn(async move {
            chaos_run(&environment_of_chaos_run, seed, &arguments_of_chaos_run).await
        })) {
            Ok(chaos_run) => total.add(chaos_run),
            Err(panicked) => panic!(
                "HARNESS FAULT, no result for the service: {panicked}\nrepeat with: \
                 {repeat_command}"
            ),
        }
        let last = total.summary(database, first, seed);
        println!("{last}");
        assert!(
            total.violations.is_empty(),
            "{last}\nrepeat with: {repeat_command}\n{}",
            total.violations.join("\n")
        );
        if environment.fault_limit.is_reached() {
            break;
        }
    }
    if let Some(server) = &environment.server {
        runtime.block_on(server.stop());
    }
    runtime.shutdown_background();
}

/// Runs one world for each of the four kinds of booking system, all at the same time.
async fn chaos_run(environment: &Environment, seed: u64, arguments: &Arguments) -> RunTotals {
    let engine = environment.engine;
    let modes = [(true, true), (true, false), (false, true), (false, false)];
    let shared = &Arc::new(SharedResources::new(
        modes.len(),
        environment.server.clone(),
        Arc::clone(&environment.fault_limit),
    ));
    let worlds = modes.into_iter().enumerate().map(async |(number, (deduplicates, looks_up))| {
        // Odd seeds use a booking system that forgets keys. Even seeds use one that remembers them,
        // so that a takeover may send again.
        let forgets = deduplicates && looks_up && seed % 2 == 1;
        let seed = seed.wrapping_mul(4).wrapping_add(number as u64);
        let (mode, ledger) =
            (SystemCapabilities { deduplicates, looks_up, forgets }, &shared.ledgers[number]);
        let world = Arc::new(
            World::create(engine, mode, seed, ledger, shared, environment.has_clocks).await,
        );
        world.run(arguments.chaos_run, &arguments.kinds).await;
        world
    });
    let worlds = futures_util::future::join_all(worlds).await;
    println!("chaos on {}, SEED={seed}, {} s", engine.name(), arguments.chaos_run.as_secs());
    let mut total = RunTotals { chaos_runs: 1, ..RunTotals::default() };
    for world in worlds {
        println!("{}", world.report());
        total.faults += world.ledger.sum("faults");
        total.requests += world.ledger.sum("responses");
        let count = |kind| world.ledger.count_of("finalize retries", kind);
        total.finalize_retries.0 += count("stored");
        total.finalize_retries.1 += count("not stored");
        total.bookings += world.booking.bookings().len() as u64;
        total.violations.extend(world.ledger.violations());
        world.remove().await;
    }
    total
}

impl RunTotals {
    fn add(&mut self, other: Self) {
        self.chaos_runs += other.chaos_runs;
        self.faults += other.faults;
        self.requests += other.requests;
        self.bookings += other.bookings;
        self.finalize_retries.0 += other.finalize_retries.0;
        self.finalize_retries.1 += other.finalize_retries.1;
        self.violations.extend(other.violations);
        // A single worker may run out of time, but most must succeed. These cases are rare, so
        // count them over all chaos tests of a run.
        let (stored, not_stored) = self.finalize_retries;
        if not_stored >= 3 && stored < not_stored {
            let what = format!(
                "{not_stored} of {} responses were never stored after a lost connection",
                stored + not_stored
            );
            self.violations.push(what);
        }
    }

    fn summary(&self, database: &str, first: u64, last: u64) -> String {
        let Self {
            chaos_runs,
            faults,
            requests,
            bookings,
            finalize_retries: (stored, not_stored),
            violations,
        } = self;
        format!(
            "TOTAL {database}: {chaos_runs} storms (seeds {first} to {last}), {faults} faults \
             injected, {requests} requests, {bookings} bookings, {} violations; finalize retries: \
             {stored} stored, {not_stored} not stored",
            violations.len()
        )
    }
}
