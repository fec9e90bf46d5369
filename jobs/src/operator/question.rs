//! What an operator must find out to settle a key. That depends on its operation: an active booking
//! shows that a creation took effect, that a cancellation did not, and nothing about a change.

use entity::key::{KeyState, Operation, Record};
use entity::tables::change_history::CHANGEABLE;
use entity::tables::reservation::{Details, Reservation};
use program::terminal::printable;
use serde_json::{Value, json};

use super::Finding;
use crate::engine::representation;

/// A field that an unsettled change would alter.
#[derive(Debug)]
pub struct ChangedField {
    pub name: &'static str,
    pub before: Value,
    pub requested: Value,
}

/// Returns the values to compare with the booking system, if `key` is a change with an unknown
/// outcome. Only then does the reservation still have the values from before.
pub fn changed_fields(key: &Record, reservation: &Reservation) -> Option<Vec<ChangedField>> {
    if (key.operation, key.key_state()) != (Operation::Change, KeyState::OutcomeUnknown) {
        return None;
    }
    let values = |Details { quantity, starts_at, ends_at, note, .. }: &Details| {
        let in_order: [Value; CHANGEABLE.len()] =
            [json!(quantity), json!(starts_at), json!(ends_at), json!(note)];
        in_order
    };
    let requested = values(&representation::stored_details(key).ok()?);
    let pairs = CHANGEABLE.into_iter().zip(values(&reservation.details)).zip(requested);
    let fields = pairs.map(|((name, before), requested)| ChangedField { name, before, requested });
    Some(fields.filter(|field| field.before != field.requested).collect())
}

/// Returns the lines of `keys show` that ask the question, and give the flag for each answer.
pub(crate) fn format_question(key: &Record, reservation: Option<&Reservation>) -> String {
    let (question, yes, no) = match key.operation {
        Operation::Create => ("does the booking system have this booking?", "booked", "not booked"),
        Operation::Change => ("which values does the booking have?", "changed", "unchanged"),
        Operation::Cancel => ("is the booking cancelled there?", "cancelled", "still active"),
    };
    let reference = &key.reference;
    let partly = match key.operation {
        Operation::Change => {
            "if partly changed use --booking-id too; the reservation and its 200 then also show \
             the unsaved values\n"
        }
        Operation::Create | Operation::Cancel => "",
    };
    format!(
        "to check          {question}\n{}\
         if {yes:<15}keys resolve {reference} --booking-id ID --reason TEXT\n\
         if {no:<15}keys resolve {reference} --not-booked --reason TEXT\n{partly}",
        format_changed_fields(key, reservation)
    )
}

/// Says what a finding means for a change or a cancellation. The flags are named after creations.
pub(crate) fn format_meaning(
    key: &Record,
    finding: &Finding,
    reservation: Option<&Reservation>,
    is_dry_run: bool,
) -> String {
    let meaning = match (key.operation, finding) {
        (Operation::Create, _) => return String::new(),
        (Operation::Cancel, Finding::Booked(_)) if is_dry_run => {
            "the booking was cancelled; if it is still active, use --not-booked instead, or it \
             stays active behind a cancelled reservation"
        }
        (Operation::Cancel, Finding::Booked(_)) => {
            "the booking was cancelled; if it is still active, cancel it in the booking system, \
             because the service no longer will"
        }
        (Operation::Change, Finding::Booked(_)) if is_dry_run => {
            "the booking was changed; if it has the values from before, use --not-booked instead, \
             or the reservation differs from it"
        }
        (Operation::Change, Finding::Booked(_)) => {
            "the booking was changed; if it has the values from before, change it in the booking \
             system, because the service no longer will"
        }
        (Operation::Cancel, Finding::NotBooked) => {
            "the booking is still active; the reservation stays confirmed, so cancel it again"
        }
        (Operation::Change, Finding::NotBooked) => {
            "the booking is unchanged; its caller must send the change again, under a new key, and \
             first correct a value that always fails, or the reservation is blocked again"
        }
    };
    let records = if is_dry_run { "would record" } else { "records" };
    let mut text = format!("this {records} that {meaning}\n");
    if let (Finding::Booked(entered), Some(Reservation { booking_id, .. })) = (finding, reservation)
        && entered != booking_id
    {
        text += &format!("the stored booking id {} stays\n", printable(booking_id));
    }
    text + &format_changed_fields(key, reservation)
}

/// The values are JSON, so a note cannot begin a line of its own.
fn format_changed_fields(key: &Record, reservation: Option<&Reservation>) -> String {
    let fields = reservation.and_then(|it| changed_fields(key, it)).unwrap_or_default();
    let line = |ChangedField { name, before, requested }| {
        format!("{name:<18}{before} before, {requested} if changed\n")
    };
    fields.into_iter().map(line).collect()
}
