//! Builds indexes of large tables on PostgreSQL after the migrations, while bookings go on.
//!
//! `CREATE INDEX CONCURRENTLY` cannot run in a transaction, and waits for every older one, such as
//! that of a dump. So no start waits for it: without such an index, a statement is only slower. An
//! interrupted build leaves an invalid index, which the next one drops.
//!
//! A build uses no prepared statement and no lock of a session, because a pooler may run each
//! statement in another session.

use std::time::Duration;

use sea_orm_migration::SchemaManager;
use sea_orm_migration::sea_orm::sqlx::{
    self, AssertSqlSafe, ConnectOptions as _, Connection as _, PgConnection, PgPool, Row as _,
};
use sea_orm_migration::sea_orm::{DatabaseBackend, DatabaseConnection, DbErr};

use crate::connect::{message, without_cached_certificates};
use crate::migrations::LATE_INDEXES;
use crate::session::Sessions;
use crate::{ADVISORY_LOCK, DEADLOCK, LOCK_TIMED_OUT};

const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// Clears only the timeouts that the server has: `transaction_timeout` is new in PostgreSQL 17.
const CLEAR_TIMEOUTS: &str = "SELECT set_config(name, '0', false) FROM pg_settings \
     WHERE name IN ('lock_timeout', 'statement_timeout', 'transaction_timeout')";

pub(crate) struct LateIndex {
    pub(crate) name: &'static str,
    pub(crate) table: &'static str,
    /// Its columns and its condition, with the placeholder `{bytewise}` of [`crate::run`].
    pub(crate) entries: &'static str,
}

/// An index is missing or invalid. The next build goes on from there.
#[derive(Debug, thiserror::Error)]
#[error(
    "cannot build the index {index} ({why}), so some reads are slow: run `migration up` with the \
     role that owns the tables"
)]
pub struct IndexBuildError {
    index: &'static str,
    why: String,
}

/// Returns once every index is valid, whichever process has built it. Call it after [`crate::up`].
///
/// # Errors
/// [`IndexBuildError`]: the service works all the same.
pub async fn build(db: &DatabaseConnection, sessions: Sessions) -> Result<(), IndexBuildError> {
    if db.get_database_backend() != DatabaseBackend::Postgres {
        return Ok(());
    }
    for index in LATE_INDEXES {
        let built = index.build(db.get_postgres_connection_pool(), sessions).await;
        built.map_err(|error| IndexBuildError { index: index.name, why: message(&error) })?;
    }
    Ok(())
}

/// The names of the indexes that are missing or invalid.
pub(crate) async fn missing(db: &DatabaseConnection) -> Result<Vec<&'static str>, sqlx::Error> {
    let mut missing = Vec::new();
    if db.get_database_backend() == DatabaseBackend::Postgres {
        for index in LATE_INDEXES {
            if !index.is_built(db.get_postgres_connection_pool()).await? {
                missing.push(index.name);
            }
        }
    }
    Ok(missing)
}

impl LateIndex {
    /// The part of its migration: builds it immediately in an empty table, and on SQLite, which has
    /// no other way.
    pub(crate) async fn migrate(&self, manager: &SchemaManager<'_>) -> Result<(), DbErr> {
        let Self { name, table, entries } = self;
        let create = format!("CREATE INDEX IF NOT EXISTS {name} ON {table} {entries}");
        if manager.get_database_backend() != DatabaseBackend::Postgres {
            return crate::run(manager, &[&create]).await;
        }
        let if_empty =
            format!("DO $$ BEGIN IF NOT EXISTS (TABLE {table}) THEN {create}; END IF; END $$");
        // Requests queue behind its lock, so it waits briefly, and `up` tries again.
        let briefly = "SET LOCAL lock_timeout = '500ms'";
        crate::run(manager, &[briefly, &if_empty, "SET LOCAL lock_timeout TO DEFAULT"]).await
    }

    async fn is_built(&self, pool: &PgPool) -> Result<bool, sqlx::Error> {
        let state = sqlx::raw_sql(AssertSqlSafe(self.is_valid_sql())).fetch_one(pool).await?;
        Ok(state.try_get::<Option<bool>, _>(0)? == Some(true))
    }

    async fn build(&self, pool: &PgPool, sessions: Sessions) -> Result<(), sqlx::Error> {
        if self.is_built(pool).await? {
            return Ok(());
        }
        // Sessions of the pool wait only briefly for a lock, and requests need them.
        let mut own = without_cached_certificates(&pool.connect_options()).connect().await?;
        if sessions == Sessions::Own {
            sqlx::raw_sql(CLEAR_TIMEOUTS).execute(&mut own).await?;
        }
        loop {
            match self.advance_build(&mut own).await {
                Ok(true) => return own.close().await,
                Err(error) if !is_lock_conflict(&error) => return Err(error),
                Ok(false) | Err(_) => tokio::time::sleep(POLL_INTERVAL).await,
            }
        }
    }

    /// A query for whether the index is valid; null if there is none.
    fn is_valid_sql(&self) -> String {
        let name = self.name;
        format!("SELECT (SELECT indisvalid FROM pg_index WHERE indexrelid = to_regclass('{name}'))")
    }

    /// Drops the invalid index or builds the missing one, unless another process is at it: of two
    /// builds at the same time, PostgreSQL would end one as a deadlock. Returns true if the
    /// index is then valid.
    async fn advance_build(&self, own: &mut PgConnection) -> Result<bool, sqlx::Error> {
        let Self { name, table, entries } = self;
        // One process at a time looks, and only after a pause in which the one before has begun its
        // step. The two statements share a transaction, and each returns a row if it is our turn.
        // An autovacuum takes the same lock as a build, but has no role and gives way by itself.
        let look = format!(
            "SELECT pg_sleep(0.5) IS NULL WHERE pg_try_advisory_xact_lock({ADVISORY_LOCK} + 1); {} \
             WHERE NOT EXISTS (SELECT FROM pg_locks JOIN pg_stat_activity USING (pid) \
             WHERE relation = '{table}'::regclass AND mode = 'ShareUpdateExclusiveLock' \
             AND datname = current_database() AND usesysid IS NOT NULL)",
            self.is_valid_sql()
        );
        let rows = sqlx::raw_sql(AssertSqlSafe(look)).fetch_all(&mut *own).await?;
        let [_, index] = &rows[..] else { return Ok(false) };
        let step = match index.try_get(0)? {
            Some(true) => return Ok(true),
            Some(false) => format!("DROP INDEX CONCURRENTLY IF EXISTS {name}"),
            None => format!("CREATE INDEX CONCURRENTLY IF NOT EXISTS {name} ON {table} {entries}")
                .replace("{bytewise}", "COLLATE \"C\""),
        };
        sqlx::raw_sql(AssertSqlSafe(step)).execute(&mut *own).await?;
        let state = sqlx::raw_sql(AssertSqlSafe(self.is_valid_sql())).fetch_one(own).await?;
        Ok(state.try_get::<Option<bool>, _>(0)? == Some(true))
    }
}

fn is_lock_conflict(error: &sqlx::Error) -> bool {
    let code = error.as_database_error().and_then(|error| error.code());
    matches!(code.as_deref(), Some(DEADLOCK | LOCK_TIMED_OUT))
}
