//! The mark *not sent*, which saves an accepted request when its worker vanishes.
//!
//! In these runs, the caller of each new key has a 202. Any worker that may write the mark may do
//! so before each call, or not.

use entity::key::{Event, KeyState};
use entity::lifecycle::LeaseOrigin;

use crate::actions::Action;
use crate::mutations::Mutation;
use crate::settings::Settings;
use crate::state::{FinalResponse, Outcome, State, Worker, WorkerKind, WorkerStage};
use crate::store::{Store, invalidate_tokens};
use crate::worker::stop;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum UnsentStep {
    /// The worker writes the mark. `is_late`: its statement arrives later, or never.
    Mark { worker: usize, is_late: bool },
    /// That statement arrives.
    LateMark,
    /// The worker commits "sending", which clears the mark.
    Sending { worker: usize },
    /// The worker stops waiting: its process stops, or the accepted request `is_overdue`.
    Stop { worker: usize, is_overdue: bool },
    /// A `DELETE` of the reservation stores a refusal.
    Withdraw,
    /// `RETRY_ACCEPTED_FOR` ends. To a process of 0.5.0, every key without the mark looks like
    /// this.
    RunOut,
    /// A process of 0.4.0 takes the key over. It knows nothing of the mark.
    OldTakeOver(WorkerKind),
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
            push(UnsentStep::Stop { worker, is_overdue: false });
            push(UnsentStep::Stop { worker, is_overdue: true });
        } else if w.is_untouched && w.has_token {
            push(UnsentStep::Mark { worker, is_late: false });
            push(UnsentStep::Mark { worker, is_late: true });
        }
    }
    if state.late_mark {
        push(UnsentStep::LateMark);
    }
    if state.key.is_some_and(|key| key.is_accepted && !key.is_marked) {
        push(UnsentStep::RunOut);
    }
    let Some(key) = state.key.filter(|key| key.state == KeyState::InProgress) else { return };
    if key.is_marked || settings.has_mutation(Mutation::WithdrawWithoutMark) {
        push(UnsentStep::Withdraw);
    }
    let is_stale = key.lease.is_some_and(|left| left <= 0);
    // It would also claim a closed order, which the contract says.
    if key.is_marked && is_stale && !settings.closes && state.workers.len() < settings.workers {
        push(UnsentStep::OldTakeOver(WorkerKind::Job));
        if state.budget.requests > 0 {
            push(UnsentStep::OldTakeOver(WorkerKind::Request));
        }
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
            UnsentStep::Stop { worker, is_overdue } => {
                let outcome = stop(self.settings, &state.workers[worker], state, is_overdue);
                state.workers[worker].stage = WorkerStage::Ending(outcome);
            }
            UnsentStep::RunOut => state.key.iter_mut().for_each(|key| key.is_accepted = false),
            UnsentStep::Withdraw => self.refuse(state),
            UnsentStep::OldTakeOver(kind) => {
                state.budget.requests -= u8::from(kind == WorkerKind::Request);
                set_unsent_mark(state, false);
                self.lease_and_start_worker(state, Event::TakeOver, LeaseOrigin::TakeOver, kind);
                set_unsent_mark(state, breaks(Mutation::MarkOutlivesItsAttempt));
            }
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
