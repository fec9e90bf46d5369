//! The OpenAPI document, and Swagger UI that shows it.

pub mod document;
mod events;
mod examples;
pub mod operator;
pub mod parameters;
pub mod responses;
pub mod schemas;
pub(crate) mod swagger_ui;
pub(crate) mod yaml;

use serde_json::Value;

/// The operations of a document.
fn operations(document: &mut Value) -> impl Iterator<Item = &mut Value> {
    let paths = document["paths"].as_object_mut().into_iter().flat_map(|paths| paths.values_mut());
    paths.filter_map(Value::as_object_mut).flat_map(|operations| operations.values_mut())
}
