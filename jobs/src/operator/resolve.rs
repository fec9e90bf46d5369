//! An operator settles a key whose outcome is unknown. The booking system is asked first, and a
//! request that may still arrive is waited for.

use std::collections::BTreeMap;

use entity::database::StoreError;
use entity::key::{KeyState, Operation, Record, State};
use entity::lifecycle::{ReservationEffect, Transition};
use entity::tables::booking_reference;
use entity::tables::daily_count;
use entity::tables::operator_action::OperatorAction;
use entity::tables::reservation::{self, Details, Reservation};

use super::booking_owners::{Assignment, BookingOwners};
use super::release_warning::is_reported_created;
use super::{Cause, CauseCode, Finding, Operator, OperatorError};
use crate::booking::adapter::{Fault, Lookup};
use crate::booking::shown::{Shown, ValuesComparison};
use crate::booking::{Booking, Context, Refusal, Unknown, lookups};
use crate::engine::representation;
use crate::engine::settle::counts::{BOOKINGS, CANCELLATIONS, CHANGES, SETTLED};
use crate::engine::settle::policy::KeySituation;
use crate::engine::settle::{
    booking_response_and_effect, late_call_delay_for_operators, may_have_cancelled_hold,
};
use crate::process::boot_clock::millis;

/// Whether the lookup timed out, got no slot, or got 429.
fn is_timeout_or_throttled(why: &Fault) -> bool {
    matches!(Unknown::from(why.clone()), Unknown::TimedOut | Unknown::Status(429))
}

fn contradiction(code: CauseCode, said: &str) -> OperatorError {
    OperatorError::Contradicted(Cause::new(code, said))
}

fn no_clear_answer(why: &Fault) -> OperatorError {
    let said = format!("it gave no clear answer ({why})");
    OperatorError::Contradicted(Cause::with_value(CauseCode::NoClearAnswer, why, said))
}

fn has_booking(Booking { booking_id, .. }: &Booking) -> OperatorError {
    let said = format!("it has the booking {booking_id}");
    OperatorError::Contradicted(Cause::with_value(CauseCode::BookingExists, booking_id, said))
}

impl Operator {
    /// Asks the booking system for the booking of this reservation. A result that may be outdated
    /// is inconclusive.
    ///
    /// # Errors
    /// [`OperatorError::NoBookingSystem`], or [`StoreError`].
    pub async fn look_up(&self, reservation_id: &str) -> Result<Lookup, OperatorError> {
        let booking = self.adapter()?;
        let reservation = reservation::find_any(self.keys.db(), reservation_id).await?;
        let key = match reservation {
            Some(_) => self.keys.find_unsettled_change(reservation_id).await?,
            None => self.keys.find_by_reference(reservation_id).await?,
        };
        let (request, extras) =
            key.as_ref().and_then(|key| representation::stored_creation(key).ok()).unzip();
        let reference = self.current_booking_reference(reservation_id).await?;
        let extras = extras.unwrap_or_default();
        let context =
            Context::of(&reference, request.as_ref(), reservation.as_ref()).or_extras(&extras);
        let may_be_cancelled = match &key {
            Some(key) => self.may_be_cancelled(key).await?,
            None => false,
        };
        let (now_ms, called_at_ms) =
            key.map_or((0, None), |key| (key.now_ms, self.last_call_ms(&key)));
        let (found, stamp) = lookups::look_up(&*booking, &context, now_ms).await;
        let is_late =
            stamp.may_settle_call(called_at_ms, self.settings.timing.in_flight_window_ms());
        let is_believed = match found {
            Lookup::Unknown(_) => true,
            _ if may_be_cancelled => is_late,
            // Only our request can have made it.
            Lookup::Found(_) | Lookup::Held if reservation.is_none() => true,
            Lookup::Found(_) if stamp.may_show_to_operator() => true,
            _ => is_late,
        };
        Ok(if is_believed { found } else { Lookup::Unknown(Fault::Outdated) })
    }

    /// Whether a worker of this key may have cancelled its hold or its pending booking.
    pub(super) async fn may_be_cancelled(&self, key: &Record) -> Result<bool, StoreError> {
        let row = self.keys.find_approval_row(key).await?;
        Ok(row.is_some_and(|row| row.withdrawn_at_ms.is_some())
            || may_have_cancelled_hold(&self.keys.marks(key).await?))
    }

    /// The reference under which the booking system knows this reservation.
    pub(super) async fn current_booking_reference(
        &self,
        reservation_id: &str,
    ) -> Result<String, StoreError> {
        let latest = booking_reference::latest(self.keys.db(), reservation_id).await?;
        Ok(latest.unwrap_or_else(|| reservation_id.to_owned()))
    }

