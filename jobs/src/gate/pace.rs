//! Says when `BOOKING_RATE` lets the next call begin. It uses no clock; times count from the start
//! of the process.

use std::time::Duration;

use super::Rate;

#[derive(Debug)]
pub(super) struct Pace {
    /// Between two calls in a rush. Zero without a rate.
    interval: Duration,
    /// How far calls may run ahead of the interval after a quiet time.
    burst: Duration,
    /// When the calls so far are paid for (the generic cell rate algorithm).
    paid_at: Duration,
}

impl Pace {
    pub(super) fn new(rate: Option<Rate>) -> Self {
        let (interval, burst) = rate.map_or_else(Default::default, |Rate { count, period }| {
            // A burst and the calls that follow it fit into one period. Two percent are left for
            // calls that reach the system late.
            let ahead = count.get() / 20;
            let interval = period.mul_f64(1.02) / (count.get() - ahead);
            (interval, interval * ahead)
        });
        Self { interval, burst, paid_at: Duration::ZERO }
    }

    pub(super) const fn interval(&self) -> Duration {
        self.interval
    }

    /// No call may begin before this time.
    pub(super) const fn opens_at(&self) -> Duration {
        self.paid_at.saturating_sub(self.burst)
    }

    /// Counts requests, such as those beyond the first that an adapter needed for one call.
    pub(super) fn count(&mut self, requests: u32, now: Duration) {
        self.paid_at = self.paid_at.max(now) + self.interval * requests;
    }

    /// Takes back a turn that made no call, for example because its request was a replay.
    pub(super) const fn unused(&mut self) {
        self.paid_at = self.paid_at.saturating_sub(self.interval);
    }
}
