//! One test for each condition in the SQL that no other test covers: what a statement must leave
//! alone if somebody else was faster.
//! `operators.rs` and `sessions.rs` contain the others.
//!
//! `.ci/plant` removes these conditions one at a time and names the test that must fail.

use std::assert_matches;
use std::sync::Arc;

use crate::support::{
    COMPLETED, LONG_MS, TestDatabase, booked, change_of, claim, claim_in_mode, confirmed, entry,
    lease, new_key, record, response, stolen, to_version, unknown, until_one_waits,
};
use entity::key::{KeyState, Operation, Record, State};
use entity::lifecycle::{
    Caller, ClaimMode, ClaimResult, CommitDecision, KeyFilter, NewKey, NextRecheck, Precondition,
    ReservationEffect, Transition,
};
use entity::tables::api_token::{self, Role, Source};
use entity::tables::attempt_journal;
use entity::tables::call_log_cleanup::OrphanSweep;
use entity::tables::reservation::{self, Filter, Reservation, Status};
use sea_orm::{ConnectionTrait, DatabaseBackend, TransactionTrait};

crate::on_both_databases![
    a_claim_takes_only_the_life_that_it_has_read,
    a_claim_takes_no_key_that_was_completed_meanwhile,
    a_claim_takes_no_lease_that_was_renewed_meanwhile,
    a_claim_takes_no_key_that_expired_meanwhile,
    a_claim_of_an_existing_key_inserts_nothing_once_it_has_expired,
    an_account_cannot_change_the_reservations_of_another,
    a_lease_that_its_worker_ended_is_not_renewed,
    a_late_renewal_leases_no_unknown_key_without_a_worker,
    a_claim_whose_caller_was_refused_does_not_commit,
    a_lost_lease_stores_no_reservation_and_no_change,
    an_expired_key_that_lives_again_meanwhile_is_not_deleted,
    a_change_is_stored_only_over_the_version_that_its_claim_saw,
    a_cancelled_reservation_is_neither_changed_nor_cancelled_again,
    a_final_check_moves_only_the_attempt_that_it_has_seen,
    a_release_becomes_final_only_once,
    only_one_process_runs_a_final_check_and_only_when_it_is_due,
    a_sweep_takes_no_live_lease,
    only_a_cancellation_is_unclaimed_after_a_call_and_only_under_its_lease,
    an_unknown_key_is_rechecked_by_one_worker_and_only_when_it_is_due,
    a_key_under_recheck_is_not_taken_over,
    only_expired_keys_are_deleted,
    a_creation_is_found_only_by_its_own_account,
    an_unsettled_change_is_found_only_for_its_own_reservation,
    a_list_contains_only_what_its_filter_selects,
    a_revoked_token_authenticates_nobody,
    the_call_log_of_a_stored_key_is_kept,
];

/// A released key whose final check is due.
async fn released(fresh: &TestDatabase, name: &str) -> Record {
    let leased = lease(&fresh.keys, &new_key(name)).await;
    fresh.keys.release(&leased.lease, None, Some(0), LONG_MS, Caller::HasLeft).await.unwrap();
    record(fresh, &leased.record).await
}

/// Claims `new` while another session runs `sql` between the claim's read and the statement that
/// takes the key.
async fn claim_interrupted(fresh: &TestDatabase, new: NewKey, sql: &str) -> ClaimResult {
    let other = fresh.raw.begin().await.unwrap();
    other.execute_unprepared(sql).await.unwrap();
    let keys = fresh.keys.clone();
    let claiming = tokio::spawn(async move {
        claim_in_mode(&keys, &Arc::new(new), ClaimMode::Existing).await.unwrap()
    });
    until_one_waits(fresh).await;
    other.commit().await.unwrap();
    claiming.await.unwrap()
}

