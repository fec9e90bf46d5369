//! Step 4: claims the key of a request and starts its work. From the claim on, the work goes on
//! whatever becomes of the request.

use std::sync::Arc;

use entity::key::{KeyDigests, Record};
use entity::lifecycle::{ClaimMode, ClaimResult, LeaseOrigin, LeasedKey, NewKey, Precondition};
use entity::tables::reservation::Reservation;
use jobs::engine::settle::policy::Trigger;
use jobs::engine::settle::{AcceptanceDecision, AttemptResult, AttemptSetup, Outcome};
use jobs::limiter::QueuePlace;
use jobs::process::boot_clock::{BootInstant, millis};
use jobs::process::telemetry::{REQUEST_ID, traceparent};
use tokio::sync::oneshot;
use tokio::time::Instant;
use tracing::Instrument as _;
use uuid::Uuid;

use super::keyed::{KeyedRequest, RequestIntent};
use super::precondition::{ClaimPrecondition, refuse_or_withdraw_unsettled};
use super::response::KeyedResponse;
use super::send_claim::claim_with_timeout;
use super::wait_policy::WaitPolicy;
use super::waiting_room::MemoryPermit;
use super::{accepted, problems, stored};
use crate::problem::Problem;
use crate::server::memory;
use crate::state::Service;

pub(super) enum ClaimOutcome {
    Work(RunningWork),
    /// The key was completed already.
    Replay(KeyedResponse),
    /// The key or its reservation is not as the request expected.
    TryAgain,
}

/// The key is ours, and its work has begun.
pub(super) struct RunningWork {
    pub(super) record: Arc<Record>,
    pub(super) outcome: oneshot::Receiver<FinishedWork>,
    pub(super) acceptance: AcceptanceDecision,
    /// Dropping it tells the worker that the caller no longer waits.
    pub(super) caller: Arc<()>,
}

pub(super) struct FinishedWork {
    pub(super) ended: AttemptResult,
    /// The key was unclaimed while a duplicate request was waiting, and that duplicate may still
    /// book.
    pub(super) has_duplicate: bool,
}

/// Claims the key. `new` has the preconditions that a new key has passed. Without it, the claim
/// takes only a stored key, and inserts none.
///
/// # Errors
/// The problem that the caller gets, within `DATABASE_ACQUIRE_TIMEOUT`. This request sends nothing
/// to the booking system.
pub(super) async fn claim_and_start_work(
    service: &Arc<Service>,
    request: &KeyedRequest,
    policy: &WaitPolicy,
    new: Option<ClaimPrecondition>,
    place: Option<QueuePlace>,
    permit: Option<MemoryPermit>,
) -> Result<ClaimOutcome, Problem> {
    let read_at = BootInstant::now();
    let mode = if new.is_some() { ClaimMode::Insert } else { ClaimMode::Existing };
    let ClaimPrecondition { precondition, before } = new.unwrap_or_default();
    // A permit means that the request has waited, and the reservation may have changed meanwhile.
    // Drop our copy then, so that the worker reads it again.
    let before = if permit.is_some() { None } else { before };
    let caller = Arc::new(());
    let mut setup = AttemptSetup::default();
    setup.caller = Arc::downgrade(&caller);
    let acceptance = AcceptanceDecision::new(policy.preference.retry_for);
    setup.acceptance = acceptance.clone();
    if policy.accepts_immediately() {
        // Accept the request before the work starts. This caller always gets a 202, so a failed
        // call must not undo the claim.
        let _ = acceptance.accept();
    }
    let claim = ClaimTask {
        service: Arc::clone(service),
        key: Arc::new(new_key(service, request, precondition)),
        order: request.intent.order_number().map(str::to_owned),
        mode,
        place,
        permit,
        setup,
    };
    let (claimed, result) = oneshot::channel();
    let (finished, outcome) = oneshot::channel();
    let memory = memory::share();
    // Box this large future, because spawning a task copies it several times.
    let work = Box::pin(async move {
        // Keep the request's share of `REQUEST_MEMORY` until the work ends, even if the caller
        // hangs up.
        let _memory = memory;
        claim.run(RequestChannels { claimed, finished }, before).await;
    });
    let request_id = REQUEST_ID.try_with(Clone::clone).unwrap_or_default();
    let tasks = service.settler.tasks();
    tasks.spawn(REQUEST_ID.scope(request_id, work).instrument(tracing::Span::current()));

    match result.await.unwrap_or_else(|_panicked| Err(Problem::internal()))? {
        ClaimResult::Leased(leased) => Ok(ClaimOutcome::Work(RunningWork {
            record: leased.record,
            outcome,
            acceptance,
            caller,
        })),
        // Do not replay an order here. It must show its current reservation, which the next try
        // reads.
        ClaimResult::Completed { response, expires_in_ms }
            if !matches!(request.intent, RequestIntent::Order { .. }) =>
        {
            Ok(ClaimOutcome::Replay(stored::replay_and_cache(
                service,
                request,
                &response,
                read_at,
                expires_in_ms,
            )))
        }
        // Refuse if another change is in progress. Otherwise try again, so that step 2 can name the
        // failed precondition.
        ClaimResult::PreconditionFailed => {
            refuse_or_withdraw_unsettled(service, request).await.map(|()| ClaimOutcome::TryAgain)
        }
        _ => {
            // Remember that the key exists, so that further duplicates read it instead of trying a
            // claim.
            service.known.insert(*request.digest.as_bytes(), ());
            Ok(ClaimOutcome::TryAgain)
        }
    }
}

