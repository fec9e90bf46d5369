//! The stored record of a key.

use std::sync::LazyLock;

use sea_orm::{DbErr, FromQueryResult, QueryResult};

use super::{KeyDigest, KeyState, Operation};
use crate::database::StoreError;
use crate::database::sql::column_list;
use crate::tables::idempotency_key::{Column, Model};

/// A key as it was stored when the database's clock showed `now_ms`. Times are milliseconds since
/// the Unix epoch.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Record {
    pub digest: KeyDigest,
    pub account: String,
    pub operation: Operation,
    pub fingerprint: Fingerprint,
    /// The validated body in the form of RFC 8785.
    pub request: Vec<u8>,
    /// For a change: all values of the reservation after it, in the form of RFC 8785.
    pub change_to: Option<Vec<u8>>,
    /// The reservation that this key creates, changes or cancels.
    pub reservation_id: String,
    /// Identifies this operation in the booking system. For a creation it is the reservation's id.
    pub reference: String,
    /// Number of attempts, including the one in progress.
    pub attempt: i64,
    /// Token of the last lease.
    pub lease_token: Option<String>,
    /// The latest time at which a call with an unknown outcome can have begun. It lacks the calls
    /// of a running or crashed worker, so count the in-flight window from
    /// [`Record::last_possible_send_ms`].
    pub maybe_sent_until_ms: Option<i64>,
    /// When the lease of the current recheck ends. It stays set if that worker has crashed.
    pub recheck_until_ms: Option<i64>,
    /// Number of lookups by the release job that settled nothing. Those that are followed by an
    /// early recheck, inside the in-flight window, do not count.
    pub recheck_count: i64,
    /// When the key was first claimed and got its reference.
    pub created_at_ms: i64,
    /// The `traceparent` (W3C Trace Context) of the request that made the key, if it was traced.
    pub trace: Option<String>,
    /// What the booking system said in its refusal beyond the stored response, for operators only.
    pub refusal_words: Option<String>,
    pub state: State,
    pub now_ms: i64,
}

/// SHA-256 of a request, and the version of the rules by which it was computed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Fingerprint {
    pub version: u16,
    pub sha256: [u8; 32],
}

/// A state with the data that only this state has.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum State {
    InProgress {
        /// Once the worker has ended the lease, this is when the key is due for the release job.
        lease_until_ms: i64,
        /// True if the worker ended the lease itself, and so stored the time of its last call.
        /// False while it works, and after a crash.
        ended_by_worker: bool,
    },
    Completed {
        response: StoredResponse,
        completed_at_ms: i64,
        expires_at_ms: i64,
    },
    Released {
        /// When the final check is due; `None` once the release is final.
        next_check_at_ms: Option<i64>,
        /// `None` until the release is final.
        expires_at_ms: Option<i64>,
    },
    OutcomeUnknown {
        /// When the release job asks again; `None` if only an operator can settle the key.
        next_check_at_ms: Option<i64>,
    },
}

/// The response that every caller gets, byte for byte.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StoredResponse {
    pub status: u16,
    /// `None` only if the response has no body.
    pub content_type: Option<String>,
    pub location: Option<String>,
    /// The entity tag, including its quotes.
    pub etag: Option<String>,
    /// The uncompressed body.
    pub body: Vec<u8>,
}

/// The row, and the database's clock when it was read.
#[derive(FromQueryResult)]
pub(crate) struct KeyRow {
    #[sea_orm(nested)]
    pub(crate) key: Model,
    pub(crate) now_ms: i64,
}

impl KeyRow {
    pub(crate) fn read(row: &QueryResult) -> Result<Self, DbErr> {
        Self::from_query_result(row, "")
    }
}

/// The columns that [`Record::read`] needs, as a list for hand-written SQL.
pub(crate) static COLUMNS: LazyLock<String> =
    LazyLock::new(|| format!("{}, {{now}} AS now_ms", column_list::<Column>()));

