//! One run of the release job. It keeps up to `RECOVERY_CALLS` tasks going, and takes the next batch
//! when enough of them have ended.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use entity::database::StoreError;
use entity::lifecycle::{LeasedKey, Transition};
use tokio::task::{self, JoinError, JoinSet};
use tokio_util::sync::CancellationToken;

use super::search_results::SearchResults;
use super::{ReleaseReport, ReleaseStaleLeases};
use crate::engine::settle::policy::Trigger;
use crate::engine::settle::{AttemptResult, AttemptSetup, Outcome, RecoveryPermits, Settler};
use crate::process::boot_clock::{BootInstant, millis};

/// How often a run takes keys that have become due while others are in progress.
const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// While more keys are due, a run waits this long for several calls to end before it takes more.
/// Taking a batch costs the database no more than taking one key.
const BATCH_DELAY: Duration = Duration::from_millis(50);

/// What a task uses its permit for.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Work {
    Approval,
    Overdue,
    StaleLease,
    Recheck,
    FinalCheck,
    Cancellation,
    Queue,
    /// The request of the queue that tests whether an outage is over.
    Probe,
}

/// The result of a task.
pub(super) enum Ended {
    Attempt(AttemptResult),
    FinalCheck(Option<Transition>),
    Cancellation,
}

/// The lease for one batch. Create it just before its statement.
pub(super) struct NewLease {
    pub(super) token: String,
    pub(super) ms: i64,
    sent_at: BootInstant,
}

impl NewLease {
    pub(super) fn of(settler: &Settler) -> Self {
        Self::lasting(settler.settings().lease)
    }

    fn lasting(length: Duration) -> Self {
        let token = uuid::Uuid::new_v4().to_string();
        Self { token, ms: millis(length), sent_at: BootInstant::now() }
    }
}

pub(super) struct Run<'a> {
    pub(super) job: &'a ReleaseStaleLeases,
    pub(super) settler: &'a Settler,
    pub(super) began: BootInstant,
    pub(super) permits: Arc<RecoveryPermits>,
    pub(super) found: SearchResults,
    pub(super) report: ReleaseReport,
    tasks: JoinSet<Ended>,
    work_of_task: HashMap<task::Id, Work>,
    /// How many keys of the queue have got their outcome.
    drained: usize,
}

impl<'a> Run<'a> {
    pub(super) fn new(job: &'a ReleaseStaleLeases) -> Self {
        let limiter = job.settler.limiter().clone();
        Self {
            job,
            settler: &job.settler,
            began: BootInstant::now(),
            permits: Arc::new(RecoveryPermits::new(limiter, job.calls, job.time_limit)),
            found: SearchResults::new(),
            report: ReleaseReport::default(),
            tasks: JoinSet::new(),
            work_of_task: HashMap::new(),
            drained: 0,
        }
    }

    /// Finishes its tasks even after an error, because dropping them would abort them.
    pub(super) async fn until_idle(
        mut self,
        stop: &CancellationToken,
    ) -> Result<ReleaseReport, StoreError> {
        let mut failed = None;
        // When the last batch was taken, and how long the next one may wait for calls to end.
        let mut taken_at = BootInstant::now();
        let mut pause = Duration::ZERO;
        loop {
            let may_take = failed.is_none()
                && !stop.is_cancelled()
                && self.began.elapsed() < self.job.time_limit;
            let is_half_idle = self.room() >= self.size().div_ceil(2) as u64;
            if may_take && self.room() > 0 && (is_half_idle || taken_at.elapsed() >= pause) {
                failed = self.take_due_work().await.err();
                taken_at = BootInstant::now();
                pause = if self.room() == 0 { BATCH_DELAY } else { POLL_INTERVAL };
            }
            tokio::select! {
                done = self.tasks.join_next_with_id() => {
                    let Some(done) = done else { break };
                    // The next lookup for an approval has waited for this one.
                    if self.count(done) == Some(Work::Approval) {
                        pause = Duration::ZERO;
                    }
                }
                // One slow response must not hold up keys that become due meanwhile.
                () = tokio::time::sleep(pause), if may_take => {}
            }
        }
        failed.map_or(Ok(self.report), Err)
    }

