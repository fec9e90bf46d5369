//! `GET /reservations/{id}/booking`

use std::sync::Arc;

use crate::booking_systems::adapters::{SYSTEMS, Supplier};
use crate::support::prelude::*;

tests!(both [
    each_sandbox_shows_tickets_until_the_cancellation,
] sqlite [
    a_ticket_is_neither_stored_nor_logged,
    no_clear_answer_is_an_error,
    only_a_confirmed_reservation_is_asked_about,
]);

async fn booking(service: &Service, id: &str) -> Reply {
    service.get(&format!("/reservations/{id}/booking")).await
}

/// A response to a lookup: the booking of this reservation, with some other fields.
fn showing(created: &Reply, fields: Value) -> Vec<Step> {
    let booking = json!({"booking_id": created.json()["booking_id"], "reference": created.id()});
    vec![Packed("identity", Arc::new(changed(&booking, fields).to_string().into_bytes()))]
}

async fn each_sandbox_shows_tickets_until_the_cancellation(case: &Case) {
    for system in SYSTEMS {
        let supplier = Supplier::start(case, system).await;
        let service = supplier.api(case).start().await;
        let body = json!({"item_code": "ROOM-101", "quantity": 2, "reserved_by": "hanako"});
        let created = service.post(&case.key(), &body).await;
        let (id, booking_id) = (created.id(), created.json()["booking_id"].clone());
        let shown = booking(&service, &id).await.json();
        assert_eq!(
            (&shown["booking_id"], &shown["status"], &shown["quantity"]),
            (&booking_id, &json!("confirmed"), &json!(2)),
            "{system:?}: {shown}"
        );
        assert_eq!(shown["details"]["tickets"].as_array().unwrap().len(), 2, "{shown}");

        service.delete(&id).await.expect_no_content();
        let shown = booking(&service, &id).await.json();
        assert_eq!((&shown["status"], shown.get("details")), (&json!("cancelled"), None));
    }
}

async fn a_ticket_is_neither_stored_nor_logged(case: &Case) {
    let upstream = case.upstream().await;
    let service = case.api(&upstream).start().await;
    let created = service.post(&case.key(), &case.body()).await;
    let details = json!({"url": "https://tickets.example/s3cr3t-c0de"});
    let fields =
        json!({"quantity": "3", "starts_at": "2031-07-01T19:00:00+09:00", "details": details});
    upstream.on_lookup([showing(&created, fields), showing(&created, json!({})), vec![Answer]]);
    let reply = booking(&service, &created.id()).await;
    let booking_id = &created.json()["booking_id"];
    let expected = json!({
        "booking_id": booking_id, "status": "confirmed", "quantity": 3,
        "starts_at": "2031-07-01T10:00:00Z", "details": details,
    });
    assert_eq!((reply.json(), reply.header("cache-control")), (expected, Some("no-store")));
    let again = booking(&service, &created.id()).await;
    assert_eq!(again.json(), json!({"booking_id": booking_id, "status": "confirmed"}));

    service.terminate();
    service.wait_for_exit().await;
    let rows = case.database.rows_of(&case.database.columns().await).await;
    assert!(!format!("{rows:?} {}", service.log()).contains("s3cr3t"));
}

async fn no_clear_answer_is_an_error(case: &Case) {
    let upstream = case.upstream().await;
    let service = case.api(&upstream).start().await;
    let created = service.post(&case.key(), &case.body()).await;
    let huge = json!({"details": {"pdf": "x".repeat(300_000)}});
    let theirs = json!({"reference": "theirs", "details": {"code": "of another guest"}});
    for (script, status, code) in [
        (vec![Status(500)], 503, "booking-system-unavailable"),
        (showing(&created, theirs), 503, "booking-system-unavailable"),
        (vec![Status(401)], 502, "booking-system-misconfigured"),
        (vec![Absent(404)], 502, "booking-system-misconfigured"),
        (showing(&created, huge), 502, "booking-system-misconfigured"),
        (vec![Busy(429, "1")], 503, "booking-system-busy"),
    ] {
        upstream.on_lookup([script]);
        booking(&service, &created.id()).await.expect_problem(status, code);
    }
}

async fn only_a_confirmed_reservation_is_asked_about(case: &Case) {
    let upstream = case.upstream().await;
    let service = case.api(&upstream).start().await;
    booking(&service, &uuid::Uuid::now_v7().to_string()).await.expect_problem(404, "not-found");
    let (key, body) = (case.key(), case.body());
    upstream.on_post(&body, [vec![Barrier("refuse"), Status(422)]]);
    let id = service.post(&key, &body).prefer("respond-async").await.id();
    booking(&service, &id).await.expect_problem(409, "reservation-busy");
    upstream.open_barrier("refuse");
    service.wait_for_state(&key, "completed").await;
    booking(&service, &id).await.expect_problem(422, "booking-rejected");
}
