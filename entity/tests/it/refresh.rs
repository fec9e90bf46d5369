//! A cancellation that the booking system made is stored only if nobody else is changing the
//! reservation.

use std::sync::Arc;

use entity::lifecycle::{
    Caller, ClaimMode, ClaimResult, NextRecheck, Precondition, ReservationEffect,
};
use entity::tables::operator_action::OperatorAction;
use entity::tables::refresh_finding::{self, FindingKind};
use entity::tables::refresh_run::ClaimedRun;
use entity::tables::reservation::{self, Reservation, Status};
use entity::tables::webhook::{self, EventFilter};
use sea_orm::{ConnectionTrait as _, TransactionTrait as _};

use crate::support::{
    LONG_MS, TestDatabase, change_of, claim_in_mode, confirmed, lease, response, to_version,
    until_one_waits,
};

crate::on_both_databases![
    a_refresh_cancels_only_the_version_that_it_saw_while_no_change_is_in_flight,
    a_cancellation_and_a_refresh_exclude_each_other,
    one_tick_of_the_refresh_job_has_one_run,
    a_finding_is_stored_only_for_the_version_that_was_compared
];

fn action() -> OperatorAction {
    OperatorAction { said: "refresh".into(), reason: "r".into(), operator: "o".into() }
}

async fn read(fresh: &TestDatabase, id: &str) -> Reservation {
    reservation::find_any(&fresh.db, id).await.unwrap().unwrap()
}

async fn a_refresh_cancels_only_the_version_that_it_saw_while_no_change_is_in_flight(
    fresh: TestDatabase,
) {
    let keys = &fresh.keys;
    let follow = async |seen: &Reservation| {
        keys.store_external_change(seen, seen, &action()).await.unwrap()
            || keys.follow_cancellation(seen, &action()).await.unwrap()
    };
    let first = confirmed(&fresh).await;
    let change = lease(keys, &change_of(&first, "change", to_version(1))).await;
    assert!(!follow(&first).await, "the change is in progress");
    keys.mark_unknown(&change.lease, None, NextRecheck::Counted(Some(0))).await.unwrap();
    assert!(!follow(&first).await, "its outcome is unknown");
    let change = keys.take_for_recheck("again", LONG_MS, 1).await.unwrap().remove(0);
    let effect = ReservationEffect::Change {
        after: Reservation { version: 2, ..first.clone() },
        busy_for_ms: Some(LONG_MS),
        is_silent: false,
    };
    keys.finalize(&change.lease, &response("x"), &effect, LONG_MS).await.unwrap();
    let second = read(&fresh, &first.id).await;
    assert!(!follow(&second).await, "a copy of the change may still arrive");
    fresh.raw.execute_unprepared("UPDATE reservation SET busy_until_ms = 1").await.unwrap();
    let ours = webhook::create(&fresh.db, "local", "", "", false).await.unwrap();
    webhook::create(&fresh.db, "other", "", "", false).await.unwrap();
    assert!(!follow(&first).await, "the booking system was asked before the change");
    assert_eq!(read(&fresh, &first.id).await.status, Status::Confirmed);

    assert!(keys.follow_cancellation(&second, &action()).await.unwrap());
    let cancelled = read(&fresh, &first.id).await;
    assert_eq!((cancelled.status, cancelled.version), (Status::Cancelled, 3));
    assert!(!follow(&cancelled).await, "it is cancelled once");
    let events = webhook::events(&fresh.db, &EventFilter { limit: 10, ..EventFilter::default() })
        .await
        .unwrap();
    assert_eq!(
        events.iter().map(|event| (event.webhook_id, &*event.event_type)).collect::<Vec<_>>(),
        [(ours, "reservation.cancelled")]
    );
}

async fn a_cancellation_and_a_refresh_exclude_each_other(fresh: TestDatabase) {
    let keys = &fresh.keys;
    let seen = confirmed(&fresh).await;
    let cancellation = || change_of(&seen, "cancel", Precondition::Cancel { version: None });
    let first = lease(keys, &cancellation()).await;
    keys.mark_unknown(&first.lease, None, NextRecheck::Counted(Some(0))).await.unwrap();
    assert!(
        !keys.follow_cancellation(&seen, &action()).await.unwrap(),
        "the outcome of the cancellation is unknown"
    );
    fresh
        .raw
        .execute_unprepared("DELETE FROM idempotency_key WHERE state = 'outcome_unknown'")
        .await
        .unwrap();

    assert!(keys.follow_cancellation(&seen, &action()).await.unwrap());
    let late = claim_in_mode(keys, &Arc::new(cancellation()), ClaimMode::Insert).await.unwrap();
    assert!(
        matches!(late, ClaimResult::PreconditionFailed),
        "it read the reservation before the refresh: {late:?}"
    );
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn a_refresh_sees_the_claim_that_it_has_waited_for() {
    let fresh = TestDatabase::postgres().await;
    let seen = confirmed(&fresh).await;
    let change = lease(&fresh.keys, &change_of(&seen, "change", to_version(1))).await;
    // Its key is put aside, and comes back as a claim inserts it: under the lock of the
    // reservation.
    fresh
        .raw
        .execute_unprepared(
            "CREATE TABLE aside AS SELECT * FROM idempotency_key WHERE state = 'in_progress'",
        )
        .await
        .unwrap();
    fresh.keys.unclaim(&change.lease, Caller::HasLeft).await.unwrap();
    let claim = fresh.raw.begin().await.unwrap();
    claim
        .execute_unprepared(
            "SELECT FROM reservation FOR UPDATE; INSERT INTO idempotency_key SELECT * FROM aside",
        )
        .await
        .unwrap();
    let keys = fresh.keys.clone();
    let refresh = tokio::spawn(async move { keys.follow_cancellation(&seen, &action()).await });
    until_one_waits(&fresh).await;
    claim.commit().await.unwrap();
    assert!(!refresh.await.unwrap().unwrap());
}

/// A process whose clock is late ticks when the other one has finished.
async fn one_tick_of_the_refresh_job_has_one_run(fresh: TestDatabase) {
    let claim = async |tick| ClaimedRun::claim(&fresh.db, tick, LONG_MS).await.unwrap();
    let first = claim(Some(7)).await.unwrap();
    assert!(claim(Some(8)).await.is_none() && claim(None).await.is_none());
    first.end().await.unwrap();
    claim(None).await.expect("a run by hand").end().await.unwrap();
    assert!(claim(Some(7)).await.is_none());

    let stale = ClaimedRun::claim(&fresh.db, Some(8), -LONG_MS).await.unwrap().unwrap();
    let next = claim(Some(9)).await.unwrap();
    assert!(!stale.take_lookup(300).await.unwrap());
    stale.end().await.unwrap();
    assert!(next.take_lookup(300).await.unwrap() && claim(None).await.is_none());
}

async fn a_finding_is_stored_only_for_the_version_that_was_compared(fresh: TestDatabase) {
    let seen = confirmed(&fresh).await;
    for (version, listed) in [(seen.version - 1, 0), (seen.version, 1)] {
        let finding = FindingKind::BookingNotFound.into();
        refresh_finding::store(&fresh.db, &seen.id, version, finding).await.unwrap();
        assert_eq!(refresh_finding::count(&fresh.db).await.unwrap(), listed);
    }
}
