//! An upgrade of the schema does not hold up bookings, and needs no index that it drops.

use std::time::{Duration, Instant};

use migration::session::Sessions;
use sea_orm::{
    ConnectionTrait as _, DatabaseBackend, DatabaseConnection, Statement, TransactionTrait as _,
};

use crate::support::TestDatabase;

/// The number of migrations in release 0.3.0.
const RELEASED: u32 = 16;

const ONE_RESERVATION: &str = "INSERT INTO reservation (id, account, status, item_code, \
     quantity, reserved_by, booking_id, created_at_ms, updated_at_ms, starts_at_us) \
     VALUES (gen_random_uuid(), 'a', 'confirmed', 'ROOM', 1, 'taro', 'b', 1, 1, 1)";

async fn texts(raw: &DatabaseConnection, sql: &str) -> Vec<String> {
    let rows =
        raw.query_all_raw(Statement::from_string(DatabaseBackend::Postgres, sql)).await.unwrap();
    rows.iter().map(|row| row.try_get_by_index(0).unwrap()).collect()
}

/// Drops each index after so many migrations, and then applies the rest.
async fn upgrade_without(url: &str, indexes: &[(u32, &str)]) {
    let raw = sea_orm::Database::connect(url).await.unwrap();
    let mut applied = 0;
    for (before, index) in indexes {
        migration::up_to(&raw, before - applied).await.unwrap();
        applied = *before;
        raw.execute_unprepared(&format!("DROP INDEX {index}")).await.unwrap();
    }
    migration::up(&raw, Sessions::Own).await.unwrap();
}

