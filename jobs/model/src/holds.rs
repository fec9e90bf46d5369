//! A second, smaller model: a booking system that first holds and then waits for a confirmation.
//! Its holds expire, and a late confirmation may revive one. Some suppliers confirm immediately.
//!
//! One worker at a time has the lease. It may vanish between any two steps, and what it sent may
//! take effect later. The production rules decide every step; the steps are written again here,
//! after `jobs/src/engine/settle/create.rs`.
//!
//! In some runs the request has a 202, and its deadline may pass at any moment.

use entity::lifecycle::LeaseOrigin;
use jobs::engine::settle::accepted_policy::{SendConditions, SendVerdict};
use jobs::engine::settle::policy::{Capabilities, KeySituation, Step, Timing, Trigger};
use stateright::{Checker, Model, Property};

/// A call takes effect before this many ticks have passed, or never.
const IN_FLIGHT_TICKS: u8 = 2;
/// Ages beyond this make no difference.
const MAX_AGE_TICKS: u8 = IN_FLIGHT_TICKS + 1;
const TICK_MS: i64 = 1000;
const TIMING: Timing = Timing {
    booking_timeout_ms: TICK_MS,
    absent_after_ms: TICK_MS,
    booking_key_retention_ms: i64::MAX,
};
const REFERENCES: usize = 3;

const NO_LATE_STEP: &str = "no new hold and no new reference after the deadline";

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
enum HoldState {
    None,
    Held,
    Expired,
    Confirmed,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
enum Request {
    Create,
    Confirm,
}

/// A request that no worker waits for any more.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
struct InFlightCall {
    request: Request,
    reference: usize,
    ticks_left: u8,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
enum Key {
    Open,
    Booked,
    Released,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
struct Worker {
    step: Step,
    absent: bool,
}

#[derive(Debug, Clone, PartialEq, Eq, Hash)]
struct State {
    holds: [HoldState; REFERENCES],
    /// The latest reference that was recorded.
    reference: usize,
    /// The supplier answered a request for that reference with 5xx.
    is_doubted: bool,
    in_flight: Vec<InFlightCall>,
    /// Ticks since a request that may still have an effect could have begun.
    unknown_call_age: Option<u8>,
    key: Key,
    worker: Option<Worker>,
    faults_left: u8,
    is_overdue: bool,
    /// After the deadline, a worker has asked for a hold or has taken a new reference.
    has_late_step: bool,
}

/// What becomes of a request and its response.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum CallFate {
    Answered,
    /// It takes effect, and the response is lost.
    ResponseLost,
    /// It takes effect later.
    Late,
    /// A request for a hold gets 5xx. It takes effect later, or never.
    ServerError {
        takes_effect: bool,
    },
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Action {
    Tick,
    DeadlinePasses,
    Expire(usize),
    TakeEffect(usize),
    Start,
    /// `sent`: it had just sent its next request.
    Vanish {
        sent: bool,
    },
    Work(CallFate),
}

#[derive(Default)]
struct HoldsModel {
    confirms_immediately: bool,
    /// Takes a 5xx and an absent booking for a spent reference immediately.
    trusts_5xx: bool,
    /// Leaves out the rule that a spent reference is replaced only once no confirmation can revive
    /// its hold.
    without_waiting: bool,
    has_deadline: bool,
    /// Leaves the deadline out of the check before a new reference.
    replaces_reference_late: bool,
}

impl HoldsModel {
    fn situation(state: &State) -> KeySituation {
        let capabilities = Capabilities { idempotent: state.reference == 0, lookup: true };
        KeySituation::new(
            capabilities,
            &TIMING,
            0,
            state.unknown_call_age.map(|age| i64::from(age) * TICK_MS),
        )
    }

    /// Like `wanted::check_still_wanted`. `ON_ABSENT=rebook` allows the most.
    fn verdict(&self, state: &State, worker: Worker) -> SendVerdict {
        let ignores_deadline = self.replaces_reference_late && worker.step == Step::NewReference;
        let conditions = SendConditions {
            trigger: Trigger::Recovery { rebook: true },
            is_marked: false,
            has_202: self.has_deadline,
            is_overdue: state.is_overdue && !ignores_deadline,
            is_absent_for_good: worker.absent,
            is_closed: false,
            order_has_reservation: false,
            can_cancel: true,
        };
        conditions.verdict(worker.step, &Self::situation(state), &TIMING)
    }

    fn after_hold_expired(&self, situation: &KeySituation) -> Step {
        if self.without_waiting {
            Step::NewReference
        } else {
            situation.after_spent(Trigger::Request, &TIMING)
        }
    }

