//! Reads a caller's list of its reservations, for `bookings adopt`. Its columns have the names of
//! the API, so `id` is the reservation's id and not the booking's.
//!
//! Nothing corrects a stored order number, and with a wrong one `ensure` books again. So the reader
//! refuses each cell that a spreadsheet seems to have altered.

use std::borrow::Cow;
use std::collections::HashMap;

use encoding_rs::{Encoding, UTF_8};
use entity::tables::reservation;
use entity::timestamp::Timestamp;
use serde_json::Value;
use unicode_normalization::UnicodeNormalization as _;

use super::cells::{
    extract_references, is_float_formatted, is_placeholder, normalize_name, whole_number,
};
use super::columns::column_indexes;
use super::table::{CellForm, Row, Table};
use super::{ExportError, ExportFormat, ListError, ListFormat, RowError, RowPosition};
use crate::operator::adoption::{Adoption, KnownValues, Source, parse_guest, parse_item_code};

const ID: &str = "id";
const ORDER_NUMBER: &str = "client_reference";
const BOOKING_ID: &str = "booking_id";
const OPTIONAL_COLUMNS: [&str; 6] =
    ["item_code", "reserved_by", "quantity", "starts_at", "ends_at", "status"];
/// In JSON, an object around the rows may name their account.
const ACCOUNT_COLUMNS: [&str; 2] = ["account", "outer account"];

const FORMATTED_BY_SPREADSHEET: &str =
    "looks as if a spreadsheet has formatted it; export the column as text";

/// What the command knows about a list.
#[derive(Debug, Clone, Copy)]
pub(crate) struct ListContext<'a> {
    pub(crate) encoding: Option<&'static Encoding>,
    /// The account that gets the reservations.
    pub(crate) account: &'a str,
    /// Otherwise a booking may have got another id since, and the column `booking_id` is ignored.
    pub(crate) has_stable_ids: bool,
}

/// One row of the list.
pub(crate) struct ListedReservation {
    pub(crate) position: RowPosition,
    /// The reservation's id, if it can be read. A refused row may have one too.
    pub(crate) id: Option<String>,
    /// The error says why the row is refused.
    pub(crate) adoption: Result<Adoption, String>,
}

/// # Errors
/// One line for the user, if no row can be read.
pub(crate) fn read_reservations(
    bytes: &[u8],
    context: ListContext<'_>,
) -> Result<Vec<ListedReservation>, String> {
    let mut table = read_table(bytes, context.encoding).map_err(|error| match error {
        ExportError::List(ListError::Columns) => missing_header(),
        error => error.to_string(),
    })?;
    let columns = Columns::find(table.names.as_deref().ok_or_else(missing_header)?, context)?;
    // An empty cell and a name of two words would cancel out, and shift the cells between them.
    if table.is_split_at_spaces && columns.header.len() > 2 {
        return Err("only spaces separate the columns, so a value could end up in the wrong one; \
             save the list as CSV"
            .into());
    }
    table.rows.retain(|(_, row)| !is_decoration(row));
    if table.rows.is_empty() {
        return Err(ListError::Empty.to_string());
    }
    let mut rows_per_id = HashMap::<_, usize>::new();
    for id in table.rows.iter().filter_map(|(_, row)| columns.id(row).ok()) {
        *rows_per_id.entry(id).or_default() += 1;
    }
    // We cannot tell which of two rows is right, so both are refused.
    let ensure_unique = |adoption: Adoption| match rows_per_id.get(&adoption.id) {
        Some(2..) => Err(format!("the list has the id {} more than once", adoption.id)),
        _ => Ok(adoption),
    };
    let read = |(position, row): &(_, Row)| ListedReservation {
        position: *position,
        id: columns.id(row).ok(),
        adoption: columns.parse_row(row).and_then(ensure_unique),
    };
    Ok(table.rows.iter().map(read).collect())
}

/// Whether the line is a rule such as `----+----`, or a count such as `(3 rows)` in any language.
/// psql and other terminals print these around the rows.
fn is_decoration(row: &Row) -> bool {
    let Row::Line(cells) = row else { return false };
    let line = cells.concat();
    let is_rule = line.contains("--") && line.chars().all(|c| "-+:| ".contains(c));
    let is_count = |text: &str| {
        let word = text.trim_start_matches(|c: char| c.is_ascii_digit());
        word != text && word.trim().chars().all(char::is_alphabetic)
    };
    let in_brackets = line.trim().strip_prefix('(').and_then(|rest| rest.strip_suffix(')'));
    is_rule || in_brackets.is_some_and(is_count)
}

