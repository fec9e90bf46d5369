//! Adopt: an operator makes the reservation of a booking that a restored database has forgotten.

use super::Keys;
use super::finalize::create;
use crate::database::StoreError;
use crate::tables::booking_reference;
use crate::tables::operator_action::{OperatorAction, Subject};
use crate::tables::reservation::Reservation;

impl Keys {
    /// Stores the reservation and the audit row in one commit. Returns false if the reservation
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
        let tx = self.db.begin().await?;
        // The insert decides between two operators who do this at once.
        if !create(&tx, new).await? {
            tx.rollback().await?;
            return Ok(false);
        }
        if let Some(reference) = booked_as {
            booking_reference::note_adopted(&tx, &new.id, reference).await?;
        }
        action
            .write(&tx, Subject { reference: &new.id, account: &new.account, attempt: 0 })
            .await?;
        tx.commit().await?;
        Ok(true)
    }
}
