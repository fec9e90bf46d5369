//! Slows the retries of accepted requests while the booking system rejects them, as with a wrong
//! token. No circuit breaker opens for that, so the release job would call once for each waiting
//! request, again and again.
//!
//! After many rejections in a row, the job takes only *probes*. A rejection may also concern just one
//! order or item, and the two cases look alike. So the probes move around the queue, and the first
//! answer ends the pause.

use std::collections::{HashMap, HashSet};
use std::sync::{Mutex, MutexGuard, PoisonError};

use crate::process::boot_clock::BootInstant;

/// This many rejections in a row pause an item, or all items.
const THRESHOLD: u32 = 16;
/// It is a little shorter than the default schedule of the release job.
const PROBE_EVERY_MS: i64 = 4000;
/// The search for an item that was not probed yet may read the whole queue, so after one that finds
/// none, the next waits this long.
const NEW_ITEM_EVERY_MS: i64 = 60_000;
/// Callers choose the item codes, so each collection is emptied at this size.
const MAX_ITEMS: usize = 256;

#[derive(Debug, Default)]
pub(crate) struct Rejections(Mutex<State>);

#[derive(Debug, Default)]
struct State {
    in_a_row: u32,
    in_a_row_by_item: HashMap<String, u32>,
    /// The items that were rejected since a probe last found no other one.
    probed_items: HashSet<String>,
    probed_at: Option<BootInstant>,
    found_no_item_at: Option<BootInstant>,
}

/// The waiting requests that get only probes.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Paused {
    All,
    Items(Vec<String>),
}

impl State {
    fn paused(&self) -> Paused {
        if self.in_a_row >= THRESHOLD {
            return Paused::All;
        }
        let paused = self.in_a_row_by_item.iter().filter(|(_, count)| **count >= THRESHOLD);
        Paused::Items(paused.map(|(item, _)| item.clone()).collect())
    }
}

impl Rejections {
    pub(super) fn record_rejection(&self, item: &str) {
        let mut state = self.lock();
        if state.in_a_row_by_item.len() >= MAX_ITEMS {
            state.in_a_row_by_item.clear();
        }
        if state.probed_items.len() >= MAX_ITEMS {
            state.probed_items.clear();
        }
        state.in_a_row = state.in_a_row.saturating_add(1);
        let of_item = state.in_a_row_by_item.entry(item.to_owned()).or_default();
        *of_item = of_item.saturating_add(1);
        state.probed_items.insert(item.to_owned());
    }

    /// Records that the booking system has carried out or refused a write. Nearly every booking comes
    /// here, so its `item` is read only after a rejection.
    pub(super) fn record_answer(&self, item: impl FnOnce() -> String) {
        let mut state = self.lock();
        if state.in_a_row_by_item.is_empty() {
            return;
        }
        let of_item = state.in_a_row_by_item.remove(&item()).unwrap_or(0);
        if std::mem::take(&mut state.in_a_row).max(of_item) >= THRESHOLD {
            // The oldest requests may be rejected again. The next probe then need not wait.
            state.probed_at = None;
        }
    }

    pub(crate) fn paused(&self) -> Paused {
        self.lock().paused()
    }

    pub(super) fn is_paused(&self, item: &str) -> bool {
        match self.paused() {
            Paused::All => true,
            Paused::Items(items) => items.iter().any(|paused| paused == item),
        }
    }

    /// Returns the items that the next probe should skip, if one is due.
    pub(crate) fn begin_probe(&self) -> Option<Vec<String>> {
        let mut state = self.lock();
        let is_within = |at: Option<BootInstant>, ms| at.is_some_and(|at| at.elapsed_ms() < ms);
        if state.paused() == Paused::Items(Vec::new()) || is_within(state.probed_at, PROBE_EVERY_MS)
        {
            return None;
        }
        state.probed_at = Some(BootInstant::now());
        let skips = !is_within(state.found_no_item_at, NEW_ITEM_EVERY_MS);
        Some(state.probed_items.iter().filter(|_| skips).cloned().collect())
    }

    /// Records that only the skipped items have requests that are due.
    pub(crate) fn record_no_other_item(&self) {
        let mut state = self.lock();
        state.probed_items.clear();
        state.found_no_item_at = Some(BootInstant::now());
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_answer_ends_the_pause_of_all_items_and_of_its_own() {
        let rejections = Rejections::default();
        (1..THRESHOLD).for_each(|_| rejections.record_rejection("A"));
        assert_eq!((rejections.paused(), rejections.begin_probe()), (Paused::Items(vec![]), None));

        rejections.record_rejection("A");
        assert_eq!(rejections.paused(), Paused::All);
        assert_eq!(rejections.begin_probe(), Some(vec!["A".into()]));

        rejections.record_answer(|| "B".into());
        assert_eq!(rejections.paused(), Paused::Items(vec!["A".into()]));
        rejections.record_no_other_item();
        assert_eq!(rejections.begin_probe(), Some(vec![]));

        rejections.record_answer(|| "A".into());
        assert_eq!(rejections.paused(), Paused::Items(vec![]));
    }

    #[test]
    fn many_items_pause_all_and_fill_no_memory() {
        let rejections = Rejections::default();
        (0..10_000).for_each(|item| rejections.record_rejection(&item.to_string()));
        assert_eq!(rejections.paused(), Paused::All);
        let state = rejections.lock();
        assert!(state.in_a_row_by_item.len().max(state.probed_items.len()) <= MAX_ITEMS);
    }
}
