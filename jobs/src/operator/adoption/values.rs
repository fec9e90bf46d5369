//! Decides the values of an adopted reservation (pure). They have three sources: what somebody has
//! given, the request of a parked key, and the booking.

use entity::spelling::looks_the_same;
use entity::tables::reservation::Details;
use entity::timestamp::Timestamp;

use super::lookup::FoundBooking;
use super::{Adoption, AdoptionError, Source};
use crate::booking::adapter::Adapter;
use crate::operator::OperatorError;

const ONLY_DAYS: &str = "the booking system shows only the day, so the time of day may not be the \
     caller's, and its `ensure` may get 422; give the times before you adopt it";
const NO_START: &str = "the item requires a start and none is known, so the caller's `ensure` and \
     `PATCH` can get 422 although the booking is active; give the start before you adopt it, \
     because no repetition adds it";
const NO_END: &str = "the item requires an end after the start and none is known, so a `PATCH` \
     without one gets 422, and a search or cancellation that uses the end can miss the booking; \
     before you adopt it, give the request's times or let staff correct the booking's end, because \
     no repetition adds it";
const NO_NOTE: &str = "the item requires a note and none is known, so a `PATCH` without one gets \
     422; only a first adoption with `keys adopt --note` stores it";

/// The values that one source has.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct KnownValues {
    pub item_code: Option<String>,
    pub reserved_by: Option<String>,
    pub quantity: Option<i32>,
    pub starts_at: Option<Timestamp>,
    pub ends_at: Option<Timestamp>,
    pub note: Option<String>,
}

impl From<Option<Details>> for KnownValues {
    fn from(details: Option<Details>) -> Self {
        details.map_or_else(Self::default, |details| Self {
            item_code: Some(details.item_code),
            reserved_by: Some(details.reserved_by),
            quantity: Some(details.quantity),
            starts_at: details.starts_at,
            ends_at: details.ends_at,
            note: details.note,
        })
    }
}

impl KnownValues {
    fn of_booking(found: &FoundBooking) -> Self {
        let (quantity, starts_at, ends_at) = found.shown.quantity_and_period();
        let quantity = quantity.and_then(|shown| i32::try_from(shown).ok());
        let shown = Self { quantity, starts_at, ends_at, ..Self::default() };
        shown.or(found.described.clone().into())
    }

    /// Takes each omitted value from `other`. Its end moves with our start, or the period could end
    /// before it begins.
    fn or(self, other: Self) -> Self {
        let starts = self.starts_at.zip(other.starts_at);
        let moved_us = starts.map_or(0, |(ours, other)| ours.micros() - other.micros());
        let moved_end = || Timestamp::from_micros(other.ends_at?.micros() + moved_us).ok();
        Self {
            ends_at: self.ends_at.or_else(moved_end),
            starts_at: self.starts_at.or(other.starts_at),
            item_code: self.item_code.or(other.item_code),
            reserved_by: self.reserved_by.or(other.reserved_by),
            quantity: self.quantity.or(other.quantity),
            note: self.note.or(other.note),
        }
    }

    fn into_details(self, client_reference: Option<String>) -> Option<Details> {
        Some(Details {
            client_reference,
            item_code: self.item_code?,
            reserved_by: self.reserved_by?,
            quantity: self.quantity?,
            starts_at: self.starts_at,
            ends_at: self.ends_at,
            note: self.note,
        })
    }
}

/// Combines the given values with the stored request, and then with the `rest`. No request changes
/// the item, the guest or the order number, so the stored ones count.
fn combine(adoption: &Adoption, request: Option<&Details>, rest: KnownValues) -> Option<Details> {
    let given = adoption.values.clone();
    match request {
        Some(request) => KnownValues { item_code: None, reserved_by: None, ..given }
            .or(Some(request.clone()).into())
            .or(rest)
            .into_details(request.client_reference.clone()),
        None => given.or(rest).into_details(adoption.order_number.clone()),
    }
}

/// Returns the values by which a lookup may search, if the item and the guest are known.
pub(super) fn for_lookup(adoption: &Adoption, request: Option<&Details>) -> Option<Details> {
    // No lookup searches by the quantity, because a change would hide the booking.
    combine(adoption, request, KnownValues { quantity: Some(1), ..KnownValues::default() })
}

