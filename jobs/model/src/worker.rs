//! A worker that creates a reservation, and the final check of the release job, one step at a time.
//!
//! The production rules make every decision, through `crate::mutations`. The steps that carry the
//! decisions out are written again here, after `jobs/src/engine/settle/attempt.rs` and `create.rs`.

use entity::key::KeyState;
use entity::lifecycle::Origin;
use jobs::booking::Refusal;
use jobs::booking::adapter::{Fault, Sent};
use jobs::engine::settle::accepted_policy::{
    AfterNoEffect, Effects, RetryContext, SendConditions, Stop, Verdict,
};
use jobs::engine::settle::policy::{Leave, Reading, Situation, Step, Trigger, backoff_ms};

use crate::actions::Reply;
use crate::booking;
use crate::mutations::{Mutation, Rules};
use crate::settings::{CONNECT, Settings, TICK_MS};
use crate::state::{IfNotFound, Kind, MaybeSent, Outcome, Stage, State, Then, Worker, older};

/// The pause before the next recheck or final check.
pub fn backoff_ticks(recheck_count: u8) -> i16 {
    ticks(backoff_ms(i64::from(recheck_count)))
}

/// Rounds up.
fn ticks(ms: i64) -> i16 {
    i16::try_from(ms.div_euclid(TICK_MS) + i64::from(ms.rem_euclid(TICK_MS) > 0))
        .unwrap_or(i16::MAX)
}

/// Like `Creation::trigger_if_wanted`.
const fn trigger(worker: &Worker) -> Trigger {
    match worker.kind {
        Kind::Request => Trigger::Request,
        Kind::Job | Kind::FinalCheck => Trigger::Recovery { rebook: true },
    }
}

/// Like `wanted::verdict`, for a send. Returns the outcome if nobody wants it.
fn unless_wanted(settings: &Settings, worker: &Worker, state: &State) -> Option<Outcome> {
    let demand = SendConditions {
        trigger: match trigger(worker) {
            Trigger::Request => Trigger::Request,
            Trigger::Recovery { .. } => Trigger::Recovery { rebook: settings.rebook },
        },
        is_marked: worker.may_be_marked,
        is_promised: worker.is_promised && !settings.breaks(Mutation::MarkedKeyReleased),
        is_closed: state.order.is_closed(),
        order_has_reservation: settings.order && state.has_reservation(),
    };
    match demand.verdict(Step::Send, &situation(settings, worker, state), &settings.timing()) {
        Verdict::Go => None,
        Verdict::Release => Some(Outcome::Release),
        Verdict::Withdraw => Some(Outcome::Rejected),
        Verdict::CancelHold | Verdict::Stop => Some(stop(settings, worker, state, false)),
    }
}

/// Like `Attempt::situation`.
fn situation(settings: &Settings, worker: &Worker, state: &State) -> Situation {
    let reference_age_ms = i64::from(state.references[usize::from(worker.reference)].age) * TICK_MS;
    let unknown_send_age_ms = worker.maybe_sent.map(|m| i64::from(m.age) * TICK_MS);
    Situation::new(settings.capabilities, &settings.timing(), reference_age_ms, unknown_send_age_ms)
}

fn rules(settings: &Settings) -> Rules {
    Rules { mutation: settings.mutation, timing: settings.timing() }
}

/// Starts an attempt.
pub fn begin(settings: &Settings, worker: Worker, origin: Origin, state: &State) -> Worker {
    let step =
        rules(settings).begin(&situation(settings, &worker, state), origin, trigger(&worker));
    enter(settings, worker, step, state)
}

/// Moves the worker to the stage in which it does this step.
fn enter(settings: &Settings, worker: Worker, step: Step, state: &State) -> Worker {
    let stage = match step {
        Step::LookUp => Stage::LookingUp { if_not_found: if_not_found(settings, &worker, state) },
        Step::Send => {
            unless_wanted(settings, &worker, state).map_or(Stage::ReadyToSend, Stage::Ending)
        }
        Step::Release => Stage::Ending(Outcome::Release),
        Step::Stop => Stage::Ending(stop(settings, &worker, state, false)),
        Step::Confirm | Step::NewReference => {
            unreachable!("this booking system makes no holds: see holds.rs")
        }
    };
    Worker { stage, ..worker }
}

/// Decided when the lookup begins, because its result is as old as that.
fn if_not_found(settings: &Settings, worker: &Worker, state: &State) -> IfNotFound {
    let rules = rules(settings);
    let began = situation(settings, worker, state);
    let then = match rules.after_not_found(&began, trigger(worker)) {
        Step::Send => Then::Send,
        Step::Release => Then::Release,
        Step::Stop | Step::LookUp | Step::Confirm | Step::NewReference => Then::Stop,
    };
    IfNotFound { certain: rules.absence_is_certain(&began), then }
}

