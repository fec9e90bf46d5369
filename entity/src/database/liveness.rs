//! Tells a slow statement from one whose connection is gone.
//!
//! A firewall, an address translator or a failover can forget an open connection without a word.
//! Then nothing arrives any more, not even an error, and the operating system may need a quarter of
//! an hour to notice. sqlx cannot set a keepalive, and a proxy in between would answer it.
//!
//! A plain timeout is no way out. A commit that waits for a standby goes on after we hang up, and
//! one more session for each try would use up `max_connections`. So a check asks the server over a
//! new connection whether it still works on the statement.

use std::time::Duration;

use sea_orm::sqlx::{self, ConnectOptions as _, Connection as _, Row as _};
use tokio::sync::Mutex;
use tokio::time::{Instant, sleep, timeout};

use super::session::connect_options;

/// After this time without a response, the server is checked. It is longer than a batch waits for
/// locks.
const CHECK_DELAY: Duration = Duration::from_secs(2);
const CHECK_TIMEOUT: Duration = Duration::from_secs(2);
/// Many statements may wait at the same time, so the result of a check serves all of them for this
/// long.
const RESULT_LIFETIME: Duration = Duration::from_secs(1);
/// If a check takes longer, the server or this machine may have too much to do. Then a silent
/// connection proves nothing.
const MAX_RELIABLE_CHECK_TIME: Duration = Duration::from_millis(500);
/// After so many unclear checks in a row, the connection is given up.
const MAX_UNCLEAR_CHECKS: u32 = 3;
/// While the standby is away, every check sees that. The log says it only this often.
const STANDBY_WARNING_INTERVAL: Duration = Duration::from_secs(60);

/// The first characters of the statements that have been running for a second, and whether each
/// waits for a standby. A role needs no privilege to see this of its own sessions.
const LONG_STATEMENTS: &str = "SELECT left(query, 100), wait_event = 'SyncRep' \
     FROM pg_stat_activity \
     WHERE datname = current_database() AND state = 'active' AND pid <> pg_backend_pid() \
     AND clock_timestamp() - query_start > interval '1 second'";

#[derive(Debug)]
pub(super) struct LivenessCheck {
    url: String,
    last: Mutex<Option<LongStatements>>,
    standby_warned_at: Mutex<Option<Instant>>,
}

/// The result of a check.
#[derive(Debug)]
struct LongStatements {
    at: Instant,
    texts: Vec<String>,
    is_prompt: bool,
}

impl LivenessCheck {
    pub(super) fn new(url: &str) -> Self {
        Self { url: url.into(), last: Mutex::default(), standby_warned_at: Mutex::default() }
    }

    /// Returns once a response to this statement can no longer be expected.
    pub(super) async fn until_lost(&self, statement: &str) {
        let mut unclear = 0;
        while unclear < MAX_UNCLEAR_CHECKS {
            sleep(CHECK_DELAY).await;
            let mut is_running = self.is_running(statement).await;
            if is_running == Some(false) {
                // The result may be from a moment at which the statement had only just begun, or
                // its response may be on its way.
                sleep(RESULT_LIFETIME).await;
                is_running = self.is_running(statement).await;
            }
            unclear = match is_running {
                Some(true) => 0,
                Some(false) => return,
                None => unclear + 1,
            }
        }
    }

    /// Returns `None` if the check is unclear.
    async fn is_running(&self, statement: &str) -> Option<bool> {
        let mut last = self.last.lock().await;
        let result = match last.take().filter(|result| result.at.elapsed() < RESULT_LIFETIME) {
            Some(result) => result,
            None => {
                let began = Instant::now();
                // On the heap, because this future is large.
                let texts = timeout(CHECK_TIMEOUT, Box::pin(self.long_statements()))
                    .await
                    .ok()
                    .and_then(Result::ok);
                let is_prompt = texts.is_some() && began.elapsed() < MAX_RELIABLE_CHECK_TIME;
                LongStatements { at: Instant::now(), texts: texts.unwrap_or_default(), is_prompt }
            }
        };
        let LongStatements { texts, is_prompt, .. } = last.insert(result);
        let is_running =
            texts.iter().any(|text| !text.is_empty() && statement.starts_with(text.as_str()));
        (is_running || *is_prompt).then_some(is_running)
    }

    /// Opens a connection of its own, because all those of the pool may be waiting.
    async fn long_statements(&self) -> Result<Vec<String>, sqlx::Error> {
        let mut connection = connect_options(&self.url)?.connect().await?;
        // This is not a prepared statement, because a pooler may run each statement in another
        // session.
        let rows = sqlx::raw_sql(LONG_STATEMENTS).fetch_all(&mut connection).await?;
        connection.close().await?;
        if rows.iter().any(|row| matches!(row.try_get(1), Ok(Some(true)))) {
            self.warn_of_absent_standby().await;
        }
        rows.iter()
            .map(|row| Ok(row.try_get::<Option<String>, _>(0)?.unwrap_or_default()))
            .collect()
    }

    async fn warn_of_absent_standby(&self) {
        let mut warned_at = self.standby_warned_at.lock().await;
        if warned_at.is_none_or(|at| at.elapsed() >= STANDBY_WARNING_INTERVAL) {
            *warned_at = Some(Instant::now());
            tracing::warn!(
                "commits wait for a synchronous standby that does not confirm them, so new \
                 requests get 503; bring the standby back (docs/operate/postgresql.md#failover)"
            );
        }
    }
}
