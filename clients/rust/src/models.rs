//! Requests and responses of the API. A test compares these types with those generated from
//! openapi.yaml.

use std::collections::BTreeMap;

use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::Value;

/// The body of a create request. Times are RFC 3339 with an offset.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct NewReservation {
    /// 1 to 64 characters.
    pub item_code: String,
    /// At least 1.
    pub quantity: i32,
    /// 1 to 128 characters.
    pub reserved_by: String,
    /// Start of the reserved period.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub starts_at: Option<String>,
    /// End of the reserved period. It must be after `starts_at`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ends_at: Option<String>,
    /// Free text, at most 1000 characters.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub note: Option<String>,
}

/// The contact and the metadata of a reservation. No change alters them. Begin with
/// [`Extras::default`], which has neither.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct Extras {
    /// How to reach the person who reserves.
    #[serde(skip_serializing_if = "Contact::is_empty")]
    pub contact: Contact,
    /// Up to 50 pairs of your own.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub metadata: BTreeMap<String, String>,
}

/// How to reach the person who reserves.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Contact {
    /// At most 254 characters.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub email: Option<String>,
    /// 1 to 32 characters.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub phone: Option<String>,
}

impl Contact {
    fn is_empty(&self) -> bool {
        *self == Self::default()
    }
}

/// The body of a change request. `None` leaves a member as it is, and `clear` lists those to erase.
///
/// `Some(None)` erases a member too, but the server refuses that if the body has `starts_at`,
/// `ends_at` and `note` together.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize)]
pub struct ChangeReservation {
    /// At least 1.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub quantity: Option<i32>,
    /// Start of the reserved period.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub starts_at: Option<Option<String>>,
    /// End of the reserved period. It must be after `starts_at`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub ends_at: Option<Option<String>>,
    /// Free text, at most 1000 characters.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub note: Option<Option<String>>,
    /// The members to erase.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub clear: Vec<Clearable>,
}

/// A member that a change can erase.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Clearable {
    /// `starts_at`.
    StartsAt,
    /// `ends_at`.
    EndsAt,
    /// `note`.
    Note,
}

/// The state of a reservation.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Status {
    /// The outcome is not known yet.
    Pending,
    /// The booking system has booked it.
    Confirmed,
    /// The booking system rejected it. This is final.
    Rejected,
    /// The booking system had no such booking when the server looked. Send the same request again
    /// under the same key.
    Released,
    /// It was booked and then cancelled.
    Cancelled,
    /// A status that this version of the crate does not know.
    #[serde(other)]
    Other,
}

/// A reservation as the server returns it. Times are RFC 3339.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Reservation {
    /// A UUIDv7.
    pub id: String,
    /// Read it to learn whether the reservation is booked.
    pub status: Status,
    /// As requested.
    pub item_code: String,
    /// As requested, or as last changed.
    pub quantity: i32,
    /// As requested.
    pub reserved_by: String,
    /// Start of the reserved period.
    #[serde(deserialize_with = "Option::deserialize")]
    // without this, serde would accept an absent member
    pub starts_at: Option<String>,
    /// End of the reserved period.
    #[serde(deserialize_with = "Option::deserialize")]
    pub ends_at: Option<String>,
    /// Free text.
    #[serde(deserialize_with = "Option::deserialize")]
    pub note: Option<String>,
    /// The booking system's id, or `None` until it has booked.
    #[serde(deserialize_with = "Option::deserialize")]
    pub booking_id: Option<String>,
    /// When the server claimed the idempotency key.
    pub created_at: String,
    /// When the reservation last changed.
    pub updated_at: String,
    /// What the booking system has booked in place of these values, if anything.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub differences: Option<Differences>,
    /// Why a rejected or released reservation is not booked, such as `sold_out`, `cancelled` or
    /// `deadline`, if the server knows it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
    /// The words with which the booking system refused, for people.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason_text: Option<String>,
}

/// The values that the booking system showed when it booked or changed a reservation. A field is
/// `None` if it does not differ.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct Differences {
    /// The number of booked items.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub quantity: Option<i64>,
    /// `Some(None)`: the booking has no start.
    #[serde(skip_serializing_if = "Option::is_none", deserialize_with = "present")]
    pub starts_at: Option<Option<String>>,
    /// `Some(None)`: the booking has no end.
    #[serde(skip_serializing_if = "Option::is_none", deserialize_with = "present")]
    pub ends_at: Option<Option<String>>,
    /// The booking has kept its old note.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub note: bool,
}

/// Tells `null` from an absent field.
fn present<'de, D: Deserializer<'de>>(json: D) -> Result<Option<Option<String>>, D::Error> {
    Option::deserialize(json).map(Some)
}

pub(crate) fn is_reservation(body: &Value) -> bool {
    Reservation::deserialize(body).is_ok()
}

