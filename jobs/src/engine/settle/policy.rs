//! Decides what a worker may do next and what it may believe (`docs/reference/recovery.md`).
//!
//! These functions use no clock, no network and no database. The model checker runs them over every
//! order of events.
#![doc = include_str!("policy.md")]

use std::time::Duration;

use entity::key::Record;
use entity::lifecycle::LeaseOrigin;

use crate::booking::adapter::{AdapterProperties, WriteReply};
use crate::booking::freshness::LookupStamp;

/// An operator who has raised `ABSENT_AFTER` has allowed for slow calls already.
const MAX_LATE_CALL_DELAY_MS: i64 = 300_000;

/// What the booking system can do.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct Capabilities {
    /// It deduplicates by our key.
    pub idempotent: bool,
    /// It answers lookups by reference.
    pub lookup: bool,
}

impl Capabilities {
    /// Whether the service can find out what became of a request. Otherwise only a person can.
    pub(crate) const fn reveal_outcomes(self) -> bool {
        self.idempotent || self.lookup
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct Timing {
    /// How long we wait for the response to one call (`BOOKING_TIMEOUT`).
    pub booking_timeout_ms: i64,
    /// How long after its timeout a call may still take effect (`ABSENT_AFTER`).
    pub absent_after_ms: i64,
    /// How long the booking system recognises a repeated request (`BOOKING_KEY_RETENTION`).
    pub booking_key_retention_ms: i64,
}

impl Timing {
    /// Returns the in-flight window: how long after its start a call can still take effect.
    pub const fn in_flight_window_ms(&self) -> i64 {
        self.booking_timeout_ms.saturating_add(self.absent_after_ms)
    }

    /// Returns how long a lookup may show the old values after a change.
    pub const fn lag_ms(&self, system: &AdapterProperties) -> i64 {
        if system.lags { self.absent_after_ms } else { 0 }
    }

    /// Returns how much later a call counts as having begun if its late commit would do harm
    /// (`late_calls.rs`). With the default settings, that gives a wait of 280 s.
    pub fn late_call_delay_ms(&self) -> i64 {
        self.in_flight_window_ms().saturating_mul(3).min(MAX_LATE_CALL_DELAY_MS)
    }

    /// Returns the age up to which a system that deduplicates remembers a reference long enough for
    /// a new call.
    pub(super) const fn deduplicates_for_ms(&self) -> i64 {
        self.booking_key_retention_ms - self.in_flight_window_ms()
    }
}

/// Why a worker works on a key.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Trigger {
    /// Somebody has just asked for the work. The worker tries until `ANSWER_WITHIN`.
    Request,
    /// The release job wants to know what happened. It tries once, and again in a later run.
    Recovery {
        /// `ON_ABSENT=rebook`: if there is no booking, send it again.
        rebook: bool,
    },
}

/// The next step of a worker.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Step {
    LookUp,
    /// Send the booking, for the first time or again, under the same reference.
    Send,
    /// Turn the hold into a booking.
    Confirm,
    /// Store a new reference, because the last one cannot be used again. Then book under the new
    /// one.
    NewReference,
    /// There is no booking: release the key.
    Release,
    /// Nothing more can be done now.
    Stop,
}

/// How a worker leaves a key without an outcome.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum LeaveAction {
    /// The key stays `in_progress`, and the release job takes it over.
    EndLease,
    /// The key becomes `outcome_unknown` until the next recheck.
    MarkUnknown,
}

/// What the reply to a write proves.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ReplyCertainty {
    /// The worker acts on the reply.
    Conclusive,
    /// This call did nothing, but an earlier one may still take effect.
    Inconclusive,
    /// This call may have had an effect, or may still have one. The worker must record it.
    InDoubt,
}

impl ReplyCertainty {
    /// Classifies the response to a write. Both flags come from the [`KeySituation`] in which the
    /// call began.
    pub const fn of<T>(
        reply: &WriteReply<T>,
        refusal_is_trusted: bool,
        no_call_in_doubt: bool,
    ) -> Self {
        match reply {
            WriteReply::Unknown(_) | WriteReply::Pending { .. } => Self::InDoubt,
            WriteReply::Refused(_) if !refusal_is_trusted => Self::Inconclusive,
            WriteReply::NoEffect(_) if !no_call_in_doubt => Self::Inconclusive,
            WriteReply::Done { .. } | WriteReply::Refused(_) | WriteReply::NoEffect(_) => {
                Self::Conclusive
            }
            WriteReply::Declined | WriteReply::Spent => Self::Conclusive,
        }
    }
}

