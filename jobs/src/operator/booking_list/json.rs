//! Finds the bookings in JSON, however they are wrapped, and notices a list that is only one page
//! of several.

use std::rc::Rc;

use serde_json::{Map, Value};

use super::cells::{extract_references, normalize_name};
use super::columns::{has_reference_column, is_unconfirmed_status};
use super::table::{CellForm, Fields, Table};
use super::{ExportError, ExportFormat, ListError};

type Object = Map<String, Value>;

pub(super) fn read(
    text: &str,
    format: &ExportFormat,
    complete: bool,
    form: CellForm,
) -> Result<Table, ExportError> {
    // Some systems write one object per line.
    let values =
        serde_json::Deserializer::from_str(text).into_iter().collect::<Result<Vec<Value>, _>>();
    let mut values = values.map_err(|error| ListError::Json(error.to_string()))?;
    let whole = if values.len() == 1 { values.remove(0) } else { Value::Array(values) };
    let mut walk = JsonWalker { format, form, bookings: Vec::new(), beside: Vec::new() };
    if walk.contains_bookings(&whole) {
        walk.visit(&whole, None);
    } else {
        // The error will show its names.
        let unnamed = || {
            if extract_references(text).is_empty() { ListError::Empty } else { ListError::Columns }
        };
        let first = first_element(&whole).ok_or_else(unnamed)?;
        walk.bookings.push(Fields::new(cells(first, form), None));
    }
    let JsonWalker { bookings, beside, .. } = walk;
    if complete
        && let Some(sign) = beside
            .into_iter()
            .find_map(|(name, value)| find_pagination_marker(name, value, bookings.len()))
    {
        return Err(ExportError::Page(sign));
    }
    Ok(Table::of_objects(bookings))
}

fn cell(value: &Value) -> String {
    match value {
        Value::String(text) => text.clone(),
        Value::Null => String::new(),
        other => other.to_string(),
    }
}

fn cells(object: &Object, form: CellForm) -> impl Iterator<Item = (String, String)> {
    object.iter().map(move |(name, value)| match form {
        CellForm::Plain => (name.clone(), cell(value)),
        CellForm::AsWritten => (name.clone(), value.to_string()),
    })
}

struct JsonWalker<'a> {
    format: &'a ExportFormat,
    form: CellForm,
    bookings: Vec<Fields>,
    /// The fields that appear beside the bookings, such as `has_more`.
    beside: Vec<(&'a str, &'a Value)>,
}

impl<'a> JsonWalker<'a> {
    fn contains_bookings(&self, value: &Value) -> bool {
        match value {
            Value::Array(values) => values.iter().any(|value| self.contains_bookings(value)),
            Value::Object(object) => {
                has_reference_column(object.keys(), self.format)
                    || object.values().any(|value| self.contains_bookings(value))
            }
            _ => false,
        }
    }

    /// `around` has the fields of the array's element that the value is part of. An order's status
    /// counts for the booking in it.
    fn visit(&mut self, value: &'a Value, around: Option<&Rc<Fields>>) {
        match value {
            Value::Array(values) => {
                let around = around.cloned().unwrap_or_default();
                values.iter().for_each(|value| self.visit(value, Some(&around)));
            }
            // A booking may lack the reference, because it came through another sales channel.
            Value::Object(object)
                if has_reference_column(object.keys(), self.format)
                    || !self.contains_bookings(value) =>
            {
                let fields = cells(object, self.form).chain(nested_unconfirmed_statuses(object));
                self.bookings.push(Fields::new(fields, around.cloned()));
            }
            Value::Object(object) => self.visit_envelope(object, around),
            _ => {}
        }
    }

    /// Visits an object that is no booking, but has bookings in some of its fields.
    fn visit_envelope(&mut self, object: &'a Object, around: Option<&Rc<Fields>>) {
        let (inner, beside): (Vec<_>, Vec<_>) =
            object.iter().partition(|(_, value)| self.contains_bookings(value));
        let shared = beside.iter().map(|(name, value)| (format!("outer {name}"), cell(value)));
        let shared = Rc::new(Fields::new(shared, around.cloned()));
        for (key, value) in &inner {
            let is_booking =
                value.as_object().is_some_and(|one| has_reference_column(one.keys(), self.format));
            // A `status` at the top of an export describes the HTTP request, so its bookings do not
            // inherit it. The top of a caller's list may name the account of its rows.
            let is_shared = around.is_some() || is_booking || self.form == CellForm::AsWritten;
            let mut outer = is_shared.then(|| Rc::clone(&shared));
            // Bookings may be grouped by their status.
            if inner.len() > 1 || is_unconfirmed_status(key) {
                let group = ("status of the group".to_owned(), (*key).clone());
                outer = Some(Rc::new(Fields::new([group], outer)));
            }
            self.visit(value, outer.as_ref());
        }
        self.beside.extend(beside.into_iter().map(|(name, value)| (&**name, value)));
    }
}

/// Fields of the objects in a booking that say it may not be active, such as the status of its
/// order.
fn nested_unconfirmed_statuses(booking: &Object) -> impl Iterator<Item = (String, String)> {
    let fields = booking.values().filter_map(Value::as_object).flatten();
    fields
        .filter(|(_, value)| value.as_str().is_some_and(is_unconfirmed_status))
        .map(|(name, value)| (format!("inner {name}"), cell(value)))
}

/// The first object that appears in an array.
fn first_element(value: &Value) -> Option<&Object> {
    match value {
        Value::Array(values) => values.iter().find_map(Value::as_object),
        Value::Object(object) => object.values().find_map(first_element),
        _ => None,
    }
}

/// The field, if it says that there are more bookings than these `rows`.
fn find_pagination_marker(name: &str, value: &Value, rows: usize) -> Option<String> {
    let number = value.as_u64().or_else(|| value.as_str()?.parse().ok());
    let is_set = !matches!(value, Value::Null | Value::Bool(false))
        && value != ""
        && value != "false"
        && number != Some(0);
    let is_sign = match &*normalize_name(name) {
        "page" | "currentpage" | "pages" | "totalpages" | "pagecount" | "lastpage"
            if number.is_some() =>
        {
            number > Some(1)
        }
        "last" | "islast" | "lastpage" | "islastpage" | "done" | "complete" => value == false,
        "rel" => value == "next" || value == "prev",
        "truncated" | "istruncated" | "offset" | "cursor" | "continuationtoken"
        | "odatanextlink" => is_set,
        name if name.contains("more") => is_set,
        name if ["amount", "price", "revenue"].iter().any(|money| name.contains(money)) => false,
        name if name.contains("total") || matches!(name, "count" | "odatacount") => {
            number > Some(rows as u64)
        }
        name => {
            is_set
                && ["next", "hasnext", "prev", "hasprev"]
                    .iter()
                    .any(|begin| name.starts_with(begin))
        }
    };
    match value {
        _ if is_sign => Some(format!(
            "{name}: {}",
            if value.is_boolean() || number.is_some() { value.to_string() } else { "...".into() }
        )),
        Value::Object(object) => {
            object.iter().find_map(|(name, value)| find_pagination_marker(name, value, rows))
        }
        Value::Array(values) => {
            values.iter().find_map(|value| find_pagination_marker("", value, rows))
        }
        _ => None,
    }
}
