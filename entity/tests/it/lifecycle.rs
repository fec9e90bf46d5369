//! Each transition on a real database: it moves a key exactly where the pure rules allow, and
//! nothing else.

use std::assert_matches;
use std::sync::Arc;

use crate::support::{
    FINGERPRINT, LONG_MS, TestDatabase, booked, change_of, claim, claim_in_mode, confirmed, entry,
    lease, new_key, response, stolen, to_version,
};
use entity::key::{Event, Fingerprint, KeyState, Record, State, next};
use entity::lifecycle::{
    Caller, ClaimMode, ClaimResult, LeaseOrigin, LeasedKey, NewKey, NextRecheck, ReservationEffect,
    Transition,
};
use entity::tables::attempt_journal;
use entity::tables::call_log_cleanup::OrphanSweep;
use entity::tables::reservation::{self, Filter};
use sea_orm::ConnectionTrait;
use strum::VariantArray as _;

crate::on_both_databases![
    repeating_a_claim_has_no_further_effect,
    a_claim_and_a_finalize_send_no_needless_statement,
    every_event_is_possible_exactly_where_the_rules_say,
    a_worker_that_lost_its_lease_moves_nothing,
    a_takeover_knows_when_the_last_worker_may_have_sent,
    a_response_and_its_reservation_are_stored_together_and_unchanged,
    an_expired_key_behaves_like_a_new_one,
    a_check_of_an_earlier_life_moves_nothing_in_the_next,
    the_schema_refuses_impossible_states,
    sweeps_share_the_work_and_skip_an_unreadable_row,
    no_sweep_takes_more_than_its_limit,
];

async fn repeating_a_claim_has_no_further_effect(fresh: TestDatabase) {
    let keys = &fresh.keys;
    let (first, second) = (new_key("k"), new_key("k"));
    let leased = lease(keys, &first).await;
    assert_eq!((leased.origin, leased.record.attempt), (LeaseOrigin::First, 1));
    // The acknowledgement was lost: the same token finds its own claim.
    let again = lease(keys, &first).await;
    assert_eq!(
        (again.origin, &again.record.reference),
        (LeaseOrigin::First, &leased.record.reference)
    );
    assert!(matches!(
        claim(keys, &second).await,
        ClaimResult::InProgress(r) if r.lease_left_ms().unwrap() > LONG_MS / 2
    ));
    let other = Fingerprint { sha256: [8; 32], ..FINGERPRINT };
    assert!(matches!(
        claim(keys, &NewKey { fingerprints: vec![other], ..new_key("k") }).await,
        ClaimResult::Mismatch(_)
    ));
    let newer = Fingerprint { version: 2, ..FINGERPRINT };
    assert!(matches!(
        claim(keys, &NewKey { fingerprints: vec![newer], ..new_key("k") }).await,
        ClaimResult::UnknownFingerprint(1)
    ));
    assert!(matches!(
        claim(keys, &NewKey { fingerprints: vec![newer, FINGERPRINT], ..new_key("k") }).await,
        ClaimResult::InProgress(_)
    ));
    keys.end_lease(&leased.lease, None).await.unwrap();
    for _ in 0..2 {
        let taken = lease(keys, &second).await;
        assert_eq!((taken.origin, taken.record.attempt), (LeaseOrigin::TakeOver, 2));
    }
}

