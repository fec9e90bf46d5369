//! Decides whether a rate held. A benchmark has no test harness, so
//! `api/tests/it/manual/sustained_rate.rs` includes this file and tests it.

use std::num::NonZeroU32;
use std::time::Duration;

use jobs::process::boot_clock::millis;
use jobs::scheduled::delete_expired_keys::TIME_LIMIT;

/// The p99 must stay below this in every minute. Over a whole run, quiet minutes would hide a stall.
const P99_LIMIT_MS: f64 = 100.0;

pub struct Run {
    pub length: Duration,
    pub retention: Duration,
    /// The time between two cleanups.
    pub period: Duration,
    pub offered_rate: Option<NonZeroU32>,
    pub bookings: i64,
    pub p99_ms_by_minute: Vec<f64>,
    pub checked_logs: i64,
    pub incomplete_logs: i64,
    pub waiting_events: i64,
    /// When each cleanup was due and when it ended, from the start of the load.
    pub cleanups_ms: Vec<(i64, i64)>,
}

impl Run {
    pub fn verdict(&self) -> String {
        let has_caught_up = self.has_cleanup_caught_up();
        let long_enough = self.retention + self.period * 3;
        let per_second = self.bookings as f64 / self.length.as_secs_f64();
        let offered = self.offered_rate.map_or(0.0, |rate| rate.get().into());
        let too_slow = format!("the p99 of a minute reached {P99_LIMIT_MS} ms");
        let faults = [
            // An unsent request has no latency, so the p99 alone would miss a stall at the end.
            (per_second < offered, "the bookings fell behind the offered rate"),
            (self.p99_ms_by_minute.iter().any(|p99| *p99 >= P99_LIMIT_MS), &too_slow),
            (self.incomplete_logs > 0, "the call log lost entries"),
            (self.waiting_events > 0, "the webhook's events fell behind"),
            (!has_caught_up && self.length >= long_enough, "the cleanup did not catch up"),
        ];
        let faults: Vec<_> = faults.iter().filter_map(|(is, text)| is.then_some(*text)).collect();
        if !faults.is_empty() {
            format!("The rate did NOT hold: {}. Try a lower --rate.", faults.join(", and "))
        } else if !has_caught_up {
            format!("No verdict: the cleanup needs a run of at least {long_enough:?}.")
        } else if self.checked_logs != self.bookings {
            format!("No verdict: the logs of only {} bookings were checked.", self.checked_logs)
        } else if self.offered_rate.is_none() {
            "No verdict: at full speed no request waits for its turn. Offer a --rate.".into()
        } else {
            format!("The rate held: {per_second:.0} bookings per second.")
        }
    }

    /// A cleanup ends before its time limit only if it has run out of expired rows. It counts if it
    /// is one of the last three, and keys had expired for a whole period before it. An earlier one
    /// has less to delete, so it proves nothing.
    fn has_cleanup_caught_up(&self) -> bool {
        let last_three = self.length.saturating_sub(self.period * 3);
        let counts_from_ms = millis(last_three.max(self.retention + self.period));
        self.cleanups_ms
            .iter()
            .any(|&(due, ended)| due >= counts_from_ms && ended - due < millis(TIME_LIMIT))
    }
}
