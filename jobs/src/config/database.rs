//! The settings of the database, and how a program opens it.

use std::error::Error;
use std::time::Duration;

use clap::Args;
use entity::database::{Database, DatabaseSettings};
use futures_util::FutureExt as _;
use migration::PendingMigrations;
use migration::locks::LockWait;
use migration::start::Start;
use program::StopSignal;

use crate::process::values::duration;

#[derive(Debug, Clone, Args)]
#[command(next_help_heading = "Database")]
pub struct DatabaseArgs {
    /// `sqlite://FILE?mode=rwc` or `postgres://USER@HOST/NAME`; required with BOOKING_URL
    #[arg(long, env, value_name = "URL")]
    #[arg(default_value = migration::default_database::URL)]
    #[arg(hide_env_values = true, global = true)]
    pub database_url: String,
    /// Maximum number of database connections
    #[arg(long, env, value_name = "NUMBER", default_value_t = 16)]
    #[arg(value_parser = clap::value_parser!(u32).range(1..=1000), global = true)]
    pub database_pool: u32,
    /// How long a request or a command waits for the database
    #[arg(long, env, value_name = "DURATION", default_value = "5s")]
    #[arg(value_parser = duration, global = true)]
    pub database_acquire_timeout: Duration,
}

impl DatabaseArgs {
    pub(crate) fn settings(&self) -> DatabaseSettings {
        DatabaseSettings {
            url: self.database_url.clone(),
            pool: self.database_pool,
            acquire_timeout: self.database_acquire_timeout,
        }
    }
}

/// Opens the database and brings its schema up to date. Prints what it waits for, and stops at a
/// signal.
///
/// # Errors
/// One line for the user. The schema is as it was before.
pub async fn open(
    database: &DatabaseArgs,
    stop: &mut StopSignal,
) -> Result<OpenedDatabase, Box<dyn Error>> {
    open_for(OpenPurpose::Server, database, stop).await
}

pub struct OpenedDatabase {
    pub db: Database,
    /// The database had no tables of this service, so it knows no earlier keys.
    pub is_new: bool,
}

/// Like [`open`], for a command: it gives up behind a lock.
pub(crate) async fn open_or_create(
    database: &DatabaseArgs,
    stop: &mut StopSignal,
) -> Result<Database, Box<dyn Error>> {
    Ok(open_for(OpenPurpose::CreatingCommand, database, stop).await?.db)
}

/// Opens the database for a command that reports or changes what is in it. It creates neither a
/// SQLite file nor the first tables: the command would find nothing there, and its user would not
/// notice that `DATABASE_URL` is wrong.
///
/// # Errors
/// Like [`open`], and if the database does not exist, is empty, or stays locked for a minute.
pub(crate) async fn open_existing(
    database: &DatabaseArgs,
    stop: &mut StopSignal,
) -> Result<Database, Box<dyn Error>> {
    migration::connect::require_file(&database.database_url)?;
    Ok(open_for(OpenPurpose::Command, database, stop).await?.db)
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum OpenPurpose {
    Server,
    CreatingCommand,
    Command,
}

async fn open_for(
    purpose: OpenPurpose,
    database: &DatabaseArgs,
    stop: &mut StopSignal,
) -> Result<OpenedDatabase, Box<dyn Error>> {
    let wait = if purpose == OpenPurpose::Server { LockWait::Unlimited } else { LockWait::Limited };
    let mut start = Start { database_url: &database.database_url, stop };
    let connect = async {
        let url = &database.database_url;
        let settings = database.settings();
        let db = wait.for_connecting(url).run_with_timeout(Database::connect(&settings)).await?;
        let due = wait.run_with_timeout(db.pending_migrations().map(Ok::<_, !>)).await?;
        Ok::<_, Box<dyn Error>>((db, due))
    };
    // On the heap, because these futures nest deeper than the compiler allows by default.
    let (db, due) = start.step("the database", Box::pin(connect)).await?;
    if purpose == OpenPurpose::Command && due == PendingMigrations::All {
        return Err(
            "the database has no tables of this service; set DATABASE_URL as for the server. Only \
             for a new installation, run `reservation-ctl migration up`"
                .into(),
        );
    }
    start.step(due.wait_description(), Box::pin(db.migrate_within(wait))).await?;
    Ok(OpenedDatabase { db, is_new: due == PendingMigrations::All })
}
