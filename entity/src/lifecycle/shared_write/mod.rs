//! The writes that share a commit with others.
//!
//! SQLite has one writer, so there everything that waits shares the next transaction. PostgreSQL
//! commits several transactions at once, so there each kind has batches of its own, and a batch is
//! one statement.

mod completion;
mod insert;
mod renewal;

pub(super) use completion::Completion;
pub(super) use insert::Insert;
pub(super) use renewal::Renewal;

use super::{Keys, Lease, Transition};
use crate::database::batch::WriteBatches;
use crate::database::group_commit::{Batched, GroupCommit};
use crate::database::{Database, StoreError};
use crate::key::{KeyDigest, Record};

pub(super) enum SharedWrite {
    Claim(Insert),
    Complete(Box<Completion>),
    Renew(Renewal),
}

/// The result of one write in a batch.
pub(super) enum Written {
    /// The key that a claim found or made.
    Claimed(Option<Box<Record>>),
    /// Whether a completion or a renewal still held its lease.
    Leased(Transition),
}

impl Written {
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
pub(super) struct Queues {
    pub(super) claims: GroupCommit<SharedWrite>,
    pub(super) completions: GroupCommit<SharedWrite>,
    pub(super) renewals: GroupCommit<SharedWrite>,
}

impl Queues {
    pub(super) fn new(db: &Database) -> Self {
        let claims = GroupCommit::new(1);
        let another = || if db.is_postgres() { GroupCommit::new(1) } else { claims.clone() };
        Self { completions: another(), renewals: another(), claims }
    }
}

impl Keys {
    /// Counts the writes that have been queued so far. Tests wait for this number to get several
    /// writes into one batch.
    #[doc(hidden)]
    #[must_use]
    pub fn shared_writes(&self) -> u64 {
        let Queues { claims, completions, renewals } = &self.queues;
        claims.rows() + if self.db.is_postgres() { completions.rows() + renewals.rows() } else { 0 }
    }

    /// # Errors
    /// [`StoreError`]: the write may or may not be committed, unless the database refused it.
    pub(super) async fn write_shared(&self, write: SharedWrite) -> Result<Written, StoreError> {
        let queue = match write {
            SharedWrite::Claim(_) => &self.queues.claims,
            SharedWrite::Complete(_) => &self.queues.completions,
            SharedWrite::Renew(_) => &self.queues.renewals,
        };
        queue.commit(&self.db, write).await
    }
}

impl Batched for SharedWrite {
    type Output = Written;

    fn digest(&self) -> &KeyDigest {
        match self {
            Self::Claim(Insert { new, .. }) => &new.digest,
            Self::Complete(completion) => &completion.lease.digest,
            Self::Renew(renewal) => &renewal.lease.digest,
        }
    }

    fn bytes(&self) -> usize {
        match self {
            Self::Claim(Insert { new, .. }) => new.request.len(),
            Self::Complete(completion) => completion.response.body.len() * 2,
            Self::Renew(renewal) => renewal.lease.token.len(),
        }
    }

    async fn commit(db: &Database, rows: &[Self]) -> Result<Vec<Written>, StoreError> {
        let batch = Batch::of(rows);
        if !batch.claims.iter().any(|claim| claim.asks()) {
            return Ok(batch.write(db).await?.results(rows));
        }
        let tx = db.begin().await?;
        let mut done = batch.write(&tx).await?;
        Insert::undo_refused(&tx, &batch.claims, &mut done.claimed).await?;
        tx.commit().await?;
        Ok(done.results(rows))
    }
}

/// The writes of one batch, grouped by statement.
struct Batch<'a> {
    claims: Vec<&'a Insert>,
    completions: Vec<&'a Completion>,
    renewals: Vec<&'a Renewal>,
}

/// What the statements of a batch returned.
struct Done {
    claimed: Vec<Record>,
    completed: Vec<Lease>,
    renewed: Vec<Lease>,
}

impl<'a> Batch<'a> {
    fn of(rows: &'a [SharedWrite]) -> Self {
        let mut batch = Self { claims: Vec::new(), completions: Vec::new(), renewals: Vec::new() };
        for row in rows {
            match row {
                SharedWrite::Claim(insert) => batch.claims.push(insert),
                SharedWrite::Complete(completion) => batch.completions.push(completion),
                SharedWrite::Renew(renewal) => batch.renewals.push(renewal),
            }
        }
        batch
    }

    async fn write(&self, session: &impl WriteBatches) -> Result<Done, StoreError> {
        let backend = session.backend();
        // Run the renewals first. A worker's renewal and response may be in the same batch, and
        // storing the response ends the lease.
        let batches = [
            (!self.renewals.is_empty()).then(|| Renewal::batch(backend, &self.renewals)),
            (!self.claims.is_empty()).then(|| Insert::batch(backend, &self.claims)),
            (!self.completions.is_empty()).then(|| Completion::batch(backend, &self.completions)),
        ];
        let mut stored =
            session.write_batches(batches.into_iter().flatten().collect()).await?.into_iter();
        let mut rows_for =
            |is_empty: bool| if is_empty { Vec::new() } else { stored.next().unwrap_or_default() };
        Ok(Done {
            renewed: Lease::read_all(&rows_for(self.renewals.is_empty()))?,
            // Skip an unreadable row, so that it does not fail the batch. Its own claim reads it
            // again and reports the error.
            claimed: rows_for(self.claims.is_empty())
                .iter()
                .filter_map(|row| Record::read(row).ok())
                .collect(),
            completed: Lease::read_all(&rows_for(self.completions.is_empty()))?,
        })
    }
}

impl Done {
    fn results(&self, rows: &[SharedWrite]) -> Vec<Written> {
        let leased = |applied: bool| Written::Leased(Transition::from_rows(applied.into()));
        let result = |row: &SharedWrite| match row {
            // Each record is cloned and stays in the list, because a batch may hold two claims of
            // the same key.
            SharedWrite::Claim(Insert { new, .. }) => Written::Claimed(
                self.claimed
                    .iter()
                    .find(|record| record.digest == new.digest)
                    .cloned()
                    .map(Box::new),
            ),
            SharedWrite::Complete(completion) => leased(self.completed.contains(&completion.lease)),
            SharedWrite::Renew(renewal) => leased(self.renewed.contains(&renewal.lease)),
        };
        rows.iter().map(result).collect()
    }
}
