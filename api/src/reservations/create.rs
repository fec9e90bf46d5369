//! `POST /reservations`.

use entity::tables::reservation::Details;
use poem::Request;

use crate::auth::Caller;
use crate::idempotency::flow;
use crate::idempotency::key::IdempotencyKey;
use crate::idempotency::prefer::Preference;
use crate::idempotency::request::{Action, IdempotentRequest};
use crate::idempotency::response::KeyedResponse;
use crate::problem::Problem;
use crate::query::QueryParameters;
use crate::state::Service;

pub(super) async fn create(
    request: &Request,
    caller: Caller,
    key: IdempotencyKey,
    preference: Preference,
    details: Details,
) -> Result<KeyedResponse, Problem> {
    QueryParameters::read(request, &[])?;
    let service = Service::of(request)?;
    let creation = IdempotentRequest::new(caller.principal.account, Action::Create(details), key.as_str());
    flow::respond(&service, &creation, preference).await
}
