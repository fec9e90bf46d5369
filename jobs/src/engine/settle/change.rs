//! Change or cancel a reservation.
//!
//! Repeating either has no further effect, so a worker simply sends an inconclusive request again
//! under its key. But a system that decides later may begin anew with each change, so there a worker
//! looks first.

use std::sync::Arc;

use entity::key::Operation;
use entity::lifecycle::{Effect, Transition};
use entity::tables::operator_action::OperatorAction;
use entity::tables::reservation::{self, Details, Reservation};
use entity::tables::reservation_past::{self, CHANGEABLE};
use serde_json::Value;

use super::attempt::Attempt;
use super::waiting::Left;
use super::waiting_policy::Seen;
use super::{Outcome, store};
use crate::booking::adapter::{Applied, Fault, Lookup, Sent};
use crate::booking::shown::{Change, Shown};
use crate::booking::{Booking, Refusal, Shows, is_same_id};
use crate::engine::representation;
use crate::gate::{CallResult as _, Kind, Turn};
use crate::process::boot_clock::BootInstant;

/// The values that a `PATCH` changes.
struct Update {
    /// The reservation without this change. The claim saw it confirmed, and no other change is
    /// possible until this key is settled.
    before: Arc<Reservation>,
    /// All values after the change.
    details: Details,
}

/// Result of sending the change once.
enum Round {
    Applied(Applied),
    Refused(Refusal),
    Ended(Outcome),
    /// Nothing more can be done now.
    Stop,
    /// It had no effect, and waits for another turn.
    LinedUp,
    /// Sending it again may tell.
    Inconclusive,
    /// No lookup can settle this key, so an operator may have to.
    Undecidable,
}

impl From<Left> for Round {
    fn from(left: Left) -> Self {
        match left {
            Left::Ended(outcome) => Self::Ended(outcome),
            Left::Held | Left::Waits => Self::Stop,
        }
    }
}

