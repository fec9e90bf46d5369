//! Checks SQLite's plan of each `statement!`. A write that reads a whole table holds the write lock
//! meanwhile, so every booking waits for it. The small databases of other tests do not show that.

use std::collections::BTreeSet;
use std::time::Duration;

use sea_orm::{ConnectionTrait as _, DatabaseBackend, Statement};

use super::snapshot::RegisteredStatement;
use super::{Database, DatabaseSettings};

/// The tables that grow with every booking.
const LARGE_TABLES: [&str; 3] = ["idempotency_key", "reservation", "attempt_journal"];

const EXPECTED_SCANS: [&str; 2] = [
    // It reads backwards, and stops at the first key from before the erasure.
    "entity::lifecycle::erase::LOCK_KEYS",
    // An operator runs it once after a restore.
    "entity::lifecycle::park::PARK",
];

/// Gives a batch one row, and makes a query of a bare condition.
fn runnable(text: &str) -> String {
    if text.starts_with('(') {
        return format!("SELECT {text} FROM broken_promise");
    }
    let Some((columns, _)) = text.split_once("{rows}") else { return text.to_owned() };
    let row = vec!["?"; columns.split(',').count()].join(", ");
    text.replace("{rows}", &format!("({row})"))
}

async fn plan_steps(db: &Database, sql: &str) -> Vec<String> {
    let query =
        Statement::from_string(DatabaseBackend::Sqlite, format!("EXPLAIN QUERY PLAN {sql}"));
    let rows =
        db.0.pool.query_all_raw(query).await.unwrap_or_else(|error| panic!("{sql}: {error}"));
    rows.iter().map(|row| row.try_get("", "detail").unwrap()).collect()
}

#[tokio::test]
async fn no_routine_statement_scans_a_large_table() {
    let folder = tempfile::tempdir().unwrap();
    let url = format!("sqlite://{}?mode=rwc", folder.path().join("test.db").display());
    let settings = DatabaseSettings { url, pool: 1, acquire_timeout: Duration::from_secs(60) };
    let db = Database::connect(&settings).await.unwrap();
    db.migrate().await.unwrap();
    // These partial indexes hold only unsettled keys, so a scan of one is short.
    let small_indexes = ["idempotency_key_lease_idx", "idempotency_key_one_change_idx"];

    let mut scans = BTreeSet::new();
    for statement in inventory::iter::<RegisteredStatement>() {
        let text = runnable(&(statement.text)(DatabaseBackend::Sqlite));
        for step in plan_steps(&db, &text).await {
            let words: Vec<_> = step.split(' ').collect();
            if let ["SCAN", table, rest @ ..] = &words[..]
                && LARGE_TABLES.contains(table)
                && !rest.iter().any(|word| small_indexes.contains(word))
            {
                scans.insert(statement.name);
            }
        }
    }
    assert_eq!(scans, BTreeSet::from(EXPECTED_SCANS));
}
