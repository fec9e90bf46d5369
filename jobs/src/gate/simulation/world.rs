//! A booking system, its callers and their gates. Only time and the network are simulated.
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
use crate::booking::adapter::{Fault, Sent};
use crate::gate::lane::Circuit;
use crate::gate::queue::PlaceId;
use crate::gate::schedule::{Call, Schedule};
use crate::gate::signal::Ending;
use crate::gate::{Concurrency, GateSettings, Kind, Lane, Priority};

/// The time of a call that needs no worker, such as a lookup or an error of a proxy.
const AT_ONCE: f64 = 0.02;
const TIMEOUT: Duration = Duration::from_secs(10);
/// More workers than any load needs.
pub(super) const WIDE: usize = 1_000_000;

/// The seconds that a worker needs for a call.
#[derive(Debug, Clone, Copy)]
pub(super) enum Takes {
    About(f64),
    Between(f64, f64),
    /// Log-normal, with this median.
    Skewed(f64),
}

impl Takes {
    pub(super) fn draw(self, dice: &mut Dice) -> f64 {
        match self {
            Self::About(seconds) => seconds * dice.random_range(0.95..1.05),
            Self::Between(least, most) => dice.random_range(least..most),
            Self::Skewed(median) => {
                let normal = (0..12).map(|_| dice.random::<f64>()).sum::<f64>() - 6.0;
                (median * (0.7 * normal).exp()).min(9.5)
            }
        }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Wish {
    Booking,
    /// A booking that the system refuses immediately.
    SoldOut,
    Cancellation,
    Ticket,
}

#[derive(Debug, Clone, Copy)]
pub(super) struct Caller {
    pub(super) comes_at: f64,
    pub(super) wish: Wish,
    pub(super) account: &'static str,
    pub(super) item: &'static str,
    /// How the sends of this caller fail, whatever the state of the system.
    pub(super) fails: Option<Failure>,
}

pub(super) const GUEST: Caller =
    Caller { comes_at: 0.0, wish: Wish::Booking, account: "shop", item: "show", fails: None };

/// Returns `count` callers whose arrivals are spread evenly over `time`.
pub(super) fn evenly(count: usize, time: Range<f64>, caller: Caller) -> Vec<Caller> {
    let at = |n: usize| time.start + (time.end - time.start) * n as f64 / count as f64;
    (0..count).map(|n| Caller { comes_at: at(n), ..caller }).collect()
}

#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) enum Failure {
    /// This share of the calls gets 502 at once.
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
    pub(super) takes: Takes,
    /// The second at which the duration of bookings changes, and their new duration.
    pub(super) later: Option<(f64, Takes)>,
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
pub(super) struct Seen {
    /// When each caller got a final answer, or the end of the run.
    pub(super) answered_at: Vec<f64>,
    /// When each caller got the first turn.
    pub(super) turn_at: Vec<Option<f64>>,
    pub(super) timed_out: usize,
    /// The callers with a send that failed. Without a lookup, each needs an operator.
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
    LinesUp(usize),
    /// The flag says whether the call began before the restart.
    Ends(usize, PlaceId, Call, bool),
    Timer,
}

#[derive(Debug, Clone, Copy)]
struct Progress {
    step: Step,
    pauses: u32,
    is_waiting: bool,
    is_unknown: bool,
    /// The system has booked or refused, so a lookup would settle the request.
    is_decided: bool,
}

struct Run<'a> {
    world: &'a World,
    dice: Dice,
    epoch: Instant,
    now: Duration,
    events: BTreeMap<(Duration, usize), Event>,
    counter: usize,
    gates: Vec<Schedule<usize>>,
    /// Whether a send that began after the incident was answered.
    was_answered_since: bool,
    has_restarted: bool,
    progress: Vec<Progress>,
    /// When each worker of the booking system becomes free.
    workers: BinaryHeap<Reverse<Duration>>,
    at_proxy: Vec<Duration>,
    seen: Seen,
}

fn seconds(seconds: f64) -> Duration {
    Duration::from_secs_f64(seconds)
}

impl World {
    pub(super) const fn new(workers: usize, takes: Takes) -> Self {
        Self {
            workers,
            takes,
            later: None,
            others_take: None,
            proxy_allows: WIDE,
            incident: None,
            spares_lookups: false,
            processes: 1,
            concurrency: Concurrency::Auto,
            restarts: false,
            callers: Vec::new(),
            ends_at: 300.0,
        }
    }

