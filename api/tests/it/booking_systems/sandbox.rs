//! The sandbox booking system. It misbehaves on demand, and every key still ends with the right
//! result.

use crate::support::prelude::*;

tests!(both [
    every_faulty_item_ends_with_the_right_result,
    a_database_that_was_used_with_a_booking_url_refuses_the_sandbox,
    real_bookings_of_an_earlier_release_refuse_the_sandbox,
    a_database_of_the_sandboxes_keeps_them,
] sqlite [
    a_separate_sandbox_serves_another_process,
    sandbox_bookings_survive_a_restart,
    the_largest_reservation_is_booked_changed_and_cancelled,
    a_sandbox_file_that_cannot_be_written_stops_the_start,
]);

pub(crate) async fn start_with_sandbox(case: &Case) -> Service {
    let setup = case.program("api").set("SANDBOX_LISTEN", format!("127.0.0.1:{}", free_port()));
    setup.set("BOOKING_TIMEOUT", "2s").set("ABSENT_AFTER", "1s").start().await
}

fn item(code: &str) -> Value {
    json!({"item_code": code, "quantity": 1, "reserved_by": "hanako"})
}

async fn every_faulty_item_ends_with_the_right_result(case: &Case) {
    let service = start_with_sandbox(case).await;
    service.post(&case.key(), &case.body()).await.expect_created();
    let faulty =
        ["TIMEOUT", "DROP", "ERROR", "GARBAGE", "SLOW-1"].map(|code| (case.key(), item(code)));
    let replies =
        together(faulty.iter().map(|(key, body)| Box::pin(service.settle(key, body)))).await;
    for ((key, body), reply) in faulty.iter().zip(&replies) {
        assert_eq!(
            (reply.status, &reply.json()["status"]),
            (201, &json!("confirmed")),
            "{body}: {reply:?}"
        );
        service.post(key, body).await.expect_replay_of(reply);
    }
    let key = case.key();
    let refused = service.post(&key, &item("SOLD-OUT")).await;
    refused.expect_problem(422, "booking-rejected");
    assert!(
        refused.text().ends_with(
            r#""retry":"never","reason":"sold_out","reason_text":"The item is sold out."}"#
        ),
        "{refused:?}"
    );
    service.post(&key, &item("SOLD-OUT")).await.expect_replay_of(&refused);
    let key = case.key();
    service.post(&key, &item("BUSY")).await.expect_problem(503, "booking-system-busy");
    assert_eq!(service.key_state(&key).await, None);
    let first = service.post(&case.key(), &case.body()).await;
    let changed =
        service.patch(&first.id(), &case.key(), &first.etag(), &json!({"quantity": 2})).await;
    assert_eq!(changed.status, 200, "{changed:?}");
    service.delete(&first.id()).await.expect_no_content();
}

async fn a_separate_sandbox_serves_another_process(case: &Case) {
    let port = free_port();
    let address = format!("127.0.0.1:{port}");
    let _sandbox =
        case.program("api").set("SANDBOX_LISTEN", &address).arguments(["sandbox"]).spawn();
    let service = case.program("api").set("BOOKING_URL", format!("http://{address}")).start().await;
    let (key, body) = (case.key(), case.body());
    let reply = service.settle(&key, &body).await;
    assert_eq!(reply.status, 201, "{reply:?}");
    // A web page cannot reach the sandbox under another host name (DNS rebinding).
    let bookings = service.get("/bookings").via_port(port).unchecked();
    assert_eq!(bookings.clone().await.status, 200);
    assert_eq!(bookings.header("Host", "attacker.example").await.status, 403);
}

async fn the_largest_reservation_is_booked_changed_and_cancelled(case: &Case) {
    // JSON escapes this character with six bytes, and none needs more.
    let longest = |length| "\u{1}".repeat(length);
    let name = |number| format!("{number:02}{}", "😀".repeat(38));
    let metadata = Value::from_iter((0..50).map(|number| (name(number), longest(500))));
    for (protocol, quantity) in [("http", i32::MAX), ("octo", 1000)] {
        let setup = case.program("api").set("SANDBOX_LISTEN", format!("127.0.0.1:{}", free_port()));
        let database = format!("sqlite://{}/{protocol}.db?mode=rwc", case.folder().display());
        let setup = setup.set("DATABASE_URL", database).set("BOOKING_PROTOCOL", protocol);
        let service = setup.set("BODY_LIMIT", "1MiB").start().await;
        let body = json!({
            "item_code": "ROOM-101", "quantity": quantity - 1, "reserved_by": "😀".repeat(128),
            "note": longest(1000), "client_reference": "😀".repeat(255), "metadata": metadata
        });
        let booked = service.post(&case.key(), &body).unchecked().await;
        assert_eq!(booked.status, 201, "{protocol}: {}", booked.json()["detail"]);
        let change = json!({"quantity": quantity, "note": "😀".repeat(1000)});
        let changed = service.patch(&booked.id(), &case.key(), "*", &change).unchecked().await;
        assert_eq!(changed.status, 200, "{protocol}: {}", changed.json()["detail"]);
        service.delete(&booked.id()).unchecked().await.expect_no_content();
    }
}

