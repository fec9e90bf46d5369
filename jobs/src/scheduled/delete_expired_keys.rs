//! The cleanup job: deletes expired keys in bounded batches with pauses, until none is left or the time is up.

use std::time::Duration;

use entity::database::StoreError;
use entity::lifecycle::Keys;
use entity::tables::attempt_journal;
use entity::tables::booking_reference;
use entity::tables::webhook;
use tokio_util::sync::CancellationToken;

use crate::process::boot_clock::{BootInstant, millis};

/// Less than the minute between two runs, so that a job that stands still shows soon.
pub const TIME_LIMIT: Duration = Duration::from_secs(50);

/// Events of webhooks can be sent again for a week. By then, the last attempt was days ago.
const KEEP_EVENTS_MS: i64 = 7 * 86_400_000;

#[derive(Debug, Clone)]
pub struct DeleteExpiredKeys {
    pub keys: Keys,
    /// Keys per statement. Other writers may have to wait for one statement. Rows of the other tables are smaller, so ten times as many.
    pub batch: u64,
    /// Shortest pause between two batches, for other users of the database.
    pub pause: Duration,
    /// A run ends after this long, and the next one goes on.
    pub time_limit: Duration,
    /// `KEY_RETENTION`. The journal of a deleted key is kept for this long.
    pub retention: Duration,
}

impl DeleteExpiredKeys {
    /// The job with its usual limits.
    #[must_use]
    pub const fn new(keys: Keys, retention: Duration) -> Self {
        Self { keys, batch: 100, pause: Duration::from_millis(20), time_limit: TIME_LIMIT, retention }
    }

    /// Deletes keys first, then journal entries of keys that are gone. Returns the number of deleted keys.
    ///
    /// # Errors
    /// [`StoreError`]: the next run goes on.
    pub async fn run_once(&self, stop: &CancellationToken) -> Result<u64, StoreError> {
        let began = BootInstant::now();
        let mut deleted = 0;
        while let Some(batch) = self.batch(self.keys.expire(self.batch), began, stop).await? {
            deleted += batch;
        }
        let (retention_ms, limit) = (millis(self.retention), self.batch * 10);
        while self.batch(attempt_journal::delete_orphaned(self.keys.db(), retention_ms, limit), began, stop).await?.is_some() {}
        while self.batch(booking_reference::delete_orphaned(self.keys.db(), retention_ms, limit), began, stop).await?.is_some() {}
        while self.batch(webhook::delete_old(self.keys.db(), KEEP_EVENTS_MS, limit), began, stop).await?.is_some() {}
        Ok(deleted)
    }

    /// Deletes one batch and pauses. `None`: nothing is left, or the time is up.
    async fn batch(
        &self,
        delete: impl Future<Output = Result<u64, StoreError>>,
        began: BootInstant,
        stop: &CancellationToken,
    ) -> Result<Option<u64>, StoreError> {
        if stop.is_cancelled() || began.elapsed_ms() >= millis(self.time_limit) {
            return Ok(None);
        }
        let batch_began = BootInstant::now();
        let deleted = delete.await?;
        if deleted > 0 {
            // Leave two thirds of the time to others. SQLite has one writer, and processes that wait for it only poll.
            let pause = self.pause.max(batch_began.elapsed() * 2);
            tokio::select! {
                () = stop.cancelled() => {}
                () = tokio::time::sleep(pause) => {}
            }
        }
        Ok((deleted > 0).then_some(deleted))
    }
}
