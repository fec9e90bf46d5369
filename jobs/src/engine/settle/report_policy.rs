//! The rule for reported bookings (`docs/connect/protocol.md#a-success-without-a-confirmed-booking`).
//!
//! A *report* is a successful response to a creation that shows no confirmed booking. Such a system
//! may not speak our protocol at all. It may then deny the booking in a lookup, and book again at
//! every repetition, whatever the settings claim. So the key remembers the report, and from then on
//! neither "not found" nor a refusal is believed.
//!
//! The function here uses no clock, no network and no database. `create.rs` carries its result out,
//! and the model checker calls it too.

use crate::booking::adapter::Fault;

/// An attempt leaves the key to an operator at this many unreadable successes.
const MAX_UNREADABLE_SUCCESSES: u32 = 3;

/// What a response says about whether a creation has booked.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum ResponseKind {
    /// A 202, or a booking with an unknown `status`. The system may confirm it later.
    ProvisionalSuccess,
    /// Any other report. A repetition will probably get the same.
    UnreadableSuccess,
    /// A lookup denies the booking.
    NotFound,
    /// A 4xx, perhaps because an earlier call took the last place.
    Refusal,
}

impl ResponseKind {
    /// Returns `None` if the fault is no report, such as a timeout or a 5xx.
    pub(super) fn of_report(fault: &Fault) -> Option<Self> {
        match fault {
            _ if fault.is_provisional_success() => Some(Self::ProvisionalSuccess),
            Fault::ReportedCreated(_) => Some(Self::UnreadableSuccess),
            _ => None,
        }
    }
}

/// What the worker knows when the response arrives.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ReportFacts {
    /// An earlier call under this key got a report, and its outcome is still unknown.
    pub has_report: bool,
    pub has_lookups: bool,
    /// How many unreadable successes the key got before this response. `None` in any attempt but the
    /// first, because the key does not store that number.
    pub unreadable_successes: Option<u32>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ReportAction {
    /// No report is involved, so the rules of `policy.rs` apply.
    AsUsual,
    /// Commit the report, and then go on as after a timeout: look the booking up or, without
    /// lookups, repeat the request if the system deduplicates.
    StoreReport,
    /// Treat the lookup as inconclusive. So the request is neither sent again nor released.
    DistrustLookup,
    /// Do not store the refusal, and look the booking up.
    LookUp,
    /// Make no further call, because each may book again.
    LeaveToOperator,
}

/// Returns what the worker of a creation does with a response.
pub fn next_action(response: ResponseKind, facts: ReportFacts) -> ReportAction {
    let ReportFacts { has_report, has_lookups, unreadable_successes } = facts;
    let may_repeat = unreadable_successes.is_some_and(|seen| seen + 1 < MAX_UNREADABLE_SUCCESSES);
    match response {
        // Only a system without lookups gets a second call after a report.
        ResponseKind::UnreadableSuccess if has_report && !may_repeat => {
            ReportAction::LeaveToOperator
        }
        ResponseKind::UnreadableSuccess | ResponseKind::ProvisionalSuccess => {
            ReportAction::StoreReport
        }
        ResponseKind::NotFound | ResponseKind::Refusal if !has_report => ReportAction::AsUsual,
        ResponseKind::NotFound => ReportAction::DistrustLookup,
        ResponseKind::Refusal if has_lookups => ReportAction::LookUp,
        ResponseKind::Refusal => ReportAction::LeaveToOperator,
    }
}
