//! `reservation-ctl database`: backup, restore and move of a SQLite database.

use std::error::Error;
use std::path::{Path, PathBuf};

use migration::backup::{BackupError, backup, restore};
use migration::retired::notice_text;
use migration::sqlite_path::mounted_file_warning;
use program::StopSignal;
use program::terminal::print_warning;

use super::database_move::{self, DatabaseMove};
use crate::config::DatabaseArgs;

#[derive(Debug, clap::Subcommand)]
pub enum DatabaseCommand {
    /// Save the SQLite database in a new file, also while the service runs
    Backup {
        file: PathBuf,
    },
    /// Replace the SQLite database by a backup; first stop api, jobs, and their cron lines and timers
    Restore {
        file: PathBuf,
    },
    Move(DatabaseMove),
}

/// Returns what to print. It does not open the database: a restore replaces the file, which may be
/// damaged, and a move may have retired it.
pub(super) async fn run(
    database: &DatabaseArgs,
    command: &DatabaseCommand,
    stop: &mut StopSignal,
) -> Result<String, Box<dyn Error>> {
    let (url, awaited) = (&database.database_url, "the copy of the database");
    match command {
        DatabaseCommand::Backup { file } => stop.unless(awaited, back_up(url, file)).await,
        DatabaseCommand::Restore { file } => stop.unless(awaited, restore_from(url, file)).await,
        DatabaseCommand::Move(command) => database_move::run(database, command, stop).await,
    }
}

async fn back_up(database_url: &str, file: &Path) -> Result<String, BackupError> {
    // The warning comes first, because it may also explain why the backup fails.
    let result = match mounted_file_warning(database_url) {
        None => "is a complete backup",
        Some(warning) => {
            print_warning(format_args!("warning: {warning}"));
            "is a backup, but it may lack the newest commits"
        }
    };
    backup(database_url, file).await?;
    Ok(format!("{} {result}", file.display()))
}

async fn restore_from(database_url: &str, file: &Path) -> Result<String, BackupError> {
    let replaced = restore(database_url, file).await?;
    let kept = replaced.map_or_else(String::new, |replaced| {
        let name = replaced.display();
        match notice_text(&replaced) {
            None => format!("the replaced one is now {name}\n"),
            Some(_) => format!(
                "it had moved to the PostgreSQL database that {name} names: stop every \
                 process that uses that one, or both can book the same request\n"
            ),
        }
    });
    Ok(format!(
        "the database is restored from {}\n{kept}\
         it knows nothing newer than the backup, and erased names and deleted webhooks \
         are back: before you start any process, run `reservation-ctl keys park`, and go on \
         with \"After a restore\" in docs/operate/restore.md\n\
         stop cron lines and timers too: a job that runs before `keys park` can book twice \
         or undo a later change\n\
         a copy for practice still has the live webhooks: follow \"Practise a restore\" in \
         docs/operate/backups.md",
        file.display()
    ))
}
