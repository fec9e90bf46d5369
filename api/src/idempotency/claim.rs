//! Claims the key of a request and starts its work. From the claim on, the work goes on whatever
//! becomes of the request.

use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use backon::{ExponentialBuilder, Retryable};
use entity::database::StoreError;
use entity::lifecycle::{ClaimMode, ClaimResult, Lease, LeasedKey, NewKey, Precondition, Verdict};
use entity::tables::reservation::Reservation;
use jobs::engine::settle::Outcome;
use jobs::engine::settle::policy::Trigger;
use jobs::process::boot_clock::{BootInstant, millis};
use jobs::process::telemetry::{REQUEST_ID, traceparent};
use tokio::sync::oneshot;
use tokio::time::{Instant, timeout, timeout_at};
use tracing::Instrument as _;
use uuid::Uuid;

use super::problems;
use super::request::IdempotentRequest;
use super::waiting_room::Place;
use crate::problem::Problem;
use crate::server::memory;
use crate::state::Service;
use crate::storage::storage_problem;

/// The requirements of a new key on its reservation, and the reservation as it was then.
#[derive(Debug, Default)]
pub(super) struct NewClaim {
    pub(super) precondition: Option<Precondition>,
    pub(super) before: Option<Arc<Reservation>>,
}

pub(super) struct Claimed {
    pub(super) result: ClaimResult,
    /// The result is not older than this.
    pub(super) read_at: BootInstant,
    /// If the key is ours, its work has begun, and this gets the outcome.
    pub(super) outcome: oneshot::Receiver<Outcome>,
}

/// Claims the key. `new`: `None` if only a key that exists may be claimed.
///
/// # Errors
/// The problem that the caller gets, within `DATABASE_ACQUIRE_TIMEOUT`. This request sends nothing
/// to the booking system.
pub(super) async fn claim(
    service: &Arc<Service>,
    request: &IdempotentRequest,
    new: Option<NewClaim>,
    mut place: Place,
) -> Result<Claimed, Problem> {
    let read_at = BootInstant::now();
    let mode = if new.is_some() { ClaimMode::Insert } else { ClaimMode::Existing };
    let NewClaim { precondition, before } = new.unwrap_or_default();
    let key = new_key(service, request, precondition);
    let (claimed_tx, claimed) = oneshot::channel();
    let (outcome_tx, outcome) = oneshot::channel();
    let service = Arc::clone(service);
    let tasks = service.settler.tasks().clone();
    let memory = memory::share();
    // On the heap, because a task copies its future several times, and this one is large.
    let work = Box::pin(async move {
        // Held until the work ends, even if its caller hangs up before.
        let _memory = memory;
        if let Some((leased, claim_sent_at)) =
            take(&service, &Arc::new(key), mode, &mut place, claimed_tx).await
        {
            let record = Arc::clone(&leased.record);
            let leased = LeasedKey { before, ..leased };
            let ended = service
                .settler
                .run_with_ticket(leased, claim_sent_at, Trigger::Request, place.ticket.take())
                .await;
            service.attempt_ended(&record, &ended, claim_sent_at);
            // The caller may have hung up.
            let _ = outcome_tx.send(ended);
        }
    });
    let request_id = REQUEST_ID.try_with(Clone::clone).unwrap_or_default();
    tasks.spawn(REQUEST_ID.scope(request_id, work).instrument(tracing::Span::current()));
    let result = claimed.await.unwrap_or_else(|_panicked| Err(Problem::internal()))?;
    Ok(Claimed { result, read_at, outcome })
}

fn new_key(
    service: &Service,
    request: &IdempotentRequest,
    precondition: Option<Precondition>,
) -> NewKey {
    let reference = Uuid::now_v7().to_string();
    NewKey {
        digest: request.digest,
        account: request.account.clone(),
        operation: request.action.operation(),
        fingerprints: request.fingerprints.clone(),
        request: request.body.clone(),
        reservation_id: request.action.path_id().map_or_else(|| reference.clone(), str::to_owned),
        reference,
        lease_token: Uuid::new_v4().to_string(),
        lease_ms: millis(service.settler.settings().lease),
        precondition,
        trace: traceparent(),
    }
}

/// Claims the key, and tells the `caller` the result within `DATABASE_ACQUIRE_TIMEOUT`, whether or
/// not it still listens. Returns the key if its work may begin.
async fn take(
    service: &Service,
    new: &Arc<NewKey>,
    mode: ClaimMode,
    place: &mut Place,
    caller: oneshot::Sender<Result<ClaimResult, Problem>>,
) -> Option<(LeasedKey, BootInstant)> {
    let (keys, settings) = (&service.keys, service.settler.settings());
    let refuse_at = Instant::now() + service.storage_timeout;
    // If this process dies before it has undone a late claim, the release job finds it. Would the
    // job send the booking by itself?
    let verdict = Verdict::new(settings.rebook || !settings.capabilities.lookup);
    let claim = || async {
        let sent = BootInstant::now();
        keys.claim_unless_refused(new, mode, &verdict).await.map(|claimed| (claimed, sent))
    };
    let until = |end: Instant| {
        move |error: &StoreError| {
            matches!(error, StoreError::Unavailable(_)) && Instant::now() < end
        }
    };
    // The token stays the same, so a repeated claim finds an earlier one whose acknowledgement was
    // lost.
    let mut claiming = pin!(claim.retry(backoff()).when(until(refuse_at)));
    let error = match timeout_at(refuse_at, &mut claiming).await {
        Ok(Ok((claimed, sent))) => {
            let leased = if let ClaimResult::Leased(leased) = &claimed {
                Some((leased.clone(), sent))
            } else {
                None
            };
            // The request may line up again at once, and must not find its own ticket before it.
            place.ticket.take_if(|_| leased.is_none());
            let _ = caller.send(Ok(claimed));
            return leased;
        }
        Ok(Err(error)) => Some(error),
        Err(_elapsed) => None,
    };
    if !matches!(error, Some(StoreError::Unreadable(_))) {
        service.waiting_room.storage_failed();
    }
    place.ticket = None;
    let is_refused = verdict.refuse();
    let _ = caller.send(Err(match &error {
        _ if !is_refused => problems::outcome_pending_soon(),
        Some(error) => storage_problem(error),
        None => storage_problem(&StoreError::timed_out()),
    }));
    if error.is_none() {
        // A statement that has begun is not cut short.
        let _ = timeout(settings.lease, claiming).await;
    }
    // The claim may be stored all the same. After a refusal it is undone, so that nobody carries it
    // out. Otherwise the next worker can start at once.
    let lease = Lease { digest: new.digest, token: new.lease_token.clone() };
    let leave = || async {
        if is_refused { keys.unclaim(&lease).await } else { keys.end_lease(&lease, None).await }
    };
    let left = leave.retry(backoff()).when(until(refuse_at + settings.lease)).await;
    if let Err(error) = left {
        tracing::warn!(
            %error,
            reference = %new.reference,
            "cannot undo a late claim; the release job settles it"
        );
    }
    service.waiting.settled(&new.digest);
    None
}

fn backoff() -> ExponentialBuilder {
    ExponentialBuilder::new()
        .with_min_delay(Duration::from_millis(50))
        .with_max_delay(Duration::from_millis(500))
        .without_max_times()
}
