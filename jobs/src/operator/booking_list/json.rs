//! Finds the bookings in JSON, however they are wrapped, and notices a list that is only one page
//! of several.

use std::rc::Rc;

use serde_json::Value;
use serde_json::value::RawValue;

use super::cells::{extract_references, normalize_name};
use super::columns::{has_reference_column, is_guest_field, is_unconfirmed_status};
use super::raw_json::{Level, Object, has_field, write_compact};
use super::table::{CellForm, Fields, MAX_CELLS, Table};
use super::{ExportError, ExportFormat, ListError, RowPosition};

pub(super) fn read(
    text: &str,
    format: &ExportFormat,
    complete: bool,
    form: CellForm,
) -> Result<Table, ExportError> {
    let whole = Level::of_document(text).map_err(ListError::from)?;
    let mut walk = JsonWalker {
        format,
        form,
        complete,
        bookings: Vec::new(),
        envelopes: 0,
        markers: Vec::new(),
    };
    if walk.level_contains_bookings(&whole)? {
        walk.visit(whole, None)?;
    } else {
        // The error will show its names.
        let unnamed = || {
            if extract_references(text).is_empty() { ListError::Empty } else { ListError::Columns }
        };
        walk.add_booking(&first_element(whole)?.ok_or_else(unnamed)?, Vec::new(), None)?;
    }
    let JsonWalker { bookings, markers, .. } = walk;
    if let Some(sign) = markers.into_iter().find(|marker| marker.rows > bookings.len() as u64) {
        return Err(ExportError::Page(sign.text));
    }
    Ok(Table::of_objects(bookings, format)?)
}

fn cell(value: &RawValue, form: CellForm) -> Result<String, ListError> {
    let mut text = String::new();
    match (value.get(), form) {
        ("null", CellForm::Plain) => {}
        (json, CellForm::Plain) if json.starts_with('"') => text = serde_json::from_str(json)?,
        _ => write_compact(value, &mut text)?,
    }
    Ok(text)
}

/// A field beside the bookings that says how many rows the whole list has at least.
struct PaginationMarker {
    rows: u64,
    text: String,
}

struct JsonWalker<'a> {
    format: &'a ExportFormat,
    form: CellForm,
    /// The list must have every booking, so markers matter.
    complete: bool,
    bookings: Vec<Fields>,
    /// The number of objects around the bookings whose fields are kept.
    envelopes: usize,
    /// Each claims more rows than the one before.
    markers: Vec<PaginationMarker>,
}

