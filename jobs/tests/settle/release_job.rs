//! Tests of one run of the release job: which keys it takes, how many calls it makes at the same
//! time, and what it reports.

use std::assert_matches;
use std::time::Duration;

use entity::key::State;
use entity::lifecycle::NextRecheck;
use entity::lifecycle::{Caller, LeasedKey};
use jobs::engine::settle::Settler;
use jobs::scheduled::release_stale_leases::{QueueMemory, ReleaseReport, ReleaseStaleLeases};
use tokio_util::sync::CancellationToken;

use super::booking::{NO_BOOKING, respond};
use super::world::{LOOKUP, NEITHER, SETTLES_AFTER_MS, World, booking_json, new_key};

pub fn job(settler: Settler, calls: usize) -> ReleaseStaleLeases {
    ReleaseStaleLeases {
        settler,
        calls,
        backlog_calls: calls,
        time_limit: Duration::from_secs(60),
        queue: QueueMemory::default(),
    }
}

/// Creates a key whose worker ended its lease. Its call can no longer take effect.
async fn stale_key(world: &World, name: &str) -> LeasedKey {
    let leased = world.claim_key(new_key(name)).await;
    world.keys.end_lease(&leased.lease, Some(SETTLES_AFTER_MS + 1000)).await.unwrap();
    leased
}

#[tokio::test]
async fn a_run_settles_all_due_keys_and_counts_them() {
    let mut world = World::new().await;
    let (booked, absent) = (stale_key(&world, "booked").await, stale_key(&world, "absent").await);
    let unknown = world.claim_key(new_key("unknown")).await;
    world.keys.mark_unknown(&unknown.lease, Some(0), NextRecheck::Counted(Some(0))).await.unwrap();
    let released = world.claim_key(new_key("released")).await;
    world.keys.release(&released.lease, Some(0), Some(0), 60_000, Caller::HasLeft).await.unwrap();
    let in_progress = world.claim_key(new_key("in progress")).await;
    let run = tokio::spawn({
        let job = job(world.settler(LOOKUP), 1);
        async move { job.run_once(&CancellationToken::new()).await }
    });
    // With one call at a time, the order is fixed: takeovers, rechecks, final checks, and in each
    // the longest due first.
    for found in [Some(&booked), None, None, Some(&released)] {
        let (status, body) = found.map_or((404, NO_BOOKING.into()), |leased| {
            (200, booking_json(&leased.record.reference, 1))
        });
        respond(world.booking.next_request().await, status, &body).await;
    }
    let report = run.await.unwrap().unwrap();
    let expected = ReleaseReport {
        taken_over: 2,
        rechecked: 1,
        final_checks: 1,
        completed: 2,
        released: 1,
        unclaimed: 0,
        unknown: 1,
        awaiting_window: 1,
    };
    assert_eq!(report, expected, "{:?}", world.booking.methods());
    assert_matches!(world.state(&booked).await, State::Completed { .. });
    assert_matches!(world.state(&absent).await, State::Released { .. });
    assert_matches!(world.state(&unknown).await, State::OutcomeUnknown { .. });
    assert_matches!(world.state(&released).await, State::Completed { .. });
    assert!(world.reservation(&released.record.reservation_id).await.is_some());
    assert_matches!(world.state(&in_progress).await, State::InProgress { .. });
    let second_report =
        job(world.settler(LOOKUP), 1).run_once(&CancellationToken::new()).await.unwrap();
    assert_eq!(second_report, ReleaseReport::default());
}

#[tokio::test]
async fn a_run_makes_no_more_calls_concurrently_than_configured() {
    let mut world = World::new().await;
    // The limit counts takeovers, rechecks and final checks together.
    for n in 0..5 {
        let name = n.to_string();
        if n < 2 {
            stale_key(&world, &name).await;
            continue;
        }
        let (keys, lease) = (&world.keys, world.claim_key(new_key(&name)).await.lease);
        let sent = Some(SETTLES_AFTER_MS + 1000);
        if n < 4 {
            keys.mark_unknown(&lease, sent, NextRecheck::Counted(Some(0))).await
        } else {
            keys.release(&lease, sent, Some(0), 60_000, Caller::HasLeft).await
        }
        .unwrap();
    }
    let run = tokio::spawn({
        let job = job(world.settler(LOOKUP), 3);
        async move { job.run_once(&CancellationToken::new()).await }
    });
    let mut held = Vec::new();
    for _ in 0..3 {
        held.push(world.booking.next_request().await);
    }
    let fourth =
        tokio::time::timeout(Duration::from_millis(1500), world.booking.next_request()).await;
    assert!(fourth.is_err(), "a fourth call started while three were under way");
    for request in held {
        respond(request, 404, NO_BOOKING).await;
    }
    world.booking.respond(&[(404, NO_BOOKING), (404, NO_BOOKING)]).await;
    let report = run.await.unwrap().unwrap();
    assert_eq!((report.released, report.final_checks), (4, 1));
}

