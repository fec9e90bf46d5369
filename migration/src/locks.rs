//! How long a program waits behind a lock of somebody else, and who that is.

use std::collections::{BTreeMap, BTreeSet};
use std::error::Error;
use std::path::Path;
use std::time::Duration;

use program::Stopped;
use sea_orm_migration::sea_orm::sqlx::{self, ConnectOptions as _, Connection as _, Row as _};
use tokio::time::{Instant, sleep, timeout};

use crate::ADVISORY_LOCK;
use crate::connect::{DatabaseLocation, message, sqlite_file};
use crate::sqlite_files::write_lock_pids;

const GIVE_UP_AFTER: Duration = Duration::from_secs(60);
/// No statement gives up on a lock sooner, so a quicker failure has another cause.
const SHORTEST_WAIT: Duration = Duration::from_secs(1);
/// Time for each question to the database about its locks.
const QUERY_TIMEOUT: Duration = Duration::from_secs(2);
/// A migration waits for its lock only briefly and then tries again, so one query may miss it.
const QUERY_ATTEMPTS: u32 = 10;
const QUERY_PAUSE: Duration = Duration::from_millis(100);
/// Requests hold locks too, for milliseconds. A holder counts if so many queries in a row find it.
const REQUIRED_SAMPLES: u32 = 4;

/// How long the start of a program waits behind a lock. Later statements have shorter limits of
/// their own.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LockWait {
    /// For servers and `migration up`.
    Unlimited,
    /// For commands. Cron starts no further run and sends no mail until the last run has ended.
    Limited,
}

#[derive(Debug, thiserror::Error)]
#[error(
    "gave up after a minute behind a lock in the database, and did nothing: {}",
    .holder.as_deref().unwrap_or("this process cannot see who holds it")
)]
pub(crate) struct LockWaitTimeout {
    pub(crate) holder: Option<String>,
}

impl LockWait {
    fn limit(self) -> Duration {
        // Tests cannot wait for a minute. A release build has no such variable.
        let of_test = || std::env::var("GIVE_UP_AFTER_MS").ok().filter(|_| cfg!(debug_assertions));
        match self {
            Self::Unlimited => Duration::MAX,
            Self::Limited => of_test()
                .and_then(|ms| ms.parse().ok())
                .map_or(GIVE_UP_AFTER, Duration::from_millis),
        }
    }

    pub(crate) fn has_elapsed(self, began: Instant) -> bool {
        began.elapsed() >= self.limit()
    }

    /// The wait for a connection. Only SQLite needs a lock for it, and the wait for a server is a
    /// setting.
    pub fn for_connecting(self, database_url: &str) -> Self {
        if sqlite_file(database_url).is_some() { self } else { Self::Unlimited }
    }

    /// Limits a step that takes long only behind a lock.
    ///
    /// # Errors
    /// The limit is over, or the error of the step.
    pub async fn run_with_timeout<T, E: Into<Box<dyn Error>>>(
        self,
        step: impl Future<Output = Result<T, E>>,
    ) -> Result<T, Box<dyn Error>> {
        let done = timeout(self.limit(), step)
            .await
            .map_err(|_elapsed| LockWaitTimeout { holder: None })?;
        done.map_err(Into::into)
    }
}

/// Runs a command. If it fails while somebody keeps a lock, its error names the holder: the
/// database only says that a statement has waited in vain.
///
/// # Errors
/// The error of the command.
pub async fn with_lock_holder_context<T>(
    database_url: &str,
    command: impl Future<Output = Result<T, Box<dyn Error>>>,
) -> Result<T, Box<dyn Error>> {
    let began = Instant::now();
    match command.await {
        Err(error)
            if began.elapsed() >= SHORTEST_WAIT
                && !error.is::<Stopped>()
                && !error.is::<LockWaitTimeout>() =>
        {
            let holder = find_holder(database_url).await;
            Err(holder.map(|holder| format!("{error}; {holder}").into()).unwrap_or(error))
        }
        ended => ended,
    }
}

/// Returns a sentence that says why the database does not answer, if that can be found out.
pub(crate) async fn find_blocker(database_url: &str) -> Option<String> {
    match DatabaseLocation::of(database_url).ok()? {
        DatabaseLocation::Sqlite(file) => describe_locking_processes(&file, write_lock_pids(&file)),
        DatabaseLocation::Postgres(options) => {
            query_lock_holders(&options, blocking_sessions).await.unwrap_or_else(Some)
        }
    }
}

/// Returns a sentence that says who keeps a lock that stops writers. Unlike with `find_blocker`,
/// nobody has to wait for that lock any more.
pub async fn find_holder(database_url: &str) -> Option<String> {
    match DatabaseLocation::of(database_url).ok()? {
        DatabaseLocation::Sqlite(file) => {
            let mut holders = write_lock_pids(&file);
            for _ in 1..REQUIRED_SAMPLES {
                sleep(QUERY_PAUSE).await;
                let still = write_lock_pids(&file);
                holders.retain(|holder| still.contains(holder));
            }
            describe_locking_processes(&file, holders)
        }
        DatabaseLocation::Postgres(options) => {
            query_lock_holders(&options, persistent_lock_holders).await.ok()?
        }
    }
}

fn describe_locking_processes(file: &Path, holders: Vec<u32>) -> Option<String> {
    let holders: Vec<_> = holders.into_iter().map(|id| format!("process {id}")).collect();
    (!holders.is_empty())
        .then(|| format!("{} is locked by {}", file.display(), holders.join(" and ")))
}

