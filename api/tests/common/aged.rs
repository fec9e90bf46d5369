//! Fills a database with settled rows and with backlogs, and counts what PostgreSQL reads. Real
//! requests would take minutes to make these rows.

use std::collections::BTreeMap;
use std::ops::Range;

use super::database::{Database, Engine};
use super::wait::eventually;

/// A time in the year 2100, in milliseconds.
pub const FUTURE_MS: i64 = 4_102_444_800_000;

/// SQL for [`id`] of the number `n`.
const ID: &str = "('00000000-0000-7000-8000-' || (100000000000 + n))";
const REQUEST: &str = r#"'{"item_code":"ROOM-101","quantity":1,"reserved_by":"taro"}'"#;

/// The reference of the key with this number, and the id of its reservation.
pub fn id(number: usize) -> String {
    format!("00000000-0000-7000-8000-1{number:011}")
}

#[derive(Clone, Copy, Debug)]
pub enum KeyKind {
    Completed,
    Expired,
    /// Its worker has a lease.
    Running,
    /// Its worker has died, and may have called.
    Stale,
    /// Its caller has a 202, and its worker has died before the call.
    Unsent,
    /// Its recheck is due.
    Unknown,
    /// Its final check is due.
    Released,
}

/// What counts as a read.
#[derive(Clone, Copy)]
pub enum Reads {
    /// Index entries, also those of deleted rows, and the rows of sequential scans.
    All,
    /// Only current rows. A job may reread up to a page of dead index entries per batch, and their
    /// number depends on the timing.
    LiveRows,
}

#[derive(Clone, Copy)]
pub enum EventState {
    Due,
    Delivered,
    GivenUp,
}

impl Database {
    /// Adds bookings with their keys, call logs and delivered events, and a webhook. PostgreSQL gets
    /// statistics from this quiet time, and keeps them.
    pub async fn age(&self, bookings: usize, webhook_url: &str) {
        self.execute(&format!(
            "INSERT INTO webhook (account, url, secret, allows_private, created_at_ms) \
             VALUES ('local', '{webhook_url}', 'whsec_{}', 1, 1)",
            "A".repeat(32)
        ))
        .await;
        self.add_bookings(0..bookings).await;
        self.add_events(0..bookings, "delivered_at_ms", FUTURE_MS).await;
        let order =
            "closed_order (digest, account, client_reference, closed_at_ms, reviewed_closings)";
        let values = format!("{}, 'local', 'closed-' || n, n, 1", self.digest_sql());
        self.insert_numbered(0..bookings / 10, order, &values).await;
        if self.engine == Engine::Postgres {
            self.stop_autovacuum().await;
            self.execute("VACUUM ANALYZE").await;
        }
    }

    pub async fn stop_autovacuum(&self) {
        let tables =
            ["idempotency_key", "reservation", "attempt_journal", "webhook_event", "closed_order"];
        let keep = tables.map(|name| format!("ALTER TABLE {name} SET (autovacuum_enabled = off)"));
        self.execute(&keep.join(";")).await;
    }

    /// Adds reservations with their keys and call logs.
    pub async fn add_bookings(&self, numbers: Range<usize>) {
        self.add_keys(numbers.clone(), KeyKind::Completed).await;
        self.add_calls(numbers.clone(), 1, FUTURE_MS).await;
        let reservation = "reservation (id, account, status, item_code, quantity, reserved_by, \
             booking_id, created_at_ms, updated_at_ms, client_reference, starts_at_us, note)";
        let values = format!(
            "{ID}, 'local', 'confirmed', 'ROOM-101', 1, 'taro', 'OLD-' || n, 1, 1, 'order-' || n, \
             n, {REQUEST}"
        );
        self.insert_numbered(numbers, reservation, &values).await;
    }

    /// Adds reservations that never end, and whose keys have expired.
    pub async fn add_open_reservations(&self, numbers: Range<usize>) {
        let reservation = "reservation (id, account, status, item_code, quantity, reserved_by, \
             booking_id, created_at_ms, updated_at_ms, client_reference)";
        let values =
            format!("{ID}, 'local', 'confirmed', 'ROOM-101', 1, 'taro', 'OLD-' || n, 1, 1, NULL");
        self.insert_numbered(numbers, reservation, &values).await;
    }

    pub async fn add_keys(&self, numbers: Range<usize>, kind: KeyKind) {
        let request = self.bytes_sql(REQUEST);
        let completed = |expires_at_ms: i64| {
            let body = self.bytes_sql(&format!("'{{{}}}'", " ".repeat(250)));
            (
                "answer_status, answer_content_type, answer_body, completed_at_ms, expires_at_ms",
                format!("'completed', 201, 'application/json', {body}, n, {expires_at_ms} + n"),
            )
        };
        let (columns, values) = match kind {
            KeyKind::Completed => completed(FUTURE_MS),
            KeyKind::Expired => completed(0),
            KeyKind::Running => ("lease_until_ms", format!("'in_progress', {FUTURE_MS}")),
            KeyKind::Stale => ("lease_until_ms", "'in_progress', n".into()),
            KeyKind::Unsent => {
                let before_its_deadline = format!("'in_progress', n, {FUTURE_MS}, 1");
                ("lease_until_ms, accepted_at_ms, unsent_attempt", before_its_deadline)
            }
            KeyKind::Unknown => {
                ("next_look_at_ms, maybe_sent_until_ms", "'outcome_unknown', n, n".into())
            }
            KeyKind::Released => ("next_look_at_ms", "'released', n".into()),
        };
        let key = format!(
            "idempotency_key (digest, account, operation, fingerprint_version, fingerprint, request, \
             reservation_id, reference, attempt, lease_token, created_at_ms, state, {columns})"
        );
        let digest = self.digest_sql();
        let values = format!(
            "{digest}, 'local', 'createReservation', 1, {digest}, {request}, {ID}, {ID}, 1, {ID}, \
             n, {values}"
        );
        self.insert_numbered(numbers, &key, &values).await;
    }

