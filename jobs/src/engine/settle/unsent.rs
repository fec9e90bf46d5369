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

/// The delay for a key behind an open circuit breaker. It can be short, because the job skips that
/// item while the breaker blocks it.
const LEAVE_PAUSED_FOR: Duration = Duration::from_millis(250);

impl Attempt<'_> {
    /// Restores the state of an accepted request from the marks of earlier attempts.
    pub(super) fn inherit_promise(&mut self) {
        if self.origin == Origin::AfterRelease {
            return;
        }
        let promises = self.settler.promises();
        let retry_for = self.settler.retry_for();
        let is_marked = self.marks.is_unsent && self.record.maybe_sent_until_ms.is_none();
        self.accepted.is_looked_up = promises.looked_up.take(&self.record.reference) && is_marked;
        // The mark *not sent* implies a 202, because an earlier release did not store
        // `accepted_at_ms`.
        if !self.marks.is_accepted && !is_marked {
            return;
        }
        let has_202 = self.accepted.acceptance.accept();
        let left_ms = self.marks.first_failure_ms_ago.map(|ago| millis(retry_for) - ago);
        self.accepted.give_up_at = left_ms.map(|ms| BootInstant::now().plus_ms(ms));
        // A key that is marked as not sent gets one more call even after `RETRY_ACCEPTED_FOR`.
        self.accepted.is_promised =
            is_marked || (has_202 && left_ms.unwrap_or(millis(retry_for)) > 0);
        if is_marked {
            self.accepted.effects = Effects::None;
            self.accepted.may_be_marked = true;
            let age_ms = (self.record.now_ms - self.record.created_at_ms).unsigned_abs();
            let claimed = self.arrived.checked_sub(Duration::from_millis(age_ms));
            self.arrived = claimed.unwrap_or(self.arrived);
        }
    }

    /// Waits until `place` gets its slot. Returns `None` if the process shuts down, the release job
    /// needs the permit back, or the accepted request is given up.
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
        // For an unsent key, check the breaker for writes even before a lookup, because the lookup
        // only prepares the write.
        let needs = if self.accepted.may_be_marked { Kind::Send } else { kind };
        match &self.accepted.slots {
            Some(slots) if !self.accepted.keeps_slot => slots.must_leave(&self.item(), needs).await,
            Some(_) | None => std::future::pending().await,
        }
    }

    /// Completes once the circuit breaker has blocked this request for `RETRY_ACCEPTED_FOR`. A
    /// blocked request makes no call, so no failure of its own would ever end it.
    async fn pause_lasts_too_long(&self) -> Fault {
        let gate = self.settler.gate();
        let lane = self.lane(Kind::Send);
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

    /// Queues for the next call. The booking call of an unsent key counts as a new request: it
    /// keeps its order of arrival, and its failure can open a circuit breaker.
    pub(super) fn line_up(&self, kind: Kind) -> Place {
        let gate = self.settler.gate();
        let lane = self.lane(kind);
        if kind == Kind::Lookup || !self.accepted.may_be_marked {
            return gate.line_up(lane, Priority::Settling);
        }
        let mut place = gate.line_up_since(lane, Priority::New, self.arrived);
        place.keep_through_stop();
        place
    }

    /// Removes the mark *not sent*, if the key may have it. Returns false if nothing may be sent:
    /// the lease is lost, the request or its order is cancelled, or the database is unavailable.
    pub(super) async fn remove_mark(&mut self) -> bool {
        if self.accepted.may_be_marked {
            if self.write_mark(Mark::Sending).await != Some(Transition::Applied) {
                return false;
            }
            self.accepted.may_be_marked = false;
        }
        true
    }

    /// Records a failed call. The first one starts `RETRY_ACCEPTED_FOR`.
    pub(super) fn call_failed(&mut self, why: &Fault) {
        let end = BootInstant::now().plus_ms(millis(self.settler.retry_for()));
        let end = *self.accepted.give_up_at.get_or_insert(end);
        self.accepted.given_up_for = end.left().is_zero().then(|| why.clone());
        self.accepted.last_fault = Some(why.clone());
    }

    /// Stops `RETRY_ACCEPTED_FOR`, because the booking system has the request and may take days to
    /// decide.
    pub(super) async fn found_undecided(&mut self) {
        if self.accepted.is_failing() && self.accepted.give_up_at.take().is_some() {
            self.repeat(|| self.settler.keys().forget_failure(&self.lease)).await;
        }
    }

    /// Handles a call without an effect, if no earlier call has an unknown outcome. Returns the
    /// attempt's outcome, or `None` if the worker should call again.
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
            // The release job gets here only after a 429, so the circuit breaker delays its next
            // call.
            return None;
        }
        // Pause before queueing again, because some failures open no circuit breaker.
        let usual = Duration::from_millis(policy::pause_ms(1, self.pauses));
        let pause = sleep(self.own_pause().unwrap_or(usual));
        self.pauses += 1;
        self.settler.promises().hand_over.run_until_cancelled(pause).await;
        self.place = Some(self.line_up(Kind::Send));
        None
    }

    /// Returns the pause after a failure that opens no circuit breaker, such as a 401.
    fn own_pause(&self) -> Option<Duration> {
        let fault = self.accepted.last_fault.as_ref()?;
        let left = self.accepted.give_up_at?.left();
        let pause = pause_after(fault, self.settler.retry_for().saturating_sub(left))?;
        Some(pause.mul_f64(rand::random_range(1.0..1.25)).min(left))
    }

    /// Unclaims the key. If that fails, a duplicate may have got a 202, so the worker treats the
    /// request as accepted. If the lease was lost instead, the following statements change nothing.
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

    /// Collects the facts for `accepted_policy.rs`. If the key may be given up, call
    /// [`super::accepted::AcceptedRequest::decide_202`] first.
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
        // Only the release job adds the longer pause. A request's worker hands over at shutdown,
        // and the next process may have working credentials.
        let own_pause = if self.trigger == Trigger::Request { None } else { self.own_pause() };
        let leave_for = own_pause.unwrap_or(if is_paused { LEAVE_PAUSED_FOR } else { LEAVE_FOR });
        let mark = Mark::NotSent { has_failed, leave_for_ms: Some(millis(leave_for)) };
        store::ended(self.write_mark(mark).await, Outcome::Pending)
    }

    /// Logs and counts an accepted request if the last statement gave it up. It reads
    /// `broken_promise` to find out, because a lost acknowledgement looks like a lost lease.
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
