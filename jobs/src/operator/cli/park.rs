//! `reservation-ctl keys park`

use std::fmt::Write as _;

use clap::builder::NonEmptyStringValueParser;
use clap::{ArgMatches, Args, FromArgMatches, Subcommand};
use entity::database::StoreError;
use entity::lifecycle::Keys;
use entity::tables::operator_action::OperatorAction;

use super::{Command, operator_name};
use crate::operator::PARKED;

/// After a restore: leave the unsettled creations and changes to a person, except bookings that wait for approval
#[derive(Debug, Args)]
pub struct Park {
    /// The reason, for the audit log
    #[arg(long, default_value = "a backup was restored")]
    #[arg(value_parser = NonEmptyStringValueParser::new())]
    reason: String,
    /// Only say what would happen
    #[arg(long)]
    dry_run: bool,
}

pub(super) async fn run(keys: &Keys, park: &Park) -> Result<String, StoreError> {
    let reason = park.reason.clone();
    let operator = operator_name();
    let action = (!park.dry_run).then(|| OperatorAction { said: PARKED.into(), reason, operator });
    let parked = keys.park(action.as_ref()).await?;
    let mut text =
        if parked.is_empty() { String::new() } else { super::keys::format_key_table(&parked) };
    let are = if park.dry_run { "would be" } else { "are" };
    let _ = writeln!(text, "{} keys {are} parked; go on with `bookings compare`", parked.len());
    Ok(text)
}

/// Reads any command. The public `KeysCommand` can get no further variant, so this puts `park`
/// beside its commands.
#[derive(Debug)]
pub(crate) struct AnyCommand(pub(crate) Command);

impl FromArgMatches for AnyCommand {
    fn from_arg_matches(matches: &ArgMatches) -> Result<Self, clap::Error> {
        match matches.subcommand_matches("keys").and_then(|keys| keys.subcommand_matches("park")) {
            Some(park) => Park::from_arg_matches(park).map(Command::Park),
            None => Command::from_arg_matches(matches),
        }
        .map(Self)
    }

    fn update_from_arg_matches(&mut self, matches: &ArgMatches) -> Result<(), clap::Error> {
        Self::from_arg_matches(matches).map(|read| *self = read)
    }
}

impl Subcommand for AnyCommand {
    fn augment_subcommands(command: clap::Command) -> clap::Command {
        let park = Park::augment_args(clap::Command::new("park"));
        Command::augment_subcommands(command).mut_subcommand("keys", |keys| keys.subcommand(park))
    }

    fn augment_subcommands_for_update(command: clap::Command) -> clap::Command {
        Self::augment_subcommands(command)
    }

    fn has_subcommand(name: &str) -> bool {
        Command::has_subcommand(name)
    }
}
