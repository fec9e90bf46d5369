//! What only OCTO has: items, start times, and holds that expire.

use super::adapters::{SYSTEMS, Supplier};
use crate::support::prelude::*;

tests!(both [
    a_change_and_a_cancellation_reach_the_supplier,
    a_supplier_may_show_a_change_in_its_own_way,
    an_expired_hold_is_replaced,
    the_supplier_may_decide_later,
    an_item_that_cannot_be_booked_is_refused_with_its_reason,
] sqlite [
    a_tour_is_booked_only_for_its_start,
    a_202_that_the_supplier_still_decides_is_not_at_risk,
    an_error_in_the_items_stops_the_start,
    a_supplier_that_is_down_does_not_stop_the_start,
    the_command_to_try_names_an_item_of_the_supplier,
]);

fn tour(starts_at: &str) -> Value {
    json!({
        "item_code": "WALKING-TOUR",
        "quantity": 2,
        "reserved_by": "hanako",
        "starts_at": starts_at,
        "note": "vegetarian"
    })
}

fn item(code: &str) -> Value {
    json!({"item_code": code, "quantity": 1, "reserved_by": "hanako"})
}

async fn a_change_and_a_cancellation_reach_the_supplier(case: &Case) {
    for system in &SYSTEMS[1..] {
        let supplier = Supplier::start(case, *system).await;
        let service = supplier.api(case).start().await;
        let first = service.post(&case.key(), &tour("2031-07-01T10:00:00+01:00")).await;
        let id = first.expect_created()["id"].as_str().unwrap().to_owned();
        let booking = async || {
            service
                .get(&format!("/bookings/{id}"))
                .via_port(supplier.gateway.port)
                .unchecked()
                .await
                .json()
        };
        let before = booking().await;
        assert_eq!(
            (&before["resellerReference"], &before["notes"]),
            (&json!(id), &json!("vegetarian"))
        );

        let change = json!({"quantity": 3, "starts_at": "2031-07-01T13:00:00Z", "note": null});
        let changed = service.patch(&id, &case.key(), &first.etag(), &change).await;
        assert_eq!((changed.status, &changed.json()["quantity"]), (200, &json!(3)), "{changed:?}");
        let after = booking().await;
        assert_eq!(
            (&after["availabilityId"], &after["notes"]),
            (&json!("2031-07-01T14:00:00+01:00"), &Value::Null)
        );
        let units = |booking: &Value| {
            booking["unitItems"]
                .as_array()
                .unwrap()
                .iter()
                .map(|u| u["uuid"].clone())
                .collect::<Vec<_>>()
        };
        assert_eq!(
            (units(&after).len(), &units(&after)[..2]),
            (3, &units(&before)[..]),
            "units that stay keep their ids"
        );

        let refused = service
            .patch(&id, &case.key(), &changed.etag(), &json!({"starts_at": "2031-07-01T12:00:00Z"}))
            .await;
        refused.expect_problem(422, "booking-rejected");
        assert!(
            refused.text().contains("does not start at 2031-07-01T13:00:00+01:00"),
            "{refused:?}"
        );

        service.delete(&id).await.expect_no_content();
        assert_eq!(booking().await["status"], "CANCELLED");
    }
}

/// One supplier removes a note only for an empty text, trims texts, and shows the opening hours of
/// a museum.
async fn a_supplier_may_show_a_change_in_its_own_way(case: &Case) {
    for system in &SYSTEMS[1..] {
        let supplier = Supplier::start(case, *system).await;
        let service = supplier.api(case).start().await;
        let visit = json!({
            "item_code": "MUSEUM",
            "quantity": 1,
            "reserved_by": "hanako",
            "starts_at": "2031-07-01T10:30:00+09:00",
            "note": "guide "
        });
        let mut latest = service.post(&case.key(), &visit).await;
        let id = latest.expect_created()["id"].as_str().unwrap().to_owned();
        for (change, note, day) in [
            (json!({"note": "wheelchair "}), json!("wheelchair"), "2031-07-01"),
            (json!({"note": null}), Value::Null, "2031-07-01"),
            (json!({"starts_at": "2031-07-01T11:00:00+09:00"}), Value::Null, "2031-07-01"),
            (json!({"starts_at": "2031-07-02T11:00:00+09:00"}), Value::Null, "2031-07-02"),
        ] {
            latest = service.patch(&id, &case.key(), &latest.etag(), &change).await;
            assert_eq!(latest.status, 200, "{system:?} {change}: {latest:?}");
            let there = service
                .get(&format!("/bookings/{id}"))
                .via_port(supplier.gateway.port)
                .unchecked()
                .await
                .json();
            assert_eq!(
                there["notes"].as_str().map(str::trim),
                note.as_str(),
                "{system:?} {change}"
            );
            assert!(
                there["availabilityId"].as_str().unwrap().starts_with(day),
                "{system:?} {change}: {there}"
            );
        }
    }
}

