//! Keeps the check to `BOOKING_RATE`.
//!
//! Only lookups wait, but they wait for all requests before them. The limiter of the service would
//! also delay writes, and so keep the two concurrent copies apart.

use std::time::Duration;

use tokio::sync::Mutex;
use tokio::time::Instant;

use crate::booking::traffic;
use crate::limiter::Rate;

/// Leaves room for the writes between two lookups, which do not wait.
const MARGIN: f64 = 1.1;

/// It counts the requests of its task, so use it inside [`traffic::measure`].
pub(crate) struct Pace {
    /// The time per request. It is zero without a rate.
    interval: Duration,
    /// When the last wait ended, and how many requests had been sent by then.
    last_wait: Mutex<(Instant, u32)>,
}

impl Pace {
    pub(crate) fn new(rate: Option<Rate>) -> Self {
        let interval = rate.map(|Rate { count, period }| period.mul_f64(MARGIN) / count.get());
        Self { interval: interval.unwrap_or_default(), last_wait: Mutex::new((Instant::now(), 0)) }
    }

    /// Waits until the rate allows another request.
    pub(crate) async fn wait(&self) {
        let mut last_wait = self.last_wait.lock().await;
        let (ended_at, sent_before) = *last_wait;
        let sent = traffic::requests_so_far();
        tokio::time::sleep_until(ended_at + self.interval * sent.saturating_sub(sent_before)).await;
        *last_wait = (Instant::now(), sent);
    }
}
