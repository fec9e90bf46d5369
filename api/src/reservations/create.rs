//! `POST /reservations` and `POST /reservations/ensure`.

use poem::Request;

use super::fields::{Creation, OrderRequest};
use crate::auth::Caller;
use crate::idempotency::flow;
use crate::idempotency::key::IdempotencyKey;
use crate::idempotency::keyed::KeyedRequest;
use crate::idempotency::prefer::Preference;
use crate::idempotency::response::KeyedResponse;
use crate::problem::Problem;
use crate::query::check_parameters;
use crate::state::Service;

pub(super) async fn create(
    request: &Request,
    caller: Caller,
    key: IdempotencyKey,
    preference: Preference,
    creation: Creation,
) -> Result<KeyedResponse, Problem> {
    check_parameters(request, &[])?;
    let service = Service::of(request)?;
    let creation = KeyedRequest::create(caller.principal.account, key.as_str(), creation);
    flow::handle_request(&service, &creation, preference).await
}

pub(super) async fn ensure(
    request: &Request,
    caller: Caller,
    preference: Preference,
    order: OrderRequest,
) -> Result<KeyedResponse, Problem> {
    check_parameters(request, &[])?;
    // `idempotency/order.rs` has what differs from a creation.
    let order = KeyedRequest::order(caller.principal.account, order);
    flow::handle_request(&Service::of(request)?, &order, preference).await
}
