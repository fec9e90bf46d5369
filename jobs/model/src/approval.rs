//! A third, small model: a creation that waits for approval. A room decides at any time, staff may
//! move the request out of the search, a second send may still arrive, and the caller may withdraw.
//! The search may lag, and a cache may answer with its copy of an earlier search.
//!
//! `freshness.rs` and `approval_policy.rs` decide every step. The steps are written again, after
//! `jobs/src/engine/settle/approval.rs`. A worker may vanish after any call.

use jobs::booking::freshness::{LookupStamp, WriteHistory};
use jobs::engine::settle::approval_policy::{ApprovalFacts, ApprovalStep, ObservedBooking};
use stateright::{Checker, Model, Property};

/// Time passes in steps of one in-flight window.
const WINDOW_MS: i64 = 70_000;
const MAX_TIME_MS: i64 = 3 * WINDOW_MS;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
enum BookingRow {
    /// Its call is in flight.
    Coming,
    Pending,
    Booked,
    /// Approved for another hour.
    BookedOtherwise,
    Ended,
    /// It never existed, or its cancellation has deleted it.
    Gone,
}

impl BookingRow {
    const fn is_active(self) -> bool {
        matches!(self, Self::Pending | Self::Booked | Self::BookedOtherwise)
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Hash)]
struct State {
    /// The row that a response has named, and that of an earlier call without a response.
    rows: [BookingRow; 2],
    /// Staff have moved the first row out of the search.
    is_hidden: bool,
    /// The rows as a search that lags still shows them.
    replica: [BookingRow; 2],
    /// A search that a cache has kept, and its time.
    cache: Option<((ObservedBooking, usize), i64)>,
    now_ms: i64,
    writes: WriteHistory,
    is_unwanted: bool,
    /// The row whose id the key has stored.
    named: usize,
    /// A lookup: the facts at its beginning, what it saw, and the row.
    lookup: Option<(ApprovalFacts, ObservedBooking, usize)>,
    end: Option<ApprovalStep>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Action {
    Set(usize, BookingRow),
    Hide,
    WaitPasses,
    RequestWithdrawal,
    Replicate,
    LookUp(LookupSource),
    /// A cancellation leaves the row like this or is lost, and its worker `survives` it or not.
    Act {
        leaves: Option<BookingRow>,
        survives: bool,
    },
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum LookupSource {
    Primary,
    Replica,
    Cache,
}

#[derive(Default)]
struct ApprovalsModel {
    /// Takes any response for proof that every call was answered.
    trusts_one_response: bool,
    /// Takes a booking that has vanished for one that has ended.
    trusts_absence: bool,
    /// Takes a cached search for a new one.
    ignores_age: bool,
    /// Stores a withdrawal only after its response.
    marks_afterwards: bool,
}

impl ApprovalsModel {
    fn look_up(&self, state: &State, rows: [BookingRow; 2]) -> (ObservedBooking, usize) {
        let shown = |at: &usize| !(state.is_hidden && *at == 0);
        let standing = Vec::from_iter((0..2).filter(shown).filter(|at| rows[*at].is_active()));
        match (standing.first().map(|at| (rows[*at], *at)), rows[state.named]) {
            (Some((BookingRow::Pending, at)), _) => (ObservedBooking::Pending, at),
            (Some((BookingRow::Booked, at)), _) => (ObservedBooking::Booked, at),
            (Some((_, at)), _) => (ObservedBooking::BookedWithOtherValues, at),
            (None, BookingRow::Ended) if !state.is_hidden => (ObservedBooking::Ended, state.named),
            (None, _) if self.trusts_absence => (ObservedBooking::Ended, state.named),
            (None, _) => (ObservedBooking::Absent, state.named),
        }
    }
}

impl Model for ApprovalsModel {
    type State = State;
    type Action = Action;

    fn init_states(&self) -> Vec<State> {
        let state = |other| State {
            rows: [BookingRow::Pending, other],
            is_hidden: false,
            replica: [BookingRow::Gone; 2],
            cache: None,
            now_ms: 0,
            writes: WriteHistory {
                window_ms: WINDOW_MS,
                called_at_ms: Some(0),
                answered_at_ms: (other == BookingRow::Gone || self.trusts_one_response)
                    .then_some(0),
                ..WriteHistory::default()
            },
            is_unwanted: false,
            named: 0,
            lookup: None,
            end: None,
        };
        vec![state(BookingRow::Gone), state(BookingRow::Coming)]
    }

    fn actions(&self, state: &State, actions: &mut Vec<Action>) {
        for (at, row) in state.rows.into_iter().enumerate() {
            let next: &[BookingRow] = match row {
                // A system that makes a second row beside an active one books twice by itself.
                BookingRow::Coming if state.rows[0].is_active() => &[BookingRow::Gone],
                BookingRow::Coming => &[BookingRow::Pending, BookingRow::Gone],
                BookingRow::Pending => {
                    &[BookingRow::Booked, BookingRow::BookedOtherwise, BookingRow::Ended]
                }
                _ => &[],
            };
            actions.extend(next.iter().map(|row| Action::Set(at, *row)));
        }
        actions.push(Action::RequestWithdrawal);
        if state.rows[0] == BookingRow::Pending && state.writes.withdrawn_at_ms.is_none() {
            actions.push(Action::Hide);
        }
        actions.push(Action::Replicate);
        if state.rows[1] != BookingRow::Coming && state.now_ms < MAX_TIME_MS {
            actions.push(Action::WaitPasses);
        }
        if state.end.is_none() {
            actions.extend(
                [LookupSource::Primary, LookupSource::Replica, LookupSource::Cache]
                    .map(Action::LookUp),
            );
            actions.push(Action::Act { leaves: None, survives: false });
            for leaves in [Some(BookingRow::Ended), Some(BookingRow::Gone)] {
                actions.extend([true, false].map(|survives| Action::Act { leaves, survives }));
            }
        }
    }

    fn next_state(&self, last: &State, action: Action) -> Option<State> {
        let mut state = last.clone();
        match action {
            Action::Set(at, row) => state.rows[at] = row,
            Action::Hide => state.is_hidden = true,
            Action::Replicate => state.replica = state.rows,
            Action::WaitPasses => {
                (state.now_ms, state.replica) = (state.now_ms + WINDOW_MS, state.rows)
            }
            Action::RequestWithdrawal => state.is_unwanted = true,
            Action::LookUp(source) => {
                let ((seen, at), made_ms) = match source {
                    LookupSource::Primary => (self.look_up(&state, state.rows), state.now_ms),
                    LookupSource::Replica => (self.look_up(&state, state.replica), state.now_ms),
                    LookupSource::Cache => state.cache?,
                };
                state.cache = Some(((seen, at), made_ms));
                // No response has named this row.
                if at != state.named
                    && !matches!(seen, ObservedBooking::Ended | ObservedBooking::Absent)
                {
                    state.writes.answered_at_ms = None;
                    state.named = at;
                }
                let age_s = u32::try_from((state.now_ms - made_ms) / 1000).ok();
                let stamp = LookupStamp {
                    age_s: age_s.filter(|_| !self.ignores_age),
                    ..LookupStamp::at(state.now_ms)
                };
                let State { writes, is_unwanted, .. } = state;
                state.lookup = Some((
                    ApprovalFacts { is_change: false, is_unwanted, writes, stamp },
                    seen,
                    at,
                ));
            }
            Action::Act { leaves, survives } => {
                let (facts, seen, at) = state.lookup.take()?;
                let mut next = facts.next_step(seen);
                if facts.disproves_withdrawal(seen) {
                    state.writes.withdrawn_at_ms = None;
                }
                if next == ApprovalStep::Withdraw && state.rows[at].is_active() {
                    // A booking that vanishes after a lost withdrawal looks cancelled: a stated
                    // risk.
                    if leaves.is_none() && state.is_hidden {
                        return None;
                    }
                    state.rows[at] = leaves.unwrap_or(state.rows[at]);
                    if survives || !self.marks_afterwards {
                        state.writes.withdrawn_at_ms = Some(state.now_ms);
                    }
                    if survives {
                        next = facts.after_cancelled();
                    } else {
                        state.writes.called_at_ms = Some(state.now_ms);
                        state.writes.answered_at_ms = None;
                    }
                }
                let is_end = matches!(
                    next,
                    ApprovalStep::Confirm | ApprovalStep::Refuse | ApprovalStep::EndWithdrawn
                );
                state.end = is_end.then_some(next);
            }
        }
        Some(state)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![
            Property::always("nothing stands after a refusal", |_, state: &State| {
                matches!(state.end, None | Some(ApprovalStep::Confirm))
                    || !state.rows.iter().any(|row| row.is_active())
            }),
            Property::always("only an approved booking is confirmed", |_, state: &State| {
                state.end != Some(ApprovalStep::Confirm) || state.rows.contains(&BookingRow::Booked)
            }),
            Property::sometimes("a refusal before the wait is over", |_, state: &State| {
                state.end == Some(ApprovalStep::Refuse) && state.now_ms == 0
            }),
            Property::sometimes("a withdrawal before the wait is over", |_, state: &State| {
                state.end == Some(ApprovalStep::EndWithdrawn) && state.now_ms == 0
            }),
            Property::sometimes("the second row is confirmed", |_, state: &State| {
                state.end == Some(ApprovalStep::Confirm) && state.rows[1] == BookingRow::Booked
            }),
        ]
    }
}

#[test]
fn every_answer_about_a_waiting_booking_is_true() {
    ApprovalsModel::default().checker().spawn_bfs().join().assert_properties();
}

#[test]
fn one_response_or_an_absence_proves_no_refusal() {
    for rooms in [
        ApprovalsModel { trusts_one_response: true, ..ApprovalsModel::default() },
        ApprovalsModel { trusts_absence: true, ..ApprovalsModel::default() },
    ] {
        assert!(
            rooms
                .checker()
                .spawn_bfs()
                .join()
                .discovery("nothing stands after a refusal")
                .is_some()
        );
    }
}

#[test]
fn a_cancelled_booking_is_confirmed_without_the_age_or_the_early_mark() {
    for rooms in [
        ApprovalsModel { ignores_age: true, ..ApprovalsModel::default() },
        ApprovalsModel { marks_afterwards: true, ..ApprovalsModel::default() },
    ] {
        rooms
            .checker()
            .spawn_bfs()
            .join()
            .assert_any_discovery("only an approved booking is confirmed");
    }
}
