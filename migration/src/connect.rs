//! Opens a database. The service and the migration tool both use this module, because two programs
//! that open a new SQLite file with different options lock each other out.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use backon::{ExponentialBuilder, Retryable};
use sea_orm_migration::sea_orm::sqlx::postgres::{PgConnectOptions, PgSslMode};
use sea_orm_migration::sea_orm::sqlx::sqlite::SqliteConnectOptions;
use sea_orm_migration::sea_orm::sqlx::{self, ConnectOptions as _, Connection as _};
use sea_orm_migration::sea_orm::{ConnectOptions, Database, DatabaseConnection, DbErr, RuntimeErr};

use crate::postgres_environment::{check_ssl_mode, check_tls_files, password_file_advice};
use crate::retired::notice_text;
use crate::session::Sessions;
pub use crate::sqlite_files::{Identity as FileIdentity, identity};
use crate::sqlite_files::{OpenedFile, create_private, find_unusable_file, with_temporary_folder};
use crate::sqlite_path::refuse_new_unexpanded;
use crate::{postgres_advice, postgres_url, server};

/// Why a database was not opened. The messages never contain the URL, because it may contain a
/// password.
#[derive(Debug, thiserror::Error)]
pub enum ConnectError {
    #[error("DATABASE_URL must begin with sqlite:// or postgres://")]
    Scheme,
    #[error("DATABASE_URL cannot be read: {0}")]
    Url(String),
    /// Each connection would have a database of its own, so keys would be lost and requests could
    /// book twice.
    #[error(
        "DATABASE_URL names an in-memory SQLite database, which would lose its keys; use a file"
    )]
    InMemory,
    #[error("DATABASE_URL opens the database read-only, so it cannot store keys; use mode=rwc")]
    ReadOnly,
    #[error(
        "there is no database {file}; check the path. Only for a new installation, add ?mode=rwc \
         to DATABASE_URL: a new database knows no earlier keys, so retries book again",
        file = .0.display()
    )]
    NoFile(PathBuf),
    #[error("cannot create the folder {folder}: {1}", folder = .0.display())]
    Folder(PathBuf, #[source] std::io::Error),
    /// With another encoding, a request with an unusual character could be booked and then not be
    /// stored.
    #[error(
        "the encoding of the database is {0}, \
         but it must be UTF8 (CREATE DATABASE ... ENCODING 'UTF8' TEMPLATE template0)"
    )]
    Encoding(String),
    /// Our prepared statements could meet statements of other clients with the same names.
    #[error(
        "DATABASE_URL leads to a connection pooler in transaction mode: \
         add statement-cache-capacity=0 to its parameters, or use the pooler's session mode \
         (PgBouncer: pool_mode = session)"
    )]
    TransactionMode,
    #[error(
        "DATABASE_URL leads to a connection pooler in statement mode, which has no transactions: \
         use its session or transaction mode (PgBouncer: pool_mode = session)"
    )]
    StatementMode,
    #[error("cannot open the database {place}: {reason}")]
    Unreachable {
        /// The file, or host and port.
        place: String,
        reason: String,
    },
}

/// Size in bytes to which SQLite truncates its write-ahead log when it starts the log again. A long
/// read lets the log grow, and without this limit it would keep that size. Without long reads, a
/// checkpoint every 1000 pages of 4 KiB keeps it about this large.
const WRITE_AHEAD_LIMIT: &str = "4194304";

/// Longest time for each check of a PostgreSQL server at the start. It takes milliseconds, or
/// `lock_timeout` if somebody has locked a table.
pub(crate) const CHECK_TIMEOUT: Duration = Duration::from_secs(10);

/// The database that a URL names.
#[derive(Debug)]
pub(crate) enum DatabaseLocation {
    Sqlite(PathBuf),
    Postgres(Box<PgConnectOptions>),
}

/// The SQLite file of this URL with its whole path, if it does not exist yet.
pub fn missing_file(url: &str) -> Option<PathBuf> {
    match DatabaseLocation::of(url) {
        Ok(DatabaseLocation::Sqlite(file)) if !file.exists() => {
            Some(std::path::absolute(&file).unwrap_or(file))
        }
        Ok(_) | Err(_) => None,
    }
}

