//! Works on a key whose request the booking system has, and about which it still decides. Only
//! lookups go out, and the cancellation if somebody withdraws the request.
//!
//! `approval_policy.rs` decides, and this file carries the decisions out.

use std::ops::ControlFlow::{self, Break, Continue};

use entity::key::Obstacle;
use entity::tables::reservation::Details;
use entity::tables::waiting_key::Model;

use super::approval_policy::{self, Next, QUICK_FOR_MS, Seen, Waiting, Withdrawn};
use super::attempt::Attempt;
use super::calls::{Request, Write};
use super::outcome::Outcome;
use super::policy::Situation;
use super::wanted;
use crate::booking::adapter::{Lookup, Sent};
use crate::booking::{Booking, Shows, is_same_id};
use crate::gate::Kind;
use crate::process::boot_clock::BootInstant;

/// How the wait for an approval ends. The creation or the change stores the response.
pub(super) enum ApprovalOutcome {
    Approved(Booking),
    Refused,
    /// The change is refused, and the old booking is gone too.
    Lost,
    Withdrawn,
    /// The booking system has made a hold of it, which waits for our confirmation.
    Held,
    /// Nothing is decided yet.
    Waits,
    /// The lease is lost, or the database does not answer.
    NotStored(Outcome),
}

/// Whether to look again without a pause.
type Again = bool;

pub(super) struct Approval<'a, 'b> {
    attempt: &'b mut Attempt<'a>,
    request: Request<'b>,
    details: &'b Details,
}

impl<'a, 'b> Approval<'a, 'b> {
    pub(super) fn new(
        attempt: &'b mut Attempt<'a>,
        request: Request<'b>,
        details: &'b Details,
    ) -> Self {
        Self { attempt, request, details }
    }

    /// Looks the booking up until it is decided or the attempt has to stop. A lookup or the
    /// `response` to a write may just have named the `pending` booking. The flag is `is_shown` of
    /// [`Sent::Pending`].
    pub(super) async fn wait(
        mut self,
        mut pending: Option<Booking>,
        response: Option<(&Write, bool)>,
    ) -> ApprovalOutcome {
        if let (Some(booking), Some((write, is_shown))) = (&pending, response) {
            let is_answer = write.before.refusal_is_trusted(self.attempt.timing());
            if let Break(outcome) = self.store(self.row_for(booking), is_answer).await {
                return outcome;
            }
            pending = pending.filter(|_| is_shown);
        }
        if self.attempt.situation().may_unclaim() {
            // A backup does not know of the send, or an operator has released the key.
            self.attempt.record_call(BootInstant::now());
        }
        loop {
            let (began, found) = match pending.take() {
                Some(booking) => (self.attempt.situation(), Lookup::Pending(booking)),
                None => match self.attempt.turn(Kind::Lookup).await {
                    Some(turn) => (
                        self.attempt.situation(),
                        self.attempt.look_up(turn, self.request, self.quiet_for_ms()).await,
                    ),
                    None => {
                        self.list_old_wish().await;
                        return ApprovalOutcome::Waits;
                    }
                },
            };
            match self.act_on(found, &began).await {
                Break(left) => return left,
                Continue(false) if !self.attempt.pause().await => return ApprovalOutcome::Waits,
                Continue(_) => {}
            }
        }
    }

