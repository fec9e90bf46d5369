//! Why a list, or one of its rows, cannot be read.

use std::fmt;

use super::table::{MAX_CELLS, MAX_LINE_BYTES};
use crate::operator::{Cause, CauseCode};
use crate::process::text_file::DecodeError;

#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum ListError {
    #[error("the list is empty")]
    Empty,
    #[error("this is {0}; save the list as CSV")]
    NoText(&'static str),
    #[error("{0}; say with --encoding what the list is, such as windows-1252 or shift_jis")]
    Encoding(#[from] DecodeError),
    #[error(
        "the list contains NUL characters; if it is UTF-16 without a byte order mark, add \
         --encoding utf-16le"
    )]
    Nul,
    #[error("the list begins like JSON, but is not: {0}")]
    Json(String),
    #[error(
        "no line names the columns `reference` and `booking_id`, and none begins with a reference; \
         see --reference-column"
    )]
    Columns,
    #[error(
        "a quotation mark after line {line} is never closed, or a note of several lines there \
         contains a reference; close the quotation mark, or put that note on one line, in a text \
         editor"
    )]
    Quote { line: u64 },
    #[error(
        "none of the {0} bookings in the list has a reference of this service (a UUID of version \
         7); see --reference-column"
    )]
    NothingOfOurs(usize),
    #[error(
        "{0} has more than {MAX_CELLS} fields, or more than {mib} MiB of CSV; look there for missing \
         line breaks, or for a quotation mark that is never closed",
        mib = MAX_LINE_BYTES >> 20
    )]
    RowTooLarge(RowPosition),
    #[error(
        "the list has more than {0} rows or columns; export a shorter period, or give it to \
         `reservation-ctl keys settle --bookings`"
    )]
    TooManyRows(usize),
}

impl From<serde_json::Error> for ListError {
    fn from(error: serde_json::Error) -> Self {
        Self::Json(error.to_string())
    }
}

/// Why [`examine`](super::examine) cannot use a list.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum ExportError {
    #[error(transparent)]
    List(#[from] ListError),
    #[error(
        "no column is called `{wanted}`; the list has {found}; name the right one with {option}"
    )]
    NoColumn { wanted: String, option: &'static str, found: String },
    #[error(
        "the list is not complete: it is one page of several ({0}); export all pages as one list"
    )]
    Page(String),
}

impl From<&ExportError> for Cause {
    fn from(error: &ExportError) -> Self {
        let text = error.to_string();
        match error {
            ExportError::NoColumn { option: "--reference-column", found, .. } => {
                Self::with_value(CauseCode::NoReferenceColumn, found, text)
            }
            ExportError::NoColumn { option: "--booking-id-column", found, .. } => {
                Self::with_value(CauseCode::NoBookingIdColumn, found, text)
            }
            ExportError::NoColumn { found, .. } => {
                Self::with_value(CauseCode::NoStatusColumn, found, text)
            }
            ExportError::Page(sign) => Self::with_value(CauseCode::ListIsAPage, sign, text),
            ExportError::List(error) => match error {
                ListError::Empty => Self::new(CauseCode::ListEmpty, text),
                ListError::NoText(_) => Self::new(CauseCode::ListNotText, text),
                ListError::Encoding(DecodeError { line, .. }) => {
                    Self::with_value(CauseCode::ListEncoding, line, text)
                }
                ListError::Nul => Self::new(CauseCode::ListHasNul, text),
                ListError::Json(why) => Self::with_value(CauseCode::ListNotJson, why, text),
                ListError::Quote { line } => {
                    Self::with_value(CauseCode::QuoteNotClosed, line, text)
                }
                ListError::NothingOfOurs(_) => Self::new(CauseCode::NothingOfOurs, text),
                ListError::Columns => Self::new(CauseCode::NoColumns, text),
                ListError::RowTooLarge(_) | ListError::TooManyRows(_) => {
                    Self::new(CauseCode::Other, text)
                }
            },
        }
    }
}

/// Where a row is. Both count from 1.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RowPosition {
    Line(u64),
    /// Among the bookings of a JSON list.
    Object(u64),
}

impl fmt::Display for RowPosition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Line(number) => write!(f, "line {number}"),
            Self::Object(number) => write!(f, "object {number}"),
        }
    }
}

/// Why a row cannot be read.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum RowError {
    #[error("it has {found} fields instead of {expected}")]
    Fields { found: usize, expected: usize },
    #[error("it has no readable booking id")]
    NoBookingId,
    #[error("a program has rounded the booking id {0}; export the ids as text")]
    Rounded(String),
    #[error("it has several references in one place")]
    SeveralReferences,
    #[error("its reference is cut or broken")]
    BrokenReference,
}

impl From<&RowError> for Cause {
    fn from(flaw: &RowError) -> Self {
        let text = flaw.to_string();
        match flaw {
            RowError::Fields { found, .. } => Self::with_value(CauseCode::RowFields, found, text),
            RowError::NoBookingId => Self::new(CauseCode::RowWithoutBookingId, text),
            RowError::Rounded(booking_id) => {
                Self::with_value(CauseCode::RowIdRounded, booking_id, text)
            }
            RowError::SeveralReferences => Self::new(CauseCode::RowSeveralReferences, text),
            RowError::BrokenReference => Self::new(CauseCode::RowBrokenReference, text),
        }
    }
}