/// Names the database for a message: the absolute path of a SQLite file, or the host, port and name
/// on PostgreSQL. It never repeats the URL, which may contain a password.
pub fn database_location(url: &str) -> String {
    match DatabaseLocation::of(url) {
        Ok(DatabaseLocation::Sqlite(file)) => {
            std::path::absolute(&file).unwrap_or(file).display().to_string()
        }
        Ok(DatabaseLocation::Postgres(options)) => {
            // Without a name, PostgreSQL opens the database that is named after the user.
            let name = options.get_database().unwrap_or(options.get_username());
            format!("{}/{name}", server::address(&options))
        }
        Err(_) => "DATABASE_URL".into(),
    }
}

/// Returns the options for [`open`], with a URL that sqlx understands.
///
/// # Errors
/// The URL is wrong. The message says how, and contains no password.
pub fn options(url: &str) -> Result<ConnectOptions, ConnectError> {
    Ok(ConnectOptions::new(if is_postgres(url) {
        postgres_url::for_sqlx(url).map_err(ConnectError::Url)?
    } else {
        url.into()
    }))
}

/// Returns the options of one connection to PostgreSQL. Each call reads the password file
/// (`PGPASSFILE`) anew.
///
/// # Errors
/// Like [`options`].
pub fn postgres_options(url: &str) -> Result<PgConnectOptions, ConnectError> {
    options(url)?
        .get_url()
        .parse()
        .map(normalize_postgres_options)
        .map_err(|error| redacted_url_error(url, &error))
}

/// Returns a copy of the options whose first connection reads the certificate files again. sqlx
/// caches them in the options and all their clones, until a TLS setting is set.
pub fn without_cached_certificates(options: &PgConnectOptions) -> PgConnectOptions {
    options.clone().ssl_mode(options.get_ssl_mode())
}

/// Keeps a command from creating a SQLite file, in which it would find nothing.
///
/// # Errors
/// One line for the user, if the file does not exist.
pub fn require_file(url: &str) -> Result<(), String> {
    missing_file(url).map_or(Ok(()), |file| {
        Err(format!("there is no database {}; set DATABASE_URL as for the server", file.display()))
    })
}

/// Opens a pool. It waits up to `timeout` if the server does not listen yet, and for as long as
/// another process has locked a SQLite file.
///
/// # Errors
/// [`ConnectError`]; no connection stays open.
pub async fn open(
    mut options: ConnectOptions,
    timeout: Duration,
) -> Result<DatabaseConnection, ConnectError> {
    let url = &options.get_url().to_owned();
    let place = DatabaseLocation::of(url)?;
    options.acquire_timeout(timeout).connect_timeout(timeout).sqlx_logging(false);
    let opened = Arc::new(OpenedFile::default());
    options.map_sqlx_postgres_opts(normalize_postgres_options);
    if let DatabaseLocation::Postgres(options) = &place {
        check_ssl_mode(url, options)?;
        check_tls_files(url, options)?;
        // Check before the pool connects, because its connections change settings. Behind a pooler
        // in transaction mode, those would stay in a session that other applications use.
        match server::connect(options, timeout).await {
            Ok(first) => server::check(first, options, Sessions::of(url), timeout).await?,
            Err(error) => return Err(place.diagnose_unreachable(url, &error).await),
        }
    }
    if let DatabaseLocation::Sqlite(file) = &place {
        if let Some(reason) = notice_text(file) {
            return Err(ConnectError::Unreachable { place: file.display().to_string(), reason });
        }
        refuse_new_unexpanded(file)?;
        if !url.contains("mode=rwc") && !file.exists() {
            return Err(ConnectError::NoFile(file.clone()));
        }
        if let Some(folder) = file.parent() {
            // `mode=rwc` creates the file, but not its folder.
            std::fs::create_dir_all(folder)
                .map_err(|error| ConnectError::Folder(folder.to_owned(), error))?;
        }
        if let Some((file, reason)) = find_unusable_file(file) {
            return Err(ConnectError::Unreachable { place: file.display().to_string(), reason });
        }
        create_private(file).map_err(|error| ConnectError::Unreachable {
            place: file.display().to_string(),
            reason: error.to_string(),
        })?;
        // Before the first connection: somebody may replace the file while it is opened.
        opened.set(identity(file));
        let file = file.clone();
        let opened = Arc::clone(&opened);
        options.map_sqlx_sqlite_opts(move |o| {
            with_temporary_folder(o)
                // If somebody moves the file away, a later connection must not create a public one.
                .create_if_missing(false)
                .pragma("journal_mode", "WAL")
                .pragma("synchronous", "FULL")
                // On macOS, the data is on the disk only with these two. Elsewhere they change
                // nothing.
                .pragma("fullfsync", "ON")
                .pragma("checkpoint_fullfsync", "ON")
                .pragma("foreign_keys", "ON")
                // Deleted rows hold names too, such as those of expired keys, so every connection
                // overwrites what it frees.
                .pragma("secure_delete", "ON")
                .pragma("journal_size_limit", WRITE_AHEAD_LIMIT)
                .busy_timeout(timeout)
        });
        // Two kinds of connections are closed and replaced here. After a failed rollback, sqlx
        // returns a connection to the pool with its transaction open, so every later write would be
        // part of one that never commits. And if the file was moved or replaced, an old connection
        // would write to a file that nobody reads.
        options.map_sqlx_sqlite_before_acquire(move |connection, session| {
            let usable =
                !connection.is_in_transaction() && opened.is_current(identity(&file), session.age);
            Box::pin(async move { Ok(usable) })
        });
    }
    let backoff = ExponentialBuilder::new()
        .with_min_delay(Duration::from_millis(10))
        .with_max_delay(Duration::from_millis(200))
        .with_jitter()
        .without_max_times();
    // Only SQLite reports these errors. `busy_timeout` does not apply while another process
    // switches a new file to a write-ahead log.
    let is_locked = |error: &DbErr| {
        matches!(place, DatabaseLocation::Sqlite(_))
            && (is_busy(error) || is_timeout(error) || is_file_replaced(error))
    };
    match (|| Database::connect(options.clone())).retry(backoff).when(is_locked).await {
        Ok(connection) => Ok(connection),
        Err(error) => Err(place.diagnose_unreachable(url, &error).await),
    }
}

