//! The cleanup job: deletes expired keys in small batches with pauses, until none is left or the
//! time is up. It also shortens long call logs, looks for active bookings of closed orders, and
//! copies SQLite's write-ahead log into the main file.

use std::time::Duration;

use entity::database::StoreError;
use entity::lifecycle::Keys;
use entity::tables::booking_reference;
use entity::tables::broken_promise;
use entity::tables::call_log_cleanup::{self, OrphanSweep};
use entity::tables::standing_booking;
use entity::tables::webhook;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use crate::process::boot_clock::{BootInstant, millis};

/// The time limit of a run. It is below the minute between two runs, so that monitoring soon
/// notices a stuck job.
pub const TIME_LIMIT: Duration = Duration::from_secs(50);

#[derive(Debug, Clone)]
pub struct DeleteExpiredKeys {
    pub keys: Keys,
    /// Keys to delete per statement, which may block other writers. The other tables have smaller
    /// rows, and use ten times this number.
    pub batch: u64,
    /// Shortest pause between two batches, for other users of the database.
    pub pause: Duration,
    /// After this long, each remaining step gets one batch, and the next run goes on.
    pub time_limit: Duration,
    /// `KEY_RETENTION`. A call log entry is deleted once it is this old and its key is gone, so a
    /// log usually goes with its key.
    pub retention: Duration,
}

/// The rows that a run has deleted.
pub struct CleanupReport {
    pub keys: u64,
    log_entries: u64,
    references: u64,
    events: u64,
    notes: u64,
}

impl CleanupReport {
    /// Returns `None` if nothing was due. Scripts read `N deleted` as the number of keys, so no
    /// other count has that form.
    pub(super) fn sentence(&self) -> Option<String> {
        if self.keys > 0 {
            return Some(format!("{} deleted", self.keys));
        }
        let others = [
            ("call log entries", self.log_entries),
            ("booking references", self.references),
            ("webhook events", self.events),
            ("notes on cancelled bookings", self.notes),
        ];
        let others = others.iter().filter(|(_, count)| *count > 0);
        let others: Vec<_> = others.map(|(rows, count)| format!("{rows} ({count})")).collect();
        (!others.is_empty()).then(|| format!("no key was due; removed old {}", others.join(", ")))
    }
}

impl DeleteExpiredKeys {
    /// The job with its usual limits.
    pub const fn new(keys: Keys, retention: Duration) -> Self {
        Self {
            keys,
            batch: 100,
            pause: Duration::from_millis(20),
            time_limit: TIME_LIMIT,
            retention,
        }
    }

    /// The keys get two thirds of the time first, and at the end what the other steps have left.
    /// So a backlog of keys cannot keep a closed order with a booking from being reported.
    ///
    /// Runs the later steps also after a failed sweep, logs each failure, and then returns one of
    /// them. The sweep of a huge call log may exceed a `statement_timeout` until a later step has
    /// shortened it.
    pub async fn run_once(&self, stop: &CancellationToken) -> Result<CleanupReport, StoreError> {
        let mut pace = Pace {
            began: BootInstant::now(),
            time_limit: self.time_limit,
            pause: self.pause,
            stop,
        };
        let db = self.keys.db();
        let retention_ms = millis(self.retention);
        let rows = self.batch * 10;
        broken_promise::delete_resolved(db).await?;
        self.keys.delete_obsolete_approval_rows().await?;
        let expire = || self.keys.expire(self.batch);
        let time_for_keys = self.time_limit / 3 * 2;
        let mut keys = pace.in_batches_until(time_for_keys, self.batch, expire).await?;
        let may_have_more_keys = pace.began.elapsed() >= time_for_keys;
        let orphans = OrphanSweep::new(db, retention_ms);
        let orphaned = pace
            .in_batches(rows, || orphans.delete_next(rows))
            .await
            .inspect_err(log_failure("delete old call log entries"));
        let references = pace
            .in_batches(rows, || booking_reference::delete_orphaned(db, retention_ms, rows))
            .await
            .inspect_err(log_failure("delete old booking references"));
        let events = pace
            .in_batches(rows, || webhook::delete_obsolete_events(db, rows))
            .await
            .inspect_err(log_failure("delete old webhook events"));
        let notes = pace
            .in_batches(rows, || standing_booking::delete_cancelled(db, rows))
            .await
            .inspect_err(log_failure("delete notes on cancelled bookings"));
        let reviewed = pace
            .in_batches(self.batch, || standing_booking::review_closed_orders(db, self.batch))
            .await
            .inspect_err(log_failure("review closed orders"));
        // This follows the sweeps, because the logs that an earlier release has left may take
        // several runs.
        let surplus = self
            .shorten_call_logs(rows, &pace)
            .await
            .inspect_err(log_failure("shorten long call logs"));
        if may_have_more_keys && pace.has_time() {
            keys += pace.in_batches(self.batch, expire).await?;
        }
        db.checkpoint().await.inspect_err(log_failure("checkpoint"))?;
        let (orphaned, references, events, notes) = (orphaned?, references?, events?, notes?);
        reviewed?;
        Ok(CleanupReport { keys, log_entries: orphaned + surplus?, references, events, notes })
    }

