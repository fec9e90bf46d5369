//! The time that a caller gives an order that it hands over.

use std::time::{Duration, Instant, SystemTime};

/// Every server can read this number of seconds, and it is longer than any limit of a server.
const LONGEST: Duration = Duration::from_secs((1 << 31) - 1);

pub(crate) struct RetryFor {
    total: Duration,
    began: Option<(SystemTime, Instant)>,
}

impl RetryFor {
    pub(crate) fn new(total: Duration) -> Self {
        Self { total: total.min(LONGEST), began: None }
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