/// Like `Attempt::retry_context`.
fn facts(worker: &Worker, state: &State, is_overdue: bool) -> RetryContext {
    let origin = match state.key.map(|key| key.state) {
        _ if worker.is_first => Origin::First,
        Some(KeyState::OutcomeUnknown) => Origin::Recheck,
        _ => Origin::TakeOver,
    };
    // The two differ only with a mutation.
    let has_no_effect = worker.is_untouched && worker.maybe_sent.is_none();
    RetryContext {
        origin,
        trigger: trigger(worker),
        effects: if has_no_effect { Effects::None } else { Effects::Any },
        has_202: worker.is_untouched || worker.is_promised,
        is_overdue,
        // A worker that waits may still stop, so this covers both.
        may_wait: true,
    }
}

/// Like `Attempt::stop`.
pub fn stop(settings: &Settings, worker: &Worker, state: &State, is_overdue: bool) -> Outcome {
    match facts(worker, state, is_overdue).stop() {
        Stop::HandOver => return Outcome::HandOver,
        Stop::Unclaim => return Outcome::Unclaim,
        Stop::AsUsual => {}
    }
    let situation = situation(settings, worker, state);
    match situation.leave(trigger(worker), worker.maybe_sent.is_some_and(|m| m.own), false) {
        Leave::MarkUnknown => {
            let next_check = situation
                .next_check_in_ms(&settings.timing(), i64::from(worker.recheck_count))
                .map(ticks);
            Outcome::MarkUnknown { next_check }
        }
        Leave::EndLease => Outcome::EndLease,
    }
}

/// Like `Creation::next_step`.
fn after_inconclusive(settings: &Settings, worker: Worker, state: &State, retries: bool) -> Worker {
    let next = situation(settings, &worker, state).after_inconclusive(trigger(&worker));
    let next = if worker.kind == Kind::Request && !retries { Step::Stop } else { next };
    enter(settings, worker, next, state)
}

pub fn read_booking(worker: Worker, state: &State) -> Worker {
    let Stage::LookingUp { if_not_found } = worker.stage else { return worker };
    let found = state.references[usize::from(worker.reference)].bookings > 0;
    Worker { stage: Stage::LookupRead { found, if_not_found }, ..worker }
}

pub fn lookup_returns(settings: &Settings, worker: Worker, state: &State) -> Worker {
    let Stage::LookupRead { found, if_not_found } = worker.stage else { return worker };
    let stage = match (worker.kind, found) {
        (Kind::FinalCheck, true) => Stage::Ending(Outcome::FindLate),
        (Kind::FinalCheck, false) => Stage::Ending(Outcome::ConfirmAbsence),
        (Kind::Request | Kind::Job, true) => Stage::Ending(Outcome::Booked),
        (Kind::Request | Kind::Job, false) => {
            let step = match if_not_found.then {
                Then::Send => Step::Send,
                Then::Release => Step::Release,
                Then::Stop => Step::Stop,
                Then::Reject => {
                    return Worker { stage: Stage::Ending(Outcome::Rejected), ..worker };
                }
            };
            return enter(settings, Worker { absent: if_not_found.certain, ..worker }, step, state);
        }
    };
    Worker { stage, ..worker }
}

pub fn lookup_fails(settings: &Settings, worker: Worker, state: &State, retries: bool) -> Worker {
    let after_refusal = matches!(
        worker.stage,
        Stage::LookupRead { if_not_found: IfNotFound { then: Then::Reject, .. }, .. }
    );
    match worker.kind {
        Kind::FinalCheck => Worker { stage: Stage::Ending(Outcome::Postpone), ..worker },
        Kind::Request if after_refusal && retries => look_up_after_refusal(worker),
        Kind::Request | Kind::Job if after_refusal => enter(settings, worker, Step::Stop, state),
        Kind::Request | Kind::Job => after_inconclusive(settings, worker, state, retries),
    }
}

/// Checks the lease and whether a send is safe. What the worker knows now decides what it may
/// conclude from the response.
pub fn check_lease(settings: &Settings, worker: Worker, state: &State) -> Worker {
    if let Some(outcome) = unless_wanted(settings, &worker, state) {
        return Worker { stage: Stage::Ending(outcome), ..worker };
    }
    let rules = rules(settings);
    let before = situation(settings, &worker, state);
    let has_lease = worker.lease_left > CONNECT || rules.sends_without_lease();
    if !has_lease || !rules.may_send(&before, worker.absent) {
        return enter(settings, worker, Step::Stop, state);
    }
    let believes_refusal = rules.refusal_is_trusted(&before);
    let may_unclaim = rules.may_unclaim(&before);
    Worker {
        absent: false,
        stage: Stage::LeaseChecked { age: 0, believes_refusal, may_unclaim },
        ..worker
    }
}

