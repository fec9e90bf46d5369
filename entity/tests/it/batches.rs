//! Claims and finalizes that arrive together share a statement. Every guarantee still holds for
//! each key by itself.

use std::collections::BTreeSet;
use std::sync::Arc;

use crate::support::{
    LONG_MS, TestDatabase, booked, claim_in_mode, entry, lease, new_key, response, stolen,
};
use entity::lifecycle::{
    ClaimMode, ClaimResult, Keys, LeasedKey, NewKey, ReservationEffect, Transition,
};
use entity::tables::attempt_journal::{self, Entry};
use entity::tables::reservation::{self, Details, Filter, Reservation};
use entity::timestamp::Timestamp;
use futures_util::future::join_all;
use sea_orm::{ConnectionTrait, DatabaseBackend, TransactionTrait};

crate::on_both_databases![
    keys_that_arrive_together_share_statements,
    of_many_claims_of_one_key_one_succeeds,
    a_refused_row_fails_alone,
    absent_and_empty_values_stay_apart_in_a_batch,
    keys_with_the_same_token_keep_their_own_results,
    reads_that_arrive_together_get_their_own_records,
    only_the_owner_of_a_lease_renews_and_finalizes_in_a_batch,
    claims_responses_and_renewals_may_arrive_together,
    a_caller_that_gives_up_does_not_stop_its_row,
    batches_of_two_processes_do_not_block_each_other,
    a_batch_tells_null_from_empty,
];

/// While another session holds the table or the write lock, the rows gather.
struct HeldLock {
    other: sea_orm::DatabaseTransaction,
    keys: Keys,
    writes_before: u64,
}

impl HeldLock {
    async fn new(fresh: &TestDatabase) -> Self {
        let other = fresh.raw.begin().await.unwrap();
        other.execute_unprepared(lock(fresh)).await.unwrap();
        Self { other, keys: fresh.keys.clone(), writes_before: fresh.keys.queued_write_count() }
    }

    async fn until_gathered(self, rows: usize) {
        let gathered = async {
            while self.keys.queued_write_count() < self.writes_before + rows as u64 {
                tokio::time::sleep(std::time::Duration::from_millis(1)).await;
            }
        };
        tokio::time::timeout(std::time::Duration::from_secs(60), gathered).await.unwrap();
        self.other.commit().await.unwrap();
    }
}

async fn claim_all(keys: &Keys, new: impl IntoIterator<Item = NewKey>) -> Vec<ClaimResult> {
    let claims = new.into_iter().map(|new| {
        let keys = keys.clone();
        tokio::spawn(async move { claim_in_mode(&keys, &Arc::new(new), ClaimMode::Insert).await })
    });
    join_all(claims).await.into_iter().map(|claimed| claimed.unwrap().unwrap()).collect()
}

async fn lease_all(keys: &Keys, count: usize) -> Vec<LeasedKey> {
    let claimed = claim_all(keys, (0..count).map(|i| new_key(&format!("k{i}")))).await;
    let leased = claimed.into_iter().map(|claimed| match claimed {
        ClaimResult::Leased(leased) => leased,
        other => panic!("not leased: {other:?}"),
    });
    leased.collect()
}

async fn finalize_all(
    keys: &Keys,
    leased: &[LeasedKey],
) -> Vec<Result<Transition, entity::database::StoreError>> {
    let finalizes = leased.iter().cloned().map(|leased| {
        let keys = keys.clone();
        tokio::spawn(async move {
            keys.finalize(
                &leased.lease,
                &response(&leased.record.reference),
                &booked(&leased),
                LONG_MS,
            )
            .await
        })
    });
    join_all(finalizes).await.into_iter().map(Result::unwrap).collect()
}

async fn keys_that_arrive_together_share_statements(fresh: TestDatabase) {
    const COUNT: usize = 200;
    let (db, keys) = (&fresh.db, &fresh.keys);
    let held = HeldLock::new(&fresh).await;
    let before = db.statements();
    let (leased, ()) = tokio::join!(lease_all(keys, COUNT), held.until_gathered(COUNT));
    assert!(
        db.statements() - before < COUNT as u64 / 10,
        "{} statements",
        db.statements() - before
    );
    assert_eq!(
        leased.iter().map(|key| &key.record.reference).collect::<BTreeSet<_>>().len(),
        COUNT
    );

    assert!(
        finalize_all(keys, &leased)
            .await
            .into_iter()
            .all(|done| matches!(done, Ok(Transition::Applied)))
    );
    for key in &leased {
        let found =
            reservation::find(db, "local", &key.record.reservation_id).await.unwrap().unwrap();
        assert_eq!((found.booking_id.as_str(), found.details), ("BK-1", crate::support::details()));
        let mode = ClaimMode::Existing;
        let again = NewKey { digest: key.lease.digest, ..new_key("unused") };
        let ClaimResult::Completed { response, .. } =
            claim_in_mode(keys, &Arc::new(again), mode).await.unwrap()
        else {
            panic!("not completed")
        };
        assert_eq!(
            response.body,
            key.record.reference.as_bytes(),
            "every key has its own response"
        );
    }
}

