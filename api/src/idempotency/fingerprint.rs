//! Decides whether two requests are the same: a hash over what they mean, not over how they are
//! spelled.

use entity::key::{Fingerprint, Operation};
use serde::Serialize;

/// The version of the fingerprint algorithm that new keys use. Every released version must stay
/// computable, because a retry is compared in the version of its stored key.
pub(crate) const CURRENT: u16 = Fingerprint::CURRENT;

/// The canonical form of a validated body (RFC 8785).
///
/// serde_json writes exactly this form if a struct declares its fields in sorted order and contains
/// only texts and integers. A test compares it with a general canonicalizer.
#[expect(clippy::expect_used, reason = "texts and integers always have a JSON form")]
pub fn canonical(body: &impl Serialize) -> Vec<u8> {
    serde_json::to_vec(body).expect("a plain struct serializes")
}

/// The fingerprint of a request in each known version, newest first. `path_id` is the `{id}` of the
/// route.
pub fn fingerprints(
    operation: Operation,
    path_id: Option<&str>,
    canonical_body: &[u8],
) -> Vec<Fingerprint> {
    Fingerprint::all(operation, path_id, canonical_body)
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a test fails by panicking")]
    use entity::tables::reservation::Details;
    use proptest::prelude::*;
    use serde_json::{Value, json};

    use super::*;
    use crate::body::parse_strict;
    use crate::reservations::fields::{change, create};

    fn sha256(operation: Operation, path_id: Option<&str>, body: &Value) -> [u8; 32] {
        let canonical = match operation {
            Operation::Create => canonical(&create(body).unwrap()),
            Operation::Change => canonical(&change(body).unwrap()),
            Operation::Cancel => canonical(body),
        };
        fingerprints(operation, path_id, &canonical)[0].sha256
    }

    fn of_text(text: &str) -> [u8; 32] {
        sha256(Operation::Create, None, &parse_strict(text.as_bytes()).unwrap())
    }

    /// Stored records contain these values, so no release may compute others.
    #[test]
    fn golden_vectors_never_change() {
        let vectors: Vec<Value> =
            serde_json::from_str(include_str!("../../tests/golden/fingerprint_v1.json")).unwrap();
        assert!(!vectors.is_empty());
        for vector in vectors {
            let operation = match vector["method"].as_str().unwrap() {
                "POST" => Operation::Create,
                "PATCH" => Operation::Change,
                _ => Operation::Cancel,
            };
            assert_eq!(vector["route"], operation.route());
            let got = sha256(operation, vector["path_parameters"]["id"].as_str(), &vector["body"]);
            assert_eq!(hex::encode(got), vector["sha256"].as_str().unwrap(), "{vector}");
        }
    }

    fn body() -> impl Strategy<Value = Vec<(&'static str, Value)>> {
        ("[^\0]{1,64}", 1..=i32::MAX, "[^\0]{1,128}", prop::option::of("[^\0]{0,50}")).prop_map(
            |(item_code, quantity, reserved_by, note)| {
                let mut fields = vec![
                    ("item_code", json!(item_code)),
                    ("quantity", json!(quantity)),
                    ("reserved_by", json!(reserved_by)),
                ];
                fields.extend(note.map(|n| ("note", json!(n))));
                fields
            },
        )
    }

    /// Writes every character as `\uXXXX`.
    fn escaped(text: &str) -> String {
        text.encode_utf16().map(|unit| format!("\\u{unit:04X}")).collect()
    }

    fn spelled(fields: &[(&str, Value)], space: &str, escape: bool) -> String {
        let text =
            |s: &str| if escape { format!("\"{}\"", escaped(s)) } else { json!(s).to_string() };
        let spelled: Vec<String> = fields
            .iter()
            .map(|(name, value)| {
                let value = value.as_str().map_or_else(|| value.to_string(), &text);
                format!("{space}{}{space}:{space}{value}{space}", text(name))
            })
            .collect();
        format!("{space}{{{}}}{space}", spelled.join(","))
    }

    proptest! {
        #[test]
        fn the_canonical_form_is_that_of_rfc_8785(body in body()) {
            let details: Details = create(
                &Value::Object(
                    body.into_iter().map(|(name, value)| (name.to_owned(), value)).collect()
                )
            ).unwrap();
            let general = serde_json_canonicalizer::to_vec(
                &serde_json::to_value(&details).unwrap()
            ).unwrap();
            prop_assert_eq!(canonical(&details), general);
        }

        #[test]
        fn spelling_does_not_matter(body in body(), space in "[ \t\r\n]{0,3}", escape: bool, slot in 0..4_usize, null: bool) {
            let mut other = body.clone();
            if null {
                other.push(("starts_at", Value::Null));
            }
            let slot = slot % other.len();
            other.rotate_left(slot);
            prop_assert_eq!(
                of_text(&spelled(&body, "", false)), of_text(&spelled(&other, &space, escape))
            );
        }

        #[test]
        fn every_changed_field_matters(body in body(), at in 0..4_usize) {
            let mut other = body.clone();
            let at = at % other.len();
            other[at].1 = match &other[at].1 {
                Value::Number(n) => json!(
                    if n.as_i64() == Some(1) { 2 } else { n.as_i64().unwrap() - 1 }
                ),
                // Replace the first character, so that the text differs but stays within its length
                // limit.
                text => json!(
                    text.as_str().unwrap().chars().enumerate().map(
                        |(i, c)| if i > 0 { c } else if c == 'a' { 'b' } else { 'a' }
                    ).collect::<String>()
                ),
            };
            prop_assume!(other[at].1 != body[at].1);
            prop_assert_ne!(
                of_text(&spelled(&body, "", false)),
                of_text(&spelled(&other, "", false)),
                "{}",
                body[at].0
            );
        }
    }
}