    fn send(
        &self,
        state: &mut State,
        worker: Worker,
        request: Request,
        fate: CallFate,
    ) -> Option<Step> {
        let before = Self::situation(state);
        let reference = state.reference;
        if request == Request::Create && !before.may_send(worker.absent) {
            return None;
        }
        match fate {
            CallFate::Late | CallFate::ServerError { takes_effect: true } => {
                state.in_flight.push(InFlightCall {
                    request,
                    reference,
                    ticks_left: IN_FLIGHT_TICKS,
                });
            }
            CallFate::ServerError { takes_effect: false } => {}
            CallFate::Answered | CallFate::ResponseLost => {
                self.take_effect(state, request, reference)
            }
        }
        if matches!(fate, CallFate::ServerError { .. }) {
            if self.trusts_5xx && state.holds[reference] == HoldState::None {
                return Some(self.after_hold_expired(&before));
            }
            state.is_doubted = true;
        }
        if fate != CallFate::Answered {
            state.unknown_call_age = Some(0);
            return Some(before.after_inconclusive(Trigger::Request));
        }
        match state.holds[reference] {
            HoldState::Held => Some(Step::Confirm),
            HoldState::Confirmed => {
                state.key = Key::Booked;
                None
            }
            HoldState::None | HoldState::Expired => Some(self.after_hold_expired(&before)),
        }
    }

    /// The next step of the worker; `None` ends its attempt.
    fn run_worker_step(
        &self,
        state: &mut State,
        worker: &mut Worker,
        fate: CallFate,
    ) -> Option<Step> {
        let verdict = self.verdict(state, *worker);
        if verdict == SendVerdict::Release {
            state.key = Key::Released;
        }
        if verdict != SendVerdict::Go {
            return None;
        }
        state.has_late_step |=
            state.is_overdue && matches!(worker.step, Step::Send | Step::NewReference);
        let before = Self::situation(state);
        let absent = std::mem::take(&mut worker.absent);
        match worker.step {
            Step::Send => self.send(state, Worker { absent, ..*worker }, Request::Create, fate),
            Step::Confirm => self.send(state, *worker, Request::Confirm, fate),
            Step::LookUp if fate != CallFate::Answered => {
                Some(before.after_inconclusive(Trigger::Request))
            }
            Step::LookUp => match state.holds[state.reference] {
                HoldState::None => {
                    worker.absent = before.absence_is_certain(&TIMING);
                    Some(before.after_not_found_or_doubted(
                        state.is_doubted,
                        Trigger::Request,
                        &TIMING,
                    ))
                }
                HoldState::Held => Some(Step::Confirm),
                HoldState::Expired => Some(self.after_hold_expired(&before)),
                HoldState::Confirmed => {
                    state.key = Key::Booked;
                    None
                }
            },
            Step::NewReference if state.reference + 1 < REFERENCES => {
                state.reference += 1;
                state.is_doubted = false;
                worker.absent = true;
                Some(Step::Send)
            }
            Step::NewReference | Step::Release | Step::Stop => None,
        }
    }

    fn take_effect(&self, state: &mut State, request: Request, reference: usize) {
        let hold = &mut state.holds[reference];
        *hold = match (request, *hold) {
            (Request::Create, HoldState::None) if self.confirms_immediately => HoldState::Confirmed,
            (Request::Create, HoldState::None) => HoldState::Held,
            // Some suppliers revive an expired hold.
            (Request::Confirm, HoldState::Held | HoldState::Expired) => HoldState::Confirmed,
            (_, hold) => hold,
        };
    }
}

fn bookings(state: &State) -> usize {
    state.holds.iter().filter(|hold| **hold == HoldState::Confirmed).count()
}

impl Model for HoldsModel {
    type State = State;
    type Action = Action;

    fn init_states(&self) -> Vec<State> {
        let worker = Some(Worker { step: Step::Send, absent: false });
        vec![State {
            holds: [HoldState::None; REFERENCES],
            reference: 0,
            is_doubted: false,
            in_flight: Vec::new(),
            unknown_call_age: None,
            key: Key::Open,
            worker,
            faults_left: 9,
            is_overdue: false,
            has_late_step: false,
        }]
    }