fn lock(fresh: &TestDatabase) -> &'static str {
    if fresh.raw.get_database_backend() == DatabaseBackend::Postgres {
        "LOCK TABLE idempotency_key IN EXCLUSIVE MODE"
    } else {
        "UPDATE job_run SET worker = worker"
    }
}

async fn of_many_claims_of_one_key_one_succeeds(fresh: TestDatabase) {
    for round in 0..5 {
        let claimed = claim_all(&fresh.keys, (0..100).map(|_| new_key(&format!("k{round}")))).await;
        let count = |matches: fn(&ClaimResult) -> bool| {
            claimed.iter().filter(|claimed| matches(claimed)).count()
        };
        assert_eq!(count(|claimed| matches!(claimed, ClaimResult::Leased(_))), 1);
        assert_eq!(count(|claimed| matches!(claimed, ClaimResult::InProgress(_))), 99);
    }
}

/// The schema refuses one of the claims, and one of the responses. All others succeed.
async fn a_refused_row_fails_alone(fresh: TestDatabase) {
    let keys = &fresh.keys;
    let held = HeldLock::new(&fresh).await;
    let claims = (0..20).map(|i| {
        let keys = keys.clone();
        // PostgreSQL stores no U+0000 in a text.
        let account = if i == 7 { "nul \0 character" } else { "local" };
        let new = NewKey { account: account.into(), ..new_key(&format!("k{i}")) };
        tokio::spawn(async move { claim_in_mode(&keys, &Arc::new(new), ClaimMode::Insert).await })
    });
    let claims: Vec<_> = claims.collect();
    held.until_gathered(20).await;
    let claimed = join_all(claims).await;
    let leased = claimed
        .into_iter()
        .map(Result::unwrap)
        .filter_map(Result::ok)
        .filter(|claimed| matches!(claimed, ClaimResult::Leased(_)))
        .count();
    assert_eq!(
        leased,
        if fresh.raw.get_database_backend() == DatabaseBackend::Postgres { 19 } else { 20 }
    );

    let mut leased = Vec::new();
    for i in 100..110 {
        leased.push(lease(keys, &new_key(&format!("k{i}"))).await);
    }
    let held = HeldLock::new(&fresh).await;
    let finalizes: Vec<_> = leased
        .iter()
        .cloned()
        .enumerate()
        .map(|(i, leased)| {
            let keys = keys.clone();
            // The schema refuses an empty response.
            let body = if i == 3 { "" } else { "x" };
            tokio::spawn(async move {
                keys.finalize(&leased.lease, &response(body), &ReservationEffect::Refused, LONG_MS)
                    .await
            })
        })
        .collect();
    held.until_gathered(leased.len()).await;
    for (i, done) in join_all(finalizes).await.into_iter().enumerate() {
        assert_eq!(matches!(done.unwrap(), Ok(Transition::Applied)), i != 3, "row {i}");
    }
}

async fn reads_that_arrive_together_get_their_own_records(fresh: TestDatabase) {
    let keys = &fresh.keys;
    let leased = lease_all(keys, 40).await;
    let missing = new_key("missing").digest;
    let wanted: Vec<_> = leased.iter().flat_map(|key| [key.lease.digest, missing]).collect();
    for (found, wanted) in
        join_all(wanted.iter().map(|digest| keys.find(digest))).await.into_iter().zip(&wanted)
    {
        assert_eq!(
            found.unwrap().map(|record| record.digest),
            Some(*wanted).filter(|digest| *digest != missing)
        );
    }
}

