//! Decides the values of an adopted reservation (pure). They have three sources: what somebody has
//! given, the request of a parked key, and the booking.

use entity::tables::reservation::Details;
use entity::timestamp::Timestamp;
use unicode_normalization::UnicodeNormalization as _;

use super::lookup::FoundBooking;
use super::{Adoption, AdoptionError, Source};
use crate::operator::OperatorError;

const ONLY_DAYS: &str = "the booking system shows only the day, so the time of day may not be the \
     caller's, and its `ensure` may get 422; give the times before you adopt it";

/// The values that one source has.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct KnownValues {
    pub(crate) item_code: Option<String>,
    pub(crate) reserved_by: Option<String>,
    pub(crate) quantity: Option<i32>,
    pub(crate) starts_at: Option<Timestamp>,
    pub(crate) ends_at: Option<Timestamp>,
    pub(crate) note: Option<String>,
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
    pub(super) warning: Option<&'static str>,
}

pub(super) fn reconcile(
    adoption: &Adoption,
    request: Option<&Details>,
    found: &FoundBooking,
) -> Result<AdoptedValues, AdoptionError> {
    let mut known = combine(adoption, request, KnownValues::of_booking(found))
        .ok_or(OperatorError::NotDescribed)?;
    let contradicted = contradicted_fields(adoption, &known, found);
    if !contradicted.is_empty() {
        return Err(AdoptionError::OtherValues(contradicted));
    }
    // `ensure` compares exactly, and a list may have other spaces or decomposed accents.
    if let (None, Some(described)) = (request, &found.described) {
        known.item_code.clone_from(&described.item_code);
        known.reserved_by.clone_from(&described.reserved_by);
    }
    // Each `PATCH` of our protocol sends the note, so an older one would overwrite the booking's.
    if adoption.values.note.is_none() && found.shown.differences(&known).contains(&"note") {
        known.note = found.shown.note().map(str::to_owned);
    }
    let current = found.shown.merged_into(&known).filter(|it| it.quantity > 0);
    let current = current.ok_or(AdoptionError::InvalidValues)?;
    let first = match request {
        Some(request) => Details { note: known.note, ..request.clone() },
        None => known,
    };
    let has_start = adoption.values.starts_at.is_some() || request.is_some();
    let warning = (!has_start && found.shown.has_only_days()).then_some(ONLY_DAYS);
    Ok(AdoptedValues { first, current, warning })
}

/// Returns the given fields that the booking shows with other values. Another item or guest may mean
/// that the id and the order number do not belong together.
fn contradicted_fields(
    Adoption { values: given, source, .. }: &Adoption,
    known: &Details,
    found: &FoundBooking,
) -> Vec<&'static str> {
    let mut fields = Vec::new();
    if let Some(described) = &found.described {
        for (name, given, shown) in [
            ("item_code", &given.item_code, &described.item_code),
            ("reserved_by", &given.reserved_by, &described.reserved_by),
        ] {
            if given.as_ref().is_some_and(|given| !looks_the_same(given, shown)) {
                fields.push(name);
            }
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

fn looks_the_same(one: &str, other: &str) -> bool {
    let [one, other] = [one, other].map(|text| String::from_iter(text.nfkc()));
    one.split_whitespace().eq(other.split_whitespace())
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
    let fits = (1..=longest).contains(&text.chars().count()) && !text.contains(char::is_control);
    if fits {
        Ok(text.to_owned())
    } else {
        Err(format!("must have 1 to {longest} characters without control characters"))
    }
}
