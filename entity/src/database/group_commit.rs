//! Rows that arrive while a statement is in flight share the next one, and so its commit.
//!
//! There is no timer: a row that finds nothing in flight is sent immediately. Under load the
//! batches grow by themselves, up to a limit in rows and bytes. Every row gets a result of its own:
//!
//! - A statement that the database refuses has changed nothing. Its rows are sent again, each
//!   alone, so one bad row fails alone.
//! - A row that somebody else keeps locked delays its batch once, by a second. After that it is
//!   sent alone until it succeeds.
//! - If the acknowledgement is lost, every row gets the error. Its caller asks again with the row's
//!   token and learns what happened.
//! - If the task that sends a batch dies, its callers get an error, and the rows that still wait go
//!   on with a new task.
//! - While the database does not respond, a row waits for `DATABASE_ACQUIRE_TIMEOUT` at most. Then
//!   it is taken back and never sent.

use std::collections::{HashSet, VecDeque};
use std::panic::AssertUnwindSafe;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use futures_util::FutureExt;
use tokio::sync::oneshot;

use super::{Database, StoreError};
use crate::key::KeyDigest;

/// A batch has at most this many rows. More would make each row wait longer than its share of the
/// commit saves.
pub(super) const MAX_ROWS: usize = 64;
/// A batch has at most this many bytes, unless a single row is larger.
const MAX_BYTES: usize = 1 << 20;
/// At most this many rows wait. More could not be sent in the time that a caller waits.
const MAX_WAITING: usize = 20_000;
/// With this many rows in flight or waiting, requests arrive faster than single commits take them.
const CROWDED_ROWS: usize = MAX_ROWS / 4;
/// A batch that takes longer waits for a database that does not respond.
const STUCK_AFTER: Duration = Duration::from_secs(2);

/// A row that can share a batch with others.
pub(crate) trait BatchRow: Sized + Send + Sync + 'static {
    /// Result of one row.
    type Output: Send + 'static;

    /// The key whose row is written. Batches are sorted by it: two processes that lock the same
    /// rows lock them in the same order.
    fn digest(&self) -> &KeyDigest;

    /// Approximate size in the statement.
    fn bytes(&self) -> usize;

    /// Sends the rows in one statement or transaction. The results have the order of the rows.
    fn commit(
        db: &Database,
        rows: &[Self],
    ) -> impl Future<Output = Result<Vec<Self::Output>, StoreError>> + Send;
}

/// The rows that wait for their batch. Clones share them.
pub(crate) struct GroupCommit<R: BatchRow>(Arc<Mutex<CommitQueue<R>>>);

impl<R: BatchRow> Clone for GroupCommit<R> {
    fn clone(&self) -> Self {
        Self(Arc::clone(&self.0))
    }
}

struct CommitQueue<R: BatchRow> {
    waiting: VecDeque<QueuedRow<R>>,
    /// Keys whose rows failed alone. They are not put into a batch again before they succeed.
    alone: HashSet<KeyDigest>,
    /// Tasks that send batches.
    senders: usize,
    max_senders: usize,
    /// Number of rows that were ever submitted.
    rows: u64,
    /// When the batch in flight was begun.
    sending_since: Option<Instant>,
    /// The rows of that batch.
    sending_rows: usize,
}

struct QueuedRow<R: BatchRow> {
    number: u64,
    row: R,
    result: oneshot::Sender<Result<R::Output, StoreError>>,
}

impl<R: BatchRow> GroupCommit<R> {
    /// `max_senders`: batches in flight at the same time.
    pub(crate) fn new(max_senders: usize) -> Self {
        Self(Arc::new(Mutex::new(CommitQueue {
            waiting: VecDeque::new(),
            alone: HashSet::new(),
            senders: 0,
            max_senders,
            rows: 0,
            sending_since: None,
            sending_rows: 0,
        })))
    }