async fn only_the_owner_of_a_lease_renews_and_finalizes_in_a_batch(fresh: TestDatabase) {
    let keys = &fresh.keys;
    let mut leased = lease_all(keys, 40).await;
    for key in leased.iter_mut().step_by(2) {
        key.lease = stolen(&key.lease);
    }
    let expected = |i| if i % 2 == 0 { Transition::NotApplied } else { Transition::Applied };
    for (i, done) in join_all(leased.iter().map(|key| keys.renew(&key.lease, LONG_MS)))
        .await
        .into_iter()
        .enumerate()
    {
        assert_eq!(done.unwrap(), expected(i), "row {i}");
    }
    for (i, done) in finalize_all(keys, &leased).await.into_iter().enumerate() {
        assert_eq!(done.unwrap(), expected(i), "row {i}");
    }
    assert_eq!(
        reservation::list(&fresh.db, "local", Filter { limit: 100, ..Filter::default() })
            .await
            .unwrap()
            .len(),
        20
    );
}

/// One run of the release job takes many keys over with one token.
async fn keys_with_the_same_token_keep_their_own_results(fresh: TestDatabase) {
    const BOOKED: usize = 2;
    let keys = &fresh.keys;
    for i in 0..30 {
        lease(keys, &NewKey { lease_ms: 0, ..new_key(&format!("k{i}")) }).await;
    }
    let taken = keys.take_over_stale("t", LONG_MS, 30).await.unwrap();
    assert_eq!(taken.len(), 30);
    for key in taken.iter().step_by(3) {
        let lost = format!(
            "UPDATE idempotency_key SET lease_token = 'another worker' WHERE reference = '{}'",
            key.record.reference
        );
        fresh.raw.execute_unprepared(&lost).await.unwrap();
    }
    let expected =
        |i: usize| if i.is_multiple_of(3) { Transition::NotApplied } else { Transition::Applied };

    let held = HeldLock::new(&fresh).await;
    let together = async |work: Vec<tokio::task::JoinHandle<Transition>>, held: HeldLock| {
        held.until_gathered(work.len()).await;
        for (i, done) in join_all(work).await.into_iter().enumerate() {
            assert_eq!(done.unwrap(), expected(i), "row {i}");
        }
    };
    let renewals = taken.iter().cloned().map(|key| {
        let keys = keys.clone();
        tokio::spawn(async move { keys.renew(&key.lease, LONG_MS).await.unwrap() })
    });
    together(renewals.collect(), held).await;

    let held = HeldLock::new(&fresh).await;
    let finalizes = taken.iter().cloned().enumerate().map(|(i, key)| {
        let (keys, reference) = (keys.clone(), key.record.reference.clone());
        let ReservationEffect::Create(new) = booked(&key) else { unreachable!() };
        // Only one is booked: the database would refuse a mix-up of two bookings by itself.
        let effect = if i != BOOKED {
            ReservationEffect::Refused
        } else {
            ReservationEffect::Create(Reservation { booking_id: reference.clone(), ..new })
        };
        tokio::spawn(async move {
            keys.finalize(&key.lease, &response(&reference), &effect, LONG_MS).await.unwrap()
        })
    });
    together(finalizes.collect(), held).await;
    for (i, key) in taken.iter().enumerate() {
        let found =
            reservation::find(&fresh.db, "local", &key.record.reservation_id).await.unwrap();
        assert_eq!(
            found.map(|reservation| reservation.booking_id),
            (i == BOOKED).then(|| key.record.reference.clone()),
            "row {i}"
        );
    }
}

async fn absent_and_empty_values_stay_apart_in_a_batch(fresh: TestDatabase) {
    let notes = [None, Some(""), Some("+"), Some("NULL"), Some("{\"a\",\\}")];
    let leased = lease_all(&fresh.keys, notes.len() * 3).await;
    let reservations: Vec<_> = (leased.iter().zip(notes.into_iter().cycle()).enumerate())
        .map(|(i, (key, note))| {
            let ReservationEffect::Create(new) = booked(key) else { unreachable!() };
            let starts_at = Timestamp::from_micros(0).ok().filter(|_| i % 2 == 0);
            // Every third key is refused, so its row has no values at all.
            (i % 3 > 0).then(|| Reservation {
                details: Details { note: note.map(str::to_owned), starts_at, ..new.details },
                ..new
            })
        })
        .collect();
    let held = HeldLock::new(&fresh).await;
    let finalizes = leased.iter().zip(&reservations).map(async |(key, new)| {
        let effect = new.clone().map_or(ReservationEffect::Refused, ReservationEffect::Create);
        fresh.keys.finalize(&key.lease, &response("x"), &effect, LONG_MS).await.unwrap()
    });
    let (done, ()) = tokio::join!(join_all(finalizes), held.until_gathered(leased.len()));
    assert!(done.iter().all(|done| *done == Transition::Applied));
    for (key, new) in leased.iter().zip(reservations) {
        assert_eq!(
            reservation::find(&fresh.db, "local", &key.record.reservation_id).await.unwrap(),
            new
        );
    }
}

