//! What the release job's searches for due keys have found.
//!
//! The search for one kind of key passes over the due keys of other kinds. So the batches of a
//! backlog share these results for a short time, instead of each reading the whole backlog.

use std::collections::{BTreeSet, VecDeque};

use super::queue::Turn;
use super::run::Work;
use crate::process::boot_clock::BootInstant;

pub(super) struct SearchResults {
    pub(super) since: BootInstant,
    pub(super) has_filled_batch: bool,
    /// The kinds of which no further key was due.
    exhausted: BTreeSet<Work>,
    /// The accounts that may have due keys in the queue, in the order of their turns. `None` until
    /// they are read.
    pub(super) turns: Option<VecDeque<Turn>>,
}

impl SearchResults {
    pub(super) fn new() -> Self {
        Self {
            since: BootInstant::now(),
            has_filled_batch: false,
            exhausted: BTreeSet::new(),
            turns: None,
        }
    }

    pub(super) fn may_have(&self, work: Work) -> bool {
        !self.exhausted.contains(&work)
    }

    pub(super) fn note(&mut self, work: Work, taken: usize, wanted: u64) {
        if (taken as u64) < wanted {
            self.exhausted.insert(work);
        }
    }
}