async fn a_claim_takes_only_the_life_that_it_has_read(fresh: TestDatabase) {
    let seen = released(&fresh, "k").await;
    // The next life belongs to another request and has the same state and attempt.
    let next = "UPDATE idempotency_key SET reference = 'next', reservation_id = 'next', fingerprint = digest";
    let claimed = claim_interrupted(&fresh, new_key("k"), next).await;
    assert_matches!(claimed, ClaimResult::Mismatch(_));
    assert_eq!(record(&fresh, &seen).await.attempt, 1);
}

async fn a_claim_takes_no_key_that_was_completed_meanwhile(fresh: TestDatabase) {
    let seen = released(&fresh, "k").await;
    // The final check found a late booking, which leaves the attempt as it is.
    let claimed =
        claim_interrupted(&fresh, new_key("k"), &format!("UPDATE idempotency_key SET {COMPLETED}"))
            .await;
    assert_matches!(claimed, ClaimResult::Completed { .. });
    assert_eq!(record(&fresh, &seen).await.attempt, 1);
}

async fn a_claim_takes_no_lease_that_was_renewed_meanwhile(fresh: TestDatabase) {
    lease(&fresh.keys, &NewKey { lease_ms: 0, ..new_key("k") }).await;
    let renewed = "UPDATE idempotency_key SET lease_until_ms = 9000000000000000";
    let claimed = claim_interrupted(&fresh, new_key("k"), renewed).await;
    assert_matches!(claimed, ClaimResult::InProgress(_));
}

async fn a_claim_takes_no_key_that_expired_meanwhile(fresh: TestDatabase) {
    released(&fresh, "k").await;
    let expired = "UPDATE idempotency_key SET next_look_at_ms = NULL, expires_at_ms = 1";
    let claimed = claim_interrupted(&fresh, new_key("k"), expired).await;
    assert!(
        matches!(claimed, ClaimResult::NotFound),
        "an expired key behaves like none: {claimed:?}"
    );
}

/// Nobody checked what a new change requires, because the key was there.
async fn a_claim_of_an_existing_key_inserts_nothing_once_it_has_expired(fresh: TestDatabase) {
    let leased = lease(&fresh.keys, &new_key("k")).await;
    fresh
        .keys
        .finalize(&leased.lease, &response("x"), &ReservationEffect::Refused, 0)
        .await
        .unwrap();
    let claimed =
        claim_in_mode(&fresh.keys, &Arc::new(new_key("k")), ClaimMode::Existing).await.unwrap();
    assert_matches!(claimed, ClaimResult::NotFound);
}

async fn only_a_cancellation_is_unclaimed_after_a_call_and_only_under_its_lease(
    fresh: TestDatabase,
) {
    let keys = &fresh.keys;
    let cancel = change_of(&confirmed(&fresh).await, "c", Precondition::Cancel { version: None });
    let cancellation = lease(keys, &cancel).await.lease;
    let creation = lease(keys, &new_key("other")).await.lease;
    for (lease, expected) in [
        (creation, Transition::NotApplied),
        (stolen(&cancellation), Transition::NotApplied),
        (cancellation, Transition::Applied),
    ] {
        assert_eq!(keys.unclaim_cancellation(&lease).await.unwrap(), expected);
    }
}

async fn an_account_cannot_change_the_reservations_of_another(fresh: TestDatabase) {
    let (db, keys) = (&fresh.db, &fresh.keys);
    let before = confirmed(&fresh).await;
    for precondition in [to_version(1), Precondition::Cancel { version: None }] {
        let theirs = NewKey { account: "other".into(), ..change_of(&before, "c", precondition) };
        assert_matches!(claim(keys, &theirs).await, ClaimResult::PreconditionFailed);
    }
    assert_eq!(reservation::find(db, "other", &before.id).await.unwrap(), None);
    assert_eq!(
        reservation::list(db, "other", Filter { limit: 10, ..Filter::default() }).await.unwrap(),
        []
    );
    let of = |status| {
        reservation::list(
            db,
            "local",
            Filter { status: Some(status), limit: 10, ..Filter::default() },
        )
    };
    assert_eq!(
        (of(Status::Confirmed).await.unwrap().len(), of(Status::Cancelled).await.unwrap().len()),
        (1, 0)
    );
    assert_eq!(
        reservation::list(
            db,
            "local",
            Filter { before: Some(before.id.clone()), limit: 10, ..Filter::default() }
        )
        .await
        .unwrap(),
        []
    );
}

