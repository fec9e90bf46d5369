//! Checks at the start of a program whether a PostgreSQL server, or the connection pooler in front
//! of it, is suitable.

use std::collections::HashSet;
use std::time::Duration;

use sea_orm_migration::sea_orm::sqlx::pool::PoolConnection;
use sea_orm_migration::sea_orm::sqlx::postgres::{PgConnectOptions, PgConnection, PgPoolOptions};
use sea_orm_migration::sea_orm::sqlx::{
    self, ConnectOptions as _, Connection as _, Executor as _, Row as _,
};
use sea_orm_migration::sea_orm::{DbErr, RuntimeErr};

use crate::connect::{CHECK_TIMEOUT, ConnectError, message};
use crate::session::Sessions;

/// The migrations use `CREATE OR REPLACE TRIGGER`.
const OLDEST_VERSION: i32 = 14;

/// The major version, the encoding, the schema in which new tables are made, and the schema in
/// which our statements would find their tables.
const SERVER_INFO_SQL: &str = "SELECT current_setting('server_version_num')::int / 10000, \
     current_setting('server_encoding'), current_schema()::text, (SELECT nspname::text \
     FROM pg_class JOIN pg_namespace ON pg_namespace.oid = relnamespace \
     WHERE pg_class.oid = to_regclass('idempotency_key') AND EXISTS (SELECT FROM pg_class AS own \
     WHERE own.relnamespace = pg_namespace.oid AND own.relname = 'seaql_migrations'))";

/// Opens a connection that changes no setting. Like every pool, it retries for `timeout` while the
/// server does not listen, is starting, or has no free connection.
pub(crate) async fn connect(
    options: &PgConnectOptions,
    timeout: Duration,
) -> Result<PgConnection, DbErr> {
    let pool = PgPoolOptions::new()
        .acquire_timeout(timeout)
        .acquire_slow_threshold(Duration::MAX)
        // While its server is away, a pooler accepts the login and fails the first statement.
        .after_connect(|session, _| {
            Box::pin(async move { session.execute("SELECT 1").await.map(drop) })
        })
        .connect_lazy_with(options.clone());
    let connection = pool.acquire().await.map(PoolConnection::detach);
    pool.close().await;
    connection.map_err(|error| DbErr::Conn(RuntimeErr::SqlxError(error.into())))
}

pub(crate) async fn check(
    mut one: PgConnection,
    options: &PgConnectOptions,
    sessions: Sessions,
    timeout: Duration,
) -> Result<(), ConnectError> {
    let unreachable = |reason| ConnectError::Unreachable { place: address(options), reason };
    let check = async {
        let problem = find_problem(&mut one, options, sessions).await;
        let _ = one.close().await;
        problem
    };
    // The network may forget this connection, and the start would wait forever.
    match tokio::time::timeout(timeout + CHECK_TIMEOUT, check).await {
        Ok(Ok(problem)) => problem.map_or(Ok(()), Err),
        Ok(Err(error)) => Err(unreachable(message(&error))),
        Err(_elapsed) => Err(unreachable("it does not respond".into())),
    }
}

pub(crate) fn address(options: &PgConnectOptions) -> String {
    let host = options.get_host();
    let port = options.get_port();
    let folder = options.get_socket().and_then(|folder| folder.to_str()).unwrap_or(host);
    if folder.starts_with(['/', '\0']) {
        return format!("{}/.s.PGSQL.{port}", folder.replace('\0', "@"));
    }
    if host.contains(':') { format!("[{host}]:{port}") } else { format!("{host}:{port}") }
}

/// Uses no prepared statements, because behind a pooler the next statement may run in another
/// session.
async fn find_problem(
    one: &mut PgConnection,
    options: &PgConnectOptions,
    sessions: Sessions,
) -> Result<Option<ConnectError>, sqlx::Error> {
    let unsuitable =
        |reason| Ok(Some(ConnectError::Unreachable { place: address(options), reason }));
    let server = sqlx::raw_sql(SERVER_INFO_SQL).fetch_one(&mut *one).await?;
    let (version, encoding): (i32, String) = (server.try_get(0)?, server.try_get(1)?);
    if version < OLDEST_VERSION {
        return unsuitable(format!(
            "it runs PostgreSQL {version}, but this service needs {OLDEST_VERSION} or later"
        ));
    }
    if encoding != "UTF8" {
        return Ok(Some(ConnectError::Encoding(encoding)));
    }
    // Those tables may be another deployment's, or ours from before somebody made the first schema.
    // New, empty ones would book every key again.
    if let (Some(first), Some(found)) =
        (server.try_get::<Option<String>, _>(2)?, server.try_get::<Option<String>, _>(3)?)
        && first != found
    {
        return unsuitable(format!(
            "the search path begins with the schema {first}, but the tables of this service are \
             in {found}: set search_path to {found} to use them, or to {first} alone to begin with \
             empty ones, with which retries of earlier requests book again"
        ));
    }
    match sqlx::raw_sql("BEGIN").execute(&mut *one).await {
        Err(error) if message(&error).contains("statement pooling") => {
            return Ok(Some(ConnectError::StatementMode));
        }
        begun => begun?,
    };
    sqlx::raw_sql("ROLLBACK").execute(&mut *one).await?;
    if sessions == Sessions::Own && shares_sessions(one, options).await? {
        return Ok(Some(ConnectError::TransactionMode));
    }
    Ok(None)
}

/// Whether two connections use the same session of the server. A pooler reuses the session that it
/// got back last, so the first try usually shows it. If the transaction of another client comes
/// between, a later try does.
async fn shares_sessions(
    one: &mut PgConnection,
    options: &PgConnectOptions,
) -> Result<bool, sqlx::Error> {
    const TRIES: usize = 8;
    const TOO_MANY_CONNECTIONS: &str = "53300";
    let mut other = match options.connect().await {
        // PostgreSQL itself counts the second connection, so it would have had a session of its
        // own.
        Err(sqlx::Error::Database(error))
            if error.code().as_deref() == Some(TOO_MANY_CONNECTIONS) =>
        {
            return Ok(false);
        }
        connected => connected?,
    };
    let mut seen = HashSet::new();
    let mut shared = false;
    for _ in 0..TRIES {
        seen.insert(backend_pid(one).await?);
        sqlx::raw_sql("BEGIN").execute(&mut other).await?;
        // Without a pooler, `one` keeps its session, so a second session in `seen` also shows that
        // a pooler is there.
        shared = seen.contains(&backend_pid(&mut other).await?) || seen.len() > 1;
        sqlx::raw_sql("ROLLBACK").execute(&mut other).await?;
        if shared {
            break;
        }
    }
    let _ = other.close().await;
    Ok(shared)
}

async fn backend_pid(connection: &mut PgConnection) -> Result<i32, sqlx::Error> {
    sqlx::raw_sql("SELECT pg_backend_pid()").fetch_one(connection).await?.try_get(0)
}
