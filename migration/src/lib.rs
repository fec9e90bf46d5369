//! The schema, one file per migration. Never change the SQL of a migration that was released.
//!
//! Any number of processes may call [`up`] at the same time. All pending migrations run in one
//! transaction, which begins as a writer (SQLite) or takes an advisory lock (PostgreSQL). The other
//! processes wait for it and then find nothing to do. On PostgreSQL, a role that may not change the
//! schema can start the service if the schema is complete.

use backon::{ConstantBuilder, Retryable as _};
use sea_orm_migration::prelude::*;
use sea_orm_migration::sea_orm::{
    DatabaseBackend, DatabaseConnection, DatabaseTransaction, RuntimeErr, Statement,
};
use std::collections::BTreeSet;
use std::error::Error;
use std::time::Duration;
use tokio::time::{Instant, timeout};

use crate::connect::CHECK_TIMEOUT;
use crate::locks::{LockWait, LockWaitTimeout};
use crate::session::Sessions;

pub mod backup;
pub mod command;
pub mod connect;
pub mod default_database;
mod event_trigger;
pub mod late_indexes;
pub mod locks;
mod migrations;
pub mod move_to_postgres;
pub mod other_writers;
mod own_tables;
pub mod pem_file;
pub mod postgres_advice;
mod postgres_environment;
mod postgres_url;
mod rest_api_roles;
pub mod retired;
mod row_security;
mod script;
mod server;
pub mod session;
mod sqlite_files;
pub mod sqlite_path;
pub mod start;
pub mod tls_advice;

pub use connect::database_location;

/// An arbitrary number. Every process of this service must use the same one. `late_indexes` uses
/// the next.
const ADVISORY_LOCK: i64 = 0x7265_7365_7276_6501;

/// Error codes of PostgreSQL.
const LOCK_TIMED_OUT: &str = "55P03";
const DEADLOCK: &str = "40P01";

/// Locks the tables that grow against a vacuum. Requests do not queue behind this lock, so it may
/// wait longer than `deadlock_timeout`, after which PostgreSQL cancels an autovacuum. The stronger
/// locks of a migration wait only briefly, and would fail until the vacuum is over.
const BLOCK_VACUUM_SQL: &str = "DO $$ DECLARE name text; BEGIN
    FOR name IN SELECT tablename FROM pg_tables WHERE schemaname = current_schema() AND tablename IN
        ('attempt_journal', 'booking_reference', 'idempotency_key', 'reservation', \
          'webhook_event') ORDER BY tablename
    LOOP
        EXECUTE format('LOCK TABLE %I IN SHARE UPDATE EXCLUSIVE MODE', name);
    END LOOP;
END $$";

/// All migrations, oldest first.
pub(crate) struct Migrator;

#[async_trait::async_trait]
impl MigratorTrait for Migrator {
    fn migrations() -> Vec<Box<dyn MigrationTrait>> {
        migrations::all()
    }
}

/// Why no migration was applied. The schema is unchanged.
#[derive(Debug, thiserror::Error)]
pub enum MigrateError {
    #[error(
        "the schema is not up to date, and the database role has no permission to change it ({0}): \
         run `migration up` with a role that may, then start again"
    )]
    MayNotChange(String),
    /// The schema is complete.
    #[error(
        "the database role may not use the tables ({0}): it needs SELECT, INSERT, UPDATE and \
         DELETE on all of them"
    )]
    MayNotUse(String),
    #[error(
        "row level security applies to the database role, and a hidden row would let a retry book \
         again: as the owner, run `ALTER TABLE NAME DISABLE ROW LEVEL SECURITY` for {}",
        .0.join(", ")
    )]
    RowSecurity(Vec<String>),
    #[error("the schema cannot be brought up to date: {0}{advice}", advice = connect::free_space_advice(.0))]
    Database(#[from] DbErr),
}

/// Applies all pending migrations. A crash leaves the schema unchanged. It waits as long as
/// somebody else has locked the database, but each try only briefly, because requests queue behind
/// a migration that waits for a lock.
///
/// # Errors
/// [`MigrateError`]; the schema is unchanged.
pub async fn up(db: &DatabaseConnection, sessions: Sessions) -> Result<(), MigrateError> {
    retry_up(db, sessions, LockWait::Unlimited).await.map(drop)
}

/// Like [`up`], but it begins no further try once `wait` is over. A migration that has got its
/// locks takes as long as it needs.
///
/// # Errors
/// One line for the user; the schema is unchanged.
pub async fn up_within(
    db: &DatabaseConnection,
    sessions: Sessions,
    wait: LockWait,
) -> Result<(), Box<dyn Error>> {
    retry_up(db, sessions, wait).await.map(drop).map_err(|error| match is_lock_conflict(&error) {
        true => LockWaitTimeout { holder: None }.into(),
        false => error.into(),
    })
}

