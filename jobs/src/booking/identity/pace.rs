//! Keeps the calls of a start within `BOOKING_RATE`. Otherwise our own burst would get 429, which
//! refuses the start, and every further start would send the same burst.
//!
//! The concurrency limiter does not fit. Its callers give up after `ANSWER_WITHIN`, and a failed
//! check of the settings must not open its circuit breaker.

use std::sync::Arc;
use std::time::Duration;

use tokio::sync::Mutex;
use tokio::time::{Instant, sleep};

use crate::booking::traffic;

/// Clones share one budget. The default never waits.
#[derive(Debug, Clone, Default)]
pub(crate) struct StartupPace {
    interval: Duration,
    /// How far calls may run ahead of the interval.
    burst: Duration,
    /// When the rate will have caught up with the requests so far.
    paid_at: Arc<Mutex<Option<Instant>>>,
}

impl StartupPace {
    pub(crate) fn new(interval: Duration, burst: Duration) -> Self {
        Self { interval, burst, paid_at: Arc::default() }
    }

    /// Waits as long as the earlier calls require, and makes this one. Only requests that bypass
    /// the limiter delay the next call here, because the limiter counts the others.
    pub(crate) async fn call<R>(&self, call: impl Future<Output = R>) -> R {
        let mut paid_at = self.paid_at.lock().await;
        let owed = || paid_at.map_or(Duration::ZERO, |at| at.duration_since(Instant::now()));
        sleep(owed().saturating_sub(self.burst)).await;
        let (result, sent) = traffic::measure(call).await;
        *paid_at = Some(Instant::now() + owed() + self.interval * sent.requests);
        result
    }
}