pub(super) struct AdoptedValues {
    /// The earliest values that we know of.
    pub(super) first: Details,
    /// The same, with the quantity and the times that the booking has now.
    pub(super) current: Details,
    pub(super) warnings: Vec<String>,
}

/// Asks `system` only for its settings, and makes no call.
pub(super) fn reconcile(
    system: &dyn Adapter,
    adoption: &Adoption,
    request: Option<&Details>,
    found: &FoundBooking,
) -> Result<AdoptedValues, AdoptionError> {
    let given = &adoption.values;
    let mut known = combine(adoption, request, KnownValues::of_booking(found))
        .ok_or(OperatorError::NotDescribed)?;
    let item_codes = possible_item_codes(system, found);
    let contradicted = contradicted_fields(adoption, &known, found, &item_codes);
    if !contradicted.is_empty() {
        return Err(AdoptionError::OtherValues(contradicted));
    }
    let mut warnings = Vec::new();
    if let Some(request) = request {
        // The system has chosen any further time, and the caller does not expect it.
        known.starts_at = request.starts_at.and(known.starts_at);
        known.ends_at = request.ends_at.and(known.ends_at);
        warnings.extend(dropped_time_warnings(system, given, request));
    } else if let Some(described) = &found.described {
        // A list may have other spaces or decomposed accents than the request.
        if let Some(code) = find_item_code(&item_codes, &known.item_code) {
            known.item_code.clone_from(code);
        }
        if !system.properties().composes_names {
            known.reserved_by.clone_from(&described.reserved_by);
        }
        if given.item_code.is_none() && item_codes.len() > 1 {
            warnings.push(format!(
                "the codes {} book the same, so `ensure` gets 422 unless its caller has used the \
                 first; give the item before you adopt it",
                item_codes.join(", ")
            ));
        }
    }
    // A list with only days gives an end that is not after the start.
    if given.ends_at.is_some() && ends_too_early(&known) {
        known.ends_at = KnownValues::of_booking(found).ends_at;
    }
    drop_unusable_times(system, &mut known);
    // An older note would be in the way of each `PATCH` that has all fields.
    if given.note.is_none() && found.shown.differences(&known).contains(&"note") {
        known.note = found.shown.note().map(str::to_owned);
    }
    // The booking may have changed, so that its end is no longer after its start.
    let without_end = || found.shown.merged_into(&Details { ends_at: None, ..known.clone() });
    let current = found.shown.merged_into(&known).or_else(without_end);
    let current = current.filter(|it| it.quantity > 0).ok_or(AdoptionError::InvalidValues)?;
    warnings.extend(unknown_item_warning(system, &current.item_code));
    warnings.extend(missing_field_warnings(system, request, &current));
    let has_start = given.starts_at.is_some() || request.is_some();
    if !has_start && found.shown.has_only_days() && known.starts_at.or(known.ends_at).is_some() {
        warnings.push(ONLY_DAYS.into());
    }
    let first = match request {
        Some(request) => Details { note: known.note, ..request.clone() },
        None => known,
    };
    Ok(AdoptedValues { first, current, warnings })
}

/// Warns of each given time that the stored request lacks, if a `PATCH` may have added it after the
/// backup. Keeping a time that the system has chosen would block the caller's moves.
fn dropped_time_warnings(
    system: &dyn Adapter,
    given: &KnownValues,
    request: &Details,
) -> Vec<String> {
    let mut warnings = Vec::new();
    for (field, given, requested) in [
        ("starts_at", given.starts_at, request.starts_at),
        ("ends_at", given.ends_at, request.ends_at),
    ] {
        let can_be_added =
            !system.properties().never_changes && !system.item_forbids(&request.item_code, field);
        if given.is_some() && requested.is_none() && can_be_added {
            warnings.push(format!(
                "the stored request has no `{field}`, so the given one is dropped; a caller that \
                 has added this time must repeat that `PATCH` under a new key, or its next \
                 `PATCH` can erase the time in the booking"
            ));
        }
    }
    warnings
}

/// An unknown item does not prevent the adoption, because it may have been removed since it was
/// booked.
fn unknown_item_warning(system: &dyn Adapter, item_code: &str) -> Option<String> {
    let file = if system.properties().is_mapping { "BOOKING_MAPPING" } else { "OCTO_ITEMS" };
    system.lacks_item(item_code).then(|| {
        format!(
            "{file} has no item `{item_code}`, so the caller's `ensure`, `PATCH` and `DELETE` can \
             fail; if the code is wrong, as when a spreadsheet drops leading zeros, correct it \
             before you adopt it, because no repetition changes it; if the item was removed, \
             adopt it anyway"
        )
    })
}

