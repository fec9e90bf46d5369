//! Decides about a key whose request the booking system has, and about which it still decides
//! (`docs/api/approvals.md`).
//!
//! No step here sends the request again or releases the key. Like `policy.rs`, these functions use
//! no clock, no network and no database, and the model check runs them.

use super::policy::{Situation, Timing};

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
    /// It is refused with the values of the change.
    Declined,
    Absent,
}

impl Seen {
    /// A change may have replaced this booking, and the search may not show that yet. So nobody
    /// cancels it, and the key keeps the id that it has.
    #[must_use]
    pub const fn may_be_predecessor(self, is_change: bool, is_late: bool) -> bool {
        is_change
            && !is_late
            && matches!(self, Self::BookedUntold | Self::BookedAsBefore | Self::BookedOtherwise)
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

/// What is known about a waiting key when a call begins.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct Waiting {
    pub is_change: bool,
    /// The response to every send has named the stored id, so no send can still arrive.
    pub is_answered: bool,
    /// The wait after the last send is over: no send can arrive, and no search lags behind it.
    pub is_late: bool,
    /// Somebody wants it cancelled, and the booking system has not refused that.
    pub is_unwanted: bool,
    pub withdrawn: Withdrawn,
}

/// Whether a worker has cancelled the booking.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Withdrawn {
    No,
    /// A search may still show it.
    JustNow,
    Earlier,
}

impl Waiting {
    /// Whether an end of the booking, or a refusal to cancel it, is the last word.
    #[must_use]
    pub const fn is_final(self) -> bool {
        self.is_answered || self.is_late
    }

    #[must_use]
    pub const fn after(self, seen: Seen) -> Next {
        let was_withdrawn = !matches!(self.withdrawn, Withdrawn::No);
        match seen {
            Seen::Ended | Seen::Declined | Seen::Absent if was_withdrawn => self.after_cancelled(),
            Seen::Declined => Next::LoseSlot,
            // A change may leave a cancelled predecessor, and the search may not show the new booking.
            Seen::Ended if self.is_late || (self.is_answered && !self.is_change) => Next::Refuse,
            // Staff may have moved it out of the search, so it may be approved at any time.
            Seen::Ended | Seen::Absent => Next::Wait,
            _ if matches!(self.withdrawn, Withdrawn::JustNow) => Next::Wait,
            Seen::Booked => Next::Confirm,
            Seen::BookedUntold if self.is_late => Next::Confirm,
            Seen::BookedAsBefore if self.is_late => Next::Refuse,
            _ if seen.may_be_predecessor(self.is_change, self.is_late) => Next::Wait,
            _ if self.is_unwanted => Next::Withdraw,
            Seen::BookedOtherwise => Next::AskPerson,
            Seen::Pending | Seen::BookedUntold | Seen::BookedAsBefore => Next::Wait,
        }
    }

    /// The step after the booking system has cancelled the booking for us. Another send may still
    /// make a second one.
    #[must_use]
    pub const fn after_cancelled(self) -> Next {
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
