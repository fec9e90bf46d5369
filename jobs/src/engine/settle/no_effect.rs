//! Carries out what `accepted_policy.rs` decides after a call that has had no effect: the worker undoes
//! its claim, waits for another slot, or stops.

use std::time::Duration;

use entity::key::Operation;
use entity::lifecycle::{Transition, UnsentMark};
use tokio::time::sleep;

use super::acceptance::AcceptanceDecision;
use super::accepted_policy::{AfterNoEffect, RetryContext};
use super::attempt::Attempt;
use super::outcome::Outcome;
use super::policy::{self, Trigger};
use super::recovery_permits::RecoveryPermits;
use super::store;
use crate::booking::adapter::Fault;
use crate::limiter::CallKind;

impl Attempt<'_> {
    pub(super) fn record_failed_call(&mut self, why: &Fault) {
        self.accepted.record_failed_call(why, self.now_ms());
    }

    /// Records that the request no longer fails, because the booking system has it and may take days
    /// to decide.
    pub(super) async fn clear_failure(&mut self) {
        if self.accepted.clear_failure() {
            self.retry_statement(|| self.settler.keys().clear_first_failure(&self.lease)).await;
        }
    }

    /// Handles a call without an effect, if no earlier call has an unknown outcome. Returns the
    /// attempt's outcome, or `None` if the worker should go on: it calls again, or gives up.
    pub(super) async fn after_no_effect(&mut self, why: Fault) -> Option<Outcome> {
        self.record_failed_call(&why);
        self.accepted.record_no_effect();
        self.accepted.freeze_acceptance();
        match self.retry_context().after_no_effect() {
            step @ (AfterNoEffect::Unclaim | AfterNoEffect::Release) => {
                return Some(self.undo_claim_or_leave_to_job(step, why).await);
            }
            AfterNoEffect::Stop if self.must_give_up() => return None,
            AfterNoEffect::Stop => return Some(self.stop().await),
            AfterNoEffect::MarkAndEnqueue => {
                let marked = self.write_unsent_mark(UnsentMark::NotSent(self.unsent_facts())).await;
                if marked != Some(Transition::Applied) {
                    return Some(store::outcome_if_stored(marked, Outcome::Pending));
                }
            }
            AfterNoEffect::Enqueue => {}
        }
        // Only a 429 leads here, so the circuit breaker delays the next call.
        if self.trigger == Trigger::Request {
            let pause = sleep(Duration::from_millis(policy::pause_ms(1, self.pauses)));
            self.pauses += 1;
            self.settler.accepted_state().stopping.run_until_cancelled(pause).await;
            self.place = Some(self.enqueue(CallKind::Send));
        }
        None
    }

    /// Unclaims or releases the key. If that fails, a duplicate may have got a 202, so the worker
    /// treats the request as accepted. If the lease was lost instead, the following statements change
    /// nothing.
    async fn undo_claim_or_leave_to_job(&mut self, step: AfterNoEffect, why: Fault) -> Outcome {
        let keeps_key =
            step == AfterNoEffect::Release && self.record.operation == Operation::Create;
        let outcome = self.undo_claim(keeps_key, why).await;
        if outcome != Outcome::LeaseLost {
            return outcome;
        }
        self.accepted.acceptance = AcceptanceDecision::default();
        self.accepted.acceptance.accept();
        self.stop().await
    }

    /// Collects the facts for `accepted_policy.rs`. If the key may be deleted, call
    /// [`super::accepted::AcceptedRequest::freeze_acceptance`] first.
    pub(super) fn retry_context(&self) -> RetryContext {
        let got_429 = self.accepted.last_fault().is_some_and(Fault::is_429);
        let has_time = self.trigger == Trigger::Request
            || self.accepted.permits.as_deref().is_some_and(RecoveryPermits::is_before_deadline);
        RetryContext {
            origin: self.origin,
            trigger: self.trigger,
            effects: self.accepted.effects(),
            has_202: self.accepted.acceptance.is_accepted(),
            is_overdue: self.is_overdue(),
            may_wait: got_429 && has_time,
        }
    }
}
