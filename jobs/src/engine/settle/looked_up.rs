//! Remembers the unsent keys that this process has already looked up. A second lookup would show
//! nothing new, and could use up the rate limit before the booking call.
//!
//! The first lookup is needed because a restored backup may wrongly mark a key as not sent. So this
//! list lives only in memory, and the restart after a restore clears it.

use std::time::Duration;

use moka::sync::Cache;

/// Entries expire after this time, because another process may have taken the key and would never
/// remove them.
const FORGET_AFTER: Duration = Duration::from_secs(600);
/// In a long outage, further keys are not remembered. Each of them costs one more lookup.
const MAX_KEYS: u64 = 1024;

/// The references of those keys.
#[derive(Debug)]
pub(super) struct LookedUpKeys(Cache<String, ()>);

impl Default for LookedUpKeys {
    fn default() -> Self {
        Self(Cache::builder().max_capacity(MAX_KEYS).time_to_live(FORGET_AFTER).build())
    }
}

impl LookedUpKeys {
    pub(super) fn remember(&self, reference: &str) {
        self.0.insert(reference.to_owned(), ());
    }

    /// Returns whether the key was looked up. It removes the entry, because this attempt may send
    /// the booking.
    pub(super) fn take(&self, reference: &str) -> bool {
        // `remove` alone would also return an expired entry.
        self.0.contains_key(reference) && self.0.remove(reference).is_some()
    }
}
