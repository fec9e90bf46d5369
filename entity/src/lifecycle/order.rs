//! Rules for the key of an order (`POST /reservations/ensure`).
//!
//! An order that has a reservation must not book again, so the claim's own statement checks that
//! there is none. An earlier check could be outdated. A later one would leave a key that the
//! release job may send.

use super::Keys;
use super::fragments::SAME_ATTEMPT;
use crate::database::StoreError;
use crate::database::sql::{Sql, statement};
use crate::key::{Event, Record, State};

/// Returns the condition that the account has no reservation for the order, in either spelling of
/// its number. `<> ''` lets the database use the partial index. The subquery avoids `NOT EXISTS`,
/// which PostgreSQL may turn into a table scan.
pub(super) fn has_no_reservation_sql(account: &str, spellings: [&str; 2]) -> String {
    let has_none = |order| {
        format!(
            "(SELECT 1 FROM reservation WHERE reservation.account{{by_bytes}} = {account} \
             AND reservation.client_reference{{by_bytes}} = {order} \
             AND reservation.client_reference <> '' LIMIT 1) IS NULL"
        )
    };
    spellings.map(has_none).join(" AND ")
}

/// Whether a request with other values may replace this key of an order. That requires a stored
/// refusal or a final release, so that the key has booked nothing and no earlier call can still
/// book.
pub const fn is_replaceable(record: &Record) -> bool {
    match &record.state {
        // An erasure turns a stored 201 into a 410, so a key that has booked can look refused.
        // Deleting it is safe: the order still has its reservation, so the next claim fails.
        State::Completed { response, .. } => !response.is_success(),
        State::Released { next_check_at_ms, .. } => next_check_at_ms.is_none(),
        State::InProgress { .. } | State::OutcomeUnknown { .. } => false,
    }
}

statement!(
    GIVE_WAY = "give way",
    "DELETE FROM idempotency_key WHERE {SAME_ATTEMPT} AND {}",
    Event::Expire.state_filter()
);

impl Keys {
    /// Deletes a replaceable key ([`is_replaceable`]), unless it was claimed again since `seen` was
    /// read. A crash after this leaves the order as if its key had expired.
    pub(super) async fn delete_replaceable(&self, seen: &Record) -> Result<(), StoreError> {
        self.db
            .execute(&GIVE_WAY, vec![seen.reference.clone().into(), seen.attempt.into()])
            .await
            .map(|_| ())
    }
}
