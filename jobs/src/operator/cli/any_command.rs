//! Reads any command. The public `KeysCommand` and `DatabaseCommand` can get no further variant, so
//! this puts `park` and `move` beside their commands.

use clap::{ArgMatches, Args as _, FromArgMatches, Subcommand};

use super::Command;
use super::database_move::DatabaseMove;
use super::park::Park;

#[derive(Debug)]
pub(crate) struct AnyCommand(pub(crate) Command);

impl FromArgMatches for AnyCommand {
    fn from_arg_matches(matches: &ArgMatches) -> Result<Self, clap::Error> {
        match matches.subcommand().and_then(|(group, it)| Some((group, it.subcommand()?))) {
            Some(("keys", ("park", it))) => Park::from_arg_matches(it).map(Command::Park),
            Some(("database", ("move", it))) => {
                DatabaseMove::from_arg_matches(it).map(Command::DatabaseMove)
            }
            _ => Command::from_arg_matches(matches),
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
        let database_move = DatabaseMove::augment_args(clap::Command::new("move"));
        Command::augment_subcommands(command)
            .mut_subcommand("keys", |keys| keys.subcommand(park))
            .mut_subcommand("database", |database| database.subcommand(database_move))
    }

    fn augment_subcommands_for_update(command: clap::Command) -> clap::Command {
        Self::augment_subcommands(command)
    }

    fn has_subcommand(name: &str) -> bool {
        Command::has_subcommand(name)
    }
}
