//! The conditions `If-Match` and `If-None-Match` (RFC 9110, section 13.1).
//!
//! The `headers` crate does not fit. It ignores malformed tags, but a malformed `If-Match` must be
//! refused. It also cannot say that a tag would match if it were not weak.

use poem::http::{HeaderMap, header::HeaderName};

/// `Cache-Control` for the read of one reservation. A proxy that compresses a response also alters
/// its `ETag`, which then fails every `If-Match`. `no-transform` forbids that.
pub(crate) const CACHE_CONTROL_OF_READ: &str = "private, no-cache, no-transform";
/// Like [`CACHE_CONTROL_OF_READ`], for a write that responds with its reservation.
pub(crate) const CACHE_CONTROL_OF_WRITE: &str = "no-store, no-transform";

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Condition {
    /// `*`
    Any,
    /// Entity tags as they were sent, `"..."` or `W/"..."`. The list is never empty.
    Tags(Vec<Vec<u8>>),
}

/// The header `If-Match` as the caller sent it.
pub(crate) type IfMatch = Result<Option<Condition>, MalformedCondition>;

/// The header is neither `*` nor a list of entity tags.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("must be `*` or a list of entity tags; send the ETag with its double quotes")]
pub(crate) struct MalformedCondition;

impl Condition {
    /// Reads all lines of the header as one list. Returns `None` if there is no such header.
    ///
    /// # Errors
    /// [`MalformedCondition`]. Refuse the request if the header is `If-Match`, and ignore an
    /// `If-None-Match`.
    pub(crate) fn of(
        headers: &HeaderMap,
        name: &HeaderName,
    ) -> Result<Option<Self>, MalformedCondition> {
        let lines: Vec<&[u8]> =
            headers.get_all(name).iter().map(|line| line.as_bytes().trim_ascii()).collect();
        match lines[..] {
            [] => Ok(None),
            [b"*"] => Ok(Some(Self::Any)),
            _ => {
                let mut tags = Vec::new();
                for line in lines {
                    read_tags(line, &mut tags)?;
                }
                if tags.is_empty() { Err(MalformedCondition) } else { Ok(Some(Self::Tags(tags))) }
            }
        }
    }

    /// Strong comparison, for `If-Match`. `current` is a strong tag with its quotes.
    pub(crate) fn matches_strong(&self, current: &str) -> bool {
        match self {
            Self::Any => true,
            Self::Tags(tags) => tags.iter().any(|tag| tag == current.as_bytes()),
        }
    }

    /// Whether the condition has `current` as a weak tag, which would match if it were strong.
    pub(crate) fn names_weakly(&self, current: &str) -> bool {
        match self {
            Self::Any => false,
            Self::Tags(tags) => {
                tags.iter().any(|tag| tag.strip_prefix(b"W/") == Some(current.as_bytes()))
            }
        }
    }

    /// Whether the condition has `current` with a suffix inside its quotes, weak or not. Apache
    /// appends `-gzip` or `-br` when it compresses. Our own tags all have the same length, so none
    /// of them extends another.
    pub(crate) fn contains_with_suffix(&self, current: &str) -> bool {
        let Self::Tags(tags) = self else { return false };
        let unclosed = current.trim_end_matches('"').as_bytes();
        tags.iter().any(|tag| {
            let strong = tag.strip_prefix(b"W/").unwrap_or(tag);
            strong.starts_with(unclosed) && strong.len() > current.len()
        })
    }

    /// Weak comparison, for `If-None-Match`. `current` is a strong tag with its quotes.
    pub(crate) fn matches_weak(&self, current: &str) -> bool {
        self.matches_strong(current) || self.names_weakly(current)
    }
}

/// Reads a list that may have empty elements (RFC 9110, section 5.6.1.2). A tag may contain a
/// comma, so the line cannot be split at commas.
fn read_tags(line: &[u8], tags: &mut Vec<Vec<u8>>) -> Result<(), MalformedCondition> {
    let mut rest = line;
    while !rest.is_empty() {
        if let Some(after) = rest.strip_prefix(b",") {
            rest = after.trim_ascii_start();
            continue;
        }
        let weak = if rest.starts_with(b"W/") { 2 } else { 0 };
        let text = rest[weak..].strip_prefix(b"\"").ok_or(MalformedCondition)?;
        let length = text.iter().position(|&b| b == b'"').ok_or(MalformedCondition)?;
        let (tag, after) = rest.split_at(weak + length + 2);
        rest = after.trim_ascii_start();
        if text[..length].iter().any(u8::is_ascii_whitespace) || !matches!(rest, [] | [b',', ..]) {
            return Err(MalformedCondition);
        }
        tags.push(tag.to_vec());
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a test fails by panicking")]
    use super::*;
    use poem::http::{HeaderValue, header::IF_MATCH};

    fn condition(lines: &[&str]) -> Result<Option<Condition>, MalformedCondition> {
        let mut headers = HeaderMap::new();
        for line in lines {
            headers.append(IF_MATCH, HeaderValue::from_str(line).unwrap());
        }
        Condition::of(&headers, &IF_MATCH)
    }

    #[test]
    fn strong_and_weak_comparison() {
        for (lines, strong, weak) in [
            (&["*"][..], true, true),
            (&["\"a\""], true, true),
            (&["W/\"a\""], false, true),
            (&["\"b\""], false, false),
            (&["\"b\" ,W/\"x\",, \"a\""], true, true),
            (&["\"b\"", "\"a\""], true, true),
            (&["\"a,\", \"b\""], false, false),
            (&["\"A\""], false, false),
            (&["\"\""], false, false),
        ] {
            let c = condition(lines).unwrap().unwrap();
            assert_eq!(
                (c.matches_strong("\"a\""), c.matches_weak("\"a\"")),
                (strong, weak),
                "{lines:?}"
            );
        }
    }

    #[test]
    fn a_weak_tag_of_the_current_version_is_recognized() {
        let names = |line| condition(&[line]).unwrap().unwrap().names_weakly("\"a\"");
        assert!(names("W/\"a\"") && names("\"b\", W/\"a\""));
        assert!(!names("*") && !names("\"a\"") && !names("W/\"b\""));
    }

    #[test]
    fn anything_but_a_list_of_tags_is_malformed() {
        assert_eq!(condition(&[]), Ok(None));
        for lines in [
            &[""][..],
            &[","],
            &["a"],
            &["\"a"],
            &["\"a\" \"b\""],
            &["w/\"a\""],
            &["*, \"a\""],
            &["*", "*"],
            &["\"a b\""],
            &["W/ \"a\""],
            &["\"a\"x"],
            &["\"a\"", "*"],
        ] {
            assert_eq!(condition(lines), Err(MalformedCondition), "{lines:?}");
        }
    }
}
