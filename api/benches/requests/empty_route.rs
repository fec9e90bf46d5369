//! A route that does nothing, behind the project's own listener: what HTTP alone costs.

use jobs::process::listener;
use poem::{Route, handler, post};
use tokio::net::TcpListener;
use tokio_util::sync::CancellationToken;

use crate::{BenchResult, announce};

#[handler]
fn empty(_body: Vec<u8>) {}

pub async fn serve() -> BenchResult<()> {
    let listener = TcpListener::bind(("127.0.0.1", 0)).await?;
    announce(listener.local_addr()?);
    let routes = Route::new().at("/reservations", post(empty));
    listener::serve(
        listener,
        routes,
        listener::Limits::default(),
        CancellationToken::new(),
        std::time::Duration::ZERO,
    )
    .await;
    Ok(())
}
