//! A PostgreSQL server at a distance: a proxy that delays the traffic and counts round trips.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use tokio::runtime::Builder;
use tokio::sync::oneshot;

use super::database::{Database, Engine};
use super::proxy::{Disturbance, Inspector, Proxy, ProxyAction};

/// The proxy ends when this is dropped.
pub struct DistantDatabase {
    /// The URL for a process.
    pub url: String,
    round_trips: Arc<AtomicU64>,
    _end: oneshot::Sender<()>,
}

impl DistantDatabase {
    /// Delays each direction by `delay_ms`. Returns `None` for SQLite.
    pub async fn of(database: &Database, delay_ms: u64) -> Option<Self> {
        if database.engine == Engine::Sqlite {
            return None;
        }
        let round_trips = Arc::<AtomicU64>::default();
        let (address, counted) = (database.address(), Arc::clone(&round_trips));
        let ((started, port), (end, ended)) = (oneshot::channel(), oneshot::channel::<()>());
        let serve = async move {
            let proxy = Proxy::inspected(address, move || counter(Arc::clone(&counted))).await;
            if delay_ms > 0 {
                proxy.set(Disturbance::Slow(delay_ms));
            }
            let _ = started.send(proxy.port());
            let _ = ended.await;
        };
        // The proxy has its own thread, because a benchmark blocks while a server starts.
        std::thread::spawn(move || {
            Builder::new_current_thread().enable_all().build().expect("a runtime").block_on(serve);
        });
        let url = database.url(Some(port.await.expect("the proxy listens")));
        Some(Self { url, round_trips, _end: end })
    }

    /// The round trips of all connections so far, including their logins.
    pub fn round_trips(&self) -> u64 {
        self.round_trips.load(Ordering::SeqCst)
    }
}

/// Counts each response that follows a request, however many pieces either has.
fn counter(round_trips: Arc<AtomicU64>) -> Inspector {
    let mut was_request = false;
    Box::new(move |is_request, _| {
        if was_request && !is_request {
            round_trips.fetch_add(1, Ordering::SeqCst);
        }
        was_request = is_request;
        ProxyAction::Pass
    })
}
