//! The commands of `migration`, which `reservation-ctl` has as well.

use std::error::Error;
use std::time::Duration;

use clap::Subcommand;
use program::StopSignal;
use sea_orm_migration::MigratorTrait as _;

use crate::locks::LockWait;
use crate::session::Sessions;
use crate::start::Start;
use crate::{Migrator, PendingMigrations, connect};

#[derive(Debug, Subcommand)]
pub enum MigrationCommand {
    /// Apply all pending migrations; several processes may do this concurrently
    Up,
    /// List all migrations, and whether each is applied; also each index that is not built yet
    Status,
}

impl MigrationCommand {
    /// Returns the text for standard output.
    ///
    /// # Errors
    /// One line for the user. The schema is as it was before, or up to date.
    pub async fn run(
        &self,
        database_url: &str,
        timeout: Duration,
        stop: &mut StopSignal,
    ) -> Result<String, Box<dyn Error>> {
        let mut start = Start { database_url, stop };
        let sessions = Sessions::of(database_url);
        let mut options = connect::options(database_url)?;
        options.max_connections(1);
        let wait = if matches!(self, Self::Up) { LockWait::Unlimited } else { LockWait::Limited };
        let connect =
            wait.for_connecting(database_url).run_with_timeout(connect::open(options, timeout));
        let db = start.step("the database", connect).await?;
        if matches!(self, Self::Up) {
            let due = async { Ok::<_, !>(PendingMigrations::of(&db, sessions).await) };
            let due = start.step("the database", due).await?;
            let up = crate::retry_up(&db, sessions, wait);
            let applied = start.step(due.wait_description(), up).await?;
            let indexes = start.step("its indexes", crate::late_indexes::missing(&db)).await?;
            start.step("the build of an index", crate::late_indexes::build(&db, sessions)).await?;
            return Ok(describe_run(&applied, &indexes));
        }
        let migrations =
            start.step("its schema", wait.run_with_timeout(crate::status(&db, sessions))).await?;
        let mut text: String = migrations
            .iter()
            .map(|(name, applied)| {
                format!("{} {name}\n", if *applied { "applied" } else { "pending" })
            })
            .collect();
        // A pending migration may still build its index by itself.
        if migrations.iter().all(|(_, applied)| *applied) {
            let missing = start.step("its indexes", crate::late_indexes::missing(&db)).await?;
            text.extend(missing.iter().map(|name| format!("pending index {name}\n")));
        }
        Ok(text)
    }
}

fn describe_run(applied: &[String], indexes: &[&str]) -> String {
    if applied.len() == Migrator::migrations().len() {
        return "created the schema in a new database\n".into();
    }
    let applied = applied.iter().map(|name| format!("applied {name}\n"));
    let built = indexes.iter().map(|name| format!("built index {name}\n"));
    match String::from_iter(applied.chain(built)) {
        done if done.is_empty() => "the schema was up to date already\n".into(),
        done => done + "upgraded the existing schema\n",
    }
}
