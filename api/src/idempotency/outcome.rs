//! Step 5: waits for the request's own work, and builds the response. The booking system may have
//! been called by now.

use entity::key::{Record, State};
use jobs::engine::settle::{Ended, Outcome};
use tokio::time::timeout_at;

use super::accepted;
use super::claim::{Finished, Work};
use super::keyed::{Intent, KeyedRequest};
use super::problems::{self, after_claim};
use super::response::{Content, KeyedResponse};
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
    Work { record, outcome, acceptance }: Work,
) -> Result<KeyedResponse, Problem> {
    let record = &*record;
    let intent = &request.intent;
    if policy.accepts_at_once() {
        return accepted::respond(service, request, policy, record, FIRST_RETRY_S).await;
    }
    // If the request was accepted during the claim, its 202 is stored already.
    let is_stored = acceptance.is_accepted();
    match timeout_at(policy.answer_at, outcome).await {
        // After a lost lease, do not replay an order's key. A request with other values may have
        // replaced it.
        Ok(Ok(Finished { ended: Ended { outcome: Outcome::LeaseLost, .. }, .. }))
            if matches!(request.intent, Intent::Order { .. }) =>
        {
            Err(problems::outcome_pending(record, intent))
        }
        Ok(Ok(Finished { ended, has_duplicate })) => {
            let response = first_response(service, record, intent, ended).await;
            if has_duplicate { response.map_err(problems::duplicate_goes_on) } else { response }
        }
        Err(_elapsed) if policy.accepts_202() && acceptance.accept() => {
            if !is_stored && !accepted::store(service, record).await {
                return Err(problems::outcome_pending(record, intent));
            }
            accepted::respond(service, request, policy, record, FIRST_RETRY_S).await
        }
        // The work goes on, or it panicked and its lease lapses.
        Err(_) | Ok(Err(_)) => Err(problems::outcome_pending(record, intent)),
    }
}

/// The response to the request whose own attempt has ended.
async fn first_response(
    service: &Service,
    record: &Record,
    intent: &Intent,
    Ended { outcome, unclaimed_for, .. }: Ended,
) -> Result<KeyedResponse, Problem> {
    match outcome {
        Outcome::Completed(response) => Ok(Content::new(&response, &service.public_base).into()),
        // Build an ordinary problem in the caller's language, because this refusal is not replayed.
        Outcome::CancellationRefused(refusal) => {
            Err(problems::refused(service, &record.reservation_id, refusal))
        }
        Outcome::Unclaimed(why) => {
            Err(problems::unclaimed(&unclaimed_for.unwrap_or(why.into()), intent))
        }
        Outcome::Pending | Outcome::Released => Err(problems::outcome_pending(record, intent)),
        // Another worker has the key. Its record may already hold the response.
        Outcome::LeaseLost => match service.find(&record.digest).await {
            Ok(Some(Record {
                state: State::Completed { response, expires_at_ms, .. },
                now_ms,
                ..
            })) if expires_at_ms > now_ms => {
                Ok(KeyedResponse::replay(Content::new(&response, &service.public_base)))
            }
            Ok(Some(_) | None) => Err(problems::outcome_pending(record, intent)),
            Err(problem) => Err(after_claim(problem, record, intent)),
        },
    }
}
