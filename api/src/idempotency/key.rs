//! The header `Idempotency-Key`: exactly one valid key, or a problem
//! (`docs/reference/http-api.md#idempotency-key`).

use poem::http::HeaderMap;
use sfv::{BareItem, Item, Parser};
use uuid::fmt::Braced;

use crate::problem::{Code, Problem};

/// The name of the header.
pub(crate) const IDEMPOTENCY_KEY: &str = "idempotency-key";

/// Longest key, in decoded characters.
const MAX_LENGTH: usize = 255;

/// The syntax of headers, the marks of templates, and what Java writes for a letter that it lost.
const NEEDS_QUOTES: &str = "\",;\\$%<>[]{}()`?";

/// The forms in which a key is accepted (`KEY_SYNTAX`).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum KeySyntax {
    /// With or without quotes. Both mean the same key.
    Lenient,
    /// Only in quotes, as a String of RFC 9651.
    Strict,
}

/// A valid key without its quotes: 1..=255 visible ASCII characters or inner spaces.
#[derive(Clone, PartialEq, Eq, Hash)]
pub struct IdempotencyKey(String);

impl IdempotencyKey {
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

/// Shows only the first characters, because anybody who knows the whole key and a token can read
/// the response.
impl std::fmt::Debug for IdempotencyKey {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let shown = self.0.len().min(8) / 2;
        write!(f, "IdempotencyKey({}.., {} characters)", &self.0[..shown], self.0.len())
    }
}

/// Reads the key of a request. A repeated header is refused before it is parsed: joining its lines,
/// or taking the first, could turn two keys into one.
///
/// # Errors
/// `key-missing` or `key-malformed`
pub fn read(headers: &HeaderMap, syntax: KeySyntax) -> Result<IdempotencyKey, Problem> {
    let mut lines = headers.get_all(IDEMPOTENCY_KEY).iter();
    let Some(line) = lines.next() else {
        return Err(Problem::new(
            Code::KeyMissing,
            "This request needs the header Idempotency-Key with a unique key.",
        ));
    };
    if lines.next().is_some() {
        return Err(malformed("The header Idempotency-Key was sent more than once."));
    }
    let text = line.as_bytes().trim_ascii();
    let is_quoted = text.starts_with(b"\"");
    let decoded = match (is_quoted, syntax) {
        (true, _) => quoted(text),
        (false, KeySyntax::Lenient) => String::from_utf8(text.to_vec()).ok(),
        (false, KeySyntax::Strict) => None,
    };
    let key = decoded.and_then(|key| from_path(&key).ok()).ok_or_else(|| {
        malformed(match syntax {
            KeySyntax::Lenient => "Idempotency-Key is not one key of 1 to 255 visible ASCII characters, quoted or bare.",
            KeySyntax::Strict => "Idempotency-Key is not one key of 1 to 255 visible ASCII characters in double quotes.",
        })
    })?;
    if !is_quoted {
        check_bare(key.as_str())?;
    }
    Ok(key)
}

/// Checks a key without quotes, such as in the path of `GET /idempotency-keys/{key}`.
///
/// # Errors
/// `()` if the text is not a valid key. Then nothing is stored under it.
pub(crate) fn from_path(text: &str) -> Result<IdempotencyKey, ()> {
    let length_ok = (1..=MAX_LENGTH).contains(&text.len());
    let characters_ok = text.bytes().all(|b| matches!(b, b' '..=b'~'));
    let spaces_inside = !text.starts_with(' ') && !text.ends_with(' ');
    if length_ok && characters_ok && spaces_inside {
        Ok(IdempotencyKey(text.to_owned()))
    } else {
        Err(())
    }
}

/// Returns the keys that a path segment may mean: first the literal text, then the text without
/// quotes. Quotes can be part of a key, but people also copy them from the header.
pub(crate) fn candidates_from_path(text: &str) -> impl Iterator<Item = IdempotencyKey> + use<> {
    [Some(text.to_owned()), quoted(text.as_bytes())]
        .into_iter()
        .flatten()
        .filter_map(|key| from_path(&key).ok())
}

/// Reads an Item of RFC 9651 that is a String. Its parameters are ignored.
fn quoted(text: &[u8]) -> Option<String> {
    match Parser::new(text).parse::<Item>().ok()?.bare_item {
        BareItem::String(key) => Some(key.as_str().to_owned()),
        _ => None,
    }
}

/// Refuses a bare key that is probably not the one that its caller meant. An unexpanded template is
/// the same key for every order, and a list or a parameter can make a retry's key a new one.
fn check_bare(key: &str) -> Result<(), Problem> {
    let found = match key.chars().find(|character| NEEDS_QUOTES.contains(*character)) {
        Some('{') if key.parse::<Braced>().is_ok() => return Ok(()),
        Some('`') => "a backtick".to_owned(),
        Some(character) => format!("the character `{character}`"),
        // cmd.exe writes a variable as `!name!`, and keeps single quotes.
        None if key.matches('!').count() > 1 => "more than one `!`".to_owned(),
        None if key.starts_with('\'') => "a leading `'`".to_owned(),
        None => return Ok(()),
    };
    let other_cause = if key.contains('?') {
        " Java sends every non-ASCII letter as `?`, which makes different keys equal, so build \
         your keys from ASCII."
    } else if key.contains(',') {
        " If the comma joins two keys, send only the key of the first attempt."
    } else {
        ""
    };
    Err(malformed(format!(
        "Idempotency-Key has {found}, which a bare key may not have. Was a template or a variable \
         left unexpanded? Then correct that, because in quotes it would be the same key for every \
         request.{other_cause} Only if the key is as you meant it, put it in double quotes, with a \
         backslash before each double quote or backslash in it. This attempt did nothing."
    )))
}

