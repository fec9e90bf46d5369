//! Random changes through every adapter, against a system that adjusts values and staff who edit
//! them. A field that the caller did not set keeps its value, and a refusal has changed nothing.
//! `CHAOS_SEED` chooses other cases.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use chrono::{DateTime, SecondsFormat, TimeDelta, Utc};

use crate::common::mock;
use crate::common::seeded_rng::{SeededRng, seed};
use crate::common::wire::{HttpConnection, UnframedBody, response};
use crate::support::prelude::*;

tests!("slow": sqlite [
    our_protocol,
    a_mapping,
    octo,
]);

const RESERVATIONS: usize = 48;
const CHANGES: usize = 4;
const FIELDS: [&str; 6] = ["quantity", "starts_at", "ends_at", "note", "reserved_by", "item_code"];
/// The names of the first four in `mappings/json-server.toml`.
const MAPPED: [&str; 4] = ["people", "from", "until", "note"];

#[derive(Clone, Copy, PartialEq, Debug)]
enum Protocol {
    Own,
    Mapping,
    Octo,
}

/// What the system does to each value that a request has.
#[derive(Clone, Copy, PartialEq, Debug)]
enum Quirk {
    None,
    AddsMinutes,
    RoundsStart,
    AssignsSlot,
    CapsQuantity,
    PrefixesNote,
    /// It stores the whole note, and shows its beginning.
    ShortensNote,
}

/// What happens to the calls of one change.
#[derive(Clone, Copy, PartialEq, Debug)]
enum Fault {
    None,
    LosesRequest,
    LosesResponse,
    Refuses,
    Ignores,
}

struct Booking {
    values: Value,
    quirk: Quirk,
    fault: Fault,
    is_confirmed: bool,
}

struct System {
    protocol: Protocol,
    /// By reference, which is also the system's id.
    bookings: BTreeMap<String, Booking>,
}

const QUIRKS: [Quirk; 7] = [
    Quirk::None,
    Quirk::AddsMinutes,
    Quirk::RoundsStart,
    Quirk::AssignsSlot,
    Quirk::CapsQuantity,
    Quirk::PrefixesNote,
    Quirk::ShortensNote,
];

/// The time this many quarters of an hour after 08:00.
fn quarter(number: u64) -> Value {
    later(&json!("2099-01-05T08:00:00Z"), 15 * number as i64)
}

fn later(time: &Value, minutes: i64) -> Value {
    let time: DateTime<Utc> = time.as_str().unwrap().parse().unwrap();
    (time + TimeDelta::minutes(minutes)).to_rfc3339_opts(SecondsFormat::Secs, true).into()
}

impl Booking {
    fn write(&mut self, fields: &Value) {
        for (name, value) in fields.as_object().unwrap() {
            self.values[name] = match (self.quirk, name.as_str(), value) {
                (Quirk::AddsMinutes, "ends_at", Value::String(_)) => later(value, 15),
                (Quirk::RoundsStart, "starts_at", Value::String(time)) => {
                    json!(format!("{}00:00Z", &time[..14]))
                }
                (Quirk::CapsQuantity, "quantity", _) => json!(value.as_u64().unwrap().min(3)),
                (Quirk::PrefixesNote, "note", Value::String(text)) if !text.is_empty() => {
                    json!(format!("Web: {text}"))
                }
                _ => value.clone(),
            };
        }
    }

    fn show(&self, reference: &str, protocol: Protocol) -> Value {
        let mut shown = self.values.clone();
        if let (Quirk::ShortensNote, Some(note)) = (self.quirk, self.values["note"].as_str()) {
            shown["note"] = note.chars().take(12).collect::<String>().into();
        }
        match protocol {
            Protocol::Own => {
                (shown["booking_id"], shown["reference"]) = (reference.into(), reference.into());
                shown
            }
            Protocol::Mapping => {
                let values = MAPPED.into_iter().zip(FIELDS.map(|name| shown[name].clone()));
                values.chain(["id", "reference"].map(|name| (name, reference.into()))).collect()
            }
            Protocol::Octo => {
                let unit = |number| json!({"uuid": format!("unit-{number}"), "unitId": "adult"});
                json!({
                    "id": reference, "uuid": reference, "notes": shown["note"],
                    "status": if self.is_confirmed { "CONFIRMED" } else { "ON_HOLD" },
                    "availabilityId": shown["starts_at"],
                    "unitItems": Value::from_iter((0..shown["quantity"].as_u64().unwrap()).map(unit)),
                })
            }
        }
    }
}

impl System {
    /// The fields that a request has, under our names.
    fn read(&self, body: &Value) -> Value {
        let theirs: &[&str] = match self.protocol {
            Protocol::Own => &FIELDS,
            Protocol::Mapping => &MAPPED,
            Protocol::Octo => &["unitItems", "availabilityId", "", "notes"],
        };
        let value = |name| {
            Some(body.get(name)?.as_array().map_or(body[name].clone(), |it| it.len().into()))
        };
        FIELDS
            .into_iter()
            .zip(theirs)
            .filter_map(|(ours, name)| Some((ours, value(*name)?)))
            .collect()
    }

