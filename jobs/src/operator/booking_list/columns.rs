//! Knows the columns by their names, and reads a row by them.

use std::collections::{BTreeMap, HashSet};

use super::cells::{
    contains_reference_prefix, is_float_formatted, is_real_id, normalize_name, unquoted,
};
use super::objections::{Objection, SharedObjections};
use super::table::{Row, Table};
use super::{Export, ExportError, ExportFormat, ReferenceForms, RowError};
use crate::operator::bookings::{ListedBooking, ListedStatus};

// All names and words are in `normalize_name` letters. Of several names, the best comes first. OCTO
// has `resellerReference` and `id`.
const REFERENCE_HEADERS: [&str; 3] = ["resellerreference", "reference", "参照番号"];
const BOOKING_ID_HEADERS: [&str; 6] =
    ["bookingid", "bookingno", "bookingnumber", "予約番号", "予約id", "id"];
const QUANTITY_HEADERS: [&str; 3] = ["quantity", "qty", "数量"];

/// These columns name a person, who may be called anything.
const GUEST_HEADERS: [&str; 21] = [
    "name",
    "guest",
    "guestname",
    "customer",
    "customername",
    "contact",
    "contactname",
    "reservedby",
    "fullname",
    "firstname",
    "lastname",
    "surname",
    "gast",
    "kunde",
    "氏名",
    "名前",
    "お名前",
    "予約者",
    "予約者名",
    "宿泊者名",
    "顧客名",
];

const STATUS_HEADERS: [&str; 4] = ["status", "bookingstatus", "reservationstatus", "state"];
const CANCELLED_FLAG_HEADERS: [&str; 6] =
    ["cancelled", "canceled", "iscancelled", "iscanceled", "cancelledat", "canceledat"];
const ACTIVE_FLAG_HEADERS: [&str; 8] =
    ["confirmed", "isconfirmed", "booked", "isbooked", "active", "isactive", "success", "valid"];
/// Parts of the name of a column that may be a status.
const STATUS_HEADER_HINTS: [&str; 12] = [
    "status",
    "state",
    "result",
    "outcome",
    "zustand",
    "statut",
    "estado",
    "stato",
    "ステータス",
    "状態",
    "状況",
    "結果",
];
/// Parts of the name of a column that may speak against a booking.
const CANCELLED_HEADER_HINTS: [&str; 12] = [
    "cancel",
    "deleted",
    "refunded",
    "voided",
    "rejected",
    "failed",
    "storn",
    "annul",
    "キャンセル",
    "取消",
    // `取り消し` alone would also match `取り消し期限`, a deadline that active bookings have.
    "取り消し日",
    "削除フラグ",
];
/// A column with one of these words may be a status, whatever its name. Only a whole cell counts,
/// because `キャンセル不可` is a rate.
const STATUS_WORDS: [&str; 23] = [
    "confirmed",
    "cancelled",
    "canceled",
    "failed",
    "rejected",
    "declined",
    "expired",
    "pending",
    "onhold",
    "refunded",
    "void",
    "storniert",
    "確定",
    "キャンセル",
    "キャンセル済",
    "キャンセル済み",
    "取消",
    "取消済",
    "取消済み",
    "取り消し",
    "取り消し済",
    "取り消し済み",
    "仮予約",
];

/// The status of a booking that is active. Any other may mean, in any language, that it does not.
const ACTIVE_STATUSES: [&str; 10] = [
    "confirmed",
    "booked",
    "active",
    "ok",
    "paid",
    "completed",
    "redeemed",
    "noshow",
    "upgraded",
    "rebooked",
];
/// How databases and spreadsheets write "no" and "yes".
const NO: [&str; 6] = ["false", "f", "no", "n", "0", "null"];
const YES: [&str; 5] = ["true", "t", "yes", "y", "1"];

/// How a column speaks about a booking. A column that only may be a status never shows a
/// cancellation: it may be about the payment.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum ColumnKind {
    Status,
    Cancelled,
    Affirmed,
    MaybeStatus,
    MaybeCancelled,
}

/// What a row says.
pub(super) enum ParsedRow<'a> {
    Ours {
        booking: ListedBooking,
        standing: ListedStatus<'a>,
        /// Empty if the list has no such column.
        quantity: &'a str,
    },
    /// A booking of another sales channel.
    Other { reference: String, booking_id: String },
}

/// Where the columns are that count.
pub(super) struct ColumnLayout {
    names: Vec<String>,
    reference: usize,
    /// All columns of that name.
    booking_id: Vec<usize>,
    quantity: Option<usize>,
    statuses: BTreeMap<usize, ColumnKind>,
    objections: SharedObjections,
    /// Some row has a status, so a row without one says nothing.
    is_filled: bool,
    confirmed: Vec<String>,
}

