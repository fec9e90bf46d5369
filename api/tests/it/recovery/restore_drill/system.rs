//! The booking system of the drill. It notices each second booking when it is made, also one that is
//! cancelled later.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::{Arc, Mutex, MutexGuard};

use crate::common::mock;
use crate::common::wire::{HttpConnection, UnframedBody, response};
use crate::support::prelude::*;
use crate::support::rooms::MAPPING;
use crate::support::service::Setup;

/// The first two are within one searched period, and the third is beyond it.
pub const STARTS: [&str; 3] =
    ["2099-01-05T10:00:00Z", "2099-01-05T14:00:00Z", "2099-03-05T10:00:00Z"];
pub const ENDS: [&str; 3] =
    ["2099-01-05T11:00:00Z", "2099-01-05T15:00:00Z", "2099-03-05T11:00:00Z"];
pub const IN_FLIGHT_WINDOW_MS: u64 = 6000;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Protocol {
    #[default]
    Own,
    /// Our protocol, with deduplication alone.
    WithoutLookups,
    /// A mapping whose system deletes cancelled bookings, and reuses their ids.
    ByPeriod,
    Hashed,
    Octo,
}

/// What happens to the writes for one guest.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fault {
    /// They get 403, so the service knows that they had no effect.
    TurnedAway,
    /// They and their lookups get 500, without an effect.
    LostRequest,
    /// The same, after the effect.
    LostResponse,
    /// OCTO refuses the next `uuid`, as after the expiry of its hold.
    SpentReference,
}

#[derive(Clone, Debug, Default)]
pub struct Booking {
    pub id: String,
    pub reference: String,
    /// Differs from the reference only with OCTO.
    pub uuid: String,
    pub guest: String,
    /// In the words of OCTO.
    pub status: &'static str,
    /// The quantity, the times and the note, under the names of our API.
    pub values: Value,
}

impl Booking {
    pub fn is_active(&self) -> bool {
        matches!(self.status, "CONFIRMED" | "PENDING")
    }
}

#[derive(Default)]
pub struct State {
    pub protocol: Protocol,
    pub bookings: Vec<Booking>,
    pub faults: BTreeMap<String, Fault>,
    /// The guests for whom a fault has happened.
    pub faulted: BTreeSet<String>,
    /// The guests whose next booking waits, with the status that staff will give it.
    pub decisions: BTreeMap<String, &'static str>,
    pub orders_per_guest: BTreeMap<String, usize>,
    pub second_bookings: Vec<String>,
    guests_by_uuid: BTreeMap<String, String>,
}

pub struct System(Arc<Mutex<State>>, u16);

/// All that the operator can get from the booking system.
pub struct Staff<'a>(&'a System);

impl Staff<'_> {
    pub fn export(&self) -> Vec<Booking> {
        self.0.state().bookings.clone()
    }

    pub fn has_lookups(&self) -> bool {
        self.0.state().protocol != Protocol::WithoutLookups
    }

    pub fn cancel(&self, id: &str) {
        self.0.state().write(id, "cancel", &Value::Null);
    }

    pub fn change(&self, id: &str, values: &Value) {
        self.0.state().write(id, "change", values);
    }
}

impl System {
    pub async fn start(protocol: Protocol) -> Self {
        let state = Arc::new(Mutex::new(State { protocol, ..State::default() }));
        let port = mock::serve(&state, serve).await;
        Self(state, port)
    }

    pub fn state(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap()
    }

    pub fn staff(&self) -> Staff<'_> {
        Staff(self)
    }

    pub fn active_bookings(&self, guest: &str) -> Vec<Booking> {
        self.state().active_bookings(guest)
    }

    pub fn decide(&self, guest: &str) {
        let mut state = self.state();
        let decision = state.decisions.remove(guest).unwrap();
        let pending = state.bookings.iter_mut().filter(|it| it.status == "PENDING");
        pending.filter(|it| it.guest == guest).for_each(|it| it.status = decision);
    }

    pub fn decide_pending_bookings(&self) {
        let decisions = self.state().decisions.clone();
        decisions.keys().for_each(|guest| self.decide(guest));
    }

    pub fn configure(&self, setup: Setup, folder: &Path) -> Setup {
        let setup = setup.set("BOOKING_URL", format!("http://127.0.0.1:{}", self.1));
        let setup = setup.set("BOOKING_TIMEOUT", "5s").set("ABSENT_AFTER", "1s").set("LEASE", "8s");
        // The keys that always fail would open the item's circuit breaker, and could take all its probes.
        let setup = setup.set("BOOKING_CONCURRENCY", "off").set("RECOVERY_CALLS", 32);
        let file = |text: &str| {
            std::fs::write(folder.join("system.toml"), text).unwrap();
            "system.toml"
        };
        let mapping = MAPPING
            .replace("\"10m\"", "'1s'\nrules = [{ status = 403, is = 'misconfigured' }]")
            .replace("[create]", "[create]\njson.reserved_by = '= reserved_by'");
        let own =
            |setup: Setup| setup.set("BOOKING_IDEMPOTENT", true).set("BOOKING_PARTIAL_PATCH", true);
        let mapping = match self.state().protocol {
            Protocol::Own => return own(setup),
            Protocol::WithoutLookups => return own(setup).set("BOOKING_LOOKUP", false),
            Protocol::Octo => {
                let items = "items.ROOM = { product = 'room', option = 'DEFAULT', unit = 'adult' }";
                return setup.set("BOOKING_PROTOCOL", "octo").set("OCTO_ITEMS", file(items));
            }
            Protocol::ByPeriod => mapping.replace(
                "query.reference = \"= reference\"",
                "query.from = '= window.start'\nquery.until = '= window.end'",
            ),
            Protocol::Hashed => mapping + "[reference]\nalphabet = 'ABCDEFGHJKLMNPQR'\nlength = 16",
        };
        setup
            .unset("ABSENT_AFTER")
            .set("BOOKING_PROTOCOL", "rest")
            .set("BOOKING_MAPPING", file(&mapping))
    }
}

