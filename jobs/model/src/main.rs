//! Checks the guarantees of the service for every order of events within small bounds.
//!
//! `docs/develop/testing.md` says how to run it. `runs.rs` contains the tests.
//!
//! Clients retry. Workers pause, vanish or lose their lease between any two steps. Calls take
//! effect late or never, a proxy sends a copy, lookups answer late, retention ends, and an operator
//! decides truthfully. The guarantees must hold in every state, even if all workers vanish then.
//! `mutations.rs` breaks each rule and each assumption, and requires a counter-example.
//!
//! The bounds are two workers, two requests, one vanished worker, one lost response and two lives
//! of the key. An order adds a request with another body, and allows one booking in all lives.
//!
//! `unsent.rs` adds an unsent request with a 202, which must be booked without its caller.
//! `deadline.rs` lets its deadline pass at any moment. These runs have one life of the key, and only
//! one request if the order is cancelled too.
//! `closing.rs` cancels an order at any moment. `holds.rs` models systems that hold first and
//! confirm later, and `approval.rs` a booking that waits for approval. `reports.rs` adds a system
//! that books, responds unreadably and denies the booking, and `denies_all` one whose lookups find
//! nothing.
#![expect(clippy::print_stdout, reason = "the tests print figures and counter-examples")]

mod actions;
mod approval;
mod booking;
mod closing;
mod deadline;
mod holds;
mod mutations;
mod properties;
mod reports;
mod runs;
mod settings;
mod state;
mod store;
mod trace;
mod unsent;
mod worker;

use entity::key::Event;
use entity::lifecycle::LeaseOrigin;
use stateright::{Model, Property};

use actions::{Action, push_enabled_actions};
use settings::Settings;
use state::{State, WorkerKind, WorkerStage};
use store::{SeenEvents, Store};

/// One run of the model checker.
#[derive(Debug)]
pub struct ModelCheck {
    settings: Settings,
    seen: SeenEvents,
    verdicts: properties::VerdictCache,
}

impl ModelCheck {
    fn new(settings: Settings) -> Self {
        Self {
            settings,
            seen: SeenEvents::default(),
            verdicts: properties::VerdictCache::default(),
        }
    }

    /// Applies the action to the state. Returns false if it changes nothing.
    fn apply(&self, state: &mut State, action: Action) -> bool {
        let settings = &self.settings;
        let store = Store { settings, seen: &self.seen };
        let changed = match action {
            Action::Tick => {
                self.tick(state);
                true
            }
            Action::DeadlinePasses => {
                deadline::pass(state);
                true
            }
            Action::Request => {
                state.budget.requests -= 1;
                store.claim_or_take_over(state)
            }
            Action::FindNoReservation => {
                state.found_no_reservation = true;
                true
            }
            Action::ReadForOtherBody => {
                state.other_body = Some(true);
                true
            }
            Action::ReplaceKey => {
                store.delete_replaceable_key(state);
                true
            }
            Action::Unsent(step) => {
                store.apply_unsent_step(state, step);
                true
            }
            Action::Closing(step) => {
                store.apply_closing_step(state, step);
                true
            }
            Action::TakeOver => store.lease_and_start_worker(
                state,
                Event::TakeOver,
                LeaseOrigin::TakeOver,
                WorkerKind::Job,
            ),
            Action::Recheck => store.lease_and_start_worker(
                state,
                Event::Recheck,
                LeaseOrigin::Recheck,
                WorkerKind::Job,
            ),
            Action::FinalCheck => store.take_final_check(state),
            Action::Resolve => store.resolve(state),
            Action::Crash { worker, takes_effect } => {
                state.budget.crashes -= 1;
                remove_worker(state, worker, takes_effect);
                true
            }
            Action::NoticeLostLease { worker, takes_effect } => {
                remove_worker(state, worker, takes_effect);
                true
            }
            Action::Renew { worker } => store.renew(state, worker),
            Action::ReadBooking { worker } => {
                state.workers[worker] =
                    worker::read_booking(settings, state.workers[worker], state);
                true
            }
            Action::LookupReturns { worker } => {
                state.workers[worker] =
                    worker::lookup_returns(settings, state.workers[worker], state);
                true
            }
            Action::LookupFails { worker, retries } => {
                state.budget.faults -= 1;
                state.workers[worker] =
                    worker::lookup_fails(settings, state.workers[worker], state, retries);
                true
            }
            Action::CheckLease { worker } => {
                state.workers[worker] = worker::check_lease(settings, state.workers[worker], state);
                true
            }
            Action::Send { worker } => {
                state.workers[worker] = worker::send(settings, state.workers[worker]);
                true
            }
            Action::SendReturns { worker, reply, retries } => {
                if !reply.is_confirmation() {
                    state.budget.faults -= 1;
                }
                state.workers[worker] =
                    worker::send_returns(settings, state.workers[worker], state, reply, retries);
                true
            }
            Action::StoreReport { worker, retries } => {
                let reported = reports::store(state, state.workers[worker]);
                state.workers[worker] =
                    worker::after_inconclusive(settings, reported, state, retries);
                true
            }
            Action::TakeEffect { send } => {
                booking::take_effect(settings, state, send);
                true
            }
            Action::StoreOutcome { worker } => {
                let worker = state.workers.remove(worker);
                let WorkerStage::Ending(outcome) = worker.stage else { return false };
                store.store_outcome(state, worker, outcome);
                true
            }
        };
        state.normalize();
        changed
    }

    fn tick(&self, state: &mut State) {
        if let Some(retention) = self.settings.booking_key_retention {
            for reference in &mut state.references {
                reference.age = (reference.age + 1).min(retention);
            }
        }
        for worker in &mut state.workers {
            worker::tick(&self.settings, worker);
        }
        for send in &mut state.in_flight {
            send.left = (send.left - 1).max(0);
        }
        Store { settings: &self.settings, seen: &self.seen }.tick(state);
    }
}

/// Removes a worker. `takes_effect`: the call that it was waiting for takes effect later.
fn remove_worker(state: &mut State, worker: usize, takes_effect: bool) {
    let gone = state.workers.remove(worker);
    if let (WorkerStage::Sent { left, .. }, true) = (gone.stage, takes_effect) {
        booking::leave_in_flight(state, gone.reference, left);
    }
}

impl Model for ModelCheck {
    type State = State;
    type Action = Action;

    fn init_states(&self) -> Vec<State> {
        vec![State::new(self.settings.budget)]
    }

    fn actions(&self, state: &State, actions: &mut Vec<Action>) {
        push_enabled_actions(&self.settings, state, actions);
    }

    fn next_state(&self, last: &State, action: Action) -> Option<State> {
        let mut state = last.clone();
        self.apply(&mut state, action).then_some(state)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        properties::all()
    }
}
