//! The header `Idempotency-Key`. Any bytes are either a key or malformed, and both syntaxes agree
//! on the key.

use super::runner::{bytes, fuzz};
use api::idempotency::key::{KeySyntax, read};
use api::problem::Code;
use poem::http::{HeaderMap, HeaderValue};
use proptest::prelude::*;

const WORDS: &[&str] = &[
    "\"",
    "\\\"",
    "\\\\",
    "\\",
    ";",
    ";a=1",
    "; b=\"x;y\"",
    ";c",
    ",",
    " ",
    "\t",
    "=",
    "?1",
    ":YQ==:",
    "(",
    ")",
    "k",
    "*",
    "!",
    "'",
];

fn key(line: &[u8], syntax: KeySyntax) -> Option<Result<String, Code>> {
    let mut headers = HeaderMap::new();
    // Bytes that are no header value never reach the service.
    headers.append("idempotency-key", HeaderValue::from_bytes(line).ok()?);
    Some(
        read(&headers, syntax).map(|key| key.as_str().to_owned()).map_err(|problem| problem.code()),
    )
}

/// An independent parser. Returns `Some(None)` if the bytes are no key, and `None` if they have
/// parameters, which it does not check.
fn simple_parser(line: &[u8], syntax: KeySyntax) -> Option<Option<String>> {
    let text = line.trim_ascii();
    let is_key =
        |key: &str| (1..=255).contains(&key.len()) && !key.starts_with(' ') && !key.ends_with(' ');
    let Some(inner) = text.strip_prefix(b"\"") else {
        let shape = text.iter().map(|b| if b.is_ascii_hexdigit() { b'0' } else { *b });
        let bare = shape.eq(*b"{00000000-0000-0000-0000-000000000000}")
            || ((1..=255).contains(&text.len())
                && text[0] != b'\''
                && text.split(|b| *b == b'!').count() <= 2
                && text
                    .iter()
                    .all(|b| b.is_ascii_alphanumeric() || b" !#&'*+-./:=@^_|~".contains(b)));
        return Some(
            (bare && syntax == KeySyntax::Lenient)
                .then(|| String::from_utf8(text.to_vec()).unwrap()),
        );
    };
    let (mut key, mut rest) = (String::new(), inner.iter());
    loop {
        match rest.next() {
            Some(b'"') => break,
            Some(b'\\') => match rest.next() {
                Some(&escaped @ (b'"' | b'\\')) => key.push(char::from(escaped)),
                _ => return Some(None),
            },
            Some(&plain @ b' '..=b'~') => key.push(char::from(plain)),
            _ => return Some(None),
        }
    }
    match rest.as_slice() {
        [] => Some(is_key(&key).then_some(key)),
        [b';', ..] if is_key(&key) => None,
        _ => Some(None),
    }
}

#[test]
fn any_bytes_are_a_key_or_malformed() {
    fuzz("keys", bytes(include_str!("corpus/keys.txt"), WORDS), |line| {
        for syntax in [KeySyntax::Lenient, KeySyntax::Strict] {
            let Some(read) = key(&line, syntax) else { return Ok(()) };
            if let Some(want) = simple_parser(&line, syntax) {
                prop_assert_eq!(&read, &want.ok_or(Code::KeyMalformed), "{:?}", syntax);
            }
            match &read {
                Ok(text) => {
                    prop_assert!(
                        (1..=255).contains(&text.len())
                            && text.bytes().all(|b| (b' '..=b'~').contains(&b))
                            && text.trim() == text
                    );
                    let quoted = format!("\"{}\"", text.replace('\\', "\\\\").replace('"', "\\\""));
                    prop_assert_eq!(
                        key(quoted.as_bytes(), KeySyntax::Strict),
                        Some(Ok(text.clone()))
                    );
                    prop_assert_eq!(
                        key(quoted.as_bytes(), KeySyntax::Lenient),
                        Some(Ok(text.clone()))
                    );
                }
                Err(code) => prop_assert_eq!(*code, Code::KeyMalformed),
            }
        }
        // A key of the strict syntax is the same key in the lenient one.
        if let Some(Ok(strict)) = key(&line, KeySyntax::Strict) {
            prop_assert_eq!(key(&line, KeySyntax::Lenient), Some(Ok(strict)));
        }
        Ok(())
    });
}
