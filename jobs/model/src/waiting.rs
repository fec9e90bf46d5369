//! A third, small model: a creation that waits for approval. A room decides at any time, staff may
//! move the request out of the search, a second send may still arrive, and the caller may withdraw.
//! The search may lag, and a cache may answer with its copy of an earlier search.
//!
//! `freshness.rs` and `approval_policy.rs` decide every step. The steps are written again, after
//! `jobs/src/engine/settle/approval.rs`. A worker may vanish after any call.

use jobs::booking::freshness::{Stamp, Writes};
use jobs::engine::settle::approval_policy::{Next, Seen, Waiting};
use stateright::{Checker, Model, Property};

/// Time passes in steps of one in-flight window.
const WINDOW_MS: i64 = 70_000;
const LAST_MS: i64 = 3 * WINDOW_MS;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
enum Row {
    /// Its send is under way.
    Coming,
    Pending,
    Booked,
    /// Approved for another hour.
    BookedOtherwise,
    Ended,
    /// It never existed, or its cancellation has deleted it.
    Gone,
}

impl Row {
    const fn stands(self) -> bool {
        matches!(self, Self::Pending | Self::Booked | Self::BookedOtherwise)
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Hash)]
struct State {
    /// The row that a response has named, and that of an earlier send without a response.
    rows: [Row; 2],
    /// Staff have moved the first row out of the search.
    is_hidden: bool,
    /// The rows as a search that lags still shows them.
    replica: [Row; 2],
    /// A search that a cache has kept, and its time.
    cache: Option<((Seen, usize), i64)>,
    now_ms: i64,
    writes: Writes,
    is_unwanted: bool,
    /// The row whose id the key has stored.
    named: usize,
    /// A lookup: the facts at its beginning, what it saw, and the row.
    lookup: Option<(Waiting, Seen, usize)>,
    end: Option<Next>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Action {
    Set(usize, Row),
    Hide,
    WaitPasses,
    Wish,
    Replicate,
    LookUp(Source),
    /// A cancellation leaves the row like this or is lost, and its worker `survives` it or not.
    Act {
        leaves: Option<Row>,
        survives: bool,
    },
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Source {
    Primary,
    Replica,
    Cache,
}

#[derive(Default)]
struct Rooms {
    /// Takes any response for proof that every send was answered.
    trusts_one_response: bool,
    /// Takes a booking that has vanished for one that has ended.
    trusts_absence: bool,
    /// Takes a cached search for a new one.
    ignores_age: bool,
    /// Stores a withdrawal only after its response.
    marks_afterwards: bool,
}

impl Rooms {
    fn look_up(&self, state: &State, rows: [Row; 2]) -> (Seen, usize) {
        let shown = |at: &usize| !(state.is_hidden && *at == 0);
        let standing = Vec::from_iter((0..2).filter(shown).filter(|at| rows[*at].stands()));
        match (standing.first().map(|at| (rows[*at], *at)), rows[state.named]) {
            (Some((Row::Pending, at)), _) => (Seen::Pending, at),
            (Some((Row::Booked, at)), _) => (Seen::Booked, at),
            (Some((_, at)), _) => (Seen::BookedOtherwise, at),
            (None, Row::Ended) if !state.is_hidden => (Seen::Ended, state.named),
            (None, _) if self.trusts_absence => (Seen::Ended, state.named),
            (None, _) => (Seen::Absent, state.named),
        }
    }
}

impl Model for Rooms {
    type State = State;
    type Action = Action;

    fn init_states(&self) -> Vec<State> {
        let state = |other| State {
            rows: [Row::Pending, other],
            is_hidden: false,
            replica: [Row::Gone; 2],
            cache: None,
            now_ms: 0,
            writes: Writes {
                window_ms: WINDOW_MS,
                called_at_ms: Some(0),
                answered_at_ms: (other == Row::Gone || self.trusts_one_response).then_some(0),
                ..Writes::default()
            },
            is_unwanted: false,
            named: 0,
            lookup: None,
            end: None,
        };
        vec![state(Row::Gone), state(Row::Coming)]
    }

    fn actions(&self, state: &State, actions: &mut Vec<Action>) {
        for (at, row) in state.rows.into_iter().enumerate() {
            let next: &[Row] = match row {
                // A system that makes a second row beside a standing one books twice by itself.
                Row::Coming if state.rows[0].stands() => &[Row::Gone],
                Row::Coming => &[Row::Pending, Row::Gone],
                Row::Pending => &[Row::Booked, Row::BookedOtherwise, Row::Ended],
                _ => &[],
            };
            actions.extend(next.iter().map(|row| Action::Set(at, *row)));
        }
        actions.push(Action::Wish);
        if state.rows[0] == Row::Pending && state.writes.withdrawn_at_ms.is_none() {
            actions.push(Action::Hide);
        }
        actions.push(Action::Replicate);
        if state.rows[1] != Row::Coming && state.now_ms < LAST_MS {
            actions.push(Action::WaitPasses);
        }
        if state.end.is_none() {
            actions.extend([Source::Primary, Source::Replica, Source::Cache].map(Action::LookUp));
            actions.push(Action::Act { leaves: None, survives: false });
            for leaves in [Some(Row::Ended), Some(Row::Gone)] {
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
            Action::Wish => state.is_unwanted = true,
            Action::LookUp(source) => {
                let ((seen, at), made_ms) = match source {
                    Source::Primary => (self.look_up(&state, state.rows), state.now_ms),
                    Source::Replica => (self.look_up(&state, state.replica), state.now_ms),
                    Source::Cache => state.cache?,
                };
                state.cache = Some(((seen, at), made_ms));
                // No response has named this row.
                if at != state.named && !matches!(seen, Seen::Ended | Seen::Absent) {
                    state.writes.answered_at_ms = None;
                    state.named = at;
                }
                let age_s = u32::try_from((state.now_ms - made_ms) / 1000).ok();
                let stamp =
                    Stamp { age_s: age_s.filter(|_| !self.ignores_age), ..Stamp::at(state.now_ms) };
                let State { writes, is_unwanted, .. } = state;
                state.lookup =
                    Some((Waiting { is_change: false, is_unwanted, writes, stamp }, seen, at));
            }
            Action::Act { leaves, survives } => {
                let (facts, seen, at) = state.lookup.take()?;
                let mut next = facts.after(seen);
                if facts.disproves_withdrawal(seen) {
                    state.writes.withdrawn_at_ms = None;
                }
                if next == Next::Withdraw && state.rows[at].stands() {
                    // A booking that vanishes after a lost withdrawal looks cancelled: a stated risk.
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
                let is_end = matches!(next, Next::Confirm | Next::Refuse | Next::EndWithdrawn);
                state.end = is_end.then_some(next);
            }
        }
        Some(state)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![
            Property::always("nothing stands after a refusal", |_, state: &State| {
                matches!(state.end, None | Some(Next::Confirm))
                    || !state.rows.iter().any(|row| row.stands())
            }),
            Property::always("only an approved booking is confirmed", |_, state: &State| {
                state.end != Some(Next::Confirm) || state.rows.contains(&Row::Booked)
            }),
            Property::sometimes("a refusal before the wait is over", |_, state: &State| {
                state.end == Some(Next::Refuse) && state.now_ms == 0
            }),
            Property::sometimes("a withdrawal before the wait is over", |_, state: &State| {
                state.end == Some(Next::EndWithdrawn) && state.now_ms == 0
            }),
            Property::sometimes("the second row is confirmed", |_, state: &State| {
                state.end == Some(Next::Confirm) && state.rows[1] == Row::Booked
            }),
        ]
    }
}

#[test]
fn every_answer_about_a_waiting_booking_is_true() {
    Rooms::default().checker().spawn_bfs().join().assert_properties();
}

#[test]
fn one_response_or_an_absence_proves_no_refusal() {
    for rooms in [
        Rooms { trusts_one_response: true, ..Rooms::default() },
        Rooms { trusts_absence: true, ..Rooms::default() },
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
        Rooms { ignores_age: true, ..Rooms::default() },
        Rooms { marks_afterwards: true, ..Rooms::default() },
    ] {
        rooms
            .checker()
            .spawn_bfs()
            .join()
            .assert_any_discovery("only an approved booking is confirmed");
    }
}
