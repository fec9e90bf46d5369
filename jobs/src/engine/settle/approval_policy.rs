//! Decides about a key whose request the booking system has, and about which it still decides
//! (`docs/api/approvals.md`).
//!
//! No step here sends the request again or releases the key. Like `policy.rs`, these functions use
//! no clock, no network and no database, and the model check runs them.

use super::policy::{Situation, Timing};
use crate::booking::freshness::{Stamp, Writes};

/// For so long after a key has begun to wait, or somebody has withdrawn it, it is looked up often.
pub const QUICK_FOR_MS: i64 = 60_000;
const QUICK_PAUSE_MS: i64 = 3_000;
const SLOW_PAUSE_MS: i64 = 45_000;
/// A person is told after this time, or this long before the start.
const PATIENCE_MS: i64 = 86_400_000;
const BEFORE_START_MS: i64 = 3_600_000;

/// What a lookup shows under our reference.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Seen {
    Pending,
    /// It is pending under another id, and may be the booking of an earlier request.
    PendingUntold,
    /// It stands with the requested values.
    Booked,
    /// It stands, but shows no value that tells the change from what was before.
    BookedUntold,
    /// It stands with the values before the change.
    BookedAsBefore,
    /// It stands with values that nobody here has asked for.
    BookedOtherwise,
    /// Nothing stands, and the booking with the stored id is refused, cancelled or expired.
    Ended,
    /// The same for a change, if that booking is cancelled or expired.
    Lost,
    /// It is refused with the values of the change.
    Declined,
    Absent,
}

impl Seen {
    const fn is_active(self) -> bool {
        !matches!(self, Self::Ended | Self::Lost | Self::Declined | Self::Absent)
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Next {
    Wait,
    /// Wait, and tell a person.
    AskPerson,
    Confirm,
    /// Store an ordinary refusal. A reservation stays as it is.
    Refuse,
    /// Store the refusal of a change, and cancel its reservation.
    LoseSlot,
    /// Cancel the booking in the booking system.
    Withdraw,
    /// Store the refusal that says so. A reservation is cancelled with it.
    EndWithdrawn,
}

/// What is known about a waiting key at the time that a lookup speaks for.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct Waiting {
    pub is_change: bool,
    /// Somebody wants it cancelled, and the booking system has not refused that.
    pub is_unwanted: bool,
    pub writes: Writes,
    pub stamp: Stamp,
}

impl Waiting {
    /// Whether an end of the booking, or a refusal to cancel it, is the last word.
    #[must_use]
    pub fn is_final(self) -> bool {
        self.writes.answered_at_ms.is_some() || self.writes.have_arrived(self.stamp)
    }

    /// A change may have replaced this booking, and the search may not show that yet. So nobody
    /// cancels it, and the key keeps the id that it has.
    pub(super) fn may_be_predecessor(self, seen: Seen) -> bool {
        self.is_change
            && !self.writes.have_arrived(self.stamp)
            && !matches!(seen, Seen::Pending | Seen::Booked)
    }

    /// Whether the lookup proves that no withdrawal has taken effect, or can still do so.
    #[must_use]
    pub fn disproves_withdrawal(self, seen: Seen) -> bool {
        seen.is_active() && self.writes.are_visible(self.stamp)
    }

    #[must_use]
    pub fn after(self, seen: Seen) -> Next {
        let may_be_withdrawn = self.writes.withdrawn_at_ms.is_some();
        let is_late = self.writes.have_arrived(self.stamp);
        let is_current = self.stamp.may_confirm_approval(self.writes.window_ms);
        match seen {
            _ if may_be_withdrawn && !seen.is_active() => self.after_cancelled(),
            Seen::Pending if self.is_unwanted && self.writes.doubt_withdrawal() => Next::Withdraw,
            _ if may_be_withdrawn && !self.disproves_withdrawal(seen) => Next::Wait,
            Seen::Declined => Next::LoseSlot,
            _ if self.may_be_predecessor(seen) => Next::Wait,
            Seen::Lost => Next::LoseSlot,
            Seen::Ended if self.is_final() => Next::Refuse,
            // Staff may have moved it out of the search, so it may be approved at any time.
            Seen::Ended | Seen::Absent => Next::Wait,
            Seen::Booked if is_current => Next::Confirm,
            Seen::BookedUntold if is_late && is_current => Next::Confirm,
            Seen::BookedAsBefore if is_late => Next::Refuse,
            _ if self.is_unwanted => Next::Withdraw,
            Seen::BookedOtherwise => Next::AskPerson,
            _ => Next::Wait,
        }
    }

    /// The step after the booking system has cancelled the booking for us. Another send may still
    /// make a second one.
    #[must_use]
    pub fn after_cancelled(self) -> Next {
        if self.is_final() { Next::EndWithdrawn } else { Next::Wait }
    }
}

/// When the release job looks again: after a pause, or when the wait after the last send is over, or
/// an absence has lasted for `ABSENT_AFTER`.
#[must_use]
pub fn next_look_in_ms(
    is_quick: bool,
    situation: &Situation,
    absent_for_ms: Option<i64>,
    timing: &Timing,
) -> i64 {
    let wait_left_ms = situation.unknown_send_age_ms.map(|age| timing.settles_after_ms() - age);
    let absence_left_ms = absent_for_ms.map(|ms| timing.absent_after_ms - ms);
    let pause = if is_quick { QUICK_PAUSE_MS } else { SLOW_PAUSE_MS };
    wait_left_ms.into_iter().chain(absence_left_ms).filter(|ms| *ms > 0).fold(pause, i64::min)
}

/// When a key that has waited `since_ms` goes on the list for a person.
#[must_use]
pub fn list_at_ms(since_ms: i64, starts_at_ms: Option<i64>) -> i64 {
    let near = starts_at_ms.map_or(i64::MAX, |start| start - BEFORE_START_MS);
    near.clamp(since_ms + QUICK_FOR_MS, since_ms + PATIENCE_MS)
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
            assert_eq!(list_at_ms(0, start), listed, "{start:?}");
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
            let situation = Situation { capabilities, unknown_send_age_ms: Some(sent_ago) };
            assert_eq!(next_look_in_ms(is_quick, &situation, absent_for, &timing), next);
        }
    }
}
