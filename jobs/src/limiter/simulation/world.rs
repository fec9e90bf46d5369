//! A booking system, its callers and their limiters. Only time and the network are simulated.
//!
//! The callers behave as `engine/settle` does. After a failure they look the booking up and send it
//! again, after a refusal they look it up, and after a call without an effect they come back.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BinaryHeap};
use std::ops::Range;
use std::time::Duration;

use rand::rngs::Xoshiro256PlusPlus as Dice;
use rand::{RngExt as _, SeedableRng as _};
use tokio::time::Instant;

use crate::booking::Refusal;
use crate::booking::adapter::{Fault, WriteReply};
use crate::limiter::lane::Circuit;
use crate::limiter::queue::PlaceId;
use crate::limiter::schedule::{FinishedCall, SlotScheduler};
use crate::limiter::signal::CallOutcome;
use crate::limiter::{CallKind, Concurrency, Lane, LimiterSettings, Priority};

/// The time of a call that needs no worker, such as a lookup or an error of a proxy.
const INSTANT_CALL_S: f64 = 0.02;
const TIMEOUT: Duration = Duration::from_secs(10);
/// More workers than any load needs.
pub(super) const UNLIMITED_WORKERS: usize = 1_000_000;

/// The seconds that a worker needs for a call.
#[derive(Debug, Clone, Copy)]
pub(super) enum ServiceTime {
    About(f64),
    Between(f64, f64),
    /// Log-normal, with this median.
    Skewed(f64),
}

impl ServiceTime {
    pub(super) fn draw(self, rng: &mut Dice) -> f64 {
        match self {
            Self::About(seconds) => seconds * rng.random_range(0.95..1.05),
            Self::Between(least, most) => rng.random_range(least..most),
            Self::Skewed(median) => {
                let normal = (0..12).map(|_| rng.random::<f64>()).sum::<f64>() - 6.0;
                (median * (0.7 * normal).exp()).min(9.5)
            }
        }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum RequestKind {
    Booking,
    /// A booking that the system refuses immediately.
    SoldOut,
    Cancellation,
    Ticket,
}

#[derive(Debug, Clone, Copy)]
pub(super) struct Caller {
    pub(super) comes_at: f64,
    pub(super) request_kind: RequestKind,
    pub(super) account: &'static str,
    pub(super) item: &'static str,
    /// How the writes of this caller fail, whatever the state of the system.
    pub(super) fails: Option<Failure>,
}

pub(super) const DEFAULT_CALLER: Caller = Caller {
    comes_at: 0.0,
    request_kind: RequestKind::Booking,
    account: "shop",
    item: "show",
    fails: None,
};

/// Returns `count` callers whose arrivals are spread evenly over `time`.
pub(super) fn evenly_spaced_callers(count: usize, time: Range<f64>, caller: Caller) -> Vec<Caller> {
    let at = |n: usize| time.start + (time.end - time.start) * n as f64 / count as f64;
    (0..count).map(|n| Caller { comes_at: at(n), ..caller }).collect()
}

#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) enum Failure {
    /// This share of the calls gets 502 immediately.
    Gateway(f64),
    InternalError,
    /// No call gets a response.
    Hang,
    /// 503 with `Retry-After`.
    Maintenance,
    NoConnection,
    RateLimit,
    /// Calls take from half of `BOOKING_TIMEOUT` to one and a half of it.
    BrownOut,
    /// The proxy allows only this many concurrent calls.
    Narrow(usize),
}

#[derive(Debug, Clone)]
pub(super) struct World {
    pub(super) workers: usize,
    pub(super) takes: ServiceTime,
    /// The second at which the duration of bookings changes, and their new duration.
    pub(super) later: Option<(f64, ServiceTime)>,
    /// The time of a ticket or a cancellation, if they need no worker.
    pub(super) others_take: Option<f64>,
    /// How many concurrent calls a proxy allows. Further calls get 503.
    pub(super) proxy_allows: usize,
    pub(super) incident: Option<(Failure, Range<f64>)>,
    /// Lookups work during the incident.
    pub(super) spares_lookups: bool,
    pub(super) processes: usize,
    pub(super) concurrency: Concurrency,
    /// Replaces the limiters with new ones at `recovered_at`, as a baseline for comparison.
    pub(super) restarts: bool,
    pub(super) callers: Vec<Caller>,
    pub(super) ends_at: f64,
}

#[derive(Debug)]
pub(super) struct Observations {
    /// When each caller got a final answer, or the end of the run.
    pub(super) answered_at: Vec<f64>,
    /// When each caller got the first slot.
    pub(super) slot_at: Vec<Option<f64>>,
    pub(super) timed_out: usize,
    /// The callers with a write that failed. Without a lookup, each needs an operator.
    pub(super) unknown: usize,
    /// The first moment after the incident at which a write has succeeded and no circuit breaker
    /// blocks new requests.
    pub(super) recovered_at: Option<f64>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Step {
    Send,
    LookUp,
    Repeat,
}

#[derive(Debug, Clone, Copy)]
enum Event {
    Enqueues(usize),
    /// The flag says whether the call began before the restart.
    Ends(usize, PlaceId, FinishedCall, bool),
    Timer,
}

#[derive(Debug, Clone, Copy)]
struct CallerProgress {
    step: Step,
    pauses: u32,
    is_waiting: bool,
    is_unknown: bool,
    /// The system has booked or refused, so a lookup would settle the request.
    is_decided: bool,
}

struct SimulationRun<'a> {
    world: &'a World,
    rng: Dice,
    epoch: Instant,
    now: Duration,
    events: BTreeMap<(Duration, usize), Event>,
    counter: usize,
    limiters: Vec<SlotScheduler<usize>>,
    /// Whether a write that began after the incident was answered.
    was_answered_since: bool,
    has_restarted: bool,
    progress: Vec<CallerProgress>,
    /// When each worker of the booking system becomes free.
    workers: BinaryHeap<Reverse<Duration>>,
    at_proxy: Vec<Duration>,
    seen: Observations,
}

fn seconds(seconds: f64) -> Duration {
    Duration::from_secs_f64(seconds)
}

impl World {
    pub(super) const fn new(workers: usize, takes: ServiceTime) -> Self {
        Self {
            workers,
            takes,
            later: None,
            others_take: None,
            proxy_allows: UNLIMITED_WORKERS,
            incident: None,
            spares_lookups: false,
            processes: 1,
            concurrency: Concurrency::Auto,
            restarts: false,
            callers: Vec::new(),
            ends_at: 300.0,
        }
    }

