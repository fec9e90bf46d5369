//! What the end of a call says about the load of the booking system.

use std::time::Duration;

use entity::tables::reservation::Details;

use crate::booking::Standing;
use crate::booking::adapter::{Fault, Lookup, Sent};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Signal {
    /// The system did its work in this time. A refusal is work too.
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
}

impl<T> CallResult for Sent<T> {
    const KIND: Kind = Kind::Send;

    fn signal(&self, took: Duration) -> Signal {
        match self {
            // The adapter refused by itself.
            Self::Refused(refusal) if refusal.status.is_none() => Signal::None,
            Self::Done { .. } | Self::Refused(_) | Self::Spent => Signal::Answered(took),
            Self::NoEffect(Fault::Busy { retry_after_s }) => {
                Signal::Busy(Duration::from_secs(*retry_after_s))
            }
            Self::NoEffect(_) => Signal::None,
            Self::Unknown(why) => inconclusive(why),
        }
    }
}

impl CallResult for Lookup {
    const KIND: Kind = Kind::Lookup;

    fn signal(&self, took: Duration) -> Signal {
        if let Self::Unknown(why) = self { inconclusive(why) } else { Signal::Answered(took) }
    }
}

impl CallResult for Result<Standing, Fault> {
    const KIND: Kind = Kind::Lookup;

    fn signal(&self, took: Duration) -> Signal {
        if let Err(why) = self { inconclusive(why) } else { Signal::Answered(took) }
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
