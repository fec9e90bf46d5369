//! Two sessions at the same time: one holds a lock that the other one needs. Most tests need
//! PostgreSQL, because SQLite has one writer at a time.

use std::assert_matches;
use std::time::Duration;

use crate::support::{
    LONG_MS, TestDatabase, booked, change_of, claim, claim_in_mode, confirmed, details, lease,
    new_key, response, to_version, until_one_waits,
};
use entity::database::StoreError;
use entity::lifecycle::{
    ClaimMode, ClaimResult, ErasureCounts, NewKey, Person, Precondition, ReservationEffect,
    Transition,
};
use entity::tables::booking_reference;
use entity::tables::operator_action::OperatorAction;
use entity::tables::reservation::Reservation;
use migration::session::Sessions;
use sea_orm::{ConnectionTrait, DatabaseBackend, Statement, TransactionTrait};

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn a_change_finalized_meanwhile_is_seen_by_a_claim() {
    is_seen("version = 2", to_version(1)).await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn a_cancellation_finalized_meanwhile_is_seen_by_a_claim() {
    is_seen("status = 'cancelled'", Precondition::Cancel { version: None }).await;
}

async fn is_seen(becomes: &str, precondition: Precondition) {
    let fresh = TestDatabase::postgres().await;
    let before = confirmed(&fresh).await;
    let other = fresh.raw.begin().await.unwrap();
    other.execute_unprepared(&format!("UPDATE reservation SET {becomes}")).await.unwrap();
    let (keys, new) = (fresh.keys.clone(), change_of(&before, "c", precondition));
    let claiming = tokio::spawn(async move { claim(&keys, &new).await });
    until_one_waits(&fresh).await;
    other.commit().await.unwrap();
    assert_matches!(claiming.await.unwrap(), ClaimResult::PreconditionFailed);
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn a_sweep_passes_over_what_another_one_is_taking() {
    let fresh = TestDatabase::postgres().await;
    let keys = &fresh.keys;
    let new = NewKey { lease_ms: 0, ..new_key("k") };
    lease(keys, &new).await;
    let other = fresh.raw.begin().await.unwrap();
    other
        .execute_unprepared("UPDATE idempotency_key SET lease_until_ms = 9000000000000000")
        .await
        .unwrap();
    // If it waited for the other one, its lock timeout would end it.
    assert_eq!(keys.take_over_stale("t", LONG_MS, 10).await.unwrap(), []);
    other.commit().await.unwrap();
    assert_eq!(keys.take_over_stale("t", LONG_MS, 10).await.unwrap(), []);
}

/// Renewals share statements. A row that somebody keeps locked may delay the others, but not for as
/// long as the lock lasts.
#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn a_locked_row_does_not_hold_up_other_keys() {
    for fresh in
        [TestDatabase::postgres().await, TestDatabase::postgres_with_shared_sessions().await]
    {
        let (locked, free) = (
            lease(&fresh.keys, &new_key("locked")).await,
            lease(&fresh.keys, &new_key("free")).await,
        );
        let other = fresh.raw.begin().await.unwrap();
        let lock = format!(
            "UPDATE idempotency_key SET looks = looks WHERE reference = '{}'",
            locked.record.reference
        );
        other.execute_unprepared(&lock).await.unwrap();
        let keys = fresh.keys.clone();
        let waiting = tokio::spawn(async move { keys.renew(&locked.lease, LONG_MS).await });
        until_one_waits(&fresh).await;
        let renewed =
            tokio::time::timeout(Duration::from_secs(30), fresh.keys.renew(&free.lease, LONG_MS))
                .await;
        assert_eq!(renewed.expect("it does not wait for the lock").unwrap(), Transition::Applied);
        assert!(waiting.await.unwrap().is_err(), "the row is still locked");
    }
}

/// Somebody may have vanished with the lock, so nobody waits for it forever, and PostgreSQL ends a
/// transaction that does nothing.
#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn nobody_waits_for_a_lock_without_a_limit() {
    for fresh in
        [TestDatabase::postgres().await, TestDatabase::postgres_with_shared_sessions().await]
    {
        let stale = NewKey { lease_ms: 0, ..new_key("k") };
        lease(&fresh.keys, &stale).await;
        let other = fresh.raw.begin().await.unwrap();
        other.execute_unprepared("UPDATE idempotency_key SET looks = looks").await.unwrap();
        let take_over = NewKey { lease_token: "t".into(), ..stale };
        let claimed = tokio::time::timeout(
            Duration::from_secs(60),
            claim_in_mode(&fresh.keys, &take_over.into(), ClaimMode::Existing),
        )
        .await;
        assert!(claimed.expect("it gives up").is_err());
        let record_the_setting = "CREATE TABLE seen \
             (ends text); CREATE FUNCTION see() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN \
             INSERT INTO seen VALUES (current_setting(''idle_in_transaction_session_timeout'')); \
             RETURN NULL; END'; CREATE TRIGGER see AFTER INSERT OR UPDATE ON reservation \
             FOR EACH STATEMENT EXECUTE FUNCTION see()";
        other.rollback().await.unwrap();
        fresh.raw.execute_unprepared(record_the_setting).await.unwrap();
        confirmed(&fresh).await;
        assert_eq!(
            fresh
                .raw
                .execute_unprepared("SELECT 1 FROM seen WHERE ends = '10s'")
                .await
                .unwrap()
                .rows_affected(),
            1
        );
    }
}

