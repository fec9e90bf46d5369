//! Decides what a worker does when no caller waits: after a 202
//! (`docs/reference/http-api.md#accepted-requests`), or after the order was cancelled. These
//! functions are pure, and the model checker calls them.

use std::time::Duration;

use entity::lifecycle::Origin;

use super::policy::{Situation, Step, Timing, Trigger};
use crate::booking::adapter::{Fault, FaultClass};

/// What the calls under a key may have done.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Effects {
    /// No call has had an effect, so the key may be marked as not sent.
    None,
    /// Only the last call may have had an effect.
    OfLastSend,
    /// A booking or a hold may exist.
    Any,
}

impl Effects {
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
    pub is_promised: bool,
    /// The shop has cancelled the order since the claim.
    pub is_closed: bool,
    /// It is the key of an order that has a reservation.
    pub order_has_reservation: bool,
}

/// Whether to make a booking call or a confirmation, and what to do instead.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Verdict {
    Go,
    /// Release the key, because nothing is booked and nobody wants the booking any more.
    Release,
    /// Store the refusal of a request that was cancelled before it was sent.
    Withdraw,
    /// Cancel the hold, and then store the refusal of a cancelled request.
    CancelHold,
    Stop,
}

impl SendConditions {
    /// Decides whether the booking is still wanted for `step`. `policy.rs` has already decided that
    /// the step is safe.
    #[must_use]
    pub fn verdict(&self, step: Step, situation: &Situation, timing: &Timing) -> Verdict {
        let is_unwanted = self.is_closed || self.order_has_reservation;
        // With lookups, `policy.rs` proposes a call only after a trusted "not found", so nothing is
        // booked.
        let is_absent = situation.capabilities.lookup || situation.may_unclaim();
        match (step, self.trigger) {
            (Step::LookUp | Step::Release | Step::Stop, _) => Verdict::Go,
            (Step::Send, _) if self.is_marked && self.is_closed => Verdict::Withdraw,
            (_, Trigger::Request) => Verdict::Go,
            (Step::Confirm, _) if !is_unwanted => Verdict::Go,
            // Cancel the hold only after the in-flight window. A delayed confirmation could
            // otherwise revive it.
            (Step::Confirm, _) if situation.refusal_is_trusted(timing) => Verdict::CancelHold,
            (Step::Confirm, _) => Verdict::Stop,
            (_, Trigger::Recovery { rebook }) if !is_unwanted && (rebook || self.is_promised) => {
                Verdict::Go
            }
            _ if is_absent => Verdict::Release,
            // Only repeating the call can reveal the outcome. That is fine for a closed order,
            // whose booking is cancelled afterwards. But stop if the order has a reservation,
            // because it would then have two bookings.
            _ if self.order_has_reservation => Verdict::Stop,
            _ => Verdict::Go,
        }
    }
}

/// Returns how long an accepted request waits after an error such as 401 or 404. No circuit breaker
/// opens for these errors, because other requests should fail immediately.
pub(super) fn pause_after(fault: &Fault, failing_for: Duration) -> Option<Duration> {
    (fault.is_not_accepted()
        || matches!(fault, Fault::Status { status: 401 | 403..=405 | 407, .. }))
    .then(|| (failing_for / 2).clamp(Duration::from_secs(1), Duration::from_secs(15)))
}

/// The facts that decide whether a worker retries an accepted request.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct RetryContext {
    pub origin: Origin,
    pub trigger: Trigger,
    pub effects: Effects,
    pub has_202: bool,
    /// The last call failed, and `RETRY_ACCEPTED_FOR` is over.
    pub is_overdue: bool,
    /// The last call got 429, and this run of the release job has time to wait.
    pub may_wait: bool,
}

/// The step after a send without an effect.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum AfterNoEffect {
    Unclaim,
    /// End the attempt, as [`RetryContext::stop`] says.
    Stop,
    /// Mark the key as not sent, and wait for another turn.
    MarkAndLineUp,
    /// Wait for another turn. A hold may exist, so the mark would be untrue.
    LineUp,
}

/// How an attempt without an outcome ends.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Stop {
    /// End the attempt by the usual rules, as for a request without a 202.
    AsUsual,
    Unclaim,
    /// Mark the key as not sent, and leave it to the release job.
    HandOver,
}

impl RetryContext {
    /// Chooses the step after a call without an effect. Call it only if no earlier call has an
    /// unknown outcome.
    #[must_use]
    pub fn after_no_effect(&self, why: &Fault) -> AfterNoEffect {
        // Only a key in progress can be unclaimed.
        if self.origin == Origin::Recheck {
            return AfterNoEffect::Stop;
        }
        // Retry after a rejected token or a missing route, which somebody may soon fix. Do not
        // retry a request that the mapping cannot build.
        let may_pass = why.class() != FaultClass::Misconfigured || why.is_not_accepted();
        if !self.has_202 || self.is_overdue || !may_pass {
            return AfterNoEffect::Unclaim;
        }
        match (self.trigger, self.effects == Effects::None) {
            (Trigger::Request, true) => AfterNoEffect::MarkAndLineUp,
            (Trigger::Request, false) => AfterNoEffect::LineUp,
            (Trigger::Recovery { .. }, true) if self.may_wait => AfterNoEffect::MarkAndLineUp,
            (Trigger::Recovery { .. }, _) => AfterNoEffect::Stop,
        }
    }

