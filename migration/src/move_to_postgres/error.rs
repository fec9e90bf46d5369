//! Why a move has stopped.

use std::path::PathBuf;

use sea_orm_migration::sea_orm::sqlx;

use crate::backup::BackupError;
use crate::connect::{ConnectError, message};

/// No message contains a password, or a stored value other than the key of a row.
#[derive(Debug, thiserror::Error)]
pub enum MoveError {
    #[error(transparent)]
    SourceUrl(#[from] ConnectError),
    #[error("DATABASE_URL names a PostgreSQL database; it must name the SQLite database to move")]
    SourceIsPostgres,
    #[error(transparent)]
    SourceFile(#[from] BackupError),
    #[error("the SQLite database has failed: {0}")]
    Source(String),
    #[error("{} was changed during the move; run the command again", .0.display())]
    SourceChanged(PathBuf),
    #[error(
        "cannot create the hard link {} ({}), so nothing was moved. If its file system has no hard \
         links, move the whole folder to one that has, set DATABASE_URL to it, and repeat this \
         command. Leave no copy behind, because a process that opens it can book twice",
        .0.display(),
        .1
    )]
    NoHardLink(PathBuf, std::io::Error),
    #[error("{database} is of a newer release (migration {migration}); move it with that release")]
    NewerRelease { database: String, migration: String },
    #[error(
        "PostgreSQL has no place for {0} of the SQLite database; save it elsewhere and drop it"
    )]
    NotInSchema(String),
    #[error(
        "the table {0} of the SQLite database was altered; \
         it must be STRICT, and have the columns that it has in a new database"
    )]
    AlteredTable(String),
    #[error("--to must begin with postgres://")]
    TargetScheme,
    #[error("{}", .0.to_string().replace("DATABASE_URL", "--to"))]
    TargetUrl(ConnectError),
    #[error("the target has failed: {0}")]
    Target(String),
    #[error("the role in --to must own the tables, but they belong to {0}")]
    NotOwner(String),
    #[error(
        "the target {target} is not empty: {table} has rows; the move needs a database on which no \
         server has started"
    )]
    NotEmpty { target: String, table: String },
    #[error(
        "this database has moved to {0}, and a second copy could book twice; name that in --to"
    )]
    OtherTarget(String),
    #[error(
        "the clocks of this machine and of PostgreSQL differ by {seconds} s, so unsettled keys could \
         book twice; set the clocks first"
    )]
    Clocks { seconds: i64 },
    #[error("PostgreSQL cannot store {row} ({reason}); nothing was moved, so correct it and retry")]
    Unstorable { row: String, reason: String },
    #[error("the copy differs from the SQLite database in {0}; nothing was moved")]
    Differs(String),
    #[error(
        "{0}; the SQLite database is retired, so repeat this command until it succeeds before you \
         start the service"
    )]
    Unfinished(Box<Self>),
    #[error(
        "{0}; the SQLite database is retired, and its data is not there. Stop every process that \
         uses the target, save any reservations that it has, create it anew, and repeat this command. \
         The keys that it has now are then lost, so their retries book again: go on with \"After a \
         restore\" in docs/operate/restore.md"
    )]
    TargetUsedMeanwhile(Box<Self>),
    #[error(
        "the target is empty, and the retired file {} is missing; restore a backup \
         (docs/operate/backups.md)",
        .0.display()
    )]
    RetiredFileMissing(PathBuf),
}

impl MoveError {
    pub(super) fn of_source(error: sqlx::Error) -> Self {
        Self::Source(message(&error))
    }

    pub(super) fn of_target(error: sqlx::Error) -> Self {
        Self::Target(message(&error))
    }
}