    fn gates(&self) -> Vec<Schedule<usize>> {
        let settings = GateSettings { concurrency: self.concurrency, rate: None, timeout: TIMEOUT };
        (0..self.processes).map(|_| Schedule::new(&settings)).collect()
    }

    pub(super) fn run(&self, seed: u64) -> Seen {
        let fresh = Progress {
            step: Step::Send,
            pauses: 0,
            is_waiting: false,
            is_unknown: false,
            is_decided: false,
        };
        let answered_at = vec![self.ends_at; self.callers.len()];
        let turn_at = vec![None; self.callers.len()];
        let mut run = Run {
            world: self,
            dice: Dice::seed_from_u64(seed),
            epoch: Instant::now(),
            now: Duration::ZERO,
            events: BTreeMap::new(),
            counter: 0,
            gates: self.gates(),
            was_answered_since: false,
            has_restarted: false,
            progress: vec![fresh; self.callers.len()],
            workers: BinaryHeap::new(),
            at_proxy: Vec::new(),
            seen: Seen { answered_at, turn_at, timed_out: 0, unknown: 0, recovered_at: None },
        };
        for (index, caller) in self.callers.iter().enumerate() {
            run.after(seconds(caller.comes_at), Event::LinesUp(index));
        }
        while let Some(((at, _), event)) = run.events.pop_first()
            && at < seconds(self.ends_at)
        {
            run.now = at;
            match event {
                Event::LinesUp(index) => run.line_up(index),
                Event::Ends(index, id, call, is_old) => run.end(index, id, call, is_old),
                Event::Timer => {}
            }
            run.note_recovery();
            run.give_turns();
        }
        run.seen.unknown = run.progress.iter().filter(|progress| progress.is_unknown).count();
        run.seen
    }
}

impl Run<'_> {
    fn after(&mut self, time: Duration, event: Event) {
        self.counter += 1;
        self.events.insert((self.now + time, self.counter), event);
    }

    fn line_up(&mut self, index: usize) {
        let Caller { wish, account, item, .. } = self.world.callers[index];
        let (lane, priority) = match (wish, self.progress[index].step) {
            (Wish::Ticket, _) => (Lane::of_reads(account), Priority::New),
            (_, Step::LookUp) => (Lane::new(account, item, Kind::Lookup), Priority::Settling),
            (_, Step::Repeat) => (Lane::new(account, item, Kind::Send), Priority::Settling),
            (Wish::Cancellation, _) => (Lane::of_cancellations(account, item), Priority::Settling),
            (_, Step::Send) => (Lane::new(account, item, Kind::Send), Priority::New),
        };
        self.progress[index].is_waiting = true;
        let gate = &mut self.gates[index % self.world.processes];
        gate.queue.push(lane, priority, self.epoch + self.now, index);
    }

    fn note_recovery(&mut self) {
        if self.seen.recovered_at.is_some() || !self.was_answered_since {
            return;
        }
        let is_paused = |caller: &Caller| {
            let item = Lane::new("", caller.item, Kind::Send).item;
            self.gates.iter().any(|gate| gate.pauses.since(item, Circuit::FirstSends).is_some())
        };
        // Checking the first eight callers is enough, because they cover every item.
        if self.world.callers.iter().take(8).any(is_paused) {
            return;
        }
        self.seen.recovered_at = Some(self.now.as_secs_f64());
        if self.world.restarts {
            self.gates = self.world.gates();
            self.has_restarted = true;
            for index in 0..self.progress.len() {
                if self.progress[index].is_waiting {
                    self.line_up(index);
                }
            }
        }
    }

    fn give_turns(&mut self) {
        for process in 0..self.gates.len() {
            while let Some((index, id)) = self.gates[process].next(self.now) {
                self.progress[index].is_waiting = false;
                self.seen.turn_at[index].get_or_insert(self.now.as_secs_f64());
                let (took, call) = self.call(index);
                self.seen.timed_out += usize::from(call.ending == Ending::TimedOut);
                self.after(took, Event::Ends(index, id, call, !self.has_restarted));
            }
            if let Some(at) = self.gates[process].opens_at(self.now) {
                self.events.insert((at, 0), Event::Timer);
            }
        }
    }

