//! The bookings, and how requests change them.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};

use super::booking::SystemCapabilities;
use super::booking_request::BookingRequest;
use super::calls::BookingCalls;

#[derive(Clone, Debug)]
pub struct Booking {
    pub booking_id: String,
    pub reference: String,
    pub item_code: String,
    pub details: Value,
    pub cancelled: bool,
    key: String,
}

/// The state of the booking system.
#[derive(Default)]
pub struct BookingStore {
    pub bookings: Vec<Booking>,
    pub sends: BookingCalls,
    /// References whose bookings fail with an unknown outcome.
    pub out_of_order: BTreeSet<String>,
    /// References whose sends all stay unknown until their key is forgotten.
    pub to_be_forgotten: BTreeSet<String>,
    pub forgotten: BTreeSet<String>,
    /// References whose lookups get the page of a gateway.
    pub behind_gateway: BTreeSet<String>,
    /// The reference and the item of each POST that got a gateway's 200, or a garbled response of a
    /// system without lookups.
    pub unreadable_successes: Vec<(String, String)>,
    /// Keys of changes that have taken effect.
    changed: BTreeSet<String>,
    /// The number of requests per method and item.
    request_counts: BTreeMap<String, u64>,
}

/// A status and a body.
pub type Response = (u16, Value);

impl BookingStore {
    /// Identifies a request independently of the run, and counts it. It uses the item, because
    /// references differ between runs.
    pub fn count_request(&mut self, request: &BookingRequest) -> (String, u64) {
        let item = match request.method.as_str() {
            "POST" => request.text("item_code"),
            _ => self
                .bookings
                .iter()
                .find(|b| b.reference == request.reference)
                .map(|b| b.item_code.clone())
                .unwrap_or_default(),
        };
        let what = format!("{} {item}", request.method);
        let times = self.request_counts.entry(what.clone()).or_default();
        *times += 1;
        (what, *times)
    }

    /// Whether the booking system recognises this as a repeated send.
    pub fn is_repeated(&self, mode: SystemCapabilities, request: &BookingRequest) -> bool {
        mode.deduplicates && self.bookings.iter().any(|b| b.key == request.key)
    }

    /// The true response before the request takes effect. Without lookup, every GET gets 404.
    pub fn truth(&self, mode: SystemCapabilities, request: &BookingRequest) -> Response {
        let found = self.bookings.iter().find(|b| b.reference == request.reference);
        match found.filter(|_| mode.looks_up || request.method != "GET") {
            Some(booking) if booking.cancelled => gone(request),
            Some(booking) => (200, to_json(booking)),
            None => not_found(request),
        }
    }

    /// Applies a request. Returns the response, and a violation if there is one.
    pub fn carry_out(
        &mut self,
        mode: SystemCapabilities,
        request: &BookingRequest,
    ) -> (Response, Option<String>) {
        if request.method == "POST" {
            self.sends.took_effect(&request.text("reference"));
            return self.book(mode, request);
        }
        let repeated = !self.changed.insert(request.key.clone()) && mode.deduplicates;
        let Some(booking) = self.bookings.iter_mut().find(|b| b.reference == request.reference)
        else {
            return (not_found(request), None);
        };
        match request.method.as_str() {
            "DELETE" => booking.cancelled = true,
            _ if booking.cancelled => return (gone(request), None),
            _ if repeated => {}
            _ => ["quantity", "note"]
                .into_iter()
                .filter_map(|name| Some((name, request.body.get(name)?)))
                .for_each(|(name, value)| booking.details[name] = value.clone()),
        }
        ((200, to_json(booking)), None)
    }

    fn book(
        &mut self,
        mode: SystemCapabilities,
        request: &BookingRequest,
    ) -> (Response, Option<String>) {
        if let Some(earlier) =
            self.bookings.iter().find(|b| mode.deduplicates && b.key == request.key)
        {
            return ((200, to_json(earlier)), None);
        }
        let booking = Booking {
            booking_id: format!("BK-{}", uuid::Uuid::new_v4().simple()),
            reference: request.text("reference"),
            item_code: request.text("item_code"),
            details: request.body.clone(),
            cancelled: false,
            key: request.key.clone(),
        };
        // Each item belongs to one key.
        let second =
            self.bookings.iter().find(|b| b.item_code == booking.item_code).map(|earlier| {
                let (item, first, second) =
                    (&booking.item_code, &earlier.reference, &booking.reference);
                format!("a second booking for one key: {item} under {first}, then under {second}")
            });
        let response = (201, to_json(&booking));
        self.bookings.push(booking);
        (response, second)
    }
}

fn not_found(request: &BookingRequest) -> Response {
    (404, json!({"error": "no such booking", "reference": request.reference}))
}

/// Each process has its own proxy, so each start counts as a move, after which no denial would end a
/// cancellation.
fn gone(request: &BookingRequest) -> Response {
    (410, json!({"error": "cancelled", "reference": request.reference}))
}

fn to_json(booking: &Booking) -> Value {
    let mut value = booking.details.clone();
    value["booking_id"] = json!(booking.booking_id);
    value["reference"] = json!(booking.reference);
    value
}
