//! The SQLite database, locked against every other process.
//!
//! A process loses its lock when it closes any handle of the file, or when SQLite unlocks the file
//! after a transaction. So one connection does all the work, and takes no locks of its own.

use std::path::{Path, PathBuf};

use futures_util::{Stream, TryStreamExt as _};
use sea_orm_migration::sea_orm::sqlx::sqlite::{SqliteConnectOptions, SqlitePoolOptions};
use sea_orm_migration::sea_orm::sqlx::{self, AssertSqlSafe, ConnectOptions as _, SqlitePool};
use sea_orm_migration::sea_orm::{DatabaseConnection, SqlxSqliteConnector};

use super::MoveError;
use super::packed_row::{self, PackedRow};
use super::table::{self, Table};
use crate::backup::{self, BackupError};
use crate::connect::message;
use crate::session::Sessions;
use crate::sqlite_files::{Identity, find_unusable_file, identity, with_temporary_folder};

/// SQLite reads so many rows ahead. A row may have 200 KiB.
const ROWS_AHEAD: usize = 256;

/// The integrity check visits the pages of each index at random. With SQLite's default of 2 MiB, it
/// reads most of them from the file each time.
const CACHE_KIB: u32 = 32 * 1024;

pub(super) struct Source {
    pub(super) file: PathBuf,
    /// The file that had this name when it was locked.
    pub(super) identity: Option<Identity>,
    pool: SqlitePool,
}

impl Source {
    pub(super) async fn lock_and_check(file: &Path, tables: &[Table]) -> Result<Self, MoveError> {
        if !file.try_exists().map_err(|error| BackupError::File(file.into(), error))? {
            return Err(BackupError::NoDatabase(file.into()).into());
        }
        if let Some((file, reason)) = find_unusable_file(file) {
            return Err(BackupError::Damaged(file, reason).into());
        }
        // The lock ends with the connection. If this handle were closed at a signal, SQLite's thread
        // could still be writing when another process gets in.
        std::mem::forget(backup::lock(file).await?);
        let options = with_temporary_folder(SqliteConnectOptions::new().filename(file))
            .vfs("unix-none")
            .pragma("fullfsync", "ON")
            .pragma("secure_delete", "ON")
            .pragma("cache_size", format!("-{CACHE_KIB}"))
            .row_buffer_size(ROWS_AHEAD);
        let source = Self { file: file.into(), identity: identity(file), pool: open_once(options) };
        source.check(tables).await?;
        Ok(source)
    }

    async fn check(&self, tables: &[Table]) -> Result<(), MoveError> {
        let damage = async { backup::find_damage(&mut *self.pool.acquire().await?).await };
        if let Some(reason) = damage.await.unwrap_or_else(|error| Some(message(&error))) {
            return Err(BackupError::Damaged(self.file.clone(), reason).into());
        }
        let newer = crate::newer_migration(&for_migrations(&self.pool), Sessions::Own).await;
        if let Some(migration) = newer.map_err(|error| MoveError::Source(error.to_string()))? {
            let database = self.file.display().to_string();
            return Err(MoveError::NewerRelease { database, migration });
        }
        let unknown = table::find_unknown(&table::read(&self.pool).await?, tables);
        unknown.map_or(Ok(()), |unknown| Err(MoveError::NotInSchema(unknown)))
    }

    /// Fails unless the source then has each of these tables.
    pub(super) async fn migrate_to(&self, tables: &[Table]) -> Result<(), MoveError> {
        migrate(&self.pool).await?;
        let altered = table::find_altered(&table::read(&self.pool).await?, tables);
        altered.map_or(Ok(()), |table| Err(MoveError::AlteredTable(table)))
    }

    pub(super) async fn now_ms(&self) -> Result<i64, MoveError> {
        self.number("SELECT CAST(unixepoch('subsec') * 1000 AS INTEGER)").await
    }

    /// A key gets its expiry once no worker will look at it again.
    pub(super) async fn has_unsettled_keys(&self) -> Result<bool, MoveError> {
        let sql = "SELECT EXISTS (SELECT 1 FROM idempotency_key WHERE expires_at_ms IS NULL)";
        Ok(self.number(sql).await? == 1)
    }

    pub(super) async fn count(&self, table: &Table) -> Result<usize, MoveError> {
        let count = self.number(&format!("SELECT count(*) FROM {}", table.name)).await?;
        Ok(count.try_into().unwrap_or_default())
    }

    /// The last id that each table with `AUTOINCREMENT` has given out. Its row may be deleted.
    pub(super) async fn last_ids(&self) -> Result<Vec<(String, i64)>, MoveError> {
        let sql = "SELECT name, max(seq) FROM sqlite_sequence WHERE seq > 0 GROUP BY name";
        sqlx::query_as(sql).fetch_all(&self.pool).await.map_err(MoveError::of_source)
    }

    /// The stream occupies the connection.
    pub(super) fn rows(
        &self,
        table: &Table,
        order: &str,
    ) -> impl Stream<Item = Result<PackedRow, MoveError>> + Unpin {
        let select = sqlx::query(AssertSqlSafe(packed_row::select_sql(table, order)));
        select.fetch(&self.pool).map_ok(PackedRow).map_err(MoveError::of_source)
    }

    /// Names a row by a condition that the operator can paste into `sqlite3`.
    pub(super) async fn describe_row(&self, table: &Table, rowid: i64) -> String {
        let parts = table.key().map(|it| format!("'{} = ' || quote({})", it.name, it.quoted()));
        let key = Vec::from_iter(parts).join(" || ' AND ' || ");
        let sql = format!("SELECT {key} FROM {} WHERE rowid = {rowid}", table.name);
        let condition = sqlx::query_scalar(AssertSqlSafe(sql)).fetch_one(&self.pool).await;
        // The key itself may be no valid text.
        let condition: String = condition.unwrap_or_else(|_| format!("rowid = {rowid}"));
        format!("the row of {} where {condition}", table.name)
    }

    async fn number(&self, sql: &str) -> Result<i64, MoveError> {
        let number = sqlx::query_scalar(AssertSqlSafe(sql)).fetch_one(&self.pool);
        number.await.map_err(MoveError::of_source)
    }
}

/// Returns a pool that never replaces its one connection. Migrations need a pool.
pub(super) fn open_once(options: SqliteConnectOptions) -> SqlitePool {
    let pool = SqlitePoolOptions::new().max_connections(1).idle_timeout(None).max_lifetime(None);
    pool.connect_lazy_with(options.disable_statement_logging())
}

pub(super) async fn migrate(pool: &SqlitePool) -> Result<(), MoveError> {
    let migrated = Box::pin(crate::up(&for_migrations(pool), Sessions::Own)).await;
    migrated.map_err(|error| MoveError::Source(error.to_string()))
}

fn for_migrations(pool: &SqlitePool) -> DatabaseConnection {
    SqlxSqliteConnector::from_sqlx_sqlite_pool(pool.clone())
}
