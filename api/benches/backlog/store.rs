//! The database of a part, with queries that create and count its backlog.

use std::ops::Deref;
use std::path::Path;

use crate::common::backlog;
use crate::common::database::{Database, Engine};
use crate::common::distant::DistantDatabase;

pub struct Store {
    database: Database,
    delay_ms: Option<u64>,
    /// Only the processes under test use it.
    distant: Option<DistantDatabase>,
}

impl Deref for Store {
    type Target = Database;

    fn deref(&self) -> &Database {
        &self.database
    }
}

impl Store {
    pub async fn create(engine: Engine, folder: &Path, delay_ms: Option<u64>) -> Self {
        Self::new(Database::create(engine, folder).await, delay_ms).await
    }

    /// Copies a PostgreSQL database with its statistics. Its counts of reads begin at zero.
    pub async fn copy(&self) -> Self {
        Self::new(self.database.copy().await, self.delay_ms).await
    }

    async fn new(database: Database, delay_ms: Option<u64>) -> Self {
        let distant = match delay_ms {
            Some(delay_ms) => DistantDatabase::of(&database, delay_ms).await,
            None => None,
        };
        Self { database, delay_ms, distant }
    }

    pub fn process_url(&self) -> String {
        self.distant.as_ref().map_or_else(|| self.url(None), |distant| distant.url.clone())
    }

    /// The round trips of the processes so far, if a proxy counts them.
    pub fn round_trips(&self) -> Option<u64> {
        self.distant.as_ref().map(DistantDatabase::round_trips)
    }

    /// Records that the bookings were made at this origin. Otherwise a server would look them up
    /// there before it starts.
    pub async fn set_origin(&self, origin: &str) {
        self.execute(&format!("UPDATE booking_system SET origin = '{origin}'")).await;
    }

    /// The number of unsettled keys that were created until `until_ms`.
    pub async fn unsettled(&self, until_ms: i64) -> i64 {
        let states = "state IN ('in_progress', 'outcome_unknown')";
        self.number(&format!(
            "SELECT count(*) AS n FROM idempotency_key \
             WHERE {states} AND created_at_ms <= {until_ms}"
        ))
        .await
    }

    /// The creation time of the newest key.
    pub async fn newest_ms(&self) -> i64 {
        self.number("SELECT max(created_at_ms) AS n FROM idempotency_key").await
    }

    /// The number of keys in this state that were created until `until_ms`.
    pub async fn of_state(&self, state: &str, until_ms: i64) -> i64 {
        self.number(&format!(
            "SELECT count(*) AS n FROM idempotency_key WHERE state = '{state}' \
             AND created_at_ms <= {until_ms}"
        ))
        .await
    }

    /// The number of keys that expired long ago.
    pub async fn expired(&self) -> i64 {
        self.number(backlog::COUNT).await
    }

    pub async fn add_expired(&self, rows: usize) {
        let is_postgres = self.engine == Engine::Postgres;
        self.execute(&backlog::expired_keys(is_postgres, rows)).await;
        if is_postgres {
            self.execute("ANALYZE").await;
            self.execute(backlog::WATCH).await;
        }
    }

    /// The largest number of keys that one statement deleted, and the number of deadlocks so far.
    /// `None` on SQLite.
    pub async fn batches(&self) -> Option<(i64, i64)> {
        if self.engine == Engine::Sqlite {
            return None;
        }
        let largest = self.number("SELECT coalesce(max(n), 0) AS n FROM batch").await;
        Some((
            largest,
            self.number(
                "SELECT deadlocks AS n FROM pg_stat_database WHERE datname = current_database()",
            )
            .await,
        ))
    }
}