    fn actions(&self, state: &State, actions: &mut Vec<Action>) {
        if state.in_flight.iter().all(|sent| sent.ticks_left > 1) {
            actions.push(Action::Tick);
        }
        if self.has_deadline && !state.is_overdue {
            actions.push(Action::DeadlinePasses);
        }
        actions.extend(
            (0..REFERENCES).filter(|r| state.holds[*r] == HoldState::Held).map(Action::Expire),
        );
        actions.extend((0..state.in_flight.len()).map(Action::TakeEffect));
        match state.worker {
            None if state.key == Key::Open => actions.push(Action::Start),
            None => {}
            Some(worker) => {
                actions.push(Action::Work(CallFate::Answered));
                if state.faults_left > 0 && worker.step == Step::Send {
                    let fates =
                        [true, false].map(|takes_effect| CallFate::ServerError { takes_effect });
                    actions.extend(fates.map(Action::Work));
                }
                if state.faults_left > 0 {
                    let faults =
                        [Action::Work(CallFate::ResponseLost), Action::Work(CallFate::Late)];
                    actions.extend(
                        faults.into_iter().chain([true, false].map(|sent| Action::Vanish { sent })),
                    );
                }
            }
        }
    }

    fn next_state(&self, last: &State, action: Action) -> Option<State> {
        let mut state = last.clone();
        match action {
            Action::Tick => {
                state.in_flight.iter_mut().for_each(|sent| sent.ticks_left -= 1);
                state.unknown_call_age =
                    state.unknown_call_age.map(|age| (age + 1).min(MAX_AGE_TICKS));
            }
            Action::DeadlinePasses => state.is_overdue = true,
            Action::Expire(reference) => state.holds[reference] = HoldState::Expired,
            Action::TakeEffect(index) => {
                let sent = state.in_flight.remove(index);
                self.take_effect(&mut state, sent.request, sent.reference);
            }
            Action::Start => {
                let step = Self::situation(&state).begin(LeaseOrigin::TakeOver, Trigger::Request);
                state.worker = Some(Worker { step, absent: false });
            }
            Action::Vanish { sent } => {
                let worker = state.worker.take()?;
                let request = match worker.step {
                    Step::Send if Self::situation(&state).may_send(worker.absent) => {
                        Some(Request::Create)
                    }
                    Step::Confirm => Some(Request::Confirm),
                    _ => None,
                };
                let is_wanted = self.verdict(&state, worker) == SendVerdict::Go;
                if let Some(request) = request.filter(|_| sent && is_wanted) {
                    state.in_flight.push(InFlightCall {
                        request,
                        reference: state.reference,
                        ticks_left: IN_FLIGHT_TICKS,
                    });
                }
                // A worker that vanished counts as having sent.
                state.unknown_call_age = Some(0);
                state.faults_left -= 1;
            }
            Action::Work(fate) => {
                let mut worker = state.worker?;
                state.faults_left -= u8::from(fate != CallFate::Answered);
                state.worker = self
                    .run_worker_step(&mut state, &mut worker, fate)
                    .map(|step| Worker { step, ..worker });
            }
        }
        Some(state)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![
            Property::always("at most one booking", |_, state| bookings(state) <= 1),
            Property::always("a booked key has its booking", |_, state: &State| {
                state.key != Key::Booked || bookings(state) == 1
            }),
            Property::always(NO_LATE_STEP, |_, state: &State| !state.has_late_step),
            Property::always("a released key has no booking", |_, state: &State| {
                state.key != Key::Released || bookings(state) == 0
            }),
            Property::sometimes("a booking under a later reference", |_, state: &State| {
                state.key == Key::Booked && state.reference > 0
            }),
            Property::sometimes(
                "a key gets past a reference that only got 5xx",
                |_, state: &State| state.key == Key::Booked && state.holds[0] == HoldState::None,
            ),
        ]
    }
}

#[test]
fn a_hold_and_its_confirmation_book_once_whatever_is_lost() {
    let checker = HoldsModel::default().checker().spawn_bfs().join();
    checker.assert_properties();
    assert!(checker.unique_state_count() > 5_000, "only {} states", checker.unique_state_count());
}

#[test]
fn without_waiting_for_a_late_confirmation_it_books_twice() {
    let checker =
        HoldsModel { without_waiting: true, ..HoldsModel::default() }.checker().spawn_bfs().join();
    assert!(checker.discovery("at most one booking").is_some());
}

#[test]
fn a_supplier_that_confirms_immediately_books_once_unless_its_5xx_is_trusted() {
    let supplier = || HoldsModel { confirms_immediately: true, ..HoldsModel::default() };
    supplier().checker().spawn_bfs().join().assert_properties();
    let checker = HoldsModel { trusts_5xx: true, ..supplier() }.checker().spawn_bfs().join();
    assert!(checker.discovery("at most one booking").is_some());
}

#[test]
fn after_the_deadline_no_worker_takes_a_new_reference() {
    let accepted = || HoldsModel { has_deadline: true, ..HoldsModel::default() };
    accepted().checker().spawn_bfs().join().assert_properties();
    let late = HoldsModel { replaces_reference_late: true, ..accepted() };
    late.checker().spawn_bfs().join().assert_any_discovery(NO_LATE_STEP);
}
