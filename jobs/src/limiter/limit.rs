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
use super::latency::{LatencyStats, SAMPLE_SIZE};
use super::losses::LossTracker;
use super::signal::CallOutcome;

const INITIAL_LIMIT: f64 = 8.0;
const MAX_LIMIT: f64 = 10_000.0;
/// The most by which one round multiplies or divides the limit.
const MAX_GROWTH_FACTOR: f64 = 3.0;
/// The growth factor that a trial may use even if an overloaded system would then time out. Without
/// this risk, the limit of a slow system could never grow.
const RISKY_GROWTH_FACTOR: f64 = 1.65;

/// The share by which the first trial exceeds the limit after lost calls, and after a queue.
const GROWTH_AFTER_LOSS: f64 = 0.013;
const GROWTH_AFTER_QUEUE: f64 = 0.065;
/// After a round without queueing, `growth` is multiplied by a factor in this range.
const GROWTH_ACCELERATION_RANGE: (f64, f64) = (1.05, 2.0);
/// Above this `growth`, the system counts as having spare capacity. That takes about ten rounds
/// without queueing.
const SPARE_CAPACITY_GROWTH: f64 = 65.0;

/// A trial that is this many times slower than the baseline shows that the system queues our calls.
const QUEUEING_RATIO: f64 = 1.1;
/// Lowering the limit to this share would visibly reduce the latency, if our load were its cause.
const HALVED_LIMIT_RATIO: f64 = 0.55;
/// Two rounds take equally long if their ratio lies in this range.
const SAME_LATENCY_RATIO: std::ops::Range<f64> = 0.85..1.1;

/// This share of `BOOKING_TIMEOUT` is added to each latency, so that tiny delays do not look like
/// queueing.
const LATENCY_FLOOR_SHARE: f64 = 0.005;
/// If the baseline is below this share of `BOOKING_TIMEOUT`, an extra round to verify it is cheap.
const QUICK_BASELINE_SHARE: f64 = 0.2;
/// A latency above this share of `BOOKING_TIMEOUT` risks timeouts. A gateway error that takes this
/// long counts as a timeout.
const NEAR_TIMEOUT_SHARE: f64 = 0.4;
/// A trial is sized to end within this share of `BOOKING_TIMEOUT`, even if the system has no spare
/// capacity.
const SAFE_TIMEOUT_SHARE: f64 = 0.6;

#[derive(Debug)]
pub(super) struct AdaptiveLimit {
    /// The number of concurrent calls that the system has served without queueing.
    proven: f64,
    /// The number of concurrent calls that this round tries.
    trial: f64,
    phase: GrowthPhase,
    /// `BOOKING_TIMEOUT` in seconds.
    timeout: f64,
    /// How long bookings take while we do not overload the system.
    baseline: LatencyStats,
    stepped_back: Option<StateBeforeDrop>,
    /// The number of the first round after the limit last dropped. Losses from earlier rounds must
    /// not lower it again.
    shrunk_in: u64,
    losses: LossTracker,
    /// Whether the last write with a response was slower than the baseline and near the timeout.
    was_slow: bool,
    incident: Incident,
    round: TrialRound,
}

/// Decides by how many concurrent calls the next trial may exceed the proven limit.
#[derive(Debug, Clone, Copy, PartialEq)]
enum GrowthPhase {
    /// The system's capacity is unknown, so trials are as large as is safe.
    SlowStart,
    /// Queueing or lost calls have shown the capacity. A trial exceeds the limit by at most the
    /// share `growth`.
    Careful { growth: f64 },
}

impl GrowthPhase {
    const fn growth(self) -> f64 {
        match self {
            Self::SlowStart => f64::INFINITY,
            Self::Careful { growth } => growth,
        }
    }

    fn growth_factor(self) -> f64 {
        MAX_GROWTH_FACTOR.min(1.0 + self.growth())
    }

    fn speed_up(&mut self, factor: f64) {
        if let Self::Careful { growth } = self {
            *growth *= factor.clamp(GROWTH_ACCELERATION_RANGE.0, GROWTH_ACCELERATION_RANGE.1);
        }
    }
}

/// The state before the limit dropped. The next round compares with it to see whether the drop
/// helped.
#[derive(Debug, Clone, Copy)]
struct StateBeforeDrop {
    proven: f64,
    /// The mean latency of that round, if latency caused the drop.
    seconds: Option<f64>,
}

#[derive(Debug, Default)]
struct TrialRound {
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
    times: LatencyStats,
    slowest: f64,
}

impl TrialRound {
    fn sampled(&self) -> f64 {
        f64::from(self.open) + self.times.count
    }

