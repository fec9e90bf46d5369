//! `GET /reservations/{id}` and `GET /reservations`.

use entity::tables::reservation::{self, Status};
use jobs::engine::representation::{ReservationBody, ReservationListBody};
use poem::Request;
use poem_openapi::types::ParseFromParameter as _;

use super::StatusFilter;
use crate::auth::Caller;
use crate::found::{Found, is_id, unreadable};
use crate::openapi::parameters::QueryValue;
use crate::problem::Problem;
use crate::query::QueryParameters;
use crate::state::Service;

pub(super) async fn get(
    request: &Request,
    caller: &Caller,
    id: &str,
) -> Result<ReservationBody, Problem> {
    QueryParameters::read(request, &[])?;
    let service = Service::of(request)?;
    match Found::find(&service, caller.account(), id).await? {
        Found::Permanent(reservation) => Ok(ReservationBody::from(&*reservation)),
        Found::KeyOnly(record) => {
            ReservationBody::try_from(&*record).map_err(|error| unreadable(&error))
        }
    }
}

pub(super) async fn list(
    request: &Request,
    caller: &Caller,
    status: Option<StatusFilter>,
    client_reference: Option<ClientReference>,
    limit: Option<Limit>,
    cursor: Option<Cursor>,
) -> Result<ReservationListBody, Problem> {
    QueryParameters::read(request, &["status", "client_reference", "limit", "cursor"])?;
    let service = Service::of(request)?;
    let limit = limit.map_or(DEFAULT_LIMIT, |limit| limit.0);
    let filter = reservation::Filter {
        status: status.map(|status| match status {
            StatusFilter::Confirmed => Status::Confirmed,
            StatusFilter::Cancelled => Status::Cancelled,
        }),
        client_reference: client_reference.map(|reference| reference.0),
        before: cursor.map(|cursor| cursor.0),
        // One extra reservation shows whether there is a next page.
        limit: u64::from(limit) + 1,
    };
    let (db, account) = (service.db().clone(), caller.account().to_owned());
    let found =
        service.storage(async move { reservation::list(&db, &account, filter).await }).await?;
    let page = &found[..found.len().min(limit.into())];
    let next_cursor =
        if found.len() > page.len() { page.last().map(|r| r.id.as_str()) } else { None };
    Ok(ReservationListBody::new(page, next_cursor))
}

impl QueryValue for StatusFilter {
    type Schema = Self;

    fn read(text: &str) -> Result<Self, String> {
        Self::parse_from_parameter(text).map_err(|_| "must be `confirmed` or `cancelled`".into())
    }
}

pub(super) struct ClientReference(String);

impl QueryValue for ClientReference {
    type Schema = String;

    fn read(text: &str) -> Result<Self, String> {
        reservation::client_reference(text).map(Self)
    }
}

/// Number of reservations on a page.
pub(super) struct Limit(u8);

const DEFAULT_LIMIT: u8 = 20;

/// For the document.
pub(super) fn default_limit() -> i32 {
    DEFAULT_LIMIT.into()
}

impl QueryValue for Limit {
    type Schema = i32;

    fn read(text: &str) -> Result<Self, String> {
        match text.parse() {
            Ok(limit @ 1..=100) => Ok(Self(limit)),
            _ => Err("must be an integer from 1 to 100".into()),
        }
    }
}

/// The id of the last reservation on the previous page.
pub(super) struct Cursor(String);

impl QueryValue for Cursor {
    type Schema = String;

    fn read(text: &str) -> Result<Self, String> {
        if is_id(text) {
            Ok(Self(text.to_owned()))
        } else {
            Err("must be the `next_cursor` of a page".into())
        }
    }
}
