//! A reservation outranks the key of its order. A request checks that in its claim. The release
//! job takes keys over without that check, and may meet one from a restored backup whose order an
//! operator has adopted since.

use entity::tables::reservation;

use super::attempt::Attempt;
use super::policy::{Step, Trigger};

impl Attempt<'_> {
    /// Returns the step, unless it would book an order that has a reservation.
    pub(super) async fn unless_outranked(&mut self, step: Step) -> Step {
        if self.trigger == Trigger::Request || !matches!(step, Step::Send | Step::NewReference) {
            return step;
        }
        let record = &self.record;
        let Some(order) = record.digest.order(&record.account, &record.request) else {
            return step;
        };
        let situation = self.situation();
        // With lookups, these steps follow only an absence that is trusted.
        let is_absent = situation.capabilities.lookup || situation.unknown_send_age_ms.is_none();
        let found = reservation::of_order(self.settler.keys().db(), &record.account, &order).await;
        self.promise.is_waived |= matches!(found, Ok(Some(_)));
        match found {
            Ok(None) => step,
            Ok(Some(_)) if is_absent => Step::Release,
            Ok(Some(_)) | Err(_) => Step::Stop,
        }
    }
}
