//! Finds the bookings in JSON, however they are wrapped, and notices a list that is only one page of several.

use std::collections::BTreeSet;

use serde_json::{Map, Value};

use super::cells::{plain, references};
use super::columns::names_a_reference;
use super::{ExportError, ExportFormat, ListError, Place, Table};

type Object = Map<String, Value>;

pub(super) fn read(text: &str, format: &ExportFormat, complete: bool) -> Result<Table, ExportError> {
    // Some systems write one object per line.
    let values = serde_json::Deserializer::from_str(text).into_iter().collect::<Result<Vec<Value>, _>>();
    let mut values = values.map_err(|error| ListError::Json(error.to_string()))?;
    let whole = if values.len() == 1 { values.remove(0) } else { Value::Array(values) };
    let mut walk = Walk { format, bookings: Vec::new(), beside: Vec::new() };
    if walk.holds_bookings(&whole) {
        walk.visit(&whole, None);
    } else {
        // The error will show its names.
        let unnamed = || if references(text).is_empty() { ListError::Empty } else { ListError::Columns };
        walk.bookings.push(first_element(&whole).ok_or_else(unnamed)?.clone());
    }
    let Walk { bookings, beside, .. } = walk;
    if complete && let Some(sign) = beside.into_iter().find_map(|(name, value)| sign_of_a_page(name, value, bookings.len())) {
        return Err(ExportError::Page(sign));
    }
    let names: Vec<String> = bookings.iter().flat_map(Map::keys).collect::<BTreeSet<_>>().into_iter().cloned().collect();
    let cell = |value: Option<&Value>| match value {
        Some(Value::String(text)) => text.clone(),
        Some(Value::Null) | None => String::new(),
        Some(other) => other.to_string(),
    };
    let rows = bookings.iter().map(|booking| names.iter().map(|name| cell(booking.get(name))).collect());
    Ok(Table { rows: (1..).map(Place::Object).zip(rows).collect(), names: Some(names) })
}

struct Walk<'a> {
    format: &'a ExportFormat,
    bookings: Vec<Object>,
    /// The members that stand beside the bookings, such as `has_more`.
    beside: Vec<(&'a str, &'a Value)>,
}

impl<'a> Walk<'a> {
    fn holds_bookings(&self, value: &Value) -> bool {
        match value {
            Value::Array(values) => values.iter().any(|value| self.holds_bookings(value)),
            Value::Object(object) => {
                names_a_reference(object.keys(), self.format) || object.values().any(|value| self.holds_bookings(value))
            }
            _ => false,
        }
    }

    /// `around` has the members of the array's element that the value is part of. An order's status counts for the booking in it.
    fn visit(&mut self, value: &'a Value, around: Option<&Object>) {
        match value {
            Value::Array(values) => values.iter().for_each(|value| self.visit(value, Some(around.unwrap_or(&Object::new())))),
            // A booking may lack the reference, because it came through another sales channel.
            Value::Object(object) if names_a_reference(object.keys(), self.format) || !self.holds_bookings(value) => {
                self.bookings.push(around.into_iter().flatten().chain(object).map(|(name, value)| (name.clone(), value.clone())).collect());
            }
            Value::Object(object) => {
                let (inner, beside): (Vec<_>, Vec<_>) = object.iter().partition(|(_, value)| self.holds_bookings(value));
                let outer = beside.iter().map(|(name, value)| (format!("outer {name}"), (*value).clone()));
                let around: Option<Object> = around.map(|around| around.clone().into_iter().chain(outer).collect());
                self.beside.extend(beside.into_iter().map(|(name, value)| (&**name, value)));
                inner.into_iter().for_each(|(_, value)| self.visit(value, around.as_ref()));
            }
            _ => {}
        }
    }
}

/// The first object that stands in an array.
fn first_element(value: &Value) -> Option<&Object> {
    match value {
        Value::Array(values) => values.iter().find_map(Value::as_object),
        Value::Object(object) => object.values().find_map(first_element),
        _ => None,
    }
}

/// The member, if it says that there are more bookings than these `rows`.
fn sign_of_a_page(name: &str, value: &Value, rows: usize) -> Option<String> {
    let number = value.as_u64().or_else(|| value.as_str()?.parse().ok());
    let is_set = !matches!(value, Value::Null | Value::Bool(false)) && value != "" && value != "false" && number != Some(0);
    let is_sign = match &*plain(name) {
        "total" | "count" | "totalcount" | "totalitems" | "totalresults" | "totalelements" | "totalrecords" | "totalsize"
        | "odatacount" => number > Some(rows as u64),
        "page" | "currentpage" | "pages" | "totalpages" | "pagecount" | "lastpage" => number > Some(1),
        "more" | "hasmore" | "truncated" | "istruncated" | "offset" | "cursor" | "continuationtoken" | "odatanextlink" => is_set,
        name => is_set && ["next", "hasnext", "prev", "hasprev"].iter().any(|begin| name.starts_with(begin)),
    };
    match value {
        _ if is_sign => Some(format!("{name}: {}", if value.is_boolean() || number.is_some() { value.to_string() } else { "...".into() })),
        Value::Object(object) => object.iter().find_map(|(name, value)| sign_of_a_page(name, value, rows)),
        _ => None,
    }
}
