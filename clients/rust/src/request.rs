//! Compares requests, and fills in their reference.

use chrono::DateTime;
use serde_json::{Map, Value};

use crate::SavedRequest;
use crate::server::Facts;

const REFERENCE: &str = "client_reference";

/// The `client_reference` of a create request.
pub(crate) fn reference(request: &SavedRequest) -> Option<&str> {
    request.body.get(REFERENCE)?.as_str()
}

/// Makes the intent the `client_reference` of a create request, unless the caller has set another
/// one, or the server refuses it.
pub(crate) fn with_reference(
    intent: &str,
    mut request: SavedRequest,
    facts: Facts,
) -> SavedRequest {
    if request.if_match.is_some()
        || reference(&request).is_some_and(|reference| reference != intent)
    {
        return request;
    }
    if facts.has_references
        && (1..=255).contains(&intent.chars().count())
        && !intent.chars().any(char::is_control)
    {
        request.body.insert(REFERENCE.to_owned(), intent.into());
    } else {
        request.body.remove(REFERENCE);
    }
    request
}

/// Whether two requests of an intent mean the same. The server compares them by the same rules.
pub(crate) fn is_same(intent: &str, one: &SavedRequest, other: &SavedRequest) -> bool {
    let given = |request: &SavedRequest| {
        let mut body = request.body.clone();
        if reference(request) == Some(intent) {
            // The client may have added it.
            body.remove(REFERENCE);
        }
        body
    };
    let (ours, theirs) = (given(one), given(other));
    one.if_match == other.if_match && ours.len() == theirs.len() && has(&ours, &theirs)
}

/// Whether the reservation has all these members. Times with different offsets can be the same
/// instant.
pub(crate) fn has(reservation: &Map<String, Value>, members: &Map<String, Value>) -> bool {
    members.iter().all(|(name, value)| {
        let is_time = name == "starts_at" || name == "ends_at";
        reservation
            .get(name)
            .is_some_and(|current| current == value || is_time && is_same_instant(current, value))
    })
}

/// Compares microseconds, as the server does.
fn is_same_instant(one: &Value, other: &Value) -> bool {
    let instant = |value: &Value| {
        Some(DateTime::parse_from_rfc3339(value.as_str()?).ok()?.timestamp_micros())
    };
    instant(one).is_some() && instant(one) == instant(other)
}
