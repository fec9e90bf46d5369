//! A JSON body whose parser poem-openapi derives, as in the operator API. That parser's errors name
//! no field and repeat the caller's values, so we find the cause of a refusal in the schema.

use std::ops::Deref;

use poem::{Request, RequestBody};
use poem_openapi::impl_apirequest_for_payload;
use poem_openapi::payload::{Json, ParsePayload, Payload};
use poem_openapi::registry::{MetaSchema, MetaSchemaRef, Registry};
use poem_openapi::types::ParseFromJSON;
use serde_json::{Map, Value};

use super::{is_json, to_field};
use crate::problem::{FieldError, Problem};

pub(crate) struct DerivedJson<T>(pub(crate) T);

impl<T> Deref for DerivedJson<T> {
    type Target = T;

    fn deref(&self) -> &T {
        &self.0
    }
}

impl<T: ParseFromJSON> Payload for DerivedJson<T> {
    const CONTENT_TYPE: &'static str = Json::<T>::CONTENT_TYPE;

    fn check_content_type(content_type: &str) -> bool {
        is_json(content_type) || Json::<T>::check_content_type(content_type)
    }

    fn schema_ref() -> MetaSchemaRef {
        T::schema_ref()
    }

    fn register(registry: &mut Registry) {
        T::register(registry);
    }
}

impl<T: ParseFromJSON> ParsePayload for DerivedJson<T> {
    const IS_REQUIRED: bool = true;

    async fn from_request(request: &Request, body: &mut RequestBody) -> poem::Result<Self> {
        let Json(value) = Json::<Value>::from_request(request, body).await?;
        let parsed = T::parse_from_json(Some(value.clone()));
        Ok(Self(parsed.map_err(|_| explain_refusal::<T>(&value))?))
    }
}

impl_apirequest_for_payload!(DerivedJson<T>, T: ParseFromJSON);

fn explain_refusal<T: ParseFromJSON>(body: &Value) -> Problem {
    let mut registry = Registry::new();
    T::register(&mut registry);
    let mut check = SchemaCheck { registry: &registry, errors: Vec::new() };
    check.value(body, &T::schema_ref(), "");
    if check.errors.is_empty() {
        check.errors.push(FieldError::new("", "the body cannot be read"));
    }
    Problem::invalid(check.errors)
}

struct SchemaCheck<'a> {
    registry: &'a Registry,
    errors: Vec<FieldError>,
}

impl SchemaCheck<'_> {
    fn value(&mut self, value: &Value, schema: &MetaSchemaRef, pointer: &str) {
        let schema = match schema {
            MetaSchemaRef::Inline(schema) => &**schema,
            MetaSchemaRef::Reference(name) => &self.registry.schemas[name],
        };
        for part in &schema.all_of {
            self.value(value, part, pointer);
        }
        if let Some(rule) = broken_rule(value, schema) {
            self.errors.push(FieldError::new(pointer, format!("must be {rule}")));
        } else if let (Value::Object(fields), "object") = (value, schema.ty) {
            self.fields(fields, schema, pointer);
        } else if let (Value::Array(elements), Some(items)) = (value, &schema.items) {
            for (index, element) in elements.iter().enumerate() {
                self.value(element, items, &format!("{pointer}/{index}"));
            }
        }
    }

    fn fields(&mut self, fields: &Map<String, Value>, schema: &MetaSchema, pointer: &str) {
        let pointer = |name: &str| format!("{pointer}{}", to_field(name));
        for (name, value) in fields {
            match schema.properties.iter().find(|(known, _)| known == name) {
                Some(_) if value.is_null() => {}
                Some((_, property)) => self.value(value, property, &pointer(name)),
                None => self
                    .errors
                    .push(FieldError::new(pointer(name), "is not in the API description")),
            }
        }
        for name in &schema.required {
            if fields.get(*name).is_none_or(Value::is_null) {
                self.errors.push(FieldError::new(pointer(name), "is required"));
            }
        }
    }
}

/// Says what the value must be, unless it is that.
fn broken_rule(value: &Value, schema: &MetaSchema) -> Option<String> {
    if !schema.enum_items.is_empty() && !schema.enum_items.contains(value) {
        return Some(format!("one of {}", Value::from(schema.enum_items.clone())));
    }
    let (fits, rule) = match (schema.ty, schema.format) {
        ("object", _) => (value.is_object(), "an object"),
        ("array", _) => (value.is_array(), "an array"),
        ("string", _) => (value.is_string(), "a string"),
        ("boolean", _) => (value.is_boolean(), "true or false"),
        ("integer", Some("uint32")) => (
            value.as_u64().is_some_and(|number| u32::try_from(number).is_ok()),
            "an integer from 0 to 4294967295",
        ),
        ("integer", _) => (value.is_i64(), "an integer"),
        _ => return None,
    };
    (!fits).then(|| rule.to_owned())
}
