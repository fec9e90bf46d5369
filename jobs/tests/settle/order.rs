//! Tests in which time passes during a call: old results prove nothing, and a worker without a
//! lease sends nothing.

use std::time::Duration;

use entity::lifecycle::NewKey;
use jobs::engine::settle::Outcome;
use jobs::engine::settle::policy::Trigger;
use jobs::process::boot_clock::skip_for_test;
use sea_orm::ConnectionTrait as _;

use super::booking::{NO_BOOKING, respond};
use super::world::{
    BOTH, LOOKUP, SETTLES_AFTER_MS, World, booking_json, ends_in, is_completed, new_key,
    start_worker,
};

const SETTLES_AFTER: Duration = Duration::from_millis(SETTLES_AFTER_MS.unsigned_abs());

/// The lookup reads "not found" while an earlier call may still take effect. Its response arrives
/// when that is no longer possible, but still proves nothing.
#[tokio::test]
async fn a_lookup_result_is_as_old_as_the_start_of_the_lookup() {
    let mut world = World::new().await;
    let leased = world.claim_and_take_over(0).await;
    let worker = start_worker(world.settler(LOOKUP), leased, Trigger::Recovery { rebook: false });
    let lookup = world.booking.next_request().await;
    skip_for_test(SETTLES_AFTER);
    respond(lookup, 404, NO_BOOKING).await;
    assert_eq!(worker.await.unwrap(), Outcome::Pending);
    assert_eq!(world.booking.methods(), ["GET"]);
}

/// At the takeover, an earlier call may still take effect. By the second lookup that is no longer
/// possible, so the worker believes "not found" and sends.
#[tokio::test]
async fn an_earlier_send_grows_older_during_the_attempt() {
    let mut world = World::new().await;
    let leased = world.claim_and_take_over(0).await;
    let reference = leased.record.reference.clone();
    let settler = world.settler_with(LOOKUP, |settings| settings.answer_within *= 10);
    let worker = start_worker(settler, leased, Trigger::Request);
    let lookup = world.booking.next_request().await;
    skip_for_test(SETTLES_AFTER);
    respond(lookup, 500, "{}").await;
    world.booking.respond(&[(404, NO_BOOKING), (201, &booking_json(&reference, 1))]).await;
    assert!(is_completed(&worker.await.unwrap(), 201));
    assert_eq!(world.booking.methods(), ["GET", "GET", "POST"]);
}

/// When the lookup starts, the booking system still deduplicates. When its response arrives, the
/// key is forgotten. A new send could now make a second booking, because the earlier one may still
/// take effect.
#[tokio::test]
async fn nothing_is_sent_if_the_key_is_forgotten_during_the_lookup() {
    let mut world = World::new().await;
    let leased = world.claim_and_take_over(100).await;
    let settler = world.settler_with_key_retention(BOTH, SETTLES_AFTER_MS + 10_000);
    let worker = start_worker(settler, leased, Trigger::Recovery { rebook: true });
    let lookup = world.booking.next_request().await;
    skip_for_test(Duration::from_secs(10));
    respond(lookup, 404, NO_BOOKING).await;
    assert_eq!(worker.await.unwrap(), Outcome::Pending);
    assert_eq!(world.booking.methods(), ["GET"]);
}

#[tokio::test]
async fn nothing_is_sent_if_the_key_was_forgotten_before_the_lookup() {
    let mut world = World::new().await;
    let leased = world.claim().await;
    world.execute("UPDATE idempotency_key SET created_at_ms = created_at_ms - 3600000").await;
    let leased = world.take_over(&leased, Some(100)).await;
    let settler = world.settler_with_key_retention(BOTH, SETTLES_AFTER_MS + 600_000);
    let worker = start_worker(settler, leased, Trigger::Recovery { rebook: true });
    world.booking.respond(&[(404, NO_BOOKING)]).await;
    assert_eq!(worker.await.unwrap(), Outcome::Pending);
    assert_eq!(world.booking.methods(), ["GET"]);
}

#[tokio::test]
async fn a_booking_is_sent_again_while_the_booking_system_deduplicates() {
    let mut world = World::new().await;
    let leased = world.claim_and_take_over(100).await;
    let reference = leased.record.reference.clone();
    let worker = start_worker(world.settler(BOTH), leased, Trigger::Recovery { rebook: true });
    respond(world.booking.next_request().await, 404, NO_BOOKING).await;
    respond(world.booking.next_request().await, 201, &booking_json(&reference, 1)).await;
    assert!(is_completed(&worker.await.unwrap(), 201));
    assert_eq!(world.booking.methods(), ["GET", "POST"]);
}

/// The lease is too short to connect, and the locked database prevents its renewal. Another worker
/// may soon send.
#[tokio::test]
async fn a_worker_sends_nothing_if_its_lease_is_almost_over() {
    for is_change in [false, true] {
        let world = World::with_short_lock_timeout().await;
        let leased = if is_change {
            world.claim_change(&world.confirmed_reservation().await, 7).await
        } else {
            world.claim().await
        };
        let writer = world.connect().await;
        writer.execute_unprepared("BEGIN IMMEDIATE").await.unwrap();
        let worker = start_worker(world.settler(LOOKUP), ends_in(leased, 900), Trigger::Request);
        assert_eq!(worker.await.unwrap(), Outcome::Pending);
        assert_eq!(world.booking.methods(), [""; 0]);
    }
}

/// The booking system never responds. The worker stops all the same, and sends nothing more.
#[tokio::test]
async fn a_worker_stops_once_it_knows_that_its_lease_is_lost() {
    let mut world = World::new().await;
    let lease = Duration::from_secs(3);
    let leased = world.claim_key(NewKey { lease_ms: 3000, ..new_key("k") }).await;
    let worker = start_worker(
        world.settler_with(BOTH, |settings| settings.lease = lease),
        leased,
        Trigger::Request,
    );
    let _unanswered = world.booking.next_request().await;
    world.execute("UPDATE idempotency_key SET lease_token = 'another'").await;
    assert_eq!(worker.await.unwrap(), Outcome::LeaseLost);
    assert_eq!(world.booking.methods(), ["POST"]);
}