fn read_table(bytes: &[u8], encoding: Option<&'static Encoding>) -> Result<Table, ExportError> {
    // The readers recognise a header by the two columns that every list needs.
    let list = ListFormat {
        reference_column: Some(ID.into()),
        booking_id_column: Some(ORDER_NUMBER.into()),
        ..ListFormat::default()
    };
    let text = super::decode(bytes, encoding.unwrap_or(UTF_8))?;
    super::read_table(
        &text,
        &ExportFormat { list, ..ExportFormat::default() },
        true,
        CellForm::AsWritten,
    )
}

fn missing_header() -> String {
    format!(
        "the list needs a header with the columns `{ID}` and `{ORDER_NUMBER}`; JSON needs these \
         fields, and nothing before its first bracket"
    )
}

struct Columns<'a> {
    header: &'a [String],
    indexes: HashMap<&'static str, usize>,
    account: &'a str,
}

impl<'a> Columns<'a> {
    fn find(header: &'a [String], context: ListContext<'a>) -> Result<Self, String> {
        let mut indexes = HashMap::new();
        let required = [ID, ORDER_NUMBER];
        let booking_id = context.has_stable_ids.then_some(BOOKING_ID);
        let optional = OPTIONAL_COLUMNS.into_iter().chain(ACCOUNT_COLUMNS).chain(booking_id);
        for name in required.into_iter().chain(optional) {
            match column_indexes(header, Some(name), &[])[..] {
                [at] => _ = indexes.insert(name, at),
                [] if !required.contains(&name) => {}
                [] => {
                    let found: String = header.join(", ").chars().take(300).collect();
                    return Err(format!(
                        "no column is called `{name}`; the list has {found}; it needs `{ID}`, and \
                         `{ORDER_NUMBER}` even if that is empty"
                    ));
                }
                _ => return Err(format!("several columns are called `{name}`")),
            }
        }
        Ok(Self { header, indexes, account: context.account })
    }

    fn parse_row(&self, row: &Row) -> Result<Adoption, String> {
        if let Some(found) = row.width().filter(|found| *found != self.header.len()) {
            return Err(RowError::Fields { found, expected: self.header.len() }.to_string());
        }
        let id = self.id(row)?;
        // Its caller still retries, and the retry of a lost key books beside an adopted booking.
        if normalize_name(&self.text(row, "status")) == "pending" {
            return Err(format!(
                "{id} has the status `pending`; a request that got only a 202 is unanswered, and \
                 stays out of this list"
            ));
        }
        self.ensure_own_account(row)?;
        let values = KnownValues {
            item_code: self.parse(row, "item_code", parse_item_code)?,
            reserved_by: self.parse(row, "reserved_by", parse_guest)?,
            quantity: self.parse_unless_null(row, "quantity", parse_quantity)?,
            starts_at: self.parse_unless_null(row, "starts_at", parse_time)?,
            ends_at: self.parse_unless_null(row, "ends_at", parse_time)?,
            note: None,
        };
        let source = Source::Caller { booking_id: self.booking_id(row)? };
        Ok(Adoption { id, order_number: self.order_number(row)?, values, source })
    }

    fn id(&self, row: &Row) -> Result<String, String> {
        let text = self.text(row, ID);
        match &extract_references(&text)[..] {
            [id] => Ok(id.clone()),
            _ => Err(invalid(ID, &text, "must be the id of one reservation, a UUID of version 7")),
        }
    }

    /// The row's own account would book the order again, and ours could read the reservation.
    fn ensure_own_account(&self, row: &Row) -> Result<(), String> {
        let mut named = ACCOUNT_COLUMNS.into_iter().map(|name| self.text(row, name));
        let Some(account) = named.find(|it| !is_null(it) && *it != self.account) else {
            return Ok(());
        };
        let why = format!(
            "is not {}; adopt this row for its own account, or remove the column if it does not \
             name the accounts of this service",
            self.account
        );
        Err(invalid("account", &account, &why))
    }

