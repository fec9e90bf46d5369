//! What the four worlds of a chaos test share: their start and end, and the PostgreSQL server with
//! its faults.

use std::sync::Arc;

use tokio::sync::{Barrier, watch};

use super::ledger::Ledger;
use super::server::PrivateServer;

pub struct SharedResources {
    /// The private PostgreSQL server, if there is one.
    pub server: Option<Arc<PrivateServer>>,
    /// One ledger per world.
    pub ledgers: Vec<Arc<Ledger>>,
    pub fault_limit: Arc<FaultLimit>,
    barrier: Barrier,
}

impl SharedResources {
    pub fn new(
        worlds: usize,
        server: Option<Arc<PrivateServer>>,
        fault_limit: Arc<FaultLimit>,
    ) -> Self {
        let ledgers = (0..worlds).map(|_| Arc::new(Ledger::new())).collect();
        Self { server, ledgers, fault_limit, barrier: Barrier::new(worlds) }
    }

    /// Waits until every world has reached this point. A fault of the shared server must not hit a
    /// world during its setup or its final checks.
    pub async fn wait_for_all(&self) {
        self.barrier.wait().await;
    }
}

/// Counts the faults that have hit a process in all chaos tests of a run, and holds the limit of
/// `MAX_FAULTS`.
pub struct FaultLimit {
    hits: watch::Sender<u64>,
    limit: Option<u64>,
}

impl FaultLimit {
    pub fn new(limit: Option<u64>) -> Self {
        Self { hits: watch::Sender::new(0), limit }
    }

    pub fn count_one(&self) {
        self.hits.send_modify(|hits| *hits += 1);
    }

    pub fn is_reached(&self) -> bool {
        self.limit.is_some_and(|limit| *self.hits.borrow() >= limit)
    }

    /// Waits until the limit is reached. Without a limit it never returns.
    pub async fn reached(&self) {
        let limit = self.limit.unwrap_or(u64::MAX);
        let _ = self.hits.subscribe().wait_for(|hits| *hits >= limit).await;
    }
}