    /// Whether the trial has yet to reach its size, or to sample enough calls. The first round
    /// needs only four samples, so that the first eight calls complete it.
    fn needs_more_calls(&self) -> bool {
        !self.was_full || self.sampled() < if self.number == 0 { 4.0 } else { 6.0 }
    }
}

/// How the result of one call is counted. This is decided when the call begins.
#[derive(Debug, Clone, Copy)]
pub(super) struct SampleRole {
    round: u64,
    /// The call measures the baseline, because few other calls were in flight.
    is_baseline: bool,
    is_sample: bool,
    /// The call began while the calls in flight exceeded the proven limit.
    is_beyond_proof: bool,
}

/// A drop of the limit, for the log.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct LimitDrop {
    pub(super) from: usize,
    pub(super) to: usize,
    pub(super) reason: DropReason,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum DropReason {
    Queue,
    Slower,
    Timeouts,
    Errors,
    RateLimit,
}

impl DropReason {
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

impl AdaptiveLimit {
    pub(super) fn new(timeout: Duration) -> Self {
        Self {
            proven: INITIAL_LIMIT,
            trial: INITIAL_LIMIT,
            phase: GrowthPhase::SlowStart,
            timeout: timeout.as_secs_f64(),
            baseline: LatencyStats::default(),
            stepped_back: None,
            shrunk_in: 0,
            losses: LossTracker::default(),
            was_slow: false,
            incident: Incident::default(),
            round: TrialRound::default(),
        }
    }

    /// Returns the current limit. Once the trial's calls have begun, it returns to the proven
    /// limit, so that a trial that was too large adds no more load.
    pub(super) fn value(&self) -> usize {
        (if self.round.needs_more_calls() { self.trial } else { self.proven }).round() as usize
    }

    /// Whether the system seems to have spare capacity: the last trial passed, and many rounds have
    /// shown no queueing or loss.
    pub(super) const fn has_spare_capacity(&self) -> bool {
        self.round.follows_clear_trial
    }

    /// Records the start of a call. `running` counts the calls in flight, including this one.
    /// [`AdaptiveLimit::call_ended`] must follow.
    pub(super) fn call_began(&mut self, running: usize, may_book: bool) -> SampleRole {
        let running = running as f64;
        let trial = self.trial.round();
        let round = &mut self.round;
        // Sample evenly from the last third of the trial's calls, because they would meet the
        // longest queue.
        let is_near = may_book && running > (trial - 4.0).clamp(trial / 2.0, trial * 2.0 / 3.0);
        round.near += f64::from(is_near);
        let is_due = round.sampled() < (round.near * 3.0 * SAMPLE_SIZE / trial).min(SAMPLE_SIZE);
        let is_sample = is_near && is_due && round.needs_more_calls();
        round.open += u32::from(is_sample);
        round.was_full |= running >= trial;
        let is_baseline = running * 2.0 <= self.proven.round().min(INITIAL_LIMIT);
        let is_beyond_proof = running > self.proven.round();
        SampleRole { round: round.number, is_baseline, is_sample, is_beyond_proof }
    }

    pub(super) fn call_ended(
        &mut self,
        role: SampleRole,
        ending: CallOutcome,
        now: Duration,
    ) -> Option<LimitDrop> {
        let from = self.trial.round() as usize;
        let reason = self.update(role, ending, now)?;
        Some(LimitDrop { from, to: self.value(), reason }).filter(|fall| fall.to < from)
    }

    /// Returns to slow start if this response ends an incident. Unlike
    /// [`AdaptiveLimit::call_ended`], it is also called for the probes of circuit breakers.
    pub(super) fn recover_after_write(&mut self, ending: CallOutcome, now: Duration) {
        let (CallOutcome::Booked(took) | CallOutcome::Answered(took)) = ending else { return };
        let is_quick = took.as_secs_f64() <= NEAR_TIMEOUT_SHARE * self.timeout;
        self.was_slow = !is_quick
            && took.as_secs_f64() > QUEUEING_RATIO * self.baseline.geometric_mean_seconds();
        if self.incident.record_write_response(ending == CallOutcome::Booked(took), is_quick, now) {
            self.phase = GrowthPhase::SlowStart;
        }
        // Raise a very low limit by one per response, up to the initial limit. Rounds end only
        // under heavy booking load, so the limit would otherwise stay low. A jump to eight would
        // lose six calls at a proxy that allows two.
        if self.phase == GrowthPhase::SlowStart && self.proven < INITIAL_LIMIT && !self.was_slow {
            self.proven = (self.proven + 1.0).min(INITIAL_LIMIT);
            self.trial = self.trial.max(self.proven);
        }
    }

