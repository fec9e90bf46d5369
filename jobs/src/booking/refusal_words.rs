//! Turns the body of a refusal into one line for operators, whatever its shape.

use serde_json::Value;

/// The longest line, in characters.
pub(super) const LIMIT: usize = 500;

/// Returns the values of JSON with the names of their fields, the text of a page, or the body
/// itself. It leaves out the strings of JSON that are `known` already. The line may exceed [`LIMIT`].
pub(super) fn of(body: &str, known: &dyn Fn(&str) -> bool) -> String {
    match serde_json::from_str(body) {
        Ok(json) => {
            let mut line = String::new();
            add_values(&json, &mut Vec::new(), known, &mut line);
            line
        }
        // XML may have all its words in attributes.
        Err(_) if body.trim_start().starts_with('<') => {
            Some(without_tags(body)).filter(|it| !it.trim().is_empty()).unwrap_or(body.into())
        }
        Err(_) => body.into(),
    }
}

fn add_values<'a>(
    json: &'a Value,
    path: &mut Vec<&'a str>,
    known: &dyn Fn(&str) -> bool,
    line: &mut String,
) {
    // Each value repeats its path, so the line could be far longer than the body.
    if line.len() > LIMIT * char::MAX.len_utf8() {
        return;
    }
    let text = match json {
        Value::Array(list) => {
            return list.iter().for_each(|one| add_values(one, path, known, line));
        }
        Value::Object(fields) => {
            for (name, value) in fields {
                path.push(name);
                add_values(value, path, known, line);
                path.pop();
            }
            return;
        }
        Value::Null => return,
        Value::String(text) if text.is_empty() || known(text) => return,
        Value::String(text) => text.clone(),
        Value::Bool(_) | Value::Number(_) => json.to_string(),
    };
    let separator = if line.is_empty() { "" } else { "; " };
    let colon = if path.is_empty() { "" } else { ": " };
    line.extend([separator, &path.join("."), colon, &text]);
}

/// The result is only ever shown as text, so a tag that this misses does no harm.
fn without_tags(page: &str) -> String {
    let is_code = |tag: &str| ["style", "script"].iter().any(|name| tag.starts_with(name));
    let parts = page.split('<').map(|part| part.split_once('>').unwrap_or(("", part)));
    Vec::from_iter(parts.filter(|(tag, _)| !is_code(tag)).map(|(_, text)| text)).join(" ")
}