    /// Whether the rows that arrive now wait for a database that does not respond.
    pub(crate) fn is_stuck(&self) -> bool {
        self.queue().sending_since.is_some_and(|since| since.elapsed() > STUCK_AFTER)
    }

    pub(crate) fn is_crowded(&self) -> bool {
        let queue = self.queue();
        queue.sending_rows + queue.waiting.len() >= CROWDED_ROWS
    }

    /// How many rows were ever submitted.
    pub(crate) fn total_enqueued(&self) -> u64 {
        self.queue().rows
    }

    /// Sends the row with the next batch.
    ///
    /// # Errors
    /// [`StoreError`]: the row may or may not be committed, unless the database refused it.
    pub(crate) async fn commit(&self, db: &Database, row: R) -> Result<R::Output, StoreError> {
        let (number, mut outcome) = self.enqueue(db, row);
        let ended = match tokio::time::timeout(db.acquire_timeout(), &mut outcome).await {
            Err(_elapsed) if self.remove_queued(number) => return Err(StoreError::timed_out()),
            // The row is being sent, and only the end tells whether it was stored.
            Err(_elapsed) => outcome.await,
            Ok(ended) => ended,
        };
        ended.unwrap_or_else(|_| Err(StoreError::no_result()))
    }

    fn enqueue(
        &self,
        db: &Database,
        row: R,
    ) -> (u64, oneshot::Receiver<Result<R::Output, StoreError>>) {
        let (result, outcome) = oneshot::channel();
        let mut queue = self.queue();
        queue.rows += 1;
        let number = queue.rows;
        let entry = QueuedRow { number, row, result };
        if queue.alone.contains(entry.row.digest()) {
            drop(queue);
            self.send_alone(db, entry);
        } else if queue.waiting.len() < MAX_WAITING {
            queue.waiting.push_back(entry);
            drop(queue);
            self.spawn_sender_if_needed(db);
        } else {
            let _ = entry.result.send(Err(StoreError::timed_out()));
        }
        (number, outcome)
    }

    /// Returns false if the row does not wait any more.
    fn remove_queued(&self, number: u64) -> bool {
        let mut queue = self.queue();
        // The numbers in the queue rise.
        queue
            .waiting
            .binary_search_by_key(&number, |entry| entry.number)
            .is_ok_and(|at| queue.waiting.remove(at).is_some())
    }

