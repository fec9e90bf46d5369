//! Reads the booking system's list of its bookings: an export as CSV, from a spreadsheet, or as JSON.
//!
//! A list that cannot be read completely is an error. After a restore, "nothing is missing" must not mean "nothing was read".

mod rows;

use std::collections::{BTreeMap, BTreeSet};

use encoding_rs::{Encoding, UTF_8};
use unicode_normalization::UnicodeNormalization as _;

use super::bookings::{Listed, Standing, reference};
use crate::booking::is_booking_id;
use crate::process::text_file::{self, Undecodable};
use rows::plain;

/// The status of a booking that stands. Any other may mean, in any language, that it does not.
const CONFIRMED: [&str; 11] =
    ["", "confirmed", "booked", "active", "ok", "paid", "completed", "redeemed", "noshow", "upgraded", "rebooked"];
/// How databases and spreadsheets write "no" and "yes".
const NO: [&str; 6] = ["", "false", "f", "no", "n", "0"];
const YES: [&str; 5] = ["true", "t", "yes", "y", "1"];
/// How a workbook, an old workbook and a compressed file begin.
const NO_TEXT: [&[u8]; 3] = [b"PK\x03\x04", b"\xd0\xcf\x11\xe0", b"\x1f\x8b"];

/// How to read a list.
#[derive(Debug, Clone, Default, clap::Args)]
pub struct ListFormat {
    /// Encoding of the list, if it is neither UTF-8 nor has a byte order mark: windows-1252, shift_jis, ...
    #[arg(long, value_parser = encoding)]
    pub encoding: Option<&'static Encoding>,
    /// Name of the column with our references, if it is not `reference`
    #[arg(long, value_name = "NAME")]
    pub reference_column: Option<String>,
    /// Name of the column with the booking ids, if it is not `booking_id`
    #[arg(long, value_name = "NAME")]
    pub booking_id_column: Option<String>,
    /// Status of a booking that stands, if it is another word than `confirmed`
    #[arg(long, value_name = "WORD")]
    pub confirmed_status: Option<String>,
}

/// Finds an encoding by any of its names.
///
/// # Errors
/// The end of a sentence about the name.
pub fn encoding(name: &str) -> Result<&'static Encoding, String> {
    Encoding::for_label(name.as_bytes()).ok_or_else(|| "not an encoding of the WHATWG standard, such as windows-1252 or shift_jis".into())
}

/// The rows of a list.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct BookingList {
    /// Bookings with a reference that this service made. There is at least one.
    pub ours: Vec<Listed>,
    /// References of bookings that the list calls cancelled. They are in `ours`, too.
    pub cancelled: BTreeSet<String>,
    /// The status of bookings that may not stand, such as an expired hold, by their references. They are in `ours`, too.
    pub unconfirmed: BTreeMap<String, String>,
    /// Reference and booking id of bookings that came through other sales channels.
    pub others: Vec<(String, String)>,
}

impl BookingList {
    #[must_use]
    pub fn standing(&self, reference: &str) -> Standing<'_> {
        match self.unconfirmed.get(reference) {
            _ if self.cancelled.contains(reference) => Standing::Cancelled,
            Some(status) => Standing::Unclear(status),
            None => Standing::Confirmed,
        }
    }
}