async fn sandbox_bookings_survive_a_restart(case: &Case) {
    let service = start_with_sandbox(case).await;
    let (key, body) = (case.key(), item("TIMEOUT"));
    let _connection = service.post(&key, &body).send().await.unwrap();
    let file = case.folder().join("reservations.sandbox.jsonl");
    let saved = eventually("the sandbox has booked", async || {
        std::fs::read_to_string(&file).ok().filter(|text| text.ends_with('\n'))
    })
    .await;
    service.kill_9();
    case.expire_leases().await;
    service.restart().await;
    let reply = service.settle(&key, &body).await;
    assert_eq!((reply.status, &reply.json()["status"]), (201, &json!("confirmed")), "{reply:?}");
    assert!(saved.contains(reply.json()["booking_id"].as_str().unwrap()), "{saved}: {reply:?}");
    assert_eq!(std::fs::read_to_string(&file).unwrap(), saved, "it has booked again");
}

async fn a_sandbox_file_that_cannot_be_written_stops_the_start(case: &Case) {
    for (protocol, file) in
        [("http", "reservations.sandbox.jsonl"), ("octo", "reservations.octo.jsonl")]
    {
        std::fs::create_dir(case.folder().join(file)).unwrap();
        let ended = case.program("api").set("BOOKING_PROTOCOL", protocol).run().await;
        let message = &ended.expect_refusal().stderr;
        assert!(
            message.contains("the sandbox cannot use its file") && message.contains(file),
            "{ended:?}"
        );
    }
}

async fn a_database_that_was_used_with_a_booking_url_refuses_the_sandbox(case: &Case) {
    let (upstream, service) = case.start_service().await;
    service.kill_9();
    for program in ["api", "jobs"] {
        let ended = case
            .program(program)
            .set("SANDBOX_LISTEN", format!("127.0.0.1:{}", free_port()))
            .run()
            .await;
        let message = &ended.expect_refusal().stderr;
        assert!(
            message.contains("BOOKING_URL is not set") && message.contains(&upstream.url()),
            "{ended:?}"
        );
        assert_eq!(message.contains("send it no real orders"), program == "api", "{ended:?}");
    }
    a_separate_sandbox_serves_another_process(case).await;
}

async fn real_bookings_of_an_earlier_release_refuse_the_sandbox(case: &Case) {
    let (_upstream, service) = case.start_service().await;
    let id = service.settle(&case.key(), &case.body()).await.id();
    service.kill_9();
    case.database.execute("DELETE FROM booking_system").await;
    for booking_id in ["48151", "BK-2026-12-0001"] {
        case.database.execute(&format!("UPDATE reservation SET booking_id = '{booking_id}'")).await;
        let ended = case
            .program("api")
            .set("SANDBOX_LISTEN", format!("127.0.0.1:{}", free_port()))
            .run()
            .await;
        assert!(ended.expect_refusal().stderr.contains(&id), "{ended:?}");
    }
}

/// `jobs` reaches the built-in sandbox by a `BOOKING_URL`, which must not count.
async fn a_database_of_the_sandboxes_keeps_them(case: &Case) {
    for (protocol, item_code) in [("http", "ROOM-101"), ("octo", "ROOM-101"), ("http", "ROOM-102")]
    {
        let address = format!("127.0.0.1:{}", free_port());
        let service = case
            .program("api")
            .set("SANDBOX_LISTEN", &address)
            .set("BOOKING_PROTOCOL", protocol)
            .start()
            .await;
        service.settle(&case.key(), &item(item_code)).await.expect_reserved();
        let jobs = case.program("jobs").set("BOOKING_URL", format!("http://{address}"));
        // A job with another protocol than the server's calls no booking system.
        let run = jobs.arguments(["--once"]).run().await;
        assert_eq!(run.status == Some(0), protocol == "http", "{run:?}");
    }
}
