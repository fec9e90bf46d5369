//! `PATCH` and `DELETE /reservations/{id}`.

use poem::Request;

use super::fields::Change;
use crate::auth::Caller;
use crate::idempotency::flow;
use crate::idempotency::key::IdempotencyKey;
use crate::idempotency::precondition::IfMatch;
use crate::idempotency::prefer::Preference;
use crate::idempotency::request::{Action, IdempotentRequest};
use crate::idempotency::response::KeyedResponse;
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
    let action = Action::Change { id, change, if_match };
    let change = IdempotentRequest::new(caller.principal.account, action, key.as_str());
    flow::respond(&service, &change, preference).await
}

pub(super) async fn cancel(
    request: &Request,
    caller: Caller,
    id: &str,
    if_match: IfMatch,
) -> Result<KeyedResponse, Problem> {
    QueryParameters::read(request, &[])?;
    let service = Service::of(request)?;
    let action = Action::Cancel { id: id.to_owned(), if_match };
    // DELETE is idempotent by itself, so the reservation serves as its key.
    let cancellation = IdempotentRequest::new(caller.principal.account, action, id);
    flow::respond(&service, &cancellation, Preference::default()).await
}
