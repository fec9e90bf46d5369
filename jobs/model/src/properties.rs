//! The guarantees of `docs/start/guarantees.md` as properties of states.
//!
//! Guarantees 3 and 4 are about the future. So the checker removes the workers from each state and
//! continues from there, once for each [`Continuation`]. The release job then runs once per tick,
//! and nothing more goes wrong.

use std::collections::HashMap;
use std::sync::{Mutex, PoisonError};

use entity::key::KeyState;
use stateright::Property;

use crate::actions::{Action, Reply, push_enabled_actions};
use crate::closing::OrderState;
use crate::deadline::Deadline;
use crate::settings::{FaultBudget, LEASE};
use crate::state::{Outcome, ReferenceIndex, State, WorkerStage};
use crate::{ModelCheck, closing, reports, unsent};

/// Guarantee 1.
pub const ONE_BOOKING: &str = "at most one booking";
/// Guarantee 2.
pub const ONE_RESPONSE: &str = "one final response";
/// Guarantee 3.
pub const NOT_STUCK: &str = "no key stays stuck";
/// Guarantee 4.
pub const NO_ORPHAN: &str = "no booking is orphaned";
pub const ACCEPTED_IS_BOOKED: &str = "a request with a 202 is booked";
/// A call may still begin if its caller has asked again, or if nothing else can reveal the outcome.
pub const NO_LATE_CALL: &str = "no booking call begins after the deadline";
pub const ACCEPTED_KEY_IS_KEPT: &str = "the key of a request with a 202 is not deleted";
pub const GIVEN_UP_TRULY: &str = "a request that is given up has no booking and gets none";
pub const CANCELLED_PERMANENTLY: &str = "no booking of a cancelled order stands";

/// The duration of two runs of the release job, in ticks.
const TWO_JOB_RUNS_TICKS: u32 = 2;
/// By then, time has settled everything that it can settle: sends in flight, rechecks, final checks
/// and the retention.
const MAX_TICKS: u32 = 100;

pub fn all() -> Vec<Property<ModelCheck>> {
    vec![
        Property::always(ONE_BOOKING, |check: &ModelCheck, state: &State| {
            let each = state.references.iter().all(|r| r.bookings <= 1);
            // The guarantee for an order covers all lives of its key.
            let first = if check.settings.order { 0 } else { usize::from(state.life) };
            each && state.references[first.min(state.references.len())..]
                .iter()
                .map(|r| r.bookings)
                .sum::<u8>()
                <= 1
        }),
        Property::always(ONE_RESPONSE, |_, state: &State| !state.contradicted),
        Property::always(NOT_STUCK, |check: &ModelCheck, state: &State| {
            check.verdict(state).not_stuck
        }),
        Property::always(NO_ORPHAN, |check: &ModelCheck, state: &State| {
            check.verdict(state).no_orphan
        }),
        Property::always(ACCEPTED_IS_BOOKED, |check: &ModelCheck, state: &State| {
            check.verdict(state).accepted_is_booked
        }),
        Property::always(NO_LATE_CALL, |_, state: &State| {
            let mut stages = state.workers.iter().map(|worker| worker.stage);
            !stages.any(|stage| matches!(stage, WorkerStage::LeaseChecked { is_late: true, .. }))
        }),
        Property::always(ACCEPTED_KEY_IS_KEPT, |_, state: &State| {
            state.key.is_none_or(|key| key.deadline == Deadline::None)
                || !is_about_to_store(state, Outcome::Unclaim)
        }),
        Property::always(GIVEN_UP_TRULY, |_, state: &State| {
            let Some(key) = state.key.filter(|key| key.deadline == Deadline::Passed) else {
                return true;
            };
            let is_released = is_about_to_store(state, Outcome::Release)
                || is_about_to_store(state, Outcome::FinalRelease);
            // A closed order may be released sooner, because its late booking is cancelled.
            !is_released || state.order.is_closed() || !has_or_may_get_booking(state, key.reference)
        }),
        Property::always(CANCELLED_PERMANENTLY, |_, state: &State| {
            state.order != OrderState::Cancelled
                || state.references.iter().all(|r| r.bookings <= u8::from(r.cancelled))
        }),
    ]
}

fn is_about_to_store(state: &State, outcome: Outcome) -> bool {
    state.workers.iter().any(|w| w.has_token && w.stage == WorkerStage::Ending(outcome))
}

fn has_or_may_get_booking(state: &State, reference: ReferenceIndex) -> bool {
    let is_calling =
        |stage| matches!(stage, WorkerStage::LeaseChecked { .. } | WorkerStage::Sent { .. });
    state.references[usize::from(reference)].bookings > 0
        || state.in_flight.iter().any(|call| call.reference == reference)
        || state.workers.iter().any(|w| w.reference == reference && is_calling(w.stage))
}

