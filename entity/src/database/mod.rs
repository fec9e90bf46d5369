//! The connection pools. Every SQL statement of the service is sent from here.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use migration::locks::LockWait;
use migration::session::Sessions;
use sea_orm::sea_query::{Expr, ExprTrait as _, IntoColumnRef, SelectStatement};
use sea_orm::{
    ConnectionTrait as _, DatabaseBackend, DatabaseConnection, DbErr, FromQueryResult, QueryResult,
    Statement, StatementBuilder, Value,
};

use crate::crash_point::{self, Moment};

pub(crate) mod batch;
pub(crate) mod cleanup;
mod error;
pub(crate) mod group_commit;
mod idle;
mod inline;
mod liveness;
mod open;
mod outdated;
#[cfg(test)]
mod query_plans;
pub(crate) mod scan;
mod session;
#[cfg(test)]
pub(crate) mod snapshot;
pub(crate) mod sql;
#[cfg(test)]
mod stale_plans;
pub mod statistics;
mod transaction;
mod writer;

pub use error::StoreError;
pub use migration::MigrateError;
pub use migration::connect::ConnectError;
pub use scan::ScanQueue;

use batch::{Batch, BatchSql, WriteBatches};
use outdated::{LostSessionTracker, SessionState};
use session::{PostgresServer, StatementOutput};
use sql::Sql;
use statistics::Statistics;
pub(crate) use transaction::Transaction;
use writer::{SqliteWriter, WriterGuard};

/// Longest wait for the connections to PostgreSQL to close.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(4);

/// How to reach the database.
#[derive(Debug, Clone)]
pub struct DatabaseSettings {
    /// `sqlite://FILE?mode=rwc` or `postgres://USER@HOST/NAME`.
    pub url: String,
    /// Connections at most. On SQLite these only read, and one more writes.
    pub pool: u32,
    /// How long to wait for a connection, and on SQLite for the write lock of another process.
    pub acquire_timeout: Duration,
}

/// The database. Clones share its connections.
///
/// On SQLite a single connection writes, so our own writers queue up instead of failing with
/// "database is locked". `busy_timeout` waits for other processes.
#[derive(Debug, Clone)]
pub struct Database(Arc<DatabaseInner>);

/// How PostgreSQL chooses an index.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Planning {
    Statistics,
    /// It reads each `ORDER BY` from the index that has this order. Use it to take the first rows
    /// of a backlog. After a quiet time PostgreSQL expects almost none, so it may read all of them
    /// by any index, and sort them.
    ///
    /// It costs two more round trips, because the settings last for one transaction. For a whole
    /// session they would make other statements read a table to avoid a small sort.
    IndexOrder,
    /// Like [`Planning::IndexOrder`], but a statement whose values are all integers takes one round
    /// trip. It is sent as text, in one message with the settings, and PostgreSQL runs such a
    /// message as one transaction. The server plans it anew each time.
    ///
    /// The rows come back as text too. They must have no `bytea`, because sqlx reads only one of
    /// the formats that the server's `bytea_output` can select.
    IndexOrderUnprepared,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Access {
    Read,
    Write,
}

#[derive(Debug)]
struct DatabaseInner {
    url: String,
    /// On SQLite it only reads.
    pool: DatabaseConnection,
    backend: Backend,
    statistics: Statistics,
    sessions: Sessions,
    acquire_timeout: Duration,
    /// The permits for reads that may pass over a whole table.
    scans: scan::ScanPermits,
    /// See [`Database::take_write_failure`].
    has_write_failed: AtomicBool,
}

/// Sends the statements that the pool does not.
#[derive(Debug)]
enum Backend {
    Postgres(Arc<PostgresServer>),
    Sqlite(SqliteWriter),
}