/// Returns the file of a SQLite database, and `None` for any other URL.
pub fn sqlite_file(database_url: &str) -> Option<PathBuf> {
    match DatabaseLocation::of(database_url) {
        Ok(DatabaseLocation::Sqlite(file)) => Some(file),
        _ => None,
    }
}

impl DatabaseLocation {
    pub(crate) fn of(url: &str) -> Result<Self, ConnectError> {
        if is_postgres(url) {
            return Ok(Self::Postgres(Box::new(postgres_options(url)?)));
        }
        if !url.starts_with("sqlite:") {
            return Err(ConnectError::Scheme);
        }
        if url.contains(":memory:") || url.contains("mode=memory") {
            return Err(ConnectError::InMemory);
        }
        if url.contains("mode=ro") || url.contains("immutable=") {
            return Err(ConnectError::ReadOnly);
        }
        let options =
            url.parse::<SqliteConnectOptions>().map_err(|error| redacted_url_error(url, &error))?;
        let file = options.get_filename();
        if file.file_name().is_none()
            || url.split('?').next().is_some_and(|path| path.ends_with('/'))
        {
            return Err(ConnectError::Url("it does not name a file".into()));
        }
        Ok(Self::Sqlite(file.to_owned()))
    }

    async fn diagnose_unreachable(&self, url: &str, error: &DbErr) -> ConnectError {
        match self {
            Self::Sqlite(file) => ConnectError::Unreachable {
                place: file.display().to_string(),
                // A move may have ended while this process waited for its lock.
                reason: notice_text(file)
                    .unwrap_or_else(|| reason(error) + free_space_advice(error)),
            },
            Self::Postgres(options) => {
                let place = server::address(options);
                let reason = find_postgres_reason(url, options, error).await;
                postgres_advice::add_advice(url, ConnectError::Unreachable { place, reason })
            }
        }
    }
}

