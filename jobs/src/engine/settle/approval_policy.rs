//! Decides the next step for a key whose request waits for approval (`docs/api/approvals.md`).
//!
//! No step here sends the request again or releases the key. Like `policy.rs`, these functions use
//! no clock, no network and no database, and the model checker runs them.
#![doc = include_str!("approval_policy.md")]

use super::policy::{KeySituation, Timing};
use crate::booking::freshness::{LookupStamp, WriteHistory};

/// For this long after the start of the wait, or after a withdrawal, lookups use the short pause.
pub(crate) const FAST_POLLING_FOR_MS: i64 = 60_000;
const FAST_POLL_INTERVAL_MS: i64 = 3_000;
const SLOW_POLL_INTERVAL_MS: i64 = 45_000;
/// An undecided key is listed for an operator after this time, or `ESCALATE_BEFORE_START_MS` before
/// its booking starts.
const ESCALATE_AFTER_MS: i64 = 86_400_000;
const ESCALATE_BEFORE_START_MS: i64 = 3_600_000;

/// What a lookup shows under our reference.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum ObservedBooking {
    Pending,
    /// A booking is pending under another id, and may belong to an earlier request.
    PendingAmbiguous,
    /// The booking is active with the requested values.
    Booked,
    /// The booking is active, but the lookup cannot tell whether the change was applied.
    BookedAmbiguous,
    /// The booking is active with the values from before the change.
    BookedAsBefore,
    /// The booking is active with values that we did not request.
    BookedWithOtherValues,
    /// No booking is active, and the one with the stored id is refused, cancelled or expired.
    Ended,
    /// The booking that we asked to change is cancelled or expired.
    Lost,
    /// The booking has the values of our change, and was declined.
    Declined,
    Absent,
}

impl ObservedBooking {
    const fn is_active(self) -> bool {
        !matches!(self, Self::Ended | Self::Lost | Self::Declined | Self::Absent)
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum ApprovalStep {
    Wait,
    /// Keep waiting, and list the key for an operator.
    AskOperator,
    Confirm,
    /// Store an ordinary refusal. A reservation stays as it is.
    Refuse,
    /// Store the refusal of a change, and cancel its reservation.
    RefuseAndCancel,
    /// Cancel the booking in the booking system.
    Withdraw,
    /// Store the refusal of a withdrawn request. For a change, also cancel the reservation.
    EndWithdrawn,
}

/// The facts about a key that waits for approval, at the time of a lookup's data.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct ApprovalFacts {
    pub is_change: bool,
    /// Somebody has asked to withdraw the request, and the booking system has not refused that.
    pub is_unwanted: bool,
    pub writes: WriteHistory,
    pub stamp: LookupStamp,
}

impl ApprovalFacts {
    /// Whether none of our calls can still arrive. Only then is an ended booking, or a refused
    /// withdrawal, final.
    pub(crate) fn no_call_in_flight(self) -> bool {
        self.writes.answered_at_ms.is_some() || self.writes.is_past_call_window(self.stamp)
    }

    /// Whether a lagging search may be showing the booking that our change has replaced. The worker
    /// must then neither cancel it nor store its id.
    pub(super) fn may_be_replaced_booking(self, seen: ObservedBooking) -> bool {
        self.is_change
            && !self.writes.is_past_call_window(self.stamp)
            && !matches!(seen, ObservedBooking::Pending | ObservedBooking::Booked)
    }

    /// Whether the lookup proves that no withdrawal has taken effect, or can still do so.
    pub fn disproves_withdrawal(self, seen: ObservedBooking) -> bool {
        seen.is_active() && self.writes.are_visible(self.stamp)
    }

