//! A thousand orders get their 202, and their callers never come back. Then come a deploy, a crash,
//! and outages of the booking system and of PostgreSQL. Meanwhile the shop cancels every tenth
//! order, once. `make accepted` runs it.
//!
//! The processes have their default settings. With lookups, every open order is booked once, no
//! cancelled order has a booking, and each request gets one final event. Without them, that holds for
//! every key whose outcome is known.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use futures_util::future::join_all;
use serde_json::json;
use tempfile::TempDir;
use tokio::sync::Barrier;
use tokio::time::{Instant, sleep};

use super::caller::{exchange, new_key};
use super::common::booking_system::{Limits, System, SystemCapabilities};
use super::common::database::Database;
use super::common::mock;
use super::common::ports::free_port;
use super::common::process::{Process, Program, binary, command_without_settings};
use super::common::wait::eventually;
use super::common::wire::{HttpConnection, UnframedBody, response};
use super::gateway::{Gateway, Outage};
use super::ledger::Intent;
use super::server::PrivateServer;
use super::world::is_ready;

const REQUESTS: usize = 1000;
/// Without lookups, each fault leaves the calls in flight unknown, and an outage also its probes.
const MOST_UNKNOWN: usize = 200;
const DRAINS_WITHIN: Duration = Duration::from_secs(1500);
const OUTAGES: [(Outage, u64); 4] = [
    (Outage::BadGateway, 60),
    (Outage::Unavailable, 60),
    (Outage::Hang, 30),
    (Outage::RateLimit, 30),
];

#[tokio::test(flavor = "multi_thread")]
#[ignore = "takes fifteen minutes: make accepted"]
async fn accepted_requests_are_booked_although_nobody_sends_them_again() {
    let server = PrivateServer::start(false).await.expect("the server programs of PostgreSQL");
    let together = Barrier::new(2);
    let results = join_all(
        [SystemCapabilities::Both, SystemCapabilities::Neither]
            .map(|kind| run(kind, &server, &together)),
    )
    .await;
    server.stop().await;
    assert_eq!(results, [true; 2], "a promise was broken; see the figures above");
}

/// Returns whether the guarantee was kept.
async fn run(kind: SystemCapabilities, server: &PrivateServer, together: &Barrier) -> bool {
    let folder = TempDir::with_prefix("reservation-accepted-").expect("a folder");
    let database = Database::create_on(server.url()).await;
    let limits =
        Limits { workers: Some(4), takes: Duration::from_millis(500), ..Limits::default() };
    let began = Instant::now();
    let (system, listener) = (System::new(kind, limits, began), mock::Server::default());
    let gateway = Gateway::to(&system);
    let booking_port = listener.open(free_port(), &gateway, Gateway::serve_one).await;
    let ports = [free_port(), free_port()];
    let processes = ports.map(|port| {
        let settings = [
            ("LISTEN", format!("127.0.0.1:{port}")),
            ("ALLOW_ANONYMOUS", "true".to_owned()),
            ("REFRESH_SCHEDULE", "off".to_owned()),
            ("DATABASE_URL", database.url(None)),
            ("BOOKING_URL", format!("http://127.0.0.1:{booking_port}")),
            ("BOOKING_IDEMPOTENT", (kind == SystemCapabilities::Both).to_string()),
            ("BOOKING_LOOKUP", (kind == SystemCapabilities::Both).to_string()),
        ];
        let settings = BTreeMap::from(settings.map(|(name, value)| (name.to_owned(), value)));
        Process::start(Program::new(binary("api"), settings, folder.path(), &port.to_string()))
    });
    let until_ready = async |port| {
        eventually("the server is ready", async || is_ready(port).await.then_some(())).await
    };
    join_all(ports.map(&until_ready)).await;
    let (events, receiver) = (FinalEvents::default(), mock::Server::default());
    let url = format!("http://127.0.0.1:{}/", receiver.open(free_port(), &events, receive).await);
    let created = command_without_settings(binary("api"))
        .env("DATABASE_URL", database.url(None))
        .args(["webhook", "create", "--account", "local", &url])
        .output();
    assert!(created.expect("`api` starts").status.success());
    for batch in 0..REQUESTS / 20 {
        join_all((batch * 20..).take(20).map(|guest| accept(ports[guest % 2], guest))).await;
    }

    for (process, port) in processes.iter().zip(ports) {
        process.signal("TERM");
        eventually("the process stops", async || process.has_exited().then_some(())).await;
        process.restart();
        until_ready(port).await;
    }
    book_some_more(&system, &database, "a deploy").await;
    cancel_some(ports[0], 0).await;
    processes[0].kill();
    processes[0].restart();
    book_some_more(&system, &database, "kill -9").await;
    listener.close().await;
    sleep(Duration::from_secs(330)).await;
    listener.open(booking_port, &gateway, Gateway::serve_one).await;
    book_some_more(&system, &database, "330 s without the booking system").await;
    if together.wait().await.is_leader() {
        assert!(server.restart("fast", Duration::from_secs(40)).await);
    }
    together.wait().await;
    book_some_more(&system, &database, "40 s without PostgreSQL").await;
    for (round, (outage, seconds)) in (1..).zip(OUTAGES) {
        gateway.set_outage(Some(outage));
        let ends = async {
            sleep(Duration::from_secs(seconds)).await;
            gateway.set_outage(None);
        };
        tokio::join!(ends, cancel_some(ports[round % 2], round));
        book_some_more(&system, &database, &format!("{seconds} s of {outage:?}")).await;
    }

    let count = async |rows: &str| {
        database.number(&format!("SELECT count(*) AS n FROM {rows}")).await as usize
    };
    let keys = async |state: &str| count(&format!("idempotency_key WHERE state = '{state}'")).await;
    let is_drained = async || {
        let due = "idempotency_key WHERE state = 'in_progress' OR next_look_at_ms IS NOT NULL";
        // An order whose key is unknown is checked until a person decides.
        let checked = count("closed_order WHERE next_check_at_ms IS NOT NULL").await;
        let undelivered = count("webhook_event WHERE delivered_at_ms IS NULL").await;
        count(due).await + undelivered == 0 && checked <= keys("outcome_unknown").await
    };
    while !is_drained().await && began.elapsed() < DRAINS_WITHIN {
        sleep(Duration::from_secs(1)).await;
    }
    let (unknown, released) = (keys("outcome_unknown").await, keys("released").await);
    let (counts, guests) = (system.counts(), gateway.guests());
    let has_booking = |guest: &usize| guests.contains(&format!("guest {guest}"));
    let (cancelled, open): (Vec<_>, Vec<_>) = (0..REQUESTS).partition(|guest| guest % 10 == 0);
    let missing = open.iter().filter(|guest| !has_booking(guest)).count();
    let standing = cancelled.into_iter().filter(has_booking).count();
    let events = events.lock().unwrap().clone();
    let ended_once = events.values().filter(|ids| ids.len() == 1).count();
    println!(
        "deduplication and lookup: {}; after {:.0?}: {missing} of {} open orders have no booking, \
         {standing} cancelled orders have one; {unknown} keys unknown, {released} released; \
         {} sends, {} booked twice; {ended_once} requests got one final event",
        kind == SystemCapabilities::Both,
        began.elapsed(),
        open.len(),
        counts.sends,
        counts.booked_twice,
    );
    let most_unknown = if kind == SystemCapabilities::Both { 0 } else { MOST_UNKNOWN };
    counts.booked_twice == 0
        && is_drained().await
        && unknown <= most_unknown
        && missing + standing <= unknown
        && ended_once + unknown == REQUESTS
}