    fn order_number(&self, row: &Row) -> Result<Option<String>, String> {
        let cell = self.cell(row, ORDER_NUMBER);
        match row {
            Row::Line(_) => {
                // Spaces beside the column's name show that the list pads its cells on that side.
                let name = &self.header[self.indexes[ORDER_NUMBER]];
                let cell = if name == name.trim_start() { cell } else { cell.trim_start() };
                let number = if name == name.trim_end() { cell } else { cell.trim_end() };
                ensure_number_is_unaltered(number)?;
            }
            Row::Object(_) => ensure_number_has_exact_type(cell)?,
        }
        self.parse(row, ORDER_NUMBER, reservation::client_reference)
    }

    /// With an altered id, the real booking would look like a copy.
    fn booking_id(&self, row: &Row) -> Result<Option<String>, String> {
        let id = self.text(row, BOOKING_ID);
        if is_float_formatted(&id) || is_formatted_number(&id) || id.starts_with('\'') {
            return Err(invalid(BOOKING_ID, &id, FORMATTED_BY_SPREADSHEET));
        }
        Ok((!is_placeholder(&id)).then(|| id.into_owned()))
    }

    /// Returns `None` if the cell is empty, or the list lacks the column.
    fn parse<T>(&self, row: &Row, name: &str, parse: Parser<T>) -> Result<Option<T>, String> {
        let text = self.text(row, name);
        let parsed = (!text.is_empty()).then(|| parse(&text));
        parsed.transpose().map_err(|why| invalid(name, &text, &why))
    }

    /// Like [`Self::parse`], for a column in which `NULL` can be no value.
    fn parse_unless_null<T>(
        &self,
        row: &Row,
        name: &str,
        parse: Parser<T>,
    ) -> Result<Option<T>, String> {
        if is_null(&self.text(row, name)) { Ok(None) } else { self.parse(row, name, parse) }
    }

    /// Returns a cell without the padding of a line, or the quoting of JSON.
    fn text<'r>(&self, row: &'r Row, name: &str) -> Cow<'r, str> {
        let cell = self.cell(row, name);
        match row {
            Row::Line(_) => without_text_marks(cell.trim()).into(),
            Row::Object(_) => serde_json::from_str::<Option<String>>(cell)
                .map_or(cell.into(), |text| text.unwrap_or_default().into()),
        }
    }

    fn cell<'r>(&self, row: &'r Row, name: &str) -> &'r str {
        self.indexes.get(name).map_or("", |at| row.cell(*at, &self.header[*at]))
    }
}

/// Its error is the end of a sentence about the cell.
type Parser<T> = fn(&str) -> Result<T, String>;

/// Whether the text is empty, or is how a database writes that.
fn is_null(text: &str) -> bool {
    text.is_empty() || text == "\\N" || text.eq_ignore_ascii_case("null")
}

fn invalid(column: &str, cell: &str, why: &str) -> String {
    format!("the {column} `{}` {why}", String::from_iter(cell.chars().take(80)))
}

/// Reads `="007"` and `"007"` as `007`. A quotation mark at only one end belongs to the text.
fn without_text_marks(cell: &str) -> &str {
    let opened = cell.strip_prefix("=\"").or_else(|| cell.strip_prefix('"'));
    opened.and_then(|rest| rest.strip_suffix('"')).unwrap_or(cell)
}

fn ensure_number_is_unaltered(cell: &str) -> Result<(), String> {
    let is_marked_as_exact =
        cell.trim().strip_prefix("=\"").is_some_and(|rest| rest.ends_with('"'));
    let why = if cell.trim().is_empty() || is_marked_as_exact || cell == "\"\"" {
        return Ok(());
    } else if is_float_formatted(cell) || is_formatted_number(cell) || cell.starts_with('\'') {
        FORMATTED_BY_SPREADSHEET
    } else if !unicode_normalization::is_nfkc(cell) {
        "has full-width or other variant characters; write it as the request had it"
    } else if cell != cell.trim() {
        "begins or ends with a space; remove it"
    } else if is_placeholder(cell) {
        "looks like a missing value; leave the cell empty"
    } else {
        return Ok(());
    };
    let why = format!("{why}, or write it as =\"...\" if the order has exactly this number");
    Err(invalid(ORDER_NUMBER, cell, &why))
}

