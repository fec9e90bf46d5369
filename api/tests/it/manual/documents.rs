//! The OpenAPI document, and the page that shows it.

use crate::support::document::schema_fault;
use crate::support::prelude::*;

tests!(sqlite [
    the_served_and_the_committed_document_are_the_same,
    the_document_has_everything_that_generators_need,
    the_docs_page_loads_nothing_from_other_hosts,
    the_examples_are_real_responses,
]);

/// Callers from elsewhere need one.
async fn the_served_and_the_committed_document_are_the_same(case: &Case) {
    let (_upstream, service) = case.start_service().await;
    let served = service.get("/openapi.yaml").await;
    assert_eq!(served.status, 200);
    let printed = case.program("api").arguments(["openapi"]).run().await;
    assert_eq!(
        printed.expect_success().stdout.trim(),
        served.text().trim(),
        "`api openapi` and /openapi.yaml differ"
    );
    let committed =
        std::fs::read_to_string(concat!(env!("CARGO_MANIFEST_DIR"), "/../openapi.yaml"))
            .unwrap_or_default();
    assert!(
        committed.trim() == served.text().trim(),
        "openapi.yaml is out of date: run 'make openapi' and commit it"
    );
    let parts = committed.lines().filter(|line| !line.starts_with([' ', '#']));
    assert_eq!(
        Vec::from_iter(parts.filter_map(|line| line.split(':').next())),
        ["openapi", "info", "servers", "tags", "paths", "x-webhooks", "components"]
    );
}

async fn the_document_has_everything_that_generators_need(case: &Case) {
    let (_upstream, service) = case.start_service().await;
    let document = service.get("/openapi.json").await.json();
    assert!(document["openapi"].as_str().unwrap().starts_with("3."));
    let operations: Vec<_> = document["paths"]
        .as_object()
        .unwrap()
        .values()
        .flat_map(|path| path.as_object().unwrap().values())
        .collect();
    let mut keyed = 0;
    for operation in &operations {
        let name = operation["operationId"].as_str().expect("an operationId");
        for parameter in operation["parameters"].as_array().into_iter().flatten() {
            let header = parameter["name"].as_str().unwrap_or_default().to_lowercase();
            assert!(
                !["authorization", "accept", "content-type"].contains(&header.as_str()),
                "{name}: tools ignore a parameter for the header {header}"
            );
            // Tools would fill in such a value, and then all callers would send the same key.
            if header == "idempotency-key" {
                keyed += 1;
                for field in ["example", "examples", "default", "const", "enum"] {
                    assert!(
                        parameter[field].is_null() && parameter["schema"][field].is_null(),
                        "{name}: the key has {field}"
                    );
                }
            }
        }
        if operation["security"] != json!([]) {
            for status in ["401", "403"] {
                assert!(
                    operation["responses"][status].is_object(),
                    "{name} does not declare {status}"
                );
            }
        }
        for (status, response) in operation["responses"].as_object().unwrap() {
            assert!(
                response["description"].as_str().is_some_and(|d| !d.is_empty()),
                "{name} {status} has no description"
            );
            if status.as_str() >= "400" {
                assert!(
                    response["content"]["application/problem+json"].is_object(),
                    "{name} {status}: no problem document"
                );
            }
        }
    }
    // Strict generated clients refuse a field that a later release adds, unless the schema allows
    // it.
    for (name, schema) in document["components"]["schemas"]
        .as_object()
        .unwrap()
        .iter()
        .filter(|(_, schema)| schema["type"] == "object")
    {
        let is_request = [
            "CreateReservation",
            "EnsureReservation",
            "CreateContact",
            "ChangeReservation",
            "CancelOrder",
        ]
        .contains(&name.as_str());
        assert_eq!(schema["additionalProperties"], !is_request, "{name}");
    }
    assert_eq!(keyed, 2, "createReservation and changeReservation take a key");
    assert_eq!(document["tags"][0]["name"], "Reservations", "reservations come first");
    let required = document["components"]["schemas"]["Reservation"]["required"].as_array().unwrap();
    assert!(required.contains(&json!("booking_id")), "a member that may be null is always there");
    let cancel = &document["paths"]["/reservations/{id}"]["delete"];
    assert!(
        cancel["responses"]["422"]["headers"]["Idempotent-Replayed"].is_null(),
        "the response to a cancellation is never stored"
    );
    let create = &document["paths"]["/reservations"]["post"];
    assert_eq!(create["operationId"], "createReservation");
    for status in
        ["201", "202", "400", "401", "408", "409", "413", "415", "422", "429", "500", "502", "503"]
    {
        assert!(
            create["responses"][status].is_object(),
            "createReservation does not declare {status}"
        );
    }
    let key = create["parameters"]
        .as_array()
        .unwrap()
        .iter()
        .find(|p| p["name"] == "Idempotency-Key")
        .expect("the key is a parameter");
    assert_eq!((&key["required"], &key["schema"]["type"]), (&json!(true), &json!("string")));
    for header in ["Location", "ETag", "Idempotent-Replayed"] {
        let declared = create["responses"]["201"]["headers"].as_object().unwrap();
        assert!(
            declared.keys().any(|name| name.eq_ignore_ascii_case(header)),
            "{header} is not declared"
        );
    }
}

