//! Reads that may pass over a whole table. They take turns at a small share of the pool, so that
//! bookings always find a connection. Clients and operators have a share each.
//!
//! A permit covers one batch. A caller who leaves drops its future: its batch ends, and no other
//! begins.
//!
//! The call log, the closed orders and a filtered list of completed keys are each read under one
//! scan permit, however large they are. A pool of fewer than 4 connections has one share for
//! everybody.

use std::sync::Arc;

use sea_orm::{QueryResult, Value};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::task::JoinError;
use tokio::time::timeout;

use super::sql::{Sql, statement};
use super::{Database, StoreError};

/// The rows that a scan reads per permit. They take a few milliseconds.
pub(crate) const BATCH_ROWS: u64 = 2000;

/// Whose scan permits a read takes. The lists of one client must not keep a support desk waiting.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ScanQueue {
    Clients,
    Operators,
}

#[derive(Debug)]
pub(super) struct ScanPermits {
    clients: Arc<Semaphore>,
    operators: Arc<Semaphore>,
}

impl ScanPermits {
    /// Each queue gets one connection in sixteen, and at least one. A pool of less than four cannot
    /// spare two, so both queues share one.
    pub(super) fn of(pool: u32) -> Self {
        let share = || Arc::new(Semaphore::new((pool as usize / 16).max(1)));
        let clients = share();
        Self { operators: if pool < 4 { Arc::clone(&clients) } else { share() }, clients }
    }
}

impl Database {
    /// Runs an operator's read once it has a scan permit.
    pub(crate) async fn with_scan_permit<T: Send + 'static>(
        &self,
        read: impl Future<Output = Result<T, StoreError>> + Send + 'static,
    ) -> Result<T, StoreError> {
        spawn_holding_permit(Some(self.scan_permit(ScanQueue::Operators).await?), read).await
    }

    /// Runs a read that should be short, and waits for it no longer than for a connection. Without
    /// a queue it takes no scan permit.
    pub(crate) async fn read_with_timeout<T: Send + 'static>(
        &self,
        queue: Option<ScanQueue>,
        read: impl Future<Output = Result<T, StoreError>> + Send + 'static,
    ) -> Result<T, StoreError> {
        let turn =
            if let Some(queue) = queue { Some(self.scan_permit(queue).await?) } else { None };
        let done = timeout(self.acquire_timeout(), spawn_holding_permit(turn, read)).await;
        done.map_err(|_elapsed| StoreError::timed_out())?
    }

    async fn scan_permit(&self, queue: ScanQueue) -> Result<OwnedSemaphorePermit, StoreError> {
        let turns = match queue {
            ScanQueue::Clients => &self.0.scans.clients,
            ScanQueue::Operators => &self.0.scans.operators,
        };
        let turn = timeout(self.acquire_timeout(), Arc::clone(turns).acquire_owned()).await;
        turn.ok().and_then(Result::ok).ok_or_else(StoreError::timed_out)
    }
}

/// The database goes on with a statement whose caller has left. So a task keeps the scan permit
/// until the statement has ended.
async fn spawn_holding_permit<T: Send + 'static>(
    turn: Option<OwnedSemaphorePermit>,
    read: impl Future<Output = Result<T, StoreError>> + Send + 'static,
) -> Result<T, StoreError> {
    let task = tokio::spawn(async move {
        let done = read.await;
        drop(turn);
        done
    });
    task.await.map_err(propagate_panic)?
}

/// A panic is a bug and no outage, so it goes on to the caller.
fn propagate_panic(error: JoinError) -> StoreError {
    match error.try_into_panic() {
        Ok(panic) => std::panic::resume_unwind(panic),
        Err(_cancelled) => StoreError::no_result(),
    }
}

fn batch_end_sql(table: &str, column: &str) -> String {
    format!(
        "SELECT {column} FROM {table} WHERE {column}{{by_bytes}} < $1 \
         ORDER BY {column}{{by_bytes}} DESC LIMIT 1 OFFSET {}",
        BATCH_ROWS - 1
    )
}

statement!(END_OF_KEYS = "find batch", "{}", batch_end_sql("idempotency_key", "reference"));
statement!(END_OF_RESERVATIONS = "find batch", "{}", batch_end_sql("reservation", "id"));

/// Selects `columns` of the keys of a batch that meet `condition`, but may leave out a key that has
/// made a reservation other than `spared`.
///
/// Most keys are such keys, and their rows are wide. Two indexes tell them from the others, so
/// their rows stay on the disk. A batch of old keys may span any number of reservations, so only
/// the first ones count.
pub(crate) fn keys_without_reservation_sql(
    name: &'static str,
    columns: &str,
    spared: &str,
    condition: &str,
) -> Sql {
    let others = format!(
        "SELECT reference{{by_bytes}} FROM idempotency_key WHERE reference{{by_bytes}} >= $1 \
         AND reference{{by_bytes}} < $2 EXCEPT SELECT id{{by_bytes}} FROM (SELECT id \
         FROM reservation WHERE id{{by_bytes}} >= $1 AND id{{by_bytes}} < $2 AND id <> {spared} \
         ORDER BY id{{by_bytes}} DESC LIMIT {BATCH_ROWS}) AS made ORDER BY 1 DESC"
    );
    let select = |among: String| {
        format!(
            "SELECT {columns} FROM idempotency_key WHERE reference{{by_bytes}} {among} \
             AND {condition}"
        )
    };
    // With `IN`, PostgreSQL may read a whole index and test each row.
    Sql::per_backend(
        name,
        &select(format!("= ANY (ARRAY({others}))")),
        &select(format!("IN ({others})")),
    )
}

/// Runs a statement for each batch of a table, newest first. A batch has the ids or references from
/// `$1` to just below `$2`, and the statement's own values follow.
pub(crate) struct TableScan {
    db: Database,
    end: &'static Sql,
    select: &'static Sql,
    values: Vec<Value>,
    /// `None` after the last batch.
    below: Option<String>,
}

impl TableScan {
    pub(crate) fn keys(db: &Database, select: &'static Sql, values: Vec<Value>) -> Self {
        Self { db: db.clone(), end: &END_OF_KEYS, select, values, below: Some(char::MAX.into()) }
    }

    pub(crate) fn reservations(db: &Database, select: &'static Sql, values: Vec<Value>) -> Self {
        Self { end: &END_OF_RESERVATIONS, ..Self::keys(db, select, values) }
    }

    /// Begins just below this id or reference.
    pub(crate) fn below(self, id: String) -> Self {
        Self { below: Some(id), ..self }
    }

    /// Whether the batches so far have covered every row down to this id or reference.
    pub(crate) fn has_passed(&self, id: &str) -> bool {
        self.below.as_deref().is_none_or(|below| below <= id)
    }

    pub(crate) async fn next(&mut self) -> Result<Option<Vec<QueryResult>>, StoreError> {
        Ok(self.next_while_running(|| ()).await?.0)
    }

    /// Does `work` while the database reads the next batch, if there is one. The work shares the
    /// scan permit of that batch, and runs on a thread that serves no requests.
    pub(crate) async fn next_while_running<T: Send + 'static>(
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
            Ok((read?, made.map_err(propagate_panic)?))
        };
        let ((rows, last), made) = self.db.with_scan_permit(both).await?;
        self.below = last;
        Ok((rows, made))
    }
}
