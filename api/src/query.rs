//! Reads the query string strictly: an unknown parameter is an error, so a misspelled one is never
//! silently ignored.

use entity::spelling;
use entity::timestamp::{NotATimestamp, Timestamp};
use percent_encoding::percent_decode_str;
use poem::Request;

use crate::problem::{FieldError, MAX_ERRORS, Problem};

/// Longer names are cut when an error repeats them.
const MAX_NAME_LENGTH: usize = 64;

/// # Errors
/// `request-invalid` with every unknown and every repeated parameter.
pub(crate) fn check_parameters(request: &Request, known: &[&str]) -> Result<(), Problem> {
    let query = request.uri().query().unwrap_or_default();
    let pairs: Vec<(String, String)> =
        form_urlencoded::parse(query.as_bytes()).into_owned().collect();
    let mut errors = Vec::new();
    // An order number in another encoding would match nothing, and the order would look unbooked.
    if percent_decode_str(query).decode_utf8().is_err() {
        errors
            .push(FieldError::new("", "the query must be percent-encoded UTF-8, with %25 for `%`"));
    }
    // Looking for repetitions of thousands of parameters would take long.
    for (i, (name, _)) in pairs.iter().enumerate().take(MAX_ERRORS + known.len()) {
        if !known.contains(&name.as_str()) {
            let name: String = name.chars().take(MAX_NAME_LENGTH).collect();
            errors.push(FieldError::new(
                "",
                format!("the query parameter `{name}` is not in the API description"),
            ));
        } else if pairs[..i].iter().any(|(earlier, _)| earlier == name) {
            errors.push(FieldError::new(
                "",
                format!("the query parameter `{name}` occurs more than once"),
            ));
        }
    }
    if errors.is_empty() { Ok(()) } else { Err(Problem::invalid(errors)) }
}

/// `request-invalid` for one query parameter. `detail` continues the sentence that begins with its
/// name.
pub(crate) fn invalid(name: &str, detail: &str) -> Problem {
    Problem::invalid(vec![FieldError::new("", format!("the query parameter `{name}` {detail}"))])
}

/// Reads a time as in a body. A `+` that was not encoded arrives as a space.
pub(crate) fn parse_timestamp(text: &str) -> Result<Timestamp, NotATimestamp> {
    let with_plus = |(time, offset)| spelling::time(&format!("{time}+{offset}")).ok();
    spelling::time(text)
        .ok()
        .or_else(|| text.rsplit_once(' ').and_then(with_plus))
        .ok_or(NotATimestamp)
}