async fn the_docs_page_loads_nothing_from_other_hosts(case: &Case) {
    let (_upstream, service) = case.start_service().await;
    let root = service.get("/").await;
    assert!(
        (301..=308).contains(&root.status) && root.header("location").unwrap().ends_with("/docs"),
        "{root:?}"
    );
    let mut path = "/docs".to_owned();
    let mut page = service.get(&path).await;
    for _ in 0..3 {
        if let Some(next) = page.header("location") {
            path = next.to_owned();
            page = service.get(&path).await;
        }
    }
    assert_eq!(
        (page.status, page.header("content-type").unwrap().split(';').next()),
        (200, Some("text/html"))
    );
    let text = page.text();
    // A browser loads what `src` and `href` of a tag name. Addresses inside scripts do not matter.
    for tag in text
        .split('<')
        .filter(|t| ["script ", "link ", "img ", "iframe "].iter().any(|name| t.starts_with(name)))
    {
        let tag = tag.split('>').next().unwrap_or_default();
        for address in tag.split(['"', '\'']).skip(1).step_by(2) {
            assert!(
                !address.starts_with("http") && !address.starts_with("//"),
                "the page loads {address}"
            );
        }
    }
}

/// The examples are recorded responses. The service still returns the same for requests that need
/// no waiting.
async fn the_examples_are_real_responses(case: &Case) {
    let (upstream, service) = case.start_service().await;
    let document = service.get("/openapi.json").await.json();
    let mut checked = 0;
    for operations in document["paths"].as_object().unwrap().values() {
        for response in operations
            .as_object()
            .unwrap()
            .values()
            .flat_map(|operation| operation["responses"].as_object().unwrap().values())
        {
            for content in
                response["content"].as_object().into_iter().flat_map(|content| content.values())
            {
                for (name, _) in content["examples"]
                    .as_object()
                    .unwrap_or_else(|| panic!("no example: {response}"))
                {
                    let example = &document["components"]["examples"][name]["value"];
                    assert_eq!(
                        schema_fault(&document, &content["schema"], example, ""),
                        None,
                        "{name}"
                    );
                    checked += 1;
                }
            }
        }
    }
    assert!(checked > 50);
    let body = json!({
        "item_code": "ROOM-101", "quantity": 1, "reserved_by": "Hanako Yamada",
        "note": "by the window",
        "client_reference": "order-17",
        "starts_at": "2030-01-02T10:00:00+09:00", "ends_at": "2030-01-02T11:00:00+09:00",
    });
    let first = service.post("a", &body).await;
    let reservation = format!("/reservations/{}", first.id());
    let mut outdated = Vec::new();
    let booking_system_replies = async |steps: Vec<Step>| {
        let body = case.body();
        upstream.on_post(&body, [steps]);
        service.post(&case.key(), &body).await
    };
    let post = || service.request("POST", "/reservations");
    let ensure = || service.request("POST", "/reservations/ensure");
    let patch = || service.request("PATCH", &reservation).key("b").json(&json!({"quantity": 2}));
    for (name, reply) in [
        ("createReservation-201", first.clone()),
        ("getReservation-200", service.get(&reservation).await),
        ("ensureReservation-200", ensure().json(&body).await),
        ("reference-reused", ensure().json(&changed(&body, json!({"quantity": 2}))).await),
        ("refreshReservation-200", {
            upstream.on_lookup([vec![Showing(json!({"quantity": 2}))], vec![Answer]]);
            service.request("POST", &format!("{reservation}/refresh")).await
        }),
        ("key-missing", post().json(&body).await),
        ("key-malformed", post().raw_key("\"no closing quote").json(&body).await),
        (
            "request-invalid",
            post().key("c").body(r#"{"item_code":"ROOM-101","quantity":1.0}"#).await,
        ),
        ("key-reused", service.post("a", &changed(&body, json!({"quantity": 2}))).await),
        ("forbidden", service.get("/reservations").header("Host", "example.com").await),
        ("not-found", service.get("/reservations/01a23500-6027-72cd-a98e-07770609ce4f").await),
        ("if-match-missing", patch().await),
        ("version-stale", patch().header("If-Match", "\"an-old-one\"").await),
        (
            "media-type-unsupported",
            post().key("c").header("Content-Type", "text/plain").bytes("{}").await,
        ),
        ("booking-rejected", booking_system_replies(vec![Status(422)]).await),
        ("booking-system-busy", booking_system_replies(vec![Busy(429, "1")]).await),
        ("booking-system-misconfigured", booking_system_replies(vec![Status(401)]).await),
        ("body-too-large", post().key("c").body("x".repeat(70_000)).await),
        ("changeReservation-202", {
            upstream.on_change([vec![Barrier("never"), Answer]]);
            patch().header("If-Match", first.etag()).prefer("respond-async").await
        }),
    ] {
        let mut pair = [reply.json(), document["components"]["examples"][name]["value"].clone()];
        for (field, value) in pair.iter_mut().flat_map(|response| response.as_object_mut().unwrap())
        {
            if ["id", "booking_id", "created_at", "updated_at", "instance", "reservation"]
                .contains(&field.as_str())
            {
                *value = json!("differs each time");
            }
        }
        if pair[0] != pair[1] {
            outdated.push(format!("{name}: {}", reply.text()));
        }
    }
    assert!(outdated.is_empty(), "record these in examples.json again:\n{}", outdated.join("\n"));
}
