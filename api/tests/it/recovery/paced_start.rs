//! The lookups of a start keep to `BOOKING_RATE`, so our own burst never refuses it.

use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use super::other_origin::{RELEASE, run, start};
use crate::common::mock;
use crate::common::wire::{UnframedBody, response};
use crate::support::prelude::*;
use crate::support::rooms::{Rooms, ScriptedAction};
use crate::support::service::Setup;

tests!(sqlite [
    a_second_name_with_a_strict_rate_is_recognised,
    a_real_429_still_refuses_the_start,
    the_check_of_the_settings_delays_no_booking,
]);

/// Gives the searches of `rooms` a second name, which answers 429 unless a request comes at least
/// `gap` after the one before. A slow machine only widens the gaps.
async fn throttled(rooms: &Rooms, gap: Duration) -> String {
    let state = (rooms.clone(), gap, Arc::new(Mutex::new(None::<Instant>)));
    let port = mock::serve(&state, |(rooms, gap, last), mut wire| async move {
        while let Ok(request) = wire.read(UnframedBody::Empty).await {
            let before = last.lock().unwrap().replace(Instant::now());
            let status = if before.is_some_and(|at| at.elapsed() < gap) { 429 } else { 200 };
            let mut rows = rooms.state().rows.clone();
            rows.retain(|row| request.start_line.contains(row["reference"].as_str().unwrap()));
            let body = Value::from(rows).to_string();
            let _ = wire.write(&response(status, "application/json", &[], body.as_bytes())).await;
        }
    });
    format!("http://127.0.0.1:{}", port.await)
}

fn room(case: &Case) -> Value {
    let times = json!({"starts_at": "2099-01-05T10:00:00Z", "ends_at": "2099-01-05T11:00:00Z"});
    changed(&changed(&case.body(), times), json!({"item_code": "ROOM"}))
}

async fn book(case: &Case, rooms: &Rooms, server: Setup) -> Service {
    let service = start(server).await;
    rooms.on("POST", ScriptedAction::Set(json!({"state": "booked"})));
    service.post(&case.key(), &room(case)).await.expect_created();
    service
}

async fn crash_with_an_unsettled_key(case: &Case, rooms: &Rooms, service: &Service) {
    rooms.on("POST", ScriptedAction::Fail(500));
    let _connection = service.post(&case.key(), &room(case)).send().await.unwrap();
    eventually("the call arrives", async || (rooms.calls("POST") == 2).then_some(())).await;
    service.kill_9();
}

async fn a_second_name_with_a_strict_rate_is_recognised(case: &Case) {
    let rooms = Rooms::start().await;
    let renamed = async |program| {
        let url = throttled(&rooms, Duration::from_secs(1)).await;
        rooms.program(case, program).set("BOOKING_URL", url).set("BOOKING_RATE", "1/s")
    };
    let service = book(case, &rooms, rooms.program(case, "api")).await;
    let cron = run(renamed("jobs").await, RELEASE).await;
    crash_with_an_unsettled_key(case, &rooms, &service).await;
    start(renamed("api").await).await;
    cron.expect_success();
}

async fn a_real_429_still_refuses_the_start(case: &Case) {
    let rooms = Rooms::start().await;
    let service = book(case, &rooms, rooms.program(case, "api")).await;
    crash_with_an_unsettled_key(case, &rooms, &service).await;
    let url = throttled(&rooms, Duration::MAX).await;
    let renamed = rooms.program(case, "api").set("BOOKING_URL", url).set("BOOKING_RATE", "1/s");
    let refused = renamed.run().await;
    assert!(refused.expect_refusal().stderr.contains("cannot be looked up"), "{refused:?}");
}

async fn the_check_of_the_settings_delays_no_booking(case: &Case) {
    let rooms = Rooms::start().await;
    book(case, &rooms, rooms.program(case, "api").set("BOOKING_RATE", "1/h")).await;
}
