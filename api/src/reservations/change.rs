//! `PATCH` and `DELETE /reservations/{id}`.

use poem::Request;
use poem::http::header;

use super::fields::Change;
use crate::auth::Caller;
use crate::entity_tag::Condition;
use crate::idempotency::flow;
use crate::idempotency::key::IdempotencyKey;
use crate::idempotency::prefer::Preference;
use crate::idempotency::request::{Action, IdempotentRequest};
use crate::idempotency::response::KeyedResponse;
use crate::problem::Problem;
use crate::query::QueryParameters;
use crate::state::Service;

pub(super) async fn change(
    request: &Request,
    caller: Caller,
    id: &str,
    key: IdempotencyKey,
    change: Change,
) -> Result<KeyedResponse, Problem> {
    QueryParameters::read(request, &[])?;
    let service = Service::of(request)?;
    let action = Action::Change { id: id.to_owned(), change, if_match: Condition::of(request.headers(), &header::IF_MATCH) };
    let change = IdempotentRequest::new(caller.principal.account, action, key.as_str());
    flow::respond(&service, &change, Preference::of(request.headers())).await
}

pub(super) async fn cancel(request: &Request, caller: Caller, id: &str) -> Result<KeyedResponse, Problem> {
    QueryParameters::read(request, &[])?;
    let service = Service::of(request)?;
    let action = Action::Cancel { id: id.to_owned(), if_match: Condition::of(request.headers(), &header::IF_MATCH) };
    // DELETE is idempotent by itself, so the reservation serves as its key.
    let cancellation = IdempotentRequest::new(caller.principal.account, action, id);
    flow::respond(&service, &cancellation, Preference::default()).await
}
