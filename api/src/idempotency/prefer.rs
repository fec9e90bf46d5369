//! The preferences `wait=N` and `respond-async` in the header `Prefer` (RFC 7240).

use poem::http::HeaderMap;

/// The preferences that this service knows. Unknown and malformed ones are ignored (RFC 7240,
/// section 2).
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct Preference {
    /// `wait=N`: the caller waits up to N seconds. `WAIT_LIMIT` is not applied yet.
    pub wait_s: Option<u64>,
    /// `respond-async`: respond with 202 immediately.
    pub respond_async: bool,
}

impl Preference {
    /// Reads all lines of the header. If a preference is repeated, the first one counts.
    pub(crate) fn of(headers: &HeaderMap) -> Self {
        let mut found = Self::default();
        let mut wait_seen = false;
        let mut async_seen = false;
        for line in headers.get_all("prefer").iter().filter_map(|l| l.to_str().ok()) {
            for (name, value) in split_outside_quotes(line, ',').filter_map(parse_preference) {
                if name.eq_ignore_ascii_case("wait") && !wait_seen {
                    wait_seen = true;
                    found.wait_s = parse_seconds(&value);
                } else if name.eq_ignore_ascii_case("respond-async") && !async_seen {
                    async_seen = true;
                    found.respond_async = value.is_empty();
                }
            }
        }
        found
    }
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
            (&["wait=x, wait=2"], None, false),
            (&["wait", "wait=2"], None, false),
            (&["wait=-1"], None, false),
            (&["wait=1.5"], None, false),
            (&["wait=99999999999999999999999"], Some(u64::MAX), false),
            (&["foo=\"wait=1, respond-async\", wait=7"], Some(7), false),
            (&["foo=\"a\\\", respond-async\", wait=7"], Some(7), false),
            (&["foo=\"open, wait=7"], None, false),
            (&["a b, wait=7, ,"], Some(7), false),
            (&["respond-async=\"\""], None, true),
            (&["respond-async=no"], None, false),
            (&["respond-async=no, respond-async"], None, false),
            (&["respond-async=n o, respond-async"], None, true),
        ] {
            let mut headers = HeaderMap::new();
            for line in lines {
                headers.append("prefer", HeaderValue::from_str(line).unwrap());
            }
            assert_eq!(Preference::of(&headers), Preference { wait_s, respond_async }, "{lines:?}");
        }
    }
}