async fn a_lease_that_its_worker_ended_is_not_renewed(fresh: TestDatabase) {
    let leased = lease(&fresh.keys, &new_key("k")).await;
    fresh.keys.end_lease(&leased.lease, None).await.unwrap();
    assert_eq!(fresh.keys.renew(&leased.lease, LONG_MS).await.unwrap(), Transition::NotApplied);
    assert_eq!(record(&fresh, &leased.record).await.lease_left_ms(), Some(0));
}

fn block_writes(fresh: &TestDatabase) -> &'static str {
    match fresh.raw.get_database_backend() {
        DatabaseBackend::Postgres => "LOCK TABLE idempotency_key IN SHARE MODE",
        _ => "UPDATE job_run SET worker = worker",
    }
}

/// The last renewal of a worker arrives after the worker has marked the key unknown. A lease would
/// keep rechecks and operators away.
async fn a_late_renewal_leases_no_unknown_key_without_a_worker(fresh: TestDatabase) {
    let keys = &fresh.keys;
    let leased = lease(keys, &new_key("k")).await;
    keys.mark_unknown(&leased.lease, None, NextRecheck::Counted(Some(0))).await.unwrap();
    assert_eq!(keys.renew(&leased.lease, LONG_MS).await.unwrap(), Transition::NotApplied);
    let rechecked = keys.take_for_recheck("t", LONG_MS, 10).await.unwrap().remove(0);
    assert_eq!(keys.renew(&rechecked.lease, LONG_MS).await.unwrap(), Transition::Applied);
}

/// The claims of a change, of a key with a stale lease, of a released key, and of a new key whose
/// batch asks.
async fn a_claim_whose_caller_was_refused_does_not_commit(fresh: TestDatabase) {
    let keys = &fresh.keys;
    let before = confirmed(&fresh).await;
    lease(keys, &NewKey { lease_ms: 0, ..new_key("lapsed") }).await;
    released(&fresh, "released").await;
    for new in [
        change_of(&before, "c", to_version(1)),
        new_key("lapsed"),
        new_key("released"),
        new_key("new"),
    ] {
        let found = async || {
            keys.find(&new.digest).await.unwrap().map(|record| (record.state, record.attempt))
        };
        let (before, verdict) = (found().await, CommitDecision::new(true));
        let other = fresh.raw.begin().await.unwrap();
        other.execute_unprepared(block_writes(&fresh)).await.unwrap();
        let claiming = {
            let (keys, new, verdict) = (keys.clone(), Arc::new(new.clone()), verdict.clone());
            tokio::spawn(async move { keys.claim(&new, None, ClaimMode::Insert, &verdict).await })
        };
        until_one_waits(&fresh).await;
        // The statement is in flight, and its caller waits no longer.
        assert!(verdict.refuse());
        other.rollback().await.unwrap();
        let claimed = claiming.await.unwrap();
        assert!(!matches!(claimed, Ok(ClaimResult::Leased(_))), "{claimed:?}");
        assert_eq!(found().await, before);

        let verdict = CommitDecision::new(true);
        let claimed =
            keys.claim(&Arc::new(new.clone()), None, ClaimMode::Insert, &verdict).await.unwrap();
        assert!(matches!(claimed, ClaimResult::Leased(_)) && !verdict.refuse(), "{claimed:?}");
    }
}

