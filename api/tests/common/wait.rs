//! Helpers that wait, and that run requests at the same time.

use std::future::{Future, IntoFuture};
use std::time::{Duration, Instant};

/// Long enough for a machine that does much else. Only a failing test waits this long.
pub const TIMEOUT: Duration = Duration::from_secs(120);

/// Polls `ask` until it returns `Some`. Fails with `what` after [`TIMEOUT`].
pub async fn eventually<T>(what: &str, mut ask: impl AsyncFnMut() -> Option<T>) -> T {
    let began = Instant::now();
    loop {
        if let Some(value) = ask().await {
            return value;
        }
        assert!(began.elapsed() < TIMEOUT, "timed out waiting until {what}");
        // Each question costs a connection, so a long wait asks less often.
        tokio::time::sleep(
            (began.elapsed() / 5).clamp(Duration::from_millis(50), Duration::from_millis(200)),
        )
        .await;
    }
}

/// Runs all futures concurrently and returns their results in order.
pub async fn together<F: IntoFuture>(all: impl IntoIterator<Item = F>) -> Vec<F::Output>
where
    F::IntoFuture: Future<Output = F::Output>,
{
    futures_util::future::join_all(all.into_iter().map(IntoFuture::into_future)).await
}

/// Sleeps, for tests in which a lease or a retention must run out.
pub async fn sleep_ms(milliseconds: u64) {
    tokio::time::sleep(Duration::from_millis(milliseconds)).await;
}
