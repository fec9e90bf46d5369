//! The rules for a file without `[find]`. No lookup can correct a wrong conclusion, so such a file
//! may claim less, and the adapter believes less.

use serde_json::Value;

use super::document::{MappingError, TomlTable};
use super::rows::{BookingRow, State};
use super::{CallFailure, Mapping, RestBookingSystem};
use crate::booking::adapter::{Fault, WriteReply};
use crate::booking::shown::Shown;
use crate::booking::{Booking, Context};

/// Refuses the parts of a file that work only with lookups.
pub(super) fn check_tables(file: &TomlTable) -> Result<(), MappingError> {
    let is_false = |name: &str| {
        file.fields.get(name).is_some_and(|node| node.scalar() == Some(&Value::Bool(false)))
    };
    for name in ["change", "details", "keeps_cancelled"] {
        if let Some(node) = file.fields.get(name).filter(|_| !is_false(name)) {
            return Err(node.place.error("needs [find]; add that table, or remove this"));
        }
    }
    match file.fields.get("cancel") {
        Some(cancel) if !is_false("reuses_ids") => Err(cancel.place.error(
            "without [find] sends the stored id unchecked, which could cancel another guest's \
             booking. Remove [cancel], or, only if no id ever passes to another booking, write \
             `reuses_ids = false` above the first table",
        )),
        _ => Ok(()),
    }
}

/// Checks that the requests name their booking. A slice does not count, because two references or
/// ids may begin alike.
pub(super) fn check_requests(mapping: &Mapping) -> Result<(), MappingError> {
    let created = &mapping.create.sends.unsliced;
    if mapping.deduplicates.is_some() && !created.has("key") && !created.has("reference") {
        return Err(mapping.create.place.error(
            "sends neither the whole `key` nor the whole `reference`, so the system cannot \
             recognise a repetition; write `deduplicates = false`, or send one if the system \
             deduplicates by it; if it does not, a repetition books twice",
        ));
    }
    if let Some(reference) = &mapping.booking.reference
        && !created.has("reference")
        && !created.has("key")
    {
        return Err(reference.place.error("is never ours: [create] does not send `reference`"));
    }
    let Some(cancel) = &mapping.cancel else { return Ok(()) };
    if cancel.uses.has("row") {
        return Err(cancel.place.error("uses `row`, which needs [find]; use `booking_id`"));
    }
    if !cancel.sends.unsliced.has("booking_id") {
        return Err(cancel.place.error("must send the whole `booking_id` if there is no [find]"));
    }
    Ok(())
}

/// The booking to cancel, of which only the stored id is known.
pub(super) fn row_from_stored_id(context: &Context<'_>) -> Result<BookingRow, CallFailure> {
    let booking_id = context.booking_id.ok_or(CallFailure::NoEffect(Fault::NotBuilt))?;
    let booking = Booking { booking_id: booking_id.to_owned(), shown: Shown::default() };
    Ok(BookingRow { booking, state: State::Booked, json: Value::Null })
}

impl RestBookingSystem {
    /// Keeps a refusal from settling a key whose earlier call has an unknown outcome. The system
    /// may refuse because that call took effect. Our own refusal, as after an edit of `[items]`,
    /// says nothing about that call either.
    pub(super) fn ignore_refusal_of_retry<T>(
        &self,
        sent: WriteReply<T>,
        context: &Context<'_>,
    ) -> WriteReply<T> {
        if matches!(sent, WriteReply::Refused(_)) && context.was_sent && !self.mapping.has_find() {
            return WriteReply::NoEffect(Fault::RefusedRepetition);
        }
        sent
    }
}
