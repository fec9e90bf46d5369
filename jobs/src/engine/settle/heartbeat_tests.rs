use std::sync::Arc;

use entity::database::{Database, DatabaseSettings};
use entity::key::{Fingerprint, KeyDigest, Operation};
use entity::lifecycle::{ClaimMode, ClaimResult, NewKey};

use super::*;
use crate::process::boot_clock::skip_for_test;

/// The lease is so long that a renewal is due only when a test advances the clock.
const LEASE: Duration = Duration::from_secs(3600);

/// A leased key in a database of its own.
struct LeaseFixture {
    keys: Keys,
    key: LeasedKey,
    claim_sent_at: BootInstant,
    _folder: tempfile::TempDir,
}

async fn leased() -> LeaseFixture {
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
        other_case: None,
        order: None,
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
    let claimed = keys
        .claim(&Arc::new(new), None, ClaimMode::Insert, &Default::default())
        .await
        .expect("a result");
    let ClaimResult::Leased(key) = claimed else { panic!("not leased: {claimed:?}") };
    LeaseFixture { keys, key, claim_sent_at, _folder: folder }
}

impl LeaseFixture {
    fn lease(&self) -> LiveLease {
        LiveLease::new(&self.key, self.claim_sent_at, LEASE)
    }

    /// Somebody else has taken the key over.
    fn lost_lease(&self) -> LiveLease {
        let mut theirs = self.key.clone();
        theirs.lease.token = "another".into();
        LiveLease::new(&theirs, self.claim_sent_at, LEASE)
    }

    /// Runs the heartbeat of `lease` beside `work`, as a worker does. A renewal that is due is
    /// sent before `work` begins. `None` if the lease is lost first.
    async fn beside<T>(&self, lease: &LiveLease, work: impl Future<Output = T>) -> Option<T> {
        let work = async {
            tokio::time::timeout(Duration::from_secs(60), work).await.expect("the work ends")
        };
        tokio::select! {
            biased;
            () = lease.renew_until_lost(&self.keys) => None,
            done = work => Some(done),
        }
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
    let lease = leased.lease();
    skip_for_test(LEASE / 2);
    let work = async {
        skip_for_test(LEASE / 4);
        renewed(&lease).await;
    };
    leased.beside(&lease, work).await.expect("the lease is not lost");
    assert!(
        (LEASE / 2..=LEASE * 3 / 4).contains(&lease.remaining()),
        "{:?} left",
        lease.remaining()
    );
}

/// The claim may have waited for the database, and the lease runs meanwhile.
#[tokio::test]
async fn a_lease_counts_from_before_its_claim_was_sent() {
    let leased = leased().await;
    skip_for_test(LEASE / 4);
    let lease = leased.lease();
    assert!(lease.remaining() <= LEASE * 3 / 4, "{:?} left", lease.remaining());
}

#[tokio::test]
async fn a_lease_is_renewed_beside_the_work() {
    let leased = leased().await;
    // The heartbeat of a short lease looks at the clock often.
    let lease = LiveLease::new(&leased.key, leased.claim_sent_at, Duration::from_secs(3));
    let work = async {
        skip_for_test(LEASE);
        let due = BootInstant::now();
        renewed(&lease).await;
        assert!(*lease.deadline.borrow() >= due.plus_ms(3000));
    };
    leased.beside(&lease, work).await.expect("the lease is not lost");
    let stored = leased.keys.find(&leased.key.lease.digest).await.expect("a result");
    assert_ne!(stored.expect("a record").state, leased.key.record.state);
}

#[tokio::test]
async fn a_lost_lease_stops_its_worker() {
    let leased = leased().await;
    skip_for_test(LEASE / 2);
    assert_eq!(leased.beside(&leased.lost_lease(), std::future::pending::<()>()).await, None);
}

/// A renewal that fails after the worker has begun to store its outcome must not stop that worker.
#[tokio::test]
async fn a_late_renewal_does_not_interrupt_a_worker_that_stores_its_outcome() {
    let leased = leased().await;
    let lease = leased.lost_lease();
    skip_for_test(LEASE / 2);
    let work = async {
        lease.stop_renewing();
        // The renewals use the same queue, so after this one the first has its result.
        leased.keys.renew(&leased.key.lease, 1000).await.expect("a result");
        tokio::task::yield_now().await;
    };
    assert_eq!(leased.beside(&lease, work).await, Some(()));
}
