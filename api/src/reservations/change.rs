//! `PATCH /reservations/{id}`.

use poem::Request;

use super::fields::Change;
use crate::auth::Caller;
use crate::entity_tag::IfMatch;
use crate::idempotency::flow;
use crate::idempotency::key::IdempotencyKey;
use crate::idempotency::keyed::KeyedRequest;
use crate::idempotency::prefer::Preference;
use crate::idempotency::response::KeyedResponse;
use crate::problem::Problem;
use crate::query::check_parameters;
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
    check_parameters(request, &[])?;
    let service = Service::of(request)?;
    let change = KeyedRequest::change(caller.principal.account, key.as_str(), id, change, if_match);
    flow::handle_request(&service, &change, preference).await
}
