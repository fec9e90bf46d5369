//! Decides what a worker does for a caller who has a 202 (contract, section 3, "A 202 is a
//! promise"). As in `policy.rs`, these functions are pure, and the model check calls them.

use entity::lifecycle::Origin;

use super::policy::Trigger;
use crate::booking::adapter::FaultClass;

/// What the calls under a key may have done.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Effects {
    /// Nothing, so the key may be marked as not sent.
    None,
    /// Nothing, unless the last send has.
    OfLastSend,
    /// A booking or a hold may exist.
    Any,
}

impl Effects {
    /// A send begins.
    pub(super) const fn with_send(self) -> Self {
        match self {
            Self::None => Self::OfLastSend,
            Self::OfLastSend | Self::Any => Self::Any,
        }
    }

    /// That send certainly did nothing.
    pub(super) const fn without_last_send(self) -> Self {
        match self {
            Self::None | Self::OfLastSend => Self::None,
            Self::Any => Self::Any,
        }
    }
}

/// What the release job finds when it takes a key.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Inherited {
    /// The key is marked as not sent.
    pub is_marked: bool,
    pub has_202: bool,
    /// `RETRY_ACCEPTED_FOR` is over.
    pub is_overdue: bool,
    /// The shop has cancelled the order.
    pub is_closed: bool,
}

impl Inherited {
    /// Whether the job acts as with `ON_ABSENT=rebook`. `policy.rs` still decides when a send is
    /// safe. A marked key gets one try however late it is, and its mark stops a closed order.
    #[must_use]
    pub const fn rebooks(&self) -> bool {
        self.is_marked || (self.has_202 && !self.is_overdue && !self.is_closed)
    }
}

/// What a worker knows about its promise at one moment.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Facts {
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
    /// End the attempt, as [`Facts::stop`] says.
    Stop,
    /// Mark the key as not sent, and wait for another turn.
    MarkAndLineUp,
    /// Wait for another turn. A hold may exist, so the mark would be untrue.
    LineUp,
}

/// How an attempt without an outcome ends.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Stop {
    /// As for a request without a 202.
    AsUsual,
    Unclaim,
    /// Mark the key as not sent, and leave it to the release job.
    HandOver,
}

impl Facts {
    /// Call it only if no earlier send has an unknown outcome.
    #[must_use]
    pub fn after_no_effect(&self, class: FaultClass) -> AfterNoEffect {
        // Only a key in progress can be unclaimed.
        if self.origin == Origin::Recheck {
            return AfterNoEffect::Stop;
        }
        if !self.has_202 || self.is_overdue || class == FaultClass::Misconfigured {
            return AfterNoEffect::Unclaim;
        }
        match (self.trigger, self.effects == Effects::None) {
            (Trigger::Request, true) => AfterNoEffect::MarkAndLineUp,
            (Trigger::Request, false) => AfterNoEffect::LineUp,
            (Trigger::Recovery { .. }, true) if self.may_wait => AfterNoEffect::MarkAndLineUp,
            (Trigger::Recovery { .. }, _) => AfterNoEffect::Stop,
        }
    }

    /// Whether the release job repeats the lookup before a first send at once, instead of in a
    /// later run.
    pub(super) fn looks_up_again(&self) -> bool {
        self.may_wait && self.stop() == Stop::HandOver
    }

    /// Whether a recheck waits out a 429 for its send. The next recheck would begin with a lookup,
    /// which uses up the call that a rate limit allows.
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
            // The lookups have failed. The mark may come from a restored backup, so without an
            // answer nobody may say that nothing was booked.
            true => Stop::AsUsual,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const REQUEST: Facts = Facts {
        origin: Origin::First,
        trigger: Trigger::Request,
        effects: Effects::None,
        has_202: true,
        is_overdue: false,
        may_wait: false,
    };
    const JOB: Facts =
        Facts { origin: Origin::TakeOver, trigger: Trigger::Recovery { rebook: true }, ..REQUEST };
    const BUSY: FaultClass = FaultClass::Busy { retry_after_s: 1 };

    #[test]
    fn a_send_without_an_effect_is_repeated_only_for_a_202_within_its_time() {
        use AfterNoEffect::{LineUp, MarkAndLineUp, Stop, Unclaim};
        // When the booking system is unavailable, busy, and misconfigured.
        for (facts, expected) in [
            (REQUEST, [MarkAndLineUp, MarkAndLineUp, Unclaim]),
            (Facts { effects: Effects::Any, ..REQUEST }, [LineUp, LineUp, Unclaim]),
            (Facts { has_202: false, ..REQUEST }, [Unclaim; 3]),
            (Facts { is_overdue: true, ..REQUEST }, [Unclaim; 3]),
            (JOB, [Stop, Stop, Unclaim]),
            (Facts { may_wait: true, ..JOB }, [MarkAndLineUp, MarkAndLineUp, Unclaim]),
            (Facts { effects: Effects::Any, may_wait: true, ..JOB }, [Stop, Stop, Unclaim]),
            (Facts { effects: Effects::Any, has_202: false, ..JOB }, [Unclaim; 3]),
            (Facts { is_overdue: true, ..JOB }, [Unclaim; 3]),
            (Facts { origin: Origin::Recheck, has_202: false, ..JOB }, [Stop; 3]),
        ] {
            let classes = [FaultClass::Unavailable, BUSY, FaultClass::Misconfigured];
            assert_eq!(classes.map(|class| facts.after_no_effect(class)), expected, "{facts:?}");
        }
    }

    #[test]
    fn only_a_202_without_any_effect_is_handed_over() {
        for (facts, expected) in [
            (REQUEST, Stop::HandOver),
            (JOB, Stop::HandOver),
            (Facts { has_202: false, ..REQUEST }, Stop::AsUsual),
            (Facts { effects: Effects::OfLastSend, ..REQUEST }, Stop::AsUsual),
            (Facts { effects: Effects::Any, ..JOB }, Stop::AsUsual),
            (Facts { is_overdue: true, ..REQUEST }, Stop::Unclaim),
            (Facts { is_overdue: true, ..JOB }, Stop::AsUsual),
        ] {
            assert_eq!(facts.stop(), expected, "{facts:?}");
        }
    }

    #[test]
    fn the_job_sends_again_for_a_202_of_an_open_order_within_its_time() {
        let sent =
            Inherited { is_marked: false, has_202: true, is_overdue: false, is_closed: false };
        for (found, expected) in [
            (sent, true),
            (Inherited { has_202: false, ..sent }, false),
            (Inherited { is_overdue: true, ..sent }, false),
            (Inherited { is_closed: true, ..sent }, false),
            (Inherited { is_marked: true, is_overdue: true, ..sent }, true),
        ] {
            assert_eq!(found.rebooks(), expected, "{found:?}");
        }
    }

    #[test]
    fn a_send_without_an_effect_does_not_excuse_the_one_before() {
        assert_eq!(Effects::None.with_send().without_last_send(), Effects::None);
        assert_eq!(Effects::None.with_send().with_send().without_last_send(), Effects::Any);
    }
}