impl Database {
    /// Opens the pool.
    ///
    /// # Errors
    /// [`ConnectError`]; no connection stays open.
    pub async fn connect(settings: &DatabaseSettings) -> Result<Self, ConnectError> {
        let outdated = LostSessionTracker::default();
        let pool = open::pool(settings, &outdated).await?;
        let backend = if pool.get_database_backend() == DatabaseBackend::Postgres {
            Backend::Postgres(PostgresServer::new(
                &settings.url,
                pool.get_postgres_connection_pool().clone(),
                outdated,
            ))
        } else {
            Backend::Sqlite(SqliteWriter::new(
                &settings.url,
                pool.get_sqlite_connection_pool(),
                settings.acquire_timeout,
            ))
        };
        let inner = DatabaseInner {
            url: settings.url.clone(),
            pool,
            backend,
            statistics: Statistics::default(),
            sessions: Sessions::of(&settings.url),
            acquire_timeout: settings.acquire_timeout,
            scans: scan::ScanPermits::of(settings.pool),
            has_write_failed: AtomicBool::new(false),
        };
        Ok(Self(Arc::new(inner)))
    }

    /// Brings the schema up to date. Several processes may do this at the same time.
    ///
    /// # Errors
    /// [`MigrateError`]; the schema is as it was before.
    pub async fn migrate(&self) -> Result<(), MigrateError> {
        migration::up(&self.0.pool, self.0.sessions).await
    }

    /// Like [`Database::migrate`], with a limit for the wait behind locks.
    pub async fn migrate_within(&self, wait: LockWait) -> Result<(), Box<dyn std::error::Error>> {
        migration::up_within(&self.0.pool, self.0.sessions, wait).await
    }

    pub async fn pending_migrations(&self) -> migration::PendingMigrations {
        migration::PendingMigrations::of(&self.0.pool, self.0.sessions).await
    }

    /// The roles of others that could make themselves a token.
    pub async fn other_token_writers(&self) -> Result<Vec<String>, StoreError> {
        Ok(migration::other_writers::find(&self.0.pool, self.0.sessions).await?)
    }

    /// Names this database in a message, without its password.
    pub fn location(&self) -> String {
        migration::database_location(&self.0.url)
    }

    /// Says who keeps a lock that stops writers, if somebody does.
    pub async fn find_lock_holder(&self) -> Option<String> {
        migration::locks::find_holder(&self.0.url).await
    }

    /// Builds what [`Database::migrate`] leaves out because it would stop bookings. This may take
    /// long, and nothing has to wait for it. It tries until it succeeds, with growing pauses,
    /// because each try may read a whole table.
    pub async fn build_indexes(self) {
        let mut pause = Duration::from_secs(5);
        while let Err(error) = migration::late_indexes::build(&self.0.pool, self.0.sessions).await {
            tracing::warn!(next_try_in_s = pause.as_secs(), "{error}");
            tokio::time::sleep(pause).await;
            pause = (pause * 4).min(Duration::from_secs(3600));
        }
    }

    /// Says why the database does not answer, if that can be found out. The pool itself only says
    /// that it waited in vain.
    pub async fn find_fault(&self) -> Option<String> {
        migration::start::find_blocker(&self.0.url).await
    }

    /// Number of SQL statements sent so far. The begin and end of a transaction do not count, nor
    /// do statements that no request waits for. Tests compare it: the number of statements per
    /// request is a guarantee.
    pub fn statements(&self) -> u64 {
        self.0.statistics.statements.get()
    }

    /// Counters and histograms of this process. Clones share them.
    pub fn statistics(&self) -> &Statistics {
        &self.0.statistics
    }

    /// Open connections, and how many of them are idle.
    pub fn connections(&self) -> (u32, usize) {
        match &self.0.backend {
            Backend::Postgres(server) => {
                let pool = self.0.pool.get_postgres_connection_pool();
                (pool.size(), pool.num_idle() + server.idle_connections())
            }
            Backend::Sqlite(writer) => {
                let pool = self.0.pool.get_sqlite_connection_pool();
                let (open, idle) = writer.connections();
                (pool.size() + open, pool.num_idle() + idle)
            }
        }
    }

    /// Copies SQLite's write-ahead log into the file, as far as readers allow, and waits for no
    /// other process. SQLite itself does that only after 4 MiB, which a quiet service may not write
    /// for weeks. On PostgreSQL it does nothing.
    ///
    /// # Errors
    /// [`StoreError`]: the log still has every commit.
    pub async fn checkpoint(&self) -> Result<(), StoreError> {
        match &self.0.backend {
            Backend::Postgres(_) => Ok(()),
            Backend::Sqlite(writer) => Ok(writer.checkpoint().await?),
        }
    }

