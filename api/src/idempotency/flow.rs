//! Answers a request that uses an idempotency key
//! (`docs/reference/http-api.md#responses-to-a-keyed-request`). `try_handle_once` has the five
//! steps, and each step has a file of its own.

use std::sync::Arc;

use entity::key::Operation;
use jobs::engine::settle::counts;
use tokio::time::Instant;

use super::claim::{ClaimOutcome, claim_and_start_work};
use super::keyed::{KeyedRequest, RequestIntent};
use super::precondition::{self, PreconditionResult};
use super::prefer::Preference;
use super::response::KeyedResponse;
use super::slot::{self, SlotWaitResult};
use super::stored::{self, KeyReadResult};
use super::wait_policy::WaitPolicy;
use super::{approval_detail, order, outcome, problems, unheard_refusal};
use crate::problem::{Code, Problem};
use crate::state::Service;

/// How often a request starts over because others changed its key or reservation, before it gets
/// `reservation-busy`. A duplicate that may still wait is not limited.
const MAX_TRIES: u32 = 16;

/// Answers the request as its `Prefer` header asks.
pub(crate) async fn handle_request(
    service: &Arc<Service>,
    request: &KeyedRequest,
    preference: Preference,
) -> Result<KeyedResponse, Problem> {
    preference.check()?;
    let operation = request.intent.operation();
    let policy = WaitPolicy::new(service, operation, preference);
    let mut response = match replay_from_memory(service, request) {
        Some(response) => response,
        // Box this large future. Otherwise every middleware would copy it, even for a replay from
        // memory.
        None => match Box::pin(handle_uncached_with_fresh_refusal(service, request, &policy)).await
        {
            Ok(response) => response,
            Err(problem) => {
                count_conflict(service, &problem);
                let problem = reword_for_intent(&request.intent, problem);
                return Err(
                    Box::pin(approval_detail::mention_approval(service, request, problem)).await
                );
            }
        },
    };
    if unheard_refusal::is_refused_cancellation(&response.content, request) {
        response =
            Box::pin(unheard_refusal::deliver_and_expire(service, request, response)).await?;
    }
    if response.preference_applied.is_none() {
        response.preference_applied = policy.preference_applied();
    }
    // Never mark a `DELETE` as replayed. Its caller sent no key, so every repetition looks the
    // same.
    response.replayed &= operation != Operation::Cancel;
    Ok(response)
}

/// Like [`handle_uncached`], but a cancellation is sent anew if its stored refusal is outdated.
async fn handle_uncached_with_fresh_refusal(
    service: &Arc<Service>,
    request: &KeyedRequest,
    policy: &WaitPolicy,
) -> Result<KeyedResponse, Problem> {
    let response = handle_uncached(service, request, policy).await?;
    if unheard_refusal::is_refused_cancellation(&response.content, request)
        && unheard_refusal::end_if_outdated(service, request).await?
    {
        return Box::pin(handle_uncached(service, request, policy)).await;
    }
    Ok(response)
}

fn replay_from_memory(service: &Service, request: &KeyedRequest) -> Option<KeyedResponse> {
    // Never replay an order from memory. Another process may have changed its reservation, or
    // replaced its refusal.
    if matches!(request.intent, RequestIntent::Order { .. }) {
        return None;
    }
    let content = service.responses.get(&request.digest, request.fingerprints[0])?;
    service.metrics.replays_from_memory.inc();
    Some(KeyedResponse::replay(content))
}

async fn handle_uncached(
    service: &Arc<Service>,
    request: &KeyedRequest,
    policy: &WaitPolicy,
) -> Result<KeyedResponse, Problem> {
    let mut tries = 0;
    // A waiting duplicate is limited by time instead of `MAX_TRIES`, because others may claim and
    // unclaim the key many times.
    while tries < MAX_TRIES || Instant::now() < policy.duplicate_deadline {
        let assumes_new = tries == 0 && may_assume_new(service, request);
        if let Some(response) = try_handle_once(service, request, policy, assumes_new).await? {
            return Ok(response);
        }
        tries += 1;
    }
    Err(problems::reservation_busy(None))
}

/// Whether to skip reading the key before the claim. Most keys are new, and the claim detects those
/// that are not. But the rate limit and failing storage refuse new keys, and must not refuse a
/// replay, so then the key is read first.
fn may_assume_new(service: &Service, request: &KeyedRequest) -> bool {
    !service.known.contains_key(request.digest.as_bytes())
        && !service.is_rate_limited()
        && !service.settler.health().is_suspect()
}

/// Runs the five steps once. Returns `None` if the key was not in the expected state. The next try
/// then reads it.
async fn try_handle_once(
    service: &Arc<Service>,
    request: &KeyedRequest,
    policy: &WaitPolicy,
    assumes_new: bool,
) -> Result<Option<KeyedResponse>, Problem> {
    // 1. Read the key. A stored key may give a replay, a conflict or a mismatch.
    let stored = if assumes_new {
        KeyReadResult::New
    } else {
        stored::read(service, request, policy).await?
    };

    // 2. For a new key, check the reservation and the account's rate limit.
    let (new, unfinished) = match stored {
        KeyReadResult::Response(response) => return Ok(Some(response)),
        KeyReadResult::Unfinished(record) => (None, Some(record)),
        KeyReadResult::New => match precondition::check_new_key(service, request).await? {
            PreconditionResult::Met(new) => (Some(new), None),
            PreconditionResult::Done(response) => return Ok(Some(response)),
            PreconditionResult::KeyExists => return Ok(None),
        },
    };

    // 3. Wait for a slot from the concurrency limiter. Nothing is stored meanwhile. `place` is the
    // request's position in the queue, and `permit` covers its memory while it waits.
    let mut place = slot::enqueue(service, request, new.as_ref());
    let (place, permit) = match place.has_slot() {
        true => (Some(place), None),
        // Read the key before waiting, because a replay or a conflict needs no slot.
        false if assumes_new => return Ok(None),
        false => match slot::wait(service, request, policy, place, unfinished.as_deref()).await? {
            SlotWaitResult::MayClaim(place, permit) => (place, Some(permit)),
            SlotWaitResult::Answered(response) => return Ok(Some(response)),
        },
    };

    // 4. Commit the claim, and start the work in its own task (`jobs/src/engine/settle/create.rs`).
    // The claim's statement makes all checks that protect a booking, so skipping step 1 is safe.
    match claim_and_start_work(service, request, policy, new, place, permit).await? {
        // 5. Wait for the outcome of that task.
        ClaimOutcome::Work(work) => outcome::wait(service, request, policy, work).await.map(Some),
        ClaimOutcome::Replay(response) => Ok(Some(response)),
        ClaimOutcome::TryAgain => Ok(None),
    }
}

/// Counts a conflict for `reservation-ctl report`, because conflicts leave no other record.
fn count_conflict(service: &Service, problem: &Problem) {
    const CONFLICTS: [Code; 6] = [
        Code::KeyReused,
        Code::ReferenceReused,
        Code::KeyInProgress,
        Code::OutcomeUnknown,
        Code::ReservationBusy,
        Code::VersionStale,
    ];
    if CONFLICTS.contains(&problem.code()) {
        service.settler.counts().add(&format!("{}/{}", counts::CONFLICTS, problem.code().as_str()));
    }
}

fn reword_for_intent(intent: &RequestIntent, problem: Problem) -> Problem {
    let problem = problems::with_nothing_sent_detail(problem, intent);
    if matches!(intent, RequestIntent::Order { .. }) {
        order::reword_without_key(problem)
    } else {
        problem
    }
}