    /// Updates the limit with the result of a call. Returns the reason if it lowered the limit.
    fn update(
        &mut self,
        role: SampleRole,
        ending: CallOutcome,
        now: Duration,
    ) -> Option<DropReason> {
        let is_sample = role.is_sample && role.round == self.round.number;
        self.round.open -= u32::from(is_sample);
        self.measure(role, ending, is_sample);
        if role.round >= self.shrunk_in {
            if let Some(reason) = self.loss_reason(ending) {
                // Tolerate a few stray failures, unless earlier losses have already made the limit
                // very low.
                let may_be_chance = self.proven >= INITIAL_LIMIT / 2.0;
                if self.incident.record_lost_call(now)
                    && self.losses.record_lost_call(reason, self.proven.round(), may_be_chance)
                {
                    self.drop_after_losses(role, reason, now);
                    return Some(reason);
                }
            } else if ending.latency().is_some() {
                self.losses.repay_error_debt();
                self.recover_after_write(ending, now);
            }
        }
        if !is_sample || self.round.open > 0 || self.round.times.count < 4.0 {
            return None;
        }
        match self.round.checks_for {
            Some(enough) => {
                self.finish_baseline_round(self.round.times, enough);
                None
            }
            None => self.evaluate_round(self.round.times),
        }
    }

