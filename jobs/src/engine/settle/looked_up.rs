//! Remembers the unsent keys that this process has already looked up. A second lookup would show
//! nothing new, and could use up the rate limit before the booking call.
//!
//! The first lookup is needed because a restored backup may wrongly mark a key as not sent. So this
//! list lives only in memory, and the restart after a restore clears it.

use std::collections::HashMap;
use std::sync::{Mutex, MutexGuard, PoisonError};

use crate::process::boot_clock::BootInstant;

/// Entries expire after this time, because another process may have taken the key and would never
/// remove them.
const FORGET_AFTER_MS: i64 = 600_000;
/// In a long outage, further keys are not remembered. Each of them costs one more lookup.
const MAX_KEYS: usize = 1024;

/// The time of each key's lookup, by reference.
#[derive(Debug, Default)]
pub(super) struct LookedUpKeys(Mutex<HashMap<String, BootInstant>>);

impl LookedUpKeys {
    pub(super) fn remember(&self, reference: &str) {
        let mut keys = self.lock();
        keys.retain(|_, since| since.elapsed_ms() < FORGET_AFTER_MS);
        if keys.len() < MAX_KEYS {
            keys.insert(reference.to_owned(), BootInstant::now());
        }
    }

    /// Returns whether the key was looked up. It removes the entry, because this attempt may send
    /// the booking.
    pub(super) fn take(&self, reference: &str) -> bool {
        self.lock().remove(reference).is_some_and(|since| since.elapsed_ms() < FORGET_AFTER_MS)
    }

    fn lock(&self) -> MutexGuard<'_, HashMap<String, BootInstant>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
