//! What an operator's commands must leave alone. `.ci/plant` removes these conditions one at a
//! time.

use crate::support::{
    COMPLETED, LONG_MS, TestDatabase, confirmed, details, entry, lease, new_key, record, response,
    unknown,
};
use entity::key::{KeyState, Record, StoredResponse};
use entity::lifecycle::{Caller, NewKey, Person, ReservationEffect, Transition};
use entity::tables::attempt_journal::{self, BATCH};
use entity::tables::booking_reference;
use entity::tables::operator_action::{self, OperatorAction};
use entity::tables::reservation::{self, Details, Reservation};
use sea_orm::ConnectionTrait;

crate::on_both_databases![
    nothing_is_adopted_if_the_key_was_claimed_meanwhile,
    an_operator_moves_only_the_attempt_that_was_seen,
    an_operator_moves_no_key_that_a_worker_holds,
    an_operator_moves_only_unknown_keys,
    a_reservation_is_adopted_once,
    of_two_operators_only_one_adds_an_order_number,
    a_person_is_erased_only_from_settled_keys,
    words_that_come_after_an_erasure_are_dropped,
];

/// Logical replication copies the rows, but not how far PostgreSQL has counted their ids.
#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn call_log_and_audit_go_on_in_a_copy_of_the_database() {
    let fresh = TestDatabase::postgres().await;
    let earlier = "INSERT INTO attempt_journal (reference, attempt, what, result, duration_ms, \
         at_ms, worker) VALUES ('r', 1, 'a', 'b', 1, 1, 'w'); INSERT INTO operator_action (at_ms, \
         reference, account, attempt, said, reason, operator) VALUES (1, 'r', 'a', 1, 's', \
         'r', 'o'); INSERT INTO booking_reference (reference, reservation_id, created_at_ms) \
         VALUES ('a', 'r', 1), ('b', 'r', 1); ALTER TABLE attempt_journal ALTER id RESTART; ALTER \
         TABLE operator_action ALTER id RESTART; ALTER TABLE booking_reference ALTER id RESTART";
    fresh.raw.execute_unprepared(earlier).await.unwrap();
    for _ in 0..2 {
        attempt_journal::write(&fresh.db, "w", &vec![entry("r", 0); BATCH]).await.unwrap();
    }
    assert_eq!(
        attempt_journal::of_reference(&fresh.db, "r", 2000).await.unwrap().len(),
        2 * BATCH + 1
    );
    let seen = unknown(&fresh, "k").await;
    assert_eq!(fresh.keys.look_again(&seen, &action()).await.unwrap(), Transition::Applied);
    assert_eq!(operator_action::of_reference(&fresh.db, &seen.reference).await.unwrap().len(), 1);
    let leased = lease(&fresh.keys, &new_key("l")).await;
    assert!(booking_reference::note(&fresh.db, &leased.lease, "r", "c").await.unwrap());
    assert_eq!(booking_reference::latest(&fresh.db, "r").await.unwrap().as_deref(), Some("c"));
}

fn action() -> OperatorAction {
    OperatorAction {
        said: "booked".into(),
        reason: "asked by telephone".into(),
        operator: "kim".into(),
    }
}

/// Neither of the operator's statements moves this key or writes an audit entry.
async fn no_operator_moves(fresh: &TestDatabase, seen: &Record) {
    let (db, keys) = (&fresh.db, &fresh.keys);
    let before = record(fresh, seen).await;
    assert_eq!(
        keys.resolve_not_booked(seen, None, LONG_MS, &action()).await.unwrap(),
        Transition::NotApplied
    );
    let stored = keys
        .resolve_with_response(
            seen,
            &response("x"),
            &ReservationEffect::Refused,
            LONG_MS,
            &action(),
        )
        .await
        .unwrap();
    assert_eq!(stored, Transition::NotApplied);
    let after = record(fresh, seen).await;
    assert_eq!(
        (after.state, after.lease_token, after.attempt),
        (before.state, before.lease_token, before.attempt)
    );
    assert_eq!(operator_action::of_reference(db, &seen.reference).await.unwrap(), []);
}

