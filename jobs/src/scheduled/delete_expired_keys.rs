//! The cleanup job: deletes expired keys in small batches with pauses, until none is left or the
//! time is up. It also shortens long call logs, looks for active bookings of closed orders, and
//! copies SQLite's write-ahead log into the main file.

use std::collections::VecDeque;
use std::time::Duration;

use entity::database::StoreError;
use entity::lifecycle::Keys;
use entity::tables::booking_reference;
use entity::tables::broken_promise;
use entity::tables::call_log_cleanup::{self, OrphanSweep};
use entity::tables::standing_booking;
use entity::tables::webhook;
use futures_util::future::BoxFuture;
use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;

use crate::process::boot_clock::{BootInstant, millis};

/// The time limit of a run. It is below the minute between two runs, so that monitoring soon
/// notices a stuck job.
pub const TIME_LIMIT: Duration = Duration::from_secs(50);
const QUEUE_POLL_INTERVAL: Duration = Duration::from_millis(2);
/// Requests that wait for a lock add no writes, and must not stop the cleanup.
const MAX_QUEUE_POLLS: u64 = 200;

#[derive(Debug, Clone)]
pub struct DeleteExpiredKeys {
    pub keys: Keys,
    /// Keys to delete per statement, which may block other writers. The other tables have smaller
    /// rows, and use ten times this number.
    pub batch: u64,
    /// Shortest pause between two batches, for other users of the database.
    pub pause: Duration,
    /// After this long, a step gets only its first batch, and the next run goes on.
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
    /// Those steps take turns, so no backlog can keep a closed order with a booking from being reported.
    ///
    /// Runs the later steps also after a failed sweep, logs each failure, and then returns one of
    /// them. The sweep of a huge call log may exceed a `statement_timeout` until a later step has
    /// shortened it.
    pub async fn run_once(&self, stop: &CancellationToken) -> Result<CleanupReport, StoreError> {
        let mut pace = Pace {
            began: BootInstant::now(),
            wasted: Duration::ZERO,
            time_limit: self.time_limit,
            pause: self.pause,
            requests: &|| (self.keys.queued_write_count(), self.keys.do_writes_queue()),
            // A booking writes twice, so two bookings pass while three keys are deleted.
            writes_per_batch: self.batch * 4 / 3,
            stop,
        };
        let db = self.keys.db();
        let retention_ms = millis(self.retention);
        let rows = self.batch * 10;
        broken_promise::delete_resolved(db).await?;
        self.keys.delete_obsolete_approval_rows().await?;
        let expire = [Step::new(self.batch, |keys| self.keys.expire(keys))];
        let time_for_keys = self.time_limit / 3 * 2;
        let [keys] = pace.take_turns(time_for_keys, &expire).await;
        let mut keys = keys?;
        let may_have_more_keys = pace.used() >= time_for_keys;
        let orphans = OrphanSweep::new(db, retention_ms);
        let steps = [
            Step::new(rows, |rows| orphans.delete_next(rows)),
            Step::new(rows, |rows| booking_reference::delete_orphaned(db, retention_ms, rows)),
            Step::new(rows, |rows| webhook::delete_obsolete_events(db, rows)),
            Step::new(rows, |rows| standing_booking::delete_cancelled(db, rows)),
            Step::new(self.batch, |orders| standing_booking::review_closed_orders(db, orders)),
        ];
        let [orphaned, references, events, notes, reviewed] =
            pace.take_turns(self.time_limit, &steps).await;
        let orphaned = orphaned.inspect_err(log_failure("delete old call log entries"));
        let references = references.inspect_err(log_failure("delete old booking references"));
        let events = events.inspect_err(log_failure("delete old webhook events"));
        let notes = notes.inspect_err(log_failure("delete notes on cancelled bookings"));
        let reviewed = reviewed.inspect_err(log_failure("review closed orders"));
        // This follows the sweeps, because the logs that an earlier release has left may take
        // several runs.
        let surplus = self
            .shorten_call_logs(rows, &pace)
            .await
            .inspect_err(log_failure("shorten long call logs"));
        if may_have_more_keys && pace.has_time() {
            let [more] = pace.take_turns(self.time_limit, &expire).await;
            keys += more?;
        }
        db.statistics().cleanup_unfinished.set((pace.used() >= self.time_limit).into());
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
                if ids.len() == rows {
                    pace.pause_after_batch(batch_began).await;
                } else {
                    pace.stop.run_until_cancelled(sleep(time_for_others(batch_began))).await;
                }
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
    /// The time of failed batches.
    wasted: Duration,
    time_limit: Duration,
    pause: Duration,
    /// Returns the number of writes that the requests of this process have made, and whether they
    /// queue.
    requests: &'a (dyn Fn() -> (u64, bool) + Sync),
    /// A batch gives way to at most this many writes, so requests that always queue cannot
    /// starve the cleanup.
    writes_per_batch: u64,
    stop: &'a CancellationToken,
}

impl Pace<'_> {
    fn used(&self) -> Duration {
        self.began.elapsed().saturating_sub(self.wasted)
    }

    fn has_time(&self) -> bool {
        !self.stop.is_cancelled() && self.used() < self.time_limit
    }