/// The ids of the events that have ended each order's creation.
type FinalEvents = Arc<Mutex<BTreeMap<String, BTreeSet<String>>>>;

async fn receive(events: FinalEvents, mut wire: HttpConnection) {
    while let Ok(request) = wire.read(UnframedBody::Empty).await {
        let event: serde_json::Value = serde_json::from_slice(&request.body).expect("an event");
        if event["data"]["operation"] == "createReservation"
            && event["type"] != "reservation.outcome_unknown"
        {
            let order = event["data"]["client_reference"].to_string();
            let id = request.header("webhook-id").expect("an id").to_owned();
            events.lock().unwrap().entry(order).or_default().insert(id);
        }
        if wire.write(&response(200, "text/plain", &[], b"")).await.is_err() {
            break;
        }
    }
}

/// Some orders have a key, and the others use `ensure`.
async fn accept(port: u16, guest: usize) {
    let body = json!({"item_code": "SHOW", "quantity": 1, "reserved_by": format!("guest {guest}"),
        "client_reference": guest.to_string()});
    let key = guest.is_multiple_of(3).then(new_key);
    let target = if key.is_some() { "/reservations" } else { "/reservations/ensure" };
    let reply = exchange(port, &post(target, key, &body), "Prefer: respond-async\r\n").await;
    assert_eq!(reply.as_ref().expect("a response").status, 202, "{reply:?}");
}

/// Five rounds cancel every tenth order. Each meets orders that are booked and orders that wait.
async fn cancel_some(port: u16, round: usize) {
    let cancel = async |guest: usize| {
        let order = json!({"client_reference": guest.to_string()});
        let reply = exchange(port, &post("/reservations/cancel", None, &order), "").await;
        assert!(matches!(reply.as_ref().expect("a response").status, 204 | 503), "{reply:?}");
    };
    join_all((round * 10..REQUESTS).step_by(50).map(cancel)).await;
}

fn post(target: &str, key: Option<String>, body: &serde_json::Value) -> Intent {
    Intent { method: "POST", target: target.into(), key, if_match: None, body: body.to_string() }
}

/// So each fault meets a queue that moves.
async fn book_some_more(system: &Arc<System>, database: &Database, after: &str) {
    let booked = || system.counts().booked_at.len();
    let before = booked();
    println!("{before} booked after {after}");
    let waiting = "SELECT count(*) AS n FROM idempotency_key WHERE state = 'in_progress'";
    eventually("bookings go on", async || {
        (booked() >= before + 30 || database.number(waiting).await == 0).then_some(())
    })
    .await;
}
