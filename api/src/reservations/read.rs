//! `GET /reservations/{id}` and `GET /reservations`.

use entity::tables::reservation::{self, Status};
use jobs::engine::representation::{self, Representation};
use poem::http::{StatusCode, header};
use poem::{Request, Response};

use crate::auth::Caller;
use crate::entity_tag::Condition;
use crate::found::{Found, is_id, unreadable};
use crate::problem::Problem;
use crate::query::{QueryParameters, invalid};
use crate::state::Service;

/// Reservations on a page, unless the caller sends `limit`.
pub(super) fn default_limit() -> i32 {
    20
}

pub(super) async fn get(request: &Request, caller: &Caller, id: &str) -> Result<Response, Problem> {
    QueryParameters::read(request, &[])?;
    let service = Service::of(request)?;
    let representation = match Found::find(&service, caller.account(), id).await? {
        Found::Permanent(reservation) => representation::represent(&reservation),
        Found::KeyOnly(record) => representation::represent_unsettled(&record).map_err(|e| unreadable(&e))?,
    };
    Ok(unless_known(request, representation))
}

/// Responds with the body, or with 304 if the caller already has these bytes.
fn unless_known(request: &Request, Representation { body, etag }: Representation) -> Response {
    let response = Response::builder().header(header::ETAG, &etag).header(header::CACHE_CONTROL, "private, no-cache");
    // A malformed `If-None-Match` is ignored: the worst that can happen is an unnecessary body.
    let known = Condition::of(request.headers(), &header::IF_NONE_MATCH).ok().flatten().is_some_and(|c| c.matches_weak(&etag));
    if known { response.status(StatusCode::NOT_MODIFIED).finish() } else { response.content_type(representation::JSON).body(body) }
}

pub(super) async fn list(request: &Request, caller: &Caller) -> Result<Response, Problem> {
    let query = QueryParameters::read(request, &["status", "client_reference", "limit", "cursor"])?;
    let service = Service::of(request)?;
    let status = query
        .get("status")
        .map(|s| s.parse::<Status>().map_err(|_| invalid("status", "must be `confirmed` or `cancelled`")))
        .transpose()?;
    let client_reference = query
        .get("client_reference")
        .map(|text| reservation::client_reference(text).map_err(|rule| invalid("client_reference", &rule)))
        .transpose()?;
    let limit = match query.get("limit").map(str::parse) {
        None => default_limit(),
        Some(Ok(limit @ 1..=100)) => limit,
        Some(_) => return Err(invalid("limit", "must be an integer from 1 to 100")),
    };
    let before = query.get("cursor").map(str::to_owned);
    if before.as_deref().is_some_and(|id| !is_id(id)) {
        return Err(invalid("cursor", "must be the `next_cursor` of a page"));
    }
    let (db, account) = (service.db().clone(), caller.account().to_owned());
    // One extra reservation shows whether there is a next page.
    let limit = limit.unsigned_abs();
    let filter = reservation::Filter { status, client_reference, before, limit: u64::from(limit) + 1 };
    let found = service.storage(async move { reservation::list(&db, &account, filter).await }).await?;
    let page = &found[..found.len().min(limit as usize)];
    let next_cursor = if found.len() > page.len() { page.last().map(|r| r.id.as_str()) } else { None };
    Ok(unless_known(request, representation::page(page, next_cursor)))
}
