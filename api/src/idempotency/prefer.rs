//! The preferences `wait=N`, `respond-async` and `retry-for=N` in the header `Prefer` (RFC 7240).

use std::time::Duration;

use poem::http::HeaderMap;

use crate::problem::{FieldError, Problem};

/// A longer `retry-for` counts as this many seconds, as `delta-seconds` do in RFC 9111.
const MAX_RETRY_FOR_S: u64 = 1 << 31;

const NAMES: [&str; 3] = ["wait", "respond-async", "retry-for"];

/// The preferences that this service knows. Others are ignored (RFC 7240, section 2).
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct Preference {
    /// `wait=N`: the caller waits up to N seconds. `WAIT_LIMIT` is not applied yet.
    pub wait_s: Option<u64>,
    /// `respond-async`: respond with 202 immediately.
    pub respond_async: bool,
    /// `retry-for=N`: after a 202, try for at most N seconds.
    pub retry_for: Option<Duration>,
    /// The header names this preference, but we cannot read it. Ignoring it could book too late, or
    /// keep a caller waiting who expects a 202.
    unreadable: Option<&'static str>,
}

impl Preference {
    /// Reads all lines of the header. If a preference is repeated, the first one counts.
    pub(crate) fn of(headers: &HeaderMap) -> Self {
        let mut found = Self::default();
        let mut unseen = NAMES.map(Some);
        for line in headers.get_all("prefer") {
            for element in split_outside_quotes(&String::from_utf8_lossy(line.as_bytes()), ',') {
                for slot in &mut unseen {
                    if let Some(name) = slot.take_if(|name| mentions(element, name))
                        && found.read(name, element).is_none()
                    {
                        found.unreadable.get_or_insert(name);
                    }
                }
            }
        }
        found
    }

    /// Returns `None` unless the element is this preference, with a valid value.
    fn read(&mut self, name: &str, element: &str) -> Option<()> {
        let (_, value) = parse_preference(element).filter(|it| it.0.eq_ignore_ascii_case(name))?;
        match name {
            // A caller may compute it from its own deadline. Without it, only the response's time differs.
            "wait" => self.wait_s = parse_seconds(&value),
            "respond-async" => self.respond_async = value.is_empty().then_some(true)?,
            _ => {
                let seconds = parse_seconds(&value).filter(|seconds| *seconds > 0)?;
                self.retry_for = Some(Duration::from_secs(seconds.min(MAX_RETRY_FOR_S)));
            }
        }
        Some(())
    }

    /// # Errors
    /// A 400 for a preference of ours that cannot be read.
    pub(super) fn check(&self) -> Result<(), Problem> {
        let Some(name) = self.unreadable else { return Ok(()) };
        let fault = format!(
            "`{name}` in the header `Prefer` cannot be read. Use commas, plain spaces and whole \
             seconds (from 1 for `retry-for`), as in `respond-async, retry-for=600, wait=5`"
        );
        Err(Problem::invalid(vec![FieldError::new("", fault)]))
    }
}

/// Also finds the name in quotes, or behind a semicolon or a space where a comma should be. The
/// value of a well-formed preference may be any text.
fn mentions(element: &str, name: &str) -> bool {
    split_outside_quotes(element, ';')
        .map(|part| match parse_preference(part) {
            Some((its_name, _)) if !its_name.eq_ignore_ascii_case("prefer") => its_name,
            Some(_) | None => part,
        })
        .flat_map(|text| text.split(|c: char| !c.is_ascii_alphanumeric() && !"-_.+".contains(c)))
        .any(|word| word.replace('_', "-").eq_ignore_ascii_case(name))
}

/// Reads `token [ BWS "=" BWS word ]`. The preferences known here have no parameters. An empty
/// value is the same as none.
fn parse_preference(element: &str) -> Option<(&str, String)> {
    let first = split_outside_quotes(element, ';').next()?;
    let (name, value) = match first.split_once('=') {
        None => (first.trim(), String::new()),
        Some((name, value)) => (name.trim(), parse_word(value.trim())?),
    };
    is_token(name).then_some((name, value))
}

/// Reads `word = token / quoted-string`.
fn parse_word(text: &str) -> Option<String> {
    let Some(quoted) = text.strip_prefix('"') else {
        return (text.is_empty() || is_token(text)).then(|| text.to_owned());
    };
    let mut value = String::new();
    let mut chars = quoted.chars();
    loop {
        match chars.next()? {
            '"' => return chars.as_str().is_empty().then_some(value),
            '\\' => value.push(chars.next()?),
            c => value.push(c),
        }
    }
}

