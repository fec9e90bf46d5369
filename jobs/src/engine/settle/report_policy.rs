//! The rule for reported bookings (`docs/reference/unreadable-responses.md`).
//!
//! A *report* is a response which says that the system has booked, although we cannot read the
//! booking. Such a system may not speak our protocol at all. It may then deny the booking in a
//! lookup, and book again at every repetition, whatever the settings claim. So the key remembers the
//! report, and from then on neither "not found" nor a refusal is believed.
//!
//! The function here uses no clock, no network and no database. `create.rs` carries its result out,
//! and the model checker calls it too.

use crate::booking::evidence::Evidence;

/// What the worker knows when the response arrives.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ReportFacts {
    /// An earlier call under this key got a report, and its outcome is still unknown.
    pub has_report: bool,
    pub has_lookups: bool,
    /// Whether the system has confirmed a reservation that we could read (`proof.rs`). It is `None`
    /// until [`ReportAction::ReadProof`] asks for it.
    pub has_proof: Option<bool>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ReportAction {
    /// No report is involved, so the rules of `policy.rs` apply.
    AsUsual,
    /// Read the proof, and ask again.
    ReadProof,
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
#[must_use]
pub const fn next_action(evidence: Evidence, facts: ReportFacts) -> ReportAction {
    use ReportAction::{AsUsual, DistrustLookup, LeaveToOperator, LookUp, ReadProof, StoreReport};
    let ReportFacts { has_report, has_lookups, has_proof } = facts;

    match evidence {
        Evidence::None => AsUsual,

        // Without lookups, only repetitions can fetch the booking that a correct system makes later.
        Evidence::Accepted if !has_lookups => AsUsual,
        // From a system whose bookings we have read before, this is more likely a gateway's page.
        // From any other, it may be the way in which that system confirms every booking.
        Evidence::Accepted | Evidence::UnclearSuccess => match has_proof {
            None => ReadProof,
            Some(true) => AsUsual,
            Some(false) if has_report => LeaveToOperator,
            Some(false) => StoreReport,
        },

        // The first report needs no proof, so a slow read cannot delay its commit.
        Evidence::Created | Evidence::CreatedGarbled if !has_report => StoreReport,
        // This is the second report, so the request was repeated, which happens only without
        // lookups. A third call is worth its risk only if its response may be readable.
        Evidence::Created => LeaveToOperator,
        Evidence::CreatedGarbled => match has_proof {
            None => ReadProof,
            Some(true) => StoreReport,
            Some(false) => LeaveToOperator,
        },
        Evidence::CreatedCutOff => StoreReport,

        // Both deny the booking. Only a report outweighs that.
        Evidence::NotFound | Evidence::Refused if !has_report => AsUsual,
        Evidence::NotFound => DistrustLookup,
        Evidence::Refused if has_lookups => LookUp,
        Evidence::Refused => LeaveToOperator,
    }
}
