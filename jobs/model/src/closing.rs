//! `POST /reservations/cancel` closes an order. The request and the release job then take the same
//! steps, so the model does not tell them apart. A cancellation always succeeds here.

use entity::key::{Event, KeyState};

use crate::actions::Action;
use crate::mutations::Mutation;
use crate::settings::Settings;
use crate::state::State;
use crate::store::Store;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum OrderState {
    Open,
    /// The caller gets 503 `outcome-pending`.
    Closed,
    /// The first of the two steps after closing is done.
    HalfChecked,
    /// The caller gets 204, and the release job does not look again.
    Cancelled,
}

impl OrderState {
    pub fn is_closed(self) -> bool {
        self != Self::Open
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ClosingStep {
    Close,
    /// The key is settled, or gets a refusal because it certainly has no booking.
    SettleKey,
    CancelReservations,
    /// Only with a mutation: a request finds its order open, and has not claimed its key yet.
    FindOpen,
}

pub fn push_enabled_actions(settings: &Settings, state: &State, actions: &mut Vec<Action>) {
    let mut push = |step| actions.push(Action::Closing(step));
    let is_settled = state.key.is_none_or(|key| match key.state {
        KeyState::Completed => true,
        KeyState::InProgress => key.is_marked,
        KeyState::Released => {
            key.next_check.is_none() || settings.has_mutation(Mutation::CancelledBeforeFinalCheck)
        }
        KeyState::OutcomeUnknown => false,
    });
    match (state.order, settings.has_mutation(Mutation::ReservationsReadBeforeKey)) {
        (OrderState::Open, _) => {
            push(ClosingStep::Close);
            if settings.has_mutation(Mutation::ClosingCheckedBeforeClaim) && !state.found_open {
                push(ClosingStep::FindOpen);
            }
        }
        (OrderState::Closed, false) | (OrderState::HalfChecked, true) if is_settled => {
            push(ClosingStep::SettleKey)
        }
        (OrderState::Closed, true) | (OrderState::HalfChecked, false) => {
            push(ClosingStep::CancelReservations)
        }
        (OrderState::Closed | OrderState::HalfChecked | OrderState::Cancelled, _) => {}
    }
}

impl Store<'_> {
    pub fn apply_closing_step(&self, state: &mut State, step: ClosingStep) {
        match step {
            ClosingStep::FindOpen => {
                state.found_open = true;
                return;
            }
            ClosingStep::Close => {}
            ClosingStep::SettleKey => {
                if state.key.is_some_and(|key| key.state == KeyState::Released) {
                    self.transition(state, Event::Claim);
                }
                if state.key.is_some_and(|key| key.state == KeyState::InProgress) {
                    self.refuse(state);
                }
            }
            ClosingStep::CancelReservations => {
                for reference in &mut state.references {
                    reference.cancelled = reference.confirmed;
                }
            }
        }
        state.order = match state.order {
            OrderState::Open => OrderState::Closed,
            OrderState::Closed => OrderState::HalfChecked,
            OrderState::HalfChecked | OrderState::Cancelled => OrderState::Cancelled,
        };
    }
}
