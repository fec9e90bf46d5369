//! How PostgreSQL runs the statements.

use std::time::Duration;

use crate::support::{
    LONG_MS, TestDatabase, all_due, change_of, confirmed, entry, lease, new_key, response,
    to_version, unknown,
};
use entity::key::KeyState;
use entity::lifecycle::{KeyFilter, NewKey, OrderId, Precondition, ReservationEffect, Transition};
use entity::tables::call_log_cleanup::OrphanSweep;
use entity::tables::operator_action::OperatorAction;
use entity::tables::reservation::{self, Filter, ListSelection, Reservation, Status};
use entity::tables::{attempt_journal, booking_reference, standing_booking, webhook};
use entity::timestamp::Timestamp;
use sea_orm::{ConnectOptions, ConnectionTrait, DatabaseBackend, DatabaseConnection, Statement};

/// The rows of `reservation` that all statements have read, by an index or without one.
const RESERVATIONS_READ: &str = "SELECT ((SELECT sum(idx_tup_read) FROM pg_stat_user_indexes \
     WHERE relname = 'reservation') + (SELECT seq_tup_read FROM pg_stat_user_tables \
     WHERE relname = 'reservation'))::bigint";

async fn value<T: sea_orm::TryGetable>(raw: &DatabaseConnection, sql: &str) -> T {
    let row =
        raw.query_one_raw(Statement::from_string(DatabaseBackend::Postgres, sql)).await.unwrap();
    row.unwrap().try_get_by_index(0).unwrap()
}

/// The sequential scans of the tables that grow.
async fn scans(url: &str) -> i64 {
    counted(
        url,
        "SELECT sum(seq_scan)::bigint FROM pg_stat_user_tables \
         WHERE relname IN ('idempotency_key', 'reservation')",
    )
    .await
}

/// Reads a counter. A session reports its counts at the latest when it ends, so this ends all
/// others.
async fn counted(url: &str, sql: &str) -> i64 {
    let mut options = ConnectOptions::new(url);
    let raw = sea_orm::Database::connect(options.max_connections(1).clone()).await.unwrap();
    let end_others = "SELECT count(pg_terminate_backend(pid)) FROM pg_stat_activity \
         WHERE datname = current_database() AND pid <> pg_backend_pid()";
    while value::<i64>(&raw, end_others).await > 0 {
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
    value(&raw, sql).await
}

/// With few accounts, the planner expects to meet one's reservations soon among all others, but
/// they may be old or absent.
#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn a_list_reads_only_what_it_returns() {
    const READ: &str =
        "SELECT sum(idx_tup_read)::bigint FROM pg_stat_user_indexes WHERE relname = 'reservation'";
    let url = TestDatabase::postgres_database().await;
    let fresh = TestDatabase::connect(url.clone(), None).await;
    let many = "INSERT INTO reservation (id, account, status, item_code, quantity, \
         reserved_by, booking_id, created_at_ms, updated_at_ms, client_reference) \
         SELECT lpad(i::text, 9, '0'), CASE WHEN i <= 500 THEN 'small' ELSE 'large' END, CASE \
         WHEN i % 500 = 1 THEN 'cancelled' ELSE 'confirmed' END, 'ROOM', 1, 'taro', 'b', 1, 1, \
         CASE WHEN i % 100 = 7 THEN 'order' END FROM generate_series(1, 50000) AS i";
    fresh.raw.execute_unprepared(many).await.unwrap();
    fresh.raw.execute_unprepared("ANALYZE reservation").await.unwrap();
    drop(fresh);
    let before = counted(&url, READ).await;

    let fresh = TestDatabase::connect(url.clone(), None).await;
    let ids = async |account, status, order: Option<&str>, before: Option<&str>| {
        let filter = Filter {
            status,
            client_reference: order.map(Into::into),
            before: before.map(Into::into),
            limit: 2,
        };
        let found = reservation::list(&fresh.db, account, filter).await.unwrap();
        found
            .into_iter()
            .map(|reservation| reservation.id.trim_start_matches('0').to_owned())
            .collect::<Vec<_>>()
    };
    assert_eq!(ids("small", None, None, None).await, ["500", "499"]);
    assert_eq!(ids("small", None, None, Some("000000300")).await, ["299", "298"]);
    assert_eq!(ids("small", Some(Status::Confirmed), None, None).await, ["500", "499"]);
    assert_eq!(ids("small", Some(Status::Cancelled), None, None).await, ["1"]);
    assert_eq!(
        ids("large", Some(Status::Cancelled), None, Some("000001002")).await,
        ["1001", "501"]
    );
    assert_eq!(ids("small", None, Some("order"), Some("000000400")).await, ["307", "207"]);
    assert_eq!(ids("none", None, None, None).await, [""; 0]);
    drop(fresh);
    let read = counted(&url, READ).await - before;
    assert!(read < 50, "{read} entries of indexes");
}