/// The pool's timeout hides its cause, so one more attempt finds that out. Any other error is the
/// reason itself: a second attempt at a slow server could only hide it.
async fn find_postgres_reason(url: &str, options: &PgConnectOptions, error: &DbErr) -> String {
    let explain = |error: &sqlx::Error| match password_file_advice(url, error) {
        Some(advice) => format!("{}; {advice}", message(error)),
        None => message(error),
    };
    if !is_timeout(error) {
        return as_sqlx_error(error).map_or_else(|| error.to_string(), explain);
    }
    match tokio::time::timeout(Duration::from_secs(2), options.connect()).await {
        Ok(Ok(connection)) => {
            let _ = connection.close().await;
            "it accepts the login, but ran no statement in time; if it is a connection pooler, \
             look for the cause in the pooler's log"
                .into()
        }
        Ok(Err(error)) => explain(&error),
        Err(_elapsed) => "it does not respond".into(),
    }
}

/// By default sqlx sets `extra_float_digits`, which PgBouncer refuses. We store no floats.
fn normalize_postgres_options(mut options: PgConnectOptions) -> PgConnectOptions {
    // In libpq, `@` begins a socket in the abstract namespace, and no socket uses TLS.
    if let Some(name) = options.get_host().strip_prefix('@').map(|name| format!("\0{name}")) {
        options = options.socket(name);
    }
    if is_socket(&options) {
        options = options.ssl_mode(PgSslMode::Disable);
    }
    options.extra_float_digits(None).disable_statement_logging()
}

pub(crate) fn is_socket(options: &PgConnectOptions) -> bool {
    options.get_socket().is_some() || options.get_host().starts_with('/')
}

pub(crate) fn is_postgres(url: &str) -> bool {
    url.starts_with("postgres://") || url.starts_with("postgresql://")
}

/// Uses the message of sqlx only if it repeats no part of the URL, because that part may be a
/// password.
fn redacted_url_error(url: &str, error: &sqlx::Error) -> ConnectError {
    let message = message(error);
    let is_fixed_text =
        matches!(error, sqlx::Error::Configuration(cause) if cause.is::<url::ParseError>());
    let repeats = !is_fixed_text
        && url
            .split([':', '/', '@', '?', '&', '='])
            .any(|part| part.len() > 2 && message.contains(part));
    ConnectError::Url(if repeats { "a part of it is unknown".into() } else { message })
}

/// The pool gives up at the same time as a connection that waits for a lock.
fn is_timeout(error: &DbErr) -> bool {
    matches!(as_sqlx_error(error), Some(sqlx::Error::PoolTimedOut))
}

/// SQLITE_READONLY_DBMOVED: there is another file now, because a restore has ended.
fn is_file_replaced(error: &DbErr) -> bool {
    as_sqlx_error(error).and_then(|error| error.as_database_error()?.code()).as_deref()
        == Some("1032")
}

/// Whether another process has locked a SQLite file.
pub(crate) fn is_busy(error: &DbErr) -> bool {
    as_sqlx_error(error).is_some_and(is_locked_file)
}

/// SQLITE_BUSY and its extended codes.
pub(crate) fn is_locked_file(error: &sqlx::Error) -> bool {
    const BUSY: i32 = 5;
    sqlite_code(error) == Some(BUSY)
}

/// Returns the end of a message. SQLite reports a full volume as "disk I/O error" if it cannot
/// extend the index of its write-ahead log.
pub(crate) fn free_space_advice(error: &DbErr) -> &'static str {
    const IO_ERROR: i32 = 10;
    const FULL: i32 = 13;
    match as_sqlx_error(error).and_then(sqlite_code) {
        Some(IO_ERROR | FULL) => "; check the free space on the database's volume",
        _ => "",
    }
}

/// Returns the primary result code of SQLite. PostgreSQL's codes are longer.
fn sqlite_code(error: &sqlx::Error) -> Option<i32> {
    let code =
        error.as_database_error().and_then(|error| error.code()).filter(|code| code.len() < 5);
    code.and_then(|code| code.parse::<i32>().ok()).map(|code| code & 0xff)
}

fn reason(error: &DbErr) -> String {
    as_sqlx_error(error).map_or_else(|| error.to_string(), message)
}

pub(crate) fn as_sqlx_error(error: &DbErr) -> Option<&sqlx::Error> {
    match error {
        DbErr::Conn(RuntimeErr::SqlxError(error))
        | DbErr::Exec(RuntimeErr::SqlxError(error))
        | DbErr::Query(RuntimeErr::SqlxError(error)) => Some(error),
        _ => None,
    }
}