/// Returns the names of the migrations that this process has applied.
async fn retry_up(
    db: &DatabaseConnection,
    sessions: Sessions,
    wait: LockWait,
) -> Result<Vec<String>, MigrateError> {
    let began = Instant::now();
    let goes_on = |error: &MigrateError| is_lock_conflict(error) && !wait.has_elapsed(began);
    (|| try_up(db, sessions, wait)).retry(LOCK_RETRY_BACKOFF).when(goes_on).await
}

fn is_lock_conflict(error: &MigrateError) -> bool {
    matches!(error, MigrateError::Database(error) if is_locked(error))
}

const LOCK_RETRY_BACKOFF: ConstantBuilder =
    ConstantBuilder::new().with_delay(Duration::from_millis(250)).without_max_times();

async fn try_up(
    db: &DatabaseConnection,
    sessions: Sessions,
    wait: LockWait,
) -> Result<Vec<String>, MigrateError> {
    if with_check_timeout(db, check_and_repair_schema(db, sessions)).await? {
        Ok(Vec::new())
    } else {
        apply(db, sessions, None, wait).await.map_err(|error| classify_ddl_error(db, error))
    }
}

/// The network may forget a connection to PostgreSQL, and the start would wait forever.
async fn with_check_timeout<T, E: From<DbErr>>(
    db: &DatabaseConnection,
    check: impl Future<Output = Result<T, E>>,
) -> Result<T, E> {
    if db.get_database_backend() != DatabaseBackend::Postgres {
        return check.await;
    }
    let silent = || DbErr::Conn(RuntimeErr::Internal("the server does not respond".into()));
    timeout(CHECK_TIMEOUT, check).await.map_err(|_elapsed| silent())?
}

/// Somebody may hold a lock for longer than `CHECK_TIMEOUT`. Then the check fails earlier, and its
/// caller tries again.
async fn begin_check(
    db: &DatabaseConnection,
    sessions: Sessions,
) -> Result<DatabaseTransaction, DbErr> {
    let tx = sessions.begin(db).await?;
    if db.get_database_backend() == DatabaseBackend::Postgres {
        tx.execute_unprepared("SET LOCAL lock_timeout = '2s'").await?;
    }
    Ok(tx)
}

/// Whether the schema is complete and this role may use it. A complete schema is repaired if a
/// restore has left out a trigger.
async fn check_and_repair_schema(
    db: &DatabaseConnection,
    sessions: Sessions,
) -> Result<bool, MigrateError> {
    let tx = begin_check(db, sessions).await?;
    let restricted = row_security::restricted_tables(&tx).await?;
    if !restricted.is_empty() {
        return Err(MigrateError::RowSecurity(restricted));
    }
    let complete = is_complete(&tx).await.map_err(|error| classify_access_error(db, error))?;
    if complete {
        check_writable(&tx, "UPDATE idempotency_key SET attempt = attempt WHERE false")
            .await
            .map_err(|error| classify_access_error(db, error))?;
        event_trigger::repair(&tx).await.map_err(|error| classify_access_error(db, error))?;
    }
    tx.commit().await?;
    Ok(complete)
}

/// Applies the oldest `steps` pending migrations. Tests use it to get the schema of an earlier
/// release.
///
/// # Errors
/// The error of the database; the schema is unchanged.
pub async fn up_to(db: &DatabaseConnection, steps: u32) -> Result<(), DbErr> {
    apply(db, Sessions::Own, Some(steps), LockWait::Unlimited).await.map(drop)
}

/// Whether a statement failed only for lack of a lock: it exceeded `lock_timeout` or
/// `busy_timeout`, or PostgreSQL ended it as a deadlock. A migration and the concurrent build of an
/// index can wait for each other in that way.
fn is_locked(error: &DbErr) -> bool {
    let code = connect::as_sqlx_error(error).and_then(|error| error.as_database_error()?.code());
    connect::is_busy(error) || matches!(code.as_deref(), Some(LOCK_TIMED_OUT | DEADLOCK))
}