/// The sentence about each holder, by its transaction and what it holds.
type LockHolders = BTreeMap<(String, String), String>;

/// Asks over a connection of its own, because those of the pool may be waiting. The error says why
/// the server cannot be asked.
async fn query_lock_holders(
    options: &sqlx::postgres::PgConnectOptions,
    ask: impl AsyncFnOnce(&mut sqlx::PgConnection) -> Result<LockHolders, sqlx::Error>,
) -> Result<Option<String>, String> {
    let address = crate::server::address(options);
    let silent = |_elapsed| format!("{address} does not respond");
    let connected = timeout(QUERY_TIMEOUT, options.connect()).await.map_err(silent)?;
    let mut session = connected.map_err(|error| format!("{address}: {}", message(&error)))?;
    let holders = timeout(QUERY_TIMEOUT * 2, ask(&mut session)).await;
    let _ = timeout(QUERY_TIMEOUT, session.close()).await;
    let holders: BTreeSet<_> = holders.map_err(silent)?.unwrap_or_default().into_values().collect();
    Ok((!holders.is_empty()).then(|| Vec::from_iter(holders).join("; ")))
}

/// The sessions that hold a lock which another session of this database is waiting for. It ignores
/// row locks, because a start never waits for one.
async fn blocking_sessions(session: &mut sqlx::PgConnection) -> Result<LockHolders, sqlx::Error> {
    let high = ADVISORY_LOCK >> 32;
    let low = ADVISORY_LOCK & 0xffff_ffff;
    let locks = format!(
        "SELECT CASE locktype WHEN 'relation' THEN 'the table ' || relation::regclass \
         ELSE 'the migration lock' END, unnest(pg_blocking_pids(pid)) FROM pg_locks \
         WHERE NOT granted AND {IN_THIS_DATABASE} AND (locktype = 'relation' \
         OR locktype = 'advisory' AND classid::bigint = {high} AND objid::bigint = {low})"
    );
    for _ in 1..QUERY_ATTEMPTS {
        let holders = describe_holders(session, &locks).await?;
        if !holders.is_empty() {
            return Ok(holders);
        }
        sleep(QUERY_PAUSE).await;
    }
    describe_holders(session, &locks).await
}

/// The sessions that keep tables of our schema, or rows of them, locked in one transaction. A dump,
/// a vacuum and a concurrent build of an index stop no writer.
async fn persistent_lock_holders(
    session: &mut sqlx::PgConnection,
) -> Result<LockHolders, sqlx::Error> {
    let locks = format!(
        "SELECT CASE WHEN bool_and(mode IN ('RowShareLock', 'RowExclusiveLock')) \
         THEN 'a lock on rows of ' WHEN count(DISTINCT relname) = 1 THEN 'the table ' \
         ELSE 'a lock on ' END || string_agg(DISTINCT relname::text, ', '), pid \
         FROM pg_locks JOIN pg_class ON pg_class.oid = relation WHERE {IN_THIS_DATABASE} \
         AND relkind = 'r' AND relnamespace = (SELECT oid FROM pg_namespace \
         WHERE nspname = current_schema()) \
         AND mode NOT IN ('AccessShareLock', 'ShareUpdateExclusiveLock') GROUP BY pid"
    );
    let mut holders = describe_holders(session, &locks).await?;
    for _ in 1..REQUIRED_SAMPLES {
        sleep(QUERY_PAUSE).await;
        let still = describe_holders(session, &locks).await?;
        holders.retain(|holder, _| still.contains_key(holder));
    }
    Ok(holders)
}

const IN_THIS_DATABASE: &str =
    "database = (SELECT oid FROM pg_database WHERE datname = current_database())";

/// `locks` selects what is held, and the session. Sessions that are waiting themselves are left
/// out.
async fn describe_holders(
    session: &mut sqlx::PgConnection,
    locks: &str,
) -> Result<LockHolders, sqlx::Error> {
    let ask = format!(
        "SELECT held, pid, coalesce(nullif(application_name, ''), '-'), coalesce(usename, '-'), \
         coalesce(nullif(state, ''), 'not shown'), extract(epoch FROM now() - xact_start)::bigint, \
         coalesce((SELECT min(virtualtransaction) FROM pg_locks WHERE pid = holder.pid), '') \
         FROM ({locks}) AS locks (held, pid) JOIN pg_stat_activity AS holder USING (pid) \
         WHERE NOT EXISTS (SELECT FROM pg_locks WHERE pid = holder.pid AND NOT granted)"
    );
    let mut holders = LockHolders::new();
    // This is not a prepared statement, because a pooler may run each statement in another session.
    for row in sqlx::raw_sql(sqlx::AssertSqlSafe(ask)).fetch_all(session).await? {
        let (held, id, application): (String, i32, String) =
            (row.try_get(0)?, row.try_get(1)?, row.try_get(2)?);
        let (role, state, seconds): (String, String, Option<i64>) =
            (row.try_get(3)?, row.try_get(4)?, row.try_get(5)?);
        // PostgreSQL hides the times of other roles.
        let since = seconds.map_or_else(String::new, |seconds| {
            let time = Duration::from_secs(u64::try_from(seconds).unwrap_or(0));
            format!(", in a transaction for {}", humantime::format_duration(time))
        });
        let sentence =
            format!("{held} is held by session {id} ({application}, role {role}, {state}{since})");
        holders.insert((row.try_get(6)?, held), sentence);
    }
    Ok(holders)
}
