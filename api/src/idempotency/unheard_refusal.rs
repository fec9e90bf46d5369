//! Delivers the refusal of a cancellation that the release job stored after its caller got a 503.
//! One `DELETE` gets that refusal, and the next one asks the booking system again.

use entity::key::{KeyDigest, Operation, StoredResponse};
use entity::tables::reservation::{self, Status};
use jobs::engine::representation;

use super::keyed::KeyedRequest;
use super::response::{KeyedResponse, ResponseContent};
use crate::problem::Problem;
use crate::state::Service;

/// Whether this stored response refuses a cancellation.
pub(super) fn is_refused_cancellation(content: &ResponseContent, request: &KeyedRequest) -> bool {
    request.intent.operation() == Operation::Cancel
        && content.status_and_body().0 == StoredResponse::REFUSED
}

/// Expires the stored refusal if the reservation has changed since, because the booking system may
/// now accept a cancellation. Returns whether it did.
pub(super) async fn end_if_outdated(
    service: &Service,
    request: &KeyedRequest,
) -> Result<bool, Problem> {
    let settler = service.settler.clone();
    let digest = request.digest;
    service.storage(async move { settler.end_outdated_refusal(&digest).await }).await
}

/// Returns the stored refusal and expires it, so that the next `DELETE` asks the booking system
/// again. The cancellation of an order expires it later (`keeps_refusal`). The refusal can be
/// minutes old, so the caller gets 204 instead if a refresh or an operator has cancelled the
/// reservation since.
pub(super) async fn deliver_and_expire(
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
        return Ok(ResponseContent::new(&representation::cancelled(), &service.public_base).into());
    }
    Ok(refusal)
}

/// Expires a stored refusal that its caller is about to get.
pub(super) async fn end(service: &Service, digest: KeyDigest) -> Result<(), Problem> {
    let keys = service.keys.clone();
    service.storage(async move { keys.expire_refused_cancellation(&digest).await }).await
}
