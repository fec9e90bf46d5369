//! Answers a request that uses an idempotency key (contract, section 3, "Responses to a keyed request").
//!
//! 1. If the response is in memory, it is replayed at once.
//! 2. Otherwise the request claims its key (`claim.rs`). A new key of a change or a cancellation requires something of the reservation.
//! 3. The record of the key tells what to do: replay, conflict, mismatch, or work.
//! 4. The work runs in a task of its own. The request only waits for its outcome.

use std::sync::Arc;

use entity::key::{KeyDigest, Operation, Record, State, StoredResponse};
use entity::lifecycle::ClaimResult;
use entity::tables::reservation::Status;
use jobs::engine::representation;
use jobs::engine::settle::{Outcome, counts};
use jobs::process::boot_clock::BootInstant;
use tokio::sync::oneshot;
use tokio::time::{Instant, timeout};

use super::claim::{NewClaim, claim};
use super::precondition;
use super::prefer::Preference;
use super::problems;
use super::request::{Action, IdempotentRequest};
use super::response::{Content, KeyedResponse};
use super::wait_policy::WaitPolicy;
use crate::found::{Found, unreadable};
use crate::problem::{Code, Problem};
use crate::state::Service;

/// `Retry-After` of a 202 for the request that started the work. Duplicates get a random delay.
const FIRST_RETRY_S: u64 = 1;
/// How often a reservation may change between its check and the claim before the caller gets `reservation-busy`.
const PRECONDITION_TRIES: u32 = 16;

