//! Strict JSON: exactly one value in UTF-8, without duplicate fields, U+0000, lone surrogates or
//! numbers out of range.
//!
//! `serde_json` rejects invalid JSON, but accepts duplicate fields and U+0000. This module rejects
//! them too.

use std::fmt;

use serde::de::{DeserializeSeed, Deserializer, MapAccess, SeqAccess, Visitor};
use serde_json::{Map, Number, Value, error::Category};

use crate::body::pointer::{self, PathSegment};
use crate::problem::{FieldError, MAX_ERRORS};

/// Reads one strict JSON value.
///
/// # Errors
/// At least one error and at most 32. A syntax error ends the reading.
pub fn parse_strict(bytes: &[u8]) -> Result<Value, Vec<FieldError>> {
    match parse_collecting_errors(bytes) {
        (Some(value), errors) if errors.is_empty() => Ok(value),
        (_, errors) => Err(errors),
    }
}

/// Returns the value, if the syntax is right, and every error found. The caller can validate the
/// value even if there are errors, and report all of them together.
pub(super) fn parse_collecting_errors(bytes: &[u8]) -> (Option<Value>, Vec<FieldError>) {
    let whole = |detail: &str| (None, vec![FieldError::new("", detail)]);
    // Some editors and libraries begin a file with a byte-order mark. RFC 8259, section 8.1, lets a
    // reader ignore it.
    let bytes = bytes.strip_prefix(b"\xef\xbb\xbf").unwrap_or(bytes);
    let Ok(text) = std::str::from_utf8(bytes) else { return whole("the body is not UTF-8") };
    if text.trim_ascii().is_empty() {
        return whole("the body is empty; a JSON object is expected");
    }
    let mut reader = StrictJsonReader::default();
    let mut json = serde_json::Deserializer::from_str(text);
    let result = StrictValueSeed(&mut reader)
        .deserialize(&mut json)
        .and_then(|value| json.end().map(|()| value));
    match result {
        Ok(value) => (Some(value), reader.errors),
        Err(error) => {
            let error = reader.syntax_error(&error);
            // The syntax error is always reported, even if the list is full.
            reader.errors.truncate(MAX_ERRORS - 1);
            reader.errors.push(error);
            (None, reader.errors)
        }
    }
}

#[derive(Default)]
struct StrictJsonReader {
    /// The place that is being read. A syntax error leaves it as it is, so that the error can name
    /// the place.
    path: Vec<PathSegment>,
    errors: Vec<FieldError>,
}

impl StrictJsonReader {
    fn report_error(&mut self, detail: &str) {
        if self.errors.len() < MAX_ERRORS {
            self.errors.push(FieldError::new(pointer::from_path(&self.path), detail));
        }
    }

    /// Uses our own words, because the texts of `serde_json` may change between its versions.
    fn syntax_error(&self, error: &serde_json::Error) -> FieldError {
        let text = error.to_string();
        let here = |detail: &str| FieldError::new(pointer::from_path(&self.path), detail);
        if text.starts_with("number out of range") {
            here("the number is out of range")
        } else if text.starts_with("lone leading surrogate")
            || text.starts_with("unexpected end of hex escape")
        {
            here("the string contains a lone surrogate, which is not a Unicode character")
        } else if text.starts_with("recursion limit exceeded") {
            here("the JSON is nested too deeply")
        } else {
            let problem = match error.classify() {
                Category::Eof => "the JSON ends too early",
                Category::Syntax | Category::Data | Category::Io
                    if text.starts_with("trailing characters") =>
                {
                    "there is text after the JSON value"
                }
                Category::Syntax | Category::Data | Category::Io => "not valid JSON",
            };
            FieldError::new(
                "",
                format!("line {}, column {}: {problem}", error.line(), error.column()),
            )
        }
    }
}

struct StrictValueSeed<'r>(&'r mut StrictJsonReader);

impl<'de> DeserializeSeed<'de> for StrictValueSeed<'_> {
    type Value = Value;

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<Value, D::Error> {
        deserializer.deserialize_any(self)
    }
}

