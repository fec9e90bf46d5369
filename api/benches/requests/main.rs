//! Requests per second, latency, processor time and memory of `api` on both databases, next to
//! limits measured in the same run.
//!
//! `make bench` runs it; `docs/reference/benchmarks.md` explains its tables. One machine runs load,
//! server, database and booking system, so only ratios within one run mean something.
#![allow(
    clippy::unwrap_used,
    clippy::expect_used,
    clippy::print_stdout,
    clippy::print_stderr,
    reason = "a benchmark talks to a terminal"
)]

mod arguments;
#[path = "../../tests/common/mod.rs"]
mod common;
mod connection;
mod database;
mod database_move;
mod desk;
mod empty_route;
mod growth;
mod http;
mod instructions;
mod limit;
mod load;
mod metrics;
mod pgbench;
mod process;
mod request;
mod rounds;
mod server;
mod sqlite;
mod sustained;
mod table;
mod traffic_spike;
mod waiting;
mod webhook;
mod workload;

use std::error::Error;
use std::process::ExitCode;

use arguments::{Arguments, HelperProcess};
use common::booking_system::{self, Limits, System, SystemCapabilities};
use mimalloc::MiMalloc;
use program::StopSignal;
use server::Servers;
use tokio::runtime::Builder;
use tokio::time::Instant;

/// As in `api`, so that the empty route differs from it in nothing but its work.
#[global_allocator]
static ALLOCATOR: MiMalloc = MiMalloc;

type BenchResult<T> = Result<T, Box<dyn Error + Send + Sync>>;

fn main() -> ExitCode {
    match run(&Arguments::read()) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("benchmark stopped: {error}");
            ExitCode::FAILURE
        }
    }
}

fn run(arguments: &Arguments) -> BenchResult<()> {
    // The empty route gets as many threads as `api`. Load and booking system use one each and leave
    // the rest to the server.
    if let Some(HelperProcess::EmptyRoute) = arguments.role {
        return Builder::new_multi_thread().enable_all().build()?.block_on(empty_route::serve());
    }
    Builder::new_current_thread().enable_all().build()?.block_on(async {
        if let Some(HelperProcess::BookingSystem) = arguments.role {
            let listener = booking_system::listen()?;
            announce(listener.local_addr()?);
            let system =
                System::new(SystemCapabilities::Instant, Limits::default(), Instant::now());
            return Err(system.serve(listener).await.into());
        }
        if arguments.rush.is_some() {
            return traffic_spike::run(arguments).await;
        }
        let servers = Servers::prepare(arguments).await?;
        let outcome = if let Some(callers) = arguments.waiting {
            unless_stopped(waiting::run(callers, &servers)).await
        } else if let Some(length) = arguments.sustained {
            unless_stopped(sustained::run(arguments, length, &servers)).await
        } else if arguments.desk {
            // The rates first: the scans of an earlier build may outlast its process.
            let compares = arguments.server.len() > 1;
            match if compares { rounds::run(arguments, &servers).await } else { Ok(()) } {
                Ok(()) => unless_stopped(desk::run(&servers, arguments.seconds * 3)).await,
                failed => failed,
            }
        } else if arguments.database_move {
            unless_stopped(database_move::run(&servers)).await
        } else if arguments.instructions {
            unless_stopped(instructions::run(&servers, arguments.check)).await
        } else {
            rounds::run(arguments, &servers).await
        };
        servers.remove().await;
        outcome
    })
}

/// Ends the measurement at Ctrl+C, so that servers and databases are still removed.
async fn unless_stopped<T>(measurement: impl Future<Output = BenchResult<T>>) -> BenchResult<T> {
    let mut stop = StopSignal::receive()?;
    tokio::select! {
        outcome = measurement => outcome,
        () = stop.requested() => Err("interrupted".into()),
    }
}

/// Prints the first line of a helper process, from which [`process::Process`] reads the port.
fn announce(address: std::net::SocketAddr) {
    println!("http://{address}");
}
