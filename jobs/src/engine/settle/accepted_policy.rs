//! Decides what a worker does when no caller waits: after a 202
//! (`docs/reference/http-api.md#accepted-requests`), or after the order was cancelled. These
//! functions are pure, and the model checker calls them.

use std::time::Duration;

use entity::lifecycle::LeaseOrigin;

use super::policy::{KeySituation, Step, Timing, Trigger};
use crate::booking::adapter::{Fault, FaultClass};

/// What the calls under a key may have done.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum PossibleEffects {
    /// No call has had an effect, so the key may be marked as not sent.
    None,
    /// Only the last call may have had an effect.
    OfLastSend,
    /// A booking or a hold may exist.
    Any,
}

impl PossibleEffects {
    /// Returns the state after another call has begun.
    pub(super) const fn with_send(self) -> Self {
        match self {
            Self::None => Self::OfLastSend,
            Self::OfLastSend | Self::Any => Self::Any,
        }
    }

    /// Returns the state after the last call has turned out to have no effect.
    pub(super) const fn without_last_send(self) -> Self {
        match self {
            Self::None | Self::OfLastSend => Self::None,
            Self::Any => Self::Any,
        }
    }
}

/// The facts that decide whether a new booking is still wanted. Changes and cancellations always
/// are.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct SendConditions {
    /// Whether a request or the release job started the worker, with the configured `ON_ABSENT`.
    pub trigger: Trigger,
    /// The key is marked as not sent.
    pub is_marked: bool,
    /// The booking may be sent although no caller waits. That holds for the first attempt, and for
    /// an accepted request that is marked as not sent or within `RETRY_ACCEPTED_FOR`.
    pub may_send_unattended: bool,
    /// The shop has cancelled the order since the claim.
    pub is_closed: bool,
    /// It is the key of an order that has a reservation.
    pub order_has_reservation: bool,
    /// The service can cancel a booking that it makes for a closed order.
    pub can_cancel: bool,
}

/// Whether to make a booking call or a confirmation, and what to do instead.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SendVerdict {
    Go,
    /// Release the key, because nothing is booked and nobody wants the booking any more.
    Release,
    /// Store the refusal of a request that was cancelled before it was sent.
    Withdraw,
    /// Cancel the hold, and then store the refusal of a cancelled request.
    CancelHold,
    /// Mark the key unknown without a recheck, which lists it for an operator.
    LeaveToOperator,
    Stop,
}

impl SendConditions {
    /// Decides whether the booking is still wanted for `step`. `policy.rs` has already decided that
    /// the step is safe.
    pub fn verdict(&self, step: Step, situation: &KeySituation, timing: &Timing) -> SendVerdict {
        let is_unwanted = self.is_closed || self.order_has_reservation;
        // With lookups, `policy.rs` proposes a call only after a lookup has found no booking, so
        // the key may be released instead. If the system also deduplicates, that lookup may be
        // inside the in-flight window, and an earlier call may still book. The final check of the
        // released key finds that booking.
        let is_absent = situation.capabilities.lookup || situation.no_call_in_doubt();
        let is_irreversible = self.is_closed && !self.can_cancel;
        match (step, self.trigger) {
            (Step::LookUp | Step::Release | Step::Stop, _) => SendVerdict::Go,
            (Step::Send, _) if self.is_marked && self.is_closed => SendVerdict::Withdraw,
            // The release job decides what becomes of the key.
            (_, Trigger::Request) if is_irreversible => SendVerdict::Stop,
            (_, Trigger::Request) => SendVerdict::Go,
            (Step::Confirm, _) if !is_unwanted => SendVerdict::Go,
            // Cancel the hold only after the in-flight window. A delayed confirmation could
            // otherwise revive it.
            (Step::Confirm, _) if situation.refusal_is_trusted(timing) => SendVerdict::CancelHold,
            (Step::Confirm, _) => SendVerdict::Stop,
            (_, Trigger::Recovery { rebook })
                if !is_unwanted && (rebook || self.may_send_unattended) =>
            {
                SendVerdict::Go
            }
            _ if is_absent => SendVerdict::Release,
            // Only repeating the call can reveal the outcome. That is fine for a closed order if
            // its booking can be cancelled afterwards. But stop if the order has a reservation,
            // because it would then have two bookings.
            _ if is_irreversible => SendVerdict::LeaveToOperator,
            _ if self.order_has_reservation => SendVerdict::Stop,
            _ => SendVerdict::Go,
        }
    }
}

/// Returns how long an accepted request waits after an error such as 401 or 404. No circuit breaker
/// opens for these errors, because other requests should fail immediately.
pub(super) fn misconfiguration_backoff(fault: &Fault, failing_for: Duration) -> Option<Duration> {
    (fault.is_access_denied()
        || fault.is_unverified_denial()
        || matches!(fault, Fault::Status { status: 401 | 403..=405 | 407, .. }))
    .then(|| (failing_for / 2).clamp(Duration::from_secs(1), Duration::from_secs(15)))
}

