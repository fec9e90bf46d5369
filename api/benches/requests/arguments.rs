//! Options of the benchmark.

use std::num::NonZeroU32;
use std::path::{Path, PathBuf};
use std::time::Duration;

use clap::builder::ArgPredicate;
use clap::{Parser, Subcommand, ValueEnum};

use crate::common::database::Engine;
use crate::common::process::pair;
use crate::traffic_spike;
use crate::workload::Workload;

/// Requests per second, latency, processor time and memory of `api`, next to limits measured in the
/// same run
#[derive(Debug, Parser)]
#[command(override_usage = "make bench BENCH=\"[OPTIONS]\"")]
pub struct Arguments {
    #[arg(
        long,
        value_enum,
        value_delimiter = ',',
        default_values = ["fresh", "ensure", "hand-over", "change", "cancel", "list", "events", "hot", "random", "conflict", "mixed"]
    )]
    pub workload: Vec<Workload>,
    /// Concurrent callers; with --sustained, the default is 64
    #[arg(
        long,
        value_name = "N",
        value_delimiter = ',',
        default_values = ["1", "16", "64", "256"],
        default_value_if("sustained", ArgPredicate::IsPresent, "64"),
        value_parser = connections
    )]
    pub connections: Vec<usize>,
    /// `sqlite` or `postgres`
    #[arg(
        long,
        value_delimiter = ',',
        default_values = ["sqlite", "postgres"],
        value_parser = engine
    )]
    pub database: Vec<Engine>,
    /// Put a proxy before PostgreSQL that delays each direction by this long
    #[arg(long, value_name = "MILLISECONDS", conflicts_with_all = ["rush", "database_move"])]
    pub database_delay: Option<u64>,
    /// Each cell is measured once per round
    #[arg(
        long,
        value_name = "N",
        default_value = "5",
        value_parser = clap::value_parser!(u64).range(1..)
    )]
    pub rounds: u64,
    /// Length of one measurement
    #[arg(long, value_name = "SECONDS", default_value = "2", value_parser = seconds)]
    pub seconds: Duration,
    /// Load before each measurement that is not counted
    #[arg(long, value_name = "SECONDS", default_value = "0.5", value_parser = seconds)]
    pub warm_up: Duration,
    /// Completed keys in each database; `random` replays all of them. Several numbers compare
    /// databases of these sizes
    #[arg(
        long, value_name = "N", value_delimiter = ',', default_values = ["100000"], value_parser = clap::value_parser!(u64).range(1..=1 << 32)
    )]
    pub keys: Vec<u64>,
    /// Each of these keys also has a reservation with a `client_reference`
    #[arg(long)]
    pub reservations: bool,
    /// Measure instead lists and searches among these reservations, and bookings beside them and
    /// beside an erasure and a backup. With several --server, the workloads are measured first
    #[arg(long, requires = "reservations")]
    pub desk: bool,
    /// Measure instead the move of each SQLite database to PostgreSQL
    #[arg(long = "move", requires = "reservations")]
    pub database_move: bool,
    /// Measure each server once more with traces, which are sent to a collector
    #[arg(long)]
    pub traces: bool,
    /// Measure new keys once more with BOOKING_PROTOCOL=rest, and compare that with our own
    /// protocol
    #[arg(long)]
    pub mapped: bool,
    /// Another build of `api` instead of the one in this folder; repeat it to compare several side
    /// by side
    #[arg(long, value_name = "NAME=PATH", value_parser = pair)]
    pub server: Vec<(String, String)>,
    /// A setting of the server, such as DATABASE_POOL=32
    #[arg(long, value_name = "NAME=VALUE", value_parser = pair)]
    pub set: Vec<(String, String)>,
    /// Measure instead how this many callers wait for a slow booking system
    #[arg(
        long,
        value_name = "CALLERS",
        num_args = 0..=1,
        require_equals = true,
        default_missing_value = "2000"
    )]
    pub waiting: Option<usize>,
    /// Measure instead whether a rate of new bookings holds for this long while all jobs run
    /// [default: 300]
    #[arg(
        long,
        value_name = "SECONDS",
        num_args = 0..=1,
        require_equals = true,
        default_missing_value = "300",
        value_parser = seconds,
        conflicts_with_all = [
            "workload", "rounds", "seconds", "warm_up", "desk", "database_move",
            "traces", "mapped", "waiting", "rush", "instructions"
        ]
    )]
    pub sustained: Option<Duration>,
    /// Bookings per second that --sustained offers; without it, the callers book at full speed
    #[arg(long, value_name = "N", requires = "sustained")]
    pub rate: Option<NonZeroU32>,
    /// With --sustained: each server has a webhook in a second run, or in the `only` one
    #[arg(
        long,
        value_enum,
        num_args = 0..=1,
        require_equals = true,
        default_missing_value = "too",
        requires = "sustained"
    )]
    pub webhook: Option<WithWebhook>,
    /// Measure instead a rush on a booking system with limits: all cases, or those named
    #[arg(
        long,
        value_enum,
        value_name = "CASES",
        num_args = 0..,
        require_equals = true,
        value_delimiter = ','
    )]
    pub rush: Option<Vec<traffic_spike::SpikeCaseName>>,
    /// Run the cases of a rush at the same time, for one server and database after the other
    #[arg(long, requires = "rush")]
    pub side_by_side: bool,
    /// Also print a line for each second of a rush
    #[arg(long, requires = "rush")]
    pub timeline: bool,
    /// End each case of a rush after this time, instead of its own limit
    #[arg(long, value_name = "SECONDS", requires = "rush", value_parser = seconds)]
    pub stop_after: Option<Duration>,
    /// The callers of a rush send `Prefer: respond-async`
    #[arg(long, requires = "rush")]
    pub respond_async: bool,
    /// This process measures one row of a rush.
    #[arg(long, hide = true)]
    pub rush_row: Option<usize>,
    /// Count instead the instructions of one request, with valgrind
    #[arg(long)]
    pub instructions: bool,
    /// Send a few requests of each kind, and print no figures
    #[arg(long)]
    pub check: bool,
    /// Cargo passes this.
    #[arg(long, hide = true)]
    bench: bool,
    #[command(subcommand)]
    pub role: Option<HelperProcess>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum WithWebhook {
    Too,
    Only,
}