/// The boat tours last from 10 to 14 and from 12 to 16, and show opening hours. The day trip starts
/// at 9 and shows `allDay`.
async fn a_tour_is_booked_only_for_its_start(case: &Case) {
    let supplier = Supplier::start(case, SYSTEMS[1]).await;
    let service = supplier.api(case).start().await;
    let at = |time: &str| format!("2031-07-01T{time}:00+01:00");
    let book = async |code, time| {
        service.settle(&case.key(), &changed(&item(code), json!({"starts_at": at(time)}))).await
    };
    for code in ["BOAT-TOUR", "DAY-TRIP"] {
        let refused = book(code, "13:30").await;
        refused.expect_problem(422, "booking-rejected");
        assert!(refused.text().contains("does not start at"), "{refused:?}");
    }
    book("DAY-TRIP", "09:00").await.expect_created();

    let id = book("BOAT-TOUR", "10:00").await.expect_reserved().id();
    let there = |method| {
        service
            .request(method, &format!("/bookings/{id}"))
            .via_port(supplier.gateway.port)
            .unchecked()
    };
    let noon = json!({"starts_at": at("12:00")});
    assert_eq!(service.patch(&id, &case.key(), "*", &noon).until_final().await.status, 200);
    assert_eq!(there("GET").await.json()["availabilityId"], at("12:00"));

    there("PATCH").json(&json!({"availabilityId": at("10:00")})).await;
    let follow = format!("/reservations/{id}/refresh?follow=changes");
    let refreshed = service.request("POST", &follow).await.json();
    assert_eq!(
        (&refreshed["differences"], &refreshed["reservation"]["starts_at"]),
        (&json!(["starts_at"]), &json!("2031-07-01T09:00:00Z"))
    );
}

async fn an_expired_hold_is_replaced(case: &Case) {
    for system in &SYSTEMS[1..] {
        let supplier = Supplier::start(case, *system).await;
        let service = supplier.api(case).start().await;
        let reply = service.settle(&case.key(), &item("EXPIRED")).await;
        let id = reply.id();
        assert_eq!(reply.status, 201, "{reply:?}");
        let holds = service
            .get(&format!("/bookings?resellerReference={id}"))
            .via_port(supplier.gateway.port)
            .unchecked()
            .await
            .json();
        let statuses: Vec<_> = holds
            .as_array()
            .unwrap()
            .iter()
            .map(|hold| (hold["uuid"] == json!(id), hold["status"].clone()))
            .collect();
        let revives = statuses == [(true, json!("CONFIRMED"))];
        assert!(
            revives || statuses == [(false, json!("CONFIRMED")), (true, json!("EXPIRED"))],
            "{statuses:?}"
        );
        // The booking is found again under its new uuid.
        service.delete(&id).await.expect_no_content();
        assert_eq!(supplier.guests(&service).await["hanako"], (0, 0));
    }
}

async fn the_supplier_may_decide_later(case: &Case) {
    let supplier = Supplier::start(case, SYSTEMS[1]).await;
    let service = supplier.api(case).set("ANSWER_WITHIN", "1s").start().await;
    let (key, body) = (case.key(), item("REJECTED"));
    service.post(&key, &body).await.expect_problem(503, "outcome-pending");
    let reply = service.settle(&key, &body).await;
    reply.expect_problem(422, "booking-rejected");
    assert_eq!(supplier.guests(&service).await["hanako"], (0, 0));
}

async fn a_202_that_the_supplier_still_decides_is_not_at_risk(case: &Case) {
    let supplier = Supplier::start(case, SYSTEMS[1]).await;
    let service = supplier.api(case).set("ANSWER_WITHIN", "1s").start().await;
    let key = case.key();
    assert_eq!(service.post(&key, &item("PENDING")).prefer("respond-async").await.status, 202);
    // As after one failed call.
    case.database.execute("UPDATE idempotency_key SET unsent_failed_at_ms = created_at_ms").await;
    let failed = "SELECT count(unsent_failed_at_ms) AS n FROM idempotency_key";
    let is_forgotten = async || (case.database.number(failed).await == 0).then_some(());
    eventually("the failure is forgotten", is_forgotten).await;
}