impl JsonWalker<'_> {
    fn is_booking(&self, object: &Object<'_>) -> bool {
        object.iter().any(|(name, _)| has_reference_column([name], self.format))
    }

    fn contains_bookings(&self, value: &RawValue) -> Result<bool, ListError> {
        Ok(has_field(value, &|name| has_reference_column([name], self.format))?)
    }

    fn level_contains_bookings(&self, level: &Level<'_>) -> Result<bool, ListError> {
        let mut is_found = matches!(level, Level::Object(object) if self.is_booking(object));
        let mut search = |value: &RawValue| -> Result<(), ListError> {
            is_found = is_found || self.contains_bookings(value)?;
            Ok(())
        };
        match level {
            Level::Array(array) => array.try_for_each(search)?,
            Level::Object(object) => object.iter().try_for_each(|(_, value)| search(value))?,
            Level::Scalar(_) => {}
        }
        Ok(is_found)
    }

    /// `around` has the fields of the array's element that the value is part of. An order's status
    /// counts for the booking in it.
    fn visit(&mut self, level: Level<'_>, around: Option<&Rc<Fields>>) -> Result<(), ListError> {
        match level {
            Level::Array(array) => {
                let around = around.cloned().unwrap_or_default();
                array.try_for_each(|value| self.visit(Level::of(value)?, Some(&around)))
            }
            Level::Object(object) => {
                let mut inner = Vec::new();
                if !self.is_booking(&object) {
                    let search = object.iter().map(|(_, value)| self.contains_bookings(value));
                    inner = search.collect::<Result<_, _>>()?;
                }
                if inner.contains(&true) {
                    return self.visit_envelope(object, &inner, around);
                }
                // A booking may lack the reference, because it came through another sales channel.
                let nested = self.nested_unconfirmed_statuses(&object)?;
                self.add_booking(&object, nested, around.cloned())
            }
            Level::Scalar(_) => Ok(()),
        }
    }

    fn check_width(&self, fields: usize) -> Result<(), ListError> {
        let row = RowPosition::Object(self.bookings.len() as u64 + 1);
        if fields > MAX_CELLS { Err(ListError::RowTooLarge(row)) } else { Ok(()) }
    }

    fn add_booking(
        &mut self,
        object: &Object<'_>,
        nested: Vec<(String, String)>,
        around: Option<Rc<Fields>>,
    ) -> Result<(), ListError> {
        self.check_width(object.len())?;
        let cells =
            object.iter().map(|(name, value)| Ok((name.to_string(), cell(value, self.form)?)));
        let cells = cells.collect::<Result<Vec<_>, ListError>>()?;
        self.bookings.push(Fields::new(cells.into_iter().chain(nested), around));
        self.format.check_count(self.bookings.len())
    }

    fn add_envelope(
        &mut self,
        fields: Vec<(String, String)>,
        around: Option<Rc<Fields>>,
    ) -> Result<Rc<Fields>, ListError> {
        if fields.is_empty() {
            return Ok(around.unwrap_or_default());
        }
        self.envelopes += 1;
        self.format.check_count(self.envelopes)?;
        Ok(Rc::new(Fields::new(fields, around)))
    }

    /// Visits an object that is no booking, but has bookings in some of its fields.
    fn visit_envelope(
        &mut self,
        object: Object<'_>,
        contains_bookings: &[bool],
        around: Option<&Rc<Fields>>,
    ) -> Result<(), ListError> {
        self.format.check_count(object.len())?;
        let (mut inner, mut shared) = (Vec::new(), Vec::new());
        for ((name, value), contains_bookings) in object.into_iter().zip(contains_bookings) {
            if *contains_bookings {
                inner.push((name, value));
            } else {
                shared.push((format!("outer {name}"), cell(value, CellForm::Plain)?));
                if self.complete {
                    self.find_pagination_markers(&name, value)?;
                }
            }
        }
        let shared = self.add_envelope(shared, around.cloned())?;
        for (key, value) in &inner {
            let level = Level::of(value)?;
            let is_booking = matches!(&level, Level::Object(one) if self.is_booking(one));
            // A `status` at the top of an export describes the HTTP request, so its bookings do not
            // inherit it. The top of a caller's list may name the account of its rows.
            let is_shared = around.is_some() || is_booking || self.form == CellForm::AsWritten;
            let mut outer = is_shared.then(|| Rc::clone(&shared));
            // Bookings may be grouped by their status.
            if inner.len() > 1 || is_unconfirmed_status(key) {
                let group = ("status of the group".to_owned(), key.to_string());
                outer = Some(self.add_envelope(vec![group], outer)?);
            }
            self.visit(level, outer.as_ref())?;
        }
        Ok(())
    }

    /// Fields of the objects in a booking that say it may not be active, such as the status of its
    /// order.
    fn nested_unconfirmed_statuses(
        &self,
        booking: &Object<'_>,
    ) -> Result<Vec<(String, String)>, ListError> {
        let mut statuses = Vec::new();
        for (outer, value) in booking.iter().filter(|(_, value)| value.get().starts_with('{')) {
            let Level::Object(object) = Level::of(value)? else { continue };
            for (name, value) in object {
                if let Level::Scalar(Value::String(text)) = Level::of(value)?
                    && is_unconfirmed_status(&text)
                    && !is_guest_field(outer, &name)
                {
                    statuses.push((format!("inner {name}"), text));
                    self.check_width(statuses.len())?;
                }
            }
        }
        Ok(statuses)
    }

    /// Searches a field that appears beside the bookings, such as `has_more`.
    fn find_pagination_markers(&mut self, name: &str, value: &RawValue) -> Result<(), ListError> {
        let level = Level::of(value)?;
        let scalar = if let Level::Scalar(scalar) = &level { Some(scalar) } else { None };
        let marker = pagination_marker(name, scalar);
        if marker.rows > self.markers.last().map_or(0, |last| last.rows) {
            self.markers.push(marker);
        }
        match level {
            Level::Object(object) => object
                .iter()
                .try_for_each(|(name, value)| self.find_pagination_markers(name, value)),
            Level::Array(array) => {
                array.try_for_each(|value| self.find_pagination_markers("", value))
            }
            Level::Scalar(_) => Ok(()),
        }
    }
}

/// The first object that appears in an array.
fn first_element(level: Level<'_>) -> Result<Option<Object<'_>>, ListError> {
    let mut first = None;
    match level {
        Level::Array(array) => array.try_for_each(|value| -> Result<(), ListError> {
            if first.is_none()
                && let Level::Object(object) = Level::of(value)?
            {
                first = Some(object);
            }
            Ok(())
        })?,
        Level::Object(object) => {
            for (_, value) in object {
                if first.is_none() {
                    first = first_element(Level::of(value)?)?;
                }
            }
        }
        Level::Scalar(_) => {}
    }
    Ok(first)
}

/// `scalar` is `None` for an array or an object. A sign of a further page claims more rows than any
/// list has, and an ordinary field claims none.
fn pagination_marker(name: &str, scalar: Option<&Value>) -> PaginationMarker {
    let container = Value::Array(Vec::new());
    let value = scalar.unwrap_or(&container);
    let number = value.as_u64().or_else(|| value.as_str()?.parse().ok());
    let is_set = !matches!(value, Value::Null | Value::Bool(false))
        && value != ""
        && value != "false"
        && number != Some(0);
    let sign = |is_sign: bool| if is_sign { u64::MAX } else { 0 };
    let rows = match &*normalize_name(name) {
        "page" | "currentpage" | "pages" | "totalpages" | "pagecount" | "lastpage"
            if number.is_some() =>
        {
            sign(number > Some(1))
        }
        "last" | "islast" | "lastpage" | "islastpage" | "done" | "complete" => sign(value == false),
        "rel" => sign(value == "next" || value == "prev"),
        "truncated" | "istruncated" | "offset" | "cursor" | "continuationtoken"
        | "odatanextlink" => sign(is_set),
        name if name.contains("more") => sign(is_set),
        name if ["amount", "price", "revenue"].iter().any(|money| name.contains(money)) => 0,
        name if name.contains("total") || matches!(name, "count" | "odatacount") => {
            number.unwrap_or(0)
        }
        name => sign(
            is_set
                && ["next", "hasnext", "prev", "hasprev"]
                    .iter()
                    .any(|begin| name.starts_with(begin)),
        ),
    };
    let shown =
        if value.is_boolean() || number.is_some() { value.to_string() } else { "...".into() };
    PaginationMarker { rows, text: format!("{name}: {shown}") }
}
