//! The mark *not sent*, which lets another worker send an accepted request after a crash.
//!
//! A worker that vanished counts as having sent its request, unless its key has this mark. So a
//! stale mark would book twice, and three things keep it true:
//!
//! - The worker removes it under its lease before it sends anything.
//! - It counts only in the attempt that wrote it. A takeover by a version that does not know the
//!   mark begins another attempt, and so voids it.
//! - Each write has a higher version than the one before, so a delayed copy changes nothing.

use super::closed_order::is_not_closed_sql;
use super::{Keys, Lease, Transition};
use crate::database::batch::{BatchSql, ColumnType, WriteBatches as _};
use crate::database::group_commit::BatchRow;
use crate::database::sql::{Sql, statement};
use crate::database::{Database, StoreError};
use crate::key::{Event, KeyDigest, Operation, Record};

/// A write that sets or removes the mark *not sent*.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum UnsentMark {
    /// No request under this key can have had an effect, and there is no hold.
    NotSent {
        /// The booking system was unreachable or busy. The key keeps the time of the first failure.
        has_failed: bool,
        /// Ends the lease, and lets the next worker take over after this time.
        leave_for_ms: Option<i64>,
    },
    /// Removes the mark, because the worker is about to call. This fails if the order is closed.
    Sending,
}

statement!(WRITE as BatchSql<6>, {
    let columns = [
        ("leased_digest", ColumnType::Bytes),
        ("leased_token", ColumnType::Text),
        ("new_version", ColumnType::Number),
        ("is_unsent", ColumnType::Number),
        ("has_failed", ColumnType::Number),
        ("leave_for_ms", ColumnType::Number),
    ];
    let template = format!(
        " UPDATE idempotency_key SET unsent_version = new_version, unsent_attempt = CASE \
         WHEN is_unsent = 1 THEN attempt END, unsent_failed_at_ms = coalesce(unsent_failed_at_ms, \
         CASE WHEN has_failed = 1 THEN {{now}} END), \
         accepted_at_ms = coalesce(accepted_at_ms, {{now}}), \
         lease_until_ms = coalesce({{now}} + leave_for_ms, lease_until_ms), lease_ended_at_ms = \
         CASE WHEN leave_for_ms IS NULL THEN lease_ended_at_ms ELSE {{now}} END \
         FROM batch WHERE digest = leased_digest AND lease_token = leased_token \
         AND {} AND coalesce(unsent_version, 0) <= new_version AND CASE \
         WHEN is_unsent = 1 THEN maybe_sent_until_ms IS NULL ELSE {} END \
         RETURNING digest, lease_token, unsent_version",
        Event::EndLease.state_filter(),
        is_not_closed_sql("leased_digest")
    );
    BatchSql::new("mark", columns, &template, &template)
});

statement!(
    NOTE_ITEM = "note item",
    "UPDATE idempotency_key SET unsent_item = $3 WHERE digest = $1 AND lease_token = $2"
);

/// One write of the mark. Concurrent writes are batched into one statement.
pub(super) struct UnsentMarkWrite {
    lease: Lease,
    version: i64,
    mark: UnsentMark,
}

impl BatchRow for UnsentMarkWrite {
    type Output = Transition;

    fn digest(&self) -> &KeyDigest {
        &self.lease.digest
    }

    fn bytes(&self) -> usize {
        self.lease.token.len()
    }

    async fn commit(db: &Database, rows: &[Self]) -> Result<Vec<Transition>, StoreError> {
        let values = |Self { lease, version, mark }: &Self| {
            let (is_unsent, has_failed, leave_for_ms) = match *mark {
                UnsentMark::NotSent { has_failed, leave_for_ms } => {
                    (true, has_failed, leave_for_ms)
                }
                UnsentMark::Sending => (false, false, None),
            };
            [
                lease.digest.into(),
                lease.token.clone().into(),
                (*version).into(),
                i64::from(is_unsent).into(),
                i64::from(has_failed).into(),
                leave_for_ms.into(),
            ]
        };
        let batch = WRITE.batch(db.backend(), rows.iter().map(values).collect());
        let returned = db.write_batches(vec![batch]).await?.pop().unwrap_or_default();
        // Of two writes for one key, a statement applies only one. The version tells which.
        let mut applied = Vec::new();
        for (lease, row) in Lease::read_all(&returned)?.into_iter().zip(&returned) {
            applied.push((lease, row.try_get_by_index::<i64>(2)?));
        }
        let is_applied = |row: &Self| applied.contains(&(row.lease.clone(), row.version));
        Ok(rows.iter().map(|row| Transition::from_rows(is_applied(row).into())).collect())
    }
}

impl Keys {
    /// Sets or removes the mark *not sent*. `version` begins at 1 in each attempt, and rises with
    /// each write. Only accepted requests get the mark, so each write also stores the 202.
    ///
    /// # Errors
    /// [`StoreError`]: the write may or may not be stored. Repeat it with the same version.
    pub async fn write_unsent_mark(
        &self,
        lease: &Lease,
        version: i64,
        mark: UnsentMark,
    ) -> Result<Transition, StoreError> {
        self.marks.commit(&self.db, UnsentMarkWrite { lease: lease.clone(), version, mark }).await
    }

    /// Whether this is a change that is marked as not sent, so that a cancellation may withdraw it.
    /// Its worker may still win the race, which [`Keys::refuse_unsent`] decides.
    pub async fn is_unsent_change(&self, key: &Record) -> Result<bool, StoreError> {
        Ok(key.operation == Operation::Change && self.marks(key).await?.is_unsent)
    }

    /// Stores the key's item, so that [`Keys::take_over_unsent`] can skip the key while that item's
    /// circuit breaker is open.
    pub async fn store_item_code(&self, lease: &Lease, item_code: &str) -> Result<(), StoreError> {
        let values = vec![lease.digest.into(), lease.token.clone().into(), item_code.into()];
        self.db.execute(&NOTE_ITEM, values).await.map(drop)
    }
}