/// pandas writes the numbers of a column with gaps as floats. `1042.0` may have been `1042` or
/// `01042`, and a long one has lost digits.
fn ensure_number_has_exact_type(json: &str) -> Result<(), String> {
    let value: Value = serde_json::from_str(json).unwrap_or_default();
    if value.is_null() || value.is_string() || value.is_i64() || value.is_u64() {
        return Ok(());
    }
    let why = "is neither a JSON string nor an integer; write it in quotes, as the request had it";
    Err(invalid(ORDER_NUMBER, json, why))
}

/// Whether the cell is a number such as `1,042`, `1 042` or `1042.00`.
fn is_formatted_number(cell: &str) -> bool {
    let groups = Vec::from_iter(cell.split([',', '.', '\'', ' ', '\u{a0}', '\u{202f}']));
    let is_digits = |group: &&str| !group.is_empty() && group.bytes().all(|b| b.is_ascii_digit());
    groups.iter().all(is_digits)
        && match &groups[..] {
            [] | [_] => false,
            [.., "00"] => true,
            [first, rest @ ..] => first.len() <= 3 && rest.iter().all(|group| group.len() == 3),
        }
}

/// Japanese keyboards also type wide digits.
fn parse_quantity(cell: &str) -> Result<i32, String> {
    let quantity = whole_number(&String::from_iter(cell.nfkc())).filter(|quantity| *quantity > 0);
    quantity.ok_or_else(|| "must be a whole number above 0, in digits alone".into())
}

/// Also reads `2031-05-01 10:00:00+09`, as databases export a time. Without an offset, the zone would
/// be a guess.
fn parse_time(cell: &str) -> Result<Timestamp, String> {
    // A list may also have the other forms of ISO 8601, such as `20310501T010000Z`.
    let time = match cell.parse::<jiff::Timestamp>() {
        Ok(time) => Timestamp::from_micros(time.as_microsecond()),
        Err(_) => entity::spelling::operator_time(cell),
    };
    time.map_err(|_| {
        "must be a time with an offset, such as 2031-05-01T10:00:00+09:00; export the column as text"
            .into()
    })
}

#[cfg(test)]
mod tests {
    use rand::rngs::StdRng;
    use rand::{RngExt as _, SeedableRng as _};

    use super::*;

    const ONE: &str = "01a23514-c40e-747c-bfd2-7f8482d98e0e";
    const TWO: &str = "01a23514-c809-7725-b0df-027ff534f0c3";

    fn rows(text: &str) -> Result<Vec<Result<Adoption, String>>, String> {
        let text = text.replace("ONE", ONE).replace("TWO", TWO);
        let context = ListContext { encoding: None, account: "acme", has_stable_ids: false };
        let rows = read_reservations(text.as_bytes(), context)?;
        Ok(rows.into_iter().map(|row| row.adoption).collect())
    }

