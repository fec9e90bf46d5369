//! Prints a row after each cleanup, and a summary at the end.

use std::time::Duration;

use super::Plan;
use super::callers::Latency;
use super::observer::{CallLogs, Cleanup};
use super::steal::StealTime;
use super::verdict::Run;
use crate::load::percentile_ms;

pub const HEAD: &str = "| after, s | cleanup took, s | bookings/s | p99 ms | peak memory of api, \
     MiB | bookings with lost log entries | expired keys that wait | old log entries that wait \
     |\n|---:|---:|---:|---:|---:|---:|---:|---:|";

#[derive(Default)]
pub struct Summary {
    pub cleanups: Vec<Cleanup>,
    pub logs: CallLogs,
    pub latencies: Vec<Latency>,
    pub peak_mib: f64,
    pub steal: StealTime,
    /// Of `api` and the database.
    pub cpu_seconds: f64,
    /// Of `api` alone, which contains SQLite.
    pub api_cpu_seconds: f64,
    /// Some seconds after the last booking.
    pub waiting_events: i64,
}

impl Summary {
    /// Adds and prints a cleanup, with the bookings of the time `length` since the one before.
    pub fn add_row(
        &mut self,
        cleanup: Cleanup,
        latencies: Vec<Latency>,
        length: Duration,
        peak_mib: f64,
    ) {
        println!(
            "| {} | {:.1} | {:.0} | {:.1} | {peak_mib:.0} | {} | {} | {} |",
            cleanup.ended_ms / 1000,
            (cleanup.ended_ms - cleanup.due_ms) as f64 / 1e3,
            latencies.len() as f64 / length.as_secs_f64(),
            p99_ms(&latencies),
            self.logs.incomplete,
            cleanup.waiting_keys,
            cleanup.waiting_entries,
        );
        self.cleanups.push(cleanup);
        self.latencies.extend(latencies);
    }

    pub fn cpu_us(&self) -> f64 {
        self.cpu_seconds * 1e6 / self.latencies.len() as f64
    }

    pub fn print(&mut self, plan: &Plan) {
        let bookings = self.latencies.len();
        let per_second = bookings as f64 / plan.length.as_secs_f64();
        println!(
            "\n{bookings} bookings, {per_second:.0} per second, p99 {:.1} ms, peak memory {:.0} \
             MiB, {} with lost log entries",
            p99_ms(&self.latencies),
            self.peak_mib,
            self.logs.incomplete
        );
        println!(
            "processor time of api and database per booking: {:.0} µs, of which api: {:.0} µs",
            self.cpu_us(),
            self.api_cpu_seconds * 1e6 / bookings as f64
        );
        let minutes = self.p99_ms_by_minute();
        println!("p99 of each minute, ms: {minutes:.1?}");
        println!("steal time of each minute, s: {:.1?}", self.steal.seconds_by_minute);
        let run = Run {
            length: plan.length,
            retention: plan.retention,
            period: plan.period,
            offered_rate: plan.rate,
            bookings: bookings as i64,
            p99_ms_by_minute: minutes,
            checked_logs: self.logs.checked,
            incomplete_logs: self.logs.incomplete,
            waiting_events: self.waiting_events,
            cleanups_ms: self.cleanups.iter().map(|it| (it.due_ms, it.ended_ms)).collect(),
        };
        println!("{}", run.verdict());
    }

    fn p99_ms_by_minute(&mut self) -> Vec<f64> {
        let minute = |latency: &Latency| latency.due.as_secs() / 60;
        self.latencies.sort_by_key(minute);
        self.latencies.chunk_by(|one, next| minute(one) == minute(next)).map(p99_ms).collect()
    }
}

fn p99_ms(latencies: &[Latency]) -> f64 {
    let mut times = Vec::from_iter(latencies.iter().map(|latency| latency.took));
    times.sort_unstable();
    percentile_ms(&times, 0.99)
}
