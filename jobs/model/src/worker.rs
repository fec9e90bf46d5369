//! A worker that creates a reservation, and the final check of the release job, one step at a time.
//!
//! The production rules make every decision, through `crate::mutations`. The steps that carry the
//! decisions out are written again here, after `jobs/src/engine/settle/attempt.rs` and `create.rs`.

use entity::key::KeyState;
use entity::lifecycle::LeaseOrigin;
use jobs::booking::Refusal;
use jobs::booking::adapter::{Fault, WriteReply};
use jobs::booking::denials::policy::DenialFacts;
use jobs::engine::settle::accepted_policy::{
    AfterNoEffect, PossibleEffects, RetryContext, SendConditions, SendVerdict, StopAction,
};
use jobs::engine::settle::late_calls::shows_request;
use jobs::engine::settle::policy::{
    KeySituation, LeaveAction, ReplyCertainty, Step, Trigger, backoff_ms,
};
use jobs::engine::settle::report_policy::{ReportAction, ResponseKind};

use crate::actions::Reply;
use crate::deadline::Deadline;
use crate::mutations::{Mutation, Rules};
use crate::settings::{CONNECT_TIMEOUT, Settings, TICK_MS};
use crate::state::{
    IfNotFound, MaybeSent, Outcome, State, StepAfterNotFound, Worker, WorkerKind, WorkerStage,
};
use crate::{booking, reports};

/// The pause before the next recheck or final check.
pub fn backoff_ticks(recheck_count: u8) -> i16 {
    ticks(backoff_ms(i64::from(recheck_count)))
}

/// Rounds up.
fn ticks(ms: i64) -> i16 {
    i16::try_from(ms.div_euclid(TICK_MS) + i64::from(ms.rem_euclid(TICK_MS) > 0))
        .unwrap_or(i16::MAX)
}

/// Like `CreationWorker::trigger_if_wanted`.
const fn trigger(worker: &Worker) -> Trigger {
    match worker.kind {
        WorkerKind::Request => Trigger::Request,
        WorkerKind::Job | WorkerKind::FinalCheck => Trigger::Recovery { rebook: true },
    }
}

/// Like `wanted::check_still_wanted`, for a call. Returns the outcome if nobody wants it.
fn outcome_if_unwanted(settings: &Settings, worker: &Worker, state: &State) -> Option<Outcome> {
    let forgets_202 = settings.has_mutation(if worker.is_untouched {
        Mutation::MarkedKeyReleased
    } else {
        Mutation::SentKeyReleased
    });
    let demand = SendConditions {
        trigger: match trigger(worker) {
            Trigger::Request => Trigger::Request,
            Trigger::Recovery { .. } => Trigger::Recovery { rebook: settings.rebook },
        },
        is_marked: worker.may_be_marked,
        has_202: worker.deadline != Deadline::None && !forgets_202,
        is_overdue: worker.deadline == Deadline::Passed
            && !settings.has_mutation(Mutation::DeadlineNotChecked),
        is_absent_for_good: worker.absent
            || settings.has_mutation(Mutation::OverdueReleasedImmediately),
        is_closed: state.order.is_closed(),
        order_has_reservation: settings.order && state.has_reservation(),
        can_cancel: true,
    };
    match demand.verdict(Step::Send, &situation(settings, worker, state), &settings.timing()) {
        SendVerdict::Go => None,
        SendVerdict::Release => Some(Outcome::Release),
        SendVerdict::Withdraw => Some(Outcome::Rejected),
        SendVerdict::CancelHold | SendVerdict::LeaveToOperator | SendVerdict::Stop => {
            Some(stop(settings, worker, state))
        }
    }
}

/// Like `Attempt::situation`.
fn situation(settings: &Settings, worker: &Worker, state: &State) -> KeySituation {
    let reference_age_ms = i64::from(state.references[usize::from(worker.reference)].age) * TICK_MS;
    let unknown_call_age_ms = worker.maybe_sent.map(|m| i64::from(m.age) * TICK_MS);
    KeySituation::new(
        settings.capabilities,
        &settings.timing(),
        reference_age_ms,
        unknown_call_age_ms,
    )
}

