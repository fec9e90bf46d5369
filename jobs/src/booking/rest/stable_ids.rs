//! `stable_ids = true`: a booking keeps its id, so a row with another id is not ours. A colleague
//! may have copied our event together with its reference.

use serde_json::Value;

use super::RestBookingSystem;
use super::template::VariableScope;
use crate::booking::{Context, is_same_id};

impl RestBookingSystem {
    /// Whether the row certainly is another booking than the stored one. Without a stored id, any
    /// row may be the result of a lost response.
    pub(super) fn has_other_id(
        &self,
        row: &Value,
        scope: &VariableScope,
        context: &Context<'_>,
    ) -> bool {
        let stored =
            context.booking_id.filter(|_| context.has_reservation || context.awaits_approval);
        let stored = stored.or(context.known_booking_id);
        stored.filter(|_| self.mapping.stable_ids).is_some_and(|stored| {
            self.mapping.booking.id_of(row, scope).is_ok_and(|id| !is_same_id(stored, &id))
        })
    }
}
