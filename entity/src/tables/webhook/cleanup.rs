//! Deletes old events. An event that waits for an enabled webhook stays longer, because after a
//! long stop the cleanup may run before the event's first attempt.

use std::sync::atomic::{AtomicI64, AtomicU64, Ordering};

use crate::database::cleanup::delete_by_ids_sql;
use crate::database::sql::{Sql, statement};
use crate::database::{Database, StoreError};

/// How long every event is kept, so that an operator can resend it.
const RETENTION_MS: i64 = 7 * 86_400_000;
/// How long a waiting event is kept. This bounds the table if no process delivers events.
const WAITING_RETENTION_MS: i64 = 28 * 86_400_000;

const IS_WAITING: &str = "(next_attempt_at_ms IS NOT NULL \
     AND webhook_id IN (SELECT id FROM webhook WHERE disabled_at_ms IS NULL))";

/// Without the subquery, PostgreSQL would compute the time again for each spared row.
fn is_older_sql(age_ms: i64) -> String {
    format!("created_at_ms < (SELECT {{now}} - {age_ms})")
}

// Spared events do not count for the LIMIT, so they cannot fill a batch. Young events count even if
// they wait, so they end the scan.
statement!(FIND as Sql, {
    let [is_old, is_overdue] = [RETENTION_MS, WAITING_RETENTION_MS].map(is_older_sql);
    let is_spared = format!("{IS_WAITING} AND {is_old} AND NOT {is_overdue}");
    let template = format!(
        "SELECT id, is_waiting FROM (SELECT id, created_at_ms, {IS_WAITING} AS is_waiting \
         FROM webhook_event WHERE id > $1 AND NOT ({is_spared}) ORDER BY id LIMIT $2) AS oldest \
         WHERE {is_old}"
    );
    Sql::new("find old events", &template)
});

// Both deletes test their rows again. Since the read, an operator may have resent an event or
// enabled its webhook, and a waiting event may have been delivered.
statement!(DELETE as Sql, {
    let condition = format!("{} AND NOT {IS_WAITING}", is_older_sql(RETENTION_MS));
    delete_by_ids_sql("delete old events", "webhook_event", &condition)
});
statement!(DELETE_WAITING as Sql, {
    let condition = format!("{} AND {IS_WAITING}", is_older_sql(WAITING_RETENTION_MS));
    delete_by_ids_sql("delete waiting events", "webhook_event", &condition)
});

/// One pass over the old events. Each batch begins behind the last one, so that it does not read
/// the same spared events again.
#[doc(hidden)]
#[derive(Debug, Default)]
pub struct EventSweep {
    last_id: AtomicI64,
    deleted_waiting: AtomicU64,
}

impl EventSweep {
    /// Deletes at most `limit` events, and returns their number.
    pub async fn delete_next(&self, db: &Database, limit: u64) -> Result<u64, StoreError> {
        let limit = i64::try_from(limit).unwrap_or(i64::MAX);
        let values = vec![self.last_id.load(Ordering::Relaxed).into(), limit.into()];
        let (mut waiting, mut others) = (Vec::new(), Vec::new());
        for row in db.in_index_order().read(&FIND, values).await? {
            let (id, is_waiting): (i64, bool) = row.try_get_many_by_index()?;
            self.last_id.fetch_max(id, Ordering::Relaxed);
            let ids = if is_waiting { &mut waiting } else { &mut others };
            ids.push(id);
        }
        let deleted_waiting = db.delete_by_ids(&DELETE_WAITING, &waiting).await?;
        self.deleted_waiting.fetch_add(deleted_waiting, Ordering::Relaxed);
        Ok(deleted_waiting + db.delete_by_ids(&DELETE, &others).await?)
    }

    /// How many of the deleted events still waited for an enabled webhook.
    pub fn deleted_waiting(&self) -> u64 {
        self.deleted_waiting.load(Ordering::Relaxed)
    }
}