fn rules(settings: &Settings) -> Rules {
    Rules { mutation: settings.mutation, timing: settings.timing() }
}

/// Starts an attempt.
pub fn begin(settings: &Settings, worker: Worker, origin: LeaseOrigin, state: &State) -> Worker {
    let step =
        rules(settings).begin(&situation(settings, &worker, state), origin, trigger(&worker));
    enter_step(settings, worker, step, state)
}

/// Moves the worker to the stage in which it does this step, like `CreationWorker::run_step`.
pub fn enter_step(settings: &Settings, worker: Worker, step: Step, state: &State) -> Worker {
    if must_give_up(&worker, state) {
        return give_up(settings, worker);
    }
    let stage = match step {
        Step::LookUp => {
            WorkerStage::LookingUp { if_not_found: if_not_found(settings, &worker, state) }
        }
        Step::Send => outcome_if_unwanted(settings, &worker, state)
            .map_or(WorkerStage::ReadyToSend, WorkerStage::Ending),
        Step::Release => WorkerStage::Ending(Outcome::Release),
        Step::Stop => WorkerStage::Ending(stop(settings, &worker, state)),
        Step::Confirm | Step::NewReference => {
            unreachable!("this booking system makes no holds: see holds.rs")
        }
    };
    Worker { stage, ..worker }
}

fn must_give_up(worker: &Worker, state: &State) -> bool {
    retry_context(worker, state).stop_action() == StopAction::GiveUp
}

/// Like `CreationWorker::give_up`. A lookup that gets no slot counts as one that fails.
fn give_up(settings: &Settings, worker: Worker) -> Worker {
    let stage = if settings.has_mutation(Mutation::GiveUpDeletesKey) {
        WorkerStage::Ending(Outcome::Unclaim)
    } else if settings.capabilities.lookup {
        let certain = !settings.denies_all;
        WorkerStage::LookingUp {
            if_not_found: IfNotFound { certain, then: StepAfterNotFound::GiveUp },
        }
    } else {
        WorkerStage::Ending(Outcome::Release)
    };
    Worker { stage, ..worker }
}

/// Decided when the lookup begins, because its result is as old as that.
fn if_not_found(settings: &Settings, worker: &Worker, state: &State) -> IfNotFound {
    let rules = rules(settings);
    let began = situation(settings, worker, state);
    let has_report = worker.has_report && !began.no_call_in_doubt();
    let facts = DenialFacts { has_confirmed: true, has_found: !settings.denies_all };
    let is_believed = facts.is_believed()
        || began.no_call_in_doubt()
        || settings.has_mutation(Mutation::EveryDenialBelieved);
    let action = reports::action(settings, ResponseKind::NotFound, has_report);
    if !is_believed || action == ReportAction::DistrustLookup {
        // The worker of a request may first repeat the lookup, which only lets time pass.
        return IfNotFound { certain: false, then: StepAfterNotFound::Stop };
    }
    let then = match rules.after_not_found(&began, trigger(worker)) {
        Step::Send => StepAfterNotFound::Send,
        Step::Release => StepAfterNotFound::Release,
        Step::Stop | Step::LookUp | Step::Confirm | Step::NewReference => StepAfterNotFound::Stop,
    };
    IfNotFound { certain: rules.absence_is_certain(&began), then }
}