async fn serve(state: Arc<Mutex<State>>, mut wire: HttpConnection) {
    while let Ok(request) = wire.read(UnframedBody::Empty).await {
        let words = Vec::from_iter(request.start_line.split(' '));
        let body = serde_json::from_slice(&request.body).unwrap_or_default();
        let (status, body) = state.lock().unwrap().answer(words[0], words[1], &body);
        let _ = wire
            .write(&response(status, "application/json", &[], body.to_string().as_bytes()))
            .await;
    }
}

/// Returns the first of these fields that the body has. Each protocol has its own names.
fn field<'a>(body: &'a Value, pointers: &[&str]) -> Option<&'a Value> {
    pointers.iter().find_map(|pointer| body.pointer(pointer))
}

fn text(body: &Value, pointers: &[&str]) -> String {
    field(body, pointers).and_then(Value::as_str).unwrap().to_owned()
}

impl State {
    fn active_bookings(&self, guest: &str) -> Vec<Booking> {
        self.bookings.iter().filter(|it| it.guest == guest && it.is_active()).cloned().collect()
    }

    fn position(&self, target: &str) -> Option<usize> {
        self.bookings.iter().position(|it| it.uuid == target || it.id == target)
    }

    fn answer(&mut self, method: &str, target: &str, body: &Value) -> (u16, Value) {
        let (path, query) = target.split_once('?').unwrap_or((target, ""));
        let slot = |start| json!({"id": start, "localDateTimeStart": start, "status": "FREESALE"});
        let product = json!({
            "id": "room", "timeZone": "UTC", "availabilityType": "START_TIME",
            "options": [{"id": "DEFAULT", "units": [{"id": "adult"}]}]
        });
        match (method, &Vec::from_iter(path.split('/'))[1..]) {
            (_, ["products"]) => (200, json!([product])),
            (_, ["availability"]) => (200, json!(STARTS.map(slot))),
            ("GET", _) if self.protocol == Protocol::WithoutLookups => self.gone(""),
            ("GET", ["bookings"]) => self.search(query),
            ("GET", ["bookings", uuid]) if self.fails_lookup(uuid) => (500, json!({})),
            ("GET", ["bookings", uuid]) => match self.position(uuid) {
                Some(at) => (200, self.show(&self.bookings[at])),
                None => self.gone(uuid),
            },
            ("POST", ["bookings"]) => self.create(body),
            ("PATCH", ["bookings", target]) => self.write(target, "change", body),
            ("DELETE", ["bookings", target]) => self.write(target, "cancel", body),
            ("POST", ["bookings", target, action]) => self.write(target, action, body),
            _ => self.gone(""),
        }
    }

    fn fails_lookup(&self, uuid: &str) -> bool {
        let guest = self.guests_by_uuid.get(uuid).filter(|guest| self.faulted.contains(*guest));
        let fault = guest.and_then(|guest| self.faults.get(guest));
        matches!(fault, Some(Fault::LostRequest | Fault::LostResponse))
    }

    fn search(&self, query: &str) -> (u16, Value) {
        let query = BTreeMap::from_iter(form_urlencoded::parse(query.as_bytes()).into_owned());
        let matches = |booking: &&Booking| match query.get("reference") {
            Some(reference) => booking.reference == *reference,
            None => {
                (&query["from"]..&query["until"]).contains(&&text(&booking.values, &["/starts_at"]))
            }
        };
        // An unreadable row fails only the lookups of its own booking.
        let show = |booking: &Booking| match self.fails_lookup(&booking.uuid) {
            true => changed(&self.show(booking), json!({"state": "unreadable"})),
            false => self.show(booking),
        };
        (200, self.bookings.iter().filter(matches).map(show).collect())
    }

