//! Works on a key whose request waits for approval in the booking system. The worker only makes
//! lookups, and cancels the booking if somebody withdraws the request. Meanwhile the key stays
//! `in_progress` or `outcome_unknown`.
//!
//! `approval_policy.rs` decides, and this file carries the decisions out.

use std::ops::ControlFlow::{self, Break, Continue};

use entity::key::RecoveryObstacle;
use entity::lifecycle::CallsAnswered;
use entity::tables::call_log_words::EntryKind;
use entity::tables::change_history::store_undone_change;
use entity::tables::reservation::Details;
use entity::tables::waiting_key::Model;
use serde_json::json;

use super::approval_policy::{
    self, ApprovalFacts, ApprovalStep, FAST_POLLING_FOR_MS, ObservedBooking,
};
use super::attempt::Attempt;
use super::calls::{FinishedWrite, KeyRequest};
use super::outcome::Outcome;
use super::store::DatabaseFailed;
use super::wanted;
use crate::booking::adapter::{Fault, Lookup, WriteReply};
use crate::booking::freshness::LookupStamp;
use crate::booking::{Booking, ValuesComparison, is_same_id};
use crate::limiter::CallKind;
use crate::process::boot_clock::BootInstant;

/// How the wait for an approval ends. The creation or the change stores the response.
pub(super) enum ApprovalOutcome {
    Approved(Booking),
    Refused,
    /// The change is refused, and the old booking is gone too.
    Lost,
    Withdrawn,
    /// The booking system has turned the request into a hold, which we must confirm.
    Held,
    /// Nothing is decided yet.
    Waits,
    /// The lease is lost, or the database does not answer.
    NotStored(Outcome),
}

/// When the worker looks the booking up again.
enum NextLookup {
    Immediately,
    AfterPause,
}

/// How the worker has learned that its request waits for approval.
pub(super) enum PendingSource<'w> {
    /// An earlier attempt has stored that the key waits.
    EarlierAttempt,
    /// A lookup has just shown the pending booking. If it was the adapter's own, only the id is
    /// known.
    Lookup(Booking),
    /// The response to `write` has named the booking. Unless it `is_shown` as pending there, a
    /// lookup must follow.
    Response { booking: Booking, write: &'w FinishedWrite, is_shown: bool },
}

pub(super) struct ApprovalWorker<'a, 'b> {
    attempt: &'b mut Attempt<'a>,
    request: KeyRequest<'b>,
    details: &'b Details,
}

impl<'a, 'b> ApprovalWorker<'a, 'b> {
    pub(super) fn new(
        attempt: &'b mut Attempt<'a>,
        request: KeyRequest<'b>,
        details: &'b Details,
    ) -> Self {
        Self { attempt, request, details }
    }

    /// Repeats the lookup until the request is decided or the attempt has to stop.
    pub(super) async fn poll_for_decision(mut self, source: PendingSource<'_>) -> ApprovalOutcome {
        let mut pending = match source {
            PendingSource::EarlierAttempt => None,
            PendingSource::Lookup(booking) => Some(booking),
            PendingSource::Response { booking, write, is_shown } => {
                if let Break(outcome) = self.store_pending_booking(&booking, write).await {
                    return outcome;
                }
                if is_shown { Some(booking) } else { None }
            }
        };
        if self.attempt.situation().no_call_in_doubt() {
            // A pending booking proves that a call was made, so record one. The key lacks it after
            // a restore, or after an operator's release.
            self.attempt.record_call_in_doubt(Some(BootInstant::now()));
        }
        loop {
            let (found, stamp) = if let Some(booking) = pending.take() {
                (Lookup::Pending(booking), LookupStamp::at(self.attempt.now_ms()))
            } else if let Some(slot) = self.attempt.wait_for_slot(CallKind::Lookup).await {
                self.attempt.look_up(slot, self.request).await
            } else {
                self.after_failed_lookup().await;
                return ApprovalOutcome::Waits;
            };
            match self.act_on_lookup(found, stamp).await {
                Break(outcome) => return outcome,
                Continue(NextLookup::AfterPause) if !self.attempt.try_back_off().await => {
                    return ApprovalOutcome::Waits;
                }
                Continue(_) => {}
            }
        }
    }