impl Record {
    pub(crate) fn read(row: &QueryResult) -> Result<Self, StoreError> {
        let KeyRow { key, now_ms } = KeyRow::read(row)?;
        let unreadable = |column: &str| StoreError::Unreadable(format!("idempotency_key.{column}"));
        let state = match key.state {
            KeyState::InProgress => State::InProgress {
                lease_until_ms: key.lease_until_ms.ok_or_else(|| unreadable("lease_until_ms"))?,
                ended_by_worker: key.lease_ended_at_ms.is_some(),
            },
            KeyState::Completed => State::Completed {
                response: StoredResponse::read(
                    key.answer_status,
                    key.answer_content_type,
                    key.answer_location,
                    key.answer_etag,
                    key.answer_body,
                )
                .ok_or_else(|| {
                    StoreError::Unreadable(
                        "idempotency_key.answer: a completed key without a response".into(),
                    )
                })?,
                completed_at_ms: key
                    .completed_at_ms
                    .ok_or_else(|| unreadable("completed_at_ms"))?,
                expires_at_ms: key.expires_at_ms.ok_or_else(|| unreadable("expires_at_ms"))?,
            },
            KeyState::Released => State::Released {
                next_check_at_ms: key.next_look_at_ms,
                expires_at_ms: key.expires_at_ms,
            },
            KeyState::OutcomeUnknown => {
                State::OutcomeUnknown { next_check_at_ms: key.next_look_at_ms }
            }
        };
        Ok(Self {
            digest: KeyDigest::from_bytes(&key.digest).ok_or_else(|| unreadable("digest"))?,
            account: key.account,
            operation: key.operation,
            fingerprint: Fingerprint {
                version: u16::try_from(key.fingerprint_version)
                    .map_err(|_| unreadable("fingerprint_version"))?,
                sha256: key.fingerprint.try_into().map_err(|_| unreadable("fingerprint"))?,
            },
            request: key.request,
            change_to: key.change_to,
            reservation_id: key.reservation_id,
            reference: key.reference,
            attempt: key.attempt,
            lease_token: key.lease_token,
            maybe_sent_until_ms: key.maybe_sent_until_ms,
            recheck_until_ms: if key.state == KeyState::OutcomeUnknown {
                key.lease_until_ms
            } else {
                None
            },
            recheck_count: key.looks,
            created_at_ms: key.created_at_ms,
            trace: key.trace,
            refusal_words: key.refusal_words,
            state,
            now_ms,
        })
    }

    /// Reads the rows that can be read. An unreadable one is logged and skipped, so that it does
    /// not hold up the others.
    pub(crate) fn read_all(rows: &[QueryResult]) -> Vec<Self> {
        let readable = |row: &QueryResult| {
            let reference: Result<String, DbErr> = row.try_get("", "reference");
            let reference = reference.unwrap_or_default();
            Self::read(row)
                .inspect_err(
                    |error| tracing::error!(%error, reference, "skipped a key that cannot be read"),
                )
                .ok()
        };
        rows.iter().filter_map(readable).collect()
    }

    /// Returns the key's state without the data of that state.
    pub const fn key_state(&self) -> KeyState {
        match self.state {
            State::InProgress { .. } => KeyState::InProgress,
            State::Completed { .. } => KeyState::Completed,
            State::Released { .. } => KeyState::Released,
            State::OutcomeUnknown { .. } => KeyState::OutcomeUnknown,
        }
    }

    /// Whether the retention is over. An expired key behaves exactly like one that is not stored.
    pub fn is_expired(&self) -> bool {
        match self.state {
            State::Completed { expires_at_ms, .. } => expires_at_ms <= self.now_ms,
            State::Released { expires_at_ms, .. } => {
                expires_at_ms.is_some_and(|at| at <= self.now_ms)
            }
            State::InProgress { .. } | State::OutcomeUnknown { .. } => false,
        }
    }

    /// Returns the latest time at which a call with an unknown outcome can have begun. A crashed
    /// worker may have called until its lease ended, so the end of that lease counts too.
    pub fn last_possible_send_ms(&self) -> Option<i64> {
        let lease_until_ms = match self.state {
            State::InProgress { lease_until_ms, ended_by_worker: false } => Some(lease_until_ms),
            State::InProgress { .. }
            | State::Completed { .. }
            | State::Released { .. }
            | State::OutcomeUnknown { .. } => None,
        };
        self.maybe_sent_until_ms.max(lease_until_ms).max(self.recheck_until_ms)
    }

    /// Time left of the lease: 0 if it has expired or its worker has ended it, `None` in a state
    /// without a lease.
    pub fn lease_left_ms(&self) -> Option<i64> {
        match self.state {
            State::InProgress { ended_by_worker: true, .. } => Some(0),
            State::InProgress { lease_until_ms, .. } => Some((lease_until_ms - self.now_ms).max(0)),
            State::Completed { .. } | State::Released { .. } | State::OutcomeUnknown { .. } => None,
        }
    }
}

impl StoredResponse {
    /// The status of a creation that has made its reservation.
    pub const BOOKED: u16 = 201;
    pub const CHANGED: u16 = 200;
    pub const CANCELLED: u16 = 204;
    /// The booking system refused the request, or its caller withdrew it.
    pub const REFUSED: u16 = 422;
    /// Replaces a response whose personal data was erased, whatever its original status was.
    pub const ERASED: u16 = 410;

    /// Whether the request was carried out. False for an erased response, whose original status is
    /// lost.
    pub const fn is_success(&self) -> bool {
        self.status < 400
    }

    /// Builds a response from its columns, or returns `None` if it is incomplete. The schema
    /// forbids such a row, so only an outside edit can cause it, and we must not replay it.
    fn read(
        status: Option<i64>,
        content_type: Option<String>,
        location: Option<String>,
        etag: Option<String>,
        body: Option<Vec<u8>>,
    ) -> Option<Self> {
        let response = Self {
            status: u16::try_from(status?).ok()?,
            content_type,
            location,
            etag,
            body: body?,
        };
        let has_content = response.status == Self::CANCELLED
            || (response.content_type.is_some() && !response.body.is_empty());
        has_content.then_some(response)
    }
}
