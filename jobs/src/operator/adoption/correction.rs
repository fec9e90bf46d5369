//! What a repeated adoption corrects in a stored reservation. Without its order number, `ensure`
//! books the order again, and the order's cancellation gets 204 while the booking stays. With a
//! time that its item forbids, every `PATCH` fails.

use entity::database::StoreError;
use entity::lifecycle::OrderId;
use entity::tables::audit_word::AuditWord;
use entity::tables::change_history;
use entity::tables::operator_action::OperatorAction;
use entity::tables::reservation::{self, Reservation, Status};

use super::{Adopted, Adopter, Adoption, AdoptionError, values};
use crate::booking::is_same_id;
use crate::operator::OperatorError;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Correction {
    NumberAdded,
    TimeCleared,
    Both,
}

impl Correction {
    const fn audit_word(self) -> AuditWord {
        match self {
            Self::NumberAdded => AuditWord::OrderNumberAdded,
            Self::TimeCleared | Self::Both => AuditWord::AdoptionCorrected,
        }
    }
}

impl Adopter<'_> {
    /// Handles a repeated adoption, which can only add a missing number and clear an unusable time.
    /// It compares neither the guest nor the values, because an erasure or a change may have
    /// replaced them.
    ///
    /// # Errors
    /// [`OperatorError::Exists`] if nothing needs a correction.
    pub(super) async fn correct(
        &self,
        adoption: &Adoption,
        stored: Reservation,
        action: Option<&OperatorAction>,
    ) -> Result<Adopted, AdoptionError> {
        let keys = &self.operator.keys;
        if stored.account != self.account {
            return Err(AdoptionError::OtherAccount(stored.account));
        }
        if adoption.booking_id().is_some_and(|given| !is_same_id(given, &stored.booking_id)) {
            return Err(AdoptionError::OtherBooking(stored.booking_id));
        }
        let is_adopted = change_history::of(keys.db(), &stored.id).await?.is_adopted;
        let stored_number = stored.details.client_reference.clone();
        let adds_number = adoption.names_other_order(stored_number.as_deref());
        if adds_number && (stored_number.is_some() || !is_adopted) {
            return Err(AdoptionError::OtherOrderNumber(stored_number));
        }
        let mut corrected = stored.clone();
        if is_adopted && stored.status == Status::Confirmed {
            values::drop_unusable_times(&*self.system, &mut corrected.details);
        }
        let correction = match (adds_number, corrected != stored) {
            (false, false) => return Err(OperatorError::Exists.into()),
            (true, false) => Correction::NumberAdded,
            (false, true) => Correction::TimeCleared,
            (true, true) => Correction::Both,
        };
        let mut warnings = Vec::new();
        if adds_number {
            corrected.details.client_reference.clone_from(&adoption.order_number);
            warnings = self.order_warnings(&corrected).await?;
        }
        let is_stored = match action {
            Some(action) => {
                let said = correction.audit_word().into();
                let action = OperatorAction { said, ..action.clone() };
                keys.correct_adoption(&stored, &corrected.details, &action).await?
            }
            None => keys.find_unsettled_change(&stored.id).await?.is_none(),
        };
        if !is_stored {
            return Err(AdoptionError::BeingChanged);
        }
        Ok(Adopted { reservation: corrected, correction: Some(correction), warnings })
    }

    /// Describes the other uses of the number that this reservation is about to get. None is a
    /// reason to refuse, because an order may have several reservations.
    pub(super) async fn order_warnings(
        &self,
        new: &Reservation,
    ) -> Result<Vec<String>, StoreError> {
        let Some(number) = &new.details.client_reference else { return Ok(Vec::new()) };
        let keys = &self.operator.keys;
        let order = OrderId { account: new.account.clone(), number: number.clone() };
        let mut warnings = Vec::new();
        if keys.is_order_closed(&order).await? {
            warnings.push(format!(
                "the order {number} is closed; if it is unwanted, cancel it again after the adoption"
            ));
        }
        if let Some(other) = reservation::of_order(keys.db(), &order.account, number).await? {
            warnings.push(format!("the order {number} also has the reservation {}", other.id));
        }
        let mut unsettled = Vec::new();
        for order in order.spellings() {
            unsettled.extend(keys.unsettled_keys_of_order(&order).await?);
        }
        if let Some(key) = unsettled.iter().find(|key| key.reservation_id != new.id) {
            warnings
                .push(format!("the order {number} also has the unsettled key {}", key.reference));
        }
        Ok(warnings)
    }
}
