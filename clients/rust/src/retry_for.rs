//! The time that a caller gives an order or a change that it hands over.

use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use crate::server::to_ms;

/// Every server can read this number of seconds, and it is longer than any limit of a server.
const LONGEST: Duration = Duration::from_secs((1 << 31) - 1);

#[derive(Clone, Copy)]
pub(crate) struct RetryFor {
    pub total: Duration,
    began: Option<(SystemTime, Instant)>,
}

impl RetryFor {
    pub(crate) fn new(total: Duration) -> Self {
        Self { total: total.min(LONGEST), began: None }
    }

    /// Counts from now, because a change may first wait for the store and the policy.
    pub(crate) fn from_now(total: Duration) -> Self {
        Self { began: Some((SystemTime::now(), Instant::now())), ..Self::new(total) }
    }

    /// The rest of the time that ends at [`RetryFor::until_ms`].
    pub(crate) fn until(until_ms: u64) -> Self {
        let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
        Self::from_now(Duration::from_millis(until_ms).saturating_sub(now))
    }

    /// Its end by the wall clock, which another process can read.
    pub(crate) fn until_ms(self) -> u64 {
        let began = self.began.map_or_else(SystemTime::now, |(wall, _)| wall);
        to_ms(began.duration_since(UNIX_EPOCH).unwrap_or_default() + self.total)
    }

    pub(crate) fn has_run_out(mut self) -> bool {
        self.seconds_left((SystemTime::now(), Instant::now())) == 0
    }

    /// Counts from its first use, and rounds down. Only the wall clock may show a sleep of the
    /// machine, but it can be set back.
    pub(crate) fn seconds_left(&mut self, now: (SystemTime, Instant)) -> u64 {
        let (wall, steady) = *self.began.get_or_insert(now);
        let passed = now.0.duration_since(wall).unwrap_or_default().max(now.1 - steady);
        self.total.saturating_sub(passed).as_secs()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_clock_that_has_moved_further_counts() {
        let (wall, steady) = (SystemTime::now(), Instant::now());
        let step = Duration::from_millis(100_500);
        let mut limit = RetryFor::new(Duration::from_secs(600));
        assert_eq!(limit.seconds_left((wall, steady)), 600);
        assert_eq!(limit.seconds_left((wall + step, steady)), 499);
        assert_eq!(limit.seconds_left((wall - step, steady + step)), 499);
        assert_eq!(limit.seconds_left((wall + 6 * step, steady)), 0);
    }
}
