//! Decides what a worker does when no caller waits: after a 202
//! (`docs/reference/http-api.md#accepted-requests`), or after the order was cancelled. These
//! functions are pure, and the model checker calls them.

use entity::lifecycle::LeaseOrigin;

use super::policy::{KeySituation, Step, Timing, Trigger};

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
    /// The request got a 202, so its booking is sent although no caller waits.
    pub has_202: bool,
    /// The deadline of that 202 has passed, and its caller has not asked again.
    pub is_overdue: bool,
    /// A lookup has found no booking when no earlier call could still arrive.
    pub is_absent_for_good: bool,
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
        let may_still_book = !self.is_absent_for_good && !situation.no_call_in_doubt();
        let is_irreversible = self.is_closed && !self.can_cancel;
        match (step, self.trigger) {
            (Step::LookUp | Step::Release | Step::Stop, _) => SendVerdict::Go,
            (Step::Send, _) if self.is_marked && self.is_closed => SendVerdict::Withdraw,
            // The release job decides what becomes of the key.
            (_, Trigger::Request) if is_irreversible => SendVerdict::Stop,
            (Step::Confirm, Trigger::Request) => SendVerdict::Go,
            (_, Trigger::Request) if !self.is_overdue => SendVerdict::Go,
            (Step::Confirm, _) if !is_unwanted => SendVerdict::Go,
            // Cancel the hold only after the in-flight window. A delayed confirmation could
            // otherwise revive it.
            (Step::Confirm, _) if situation.refusal_is_trusted(timing) => SendVerdict::CancelHold,
            (Step::Confirm, _) => SendVerdict::Stop,
            (_, Trigger::Recovery { rebook })
                if !is_unwanted && !self.is_overdue && (rebook || self.has_202) =>
            {
                SendVerdict::Go
            }
            // The event `not_booked` is final for a caller with a 202, so it waits until no call can
            // book any more.
            (Step::Send, _) if self.is_overdue && is_absent && may_still_book => SendVerdict::Stop,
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

/// The facts that decide whether a worker retries an accepted request.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct RetryContext {
    pub origin: LeaseOrigin,
    pub trigger: Trigger,
    pub effects: PossibleEffects,
    pub has_202: bool,
    /// The deadline of the 202 has passed, and its caller has not asked again.
    pub is_overdue: bool,
    /// The last call got 429, and the worker has time to wait.
    pub may_wait: bool,
}

/// The step after a call without an effect.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum AfterNoEffect {
    Unclaim,
    /// Like `Unclaim`, but a creation keeps its key and so its reference. An earlier attempt may have
    /// booked under it, if the key comes from a restored backup.
    Release,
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
    /// Mark the key as not sent, and put it in the queue of the release job.
    PutBack,
    /// Release a creation after one lookup, even if that fails. Store the refusal of a change.
    GiveUp,
}

impl RetryContext {
    /// Chooses the step after a call without an effect. Call it only if no earlier call has an
    /// unknown outcome.
    pub fn after_no_effect(&self) -> AfterNoEffect {
        match self.origin {
            // Only a key in progress can be unclaimed or marked.
            LeaseOrigin::Recheck => return AfterNoEffect::Stop,
            LeaseOrigin::First if !self.has_202 => return AfterNoEffect::Unclaim,
            _ if !self.has_202 => return AfterNoEffect::Release,
            _ => {}
        }
        // After any other failure the request waits in the database, where it costs no memory.
        if self.is_overdue || !self.may_wait {
            return AfterNoEffect::Stop;
        }
        match (self.effects, self.trigger) {
            (PossibleEffects::None, _) => AfterNoEffect::MarkAndEnqueue,
            (_, Trigger::Request) => AfterNoEffect::Enqueue,
            (_, Trigger::Recovery { .. }) => AfterNoEffect::Stop,
        }
    }

    /// Whether the release job waits out a 429 for the lookup of an unsent request, instead of
    /// leaving it to a later run.
    pub(super) fn should_retry_lookup(&self) -> bool {
        self.may_wait
            && self.trigger != Trigger::Request
            && self.stop_action() == StopAction::PutBack
    }

