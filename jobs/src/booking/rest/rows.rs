//! Reads the bookings in a response, by the table `[booking]`. The mapping only says where the
//! reference appears. This file compares it, because systems ignore a misspelt filter and return
//! other people's bookings.

use serde_json::{Map, Value, json};

use super::document::{MappingError, NodeContent, TomlNode};
use super::template::{Template, VariableScope, as_text};
use super::uses::UsedVariables;
use super::{remarks, warnings};
pub(super) use crate::booking::adapter::BookingState as State;
use crate::booking::shown::Shown;
use crate::booking::{Booking, is_booking_id, is_same_id};

/// The fields of a reservation that [`Shown`] compares.
pub(super) const COMPARED_FIELDS: [&str; 4] = ["quantity", "starts_at", "ends_at", "note"];

const STATES: [(&str, State); 5] = [
    ("booked", State::Booked),
    ("pending", State::Pending),
    ("cancelled", State::Cancelled),
    ("expired", State::Expired),
    ("refused", State::Refused),
];

/// A booking under our reference.
#[derive(Debug, Clone)]
pub(super) struct BookingRow {
    pub(super) booking: Booking,
    pub(super) state: State,
    /// As the system sent it. A change may need its version.
    pub(super) json: Value,
}

impl BookingRow {
    /// Whether it takes a place, or may still get one.
    pub(super) const fn is_active(&self) -> bool {
        matches!(self.state, State::Booked | State::Pending)
    }

    /// A booking that has ended under another id may be a predecessor. It says nothing about the
    /// booking with this `id`.
    pub(super) fn is_relevant_to(&self, id: Option<&str>) -> bool {
        self.is_active() || id.is_none() || self.has_id(id)
    }

    pub(super) fn has_id(&self, id: Option<&str>) -> bool {
        id.is_some_and(|id| is_same_id(id, &self.booking.booking_id))
    }
}

/// The reference in a row names its owner.
pub(super) enum RowOwner {
    We(Box<BookingRow>),
    /// It has another reference.
    Other,
    /// It has no reference.
    Nobody,
    /// It has our reference, but not where the mapping says. The mistake says so.
    Doubtful(MappingError),
}

#[derive(Debug)]
pub(super) struct RowReader {
    /// Only a file without `[find]` may lack it. Its only rows are the responses to `[create]`.
    pub(super) reference: Option<Template>,
    id: Template,
    state: Template,
    shown: Vec<(&'static str, Template)>,
    same_item: Option<Template>,
    /// `state` names `pending`, or passes on the system's own word.
    pub(super) may_be_pending: bool,
    pub(super) names_pending: bool,
}

impl RowReader {
    pub(super) fn read(
        node: TomlNode,
        has_find: bool,
        uses: &mut UsedVariables,
    ) -> Result<Self, MappingError> {
        // Without `reference`: an expression that returned it would make every booking ours.
        const NAMES: [&str; 2] = ["row", "item"];
        let mut table = node.into_strict_table(
            &[&["reference", "id", "state", "same_item"][..], &COMPARED_FIELDS].concat(),
        )?;
        let mut reference = None;
        if has_find || table.fields.contains_key("reference") {
            let node = table.required("reference", "such as \"= row.reference\"")?;
            reference = Some(Template::read_computed(node, &NAMES, uses)?);
        }
        if !has_find {
            let booked = TomlNode {
                place: table.place.clone(),
                content: NodeContent::Scalar("booked".into()),
            };
            table.fields.entry("state".into()).or_insert(booked);
        }
        let id =
            Template::read_computed(table.required("id", "such as \"= row.id\"")?, &NAMES, uses)?;
        let state = table.required(
            "state",
            "\"booked\" if the system deletes what is cancelled, otherwise an expression",
        )?;
        if !state.text()?.trim_start().starts_with('=') {
            state.choice(&STATES[..1])?;
        }
        let names_pending = state.text()?.contains("pending");
        let may_be_pending = names_pending || !state.text()?.contains("booked");
        let state = Template::read(state, &NAMES, uses)?;
        let shown = COMPARED_FIELDS.into_iter().filter_map(|name| {
            Some(Template::read_computed(table.optional(name)?, &NAMES, uses).map(|t| (name, t)))
        });
        let shown = shown.collect::<Result<_, _>>()?;
        let same_item = table.optional("same_item");
        let same_item =
            same_item.map(|node| Template::read_computed(node, &NAMES, uses)).transpose()?;
        Ok(Self { reference, id, state, shown, same_item, may_be_pending, names_pending })
    }

    pub(super) fn maps_field(&self, field: &str) -> bool {
        self.shown.iter().any(|(name, _)| *name == field)
    }

    pub(super) fn has_other_item(
        &self,
        row: &Value,
        booking: &VariableScope,
    ) -> Result<bool, MappingError> {
        let Some(same_item) = &self.same_item else { return Ok(false) };
        let scope = booking.union(&VariableScope::of(&json!({"row": row})));
        Ok(!same_item.evaluate_as(&scope, "true or false", |value| value.as_bool())?)
    }

