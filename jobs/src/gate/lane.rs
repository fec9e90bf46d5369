//! Says which calls wait together, and which are paused together.

use std::hash::{BuildHasher as _, RandomState};
use std::sync::LazyLock;

use super::Kind;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Priority {
    /// Finishes what was sent before: lookups, confirmations, repetitions, cancellations.
    Settling,
    /// The first call for a request.
    New,
    /// Nothing depends on it, such as a refresh. It gets only turns that no other call can use.
    Background,
}

/// Calls of one lane wait in the order of their arrival. Lanes share the turns evenly.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct Lane {
    pub(super) account: u64,
    pub(super) item: u64,
    pub(super) purpose: Purpose,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(super) enum Purpose {
    /// A creation or a change.
    Send,
    Cancellation,
    /// Lookups may work while the bookings of an item hang.
    Lookup,
    /// A guest's ticket or a refresh. No key waits for it.
    Read,
}

/// The calls that share a circuit breaker, and so its probes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(super) enum Circuit {
    FirstSends,
    /// A repetition may fail for a reason that lies in its one request. So it must not take the
    /// probes of new requests.
    Repetitions,
    /// Their first sends. Bookings may work while these fail.
    Cancellations,
    Lookups,
    Reads,
}

impl Circuit {
    pub(super) const fn is_of_sends(self) -> bool {
        !matches!(self, Self::Lookups | Self::Reads)
    }
}

fn hash(name: &str) -> u64 {
    static HASHER: LazyLock<RandomState> = LazyLock::new(RandomState::new);
    HASHER.hash_one(name)
}

impl Lane {
    #[must_use]
    pub fn new(account: &str, item_code: &str, kind: Kind) -> Self {
        let purpose = match kind {
            Kind::Send => Purpose::Send,
            Kind::Lookup => Purpose::Lookup,
        };
        Self { account: hash(account), item: hash(item_code), purpose }
    }

    /// For the first send of a cancellation. It settles something, but is no repetition.
    #[doc(hidden)]
    #[must_use]
    pub fn of_cancellations(account: &str, item_code: &str) -> Self {
        Self { purpose: Purpose::Cancellation, ..Self::new(account, item_code, Kind::Send) }
    }

    /// The account takes the place of the item, so its reads have a circuit breaker of their own.
    pub(super) fn of_reads(account: &str) -> Self {
        Self { account: hash(account), item: hash(account), purpose: Purpose::Read }
    }

    pub(super) const fn circuit(self, priority: Priority) -> Circuit {
        match (self.purpose, priority) {
            (Purpose::Send, Priority::Settling) => Circuit::Repetitions,
            (Purpose::Send, _) => Circuit::FirstSends,
            (Purpose::Cancellation, _) => Circuit::Cancellations,
            (Purpose::Lookup, _) => Circuit::Lookups,
            (Purpose::Read, _) => Circuit::Reads,
        }
    }
}