/// Many guests of a concert have the same start.
#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn a_list_by_start_reads_only_its_page_or_its_period() {
    const READ: &str =
        "SELECT sum(idx_tup_read)::bigint FROM pg_stat_user_indexes WHERE relname = 'reservation'";
    let url = TestDatabase::postgres_database().await;
    let fresh = TestDatabase::connect(url.clone(), None).await;
    let many = "INSERT INTO reservation (id, account, status, item_code, quantity, \
         reserved_by, booking_id, created_at_ms, updated_at_ms, client_reference, starts_at_us) \
         SELECT '00000000-0000-0000-0000-' || lpad(i::text, 12, '0'), 'shop-' || i % 2, \
         'confirmed', 'ROOM', 1, 'taro', i, 1, 1, NULL, greatest(i, 10000) \
         FROM generate_series(1, 20000) AS i; ANALYZE reservation";
    fresh.raw.execute_unprepared(many).await.unwrap();
    drop(fresh);
    let before = counted(&url, READ).await;

    let fresh = TestDatabase::connect(url.clone(), None).await;
    let at = |micros| Timestamp::from_micros(micros).ok();
    let numbers = async |selection| {
        let (page, _) = reservation::select(&fresh.db, selection, 2).await.unwrap();
        page.into_iter().map(|reservation| reservation.booking_id).collect::<Vec<_>>()
    };
    let shop = ListSelection { account: Some("shop-1".into()), ..ListSelection::default() };
    let from = ListSelection { starts_from: at(10000), ..shop.clone() };
    assert_eq!(numbers(from.clone()).await, ["1", "3"]);
    let after = "00000000-0000-0000-0000-000000009001_10000".parse().ok();
    assert_eq!(numbers(ListSelection { after, ..from }).await, ["9003", "9005"]);
    assert_eq!(numbers(ListSelection { starts_before: at(15000), ..shop }).await, ["1", "3"]);
    let all =
        ListSelection { starts_from: at(15000), starts_before: at(15010), ..Default::default() };
    assert_eq!(numbers(all.clone()).await, ["15000", "15001"]);
    let open = ListSelection { starts_before: None, status: Some(Status::Confirmed), ..all };
    assert_eq!(numbers(open).await, ["15000", "15001"]);
    let order = Some("order".into());
    let order = ListSelection { client_reference: order, starts_from: at(1), ..Default::default() };
    assert_eq!(numbers(order).await, [""; 0]);
    drop(fresh);
    let read = counted(&url, READ).await - before;
    assert!(read < 200, "{read} entries of indexes");
}

