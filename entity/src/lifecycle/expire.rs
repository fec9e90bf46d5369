//! Expired keys are deleted. A key that is `in_progress` or `outcome_unknown` has no expiry, so
//! these statements never touch it.

use super::Keys;
use crate::database::StoreError;
use crate::database::sql::{Sql, guard, statement};
use crate::key::{Event, KeyDigest, StoredResponse};

fn is_expired_sql() -> String {
    format!("{} AND expires_at_ms <= {{now}}", Event::Expire.state_filter())
}

statement!(
    ANY_EXPIRED = "find an expired key",
    "SELECT 1 FROM idempotency_key WHERE {} ORDER BY expires_at_ms LIMIT 1",
    is_expired_sql()
);

// The rows are deleted by their physical address: looking each one up by its digest takes three
// times as long. On PostgreSQL the lock keeps a row at its address.
//
// On PostgreSQL the commit of a batch does not wait for the disk, which leaves the disk to live
// requests. If the server crashes, some rows come back, and the next run deletes them again.
statement!(EXPIRE as Sql, {
    let expired = is_expired_sql();
    let oldest = |address: &str| {
        format!(
            "SELECT {address} FROM idempotency_key WHERE {expired} \
             ORDER BY expires_at_ms LIMIT $1 {{skip_locked}}"
        )
    };
    let still_expired = guard(&expired);
    let without_disk_wait = "(SELECT set_config('synchronous_commit', 'off', true)) = 'off'";
    Sql::per_backend(
        Event::Expire.as_str(),
        &format!(
            "DELETE FROM idempotency_key WHERE ctid = ANY (ARRAY({})) AND {still_expired} \
             AND {without_disk_wait}",
            oldest("ctid")
        ),
        &format!(
            "DELETE FROM idempotency_key WHERE rowid IN ({}) AND {still_expired}",
            oldest("rowid")
        ),
    )
    .in_index_order_unprepared()
});

statement!(
    EXPIRE_ONE = "expire one",
    "DELETE FROM idempotency_key WHERE digest = $1 AND {} AND {}",
    Event::Expire.state_filter(),
    guard("expires_at_ms <= {now}")
);

statement!(
    END_REFUSAL = "end refused cancellation",
    "UPDATE idempotency_key SET expires_at_ms = completed_at_ms WHERE digest = $1 \
     AND state = 'completed' AND answer_status = {}",
    StoredResponse::REFUSED
);

impl Keys {
    /// Lets the stored refusal of a cancellation expire, so the next cancellation is a new request.
    ///
    /// # Errors
    /// [`StoreError`]: the refusal may be replayed again.
    pub async fn expire_refused_cancellation(&self, digest: &KeyDigest) -> Result<(), StoreError> {
        self.db.execute(&END_REFUSAL, vec![(*digest).into()]).await.map(drop)
    }

    /// Deletes at most `limit` expired keys, oldest first, and returns their number. The delete
    /// compares the expiry again.
    ///
    /// # Errors
    /// [`StoreError`]: some expired keys may be deleted. The next run deletes the rest.
    pub async fn expire(&self, limit: u64) -> Result<u64, StoreError> {
        if self.db.can_skip_write(&ANY_EXPIRED, Vec::new()).await? {
            return Ok(0);
        }
        let limit = i64::try_from(limit).unwrap_or(i64::MAX);
        let deleted = self.db.execute(&EXPIRE, vec![limit.into()]).await?;
        self.db.statistics().deleted_keys.inc_by(deleted);
        Ok(deleted)
    }

    /// Deletes this key if it has expired. The next claim inserts it anew, with a new reference.
    pub(super) async fn expire_one(&self, digest: &KeyDigest) -> Result<(), StoreError> {
        self.db.execute(&EXPIRE_ONE, vec![(*digest).into()]).await?;
        Ok(())
    }
}
