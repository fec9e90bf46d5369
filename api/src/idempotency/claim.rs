//! Step 4: claims the key of a request and starts its work. From the claim on, the work goes on
//! whatever becomes of the request.

use std::pin::pin;
use std::sync::Arc;

use backon::Retryable as _;
use entity::database::StoreError;
use entity::key::Record;
use entity::lifecycle::{
    ClaimMode, ClaimResult, CommitDecision, Lease, LeasedKey, NewKey, Origin, Precondition,
};
use jobs::engine::settle::policy::Trigger;
use jobs::engine::settle::{Acceptance, Ended, Outcome, Promise};
use jobs::gate::Place;
use jobs::process::boot_clock::{BootInstant, millis};
use jobs::process::telemetry::{REQUEST_ID, traceparent};
use tokio::sync::oneshot;
use tokio::time::{Instant, timeout, timeout_at};
use tracing::Instrument as _;
use uuid::Uuid;

use super::keyed::{Intent, KeyedRequest};
use super::precondition::{NewClaim, refuse_if_busy};
use super::response::KeyedResponse;
use super::wait_policy::WaitPolicy;
use super::waiting_room::Permit;
use super::{accepted, problems, stored};
use crate::problem::Problem;
use crate::server::memory;
use crate::state::Service;
use crate::storage::{backoff, storage_problem, until};

pub(super) enum Claimed {
    Work(Work),
    /// The key was completed already.
    Replay(KeyedResponse),
    /// The key or its reservation is not as the request expected.
    TryAgain,
}

/// The key is ours, and its work has begun.
pub(super) struct Work {
    pub(super) record: Arc<Record>,
    /// With whether a duplicate of the request was waiting when the key was unclaimed.
    pub(super) outcome: oneshot::Receiver<(Ended, bool)>,
    pub(super) acceptance: Acceptance,
}

/// Claims the key. `new`: `None` if only a key that exists may be claimed.
///
/// # Errors
/// The problem that the caller gets, within `DATABASE_ACQUIRE_TIMEOUT`. This request sends nothing
/// to the booking system.
pub(super) async fn claim(
    service: &Arc<Service>,
    request: &KeyedRequest,
    policy: &WaitPolicy,
    new: Option<NewClaim>,
    place: Option<Place>,
    permit: Option<Permit>,
) -> Result<Claimed, Problem> {
    let read_at = BootInstant::now();
    let mode = if new.is_some() { ClaimMode::Insert } else { ClaimMode::Existing };
    let NewClaim { precondition, before } = new.unwrap_or_default();
    // The reservation may have changed while the request waited. Then the worker reads it again.
    let before = before.filter(|_| permit.is_none());
    let promise = Promise::default();
    let acceptance = promise.acceptance.clone();
    if policy.accepts_at_once() {
        // This caller gets a 202 whatever happens, so the first failure must not undo the claim.
        let _ = acceptance.accept();
    }
    let mut claim = Claim {
        service: Arc::clone(service),
        key: Arc::new(new_key(service, request, precondition)),
        order: request.intent.order_number().map(str::to_owned),
        mode,
        place,
        permit,
        promise,
    };
    let (tell_result, result) = oneshot::channel();
    let (tell_outcome, outcome) = oneshot::channel();
    let memory = memory::share();
    // On the heap, because a task copies its future several times, and this one is large.
    let work = Box::pin(async move {
        // Held until the work ends, even if its caller hangs up before.
        let _memory = memory;
        if let Some((leased, sent_at)) = claim.take(tell_result).await {
            // The caller may have hung up.
            let _ = tell_outcome.send(claim.work(LeasedKey { before, ..leased }, sent_at).await);
        }
    });
    let request_id = REQUEST_ID.try_with(Clone::clone).unwrap_or_default();
    let tasks = service.settler.tasks();
    tasks.spawn(REQUEST_ID.scope(request_id, work).instrument(tracing::Span::current()));

    match result.await.unwrap_or_else(|_panicked| Err(Problem::internal()))? {
        ClaimResult::Leased(leased) => {
            Ok(Claimed::Work(Work { record: leased.record, outcome, acceptance }))
        }
        // The reservation of an order answers before its key does.
        ClaimResult::Completed { response, expires_in_ms }
            if !matches!(request.intent, Intent::Order { .. }) =>
        {
            Ok(Claimed::Replay(stored::replay(service, request, &response, read_at, expires_in_ms)))
        }
        // Unless another change is under way, the next check of the precondition tells the reason.
        ClaimResult::PreconditionFailed => {
            refuse_if_busy(service, request).await.map(|()| Claimed::TryAgain)
        }
        _ => {
            // Further duplicates need not try a claim.
            service.known.insert(*request.digest.as_bytes(), ());
            Ok(Claimed::TryAgain)
        }
    }
}

fn new_key(
    service: &Service,
    request: &KeyedRequest,
    precondition: Option<Precondition>,
) -> NewKey {
    let reference = Uuid::now_v7().to_string();
    NewKey {
        digest: request.digest,
        account: request.account.clone(),
        operation: request.intent.operation(),
        fingerprints: request.fingerprints.clone(),
        request: request.body.clone(),
        reservation_id: request.intent.path_id().map_or_else(|| reference.clone(), str::to_owned),
        reference,
        lease_token: Uuid::new_v4().to_string(),
        lease_ms: millis(service.settler.settings().lease),
        precondition,
        trace: traceparent(),
    }
}

