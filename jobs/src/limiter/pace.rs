//! Says when `BOOKING_RATE` lets the next call begin. It uses no clock; times count from the start
//! of the process.

use std::time::Duration;

use super::Rate;

#[derive(Debug)]
pub(super) struct RateLimiter {
    /// The time between two calls under sustained load. It is zero without a rate.
    interval: Duration,
    /// How far calls may run ahead of the interval after a quiet time.
    burst: Duration,
    /// The theoretical arrival time of the generic cell rate algorithm. Each call moves it on by
    /// `interval`.
    paid_at: Duration,
}

impl Rate {
    /// Allows a burst of 5%, and spaces the other calls so that the total stays within the rate. A
    /// margin of 2% covers calls that reach the system late.
    pub(crate) fn interval_and_burst(self) -> (Duration, Duration) {
        let Self { count, period } = self;
        let ahead = count.get() / 20;
        let interval = period.mul_f64(1.02) / (count.get() - ahead);
        (interval, interval * ahead)
    }
}

impl RateLimiter {
    pub(super) fn new(rate: Option<Rate>) -> Self {
        let (interval, burst) = rate.map(Rate::interval_and_burst).unwrap_or_default();
        Self { interval, burst, paid_at: Duration::ZERO }
    }

    pub(super) const fn interval(&self) -> Duration {
        self.interval
    }

    /// No call may begin before this time.
    pub(super) const fn next_call_at(&self) -> Duration {
        self.paid_at.saturating_sub(self.burst)
    }

    /// Counts HTTP requests against the rate. One call of an adapter may need several.
    pub(super) fn consume(&mut self, requests: u32, now: Duration) {
        self.paid_at = self.paid_at.max(now) + self.interval * requests;
    }

    /// Refunds a slot that made no call, for example because its request turned out to be a replay.
    pub(super) const fn refund(&mut self) {
        self.paid_at = self.paid_at.saturating_sub(self.interval);
    }
}