    #[test]
    fn a_list_as_programs_save_it_equals_a_clean_one() {
        let values = KnownValues {
            reserved_by: Some("Grace \"G\"".into()),
            quantity: Some(2),
            starts_at: Timestamp::parse("2031-05-01T01:00:00Z").ok(),
            ..KnownValues::default()
        };
        let order_number = Some("007".into());
        let source = Source::Caller { booking_id: None };
        let clean = Adoption { id: ONE.into(), order_number, values, source };
        for text in [
            "id,client_reference,reserved_by,quantity,starts_at\n\
             ONE,007,\"Grace \"\"G\"\"\",2,2031-05-01T01:00:00Z\n",
            "\u{feff}sep=;\r\nOur orders;;;;;\r\nStarts at;Quantity;ID;Client Reference;Reserved by;\r\n\
             2031-05-01 10:00:00+09;2,00; ONE ;=\"007\";Grace \"G\";\r\n;;;;;\r\n",
            r#"{"items": [{"id": "ONE", "client_reference": "007", "reserved_by": "Grace \"G\"",
               "quantity": 2, "starts_at": "2031-05-01T01:00:00Z", "ends_at": null,
               "booking_id": "9", "status": "confirmed"}], "next_cursor": null}"#,
        ] {
            assert_eq!(rows(text), Ok(vec![Ok(clean.clone())]), "{text}");
        }
    }

    #[test]
    fn a_doubtful_row_is_refused_with_its_cause_and_the_next_is_read() {
        for (row, cause) in [
            ("ONE;4.7E+15;;;", "a spreadsheet has formatted"),
            ("ONE;1,042;;;", "a spreadsheet has formatted"),
            ("ONE;1042.00;;;", "a spreadsheet has formatted"),
            ("ONE;'007;;;", "a spreadsheet has formatted"),
            ("ONE;１７;;;", "full-width"),
            ("ONE;\"A-1 \";;;", "with a space"),
            ("ONE;\"=\"\" \";;;", "with a space"),
            ("ONE;#N/A;;;", "a missing value"),
            ("ONE;NULL;;;", "a missing value"),
            ("ONE;7;2.000;;", "whole number"),
            ("ONE;7;;01.05.2031 10:00;", "with an offset"),
            ("ONE;7;;2031-05-01 10:00:00;", "with an offset"),
            ("ONE;7;;;pending", "only a 202"),
            ("ONE;Sato;7;;;", "6 fields instead of 5"),
            ("BK-17;7;;;", "the id of one reservation"),
        ] {
            let text = format!("id; client_reference;quantity;starts_at;status\n{row}\nTWO;;;;");
            let read = rows(&text).unwrap();
            assert!(read[0].as_ref().is_err_and(|why| why.contains(cause)), "{row}: {read:?}");
            assert_eq!(read[1].as_ref().unwrap().order_number, None);
        }
    }

    #[test]
    fn an_unusual_order_number_can_be_kept() {
        for (text, number) in [
            ("id;client_reference\nONE;=\"1,042\"", "1,042"),
            ("id, client_reference\nONE, A-1", "A-1"),
            ("id;client_reference\nONE;=\"A-1 \"", "A-1 "),
            ("id;client_reference\nONE;2026.117", "2026.117"),
            ("id;client_reference\nONE;[web] #17", "[web] #17"),
            (r#"[{"id": "ONE", "client_reference": " NULL"}]"#, " NULL"),
        ] {
            assert_eq!(rows(text).unwrap().remove(0).unwrap().order_number.unwrap(), number);
        }
    }

    #[test]
    fn a_damaged_list_gives_no_order_the_id_of_another_row() {
        let pieces = ["\"", ",", ";", "\n", "\r", "\t", " ", "=", "{", "}", "]", "予", "\0"];
        let mut rng = StdRng::seed_from_u64(1);
        let mut read = 0;
        for clean in [
            "id,client_reference,quantity\nONE,first,2\nTWO,second,3\n",
            r#"[{"id":"ONE","client_reference":"first"},{"id":"TWO","client_reference":"second"}]"#,
        ] {
            for _ in 0..500 {
                let at = rng.random_range(0..clean.len());
                let piece = pieces[rng.random_range(0..pieces.len())];
                let text =
                    format!("{}{piece}{}", &clean[..at], &clean[at + rng.random_range(0..2)..]);
                for row in rows(&text).into_iter().flatten().flatten() {
                    let other = if row.id == ONE { "second" } else { "first" };
                    assert!(!row.order_number.unwrap_or_default().contains(other), "{text}");
                    read += 1;
                }
            }
        }
        assert!(read > 100, "only {read} rows were read");
    }

    #[test]
    fn each_row_of_a_repeated_id_is_refused() {
        let read = rows("id,client_reference\nONE,1\nTWO,2\nONE,3").unwrap();
        assert_eq!(Vec::from_iter(read.iter().map(Result::is_ok)), [false, true, false]);
    }

    #[test]
    fn a_list_without_its_two_columns_or_its_last_page_is_refused() {
        for (text, cause) in [
            ("ONE,order-1", "needs a header"),
            ("id\nONE", "needs a header"),
            ("// orders\n[{\"id\": \"ONE\"}]", "nothing before its first bracket"),
            ("id,order\nONE,1", "no column is called `client_reference`"),
            ("reference,booking_id\nONE,1", "no column is called `id`"),
            ("id,ID,client_reference\nONE,TWO,1", "several columns"),
            ("id,client_reference\n", "empty"),
            (
                r#"{"items": [{"id": "ONE", "client_reference": "1"}], "next_cursor": "x"}"#,
                "one page",
            ),
        ] {
            assert!(rows(text).is_err_and(|why| why.contains(cause)), "{text}: {:?}", rows(text));
        }
    }
}
