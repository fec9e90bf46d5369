//! Measures how fast a large backlog is cleared, and what it costs live requests. One backlog is
//! stale leases after an outage of the booking system, the other is expired keys. Each run also
//! measures live requests without the backlog, so the ratio is comparable between machines.
//! Further parts measure a burst after a quiet week, `bookings compare`, and the use of the disk.
//!
//! `make backlog` runs it. `api/benches/README.md` explains the tables.
#![allow(
    clippy::unwrap_used,
    clippy::expect_used,
    clippy::print_stdout,
    reason = "a benchmark that cannot continue reports why and stops"
)]

mod arguments;
mod burst;
#[path = "../../tests/common/mod.rs"]
mod common;
mod compare;
mod disk;
mod expired;
mod leases;
mod live;
mod process;
mod store;

use std::time::Duration;

use arguments::Arguments;
use clap::Parser as _;
use store::Store;
use tempfile::TempDir;

/// The duration of one call to the booking system.
const CALL_TIME: Duration = Duration::from_millis(20);

#[derive(Clone, Copy, PartialEq, Eq)]
enum Part {
    Leases,
    Expired,
    Burst,
    Compare,
    Sizes,
    Idle,
}

fn main() {
    let arguments = Arguments::parse();
    let runtime =
        tokio::runtime::Builder::new_multi_thread().enable_all().build().expect("a runtime");
    runtime.block_on(run(&arguments));
}

async fn run(arguments: &Arguments) {
    let cores = std::thread::available_parallelism().map_or(0, std::num::NonZero::get);
    println!(
        "{} live requests per second, {cores} processors shared by everything",
        arguments.rate
    );
    if let Some(delay_ms) = arguments.database_delay {
        println!("PostgreSQL is {delay_ms} ms away in each direction");
    }
    for (name, value) in &arguments.settings {
        println!("{name}={value}");
    }
    for (part, head, rows) in [
        (Part::Leases, leases::HEAD, arguments.leases),
        (Part::Expired, expired::HEAD, arguments.expired),
        (Part::Burst, burst::HEAD, arguments.burst),
        (Part::Compare, compare::HEAD, arguments.compare),
        (Part::Sizes, disk::SIZES_HEAD, arguments.sizes),
        (Part::Idle, disk::IDLE_HEAD, arguments.idle),
    ] {
        if rows == 0 {
            continue;
        }
        println!("\n{head}");
        for engine in arguments.databases() {
            let folder = TempDir::with_prefix("reservation-bench-").expect("a folder");
            let store = Store::create(engine, folder.path(), arguments.database_delay).await;
            match part {
                Part::Leases => leases::measure(arguments, &store, folder.path()).await,
                Part::Expired => expired::measure(arguments, &store, folder.path()).await,
                Part::Burst => burst::measure(arguments, &store, folder.path()).await,
                Part::Compare => compare::measure(arguments, &store, folder.path()).await,
                Part::Sizes => disk::measure_sizes(arguments, &store, folder.path()).await,
                Part::Idle => disk::measure_idle(arguments, &store, folder.path()).await,
            }
            store.remove().await;
        }
    }
}
