//! Rewrites the `detail` of a problem if the request waits for approval, or for a lookup that
//! confirms it.

use entity::database::StoreError;
use entity::key::{Operation, Record};
use entity::lifecycle::Keys;
use entity::tables::attempt_journal;

use super::keyed::KeyedRequest;
use crate::problem::{Code, Problem};
use crate::state::Service;

/// Which approval a key is known to wait for.
enum WaitReason {
    Approval,
    /// No call has shown the change as pending, so it may need no approval.
    Confirmation,
}

impl WaitReason {
    /// Finds out whether any call has shown the request as pending. Such a creation counts as
    /// pending. For a change it reads the call log, which may lose entries, so the message for
    /// `Confirmation` must also be true of an approval.
    async fn of(keys: &Keys, key: &Record) -> Result<Self, StoreError> {
        let was_pending = key.operation == Operation::Create
            || attempt_journal::has_shown_pending(keys.db(), &key.reference).await?;
        Ok(if was_pending { Self::Approval } else { Self::Confirmation })
    }
}

/// Replaces the problem's `detail` if the request waits for approval. The problem's code is
/// unchanged.
pub(super) async fn mention_approval(
    service: &Service,
    request: &KeyedRequest,
    problem: Problem,
) -> Problem {
    match (problem.code(), request.intent.path_id()) {
        _ if !service.settler.supports_approvals() => problem,
        (Code::OutcomeUnknown | Code::OutcomePending | Code::KeyInProgress, _) => {
            let keys = service.keys.clone();
            let digests = request.digests();
            let reason = service.storage(async move {
                match keys.find_in_either_case(digests).await? {
                    Some(key) if keys.awaits_approval(&key).await? => {
                        WaitReason::of(&keys, &key).await.map(Some)
                    }
                    Some(_) | None => Ok(None),
                }
            });
            match reason.await {
                Ok(Some(WaitReason::Approval)) => problem.detail_is(
                    "The booking system has the request, and it waits for approval there. Send the \
                     same request again to learn the decision; another one could book twice.",
                ),
                Ok(Some(WaitReason::Confirmation)) => problem.detail_is(
                    "The booking system has the change, but no lookup has confirmed it yet. Send \
                     the same request again to learn the result.",
                ),
                Ok(None) | Err(_) => problem,
            }
        }
        (Code::ReservationBusy, Some(id)) => mention_approval_in_busy(service, id, problem).await,
        _ => problem,
    }
}

/// Like [`mention_approval`], for `reservation-busy` about a reservation of the caller.
pub(crate) async fn mention_approval_in_busy(
    service: &Service,
    id: &str,
    busy: Problem,
) -> Problem {
    let keys = service.keys.clone();
    let id = id.to_owned();
    let reason = service.storage(async move {
        let Some(key) = keys.find_awaiting_approval(&id).await? else { return Ok(None) };
        WaitReason::of(&keys, &key).await.map(Some)
    });
    match reason.await {
        Ok(Some(WaitReason::Approval)) => busy.detail_is(
            "This reservation, or another change of it, waits for approval in the booking system. \
             This attempt did nothing.",
        ),
        Ok(Some(WaitReason::Confirmation) | None) | Err(_) => busy,
    }
}
