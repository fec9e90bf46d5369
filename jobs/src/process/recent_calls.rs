//! Counts the calls to the booking system of the last three minutes. A page that was just opened
//! has no earlier reading of a counter.

use std::collections::VecDeque;
use std::sync::{Arc, Mutex, PoisonError};

use super::boot_clock::BootInstant;

const WINDOW_S: i64 = 180;

/// Clones share their values.
#[derive(Debug, Clone)]
pub(super) struct RecentCalls {
    started: BootInstant,
    seconds: Arc<Mutex<CountsPerSecond>>,
}

impl Default for RecentCalls {
    fn default() -> Self {
        Self { started: BootInstant::now(), seconds: Arc::default() }
    }
}

impl RecentCalls {
    pub(super) fn add(&self, failed: bool) {
        self.seconds
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .add(self.started.elapsed_ms() / 1000, failed);
    }

    /// The calls that were answered, and those that failed.
    pub(super) fn counts(&self) -> [i64; 2] {
        self.seconds
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .counts(self.started.elapsed_ms() / 1000)
    }
}

/// The counts of each second that had a call, oldest first.
#[derive(Debug, Default)]
struct CountsPerSecond(VecDeque<(i64, [i64; 2])>);

impl CountsPerSecond {
    fn add(&mut self, now_s: i64, failed: bool) {
        if self.0.back().is_none_or(|(second, _)| *second < now_s) {
            self.0.retain(|(second, _)| now_s - second < WINDOW_S);
            self.0.push_back((now_s, [0, 0]));
        }
        if let Some((_, counts)) = self.0.back_mut() {
            counts[usize::from(failed)] += 1;
        }
    }

    fn counts(&self, now_s: i64) -> [i64; 2] {
        let recent = self.0.iter().filter(|(second, _)| now_s - second < WINDOW_S);
        recent.fold([0, 0], |[answered, failed], (_, counts)| {
            [answered + counts[0], failed + counts[1]]
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_call_counts_for_three_minutes() {
        let mut seconds = CountsPerSecond::default();
        for (at, failed) in [(0, true), (0, true), (100, false)] {
            seconds.add(at, failed);
        }
        assert_eq!([179, 180, 280].map(|now| seconds.counts(now)), [[1, 2], [1, 0], [0, 0]]);
        seconds.add(1000, false);
        assert_eq!(seconds.0.len(), 1);
    }
}
