//! What the delivery of an event costs. `--nocapture` prints the counts, and `TEST_PROGRAMS` gives
//! those of another release.

use sea_orm::{ConnectionTrait as _, TransactionTrait as _};

use super::aged::private_server;
use crate::common::aged::Reads;
use crate::common::database::Database;
use crate::support::prelude::*;
use crate::support::receiver::{Receiver, ReceiverAction};

tests!(sqlite [
    a_response_with_a_body_keeps_its_connection,
    a_body_that_comes_late_holds_no_call,
    a_receiver_with_one_worker_gets_each_event_once: "slow",
] postgres [
    a_dump_makes_no_delivery_reread_earlier_ones,
    a_long_queue_of_one_order_is_not_reread,
]);

const ACCEPT: ReceiverAction = ReceiverAction::Say("204 No Content");

async fn add_events(case: &Case, db: &Database, events: usize, action: ReceiverAction) -> Receiver {
    let migration = case.program("reservation-ctl").set("DATABASE_URL", db.url(None));
    migration.arguments(["migration", "up"]).run().await.expect_success();
    let receiver = Receiver::start(move |_| action).await;
    db.age(1, &receiver.url()).await;
    db.add_due_events(1..events + 1).await;
    receiver
}

/// A run has a time limit, which a busy machine may reach.
async fn deliver_all(case: &Case, db: &Database) {
    let upstream = case.upstream().await;
    for _ in 0..20 {
        let jobs = case.jobs(&upstream).set("DATABASE_URL", db.url(None));
        let run = jobs.arguments(["--once", "--job", "webhooks"]).run().await;
        assert!(run.status == Some(0) || run.stderr.contains("time of 1m is over"), "{run:?}");
        if db.waiting_events().await == 0 {
            return;
        }
    }
    panic!("events still wait");
}

/// The job also searches once per second. `per_second` allows for that, so that a slow machine
/// cannot fail the test.
async fn deliver_with_few_reads(case: &Case, db: &Database, events: usize, per_second: usize) {
    let began = std::time::Instant::now();
    deliver_all(case, db).await;
    let searches = per_second * began.elapsed().as_secs() as usize;
    let read = db.rows_read(Reads::All).await as usize;
    eprintln!("{} index entries for each of {events} events", read / events);
    assert!(read < 150 * events + searches, "{read} index entries");
}

/// While a snapshot is open, no scan may mark the entry of a delivered event as dead.
async fn a_dump_makes_no_delivery_reread_earlier_ones(case: &Case) {
    const EVENTS: usize = 21_000;
    let receiver = add_events(case, &case.database, EVENTS, ACCEPT).await;
    let raw = case.database.connect().await;
    let dump = raw.begin().await.unwrap();
    let snapshot = "SET TRANSACTION ISOLATION LEVEL REPEATABLE READ; TABLE webhook";
    dump.execute_unprepared(snapshot).await.unwrap();
    deliver_with_few_reads(case, &case.database, EVENTS, 2 * EVENTS).await;
    assert_eq!(receiver.accepted_ids().len(), EVENTS);
}

async fn a_long_queue_of_one_order_is_not_reread(case: &Case) {
    const EVENTS: usize = 1000;
    // The transactions of other tests would keep dead index entries alive, and these count as read.
    let (server, _folder) = private_server().await;
    let db = Database::create_on(format!("postgres://postgres@{}", server.address())).await;
    let receiver = add_events(case, &db, EVENTS, ACCEPT).await;
    db.execute("UPDATE webhook_event SET client_reference = 'one'").await;
    deliver_with_few_reads(case, &db, EVENTS, EVENTS).await;
    let ids = receiver.accepted().into_iter().map(|(_, event)| event["data"]["key_id"].to_string());
    assert!(ids.is_sorted() && receiver.accepted_ids().len() == EVENTS);
}

async fn a_response_with_a_body_keeps_its_connection(case: &Case) {
    let receiver = add_events(case, &case.database, 600, ReceiverAction::Body).await;
    deliver_all(case, &case.database).await;
    eprintln!("{} connections for 600 events", receiver.connections());
    assert!(receiver.connections() < 200, "{} connections", receiver.connections());
}

async fn a_body_that_comes_late_holds_no_call(case: &Case) {
    let receiver = add_events(case, &case.database, 600, ReceiverAction::Stall("200 OK")).await;
    deliver_all(case, &case.database).await;
    // 16 calls can overlap with 16 whose end the receiver has not noticed yet.
    assert!(receiver.most_open() > 32, "{} connections at most", receiver.most_open());
    // A receiver may stop its work if we hang up, so none is cut short, not even by the exit.
    let all = async || Some(receiver.stalls()).filter(|stalls| stalls.len() >= 600);
    let shortest = eventually("all have ended", all).await.into_iter().min().unwrap();
    assert!(shortest.as_millis() >= 400, "{shortest:?}");
}

async fn a_receiver_with_one_worker_gets_each_event_once(case: &Case) {
    for action in [ReceiverAction::Body, ACCEPT] {
        let case = Case::new(case.engine).await;
        let receiver = add_events(&case, &case.database, 48, action).await;
        receiver.keep_one_worker();
        deliver_all(&case, &case.database).await;
        let attempts = case.database.number("SELECT max(attempts) AS n FROM webhook_event").await;
        assert_eq!((receiver.requests().len(), attempts), (48, 1), "{action:?}");
        case.verify_and_remove().await;
    }
}
