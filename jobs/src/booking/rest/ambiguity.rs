//! Notices a condition of `[find]` that is valid, but does not compute what its author meant.
//!
//! Such a condition could call the first page the last one, and the service would book again. So it
//! is evaluated a second time, as it was probably meant. If the results differ, it proves nothing.

use minijinja::value::ValueKind;
use minijinja::{Error, State, filters};
use serde_json::{Value, json};

use super::template::VariableScope;

/// With this name in its scope, `length` counts the rows inside an object.
const COUNTS_ROWS: &str = "length counts rows";

#[derive(Debug, Clone, Copy)]
pub(super) enum Ambiguity {
    /// `+` joins the headers "1" and "10" to "110", and `* 2` repeats "1" to "11".
    ArithmeticOnTexts,
    /// The `length` of `{"results": [...]}` is 1, however many rows it has.
    LengthOfObject,
}

impl Ambiguity {
    /// Returns variables with which the condition calculates with texts as numbers, or counts rows.
    pub(super) fn scope_with_other_meaning(self, scope: &VariableScope) -> VariableScope {
        let names = match self {
            Self::ArithmeticOnTexts => json!({
                "headers": parse_numeric_strings(scope.json_of("headers")),
                "body": parse_numeric_strings(scope.json_of("body")),
            }),
            Self::LengthOfObject => json!({COUNTS_ROWS: true}),
        };
        scope.union(&VariableScope::of(&names))
    }

    /// Continues a sentence about the condition.
    pub(super) const fn advice(self) -> &'static str {
        match self {
            Self::ArithmeticOnTexts => {
                "joins texts with `+` or repeats one with `*`; to calculate, give each one `| int`"
            }
            Self::LengthOfObject => {
                "counts the fields of an object; give `length` the same list as `rows`"
            }
        }
    }
}

/// Turns "20" into 20. An id such as "07" stays a text.
fn parse_numeric_strings(value: Value) -> Value {
    match value {
        Value::String(text) => match text.parse::<i64>() {
            Ok(number) if number.to_string() == text => number.into(),
            _ => text.into(),
        },
        Value::Object(fields) => {
            fields.into_iter().map(|(name, value)| (name, parse_numeric_strings(value))).collect()
        }
        other => other,
    }
}

/// The filter `length`.
pub(super) fn length(state: &State, value: &minijinja::Value) -> Result<usize, Error> {
    let length = filters::length(value)?;
    if value.kind() == ValueKind::Map && state.lookup(COUNTS_ROWS).is_some_and(|it| it.is_true()) {
        return Ok(length.max(longest_list(&serde_json::to_value(value).unwrap_or_default())));
    }
    Ok(length)
}

fn longest_list(value: &Value) -> usize {
    match value {
        Value::Array(list) => list.len(),
        Value::Object(fields) => fields.values().map(longest_list).max().unwrap_or(0),
        _ => 0,
    }
}
