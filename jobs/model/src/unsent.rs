//! The mark *not sent*, which saves an accepted request when its worker vanishes.
//!
//! In these runs, the caller of each claim has a 202. Any worker that may write the mark may do
//! so before each call, or not.

use entity::key::{Event, KeyState};
use jobs::engine::settle::policy::Step;

use crate::actions::Action;
use crate::mutations::Mutation;
use crate::settings::Settings;
use crate::state::{FinalResponse, Outcome, State, Worker, WorkerStage};
use crate::store::{Store, invalidate_tokens};
use crate::worker::enter_step;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum UnsentStep {
    /// The worker writes the mark. `is_late`: its statement arrives later, or never.
    Mark { worker: usize, is_late: bool },
    /// That statement arrives.
    LateMark,
    /// The worker commits "sending", which clears the mark.
    Sending { worker: usize },
    /// The worker stops waiting: its process stops, an outage begins, or the deadline has passed.
    Stop { worker: usize },
    /// A `DELETE` of the reservation stores a refusal.
    Withdraw,
}

/// Whether the worker must commit "sending" before it checks its lease.
pub fn must_clear_unsent_mark(settings: &Settings, worker: &Worker) -> bool {
    worker.may_be_marked && !settings.has_mutation(Mutation::SendingNotCommitted)
}

pub fn push_enabled_actions(settings: &Settings, state: &State, actions: &mut Vec<Action>) {
    let mut push = |step| actions.push(Action::Unsent(step));
    for (worker, w) in state.workers.iter().enumerate() {
        if w.stage != WorkerStage::ReadyToSend {
            continue;
        }
        if w.may_be_marked {
            push(UnsentStep::Sending { worker });
            push(UnsentStep::Stop { worker });
        } else if w.is_untouched && w.has_token {
            push(UnsentStep::Mark { worker, is_late: false });
            push(UnsentStep::Mark { worker, is_late: true });
        }
    }
    if state.late_mark {
        push(UnsentStep::LateMark);
    }
    let Some(key) = state.key.filter(|key| key.state == KeyState::InProgress) else { return };
    if key.is_marked || settings.has_mutation(Mutation::WithdrawWithoutMark) {
        push(UnsentStep::Withdraw);
    }
}

impl Store<'_> {
    pub fn apply_unsent_step(&self, state: &mut State, step: UnsentStep) {
        let breaks = |mutation| self.settings.has_mutation(mutation);
        match step {
            UnsentStep::Mark { worker, is_late } => {
                state.workers[worker].may_be_marked = true;
                if is_late {
                    state.late_mark = true;
                } else {
                    set_unsent_mark(state, true);
                }
            }
            UnsentStep::LateMark => {
                state.late_mark = false;
                set_unsent_mark(state, true);
            }
            UnsentStep::Sending { worker } => {
                let has_token = state.workers[worker].has_token;
                if !has_token && !breaks(Mutation::SendingWithoutToken) {
                    state.workers.remove(worker);
                } else if state.order.is_closed() {
                    state.workers[worker].stage = WorkerStage::Ending(Outcome::Rejected);
                } else {
                    state.workers[worker].may_be_marked = false;
                    set_unsent_mark(state, false);
                    // Its version is higher than that of the statement which is still on its way.
                    state.late_mark &= breaks(Mutation::MarkWithoutVersion);
                }
            }
            UnsentStep::Stop { worker } => {
                state.workers[worker] =
                    enter_step(self.settings, state.workers[worker], Step::Stop, state);
            }
            UnsentStep::Withdraw => self.refuse(state),
        }
    }

    /// Completes the key with a refusal, without a lease.
    pub fn refuse(&self, state: &mut State) {
        let Some(key) = state.key else { return };
        invalidate_tokens(state);
        let response = FinalResponse { reference: key.reference, booked: false };
        self.complete(state, Event::Finalize, response);
    }
}

fn set_unsent_mark(state: &mut State, is_marked: bool) {
    if let Some(key) = &mut state.key
        && key.state == KeyState::InProgress
    {
        key.is_marked = is_marked;
    }
}