    fn answer(&mut self, method: &str, target: &str, body: &Value) -> (u16, Value) {
        let (protocol, fields) = (self.protocol, self.read(body));
        let slot = |hour: u64| {
            let start = quarter(4 * hour);
            json!({"id": start, "localDateTimeStart": start, "status": "FREESALE"})
        };
        match target {
            "/supplier" => return (200, json!({"name": "Rooms"})),
            "/products" => {
                let options = json!([{"id": "DEFAULT", "units": [{"id": "adult"}]}]);
                let room = json!({"id": "room", "timeZone": "UTC", "availabilityType": "START_TIME", "options": options});
                return (200, json!([room]));
            }
            "/availability" => return (200, (0..8).map(slot).collect()),
            _ => {}
        }
        let named = body["reference"].as_str().or(body["uuid"].as_str());
        let reference = named.or(target.split(['/', '=']).nth(2)).unwrap_or_default();
        if (method, target) == ("POST", "/bookings") && !self.bookings.contains_key(reference) {
            // The note of a new reservation begins with the number of its quirk.
            let number = fields["note"].as_str().unwrap()[..1].parse::<usize>().unwrap();
            let (quirk, fault) = (QUIRKS[number], Fault::None);
            let mut booking = Booking { values: json!({}), quirk, fault, is_confirmed: false };
            booking.write(&fields);
            if booking.values["starts_at"].is_null() {
                booking.write(&json!({"starts_at": quarter(4), "ends_at": quarter(20)}));
            }
            self.bookings.insert(reference.into(), booking);
        }
        let Some(booking) = self.bookings.get_mut(reference) else {
            return match protocol {
                Protocol::Own => (404, json!({"reference": reference})),
                Protocol::Mapping => (200, json!([])),
                Protocol::Octo => (400, json!({"error": "INVALID_BOOKING_UUID"})),
            };
        };
        booking.is_confirmed |= target.ends_with("/confirm");
        match (method, booking.fault) {
            ("PATCH", Fault::None) => booking.write(&fields),
            ("PATCH", Fault::Refuses) => return (409, json!({"error": "UNPROCESSABLE_ENTITY"})),
            ("PATCH", Fault::LosesRequest | Fault::LosesResponse) => {
                if std::mem::replace(&mut booking.fault, Fault::None) == Fault::LosesResponse {
                    booking.write(&fields);
                }
                return (504, json!({}));
            }
            _ => {}
        }
        let shown = booking.show(reference, protocol);
        match (method, protocol) {
            ("GET", Protocol::Mapping) => (200, json!([shown])),
            ("POST", Protocol::Mapping) => (201, shown),
            _ => (200, shown),
        }
    }
}

async fn serve(system: Arc<Mutex<System>>, mut wire: HttpConnection) {
    while let Ok(request) = wire.read(UnframedBody::Empty).await {
        let words = Vec::from_iter(request.start_line.split(' '));
        let body = serde_json::from_slice(&request.body).unwrap_or_default();
        let (status, body) = system.lock().unwrap().answer(words[0], words[1], &body);
        let _ = wire
            .write(&response(status, "application/json", &[], body.to_string().as_bytes()))
            .await;
    }
}

async fn start_service(case: &Case, protocol: Protocol, port: u16) -> Service {
    let setup = case.program("api").set("BOOKING_URL", format!("http://127.0.0.1:{port}"));
    let setup = setup.set("BOOKING_TIMEOUT", "1s").set("BOOKING_CONCURRENCY", "off");
    let file = case.folder().join("system.toml");
    let setup = match protocol {
        Protocol::Own => setup.set("BOOKING_PARTIAL_PATCH", true),
        Protocol::Mapping => {
            let text = include_str!("../../../../mappings/json-server.toml")
                .replace("\"60s\"", "\"500ms\"")
                .replace(
                    "status = 404, is = \"refused\"",
                    "status = 409, when = \"= body.error is defined\", is = \"refused\"",
                );
            std::fs::write(&file, text).unwrap();
            let setup = setup.unset("ABSENT_AFTER").set("BOOKING_PROTOCOL", "rest");
            setup.set("BOOKING_MAPPING", file.display())
        }
        Protocol::Octo => {
            let items = "[items.ROOM-101]\nproduct = 'room'\noption = 'DEFAULT'\nunit = 'adult'";
            std::fs::write(&file, items).unwrap();
            setup.set("BOOKING_PROTOCOL", "octo").set("OCTO_ITEMS", file.display())
        }
    };
    setup.start().await
}

/// Returns new values for some fields. Ends lie close together, so that an adjusted one often
/// equals an earlier one.
fn draw_values(rng: &mut SeededRng, protocol: Protocol, is_staff: bool) -> Value {
    let whole_hours = is_staff || protocol == Protocol::Octo;
    let start = if whole_hours { 4 * rng.between(0, 3) } else { rng.between(0, 12) };
    let author = if is_staff { "staff" } else { "guest" };
    let values = [
        ("quantity", json!(rng.between(1, if is_staff { 3 } else { 4 }))),
        ("starts_at", quarter(start)),
        ("ends_at", quarter(rng.between(19, 22))),
        ("note", json!(format!("{author} {} must not eat nuts", rng.between(1, 99)))),
        ("reserved_by", json!("Hanako Yamada")),
        ("item_code", json!("ROOM-102")),
    ];
    let chances = if is_staff { [15, 15, 15, 15, 5, 5] } else { [35, 35, 45, 35, 0, 0] };
    let drawn = values.into_iter().zip(chances).filter(|(_, chance)| rng.percent(*chance));
    drawn.map(|it| it.0).filter(|it| (protocol, it.0) != (Protocol::Octo, "ends_at")).collect()
}

