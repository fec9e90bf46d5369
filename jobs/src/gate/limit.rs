//! Finds how many calls the booking system can serve at once. It uses no clock and no network.
//!
//! A booking system with spare workers books at its *baseline latency*. A full one queues our
//! calls, so they take longer or get lost.
//! The limit begins low. In a *trial*, the gate lets one larger batch through, and then keeps to
//! the proven limit until it has the result.
//! Only creations and changes count, because refusals, cancellations and lookups may be far
//! quicker.
//!
//! | the trial | the limit |
//! |---|---|
//! | is not clearly slower than the baseline | rises to about the trial |
//! | is clearly slower | becomes trial × baseline ÷ its time |
//! | loses too many calls to timeouts, 429s or a gateway's errors (`losses.rs`) | falls to half of the trial or less |
//!
//! For example, if the baseline is 3 s and a trial of 60 takes 5 s, the limit becomes 36.
//!
//! Trials are large in *slow start*, and small after a fall.
//! The baseline rises only where our own queue cannot be the cause. Otherwise it would follow that
//! queue, and the gate would stop seeing it.
//!
//! A broken system loses calls as a full one does, so the gate does not try to tell them apart
//! (`incident.rs`).
//! After a calm time it returns to slow start. If that soon loses calls again, the next calm time
//! is longer.
//!
//! The numbers come from `simulation`, so judge a change there and not by one system.

use std::time::Duration;

use super::incident::Incident;
use super::latency::{Latency, SAMPLE};
use super::losses::Losses;
use super::signal::Ending;

const FIRST: f64 = 8.0;
const MOST: f64 = 10_000.0;
/// The most by which one round multiplies or divides the limit.
const STEP: f64 = 3.0;
/// The step that is tried although a full system might then lose calls. Only such a risk can show
/// that a slow system has more workers.
const RISK: f64 = 1.65;

/// The share by which the first trial exceeds the limit after lost calls, and after a queue.
const GROWTH_AFTER_LOSS: f64 = 0.013;
const GROWTH_AFTER_QUEUE: f64 = 0.065;
/// The least and the most by which a round without a queue multiplies that share.
const GROWTH_RISES_BY: (f64, f64) = (1.05, 2.0);
/// The share reaches this value after about ten rounds without a queue.
const GROWTH_WHEN_CLEAR: f64 = 65.0;

/// A trial that is so many times slower than the baseline shows a queue.
const QUEUED: f64 = 1.1;
/// A step back to this share of the calls would visibly shorten a queue.
const HALVED: f64 = 0.55;
/// Two rounds take equally long if their ratio lies in this range.
const AS_LONG: std::ops::Range<f64> = 0.85..1.1;

// These four are shares of `BOOKING_TIMEOUT`.
/// A delay below this is no queue worth avoiding.
const TINY: f64 = 0.005;
/// On a system that books within this time, one round at the first limit costs little.
const QUICK: f64 = 0.2;
/// Beyond this, a little more queue would lose calls. An error that takes so long is a timeout.
const NEAR_TIMEOUT: f64 = 0.4;
/// A trial should end within this time even if the system is full already.
const SAFE: f64 = 0.6;

#[derive(Debug)]
pub(super) struct Limit {
    /// About so many calls at once have shown no queue.
    proven: f64,
    /// So many are tried in this round.
    trial: f64,
    phase: Phase,
    /// `BOOKING_TIMEOUT` in seconds.
    timeout: f64,
    /// How long bookings take without a queue of ours.
    baseline: Latency,
    stepped_back: Option<StepBack>,
    /// The first round after the last step back. Earlier calls were the reason for it, and must not
    /// count again.
    shrunk_in: u64,
    losses: Losses,
    /// Whether the last answered send took so long that a queue may be near the timeout.
    was_slow: bool,
    incident: Incident,
    round: Round,
}

/// How far the next trial may go.
#[derive(Debug, Clone, Copy, PartialEq)]
enum Phase {
    /// Nothing has shown where the capacity lies, so trials are as large as is safe.
    SlowStart,
    /// A queue or lost calls have shown it. A trial exceeds the limit by at most this share.
    Careful { growth: f64 },
}

impl Phase {
    const fn growth(self) -> f64 {
        match self {
            Self::SlowStart => f64::INFINITY,
            Self::Careful { growth } => growth,
        }
    }

    fn step(self) -> f64 {
        STEP.min(1.0 + self.growth())
    }

