//! The callers of a traffic spike. Each retries under its key, as `Retry-After` says.

use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use tokio::time::Instant;

use crate::BenchResult;
use crate::common::reply::Reply;
use crate::common::wire::{HttpConnection, UnframedBody};
use crate::request::key_text;
use crate::workload::new_key;

/// The pause after a request that got no response.
const PAUSE: Duration = Duration::from_secs(1);

/// What the callers have seen.
#[derive(Clone, Default)]
pub struct CallerCounts {
    pub requests: usize,
    pub confirmed_at: Vec<Duration>,
    /// Keys that got a 202.
    pub accepted: usize,
    /// Callers that were told to ask an operator.
    pub gave_up: usize,
}

pub struct Callers {
    /// The port of each process, or `None` while it is down.
    ports: Mutex<Vec<Option<u16>>>,
    respond_async: bool,
    began: Instant,
    counts: Mutex<CallerCounts>,
}

impl Callers {
    pub fn new(ports: impl Iterator<Item = u16>, respond_async: bool, began: Instant) -> Arc<Self> {
        Arc::new(Self {
            ports: Mutex::new(ports.map(Some).collect()),
            respond_async,
            began,
            counts: Mutex::default(),
        })
    }

    pub fn counts(&self) -> MutexGuard<'_, CallerCounts> {
        self.counts.lock().unwrap()
    }

    pub fn ports(&self) -> MutexGuard<'_, Vec<Option<u16>>> {
        self.ports.lock().unwrap()
    }

    /// Plays one caller.
    pub async fn call(self: Arc<Self>, number: usize, repeats: bool) -> BenchResult<()> {
        loop {
            self.reserve(number).await?;
            if !repeats {
                return Ok(());
            }
        }
    }

    async fn reserve(&self, caller: usize) -> BenchResult<()> {
        let key = key_text(new_key());
        let body = format!(r#"{{"item_code":"CONCERT","quantity":1,"reserved_by":"guest-{key}"}}"#);
        let prefer = if self.respond_async { "Prefer: respond-async\r\n" } else { "" };
        let request = format!(
            "POST /reservations HTTP/1.1\r\nHost: 127.0.0.1\r\nIdempotency-Key: \
             \"{key}\"\r\nContent-Type: application/json\r\n\
             {prefer}Content-Length: {}\r\n\r\n{body}",
            body.len()
        );
        let mut was_accepted = false;
        // Each attempt goes to the next process, as behind a load balancer.
        for turn in caller.. {
            let port = {
                let ports = self.ports();
                ports[turn % ports.len()]
            };
            let Some(reply) = exchange(port, &request).await else {
                tokio::time::sleep(PAUSE).await;
                continue;
            };
            let retry_after = reply.header("retry-after").and_then(|seconds| seconds.parse().ok());
            {
                let mut counts = self.counts();
                counts.requests += 1;
                match (reply.status, retry_after) {
                    (201, _) => counts.confirmed_at.push(self.began.elapsed()),
                    (202, Some(_)) => {
                        counts.accepted += usize::from(!std::mem::replace(&mut was_accepted, true))
                    }
                    (409 | 429 | 503, Some(_)) => {}
                    (409, None) if reply.code().as_deref() == Some("outcome-unknown") => {
                        counts.gave_up += 1
                    }
                    _ => return Err(format!("a caller got {reply:?}").into()),
                }
            }
            let Some(seconds) = retry_after else { break };
            tokio::time::sleep(Duration::from_secs(seconds)).await;
        }
        Ok(())
    }
}

/// Sends a request on a new connection. `None` if there is no response.
pub async fn exchange(port: Option<u16>, request: &str) -> Option<Reply> {
    let mut wire = HttpConnection::connect(port?).await.ok()?;
    wire.write(request.as_bytes()).await.ok()?;
    wire.read(UnframedBody::UntilClose).await.ok().map(Reply::new)
}
