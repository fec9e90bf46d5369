//! What the end of a call says about the load of the booking system.

use std::cell::Cell;
use std::time::Duration;

use entity::tables::reservation::Details;

use crate::booking::{LookupResult, NoEffect, SendResult, Standing, Unknown};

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

impl<T> CallResult for SendResult<T> {
    const KIND: Kind = Kind::Send;

    fn signal(&self, took: Duration) -> Signal {
        match self {
            // The adapter refused by itself.
            Self::Refused(refusal) if refusal.status.is_none() => Signal::None,
            Self::Done { .. } | Self::Refused(_) | Self::Spent => Signal::Answered(took),
            Self::NoEffect(NoEffect::Busy { retry_after_s }) => {
                Signal::Busy(Duration::from_secs(*retry_after_s))
            }
            Self::NoEffect(NoEffect::NoConnection | NoEffect::Misconfigured { .. }) => Signal::None,
            Self::Unknown(why) => inconclusive(why),
        }
    }
}

impl CallResult for LookupResult {
    const KIND: Kind = Kind::Lookup;

    fn signal(&self, took: Duration) -> Signal {
        if let Self::Unknown(why) = self { inconclusive(why) } else { Signal::Answered(took) }
    }
}

impl CallResult for Standing {
    const KIND: Kind = Kind::Lookup;

    fn signal(&self, took: Duration) -> Signal {
        if let Self::Unknown(why) = self { inconclusive(why) } else { Signal::Answered(took) }
    }
}

impl CallResult for Option<Details> {
    const KIND: Kind = Kind::Lookup;

    fn signal(&self, took: Duration) -> Signal {
        if self.is_some() { Signal::Answered(took) } else { Signal::None }
    }
}

fn inconclusive(why: &Unknown) -> Signal {
    match why {
        Unknown::TimedOut | Unknown::Status(502..=504) => Signal::Failed,
        Unknown::Status(429) => Signal::Busy(Duration::from_secs(1)),
        _ => Signal::None,
    }
}

/// What our HTTP client saw during one call. The result does not tell it: an adapter may need
/// several requests, and a lookup has no class for 429.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Traffic {
    pub(super) requests: u32,
    pub(super) retry_after: Option<Duration>,
}

tokio::task_local! {
    static TRAFFIC: Cell<Traffic>;
}

pub(super) async fn with_traffic<R>(call: impl Future<Output = R>) -> (R, Traffic) {
    TRAFFIC.scope(Cell::default(), async { (call.await, TRAFFIC.with(Cell::get)) }).await
}

/// Tells the gate that the current call sends a request.
pub(crate) fn note_request() {
    let _ = TRAFFIC
        .try_with(|traffic| traffic.update(|seen| Traffic { requests: seen.requests + 1, ..seen }));
}

/// Tells the gate that a request of the current call got 429.
pub(crate) fn note_busy(retry_after_s: u64) {
    let _ = TRAFFIC.try_with(|traffic| {
        traffic.update(|seen| Traffic {
            retry_after: Some(Duration::from_secs(retry_after_s)),
            ..seen
        })
    });
}
