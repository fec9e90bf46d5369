//! The steps of the model, and which of them are possible in a state.

use entity::key::KeyState;
use jobs::engine::settle::report_policy::ResponseKind;

use crate::mutations::Mutation;
use crate::reports::{self, BrokenAssumption};
use crate::settings::Settings;
use crate::state::{State, WorkerKind, WorkerStage};
use crate::{closing, deadline, unsent};

/// The booking system's response to a call, as its worker sees it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Reply {
    Booked,
    /// The call books, but the worker cannot read the booking (`reports.rs`).
    Unreadable(ResponseKind),
    /// `copy_books`: a proxy sent our request twice. The first copy books, and this refusal answers
    /// the second.
    Refused {
        copy_books: bool,
    },
    /// No connection, or 401, 403, 404, 405 or 429.
    NoEffect,
    /// A timeout, a broken connection or a 5xx response. The call takes effect later, or never.
    Unknown {
        takes_effect: bool,
    },
}

impl Reply {
    /// Whether this is how the system normally responds, so that it counts as no fault.
    pub const fn is_confirmation(self) -> bool {
        matches!(self, Self::Booked | Self::Unreadable(_))
    }
}

/// One step. `worker` and `send` are indexes into the lists of the state. `retries`: the worker of
/// a request tries again, because `ANSWER_WITHIN` is not over.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Action {
    /// One tick passes.
    Tick,
    DeadlinePasses,
    /// A client sends its request, for the first time or again, and a worker starts.
    Request,
    /// Only with a mutation: a request finds no reservation for its order.
    FindNoReservation,
    /// A request with another body reads a key of the order that is replaceable.
    ReadForOtherBody,
    /// That request deletes the key. Its claim is a [`Action::Request`] like any other.
    ReplaceKey,
    Unsent(unsent::UnsentStep),
    Closing(closing::ClosingStep),
    /// The release job takes over a key with a stale lease.
    TakeOver,
    /// The release job asks again about an unknown key.
    Recheck,
    /// The release job starts the final check of a released key.
    FinalCheck,
    /// An operator resolves an unknown key and says what is true.
    Resolve,
    /// A worker vanishes. The call that it was waiting for takes effect later, or never.
    Crash {
        worker: usize,
        takes_effect: bool,
    },
    /// The heartbeat renews the lease.
    Renew {
        worker: usize,
    },
    /// The heartbeat finds that the lease is lost, and the worker stops immediately.
    NoticeLostLease {
        worker: usize,
        takes_effect: bool,
    },
    /// The booking system reads the booking for a lookup.
    ReadBooking {
        worker: usize,
    },
    /// The result of the lookup reaches the worker.
    LookupReturns {
        worker: usize,
    },
    /// The lookup is inconclusive.
    LookupFails {
        worker: usize,
        retries: bool,
    },
    /// The worker checks its lease and whether it may send.
    CheckLease {
        worker: usize,
    },
    Send {
        worker: usize,
    },
    /// The worker gets the response to its call, or a timeout.
    SendReturns {
        worker: usize,
        reply: Reply,
        retries: bool,
    },
    /// The worker commits a report.
    StoreReport {
        worker: usize,
        retries: bool,
    },
    /// A call that no worker waits for takes effect.
    TakeEffect {
        send: usize,
    },
    /// The worker stores its outcome, if the key still has its lease token.
    StoreOutcome {
        worker: usize,
    },
}