    /// Stores that the key waits, with the values that the response has adjusted.
    async fn store_pending_booking(
        &mut self,
        booking: &Booking,
        write: &FinishedWrite,
    ) -> ControlFlow<ApprovalOutcome> {
        let calls = if write.before.refusal_is_trusted(self.attempt.timing()) {
            CallsAnswered::All
        } else {
            CallsAnswered::Unknown
        };
        let shown = booking.shown.merged_into(self.details);
        let adjusted = shown.map(|it| self.allowed_adjustment(it)).filter(|it| it != self.details);
        let adjusted =
            adjusted.map(|it| json!((it.quantity, it.starts_at, it.ends_at)).to_string());
        self.store_row(Model { adjusted, ..self.approval_row_for(booking) }, calls).await
    }

    async fn act_on_lookup(
        &mut self,
        found: Lookup,
        stamp: LookupStamp,
    ) -> ControlFlow<ApprovalOutcome, NextLookup> {
        let is_held = found == Lookup::Held;
        let Some((seen, booking)) = self.classify_lookup(found, stamp) else {
            self.after_failed_lookup().await;
            return Continue(NextLookup::AfterPause);
        };
        if !stamp.may_confirm_approval(self.attempt.timing().in_flight_window_ms()) {
            self.attempt.log_inconclusive(EntryKind::LookUp, &Fault::Cached);
        }
        let is_predecessor = self.facts(stamp).may_be_replaced_booking(seen);
        let shown = if is_predecessor { None } else { booking.as_ref() };
        let row = shown.map(|booking| self.approval_row_for(booking));
        let Some(mut row) = row.or_else(|| self.attempt.approval.as_deref().cloned()) else {
            return Break(ApprovalOutcome::Waits);
        };
        // Store that the key waits before reading the withdrawal. A later withdrawal then finds the
        // key undecided or completed, and is not lost.
        self.store(row.clone()).await?;
        let Ok(requested_at_ms) = self.open_withdrawal_at_ms().await else {
            return Break(ApprovalOutcome::Waits);
        };
        let facts = ApprovalFacts { is_unwanted: requested_at_ms.is_some(), ..self.facts(stamp) };
        let next = facts.next_step(seen);
        if facts.disproves_withdrawal(seen) {
            row.withdrawn_at_ms = None;
        }
        if is_held
            && requested_at_ms.is_none()
            && row.withdrawn_at_ms.is_none()
            && stamp.may_confirm_hold(&facts.writes)
        {
            return Break(ApprovalOutcome::Held);
        }
        match (next, booking) {
            (ApprovalStep::Confirm, Some(booking)) => {
                return Break(ApprovalOutcome::Approved(booking));
            }
            (ApprovalStep::Refuse, Some(_)) => {
                let Attempt { settler, record, .. } = &*self.attempt;
                let store = || store_undone_change(settler.keys().db(), &record.reservation_id);
                let stored = self.attempt.retry_statement(store).await;
                return Break(stored.map_or(ApprovalOutcome::Waits, |()| ApprovalOutcome::Refused));
            }
            (ApprovalStep::Refuse, None) => return Break(ApprovalOutcome::Refused),
            (ApprovalStep::RefuseAndCancel, _) => return Break(ApprovalOutcome::Lost),
            (ApprovalStep::EndWithdrawn, _) => return Break(ApprovalOutcome::Withdrawn),
            (
                ApprovalStep::Confirm
                | ApprovalStep::Wait
                | ApprovalStep::AskOperator
                | ApprovalStep::Withdraw,
                _,
            ) => {}
        }

        let is_missing = seen == ObservedBooking::Absent && row.withdrawn_at_ms.is_none();
        let since_ms = row.absent_since_ms.unwrap_or(stamp.as_of_ms().max(row.since_ms));
        row.absent_since_ms = is_missing.then_some(since_ms);
        row.slow_from_ms =
            row.slow_from_ms.max(requested_at_ms.map_or(0, |at| at + FAST_POLLING_FOR_MS));
        let is_long = stamp.as_of_ms() - since_ms >= self.attempt.timing().absent_after_ms;
        let obstacle = match next {
            ApprovalStep::AskOperator => Some(RecoveryObstacle::OtherValues),
            ApprovalStep::Withdraw => self
                .is_withdrawal_overdue(requested_at_ms)
                .then_some(RecoveryObstacle::NotWithdrawn),
            // While a withdrawal has an unknown outcome, the key stays listed for operators with
            // the reason that it has.
            _ if row.withdrawn_at_ms.is_some() => self.attempt.marks.obstacle,
            _ => (is_missing && is_long).then_some(RecoveryObstacle::Vanished),
        };
        self.store(row.clone()).await?;
        self.attempt.set_obstacle(obstacle).await;
        match next {
            ApprovalStep::Withdraw => self.withdraw(row, requested_at_ms).await,
            _ => Continue(NextLookup::AfterPause),
        }
    }