/// What is known about a key at one moment.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct KeySituation {
    /// What the booking system can do for this key now.
    pub capabilities: Capabilities,
    /// Age of the last request that may have had an effect, counted from the latest time at which
    /// it could have begun. It is negative while `late_calls.rs` delays that time, and `None` if there
    /// was no request.
    pub unknown_send_age_ms: Option<i64>,
}

impl KeySituation {
    /// Builds the situation. It switches deduplication off once the reference is so old that the
    /// booking system may forget it before a new call arrives.
    pub fn new(
        capabilities: Capabilities,
        timing: &Timing,
        reference_age_ms: i64,
        unknown_call_age_ms: Option<i64>,
    ) -> Self {
        let remembered = reference_age_ms < timing.deduplicates_for_ms();
        let capabilities =
            Capabilities { idempotent: capabilities.idempotent && remembered, ..capabilities };
        Self { capabilities, unknown_send_age_ms: unknown_call_age_ms }
    }

    /// Builds the situation from a record that was read `since_ms` ago.
    pub(crate) fn of(
        record: &Record,
        since_ms: i64,
        capabilities: Capabilities,
        timing: &Timing,
    ) -> Self {
        let age_of = |at_ms: i64| record.now_ms - at_ms + since_ms;
        Self::new(
            capabilities,
            timing,
            age_of(record.created_at_ms),
            record.maybe_sent_until_ms.map(age_of),
        )
    }

    /// Moves the situation back from the start of a lookup to the time of its data, which is
    /// earlier for a cached response.
    pub(crate) fn as_of(self, stamp: LookupStamp) -> Self {
        let earlier_ms = stamp.began_ms - stamp.as_of_ms();
        Self { unknown_send_age_ms: self.unknown_send_age_ms.map(|age| age - earlier_ms), ..self }
    }

    /// Returns how long the reservation's next change must wait, because a delayed call of this one
    /// could undo it. Deduplication makes the wait unnecessary, unless the system applies repeated
    /// changes again (`repeats_changes`).
    pub(crate) fn delays_next_change_ms(
        &self,
        timing: &Timing,
        repeats_changes: bool,
    ) -> Option<i64> {
        if self.capabilities.idempotent && !repeats_changes {
            return None;
        }
        self.window_left_ms(timing)
    }

    /// Returns how much longer an earlier request may arrive at the booking system.
    pub(crate) fn window_left_ms(&self, timing: &Timing) -> Option<i64> {
        Some(timing.in_flight_window_ms() - self.unknown_send_age_ms?).filter(|ms| *ms > 0)
    }

    /// Whether an earlier request may still arrive at the booking system. Until then neither a
    /// refusal nor, without deduplication, "not found" proves anything.
    fn may_still_arrive(&self, timing: &Timing) -> bool {
        self.unknown_send_age_ms.is_some_and(|age| age < timing.in_flight_window_ms())
    }

    /// Whether a final refusal settles the key.
    pub fn refusal_is_trusted(&self, timing: &Timing) -> bool {
        !self.may_still_arrive(timing)
    }

    /// Whether no call under this key has an unknown outcome. Only then does a call without an
    /// effect, such as a failed connection or a 429, prove that nothing is booked.
    pub const fn no_call_in_doubt(&self) -> bool {
        self.unknown_send_age_ms.is_none()
    }

    /// Whether "not found" settles the key.
    pub(crate) fn absence_is_trusted(&self, timing: &Timing) -> bool {
        self.capabilities.idempotent || !self.may_still_arrive(timing)
    }

    /// Whether "not found" holds forever, because no earlier request can arrive any more. Where the
    /// booking system deduplicates, `absence_is_trusted` is true earlier: a second request would
    /// not book twice.
    pub fn absence_is_certain(&self, timing: &Timing) -> bool {
        !self.may_still_arrive(timing)
    }

    /// Whether a booking call now cannot book twice. Ask immediately before the call, because the
    /// booking system may have forgotten our key meanwhile. `absent` means that a lookup since the
    /// last call found nothing when no call could still arrive, or that the reference is new.
    pub const fn may_send(&self, absent: bool) -> bool {
        self.unknown_send_age_ms.is_none() || self.capabilities.idempotent || absent
    }

