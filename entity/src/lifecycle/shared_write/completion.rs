//! A final response and its new reservation, as a row of a batch.

use std::sync::Arc;

use sea_orm::{DatabaseBackend, Value};

use crate::database::batch::{ABSENT, Batch, BatchSql, Kind};
use crate::database::sql::statement;
use crate::key::{Event, StoredResponse};
use crate::lifecycle::Lease;
use crate::tables::reservation::Reservation;

/// A response that shares its statement with others: it belongs to a lease and changes no existing reservation.
pub struct Completion {
    pub lease: Lease,
    pub response: Arc<StoredResponse>,
    pub retention_ms: i64,
    pub booked: Option<Reservation>,
}

impl Completion {
    /// The statement returns the leases whose keys it completed, and stores the new reservations.
    pub(super) fn batch(backend: DatabaseBackend, rows: &[&Self]) -> Batch {
        COMPLETE_BATCH.batch(backend, rows.iter().map(|row| row.values()).collect())
    }

    fn values(&self) -> [Value; 16] {
        let StoredResponse { status, content_type, location, etag, body } = &*self.response;
        let text = |text: &Option<String>| Value::from(text.clone().unwrap_or_default());
        let details = self.booked.as_ref().map(|new| &new.details);
        let micros = |time: Option<crate::timestamp::Timestamp>| Value::from(time.map_or(ABSENT, crate::timestamp::Timestamp::micros));
        [
            self.lease.digest.into(),
            self.lease.token.clone().into(),
            i64::from(*status).into(),
            text(content_type),
            text(location),
            text(etag),
            body.clone().into(),
            self.retention_ms.into(),
            self.booked.as_ref().map_or_else(String::new, |new| new.booking_id.clone()).into(),
            details.map_or_else(String::new, |details| details.item_code.clone()).into(),
            details.map_or(0, |details| i64::from(details.quantity)).into(),
            details.map_or_else(String::new, |details| details.reserved_by.clone()).into(),
            micros(details.and_then(|details| details.starts_at)),
            micros(details.and_then(|details| details.ends_at)),
            // A note may be empty, so a present one gets a mark in front.
            details.and_then(|details| details.note.as_ref()).map_or_else(String::new, |note| format!("+{note}")).into(),
            details.and_then(|details| details.client_reference.clone()).unwrap_or_default().into(),
        ]
    }
}

statement!(COMPLETE_BATCH as BatchSql<16>, {
    let columns = [
        ("leased_digest", Kind::Bytes),
        ("leased_token", Kind::Text),
        ("status", Kind::Number),
        ("content_type", Kind::Text),
        ("location", Kind::Text),
        ("etag", Kind::Text),
        ("body", Kind::Bytes),
        ("retention_ms", Kind::Number),
        ("booking_id", Kind::Text),
        ("item_code", Kind::Text),
        ("quantity", Kind::Number),
        ("reserved_by", Kind::Text),
        ("starts_at_us", Kind::Number),
        ("ends_at_us", Kind::Number),
        ("note", Kind::Text),
        ("client_reference", Kind::Text),
    ];
    let update = format!(
        "UPDATE idempotency_key SET state = 'completed', lease_until_ms = NULL, lease_ended_at_ms = NULL, next_look_at_ms = NULL, \
         answer_status = status, answer_content_type = NULLIF(content_type, ''), answer_location = NULLIF(location, ''), \
         answer_etag = NULLIF(etag, ''), answer_body = body, completed_at_ms = {{now}}, expires_at_ms = {{now}} + retention_ms \
         FROM batch WHERE digest = leased_digest AND lease_token = leased_token AND {}",
        Event::Finalize.state_filter()
    );
    let book = |completed: &str| {
        format!(
            "INSERT INTO reservation (id, account, client_reference, status, item_code, quantity, reserved_by, starts_at_us, \
             ends_at_us, note, booking_id, created_at_ms, updated_at_ms) \
             SELECT reservation_id, account, NULLIF(client_reference, ''), 'confirmed', item_code, quantity, reserved_by, \
             NULLIF(starts_at_us, {ABSENT}), \
             NULLIF(ends_at_us, {ABSENT}), substr(NULLIF(note, ''), 2), booking_id, created_at_ms, created_at_ms \
             FROM {completed} AND booking_id <> '' ON CONFLICT DO NOTHING"
        )
    };
    // PostgreSQL stores the reservations in the same statement. SQLite has no UPDATE inside a WITH and needs a second one.
    let postgres = format!(
        ", completed AS ({update} RETURNING leased_digest, leased_token, reservation_id, account, created_at_ms), \
         booked AS ({}) SELECT leased_digest, leased_token FROM completed",
        book("completed JOIN batch USING (leased_digest, leased_token) WHERE true")
    );
    // CROSS JOIN keeps SQLite from reading all keys for each row.
    let completed = "batch CROSS JOIN idempotency_key WHERE digest = leased_digest AND lease_token = leased_token AND state = 'completed'";
    let sqlite = format!(" {update} RETURNING digest, lease_token; {}", book(completed));
    BatchSql::new(Event::Finalize.as_str(), columns, &postgres, &sqlite)
});
