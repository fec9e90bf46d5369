//! Completes the document of the operator API: which fields may be null, and the problems of each
//! operation.

use serde_json::{Value, json};

use super::document::fix_generator_quirks;
use super::operations;
use super::responses;

pub(crate) fn complete(mut document: Value) -> Value {
    let schemas = &mut document["components"]["schemas"];
    for schema in schemas.as_object_mut().into_iter().flat_map(|schemas| schemas.values_mut()) {
        allow_null(schema);
    }
    responses::add_problem_schema(schemas);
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
        responses::add_operation_responses(operation, &own, &Value::Null);
    }
    fix_generator_quirks(&mut document);
    document
}

/// The generator leaves a field that may be null out of `required`, and does not say more.
fn allow_null(schema: &mut Value) {
    let required = schema["required"].as_array().cloned().unwrap_or_default();
    for (name, field) in
        schema.get_mut("properties").and_then(Value::as_object_mut).into_iter().flatten()
    {
        if required.iter().any(|required| required == name) || field.get("default").is_some() {
            continue;
        }
        if field.get("$ref").is_some() {
            // Whatever appears beside a reference is ignored.
            *field = json!({"allOf": [field.take()]});
        }
        field["nullable"] = json!(true);
    }
}