/// Books, and makes some changes. Returns their statuses, or the first broken rule.
async fn run_reservation(
    case: &Case,
    service: &Service,
    system: &Mutex<System>,
    number: usize,
) -> Result<Vec<u16>, String> {
    let protocol = system.lock().unwrap().protocol;
    let mut rng = SeededRng::of(seed(), &number.to_string());
    let quirk = QUIRKS[number % QUIRKS.len()];
    let mut request = json!({
        "item_code": "ROOM-101", "quantity": 2, "reserved_by": "hanako", "starts_at": quarter(4),
        "note": format!("{} wants a seat at the window", number % QUIRKS.len()),
    });
    match (protocol, quirk) {
        (Protocol::Octo, _) => {}
        (_, Quirk::AssignsSlot) => request["starts_at"] = Value::Null,
        _ => request["ends_at"] = quarter(20),
    }
    let id = service.settle(&case.key(), &request).await.expect_reserved().id();
    let values = || system.lock().unwrap().bookings[&id].values.clone();
    let mut statuses = Vec::new();
    for _ in 0..CHANGES {
        let faults = [Fault::LosesRequest, Fault::LosesResponse, Fault::Refuses, Fault::Ignores];
        let fault = if rng.percent(35) { *rng.one_of(&faults) } else { Fault::None };
        if let Some(booking) = system.lock().unwrap().bookings.get_mut(&id) {
            let edits = draw_values(&mut rng, protocol, true);
            booking.values.as_object_mut().unwrap().extend(edits.as_object().unwrap().clone());
            booking.fault = fault;
        }
        let ours = service.reservation(&id).await.json();
        let mut draws = std::iter::repeat_with(|| draw_values(&mut rng, protocol, false));
        let set = draws.find(|set| *set != json!({})).unwrap();
        let mut body = set.clone();
        // An SDK sends null for each field in which the reservation has no value.
        if quirk == Quirk::AssignsSlot && rng.percent(50) {
            for name in ["starts_at", "ends_at", "note"] {
                body[name] = set.get(name).unwrap_or(&ours[name]).clone();
            }
        }
        let before = values();
        let reply = service.patch(&id, &case.key(), "*", &body).until_final().await;
        let after = values();
        let broken = FIELDS.into_iter().find_map(|name| {
            // No request with all fields can keep an end that the system is not known to adjust.
            let is_unavoidable = (quirk, name) == (Quirk::AddsMinutes, "ends_at")
                && protocol != Protocol::Own
                && ours["differences"].get(name).is_none();
            let is_untold = name != "note"
                && set.get(name).is_some_and(|new| *new != ours[name] && *new != after[name])
                && reply.status == 200
                && reply.json()["differences"][name] != after[name];
            match before[name] == after[name] {
                false if reply.status != 200 => Some(format!("a refusal has changed {name}")),
                false if body[name].is_null() && !is_unavoidable => {
                    Some(format!("{name} was not set"))
                }
                _ => is_untold.then(|| format!("`differences` lacks {name}")),
            }
        });
        if let Some(rule) = broken {
            return Err(format!(
                "{rule}: {quirk:?}, {fault:?}\n  ours {ours}\n  sent {body}\n  from {before}\n  to   {after}\n  got  {}",
                reply.text()
            ));
        }
        statuses.push(reply.status);
    }
    Ok(statuses)
}

async fn run(case: &Case, protocol: Protocol) {
    let system = Arc::new(Mutex::new(System { protocol, bookings: BTreeMap::new() }));
    let service = start_service(case, protocol, mock::serve(&system, serve).await).await;
    let runs = (0..RESERVATIONS).map(|number| run_reservation(case, &service, &system, number));
    let results = futures_util::future::join_all(runs).await;
    let broken = Vec::from_iter(results.iter().filter_map(|it| it.clone().err()));
    assert!(
        broken.is_empty(),
        "{} reservations broke a rule:\n{}",
        broken.len(),
        broken.join("\n")
    );
    // A service that refuses everything keeps both rules.
    let statuses = Vec::from_iter(results.into_iter().flatten().flatten());
    let count = |status| statuses.iter().filter(|it| **it == status).count();
    let least = statuses.len() / 3;
    assert!(count(200) >= least && count(422) > 0, "{statuses:?}");
}

async fn our_protocol(case: &Case) {
    run(case, Protocol::Own).await;
}

async fn a_mapping(case: &Case) {
    run(case, Protocol::Mapping).await;
}

async fn octo(case: &Case) {
    run(case, Protocol::Octo).await;
}