    /// Returns when somebody asked for a withdrawal, unless the booking system has refused it.
    async fn open_withdrawal_at_ms(&self) -> Result<Option<i64>, DatabaseFailed> {
        let Some(row) = &self.attempt.approval else { return Ok(None) };
        let refused_ms = row.refused_wish_ms;
        let at_ms = wanted::withdrawal_requested_at_ms(self.attempt, self.details).await?;
        Ok(at_ms.filter(|at_ms| Some(*at_ms) > refused_ms))
    }

    fn is_withdrawal_overdue(&self, requested_at_ms: Option<i64>) -> bool {
        requested_at_ms.is_some_and(|at_ms| self.attempt.now_ms() - at_ms >= FAST_POLLING_FOR_MS)
    }

    /// Records a failed lookup. A withdrawal cannot be sent without a lookup, so an overdue one is
    /// listed for an operator.
    async fn after_failed_lookup(&mut self) {
        self.attempt.lookup_failed = true;
        if let Ok(requested_at_ms) = self.open_withdrawal_at_ms().await
            && self.is_withdrawal_overdue(requested_at_ms)
        {
            let obstacle = self.attempt.marks.obstacle.or(Some(RecoveryObstacle::NotWithdrawn));
            self.attempt.set_obstacle(obstacle).await;
        }
    }

    /// Classifies a lookup for `approval_policy.rs`. Returns `None` if it was inconclusive.
    pub(super) fn classify_lookup(
        &self,
        found: Lookup,
        stamp: LookupStamp,
    ) -> Option<(ObservedBooking, Option<Booking>)> {
        let Attempt { before, approval, .. } = &*self.attempt;
        let has_other_id = |booking: &Booking| {
            approval.as_ref().is_some_and(|row| !is_same_id(&row.booking_id, &booking.booking_id))
        };
        // Check that the booking results from this change. A lagging search may show an earlier
        // version, or the booking that the change replaced.
        let is_ours = |booking: &Booking| {
            before.as_ref().is_none_or(|old| {
                let is_replaced =
                    has_other_id(booking) && is_same_id(&old.booking_id, &booking.booking_id);
                !is_replaced && self.attempt.write_history(self.request).values_prove_change(stamp)
            })
        };
        Some(match found {
            Lookup::Pending(booking) => {
                let is_told = !has_other_id(&booking)
                    || (is_ours(&booking)
                        && self.compare_with_request(&booking) == ValuesComparison::Requested);
                (
                    if is_told {
                        ObservedBooking::Pending
                    } else {
                        ObservedBooking::PendingAmbiguous
                    },
                    Some(booking),
                )
            }
            Lookup::Found(booking) => {
                let seen = match self.compare_with_request(&booking) {
                    ValuesComparison::Requested if is_ours(&booking) => ObservedBooking::Booked,
                    ValuesComparison::Requested | ValuesComparison::Nothing => {
                        ObservedBooking::BookedAmbiguous
                    }
                    ValuesComparison::Old => ObservedBooking::BookedAsBefore,
                    ValuesComparison::Other => ObservedBooking::BookedWithOtherValues,
                };
                (seen, Some(booking))
            }
            Lookup::Held => (ObservedBooking::Pending, None),
            Lookup::Declined => (ObservedBooking::Declined, None),
            Lookup::Lost => (ObservedBooking::Lost, None),
            Lookup::Refused(_) | Lookup::HoldCancelled | Lookup::Spent => {
                (ObservedBooking::Ended, None)
            }
            Lookup::NotFound => (ObservedBooking::Absent, None),
            Lookup::Unknown(why) => {
                self.attempt.log_inconclusive(EntryKind::LookUp, &why);
                return None;
            }
        })
    }

