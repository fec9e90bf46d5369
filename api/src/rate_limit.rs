//! `RATE_LIMIT`: how many new keys an account may make in any period of the configured length.

use std::collections::{HashMap, VecDeque};
use std::num::NonZeroU32;
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

/// Remembers when the keys of the last period were made. A limiter that only refills a budget lets
/// almost twice as many pass in one period.
#[derive(Debug)]
pub(crate) struct RateLimiter {
    count: usize,
    period: Duration,
    accounts: Mutex<HashMap<String, VecDeque<Instant>>>,
}

impl RateLimiter {
    pub(crate) fn new(count: NonZeroU32, period: Duration) -> Self {
        Self {
            count: usize::try_from(count.get()).unwrap_or(usize::MAX),
            period,
            accounts: Mutex::default(),
        }
    }

    /// Counts a new key of this account.
    ///
    /// # Errors
    /// How long to wait. Nothing was counted.
    pub(crate) fn count(&self, account: &str, now: Instant) -> Result<(), Duration> {
        let mut accounts = self.accounts.lock().unwrap_or_else(PoisonError::into_inner);
        let made = accounts.entry(account.to_owned()).or_default();
        while made.front().is_some_and(|first| now.duration_since(*first) >= self.period) {
            made.pop_front();
        }
        match made.front() {
            Some(first) if made.len() >= self.count => {
                Err(self.period - now.duration_since(*first))
            }
            _ => {
                made.push_back(now);
                Ok(())
            }
        }
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a test fails by panicking")]
    use super::*;

    #[test]
    fn no_period_has_more_keys_than_the_limit() {
        let limit = 10;
        let minute = Duration::from_secs(60);
        let limiter = RateLimiter::new(NonZeroU32::new(limit).unwrap(), minute);
        let start = Instant::now();
        let at = |ms| start + Duration::from_millis(ms);
        // A caller that always has a new key, for three minutes.
        let passed: Vec<u64> =
            (0..180_000).step_by(100).filter(|ms| limiter.count("a", at(*ms)).is_ok()).collect();
        for first in &passed {
            assert!(
                passed.iter().filter(|ms| (*first..first + 60_000).contains(*ms)).count() <= 10,
                "{passed:?}"
            );
        }
        assert_eq!(passed.len(), 30);
        assert_eq!(limiter.count("a", at(179_900)), Err(Duration::from_millis(100)));
        assert_eq!(limiter.count("b", at(179_900)), Ok(()), "another account");
    }
}
