//! The one connection that writes to a SQLite file.
//!
//! Each command to SQLite goes to a thread of its own, and the pool of sqlx pings a connection
//! after each use. That takes longer than many statements. So this connection stays open, and the
//! statements of a batch go to it in one command.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use futures_util::TryStreamExt as _;
use migration::connect::{FileIdentity, identity, sqlite_file};
use sea_orm::sea_query::Values;
use sea_orm::sqlx::{
    self, AssertSqlSafe, ConnectOptions as _, Connection as _, Either, Executor as _,
    SqliteConnection, SqlitePool,
};
use sea_orm::{DbErr, RuntimeErr, Statement};
use sea_query_sqlx::SqlxValues;
use tokio::sync::{Mutex, OwnedMutexGuard};
use tokio::time::{Instant, sleep, timeout};

use super::batch::SEPARATOR;
use super::session::StatementOutput;

/// A checkpoint that truncates holds the write lock while it waits for readers, and a backup reads
/// for minutes. So each try is this short, and twice as long a pause follows.
const CHECKPOINT_WAIT: Duration = Duration::from_millis(100);

/// In a transaction, SQLite copies each page that a statement changes to a journal. For a batch of
/// bookings, that journal would move to a temporary file. Only this connection keeps it in memory,
/// because a migration may change the whole database.
///
/// The digests of keys are random, so each claim needs another page of their index. The cache, in
/// KiB, holds that index for 300,000 keys.
const PRAGMAS: [(&str, &str); 2] = [("temp_store", "MEMORY"), ("cache_size", "-16384")];

#[derive(Debug)]
pub(super) struct SqliteWriter {
    file: PathBuf,
    /// Knows how to open a connection.
    pool: SqlitePool,
    acquire_timeout: Duration,
    /// `None` after an error, which may have left a transaction open. A connection that is closed
    /// rolls back.
    connection: Arc<Mutex<Option<OpenConnection>>>,
}

#[derive(Debug)]
struct OpenConnection {
    connection: SqliteConnection,
    /// The file of this name before the connection was opened. Somebody may put another one in its
    /// place.
    file: Option<FileIdentity>,
}

/// The right to write. While one exists, nobody else of this process writes.
#[derive(Debug)]
pub(super) struct WriterGuard {
    connection: OwnedMutexGuard<Option<OpenConnection>>,
    in_transaction: bool,
}

impl SqliteWriter {
    /// Opens no connection yet. The first write opens one with the options of `pool`, and writes
    /// fail once that pool is closed.
    pub(super) fn new(url: &str, pool: &SqlitePool, acquire_timeout: Duration) -> Self {
        Self {
            file: sqlite_file(url).unwrap_or_default(),
            pool: pool.clone(),
            acquire_timeout,
            connection: Arc::default(),
        }
    }

    pub(super) async fn lock(&self) -> Result<WriterGuard, DbErr> {
        let guard = timeout(self.acquire_timeout, self.wait_for_lock())
            .await
            .unwrap_or(Err(sqlx::Error::PoolTimedOut));
        guard.map_err(|error| to_db_error(DbErr::Conn, error))
    }

    async fn wait_for_lock(&self) -> Result<WriterGuard, sqlx::Error> {
        let mut connection = Arc::clone(&self.connection).lock_owned().await;
        if self.pool.is_closed() {
            return Err(sqlx::Error::PoolClosed);
        }
        let file = identity(&self.file);
        if connection.as_ref().is_some_and(|open| open.file != file) {
            tracing::warn!(
                "the file of the database was moved or replaced; this process goes on with the one \
                 that is there now"
            );
        }
        if connection.as_ref().is_none_or(|open| file.is_none() || open.file != file) {
            *connection = None;
            let options = (*self.pool.connect_options()).clone();
            let options = PRAGMAS.iter().fold(options, |all, (name, to)| all.pragma(*name, *to));
            *connection = Some(OpenConnection { connection: options.connect().await?, file });
        }
        Ok(WriterGuard { connection, in_transaction: false })
    }

