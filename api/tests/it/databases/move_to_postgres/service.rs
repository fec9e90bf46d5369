//! A server is killed in the middle of its work, and goes on with it on PostgreSQL.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use crate::common::proxy::{Proxy, ProxyAction};
use crate::support::Engine;
use crate::support::prelude::*;
use crate::support::receiver::{Receiver, ReceiverAction};
use crate::support::rooms::{Rooms, ScriptedAction};

tests!(postgres[a_killed_server_finishes_its_work_after_the_move]);

const KEYS: [&str; 5] = ["confirmed", "waiting", "in-flight", "queued", "queued-too"];

fn room(key: &str) -> Value {
    json!({
        "item_code": "ROOM", "quantity": 1, "reserved_by": "花子", "note": key,
        "starts_at": "2099-01-05T10:00:00Z", "ends_at": "2099-01-05T11:00:00Z"
    })
}

async fn lossy_proxy(rooms: &Rooms, loses_responses: Arc<AtomicBool>) -> Proxy {
    Proxy::inspected(rooms.address(), move || {
        let loses_responses = Arc::clone(&loses_responses);
        Box::new(move |is_request, _| match !is_request && loses_responses.load(Ordering::SeqCst) {
            true => ProxyAction::Lose,
            false => ProxyAction::Pass,
        })
    })
    .await
}

async fn a_killed_server_finishes_its_work_after_the_move(case: &Case) {
    let (old, rooms) = (Case::new(Engine::Sqlite).await, Rooms::start().await);
    for state in ["booked", "pending", "booked", "booked", "booked"] {
        rooms.on("POST", ScriptedAction::Set(json!({"state": state})));
    }
    let loses_responses = Arc::<AtomicBool>::default();
    let proxy = lossy_proxy(&rooms, Arc::clone(&loses_responses)).await;
    let api = |case| {
        let api = rooms.program(case, "api").set("BOOKING_TIMEOUT", "20s");
        let api = api.set("BOOKING_URL", format!("http://127.0.0.1:{}", proxy.port()));
        api.set("BOOKING_CONCURRENCY", 1)
    };
    let ctl = |words: String| old.program("reservation-ctl").arguments(words.split(' ')).run();
    let receiver = Receiver::start(|_| ReceiverAction::Say("204 Fine")).await;
    let webhook = format!("webhook create --account local --allow-private {}", receiver.url());
    receiver.verify_with(ctl(webhook).await.expect_success().stdout.trim());

    let service = api(&old).set("SCHEDULER", "off").start().await;
    let accept = async |key| {
        assert_eq!(service.post(key, &room(key)).prefer("respond-async").await.status, 202);
    };
    let confirmed = service.post("confirmed", &room("confirmed")).await.expect_reserved();
    accept("waiting").await;
    let waiting = "SELECT count(*) AS n FROM waiting_key JOIN idempotency_key USING (digest) \
         WHERE lease_until_ms IS NULL OR lease_ended_at_ms IS NOT NULL";
    eventually("it waits", async || (old.database.number(waiting).await == 1).then_some(())).await;
    loses_responses.store(true, Ordering::SeqCst);
    accept("in-flight").await;
    eventually("it is booked", async || (rooms.calls("POST") == 3).then_some(())).await;
    accept("queued").await;
    accept("queued-too").await;
    let event_ids = "SELECT 'msg_' || created_at_ms || '_' || id AS name FROM webhook_event";
    let old_events = BTreeSet::from_iter(old.database.texts(event_ids).await);
    service.kill_9();
    assert!(!old_events.is_empty() && receiver.requests().is_empty());
    assert_eq!(rooms.calls("POST"), 3);

    let log = old.folder().join("reservations.db-wal");
    assert!(log.metadata().unwrap().len() > 0, "the newest commits are in the log");
    ctl(format!("database move --to {}", case.database.url())).await.expect_success();
    assert!(!log.exists());

    loses_responses.store(false, Ordering::SeqCst);
    rooms.decide(1, "booked");
    case.expire_leases().await;
    let due = "UPDATE idempotency_key SET next_look_at_ms = 1 WHERE next_look_at_ms IS NOT NULL";
    case.database.execute(due).await;
    let service = api(case).start().await;
    eventually("each key is confirmed without its caller", async || {
        let events = receiver.accepted().into_iter();
        let confirmations = events.filter(|(_, event)| event["type"] == "reservation.confirmed");
        (confirmations.count() >= KEYS.len()).then_some(())
    })
    .await;
    assert!(receiver.accepted_ids().is_superset(&old_events));
    assert_eq!(receiver.forged(), 0);
    service.post("confirmed", &room("confirmed")).await.expect_replay_of(&confirmed);
    for key in KEYS {
        let first = service.post(key, &room(key)).await.expect_reserved();
        service.post(key, &room(key)).await.expect_replay_of(&first);
        assert_eq!(rooms.state().rows.iter().filter(|row| row["note"] == key).count(), 1, "{key}");
    }
}