    pub fn next_step(self, seen: ObservedBooking) -> ApprovalStep {
        let may_be_withdrawn = self.writes.withdrawn_at_ms.is_some();
        let is_late = self.writes.is_past_call_window(self.stamp);
        let is_current = self.stamp.may_confirm_approval(self.writes.window_ms);
        let may_refuse = self.stamp.may_end_approval(&self.writes);
        match seen {
            _ if may_be_withdrawn && !seen.is_active() => self.after_cancelled(),
            ObservedBooking::Pending
                if self.is_unwanted && self.writes.is_withdrawal_in_doubt() =>
            {
                ApprovalStep::Withdraw
            }
            _ if may_be_withdrawn && !self.disproves_withdrawal(seen) => ApprovalStep::Wait,
            ObservedBooking::Declined => ApprovalStep::RefuseAndCancel,
            _ if self.may_be_replaced_booking(seen) => ApprovalStep::Wait,
            ObservedBooking::Lost => ApprovalStep::RefuseAndCancel,
            ObservedBooking::Ended if self.no_call_in_flight() && may_refuse => {
                ApprovalStep::Refuse
            }
            // Keep waiting. Staff may have moved the booking out of the search's range, and may
            // still approve it.
            ObservedBooking::Ended | ObservedBooking::Absent => ApprovalStep::Wait,
            ObservedBooking::Booked if is_current => ApprovalStep::Confirm,
            ObservedBooking::BookedAmbiguous if is_late && is_current => ApprovalStep::Confirm,
            ObservedBooking::BookedAsBefore if is_late => ApprovalStep::Refuse,
            _ if self.is_unwanted => ApprovalStep::Withdraw,
            ObservedBooking::BookedWithOtherValues => ApprovalStep::AskOperator,
            _ => ApprovalStep::Wait,
        }
    }

    /// Returns the step after our withdrawal has succeeded. The key keeps waiting while a delayed
    /// call could still make another booking.
    pub fn after_cancelled(self) -> ApprovalStep {
        if self.no_call_in_flight() { ApprovalStep::EndWithdrawn } else { ApprovalStep::Wait }
    }
}

/// Returns the time until the next lookup. That is the usual pause, unless the in-flight window
/// ends sooner, or the booking will have been missing for `ABSENT_AFTER` by then.
pub(crate) fn next_lookup_in_ms(
    is_quick: bool,
    situation: &KeySituation,
    absent_for_ms: Option<i64>,
    timing: &Timing,
) -> i64 {
    let wait_left_ms = situation.window_left_ms(timing);
    let absence_left_ms = absent_for_ms.map(|ms| timing.absent_after_ms - ms);
    let pause = if is_quick { FAST_POLL_INTERVAL_MS } else { SLOW_POLL_INTERVAL_MS };
    wait_left_ms.into_iter().chain(absence_left_ms).filter(|ms| *ms > 0).fold(pause, i64::min)
}

/// Returns when to list a key for an operator, if it has waited for approval since `since_ms`.
pub(crate) fn escalate_at_ms(since_ms: i64, starts_at_ms: Option<i64>) -> i64 {
    let near = starts_at_ms.map_or(i64::MAX, |start| start - ESCALATE_BEFORE_START_MS);
    near.clamp(since_ms + FAST_POLLING_FOR_MS, since_ms + ESCALATE_AFTER_MS)
}

#[cfg(test)]
mod tests {
    use super::super::policy::Capabilities;
    use super::*;

    const DAY: i64 = 86_400_000;

    #[test]
    fn a_person_is_told_after_a_day_or_an_hour_before_the_start_but_not_in_the_first_minute() {
        for (start, listed) in [
            (None, DAY),
            (Some(30 * DAY), DAY),
            (Some(DAY / 2), DAY / 2 - 3_600_000),
            (Some(1_000), 60_000),
        ] {
            assert_eq!(escalate_at_ms(0, start), listed, "{start:?}");
        }
    }

    #[test]
    fn the_next_look_comes_when_time_alone_changes_the_step() {
        let timing = Timing {
            booking_timeout_ms: 10_000,
            absent_after_ms: 60_000,
            booking_key_retention_ms: DAY,
        };
        let capabilities = Capabilities { idempotent: false, lookup: true };
        for (is_quick, sent_ago, absent_for, next) in [
            (true, 1_000, None, 3_000),
            (false, 61_000, None, 9_000),
            (false, DAY, None, 45_000),
            (false, DAY, Some(50_000), 10_000),
            (false, DAY, Some(70_000), 45_000),
        ] {
            let situation = KeySituation { capabilities, unknown_send_age_ms: Some(sent_ago) };
            assert_eq!(next_lookup_in_ms(is_quick, &situation, absent_for, &timing), next);
        }
    }
}
