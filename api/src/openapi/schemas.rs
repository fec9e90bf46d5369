//! The bodies of responses. Those of reservations are defined in `jobs`, because workers store
//! them.

use chrono::{DateTime, Utc};
use entity::key::{KeyState, Operation};
pub use jobs::engine::representation::{
    ReservationBody, ReservationListBody, ShownStatus as ReservationStatus,
};
use poem_openapi::{Enum, Object};
use serde::Serialize;
use serde_json::Value;

/// State of an idempotency key.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Enum)]
#[oai(rename = "KeyState", rename_all = "snake_case")]
pub(crate) enum KeyStateBody {
    /// A request with this key is in progress.
    InProgress,
    /// The response is stored.
    Completed,
    /// No booking was found. The same request may run again, under the same key.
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

impl From<KeyState> for KeyStateBody {
    fn from(state: KeyState) -> Self {
        match state {
            KeyState::InProgress => Self::InProgress,
            KeyState::Completed => Self::Completed,
            KeyState::Released => Self::Released,
            KeyState::OutcomeUnknown => Self::OutcomeUnknown,
        }
    }
}

/// An operation that needs an idempotency key.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Enum)]
#[oai(rename = "KeyedOperation", rename_all = "camelCase")]
pub(crate) enum OperationBody {
    /// `POST /reservations`.
    CreateReservation,
    /// `PATCH /reservations/{id}`.
    ChangeReservation,
}

impl From<OperationBody> for Operation {
    fn from(operation: OperationBody) -> Self {
        match operation {
            OperationBody::CreateReservation => Self::Create,
            OperationBody::ChangeReservation => Self::Change,
        }
    }
}

/// An idempotency key of the caller's account.
#[derive(Debug, Clone, Object)]
#[oai(rename = "IdempotencyKey")]
pub(crate) struct IdempotencyKeyBody {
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
    #[oai(serialize_with = "with_z")]
    pub created_at: DateTime<Utc>,
    /// When the response was stored; null before.
    #[oai(nullable, serialize_with = "with_z")]
    pub completed_at: Option<DateTime<Utc>>,
    /// When the key expires; null until it is completed or finally released.
    #[oai(nullable, serialize_with = "with_z")]
    pub expires_at: Option<DateTime<Utc>>,
}

/// poem-openapi would end a time with `+00:00`, and the contract says `Z`.
fn with_z(time: &impl Serialize) -> Option<Value> {
    serde_json::to_value(time).ok()
}

/// How this server treats idempotency keys.
#[derive(Debug, Clone, Object)]
#[oai(rename = "IdempotencyPolicy")]
pub(crate) struct IdempotencyPolicyBody {
    /// Name of the request header that carries the key.
    pub header: String,
    /// `lenient`: a quoted string (RFC 9651) or the bare key. `strict`: a quoted string only.
    pub key_syntax: String,
    /// Maximum length of a key, decoded.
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
    /// Reservations have the field `client_reference`. Earlier releases refuse it, and their policy lacks this field.
    pub client_reference: Option<bool>,
}

/// How the server decides whether two requests are the same.
#[derive(Debug, Clone, Object)]
#[oai(rename = "FingerprintPolicy")]
pub(crate) struct FingerprintPolicyBody {
    /// Version of these rules for new keys.
    pub version: i32,
    /// Hash algorithm.
    pub algorithm: String,
    /// Canonical form of the JSON before it is hashed.
    pub canonical_form: String,
    /// The parts of a request that are hashed.
    pub members: Vec<String>,
}
