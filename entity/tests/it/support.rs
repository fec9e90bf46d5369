//! A fresh, migrated database for each test: a SQLite file, or a new database on the server that
//! `TEST_DATABASE_URL` names.

use std::sync::Arc;
use std::time::Duration;

use entity::database::{Database, DatabaseSettings, StoreError};
use entity::key::{Fingerprint, KeyDigest, Operation, Record, StoredResponse};
use entity::lifecycle::{
    ClaimMode, ClaimResult, CommitDecision, Keys, Lease, LeasedKey, NewKey, NextRecheck,
    Precondition, ReservationEffect,
};
use entity::tables::attempt_journal;
use entity::tables::reservation::{self, Details, Reservation};
use sea_orm::{ConnectionTrait, DatabaseBackend, DatabaseConnection, TransactionTrait as _};
use uuid::Uuid;

pub const LONG_MS: i64 = 60_000;

/// The database under test, and a second connection with which a test reads and changes anything.
pub struct TestDatabase {
    pub db: Database,
    pub keys: Keys,
    pub raw: DatabaseConnection,
    _folder: Option<tempfile::TempDir>,
}

impl TestDatabase {
    pub async fn sqlite() -> Self {
        let folder = tempfile::tempdir().unwrap();
        let url = format!("sqlite://{}?mode=rwc", folder.path().join("test.db").display());
        Self::connect(url, Some(folder)).await
    }

    pub async fn postgres() -> Self {
        Self::connect(Self::postgres_database().await, None).await
    }

    /// As behind a pooler in transaction mode, which gives a session to one transaction after
    /// another.
    pub async fn postgres_with_shared_sessions() -> Self {
        let url = Self::postgres_database().await;
        let separator = if url.contains('?') { '&' } else { '?' };
        Self::connect(format!("{url}{separator}statement-cache-capacity=0"), None).await
    }

    /// The address of an empty database.
    pub async fn postgres_database() -> String {
        let server = std::env::var("TEST_DATABASE_URL").expect(
            "TEST_DATABASE_URL is not set: mark the test #[ignore = \"needs PostgreSQL\"], and run \
             it with .ci/test",
        );
        let name = format!("t{}", Uuid::new_v4().simple());
        let admin = sea_orm::Database::connect(&server).await.unwrap();
        admin.execute_unprepared(&format!("CREATE DATABASE {name}")).await.unwrap();
        admin.close().await.unwrap();
        let (base, parameters) = server
            .split_once('?')
            .map_or((server.as_str(), String::new()), |(b, p)| (b, format!("?{p}")));
        let base =
            base.rsplit_once('/').filter(|(b, _)| !b.ends_with('/')).map_or(base, |(b, _)| b);
        format!("{base}/{name}{parameters}")
    }

    pub async fn connect(url: String, folder: Option<tempfile::TempDir>) -> Self {
        let raw = url.clone();
        let db = Database::connect(&DatabaseSettings {
            url,
            pool: 4,
            acquire_timeout: Duration::from_secs(60),
        })
        .await
        .unwrap();
        db.migrate().await.unwrap();
        Self {
            keys: Keys::new(db.clone()),
            db,
            raw: sea_orm::Database::connect(raw).await.unwrap(),
            _folder: folder,
        }
    }
}

/// Makes `sqlite::name` and `postgres::name` of each `async fn name(fresh: Fresh)`.
#[macro_export]
macro_rules! on_both_databases {
    ($($name:ident),* $(,)?) => {
        mod sqlite {
            $(
                #[tokio::test(flavor = "multi_thread", worker_threads = 2)] async fn $name() {
                    super::$name($crate::support::TestDatabase::sqlite().await).await;
                }
            )*
        }
        mod postgres {
            $(
                #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
                #[ignore = "needs PostgreSQL"]
                async fn $name() {
                    super::$name($crate::support::TestDatabase::postgres().await).await;
                }
            )*
        }
    };
}

pub const fn all_due(webhook_id: i64) -> entity::tables::webhook::DueEvents {
    entity::tables::webhook::DueEvents { webhook_id, from_ms: 0 }
}

pub fn details() -> Details {
    Details {
        item_code: "ROOM".into(),
        quantity: 1,
        reserved_by: "taro".into(),
        starts_at: None,
        ends_at: None,
        note: None,
        client_reference: None,
    }
}

pub const FINGERPRINT: Fingerprint = Fingerprint { version: 1, sha256: [7; 32] };

pub fn new_key(key: &str) -> NewKey {
    let reference = Uuid::now_v7().to_string();
    NewKey {
        digest: KeyDigest::of("local", Operation::Create, key),
        other_case: None,
        order: None,
        account: "local".into(),
        operation: Operation::Create,
        fingerprints: vec![FINGERPRINT],
        request: b"{}".to_vec(),
        reservation_id: reference.clone(),
        reference,
        lease_token: Uuid::new_v4().to_string(),
        lease_ms: LONG_MS,
        precondition: None,
        trace: None,
    }
}

pub async fn claim(keys: &Keys, new: &NewKey) -> ClaimResult {
    claim_in_mode(keys, &Arc::new(new.clone()), ClaimMode::Insert).await.unwrap()
}

pub async fn lease(keys: &Keys, new: &NewKey) -> LeasedKey {
    match claim(keys, new).await {
        ClaimResult::Leased(leased) => leased,
        other => panic!("not leased: {other:?}"),
    }
}

