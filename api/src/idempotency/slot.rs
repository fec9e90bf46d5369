//! Step 3: a request waits for a slot from the concurrency limiter, *before* it claims its key
//! (`docs/reference/http-api.md#waiting-for-a-slot`).
//!
//! Nothing is stored meanwhile. So a crash, a stop, or a caller who hangs up leaves no key behind
//! whose outcome somebody must find out.

use entity::key::{Operation, Record, State};
use jobs::booking::adapter::Fault;
use jobs::limiter::{CallKind, Lane, Priority, QueuePlace};
use tokio::time::{Instant, timeout_at};

use super::keyed::{KeyedRequest, RequestIntent};
use super::precondition::{self, ClaimPrecondition};
use super::problems;
use super::response::KeyedResponse;
use super::stored::{self, KeyReadResult};
use super::wait_policy::WaitPolicy;
use super::waiting_room::MemoryPermit;
use crate::problem::Problem;
use crate::server::memory;
use crate::state::Service;
use crate::storage::storage_unavailable;

pub(super) enum SlotWaitResult {
    /// The request may claim its key. The place has a slot, unless the caller is to get a 202
    /// first. Without a place, the worker queues by itself.
    MayClaim(Option<QueuePlace>, MemoryPermit),
    /// The request got no slot, but a duplicate has done the work meanwhile.
    Answered(KeyedResponse),
}

pub(super) fn enqueue(
    service: &Service,
    request: &KeyedRequest,
    new: Option<&ClaimPrecondition>,
) -> QueuePlace {
    let item_code = match &request.intent {
        RequestIntent::Create { item_code, .. } | RequestIntent::Order { item_code, .. } => {
            item_code
        }
        RequestIntent::Change { .. } | RequestIntent::Cancel { .. } => {
            new.and_then(|new| new.before.as_ref()).map_or("", |before| &before.details.item_code)
        }
    };
    let (lane, priority) = match is_cancellation(request) {
        // Cancellations go before new bookings, because they make an item available again.
        true => (Lane::of_cancellations(&request.account, item_code), Priority::Settling),
        false => (Lane::new(&request.account, item_code, CallKind::Send), Priority::New),
    };
    service.settler.limiter().enqueue(lane, priority)
}

const fn is_cancellation(request: &KeyedRequest) -> bool {
    matches!(request.intent, RequestIntent::Cancel { .. })
}

/// Waits until the request may claim its key. `unfinished` is the stored key, if there is one.
///
/// # Errors
/// The request got no slot in time, or the waiting room is full. It has claimed and sent nothing.
pub(super) async fn wait(
    service: &Service,
    request: &KeyedRequest,
    policy: &WaitPolicy,
    mut place: QueuePlace,
    unfinished: Option<&Record>,
) -> Result<SlotWaitResult, Problem> {
    precondition::refuse_or_withdraw_unsettled(service, request).await?;
    let room = &service.waiting_room;
    let is_duplicate = room.contains_key(request.digests());
    if is_duplicate && !policy.accepts_202() && Instant::now() >= policy.duplicate_deadline {
        return Err(problems::key_waits_for_slot());
    }
    let share = if is_cancellation(request) { None } else { memory::share() };
    let bytes = share.map_or(0, |share| share.num_permits());
    let Some(permit) = room.try_reserve(&request.account, request.digest, bytes) else {
        return Err(no_slot_problem(service, request, is_duplicate || unfinished.is_some()));
    };
    if unfinished.is_some_and(may_have_been_sent) {
        // Claim without waiting for a slot. The outcome is unknown already, so a crash makes
        // nothing worse, and the lease keeps other retries out.
        return Ok(SlotWaitResult::MayClaim(None, permit));
    }
    let has_slot = tokio::select! {
        biased;
        () = room.storage_failed.notified() => return Err(storage_unavailable()),
        has_slot = timeout_at(policy.response_deadline, place.wait()) => has_slot,
    };
    // After a timeout, a caller who accepts a 202 claims without a slot, because the 202 must name
    // a reservation.
    if has_slot.unwrap_or(policy.accepts_202()) {
        // The disk may have filled up meanwhile.
        service.check_suspect_storage().await?;
        return Ok(SlotWaitResult::MayClaim(Some(place), permit));
    }
    drop((place, permit));
    // Before saying "nothing was booked", check for a duplicate that still waits or has claimed the
    // key. Check the waiting room before the database, so that we cannot miss a duplicate that
    // moves from one to the other.
    let has_duplicate = room.contains_key(request.digests());
    match stored::read(service, request, policy).await? {
        KeyReadResult::Response(response) => Ok(SlotWaitResult::Answered(response)),
        KeyReadResult::Unfinished(_) => Err(no_slot_problem(service, request, true)),
        KeyReadResult::New => {
            if !has_duplicate && request.intent.operation() == Operation::Create {
                service.settler.call_log().log_no_slot(&request.account, &request.body);
            }
            Err(no_slot_problem(service, request, has_duplicate))
        }
    }
}

fn may_have_been_sent(record: &Record) -> bool {
    matches!(record.state, State::InProgress { .. }) && record.last_possible_send_ms().is_some()
}

/// Returns the problem for a request that got no slot. `is_in_use` means that the key is stored or
/// a duplicate waits. In that case we must not say that nothing was booked.
fn no_slot_problem(service: &Service, request: &KeyedRequest, is_in_use: bool) -> Problem {
    let retry_after_s = service.settler.limiter().retry_after_s();
    if is_in_use {
        problems::outcome_pending_retry_soon().retry_after_s(retry_after_s)
    } else {
        problems::unclaimed(&Fault::NoTurn { retry_after_s }, &request.intent)
    }
}
