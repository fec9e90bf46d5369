//! Splits a text into rows and cells, and finds its header.

use csv::{ReaderBuilder, Trim};

use super::cells::{extract_references, unquoted};
use super::columns::{has_booking_id_column, has_reference_column};
use super::table::{CellForm, Row, Table};
use super::{ExportFormat, ListError, RowPosition};
use crate::operator::bookings::reference;

/// The space stands for any run of white space, and comes last.
const DELIMITERS: [u8; 5] = *b",;\t| ";
/// A title or `sep=;` may appear above the names of the columns.
const TITLE_ROWS: usize = 20;

/// The number of its first line, and its cells.
type Line = (u64, Vec<String>);

pub(super) fn read(text: &str, format: &ExportFormat, form: CellForm) -> Result<Table, ListError> {
    let trim = match form {
        CellForm::Plain => Trim::All,
        CellForm::AsWritten => Trim::None,
    };
    let SplitText { delimiter, names, mut lines } = parse_with_header(text, format, trim)
        .or_else(|| parse_without_header(text, format, trim))
        .or_else(|| guess_header(text))
        .ok_or(ListError::Columns)?;
    // A report repeats its header on each page.
    lines.retain(|(_, cells)| Some(cells) != names.as_ref());
    // An unclosed quotation mark hides the rows up to the next mark, or to the end.
    let hides_a_row = |(_, cells): &&Line| {
        let later_lines = cells.iter().flat_map(|cell| cell.split('\n').skip(1));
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
        names,
        rows: lines
            .into_iter()
            .map(|(line, cells)| (RowPosition::Line(line), Row::Line(cells)))
            .collect(),
        is_split_at_spaces: delimiter == b' ',
    })
}

struct SplitText {
    delimiter: u8,
    names: Option<Vec<String>>,
    lines: Vec<Line>,
}

fn parse_with_header(text: &str, format: &ExportFormat, trim: Trim) -> Option<SplitText> {
    DELIMITERS.into_iter().find_map(|delimiter| {
        let is_header = |(_, cells): &Line| {
            has_reference_column(cells, format) && has_booking_id_column(cells, format)
        };
        let (header, names) = split(text, delimiter, trim).take(TITLE_ROWS).find(is_header)?;
        let lines =
            split(text, delimiter, trim).filter(|line| line.0 > header || has_reference(line));
        Some(SplitText { delimiter, names: Some(names), lines: lines.collect() })
    })
}

/// Lines that begin with a reference. Those above the first one must be titles, or bookings of
/// other sales channels, whose ids have digits.
fn parse_without_header(text: &str, format: &ExportFormat, trim: Trim) -> Option<SplitText> {
    DELIMITERS.into_iter().find_map(|delimiter| {
        let lines: Vec<_> = split(text, delimiter, trim)
            .skip_while(|line| count_filled_cells(line) < 2 && !has_reference(line))
            .collect();
        let first = lines
            .iter()
            .position(|(_, cells)| cells.len() > 1 && reference(unquoted(&cells[0])).is_some())?;
        let is_booking = |(_, cells): &Line| {
            !has_reference_column(cells, format)
                && cells.get(1).is_some_and(|id| id.contains(|c: char| c.is_ascii_digit()))
        };
        lines[..first].iter().all(is_booking).then_some(SplitText { delimiter, names: None, lines })
    })
}

/// The widest line above the first reference, so that the error can show the names that there are.
fn guess_header(text: &str) -> Option<SplitText> {
    let above = |delimiter| {
        split(text, delimiter, Trim::All)
            .take(TITLE_ROWS)
            .take_while(|line| !has_reference(line))
            .map(move |line| (delimiter, line))
    };
    let lines = DELIMITERS.into_iter().filter(|delimiter| *delimiter != b' ').flat_map(above);
    let (delimiter, (_, names)) = lines
        .filter(|(_, line)| count_filled_cells(line) > 1)
        .min_by_key(|(_, line)| std::cmp::Reverse(count_filled_cells(line)))?;
    Some(SplitText { delimiter, names: Some(names), lines: Vec::new() })
}

fn has_reference((_, cells): &Line) -> bool {
    cells.iter().any(|cell| !extract_references(cell).is_empty())
}

/// The number of cells that are not empty.
fn count_filled_cells((_, cells): &Line) -> usize {
    cells.iter().filter(|cell| !cell.trim().is_empty()).count()
}

/// The lines that are not empty.
fn split(text: &str, delimiter: u8, trim: Trim) -> impl Iterator<Item = Line> {
    let lines: Box<dyn Iterator<Item = Line>> = if delimiter == b' ' {
        Box::new(
            (1..).zip(text.lines().map(|line| line.split_whitespace().map(Into::into).collect())),
        )
    } else {
        let reader = ReaderBuilder::new()
            .has_headers(false)
            .flexible(true)
            .delimiter(delimiter)
            .trim(trim)
            .from_reader(text.as_bytes());
        // A text in memory that is UTF-8 has no errors.
        Box::new(reader.into_records().filter_map(Result::ok).map(move |record| {
            // The reader's position points before any blank lines above the record, so add those.
            let (line, byte) = record
                .position()
                .map_or((0, 0), |at| (at.line(), usize::try_from(at.byte()).unwrap_or(usize::MAX)));
            let ends = text
                .as_bytes()
                .iter()
                .skip(byte)
                .take_while(|byte| matches!(byte, b'\r' | b'\n'))
                .filter(|byte| **byte == b'\n');
            (line + ends.count() as u64, record.iter().map(Into::into).collect())
        }))
    };
    lines.filter(|line| count_filled_cells(line) > 0)
}