/// The number of statements is a guarantee. It also tells the
/// order in which a claim inserts and reads.
async fn a_claim_and_a_finalize_send_no_needless_statement(fresh: TestDatabase) {
    let (db, keys) = (&fresh.db, &fresh.keys);
    let claimed = async |new: NewKey, mode| {
        let before = db.statements();
        let claimed = claim_in_mode(keys, &Arc::new(new), mode).await.unwrap();
        (claimed, db.statements() - before)
    };
    let traced = NewKey { trace: Some("trace".into()), ..new_key("fresh") };
    let (ClaimResult::Leased(leased), 1) = claimed(traced, ClaimMode::Insert).await else {
        panic!("one insert")
    };
    let stored = keys.find(&leased.lease.digest).await.unwrap().unwrap();
    assert_eq!(*leased.record, Record { now_ms: stored.created_at_ms, ..stored });
    let (ClaimResult::Leased(refused), 1) = claimed(new_key("refused"), ClaimMode::Insert).await
    else {
        panic!("one insert")
    };
    let before = db.statements();
    assert_eq!(
        keys.finalize(&leased.lease, &response("x"), &booked(&leased), LONG_MS).await.unwrap(),
        Transition::Applied
    );
    assert_eq!(db.statements() - before, 1);
    let before = db.statements();
    assert_eq!(
        keys.finalize(&refused.lease, &response("x"), &ReservationEffect::Refused, LONG_MS)
            .await
            .unwrap(),
        Transition::Applied
    );
    assert_eq!(db.statements() - before, 1);
    assert!(matches!(
        claimed(new_key("fresh"), ClaimMode::Existing).await,
        (ClaimResult::Completed { .. }, 1)
    ));
    let (replay, statements) = claimed(new_key("fresh"), ClaimMode::Insert).await;
    assert_matches!(replay, ClaimResult::Completed { .. });
    assert_eq!(statements, 2, "the insert, and a read");

    let reservation =
        reservation::find(db, "local", &leased.record.reservation_id).await.unwrap().unwrap();
    let change = change_of(&reservation, "c", to_version(1));
    assert_matches!(claimed(change, ClaimMode::Insert).await, (ClaimResult::Leased(_), 1));
    assert!(matches!(
        claimed(new_key("gone"), ClaimMode::Existing).await,
        (ClaimResult::NotFound, 1)
    ));
}

/// Brings a key into a state by its own transitions.
async fn key_in(fresh: &TestDatabase, state: KeyState, name: &str) -> LeasedKey {
    let keys = &fresh.keys;
    let leased = lease(keys, &new_key(name)).await;
    match state {
        KeyState::InProgress => {}
        KeyState::Completed => {
            keys.finalize(&leased.lease, &response("x"), &booked(&leased), LONG_MS).await.unwrap();
        }
        KeyState::Released => {
            keys.release(&leased.lease, None, Some(0), LONG_MS, Caller::HasLeft).await.unwrap();
        }
        KeyState::OutcomeUnknown => {
            keys.mark_unknown(&leased.lease, None, NextRecheck::Counted(Some(0))).await.unwrap();
        }
    }
    leased
}

async fn every_event_is_possible_exactly_where_the_rules_say(fresh: TestDatabase) {
    let keys = &fresh.keys;
    for state in KeyState::VARIANTS.iter().copied() {
        for event in Event::VARIANTS.iter().copied() {
            let name = format!("{state} {event}");
            let leased = key_in(&fresh, state, &name).await;
            let (held, digest) = (&leased.lease, leased.lease.digest);
            let seen = keys.find(&digest).await.unwrap().unwrap();
            let past = |column: &str| {
                let sql = format!(
                    "UPDATE idempotency_key SET {column} = 1 WHERE reference = '{}'",
                    leased.record.reference
                );
                async { fresh.raw.execute_unprepared(&{ sql }).await.unwrap() }
            };
            let moved = match event {
                Event::Claim => {
                    matches!(claim(keys, &new_key(&name)).await, ClaimResult::Leased(_))
                }
                Event::TakeOver => {
                    if state == KeyState::InProgress {
                        past("lease_until_ms").await;
                    }
                    !keys.take_over_stale("t", LONG_MS, 10).await.unwrap().is_empty()
                }
                Event::Renew => {
                    if state == KeyState::OutcomeUnknown {
                        // As during a recheck.
                        past("lease_until_ms").await;
                    }
                    keys.renew(held, LONG_MS).await.unwrap() == Transition::Applied
                }
                Event::EndLease => keys.end_lease(held, None).await.unwrap() == Transition::Applied,
                // Repeating a finalize is safe by design, so try with another worker's lease.
                Event::Finalize if state == KeyState::Completed => {
                    keys.finalize(
                        &stolen(held),
                        &response("y"),
                        &ReservationEffect::Refused,
                        LONG_MS,
                    )
                    .await
                    .unwrap()
                        == Transition::Applied
                }
                Event::Finalize => {
                    keys.finalize(held, &response("y"), &booked(&leased), LONG_MS).await.unwrap()
                        == Transition::Applied
                }
                Event::Unclaim => {
                    keys.unclaim(held, Caller::HasLeft).await.unwrap() == Transition::Applied
                }
                Event::Release => {
                    keys.release(held, None, None, LONG_MS, Caller::HasLeft).await.unwrap()
                        == Transition::Applied
                }
                Event::MarkUnknown => {
                    keys.mark_unknown(held, None, NextRecheck::Counted(None)).await.unwrap()
                        == Transition::Applied
                }
                Event::Recheck => {
                    !keys.take_for_recheck("t", LONG_MS, 10).await.unwrap().is_empty()
                }
                Event::FindLate => {
                    keys.find_late(&seen, &response("y"), &booked(&leased), LONG_MS).await.unwrap()
                        == Transition::Applied
                }
                Event::ConfirmAbsence => {
                    keys.confirm_absence(&seen, LONG_MS).await.unwrap() == Transition::Applied
                }
                Event::Expire => {
                    if state == KeyState::Released {
                        keys.confirm_absence(&seen, LONG_MS).await.unwrap();
                    }
                    if matches!(state, KeyState::Completed | KeyState::Released) {
                        past("expires_at_ms").await;
                    }
                    keys.expire(10).await.unwrap() > 0
                }
            };
            let after = keys.find(&digest).await.unwrap().map(|r| r.key_state());
            match next(Some(state), event) {
                Ok(to) => assert_eq!((moved, after), (true, to), "{name}"),
                Err(_) => assert_eq!((moved, after), (false, Some(state)), "{name}"),
            }
            // A later sweep must not find it.
            fresh.raw.execute_unprepared("DELETE FROM idempotency_key").await.unwrap();
        }
    }
}

