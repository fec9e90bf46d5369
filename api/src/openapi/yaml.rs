//! Writes an OpenAPI document as YAML. Objects and arrays are in block style. Every other value is
//! written as JSON, which is valid YAML, so no string needs quoting rules.

use serde_json::Value;

/// The order in which a reader needs the parts of a document. All other fields stay sorted by name,
/// because generators take the positions of arguments from their order.
const SECTION_ORDER: [&str; 7] =
    ["openapi", "info", "servers", "tags", "paths", "x-webhooks", "components"];

pub(crate) fn from_json(document: &Value) -> String {
    let mut text = String::new();
    write(document, 0, &mut text);
    format!("{}\n", text.trim_start())
}

fn write(value: &Value, depth: usize, text: &mut String) {
    let line = format!("\n{}", "  ".repeat(depth));
    match value {
        Value::Object(fields) if !fields.is_empty() => {
            let mut fields = Vec::from_iter(fields);
            if depth == 0 {
                fields.sort_by_key(|(name, _)| {
                    SECTION_ORDER.iter().take_while(|part| part != name).count()
                });
            }
            for (name, field) in fields {
                *text += &format!("{line}{}:", field_name(name));
                write(field, depth + 1, text);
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
fn field_name(name: &str) -> String {
    let plain = name
        .bytes()
        .all(|b| b.is_ascii_alphanumeric() || matches!(b, b'_' | b'-' | b'/' | b'{' | b'}'))
        && name.starts_with(|c: char| c.is_ascii_alphabetic() || c == '/')
        && !matches!(name, "null" | "true" | "false" | "yes" | "no" | "on" | "off" | "y" | "n");
    if plain { name.to_owned() } else { Value::from(name).to_string() }
}
