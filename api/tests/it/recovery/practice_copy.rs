//! A copy of the database that starts at a test system must not call the live receivers.

use super::other_origin::{run, second_name, start};
use crate::support::prelude::*;
use crate::support::receiver::{Receiver, ReceiverAction};

tests!(both [
    a_system_that_denies_our_bookings_disables_the_webhooks,
] sqlite [
    an_outage_a_new_name_or_an_empty_database_disables_nothing,
]);

async fn add_webhook(case: &Case) -> Receiver {
    let receiver = Receiver::start(|_| ReceiverAction::Say("204 Fine")).await;
    let create = format!("webhook create --account local {}", receiver.url());
    receiver.verify_with(run(case.program("api"), &create).await.expect_success().stdout.trim());
    receiver
}

async fn a_system_that_denies_our_bookings_disables_the_webhooks(case: &Case) {
    let (live, test) = (case.upstream().await, case.upstream().await);
    start(case.api(&live)).await.post(&case.key(), &case.body()).await.expect_created();
    let receiver = add_webhook(case).await;

    let practice = start(case.api(&test)).await;
    practice.post(&case.key(), &case.body()).await.expect_created();
    run(case.jobs(&test), "--once").await.expect_success();
    assert_eq!(receiver.requests().len(), 0);
    let listed = run(case.jobs(&test), "attention list").await.stdout;
    assert!(listed.contains("webhook_disabled") && listed.contains("webhook enable 1"), "{listed}");

    run(case.jobs(&test), "webhook enable 1").await.expect_success();
    start(case.api(&test)).await;
    run(case.jobs(&test), "--once").await.expect_success();
    assert_eq!(receiver.accepted().len(), 1);
    // A 410 is another cause, with other advice.
    case.database.execute("UPDATE webhook SET disabled_at_ms = 1").await;
    assert_eq!(run(case.jobs(&test), "attention list").await.stdout, "nothing needs a person\n");
}

async fn an_outage_a_new_name_or_an_empty_database_disables_nothing(case: &Case) {
    let (empty, live, down) = (case.upstream().await, case.upstream().await, case.upstream().await);
    start(case.api(&empty)).await;
    let _receiver = add_webhook(case).await;
    start(case.api(&live)).await.post(&case.key(), &case.body()).await.expect_created();
    let (url, _proxy) = second_name(case).await;
    start(case.api(&live).set("BOOKING_URL", url)).await;
    down.on_lookup([vec![Status(503)]]);
    start(case.api(&down)).await;
    assert_eq!(case.database.number("SELECT count(disabled_at_ms) AS n FROM webhook").await, 0);
}
