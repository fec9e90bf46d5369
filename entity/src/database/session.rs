//! A connection to PostgreSQL that nobody waits on for ever.
//!
//! A firewall, an address translator or a failover can forget an open connection without a word. Then nothing arrives any more, not even an
//! error, and the operating system may need a quarter of an hour to notice. sqlx cannot set a keepalive, and a proxy in between would answer it.
//! So whoever waits too long asks the server over a new connection whether it still works on the statement. If it does not, the response is lost.
//!
//! A connection whose response nobody awaits is closed at once: it never returns to the pool, and nothing waits for its end. So unlike those of
//! sqlx, these futures may be dropped at any time.

use std::sync::Arc;
use std::time::Duration;

use futures_util::TryStreamExt as _;
use sea_orm::sea_query::Values;
use sea_orm::sqlx::{
    self, AssertSqlSafe, ConnectOptions as _, Connection as _, Either, Execute, Executor as _, IntoArguments, PgConnection, PgPool,
    Postgres, Row as _,
};
use sea_orm::{DbErr, QueryResult, RuntimeErr, Statement, Value};
use sea_query_sqlx::SqlxValues;
use tokio::sync::Mutex;
use tokio::time::{Instant, sleep, timeout};

use super::batch;
use super::idle::{IdleConnections, PooledConnection};
use super::outdated::Outdated;

/// A connection that does not answer a ping within this time is closed.
pub(super) const PING_TIMEOUT: Duration = Duration::from_secs(2);

/// After this time without a response, the server is probed. It is longer than a batch waits for locks.
const PROBE_DELAY: Duration = Duration::from_secs(2);

/// After so many questions in a row without a clear answer, the connection is given up.
const DOUBTS: u32 = 3;

/// The long statements of the database, by their first characters. A statement that is still running there must be left alone: if its commit waits
/// for a standby, it goes on after we hang up, and one more session for each try would use up `max_connections`.
const LONG_STATEMENTS: &str = "SELECT left(query, 100) FROM pg_stat_activity WHERE datname = current_database() AND state = 'active' \
     AND pid <> pg_backend_pid() AND clock_timestamp() - query_start > interval '1 second'";

/// The server, as all sessions of a pool see it.
#[derive(Debug)]
pub(super) struct Server {
    pool: PgPool,
    idle: IdleConnections,
    outdated: Outdated,
    long_statements: Mutex<Option<LongStatements>>,
}

/// What the server said when it was last asked.
#[derive(Debug)]
struct LongStatements {
    at: Instant,
    texts: Vec<String>,
    /// It answered promptly. Otherwise it or this machine may have too much to do, and then a silent connection proves nothing.
    is_prompt: bool,
}

/// What a statement returned.
#[derive(Debug, Default)]
pub(super) struct Output {
    pub(super) rows: Vec<QueryResult>,
    pub(super) changed: u64,
}

/// A connection for one statement or one transaction.
#[derive(Debug)]
pub(super) struct Session {
    server: Arc<Server>,
    /// `None` after a response was lost.
    connection: Option<PooledConnection>,
    in_transaction: bool,
    /// The last response was an error, perhaps of the connection itself.
    has_failed: bool,
}

/// A connection that owes us a response. Dropping it closes it, without a word to the other side.
struct Busy(Option<PooledConnection>);

impl Drop for Busy {
    fn drop(&mut self) {
        if let Some(connection) = self.0.take() {
            connection.close();
        }
    }
}

impl Server {
    pub(super) fn new(pool: PgPool, outdated: Outdated) -> Arc<Self> {
        Arc::new(Self { pool, idle: IdleConnections::default(), outdated, long_statements: Mutex::default() })
    }

    pub(super) async fn session(self: &Arc<Self>) -> Result<Session, DbErr> {
        self.give_back(self.idle.take_quiet());
        let connection = match self.idle.take(&self.outdated) {
            Ok(connection) => connection,
            Err(_waiting) => {
                let since = Instant::now();
                // On the heap, like the question below, because these futures are large.
                let lent = Box::pin(self.pool.acquire()).await;
                PooledConnection::new(lent.map_err(|error| DbErr::Conn(RuntimeErr::SqlxError(error.into())))?, since)
            }
        };
        Ok(Session { server: Arc::clone(self), connection: Some(connection), in_transaction: false, has_failed: false })
    }