/// The part of a request that outlives its caller.
struct Claim {
    service: Arc<Service>,
    key: Arc<NewKey>,
    order: Option<String>,
    mode: ClaimMode,
    place: Option<Place>,
    permit: Option<Permit>,
    promise: Promise,
}

impl Claim {
    /// Claims the key, and tells the `caller` the result within `DATABASE_ACQUIRE_TIMEOUT`, whether
    /// or not it still listens. Returns the key if its work may begin, and when the claim was sent.
    async fn take(
        &mut self,
        caller: oneshot::Sender<Result<ClaimResult, Problem>>,
    ) -> Option<(LeasedKey, BootInstant)> {
        let Self { service, key, order, mode, place, permit, promise } = self;
        let (keys, settings) = (&service.keys, service.settler.settings());
        let refuse_at = Instant::now() + service.storage_timeout;
        // If this process dies before it has undone a late claim, the release job finds it. Would
        // the job send the booking by itself?
        let decision = CommitDecision::new(settings.rebook || !settings.capabilities.lookup);
        let claim = || async {
            let sent_at = BootInstant::now();
            let result = keys.claim_key(key, order.as_deref(), *mode, &decision).await;
            result.map(|result| (result, sent_at))
        };
        // The token stays the same, so a repeated claim finds an earlier one whose acknowledgement
        // was lost.
        let mut claiming = pin!(claim.retry(backoff()).when(until(refuse_at)));
        let claimed = timeout_at(refuse_at, &mut claiming).await;
        if let Ok(Ok((ClaimResult::Leased(leased), sent_at))) = claimed {
            // The mark and the 202 are stored after the claim, so neither belongs to a caller who
            // was told that nothing was done.
            let is_stored = if let Some(place) = place
                && !place.has_turn()
                && leased.origin == Origin::First
            {
                // The caller gets its 202 before the turn.
                place.keep_through_stop();
                promise.mark(keys, &leased.lease, Instant::now() + service.storage_timeout).await
            } else {
                !promise.acceptance.is_accepted() || accepted::store(service, &leased.record).await
            };
            let _ = caller.send(match is_stored {
                true => Ok(ClaimResult::Leased(leased.clone())),
                false => Err(problems::outcome_pending_soon()),
            });
            return Some((leased, sent_at));
        }
        let is_unavailable = matches!(claimed, Ok(Err(StoreError::Unavailable(_))) | Err(_));
        if is_unavailable {
            service.waiting_room.storage_failed.notify_waiters();
        }
        // The request may line up again at once, and must not find itself in the queue.
        (*place, *permit) = (None, None);
        let error = match claimed {
            Ok(Ok((result, _))) => {
                let _ = caller.send(Ok(result));
                return None;
            }
            Ok(Err(error)) => Some(error),
            Err(_elapsed) => None,
        };
        let is_refused = decision.refuse();
        let _ = caller.send(Err(match &error {
            _ if !is_refused => problems::outcome_pending_soon(),
            Some(error) => storage_problem(error),
            None => storage_problem(&StoreError::timed_out()),
        }));
        if error.is_none() {
            // A statement that has begun is not cut short.
            let _ = timeout(settings.lease, claiming).await;
        }
        leave(service, key, is_refused, refuse_at + settings.lease).await;
        None
    }

    async fn work(self, leased: LeasedKey, claim_sent_at: BootInstant) -> (Ended, bool) {
        let Self { service, key, order, place, mut permit, promise, .. } = self;
        permit.iter_mut().for_each(Permit::forget_key);
        let (settler, record) = (&service.settler, Arc::clone(&leased.record));
        let ended =
            settler.run_claim(leased, claim_sent_at, Trigger::Request, place, promise).await;
        drop(permit);
        // The next line wakes the duplicates, so they are counted first.
        let has_duplicate = matches!(ended.outcome, Outcome::Unclaimed(_))
            && (service.waiting_room.has(&key.digest) || service.waiting.has(&key.digest));
        service.note_outcome(&record, order.is_some(), &ended.outcome, claim_sent_at);
        (ended, has_duplicate)
    }
}

/// Leaves a claim that failed, but may be stored all the same. After a refusal it is undone, so that
/// nobody carries it out. Otherwise the next worker can start at once.
async fn leave(service: &Service, key: &NewKey, is_refused: bool, end: Instant) {
    let (keys, lease) =
        (&service.keys, Lease { digest: key.digest, token: key.lease_token.clone() });
    let leave = || async {
        if is_refused { keys.unclaim(&lease).await } else { keys.end_lease(&lease, None).await }
    };
    if let Err(error) = leave.retry(backoff()).when(until(end)).await {
        let reference = &key.reference;
        tracing::warn!(%error, %reference, "cannot undo a late claim; the release job settles it");
    }
    service.waiting.settled(&key.digest);
}
