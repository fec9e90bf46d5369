//! `mappings/indico.toml` against the real Indico. `make test-indico` installs it and runs these
//! tests. They share its two rooms, so each has a month of its own.

use crate::support::Engine;
use crate::support::case::run;
use crate::support::client::Request;
use crate::support::prelude::*;
use crate::support::real_systems::{call_as, mapped};
use crate::support::service::Setup;

fn setting(name: &str) -> String {
    std::env::var(name).expect("run `make test-indico`")
}

fn program(case: &Case, program: &'static str) -> Setup {
    mapped(case, program, "indico", &[])
        .set("BOOKING_URL", format!("http://127.0.0.1:{}", setting("INDICO_PORT")))
        .set("BOOKING_TOKEN", setting("INDICO_TOKEN"))
        .set("BOOKING_TIMEOUT", "10s")
}

/// Calls Indico as the manager of the rooms.
async fn manager(method: &str, target: &str, body: Value) -> Value {
    let (port, token) = (setting("INDICO_PORT").parse().unwrap(), setting("INDICO_MANAGER_TOKEN"));
    let reply = call_as(port, method, target, &format!("Bearer {token}"), &body).await;
    assert_eq!(reply.status, 200, "{method} {target}: {reply:?}");
    reply.json()
}

async fn decide(row: &Value, action: &str) {
    let body = if action == "approve" { json!({"force": true}) } else { json!({"reason": "No"}) };
    manager("POST", &format!("/rooms/api/bookings/{}/{action}", row["id"]), body).await;
}

/// The manager moves a booking of the board room to an hour of this day.
async fn shift(row: &Value, day: &str) {
    let booking = json!({
        "room_id": 2, "repeat_frequency": "NEVER", "reason": row["reason"],
        "start_dt": format!("{day}T17:00:00"), "end_dt": format!("{day}T18:00:00")
    });
    manager("PATCH", &format!("/rooms/api/bookings/{}", row["id"]), booking).await;
}

/// The bookings of a room that are active or wait, from this day to the 28th.
async fn standing(room: u8, day: &str) -> Vec<Value> {
    let days = format!("from={day}&to={}28", &day[..8]);
    let target = format!("/export/room/Office/{room}.json?detail=reservations&nocache=yes&{days}");
    let mut export = manager("GET", &target, Value::Null).await;
    let mut rows: Vec<Value> =
        serde_json::from_value(export["results"][0]["reservations"].take()).unwrap();
    rows.retain(|row| row["is_cancelled"] == false && row["is_rejected"] == false);
    rows
}

fn slot(day: &str, hour: u8) -> Value {
    json!({"starts_at": format!("{day}T{hour}:00:00Z"), "ends_at": format!("{day}T{}:00:00Z", hour + 1)})
}

fn request(item: &str, day: &str, hour: u8) -> Value {
    changed(&slot(day, hour), json!({"item_code": item, "quantity": 1, "reserved_by": "Jörg Doe"}))
}

async fn until_it_waits(request: impl Fn() -> Request) {
    eventually("the request waits", async || {
        let reply = request().await;
        assert!(!reply.is_final(), "{reply:?}");
        reply.json()["detail"].as_str()?.contains("waits for approval").then_some(())
    })
    .await;
}

/// Asks for the board room. Returns the key, the id of the reservation, and the row in Indico.
async fn waiting(case: &Case, service: &Service, day: &str) -> (String, String, Value) {
    let (key, body) = (case.key(), request("BOARD-ROOM", day, 10));
    let id = service.post(&key, &body).prefer("respond-async").await.id();
    until_it_waits(|| service.post(&key, &body)).await;
    let mut rows = standing(2, day).await.into_iter();
    let row = rows.find(|row| row["reason"].as_str().unwrap().starts_with(&id)).unwrap();
    (key, id, row)
}

async fn serve(case: &Case) -> Service {
    program(case, "api").set("BOOKING_TIMEOUT", "5s").set("ANSWER_WITHIN", "5s").start().await
}

async fn until_status(service: &Service, id: &str, status: &str) {
    eventually(status, async || {
        (service.reservation(id).await.json()["status"] == status).then_some(())
    })
    .await;
}

