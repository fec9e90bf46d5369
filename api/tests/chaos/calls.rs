//! Records the writes for each reference and checks whether a repetition was allowed.

use std::collections::BTreeMap;
use std::time::Instant;

use super::booking::SystemCapabilities;
use super::booking_request::BookingRequest;
use super::settings::SETTLES_AFTER;

/// A POST to the booking system.
#[derive(Clone, Debug)]
pub struct BookingCall {
    pub item: String,
    pub process: String,
    pub arrived: Instant,
    /// When the complete and true response was written.
    pub answered: Option<Instant>,
}

#[derive(Default)]
struct ReferenceHistory {
    sent: Vec<BookingCall>,
    /// The number of calls that have not taken effect yet.
    pending_effects: usize,
    /// Since the last call that counts, a lookup got 404 while no effect was pending.
    not_found: bool,
    /// The time of the last call whose outcome is unknown to its worker.
    unknown_since: Option<Instant>,
    /// The time of the last lookup that got 404.
    not_found_at: Option<Instant>,
}

#[derive(Default)]
pub struct BookingCalls(BTreeMap<String, ReferenceHistory>);

impl BookingCalls {
    /// Records an arriving POST and returns the violated rule, if any. Without deduplication, a
    /// repeated send must follow a conclusive lookup. Without lookup, it is never allowed. A call
    /// that is turned away, as with 429, does not count, because a 202 then queues again.
    pub fn record_send(
        &mut self,
        mode: SystemCapabilities,
        request: &BookingRequest,
        process: &str,
        has_effect: bool,
        outcome_unknown: bool,
        is_turned_away: bool,
    ) -> Option<String> {
        let (reference, item) = (request.text("reference"), request.text("item_code"));
        let entry = self.0.entry(reference.clone()).or_default();
        let violation = match (entry.sent.is_empty(), mode.deduplicates, mode.looks_up) {
            (true, ..) | (_, true, _) => None,
            // Only an operator knows that nothing was booked.
            (false, false, false) => {
                (!entry.not_found).then_some("sent twice without deduplication or lookup")
            }
            (false, false, true) => {
                (!entry.not_found).then_some("sent again without a conclusive lookup")
            }
        };
        let violation = violation
            .map(|rule| format!("{rule}: {reference} by {process}, before by {:?}", entry.sent));
        entry.not_found = is_turned_away && violation.is_none();
        entry.pending_effects += usize::from(has_effect);
        if outcome_unknown {
            entry.unknown_since = Some(Instant::now());
        }
        entry.sent.push(BookingCall {
            item,
            process: process.to_owned(),
            arrived: Instant::now(),
            answered: None,
        });
        violation
    }

    /// Whether the sender may assume that no earlier call is in flight, because a lookup got 404
    /// long after the last call with an unknown outcome. Half of the required time is enough here,
    /// so that delays on the way do not matter.
    pub fn is_conclusive(&self, reference: &str) -> bool {
        let Some(entry) = self.0.get(reference) else { return true };
        let Some(sent) = entry.unknown_since else { return true };
        entry
            .not_found_at
            .is_some_and(|lookup| lookup.saturating_duration_since(sent) >= SETTLES_AFTER / 2)
    }

    pub fn all(&self) -> impl Iterator<Item = &BookingCall> {
        self.0.values().flat_map(|entry| &entry.sent)
    }

    pub fn took_effect(&mut self, reference: &str) {
        if let Some(entry) = self.0.get_mut(reference) {
            entry.pending_effects -= 1;
        }
    }

    /// A lookup gets 404.
    pub fn record_not_found(&mut self, reference: &str) {
        if let Some(entry) = self.0.get_mut(reference) {
            entry.not_found = entry.pending_effects == 0;
            entry.not_found_at = Some(Instant::now());
        }
    }

    /// The last POST got its complete and true response.
    pub fn answered(&mut self, reference: &str) {
        if let Some(last) = self.0.get_mut(reference).and_then(|entry| entry.sent.last_mut()) {
            last.answered = Some(Instant::now());
        }
    }

    pub fn has_pending_effects(&self) -> bool {
        self.0.values().any(|entry| entry.pending_effects > 0)
    }

    /// The POST for this reference, or `None` if there were several.
    pub fn only_one(&self, reference: &str) -> Option<BookingCall> {
        match self.0.get(reference)?.sent.as_slice() {
            [only] => Some(only.clone()),
            _ => None,
        }
    }
}
