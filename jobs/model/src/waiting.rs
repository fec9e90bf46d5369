//! A third, small model: a creation that waits for approval. A room decides at any time, staff may
//! move the request out of the search, a second send may still arrive, and the caller may withdraw.
//!
//! `approval_policy.rs` decides every step. The steps are written again here, after
//! `jobs/src/engine/settle/approval.rs`. A worker may vanish after any call.

use jobs::engine::settle::approval_policy::{Next, Seen, Waiting, Withdrawn};
use stateright::{Checker, Model, Property};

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
    stored: Waiting,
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
    LookUp,
    /// A cancellation leaves the row like this, and its worker `survives` it or not.
    Act {
        leaves: Row,
        survives: bool,
    },
}

#[derive(Default)]
struct Rooms {
    /// Takes any response for proof that every send was answered.
    trusts_one_response: bool,
    /// Takes a booking that has vanished for one that has ended.
    trusts_absence: bool,
}

impl Rooms {
    fn look_up(&self, state: &State) -> (Seen, usize) {
        let shown = |at: &usize| !(state.is_hidden && *at == 0);
        let standing = Vec::from_iter((0..2).filter(shown).filter(|at| state.rows[*at].stands()));
        match (standing.first().map(|at| (state.rows[*at], *at)), state.rows[0]) {
            (Some((Row::Pending, at)), _) => (Seen::Pending, at),
            (Some((Row::Booked, at)), _) => (Seen::Booked, at),
            (Some((_, at)), _) => (Seen::BookedOtherwise, at),
            (None, Row::Ended) if !state.is_hidden => (Seen::Ended, 0),
            (None, _) if self.trusts_absence => (Seen::Ended, 0),
            (None, _) => (Seen::Absent, 0),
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
            stored: Waiting {
                is_change: false,
                is_answered: other == Row::Gone || self.trusts_one_response,
                is_late: false,
                is_unwanted: false,
                withdrawn: Withdrawn::No,
            },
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
        if state.rows[0] == Row::Pending {
            actions.push(Action::Hide);
        }
        if state.rows[1] != Row::Coming {
            actions.push(Action::WaitPasses);
        }
        if state.end.is_none() {
            actions.push(Action::LookUp);
            for leaves in [Row::Ended, Row::Gone] {
                actions.extend([true, false].map(|survives| Action::Act { leaves, survives }));
            }
        }
    }

    fn next_state(&self, last: &State, action: Action) -> Option<State> {
        let mut state = last.clone();
        match action {
            Action::Set(at, row) => state.rows[at] = row,
            Action::Hide => state.is_hidden = true,
            Action::WaitPasses => {
                state.stored.is_late = true;
                if state.stored.withdrawn == Withdrawn::JustNow {
                    state.stored.withdrawn = Withdrawn::Earlier;
                }
            }
            Action::Wish => state.stored.is_unwanted = true,
            Action::LookUp => {
                let (seen, at) = self.look_up(&state);
                // No response has named the second row, and nobody has cancelled it.
                if at == 1 {
                    (state.stored.is_answered, state.stored.withdrawn) = (false, Withdrawn::No);
                }
                state.lookup = Some((state.stored, seen, at));
            }
            Action::Act { leaves, survives } => {
                let (facts, seen, at) = state.lookup.take()?;
                let mut next = facts.after(seen);
                if next == Next::Withdraw && state.rows[at].stands() {
                    state.rows[at] = leaves;
                    if survives {
                        state.stored.withdrawn = Withdrawn::JustNow;
                        next = facts.after_cancelled();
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
                state.end == Some(Next::Refuse) && !state.stored.is_late
            }),
            Property::sometimes("a withdrawal before the wait is over", |_, state: &State| {
                state.end == Some(Next::EndWithdrawn) && !state.stored.is_late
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
