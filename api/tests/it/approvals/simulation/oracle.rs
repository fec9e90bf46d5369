//! Decides whether a final response was true.

use std::ops::RangeInclusive;
use std::time::Duration;

use chrono::{DateTime, Utc};
use serde_json::Value;

use super::bookings::{Booking, StaffAction, Status, Values};
use super::caller::Change;
use super::profile::Protocol;
use super::system::{CallKind, Order, Version};

/// A worker decides on its last calls: a lookup, a write, and the lookup that checks it.
const DECIDING_CALLS: usize = 3;

/// What a response tells its caller.
#[derive(Clone, Copy, Debug)]
pub enum Answer {
    Booked { has_waited: bool },
    NotBooked,
    Changed(Change),
    NotChanged(Change),
    Cancelled,
    NotCancelled,
    Refreshed(Values),
}

impl Order {
    /// Whether the answer was true at some moment of the period, or would have been without an act
    /// of staff that the system had not shown yet. Lag never excuses missing a write of our own.
    pub(super) fn bears_out(
        &self,
        answer: Answer,
        period: RangeInclusive<Duration>,
        protocol: Protocol,
    ) -> bool {
        let (from, until) = period.into_inner();
        let responses = self.responses.iter().rev().filter(|(made, _)| *made <= until);
        let shown = responses.take(DECIDING_CALLS).map(|(_, shows)| *shows).min().unwrap_or(from);
        for version in self.versions.iter().rev().filter(|version| version.since <= until) {
            if self.fits(answer, version.bookings.iter().find(|one| one.is_active()), protocol) {
                return true;
            }
            let was_hidden = version.staff.is_some() && version.since > shown;
            if version.since < from && !was_hidden {
                return false;
            }
        }
        self.fits(answer, None, protocol)
    }

    fn fits(&self, answer: Answer, active: Option<&Booking>, protocol: Protocol) -> bool {
        let Some(&Booking { status, values, .. }) = active else {
            return matches!(answer, Answer::NotBooked | Answer::NotChanged(_) | Answer::Cancelled);
        };
        let is_accepted = status == Status::Accepted;
        match answer {
            // The contract confirms other values unless the booking has waited for approval.
            Answer::Booked { has_waited } => {
                is_accepted && (values == Values::first() || (self.was_edited() && !has_waited))
            }
            // With a mapping, a quantity that the booking shows does not wait.
            Answer::Changed(change @ Change::Resize(_)) if protocol == Protocol::Mapping => {
                change.shows_in(values)
            }
            Answer::Changed(change) => {
                change.shows_in(values) && (is_accepted || self.hid_edit(change.by_staff()))
            }
            Answer::NotChanged(change) => {
                !change.shows_in(values) || self.acts().any(|act| act == change.by_staff())
            }
            Answer::Refreshed(stored) => values == stored,
            Answer::NotCancelled => true,
            Answer::NotBooked | Answer::Cancelled => false,
        }
    }

    /// Whether staff made this edit, and the lookup before our next write could not show it yet. If
    /// that write asks for the same values, nothing tells the edit from its approval.
    fn hid_edit(&self, edit: StaffAction) -> bool {
        let mut later = self.versions.iter().skip_while(|version| version.staff != Some(edit));
        let (Some(edit), Some(write)) = (later.next(), later.find(|one| one.staff.is_none()))
        else {
            return false;
        };
        let lookup = self.responses.iter().rfind(|(made, _)| *made < write.since);
        lookup.is_some_and(|(_, shows)| *shows < edit.since) && !self.showed_edit(edit, write)
    }

    /// Whether any replica showed the edit to the request that made the first change. After a fault
    /// or an earlier change, the service may have had to discard that response.
    fn showed_edit(&self, edit: &Version, write: &Version) -> bool {
        let is_first =
            self.count(CallKind::Change) == 1 && self.calls.iter().all(|call| call.1.is_none());
        let asked = self.requests.iter().copied().rfind(|at| *at < write.since);
        let period = asked.unwrap_or(write.since)..write.since;
        is_first
            && self
                .responses
                .iter()
                .any(|(made, shows)| period.contains(made) && *shows >= edit.since)
    }

    /// Whether staff have declined the open move to this start, and the service must know that it
    /// had arrived. One lookup does not prove that, because its server may have been killed.
    pub(super) fn has_declined(&self, start: DateTime<Utc>) -> bool {
        let [.., write, decision] = self.versions.as_slice() else { return false };
        let lookups = self.calls.iter().rev().take_while(|call| **call == (CallKind::Lookup, None));
        let responses = self.responses.iter().rev().take(lookups.count());
        let pending = responses.filter(|(_, shows)| (write.since..decision.since).contains(shows));
        decision.staff == Some(StaffAction::Restore)
            && self.judged_at < write.since
            && !self.was_edited()
            && write.bookings.iter().any(|one| one.is_active() && one.values.start == start)
            && pending.count() >= DECIDING_CALLS
    }

    pub fn was_edited(&self) -> bool {
        self.acts().any(StaffAction::is_edit)
    }

    /// Whether the reservation is what the system holds now.
    pub fn agrees_with(&self, reservation: &Value) -> bool {
        let here = (reservation["status"] == "confirmed").then(|| values_of(reservation));
        here.map(|values| (Status::Accepted, values))
            == self.active().map(|booking| (booking.status, booking.values))
    }
}

pub fn values_of(reservation: &Value) -> Values {
    Values {
        quantity: reservation["quantity"].as_u64().unwrap(),
        start: reservation["starts_at"].as_str().unwrap().parse().unwrap(),
    }
}
