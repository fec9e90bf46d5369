//! Reads ids and times as ordinary programs spell them, and compares names. All spellings of an id
//! or a time must give the same result, because it enters fingerprints and digests.

use unicode_normalization::UnicodeNormalization as _;
use uuid::Uuid;
use uuid::fmt::Hyphenated;

use crate::timestamp::{NotATimestamp, Timestamp};

/// Returns a UUID in lower case, as we store ids, and any other text unchanged. Swift and SQL
/// Server write UUIDs in capitals. This is for callers' paths; operators get [`operator_id`].
pub fn reservation_id(text: &str) -> String {
    text.parse::<Hyphenated>().map_or_else(|_| text.to_owned(), |id| id.to_string())
}

/// Reads a reservation id or a reference that an operator has typed, and returns it as we store it.
/// It may have capitals, no hyphens, or braces or spaces around it.
///
/// Never look for a caller's key or an order number with the result. They may be UUIDs too, and
/// then only [`other_case`] names the same request.
pub fn operator_id(text: &str) -> Option<String> {
    Uuid::try_parse(text.trim()).ok().map(|id| id.to_string())
}

/// Returns the second spelling of a key or an order number that is a UUID with hyphens: capitals for
/// small letters, and small letters for capitals. Every other text has one spelling. So has a UUID
/// that mixes both, because a digest of it cannot be found from any other spelling.
pub fn other_case(text: &str) -> Option<String> {
    text.parse::<Hyphenated>().ok()?;
    let has = |is_letter: fn(&u8) -> bool| text.as_bytes().iter().any(is_letter);
    match (has(u8::is_ascii_lowercase), has(u8::is_ascii_uppercase)) {
        (true, false) => Some(text.to_ascii_uppercase()),
        (false, true) => Some(text.to_ascii_lowercase()),
        (true, true) | (false, false) => None,
    }
}

/// [`other_case`] of a column, for both databases.
pub(crate) fn other_case_sql(text: &str) -> String {
    let has_only = |letters| format!("ltrim({text}, '-0123456789{letters}') = ''");
    format!(
        "CASE WHEN {text} LIKE '________-____-____-____-____________' \
         AND length(replace({text}, '-', '')) = 32 \
         THEN CASE WHEN {} THEN upper({text}) WHEN {} THEN lower({text}) END END",
        has_only("abcdef"),
        has_only("ABCDEF")
    )
}

/// Whether two order numbers name the same order.
pub fn is_same_order(one: &str, other: &str) -> bool {
    one == other || other_case(one).is_some_and(|respelled| respelled == other)
}

/// Whether two names differ only as a list or a booking system may alter them: in white space, in
/// Unicode's variant forms, in typographic punctuation, or by repetition. OCTO gets a single word as
/// the first and as the last name, and a supplier may join the two.
pub fn looks_the_same(one: &str, other: &str) -> bool {
    let plain = |c| match c {
        '‘' | '’' => '\'',
        '“' | '”' => '"',
        '\u{2010}'..='\u{2015}' => '-',
        other => other,
    };
    let texts = [one, other].map(|text| String::from_iter(text.nfkc().map(plain)));
    let [one, other] = texts.each_ref().map(|text| Vec::from_iter(text.split_whitespace()));
    one == other || one.repeat(2) == other || other.repeat(2) == one
}

/// Reads RFC 3339, and these departures from it:
///
/// - no seconds, as Java writes a full minute;
/// - a space for the `T`, and one before the offset;
/// - the offsets `+0900` and `UTC`;
/// - a zone after the offset, such as `[Asia/Tokyo]`. It is ignored, because a retry must have the
///   same fingerprint after the rules of that zone have changed.
///
/// It refuses `+05`, because Java's pattern `X` can cut `+05:30` to that.
pub fn time(text: &str) -> Result<Timestamp, NotATimestamp> {
    Timestamp::parse(&to_rfc_3339(text).ok_or(NotATimestamp)?)
}

/// Like [`time`], but also reads an offset in whole hours, as psql prints it.
pub fn operator_time(text: &str) -> Result<Timestamp, NotATimestamp> {
    match text.as_bytes() {
        [.., b'+' | b'-', b'0'..=b'9', b'0'..=b'9'] => time(&format!("{text}:00")),
        _ => time(text),
    }
}

/// Only rearranges the text. [`Timestamp::parse`] checks its digits and their ranges.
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

