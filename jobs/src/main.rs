//! `jobs` runs the scheduled jobs without the API, or once for a cron job (`--once`), and contains the operator's tool (`keys`).

use std::error::Error;
use std::net::SocketAddr;
use std::pin::pin;
use std::process::ExitCode;
use std::time::Duration;

use clap::{Parser, Subcommand, ValueEnum};
use entity::lifecycle::Keys;
use jobs::config::{self, BookingArgs, DatabaseArgs, KeyArgs, ScheduleArgs};
use jobs::engine::settle::Settler;
use jobs::engine::settle::journal::Journal;
use jobs::gate::Priority;
use jobs::operator::Operator;
use jobs::operator::cli::bookings::{self, BookingsCommand};
use jobs::operator::cli::database::{self, DatabaseCommand};
use jobs::operator::cli::keys::{self, KeysCommand};
use jobs::operator::cli::person::{self, PersonCommand};
use jobs::operator::cli::report::{self, Report};
use jobs::process::drain::drain;
use jobs::process::metrics::{Exposition, Metrics};
use jobs::process::monitor::{self, Monitor};
use jobs::scheduled::{self, Patience};
use program::StopSignal;
use program::terminal::{print_error, say, show};
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

/// Releases stale leases and deletes expired keys, by schedule or once; shows and resolves keys
#[derive(Parser)]
#[command(version)]
struct Arguments {
    #[command(subcommand)]
    command: Option<Command>,
    /// Run each job once and exit with status 0 if all succeeded
    #[arg(long)]
    once: bool,
    /// With --once: run only this job
    #[arg(long, value_name = "JOB", requires = "once")]
    job: Option<JobName>,
    /// Serve /health/live, /health/ready and /metrics on this address
    #[arg(long, value_name = "ADDRESS", conflicts_with = "once")]
    listen: Option<SocketAddr>,
    #[command(flatten)]
    database: DatabaseArgs,
    #[command(flatten)]
    booking: BookingArgs,
    #[command(flatten)]
    keys: KeyArgs,
    #[command(flatten)]
    schedule: ScheduleArgs,
}

#[derive(Subcommand)]
enum Command {
    /// List, show, release and resolve keys while the service runs
    #[command(subcommand)]
    Keys(KeysCommand),
    /// Compare the booking system's bookings with the reservations
    #[command(subcommand)]
    Bookings(BookingsCommand),
    /// Erase a person's data
    #[command(subcommand)]
    Person(PersonCommand),
    /// Count bookings, changes, cancellations, refusals, conflicts and unknown outcomes
    Report(Report),
    /// Back up and restore a SQLite database
    #[command(subcommand)]
    Database(DatabaseCommand),
}

#[derive(Clone, Copy, PartialEq, Eq, ValueEnum)]
enum JobName {
    Release,
    Cleanup,
    Webhooks,
}

fn main() -> ExitCode {
    program::run(parse_and_run())
}

async fn parse_and_run() -> ExitCode {
    let arguments: Arguments = match program::arguments::parse() {
        Ok(arguments) => arguments,
        Err(code) => return code,
    };
    let _telemetry = match jobs::process::telemetry::start("jobs") {
        Ok(telemetry) => telemetry,
        Err(error) => {
            print_error(error);
            return ExitCode::from(2);
        }
    };
    run(arguments).await.unwrap_or_else(|error| {
        print_error(error);
        ExitCode::FAILURE
    })
}

