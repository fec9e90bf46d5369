//! `GET /reservations/{id}` and `GET /reservations`.

use chrono::{DateTime, Utc};
use entity::database::ScanQueue;
use entity::key::{KeyState, Record};
use entity::tables::reservation::{self, Cursor, ListSelection, Reservation, Status};
use entity::timestamp::Timestamp;
use jobs::engine::accepted_request::AcceptedRequest;
use jobs::engine::representation::{ReservationBody, ReservationListBody};
use poem::Request;
use poem_openapi::types::ParseFromParameter as _;

use super::StatusFilter;
use crate::auth::Caller;
use crate::found::{FoundReservation, unreadable};
use crate::openapi::parameters::QueryValue;
use crate::problem::Problem;
use crate::query::{check_parameters, invalid};
use crate::state::Service;
use crate::storage::storage_problem;

pub(super) async fn get(
    request: &Request,
    caller: &Caller,
    id: &str,
) -> Result<ReservationBody, Problem> {
    check_parameters(request, &[])?;
    let service = Service::of(request)?;
    match FoundReservation::find(&service, caller.account(), id).await? {
        FoundReservation::Permanent(reservation) => Ok(ReservationBody::from(&*reservation)),
        FoundReservation::KeyOnly(record) => {
            let accepted = read_if_released(&service, &record).await?;
            ReservationBody::of_key(&record, accepted.as_ref()).map_err(|error| unreadable(&error))
        }
    }
}

/// A caller that polls a pending reservation needs no further read.
async fn read_if_released(
    service: &Service,
    key: &Record,
) -> Result<Option<AcceptedRequest>, Problem> {
    if key.key_state() != KeyState::Released {
        return Ok(None);
    }
    let (keys, key) = (service.keys.clone(), key.clone());
    let limit = service.settler.settings().retry_accepted_for;
    service.storage(async move { AcceptedRequest::read(&keys, &key, limit).await }).await
}

pub(super) async fn list(
    request: &Request,
    selection: ListSelection,
    limit: Option<PageLimit>,
) -> Result<ReservationListBody, Problem> {
    check_parameters(request, &LIST_PARAMETERS)?;
    let service = Service::of(request)?;
    let limit = limit.map_or(DEFAULT_LIMIT, |limit| limit.0);
    let (page, next_cursor) = page(&service, ScanQueue::Clients, selection, limit.into()).await?;
    Ok(ReservationListBody::new(&page, next_cursor.as_deref()))
}

pub(crate) const LIST_PARAMETERS: [&str; 7] =
    ["status", "client_reference", "item_code", "starts_from", "starts_before", "limit", "cursor"];

/// Returns a page, and the cursor of the next one.
pub(crate) async fn page(
    service: &Service,
    queue: ScanQueue,
    selection: ListSelection,
    limit: u64,
) -> Result<(Vec<Reservation>, Option<String>), Problem> {
    if !selection.cursor_matches_sort() {
        return Err(invalid("cursor", "belongs to a list with other filters"));
    }
    if selection.starts_from.zip(selection.starts_before).is_some_and(|(from, to)| to < from) {
        return Err(invalid("starts_before", "must not be before `starts_from`"));
    }
    // Not in a task of its own: a list that scans must end when its caller leaves. Each of its
    // batches has a time limit.
    let read = reservation::select_with_queue(service.db(), queue, selection, limit).await;
    let (page, next) = read.map_err(|error| storage_problem(&error))?;
    Ok((page, next.as_ref().map(Cursor::to_string)))
}

impl From<StatusFilter> for Status {
    fn from(status: StatusFilter) -> Self {
        match status {
            StatusFilter::Confirmed => Self::Confirmed,
            StatusFilter::Cancelled => Self::Cancelled,
        }
    }
}

impl QueryValue for StatusFilter {
    type Schema = Self;

    fn read(text: &str) -> Result<Self, String> {
        Self::parse_from_parameter(text).map_err(|_| "must be `confirmed` or `cancelled`".into())
    }
}

pub(crate) struct ClientReference(pub(crate) String);

impl QueryValue for ClientReference {
    type Schema = String;

    fn read(text: &str) -> Result<Self, String> {
        reservation::client_reference(text).map(Self)
    }
}

pub(crate) struct ItemCode(pub(crate) String);

impl QueryValue for ItemCode {
    type Schema = String;

    fn read(text: &str) -> Result<Self, String> {
        if (1..=64).contains(&text.chars().count()) && !text.contains('\0') {
            Ok(Self(text.to_owned()))
        } else {
            Err("must be a string of 1 to 64 characters, without U+0000".into())
        }
    }
}

impl QueryValue for Timestamp {
    type Schema = DateTime<Utc>;

    fn read(text: &str) -> Result<Self, String> {
        crate::query::parse_timestamp(text).map_err(|_| {
            "must be an RFC 3339 date-time with offset, such as 2031-05-01T00:00:00+09:00".into()
        })
    }
}

/// Number of reservations on a page.
pub(super) struct PageLimit(u8);

const DEFAULT_LIMIT: u8 = 20;

/// For the document.
pub(super) fn default_limit() -> i32 {
    DEFAULT_LIMIT.into()
}

impl QueryValue for PageLimit {
    type Schema = i32;

    fn read(text: &str) -> Result<Self, String> {
        match text.parse() {
            Ok(limit @ 1..=100) => Ok(Self(limit)),
            _ => Err("must be an integer from 1 to 100".into()),
        }
    }
}

impl QueryValue for Cursor {
    type Schema = String;

    fn read(text: &str) -> Result<Self, String> {
        // A loop that writes the last page's null as an empty text would otherwise never end.
        if text.is_empty() {
            return Err(
                "is empty; omit it for the first page, and stop when `next_cursor` is null".into(),
            );
        }
        Ok(text.parse()?)
    }
}