/// Whether guarantees 3 and 4 hold in the future of a state.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct LivenessVerdict {
    pub not_stuck: bool,
    pub no_orphan: bool,
    pub accepted_is_booked: bool,
}

impl LivenessVerdict {
    const GOOD: Self = Self { not_stuck: true, no_orphan: true, accepted_is_booked: true };
}

/// The verdicts by state without workers. Many states differ only in their workers, so this saves
/// most of the time.
pub type VerdictCache = Mutex<HashMap<State, LivenessVerdict>>;

/// Records the path, if someone is going to read it.
type PathRecorder<'a> = Option<&'a mut Vec<(State, Option<Action>)>>;

/// One way in which a state without workers may continue.
#[derive(Debug, Clone, Copy)]
struct Continuation {
    /// Calls that are in flight take effect at the last moment. Otherwise, they never do.
    takes_effect: bool,
    /// The booking system accepts new sends. Otherwise, it refuses them.
    accepts: bool,
    /// The client keeps retrying. Otherwise, it is gone.
    retries: bool,
}

impl Continuation {
    const ALL: [Self; 8] = {
        let mut all = [Self { takes_effect: false, accepts: false, retries: false }; 8];
        let mut i = 0;
        while i < 8 {
            all[i] = Self { takes_effect: i & 1 > 0, accepts: i & 2 > 0, retries: i & 4 > 0 };
            i += 1;
        }
        all
    };

    /// Picks the next step of a worker. Each worker has exactly one in each future.
    fn choose(self, actions: &[Action]) -> Option<Action> {
        let of_worker = |action: &&Action| match action {
            Action::SendReturns { reply, retries, .. } => {
                !retries
                    && if self.accepts {
                        reply.is_confirmation()
                    } else {
                        *reply == Reply::Refused { copy_books: false }
                    }
            }
            Action::StoreReport { retries, .. } => !retries,
            Action::ReadBooking { .. }
            | Action::LookupReturns { .. }
            | Action::Unsent(unsent::UnsentStep::Sending { .. })
            | Action::CheckLease { .. }
            | Action::Send { .. }
            | Action::StoreOutcome { .. } => true,
            _ => false,
        };
        let booked =
            |action: &&Action| matches!(action, Action::SendReturns { reply: Reply::Booked, .. });
        // A call cannot be refused if the booking exists and the booking system deduplicates.
        actions.iter().find(of_worker).or_else(|| actions.iter().find(booked)).copied()
    }
}

impl ModelCheck {
    /// The path from a state that breaks guarantee 3 or 4 to the point where this shows.
    pub fn path_to_violation(&self, state: &State) -> Vec<(State, Option<Action>)> {
        let start = Self::without_workers(state);
        for future in Continuation::ALL {
            let mut steps = Vec::new();
            let verdict = self.run_until_stable(start.clone(), future, Some(&mut steps));
            if verdict != LivenessVerdict::GOOD {
                return steps;
            }
        }
        Vec::new()
    }

    fn without_workers(state: &State) -> State {
        let mut start = state.clone();
        for worker in std::mem::take(&mut start.workers) {
            if let WorkerStage::Sent { left, .. } = worker.stage {
                crate::booking::leave_in_flight(&mut start, worker.reference, left);
            }
        }
        // Refusals count as faults, so a future needs a budget for them. `Continuation::choose`
        // never picks any other fault.
        start.budget = FaultBudget { requests: u8::MAX, crashes: 0, faults: u8::MAX };
        start.final_response = None;
        start.other_body = None;
        start.late_mark = false;
        start.normalize();
        start
    }

    fn verdict(&self, state: &State) -> LivenessVerdict {
        // By assumption, these workers do not vanish now. The states after their report are checked.
        if reports::rules_out(&self.settings, reports::BrokenAssumption::WorkerVanishes)
            && state.workers.iter().any(reports::owes_report)
        {
            return LivenessVerdict::GOOD;
        }
        let start = Self::without_workers(state);
        if let Some(verdict) =
            self.verdicts.lock().unwrap_or_else(PoisonError::into_inner).get(&start)
        {
            return *verdict;
        }
        let mut verdict = LivenessVerdict::GOOD;
        for future in Continuation::ALL {
            let one = self.run_until_stable(start.clone(), future, None);
            verdict = LivenessVerdict {
                not_stuck: verdict.not_stuck && one.not_stuck,
                no_orphan: verdict.no_orphan && one.no_orphan,
                accepted_is_booked: verdict.accepted_is_booked && one.accepted_is_booked,
            };
        }
        self.verdicts.lock().unwrap_or_else(PoisonError::into_inner).insert(start, verdict);
        verdict
    }

