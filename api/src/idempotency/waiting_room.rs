//! A request waits here for its turn at the gate, *before* it claims its key (contract, section 3,
//! "Waiting for a turn").
//!
//! Nothing is stored meanwhile. So a crash, a stop, or a caller who hangs up leaves no key behind
//! whose outcome somebody must find out.

use std::collections::HashSet;
use std::sync::{Arc, Mutex, PoisonError};

use entity::key::{KeyDigest, Record, State};
use entity::lifecycle::gives_way;
use jobs::booking::NoEffect;
use jobs::gate::{Kind, Lane, Priority, Ticket};
use tokio::sync::{Notify, OwnedSemaphorePermit, Semaphore};
use tokio::time::{Instant, timeout_at};

use super::claim::NewClaim;
use super::request::{Action, IdempotentRequest};
use super::wait_policy::WaitPolicy;
use super::{order, precondition, problems};
use crate::problem::Problem;
use crate::server::memory;
use crate::state::Service;
use crate::storage::storage_unavailable;

#[derive(Debug)]
pub(crate) struct WaitingRoom {
    /// The part of `REQUEST_MEMORY` that waiting requests may take. The rest stays free for replays
    /// and reads.
    memory: Arc<Semaphore>,
    /// The keys of the requests that wait.
    keys: Mutex<HashSet<KeyDigest>>,
    storage_failed: Notify,
}

impl WaitingRoom {
    pub(crate) fn new(request_memory: usize) -> Self {
        Self {
            memory: Arc::new(Semaphore::new(request_memory / 4 * 3)),
            keys: Mutex::default(),
            storage_failed: Notify::new(),
        }
    }

    /// Sends all who wait away, because a claim could not be stored. Otherwise they would find that
    /// out a few at a time.
    pub(super) fn storage_failed(&self) {
        self.storage_failed.notify_waiters();
    }

    /// `None`: the room is full.
    fn take_memory(&self) -> Option<OwnedSemaphorePermit> {
        let bytes = memory::share().map_or(0, |share| share.num_permits());
        Arc::clone(&self.memory).try_acquire_many_owned(u32::try_from(bytes).ok()?).ok()
    }

    /// `None`: another request with this key waits already.
    fn take_seat(&self, key: KeyDigest) -> Option<Seat<'_>> {
        let is_new = self.keys.lock().unwrap_or_else(PoisonError::into_inner).insert(key);
        is_new.then(|| Seat { room: self, key })
    }
}

struct Seat<'a> {
    room: &'a WaitingRoom,
    key: KeyDigest,
}

impl Drop for Seat<'_> {
    fn drop(&mut self) {
        self.room.keys.lock().unwrap_or_else(PoisonError::into_inner).remove(&self.key);
    }
}

/// What the work of a request takes along from here.
#[derive(Debug, Default)]
pub(super) struct Place {
    /// It may still wait, if the caller gets a 202. Without one, the worker takes its own.
    pub(super) ticket: Option<Ticket>,
    _memory: Option<OwnedSemaphorePermit>,
}

pub(super) enum Entry {
    /// Claim the key now.
    Now(Place),
    /// Time has passed, so check the request once more, and then claim.
    Waited(Place),
    /// The record of the key answers the request. Claim no new key.
    NoWork,
}

/// Waits until the request may claim its key. `new`: `None` if only a key that exists may be
/// claimed.
///
/// # Errors
/// There was no turn in time, or no room. This request has claimed nothing and sent nothing.
pub(super) async fn enter(
    service: &Service,
    request: &IdempotentRequest,
    policy: &WaitPolicy,
    new: Option<&NewClaim>,
) -> Result<Entry, Problem> {
    let mut ticket = service.settler.gate().line_up(lane(request, new), Priority::New);
    if ticket.has_turn() {
        return Ok(Entry::Now(Place { ticket: Some(ticket), _memory: None }));
    }
    // Replays and conflicts need no turn.
    let record = find(service, request).await?;
    if !would_work(service, request, record.as_ref(), new.is_some()).await? {
        return Ok(Entry::NoWork);
    }
    precondition::refuse_if_busy(service, request).await?;

    let room = &service.waiting_room;
    let seat = room.take_seat(request.digest);
    if seat.is_none() && !policy.accepts_202() && Instant::now() >= policy.duplicate_until {
        return Err(problems::key_is_waiting());
    }
    // The first request with this key waits too, and may book at any moment.
    let is_duplicate = seat.is_none();
    let Some(memory) = room.take_memory() else {
        return Err(no_turn(service, request, is_duplicate || record.is_some()));
    };
    if record.is_some_and(|record| {
        matches!(record.state, State::InProgress { .. }) && record.last_possible_send_ms().is_some()
    }) {
        // The outcome is unknown already, so a crash loses nothing. The lease keeps other retries
        // out while the worker waits.
        return Ok(Entry::Now(Place { ticket: None, _memory: Some(memory) }));
    }
    let waited = tokio::select! {
        biased;
        () = room.storage_failed.notified() => return Err(storage_unavailable()),
        waited = timeout_at(policy.answer_at, ticket.wait()) => waited,
    };
    // A 202 names a reservation, so it needs the claim now.
    if waited.unwrap_or(policy.accepts_202()) {
        return Ok(Entry::Waited(Place { ticket: Some(ticket), _memory: Some(memory) }));
    }
    drop(ticket);
    // A duplicate may have claimed the key meanwhile, also in another process. Then "nothing was
    // booked" would be untrue.
    let record = find(service, request).await?;
    match would_work(service, request, record.as_ref(), true).await? {
        true => Err(no_turn(service, request, is_duplicate || record.is_some())),
        false => Ok(Entry::NoWork),
    }
}

fn lane(request: &IdempotentRequest, new: Option<&NewClaim>) -> Lane {
    let details = match &request.action {
        Action::Create(details) => Some(details),
        Action::Change { .. } | Action::Cancel { .. } => {
            new.and_then(|new| new.before.as_ref()).map(|before| &before.details)
        }
    };
    Lane::new(&request.account, details.map_or("", |details| &details.item_code), Kind::Send)
}

async fn find(service: &Service, request: &IdempotentRequest) -> Result<Option<Record>, Problem> {
    Ok(service.find(&request.digest).await?.filter(|record| !record.is_expired()))
}

/// Whether a claim would begin work. It only decides who waits: the claim itself decides who works.
async fn would_work(
    service: &Service,
    request: &IdempotentRequest,
    record: Option<&Record>,
    may_be_new: bool,
) -> Result<bool, Problem> {
    let would_take = match record {
        None => may_be_new,
        Some(record) if request.fingerprints.contains(&record.fingerprint) => {
            matches!(record.state, State::Released { .. }) || record.lease_left_ms() == Some(0)
        }
        Some(record) => may_be_new && request.order().is_some() && gives_way(record),
    };
    Ok(would_take && order::reservation(service, request).await?.is_none())
}

/// `is_in_use`: the key is stored, or another request has it. Only a key that is not in use
/// certainly has no send and no hold.
fn no_turn(service: &Service, request: &IdempotentRequest, is_in_use: bool) -> Problem {
    let retry_after_s = service.settler.gate().retry_after_s();
    match is_in_use {
        true => problems::outcome_pending_soon().retry_after_s(retry_after_s),
        false => problems::unclaimed(NoEffect::Busy { retry_after_s }, request.action.operation()),
    }
}
