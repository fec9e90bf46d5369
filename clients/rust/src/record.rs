//! The record of an intent, as every store holds it. All helpers write the same JSON.

use std::io;

use serde::{Deserialize, Deserializer, Serialize};
use serde_json::Value;

use crate::{Problem, Reservation, Retry};

/// Whether an intent may still change its request.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum State {
    /// The request may have been accepted, so it must not change.
    Open,
    /// Nothing was sent, or the server refused every attempt. A corrected request may replace it.
    #[serde(alias = "mendable")] // the name in the first release
    Correctable,
    /// The record has its final response.
    Final,
}

/// The part of a request that a correction may change.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct SavedRequest {
    /// Value of the `If-Match` header. Only changes have one.
    #[serde(deserialize_with = "Option::deserialize")]
    // without this, serde would accept an absent member
    pub if_match: Option<String>,
    /// The JSON body.
    pub body: serde_json::Map<String, Value>,
}

/// A final response.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct SavedAnswer {
    /// HTTP status.
    pub status: u16,
    /// Value of the `ETag` header.
    #[serde(deserialize_with = "Option::deserialize")]
    pub etag: Option<String>,
    /// A [`Reservation`], or a [`Problem`] if the booking system rejected the request.
    pub body: Value,
}

/// An intent with its request, its key and, at the end, its final response.
///
/// Serialize it as a whole, because it has private fields. Its JSON is what all libraries write.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct IntentRecord {
    /// The name that you passed.
    pub intent: String,
    /// Idempotency key, without quotes.
    pub key: String,
    /// The server's time before the first attempt, in milliseconds since 1970; 0 if nothing was
    /// sent yet.
    pub created_at_ms: u64,
    /// `POST` or `PATCH`.
    pub method: String,
    /// Request path, without the base URL.
    pub path: String,
    /// The current version of the request.
    pub request: SavedRequest,
    /// Earlier versions of `request` that were refused and then corrected.
    pub replaced: Vec<SavedRequest>,
    /// Whether `request` may still change.
    pub state: State,
    /// Set if and only if `state` is [`State::Final`].
    #[serde(deserialize_with = "Option::deserialize")]
    pub answer: Option<SavedAnswer>,
    /// Fingerprint of the token, or `Some(None)` without a token. Records of earlier releases have
    /// none.
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "present")]
    pub(crate) token: Option<Option<String>>,
    /// A reservation that the client had seen before this intent. It tells whether the server and
    /// the account are the same.
    #[serde(default)]
    pub(crate) witness: Option<String>,
    /// An attempt got no response, and the server did not know its key. It may still arrive, and
    /// book.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) lost: bool,
    /// The client's time when the intent began, in microseconds. It orders the intents. It is 0 in
    /// records up to 0.19.0.
    #[serde(default)]
    pub(crate) begun_at_us: u64,
    /// The client's time at which the `retry_for` of a change ends.
    #[serde(default)]
    pub(crate) retry_until_ms: Option<u64>,
    /// `resume` must not send the change: it got 412, or its `retry_for` ended before the server
    /// accepted it.
    #[serde(default)]
    pub(crate) given_up: bool,
}

fn present<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<Option<String>>, D::Error> {
    Option::deserialize(deserializer).map(Some)
}

/// Fails with `InvalidData` unless this is a valid record of the intent.
pub(crate) fn check(intent: &str, mut record: IntentRecord) -> io::Result<IntentRecord> {
    let checks = [
        ("intent", record.intent == intent),
        (
            "key",
            (1..=255).contains(&record.key.len())
                && record.key.bytes().all(|b| b.is_ascii_graphic() && b != b'"' && b != b'\\'),
        ),
        (
            "answer",
            record.answer.is_some() == (record.state == State::Final)
                && record.answer.as_ref().is_none_or(is_answer),
        ),
    ];
    if let Some((member, _)) = checks.iter().find(|(_, valid)| !valid) {
        return Err(damaged(format!("its member {member} is missing or wrong")));
    }
    // Earlier releases took an erased response for a refusal, although it may have been a success.
    if record
        .answer
        .as_ref()
        .is_some_and(|answer| answer.body.get("code").is_some_and(|code| code == "answer-erased"))
    {
        (record.state, record.answer) = (State::Open, None);
    }
    Ok(record)
}

fn is_answer(answer: &SavedAnswer) -> bool {
    if answer.status < 400 {
        Reservation::deserialize(&answer.body).is_ok()
    } else {
        Problem::deserialize(&answer.body).is_ok_and(|problem| problem.retry == Retry::Never)
    }
}

pub(crate) fn damaged(reason: impl std::fmt::Display) -> io::Error {
    let advice = "repair it, because a call without it could book twice";
    io::Error::new(io::ErrorKind::InvalidData, format!("the record is damaged: {reason}; {advice}"))
}