impl Attempt<'_> {
    pub(super) async fn change(&mut self) -> Outcome {
        let change = match self.record.operation {
            // Only some adapters need the reservation, and they send nothing without it.
            Operation::Cancel => {
                self.reservation().await;
                None
            }
            Operation::Create | Operation::Change => {
                match (representation::stored_details(&self.record), self.reservation().await) {
                    (Ok(details), Some(before)) => Some(Update { before, details }),
                    (Err(error), _) => return self.stop_unreadable(&error).await,
                    (Ok(_), None) => return self.stop().await,
                }
            }
        };
        if !self.settler.booking().habits().lags_for.is_zero() {
            let (db, id) = (self.settler.keys().db(), &self.record.reservation_id);
            match self.repeat(|| reservation_past::of(db, id)).await {
                Some(past) => self.past = Some(past),
                None => return self.stop().await,
            }
        }
        let patch = serde_json::from_slice::<Value>(&self.record.request).unwrap_or_default();
        self.named = CHANGEABLE.into_iter().filter(|name| patch.get(name).is_some()).collect();
        loop {
            let round = match self.instead_of_send(change.as_ref()).await {
                Some(round) => round,
                None => match self.turn_to_send().await {
                    Some(turn) => self.round(turn, change.as_ref()).await,
                    None => Round::Stop,
                },
            };
            match round {
                Round::Applied(applied) => {
                    return match change {
                        Some(Update { before, details }) => {
                            self.store_change(before, details, applied).await
                        }
                        None => self.store_cancellation(&applied).await,
                    };
                }
                Round::Stop => return self.stop().await,
                Round::Refused(refusal) => return self.store_refusal(refusal).await,
                Round::Ended(outcome) => return outcome,
                Round::Undecidable => {
                    let situation = self.situation();
                    return self.mark_unknown(&situation).await;
                }
                Round::LinedUp => continue,
                Round::Inconclusive => {}
            }
            if !self.pause().await {
                return self.stop().await;
            }
        }
    }

    /// Finds out what has become of an earlier send, if the system decides later. `None`: the change
    /// may be sent.
    async fn instead_of_send(&mut self, change: Option<&Update>) -> Option<Round> {
        let Update { before, details } = change?;
        if self.waiting.is_some() {
            return Some(Box::pin(self.wait(details, None)).await.into());
        }
        let decides_later = self.settler.booking().habits().decides_later;
        if !decides_later || !self.awaits_decisions() || self.situation().may_unclaim() {
            return None;
        }
        let Some(turn) = self.turn(Kind::Lookup).await else { return Some(Round::Stop) };
        let found = self.look_up(turn).await;
        // The lookup of the adapter tells the cause of these, before it sends.
        if matches!(found, Lookup::Unknown(Fault::Missing | Fault::NotListedYet)) {
            return None;
        }
        match self.read(found, details) {
            None => Some(Round::Inconclusive),
            // A pending booking with the old values may have been pending all along.
            Some((Seen::Pending, Some(booking))) if self.shows_change(&booking, details) => {
                Some(Box::pin(self.wait(details, Some(booking))).await.into())
            }
            Some((Seen::Booked, Some(booking)))
                if booking.shown.differences(details).is_empty() =>
            {
                Some(Round::Applied(Applied::to(Some(booking.booking_id))))
            }
            Some((Seen::Declined, _)) => Some(Round::Ended(self.lose_slot(before, false).await)),
            Some(_) => None,
        }
    }

    fn shows_change(&self, booking: &Booking, details: &Details) -> bool {
        self.context(Some(details), &|| true).compare(&booking.shown) == Shows::Requested
    }

    async fn round(&mut self, turn: Turn, change: Option<&Update>) -> Round {
        let (began, before) = (BootInstant::now(), self.situation());
        let result = match change {
            Some(change) => self.send_change(turn, &change.details).await,
            None => self.send_cancellation(turn).await,
        };
        if let Some(fault) = result.fault() {
            self.note_obstacle(Some(fault)).await;
        }
        let result = match (result, change) {
            (Sent::Pending { booking, is_shown, .. }, Some(Update { details, .. })) => {
                let wait = self.wait_after_response(details, (booking, is_shown), (began, &before));
                return Box::pin(wait).await.into();
            }
            (Sent::Declined, Some(Update { before, .. })) => {
                return Round::Ended(self.lose_slot(before, false).await);
            }
            // No change is sent to a booking that is pending, so the supplier decides about ours.
            (
                Sent::NoEffect(Fault::EarlierChangeUndecided),
                Some(Update { before: old, details }),
            ) if self.awaits_decisions() && !before.may_unclaim() => {
                let booking =
                    Booking { booking_id: old.booking_id.clone(), shown: Shown::default() };
                return Box::pin(self.wait(details, Some(booking))).await.into();
            }
            (result, _) => result,
        };
        match result {
            Sent::Done { result, .. } => Round::Applied(result),
            Sent::NoEffect(Fault::PendingBefore(is_pending)) => {
                self.promise.sent_nothing();
                self.marks.was_pending = is_pending;
                let note = || self.settler.keys().note_was_pending(&self.lease, is_pending);
                match self.repeat(note).await {
                    Some(Transition::Applied) => Round::LinedUp,
                    noted => Round::Ended(store::ended(noted, Outcome::Pending)),
                }
            }
            Sent::Refused(refusal) if before.refusal_is_trusted(self.timing()) => {
                self.refused_or_applied(change, refusal, before.may_unclaim(), began).await
            }
            Sent::NoEffect(why) if before.may_unclaim() => {
                self.after_no_effect(why).await.map_or(Round::LinedUp, Round::Ended)
            }
            Sent::NoEffect(why @ (Fault::OtherBooking | Fault::Missing)) => {
                self.log_unknown("change", &why);
                Round::Undecidable
            }
            Sent::Refused(_)
            | Sent::Pending { .. }
            | Sent::Declined
            | Sent::Spent
            | Sent::NoEffect(_) => Round::Inconclusive,
            // An earlier copy had its time. What a lookup shows now is what the booking will show.
            Sent::Unknown(Fault::NotShown)
                if self.settings().capabilities.lookup
                    && !before.may_unclaim()
                    && before.refusal_is_trusted(self.timing()) =>
            {
                self.refused_or_applied(change, Refusal::not_made(), false, began).await
            }
            // Sending it again would change nothing.
            Sent::Unknown(why @ Fault::NotShown) => {
                self.last_sent = Some(began);
                self.log_unknown("change", &why);
                if self.settings().capabilities.lookup {
                    // An earlier recheck would send once more, and so postpone the moment from
                    // which a lookup decides.
                    self.recheck_after_ms = self.timing().settles_after_ms();
                }
                Round::Undecidable
            }
            Sent::Unknown(why) => {
                self.last_sent = Some(self.latest_send(began));
                self.log_unknown("change", &why);
                Round::Inconclusive
            }
        }
    }

    /// The refusal may answer a copy of our request, or a repetition of one that was applied. The
    /// booking itself decides. `first`: no inconclusive request was sent before.
    async fn refused_or_applied(
        &mut self,
        change: Option<&Update>,
        refusal: Refusal,
        first: bool,
        sent: BootInstant,
    ) -> Round {
        // Nothing was ever sent, so nothing was applied.
        if refusal.status.is_none() && first {
            return Round::Refused(refusal);
        }
        match (self.look_up_after_refusal().await, change) {
            // A system may refuse a copy because it still decides about the first.
            (Some(Lookup::Pending(booking)), Some(Update { details, .. }))
                if self.shows_change(&booking, details) || (!first && refusal.status.is_some()) =>
            {
                self.last_sent = Some(sent);
                return Box::pin(self.wait(details, Some(booking))).await.into();
            }
            (Some(Lookup::Declined), Some(Update { before, .. })) => {
                return Round::Ended(self.lose_slot(before, false).await);
            }
            (None, _) | (Some(Lookup::Found(_)), None) => return Round::Refused(refusal),
            (
                Some(Lookup::NotFound | Lookup::Spent | Lookup::HoldCancelled | Lookup::Refused(_)),
                change,
            ) => {
                return if change.is_some() {
                    Round::Refused(refusal)
                } else {
                    Round::Applied(Applied::default())
                };
            }
            (Some(Lookup::Found(booking) | Lookup::Pending(booking)), Some(change)) => {
                return match booking.shown.compare(&change.before.details, &change.details) {
                    Change::Applied => Round::Applied(Applied::to(Some(booking.booking_id))),
                    Change::NotApplied => Round::Refused(refusal),
                    // Nothing else was sent that could have had an effect, so the refusal stands.
                    Change::Undecidable if first => Round::Refused(refusal),
                    Change::Undecidable => Round::Undecidable,
                };
            }
            (
                Some(Lookup::Unknown(_) | Lookup::Held | Lookup::Pending(_) | Lookup::Declined),
                _,
            ) => {}
        }
        if first {
            self.last_sent = Some(sent);
        }
        Round::Inconclusive
    }

    async fn store_cancellation(&mut self, applied: &Applied) -> Outcome {
        // After a request of ours, a system that deletes its bookings shows none.
        if applied.was_absent && self.situation().may_unclaim() && !self.note_absence().await {
            return self.stop().await;
        }
        let (id, at_ms) = (self.record.reservation_id.clone(), self.record.created_at_ms);
        self.finalize(representation::cancelled(), Effect::Cancel { id, at_ms }).await
    }

    pub(super) async fn store_change(
        &mut self,
        before: Arc<Reservation>,
        details: Details,
        applied: Applied,
    ) -> Outcome {
        let (id, at_ms) = (self.record.reservation_id.clone(), self.record.created_at_ms);
        let busy_for_ms = self
            .situation()
            .delays_next_change_ms(self.timing(), self.settler.booking().habits().repeats_changes)
            .filter(|_| !self.is_answered());
        // An earlier release may have claimed the key, without the reference.
        let details =
            Details { client_reference: before.details.client_reference.clone(), ..details };
        let new_id = applied.booking_id.filter(|id| !is_same_id(id, &before.booking_id));
        let after = Reservation {
            details,
            booking_id: new_id.unwrap_or_else(|| before.booking_id.clone()),
            version: before.version + 1,
            updated_at_ms: at_ms,
            ..Arc::unwrap_or_clone(before)
        };
        let (response, version) = (representation::changed(&after), after.version);
        let outcome = self.finalize(response, Effect::Change { after, busy_for_ms }).await;
        if let (true, Outcome::Completed(_), Some(past)) =
            (applied.was_unsent, &outcome, &self.past)
            && let Err(error) =
                reservation_past::forget_change(self.settler.keys().db(), &id, version, past).await
        {
            tracing::warn!(%error, "cannot note that a change sent nothing; lookups may wait");
        }
        outcome
    }

    /// Notes that a reservation is cancelled although its booking was not found. The note comes
    /// first, so a crash leaves two notes rather than none. Returns false if it is not stored.
    async fn note_absence(&self) -> bool {
        let reservation = &self.record.reservation_id;
        tracing::warn!(%reservation, "cancelling a reservation whose booking was not found");
        let action = OperatorAction {
            said: "booking not found".into(),
            reason: "no cancellation was sent; check that the booking is gone".into(),
            operator: format!("account {}", self.record.account),
        };
        let stored = action.note(self.settler.keys().db(), reservation, &self.record.account).await;
        stored.inspect_err(|error| tracing::warn!(%error, "cannot write the audit")).is_ok()
    }

    /// The reservation before the change. `None`: it cannot be read now.
    async fn reservation(&mut self) -> Option<Arc<Reservation>> {
        if self.before.is_none() {
            let found = reservation::find(
                self.settler.keys().db(),
                &self.record.account,
                &self.record.reservation_id,
            )
            .await;
            self.before = found
                .inspect_err(
                    |error| tracing::warn!(%error, "cannot read the reservation to change"),
                )
                .ok()
                .flatten()
                .map(Arc::new);
        }
        self.before.clone()
    }

    async fn store_refusal(&mut self, refusal: Refusal) -> Outcome {
        match self.record.operation {
            Operation::Cancel => self.refuse_cancellation(refusal).await,
            Operation::Create | Operation::Change => {
                let response = representation::rejected(
                    &self.settings().public_base,
                    &self.record.reservation_id,
                    &refusal,
                );
                self.finalize(response, Effect::Refused).await
            }
        }
    }
}