    /// Takes the values of a pending response, and returns those that an approval may confirm. A
    /// system may round times, but four places never fulfil a request for six.
    fn allowed_adjustment(&self, mut shown: Details) -> Details {
        let is_creation = self.attempt.before.is_none();
        let fields = self.attempt.context(self.request).fields_to_set(self.details);
        if is_creation || fields.contains(&"quantity") {
            shown.quantity = self.details.quantity;
        }
        shown
    }

    /// Compares a booking with the request. The adjustments that the response showed count as
    /// requested, as far as [`Self::allowed_adjustment`] allows.
    fn compare_with_request(&self, Booking { shown, .. }: &Booking) -> ValuesComparison {
        let stored = self.attempt.approval.as_ref().and_then(|row| row.adjusted.as_deref());
        let mut adjusted = self.details.clone();
        if let Some(values) = stored.and_then(|json| serde_json::from_str(json).ok()) {
            (adjusted.quantity, adjusted.starts_at, adjusted.ends_at) = values;
        }
        // Restrict the stored adjustment again, because a worker of 0.8.0 may have stored any
        // quantity.
        let adjusted = self.allowed_adjustment(adjusted);
        let mut others = shown.differences(self.details);
        let unadjusted = shown.differences(&adjusted);
        others.retain(|field| *field != "note");
        let context = self.attempt.context(self.request);
        // Compare the fields that we did not change too. A manager may approve a new quantity for
        // another hour, or a move for fewer people.
        let set = context.fields_to_set(self.details);
        let end_follows =
            set.contains(&"starts_at") && !self.attempt.settler.raw_adapter().properties().sets_end;
        let is_altered = |field: &&str| {
            unadjusted.contains(field)
                && (set.contains(field) || !(*field == "ends_at" && end_follows))
        };
        match context.compare(shown) {
            ValuesComparison::Requested if others.iter().any(is_altered) => ValuesComparison::Other,
            ValuesComparison::Other
                if stored.is_some() && !others.iter().any(|it| unadjusted.contains(it)) =>
            {
                ValuesComparison::Requested
            }
            shows => shows,
        }
    }

    /// Returns the key's row in `waiting_key` for this active booking, and builds one if there is
    /// none.
    fn approval_row_for(&self, booking: &Booking) -> Model {
        let booking_id = booking.booking_id.clone();
        match self.attempt.approval.as_deref().cloned() {
            Some(row) if is_same_id(&row.booking_id, &booking_id) => row,
            // The booking has a new id that no response has named, so clear `answered_until_ms`.
            // Keep `withdrawn_at_ms`, because a lagging search may show the cancelled booking
            // again.
            Some(row) => Model { booking_id, answered_until_ms: None, ..row },
            None => {
                let since_ms = self.attempt.now_ms();
                let old_start =
                    self.attempt.before.as_ref().and_then(|before| before.details.starts_at);
                let start = self.details.starts_at.into_iter().chain(old_start).min();
                Model {
                    digest: self.attempt.record.digest.as_bytes().to_vec(),
                    reference: self.attempt.record.reference.clone(),
                    booking_id,
                    since_ms,
                    slow_from_ms: since_ms + FAST_POLLING_FOR_MS,
                    list_at_ms: approval_policy::escalate_at_ms(
                        since_ms,
                        start.map(|start| start.micros() / 1000),
                    ),
                    answered_until_ms: None,
                    absent_since_ms: None,
                    withdrawn_at_ms: None,
                    refused_wish_ms: None,
                    adjusted: None,
                }
            }
        }
    }