    /// The first step of a worker.
    pub const fn begin(&self, origin: LeaseOrigin, trigger: Trigger) -> Step {
        match origin {
            LeaseOrigin::First => Step::Send,
            LeaseOrigin::AfterRelease if self.capabilities.lookup => Step::LookUp,
            // Without lookup only an operator releases a key, and an operator's "not booked" is
            // believed.
            LeaseOrigin::AfterRelease => Step::Send,
            LeaseOrigin::TakeOver | LeaseOrigin::Recheck if self.capabilities.lookup => {
                Step::LookUp
            }
            LeaseOrigin::TakeOver | LeaseOrigin::Recheck => {
                match (self.unknown_send_age_ms, trigger) {
                    (None, Trigger::Recovery { rebook: false }) => Step::Release,
                    (None, Trigger::Request | Trigger::Recovery { rebook: true }) => Step::Send,
                    (Some(_), _) if self.capabilities.idempotent => Step::Send,
                    (Some(_), Trigger::Request | Trigger::Recovery { .. }) => Step::Stop,
                }
            }
        }
    }

    /// The step after "not found". Call it on the situation in which the lookup began, because the
    /// result is as old as that.
    pub fn after_not_found(&self, trigger: Trigger, timing: &Timing) -> Step {
        if !self.absence_is_trusted(timing) {
            return Step::Stop;
        }
        match trigger {
            Trigger::Request | Trigger::Recovery { rebook: true } => Step::Send,
            Trigger::Recovery { rebook: false } => Step::Release,
        }
    }

    /// Returns the step after the reference's hold has expired. A delayed confirmation could revive
    /// that hold, so nothing is booked until the in-flight window is over. Call it on the situation
    /// in which the call began, so that retries do not extend that window.
    pub fn after_spent(&self, trigger: Trigger, timing: &Timing) -> Step {
        match trigger {
            _ if self.may_still_arrive(timing) => Step::Stop,
            Trigger::Request | Trigger::Recovery { rebook: true } => Step::NewReference,
            Trigger::Recovery { rebook: false } => Step::Release,
        }
    }

    /// Like [`KeySituation::after_not_found`], but replaces a reference that `is_doubted`: the
    /// system responded with 5xx when we reused it. Some suppliers reject used references that way.
    /// That call may also have booked, so the replacement waits for the in-flight window.
    pub fn after_not_found_or_doubted(
        &self,
        is_doubted: bool,
        trigger: Trigger,
        timing: &Timing,
    ) -> Step {
        if is_doubted {
            self.after_spent(trigger, timing)
        } else {
            self.after_not_found(trigger, timing)
        }
    }

    /// The step after an inconclusive call.
    pub const fn after_inconclusive(&self, trigger: Trigger) -> Step {
        match trigger {
            Trigger::Recovery { .. } => Step::Stop,
            Trigger::Request if self.capabilities.lookup => Step::LookUp,
            Trigger::Request if self.capabilities.idempotent => Step::Send,
            Trigger::Request => Step::Stop,
        }
    }

    /// How to leave a key that cannot be settled now. `sent`: this attempt sent a request and does
    /// not know its effect. `repeatable`: the request may always be sent again (a change).
    pub const fn leave(&self, trigger: Trigger, sent: bool, repeatable: bool) -> LeaveAction {
        let only_an_operator_can_tell = !repeatable && !self.capabilities.reveal_outcomes();
        match (self.unknown_send_age_ms, trigger) {
            // Nothing was ever sent, so there is nothing for an operator to find out.
            (None, _) if only_an_operator_can_tell => LeaveAction::EndLease,
            (_, Trigger::Recovery { .. }) => LeaveAction::MarkUnknown,
            (_, Trigger::Request) if only_an_operator_can_tell && !sent => LeaveAction::MarkUnknown,
            (_, Trigger::Request) => LeaveAction::EndLease,
        }
    }

    /// Returns the time until the next recheck of an unknown key: the rest of the in-flight window,
    /// or else a pause that doubles with each recheck. `None` means that only an operator can
    /// settle the key.
    pub fn next_check_in_ms(&self, timing: &Timing, recheck_count: i64) -> Option<i64> {
        if !self.capabilities.reveal_outcomes() {
            return None;
        }
        let pause = backoff_ms(recheck_count);
        Some(match self.window_left_ms(timing) {
            Some(left_ms) if recheck_count == 0 => left_ms,
            Some(left_ms) => left_ms.max(pause),
            None => pause,
        })
    }
}

/// The longest pause of a request's worker after an inconclusive call: 0.1 s, 0.2 s, ... 3.2 s. A
/// later `attempt` begins with longer ones, up to four times as long, so a retry does not start the
/// series again.
pub(crate) fn pause_ms(attempt: i64, pauses: u32) -> u64 {
    100 << (pauses.min(5) + u32::try_from(attempt.clamp(1, 8) - 1).unwrap_or(0)).min(7)
}

