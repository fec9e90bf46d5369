//! Completes the document of the operator API: which members may be null, and the problems of each
//! operation.

use serde_json::{Value, json};

use super::document::tidy;
use super::operations;
use super::responses;

#[must_use]
pub fn complete(mut document: Value) -> Value {
    let schemas = &mut document["components"]["schemas"];
    for schema in schemas.as_object_mut().into_iter().flat_map(|schemas| schemas.values_mut()) {
        allow_null(schema);
    }
    responses::add_problem(schemas);
    schemas["Problem"]["properties"]["cause"] = json!({"$ref": "#/components/schemas/Cause"});
    for operation in operations(&mut document) {
        let mut own = vec![(403, "`forbidden`: the token has another role"), (404, "`not-found`")];
        if matches!(operation["operationId"].as_str(), Some("refreshReservation" | "getBooking")) {
            own.extend([
                (409, "`reservation-busy`"),
                (502, "`booking-system-misconfigured`"),
                (503, "`booking-system-unavailable`, `booking-system-busy`, `storage-unavailable`"),
            ]);
        }
        responses::add(operation, &own, &Value::Null);
    }
    tidy(&mut document);
    document
}

/// The generator leaves a member that may be null out of `required`, and does not say more.
fn allow_null(schema: &mut Value) {
    let required = schema["required"].as_array().cloned().unwrap_or_default();
    for (name, member) in
        schema.get_mut("properties").and_then(Value::as_object_mut).into_iter().flatten()
    {
        if required.iter().any(|required| required == name) || member.get("default").is_some() {
            continue;
        }
        if member.get("$ref").is_some() {
            // Whatever stands beside a reference is ignored.
            *member = json!({"allOf": [member.take()]});
        }
        member["nullable"] = json!(true);
    }
}