    fn create(&mut self, body: &Value) -> (u16, Value) {
        let guest = text(body, &["/reserved_by", "/contact/fullName"]);
        let uuid = text(body, &["/reference", "/uuid"]);
        self.guests_by_uuid.insert(uuid.clone(), guest.clone());
        if let Some(failure) = self.fault_before(&guest) {
            return failure;
        }
        let deduplicates = !matches!(self.protocol, Protocol::ByPeriod | Protocol::Hashed);
        if let Some(at) = self.position(&uuid).filter(|_| deduplicates) {
            return self.respond(&self.bookings[at].clone());
        }
        let id = (1..1000).map(|id| id.to_string()).find(|id| self.position(id).is_none()).unwrap();
        let reference = text(body, &["/reference", "/resellerReference"]);
        let values = with_written_fields(json!({}), body);
        let booking = Booking { id, reference, uuid, guest, status: "ON_HOLD", values };
        self.bookings.push(booking.clone());
        match self.protocol {
            Protocol::Octo => (200, self.show(&booking)),
            _ => self.write(&booking.id, "confirm", body),
        }
    }

    fn write(&mut self, target: &str, action: &str, body: &Value) -> (u16, Value) {
        let Some(at) = self.position(target) else { return self.gone(target) };
        let mut booking = self.bookings[at].clone();
        let guest = booking.guest.clone();
        if let Some(failure) = self.fault_before(&guest) {
            return failure;
        }
        match action {
            "confirm" if booking.status == "ON_HOLD" => {
                if self.active_bookings(&guest).len() >= self.orders_per_guest[&guest] {
                    self.second_bookings.push(guest.clone());
                }
                booking.status =
                    if self.decisions.contains_key(&guest) { "PENDING" } else { "CONFIRMED" };
            }
            "change" if booking.is_active() => {
                booking.values = with_written_fields(booking.values, body)
            }
            "cancel" => booking.status = "CANCELLED",
            _ => {}
        }
        self.bookings[at] = booking.clone();
        self.bookings.retain(|it| it.status != "CANCELLED" || self.protocol != Protocol::ByPeriod);
        self.respond(&booking)
    }

    fn fault_before(&mut self, guest: &str) -> Option<(u16, Value)> {
        let failure = match self.faults.get(guest)? {
            Fault::LostResponse => return None,
            Fault::TurnedAway => (403, json!({"error": "FORBIDDEN"})),
            Fault::LostRequest => (500, json!({})),
            Fault::SpentReference => {
                self.faults.remove(guest);
                self.gone("")
            }
        };
        self.faulted.insert(guest.to_owned());
        Some(failure)
    }

    fn respond(&mut self, booking: &Booking) -> (u16, Value) {
        if self.faults.get(&booking.guest) == Some(&Fault::LostResponse) {
            self.faulted.insert(booking.guest.clone());
            return (500, json!({}));
        }
        (200, self.show(booking))
    }

    fn gone(&self, reference: &str) -> (u16, Value) {
        let status = if self.protocol == Protocol::Octo { 400 } else { 404 };
        (status, json!({"error": "INVALID_BOOKING_UUID", "reference": reference}))
    }

    fn show(&self, booking: &Booking) -> Value {
        let Booking { id, reference, uuid, guest, status, values } = booking;
        let [quantity, start, end, note] =
            ["quantity", "starts_at", "ends_at", "note"].map(|name| &values[name]);
        let unit = |number| json!({"uuid": format!("unit-{number}"), "unitId": "adult"});
        match self.protocol {
            Protocol::Own | Protocol::WithoutLookups => json!({
                "booking_id": id, "reference": reference, "status": status, "item_code": "ROOM",
                "reserved_by": guest, "quantity": quantity, "starts_at": start, "ends_at": end,
                "note": note
            }),
            Protocol::ByPeriod | Protocol::Hashed => json!({
                "id": id, "reference": reference, "people": quantity, "from": start, "until": end,
                "note": note, "state": if booking.is_active() { "booked" } else { "cancelled" }
            }),
            Protocol::Octo => json!({
                "id": id, "uuid": uuid, "status": status, "productId": "room", "optionId": "DEFAULT",
                "availabilityId": start, "contact": {"fullName": guest}, "notes": note,
                "unitItems": Value::from_iter((0..quantity.as_u64().unwrap()).map(unit))
            }),
        }
    }
}

fn with_written_fields(mut values: Value, body: &Value) -> Value {
    for (name, pointers) in [
        ("quantity", &["/quantity", "/people"][..]),
        ("starts_at", &["/starts_at", "/from", "/availabilityId"]),
        ("ends_at", &["/ends_at", "/until"]),
        ("note", &["/note", "/notes"]),
    ] {
        if let Some(value) = field(body, pointers) {
            values[name] = value.clone();
        }
    }
    if let Some(units) = body["unitItems"].as_array() {
        values["quantity"] = units.len().into();
    }
    values
}
