//! The programs `jobs` and `reservation-ctl`. They accept the same arguments, and differ in their
//! help.

use std::error::Error;
use std::net::SocketAddr;
use std::process::ExitCode;

use clap::{CommandFactory as _, Parser, ValueEnum};
use program::arguments::{parse_as, show_used_settings};
use program::terminal::print_error;

use super::{Command, Settings, run_jobs, uses_setting};
use crate::config::{BookingArgs, DatabaseArgs, KeyArgs, ScheduleArgs};
use crate::scheduled::scheduler::{CLEANUP, REFRESH, RELEASE, WEBHOOKS};

/// Runs the scheduled jobs without the API: releases stale leases, deletes expired keys, delivers
/// webhooks and refreshes reservations
#[derive(Parser)]
#[command(version)]
pub(super) struct Arguments {
    #[command(subcommand)]
    command: Option<Command>,
    /// Run each job but the refresh once, say what it did, and exit with status 0 if all succeeded
    #[arg(long)]
    pub(super) once: bool,
    /// With --once: run only this job
    #[arg(long, value_name = "JOB", requires = "once")]
    pub(super) job: Option<JobName>,
    /// Serve /health/live, /health/ready and /metrics on this address
    #[arg(long, value_name = "ADDRESS", conflicts_with = "once")]
    pub(super) listen: Option<SocketAddr>,
    #[command(flatten)]
    pub(super) database: DatabaseArgs,
    #[command(flatten)]
    pub(super) booking: BookingArgs,
    #[command(flatten)]
    pub(super) keys: KeyArgs,
    #[command(flatten)]
    pub(super) schedule: ScheduleArgs,
}

#[derive(Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(super) enum JobName {
    #[value(alias = RELEASE)]
    Release,
    #[value(alias = CLEANUP)]
    Cleanup,
    #[value(alias = WEBHOOKS)]
    Webhooks,
    #[value(alias = REFRESH)]
    Refresh,
}

/// Runs the program `jobs`.
pub fn jobs() -> ExitCode {
    program::run(parse_and_run(Arguments::command()))
}

/// Runs the program `reservation-ctl`.
pub fn reservation_ctl() -> ExitCode {
    // Without arguments it runs the scheduler, as `jobs` does. That needs a booking system; without
    // one, the list of commands helps more.
    let lists_commands =
        std::env::args_os().len() == 1 && std::env::var_os("BOOKING_URL").is_none();
    let command = Arguments::command()
        .name("reservation-ctl")
        .about("The tool for operators of the Reservation API")
        .after_help(
            "Programs, as the first argument:\n  \
             api   Serve the API, the console and Swagger UI\n  \
             jobs  Run the scheduled jobs without the API\n\n\
             `reservation-ctl COMMAND --help` explains a command and the settings that it uses.\n\
             `reservation-ctl jobs --help` lists the settings of --once.",
        )
        .subcommand_required(lists_commands)
        .mut_args(|argument| {
            let is_for_the_jobs = argument.is_global_set() || argument.get_id() == "listen";
            argument.hide(is_for_the_jobs)
        });
    program::run(parse_and_run(command))
}

async fn parse_and_run(command: clap::Command) -> ExitCode {
    let arguments: Arguments = match parse_as(show_used_settings(command, uses_setting)) {
        Ok(arguments) => arguments,
        Err(code) => return code,
    };
    // A command says itself how its attempt has ended.
    let quiet = if arguments.command.is_some() { "jobs::engine::settle=warn" } else { "" };
    let _telemetry = match crate::process::telemetry::start_with_directives("jobs", quiet) {
        Ok(telemetry) => telemetry,
        Err(error) => {
            print_error(error);
            return ExitCode::from(2);
        }
    };
    run(&arguments).await.unwrap_or_else(|error| {
        print_error(error);
        ExitCode::FAILURE
    })
}

async fn run(arguments: &Arguments) -> Result<ExitCode, Box<dyn Error>> {
    let Arguments { command, once, database, booking, keys, .. } = arguments;
    match command {
        None => run_jobs::run(arguments).await,
        Some(_) if *once => {
            Err("--once runs the scheduled jobs, so it cannot be used with a command".into())
        }
        Some(command) => {
            command.run(Settings { database, booking, keys }).await.map(|()| ExitCode::SUCCESS)
        }
    }
}
