//! The cron jobs, and the scheduler that runs them.

pub mod delete_expired_keys;
pub mod deliver_webhooks;
pub(crate) mod refresh_reservations;
pub mod release_stale_leases;
pub mod scheduler;

use std::time::Duration;

use entity::database::Database;
use entity::lifecycle::Keys;
use reqwest::Url;
use tokio_cron_scheduler::JobSchedulerError;
use tokio_util::sync::CancellationToken;

use crate::config::ScheduleArgs;
use crate::process::metrics::Metrics;
pub use crate::process::schedule::JobDeadlines;
use delete_expired_keys::DeleteExpiredKeys;
use deliver_webhooks::DeliverWebhooks;
use scheduler::{ScheduledJob, Scheduler};

/// After this long a run of the release job takes no more keys.
pub(crate) const RELEASE_TIME_LIMIT: Duration = Duration::from_secs(60);
/// The most keys that the release job works on while a backlog drains, unless `RECOVERY_CALLS` is set.
pub(crate) const MAX_BACKLOG_CALLS: usize = 64;
/// After this long a run of the webhook job takes no more events.
const WEBHOOK_TIME_LIMIT: Duration = Duration::from_secs(60);

/// The longest run that monitoring expects of the release job and the webhook job, which wait for
/// HTTP calls.
const LONGEST_RUN: Duration = Duration::from_secs(300);
const LONGEST_CLEANUP: Duration =
    delete_expired_keys::TIME_LIMIT.saturating_add(Duration::from_secs(10));
const LONGEST_REFRESH: Duration = refresh_reservations::TIME_LIMIT.saturating_add(LONGEST_RUN);

impl JobDeadlines {
    pub fn new(schedule: &ScheduleArgs) -> Self {
        let ScheduleArgs { release_schedule: often, cleanup_schedule: cleanup, .. } = schedule;
        let mut jobs = vec![
            (scheduler::RELEASE, often.clone(), LONGEST_RUN),
            (scheduler::WEBHOOKS, often.clone(), LONGEST_RUN),
            (scheduler::CLEANUP, cleanup.clone(), LONGEST_CLEANUP),
        ];
        let refresh = schedule.refresh_schedule.0.clone();
        jobs.extend(refresh.map(|refresh| (scheduler::REFRESH, refresh, LONGEST_REFRESH)));
        Self(jobs)
    }
}

/// The cleanup job. `retention` is `KEY_RETENTION`; `worker` names this process.
pub(crate) fn cleanup_job(
    keys: Keys,
    retention: Duration,
    worker: String,
    stop: CancellationToken,
) -> ScheduledJob {
    let db = keys.db().clone();
    ScheduledJob::cleanup(DeleteExpiredKeys::new(keys, retention), db, worker, stop)
}

/// The webhook job. `metrics` counts its calls; `worker` names this process.
pub(crate) fn webhook_job(
    db: Database,
    proxy: Option<Url>,
    metrics: Metrics,
    worker: String,
    stop: CancellationToken,
) -> ScheduledJob {
    ScheduledJob::webhooks(
        DeliverWebhooks::new(db, proxy, metrics, WEBHOOK_TIME_LIMIT),
        worker,
        stop,
    )
}

/// Starts the jobs on their schedules. The webhook job uses the schedule of the release job.
///
/// # Errors
/// [`JobSchedulerError`]: a schedule is not a cron expression.
pub(crate) async fn start(
    schedule: &ScheduleArgs,
    release: ScheduledJob,
    cleanup: ScheduledJob,
    webhooks: ScheduledJob,
    refresh: ScheduledJob,
) -> Result<Scheduler, JobSchedulerError> {
    let ScheduleArgs { release_schedule, cleanup_schedule, .. } = schedule;
    let mut jobs = vec![
        (release_schedule.clone(), release),
        (cleanup_schedule.clone(), cleanup),
        (release_schedule.clone(), webhooks),
    ];
    jobs.extend(schedule.refresh_schedule.0.clone().map(|schedule| (schedule, refresh)));
    Scheduler::start(jobs).await
}

#[cfg(test)]
mod tests {
    use chrono::Timelike as _;

    use super::*;
    use crate::process::schedule::{OptionalSchedule, utc_now};

    /// The threshold for a stuck job follows its schedule. Otherwise a nightly cleanup would look
    /// stuck all day.
    #[test]
    fn a_job_is_overdue_only_if_it_should_have_run() {
        let hours_ago = |hours: i64| (utc_now() - chrono::Duration::hours(hours)).hour();
        let patience = |cleanup_schedule: String| {
            JobDeadlines::new(&ScheduleArgs {
                release_schedule: "*/5 * * * * *".into(),
                cleanup_schedule,
                refresh_schedule: OptionalSchedule(Some("0 17 * * * *".into())),
                refresh_follows_changes: false,
                shutdown_grace: Duration::ZERO,
            })
        };
        let hour_ms = 3_600_000;
        let nightly = patience(format!("0 */10 {} * * *", hours_ago(5)));
        assert!(
            !nightly.is_overdue(scheduler::CLEANUP, 4 * hour_ms)
                && nightly.is_overdue(scheduler::CLEANUP, 6 * hour_ms)
        );
        for job in [scheduler::RELEASE, scheduler::WEBHOOKS] {
            assert!(!nightly.is_overdue(job, 300_000) && nightly.is_overdue(job, 320_000), "{job}");
        }
        // The threshold is two intervals of a minute, plus the longest run.
        let usual = patience("0 * * * * *".into());
        assert!(
            !usual.is_overdue(scheduler::CLEANUP, 110_000)
                && usual.is_overdue(scheduler::CLEANUP, 181_000)
        );
        assert!(
            !usual.is_overdue(scheduler::REFRESH, 4 * hour_ms / 3)
                && usual.is_overdue(scheduler::REFRESH, 3 * hour_ms)
        );
        let yearly = patience("0 0 0 1 1 *".into());
        assert!(
            !yearly.is_overdue(scheduler::CLEANUP, 300 * 24 * hour_ms)
                && yearly.is_overdue(scheduler::CLEANUP, 800 * 24 * hour_ms)
        );
    }
}