/// The indexes of the columns that have the `given` name, or else the best of the `usual` ones.
pub(super) fn column_indexes(
    names: impl IntoIterator<Item: AsRef<str>>,
    given: Option<&str>,
    usual: &[&str],
) -> Vec<usize> {
    let names: Vec<_> = names.into_iter().map(|name| normalize_name(name.as_ref())).collect();
    let called = |wanted: &str| {
        (0..names.len()).filter(|at| !wanted.is_empty() && names[*at] == wanted).collect::<Vec<_>>()
    };
    match given {
        Some(name) => called(&normalize_name(name)),
        None => usual
            .iter()
            .map(|name| called(name))
            .find(|places| !places.is_empty())
            .unwrap_or_default(),
    }
}

pub(super) fn has_reference_column(
    names: impl IntoIterator<Item: AsRef<str>>,
    format: &ExportFormat,
) -> bool {
    !column_indexes(names, format.list.reference_column.as_deref(), &REFERENCE_HEADERS).is_empty()
}

pub(super) fn has_booking_id_column(
    names: impl IntoIterator<Item: AsRef<str>>,
    format: &ExportFormat,
) -> bool {
    !column_indexes(names, format.list.booking_id_column.as_deref(), &BOOKING_ID_HEADERS).is_empty()
}

fn is_status_word(text: &str) -> bool {
    let word = normalize_name(text);
    STATUS_WORDS.contains(&&*word) || word.starts_with("cancelled") || word.starts_with("canceled")
}

/// Whether this `field` of a nested `object` names a person. `status.name` does not.
pub(super) fn is_guest_field(object: &str, field: &str) -> bool {
    let [object, field] = [object, field].map(normalize_name);
    GUEST_HEADERS.contains(&&*field) && (field != "name" || GUEST_HEADERS.contains(&&*object))
}

/// Whether the text is a status of a booking that may not be active.
pub(super) fn is_unconfirmed_status(text: &str) -> bool {
    is_status_word(text) && !ACTIVE_STATUSES.contains(&&*normalize_name(text))
}

impl ColumnLayout {
    pub(super) fn find(table: &Table, format: &ExportFormat) -> Result<Self, ExportError> {
        let header = table.names.as_deref().unwrap_or_default();
        // Without a header, the reference comes first and the booking id second.
        let required = |given: Option<&str>,
                        usual: &[&str],
                        (unnamed, wanted): (usize, &str),
                        option| match column_indexes(header, given, usual) {
            _ if table.names.is_none() && given.is_none() => Ok(vec![unnamed]),
            places if places.is_empty() => {
                let found = table.names.as_ref().map_or_else(
                    || "no header".into(),
                    |names| names.join(", ").chars().take(300).collect(),
                );
                Err(ExportError::NoColumn { wanted: given.unwrap_or(wanted).into(), option, found })
            }
            places => Ok(places),
        };
        let reference = required(
            format.list.reference_column.as_deref(),
            &REFERENCE_HEADERS,
            (0, "reference"),
            "--reference-column",
        )?[0];
        let booking_id = required(
            format.list.booking_id_column.as_deref(),
            &BOOKING_ID_HEADERS,
            (1, "booking_id"),
            "--booking-id-column",
        )?;
        let width = table.rows.first().and_then(|(_, row)| row.width()).unwrap_or(0);
        let names = table
            .names
            .clone()
            .unwrap_or_else(|| (1..=width).map(|number| number.to_string()).collect());
        let named = match format
            .status_column
            .as_deref()
            .map(|name| (name, column_indexes(&names, Some(name), &[])))
        {
            None => None,
            Some((name, places)) if name == "none" || !places.is_empty() => Some(places),
            Some((name, _)) => Some(required(Some(name), &[], (0, ""), "--status-column")?),
        };
        let mut filled = HashSet::new();
        let mut with_status_word = HashSet::new();
        table.for_each_cell(|at, cell| {
            filled.extend((!unquoted(cell).is_empty()).then_some(at));
            with_status_word.extend(is_status_word(cell).then_some(at));
        });
        let has_status_word = |at: usize| with_status_word.contains(&at);
        let kind = |at: usize| match &*normalize_name(&names[at]) {
            _ if at == reference || booking_id.contains(&at) => None,
            name if CANCELLED_FLAG_HEADERS.contains(&name) => Some(ColumnKind::Cancelled),
            _ if let Some(named) = &named => named.contains(&at).then_some(ColumnKind::Status),
            name if STATUS_HEADERS.contains(&name) => Some(ColumnKind::Status),
            name if ACTIVE_FLAG_HEADERS.contains(&name) => Some(ColumnKind::Affirmed),
            name if GUEST_HEADERS.contains(&name) => None,
            "cancellable" | "cancelable" | "iscancellable" | "cancancel" => None,
            name if CANCELLED_HEADER_HINTS.iter().any(|part| name.contains(part)) => {
                Some(ColumnKind::MaybeCancelled)
            }
            name if STATUS_HEADER_HINTS.iter().any(|part| name.contains(part)) => {
                Some(ColumnKind::MaybeStatus)
            }
            _ => (table.names.is_none() || has_status_word(at)).then_some(ColumnKind::MaybeStatus),
        };
        let statuses: BTreeMap<_, _> =
            (0..names.len()).filter_map(|at| Some((at, kind(at)?))).collect();
        let is_filled =
            statuses.iter().any(|(at, kind)| *kind == ColumnKind::Status && filled.contains(at));
        let quantity = column_indexes(header, None, &QUANTITY_HEADERS).first().copied();
        let layout = Self {
            names,
            reference,
            booking_id,
            quantity,
            statuses,
            objections: SharedObjections::default(),
            is_filled,
            confirmed: format.list.confirmed_words(),
        };
        let objections = SharedObjections::find(table, |at, cell| layout.objection(at, cell));
        Ok(Self { objections, ..layout })
    }