    fn queue(&self) -> MutexGuard<'_, CommitQueue<R>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn spawn_sender_if_needed(&self, db: &Database) {
        let mut queue = self.queue();
        if queue.waiting.is_empty() || queue.senders >= queue.max_senders {
            return;
        }
        queue.senders += 1;
        drop(queue);
        let group = self.clone();
        let db = db.clone();
        tokio::spawn(async move {
            while let Some(batch) = group.next_batch() {
                // A panic costs its own batch: its callers find their result channels closed.
                group.queue().sending_since = Some(Instant::now());
                let _ = AssertUnwindSafe(group.send(&db, batch)).catch_unwind().await;
                group.queue().sending_since = None;
            }
        });
    }

    /// The next batch; `None` ends its sender. Both are decided under one lock, so no row is left
    /// without a sender.
    fn next_batch(&self) -> Option<Vec<QueuedRow<R>>> {
        let mut queue = self.queue();
        if queue.waiting.is_empty() {
            queue.senders -= 1;
            queue.sending_rows = 0;
            return None;
        }
        let mut bytes = 0;
        let fits = |entry: &&QueuedRow<R>| {
            bytes += entry.row.bytes();
            bytes <= MAX_BYTES
        };
        let rows = queue.waiting.iter().take(MAX_ROWS).take_while(fits).count().max(1);
        queue.sending_rows = rows;
        let mut batch: Vec<_> = queue.waiting.drain(..rows).collect();
        batch.sort_unstable_by(|a, b| a.row.digest().cmp(b.row.digest()));
        Some(batch)
    }

    async fn send(&self, db: &Database, batch: Vec<QueuedRow<R>>) {
        let (rows, results): (Vec<R>, Vec<_>) =
            batch.into_iter().map(|QueuedRow { row, result, .. }| (row, result)).unzip();
        db.statistics()
            .batch_rows
            .observe(f64::from(u32::try_from(rows.len()).unwrap_or(u32::MAX)));
        match R::commit(db, &rows).await {
            Ok(outputs) => {
                for (output, result) in outputs.into_iter().zip(results) {
                    // The caller may be gone.
                    let _ = result.send(Ok(output));
                }
            }
            Err(error) if rows.len() > 1 && error.is_row_error() => {
                tracing::warn!(
                    %error,
                    rows = rows.len(),
                    "the database refused a batch; each of its rows is sent alone"
                );
                for (row, result) in rows.into_iter().zip(results) {
                    self.send_alone(db, QueuedRow { number: 0, row, result });
                }
            }
            Err(error) => {
                if let [row] = &rows[..] {
                    self.set_isolated(row, error.is_row_error());
                }
                for result in results {
                    let _ = result.send(Err(error.clone()));
                }
            }
        }
    }

    /// Remembers whether the database refused a statement with only this row.
    fn set_isolated(&self, row: &R, is_refused: bool) {
        let alone = &mut self.queue().alone;
        if !is_refused {
            alone.remove(row.digest());
            return;
        }
        // Most of these keys never come again. One that does delays one more batch.
        if alone.len() >= MAX_WAITING {
            alone.clear();
        }
        alone.insert(*row.digest());
    }

    /// Sends a row in a task of its own, so that it delays no other.
    fn send_alone(&self, db: &Database, QueuedRow { row, result, .. }: QueuedRow<R>) {
        let group = self.clone();
        let db = db.clone();
        tokio::spawn(async move {
            let output = R::commit(&db, std::slice::from_ref(&row)).await;
            group.set_isolated(&row, output.as_ref().is_err_and(StoreError::is_row_error));
            let _ =
                result
                    .send(output.and_then(|rows| {
                        rows.into_iter().next().ok_or_else(StoreError::no_result)
                    }));
        });
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::database::DatabaseSettings;
    use crate::database::sql::Sql;
    use crate::key::Operation;

    struct Row {
        digest: KeyDigest,
        bytes: usize,
        then: Then,
    }

    #[derive(Clone, Copy, PartialEq, Eq)]
    enum Then {
        Succeed,
        BeRefused,
        Panic,
    }

    fn row(key: &str, then: Then) -> Row {
        Row { digest: KeyDigest::of("a", Operation::Create, key), bytes: 1, then }
    }

    impl BatchRow for Row {
        type Output = KeyDigest;

        fn digest(&self) -> &KeyDigest {
            &self.digest
        }

        fn bytes(&self) -> usize {
            self.bytes
        }

        async fn commit(db: &Database, rows: &[Self]) -> Result<Vec<KeyDigest>, StoreError> {
            assert!(rows.iter().all(|row| row.then != Then::Panic), "told to panic");
            if rows.iter().any(|row| row.then == Then::BeRefused) {
                db.execute(&Sql::new("refused", "INSERT INTO job_run (job) VALUES (NULL)"), vec![])
                    .await?;
            }
            Ok(rows.iter().map(|row| row.digest).collect())
        }
    }

    async fn database(folder: &tempfile::TempDir) -> Database {
        let url = format!("sqlite://{}?mode=rwc", folder.path().join("test.db").display());
        let db = Database::connect(&DatabaseSettings {
            url,
            pool: 1,
            acquire_timeout: Duration::from_secs(60),
        })
        .await
        .unwrap();
        db.migrate().await.unwrap();
        db
    }

    #[test]
    fn a_batch_is_sorted_and_limited() {
        let batches = |rows: Vec<Row>| {
            let group = GroupCommit::new(1);
            group.queue().senders = 1;
            group.queue().waiting.extend(rows.into_iter().map(|row| QueuedRow {
                number: 0,
                row,
                result: oneshot::channel().0,
            }));
            std::iter::from_fn(|| group.next_batch()).collect::<Vec<_>>()
        };
        let sent = batches((0..=MAX_ROWS).map(|i| row(&i.to_string(), Then::Succeed)).collect());
        assert_eq!(sent.iter().map(Vec::len).collect::<Vec<_>>(), [MAX_ROWS, 1]);
        assert!(sent[0].is_sorted_by_key(|entry| entry.row.digest));

        let sizes = [MAX_BYTES / 2, MAX_BYTES / 2, 1, 2 * MAX_BYTES, 1];
        let sent = batches(
            sizes.into_iter().map(|bytes| Row { bytes, ..row("k", Then::Succeed) }).collect(),
        );
        assert_eq!(sent.iter().map(Vec::len).collect::<Vec<_>>(), [2, 1, 1, 1]);
    }

    #[test]
    fn a_queue_is_crowded_until_its_large_batch_has_ended() {
        let group = GroupCommit::new(1);
        group.queue().senders = 1;
        for number in 0..CROWDED_ROWS as u64 {
            assert!(!group.is_crowded());
            let (row, result) = (row("k", Then::Succeed), oneshot::channel().0);
            group.queue().waiting.push_back(QueuedRow { number, row, result });
        }
        assert!(group.is_crowded());
        assert!(group.next_batch().is_some() && group.is_crowded());
        assert!(group.next_batch().is_none() && !group.is_crowded());
    }

    /// It would hold up its batch each time that its caller tries again.
    #[tokio::test]
    async fn a_row_that_failed_alone_is_sent_alone_again() {
        let folder = tempfile::tempdir().unwrap();
        let db = database(&folder).await;
        let group = GroupCommit::new(1);
        let (results, outcomes): (Vec<_>, Vec<_>) = (0..2).map(|_| oneshot::channel()).unzip();
        let rows = [row("bad", Then::BeRefused), row("good", Then::Succeed)];
        group
            .send(
                &db,
                rows.into_iter()
                    .zip(results)
                    .map(|(row, result)| QueuedRow { number: 0, row, result })
                    .collect(),
            )
            .await;
        let [bad, good] = outcomes.try_into().unwrap();
        assert!(bad.await.unwrap().is_err());
        assert_eq!(good.await.unwrap().unwrap(), row("good", Then::Succeed).digest);

        // All senders are busy, so a row for a batch would have to wait.
        group.queue().senders = 1;
        for then in [Then::BeRefused, Then::Succeed] {
            let (_, outcome) = group.enqueue(&db, row("bad", then));
            assert!(group.queue().waiting.is_empty());
            assert_eq!(outcome.await.unwrap().is_ok(), then == Then::Succeed);
        }
        assert!(group.queue().alone.is_empty());
    }

    #[tokio::test]
    async fn a_row_that_failed_in_a_batch_of_one_is_sent_alone_again() {
        let folder = tempfile::tempdir().unwrap();
        let db = database(&folder).await;
        let group = GroupCommit::new(1);
        assert!(group.commit(&db, row("bad", Then::BeRefused)).await.is_err());
        // No further sender can begin, so a row for a batch would have to wait.
        group.queue().max_senders = 0;
        let _outcome = group.enqueue(&db, row("bad", Then::BeRefused));
        assert!(group.queue().waiting.is_empty());
    }

    #[tokio::test]
    async fn a_panic_costs_only_its_own_batch() {
        let folder = tempfile::tempdir().unwrap();
        let db = database(&folder).await;
        let group = GroupCommit::new(1);
        assert!(group.commit(&db, row("k", Then::Panic)).await.is_err());
        let next = tokio::time::timeout(
            Duration::from_secs(30),
            group.commit(&db, row("l", Then::Succeed)),
        )
        .await;
        assert!(next.expect("somebody sends it").is_ok());
    }
}