impl<'de> Visitor<'de> for StrictValueSeed<'_> {
    type Value = Value;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a JSON value")
    }

    fn visit_unit<E>(self) -> Result<Value, E> {
        Ok(Value::Null)
    }

    fn visit_bool<E>(self, value: bool) -> Result<Value, E> {
        Ok(Value::Bool(value))
    }

    fn visit_i64<E>(self, value: i64) -> Result<Value, E> {
        Ok(Value::Number(value.into()))
    }

    fn visit_u64<E>(self, value: u64) -> Result<Value, E> {
        Ok(Value::Number(value.into()))
    }

    fn visit_f64<E: serde::de::Error>(self, value: f64) -> Result<Value, E> {
        Number::from_f64(value).map(Value::Number).ok_or_else(|| E::custom("number out of range"))
    }

    fn visit_str<E: serde::de::Error>(self, value: &str) -> Result<Value, E> {
        self.visit_string(value.to_owned())
    }

    fn visit_string<E>(self, value: String) -> Result<Value, E> {
        if value.contains('\0') {
            self.0.report_error("the string contains the character U+0000");
        }
        Ok(Value::String(value))
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut elements: A) -> Result<Value, A::Error> {
        let mut array = Vec::new();
        loop {
            self.0.path.push(PathSegment::Element(array.len()));
            let element = elements.next_element_seed(StrictValueSeed(self.0))?;
            self.0.path.pop();
            match element {
                Some(element) => array.push(element),
                None => return Ok(Value::Array(array)),
            }
        }
    }

    fn visit_map<A: MapAccess<'de>>(self, mut fields: A) -> Result<Value, A::Error> {
        let mut object = Map::new();
        while let Some(name) = fields.next_key::<String>()? {
            if name.contains('\0') {
                self.0.report_error("the name of a member contains the character U+0000");
            }
            self.0.path.push(PathSegment::Field(name.clone()));
            if object.contains_key(&name) {
                self.0.report_error("the member occurs more than once");
            }
            let value = fields.next_value_seed(StrictValueSeed(self.0))?;
            self.0.path.pop();
            object.insert(name, value);
        }
        Ok(Value::Object(object))
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a test fails by panicking")]
    use super::*;
    use proptest::prelude::*;

    fn errors(text: impl AsRef<[u8]>) -> Vec<(String, String)> {
        parse_strict(text.as_ref())
            .unwrap_err()
            .into_iter()
            .map(|f| (f.pointer, f.detail))
            .collect()
    }

    #[test]
    fn each_error_names_its_place() {
        for (text, pointer, detail) in [
            (&b""[..], "", "the body is empty; a JSON object is expected"),
            (b" \n", "", "the body is empty; a JSON object is expected"),
            (b"{\"a\":\"\xff\"}", "", "the body is not UTF-8"),
            (b"{", "", "line 1, column 1: the JSON ends too early"),
            (b"{\"a\": ", "", "line 1, column 6: the JSON ends too early"),
            (b"{}x", "", "line 1, column 3: there is text after the JSON value"),
            (b"{} {}", "", "line 1, column 4: there is text after the JSON value"),
            (b"{'a':1}", "", "line 1, column 2: not valid JSON"),
            (b"[1 2]", "", "line 1, column 4: not valid JSON"),
            (b"{\"a\":01}", "", "line 1, column 7: not valid JSON"),
            (b"\xef\xbb\xbf\xef\xbb\xbf{}", "", "line 1, column 1: not valid JSON"),
            (b"{\"a\":[0,1e400]}", "/a/1", "the number is out of range"),
            (
                br#"{"a":"\ud800"}"#,
                "/a",
                "the string contains a lone surrogate, which is not a Unicode character",
            ),
            (
                br#"{"a":"\udc00\ud800"}"#,
                "/a",
                "the string contains a lone surrogate, which is not a Unicode character",
            ),
            (
                br#"{"a":"\ud800\u0041"}"#,
                "/a",
                "the string contains a lone surrogate, which is not a Unicode character",
            ),
            (
                br#"{"a":{"\udead":1}}"#,
                "/a",
                "the string contains a lone surrogate, which is not a Unicode character",
            ),
            (br#"{"a":"x\u0000"}"#, "/a", "the string contains the character U+0000"),
            (br#"{"\u0000":1}"#, "", "the name of a member contains the character U+0000"),
            (br#"{"a/b":1,"a\u002fb":1}"#, "/a~1b", "the member occurs more than once"),
            (br#"{"a":{"b":1,"b":1}}"#, "/a/b", "the member occurs more than once"),
        ] {
            assert_eq!(
                errors(text),
                [(pointer.to_owned(), detail.to_owned())],
                "{}",
                String::from_utf8_lossy(text)
            );
        }
    }

    #[test]
    fn a_byte_order_mark_is_ignored() {
        assert_eq!(parse_strict(b"\xef\xbb\xbf{\"a\":1}"), Ok(serde_json::json!({"a": 1})));
        assert_eq!(errors(b"\xef\xbb\xbf")[0].1, "the body is empty; a JSON object is expected");
    }

    #[test]
    fn errors_are_collected_up_to_a_limit() {
        let found = errors(r#"{"a":1,"a":"\u0000","b":[{"c":1,"c":2}]"#);
        let pointers: Vec<&str> = found.iter().map(|f| f.0.as_str()).collect();
        assert_eq!(pointers, ["/a", "/a", "/b/0/c", ""]);
        let many = format!("{{{}", "\"a\":1,".repeat(100));
        assert_eq!(errors(many).len(), MAX_ERRORS);
        let deep = errors("[".repeat(1000));
        assert_eq!((deep.len(), deep[0].1.as_str()), (1, "the JSON is nested too deeply"));
    }

    fn json() -> impl Strategy<Value = Value> {
        let leaf = prop_oneof![
            Just(Value::Null),
            any::<bool>().prop_map(Value::from),
            any::<i64>().prop_map(Value::from),
            any::<u64>().prop_map(Value::from),
            (-1e300..1e300).prop_map(Value::from),
            "[^\0]*".prop_map(Value::from),
        ];
        leaf.prop_recursive(4, 32, 4, |inner| {
            prop_oneof![
                prop::collection::vec(inner.clone(), 0..4).prop_map(Value::from),
                prop::collection::btree_map("[^\0]*", inner, 0..4)
                    .prop_map(|m| Value::Object(m.into_iter().collect())),
            ]
        })
    }

    proptest! {
        #[test]
        fn valid_json_reads_as_written(value in json()) {
            prop_assert_eq!(parse_strict(value.to_string().as_bytes()), Ok(value));
        }

        #[test]
        fn any_bytes_are_json_or_get_an_error(bytes in prop::collection::vec(any::<u8>(), 0..64)) {
            match parse_strict(&bytes) {
                Ok(_) => {
                    let text = bytes.strip_prefix("\u{feff}".as_bytes()).unwrap_or(&bytes);
                    prop_assert!(serde_json::from_slice::<serde::de::IgnoredAny>(text).is_ok());
                }
                Err(errors) => prop_assert!((1..=32).contains(&errors.len())),
            }
        }
    }
}
