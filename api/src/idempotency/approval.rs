//! Handles a `DELETE` whose reservation has a booking or a change that waits for approval
//! (`docs/api/approvals.md`).

use std::sync::Arc;

use entity::database::StoreError;
use entity::tables::withdrawal;
use jobs::engine::cancel::{CancellationOutcome, WithdrawnBy};
use jobs::engine::representation;

use super::flow;
use super::keyed::KeyedRequest;
use super::prefer::Preference;
use super::problems::{cancellation_refused, outcome_pending_retry_soon};
use super::response::{KeyedResponse, ResponseContent};
use crate::problem::{Code, Problem};
use crate::state::Service;

/// Answers a `DELETE`. If its reservation is busy because it waits for approval, it is withdrawn.
pub(crate) async fn cancel_or_withdraw(
    service: &Arc<Service>,
    request: &KeyedRequest,
) -> Result<KeyedResponse, Problem> {
    let answer = flow::handle_request(service, request, Preference::default()).await;
    // These two problems arise only for the caller's own reservation, so the reads below need no
    // check of the account.
    let (problem, id) = match (answer, request.intent.path_id()) {
        (Err(problem), Some(id))
            if service.settler.supports_approvals()
                && matches!(problem.code(), Code::ReservationBusy | Code::VersionStale) =>
        {
            (problem, id)
        }
        (answer, _) => return answer,
    };
    let keys = service.keys.clone();
    let owned = id.to_owned();
    let read = async move {
        Ok((keys.find_awaiting_approval(&owned).await?, withdrawal::find(keys.db(), &owned).await?))
    };
    let key = match service.storage(read).await? {
        (Some(key), _) if problem.code() == Code::ReservationBusy => key,
        // Respond "pending": an earlier withdrawal is stored and will be carried out, so "nothing
        // was done" would be untrue.
        (_, Some(_)) => return Err(outcome_pending_retry_soon()),
        (_, None) => return Err(problem),
    };
    if !request.skips_rate_limit {
        service.admit(&request.account, request.digest)?;
    }
    let settler = service.settler.clone();
    match spawn_with_timeout(service, async move {
        settler.withdraw_and_cancel(&key, WithdrawnBy::Client).await
    })
    .await
    {
        Some(CancellationOutcome::Done) => {
            Ok(ResponseContent::new(&representation::cancelled(), &service.public_base).into())
        }
        Some(CancellationOutcome::Refused(refusal)) => {
            Err(cancellation_refused(service, id, refusal))
        }
        Some(CancellationOutcome::Busy) => Err(problem),
        Some(CancellationOutcome::NotSent(_) | CancellationOutcome::Pending) | None => {
            Err(outcome_pending_retry_soon())
        }
    }
}

/// Runs `work` in its own task, and waits for at most `ANSWER_WITHIN`. Returns `None` after a
/// timeout or an error. The task or the release job then finishes the work.
pub(super) async fn spawn_with_timeout<T: Send + 'static>(
    service: &Service,
    work: impl Future<Output = Result<T, StoreError>> + Send + 'static,
) -> Option<T> {
    let work = service.settler.tasks().spawn(work);
    let ended = tokio::time::timeout(service.answer_within, work).await.ok()?.ok()?;
    ended.inspect_err(|error| tracing::warn!(%error, "cannot withdraw a booking")).ok()
}