    /// Connections that wait for their next statement, beside those in the pool.
    pub(super) fn idle_connections(&self) -> usize {
        self.idle.len()
    }

    /// From now on every connection goes back to the pool, which is about to close.
    pub(super) fn close(self: &Arc<Self>) {
        self.give_back(self.idle.close());
    }

    fn give_back(self: &Arc<Self>, connections: Vec<PooledConnection>) {
        for connection in connections {
            self.return_to_pool(connection, false);
        }
    }

    /// The pool first pings the connection, and the response may never come.
    fn return_to_pool(self: &Arc<Self>, connection: PooledConnection, in_transaction: bool) {
        let (server, mut busy) = (Arc::clone(self), Busy(Some(connection)));
        tokio::spawn(async move {
            let returned = timeout(PING_TIMEOUT, async {
                if let Some(connection) = busy.0.as_mut().filter(|_| in_transaction)
                    && fetch(&mut connection.inner, sqlx::raw_sql("ROLLBACK")).await.is_err()
                {
                    return;
                }
                if let Some(mut connection) = busy.0.take() {
                    // Not in the documentation of sqlx, but it is what dropping the connection does, without a limit.
                    connection.inner.return_to_pool().await;
                }
            });
            if returned.await.is_err() {
                server.outdated.note_loss();
            }
        });
    }

    /// Returns once a response to this statement can no longer be expected.
    async fn loses(&self, statement: &str) {
        let mut doubts = 0;
        while doubts < DOUBTS {
            sleep(PROBE_DELAY).await;
            doubts = match self.works_on(statement).await {
                Some(true) => 0,
                Some(false) => return,
                None => doubts + 1,
            }
        }
    }

    /// `None`: that cannot be said now.
    async fn works_on(&self, statement: &str) -> Option<bool> {
        // Many statements may wait at once; one of them asks for all.
        let mut asked = self.long_statements.lock().await;
        let said = match asked.take().filter(|said| said.at.elapsed() < PROBE_DELAY / 2) {
            Some(said) => said,
            None => {
                let began = Instant::now();
                let texts = timeout(PROBE_DELAY, Box::pin(self.ask_for_long_statements())).await.ok().and_then(Result::ok);
                let is_prompt = texts.is_some() && began.elapsed() < PROBE_DELAY / 4;
                LongStatements { at: Instant::now(), texts: texts.unwrap_or_default(), is_prompt }
            }
        };
        let LongStatements { texts, is_prompt, .. } = asked.insert(said);
        let works = texts.iter().any(|text| !text.is_empty() && statement.starts_with(text.as_str()));
        (works || *is_prompt).then_some(works)
    }

    /// Opens a connection of its own, because all those of the pool may be waiting.
    async fn ask_for_long_statements(&self) -> Result<Vec<String>, sqlx::Error> {
        let mut connection = self.pool.connect_options().connect().await?;
        // This is not a prepared statement, because a pooler may run each statement in another session.
        let rows = sqlx::raw_sql(LONG_STATEMENTS).fetch_all(&mut connection).await?;
        connection.close().await?;
        rows.iter().map(|row| Ok(row.try_get::<Option<String>, _>(0)?.unwrap_or_default())).collect()
    }
}

impl Session {
    /// Runs a statement.
    pub(super) async fn run(&mut self, statement: &Statement) -> Result<Output, DbErr> {
        let arguments = match statement.values.as_ref().map_or(&[][..], |values| &values.0) {
            arrays @ [Value::Array(..), ..] => batch::encode_arrays(arrays).map_err(|error| DbErr::Custom(error.to_string()))?,
            values => IntoArguments::<Postgres>::into_arguments(SqlxValues(Values(values.to_vec()))),
        };
        self.send(&statement.sql, sqlx::query_with(AssertSqlSafe(statement.sql.as_str()), arguments)).await
    }

    /// Begins a transaction with these settings.
    pub(super) async fn begin(&mut self, settings: &str) -> Result<(), DbErr> {
        self.in_transaction = true;
        let begin = format!("BEGIN; {settings}");
        self.send(&begin, sqlx::raw_sql(AssertSqlSafe(begin.as_str()))).await.map(|_| ())
    }

