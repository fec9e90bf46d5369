//! The release job's work on the accepted requests that wait in the database. It sends them oldest
//! first, and gives each up at its deadline.

use std::sync::Arc;

use entity::database::StoreError;
use entity::key::{Record, Rejected};
use entity::lifecycle::UnsentChoice;
use tokio::task::JoinSet;
use tokio_util::sync::CancellationToken;

use super::release_stale_leases::{
    FinishedTask, POLL_INTERVAL, ReleaseReport, ReleaseStaleLeases, WorkLimits, new_lease_token,
};
use super::search_results::SearchResults;
use crate::engine::representation::stored_details;
use crate::engine::settle::rejections::Paused;
use crate::process::boot_clock::{BootInstant, millis};

/// How many keys that were not sent one search lists for the next batches.
const UNSENT_PER_SEARCH: u32 = 500;
/// How many items are probed at a time.
const ITEMS_PER_PROBE: u64 = 3;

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
        let rejections = self.settler.rejections();
        let paused = rejections.paused();
        let mut taken = 0;
        if rejections.begin_probes() {
            let has_pause = paused != Paused::Items(Vec::new());
            for rejected in
                [Rejected::Never].into_iter().filter(|_| has_pause).chain([Rejected::Once])
            {
                taken += self.start_probes(rejected, wanted - taken, limits, running).await?;
            }
        }
        let mut skipped_items = limits.keys.items_to_skip();
        for rejected in
            [Rejected::Once, Rejected::Again].into_iter().filter(|_| rejections.repeats())
        {
            let oldest = UnsentChoice::Oldest { rejected, skipped_items: &skipped_items };
            taken += self.start_chosen(oldest, wanted - taken, limits, running).await?.len() as u64;
        }
        let Paused::Items(paused_items) = paused else { return Ok(taken) };
        skipped_items.extend(paused_items);
        // A list helps only in a backlog.
        if !found.has_filled_batch || taken == wanted {
            let oldest =
                UnsentChoice::Oldest { rejected: Rejected::Never, skipped_items: &skipped_items };
            return Ok(taken
                + self.start_chosen(oldest, wanted - taken, limits, running).await?.len() as u64);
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
            taken +=
                self.start_chosen(UnsentChoice::Listed(&next), count, limits, running).await?.len()
                    as u64;
        }
        Ok(taken)
    }

    /// Starts at most `wanted` probes among the keys that were `rejected`, or were not. Some go
    /// through the items in turn, and one through the keys, which also works if cron starts each run
    /// anew. One is random, so it gets past a long run of rejected keys.
    async fn start_probes(
        &self,
        rejected: Rejected,
        wanted: u64,
        limits: &WorkLimits,
        running: &mut JoinSet<FinishedTask>,
    ) -> Result<u64, StoreError> {
        let (rejections, is_rejected) = (self.settler.rejections(), rejected != Rejected::Never);
        let mut taken = 0;
        while taken < wanted.min(ITEMS_PER_PROBE) {
            let after = rejections.replace_probed_item(is_rejected, String::new());
            let next = UnsentChoice::OfNextItem { is_rejected, after: &after };
            match self.start_chosen(next, 1, limits, running).await?.pop() {
                Some(key) => {
                    let item = stored_details(&key).map(|details| details.item_code);
                    rejections.replace_probed_item(is_rejected, item.unwrap_or_default());
                    taken += 1;
                }
                None if taken > 0 || after.is_empty() => break,
                // Begin again with the first item.
                None => {}
            }
        }
        // The newest key is the likeliest to have met only a brief failure.
        let position = if rand::random() { u16::MAX } else { rand::random() };
        let mut choices = vec![UnsentChoice::FromPosition { rejected, position }];
        choices.extend(is_rejected.then_some(UnsentChoice::LongestRejected));
        for choice in choices {
            taken +=
                self.start_chosen(choice, (wanted - taken).min(1), limits, running).await?.len()
                    as u64;
        }
        Ok(taken)
    }

    /// Starts an attempt for at most `limit` keys, and returns those keys.
    async fn start_chosen(
        &self,
        choice: UnsentChoice<'_>,
        limit: u64,
        limits: &WorkLimits,
        running: &mut JoinSet<FinishedTask>,
    ) -> Result<Vec<Arc<Record>>, StoreError> {
        if limit == 0 {
            return Ok(Vec::new());
        }
        let (token, lease_ms) = (new_lease_token(), millis(self.settler.settings().lease));
        let claim_sent_at = BootInstant::now();
        let taken = self.settler.keys().take_over_unsent(&token, lease_ms, limit, choice).await?;
        let records = taken.iter().map(|leased| Arc::clone(&leased.record)).collect();
        for leased in taken {
            let attempt = self.attempt(leased, claim_sent_at, limits);
            running.spawn(async move { FinishedTask::Sent(attempt.await) });
        }
        Ok(records)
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
            let mut started = Ok(Vec::new());
            for choice in [UnsentChoice::PastOwnLimit, UnsentChoice::AcceptedFor(retry_for_ms)] {
                let room = self.calls.saturating_sub(running.len());
                if started.is_ok() {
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