    /// Adds the call to the baseline and to its round.
    fn measure(&mut self, role: SampleRole, ending: CallOutcome, is_sample: bool) {
        match ending {
            CallOutcome::Booked(took) => {
                let seconds = took.as_secs_f64() + LATENCY_FLOOR_SHARE * self.timeout;
                if role.is_baseline {
                    self.baseline.add(seconds);
                }
                self.credit_success(role);
                if is_sample {
                    self.round.times.add(seconds);
                    self.round.slowest = self.round.slowest.max(seconds);
                }
            }
            CallOutcome::Answered(_) | CallOutcome::LookedUp(_) | CallOutcome::NoSignal => {
                // Count these responses as spare capacity only under light load. An overloaded
                // system may still refuse and look up quickly.
                if role.is_baseline && ending != CallOutcome::NoSignal {
                    self.credit_success(role);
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

    /// Counts a successful call against lost calls. While the trial is filling, the success is
    /// saved as a credit that offsets a *later* loss. After that it offsets only earlier losses: an
    /// overloaded system times out after its other calls have succeeded, so their credits would
    /// hide the overload. Light load saves at most `MAX_GROWTH_FACTOR * INITIAL_LIMIT` credits, so
    /// that it cannot hide the losses of the next traffic spike.
    fn credit_success(&mut self, role: SampleRole) {
        let load = if role.is_baseline { self.trial.min(INITIAL_LIMIT) } else { self.trial };
        self.losses.credit_success(if self.round.needs_more_calls() {
            MAX_GROWTH_FACTOR * load
        } else {
            0.0
        });
    }

    /// Returns why this result suggests an overload, or `None` if it does not.
    fn loss_reason(&self, ending: CallOutcome) -> Option<DropReason> {
        match ending {
            CallOutcome::GatewayError(took)
                if took.as_secs_f64() < NEAR_TIMEOUT_SHARE * self.timeout =>
            {
                Some(DropReason::Errors)
            }
            CallOutcome::Unavailable(_) => Some(DropReason::Errors),
            CallOutcome::GatewayError(_) | CallOutcome::TimedOut => Some(DropReason::Timeouts),
            CallOutcome::Busy(_) => Some(DropReason::RateLimit),
            _ => None,
        }
    }

    fn drop_after_losses(&mut self, role: SampleRole, reason: DropReason, now: Duration) {
        // Timeouts suggest an overload only if responses were slow before, or the call exceeded the
        // proven limit. Otherwise the system probably hangs.
        let follows_queue =
            reason == DropReason::Timeouts && (self.was_slow || role.is_beyond_proof);
        self.incident.record_limit_drop(follows_queue, Duration::from_secs_f64(self.timeout), now);
        self.phase = GrowthPhase::Careful { growth: GROWTH_AFTER_LOSS };
        self.losses = LossTracker::default();
        self.lower_limit((self.trial / 2.0).min(self.proven), None);
    }

    /// Lowers the baseline and the limit if this round was clearly faster than the baseline. Our
    /// own process may have been busy during the first measurement, and a baseline that is too high
    /// would hide queueing permanently.
    fn finish_baseline_round(&mut self, times: LatencyStats, mut enough: f64) {
        if self.baseline.slowdown_lower_bound(times) > QUEUEING_RATIO {
            enough *= times.geometric_mean_seconds() / self.baseline.geometric_mean_seconds();
            self.baseline = times;
        }
        self.next_round(enough.max(INITIAL_LIMIT), 1.0);
    }

    fn evaluate_round(&mut self, times: LatencyStats) -> Option<DropReason> {
        self.raise_baseline_if_slower(times);
        let speed = self.baseline.geometric_mean_seconds() / times.geometric_mean_seconds();
        // By Little's law, this many concurrent calls give the same throughput without queueing.
        let enough = self.trial * speed.min(1.0);
        let our_step = if self.round.number == 0 { INITIAL_LIMIT } else { MAX_GROWTH_FACTOR };
        if speed < 1.0 / (our_step + 1.0) {
            // Start over. Our trial is too small to explain such a slowdown, so the system itself
            // has changed.
            self.baseline = LatencyStats::default();
            self.phase = GrowthPhase::SlowStart;
            self.lower_limit(self.proven.min(INITIAL_LIMIT), None);
            Some(DropReason::Slower)
        } else if times.slowdown_lower_bound(self.baseline) > QUEUEING_RATIO {
            self.shrink(times, enough);
            Some(DropReason::Queue)
        } else {
            self.grow(times, enough);
            None
        }
    }

    /// Raises the baseline, but only if our own load cannot be the cause of the latency, or the
    /// limit is no higher than the initial one. A plain moving average would rise with an overload,
    /// and several processes would push each other into timeouts.
    fn raise_baseline_if_slower(&mut self, times: LatencyStats) {
        if let Some(before) = self.stepped_back.take() {
            // If halving the limit left the latency unchanged, the system is simply slower. A
            // smaller drop proves nothing, and a higher latency may come from another process's
            // load.
            let is_as_slow = before.seconds.is_some_and(|s| {
                SAME_LATENCY_RATIO.contains(&(times.geometric_mean_seconds() / s))
            });
            if self.proven <= before.proven * HALVED_LIMIT_RATIO && is_as_slow {
                self.baseline = times;
                self.phase = GrowthPhase::SlowStart;
            } else if self.proven <= INITIAL_LIMIT {
                self.baseline = times;
            }
        }
        if self.baseline.count == 0.0 {
            self.baseline = times;
        }
    }

    fn shrink(&mut self, times: LatencyStats, enough: f64) {
        let is_quick = self.baseline.geometric_mean_seconds() < QUICK_BASELINE_SHARE * self.timeout;
        if self.phase == GrowthPhase::SlowStart && enough > INITIAL_LIMIT && is_quick {
            self.next_round(INITIAL_LIMIT, 1.0);
            self.shrunk_in = self.round.number;
            self.round.checks_for = Some(enough);
        } else {
            let floor = self.proven.min(if self.timeout_margin(times) < 1.0 {
                INITIAL_LIMIT / 2.0
            } else {
                INITIAL_LIMIT
            });
            let to = if self.trial <= INITIAL_LIMIT { floor } else { enough.max(floor) };
            self.lower_limit(to, Some(times.geometric_mean_seconds()));
        }
        self.phase = GrowthPhase::Careful { growth: self.phase.growth().min(GROWTH_AFTER_QUEUE) };
    }

    fn grow(&mut self, times: LatencyStats, enough: f64) {
        let is_quicker = times.geometric_mean_seconds() < self.baseline.geometric_mean_seconds();
        if is_quicker
            || (self.phase.growth_factor() >= RISKY_GROWTH_FACTOR
                && times.slowdown_lower_bound(self.baseline) <= 1.0)
        {
            self.baseline.merge(times);
        }
        // Find the growth factor that avoids timeouts. Without spare capacity, the latency would
        // grow by the same factor.
        let safe = SAFE_TIMEOUT_SHARE * self.timeout / self.round.slowest;
        // The first round does not count as a trial, because a system with exactly eight workers
        // passes it too.
        let was_trial = self.trial > self.proven.max(INITIAL_LIMIT);
        self.next_round(
            enough.max(self.proven),
            safe.max(RISKY_GROWTH_FACTOR).min(self.phase.growth_factor()),
        );
        self.round.follows_clear_trial = was_trial && self.phase.growth() > SPARE_CAPACITY_GROWTH;
        self.phase.speed_up(self.timeout_margin(times));
    }

    /// Returns the factor by which the latency can grow until it is near the timeout. Below 1, it
    /// is near already.
    fn timeout_margin(&self, times: LatencyStats) -> f64 {
        NEAR_TIMEOUT_SHARE * self.timeout / times.geometric_mean_seconds()
    }

    fn lower_limit(&mut self, to: f64, seconds: Option<f64>) {
        self.stepped_back = Some(StateBeforeDrop { proven: self.proven, seconds });
        self.next_round(to, 1.0);
        self.shrunk_in = self.round.number;
    }

    fn next_round(&mut self, proven: f64, step: f64) {
        self.round = TrialRound { number: self.round.number + 1, ..TrialRound::default() };
        self.losses.round_ended();
        self.proven = proven.max(1.0);
        self.trial = (self.proven * step).min(MAX_LIMIT);
    }
}