    /// Like [`super::Database::checkpoint`]. It uses the connection that writes, as SQLite's own
    /// checkpoints do: if somebody has deleted the log, a new connection would not find its pages.
    pub(super) async fn checkpoint(&self) -> Result<(), DbErr> {
        let passive = "PRAGMA wal_checkpoint(PASSIVE)".into();
        self.lock().await?.send(passive, Values(Vec::new())).await.map(drop)
    }

    /// Like [`super::Database::truncate_wal`].
    pub(super) async fn truncate_wal(&self) -> Result<bool, DbErr> {
        let truncate = async {
            let options = (*self.pool.connect_options()).clone().busy_timeout(CHECKPOINT_WAIT);
            let mut connection = options.connect().await?;
            let deadline = Instant::now() + self.acquire_timeout;
            loop {
                // This copies most of the log without the write lock.
                connection.execute("PRAGMA wal_checkpoint(PASSIVE)").await?;
                let truncate = sqlx::query_scalar("PRAGMA wal_checkpoint(TRUNCATE)");
                let is_blocked: bool = truncate.fetch_one(&mut connection).await?;
                if !is_blocked || Instant::now() >= deadline {
                    connection.close().await?;
                    return Ok(!is_blocked);
                }
                sleep(CHECKPOINT_WAIT * 2).await;
            }
        };
        truncate.await.map_err(|error| to_db_error(DbErr::Query, error))
    }

    /// Like [`super::Database::connections`].
    pub(super) fn connections(&self) -> (u32, usize) {
        self.connection
            .try_lock()
            .map_or((1, 0), |idle| (idle.is_some().into(), idle.is_some().into()))
    }

    /// Closes the connection once its statement has ended. Close the pool before.
    pub(super) async fn close(&self) {
        if let Some(open) = self.connection.lock().await.take() {
            // The process is about to end, so nobody could act on an error.
            let _ = open.connection.close().await;
        }
    }
}

impl WriterGuard {
    pub(super) async fn begin(&mut self) -> Result<(), DbErr> {
        self.in_transaction = true;
        self.send("BEGIN IMMEDIATE".into(), Values(Vec::new())).await.map(|_| ())
    }

    /// `how`: `COMMIT` or `ROLLBACK`.
    pub(super) async fn end(mut self, how: &str) -> Result<(), DbErr> {
        self.send(how.into(), Values(Vec::new())).await?;
        self.in_transaction = false;
        Ok(())
    }

    /// Runs a statement.
    pub(super) async fn run(&mut self, statement: &Statement) -> Result<StatementOutput, DbErr> {
        let values = statement.values.clone().unwrap_or_else(|| Values(Vec::new()));
        Ok(self.send(statement.sql.clone(), values).await?.into_iter().next().unwrap_or_default())
    }

    /// Runs statements in one command and, unless a transaction is open, commits them together.
    /// Their values have no numbers.
    pub(super) async fn run_together(
        &mut self,
        statements: Vec<Statement>,
    ) -> Result<Vec<StatementOutput>, DbErr> {
        let (texts, values): (Vec<_>, Vec<_>) =
            statements.into_iter().map(|Statement { sql, values, .. }| (sql, values)).unzip();
        let text = texts.join(&SEPARATOR.to_string());
        let values = Values(values.into_iter().flatten().flat_map(|values| values.0).collect());
        if self.in_transaction || !text.contains(SEPARATOR) {
            return self.send(text, values).await;
        }
        let mut answers = self.send(format!("BEGIN IMMEDIATE;{text};COMMIT"), values).await?;
        answers.remove(0);
        Ok(answers)
    }