/// Returns how long a retry waits after taking over a key with an unknown outcome. This keeps an
/// impatient client from causing a flood of lookups. The first takeover does not wait.
pub(crate) fn pause_before_takeover(attempt: i64) -> Duration {
    Duration::from_millis(if attempt <= 2 { 0 } else { pause_ms(attempt, 0) })
}

/// Returns the pause before a recheck: 1 s, 2 s, 4 s, and so on up to 5 min.
pub fn backoff_ms(recheck_count: i64) -> i64 {
    repetition_pause_ms(recheck_count).min(300_000)
}

/// Returns the pause before a change or a cancellation is repeated. The longest one outlasts the
/// default wait, or an operator could never release a change that always fails.
pub(crate) fn repetition_pause_ms(recheck_count: i64) -> i64 {
    let doublings = u32::try_from(recheck_count.clamp(0, 9)).unwrap_or(9);
    (1000_i64 << doublings).min(360_000)
}

#[cfg(test)]
mod tests {
    use super::*;

    const TIMING: Timing =
        Timing { booking_timeout_ms: 10, absent_after_ms: 60, booking_key_retention_ms: 1000 };
    const BOTH: Capabilities = Capabilities { idempotent: true, lookup: true };
    const LOOKUP: Capabilities = Capabilities { idempotent: false, lookup: true };
    const DEDUP: Capabilities = Capabilities { idempotent: true, lookup: false };
    const NEITHER: Capabilities = Capabilities { idempotent: false, lookup: false };
    const JOB: Trigger = Trigger::Recovery { rebook: false };

    fn seen(capabilities: Capabilities, age: Option<i64>) -> KeySituation {
        KeySituation::new(capabilities, &TIMING, 0, age)
    }

    #[test]
    fn a_lookup_or_a_repetition_reveals_the_outcome() {
        assert_eq!(
            [BOTH, LOOKUP, DEDUP, NEITHER].map(Capabilities::reveal_outcomes),
            [true, true, true, false]
        );
    }

    #[test]
    fn a_takeover_looks_up_first_and_sends_nothing_twice_without_capabilities() {
        for origin in [LeaseOrigin::TakeOver, LeaseOrigin::Recheck] {
            for trigger in [Trigger::Request, JOB, Trigger::Recovery { rebook: true }] {
                assert_eq!(seen(BOTH, Some(0)).begin(origin, trigger), Step::LookUp);
                assert_eq!(seen(LOOKUP, Some(999)).begin(origin, trigger), Step::LookUp);
                assert_eq!(seen(DEDUP, Some(0)).begin(origin, trigger), Step::Send);
                assert_eq!(seen(NEITHER, Some(i64::MAX)).begin(origin, trigger), Step::Stop);
            }
        }
        assert_eq!(seen(NEITHER, None).begin(LeaseOrigin::TakeOver, JOB), Step::Release);
        assert_eq!(
            seen(LOOKUP, Some(999)).begin(LeaseOrigin::AfterRelease, Trigger::Request),
            Step::LookUp
        );
        assert_eq!(
            seen(NEITHER, Some(999)).begin(LeaseOrigin::AfterRelease, Trigger::Request),
            Step::Send
        );
    }

    #[test]
    fn a_request_uses_the_capabilities_and_the_job_comes_again() {
        for (capabilities, next) in [
            (BOTH, Step::LookUp),
            (LOOKUP, Step::LookUp),
            (DEDUP, Step::Send),
            (NEITHER, Step::Stop),
        ] {
            assert_eq!(seen(capabilities, Some(0)).after_inconclusive(Trigger::Request), next);
            assert_eq!(seen(capabilities, Some(0)).after_inconclusive(JOB), Step::Stop);
        }
    }

    #[test]
    fn without_deduplication_absence_is_trusted_only_once_nothing_can_arrive() {
        assert!(!seen(LOOKUP, Some(69)).absence_is_trusted(&TIMING));
        assert!(seen(LOOKUP, Some(70)).absence_is_trusted(&TIMING));
        assert!(seen(BOTH, Some(0)).absence_is_trusted(&TIMING));
        assert!(seen(LOOKUP, None).absence_is_trusted(&TIMING));
    }

    #[test]
    fn a_late_call_is_delayed_by_three_windows_but_at_most_five_minutes() {
        let delay_ms = |absent_after_ms| {
            Timing { booking_timeout_ms: 10_000, absent_after_ms, ..TIMING }.late_call_delay_ms()
        };
        assert_eq!([60_000, 90_000, 91_000].map(delay_ms), [210_000, 300_000, 300_000]);
    }

