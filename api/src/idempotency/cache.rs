//! Final responses in memory. A response never changes until its key expires, so its replays need
//! no database.
//!
//! Nothing makes a cached response wrong:
//!
//! - The key expires: an entry lives no longer than the key. Its lifetime is counted from before
//!   the response was read or stored, by the wall clock, which may jump, and by one that never
//!   jumps. The first to reach the end decides.
//! - Another account sends the same key: the account is part of the digest.
//! - An operator resolves a key: that is possible only for `outcome_unknown` keys, which are never
//!   cached.
//! - An operator erases a person's data: an entry is read again after a minute, so the old response
//!   is gone by then.
//! - A backup is restored, or the SQLite file is replaced: then all processes must be restarted
//!   anyway (`docs/operate/restore.md`).

use std::time::{Duration, SystemTime};

use entity::key::{Fingerprint, KeyDigest};
use jobs::process::boot_clock::BootInstant;
use moka::sync::Cache;

use super::response::ResponseContent;

/// A cache of final responses, limited to `ANSWER_CACHE` bytes. It evicts the least used entries
/// first.
#[derive(Debug)]
pub(crate) struct ResponseCache(Option<Cache<KeyDigest, CachedResponse>>);

#[derive(Debug, Clone)]
struct CachedResponse {
    fingerprint: Fingerprint,
    content: ResponseContent,
    expires: BootInstant,
    expires_at: SystemTime,
}

impl CachedResponse {
    fn is_live(&self, now: SystemTime) -> bool {
        now < self.expires_at && !self.expires.left().is_zero()
    }
}

#[expect(
    clippy::disallowed_methods,
    reason = "it can only end an entry early, never keep it longer"
)]
fn wall_clock() -> SystemTime {
    SystemTime::now()
}

/// An entry is used for this long, then read again.
const ENTRY_TTL: Duration = Duration::from_secs(60);
/// Approximate memory per entry beside its content.
const OVERHEAD_BYTES: usize = 400;

impl ResponseCache {
    /// `None` switches the cache off.
    pub(crate) fn new(max_bytes: Option<u64>) -> Self {
        let weight = |_: &KeyDigest, entry: &CachedResponse| {
            u32::try_from(entry.content.bytes() + OVERHEAD_BYTES).unwrap_or(u32::MAX)
        };
        Self(max_bytes.map(|bytes| {
            Cache::builder().max_capacity(bytes).weigher(weight).time_to_live(ENTRY_TTL).build()
        }))
    }

    /// Returns the cached response only if the fingerprint matches. A different request with the
    /// same key goes to the database.
    pub(crate) fn get(&self, key: &KeyDigest, fingerprint: Fingerprint) -> Option<ResponseContent> {
        let entry = self.0.as_ref()?.get(key)?;
        (entry.fingerprint == fingerprint && entry.is_live(wall_clock())).then_some(entry.content)
    }

    /// Caches a response until its key expires, `expires_in_ms` after `read_at`. Take `read_at`
    /// before the database statement, so that the entry cannot outlive the key.
    pub(crate) fn insert(
        &self,
        key: KeyDigest,
        fingerprint: Fingerprint,
        content: ResponseContent,
        read_at: BootInstant,
        expires_in_ms: i64,
    ) {
        if let Some(cache) = &self.0 {
            let expires = read_at.plus_ms(expires_in_ms);
            cache.insert(
                key,
                CachedResponse {
                    fingerprint,
                    content,
                    expires,
                    expires_at: wall_clock() + expires.left(),
                },
            );
        }
    }
}

#[cfg(test)]
mod tests {
    use entity::key::{Operation, StoredResponse};

    use super::*;

    const FINGERPRINT: Fingerprint = Fingerprint { version: 1, sha256: [7; 32] };

    fn content(body: &[u8]) -> ResponseContent {
        let response = StoredResponse {
            status: 201,
            content_type: Some("a/b".into()),
            location: None,
            etag: None,
            body: body.to_vec(),
        };
        ResponseContent::new(&response, "")
    }

    #[test]
    fn only_the_same_request_of_the_same_account_gets_a_cached_response() {
        let cache = ResponseCache::new(Some(1 << 20));
        let key = |account| KeyDigest::of(account, Operation::Create, "k");
        cache.insert(key("a"), FINGERPRINT, content(b"x"), BootInstant::now(), 60_000);
        assert!(cache.get(&key("a"), FINGERPRINT).is_some());
        assert!(cache.get(&key("b"), FINGERPRINT).is_none());
        assert!(cache.get(&key("a"), Fingerprint { sha256: [8; 32], ..FINGERPRINT }).is_none());
        assert!(cache.get(&key("a"), Fingerprint { version: 2, ..FINGERPRINT }).is_none());
    }

    /// An entry's lifetime counts from before the database read, however long that read took.
    #[test]
    fn an_expired_response_is_never_served() {
        let cache = ResponseCache::new(Some(1 << 20));
        let read_at = BootInstant::now();
        let is_served = |expires_in_ms| {
            let key = KeyDigest::of("a", Operation::Create, "k");
            cache.insert(key, FINGERPRINT, content(b"x"), read_at, expires_in_ms);
            cache.get(&key, FINGERPRINT).is_some()
        };
        assert!(!is_served(0) && is_served(60_000));
        jobs::process::boot_clock::skip_for_test(std::time::Duration::from_secs(60));
        assert!(!is_served(60_000));
    }

    #[test]
    fn a_response_expires_when_either_clock_says_so() {
        let now = wall_clock();
        let hour = std::time::Duration::from_secs(3600);
        let entry = |expires_in_ms, expires_at| CachedResponse {
            fingerprint: FINGERPRINT,
            content: content(b"x"),
            expires: BootInstant::now().plus_ms(expires_in_ms),
            expires_at,
        };
        assert!(entry(60_000, now + hour).is_live(now));
        assert!(!entry(60_000, now + hour).is_live(now + hour));
        assert!(!entry(0, now + hour).is_live(now));
    }

    #[test]
    fn the_cache_is_bounded_and_can_be_off() {
        let cache = ResponseCache::new(Some(100_000));
        for i in 0..1000 {
            let key = KeyDigest::of("a", Operation::Create, &i.to_string());
            cache.insert(key, FINGERPRINT, content(&[b'x'; 1000]), BootInstant::now(), 60_000);
        }
        let moka = cache.0.as_ref().expect("it is on");
        moka.run_pending_tasks();
        assert!((1..=100).contains(&moka.entry_count()), "{} entries", moka.entry_count());

        let off = ResponseCache::new(None);
        let key = KeyDigest::of("a", Operation::Create, "k");
        off.insert(key, FINGERPRINT, content(b"x"), BootInstant::now(), 60_000);
        assert!(off.get(&key, FINGERPRINT).is_none());
    }
}
