//! Connections to PostgreSQL between two statements.
//!
//! Whenever a connection comes back to the pool of sqlx, the pool pings it. That is one more round
//! trip per statement, and meanwhile the next statement needs another connection, whose session on
//! the server has read less. So a connection stays here for a moment, and the next statement takes
//! the one that was used last.

use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use sea_orm::sqlx::Postgres;
use sea_orm::sqlx::pool::PoolConnection;
use tokio::time::Instant;

use super::outdated::LostSessionTracker;

/// A ping before every use of a connection would be one more round trip per statement.
pub(super) const PING_IF_IDLE_FOR: Duration = Duration::from_secs(5);
/// After this long a connection goes back to the pool, which closes it when it is old.
const MAX_CHECKOUT: Duration = Duration::from_secs(60);

/// A connection that was taken from the pool.
#[derive(Debug)]
pub(super) struct PooledConnection {
    pub(super) inner: PoolConnection<Postgres>,
    since: Instant,
    used_at: Instant,
}

impl PooledConnection {
    /// `since` is when we asked the pool. Any session lost after that outdates this connection.
    pub(super) fn new(inner: PoolConnection<Postgres>, since: Instant) -> Self {
        Self { inner, since, used_at: since }
    }

    /// Closes the connection, without a word to the other side.
    pub(super) fn close(self) {
        drop(self.inner.detach());
    }
}

#[derive(Debug, Default)]
pub(super) struct IdleConnections(Mutex<IdleState>);

#[derive(Debug, Default)]
struct IdleState {
    /// The one that was used last is at the end.
    connections: Vec<PooledConnection>,
    /// Statements that wait for the pool. They see only what goes back to it.
    waiting: usize,
    is_closed: bool,
}

/// Exists while a statement waits for the pool.
pub(super) struct PoolWaitGuard<'a>(&'a IdleConnections);

impl Drop for PoolWaitGuard<'_> {
    fn drop(&mut self) {
        self.0.state().waiting -= 1;
    }
}

impl IdleConnections {
    fn state(&self) -> MutexGuard<'_, IdleState> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns a connection, or the right to wait for the pool. Both are decided under one lock, so
    /// no connection stays here while somebody waits.
    pub(super) fn take(
        &self,
        outdated: &LostSessionTracker,
    ) -> Result<PooledConnection, PoolWaitGuard<'_>> {
        let mut state = self.state();
        while let Some(connection) = state.connections.pop() {
            if !outdated.predates_last_loss(connection.since.elapsed()) {
                return Ok(connection);
            }
            connection.close();
        }
        state.waiting += 1;
        Err(PoolWaitGuard(self))
    }

    /// Keeps a connection that has just answered. Returns those that belong back into the pool.
    pub(super) fn put_and_evict(&self, mut connection: PooledConnection) -> Vec<PooledConnection> {
        let mut state = self.state();
        if state.is_closed || state.waiting > 0 || connection.since.elapsed() > MAX_CHECKOUT {
            return vec![connection];
        }
        connection.used_at = Instant::now();
        state.connections.push(connection);
        state.drain_long_idle()
    }

    /// Returns the connections that were not used for a while.
    pub(super) fn take_long_idle(&self) -> Vec<PooledConnection> {
        self.state().drain_long_idle()
    }

    pub(super) fn len(&self) -> usize {
        self.state().connections.len()
    }

    /// Keeps nothing any more.
    pub(super) fn close(&self) -> Vec<PooledConnection> {
        let mut state = self.state();
        state.is_closed = true;
        std::mem::take(&mut state.connections)
    }
}

impl IdleState {
    fn drain_long_idle(&mut self) -> Vec<PooledConnection> {
        let quiet = self
            .connections
            .iter()
            .take_while(|connection| connection.used_at.elapsed() >= PING_IF_IDLE_FOR)
            .count();
        self.connections.drain(..quiet).collect()
    }
}

/// A dropped connection of the pool would need a runtime, which may be gone.
impl Drop for IdleConnections {
    fn drop(&mut self) {
        self.close().into_iter().for_each(PooledConnection::close);
    }
}