async fn a_lost_lease_stores_no_reservation_and_no_change(fresh: TestDatabase) {
    let (db, keys) = (&fresh.db, &fresh.keys);
    let leased = lease(keys, &new_key("mine")).await;
    let lost = keys
        .finalize(&stolen(&leased.lease), &response("x"), &booked(&leased), LONG_MS)
        .await
        .unwrap();
    assert_eq!(lost, Transition::NotApplied);
    assert_eq!(reservation::find(db, "local", &leased.record.reservation_id).await.unwrap(), None);

    let before = confirmed(&fresh).await;
    let change = lease(keys, &change_of(&before, "c", to_version(1))).await;
    let effect = ReservationEffect::Change {
        after: Reservation { version: 2, ..before.clone() },
        busy_for_ms: None,
        is_silent: false,
    };
    let lost =
        keys.finalize(&stolen(&change.lease), &response("x"), &effect, LONG_MS).await.unwrap();
    assert_eq!(lost, Transition::NotApplied);
    assert_eq!(reservation::find(db, "local", &before.id).await.unwrap(), Some(before));
}

/// A claim reads an expired key. Before it deletes the key, another request has claimed it again
/// and settled it.
async fn an_expired_key_that_lives_again_meanwhile_is_not_deleted(fresh: TestDatabase) {
    let old = lease(&fresh.keys, &new_key("k")).await;
    fresh.keys.finalize(&old.lease, &response("x"), &ReservationEffect::Refused, 0).await.unwrap();
    let other = fresh.raw.begin().await.unwrap();
    let anew = "UPDATE idempotency_key SET reference = 'next', reservation_id = 'next', \
         expires_at_ms = 9000000000000000";
    other.execute_unprepared(anew).await.unwrap();
    let keys = fresh.keys.clone();
    let claiming = tokio::spawn(async move {
        claim_in_mode(&keys, &Arc::new(new_key("k")), ClaimMode::Existing).await.unwrap()
    });
    until_one_waits(&fresh).await;
    other.commit().await.unwrap();
    let claimed = claiming.await.unwrap();
    assert_matches!(claimed, ClaimResult::Completed { .. });
    assert_eq!(record(&fresh, &old.record).await.reference, "next");
}

/// A unique index allows one unsettled change per reservation. This guard holds even if that index
/// failed.
async fn a_change_is_stored_only_over_the_version_that_its_claim_saw(fresh: TestDatabase) {
    let (db, keys) = (&fresh.db, &fresh.keys);
    let before = confirmed(&fresh).await;
    let leased = lease(keys, &change_of(&before, "c", to_version(1))).await;
    fresh.raw.execute_unprepared("UPDATE reservation SET version = 2, quantity = 7").await.unwrap();
    let effect = ReservationEffect::Change {
        after: Reservation { version: 2, ..before.clone() },
        busy_for_ms: None,
        is_silent: false,
    };
    assert_eq!(
        keys.finalize(&leased.lease, &response("y"), &effect, LONG_MS).await.unwrap(),
        Transition::NotApplied
    );
    assert_eq!(
        reservation::find(db, "local", &before.id).await.unwrap().unwrap().details.quantity,
        7
    );
    assert_eq!(record(&fresh, &leased.record).await.key_state(), KeyState::InProgress);
}

async fn a_cancelled_reservation_is_neither_changed_nor_cancelled_again(fresh: TestDatabase) {
    let (db, keys) = (&fresh.db, &fresh.keys);
    let before = confirmed(&fresh).await;
    let change = lease(keys, &change_of(&before, "c", to_version(1))).await;
    fresh.raw.execute_unprepared("UPDATE reservation SET status = 'cancelled'").await.unwrap();
    let after = Reservation { version: 2, ..before.clone() };
    for effect in [
        ReservationEffect::Change { after, busy_for_ms: None, is_silent: false },
        ReservationEffect::Cancel { id: before.id.clone(), at_ms: 1 },
    ] {
        let stored = keys.finalize(&change.lease, &response("y"), &effect, LONG_MS).await.unwrap();
        assert_eq!(stored, Transition::NotApplied, "{effect:?}");
    }
    assert_eq!(reservation::find(db, "local", &before.id).await.unwrap().unwrap().version, 1);
}

