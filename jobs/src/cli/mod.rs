//! The programs `jobs` and `reservation-ctl`. [`Command`] lists the operator's commands, which work
//! while the service runs. Each group has a file.

mod adopt;
mod adopt_list;
mod attention;
pub mod booking;
mod booking_moved;
pub mod bookings;
mod command;
pub mod database;
mod database_move;
mod key_lookup;
pub mod keys;
mod list_file;
mod many;
mod named_key;
pub mod octo;
mod once;
mod orphan_advice;
mod park;
pub mod person;
mod programs;
mod refresh;
pub mod report;
mod reservations;
mod run_jobs;
pub mod tokens;
pub mod webhooks;

use std::path::Path;

use chrono::{Local, NaiveDate};
use entity::tables::operator_action::OperatorAction;
use entity::timestamp::Timestamp;

pub use command::{Command, Settings, uses_setting};
pub use programs::{jobs, reservation_ctl};

use crate::booking::is_booking_id;
use crate::operator::Operator;
use crate::operator::booking_list::{self, Export, ExportFormat};

#[derive(Debug, clap::Args)]
pub struct Action {
    /// The reason, for the audit log
    #[arg(long, value_parser = clap::builder::NonEmptyStringValueParser::new())]
    reason: String,
    /// Only say what would happen
    #[arg(long)]
    dry_run: bool,
}

impl Action {
    fn audit_action(&self, said: impl Into<String>) -> OperatorAction {
        OperatorAction { said: said.into(), reason: self.reason.clone(), operator: operator_name() }
    }

    /// `done`, or what a dry run says instead.
    fn done_or_dry_run(&self, done: &str) -> String {
        if self.dry_run { done.replacen("is ", "would be ", 1) } else { done.to_owned() }
    }
}

fn booking_id(text: &str) -> Result<String, String> {
    if is_booking_id(text) {
        Ok(text.to_owned())
    } else {
        Err("an id has 1 to 255 characters, is not blank and has no control characters".into())
    }
}

/// A date alone is the beginning of that day in the time zone of this machine.
fn time_or_date(text: &str) -> Result<Timestamp, &'static str> {
    // chrono would read `26-12-01` as a day in the year 26.
    let date = text.parse::<NaiveDate>().ok().filter(|date| date.to_string() == text);
    // Where summer time begins at midnight, that day begins at one.
    let first = |hour| date?.and_hms_opt(hour, 0, 0)?.and_local_timezone(Local).earliest();
    (first(0).or_else(|| first(1)))
        .map_or_else(
            || entity::spelling::operator_time(text),
            |at| Timestamp::from_micros(at.timestamp_micros()),
        )
        .map_err(
            |_| "must be a date such as 2031-05-01, or a time such as 2031-05-01T00:00:00+09:00",
        )
}

/// Reads a list of bookings; `-` or no file is standard input.
async fn read_booking_export(
    operator: &Operator,
    file: Option<&Path>,
    format: &ExportFormat,
    complete: bool,
) -> Result<Export, String> {
    let (name, bytes) = list_file::read_named(file).await?;
    let forms = operator.forms().await.map_err(|error| error.to_string())?;
    booking_list::examine(&bytes, format, complete, &forms)
        .map_err(|error| format!("{name}: {error}"))
}

/// The name for the audit log, as `sudo` or the login set it.
fn operator_name() -> String {
    let named = ["SUDO_USER", "USER", "LOGNAME"]
        .iter()
        .find_map(|name| std::env::var(name).ok().filter(|v| !v.is_empty()));
    named.unwrap_or_else(|| format!("uid {}", rustix::process::getuid().as_raw()))
}
