//! Cron expressions, read in UTC: when a job is due, and when it is overdue.

use std::time::Duration;

use croner::Cron;
use croner::parser::{CronParser, Seconds};
use tokio_cron_scheduler::Job;

use super::boot_clock::millis;

/// Names of the jobs in logs, metrics and the database.
pub(crate) const RELEASE: &str = "release-stale-leases";
pub const CLEANUP: &str = "delete-expired-keys";
pub(crate) const WEBHOOKS: &str = "deliver-webhooks";
pub(crate) const REFRESH: &str = "refresh-reservations";

/// The schedule of each job, and how long a run may take. They say how long ago a job may have
/// succeeded last.
#[derive(Debug, Clone)]
pub struct JobDeadlines(pub(crate) Vec<(&'static str, String, Duration)>);

impl JobDeadlines {
    /// Whether two runs have been due since, and had the time to end.
    pub fn is_overdue(&self, job: &str, last_success_age_ms: i64) -> bool {
        let known = self.0.iter().find(|(name, ..)| *name == job);
        let longest = known.and_then(|(_, schedule, run)| overdue_threshold(schedule, *run));
        longest.is_some_and(|longest| last_success_age_ms > millis(longest))
    }
}

/// Checks that the text is a cron expression with seconds that fires at some time.
///
/// # Errors
/// One line for the user.
pub(crate) fn check_schedule(text: &str) -> Result<String, String> {
    // The scheduler's own parser accepts more, so both have to accept the text.
    let (Some(pattern), Ok(_)) = (parse(text), Job::new_async(text, |_, _| Box::pin(async {})))
    else {
        return Err("not a cron expression with seconds, such as '*/5 * * * * *'".into());
    };
    match until_next(&pattern) {
        Some(_) => Ok(text.to_owned()),
        None => Err("a cron expression that never fires".into()),
    }
}

/// The schedule of a job that can be switched off.
#[derive(Debug, Clone)]
pub struct OptionalSchedule(pub Option<String>);

/// Like [`check_schedule`], but also takes `off`.
pub(crate) fn check_schedule_or_off(text: &str) -> Result<OptionalSchedule, String> {
    let schedule = (text != "off").then(|| check_schedule(text)).transpose();
    schedule.map(OptionalSchedule).map_err(|why| format!("{why}; `off` switches the job off"))
}

pub(crate) fn parse(schedule: &str) -> Option<Cron> {
    CronParser::builder().seconds(Seconds::Required).dom_and_dow(true).build().parse(schedule).ok()
}

#[expect(clippy::disallowed_methods, reason = "schedules follow the wall clock")]
pub(crate) fn utc_now() -> chrono::DateTime<chrono::Utc> {
    chrono::Utc::now()
}

pub(crate) fn until_next(pattern: &Cron) -> Option<Duration> {
    let now = utc_now();
    (pattern.find_next_occurrence(&now, false).ok()? - now).to_std().ok()
}

/// When the schedule fires next, in milliseconds since the Unix epoch.
pub(crate) fn next_tick_ms(schedule: &str) -> Option<i64> {
    // The result would keep the fraction of the second, which differs between processes.
    let next = parse(schedule)?.find_next_occurrence(&utc_now(), false).ok()?;
    Some(next.timestamp() * 1000)
}

/// Returns how old a job's last success may be before the job has missed two runs. A run counts as
/// missed only `time_to_end` after it was due, because it may still be running until then.
fn overdue_threshold(schedule: &str, time_to_end: Duration) -> Option<Duration> {
    let pattern = parse(schedule)?;
    let now = utc_now();
    let last = pattern.find_previous_occurrence(&(now - time_to_end), true).ok()?;
    (now - pattern.find_previous_occurrence(&last, false).ok()?).to_std().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn processes_that_ask_at_different_moments_name_the_same_tick() {
        let leap_days = "0 0 0 29 2 *";
        let first = next_tick_ms(leap_days);
        tokio::time::sleep(Duration::from_millis(5)).await;
        assert!(first.is_some() && first == next_tick_ms(leap_days));
    }
}
