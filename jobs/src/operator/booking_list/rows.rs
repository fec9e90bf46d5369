//! Splits a text into rows and cells, and finds its header.

use std::io::Read as _;

use csv::{ReaderBuilder, StringRecord, Trim};

use super::cells::{extract_references, unquoted};
use super::columns::{has_booking_id_column, has_reference_column};
use super::table::{CellForm, Cells, MAX_CELLS, MAX_LINE_BYTES, Row, Table};
use super::{ExportFormat, ListError, RowPosition};
use crate::operator::bookings::reference;

/// The space stands for any run of white space, and comes last.
const DELIMITERS: [u8; 5] = *b",;\t| ";
/// A title or `sep=;` may appear above the names of the columns.
const TITLE_ROWS: usize = 20;

/// The number of its first line, and its cells.
type Line = (u64, Cells);

pub(super) fn read(text: &str, format: &ExportFormat, form: CellForm) -> Result<Table, ListError> {
    let trim = match form {
        CellForm::Plain => Trim::All,
        CellForm::AsWritten => Trim::None,
    };
    // No delimiter makes sense of such a line, so none is tried.
    if let Some((number, _)) = (1..).zip(text.lines()).find(|(_, it)| it.len() > MAX_LINE_BYTES) {
        return Err(ListError::RowTooLarge(RowPosition::Line(number)));
    }
    let SplitText { delimiter, names, lines } = parse_with_header(text, format, trim)
        .or_else(|| parse_without_header(text, format, trim))
        .or_else(|| guess_header(text))
        .ok_or(ListError::Columns)?;
    let mut lines = collect_within_limit(lines, format)?;
    // A report repeats its header on each page.
    lines.retain(|(_, cells)| Some(cells) != names.as_ref());
    // An unclosed quotation mark hides the rows up to the next mark, or to the end.
    let hides_a_row = |(_, cells): &&Line| {
        let later_lines = cells.iter().flat_map(|cell| cell.split(['\r', '\n']).skip(1));
        later_lines
            .filter(|line| line.contains([',', ';', '\t', '|']))
            .any(|line| !extract_references(line).is_empty())
    };
    let is_odd = text.matches('"').count() % 2 == 1;
    let last =
        || lines.last().filter(|(_, cells)| is_odd && cells.iter().any(|cell| cell.contains('\n')));
    if let Some((line, _)) = lines.iter().find(hides_a_row).or_else(last) {
        return Err(ListError::Quote { line: *line });
    }
    Ok(Table {
        names: names.map(|names| names.iter().map(Into::into).collect()),
        rows: lines
            .into_iter()
            .map(|(line, cells)| (RowPosition::Line(line), Row::Line(cells)))
            .collect(),
        is_split_at_spaces: delimiter == b' ',
    })
}

type Lines<'a> = Box<dyn Iterator<Item = Result<Line, ListError>> + 'a>;

struct SplitText<'a> {
    delimiter: u8,
    names: Option<Cells>,
    lines: Lines<'a>,
}

fn collect_within_limit(lines: Lines<'_>, format: &ExportFormat) -> Result<Vec<Line>, ListError> {
    (1..).zip(lines).map(|(count, line)| format.check_count(count).and(line)).collect()
}

fn parse_with_header<'a>(
    text: &'a str,
    format: &ExportFormat,
    trim: Trim,
) -> Option<SplitText<'a>> {
    DELIMITERS.into_iter().find_map(|delimiter| {
        let is_header = |(_, cells): &Line| {
            has_reference_column(cells.iter(), format)
                && has_booking_id_column(cells.iter(), format)
        };
        let (header, names) =
            split(text, delimiter, trim).map_while(Result::ok).take(TITLE_ROWS).find(is_header)?;
        let lines = split(text, delimiter, trim).filter(move |line| {
            !line.as_ref().is_ok_and(|it| it.0 <= header && !has_reference(it))
        });
        Some(SplitText { delimiter, names: Some(names), lines: Box::new(lines) })
    })
}

