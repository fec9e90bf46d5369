//! Request bodies as strict JSON. Any bytes are either one request or a bounded list of errors.

use super::runner::{bytes, fuzz};
use api::body::parse_strict;
use api::problem::FieldError;
use api::reservations::fields::{change, creation};
use proptest::prelude::*;
use serde_json::{Value, json};

const WORDS: &[&str] = &[
    "{",
    "}",
    "[",
    "]",
    ":",
    ",",
    "\"",
    "\\",
    "\\u0000",
    "\\ud83d",
    "\\ude00",
    "\\u0061",
    "null",
    "true",
    "1",
    "1.0",
    "1e0",
    "-0",
    "0",
    "-1",
    "2147483647",
    "2147483648",
    "1e400",
    "18446744073709551616",
    " ",
    "\n",
    "\"note\":",
    "\"quantity\":",
    "\"item_code\":",
    "\"starts_at\":",
    "\"contact\":",
    "\"email\":",
    "\"phone\":",
    "\"metadata\":",
    "\"client_reference\":",
    "@",
    "\"2031-05-06T10:00:00Z\"",
    "+09:00",
    "Z",
    "\"x\":1",
    "\u{feff}",
    "\u{0}",
    "\u{1f600}",
    "//",
    "\"quantit\\u0079\":2",
];

/// Counts the fields of all objects in a value.
fn fields(value: &Value) -> usize {
    match value {
        Value::Object(object) => object.len() + object.values().map(fields).sum::<usize>(),
        Value::Array(items) => items.iter().map(fields).sum(),
        Value::Null | Value::Bool(_) | Value::Number(_) | Value::String(_) => 0,
    }
}

fn has_nul(value: &Value) -> bool {
    match value {
        Value::String(text) => text.contains('\0'),
        Value::Object(object) => {
            object.iter().any(|(name, value)| name.contains('\0') || has_nul(value))
        }
        Value::Array(items) => items.iter().any(has_nul),
        Value::Null | Value::Bool(_) | Value::Number(_) => false,
    }
}

/// Counts the colons outside of strings. There is one per written field, duplicates included.
fn colons(json: &[u8]) -> usize {
    let (mut inside, mut escaped, mut n) = (false, false, 0);
    for &byte in json {
        match byte {
            _ if escaped => escaped = false,
            b'\\' if inside => escaped = true,
            b'"' => inside = !inside,
            b':' if !inside => n += 1,
            _ => {}
        }
    }
    n
}

fn are_bounded(errors: &[FieldError]) -> Result<(), TestCaseError> {
    prop_assert!(!errors.is_empty() && errors.len() <= 64, "{} faults", errors.len());
    for error in errors {
        prop_assert!(error.pointer.len() <= 256 && error.detail.len() <= 200, "{:?}", error);
        prop_assert!(error.pointer.is_empty() || error.pointer.starts_with('/'));
    }
    Ok(())
}

#[test]
fn any_bytes_are_a_request_or_a_list_of_errors() {
    fuzz("bodies", bytes(include_str!("corpus/bodies.txt"), WORDS), |body| {
        let usual = serde_json::from_slice::<Value>(&body);
        let value = match parse_strict(&body) {
            Ok(value) => value,
            Err(errors) => {
                // Only U+0000 and duplicate fields make this parser stricter than serde_json.
                if let Ok(usual) = usual {
                    prop_assert!(
                        has_nul(&usual) || colons(&body) > fields(&usual),
                        "refused without a reason: {:?}",
                        errors
                    );
                }
                return are_bounded(&errors);
            }
        };
        let usual = usual.ok();
        prop_assert_eq!(Some(&value), usual.as_ref());
        prop_assert!(
            !has_nul(&value) && colons(&body) == fields(&value),
            "wrongly accepted: {}",
            value
        );
        match creation(&value) {
            // The canonical form parses to the same request.
            Ok(request) => {
                let stored = parse_strict(&request.canonical()).unwrap();
                prop_assert_eq!(creation(&stored), Ok(request));
            }
            Err(errors) => are_bounded(&errors)?,
        }
        match change(&value) {
            Ok(details) => prop_assert_eq!(change(&json!(details)), Ok(details)),
            Err(errors) => are_bounded(&errors)?,
        }
        Ok(())
    });
}
