//! Bulk work makes few round trips. On loopback they cost nothing, so the tests count them.

use crate::common::aged::KeyKind;
use crate::common::distant::DistantDatabase;
use crate::common::lists::ListShape;
use crate::support::prelude::*;
use crate::support::receiver::{Receiver, ReceiverAction};

tests!(postgres [
    a_batch_of_events_takes_four_round_trips,
    a_list_is_compared_in_batches,
    the_cleanup_takes_one_round_trip_per_statement,
]);

/// Returns the output of a command, and its round trips.
async fn count(case: &Case, upstream: &Upstream, arguments: &str) -> (String, u64) {
    let distant = DistantDatabase::of(&case.database, 0).await.unwrap();
    let command = case.jobs(upstream).set("DATABASE_URL", &distant.url).set("DATABASE_POOL", 1);
    let exit = command.arguments(arguments.split(' ')).run().await;
    (exit.expect_success().stdout.clone(), distant.round_trips())
}

/// The events belong to one order, so each is a batch of its own however fast the receiver is.
async fn a_batch_of_events_takes_four_round_trips(case: &Case) {
    const EVENTS: usize = 100;
    let (upstream, api) = case.start_service().await;
    api.kill_9();
    let receiver = Receiver::start(|_| ReceiverAction::Say("204 No Content")).await;
    case.database.age(10, &receiver.url()).await;
    let (_, idle) = count(case, &upstream, "--once --job webhooks").await;

    case.database.add_due_events(10..10 + EVENTS).await;
    case.database.execute("UPDATE webhook_event SET client_reference = 'one'").await;
    let mut round_trips = 0;
    // A run has a time limit, which a busy machine may reach.
    eventually("all events are delivered", async || {
        round_trips += count(case, &upstream, "--once --job webhooks").await.1 - idle;
        (case.database.waiting_events().await == 0).then_some(())
    })
    .await;
    assert_eq!(receiver.requests().len(), EVENTS);
    // The job also polls once per second. One statement in a transaction would make it six.
    assert!(round_trips < 6 * EVENTS as u64, "{round_trips} round trips");
}

async fn a_list_is_compared_in_batches(case: &Case) {
    let (upstream, api) = case.start_service().await;
    api.kill_9();
    case.database.age(2000, "http://127.0.0.1:1/never-called").await;
    let mut round_trips = Vec::new();
    for rows in [2, 2000] {
        std::fs::write(case.folder().join("list.csv"), ListShape::Csv.list(0..rows)).unwrap();
        let (output, count) = count(case, &upstream, "bookings compare list.csv").await;
        assert_eq!(output, format!("{rows} compared, 0 need attention\n"));
        round_trips.push(count);
    }
    assert!(round_trips[1] < round_trips[0] + 20, "{round_trips:?}");
}

/// A batch has 100 keys, or 1,000 call log entries. Entries are first read and then deleted.
async fn the_cleanup_takes_one_round_trip_per_statement(case: &Case) {
    const BATCHES: usize = 20;
    let upstream = case.upstream().await;
    case.api(&upstream).start().await.kill_9();
    let cleanup = || count(case, &upstream, "--once --job cleanup");
    let (_, idle) = cleanup().await;

    case.database.add_keys(0..BATCHES * 100, KeyKind::Expired).await;
    let (output, round_trips) = cleanup().await;
    assert!(output.contains("2000 deleted"), "{output}");
    // A transaction around a statement would add two round trips per batch.
    assert!(round_trips < idle + 2 * BATCHES as u64, "{round_trips}, and {idle} when idle");

    case.database.add_calls(0..BATCHES * 1000, 1, 0).await;
    let (output, round_trips) = cleanup().await;
    assert!(output.contains("call log entries (20000)"), "{output}");
    assert!(round_trips < idle + 3 * BATCHES as u64, "{round_trips}, and {idle} when idle");
}
