//! Step 5: waits for the request's own work, and builds the response. The booking system may have
//! been called by now.

use entity::key::{Record, State};
use jobs::engine::settle::{AttemptResult, Outcome};
use tokio::time::timeout_at;

use super::accepted;
use super::claim::{FinishedWork, RunningWork};
use super::keyed::{KeyedRequest, RequestIntent};
use super::problems::{self, pending_if_storage_failed};
use super::response::{KeyedResponse, ResponseContent};
use super::wait_policy::WaitPolicy;
use crate::problem::Problem;
use crate::state::Service;

/// `Retry-After` of a 202 for the request that started the work. Duplicates get a random delay.
const FIRST_RETRY_S: u64 = 1;

/// Waits for the work of this request as long as its caller wants.
pub(super) async fn wait(
    service: &Service,
    request: &KeyedRequest,
    policy: &WaitPolicy,
    RunningWork { record, outcome, acceptance, caller: _waiting }: RunningWork,
) -> Result<KeyedResponse, Problem> {
    let record = &*record;
    let intent = &request.intent;
    if policy.accepts_immediately() {
        let first_202 = acceptance.stored();
        return accepted::respond(service, request, policy, record, first_202, FIRST_RETRY_S).await;
    }
    match timeout_at(policy.response_deadline, outcome).await {
        // After a lost lease, do not replay an order's key. A request with other values may have
        // replaced it.
        Ok(Ok(FinishedWork {
            ended: AttemptResult { outcome: Outcome::LeaseLost, .. }, ..
        })) if matches!(request.intent, RequestIntent::Order { .. }) => {
            Err(problems::outcome_pending(record, intent))
        }
        Ok(Ok(FinishedWork { ended, has_duplicate })) => {
            let response = response_for_attempt(service, record, intent, ended).await;
            if has_duplicate { response.map_err(problems::duplicate_may_succeed) } else { response }
        }
        Err(_elapsed) if policy.accepts_202() && acceptance.accept() => {
            // If the request was accepted during the claim, its 202 is stored already.
            let first_202 = match acceptance.stored() {
                Some(first_202) => Some(first_202),
                None => accepted::store_202(service, record, &acceptance).await,
            };
            accepted::respond(service, request, policy, record, first_202, FIRST_RETRY_S).await
        }
        // The work goes on, or it panicked and its lease expires.
        Err(_) | Ok(Err(_)) => Err(problems::outcome_pending(record, intent)),
    }
}

/// The response to the request whose own attempt has ended.
async fn response_for_attempt(
    service: &Service,
    record: &Record,
    intent: &RequestIntent,
    AttemptResult { outcome, .. }: AttemptResult,
) -> Result<KeyedResponse, Problem> {
    match outcome {
        Outcome::Completed(response) => {
            Ok(ResponseContent::new(&response, &service.public_base).into())
        }
        // Build an ordinary problem in the caller's language, because this refusal is not replayed.
        Outcome::CancellationRefused(refusal) => {
            Err(problems::cancellation_refused(service, &record.reservation_id, refusal))
        }
        Outcome::Unclaimed(why) => Err(problems::unclaimed(&why, intent)),
        Outcome::Pending | Outcome::Released => Err(problems::outcome_pending(record, intent)),
        // Another worker has the key. Its record may already hold the response.
        Outcome::LeaseLost => match service.find(&record.digest).await {
            Ok(Some(Record {
                state: State::Completed { response, expires_at_ms, .. },
                now_ms,
                ..
            })) if expires_at_ms > now_ms => {
                Ok(KeyedResponse::replay(ResponseContent::new(&response, &service.public_base)))
            }
            Ok(Some(_) | None) => Err(problems::outcome_pending(record, intent)),
            Err(problem) => Err(pending_if_storage_failed(problem, record, intent)),
        },
    }
}
