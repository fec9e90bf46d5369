//! Stores the outcome of an attempt. If the database does not answer, the statement is repeated
//! until the lease is over.

use std::sync::Arc;
use std::time::Duration;

use backon::{ExponentialBuilder, Retryable};
use entity::database::StoreError;
use entity::key::{Doubt, Operation, StoredResponse};
use entity::lifecycle::{Caller, LeaseOrigin, NextRecheck, ReservationEffect, Transition};

use super::attempt::Attempt;
use super::early_recheck::RecheckFacts;
use super::outcome::Outcome;
use super::policy::KeySituation;
use super::{approval_policy, counts, early_recheck, policy};
use crate::booking::Refusal;
use crate::booking::adapter::Fault;
use crate::engine::representation;
use crate::engine::retry::add_jitter_ms;
use crate::limiter::CallKind;
use crate::process::boot_clock::millis;

/// A statement has failed, and was not retried any further. The error is in the log.
pub(super) struct DatabaseFailed;

/// When a release becomes final, and its caller gets the event `not_booked`.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Release {
    /// Immediately, because no call has gone out.
    Final,
    /// After a final check for a late booking, if the system has lookups.
    AfterCheck,
}

impl Attempt<'_> {
    /// Stores the final response and what it says about the reservation. Callers see the response
    /// only after this commits.
    pub(super) async fn finalize(
        &mut self,
        response: Arc<StoredResponse>,
        effect: ReservationEffect,
    ) -> Outcome {
        let retention_ms = millis(self.settings().retention);
        let stored = self
            .store_outcome(|| {
                self.settler.keys().finalize(&self.lease, &response, &effect, retention_ms)
            })
            .await;
        outcome_if_stored(stored, Outcome::Completed(response))
    }

    pub(super) async fn reject(&mut self, refusal: &Refusal) -> Outcome {
        let response =
            representation::rejected_for_key(&self.record, &self.settings().public_base, refusal);
        self.finalize_refusal(response, refusal).await
    }

    /// Stores the response, and then the words for operators. A crash in between loses only those.
    pub(super) async fn finalize_refusal(
        &mut self,
        response: Arc<StoredResponse>,
        refusal: &Refusal,
    ) -> Outcome {
        let outcome = self.finalize(response, ReservationEffect::Refused).await;
        if let (Outcome::Completed(_), Some(words)) = (&outcome, &refusal.words)
            // Box this future, so that it does not enlarge the future of every booking.
            && let Err(error) = Box::pin(self.settler.keys().store_refusal_words(&self.lease, words)).await
        {
            tracing::warn!(%error, "cannot note the words of a refusal");
        }
        outcome
    }

    /// Ends a request without a 202 whose call had no effect. It deletes the key, or releases it if
    /// it `keeps_key`. It also returns `LeaseLost` if the acknowledgement was lost, or if a duplicate
    /// got a 202 that this worker did not know of.
    pub(super) async fn undo_claim(&mut self, keeps_key: bool, why: Fault) -> Outcome {
        let caller =
            if self.accepted.caller_gets_outcome() { Caller::GetsOutcome } else { Caller::HasLeft };
        let stored = match keeps_key {
            true => self.store_release(caller, Release::Final).await,
            false => self.store_outcome(|| self.settler.keys().unclaim(&self.lease, caller)).await,
        };
        outcome_if_stored(stored, Outcome::Unclaimed(why))
    }

    /// Releases the key, because nothing is booked.
    pub(super) async fn release(&mut self, release: Release) -> Outcome {
        let caller =
            if self.accepted.freeze_acceptance() { Caller::Has202 } else { Caller::HasLeft };
        let stored = self.store_release(caller, release).await;
        self.report_if_given_up().await;
        match stored {
            // The release may have failed because a duplicate got a 202 meanwhile. End the lease,
            // so that the next worker sends the request.
            Some(Transition::NotApplied) if caller != Caller::Has202 => self.end_lease().await,
            stored => outcome_if_stored(stored, Outcome::Released),
        }
    }

    async fn store_release(&self, caller: Caller, release: Release) -> Option<Transition> {
        let needs_check = self.settings().capabilities.lookup && release == Release::AfterCheck;
        let final_check = needs_check.then(|| self.timing().in_flight_window_ms());
        let sent = self.last_sent_ms_ago();
        let retention_ms = millis(self.settings().retention);
        let keys = self.settler.keys();
        self.store_outcome(|| keys.release(&self.lease, sent, final_check, retention_ms, caller))
            .await
    }

    /// Marks the key `outcome_unknown`, and schedules its recheck. A change is rechecked after
    /// `least_pause_ms` at the earliest.
    pub(super) async fn mark_unknown(&mut self, least_pause_ms: i64) -> Outcome {
        let situation = self.situation();
        if let Some(next) = self.early_recheck(&situation) {
            return self.store_recheck(next).await;
        }
        let now_ms = self.now_ms();
        let next_check = match (&self.approval, self.record.operation) {
            (Some(row), _) => Some(approval_policy::next_lookup_in_ms(
                now_ms < row.slow_from_ms,
                &situation,
                row.absent_since_ms.map(|since| now_ms - since),
                self.timing(),
            )),
            (None, Operation::Create) => {
                situation.next_check_in_ms(self.timing(), self.backoff_doublings())
            }
            // A change may always be sent again, so the release job always goes on.
            (None, Operation::Change | Operation::Cancel) => {
                // The end of an earlier call's window lets the next refusal count.
                let window_left_ms = situation
                    .window_left_ms(self.timing())
                    .filter(|_| self.last_sent_ms_ago().is_none());
                let pause_ms = policy::repetition_pause_ms(self.record.recheck_count);
                Some(pause_ms.min(window_left_ms.unwrap_or(pause_ms)).max(least_pause_ms))
            }
        };
        self.store_unknown(next_check.map(add_jitter_ms)).await
    }

    fn early_recheck(&self, situation: &KeySituation) -> Option<NextRecheck> {
        if self.record.operation != Operation::Create || self.approval.is_some() {
            return None;
        }
        let limiter = self.settler.limiter();
        let facts = RecheckFacts {
            recheck_count: self.record.recheck_count,
            has_sent: self.last_sent_ms_ago().is_some(),
            lookups_are_down: self.lookup_failed
                || limiter.breaker_open_for(self.lane(CallKind::Lookup)).is_some(),
        };
        early_recheck::next(situation, self.timing(), facts, add_jitter_ms)
    }

    /// Marks the key `outcome_unknown`, with a recheck in `next_check` milliseconds. Without one,
    /// only an operator settles the key.
    pub(super) async fn store_unknown(&mut self, next_check: Option<i64>) -> Outcome {
        self.store_recheck(NextRecheck::Counted(next_check)).await
    }

    async fn store_recheck(&mut self, next: NextRecheck) -> Outcome {
        let keys = self.settler.keys();
        let sent = self.last_sent_ms_ago();
        let stored = self.store_outcome(|| keys.mark_unknown(&self.lease, sent, next)).await;
        let is_new = self.origin != LeaseOrigin::Recheck && self.approval.is_none();
        if stored == Some(Transition::Applied) && is_new {
            self.settler.counts().add(counts::UNKNOWN);
        }
        outcome_if_stored(stored, Outcome::Pending)
    }

    /// Sets the mark for this attempt, and commits it for the next. It writes even an unchanged
    /// mark, because an earlier write may have failed.
    pub(super) async fn store_doubt(&mut self, doubt: Doubt) {
        self.retry_statement(|| self.settler.keys().store_doubt(&self.lease, &doubt)).await;
        self.marks.doubt = Some(doubt);
    }

    pub(super) async fn end_lease(&mut self) -> Outcome {
        self.end_lease_in(Duration::ZERO).await
    }

    pub(super) async fn end_lease_in(&mut self, leave_for: Duration) -> Outcome {
        let keys = self.settler.keys();
        let sent = self.last_sent_ms_ago();
        let stored =
            self.store_outcome(|| keys.end_lease_in(&self.lease, sent, millis(leave_for))).await;
        outcome_if_stored(stored, Outcome::Pending)
    }

    /// Stops the heartbeat and runs the attempt's last statement. Returns `None` if the database is
    /// unavailable until the lease ends. Another worker then takes over.
    pub(super) async fn store_outcome<F>(&self, statement: impl FnMut() -> F) -> Option<Transition>
    where
        F: Future<Output = Result<Transition, StoreError>>,
    {
        self.live_lease.stop_renewing();
        self.retry_statement(statement).await
    }

    /// Retries a statement while the database is unavailable. Returns `None` once the lease ends,
    /// or after any other error.
    pub(super) async fn retry_statement<T, F>(&self, statement: impl FnMut() -> F) -> Option<T>
    where
        F: Future<Output = Result<T, StoreError>>,
    {
        let backoff = ExponentialBuilder::new()
            .with_min_delay(Duration::from_millis(50))
            .with_max_delay(Duration::from_secs(1))
            .with_jitter()
            .without_max_times();
        let mut logged = false;
        let answer = statement
            .retry(backoff)
            .when(|error| matches!(error, StoreError::Unavailable(_)))
            // Stop retrying if the lease would end during the pause. A running statement is never
            // cancelled.
            .adjust(|_, pause| pause.filter(|pause| *pause < self.live_lease.remaining()))
            .notify(|error, _| {
                self.settler.health().outcome_not_stored();
                if !std::mem::replace(&mut logged, true) {
                    tracing::warn!(%error, "the database does not answer; trying again");
                }
            })
            .await;
        answer
            .inspect_err(|error| tracing::error!(%error, "giving up on a database statement"))
            .ok()
    }
}

/// Returns `outcome` if it was stored, `LeaseLost` if another worker has the key, and `Pending` if
/// the database failed.
pub(super) fn outcome_if_stored(stored: Option<Transition>, outcome: Outcome) -> Outcome {
    match stored {
        Some(Transition::Applied) => outcome,
        Some(Transition::NotApplied) => Outcome::LeaseLost,
        None => Outcome::Pending,
    }
}
