//! Looks for orphans: active bookings of released keys and of cancelled reservations. It stores
//! nothing.
//!
//! A lost route, a wrong path or a token that sees fewer bookings all look like "no such booking".
//! The engine cannot tell them from the truth, but a lookup after their repair can.

use entity::database::StoreError;
use entity::extras::Extras;
use entity::key::State;
use entity::tables::change_history;
use entity::tables::reservation::{self, Details};

use super::{Operator, OperatorError};
use crate::booking::adapter::{Fault, Lookup};
use crate::booking::{Context, lookups};
use crate::engine::cancel::CancelKey;
use crate::engine::representation;

const CANCELLED_WITHIN_MS: i64 = 30 * 86_400_000;

/// Why a reservation should have no booking.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum GoneAs {
    Released,
    Cancelled,
}

#[derive(Debug)]
pub(super) struct Orphan {
    pub(super) account: String,
    pub(super) order_number: Option<String>,
    /// The latest reference, in the form that the booking system shows.
    pub(super) shown_reference: String,
    pub(super) booking: OrphanedBooking,
}

/// The ids are those of the lookup, which may differ from the stored one.
#[derive(Debug)]
pub(super) enum OrphanedBooking {
    Active(String),
    Pending(String),
    Several,
}

#[derive(Debug)]
pub(super) enum OrphanLookup {
    /// No lookup was made, because the key has changed or the cancellation is too recent.
    Skipped,
    NoOrphan,
    Found(Orphan),
    Failed(Fault),
}

/// A released key or a cancelled reservation, with the values that a search may need.
struct Candidate {
    account: String,
    reference: String,
    details: Option<Details>,
    extras: Extras,
    last_call_ms: Option<i64>,
    now_ms: i64,
}

impl Operator {
    /// Returns the reservation ids for [`Operator::look_for_orphan`].
    pub(super) async fn orphan_candidates(
        &self,
        gone_as: GoneAs,
    ) -> Result<Vec<String>, StoreError> {
        match gone_as {
            GoneAs::Released => self.keys.finally_released().await,
            GoneAs::Cancelled => self.keys.recently_cancelled(CANCELLED_WITHIN_MS).await,
        }
    }

    pub(super) async fn look_for_orphan(
        &self,
        gone_as: GoneAs,
        id: &str,
    ) -> Result<OrphanLookup, OperatorError> {
        let candidate = match gone_as {
            GoneAs::Released => self.released_candidate(id).await?,
            GoneAs::Cancelled => self.cancelled_candidate(id).await?,
        };
        let Some(Candidate { account, reference, details, extras, last_call_ms, now_ms }) =
            candidate
        else {
            return Ok(OrphanLookup::Skipped);
        };
        let system = self.adapter()?;
        // Without the stored booking id, every booking under the reference counts, and absence is
        // no error.
        let context = Context::of(&reference, details.as_ref(), None).or_extras(&extras);
        let context = Context { awaits_decision: true, ..context };
        let (found, stamp) = lookups::look_up(&*system, &context, now_ms).await;
        let window_ms = self.settings.timing.in_flight_window_ms();
        let booking = match found {
            Lookup::Unknown(why) if why != Fault::SEVERAL_BOOKINGS => {
                return Ok(OrphanLookup::Failed(why));
            }
            _ if !stamp.may_judge_orphan(last_call_ms, window_ms) => {
                return Ok(OrphanLookup::Failed(Fault::Cached));
            }
            Lookup::Unknown(_) => OrphanedBooking::Several,
            Lookup::Found(booking) => OrphanedBooking::Active(booking.booking_id),
            Lookup::Pending(booking) => OrphanedBooking::Pending(booking.booking_id),
            // A hold expires by itself.
            Lookup::Held
            | Lookup::HoldCancelled
            | Lookup::NotFound
            | Lookup::Spent
            | Lookup::Refused(_)
            | Lookup::Declined
            | Lookup::Lost => return Ok(OrphanLookup::NoOrphan),
        };
        // A retry may have claimed the key during the lookup, and then the booking is its own.
        if gone_as == GoneAs::Released && self.released_candidate(id).await?.is_none() {
            return Ok(OrphanLookup::NoOrphan);
        }
        Ok(OrphanLookup::Found(Orphan {
            account,
            order_number: details.and_then(|details| details.client_reference),
            shown_reference: system.form_of(&reference),
            booking,
        }))
    }

    async fn released_candidate(&self, id: &str) -> Result<Option<Candidate>, StoreError> {
        let Some(key) = self.keys.find_by_reference(id).await? else { return Ok(None) };
        if !matches!(key.state, State::Released { next_check_at_ms: None, .. }) {
            return Ok(None);
        }
        let (details, extras) = representation::stored_creation(&key).ok().unzip();
        Ok(Some(Candidate {
            reference: self.current_booking_reference(id).await?,
            details,
            extras: extras.unwrap_or_default(),
            last_call_ms: key.last_possible_send_ms(),
            now_ms: key.now_ms,
            account: key.account,
        }))
    }

    /// Returns `None` within the in-flight window, while a search may still show the booking.
    async fn cancelled_candidate(&self, id: &str) -> Result<Option<Candidate>, StoreError> {
        let db = self.keys.db();
        let Some(cancelled) = reservation::find_any(db, id).await? else { return Ok(None) };
        let history = change_history::of(db, id).await?;
        // The reservation has the time of the claim, and the call may have come much later.
        let key = self.keys.find(&CancelKey::of(&cancelled.account, id).digest).await?;
        let cancelled_at_ms = match key.map(|key| key.state) {
            Some(State::Completed { completed_at_ms, .. }) => {
                completed_at_ms.max(history.stored_at_ms)
            }
            Some(_) | None => history.stored_at_ms,
        };
        if history.now_ms < cancelled_at_ms + self.settings.timing.in_flight_window_ms() {
            return Ok(None);
        }
        Ok(Some(Candidate {
            reference: cancelled.reference().to_owned(),
            account: cancelled.account,
            details: Some(cancelled.details),
            extras: cancelled.extras,
            last_call_ms: Some(cancelled_at_ms),
            now_ms: history.now_ms,
        }))
    }
}