async fn apply(
    db: &DatabaseConnection,
    sessions: Sessions,
    steps: Option<u32>,
    wait: LockWait,
) -> Result<Vec<String>, DbErr> {
    let tx = sessions.begin(db).await?;
    if db.get_database_backend() == DatabaseBackend::Postgres {
        // A machine may vanish in the middle of this. Then the locks are free again after a minute.
        tx.execute_unprepared("SET LOCAL idle_in_transaction_session_timeout = '60s'").await?;
        if wait == LockWait::Limited {
            // Behind a pooler, the session has no limit of its own.
            tx.execute_unprepared("SET LOCAL lock_timeout = '5s'").await?;
        }
        let lock = "SELECT pg_advisory_xact_lock($1)";
        tx.execute_raw(Statement::from_sql_and_values(
            DatabaseBackend::Postgres,
            lock,
            [ADVISORY_LOCK.into()],
        ))
        .await?;
        // The process that had the lock before may have migrated, and now build an index.
        if !is_complete(&tx).await? {
            tx.execute_unprepared(BLOCK_VACUUM_SQL).await?;
        }
    }
    refuse_other_application(&tx).await?;
    let before = applied_migrations(&tx).await?;
    let migrate = async {
        Migrator::up(&tx, steps).await?;
        check_writable(&tx, "UPDATE seaql_migrations SET version = version WHERE false").await?;
        Ok(applied_migrations(&tx).await?.difference(&before).cloned().collect())
    };
    let applied = script::collect_and_send(&tx, migrate).await?;
    if steps.is_none() {
        event_trigger::repair(&tx).await?;
        rest_api_roles::revoke_rights(&tx).await?;
    }
    tx.commit().await.map(|()| applied)
}

/// Every SeaORM application calls its table `seaql_migrations`. The library would report the other
/// one's migrations as missing files.
async fn refuse_other_application(db: &impl ConnectionTrait) -> Result<(), DbErr> {
    let applied = applied_migrations(db).await?;
    if applied.is_empty() || Migrator::migrations().iter().any(|it| applied.contains(it.name())) {
        return Ok(());
    }
    let place = match db.get_database_backend() {
        DatabaseBackend::Postgres => {
            "a schema of its own (docs/operate/postgresql.md#a-schema-of-its-own)"
        }
        _ => "a file of its own",
    };
    Err(DbErr::Migration(format!(
        "the table seaql_migrations belongs to another application; give this service {place}"
    )))
}

/// Writes no row, but fails if the database is read-only, for example a standby.
async fn check_writable(db: &impl ConnectionTrait, statement: &str) -> Result<(), DbErr> {
    db.execute_unprepared(statement).await.map(|_| ())
}

/// Whether every migration of this release is applied. This needs neither the lock nor any right
/// except to read.
/// Migrations that another process is applying are not visible yet.
///
/// The schema may have migrations of the next release too. They remove nothing that this release
/// needs, so that it can start again in the middle of an upgrade, or after it to go back.
async fn is_complete(db: &impl ConnectionTrait) -> Result<bool, DbErr> {
    let applied = applied_migrations(db).await?;
    Ok(Migrator::migrations().iter().all(|migration| applied.contains(migration.name())))
}

/// The names of the applied migrations, also of those that this release does not know.
async fn applied_migrations(db: &impl ConnectionTrait) -> Result<BTreeSet<String>, DbErr> {
    let backend = db.get_database_backend();
    let ask = async |sql: &str| db.query_all_raw(Statement::from_string(backend, sql)).await;
    let table = match backend {
        // Another application may have such a table in a later schema of the search path.
        DatabaseBackend::Postgres => {
            "SELECT 1 FROM pg_tables WHERE schemaname = current_schema() \
             AND tablename = 'seaql_migrations'"
        }
        _ => "SELECT 1 FROM sqlite_master WHERE name = 'seaql_migrations'",
    };
    if ask(table).await?.is_empty() {
        return Ok(BTreeSet::new());
    }
    ask("SELECT version FROM seaql_migrations")
        .await?
        .iter()
        .map(|row| row.try_get("", "version"))
        .collect()
}

fn classify_ddl_error(db: &impl ConnectionTrait, error: DbErr) -> MigrateError {
    permission_error(db, &error).map_or(MigrateError::Database(error), |message| {
        MigrateError::MayNotChange(match message.strip_prefix("permission denied for ") {
            Some(object) => format!("it needs CREATE on {object}"),
            None => message,
        })
    })
}

fn classify_access_error(db: &impl ConnectionTrait, error: DbErr) -> MigrateError {
    permission_error(db, &error).map_or(MigrateError::Database(error), MigrateError::MayNotUse)
}

/// Returns the message if the role lacks a right. PostgreSQL sends 3F000 if the role may see no
/// schema at all.
fn permission_error(db: &impl ConnectionTrait, error: &DbErr) -> Option<String> {
    let error = connect::as_sqlx_error(error)?.as_database_error()?;
    let lacks_right = matches!(error.code().as_deref(), Some("42501" | "3F000"));
    (lacks_right && db.get_database_backend() == DatabaseBackend::Postgres)
        .then(|| error.message().to_owned())
}