    fn speed_up(&mut self, factor: f64) {
        if let Self::Careful { growth } = self {
            *growth *= factor.clamp(GROWTH_RISES_BY.0, GROWTH_RISES_BY.1);
        }
    }
}

/// The round before a fall, until the next one is judged.
#[derive(Debug, Clone, Copy)]
struct StepBack {
    proven: f64,
    /// Its mean time, if that was the reason.
    seconds: Option<f64>,
}

#[derive(Debug, Default)]
struct Round {
    number: u64,
    /// If the round only checks the baseline: the limit that follows if the baseline was right.
    checks_for: Option<f64>,
    follows_clear_trial: bool,
    /// Whether the calls under way have reached the trial.
    was_full: bool,
    /// The calls that could have joined the sample.
    near: f64,
    /// Calls of the sample that are under way. The round waits for them, or only the quick ones
    /// would count.
    open: u32,
    times: Latency,
    slowest: f64,
}

impl Round {
    fn sampled(&self) -> f64 {
        f64::from(self.open) + self.times.count
    }

    /// Whether the trial still needs calls. The first round is the second half of the first calls,
    /// so it takes the time of one call.
    fn is_trying(&self) -> bool {
        !self.was_full || self.sampled() < if self.number == 0 { 4.0 } else { 6.0 }
    }
}

/// What the limit learns from a call.
#[derive(Debug, Clone, Copy)]
pub(super) struct Role {
    round: u64,
    /// So few calls were under way that this one met no queue of ours.
    is_baseline: bool,
    is_sample: bool,
    /// With this call, more were under way than the limit has proven.
    is_beyond_proof: bool,
}

/// A fall of the limit, for the log.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Fall {
    pub(super) from: usize,
    pub(super) to: usize,
    pub(super) reason: Reason,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Reason {
    Queue,
    Slower,
    Timeouts,
    Errors,
    RateLimit,
}

impl Reason {
    pub(super) const fn as_str(self) -> &'static str {
        match self {
            Self::Queue => "bookings take longer than their baseline latency",
            Self::Slower => "the booking system has become slower",
            Self::Timeouts => "calls time out",
            Self::Errors => "calls get 502, 503 or 504",
            Self::RateLimit => "calls get 429",
        }
    }
}

impl Limit {
    pub(super) fn new(timeout: Duration) -> Self {
        Self {
            proven: FIRST,
            trial: FIRST,
            phase: Phase::SlowStart,
            timeout: timeout.as_secs_f64(),
            baseline: Latency::default(),
            stepped_back: None,
            shrunk_in: 0,
            losses: Losses::default(),
            was_slow: false,
            incident: Incident::default(),
            round: Round::default(),
        }
    }

    /// While a trial waits for its result, further calls keep to the proven limit. So a trial that
    /// went too far leaves a queue that only gets shorter.
    pub(super) fn value(&self) -> usize {
        (if self.round.is_trying() { self.trial } else { self.proven }).round() as usize
    }

    /// Whether the last round was a trial that passed, and no queue or loss has shown for many.
    pub(super) const fn sees_no_queue(&self) -> bool {
        self.round.follows_clear_trial
    }

    /// Notes that a call begins, which makes `running` calls. [`Limit::ended`] must follow.
    pub(super) fn began(&mut self, running: usize, may_book: bool) -> Role {
        let (running, trial, round) = (running as f64, self.trial.round(), &mut self.round);
        // The last third of a trial meets the longest queue. The sample spreads over all of it.
        let is_near = may_book && running > (trial - 4.0).clamp(trial / 2.0, trial * 2.0 / 3.0);
        round.near += f64::from(is_near);
        let is_due = round.sampled() < (round.near * 3.0 * SAMPLE / trial).min(SAMPLE);
        let is_sample = is_near && is_due && round.is_trying();
        round.open += u32::from(is_sample);
        round.was_full |= running >= trial;
        let is_baseline = running * 2.0 <= self.proven.round().min(FIRST);
        let is_beyond_proof = running > self.proven.round();
        Role { round: round.number, is_baseline, is_sample, is_beyond_proof }
    }

    pub(super) fn ended(&mut self, role: Role, ending: Ending, now: Duration) -> Option<Fall> {
        let from = self.trial.round() as usize;
        let reason = self.learn(role, ending, now)?;
        Some(Fall { from, to: self.value(), reason }).filter(|fall| fall.to < from)
    }