async fn an_item_that_cannot_be_booked_is_refused_with_its_reason(case: &Case) {
    let supplier = Supplier::start(case, SYSTEMS[1]).await;
    let service = supplier.api(case).start().await;
    let mut crowd = tour("2031-07-01T10:00:00+01:00");
    crowd["quantity"] = json!(21);
    for (body, reason) in [
        (item("WALKING-TOUR"), "needs `starts_at`"),
        (item("NO-SUCH-ITEM"), "no item `NO-SUCH-ITEM`"),
        (tour("2031-07-01T10:30:00+01:00"), "does not start at 2031-07-01T10:30:00+01:00"),
        (crowd, "Only 20 are left"),
        (item("SOLD-OUT"), r#""reason":"sold_out","reason_text":"There is no availability left"}"#),
    ] {
        let key = case.key();
        let refused = service.post(&key, &body).await;
        refused.expect_problem(422, "booking-rejected");
        assert!(refused.text().contains(reason), "{reason}: {refused:?}");
        service.post(&key, &body).await.expect_replay_of(&refused);
    }
}

async fn an_error_in_the_items_stops_the_start(case: &Case) {
    let supplier = Supplier::start(case, SYSTEMS[1]).await;
    let file = case.folder().join("items.toml");
    let good = "[items.A]\nproduct = \"room-101\"\noption = \"DEFAULT\"\nunit = \"person\"\n";
    for (text, error) in [
        (good.replace("unit = \"person\"\n", ""), "line 1: missing field `unit`"),
        (good.replace("room-101", "room-102"), "items.A: the supplier has no product \"room-102\""),
        (good.replace("person", "dog"), "items.A: the option has no unit \"dog\""),
    ] {
        std::fs::write(&file, text).unwrap();
        let ended = supplier.api(case).set("OCTO_ITEMS", file.display()).run().await;
        assert_eq!(ended.status, Some(1), "{ended:?}");
        assert!(
            ended.stderr.trim_end().lines().count() == 1 && ended.stderr.contains(error),
            "{error}: {ended:?}"
        );
        let checked = supplier
            .api(case)
            .set("OCTO_ITEMS", file.display())
            .arguments(["octo", "check"])
            .run()
            .await;
        assert!(checked.status == Some(1) && checked.stderr.contains(error), "{checked:?}");
    }
    std::fs::write(&file, good).unwrap();
    let checked = supplier
        .api(case)
        .set("OCTO_ITEMS", file.display())
        .arguments(["octo", "check"])
        .run()
        .await;
    assert_eq!(
        (checked.status, checked.stdout.as_str()),
        (Some(0), "OK: Sandbox lists every item in OCTO_ITEMS; no booking was tried\n"),
        "{checked:?}"
    );
    let ended = supplier.api(case).unset("OCTO_ITEMS").run().await;
    assert!(ended.status == Some(1) && ended.stderr.contains("OCTO_ITEMS is not set"), "{ended:?}");
}

async fn a_supplier_that_is_down_does_not_stop_the_start(case: &Case) {
    let supplier = Supplier::start(case, SYSTEMS[1]).await;
    let port = free_port();
    let service =
        supplier.api(case).set("BOOKING_URL", format!("http://127.0.0.1:{port}")).start().await;
    let key = case.key();
    service.post(&key, &item("ROOM-101")).await.expect_problem(503, "booking-system-unavailable");
    assert_eq!(service.key_state(&key).await, None, "the key is free");
    let _supplier = Supplier::start_on(port, case, SYSTEMS[1]).await;
    assert_eq!(service.settle(&key, &item("ROOM-101")).await.status, 201);
}

async fn the_command_to_try_names_an_item_of_the_supplier(case: &Case) {
    let supplier = Supplier::start(case, SYSTEMS[1]).await;
    let items = case.folder().join("items.toml");
    std::fs::write(
        &items,
        "[items.\"Guide's tour\"]\nproduct = \"room-101\"\noption = \"DEFAULT\"\nunit = \
         \"person\"\n",
    )
    .unwrap();
    let service = supplier.api(case).set("OCTO_ITEMS", items.display()).start().await;
    service.terminate();
    let command = service
        .output()
        .lines()
        .find_map(|line| line.strip_prefix("Try "))
        .expect("a command")
        .to_owned();
    assert!(command.contains(r#"{"item_code":"Guide'\''s tour","#), "{command}");
}