async fn a_final_check_moves_only_the_attempt_that_it_has_seen(fresh: TestDatabase) {
    let keys = &fresh.keys;
    let seen = released(&fresh, "k").await;
    let retry = lease(keys, &new_key("k")).await;
    keys.release(&retry.lease, None, Some(0), LONG_MS, Caller::HasLeft).await.unwrap();
    let now = record(&fresh, &seen).await;
    assert_eq!(
        (now.reference.as_str(), now.attempt, now.key_state()),
        (seen.reference.as_str(), 2, KeyState::Released)
    );

    assert_eq!(keys.confirm_absence(&seen, LONG_MS).await.unwrap(), Transition::NotApplied);
    keys.postpone_final_check(&seen, LONG_MS).await.unwrap();
    let late = keys.find_late(&seen, &response("x"), &booked(&retry), LONG_MS).await.unwrap();
    assert_eq!(late, Transition::NotApplied);
    let after = record(&fresh, &seen).await;
    assert_eq!((after.state, after.recheck_count), (now.state, 0));
}

async fn a_release_becomes_final_only_once(fresh: TestDatabase) {
    let keys = &fresh.keys;
    let seen = released(&fresh, "k").await;
    keys.postpone_final_check(&seen, LONG_MS).await.unwrap();
    let postponed = record(&fresh, &seen).await;
    let due_in = |record: &Record| match record.state {
        State::Released { next_check_at_ms: Some(at), .. } => at - record.now_ms,
        _ => panic!("no final check is due: {record:?}"),
    };
    assert_eq!((postponed.recheck_count, due_in(&postponed) > LONG_MS / 2), (1, true));
    assert_eq!(keys.confirm_absence(&seen, LONG_MS).await.unwrap(), Transition::Applied);
    let is_final = record(&fresh, &seen).await.state;
    assert_eq!(keys.confirm_absence(&seen, 9 * LONG_MS).await.unwrap(), Transition::NotApplied);
    keys.postpone_final_check(&seen, 1).await.unwrap();
    assert_eq!(record(&fresh, &seen).await.state, is_final);
}

async fn only_one_process_runs_a_final_check_and_only_when_it_is_due(fresh: TestDatabase) {
    let keys = &fresh.keys;
    let due = released(&fresh, "due").await;
    let later = lease(keys, &new_key("later")).await;
    keys.release(&later.lease, None, Some(LONG_MS), LONG_MS, Caller::HasLeft).await.unwrap();
    // An unknown key waits for a recheck, not for a final check.
    unknown(&fresh, "unknown").await;
    let taken: Vec<_> = keys
        .take_final_checks(LONG_MS, 10)
        .await
        .unwrap()
        .into_iter()
        .map(|r| r.reference)
        .collect();
    assert_eq!(taken, [due.reference]);
    assert_eq!(keys.take_final_checks(LONG_MS, 10).await.unwrap(), []);
}

async fn a_sweep_takes_no_live_lease(fresh: TestDatabase) {
    let leased = lease(&fresh.keys, &new_key("k")).await;
    assert_eq!(fresh.keys.take_over_stale("t", LONG_MS, 10).await.unwrap(), []);
    fresh.keys.end_lease(&leased.lease, None).await.unwrap();
    let taken = fresh.keys.take_over_stale("t", LONG_MS, 10).await.unwrap().remove(0);
    assert_eq!(
        (taken.record.attempt, taken.record.reference.as_str()),
        (2, leased.record.reference.as_str())
    );
    assert_eq!(fresh.keys.take_over_stale("u", LONG_MS, 10).await.unwrap(), []);
}

