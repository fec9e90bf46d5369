//! The key of an order (`POST /reservations/ensure`). A reservation with the order's reference
//! outranks it, so every claim checks in its own statement that there is none. An earlier check
//! would go stale, and a later one would leave a key that the release job may send.

use super::Keys;
use super::fragments::SAME_ATTEMPT;
use crate::database::StoreError;
use crate::database::sql::{Sql, statement};
use crate::key::{Event, Record, State};

/// The condition that the account has no reservation for the order. The index has only rows with a
/// reference, and is used only if the statement says so as well. PostgreSQL may turn `NOT EXISTS`
/// into a scan of the table, but runs this form once per row.
pub(super) fn has_no_reservation(account: &str, order: &str) -> String {
    format!(
        "(SELECT 1 FROM reservation WHERE reservation.account{{by_bytes}} = {account} \
         AND reservation.client_reference{{by_bytes}} = {order} \
         AND reservation.client_reference <> '' LIMIT 1) IS NULL"
    )
}

/// Whether the key has booked nothing and never will: its refusal is stored, or its release is
/// final. Then another body may take its place.
#[must_use]
pub const fn gives_way(record: &Record) -> bool {
    match &record.state {
        // An erased response may have been a booking. Then its reservation stops the next claim.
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
    /// Ends the retention of a key that [`gives_way`], unless it was claimed again since it was
    /// `seen`. A crash after this leaves the order as if its key had expired.
    pub(super) async fn give_way(&self, seen: &Record) -> Result<(), StoreError> {
        self.db
            .execute(&GIVE_WAY, vec![seen.reference.clone().into(), seen.attempt.into()])
            .await
            .map(|_| ())
    }
}