    fn facts(&self, stamp: LookupStamp) -> ApprovalFacts {
        let is_change = self.attempt.before.is_some();
        let writes = self.attempt.write_history(self.request);
        ApprovalFacts { is_change, is_unwanted: false, writes, stamp }
    }

    /// Cancels the booking that a call has just shown. It commits `withdrawn_at_ms` first, so after
    /// a crash or a lost response no worker confirms a booking that we may have cancelled.
    async fn withdraw(
        &mut self,
        mut row: Model,
        requested_at_ms: Option<i64>,
    ) -> ControlFlow<ApprovalOutcome, NextLookup> {
        let Some(slot) = self.attempt.wait_for_slot(CallKind::Send).await else {
            return Break(ApprovalOutcome::Waits);
        };
        let now_ms = self.attempt.now_ms();
        self.store(Model { withdrawn_at_ms: Some(now_ms), ..row.clone() }).await?;
        if !self.attempt.begin_send().await {
            self.store(row).await?;
            return Break(ApprovalOutcome::Waits);
        }
        // Use a new idempotency key for each withdrawal. The reference is in use already, and a
        // reused key could replay an earlier refusal.
        let key = uuid::Uuid::now_v7().to_string();
        let facts = ApprovalFacts { is_unwanted: true, ..self.facts(LookupStamp::at(now_ms)) };
        match self.attempt.cancel(slot, self.request, &key).await.0 {
            WriteReply::Done { result, .. } if !result.was_absent => {
                if facts.after_cancelled() == ApprovalStep::EndWithdrawn {
                    return Break(ApprovalOutcome::Withdrawn);
                }
                row.withdrawn_at_ms = Some(self.attempt.now_ms());
                self.attempt.set_obstacle(None).await;
            }
            WriteReply::Unknown(_) => row.withdrawn_at_ms = Some(now_ms),
            WriteReply::Refused(_) if facts.no_call_in_flight() => {
                row.refused_wish_ms = requested_at_ms
            }
            WriteReply::NoEffect(why) => self.attempt.log_inconclusive(EntryKind::Cancel, &why),
            _ => {}
        }
        // After a refusal, look again immediately, because the booking may just have been approved
        // or declined.
        let is_refused = row.refused_wish_ms == requested_at_ms;
        self.store(row).await?;
        Continue(if is_refused { NextLookup::Immediately } else { NextLookup::AfterPause })
    }

    async fn store(&mut self, row: Model) -> ControlFlow<ApprovalOutcome> {
        self.store_row(row, CallsAnswered::Unknown).await
    }

    /// Stores the row and the time of the last call, unless both are stored already.
    async fn store_row(
        &mut self,
        row: Model,
        calls: CallsAnswered,
    ) -> ControlFlow<ApprovalOutcome> {
        // Write even an unchanged row if the key has a failure time, to clear it. A worker of an
        // earlier release may have set it.
        let was_at_risk = self.attempt.marks.first_failure_ms_ago.take().is_some();
        if !was_at_risk
            && self.attempt.last_sent_ms_ago().is_none()
            && self.attempt.approval.as_deref() == Some(&row)
        {
            return Continue(());
        }
        let keys = self.attempt.settler.keys();
        let ago = || self.attempt.shown_call_ms_ago();
        let store = || keys.store_approval_row(&self.attempt.lease, row.clone(), ago(), calls);
        match self.attempt.retry_statement(store).await.ok_or(DatabaseFailed) {
            Ok(Some((row, maybe_sent_until_ms))) => {
                self.attempt.mark_call_time_stored(maybe_sent_until_ms);
                self.attempt.approval = Some(Box::new(row));
                self.attempt.accepted.record_pending_approval();
                Continue(())
            }
            Ok(None) => Break(ApprovalOutcome::NotStored(Outcome::LeaseLost)),
            Err(DatabaseFailed) => Break(ApprovalOutcome::NotStored(Outcome::Pending)),
        }
    }
}