/// Lines that begin with a reference. Those above the first one must be titles, or bookings of
/// other sales channels, whose ids have digits.
fn parse_without_header<'a>(
    text: &'a str,
    format: &ExportFormat,
    trim: Trim,
) -> Option<SplitText<'a>> {
    DELIMITERS.into_iter().find_map(|delimiter| {
        let is_title = |line: &Line| count_filled_cells(line) < 2 && !has_reference(line);
        let lines = || {
            split(text, delimiter, trim).skip_while(move |line| line.as_ref().is_ok_and(is_title))
        };
        let is_ours =
            |(_, cells): &Line| cells.len() > 1 && reference(unquoted(cells.get(0))).is_some();
        let is_booking = |(_, cells): &Line| {
            !has_reference_column(cells.iter(), format)
                && cells.get(1).contains(|c: char| c.is_ascii_digit())
        };
        let first =
            lines().map_while(Result::ok).find(|line| is_ours(line) || !is_booking(line))?;
        is_ours(&first).then(|| SplitText { delimiter, names: None, lines: Box::new(lines()) })
    })
}

/// The widest line above the first reference, so that the error can show the names that there are.
fn guess_header(text: &str) -> Option<SplitText<'_>> {
    let above = |delimiter| {
        split(text, delimiter, Trim::All)
            .map_while(Result::ok)
            .take(TITLE_ROWS)
            .take_while(|line| !has_reference(line))
            .map(move |line| (delimiter, line))
    };
    let lines = DELIMITERS.into_iter().filter(|delimiter| *delimiter != b' ').flat_map(above);
    let (delimiter, (_, names)) = lines
        .filter(|(_, line)| count_filled_cells(line) > 1)
        .min_by_key(|(_, line)| std::cmp::Reverse(count_filled_cells(line)))?;
    Some(SplitText { delimiter, names: Some(names), lines: Box::new(std::iter::empty()) })
}

fn has_reference((_, cells): &Line) -> bool {
    cells.iter().any(|cell| !extract_references(cell).is_empty())
}

/// The number of cells that are not empty.
fn count_filled_cells((_, cells): &Line) -> usize {
    cells.iter().filter(|cell| !cell.trim().is_empty()).count()
}

/// The lines that are not empty. Those after an error mean nothing.
fn split(text: &str, delimiter: u8, trim: Trim) -> impl Iterator<Item = Result<Line, ListError>> {
    let lines: Lines<'_> = if delimiter == b' ' {
        Box::new((1..).zip(text.lines().map(|line| line.split_whitespace().collect())).map(Ok))
    } else {
        Box::new(split_records(text, delimiter, trim))
    };
    let check_width = |line: Line| {
        let error = ListError::RowTooLarge(RowPosition::Line(line.0));
        if line.1.len() > MAX_CELLS { Err(error) } else { Ok(line) }
    };
    lines
        .filter(|line| !line.as_ref().is_ok_and(|line| count_filled_cells(line) == 0))
        .map(move |line| line.and_then(check_width))
}

fn split_records(
    text: &str,
    delimiter: u8,
    trim: Trim,
) -> impl Iterator<Item = Result<Line, ListError>> {
    let mut reader = ReaderBuilder::new()
        .has_headers(false)
        .flexible(true)
        .delimiter(delimiter)
        .trim(trim)
        .from_reader(text.as_bytes().take(0));
    let mut record = StringRecord::new();
    std::iter::from_fn(move || {
        // The reader's position points before any blank lines above the record, so add those.
        let at = reader.position();
        let ends = text
            .as_bytes()
            .iter()
            .skip(usize::try_from(at.byte()).unwrap_or(usize::MAX))
            .take_while(|byte| matches!(byte, b'\r' | b'\n'))
            .filter(|byte| **byte == b'\n');
        let line = at.line() + ends.count() as u64;
        // Quotation marks can join any number of lines, and the reader has no limit of its own.
        reader.get_mut().set_limit(MAX_LINE_BYTES as u64);
        let read = reader.read_record(&mut record);
        match read {
            Ok(has_record) if reader.get_ref().limit() > 0 => {
                has_record.then(|| Ok((line, record.iter().collect())))
            }
            // A text in memory that is UTF-8 fails only where the limit cuts it.
            _ => Some(Err(ListError::RowTooLarge(RowPosition::Line(line)))),
        }
    })
}