    /// An export without rows, which names the columns.
    pub(super) fn empty_export(&self) -> Export {
        Export {
            reference_column: self.names[self.reference].clone(),
            booking_id_column: self.names[self.booking_id[0]].clone(),
            status_columns: self.statuses.keys().map(|at| self.names[*at].clone()).collect(),
            ..Export::default()
        }
    }

    pub(super) fn parse_row<'a>(
        &self,
        row: &'a Row,
        forms: &ReferenceForms,
    ) -> Result<ParsedRow<'a>, RowError> {
        // A comma or a line break in a name has moved the other cells.
        if let Some(found) = row.width()
            && found != self.names.len()
        {
            return Err(RowError::Fields { found, expected: self.names.len() });
        }
        let cell = |at: usize| unquoted(row.cell(at, &self.names[at]));
        let named = cell(self.reference);
        let booking_id = cell(self.booking_id[0]).to_owned();
        let mut references = forms.extract_references(named);
        match references
            .pop()
            .or_else(|| forms.looks_like_hashed_reference(named).then(|| named.to_owned()))
        {
            None if contains_reference_prefix(named) => Err(RowError::BrokenReference),
            None => Ok(ParsedRow::Other { reference: named.into(), booking_id }),
            Some(_) if !references.is_empty() => Err(RowError::SeveralReferences),
            Some(_) if is_float_formatted(&booking_id) => Err(RowError::Rounded(booking_id)),
            Some(_)
                if !is_real_id(&booking_id)
                    || self.booking_id.iter().any(|at| cell(*at) != booking_id) =>
            {
                Err(RowError::NoBookingId)
            }
            Some(reference) => Ok(ParsedRow::Ours {
                booking: ListedBooking { reference, booking_id },
                standing: self.row_status(row),
                quantity: self.quantity.map_or("", cell),
            }),
        }
    }

    fn row_status<'a>(&self, row: &'a Row) -> ListedStatus<'a> {
        match self.objections.strongest(row, &self.names, |at, cell| self.objection(at, cell)) {
            None => ListedStatus::Confirmed,
            Some(Objection::Cancelled(_)) => ListedStatus::Cancelled,
            Some(Objection::Doubt(at)) => self.cell_status(at, row.cell(at, &self.names[at])),
        }
    }

    fn objection(&self, at: usize, cell: &str) -> Option<Objection> {
        match self.cell_status(at, cell) {
            ListedStatus::Confirmed => None,
            ListedStatus::Cancelled => Some(Objection::Cancelled(at)),
            ListedStatus::Unclear(_) => Some(Objection::Doubt(at)),
        }
    }

    fn cell_status<'a>(&self, at: usize, cell: &'a str) -> ListedStatus<'a> {
        let kind = self.statuses.get(&at);
        kind.map_or(ListedStatus::Confirmed, |kind| self.read_status(*kind, unquoted(cell)))
    }

    fn read_status<'a>(&self, kind: ColumnKind, cell: &'a str) -> ListedStatus<'a> {
        let word = &*normalize_name(cell);
        // A mark such as ✓ has no letters, so it is compared as it is.
        let is_named = self
            .confirmed
            .iter()
            .any(|named| named == cell || (!word.is_empty() && normalize_name(named) == word));
        match kind {
            ColumnKind::Status if matches!(word, "cancelled" | "canceled") => {
                ListedStatus::Cancelled
            }
            ColumnKind::Status if cell.is_empty() && self.is_filled => {
                ListedStatus::Unclear("(empty)")
            }
            ColumnKind::Cancelled if YES.contains(&word) => ListedStatus::Cancelled,
            ColumnKind::Status | ColumnKind::MaybeStatus
                if cell.is_empty() || ACTIVE_STATUSES.contains(&word) || is_named =>
            {
                ListedStatus::Confirmed
            }
            ColumnKind::Cancelled | ColumnKind::MaybeCancelled
                if cell.is_empty() || NO.contains(&word) =>
            {
                ListedStatus::Confirmed
            }
            ColumnKind::Affirmed if YES.contains(&word) || is_named => ListedStatus::Confirmed,
            _ => ListedStatus::Unclear(cell),
        }
    }
}
