//! Reads the booking system's list of its bookings: an export as CSV, from a spreadsheet, or as
//! JSON.
//!
//! A wrong "not booked" books twice, and a wrong "booked" sends a guest to a closed door. So the
//! reader follows rules and does not guess:
//!
//! - A reference that appears anywhere in the file is never "not booked".
//! - A list with a row that cannot be read is not complete.
//! - Where there is a header, a column is known by its name, or the operator names it.
//! - A column that may be a status and is not understood leaves the row unclear.

mod cells;
mod columns;
mod error;
mod forms;
mod json;
mod objections;
mod raw_json;
mod reservations;
mod rows;
mod table;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};

use encoding_rs::{Encoding, UTF_8};
use entity::timestamp::Timestamp;

use super::bookings::{ListedBooking, ListedStatus, created_at_ms};
use crate::process::text_file;
use columns::{ColumnLayout, ParsedRow};
pub use error::{ExportError, ListError, RowError, RowPosition};
pub use forms::ReferenceForms;
pub(crate) use reservations::{ListContext, ListedReservation, read_reservations};
use table::{CellForm, Table};

/// How a workbook, an old workbook and a compressed file begin.
const BINARY_FILE_SIGNATURES: [&[u8]; 3] = [b"PK\x03\x04", b"\xd0\xcf\x11\xe0", b"\x1f\x8b"];

/// How to read a list.
#[derive(Debug, Clone, Default, clap::Args)]
pub struct ListFormat {
    /// Encoding of the list, if it is neither UTF-8 nor has a byte order mark: windows-1252,
    /// shift_jis, ...
    #[arg(long, value_parser = encoding)]
    pub encoding: Option<&'static Encoding>,
    /// Name of the column with our references, if it is not `reference`
    #[arg(long, value_name = "NAME")]
    pub reference_column: Option<String>,
    /// Name of the column with the booking ids, if it is not `booking_id`
    #[arg(long, value_name = "NAME")]
    pub booking_id_column: Option<String>,
    /// Statuses of an active booking other than `confirmed`, separated by commas
    #[arg(long, value_name = "WORDS")]
    pub confirmed_status: Vec<String>,
}

impl ListFormat {
    /// A status may contain a comma, so the whole text counts too.
    fn confirmed_words(&self) -> Vec<String> {
        let texts = self.confirmed_status.iter();
        let words = texts.flat_map(|text| text.split([',', '、']).chain([text.as_str()]));
        words.map(str::trim).filter(|word| !word.is_empty()).map(Into::into).collect()
    }
}

/// Everything that an operator can say about a list.
#[derive(Debug, Clone, Default, clap::Args)]
pub struct ExportFormat {
    #[command(flatten)]
    pub list: ListFormat,
    /// Name or number of the column with the status, or none; others that only look like one are
    /// then ignored
    #[arg(long, value_name = "NAME")]
    pub status_column: Option<String>,
    /// The most rows that the list may have. It also limits the columns of JSON, and the objects
    /// around its rows, because each takes many times its size in memory.
    #[arg(skip)]
    pub max_rows: Option<usize>,
}

impl ExportFormat {
    fn check_count(&self, count: usize) -> Result<(), ListError> {
        self.max_rows.filter(|max| count > *max).map(ListError::TooManyRows).map_or(Ok(()), Err)
    }
}

/// Finds an encoding by any of its names.
///
/// # Errors
/// The end of a sentence about the name.
pub fn encoding(name: &str) -> Result<&'static Encoding, String> {
    Encoding::for_label(name.as_bytes()).ok_or_else(|| {
        "not an encoding of the WHATWG standard, such as windows-1252 or shift_jis".into()
    })
}

/// The rows of a list.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct BookingList {
    /// Bookings with a reference that this service made.
    pub ours: Vec<ListedBooking>,
    /// References of bookings that the list calls cancelled. They are in `ours`, too.
    pub cancelled: BTreeSet<String>,
    /// The status of bookings that may not be active, such as an expired hold, by their references.
    /// They are in `ours`, too.
    pub unconfirmed: BTreeMap<String, String>,
    /// Reference and booking id of bookings that came through other sales channels.
    pub others: Vec<(String, String)>,
}

impl BookingList {
    pub(crate) fn standing(&self, reference: &str) -> ListedStatus<'_> {
        match self.unconfirmed.get(reference) {
            _ if self.cancelled.contains(reference) => ListedStatus::Cancelled,
            Some(status) => ListedStatus::Unclear(status),
            None => ListedStatus::Confirmed,
        }
    }
}

/// A list, and how it was read.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Export {
    pub list: BookingList,
    /// The name of the column, as the list spells it. Without a header it is the number of the
    /// column.
    pub reference_column: String,
    pub booking_id_column: String,
    /// The columns that say, or may say, whether a booking is active.
    pub status_columns: Vec<String>,
    /// The rows that cannot be read.
    pub skipped: Vec<(RowPosition, RowError)>,
    /// References that appear in a skipped row, or only outside the column of references.
    pub unread: BTreeSet<String>,
    /// Bookings that are not cancelled, and whose reference has the look of a
    /// [form](ReferenceForms) that we do not know, as after a restore. Each has its status, if that
    /// is unclear.
    pub forgotten: Vec<(ListedBooking, Option<String>)>,
    /// The quantities, by reference. A booking with several rows has none.
    pub quantities: BTreeMap<String, i32>,
    /// The quantities that cannot be read, of bookings that are not cancelled.
    pub(crate) unread_quantities: Vec<(RowPosition, String)>,
}