#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum ListError {
    #[error("the list is empty")]
    Empty,
    #[error("this is {0}; save the list as CSV")]
    NoText(&'static str),
    #[error("{0}; say with --encoding what the list is, such as windows-1252 or shift_jis")]
    Encoding(#[from] Undecodable),
    #[error("the list contains NUL characters; if it is UTF-16 without a byte order mark, add --encoding utf-16le")]
    Nul,
    #[error("the list begins like JSON, but is not: {0}")]
    Json(String),
    #[error("no line names the columns `reference` and `booking_id`, and none begins with a reference; see --reference-column")]
    Columns,
    #[error("{row}: this reference has no readable booking id")]
    BookingId { row: String },
    #[error("{row}: a program has rounded the booking id {booking_id}; export the ids as text")]
    Rounded { row: String, booking_id: String },
    #[error("{row}: several references in one place")]
    References { row: String },
    #[error("a quotation mark after line {line} is never closed")]
    Quote { line: u64 },
    #[error("none of the {0} bookings in the list has a reference of this service (a UUID of version 7); see --reference-column")]
    NothingOfOurs(usize),
}

/// # Errors
/// [`ListError`]
pub fn read(bytes: &[u8], format: &ListFormat) -> Result<BookingList, ListError> {
    let text = decode(bytes, format.encoding.unwrap_or(UTF_8))?;
    let (mut list, mut not_cancelled) = (BookingList::default(), BTreeSet::new());
    for (row, [named, booking_id, status, cancelled]) in rows::read(&text, format)? {
        let [named, booking_id] = [named, booking_id].map(|field| unquoted(&field).to_owned());
        let mut references = references(&named);
        let Some(reference) = references.pop() else {
            if !(named.is_empty() && booking_id.is_empty()) {
                list.others.push((named, booking_id));
            }
            continue;
        };
        if !references.is_empty() {
            return Err(ListError::References { row });
        } else if is_rounded(&booking_id) {
            return Err(ListError::Rounded { row, booking_id });
        } else if !is_booking_id(&booking_id) {
            return Err(ListError::BookingId { row });
        }
        let [word, flag] = [&status, &cancelled].map(|text| plain(text));
        let stands = CONFIRMED.contains(&&*word) || format.confirmed_status.as_deref().is_some_and(|confirmed| plain(confirmed) == word);
        if is_cancelled(&word) || YES.contains(&&*flag) {
            list.cancelled.insert(reference.clone());
        } else {
            not_cancelled.insert(reference.clone());
            if !stands || !NO.contains(&&*flag) {
                list.unconfirmed.insert(reference.clone(), if stands { cancelled } else { status });
            }
        }
        list.ours.push(Listed { reference, booking_id });
    }
    // The list may have a row for each guest, and only some of them have cancelled.
    for reference in not_cancelled.into_iter().filter(|reference| list.cancelled.remove(reference)) {
        list.unconfirmed.entry(reference).or_insert_with(|| "partly cancelled".into());
    }
    match (list.ours.is_empty(), list.others.len()) {
        (true, 0) => Err(ListError::Empty),
        (true, others) => Err(ListError::NothingOfOurs(others)),
        (false, _) => Ok(list),
    }
}

fn is_cancelled(status: &str) -> bool {
    matches!(status, "cancelled" | "canceled")
}

/// Some programs leave the quotation marks in place, or write `="007"` so that a spreadsheet keeps the zeros.
fn unquoted(field: &str) -> &str {
    let field = field.trim();
    field.strip_prefix('=').filter(|text| text.starts_with('"')).unwrap_or(field).trim_matches('"').trim()
}

/// Finds our references in a field. People and programs add words, marks and other dashes; a reference that is overlooked would count as not booked.
fn references(field: &str) -> Vec<String> {
    let field = field.nfkc().collect::<String>().replace(|c: char| matches!(c, '\u{2010}'..='\u{2015}' | '\u{2212}'), "-");
    match reference(&field) {
        Some(reference) => vec![reference],
        None => {
            let with_dashes = |at: usize| reference(field.get(at..at + 36)?);
            // The letters before it may look like digits (`REF`).
            let is_end = |at: usize| !field.as_bytes().get(at).is_some_and(u8::is_ascii_hexdigit);
            let without = |at: usize| reference(field.get(at..at + 32).filter(|_| is_end(at + 32))?);
            (0..field.len()).filter_map(|at| with_dashes(at).or_else(|| without(at))).collect()
        }
    }
}

/// Whether a spreadsheet has written a long number as `4.7E+15`, or another program as `4711.0`.
fn is_rounded(booking_id: &str) -> bool {
    let number = booking_id.replace(',', ".").to_lowercase();
    number.parse::<f64>().is_ok() && (number.contains("e+") || number.ends_with(".0"))
}

fn decode(bytes: &[u8], encoding: &'static Encoding) -> Result<String, ListError> {
    if NO_TEXT.iter().any(|begin| bytes.starts_with(begin)) {
        return Err(ListError::NoText("a workbook or a compressed file"));
    }
    let text = text_file::decode(bytes, encoding)?;
    if text.contains('\0') {
        return Err(ListError::Nul);
    }
    match text.trim() {
        page if page.starts_with('<') => Err(ListError::NoText("HTML or XML")),
        text => Ok(text.to_owned()),
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a test fails by panicking")]
    use super::*;

    const ID: &str = "017f22e2-79b0-7cc3-98c4-dc0c0c07398f";

    fn read_text(text: &str) -> Result<BookingList, ListError> {
        read(text.replace('@', ID).as_bytes(), &ListFormat::default())
    }

    #[test]
    fn usual_exports_are_read() {
        let ours = vec![Listed { reference: ID.into(), booking_id: "BK 1".into() }];
        for text in [
            "@,BK 1",
            "@ BK 1",
            " @\tBK 1\r",
            "\"@\",\"BK 1\"",
            "\"@\" , \"BK 1\"",
            "=\"@\",=\"BK 1\"",
            "\u{feff}@,BK 1",
            "reference,booking_id\r\n\r\n@,BK 1\r\n,,\r\n",
            "reference,booking_id\r@,BK 1\r",
            "sep=;\nBooking ID;Guest;Reference\nBK 1;\"Sato; Hanako\";@\n;;\n",
            "Bookings in May\n\nreference\tstatus\tbooking_id\n@\tconfirmed\tBK 1",
            r#"[{"reference":"@","booking_id":"BK 1"}]"#,
            r#" {"page":1,"bookings":[{"id":"BK 1","uuid":"x","resellerReference":"@"}]}"#,
            "{\"reference\":\"@\",\"booking_id\":\"BK 1\"}\n",
        ] {
            assert_eq!(read_text(text).unwrap().ours, ours, "{text}");
            assert_eq!(read(text.replace('@', &ID.to_uppercase()).as_bytes(), &ListFormat::default()).unwrap().ours, ours, "{text}");
        }
        let mixed = read_text("reference,booking_id,status\nORDER-17,BK-2,\n@,BK 1,CANCELLED\n").unwrap();
        assert_eq!((mixed.ours, mixed.others), (ours, vec![("ORDER-17".into(), "BK-2".into())]));
        assert!(mixed.cancelled.contains(ID));
    }

    /// An overlooked reference would count as not booked, and the caller's retry would book again.
    #[test]
    fn a_reference_is_found_among_other_text() {
        for field in ["Ref: @", "REF@", "<b>@</b>", "\u{1b}[1m@\u{1b}[0m", "\"@\u{a0}\"", "{@}", "\"@\n(Höpper)\""] {
            for id in [ID.to_owned(), ID.replace('-', "\u{2011}"), ID.replace('-', "")] {
                let list = read_text(&format!("reference,booking_id\n{},BK 1", field.replace('@', &id))).unwrap();
                assert_eq!(list.ours, [Listed { reference: ID.into(), booking_id: "BK 1".into() }], "{field} {id}");
            }
        }
    }

    /// Otherwise the caller would get a confirmed reservation without a booking.
    #[test]
    fn only_a_booking_that_stands_counts_as_confirmed() {
        let read_status = |text: &str| {
            let list = read_text(text).unwrap();
            (list.cancelled.contains(ID), list.unconfirmed.get(ID).cloned())
        };
        for (name, value, is_cancelled, unconfirmed) in [
            ("status", "CONFIRMED", false, None),
            ("ｓｔａｔｕｓ", "Ｃonfirmed", false, None),
            ("Status", "No show", false, None),
            ("status", "Cancelled", true, None),
            ("Booking status", "canceled", true, None),
            ("state", "storniert", false, Some("storniert")),
            ("status", "キャンセル済み", false, Some("キャンセル済み")),
            ("status", "cancellation requested", false, Some("cancellation requested")),
            ("cancelled", "FALSE", false, None),
            ("cancelled", "0", false, None),
            ("is_cancelled", "t", true, None),
            ("cancelled", "WAHR", false, Some("WAHR")),
            ("cancelled_at", "2030-05-01", false, Some("2030-05-01")),
        ] {
            let expected = (is_cancelled, unconfirmed.map(str::to_owned));
            assert_eq!(read_status(&format!("reference,booking_id,{name}\n@,BK 1,{value}")), expected, "{name} {value}");
            assert_eq!(read_status(&format!("Referenz,Buchung,{name}\n@,BK 1,{value}")), expected, "{name} {value}");
        }
        let many = format!("{},BK 2,paid\n", ID.replace("398f", "3990")).repeat(20);
        for text in ["@,BK 1,taro,cancelled", "Reference,Booking ID,Zustand\n@,BK 1,Cancelled", &format!("{many}@,BK 1,cancelled")] {
            assert_eq!(read_status(text), (true, None), "{text}");
        }
        for guests in ["@,BK 1,cancelled\n@,BK 1,confirmed", "@,BK 1,confirmed\n@,BK 1,cancelled\n@,BK 1,cancelled"] {
            assert_eq!(read_status(&format!("reference,booking_id,status\n{guests}")), (false, Some("partly cancelled".into())));
        }
        let mixed = read_text(&format!("@,BK 1,confirmed\n{},BK 2,cancelled", ID.replace("398f", "3990"))).unwrap();
        assert_eq!((mixed.cancelled.len(), mixed.unconfirmed.len()), (1, 0));
        assert_eq!(read_status(r#"{"items":[{"reference":"@","booking_id":"BK 1","cancelled":true}]}"#), (true, None));
        let format = ListFormat { confirmed_status: Some("bestätigt".into()), ..ListFormat::default() };
        let list = format!("reference,booking_id,status\n{ID},BK 1,Bestätigt");
        assert_eq!(read(list.as_bytes(), &format).unwrap().unconfirmed, BTreeMap::new());
    }

    #[test]
    fn every_encoding_is_read_or_named() {
        let text = format!("reference;booking_id;guest\n{ID};BK-ä;Höpper\n");
        let utf_16: Vec<u8> = text.encode_utf16().flat_map(u16::to_le_bytes).collect();
        let windows: Vec<u8> = text.chars().map(|c| u8::try_from(u32::from(c)).unwrap()).collect();
        let with =
            |bytes: &[u8], name: &str| read(bytes, &ListFormat { encoding: Encoding::for_label(name.as_bytes()), ..Default::default() });
        let booking_id = |list: BookingList| list.ours[0].booking_id.clone();
        assert_eq!(booking_id(with(&[&[0xff, 0xfe], &utf_16[..]].concat(), "").unwrap()), "BK-ä");
        assert_eq!(booking_id(with(&utf_16, "utf-16le").unwrap()), "BK-ä");
        assert_eq!(booking_id(with(&windows, "windows-1252").unwrap()), "BK-ä");
        assert_eq!(with(&windows, ""), Err(Undecodable { line: 2, encoding: "UTF-8" }.into()));
        assert!(with(&utf_16, "").is_err());
    }

    #[test]
    fn a_list_that_says_nothing_is_an_error() {
        for (text, error) in [
            ("", ListError::Empty),
            (" \n", ListError::Empty),
            ("[]", ListError::Empty),
            ("reference,booking_id\n", ListError::Empty),
            ("@", ListError::Columns),
            ("BK 1,@", ListError::Columns),
            ("@,", ListError::BookingId { row: "line 1".into() }),
            ("reference,booking_id\n@,\n", ListError::BookingId { row: "line 2".into() }),
            ("reference,booking_id\nORDER-17,BK-1\n", ListError::NothingOfOurs(1)),
            ("reference,booking_id\n00000000-0000-4000-8000-000000000000,BK 1", ListError::NothingOfOurs(1)),
            ("@,4.711E+15", ListError::Rounded { row: "line 1".into(), booking_id: "4.711E+15".into() }),
            ("@;4,711E+15", ListError::Rounded { row: "line 1".into(), booking_id: "4,711E+15".into() }),
            ("reference,booking_id\n@,4711.0", ListError::Rounded { row: "line 2".into(), booking_id: "4711.0".into() }),
            ("reference,booking_id\n@ and @,BK-1", ListError::References { row: "line 2".into() }),
            ("PK\u{3}\u{4}...", ListError::NoText("a workbook or a compressed file")),
            ("<table><tr><td>@<td>BK-1</table>", ListError::NoText("HTML or XML")),
            ("reference,booking_id,note\n@,BK-1,\"to the\n@,BK-2,sea\n", ListError::Quote { line: 2 }),
            // The next such mark ends the text, and the row between them would be overlooked.
            ("reference,booking_id,note\n@,BK-1,\"to the\n@,BK-2,sea\n@,BK-3,\"quiet\n", ListError::Quote { line: 2 }),
        ] {
            assert_eq!(read_text(text), Err(error), "{text}");
        }
        assert!(matches!(read_text("[{"), Err(ListError::Json(_))));
    }
}
