//! Tests of one run of the cleanup job: beside another writer, and with too little time.

use std::time::Duration;

use entity::lifecycle::ReservationEffect;
use entity::tables::{attempt_journal, standing_booking, webhook};
use jobs::engine::representation;
use jobs::process::boot_clock::skip_for_test;
use jobs::scheduled::delete_expired_keys::DeleteExpiredKeys;
use sea_orm::{ConnectionTrait as _, EntityTrait as _};
use tokio_util::sync::CancellationToken;

use super::world::{World, new_key};

#[tokio::test]
async fn a_run_with_nothing_to_delete_needs_no_write_lock() {
    let world = World::new().await;
    webhook::create(world.keys.db(), "local", "https://shop.example/", "whsec_", false)
        .await
        .unwrap();
    world.confirmed_reservation().await;
    // The event is old, but still waits.
    world.execute("UPDATE webhook_event SET created_at_ms = created_at_ms - 9 * 86400000").await;
    world.claim_key(new_key("in progress")).await;
    let job = DeleteExpiredKeys::new(world.keys.clone(), Duration::from_secs(60));
    let stop = CancellationToken::new();

    let writer = world.connect().await;
    writer.execute_unprepared("BEGIN IMMEDIATE").await.unwrap();
    assert_eq!(job.run_once(&stop).await.unwrap().keys, 0);

    let expire = "UPDATE idempotency_key SET expires_at_ms = 1 WHERE state = 'completed'; COMMIT";
    writer.execute_unprepared(expire).await.unwrap();
    assert_eq!(job.run_once(&stop).await.unwrap().keys, 1);
}

#[derive(Debug, PartialEq, Eq)]
struct AfterRun {
    deleted_keys: u64,
    log_entries_left: usize,
    reported_bookings: i64,
    is_unfinished: bool,
}

/// Stores five expired keys with one call log entry each, 25 older entries without a key, and a
/// closed order that still has its booking.
async fn world_with_backlog() -> World {
    let world = World::new().await;
    for key in ["a", "b", "c", "d"] {
        let lease = world.claim_key(new_key(key)).await.lease;
        let response = representation::cancelled();
        world.keys.finalize(&lease, &response, &ReservationEffect::Refused, 1).await.unwrap();
    }
    world.confirmed_reservation().await;
    world.close_order().await;
    let backlog = "UPDATE idempotency_key SET expires_at_ms = 1; \
         UPDATE reservation SET client_reference = '17'; \
         UPDATE closed_order SET next_check_at_ms = NULL; \
         INSERT INTO attempt_journal (reference, at_ms, attempt, what, result, duration_ms, worker) \
         SELECT *, 1, 'book', 'done', 1, 'test' FROM (SELECT reference, 2 FROM idempotency_key \
         UNION ALL SELECT 'gone', 1 FROM idempotency_key AS five, idempotency_key AS times_five)";
    world.execute(backlog).await;
    world
}

/// Runs a cleanup that may take 90 minutes, of which `minutes` pass before its first batch ends. A
/// batch has one key, or ten entries.
async fn run_with_delay(minutes: u64, stop: &CancellationToken) -> AfterRun {
    let world = world_with_backlog().await;
    let usual = DeleteExpiredKeys::new(world.keys.clone(), Duration::from_secs(60));
    let job = DeleteExpiredKeys { batch: 1, time_limit: Duration::from_mins(90), ..usual };
    let delay = async { skip_for_test(Duration::from_mins(minutes)) };
    let (deleted_keys, ()) = tokio::join!(biased; job.run_once(stop), delay);
    let entries = attempt_journal::Entity::find().all(&world.connect().await).await.unwrap();
    AfterRun {
        deleted_keys: deleted_keys.unwrap().keys,
        log_entries_left: entries.len(),
        reported_bookings: standing_booking::count(world.keys.db()).await.unwrap(),
        is_unfinished: world.keys.db().statistics().cleanup_unfinished.get() == 1,
    }
}

#[tokio::test]
async fn keys_get_two_thirds_of_a_run_and_what_the_other_steps_leave() {
    let stop = &CancellationToken::new();
    let all = AfterRun {
        deleted_keys: 5,
        log_entries_left: 0,
        reported_bookings: 1,
        is_unfinished: false,
    };
    assert_eq!(run_with_delay(55, stop).await, all);
    // Four keys are deleted after the sweep of the call log, so their entries stay.
    assert_eq!(run_with_delay(60, stop).await, AfterRun { log_entries_left: 4, ..all });
}

#[tokio::test]
async fn each_step_gets_one_batch_after_the_time_is_up() {
    assert_eq!(
        run_with_delay(90, &CancellationToken::new()).await,
        AfterRun {
            deleted_keys: 1,
            log_entries_left: 20,
            reported_bookings: 1,
            is_unfinished: true
        }
    );
}

#[tokio::test]
async fn a_process_that_is_stopping_begins_no_batch() {
    let stop = CancellationToken::new();
    stop.cancel();
    assert_eq!(
        run_with_delay(0, &stop).await,
        AfterRun {
            deleted_keys: 0,
            log_entries_left: 30,
            reported_bookings: 0,
            is_unfinished: false
        }
    );
}
