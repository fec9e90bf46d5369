//! Adoption: an operator creates the reservation for a booking that is missing from a restored
//! database.

use super::Keys;
use super::finalize::{KeyToFinalize, insert_reservation};
use crate::database::StoreError;
use crate::key::{KeyState, Record, StoredResponse};
use crate::tables::booking_reference;
use crate::tables::operator_action::{AuditSubject, OperatorAction};
use crate::tables::reservation::Reservation;

/// The released or parked key of an adopted booking, and the response that completes it.
#[doc(hidden)]
pub struct ReleasedKey<'a> {
    pub seen: &'a Record,
    pub response: &'a StoredResponse,
    pub retention_ms: i64,
}

impl Keys {
    /// Stores the reservation and the audit entry in one commit. Returns false if the reservation
    /// exists. `booked_as` is the reference under which the booking system knows it, if that is not
    /// the reservation's id.
    ///
    /// # Errors
    /// [`StoreError`]: nothing or everything was stored. Look for the reservation to find out.
    pub async fn adopt(
        &self,
        new: &Reservation,
        booked_as: Option<&str>,
        action: &OperatorAction,
    ) -> Result<bool, StoreError> {
        self.adopt_with_key(new, booked_as, None, action).await
    }

    /// Like [`Keys::adopt`], but also completes the key in the same commit. A key that stayed
    /// released would let its caller book again. Also returns false if the key has changed since it
    /// was read.
    #[doc(hidden)]
    pub async fn adopt_with_key(
        &self,
        new: &Reservation,
        booked_as: Option<&str>,
        key: Option<ReleasedKey<'_>>,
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
        tx.commit().await?;
        Ok(true)
    }
}
