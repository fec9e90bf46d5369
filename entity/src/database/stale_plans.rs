//! No plan of PostgreSQL depends on when it was made.
//!
//! A session plans each `statement!` beside small tables or stale statistics. Then the tables grow,
//! and the statement must not read much more than it does after an `ANALYZE`.
//! `api/tests/it/databases/early_plans.rs` has the statements that are built for each call.

use std::collections::BTreeMap;
use std::ops::Range;
use std::time::Duration;

use sea_orm::sqlx::pool::PoolConnection;
use sea_orm::sqlx::postgres::PgRow;
use sea_orm::sqlx::{self, AssertSqlSafe, Postgres, Row as _};
use sea_orm::{ConnectionTrait as _, Database as SeaDatabase};

use super::open::INDEX_ORDER_SQL;
use super::snapshot::RegisteredStatement;
use super::{Database, DatabaseSettings, Planning};

const ROWS: u32 = 20_000;

/// Runs a statement, undoes it, and returns the pages and rows that it has read. Made-up values may
/// break a constraint, but only after the search.
const READS: &str = "CREATE FUNCTION pg_temp.counted() RETURNS bigint LANGUAGE sql AS $$
        SELECT sum(pg_stat_get_xact_blocks_fetched(oid) + pg_stat_get_xact_tuples_returned(oid))
        FROM unnest(current_setting('test.relations')::oid[]) AS oid $$;
    CREATE FUNCTION pg_temp.reads(statement text) RETURNS bigint LANGUAGE plpgsql AS $$
    DECLARE before bigint := pg_temp.counted(); BEGIN
        BEGIN EXECUTE statement; RAISE data_exception;
        EXCEPTION WHEN data_exception OR integrity_constraint_violation OR cardinality_violation
        THEN END;
        RETURN pg_temp.counted() - before;
    END $$;
    SELECT set_config('test.relations', array_agg(oid)::text, false) FROM pg_class
        WHERE relnamespace = 'public'::regnamespace;
    DO $$ DECLARE name text; BEGIN
        FOR name IN SELECT tablename FROM pg_tables WHERE schemaname = 'public' LOOP
            EXECUTE format('ALTER TABLE %I SET (autovacuum_enabled = off)', name);
        END LOOP;
    END $$;
    INSERT INTO webhook (id, account, url, secret, allows_private, created_at_ms)
        OVERRIDING SYSTEM VALUE VALUES (2, 'other', '', '', 0, 0)";

/// Adds settled rows of one account to each table that grows. With `backlogs`, a tenth of them wait
/// for a job.
fn rows_sql(Range { start, end }: Range<u32>, backlogs: bool) -> String {
    let numbers = format!(
        "FROM (SELECT i, lpad(i::text, 36, '0') AS id, sha256(i::text::bytea) AS digest, \
         CASE WHEN {backlogs} AND i % 10 = 0 THEN i / 10 % 4 END AS waits, 4e12::bigint + i AS later \
         FROM generate_series({start}, {end} - 1) AS i) AS numbers"
    );
    format!(
        "INSERT INTO reservation (id, account, status, item_code, quantity, reserved_by, booking_id,
            created_at_ms, updated_at_ms, client_reference, starts_at_us)
        SELECT id, 'local', 'confirmed', 'ROOM', 1, 'taro', i, i, i, 'order-' || i, i {numbers};
        INSERT INTO idempotency_key (digest, account, operation, fingerprint_version, fingerprint,
            request, reservation_id, reference, attempt, lease_token, created_at_ms, state,
            answer_status, answer_content_type, answer_body, completed_at_ms, expires_at_ms)
        SELECT digest, 'local', 'createReservation', 1, digest, '{{}}', id, id, 1, id, i,
            'completed', 201, 'application/json', '{{}}', i, later {numbers} WHERE waits IS NULL;
        INSERT INTO idempotency_key (digest, account, operation, fingerprint_version, fingerprint,
            request, reservation_id, reference, attempt, lease_token, created_at_ms, state,
            lease_until_ms, next_look_at_ms, unsent_attempt, accepted_at_ms, unsent_item)
        SELECT digest, 'local', 'createReservation', 1, digest, '{{}}', id, id, 1, id, i,
            (ARRAY['in_progress', 'in_progress', 'outcome_unknown', 'released'])[waits + 1],
            CASE WHEN waits < 2 THEN i END, CASE WHEN waits >= 2 THEN i END,
            CASE WHEN waits = 0 THEN 1 END, CASE WHEN waits = 0 THEN i END,
            CASE WHEN waits = 0 THEN 'room' END {numbers} WHERE waits IS NOT NULL;
        INSERT INTO attempt_journal (reference, attempt, what, result, duration_ms, at_ms, worker)
        SELECT id, 1, 'book', 'booked', 1, later, 'worker' {numbers};
        INSERT INTO webhook_event (webhook_id, event_type, operation, reservation_id, key_id,
            client_reference, created_at_ms, next_attempt_at_ms, delivered_at_ms)
        SELECT 2, '', '', id, id, 'order-' || i, later, CASE WHEN waits IS NOT NULL THEN i END,
            CASE WHEN waits IS NULL THEN i END {numbers};
        INSERT INTO closed_order (digest, account, client_reference, closed_at_ms,
            reviewed_closings, next_check_at_ms)
        SELECT digest, 'local', 'closed-' || i, i, (waits IS DISTINCT FROM 1)::int,
            CASE WHEN waits = 0 THEN i END {numbers} WHERE i % 5 = 0"
    )
}

