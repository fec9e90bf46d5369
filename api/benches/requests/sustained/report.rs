//! Prints a row after each cleanup, and decides whether the rate held.

use std::time::Duration;

use jobs::process::boot_clock::millis;
use jobs::scheduled::delete_expired_keys::TIME_LIMIT;

use super::Plan;
use super::callers::Latency;
use super::observer::{CallLogs, Cleanup};
use super::steal::StealTime;
use crate::load::percentile_ms;

pub const HEAD: &str = "| after, s | cleanup took, s | bookings/s | p99 ms | peak memory of api, \
     MiB | bookings with lost log entries | expired keys that wait | old log entries that wait \
     |\n|---:|---:|---:|---:|---:|---:|---:|---:|";

/// The p99 must stay below this in every minute. Over a whole run, quiet minutes would hide a stall.
const P99_LIMIT_MS: f64 = 100.0;

#[derive(Default)]
pub struct Summary {
    pub cleanups: Vec<Cleanup>,
    pub logs: CallLogs,
    pub latencies: Vec<Latency>,
    pub peak_mib: f64,
    pub steal: StealTime,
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
        let minutes = self.p99_ms_by_minute();
        println!("p99 of each minute, ms: {minutes:.1?}");
        println!("steal time of each minute, s: {:.1?}", self.steal.seconds_by_minute);
        println!("{}", self.verdict(plan, per_second, &minutes));
    }

    fn p99_ms_by_minute(&mut self) -> Vec<f64> {
        let minute = |latency: &Latency| latency.due.as_secs() / 60;
        self.latencies.sort_by_key(minute);
        self.latencies.chunk_by(|one, next| minute(one) == minute(next)).map(p99_ms).collect()
    }

    fn verdict(&self, plan: &Plan, per_second: f64, minutes: &[f64]) -> String {
        // A run ends before its time limit only if it has run out of expired rows.
        let has_caught_up = self.cleanups.iter().any(|cleanup| {
            had_full_load(cleanup, plan) && cleanup.ended_ms - cleanup.due_ms < millis(TIME_LIMIT)
        });
        let long_enough = plan.retention + plan.period * 3;
        let offered = plan.rate.map_or(0.0, |rate| rate.get().into());
        let too_slow = format!("the p99 of a minute reached {P99_LIMIT_MS} ms");
        let faults = [
            // An unsent request has no latency, so the p99 alone would miss a stall at the end.
            (per_second < offered, "the bookings fell behind the offered rate"),
            (minutes.iter().any(|p99| *p99 >= P99_LIMIT_MS), &too_slow),
            (self.logs.incomplete > 0, "the call log lost entries"),
            (!has_caught_up && plan.length >= long_enough, "the cleanup did not catch up"),
        ];
        let faults: Vec<_> = faults.iter().filter_map(|(is, text)| is.then_some(*text)).collect();
        if !faults.is_empty() {
            format!("The rate did NOT hold: {}. Try a lower --rate.", faults.join(", and "))
        } else if !has_caught_up {
            format!("No verdict: the cleanup needs a run of at least {long_enough:?}.")
        } else if self.logs.checked != self.latencies.len() as i64 {
            format!("No verdict: the logs of only {} bookings were checked.", self.logs.checked)
        } else if plan.rate.is_none() {
            "No verdict: at full speed no request waits for its turn. Offer a --rate.".into()
        } else {
            format!("The rate held: {per_second:.0} bookings per second.")
        }
    }
}

/// Whether this is one of the last three runs, and keys had expired for a whole period before it.
/// An earlier run has less to delete, so it proves nothing.
fn had_full_load(cleanup: &Cleanup, plan: &Plan) -> bool {
    let last_three = plan.length.saturating_sub(plan.period * 3);
    cleanup.due_ms >= millis(last_three.max(plan.retention + plan.period))
}

fn p99_ms(latencies: &[Latency]) -> f64 {
    let mut times = Vec::from_iter(latencies.iter().map(|latency| latency.took));
    times.sort_unstable();
    percentile_ms(&times, 0.99)
}