    /// Continues from a state without workers until nothing changes any more.
    fn run_until_stable(
        &self,
        mut state: State,
        future: Continuation,
        mut steps: PathRecorder<'_>,
    ) -> LivenessVerdict {
        let mut verdict = LivenessVerdict::GOOD;
        if !future.takes_effect {
            state.in_flight.clear();
        }
        let accepted = state.key.filter(|key| {
            key.deadline == Deadline::Ahead && future.accepts && !state.order.is_closed()
        });
        let deadline = u32::from(LEASE.unsigned_abs()) + TWO_JOB_RUNS_TICKS;
        for tick in 0..MAX_TICKS {
            while let Some(send) = state.in_flight.iter().position(|s| s.left <= 1) {
                self.apply_and_record(&mut state, Action::TakeEffect { send }, &mut steps);
            }
            self.run_job_and_retry(&mut state, future, &mut steps);
            let in_progress = state.key.is_some_and(|k| k.state == KeyState::InProgress);
            if in_progress && tick >= deadline && !future.retries {
                verdict.not_stuck = false;
            }
            if state.in_flight.is_empty() && (is_settled(&state) || self.needs_operator(&state)) {
                break;
            }
            self.apply_and_record(&mut state, Action::Tick, &mut steps);
        }
        let is_pending = matches!(state.order, OrderState::Closed | OrderState::HalfChecked);
        verdict.not_stuck &= (is_settled(&state) && !is_pending) || self.needs_operator(&state);
        verdict.accepted_is_booked = accepted.is_none_or(|key| {
            state.references[usize::from(key.reference)].confirmed
                || (!key.is_marked && self.needs_operator(&state))
        });
        verdict.no_orphan = state.references.iter().enumerate().all(|(i, reference)| {
            let waits_for_operator = state.key.is_some_and(|k| usize::from(k.reference) == i)
                && self.needs_operator(&state);
            (reference.bookings > 0) == reference.confirmed
                || (waits_for_operator && !reference.confirmed)
        });
        if let Some(steps) = steps {
            steps.push((state, None));
        }
        verdict
    }

    fn apply_and_record(
        &self,
        state: &mut State,
        action: Action,
        steps: &mut PathRecorder<'_>,
    ) -> bool {
        if let Some(steps) = steps {
            steps.push((state.clone(), Some(action)));
        }
        self.apply(state, action)
    }

    /// One run of the release job and one retry of the client, with everything that their workers
    /// do before the next tick.
    fn run_job_and_retry(
        &self,
        state: &mut State,
        future: Continuation,
        steps: &mut PathRecorder<'_>,
    ) {
        let mut actions = Vec::new();
        let mut retry = future.retries;
        loop {
            actions.clear();
            push_enabled_actions(&self.settings, state, &mut actions);
            let starts_worker = |action: &&Action| match action {
                Action::Request => retry && state.key.is_some(),
                Action::TakeOver | Action::Recheck | Action::FinalCheck => true,
                Action::Closing(step) => {
                    matches!(
                        step,
                        closing::ClosingStep::SettleKey | closing::ClosingStep::CancelReservations
                    )
                }
                _ => false,
            };
            let Some(action) =
                future.choose(&actions).or_else(|| actions.iter().find(starts_worker).copied())
            else {
                return;
            };
            retry &= action != Action::Request;
            if !self.apply_and_record(state, action, steps) {
                return;
            }
        }
    }

    /// Whether only an operator can settle the key: there may be a booking, but the booking system
    /// offers no lookup and does not deduplicate, or no longer does. A system that never shows
    /// its booking needs an operator too.
    fn needs_operator(&self, state: &State) -> bool {
        let Some(key) = &state.key else { return false };
        let reference = &state.references[usize::from(key.reference)];
        let capabilities = self.settings.capabilities;
        let service_can_settle = capabilities.lookup
            || (capabilities.idempotent && crate::booking::deduplicates(&self.settings, reference));
        key.state == KeyState::OutcomeUnknown
            && (key.has_report
                || self.settings.denies_all
                || (key.next_check.is_none() && !service_can_settle))
    }
}

/// Whether the only event left is the end of the retention.
fn is_settled(state: &State) -> bool {
    state.key.is_none_or(|k| match k.state {
        KeyState::Completed => true,
        KeyState::Released => k.expires.is_some(),
        KeyState::InProgress | KeyState::OutcomeUnknown => false,
    })
}
