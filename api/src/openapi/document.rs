//! The OpenAPI document. poem-openapi generates it, and this module corrects what the generator
//! cannot express.

use std::sync::LazyLock;

use poem::endpoint::make_sync;
use poem::http::header;
use poem::{Endpoint, Response};
use poem_openapi::{ContactObject, LicenseObject, OpenApiService};
use serde_json::{Value, json};

use crate::keys::KeysApi;
use crate::reservations::ReservationsApi;

pub(crate) type Operations = (ReservationsApi, KeysApi);

pub(crate) fn service() -> OpenApiService<Operations, ()> {
    OpenApiService::new((ReservationsApi, KeysApi), "Reservation API", env!("CARGO_PKG_VERSION"))
        .description(
            "Reservations that can be retried safely. To create or change one, send an \
             `Idempotency-Key`. Create one key for each operation that you intend, before \
             its first attempt. Send the same request with the same key until you get a final \
             response. The operation is carried out once, and every retry gets the same bytes.\n\n\
             If you have order numbers, `POST /reservations/ensure` is simpler: it books \
             each `client_reference` once, with no time limit, and needs no key.\n\n\
             Errors are `application/problem+json` (RFC 9457). Their `retry` field says what \
             to do:\n\n- `same_key`: wait for the seconds in `Retry-After`, then send the \
             same request again.\n- `corrected`: correct the request, and keep its key. An earlier attempt may have taken effect.\n\
             - `new_key`: this key belongs to an earlier request, which may have taken effect. Read the key first: a new key on a `POST` can book twice.\n- `never`: the response is final.\n\
             - `ask`: the outcome is unknown. Ask again with this key, and do not create a new \
             one.\n\nTimes in responses are RFC 3339 in UTC. They have a fraction of a second \
             only if it is not zero, so one response may have both `15:00:00Z` and \
             `20:02:13.667Z`.\n\nEvery response has a `Request-Id`. Quote it when you report \
             a problem.",
        )
        .contact(ContactObject::new().name("The maintainers of the Reservation API"))
        .license(LicenseObject::new("MIT").url("https://opensource.org/license/mit"))
}

/// Returns the document that `/openapi.json`, `/openapi.yaml` and Swagger UI show.
pub(crate) fn document() -> Value {
    // The generator's JSON always parses. An empty document would fail every test of it.
    let mut document: Value = serde_json::from_str(&service().spec()).unwrap_or_default();
    // The URL is relative to the document, so it is right behind any proxy and under any sub-path.
    document["servers"] =
        json!([{"url": ".", "description": "The server that this document was loaded from"}]);
    // The tag "Reservations" comes first; the generator sorts by name.
    if let Some(tags) = document["tags"].as_array_mut() {
        tags.sort_by_key(|tag| tag["name"] != "Reservations");
    }
    correct_schemas(&mut document["components"]["schemas"]);
    add_ensure_schema(&mut document);
    // An explicit empty list says that this operation needs no token on purpose.
    document["paths"]["/idempotency-policy"]["get"]["security"] = json!([]);
    super::responses::add_to(&mut document);
    super::events::add_to(&mut document);
    allow_new_fields(&mut document["components"]["schemas"]);
    add_links(&mut document["paths"]);
    fix_generator_quirks(&mut document);
    super::examples::add_to(&mut document);
    document
}

fn correct_schemas(schemas: &mut Value) {
    for schema in ["CreateReservation", "CreateContact", "ChangeReservation", "CancelOrder"] {
        // The bodies have `deny_unknown_fields`, which the generator does not show.
        schemas[schema]["additionalProperties"] = json!(false);
    }
    // `nullable` is valid only beside a `type`, which the generator leaves to the schema that it
    // refers to.
    schemas["CreateReservation"]["properties"]["contact"]["type"] = json!("object");
    schemas["ChangeReservation"]["minProperties"] = json!(1);
    schemas["ChangeReservation"]["properties"]["clear"]["items"]["enum"] =
        json!(crate::reservations::fields::CLEARABLE);
    // A field that may be null is always there, but the generator leaves it out of `required`.
    for schema in ["Reservation", "ReservationList", "IdempotencyKey"] {
        let schema = &mut schemas[schema];
        let required = schema["required"].as_array().cloned().unwrap_or_default();
        let fields = schema["properties"].as_object().into_iter().flatten();
        let present = fields
            .filter(|(name, field)| field["nullable"] == true || required.contains(&json!(name)));
        schema["required"] = present.map(|(name, _)| name.clone()).collect();
    }
}

