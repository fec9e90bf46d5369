//! The command line: the sizes of the backlogs and the rate of live requests.

use std::time::Duration;

use clap::Parser;

use crate::common::database::Engine;

/// How fast a backlog is cleared, and what that costs live requests
#[derive(Parser)]
#[command(override_usage = "make backlog BACKLOG=\"[OPTIONS]\"", args_override_self = true)]
pub struct Arguments {
    /// Keys whose worker is dead; 0 skips this part
    #[arg(long, default_value = "10000")]
    pub leases: usize,
    /// Expired keys; 0 skips this part
    #[arg(long, default_value = "150000")]
    pub expired: usize,
    /// Events of a burst after a quiet week, on PostgreSQL; 0 skips this part
    #[arg(long, default_value = "2000")]
    pub burst: usize,
    /// How often each burst is measured
    #[arg(long, default_value = "3")]
    pub rounds: std::num::NonZeroUsize,
    /// Rows of the lists for `bookings compare`; 0 skips this part
    #[arg(long, default_value = "20000")]
    pub compare: usize,
    /// Bookings whose size on the disk is measured; 0 skips this part
    #[arg(long, default_value = "3000")]
    pub sizes: usize,
    /// Seconds in which the write-ahead log of an idle server is measured; 0 skips this part
    // The default ends just before the fourth large test write.
    #[arg(long, default_value = "178")]
    pub idle: usize,
    /// Live requests per second
    #[arg(long, default_value = "50", value_parser = clap::value_parser!(u64).range(1..=1_000_000))]
    pub rate: u64,
    /// Seconds of live requests without a backlog, both before and after it
    #[arg(
        long,
        default_value = "8",
        value_parser = |text: &str| text.parse().map(Duration::from_secs)
    )]
    pub quiet: Duration,
    #[arg(long, default_value = "both", value_parser = ["sqlite", "postgres", "both"])]
    database: String,
    /// Put a proxy before PostgreSQL that delays each direction by this long, and counts round
    /// trips; 0 only counts
    #[arg(long, value_name = "MILLISECONDS")]
    pub database_delay: Option<u64>,
    /// A setting of the processes
    #[arg(long = "set", value_name = "NAME=VALUE", value_parser = crate::common::process::pair)]
    pub settings: Vec<(String, String)>,
    /// Cargo passes this.
    #[arg(long, hide = true)]
    bench: bool,
}

impl Arguments {
    pub fn databases(&self) -> impl Iterator<Item = Engine> {
        [Engine::Sqlite, Engine::Postgres]
            .into_iter()
            .filter(|engine| self.database == engine.name() || self.database == "both")
    }
}
