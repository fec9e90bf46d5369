//! A system that was not written for our protocol: it books, responds in a form that we cannot read,
//! and denies the booking in every lookup. `report_policy.rs` decides what a worker does then.
//!
//! The rule protects a key only once its report is stored. So these runs assume that every call
//! which books gets its response, and that its worker neither vanishes nor loses its lease before it
//! has stored the report. `runs.rs` breaks each assumption.

use jobs::engine::settle::report_policy::{ReportAction, ReportFacts, ResponseKind, next_action};

use crate::actions::Reply;
use crate::mutations::Mutation;
use crate::settings::Settings;
use crate::state::{State, Worker, WorkerStage};

#[derive(Debug, Clone, Copy)]
pub struct UnreadableSystem {
    /// Whether it really deduplicates, whatever the settings claim. It may refuse the repetition.
    pub deduplicates: bool,
    pub broken_assumption: Option<BrokenAssumption>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum BrokenAssumption {
    /// A call books, but its worker gets no response.
    ResponseIsLost,
    /// A worker vanishes between its call and the commit of the report.
    WorkerVanishes,
    /// Another worker takes the key over in that time.
    LeaseExpires,
}

/// Whether the run has an unreadable system, and rules this event out.
pub fn rules_out(settings: &Settings, event: BrokenAssumption) -> bool {
    settings.unreadable.is_some_and(|system| system.broken_assumption != Some(event))
}

/// Like `CreationWorker::apply_report_rule`, up to the action. `has_report` is as it was when the
/// call began.
pub fn action(settings: &Settings, response: ResponseKind, has_report: bool) -> ReportAction {
    if settings.has_mutation(Mutation::NoReportRule) {
        return ReportAction::AsUsual;
    }
    let has_lookups = settings.capabilities.lookup;
    // The model keeps no count. A provisional success covers a worker that goes on instead.
    next_action(response, ReportFacts { has_report, has_lookups, unreadable_successes: None })
}

/// The responses with which the system confirms a booking.
pub fn confirmations(settings: &Settings) -> Vec<Reply> {
    if settings.unreadable.is_none() {
        return vec![Reply::Booked];
    }
    [ResponseKind::UnreadableSuccess, ResponseKind::ProvisionalSuccess]
        .map(Reply::Unreadable)
        .into()
}

/// Whether the worker's call may book, or has booked, and its report is not stored yet.
pub const fn owes_report(worker: &Worker) -> bool {
    matches!(
        worker.stage,
        WorkerStage::LeaseChecked { .. } | WorkerStage::Sent { .. } | WorkerStage::StoringReport
    )
}

/// Whether the next tick would let the lease of such a worker expire, against the assumption.
pub fn forbids_tick(settings: &Settings, state: &State) -> bool {
    rules_out(settings, BrokenAssumption::LeaseExpires)
        && state.workers.iter().any(owes_report)
        && state.key.and_then(|key| key.lease).is_some_and(|left| left <= 1)
}

/// The worker commits the report, if the key still has its lease token (`Keys::store_doubt`).
pub fn store(state: &mut State, worker: Worker) -> Worker {
    if let Some(key) = state.key.as_mut().filter(|_| worker.has_token) {
        key.has_report = true;
    }
    Worker { has_report: true, ..worker }
}
