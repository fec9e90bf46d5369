//! Erases the personal data of all reservations that have ended by some time.
//!
//! One pass erases the reservations, and a second one the keys of those that are erased, because no
//! index leads from a reservation to its keys. Each pass reads without a lock, and then locks and
//! reads again only what it writes. After a crash, the next run does the rest.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use sea_orm::{DbErr, QueryResult, Value};

use super::Keys;
use super::erase::{ERASED_NAME, KeyToErase, erase_reservation};
use crate::database::scan::TableScan;
use crate::database::sql::{Sql, statement};
use crate::database::{StoreError, Transaction};
use crate::key::StoredResponse;
use crate::tables::operator_action::{AuditSubject, OperatorAction};
use crate::timestamp::Timestamp;

/// Rows per commit. The number is small because SQLite blocks bookings during each transaction.
const ROWS_PER_COMMIT: usize = 100;
const SHORTEST_PAUSE: Duration = Duration::from_millis(20);

/// How many rows an erasure by age has erased or skipped.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct ErasureByAgeCounts {
    pub reservations: u64,
    pub keys: u64,
    /// Reservations that are skipped, because nobody knows when they end.
    pub without_times: u64,
    /// Reservations that are skipped, because their change may have to be sent again.
    pub unsettled: u64,
}

/// SQL for the time at which a reservation ends. Without an end, it ends a day after its start.
/// Without any time, it ends at its creation, but only with `undated_by_creation`.
const END_TIME_SQL: &str =
    "coalesce(ends_at_us, starts_at_us + 86400000000, CASE WHEN $4 THEN created_at_ms * 1000 END)";

fn has_personal_data_sql() -> String {
    format!("(reserved_by <> '{ERASED_NAME}' OR note IS NOT NULL OR extras IS NOT NULL)")
}

fn ended_reservations_sql(has_ended: &str) -> String {
    format!(
        "SELECT id, account, {END_TIME_SQL} AS end_us FROM reservation WHERE id{{by_bytes}} >= $1 \
         AND id{{by_bytes}} < $2 AND {} AND {has_ended} ORDER BY id{{by_bytes}}",
        has_personal_data_sql()
    )
}

/// Builds the query for the keys of reservations that have ended and are erased. It skips the
/// responses 204 and 410, which have no personal data. A dry run has erased no reservation, so it
/// selects the keys of all reservations that have ended.
fn keys_to_erase_sql() -> String {
    format!(
        "SELECT reference, digest, state, request, change_to, reservation_id, account, \
         next_look_at_ms FROM idempotency_key WHERE reference{{by_bytes}} >= $1 \
         AND reference{{by_bytes}} < $2 AND coalesce(answer_status, 0) NOT IN (204, 410) \
         AND (SELECT {END_TIME_SQL} <= $3 AND ($5 OR NOT {}) FROM reservation \
         WHERE id{{by_bytes}} = reservation_id) ORDER BY reference{{by_bytes}}",
        has_personal_data_sql()
    )
}

statement!(
    RESERVATIONS = "find ended",
    "{}",
    ended_reservations_sql(&format!("coalesce({END_TIME_SQL}, $3) <= $3"))
);
statement!(
    LOCK_RESERVATIONS = "lock ended",
    "{} {{for_update}}",
    ended_reservations_sql(&format!("{END_TIME_SQL} <= $3"))
);
statement!(KEYS = "find keys of ended", "{}", keys_to_erase_sql());
statement!(LOCK_KEYS = "lock keys of ended", "{} {{for_update}}", keys_to_erase_sql());
statement!(
    UNSETTLED = "find unsettled changes",
    "SELECT reservation_id FROM idempotency_key WHERE operation <> 'createReservation' \
     AND state IN ('in_progress', 'outcome_unknown') UNION ALL SELECT reservation_id \
     FROM idempotency_key WHERE state = 'released' AND next_look_at_ms IS NOT NULL"
);

