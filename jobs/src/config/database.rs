//! The settings of the database, and how a program opens it.

use std::error::Error;
use std::time::Duration;

use clap::Args;
use entity::database::{Database, DatabaseSettings};
use migration::start::Start;
use program::StopSignal;

use crate::process::values::duration;

#[derive(Debug, Clone, Args)]
#[command(next_help_heading = "Database")]
pub struct DatabaseArgs {
    /// `sqlite://FILE?mode=rwc` or `postgres://USER@HOST/NAME`
    #[arg(long, env, value_name = "URL")]
    #[arg(default_value = "sqlite://data/reservations.db?mode=rwc")]
    #[arg(hide_env_values = true, global = true)]
    pub database_url: String,
    /// Connections to the database at most
    #[arg(long, env, value_name = "NUMBER", default_value_t = 16)]
    #[arg(value_parser = clap::value_parser!(u32).range(1..=1000), global = true)]
    pub database_pool: u32,
    /// How long a request or a command waits for the database
    #[arg(long, env, value_name = "DURATION", default_value = "5s")]
    #[arg(value_parser = duration, global = true)]
    pub database_acquire_timeout: Duration,
}

impl DatabaseArgs {
    #[must_use]
    pub fn settings(&self) -> DatabaseSettings {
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
) -> Result<Database, Box<dyn Error>> {
    let mut start = Start { database_url: &database.database_url, stop };
    let db = start.step("the database", Database::connect(&database.settings())).await?;
    start.step("the migration of its schema", db.migrate()).await?;
    Ok(db)
}

/// Opens the database for a command that reports or changes what is in it. It creates neither a
/// SQLite file nor the first tables: the command would find nothing there, and its user would not
/// notice that `DATABASE_URL` is wrong.
///
/// # Errors
/// As [`open`], and if the database does not exist or is empty.
pub async fn open_existing(
    database: &DatabaseArgs,
    stop: &mut StopSignal,
) -> Result<Database, Box<dyn Error>> {
    migration::connect::require_file(&database.database_url)?;
    let mut start = Start { database_url: &database.database_url, stop };
    let db = start.step("the database", Database::connect(&database.settings())).await?;
    let migrate = async {
        if db.is_empty().await {
            return Err(
                "the database has no tables of this service; set DATABASE_URL as for the server, \
                 or run `reservation-ctl migration up`"
                    .into(),
            );
        }
        db.migrate().await.map_err(Box::<dyn Error>::from)
    };
    start.step("the migration of its schema", migrate).await?;
    Ok(db)
}
