//! The write-ahead log of SQLite: the `-wal` file next to the database.

use crate::support::prelude::*;
use sea_orm::ConnectionTrait;

tests!(sqlite [
    a_cleanup_copies_the_log_into_the_main_file,
    the_write_ahead_log_shrinks_after_a_long_read: "slow",
]);

const MIB: u64 = 1 << 20;

async fn a_cleanup_copies_the_log_into_the_main_file(case: &Case) {
    let (upstream, service) = case.start_without_scheduler().await;
    let (key, body) = (case.key(), case.body());
    let booked = service.post(&key, &body).await;
    // A long read, such as a backup, neither fails the cleanup nor keeps earlier commits back.
    let reader = case.database.connect().await;
    reader.execute_unprepared("BEGIN; SELECT count(*) FROM idempotency_key").await.unwrap();
    case.program("jobs").arguments(["--once", "--job", "cleanup"]).run().await.expect_success();
    reader.execute_unprepared("ROLLBACK").await.unwrap();
    reader.close().await.unwrap();

    std::fs::copy(case.folder().join("reservations.db"), case.folder().join("copy.db")).unwrap();
    let copy = case.api(&upstream).set("DATABASE_URL", "sqlite://copy.db").start().await;
    copy.post(&key, &body).await.expect_replay_of(&booked);
}

/// SQLite cannot shrink the log during a long read transaction.
async fn the_write_ahead_log_shrinks_after_a_long_read(case: &Case) {
    let (_upstream, service) = case.start_service().await;
    let log = case.folder().join("reservations.db-wal");
    let size = || std::fs::metadata(&log).map_or(0, |log| log.len());
    service.post(&case.key(), &case.body()).await.expect_created();

    let reader = case.database.connect().await;
    reader.execute_unprepared("BEGIN; SELECT count(*) FROM idempotency_key").await.unwrap();
    while size() < 9 * MIB {
        let bodies: Vec<_> = (0..50)
            .map(|_| (case.key(), changed(&case.body(), json!({"note": "n".repeat(900)}))))
            .collect();
        for reply in together(bodies.iter().map(|(key, body)| service.post(key, body))).await {
            reply.expect_created();
        }
    }
    reader.execute_unprepared("ROLLBACK").await.unwrap();
    reader.close().await.unwrap();

    eventually("the log is short again", async || {
        service.post(&case.key(), &case.body()).await.expect_created();
        (size() <= 4 * MIB).then_some(())
    })
    .await;
}
