//! Checks SQLite's plan of each `statement!`. A write that reads a whole table holds the write lock
//! meanwhile, so every booking waits for it. The small databases of other tests do not show that.

use std::collections::BTreeSet;
use std::time::Duration;

use sea_orm::{ConnectionTrait as _, DatabaseBackend, Statement};

use super::group_commit::MAX_ROWS;
use super::snapshot::RegisteredStatement;
use super::{Database, DatabaseSettings};

/// The tables that grow with every booking.
const LARGE_TABLES: [&str; 3] = ["idempotency_key", "reservation", "attempt_journal"];

/// These partial indexes hold only unsettled keys, so a scan of one is short.
const SMALL_INDEXES: [&str; 4] = [
    "idempotency_key_sent_idx",
    "idempotency_key_unsent_claim_idx",
    "idempotency_key_lease_idx",
    "idempotency_key_one_change_idx",
];

const EXPECTED_SCANS: [&str; 2] = [
    // It reads backwards, and stops at the first key from before the erasure.
    "entity::lifecycle::erase::LOCK_KEYS",
    // An operator runs it once after a restore.
    "entity::lifecycle::park::PARK",
];

/// Gives a batch its rows, and makes a query of a bare condition.
fn runnable(text: &str, rows: usize) -> String {
    if text.starts_with('(') {
        return format!("SELECT {text} FROM broken_promise");
    }
    let Some((columns, _)) = text.split_once("{rows}") else { return text.to_owned() };
    let row = vec!["?"; columns.split(',').count()].join(", ");
    text.replace("{rows}", &vec![format!("({row})"); rows].join(", "))
}

async fn plan_steps(db: &Database, sql: &str) -> Vec<String> {
    let query =
        Statement::from_string(DatabaseBackend::Sqlite, format!("EXPLAIN QUERY PLAN {sql}"));
    let rows =
        db.0.pool.query_all_raw(query).await.unwrap_or_else(|error| panic!("{sql}: {error}"));
    rows.iter().map(|row| row.try_get("", "detail").unwrap()).collect()
}

fn scans_large_table(step: &str, sql: &str) -> bool {
    let words: Vec<_> = step.split(' ').collect();
    let name = match words[..] {
        ["SCAN", .., index] if SMALL_INDEXES.contains(&index) => return false,
        // A `min()` without an index appears as a bare `SEARCH`.
        ["SCAN", name, ..] | ["SEARCH", name] => name,
        _ => return false,
    };
    // A plan names a table by its alias.
    LARGE_TABLES.iter().any(|table| {
        name == *table
            || sql.contains(&format!("{table} AS {name} "))
            || sql.contains(&format!("{table} {name} "))
    })
}

#[tokio::test]
async fn no_routine_statement_scans_a_large_table() {
    let folder = tempfile::tempdir().unwrap();
    let url = format!("sqlite://{}?mode=rwc", folder.path().join("test.db").display());
    let settings = DatabaseSettings { url, pool: 1, acquire_timeout: Duration::from_secs(60) };
    let db = Database::connect(&settings).await.unwrap();
    db.migrate().await.unwrap();

    let mut scans = BTreeSet::new();
    for statement in inventory::iter::<RegisteredStatement>() {
        // SQLite prefers a scan once a batch has enough rows.
        for rows in [1, MAX_ROWS] {
            let sql = runnable(&(statement.text)(DatabaseBackend::Sqlite), rows);
            if plan_steps(&db, &sql).await.iter().any(|step| scans_large_table(step, &sql)) {
                scans.insert(statement.name);
            }
        }
    }
    assert_eq!(scans, BTreeSet::from(EXPECTED_SCANS));
}