    async fn shorten_call_logs(&self, rows: u64, pace: &Pace<'_>) -> Result<u64, StoreError> {
        let db = self.keys.db();
        let rows = usize::try_from(rows.max(1)).unwrap_or(usize::MAX);
        if !pace.has_time() {
            return Ok(0);
        }
        let mut deleted = 0;
        for reference in call_log_cleanup::long_logs(db, millis(self.retention)).await? {
            for ids in call_log_cleanup::surplus_entries(db, &reference).await?.chunks(rows) {
                let batch_began = Instant::now();
                deleted += call_log_cleanup::delete_surplus(db, ids).await?;
                // Thousands of keys may have a few entries each, and a run must reach them all.
                let shortest = if ids.len() == rows { self.pause } else { Duration::ZERO };
                pause_after_batch(batch_began, shortest, pace.stop).await;
                if !pace.has_time() {
                    break;
                }
            }
            if !pace.has_time() {
                break;
            }
        }
        Ok(deleted)
    }
}

/// Keeps one run within its time limit, and pauses between its batches.
struct Pace<'a> {
    began: BootInstant,
    time_limit: Duration,
    pause: Duration,
    stop: &'a CancellationToken,
}

impl Pace<'_> {
    fn has_time(&self) -> bool {
        !self.stop.is_cancelled() && self.began.elapsed() < self.time_limit
    }

    /// Like [`Self::in_batches_until`], with all the time that the run has left.
    async fn in_batches<E, F: Future<Output = Result<u64, E>>>(
        &mut self,
        full: u64,
        delete: impl Fn() -> F,
    ) -> Result<u64, E> {
        self.in_batches_until(self.time_limit, full, delete).await
    }

    /// Deletes batches until one has fewer than `full` rows, or the run has lasted for `limit`.
    /// Waiting for an empty batch would never end on a busy service, where rows expire during every
    /// pause. The first batch runs however late it is, unless the process is stopping.
    ///
    /// The time of a failed batch does not count. A long `statement_timeout` would otherwise use up
    /// every run before its later steps.
    async fn in_batches_until<E, F: Future<Output = Result<u64, E>>>(
        &mut self,
        limit: Duration,
        full: u64,
        delete: impl Fn() -> F,
    ) -> Result<u64, E> {
        let mut all = 0;
        while !self.stop.is_cancelled() {
            let batch_began = Instant::now();
            let used_before = self.began.elapsed();
            let deleted = delete().await.inspect_err(|_| {
                let wasted = self.began.elapsed() - used_before;
                self.time_limit = self.time_limit.saturating_add(wasted);
            })?;
            all += deleted;
            if deleted < full {
                break;
            }
            pause_after_batch(batch_began, self.pause, self.stop).await;
            if self.began.elapsed() >= limit {
                break;
            }
        }
        Ok(all)
    }
}

fn log_failure(step: &'static str) -> impl FnOnce(&StoreError) {
    move |error| tracing::warn!(step, %error, "a step of the cleanup failed")
}

/// Leaves two thirds of the time to others. SQLite has one writer, and processes that wait for it
/// only poll.
async fn pause_after_batch(began: Instant, shortest: Duration, stop: &CancellationToken) {
    stop.run_until_cancelled(tokio::time::sleep(shortest.max(began.elapsed() * 2))).await;
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::process::boot_clock::skip_for_test;

    #[tokio::test]
    async fn only_a_batch_that_succeeds_uses_up_the_time_of_a_run() {
        let stop = &CancellationToken::new();
        let mut pace =
            Pace { began: BootInstant::now(), time_limit: TIME_LIMIT, pause: Duration::ZERO, stop };
        let after_a_minute = async |result: Result<u64, ()>| {
            skip_for_test(Duration::from_secs(60));
            result
        };
        assert_eq!(pace.in_batches(10, || after_a_minute(Err(()))).await, Err(()));
        assert!(pace.has_time());
        assert_eq!(pace.in_batches(10, || after_a_minute(Ok(3))).await, Ok(3));
        assert!(!pace.has_time());
    }
}