async fn an_operator_moves_only_the_attempt_that_was_seen(fresh: TestDatabase) {
    let seen = unknown(&fresh, "k").await;
    fresh.raw.execute_unprepared("UPDATE idempotency_key SET attempt = 2").await.unwrap();
    no_operator_moves(&fresh, &seen).await;
    let now = record(&fresh, &seen).await;
    assert_eq!(
        fresh.keys.resolve_not_booked(&now, None, LONG_MS, &action()).await.unwrap(),
        Transition::Applied
    );
    assert_eq!(
        operator_action::of_reference(&fresh.db, &seen.reference).await.unwrap()[0].reason,
        action().reason
    );

    // Another key with the same attempt stays as it is.
    let (first, second) = (unknown(&fresh, "first").await, unknown(&fresh, "second").await);
    assert_eq!(
        fresh.keys.resolve_not_booked(&first, None, LONG_MS, &action()).await.unwrap(),
        Transition::Applied
    );
    assert_eq!(record(&fresh, &second).await.key_state(), KeyState::OutcomeUnknown);
}

async fn an_operator_moves_no_key_that_a_worker_holds(fresh: TestDatabase) {
    unknown(&fresh, "k").await;
    // The operator reads the key just after the release job has taken it.
    let leased = fresh.keys.take_for_recheck("t", LONG_MS, 1).await.unwrap().remove(0);
    no_operator_moves(&fresh, &leased.record).await;
    fresh.raw.execute_unprepared("UPDATE idempotency_key SET lease_until_ms = 1").await.unwrap();
    let stored = fresh
        .keys
        .resolve_with_response(
            &leased.record,
            &response("x"),
            &ReservationEffect::Refused,
            LONG_MS,
            &action(),
        )
        .await
        .unwrap();
    assert_eq!(stored, Transition::Applied);
}

async fn a_reservation_is_adopted_once(fresh: TestDatabase) {
    let id = "01a2844c-c415-72ff-ac79-3d3a552dd1e2".to_owned();
    let new = Reservation::new(id.clone(), "local".into(), details(), "BK-1".into(), 1);
    assert!(fresh.keys.adopt(&new, Some("later"), None, None, &action()).await.unwrap());
    assert!(!fresh.keys.adopt(&new, Some("again"), None, None, &action()).await.unwrap());
    assert_eq!(
        reservation::find(&fresh.db, "local", &id).await.unwrap().unwrap().booking_id,
        "BK-1"
    );
    assert_eq!(booking_reference::latest(&fresh.db, &id).await.unwrap().as_deref(), Some("later"));
    assert_eq!(operator_action::of_reference(&fresh.db, &id).await.unwrap().len(), 1);
}

async fn an_operator_moves_only_unknown_keys(fresh: TestDatabase) {
    let seen = unknown(&fresh, "k").await;
    for state in [
        "state = 'in_progress', lease_until_ms = 1, next_look_at_ms = NULL",
        "state = 'released', lease_until_ms = NULL, next_look_at_ms = 1",
        COMPLETED,
    ] {
        fresh.raw.execute_unprepared(&format!("UPDATE idempotency_key SET {state}")).await.unwrap();
        no_operator_moves(&fresh, &seen).await;
    }
}

