//! Requests that wait for another one with the same key. None of them holds a database connection.
//!
//! A key that is settled in this process wakes its waiters immediately. If another process settles
//! it, they learn that by reading, less and less often. `LISTEN` and `NOTIFY` would need such reads
//! too, for lost connections, and SQLite does not have them.

use std::collections::HashMap;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use entity::key::KeyDigest;
use tokio::sync::watch;
use tokio::time::Instant;

/// The first and the longest pause between two reads.
const POLL_INTERVAL_RANGE: (Duration, Duration) =
    (Duration::from_millis(50), Duration::from_secs(1));

#[derive(Debug, Default)]
pub(crate) struct KeyWaiters(Mutex<HashMap<KeyDigest, WaitersOfKey>>);

/// The waiters of one key. The entry is removed with its last waiter, not when the key is settled.
#[derive(Debug)]
struct WaitersOfKey {
    settled: watch::Sender<()>,
    waiters: usize,
}

impl KeyWaiters {
    /// Listens for this key from now on. Read its record afterwards: if it is settled after that
    /// read, the waiter wakes.
    pub(crate) fn listen(&self, key: KeyDigest) -> Waiter<'_> {
        let mut entries = self.entries();
        let entry = entries
            .entry(key)
            .or_insert_with(|| WaitersOfKey { settled: watch::Sender::new(()), waiters: 0 });
        entry.waiters += 1;
        Waiter { all: self, key, settled: entry.settled.subscribe(), pause: POLL_INTERVAL_RANGE.0 }
    }

    pub(super) fn has(&self, key: &KeyDigest) -> bool {
        self.entries().contains_key(key)
    }

    /// Wakes the waiters of this key.
    pub(crate) fn settled(&self, key: &KeyDigest) {
        if let Some(entry) = self.entries().get(key) {
            entry.settled.send_replace(());
        }
    }

    fn entries(&self) -> MutexGuard<'_, HashMap<KeyDigest, WaitersOfKey>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[derive(Debug)]
pub(crate) struct Waiter<'a> {
    all: &'a KeyWaiters,
    key: KeyDigest,
    settled: watch::Receiver<()>,
    pause: Duration,
}

impl Waiter<'_> {
    /// Returns when the record should be read again, at `until` at the latest. Returns immediately
    /// if the key was settled since the last return.
    pub(crate) async fn wait(&mut self, until: Instant) {
        let next_read = self.next_read(Instant::now(), until);
        // The sender lives as long as this waiter, so the wait ends when the key is settled or the
        // time is up.
        let _ = tokio::time::timeout_at(next_read, self.settled.changed()).await;
    }

    fn next_read(&mut self, now: Instant, until: Instant) -> Instant {
        let jitter = rand::random_range(0.75..1.25);
        let next_read = (now + self.pause.mul_f64(jitter)).min(until);
        self.pause = (self.pause * 3 / 2).min(POLL_INTERVAL_RANGE.1);
        next_read
    }
}

impl Drop for Waiter<'_> {
    fn drop(&mut self) {
        let mut entries = self.all.entries();
        if let Some(entry) = entries.get_mut(&self.key) {
            entry.waiters -= 1;
            if entry.waiters == 0 {
                let _ = entries.remove(&self.key);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use entity::key::Operation;
    use futures_util::FutureExt;

    const HOUR: Duration = Duration::from_secs(3600);

    /// Whether a wait returns immediately. Otherwise this waiter would read again only after an
    /// hour.
    fn wakes(waiter: &mut Waiter<'_>) -> bool {
        waiter.pause = HOUR;
        waiter.wait(Instant::now() + HOUR).now_or_never().is_some()
    }

    #[test]
    fn waiters_read_less_and_less_often_and_stop_in_time() {
        let waiters = KeyWaiters::default();
        let mut waiter = waiters.listen(KeyDigest::of("a", Operation::Create, "k"));
        let now = Instant::now();
        let pauses: Vec<Duration> =
            (0..20).map(|_| waiter.next_read(now, now + HOUR) - now).collect();
        assert!(
            pauses[0] <= Duration::from_millis(70) && pauses[1] <= Duration::from_millis(100),
            "{pauses:?}"
        );
        assert!(
            (Duration::from_millis(750)..Duration::from_millis(1250)).contains(&pauses[19]),
            "{pauses:?}"
        );
        let soon = now + Duration::from_millis(100);
        assert_eq!(waiter.next_read(now, soon), soon);
    }

    #[tokio::test]
    async fn a_settled_key_wakes_only_its_own_waiters() {
        let waiters = KeyWaiters::default();
        let key = KeyDigest::of("a", Operation::Create, "k");
        let other = KeyDigest::of("a", Operation::Create, "l");
        let mut waiting = [waiters.listen(key), waiters.listen(key)];
        let mut of_other = waiters.listen(other);
        // The key is settled before the wait begins, several times.
        for _ in 0..3 {
            waiters.settled(&key);
            assert!(waiting.iter_mut().all(wakes));
            assert!(!waiting.iter_mut().any(wakes));
        }
        // The key is settled during the wait.
        waiting[0].pause = HOUR;
        let mut wait = std::pin::pin!(waiting[0].wait(Instant::now() + HOUR));
        assert!(wait.as_mut().now_or_never().is_none());
        waiters.settled(&key);
        wait.await;
        assert!(!wakes(&mut of_other));
    }

    #[tokio::test]
    async fn an_entry_exists_while_there_are_waiters() {
        let waiters = KeyWaiters::default();
        let key = KeyDigest::of("a", Operation::Create, "k");
        let first = waiters.listen(key);
        let mut second = waiters.listen(key);
        drop(first);
        assert!(!wakes(&mut second));
        waiters.settled(&key);
        assert!(wakes(&mut second));
        drop(second);
        assert!(waiters.entries().is_empty());
        waiters.settled(&key);
    }
}
