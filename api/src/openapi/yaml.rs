//! Writes an OpenAPI document as YAML. Objects and arrays are in block style. Every other value is
//! written as JSON, which is valid YAML, so no string needs quoting rules.

use serde_json::Value;

/// The order in which a reader needs the parts of a document. All other members stay sorted by
/// name, because generators take the positions of arguments from their order.
const PARTS: [&str; 7] =
    ["openapi", "info", "servers", "tags", "paths", "x-webhooks", "components"];

#[must_use]
pub fn from_json(document: &Value) -> String {
    let mut text = String::new();
    write(document, 0, &mut text);
    format!("{}\n", text.trim_start())
}

fn write(value: &Value, depth: usize, text: &mut String) {
    let line = format!("\n{}", "  ".repeat(depth));
    match value {
        Value::Object(members) if !members.is_empty() => {
            let mut members = Vec::from_iter(members);
            if depth == 0 {
                members
                    .sort_by_key(|(name, _)| PARTS.iter().take_while(|part| part != name).count());
            }
            for (name, member) in members {
                *text += &format!("{line}{}:", member_name(name));
                write(member, depth + 1, text);
            }
        }
        Value::Array(items) if !items.is_empty() => {
            for item in items {
                *text += &format!("{line}-");
                write(item, depth + 1, text);
            }
        }
        value => *text += &format!(" {value}"),
    }
}

/// Quotes a name unless YAML reads it as a string anyway.
fn member_name(name: &str) -> String {
    let plain = name
        .bytes()
        .all(|b| b.is_ascii_alphanumeric() || matches!(b, b'_' | b'-' | b'/' | b'{' | b'}'))
        && name.starts_with(|c: char| c.is_ascii_alphabetic() || c == '/')
        && !matches!(name, "null" | "true" | "false" | "yes" | "no" | "on" | "off" | "y" | "n");
    if plain { name.to_owned() } else { Value::from(name).to_string() }
}
