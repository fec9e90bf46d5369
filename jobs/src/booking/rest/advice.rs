//! What `booking check` advises if the file cannot read a response.

use serde_json::Value;

use super::Mapping;
use super::rules::{Response, RuleMeaning};
use crate::booking::transcript;

const GIVE_ROW: &str =
    "if the booking is a part of the body, give the rule a `row`, such as row = \"= body.data\"";

pub(super) const WHEN_PROVES_APPROVAL: &str = "the `when` of a rule with an `id` must hold only for \
     an approved booking, or a pending one can get 201; if the response does not show the \
     approval, write is = \"undecided\" and no `id`";

pub(super) fn for_found_rule(meaning: &RuleMeaning) {
    if matches!(meaning, RuleMeaning::Booking { row: None }) {
        transcript::print_note(GIVE_ROW);
    }
}

pub(super) fn for_booked_rule(mapping: &Mapping, meaning: &RuleMeaning, response: &Response) {
    let is_nested = |value: &Value| value.is_object() || value.is_array();
    let may_wrap_booking = match &response.body {
        Some(Value::Object(fields)) => fields.values().any(is_nested),
        body => body.as_ref().is_some_and(is_nested),
    };
    if may_wrap_booking && matches!(meaning, RuleMeaning::Booking { row: None }) {
        transcript::print_note(GIVE_ROW);
    }
    let location = &response.scope.json_of("headers")["location"];
    let id = match &response.body {
        None if response.is_page => "text | trim",
        None if location.as_str().is_some_and(|url| url.ends_with('/')) => {
            "(headers.location | split('/'))[-2]"
        }
        None => "headers.location | split('/') | last",
        Some(body) if is_nested(body) => "body.id",
        Some(_) => "body",
    };
    transcript::print_note(format_args!(
        "if the response is an error, put a rule `refused` with a `when` first; if it has only an \
         id, give the rule an `id`, such as id = \"= {id}\", and a `when` that no error meets, or an \
         error may count as a booking"
    ));
    for_when_beside_id(mapping);
}

pub(super) fn for_response_without_rule(mapping: &Mapping, response: &Response) {
    let status = response.status;
    transcript::print_note(format_args!("no rule matches status {status} with this body"));
    if response.is_page && status < 300 {
        transcript::print_note(
            "a body that is not JSON needs a rule with a `when`; if it is only an id, add id = \"= \
             text | trim\"",
        );
        for_when_beside_id(mapping);
    }
}

/// Follows each advice to combine `id` and `when`.
fn for_when_beside_id(mapping: &Mapping) {
    if mapping.booking.names_pending {
        transcript::print_note(WHEN_PROVES_APPROVAL);
    }
}
