//! What the release job's searches for due keys have found.
//!
//! The search for one kind of key passes over the due keys of other kinds. So the batches of a
//! backlog share these results for a short time, instead of each reading the whole backlog.

use std::collections::BTreeSet;

use crate::process::boot_clock::BootInstant;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum KeyKind {
    WaitingForApproval,
    Stale,
    Unknown,
    Released,
}

pub(super) struct SearchResults {
    pub(super) since: BootInstant,
    pub(super) has_filled_batch: bool,
    /// The kinds of which no further key was due.
    exhausted: BTreeSet<KeyKind>,
    /// The references of the next keys that were not sent, oldest first.
    unsent: Vec<String>,
    /// The items whose keys `unsent` leaves out, because their circuit breakers were open.
    blocked_items: BTreeSet<String>,
}

impl SearchResults {
    pub(super) fn new() -> Self {
        Self {
            since: BootInstant::now(),
            has_filled_batch: false,
            exhausted: BTreeSet::new(),
            unsent: Vec::new(),
            blocked_items: BTreeSet::new(),
        }
    }

    pub(super) fn may_have(&self, kind: KeyKind) -> bool {
        !self.exhausted.contains(&kind)
    }

    pub(super) fn note(&mut self, kind: KeyKind, taken: u64, wanted: u64) {
        if taken < wanted {
            self.exhausted.insert(kind);
        }
    }

    /// Returns the list of keys that were not sent. It is empty if a circuit breaker has opened or
    /// closed since it was filled.
    pub(super) fn unsent_without(&mut self, blocked_items: &[String]) -> &mut Vec<String> {
        let blocked_items = blocked_items.iter().cloned().collect();
        if self.blocked_items != blocked_items {
            self.blocked_items = blocked_items;
            self.unsent.clear();
        }
        &mut self.unsent
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_unsent_keys_stay_listed_while_the_same_items_are_blocked() {
        let items = |codes: &str| Vec::from_iter(codes.chars().map(String::from));
        for (blocked_later, stays) in [("AB", true), ("BA", true), ("A", false), ("ABC", false)] {
            let mut found = SearchResults::new();
            found.unsent_without(&items("AB")).push("reference".into());
            let unsent = found.unsent_without(&items(blocked_later));
            assert_eq!(!unsent.is_empty(), stays, "{blocked_later}");
        }
    }
}