/// Answers the request as its `Prefer` header asks.
///
/// # Errors
/// Every problem that the contract names.
pub async fn respond(service: &Arc<Service>, request: &IdempotentRequest, preference: Preference) -> Result<KeyedResponse, Problem> {
    let operation = request.action.operation();
    let policy = WaitPolicy::new(service, operation, preference);
    let mut response = match service.responses.get(&request.digest, request.fingerprints[0]) {
        Some(content) => {
            service.metrics.replays_from_memory.inc();
            KeyedResponse::replay(content)
        }
        None => {
            let response = respond_from_storage(service, request, &policy).await;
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
    if matches!(code, Code::KeyInProgress | Code::KeyReused | Code::OutcomeUnknown | Code::ReservationBusy | Code::VersionStale) {
        service.settler.counts().add(&format!("{}/{}", counts::CONFLICTS, code.as_str()));
    }
}

async fn respond_from_storage(service: &Arc<Service>, request: &IdempotentRequest, policy: &WaitPolicy) -> Result<KeyedResponse, Problem> {
    let IdempotentRequest { account, action, digest, .. } = request;
    let (operation, public_base) = (action.operation(), &service.public_base);
    // A key that probably exists is only read at first. So is every key if new ones may be refused, because a replay never is.
    let mut exists = service.known.contains_key(digest.as_bytes()) || service.is_rate_limited() || service.settler.health().is_suspect();
    let mut contested = 0;
    loop {
        // The requirements of a new key. `None`: only a key that exists may be claimed.
        let mut refusal = None;
        let new = match action {
            _ if exists => None,
            Action::Create(_) => Some(NewClaim::default()),
            Action::Change { id, change, if_match } => match Found::find(service, account, id).await? {
                Found::Permanent(before) => match precondition::of_change(&before, change, if_match, public_base) {
                    Ok(precondition) => Some(NewClaim { precondition: Some(precondition), before: Some(before) }),
                    // The reservation may show the work of this very key. Then its caller gets the response to that.
                    Err(problem) => {
                        refusal = Some(problem);
                        None
                    }
                },
                Found::KeyOnly(creation) if precondition::is_settled(&creation) => return Err(precondition::too_late(id, public_base)),
                Found::KeyOnly(_) => return Err(problems::reservation_busy(None)),
            },
            Action::Cancel { id, if_match } => match Found::find(service, account, id).await? {
                Found::Permanent(reservation) if reservation.status == Status::Confirmed => {
                    let precondition = precondition::of_cancellation(&reservation, if_match)?;
                    Some(NewClaim { precondition: Some(precondition), before: Some(reservation) })
                }
                Found::KeyOnly(creation) if !precondition::is_settled(&creation) => return Err(problems::reservation_busy(None)),
                // Whatever version the caller named: there is no booking any more, as it asked.
                Found::Permanent(_) | Found::KeyOnly(_) => return Ok(Content::new(&representation::cancelled(), public_base).into()),
            },
        };
        if new.is_some() {
            // A full disk may have room for the claim and none for the outcome.
            service.check_suspect_storage().await?;
            if service.is_rate_limited() {
                // A refused request does not count towards the limit, so this comes last.
                refuse_if_busy(service, request).await?;
                service.admit(account, *digest)?;
            }
        }

        let read_at = BootInstant::now();
        let (claimed, outcome) = claim(service, request, new).await?;
        match claimed {
            ClaimResult::Leased(leased) => return respond_to_work(service, request, policy, &leased.record, outcome).await,
            ClaimResult::Completed { response, expires_in_ms } => {
                let content = Content::new(&response, public_base);
                service.remember(*digest, request.fingerprints[0], content.clone(), read_at, expires_in_ms);
                return Ok(KeyedResponse::replay(content));
            }
            ClaimResult::InProgress(_) if Instant::now() < policy.duplicate_until && !service.stopping.is_cancelled() => {
                wait_for_the_other(service, digest, policy.duplicate_until).await?;
                exists = true;
            }
            // This caller sent no key, so a problem about its key would mean nothing to it.
            ClaimResult::InProgress(_) | ClaimResult::OutcomeUnknown(_) if operation == Operation::Cancel => {
                return Err(problems::outcome_pending_soon());
            }
            ClaimResult::InProgress(record) if policy.preference.respond_async => {
                return accepted(service, request, policy, &record, problems::retry_within_lease_s(&record)).await;
            }
            ClaimResult::InProgress(record) => return Err(problems::key_in_progress(&record, policy)),
            ClaimResult::OutcomeUnknown(record) => return Err(problems::outcome_unknown(&record)),
            ClaimResult::Mismatch(record) => return Err(problems::key_reused(&record, &request.body)),
            ClaimResult::UnknownFingerprint(version) => {
                tracing::error!(version, "a newer version of the service stored this key; this version cannot compare the request");
                return Err(Problem::internal());
            }
            ClaimResult::NotFound => match refusal {
                Some(problem) => return Err(problem),
                None => exists = false,
            },
            // Another change is not settled, or the reservation has changed since it was read. Then the next check tells the reason.
            ClaimResult::PreconditionFailed => {
                refuse_if_busy(service, request).await?;
                contested += 1;
                if contested > PRECONDITION_TRIES {
                    return Err(problems::reservation_busy(None));
                }
            }
        }
    }
}

/// Refuses a change or a cancellation while another one of its reservation is not settled.
async fn refuse_if_busy(service: &Service, request: &IdempotentRequest) -> Result<(), Problem> {
    let Some(id) = request.action.path_id().map(str::to_owned) else { return Ok(()) };
    let keys = service.keys.clone();
    match service.storage(async move { keys.find_unsettled_change(&id).await }).await? {
        Some(unsettled) if unsettled.digest != request.digest => Err(problems::reservation_busy(None)),
        Some(_) | None => Ok(()),
    }
}

/// Waits while another request holds a live lease on the key, or until this process stops. Polls only read; they never try to insert the key.
async fn wait_for_the_other(service: &Service, key: &KeyDigest, until: Instant) -> Result<(), Problem> {
    // Listen first, then read: the key may have been settled since it was read.
    let mut waiter = service.waiting.listen(*key);
    while Instant::now() < until && service.find(key).await?.and_then(|record| record.lease_left_ms()).is_some_and(|left| left > 0) {
        if service.stopping.run_until_cancelled(waiter.wait(until)).await.is_none() {
            break;
        }
    }
    Ok(())
}

/// Waits for the work of this request as long as its caller wants. From here on something may have been sent.
async fn respond_to_work(
    service: &Arc<Service>,
    request: &IdempotentRequest,
    policy: &WaitPolicy,
    record: &Record,
    outcome: oneshot::Receiver<Outcome>,
) -> Result<KeyedResponse, Problem> {
    // Always 202, even if the booking finishes first: the caller need not expect two kinds of response.
    if policy.wait.is_none() && policy.preference.respond_async {
        return accepted(service, request, policy, record, FIRST_RETRY_S).await;
    }
    match timeout(policy.patience(service.answer_within), outcome).await {
        Ok(Ok(outcome)) => first_response(service, record, outcome).await,
        Err(_elapsed) if policy.accepts_202() => accepted(service, request, policy, record, FIRST_RETRY_S).await,
        // The work goes on, or it panicked and its lease lapses.
        Err(_) | Ok(Err(_)) => Err(problems::outcome_pending(record)),
    }
}

/// The response to the request whose own attempt has ended.
async fn first_response(service: &Service, record: &Record, outcome: Outcome) -> Result<KeyedResponse, Problem> {
    match outcome {
        Outcome::Completed(response) => Ok(Content::new(&response, &service.public_base).into()),
        // This refusal is not stored, so it follows the caller's language like every problem.
        Outcome::CancellationRefused(refusal) => Err(problems::refused(service, record, refusal)),
        Outcome::Unclaimed(no_effect) => Err(problems::unclaimed(no_effect, record.operation)),
        Outcome::Pending | Outcome::Released => Err(problems::outcome_pending(record)),
        // Another worker has the key. Its record may already hold the response.
        Outcome::LeaseLost => match service.find(&record.digest).await {
            Ok(Some(Record { state: State::Completed { response, expires_at_ms, .. }, now_ms, .. })) if expires_at_ms > now_ms => {
                Ok(KeyedResponse::replay(Content::new(&response, &service.public_base)))
            }
            Ok(Some(_) | None) => Err(problems::outcome_pending(record)),
            Err(problem) => Err(after_claim(problem, record)),
        },
    }
}

/// 202 with the reservation as it is now.
async fn accepted(
    service: &Service,
    request: &IdempotentRequest,
    policy: &WaitPolicy,
    record: &Record,
    retry_after_s: u64,
) -> Result<KeyedResponse, Problem> {
    let shown = match &request.action {
        Action::Create(_) => representation::represent_unsettled(record).map_err(|error| unreadable(&error))?,
        Action::Change { id, .. } | Action::Cancel { id, .. } => {
            match Found::find(service, &request.account, id).await.map_err(|problem| after_claim(problem, record))? {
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
    Ok(KeyedResponse { preference_applied: policy.applied(true), retry_after_s: Some(retry_after_s), ..content.into() })
}

/// After the claim something may have been sent, so a failure of the database must not say that nothing was done.
fn after_claim(problem: Problem, record: &Record) -> Problem {
    match problem.code() {
        Code::StorageUnavailable => problems::outcome_pending(record),
        _ => problem,
    }
}
