//! Carries out what `accepted_policy.rs` decides about a request that has had no effect yet: marks
//! it as not sent, lets it wait for another slot, hands it to the release job, or gives it up.

use std::sync::Arc;
use std::time::Duration;

use entity::key::Operation;
use entity::lifecycle::{LeaseOrigin, Transition, UnsentMark};
use entity::tables::broken_promise;
use tokio::time::sleep;

use super::accepted::{AcceptanceDecision, RETAKE_DELAY};
use super::accepted_policy::{
    AfterNoEffect, PossibleEffects, RetryContext, StopAction, misconfiguration_backoff,
};
use super::attempt::Attempt;
use super::outcome::Outcome;
use super::policy::{self, Trigger};
use super::recovery_permits::{MAX_PROBE_WAIT, RecoveryPermits};
use super::{counts, store};
use crate::booking::adapter::Fault;
use crate::engine::representation;
use crate::limiter::{CallKind, Priority, QueuePlace, Slot};
use crate::process::boot_clock::{BootInstant, millis};

/// The delay for a key behind an open circuit breaker. It can be short, because the job skips that
/// item while the breaker blocks it.
const BLOCKED_RETAKE_DELAY: Duration = Duration::from_millis(250);

impl Attempt<'_> {
    /// Restores the state of an accepted request from what earlier attempts stored in its key.
    pub(super) fn restore_accepted_state(&mut self) {
        if self.origin == LeaseOrigin::AfterRelease {
            return;
        }
        let accepted_requests = self.settler.accepted_state();
        let retry_for = self.settings().retry_accepted_for;
        let is_marked = self.marks.is_unsent && self.record.maybe_sent_until_ms.is_none();
        self.accepted.is_looked_up =
            accepted_requests.looked_up.take(&self.record.reference) && is_marked;
        // The mark *not sent* implies a 202, because an earlier release did not store
        // `accepted_at_ms`.
        if !self.marks.is_accepted && !is_marked {
            return;
        }
        let has_202 = self.accepted.acceptance.accept();
        let left_ms = self.marks.first_failure_ms_ago.map(|ago| millis(retry_for) - ago);
        self.accepted.give_up_at = left_ms.map(|ms| BootInstant::now().plus_ms(ms));
        // A key that is marked as not sent gets one more call even after `RETRY_ACCEPTED_FOR`.
        self.accepted.may_send_unattended =
            is_marked || (has_202 && left_ms.unwrap_or(millis(retry_for)) > 0);
        if is_marked {
            self.accepted.effects = PossibleEffects::None;
            self.accepted.may_be_marked = true;
            let age_ms = (self.record.now_ms - self.record.created_at_ms).unsigned_abs();
            let claimed = self.arrived.checked_sub(Duration::from_millis(age_ms));
            self.arrived = claimed.unwrap_or(self.arrived);
        }
    }

    /// Waits until `place` gets its slot. Returns `None` if the process shuts down, the release job
    /// needs the permit back, or the accepted request is given up.
    pub(super) async fn wait_in_queue(
        &mut self,
        place: QueuePlace,
        kind: CallKind,
    ) -> Option<Slot> {
        let is_marked = self.accepted.may_be_marked;
        tokio::select! {
            biased;
            () = self.settler.accepted_state().hand_over.cancelled(), if is_marked => None,
            slot = place.slot() => slot,
            blocked_for = self.permit_revoked(kind) => {
                self.accepted.left_before_probe = blocked_for <= MAX_PROBE_WAIT;
                None
            }
            why = self.wait_for_breaker_timeout(), if is_marked && self.origin == LeaseOrigin::First => {
                self.accepted.given_up_for = Some(why);
                None
            }
        }
    }

    async fn permit_revoked(&self, kind: CallKind) -> Duration {
        // For an unsent key, check the breaker for writes even before a lookup, because the lookup
        // only prepares the write.
        let needs = if self.accepted.may_be_marked { CallKind::Send } else { kind };
        match &self.accepted.permits {
            Some(permits) if !self.accepted.keeps_permit => {
                permits.wait_until_revoked(&self.item(), needs).await
            }
            Some(_) | None => std::future::pending().await,
        }
    }

    /// Completes once the circuit breaker has blocked this request for `RETRY_ACCEPTED_FOR`. A
    /// blocked request makes no call, so no failure of its own would ever end it.
    async fn wait_for_breaker_timeout(&self) -> Fault {
        let limiter = self.settler.limiter();
        let lane = self.lane(CallKind::Send);
        loop {
            sleep(Duration::from_secs(1)).await;
            let Some(open_for) = limiter.breaker_open_for(lane) else { continue };
            let blocked_ms = millis(open_for).min(self.started.elapsed_ms());
            self.settler.metrics().record_blocked_accepted_request(blocked_ms);
            if blocked_ms >= millis(self.settings().retry_accepted_for) {
                return Fault::NoTurn { retry_after_s: limiter.retry_after_s() };
            }
        }
    }

    /// Queues for the next call. The booking call of an unsent key counts as a new request: it
    /// keeps its order of arrival, and its failure can open a circuit breaker.
    pub(super) fn enqueue(&self, kind: CallKind) -> QueuePlace {
        let limiter = self.settler.limiter();
        let lane = self.lane(kind);
        if kind == CallKind::Lookup || !self.accepted.may_be_marked {
            return limiter.enqueue(lane, Priority::Settling);
        }
        let mut place = limiter.enqueue_since(lane, Priority::New, self.arrived);
        place.keep_during_shutdown();
        place
    }

    /// Removes the mark *not sent*, if the key may have it. Returns false if nothing may be sent:
    /// the lease is lost, the request or its order is cancelled, or the database is unavailable.
    pub(super) async fn remove_unsent_mark(&mut self) -> bool {
        if self.accepted.may_be_marked {
            if self.write_unsent_mark(UnsentMark::Sending).await != Some(Transition::Applied) {
                return false;
            }
            self.accepted.may_be_marked = false;
        }
        true
    }

    /// Records a failed call. The first one starts `RETRY_ACCEPTED_FOR`.
    pub(super) fn record_failed_call(&mut self, why: &Fault) {
        let end = BootInstant::now().plus_ms(millis(self.settings().retry_accepted_for));
        let end = *self.accepted.give_up_at.get_or_insert(end);
        self.accepted.given_up_for = end.left().is_zero().then(|| why.clone());
        self.accepted.last_fault = Some(why.clone());
    }

    /// Stops `RETRY_ACCEPTED_FOR`, because the booking system has the request and may take days to
    /// decide.
    pub(super) async fn stop_give_up_timer(&mut self) {
        if self.accepted.counts_toward_give_up() && self.accepted.give_up_at.take().is_some() {
            self.retry_statement(|| self.settler.keys().clear_first_failure(&self.lease)).await;
        }
    }

    /// Handles a call without an effect, if no earlier call has an unknown outcome. Returns the
    /// attempt's outcome, or `None` if the worker should call again.
    pub(super) async fn after_no_effect(&mut self, why: Fault) -> Option<Outcome> {
        self.record_failed_call(&why);
        self.accepted.record_no_effect();
        self.accepted.freeze_acceptance();
        match self.retry_context().after_no_effect(&why) {
            AfterNoEffect::Unclaim => return Some(self.unclaim_or_leave_to_job(why).await),
            AfterNoEffect::Stop => return Some(self.stop().await),
            AfterNoEffect::MarkAndEnqueue => {
                self.accepted.may_be_marked = true;
                let mark = UnsentMark::NotSent { has_failed: true, leave_for_ms: None };
                let marked = self.write_unsent_mark(mark).await;
                if marked != Some(Transition::Applied) {
                    return Some(store::outcome_if_stored(marked, Outcome::Pending));
                }
            }
            AfterNoEffect::Enqueue => {}
        }
        if self.trigger != Trigger::Request {
            // The release job gets here only after a 429, so the circuit breaker delays its next
            // call.
            return None;
        }
        // Pause before queueing again, because some failures open no circuit breaker.
        let usual = Duration::from_millis(policy::pause_ms(1, self.pauses));
        let pause = sleep(self.backoff_without_breaker().unwrap_or(usual));
        self.pauses += 1;
        self.settler.accepted_state().hand_over.run_until_cancelled(pause).await;
        self.place = Some(self.enqueue(CallKind::Send));
        None
    }

    /// Returns the pause after a failure that opens no circuit breaker, such as a 401.
    fn backoff_without_breaker(&self) -> Option<Duration> {
        let fault = self.accepted.last_fault.as_ref()?;
        let left = self.accepted.give_up_at?.left();
        let pause = misconfiguration_backoff(
            fault,
            self.settings().retry_accepted_for.saturating_sub(left),
        )?;
        Some(pause.mul_f64(rand::random_range(1.0..1.25)).min(left))
    }

    /// Unclaims the key. If that fails, a duplicate may have got a 202, so the worker treats the
    /// request as accepted. If the lease was lost instead, the following statements change nothing.
    async fn unclaim_or_leave_to_job(&mut self, why: Fault) -> Outcome {
        let outcome = self.unclaim(why.clone()).await;
        if outcome != Outcome::LeaseLost || self.accepted.freeze_acceptance() {
            return outcome;
        }
        self.accepted.acceptance = AcceptanceDecision(Arc::new(true.into()));
        match self.retry_context().after_no_effect(&why) {
            AfterNoEffect::Unclaim => self.unclaim(why).await,
            // The heartbeat has ended, so this worker cannot wait for another slot.
            AfterNoEffect::Stop | AfterNoEffect::MarkAndEnqueue | AfterNoEffect::Enqueue => {
                self.stop().await
            }
        }
    }

    /// Ends an attempt that has sent nothing although its caller has a 202, and leaves the key to
    /// the release job. `None`: the usual rules apply.
    pub(super) async fn hand_over_or_unclaim(&mut self) -> Option<Outcome> {
        self.accepted.freeze_acceptance();
        match self.retry_context().stop_action() {
            StopAction::AsUsual => {
                if self.accepted.counts_toward_give_up()
                    && self.record.operation == Operation::Create
                {
                    self.retry_statement(|| self.settler.keys().store_first_failure(&self.lease))
                        .await;
                }
                None
            }
            StopAction::Unclaim => {
                let why = self.accepted.given_up_for.take()?;
                Some(self.unclaim(why).await)
            }
            StopAction::HandOver => Some(self.hand_over_to_job().await),
        }
    }

    /// Collects the facts for `accepted_policy.rs`. If the key may be given up, call
    /// [`super::accepted::AcceptedRequest::freeze_acceptance`] first.
    pub(super) fn retry_context(&self) -> RetryContext {
        let got_429 = self.accepted.last_fault.as_ref().is_some_and(Fault::is_429);
        RetryContext {
            origin: self.origin,
            trigger: self.trigger,
            effects: self.accepted.effects,
            has_202: self.accepted.acceptance.is_accepted(),
            is_overdue: self.accepted.given_up_for.is_some(),
            may_wait: got_429
                && self
                    .accepted
                    .permits
                    .as_deref()
                    .is_some_and(RecoveryPermits::is_before_deadline),
        }
    }

    async fn hand_over_to_job(&mut self) -> Outcome {
        let item = self.item();
        let is_blocked = self
            .accepted
            .permits
            .as_ref()
            .is_some_and(|permits| permits.skip_item_if_blocked(&item));
        if is_blocked {
            self.retry_statement(|| self.settler.keys().store_item_code(&self.lease, &item.1))
                .await;
        }
        if self.accepted.is_looked_up {
            self.settler.accepted_state().looked_up.remember(&self.record.reference);
        }
        self.live_lease.stop_renewing();
        let has_failed = self.accepted.give_up_at.is_some();
        // Only the release job adds the longer pause. A request's worker may hand over at shutdown,
        // and the next process may have working credentials.
        let own_pause =
            if self.trigger == Trigger::Request { None } else { self.backoff_without_breaker() };
        let leave_for =
            own_pause.unwrap_or(if is_blocked { BLOCKED_RETAKE_DELAY } else { RETAKE_DELAY });
        let mark = UnsentMark::NotSent { has_failed, leave_for_ms: Some(millis(leave_for)) };
        store::outcome_if_stored(self.write_unsent_mark(mark).await, Outcome::Pending)
    }

    /// Logs and counts an accepted request that this worker has just given up, by unclaiming or
    /// releasing its key. The table `broken_promise` says whether that happened. The result of the
    /// statement does not: a retry after a lost acknowledgement changes no row, and so looks like a
    /// lost lease.
    pub(super) async fn report_if_given_up(&self, outcome: &Outcome) {
        let is_open = || broken_promise::is_unresolved_for(self.settler.keys().db(), &self.record);
        if self.accepted.freeze_acceptance() && self.retry_statement(is_open).await == Some(true) {
            let details = representation::stored_details(&self.record).ok();
            self.settler.metrics().count_given_up();
            self.settler.counts().add(counts::GIVEN_UP_REQUESTS);
            tracing::warn!(
                target: "jobs::engine::settle::promise",
                account = %self.record.account,
                operation = self.record.operation.as_str(),
                reference = %self.record.reference,
                client_reference = details.and_then(|details| details.client_reference),
                outcome = outcome.name(),
                "gave up a request that got a 202; read `reservation-ctl attention list` before \
                 its caller sends it again, because a retry may have booked"
            );
        }
    }

    async fn write_unsent_mark(&mut self, mark: UnsentMark) -> Option<Transition> {
        self.accepted.version += 1;
        self.retry_statement(|| {
            self.settler.keys().write_unsent_mark(&self.lease, self.accepted.version, mark)
        })
        .await
    }
}