    /// Returns the key with the later time of a call that a crashed recheck may have made.
    pub(super) fn with_lost_call(&self, key: &Record) -> Record {
        late_call_delay_for_operators(&self.settings).after_crashed_recheck(key)
    }

    /// Returns the latest time at which a call of this key counts as having begun.
    pub(super) fn last_call_ms(&self, key: &Record) -> Option<i64> {
        self.with_lost_call(key).last_possible_send_ms()
    }

    /// Returns when the last call of this key can take effect no more. A key in progress has no such
    /// time until its worker or a takeover has stored that call.
    pub fn wait_ends_at_ms(&self, key: &Record) -> Option<i64> {
        match key.state {
            State::Completed { .. } | State::InProgress { ended_by_worker: false, .. } => None,
            State::InProgress { .. } | State::Released { .. } | State::OutcomeUnknown { .. } => {
                Some(self.last_call_ms(key)? + self.settings.timing.in_flight_window_ms())
            }
        }
    }

    /// Refuses while a call may arrive that would make the operator's finding untrue. A late
    /// request would book besides the caller's retry, and a late cancellation would remove the
    /// booking.
    pub(super) async fn ensure_no_conflicting_call(
        &self,
        key: &Record,
        is_booked: bool,
    ) -> Result<(), OperatorError> {
        let arrives_for_ms = self
            .last_call_ms(key)
            .map_or(0, |at| at + self.settings.timing.in_flight_window_ms() - key.now_ms);
        if arrives_for_ms > 0 && (!is_booked || self.may_be_cancelled(key).await?) {
            return Err(OperatorError::MayStillArrive { seconds: (arrives_for_ms + 999) / 1000 });
        }
        Ok(())
    }

    /// Compares what the operator found out with the booking system. Returns whether a lookup has
    /// shown the booking of this key, which then has the entered id.
    ///
    /// # Errors
    /// - [`OperatorError::MayStillArrive`]: it is too early to tell.
    /// - [`OperatorError::Contradicted`]: the booking system says otherwise, or says nothing.
    async fn verify_finding(&self, key: &Record, finding: &Finding) -> Result<bool, OperatorError> {
        match self.ensure_no_conflicting_call(key, *finding != Finding::NotBooked).await {
            Err(error @ OperatorError::MayStillArrive { seconds }) => {
                return Err(match self.advise_on_repetition(key, seconds).await? {
                    Some(advice) => OperatorError::Declined(advice),
                    None => error,
                });
            }
            checked => checked?,
        }
        let answers_lookups = self.settings.capabilities.lookup;
        if self.booking.is_none() && !answers_lookups {
            return Ok(false);
        }
        let found = self.look_up(&key.reservation_id).await?;
        match (&found, finding) {
            // The system was not heard, or not even asked because there was no slot. It may well
            // show a booking.
            (Lookup::Unknown(why), _) if is_timeout_or_throttled(why) => {
                return Err(no_clear_answer(why));
            }
            // Without BOOKING_LOOKUP, only a booking that it shows means something.
            _ if !answers_lookups && !matches!(found, Lookup::Found(_)) => return Ok(false),
            (Lookup::Held, _) => {
                return Err(contradiction(
                    CauseCode::BookingHeld,
                    "it holds the booking and waits for a confirmation",
                ));
            }
            (Lookup::Unknown(why), _) => {
                return Err(no_clear_answer(why));
            }
            (Lookup::Found(found), Finding::Booked(id))
                if key.operation == Operation::Create && found.booking_id != *id =>
            {
                return Err(has_booking(found));
            }
            _ => {}
        }
        match self.carried_out(key, &found).await? {
            Some(carried_out) if carried_out != matches!(finding, Finding::Booked(_)) => {
                Err(match &found {
                    Lookup::Found(_) if key.operation == Operation::Change && carried_out => {
                        contradiction(CauseCode::ChangeShown, "its booking shows the change")
                    }
                    Lookup::Found(_) if key.operation == Operation::Change => contradiction(
                        CauseCode::ChangeNotShown,
                        "its booking does not show the change",
                    ),
                    Lookup::Found(found) => has_booking(found),
                    _ => contradiction(CauseCode::NoSuchBooking, "it has no such booking"),
                })
            }
            Some(_) | None => Ok(matches!(found, Lookup::Found(_))),
        }
    }

