//! `jobs --listen`: health checks and metrics of a process without the API.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use poem::http::StatusCode;
use poem::web::Data;
use poem::{EndpointExt, Response, Route, get, handler};
use serde_json::{Value, json};
use tokio::net::TcpListener;
use tokio_util::sync::CancellationToken;

use crate::process::health::Health;
use crate::process::listener::{self, Limits};
use crate::process::metrics::Exposition;
use crate::process::schedule::JobDeadlines;

/// The media type of `/metrics`.
pub const OPENMETRICS: &str = "application/openmetrics-text; version=1.0.0; charset=utf-8";
/// `/health/ready` answers within this time.
const READINESS_TIMEOUT: Duration = Duration::from_secs(5);

/// What the pages show.
pub(crate) struct Monitor {
    pub health: Health,
    pub patience: JobDeadlines,
    pub exposition: Exposition,
    /// Cancelled when the process begins to stop.
    pub stop: CancellationToken,
}

/// Binds the address, then serves in a task until the process stops. Returns the address.
///
/// # Errors
/// The address cannot be used.
pub(crate) async fn start(address: SocketAddr, monitor: Monitor) -> std::io::Result<SocketAddr> {
    let listener = TcpListener::bind(address).await?;
    let bound = listener.local_addr()?;
    let stop = monitor.stop.clone();
    let routes = Route::new()
        .at("/health/live", get(live))
        .at("/health/ready", get(ready))
        .at("/metrics", get(metrics));
    tokio::spawn(listener::serve(
        listener,
        routes.data(Arc::new(monitor)),
        Limits::default(),
        stop,
        Duration::ZERO,
    ));
    Ok(bound)
}

#[handler]
fn live() -> Response {
    response(StatusCode::OK, &json!({"status": "live"}))
}

#[handler]
async fn ready(monitor: Data<&Arc<Monitor>>) -> Response {
    let health = monitor.health.clone();
    let patience = monitor.patience.clone();
    // A statement must not be cancelled half-way, so it runs in a task of its own.
    let check =
        tokio::spawn(
            async move { health.ready(|run| patience.is_overdue(&run.job, run.age_ms)).await },
        );
    let not_ready = |why: &str| response(StatusCode::SERVICE_UNAVAILABLE, &json!({"status": why}));
    match tokio::time::timeout(READINESS_TIMEOUT, check).await {
        _ if monitor.stop.is_cancelled() => not_ready("stopping"),
        Ok(Ok(Ok(ready))) => response(StatusCode::OK, &json!(ready)),
        Ok(_) | Err(_) => not_ready("the database cannot be written"),
    }
}

#[handler]
async fn metrics(monitor: Data<&Arc<Monitor>>) -> Response {
    Response::builder().content_type(OPENMETRICS).body(monitor.exposition.text(|_| {}).await)
}

fn response(status: StatusCode, body: &Value) -> Response {
    Response::builder().status(status).content_type("application/json").body(body.to_string())
}