async fn claims_responses_and_renewals_may_arrive_together(fresh: TestDatabase) {
    const COUNT: usize = 20;
    let keys = &fresh.keys;
    let leased = lease_all(keys, COUNT).await;
    let held = HeldLock::new(&fresh).await;
    // The first batch takes whatever has arrived. Only those behind it gather.
    let (own, before) = (keys.clone(), fresh.db.statements());
    tokio::spawn(async move { lease(&own, &new_key("first")).await });
    let began = std::time::Instant::now();
    while fresh.db.statements() == before {
        assert!(began.elapsed().as_secs() < 60, "the first batch never begins");
        tokio::task::yield_now().await;
    }
    let (claimed, finalized, renewed, ()) = tokio::join!(
        claim_all(keys, (0..COUNT).map(|i| new_key(&format!("new {i}")))),
        finalize_all(keys, &leased),
        join_all(leased.iter().map(|key| keys.renew(&key.lease, LONG_MS))),
        held.until_gathered(1 + 3 * COUNT)
    );
    assert!(claimed.iter().all(|claimed| matches!(claimed, ClaimResult::Leased(_))));
    assert!(finalized.into_iter().all(|done| done.unwrap() == Transition::Applied));
    // PostgreSQL writes responses and renewals at the same time, so a renewal may come too late.
    if fresh.raw.get_database_backend() == DatabaseBackend::Sqlite {
        assert!(
            renewed.into_iter().all(|done| done.unwrap() == Transition::Applied),
            "a lease is renewed before its response is stored"
        );
    }
}

async fn a_caller_that_gives_up_does_not_stop_its_row(fresh: TestDatabase) {
    let other = fresh.raw.begin().await.unwrap();
    other.execute_unprepared(lock(&fresh)).await.unwrap();
    let given_up = tokio::time::timeout(
        std::time::Duration::from_millis(200),
        lease(&fresh.keys, &new_key("k")),
    )
    .await;
    assert!(given_up.is_err());
    other.commit().await.unwrap();
    let digest = new_key("k").digest;
    for _ in 0..2400 {
        if fresh.keys.find(&digest).await.unwrap().is_some() {
            return;
        }
        tokio::time::sleep(std::time::Duration::from_millis(25)).await;
    }
    panic!("the claim was never stored");
}

/// Two processes claim the same keys in batches, in opposite orders. Sorted batches cannot
/// deadlock.
async fn batches_of_two_processes_do_not_block_each_other(fresh: TestDatabase) {
    let (one, other) = (fresh.keys.clone(), Keys::new(fresh.db.clone()));
    for round in 0..20 {
        let names: Vec<_> = (0..50).map(|i| format!("{round}-{i}")).collect();
        let forward = claim_all(&one, names.iter().map(|name| new_key(name)));
        let backward = claim_all(&other, names.iter().rev().map(|name| new_key(name)));
        let (forward, backward) = tokio::join!(forward, backward);
        let leased = forward
            .iter()
            .chain(&backward)
            .filter(|claimed| matches!(claimed, ClaimResult::Leased(_)))
            .count();
        assert_eq!(leased, names.len());
    }
}

/// On PostgreSQL, one row and several rows are sent in different ways.
async fn a_batch_tells_null_from_empty(fresh: TestDatabase) {
    let digest = new_key("k").digest;
    let full = Entry {
        status: Some(0),
        request_id: Some(String::new()),
        unclaimed: Some(digest),
        ..entry("full", 0)
    };
    let entries = [entry("null", 0), full];
    for batch in [&entries[..1], &entries[1..], &entries[..]] {
        attempt_journal::write(&fresh.db, "w", batch).await.unwrap();
    }
    let stored = async |reference| {
        let entries = attempt_journal::of_reference(&fresh.db, reference, 10).await.unwrap();
        entries
            .into_iter()
            .map(|entry| (entry.status, entry.request_id, entry.unclaimed))
            .collect::<Vec<_>>()
    };
    assert_eq!(stored("null").await, vec![(None, None, None); 2]);
    assert_eq!(
        stored("full").await,
        vec![(Some(0), Some(String::new()), Some(digest.as_bytes().to_vec())); 2]
    );
}
