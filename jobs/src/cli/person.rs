//! `reservation-ctl person`

use std::error::Error;
use std::fmt::Write as _;
use std::time::Duration;

use clap::{ArgGroup, Subcommand};
use entity::lifecycle::{ErasureByAgeCounts, Person};
use entity::spelling;
use entity::tables::audit_word::AuditWord;
use entity::timestamp::Timestamp;
use program::terminal::{print_error, printable};

use super::{Action, time_or_date};
use crate::engine::representation;
use crate::operator::person::SimilarText;
use crate::operator::{Operator, OperatorError};
use crate::process::values::duration;

#[derive(Debug, Subcommand)]
pub enum PersonCommand {
    /// Erase a person's data from reservations, stored requests and stored responses
    Erase(Erase),
}

#[derive(Debug, clap::Args)]
#[command(group = ArgGroup::new("whose").required(true))]
pub struct Erase {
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
    #[arg(long, value_name = "DURATION", group = "whose", value_parser = parse_age)]
    older_than: Option<Duration>,
    /// Count a reservation without times as ended when it was made, even if its ticket is still
    /// valid
    #[arg(long, conflicts_with_all = ["reserved_by", "reservation"])]
    undated_by_creation: bool,
    #[command(flatten)]
    action: Action,
}

#[derive(Debug, Clone, Copy)]
enum EndCutoff {
    By(Timestamp),
    Ago(Duration),
}

/// Somebody who writes `6m` for six months would erase nearly everybody.
fn parse_age(text: &str) -> Result<Duration, String> {
    if text.split(|c: char| !c.is_alphabetic()).any(|unit| unit == "m") {
        return Err("`m` would mean minutes; write days, such as 180d".into());
    }
    duration(text)
}

/// Erases, and then empties the log of SQLite.
pub(super) async fn run(
    operator: &Operator,
    PersonCommand::Erase(command): &PersonCommand,
) -> Result<String, Box<dyn Error>> {
    let done =
        match command.ended_before.map(EndCutoff::By).or(command.older_than.map(EndCutoff::Ago)) {
            Some(when) => erase_past_reservations(operator, when, command).await,
            None => erase_person(operator, command).await.map_err(Into::into),
        };
    // Also if nothing was erased: a second run makes up for a first one that could not do this.
    if !command.action.dry_run {
        truncate_wal(operator).await;
    }
    done
}

/// The erasure has committed, so a failure here does not change the exit status.
async fn truncate_wal(operator: &Operator) {
    let why = match operator.keys.db().truncate_wal().await {
        Ok(true) => return,
        Ok(false) => "another program, such as a backup, is using the database".into(),
        Err(error) => error.to_string(),
    };
    print_error(format_args!(
        "SQLite's write-ahead log was not emptied, so erased text may still be in the files: \
         {why}; run the command again later"
    ));
}

async fn erase_past_reservations(
    operator: &Operator,
    when: EndCutoff,
    Erase { undated_by_creation, action, .. }: &Erase,
) -> Result<String, Box<dyn Error>> {
    let now_ms = operator.keys.backlog().await?.now_ms;
    let by = match when {
        EndCutoff::By(by) => by,
        EndCutoff::Ago(age) => Timestamp::from_millis(now_ms - i64::try_from(age.as_millis())?),
    };
    if by > Timestamp::from_millis(now_ms) {
        return Err(format!("{by} is in the future, so nothing was erased").into());
    }
    let said = (!action.dry_run).then(|| action.audit_action(AuditWord::Erased));
    let response = representation::erased(&operator.settings.public_base);
    let erased =
        operator.keys.erase_ended(by, *undated_by_creation, &response, said.as_ref()).await;
    let ErasureByAgeCounts { reservations, keys, without_times, unsettled } =
        erased.map_err(|error| format!("{error}; run the command again to erase the rest"))?;
    let done = if action.dry_run { "would be erased" } else { "erased" };
    Ok(format!(
        "personal data {done}: reservations: {reservations}, keys: {keys}, ended by {by}\n\
         skipped: without times: {without_times}, with an unsettled change: {unsettled}\n"
    ))
}

async fn erase_person(
    operator: &Operator,
    Erase { reserved_by, reservation, action, .. }: &Erase,
) -> Result<String, OperatorError> {
    let person = match (reserved_by, reservation) {
        (Some(name), _) => Person::Name(name.clone()),
        (None, id) => {
            let typed = id.clone().unwrap_or_default();
            Person::OfReservation(spelling::operator_id(&typed).unwrap_or(typed))
        }
    };
    let said = (!action.dry_run).then(|| action.audit_action(AuditWord::Erased));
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
    for SimilarText { reservation_id, text: shown } in similar {
        let _ = writeln!(text, "  {reservation_id}  {}", printable(&shown));
    }
    Ok(text)
}
