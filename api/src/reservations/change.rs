//! `PATCH` and `DELETE /reservations/{id}`, and `POST /reservations/cancel`.

use entity::lifecycle::OrderId;
use poem::Request;

use super::fields::{Change, OrderNumber};
use crate::auth::Caller;
use crate::entity_tag::IfMatch;
use crate::idempotency::key::IdempotencyKey;
use crate::idempotency::keyed::KeyedRequest;
use crate::idempotency::prefer::Preference;
use crate::idempotency::response::KeyedResponse;
use crate::idempotency::{self, flow};
use crate::problem::Problem;
use crate::query::QueryParameters;
use crate::state::Service;

pub(super) async fn change(
    request: &Request,
    caller: Caller,
    id: String,
    key: IdempotencyKey,
    if_match: IfMatch,
    preference: Preference,
    change: Change,
) -> Result<KeyedResponse, Problem> {
    QueryParameters::read(request, &[])?;
    let service = Service::of(request)?;
    let change = KeyedRequest::change(caller.principal.account, key.as_str(), id, change, if_match);
    flow::answer(&service, &change, preference).await
}

pub(super) async fn cancel(
    request: &Request,
    caller: Caller,
    id: &str,
    if_match: IfMatch,
) -> Result<KeyedResponse, Problem> {
    QueryParameters::read(request, &[])?;
    let service = Service::of(request)?;
    let cancellation = KeyedRequest::cancel(caller.principal.account, id.to_owned(), if_match);
    flow::answer(&service, &cancellation, Preference::default()).await
}

pub(super) async fn cancel_order(
    request: &Request,
    caller: Caller,
    OrderNumber(number): OrderNumber,
) -> Result<KeyedResponse, Problem> {
    QueryParameters::read(request, &[])?;
    let order = OrderId { account: caller.principal.account, number };
    idempotency::cancel_order::answer(&Service::of(request)?, order).await
}