/// One session of the service, with every statement prepared.
struct Planner {
    session: PoolConnection<Postgres>,
    /// The commands that run each statement, by its name.
    commands: BTreeMap<String, Vec<String>>,
}

impl Planner {
    async fn new() -> Self {
        let server = std::env::var("TEST_DATABASE_URL").expect("run this test with .ci/test");
        let name = format!("t{}", uuid::Uuid::new_v4().simple());
        let admin = SeaDatabase::connect(&server).await.unwrap();
        admin.execute_unprepared(&format!("CREATE DATABASE {name}")).await.unwrap();
        let url = format!("{server}{}dbname={name}", if server.contains('?') { '&' } else { '?' });
        let settings = DatabaseSettings { url, pool: 1, acquire_timeout: Duration::from_secs(60) };
        let db = Database::connect(&settings).await.unwrap();
        db.migrate().await.unwrap();
        let session = db.0.pool.get_postgres_connection_pool().acquire().await.unwrap();
        let mut planner = Self { session, commands: BTreeMap::new() };
        planner.run(READS).await;
        for statement in inventory::iter::<RegisteredStatement>() {
            for (form, (text, planning)) in (statement.postgres_forms)().into_iter().enumerate() {
                // A bare condition or a savepoint has no plan.
                if !["(", "SAVEPOINT", "ROLLBACK"].iter().any(|start| text.starts_with(start)) {
                    planner.prepare(format!("{} ({form})", statement.name), text, planning).await;
                }
            }
        }
        planner
    }

    async fn run(&mut self, sql: &str) -> Vec<PgRow> {
        let rows = sqlx::raw_sql(AssertSqlSafe(sql)).fetch_all(&mut *self.session).await;
        rows.unwrap_or_else(|error| panic!("{error}: {sql}"))
    }

