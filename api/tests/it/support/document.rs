//! Checks a response against the OpenAPI document: status, media type, headers, and every field of
//! the body.

use crate::common::reply::Reply;
use serde_json::Value;
use std::sync::OnceLock;

/// The document, as served by the first process that a test run starts.
pub static DOCUMENT: OnceLock<Value> = OnceLock::new();

/// Headers with a meaning for callers. The document must declare each one that is sent.
const HEADERS: [&str; 7] = [
    "location",
    "etag",
    "idempotent-replayed",
    "preference-applied",
    "retry-after",
    "link",
    "www-authenticate",
];

/// Describes how the response differs from the document. Also `None` if the path belongs to no
/// operation.
pub fn undeclared_fault(method: &str, target: &str, reply: &Reply) -> Option<String> {
    let document = DOCUMENT.get()?;
    let path = target.split('?').next().unwrap_or_default();
    let paths = document["paths"].as_object()?;
    let operations = paths
        .get(path)
        .or_else(|| Some(paths.iter().find(|(template, _)| matches(template, path))?.1))?;
    let response = &operations.get(method.to_lowercase())?["responses"][reply.status.to_string()];
    if response.is_null() {
        return Some(format!("{} is not in the document", reply.status));
    }
    let declared = |name: &str| {
        response["headers"]
            .as_object()
            .is_some_and(|h| h.keys().any(|key| key.eq_ignore_ascii_case(name)))
    };
    if let Some(name) =
        HEADERS.into_iter().find(|name| reply.header(name).is_some() && !declared(name))
    {
        return Some(format!("{} with {name} is not in the document", reply.status));
    }
    let Some(media_type) = reply.header("content-type") else {
        return (!response["content"].is_null())
            .then(|| format!("{} without the body that the document announces", reply.status));
    };
    let essence = media_type.split(';').next().unwrap_or_default().trim();
    match response["content"].get(essence) {
        None => Some(format!("{} as {essence} is not in the document", reply.status)),
        Some(content) => schema_fault(document, &content["schema"], &reply.json(), "")
            .map(|f| format!("{}: {f}: {reply:?}", reply.status)),
    }
}

/// Describes the first place where a value does not match the schema. It knows the part of OpenAPI
/// 3.0 that our document uses, and allows no undeclared fields.
pub fn schema_fault(document: &Value, schema: &Value, value: &Value, at: &str) -> Option<String> {
    if let Some(reference) = schema["$ref"].as_str() {
        let schema = document.pointer(reference.strip_prefix('#').unwrap_or_default());
        return schema.map_or_else(
            || Some(format!("{reference} does not exist")),
            |schema| schema_fault(document, schema, value, at),
        );
    }
    if let Some(parts) = schema["allOf"].as_array() {
        return parts.iter().find_map(|part| schema_fault(document, part, value, at));
    }
    let here = |expected: &str| Some(format!("{at:?} is {value}, expected {expected}"));
    match (schema["type"].as_str(), value) {
        (_, Value::Null) if schema["nullable"] == true => None,
        (Some("object"), Value::Object(fields)) => {
            let required =
                schema["required"].as_array().into_iter().flatten().filter_map(Value::as_str);
            if let Some(missing) = required.into_iter().find(|name| !fields.contains_key(*name)) {
                return Some(format!("{at}/{missing} is missing"));
            }
            let of_any_name =
                schema.get("additionalProperties").filter(|schema| schema.is_object());
            fields.iter().find_map(|(name, field)| {
                match schema["properties"].get(name).or(of_any_name) {
                    None => Some(format!("{at}/{name} is not in the document")),
                    Some(schema) => schema_fault(document, schema, field, &format!("{at}/{name}")),
                }
            })
        }
        (Some("array"), Value::Array(items)) => items.iter().enumerate().find_map(|(i, item)| {
            schema_fault(document, &schema["items"], item, &format!("{at}/{i}"))
        }),
        (Some("string"), Value::String(text)) => {
            let length = text.chars().count() as u64;
            let too_short = schema["minLength"].as_u64().is_some_and(|least| length < least);
            let too_long = schema["maxLength"].as_u64().is_some_and(|most| length > most);
            let not_in_enum =
                schema["enum"].as_array().is_some_and(|values| !values.contains(value));
            let invalid_time = schema["format"] == "date-time"
                && chrono::DateTime::parse_from_rfc3339(text).is_err();
            if too_short || too_long || not_in_enum || invalid_time {
                here(&schema.to_string())
            } else {
                None
            }
        }
        (Some("integer"), Value::Number(number)) => {
            let too_low = schema["minimum"]
                .as_i64()
                .is_some_and(|least| number.as_i64().is_none_or(|n| n < least));
            let too_high = schema["maximum"]
                .as_i64()
                .is_some_and(|most| number.as_i64().is_none_or(|n| n > most));
            if too_low || too_high || !(number.is_i64() || number.is_u64()) {
                here(&schema.to_string())
            } else {
                None
            }
        }
        (Some("boolean"), Value::Bool(_)) => None,
        // Any value.
        (None, _) if schema["description"].is_string() || *schema == serde_json::json!({}) => None,
        (kind, _) => here(kind.unwrap_or("a type that this check knows")),
    }
}

fn matches(template: &str, path: &str) -> bool {
    let (template, path): (Vec<_>, Vec<_>) =
        (template.split('/').collect(), path.split('/').collect());
    template.len() == path.len()
        && template.iter().zip(&path).all(|(t, p)| t == p || (t.starts_with('{') && !p.is_empty()))
}
