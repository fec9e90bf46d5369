//! The examples of the OpenAPI document. `examples.json` holds recorded responses of a running
//! server; a test compares them with new ones.

use serde_json::{Value, json};

use super::operations;

const RECORDED_EXAMPLES: &str = include_str!("examples.json");

/// Puts every example under `components`, and refers to it from each response that can have it.
pub(super) fn add_to(document: &mut Value) {
    // The file always parses. Without examples, the tests of the document fail.
    let recorded: Value = serde_json::from_str(RECORDED_EXAMPLES).unwrap_or_default();
    for operation in operations(document) {
        let id = operation["operationId"].as_str().unwrap_or_default().to_owned();
        for (status, response) in operation["responses"].as_object_mut().into_iter().flatten() {
            link_examples(response, &recorded, &format!("{id}-{status}"));
        }
    }
    let examples = recorded
        .as_object()
        .into_iter()
        .flatten()
        .map(|(name, value)| (name.clone(), json!({"value": value})));
    document["components"]["examples"] = examples.collect();
}

/// A success has the example of its operation and status. A problem has one for each code in its
/// description.
fn link_examples(response: &mut Value, recorded: &Value, success: &str) {
    let description = response["description"].as_str().unwrap_or_default().to_owned();
    for (media_type, content) in
        response.get_mut("content").and_then(Value::as_object_mut).into_iter().flatten()
    {
        let names: Vec<&str> = match media_type.as_str() {
            "application/json" => vec![success],
            _ => description.split('`').skip(1).step_by(2).collect(),
        };
        for name in names.into_iter().filter(|name| recorded.get(*name).is_some()) {
            content["examples"][name] = json!({"$ref": format!("#/components/examples/{name}")});
        }
    }
}