pub fn response(body: &str) -> Arc<StoredResponse> {
    Arc::new(StoredResponse {
        status: 201,
        content_type: Some("application/json".into()),
        location: Some("/reservations/x".into()),
        etag: Some("\"e\"".into()),
        body: body.into(),
    })
}

pub fn booked(leased: &LeasedKey) -> ReservationEffect {
    let Record { reservation_id, account, created_at_ms, .. } = &*leased.record;
    ReservationEffect::Create(Reservation::new(
        reservation_id.clone(),
        account.clone(),
        details(),
        "BK-1".into(),
        *created_at_ms,
    ))
}

pub fn change_of(reservation: &Reservation, key: &str, precondition: Precondition) -> NewKey {
    let operation = if matches!(precondition, Precondition::Cancel { .. }) {
        Operation::Cancel
    } else {
        Operation::Change
    };
    NewKey {
        digest: KeyDigest::of("local", operation, key),
        operation,
        reservation_id: reservation.id.clone(),
        reference: Uuid::now_v7().to_string(),
        precondition: Some(precondition),
        ..new_key(key)
    }
}

pub fn to_version(version: i64) -> Precondition {
    Precondition::Change { version, change_to: b"{}".to_vec() }
}

pub async fn confirmed(fresh: &TestDatabase) -> Reservation {
    let leased = lease(&fresh.keys, &new_key("k")).await;
    fresh.keys.finalize(&leased.lease, &response("x"), &booked(&leased), LONG_MS).await.unwrap();
    reservation::find(&fresh.db, "local", &leased.record.reservation_id).await.unwrap().unwrap()
}

/// The lease of somebody else who thinks that the key is theirs.
pub fn stolen(lease: &Lease) -> Lease {
    Lease { digest: lease.digest, token: Uuid::new_v4().to_string() }
}

pub async fn record(fresh: &TestDatabase, of: &Record) -> Record {
    fresh.keys.find(&of.digest).await.unwrap().unwrap()
}

/// An unknown key whose recheck is due.
pub async fn unknown(fresh: &TestDatabase, name: &str) -> Record {
    let leased = lease(&fresh.keys, &new_key(name)).await;
    fresh.keys.mark_unknown(&leased.lease, None, NextRecheck::Counted(Some(0))).await.unwrap();
    record(fresh, &leased.record).await
}

/// The columns of a completed key.
pub const COMPLETED: &str = "state = 'completed', lease_until_ms = NULL, next_look_at_ms = \
     NULL, answer_status = 204, answer_body = digest, completed_at_ms = 1, expires_at_ms = \
     9000000000000000";

/// Returns when a session waits for another one's lock. SQLite does not show that, so there this
/// sleeps. If that is too short, the statements do not meet, and a test shows less but passes.
pub async fn until_one_waits(fresh: &TestDatabase) {
    if fresh.raw.get_database_backend() == DatabaseBackend::Sqlite {
        return tokio::time::sleep(Duration::from_millis(500)).await;
    }
    until_a_session(&fresh.raw, "wait_event_type = 'Lock'").await;
}

/// Returns when a row of `pg_stat_activity` meets the condition.
pub async fn until_a_session(raw: &DatabaseConnection, condition: &str) {
    let sql = format!(
        "SELECT 1 FROM pg_stat_activity WHERE datname = current_database() AND {condition}"
    );
    for _ in 0..6000 {
        if raw.execute_unprepared(&sql).await.unwrap().rows_affected() > 0 {
            return;
        }
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
    panic!("no session with {condition}");
}

/// Fails if `change` holds the second row while it waits for the first: a statement that locks them
/// in this order would wait for it, and it for that one.
/// Each row is given as a table and a condition.
pub async fn locks_in_this_order<T: Send + 'static>(
    fresh: &TestDatabase,
    rows: [&str; 2],
    change: impl Future<Output = T> + Send + 'static,
) -> T {
    let other = fresh.raw.begin().await.unwrap();
    other.execute_unprepared("SET LOCAL deadlock_timeout = '10ms'").await.unwrap();
    let lock = async |row: &str| {
        other.execute_unprepared(&format!("SELECT 1 FROM {row} FOR UPDATE")).await
    };
    lock(rows[0]).await.unwrap();
    let changing = tokio::spawn(change);
    until_one_waits(fresh).await;
    lock(rows[1]).await.expect("nobody holds the second row");
    other.commit().await.unwrap();
    changing.await.unwrap()
}

/// An entry of the call log that ended so long ago.
pub fn entry(reference: &str, ended_ms_ago: i64) -> attempt_journal::Entry {
    attempt_journal::Entry {
        reference: reference.into(),
        attempt: 1,
        what: "book",
        result: "done".into(),
        status: None,
        duration_ms: 1,
        ended_ms_ago,
        request_id: None,
        unclaimed: None,
    }
}

/// Claims as a request does whose caller still waits.
pub async fn claim_in_mode(
    keys: &Keys,
    new: &Arc<NewKey>,
    mode: ClaimMode,
) -> Result<ClaimResult, StoreError> {
    let order = new.digest.order(&new.account, &new.request);
    keys.claim(new, order.as_deref(), mode, &CommitDecision::default()).await
}