/// Otherwise each batch would be a scan of its own.
#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn the_batches_of_a_list_read_each_row_once() {
    const READ: &str =
        "SELECT sum(idx_tup_read)::bigint FROM pg_stat_user_indexes WHERE relname = 'reservation'";
    let url = TestDatabase::postgres_database().await;
    let fresh = TestDatabase::connect(url.clone(), None).await;
    crate::search::fill(&fresh, 21_000).await;
    fresh.raw.execute_unprepared("ANALYZE reservation").await.unwrap();
    drop(fresh);
    for (account, rows) in [(Some("shop-1"), 6000), (None, 21_000)] {
        for starts_from in [None, Timestamp::from_micros(0).ok()] {
            let before = counted(&url, READ).await;
            let fresh = TestDatabase::connect(url.clone(), None).await;
            let (account, item_code) = (account.map(Into::into), Some("NONE".into()));
            let selection =
                ListSelection { account, item_code, starts_from, ..ListSelection::default() };
            assert_eq!(reservation::select(&fresh.db, selection.clone(), 2).await.unwrap().0, []);
            drop(fresh);
            // Once for the end of its batch, and once for the filter.
            let read = counted(&url, READ).await - before;
            assert!(read < 3 * rows, "{read} entries of indexes for {selection:?}");
        }
    }
}

/// The rows of the keys are most of a database. One old key makes its batch span all reservations.
#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn the_desk_reads_no_key_that_has_booked_for_somebody_else() {
    const ROWS: &str =
        "SELECT idx_tup_fetch FROM pg_stat_user_tables WHERE relname = 'idempotency_key'";
    const IDS: &str =
        "SELECT sum(idx_tup_read)::bigint FROM pg_stat_user_indexes WHERE relname = 'reservation'";
    let url = TestDatabase::postgres_database().await;
    let fresh = TestDatabase::connect(url.clone(), None).await;
    crate::search::fill(&fresh, 21_000).await;
    let old = NewKey { reference: "0".into(), reservation_id: "0".into(), ..new_key("old") };
    lease(&fresh.keys, &old).await;
    let keys = "INSERT INTO idempotency_key SELECT (jsonb_populate_record(old, jsonb_build_object(\
         'digest', sha256(id::bytea), 'reference', id, 'reservation_id', id))).* \
         FROM idempotency_key AS old, reservation WHERE booking_id::int > 18000";
    fresh.raw.execute_unprepared(keys).await.unwrap();
    drop(fresh);
    // Only a vacuum that no session outlasts lets an index answer alone.
    counted(&url, ROWS).await;
    let raw = sea_orm::Database::connect(&url).await.unwrap();
    raw.execute_unprepared("VACUUM ANALYZE").await.unwrap();
    let before = [counted(&url, ROWS).await, counted(&url, IDS).await];

    let fresh = TestDatabase::connect(url.clone(), None).await;
    let id = "00000000-0000-0000-0000-100000020000";
    assert_eq!(fresh.keys.of_reservation(id).await.unwrap()[0].reference, id);
    drop(fresh);
    let ids = counted(&url, IDS).await - before[1];
    assert!(ids < 5000, "{ids} entries of indexes");

    let fresh = TestDatabase::connect(url.clone(), None).await;
    assert_eq!(entity::search::search(&fresh.db, "0", 1).await.unwrap(), ["0"]);
    drop(fresh);
    let rows = counted(&url, ROWS).await - before[0];
    assert!(rows < 100, "{rows} rows");
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn an_exact_search_reads_only_its_matches() {
    let url = TestDatabase::postgres_database().await;
    let fresh = TestDatabase::connect(url.clone(), None).await;
    crate::search::fill(&fresh, 9000).await;
    fresh.raw.execute_unprepared("ANALYZE reservation").await.unwrap();
    drop(fresh);
    let before = counted(&url, RESERVATIONS_READ).await;
    let fresh = TestDatabase::connect(url.clone(), None).await;
    let found = entity::search::exact(&fresh.db, "ORDER", 2).await.unwrap();
    assert_eq!(found.iter().map(|id| &id[32..]).collect::<Vec<_>>(), ["9000", "8100"]);
    drop(fresh);
    let read = counted(&url, RESERVATIONS_READ).await - before;
    assert!(read < 100, "{read} rows");
}