/// Removes a time zone in brackets (RFC 9557). One that `!` marks as critical must not be ignored,
/// so it stays, and the time is refused.
fn without_zone(text: &str) -> &str {
    let is_in_zone = |byte: u8| byte.is_ascii_alphanumeric() || b"/_+-:.".contains(&byte);
    match text.strip_suffix(']').and_then(|text| text.split_once('[')) {
        Some((time, zone)) if !zone.is_empty() && zone.bytes().all(is_in_zone) => time,
        _ => text,
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use proptest::test_runner::RngSeed;

    use super::*;

    #[test]
    fn only_a_uuid_loses_its_capitals() {
        let id = "01a23500-6027-72cd-a98e-07770609ce4f";
        assert_eq!(reservation_id(&id.to_uppercase()), id);
        for other in ["Order-17", "01A23500602772CDA98E07770609CE4F", ""] {
            assert_eq!(reservation_id(other), other);
        }
    }

    #[test]
    fn only_a_uuid_in_one_case_has_another_case() {
        let small = "8e03978e-40d5-43e8-bc93-6894a57f9324";
        let capitals = small.to_uppercase();
        assert_eq!(other_case(small), Some(capitals.clone()));
        assert_eq!(other_case(&capitals).as_deref(), Some(small));
        let mixed = small.replacen('e', "E", 1);
        let without_letters = Uuid::nil().to_string();
        for text in [&mixed, &without_letters, &small.replace('-', ""), &small[1..], "a-17", ""] {
            assert_eq!(other_case(text), None, "{text}");
        }
    }

    #[test]
    fn each_spelling_is_the_same_time() {
        for text in [
            "2031-05-01T10:00+09:00",
            "2031-05-01T01:00Z",
            "2031-05-01 10:00:00+09:00",
            "2031-05-01T06:30:00.000+0530",
            "2031-05-01 10:00:00 +0900",
            "2031-04-30 20:00:00.0000000 -05:00",
            "2031-05-01 01:00:00 UTC",
            "2031-05-01T10:00+09:00[Asia/Tokyo]",
            "2031-05-01T10:00+09:00[America/Port-au-Prince]",
            "2031-05-01T01:00Z[UTC]",
        ] {
            assert_eq!(time(text).unwrap().to_string(), "2031-05-01T01:00:00Z", "{text}");
            assert_eq!(operator_time(text), time(text));
        }
        assert_eq!(time("9999-12-31 23:59 UTC").unwrap().to_string(), "9999-12-31T23:59:00Z");
    }

    #[test]
    fn a_time_that_would_be_a_guess_is_refused() {
        for text in [
            "",
            "2031-05-01",
            "2031-05-01 10:00",
            "2031-05-01T10:00:00",
            "2031-05-01T10:00:00[Asia/Tokyo]",
            "2031-05-01T10:00:00+09:00[!Europe/Berlin]",
            "2031-05-01T10:00:00+09:00[]",
            "2031-05-01T10:00:00+25:00",
            "2031-05-01T10:00:00+530",
            "2031-05-01T10:00:00 0900",
            "2031-05-01 10:00:00 IST",
            "2031-05-01 10:00:00 UTC+9",
            "2031-05-01T10Z",
            "2031-05-01T10:00.5Z",
            "31-5-1 10:00:00Z",
            "9999-12-31 23:59-0100",
        ] {
            assert_eq!([time(text), operator_time(text)], [Err(NotATimestamp); 2], "{text}");
        }
    }

    #[test]
    fn only_an_operator_may_omit_the_minutes_of_an_offset() {
        let text = "2031-05-01 10:00:00+09";
        assert_eq!(time(text), Err(NotATimestamp));
        assert_eq!(operator_time(text).unwrap().to_string(), "2031-05-01T01:00:00Z");
    }

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..Default::default() })]

        #[test]
        fn rfc_3339_keeps_its_value(
            date in "[0-9]{4}-[01][0-9]-[0-3][0-9][Tt]",
            clock in r"[0-2][0-9]:[0-5][0-9]:([0-5][0-9]|60)(\.[0-9]{1,12})?",
            offset in "[Zz]|[-+−][0-2][0-9]:[0-5][0-9]",
        ) {
            let text = format!("{date}{clock}{offset}");
            prop_assert_eq!(time(&text), Timestamp::parse(&text));
        }

        #[test]
        fn no_other_ending_counts_as_an_offset(ending in r"[0-9:. \[\]é時A-T]{0,9}") {
            prop_assert_eq!(operator_time(&format!("2031-05-01 10:00{ending}")), Err(NotATimestamp));
        }
    }
}
