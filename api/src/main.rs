//! `api`: serves everything; prints the document; runs the sandbox alone; makes tokens.

use std::error::Error;
use std::process::ExitCode;

use api::commands::webhooks::{self, WebhookCommand};
use api::commands::{octo, tokens};
use api::config::{Arguments, Command, OctoCommand, TokenCommand};
use api::{openapi, serve};
use mimalloc::MiMalloc;
use program::StopSignal;
use program::terminal::{print_error, show};

/// Takes less processor time for a request than the allocator of the C library (`docs/benchmarks.md`).
#[global_allocator]
static ALLOCATOR: MiMalloc = MiMalloc;

fn main() -> ExitCode {
    program::run(parse_and_run())
}

async fn parse_and_run() -> ExitCode {
    let arguments: Arguments = match program::arguments::parse() {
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

async fn run(Arguments { command, settings }: Arguments) -> Result<(), Box<dyn Error>> {
    settings.booking.use_proxies();
    match command {
        None => serve::serve(settings).await,
        Some(Command::Sandbox { protocol }) => serve::serve_sandbox(protocol, settings).await,
        Some(Command::Octo(OctoCommand::Check)) => {
            show(&octo::check(&settings.booking).await?);
            Ok(())
        }
        Some(Command::Openapi) => {
            show(&openapi::document::yaml());
            Ok(())
        }
        Some(Command::Token(command)) => {
            let mut stop = StopSignal::receive()?;
            let db = match &command {
                TokenCommand::Create { .. } => jobs::config::open(&settings.database, &mut stop).await?,
                TokenCommand::List | TokenCommand::Revoke { .. } => jobs::config::open_existing(&settings.database, &mut stop).await?,
            };
            print(stop.unless("the database", tokens::run(&db, &command)).await?);
            Ok(())
        }
        Some(Command::Webhook(command)) => {
            let mut stop = StopSignal::receive()?;
            let db = match &command {
                WebhookCommand::Create { .. } => jobs::config::open(&settings.database, &mut stop).await?,
                _ => jobs::config::open_existing(&settings.database, &mut stop).await?,
            };
            print(stop.unless("the database", webhooks::run(&db, &command)).await?);
            Ok(())
        }
    }
}

/// The text goes to standard output, and the note to standard error.
fn print((text, note): (String, Option<String>)) {
    show(&text);
    if let Some(note) = note {
        print_error(note);
    }
}
