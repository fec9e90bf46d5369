//! Broken rules, to show that the model check can fail. [`Rules`] calls the production rules and
//! breaks at most one.

use entity::lifecycle::Origin;
use jobs::engine::settle::policy::{Capabilities, Situation, Step, Timing, Trigger};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Mutation {
    /// The finalize compares only the state, not the lease token.
    FinalizeWithoutToken,
    /// A response that proves no effect unclaims the key even after an unknown send.
    UnclaimAfterUnknownSend,
    /// "No such booking" is believed at once, even without deduplication.
    AbsenceBelievedAtOnce,
    /// The release job takes a key over and releases it without a lookup.
    ReleaseWithoutLookup,
    /// The retention counts from the claim.
    RetentionFromClaim,
    /// A takeover sends at once, without a lookup and without the check before a send.
    TakeoverSendsBlindly,
    /// The refusal of a later send is believed at once.
    RefusalBelievedAtOnce,
    /// The worker does not check its lease before a send.
    NoLeaseCheck,
    /// A worker that vanished does not count as having sent.
    VanishedWorkerNotCounted,
    /// A release is final at once.
    NoFinalCheck,
    /// The final check compares only the state, not the attempt number.
    FinalCheckWithoutAttempt,
    /// An operator resolves a key while the release job works on it.
    ResolveUnderLease,
    /// The worker does not ask again before a send whether the booking system still deduplicates.
    DeduplicationNotRechecked,
    /// A refusal is stored without a lookup.
    RefusalStoredWithoutLookup,
    /// A request checks that its order has no reservation before its claim, and not in it.
    ReservationCheckedBeforeClaim,
    /// The released key of an order gives way before its final check.
    GivesWayBeforeFinalCheck,
    /// The statement that deletes the key of an order for another body compares only the state.
    GivesWayWithoutAttempt,
    /// A worker sends while its key is still marked.
    SendingNotCommitted,
    /// "Sending" does not compare the lease token.
    SendingWithoutToken,
    /// A delayed statement can write the mark after "sending".
    MarkWithoutVersion,
    /// The mark still counts after a takeover by 0.4.0.
    MarkOutlivesItsAttempt,
    /// A worker writes the mark after a send with an unknown outcome.
    MarkAfterUnknownSend,
    /// The release job treats a marked key as `ON_ABSENT` says.
    MarkedKeyReleased,
    /// The release job treats a key with a 202 and an unknown send as `ON_ABSENT` says.
    SentKeyReleased,
    /// `DELETE` stores a refusal for any key in progress.
    WithdrawWithoutMark,
    /// A request checks that its order is open before its claim, and not under a lock.
    ClosingCheckedBeforeClaim,
    /// A closed order counts as settled although its released key awaits the final check.
    CancelledBeforeFinalCheck,
    /// The reservations of a closed order are cancelled before its key is read.
    ReservationsReadBeforeKey,
}

/// The rules of one run.
#[derive(Debug, Clone, Copy)]
pub struct Rules {
    pub mutation: Option<Mutation>,
    pub timing: Timing,
}

impl Rules {
    pub fn begin(&self, situation: &Situation, origin: Origin, trigger: Trigger) -> Step {
        match (self.mutation, origin, trigger) {
            (Some(Mutation::TakeoverSendsBlindly), Origin::TakeOver, _) => Step::Send,
            (
                Some(Mutation::ReleaseWithoutLookup),
                Origin::TakeOver | Origin::Recheck,
                Trigger::Recovery { .. },
            ) => Step::Release,
            _ => situation.begin(origin, trigger),
        }
    }

    pub fn after_not_found(&self, situation: &Situation, trigger: Trigger) -> Step {
        self.as_believed(situation).after_not_found(trigger, &self.timing)
    }

    pub fn absence_is_certain(&self, situation: &Situation) -> bool {
        self.as_believed(situation).absence_is_certain(&self.timing)
    }

    pub fn may_send(&self, situation: &Situation, absent: bool) -> bool {
        let checks = !matches!(
            self.mutation,
            Some(Mutation::TakeoverSendsBlindly | Mutation::DeduplicationNotRechecked)
        );
        !checks || self.as_believed(situation).may_send(absent)
    }

    /// A worker that believes absence at once acts as if nothing had ever been sent.
    fn as_believed(&self, situation: &Situation) -> Situation {
        match self.mutation {
            Some(Mutation::AbsenceBelievedAtOnce) => {
                Situation { unknown_send_age_ms: None, ..*situation }
            }
            _ => *situation,
        }
    }

    pub fn refusal_is_trusted(&self, situation: &Situation) -> bool {
        self.mutation == Some(Mutation::RefusalBelievedAtOnce)
            || situation.refusal_is_trusted(&self.timing)
    }

    pub fn looks_up_after_refusal(&self, capabilities: Capabilities) -> bool {
        capabilities.lookup && self.mutation != Some(Mutation::RefusalStoredWithoutLookup)
    }

    pub fn may_unclaim(&self, situation: &Situation) -> bool {
        self.mutation == Some(Mutation::UnclaimAfterUnknownSend) || situation.may_unclaim()
    }

    pub fn sends_without_lease(&self) -> bool {
        self.mutation == Some(Mutation::NoLeaseCheck)
    }
}