    /// Copies SQLite's write-ahead log into the file and empties it, so that neither keeps an
    /// earlier state of a row. Returns false if other connections still need the log after
    /// `acquire_timeout`. On PostgreSQL it does nothing.
    pub async fn truncate_wal(&self) -> Result<bool, StoreError> {
        match &self.0.backend {
            Backend::Postgres(_) => Ok(true),
            Backend::Sqlite(writer) => Ok(writer.truncate_wal().await?),
        }
    }

    /// Closes the pools. Statements in progress are finished first.
    pub async fn close(self) {
        // The process is about to end, so nobody could act on an error.
        let close = self.0.pool.close_by_ref();
        match &self.0.backend {
            Backend::Postgres(server) => {
                server.close();
                // A connection may never answer.
                let _ = tokio::time::timeout(CLOSE_TIMEOUT, close).await;
            }
            Backend::Sqlite(writer) => {
                let _ = close.await;
                // The last connection needs its time to put the write-ahead log into the file.
                writer.close().await;
            }
        }
    }

    /// Returns whether a write of this process has failed since the last call.
    pub fn take_write_failure(&self) -> bool {
        self.0.has_write_failed.swap(false, Ordering::Relaxed)
    }

    fn note_write_failure(&self) {
        self.0.has_write_failed.store(true, Ordering::Relaxed);
    }

    /// How long a caller waits for the database.
    pub(super) fn acquire_timeout(&self) -> Duration {
        self.0.acquire_timeout
    }

    pub(crate) fn backend(&self) -> DatabaseBackend {
        self.0.pool.get_database_backend()
    }

    pub(crate) fn is_postgres(&self) -> bool {
        self.backend() == DatabaseBackend::Postgres
    }

    /// The database's clock, in milliseconds since the Unix epoch.
    pub(crate) fn now(&self) -> Expr {
        Expr::cust(sql::now(self.backend()))
    }

    /// `ms` milliseconds before the database's clock.
    pub(crate) fn ago(&self, ms: i64) -> Expr {
        self.now().sub(ms)
    }

    /// A text column that compares and sorts by its bytes, as SQLite does anyway. PostgreSQL's own
    /// rules change with the operating system.
    pub(crate) fn bytewise(&self, column: impl IntoColumnRef) -> Expr {
        let column = Expr::col(column);
        if self.is_postgres() { Expr::cust_with_expr("$1 COLLATE \"C\"", column) } else { column }
    }

    pub(crate) async fn read(
        &self,
        sql: &Sql,
        values: Vec<Value>,
    ) -> Result<Vec<QueryResult>, StoreError> {
        self.query(
            sql.name,
            sql.planning,
            Access::Read,
            &self.count_statement(sql.with_values(self.backend(), values)),
        )
        .await
    }

    pub(crate) async fn read_batch<const N: usize>(
        &self,
        sql: &BatchSql<N>,
        rows: Vec<[Value; N]>,
    ) -> Result<Vec<QueryResult>, StoreError> {
        self.query(
            sql.name(),
            Planning::Statistics,
            Access::Read,
            &self.count_statement(sql.with_rows(self.backend(), rows)),
        )
        .await
    }

    /// Runs a query that sea-orm built for this call.
    pub(crate) async fn select(
        &self,
        name: &str,
        query: &SelectStatement,
    ) -> Result<Vec<QueryResult>, StoreError> {
        self.select_with(Planning::Statistics, name, query).await
    }

    pub(crate) async fn select_with(
        &self,
        planning: Planning,
        name: &str,
        query: &SelectStatement,
    ) -> Result<Vec<QueryResult>, StoreError> {
        let statement = self.count_statement(self.backend().build(query));
        self.query(name, planning, Access::Read, &statement).await
    }

    /// Like [`Database::select`], with each row read into a `T`.
    pub(crate) async fn select_as<T: FromQueryResult>(
        &self,
        name: &str,
        query: &SelectStatement,
    ) -> Result<Vec<T>, StoreError> {
        Ok(self
            .select(name, query)
            .await?
            .iter()
            .map(|row| T::from_query_result(row, ""))
            .collect::<Result<_, _>>()?)
    }