async fn run(arguments: Arguments) -> Result<ExitCode, Box<dyn Error>> {
    config::check(&arguments.booking, &arguments.keys)?;
    arguments.booking.use_proxies();
    if arguments.once && arguments.command.is_some() {
        return Err("--once runs the jobs, so it cannot be used with keys".into());
    }
    let mut stop_signal = StopSignal::receive()?;
    if let Some(Command::Database(command)) = &arguments.command {
        // Not opened as by the others: a restore replaces the file, which may be damaged.
        let done = database::run(&arguments.database.database_url, command);
        show(&stop_signal.unless("the copy of the database", done).await?);
        return Ok(ExitCode::SUCCESS);
    }
    let db = match &arguments.command {
        None => config::open(&arguments.database, &mut stop_signal).await?,
        Some(_) => config::open_existing(&arguments.database, &mut stop_signal).await?,
    };
    let keys = Keys::new(db.clone());
    let settings = config::settle_settings(&arguments.booking, &arguments.keys);
    let booking = match arguments.booking.booking_url.clone() {
        Some(url) => Some(config::booking_system(&arguments.booking, url, None)?),
        None => None,
    };
    let gate = config::gate(&arguments.booking);
    if let Some(command) = &arguments.command {
        let booking = booking.map(|booking| gate.before(booking, Priority::Settling, settings.answer_within));
        let operator = Operator { keys, booking, settings };
        let run = async {
            Ok::<_, Box<dyn Error>>(match command {
                Command::Keys(command) => keys::run(&operator, command).await?,
                Command::Bookings(command) => bookings::run(&operator, command).await?,
                Command::Person(command) => person::run(&operator, command).await?,
                Command::Report(command) => report::run(&operator, command).await?,
                Command::Database(command) => database::run(&arguments.database.database_url, command).await?,
            })
        };
        show(&stop_signal.unless("the database", run).await?);
        return Ok(ExitCode::SUCCESS);
    }

    let stop = CancellationToken::new();
    let worker = jobs::process::telemetry::worker_id();
    let grace = arguments.schedule.shutdown_grace;
    let cleanup = scheduled::cleanup_job(keys.clone(), arguments.keys.key_retention, worker.clone(), stop.clone());
    if arguments.once && arguments.job == Some(JobName::Cleanup) {
        return once(cleanup.run(), &stop, &mut stop_signal, grace).await;
    }
    let webhooks = {
        let (db, worker, stop) = (db.clone(), worker.clone(), stop.clone());
        move |metrics| scheduled::webhook_job(db, metrics, worker, stop)
    };
    if arguments.once && arguments.job == Some(JobName::Webhooks) {
        return once(webhooks(Metrics::default()).run(), &stop, &mut stop_signal, grace).await;
    }
    let Some(booking) = booking else {
        // The sandbox knows none of the real bookings, so the release job would release their keys.
        if let Some(used) = stop_signal.unless("the database", entity::tables::booking_system::used(&db)).await? {
            return Err(format!("BOOKING_URL is not set, but this database was used with {used}. Set BOOKING_URL as for the server").into());
        }
        return Err("BOOKING_URL is not set. Set it to the address of your booking system, or to http://127.0.0.1:8001 if api runs \
             its sandbox. Without it, only commands work that do not call the booking system"
            .into());
    };
    stop_signal.unless("the booking system", config::check_booking_system(&*booking)).await?;
    let tasks = TaskTracker::new();
    let journal = Journal::start(db, worker.clone());
    let settler = Settler::with_gate(keys, booking, gate, settings, journal.clone(), tasks.clone());
    let exposition = Exposition::new(settler.keys().clone(), settler.metrics().clone());
    let release = scheduled::release_job(settler.clone(), arguments.booking.recovery_calls as usize, worker, stop.clone());
    let webhooks = webhooks(settler.metrics().clone());

    if arguments.once {
        let runs = async {
            let mut succeeded = release.run().await;
            if arguments.job.is_none() {
                succeeded &= cleanup.run().await & webhooks.run().await;
            }
            journal.close().await;
            succeeded
        };
        return once(runs, &stop, &mut stop_signal, grace).await;
    }

    if let Some(address) = arguments.listen {
        let patience = Patience::new(&arguments.schedule);
        let monitor = Monitor { health: settler.health().clone(), patience, exposition, stop: stop.clone() };
        let bound = monitor::start(address, monitor).await.map_err(|error| format!("cannot listen on {address} (--listen): {error}"))?;
        say(format_args!("jobs: health and metrics on http://{bound}"));
    }
    let scheduler = scheduled::start(&arguments.schedule, release, cleanup, webhooks).await?;
    say("jobs: the scheduler runs; stop it with SIGTERM or Ctrl-C");
    program::tell_systemd_ready();
    stop_signal.requested().await;
    stop.cancel();
    settler.gate().close();
    tasks.close();
    let work = async {
        scheduler.stop().await;
        tasks.wait().await;
    };
    if !drain(grace, &mut stop_signal, work, journal.close()).await {
        say("jobs: unfinished work is left to its lease");
    }
    Ok(ExitCode::SUCCESS)
}

/// Runs jobs to their end. After a signal they take no more keys and have the grace to finish; the exit status then says that not everything was
/// done.
async fn once(
    runs: impl Future<Output = bool>,
    stop: &CancellationToken,
    stop_signal: &mut StopSignal,
    grace: Duration,
) -> Result<ExitCode, Box<dyn Error>> {
    let mut runs = pin!(runs);
    tokio::select! {
        succeeded = &mut runs => return Ok(if succeeded { ExitCode::SUCCESS } else { ExitCode::FAILURE }),
        () = stop_signal.requested() => stop.cancel(),
    }
    tokio::select! {
        _ = tokio::time::timeout(grace, runs) => {}
        () = stop_signal.requested() => {}
    }
    Err("stopped before all was done; unfinished work is left to its lease".into())
}