/// Helper processes that this program starts from itself.
#[derive(Debug, Clone, Copy, Subcommand)]
#[command(disable_help_subcommand = true)]
pub enum HelperProcess {
    #[command(hide = true)]
    BookingSystem,
    #[command(hide = true)]
    EmptyRoute,
}

/// A build of `api`.
#[derive(Clone)]
pub struct ServerBuild {
    pub name: String,
    pub program: PathBuf,
}

impl Arguments {
    pub fn read() -> Self {
        let arguments = Self::parse();
        if !arguments.check {
            return arguments;
        }
        let (seconds, warm_up) = (Duration::from_millis(200), Duration::from_millis(50));
        Self {
            connections: vec![8],
            rounds: 1,
            seconds,
            warm_up,
            keys: vec![2500],
            reservations: arguments.server.is_empty() || arguments.desk,
            ..arguments
        }
    }

    /// Paths are relative to the repository, where `make` runs.
    pub fn builds(&self) -> Vec<ServerBuild> {
        if self.server.is_empty() {
            return vec![ServerBuild {
                name: "api".into(),
                program: env!("CARGO_BIN_EXE_api").into(),
            }];
        }
        let repository = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
        self.server
            .iter()
            .map(|(name, path)| ServerBuild { name: name.clone(), program: repository.join(path) })
            .collect()
    }
}

fn engine(text: &str) -> Result<Engine, String> {
    let engine =
        [Engine::Sqlite, Engine::Postgres].into_iter().find(|engine| engine.name() == text);
    engine.ok_or_else(|| "sqlite or postgres".into())
}

fn seconds(text: &str) -> Result<Duration, String> {
    let seconds = text.parse().ok().and_then(|seconds| Duration::try_from_secs_f64(seconds).ok());
    seconds
        .filter(|seconds| !seconds.is_zero())
        .ok_or_else(|| "a number of seconds, such as 2 or 0.5".into())
}

fn connections(text: &str) -> Result<usize, String> {
    // `pgbench` opens as many sessions, and a PostgreSQL server has a few hundred.
    text.parse()
        .ok()
        .filter(|n| (1..=256).contains(n))
        .ok_or_else(|| "a number from 1 to 256".into())
}