/// Collects the steps that are possible in this state.
pub fn push_enabled_actions(settings: &Settings, state: &State, actions: &mut Vec<Action>) {
    if tick_may_pass(settings, state) {
        actions.push(Action::Tick);
    }
    if state.workers.len() < settings.workers {
        push_worker_starts(settings, state, actions);
    }
    if settings.order {
        push_order_actions(settings, state, actions);
    }
    if settings.deadline_passes && deadline::may_pass(state) {
        actions.push(Action::DeadlinePasses);
    }
    if settings.accepts {
        unsent::push_enabled_actions(settings, state, actions);
    }
    if settings.closes {
        closing::push_enabled_actions(settings, state, actions);
    }
    if settings.operator && state.key.is_some_and(|k| k.state == KeyState::OutcomeUnknown) {
        actions.push(Action::Resolve);
    }
    for worker in 0..state.workers.len() {
        push_worker_actions(settings, state, worker, actions);
    }
    for send in 0..state.in_flight.len() {
        if send == 0 || state.in_flight[send] != state.in_flight[send - 1] {
            actions.push(Action::TakeEffect { send });
        }
    }
}

/// A tick may pass unless it would break an assumption.
fn tick_may_pass(settings: &Settings, state: &State) -> bool {
    state.in_flight.iter().all(|s| s.left > 1)
        && !reports::forbids_tick(settings, state)
        && state.workers.iter().all(|w| match w.stage {
            WorkerStage::LeaseChecked { age, .. } => age < settings.pause_before_send,
            WorkerStage::Sent { left, .. } => left > 1,
            WorkerStage::LookingUp { .. }
            | WorkerStage::LookupRead { .. }
            | WorkerStage::ReadyToSend
            | WorkerStage::StoringReport
            | WorkerStage::Ending(_) => true,
        })
}

/// The conditions of `entity/src/lifecycle/order.rs`.
fn push_order_actions(settings: &Settings, state: &State, actions: &mut Vec<Action>) {
    if settings.mutation == Some(Mutation::ReservationCheckedBeforeClaim)
        && !state.has_reservation()
        && !state.found_no_reservation
    {
        actions.push(Action::FindNoReservation);
    }
    let is_replaceable = state.key.is_some_and(|key| match key.state {
        KeyState::Completed => key.response.is_some_and(|response| !response.booked),
        KeyState::Released => {
            key.next_check.is_none()
                || settings.mutation == Some(Mutation::ReplacedBeforeFinalCheck)
        }
        KeyState::InProgress | KeyState::OutcomeUnknown => false,
    });
    match state.other_body {
        Some(_) => actions.push(Action::ReplaceKey),
        None if is_replaceable => actions.push(Action::ReadForOtherBody),
        None => {}
    }
}

fn push_worker_starts(settings: &Settings, state: &State, actions: &mut Vec<Action>) {
    let may_request = match &state.key {
        None => state.references.len() < settings.references,
        Some(key) => match key.state {
            KeyState::InProgress => key.lease.is_some_and(|left| left <= 0),
            KeyState::Released => true,
            KeyState::Completed | KeyState::OutcomeUnknown => false,
        },
    };
    let order_has_reservation =
        settings.order && state.has_reservation() && !state.found_no_reservation;
    // A closed order stops claims, but no takeover.
    let is_closed = state.order.is_closed()
        && !state.found_open
        && !settings.has_mutation(Mutation::PostIgnoresClosing)
        && state.key.is_none_or(|key| key.state == KeyState::Released);
    if may_request && !order_has_reservation && !is_closed && state.budget.requests > 0 {
        actions.push(Action::Request);
    }
    let Some(key) = &state.key else { return };
    let stale = key.lease.is_none_or(|left| left <= 0);
    let due = key.next_check == Some(0);
    match key.state {
        KeyState::InProgress if stale => actions.push(Action::TakeOver),
        KeyState::OutcomeUnknown if stale && due => actions.push(Action::Recheck),
        KeyState::Released if due && settings.capabilities.lookup => {
            actions.push(Action::FinalCheck)
        }
        KeyState::InProgress
        | KeyState::OutcomeUnknown
        | KeyState::Released
        | KeyState::Completed => {}
    }
}

