//! Time passes while a worker waits for its turn, so it decides about a send only afterwards.

use std::time::Duration;

use entity::tables::operator_action::OperatorAction;
use jobs::engine::settle::Outcome;
use jobs::engine::settle::policy::Trigger;
use jobs::gate::{Gate, GateSettings, Kind, Lane, Priority};
use jobs::operator::{Finding, Operator};
use sea_orm::ConnectionTrait as _;

use super::world::{
    DEDUPLICATION, JOB, LOOKUP, NEITHER, SETTLES_AFTER_MS, World, ends_in, start_worker,
};

/// Gives the world a gate whose only turn is taken for two seconds.
fn block_the_gate(world: &mut World) {
    let gate = Gate::new(&GateSettings {
        concurrency: "1".parse().unwrap(),
        rate: None,
        timeout: Duration::from_secs(10),
    });
    let place = gate.line_up(Lane::new("other", "item", Kind::Send), Priority::New);
    tokio::spawn(async move {
        tokio::time::sleep(Duration::from_secs(2)).await;
        drop(place);
    });
    world.gate = Some(gate);
}

#[tokio::test]
async fn a_lease_that_ended_during_the_wait_sends_nothing() {
    let mut world = World::with_short_lock_timeout().await;
    let leased = world.claim().await;
    let writer = world.connect().await;
    writer.execute_unprepared("BEGIN IMMEDIATE").await.unwrap();
    block_the_gate(&mut world);
    let worker = start_worker(world.settler(LOOKUP), ends_in(leased, 2000), Trigger::Request);
    assert_eq!(worker.await.unwrap(), Outcome::Pending);
    assert_eq!(world.booking.methods(), [""; 0]);
}

/// Otherwise the next worker would trust "no such booking" while this send can still take effect.
#[tokio::test]
async fn a_send_counts_from_its_turn() {
    let mut world = World::new().await;
    let leased = world.claim().await;
    block_the_gate(&mut world);
    let worker = start_worker(world.settler(NEITHER), leased.clone(), Trigger::Request);
    world.booking.respond(&[(500, "{}")]).await;
    assert_eq!(worker.await.unwrap(), Outcome::Pending);
    let record = world.record(&leased).await.unwrap();
    assert!(record.maybe_sent_until_ms.unwrap() >= record.created_at_ms + 1900, "{record:?}");
}

#[tokio::test]
async fn nothing_is_sent_if_the_key_is_forgotten_during_the_wait() {
    let mut world = World::new().await;
    let leased = world.claim_and_take_over(100).await;
    block_the_gate(&mut world);
    let worker = start_worker(
        world.settler_with_key_retention(DEDUPLICATION, SETTLES_AFTER_MS + 1500),
        leased,
        JOB,
    );
    assert_eq!(worker.await.unwrap(), Outcome::Pending);
    assert_eq!(world.booking.methods(), [""; 0]);
}

/// The booking system might have shown the booking, although nobody relies on its lookups.
#[tokio::test]
async fn an_operator_is_not_believed_if_the_check_got_no_turn() {
    let mut world = World::new().await;
    let leased = world.claim().await;
    world.keys.mark_unknown(&leased.lease, Some(SETTLES_AFTER_MS * 2), None).await.unwrap();
    let seen = world.record(&leased).await.unwrap();
    block_the_gate(&mut world);
    let operator = Operator::of(
        &world.settler_with(NEITHER, |settings| settings.answer_within = Duration::from_millis(10)),
    );
    let action =
        OperatorAction { said: "not booked".into(), reason: "r".into(), operator: "o".into() };
    let refused = operator.resolve(&seen, &Finding::NotBooked, &action, false).await.unwrap_err();
    assert!(refused.to_string().contains("no response in time"), "{refused}");
}
