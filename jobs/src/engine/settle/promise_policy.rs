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

/// What a worker knows about its promise at one moment.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Facts {
    pub origin: Origin,
    pub trigger: Trigger,
    pub effects: Effects,
    pub has_202: bool,
    /// The last call failed, and `RETRY_ACCEPTED_FOR` is over.
    pub is_overdue: bool,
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
            (Trigger::Recovery { .. }, true) => AfterNoEffect::Stop,
            (Trigger::Recovery { .. }, false) => AfterNoEffect::Unclaim,
        }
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
            (Facts { effects: Effects::Any, ..JOB }, [Unclaim; 3]),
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
    fn a_send_without_an_effect_does_not_excuse_the_one_before() {
        assert_eq!(Effects::None.with_send().without_last_send(), Effects::None);
        assert_eq!(Effects::None.with_send().with_send().without_last_send(), Effects::Any);
    }
}
