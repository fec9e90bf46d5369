//! The holds and bookings of the OCTO sandbox.

use std::collections::HashMap;

use entity::timestamp::Timestamp;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::products::Behaviour;
use crate::sandbox::event_log::EventState;

/// A hold lasts this long.
const HOLD_MS: i64 = 30 * 60 * 1000;

/// A booking as it was last written. Times are milliseconds since the Unix epoch.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Booking {
    pub uuid: String,
    pub id: String,
    pub product: String,
    pub availability: Option<Value>,
    /// The uuid of each unit.
    pub units: Vec<String>,
    pub reseller_reference: Option<String>,
    pub full_name: Option<String>,
    pub email_address: Option<String>,
    pub phone_number: Option<String>,
    pub notes: Option<String>,
    pub created_at_ms: i64,
    pub expires_at_ms: i64,
    pub confirmed_at_ms: Option<i64>,
    pub cancelled_at_ms: Option<i64>,
}

/// All bookings by their uuid, and the order in which they were made.
#[derive(Debug, Default)]
pub(super) struct Bookings {
    by_uuid: HashMap<String, Booking>,
    order: Vec<String>,
}

impl EventState for Bookings {
    type Event = Booking;

    fn apply(&mut self, booking: Booking) {
        if !self.by_uuid.contains_key(&booking.uuid) {
            self.order.push(booking.uuid.clone());
        }
        self.by_uuid.insert(booking.uuid.clone(), booking);
    }
}

impl Bookings {
    pub(super) fn find(&self, uuid: &str) -> Option<&Booking> {
        // A UUID is the same in capitals.
        self.by_uuid.get(&uuid.to_ascii_lowercase())
    }

    /// The newest first.
    pub(super) fn newest_first(&self) -> impl Iterator<Item = &Booking> {
        self.order.iter().rev().filter_map(|uuid| self.by_uuid.get(uuid))
    }

    /// Units that are held or booked at this availability.
    pub(super) fn reserved_units(&self, product: &str, availability: &str, now_ms: i64) -> usize {
        let here = |booking: &&Booking| {
            booking.product == product
                && booking.availability.as_ref().is_some_and(|a| a["id"] == availability)
        };
        self.by_uuid
            .values()
            .filter(here)
            .filter(|b| b.is_live(now_ms))
            .map(|b| b.units.len())
            .sum()
    }
}

impl Booking {
    pub(super) fn new(uuid: String, product: String, now_ms: i64) -> Self {
        Self {
            uuid,
            id: format!("OC-{}", &uuid::Uuid::new_v4().simple().to_string()[..12]),
            product,
            availability: None,
            units: Vec::new(),
            reseller_reference: None,
            full_name: None,
            email_address: None,
            phone_number: None,
            notes: None,
            created_at_ms: now_ms,
            expires_at_ms: now_ms + HOLD_MS,
            confirmed_at_ms: None,
            cancelled_at_ms: None,
        }
    }

    pub(super) fn status(&self, now_ms: i64) -> &'static str {
        let since_confirmed = self.confirmed_at_ms.map(|at| now_ms - at);
        match (self.cancelled_at_ms, since_confirmed, Behaviour::of(&self.product)) {
            (Some(_), ..) => "CANCELLED",
            (None, Some(..10_000), Some(Behaviour::Pending))
            | (None, Some(..2_000), Some(Behaviour::Rejected)) => "PENDING",
            (None, Some(_), Some(Behaviour::Rejected)) => "REJECTED",
            (None, Some(_), _) => "CONFIRMED",
            (None, None, _) if self.expires_at_ms <= now_ms => "EXPIRED",
            (None, None, _) => "ON_HOLD",
        }
    }

    fn is_live(&self, now_ms: i64) -> bool {
        matches!(self.status(now_ms), "ON_HOLD" | "PENDING" | "CONFIRMED")
    }

    pub(super) fn to_json(&self, now_ms: i64) -> Value {
        let status = self.status(now_ms);
        let at = |ms: Option<i64>| ms.map(|ms| Timestamp::from_millis(ms).to_string());
        let ticket = |code: &str| {
            let options = json!([{"deliveryFormat": "QRCODE", "deliveryValue": code}]);
            let ticket = json!({
                "redemptionMethod": "DIGITAL", "utcRedeemedAt": null, "deliveryOptions": options,
            });
            (status == "CONFIRMED").then_some(ticket)
        };
        let unit = |uuid: &String| {
            json!({"uuid": uuid, "resellerReference": null, "supplierReference": null,
                "unitId": "person", "status": status,
                "utcRedeemedAt": null, "contact": {}, "ticket": ticket(uuid)})
        };
        json!({
            "id": self.id, "uuid": self.uuid, "testMode": true,
            "resellerReference": self.reseller_reference, "supplierReference": self.id,
            "status": status, "utcCreatedAt": at(
                Some(self.created_at_ms)
            ), "utcUpdatedAt": at(Some(self.created_at_ms)),
            "utcExpiresAt": at(
                (status == "ON_HOLD").then_some(self.expires_at_ms)
            ), "utcRedeemedAt": null,
            "utcConfirmedAt": at(
                self.confirmed_at_ms.filter(|_| !matches!(status, "PENDING" | "REJECTED"))
            ),
            "productId": self.product, "optionId": "DEFAULT", "cancellable": true,
            "cancellation": self.cancelled_at_ms.map(
                |ms| json!({"refund": "FULL", "reason": null, "utcCancelledAt": at(Some(ms))})
            ),
            "freesale": self.availability.is_none(),
            "availabilityId": self.availability.as_ref().map(|a| a["id"].clone()),
            "availability": self.availability, "notes": self.notes,
            "contact": {
                "fullName": self.full_name,
                "emailAddress": self.email_address,
                "phoneNumber": self.phone_number
            },
            "deliveryMethods": ["VOUCHER", "TICKET"], "voucher": ticket(&self.id),
            "unitItems": self.units.iter().map(unit).collect::<Vec<_>>(),
        })
    }
}