/// The facts that decide whether a worker retries an accepted request.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct RetryContext {
    pub origin: LeaseOrigin,
    pub trigger: Trigger,
    pub effects: PossibleEffects,
    pub has_202: bool,
    /// The last call failed, and `RETRY_ACCEPTED_FOR` is over.
    pub is_overdue: bool,
    /// The last call got 429, and this run of the release job has time to wait.
    pub may_wait: bool,
}

/// The step after a call without an effect.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum AfterNoEffect {
    Unclaim,
    /// End the attempt, as [`RetryContext::stop_action`] says.
    Stop,
    /// Mark the key as not sent, and wait for another slot.
    MarkAndEnqueue,
    /// Wait for another slot, but do not mark the key as not sent: an earlier call may have made a
    /// hold.
    Enqueue,
}

/// How an attempt without an outcome ends.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum StopAction {
    /// End the attempt by the usual rules, as for a request without a 202.
    AsUsual,
    Unclaim,
    /// Mark the key as not sent, and leave it to the release job.
    HandOver,
}

impl RetryContext {
    /// Chooses the step after a call without an effect. Call it only if no earlier call has an
    /// unknown outcome.
    pub fn after_no_effect(&self, why: &Fault) -> AfterNoEffect {
        // Only a key in progress can be unclaimed.
        if self.origin == LeaseOrigin::Recheck {
            return AfterNoEffect::Stop;
        }
        // Retry after a rejected token or a missing route, which somebody may soon fix. Do not
        // retry a request that the mapping cannot build.
        let may_pass = why.class() != FaultClass::Misconfigured
            || why.is_access_denied()
            || why.is_unverified_denial();
        if !self.has_202 || self.is_overdue || !may_pass {
            return AfterNoEffect::Unclaim;
        }
        match (self.trigger, self.effects == PossibleEffects::None) {
            (Trigger::Request, true) => AfterNoEffect::MarkAndEnqueue,
            (Trigger::Request, false) => AfterNoEffect::Enqueue,
            (Trigger::Recovery { .. }, true) if self.may_wait => AfterNoEffect::MarkAndEnqueue,
            (Trigger::Recovery { .. }, _) => AfterNoEffect::Stop,
        }
    }

    /// Whether the release job waits out a 429 for the lookup of an unsent request, instead of
    /// leaving it to a later run.
    pub(super) fn should_retry_lookup(&self) -> bool {
        self.may_wait && self.stop_action() == StopAction::HandOver
    }

    /// Whether a recheck waits out a 429 and repeats its booking call. The next recheck would begin
    /// with a lookup, which could use up the rate limit again.
    pub(super) const fn should_retry_booking(&self) -> bool {
        self.has_202 && self.may_wait && !self.is_overdue
    }

