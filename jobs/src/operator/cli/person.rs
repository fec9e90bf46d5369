//! `jobs person`

use std::error::Error;
use std::fmt::Write as _;
use std::time::Duration;

use clap::{ArgGroup, ArgMatches, FromArgMatches, Subcommand};
use entity::lifecycle::{ErasedEnded, Person};
use entity::timestamp::Timestamp;
use program::terminal::printable;

use super::{Action, time_or_date};
use crate::engine::representation;
use crate::operator::person::Similar;
use crate::operator::{Operator, OperatorError};
use crate::process::values::duration;

#[derive(Debug)]
pub enum PersonCommand {
    /// Erase a person's data from reservations, stored requests and stored responses
    Erase { reserved_by: Option<String>, reservation: Option<String>, action: Action },
}

#[derive(Debug, Clone, Copy)]
pub(super) enum Ended {
    By(Timestamp),
    Ago(Duration),
}

#[derive(Subcommand)]
enum Arguments {
    /// Erase a person's data from reservations, stored requests and stored responses
    #[command(group = ArgGroup::new("whose").required(true))]
    Erase {
        /// Exactly this `reserved_by`, in all accounts
        #[arg(long, value_name = "NAME", group = "whose")]
        reserved_by: Option<String>,
        /// Only this reservation
        #[arg(long, value_name = "ID", group = "whose")]
        reservation: Option<String>,
        /// All reservations that have ended by this time, or by the beginning of this day on this
        /// machine
        #[arg(long, value_name = "DATE", group = "whose", value_parser = time_or_date)]
        ended_before: Option<Timestamp>,
        /// All reservations that ended at least this long ago, such as 400d
        #[arg(long, value_name = "DURATION", group = "whose", value_parser = age)]
        older_than: Option<Duration>,
        #[command(flatten)]
        action: Action,
    },
}

/// Somebody who writes `6m` for six months would erase nearly everybody.
fn age(text: &str) -> Result<Duration, String> {
    if text.split(|c: char| !c.is_alphabetic()).any(|unit| unit == "m") {
        return Err("`m` would mean minutes; write days, such as 180d".into());
    }
    duration(text)
}

impl FromArgMatches for PersonCommand {
    fn from_arg_matches(matches: &ArgMatches) -> Result<Self, clap::Error> {
        let Arguments::Erase { reserved_by, reservation, ended_before, older_than, action } =
            Arguments::from_arg_matches(matches)?;
        let ended = ended_before.map(Ended::By).or(older_than.map(Ended::Ago));
        Ok(Self::Erase { reserved_by, reservation, action: Action { ended, ..action } })
    }

    fn update_from_arg_matches(&mut self, matches: &ArgMatches) -> Result<(), clap::Error> {
        Self::from_arg_matches(matches).map(|new| *self = new)
    }
}

impl Subcommand for PersonCommand {
    fn augment_subcommands(command: clap::Command) -> clap::Command {
        Arguments::augment_subcommands(command)
    }

    fn augment_subcommands_for_update(command: clap::Command) -> clap::Command {
        Arguments::augment_subcommands_for_update(command)
    }

    fn has_subcommand(name: &str) -> bool {
        Arguments::has_subcommand(name)
    }
}

/// As [`run`], and also for all reservations that have ended.
pub(super) async fn run_any(
    operator: &Operator,
    command: &PersonCommand,
) -> Result<String, Box<dyn Error>> {
    let PersonCommand::Erase { action, .. } = command;
    let Some(ended) = action.ended else { return Ok(run(operator, command).await?) };
    let now_ms = operator.keys.backlog().await?.now_ms;
    let by = match ended {
        Ended::By(by) => by,
        Ended::Ago(age) => Timestamp::from_millis(now_ms - i64::try_from(age.as_millis())?),
    };
    if by > Timestamp::from_millis(now_ms) {
        return Err(format!("{by} is in the future, so nothing was erased").into());
    }
    let said = (!action.dry_run).then(|| action.said("erased"));
    let response = representation::erased(&operator.settings.public_base);
    let erased = operator.keys.erase_ended(by, &response, said.as_ref()).await;
    let ErasedEnded { reservations, keys, without_times, unsettled } =
        erased.map_err(|error| format!("{error}; run the command again to erase the rest"))?;
    let done = if action.dry_run { "would be erased" } else { "erased" };
    Ok(format!(
        "personal data {done}: reservations: {reservations}, keys: {keys}, ended by {by}\n\
         skipped: without times: {without_times}, with an unsettled change: {unsettled}\n"
    ))
}

/// Runs the command and returns its text for standard output.
///
/// # Errors
/// [`OperatorError`]: nothing has changed.
pub async fn run(operator: &Operator, command: &PersonCommand) -> Result<String, OperatorError> {
    let PersonCommand::Erase { reserved_by, reservation, action } = command;
    let person = match (reserved_by, reservation) {
        (Some(name), _) => Person::Name(name.clone()),
        (None, id) => Person::OfReservation(id.clone().unwrap_or_default()),
    };
    let said = (!action.dry_run).then(|| action.said("erased"));
    let erased = operator.erase(&person, said.as_ref()).await?;
    let waiting = if erased.unsettled > 0 {
        format!(", not settled yet: {}", erased.unsettled)
    } else {
        String::new()
    };
    let done = if action.dry_run { "would be erased" } else { "erased" };
    let mut text = format!(
        "personal data {done}: reservations: {}, keys: {}{waiting}\n",
        erased.reservations, erased.keys
    );
    let Person::Name(name) = &person else { return Ok(text) };
    let similar = operator.similar(name).await?;
    if !similar.is_empty() {
        let _ =
            writeln!(text, "similar and left: {}; `--reservation ID` erases one", similar.len());
    }
    for Similar { reservation_id, text: shown } in similar {
        let _ = writeln!(text, "  {reservation_id}  {}", printable(&shown));
    }
    Ok(text)
}