/// The statistics are from a time when all keys had expired.
#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn the_release_job_reads_only_its_batch_of_a_table_that_was_empty() {
    const READ: &str = "SELECT sum(idx_tup_read)::bigint FROM pg_stat_user_indexes \
         WHERE relname = 'idempotency_key'";
    let url = TestDatabase::postgres_database().await;
    let fresh = TestDatabase::connect(url.clone(), None).await;
    fresh.raw.execute_unprepared("VACUUM ANALYZE idempotency_key").await.unwrap();
    let many = "ALTER TABLE idempotency_key SET (autovacuum_enabled = off); \
         INSERT INTO idempotency_key (digest, account, operation, fingerprint_version, fingerprint, \
         request, reservation_id, reference, attempt, lease_token, created_at_ms, state, \
         lease_until_ms, next_look_at_ms) SELECT sha256(i::text::bytea), 'local', \
         'createReservation', 1, sha256(''), repeat(' ', 500)::bytea, i, i, 1, 't', i, \
         (ARRAY['in_progress', 'outcome_unknown', 'released'])[i % 3 + 1], \
         CASE WHEN i % 3 = 0 THEN i END, CASE WHEN i % 3 > 0 THEN i END \
         FROM generate_series(1, 3000) AS i";
    fresh.raw.execute_unprepared(many).await.unwrap();
    assert_eq!(fresh.keys.take_over_stale("t", LONG_MS, 8).await.unwrap().len(), 8);
    assert_eq!(fresh.keys.take_for_recheck("t", LONG_MS, 8).await.unwrap().len(), 8);
    assert_eq!(fresh.keys.take_final_checks(LONG_MS, 8).await.unwrap().len(), 8);
    drop(fresh);
    let read = counted(&url, READ).await;
    assert!(read < 200, "{read} entries of indexes");
}

/// The statistics are from a time when nothing was due.
#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn the_checks_of_closed_orders_read_only_their_batch() {
    const READ: &str = "SELECT sum(idx_tup_read)::bigint FROM pg_stat_user_indexes \
         WHERE relname = 'closed_order'";
    let url = TestDatabase::postgres_database().await;
    let fresh = TestDatabase::connect(url.clone(), None).await;
    let many = "ALTER TABLE closed_order SET (autovacuum_enabled = off); INSERT INTO closed_order \
         (digest, account, client_reference, closed_at_ms) SELECT sha256(i::text::bytea), 'local', \
         i, 1 FROM generate_series(1, 5000) AS i; ANALYZE closed_order; \
         UPDATE closed_order SET next_check_at_ms = 1";
    fresh.raw.execute_unprepared(many).await.unwrap();
    assert_eq!(fresh.keys.take_closed_orders(LONG_MS, 8).await.unwrap().len(), 8);
    drop(fresh);
    let read = counted(&url, READ).await;
    assert!(read < 100, "{read} entries of indexes");
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn the_list_for_a_person_reads_no_finished_order() {
    const READ: &str = "SELECT ((SELECT sum(idx_tup_read) FROM pg_stat_user_indexes WHERE relname \
         IN ('closed_order', 'reservation')) + (SELECT sum(seq_tup_read) FROM pg_stat_user_tables \
         WHERE relname IN ('closed_order', 'reservation')))::bigint";
    let url = TestDatabase::postgres_database().await;
    let fresh = TestDatabase::connect(url.clone(), None).await;
    let many = "INSERT INTO closed_order (digest, account, client_reference, closed_at_ms, \
         reviewed_closings) SELECT sha256(i::text::bytea), 'local', i, i, (i < 2500)::int \
         FROM generate_series(1, 5000) AS i; INSERT INTO reservation (id, account, status, \
         item_code, quantity, reserved_by, booking_id, created_at_ms, updated_at_ms, \
         client_reference) SELECT i, 'local', CASE WHEN i = 2501 THEN 'confirmed' \
         ELSE 'cancelled' END, 'ROOM', 1, 'taro', i, 1, 1, i FROM generate_series(1, 5000) AS i";
    fresh.raw.execute_unprepared(many).await.unwrap();
    assert_eq!(standing_booking::review_closed_orders(&fresh.db, 8).await.unwrap(), 8);
    assert_eq!(standing_booking::count(&fresh.db).await.unwrap(), 1);
    assert_eq!(standing_booking::list(&fresh.db, 50).await.unwrap()[0].reservation_id, "2501");
    drop(fresh);
    let read = counted(&url, READ).await;
    assert!(read < 100, "{read} rows");
}