    fn limiters(&self) -> Vec<SlotScheduler<usize>> {
        let settings =
            LimiterSettings { concurrency: self.concurrency, rate: None, timeout: TIMEOUT };
        (0..self.processes).map(|_| SlotScheduler::new(&settings)).collect()
    }

    pub(super) fn run(&self, seed: u64) -> Observations {
        let fresh = CallerProgress {
            step: Step::Send,
            pauses: 0,
            is_waiting: false,
            is_unknown: false,
            is_decided: false,
        };
        let answered_at = vec![self.ends_at; self.callers.len()];
        let slot_at = vec![None; self.callers.len()];
        let mut run = SimulationRun {
            world: self,
            rng: Dice::seed_from_u64(seed),
            epoch: Instant::now(),
            now: Duration::ZERO,
            events: BTreeMap::new(),
            counter: 0,
            limiters: self.limiters(),
            was_answered_since: false,
            has_restarted: false,
            progress: vec![fresh; self.callers.len()],
            workers: BinaryHeap::new(),
            at_proxy: Vec::new(),
            seen: Observations {
                answered_at,
                slot_at,
                timed_out: 0,
                unknown: 0,
                recovered_at: None,
            },
        };
        for (index, caller) in self.callers.iter().enumerate() {
            run.schedule_after(seconds(caller.comes_at), Event::Enqueues(index));
        }
        while let Some(((at, _), event)) = run.events.pop_first()
            && at < seconds(self.ends_at)
        {
            run.now = at;
            match event {
                Event::Enqueues(index) => run.enqueue(index),
                Event::Ends(index, id, call, is_old) => run.finish_call(index, id, call, is_old),
                Event::Timer => {}
            }
            run.detect_recovery_and_restart();
            run.grant_slots();
        }
        run.seen.unknown = run.progress.iter().filter(|progress| progress.is_unknown).count();
        run.seen
    }
}

impl SimulationRun<'_> {
    fn schedule_after(&mut self, time: Duration, event: Event) {
        self.counter += 1;
        self.events.insert((self.now + time, self.counter), event);
    }