    /// The service sends the type of each value. Here PostgreSQL infers them. If it cannot, this
    /// guesses the types of up to two.
    async fn prepare(&mut self, name: String, text: &str, planning: Planning) {
        let handle = format!("s{}", self.commands.len());
        let count = (1..40).rfind(|number| text.contains(&format!("${number}"))).unwrap_or(0);
        let guesses = (0..count).flat_map(|at| ["bigint", "bytea", "text"].map(|kind| (at, kind)));
        let guesses: Vec<_> = [None].into_iter().chain(guesses.map(Some)).collect();
        let mut pairs =
            guesses.iter().flat_map(|one| guesses.iter().map(move |other| [one, other]));
        let mut first_error = None;
        loop {
            let pair = pairs.next().unwrap_or_else(|| panic!("{name}: {first_error:?}"));
            // A parameter that the text leaves out needs a type too.
            let is_used = |number| text.contains(&format!("${number}"));
            let mut types =
                Vec::from_iter((1..=count).map(|n| if is_used(n) { "unknown" } else { "text" }));
            pair.into_iter().flatten().for_each(|(at, kind)| types[*at] = kind);
            let declared =
                if count == 0 { String::new() } else { format!("({})", types.join(",")) };
            let prepare = format!("PREPARE {handle} {declared} AS {text}");
            match sqlx::raw_sql(AssertSqlSafe(prepare)).execute(&mut *self.session).await {
                Ok(_) => break,
                Err(error) => first_error.get_or_insert(error),
            };
        }
        let inferred = format!(
            "SELECT unnest(parameter_types)::text FROM pg_prepared_statements WHERE name = '{handle}'"
        );
        let types: Vec<String> = self.run(&inferred).await.iter().map(|row| row.get(0)).collect();
        let settings = if planning == Planning::Statistics { "" } else { INDEX_ORDER_SQL };
        // The first text finds the whole account, and the second one is a list in JSON.
        let commands = [("local", 2), ("[2]", 0), ("[2]", 2)].map(|(text, number)| {
            let value = |kind: &String| {
                let one = match kind.trim_end_matches("[]") {
                    "text" | "bytea" => text.to_owned(),
                    "boolean" => "true".to_owned(),
                    _ => number.to_string(),
                };
                if kind.ends_with("[]") { format!("'{{{one},{one}}}'") } else { format!("'{one}'") }
            };
            let values = types.iter().map(value).collect::<Vec<_>>().join(", ");
            let values = if values.is_empty() { values } else { format!("({values})") };
            format!("{settings} SELECT pg_temp.reads($$EXECUTE {handle} {values}$$)")
        });
        self.commands.insert(name, commands.into());
    }

    /// Runs each statement. Its first run makes its plan.
    async fn reads(&mut self) -> BTreeMap<String, i64> {
        let mut reads = BTreeMap::new();
        for (name, commands) in self.commands.clone() {
            for (number, command) in commands.iter().enumerate() {
                reads.insert(format!("{name}, values {number}"), self.run(command).await[0].get(0));
            }
        }
        reads
    }
}

/// Plans after the commands `before`, and returns the reads beside large tables. With `replan`, it
/// plans again after the growth and that command.
async fn reads_after(before: &[&str], replan: Option<&str>) -> BTreeMap<String, i64> {
    let mut planner = Planner::new().await;
    for command in before {
        planner.run(command).await;
    }
    planner.reads().await;
    planner.run(&rows_sql(5000..5000 + ROWS, true)).await;
    if let Some(command) = replan {
        planner.run(command).await;
    }
    planner.reads().await
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn no_statement_reads_more_because_of_when_it_was_planned() {
    let [one, hundred, many] = [1, 125, 2000].map(|rows| rows_sql(0..rows, false));
    let states: [(&str, &[&str]); 6] = [
        ("no statistics", &[]),
        ("no statistics and 125 rows", &[&hundred]),
        ("statistics of no row", &["ANALYZE"]),
        ("statistics of one row", &[&one, "ANALYZE"]),
        ("statistics of settled rows", &[&many, "VACUUM ANALYZE"]),
        ("statistics of expired keys", &[&many, "DELETE FROM idempotency_key", "VACUUM ANALYZE"]),
    ];
    let with_statistics = reads_after(&[&many], Some("ANALYZE")).await;
    let mut excessive = Vec::new();
    for (state, before) in states {
        for (session, replan) in
            [("an old session", None), ("a new session", Some("DISCARD PLANS"))]
        {
            for (name, reads) in reads_after(before, replan).await {
                let needed = with_statistics[&name];
                let line = format!("{state}, {session}: {name} reads {reads} instead of {needed}");
                excessive.extend((reads > 3 * needed + 100).then_some(line));
            }
        }
    }
    assert!(excessive.is_empty(), "{excessive:#?}");
}