/// Returns the name of every migration, oldest first, and whether it is applied. Migrations of a
/// newer release are among them if they are applied.
///
/// # Errors
/// The error of the database.
pub(crate) async fn status(
    db: &DatabaseConnection,
    sessions: Sessions,
) -> Result<Vec<(String, bool)>, DbErr> {
    let read = async || {
        let tx = begin_check(db, sessions).await?;
        let applied = applied_migrations(&tx).await?;
        tx.rollback().await.map(|()| applied)
    };
    let applied =
        (|| with_check_timeout(db, read())).retry(LOCK_RETRY_BACKOFF).when(is_locked).await?;
    let own = Migrator::migrations().iter().map(|migration| migration.name().to_owned()).collect();
    Ok(applied.union(&own).map(|name| (name.clone(), applied.contains(name))).collect())
}

/// Returns a migration that a newer release has applied. If none of ours is applied, the table is
/// another application's, and [`up`] says so.
async fn newer_migration(
    db: &DatabaseConnection,
    sessions: Sessions,
) -> Result<Option<String>, DbErr> {
    let applied = status(db, sessions).await?.into_iter().filter(|(_, applied)| *applied);
    let (own, mut others): (Vec<_>, Vec<_>) = applied
        .map(|(name, _)| name)
        .partition(|name| Migrator::migrations().iter().any(|it| it.name() == name));
    Ok(others.pop().filter(|_| !own.is_empty()))
}

/// The migrations that [`up`] would apply.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum PendingMigrations {
    /// Also if the database cannot be asked: [`up`] says why.
    Nothing,
    Part,
    All,
}

impl PendingMigrations {
    /// Waits as long as somebody else has locked the database.
    pub async fn of(db: &DatabaseConnection, sessions: Sessions) -> Self {
        let migrations = status(db, sessions).await.unwrap_or_default();
        match migrations.iter().filter(|(_, applied)| !applied).count() {
            0 => Self::Nothing,
            pending if pending < migrations.len() => Self::Part,
            _ => Self::All,
        }
    }

    /// What a program waits for during [`up`].
    pub fn wait_description(self) -> &'static str {
        if self == Self::Nothing { "the database" } else { "the migration of its schema" }
    }
}

/// Runs the same DDL on both databases. `{bytes}`, `{int}` and `{serial}` stand for types that have
/// different names there, `{bytewise}` compares text by its bytes, and `{table_end}` makes SQLite
/// enforce the types. After `{serial}`, `{never_reused}` keeps SQLite from giving the number of a
/// deleted row to a new one.
async fn run(manager: &SchemaManager<'_>, ddl: &[&str]) -> Result<(), DbErr> {
    let names = match manager.get_database_backend() {
        DatabaseBackend::Postgres => [
            ("{bytes}", "bytea"),
            ("{int}", "bigint"),
            ("{serial}", "bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY"),
            ("{never_reused}", ""),
            ("{bytewise}", "COLLATE \"C\""),
            ("{table_end}", ""),
        ],
        _ => [
            ("{bytes}", "blob"),
            ("{int}", "integer"),
            ("{serial}", "integer PRIMARY KEY"),
            ("{never_reused}", " AUTOINCREMENT"),
            ("{bytewise}", ""),
            ("{table_end}", " STRICT"),
        ],
    };
    for statement in ddl {
        let sql =
            names.iter().fold((*statement).to_owned(), |sql, (name, here)| sql.replace(name, here));
        script::execute(manager.get_connection(), sql).await?;
    }
    Ok(())
}

/// Adds columns to a table in use. On PostgreSQL, requests queue behind the lock while it waits for
/// a long reader. So it waits briefly, and `up` tries again.
async fn add_columns(manager: &SchemaManager<'_>, ddl: &[&str]) -> Result<(), DbErr> {
    if manager.get_database_backend() != DatabaseBackend::Postgres {
        // SQLite reads a STRICT table again for each new column. Its rows obey the CHECKs already,
        // and testing those would take most of the time.
        run(manager, &["PRAGMA ignore_check_constraints = ON"]).await?;
        let added = run(manager, ddl).await;
        run(manager, &["PRAGMA ignore_check_constraints = OFF"]).await?;
        return added;
    }
    let briefly = "SET LOCAL lock_timeout = '500ms'";
    let as_usual = "SET LOCAL lock_timeout TO DEFAULT";
    run(manager, &[&[briefly], ddl, &[as_usual]].concat()).await
}
