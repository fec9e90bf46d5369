//! Answers a request that uses an idempotency key (contract, section 3, "Responses to a keyed
//! request").
//!
//! 1. If the response is in memory, it is replayed at once.
//! 2. A new key of a change or a cancellation requires something of the reservation
//!    (`precondition.rs`).
//! 3. A request that will call the booking system waits for its turn (`waiting_room.rs`).
//! 4. The request claims its key (`claim.rs`). The record of the key tells what to do: replay,
//!    conflict, mismatch, or work.
//! 5. The work runs in a task of its own. The request only waits for its outcome (`outcome.rs`).
//!
//! An order (`order.rs`) skips step 1. Unless its claim succeeds, its reservation answers before
//! its key does.

use std::sync::Arc;

use entity::key::{KeyDigest, Operation};
use entity::lifecycle::ClaimResult;
use jobs::engine::settle::counts;
use tokio::time::Instant;

use super::claim::{Claimed, claim};
use super::order;
use super::outcome::{accepted, respond_to_work};
use super::precondition::{self, Checked, refuse_if_busy};
use super::prefer::Preference;
use super::problems;
use super::request::IdempotentRequest;
use super::response::{Content, KeyedResponse};
use super::wait_policy::WaitPolicy;
use super::waiting_room::{self, Entry, Place};
use crate::problem::{Code, Problem};
use crate::state::Service;

/// How often a reservation may change between its check and the claim before the caller gets
/// `reservation-busy`.
const PRECONDITION_TRIES: u32 = 16;

/// Answers the request as its `Prefer` header asks.
///
/// # Errors
/// Every problem that the contract names.
pub async fn respond(
    service: &Arc<Service>,
    request: &IdempotentRequest,
    preference: Preference,
) -> Result<KeyedResponse, Problem> {
    respond_with(
        service,
        request,
        preference,
        service.responses.get(&request.digest, request.fingerprints[0]),
    )
    .await
}

/// `remembered`: the final response, if it is in memory.
pub(super) async fn respond_with(
    service: &Arc<Service>,
    request: &IdempotentRequest,
    preference: Preference,
    remembered: Option<Content>,
) -> Result<KeyedResponse, Problem> {
    let operation = request.action.operation();
    let policy = WaitPolicy::new(service, operation, preference);
    let mut response = match remembered {
        Some(content) => {
            service.metrics.replays_from_memory.inc();
            KeyedResponse::replay(content)
        }
        None => {
            // On the heap, because every layer around this future copies it, also for a replay.
            let response = Box::pin(respond_from_storage(service, request, &policy)).await;
            response
                .inspect_err(|problem| count_conflict(service, problem))
                .map_err(|problem| problems::nothing_sent(problem, operation))?
        }
    };
    if response.preference_applied.is_none() {
        response.preference_applied = policy.applied(false);
    }
    // The caller of a cancellation sent no key, so each gets the same response.
    response.replayed &= operation != Operation::Cancel;
    Ok(response)
}

/// For `jobs report`: a conflict is stored nowhere.
fn count_conflict(service: &Service, problem: &Problem) {
    let code = problem.code();
    let is_reused = matches!(code, Code::KeyReused | Code::ReferenceReused);
    if is_reused
        || matches!(
            code,
            Code::KeyInProgress | Code::OutcomeUnknown | Code::ReservationBusy | Code::VersionStale
        )
    {
        service.settler.counts().add(&format!("{}/{}", counts::CONFLICTS, code.as_str()));
    }
}

/// Checks, waits and claims, until a claim leads to a response.
async fn respond_from_storage(
    service: &Arc<Service>,
    request: &IdempotentRequest,
    policy: &WaitPolicy,
) -> Result<KeyedResponse, Problem> {
    // A key that probably exists is only read at first. So is every key if new ones may be refused,
    // because a replay never is.
    let mut exists = service.known.contains_key(request.digest.as_bytes())
        || service.is_rate_limited()
        || service.settler.health().is_suspect();
    let mut waited = None;
    let mut contested = 0;
    loop {
        // Without `new`, only a key that exists may be claimed. If there is none, the caller gets
        // the `refusal`.
        let (new, refusal) = match exists {
            true => (None, None),
            false => match precondition::of_new_key(service, request).await? {
                Checked::Met(new) => (Some(new), None),
                Checked::Refused(problem) => (None, Some(problem)),
                Checked::Done(response) => return Ok(response),
            },
        };
        let entry = match waited.take() {
            Some(place) => Entry::Now(place),
            None => waiting_room::enter(service, request, policy, new.as_ref()).await?,
        };
        let claimed = match entry {
            Entry::Now(place) => claim(service, request, new, place).await?,
            Entry::NoWork => claim(service, request, None, Place::default()).await?,
            Entry::Waited(place) => {
                waited = Some(place);
                continue;
            }
        };
        match respond_to_claim(service, request, policy, claimed).await? {
            Next::Respond(response) => return Ok(response),
            Next::ReadAgain => exists = true,
            Next::KeyIsNew => match refusal {
                Some(problem) => return Err(problem),
                None => exists = false,
            },
            // Another change is not settled, or the reservation has changed since it was read. Then
            // the next check tells the reason.
            Next::CheckAgain => {
                refuse_if_busy(service, request).await?;
                contested += 1;
                if contested > PRECONDITION_TRIES {
                    return Err(problems::reservation_busy(None));
                }
            }
        }
    }
}

