//! Reads the query string strictly: an unknown parameter is an error, so a misspelled one is never
//! silently ignored.

use chrono::DateTime;
use entity::timestamp::{NotATimestamp, Timestamp};
use poem::Request;

use crate::problem::{FieldError, MAX_ERRORS, Problem};

/// Longer names are cut when an error repeats them.
const MAX_NAME_LENGTH: usize = 64;

#[derive(Debug, Clone, Default)]
pub struct QueryParameters(Vec<(String, String)>);

impl QueryParameters {
    /// # Errors
    /// `request-invalid` with every unknown and every repeated parameter.
    pub fn read(request: &Request, known: &[&str]) -> Result<Self, Problem> {
        let query = request.uri().query().unwrap_or_default();
        let pairs: Vec<(String, String)> =
            form_urlencoded::parse(query.as_bytes()).into_owned().collect();
        let mut errors = Vec::new();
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
        if errors.is_empty() { Ok(Self(pairs)) } else { Err(Problem::invalid(errors)) }
    }

    #[must_use]
    pub fn get(&self, name: &str) -> Option<&str> {
        self.0.iter().find(|(n, _)| n == name).map(|(_, value)| value.as_str())
    }
}

/// `request-invalid` for one query parameter. `detail` continues the sentence that begins with its
/// name.
#[must_use]
pub fn invalid(name: &str, detail: &str) -> Problem {
    Problem::invalid(vec![FieldError::new("", format!("the query parameter `{name}` {detail}"))])
}

/// Reads RFC 3339, or what the SDKs of OpenAPI Generator put into a query:
/// `2031-05-02T00:00:00.000000+0000` in Python, and `2031-05-02 00:00:00 UTC` or `+0900` in Ruby.
pub(crate) fn parse_timestamp(text: &str) -> Result<Timestamp, NotATimestamp> {
    // A `+` that was not encoded arrives as a space.
    let text = text.replace(" UTC", " +0000").replace(' ', "+");
    let of_sdk = |format| {
        let at = DateTime::parse_from_str(&text, format).ok()?;
        // chrono also takes "31-5-2", in the year 31.
        text.starts_with(&at.format("%F").to_string()).then(|| at.timestamp_micros())
    };
    Timestamp::parse(&text).or_else(|error| {
        Timestamp::from_micros(of_sdk("%FT%T%.f%z").or_else(|| of_sdk("%F+%T+%z")).ok_or(error)?)
    })
}
