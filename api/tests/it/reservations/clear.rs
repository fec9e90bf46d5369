//! A change erases only what its caller means to erase, also if its SDK sends unset fields as null.

use crate::support::prelude::*;

tests!(both [
    nulls_for_unset_fields_erase_nothing,
    clear_is_stored_as_nulls,
] sqlite [
    nulls_that_are_meant_or_harmless_pass,
    a_null_passes_only_in_a_listed_field,
]);

const START: &str = "2031-01-01T10:00:00Z";
const END: &str = "2031-01-01T11:00:00Z";

async fn book(case: &Case, service: &Service) -> Reply {
    let values = json!({"starts_at": START, "ends_at": END, "note": "quiet"});
    service.post(&case.key(), &changed(&case.body(), values)).await
}

fn values(reply: &Reply) -> Value {
    assert_eq!(reply.status, 200, "{reply:?}");
    ["starts_at", "ends_at", "note"].map(|name| reply.json()[name].clone()).into()
}

fn refused_fields(reply: &Reply) -> Value {
    let problem = reply.expect_problem(400, "request-invalid").json();
    problem["errors"].as_array().unwrap().iter().map(|error| error["pointer"].clone()).collect()
}

async fn nulls_for_unset_fields_erase_nothing(case: &Case) {
    let (upstream, service) = case.start_service().await;
    let (made, key) = (book(case, &service).await, case.key());
    let patch = |body: &Value| service.patch(&made.id(), &key, &made.etag(), body);
    let mut body = json!({"quantity": 2, "starts_at": null, "ends_at": null, "note": null});
    assert_eq!(refused_fields(&patch(&body).await), json!(["/starts_at", "/ends_at", "/note"]));
    body["note"] = json!("loud");
    for clear in [json!(null), json!([])] {
        body["clear"] = clear;
        assert_eq!(refused_fields(&patch(&body).await), json!(["/starts_at", "/ends_at"]));
    }
    service.reservation(&made.id()).await.expect_same_reservation(&made);
    assert_eq!(upstream.request_count(), 1);
    // The refusal has not used the key up.
    assert_eq!(values(&patch(&json!({"quantity": 2})).await), json!([START, END, "quiet"]));
}

async fn clear_is_stored_as_nulls(case: &Case) {
    let (upstream, service) = case.start_service().await;
    let (made, key) = (book(case, &service).await, case.key());
    let patch = |body: Value| service.patch(&made.id(), &key, "*", &body);
    let first = patch(json!({"clear": ["note", "starts_at", "ends_at"]})).await;
    assert_eq!(values(&first), json!([null, null, null]));
    let nulls = r#"{"ends_at":null,"note":null,"starts_at":null}"#;
    let stored = format!(
        "SELECT count(*) AS n FROM idempotency_key WHERE request = {}",
        match case.engine {
            crate::support::Engine::Sqlite => format!("CAST('{nulls}' AS BLOB)"),
            crate::support::Engine::Postgres => format!("'{nulls}'"),
        }
    );
    assert_eq!(case.database.number(&stored).await, 1);

    // A stored key replays, although its nulls would erase a value by now.
    service.patch(&made.id(), &case.key(), "*", &json!({"note": "again"})).await;
    service.kill_9();
    service.restart().await;
    patch(serde_json::from_str(nulls).unwrap()).await.expect_replay_of(&first);
    patch(json!({"clear": ["note"]})).await.expect_problem(422, "key-reused");
    assert_eq!(upstream.requests("PATCH").len(), 2);
}

async fn nulls_that_are_meant_or_harmless_pass(case: &Case) {
    let (_upstream, service) = case.start_service().await;
    let id = book(case, &service).await.id();
    for (body, expected) in [
        (json!({"starts_at": null, "ends_at": null}), json!([null, null, "quiet"])),
        (json!({"starts_at": null, "ends_at": null, "note": "loud"}), json!([null, null, "loud"])),
        (json!({"note": null}), json!([null, null, null])),
        (
            json!({"quantity": 2, "starts_at": null, "ends_at": null, "note": null}),
            json!([null, null, null]),
        ),
    ] {
        assert_eq!(values(&service.patch(&id, &case.key(), "*", &body).await), expected, "{body}");
    }
}

async fn a_null_passes_only_in_a_listed_field(case: &Case) {
    let (_upstream, service) = case.start_service().await;
    let id = book(case, &service).await.id();
    let patch = |body: Value| service.patch(&id, &case.key(), "*", &body);
    let body =
        |end: Value| json!({"starts_at": START, "ends_at": end, "note": null, "clear": ["note"]});
    assert_eq!(refused_fields(&patch(body(json!(null))).await), json!(["/ends_at"]));
    assert_eq!(
        refused_fields(&patch(json!({"note": "a", "clear": ["note"]})).await),
        json!(["/note"])
    );
    assert_eq!(values(&patch(body(json!(END))).await), json!([START, END, null]));
}
