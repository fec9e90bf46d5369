//! Finds how many concurrent calls the booking system can serve. It uses no clock and no network.
//!
//! A booking system with spare workers books at its *baseline latency*. An overloaded one queues
//! our calls, so they take longer or get lost. The limit begins low and changes in *rounds*. Each
//! round lets one larger batch through as a *trial*, measures a sample of it, and keeps to the
//! proven limit until it has the result. Only creations and changes are measured, because refusals,
//! cancellations and lookups may be far quicker.
//!
//! | the trial | the limit |
//! |---|---|
//! | is not clearly slower than the baseline | rises to about the trial |
//! | is clearly slower | becomes trial × baseline ÷ its time |
//! | loses too many calls (`losses.rs`) | drops to half of the trial or less |
//!
//! For example, if the baseline is 3 s and a trial of 60 takes 5 s, the limit becomes 36.
//!
//! Trials are large in *slow start*, and small after a drop. The baseline rises only if our own
//! load cannot be the cause. Otherwise an overload would become the new normal.
//!
//! An outage loses calls as an overload does, so the limit returns to slow start after a cooldown
//! (`incident.rs`).
//!
//! The constants were tuned in `simulation`. Judge a change there, and not by one system.

use std::time::Duration;

use super::incident::Incident;
use super::latency::{Latency, SAMPLE};
use super::losses::Losses;
use super::signal::Ending;

const FIRST: f64 = 8.0;
const MOST: f64 = 10_000.0;
/// The most by which one round multiplies or divides the limit.
const STEP: f64 = 3.0;
/// The growth factor that a trial may use even if an overloaded system would then time out. Without
/// this risk, the limit of a slow system could never grow.
const RISK: f64 = 1.65;

/// The share by which the first trial exceeds the limit after lost calls, and after a queue.
const GROWTH_AFTER_LOSS: f64 = 0.013;
const GROWTH_AFTER_QUEUE: f64 = 0.065;
/// After a round without queueing, `growth` is multiplied by a factor in this range.
const GROWTH_RISES_BY: (f64, f64) = (1.05, 2.0);
/// Above this `growth`, the system counts as having spare capacity. That takes about ten rounds
/// without queueing.
const GROWTH_WHEN_CLEAR: f64 = 65.0;

/// A trial that is this many times slower than the baseline shows that the system queues our calls.
const QUEUED: f64 = 1.1;
/// Lowering the limit to this share would visibly reduce the latency, if our load were its cause.
const HALVED: f64 = 0.55;
/// Two rounds take equally long if their ratio lies in this range.
const AS_LONG: std::ops::Range<f64> = 0.85..1.1;

/// This share of `BOOKING_TIMEOUT` is added to each latency, so that tiny delays do not look like
/// queueing.
const TINY: f64 = 0.005;
/// If the baseline is below this share of `BOOKING_TIMEOUT`, an extra round to verify it is cheap.
const QUICK: f64 = 0.2;
/// A latency above this share of `BOOKING_TIMEOUT` risks timeouts. A gateway error that takes this
/// long counts as a timeout.
const NEAR_TIMEOUT: f64 = 0.4;
/// A trial is sized to end within this share of `BOOKING_TIMEOUT`, even if the system has no spare
/// capacity.
const SAFE: f64 = 0.6;

#[derive(Debug)]
pub(super) struct Limit {
    /// The number of concurrent calls that the system has served without queueing.
    proven: f64,
    /// The number of concurrent calls that this round tries.
    trial: f64,
    phase: Phase,
    /// `BOOKING_TIMEOUT` in seconds.
    timeout: f64,
    /// How long bookings take while we do not overload the system.
    baseline: Latency,
    stepped_back: Option<StepBack>,
    /// The number of the first round after the limit last dropped. Losses from earlier rounds must
    /// not lower it again.
    shrunk_in: u64,
    losses: Losses,
    /// Whether the last write with a response was slower than the baseline and near the timeout.
    was_slow: bool,
    incident: Incident,
    round: Round,
}

