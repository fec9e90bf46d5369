//! Counts the HTTP requests of one call to an adapter, for the gate.
//!
//! The count lives in the task, because an adapter of another author may call one of ours through
//! `BookingSystem`, whose signatures have no room for it.

use std::cell::Cell;
use std::time::Duration;

/// What our HTTP client saw during one call. The result tells only how the last request ended.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Traffic {
    pub(crate) requests: u32,
    /// One of the requests got 429 with this `Retry-After`.
    pub(crate) retry_after: Option<Duration>,
}

tokio::task_local! {
    static TRAFFIC: Cell<Traffic>;
}

pub(crate) async fn of<R>(call: impl Future<Output = R>) -> (R, Traffic) {
    TRAFFIC.scope(Cell::default(), async { (call.await, TRAFFIC.with(Cell::get)) }).await
}

pub(crate) fn count_request() {
    let _ = TRAFFIC
        .try_with(|traffic| traffic.update(|seen| Traffic { requests: seen.requests + 1, ..seen }));
}

pub(crate) fn count_busy(retry_after_s: u64) {
    let retry_after = Some(Duration::from_secs(retry_after_s));
    let _ = TRAFFIC.try_with(|traffic| traffic.update(|seen| Traffic { retry_after, ..seen }));
}
