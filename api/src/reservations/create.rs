//! `POST /reservations` and `POST /reservations/ensure`.

use poem::Request;

use super::fields::{Creation, Order};
use crate::auth::Caller;
use crate::idempotency::key::IdempotencyKey;
use crate::idempotency::prefer::Preference;
use crate::idempotency::request::IdempotentRequest;
use crate::idempotency::response::KeyedResponse;
use crate::idempotency::{flow, order};
use crate::problem::Problem;
use crate::query::QueryParameters;
use crate::state::Service;

pub(super) async fn create(
    request: &Request,
    caller: Caller,
    key: IdempotencyKey,
    preference: Preference,
    creation: Creation,
) -> Result<KeyedResponse, Problem> {
    QueryParameters::read(request, &[])?;
    let service = Service::of(request)?;
    let creation = IdempotentRequest::of_creation(caller.principal.account, creation, key.as_str());
    flow::respond(&service, &creation, preference).await
}

pub(super) async fn ensure(
    request: &Request,
    caller: Caller,
    preference: Preference,
    order: Order,
) -> Result<KeyedResponse, Problem> {
    QueryParameters::read(request, &[])?;
    order::respond(&Service::of(request)?, caller.principal.account, order, preference).await
}