fn push_worker_actions(
    settings: &Settings,
    state: &State,
    worker: usize,
    actions: &mut Vec<Action>,
) {
    let w = state.workers[worker];
    // The steps of two equal workers lead to equal states.
    if worker > 0 && state.workers[worker - 1] == w {
        return;
    }
    let faults = state.budget.faults > 0;
    // Only the worker of a request tries again by itself, until `ANSWER_WITHIN`. One that sends an
    // accepted request queues again.
    let retries: &[bool] =
        if w.kind == WorkerKind::Request || w.is_untouched { &[true, false] } else { &[false] };
    let has_sent = matches!(w.stage, WorkerStage::Sent { .. });
    match w.stage {
        WorkerStage::LookingUp { .. } => actions.push(Action::ReadBooking { worker }),
        WorkerStage::LookupRead { .. } => {
            actions.push(Action::LookupReturns { worker });
            if faults {
                actions
                    .extend(retries.iter().map(|&retries| Action::LookupFails { worker, retries }));
            }
        }
        WorkerStage::ReadyToSend if unsent::must_clear_unsent_mark(settings, &w) => {}
        WorkerStage::ReadyToSend => actions.push(Action::CheckLease { worker }),
        WorkerStage::LeaseChecked { .. } => actions.push(Action::Send { worker }),
        WorkerStage::Sent { .. } => {
            for reply in reports::confirmations(settings) {
                actions.push(Action::SendReturns { worker, reply, retries: false });
            }
            if faults {
                let reference = &state.references[usize::from(w.reference)];
                let replies = [
                    Reply::Refused { copy_books: false },
                    Reply::Refused { copy_books: true },
                    Reply::NoEffect,
                    Reply::Unknown { takes_effect: true },
                    Reply::Unknown { takes_effect: false },
                ];
                for reply in replies {
                    // With deduplication, a repeated send gets the existing booking and no refusal.
                    let is_refused = matches!(reply, Reply::Refused { .. });
                    if is_refused
                        && reference.bookings > 0
                        && crate::booking::deduplicates(settings, reference)
                        && settings.unreadable.is_none()
                    {
                        continue;
                    }
                    let books_unheard = matches!(
                        reply,
                        Reply::Refused { copy_books: true } | Reply::Unknown { takes_effect: true }
                    );
                    if books_unheard
                        && reports::rules_out(settings, BrokenAssumption::ResponseIsLost)
                    {
                        continue;
                    }
                    // Assumption: a lookup shows what a copy did. Without working lookups, there are
                    // no copies.
                    if reply == (Reply::Refused { copy_books: true })
                        && (!settings.capabilities.lookup || settings.denies_all)
                        && !settings.hidden_copies
                    {
                        continue;
                    }
                    actions.extend(retries.iter().map(|&retries| Action::SendReturns {
                        worker,
                        reply,
                        retries,
                    }));
                }
            }
        }
        WorkerStage::StoringReport => {
            actions.extend(retries.iter().map(|&retries| Action::StoreReport { worker, retries }));
        }
        WorkerStage::Ending(_) => actions.push(Action::StoreOutcome { worker }),
    }
    let is_ending = matches!(w.stage, WorkerStage::Ending(_));
    let fates: &[bool] = if has_sent { &[true, false] } else { &[false] };
    let must_store_report =
        reports::owes_report(&w) && reports::rules_out(settings, BrokenAssumption::WorkerVanishes);
    if state.budget.crashes > 0 && !must_store_report {
        actions.extend(fates.iter().map(|&takes_effect| Action::Crash { worker, takes_effect }));
    }
    if w.kind != WorkerKind::FinalCheck && !is_ending {
        let renewable = state.key.is_some_and(|k| !k.ended_by_worker && k.lease.is_some());
        if !w.has_token || !renewable {
            actions.extend(
                fates.iter().map(|&takes_effect| Action::NoticeLostLease { worker, takes_effect }),
            );
        } else if w.lease_left < crate::settings::LEASE {
            actions.push(Action::Renew { worker });
        }
    }
}
