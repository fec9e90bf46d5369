//! Which attempts of the release job are followed by an early recheck.

use entity::key::{Doubt, State};
use entity::lifecycle::LeasedKey;
use jobs::engine::settle::policy::{Capabilities, Trigger};
use jobs::engine::settle::{Outcome, Settler};

use super::accepted::limiter;
use super::booking::NO_BOOKING;
use super::world::{BOTH, LOOKUP, World, new_key, start_worker};

const WINDOW_MS: i64 = 600_000;

#[derive(Debug, PartialEq)]
struct NextRecheck {
    is_early: bool,
    count: i64,
}

const EARLY: NextRecheck = NextRecheck { is_early: true, count: 0 };

/// Lets the release job work on the key, and gives its calls these statuses.
async fn next_recheck(
    world: &mut World,
    leased: LeasedKey,
    capabilities: Capabilities,
    statuses: &[u16],
) -> NextRecheck {
    let settler = settler(world, capabilities);
    recheck_by(world, settler, leased, statuses).await
}

fn settler(world: &World, capabilities: Capabilities) -> Settler {
    world.settler_with(capabilities, |settings| {
        settings.timing.absent_after_ms = WINDOW_MS - settings.timing.booking_timeout_ms;
    })
}

async fn recheck_by(
    world: &mut World,
    settler: Settler,
    leased: LeasedKey,
    statuses: &[u16],
) -> NextRecheck {
    let worker = start_worker(settler, leased.clone(), Trigger::Recovery { rebook: true });
    for status in statuses {
        world.booking.respond(&[(*status, NO_BOOKING)]).await;
    }
    assert_eq!(worker.await.unwrap(), Outcome::Pending);
    let record = world.record(&leased).await.unwrap();
    let State::OutcomeUnknown { next_check_at_ms: Some(at) } = record.state else {
        panic!("no recheck: {record:?}")
    };
    let window_end_ms = record.maybe_sent_until_ms.unwrap() + WINDOW_MS;
    // The two times come from different readings of the clock.
    NextRecheck { is_early: at < window_end_ms - 1000, count: record.recheck_count }
}

#[tokio::test]
async fn every_inconclusive_attempt_inside_the_window_is_rechecked_early() {
    for (capabilities, statuses, expected) in [
        (LOOKUP, &[404][..], EARLY),
        (LOOKUP, &[500], EARLY),
        // The next recheck may repeat the call, so this one counts towards the backoff.
        (BOTH, &[404, 500], NextRecheck { is_early: true, count: 1 }),
    ] {
        let mut world = World::new().await;
        let leased = world.claim_and_take_over(0).await;
        let recheck = next_recheck(&mut world, leased, capabilities, statuses).await;
        assert_eq!(recheck, expected, "{capabilities:?} {statuses:?}");
    }
}

#[tokio::test]
async fn a_reported_booking_that_the_lookup_denies_is_rechecked_early() {
    let mut world = World::new().await;
    let first = world.claim().await;
    world.keys.store_doubt(&first.lease, &Doubt::ReportedCreated).await.unwrap();
    let leased = world.take_over(&first, Some(0)).await;
    assert_eq!(next_recheck(&mut world, leased, BOTH, &[404]).await, EARLY);
}

#[tokio::test]
async fn a_lost_response_of_the_release_job_is_rechecked_early() {
    let mut world = World::new().await;
    let first = world.claim().await;
    world.execute("UPDATE idempotency_key SET looks = 1").await;
    let leased = world.take_over(&first, Some(WINDOW_MS + 1000)).await;
    let recheck = next_recheck(&mut world, leased, LOOKUP, &[404, 500]).await;
    assert_eq!(recheck, NextRecheck { is_early: true, count: 1 });
}

#[tokio::test]
async fn early_rechecks_go_on_behind_an_open_breaker() {
    let mut world = World::new().await;
    limiter(&mut world, "auto");
    let settler = settler(&world, LOOKUP);
    let mut rechecks = Vec::new();
    for key in ["a", "b", "c", "d", "e"] {
        let leased = world.take_over(&world.claim_key(new_key(key)).await, Some(0)).await;
        rechecks.push(recheck_by(&mut world, settler.clone(), leased, &[502]).await.is_early);
    }
    assert_eq!(rechecks, [true; 5]);
}