#[tokio::test]
async fn sqlite_upgrades_although_an_administrator_has_dropped_unused_indexes() {
    let folder = tempfile::tempdir().unwrap();
    let url = format!("sqlite://{}?mode=rwc", folder.path().join("test.db").display());
    let indexes = [(15, "reservation_account_status_idx"), (20, "webhook_event_waiting_idx")];
    upgrade_without(&url, &indexes).await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn postgres_upgrades_although_an_administrator_has_dropped_unused_indexes() {
    let indexes = [
        (6, "reservation_account_status_idx, idempotency_key_reference_idx"),
        (15, "reservation_account_status_c_idx"),
        (20, "webhook_event_waiting_idx, reservation_account_c_idx"),
    ];
    upgrade_without(&TestDatabase::postgres_database().await, &indexes).await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn postgres_upgrades_although_an_administrator_has_copied_the_tables() {
    let raw = sea_orm::Database::connect(TestDatabase::postgres_database().await).await.unwrap();
    let in_0_19 = 51;
    migration::up_to(&raw, in_0_19).await.unwrap();
    let copy = "CREATE TABLE keys_copy (LIKE idempotency_key INCLUDING ALL); \
         CREATE TABLE reservations_copy (LIKE reservation INCLUDING ALL)";
    raw.execute_unprepared(copy).await.unwrap();
    migration::up(&raw, Sessions::Own).await.unwrap();
    let checked = "SELECT conrelid::regclass::text FROM pg_constraint \
         WHERE conname = 'idempotency_key_is_valid' ORDER BY 1";
    assert_eq!(texts(&raw, checked).await, ["idempotency_key", "keys_copy"]);
}

/// Another session holds the lock that a vacuum holds.
#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn an_upgrade_waits_for_a_vacuum_with_a_lock_that_stops_no_request() {
    for table in ["idempotency_key", "reservation"] {
        let url = TestDatabase::postgres_database().await;
        let [raw, upgrade] = [
            sea_orm::Database::connect(&url).await.unwrap(),
            sea_orm::Database::connect(&url).await.unwrap(),
        ];
        migration::up_to(&raw, RELEASED).await.unwrap();
        let vacuum = raw.begin().await.unwrap();
        vacuum
            .execute_unprepared(&format!("LOCK TABLE {table} IN SHARE UPDATE EXCLUSIVE MODE"))
            .await
            .unwrap();
        let upgrading = tokio::spawn(async move { migration::up(&upgrade, Sessions::Own).await });
        let waits = "SELECT mode FROM pg_locks JOIN pg_stat_activity USING (pid) \
             WHERE NOT granted AND datname = current_database()";
        let (mut modes, began) = (Vec::new(), Instant::now());
        while modes.is_empty() {
            assert!(!upgrading.is_finished(), "the upgrade did not wait for {table}");
            assert!(began.elapsed() < Duration::from_secs(120), "the upgrade hangs");
            modes = texts(&raw, waits).await;
        }
        assert_eq!(modes, ["ShareUpdateExclusiveLock"], "{table}");
        let request = "SET LOCAL lock_timeout = '30s'; UPDATE idempotency_key SET looks = 0; \
             UPDATE reservation SET version = 1";
        raw.execute_unprepared(request).await.unwrap();
        vacuum.commit().await.unwrap();
        upgrading.await.unwrap().unwrap();
    }
}

/// All migrations share one transaction, so no request could write to such a table until its index
/// is built or its rows are rewritten.
#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn no_new_migration_builds_an_index_on_a_large_table() {
    let raw = sea_orm::Database::connect(TestDatabase::postgres_database().await).await.unwrap();
    let files = "SELECT relname || ' ' || relfilenode FROM pg_class JOIN pg_index \
         ON indexrelid = oid WHERE indrelid::regclass::text IN ('attempt_journal', \
         'booking_reference', 'idempotency_key', 'reservation', 'webhook_event')";
    migration::up_to(&raw, RELEASED).await.unwrap();
    let one_event = "INSERT INTO webhook_event (webhook_id, event_type, operation, reservation_id, \
         key_id, created_at_ms) VALUES (1, 't', 'o', 'r', 'k', 1)";
    let one_key = "INSERT INTO idempotency_key (digest, account, operation, fingerprint_version, \
         fingerprint, request, reservation_id, reference, state, attempt, looks, created_at_ms) \
         VALUES (sha256(''), 'a', 'createReservation', 1, sha256(''), '{}', 'k', 'k', \
         'outcome_unknown', 1, 0, 1)";
    // An index of fewer reservations takes a tenth of a second.
    let many = ONE_RESERVATION.replace("VALUES (", "SELECT ").replace("1)", "1");
    let many = format!("{many} FROM generate_series(0, 50000)");
    raw.execute_unprepared(&format!("{many}; {one_event}; {one_key}")).await.unwrap();
    let before = texts(&raw, files).await;
    assert!(before.len() > 10, "{before:?}");
    migration::up(&raw, Sessions::Own).await.unwrap();
    let built: Vec<_> =
        texts(&raw, files).await.into_iter().filter(|index| !before.contains(index)).collect();
    assert!(
        built.is_empty(),
        "{built:?} would block bookings: use CREATE INDEX CONCURRENTLY, \
         after the transaction of `migration::up`"
    );
}