/// A session keeps the plans that it made while the table was empty.
#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn postponing_events_reads_only_its_batch() {
    const READ: &str = "SELECT sum(idx_tup_read)::bigint FROM pg_stat_user_indexes \
         WHERE relname = 'webhook_event'";
    let url = TestDatabase::postgres_database().await;
    let fresh = TestDatabase::connect(url.clone(), None).await;
    let id = webhook::create(&fresh.db, "local", "https://shop.example/", "", false).await.unwrap();
    fresh.raw.execute_unprepared("VACUUM ANALYZE webhook_event").await.unwrap();
    let hook = webhook::all(&fresh.db).await.unwrap().remove(0);
    let event = webhook::test_event(&fresh.db, &hook).await.unwrap();
    let step = async || {
        let answer = (event.clone(), String::new(), webhook::DeliveryOutcome::Delivered);
        webhook::answered(&fresh.db, &[answer]).await.unwrap();
        webhook::postpone_blocked_events(&fresh.db, all_due(id), 8, 0).await.unwrap()
    };
    assert_eq!(step().await, 0);
    let many = format!(
        "INSERT INTO webhook_event (webhook_id, event_type, operation, reservation_id, key_id, \
         created_at_ms, next_attempt_at_ms) SELECT {id}, '', '', i % 100, '', 1, \
         CASE WHEN i <= 100 THEN 9e15 ELSE i END FROM generate_series(1, 5000) AS i"
    );
    fresh.raw.execute_unprepared(&many).await.unwrap();
    assert_eq!(step().await, 8);
    drop(fresh);
    let read = counted(&url, READ).await;
    assert!(read < 200, "{read} entries of indexes");
}

/// With ten million keys, one scan takes seconds.
#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn no_request_reads_a_whole_table() {
    let url = TestDatabase::postgres_database().await;
    drop(TestDatabase::connect(url.clone(), None).await);
    let by_the_migrations = scans(&url).await;

    let fresh = TestDatabase::connect(url.clone(), None).await;
    assert_eq!(
        value::<i64>(
            &fresh.raw,
            "SELECT count(*) FROM pg_indexes WHERE indexdef LIKE '%USING hash%'"
        )
        .await,
        0
    );
    let before = confirmed(&fresh).await;
    let change = lease(&fresh.keys, &change_of(&before, "c", to_version(1))).await;
    let keys = &fresh.keys;
    assert_eq!(
        keys.find_unsettled_change(&before.id).await.unwrap().unwrap().reference,
        change.record.reference
    );
    keys.find_creation("local", &before.id).await.unwrap();
    keys.find_by_reference(&before.id).await.unwrap();
    keys.backlog().await.unwrap();
    let order = OrderId { account: "local".into(), number: "order-17".into() };
    keys.unsettled_keys_of_order(&order).await.unwrap();
    for state in [None, Some(KeyState::InProgress), Some(KeyState::OutcomeUnknown)] {
        keys.list(&KeyFilter { state, limit: 10, ..KeyFilter::default() }).await.unwrap();
    }
    reservation::find(&fresh.db, "local", &before.id).await.unwrap();
    reservation::list(&fresh.db, "local", Filter { limit: 10, ..Filter::default() }).await.unwrap();
    let of_order =
        Filter { client_reference: Some("order-17".into()), limit: 10, ..Filter::default() };
    reservation::list(&fresh.db, "local", of_order).await.unwrap();

    let after = Reservation { version: 2, ..before.clone() };
    let cancelled = ReservationEffect::Cancel { id: before.id.clone(), at_ms: 1 };
    assert_eq!(
        keys.finalize(
            &change.lease,
            &response("x"),
            &ReservationEffect::Change { after, busy_for_ms: None, is_silent: false },
            LONG_MS
        )
        .await
        .unwrap(),
        Transition::Applied
    );
    let cancellation =
        lease(keys, &change_of(&before, "d", Precondition::Cancel { version: None })).await;
    assert_eq!(
        keys.finalize(&cancellation.lease, &response("x"), &cancelled, LONG_MS).await.unwrap(),
        Transition::Applied
    );
    keys.check_writable().await.unwrap();
    let seen = unknown(&fresh, "u").await;
    let action = OperatorAction {
        said: "not booked".into(),
        reason: "asked".into(),
        operator: "kim".into(),
    };
    assert_eq!(
        keys.resolve_not_booked(&seen, Some(0), LONG_MS, &action).await.unwrap(),
        Transition::Applied
    );
    assert!(booking_reference::note_released(&fresh.db, &seen, "another").await.unwrap());
    assert_eq!(booking_reference::delete_orphaned(&fresh.db, 0, 10).await.unwrap(), 0);
    assert_eq!(keys.confirm_absence(&seen, LONG_MS).await.unwrap(), Transition::Applied);
    lease(keys, &new_key("u")).await;
    attempt_journal::write(&fresh.db, "w", &[entry(&seen.reference, 1)]).await.unwrap();
    assert_eq!(OrphanSweep::new(&fresh.db, 0).delete_next(10).await.unwrap(), 0);
    assert_eq!(scans(&url).await, by_the_migrations);
}

