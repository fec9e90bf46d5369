//! Compares requests, and fills in their reference.

use chrono::DateTime;
use serde_json::{Map, Value};

use crate::server::Facts;
use crate::{SavedRequest, spelling};

const REFERENCE: &str = "client_reference";
const TIMES: [&str; 2] = ["starts_at", "ends_at"];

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
    let respelled = spelling::other_case(intent);
    let is_intent = |text: &str| text == intent || respelled.as_deref() == Some(text);
    let given = |request: &SavedRequest| {
        let mut body = request.body.clone();
        if reference(request).is_some_and(is_intent) {
            // The client may have added it.
            body.remove(REFERENCE);
        }
        body
    };
    let (ours, theirs) = (given(one), given(other));
    one.if_match == other.if_match && ours.len() == theirs.len() && has(&ours, &theirs)
}

/// Takes the times from an equal request, but keeps those in RFC 3339: the server may refuse
/// another spelling. All helpers share their records, so they follow the same rule.
pub(crate) fn respell(request: &mut SavedRequest, same: &SavedRequest) {
    for name in TIMES {
        if let (Some(old), Some(new)) = (request.body.get_mut(name), same.body.get(name))
            && !is_rfc_3339(old)
        {
            old.clone_from(new);
        }
    }
}

/// chrono also accepts a space for the `T`, which the other helpers do not count as RFC 3339.
fn is_rfc_3339(value: &Value) -> bool {
    value
        .as_str()
        .is_some_and(|text| !text.contains(' ') && DateTime::parse_from_rfc3339(text).is_ok())
}

/// The members that a reservation has after this change.
pub(crate) fn values_of(change: &Map<String, Value>) -> Map<String, Value> {
    let mut values = change.clone();
    let clear = values.remove("clear").unwrap_or_default();
    let names = clear.as_array().into_iter().flatten().filter_map(Value::as_str);
    values.extend(names.map(|name| (name.to_owned(), Value::Null)));
    values
}

/// Whether the reservation has all these members. Times are compared as instants.
pub(crate) fn has(reservation: &Map<String, Value>, members: &Map<String, Value>) -> bool {
    members.iter().all(|(name, value)| {
        let is_time = TIMES.contains(&name.as_str());
        reservation
            .get(name)
            .is_some_and(|current| current == value || is_time && is_same_instant(current, value))
    })
}

fn is_same_instant(one: &Value, other: &Value) -> bool {
    let instant = |value: &Value| spelling::instant(value.as_str()?);
    instant(one).is_some() && instant(one) == instant(other)
}
