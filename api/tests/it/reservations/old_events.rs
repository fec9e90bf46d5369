//! An undelivered event is kept until it is delivered, or its webhook is deleted.

use crate::common::aged::EventState::{Delivered, Due, GivenUp};
use crate::support::prelude::*;
use crate::support::receiver::{Receiver, ReceiverAction};
use crate::support::service::Exit;

tests!(both [
    undelivered_events_are_kept_until_they_are_delivered,
    a_webhook_with_undelivered_events_is_deleted_only_by_force,
    many_events_are_resent_and_deleted_in_batches,
]);

const EVENTS: &str = "SELECT count(*) AS n FROM webhook_event";

async fn add_webhook(case: &Case) -> Receiver {
    let receiver = Receiver::start(|_| ReceiverAction::Say("204 No Content")).await;
    case.program("migration").arguments(["up"]).run().await.expect_success();
    case.database.age(1, &receiver.url()).await;
    case.database.execute("DELETE FROM webhook_event").await;
    receiver
}

async fn ctl(case: &Case, words: &str) -> Exit {
    case.program("jobs").arguments(words.split(' ')).run().await
}

async fn expect_that_a_cleanup_deletes(case: &Case, events: usize) {
    assert_eq!(
        ctl(case, "--once --job cleanup").await.expect_success().stdout,
        format!("delete-expired-keys: no key was due; removed old webhook events ({events})\n")
    );
}

async fn undelivered_events_are_kept_until_they_are_delivered(case: &Case) {
    let receiver = add_webhook(case).await;
    case.database.add_old_events(0..1, 400, GivenUp).await;
    case.database.add_old_events(1..2, 400, Due).await;
    case.database.add_old_events(2..3, 6, Delivered).await;
    for disabled_at_ms in ["NULL", "1"] {
        case.database
            .execute(&format!("UPDATE webhook SET disabled_at_ms = {disabled_at_ms}"))
            .await;
        case.database.add_old_events(3..4, 8, Delivered).await;
        expect_that_a_cleanup_deletes(case, 1).await;
    }
    ctl(case, "webhook enable 1").await.expect_success();
    ctl(case, "--once --job webhooks").await.expect_success();
    assert_eq!(
        receiver.accepted_ids().len(),
        1,
        "an event that was given up waits for an operator"
    );
    let given_up = case.database.number("SELECT min(id) AS n FROM webhook_event").await;
    ctl(case, &format!("webhook send-again {given_up}")).await.expect_success();
    ctl(case, "--once --job webhooks").await.expect_success();
    assert_eq!(receiver.accepted_ids().len(), 2);
    expect_that_a_cleanup_deletes(case, 2).await;
}

async fn a_webhook_with_undelivered_events_is_deleted_only_by_force(case: &Case) {
    let receiver = add_webhook(case).await;
    case.database.add_old_events(0..1, 1, Delivered).await;
    for (count, state) in [(1, GivenUp), (2, Due)] {
        case.database.add_old_events(0..1, 1, state).await;
        let refused = ctl(case, "webhook delete 1").await;
        let message = &refused.expect_refusal().stderr;
        assert!(message.contains(&format!("undelivered events ({count})")), "{message}");
        let list = message.split('`').nth(1).unwrap().trim_start_matches("reservation-ctl ");
        assert_eq!(ctl(case, list).await.expect_success().stdout.lines().count(), count);
    }
    let create = format!("webhook create --account other {}", receiver.url());
    ctl(case, &create).await.expect_success();
    ctl(case, "webhook delete 2").await.expect_success();
    assert_eq!(case.database.number(EVENTS).await, 3);
    ctl(case, "webhook delete 1 --force").await.expect_success();
    assert_eq!(case.database.number(EVENTS).await, 0);
}

async fn many_events_are_resent_and_deleted_in_batches(case: &Case) {
    let _receiver = add_webhook(case).await;
    case.database.add_old_events(0..10, 101, GivenUp).await;
    case.database.add_old_events(0..2500, 99, GivenUp).await;
    let resent = ctl(case, "webhook send-again --webhook 1 --since 100d").await;
    assert!(resent.expect_success().stderr.contains("again: 2500\n"), "{resent:?}");
    assert_eq!(case.database.waiting_events().await, 2500);
    ctl(case, "webhook delete 1 --force").await.expect_success();
    assert_eq!(case.database.number(EVENTS).await, 0);
}
