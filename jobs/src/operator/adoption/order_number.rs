//! The order number of an adopted reservation. Without it, `ensure` books the order again, and the
//! order's cancellation gets 204 while the booking stays.

use entity::database::StoreError;
use entity::lifecycle::OrderId;
use entity::tables::change_history;
use entity::tables::operator_action::OperatorAction;
use entity::tables::reservation::{self, Reservation};

use super::{Adopted, Adopter, Adoption, AdoptionError};
use crate::booking::is_same_id;
use crate::operator::OperatorError;

const AUDIT_NUMBER_ADDED: &str = "order number added";

impl Adopter<'_> {
    /// Handles a repeated adoption, which can only add a missing number. It compares neither the
    /// guest nor the values, because an erasure or a change may have replaced them.
    ///
    /// # Errors
    /// [`OperatorError::Exists`] if nothing is missing.
    pub(super) async fn add_order_number(
        &self,
        adoption: &Adoption,
        mut stored: Reservation,
        action: Option<&OperatorAction>,
    ) -> Result<Adopted, AdoptionError> {
        let keys = &self.operator.keys;
        if stored.account != self.account {
            return Err(AdoptionError::OtherAccount(stored.account));
        }
        if adoption.booking_id().is_some_and(|given| !is_same_id(given, &stored.booking_id)) {
            return Err(AdoptionError::OtherBooking(stored.booking_id));
        }
        let stored_number = stored.details.client_reference.clone();
        let number = match &adoption.order_number {
            Some(number) if stored_number.as_ref() != Some(number) => number,
            Some(_) | None => return Err(OperatorError::Exists.into()),
        };
        if stored_number.is_some() || !change_history::of(keys.db(), &stored.id).await?.is_adopted {
            return Err(AdoptionError::OtherOrderNumber(stored_number));
        }
        stored.details.client_reference = Some(number.clone());
        let warnings = self.order_warnings(&stored).await?;
        let is_added = match action {
            Some(action) => {
                let action = OperatorAction { said: AUDIT_NUMBER_ADDED.into(), ..action.clone() };
                keys.add_order_number(&stored, number, &action).await?
            }
            None => keys.find_unsettled_change(&stored.id).await?.is_none(),
        };
        if !is_added {
            return Err(AdoptionError::BeingChanged);
        }
        Ok(Adopted { reservation: stored, was_stored: true, warnings })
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
        if keys.closed_order(&order).await?.is_some() {
            warnings.push(format!(
                "the order {number} is closed; if it is unwanted, cancel it again after the adoption"
            ));
        }
        if let Some(other) = reservation::of_order(keys.db(), &order.account, number).await? {
            warnings.push(format!("the order {number} also has the reservation {}", other.id));
        }
        let unsettled = keys.unsettled_keys_of_order(&order).await?;
        if let Some(key) = unsettled.iter().find(|key| key.reservation_id != new.id) {
            warnings
                .push(format!("the order {number} also has the unsettled key {}", key.reference));
        }
        Ok(warnings)
    }
}
