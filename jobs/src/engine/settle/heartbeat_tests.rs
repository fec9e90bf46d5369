use std::sync::Arc;

use entity::database::{Database, DatabaseSettings};
use entity::key::{Fingerprint, KeyDigest, Operation, State};
use entity::lifecycle::{ClaimMode, ClaimResult, NewKey};
use sea_orm::ConnectionTrait as _;

use super::*;

const LEASE: Duration = Duration::from_secs(3);

/// A leased key in a database of its own.
struct Leased {
    keys: Keys,
    file: String,
    key: LeasedKey,
    claim_sent_at: BootInstant,
    _folder: tempfile::TempDir,
}

async fn leased() -> Leased {
    let folder = tempfile::tempdir().expect("a folder");
    let file = folder.path().join("test.db").display().to_string();
    let settings = DatabaseSettings {
        url: format!("sqlite://{file}?mode=rwc"),
        pool: 2,
        acquire_timeout: Duration::from_secs(60),
    };
    let db = Database::connect(&settings).await.expect("a database");
    db.migrate().await.expect("a schema");
    let keys = Keys::new(db);
    let new = NewKey {
        digest: KeyDigest::of("local", Operation::Create, "k"),
        account: "local".into(),
        operation: Operation::Create,
        fingerprints: vec![Fingerprint { version: 1, sha256: [7; 32] }],
        request: b"{}".to_vec(),
        reservation_id: "r".into(),
        reference: "r".into(),
        lease_token: "t".into(),
        lease_ms: millis(LEASE),
        precondition: None,
        trace: None,
    };
    let claim_sent_at = BootInstant::now();
    let claimed = keys.claim(&Arc::new(new), ClaimMode::Insert).await.expect("a result");
    let ClaimResult::Leased(key) = claimed else { panic!("not leased: {claimed:?}") };
    Leased { keys, file, key, claim_sent_at, _folder: folder }
}

impl Leased {
    fn lease(&self) -> LiveLease {
        LiveLease::new(&self.key, self.claim_sent_at, LEASE)
    }

    /// Somebody else has taken the key over.
    fn lost_lease(&self) -> LiveLease {
        let mut theirs = self.key.clone();
        theirs.lease.token = "another".into();
        LiveLease::new(&theirs, self.claim_sent_at, LEASE)
    }

    /// Runs the heartbeat of `lease` beside `work`, as a worker does. `None` if the lease is lost
    /// first.
    async fn beside<T>(&self, lease: &LiveLease, work: impl Future<Output = T>) -> Option<T> {
        let work = async { tokio::time::timeout(LEASE * 20, work).await.expect("the work ends") };
        tokio::select! {
            biased;
            () = lease.renew_until_lost(&self.keys) => None,
            done = work => Some(done),
        }
    }

    async fn lock(&self) -> sea_orm::DatabaseConnection {
        let writer = sea_orm::Database::connect(format!("sqlite://{}", self.file))
            .await
            .expect("a connection");
        writer.execute_unprepared("BEGIN IMMEDIATE").await.expect("a lock");
        writer
    }
}

async fn renewed(lease: &LiveLease) {
    lease.deadline.subscribe().changed().await.expect("the lease exists");
}

/// The database counts the new lease from some moment during the statement. The worker must not
/// count it from a later one.
#[tokio::test]
async fn a_renewal_counts_from_before_it_was_sent() {
    let leased = leased().await;
    let (writer, lease) = (leased.lock().await, leased.lease());
    let work = async {
        // The heartbeat sends the renewal after a third of the lease; it waits for the lock.
        tokio::time::sleep(LEASE * 5 / 6).await;
        let (released, ()) = tokio::join!(writer.execute_unprepared("ROLLBACK"), renewed(&lease));
        released.expect("the lock is released");
    };
    leased.beside(&lease, work).await.expect("the lease is not lost");
    assert!(lease.left() < LEASE * 5 / 6, "{:?} left", lease.left());
}

/// The claim may have waited for the database, and the lease runs meanwhile.
#[tokio::test]
async fn a_lease_counts_from_before_its_claim_was_sent() {
    let leased = leased().await;
    tokio::time::sleep(LEASE / 4).await;
    let lease = leased.lease();
    assert!(lease.left() <= LEASE * 3 / 4, "{:?} left", lease.left());
}

#[tokio::test]
async fn a_lease_is_renewed_beside_the_work() {
    let leased = leased().await;
    let lease = leased.lease();
    assert!(lease.left() <= LEASE);
    leased.beside(&lease, renewed(&lease)).await.expect("the lease is not lost");
    assert!(
        lease.left() > LEASE * 2 / 3 && lease.has_left(LEASE / 2).await,
        "{:?} left",
        lease.left()
    );
    let stored = leased
        .keys
        .find(&leased.key.lease.digest)
        .await
        .expect("a result")
        .expect("a record")
        .state;
    let (
        State::InProgress { lease_until_ms: first, .. },
        State::InProgress { lease_until_ms: now, .. },
    ) = (&leased.key.record.state, stored)
    else {
        panic!("not in progress")
    };
    assert!(now > *first);
}

#[tokio::test]
async fn a_lost_lease_stops_its_worker() {
    let leased = leased().await;
    let lease = leased.lost_lease();
    assert_eq!(leased.beside(&lease, std::future::pending::<()>()).await, None);
}

/// A renewal was under way when the worker began to store its outcome. The statement that stores it
/// tells who owns the key.
#[tokio::test]
async fn a_late_renewal_does_not_interrupt_a_worker_that_stores_its_outcome() {
    let leased = leased().await;
    let (writer, lease) = (leased.lock().await, leased.lost_lease());
    let work = async {
        // The renewal is sent after a third of the lease, and waits for the lock.
        tokio::time::sleep(LEASE / 2).await;
        lease.close();
        writer.execute_unprepared("ROLLBACK").await.expect("the lock is released");
        // The renewals use the same queue, so after this one the first has its result.
        leased.keys.renew(&leased.key.lease, 1000).await.expect("a result");
        tokio::time::sleep(LEASE / 6).await;
    };
    assert_eq!(leased.beside(&lease, work).await, Some(()));
}
