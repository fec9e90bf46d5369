//! A program waits for its database at the start. A signal can stop it at any time. If a step takes
//! long, the program says what it is waiting for, and which process or session blocks it.

use std::collections::BTreeSet;
use std::error::Error;
use std::future::Future;
use std::path::Path;
use std::time::Duration;

use program::terminal;
use sea_orm_migration::sea_orm::sqlx::{self, ConnectOptions as _, Connection as _, Row as _};
use tokio::time::timeout;

use crate::ADVISORY_LOCK;
use crate::connect::{Place, message};
use crate::sqlite_files::locked_by;

pub use program::{StopSignal, Stopped, tell_systemd_ready};

/// A step that takes longer than this says what it is waiting for.
const FIRST_REPORT_AFTER: Duration = Duration::from_secs(2);
const NEXT_REPORT_AFTER: Duration = Duration::from_secs(60);
/// Time for each question to the database about its locks.
const QUERY_TIMEOUT: Duration = Duration::from_secs(1);
/// A migration waits for its lock only briefly and then tries again, so one query may miss it.
const QUERY_ATTEMPTS: u32 = 10;
const QUERY_PAUSE: Duration = Duration::from_millis(100);

#[derive(Debug)]
pub struct Start<'a> {
    pub database_url: &'a str,
    pub stop: &'a mut StopSignal,
}

impl Start<'_> {
    /// Does one step of the start. `awaited` tells the user what the program is waiting for.
    ///
    /// # Errors
    /// [`Stopped`], or the error of the step. In both cases the database rolls back what the step
    /// began.
    pub async fn step<T, E: Into<Box<dyn Error>>>(
        &mut self,
        awaited: &str,
        step: impl Future<Output = Result<T, E>>,
    ) -> Result<T, Box<dyn Error>> {
        let database_url = self.database_url;
        let reported = async {
            tokio::select! {
                done = step => done,
                never = report_waiting(database_url, awaited) => match never {},
            }
        };
        self.stop.unless(awaited, reported).await
    }
}

async fn report_waiting(database_url: &str, awaited: &str) -> std::convert::Infallible {
    tokio::time::sleep(FIRST_REPORT_AFTER).await;
    loop {
        match find_blocker(database_url).await {
            Some(blocker) => {
                terminal::print_error(format_args!("still waiting for {awaited}: {blocker}"))
            }
            None => terminal::print_error(format_args!("still waiting for {awaited}")),
        }
        tokio::time::sleep(NEXT_REPORT_AFTER).await;
    }
}

/// Returns a sentence that says why the database does not answer, if that can be found out.
pub async fn find_blocker(database_url: &str) -> Option<String> {
    match Place::of(database_url).ok()? {
        Place::Sqlite(file) => sqlite_blocker(&file),
        Place::Postgres(options) => {
            let address = crate::server::address(&options);
            match timeout(QUERY_TIMEOUT, options.connect()).await {
                Err(_elapsed) => Some(format!("{address} does not respond")),
                Ok(Err(error)) => Some(format!("{address}: {}", message(&error))),
                Ok(Ok(mut session)) => {
                    let holders = timeout(QUERY_TIMEOUT * 2, lock_holders(&mut session)).await;
                    let _ = timeout(QUERY_TIMEOUT, session.close()).await;
                    match holders {
                        Err(_elapsed) => Some(format!("{address} does not respond")),
                        Ok(holders) => holders
                            .ok()
                            .filter(|holders| !holders.is_empty())
                            .map(|holders| holders.join("; ")),
                    }
                }
            }
        }
    }
}

fn sqlite_blocker(file: &Path) -> Option<String> {
    let holders: Vec<_> = locked_by(file).into_iter().map(|id| format!("process {id}")).collect();
    (!holders.is_empty())
        .then(|| format!("{} is locked by {}", file.display(), holders.join(" and ")))
}

/// Describes the sessions that hold a lock which another session of this database is waiting for,
/// and that are not waiting themselves. It ignores row locks, because a start never waits for one.
async fn lock_holders(session: &mut sqlx::PgConnection) -> Result<Vec<String>, sqlx::Error> {
    let (high, low) = (ADVISORY_LOCK >> 32, ADVISORY_LOCK & 0xffff_ffff);
    let ask = format!(
        "SELECT DISTINCT CASE waits.locktype WHEN 'relation' \
         THEN 'the table ' || waits.relation::regclass ELSE 'the migration lock' END, holder.pid, \
         coalesce(nullif(holder.application_name, ''), '-'), coalesce(holder.usename, '-'), \
         coalesce(nullif(holder.state, ''), 'not shown'), coalesce(extract(epoch \
         FROM now() - holder.xact_start)::bigint, 0) FROM pg_locks AS waits CROSS \
         JOIN LATERAL unnest(pg_blocking_pids(waits.pid)) AS blocker (pid) \
         JOIN pg_stat_activity AS holder ON holder.pid = blocker.pid WHERE NOT waits.granted \
         AND waits.database = (SELECT oid FROM pg_database WHERE datname = current_database()) \
         AND (waits.locktype = 'relation' OR waits.locktype = 'advisory' \
         AND waits.classid::bigint = {high} AND waits.objid::bigint = {low}) AND NOT EXISTS \
         (SELECT 1 FROM pg_locks AS other WHERE other.pid = holder.pid AND NOT other.granted)"
    );
    let mut holders = BTreeSet::new();
    for _ in 0..QUERY_ATTEMPTS {
        // This is not a prepared statement, because a pooler may run each statement in another
        // session.
        for row in sqlx::raw_sql(sqlx::AssertSqlSafe(ask.clone())).fetch_all(&mut *session).await? {
            let (held, id, application): (String, i32, String) =
                (row.try_get(0)?, row.try_get(1)?, row.try_get(2)?);
            let (role, state, seconds): (String, String, i64) =
                (row.try_get(3)?, row.try_get(4)?, row.try_get(5)?);
            let since = humantime::format_duration(Duration::from_secs(
                u64::try_from(seconds).unwrap_or(0),
            ));
            holders.insert(format!(
                "{held} is held by session {id} ({application}, role {role}, {state}, in a \
                     transaction for {since})"
            ));
        }
        if !holders.is_empty() {
            break;
        }
        tokio::time::sleep(QUERY_PAUSE).await;
    }
    Ok(holders.into_iter().collect())
}