    /// Whether a lookup shows that the request of this key was carried out. A booking that is found
    /// speaks for a creation, and against a cancellation. `None`: the lookup does not tell.
    pub async fn carried_out(
        &self,
        key: &Record,
        found: &Lookup,
    ) -> Result<Option<bool>, OperatorError> {
        let booking = match found {
            Lookup::Found(booking) => booking,
            Lookup::Held | Lookup::Pending(_) | Lookup::Declined | Lookup::Unknown(_) => {
                return Ok(None);
            }
            // The system contradicts itself, so only an operator can tell.
            Lookup::NotFound if is_reported_created(key, &self.keys.marks(key).await?) => {
                return Ok(None);
            }
            Lookup::NotFound
            | Lookup::Spent
            | Lookup::HoldCancelled
            | Lookup::Lost
            | Lookup::Refused(_) => {
                return Ok(Some(key.operation == Operation::Cancel));
            }
        };
        // The word may be the system's own for "cancelled".
        if key.operation == Operation::Cancel && booking.shown.unknown_status().is_some() {
            return Ok(None);
        }
        if key.operation != Operation::Change {
            return Ok(Some(key.operation == Operation::Create));
        }
        let (before, after) = self.reservation_and_requested_details(key).await?;
        let marks = self.keys.marks(key).await?;
        let stored_old_values = marks.found_booking.and_then(|it| serde_json::from_str(&it).ok());
        let context = Context { stored_old_values, ..Context::of(&before.id, None, Some(&before)) };
        let diff = context.diff(&booking.shown, &after, &before.details.changed_fields(&after));
        Ok(match diff.comparison() {
            ValuesComparison::Requested => Some(true),
            _ => diff.is_not_made().then_some(false),
        })
    }

    /// The reservation that this key changes, and what it would then say.
    async fn reservation_and_requested_details(
        &self,
        key: &Record,
    ) -> Result<(Reservation, Details), OperatorError> {
        let before = reservation::find(self.keys.db(), &key.account, &key.reservation_id)
            .await?
            .ok_or(OperatorError::NotFound)?;
        // An earlier release may have claimed the key, without the reference.
        let client_reference = before.details.client_reference.clone();
        Ok((before, Details { client_reference, ..representation::stored_details(key)? }))
    }

    /// Makes the release job look up an `outcome_unknown` key on its next run. Without an `action`
    /// it only checks whether that would work.
    pub async fn recheck_soon(
        &self,
        seen: &Record,
        action: Option<&OperatorAction>,
    ) -> Result<(), OperatorError> {
        if seen.key_state() != KeyState::OutcomeUnknown {
            return Err(OperatorError::NotUnknown(seen.key_state()));
        }
        if !self.settings.capabilities.reveal_outcomes() {
            return Err(OperatorError::NothingToAsk);
        }
        if self.keys.marks(seen).await?.is_parked {
            return Err(OperatorError::Declined(Cause::parked()));
        }
        match action {
            Some(action) if self.keys.look_again(seen, action).await? == Transition::NotApplied => {
                Err(OperatorError::Changed)
            }
            Some(_) | None => Ok(()),
        }
    }

    /// Settles an `outcome_unknown` key by hand, and stores the `action` in the audit log. The key
    /// must still be as it was `seen`. `force`: even if the booking system says otherwise. Without
    /// an `action` it makes the same checks and changes nothing.
    pub async fn settle(
        &self,
        seen: &Record,
        finding: &Finding,
        action: Option<&OperatorAction>,
        force: bool,
    ) -> Result<KeyState, OperatorError> {
        let owners = BookingOwners::of(Assignment::of(seen, finding));
        self.settle_with_owners(seen, finding, action, force, &owners).await
    }

    /// Like [`Operator::settle`], for a caller whose `owners` cover many ids with one scan.
    pub(super) async fn settle_with_owners(
        &self,
        seen: &Record,
        finding: &Finding,
        action: Option<&OperatorAction>,
        force: bool,
        owners: &BookingOwners,
    ) -> Result<KeyState, OperatorError> {
        let state = self.validate_resolution(seen, finding, force, owners).await?;
        let Some(action) = action else { return Ok(state) };
        if self.store_resolution(seen, finding, action).await? == Transition::NotApplied {
            return Err(OperatorError::Changed);
        }
        let OperatorAction { said, reason, operator } = action;
        tracing::warn!(
            reference = %seen.reference,
            account = %seen.account,
            said,
            reason,
            operator,
            "an operator resolved a key"
        );
        // The key is settled, and these numbers are only for `jobs report`.
        if let Err(error) =
            daily_count::add(self.keys.db(), &daily_count_increments(seen.operation, finding)).await
        {
            tracing::warn!(%error, "cannot count this for `jobs report`");
        }
        Ok(state)
    }

