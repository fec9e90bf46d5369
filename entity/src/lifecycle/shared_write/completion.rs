//! A final response and its new reservation, as a row of a batch.

use std::sync::Arc;

use sea_orm::{DatabaseBackend, Value};

use crate::database::batch::{Batch, BatchSql, ColumnType};
use crate::database::sql::statement;
use crate::key::{Event, StoredResponse};
use crate::lifecycle::Lease;
use crate::tables::reservation::{FIELDS, Reservation};

/// A final response that can be stored in a batch, because it has a lease and changes no existing
/// reservation.
pub(crate) struct CompletionRow {
    pub lease: Lease,
    pub response: Arc<StoredResponse>,
    pub retention_ms: i64,
    pub booked: Option<Reservation>,
}

impl CompletionRow {
    /// The statement returns the leases whose keys it completed, and stores the new reservations.
    pub(super) fn batch(backend: DatabaseBackend, rows: &[&Self]) -> Batch {
        COMPLETE_BATCH.batch(backend, rows.iter().map(|row| row.values()).collect())
    }

    fn values(&self) -> [Value; COLUMNS] {
        let StoredResponse { status, content_type, location, etag, body } = &*self.response;
        let response = [
            self.lease.digest.into(),
            self.lease.token.clone().into(),
            i64::from(*status).into(),
            content_type.clone().into(),
            location.clone().into(),
            etag.clone().into(),
            body.clone().into(),
            self.retention_ms.into(),
        ];
        concat_columns(
            response,
            self.booked
                .as_ref()
                .map_or_else(|| FIELDS.map(|(_, kind)| null(kind)), Reservation::fields),
        )
    }
}

const RESPONSE_COLUMNS: [(&str, ColumnType); 8] = [
    ("leased_digest", ColumnType::Bytes),
    ("leased_token", ColumnType::Text),
    ("status", ColumnType::Number),
    ("content_type", ColumnType::Text),
    ("location", ColumnType::Text),
    ("etag", ColumnType::Text),
    ("body", ColumnType::Bytes),
    ("retention_ms", ColumnType::Number),
];
const COLUMNS: usize = RESPONSE_COLUMNS.len() + FIELDS.len();

const fn null(kind: ColumnType) -> Value {
    match kind {
        ColumnType::Bytes => Value::Bytes(None),
        ColumnType::Text => Value::String(None),
        ColumnType::Number => Value::BigInt(None),
    }
}

#[expect(clippy::expect_used, reason = "the types of the arrays say that their lengths add up")]
fn concat_columns<T>(
    response: [T; RESPONSE_COLUMNS.len()],
    fields: [T; FIELDS.len()],
) -> [T; COLUMNS] {
    let mut all = response.into_iter().chain(fields);
    std::array::from_fn(|_| all.next().expect("a value for each column"))
}

// Completes keys, and stores the reservations of new bookings. A change or a cancellation that
// updates its reservation runs `COMPLETE_LEASED` in `lifecycle/finalize.rs`.
statement!(COMPLETE_BATCH as BatchSql<COLUMNS>, {
    let update = format!(
        "UPDATE idempotency_key SET state = 'completed', lease_until_ms = NULL, \
         lease_ended_at_ms = NULL, next_look_at_ms = NULL, answer_status = status, \
         answer_content_type = content_type, answer_location = location, answer_etag = etag, \
         answer_body = body, completed_at_ms = {{now}}, expires_at_ms = {{now}} + retention_ms \
         FROM batch WHERE digest = leased_digest AND lease_token = leased_token AND {}",
        Event::Finalize.state_filter()
    );
    let fields = FIELDS.map(|(name, _)| name).join(", ");
    let book = |completed: &str| {
        format!(
            "INSERT INTO reservation (id, account, status, created_at_ms, updated_at_ms, \
             confirmed_at_ms, {fields}) SELECT reservation_id, account, 'confirmed', \
             created_at_ms, created_at_ms, CASE WHEN attempt > 1 THEN {{now}} END, {fields} \
             FROM {completed} AND booking_id IS NOT NULL ON CONFLICT DO NOTHING"
        )
    };
    // PostgreSQL stores the reservations in the same statement. SQLite has no UPDATE inside a WITH
    // and needs a second one.
    let postgres = format!(
        ", completed AS ({update} RETURNING leased_digest, leased_token, reservation_id, account, \
         created_at_ms, attempt), booked AS ({}) SELECT leased_digest, leased_token FROM completed",
        book("completed JOIN batch USING (leased_digest, leased_token) WHERE true")
    );
    // CROSS JOIN keeps SQLite from reading all keys for each row.
    let completed = "batch CROSS JOIN idempotency_key WHERE digest = leased_digest \
         AND lease_token = leased_token AND state = 'completed'";
    let sqlite = format!(" {update} RETURNING digest, lease_token; {}", book(completed));
    BatchSql::new(
        Event::Finalize.as_str(),
        concat_columns(RESPONSE_COLUMNS, FIELDS),
        &postgres,
        &sqlite,
    )
});