async fn an_unknown_key_is_rechecked_by_one_worker_and_only_when_it_is_due(fresh: TestDatabase) {
    let keys = &fresh.keys;
    let due = unknown(&fresh, "due").await;
    let later = lease(keys, &new_key("later")).await;
    keys.mark_unknown(&later.lease, None, NextRecheck::Counted(Some(LONG_MS))).await.unwrap();
    let never = lease(keys, &new_key("never")).await;
    keys.mark_unknown(&never.lease, None, NextRecheck::Counted(None)).await.unwrap();
    let taken = keys.take_for_recheck("t", LONG_MS, 10).await.unwrap();
    assert_eq!(
        taken.iter().map(|leased| &leased.record.reference).collect::<Vec<_>>(),
        [&due.reference]
    );
    assert_eq!(keys.take_for_recheck("u", LONG_MS, 10).await.unwrap(), []);
}

/// An unknown key has a lease during a recheck, and the worker may die. The key stays unknown, and
/// only the next recheck takes it.
async fn a_key_under_recheck_is_not_taken_over(fresh: TestDatabase) {
    let keys = &fresh.keys;
    unknown(&fresh, "k").await;
    let taken = keys.take_for_recheck("t", 0, 10).await.unwrap().remove(0);
    assert_eq!(keys.take_over_stale("u", LONG_MS, 10).await.unwrap(), []);
    assert_matches!(claim(keys, &new_key("k")).await, ClaimResult::OutcomeUnknown(_));
    let again = keys.take_for_recheck("u", LONG_MS, 10).await.unwrap().remove(0);
    assert_eq!(again.record.attempt, taken.record.attempt + 1);
}

async fn only_expired_keys_are_deleted(fresh: TestDatabase) {
    let keys = &fresh.keys;
    let leased = lease(keys, &new_key("lasts")).await;
    keys.finalize(&leased.lease, &response("x"), &ReservationEffect::Refused, LONG_MS)
        .await
        .unwrap();
    assert_eq!(keys.expire(10).await.unwrap(), 0);
    assert_matches!(claim(keys, &new_key("lasts")).await, ClaimResult::Completed { .. });

    // A claim deletes the expired key that it meets, and no other.
    for name in ["one", "two"] {
        let leased = lease(keys, &new_key(name)).await;
        keys.finalize(&leased.lease, &response("x"), &ReservationEffect::Refused, 0).await.unwrap();
    }
    let (first, second) = (new_key("one"), new_key("two"));
    assert_matches!(claim(keys, &first).await, ClaimResult::Leased(_));
    assert_matches!(keys.find(&second.digest).await.unwrap(), Some(r) if r.is_expired());
    assert_eq!(keys.expire(10).await.unwrap(), 1);
    assert!(keys.find(&leased.record.digest).await.unwrap().is_some());
}

async fn a_creation_is_found_only_by_its_own_account(fresh: TestDatabase) {
    let keys = &fresh.keys;
    let leased = lease(keys, &new_key("mine")).await;
    let id = &leased.record.reservation_id;
    assert!(keys.find_creation("local", id).await.unwrap().is_some());
    assert_eq!(keys.find_creation("other", id).await.unwrap(), None);
    let before = confirmed(&fresh).await;
    let change = lease(keys, &change_of(&before, "c", to_version(1))).await;
    assert_eq!(keys.find_creation("local", &change.record.reference).await.unwrap(), None);
}

async fn an_unsettled_change_is_found_only_for_its_own_reservation(fresh: TestDatabase) {
    let keys = &fresh.keys;
    let before = confirmed(&fresh).await;
    assert_eq!(
        keys.find_unsettled_change(&before.id).await.unwrap(),
        None,
        "a creation is no change"
    );
    let leased = lease(keys, &change_of(&before, "c", to_version(1))).await;
    assert_eq!(keys.find_unsettled_change("another").await.unwrap(), None);
    let found = keys.find_unsettled_change(&before.id).await.unwrap().unwrap();
    assert_eq!(found.operation, Operation::Change);
    keys.finalize(&leased.lease, &response("x"), &ReservationEffect::Refused, LONG_MS)
        .await
        .unwrap();
    assert_eq!(keys.find_unsettled_change(&before.id).await.unwrap(), None);
}

