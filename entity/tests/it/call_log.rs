//! What the cleanup leaves of a call log.

use entity::tables::attempt_journal::{self, SHOWN_PENDING};
use entity::tables::{booking_reference, call_log_cleanup};
use sea_orm::{ConnectionTrait as _, TransactionTrait as _};

use crate::support::{LONG_MS, TestDatabase, confirmed, unknown};

crate::on_both_databases![a_long_log_keeps_its_ends_its_requests_and_one_pending_call];

/// Logs the attempts 1 to 600. Number 70 has a request, and the calls 100 to 300 are pending.
async fn add_long_log(fresh: &TestDatabase, reference: &str, at_ms: i64) {
    let insert = format!(
        "INSERT INTO attempt_journal (reference, attempt, what, result, duration_ms, at_ms, worker, \
         request_id) WITH RECURSIVE number(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM number \
         WHERE n < 600) SELECT '{reference}', n, 'look up', CASE WHEN n BETWEEN 100 AND 300 \
         THEN '{SHOWN_PENDING}' ELSE 'unknown' END, 1, {at_ms}, 'w', \
         CASE WHEN n = 70 THEN 'request' END FROM number"
    );
    fresh.raw.execute_unprepared(&insert).await.unwrap();
}

async fn shorten_logs(fresh: &TestDatabase) -> u64 {
    let mut deleted = 0;
    for reference in call_log_cleanup::long_logs(&fresh.db, LONG_MS).await.unwrap() {
        let ids = call_log_cleanup::surplus_entries(&fresh.db, &reference).await.unwrap();
        deleted += call_log_cleanup::delete_surplus(&fresh.db, &ids).await.unwrap();
    }
    deleted
}

async fn a_long_log_keeps_its_ends_its_requests_and_one_pending_call(fresh: TestDatabase) {
    let (unsettled, settled) = (unknown(&fresh, "u").await, confirmed(&fresh).await);
    add_long_log(&fresh, &unsettled.reference, unsettled.now_ms).await;
    add_long_log(&fresh, &settled.id, 1).await;
    shorten_logs(&fresh).await;
    let expected: Vec<i64> = (1..=50).chain([70, 100]).chain(401..=600).collect();
    for reference in [&unsettled.reference, &settled.id] {
        let kept = attempt_journal::of_reference(&fresh.db, reference, 600).await.unwrap();
        assert_eq!(kept.iter().map(|entry| entry.attempt).collect::<Vec<_>>(), expected);
    }
    assert_eq!(shorten_logs(&fresh).await, 0);
}

#[tokio::test]
async fn with_nothing_to_delete_sqlite_needs_no_write_lock() {
    let fresh = TestDatabase::sqlite().await;
    add_long_log(&fresh, &unknown(&fresh, "u").await.reference, 1).await;
    shorten_logs(&fresh).await;
    let writer = fresh.raw.begin().await.unwrap();
    writer.execute_unprepared("DELETE FROM job_run").await.unwrap();
    assert_eq!(shorten_logs(&fresh).await, 0);
    assert_eq!(call_log_cleanup::OrphanSweep::new(&fresh.db, 0).delete_next(10).await.unwrap(), 0);
    assert_eq!(booking_reference::delete_orphaned(&fresh.db, 0, 10).await.unwrap(), 0);
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn a_locked_entry_does_not_shorten_a_batch() {
    let fresh = TestDatabase::postgres().await;
    add_long_log(&fresh, "gone", 1).await;
    fresh.raw.execute_unprepared("UPDATE attempt_journal SET at_ms = attempt").await.unwrap();
    let other = fresh.raw.begin().await.unwrap();
    let lock = "SELECT 1 FROM attempt_journal WHERE attempt = 100 FOR UPDATE";
    other.execute_unprepared(lock).await.unwrap();
    let sweep = call_log_cleanup::OrphanSweep::new(&fresh.db, 0);
    assert_eq!(sweep.delete_next(100).await.unwrap(), 100);
    assert_eq!(sweep.delete_next(1000).await.unwrap(), 499);
    other.rollback().await.unwrap();
}
