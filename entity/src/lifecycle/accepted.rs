//! Stores two facts about an accepted request: that its caller got a 202, and when it first failed.
//!
//! These facts never prove that a call is safe; the mark *not sent* does that. They only tell the
//! release job to send the booking where it would otherwise release the key.

use super::fragments::{UNSENT, does_not_only_wait_sql};
use super::{Keys, Lease, Transition};
use crate::database::batch::{BatchSql, ColumnType, WriteBatches as _};
use crate::database::group_commit::BatchRow;
use crate::database::sql::{Sql, statement};
use crate::database::{Database, StoreError};
use crate::key::{KeyDigest, Operation};

// Stores the 202 only while the key has the claim's lease token, so no other worker can have given
// the key up without seeing it. A released key keeps its token, so the state is checked too.
statement!(ACCEPT as BatchSql<2>, {
    let columns = [("leased_digest", ColumnType::Bytes), ("leased_token", ColumnType::Text)];
    let template = " UPDATE idempotency_key SET accepted_at_ms = coalesce(accepted_at_ms, {now}) \
         FROM batch WHERE digest = leased_digest AND lease_token = leased_token \
         AND state <> 'released' RETURNING digest, lease_token";
    BatchSql::new("accept", columns, template, template)
});

statement!(
    NOTE_FAILURE = "note failure",
    "UPDATE idempotency_key SET unsent_failed_at_ms = coalesce(unsent_failed_at_ms, {{now}}) \
     WHERE digest = $1 AND lease_token = $2"
);

statement!(
    FORGET_FAILURE = "forget failure",
    "UPDATE idempotency_key SET unsent_failed_at_ms = NULL WHERE digest = $1 AND lease_token = $2"
);

// Finds the oldest failure among accepted requests that may still be given up. It skips sent
// changes and keys that only an operator can settle, which are never given up. The UNION lets each
// state use its own index.
statement!(
    OLDEST_AT_RISK = "read oldest promise at risk",
    "SELECT {{now}} - min(unsent_failed_at_ms) FROM (SELECT unsent_failed_at_ms \
     FROM idempotency_key WHERE state = 'in_progress' AND (operation = '{create}' OR {UNSENT}) \
     AND {is_due} UNION ALL SELECT unsent_failed_at_ms FROM idempotency_key WHERE state = 'outcome_unknown' \
     AND operation = '{create}' AND next_look_at_ms IS NOT NULL AND {is_due}) AS unsettled",
    create = Operation::Create.as_str(),
    is_due = does_not_only_wait_sql("$1")
);

/// One 202 to store. Concurrent ones are batched into one statement.
pub(super) struct AcceptWrite(Lease);

impl BatchRow for AcceptWrite {
    type Output = Transition;

    fn digest(&self) -> &KeyDigest {
        &self.0.digest
    }

    fn bytes(&self) -> usize {
        self.0.token.len()
    }

    async fn commit(db: &Database, rows: &[Self]) -> Result<Vec<Transition>, StoreError> {
        let values = |Self(lease): &Self| [lease.digest.into(), lease.token.clone().into()];
        let batch = ACCEPT.batch(db.backend(), rows.iter().map(values).collect());
        let returned = db.write_batches(vec![batch]).await?.pop().unwrap_or_default();
        let applied = Lease::read_all(&returned)?;
        Ok(rows.iter().map(|row| Transition::from_rows(applied.contains(&row.0).into())).collect())
    }
}

impl Keys {
    /// Stores that the caller of this claim gets a 202. [`Keys::write_unsent_mark`] does that too.
    ///
    /// # Errors
    /// [`StoreError`]: it may or may not be stored, so the caller gets neither a 202 nor a refusal.
    pub async fn accept(&self, lease: &Lease) -> Result<Transition, StoreError> {
        self.accepts.commit(&self.db, AcceptWrite(lease.clone())).await
    }

    /// Stores the time of the first failure, from which `RETRY_ACCEPTED_FOR` counts. Later failures
    /// leave it unchanged.
    pub async fn store_first_failure(&self, lease: &Lease) -> Result<(), StoreError> {
        let values = vec![lease.digest.into(), lease.token.clone().into()];
        self.db.execute(&NOTE_FAILURE, values).await.map(drop)
    }

    /// Clears the time of the first failure, so `RETRY_ACCEPTED_FOR` starts anew at the next one.
    pub async fn clear_first_failure(&self, lease: &Lease) -> Result<(), StoreError> {
        let values = vec![lease.digest.into(), lease.token.clone().into()];
        self.db.execute(&FORGET_FAILURE, values).await.map(drop)
    }

    /// The longest time since the first failure of a request with a 202 that may still be given up.
    /// It leaves out a key that only waits for the end of its in-flight window.
    pub async fn oldest_accepted_at_risk_ms(
        &self,
        window_ms: i64,
    ) -> Result<Option<i64>, StoreError> {
        let Some(row) = self.db.read(&OLDEST_AT_RISK, vec![window_ms.into()]).await?.pop() else {
            return Ok(None);
        };
        Ok(row.try_get_by_index(0)?)
    }
}