/// Its connection may seem dead. But if its commit waits for a standby, it goes on after we hang
/// up, and each try would occupy one more session.
#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn a_statement_on_which_the_server_still_works_is_awaited() {
    for fresh in
        [TestDatabase::postgres().await, TestDatabase::postgres_with_shared_sessions().await]
    {
        let slow = "CREATE FUNCTION wait() RETURNS trigger \
             LANGUAGE plpgsql AS 'BEGIN PERFORM pg_sleep(7); RETURN NEW; END'; CREATE TRIGGER wait \
             BEFORE INSERT ON idempotency_key FOR EACH ROW EXECUTE FUNCTION wait()";
        fresh.raw.execute_unprepared(slow).await.unwrap();
        lease(&fresh.keys, &new_key("k")).await;
    }
}

/// A machine or a server with too much to do opens no connection in time, or the server has none
/// left.
#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn a_connection_is_not_given_up_because_one_question_about_it_fails() {
    let fresh = TestDatabase::postgres().await;
    let slow = "CREATE FUNCTION wait() RETURNS trigger \
         LANGUAGE plpgsql AS 'BEGIN PERFORM pg_sleep(3); RETURN NEW; END'; CREATE TRIGGER wait \
         BEFORE INSERT ON idempotency_key FOR EACH ROW EXECUTE FUNCTION wait(); UPDATE pg_database \
         SET datallowconn = false WHERE datname = current_database()";
    fresh.raw.execute_unprepared(slow).await.unwrap();
    lease(&fresh.keys, &new_key("k")).await;
}

/// Connections that were just used stay out of the pool for a moment. Whoever waits for the pool
/// must get one all the same.
#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn more_statements_than_connections_all_get_their_turn() {
    let fresh = TestDatabase::postgres().await;
    let mut finding = tokio::task::JoinSet::new();
    for _ in 0..100 {
        let keys = fresh.keys.clone();
        finding.spawn(async move { keys.find_by_reference("none").await.unwrap() });
    }
    let found = tokio::time::timeout(Duration::from_secs(30), finding.join_all()).await;
    assert_eq!(found.expect("nobody waits in vain").len(), 100);
}

/// Each gets the next free number, which others may take first. After an outage, many holds have
/// expired, and their workers come at the same time.
#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn a_worker_can_note_a_new_reference_while_others_do() {
    let fresh = TestDatabase::postgres().await;
    let worker = lease(&fresh.keys, &new_key("k")).await;
    let mut others = Vec::new();
    for id in 1..=3 {
        let other = fresh.raw.begin().await.unwrap();
        let insert = "INSERT INTO booking_reference (id, reference, reservation_id, \
             created_at_ms) OVERRIDING SYSTEM VALUE";
        other.execute_unprepared(&format!("{insert} VALUES ({id}, 'r', 'r', 1)")).await.unwrap();
        let own =
            Statement::from_string(DatabaseBackend::Postgres, "SELECT pg_backend_pid() AS pid");
        others.push((
            other.query_one_raw(own).await.unwrap().unwrap().try_get::<i32>("", "pid").unwrap(),
            other,
        ));
    }
    let db = fresh.db.clone();
    let noting = tokio::spawn(async move {
        booking_reference::note(&db, &worker.lease, &worker.record.reference, "new").await
    });
    for (pid, other) in others {
        let waits =
            format!("SELECT 1 FROM pg_stat_activity WHERE {pid} = ANY (pg_blocking_pids(pid))");
        while !noting.is_finished()
            && fresh.raw.execute_unprepared(&waits).await.unwrap().rows_affected() == 0
        {}
        other.commit().await.unwrap();
    }
    assert!(noting.await.unwrap().unwrap());
}

