//! SQLite: a commit that fails must not look like a success.
//!
//! On a full disk the statement returns its row and then the commit fails, or SQLite ends the
//! transaction by itself. These tests provoke the same with triggers, on any machine.

use std::sync::Arc;

use entity::lifecycle::{ClaimMode, ClaimResult, ReservationEffect, Transition};
use entity::tables::reservation;
use sea_orm::{ConnectionTrait, TransactionTrait};

use crate::support::{
    LONG_MS, TestDatabase, booked, claim_in_mode, lease, new_key, response, stolen,
};

#[tokio::test]
async fn a_claim_whose_commit_fails_is_an_error() {
    let fresh = TestDatabase::sqlite().await;
    // The insert returns its row, then the commit fails: the child refers to a parent that does not
    // exist.
    for sql in [
        "CREATE TABLE parent (id integer PRIMARY KEY)",
        "CREATE TABLE child (id integer REFERENCES parent (id) DEFERRABLE INITIALLY DEFERRED)",
        "CREATE TRIGGER fail AFTER INSERT ON idempotency_key BEGIN INSERT INTO child \
         VALUES (1); END",
    ] {
        fresh.raw.execute_unprepared(sql).await.unwrap();
    }
    let new = Arc::new(new_key("k"));
    let claimed = claim_in_mode(&fresh.keys, &new, ClaimMode::Insert).await;
    assert!(claimed.is_err(), "{claimed:?}");
    assert_eq!(fresh.keys.find(&new.digest).await.unwrap(), None);

    fresh.raw.execute_unprepared("DROP TRIGGER fail").await.unwrap();
    assert!(matches!(
        claim_in_mode(&fresh.keys, &new, ClaimMode::Insert).await,
        Ok(ClaimResult::Leased(_))
    ));
    assert!(fresh.keys.find(&new.digest).await.unwrap().is_some());
}

#[tokio::test]
async fn commits_hold_after_sqlite_has_ended_a_transaction_by_itself() {
    let fresh = TestDatabase::sqlite().await;
    let (db, keys) = (&fresh.db, &fresh.keys);
    let leased = lease(keys, &new_key("k")).await;
    let end = "CREATE TRIGGER fail BEFORE INSERT ON reservation BEGIN \
         SELECT RAISE(ROLLBACK, 'the disk is full'); END";
    fresh.raw.execute_unprepared(end).await.unwrap();
    assert!(keys.finalize(&leased.lease, &response("x"), &booked(&leased), LONG_MS).await.is_err());
    fresh.raw.execute_unprepared("DROP TRIGGER fail").await.unwrap();

    // An ordinary rollback follows, then a finalize that reports success: every connection must see
    // its result.
    let cancellation = ReservationEffect::Cancel { id: "missing".into(), at_ms: 1 };
    let lost = keys.finalize(&stolen(&leased.lease), &response("y"), &cancellation, LONG_MS).await;
    assert_eq!(lost.unwrap(), Transition::NotApplied);
    let done = keys.finalize(&leased.lease, &response("x"), &booked(&leased), LONG_MS).await;
    assert_eq!(done.unwrap(), Transition::Applied);
    assert!(
        reservation::find(db, "local", &leased.record.reservation_id).await.unwrap().is_some(),
        "reported as stored, but missing"
    );
    let seen = fresh.raw.query_one_raw(sea_orm::Statement::from_string(
        sea_orm::DatabaseBackend::Sqlite,
        "SELECT count(*) AS n FROM reservation",
    ));
    assert_eq!(seen.await.unwrap().unwrap().try_get::<i64>("", "n").unwrap(), 1);
}

/// Opens a pool of one connection. Migrations write through such a pool, not through the writer.
async fn open_pool(folder: &tempfile::TempDir) -> sea_orm::DatabaseConnection {
    let url = format!("sqlite://{}?mode=rwc", folder.path().join("test.db").display());
    let mut options = sea_orm::ConnectOptions::new(url);
    options.max_connections(1);
    let pool = migration::connect::open(options, std::time::Duration::from_secs(60)).await.unwrap();
    let create = "CREATE TABLE IF NOT EXISTS t (n integer NOT NULL ON CONFLICT ROLLBACK)";
    pool.execute_unprepared(create).await.unwrap();
    pool
}

async fn expect_next_write_commits(pool: &sea_orm::DatabaseConnection, folder: &tempfile::TempDir) {
    pool.execute_unprepared("INSERT INTO t VALUES (1)").await.unwrap();
    let select =
        sea_orm::Statement::from_string(sea_orm::DatabaseBackend::Sqlite, "SELECT n FROM t");
    let row = open_pool(folder).await.query_one_raw(select).await.unwrap();
    assert!(row.is_some(), "reported as stored, but missing");
}

#[tokio::test]
async fn the_pool_commits_again_after_sqlite_has_ended_a_transaction() {
    let folder = tempfile::tempdir().unwrap();
    let pool = open_pool(&folder).await;
    let ended = pool.begin().await.unwrap();
    assert!(ended.execute_unprepared("INSERT INTO t VALUES (NULL)").await.is_err());
    drop(ended);

    pool.begin().await.unwrap().rollback().await.unwrap();
    expect_next_write_commits(&pool, &folder).await;
}

#[tokio::test]
async fn the_pool_replaces_a_connection_with_an_open_transaction() {
    let folder = tempfile::tempdir().unwrap();
    let pool = open_pool(&folder).await;
    let mut connection = pool.get_sqlite_connection_pool().acquire().await.unwrap();
    let transaction = sea_orm::sqlx::Connection::begin(&mut *connection).await.unwrap();
    // Leave the transaction open, as a failed rollback does.
    std::mem::forget(transaction);
    drop(connection);

    expect_next_write_commits(&pool, &folder).await;
}

/// An acknowledged commit survives a power failure only if SQLite waits for the disk (2 is FULL),
/// and on macOS only with `fullfsync`. A lost response would be booked again.
#[tokio::test]
async fn a_commit_waits_for_the_disk() {
    let folder = tempfile::tempdir().unwrap();
    let url = format!("sqlite://{}?mode=rwc", folder.path().join("test.db").display());
    let opened = migration::connect::open(
        sea_orm::ConnectOptions::new(url),
        std::time::Duration::from_secs(60),
    )
    .await
    .unwrap();
    let pragma = async |name: &str| {
        let sql = format!("PRAGMA {name}");
        let row = opened
            .query_one_raw(sea_orm::Statement::from_string(sea_orm::DatabaseBackend::Sqlite, sql))
            .await
            .unwrap()
            .unwrap();
        row.try_get_by_index::<i64>(0).unwrap()
    };
    assert_eq!((pragma("synchronous").await, pragma("foreign_keys").await), (2, 1));
    assert_eq!((pragma("fullfsync").await, pragma("checkpoint_fullfsync").await), (1, 1));
}
