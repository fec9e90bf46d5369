//! Translates between the simulated system and the three protocols.

use chrono::TimeDelta;
use serde_json::{Value, json};

use super::bookings::{Booking, Status, Values, WrittenFields};
use super::profile::{Profile, Protocol};
use super::system::{Call, CallKind, Outcome};
use crate::common::wire::Message;

/// Answers the questions of OCTO that concern no booking.
pub fn catalogue(request: &Message) -> Option<Value> {
    let slot = |hour| {
        let start = Values::hour(hour).to_rfc3339();
        json!({"id": start, "localDateTimeStart": start, "status": "FREESALE"})
    };
    match request.start_line.split(' ').nth(1)? {
        "/supplier" => Some(json!({"name": "Rooms"})),
        "/products" => Some(json!([{
            "id": "room", "timeZone": "UTC", "availabilityType": "START_TIME",
            "options": [{"id": "DEFAULT", "units": [{"id": "adult"}]}]
        }])),
        "/availability" => Some((8..=12).map(slot).collect()),
        _ => None,
    }
}

pub fn read(request: &Message) -> Call {
    let words = Vec::from_iter(request.start_line.split(' '));
    let path = Vec::from_iter(words[1].split(['/', '=']).skip(2));
    let body: Value = serde_json::from_slice(&request.body).unwrap_or_default();
    let field = |pointers: &[&str]| pointers.iter().find_map(|pointer| body.pointer(pointer));
    let text = |pointers: &[&str]| field(pointers)?.as_str().map(str::to_owned);
    let kind = match (words[0], &path[..]) {
        ("GET", [_]) => CallKind::Lookup,
        ("POST", []) => CallKind::Create,
        ("POST", [_, "confirm"]) => CallKind::Confirm,
        ("PATCH", [_]) => CallKind::Change,
        ("DELETE", [_]) | ("POST", [_, "cancel"]) => CallKind::Cancel,
        _ => panic!("no protocol has {}", request.start_line),
    };
    let units = body["unitItems"].as_array().map(|units| units.len() as u64);
    Call {
        kind,
        target: text(&["/reference", "/uuid"]).unwrap_or_else(|| path[0].to_owned()),
        guest: text(&["/reserved_by", "/contact/fullName"]),
        key: request.header("Idempotency-Key").map(str::to_owned),
        fields: WrittenFields {
            quantity: field(&["/people", "/quantity"]).and_then(Value::as_u64).or(units),
            start: text(&["/from", "/starts_at", "/availabilityId"]).map(|at| at.parse().unwrap()),
            note: text(&["/note", "/notes"]),
        },
    }
}

pub fn write(outcome: &Outcome, target: &str, profile: &Profile) -> (u16, Value) {
    match (outcome, profile.protocol) {
        (Outcome::Failed(status), _) => (*status, json!({})),
        (Outcome::Done(booking), _) => (200, show(booking, profile)),
        (Outcome::Found(all), Protocol::Mapping) => {
            (200, all.iter().map(|booking| show(booking, profile)).collect())
        }
        (Outcome::Found(all), _) => {
            write(&all.last().cloned().map_or(Outcome::Gone, Outcome::Done), target, profile)
        }
        (Outcome::Gone, Protocol::Octo) => (400, json!({"error": "INVALID_BOOKING_UUID"})),
        (Outcome::Gone, Protocol::Own) => (404, json!({"reference": target})),
        (Outcome::Refused, Protocol::Octo) => (400, json!({"error": "UNPROCESSABLE_ENTITY"})),
        (Outcome::Refused | Outcome::Gone, _) => (409, json!({"error": true})),
    }
}

fn show(booking: &Booking, profile: &Profile) -> Value {
    let Booking { reference, values, note, .. } = booking;
    let (id, start) = (booking.id.to_string(), values.start.to_rfc3339());
    let end = (values.end() + TimeDelta::minutes(profile.adds_minutes)).to_rfc3339();
    let (status, in_octo) = match booking.status {
        Status::Held => ("held", "ON_HOLD"),
        Status::Pending => ("pending", "PENDING"),
        Status::Accepted => ("accepted", "CONFIRMED"),
        Status::Refused => ("refused", "REJECTED"),
        Status::Cancelled => ("cancelled", "CANCELLED"),
        Status::Expired => ("expired", "EXPIRED"),
    };
    match profile.protocol {
        Protocol::Mapping => json!({
            "id": id, "reference": reference, "status": status, "people": values.quantity,
            "from": start, "until": end, "note": note
        }),
        Protocol::Own => json!({
            "booking_id": id, "reference": reference,
            "status": if status == "accepted" { "confirmed" } else { status },
            "quantity": values.quantity, "starts_at": start, "ends_at": end, "note": note
        }),
        Protocol::Octo => {
            let unit = |number| json!({"uuid": format!("unit-{number}"), "unitId": "adult"});
            json!({
                "id": id, "uuid": reference, "status": in_octo, "availabilityId": start,
                "unitItems": Value::from_iter((0..values.quantity).map(unit)), "notes": note
            })
        }
    }
}
