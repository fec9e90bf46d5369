//! Names the characters that a word processor, a web page or a Japanese keyboard puts into a
//! mapping or a file of items, and that look like the right ones.

const HINTS: [(&[char], &str); 3] = [
    (&['\u{a0}', '\u{202f}'], "a space here is a no-break space; type it again"),
    (&['\u{3000}'], "a space here is a full-width space; type a half-width one instead"),
    (&['“', '”', '‘', '’'], "the quotation marks here are typographic; type straight ones instead"),
];

/// Appends hints about the text that was `written` to the parser's `error`. The error stays,
/// because such a character is correct inside a string or a comment.
pub(super) fn with_hints(error: &str, written: &str) -> String {
    let hints = HINTS.iter().filter(|(characters, _)| written.contains(*characters));
    let error = Vec::from_iter(error.lines()).join(" ");
    hints.fold(error, |message, (_, hint)| format!("{message}; {hint}"))
}