    fn enqueue(&mut self, index: usize) {
        let Caller { request_kind, account, item, .. } = self.world.callers[index];
        let (lane, priority) = match (request_kind, self.progress[index].step) {
            (RequestKind::Ticket, _) => (Lane::of_reads(account), Priority::New),
            (_, Step::LookUp) => (Lane::new(account, item, CallKind::Lookup), Priority::Settling),
            (_, Step::Repeat) => (Lane::new(account, item, CallKind::Send), Priority::Settling),
            (RequestKind::Cancellation, _) => {
                (Lane::of_cancellations(account, item), Priority::Settling)
            }
            (_, Step::Send) => (Lane::new(account, item, CallKind::Send), Priority::New),
        };
        self.progress[index].is_waiting = true;
        let limiter = &mut self.limiters[index % self.world.processes];
        limiter.queue.push(lane, priority, self.epoch + self.now, index);
    }

    fn detect_recovery_and_restart(&mut self) {
        if self.seen.recovered_at.is_some() || !self.was_answered_since {
            return;
        }
        let is_paused = |caller: &Caller| {
            let item = Lane::new("", caller.item, CallKind::Send).item;
            self.limiters
                .iter()
                .any(|limiter| limiter.breakers.opened_at(item, Circuit::FirstWrites).is_some())
        };
        // Checking the first eight callers is enough, because they cover every item.
        if self.world.callers.iter().take(8).any(is_paused) {
            return;
        }
        self.seen.recovered_at = Some(self.now.as_secs_f64());
        if self.world.restarts {
            self.limiters = self.world.limiters();
            self.has_restarted = true;
            for index in 0..self.progress.len() {
                if self.progress[index].is_waiting {
                    self.enqueue(index);
                }
            }
        }
    }

    fn grant_slots(&mut self) {
        for process in 0..self.limiters.len() {
            while let Some((index, id)) = self.limiters[process].grant_next(self.now) {
                self.progress[index].is_waiting = false;
                self.seen.slot_at[index].get_or_insert(self.now.as_secs_f64());
                let (took, call) = self.call(index);
                self.seen.timed_out += usize::from(call.ending == CallOutcome::TimedOut);
                self.schedule_after(took, Event::Ends(index, id, call, !self.has_restarted));
            }
            if let Some(at) = self.limiters[process].unblocks_at(self.now) {
                self.events.insert((at, 0), Event::Timer);
            }
        }
    }

    /// Simulates a call. Returns its duration, and its result as the limiter classifies it.
    fn call(&mut self, index: usize) -> (Duration, FinishedCall) {
        let request_kind = self.world.callers[index].request_kind;
        let step = self.progress[index].step;
        let (took, result) = self.respond(index);
        if step == Step::LookUp || request_kind == RequestKind::Ticket {
            let ending = CallOutcome::of(&result, took, true);
            return (took, FinishedCall { kind: CallKind::Lookup, ending, requests: 1 });
        }
        let sent = match result {
            Ok(()) if request_kind == RequestKind::SoldOut => {
                WriteReply::Refused(Refusal::with_status(409))
            }
            Ok(()) => WriteReply::Done { status: 200, result: () },
            Err(why @ (Fault::NoConnection(_) | Fault::Busy { .. })) => WriteReply::NoEffect(why),
            Err(why) => WriteReply::Unknown(why),
        };
        let ending = CallOutcome::of(&sent, took, request_kind != RequestKind::Cancellation);
        (took, FinishedCall { kind: CallKind::Send, ending, requests: 1 })
    }