pub fn send(settings: &Settings, worker: Worker) -> Worker {
    let Stage::LeaseChecked { age, believes_refusal, may_unclaim } = worker.stage else {
        return worker;
    };
    // After a pause that is longer than assumed, the send still has one tick in which to take
    // effect.
    let left = (settings.takes_effect_within - age).max(1);
    Worker { stage: Stage::Sent { left, believes_refusal, may_unclaim }, ..worker }
}

/// Like `Attempt::look_up_after_refusal`.
fn look_up_after_refusal(worker: Worker) -> Worker {
    Worker {
        stage: Stage::LookingUp { if_not_found: IfNotFound { certain: false, then: Then::Reject } },
        ..worker
    }
}

/// The worker gets `reply` to its send. The send takes effect now, later or never.
pub fn send_returns(
    settings: &Settings,
    worker: Worker,
    state: &mut State,
    reply: Reply,
    retries: bool,
) -> Worker {
    let Stage::Sent { left, believes_refusal, may_unclaim } = worker.stage else { return worker };
    let is_untouched = worker.is_untouched
        && (reply == Reply::NoEffect || settings.breaks(Mutation::MarkAfterUnknownSend));
    // What no later step reads would only multiply the states.
    let is_first = worker.is_first && is_untouched;
    let is_promised = worker.is_promised && reply == Reply::NoEffect;
    let worker = Worker { is_untouched, is_first, is_promised, ..worker };
    let end = |outcome| Worker { stage: Stage::Ending(outcome), ..worker };
    let age = (settings.takes_effect_within - left).min(crate::settings::MAX_AGE);
    let maybe_sent = Some(MaybeSent { age, own: true });
    if reply == (Reply::Refused { copy_books: true }) {
        booking::book(settings, state, worker.reference);
    }
    let busy = Fault::Busy { retry_after_s: 1 };
    let sent = match reply {
        Reply::Booked => Sent::Done { status: 201, result: () },
        Reply::Refused { .. } => Sent::Refused(Refusal::with_status(409)),
        Reply::NoEffect => Sent::NoEffect(busy.clone()),
        Reply::Unknown { .. } => Sent::Unknown(Fault::TimedOut),
    };
    let reading = Reading::of(&sent, believes_refusal, may_unclaim);
    let worker = if reading == Reading::InDoubt { Worker { maybe_sent, ..worker } } else { worker };
    match reply {
        _ if reading == Reading::Inconclusive => {
            after_inconclusive(settings, worker, state, retries)
        }
        Reply::Booked => {
            booking::book(settings, state, worker.reference);
            end(Outcome::Booked)
        }
        // `maybe_sent` matters only if the lookup is inconclusive.
        Reply::Refused { .. } if rules(settings).looks_up_after_refusal(settings.capabilities) => {
            look_up_after_refusal(Worker { maybe_sent, ..worker })
        }
        Reply::Refused { .. } => end(Outcome::Rejected),
        Reply::NoEffect => {
            match facts(&worker, state, !retries).after_no_effect(&busy) {
                AfterNoEffect::Unclaim => end(Outcome::Unclaim),
                AfterNoEffect::Stop => enter(settings, worker, Step::Stop, state),
                // The mark is a step of its own, in `unsent.rs`.
                AfterNoEffect::MarkAndLineUp | AfterNoEffect::LineUp => {
                    enter(settings, worker, Step::Send, state)
                }
            }
        }
        Reply::Unknown { takes_effect } => {
            if takes_effect {
                booking::leave_under_way(state, worker.reference, left);
            }
            after_inconclusive(settings, worker, state, retries)
        }
    }
}

pub fn tick(worker: &mut Worker) {
    worker.lease_left = (worker.lease_left - 1).max(0);
    match &mut worker.stage {
        // The worker has already computed the age of its send for the statement that stores the
        // outcome.
        Stage::Ending(_) => return,
        Stage::Sent { left, .. } => *left -= 1,
        Stage::LeaseChecked { age, .. } => *age = older(*age),
        Stage::LookingUp { .. } | Stage::LookupRead { .. } | Stage::ReadyToSend => {}
    }
    if let Some(maybe_sent) = &mut worker.maybe_sent {
        maybe_sent.age = older(maybe_sent.age);
    }
}