fn new_key(
    service: &Service,
    request: &KeyedRequest,
    precondition: Option<Precondition>,
) -> NewKey {
    let reference = Uuid::now_v7().to_string();
    let number = request.intent.client_reference();
    NewKey {
        digest: request.digest,
        other_case: request.other_case,
        order: number.map(|number| KeyDigests::of_order(&request.account, number)),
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

/// The state of the task that claims the key and does the work. It outlives a caller who hangs up.
struct ClaimTask {
    service: Arc<Service>,
    key: Arc<NewKey>,
    order: Option<String>,
    mode: ClaimMode,
    place: Option<QueuePlace>,
    permit: Option<MemoryPermit>,
    setup: AttemptSetup,
}

/// The channels over which the task reports to its request. The request may have ended already.
struct RequestChannels {
    claimed: oneshot::Sender<Result<ClaimResult, Problem>>,
    finished: oneshot::Sender<FinishedWork>,
}

impl ClaimTask {
    /// Claims the key, and does its work if the key is ours. `before` is its reservation.
    async fn run(mut self, caller: RequestChannels, before: Option<Arc<Reservation>>) {
        let taken =
            claim_with_timeout(&self.service, &self.key, self.order.clone(), self.mode).await;
        if let Ok((ClaimResult::Leased(leased), sent_at)) = taken {
            let _ = caller.claimed.send(if self.store_202(&leased).await {
                Ok(ClaimResult::Leased(leased.clone()))
            } else {
                Err(problems::outcome_pending_retry_soon())
            });
            let _ = caller.finished.send(self.work(LeasedKey { before, ..leased }, sent_at).await);
            return;
        }
        // Leave the limiter's queue before reporting. The request may queue again immediately, and
        // would otherwise look like its own duplicate.
        drop(self);
        match taken {
            Ok((result, _)) => drop(caller.claimed.send(Ok(result))),
            Err(failed) => {
                let _ = caller.claimed.send(Err(failed.problem()));
                failed.clean_up().await;
            }
        }
    }

    /// Stores the 202 if the caller is to get one, and returns false if that fails. This follows
    /// the claim, so no 202 is stored for a caller who was told that nothing was done.
    async fn store_202(&mut self, leased: &LeasedKey) -> bool {
        let Self { service, place, setup, .. } = self;
        if let Some(place) = place
            && !place.has_slot()
            && leased.origin == LeaseOrigin::First
        {
            // The caller gets its 202 while the work still waits for a slot. Mark the key as not
            // sent, so that another worker can send it after a crash.
            place.keep_during_shutdown();
            let until = Instant::now() + service.storage_timeout;
            return setup.accept_and_mark_unsent(&service.keys, leased, until).await;
        }
        !setup.acceptance.is_accepted()
            || accepted::store_202(service, &leased.record, &setup.acceptance).await.is_some()
    }

    async fn work(self, leased: LeasedKey, claim_sent_at: BootInstant) -> FinishedWork {
        let Self { service, key, order, place, mut permit, setup, .. } = self;
        if let Some(permit) = &mut permit {
            permit.forget_key();
        }
        let settler = &service.settler;
        let record = Arc::clone(&leased.record);
        let ended =
            settler.run_attempt(leased, claim_sent_at, Trigger::Request, place, setup).await;
        drop(permit);
        // Look for waiting duplicates first, because `record_outcome` wakes them and they then
        // leave.
        let has_duplicate = matches!(ended.outcome, Outcome::Unclaimed(_))
            && has_waiting_duplicate(&service, key.digests());
        service.record_outcome(&record, order.is_some(), &ended.outcome, claim_sent_at);
        FinishedWork { ended, has_duplicate }
    }
}

/// Whether another request of this process waits with this key.
fn has_waiting_duplicate(service: &Service, key: KeyDigests) -> bool {
    let waits_for_its_slot = service.waiting_room.contains_key(key);
    let waits_for_our_outcome = key.both().any(|digest| service.waiting.has(&digest));
    waits_for_its_slot || waits_for_our_outcome
}