    /// Learns whether an incident is over. Unlike [`Limit::ended`], this is also for probes.
    pub(super) fn send_ended(&mut self, ending: Ending, now: Duration) {
        let (Ending::Booked(took) | Ending::Answered(took)) = ending else { return };
        let is_quick = took.as_secs_f64() <= NEAR_TIMEOUT * self.timeout;
        self.was_slow = !is_quick && took.as_secs_f64() > QUEUED * self.baseline.seconds();
        if self.incident.send_answered(ending == Ending::Booked(took), is_quick, now) {
            self.phase = Phase::SlowStart;
        }
        // Only the bookings of a rush end a round, so a low limit would outlast a quiet time, a
        // sold-out sale and a mass cancellation. It climbs by single calls, because a leap to eight
        // would lose six of them at a proxy that allows two.
        if self.phase == Phase::SlowStart && self.proven < FIRST && !self.was_slow {
            self.proven = (self.proven + 1.0).min(FIRST);
            self.trial = self.trial.max(self.proven);
        }
    }

    /// Returns a reason if the limit has stepped back.
    fn learn(&mut self, role: Role, ending: Ending, now: Duration) -> Option<Reason> {
        let is_sample = role.is_sample && role.round == self.round.number;
        self.round.open -= u32::from(is_sample);
        self.measure(role, ending, is_sample);
        if role.round >= self.shrunk_in {
            if let Some(reason) = self.loss_of(ending) {
                // Calls may fail for reasons of their own, unless losses have left only a few turns.
                let may_be_chance = self.proven >= FIRST / 2.0;
                if self.incident.call_lost(now)
                    && self.losses.call_lost(reason, self.proven.round(), may_be_chance)
                {
                    self.fall(role, reason, now);
                    return Some(reason);
                }
            } else if ending.answered_in().is_some() {
                self.losses.call_answered();
                self.send_ended(ending, now);
            }
        }
        if !is_sample || self.round.open > 0 || self.round.times.count < 4.0 {
            return None;
        }
        match self.round.checks_for {
            Some(enough) => {
                self.check_baseline(self.round.times, enough);
                None
            }
            None => self.judge(self.round.times),
        }
    }

    /// Adds the call to the baseline and to its round.
    fn measure(&mut self, role: Role, ending: Ending, is_sample: bool) {
        match ending {
            Ending::Booked(took) => {
                let seconds = took.as_secs_f64() + TINY * self.timeout;
                if role.is_baseline {
                    self.baseline.add(seconds);
                }
                self.note_room(role);
                if is_sample {
                    self.round.times.add(seconds);
                    self.round.slowest = self.round.slowest.max(seconds);
                }
            }
            Ending::Answered(_) | Ending::LookedUp(_) | Ending::Silent => {
                // A full system may still answer refusals and lookups, so in a rush they excuse no
                // timeout.
                if role.is_baseline && ending != Ending::Silent {
                    self.note_room(role);
                }
                // Such a turn may end at once. If no booking took its place, the trial would prove
                // calls that were never under way together.
                if role.round == self.round.number && self.round.times.count == 0.0 {
                    self.round.was_full = false;
                }
            }
            _ => {}
        }
    }

    /// Answers count in advance only during the trial: a full system loses its calls after all
    /// others have booked. Only 24 answers of a quiet time count, or they would hide the losses of
    /// the next rush.
    fn note_room(&mut self, role: Role) {
        let load = if role.is_baseline { self.trial.min(FIRST) } else { self.trial };
        self.losses.room_shown(if self.round.is_trying() { STEP * load } else { 0.0 });
    }

    /// `None`: this ending is no sign of a full system.
    fn loss_of(&self, ending: Ending) -> Option<Reason> {
        match ending {
            Ending::GatewayError(took) if took.as_secs_f64() < NEAR_TIMEOUT * self.timeout => {
                Some(Reason::Errors)
            }
            Ending::Unavailable(_) => Some(Reason::Errors),
            Ending::GatewayError(_) | Ending::TimedOut => Some(Reason::Timeouts),
            Ending::Busy(_) => Some(Reason::RateLimit),
            _ => None,
        }
    }

    fn fall(&mut self, role: Role, reason: Reason, now: Duration) {
        // A system that hangs loses calls within the proven limit, and without slow answers first.
        let follows_queue = reason == Reason::Timeouts && (self.was_slow || role.is_beyond_proof);
        self.incident.fell(follows_queue, Duration::from_secs_f64(self.timeout), now);
        self.phase = Phase::Careful { growth: GROWTH_AFTER_LOSS };
        self.losses = Losses::default();
        self.step_back((self.trial / 2.0).min(self.proven), None);
    }

