//! Compares numbers as numbers in the rules of `[find]`, also if they arrive as text.
//!
//! Every header is a text. MiniJinja orders all numbers below all texts, and "10" below "9". So
//! `body | length < headers['x-per-page']` would call every page the last one, and the service
//! would book again. The library has no hook for operators, so each comparison becomes a filter.

use minijinja::value::ValueKind;
use minijinja::{Error, ErrorKind, Value};

use super::language::filter_error;

/// A mapping cannot name this filter, because `FILTERS` does not list it.
pub(super) const FILTER: &str = "compare";
const OPERATORS: [&str; 6] = ["==", "!=", "<=", ">=", "<", ">"];
/// These bind less tightly than a comparison, so they end its operands.
const SEPARATORS: [&str; 7] = [",", ":", "=", "and", "or", "if", "else"];

/// Turns `a < b` into `([a, '<', b] | compare(...))`. The `source` must be valid.
pub(super) fn rewrite(mut source: &str, is_strict: bool) -> String {
    rewrite_group(&mut source, is_strict, false)
}

/// Consumes `rest` up to and including the bracket that closes the group.
fn rewrite_group(rest: &mut &str, is_strict: bool, is_group_negated: bool) -> String {
    let mut done = String::new();
    let mut term = String::new();
    let mut compares = false;
    let mut is_negated = is_group_negated;
    loop {
        let token = next_token(rest);
        let is_end = matches!(token, "" | ")" | "]" | "}");
        // Any later `not` belongs to `is not` or `not in`.
        if is_end || SEPARATORS.contains(&token) || (token == "not" && term.trim().is_empty()) {
            if std::mem::take(&mut compares) {
                // A body may have a number or a word, as in `body.total != 'unknown'`.
                let needs_numbers = match (is_strict && term.contains("headers"), is_negated) {
                    (false, _) => "",
                    (true, false) => "!=",
                    (true, true) => "==",
                };
                term = format!(" ([{term}] | {FILTER}({is_strict}, '{needs_numbers}')) ");
            }
            is_negated = if token == "not" { !is_negated } else { is_group_negated };
            done.extend([&std::mem::take(&mut term), token]);
            if is_end {
                return done;
            }
        } else if OPERATORS.contains(&token) {
            compares = true;
            term.extend([", '", token, "', "]);
        } else {
            term.push_str(token);
            if matches!(token, "(" | "[" | "{") {
                term.push_str(&rewrite_group(rest, is_strict, is_negated));
            }
        }
    }
}

/// Consumes a quoted text, a name with its dots, an operator, or one character.
pub(super) fn next_token<'a>(rest: &mut &'a str) -> &'a str {
    let is_of_name = |c: char| c.is_alphanumeric() || "_.".contains(c);
    let length = match rest.chars().next() {
        Some(quote @ ('\'' | '"')) => {
            let mut is_escaped = false;
            let closes = |c| {
                let was_escaped = is_escaped;
                is_escaped = c == '\\' && !was_escaped;
                c == quote && !was_escaped
            };
            rest[1..].find(closes).map(|at| at + 2)
        }
        Some(c) if is_of_name(c) => rest.find(|c| !is_of_name(c)),
        first => {
            let operator = OPERATORS.into_iter().find(|operator| rest.starts_with(operator));
            operator.map(str::len).or(first.map(char::len_utf8))
        }
    };
    let (token, after) = rest.split_at(length.unwrap_or(rest.len()));
    *rest = after;
    token
}

/// Evaluates a `chain` of operands with the operators between them. Values of different kinds have
/// no order. Unless it `is_strict`, none is below everything, as in `body.error_code > 0`.
///
/// A header that is no number differs from every count, and "yes" differs from true.
/// `needs_numbers` is the operator with which that would prove a list complete.
pub(super) fn compare(chain: &Value, is_strict: bool, needs_numbers: &str) -> Result<bool, Error> {
    for link in Vec::from_iter(chain.try_iter()?).windows(3).step_by(2) {
        let left = &link[0];
        let operator = link[1].as_str().unwrap_or_default();
        let right = &link[2];
        if left.is_undefined() || right.is_undefined() {
            return Err(ErrorKind::UndefinedError.into());
        }
        let is_order = operator.starts_with(['<', '>']);
        // The ids "07" and "7" stay different.
        let numbers = number(left).zip(number(right));
        let numbers = numbers.filter(|_| is_order || left.kind() != right.kind());
        let booleans = boolean(left).zip(boolean(right)).filter(|_| left.kind() != right.kind());
        let (left, right) = numbers.or(booleans).unwrap_or_else(|| (left.clone(), right.clone()));
        let is_mixed = left.kind() != right.kind() || number(&left).xor(number(&right)).is_some();
        let has_text = left.as_str().or(right.as_str()).is_some();
        let has_number = left.is_number() || right.is_number();
        let has_no_order = is_order && is_mixed && (is_strict || (has_text && has_number));
        if has_no_order && (left.is_none() || right.is_none()) {
            return Err(filter_error(
                "it compares with null, which may mean \"not counted\"; test the system's own sign \
                 of a further page, as in `body.next is none`. Only if it has none, compare the \
                 number of rows with the page size that it really uses",
            ));
        }
        let has_boolean = left.kind() == ValueKind::Bool || right.kind() == ValueKind::Bool;
        if operator == needs_numbers && has_text && has_boolean {
            return Err(filter_error(
                "it compares true or false with another word; compare the header with the text \
                 that it has on the last page",
            ));
        }
        if has_no_order || (operator == needs_numbers && has_text && has_number) {
            return Err(filter_error(
                "it compares a number with something else; give `| int` a text with only digits",
            ));
        }
        let holds = match operator {
            "==" => left == right,
            "!=" => left != right,
            "<=" => left <= right,
            ">=" => left >= right,
            "<" => left < right,
            _ => left > right,
        };
        if !holds {
            return Ok(false);
        }
    }
    Ok(true)
}

fn boolean(value: &Value) -> Option<Value> {
    match value.as_str() {
        Some(text) => text.trim().to_ascii_lowercase().parse::<bool>().ok().map(Value::from),
        None => (value.kind() == ValueKind::Bool).then(|| value.clone()),
    }
}

fn number(value: &Value) -> Option<Value> {
    let Some(text) = value.as_str().map(str::trim) else {
        return value.is_number().then(|| value.clone());
    };
    let fraction = || text.parse().ok().filter(|number: &f64| number.is_finite()).map(Value::from);
    text.parse::<i128>().ok().map(Value::from).or_else(fraction)
}
