//! Reads single cells: names, references and booking ids.

use unicode_normalization::UnicodeNormalization as _;

use crate::booking::is_booking_id;
use crate::operator::bookings::reference;

/// What databases, spreadsheets and people write where there is no booking id, in
/// [`normalize_name`] letters. `n` is PostgreSQL's `\N`.
const ID_PLACEHOLDERS: [&str; 15] = [
    "",
    "0",
    "n",
    "na",
    "nan",
    "nil",
    "none",
    "null",
    "undefined",
    "unknown",
    "pending",
    "tbd",
    "true",
    "false",
    "なし",
];

/// `Booking ID` and `booking_id` are the same name. Japanese keyboards also type wide letters.
pub(super) fn normalize_name(name: &str) -> String {
    name.nfkc().filter(|c| c.is_alphanumeric()).flat_map(char::to_lowercase).collect()
}

/// Some programs leave the quotation marks in place, or write `="007"` so that a spreadsheet keeps
/// the zeros.
pub(super) fn unquoted(field: &str) -> &str {
    let field = field.trim();
    field
        .strip_prefix('=')
        .filter(|text| text.starts_with('"'))
        .unwrap_or(field)
        .trim_matches('"')
        .trim()
}

/// Finds our references in a field. People and programs add words, marks and other dashes; a
/// reference that is overlooked would count as not booked.
pub(super) fn extract_references(field: &str) -> Vec<String> {
    let field = with_plain_dashes(field);
    match reference(&field) {
        Some(reference) => vec![reference],
        None => {
            let with_dashes = |at: usize| reference(field.get(at..at + 36)?);
            // The letters before it may look like digits (`REF`).
            let is_end = |at: usize| !field.as_bytes().get(at).is_some_and(u8::is_ascii_hexdigit);
            let without =
                |at: usize| reference(field.get(at..at + 32).filter(|_| is_end(at + 32))?);
            (0..field.len()).filter_map(|at| with_dashes(at).or_else(|| without(at))).collect()
        }
    }
}

/// Whether a spreadsheet has written a long number as `4.7E+15`, or another program as `4711.0`.
pub(super) fn is_float_formatted(booking_id: &str) -> bool {
    let number = booking_id.replace(',', ".").to_lowercase();
    number.parse::<f64>().is_ok()
        && (number.contains("e+")
            || (number.contains('.') && number.contains('e'))
            || number.ends_with(".0"))
}

/// Whether the field has the beginning of one of our references. A narrow column or a line break
/// may have cut it.
pub(super) fn contains_reference_prefix(field: &str) -> bool {
    const REFERENCE_PREFIX_PATTERN: &[u8] = b"0xxxxxxx-xxxx-7";
    let fits = |(pattern, byte): (&u8, &u8)| {
        if *pattern == b'x' { byte.is_ascii_hexdigit() } else { pattern == byte }
    };
    with_plain_dashes(field)
        .as_bytes()
        .windows(REFERENCE_PREFIX_PATTERN.len())
        .any(|window| REFERENCE_PREFIX_PATTERN.iter().zip(window).all(fits))
}

fn with_plain_dashes(field: &str) -> String {
    if field.is_ascii() {
        return field.to_owned();
    }
    field
        .nfkc()
        .map(|c| if matches!(c, '\u{2010}'..='\u{2015}' | '\u{2212}') { '-' } else { c })
        .collect()
}

/// Whether this is an id, and not a sign that there is none: `NULL`, a spreadsheet's `#REF!`, or a
/// whole JSON object.
pub(super) fn is_real_id(field: &str) -> bool {
    let is_json = field.starts_with("{\"") || field.starts_with('[');
    is_booking_id(field) && !is_placeholder(field) && !is_json
}

/// Whether the field stands for a missing value.
pub(super) fn is_placeholder(field: &str) -> bool {
    let is_formula_error = field.starts_with('#') && field.ends_with(['!', '?']);
    is_formula_error || ID_PLACEHOLDERS.contains(&&*normalize_name(field))
}

/// Spreadsheets also write 7 as `7.0` or `7,00`. But `7,000` and `7.000` may be seven thousand.
pub(super) fn whole_number(cell: &str) -> Option<i32> {
    let (whole, fraction) = cell.split_once(['.', ',']).unwrap_or((cell, ""));
    let is_whole = fraction.len() != 3 && fraction.bytes().all(|digit| digit == b'0');
    whole.parse().ok().filter(|_| is_whole)
}