/// Otherwise a request that has one table and needs the other would end in a deadlock during an
/// upgrade.
#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn a_migration_waits_for_the_keys_before_it_locks_the_reservations() {
    const BEFORE: u32 = 11;
    let url = TestDatabase::postgres_database().await;
    let [raw, upgrade] = [
        sea_orm::Database::connect(&url).await.unwrap(),
        sea_orm::Database::connect(&url).await.unwrap(),
    ];
    migration::up_to(&raw, BEFORE).await.unwrap();
    let request = raw.begin().await.unwrap();
    request.execute_unprepared("LOCK TABLE idempotency_key IN ROW EXCLUSIVE MODE").await.unwrap();
    let upgrading = tokio::spawn(async move { migration::up(&upgrade, Sessions::Own).await });
    let waits = "SELECT EXISTS (SELECT 1 FROM pg_locks AS held \
         WHERE held.pid = waits.pid AND held.granted AND held.relation = 'reservation'::regclass \
         AND held.mode <> 'ShareUpdateExclusiveLock') AS holds FROM pg_locks AS waits \
         WHERE NOT waits.granted AND waits.relation = 'idempotency_key'::regclass";
    let holds = async {
        loop {
            if let Some(row) = raw
                .query_one_raw(Statement::from_string(DatabaseBackend::Postgres, waits))
                .await
                .unwrap()
            {
                return row.try_get::<bool>("", "holds").unwrap();
            }
        }
    };
    assert!(!holds.await, "it holds the reservations while it waits for the keys");
    request.commit().await.unwrap();
    upgrading.await.unwrap().unwrap();
}

/// The check has 10 s, after which the connection counts as lost. A dump or an upgrade may lock a
/// table for longer.
#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn a_start_waits_for_a_lock_that_lasts() {
    let fresh = TestDatabase::postgres().await;
    let (other, starting) = (fresh.raw.begin().await.unwrap(), fresh.raw.clone());
    other.execute_unprepared("LOCK TABLE idempotency_key IN ACCESS EXCLUSIVE MODE").await.unwrap();
    let starting = tokio::spawn(async move { migration::up(&starting, Sessions::Own).await });
    until_one_waits(&fresh).await;
    tokio::time::sleep(Duration::from_secs(12)).await;
    assert!(!starting.is_finished(), "the start did not wait for the lock");
    other.commit().await.unwrap();
    starting.await.unwrap().unwrap();
}

/// If the setting outlived its transaction, a crash could lose keys and responses that were
/// acknowledged.
#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn only_the_deletion_of_expired_keys_does_not_wait_for_the_disk() {
    for fresh in
        [TestDatabase::postgres().await, TestDatabase::postgres_with_shared_sessions().await]
    {
        let record_the_setting = "CREATE TABLE seen (operation text, \
             waits boolean); CREATE FUNCTION see() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN \
             INSERT INTO seen VALUES (TG_OP, current_setting(''synchronous_commit'') <> ''off''); \
             RETURN NULL; END'; CREATE TRIGGER see AFTER INSERT OR UPDATE \
             OR DELETE ON idempotency_key FOR EACH STATEMENT EXECUTE FUNCTION see()";
        fresh.raw.execute_unprepared(record_the_setting).await.unwrap();
        let leased = lease(&fresh.keys, &new_key("old")).await;
        fresh
            .keys
            .finalize(&leased.lease, &response("x"), &ReservationEffect::Refused, 0)
            .await
            .unwrap();
        assert_eq!(fresh.keys.expire(10).await.unwrap(), 1);
        // More claims than the pool has sessions, so that each session is used again.
        for i in 0..8 {
            lease(&fresh.keys, &new_key(&i.to_string())).await;
        }
        let unexpected = "SELECT 1 FROM seen WHERE waits = (operation = 'DELETE')";
        assert_eq!(fresh.raw.execute_unprepared(unexpected).await.unwrap().rows_affected(), 0);
        assert_eq!(
            fresh.raw.execute_unprepared("SELECT 1 FROM seen").await.unwrap().rows_affected(),
            11
        );
    }
}

/// The claim of the next change locks them in this order, too. Otherwise each could wait for the
/// other.
#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn a_change_locks_its_reservation_before_its_key() {
    let fresh = TestDatabase::postgres().await;
    let before = confirmed(&fresh).await;
    let leased = lease(&fresh.keys, &change_of(&before, "c", to_version(1))).await;
    let other = fresh.raw.begin().await.unwrap();
    other.execute_unprepared("UPDATE reservation SET version = version").await.unwrap();
    let keys = fresh.keys.clone();
    let effect = ReservationEffect::Change {
        after: Reservation { version: 2, ..before },
        busy_for_ms: None,
        is_silent: false,
    };
    let finalizing = tokio::spawn(async move {
        keys.finalize(&leased.lease, &response("x"), &effect, LONG_MS).await
    });
    until_one_waits(&fresh).await;
    other.execute_unprepared("UPDATE idempotency_key SET looks = looks").await.unwrap();
    other.commit().await.unwrap();
    assert_eq!(finalizing.await.unwrap().unwrap(), Transition::Applied);
}