async fn a_worker_that_lost_its_lease_moves_nothing(fresh: TestDatabase) {
    let keys = &fresh.keys;
    let short = NewKey { lease_ms: 0, ..new_key("k") };
    let old = lease(keys, &short).await;
    let new = lease(keys, &new_key("k")).await;
    assert_eq!((new.origin, new.record.attempt), (LeaseOrigin::TakeOver, 2));
    assert_eq!(new.record.reference, old.record.reference);
    assert_eq!(keys.renew(&old.lease, 9 * LONG_MS).await.unwrap(), Transition::NotApplied);
    assert_eq!(keys.find(&new.lease.digest).await.unwrap().unwrap().state, new.record.state);
    assert_eq!(keys.unclaim(&old.lease, Caller::HasLeft).await.unwrap(), Transition::NotApplied);
    assert_eq!(keys.end_lease(&old.lease, None).await.unwrap(), Transition::NotApplied);
    assert_eq!(
        keys.release(&old.lease, None, None, 1, Caller::HasLeft).await.unwrap(),
        Transition::NotApplied
    );
    assert_eq!(
        keys.mark_unknown(&old.lease, None, NextRecheck::Counted(None)).await.unwrap(),
        Transition::NotApplied
    );
    let finalize = async |leased: &LeasedKey, body| {
        keys.finalize(&leased.lease, &response(body), &booked(leased), LONG_MS).await.unwrap()
    };
    assert_eq!(finalize(&old, "old").await, Transition::NotApplied);
    assert_eq!(finalize(&new, "new").await, Transition::Applied);
    // An acknowledgement was lost, so the worker finalizes again.
    assert_eq!(finalize(&new, "again").await, Transition::Applied);
    assert_eq!(finalize(&old, "old").await, Transition::NotApplied);
    assert!(matches!(
        claim(keys, &new_key("k")).await,
        ClaimResult::Completed { response, .. } if response.body == b"new"
    ));
}

async fn a_takeover_knows_when_the_last_worker_may_have_sent(fresh: TestDatabase) {
    let keys = &fresh.keys;
    // A worker that vanished may have sent until the end of its lease.
    let vanished = lease(keys, &NewKey { lease_ms: 0, ..new_key("vanished") }).await;
    let State::InProgress { lease_until_ms, .. } = vanished.record.state else {
        panic!("not in progress")
    };
    assert_eq!(vanished.record.maybe_sent_until_ms, None);
    assert_eq!(
        lease(keys, &new_key("vanished")).await.record.maybe_sent_until_ms,
        Some(lease_until_ms)
    );

    // A worker that ended its lease stored when it last sent. A later worker never moves that time
    // back.
    let leased = lease(keys, &new_key("ended")).await;
    keys.end_lease(&leased.lease, None).await.unwrap();
    let leased = lease(keys, &new_key("ended")).await;
    assert_eq!(leased.record.maybe_sent_until_ms, None);
    keys.end_lease(&leased.lease, Some(1000)).await.unwrap();
    let first = lease(keys, &new_key("ended")).await;
    let at = first.record.maybe_sent_until_ms.unwrap();
    assert!((500..30_000).contains(&(first.record.now_ms - at)), "{first:?}");
    keys.end_lease(&first.lease, Some(3_600_000)).await.unwrap();
    let second = lease(keys, &new_key("ended")).await;
    assert_eq!(second.record.maybe_sent_until_ms, Some(at));
    keys.mark_unknown(&second.lease, None, NextRecheck::Counted(Some(0))).await.unwrap();
    let looked = keys.take_for_recheck("t", LONG_MS, 10).await.unwrap();
    assert_eq!(looked[0].record.maybe_sent_until_ms, Some(at));
}

