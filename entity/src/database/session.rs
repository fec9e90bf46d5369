//! A connection to PostgreSQL for one statement or one transaction. No statement waits forever: see
//! [`LivenessCheck`].
//!
//! A connection whose response nobody awaits is closed immediately: it never returns to the pool,
//! and nothing waits for its end. So unlike those of sqlx, these futures may be dropped at any
//! time.

use std::io;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use futures_util::TryStreamExt as _;
use migration::connect::without_cached_certificates;
use sea_orm::sea_query::Values;
use sea_orm::sqlx::pool::PoolConnection;
use sea_orm::sqlx::postgres::PgConnectOptions;
use sea_orm::sqlx::{
    self, AssertSqlSafe, Either, Execute, Executor as _, IntoArguments, PgConnection, PgPool,
    Postgres,
};
use sea_orm::{DbErr, QueryResult, RuntimeErr, Statement, Value};
use sea_query_sqlx::SqlxValues;
use tokio::time::{Instant, timeout};

use super::batch;
use super::idle::{IdleConnections, PooledConnection};
use super::liveness::LivenessCheck;
use super::outdated::{LostSessionTracker, SessionState};

/// A connection that does not answer a ping within this time is closed.
pub(super) const PING_TIMEOUT: Duration = Duration::from_secs(2);

const WRONG_PASSWORD: &str = "28P01";

/// The server, as all sessions of a pool see it.
#[derive(Debug)]
pub(super) struct PostgresServer {
    url: String,
    pool: PgPool,
    /// Locked while the options of the pool are replaced, so that no task restores an old password.
    options_lock: Mutex<()>,
    idle: IdleConnections,
    outdated: LostSessionTracker,
    liveness: LivenessCheck,
}

/// What a statement returned.
#[derive(Debug, Default)]
pub(super) struct StatementOutput {
    pub(super) rows: Vec<QueryResult>,
    pub(super) changed: u64,
}

/// A connection for one statement or one transaction.
#[derive(Debug)]
pub(super) struct Session {
    server: Arc<PostgresServer>,
    /// `None` after it was lost.
    connection: Option<PooledConnection>,
    in_transaction: bool,
}

/// A connection that owes us a response. Dropping it closes it, without a word to the other side.
struct BusyConnection(Option<PooledConnection>);

impl Drop for BusyConnection {
    fn drop(&mut self) {
        if let Some(connection) = self.0.take() {
            connection.close();
        }
    }
}

impl PostgresServer {
    pub(super) fn new(url: &str, pool: PgPool, outdated: LostSessionTracker) -> Arc<Self> {
        Arc::new(Self {
            url: url.into(),
            pool,
            options_lock: Mutex::default(),
            idle: IdleConnections::default(),
            outdated,
            liveness: LivenessCheck::new(url),
        })
    }

    pub(super) async fn session(self: &Arc<Self>) -> Result<Session, DbErr> {
        self.return_all_to_pool(self.idle.take_long_idle());
        let connection = match self.idle.take(&self.outdated) {
            Ok(connection) => connection,
            Err(_waiting) => {
                let since = Instant::now();
                // On the heap, because this future is large.
                let lent = Box::pin(self.acquire()).await;
                PooledConnection::new(
                    lent.map_err(|error| DbErr::Conn(RuntimeErr::SqlxError(error.into())))?,
                    since,
                )
            }
        };
        Ok(Session {
            server: Arc::clone(self),
            connection: Some(connection),
            in_transaction: false,
        })
    }

    /// Connections that wait for their next statement, beside those in the pool.
    pub(super) fn idle_connections(&self) -> usize {
        self.idle.len()
    }

    /// From now on every connection goes back to the pool, which is about to close.
    pub(super) fn close(self: &Arc<Self>) {
        self.return_all_to_pool(self.idle.close());
    }

    fn return_all_to_pool(self: &Arc<Self>, connections: Vec<PooledConnection>) {
        for connection in connections {
            self.return_to_pool(connection, false);
        }
    }

    /// The pool first pings the connection, and the response may never come.
    fn return_to_pool(self: &Arc<Self>, connection: PooledConnection, in_transaction: bool) {
        let server = Arc::clone(self);
        let mut busy = BusyConnection(Some(connection));
        tokio::spawn(async move {
            let returned = timeout(PING_TIMEOUT, async {
                if let Some(connection) = busy.0.as_mut().filter(|_| in_transaction)
                    && fetch(&mut connection.inner, sqlx::raw_sql("ROLLBACK")).await.is_err()
                {
                    return;
                }
                if let Some(mut connection) = busy.0.take() {
                    // sqlx hides this method from its documentation. Dropping the connection calls
                    // it too, but without a timeout.
                    connection.inner.return_to_pool().await;
                }
            });
            if returned.await.is_err() {
                server.outdated.record_loss();
            }
        });
    }