async fn a_person_is_erased_only_from_settled_keys(fresh: TestDatabase) {
    let request =
        serde_json::to_vec(&Details { note: Some("window".into()), ..details() }).unwrap();
    let key = async |name: &str| {
        lease(&fresh.keys, &NewKey { request: request.clone(), ..new_key(name) }).await.record
    };
    let erase = async |state: &str| {
        fresh.raw.execute_unprepared(&format!("UPDATE idempotency_key SET {state}")).await.unwrap();
        let erased = fresh
            .keys
            .erase(&Person::Name("taro".into()), &response("gone"), Some(&action()))
            .await
            .unwrap();
        (erased.keys, erased.unsettled)
    };
    // The final check may still find a booking, which needs the details.
    let released = key("released").await;
    assert_eq!(
        erase("state = 'released', lease_until_ms = NULL, next_look_at_ms = 1").await,
        (1, 1)
    );
    assert_eq!(record(&fresh, &released).await.request, request);
    assert_eq!(erase("next_look_at_ms = NULL, expires_at_ms = 9000000000000000").await, (1, 0));
    assert!(fresh.keys.find(&released.digest).await.unwrap().is_none());
    assert_eq!(
        operator_action::of_reference(&fresh.db, &released.reservation_id).await.unwrap().len(),
        1
    );

    let completed = key("completed").await;
    assert_eq!(erase(COMPLETED).await, (1, 0));
    let kept: Details = serde_json::from_slice(&record(&fresh, &completed).await.request).unwrap();
    assert_eq!(kept, Details { reserved_by: "(erased)".into(), ..details() });
}

/// `pg_restore` sets no search path. Reservations of the release before run a trigger that reads
/// another table.
#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn reservations_are_restored_without_a_search_path() {
    let fresh = TestDatabase::postgres().await;
    confirmed(&fresh).await;
    let restore = "CREATE TEMP TABLE saved AS SELECT * FROM reservation; UPDATE saved \
         SET client_reference = ''; DELETE FROM reservation; SET LOCAL search_path = ''; \
         INSERT INTO public.reservation SELECT * FROM pg_temp.saved";
    fresh.raw.execute_unprepared(restore).await.unwrap();
}

async fn nothing_is_adopted_if_the_key_was_claimed_meanwhile(fresh: TestDatabase) {
    use crate::support::{LONG_MS, booked, lease, new_key, record, response};
    let first = lease(&fresh.keys, &new_key("k")).await;
    fresh.keys.release(&first.lease, None, None, LONG_MS, Caller::HasLeft).await.unwrap();
    let seen = record(&fresh, &first.record).await;
    lease(&fresh.keys, &new_key("k")).await;
    let entity::lifecycle::ReservationEffect::Create(new) = booked(&first) else { unreachable!() };
    let response = response("x");
    let key = entity::lifecycle::ReleasedKey { seen: &seen, response: &response, retention_ms: 1 };
    assert!(!fresh.keys.adopt(&new, None, Some(key), None, &action()).await.unwrap());
    assert_eq!(entity::tables::reservation::find_any(&fresh.db, &new.id).await.unwrap(), None);
}

async fn of_two_operators_only_one_adds_an_order_number(fresh: TestDatabase) {
    let seen = confirmed(&fresh).await;
    for (number, is_stored) in [("17", true), ("18", false)] {
        let mut corrected = seen.details.clone();
        corrected.client_reference = Some(number.into());
        let result = fresh.keys.correct_adoption(&seen, &corrected, &action()).await;
        assert_eq!(result.unwrap(), is_stored);
    }
    let stored = reservation::find_any(&fresh.db, &seen.id).await.unwrap().unwrap();
    assert_eq!((stored.details.client_reference.as_deref(), stored.version), (Some("17"), 2));
}

async fn words_that_come_after_an_erasure_are_dropped(fresh: TestDatabase) {
    let keys = &fresh.keys;
    let leased = lease(keys, &new_key("k")).await;
    let with_status = |status| StoredResponse { status, ..(*response("x")).clone() };
    let refusal = std::sync::Arc::new(with_status(StoredResponse::REFUSED));
    keys.finalize(&leased.lease, &refusal, &ReservationEffect::Refused, LONG_MS).await.unwrap();
    let store = async || {
        keys.store_refusal_words(&leased.lease, "not for taro").await.unwrap();
        record(&fresh, &leased.record).await.refusal_words
    };
    assert_eq!(store().await.as_deref(), Some("not for taro"));
    let guest = Person::OfReservation(leased.record.reservation_id.clone());
    keys.erase(&guest, &with_status(StoredResponse::ERASED), Some(&action())).await.unwrap();
    assert_eq!(store().await, None);
}
