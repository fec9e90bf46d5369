//! The database of a world, its faults, and the queries of the final checks.

use std::ops::Deref;
use std::path::Path;
use std::time::Duration;

use sea_orm::{ConnectionTrait, DatabaseConnection, DbErr, QueryResult, Statement};

use super::common::clock::Clock;
use super::common::database::{self, Engine};
use super::server::PrivateServer;

pub struct Database {
    database: database::Database,
    /// The clock of all processes of a world (SQLite).
    pub clock: Option<Clock>,
    /// A shared connection for frequent queries.
    shared: tokio::sync::OnceCell<DatabaseConnection>,
}

impl Deref for Database {
    type Target = database::Database;

    fn deref(&self) -> &database::Database {
        &self.database
    }
}

/// The lease of a key as the database sees it.
pub struct Lease {
    pub state: String,
    /// The remaining time. Negative if the lease has expired, `None` if the key has no lease.
    pub left_ms: Option<i64>,
    /// The age of its reference.
    pub age_ms: i64,
}

/// A key whose outcome is unknown.
pub struct UnknownKey {
    pub reference: String,
    pub reservation_id: String,
    pub operation: String,
    /// The values after a `PATCH`.
    pub change_to: serde_json::Value,
}

/// A row of the table `reservation`.
pub struct Reservation {
    pub id: String,
    pub status: String,
    pub booking_id: String,
    pub quantity: i64,
}

impl Database {
    /// Creates the database on this server, or else on the one at `TEST_DATABASE_URL`.
    pub async fn create(
        engine: Engine,
        folder: &Path,
        server: Option<&PrivateServer>,
        has_clock: bool,
    ) -> Self {
        let clock = (has_clock && engine == Engine::Sqlite).then(|| Clock::new(folder, "clock"));
        let database = match server {
            Some(server) => database::Database::create_on(server.url()).await,
            None => database::Database::create(engine, folder).await,
        };
        Self { database, clock, shared: tokio::sync::OnceCell::new() }
    }

    /// Blocks all writes for this long. Reads continue. Returns false if the lock failed.
    pub async fn block_writes(&self, length: Duration) -> bool {
        // Another fault may end all sessions at this moment, including ours.
        let Ok(connection) = self.try_connect().await else { return false };
        let lock = match self.engine {
            Engine::Sqlite => "BEGIN IMMEDIATE",
            Engine::Postgres => "BEGIN; LOCK TABLE idempotency_key, reservation IN SHARE MODE",
        };
        // Under constant writes, the lock may time out.
        let locked = connection.execute_unprepared(lock).await.is_ok();
        if locked {
            tokio::time::sleep(length).await;
        }
        let _ = connection.close().await;
        locked
    }

    /// Ends every session (PostgreSQL). Returns false if the server is down.
    pub async fn end_sessions(&self) -> bool {
        let sql = format!(
            "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE datname = '{}'",
            self.name()
        );
        self.try_as_admin(&sql).await.is_ok()
    }

    /// The lease of the key with this reference, or `None` if there is no such key.
    pub async fn lease(&self, reference: &str) -> Result<Option<Lease>, DbErr> {
        let now = match self.engine {
            Engine::Sqlite => "CAST(round(unixepoch('subsec') * 1000) AS INTEGER)",
            Engine::Postgres => "(extract(epoch FROM statement_timestamp()) * 1000)::bigint",
        };
        let sql = format!(
            "SELECT state, lease_until_ms - {now} AS left_ms, {now} - created_at_ms AS age_ms \
             FROM idempotency_key WHERE reference = $1"
        );
        let connection = self.shared.get_or_try_init(|| self.try_connect()).await?;
        let row = connection
            .query_one_raw(Statement::from_sql_and_values(
                self.engine.backend(),
                sql,
                [reference.into()],
            ))
            .await?;
        // This process reads the SQLite file with the real clock, but the services may have a
        // stepped one.
        let offset_ms = self.clock.as_ref().map_or(0, Clock::offset_ms);
        let read = |row: QueryResult| {
            let left_ms = row.try_get::<Option<i64>>("", "left_ms")?;
            let age_ms = row.try_get::<i64>("", "age_ms")? + offset_ms;
            Ok(Lease {
                state: row.try_get("", "state")?,
                left_ms: left_ms.map(|left| left - offset_ms),
                age_ms,
            })
        };
        row.map(read).transpose()
    }

    /// The number of unsettled keys, without those that only an operator can settle.
    pub async fn unsettled(&self) -> i64 {
        let sql = "SELECT count(*) AS n FROM idempotency_key \
             WHERE state = 'in_progress' OR next_look_at_ms IS NOT NULL";
        self.number(sql).await
    }

    /// State and reference of every key that is neither completed nor finally released.
    pub async fn open_keys(&self) -> Vec<(String, String)> {
        let sql = "SELECT state, reference FROM idempotency_key \
             WHERE state IN ('in_progress', 'outcome_unknown') OR next_look_at_ms IS NOT NULL";
        let text = |row: &QueryResult, column| row.try_get("", column).expect("a text");
        self.rows(sql)
            .await
            .iter()
            .map(|row| (text(row, "state"), text(row, "reference")))
            .collect()
    }

    /// Empty while the database is away.
    pub async fn unknown_keys(&self) -> Vec<UnknownKey> {
        let sql = "SELECT reference, reservation_id, operation, change_to FROM idempotency_key \
             WHERE state = 'outcome_unknown' AND (lease_until_ms IS NULL)";
        let text = |row: &QueryResult, column| row.try_get("", column).expect("a text");
        let read = |row| UnknownKey {
            reference: text(row, "reference"),
            reservation_id: text(row, "reservation_id"),
            operation: text(row, "operation"),
            change_to: serde_json::from_slice(
                &row.try_get::<Option<Vec<u8>>>("", "change_to").ok().flatten().unwrap_or_default(),
            )
            .unwrap_or_default(),
        };
        self.try_rows(sql).await.unwrap_or_default().iter().map(read).collect()
    }

    /// The references of the keys that are marked as reported. An earlier version has no such column.
    pub async fn reported_keys(&self) -> Vec<String> {
        let sql = "SELECT reference FROM idempotency_key WHERE doubted_reference = 'created'";
        let reference = |row: &QueryResult| row.try_get("", "reference").expect("a text");
        self.try_rows(sql).await.unwrap_or_default().iter().map(reference).collect()
    }

    /// Their numbers. An earlier version has no such table.
    pub async fn closed_orders(&self) -> Vec<String> {
        let rows = self.try_rows("SELECT client_reference FROM closed_order").await;
        let number = |row: &QueryResult| row.try_get("", "client_reference").expect("a text");
        rows.unwrap_or_default().iter().map(number).collect()
    }

    pub async fn reservations(&self) -> Vec<Reservation> {
        let rows = self.rows("SELECT id, status, booking_id, quantity FROM reservation").await;
        let text = |row: &QueryResult, column| row.try_get("", column).expect("a text");
        let read = |row| Reservation {
            id: text(row, "id"),
            status: text(row, "status"),
            booking_id: text(row, "booking_id"),
            quantity: row.try_get("", "quantity").expect("a number"),
        };
        rows.iter().map(read).collect()
    }

    /// The reservation of each key that has its final response.
    pub async fn completed(&self) -> Vec<String> {
        let sql = "SELECT reservation_id FROM idempotency_key WHERE state = 'completed'";
        let id = |row: &QueryResult| row.try_get("", "reservation_id").expect("a text");
        self.rows(sql).await.iter().map(id).collect()
    }
}
