//! Which attempts of the release job are followed by an early recheck.

use entity::key::{Doubt, State};
use entity::lifecycle::LeasedKey;
use jobs::engine::settle::Outcome;
use jobs::engine::settle::policy::{Capabilities, Trigger};

use super::world::{BOTH, LOOKUP, World, start_worker};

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
    let settler = world.settler_with(capabilities, |settings| {
        settings.timing.absent_after_ms = WINDOW_MS - settings.timing.booking_timeout_ms;
    });
    let worker = start_worker(settler, leased.clone(), Trigger::Recovery { rebook: true });
    for status in statuses {
        world.booking.respond(&[(*status, "{}")]).await;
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
async fn only_an_attempt_that_ends_with_not_found_is_rechecked_early() {
    let usual = || NextRecheck { is_early: false, count: 1 };
    for (capabilities, statuses, expected) in [
        (LOOKUP, &[404][..], EARLY),
        // A system that fails gets no further calls, and neither does one that was just sent to.
        (LOOKUP, &[500], usual()),
        (BOTH, &[404, 500], usual()),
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
async fn a_key_that_has_had_a_usual_recheck_gets_no_early_one() {
    let mut world = World::new().await;
    let first = world.claim().await;
    world.execute("UPDATE idempotency_key SET looks = 1").await;
    let leased = world.take_over(&first, Some(0)).await;
    let recheck = next_recheck(&mut world, leased, LOOKUP, &[404]).await;
    assert_eq!(recheck, NextRecheck { is_early: false, count: 2 });
}
