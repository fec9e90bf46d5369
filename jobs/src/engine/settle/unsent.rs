//! Carries out what `accepted_policy.rs` decides about a request that has had no effect yet: marks
//! it as not sent, lets it wait for another turn, hands it to the release job, or gives it up.

use std::sync::Arc;
use std::time::Duration;

use entity::key::Operation;
use entity::lifecycle::{Mark, Origin, Transition};
use entity::tables::broken_promise;
use tokio::time::sleep;

use super::accepted::{Acceptance, LEAVE_FOR};
use super::accepted_policy::{AfterNoEffect, Effects, RetryContext, Stop, pause_after};
use super::attempt::Attempt;
use super::outcome::Outcome;
use super::policy::{self, Trigger};
use super::slots::{SHORT_PAUSE, Slots};
use super::{counts, store};
use crate::booking::adapter::Fault;
use crate::engine::representation;
use crate::gate::{Kind, Place, Priority, Turn};
use crate::process::boot_clock::{BootInstant, millis};

/// The job passes over the keys of a paused item, so they may be due sooner.
const LEAVE_PAUSED_FOR: Duration = Duration::from_millis(250);

impl Attempt<'_> {
    /// Takes the promise of an earlier attempt over.
    pub(super) fn inherit_promise(&mut self) {
        if self.origin == Origin::AfterRelease {
            return;
        }
        let (promises, retry_for) = (self.settler.promises(), self.settler.retry_for());
        let is_marked = self.marks.is_unsent && self.record.maybe_sent_until_ms.is_none();
        self.accepted.is_looked_up = promises.looked_up.take(&self.record.reference) && is_marked;
        // An earlier version wrote only the mark.
        if !self.marks.is_accepted && !is_marked {
            return;
        }
        let has_202 = self.accepted.acceptance.accept();
        let left_ms = self.marks.first_failure_ms_ago.map(|ago| millis(retry_for) - ago);
        self.accepted.give_up_at = left_ms.map(|ms| BootInstant::now().plus_ms(ms));
        // A marked key gets one try, however late it is.
        self.accepted.is_promised =
            is_marked || (has_202 && left_ms.unwrap_or(millis(retry_for)) > 0);
        if is_marked {
            (self.accepted.effects, self.accepted.may_be_marked) = (Effects::None, true);
            let age_ms = (self.record.now_ms - self.record.created_at_ms).unsigned_abs();
            let claimed = self.arrived.checked_sub(Duration::from_millis(age_ms));
            self.arrived = claimed.unwrap_or(self.arrived);
        }
    }

    /// Waits at this place for the turn. `None`: the process stops, the release job needs the
    /// slot, or the promise is given up.
    pub(super) async fn turn_of(&mut self, place: Place, kind: Kind) -> Option<Turn> {
        let is_marked = self.accepted.may_be_marked;
        tokio::select! {
            biased;
            () = self.settler.promises().hand_over.cancelled(), if is_marked => None,
            turn = place.turn() => turn,
            held_for = self.must_leave_slot(kind) => {
                self.accepted.has_left_short_pause = held_for <= SHORT_PAUSE;
                None
            }
            why = self.pause_lasts_too_long(), if is_marked && self.origin == Origin::First => {
                self.accepted.given_up_for = Some(why);
                None
            }
        }
    }

    async fn must_leave_slot(&self, kind: Kind) -> Duration {
        // A marked key is looked up only for its send.
        let needs = if self.accepted.may_be_marked { Kind::Send } else { kind };
        match self.accepted.slots.as_ref().filter(|_| !self.accepted.keeps_slot) {
            Some(slots) => slots.must_leave(&self.item(), needs).await,
            None => std::future::pending().await,
        }
    }

    /// Returns when a pause of the gate ends the promise. Only probes go out during a pause, so
    /// most requests never fail by themselves.
    async fn pause_lasts_too_long(&self) -> Fault {
        let (gate, lane) = (self.settler.gate(), self.lane(Kind::Send));
        loop {
            sleep(Duration::from_secs(1)).await;
            let Some(paused_for) = gate.paused_for(lane) else { continue };
            let paused_ms = millis(paused_for).min(self.started.elapsed_ms());
            self.settler.metrics().promise_is_paused(paused_ms);
            if paused_ms >= millis(self.settler.retry_for()) {
                return Fault::NoTurn { retry_after_s: gate.retry_after_s() };
            }
        }
    }

    /// Lines up for the next call. The first send of a marked key is a new request, whoever sends
    /// it: it keeps its order of arrival, and its failure counts towards a pause.
    pub(super) fn line_up(&self, kind: Kind) -> Place {
        let (gate, lane) = (self.settler.gate(), self.lane(kind));
        if kind == Kind::Lookup || !self.accepted.may_be_marked {
            return gate.line_up(lane, Priority::Settling);
        }
        let mut place = gate.line_up_since(lane, Priority::New, self.arrived);
        place.keep_through_stop();
        place
    }

    /// Commits "sending" if the key may be marked. Returns false if nothing may be sent: the key is
    /// lost or cancelled, its order is closed, or the database does not answer.
    pub(super) async fn remove_mark(&mut self) -> bool {
        if self.accepted.may_be_marked {
            if self.write_mark(Mark::Sending).await != Some(Transition::Applied) {
                return false;
            }
            self.accepted.may_be_marked = false;
        }
        true
    }

    /// A call of this attempt has failed.
    pub(super) fn call_failed(&mut self, why: &Fault) {
        let end = BootInstant::now().plus_ms(millis(self.settler.retry_for()));
        let end = *self.accepted.give_up_at.get_or_insert(end);
        self.accepted.given_up_for = end.left().is_zero().then(|| why.clone());
        self.accepted.last_fault = Some(why.clone());
    }

    /// The booking system has the request and may decide for days, so an earlier failure puts the
    /// promise at risk no more.
    pub(super) async fn found_undecided(&mut self) {
        if self.accepted.is_failing() && self.accepted.give_up_at.take().is_some() {
            self.repeat(|| self.settler.keys().forget_failure(&self.lease)).await;
        }
    }

    /// Acts on a send without an effect, when no earlier one may have had any. Returns the outcome
    /// of the attempt, or `None` if it has lined up again.
    pub(super) async fn after_no_effect(&mut self, why: Fault) -> Option<Outcome> {
        self.call_failed(&why);
        self.accepted.sent_nothing();
        self.accepted.decide_202();
        match self.retry_context().after_no_effect(&why) {
            AfterNoEffect::Unclaim => return Some(self.unclaim_or_leave_to_job(why).await),
            AfterNoEffect::Stop => return Some(self.stop().await),
            AfterNoEffect::MarkAndLineUp => {
                self.accepted.may_be_marked = true;
                let mark = Mark::NotSent { has_failed: true, leave_for_ms: None };
                let marked = self.write_mark(mark).await;
                if marked != Some(Transition::Applied) {
                    return Some(store::ended(marked, Outcome::Pending));
                }
            }
            AfterNoEffect::LineUp => {}
        }
        if self.trigger != Trigger::Request {
            // It got 429, so the gate holds its next turn back.
            return None;
        }
        // The gate does not hold the queue back for every kind of failure.
        let usual = Duration::from_millis(policy::pause_ms(1, self.pauses));
        let pause = sleep(self.own_pause().unwrap_or(usual));
        self.pauses += 1;
        self.settler.promises().hand_over.run_until_cancelled(pause).await;
        self.place = Some(self.line_up(Kind::Send));
        None
    }

    /// The pause after the last call, if the gate makes none for its fault.
    fn own_pause(&self) -> Option<Duration> {
        let (fault, left) = (self.accepted.last_fault.as_ref()?, self.accepted.give_up_at?.left());
        let pause = pause_after(fault, self.settler.retry_for().saturating_sub(left))?;
        Some(pause.mul_f64(rand::random_range(1.0..1.25)).min(left))
    }

    /// If a key whose caller has no 202 cannot be unclaimed, a duplicate has got one, or the lease
    /// is lost. In the second case, the statements that follow change nothing either.
    async fn unclaim_or_leave_to_job(&mut self, why: Fault) -> Outcome {
        let outcome = self.unclaim(why.clone()).await;
        if outcome != Outcome::LeaseLost || self.accepted.decide_202() {
            return outcome;
        }
        self.accepted.acceptance = Acceptance(Arc::new(true.into()));
        match self.retry_context().after_no_effect(&why) {
            AfterNoEffect::Unclaim => self.unclaim(why).await,
            // The heartbeat has ended, so this worker cannot wait for another turn.
            AfterNoEffect::Stop | AfterNoEffect::MarkAndLineUp | AfterNoEffect::LineUp => {
                self.stop().await
            }
        }
    }

    /// Ends an attempt that has sent nothing although its caller has a 202, and leaves the key to
    /// the release job. `None`: the usual rules apply.
    pub(super) async fn stop_unsent(&mut self) -> Option<Outcome> {
        self.accepted.decide_202();
        match self.retry_context().stop() {
            Stop::AsUsual => {
                if self.accepted.is_failing() && self.record.operation == Operation::Create {
                    self.repeat(|| self.settler.keys().store_failure(&self.lease)).await;
                }
                None
            }
            Stop::Unclaim => {
                let why = self.accepted.given_up_for.take()?;
                Some(self.unclaim(why).await)
            }
            Stop::HandOver => Some(self.hand_over().await),
        }
    }

    /// Call [`super::accepted::AcceptedRequest::decide_202`] first if the key may be given up.
    pub(super) fn retry_context(&self) -> RetryContext {
        let got_429 = self.accepted.last_fault.as_ref().is_some_and(Fault::is_429);
        RetryContext {
            origin: self.origin,
            trigger: self.trigger,
            effects: self.accepted.effects,
            has_202: self.accepted.acceptance.is_accepted(),
            is_overdue: self.accepted.given_up_for.is_some(),
            may_wait: got_429 && self.accepted.slots.as_deref().is_some_and(Slots::has_time),
        }
    }

    async fn hand_over(&mut self) -> Outcome {
        let item = self.item();
        let is_paused = self.accepted.slots.as_ref().is_some_and(|slots| slots.leaves(&item));
        if is_paused {
            self.repeat(|| self.settler.keys().store_item(&self.lease, &item.1)).await;
        }
        if self.accepted.is_looked_up {
            self.settler.promises().looked_up.remember(&self.record.reference);
        }
        self.live_lease.close();
        let has_failed = self.accepted.give_up_at.is_some();
        // A process that stops may be replaced by one with a new token.
        let own_pause = self.own_pause().filter(|_| self.trigger != Trigger::Request);
        let leave_for = own_pause.unwrap_or(if is_paused { LEAVE_PAUSED_FOR } else { LEAVE_FOR });
        let mark = Mark::NotSent { has_failed, leave_for_ms: Some(millis(leave_for)) };
        store::ended(self.write_mark(mark).await, Outcome::Pending)
    }

    /// Follows the statement that gives a key up, which also stores a broken promise. Its row
    /// tells, because a statement whose acknowledgement was lost looks like a lost lease.
    pub(super) async fn tell_if_broken(&self, outcome: &Outcome) {
        let is_open = || broken_promise::is_open_for(self.settler.keys().db(), &self.record);
        if self.accepted.decide_202() && self.repeat(is_open).await == Some(true) {
            let details = representation::stored_details(&self.record).ok();
            self.settler.metrics().promise_broken();
            self.settler.counts().add(counts::BROKEN_PROMISES);
            tracing::warn!(
                target: "jobs::engine::settle::promise",
                account = %self.record.account,
                operation = self.record.operation.as_str(),
                reference = %self.record.reference,
                client_reference = details.and_then(|details| details.client_reference),
                outcome = outcome.name(),
                "gave up a request that got a 202; its caller must send it again"
            );
        }
    }

    async fn write_mark(&mut self, mark: Mark) -> Option<Transition> {
        self.accepted.version += 1;
        self.repeat(|| self.settler.keys().mark(&self.lease, self.accepted.version, mark)).await
    }
}
