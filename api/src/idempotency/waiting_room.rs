//! Limits the memory of the requests that wait for a slot, and knows their keys.

use std::collections::HashMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use entity::key::{KeyDigest, KeyDigests};
use tokio::sync::Notify;

#[derive(Debug)]
pub(crate) struct WaitingRoom {
    /// Seven eighths of `REQUEST_MEMORY`. The rest stays free for replays and reads.
    limit_bytes: usize,
    /// Three quarters of `REQUEST_MEMORY`, so that one account's traffic spike leaves room for the
    /// others.
    account_limit_bytes: usize,
    usage: Mutex<MemoryUsage>,
    /// Makes all waiting requests fail when a claim cannot be stored. Otherwise each would wait for
    /// a slot only to fail then.
    pub(super) storage_failed: Notify,
}

#[derive(Debug, Default)]
struct MemoryUsage {
    bytes: usize,
    bytes_by_account: HashMap<String, usize>,
    permits_by_key: HashMap<KeyDigest, usize>,
}

/// The memory reserved for one waiting request. The worker holds it until the work ends, because an
/// accepted request keeps waiting after its 202.
#[derive(Debug)]
pub(super) struct MemoryPermit {
    room: Arc<WaitingRoom>,
    account: String,
    /// `None` once the key is claimed.
    key: Option<KeyDigest>,
    bytes: usize,
}

impl WaitingRoom {
    pub(crate) fn new(request_memory: usize) -> Self {
        Self {
            limit_bytes: request_memory / 8 * 7,
            account_limit_bytes: request_memory / 4 * 3,
            usage: Mutex::default(),
            storage_failed: Notify::new(),
        }
    }

    /// Reserves memory for a waiting request. Returns `None` if that would exceed a limit.
    pub(super) fn try_reserve(
        self: &Arc<Self>,
        account: &str,
        key: KeyDigest,
        bytes: usize,
    ) -> Option<MemoryPermit> {
        let mut taken = self.usage();
        let of_account = taken.bytes_by_account.get(account).copied().unwrap_or(0) + bytes;
        if taken.bytes + bytes > self.limit_bytes || of_account > self.account_limit_bytes {
            return None;
        }
        taken.bytes += bytes;
        taken.bytes_by_account.insert(account.to_owned(), of_account);
        *taken.permits_by_key.entry(key).or_default() += 1;
        Some(MemoryPermit {
            room: Arc::clone(self),
            account: account.to_owned(),
            key: Some(key),
            bytes,
        })
    }

    /// Whether a request with this key has a permit, and has not claimed the key yet.
    pub(super) fn contains_key(&self, key: KeyDigests) -> bool {
        let usage = self.usage();
        key.both().any(|digest| usage.permits_by_key.contains_key(&digest))
    }

    fn usage(&self) -> MutexGuard<'_, MemoryUsage> {
        self.usage.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl MemoryPermit {
    /// Stops counting this request as a waiting duplicate, once its key is claimed. From then on
    /// only the stored key is reliable, because a cancellation may withdraw it while the worker
    /// still waits.
    pub(super) fn forget_key(&mut self) {
        if let Some(key) = self.key.take() {
            subtract(&mut self.room.usage().permits_by_key, &key, 1);
        }
    }
}

impl Drop for MemoryPermit {
    fn drop(&mut self) {
        self.forget_key();
        let mut taken = self.room.usage();
        taken.bytes -= self.bytes;
        subtract(&mut taken.bytes_by_account, &self.account, self.bytes);
    }
}

/// Subtracts from a count, and removes the entry at zero. Otherwise callers could grow the map
/// without limit.
fn subtract<K: std::hash::Hash + Eq>(counts: &mut HashMap<K, usize>, key: &K, amount: usize) {
    match counts.get_mut(key) {
        Some(count) if *count > amount => *count -= amount,
        Some(_) | None => drop(counts.remove(key)),
    }
}