/// The message without the words that sqlx puts before it.
pub(crate) fn message(error: &sqlx::Error) -> String {
    match error {
        sqlx::Error::Io(error) => error.to_string(),
        sqlx::Error::Database(error) => error.message().to_owned(),
        sqlx::Error::Configuration(error) => error.to_string(),
        error => error.to_string(),
    }
}

#[cfg(test)]
mod tests {
    use std::io::Write as _;

    use sea_orm_migration::sea_orm::ConnectionTrait as _;

    use super::*;

    /// As when a service starts during a restore.
    #[tokio::test]
    #[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
    async fn a_file_that_is_replaced_while_it_is_opened_is_opened_again() {
        let folder = tempfile::tempdir().unwrap();
        // `/proc` shows paths without their symbolic links.
        let real_folder = folder.path().canonicalize().unwrap();
        let [file, new] = ["x.db", "new.db"].map(|name| real_folder.join(name));
        let create = async |file: &PathBuf, table: &str| {
            let mut database = SqliteConnectOptions::new()
                .filename(file)
                .create_if_missing(true)
                .connect()
                .await
                .unwrap();
            sqlx::raw_sql(sqlx::AssertSqlSafe(format!("CREATE TABLE {table} (x)")))
                .execute(&mut database)
                .await
                .unwrap();
            database
        };
        let mut old = create(&file, "old").await;
        create(&new, "new").await.close().await.unwrap();
        sqlx::raw_sql("BEGIN EXCLUSIVE").execute(&mut old).await.unwrap();
        let is_opened = || {
            let open = std::fs::read_dir("/proc/self/fd")
                .unwrap()
                .filter_map(|entry| std::fs::read_link(entry.ok()?.path()).ok());
            open.filter(|opened| *opened == file).count() > 1
        };
        let opening = open(
            ConnectOptions::new(format!("sqlite://{}", file.display())),
            Duration::from_secs(60),
        );
        let replace = async {
            let began = std::time::Instant::now();
            while !is_opened() {
                assert!(began.elapsed() < Duration::from_secs(60), "the file is never opened");
                tokio::task::yield_now().await;
            }
            std::fs::rename(&new, &file).unwrap();
            sqlx::raw_sql("COMMIT").execute(&mut old).await.unwrap();
        };
        let (opened, ()) = tokio::join!(opening, replace);
        opened.unwrap().execute_unprepared("INSERT INTO new VALUES (1)").await.unwrap();
    }

    #[tokio::test]
    async fn a_refused_login_keeps_its_reason_if_the_server_then_stalls() {
        let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let url = format!("postgres://a:b@{}/x?sslmode=disable", listener.local_addr().unwrap());
        let server = std::thread::spawn(move || {
            let (mut first, _) = listener.accept().unwrap();
            // This is PostgreSQL's ErrorResponse. Its length counts its own four bytes.
            let fields = b"SFATAL\0VFATAL\0C28P01\0Mpassword authentication failed\0\0";
            let length = u32::try_from(fields.len() + 4).unwrap().to_be_bytes();
            first.write_all(&[&b"E"[..], &length, fields].concat()).unwrap();
            // Both stay open, so a second connection gets no reply.
            (listener, first)
        });
        let error = open(options(&url).unwrap(), Duration::from_secs(60)).await.unwrap_err();
        assert!(error.to_string().contains("password authentication failed"), "{error}");
        server.join().unwrap();
    }

    #[test]
    fn urls_as_providers_print_them_are_read() {
        let options = postgres_options(
            "postgresql://a%3Fb:c%23d@[::1]:6432/x?connect_timeout=10&channel_binding=prefer",
        )
        .unwrap();
        assert_eq!(
            (options.get_username(), options.get_host(), options.get_port()),
            ("a?b", "::1", 6432)
        );
        assert_eq!(server::address(&options), "[::1]:6432");
        assert_eq!(
            postgres_options("postgres://localhost/x?user=app@server").unwrap().get_username(),
            "app@server"
        );
    }

    #[test]
    fn a_login_without_a_host_keeps_its_characters() {
        let options = postgres_options("postgresql://a+b&c:d@:6432/x?host=/p:r+1").unwrap();
        assert_eq!((options.get_username(), options.get_database()), ("a+b&c", Some("x")));
        assert_eq!(server::address(&options), "/p:r+1/.s.PGSQL.6432");
    }

