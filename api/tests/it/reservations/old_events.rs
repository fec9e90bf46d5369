//! Which webhook events the cleanup deletes, if it is the first job to run after a long stop.

use crate::common::aged::EventState::{Delivered, Due};
use crate::support::prelude::*;
use crate::support::receiver::{Receiver, ReceiverAction};

tests!(both [
    a_waiting_event_is_delivered_after_a_long_stop,
    a_run_warns_once_of_the_waiting_events_that_it_deletes,
    other_events_are_deleted_after_a_week,
    a_large_backlog_keeps_no_old_event_from_being_deleted: "slow",
]);

async fn add_webhook(case: &Case) -> Receiver {
    let receiver = Receiver::start(|_| ReceiverAction::Say("204 No Content")).await;
    case.program("migration").arguments(["up"]).run().await.expect_success();
    case.database.age(1, &receiver.url()).await;
    case.database.execute("DELETE FROM webhook_event").await;
    receiver
}

/// Expects that a cleanup deletes so many events, and returns its warnings about them.
async fn clean_up(case: &Case, deleted: usize) -> Vec<String> {
    let run = case.program("jobs").arguments(["--once", "--job", "cleanup"]).run().await;
    assert_eq!(
        run.expect_success().stdout,
        format!("delete-expired-keys: no key was due; removed old webhook events ({deleted})\n")
    );
    run.stderr.lines().filter(|line| line.contains("still waited")).map(str::to_owned).collect()
}

async fn a_waiting_event_is_delivered_after_a_long_stop(case: &Case) {
    let receiver = add_webhook(case).await;
    case.database.add_old_events(0..1, 27, Due).await;
    case.database.add_old_events(1..2, 9, Due).await;
    case.database.add_old_events(2..3, 9, Delivered).await;
    assert!(clean_up(case, 1).await.is_empty());
    case.program("jobs").arguments(["--once", "--job", "webhooks"]).run().await.expect_success();
    assert_eq!(receiver.accepted_ids().len(), 2);
    assert!(clean_up(case, 2).await.is_empty());
}

async fn a_run_warns_once_of_the_waiting_events_that_it_deletes(case: &Case) {
    let _receiver = add_webhook(case).await;
    case.database.add_old_events(0..5, 29, Delivered).await;
    // They fill more than one batch.
    case.database.add_old_events(0..1200, 29, Due).await;
    let warnings = clean_up(case, 1205).await;
    assert!(matches!(&warnings[..], [line] if line.contains("events=1200")), "{warnings:?}");
}

async fn other_events_are_deleted_after_a_week(case: &Case) {
    let _receiver = add_webhook(case).await;
    case.database.add_old_events(0..1, 8, Due).await;
    let give_up = "UPDATE webhook_event SET next_attempt_at_ms = NULL";
    case.database.execute(give_up).await;
    case.database.add_old_events(1..2, 8, Delivered).await;
    case.database.add_old_events(2..3, 6, Delivered).await;
    assert!(clean_up(case, 2).await.is_empty());

    case.database.execute("UPDATE webhook SET disabled_at_ms = 1").await;
    for days in [29, 8, 6] {
        case.database.add_old_events(3..4, days, Due).await;
    }
    assert!(clean_up(case, 2).await.is_empty());
}

async fn a_large_backlog_keeps_no_old_event_from_being_deleted(case: &Case) {
    let _receiver = add_webhook(case).await;
    case.database.add_old_events(0..100_000, 9, Due).await;
    case.database.add_old_events(0..2500, 8, Delivered).await;
    assert!(clean_up(case, 2500).await.is_empty());
    assert_eq!(case.database.waiting_events().await, 100_000);
}