    /// Takes a connection from the pool. If the server refuses the password, it may have been
    /// rotated in the password file.
    async fn acquire(&self) -> Result<PoolConnection<Postgres>, sqlx::Error> {
        self.clear_cached_certificates();
        match self.pool.acquire().await {
            Err(sqlx::Error::Database(error))
                if error.code().as_deref() == Some(WRONG_PASSWORD) =>
            {
                self.reread_password()?;
                self.pool.acquire().await
            }
            acquired => acquired,
        }
    }

    /// Makes the next new connection read the certificate files, so a renewal needs no restart.
    fn clear_cached_certificates(&self) {
        let _lock = self.options_lock.lock().unwrap_or_else(PoisonError::into_inner);
        self.pool.set_connect_options(without_cached_certificates(&self.pool.connect_options()));
    }

    fn reread_password(&self) -> Result<(), sqlx::Error> {
        let options = connect_options(&self.url)?;
        let _lock = self.options_lock.lock().unwrap_or_else(PoisonError::into_inner);
        self.pool.set_connect_options(options);
        Ok(())
    }
}

/// Reads the password file anew.
pub(super) fn connect_options(url: &str) -> Result<PgConnectOptions, sqlx::Error> {
    migration::connect::postgres_options(url)
        .map_err(|error| sqlx::Error::Configuration(error.into()))
}

impl Session {
    /// Runs a statement.
    pub(super) async fn run(&mut self, statement: &Statement) -> Result<StatementOutput, DbErr> {
        let arguments = match statement.values.as_ref().map_or(&[][..], |values| &values.0) {
            arrays @ [Value::Array(..), ..] => {
                batch::encode_arrays(arrays).map_err(|error| DbErr::Custom(error.to_string()))?
            }
            values => {
                IntoArguments::<Postgres>::into_arguments(SqlxValues(Values(values.to_vec())))
            }
        };
        self.send(
            &statement.sql,
            sqlx::query_with(AssertSqlSafe(statement.sql.as_str()), arguments),
        )
        .await
    }

    /// Runs statements without parameters in one round trip. They commit together.
    pub(super) async fn run_unprepared(&mut self, text: &str) -> Result<StatementOutput, DbErr> {
        self.send(text, sqlx::raw_sql(AssertSqlSafe(text))).await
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

    async fn send<'q>(
        &mut self,
        text: &str,
        query: impl Execute<'q, Postgres> + 'q,
    ) -> Result<StatementOutput, DbErr> {
        let mut busy = BusyConnection(self.connection.take());
        let Some(PooledConnection { inner: connection, .. }) = &mut busy.0 else {
            return Err(query_error(no_response_error()));
        };
        let output = tokio::select! {
            biased;
            output = fetch(connection, query) => output,
            () = self.server.liveness.until_lost(text) => {
                tracing::warn!("a connection to the database is silent, so it is closed");
                Err(no_response_error())
            }
        };
        let output = output.map_err(query_error);
        if output
            .as_ref()
            .is_err_and(|error| SessionState::from_error(error) != SessionState::Usable)
        {
            self.server.outdated.record_loss();
        } else {
            self.connection = busy.0.take();
        }
        output
    }
}

async fn fetch<'q>(
    connection: &mut PgConnection,
    query: impl Execute<'q, Postgres> + 'q,
) -> Result<StatementOutput, sqlx::Error> {
    let mut answer = StatementOutput::default();
    let mut parts = connection.fetch_many(query);
    while let Some(part) = parts.try_next().await? {
        match part {
            Either::Left(done) => answer.changed += done.rows_affected(),
            Either::Right(row) => answer.rows.push(row.into()),
        }
    }
    Ok(answer)
}

/// The statement may have taken effect.
fn no_response_error() -> sqlx::Error {
    io::Error::new(
        io::ErrorKind::TimedOut,
        "the connection to the database no longer carries anything",
    )
    .into()
}

fn query_error(error: sqlx::Error) -> DbErr {
    DbErr::Query(RuntimeErr::SqlxError(error.into()))
}