    /// Reads all rows, not just the first: SQLite returns the row of a `RETURNING` before it
    /// commits, and only the end tells whether it did.
    pub(crate) async fn write(
        &self,
        sql: &Sql,
        values: Vec<Value>,
    ) -> Result<Vec<QueryResult>, StoreError> {
        self.query(
            sql.name,
            sql.planning,
            Access::Write,
            &self.count_statement(sql.with_values(self.backend(), values)),
        )
        .await
    }

    /// Returns the number of rows that changed.
    pub(crate) async fn execute(&self, sql: &Sql, values: Vec<Value>) -> Result<u64, StoreError> {
        self.execute_statement(
            sql.name,
            sql.planning,
            &self.count_statement(sql.with_values(self.backend(), values)),
        )
        .await
    }

    /// Runs a statement that sea-orm built and that no request waits for. It is not counted.
    pub(crate) async fn execute_uncounted(
        &self,
        name: &str,
        statement: &impl StatementBuilder,
    ) -> Result<u64, StoreError> {
        self.execute_statement(name, Planning::Statistics, &self.backend().build(statement)).await
    }

    /// Like [`Database::execute_uncounted`], with each row of its `RETURNING` read into a `T`.
    pub(crate) async fn execute_returning<T: FromQueryResult>(
        &self,
        name: &str,
        statement: &impl StatementBuilder,
    ) -> Result<Vec<T>, StoreError> {
        let rows = self
            .query(name, Planning::Statistics, Access::Write, &self.backend().build(statement))
            .await?;
        Ok(rows.iter().map(|row| T::from_query_result(row, "")).collect::<Result<_, _>>()?)
    }

    /// Reads rows that no request waits for. It is not counted.
    pub(crate) async fn select_uncounted<T: FromQueryResult>(
        &self,
        name: &str,
        statement: &impl StatementBuilder,
    ) -> Result<Vec<T>, StoreError> {
        let rows = self
            .query(name, Planning::Statistics, Access::Read, &self.backend().build(statement))
            .await?;
        Ok(rows.iter().map(|row| T::from_query_result(row, "")).collect::<Result<_, _>>()?)
    }

    /// Writes a batch that no request waits for. It is not counted.
    pub(crate) async fn write_batch_uncounted<const N: usize>(
        &self,
        sql: &BatchSql<N>,
        rows: Vec<[Value; N]>,
    ) -> Result<(), StoreError> {
        self.send_batches(vec![sql.batch(self.backend(), rows)]).await.map(|_| ())
    }

