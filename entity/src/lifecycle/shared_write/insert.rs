//! The claim of a new key, as a row of a batch.

use std::sync::Arc;

use sea_orm::{DatabaseBackend, QueryResult, Value};

use crate::database::batch::{Batch, BatchSql, ColumnType};
use crate::database::sql::statement;
use crate::database::{StoreError, Transaction};
use crate::key::{Event, Record, State};
use crate::lifecycle::closed_order::stays_open_sql;
use crate::lifecycle::new_key::{CommitDecision, NewKey};
use crate::lifecycle::order::has_no_reservation_sql;
use crate::lifecycle::other_case::{has_no_key_sql, has_no_other_case_sql};
use crate::lifecycle::outcomes::UNCLAIM;
use crate::spelling::other_case;

/// The claim of a creation. It has no precondition, so it shares its statement with others.
pub(crate) struct ClaimRow {
    pub new: Arc<NewKey>,
    /// The `client_reference`, if this is the key of an order.
    pub order: Option<String>,
    pub decision: CommitDecision,
}

impl ClaimRow {
    /// Whether the batch must check this claim's [`CommitDecision`] before it commits.
    pub(super) const fn needs_commit_decision(&self) -> bool {
        self.decision.is_checked_by_batches
    }

    /// Before the commit, deletes the inserted keys whose clients have got an error meanwhile.
    pub(super) async fn undo_refused(
        tx: &Transaction<'_>,
        rows: &[&Self],
        claimed: &mut Vec<Record>,
    ) -> Result<(), StoreError> {
        for row in rows {
            if row.needs_commit_decision()
                && claimed.iter().any(|record| row.has_inserted(record))
                && !row.decision.may_commit()
            {
                claimed.retain(|record| !row.has_inserted(record));
                tx.execute(
                    &UNCLAIM,
                    vec![row.new.digest.into(), row.new.lease_token.clone().into()],
                )
                .await?;
            }
        }
        Ok(())
    }

    fn has_inserted(&self, record: &Record) -> bool {
        record.lease_token.as_ref() == Some(&self.new.lease_token)
    }

    /// Returns the records of the keys that the statement has inserted. It returns only what the
    /// claims do not know, because PostgreSQL prepares each column anew for every statement.
    pub(super) fn read_inserted(
        rows: &[&Self],
        returned: &[QueryResult],
    ) -> Result<Vec<Record>, StoreError> {
        let mut records = Vec::with_capacity(returned.len());
        for row in returned {
            let (digest, token, now_ms): (Vec<u8>, String, i64) = row.try_get_many_by_index()?;
            // A batch may hold two claims of one key.
            let own = rows.iter().find(|row| {
                row.new.digest.as_bytes()[..] == digest && row.new.lease_token == token
            });
            records.extend(own.map(|row| row.record(now_ms)));
        }
        Ok(records)
    }

    fn record(&self, now_ms: i64) -> Record {
        let new = &*self.new;
        Record {
            digest: new.digest,
            account: new.account.clone(),
            operation: new.operation,
            fingerprint: new.fingerprints[0],
            request: new.request.clone(),
            change_to: None,
            reservation_id: new.reference.clone(),
            reference: new.reference.clone(),
            attempt: 1,
            lease_token: Some(new.lease_token.clone()),
            maybe_sent_until_ms: None,
            recheck_until_ms: None,
            recheck_count: 0,
            created_at_ms: now_ms,
            trace: new.trace.clone(),
            refusal_words: None,
            state: State::InProgress {
                lease_until_ms: now_ms + new.lease_ms,
                ended_by_worker: false,
            },
            now_ms,
        }
    }

    /// The statement returns the keys that it inserted.
    pub(super) fn batch(backend: DatabaseBackend, rows: &[&Self]) -> Batch {
        // The statement cannot see the rows that it inserts, so it gets one spelling of each key.
        // The claim of the other one then reads that key. Every batch takes the locks of
        // `key_is_free` in this order, so two batches do not deadlock.
        let mut rows = rows.to_vec();
        rows.sort_by_key(|row| row.new.digests().both().min());
        rows.dedup_by(|later, first| later.new.other_case == Some(first.new.digest));
        let values = |Self { new, order, .. }: &&Self| -> [Value; 14] {
            let [order_digest, other_order_digest] = new.order_digests();
            [
                new.digest.into(),
                new.account.clone().into(),
                i64::from(new.fingerprints[0].version).into(),
                new.fingerprints[0].sha256.to_vec().into(),
                new.request.clone().into(),
                new.reference.clone().into(),
                new.lease_token.clone().into(),
                new.lease_ms.into(),
                new.trace.clone().into(),
                order.clone().into(),
                new.other_case.into(),
                order.as_deref().and_then(other_case).into(),
                order_digest.into(),
                other_order_digest.into(),
            ]
        };
        let sql = if rows.iter().any(|row| row.order.is_some()) {
            &INSERT_ORDERS
        } else if rows.iter().any(|row| row.new.order.is_some()) {
            &INSERT_NUMBERED
        } else {
            &INSERT_CREATIONS
        };
        sql.batch(backend, rows.iter().map(values).collect())
    }
}