impl Drop for Session {
    fn drop(&mut self) {
        match self.connection.take() {
            Some(connection) if self.in_transaction => self.server.return_to_pool(connection, true),
            Some(connection) => {
                self.server.return_all_to_pool(self.server.idle.put_and_evict(connection))
            }
            None => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicUsize, Ordering};

    use futures_util::future::join_all;
    use sea_orm::DatabaseBackend;
    use sea_orm::sqlx::postgres::PgPoolOptions;
    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
    use tokio::net::tcp::{OwnedReadHalf, OwnedWriteHalf};
    use tokio::net::{TcpListener, TcpStream};
    use tokio::sync::watch;
    use tokio::time::sleep;

    use super::*;
    use crate::database::idle::PING_IF_IDLE_FOR;

    /// The server of the tests behind a proxy that delays each piece of data by the current value
    /// of `delay`.
    async fn distant_server(delay: watch::Receiver<Duration>) -> Arc<PostgresServer> {
        async fn forward(
            mut from: OwnedReadHalf,
            mut to: OwnedWriteHalf,
            delay: watch::Receiver<Duration>,
        ) -> io::Result<()> {
            let mut piece = vec![0; 65536];
            while let length @ 1.. = from.read(&mut piece).await? {
                let delay = *delay.borrow();
                sleep(delay).await;
                to.write_all(&piece[..length]).await?;
            }
            Ok(())
        }
        let url = std::env::var("TEST_DATABASE_URL").expect("a PostgreSQL server");
        let options = connect_options(&url).unwrap();
        let proxy = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let separator = if url.contains('?') { '&' } else { '?' };
        let url = format!(
            "{url}{separator}sslmode=disable&host=127.0.0.1&port={}",
            proxy.local_addr().unwrap().port()
        );
        tokio::spawn(async move {
            while let Ok((client, _)) = proxy.accept().await {
                let server =
                    TcpStream::connect((options.get_host(), options.get_port())).await.unwrap();
                let (from_client, to_client) = client.into_split();
                let (from_server, to_server) = server.into_split();
                tokio::spawn(forward(from_client, to_server, delay.clone()));
                tokio::spawn(forward(from_server, to_client, delay.clone()));
            }
        });
        PostgresServer::new(
            &url,
            PgPoolOptions::new().max_connections(30).connect(&url).await.unwrap(),
            LostSessionTracker::default(),
        )
    }

    /// Statements share checks, so the last check may be from a moment at which a statement had
    /// only just begun.
    #[tokio::test]
    #[ignore = "needs PostgreSQL"]
    async fn slow_statements_on_a_distant_server_are_awaited() {
        let server = &distant_server(watch::channel(Duration::from_millis(40)).1).await;
        let slow = async |number: u32| {
            let mut session = server.session().await?;
            sleep(Duration::from_millis(80) * number).await;
            session
                .run(&Statement::from_string(
                    DatabaseBackend::Postgres,
                    format!("SELECT pg_sleep(2.5) AS distant_{number}_"),
                ))
                .await
        };
        for output in join_all((0..25).map(slow)).await {
            output.unwrap();
        }
    }

    /// Otherwise it would keep its place in the pool until the operating system gives up.
    #[tokio::test]
    #[ignore = "needs PostgreSQL"]
    async fn a_connection_that_is_silent_on_its_way_back_leaves_the_pool() {
        let (delay, delayed) = watch::channel(Duration::ZERO);
        let server = distant_server(delayed).await;
        drop(server.session().await.unwrap());
        delay.send_replace(Duration::from_secs(3600));
        server.close();
        let left = async {
            while server.pool.size() > 0 {
                sleep(Duration::from_millis(50)).await;
            }
        };
        timeout(Duration::from_secs(60), left).await.expect("the connection is closed");
    }

    /// The network may have forgotten it.
    #[tokio::test]
    #[ignore = "needs PostgreSQL"]
    async fn the_pool_checks_a_connection_that_was_quiet() {
        let url = std::env::var("TEST_DATABASE_URL").expect("a PostgreSQL server");
        let checks = Arc::new(AtomicUsize::new(0));
        let counted = Arc::clone(&checks);
        let options = PgPoolOptions::new().max_connections(1).before_acquire(move |_, _| {
            counted.fetch_add(1, Ordering::SeqCst);
            Box::pin(async { Ok(true) })
        });
        let server = PostgresServer::new(
            &url,
            options.connect(&url).await.unwrap(),
            LostSessionTracker::default(),
        );
        let mut seen = Vec::new();
        for pause in [Duration::ZERO, Duration::ZERO, PING_IF_IDLE_FOR] {
            sleep(pause).await;
            server.session().await.unwrap().end("SELECT 1").await.unwrap();
            seen.push(checks.load(Ordering::SeqCst));
        }
        assert_eq!(seen, [1, 1, 2]);
    }

    /// The pool pings a quiet connection. Meanwhile a failover may become known, and the server of
    /// before still answers.
    #[tokio::test]
    #[ignore = "needs PostgreSQL"]
    async fn a_connection_that_was_checked_before_a_loss_is_not_kept() {
        let url = std::env::var("TEST_DATABASE_URL").expect("a PostgreSQL server");
        let outdated = LostSessionTracker::default();
        let meanwhile = outdated.clone();
        let options = PgPoolOptions::new().before_acquire(move |_, _| {
            let meanwhile = meanwhile.clone();
            Box::pin(async move {
                sleep(Duration::from_millis(50)).await;
                meanwhile.record_loss();
                Ok(true)
            })
        });
        let pool = options.connect(&url).await.unwrap();
        let server = PostgresServer::new(&url, pool, outdated);
        let process = async || {
            let own =
                Statement::from_string(DatabaseBackend::Postgres, "SELECT pg_backend_pid() AS pid");
            let answer = server.session().await.unwrap().run(&own).await.unwrap();
            answer.rows[0].try_get::<i32>("", "pid").unwrap()
        };
        assert_ne!(process().await, process().await);
    }
}
