//! Delivers the refusal of a cancellation that the release job stored after its caller got a 503.
//! One `DELETE` gets that refusal, and the next one asks the booking system again.

use entity::key::{KeyDigest, Operation, StoredResponse};
use entity::tables::reservation::{self, Status};
use jobs::engine::representation;

use super::keyed::KeyedRequest;
use super::response::{Content, KeyedResponse};
use crate::problem::Problem;
use crate::state::Service;

/// Whether this stored response refuses a cancellation.
pub(super) fn is_in(content: &Content, request: &KeyedRequest) -> bool {
    request.intent.operation() == Operation::Cancel
        && content.status_and_body().0 == StoredResponse::REFUSED
}

/// Ends the retention of the refusal if the reservation has changed since. Returns whether it has.
pub(super) async fn end_if_outdated(
    service: &Service,
    request: &KeyedRequest,
) -> Result<bool, Problem> {
    let settler = service.settler.clone();
    let digest = request.digest;
    service.storage(async move { settler.end_outdated_refusal(&digest).await }).await
}

/// Returns the refusal, and ends its retention unless the request keeps it. It can be minutes old, so
/// the caller gets 204 instead if a refresh or an operator has cancelled the reservation since.
pub(super) async fn deliver(
    service: &Service,
    request: &KeyedRequest,
    refusal: KeyedResponse,
) -> Result<KeyedResponse, Problem> {
    let Some(id) = request.intent.path_id().map(str::to_owned) else { return Ok(refusal) };
    let db = service.db().clone();
    let current = service.storage(async move { reservation::find_any(&db, &id).await }).await?;
    if !request.keeps_refusal {
        end(service, request.digest).await?;
    }
    if current.is_some_and(|current| current.status == Status::Cancelled) {
        return Ok(Content::new(&representation::cancelled(), &service.public_base).into());
    }
    Ok(refusal)
}

/// Ends the retention of a refusal that its caller is about to get.
pub(super) async fn end(service: &Service, digest: KeyDigest) -> Result<(), Problem> {
    let keys = service.keys.clone();
    service.storage(async move { keys.end_refused_cancellation(&digest).await }).await
}