    #[test]
    fn an_error_names_the_reason_and_never_the_password() {
        for (url, reason) in [
            ("", "must begin with"),
            ("mysql://root:s3cret@localhost/x", "must begin with"),
            ("postgres://user:s3cret@localhost:port/x", "invalid port number"),
            ("postgres://user:a@/s3cret@localhost", "/ as %2F"),
            ("postgres://user:s3cret@localhost/x?sslmode=s3cret", "cannot be read"),
            ("postgres://user@localhost/x?sslmode=require&pasword=s3cret", "pasword is unknown"),
            ("postgres://user:a?s3cret@localhost/x", "? as %3F"),
            ("postgres://user:1?s3cret=a@localhost/x", "? as %3F"),
            ("postgres://user:a@b?s3cret@localhost/x", "? as %3F"),
            ("postgres://user:s3cret#a@localhost/x", "# as %23"),
            ("postgres://user:s3cret/a@localhost/x", "/ as %2F"),
            ("postgres://user:1/s3cret@localhost", "/ as %2F"),
            ("postgres://user:a@s3cret/b@localhost/x", "/ as %2F"),
            ("postgres://user@localhost/x?password=a&s3cret", "& as %26"),
            ("postgres://localhost/x&password=s3cret", "begin with ?"),
            ("postgres://localhost/x&pwd=s3cret?sslmode=require", "begin with ?"),
            ("postgres://localhost/x&password=a?s3cret", "begin with ?"),
            ("postgres://localhost/x;Password=s3cret", "begin with ?"),
            ("postgres://localhost/x%3Fpassword%3Ds3cret", "begin with ?"),
            ("postgres://localhost&password=s3cret", "begin with ?"),
            ("postgres://localhost&password=a@s3cret", "begin with ?"),
            ("postgres://localhost/x?user=a?password=s3cret", "begin with ?"),
            (
                "postgres://user:s3cret@localhost/x?channel_binding=require",
                "remove channel_binding and set sslmode=verify-full",
            ),
            ("postgres://user:s3cret@localhost/x?channel_binding=require", "sslrootcert=FILE"),
            (
                "postgres://user:s3cret@localhost/x?sslmode=require&sslrootcert=system",
                "needs sslmode=verify-full",
            ),
            ("postgres://user@one:5432,two:5432/x", "takes one host"),
            ("postgres://user:s3cret@one,two/x", "takes one host"),
            ("postgres://user@[::1]:5432,[::1]:5433/x", "takes one host"),
            ("postgres:///x?host=one%2Ctwo", "takes one host"),
            ("postgres:///x?host=/run/one,/run/two", "takes one host"),
            ("postgres:///x?hostaddr=127.0.0.1,::1", "takes one host"),
            ("postgres://localhost/x?port=5432,5433", "takes one host"),
            (
                "postgres://user@localhost/x?target_session_attrs=read-write",
                "target_session_attrs is unknown",
            ),
            ("sqlite::memory:", "in-memory"),
            ("sqlite://x.db?mode=memory", "in-memory"),
            ("sqlite://x.db?mode=ro", "read-only"),
            ("sqlite://x.db?mode=s3cret", "cannot be read"),
            ("sqlite://?mode=rwc", "does not name a file"),
            ("sqlite://data/?mode=rwc", "does not name a file"),
        ] {
            let error = DatabaseLocation::of(url).unwrap_err().to_string();
            assert!(error.contains(reason), "{url}: {error}");
            assert!(!error.contains("s3cret"), "{url}: {error}");
        }
        assert!(DatabaseLocation::of("postgres://user:a,b@/x,y?host=/run/a,b").is_ok());
        assert!(DatabaseLocation::of("postgres://user:a&password=b@localhost/r&d").is_ok());
        assert!(DatabaseLocation::of("postgres://localhost/x?password=password=").is_ok());
        assert!(DatabaseLocation::of("sqlite://data/reservations.db?mode=rwc").is_ok());
        assert!(
            DatabaseLocation::of(
                "postgresql:///x?host=/run/postgresql&options=-c%20search_path%3Dy&options[geqo]=off"
            ).is_ok()
        );
    }
}