async fn a_response_and_its_reservation_are_stored_together_and_unchanged(fresh: TestDatabase) {
    let (db, keys) = (&fresh.db, &fresh.keys);
    let body = "{\"b\":1.10,\"a\":18446744073709551617,\"n\":\"窓側 \\/ \\\"\"}";
    let leased = lease(keys, &new_key("k")).await;
    keys.finalize(&leased.lease, &response(body), &booked(&leased), LONG_MS).await.unwrap();
    let ClaimResult::Completed { response: stored, expires_in_ms } =
        claim(keys, &new_key("k")).await
    else {
        panic!("not completed")
    };
    assert!((1..=LONG_MS).contains(&expires_in_ms));
    assert_eq!(stored, *response(body));
    let found =
        reservation::find(db, "local", &leased.record.reservation_id).await.unwrap().unwrap();
    assert_eq!(
        (found.booking_id.as_str(), found.details, found.version),
        ("BK-1", crate::support::details(), 1)
    );
    assert_eq!(reservation::find(db, "other", &leased.record.reservation_id).await.unwrap(), None);
    assert_eq!(
        reservation::list(db, "local", Filter { limit: 10, ..Filter::default() })
            .await
            .unwrap()
            .len(),
        1
    );
}

async fn an_expired_key_behaves_like_a_new_one(fresh: TestDatabase) {
    let keys = &fresh.keys;
    let old = lease(keys, &new_key("k")).await;
    keys.finalize(&old.lease, &response("x"), &booked(&old), 0).await.unwrap();
    // Of two requests at the same time, one gets the key for a new life.
    let (a, b) = (new_key("k"), new_key("k"));
    let (a, b) = tokio::join!(claim(keys, &a), claim(keys, &b));
    let leased = [&a, &b].into_iter().filter(|c| matches!(c, ClaimResult::Leased(_))).count();
    assert_eq!(leased, 1, "{a:?} {b:?}");
    let record = keys.find(&old.lease.digest).await.unwrap().unwrap();
    assert_eq!((record.attempt, record.key_state()), (1, KeyState::InProgress));
    assert_ne!(record.reference, old.record.reference);
    assert_eq!(keys.expire(10).await.unwrap(), 0);
}

/// The number of the attempt starts at 1 in every life, so the reference tells two lives apart.
async fn a_check_of_an_earlier_life_moves_nothing_in_the_next(fresh: TestDatabase) {
    let keys = &fresh.keys;
    let released = async || {
        let leased = lease(keys, &new_key("k")).await;
        keys.release(&leased.lease, None, Some(0), 0, Caller::HasLeft).await.unwrap();
        (keys.find(&leased.lease.digest).await.unwrap().unwrap(), leased)
    };
    let (seen, old) = released().await;
    assert_eq!(keys.confirm_absence(&seen, 0).await.unwrap(), Transition::Applied);
    let (now, _) = released().await;
    assert_eq!((now.attempt, now.key_state()), (seen.attempt, seen.key_state()));
    assert_ne!(now.reference, seen.reference);
    assert_eq!(keys.confirm_absence(&seen, LONG_MS).await.unwrap(), Transition::NotApplied);
    keys.postpone_final_check(&seen, LONG_MS).await.unwrap();
    let late = keys.find_late(&seen, &response("x"), &booked(&old), LONG_MS).await.unwrap();
    assert_eq!(late, Transition::NotApplied);
    let after = keys.find(&now.digest).await.unwrap().unwrap();
    assert_eq!((after.state, after.recheck_count), (now.state, now.recheck_count));
}

