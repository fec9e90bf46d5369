//! The deadline of an accepted request. It may pass at any moment, so the model keeps no time for it.
//!
//! Like `jobs/src/engine/settle/deadline.rs`, which computes that time.

use crate::state::{State, WorkerKind};

/// The deadline as a key stores it, or as a worker sees it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum Deadline {
    /// The caller has no 202, or the key is settled.
    None,
    Ahead,
    /// Only for a worker: the deadline has passed, but its caller has asked again since.
    OneTry,
    Passed,
}

impl Deadline {
    /// The deadline that a claim stores. Each claim is a new request, also that of a released key.
    pub const fn of_claim(gets_202: bool) -> Self {
        if gets_202 { Self::Ahead } else { Self::None }
    }

    /// The deadline of a worker that takes a key with this one.
    pub const fn for_worker(self, kind: WorkerKind) -> Self {
        match (self, kind) {
            (Self::Passed, WorkerKind::Request) => Self::OneTry,
            _ => self,
        }
    }

    /// The first call that fails ends the one try.
    pub const fn after_failed_call(self) -> Self {
        match self {
            Self::OneTry => Self::Passed,
            Self::None | Self::Ahead | Self::Passed => self,
        }
    }

    const fn may_pass(self) -> bool {
        matches!(self, Self::Ahead | Self::OneTry)
    }
}

pub fn may_pass(state: &State) -> bool {
    state.key.is_some_and(|key| key.deadline.may_pass())
        || state.workers.iter().any(|worker| worker.deadline == Deadline::OneTry)
}

/// The deadline passes, or `ANSWER_WITHIN` ends the one try.
pub fn pass(state: &mut State) {
    let of_workers = state.workers.iter_mut().map(|worker| &mut worker.deadline);
    for deadline in of_workers.chain(state.key.as_mut().map(|key| &mut key.deadline)) {
        if deadline.may_pass() {
            *deadline = Deadline::Passed;
        }
    }
}