    async fn validate_resolution(
        &self,
        seen: &Record,
        finding: &Finding,
        force: bool,
        owners: &BookingOwners,
    ) -> Result<KeyState, OperatorError> {
        let state = match (seen.key_state(), finding, seen.operation) {
            (KeyState::OutcomeUnknown, Finding::NotBooked, Operation::Create) => KeyState::Released,
            // A change that the booking system has not made counts as refused. The caller may ask
            // for another one.
            (KeyState::OutcomeUnknown, Finding::Booked(_) | Finding::NotBooked, _) => {
                KeyState::Completed
            }
            (state, ..) => return Err(OperatorError::NotUnknown(state)),
        };
        if !force && !self.verify_finding(seen, finding).await? {
            owners.check(self.keys.db(), seen, finding).await?;
        }
        // A recheck that was running may have ended since, with a call that `seen` does not show.
        if seen.recheck_until_ms.is_some_and(|end_ms| end_ms > seen.now_ms) {
            return Err(OperatorError::Changed);
        }
        Ok(state)
    }

    async fn store_resolution(
        &self,
        seen: &Record,
        finding: &Finding,
        action: &OperatorAction,
    ) -> Result<Transition, OperatorError> {
        let keys = &self.keys;
        let settings = &self.settings;
        let retention_ms = millis(settings.retention);
        // The last call may still arrive, whatever the operator found out.
        let situation = KeySituation::of(
            &self.with_lost_call(seen),
            0,
            settings.capabilities,
            &settings.timing,
        );
        let repeats =
            self.adapter().ok().is_none_or(|booking| booking.properties().repeats_changes);
        let busy_for_ms = situation.delays_next_change_ms(&settings.timing, repeats);
        let (response, effect) = match (seen.operation, finding) {
            (Operation::Create, Finding::NotBooked) => {
                let final_check =
                    settings.capabilities.lookup.then(|| settings.timing.in_flight_window_ms());
                return Ok(keys
                    .resolve_not_booked(seen, final_check, retention_ms, action)
                    .await?);
            }
            (Operation::Create, Finding::Booked(id)) => {
                let booking = Booking { booking_id: id.clone(), shown: Shown::default() };
                booking_response_and_effect(
                    &settings.public_base,
                    seen,
                    representation::stored_creation(seen)?,
                    booking,
                )
            }
            (Operation::Change, Finding::Booked(_)) => {
                let (before, details) = self.reservation_and_requested_details(seen).await?;
                let after = Reservation {
                    differences: before
                        .differences
                        .without(&before.details.changed_fields(&details)),
                    details,
                    version: before.version + 1,
                    updated_at_ms: seen.created_at_ms,
                    ..before
                };
                (
                    representation::changed(&after),
                    ReservationEffect::Change { after, busy_for_ms, is_silent: false },
                )
            }
            (Operation::Cancel, Finding::Booked(_)) => {
                let effect = ReservationEffect::Cancel {
                    id: seen.reservation_id.clone(),
                    at_ms: seen.created_at_ms,
                };
                (representation::cancelled(), effect)
            }
            (Operation::Change | Operation::Cancel, Finding::NotBooked) => {
                let effect = match busy_for_ms {
                    Some(busy_for_ms) => {
                        ReservationEffect::Delay { id: seen.reservation_id.clone(), busy_for_ms }
                    }
                    None => ReservationEffect::Refused,
                };
                (
                    representation::rejected(
                        &settings.public_base,
                        &seen.reservation_id,
                        &Refusal::default(),
                    ),
                    effect,
                )
            }
        };
        // A refused cancellation is not replayed: the next one is a new request.
        let refused_cancellation =
            seen.operation == Operation::Cancel && *finding == Finding::NotBooked;
        let retention_ms = if refused_cancellation { 0 } else { retention_ms };
        Ok(keys.resolve_with_response(seen, &response, &effect, retention_ms, action).await?)
    }
}

/// What an operator's decision adds to `jobs report`.
fn daily_count_increments(operation: Operation, finding: &Finding) -> BTreeMap<String, i64> {
    let made = match (operation, finding) {
        (Operation::Create, Finding::Booked(_)) => Some(BOOKINGS),
        (Operation::Change, Finding::Booked(_)) => Some(CHANGES),
        (Operation::Cancel, Finding::Booked(_)) => Some(CANCELLATIONS),
        (_, Finding::NotBooked) => None,
    };
    let settled = if made.is_some() { "carried out" } else { "not carried out" };
    made.map(Into::into)
        .into_iter()
        .chain([format!("{SETTLED}/{settled}, said an operator")])
        .map(|name| (name, 1))
        .collect()
}