/// Like `Attempt::retry_context`.
fn retry_context(worker: &Worker, state: &State) -> RetryContext {
    let origin = match state.key.map(|key| key.state) {
        _ if worker.is_first => LeaseOrigin::First,
        Some(KeyState::OutcomeUnknown) => LeaseOrigin::Recheck,
        _ => LeaseOrigin::TakeOver,
    };
    // The two differ only with a mutation.
    let has_no_effect = worker.is_untouched && worker.maybe_sent.is_none();
    RetryContext {
        origin,
        trigger: trigger(worker),
        effects: if has_no_effect { PossibleEffects::None } else { PossibleEffects::Any },
        has_202: worker.deadline != Deadline::None,
        is_overdue: worker.deadline == Deadline::Passed,
        may_wait: false,
    }
}

/// Like `Attempt::stop`.
fn stop(settings: &Settings, worker: &Worker, state: &State) -> Outcome {
    if retry_context(worker, state).stop_action() != StopAction::AsUsual {
        return Outcome::PutBack;
    }
    let situation = situation(settings, worker, state);
    match situation.leave(trigger(worker), worker.maybe_sent.is_some_and(|m| m.own), false) {
        LeaveAction::MarkUnknown => {
            let next_check = situation
                .next_check_in_ms(&settings.timing(), i64::from(worker.recheck_count))
                .map(ticks);
            Outcome::MarkUnknown { next_check }
        }
        LeaveAction::EndLease => Outcome::EndLease,
    }
}

/// Like `CreationWorker::back_off_or_stop`.
pub fn after_inconclusive(
    settings: &Settings,
    worker: Worker,
    state: &State,
    retries: bool,
) -> Worker {
    let next = situation(settings, &worker, state).after_inconclusive(trigger(&worker));
    let next = if worker.kind == WorkerKind::Request && !retries { Step::Stop } else { next };
    enter_step(settings, worker, next, state)
}

pub fn read_booking(settings: &Settings, worker: Worker, state: &State) -> Worker {
    let WorkerStage::LookingUp { if_not_found } = worker.stage else { return worker };
    let is_booked = state.references[usize::from(worker.reference)].bookings > 0;
    let found = is_booked && settings.unreadable.is_none() && !settings.denies_all;
    Worker { stage: WorkerStage::LookupRead { found, if_not_found }, ..worker }
}

pub fn lookup_returns(settings: &Settings, worker: Worker, state: &State) -> Worker {
    let WorkerStage::LookupRead { found, if_not_found } = worker.stage else { return worker };
    let stage = match (worker.kind, found) {
        (WorkerKind::FinalCheck, true) => WorkerStage::Ending(Outcome::FindLate),
        (WorkerKind::FinalCheck, false) => WorkerStage::Ending(Outcome::ConfirmAbsence),
        (WorkerKind::Request | WorkerKind::Job, true) => WorkerStage::Ending(Outcome::Booked),
        (WorkerKind::Request | WorkerKind::Job, false) => {
            let step = match if_not_found.then {
                StepAfterNotFound::Send => Step::Send,
                StepAfterNotFound::Release => Step::Release,
                StepAfterNotFound::Stop => Step::Stop,
                StepAfterNotFound::Reject => {
                    return Worker { stage: WorkerStage::Ending(Outcome::Rejected), ..worker };
                }
                StepAfterNotFound::GiveUp => {
                    let release =
                        if if_not_found.certain { Outcome::FinalRelease } else { Outcome::Release };
                    return Worker { stage: WorkerStage::Ending(release), ..worker };
                }
            };
            return enter_step(
                settings,
                Worker { absent: if_not_found.certain, ..worker },
                step,
                state,
            );
        }
    };
    Worker { stage, ..worker }
}

pub fn lookup_fails(settings: &Settings, worker: Worker, state: &State, retries: bool) -> Worker {
    let WorkerStage::LookupRead { if_not_found, .. } = worker.stage else { return worker };
    if if_not_found.then == StepAfterNotFound::GiveUp {
        return Worker { stage: WorkerStage::Ending(Outcome::Release), ..worker };
    }
    let after_refusal = if_not_found.then == StepAfterNotFound::Reject;
    match worker.kind {
        WorkerKind::FinalCheck => {
            Worker { stage: WorkerStage::Ending(Outcome::Postpone), ..worker }
        }
        WorkerKind::Request if after_refusal && retries => look_up_after_refusal(worker),
        WorkerKind::Request | WorkerKind::Job if after_refusal => {
            enter_step(settings, worker, Step::Stop, state)
        }
        WorkerKind::Request | WorkerKind::Job => {
            after_inconclusive(settings, record_failed_call(worker), state, retries)
        }
    }
}

