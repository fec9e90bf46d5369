//! Keeps the call log small: deletes the entries of keys that are gone, and the middle of the log of
//! a key that is rechecked for weeks. Every search here is a plain read, which blocks no booking.

use std::sync::atomic::{AtomicI64, Ordering};

use super::attempt_journal::SHOWN_PENDING;
use crate::database::cleanup::delete_by_ids_sql;
use crate::database::sql::{Sql, statement};
use crate::database::{Database, StoreError};
use crate::lifecycle::{INDEXED_SENT, INDEXED_UNSENT};

/// A key keeps so many of its first entries, which tell how its trouble began.
const FIRST_KEPT: u64 = 50;
/// A key keeps so many of its newest entries. Operators see these, and a gap among them would look
/// like an interrupted attempt.
pub const NEWEST_KEPT: u64 = 200;
/// Limits the memory for the ids of one key. The next run finds the rest.
const MAX_SURPLUS: u64 = 500_000;

/// PostgreSQL may turn `NOT EXISTS` into a scan of the keys, but runs this form once per row.
fn key_is_gone_sql(entries: &str) -> String {
    format!(
        "(SELECT 1 FROM idempotency_key \
         WHERE idempotency_key.reference{{by_bytes}} = {entries}.reference) IS NULL"
    )
}

// Only the log of an unsettled key grows. A settled key may have a long log from an earlier release,
// and is found by its entries that are older than the retention. The `||` keeps the database from
// reading the whole call log in the order of its references.
statement!(
    LONG_LOGS = "find long call logs",
    "WITH candidate AS MATERIALIZED (SELECT DISTINCT reference FROM (\
     SELECT reference FROM idempotency_key WHERE {INDEXED_SENT} \
     UNION ALL SELECT reference FROM idempotency_key WHERE {INDEXED_UNSENT} \
     UNION ALL SELECT reference FROM idempotency_key WHERE state = 'outcome_unknown' \
     UNION ALL SELECT reference FROM idempotency_key WHERE next_look_at_ms IS NOT NULL \
     UNION ALL SELECT reference || '' FROM attempt_journal WHERE at_ms <= {{now}} - $1) AS found) \
     SELECT reference FROM candidate WHERE CASE WHEN {} THEN false \
     ELSE (SELECT 1 FROM attempt_journal WHERE attempt_journal.reference = candidate.reference \
     LIMIT 1 OFFSET {}) IS NOT NULL END",
    key_is_gone_sql("candidate"),
    FIRST_KEPT + NEWEST_KEPT
);

// Two kinds of entries stay in the middle too. Operators find a key by a `request_id`, and one
// pending result proves that the booking system has shown the request. The ids come as one text,
// because a row for each would take many times the memory.
statement!(
    SURPLUS = "find surplus calls",
    "WITH log AS MATERIALIZED (SELECT id, request_id, result = '{SHOWN_PENDING}' AS is_pending \
     FROM attempt_journal WHERE reference = $1) \
     SELECT coalesce(string_agg(CAST(id AS text), ' '), '') FROM (SELECT id FROM log \
     WHERE id > (SELECT id FROM log ORDER BY id LIMIT 1 OFFSET {FIRST_KEPT} - 1) \
     AND id < (SELECT id FROM log ORDER BY id DESC LIMIT 1 OFFSET {NEWEST_KEPT} - 1) \
     AND request_id IS NULL AND id <> (SELECT coalesce(min(id), 0) FROM log WHERE is_pending) \
     LIMIT {MAX_SURPLUS}) AS surplus"
);

statement!(DELETE_SURPLUS as Sql, delete_by_ids_sql("shorten call log", "attempt_journal", "true"));

statement!(ORPHANS as Sql, {
    let template = format!(
        "SELECT id, at_ms FROM attempt_journal WHERE at_ms >= $1 AND at_ms <= {{now}} - $2 AND {} \
         ORDER BY at_ms LIMIT $3",
        key_is_gone_sql("attempt_journal")
    );
    Sql::new("find orphaned calls", &template).in_index_order_unprepared()
});

statement!(
    DELETE_ORPHANS as Sql,
    delete_by_ids_sql("delete journal", "attempt_journal", &key_is_gone_sql("attempt_journal"))
);

/// Returns the references of the keys whose logs may have [`surplus_entries`].
pub async fn long_logs(db: &Database, retention_ms: i64) -> Result<Vec<String>, StoreError> {
    let rows = db.read(&LONG_LOGS, vec![retention_ms.into()]).await?;
    rows.iter().map(|row| Ok(row.try_get_by_index(0)?)).collect()
}

/// Returns the ids of the entries that this key need not keep. They remain surplus if a worker adds
/// entries, or if another process deletes some of them.
pub async fn surplus_entries(db: &Database, reference: &str) -> Result<Vec<i64>, StoreError> {
    let Some(row) = db.read(&SURPLUS, vec![reference.into()]).await?.pop() else {
        return Ok(Vec::new());
    };
    let ids: String = row.try_get_by_index(0)?;
    let ids: Result<_, _> = ids.split_whitespace().map(str::parse::<i64>).collect();
    ids.map_err(|_| StoreError::Unreadable("attempt_journal.id".into()))
}

/// Deletes some of the [`surplus_entries`] in one statement, and returns their number.
pub async fn delete_surplus(db: &Database, ids: &[i64]) -> Result<u64, StoreError> {
    db.delete_by_ids(&DELETE_SURPLUS, ids).await
}

/// One pass over the entries that are older than the retention.
#[derive(Debug)]
pub struct OrphanSweep<'a> {
    db: &'a Database,
    retention_ms: i64,
    /// The next batch begins at this time, so it does not reread the entries that stay.
    from_ms: AtomicI64,
}

impl<'a> OrphanSweep<'a> {
    pub const fn new(db: &'a Database, retention_ms: i64) -> Self {
        Self { db, retention_ms, from_ms: AtomicI64::new(i64::MIN) }
    }

    /// Deletes at most `limit` entries whose key is gone, and returns their number.
    pub async fn delete_next(&self, limit: u64) -> Result<u64, StoreError> {
        let mut deleted = 0;
        // The deletion skips locked rows. Read on, because a short batch would end the pass.
        while deleted < limit {
            let from_ms = self.from_ms.load(Ordering::Relaxed);
            let ids = self.read_next(limit - deleted).await?;
            let is_last_batch = (ids.len() as u64) < limit - deleted;
            let count = self.db.delete_by_ids(&DELETE_ORPHANS, &ids).await?;
            deleted += count;
            if is_last_batch {
                break;
            }
            // The same read would find the same locked rows. The next run gets this millisecond.
            if count == 0 {
                self.from_ms.fetch_max(from_ms + 1, Ordering::Relaxed);
            }
        }
        Ok(deleted)
    }

    async fn read_next(&self, limit: u64) -> Result<Vec<i64>, StoreError> {
        let limit = i64::try_from(limit).unwrap_or(i64::MAX);
        let from_ms = self.from_ms.load(Ordering::Relaxed);
        let values = vec![from_ms.into(), self.retention_ms.into(), limit.into()];
        let rows = self.db.read(&ORPHANS, values).await?;
        if let Some(last) = rows.last() {
            self.from_ms.store(last.try_get("", "at_ms")?, Ordering::Relaxed);
        }
        rows.iter().map(|row| Ok(row.try_get("", "id")?)).collect()
    }
}
