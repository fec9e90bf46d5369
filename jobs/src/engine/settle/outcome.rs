//! The results of an attempt.

use std::sync::Arc;

use entity::key::StoredResponse;
use entity::tables::failed_cancellation::{CancellationFailure, DENIED, REFUSED};

use crate::booking::adapter::Fault;
use crate::booking::{Reason, Refusal};
use crate::engine::representation;

/// How an attempt ended.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Outcome {
    /// This attempt stored the final response.
    Completed(Arc<StoredResponse>),
    /// The booking system refused a cancellation. That is not stored, so the caller may try again.
    CancellationRefused(Refusal),
    /// The booking system did nothing, and the key is unclaimed.
    Unclaimed(Fault),
    /// There is no booking, and the same request may run again.
    Released,
    /// The outcome is still unknown. The release job continues with the key.
    Pending,
    /// Another worker has the key. Its record tells the result.
    LeaseLost,
}

/// The end of an attempt, for the request or the job that started it.
#[derive(Debug)]
pub struct AttemptResult {
    pub outcome: Outcome,
    /// The outcome is pending only because the request waits for approval.
    pub awaits_approval: bool,
    /// The outcome is pending only because the in-flight window of an earlier call has not ended.
    pub awaits_window: bool,
    /// The booking system is up, although it may not have accepted the call.
    pub(crate) has_reached_system: bool,
    /// The key is back in the queue, and only a rest keeps the release job from a busy loop.
    pub(crate) needs_rest: bool,
}

impl Outcome {
    /// Why the booking system refused, if it said so.
    pub fn reason(&self) -> Option<Reason> {
        match self {
            Self::Completed(response) => representation::reason(response),
            Self::CancellationRefused(refusal) => refusal.reason,
            Self::Unclaimed(_) | Self::Released | Self::Pending | Self::LeaseLost => None,
        }
    }

    pub(super) const COMPLETED: &str = "completed";
    pub(crate) const UNCLAIMED: &str = "unclaimed";

    /// Returns the outcome's name in logs, metrics and the call log.
    pub(crate) const fn name(&self) -> &'static str {
        match self {
            Self::Completed(_) => Self::COMPLETED,
            Self::CancellationRefused(_) => "refused",
            Self::Unclaimed(_) => Self::UNCLAIMED,
            Self::Released => "released",
            Self::Pending => "pending",
            Self::LeaseLost => "lease_lost",
        }
    }
}

/// How a cancellation ended.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum CancellationOutcome {
    Done,
    Refused(Refusal),
    /// No cancellation reached the booking system.
    NotSent(Fault),
    /// The reservation has changed since it was read, or a change of it is not settled.
    Busy,
    /// The outcome is not known yet. The release job goes on.
    Pending,
}

impl CancellationOutcome {
    pub(crate) fn of(outcome: &Outcome) -> Self {
        match outcome {
            Outcome::Completed(_) => Self::Done,
            Outcome::CancellationRefused(refusal) => Self::Refused(refusal.clone()),
            Outcome::Unclaimed(why) => Self::NotSent(why.clone()),
            Outcome::Released | Outcome::Pending | Outcome::LeaseLost => Self::Pending,
        }
    }

    /// Returns why the cancellation failed, or `None` if it succeeded or may still succeed.
    pub(crate) fn failure(&self) -> Option<CancellationFailure> {
        let (cause, detail) = match self {
            Self::Done | Self::Pending => return None,
            Self::Refused(refusal) => {
                (REFUSED, refusal.text_for_operators().or_else(|| refusal.detail.clone()))
            }
            Self::Busy => ("reservation_busy", None),
            Self::NotSent(Fault::NoConnection(_)) => ("no_connection", None),
            Self::NotSent(Fault::Busy { .. } | Fault::NoTurn { .. }) => {
                ("booking_system_busy", None)
            }
            Self::NotSent(Fault::NotAccepted { status } | Fault::LoginRefused { status, .. }) => {
                ("call_not_accepted", Some(status.to_string()))
            }
            Self::NotSent(why) if why.denies_booking() => (DENIED, Some(why.stored_words())),
            Self::NotSent(why) => ("other", Some(why.stored_words())),
        };
        Some(CancellationFailure { cause: cause.into(), detail })
    }
}
