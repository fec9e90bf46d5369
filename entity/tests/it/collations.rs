//! PostgreSQL: no unique index and no page order depends on how the operating system sorts text.
//! That changes with its C library.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use entity::database::{Database, DatabaseSettings};
use entity::lifecycle::{ClaimMode, ClaimResult, Keys, NewKey};
use entity::tables::job_run;
use entity::tables::reservation::{self, Filter};
use sea_orm::{ConnectionTrait, DatabaseBackend, DatabaseConnection, Statement, TransactionTrait};

use crate::support::{
    LONG_MS, TestDatabase, booked, claim_in_mode, lease, new_key, response, until_a_session,
};

/// The migrations of the release before the change.
const BEFORE: u32 = 6;

/// Unique indexes over text that is not compared by its bytes.
const OTHER_COLLATIONS: &str = "SELECT format('%s.%s', i.indexrelid::regclass, a.attname) AS name \
     FROM pg_index i JOIN pg_attribute a ON a.attrelid = i.indexrelid \
     JOIN pg_collation c ON c.oid = a.attcollation JOIN pg_class t ON t.oid = i.indrelid \
     WHERE t.relnamespace = 'public'::regnamespace AND i.indisunique AND c.collname <> 'C'";

async fn names(raw: &impl ConnectionTrait, sql: &str) -> Vec<String> {
    let rows =
        raw.query_all_raw(Statement::from_string(DatabaseBackend::Postgres, sql)).await.unwrap();
    rows.iter().map(|row| row.try_get_by_index(0).unwrap()).collect()
}

async fn number(raw: &DatabaseConnection, sql: &str) -> i64 {
    raw.query_one_raw(Statement::from_string(DatabaseBackend::Postgres, sql))
        .await
        .unwrap()
        .unwrap()
        .try_get_by_index(0)
        .unwrap()
}

/// Completes a key and returns its reservation's id.
async fn book(keys: &Keys, key: &str) -> String {
    let leased = lease(keys, &new_key(key)).await;
    keys.finalize(&leased.lease, &response("x"), &booked(&leased), LONG_MS).await.unwrap();
    leased.record.reservation_id.clone()
}

/// A lock that waits for a long reader makes all later requests wait, too.
#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn a_migration_that_waits_for_a_reader_blocks_no_request() {
    for (applied, table) in
        [(8, "idempotency_key"), (10, "attempt_journal"), (11, "reservation"), (13, "reservation")]
    {
        let url = TestDatabase::postgres_database().await;
        let connect = async || sea_orm::Database::connect(&url).await.unwrap();
        let (upgrade, reader, request) = (connect().await, connect().await, connect().await);
        migration::up_to(&upgrade, applied).await.unwrap();
        reader
            .execute_unprepared(&format!("BEGIN; LOCK TABLE {table} IN ACCESS SHARE MODE"))
            .await
            .unwrap();
        let upgrade = tokio::spawn(async move {
            migration::up(&upgrade, migration::session::Sessions::Own).await
        });
        let waiting = "SELECT count(*) FROM pg_stat_activity \
             WHERE datname = current_database() AND wait_event_type = 'Lock'";
        let read = async {
            while number(&request, waiting).await == 0 {}
            number(&request, &format!("SELECT count(*) FROM {table}")).await
        };
        assert_eq!(tokio::time::timeout(Duration::from_secs(120), read).await, Ok(0), "{table}");
        reader.execute_unprepared("COMMIT").await.unwrap();
        upgrade.await.unwrap().unwrap();
    }
}

