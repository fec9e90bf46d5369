//! Reads that may pass over a whole table. They take turns at a small share of the pool, so that
//! bookings always find a connection. Clients and operators have a share each.
//!
//! A turn is one batch. A caller who leaves drops its future: its batch ends, and no other begins.
//!
//! The journal, the closed orders and a filtered list of completed keys are each read in one turn,
//! however large they are. A pool of fewer than 4 connections has one share for everybody.

use std::sync::Arc;

use sea_orm::{QueryResult, Value};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::task::JoinError;
use tokio::time::timeout;

use super::sql::{Sql, statement};
use super::{Database, StoreError};

/// The rows that one turn passes over. They take a few milliseconds.
pub(crate) const BATCH: u64 = 2000;

/// Whose turns a read takes. The lists of one client must not keep a support desk waiting.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Queue {
    Clients,
    Operators,
}

#[derive(Debug)]
pub(super) struct Turns {
    clients: Arc<Semaphore>,
    operators: Arc<Semaphore>,
}

impl Turns {
    /// Each queue gets one connection in sixteen, and at least one. A pool of less than four cannot
    /// spare two, so both queues share one.
    pub(super) fn of(pool: u32) -> Self {
        let share = || Arc::new(Semaphore::new((pool as usize / 16).max(1)));
        let clients = share();
        Self { operators: if pool < 4 { Arc::clone(&clients) } else { share() }, clients }
    }
}

impl Database {
    /// Runs an operator's read when its turn has come.
    pub(crate) async fn in_turn<T: Send + 'static>(
        &self,
        read: impl Future<Output = Result<T, StoreError>> + Send + 'static,
    ) -> Result<T, StoreError> {
        to_its_end(Some(self.turn(Queue::Operators).await?), read).await
    }

    /// Runs a read that should be short, and waits for it no longer than for a connection. Without
    /// a queue it takes no turn.
    pub(crate) async fn briefly<T: Send + 'static>(
        &self,
        queue: Option<Queue>,
        read: impl Future<Output = Result<T, StoreError>> + Send + 'static,
    ) -> Result<T, StoreError> {
        let turn = if let Some(queue) = queue { Some(self.turn(queue).await?) } else { None };
        let done = timeout(self.acquire_timeout(), to_its_end(turn, read)).await;
        done.map_err(|_elapsed| StoreError::timed_out())?
    }

    async fn turn(&self, queue: Queue) -> Result<OwnedSemaphorePermit, StoreError> {
        let turns = match queue {
            Queue::Clients => &self.0.scans.clients,
            Queue::Operators => &self.0.scans.operators,
        };
        let turn = timeout(self.acquire_timeout(), Arc::clone(turns).acquire_owned()).await;
        turn.ok().and_then(Result::ok).ok_or_else(StoreError::timed_out)
    }
}

/// The database goes on with a statement whose caller has left. So a task keeps the turn until the
/// statement has ended.
async fn to_its_end<T: Send + 'static>(
    turn: Option<OwnedSemaphorePermit>,
    read: impl Future<Output = Result<T, StoreError>> + Send + 'static,
) -> Result<T, StoreError> {
    let task = tokio::spawn(async move {
        let done = read.await;
        drop(turn);
        done
    });
    task.await.map_err(ended)?
}

/// A panic is a bug and no outage, so it goes on to the caller.
fn ended(error: JoinError) -> StoreError {
    match error.try_into_panic() {
        Ok(panic) => std::panic::resume_unwind(panic),
        Err(_cancelled) => StoreError::no_result(),
    }
}

fn end_of_batch(table: &str, column: &str) -> String {
    format!(
        "SELECT {column} FROM {table} WHERE {column}{{by_bytes}} < $1 \
         ORDER BY {column}{{by_bytes}} DESC LIMIT 1 OFFSET {}",
        BATCH - 1
    )
}

statement!(END_OF_KEYS = "find batch", "{}", end_of_batch("idempotency_key", "reference"));
statement!(END_OF_RESERVATIONS = "find batch", "{}", end_of_batch("reservation", "id"));

/// Selects `columns` of the keys of a batch that meet `condition`, but may leave out a key that has
/// made a reservation other than `spared`.
///
/// Most keys are such keys, and their rows are wide. Two indexes tell them from the others, so
/// their rows stay on the disk. A batch of old keys may span any number of reservations, so only
/// the first ones count.
pub(crate) fn other_keys(name: &'static str, columns: &str, spared: &str, condition: &str) -> Sql {
    let others = format!(
        "SELECT reference{{by_bytes}} FROM idempotency_key WHERE reference{{by_bytes}} >= $1 \
         AND reference{{by_bytes}} < $2 EXCEPT SELECT id{{by_bytes}} FROM (SELECT id \
         FROM reservation WHERE id{{by_bytes}} >= $1 AND id{{by_bytes}} < $2 AND id <> {spared} \
         ORDER BY id{{by_bytes}} DESC LIMIT {BATCH}) AS made ORDER BY 1 DESC"
    );
    let select = |among: String| {
        format!(
            "SELECT {columns} FROM idempotency_key WHERE reference{{by_bytes}} {among} \
             AND {condition}"
        )
    };
    // With `IN`, PostgreSQL may read a whole index and test each row.
    Sql::for_each(
        name,
        &select(format!("= ANY (ARRAY({others}))")),
        &select(format!("IN ({others})")),
    )
}

/// Runs a statement for each batch of a table, newest first. A batch has the ids or references from
/// `$1` to just below `$2`, and the statement's own values follow.
pub(crate) struct Scan {
    db: Database,
    end: &'static Sql,
    select: &'static Sql,
    values: Vec<Value>,
    /// `None` after the last batch.
    below: Option<String>,
}

impl Scan {
    pub(crate) fn keys(db: &Database, select: &'static Sql, values: Vec<Value>) -> Self {
        Self { db: db.clone(), end: &END_OF_KEYS, select, values, below: Some(char::MAX.into()) }
    }

    pub(crate) fn reservations(db: &Database, select: &'static Sql, values: Vec<Value>) -> Self {
        Self { end: &END_OF_RESERVATIONS, ..Self::keys(db, select, values) }
    }

    pub(crate) async fn next(&mut self) -> Result<Option<Vec<QueryResult>>, StoreError> {
        Ok(self.next_beside(|| ()).await?.0)
    }

    /// Does `work` while the database reads the next batch, if there is one. The work shares the
    /// turn of that batch, and runs on a thread that serves no requests.
    pub(crate) async fn next_beside<T: Send + 'static>(
        &mut self,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Result<(Option<Vec<QueryResult>>, T), StoreError> {
        let db = self.db.clone();
        let end = self.end;
        let select = self.select;
        let own = self.values.clone();
        let below = self.below.clone();
        let batch = async move {
            let Some(below) = below else { return Ok((None, None)) };
            let last = db.read(end, vec![below.clone().into()]).await?.pop();
            let last = last.map(|row| row.try_get_by_index::<String>(0)).transpose()?;
            let range = vec![last.clone().unwrap_or_default().into(), below.into()];
            Ok::<_, StoreError>((Some(db.read(select, [range, own].concat()).await?), last))
        };
        let both = async move {
            let working = tokio::task::spawn_blocking(work);
            let read = batch.await;
            let made = working.await;
            Ok((read?, made.map_err(ended)?))
        };
        let ((rows, last), made) = self.db.in_turn(both).await?;
        self.below = last;
        Ok((rows, made))
    }
}
