//! `reservation-ctl database`: backup and restore of a SQLite database.

use std::path::PathBuf;

use migration::backup::{BackupError, backup, restore};
use migration::retired::notice_text;
use migration::sqlite_path::mounted_file_warning;
use program::terminal::print_warning;

#[derive(Debug, clap::Subcommand)]
pub enum DatabaseCommand {
    /// Save the SQLite database in a new file, also while the service runs
    Backup { file: PathBuf },
    /// Replace the SQLite database by a backup; first stop api, jobs, and their cron lines and timers
    Restore { file: PathBuf },
}

/// Returns what to print.
pub async fn run(database_url: &str, command: &DatabaseCommand) -> Result<String, BackupError> {
    match command {
        DatabaseCommand::Backup { file } => {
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
        DatabaseCommand::Restore { file } => {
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
    }
}