/// How far the next trial may go.
#[derive(Debug, Clone, Copy, PartialEq)]
enum Phase {
    /// The system's capacity is unknown, so trials are as large as is safe.
    SlowStart,
    /// Queueing or lost calls have shown the capacity. A trial exceeds the limit by at most the
    /// share `growth`.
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

/// The state before the limit dropped. The next round compares with it to see whether the drop
/// helped.
#[derive(Debug, Clone, Copy)]
struct StepBack {
    proven: f64,
    /// The mean latency of that round, if latency caused the drop.
    seconds: Option<f64>,
}

#[derive(Debug, Default)]
struct Round {
    number: u64,
    /// Set if this round only measures the baseline again. It holds the limit to use if the
    /// baseline is confirmed.
    checks_for: Option<f64>,
    follows_clear_trial: bool,
    /// Whether the number of calls in flight has reached the size of the trial.
    was_full: bool,
    /// How many calls began near the trial's full load, and so could have been sampled.
    near: f64,
    /// Sampled calls that are still in flight. The round waits for them, because otherwise only the
    /// quick ones would count.
    open: u32,
    times: Latency,
    slowest: f64,
}

impl Round {
    fn sampled(&self) -> f64 {
        f64::from(self.open) + self.times.count
    }

    /// Whether the trial has yet to reach its size, or to sample enough calls. The first round
    /// needs only four samples, so that the first eight calls complete it.
    fn is_trying(&self) -> bool {
        !self.was_full || self.sampled() < if self.number == 0 { 4.0 } else { 6.0 }
    }
}

/// How the result of one call is counted. This is decided when the call begins.
#[derive(Debug, Clone, Copy)]
pub(super) struct Role {
    round: u64,
    /// The call measures the baseline, because few other calls were in flight.
    is_baseline: bool,
    is_sample: bool,
    /// The call began while the calls in flight exceeded the proven limit.
    is_beyond_proof: bool,
}

/// A drop of the limit, for the log.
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

    /// Returns the current limit. Once the trial's calls have begun, it returns to the proven
    /// limit, so that a trial that was too large adds no more load.
    pub(super) fn value(&self) -> usize {
        (if self.round.is_trying() { self.trial } else { self.proven }).round() as usize
    }

    /// Whether the system seems to have spare capacity: the last trial passed, and many rounds have
    /// shown no queueing or loss.
    pub(super) const fn sees_no_queue(&self) -> bool {
        self.round.follows_clear_trial
    }

