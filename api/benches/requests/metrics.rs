//! Measures what it costs to record the metrics of a request. A load cannot show so little, so this
//! runs the same calls alone.

use std::hint::black_box;
use std::time::{Duration, Instant};

use entity::database::statistics::Statistics;
use entity::key::Operation;

const REQUESTS: u32 = 100_000;

pub fn print() {
    let (http, work, database) = (
        api::metrics::Metrics::default(),
        jobs::process::metrics::Metrics::default(),
        Statistics::default(),
    );
    let took = Duration::from_millis(5);
    let replay = || {
        http.replays_from_memory.inc();
        http.answered("POST", 201, None, black_box(true), took);
    };
    let fresh = || {
        // Claim and finalize.
        for _ in 0..2 {
            let began = Instant::now();
            database.statements.inc();
            database.batch_rows.observe(1.0);
            database.statement_seconds.observe(began.elapsed().as_secs_f64());
        }
        work.call_ended("book", "done", black_box(5));
        work.attempt_ended(Operation::Create, "pending", "request");
        http.answered("POST", 201, None, black_box(false), took);
    };
    println!("\n| metrics of one request | CPU, µs |\n|---|---:|");
    println!("| fresh | {:.2} |\n| replay | {:.2} |", time(fresh), time(replay));
}

/// Microseconds a call.
fn time(record: impl Fn()) -> f64 {
    let began = Instant::now();
    for _ in 0..REQUESTS {
        record();
    }
    began.elapsed().as_secs_f64() * 1e6 / f64::from(REQUESTS)
}