    /// Begins a transaction. On SQLite it takes the write lock immediately: a transaction that
    /// reads first and writes later fails if another writer came in between.
    pub(crate) async fn begin(&self) -> Result<Transaction<'_>, StoreError> {
        let inner = match &self.0.backend {
            Backend::Postgres(server) => {
                let mut session = server.session().await?;
                session.begin(&open::transaction_setup_sql(self.0.sessions)).await?;
                transaction::TransactionConnection::Postgres(session.into())
            }
            Backend::Sqlite(writer) => {
                let mut guard = writer.lock().await?;
                guard.begin().await?;
                transaction::TransactionConnection::Sqlite(guard.into())
            }
        };
        Ok(Transaction { database: self, inner })
    }

    fn count_statement(&self, statement: Statement) -> Statement {
        self.0.statistics.statements.inc();
        statement
    }

    async fn query(
        &self,
        name: &str,
        planning: Planning,
        access: Access,
        statement: &Statement,
    ) -> Result<Vec<QueryResult>, StoreError> {
        self.send_with_retry(name, access, || async {
            match (&self.0.backend, access) {
                (Backend::Postgres(server), _) => {
                    Ok(self.run_on_postgres(server, planning, statement).await?.rows)
                }
                (Backend::Sqlite(_), Access::Read) => {
                    self.0.pool.query_all_raw(statement.clone()).await
                }
                (Backend::Sqlite(writer), Access::Write) => {
                    Ok(writer.lock().await?.run(statement).await?.rows)
                }
            }
        })
        .await
    }

    async fn execute_statement(
        &self,
        name: &str,
        planning: Planning,
        statement: &Statement,
    ) -> Result<u64, StoreError> {
        self.send_with_retry(name, Access::Write, || async {
            match &self.0.backend {
                Backend::Postgres(server) => {
                    Ok(self.run_on_postgres(server, planning, statement).await?.changed)
                }
                Backend::Sqlite(writer) => Ok(writer.lock().await?.run(statement).await?.changed),
            }
        })
        .await
    }

    async fn send_batches(&self, batches: Vec<Batch>) -> Result<Vec<Vec<QueryResult>>, StoreError> {
        let Backend::Sqlite(writer) = &self.0.backend else {
            let mut rows = Vec::new();
            for batch in batches {
                rows.push(
                    self.query(batch.name, batch.planning, Access::Write, &batch.statement).await?,
                );
            }
            return Ok(rows);
        };
        let began = Instant::now();
        let done = async { write_sqlite_batches(&mut writer.lock().await?, batches).await }.await;
        self.0.statistics.statement_seconds.observe(began.elapsed().as_secs_f64());
        Ok(done.inspect_err(|_| self.note_write_failure())?)
    }

    async fn run_on_postgres(
        &self,
        server: &Arc<PostgresServer>,
        planning: Planning,
        statement: &Statement,
    ) -> Result<StatementOutput, DbErr> {
        let mut session = server.session().await?;
        let mut setup = open::transaction_setup_sql(self.0.sessions);
        if planning != Planning::Statistics {
            setup.push_str(open::INDEX_ORDER_SQL);
        }
        if planning == Planning::IndexOrderUnprepared
            && let Some(text) = inline::with_integers(statement)
        {
            return session.run_unprepared(&(setup + &text)).await;
        }
        if setup.is_empty() {
            return session.run(statement).await;
        }
        session.begin(&setup).await?;
        let answer = session.run(statement).await?;
        session.end("COMMIT").await?;
        Ok(answer)
    }

    /// Sends a statement again if it certainly had no effect: a read whose connection was lost, or
    /// a write that a read-only session refused. After a failover the address may lead to the new
    /// primary, while old sessions still lead to the old one. Callers need not notice.
    async fn send_with_retry<T, F>(
        &self,
        name: &str,
        access: Access,
        statement: impl Fn() -> F,
    ) -> Result<T, StoreError>
    where
        F: Future<Output = Result<T, DbErr>>,
    {
        let names = [name];
        // On the heap, because a request copies its future several times, with those of all
        // statements that it might send.
        let send = || Box::pin(with_crash_points(&names, statement()));
        let began = Instant::now();
        let done = send().await;
        self.0.statistics.statement_seconds.observe(began.elapsed().as_secs_f64());
        if done.is_err() && access == Access::Write {
            self.note_write_failure();
        }
        match done.as_ref().map_err(SessionState::from_error) {
            Err(SessionState::ReadOnly) => Ok(send().await?),
            Err(SessionState::Lost) if access == Access::Read => Ok(send().await?),
            _ => Ok(done?),
        }
    }
}

impl WriteBatches for Database {
    fn backend(&self) -> DatabaseBackend {
        Self::backend(self)
    }

    async fn write_batches(
        &self,
        batches: Vec<Batch>,
    ) -> Result<Vec<Vec<QueryResult>>, StoreError> {
        self.0.statistics.statements.inc_by(batches.len() as u64);
        self.send_batches(batches).await
    }
}

/// Every statement passes here, so every statement has a crash point before it is sent and one
/// after it is acknowledged.
async fn with_crash_points<T>(
    names: &[&str],
    statement: impl Future<Output = Result<T, DbErr>>,
) -> Result<T, DbErr> {
    names.iter().for_each(|name| crash_point::reach(name, Moment::Before));
    let done = statement.await?;
    names.iter().for_each(|name| crash_point::reach(name, Moment::After));
    Ok(done)
}

/// Runs batches on SQLite in one command.
async fn write_sqlite_batches(
    guard: &mut WriterGuard,
    batches: Vec<Batch>,
) -> Result<Vec<Vec<QueryResult>>, DbErr> {
    let (names, statements): (Vec<_>, Vec<_>) =
        batches.into_iter().map(|Batch { name, statement, .. }| (name, statement)).unzip();
    let answers = with_crash_points(&names, guard.run_together(statements)).await?;
    Ok(answers.into_iter().map(|answer| answer.rows).collect())
}
