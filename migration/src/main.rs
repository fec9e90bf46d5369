//! `cargo run -p migration -- up|status`. `api` and `jobs` also migrate the schema at their start.

use clap::{Parser, Subcommand};
use migration::session::Sessions;
use migration::start::Start;
use program::StopSignal;
use program::terminal::{print_error, say};
use std::error::Error;
use std::process::ExitCode;
use std::time::Duration;

/// Schema of the reservation API
#[derive(Parser)]
#[command(version)]
struct Arguments {
    /// Database to migrate: `sqlite://FILE?mode=rwc` or `postgres://USER@HOST/NAME`
    #[arg(long, env = "DATABASE_URL", default_value = "sqlite://data/reservations.db?mode=rwc", hide_env_values = true, global = true)]
    database_url: String,
    /// Longest time to wait for the database
    #[arg(long, env = "DATABASE_ACQUIRE_TIMEOUT", default_value = "5s", value_parser = humantime::parse_duration, global = true)]
    database_acquire_timeout: Duration,
    #[command(subcommand)]
    command: Command,
}

#[derive(Subcommand)]
enum Command {
    /// Apply all pending migrations; many processes may do this at once
    Up,
    /// List all migrations, and whether each is applied
    Status,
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
    let mut stop = StopSignal::receive()?;
    let mut start = Start { database_url: &arguments.database_url, stop: &mut stop };
    let sessions = Sessions::of(&arguments.database_url);
    let mut options = migration::connect::options(&arguments.database_url)?;
    options.max_connections(1);
    let db = start.step("the database", migration::connect::open(options, arguments.database_acquire_timeout)).await?;
    if matches!(arguments.command, Command::Up) {
        start.step("the migration of its schema", migration::up(&db, sessions)).await?;
    }
    for (name, applied) in start.step("its schema", migration::status(&db, sessions)).await? {
        say(format_args!("{} {name}", if applied { "applied" } else { "pending" }));
    }
    Ok(())
}
