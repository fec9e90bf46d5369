//! The database.
//!
//! `entity::key::next` decides every transition. The conditions of the SQL statements in
//! `entity/src/lifecycle` are written again here.

use std::sync::atomic::{AtomicU16, Ordering};

use entity::key::{Event, KeyState, next};
use entity::lifecycle::LeaseOrigin;
use strum::VariantArray as _;

use crate::deadline::Deadline;
use crate::mutations::Mutation;
use crate::settings::{LEASE, RETENTION, Settings};
use crate::state::{
    FinalResponse, IfNotFound, Key, MaybeSent, Outcome, Reference, State, StepAfterNotFound,
    Worker, WorkerKind, WorkerStage, next_recheck_count,
};
use crate::worker::{backoff_ticks, begin};

/// Records which events have happened in a run, so that a test can notice a model in which too
/// little happens.
#[derive(Debug, Default)]
pub struct SeenEvents(AtomicU16);

impl SeenEvents {
    fn add(&self, event: Event) {
        self.0.fetch_or(1 << event as u16, Ordering::Relaxed);
    }

    /// The events that have not happened.
    pub fn missing(&self) -> Vec<Event> {
        let seen = self.0.load(Ordering::Relaxed);
        Event::VARIANTS.iter().copied().filter(|e| seen & (1 << *e as u16) == 0).collect()
    }
}

#[derive(Debug, Clone, Copy)]
pub struct Store<'a> {
    pub settings: &'a Settings,
    pub seen: &'a SeenEvents,
}

