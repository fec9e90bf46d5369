//! The settings of keys, and of the jobs that look after them.

use std::time::Duration;

use clap::Args;
use reqwest::Url;

use crate::process::schedule::{OptionalSchedule, check_schedule, check_schedule_or_off};
use crate::process::values::{base_url, duration, duration_or_zero};

#[derive(Debug, Clone, Args)]
#[command(next_help_heading = "Keys")]
pub struct KeyArgs {
    /// How long a worker owns a key; it renews the lease while it is alive
    #[arg(long, env, value_name = "DURATION", default_value = "30s")]
    #[arg(value_parser = duration, global = true)]
    pub lease: Duration,
    /// How long a response is kept after its completion
    #[arg(long, env, value_name = "DURATION", default_value = "24h")]
    #[arg(value_parser = duration, global = true)]
    pub key_retention: Duration,
    /// Base URL as callers see it, including a sub-path; use the same one in every process
    #[arg(long, env, value_name = "URL", hide_env_values = true)]
    #[arg(value_parser = base_url, global = true)]
    pub public_url: Option<Url>,
}

impl KeyArgs {
    /// `PUBLIC_URL` without its trailing slash, or an empty text.
    pub fn public_base(&self) -> String {
        self.public_url
            .as_ref()
            .map(|url| url.as_str().trim_end_matches('/').to_owned())
            .unwrap_or_default()
    }
}

#[derive(Debug, Clone, Args)]
#[command(next_help_heading = "Jobs")]
pub struct ScheduleArgs {
    /// When stale leases are released: cron with seconds, UTC
    #[arg(long, env, value_name = "CRON", default_value = "*/5 * * * * *")]
    #[arg(value_parser = check_schedule, global = true)]
    pub release_schedule: String,
    /// When expired keys are deleted: cron with seconds, UTC
    #[arg(long, env, value_name = "CRON", default_value = "0 * * * * *")]
    #[arg(value_parser = check_schedule, global = true)]
    pub cleanup_schedule: String,
    /// When bookings are looked up, to notice what staff have cancelled: cron with seconds, UTC,
    /// or off
    #[arg(long, env, value_name = "CRON", default_value = "0 17 * * * *")]
    #[arg(value_parser = check_schedule_or_off, global = true)]
    pub refresh_schedule: OptionalSchedule,
    /// The refresh job also copies the quantity, the times and the id that staff have changed
    #[arg(long, env, value_name = "BOOL", default_value_t = false)]
    #[arg(action = clap::ArgAction::Set, global = true)]
    pub refresh_follows_changes: bool,
    /// How long running work may take to end after SIGTERM
    #[arg(long, env, value_name = "DURATION", default_value = "20s")]
    #[arg(value_parser = duration_or_zero, global = true)]
    pub shutdown_grace: Duration,
}
