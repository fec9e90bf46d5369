//! The triggers after what administrators do to a database: they rename schemas, change owners and
//! restore data.

use entity::tables::webhook::{self, EventFilter};
use migration::session::Sessions;
use sea_orm::{ConnectionTrait as _, DatabaseBackend};

use crate::support::{LONG_MS, TestDatabase, booked, lease, new_key, response};

crate::on_both_databases![the_write_check_fails_if_no_event_can_be_stored];

const WEBHOOK: &str = "INSERT INTO webhook (account, url, secret, allows_private, created_at_ms) \
     VALUES ('local', '', '', 0, 0)";

fn with(url: &str, setting: &str) -> String {
    format!("{url}{}options=-c%20{setting}", if url.contains('?') { '&' } else { '?' })
}

async fn events(fresh: &TestDatabase) -> usize {
    webhook::events(&fresh.db, &EventFilter { limit: 100, ..EventFilter::default() })
        .await
        .unwrap()
        .len()
}

/// Books, and returns the number of all events.
async fn book(fresh: &TestDatabase, key: &str) -> usize {
    let leased = lease(&fresh.keys, &new_key(key)).await;
    fresh.keys.finalize(&leased.lease, &response("x"), &booked(&leased), LONG_MS).await.unwrap();
    events(fresh).await
}

/// Runs the triggers of a new webhook, and of a settled key.
async fn use_all_triggers(fresh: &TestDatabase) {
    let before = events(fresh).await;
    assert_eq!(book(fresh, "k").await, before + 1);
    let other = webhook::create(&fresh.db, "other", "", "", false).await.unwrap();
    assert!(webhook::delete(&fresh.db, other).await.unwrap());
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn triggers_work_in_a_renamed_schema() {
    let url = TestDatabase::postgres_database().await;
    let before = TestDatabase::connect(url.clone(), None).await;
    before
        .raw
        .execute_unprepared(&format!("{WEBHOOK}; ALTER SCHEMA public RENAME TO \"New\""))
        .await
        .unwrap();
    use_all_triggers(&TestDatabase::connect(with(&url, "search_path%3D%22New%22"), None).await)
        .await;
}

/// The schema has the name of the role, so the default search path finds it.
#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn triggers_work_after_their_owner_has_changed() {
    let url = TestDatabase::postgres_database().await;
    let (admin, app) = (
        sea_orm::Database::connect(&url).await.unwrap(),
        format!("app_{}", uuid::Uuid::new_v4().simple()),
    );
    admin
        .execute_unprepared(&format!("CREATE ROLE {app}; CREATE SCHEMA AUTHORIZATION {app}"))
        .await
        .unwrap();
    let fresh = TestDatabase::connect(with(&url, &format!("role%3D{app}")), None).await;
    fresh.raw.execute_unprepared(WEBHOOK).await.unwrap();
    let reassign = format!(
        "REASSIGN OWNED BY {app} TO CURRENT_USER; GRANT USAGE ON SCHEMA {app} TO {app}; GRANT \
         SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA {app} TO {app}"
    );
    admin.execute_unprepared(&reassign).await.unwrap();
    use_all_triggers(&fresh).await;

    // The role now has row rights only, and that is enough for a repair.
    admin
        .execute_unprepared(&format!("DROP TRIGGER webhook_event ON {app}.idempotency_key"))
        .await
        .unwrap();
    fresh.db.migrate().await.unwrap();
    assert_eq!(book(&fresh, "repaired").await, 2);
    admin.execute_unprepared(&format!("DROP OWNED BY {app}; DROP ROLE {app}")).await.unwrap();
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn no_function_keeps_the_search_path_of_its_migration() {
    let fresh = TestDatabase::postgres().await;
    let frozen = "SELECT FROM pg_proc, unnest(proconfig) AS setting \
         WHERE pronamespace = 'public'::regnamespace AND setting LIKE 'search_path=%' \
         AND setting <> 'search_path=pg_catalog, pg_temp'";
    let frozen = fresh.raw.execute_unprepared(frozen).await.unwrap().rows_affected();
    assert_eq!(
        frozen, 0,
        "do not use `SET search_path FROM CURRENT`: begin the function as the migration \
         find_tables_beside_triggers does"
    );
}

/// As `pg_restore --data-only --disable-triggers` does it, into the schema of the release before
/// and into this one.
#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn a_start_makes_the_trigger_that_a_restore_has_left_out() {
    for migrations in [16, u32::MAX] {
        let url = TestDatabase::postgres_database().await;
        let raw = sea_orm::Database::connect(&url).await.unwrap();
        migration::up_to(&raw, migrations).await.unwrap();
        let restore = format!(
            "ALTER TABLE webhook DISABLE TRIGGER ALL; {WEBHOOK}; ALTER TABLE webhook ENABLE \
             TRIGGER ALL"
        );
        raw.execute_unprepared(&restore).await.unwrap();
        assert_eq!(book(&TestDatabase::connect(url, None).await, "k").await, 1);
    }
}

/// A restore was interrupted while the triggers were switched off.
#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn a_start_that_cannot_repair_the_trigger_says_what_to_do() {
    let fresh = TestDatabase::postgres().await;
    let off = format!(
        "{WEBHOOK}; ALTER TABLE webhook DISABLE TRIGGER ALL; ALTER TABLE idempotency_key DISABLE \
         TRIGGER ALL"
    );
    fresh.raw.execute_unprepared(&off).await.unwrap();
    let error = migration::up(&fresh.raw, Sessions::Own).await.unwrap_err().to_string();
    fresh.raw.execute_unprepared(error.split_once(", run ").unwrap().1).await.unwrap();
    fresh.db.migrate().await.unwrap();
    assert_eq!(book(&fresh, "k").await, 1);
}

async fn the_write_check_fails_if_no_event_can_be_stored(fresh: TestDatabase) {
    fresh.raw.execute_unprepared(WEBHOOK).await.unwrap();
    fresh.keys.check_writable().await.unwrap();
    assert_eq!(events(&fresh).await, 0);
    let refuse = match fresh.raw.get_database_backend() {
        DatabaseBackend::Postgres => "ALTER TABLE webhook_event ADD CHECK (false)",
        _ => {
            "CREATE TRIGGER full BEFORE INSERT ON webhook_event BEGIN \
             SELECT RAISE(ABORT, 'database or disk is full'); END"
        }
    };
    fresh.raw.execute_unprepared(refuse).await.unwrap();
    assert!(fresh.keys.check_writable().await.is_err());
}