    /// Simulates the response of the booking system and its proxy.
    fn respond(&mut self, index: usize) -> (Duration, Result<(), Fault>) {
        let caller = self.world.callers[index];
        let is_lookup = self.progress[index].step == Step::LookUp;
        let incident = self.world.incident.as_ref().filter(|(_, time)| {
            time.contains(&self.now.as_secs_f64()) && !(is_lookup && self.world.spares_lookups)
        });
        let failure = incident.map(|(failure, _)| *failure).or(caller.fails.filter(|_| !is_lookup));
        let proxy_allows = match failure {
            Some(Failure::Narrow(calls)) => calls,
            _ => self.world.proxy_allows,
        };
        self.at_proxy.retain(|free_at| self.now < *free_at);
        let at_once = seconds(INSTANT_CALL_S * self.rng.random_range(0.5..1.5));
        let status = |status, retry_after| (at_once, Err(Fault::Status { status, retry_after }));
        match failure {
            Some(Failure::Gateway(share)) if self.rng.random_bool(share) => status(502, None),
            Some(Failure::InternalError) => status(500, None),
            Some(Failure::Hang) => (TIMEOUT, Err(Fault::TimedOut)),
            Some(Failure::Maintenance) => status(503, Some(seconds(5.0))),
            Some(Failure::NoConnection) => (at_once, Err(Fault::NoConnection(None))),
            Some(Failure::RateLimit) => (at_once, Err(Fault::Busy { retry_after_s: 3 })),
            _ if self.at_proxy.len() >= proxy_allows => status(503, None),
            _ => {
                let took = match (caller.request_kind, self.world.others_take) {
                    _ if failure == Some(Failure::BrownOut) => {
                        TIMEOUT.mul_f64(self.rng.random_range(0.5..1.5))
                    }
                    (request_kind, _) if is_lookup || request_kind == RequestKind::SoldOut => {
                        at_once
                    }
                    (RequestKind::Ticket | RequestKind::Cancellation, Some(time)) => seconds(time),
                    _ => self.assign_to_worker(),
                };
                self.at_proxy.extend((proxy_allows < UNLIMITED_WORKERS).then_some(self.now + took));
                self.progress[index].is_decided |= !is_lookup;
                if took > TIMEOUT { (TIMEOUT, Err(Fault::TimedOut)) } else { (took, Ok(())) }
            }
        }
    }

    /// Gives a call to the next free worker, and returns the time until it ends. The worker is busy
    /// even if the caller has timed out.
    fn assign_to_worker(&mut self) -> Duration {
        let free_at = (self.workers.len() == self.world.workers).then(|| self.workers.pop());
        let start = free_at.flatten().map_or(self.now, |Reverse(at)| self.now.max(at));
        let later = self.world.later.filter(|(from, _)| self.now >= seconds(*from));
        let takes = later.map_or(self.world.takes, |(_, takes)| takes);
        let end = start + seconds(takes.draw(&mut self.rng));
        self.workers.extend((self.world.workers < UNLIMITED_WORKERS).then_some(Reverse(end)));
        end.abs_diff(self.now)
    }

    fn finish_call(&mut self, index: usize, id: PlaceId, call: FinishedCall, is_old: bool) {
        if !(is_old && self.has_restarted) {
            self.limiters[index % self.world.processes].release_place(id, Some(call), self.now);
        }
        if let (CallOutcome::Booked(took) | CallOutcome::Answered(took), Some((_, time))) =
            (call.ending, &self.world.incident)
        {
            self.was_answered_since |= self.now >= took + seconds(time.end);
        }
        let request_kind = self.world.callers[index].request_kind;
        let progress = &mut self.progress[index];
        // A worker pauses for 0.1 s, 0.2 s, ... 3.2 s.
        let pause = Duration::from_millis(100 << progress.pauses.min(5));
        let next = match (call.ending, progress.step) {
            (CallOutcome::Answered(_), _) if request_kind == RequestKind::SoldOut => {
                Some((Step::LookUp, Duration::ZERO))
            }
            (CallOutcome::LookedUp(_), _) if !progress.is_decided => {
                Some((Step::Repeat, Duration::ZERO))
            }
            (CallOutcome::Booked(_) | CallOutcome::Answered(_) | CallOutcome::LookedUp(_), _) => {
                None
            }
            (CallOutcome::Busy(_) | CallOutcome::NoConnection, Step::Send) => {
                Some((Step::Send, pause))
            }
            _ if request_kind == RequestKind::Ticket => Some((Step::Send, pause)),
            _ => {
                progress.is_unknown |= call.kind == CallKind::Send;
                Some((
                    if request_kind == RequestKind::Cancellation {
                        Step::Repeat
                    } else {
                        Step::LookUp
                    },
                    pause,
                ))
            }
        };
        match next {
            Some((step, pause)) => {
                progress.step = step;
                progress.pauses += u32::from(!pause.is_zero());
                self.schedule_after(pause, Event::Enqueues(index));
            }
            None => self.seen.answered_at[index] = self.now.as_secs_f64(),
        }
    }
}