/// What follows from a claim.
enum Next {
    Respond(KeyedResponse),
    /// The request has waited for another one with its key.
    ReadAgain,
    KeyIsNew,
    /// The precondition did not hold any more.
    CheckAgain,
}

async fn respond_to_claim(
    service: &Arc<Service>,
    request: &IdempotentRequest,
    policy: &WaitPolicy,
    claimed: Claimed,
) -> Result<Next, Problem> {
    let Claimed { result, read_at, outcome } = claimed;
    if !matches!(result, ClaimResult::Leased(_))
        && let Some(found) = order::reservation(service, request).await?
    {
        return order::show(service, request, &found).map(Next::Respond);
    }
    match result {
        ClaimResult::Leased(leased) => {
            respond_to_work(service, request, policy, &leased.record, outcome)
                .await
                .map(Next::Respond)
        }
        ClaimResult::Completed { response, .. }
            if response.status == 410 && request.order().is_some() =>
        {
            Err(order::erased_refusal())
        }
        ClaimResult::Completed { response, expires_in_ms } => {
            let content = Content::new(&response, &service.public_base);
            service.remember(
                request.digest,
                request.fingerprints[0],
                content.clone(),
                read_at,
                expires_in_ms,
            );
            Ok(Next::Respond(KeyedResponse::replay(content)))
        }
        ClaimResult::InProgress(_)
            if Instant::now() < policy.duplicate_until && !service.stopping.is_cancelled() =>
        {
            wait_for_the_other(service, &request.digest, policy.duplicate_until).await?;
            Ok(Next::ReadAgain)
        }
        // This caller sent no key, so a problem about its key would mean nothing to it.
        ClaimResult::InProgress(_) | ClaimResult::OutcomeUnknown(_)
            if request.action.operation() == Operation::Cancel =>
        {
            Err(problems::outcome_pending_soon())
        }
        ClaimResult::InProgress(record) if policy.preference.respond_async => {
            accepted(service, request, policy, &record, problems::retry_within_lease_s(&record))
                .await
                .map(Next::Respond)
        }
        ClaimResult::InProgress(record) => Err(problems::key_in_progress(&record, policy)),
        ClaimResult::OutcomeUnknown(record) => Err(problems::outcome_unknown(&record)),
        ClaimResult::Mismatch(record) if request.order().is_some() => {
            Err(order::other_body(service, &record, &request.body))
        }
        ClaimResult::Mismatch(record) => Err(problems::key_reused(&record, &request.body)),
        ClaimResult::UnknownFingerprint(version) => {
            tracing::error!(
                version,
                "a newer version of the service stored this key; this version cannot compare the \
                 request"
            );
            Err(Problem::internal())
        }
        ClaimResult::NotFound => Ok(Next::KeyIsNew),
        ClaimResult::PreconditionFailed => Ok(Next::CheckAgain),
    }
}

/// Waits while another request holds a live lease on the key, or until this process stops. Polls
/// only read; they never try to insert the key.
async fn wait_for_the_other(
    service: &Service,
    key: &KeyDigest,
    until: Instant,
) -> Result<(), Problem> {
    // Listen first, then read: the key may have been settled since it was read.
    let mut waiter = service.waiting.listen(*key);
    while Instant::now() < until
        && service
            .find(key)
            .await?
            .and_then(|record| record.lease_left_ms())
            .is_some_and(|left| left > 0)
    {
        if service.stopping.run_until_cancelled(waiter.wait(until)).await.is_none() {
            break;
        }
    }
    Ok(())
}