const fn record_failed_call(worker: Worker) -> Worker {
    Worker { deadline: worker.deadline.after_failed_call(), ..worker }
}

/// Checks the lease and whether a call is safe. What the worker knows now decides what it may
/// conclude from the response.
pub fn check_lease(settings: &Settings, worker: Worker, state: &State) -> Worker {
    if must_give_up(&worker, state) {
        return give_up(settings, worker);
    }
    if let Some(outcome) = outcome_if_unwanted(settings, &worker, state) {
        return Worker { stage: WorkerStage::Ending(outcome), ..worker };
    }
    let rules = rules(settings);
    let before = situation(settings, &worker, state);
    let has_lease = worker.lease_left > CONNECT_TIMEOUT || rules.sends_without_lease();
    if !has_lease || !rules.may_send(&before, worker.absent) {
        return enter_step(settings, worker, Step::Stop, state);
    }
    let believes_refusal = rules.refusal_is_trusted(&before);
    let no_call_in_doubt = rules.no_call_in_doubt(&before);
    let only_a_call_can_tell = !settings.capabilities.lookup && worker.maybe_sent.is_some();
    let is_late = worker.deadline == Deadline::Passed && !only_a_call_can_tell;
    Worker {
        absent: false,
        stage: WorkerStage::LeaseChecked { age: 0, is_late, believes_refusal, no_call_in_doubt },
        ..worker
    }
}

pub fn send(settings: &Settings, worker: Worker) -> Worker {
    let WorkerStage::LeaseChecked { age, believes_refusal, no_call_in_doubt, .. } = worker.stage
    else {
        return worker;
    };
    // After a pause that is longer than assumed, the call still has one tick in which to take
    // effect.
    let left = (settings.takes_effect_within - age).max(1);
    Worker { stage: WorkerStage::Sent { left, believes_refusal, no_call_in_doubt }, ..worker }
}

/// Like `refusal::verify_by_lookup`.
fn look_up_after_refusal(worker: Worker) -> Worker {
    Worker {
        stage: WorkerStage::LookingUp {
            if_not_found: IfNotFound { certain: false, then: StepAfterNotFound::Reject },
        },
        ..worker
    }
}

/// Like `CreationWorker::apply_report_rule`, for the response to a booking.
fn apply_report_rule(
    settings: &Settings,
    worker: Worker,
    state: &State,
    reply: Reply,
    no_call_in_doubt: bool,
) -> Option<Worker> {
    let response = match reply {
        Reply::Unreadable(report) => report,
        Reply::Refused { .. } => ResponseKind::Refusal,
        Reply::Booked | Reply::NoEffect | Reply::Unknown { .. } => return None,
    };
    let stage = match reports::action(settings, response, worker.has_report && !no_call_in_doubt) {
        ReportAction::AsUsual => return None,
        ReportAction::LookUp => return Some(enter_step(settings, worker, Step::LookUp, state)),
        ReportAction::StoreReport => WorkerStage::StoringReport,
        ReportAction::LeaveToOperator => {
            WorkerStage::Ending(Outcome::MarkUnknown { next_check: None })
        }
        ReportAction::DistrustLookup => unreachable!("this is no lookup"),
    };
    Some(Worker { stage, ..worker })
}