async fn the_schema_refuses_impossible_states(fresh: TestDatabase) {
    confirmed(&fresh).await;
    let leased = lease(&fresh.keys, &new_key("l")).await;
    for change in [
        "state = 'completed'",
        "state = 'completed', answer_status = 201, answer_body = digest, completed_at_ms = 1, \
         expires_at_ms = 1, lease_until_ms = NULL",
        "state = 'completed', answer_status = 201, answer_content_type = 'x', answer_body = '', \
         completed_at_ms = 1, expires_at_ms = 1, lease_until_ms = NULL",
        "lease_token = NULL",
        "lease_until_ms = NULL",
        "state = 'released'",
        "state = 'released', lease_until_ms = NULL",
        "state = 'released', lease_until_ms = NULL, next_look_at_ms = 1, expires_at_ms = 1",
        "state = 'released', next_look_at_ms = 1",
        "state = 'outcome_unknown', expires_at_ms = 1",
        "state = 'outcome_unknown', lease_token = NULL",
        "state = 'outcome_unknown', lease_ended_at_ms = 1",
        "next_look_at_ms = 1",
        "expires_at_ms = 1",
        "state = 'running'",
        "attempt = 0",
        "operation = 'changeReservation'",
        "reference = 'another'",
        "digest = fingerprint, fingerprint = request",
    ] {
        let sql = format!(
            "UPDATE idempotency_key SET {change} WHERE reference = '{}'",
            leased.record.reference
        );
        assert!(fresh.raw.execute_unprepared(&sql).await.is_err(), "{change}");
    }
    for change in
        ["status = 'pending'", "quantity = 0", "starts_at_us = 2, ends_at_us = 1", "version = 0"]
    {
        assert!(
            fresh
                .raw
                .execute_unprepared(&format!("UPDATE reservation SET {change}"))
                .await
                .is_err(),
            "{change}"
        );
    }
}

async fn sweeps_share_the_work_and_skip_an_unreadable_row(fresh: TestDatabase) {
    let keys = &fresh.keys;
    for i in 0..20 {
        lease(keys, &NewKey { lease_ms: 0, ..new_key(&format!("k{i}")) }).await;
    }
    let broken = "UPDATE idempotency_key SET fingerprint_version = 99999999 \
         WHERE reference = (SELECT min(reference) FROM idempotency_key)";
    fresh.raw.execute_unprepared(broken).await.unwrap();
    let sweep = |token: &'static str| keys.take_over_stale(token, LONG_MS, 7);
    let (a, b, c) = tokio::join!(sweep("a"), sweep("b"), sweep("c"));
    let mut taken: Vec<_> = [a, b, c]
        .into_iter()
        .flat_map(Result::unwrap)
        .map(|key| key.record.reference.clone())
        .collect();
    assert!(taken.len() <= 21);
    taken.extend(sweep("d").await.unwrap().into_iter().map(|key| key.record.reference.clone()));
    let all = taken.len();
    taken.sort();
    taken.dedup();
    assert_eq!((all, taken.len()), (19, 19));
}

/// On a table without statistics PostgreSQL prefers a plan that runs a plain subquery once per row
/// and so exceeds its LIMIT.
async fn no_sweep_takes_more_than_its_limit(fresh: TestDatabase) {
    const LIMIT: u64 = 4;
    let (db, keys) = (&fresh.db, &fresh.keys);
    for i in 0..20 {
        lease(keys, &NewKey { lease_ms: 0, ..new_key(&format!("k{i}")) }).await;
    }
    let all = async |change: &str| {
        fresh
            .raw
            .execute_unprepared(&format!("UPDATE idempotency_key SET {change}"))
            .await
            .unwrap();
    };
    assert_eq!(keys.take_over_stale("t", LONG_MS, LIMIT).await.unwrap().len(), 4);
    all("state = 'outcome_unknown', lease_until_ms = NULL, next_look_at_ms = 1").await;
    assert_eq!(keys.take_for_recheck("t", LONG_MS, LIMIT).await.unwrap().len(), 4);
    all("state = 'released', lease_until_ms = NULL, next_look_at_ms = 1").await;
    assert_eq!(keys.take_final_checks(LONG_MS, LIMIT).await.unwrap().len(), 4);
    all("next_look_at_ms = NULL, expires_at_ms = 1").await;
    assert_eq!(keys.expire(LIMIT).await.unwrap(), 4);
    attempt_journal::write(
        db,
        "w",
        &(0..20).map(|reference| entry(&reference.to_string(), LONG_MS)).collect::<Vec<_>>(),
    )
    .await
    .unwrap();
    assert_eq!(OrphanSweep::new(db, 0).delete_next(LIMIT).await.unwrap(), 4);
}
