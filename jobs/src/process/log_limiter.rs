//! Lets one line of a kind into the log per period. During an outage thousands of requests fail for
//! one reason.

use std::collections::HashMap;
use std::sync::{Mutex, PoisonError};

use crate::process::boot_clock::BootInstant;

/// When each kind was last logged, and how many lines were left out since.
#[derive(Debug, Default)]
pub struct LogLimiter<const EVERY_MS: i64 = 60_000>(
    Mutex<HashMap<&'static str, (BootInstant, u64)>>,
);

impl<const EVERY_MS: i64> LogLimiter<EVERY_MS> {
    /// Returns how many lines of this kind were left out since the last one; `None` leaves this one
    /// out, too.
    pub fn pass(&self, kind: &'static str, now: BootInstant) -> Option<u64> {
        let mut kinds = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        match kinds.get_mut(kind) {
            Some((last, left_out)) if now < last.plus_ms(EVERY_MS) => {
                *left_out += 1;
                None
            }
            _ => Some(kinds.insert(kind, (now, 0)).map_or(0, |(_, left_out)| left_out)),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_line_of_each_kind_passes_per_minute() {
        let quiet = <LogLimiter>::default();
        let now = BootInstant::now();
        let passed = [("a", 0), ("a", 1), ("b", 1), ("a", 2), ("a", 60_000), ("a", 60_001)]
            .map(|(kind, ms)| quiet.pass(kind, now.plus_ms(ms)));
        assert_eq!(passed, [Some(0), None, Some(0), None, Some(2), None]);
    }
}
