//! How a request waits for the database, and what its caller is told if the database fails.

use std::time::Duration;

use backon::ExponentialBuilder;
use entity::database::StoreError;
use tokio::time::Instant;

use crate::problem::{Code, Problem};

/// Runs a database operation in its own task, because a statement must not be cancelled half-way,
/// and waits for it at most `limit`.
///
/// # Errors
/// `storage-unavailable`, or `internal` if a row cannot be read.
pub(crate) async fn run<T: Send + 'static>(
    limit: Duration,
    operation: impl Future<Output = Result<T, StoreError>> + Send + 'static,
) -> Result<T, Problem> {
    let (done, result) = tokio::sync::oneshot::channel();
    tokio::spawn(async move { drop(done.send(operation.await)) });
    match tokio::time::timeout(limit, result).await {
        Ok(Ok(Ok(value))) => Ok(value),
        Ok(Ok(Err(error))) => Err(storage_problem(&error)),
        Ok(Err(_panicked)) => {
            tracing::error!("a database operation panicked");
            Err(Problem::new(Code::Internal, "The service failed while it handled this request."))
        }
        Err(_elapsed) => Err(storage_unavailable()),
    }
}

/// The pauses between the repetitions of a statement that found no database.
pub(crate) fn backoff() -> ExponentialBuilder {
    ExponentialBuilder::new()
        .with_min_delay(Duration::from_millis(50))
        .with_max_delay(Duration::from_millis(500))
        .without_max_times()
}

/// Says whether to repeat a statement after an error.
pub(crate) fn retry_until(end: Instant) -> impl Fn(&StoreError) -> bool {
    move |error| matches!(error, StoreError::Unavailable(_)) && Instant::now() < end
}

/// The problem for a caller whose database operation failed. Logs the error, so nobody else needs
/// to.
pub(crate) fn storage_problem(error: &StoreError) -> Problem {
    match error {
        StoreError::Unavailable(_) => {
            tracing::warn!(%error, "a database operation failed");
            storage_unavailable()
        }
        StoreError::Unreadable(_) => {
            tracing::error!(%error, "a stored row is unreadable");
            Problem::new(Code::Internal, "The service failed while it handled this request.")
        }
    }
}

pub(crate) fn storage_unavailable() -> Problem {
    Problem::new(
        Code::StorageUnavailable,
        "The service cannot reach its storage. Send the same request again.",
    )
    .retry_after_s(rand::random_range(1..=3))
}