statement!(INSERT_CREATIONS as BatchSql<14>, insert_creations_sql(["true"; 2].map(String::from)));
// Inserts a batch in which some `POST /reservations` has an order number.
statement!(INSERT_NUMBERED as BatchSql<14>, insert_creations_sql(order_stays_open_sql()));
// Inserts a batch that contains at least one order. The other rows have a null order number, which
// matches no reservation.
//
// `had_no_key` closes a race on PostgreSQL, which reads reservations from the statement's snapshot
// but detects conflicts with the current keys. After the snapshot, an earlier key of the order may
// store its reservation, expire and be deleted. The insert would then see neither a reservation nor
// a conflict, and book the order again. The snapshot still shows that key, so the key stops it.
statement!(INSERT_ORDERS as BatchSql<14>, {
    let had_no_key = ["new_digest", "other_digest"].map(has_no_key_sql).join(" AND ");
    let has_no_reservation = has_no_reservation_sql("batch.account", ["new_order", "other_order"]);
    let is_new = format!("{has_no_reservation} AND {had_no_key}");
    insert_creations_sql(order_stays_open_sql().map(|is_open| format!("{is_new} AND {is_open}")))
});

fn order_stays_open_sql() -> [String; 2] {
    stays_open_sql("order_digest", "other_order_digest")
}

/// Claims the keys of new bookings. `conditional_insert_sql` in `lifecycle/claim.rs` claims the key
/// of a change or a cancellation.
fn insert_creations_sql([on_postgres, on_sqlite]: [String; 2]) -> BatchSql<14> {
    let columns = [
        ("new_digest", ColumnType::Bytes),
        ("account", ColumnType::Text),
        ("fingerprint_version", ColumnType::Number),
        ("fingerprint", ColumnType::Bytes),
        ("request", ColumnType::Bytes),
        ("reference", ColumnType::Text),
        ("lease_token", ColumnType::Text),
        ("lease_ms", ColumnType::Number),
        ("new_trace", ColumnType::Text),
        ("new_order", ColumnType::Text),
        ("other_digest", ColumnType::Bytes),
        ("other_order", ColumnType::Text),
        ("order_digest", ColumnType::Bytes),
        ("other_order_digest", ColumnType::Bytes),
    ];
    let [is_free_on_postgres, is_free_on_sqlite] =
        has_no_other_case_sql("new_digest", "other_digest");
    let on_postgres = format!("{on_postgres} AND {is_free_on_postgres}");
    let on_sqlite = format!("{on_sqlite} AND {is_free_on_sqlite}");
    let insert = |condition: &str, order: &str| {
        format!(
            " INSERT INTO idempotency_key (digest, account, operation, fingerprint_version, \
             fingerprint, request, reservation_id, reference, lease_token, lease_until_ms, state, \
             attempt, created_at_ms, trace) SELECT new_digest, account, 'createReservation', \
             fingerprint_version, fingerprint, request, reference, reference, lease_token, \
             {{now}} + lease_ms, 'in_progress', 1, {{now}}, new_trace FROM batch \
             WHERE {condition} {order} ON CONFLICT DO NOTHING \
             RETURNING digest, lease_token, created_at_ms"
        )
    };
    let postgres = insert(&on_postgres, "ORDER BY new_digest");
    BatchSql::new(Event::Claim.as_str(), columns, &postgres, &insert(&on_sqlite, ""))
}

#[cfg(test)]
mod tests {
    use sea_orm::{ConnectionTrait as _, Statement};

    use super::*;
    use crate::key::{Fingerprint, KeyDigest, Operation};

    fn claim(token: &str) -> ClaimRow {
        let new = NewKey {
            digest: KeyDigest::of("local", Operation::Create, "k"),
            other_case: None,
            order: None,
            account: "local".into(),
            operation: Operation::Create,
            fingerprints: vec![Fingerprint { version: 1, sha256: [0; 32] }],
            request: Vec::new(),
            reservation_id: token.into(),
            reference: token.into(),
            lease_token: token.into(),
            lease_ms: 1,
            precondition: None,
            trace: None,
        };
        ClaimRow { new: Arc::new(new), order: None, decision: CommitDecision::default() }
    }

    /// The database may insert either. The other would book under a reference that is not stored.
    #[tokio::test]
    async fn of_two_claims_of_one_key_only_the_stored_one_gets_the_lease() {
        let db = sea_orm::Database::connect("sqlite::memory:").await.unwrap();
        let (first, second) = (claim("first"), claim("second"));
        let select = "SELECT ?, 'second', 1";
        let stored = [second.new.digest.into()];
        let stored = Statement::from_sql_and_values(DatabaseBackend::Sqlite, select, stored);
        let returned = db.query_all_raw(stored).await.unwrap();
        let records = ClaimRow::read_inserted(&[&first, &second], &returned).unwrap();
        assert_eq!(records, [second.record(1)]);
    }
}
