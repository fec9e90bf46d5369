//! Bulk work makes few round trips. On loopback they cost nothing, so the tests count them.

use std::sync::{Arc, Mutex};

use crate::common::aged::KeyKind;
use crate::common::distant::DistantDatabase;
use crate::common::lists::ListShape;
use crate::common::proxy::{Inspector, Proxy, ProxyAction};
use crate::support::prelude::*;
use crate::support::receiver::{Receiver, ReceiverAction};

tests!(postgres [
    a_batch_of_events_takes_three_round_trips,
    a_list_is_compared_in_batches,
    an_upgrade_keeps_its_locks_for_a_few_round_trips,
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
async fn a_batch_of_events_takes_three_round_trips(case: &Case) {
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
    // The job also polls a few times per second. One statement in a transaction would make it five.
    assert!(round_trips < 5 * EVENTS as u64, "{round_trips} round trips");
}

/// Requests wait from the first lock of a migration until the commit.
async fn an_upgrade_keeps_its_locks_for_a_few_round_trips(case: &Case) {
    let raw = case.database.connect().await;
    // The schema of 0.3.0.
    migration::up_to(&raw, 16).await.unwrap();
    let sent = Arc::<Mutex<Vec<String>>>::default();
    let log = Arc::clone(&sent);
    let record = move || -> Inspector {
        let (log, mut was_request) = (Arc::clone(&log), false);
        Box::new(move |is_request, bytes| {
            if is_request {
                let mut log = log.lock().unwrap();
                log.extend((!was_request).then(String::new));
                log.last_mut().unwrap().push_str(&String::from_utf8_lossy(bytes));
            }
            was_request = is_request;
            ProxyAction::Pass
        })
    };
    let proxy = Proxy::inspected(case.database.address(), record).await;
    let url = crate::common::database::Database::url(&case.database, Some(proxy.port()));
    let up = case.program("migration").set("DATABASE_URL", url);
    up.arguments(["up"]).run().await.expect_success();
    let sent = sent.lock().unwrap();
    let locked = sent.iter().skip_while(|text| !text.contains("ALTER TABLE"));
    let round_trips = locked.take_while(|text| !text.contains("COMMIT\0")).count();
    eprintln!("{round_trips} round trips before the commit");
    assert!((1..10).contains(&round_trips), "{round_trips} round trips");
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
