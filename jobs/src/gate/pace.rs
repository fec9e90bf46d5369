//! Says when the next call may begin: by `BOOKING_RATE`, and after a 429. It uses no clock; times
//! count from the start of the process.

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
    /// Between a 429 and the first probe. It doubles twice.
    first_probe: Duration,
    pause: Option<Pause>,
}

#[derive(Debug, Clone, Copy)]
struct Pause {
    until: Duration,
    probe_at: Duration,
    between_probes: Duration,
}

impl Pace {
    pub(super) fn new(rate: Option<Rate>, first_probe: Duration) -> Self {
        let (interval, burst) = rate.map_or_else(Default::default, |Rate { count, period }| {
            // A burst and the calls that follow it fit into one period. Two percent are left for
            // calls that reach the system late.
            let ahead = count.get() / 20;
            let interval = period.mul_f64(1.02) / (count.get() - ahead);
            (interval, interval * ahead)
        });
        Self { interval, burst, paid_at: Duration::ZERO, first_probe, pause: None }
    }

    pub(super) const fn interval(&self) -> Duration {
        self.interval
    }

    pub(super) fn is_paused(&self, now: Duration) -> bool {
        self.pause.is_some_and(|pause| now < pause.until)
    }

    /// No call may begin before this time.
    pub(super) fn opens_at(&self) -> Duration {
        self.paid_at
            .saturating_sub(self.burst)
            .max(self.pause.map_or(Duration::ZERO, |pause| pause.until.min(pause.probe_at)))
    }

    /// Counts a call. Returns whether it is a probe.
    pub(super) fn began(&mut self, now: Duration) -> bool {
        self.count(1, now);
        self.pause.take_if(|pause| now >= pause.until);
        let Some(pause) = &mut self.pause else { return false };
        pause.between_probes = (pause.between_probes * 2).min(self.first_probe * 4);
        pause.probe_at = now + pause.between_probes;
        true
    }

    /// Counts requests, such as those beyond the first that an adapter needed for one call.
    pub(super) fn count(&mut self, requests: u32, now: Duration) {
        self.paid_at = self.paid_at.max(now) + self.interval * requests;
    }

    /// Takes back a turn that made no call, for example because its request was a replay.
    pub(super) fn unused(&mut self, was_probe: bool, now: Duration) {
        self.paid_at = self.paid_at.saturating_sub(self.interval);
        if was_probe && let Some(pause) = &mut self.pause {
            pause.probe_at = now;
        }
    }

    /// The booking system answered 429.
    pub(super) fn busy(&mut self, retry_after: Duration, now: Duration) {
        let new = Pause {
            until: now,
            probe_at: now + self.first_probe,
            between_probes: self.first_probe,
        };
        let pause = self.pause.filter(|pause| now < pause.until).unwrap_or(new);
        self.pause = Some(Pause { until: pause.until.max(now + retry_after), ..pause });
    }

    pub(super) fn probe_succeeded(&mut self) {
        self.pause = None;
    }
}