impl Export {
    /// When the oldest and the newest of our references were made. A person sees by it whether this
    /// is the export of the right day.
    pub fn period(&self) -> Option<(Timestamp, Timestamp)> {
        let times = || self.list.ours.iter().filter_map(|listed| created_at_ms(&listed.reference));
        Some((Timestamp::from_millis(times().min()?), Timestamp::from_millis(times().max()?)))
    }
}

/// Reads a list. `complete`: the operator says that it has every booking.
/// The list may have these `forms` in place of our references.
///
/// # Errors
/// The list shows nothing about any key. A single row that cannot be read is no error: see
/// [`Export::skipped`].
pub fn examine(
    bytes: &[u8],
    format: &ExportFormat,
    complete: bool,
    forms: &ReferenceForms,
) -> Result<Export, ExportError> {
    let text = decode(bytes, format.list.encoding.unwrap_or(UTF_8))?;
    let table = read_table(&text, format, complete, CellForm::Plain)?;
    let columns = ColumnLayout::find(&table, format)?;
    let mut export = columns.empty_export();
    // Whether the reference has a row that is not cancelled.
    let mut listed = BTreeMap::<String, bool>::new();
    let mut skipped_rows = Vec::new();
    for (place, row) in &table.rows {
        match columns.parse_row(row, forms) {
            Err(flaw) => {
                export.skipped.push((*place, flaw));
                skipped_rows.push(row);
            }
            Ok(ParsedRow::Other { reference, booking_id })
                if reference.is_empty() && booking_id.is_empty() => {}
            Ok(ParsedRow::Other { reference, booking_id }) => {
                export.list.others.push((reference, booking_id))
            }
            Ok(ParsedRow::Ours { booking, standing, .. })
                if forms.looks_like_hashed_reference(&booking.reference) =>
            {
                export.forgotten.extend(match standing {
                    ListedStatus::Confirmed => Some((booking, None)),
                    ListedStatus::Unclear(status) => Some((booking, Some(status.to_owned()))),
                    ListedStatus::Cancelled => None,
                });
            }
            Ok(ParsedRow::Ours { booking, standing, quantity }) => {
                let reference = &booking.reference;
                match standing {
                    ListedStatus::Cancelled => _ = export.list.cancelled.insert(reference.clone()),
                    ListedStatus::Unclear(status) => {
                        _ = export.list.unconfirmed.insert(reference.clone(), status.to_owned())
                    }
                    ListedStatus::Confirmed => {}
                }
                let is_first = !listed.contains_key(reference);
                *listed.entry(reference.clone()).or_default() |=
                    standing != ListedStatus::Cancelled;
                let number = cells::whole_number(quantity);
                if number.is_none() && !quantity.is_empty() && standing != ListedStatus::Cancelled {
                    export.unread_quantities.push((*place, quantity.to_owned()));
                }
                match (is_first, number) {
                    (true, Some(quantity)) => export.quantities.insert(reference.clone(), quantity),
                    _ => export.quantities.remove(reference),
                };
                export.list.ours.push(booking);
            }
        }
    }
    let mut add_unlisted = |text: &str| {
        let references = forms.extract_references(text).into_iter();
        export.unread.extend(references.filter(|reference| !listed.contains_key(reference)));
    };
    text.lines().for_each(&mut add_unlisted);
    // JSON may escape a reference, so the text does not show all of them.
    table.for_each_cell(|_, cell| add_unlisted(cell));
    table.for_each_cell_of(skipped_rows, |_, cell| {
        export.unread.extend(forms.extract_references(cell))
    });
    let list = &mut export.list;
    // The list may have a row for each guest, and only some of them have cancelled.
    let not_cancelled = listed.into_iter().filter_map(|(reference, is)| is.then_some(reference));
    for reference in not_cancelled.filter(|reference| list.cancelled.remove(reference)) {
        list.unconfirmed.entry(reference).or_insert_with(|| PARTLY_CANCELLED.into());
    }
    match (
        list.ours.is_empty() && export.skipped.is_empty() && export.forgotten.is_empty(),
        list.others.len(),
    ) {
        (true, 0) => Err(ListError::Empty.into()),
        (true, others) => Err(ListError::NothingOfOurs(others).into()),
        (false, _) => Ok(export),
    }
}

/// The status of a booking that has cancelled rows and others.
pub(super) const PARTLY_CANCELLED: &str = "partly cancelled";

fn read_table(
    text: &str,
    format: &ExportFormat,
    complete: bool,
    form: CellForm,
) -> Result<Table, ExportError> {
    if text.trim_start().starts_with(['[', '{']) {
        json::read(text, format, complete, form)
    } else {
        Ok(rows::read(text, format, form)?)
    }
}

fn decode(bytes: &[u8], encoding: &'static Encoding) -> Result<String, ListError> {
    if BINARY_FILE_SIGNATURES.iter().any(|begin| bytes.starts_with(begin)) {
        return Err(ListError::NoText("a workbook or a compressed file"));
    }
    let text = text_file::decode(bytes, encoding)?;
    match text.trim() {
        "" => Err(ListError::Empty),
        text if text.contains('\0') => Err(ListError::Nul),
        page if page.starts_with('<') => Err(ListError::NoText("HTML or XML")),
        // White space at the ends stays: a tab there is an empty field, and a line counts.
        _ => Ok(with_line_feeds(text)),
    }
}

/// FileMaker ends its lines with CR alone. The CSV reader takes that too, but it numbers lines by
/// LF, and so does our limit on their length.
fn with_line_feeds(text: String) -> String {
    let first_end = text.find(['\r', '\n']).map(|at| text[at..].trim_start_matches('\r'));
    match first_end {
        Some(rest) if !rest.starts_with('\n') => text.replace("\r\n", "\n").replace('\r', "\n"),
        _ => text,
    }
}