    /// Gives each step one batch in turn, until none has rows left or the run has lasted for `limit`.
    /// The first round runs however late it is, unless the process is stopping. Returns the rows of
    /// each step.
    ///
    /// A step ends at a batch that is not full. Waiting for an empty one would never end on a busy
    /// service, where rows expire during every pause.
    ///
    /// A step also ends at a failure, whose time does not count. A long `statement_timeout` would
    /// otherwise use up every run.
    async fn take_turns<const N: usize>(
        &mut self,
        limit: Duration,
        steps: &[Step<'_>; N],
    ) -> [Result<u64, StoreError>; N] {
        let mut results = [const { Ok(0) }; N];
        let mut open = VecDeque::from_iter(steps.iter().zip(&mut results));
        let mut turns = 0;
        while let Some((step, result)) = open.pop_front()
            && !self.stop.is_cancelled()
            && (turns < N || self.used() < limit)
        {
            turns += 1;
            let (batch_began, used_before) = (Instant::now(), self.began.elapsed());
            match (step.batch)(step.size).await {
                Ok(rows) => {
                    *result = Ok(result.as_ref().map_or(0, |all| all + rows));
                    if rows >= step.size {
                        self.pause_after_batch(batch_began).await;
                        open.push_back((step, result));
                    }
                }
                Err(error) => {
                    self.wasted += self.began.elapsed() - used_before;
                    *result = Err(error);
                }
            }
        }
        results
    }

    /// Pauses, and then gives way while the requests of this process queue.
    async fn pause_after_batch(&self, began: Instant) {
        let last_write = (self.requests)().0 + self.writes_per_batch;
        let pause = async {
            sleep(self.pause.max(time_for_others(began))).await;
            for _ in 0..MAX_QUEUE_POLLS {
                match (self.requests)() {
                    (writes, true) if writes < last_write => sleep(QUEUE_POLL_INTERVAL).await,
                    _ => break,
                }
            }
        };
        self.stop.run_until_cancelled(pause).await;
    }
}

/// Work that the job does in batches.
struct Step<'a> {
    size: u64,
    /// Takes the size, and returns how many rows it has dealt with.
    batch: Box<dyn Fn(u64) -> BoxFuture<'a, Result<u64, StoreError>> + Send + Sync + 'a>,
}

impl<'a> Step<'a> {
    fn new<F: Future<Output = Result<u64, StoreError>> + Send + 'a>(
        size: u64,
        batch: impl Fn(u64) -> F + Send + Sync + 'a,
    ) -> Self {
        Self { size, batch: Box::new(move |size| Box::pin(batch(size))) }
    }
}

fn log_failure(step: &'static str) -> impl FnOnce(&StoreError) {
    move |error| tracing::warn!(step, %error, "a step of the cleanup failed")
}

/// Leaves two thirds of the time to others. SQLite has one writer, and processes that wait for it
/// only poll.
fn time_for_others(batch_began: Instant) -> Duration {
    batch_began.elapsed() * 2
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicU64, Ordering};

    use super::*;
    use crate::process::boot_clock::skip_for_test;

    fn pace(stop: &CancellationToken) -> Pace<'_> {
        let (began, zero) = (BootInstant::now(), Duration::ZERO);
        Pace {
            began,
            wasted: zero,
            time_limit: TIME_LIMIT,
            pause: zero,
            requests: &|| (0, false),
            writes_per_batch: 100,
            stop,
        }
    }

    #[tokio::test]
    async fn a_batch_gives_way_while_requests_queue_but_not_for_ever() {
        let stop = &CancellationToken::new();
        // The requests queue for so many polls, and write so much between two.
        let polls = async |queue_for: u64, writes_per_poll: u64| {
            let polls = AtomicU64::new(0);
            let requests = || {
                let poll = polls.fetch_add(1, Ordering::Relaxed);
                (poll * writes_per_poll, poll <= queue_for)
            };
            let pace = Pace { requests: &requests, ..pace(stop) };
            pace.pause_after_batch(Instant::now()).await;
            polls.into_inner() - 1
        };
        assert_eq!(polls(0, 10).await, 1, "nothing queues");
        assert_eq!(polls(3, 10).await, 4, "the queue has gone");
        assert_eq!(polls(9000, 10).await, 10, "the batch has given way to its share of writes");
        assert_eq!(polls(9000, 0).await, MAX_QUEUE_POLLS, "the requests are stuck");
    }

    /// Each batch of ten takes `seconds`, and finds `rows` or fails.
    fn step(seconds: u64, rows: Option<u64>) -> Step<'static> {
        Step::new(10, move |_| async move {
            skip_for_test(Duration::from_secs(seconds));
            rows.ok_or_else(StoreError::timed_out)
        })
    }

    #[tokio::test]
    async fn only_a_batch_that_succeeds_uses_up_the_time_of_a_run() {
        let stop = &CancellationToken::new();
        let mut pace = pace(stop);
        let rows = pace.take_turns(TIME_LIMIT, &[step(60, None), step(20, Some(10))]).await;
        assert_eq!(rows.map(Result::ok), [None, Some(30)]);
        assert!(!pace.has_time());
    }

    #[tokio::test]
    async fn steps_with_a_backlog_share_the_time() {
        let stop = &CancellationToken::new();
        let steps = [step(9, Some(10)), step(0, Some(3)), step(9, Some(10))];
        let rows = pace(stop).take_turns(TIME_LIMIT, &steps).await;
        assert_eq!(rows.map(Result::unwrap), [30, 3, 30]);
    }
}
