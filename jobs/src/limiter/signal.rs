//! Classifies the result of a call by what it says about the load of the booking system.

use std::time::Duration;

use entity::tables::reservation::Details;

use crate::booking::adapter::{Fault, Lookup, WriteReply};
use crate::booking::freshness::LookupStamp;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LoadSignal {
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
pub enum CallKind {
    Send,
    Lookup,
}

/// The result of a call to an adapter.
pub trait CallResult {
    const KIND: CallKind;

    fn signal(&self, took: Duration) -> LoadSignal;

    /// Why the call failed, if it did.
    fn fault(&self) -> Option<&Fault> {
        None
    }

    fn has_booked(&self) -> bool {
        Self::KIND == CallKind::Send
    }
}

/// A finer classification than [`LoadSignal`], which the limit and the circuit breakers need.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum CallOutcome {
    Booked(Duration),
    /// A refusal, a cancellation or "pending". Trials do not sample its latency, because it may be
    /// far quicker than a booking.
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
    NoSignal,
}

impl CallOutcome {
    pub(super) const fn latency(self) -> Option<Duration> {
        match self {
            Self::Booked(took) | Self::Answered(took) | Self::LookedUp(took) => Some(took),
            _ => None,
        }
    }

    /// Whether the system, or a gateway in its place, has failed to serve the call.
    pub(super) const fn is_outage(self) -> bool {
        matches!(
            self,
            Self::TimedOut
                | Self::GatewayError(_)
                | Self::NoUsableResponse
                | Self::Unavailable(_)
                | Self::NoConnection
        )
    }

    /// `may_book` is false for a cancellation, whose success proves no capacity for bookings.
    pub(super) fn of<R: CallResult>(result: &R, took: Duration, may_book: bool) -> Self {
        let signal = match result.fault() {
            // "Pending" and "exists" come from a working system, so they reset the count of
            // failures.
            Some(why) if why.is_undecided() || *why == Fault::Exists => LoadSignal::Answered(took),
            Some(Fault::UnverifiedDenial { .. }) => LoadSignal::Answered(took),
            _ => result.signal(took),
        };
        match (signal, result.fault()) {
            (LoadSignal::Answered(took), _) if may_book && result.has_booked() => {
                Self::Booked(took)
            }
            (LoadSignal::Answered(took), _) if R::KIND == CallKind::Lookup => Self::LookedUp(took),
            (LoadSignal::Answered(took), _) => Self::Answered(took),
            (LoadSignal::Busy(retry_after), _) => Self::Busy(retry_after),
            (_, Some(Fault::Status { status: 503, retry_after: Some(retry_after) })) => {
                Self::Unavailable(*retry_after)
            }
            (LoadSignal::Failed, Some(Fault::Status { .. })) => Self::GatewayError(took),
            (LoadSignal::Failed, _) => Self::TimedOut,
            (_, Some(Fault::NoConnection(_))) => Self::NoConnection,
            (_, Some(fault)) if indicates_outage(fault) => Self::NoUsableResponse,
            (LoadSignal::None, _) => Self::NoSignal,
        }
    }
}

/// Whether this fault counts towards opening a circuit breaker. An unexpected 200 or a redirect
/// counts, because it may be a maintenance page. A 202, a 4xx or a lookup with several bookings
/// does not, because a working system may send those.
fn indicates_outage(fault: &Fault) -> bool {
    match fault {
        Fault::Disconnected(_)
        | Fault::Status { status: 200 | 300..400 | 500.., .. }
        | Fault::ContentCoding(_) => true,
        Fault::ReportedCreated(why) => indicates_outage(why),
        Fault::Unreadable(_) => *fault != Fault::SEVERAL_BOOKINGS,
        _ => false,
    }
}

impl<T> CallResult for WriteReply<T> {
    const KIND: CallKind = CallKind::Send;

    fn signal(&self, took: Duration) -> LoadSignal {
        match self {
            // The adapter refused without calling the booking system.
            Self::Refused(refusal) if refusal.status.is_none() => LoadSignal::None,
            Self::Done { .. }
            | Self::Pending { .. }
            | Self::Declined
            | Self::Refused(_)
            | Self::Spent => LoadSignal::Answered(took),
            Self::NoEffect(Fault::Busy { retry_after_s }) => {
                LoadSignal::Busy(Duration::from_secs(*retry_after_s))
            }
            Self::NoEffect(_) => LoadSignal::None,
            Self::Unknown(Fault::ReportedCreated(why)) => load_signal_for_fault(why),
            Self::Unknown(why) => load_signal_for_fault(why),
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
    const KIND: CallKind = CallKind::Lookup;

    fn signal(&self, took: Duration) -> LoadSignal {
        self.fault().map_or(LoadSignal::Answered(took), load_signal_for_fault)
    }

    fn fault(&self) -> Option<&Fault> {
        if let Self::Unknown(why) = self { Some(why) } else { None }
    }
}

impl CallResult for (Lookup, LookupStamp) {
    const KIND: CallKind = CallKind::Lookup;

    fn signal(&self, took: Duration) -> LoadSignal {
        self.0.signal(took)
    }

    fn fault(&self) -> Option<&Fault> {
        self.0.fault()
    }
}

impl<T> CallResult for Result<T, Fault> {
    const KIND: CallKind = CallKind::Lookup;

    fn signal(&self, took: Duration) -> LoadSignal {
        self.fault().map_or(LoadSignal::Answered(took), load_signal_for_fault)
    }

    fn fault(&self) -> Option<&Fault> {
        self.as_ref().err()
    }
}

impl CallResult for Option<Details> {
    const KIND: CallKind = CallKind::Lookup;

    fn signal(&self, took: Duration) -> LoadSignal {
        if self.is_some() { LoadSignal::Answered(took) } else { LoadSignal::None }
    }
}

fn load_signal_for_fault(why: &Fault) -> LoadSignal {
    match why {
        Fault::TimedOut | Fault::Status { status: 502..=504, .. } => LoadSignal::Failed,
        Fault::Busy { retry_after_s } => LoadSignal::Busy(Duration::from_secs(*retry_after_s)),
        Fault::Status { status: 429, .. } => LoadSignal::Busy(Duration::from_secs(1)),
        _ => LoadSignal::None,
    }
}
