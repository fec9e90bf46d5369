//! Time passes while a worker waits for a slot, so it decides about a call only afterwards.

use std::time::Duration;

use entity::lifecycle::{LeasedKey, NextRecheck, OwnLimit};
use entity::tables::operator_action::OperatorAction;
use futures_util::FutureExt as _;
use jobs::engine::settle::policy::Trigger;
use jobs::engine::settle::{Outcome, Settler};
use jobs::limiter::{CallKind, ConcurrencyLimiter, Lane, LimiterSettings, Priority, QueuePlace};
use jobs::operator::{Finding, Operator};
use jobs::process::boot_clock::{BootInstant, millis, skip_for_test};
use sea_orm::ConnectionTrait as _;
use tokio::task::JoinHandle;

use super::world::{
    DEDUPLICATION, JOB, LOOKUP, NEITHER, SETTLES_AFTER_MS, World, ends_in, start_worker,
};

/// Less than `ANSWER_WITHIN`.
const WAIT: Duration = Duration::from_millis(19_500);

/// Gives the world a concurrency limiter, and returns its only slot.
fn block_the_limiter(world: &mut World) -> QueuePlace {
    let limiter = ConcurrencyLimiter::new(&LimiterSettings {
        concurrency: "1".parse().unwrap(),
        rate: None,
        timeout: Duration::from_secs(10),
    });
    world.limiter.insert(limiter).enqueue(Lane::new("other", "item", CallKind::Send), Priority::New)
}

/// Starts a worker, and lets it wait for a slot until its clock has moved by `wait`.
async fn start_after(
    wait: Duration,
    other: QueuePlace,
    settler: Settler,
    leased: LeasedKey,
    trigger: Trigger,
) -> JoinHandle<Outcome> {
    let metrics = settler.exposition();
    let worker = start_worker(settler, leased, trigger);
    while !metrics.text(|_| ()).await.contains("booking_gate_waiting 1\n") {
        assert!(!worker.is_finished(), "it did not line up");
        tokio::task::yield_now().await;
    }
    skip_for_test(wait);
    drop(other);
    worker
}

#[tokio::test]
async fn a_lease_that_ended_during_the_wait_sends_nothing() {
    let mut world = World::with_short_lock_timeout().await;
    let leased = world.claim().await;
    let writer = world.connect().await;
    writer.execute_unprepared("BEGIN IMMEDIATE").await.unwrap();
    let (other, leased) = (block_the_limiter(&mut world), ends_in(leased, 20_000));
    let worker = start_after(WAIT, other, world.settler(LOOKUP), leased, Trigger::Request).await;
    assert_eq!(worker.await.unwrap(), Outcome::Pending);
    assert_eq!(world.booking.methods(), [""; 0]);
}

/// The key is not marked as not sent, so the deadline's check in `begin_send` does not stop it.
#[tokio::test]
async fn nothing_is_sent_if_the_deadline_passes_during_a_lease_renewal() {
    let mut world = World::new().await;
    let leased = world.claim().await;
    world.keys.accept(&leased.lease, OwnLimit::default()).await.unwrap();
    // The lease outlasts the deadline, but is too short for a call until the worker has renewed it.
    let limit = world.retry_accepted_for;
    let leased = ends_in(world.take_over(&leased, None).await, millis(limit * 3));
    let other = block_the_limiter(&mut world);
    let settler = world.settler_with(NEITHER, |settings| {
        (settings.connect_timeout, settings.lease) = (limit * 4, limit * 10);
    });
    let writer = world.connect().await;
    writer.execute_unprepared("BEGIN IMMEDIATE").await.unwrap();
    let metrics = settler.exposition();
    // The test polls the worker itself, so that it knows how far the worker has come.
    let mut worker = Box::pin(settler.run(leased, BootInstant::now(), JOB));
    let lines_up = async {
        while !metrics.text(|_| ()).await.contains("booking_gate_waiting 1\n") {
            tokio::task::yield_now().await;
        }
    };
    tokio::select! {
        outcome = &mut worker => panic!("it did not line up: {outcome:?}"),
        () = lines_up => {}
    }
    drop(other);
    assert_eq!(worker.as_mut().now_or_never(), None, "it did not wait for the renewal");
    skip_for_test(limit);
    writer.execute_unprepared("COMMIT").await.unwrap();
    assert_eq!((worker.await, world.booking.methods()), (Outcome::Released, vec![]));
}

/// Otherwise the next worker would trust "no such booking" while this call can still take effect.
#[tokio::test]
async fn a_call_counts_from_its_slot() {
    let mut world = World::new().await;
    let leased = world.claim().await;
    let (other, settler) = (block_the_limiter(&mut world), world.settler(NEITHER));
    let worker = start_after(WAIT, other, settler, leased.clone(), Trigger::Request).await;
    world.booking.respond(&[(500, "{}")]).await;
    assert_eq!(worker.await.unwrap(), Outcome::Pending);
    let record = world.record(&leased).await.unwrap();
    // The clock of the database has not moved, so there the wait would lie before the claim.
    assert!(record.maybe_sent_until_ms.unwrap() >= record.created_at_ms - 1, "{record:?}");
}

#[tokio::test]
async fn nothing_is_sent_if_the_key_is_forgotten_during_the_wait() {
    let mut world = World::new().await;
    let leased = world.claim_and_take_over(100).await;
    let other = block_the_limiter(&mut world);
    let settler = world.settler_with_key_retention(DEDUPLICATION, SETTLES_AFTER_MS + 19_000);
    let worker = start_after(WAIT, other, settler, leased, JOB).await;
    assert_eq!(worker.await.unwrap(), Outcome::Pending);
    assert_eq!(world.booking.methods(), [""; 0]);
}

/// The booking system might have shown the booking, although nobody relies on its lookups.
#[tokio::test]
async fn an_operator_is_not_believed_if_the_check_got_no_slot() {
    let mut world = World::new().await;
    let leased = world.claim().await;
    world
        .keys
        .mark_unknown(&leased.lease, Some(SETTLES_AFTER_MS * 2), NextRecheck::Counted(None))
        .await
        .unwrap();
    let seen = world.record(&leased).await.unwrap();
    let _other = block_the_limiter(&mut world);
    let operator = Operator::of(
        &world.settler_with(NEITHER, |settings| settings.answer_within = Duration::from_millis(10)),
    );
    let action =
        OperatorAction { said: "not booked".into(), reason: "r".into(), operator: "o".into() };
    let refused =
        operator.settle(&seen, &Finding::NotBooked, Some(&action), false).await.unwrap_err();
    assert!(refused.to_string().contains("no turn at the gate in time"), "{refused}");
}