#[test]
#[ignore = "needs Indico: run `make test-indico`"]
fn both_rooms_pass_the_check() {
    run(Engine::Sqlite, "check", async |case| {
        for (item, said) in [("ROOM-101", "of the slot after"), ("BOARD-ROOM", "NOT PROVEN")] {
            let arguments = ["booking", "check", "--book", item, "--clash"];
            let exit = program(case, "reservation-ctl").arguments(arguments).run().await;
            assert!(exit.expect_success().stdout.contains(said), "{exit:?}");
        }
    });
}

#[test]
#[ignore = "needs Indico: run `make test-indico`"]
fn one_of_ten_callers_gets_a_slot() {
    run(Engine::Sqlite, "slot", async |case| {
        let (service, day) = (program(case, "api").start().await, "2090-01-10");
        let book = async |hour| service.settle(&case.key(), &request("ROOM-101", day, hour)).await;
        let replies = together([10; 10].map(&book)).await;
        let count = |status| replies.iter().filter(|reply| reply.status == status).count();
        assert_eq!((count(201), count(422), standing(1, day).await.len()), (1, 9, 1));

        let id = book(11).await.expect_reserved().id();
        let overnight = json!({"ends_at": "2090-01-11T09:00:00Z"});
        for (change, status) in [(slot(day, 10), 422), (overnight, 422), (slot(day, 12), 200)] {
            let reply = service.patch(&id, &case.key(), "*", &change).until_final().await;
            assert_eq!(reply.status, status, "{reply:?}");
        }
        service.delete(&id).until_final().await.expect_no_content();
        assert_eq!(standing(1, day).await.len(), 1);
    });
}

#[test]
#[ignore = "needs Indico: run `make test-indico`"]
fn a_manager_decides_among_those_who_have_not_withdrawn() {
    run(Engine::Sqlite, "approval", async |case| {
        let (service, day) = (serve(case).await, "2090-02-10");
        let (_, withdrawn, _) = waiting(case, &service, day).await;
        let (_, loser, _) = waiting(case, &service, day).await;
        let (_, winner, row) = waiting(case, &service, day).await;
        service.delete(&withdrawn).until_final().await.expect_no_content();
        assert_eq!(standing(2, day).await.len(), 2);
        decide(&row, "approve").await;
        until_status(&service, &winner, "confirmed").await;
        until_status(&service, &loser, "rejected").await;
        assert!(!service.log().contains("WARN"), "{}", service.log());

        decide(&row, "reject").await;
        case.age_reservations().await;
        let refresh = service.request("POST", &format!("/reservations/{winner}/refresh")).await;
        assert_eq!(refresh.json()["result"], "cancelled");
    });
}

#[test]
#[ignore = "needs Indico: run `make test-indico`"]
fn a_move_waits_for_the_manager() {
    run(Engine::Sqlite, "move", async |case| {
        let (service, day) = (serve(case).await, "2090-03-10");
        let (_, id, row) = waiting(case, &service, day).await;
        decide(&row, "approve").await;
        until_status(&service, &id, "confirmed").await;
        for (hour, action, status) in [(12, "approve", 200), (14, "reject", 422)] {
            let key = case.key();
            let change = || service.patch(&id, &key, "*", &slot(day, hour));
            until_it_waits(change).await;
            decide(&row, action).await;
            let reply = eventually("the change ends", async || {
                Some(change().await).filter(|reply| matches!(reply.status, 200 | 422))
            })
            .await;
            assert_eq!(reply.status, status, "{reply:?}");
        }
        assert_eq!(service.reservation(&id).await.json()["status"], "cancelled");
    });
}

#[test]
#[ignore = "needs Indico: run `make test-indico`"]
fn a_person_is_told_of_a_request_that_the_manager_has_moved() {
    run(Engine::Sqlite, "moved", async |case| {
        let service = serve(case).await;
        for (day, other_day, cause) in [
            ("2090-04-10", "2090-04-20", "waiting_booking_vanished"),
            ("2090-05-10", "2090-05-10", "approved_otherwise"),
        ] {
            let (key, id, row) = waiting(case, &service, day).await;
            shift(&row, other_day).await;
            decide(&row, "approve").await;
            eventually(cause, async || {
                let list = service.get("/operator/attention").unchecked().await;
                list.text().contains(cause).then_some(())
            })
            .await;
            assert!(!service.post(&key, &request("BOARD-ROOM", day, 10)).await.is_final());
            if day != other_day {
                assert_ne!(service.delete(&id).await.status, 204);
            }
            assert_eq!(standing(2, day).await.len(), 1);
        }
    });
}
