//! Reads a row of a system that decides later. With a mapping, `pending` may also mean unpaid,
//! permanently. So a change waits only if it is what the system has to decide about.

use entity::key::BeforeChange;

use super::rows::{BookingRow, State};
use crate::booking::adapter::{Fault, Lookup};
use crate::booking::shown::Shown;
use crate::booking::{Context, Refusal};

/// Whether the change in progress waits while a row that shows this is pending: it sets times, or a
/// quantity that is not shown yet.
pub(super) fn change_needs_approval(context: &Context<'_>, shown: &Shown) -> bool {
    let Some(after) = context.changed_to.filter(|_| context.awaits_decision) else { return false };
    context.fields_to_set(after).into_iter().any(|field| match field {
        "quantity" => shown.quantity_and_period().0 != Some(after.quantity.into()),
        other => other != "note",
    })
}

impl BookingRow {
    /// What the row says about the request of this context.
    pub(super) fn into_lookup(self, context: &Context<'_>) -> Lookup {
        let is_ours = self.has_id(context.booking_id);
        let shown = &self.booking.shown;
        match self.state {
            State::Booked => Lookup::Found(self.booking),
            State::Pending if !context.has_reservation && context.awaits_decision => {
                Lookup::Pending(self.booking)
            }
            State::Pending
                if context.before_change != BeforeChange::Pending
                    && change_needs_approval(context, shown) =>
            {
                Lookup::Pending(self.booking)
            }
            // It was confirmed once, and it may stay pending permanently, as an unpaid order does.
            State::Pending if context.has_reservation && (is_ours || context.is_waiting) => {
                Lookup::Found(self.booking)
            }
            State::Pending => Lookup::Unknown(Fault::Undecided),
            State::Refused if is_ours && context.is_declined_change(shown) => Lookup::Declined,
            State::Cancelled | State::Expired if is_ours && context.awaits_change() => Lookup::Lost,
            State::Cancelled | State::Expired | State::Refused => {
                Lookup::Refused(Refusal::with_status(200))
            }
        }
    }
}