    /// Ends the transaction. Until this returns, it is unknown whether it was committed.
    pub(super) async fn end(&mut self, how: &'static str) -> Result<(), DbErr> {
        self.send(how, sqlx::raw_sql(how)).await?;
        self.in_transaction = false;
        Ok(())
    }

    async fn send<'q>(&mut self, text: &str, query: impl Execute<'q, Postgres> + 'q) -> Result<Output, DbErr> {
        let mut busy = Busy(self.connection.take());
        let Some(PooledConnection { inner: connection, .. }) = &mut busy.0 else { return Err(lost()) };
        let answer = tokio::select! {
            biased;
            answer = fetch(connection, query) => answer,
            () = self.server.loses(text) => {
                self.server.outdated.note_loss();
                tracing::warn!("a connection to the database is silent, so it is closed");
                return Err(lost());
            }
        };
        self.connection = busy.0.take();
        self.has_failed = answer.is_err();
        answer.map_err(|error| DbErr::Query(RuntimeErr::SqlxError(error.into())))
    }
}

async fn fetch<'q>(connection: &mut PgConnection, query: impl Execute<'q, Postgres> + 'q) -> Result<Output, sqlx::Error> {
    let mut answer = Output::default();
    let mut parts = connection.fetch_many(query);
    while let Some(part) = parts.try_next().await? {
        match part {
            Either::Left(done) => answer.changed += done.rows_affected(),
            Either::Right(row) => answer.rows.push(row.into()),
        }
    }
    Ok(answer)
}

const LOST: &str = "the connection to the database no longer carries anything";

fn lost() -> DbErr {
    DbErr::Custom(LOST.into())
}

/// Whether the response was lost. The statement may have taken effect.
pub(super) fn is_lost(error: &DbErr) -> bool {
    matches!(error, DbErr::Custom(text) if text == LOST)
}

impl Drop for Session {
    fn drop(&mut self) {
        match self.connection.take() {
            Some(connection) if self.in_transaction || self.has_failed => self.server.return_to_pool(connection, self.in_transaction),
            Some(connection) => self.server.give_back(self.server.idle.keep(connection)),
            None => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicUsize, Ordering};

    use sea_orm::DatabaseBackend;
    use sea_orm::sqlx::postgres::PgPoolOptions;

    use super::*;
    use crate::database::idle::PING_IF_IDLE_FOR;

    /// The network may have forgotten it.
    #[tokio::test]
    async fn the_pool_checks_a_connection_that_was_quiet() {
        let (url, checks) = (std::env::var("TEST_DATABASE_URL").expect("a PostgreSQL server"), Arc::new(AtomicUsize::new(0)));
        let counted = Arc::clone(&checks);
        let options = PgPoolOptions::new().max_connections(1).before_acquire(move |_, _| {
            counted.fetch_add(1, Ordering::SeqCst);
            Box::pin(async { Ok(true) })
        });
        let server = Server::new(options.connect(&url).await.unwrap(), Outdated::default());
        let mut seen = Vec::new();
        for pause in [Duration::ZERO, Duration::ZERO, PING_IF_IDLE_FOR] {
            sleep(pause).await;
            server.session().await.unwrap().end("SELECT 1").await.unwrap();
            seen.push(checks.load(Ordering::SeqCst));
        }
        assert_eq!(seen, [1, 1, 2]);
    }

    /// The pool pings a quiet connection. Meanwhile a failover may become known, and the server of before still answers.
    #[tokio::test]
    async fn a_connection_that_was_checked_before_a_loss_is_not_kept() {
        let (url, outdated) = (std::env::var("TEST_DATABASE_URL").expect("a PostgreSQL server"), Outdated::default());
        let meanwhile = outdated.clone();
        let options = PgPoolOptions::new().before_acquire(move |_, _| {
            let meanwhile = meanwhile.clone();
            Box::pin(async move {
                sleep(Duration::from_millis(50)).await;
                meanwhile.note_loss();
                Ok(true)
            })
        });
        let pool = options.connect(&url).await.unwrap();
        let server = Server::new(pool, outdated);
        let process = async || {
            let own = Statement::from_string(DatabaseBackend::Postgres, "SELECT pg_backend_pid() AS pid");
            let answer = server.session().await.unwrap().run(&own).await.unwrap();
            answer.rows[0].try_get::<i32>("", "pid").unwrap()
        };
        assert_ne!(process().await, process().await);
    }
}
