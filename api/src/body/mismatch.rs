//! Names the fields in which two canonical bodies differ.

use std::collections::BTreeSet;

use entity::spelling::is_same_order;
use serde_json::Value;

use crate::body::pointer;

/// Returns sorted JSON Pointers to the fields that differ, or `""` if one of the bodies is not an
/// object.
pub(crate) fn mismatch(stored: &Value, sent: &Value) -> Vec<String> {
    let (Some(stored), Some(sent)) = (stored.as_object(), sent.as_object()) else {
        return if stored == sent { Vec::new() } else { vec![String::new()] };
    };
    let names: BTreeSet<&String> = stored.keys().chain(sent.keys()).collect();
    names
        .into_iter()
        .filter(|name| match (name.as_str(), stored.get(*name), sent.get(*name)) {
            ("client_reference", Some(Value::String(stored)), Some(Value::String(sent))) => {
                !is_same_order(stored, sent)
            }
            (_, stored, sent) => stored != sent,
        })
        .map(|name| pointer::to_field(name))
        .collect()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_mismatch_names_each_field_once_in_order() {
        let stored = json!({"quantity": 1, "note": "n", "item_code": "A"});
        for (sent, want) in [
            (json!({"quantity": 1, "note": "n", "item_code": "A"}), &[][..]),
            (json!({"quantity": 2, "note": "m", "item_code": "A"}), &["/note", "/quantity"]),
            (json!({"quantity": 1, "item_code": "A"}), &["/note"]),
            (
                json!({"quantity": 1, "note": null, "item_code": "A", "ends_at": null}),
                &["/ends_at", "/note"],
            ),
            (json!(null), &[""]),
        ] {
            assert_eq!(mismatch(&stored, &sent), want, "{sent}");
        }
    }
}