/// Reads `delta-seconds`. A number that does not fit becomes the largest one.
fn parse_seconds(text: &str) -> Option<u64> {
    let digits = !text.is_empty() && text.bytes().all(|b| b.is_ascii_digit());
    digits.then(|| text.parse().unwrap_or(u64::MAX))
}

fn is_token(text: &str) -> bool {
    !text.is_empty()
        && text.bytes().all(|b| b.is_ascii_alphanumeric() || b"!#$%&'*+-.^_`|~".contains(&b))
}

/// Splits at each separator outside quoted strings.
fn split_outside_quotes(text: &str, separator: char) -> impl Iterator<Item = &str> {
    let mut quoted = false;
    let mut escaped = false;
    text.split(move |c| {
        if escaped {
            escaped = false;
        } else if c == '\\' && quoted {
            escaped = true;
        } else if c == '"' {
            quoted = !quoted;
        }
        c == separator && !quoted
    })
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a test fails by panicking")]
    use super::*;
    use poem::http::HeaderValue;

    #[test]
    fn known_preferences_are_read_and_the_rest_is_ignored() {
        for (lines, wait_s, respond_async) in [
            (&[][..], None, false),
            (&["wait=10"], Some(10), false),
            (&["Wait = \"10\""], Some(10), false),
            (&["wait=0"], Some(0), false),
            (&["respond-async, wait=5"], Some(5), true),
            (&["respond-async", "wait=5"], Some(5), true),
            (&["RESPOND-ASYNC;foo=\"a,b\"; bar, wait=3;x"], Some(3), true),
            (&["wait=1, wait=2"], Some(1), false),
            (&["wait=1", "wait=x"], Some(1), false),
            (&["wait=1.5, wait=2"], None, false),
            (&["wait=-1, respond-async"], None, true),
            (&["odata.wait=x, no-wait, x+wait=1, then=wait"], None, false),
            (&["wait=99999999999999999999999"], Some(u64::MAX), false),
            (&["foo=\"wait=1, respond-async\", wait=7"], Some(7), false),
            (&["foo=\"a\\\", respond-async\", wait=7"], Some(7), false),
            (&["a b, wait=7, ,"], Some(7), false),
            (&["respond-async=\"\""], None, true),
        ] {
            let mut headers = HeaderMap::new();
            for line in lines {
                headers.append("prefer", HeaderValue::from_str(line).unwrap());
            }
            let expected = Preference { wait_s, respond_async, ..Preference::default() };
            assert_eq!(Preference::of(&headers), expected, "{lines:?}");
        }
    }

    #[test]
    fn a_preference_that_cannot_be_read_is_refused() {
        for (line, expected) in [
            ("respond-async", Ok(None)),
            ("respond-async, retry-for=600", Ok(Some(600))),
            ("Retry-For = \"600\"; x, retry-for=5", Ok(Some(600))),
            ("retry-for=99999999999999999999999", Ok(Some(MAX_RETRY_FOR_S))),
            ("retry-for=600, note=é", Ok(Some(600))),
            ("retry-for=600, retry-for=x", Ok(Some(600))),
            ("respond-async,\u{a0}retry-for=600", Ok(Some(600))),
            ("retry-for=x, retry-for=600", Err(())),
            ("respond-async\u{a0}retry-for=600", Err(())),
            ("\"respond-async, retry-for=600\"", Err(())),
            ("'retry-for=600'", Err(())),
            ("Prefer: respond-async, retry-for=600", Err(())),
            ("retry-for=600; respond-async", Err(())),
            ("Prefer=\"respond-async, retry-for=600\"", Err(())),
            ("respond_async", Err(())),
            ("respond-async=no, respond-async", Err(())),
            ("wait=5 s", Err(())),
            ("retry-for", Err(())),
            ("retry-for=", Err(())),
            ("retry-for=0", Err(())),
            ("retry-for=-1", Err(())),
            ("retry-for=1.5", Err(())),
            ("retry-for=10m", Err(())),
            ("retry-for=10 min", Err(())),
            ("retry-for=６", Err(())),
            ("retry-for: 600", Err(())),
            ("retry_for=600", Err(())),
            ("respond-async; retry-for=600", Err(())),
            ("respond-async retry-for=600", Err(())),
            ("foo=\"open, retry-for=600", Err(())),
        ] {
            let mut headers = HeaderMap::new();
            headers.append("prefer", HeaderValue::from_bytes(line.as_bytes()).unwrap());
            let found = Preference::of(&headers);
            let seconds = found.check().map(|()| found.retry_for.map(|limit| limit.as_secs()));
            assert_eq!(seconds.map_err(drop), expected, "{line}");
        }
    }
}
