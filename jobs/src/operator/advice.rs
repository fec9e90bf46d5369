//! Tells an operator what to do about an accepted request that the service gave up.
//!
//! "Send it again" can book twice, and "it is booked" can lose an order. The request's times and
//! quantity went with its key, so wherever something similar exists, the operator must compare.

use entity::database::StoreError;
use entity::key::{KeyState, Operation, Record};
use entity::lifecycle::OrderId;
use entity::tables::audit_word::AuditWord;
use entity::tables::{broken_promise, operator_action, reservation};

use super::{Cause, CauseCode, Operator};
use crate::engine::representation;

/// The most reservations of one order that are searched for the item.
const MAX_RESERVATIONS_PER_ORDER: u64 = 1000;

impl Operator {
    pub(super) async fn advice_for(
        &self,
        broken: &broken_promise::Model,
    ) -> Result<Cause, StoreError> {
        // The keys are read before the reservations, so a request that ends meanwhile is seen.
        let advice = if self.has_similar_unsettled_key(broken).await? {
            Cause::new(
                CauseCode::RequestUnderWay,
                "this request or a similar one is under way now, so wait for its outcome",
            )
        } else if self.has_changed_since(broken).await? {
            Cause::new(
                CauseCode::ChangedSince,
                "the reservation has changed since, so first compare it with what the caller wants",
            )
        } else if let Some(id) = self.reservation_of_item(broken).await? {
            let text = format!(
                "its order has the reservation {id} of the same item, so first compare its times \
                 and quantity with what the caller wants"
            );
            Cause::with_value(CauseCode::OrderHasReservation, &id, text)
        } else if self.was_parked(broken).await? {
            Cause::new(
                CauseCode::AskAfterRestore,
                "it may have been booked and cancelled after the restored backup was made, so \
                 first ask whether the caller still wants it",
            )
        } else {
            Cause::new(
                CauseCode::SendAgain,
                "its caller must send it again, unless it has done so under another key",
            )
        };
        let text = format!("the request got a 202 and was given up; {}", advice.text);
        Ok(Cause { text, ..advice })
    }

    /// Looks for the same key, a change of the same reservation, or the same item of the order.
    async fn has_similar_unsettled_key(
        &self,
        broken: &broken_promise::Model,
    ) -> Result<bool, StoreError> {
        if broken.operation != Operation::Create {
            return Ok(self.keys.find_unsettled_change(&broken.reservation_id).await?.is_some());
        }
        let mut keys = Vec::new();
        if let Some(digest) = broken.key_digest() {
            keys.extend(self.keys.find(&digest).await?);
        }
        if let Some(number) = broken.client_reference.clone() {
            let order = OrderId { account: broken.account.clone(), number };
            let has_item = |key: &Record| {
                representation::stored_details(key).ok().map(|it| it.item_code) == broken.item_code
            };
            for order in order.spellings() {
                keys.extend(
                    self.keys.unsettled_keys_of_order(&order).await?.into_iter().filter(has_item),
                );
            }
        }
        let mut states = keys.iter().map(Record::key_state);
        Ok(states.any(|state| matches!(state, KeyState::InProgress | KeyState::OutcomeUnknown)))
    }

    async fn has_changed_since(&self, broken: &broken_promise::Model) -> Result<bool, StoreError> {
        let found = reservation::find_any(self.keys.db(), &broken.reservation_id).await?;
        Ok(found.is_some_and(|found| found.updated_at_ms > broken.claimed_at_ms))
    }

    /// Returns the id of the order's newest confirmed reservation of this item.
    async fn reservation_of_item(
        &self,
        broken: &broken_promise::Model,
    ) -> Result<Option<String>, StoreError> {
        let (Some(number), Some(item)) = (&broken.client_reference, &broken.item_code) else {
            return Ok(None);
        };
        let db = self.keys.db();
        let order = OrderId { account: broken.account.clone(), number: number.clone() };
        let mut all = Vec::new();
        for OrderId { account, number } in order.spellings() {
            let limit = MAX_RESERVATIONS_PER_ORDER;
            all.extend(reservation::confirmed_of_order(db, &account, &number, limit).await?);
        }
        Ok(all.into_iter().filter(|one| one.details.item_code == *item).map(|one| one.id).max())
    }

    async fn was_parked(&self, broken: &broken_promise::Model) -> Result<bool, StoreError> {
        let actions = operator_action::of_reference(self.keys.db(), &broken.reference).await?;
        Ok(actions.iter().any(|action| AuditWord::Parked.matches(&action.said)))
    }
}
