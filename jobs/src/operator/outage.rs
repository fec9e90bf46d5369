//! Decides when a command or a job that makes many lookups repeats one, and when it gives up.

use crate::booking::Unknown;
use crate::booking::adapter::Fault;

/// How often a lookup is sent that gets 429. A circuit breaker delays it in between.
pub(crate) const MAX_TRIES: u32 = 3;
/// After so many lookups in a row without a clear answer, the booking system is down. Each further
/// one could take `BOOKING_TIMEOUT`.
const MAX_CONSECUTIVE_FAILURES: u64 = 10;

#[derive(Debug, Default)]
pub(crate) struct OutageDetector {
    consecutive_failures: u64,
}

impl OutageDetector {
    /// Counts one lookup. An unreadable answer or a 404 may concern a few reservations alone, and
    /// must not keep every run from reaching the others.
    pub(crate) fn record(&mut self, failure: Option<&Fault>) {
        let is_outage = matches!(
            failure.cloned().map(Unknown::from),
            Some(
                Unknown::TimedOut
                    | Unknown::Disconnected
                    | Unknown::Status(401 | 407 | 408 | 429 | 500..)
            )
        );
        self.consecutive_failures = if is_outage { self.consecutive_failures + 1 } else { 0 };
    }

    pub(crate) const fn should_give_up(&self) -> bool {
        self.consecutive_failures >= MAX_CONSECUTIVE_FAILURES
    }
}