    /// Records the start of a call. `running` counts the calls in flight, including this one.
    /// [`Limit::ended`] must follow.
    pub(super) fn began(&mut self, running: usize, may_book: bool) -> Role {
        let running = running as f64;
        let trial = self.trial.round();
        let round = &mut self.round;
        // Sample evenly from the last third of the trial's calls, because they would meet the
        // longest queue.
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

    /// Returns to slow start if this response ends an incident. Unlike [`Limit::ended`], it is also
    /// called for the probes of circuit breakers.
    pub(super) fn send_ended(&mut self, ending: Ending, now: Duration) {
        let (Ending::Booked(took) | Ending::Answered(took)) = ending else { return };
        let is_quick = took.as_secs_f64() <= NEAR_TIMEOUT * self.timeout;
        self.was_slow = !is_quick && took.as_secs_f64() > QUEUED * self.baseline.seconds();
        if self.incident.send_answered(ending == Ending::Booked(took), is_quick, now) {
            self.phase = Phase::SlowStart;
        }
        // Raise a very low limit by one per response, up to the initial limit. Rounds end only
        // under heavy booking load, so the limit would otherwise stay low. A jump to eight would
        // lose six calls at a proxy that allows two.
        if self.phase == Phase::SlowStart && self.proven < FIRST && !self.was_slow {
            self.proven = (self.proven + 1.0).min(FIRST);
            self.trial = self.trial.max(self.proven);
        }
    }

    /// Updates the limit with the result of a call. Returns the reason if it lowered the limit.
    fn learn(&mut self, role: Role, ending: Ending, now: Duration) -> Option<Reason> {
        let is_sample = role.is_sample && role.round == self.round.number;
        self.round.open -= u32::from(is_sample);
        self.measure(role, ending, is_sample);
        if role.round >= self.shrunk_in {
            if let Some(reason) = self.loss_of(ending) {
                // Tolerate a few stray failures, unless earlier losses have already made the limit
                // very low.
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
                // Count these responses as spare capacity only under light load. An overloaded
                // system may still refuse and look up quickly.
                if role.is_baseline && ending != Ending::Silent {
                    self.note_room(role);
                }
                // Make the trial fill up again. This slot was not used for a booking, so the trial
                // has not yet shown that many concurrent bookings.
                if role.round == self.round.number && self.round.times.count == 0.0 {
                    self.round.was_full = false;
                }
            }
            _ => {}
        }
    }

    /// Credits a successful call against lost calls. It can offset *later* losses only while the
    /// trial is filling, because an overloaded system times out after its other calls have
    /// succeeded. Light load earns at most 24 credits, so that it cannot hide the losses of the
    /// next traffic spike.
    fn note_room(&mut self, role: Role) {
        let load = if role.is_baseline { self.trial.min(FIRST) } else { self.trial };
        self.losses.room_shown(if self.round.is_trying() { STEP * load } else { 0.0 });
    }

    /// Returns why this result suggests an overload, or `None` if it does not.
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
        // Timeouts suggest an overload only if responses were slow before, or the call exceeded the
        // proven limit. Otherwise the system probably hangs.
        let follows_queue = reason == Reason::Timeouts && (self.was_slow || role.is_beyond_proof);
        self.incident.fell(follows_queue, Duration::from_secs_f64(self.timeout), now);
        self.phase = Phase::Careful { growth: GROWTH_AFTER_LOSS };
        self.losses = Losses::default();
        self.step_back((self.trial / 2.0).min(self.proven), None);
    }

    /// Lowers the baseline and the limit if this round was clearly faster than the baseline. Our
    /// own process may have been busy during the first measurement, and a baseline that is too high
    /// would hide queueing permanently.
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
        // By Little's law, this many concurrent calls give the same throughput without queueing.
        let enough = self.trial * speed.min(1.0);
        let our_step = if self.round.number == 0 { FIRST } else { STEP };
        if speed < 1.0 / (our_step + 1.0) {
            // Start over. Our trial is too small to explain such a slowdown, so the system itself
            // has changed.
            self.baseline = Latency::default();
            self.phase = Phase::SlowStart;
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

    /// Raises the baseline, but only if our own load cannot be the cause of the latency. A plain
    /// moving average would rise with an overload, and several processes would push each other into
    /// timeouts.
    fn follow_slower_system(&mut self, times: Latency) {
        if let Some(before) = self.stepped_back.take() {
            // If halving the limit left the latency unchanged, the system is simply slower. A
            // smaller drop proves nothing, and a higher latency may come from another process's
            // load.
            let is_as_slow =
                before.seconds.is_some_and(|s| AS_LONG.contains(&(times.seconds() / s)));
            if self.proven <= before.proven * HALVED && is_as_slow {
                self.baseline = times;
                self.phase = Phase::SlowStart;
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
        // Find the growth factor that avoids timeouts. Without spare capacity, the latency would
        // grow by the same factor.
        let safe = SAFE * self.timeout / self.round.slowest;
        // The first round does not count as a trial, because a system with exactly eight workers
        // passes it too.
        let was_trial = self.trial > self.proven.max(FIRST);
        self.next_round(enough.max(self.proven), safe.max(RISK).min(self.phase.step()));
        self.round.follows_clear_trial = was_trial && self.phase.growth() > GROWTH_WHEN_CLEAR;
        self.phase.speed_up(self.margin(times));
    }

    /// Returns the factor by which the latency can grow until it is near the timeout. Below 1, it
    /// is near already.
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
