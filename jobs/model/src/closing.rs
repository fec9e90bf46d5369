//! `POST /reservations/cancel` closes an order. The request and the release job then take the same
//! steps, so the model does not tell them apart. A cancellation always succeeds here.

use entity::key::{Event, KeyState};

use crate::actions::Action;
use crate::mutations::Mutation;
use crate::settings::Settings;
use crate::state::State;
use crate::store::Store;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Order {
    Open,
    /// The caller gets 503 `outcome-pending`.
    Closed,
    /// The first of the two steps after closing is done.
    HalfChecked,
    /// The caller gets 204, and the release job does not look again.
    Cancelled,
}

impl Order {
    pub fn is_closed(self) -> bool {
        self != Self::Open
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Step {
    Close,
    /// The key is settled, or gets a refusal because it certainly has no booking.
    SettleKey,
    CancelReservations,
    /// Only with a mutation: a request finds its order open, and has not claimed its key yet.
    FindOpen,
}

pub fn possible(settings: &Settings, state: &State, actions: &mut Vec<Action>) {
    let mut push = |step| actions.push(Action::Closing(step));
    let is_settled = state.key.is_none_or(|key| match key.state {
        KeyState::Completed => true,
        KeyState::InProgress => key.is_marked,
        KeyState::Released => {
            key.next_check.is_none() || settings.breaks(Mutation::CancelledBeforeFinalCheck)
        }
        KeyState::OutcomeUnknown => false,
    });
    match (state.order, settings.breaks(Mutation::ReservationsReadBeforeKey)) {
        (Order::Open, _) => {
            push(Step::Close);
            if settings.breaks(Mutation::ClosingCheckedBeforeClaim) && !state.found_open {
                push(Step::FindOpen);
            }
        }
        (Order::Closed, false) | (Order::HalfChecked, true) if is_settled => push(Step::SettleKey),
        (Order::Closed, true) | (Order::HalfChecked, false) => push(Step::CancelReservations),
        (Order::Closed | Order::HalfChecked | Order::Cancelled, _) => {}
    }
}

impl Store<'_> {
    pub fn closing_step(&self, state: &mut State, step: Step) {
        match step {
            Step::FindOpen => {
                state.found_open = true;
                return;
            }
            Step::Close => {}
            Step::SettleKey => {
                if state.key.is_some_and(|key| key.state == KeyState::Released) {
                    self.transition(state, Event::Claim);
                }
                if state.key.is_some_and(|key| key.state == KeyState::InProgress) {
                    self.refuse(state);
                }
            }
            Step::CancelReservations => {
                for reference in &mut state.references {
                    reference.cancelled = reference.confirmed;
                }
            }
        }
        state.order = match state.order {
            Order::Open => Order::Closed,
            Order::Closed => Order::HalfChecked,
            Order::HalfChecked | Order::Cancelled => Order::Cancelled,
        };
    }
}