/// The earlier release has filled the database, and one of its processes goes on with prepared
/// statements while the next one migrates.
#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn an_upgrade_leaves_no_unique_index_over_text_to_the_operating_system() {
    let url = TestDatabase::postgres_database().await;
    let raw = sea_orm::Database::connect(&url).await.unwrap();
    migration::up_to(&raw, BEFORE).await.unwrap();
    // The statements of this release stand in for those of the earlier one, but they need what
    // later migrations add.
    let today = TestDatabase::postgres().await;
    assert_eq!(names(&today.raw, OTHER_COLLATIONS).await, [""; 0]);
    let columns = "SELECT format('ALTER TABLE %s ADD COLUMN IF NOT EXISTS %s %s', table_name, \
         column_name, data_type) FROM information_schema.columns \
         WHERE table_name IN ('idempotency_key', 'reservation')";
    let applied = "SELECT format('INSERT INTO seaql_migrations VALUES (%L, 0)', version) \
         FROM seaql_migrations \
         WHERE version ~ '_add_|_booking_reference|_broken_promise|_waiting_key|_key_is_free' \
         OR version ~ '_origin_period' \
         UNION ALL SELECT pg_get_functiondef('key_is_free'::regproc)";
    let table = "CREATE TABLE booking_reference (id bigserial PRIMARY KEY, reference text, \
         reservation_id text, created_at_ms bigint)";
    let statements = [names(&today.raw, columns).await, names(&today.raw, applied).await].concat();
    raw.execute_unprepared(&format!("{table}; {}", statements.join("; "))).await.unwrap();
    let db = Database::connect(&DatabaseSettings {
        url: url.clone(),
        pool: 4,
        acquire_timeout: Duration::from_secs(60),
    })
    .await
    .unwrap();
    let keys = Keys::new(db.clone());
    let mut booked = Vec::new();
    for number in 0..100 {
        booked.push(book(&keys, &format!("k{number}")).await);
        reservation::find(&db, "local", &booked[0]).await.unwrap().unwrap();
    }
    job_run::succeeded(&db, "before", "w").await.unwrap();
    assert_eq!(names(&raw, OTHER_COLLATIONS).await.len(), 5, "the schema of the earlier release");

    // Somebody reads all of it for a while, as a dump does.
    let dump = sea_orm::Database::connect(&url).await.unwrap();
    dump.execute_unprepared("BEGIN; LOCK TABLE idempotency_key, reservation IN ACCESS SHARE MODE")
        .await
        .unwrap();
    let over = Arc::new(AtomicBool::new(false));
    let (booking, mut bookings) = tokio::sync::watch::channel(0);
    let load = {
        let (db, keys, over) = (db.clone(), keys.clone(), Arc::clone(&over));
        tokio::spawn(async move {
            let mut booked = Vec::new();
            while !over.load(Ordering::SeqCst) {
                booked.push(book(&keys, &format!("load{}", booked.len())).await);
                reservation::find(&db, "local", &booked[0]).await.unwrap().unwrap();
                keys.find_by_reference(&booked[0]).await.unwrap().unwrap();
                booking.send_replace(booked.len());
            }
            booked
        })
    };
    let upgrade = async { migration::up(&raw, migration::session::Sessions::Own).await.unwrap() };
    let mut two_more_bookings = async || {
        let before = *bookings.borrow();
        bookings.wait_for(|count| *count >= before + 2).await.expect("no booking fails");
    };
    let dumped = async {
        until_a_session(&raw, "wait_event_type = 'Lock'").await;
        two_more_bookings().await;
        dump.execute_unprepared("COMMIT").await.unwrap();
    };
    tokio::join!(upgrade, dumped);
    two_more_bookings().await;
    over.store(true, Ordering::SeqCst);
    booked.extend(load.await.unwrap());

    assert_eq!(names(&raw, OTHER_COLLATIONS).await, Vec::<String>::new());
    assert_eq!(number(&raw, "SELECT count(*) FROM reservation").await, booked.len() as i64);
    // Nothing is there twice, and nothing was forgotten.
    for id in &booked {
        assert!(reservation::find(&db, "local", id).await.unwrap().is_some());
        assert!(keys.find_by_reference(id).await.unwrap().is_some());
    }
    let again = NewKey {
        reference: booked[0].clone(),
        reservation_id: booked[0].clone(),
        ..new_key("another")
    };
    let claimed = claim_in_mode(&keys, &Arc::new(again), ClaimMode::Insert).await;
    assert!(!matches!(claimed, Ok(ClaimResult::Leased(_))), "a reference twice");
    for copy in [
        "INSERT INTO reservation SELECT * FROM reservation LIMIT 1",
        "INSERT INTO job_run SELECT * FROM job_run LIMIT 1",
        "INSERT INTO seaql_migrations SELECT * FROM seaql_migrations LIMIT 1",
        "UPDATE reservation SET id = NULL",
    ] {
        assert!(raw.execute_unprepared(copy).await.is_err(), "{copy}");
    }
    job_run::succeeded(&db, "before", "w").await.unwrap();
    assert_eq!(job_run::all(&db).await.unwrap().len(), 1);

    // Pages are in the order of the bytes, and read along an index.
    booked.sort();
    booked.reverse();
    let mut seen: Vec<String> = Vec::new();
    while let page = reservation::list(
        &db,
        "local",
        Filter { before: seen.last().cloned(), limit: 30, ..Filter::default() },
    )
    .await
    .unwrap()
        && !page.is_empty()
    {
        seen.extend(page.into_iter().map(|reservation| reservation.id));
    }
    assert_eq!(seen, booked);
    raw.execute_unprepared("ANALYZE").await.unwrap();
    let as_the_service = raw.begin().await.unwrap();
    as_the_service.execute_unprepared("SET LOCAL enable_seqscan = off").await.unwrap();
    for (sql, index) in [
        (
            "SELECT id FROM reservation WHERE account = 'nobody' COLLATE \"C\" \
             AND id < 'z' COLLATE \"C\" AND id <> '' ORDER BY id COLLATE \"C\" DESC LIMIT 9",
            "reservation_account_c_idx",
        ),
        ("SELECT * FROM reservation WHERE id COLLATE \"C\" = 'x'", "reservation_id_c_idx"),
        (
            "SELECT account FROM idempotency_key WHERE reference COLLATE \"C\" = 'x'",
            "idempotency_key_reference_c_idx",
        ),
    ] {
        let plan = names(&as_the_service, &format!("EXPLAIN {sql}")).await.join("\n");
        assert!(plan.contains(index) && !plan.contains("Sort"), "{plan}");
    }
}
