//! Reads times and UUIDs in every spelling that the server accepts (`entity/src/spelling.rs`).

use chrono::DateTime;
use uuid::fmt::Hyphenated;

/// Returns the other letter case of a UUID that is in small letters or in capitals.
pub(crate) fn other_case(text: &str) -> Option<String> {
    text.parse::<Hyphenated>().ok()?;
    let (small, capitals) = (text.to_ascii_lowercase(), text.to_ascii_uppercase());
    match (text == small, text == capitals) {
        (true, false) => Some(capitals),
        (false, true) => Some(small),
        (true, true) | (false, false) => None,
    }
}

/// Returns microseconds since 1970, because the server ignores further digits.
pub(crate) fn instant(text: &str) -> Option<i64> {
    Some(DateTime::parse_from_rfc3339(&to_rfc_3339(text)?).ok()?.timestamp_micros())
}

fn to_rfc_3339(text: &str) -> Option<String> {
    let (date, rest) = without_zone(text).split_once(['T', 't', ' '])?;
    let clock_length = rest.find(|character| !matches!(character, '0'..='9' | ':' | '.'))?;
    let (clock, offset) = rest.split_at(clock_length);
    let seconds = if clock.len() == "10:00".len() { ":00" } else { "" };
    let offset = offset.strip_prefix(' ').unwrap_or(offset);
    let offset = match offset.split_at_checked("+09".len()) {
        Some(("UTC", "")) => "Z".to_owned(),
        Some((hours, minutes)) if minutes.len() == 2 => format!("{hours}:{minutes}"),
        _ => offset.to_owned(),
    };
    Some(format!("{date}T{clock}{seconds}{offset}"))
}

/// The offset decides, so a zone such as `[Asia/Tokyo]` does not count.
fn without_zone(text: &str) -> &str {
    let is_in_zone = |byte: u8| byte.is_ascii_alphanumeric() || b"/_+-:.".contains(&byte);
    match text.strip_suffix(']').and_then(|text| text.split_once('[')) {
        Some((time, zone)) if !zone.is_empty() && zone.bytes().all(is_in_zone) => time,
        _ => text,
    }
}
