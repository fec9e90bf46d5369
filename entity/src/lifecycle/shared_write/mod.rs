//! The writes that share a commit with others.
//!
//! SQLite has one writer, so there everything that waits shares the next transaction. PostgreSQL
//! commits several transactions at the same time, so there each kind has batches of its own, and a
//! batch is one statement.

mod completion;
mod insert;
mod renewal;

pub(super) use completion::CompletionRow;
pub(super) use insert::ClaimRow;
pub(super) use renewal::RenewalRow;

use super::{Keys, Lease, Transition};
use crate::database::batch::WriteBatches;
use crate::database::group_commit::{BatchRow, GroupCommit};
use crate::database::{Database, StoreError};
use crate::key::{KeyDigest, Record};

pub(super) enum BatchedWrite {
    Claim(ClaimRow),
    Complete(Box<CompletionRow>),
    Renew(RenewalRow),
}

/// The result of one write in a batch.
pub(super) enum WriteResult {
    /// The key, if this claim or another one of its batch has inserted it.
    Claimed(Option<Box<Record>>),
    /// Whether a completion or a renewal still held its lease.
    Leased(Transition),
}

impl WriteResult {
    pub(super) fn record(self) -> Option<Record> {
        match self {
            Self::Claimed(record) => record.map(|record| *record),
            Self::Leased(_) => None,
        }
    }

    pub(super) const fn transition(&self) -> Transition {
        match self {
            Self::Claimed(_) => Transition::NotApplied,
            Self::Leased(transition) => *transition,
        }
    }
}

/// The queues of writes that wait. On SQLite all three are the same one.
#[derive(Clone)]
pub(super) struct WriteQueues {
    pub(super) claims: GroupCommit<BatchedWrite>,
    pub(super) completions: GroupCommit<BatchedWrite>,
    pub(super) renewals: GroupCommit<BatchedWrite>,
}

impl WriteQueues {
    pub(super) fn new(db: &Database) -> Self {
        let claims = GroupCommit::new(1);
        let another = || if db.is_postgres() { GroupCommit::new(1) } else { claims.clone() };
        Self { completions: another(), renewals: another(), claims }
    }
}

impl Keys {
    /// Counts the claims, responses and renewals that have been queued so far.
    pub fn queued_write_count(&self) -> u64 {
        let WriteQueues { claims, completions, renewals } = &self.queues;
        claims.total_enqueued()
            + if self.db.is_postgres() {
                completions.total_enqueued() + renewals.total_enqueued()
            } else {
                0
            }
    }

    /// Whether so many requests wait for a commit that other work should give way.
    pub fn do_writes_queue(&self) -> bool {
        self.queues.claims.is_crowded() || self.queues.completions.is_crowded()
    }

    /// # Errors
    /// [`StoreError`]: the write may or may not be committed, unless the database refused it.
    pub(super) async fn write_batched(
        &self,
        write: BatchedWrite,
    ) -> Result<WriteResult, StoreError> {
        let queue = match write {
            BatchedWrite::Claim(_) => &self.queues.claims,
            BatchedWrite::Complete(_) => &self.queues.completions,
            BatchedWrite::Renew(_) => &self.queues.renewals,
        };
        queue.commit(&self.db, write).await
    }
}

impl BatchRow for BatchedWrite {
    type Output = WriteResult;

    fn digest(&self) -> &KeyDigest {
        match self {
            Self::Claim(ClaimRow { new, .. }) => &new.digest,
            Self::Complete(completion) => &completion.lease.digest,
            Self::Renew(renewal) => &renewal.lease.digest,
        }
    }

    fn bytes(&self) -> usize {
        match self {
            Self::Claim(ClaimRow { new, .. }) => new.request.len(),
            Self::Complete(completion) => completion.response.body.len() * 2,
            Self::Renew(renewal) => renewal.lease.token.len(),
        }
    }

    async fn commit(db: &Database, rows: &[Self]) -> Result<Vec<WriteResult>, StoreError> {
        let batch = WriteBatch::of(rows);
        if !batch.claims.iter().any(|claim| claim.needs_commit_decision()) {
            return Ok(batch.write(db).await?.results(rows));
        }
        let tx = db.begin().await?;
        let mut done = batch.write(&tx).await?;
        ClaimRow::undo_refused(&tx, &batch.claims, &mut done.claimed).await?;
        tx.commit().await?;
        Ok(done.results(rows))
    }
}

/// The writes of one batch, grouped by statement.
struct WriteBatch<'a> {
    claims: Vec<&'a ClaimRow>,
    completions: Vec<&'a CompletionRow>,
    renewals: Vec<&'a RenewalRow>,
}

/// What the statements of a batch returned.
struct BatchResults {
    claimed: Vec<Record>,
    completed: Vec<Lease>,
    renewed: Vec<Lease>,
}

impl<'a> WriteBatch<'a> {
    fn of(rows: &'a [BatchedWrite]) -> Self {
        let mut batch = Self { claims: Vec::new(), completions: Vec::new(), renewals: Vec::new() };
        for row in rows {
            match row {
                BatchedWrite::Claim(insert) => batch.claims.push(insert),
                BatchedWrite::Complete(completion) => batch.completions.push(completion),
                BatchedWrite::Renew(renewal) => batch.renewals.push(renewal),
            }
        }
        batch
    }

    async fn write(&self, session: &impl WriteBatches) -> Result<BatchResults, StoreError> {
        let backend = session.backend();
        // Run the renewals first. A worker's renewal and response may be in the same batch, and
        // storing the response ends the lease.
        let batches = [
            (!self.renewals.is_empty()).then(|| RenewalRow::batch(backend, &self.renewals)),
            (!self.claims.is_empty()).then(|| ClaimRow::batch(backend, &self.claims)),
            (!self.completions.is_empty())
                .then(|| CompletionRow::batch(backend, &self.completions)),
        ];
        let mut stored =
            session.write_batches(batches.into_iter().flatten().collect()).await?.into_iter();
        let mut rows_for =
            |is_empty: bool| if is_empty { Vec::new() } else { stored.next().unwrap_or_default() };
        Ok(BatchResults {
            renewed: Lease::read_all(&rows_for(self.renewals.is_empty()))?,
            claimed: ClaimRow::read_inserted(&self.claims, &rows_for(self.claims.is_empty()))?,
            completed: Lease::read_all(&rows_for(self.completions.is_empty()))?,
        })
    }
}

impl BatchResults {
    fn results(&self, rows: &[BatchedWrite]) -> Vec<WriteResult> {
        let leased = |applied: bool| WriteResult::Leased(Transition::from_rows(applied.into()));
        let result = |row: &BatchedWrite| match row {
            // Each record is cloned and stays in the list, because a batch may hold two claims of
            // the same key.
            BatchedWrite::Claim(ClaimRow { new, .. }) => WriteResult::Claimed(
                self.claimed
                    .iter()
                    .find(|record| record.digest == new.digest)
                    .cloned()
                    .map(Box::new),
            ),
            BatchedWrite::Complete(completion) => {
                leased(self.completed.contains(&completion.lease))
            }
            BatchedWrite::Renew(renewal) => leased(self.renewed.contains(&renewal.lease)),
        };
        rows.iter().map(result).collect()
    }
}
