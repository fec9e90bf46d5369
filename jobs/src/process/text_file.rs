//! Reads text files as people, Windows and spreadsheets save them.

use encoding_rs::Encoding;
use unicode_normalization::char::is_combining_mark;

/// A message shows at most this many characters on each side of the first hidden one.
const CONTEXT_CHARS: usize = 80;

#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("line {line} is not {encoding}")]
pub struct DecodeError {
    pub line: usize,
    pub encoding: &'static str,
}

/// Decodes a file. A byte order mark counts more than `encoding`.
///
/// # Errors
/// [`DecodeError`] names the first line that is in another encoding.
pub(crate) fn decode(bytes: &[u8], encoding: &'static Encoding) -> Result<String, DecodeError> {
    let (text, encoding, malformed) = encoding.decode(bytes);
    if malformed {
        let before = text.split('\u{fffd}').next().unwrap_or_default();
        let line = 1 + before.replace("\r\n", "\n").matches(['\r', '\n']).count();
        return Err(DecodeError { line, encoding: encoding.name() });
    }
    Ok(text.into_owned())
}

/// Returns the end of a message about a `line` of the text, counted from 1. It shows the line if
/// that has a character which an editor hides, such as U+3000 or a no-break space, and is otherwise
/// empty.
pub(crate) fn show_hidden_characters(text: &str, line: usize) -> String {
    let line = Vec::from_iter(text.lines().nth(line.saturating_sub(1)).unwrap_or_default().chars());
    let Some(first) = line.iter().position(|c| is_hidden(*c)) else { return String::new() };
    let near = line.iter().take(first + CONTEXT_CHARS).skip(first.saturating_sub(CONTEXT_CHARS));
    let shown: String = near
        .map(|&c| if is_hidden(c) { c.escape_unicode().to_string() } else { c.to_string() })
        .collect();
    format!("; the line has an invisible character or an unusual space: {}", shown.trim())
}

/// The standard library knows which characters are not printable. It also escapes accents, which an
/// editor shows.
fn is_hidden(c: char) -> bool {
    !matches!(c, '\t' | '"' | '\'' | '\\') && !is_combining_mark(c) && c.escape_debug().len() > 1
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_what_an_editor_hides_is_escaped() {
        assert_eq!(show_hidden_characters("a = \"予約\"\t# cafe\u{301} 'x' \\\r\n\u{a0}", 1), "");
        let shown = show_hidden_characters("\na = \"予約\"\u{3000}\u{a0}\u{200b}\u{feff}# é", 2);
        assert!(shown.ends_with(r#": a = "予約"\u{3000}\u{a0}\u{200b}\u{feff}# é"#), "{shown}");
        let long = show_hidden_characters(&format!("{0}\u{a0}{0}", "x".repeat(9000)), 1);
        assert!(long.len() < 300 && long.contains(r"x\u{a0}x"), "{long}");
    }

    #[test]
    fn a_wrong_byte_is_found_after_any_line_end() {
        for bytes in [&b"a\nb\n\xff"[..], b"a\r\nb\r\n\xff", b"a\rb\r\xff"] {
            assert_eq!(decode(bytes, encoding_rs::UTF_8).map_err(|error| error.line), Err(3));
        }
    }
}
