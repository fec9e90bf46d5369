//! The few groups into which the faults of inconclusive calls fall. The call log stores their words,
//! and the operator API reads them back, so the words must not change.

use super::fault::Fault;

/// Why a call was inconclusive.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Unknown {
    /// No response within `BOOKING_TIMEOUT`.
    TimedOut,
    /// The connection broke.
    Disconnected,
    /// A status that says nothing about the booking.
    Status(u16),
    /// A response that cannot be read, is too large, or names another booking.
    Unreadable,
    /// A response in a content coding that we do not know.
    ContentCoding(String),
    /// The booking system has not decided yet.
    Undecided,
    /// The booking system accepted a change, but shows other values than we sent.
    NotShown,
}

impl std::fmt::Display for Unknown {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::TimedOut => f.write_str("no response in time"),
            Self::Disconnected => f.write_str("the connection broke"),
            Self::Status(status) => write!(f, "status {status}"),
            Self::Unreadable => f.write_str("an unreadable response"),
            Self::Undecided => f.write_str("no decision yet"),
            Self::NotShown => f.write_str("a change that the booking does not show"),
            Self::ContentCoding(name) => {
                write!(f, "a response with the unknown content coding {name}")
            }
        }
    }
}

impl From<Fault> for Unknown {
    fn from(fault: Fault) -> Self {
        match fault {
            Fault::TimedOut | Fault::NoTurn { .. } => Self::TimedOut,
            Fault::NoConnection(_) | Fault::Disconnected(_) | Fault::NotBuilt => Self::Disconnected,
            Fault::Busy { .. } => Self::Status(429),
            Fault::CertificateRefused(_) => Self::Status(403),
            Fault::NotAccepted { status }
            | Fault::LoginRefused { status, .. }
            | Fault::Status { status, .. } => Self::Status(status),
            Fault::ContentCoding(name) => Self::ContentCoding(name),
            Fault::ReportedCreated(why) => (*why).into(),
            Fault::NotShown => Self::NotShown,
            Fault::Undecided
            | Fault::UnknownStatus(_)
            | Fault::Exists
            | Fault::Missing
            | Fault::UnverifiedDenial { .. }
            | Fault::OtherBooking
            | Fault::EarlierChangeUndecided
            | Fault::NotListedYet
            | Fault::ListIncomplete
            | Fault::LeaseTooShort
            | Fault::Overdue => Self::Undecided,
            _ => Self::Unreadable,
        }
    }
}
