//! How the OpenAPI document shows the response bodies. `jobs::engine::representation` and [`crate::keys`] make the bytes.

use chrono::{DateTime, Utc};
use entity::key::KeyState;
use poem_openapi::{Enum, Object};

/// State of a reservation.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Enum)]
#[oai(rename = "ReservationStatus", rename_all = "lowercase")]
pub enum ReservationStatus {
    /// Requested; the outcome is not known yet.
    Pending,
    /// Booked. The reservation is kept permanently.
    Confirmed,
    /// Finally refused by the booking system. The reservation can be read as long as its key exists.
    Rejected,
    /// Not booked. The same request may run again with its key.
    Released,
    /// Cancelled. The reservation is kept permanently.
    Cancelled,
}

/// A reservation.
#[derive(Debug, Clone, Object)]
#[oai(rename = "Reservation")]
pub struct ReservationBody {
    /// UUIDv7. The booking system knows the booking by the same id.
    #[oai(validator(min_length = 36, max_length = 36))]
    pub id: String,
    /// State of the reservation.
    pub status: ReservationStatus,
    /// Code of the reserved item.
    pub item_code: String,
    /// Number of items.
    pub quantity: i32,
    /// Name of the person or company that reserves.
    pub reserved_by: String,
    /// Start of the period, in UTC.
    #[oai(nullable)]
    pub starts_at: Option<DateTime<Utc>>,
    /// End of the period, in UTC.
    #[oai(nullable)]
    pub ends_at: Option<DateTime<Utc>>,
    /// Free text.
    #[oai(nullable)]
    pub note: Option<String>,
    /// The caller's own reference. Absent if the request had none.
    pub client_reference: Option<String>,
    /// Id that the booking system gave the booking; null until it is booked.
    #[oai(nullable)]
    pub booking_id: Option<String>,
    /// When its key was claimed.
    pub created_at: DateTime<Utc>,
    /// When it last changed.
    pub updated_at: DateTime<Utc>,
}

/// One page of reservations, newest first.
#[derive(Debug, Clone, Object)]
#[oai(rename = "ReservationList")]
pub struct ReservationListBody {
    /// The reservations of this page.
    pub items: Vec<ReservationBody>,
    /// Send it as `cursor` to get the next page; null on the last page.
    #[oai(nullable)]
    pub next_cursor: Option<String>,
}

/// State of an idempotency key.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Enum)]
#[oai(rename = "KeyState", rename_all = "snake_case")]
pub enum KeyStateBody {
    /// A request with this key is in progress.
    InProgress,
    /// The response is stored.
    Completed,
    /// Nothing was booked. The same request may run again.
    Released,
    /// It is not known whether anything was booked. Do not create a new key.
    OutcomeUnknown,
}

impl From<KeyStateBody> for KeyState {
    fn from(state: KeyStateBody) -> Self {
        match state {
            KeyStateBody::InProgress => Self::InProgress,
            KeyStateBody::Completed => Self::Completed,
            KeyStateBody::Released => Self::Released,
            KeyStateBody::OutcomeUnknown => Self::OutcomeUnknown,
        }
    }
}

/// An operation that needs an idempotency key.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Enum)]
#[oai(rename = "KeyedOperation", rename_all = "camelCase")]
pub enum OperationBody {
    /// `POST /reservations`.
    CreateReservation,
    /// `PATCH /reservations/{id}`.
    ChangeReservation,
}

/// An idempotency key of the caller's account.
#[derive(Debug, Clone, Object)]
#[oai(rename = "IdempotencyKey")]
pub struct IdempotencyKeyBody {
    /// The key, decoded.
    pub key: String,
    /// The operation that the key was used for.
    pub operation: OperationBody,
    /// State of the key.
    pub state: KeyStateBody,
    /// Number of attempts so far.
    pub attempt: i64,
    /// The reservation that the request creates or changes.
    pub reservation_id: String,
    /// Time until the lease ends; null if there is no lease.
    #[oai(nullable)]
    pub lease_remaining_ms: Option<i64>,
    /// When the key was claimed.
    pub created_at: DateTime<Utc>,
    /// When the response was stored; null before.
    #[oai(nullable)]
    pub completed_at: Option<DateTime<Utc>>,
    /// When the key expires; null until it is completed or finally released.
    #[oai(nullable)]
    pub expires_at: Option<DateTime<Utc>>,
}

/// How this server treats idempotency keys.
#[derive(Debug, Clone, Object)]
#[oai(rename = "IdempotencyPolicy")]
pub struct IdempotencyPolicyBody {
    /// Name of the request header that carries the key.
    pub header: String,
    /// `lenient`: a quoted string (RFC 9651) or the bare key. `strict`: a quoted string only.
    pub key_syntax: String,
    /// Greatest length of a key, decoded.
    pub key_max_length: i32,
    /// Parts of the scope of a key. The same key in another scope is another key.
    pub scope: Vec<String>,
    /// How long a response is kept after its completion.
    pub retention_ms: i64,
    /// How long a worker holds a key without renewing its lease.
    pub lease_ms: i64,
    /// The parts of a response that are stored and replayed.
    pub stored: Vec<String>,
    /// How the server decides whether two requests are the same.
    pub fingerprint: FingerprintPolicyBody,
    /// Reservations have the member `client_reference`. Earlier releases refuse it, and their policy lacks this member.
    pub client_reference: Option<bool>,
}

/// How the server decides whether two requests are the same.
#[derive(Debug, Clone, Object)]
#[oai(rename = "FingerprintPolicy")]
pub struct FingerprintPolicyBody {
    /// Version of these rules for new keys.
    pub version: i32,
    /// Hash algorithm.
    pub algorithm: String,
    /// Canonical form of the JSON before it is hashed.
    pub canonical_form: String,
    /// The parts of a request that are hashed.
    pub members: Vec<String>,
}
