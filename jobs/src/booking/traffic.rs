//! Counts the HTTP requests of one call to an adapter, for the concurrency limiter.
//!
//! The count lives in the task, so that no adapter has to pass it on.

use std::cell::Cell;
use std::time::Duration;

/// What our HTTP client saw during one call. The result tells only how the last request ended.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct CallHttpStats {
    pub(crate) requests: u32,
    /// One of the requests got 429 with this `Retry-After`.
    pub(crate) retry_after: Option<Duration>,
}

tokio::task_local! {
    static TRAFFIC: Cell<CallHttpStats>;
}

pub(crate) async fn measure<R>(call: impl Future<Output = R>) -> (R, CallHttpStats) {
    TRAFFIC.scope(Cell::default(), async { (call.await, TRAFFIC.with(Cell::get)) }).await
}

/// Counts the requests of `work`, but keeps its `Retry-After` from the limiter. A throttled search
/// after a booking would otherwise pause the next bookings, which the system accepts.
pub(crate) async fn without_retry_after<R>(work: impl Future<Output = R>) -> R {
    let (result, inner) = measure(work).await;
    (0..inner.requests).for_each(|_| count_request());
    result
}

/// The requests of the call that is being measured.
pub(crate) fn requests_so_far() -> u32 {
    TRAFFIC.try_with(|traffic| traffic.get().requests).unwrap_or(0)
}

pub(crate) fn count_request() {
    let _ = TRAFFIC.try_with(|traffic| {
        traffic.update(|seen| CallHttpStats { requests: seen.requests + 1, ..seen })
    });
}

pub(crate) fn record_retry_after(retry_after_s: u64) {
    let retry_after = Some(Duration::from_secs(retry_after_s));
    let _ =
        TRAFFIC.try_with(|traffic| traffic.update(|seen| CallHttpStats { retry_after, ..seen }));
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_request_counts_although_its_retry_after_does_not() {
        let throttled = async {
            count_request();
            record_retry_after(5);
        };
        let ((), seen) = measure(without_retry_after(throttled)).await;
        assert_eq!((seen.requests, seen.retry_after), (1, None));
    }
}
