//! `api` serves everything, prints the document, or runs the sandbox alone. Its other commands are
//! those of `reservation-ctl`.

use std::error::Error;
use std::process::ExitCode;

use api::config::{Arguments, Command};
use api::{openapi, serve};
use clap::CommandFactory as _;
use jobs::cli;
use mimalloc::MiMalloc;
use program::arguments::{parse_as, show_used_settings};
use program::terminal::{print_error, show};

/// A request takes 10 to 20 % less processor time than with the allocator of the C library.
#[global_allocator]
static ALLOCATOR: MiMalloc = MiMalloc;

/// The help begins with these settings, in this order.
const FIRST_SETTINGS: [&str; 7] =
    ["database_url", "booking_url", "listen", "api_tokens", "lease", "key_retention", "scheduler"];

fn main() -> ExitCode {
    program::run(parse_and_run())
}

async fn parse_and_run() -> ExitCode {
    let arguments: Arguments = match parse_as(command()) {
        Ok(arguments) => arguments,
        Err(code) => return code,
    };
    let _telemetry = match jobs::process::telemetry::start("api") {
        Ok(telemetry) => telemetry,
        Err(error) => {
            print_error(error);
            return ExitCode::from(2);
        }
    };
    match run(arguments).await {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            print_error(error);
            ExitCode::FAILURE
        }
    }
}

fn command() -> clap::Command {
    // clap prints the settings without a heading first.
    show_used_settings(Arguments::command(), uses_setting).mut_args(|setting| match FIRST_SETTINGS
        .iter()
        .position(|name| setting.get_id() == name)
    {
        Some(position) => setting.help_heading(None).display_order(position),
        None => setting,
    })
}

fn uses_setting(command: &[&str], setting: &str) -> bool {
    match command {
        ["openapi"] => false,
        ["sandbox"] => matches!(setting, "SANDBOX_LISTEN" | "BOOKING_PROTOCOL" | "DATABASE_URL"),
        _ => cli::uses_setting(command, setting),
    }
}

async fn run(Arguments { command, settings }: Arguments) -> Result<(), Box<dyn Error>> {
    let command = match command {
        None => return serve::serve(settings).await,
        Some(Command::Sandbox { protocol }) => {
            return serve::serve_sandbox(protocol, settings).await;
        }
        Some(Command::Openapi) => {
            show(&openapi::document::yaml());
            return Ok(());
        }
        Some(Command::Octo(command)) => cli::Command::Octo(command),
        Some(Command::Token(command)) => cli::Command::Token(command),
        Some(Command::Webhook(command)) => cli::Command::Webhook(command),
    };
    command
        .run(cli::Settings {
            database: &settings.database,
            booking: &settings.booking,
            keys: &settings.keys,
        })
        .await
}