fn malformed(detail: impl Into<String>) -> Problem {
    Problem::new(Code::KeyMalformed, detail)
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a test fails by panicking")]
    use super::*;
    use poem::http::HeaderValue;
    use proptest::prelude::*;

    fn key(lines: &[&[u8]], syntax: KeySyntax) -> Result<String, Code> {
        let mut headers = HeaderMap::new();
        for line in lines {
            headers.append(IDEMPOTENCY_KEY, HeaderValue::from_bytes(line).unwrap());
        }
        read(&headers, syntax).map(|k| k.0).map_err(|p| p.code())
    }

    #[test]
    fn one_valid_key_in_every_spelling() {
        let full = "x".repeat(255);
        let quotes = "\"".repeat(255);
        for (line, want) in [
            ("k-1", "k-1"),
            ("\"k-1\"", "k-1"),
            ("\"k-1\";p=1", "k-1"),
            ("\"k-1\"; p=\"x;y\";q", "k-1"),
            ("  \"k-1\" \t", "k-1"),
            ("\t k-1 ", "k-1"),
            (r#""a\"b""#, "a\"b"),
            (r#""a\\b""#, "a\\b"),
            ("\"a b\"", "a b"),
            ("\"a,b\"", "a,b"),
            ("\"1\"", "1"),
            ("12", "12"),
            ("-._~:/+=@", "-._~:/+=@"),
            (&full, &full),
            (&format!("\"{full}\""), &full),
            (&format!("\"{}\"", "\\\"".repeat(255)), &quotes),
        ] {
            assert_eq!(key(&[line.as_bytes()], KeySyntax::Lenient), Ok(want.to_owned()), "{line}");
        }
    }

    #[test]
    fn everything_else_is_malformed() {
        let long = [b'x'; 256];
        let long_quoted = [b"\"", &long[..], b"\""].concat();
        for line in [
            b"".as_slice(),
            b"\"\"",
            b"\"   \"",
            b"   ",
            b"\"abc",
            b"\"a\" \"b\"",
            b"\"a\", \"b\"",
            b"k1, k2",
            b"\"a\\nb\"",
            b"\"a\tb\"",
            b"\"a\\",
            "\"予約\"".as_bytes(),
            "予約".as_bytes(),
            b"\"a\xff\"",
            b"\xff",
            &long,
            &long_quoted,
            b"\"a\";",
            b"\"a\"x",
            b"\" a\"",
            b"\"a \"",
            b"?1",
            b"%\"a\"",
            b"(\"a\")",
        ] {
            assert_eq!(
                key(&[line], KeySyntax::Lenient),
                Err(Code::KeyMalformed),
                "{}",
                String::from_utf8_lossy(line)
            );
        }
        for lines in [&[b"k".as_slice(), b"k"], &[b"\"k", b"l\""]] {
            assert_eq!(key(lines, KeySyntax::Lenient), Err(Code::KeyMalformed));
        }
        assert_eq!(key(&[], KeySyntax::Lenient), Err(Code::KeyMissing));
    }

    #[test]
    fn strict_takes_only_the_quoted_form() {
        for line in ["k", "abc", "12", "?1", ":SGVsbG8=:", "%\"a\"", "*tok"] {
            assert_eq!(
                key(&[line.as_bytes()], KeySyntax::Strict),
                Err(Code::KeyMalformed),
                "{line}"
            );
        }
        assert_eq!(key(&[b"\"k\";v=2"], KeySyntax::Strict), Ok("k".to_owned()));
    }

    #[test]
    fn debug_hides_the_key() {
        assert_eq!(
            format!("{:?}", from_path("8e03978e-40d5").unwrap()),
            "IdempotencyKey(8e03.., 13 characters)"
        );
        assert_eq!(format!("{:?}", from_path("a").unwrap()), "IdempotencyKey(.., 1 characters)");
    }

    proptest! {
           #[test]
           fn a_quoted_key_reads_back(text in "[!-~]([ -~]{0,253}[!-~])?") {
               let key_in = from_path(&text).unwrap();
               let quoted = format!("\"{}\"", key_in.as_str().replace('\\', "\\\\").replace('"', "\\\""));
    prop_assert_eq!(key(&[quoted.as_bytes()], KeySyntax::Strict), Ok(text));
           }

           #[test]
           fn bare_and_quoted_are_one_key(text in "[A-Za-z0-9_-][A-Za-z0-9._~:/+=@-]{0,254}") {
               let quoted = format!("\"{text}\"");
               prop_assert_eq!(
                   key(&[text.as_bytes()], KeySyntax::Lenient),
                   key(&[quoted.as_bytes()], KeySyntax::Lenient)
               );
           }
       }
}
