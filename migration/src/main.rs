//! `cargo run -p migration -- up|status`. `api` and `jobs` also migrate the schema at their start.

use clap::Parser;
use migration::command::MigrationCommand;
use migration::default_database;
use program::StopSignal;
use program::terminal::{print_error, show};
use std::error::Error;
use std::process::ExitCode;
use std::time::Duration;

/// Schema of the reservation API
#[derive(Parser)]
#[command(version)]
struct Arguments {
    /// Database to migrate: `sqlite://FILE?mode=rwc` or `postgres://USER@HOST/NAME`
    #[arg(
        long,
        env = "DATABASE_URL",
        default_value = default_database::URL,
        hide_env_values = true,
        global = true
    )]
    database_url: String,
    /// Longest time to wait for the database
    #[arg(
        long,
        env = "DATABASE_ACQUIRE_TIMEOUT",
        default_value = "5s",
        value_parser = humantime::parse_duration,
        global = true
    )]
    database_acquire_timeout: Duration,
    #[command(subcommand)]
    command: MigrationCommand,
}

fn main() -> ExitCode {
    program::run(parse_and_run())
}

async fn parse_and_run() -> ExitCode {
    let arguments: Arguments = match program::arguments::parse() {
        Ok(arguments) => arguments,
        Err(code) => return code,
    };
    match run(arguments).await {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            print_error(error);
            ExitCode::FAILURE
        }
    }
}

async fn run(arguments: Arguments) -> Result<(), Box<dyn Error>> {
    // These are no settings of this program, so a wrong value must not stop a migration.
    let [booking_url, sandbox_url] =
        ["BOOKING_URL", "BOOKING_SANDBOX_URL"].map(|name| std::env::var(name).ok());
    if booking_url.is_some_and(|url| default_database::is_real_system(&url, sandbox_url.as_deref()))
    {
        default_database::refuse()?;
    }
    let mut stop = StopSignal::receive()?;
    show(
        &arguments
            .command
            .run(&arguments.database_url, arguments.database_acquire_timeout, &mut stop)
            .await?,
    );
    Ok(())
}
