//! Connections to PostgreSQL between two statements.
//!
//! Whenever a connection comes back to the pool of sqlx, the pool asks it for a sign of life. That is one more round trip per statement, and meanwhile
//! the next statement needs another connection, whose session on the server has read less. So a connection stays here for a moment, and the next
//! statement takes the one that was used last.

use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use sea_orm::sqlx::Postgres;
use sea_orm::sqlx::pool::PoolConnection;
use tokio::time::Instant;

use super::outdated::Outdated;

/// A ping before every use of a connection would be one more round trip per statement.
pub(super) const PING_IF_IDLE_FOR: Duration = Duration::from_secs(5);
/// After this long a connection goes back to the pool, which closes it when it is old.
const LONGEST_LOAN: Duration = Duration::from_secs(60);

/// A connection that the pool has lent us.
#[derive(Debug)]
pub(super) struct Loan {
    pub(super) connection: PoolConnection<Postgres>,
    since: Instant,
    used_at: Instant,
}

impl Loan {
    /// `since`: when the pool was asked. Whatever was lost after that, the pool may have overlooked.
    pub(super) fn new(connection: PoolConnection<Postgres>, since: Instant) -> Self {
        Self { connection, since, used_at: since }
    }

    /// Closes the connection, without a word to the other side.
    pub(super) fn close(self) {
        drop(self.connection.detach());
    }
}

#[derive(Debug, Default)]
pub(super) struct Ready(Mutex<State>);

#[derive(Debug, Default)]
struct State {
    /// The one that was used last is at the end.
    loans: Vec<Loan>,
    /// Statements that wait for the pool. They see only what goes back to it.
    waiting: usize,
    is_closed: bool,
}

/// Exists while a statement waits for the pool.
pub(super) struct Waiting<'a>(&'a Ready);

impl Drop for Waiting<'_> {
    fn drop(&mut self) {
        self.0.state().waiting -= 1;
    }
}

impl Ready {
    fn state(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns a connection, or the right to wait for the pool. Both are decided under one lock, so no connection stays here while somebody waits.
    pub(super) fn take(&self, outdated: &Outdated) -> Result<Loan, Waiting<'_>> {
        let mut state = self.state();
        while let Some(loan) = state.loans.pop() {
            if !outdated.includes(loan.since.elapsed()) {
                return Ok(loan);
            }
            loan.close();
        }
        state.waiting += 1;
        Err(Waiting(self))
    }

    /// Keeps a connection that has just answered. Returns those that belong back into the pool.
    pub(super) fn keep(&self, mut loan: Loan) -> Vec<Loan> {
        let mut state = self.state();
        if state.is_closed || state.waiting > 0 || loan.since.elapsed() > LONGEST_LOAN {
            return vec![loan];
        }
        loan.used_at = Instant::now();
        state.loans.push(loan);
        state.quiet()
    }

    /// Returns the connections that were not used for a while.
    pub(super) fn take_quiet(&self) -> Vec<Loan> {
        self.state().quiet()
    }

    pub(super) fn len(&self) -> usize {
        self.state().loans.len()
    }

    /// Keeps nothing any more.
    pub(super) fn close(&self) -> Vec<Loan> {
        let mut state = self.state();
        state.is_closed = true;
        std::mem::take(&mut state.loans)
    }
}

impl State {
    fn quiet(&mut self) -> Vec<Loan> {
        let quiet = self.loans.iter().take_while(|loan| loan.used_at.elapsed() >= PING_IF_IDLE_FOR).count();
        self.loans.drain(..quiet).collect()
    }
}

/// A dropped connection of the pool would need a runtime, which may be gone.
impl Drop for Ready {
    fn drop(&mut self) {
        self.close().into_iter().for_each(Loan::close);
    }
}
