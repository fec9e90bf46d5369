//! `/health/live`, `/health/ready` and `/metrics`.

use std::sync::Arc;

use poem::web::{Data, Json};
use poem::{IntoResponse, Response, handler};
use serde_json::json;
use tokio_util::sync::CancellationToken;

use crate::problem::{Code, Problem};
use crate::state::Service;

/// Cancelled when the process begins to stop.
#[derive(Debug, Clone)]
pub(crate) struct Stopping(pub CancellationToken);

#[handler]
pub(crate) fn live() -> Response {
    Json(json!({"status": "live"})).into_response()
}

/// The service is ready if it could store a booking now and is not stopping. The response also says
/// when each job last succeeded in any process, and whether that is too long ago.
#[handler]
pub(crate) async fn ready(
    service: Data<&Arc<Service>>,
    stopping: Data<&Stopping>,
) -> Result<Response, Problem> {
    if stopping.0.0.is_cancelled() {
        return Err(Problem::new(
            Code::StorageUnavailable,
            "The server is stopping. Send the request to another one, or again later.",
        ));
    }
    let health = service.settler.health().clone();
    let patience = service.patience.clone();
    let check = async move { health.ready(|run| patience.is_overdue(&run.job, run.age_ms)).await };
    Ok(Json(service.storage(check).await?).into_response())
}

/// Answers within a second. While the database is away, its values are those of the last reading.
#[handler]
pub(crate) async fn metrics(service: Data<&Arc<Service>>) -> Response {
    let text = service.exposition.text(|registry| service.metrics.register(registry)).await;
    Response::builder().content_type(jobs::process::monitor::OPENMETRICS).body(text)
}