/// Warns of the required fields that are unknown. They do not prevent the adoption, because an
/// order that is not adopted can book twice.
fn missing_field_warnings(
    system: &dyn Adapter,
    request: Option<&Details>,
    current: &Details,
) -> Vec<String> {
    let requires = |field| system.item_requires(&current.item_code, field);
    let can_change = !system.properties().never_changes;
    // A stored request may be older than the item's rule, and then gets no further time.
    let may_have_end = request.is_none_or(|request| request.ends_at.is_some());
    let mut warnings = Vec::new();
    if request.is_none() && current.starts_at.is_none() && requires("starts_at") {
        warnings.push(NO_START.into());
    }
    if may_have_end && current.ends_at.is_none() && requires("ends_at") {
        warnings.push(NO_END.into());
    }
    if can_change && current.note.is_none() && requires("note") {
        warnings.push(NO_NOTE.into());
    }
    warnings
}

/// Drops the times that no request could have had, although the booking and its export may show
/// them. A `PATCH` keeps the times that it does not name, and would be refused for these.
pub(super) fn drop_unusable_times(system: &dyn Adapter, details: &mut Details) {
    let Details { item_code, starts_at, ends_at, .. } = details;
    starts_at.take_if(|_| system.item_forbids(item_code, "starts_at"));
    ends_at.take_if(|_| system.item_forbids(item_code, "ends_at"));
    if ends_too_early(details) {
        details.ends_at = None;
    }
}

fn ends_too_early(details: &Details) -> bool {
    details.starts_at.zip(details.ends_at).is_some_and(|(start, end)| end <= start)
}

/// Returns the codes with which the booking may have been made, if it shows its item.
fn possible_item_codes(system: &dyn Adapter, found: &FoundBooking) -> Vec<String> {
    let Some(Details { item_code, .. }) = &found.described else { return Vec::new() };
    [vec![item_code.clone()], system.item_aliases(item_code)].concat()
}

fn find_item_code<'a>(codes: &'a [String], given: &str) -> Option<&'a String> {
    let exact = codes.iter().find(|code| *code == given);
    exact.or_else(|| codes.iter().find(|code| looks_the_same(code, given)))
}

/// Returns the given fields that the booking shows with other values. Another item or guest may mean
/// that the id and the order number do not belong together.
fn contradicted_fields(
    Adoption { values: given, source, .. }: &Adoption,
    known: &Details,
    found: &FoundBooking,
    item_codes: &[String],
) -> Vec<&'static str> {
    let mut fields = Vec::new();
    if let Some(Details { reserved_by: shown, .. }) = &found.described {
        if given.item_code.as_ref().is_some_and(|code| find_item_code(item_codes, code).is_none()) {
            fields.push("item_code");
        }
        if given.reserved_by.as_ref().is_some_and(|given| !looks_the_same(given, shown)) {
            fields.push("reserved_by");
        }
    }
    if matches!(source, Source::Operator { .. }) {
        let is_given = |field: &&str| match *field {
            "quantity" => given.quantity.is_some(),
            "starts_at" => given.starts_at.is_some(),
            "ends_at" => given.ends_at.is_some(),
            // Booking systems shorten texts, so a note contradicts nothing.
            _ => false,
        };
        fields.extend(found.shown.differences(known).into_iter().filter(is_given));
    }
    fields
}

pub(crate) fn parse_item_code(text: &str) -> Result<String, String> {
    parse_text(text, 64)
}

pub(crate) fn parse_guest(text: &str) -> Result<String, String> {
    parse_text(text, 128)
}

pub(crate) fn parse_note(text: &str) -> Result<String, String> {
    parse_text(text, 1000)
}

/// Accepts a text that a reservation can hold. The API has the same limits.
fn parse_text(text: &str, longest: usize) -> Result<String, String> {
    if (1..=longest).contains(&text.chars().count()) && !text.contains('\0') {
        Ok(text.to_owned())
    } else {
        Err(format!("must have 1 to {longest} characters, none of them U+0000"))
    }
}