#[tokio::test]
async fn a_slow_call_does_not_delay_keys_that_become_due_meanwhile() {
    let mut world = World::new().await;
    stale_key(&world, "slow").await;
    let run = tokio::spawn({
        let job = job(world.settler(LOOKUP), 2);
        async move { job.run_once(&CancellationToken::new()).await }
    });
    let slow = world.booking.next_request().await;
    stale_key(&world, "later").await;
    world.booking.respond(&[(404, NO_BOOKING)]).await;
    respond(slow, 404, NO_BOOKING).await;
    assert_eq!(run.await.unwrap().unwrap().taken_over, 2);
}

#[tokio::test]
async fn a_run_takes_no_key_if_it_is_stopped_or_out_of_time() {
    let world = World::new().await;
    let leased = stale_key(&world, "k").await;
    let stop = CancellationToken::new();
    stop.cancel();
    assert_eq!(
        job(world.settler(LOOKUP), 1).run_once(&stop).await.unwrap(),
        ReleaseReport::default()
    );
    let out_of_time =
        ReleaseStaleLeases { time_limit: Duration::ZERO, ..job(world.settler(LOOKUP), 1) };
    assert_eq!(
        out_of_time.run_once(&CancellationToken::new()).await.unwrap(),
        ReleaseReport::default()
    );
    assert_eq!(world.record(&leased).await.unwrap().attempt, 1);
}

#[tokio::test]
async fn a_stopped_run_finishes_the_keys_that_it_has_taken() {
    let mut world = World::new().await;
    let (first, second) = (stale_key(&world, "first").await, stale_key(&world, "second").await);
    let stop = CancellationToken::new();
    let run = tokio::spawn({
        let (job, stop) = (job(world.settler(LOOKUP), 1), stop.clone());
        async move { job.run_once(&stop).await }
    });
    let request = world.booking.next_request().await;
    stop.cancel();
    respond(request, 404, NO_BOOKING).await;
    assert_eq!(
        run.await.unwrap().unwrap(),
        ReleaseReport { taken_over: 1, released: 1, ..ReleaseReport::default() }
    );
    let states = (world.state(&first).await, world.state(&second).await);
    assert_matches!(states, (State::Released { .. }, State::InProgress { .. }));
}

#[tokio::test]
async fn a_final_check_makes_the_release_final_unless_it_is_inconclusive() {
    for (capabilities, lookup, is_final) in
        [(LOOKUP, Some(404), true), (LOOKUP, Some(500), false), (NEITHER, None, true)]
    {
        let mut world = World::new().await;
        let leased = world.claim_key(new_key("k")).await;
        world.keys.release(&leased.lease, Some(0), Some(0), 60_000, Caller::HasLeft).await.unwrap();
        let run = tokio::spawn({
            let job = job(world.settler(capabilities), 1);
            async move { job.run_once(&CancellationToken::new()).await }
        });
        if let Some(status) = lookup {
            world.booking.respond(&[(status, NO_BOOKING)]).await;
        }
        let report = run.await.unwrap().unwrap();
        assert_eq!((report.final_checks, report.completed), (1, 0));
        let record = world.record(&leased).await.unwrap();
        let State::Released { next_check_at_ms, expires_at_ms } = record.state else {
            panic!("not released")
        };
        assert_eq!(
            (expires_at_ms.is_some(), next_check_at_ms.is_none(), record.recheck_count),
            (is_final, is_final, i64::from(!is_final))
        );
    }
}

#[tokio::test]
async fn a_run_fails_if_the_database_fails() {
    let world = World::new().await;
    stale_key(&world, "k").await;
    world.execute("ALTER TABLE idempotency_key RENAME COLUMN attempt TO attempts").await;
    assert!(job(world.settler(LOOKUP), 1).run_once(&CancellationToken::new()).await.is_err());
}
