//! A response to `[create]` of which the file reads only the id. In a system with approvals, the id
//! does not say whether the booking is confirmed, so one lookup completes the response.

use super::rows::{BookingRow, State};
use super::rules::RuleMeaning;
use super::{Mapping, MappingError, RestBookingSystem};
use crate::booking::adapter::{Fault, WriteReply};
use crate::booking::shown::Shown;
use crate::booking::{Booking, Context, Created};

impl RestBookingSystem {
    /// `has_condition`: the rule has a `when`, which may tell an approved booking from a pending one.
    pub(super) async fn reply_for_id_alone(
        &self,
        status: u16,
        booking_id: String,
        has_condition: bool,
        context: &Context<'_>,
    ) -> WriteReply<Created> {
        let is_in_doubt = match self.look_up_new_booking(&booking_id, context).await {
            Some(BookingRow { state: State::Booked, booking, .. }) => {
                return WriteReply::Done { status, result: Created::Booked(booking) };
            }
            Some(BookingRow { state: State::Pending, booking, .. }) => {
                return WriteReply::pending(status, booking, context);
            }
            // It has ended. Only the engine can judge whether this lookup is recent enough to refuse.
            Some(_) => true,
            None => !has_condition && self.mapping.waits_for_unseen_ids(),
        };
        let booking = Booking { booking_id, shown: Shown::default() };
        if !is_in_doubt {
            WriteReply::Done { status, result: Created::Booked(booking) }
        } else if context.awaits_decision {
            // The key waits, so the engine looks the state up and never sends the booking again.
            WriteReply::Pending { status, booking, is_shown: false }
        } else {
            WriteReply::Unknown(Fault::Undecided)
        }
    }

    /// Returns the row with this id, if the search shows it. It drops every error: the system has
    /// booked, and a fault such as 429 would tell the engine that nothing has happened.
    async fn look_up_new_booking(&self, id: &str, context: &Context<'_>) -> Option<BookingRow> {
        if !self.mapping.has_find() || !self.mapping.booking.may_be_pending {
            return None;
        }
        // The state counts even if another field is unreadable.
        let rows = self.find_all(&Context { booking_id: Some(id), ..*context }, &[]).await.ok()?;
        rows.into_iter().find(|row| row.has_id(Some(id)))
    }
}

impl Mapping {
    /// Whether a new booking waits if the search does not show it. A `state` that only passes the
    /// system's word on does not count: without approvals, a lagging search would then delay a
    /// booking that is confirmed.
    const fn waits_for_unseen_ids(&self) -> bool {
        self.has_find() && self.booking.names_pending
    }

    /// Names a rule that may confirm a booking whose state nothing has read.
    pub(super) fn unread_state_warning(&self) -> Option<MappingError> {
        if self.waits_for_unseen_ids() || !self.booking.may_be_pending {
            return None;
        }
        let unless_seen = if self.has_find() { " if the search lags or fails" } else { "" };
        self.create.rules.iter().find_map(|rule| match &rule.meaning {
            RuleMeaning::BookedAs { id, has_condition: false } => Some(id.place.error(format!(
                "confirms a booking without reading its `state`, so a pending one gets \
                 201{unless_seen}; add a `when` that only an approved booking meets, or name \
                 `pending` in `state` of a file with [find]"
            ))),
            _ => None,
        })
    }
}
