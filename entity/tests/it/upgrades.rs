//! An upgrade of PostgreSQL's schema does not hold up bookings.

use std::time::{Duration, Instant};

use migration::session::Sessions;
use sea_orm::{
    ConnectionTrait as _, DatabaseBackend, DatabaseConnection, Statement, TransactionTrait as _,
};

use crate::support::Fresh;

/// The number of migrations in release 0.3.0.
const RELEASED: u32 = 16;

async fn texts(raw: &DatabaseConnection, sql: &str) -> Vec<String> {
    let rows =
        raw.query_all_raw(Statement::from_string(DatabaseBackend::Postgres, sql)).await.unwrap();
    rows.iter().map(|row| row.try_get_by_index(0).unwrap()).collect()
}

/// Another session holds the lock that a vacuum holds.
#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn an_upgrade_waits_for_a_vacuum_with_a_lock_that_stops_no_request() {
    for table in ["idempotency_key", "reservation"] {
        let url = Fresh::postgres_database().await;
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
        let waits = "SELECT mode FROM pg_locks JOIN pg_stat_activity USING (pid) WHERE NOT granted \
             AND datname = current_database()";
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
    let raw = sea_orm::Database::connect(Fresh::postgres_database().await).await.unwrap();
    let files = "SELECT relname || ' ' || relfilenode FROM pg_class JOIN pg_index ON indexrelid = \
         oid \
         WHERE indrelid::regclass::text IN ('attempt_journal', 'booking_reference', \
         'idempotency_key', 'reservation', 'webhook_event')";
    migration::up_to(&raw, RELEASED).await.unwrap();
    let before = texts(&raw, files).await;
    assert!(before.len() > 10, "{before:?}");
    migration::up(&raw, Sessions::Own).await.unwrap();
    let built: Vec<_> =
        texts(&raw, files).await.into_iter().filter(|index| !before.contains(index)).collect();
    assert!(
        built.is_empty(),
        "{built:?} would block bookings: use CREATE INDEX CONCURRENTLY, after the transaction of \
         `migration::up`"
    );
}