    /// The result of a lookup is as old as the situation in which it `began`.
    async fn act_on(
        &mut self,
        found: Lookup,
        began: &Situation,
    ) -> ControlFlow<ApprovalOutcome, Again> {
        let is_held = found == Lookup::Held;
        let Some((seen, booking)) = self.read(found) else {
            self.list_old_wish().await;
            return Continue(false);
        };
        let is_late = began.refusal_is_trusted(self.attempt.timing());
        let is_predecessor = seen.may_be_predecessor(self.attempt.before.is_some(), is_late);
        let shown = booking.as_ref().filter(|_| !is_predecessor);
        let row = shown.map(|booking| self.row_for(booking));
        let Some(mut row) = row.or_else(|| self.attempt.waiting.as_deref().cloned()) else {
            return Break(ApprovalOutcome::Waits);
        };
        // A wish that is committed after this read finds the key waiting, or its booking confirmed.
        if self.attempt.waiting.is_none() {
            self.store(row.clone(), false).await?;
        }
        let Some(wish) = wanted::withdrawal_requested_at_ms(self.attempt, self.details).await
        else {
            return Break(ApprovalOutcome::Waits);
        };
        let wish = wish.filter(|at| Some(*at) > row.refused_wish_ms);
        let facts = self.facts(&row, began, wish.is_some());
        let next = facts.after(seen);
        if is_held && wish.is_none() && facts.withdrawn == Withdrawn::No {
            return Break(ApprovalOutcome::Held);
        }
        match (next, booking) {
            (Next::Confirm, Some(booking)) => return Break(ApprovalOutcome::Approved(booking)),
            (Next::Refuse, _) => return Break(ApprovalOutcome::Refused),
            (Next::LoseSlot, _) => return Break(ApprovalOutcome::Lost),
            (Next::EndWithdrawn, _) => return Break(ApprovalOutcome::Withdrawn),
            (Next::Confirm | Next::Wait | Next::AskPerson | Next::Withdraw, _) => {}
        }

        let now_ms = self.attempt.now_ms();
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
            _ => is_long(row.absent_since_ms, self.attempt.timing().absent_after_ms)
                .then_some(Obstacle::Vanished),
        };
        self.store(row.clone(), false).await?;
        self.attempt.set_obstacle(obstacle).await;
        match next {
            Next::Withdraw => self.withdraw(row, wish).await,
            _ => Continue(false),
        }
    }

    /// For how long no send can have arrived.
    fn quiet_for_ms(&self) -> i64 {
        // After the wait, the old values refuse a change. A copy from within the wait may still lag.
        let is_late_change = self.attempt.before.is_some()
            && self.attempt.situation().refusal_is_trusted(self.attempt.timing());
        match self
            .attempt
            .waiting
            .as_ref()
            .filter(|_| self.attempt.is_answered() && !is_late_change)
        {
            Some(row) => self.attempt.now_ms() - row.since_ms,
            None => (self.attempt.situation().unknown_send_age_ms)
                .map_or(0, |age| age - self.attempt.timing().settles_after_ms()),
        }
    }

    /// Without a lookup, no cancellation goes out.
    async fn list_old_wish(&mut self) {
        let Some(refused_ms) = self.attempt.waiting.as_ref().map(|row| row.refused_wish_ms) else {
            return;
        };
        let wish = wanted::withdrawal_requested_at_ms(self.attempt, self.details)
            .await
            .flatten()
            .filter(|at| Some(*at) > refused_ms);
        if wish.is_some_and(|at| self.attempt.now_ms() - at >= QUICK_FOR_MS) {
            self.attempt
                .set_obstacle(self.attempt.marks.obstacle.or(Some(Obstacle::NotWithdrawn)))
                .await;
        }
    }

    /// `None`: the lookup was inconclusive.
    pub(super) fn read(&self, found: Lookup) -> Option<(Seen, Option<Booking>)> {
        Some(match found {
            Lookup::Pending(booking) => (Seen::Pending, Some(booking)),
            Lookup::Held => (Seen::Pending, None),
            Lookup::Found(booking) => {
                let context = self.attempt.context(self.request);
                // The search may still show the booking as it was before the last change, or the one
                // that this change has replaced.
                let has_id = |id: &str| is_same_id(id, &booking.booking_id);
                let is_replaced = self
                    .attempt
                    .before
                    .as_ref()
                    .is_some_and(|old| has_id(&old.booking_id))
                    && self.attempt.waiting.as_ref().is_some_and(|row| !has_id(&row.booking_id));
                let may_lag = is_replaced
                    || (context.was_changed && context.is_recent && !self.attempt.is_answered());
                // A manager may approve a new quantity for another hour, or a move for fewer people.
                let set = context.members_to_set(self.details);
                let end_follows =
                    set.contains(&"starts_at") && !self.attempt.settler.booking().habits().sets_end;
                let is_altered =
                    booking.shown.differences(self.details).iter().any(|name| match *name {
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
                self.attempt.log_unknown("look up", &why);
                return None;
            }
        })
    }

    /// The row of this key, once a call has shown that this booking stands.
    fn row_for(&self, booking: &Booking) -> Model {
        let booking_id = booking.booking_id.clone();
        match self.attempt.waiting.as_deref().cloned() {
            Some(row) if is_same_id(&row.booking_id, &booking_id) => row,
            // No response has named this booking, and nobody has cancelled it.
            Some(row) => {
                Model { booking_id, answered_until_ms: None, withdrawn_at_ms: None, ..row }
            }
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
                    slow_from_ms: since_ms + QUICK_FOR_MS,
                    list_at_ms: approval_policy::list_at_ms(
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
        let lags_until_ms =
            row.withdrawn_at_ms.map(|at| at + self.attempt.timing().settles_after_ms());
        Waiting {
            is_change: self.attempt.before.is_some(),
            is_answered: self.attempt.is_answered() && row.answered_until_ms.is_some(),
            is_late: began.refusal_is_trusted(self.attempt.timing()),
            is_unwanted,
            withdrawn: match lags_until_ms {
                None => Withdrawn::No,
                Some(until) if self.attempt.now_ms() < until => Withdrawn::JustNow,
                Some(_) => Withdrawn::Earlier,
            },
        }
    }

    /// Cancels the booking that a call has just shown. A crash before the note leaves a booking that
    /// has ended, or one that has vanished, which a person is told of.
    async fn withdraw(
        &mut self,
        mut row: Model,
        wish: Option<i64>,
    ) -> ControlFlow<ApprovalOutcome, Again> {
        let Some(turn) = self.attempt.turn_to_send().await else {
            return Break(ApprovalOutcome::Waits);
        };
        let facts = self.facts(&row, &self.attempt.situation(), true);
        // The request has used the key's reference, and a stored refusal must not answer a later call.
        match self.attempt.cancel(turn, self.request, &uuid::Uuid::now_v7().to_string()).await.0 {
            Sent::Done { result, .. } if !result.was_absent => {
                if facts.after_cancelled() == Next::EndWithdrawn {
                    return Break(ApprovalOutcome::Withdrawn);
                }
                row.withdrawn_at_ms = Some(self.attempt.now_ms());
                self.store(row, false).await?;
                self.attempt.set_obstacle(None).await;
                Continue(false)
            }
            // The booking may have been decided a moment ago, so a lookup follows.
            Sent::Refused(_) if facts.is_final() => {
                self.store(Model { refused_wish_ms: wish, ..row }, false).await?;
                Continue(true)
            }
            result => {
                if let Sent::NoEffect(why) = &result {
                    self.attempt.log_unknown("cancel", why);
                }
                Continue(false)
            }
        }
    }

    /// Stores the row and the time of the last send, unless they are stored. With `is_answer`, the
    /// response to every send has named the booking.
    async fn store(&mut self, row: Model, is_answer: bool) -> ControlFlow<ApprovalOutcome> {
        // A worker of an earlier release may have noted a failure since.
        let was_at_risk = self.attempt.marks.first_failure_ms_ago.take().is_some();
        if !was_at_risk
            && self.attempt.last_sent_ms_ago().is_none()
            && self.attempt.waiting.as_deref() == Some(&row)
        {
            return Continue(());
        }
        let keys = self.attempt.settler.keys();
        let ago = || self.attempt.last_sent_ms_ago();
        match self
            .attempt
            .repeat(|| keys.note_waiting(&self.attempt.lease, row.clone(), ago(), is_answer))
            .await
        {
            Some(Some((row, maybe_sent_until_ms))) => {
                self.attempt.call_was_stored(maybe_sent_until_ms);
                self.attempt.waiting = Some(Box::new(row));
                self.attempt.accepted.has_arrived();
                Continue(())
            }
            Some(None) => Break(ApprovalOutcome::NotStored(Outcome::LeaseLost)),
            None => Break(ApprovalOutcome::NotStored(Outcome::Pending)),
        }
    }
}
