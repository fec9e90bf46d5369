//! The states of a key and the events that move it. [`next`] alone decides which move is legal.
//!
//! This file touches no database. The SQL of each transition takes its filter from
//! [`Event::state_filter`], a test compares the diagrams in the documentation with [`next`], and
//! the model checker runs it.
#![doc = include_str!("transitions.md")]

use std::fmt;

use sea_orm::{DeriveActiveEnum, EnumIter};
use strum::{EnumString, IntoStaticStr, VariantArray};

use crate::database::sql::guard;

/// State of a stored key. A key that is not stored (never seen, unclaimed or expired) is `None` in
/// [`next`].
#[derive(
    Debug,
    Clone,
    Copy,
    PartialEq,
    Eq,
    Hash,
    PartialOrd,
    Ord,
    EnumIter,
    DeriveActiveEnum,
    EnumString,
    IntoStaticStr,
    VariantArray,
)]
#[sea_orm(rs_type = "String", db_type = "Text", rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
pub enum KeyState {
    /// A worker holds a lease, or held one. The claim was committed before the booking system was
    /// called.
    InProgress,
    /// The final response is stored.
    Completed,
    /// The booking system has no such booking. The same request may run again.
    Released,
    /// Nobody knows yet whether the booking system booked.
    OutcomeUnknown,
}

/// An event that moves a key, as in `transitions.md`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord, VariantArray)]
pub enum Event {
    /// A request takes a fresh key, or a released one if it is the same request.
    Claim,
    /// A new worker takes a key whose lease has expired.
    TakeOver,
    /// The worker is alive and extends its lease.
    Renew,
    /// The worker stops without an outcome and ends its own lease.
    EndLease,
    /// The final response is stored.
    Finalize,
    /// The claim is undone, because no request to the booking system had an effect.
    Unclaim,
    /// The service trusts that nothing was booked, so the request may run again.
    Release,
    /// Nobody knows whether there is a booking.
    MarkUnknown,
    /// The release job asks again about an unknown key, under a lease of its own.
    Recheck,
    /// The final check of a released key finds a late booking, or its caller cancels it after that
    /// check.
    FindLate,
    /// The final check of a released key finds nothing, so the release is final.
    ConfirmAbsence,
    /// The retention is over.
    Expire,
}

/// The event cannot happen in this state.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("{event} is not possible from {}", .from.map_or("(none)", KeyState::as_str))]
pub struct IllegalTransition {
    pub from: Option<KeyState>,
    pub event: Event,
}

impl KeyState {
    pub fn as_str(self) -> &'static str {
        self.into()
    }
}

impl Event {
    /// Returns the event's name in the manual, in logs and in crash points.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Claim => "claim",
            Self::TakeOver => "take over",
            Self::Renew => "renew",
            Self::EndLease => "end lease",
            Self::Finalize => "finalize",
            Self::Unclaim => "unclaim",
            Self::Release => "release",
            Self::MarkUnknown => "mark unknown",
            Self::Recheck => "recheck",
            Self::FindLate => "find late",
            Self::ConfirmAbsence => "confirm absence",
            Self::Expire => "expire",
        }
    }

    /// The stored states from which this event is possible.
    pub(crate) fn source_states(self) -> impl Iterator<Item = KeyState> {
        KeyState::VARIANTS.iter().copied().filter(move |state| next(Some(*state), self).is_ok())
    }

    /// The SQL condition on the state that guards this event's statement. No index serves it, so
    /// the statement must find its rows by another condition.
    pub(crate) fn state_filter(self) -> String {
        let names: Vec<_> =
            self.source_states().map(|state| format!("'{}'", state.as_str())).collect();
        guard(&format!("state IN ({})", names.join(", ")))
    }
}

impl fmt::Display for KeyState {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.as_str())
    }
}

impl fmt::Display for Event {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.as_str())
    }
}

/// The state of a key after an event.
enum NextState {
    /// `None`: the key is no longer stored.
    State(Option<KeyState>),
    /// The state stays as it is.
    Same,
}

/// The states in which an event is possible, and where it leads.
const fn transition_rule(event: Event) -> (&'static [Option<KeyState>], NextState) {
    use KeyState::{Completed, InProgress, OutcomeUnknown, Released};
    const UNSETTLED: &[Option<KeyState>] = &[Some(InProgress), Some(OutcomeUnknown)];
    match event {
        Event::Claim => (&[None, Some(Released)], NextState::State(Some(InProgress))),
        Event::TakeOver | Event::EndLease => (&[Some(InProgress)], NextState::Same),
        Event::Renew => (UNSETTLED, NextState::Same),
        Event::Finalize => (UNSETTLED, NextState::State(Some(Completed))),
        Event::Unclaim => (&[Some(InProgress)], NextState::State(None)),
        Event::Release => (UNSETTLED, NextState::State(Some(Released))),
        Event::MarkUnknown => (UNSETTLED, NextState::State(Some(OutcomeUnknown))),
        Event::Recheck => (&[Some(OutcomeUnknown)], NextState::Same),
        Event::FindLate => (&[Some(Released)], NextState::State(Some(Completed))),
        Event::ConfirmAbsence => (&[Some(Released)], NextState::Same),
        Event::Expire => (&[Some(Completed), Some(Released)], NextState::State(None)),
    }
}

/// The state after `event`. `None` is a key that is not stored.
///
/// # Errors
/// [`IllegalTransition`]: the event is not possible in this state.
pub fn next(from: Option<KeyState>, event: Event) -> Result<Option<KeyState>, IllegalTransition> {
    let (starts, to) = transition_rule(event);
    if !starts.contains(&from) {
        return Err(IllegalTransition { from, event });
    }
    Ok(match to {
        NextState::State(to) => to,
        NextState::Same => from,
    })
}
