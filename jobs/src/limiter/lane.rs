//! Groups calls into lanes, which share a queue, and circuits, which share a circuit breaker.

use std::hash::{BuildHasher as _, RandomState};
use std::sync::LazyLock;

use super::CallKind;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Priority {
    /// Finishes what was sent before: lookups, confirmations, repetitions, cancellations.
    Settling,
    /// The first call for a request.
    New,
    /// A call that no key waits for, such as a refresh. It gets only slots that no other call can
    /// use.
    Background,
}

/// Calls of one lane wait in the order of their arrival. Lanes share the slots evenly.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct Lane {
    pub(super) account: u64,
    pub(super) item: u64,
    pub(super) purpose: LanePurpose,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(super) enum LanePurpose {
    /// A creation or a change.
    Send,
    /// The same, for an accepted request that the release job sends.
    Backlog,
    Cancellation,
    /// Lookups have their own lane, because they may work while the bookings of an item hang.
    Lookup,
    /// A guest's ticket or a refresh. No key waits for it.
    Read,
}

/// The calls that share a circuit breaker, and so its probes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(super) enum Circuit {
    FirstWrites,
    /// Repeated writes. They have their own circuit, so that one request that always fails cannot
    /// use up the probes of new requests.
    Repetitions,
    /// The first calls of cancellations. They have their own circuit, because bookings may work
    /// while these fail.
    Cancellations,
    Lookups,
    Reads,
}

impl Circuit {
    pub(super) const fn is_for_writes(self) -> bool {
        !matches!(self, Self::Lookups | Self::Reads)
    }
}

fn hash(name: &str) -> u64 {
    static HASHER: LazyLock<RandomState> = LazyLock::new(RandomState::new);
    HASHER.hash_one(name)
}

impl Lane {
    pub fn new(account: &str, item_code: &str, kind: CallKind) -> Self {
        let purpose = match kind {
            CallKind::Send => LanePurpose::Send,
            CallKind::Lookup => LanePurpose::Lookup,
        };
        Self { account: hash(account), item: hash(item_code), purpose }
    }

    /// Returns the lane for the first call of a cancellation. It keeps that call from counting as a
    /// repetition, although both have [`Priority::Settling`].
    pub fn of_cancellations(account: &str, item_code: &str) -> Self {
        Self { purpose: LanePurpose::Cancellation, ..Self::new(account, item_code, CallKind::Send) }
    }

    /// Returns the lane in which the release job sends the accepted requests of this item.
    pub(crate) const fn for_backlog(self) -> Self {
        Self { purpose: LanePurpose::Backlog, ..self }
    }

    /// Returns the lane for an account's tickets and refreshes. It uses the account as the item, so
    /// that each account's reads get their own circuit breaker.
    pub(super) fn of_reads(account: &str) -> Self {
        Self { account: hash(account), item: hash(account), purpose: LanePurpose::Read }
    }

    pub(super) const fn circuit(self, priority: Priority) -> Circuit {
        match (self.purpose, priority) {
            (LanePurpose::Send, Priority::Settling) => Circuit::Repetitions,
            (LanePurpose::Send | LanePurpose::Backlog, _) => Circuit::FirstWrites,
            (LanePurpose::Cancellation, _) => Circuit::Cancellations,
            (LanePurpose::Lookup, _) => Circuit::Lookups,
            (LanePurpose::Read, _) => Circuit::Reads,
        }
    }
}