/// A worker that stores a change holds the reservation while it waits for the key.
#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn an_erasure_locks_reservations_before_keys() {
    let fresh = TestDatabase::postgres().await;
    reserved(&fresh).await;
    let other = fresh.raw.begin().await.unwrap();
    other.execute_unprepared("UPDATE reservation SET version = version").await.unwrap();
    let erasing = erase(&fresh);
    until_one_waits(&fresh).await;
    other.execute_unprepared("UPDATE idempotency_key SET looks = looks").await.unwrap();
    other.commit().await.unwrap();
    assert_eq!(
        erasing.await.unwrap().unwrap(),
        ErasureCounts { reservations: 1, keys: 1, unsettled: 0 }
    );
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn an_erasure_sees_a_reservation_that_was_stored_while_it_waited() {
    let fresh = TestDatabase::postgres().await;
    reserved(&fresh).await;
    fresh.raw.execute_unprepared("UPDATE reservation SET reserved_by = ''").await.unwrap();
    let other = fresh.raw.begin().await.unwrap();
    other.execute_unprepared("UPDATE idempotency_key SET looks = looks").await.unwrap();
    other.execute_unprepared("UPDATE reservation SET reserved_by = 'taro'").await.unwrap();
    let erasing = erase(&fresh);
    until_one_waits(&fresh).await;
    other.commit().await.unwrap();
    assert_eq!(
        erasing.await.unwrap().unwrap(),
        ErasureCounts { reservations: 1, keys: 1, unsettled: 0 }
    );
}

/// A reservation for taro, and its key with the request.
async fn reserved(fresh: &TestDatabase) {
    let request = serde_json::to_vec(&details()).unwrap();
    let leased =
        lease(&fresh.keys, &NewKey { request, ..new_key(&uuid::Uuid::new_v4().to_string()) }).await;
    fresh.keys.finalize(&leased.lease, &response("x"), &booked(&leased), LONG_MS).await.unwrap();
}

fn erase(fresh: &TestDatabase) -> tokio::task::JoinHandle<Result<ErasureCounts, StoreError>> {
    let keys = fresh.keys.clone();
    let action = OperatorAction { said: "erased".into(), reason: "r".into(), operator: "o".into() };
    tokio::spawn(async move {
        keys.erase(&Person::Name("taro".into()), &response("gone"), Some(&action)).await
    })
}

/// The other transaction stands for bookings that commit after the scan has passed their rows.
#[tokio::test]
async fn an_erasure_scans_sqlite_without_its_lock_and_sees_what_was_stored_meanwhile() {
    let fresh = TestDatabase::sqlite().await;
    for _ in 0..3 {
        reserved(&fresh).await;
    }
    // The first key is old, the second gets its reservation late, and the third is claimed late.
    let hide = "UPDATE idempotency_key SET created_at_ms = 1 WHERE rowid < 3; \
         CREATE TABLE late_key AS SELECT * FROM idempotency_key WHERE rowid = 3; \
         CREATE TABLE late AS SELECT * FROM reservation WHERE rowid > 1; \
         DELETE FROM idempotency_key WHERE rowid = 3; DELETE FROM reservation WHERE rowid > 1";
    fresh.raw.execute_unprepared(hide).await.unwrap();
    let other = fresh.raw.begin().await.unwrap();
    let store = "INSERT INTO idempotency_key SELECT * FROM late_key; \
         INSERT INTO reservation SELECT * FROM late";
    other.execute_unprepared(store).await.unwrap();

    let before = fresh.db.statements();
    let counted = fresh.keys.erase(&Person::Name("taro".into()), &response("gone"), None).await;
    assert_eq!(counted.unwrap(), ErasureCounts { reservations: 1, keys: 2, unsettled: 0 });
    let (began, erasing) = (fresh.db.statements(), erase(&fresh));
    while fresh.db.statements() - began < began - before && !erasing.is_finished() {
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
    other.commit().await.unwrap();
    assert_eq!(
        erasing.await.unwrap().unwrap(),
        ErasureCounts { reservations: 3, keys: 3, unsettled: 0 }
    );
}
