//! Whether the caller of a request has a 202, and what the database has stored about it.

use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};
use std::time::Duration;

use entity::key::{Acceptance, Record};
use entity::lifecycle::OwnLimit;

use super::deadline;
use crate::process::boot_clock::BootInstant;

/// Resolves the race between a request that wants to respond with 202 and its worker that wants to
/// give up. Each has a clone, and the first to ask decides.
#[derive(Debug, Clone, Default)]
pub struct AcceptanceDecision(Arc<SharedDecision>);

#[derive(Debug, Default)]
struct SharedDecision {
    is_accepted: OnceLock<bool>,
    /// The caller's preference `retry-for`.
    retry_for: Option<Duration>,
    stored: Mutex<Option<StoredAcceptance>>,
}

/// What this process knows of the first 202.
#[derive(Debug, Clone, Copy)]
struct StoredAcceptance {
    first_202: Acceptance,
    learnt_at: BootInstant,
    /// When a statement last returned it.
    read_at: BootInstant,
}

impl AcceptanceDecision {
    pub fn new(retry_for: Option<Duration>) -> Self {
        Self(Arc::new(SharedDecision { retry_for, ..SharedDecision::default() }))
    }

    /// Decides that the caller gets a 202. Returns false if the worker has already decided to give
    /// the key up.
    pub fn accept(&self) -> bool {
        *self.0.is_accepted.get_or_init(|| true)
    }

    pub(super) fn retry_for(&self) -> Option<Duration> {
        self.0.retry_for
    }

    /// Returns the limit for every statement that may store this 202.
    pub fn own_limit(&self, record: &Record) -> OwnLimit {
        deadline::own_limit(record, self.0.retry_for)
    }

    /// Records what such a statement has returned, which may be the 202 of a duplicate. Returns
    /// whether it has stored anything.
    pub fn record_stored(&self, first_202: Option<Acceptance>) -> bool {
        let Some(first_202) = first_202 else { return false };
        let now = BootInstant::now();
        let mut stored = self.lock();
        let known =
            stored.get_or_insert(StoredAcceptance { first_202, learnt_at: now, read_at: now });
        known.read_at = now;
        // A duplicate may have shortened the limit.
        let limit = &mut known.first_202.retry_until_ms;
        *limit = limit.iter().copied().chain(first_202.retry_until_ms).min();
        true
    }

    fn lock(&self) -> MutexGuard<'_, Option<StoredAcceptance>> {
        self.0.stored.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The first 202 of the request, once it is stored.
    pub fn stored(&self) -> Option<Acceptance> {
        self.lock().map(|known| known.first_202)
    }

    pub(super) fn read_at(&self) -> Option<BootInstant> {
        self.lock().map(|known| known.read_at)
    }

    /// Returns a lower bound for the database's current time, once the 202 is stored.
    pub(super) fn now_ms(&self) -> Option<i64> {
        self.lock().map(|known| known.first_202.at_ms + known.learnt_at.elapsed_ms())
    }

    /// Whether the caller gets a 202. Returns false while that is undecided.
    pub fn is_accepted(&self) -> bool {
        self.0.is_accepted.get() == Some(&true)
    }

    /// Returns whether the caller has a 202, and rules out a later one if not.
    pub(super) fn freeze(&self) -> bool {
        *self.0.is_accepted.get_or_init(|| false)
    }
}