    pub fn stop_action(&self) -> StopAction {
        if !self.has_202 || self.effects != PossibleEffects::None {
            return StopAction::AsUsual;
        }
        match self.is_overdue {
            false => StopAction::HandOver,
            true if self.origin == LeaseOrigin::First => StopAction::Unclaim,
            // Do not unclaim: the lookups have failed, and the mark *not sent* may come from a
            // restored backup. A booking may therefore exist.
            true => StopAction::AsUsual,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::engine::settle::policy::Capabilities;

    const REQUEST: RetryContext = RetryContext {
        origin: LeaseOrigin::First,
        trigger: Trigger::Request,
        effects: PossibleEffects::None,
        has_202: true,
        is_overdue: false,
        may_wait: false,
    };
    const JOB: RetryContext = RetryContext {
        origin: LeaseOrigin::TakeOver,
        trigger: Trigger::Recovery { rebook: true },
        ..REQUEST
    };

    #[test]
    fn a_call_without_an_effect_is_repeated_only_for_a_202_within_its_time() {
        use AfterNoEffect::{Enqueue, MarkAndEnqueue, Stop, Unclaim};
        // Each row expects three results: for a busy system, for a rejected call, and for a wrong
        // mapping.
        for (facts, expected) in [
            (REQUEST, [MarkAndEnqueue, MarkAndEnqueue, Unclaim]),
            (
                RetryContext { effects: PossibleEffects::Any, ..REQUEST },
                [Enqueue, Enqueue, Unclaim],
            ),
            (RetryContext { has_202: false, ..REQUEST }, [Unclaim; 3]),
            (RetryContext { is_overdue: true, ..REQUEST }, [Unclaim; 3]),
            (JOB, [Stop, Stop, Unclaim]),
            (RetryContext { may_wait: true, ..JOB }, [MarkAndEnqueue, MarkAndEnqueue, Unclaim]),
            (
                RetryContext { effects: PossibleEffects::Any, may_wait: true, ..JOB },
                [Stop, Stop, Unclaim],
            ),
            (RetryContext { effects: PossibleEffects::Any, has_202: false, ..JOB }, [Unclaim; 3]),
            (RetryContext { is_overdue: true, ..JOB }, [Unclaim; 3]),
            (RetryContext { origin: LeaseOrigin::Recheck, has_202: false, ..JOB }, [Stop; 3]),
        ] {
            let faults = [
                Fault::Busy { retry_after_s: 1 },
                Fault::NotAccepted { status: 401 },
                Fault::Expression,
            ];
            assert_eq!(faults.map(|why| facts.after_no_effect(&why)), expected, "{facts:?}");
        }
    }

    #[test]
    fn only_a_202_without_any_effect_is_handed_over() {
        for (facts, expected) in [
            (REQUEST, StopAction::HandOver),
            (JOB, StopAction::HandOver),
            (RetryContext { has_202: false, ..REQUEST }, StopAction::AsUsual),
            (RetryContext { effects: PossibleEffects::OfLastSend, ..REQUEST }, StopAction::AsUsual),
            (RetryContext { effects: PossibleEffects::Any, ..JOB }, StopAction::AsUsual),
            (RetryContext { is_overdue: true, ..REQUEST }, StopAction::Unclaim),
            (RetryContext { is_overdue: true, ..JOB }, StopAction::AsUsual),
        ] {
            assert_eq!(facts.stop_action(), expected, "{facts:?}");
        }
    }

    #[test]
    fn the_job_sends_and_confirms_only_what_is_wanted() {
        use SendVerdict::{CancelHold, Go, Release, Stop, Withdraw};
        let timing =
            Timing { booking_timeout_ms: 10, absent_after_ms: 60, booking_key_retention_ms: 1000 };
        let seen = |lookup, age| {
            KeySituation::new(Capabilities { idempotent: true, lookup }, &timing, 0, age)
        };
        let asked = [
            (Step::Send, seen(true, Some(0))),
            (Step::NewReference, seen(true, Some(70))),
            (Step::Send, seen(false, None)),
            (Step::Send, seen(false, Some(0))),
            (Step::Confirm, seen(true, Some(69))),
            (Step::Confirm, seen(true, Some(70))),
        ];
        let nobody = SendConditions {
            trigger: Trigger::Recovery { rebook: false },
            is_marked: false,
            may_send_unattended: false,
            is_closed: false,
            order_has_reservation: false,
            can_cancel: true,
        };
        let accepted = SendConditions { may_send_unattended: true, ..nobody };
        let rebook = SendConditions { trigger: JOB.trigger, ..nobody };
        let closed = SendConditions { is_closed: true, may_send_unattended: true, ..rebook };
        let request = SendConditions { trigger: Trigger::Request, ..closed };
        for (demand, expected) in [
            (nobody, [Release, Release, Release, Go, Go, Go]),
            (accepted, [Go; 6]),
            (rebook, [Go; 6]),
            (closed, [Release, Release, Release, Go, Stop, CancelHold]),
            (
                SendConditions { order_has_reservation: true, may_send_unattended: true, ..rebook },
                [Release, Release, Release, Stop, Stop, CancelHold],
            ),
            (request, [Go; 6]),
            (SendConditions { can_cancel: false, ..accepted }, [Go; 6]),
            (
                SendConditions { can_cancel: false, ..closed },
                [Release, Release, Release, SendVerdict::LeaveToOperator, Stop, CancelHold],
            ),
            (SendConditions { can_cancel: false, ..request }, [Stop; 6]),
            (
                SendConditions { is_marked: true, ..request },
                [Withdraw, Go, Withdraw, Withdraw, Go, Go],
            ),
        ] {
            let verdicts = asked.map(|(step, situation)| demand.verdict(step, &situation, &timing));
            assert_eq!(verdicts, expected, "{demand:?}");
        }
    }

    #[test]
    fn the_pauses_after_a_wrong_token_grow() {
        let after = |fault, s| {
            misconfiguration_backoff(&fault, Duration::from_secs(s)).map(|it| it.as_secs())
        };
        let pauses = [0, 8, 300].map(|s| after(Fault::NotAccepted { status: 401 }, s));
        assert_eq!(pauses, [Some(1), Some(4), Some(15)]);
        assert_eq!(after(Fault::Busy { retry_after_s: 1 }, 8), None);
    }

    #[test]
    fn a_call_without_an_effect_does_not_excuse_the_one_before() {
        assert_eq!(PossibleEffects::None.with_send().without_last_send(), PossibleEffects::None);
        assert_eq!(
            PossibleEffects::None.with_send().with_send().without_last_send(),
            PossibleEffects::Any
        );
    }
}
