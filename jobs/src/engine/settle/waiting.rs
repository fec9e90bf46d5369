//! Works on a key whose request the booking system has, and about which it still decides. Only
//! lookups go out, and the cancellation if somebody withdraws the request.
//!
//! `waiting_policy.rs` decides, and this file carries the decisions out.

use std::ops::ControlFlow::{self, Break, Continue};
use std::sync::Arc;

use entity::key::{Obstacle, Operation};
use entity::tables::reservation::Details;
use entity::tables::waiting_key::Model;

use super::Outcome;
use super::attempt::Attempt;
use super::policy::Situation;
use super::waiting_policy::{self, Next, QUICK_FOR_MS, Seen, Waiting, Withdrawn};
use crate::booking::adapter::{Applied, Lookup, Sent};
use crate::booking::{Booking, Refusal, Shows, is_same_id};
use crate::gate::{CallResult as _, Kind};
use crate::process::boot_clock::BootInstant;

/// How an attempt leaves a waiting key.
pub(super) enum Left {
    Ended(Outcome),
    /// The booking system has made a hold of it, which waits for our confirmation.
    Held,
    /// Nothing is decided yet.
    Waits,
}

/// Whether to look again without a pause.
type Again = bool;

impl Attempt<'_> {
    /// Whether lookups can tell what the booking system has decided.
    pub(super) fn awaits_decisions(&self) -> bool {
        self.record.operation != Operation::Cancel
            && (self.settings().capabilities.lookup || self.waiting.is_some())
    }

    /// Whether the response to every send has named the pending booking.
    pub(super) fn is_answered(&self) -> bool {
        let answered_until_ms = self.waiting.as_ref().and_then(|row| row.answered_until_ms);
        self.last_sent.is_none()
            && answered_until_ms.is_some_and(|at| Some(at) == self.record.maybe_sent_until_ms)
    }

    /// The response to the send that `began` has shown the booking as pending, or has left that to
    /// a lookup. `before` is the situation of that moment.
    pub(super) async fn wait_after_response(
        &mut self,
        details: &Details,
        (booking, is_shown): (Booking, bool),
        (began, before): (BootInstant, &Situation),
    ) -> Left {
        self.last_sent = Some(self.latest_send(began));
        let row = self.row_for(&booking, details);
        match self.note_waiting(row, before.refusal_is_trusted(self.timing())).await {
            Break(left) => left,
            Continue(()) => self.wait(details, is_shown.then_some(booking)).await,
        }
    }

    /// Looks the booking up until it is decided or the attempt has to stop. A call may just have
    /// shown it as `pending`.
    pub(super) async fn wait(&mut self, details: &Details, mut pending: Option<Booking>) -> Left {
        if self.situation().may_unclaim() {
            // A backup does not know of the send, or an operator has released the key.
            self.last_sent = Some(BootInstant::now());
        }
        loop {
            let (began, found) = match pending.take() {
                Some(booking) => (self.situation(), Lookup::Pending(booking)),
                None => match self.turn(Kind::Lookup).await {
                    Some(turn) => (
                        self.situation(),
                        self.look_up_after_quiet(turn, self.quiet_for_ms()).await,
                    ),
                    None => {
                        self.list_old_wish(details).await;
                        return Left::Waits;
                    }
                },
            };
            match self.act_on(found, &began, details).await {
                Break(left) => return left,
                Continue(false) if !self.pause().await => return Left::Waits,
                Continue(_) => {}
            }
        }
    }

    /// The result of a lookup is as old as the situation in which it `began`.
    async fn act_on(
        &mut self,
        found: Lookup,
        began: &Situation,
        details: &Details,
    ) -> ControlFlow<Left, Again> {
        let is_held = found == Lookup::Held;
        let Some((seen, booking)) = self.read(found, details) else {
            self.list_old_wish(details).await;
            return Continue(false);
        };
        let is_late = began.refusal_is_trusted(self.timing());
        let is_predecessor = seen.may_be_predecessor(self.before.is_some(), is_late);
        let shown = booking.as_ref().filter(|_| !is_predecessor);
        let row = shown.map(|booking| self.row_for(booking, details));
        let Some(mut row) = row.or_else(|| self.waiting.as_deref().cloned()) else {
            return Break(Left::Waits);
        };
        // A wish that is committed after this read finds the key waiting, or its booking confirmed.
        if self.waiting.is_none() {
            self.note_waiting(row.clone(), false).await?;
        }
        let Some(wish) = self.wished_at_ms(details).await else { return Break(Left::Waits) };
        let wish = wish.filter(|at| Some(*at) > row.refused_wish_ms);
        let facts = self.facts(&row, began, wish.is_some());
        let next = facts.after(seen);
        if is_held && wish.is_none() && facts.withdrawn == Withdrawn::No {
            return Break(Left::Held);
        }
        if let Some(outcome) = self.end_by(next, booking, details).await {
            return Break(Left::Ended(outcome));
        }

        let now_ms = self.now_ms();
        let is_missing = seen == Seen::Absent && facts.withdrawn == Withdrawn::No;
        row.absent_since_ms = is_missing.then(|| row.absent_since_ms.unwrap_or(now_ms));
        row.slow_from_ms = row.slow_from_ms.max(wish.map_or(0, |at| at + QUICK_FOR_MS));
        if facts.withdrawn == Withdrawn::Earlier && !matches!(seen, Seen::Ended | Seen::Absent) {
            row.withdrawn_at_ms = None;
        }
        let is_long = |since: Option<i64>, ms| since.is_some_and(|since| now_ms - since >= ms);
        let obstacle = match next {
            Next::AskPerson => Some(Obstacle::OtherValues),
            Next::Withdraw => is_long(wish, QUICK_FOR_MS).then_some(Obstacle::NotWithdrawn),
            _ => is_long(row.absent_since_ms, self.timing().absent_after_ms)
                .then_some(Obstacle::Vanished),
        };
        self.note_waiting(row.clone(), false).await?;
        self.set_obstacle(obstacle).await;
        match next {
            Next::Withdraw => self.withdraw(row, wish, details).await,
            _ => Continue(false),
        }
    }

    /// For how long no send can have arrived.
    fn quiet_for_ms(&self) -> i64 {
        // After the wait, the old values refuse a change. A copy from within the wait may still lag.
        let is_late_change =
            self.before.is_some() && self.situation().refusal_is_trusted(self.timing());
        match self.waiting.as_ref().filter(|_| self.is_answered() && !is_late_change) {
            Some(row) => self.now_ms() - row.since_ms,
            None => (self.situation().unknown_send_age_ms)
                .map_or(0, |age| age - self.timing().settles_after_ms()),
        }
    }

    /// Without a lookup, no cancellation goes out.
    async fn list_old_wish(&mut self, details: &Details) {
        let Some(refused_ms) = self.waiting.as_ref().map(|row| row.refused_wish_ms) else { return };
        let wish = self.wished_at_ms(details).await.flatten().filter(|at| Some(*at) > refused_ms);
        if wish.is_some_and(|at| self.now_ms() - at >= QUICK_FOR_MS) {
            self.set_obstacle(self.marks.obstacle.or(Some(Obstacle::NotWithdrawn))).await;
        }
    }

    /// `None`: the lookup was inconclusive.
    pub(super) fn read(&self, found: Lookup, details: &Details) -> Option<(Seen, Option<Booking>)> {
        Some(match found {
            Lookup::Pending(booking) => (Seen::Pending, Some(booking)),
            Lookup::Held => (Seen::Pending, None),
            Lookup::Found(booking) => {
                let context = self.context(Some(details), &|| true);
                // The search may still show the booking as it was before the last change, or the one
                // that this change has replaced.
                let has_id = |id: &str| is_same_id(id, &booking.booking_id);
                let is_replaced = self.before.as_ref().is_some_and(|old| has_id(&old.booking_id))
                    && self.waiting.as_ref().is_some_and(|row| !has_id(&row.booking_id));
                let may_lag = is_replaced
                    || (context.was_changed && context.is_recent && !self.is_answered());
                // A manager may approve a new quantity for another hour, or a move for fewer people.
                let set = context.members_to_set(details);
                let end_follows =
                    set.contains(&"starts_at") && !self.settler.booking().habits().sets_end;
                let is_altered =
                    booking.shown.differences(details).iter().any(|name| match *name {
                        "note" => false,
                        "ends_at" if end_follows => false,
                        _ => !set.contains(name),
                    });
                let seen = match context.compare(&booking.shown) {
                    Shows::Requested if is_altered => Seen::BookedOtherwise,
                    Shows::Requested if !may_lag => Seen::Booked,
                    Shows::Requested | Shows::Nothing => Seen::BookedUntold,
                    Shows::Old => Seen::BookedAsBefore,
                    Shows::Other => Seen::BookedOtherwise,
                };
                (seen, Some(booking))
            }
            Lookup::Declined => (Seen::Declined, None),
            Lookup::Refused(_) | Lookup::HoldCancelled | Lookup::Spent => (Seen::Ended, None),
            Lookup::NotFound => (Seen::Absent, None),
            Lookup::Unknown(why) => {
                self.log_unknown("look up", &why);
                return None;
            }
        })
    }

    /// The row of this key, once a call has shown that this booking stands.
    fn row_for(&self, booking: &Booking, details: &Details) -> Model {
        let booking_id = booking.booking_id.clone();
        match self.waiting.as_deref().cloned() {
            Some(row) if is_same_id(&row.booking_id, &booking_id) => row,
            // No response has named this booking, and nobody has cancelled it.
            Some(row) => {
                Model { booking_id, answered_until_ms: None, withdrawn_at_ms: None, ..row }
            }
            None => {
                let since_ms = self.now_ms();
                let old_start = self.before.as_ref().and_then(|before| before.details.starts_at);
                let start = details.starts_at.into_iter().chain(old_start).min();
                Model {
                    digest: self.record.digest.as_bytes().to_vec(),
                    reference: self.record.reference.clone(),
                    booking_id,
                    since_ms,
                    slow_from_ms: since_ms + QUICK_FOR_MS,
                    list_at_ms: waiting_policy::list_at_ms(
                        since_ms,
                        start.map(|start| start.micros() / 1000),
                    ),
                    answered_until_ms: None,
                    absent_since_ms: None,
                    withdrawn_at_ms: None,
                    refused_wish_ms: None,
                }
            }
        }
    }

    fn facts(&self, row: &Model, began: &Situation, is_unwanted: bool) -> Waiting {
        let lags_until_ms = row.withdrawn_at_ms.map(|at| at + self.timing().settles_after_ms());
        Waiting {
            is_change: self.before.is_some(),
            is_answered: self.is_answered() && row.answered_until_ms.is_some(),
            is_late: began.refusal_is_trusted(self.timing()),
            is_unwanted,
            withdrawn: match lags_until_ms {
                None => Withdrawn::No,
                Some(until) if self.now_ms() < until => Withdrawn::JustNow,
                Some(_) => Withdrawn::Earlier,
            },
        }
    }

    /// Stores the final response, if the step has one.
    async fn end_by(
        &mut self,
        next: Next,
        booking: Option<Booking>,
        details: &Details,
    ) -> Option<Outcome> {
        Some(match (next, self.before.clone()) {
            (Next::Wait | Next::AskPerson | Next::Withdraw, _) => return None,
            (Next::Confirm, None) => self.store_booking(details.clone(), booking?).await,
            (Next::Confirm, Some(before)) => {
                let applied = Applied::to(Some(booking?.booking_id));
                self.store_change(before, details.clone(), applied).await
            }
            (Next::Refuse, _) | (Next::LoseSlot, None) => self.reject(&Refusal::default()).await,
            (Next::LoseSlot, Some(before)) => self.lose_slot(&before, false).await,
            (Next::EndWithdrawn, None) => self.reject(&Refusal::withdrawn()).await,
            (Next::EndWithdrawn, Some(before)) => self.lose_slot(&before, true).await,
        })
    }

    /// Cancels the booking that a call has just shown. A crash before the note leaves a booking that
    /// has ended, or one that has vanished, which a person is told of.
    async fn withdraw(
        &mut self,
        mut row: Model,
        wish: Option<i64>,
        details: &Details,
    ) -> ControlFlow<Left, Again> {
        let Some(turn) = self.turn_to_send().await else { return Break(Left::Waits) };
        let (began, facts) = (BootInstant::now(), self.facts(&row, &self.situation(), true));
        match self.send_withdrawal(turn, details).await {
            Sent::Done { result, .. } if !result.was_absent => {
                if let Some(outcome) = self.end_by(facts.after_cancelled(), None, details).await {
                    return Break(Left::Ended(outcome));
                }
                row.withdrawn_at_ms = Some(self.now_ms());
                self.note_waiting(row, false).await?;
                self.set_obstacle(None).await;
                Continue(false)
            }
            // The booking may have been decided a moment ago, so a lookup follows.
            Sent::Refused(_) if facts.is_final() => {
                self.note_waiting(Model { refused_wish_ms: wish, ..row }, false).await?;
                Continue(true)
            }
            result => {
                if let Sent::Unknown(_) = result {
                    self.last_sent = Some(self.latest_send(began));
                }
                if let Some(why) = result.fault() {
                    self.log_unknown("cancel", why);
                }
                Continue(false)
            }
        }
    }

    /// Stores the row and the time of the last send, unless they are stored. With `is_answer`, the
    /// response to every send has named the booking.
    async fn note_waiting(&mut self, row: Model, is_answer: bool) -> ControlFlow<Left> {
        // A worker of an earlier release may have noted a failure since.
        let was_at_risk = self.marks.first_failure_ms_ago.take().is_some();
        if !was_at_risk && self.last_sent.is_none() && self.waiting.as_deref() == Some(&row) {
            return Continue(());
        }
        let (keys, sent) = (self.settler.keys(), self.last_sent);
        let ago = || sent.map(BootInstant::elapsed_ms);
        match self.repeat(|| keys.note_waiting(&self.lease, row.clone(), ago(), is_answer)).await {
            Some(Some((row, maybe_sent_until_ms))) => {
                // Writing the time of this send once more would void `answered_until_ms`.
                Arc::make_mut(&mut self.record).maybe_sent_until_ms = maybe_sent_until_ms;
                (self.waiting, self.last_sent) = (Some(Box::new(row)), None);
                self.promise.has_arrived();
                Continue(())
            }
            Some(None) => Break(Left::Ended(Outcome::LeaseLost)),
            None => Break(Left::Ended(Outcome::Pending)),
        }
    }

    /// When the release job looks again. `None`: the key does not wait.
    pub(super) fn next_look_in_ms(&self) -> Option<i64> {
        let (row, now_ms) = (self.waiting.as_ref()?, self.now_ms());
        let absent_for_ms = row.absent_since_ms.map(|since| now_ms - since);
        let (is_quick, situation) = (now_ms < row.slow_from_ms, self.situation());
        Some(waiting_policy::next_look_in_ms(is_quick, &situation, absent_for_ms, self.timing()))
    }
}