    /// Simulates a call. Returns its duration, and its result as the limiter classifies it.
    fn call(&mut self, index: usize) -> (Duration, Call) {
        let wish = self.world.callers[index].wish;
        let step = self.progress[index].step;
        let (took, result) = self.respond(index);
        if step == Step::LookUp || wish == Wish::Ticket {
            let ending = Ending::of(&result, took, true);
            return (took, Call { kind: Kind::Lookup, ending, requests: 1 });
        }
        let sent = match result {
            Ok(()) if wish == Wish::SoldOut => Sent::Refused(Refusal::with_status(409)),
            Ok(()) => Sent::Done { status: 200, result: () },
            Err(why @ (Fault::NoConnection(_) | Fault::Busy { .. })) => Sent::NoEffect(why),
            Err(why) => Sent::Unknown(why),
        };
        let ending = Ending::of(&sent, took, wish != Wish::Cancellation);
        (took, Call { kind: Kind::Send, ending, requests: 1 })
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
        let at_once = seconds(AT_ONCE * self.dice.random_range(0.5..1.5));
        let status = |status, retry_after| (at_once, Err(Fault::Status { status, retry_after }));
        match failure {
            Some(Failure::Gateway(share)) if self.dice.random_bool(share) => status(502, None),
            Some(Failure::InternalError) => status(500, None),
            Some(Failure::Hang) => (TIMEOUT, Err(Fault::TimedOut)),
            Some(Failure::Maintenance) => status(503, Some(seconds(5.0))),
            Some(Failure::NoConnection) => (at_once, Err(Fault::NoConnection(None))),
            Some(Failure::RateLimit) => (at_once, Err(Fault::Busy { retry_after_s: 3 })),
            _ if self.at_proxy.len() >= proxy_allows => status(503, None),
            _ => {
                let took = match (caller.wish, self.world.others_take) {
                    _ if failure == Some(Failure::BrownOut) => {
                        TIMEOUT.mul_f64(self.dice.random_range(0.5..1.5))
                    }
                    (wish, _) if is_lookup || wish == Wish::SoldOut => at_once,
                    (Wish::Ticket | Wish::Cancellation, Some(time)) => seconds(time),
                    _ => self.work(),
                };
                self.at_proxy.extend((proxy_allows < WIDE).then_some(self.now + took));
                self.progress[index].is_decided |= !is_lookup;
                if took > TIMEOUT { (TIMEOUT, Err(Fault::TimedOut)) } else { (took, Ok(())) }
            }
        }
    }

    /// Gives a call to the next free worker, and returns the time until it ends. The worker is busy
    /// even if the caller has timed out.
    fn work(&mut self) -> Duration {
        let free_at = (self.workers.len() == self.world.workers).then(|| self.workers.pop());
        let start = free_at.flatten().map_or(self.now, |Reverse(at)| self.now.max(at));
        let later = self.world.later.filter(|(from, _)| self.now >= seconds(*from));
        let takes = later.map_or(self.world.takes, |(_, takes)| takes);
        let end = start + seconds(takes.draw(&mut self.dice));
        self.workers.extend((self.world.workers < WIDE).then_some(Reverse(end)));
        end.abs_diff(self.now)
    }

    fn end(&mut self, index: usize, id: PlaceId, call: Call, is_old: bool) {
        if !(is_old && self.has_restarted) {
            self.gates[index % self.world.processes].ended(id, Some(call), self.now);
        }
        if let (Ending::Booked(took) | Ending::Answered(took), Some((_, time))) =
            (call.ending, &self.world.incident)
        {
            self.was_answered_since |= self.now >= took + seconds(time.end);
        }
        let wish = self.world.callers[index].wish;
        let progress = &mut self.progress[index];
        // A worker pauses for 0.1 s, 0.2 s, ... 3.2 s.
        let pause = Duration::from_millis(100 << progress.pauses.min(5));
        let next = match (call.ending, progress.step) {
            (Ending::Answered(_), _) if wish == Wish::SoldOut => {
                Some((Step::LookUp, Duration::ZERO))
            }
            (Ending::LookedUp(_), _) if !progress.is_decided => {
                Some((Step::Repeat, Duration::ZERO))
            }
            (Ending::Booked(_) | Ending::Answered(_) | Ending::LookedUp(_), _) => None,
            (Ending::Busy(_) | Ending::NoConnection, Step::Send) => Some((Step::Send, pause)),
            _ if wish == Wish::Ticket => Some((Step::Send, pause)),
            _ => {
                progress.is_unknown |= call.kind == Kind::Send;
                Some((if wish == Wish::Cancellation { Step::Repeat } else { Step::LookUp }, pause))
            }
        };
        match next {
            Some((step, pause)) => {
                progress.step = step;
                progress.pauses = progress.pauses + u32::from(!pause.is_zero());
                self.after(pause, Event::LinesUp(index));
            }
            None => self.seen.answered_at[index] = self.now.as_secs_f64(),
        }
    }
}