    #[test]
    fn a_refusal_is_trusted_only_once_no_earlier_request_can_arrive() {
        for capabilities in [BOTH, LOOKUP, DEDUP, NEITHER] {
            assert!(seen(capabilities, None).refusal_is_trusted(&TIMING));
            assert!(!seen(capabilities, Some(69)).refusal_is_trusted(&TIMING));
            assert!(seen(capabilities, Some(70)).refusal_is_trusted(&TIMING));
        }
    }

    #[test]
    fn an_operator_decides_only_if_something_was_sent_and_nothing_else_can_tell() {
        assert_eq!(seen(NEITHER, None).leave(JOB, false, false), LeaveAction::EndLease);
        assert_eq!(seen(NEITHER, Some(0)).leave(JOB, false, false), LeaveAction::MarkUnknown);
        assert_eq!(
            seen(NEITHER, None).leave(Trigger::Request, false, false),
            LeaveAction::EndLease
        );
        assert_eq!(
            seen(NEITHER, Some(0)).leave(Trigger::Request, false, false),
            LeaveAction::MarkUnknown
        );
        assert_eq!(
            seen(NEITHER, Some(0)).leave(Trigger::Request, true, false),
            LeaveAction::EndLease
        );
        for capabilities in [BOTH, LOOKUP, DEDUP] {
            assert_eq!(seen(capabilities, None).leave(JOB, false, false), LeaveAction::MarkUnknown);
            assert_eq!(
                seen(capabilities, Some(0)).leave(Trigger::Request, false, false),
                LeaveAction::EndLease
            );
        }
        // A change may always be sent again.
        assert_eq!(seen(NEITHER, None).leave(JOB, false, true), LeaveAction::MarkUnknown);
        assert_eq!(
            seen(NEITHER, Some(0)).leave(Trigger::Request, false, true),
            LeaveAction::EndLease
        );
    }

    #[test]
    fn a_forgotten_key_is_not_deduplicated() {
        assert!(KeySituation::new(BOTH, &TIMING, 929, Some(0)).capabilities.idempotent);
        let forgotten = KeySituation::new(BOTH, &TIMING, 930, Some(0));
        assert!(!forgotten.capabilities.idempotent && !forgotten.absence_is_trusted(&TIMING));
        let forgotten = KeySituation::new(DEDUP, &TIMING, 930, Some(0));
        assert_eq!(forgotten.begin(LeaseOrigin::TakeOver, JOB), Step::Stop);
        assert_eq!(forgotten.next_check_in_ms(&TIMING, 0), None);
    }

    #[test]
    fn a_call_is_safe_if_it_is_the_first_or_deduplicated_or_after_certain_absence() {
        assert!(seen(NEITHER, None).may_send(false));
        assert!(seen(DEDUP, Some(0)).may_send(false));
        assert!(!seen(LOOKUP, Some(999)).may_send(false));
        assert!(
            !seen(LOOKUP, Some(69)).absence_is_certain(&TIMING)
                && seen(LOOKUP, Some(70)).absence_is_certain(&TIMING)
        );
        assert!(seen(LOOKUP, Some(70)).may_send(true));
        // The booking system deduplicated at the time of the lookup and has forgotten our key
        // since.
        assert!(
            seen(BOTH, Some(5)).absence_is_trusted(&TIMING)
                && !seen(BOTH, Some(5)).absence_is_certain(&TIMING)
        );
        assert!(!KeySituation::new(BOTH, &TIMING, 930, Some(5)).may_send(false));
    }

    #[test]
    fn pauses_double_and_end_when_time_settles_the_key() {
        assert_eq!((0..12).map(backoff_ms).collect::<Vec<_>>()[..4], [1000, 2000, 4000, 8000]);
        assert_eq!(backoff_ms(99), 300_000);
        assert_eq!(seen(LOOKUP, Some(20)).next_check_in_ms(&TIMING, 0), Some(50));
        assert_eq!(seen(LOOKUP, Some(20)).next_check_in_ms(&TIMING, 1), Some(2000));
        assert_eq!(seen(LOOKUP, Some(70)).next_check_in_ms(&TIMING, 0), Some(1000));
        assert_eq!(seen(LOOKUP, Some(70)).next_check_in_ms(&TIMING, 1), Some(2000));
        assert_eq!(seen(DEDUP, None).next_check_in_ms(&TIMING, 2), Some(4000));
        assert_eq!(seen(NEITHER, Some(20)).next_check_in_ms(&TIMING, 0), None);
    }
}
