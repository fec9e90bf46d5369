//! Classifies the result of a call by what it says about the load of the booking system.

use std::time::Duration;

use entity::tables::reservation::Details;

use crate::booking::adapter::{Fault, Lookup, Sent};
use crate::booking::freshness::Stamp;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Signal {
    /// The system responded after this time, with a success or a refusal.
    Answered(Duration),
    /// No response in time, or 502, 503 or 504.
    Failed,
    /// 429, with its `Retry-After`.
    Busy(Duration),
    /// The call says nothing about the load.
    None,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Kind {
    Send,
    Lookup,
}

/// The result of a call to an adapter.
pub trait CallResult {
    const KIND: Kind;

    fn signal(&self, took: Duration) -> Signal;

    /// Why the call failed, if it did.
    #[doc(hidden)]
    fn fault(&self) -> Option<&Fault> {
        None
    }

    #[doc(hidden)]
    fn has_booked(&self) -> bool {
        Self::KIND == Kind::Send
    }
}

/// A finer classification than [`Signal`], which the limit and the circuit breakers need.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Ending {
    Booked(Duration),
    /// A refusal, a cancellation or "pending". Its latency is not measured, because it may be far
    /// quicker than a booking.
    Answered(Duration),
    /// A successful lookup. It does not prove that writes work.
    LookedUp(Duration),
    /// No response in time: the system may be full.
    TimedOut,
    /// 502, 503 or 504 after this time: the system may be full or down.
    GatewayError(Duration),
    /// Another 5xx, a broken connection, or something else in place of a response, such as a
    /// maintenance page.
    NoUsableResponse,
    /// A failure that must neither open a circuit breaker nor lower the limit (`counting.rs`).
    Uncounted,
    /// 429, with its `Retry-After`.
    Busy(Duration),
    /// 503 with a `Retry-After`.
    Unavailable(Duration),
    NoConnection,
    /// The call says nothing about the booking system.
    Silent,
}

impl Ending {
    pub(super) const fn answered_in(self) -> Option<Duration> {
        match self {
            Self::Booked(took) | Self::Answered(took) | Self::LookedUp(took) => Some(took),
            _ => None,
        }
    }

    /// `may_book` is false for a cancellation, whose success proves no capacity for bookings.
    pub(super) fn of<R: CallResult>(result: &R, took: Duration, may_book: bool) -> Self {
        let signal = match result.fault() {
            // "Pending" and "exists" come from a working system, so they reset the count of
            // failures.
            Some(Fault::Undecided | Fault::Exists) => Signal::Answered(took),
            _ => result.signal(took),
        };
        match (signal, result.fault()) {
            (Signal::Answered(took), _) if may_book && result.has_booked() => Self::Booked(took),
            (Signal::Answered(took), _) if R::KIND == Kind::Lookup => Self::LookedUp(took),
            (Signal::Answered(took), _) => Self::Answered(took),
            (Signal::Busy(retry_after), _) => Self::Busy(retry_after),
            (_, Some(Fault::Status { status: 503, retry_after: Some(retry_after) })) => {
                Self::Unavailable(*retry_after)
            }
            (Signal::Failed, Some(Fault::Status { .. })) => Self::GatewayError(took),
            (Signal::Failed, _) => Self::TimedOut,
            (_, Some(Fault::NoConnection(_))) => Self::NoConnection,
            (_, Some(fault)) if is_of_a_broken_system(fault) => Self::NoUsableResponse,
            (Signal::None, _) => Self::Silent,
        }
    }
}

/// Whether this fault counts towards opening a circuit breaker. An unexpected 200 or a redirect
/// counts, because it may be a maintenance page. A 202, a 4xx or a lookup with several bookings
/// does not, because a working system may send those.
fn is_of_a_broken_system(fault: &Fault) -> bool {
    match fault {
        Fault::Disconnected
        | Fault::Status { status: 200 | 300..400 | 500.., .. }
        | Fault::ContentCoding(_) => true,
        Fault::Unreadable(_) => *fault != Fault::SEVERAL,
        _ => false,
    }
}

impl<T> CallResult for Sent<T> {
    const KIND: Kind = Kind::Send;

    fn signal(&self, took: Duration) -> Signal {
        match self {
            // The adapter refused without calling the booking system.
            Self::Refused(refusal) if refusal.status.is_none() => Signal::None,
            Self::Done { .. }
            | Self::Pending { .. }
            | Self::Declined
            | Self::Refused(_)
            | Self::Spent => Signal::Answered(took),
            Self::NoEffect(Fault::Busy { retry_after_s }) => {
                Signal::Busy(Duration::from_secs(*retry_after_s))
            }
            Self::NoEffect(_) => Signal::None,
            Self::Unknown(why) => inconclusive(why),
        }
    }

    fn fault(&self) -> Option<&Fault> {
        if let Self::NoEffect(why) | Self::Unknown(why) = self { Some(why) } else { None }
    }

    fn has_booked(&self) -> bool {
        matches!(self, Self::Done { .. } | Self::Pending { .. })
    }
}

impl CallResult for Lookup {
    const KIND: Kind = Kind::Lookup;

    fn signal(&self, took: Duration) -> Signal {
        self.fault().map_or(Signal::Answered(took), inconclusive)
    }

    fn fault(&self) -> Option<&Fault> {
        if let Self::Unknown(why) = self { Some(why) } else { None }
    }
}

impl CallResult for (Lookup, Stamp) {
    const KIND: Kind = Kind::Lookup;

    fn signal(&self, took: Duration) -> Signal {
        self.0.signal(took)
    }

    fn fault(&self) -> Option<&Fault> {
        self.0.fault()
    }
}

impl<T> CallResult for Result<T, Fault> {
    const KIND: Kind = Kind::Lookup;

    fn signal(&self, took: Duration) -> Signal {
        self.fault().map_or(Signal::Answered(took), inconclusive)
    }

    fn fault(&self) -> Option<&Fault> {
        self.as_ref().err()
    }
}

impl CallResult for Option<Details> {
    const KIND: Kind = Kind::Lookup;

    fn signal(&self, took: Duration) -> Signal {
        if self.is_some() { Signal::Answered(took) } else { Signal::None }
    }
}

fn inconclusive(why: &Fault) -> Signal {
    match why {
        Fault::TimedOut | Fault::Status { status: 502..=504, .. } => Signal::Failed,
        Fault::Busy { retry_after_s } => Signal::Busy(Duration::from_secs(*retry_after_s)),
        Fault::Status { status: 429, .. } => Signal::Busy(Duration::from_secs(1)),
        _ => Signal::None,
    }
}
