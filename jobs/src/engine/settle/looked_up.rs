//! The marked keys that this process has looked up and then left unsent. Another lookup would tell
//! nothing new, and at a rate limit it would use up the call that the send needs.
//!
//! That lookup guards against the mark of a restored backup. So this is never stored: a restore
//! stops every process.

use std::collections::HashMap;
use std::sync::{Mutex, MutexGuard, PoisonError};

use crate::process::boot_clock::BootInstant;

/// Another process may have taken the key.
const FORGET_AFTER_MS: i64 = 600_000;

/// By reference.
#[derive(Debug, Default)]
pub(super) struct LookedUp(Mutex<HashMap<String, BootInstant>>);

impl LookedUp {
    pub(super) fn remember(&self, reference: &str) {
        let mut keys = self.lock();
        keys.retain(|_, since| since.elapsed_ms() < FORGET_AFTER_MS);
        keys.insert(reference.to_owned(), BootInstant::now());
    }

    /// Returns whether it was remembered, and forgets it, because this attempt may send.
    pub(super) fn take(&self, reference: &str) -> bool {
        self.lock().remove(reference).is_some_and(|since| since.elapsed_ms() < FORGET_AFTER_MS)
    }

    fn lock(&self) -> MutexGuard<'_, HashMap<String, BootInstant>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
