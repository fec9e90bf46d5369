//! A reservation that is not booked says why, if the service knows it.

use crate::support::prelude::*;

tests!(both [
    a_rejected_reservation_says_why,
    only_a_request_that_missed_its_deadline_says_so,
    an_order_that_another_request_has_booked_has_missed_no_deadline,
    a_cancellation_after_the_deadline_keeps_the_reason,
] sqlite [
    the_document_explains_each_status_and_leaves_the_reasons_open,
]);

async fn why(service: &Service, id: &str) -> Value {
    let mut shown = service.reservation(id).await.json();
    let fields = shown.as_object_mut().unwrap();
    fields.retain(|name, _| ["status", "reason", "reason_text"].contains(&&**name));
    shown
}

async fn a_rejected_reservation_says_why(case: &Case) {
    let (upstream, service) = case.start_without_scheduler().await;
    let said = r#"{"code":"sold_out","message":"No room"}"#;
    for (step, expected) in [
        (
            Raw(409, "application/json", &[], said.into()),
            json!({"status": "rejected", "reason": "sold_out", "reason_text": "No room"}),
        ),
        (Raw(409, "application/json", &[], "{}".into()), json!({"status": "rejected"})),
        (Status(401), json!({"status": "rejected", "reason": "cancelled"})),
    ] {
        let (key, body) = (case.key(), case.body());
        upstream.on_post(&body, [vec![step]]);
        let id = service.post(&key, &body).prefer("respond-async").await.id();
        case.wait_for_workers().await;
        service.delete(&id).await.expect_no_content();
        assert_eq!(why(&service, &id).await, expected);

        // SDKs read the `reason` of a problem as a closed set.
        let stored = service.post(&key, &body).await;
        assert_ne!(stored.expect_problem(422, "booking-rejected").json()["reason"], "cancelled");
        let erase = ["person", "erase", "--reservation", &id, "--reason", "asked"];
        case.jobs(&upstream).arguments(erase).run().await.expect_success();
        assert_eq!(why(&service, &id).await, json!({"status": "rejected"}));
    }
}

async fn only_a_request_that_missed_its_deadline_says_so(case: &Case) {
    let (upstream, service) = case.start_without_scheduler().await;
    let (key, body) = (case.key(), case.body());
    upstream.on_post(&body, [vec![Status(401)]]);
    let id = service.post(&key, &body).prefer("respond-async, retry-for=3600").await.id();
    case.wait_for_workers().await;
    let update = async |values: &str| {
        case.database.execute(&format!("UPDATE idempotency_key SET {values}")).await;
    };
    let older = |ms: i64| {
        let columns = ["created_at_ms", "accepted_at_ms", "retry_until_ms"];
        columns.map(|column| format!("{column} = {column} - ({ms})")).join(", ")
    };
    update(&older(7_200_000)).await;
    assert_eq!(why(&service, &id).await, json!({"status": "pending"}));
    case.expire_leases().await;
    case.jobs(&upstream).arguments(["--once", "--job", "release"]).run().await;
    assert_eq!(why(&service, &id).await, json!({"status": "released", "reason": "deadline"}));

    // It was released before its deadline, or by an operator.
    update(&older(-7_200_000)).await;
    assert_eq!(why(&service, &id).await, json!({"status": "released"}));
    update(&format!("{}, unsent_cause = NULL", older(7_200_000))).await;
    assert_eq!(why(&service, &id).await, json!({"status": "released"}));

    upstream.on_post(&body, []);
    service.post(&key, &body).await.expect_created();
    assert_eq!(why(&service, &id).await, json!({"status": "confirmed"}));
}

async fn an_order_that_another_request_has_booked_has_missed_no_deadline(case: &Case) {
    let (upstream, service) = case.start_without_scheduler().await;
    let body = changed(&case.body(), json!({"client_reference": "order-1"}));
    upstream.on_post(&body, [vec![Status(401)], vec![Answer]]);
    let ensure = service.request("POST", "/reservations/ensure").json(&body);
    let id = ensure.prefer("respond-async, retry-for=3600").await.id();
    case.wait_for_workers().await;
    service.post(&case.key(), &body).await.expect_created();
    case.expire_leases().await;
    case.jobs(&upstream).arguments(["--once", "--job", "release"]).run().await.expect_success();
    let later = "UPDATE idempotency_key SET created_at_ms = created_at_ms - 7200000, \
         accepted_at_ms = accepted_at_ms - 7200000, retry_until_ms = retry_until_ms - 7200000";
    case.database.execute(later).await;
    // Had the other request come after the deadline, this one would have missed it.
    assert_eq!(why(&service, &id).await, json!({"status": "released", "reason": "deadline"}));
    case.database.execute("UPDATE reservation SET created_at_ms = created_at_ms - 7200000").await;
    assert_eq!(why(&service, &id).await, json!({"status": "released"}));
}

async fn a_cancellation_after_the_deadline_keeps_the_reason(case: &Case) {
    let (upstream, service) = case.start_without_scheduler().await;
    let order = json!({"client_reference": "order-1"});
    let body = changed(&case.body(), order.clone());
    upstream.on_post(&body, [vec![Status(401)]]);
    let id = service.post(&case.key(), &body).prefer("respond-async, retry-for=3600").await.id();
    case.wait_for_workers().await;
    let later = "UPDATE idempotency_key SET created_at_ms = created_at_ms - 7200000, \
         accepted_at_ms = accepted_at_ms - 7200000, retry_until_ms = retry_until_ms - 7200000";
    case.database.execute(later).await;
    case.expire_leases().await;
    case.jobs(&upstream).arguments(["--once", "--job", "release"]).run().await;
    service.request("POST", "/reservations/cancel").json(&order).await.expect_no_content();
    assert_eq!(why(&service, &id).await, json!({"status": "released", "reason": "deadline"}));
    case.database.execute("UPDATE closed_order SET closed_at_ms = closed_at_ms - 7200000").await;
    assert_eq!(why(&service, &id).await, json!({"status": "released"}));
}

async fn the_document_explains_each_status_and_leaves_the_reasons_open(case: &Case) {
    let (_upstream, service) = case.start_without_scheduler().await;
    let schemas = &service.get("/openapi.json").unchecked().await.json()["components"]["schemas"];
    let statuses = &schemas["ReservationStatus"];
    for status in statuses["enum"].as_array().unwrap() {
        let line = format!("- `{}`: ", status.as_str().unwrap());
        assert!(statuses["description"].as_str().unwrap().contains(&line), "{status}");
    }
    let reason = &schemas["Reservation"]["properties"]["reason"];
    assert!(reason["type"] == "string" && reason["enum"].is_null(), "{reason}");
    assert!(!schemas["Reservation"]["required"].as_array().unwrap().contains(&json!("reason")));
}
