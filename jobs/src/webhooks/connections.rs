//! Decides whether a connection to a receiver stays open for the next event.
//!
//! Reuse saves a handshake per event. But a server such as Apache's prefork gives each open
//! connection a worker. With few workers, our other calls wait until we close theirs.

use std::pin::pin;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use reqwest::Response;
use tokio::sync::Semaphore;
use tokio::time::timeout;

use crate::process::boot_clock::BootInstant;

/// One worker may wait this long, or twice as long, on each of 16 connections in turn. The last call
/// must still be answered within its timeout.
pub(super) const IDLE_TIMEOUT: Duration = Duration::from_millis(250);
/// A call that takes longer may be waiting for a worker.
const SLOW_CALL: Duration = Duration::from_secs(1);
/// Events flow while quick responses follow each other within this time.
const FLOW_GAP: Duration = Duration::from_millis(500);
/// Beyond these limits, a new connection costs less than the rest of a response's body.
const BODY_TIMEOUT: Duration = Duration::from_millis(500);
const MAX_BODY_BYTES: usize = 64 << 10;
/// A receiver that delays every body must not use up our file descriptors.
const MAX_OPEN_BODIES: u8 = 64;

#[derive(Debug)]
pub(super) struct Connections {
    quick_response_at: Mutex<Option<BootInstant>>,
    /// Each slow call holds a clone until it ends or is dropped.
    slow_calls: Arc<()>,
    open_bodies: Arc<Semaphore>,
}

impl Default for Connections {
    fn default() -> Self {
        Self {
            quick_response_at: Mutex::default(),
            slow_calls: Arc::default(),
            open_bodies: Arc::new(Semaphore::new(MAX_OPEN_BODIES.into())),
        }
    }
}

impl Connections {
    /// Whether the next call may leave its connection open.
    pub(super) fn may_keep_alive(&self) -> bool {
        Arc::strong_count(&self.slow_calls) == 1
            && self.quick_response_at().is_some_and(|at| at.elapsed() < FLOW_GAP)
    }

    /// Awaits a call, and notes whether it was slow.
    pub(super) async fn observe<T>(&self, call: impl Future<Output = T>) -> T {
        let mut call = pin!(call);
        if let Ok(response) = timeout(SLOW_CALL, &mut call).await {
            *self.quick_response_at() = Some(BootInstant::now());
            return response;
        }
        let _slow = Arc::clone(&self.slow_calls);
        call.await
    }

    /// Only a connection whose response was read to its end is used again. The call does not wait
    /// for that, because many receivers do their work between the head and the end of the body.
    /// Some stop that work if we hang up, so it does wait while too many bodies are open.
    pub(super) async fn discard_body(&self, mut response: Response) {
        let Ok(permit) = Arc::clone(&self.open_bodies).acquire_owned().await else { return };
        tokio::spawn(timeout(BODY_TIMEOUT, async move {
            let _permit = permit;
            let mut bytes = 0;
            while bytes <= MAX_BODY_BYTES
                && let Ok(Some(chunk)) = response.chunk().await
            {
                bytes += chunk.len();
            }
        }));
    }

    /// Waits until the open bodies have ended, so that the process may exit.
    pub(super) async fn finish_bodies(&self) {
        drop(self.open_bodies.acquire_many(MAX_OPEN_BODIES.into()).await);
    }

    fn quick_response_at(&self) -> MutexGuard<'_, Option<BootInstant>> {
        self.quick_response_at.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn connections_stay_open_only_while_events_flow_and_no_call_waits() {
        let connections = Connections::default();
        assert!(!connections.may_keep_alive());

        let mut waiting = Box::pin(connections.observe(std::future::pending::<()>()));
        while Arc::strong_count(&connections.slow_calls) == 1 {
            let _ = timeout(SLOW_CALL / 10, &mut waiting).await;
        }
        connections.observe(async {}).await;
        assert!(!connections.may_keep_alive());

        drop(waiting);
        let mut keeps_alive = false;
        // A busy machine may pause this test for longer than the gap.
        for _ in 0..10 {
            connections.observe(async {}).await;
            keeps_alive |= connections.may_keep_alive();
        }
        assert!(keeps_alive);
        crate::process::boot_clock::skip_for_test(FLOW_GAP);
        assert!(!connections.may_keep_alive());
    }
}