async fn a_list_contains_only_what_its_filter_selects(fresh: TestDatabase) {
    let keys = &fresh.keys;
    assert_eq!(keys.backlog().await.unwrap().outcome_unknown, 0);
    let (unknown, leased) = (unknown(&fresh, "k").await, lease(keys, &new_key("l")).await);
    let all = KeyFilter { limit: 10, ..KeyFilter::default() };
    let listed = async |filter: KeyFilter| {
        let records = keys.list(&filter).await.unwrap();
        records.into_iter().map(|r| r.reference).collect::<Vec<_>>()
    };
    let both = [unknown.reference.clone(), leased.record.reference.clone()];
    assert_eq!(listed(all.clone()).await, both);
    assert_eq!(listed(KeyFilter { limit: 1, ..all.clone() }).await, both[..1]);
    assert_eq!(
        listed(KeyFilter { state: Some(KeyState::OutcomeUnknown), ..all.clone() }).await,
        both[..1]
    );
    assert_eq!(listed(KeyFilter { account: Some("other".into()), ..all.clone() }).await, [""; 0]);
    assert_eq!(listed(KeyFilter { account: Some("local".into()), ..all.clone() }).await, both);
    assert_eq!(listed(KeyFilter { older_than_ms: Some(LONG_MS), ..all.clone() }).await, [""; 0]);
    assert_eq!(listed(KeyFilter { older_than_ms: Some(0), ..all }).await, both);
    assert_eq!(keys.backlog().await.unwrap().outcome_unknown, 1);
    assert_eq!(
        keys.find_by_reference(&both[1]).await.unwrap().map(|r| r.reference).as_ref(),
        Some(&both[1])
    );
    assert_eq!(keys.find_by_reference("another").await.unwrap(), None);
}

async fn a_revoked_token_authenticates_nobody(fresh: TestDatabase) {
    let db = &fresh.db;
    assert!(api_token::add(db, "secret", "hotel", Role::Client, Source::Command).await.unwrap());
    assert!(
        !api_token::add(db, "secret", "another", Role::Operator, Source::Command).await.unwrap()
    );
    let caller = api_token::authenticate(db, "secret", false).await.unwrap().unwrap();
    assert_eq!((caller.account.as_str(), caller.role), ("hotel", Role::Client));
    assert_eq!(api_token::authenticate(db, "guess", true).await.unwrap(), None);
    assert!(api_token::add(db, "spare", "inn", Role::Client, Source::Command).await.unwrap());
    assert_eq!(api_token::revoke(db, "").await.unwrap(), 0, "it fits both tokens");
    let fingerprint = &api_token::all(db).await.unwrap()[0].fingerprint();
    assert_eq!(api_token::revoke(db, fingerprint).await.unwrap(), 1);
    assert_eq!(api_token::authenticate(db, "secret", false).await.unwrap(), None);
    // Adding or revoking it again changes nothing.
    let since = api_token::all(db).await.unwrap()[0].revoked_at_ms;
    assert!(api_token::add(db, "secret", "hotel", Role::Client, Source::Command).await.unwrap());
    assert_eq!(api_token::revoke(db, fingerprint).await.unwrap(), 0);
    assert_eq!(api_token::all(db).await.unwrap()[0].revoked_at_ms, since);
}

async fn the_call_log_of_a_stored_key_is_kept(fresh: TestDatabase) {
    let (db, keys) = (&fresh.db, &fresh.keys);
    let leased = lease(keys, &new_key("k")).await;
    let entries = [
        entry(&leased.record.reference, 2 * LONG_MS),
        entry("gone", 2 * LONG_MS),
        entry("young", 0),
    ];
    attempt_journal::write(db, "w", &entries).await.unwrap();
    assert_eq!(OrphanSweep::new(db, LONG_MS).delete_next(10).await.unwrap(), 1);
    let left =
        async |reference| attempt_journal::of_reference(db, reference, 10).await.unwrap().len();
    assert_eq!(
        (left(&leased.record.reference).await, left("gone").await, left("young").await),
        (1, 0, 1)
    );
}
