//! The response to a request whose own work has begun. From here on something may have been sent.

use std::sync::Arc;

use entity::key::{Record, State, StoredResponse};
use jobs::engine::representation;
use jobs::engine::settle::Outcome;
use tokio::sync::oneshot;
use tokio::time::timeout_at;

use super::problems;
use super::request::{Action, IdempotentRequest};
use super::response::{Content, KeyedResponse};
use super::wait_policy::WaitPolicy;
use crate::found::{Found, unreadable};
use crate::problem::{Code, Problem};
use crate::state::Service;

/// `Retry-After` of a 202 for the request that started the work. Duplicates get a random delay.
const FIRST_RETRY_S: u64 = 1;

/// Waits for the work of this request as long as its caller wants.
pub(super) async fn respond_to_work(
    service: &Arc<Service>,
    request: &IdempotentRequest,
    policy: &WaitPolicy,
    record: &Record,
    outcome: oneshot::Receiver<Outcome>,
) -> Result<KeyedResponse, Problem> {
    // Always 202, even if the booking finishes first: the caller need not expect two kinds of
    // response.
    if policy.wait.is_none() && policy.preference.respond_async {
        return accepted(service, request, policy, record, FIRST_RETRY_S).await;
    }
    match timeout_at(policy.answer_at, outcome).await {
        // The key of an order may hold the response to another body by now.
        Ok(Ok(Outcome::LeaseLost)) if request.order().is_some() => {
            Err(problems::outcome_pending(record))
        }
        Ok(Ok(outcome)) => first_response(service, record, outcome).await,
        Err(_elapsed) if policy.accepts_202() => {
            accepted(service, request, policy, record, FIRST_RETRY_S).await
        }
        // The work goes on, or it panicked and its lease lapses.
        Err(_) | Ok(Err(_)) => Err(problems::outcome_pending(record)),
    }
}

/// The response to the request whose own attempt has ended.
async fn first_response(
    service: &Service,
    record: &Record,
    outcome: Outcome,
) -> Result<KeyedResponse, Problem> {
    match outcome {
        Outcome::Completed(response) => Ok(Content::new(&response, &service.public_base).into()),
        // This refusal is not stored, so it follows the caller's language like every problem.
        Outcome::CancellationRefused(refusal) => Err(problems::refused(service, record, refusal)),
        Outcome::Unclaimed(no_effect) => Err(problems::unclaimed(no_effect, record.operation)),
        Outcome::Pending | Outcome::Released => Err(problems::outcome_pending(record)),
        // Another worker has the key. Its record may already hold the response.
        Outcome::LeaseLost => match service.find(&record.digest).await {
            Ok(Some(Record {
                state: State::Completed { response, expires_at_ms, .. },
                now_ms,
                ..
            })) if expires_at_ms > now_ms => {
                Ok(KeyedResponse::replay(Content::new(&response, &service.public_base)))
            }
            Ok(Some(_) | None) => Err(problems::outcome_pending(record)),
            Err(problem) => Err(after_claim(problem, record)),
        },
    }
}

/// 202 with the reservation as it is now.
pub(super) async fn accepted(
    service: &Service,
    request: &IdempotentRequest,
    policy: &WaitPolicy,
    record: &Record,
    retry_after_s: u64,
) -> Result<KeyedResponse, Problem> {
    let shown = match &request.action {
        Action::Create(_) => {
            representation::represent_unsettled(record).map_err(|error| unreadable(&error))?
        }
        Action::Change { id, .. } | Action::Cancel { id, .. } => {
            match Found::find(service, &request.account, id)
                .await
                .map_err(|problem| after_claim(problem, record))?
            {
                Found::Permanent(reservation) => representation::represent(&reservation),
                Found::KeyOnly(_) => return Err(problems::reservation_busy(None)),
            }
        }
    };
    let response = StoredResponse {
        status: 202,
        content_type: Some(representation::JSON.into()),
        location: Some(representation::location(&service.public_base, &record.reservation_id)),
        etag: Some(shown.etag),
        body: shown.body,
    };
    let content = Content::new(&response, &service.public_base);
    Ok(KeyedResponse {
        preference_applied: policy.applied(true),
        retry_after_s: Some(retry_after_s),
        ..content.into()
    })
}

/// After the claim something may have been sent, so a failure of the database must not say that
/// nothing was done.
fn after_claim(problem: Problem, record: &Record) -> Problem {
    match problem.code() {
        Code::StorageUnavailable => problems::outcome_pending(record),
        _ => problem,
    }
}