/// PostgreSQL would compile the statements that no index serves, and each would take a second. For
/// a page of a large table it would start further processes.
#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn no_statement_is_compiled_or_run_in_parallel() {
    for fresh in
        [TestDatabase::postgres().await, TestDatabase::postgres_with_shared_sessions().await]
    {
        let record = "CREATE TABLE seen (settings text); CREATE FUNCTION record_jit() RETURNS trigger \
             LANGUAGE plpgsql AS $$ BEGIN INSERT INTO seen \
             VALUES (current_setting('jit') || ' ' || \
             current_setting('max_parallel_workers_per_gather')); RETURN NULL; END $$; CREATE TRIGGER record_jit \
             AFTER INSERT ON idempotency_key EXECUTE FUNCTION record_jit()";
        fresh.raw.execute_unprepared(record).await.unwrap();
        lease(&fresh.keys, &new_key("k")).await;
        assert_eq!(value::<String>(&fresh.raw, "SELECT settings FROM seen").await, "off 0");
    }
}

/// Behind a pooler, a setting that stayed would also reach other clients.
#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn the_order_of_an_index_is_forced_for_one_statement_only() {
    for fresh in
        [TestDatabase::postgres().await, TestDatabase::postgres_with_shared_sessions().await]
    {
        let record = "CREATE TABLE seen (setting text); CREATE FUNCTION record() RETURNS trigger \
             LANGUAGE plpgsql AS $$ BEGIN INSERT INTO seen VALUES (current_setting('enable_sort')); \
             RETURN NULL; END $$; CREATE TRIGGER record AFTER UPDATE OR DELETE ON webhook_event \
             EXECUTE FUNCTION record()";
        fresh.raw.execute_unprepared(record).await.unwrap();
        webhook::take(&fresh.db, all_due(1), 1, LONG_MS).await.unwrap();
        let orphan = "INSERT INTO webhook_event (webhook_id, event_type, operation, \
             reservation_id, key_id, created_at_ms) VALUES (1, '', '', '', '', 1)";
        fresh.raw.execute_unprepared(orphan).await.unwrap();
        webhook::delete_obsolete_events(&fresh.db, 1).await.unwrap();
        let seen = value::<String>(&fresh.raw, "SELECT string_agg(setting, ' ') FROM seen").await;
        assert_eq!(seen, "off on");
    }
}