/// A build waits for the transaction of a dump, so the test can end it half-way.
#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn an_index_is_built_beside_bookings_by_one_process_and_repaired_by_the_next() {
    let fresh = TestDatabase::postgres().await;
    let raw = &fresh.raw;
    let valid = "SELECT indisvalid::text FROM pg_index \
         WHERE indexrelid = to_regclass('reservation_start_idx')";
    assert_eq!(texts(raw, valid).await, ["true"], "a new database has it at once");
    raw.execute_unprepared("DROP INDEX reservation_start_idx").await.unwrap();
    let dump = raw.begin().await.unwrap();
    dump.execute_unprepared("SET TRANSACTION ISOLATION LEVEL REPEATABLE READ; TABLE reservation")
        .await
        .unwrap();

    let builds = [(); 3].map(|()| {
        let db = raw.clone();
        tokio::spawn(async move { migration::late_indexes::build(&db, Sessions::Own).await })
    });
    crate::support::until_one_waits(&fresh).await;
    raw.execute_unprepared(&format!("SET LOCAL lock_timeout = '30s'; {ONE_RESERVATION}"))
        .await
        .unwrap();
    migration::up(raw, Sessions::Own).await.unwrap();
    // Only a process that has its turn takes so long to look.
    let has_looked_again = "state = 'idle' AND query LIKE 'SELECT pg_sleep%' \
         AND state_change - query_start >= '0.5 s' AND query_start > (SELECT min(query_start) \
         FROM pg_stat_activity WHERE datname = current_database() AND query LIKE 'CREATE INDEX%')";
    crate::support::until_a_session(raw, has_looked_again).await;
    let interrupt = "SELECT pg_cancel_backend(pid)::text FROM pg_stat_activity \
         WHERE datname = current_database() AND query ~ '^(CREATE|DROP) INDEX CONCURRENTLY'";
    assert_eq!(texts(raw, valid).await, ["false"]);
    assert_eq!(texts(raw, interrupt).await, ["true"], "only one process builds");
    dump.commit().await.unwrap();

    let mut errors = Vec::new();
    for build in builds {
        errors.extend(build.await.unwrap().err().map(|error| error.to_string()));
    }
    assert!(matches!(&errors[..], [error] if error.contains("migration up")), "{errors:?}");
    assert_eq!(texts(raw, valid).await, ["true"]);
}

/// Compares the check of today with the one that migration 17 made of the first CHECKs.
#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn the_check_of_a_key_accepts_the_same_rows_as_before() {
    let raw = sea_orm::Database::connect(TestDatabase::postgres_database().await).await.unwrap();
    migration::up_to(&raw, RELEASED).await.unwrap();
    let read = "SELECT pg_get_functiondef('idempotency_key_is_valid'::regproc) UNION ALL \
         SELECT pg_get_expr(conbin, conrelid) FROM pg_constraint \
         WHERE conname = 'idempotency_key_is_valid'";
    let before = texts(&raw, read).await;
    let [function, call] = [0, 1].map(|at| before[at].replace("idempotency_key_is", "was"));
    raw.execute_unprepared(&function).await.unwrap();
    migration::up(&raw, Sessions::Own).await.unwrap();

    let any = |column: &str, values: &str| format!("unnest(ARRAY[{values}]) AS {column}");
    let states = "'in_progress', 'completed', 'released', 'outcome_unknown', 'other'";
    let mut columns = vec![
        any("state", states),
        any("lease_token", "NULL, 't'"),
        any("answer_status", "NULL, 199::bigint, 200, 204, 499, 500"),
        any("answer_content_type", "NULL, 'json'"),
        any("answer_body", "NULL, ''::bytea, 'x'"),
    ];
    let times = ["lease_until", "lease_ended_at", "next_look_at", "completed_at", "expires_at"];
    columns.extend(times.map(|time| any(&format!("{time}_ms"), "NULL, 1::bigint")));
    // The rules for these columns do not depend on the others.
    let requests = "(SELECT sha256('') AS digest, sha256('') AS fingerprint, 1::bigint AS attempt, \
         0::bigint AS looks, text 'r' AS reservation_id, operation, reference, change_to FROM \
         unnest('{createReservation,changeReservation,cancelReservation,other}'::text[]) \
         AS operation, unnest('{r,s}'::text[]) AS reference, \
         unnest('{NULL,x}'::bytea[]) AS change_to UNION ALL \
         SELECT *, 'r', 'createReservation', 'r', NULL FROM (VALUES ('', sha256(''), 1, 0), \
         (sha256(''), '', 1, 0), (sha256(''), sha256(''), 0, 0), (sha256(''), sha256(''), 1, -1)) \
         AS flawed) AS request";
    let compare = format!(
        "SELECT DISTINCT concat({call} IS NOT FALSE, idempotency_key_is_valid(key)) \
         FROM (SELECT * FROM {}, {requests}) AS key ORDER BY 1",
        columns.join(", ")
    );
    assert_eq!(texts(&raw, &compare).await, ["ff", "tt"]);
}
