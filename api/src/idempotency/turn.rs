//! Step 3: a request waits for its turn at the gate, *before* it claims its key
//! (`docs/reference/http-api.md#waiting-for-a-slot`).
//!
//! Nothing is stored meanwhile. So a crash, a stop, or a caller who hangs up leaves no key behind
//! whose outcome somebody must find out.

use entity::key::{Operation, Record, State};
use jobs::booking::adapter::Fault;
use jobs::gate::{Kind, Lane, Place, Priority};
use tokio::time::{Instant, timeout_at};

use super::keyed::{Intent, KeyedRequest};
use super::precondition::{self, NewClaim};
use super::problems;
use super::response::KeyedResponse;
use super::stored::{self, Stored};
use super::wait_policy::WaitPolicy;
use super::waiting_room::Permit;
use crate::problem::Problem;
use crate::server::memory;
use crate::state::Service;
use crate::storage::storage_unavailable;

pub(super) enum Waited {
    /// The request may claim its key. The place has a slot, unless the caller is to get a 202
    /// first. Without a place, the worker queues by itself.
    MayClaim(Option<Place>, Permit),
    /// The request got no slot, but a duplicate has done the work meanwhile.
    Answered(KeyedResponse),
}

pub(super) fn line_up(service: &Service, request: &KeyedRequest, new: Option<&NewClaim>) -> Place {
    let item_code = match &request.intent {
        Intent::Create { item_code } | Intent::Order { item_code, .. } => item_code,
        Intent::Change { .. } | Intent::Cancel { .. } => {
            new.and_then(|new| new.before.as_ref()).map_or("", |before| &before.details.item_code)
        }
    };
    let (lane, priority) = match is_cancellation(request) {
        // Cancellations go before new bookings, because they make an item available again.
        true => (Lane::of_cancellations(&request.account, item_code), Priority::Settling),
        false => (Lane::new(&request.account, item_code, Kind::Send), Priority::New),
    };
    service.settler.gate().line_up(lane, priority)
}

const fn is_cancellation(request: &KeyedRequest) -> bool {
    matches!(request.intent, Intent::Cancel { .. })
}

/// Waits until the request may claim its key. `unfinished` is the stored key, if there is one.
///
/// # Errors
/// The request got no slot in time, or the waiting room is full. It has claimed and sent nothing.
pub(super) async fn wait(
    service: &Service,
    request: &KeyedRequest,
    policy: &WaitPolicy,
    mut place: Place,
    unfinished: Option<&Record>,
) -> Result<Waited, Problem> {
    precondition::refuse_if_busy(service, request).await?;
    let room = &service.waiting_room;
    let is_duplicate = room.has(&request.digest);
    if is_duplicate && !policy.accepts_202() && Instant::now() >= policy.duplicate_until {
        return Err(problems::key_is_waiting());
    }
    let share = if is_cancellation(request) { None } else { memory::share() };
    let bytes = share.map_or(0, |share| share.num_permits());
    let Some(permit) = room.permit(&request.account, request.digest, bytes) else {
        return Err(no_turn(service, request, is_duplicate || unfinished.is_some()));
    };
    if unfinished.is_some_and(may_have_been_sent) {
        // Claim without waiting for a slot. The outcome is unknown already, so a crash makes
        // nothing worse, and the lease keeps other retries out.
        return Ok(Waited::MayClaim(None, permit));
    }
    let has_turn = tokio::select! {
        biased;
        () = room.storage_failed.notified() => return Err(storage_unavailable()),
        has_turn = timeout_at(policy.answer_at, place.wait()) => has_turn,
    };
    // After a timeout, a caller who accepts a 202 claims without a slot, because the 202 must name
    // a reservation.
    if has_turn.unwrap_or(policy.accepts_202()) {
        // The disk may have filled up meanwhile.
        service.check_suspect_storage().await?;
        return Ok(Waited::MayClaim(Some(place), permit));
    }
    drop((place, permit));
    // Before saying "nothing was booked", check for a duplicate that still waits or has claimed the
    // key. Check the waiting room before the database, so that we cannot miss a duplicate that
    // moves from one to the other.
    let has_duplicate = room.has(&request.digest);
    match stored::read(service, request, policy).await? {
        Stored::Answers(response) => Ok(Waited::Answered(response)),
        Stored::Unfinished(_) => Err(no_turn(service, request, true)),
        Stored::New => {
            if !has_duplicate && request.intent.operation() == Operation::Create {
                service.settler.journal().log_no_turn(&request.account, &request.body);
            }
            Err(no_turn(service, request, has_duplicate))
        }
    }
}

fn may_have_been_sent(record: &Record) -> bool {
    matches!(record.state, State::InProgress { .. }) && record.last_possible_send_ms().is_some()
}

/// Returns the problem for a request that got no slot. `is_in_use` means that the key is stored or
/// a duplicate waits. In that case we must not say that nothing was booked.
fn no_turn(service: &Service, request: &KeyedRequest, is_in_use: bool) -> Problem {
    let retry_after_s = service.settler.gate().retry_after_s();
    if is_in_use {
        problems::outcome_pending_soon().retry_after_s(retry_after_s)
    } else {
        problems::unclaimed(&Fault::NoTurn { retry_after_s }, &request.intent)
    }
}
