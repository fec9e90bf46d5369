//! Broken rules, to show that the model checker can fail. [`Rules`] calls the production rules and
//! breaks at most one.

use entity::lifecycle::LeaseOrigin;
use jobs::engine::settle::policy::{Capabilities, KeySituation, Step, Timing, Trigger};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Mutation {
    /// The finalize compares only the state, not the lease token.
    FinalizeWithoutToken,
    /// A response that proves no effect unclaims the key even after a call with an unknown outcome.
    UnclaimAfterUnknownCall,
    /// "No such booking" is believed immediately, even without deduplication.
    AbsenceBelievedImmediately,
    /// The release job takes a key over and releases it without a lookup.
    ReleaseWithoutLookup,
    /// The retention counts from the claim.
    RetentionFromClaim,
    /// A takeover sends immediately, without a lookup and without the check before a call.
    TakeoverSendsBlindly,
    /// The refusal of a later call is believed immediately.
    RefusalBelievedImmediately,
    /// The worker does not check its lease before a call.
    NoLeaseCheck,
    /// A worker that vanished does not count as having sent.
    VanishedWorkerNotCounted,
    /// A call that has ended in a 5xx gets only one in-flight window.
    ShortWaitAfterFailure,
    /// So does the call of a worker that vanished.
    ShortWaitAfterCrash,
    /// A release is final immediately.
    NoFinalCheck,
    /// The final check compares only the state, not the attempt number.
    FinalCheckWithoutAttempt,
    /// An operator resolves a key while the release job works on it.
    ResolveUnderLease,
    /// The worker does not ask again before a call whether the booking system still deduplicates.
    DeduplicationNotRechecked,
    /// A refusal is stored without a lookup.
    RefusalStoredWithoutLookup,
    /// A request checks that its order has no reservation before its claim, and not in it.
    ReservationCheckedBeforeClaim,
    /// The released key of an order is replaced before its final check.
    ReplacedBeforeFinalCheck,
    /// The statement that deletes the key of an order for another body compares only the state.
    ReplacedWithoutAttempt,
    /// A worker sends while its key is still marked.
    SendingNotCommitted,
    /// "Sending" does not compare the lease token.
    SendingWithoutToken,
    /// A delayed statement can write the mark *not sent* after "sending".
    MarkWithoutVersion,
    /// A worker writes the mark *not sent* after a call with an unknown outcome.
    MarkAfterUnknownCall,
    /// The release job treats a marked key as `ON_ABSENT` says.
    MarkedKeyReleased,
    /// The release job treats a key with a 202 and a call with an unknown outcome as `ON_ABSENT`
    /// says.
    SentKeyReleased,
    /// The check before a call ignores the deadline.
    DeadlineNotChecked,
    /// A worker gives an unsent request up by deleting its key.
    GiveUpDeletesKey,
    /// After the deadline, any "no such booking" releases the key, even inside the in-flight window.
    OverdueReleasedImmediately,
    /// `DELETE` stores a refusal for any key in progress.
    WithdrawWithoutMark,
    /// A request checks that its order is open before its claim, and not under a lock.
    ClosingCheckedBeforeClaim,
    /// A closed order counts as settled although its released key awaits the final check.
    CancelledBeforeFinalCheck,
    /// The reservations of a closed order are cancelled before its key is read.
    ReservationsReadBeforeKey,
    /// An unreadable response that reports a booking counts like a timeout.
    NoReportRule,
    /// The claim of a `POST /reservations` does not check that its order is open.
    PostIgnoresClosing,
    /// "No such booking" is believed although no lookup has found a booking.
    EveryDenialBelieved,
}

/// The rules of one run.
#[derive(Debug, Clone, Copy)]
pub struct Rules {
    pub mutation: Option<Mutation>,
    pub timing: Timing,
}

impl Rules {
    pub fn begin(&self, situation: &KeySituation, origin: LeaseOrigin, trigger: Trigger) -> Step {
        match (self.mutation, origin, trigger) {
            (Some(Mutation::TakeoverSendsBlindly), LeaseOrigin::TakeOver, _) => Step::Send,
            (
                Some(Mutation::ReleaseWithoutLookup),
                LeaseOrigin::TakeOver | LeaseOrigin::Recheck,
                Trigger::Recovery { .. },
            ) => Step::Release,
            _ => situation.begin(origin, trigger),
        }
    }

    pub fn after_not_found(&self, situation: &KeySituation, trigger: Trigger) -> Step {
        self.mutated_situation(situation).after_not_found(trigger, &self.timing)
    }

    pub fn absence_is_certain(&self, situation: &KeySituation) -> bool {
        self.mutated_situation(situation).absence_is_certain(&self.timing)
    }

    pub fn may_send(&self, situation: &KeySituation, absent: bool) -> bool {
        let checks = !matches!(
            self.mutation,
            Some(Mutation::TakeoverSendsBlindly | Mutation::DeduplicationNotRechecked)
        );
        !checks || self.mutated_situation(situation).may_send(absent)
    }

    /// A worker that believes absence immediately acts as if nothing had ever been sent.
    fn mutated_situation(&self, situation: &KeySituation) -> KeySituation {
        match self.mutation {
            Some(Mutation::AbsenceBelievedImmediately) => {
                KeySituation { unknown_send_age_ms: None, ..*situation }
            }
            _ => *situation,
        }
    }

    pub fn refusal_is_trusted(&self, situation: &KeySituation) -> bool {
        self.mutation == Some(Mutation::RefusalBelievedImmediately)
            || situation.refusal_is_trusted(&self.timing)
    }

    pub fn looks_up_after_refusal(&self, capabilities: Capabilities) -> bool {
        capabilities.lookup && self.mutation != Some(Mutation::RefusalStoredWithoutLookup)
    }

    pub fn no_call_in_doubt(&self, situation: &KeySituation) -> bool {
        self.mutation == Some(Mutation::UnclaimAfterUnknownCall) || situation.no_call_in_doubt()
    }

    pub fn sends_without_lease(&self) -> bool {
        self.mutation == Some(Mutation::NoLeaseCheck)
    }
}
