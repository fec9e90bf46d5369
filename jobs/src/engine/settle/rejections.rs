//! Limits the calls for waiting requests while the booking system rejects them, as with a wrong token.
//! No circuit breaker opens for that, because a rejection may concern just one order or item.
//!
//! Each request gets its first try, so no rejected one holds it up. Only a long run of rejections
//! pauses those tries. The rejected requests get only *probes*. Once a probe gets through, the cause
//! is probably gone, and they are all repeated until they are rejected again.

use std::collections::HashMap;
use std::sync::{Mutex, MutexGuard, PoisonError};

use entity::key::Rejected;

use crate::limiter::CallKind;
use crate::process::boot_clock::BootInstant;

/// This many rejected writes in a row pause the first tries of an item, or of all items.
const FIRST_TRIES: u32 = 256;
/// A rejected lookup counts as this many, because it rarely concerns one order alone.
const WEIGHT_OF_LOOKUP: u32 = 16;
/// This many rejections in a row end the repetition of rejected requests.
const REPETITIONS: u32 = 16;
/// It is a little shorter than the default schedule of the release job.
const PROBE_EVERY_MS: i64 = 4000;
/// Callers choose the item codes, so their counts are forgotten at this number.
const MAX_ITEMS: usize = 256;

#[derive(Debug, Default)]
pub(crate) struct Rejections(Mutex<State>);

#[derive(Debug, Default)]
struct State {
    first_tries: u32,
    first_tries_by_item: HashMap<String, u32>,
    repetitions_left: u32,
    probed_at: Option<BootInstant>,
    /// The item of the last probe, among the requests that were never rejected and among the others.
    probed_items: [String; 2],
}

/// Whose first tries are paused.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Paused {
    All,
    Items(Vec<String>),
}

impl Rejections {
    /// Records a rejection of a request that was `rejected` before, and returns its new mark.
    pub(super) fn record_rejection(
        &self,
        item: &str,
        rejected: Rejected,
        call: CallKind,
    ) -> Rejected {
        let mut state = self.lock();
        let was_repeating = state.repetitions_left > 0;
        state.repetitions_left = state.repetitions_left.saturating_sub(1);
        if rejected != Rejected::Never {
            // A probe leaves the request its place in the queue.
            return if was_repeating { Rejected::Again } else { rejected };
        }
        if state.first_tries_by_item.len() >= MAX_ITEMS {
            state.first_tries_by_item.clear();
        }
        let weight = if call == CallKind::Lookup { WEIGHT_OF_LOOKUP } else { 1 };
        state.first_tries = state.first_tries.saturating_add(weight);
        let of_item = state.first_tries_by_item.entry(item.to_owned()).or_default();
        *of_item = of_item.saturating_add(weight);
        Rejected::Once
    }

    /// Records that the booking system has carried out or refused a write. Nearly every booking comes
    /// here, so its `item` is read only after a rejection.
    pub(super) fn record_answer(&self, item: impl FnOnce() -> String, rejected: Rejected) {
        let mut state = self.lock();
        state.first_tries = 0;
        if !state.first_tries_by_item.is_empty() {
            state.first_tries_by_item.remove(&item());
        }
        if rejected != Rejected::Never {
            state.repetitions_left = REPETITIONS;
        }
    }

    pub(crate) fn paused(&self) -> Paused {
        let state = self.lock();
        if state.first_tries >= FIRST_TRIES {
            return Paused::All;
        }
        let paused = state.first_tries_by_item.iter().filter(|(_, count)| **count >= FIRST_TRIES);
        Paused::Items(paused.map(|(item, _)| item.clone()).collect())
    }

    /// Whether the rejected requests are repeated now.
    pub(crate) fn repeats(&self) -> bool {
        self.lock().repetitions_left > 0
    }

    /// Returns whether probes are due, and starts the time until the next ones.
    pub(crate) fn begin_probes(&self) -> bool {
        let mut state = self.lock();
        let is_due = state.probed_at.is_none_or(|at| at.elapsed_ms() >= PROBE_EVERY_MS);
        if is_due {
            state.probed_at = Some(BootInstant::now());
        }
        is_due
    }

    /// Stores the item of the last probe, and returns the one before.
    pub(crate) fn replace_probed_item(&self, is_rejected: bool, item: String) -> String {
        std::mem::replace(&mut self.lock().probed_items[usize::from(is_rejected)], item)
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
        for _ in 0..FIRST_TRIES {
            assert_eq!(rejections.paused(), Paused::Items(vec![]));
            rejections.record_rejection("A", Rejected::Never, CallKind::Send);
        }
        assert_eq!(rejections.paused(), Paused::All);
        rejections.record_answer(|| "B".into(), Rejected::Never);
        assert_eq!(rejections.paused(), Paused::Items(vec!["A".into()]));
        rejections.record_answer(|| "A".into(), Rejected::Never);
        assert_eq!(rejections.paused(), Paused::Items(vec![]));
    }

    #[test]
    fn only_a_rejected_request_that_gets_through_starts_the_repetition() {
        let rejections = Rejections::default();
        let reject = || rejections.record_rejection("A", Rejected::Once, CallKind::Send);
        rejections.record_answer(|| "A".into(), Rejected::Never);
        assert_eq!((rejections.repeats(), reject()), (false, Rejected::Once));
        rejections.record_answer(|| "A".into(), Rejected::Once);
        for _ in 0..REPETITIONS {
            assert_eq!((rejections.repeats(), reject()), (true, Rejected::Again));
        }
        assert!(!rejections.repeats());
    }

    #[test]
    fn many_items_pause_all_and_fill_no_memory() {
        let rejections = Rejections::default();
        for item in 0..10_000 {
            rejections.record_rejection(&item.to_string(), Rejected::Never, CallKind::Lookup);
        }
        assert_eq!(rejections.paused(), Paused::All);
        assert!(rejections.lock().first_tries_by_item.len() <= MAX_ITEMS);
    }
}