    async fn take_due_work(&mut self) -> Result<(), StoreError> {
        if self.found.has_filled_batch && self.found.since.elapsed() < POLL_INTERVAL {
            self.take_batch().await?;
        }
        // Only a new search can show that nothing else is due.
        if self.room() > 0 {
            self.found = SearchResults::new();
            self.take_batch().await?;
            self.found.has_filled_batch = self.room() == 0;
        }
        Ok(())
    }

    /// Adds a finished task to the report, and returns its kind.
    fn count(&mut self, done: Result<(task::Id, Ended), JoinError>) -> Option<Work> {
        let work =
            self.work_of_task.remove(&done.as_ref().map_or_else(JoinError::id, |it| it.0))?;
        match done.map(|(_, ended)| ended) {
            Ok(Ended::Attempt(ended)) if work == Work::Approval && !ended.awaits_approval => {
                self.report.rechecked += 1;
                self.report.count(&ended.outcome);
            }
            Ok(Ended::Attempt(ended)) => {
                let has_outcome = matches!(ended.outcome, Outcome::Completed(_));
                self.drained += usize::from(work == Work::Queue && has_outcome);
                self.report.count_attempt(&ended);
            }
            Ok(Ended::FinalCheck(found)) => {
                self.report.completed += u64::from(found == Some(Transition::Applied));
            }
            Ok(Ended::Cancellation) => {}
            Err(error) => tracing::error!(%error, "an attempt panicked; its lease will lapse"),
        }
        Some(work)
    }

    /// Returns the number of permits, which grows while a backlog drains. A key also spends time in
    /// the database, so twice the concurrency limit keeps the slots busy.
    fn size(&self) -> usize {
        let limit = self.settler.limiter().limit().unwrap_or(usize::MAX);
        self.job.calls.max(self.drained.min(limit.saturating_mul(2)).min(self.job.backlog_calls))
    }

    /// Returns the number of free permits.
    pub(super) fn room(&self) -> u64 {
        self.size().saturating_sub(self.tasks.len()) as u64
    }

    /// Returns how many tasks of this kind may start, or `None` if a statement could take nothing.
    pub(super) fn room_for(&self, work: Work) -> Option<u64> {
        let share = match work {
            Work::Approval | Work::Probe => 1,
            // These may be many, and may each wait long for a slot.
            Work::Overdue => (self.size() / 2).max(1),
            Work::Cancellation => (self.job.calls / 2).max(1),
            Work::StaleLease | Work::Recheck | Work::FinalCheck | Work::Queue => usize::MAX,
        };
        let room = self.room().min(share.saturating_sub(self.running(work)) as u64);
        (room > 0 && self.found.may_have(work)).then_some(room)
    }

    pub(super) fn running(&self, work: Work) -> usize {
        self.work_of_task.values().filter(|running| **running == work).count()
    }

    pub(super) fn spawn(&mut self, work: Work, task: impl Future<Output = Ended> + Send + 'static) {
        let id = self.tasks.spawn(task).id();
        self.work_of_task.insert(id, work);
    }

    pub(super) fn usual_setup(&self) -> AttemptSetup {
        AttemptSetup::of_release_job(Arc::clone(&self.permits))
    }

    pub(super) fn attempt(
        &self,
        leased: LeasedKey,
        lease: &NewLease,
        setup: AttemptSetup,
    ) -> impl Future<Output = AttemptResult> + use<> {
        let trigger = Trigger::Recovery { rebook: self.settler.settings().rebook };
        let settler = self.settler.clone();
        let sent_at = lease.sent_at;
        self.settler.tasks().track_future(async move {
            settler.run_attempt(leased, sent_at, trigger, None, setup).await
        })
    }

    /// Starts an attempt for each key, and returns their number.
    pub(super) fn start_attempts(
        &mut self,
        work: Work,
        keys: Vec<LeasedKey>,
        lease: &NewLease,
    ) -> u64 {
        let count = keys.len() as u64;
        for leased in keys {
            let attempt = self.attempt(leased, lease, self.usual_setup());
            self.spawn(work, async move { Ended::Attempt(attempt.await) });
        }
        count
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Otherwise a worker that has lost a key to a later run would still seem to hold it.
    #[test]
    fn each_batch_has_its_own_token() {
        let token = || NewLease::lasting(Duration::ZERO).token;
        assert_ne!(token(), token());
    }
}
