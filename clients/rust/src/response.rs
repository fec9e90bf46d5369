//! Decides what a response means: success, a final refusal, or try again under the same key.

use std::fmt::Display;
use std::time::{Duration, SystemTime};

use reqwest::header::{DATE, ETAG, HeaderMap, HeaderName, RETRY_AFTER};
use serde::Deserialize as _;
use serde_json::Value;

use crate::call::Received;
use crate::error::refusal;
use crate::{Error, Problem, Retry, SavedAnswer};

pub(crate) struct Success {
    pub answer: SavedAnswer,
    pub replayed: bool,
}

/// The outcome is not known yet. Send the same request again under the same key.
pub(crate) struct Inconclusive {
    pub reason: String,
    /// The `Retry-After` of the server or of a gateway.
    pub after: Option<Duration>,
    pub problem: Option<Box<Problem>>,
    /// The server responded 202.
    pub accepted: bool,
}

pub(crate) enum Failure {
    Inconclusive(Inconclusive),
    /// Sending the same request again would not help.
    Final(Error),
}

impl Inconclusive {
    pub(crate) fn new(reason: impl Into<String>, after: Option<Duration>) -> Self {
        Self { reason: reason.into(), after, problem: None, accepted: false }
    }

    pub(crate) fn no_response(error: impl Display) -> Self {
        Self::new(format!("no complete response: {error}"), None)
    }
}

impl From<Inconclusive> for Failure {
    fn from(inconclusive: Inconclusive) -> Self {
        Self::Inconclusive(inconclusive)
    }
}

impl From<Error> for Failure {
    fn from(error: Error) -> Self {
        Self::Final(error)
    }
}

/// `success` is the only status that means success. `is_expected` checks the body of a success.
pub(crate) fn read(
    success: u16,
    is_expected: fn(&Value) -> bool,
    received: &Received,
    attempts: u32,
) -> Result<Success, Failure> {
    let Received { status, headers, content } = received;
    let status = status.as_u16();
    let after = retry_after(headers);
    if status == 202 && success != 202 {
        return Err(Inconclusive {
            accepted: true,
            ..Inconclusive::new("accepted but not finished", after)
        }
        .into());
    }
    let body: Value = serde_json::from_slice(content).unwrap_or_default();
    if status == success && is_expected(&body) {
        return Ok(Success {
            answer: SavedAnswer { status, etag: text(headers, &ETAG).map(original_tag), body },
            replayed: headers.get("idempotent-replayed").is_some_and(|value| value == "true"),
        });
    }
    if let Ok(problem) = Problem::deserialize(&body)
        && problem.status == status
    {
        match problem.retry {
            Retry::Never | Retry::Corrected | Retry::NewKey => {
                return Err(refusal(Box::new(problem), attempts).into());
            }
            Retry::SameKey | Retry::Ask => {
                let reason = Inconclusive::new(&problem.code, after);
                return Err(Inconclusive { problem: Some(Box::new(problem)), ..reason }.into());
            }
            Retry::Other => {}
        }
    }
    // A gateway's error page, a truncated body, a redirect or an unknown `retry` says nothing about
    // the booking.
    Err(Inconclusive::new(
        format!("status {status}, but not a valid response of the reservation server"),
        after,
    )
    .into())
}

/// The server's tag, without the `W/` or the suffix, such as `-gzip`, of a proxy that compresses.
///
/// Only a received tag is cleaned. Cleaning a stored `if_match` would let `resume` apply a change
/// that its caller gave up after a 412.
fn original_tag(received: &str) -> String {
    let strong = received.strip_prefix("W/").unwrap_or(received);
    let is_ours = |digits: &str| {
        !digits.is_empty() && digits.chars().all(|digit| matches!(digit, '0'..='9' | 'a'..='f'))
    };
    let inside = strong.strip_prefix('"').unwrap_or_default();
    match inside.split_once(|character: char| !character.is_ascii_alphanumeric()) {
        Some((digits, _)) if is_ours(digits) => format!("\"{digits}\""),
        _ => strong.to_owned(),
    }
}

/// The server's time, or our own if the response shows no valid `Date`.
pub(crate) fn date(headers: &HeaderMap) -> SystemTime {
    text(headers, &DATE)
        .and_then(|date| httpdate::parse_http_date(date).ok())
        .unwrap_or_else(SystemTime::now)
}

/// The header holds seconds or, from some gateways, a date.
pub(crate) fn retry_after(headers: &HeaderMap) -> Option<Duration> {
    let text = text(headers, &RETRY_AFTER)?.trim();
    if !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit()) {
        return Some(Duration::from_secs(text.parse::<u32>().unwrap_or(u32::MAX).into()));
    }
    let then = httpdate::parse_http_date(text).ok()?;
    Some(then.duration_since(date(headers)).unwrap_or_default())
}

fn text<'a>(headers: &'a HeaderMap, name: &HeaderName) -> Option<&'a str> {
    headers.get(name)?.to_str().ok()
}
