//! Finds the keys and reservations whose callers were told that they have no booking. All reads
//! scan their table batch by batch, so a row may have changed by the time that they return.

use super::Keys;
use crate::database::StoreError;
use crate::database::scan::{TableScan, keys_without_reservation_sql};
use crate::database::sql::{Sql, guard, statement};
use crate::tables::reservation::has_not_ended_sql;

// A released key gets its expiry from its final check.
statement!(RELEASED as Sql, {
    let released =
        guard("state = 'released' AND operation = 'createReservation' AND expires_at_ms > {now}");
    keys_without_reservation_sql("scan released keys", "reference", "''", &released)
});

statement!(REFUSED as Sql, {
    let refused =
        guard("answer_status = 422 AND operation = 'createReservation' AND expires_at_ms > {now}");
    keys_without_reservation_sql("scan refused keys", "reference, answer_body", "''", &refused)
});

statement!(
    CANCELLED = "scan cancelled reservations",
    "SELECT id FROM reservation WHERE id{{by_bytes}} >= $1 AND id{{by_bytes}} < $2 AND {} \
     AND updated_at_ms > {{now}} - $3 AND {}",
    guard("status = 'cancelled'"),
    has_not_ended_sql()
);

impl Keys {
    /// Returns the references of the unexpired creations whose release is final, oldest first.
    pub async fn finally_released(&self) -> Result<Vec<String>, StoreError> {
        sorted_ids(TableScan::keys(&self.db, &RELEASED, Vec::new())).await
    }

    /// Returns the references of the unexpired creations that store a refusal whose body
    /// `is_wanted`, oldest first.
    pub async fn refused_creations(
        &self,
        is_wanted: fn(&[u8]) -> bool,
    ) -> Result<Vec<String>, StoreError> {
        let mut scan = TableScan::keys(&self.db, &REFUSED, Vec::new());
        let mut references = Vec::new();
        while let Some(rows) = scan.next().await? {
            for row in rows {
                let (reference, body): (String, Vec<u8>) = row.try_get_many_by_index()?;
                references.extend(is_wanted(&body).then_some(reference));
            }
        }
        references.sort_unstable();
        Ok(references)
    }

    /// Returns the ids of the reservations that were cancelled in the last `within_ms` and have not
    /// ended, oldest first.
    pub async fn recently_cancelled(&self, within_ms: i64) -> Result<Vec<String>, StoreError> {
        sorted_ids(TableScan::reservations(&self.db, &CANCELLED, vec![within_ms.into()])).await
    }
}

async fn sorted_ids(mut scan: TableScan) -> Result<Vec<String>, StoreError> {
    let mut ids = Vec::new();
    while let Some(rows) = scan.next().await? {
        for row in rows {
            ids.push(row.try_get_by_index::<String>(0)?);
        }
    }
    ids.sort_unstable();
    Ok(ids)
}
