//! What an error means. The code in its body counts before its status, because the standard answers
//! every error with status 400.

use serde::de::DeserializeOwned;

use super::messages;
use crate::booking::client::Reply;
use crate::booking::{LookupResult, NoEffect, Refusal, SendResult, Unknown};

/// Why a question, which has no effect on any booking, has no answer.
#[derive(Debug, thiserror::Error)]
pub(super) enum Unanswered {
    #[error("{0}")]
    Failed(Unknown),
    #[error("status {status}")]
    Status { status: u16, retry_after_s: u64 },
}

impl Unanswered {
    pub(super) fn of(reply: &Reply) -> Self {
        match status(reply) {
            ..300 => Self::Failed(Unknown::Unreadable),
            status => Self::Status { status, retry_after_s: reply.retry_after_s },
        }
    }

    /// Nothing was sent that could book.
    pub(super) fn no_effect<T>(self) -> SendResult<T> {
        SendResult::NoEffect(match self {
            Self::Status { status: 429, retry_after_s } => NoEffect::Busy { retry_after_s },
            Self::Status { status: status @ 400..500, .. } => NoEffect::Misconfigured { status },
            Self::Status { .. } | Self::Failed(_) => NoEffect::NoConnection,
        })
    }
}

impl From<Unanswered> for LookupResult {
    fn from(why: Unanswered) -> Self {
        Self::Unknown(match why {
            Unanswered::Failed(why) => why,
            Unanswered::Status { status, .. } => Unknown::Status(status),
        })
    }
}

pub(super) fn read<T: DeserializeOwned>(reply: &Reply) -> Option<T> {
    if reply.status < 300 && reply.json { serde_json::from_slice(&reply.body).ok() } else { None }
}

/// An OCTO error, such as `INVALID_PRODUCT_ID`. Web frameworks also write a member `error`, but not
/// in capitals.
fn error(reply: &Reply) -> Option<messages::Error> {
    let is_code =
        |text: &str| !text.is_empty() && text.bytes().all(|b| b.is_ascii_uppercase() || b == b'_');
    let error = if reply.status >= 300 && reply.json {
        serde_json::from_slice::<messages::Error>(&reply.body).ok()?
    } else {
        return None;
    };
    Some(error).filter(|error| is_code(&error.error))
}

pub(super) fn code(reply: &Reply) -> Option<String> {
    error(reply).map(|error| error.error)
}

/// The status that the code in the body stands for. Without such a code, that of the response.
fn status(reply: &Reply) -> u16 {
    match (reply.status, code(reply).as_deref()) {
        (status @ (401 | 403 | 429 | 500..), _) => status,
        (_, Some("UNAUTHORIZED")) => 401,
        (_, Some("FORBIDDEN")) => 403,
        (_, Some("TOO_MANY_REQUESTS")) => 429,
        (_, Some("INTERNAL_SERVER_ERROR")) => 500,
        (_, Some("BAD_GATEWAY")) => 502,
        (_, Some("SERVICE_UNAVAILABLE")) => 503,
        (_, Some("GATEWAY_TIMEOUT")) => 504,
        (status, _) => status,
    }
}

/// Whether there is no booking under the reference, or no hold any more.
pub(super) fn is_gone(reply: &Reply) -> bool {
    match code(reply) {
        Some(code) => code == "INVALID_BOOKING_UUID",
        None => reply.status == 404 && reply.json,
    }
}

/// Classifies an error.
pub(super) fn class<T>(reply: &Reply) -> SendResult<T> {
    match (status(reply), error(reply)) {
        (429, _) => SendResult::NoEffect(NoEffect::Busy { retry_after_s: reply.retry_after_s }),
        (status @ (401 | 403 | 407), _) => SendResult::NoEffect(NoEffect::Misconfigured { status }),
        (409, _) if reply.asks_to_come_again() => SendResult::Unknown(Unknown::Status(409)),
        (400..500, Some(error)) if error.error == "INVALID_BOOKING_UUID" => SendResult::Spent,
        (status @ 400..500, Some(error)) => SendResult::Refused(Refusal::said(
            status,
            Some(&error.error),
            error.error_message.as_deref(),
        )),
        (..300, _) => SendResult::Unknown(Unknown::Unreadable),
        (status, _) => SendResult::Unknown(Unknown::Status(status)),
    }
}
