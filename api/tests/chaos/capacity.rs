//! The workers and the queue of the booking system. It serves its queue in order, even if the
//! sender has gone.

use std::collections::VecDeque;
use std::fmt;
use std::time::{Duration, Instant};

use super::common::seeded_rng::SeededRng;

/// No call spends more than 720 ms here: 18 calls, 2 workers, 80 ms each. `settings::PAUSE_MS`
/// allows for that.
pub struct Capacity {
    workers: usize,
    queue: usize,
    takes: Duration,
    /// When each call that is served or queued ends, in order.
    ends: VecDeque<Instant>,
}

impl Capacity {
    pub fn roll(rng: &mut SeededRng) -> Self {
        let (workers, queue) = (rng.between(2, 4) as usize, rng.between(2, 16) as usize);
        Self {
            workers,
            queue,
            takes: Duration::from_millis(rng.between(30, 80)),
            ends: VecDeque::new(),
        }
    }

    /// Queues a call. Returns how long it waits for a worker, and how long it takes in all. `None`
    /// if the queue is full.
    pub fn accept(&mut self) -> Option<(Duration, Duration)> {
        let now = Instant::now();
        self.ends.retain(|end| *end > now);
        if self.ends.len() >= self.workers + self.queue {
            return None;
        }
        let start =
            self.ends.len().checked_sub(self.workers).map_or(now, |before| self.ends[before]);
        self.ends.push_back(start + self.takes);
        Some((start - now, start - now + self.takes))
    }
}

impl fmt::Display for Capacity {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "{} workers of {:?} per call, a queue of {}",
            self.workers, self.takes, self.queue
        )
    }
}
