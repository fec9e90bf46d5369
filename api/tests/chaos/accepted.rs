//! A thousand requests get their 202, and their callers never come back. Then come a deploy, a
//! crash, and outages of the booking system and of PostgreSQL. `make accepted` runs it.
//!
//! The processes have their default settings. Only a send that was under way at the crash or at an
//! outage may end without a booking or unknown.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;
use serde_json::json;
use tempfile::TempDir;
use tokio::sync::Barrier;
use tokio::time::{Instant, sleep};

use super::caller::{exchange, new_key};
use super::common::booking_system::{Kind, Limits, System};
use super::common::database::Database;
use super::common::mock;
use super::common::ports::free_port;
use super::common::process::{Process, Program, binary};
use super::common::wait::eventually;
use super::ledger::Intent;
use super::server::PrivateServer;
use super::world::is_ready;

const REQUESTS: usize = 1000;
/// Three of the faults catch the calls of one or both processes, about 12 each.
const UNDER_WAY: usize = 60;
const DRAINS_WITHIN: Duration = Duration::from_secs(600);

#[tokio::test(flavor = "multi_thread")]
#[ignore = "takes six minutes: make accepted"]
async fn accepted_requests_are_booked_although_nobody_sends_them_again() {
    let server = PrivateServer::start(false).await.expect("the server programs of PostgreSQL");
    let together = Barrier::new(2);
    let results =
        join_all([Kind::Both, Kind::Neither].map(|kind| run(kind, &server, &together))).await;
    server.stop().await;
    assert_eq!(results, [true; 2], "a promise was broken; see the figures above");
}

/// Returns whether the promise was kept.
async fn run(kind: Kind, server: &PrivateServer, together: &Barrier) -> bool {
    let folder = TempDir::with_prefix("reservation-accepted-").expect("a folder");
    let database = Database::create_on(server.url()).await;
    let limits =
        Limits { workers: Some(4), takes: Duration::from_millis(500), ..Limits::default() };
    let began = Instant::now();
    let (system, listener) = (System::new(kind, limits, began), mock::Server::default());
    let booking_port = listener.open(free_port(), &system, System::serve_one).await;
    let ports = [free_port(), free_port()];
    let processes = ports.map(|port| {
        let settings = [
            ("LISTEN", format!("127.0.0.1:{port}")),
            ("DATABASE_URL", database.url(None)),
            ("BOOKING_URL", format!("http://127.0.0.1:{booking_port}")),
            ("BOOKING_IDEMPOTENT", (kind == Kind::Both).to_string()),
            ("BOOKING_LOOKUP", (kind == Kind::Both).to_string()),
        ];
        let settings = BTreeMap::from(settings.map(|(name, value)| (name.to_owned(), value)));
        Process::start(Program::new(binary("api"), settings, folder.path(), &port.to_string()))
    });
    let until_ready = async |port| {
        eventually("the server is ready", async || is_ready(port).await.then_some(())).await
    };
    join_all(ports.map(&until_ready)).await;
    for batch in 0..REQUESTS / 20 {
        join_all((batch * 20..).take(20).map(|guest| accept(ports[guest % 2], guest))).await;
    }

    for (process, port) in processes.iter().zip(ports) {
        process.signal("TERM");
        eventually("the process stops", async || process.has_exited().then_some(())).await;
        process.restart();
        until_ready(port).await;
    }
    book_some_more(&system, "a deploy").await;
    processes[0].kill();
    processes[0].restart();
    book_some_more(&system, "kill -9").await;
    listener.close().await;
    sleep(Duration::from_secs(30)).await;
    listener.open(booking_port, &system, System::serve_one).await;
    book_some_more(&system, "30 s without the booking system").await;
    if together.wait().await.is_leader() {
        assert!(server.restart("fast", Duration::from_secs(40)).await);
    }
    together.wait().await;
    book_some_more(&system, "40 s without PostgreSQL").await;

    let keys = async |state: &str| {
        let sql = format!("SELECT count(*) AS n FROM idempotency_key WHERE state = '{state}'");
        database.number(&sql).await as usize
    };
    while keys("in_progress").await > 0 && began.elapsed() < DRAINS_WITHIN {
        sleep(Duration::from_secs(1)).await;
    }
    let [open, completed, unknown, released] = [
        keys("in_progress").await,
        keys("completed").await,
        keys("outcome_unknown").await,
        keys("released").await,
    ];
    let counts = system.counts();
    let (booked, twice) = (counts.booked_at.len(), counts.booked_twice);
    println!(
        "deduplication and lookup: {}; after {:.0?}: {completed} completed, {unknown} unknown, \
         {released} released, {open} in progress; {} sends, {booked} bookings, {twice} twice",
        kind == Kind::Both,
        began.elapsed(),
        counts.sends,
    );
    twice == 0
        && completed + unknown + released == REQUESTS
        && completed >= REQUESTS - UNDER_WAY
        && (completed..=completed + unknown).contains(&booked)
}

async fn accept(port: u16, guest: usize) {
    let body = json!({"item_code": "SHOW", "quantity": 1, "reserved_by": format!("guest {guest}")});
    let intent = Intent {
        method: "POST",
        target: "/reservations".into(),
        key: Some(new_key()),
        if_match: None,
        body: body.to_string(),
    };
    let reply = exchange(port, &intent, "Prefer: respond-async\r\n").await.expect("a response");
    assert_eq!(reply.status, 202, "{reply:?}");
}

/// So each fault meets a queue that moves.
async fn book_some_more(system: &Arc<System>, after: &str) {
    let booked = || system.counts().booked_at.len();
    let before = booked();
    println!("{before} booked after {after}");
    eventually("bookings go on", async || (booked() >= before + 30).then_some(())).await;
}