/// A booking as the booking system shows it now. Times are RFC 3339.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Booking {
    /// The id in the booking system.
    pub booking_id: String,
    /// Its state there: `confirmed`, `pending`, `cancelled`, `expired`, `rejected` or `unknown`.
    pub status: String,
    /// The booked quantity, if the booking system shows it.
    pub quantity: Option<i64>,
    /// The booked start, if the booking system shows it.
    pub starts_at: Option<String>,
    /// The booked end, if the booking system shows it.
    pub ends_at: Option<String>,
    /// Tickets, vouchers or links. The members depend on the booking system.
    pub details: Option<BTreeMap<String, Value>>,
}

/// The `ReservationList` members that the client needs.
#[derive(Debug, Deserialize)]
pub(crate) struct ReservationList {
    pub items: Vec<Reservation>,
}

/// The `IdempotencyKeyStatus` members that the client needs.
#[derive(Debug, Deserialize)]
pub(crate) struct KeyStatus {
    pub operation: String,
    pub state: String,
    #[serde(deserialize_with = "Option::deserialize")]
    pub reservation_id: Option<String>,
}

/// The `IdempotencyPolicy` members that the client needs.
#[derive(Debug, Deserialize)]
pub(crate) struct Policy {
    pub retention_ms: u64,
    #[serde(default)]
    pub client_reference: bool,
}

/// What to do after an error response.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Retry {
    /// Send the same request again under the same key.
    SameKey,
    /// Correct the request. You may use the same key.
    Corrected,
    /// The key belongs to another request. A new request needs a new key.
    NewKey,
    /// The refusal is final. Do not retry.
    Never,
    /// The outcome is unknown. Ask again under the same key; a new key could book twice.
    Ask,
    /// Advice that this version of the crate does not know.
    #[serde(other)]
    Other,
}

/// One invalid value in a request.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct FieldError {
    /// JSON Pointer into the request body.
    pub pointer: String,
    /// Explains what is wrong with the value.
    pub detail: String,
}

/// The body of an error response (RFC 9457). Programs decide by `retry` and `code`, never by the
/// texts.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Problem {
    /// URI of a page that explains the problem.
    pub r#type: String,
    /// Short summary, the same for every problem of this type.
    pub title: String,
    /// HTTP status, 400 to 599.
    #[serde(deserialize_with = "error_status")]
    pub status: u16,
    /// Explains this occurrence. If the booking system said why it refused, that follows in a
    /// second line: `sold_out: No room left`.
    #[serde(flatten, with = "Explanation")]
    // without fields for it, so that programs which name all fields still compile
    pub detail: String,
    /// Identifies the problem, such as `booking-rejected`.
    pub code: String,
    /// Tells the client what to do next.
    pub retry: Retry,
    /// URI of the resource concerned, such as the reservation.
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "not_null")]
    pub instance: Option<String>,
    /// Every invalid value in the request.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub errors: Vec<FieldError>,
    /// JSON Pointers to the members that differ from the request that owns the key.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub mismatch: Vec<String>,
}

/// The members of a problem that [`Problem::detail`] holds together.
#[derive(Serialize, Deserialize)]
struct Explanation {
    detail: String,
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "not_null")]
    reason: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "not_null")]
    reason_text: Option<String>,
}

impl Explanation {
    fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<String, D::Error> {
        let Self { detail, reason, reason_text } =
            <Self as Deserialize>::deserialize(deserializer)?;
        Ok(match (reason, reason_text) {
            (None, None) => detail,
            (Some(reason), None) => format!("{detail}\n{reason}"),
            (reason, Some(text)) => {
                format!("{detail}\n{}: {text}", reason.as_deref().unwrap_or("other"))
            }
        })
    }

    fn serialize<S: Serializer>(detail: &str, serializer: S) -> Result<S::Ok, S::Error> {
        let (detail, reason, reason_text) = explain(detail);
        let [reason, reason_text] = [reason, reason_text].map(|text| text.map(str::to_owned));
        Serialize::serialize(&Self { detail: detail.to_owned(), reason, reason_text }, serializer)
    }
}

/// Splits [`Problem::detail`] into the server's explanation, the reason of the booking system and
/// its own words for it.
pub(crate) fn explain(detail: &str) -> (&str, Option<&str>, Option<&str>) {
    let Some((detail, refusal)) = detail.rsplit_once('\n') else { return (detail, None, None) };
    match refusal.split_once(": ") {
        Some((reason, text)) => (detail, Some(reason), Some(text)),
        None => (detail, Some(refusal), None),
    }
}

fn not_null<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<String>, D::Error> {
    String::deserialize(deserializer).map(Some)
}

fn error_status<'de, D: Deserializer<'de>>(deserializer: D) -> Result<u16, D::Error> {
    let status = u16::deserialize(deserializer)?;
    if (400..=599).contains(&status) {
        Ok(status)
    } else {
        Err(serde::de::Error::custom("not the status of an error"))
    }
}