    /// Whether a recheck waits out a 429 and repeats its booking call. The next recheck would begin
    /// with a lookup, which could use up the rate limit again.
    pub(super) const fn should_retry_booking(&self) -> bool {
        self.has_202 && self.may_wait && !self.is_overdue
    }

    pub fn stop_action(&self) -> StopAction {
        if !self.has_202 || self.effects != PossibleEffects::None {
            StopAction::AsUsual
        } else if self.is_overdue {
            StopAction::GiveUp
        } else {
            StopAction::PutBack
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
    fn only_a_new_key_without_a_202_is_deleted() {
        use AfterNoEffect::{Enqueue, MarkAndEnqueue, Release, Stop, Unclaim};
        // Each row expects two results: after a 429, and after any other failure.
        for (facts, expected) in [
            (REQUEST, [MarkAndEnqueue, Stop]),
            (RetryContext { effects: PossibleEffects::Any, ..REQUEST }, [Enqueue, Stop]),
            (RetryContext { has_202: false, ..REQUEST }, [Unclaim; 2]),
            (RetryContext { is_overdue: true, ..REQUEST }, [Stop; 2]),
            (JOB, [MarkAndEnqueue, Stop]),
            (RetryContext { effects: PossibleEffects::Any, ..JOB }, [Stop; 2]),
            (RetryContext { has_202: false, ..JOB }, [Release; 2]),
            (RetryContext { is_overdue: true, ..JOB }, [Stop; 2]),
            (RetryContext { origin: LeaseOrigin::Recheck, has_202: false, ..JOB }, [Stop; 2]),
        ] {
            let steps =
                [true, false].map(|may_wait| RetryContext { may_wait, ..facts }.after_no_effect());
            assert_eq!(steps, expected, "{facts:?}");
        }
    }

    #[test]
    fn only_a_202_without_any_effect_is_put_back() {
        for (facts, expected) in [
            (REQUEST, StopAction::PutBack),
            (JOB, StopAction::PutBack),
            (RetryContext { has_202: false, ..REQUEST }, StopAction::AsUsual),
            (RetryContext { effects: PossibleEffects::OfLastSend, ..REQUEST }, StopAction::AsUsual),
            (RetryContext { effects: PossibleEffects::Any, ..JOB }, StopAction::AsUsual),
            (RetryContext { is_overdue: true, ..REQUEST }, StopAction::GiveUp),
            (RetryContext { is_overdue: true, ..JOB }, StopAction::GiveUp),
            (
                RetryContext { effects: PossibleEffects::Any, is_overdue: true, ..JOB },
                StopAction::AsUsual,
            ),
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
            has_202: false,
            is_overdue: false,
            is_absent_for_good: false,
            is_closed: false,
            order_has_reservation: false,
            can_cancel: true,
        };
        let accepted = SendConditions { has_202: true, ..nobody };
        let rebook = SendConditions { trigger: JOB.trigger, ..nobody };
        let closed = SendConditions { is_closed: true, has_202: true, ..rebook };
        let request = SendConditions { trigger: Trigger::Request, ..closed };
        let overdue = SendConditions { has_202: true, is_overdue: true, ..rebook };
        for (demand, expected) in [
            (nobody, [Release, Release, Release, Go, Go, Go]),
            (accepted, [Go; 6]),
            (rebook, [Go; 6]),
            (closed, [Release, Release, Release, Go, Stop, CancelHold]),
            (
                SendConditions { order_has_reservation: true, has_202: true, ..rebook },
                [Release, Release, Release, Stop, Stop, CancelHold],
            ),
            (request, [Go; 6]),
            (overdue, [Stop, Release, Release, Go, Go, Go]),
            (
                SendConditions { is_absent_for_good: true, ..overdue },
                [Release, Release, Release, Go, Go, Go],
            ),
            (
                SendConditions { trigger: Trigger::Request, ..overdue },
                [Stop, Release, Release, Go, Go, Go],
            ),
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
    fn a_call_without_an_effect_does_not_excuse_the_one_before() {
        assert_eq!(PossibleEffects::None.with_send().without_last_send(), PossibleEffects::None);
        assert_eq!(
            PossibleEffects::None.with_send().with_send().without_last_send(),
            PossibleEffects::Any
        );
    }
}
