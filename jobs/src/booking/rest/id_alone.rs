//! A response to `[create]` of which the file reads only the id. In a system with approvals, the id
//! does not say whether the booking is confirmed, so one lookup completes the response.

use std::sync::{Mutex, MutexGuard, PoisonError};

use super::advice::WHEN_PROVES_APPROVAL;
use super::rows::{BookingRow, State};
use super::rules::RuleMeaning;
use super::{Mapping, MappingError, RestBookingSystem, lookup_fault, warnings};
use crate::booking::adapter::{Fault, WriteReply};
use crate::booking::age::with_lookup_stamp;
use crate::booking::shown::Shown;
use crate::booking::{Booking, Context, Created, traffic};
use crate::process::boot_clock::BootInstant;

/// One failure must not switch the lookups off, because a rule with a `when` would then confirm unread.
const FAILURES_BEFORE_PAUSE: u32 = 3;
const PAUSE_MS: i64 = 30_000;

/// The latest [costly](is_costly) failures of the lookup. A search that hangs would otherwise cost
/// every booking a timeout, although the system books.
#[derive(Default)]
pub(super) struct LookupFailures(Mutex<Option<(u32, BootInstant)>>);

impl LookupFailures {
    fn is_paused(&self, now: BootInstant) -> bool {
        self.count_and_last().is_some_and(|(count, last)| {
            count >= FAILURES_BEFORE_PAUSE && now < last.plus_ms(PAUSE_MS)
        })
    }

    /// A cheap `failure` neither counts nor resets the count, because a search that mostly hangs may
    /// sometimes fail quickly.
    fn record(&self, failure: Option<&Fault>, now: BootInstant) {
        let mut failures = self.count_and_last();
        let count = failures.map_or(0, |(count, _)| count);
        match failure {
            None => *failures = None,
            Some(why) if is_costly(why) => *failures = Some((count.saturating_add(1), now)),
            Some(_) => {}
        }
    }

    fn count_and_last(&self) -> MutexGuard<'_, Option<(u32, BootInstant)>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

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
            Some(BookingRow { state: State::Booked, booking, .. })
                if !has_other_quantity(&booking, context) =>
            {
                return WriteReply::Done { status, result: Created::Booked(booking) };
            }
            Some(BookingRow { state: State::Pending, booking, .. }) => {
                return WriteReply::pending(status, booking, context);
            }
            // A manager may have approved fewer places, which a 201 would hide.
            None | Some(BookingRow { state: State::Booked, .. }) => {
                !has_condition && self.mapping.looks_up_new_bookings()
            }
            // It has ended. Only the engine can judge whether this lookup is recent enough to refuse.
            Some(_) => true,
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
        if !self.mapping.looks_up_new_bookings() {
            return None;
        }
        if self.lookup_failures.is_paused(BootInstant::now()) {
            return None;
        }
        // The state counts even if another field is unreadable.
        let context = Context { booking_id: Some(id), ..*context };
        let find = traffic::without_retry_after(self.find_all(&context, &[]));
        let (rows, stamp) = with_lookup_stamp(context.now_ms, find).await;
        let rows = rows.map_err(lookup_fault);
        self.lookup_failures.record(rows.as_ref().err(), BootInstant::now());
        let warn = |why: &Fault| {
            let what =
                format!("the lookup of a new booking failed ({why}), so its state is unread");
            warnings::log_mapping_problem("lookup of a new booking", what);
        };
        let row = rows.inspect_err(warn).ok()?.into_iter().find(|row| row.has_id(Some(id)));
        // An old row in any other state only makes the key wait for a further lookup.
        row.filter(|row| row.state != State::Booked || stamp.may_confirm_new_id())
    }
}

/// Whether further lookups would hold bookings up, use up a quota, or risk a locked account. Any
/// other failure is cheap to repeat, and the next lookup may show a pending booking.
const fn is_costly(why: &Fault) -> bool {
    let is_timeout = matches!(why, Fault::TimedOut | Fault::Status { status: 408 | 504, .. });
    let is_denied_without_rule = matches!(why, Fault::Status { status: 401 | 403 | 407, .. });
    is_timeout || why.is_429() || why.is_access_denied() || is_denied_without_rule
}

fn has_other_quantity(booking: &Booking, context: &Context<'_>) -> bool {
    let (shown, ..) = booking.shown.quantity_and_period();
    shown.zip(context.details).is_some_and(|(shown, asked)| shown != i64::from(asked.quantity))
}

impl Mapping {
    /// Whether only a lookup can confirm a booking of which the response has just the id.
    const fn looks_up_new_bookings(&self) -> bool {
        self.has_find() && self.booking.may_be_pending
    }

    /// Names a rule that may confirm a booking whose state nothing has read.
    pub(super) fn unread_state_warning(&self) -> Option<MappingError> {
        if self.has_find() || !self.booking.may_be_pending {
            return None;
        }
        self.create.rules.iter().find_map(|rule| match &rule.meaning {
            RuleMeaning::BookedAs { id, has_condition: false } => Some(id.place.error(
                "confirms a booking without reading its `state`, so a pending one gets 201; add a \
                 `when` that only an approved booking meets, or add [find]",
            )),
            _ => None,
        })
    }

    /// Names each rule whose `when` counts as proof of approval. Only `booking check` prints this,
    /// because the `when` may be right, and a server would then warn at every start.
    pub(crate) fn unproven_approvals(&self) -> impl Iterator<Item = MappingError> {
        self.create.rules.iter().filter_map(|rule| match &rule.meaning {
            RuleMeaning::BookedAs { id, has_condition: true } if self.booking.names_pending => {
                Some(id.place.error(format_args!("reads no `state`: {WHEN_PROVES_APPROVAL}")))
            }
            _ => None,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_timeouts_limits_and_denied_access_are_costly() {
        let status = |status| Fault::Status { status, retry_after: None };
        let costly =
            [Fault::TimedOut, Fault::Busy { retry_after_s: 1 }, Fault::NotAccepted { status: 401 }];
        for why in costly.into_iter().chain([401, 403, 407, 408, 429, 504].map(status)) {
            assert!(is_costly(&why), "{why}");
        }
        let cheap = [Fault::Disconnected(None), Fault::ListIncomplete, Fault::Unreadable(None)];
        for why in cheap.into_iter().chain([400, 404, 500, 502, 503].map(status)) {
            assert!(!is_costly(&why), "{why}");
        }
    }

    #[test]
    fn only_three_failures_in_a_row_pause_the_lookups_and_not_forever() {
        let (failures, now) = (LookupFailures::default(), BootInstant::now());
        let (costly, cheap) = (Some(&Fault::TimedOut), Some(&Fault::Disconnected(None)));
        for failure in [costly, costly, None, costly, costly, cheap] {
            failures.record(failure, now);
            assert!(!failures.is_paused(now));
        }
        failures.record(costly, now);
        assert!(failures.is_paused(now) && !failures.is_paused(now.plus_ms(PAUSE_MS)));
    }
}