impl Keys {
    /// Erases as [`Keys::erase`] does, in many short commits. Without an `action` it only counts.
    ///
    /// # Errors
    /// [`StoreError`]: a part may be erased. Repeating it is safe.
    pub async fn erase_ended(
        &self,
        by: Timestamp,
        undated_by_creation: bool,
        response: &StoredResponse,
        action: Option<&OperatorAction>,
    ) -> Result<ErasureByAgeCounts, StoreError> {
        let mut done = ErasureByAgeCounts::default();
        let values: Vec<Value> = vec![by.micros().into(), undated_by_creation.into()];
        let mut scan = TableScan::reservations(&self.db, &RESERVATIONS, values.clone());
        while let Some(mut rows) = scan.next().await? {
            let found = rows.len();
            rows.retain(|row| matches!(row.try_get::<Option<i64>>("", "end_us"), Ok(Some(_))));
            done.without_times += (found - rows.len()) as u64;
            for part in rows.chunks(ROWS_PER_COMMIT) {
                let step = ErasureBatch::begin(self, action.is_some()).await?;
                let rows =
                    step.reread_range(&RESERVATIONS, &LOCK_RESERVATIONS, part, &values).await?;
                // Read the unsettled changes after locking. The claim of a change locks its
                // reservation too, so it has either committed by now or will see the new version.
                let unsettled = step.unsettled_reservation_ids().await?;
                let mut ended = Vec::new();
                for row in &rows {
                    match row.try_get_many_by_index::<(String, String, Option<i64>)>()? {
                        (_, _, None) => {}
                        (id, ..) if unsettled.contains(&id) => done.unsettled += 1,
                        (id, account, _) => ended.push((id, account)),
                    }
                }
                if let Some((tx, action)) = step.tx.as_ref().zip(action) {
                    erase_reservations(tx, &ended, action).await?;
                }
                done.reservations += ended.len() as u64;
                step.commit_and_pause().await?;
            }
        }

        let values = [values, vec![action.is_none().into()]].concat();
        let mut scan = TableScan::keys(&self.db, &KEYS, values.clone());
        while let Some(rows) = scan.next().await? {
            for part in rows.chunks(ROWS_PER_COMMIT) {
                let step = ErasureBatch::begin(self, action.is_some()).await?;
                let rows = step.reread_range(&KEYS, &LOCK_KEYS, part, &values).await?;
                let unsettled = step.unsettled_reservation_ids().await?;
                for row in &rows {
                    let key = KeyToErase::read(row)?;
                    if !key.is_settled || unsettled.contains(&key.reservation_id) {
                        continue;
                    }
                    if let Some(tx) = &step.tx {
                        key.erase(tx, response).await?;
                    }
                    done.keys += 1;
                }
                step.commit_and_pause().await?;
            }
        }
        Ok(done)
    }
}

async fn erase_reservations(
    tx: &Transaction<'_>,
    ended: &[(String, String)],
    action: &OperatorAction,
) -> Result<(), StoreError> {
    let mut subjects = Vec::new();
    for (id, account) in ended {
        erase_reservation(tx, account, id).await?;
        subjects.push(AuditSubject { reference: id, account, attempt: 0 });
    }
    action.write_each(tx, &subjects).await
}

/// One batch of the erasure with its transaction. A dry run has no transaction, and locks nothing.
struct ErasureBatch<'a> {
    keys: &'a Keys,
    tx: Option<Transaction<'a>>,
    began: Instant,
}

impl<'a> ErasureBatch<'a> {
    async fn begin(keys: &'a Keys, writes: bool) -> Result<Self, StoreError> {
        let tx = if writes { Some(keys.db.begin().await?) } else { None };
        Ok(Self { keys, tx, began: Instant::now() })
    }

    /// Reads the range of `part` again, whose rows are sorted by their first column.
    async fn reread_range(
        &self,
        plain: &Sql,
        locking: &Sql,
        part: &[QueryResult],
        own: &[Value],
    ) -> Result<Vec<QueryResult>, StoreError> {
        let Some((first, last)) = part.first().zip(part.last()) else { return Ok(Vec::new()) };
        let (first, last): (String, String) =
            (first.try_get_by_index(0)?, last.try_get_by_index(0)?);
        // The upper bound is exclusive, so append a space to include `last` and no later id.
        let mut values: Vec<Value> = vec![first.into(), format!("{last} ").into()];
        values.extend_from_slice(own);
        self.query(if self.tx.is_some() { locking } else { plain }, values).await
    }

    async fn unsettled_reservation_ids(&self) -> Result<BTreeSet<String>, StoreError> {
        let rows = self.query(&UNSETTLED, Vec::new()).await?;
        Ok(rows.iter().map(|row| row.try_get_by_index(0)).collect::<Result<_, DbErr>>()?)
    }

    async fn query(&self, sql: &Sql, values: Vec<Value>) -> Result<Vec<QueryResult>, StoreError> {
        match &self.tx {
            Some(tx) => tx.query(sql, values).await,
            None => self.keys.db.read(sql, values).await,
        }
    }

    /// Commits, and then sleeps twice as long as the batch took, so that bookings can use the
    /// database.
    async fn commit_and_pause(self) -> Result<(), StoreError> {
        if let Some(tx) = self.tx {
            tx.commit().await?;
            tokio::time::sleep(SHORTEST_PAUSE.max(self.began.elapsed() * 2)).await;
        }
        Ok(())
    }
}