    /// Adds `per_key` entries to the call log of each key, a millisecond apart after `from_ms`.
    pub async fn add_calls(&self, keys: Range<usize>, per_key: usize, from_ms: i64) {
        let entry =
            "attempt_journal (reference, attempt, what, result, duration_ms, at_ms, worker)";
        let reference = ID.replace('n', &format!("{} + n % {}", keys.start, keys.len()));
        let values = format!("{reference}, 1, 'look up', 'unknown', n, {from_ms} + n, 'worker'");
        self.insert_numbered(0..keys.len() * per_key, entry, &values).await;
    }

    pub async fn add_due_events(&self, numbers: Range<usize>) {
        self.add_events(numbers, "next_attempt_at_ms", FUTURE_MS).await;
    }

    /// Adds events that are so many `days` old.
    pub async fn add_old_events(&self, numbers: Range<usize>, days: i64, state: EventState) {
        let now_ms = std::time::UNIX_EPOCH.elapsed().unwrap().as_millis() as i64;
        let time_column = match state {
            EventState::Due => "next_attempt_at_ms",
            EventState::Delivered => "delivered_at_ms",
            // Such an event has neither time, so its number goes into a column without an effect.
            EventState::GivenUp => "attempts",
        };
        self.add_events(numbers, time_column, now_ms - days * 86_400_000).await;
    }

    pub async fn waiting_events(&self) -> i64 {
        self.number("SELECT count(*) AS n FROM webhook_event WHERE next_attempt_at_ms IS NOT NULL")
            .await
    }

    /// Counts what PostgreSQL has read so far. This ends all sessions.
    pub async fn rows_read(&self, reads: Reads) -> i64 {
        let by_index = match reads {
            Reads::All => "(SELECT sum(idx_tup_read) FROM pg_stat_user_indexes)",
            Reads::LiveRows => "sum(idx_tup_fetch)",
        };
        let count = format!(
            "SELECT ({by_index} + sum(seq_tup_read))::bigint AS n FROM pg_stat_user_tables"
        );
        self.end_all_sessions().await;
        self.number(&count).await
    }

    /// Like [`Database::rows_read`] with [`Reads::LiveRows`], for each table.
    pub async fn rows_read_by_table(&self) -> BTreeMap<String, i64> {
        const COUNTS: &str = "SELECT relname::text, coalesce(idx_tup_fetch, 0) + seq_tup_read FROM pg_stat_user_tables";
        self.end_all_sessions().await;
        let rows = self.rows(COUNTS).await;
        rows.iter().map(|row| row.try_get_many_by_index().expect("a name and a number")).collect()
    }

    /// A session reports its reads at the latest when it ends.
    async fn end_all_sessions(&self) {
        const END_OTHERS: &str = "SELECT count(pg_terminate_backend(pid)) AS n FROM pg_stat_activity \
             WHERE datname = current_database() AND pid <> pg_backend_pid()";
        self.close_idle_connection().await;
        eventually("all sessions end", async || (self.number(END_OTHERS).await == 0).then_some(()))
            .await;
    }

    async fn add_events(&self, numbers: Range<usize>, time_column: &str, created_at_ms: i64) {
        let event = format!(
            "webhook_event (webhook_id, event_type, operation, reservation_id, key_id, \
             client_reference, created_at_ms, {time_column})"
        );
        let values = format!(
            "(SELECT min(id) FROM webhook), 'reservation.confirmed', 'createReservation', {ID}, \
             {ID}, 'order-' || n, {created_at_ms}, n"
        );
        self.insert_numbered(numbers, &event, &values).await;
    }

    /// Inserts one row per number, which `values` knows as `n`.
    async fn insert_numbered(&self, Range { start, end }: Range<usize>, into: &str, values: &str) {
        self.execute(&format!(
            "INSERT INTO {into} WITH RECURSIVE number(n) AS (SELECT {start} UNION ALL \
             SELECT n + 1 FROM number WHERE n + 1 < {end}) SELECT {values} FROM number"
        ))
        .await;
    }

    const fn digest_sql(&self) -> &'static str {
        match self.engine {
            Engine::Postgres => "sha256(n::text::bytea)",
            Engine::Sqlite => "randomblob(32)",
        }
    }

    fn bytes_sql(&self, text: &str) -> String {
        match self.engine {
            Engine::Postgres => format!("{text}::bytea"),
            Engine::Sqlite => format!("CAST({text} AS BLOB)"),
        }
    }
}