    async fn send(&mut self, text: String, values: Values) -> Result<Vec<StatementOutput>, DbErr> {
        let count = text.matches(SEPARATOR).count() + 1;
        // If this future is dropped, so is the connection.
        let Some(mut open) = self.connection.take() else {
            return Err(DbErr::Custom("the transaction has failed".into()));
        };
        let mut answers = Vec::new();
        let mut answer = StatementOutput::default();
        let mut parts =
            open.connection.fetch_many(sqlx::query_with(AssertSqlSafe(text), SqlxValues(values)));
        loop {
            match parts.try_next().await {
                Ok(Some(Either::Right(row))) => answer.rows.push(row.into()),
                Ok(Some(Either::Left(done))) => answers.push(StatementOutput {
                    changed: done.rows_affected(),
                    ..std::mem::take(&mut answer)
                }),
                Ok(None) => break,
                Err(error) => {
                    drop(parts);
                    // Only then can the next connection write.
                    let _ = open.connection.close().await;
                    return Err(to_db_error(DbErr::Query, error));
                }
            }
        }
        drop(parts);
        // The thread of the connection may have died. Then it is unknown what was committed.
        if answers.len() < count {
            return Err(to_db_error(DbErr::Query, sqlx::Error::WorkerCrashed));
        }
        *self.connection = Some(open);
        Ok(answers)
    }
}

impl Drop for WriterGuard {
    fn drop(&mut self) {
        if self.in_transaction {
            self.connection.take();
        }
    }
}

fn to_db_error(kind: fn(RuntimeErr) -> DbErr, error: sqlx::Error) -> DbErr {
    kind(RuntimeErr::SqlxError(error.into()))
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use sea_orm::sea_query::Values;

    use super::SqliteWriter;
    use crate::database::sql::Sql;
    use crate::database::{Database, DatabaseSettings};

    async fn database(folder: &tempfile::TempDir, acquire_timeout: Duration) -> Database {
        let url = format!("sqlite://{}?mode=rwc", folder.path().join("test.db").display());
        let db =
            Database::connect(&DatabaseSettings { url, pool: 1, acquire_timeout }).await.unwrap();
        db.migrate().await.unwrap();
        db
    }

    fn insert() -> Sql {
        Sql::new(
            "insert",
            "INSERT INTO job_run (job, last_success_ms, worker) VALUES ('a', 1, 'w')",
        )
    }

    #[tokio::test]
    async fn a_dropped_transaction_stores_nothing_and_holds_up_nobody() {
        let folder = tempfile::tempdir().unwrap();
        let db = database(&folder, Duration::from_secs(10)).await;
        let tx = db.begin().await.unwrap();
        assert_eq!(tx.execute(&insert(), vec![]).await.unwrap(), 1);
        drop(tx);
        assert_eq!(db.execute(&insert(), vec![]).await.unwrap(), 1);
    }

    #[tokio::test]
    async fn nobody_waits_for_the_writer_for_ever_or_writes_after_the_end() {
        let folder = tempfile::tempdir().unwrap();
        let db = database(&folder, Duration::from_millis(300)).await;
        let tx = db.begin().await.unwrap();
        assert!(db.execute(&insert(), vec![]).await.is_err());
        drop(tx);
        db.clone().close().await;
        assert!(db.execute(&insert(), vec![]).await.is_err());
    }

    #[tokio::test]
    async fn a_failed_batch_leaves_no_transaction_open() {
        let folder = tempfile::tempdir().unwrap();
        let db = database(&folder, Duration::from_secs(10)).await;
        let writer = SqliteWriter::new(
            &db.0.url,
            db.0.pool.get_sqlite_connection_pool(),
            Duration::from_secs(10),
        );
        let twice = vec![insert().with_values(db.backend(), vec![]); 2];
        assert!(writer.lock().await.unwrap().run_together(twice.clone()).await.is_err());
        assert_eq!(writer.lock().await.unwrap().run(&twice[0]).await.unwrap().changed, 1);
    }

    /// Otherwise a `COMMIT` that was never answered would count.
    #[tokio::test]
    async fn a_missing_answer_is_an_error() {
        let folder = tempfile::tempdir().unwrap();
        let db = database(&folder, Duration::from_secs(10)).await;
        let writer = SqliteWriter::new(
            &db.0.url,
            db.0.pool.get_sqlite_connection_pool(),
            Duration::from_secs(10),
        );
        for (text, is_whole) in
            [("SELECT 1; SELECT 2", true), ("SELECT 1; -- nothing follows", false)]
        {
            assert_eq!(
                writer.lock().await.unwrap().send(text.into(), Values(Vec::new())).await.is_ok(),
                is_whole,
                "{text}"
            );
        }
    }
}