/// The body of `ensure` is that of a creation with one more required field. It is derived, so that
/// a new field is described once.
fn add_ensure_schema(document: &mut Value) {
    let schemas = &mut document["components"]["schemas"];
    let mut order = schemas["CreateReservation"].clone();
    order["title"] = json!("EnsureReservation");
    // The example of a creation would use this order up.
    order["example"]["client_reference"] = json!("order-18");
    order["description"] = json!(
        "The reservation of an order. An optional field may be absent or null; both mean the same."
    );
    order["required"] = order["required"]
        .as_array()
        .into_iter()
        .flatten()
        .cloned()
        .chain([json!("client_reference")])
        .collect();
    if let Some(reference) = order["properties"]["client_reference"].as_object_mut() {
        reference.remove("nullable");
        reference["description"] = json!(
            "Permanently identifies the order within your account; \
             1 to 255 Unicode characters without control characters. It is compared exactly: \
             `0017` and `17` are different orders. Only a UUID is the same in small letters and in \
             capitals."
        );
    }
    schemas["EnsureReservation"] = order;
    let content =
        document["paths"]["/reservations/ensure"]["post"]["requestBody"]["content"].as_object_mut();
    for body in content.into_iter().flat_map(|content| content.values_mut()) {
        body["schema"]["$ref"] = json!("#/components/schemas/EnsureReservation");
    }
}

/// A later release may add fields to a response. OpenAPI allows that by default, but some generated
/// clients refuse them unless the schema says so.
fn allow_new_fields(schemas: &mut Value) {
    let objects = schemas.as_object_mut().into_iter().flat_map(|schemas| schemas.values_mut());
    for schema in objects
        .filter(|schema| schema["type"] == "object" && schema["additionalProperties"].is_null())
    {
        schema["additionalProperties"] = json!(true);
    }
}

/// Each reservation in a response links to the operations that take its id.
fn add_links(paths: &mut Value) {
    let by_id = |operation: &str| {
        json!({
            "operationId": operation, "parameters": {"id": "$response.body#/id"}
        })
    };
    let links = json!({
        "read": by_id("getReservation"),
        "change": by_id("changeReservation"),
        "cancel": by_id("cancelReservation"),
    });
    for (path, method, status) in [
        ("/reservations", "post", "201"),
        ("/reservations", "post", "202"),
        ("/reservations/ensure", "post", "200"),
        ("/reservations/ensure", "post", "201"),
        ("/reservations/ensure", "post", "202"),
        ("/reservations/{id}", "patch", "200"),
        ("/reservations/{id}", "patch", "202"),
        ("/reservations/{id}", "get", "200"),
    ] {
        paths[path][method]["responses"][status]["links"] = links.clone();
    }
}

/// Removes fields that say nothing, and corrects two quirks of the generator that some client
/// generators reject.
pub(super) fn fix_generator_quirks(value: &mut Value) {
    match value {
        Value::Object(fields) => {
            if fields.get("deprecated") == Some(&json!(false)) {
                fields.remove("deprecated");
            }
            if fields.contains_key("in") {
                fields.remove("explode");
            }
            // `allOf: [reference, description]` looks like two types. The description also appears
            // beside `allOf`.
            if let Some(Value::Array(parts)) = fields.get_mut("allOf") {
                parts.retain(|part| part.get("$ref").is_some());
            }
            fields.values_mut().for_each(fix_generator_quirks);
        }
        Value::Array(items) => items.iter_mut().for_each(fix_generator_quirks),
        // Limits of integers are generated as `1.0`.
        Value::Number(number) => {
            if let Some(whole) = number.as_f64().filter(|number| number.fract() == 0.0) {
                *number = (whole as i64).into();
            }
        }
        Value::Null | Value::Bool(_) | Value::String(_) => {}
    }
}

/// Returns the text of `openapi.yaml`.
pub fn yaml() -> String {
    format!(
        "# Generated by `make openapi`; do not edit.\n{}",
        crate::openapi::yaml::from_json(&document())
    )
}

/// The first request for a document creates it, so that the start does not wait for it.
pub(crate) fn endpoint(
    content_type: &'static str,
    create: fn() -> String,
) -> impl Endpoint<Output = Response> {
    let text = LazyLock::new(create);
    make_sync(move |_| {
        Response::builder()
            .content_type(content_type)
            .header(header::CACHE_CONTROL, "no-cache")
            .body(text.clone())
    })
}
