//! The release job's work on the accepted requests that wait in the database. It sends them oldest
//! first, and gives each up at its deadline.

use entity::database::StoreError;
use entity::lifecycle::UnsentChoice;
use rand::seq::SliceRandom as _;
use tokio::task::JoinSet;
use tokio_util::sync::CancellationToken;

use super::release_stale_leases::{
    FinishedTask, POLL_INTERVAL, ReleaseReport, ReleaseStaleLeases, WorkLimits, new_lease_token,
};
use super::search_results::SearchResults;
use crate::engine::settle::rejections::Paused;
use crate::process::boot_clock::millis;

/// How many keys that were not sent one search lists for the next batches.
const UNSENT_PER_SEARCH: u32 = 500;

impl ReleaseStaleLeases {
    /// Returns how many keys to work on concurrently, after `drained` waiting requests have got their
    /// outcome in this run. A key also spends time in the database, so twice the concurrency limit
    /// keeps the slots busy.
    pub(super) fn calls_after(&self, drained: usize) -> usize {
        let limit = self.settler.limiter().limit().unwrap_or(usize::MAX);
        self.calls.max(drained.min(limit.saturating_mul(2)).min(self.backlog_calls))
    }

    /// Starts at most `wanted` keys that were not sent, and returns their number.
    pub(super) async fn start_unsent(
        &self,
        wanted: u64,
        limits: &WorkLimits,
        found: &mut SearchResults,
        running: &mut JoinSet<FinishedTask>,
    ) -> Result<u64, StoreError> {
        let mut taken = self.start_probes(wanted, limits, running).await?;
        let Paused::Items(mut skipped_items) = self.settler.rejections().paused() else {
            return Ok(taken);
        };
        skipped_items.extend(limits.keys.items_to_skip());
        // A list helps only in a backlog.
        if !found.has_filled_batch {
            let oldest = UnsentChoice::Oldest { skipped_items: &skipped_items };
            return Ok(taken + self.start_chosen(oldest, wanted - taken, limits, running).await?);
        }
        let listed = found.unsent_without(&skipped_items);
        if listed.is_empty() {
            *listed = self.settler.keys().oldest_unsent(UNSENT_PER_SEARCH, &skipped_items).await?;
        }
        // Other processes may have taken some of the listed keys.
        while taken < wanted && !listed.is_empty() {
            let missing = usize::try_from(wanted - taken).unwrap_or(usize::MAX);
            let next: Vec<_> = listed.drain(..missing.min(listed.len())).collect();
            let count = next.len() as u64;
            taken += self.start_chosen(UnsentChoice::Listed(&next), count, limits, running).await?;
        }
        Ok(taken)
    }

    /// Starts the probes that are due while the booking system rejects requests. One goes through
    /// all items and keys in turn. The other is random, so it gets past a long run of rejected keys.
    async fn start_probes(
        &self,
        wanted: u64,
        limits: &WorkLimits,
        running: &mut JoinSet<FinishedTask>,
    ) -> Result<u64, StoreError> {
        let Some(skipped_items) = self.settler.rejections().begin_probe() else { return Ok(0) };
        let mut choices = [
            UnsentChoice::LongestDue { skipped_items: &skipped_items },
            UnsentChoice::FromPosition(rand::random()),
        ];
        choices.shuffle(&mut rand::rng());
        let mut taken = 0;
        for choice in choices {
            if taken == wanted {
                break;
            }
            let started = self.start_chosen(choice, 1, limits, running).await?;
            if let (0, UnsentChoice::LongestDue { skipped_items: [_, ..] }) = (started, choice) {
                self.settler.rejections().record_no_other_item();
            }
            taken += started;
        }
        Ok(taken)
    }

    async fn start_chosen(
        &self,
        choice: UnsentChoice<'_>,
        limit: u64,
        limits: &WorkLimits,
        running: &mut JoinSet<FinishedTask>,
    ) -> Result<u64, StoreError> {
        let (token, lease_ms) = (new_lease_token(), millis(self.settler.settings().lease));
        let take = self.settler.keys().take_over_unsent(&token, lease_ms, limit, choice);
        self.start_attempts(take, FinishedTask::Sent, limits, running).await
    }

    /// Gives up the waiting requests whose deadline has passed, until none is left and the rest of
    /// the run `is_idle`. It runs beside that rest, whose keys may all wait for a circuit breaker.
    pub(super) async fn give_up_overdue(
        &self,
        limits: &WorkLimits,
        may_take: &(impl Fn() -> bool + Sync),
        is_idle: &CancellationToken,
    ) -> Result<ReleaseReport, StoreError> {
        let retry_for_ms = millis(self.settler.settings().retry_accepted_for);
        let mut report = ReleaseReport::default();
        while may_take() {
            let mut running = JoinSet::new();
            let mut started = Ok(0);
            for choice in [UnsentChoice::PastOwnLimit, UnsentChoice::AcceptedFor(retry_for_ms)] {
                let room = self.backlog_calls.max(self.calls) - running.len();
                if started.is_ok() && room > 0 {
                    started = self.start_chosen(choice, room as u64, limits, &mut running).await;
                }
            }
            let taken = running.len() as u64;
            report.taken_over += taken;
            // Finish the attempts even after an error, because dropping them would abort them.
            while let Some(done) = running.join_next().await {
                match done {
                    Ok(FinishedTask::Sent(ended)) => report.count_attempt(&ended),
                    Ok(_) => {}
                    Err(error) => {
                        tracing::error!(%error, "an attempt panicked; its lease will lapse")
                    }
                }
            }
            started?;
            let pause = tokio::time::sleep(POLL_INTERVAL);
            if taken == 0 && is_idle.run_until_cancelled(pause).await.is_none() {
                break;
            }
        }
        Ok(report)
    }
}
