//! Step 1: reads the key of a request, and answers from its record if there is no work to do.

use backon::Retryable as _;
use entity::key::{KeyDigest, KeyDigests, Operation, Record, StoredResponse};
use entity::lifecycle::{ClaimResult, KeyDisposition};
use jobs::process::boot_clock::BootInstant;
use tokio::time::{Instant, timeout_at};

use super::keyed::KeyedRequest;
use super::response::{KeyedResponse, ResponseContent};
use super::wait_policy::WaitPolicy;
use super::{accepted, order, problems, unheard_refusal};
use crate::problem::Problem;
use crate::state::Service;
use crate::storage::{self, storage_problem, storage_unavailable};

pub(super) enum KeyReadResult {
    /// The request counts as new.
    New,
    /// The key is released, or its lease is stale. This request may claim it.
    Unfinished(Box<Record>),
    Response(KeyedResponse),
}

/// Reads the request's key. If another request holds its lease and `policy` allows waiting, it
/// waits and then reads again.
///
/// # Errors
/// The conflict or the mismatch that the record means for this request, or a failure of the read.
pub(super) async fn read(
    service: &Service,
    request: &KeyedRequest,
    policy: &WaitPolicy,
) -> Result<KeyReadResult, Problem> {
    let order_number = request.intent.order_number();
    loop {
        let read_at = BootInstant::now();
        let meaning = find_with_retries(service, request.digests()).await?.map(|record| {
            KeyDisposition::of(record, &request.fingerprints, &request.body, order_number.is_some())
        });
        if let Some(number) = order_number
            && let Some(response) =
                order::respond_by_order_rules(service, request, number, meaning.as_ref()).await?
        {
            return Ok(KeyReadResult::Response(response));
        }
        order::refuse_post_if_closed(service, request, meaning.as_ref()).await?;
        match meaning {
            None | Some(KeyDisposition::Expired(_) | KeyDisposition::Replaceable(_)) => {
                return Ok(KeyReadResult::New);
            }
            Some(KeyDisposition::Released(record) | KeyDisposition::StaleLease(record)) => {
                return Ok(KeyReadResult::Unfinished(Box::new(record)));
            }
            Some(KeyDisposition::NotClaimable(ClaimResult::InProgress(record)))
                if Instant::now() < policy.duplicate_deadline
                    && !service.stopping.is_cancelled() =>
            {
                wait_for_lease_holder(service, &record.digest, policy.duplicate_deadline).await?;
            }
            Some(KeyDisposition::NotClaimable(result)) => {
                return response_to(service, request, policy, result, read_at)
                    .await
                    .map(KeyReadResult::Response);
            }
        }
    }
}

async fn response_to(
    service: &Service,
    request: &KeyedRequest,
    policy: &WaitPolicy,
    result: ClaimResult,
    read_at: BootInstant,
) -> Result<KeyedResponse, Problem> {
    match result {
        ClaimResult::Completed { response, expires_in_ms } => {
            Ok(replay_and_cache(service, request, &response, read_at, expires_in_ms))
        }
        // A `DELETE` has no key of the caller's, so respond with `outcome-pending` instead of a
        // conflict about a key.
        ClaimResult::InProgress(_) | ClaimResult::OutcomeUnknown(_)
            if request.intent.operation() == Operation::Cancel =>
        {
            Err(problems::outcome_pending_retry_soon())
        }
        ClaimResult::InProgress(record) if policy.preference.respond_async => {
            let first_202 = accepted::store_202_for_duplicate(service, &record, policy).await;
            let retry_after_s = problems::retry_within_lease_s(&record);
            accepted::respond(service, request, policy, &record, first_202, retry_after_s).await
        }
        ClaimResult::InProgress(record) => Err(problems::key_in_progress(&record, policy)),
        ClaimResult::OutcomeUnknown(record) => Err(problems::outcome_unknown(service, &record)),
        ClaimResult::Mismatch(record) => Err(problems::key_reused(&record, &request.body)),
        ClaimResult::UnknownFingerprint(version) => {
            tracing::error!(
                version,
                "a newer version of the service stored this key; this version cannot compare the \
                 request"
            );
            Err(Problem::internal())
        }
        // Unreachable: a read never gives these results, only a claim does.
        ClaimResult::Leased(_) | ClaimResult::PreconditionFailed | ClaimResult::NotFound => {
            Err(Problem::internal())
        }
    }
}

/// Replays a stored response, and caches it. A refused cancellation is not cached, because it is
/// replayed only once.
pub(super) fn replay_and_cache(
    service: &Service,
    request: &KeyedRequest,
    response: &StoredResponse,
    read_at: BootInstant,
    expires_in_ms: i64,
) -> KeyedResponse {
    let content = ResponseContent::new(response, &service.public_base);
    let fingerprint = request.fingerprints[0];
    if !unheard_refusal::is_refused_cancellation(&content, request) {
        service.remember(request.digest, fingerprint, content.clone(), read_at, expires_in_ms);
    }
    KeyedResponse::replay(content)
}

/// Reads the key, and retries for up to `DATABASE_ACQUIRE_TIMEOUT`, so that one lost connection
/// does not fail a replay.
async fn find_with_retries(service: &Service, key: KeyDigests) -> Result<Option<Record>, Problem> {
    let end = Instant::now() + service.storage_timeout;
    let found = (|| service.keys.find_in_either_case(key))
        .retry(storage::backoff())
        .when(storage::retry_until(end));
    let found = timeout_at(end, found).await.map_err(|_elapsed| storage_unavailable())?;
    found.map_err(|error| storage_problem(&error))
}

/// Waits while another request holds a live lease on the key, or until this process stops.
async fn wait_for_lease_holder(
    service: &Service,
    key: &KeyDigest,
    until: Instant,
) -> Result<(), Problem> {
    // Listen first, then read: the key may have been settled since it was read.
    let mut waiter = service.waiting.listen(*key);
    let is_leased = |record: Record| record.lease_left_ms().is_some_and(|left| left > 0);
    while Instant::now() < until && service.find(key).await?.is_some_and(is_leased) {
        if service.stopping.run_until_cancelled(waiter.wait(until)).await.is_none() {
            break;
        }
    }
    Ok(())
}
