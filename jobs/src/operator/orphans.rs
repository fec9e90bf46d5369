//! Looks for orphans: active bookings of released keys, withdrawn creations and cancelled
//! reservations. It stores nothing.
//!
//! A lost route, a wrong path or a token that sees fewer bookings all look like "no such booking".
//! The engine cannot tell them from the truth, but a lookup after their repair can.

use entity::database::StoreError;
use entity::extras::Extras;
use entity::key::{Record, State};
use entity::tables::audit_word::AuditWord;
use entity::tables::reservation::{self, Details};
use entity::tables::{change_history, operator_action};

use super::{Operator, OperatorError};
use crate::booking::adapter::{Fault, Lookup};
use crate::booking::refusal::{CANCELLED, RefusalBody};
use crate::booking::{Context, lookups};
use crate::engine::cancel::CancelKey;
use crate::engine::representation;

pub(crate) const CANCELLED_WITHIN_MS: i64 = 30 * 86_400_000;

/// Why a reservation should have no booking.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum GoneAs {
    Released,
    /// Its caller cancelled it before any booking was confirmed.
    Withdrawn,
    Cancelled,
}

#[derive(Debug)]
pub(crate) struct Orphan {
    pub(crate) account: String,
    pub(crate) order_number: Option<String>,
    /// The latest reference, in the form that the booking system shows.
    pub(crate) shown_reference: String,
    pub(crate) booking: OrphanedBooking,
}

/// The ids are those of the lookup, which may differ from the stored one.
#[derive(Debug)]
pub(crate) enum OrphanedBooking {
    Active(String),
    Pending(String),
    Several,
}

#[derive(Debug)]
pub(crate) enum OrphanLookup {
    /// No lookup was made, because the key has changed, its request was never sent, or the
    /// cancellation is too recent.
    Skipped,
    /// No lookup can be built, because the mapping has lost the item with this code.
    RemovedItem(String),
    NoOrphan,
    Found(Orphan),
    Failed(Fault),
}

/// A reservation that should have no booking, with the values that a search may need.
struct Candidate {
    account: String,
    reference: String,
    booking_id: Option<String>,
    details: Option<Details>,
    extras: Extras,
    last_call_ms: Option<i64>,
    now_ms: i64,
}

impl Operator {
    /// Returns the reservation ids for [`Operator::look_for_orphan`].
    pub(crate) async fn orphan_candidates(
        &self,
        gone_as: GoneAs,
    ) -> Result<Vec<String>, StoreError> {
        match gone_as {
            GoneAs::Released => self.keys.finally_released().await,
            GoneAs::Withdrawn => self.keys.refused_creations(is_withdrawal).await,
            GoneAs::Cancelled => self.keys.recently_cancelled(CANCELLED_WITHIN_MS).await,
        }
    }

    pub(crate) async fn look_for_orphan(
        &self,
        gone_as: GoneAs,
        id: &str,
    ) -> Result<OrphanLookup, OperatorError> {
        let candidate = match gone_as {
            GoneAs::Released => self.released_candidate(id).await?,
            GoneAs::Withdrawn => self.withdrawn_candidate(id).await?,
            GoneAs::Cancelled => self.cancelled_candidate(id).await?,
        };
        let Some(Candidate {
            account,
            reference,
            booking_id,
            details,
            extras,
            last_call_ms,
            now_ms,
        }) = candidate
        else {
            return Ok(OrphanLookup::Skipped);
        };
        let system = self.adapter()?;
        if let Some(details) = details.as_ref().filter(|it| !system.can_look_up_item(&it.item_code))
        {
            return Ok(OrphanLookup::RemovedItem(details.item_code.clone()));
        }
        // Without the reservation, absence is no error, and every booking under the reference
        // counts. Only `stable_ids` tells a copy from our booking.
        let context = Context::of(&reference, details.as_ref(), None).or_extras(&extras);
        let context =
            Context { awaits_decision: true, known_booking_id: booking_id.as_deref(), ..context };
        let (found, stamp) = lookups::look_up(&*system, &context, now_ms).await;
        let window_ms = self.settings.timing.in_flight_window_ms();
        let booking = match found {
            // The search returns a single row, which is such a copy.
            Lookup::Unknown(Fault::OtherBooking) => return Ok(OrphanLookup::NoOrphan),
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
        self.candidate_of_key(key).await.map(Some)
    }

    /// Returns `None` for a request that was never sent, and within the in-flight window.
    async fn withdrawn_candidate(&self, id: &str) -> Result<Option<Candidate>, OperatorError> {
        let Some(key) = self.keys.find_by_reference(id).await? else { return Ok(None) };
        let State::Completed { completed_at_ms, .. } = key.state else { return Ok(None) };
        let is_adopted = reservation::find_any(self.keys.db(), id).await?.is_some();
        if is_adopted || !self.may_have_been_sent(&key).await? {
            return Ok(None);
        }
        let mut candidate = self.candidate_of_key(key).await?;
        // The withdrawal of a hold or of a pending booking is a call too.
        let properties = self.adapter()?.properties();
        if properties.holds || properties.decides_later {
            candidate.last_call_ms = Some(completed_at_ms);
        }
        let window_ms = self.settings.timing.in_flight_window_ms();
        let is_late = candidate.last_call_ms.is_none_or(|at| candidate.now_ms >= at + window_ms);
        Ok(is_late.then_some(candidate))
    }

    async fn may_have_been_sent(&self, key: &Record) -> Result<bool, StoreError> {
        if key.last_possible_send_ms().is_some() {
            return Ok(true);
        }
        // An operator's release removes the time of the last call.
        let actions = operator_action::of_reference(self.keys.db(), &key.reference).await?;
        Ok(actions.iter().any(|action| AuditWord::NotBooked.matches(&action.said)))
    }

    async fn candidate_of_key(&self, key: Record) -> Result<Candidate, StoreError> {
        let id = &key.reservation_id;
        let (details, extras) = representation::stored_creation(&key).ok().unzip();
        Ok(Candidate {
            reference: self.current_booking_reference(id).await?,
            booking_id: None,
            details,
            extras: extras.unwrap_or_default(),
            last_call_ms: key.last_possible_send_ms(),
            now_ms: key.now_ms,
            account: key.account,
        })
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
            booking_id: Some(cancelled.booking_id),
            details: Some(cancelled.details),
            extras: cancelled.extras,
            last_call_ms: Some(cancelled_at_ms),
            now_ms: history.now_ms,
        }))
    }
}

fn is_withdrawal(stored_refusal: &[u8]) -> bool {
    RefusalBody::parse(stored_refusal).reason() == Some(CANCELLED)
}