impl Store<'_> {
    /// Applies the event to the key. Returns false if the event is not possible in the key's state:
    /// the statement would change no row.
    pub fn transition(&self, state: &mut State, event: Event) -> bool {
        let from = state.key.map(|k| k.state);
        let Ok(to) = next(from, event) else { return false };
        self.seen.add(event);
        // The mark *not sent* is written only under a lease that has not been ended.
        state.late_mark &= event == Event::Renew;
        match to {
            Some(to) => {
                if let Some(key) = &mut state.key {
                    key.state = to;
                    key.is_marked &= to == KeyState::InProgress;
                    if matches!(to, KeyState::Completed | KeyState::Released) {
                        key.deadline = Deadline::None;
                    }
                }
            }
            None => {
                state.key = None;
                invalidate_tokens(state);
            }
        }
        true
    }

    /// A request claims a new or released key, or takes over a stale lease (`claim.rs`).
    pub fn claim_or_take_over(&self, state: &mut State) -> bool {
        let (event, origin) = match state.key.map(|k| k.state) {
            None => {
                if !self.claim_new_key(state) {
                    return false;
                }
                let worker = Worker {
                    is_first: true,
                    is_untouched: self.settings.accepts,
                    ..self.new_lease_holder(state, WorkerKind::Request)
                };
                state.workers.push(begin(self.settings, worker, LeaseOrigin::First, state));
                return true;
            }
            Some(KeyState::InProgress) => (Event::TakeOver, LeaseOrigin::TakeOver),
            Some(KeyState::Released) => (Event::Claim, LeaseOrigin::AfterRelease),
            Some(KeyState::Completed | KeyState::OutcomeUnknown) => return false,
        };
        if !self.transition(state, event) {
            return false;
        }
        self.new_attempt(state);
        let Some(key) = &mut state.key else { return false };
        key.expires = None;
        key.next_check = None;
        if event == Event::Claim {
            key.deadline = Deadline::of_claim(self.settings.accepts);
        }
        // Like `Attempt::restore_accepted_state`: this retry may wait like a new request.
        let is_like_new = event == Event::Claim && key.maybe_sent.is_none();
        let mut worker = self.new_lease_holder(state, WorkerKind::Request);
        worker.is_untouched |= is_like_new && self.settings.accepts;
        state.workers.push(begin(self.settings, worker, origin, state));
        true
    }

    fn claim_new_key(&self, state: &mut State) -> bool {
        let Ok(Some(to)) = next(None, Event::Claim) else { return false };
        self.seen.add(Event::Claim);
        let reference = u8::try_from(state.references.len()).unwrap_or(u8::MAX);
        state.references.push(Reference::default());
        state.key = Some(Key {
            state: to,
            reference,
            lease: Some(LEASE),
            ended_by_worker: false,
            maybe_sent: None,
            recheck_count: 0,
            next_check: None,
            expires: (self.settings.mutation == Some(Mutation::RetentionFromClaim))
                .then_some(RETENTION),
            response: None,
            is_marked: false,
            deadline: Deadline::of_claim(self.settings.accepts),
            has_report: false,
        });
        true
    }

    /// A worker takes over a key with a stale lease or rechecks an unknown one (`lease.rs`).
    pub fn lease_and_start_worker(
        &self,
        state: &mut State,
        event: Event,
        origin: LeaseOrigin,
        kind: WorkerKind,
    ) -> bool {
        if !self.transition(state, event) {
            return false;
        }
        self.new_attempt(state);
        let worker = self.new_lease_holder(state, kind);
        state.workers.push(begin(self.settings, worker, origin, state));
        true
    }

    /// Like `next_attempt_sql` in `entity`. A worker that vanished may have sent until its lease
    /// ended, so it counts as having done so, unless the key has the mark *not sent*. The new
    /// attempt keeps that mark.
    fn new_attempt(&self, state: &mut State) {
        invalidate_tokens(state);
        let Some(key) = &mut state.key else { return };
        if let Some(left) = key.lease
            && !key.ended_by_worker
            && !key.is_marked
            && self.settings.mutation != Some(Mutation::VanishedWorkerNotCounted)
        {
            let stale_for = left.saturating_neg().max(0);
            let is_short = self.settings.has_mutation(Mutation::ShortWaitAfterCrash);
            let delay = if is_short { 0 } else { self.settings.late_call_delay() };
            let age = (stale_for - delay).min(self.settings.window());
            key.maybe_sent = later_of(key.maybe_sent, Some(age));
        }
        key.ended_by_worker = false;
        key.lease = Some(LEASE);
    }

    /// The worker that has just got the lease of the key.
    fn new_lease_holder(&self, state: &State, kind: WorkerKind) -> Worker {
        let key = state.key.unwrap_or_else(|| unreachable!("the key was just leased"));
        Worker {
            kind,
            has_token: true,
            lease_left: LEASE,
            reference: key.reference,
            // Only the release job reads the count. For a request, it would multiply the states.
            recheck_count: if kind == WorkerKind::Job { key.recheck_count } else { 0 },
            maybe_sent: key.maybe_sent.map(|age| MaybeSent { age, own: false }),
            absent: false,
            is_untouched: key.is_marked,
            may_be_marked: key.is_marked,
            deadline: key.deadline.for_worker(kind),
            is_first: false,
            has_report: key.has_report,
            stage: WorkerStage::ReadyToSend,
        }
    }

    /// Starts a final check (`take_final_checks`). Postponing the next one keeps other processes
    /// from making the same check.
    pub fn take_final_check(&self, state: &mut State) -> bool {
        let Some(key) = &mut state.key else { return false };
        key.next_check = Some(i16::from(LEASE));
        state.workers.push(Worker {
            kind: WorkerKind::FinalCheck,
            has_token: true,
            lease_left: 0,
            reference: key.reference,
            recheck_count: key.recheck_count,
            maybe_sent: None,
            absent: false,
            is_untouched: false,
            may_be_marked: false,
            deadline: Deadline::None,
            is_first: false,
            has_report: false,
            // A final check ignores `if_not_found`: only the lookup itself counts.
            stage: WorkerStage::LookingUp {
                if_not_found: IfNotFound { certain: true, then: StepAfterNotFound::Stop },
            },
        });
        true
    }

    pub fn renew(&self, state: &mut State, worker: usize) -> bool {
        let w = state.workers[worker];
        if !w.has_token
            || state.key.is_none_or(|k| k.ended_by_worker)
            || !self.transition(state, Event::Renew)
        {
            return false;
        }
        if let Some(key) = &mut state.key {
            key.lease = Some(LEASE);
        }
        state.workers[worker].lease_left = LEASE;
        true
    }

    /// Stores the outcome of a worker. If the worker has lost its lease, nothing changes.
    pub fn store_outcome(&self, state: &mut State, worker: Worker, outcome: Outcome) {
        let has_token = worker.has_token;
        let own_sent = worker.maybe_sent.filter(|m| m.own).map(|m| m.age);
        let ignores_token = self.settings.mutation == Some(Mutation::FinalizeWithoutToken);
        match outcome {
            Outcome::Booked | Outcome::Rejected => {
                if has_token || ignores_token {
                    let response = FinalResponse {
                        reference: worker.reference,
                        booked: outcome == Outcome::Booked,
                    };
                    self.complete(state, Event::Finalize, response);
                }
            }
            // The statement also spares an accepted key. The model does not, to check the rules alone.
            Outcome::Unclaim => {
                if has_token {
                    self.transition(state, Event::Unclaim);
                }
            }
            Outcome::Release | Outcome::FinalRelease => {
                if has_token && self.transition(state, Event::Release) {
                    self.set_released_columns(state, own_sent, outcome == Outcome::FinalRelease);
                }
            }
            Outcome::MarkUnknown { next_check } => {
                if has_token
                    && self.transition(state, Event::MarkUnknown)
                    && let Some(key) = &mut state.key
                {
                    key.lease = None;
                    key.ended_by_worker = false;
                    key.recheck_count = next_recheck_count(key.recheck_count);
                    key.next_check = next_check;
                    key.maybe_sent = later_of(key.maybe_sent, own_sent);
                }
            }
            Outcome::EndLease | Outcome::PutBack => {
                if has_token
                    && self.transition(state, Event::EndLease)
                    && let Some(key) = &mut state.key
                {
                    key.lease = Some(0);
                    key.ended_by_worker = true;
                    key.is_marked |= outcome == Outcome::PutBack;
                    key.maybe_sent = later_of(key.maybe_sent, own_sent);
                }
            }
            Outcome::FindLate | Outcome::ConfirmAbsence | Outcome::Postpone => {
                self.end_final_check(state, worker, outcome)
            }
        }
    }

    /// Sets the columns of a key that was just released.
    fn set_released_columns(&self, state: &mut State, own_sent: Option<i8>, is_final: bool) {
        let final_check = self.settings.capabilities.lookup
            && !is_final
            && self.settings.mutation != Some(Mutation::NoFinalCheck);
        if let Some(key) = &mut state.key {
            key.lease = None;
            key.ended_by_worker = false;
            key.recheck_count = 0;
            key.next_check = final_check.then_some(i16::from(self.settings.window()));
            key.expires = (!final_check).then_some(RETENTION);
            key.maybe_sent = later_of(key.maybe_sent, own_sent);
        }
    }

    /// Stores the result of a final check (`final_check.rs`, `find_late`). The statements compare
    /// the state and the attempt number.
    fn end_final_check(&self, state: &mut State, worker: Worker, outcome: Outcome) {
        let Some(key) = state.key else { return };
        if !worker.has_token && self.settings.mutation != Some(Mutation::FinalCheckWithoutAttempt) {
            return;
        }
        if outcome == Outcome::FindLate {
            self.complete(
                state,
                Event::FindLate,
                FinalResponse { reference: worker.reference, booked: true },
            );
            return;
        }
        if key.expires.is_some() || !self.transition(state, Event::ConfirmAbsence) {
            return;
        }
        if let Some(key) = &mut state.key {
            if outcome == Outcome::ConfirmAbsence {
                key.next_check = None;
                key.expires = Some(RETENTION);
            } else {
                key.next_check = Some(backoff_ticks(worker.recheck_count));
                key.recheck_count = next_recheck_count(key.recheck_count);
            }
        }
    }

    /// Stores the final response together with the reservation (`finalize.rs`). Every caller gets
    /// this response from now on.
    pub fn complete(&self, state: &mut State, event: Event, response: FinalResponse) {
        if !self.transition(state, event) {
            return;
        }
        if let Some(key) = &mut state.key {
            key.lease = None;
            key.ended_by_worker = false;
            key.next_check = None;
            key.maybe_sent = None;
            key.recheck_count = 0;
            key.response = Some(response);
            // With this mutation, the retention has been counting since the claim.
            if self.settings.mutation != Some(Mutation::RetentionFromClaim) {
                key.expires = Some(RETENTION);
            }
        }
        if response.booked {
            state.references[usize::from(response.reference)].confirmed = true;
        }
        state.contradicted |= state.final_response.is_some_and(|earlier| earlier != response);
        state.final_response = Some(response);
    }

    /// An operator resolves an unknown key and says what is true (`resolve.rs`). "Not booked" has
    /// to wait until no call is in flight.
    pub fn resolve(&self, state: &mut State) -> bool {
        let Some(key) = state.key else { return false };
        if key.lease.is_some_and(|left| left > 0)
            && self.settings.mutation != Some(Mutation::ResolveUnderLease)
        {
            return false;
        }
        if state.references[usize::from(key.reference)].bookings > 0 {
            self.complete(
                state,
                Event::Finalize,
                FinalResponse { reference: key.reference, booked: true },
            );
            return true;
        }
        let in_flight = state.in_flight.iter().any(|s| s.reference == key.reference);
        let waited_for = state
            .workers
            .iter()
            .any(|w| w.reference == key.reference && matches!(w.stage, WorkerStage::Sent { .. }));
        if in_flight || waited_for || !self.transition(state, Event::Release) {
            return false;
        }
        self.set_released_columns(state, None, false);
        if let Some(key) = &mut state.key {
            key.maybe_sent = None;
        }
        true
    }

    /// One tick passes for the key. If its retention is over, it is deleted.
    pub fn tick(&self, state: &mut State) {
        let Some(key) = &mut state.key else { return };
        let wait = self.settings.window() + self.settings.late_call_delay();
        key.lease = key.lease.map(|left| (left - 1).max(-wait));
        key.maybe_sent = key.maybe_sent.map(|age| self.settings.age_after_tick(age));
        key.next_check = key.next_check.map(|left| (left - 1).max(0));
        key.expires = key.expires.map(|left| left - 1);
        if key.expires.is_none_or(|left| left > 0) {
            return;
        }
        if self.settings.mutation == Some(Mutation::RetentionFromClaim)
            && key.state != KeyState::Completed
        {
            state.key = None;
            invalidate_tokens(state);
        } else {
            self.expire(state);
        }
    }

    /// Deletes the key of an order for another body, if it is still as that request read it
    /// (`order.rs`).
    pub fn delete_replaceable_key(&self, state: &mut State) {
        if state.other_body.take() == Some(true)
            || self.settings.mutation == Some(Mutation::ReplacedWithoutAttempt)
        {
            self.expire(state);
        }
    }

    fn expire(&self, state: &mut State) {
        if self.transition(state, Event::Expire) {
            // The guarantees hold for as long as the key is stored. The next request begins a new
            // life of the key.
            state.life = u8::try_from(state.references.len()).unwrap_or(u8::MAX);
            state.final_response = None;
        }
    }
}

/// The later of two moments, given by their ages.
fn later_of(a: Option<i8>, b: Option<i8>) -> Option<i8> {
    match (a, b) {
        (Some(a), Some(b)) => Some(a.min(b)),
        (one, None) | (None, one) => one,
    }
}

pub fn invalidate_tokens(state: &mut State) {
    state.late_mark = false;
    state.other_body = state.other_body.map(|_| false);
    for worker in &mut state.workers {
        worker.has_token = false;
    }
}