    /// Whether the release job waits out a 429 for the lookup of an unsent request, instead of
    /// leaving it to a later run.
    pub(super) fn looks_up_again(&self) -> bool {
        self.may_wait && self.stop() == Stop::HandOver
    }

    /// Whether a recheck waits out a 429 and repeats its booking call. The next recheck would begin
    /// with a lookup, which could use up the rate limit again.
    pub(super) const fn sends_again(&self) -> bool {
        self.has_202 && self.may_wait && !self.is_overdue
    }

    #[must_use]
    pub fn stop(&self) -> Stop {
        if !self.has_202 || self.effects != Effects::None {
            return Stop::AsUsual;
        }
        match self.is_overdue {
            false => Stop::HandOver,
            true if self.origin == Origin::First => Stop::Unclaim,
            // Do not unclaim: the lookups have failed, and the mark *not sent* may come from a
            // restored backup. A booking may therefore exist.
            true => Stop::AsUsual,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::engine::settle::policy::Capabilities;

    const REQUEST: RetryContext = RetryContext {
        origin: Origin::First,
        trigger: Trigger::Request,
        effects: Effects::None,
        has_202: true,
        is_overdue: false,
        may_wait: false,
    };
    const JOB: RetryContext = RetryContext {
        origin: Origin::TakeOver,
        trigger: Trigger::Recovery { rebook: true },
        ..REQUEST
    };

    #[test]
    fn a_send_without_an_effect_is_repeated_only_for_a_202_within_its_time() {
        use AfterNoEffect::{LineUp, MarkAndLineUp, Stop, Unclaim};
        // Each row expects three results: for a busy system, for a rejected call, and for a wrong
        // mapping.
        for (facts, expected) in [
            (REQUEST, [MarkAndLineUp, MarkAndLineUp, Unclaim]),
            (RetryContext { effects: Effects::Any, ..REQUEST }, [LineUp, LineUp, Unclaim]),
            (RetryContext { has_202: false, ..REQUEST }, [Unclaim; 3]),
            (RetryContext { is_overdue: true, ..REQUEST }, [Unclaim; 3]),
            (JOB, [Stop, Stop, Unclaim]),
            (RetryContext { may_wait: true, ..JOB }, [MarkAndLineUp, MarkAndLineUp, Unclaim]),
            (RetryContext { effects: Effects::Any, may_wait: true, ..JOB }, [Stop, Stop, Unclaim]),
            (RetryContext { effects: Effects::Any, has_202: false, ..JOB }, [Unclaim; 3]),
            (RetryContext { is_overdue: true, ..JOB }, [Unclaim; 3]),
            (RetryContext { origin: Origin::Recheck, has_202: false, ..JOB }, [Stop; 3]),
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
            (REQUEST, Stop::HandOver),
            (JOB, Stop::HandOver),
            (RetryContext { has_202: false, ..REQUEST }, Stop::AsUsual),
            (RetryContext { effects: Effects::OfLastSend, ..REQUEST }, Stop::AsUsual),
            (RetryContext { effects: Effects::Any, ..JOB }, Stop::AsUsual),
            (RetryContext { is_overdue: true, ..REQUEST }, Stop::Unclaim),
            (RetryContext { is_overdue: true, ..JOB }, Stop::AsUsual),
        ] {
            assert_eq!(facts.stop(), expected, "{facts:?}");
        }
    }

    #[test]
    fn the_job_sends_and_confirms_only_what_is_wanted() {
        use Verdict::{CancelHold, Go, Release, Stop, Withdraw};
        let timing =
            Timing { booking_timeout_ms: 10, absent_after_ms: 60, booking_key_retention_ms: 1000 };
        let seen = |lookup, age| {
            Situation::new(Capabilities { idempotent: true, lookup }, &timing, 0, age)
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
            is_promised: false,
            is_closed: false,
            order_has_reservation: false,
        };
        let promised = SendConditions { is_promised: true, ..nobody };
        let rebook = SendConditions { trigger: JOB.trigger, ..nobody };
        let closed = SendConditions { is_closed: true, is_promised: true, ..rebook };
        let request = SendConditions { trigger: Trigger::Request, ..closed };
        for (demand, expected) in [
            (nobody, [Release, Release, Release, Go, Go, Go]),
            (promised, [Go; 6]),
            (rebook, [Go; 6]),
            (closed, [Release, Release, Release, Go, Stop, CancelHold]),
            (
                SendConditions { order_has_reservation: true, is_promised: true, ..rebook },
                [Release, Release, Release, Stop, Stop, CancelHold],
            ),
            (request, [Go; 6]),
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
        let after = |fault, s| pause_after(&fault, Duration::from_secs(s)).map(|it| it.as_secs());
        let pauses = [0, 8, 300].map(|s| after(Fault::NotAccepted { status: 401 }, s));
        assert_eq!(pauses, [Some(1), Some(4), Some(15)]);
        assert_eq!(after(Fault::Busy { retry_after_s: 1 }, 8), None);
    }

    #[test]
    fn a_send_without_an_effect_does_not_excuse_the_one_before() {
        assert_eq!(Effects::None.with_send().without_last_send(), Effects::None);
        assert_eq!(Effects::None.with_send().with_send().without_last_send(), Effects::Any);
    }
}
