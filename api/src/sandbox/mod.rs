//! The sandbox: a booking system for trying out the API. It is an HTTP server of its own, and it
//! misbehaves on demand.

mod booking;
mod event_log;
mod ledger;
mod misbehaviour;
pub mod octo;
mod page;
mod routes;

use std::io;
use std::sync::Arc;
use std::time::Duration;

use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use jobs::config::Protocol;
use jobs::process::listener::{self, Limits};
use tokio::net::TcpListener;
use tokio_util::sync::CancellationToken;

pub(crate) use event_log::Storage;
use ledger::Ledger;

/// A stop waits no longer than this. Only requests that were meant to be slow can still be running
/// then.
const SHUTDOWN_GRACE: Duration = Duration::from_secs(1);

/// Returns the file `NAME.sandbox.jsonl` beside a SQLite database, and memory for any other
/// database.
pub(crate) fn file_beside(database_url: &str, protocol: Protocol) -> Storage {
    let extension = match protocol {
        Protocol::Http | Protocol::Rest => "sandbox.jsonl",
        Protocol::Octo => "octo.jsonl",
    };
    match migration::connect::sqlite_file(database_url) {
        Some(file) => Storage::File(file.with_extension(extension)),
        None => Storage::Memory,
    }
}

/// Opens the bookings. The future then serves the sandbox on `listener` until `shutdown`.
///
/// # Errors
/// One line for the user: the file of bookings cannot be read or written.
pub(crate) async fn start(
    listener: TcpListener,
    protocol: Protocol,
    storage: Storage,
    shutdown: CancellationToken,
) -> io::Result<BoxFuture<'static, ()>> {
    let unusable = match &storage {
        Storage::File(file) => format!("the sandbox cannot use its file {}", file.display()),
        Storage::Memory => "the sandbox cannot start".into(),
    };
    let unusable = |error: io::Error| io::Error::new(error.kind(), format!("{unusable}: {error}"));
    let loopback_only = listener.local_addr()?.ip().is_loopback();
    match protocol {
        Protocol::Octo => {
            let endpoint = octo::endpoint(storage, loopback_only).await.map_err(unusable)?;
            Ok(listener::serve(listener, endpoint, Limits::default(), shutdown, SHUTDOWN_GRACE)
                .map(drop)
                .boxed())
        }
        Protocol::Http | Protocol::Rest => {
            let ledger = Arc::new(Ledger::new(storage));
            // This read makes an unusable file stop the start instead of the first booking.
            routes::with_ledger(&ledger, |ledger| ledger.newest(1).map(drop))
                .await
                .map_err(unusable)?;
            Ok(listener::serve(
                listener,
                routes::endpoint(ledger, loopback_only),
                Limits::default(),
                shutdown,
                SHUTDOWN_GRACE,
            )
            .map(drop)
            .boxed())
        }
    }
}

#[cfg(test)]
mod tests;
