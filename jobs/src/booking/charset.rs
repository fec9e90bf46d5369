//! Turns the body of a response into UTF-8 that every JSON reader accepts. One odd name must not
//! make a list unreadable for all its guests.

use encoding_rs::{Encoding, UTF_8};
use reqwest::header::{CONTENT_TYPE, HeaderMap};

/// What is no character becomes U+FFFD, which no booking id may contain.
pub(super) fn to_utf8(headers: &HeaderMap, body: Vec<u8>) -> Vec<u8> {
    // JSON is UTF-8 (RFC 8259), and many servers send it under another name. Garbled text could
    // make a mapping miss our booking, and book again. Text in UTF-16 may be valid UTF-8 by chance.
    let declared = declared_encoding(headers).unwrap_or(UTF_8);
    let is_utf8 = str::from_utf8(&body).is_ok() && !body.contains(&0);
    let mut body = match is_utf8 && Encoding::for_bom(&body).is_none() {
        true => body,
        // This follows a byte order mark and removes it (RFC 8259, section 8.1).
        false => declared.decode(&body).0.into_owned().into_bytes(),
    };
    replace_lone_surrogates(&mut body);
    body
}

fn declared_encoding(headers: &HeaderMap) -> Option<&'static Encoding> {
    let media_type = headers.get(CONTENT_TYPE)?.to_str().ok()?.to_ascii_lowercase();
    let label = media_type.split(';').find_map(|part| part.trim().strip_prefix("charset="))?;
    Encoding::for_label_no_replacement(label.trim_matches('"').as_bytes())
}

/// A system that cuts a text in the middle of an emoji writes half of it, such as `\ud83c`.
fn replace_lone_surrogates(json: &mut [u8]) {
    let unit = |json: &[u8], at: usize| {
        let digits = json.get(at..at + 6)?.strip_prefix(br"\u")?;
        u16::from_str_radix(str::from_utf8(digits).ok()?, 16).ok()
    };
    let mut at = 0;
    while let Some(skipped) = json.iter().skip(at).position(|byte| *byte == b'\\') {
        at += skipped;
        at += match (unit(json, at), unit(json, at + 6)) {
            (Some(0xd800..=0xdbff), Some(0xdc00..=0xdfff)) => 12,
            (Some(0xd800..=0xdfff), _) => {
                json[at..at + 6].copy_from_slice(br"\ufffd");
                6
            }
            _ => 2,
        };
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_body_becomes_readable() {
        for (charset, body, expected) in [
            ("ISO-8859-1", &b"\"J\xf6rg\""[..], "Jörg"),
            ("ISO-8859-1", "\"Jörg\"".as_bytes(), "Jörg"),
            ("\"UTF-16LE\"", b"\"\0J\0\"\0", "J"),
            ("utf-8", b"\"J\xf6rg\"", "J\u{fffd}rg"),
            ("unknown", br#""\ud83c\ud83c\udf89\uDF89 \\ud83c""#, "\u{fffd}🎉\u{fffd} \\ud83c"),
        ] {
            let media_type = format!("application/json; charset={charset}").parse().unwrap();
            let body = to_utf8(&HeaderMap::from_iter([(CONTENT_TYPE, media_type)]), body.into());
            assert_eq!(serde_json::from_slice::<String>(&body).unwrap(), expected);
        }
        assert_eq!(to_utf8(&HeaderMap::new(), br"cut \".to_vec()), br"cut \");
    }
}