    /// The first calls of a rush may have waited for this process, which was busy with its callers.
    /// Then the baseline would hide a queue for good.
    fn check_baseline(&mut self, times: Latency, mut enough: f64) {
        if self.baseline.slower_than(times) > QUEUED {
            enough *= times.seconds() / self.baseline.seconds();
            self.baseline = times;
        }
        self.next_round(enough.max(FIRST), 1.0);
    }

    fn judge(&mut self, times: Latency) -> Option<Reason> {
        self.follow_slower_system(times);
        let speed = self.baseline.seconds() / times.seconds();
        // By Little's law, so many calls keep the workers as busy without a queue.
        let enough = self.trial * speed.min(1.0);
        let our_step = if self.round.number == 0 { FIRST } else { STEP };
        if speed < 1.0 / (our_step + 1.0) {
            // No queue of ours explains that. The system has changed, so what we know is void.
            (self.baseline, self.phase) = (Latency::default(), Phase::SlowStart);
            self.step_back(self.proven.min(FIRST), None);
            Some(Reason::Slower)
        } else if times.slower_than(self.baseline) > QUEUED {
            self.shrink(times, enough);
            Some(Reason::Queue)
        } else {
            self.grow(times, enough);
            None
        }
    }

    /// Lets the baseline rise only where our queue cannot be the cause. A plain moving average
    /// would follow the queue, and several processes would push each other into the timeout.
    fn follow_slower_system(&mut self, times: Latency) {
        if let Some(before) = self.stepped_back.take() {
            // Half as many calls would have shortened a queue. After a smaller step, chance could
            // hide that, and if the time has grown, another process may be adding to the queue.
            let is_as_slow =
                before.seconds.is_some_and(|s| AS_LONG.contains(&(times.seconds() / s)));
            if self.proven <= before.proven * HALVED && is_as_slow {
                (self.baseline, self.phase) = (times, Phase::SlowStart);
            } else if self.proven <= FIRST {
                self.baseline = times;
            }
        }
        if self.baseline.count == 0.0 {
            self.baseline = times;
        }
    }

    fn shrink(&mut self, times: Latency, enough: f64) {
        let is_quick = self.baseline.seconds() < QUICK * self.timeout;
        if self.phase == Phase::SlowStart && enough > FIRST && is_quick {
            self.next_round(FIRST, 1.0);
            self.shrunk_in = self.round.number;
            self.round.checks_for = Some(enough);
        } else {
            let floor = self.proven.min(if self.margin(times) < 1.0 { FIRST / 2.0 } else { FIRST });
            let to = if self.trial <= FIRST { floor } else { enough.max(floor) };
            self.step_back(to, Some(times.seconds()));
        }
        self.phase = Phase::Careful { growth: self.phase.growth().min(GROWTH_AFTER_QUEUE) };
    }

    fn grow(&mut self, times: Latency, enough: f64) {
        let is_quicker = times.seconds() < self.baseline.seconds();
        if is_quicker || (self.phase.step() >= RISK && times.slower_than(self.baseline) <= 1.0) {
            self.baseline.merge(times);
        }
        // If the system is full already, calls take longer by the same factor.
        let safe = SAFE * self.timeout / self.round.slowest;
        // The first round tries nothing: a system with eight workers passes it too.
        let was_trial = self.trial > self.proven.max(FIRST);
        self.next_round(enough.max(self.proven), safe.max(RISK).min(self.phase.step()));
        self.round.follows_clear_trial = was_trial && self.phase.growth() > GROWTH_WHEN_CLEAR;
        self.phase.speed_up(self.margin(times));
    }

    /// Below 1, calls are near the timeout.
    fn margin(&self, times: Latency) -> f64 {
        NEAR_TIMEOUT * self.timeout / times.seconds()
    }

    fn step_back(&mut self, to: f64, seconds: Option<f64>) {
        self.stepped_back = Some(StepBack { proven: self.proven, seconds });
        self.next_round(to, 1.0);
        self.shrunk_in = self.round.number;
    }

    fn next_round(&mut self, proven: f64, step: f64) {
        self.round = Round { number: self.round.number + 1, ..Round::default() };
        self.losses.round_ended();
        self.proven = proven.max(1.0);
        self.trial = (self.proven * step).min(MOST);
    }
}
