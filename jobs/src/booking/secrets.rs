//! Hides secrets in a text that people will read, however a request or a response has encoded them.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use serde_json::Value;

/// A system may quote a header without these.
const SCHEMES: [&str; 3] = ["Basic ", "Bearer ", "Token "];
/// A shorter secret, such as the number of a hotel, may be a part of any number or word by chance.
const MIN_SUBSTRING_MATCH_LENGTH: usize = 6;

#[derive(Default)]
pub(super) struct Secrets(BTreeSet<String>);

impl Secrets {
    /// Adds all texts in the value.
    pub(super) fn add(&mut self, value: &Value) {
        match value {
            Value::Array(list) => list.iter().for_each(|one| self.add(one)),
            Value::Object(fields) => fields.values().for_each(|one| self.add(one)),
            Value::String(text) => {
                self.add_text(text);
                self.add_text(
                    SCHEMES.iter().find_map(|scheme| text.strip_prefix(scheme)).unwrap_or_default(),
                );
            }
            Value::Null | Value::Bool(_) | Value::Number(_) => {}
        }
    }

    fn add_text(&mut self, text: &str) {
        if text.is_empty() {
            return;
        }
        let quoted = Value::from(text).to_string();
        let form = form_urlencoded::byte_serialize(text.as_bytes()).collect::<String>();
        let json = &quoted[1..quoted.len() - 1];
        self.0.extend([
            text.to_owned(),
            json.to_owned(),
            json.replace('/', "\\/"),
            form.replace('+', "%20"),
            form.replace('+', "%20").replace("%7E", "~").replace('*', "%2A"),
            form,
        ]);
    }

    pub(super) fn redact(&self, text: &str) -> String {
        let mut secrets = Vec::from_iter(&self.0);
        // One secret may be a part of another.
        secrets.sort_by_key(|secret| Reverse(secret.len()));
        secrets.into_iter().fold(text.to_owned(), |text, secret| redact_secret(&text, secret))
    }
}

fn redact_secret(text: &str, secret: &str) -> String {
    let mut shown = String::new();
    let mut from = 0;
    for (at, _) in text.match_indices(secret) {
        let end = at + secret.len();
        if secret.len() >= MIN_SUBSTRING_MATCH_LENGTH
            || !(text[..at].ends_with(char::is_alphanumeric)
                || text[end..].starts_with(char::is_alphanumeric))
        {
            shown.extend([&text[from..at], "***"]);
            from = end;
        }
    }
    shown + &text[from..]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_secret_is_hidden_in_each_encoding() {
        let mut secrets = Secrets::default();
        secrets.add(&"a b~c*/\"".into());
        for quoted in [
            r#"a b~c*/""#,
            r#"a b~c*/\""#,
            r#"a b~c*\/\""#,
            "a+b%7Ec*%2F%22",
            "a%20b%7Ec*%2F%22",
            "a%20b~c%2A%2F%22",
        ] {
            assert_eq!(secrets.redact(&format!("<{quoted}>")), "<***>", "{quoted}");
        }
    }
}
