//! Adoption: an operator creates the reservation for a booking that is missing from a restored
//! database.

use super::Keys;
use super::finalize::{KeyToFinalize, insert_reservation};
use super::refresh::{commit_if, update_unless_changed};
use crate::database::StoreError;
use crate::database::sql::{Sql, statement};
use crate::key::{KeyState, Record, StoredResponse};
use crate::tables::booking_reference;
use crate::tables::operator_action::{AuditSubject, OperatorAction};
use crate::tables::reservation::{Details, Reservation};
use crate::tables::reservation_versions::KEEP_VERSION;
use crate::timestamp::Timestamp;

/// The released or parked key of an adopted booking, and the response that completes it.
pub struct ReleasedKey<'a> {
    pub seen: &'a Record,
    pub response: &'a StoredResponse,
    pub retention_ms: i64,
}

/// The values that an adopted booking has got since its request, and their audit entry.
pub struct FollowedChange<'a> {
    pub there: &'a Reservation,
    pub action: OperatorAction,
}

// The new version counts as a recorded change of no field. Otherwise `ensure` would assume that any
// field may have changed, and stop comparing them. Like an erasure, this keeps `updated_at_ms`.
statement!(
    CORRECT = "correct adoption",
    "UPDATE reservation SET client_reference = $3, starts_at_us = $4, ends_at_us = $5, \
     version = version + 1, noted_changes = coalesce(noted_changes, 0) + 1, {KEEP_VERSION} \
     WHERE id{{by_bytes}} = $1 AND version = $2"
);

impl Keys {
    /// Stores the reservation and the audit entry in one commit. Returns false if the reservation
    /// exists. `booked_as` is the reference under which the booking system knows it, if that is not
    /// the reservation's id.
    ///
    /// The same commit completes the `key` and stores the `change`. A key that stayed released would
    /// let its caller book again. Also returns false if the key has changed since it was read.
    ///
    /// # Errors
    /// [`StoreError`]: nothing or everything was stored. Look for the reservation to find out.
    pub async fn adopt(
        &self,
        new: &Reservation,
        booked_as: Option<&str>,
        key: Option<ReleasedKey<'_>>,
        change: Option<FollowedChange<'_>>,
        action: &OperatorAction,
    ) -> Result<bool, StoreError> {
        let tx = self.db.begin().await?;
        // If two operators adopt the booking concurrently, only one insert succeeds.
        let mut is_stored = insert_reservation(&tx, new).await?;
        if is_stored && let Some(ReleasedKey { seen, response, retention_ms }) = key {
            let target = match seen.key_state() {
                KeyState::OutcomeUnknown => KeyToFinalize::Operator(seen, action),
                _ => KeyToFinalize::FinalCheck(seen),
            };
            is_stored = target.store(&tx, response, retention_ms).await?;
        }
        if !is_stored {
            tx.rollback().await?;
            return Ok(false);
        }
        if let Some(reference) = booked_as {
            booking_reference::store_adopted(&tx, &new.id, reference).await?;
        }
        action
            .write(&tx, AuditSubject { reference: &new.id, account: &new.account, attempt: 0 })
            .await?;
        if let Some(FollowedChange { there, action }) = change {
            is_stored = self.follow_change(&tx, new, there, &action).await?;
        }
        commit_if(is_stored, tx).await
    }

    /// Stores the order number and the times of `corrected` in the reservation that was `seen`.
    /// Returns false if it has another version by now, which may have a number. Also returns false
    /// during an unsettled change, which could never store its outcome over the new version.
    pub async fn correct_adoption(
        &self,
        seen: &Reservation,
        corrected: &Details,
        action: &OperatorAction,
    ) -> Result<bool, StoreError> {
        let values = vec![
            corrected.client_reference.clone().into(),
            corrected.starts_at.map(Timestamp::micros).into(),
            corrected.ends_at.map(Timestamp::micros).into(),
        ];
        let tx = self.db.begin().await?;
        let is_stored = update_unless_changed(&tx, seen, &CORRECT, values, action).await?;
        commit_if(is_stored, tx).await
    }
}