    pub(super) fn id_of(
        &self,
        row: &Value,
        booking: &VariableScope,
    ) -> Result<String, MappingError> {
        booking_id(&self.id, &booking.union(&VariableScope::of(&json!({"row": row}))))
    }

    /// Reads one row. `reference` is ours, in the form of the system. A field of
    /// [`COMPARED_FIELDS`] that is not `needed` may be unreadable.
    pub(super) fn classify_row(
        &self,
        row: Value,
        reference: &str,
        booking: &VariableScope,
        needed: &[&str],
    ) -> Result<RowOwner, MappingError> {
        let mut names = json!({"row": row});
        let scope = booking.union(&VariableScope::of(&names));
        if let Some(template) = &self.reference
            && let Some(owner) = owner_unless_ours(template, &names["row"], reference, &scope)?
        {
            return Ok(owner);
        }
        let state = self.state.evaluate_as(
            &scope,
            "booked, pending, cancelled, expired or refused",
            |value| STATES.iter().find(|(name, _)| value == *name).map(|(_, state)| *state),
        )?;
        if state == State::Pending && !self.may_be_pending {
            let what = "gave `pending`, but does not name it, so a change can get 200 before it is \
                 approved; name it, as in \"= {'ok': 'booked', 'asked': 'pending'}[row.status]\"";
            warnings::report_mapping_problem("unnamed pending", self.state.place.error(what));
        }
        let mut shown = Map::new();
        let mut days = Vec::new();
        for (name, template) in &self.shown {
            let (expected, fits): (&str, fn(&Value) -> bool) = match *name {
                "quantity" => ("an integer", Value::is_i64),
                "note" => ("a text or none", |value| value.is_string() || value.is_null()),
                _ => ("a time with an offset, or none; see `read_time`", is_time),
            };
            let (value, day) = remarks::capture_parsed_day(|| {
                template.evaluate_as(&scope, expected, |value| fits(&value).then_some(value))
            });
            if value.is_err() && !needed.contains(name) {
                continue;
            }
            shown.insert((*name).to_owned(), value?);
            days.extend(day.map(|day| (*name, day)));
        }
        let mut shown = Shown::read(Value::from(shown).to_string().as_bytes());
        days.into_iter().for_each(|(name, day)| shown.widen_to_day(name, day));
        let booking = Booking { booking_id: booking_id(&self.id, &scope)?, shown };
        Ok(RowOwner::We(Box::new(BookingRow { booking, state, json: names["row"].take() })))
    }
}

/// Compares our `reference` with the one that the `template` reads. `None`: the row is ours.
fn owner_unless_ours(
    template: &Template,
    row: &Value,
    reference: &str,
    scope: &VariableScope,
) -> Result<Option<RowOwner>, MappingError> {
    // With a default, a list of bare ids would look like the bookings of other channels.
    if !row.is_object() && !row.is_array() {
        return Err(template.place.error("got a booking that is neither an object nor a list"));
    }
    // A number is not accepted: it would have lost the zeros at its beginning.
    let named = template.evaluate_as(scope, "a text or none", |value| {
        serde_json::from_value::<Option<String>>(value).ok()
    })?;
    let named = named.as_deref().unwrap_or_default().trim();
    if named.eq_ignore_ascii_case(reference) {
        return Ok(None);
    }
    // With a misspelt field and a default, every booking would be somebody else's, and the service
    // would book again.
    if mentions(row, &reference.to_ascii_lowercase()) {
        return Ok(Some(RowOwner::Doubtful(template.place.error(
            "does not give our reference, although the booking contains it; compare it with where \
             [create] puts `reference`, and with the `row` of the rule",
        ))));
    }
    Ok(Some(if named.is_empty() { RowOwner::Nobody } else { RowOwner::Other }))
}

/// Whether any text in the value contains the `reference`, which must be lowercase.
pub(super) fn mentions(value: &Value, reference: &str) -> bool {
    match value {
        Value::String(text) => {
            text.len() >= reference.len() && text.to_ascii_lowercase().contains(reference)
        }
        Value::Array(list) => list.iter().any(|one| mentions(one, reference)),
        Value::Object(fields) => fields.values().any(|one| mentions(one, reference)),
        Value::Null | Value::Bool(_) | Value::Number(_) => false,
    }
}

fn is_time(value: &Value) -> bool {
    value.is_null()
        || value.as_str().is_some_and(|text| entity::timestamp::Timestamp::parse(text).is_ok())
}

pub(super) fn booking_id(id: &Template, scope: &VariableScope) -> Result<String, MappingError> {
    id.evaluate_as(scope, "an id, which is a text or an integer", |value| {
        Some(value)
            .filter(|value| !value.is_boolean())
            .and_then(as_text)
            .filter(|id| is_booking_id(id))
    })
}
