//! `jobs person`

use std::fmt::Write as _;

use clap::Subcommand;
use entity::lifecycle::Person;
use program::terminal::printable;

use super::Action;
use crate::operator::person::Similar;
use crate::operator::{Operator, OperatorError};

#[derive(Debug, Subcommand)]
pub enum PersonCommand {
    /// Erase a person's data from reservations, stored requests and stored responses
    Erase {
        /// Exactly this `reserved_by`, in all accounts
        #[arg(
            long,
            value_name = "NAME",
            required_unless_present = "reservation",
            conflicts_with = "reservation"
        )]
        reserved_by: Option<String>,
        /// Only this reservation
        #[arg(long, value_name = "ID")]
        reservation: Option<String>,
        #[command(flatten)]
        action: Action,
    },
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