/// The worker gets `reply` to its call. The call takes effect now, later or never.
pub fn send_returns(
    settings: &Settings,
    worker: Worker,
    state: &mut State,
    reply: Reply,
    retries: bool,
) -> Worker {
    let WorkerStage::Sent { left, believes_refusal, no_call_in_doubt } = worker.stage else {
        return worker;
    };
    let is_untouched = worker.is_untouched
        && (reply == Reply::NoEffect || settings.has_mutation(Mutation::MarkAfterUnknownCall));
    // What no later step reads would only multiply the states.
    let is_first = worker.is_first
        && (reply == Reply::NoEffect || settings.has_mutation(Mutation::UnclaimAfterUnknownCall));
    let worker = Worker { is_untouched, is_first, ..worker };
    let end = |outcome| Worker { stage: WorkerStage::Ending(outcome), ..worker };
    if matches!(reply, Reply::Refused { copy_books: true } | Reply::Unreadable(_)) {
        booking::book(settings, state, worker.reference);
    }
    let sent = match reply {
        Reply::Booked => WriteReply::Done { status: 201, result: () },
        Reply::Unreadable(_) => {
            WriteReply::Unknown(Fault::ReportedCreated(Fault::Unreadable(None).into()))
        }
        Reply::Refused { .. } => WriteReply::Refused(Refusal::with_status(409)),
        Reply::NoEffect => WriteReply::NoEffect(Fault::Busy { retry_after_s: 1 }),
        Reply::Unknown { .. } => {
            WriteReply::Unknown(Fault::Status { status: 503, retry_after: None })
        }
    };
    let is_exempt = shows_request(&sent) || settings.has_mutation(Mutation::ShortWaitAfterFailure);
    let delay = if is_exempt { 0 } else { settings.late_call_delay() };
    let age = (settings.takes_effect_within - left - delay).min(settings.window());
    let maybe_sent = Some(MaybeSent { age, own: true });
    let reading = ReplyCertainty::of(&sent, believes_refusal, no_call_in_doubt);
    let worker =
        if reading == ReplyCertainty::InDoubt { Worker { maybe_sent, ..worker } } else { worker };
    if reading == ReplyCertainty::Inconclusive {
        return after_inconclusive(settings, worker, state, retries);
    }
    if let Some(next) = apply_report_rule(settings, worker, state, reply, no_call_in_doubt) {
        return next;
    }
    match reply {
        Reply::Unreadable(_) => after_inconclusive(settings, worker, state, retries),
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
            let worker = record_failed_call(worker);
            let context = RetryContext { may_wait: retries, ..retry_context(&worker, state) };
            match context.after_no_effect() {
                AfterNoEffect::Release => end(Outcome::Release),
                AfterNoEffect::Unclaim => end(Outcome::Unclaim),
                AfterNoEffect::Stop => enter_step(settings, worker, Step::Stop, state),
                // The mark *not sent* is a step of its own, in `unsent.rs`.
                AfterNoEffect::MarkAndEnqueue | AfterNoEffect::Enqueue => {
                    enter_step(settings, worker, Step::Send, state)
                }
            }
        }
        Reply::Unknown { takes_effect } => {
            if takes_effect {
                booking::leave_in_flight(state, worker.reference, left);
            }
            after_inconclusive(settings, record_failed_call(worker), state, retries)
        }
    }
}

pub fn tick(settings: &Settings, worker: &mut Worker) {
    worker.lease_left = (worker.lease_left - 1).max(0);
    match &mut worker.stage {
        // The worker has already computed the age of its call for the statement that stores the
        // outcome.
        WorkerStage::Ending(_) => return,
        WorkerStage::Sent { left, .. } => *left -= 1,
        WorkerStage::LeaseChecked { age, .. } => {
            *age = (*age + 1).min(settings.takes_effect_within)
        }
        WorkerStage::LookingUp { .. }
        | WorkerStage::LookupRead { .. }
        | WorkerStage::ReadyToSend
        | WorkerStage::StoringReport => {}
    }
    if let Some(maybe_sent) = &mut worker.maybe_sent {
        maybe_sent.age = settings.age_after_tick(maybe_sent.age);
    }
}
