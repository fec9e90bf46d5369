//! Classifies what a response says about a booking that the service could not read. The engine
//! decides by this class, and so needs no HTTP status (`engine/settle/report_policy.rs`).

use super::Refusal;
use super::adapter::{AdapterProperties, Fault};

/// What a response says about whether a creation has booked.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum Evidence {
    /// It says nothing that concerns a report. A timeout and a 5xx are examples.
    None,
    /// The system may have accepted the request, and may book later.
    Accepted,
    /// A success whose body names no booking. It may also be a gateway's page.
    UnclearSuccess,
    /// It says "created": it is a 201, or a 200 with an id (`http.rs`). Its body is well-formed, so a
    /// repetition would get the same body.
    Created,
    /// It says "created" in a malformed document, such as HTML. That may happen once, or every time.
    CreatedGarbled,
    /// It says "created", but the body did not arrive.
    CreatedCutOff,
    /// A lookup denies the booking.
    NotFound,
    /// The system refuses the request, perhaps because an earlier call took the last place.
    Refused,
}

impl Evidence {
    /// Classifies the response to a creation with an unknown outcome.
    pub(crate) fn of_fault(fault: &Fault, adapter: AdapterProperties) -> Self {
        match fault {
            Fault::ReportedCreated { is_garbled: false, .. } => Self::Created,
            // `is_garbled` also covers a body that did not arrive, and `why` tells the two apart.
            Fault::ReportedCreated { why, .. } => match Self::of_fault(why, adapter) {
                Self::UnclearSuccess => Self::CreatedGarbled,
                _ => Self::CreatedCutOff,
            },
            // Other protocols and mappings define for themselves what a success looks like.
            _ if !adapter.has_own_protocol => Self::None,
            Fault::Status { status: 202, .. } => Self::Accepted,
            Fault::Status { status: 200..300 | 303, .. } => Self::UnclearSuccess,
            // These faults have no status, so an oversized error page counts too.
            Fault::Unreadable(_) | Fault::ContentCoding(_) => Self::UnclearSuccess,
            _ => Self::None,
        }
    }

    /// Classifies a refusal. One with a 2xx shows that this very booking has ended, so it
    /// contradicts no report.
    pub(crate) const fn of_refusal(refusal: &Refusal) -> Self {
        if matches!(refusal.status, Some(400..)) { Self::Refused } else { Self::None }
    }
}
