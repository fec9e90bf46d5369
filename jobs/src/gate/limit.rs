//! Finds how many calls the booking system can serve at once. It uses no clock and no network.
//!
//! A system that has spare workers books as fast as ever. A full one queues our calls, so they take
//! longer. Each *round* tries a higher limit once, and judges it by a sample of the bookings that
//! began near it. `ARCHITECTURE.md` tells the rule. Its numbers come from `population.rs`, so judge
//! a change there and not by one system.

use std::time::Duration;

use super::signal::Ending;

const FIRST: f64 = 8.0;
const MOST: f64 = 10_000.0;
/// The most by which one round multiplies or divides the limit.
const STEP: f64 = 3.0;
/// The step that is tried although a full system might then lose calls. Only such a risk can show
/// that a slow system has more workers.
const RISK: f64 = 1.65;
/// The most bookings in a round, and about as many make the usual time.
const SAMPLE: f64 = 32.0;
/// So many answers make up for one lost call, so that stray failures do not add up.
const LOSS: f64 = 10.0;

#[derive(Debug)]
pub(super) struct Limit {
    /// About so many calls at once have shown no queue.
    proven: f64,
    /// So many are tried in this round.
    trial: f64,
    /// Bounds the next step: at 1, it may be `RISK`. It falls where a queue shows or calls are
    /// lost, and grows with each round without them.
    courage: f64,
    /// `BOOKING_TIMEOUT` in seconds.
    timeout: f64,
    /// How long bookings take without a queue of ours.
    usual: Times,
    /// The proven limit and the mean time of the last round, if the limit fell because of it.
    stepped_back_from: Option<(f64, f64)>,
    /// The first round after the last step back. Earlier calls were the reason for it, and must not
    /// count again.
    shrunk_in: u64,
    round: Round,
}

#[derive(Debug, Default)]
struct Round {
    number: u64,
    /// If the round only checks the usual time: the limit that follows if that time was right.
    checks_for: Option<f64>,
    /// Whether the calls under way have reached the trial.
    was_full: bool,
    /// The calls that could have joined the sample.
    near: f64,
    /// Calls of the sample that are under way. The round waits for them, or only the quick ones
    /// would count.
    open: u32,
    times: Times,
    slowest: f64,
    /// The answers that must still make up for lost calls. These two also count outside the sample.
    owed: f64,
    answered: f64,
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

    /// Answers count in advance only during the trial: a full system loses its calls after all
    /// others have booked. A quiet time says nothing about a large trial, so it saves up little.
    fn note_answer(&mut self, trial: f64, role: Role) {
        let load = if role.is_usual { trial.min(FIRST) } else { trial };
        if self.is_trying() && self.answered < STEP * load {
            self.answered += 1.0;
        } else {
            self.owed = (self.owed - 1.0).max(0.0);
        }
    }
}

/// What the limit learns from a call.
#[derive(Debug, Clone, Copy)]
pub(super) struct Role {
    round: u64,
    is_usual: bool,
    is_sample: bool,
}

/// A moving mean and variance of the logarithms of durations. With the durations themselves, one
/// slow call would look like a queue.
#[derive(Debug, Clone, Copy, Default)]
struct Times {
    count: f64,
    mean: f64,
    variance: f64,
}

impl Times {
    fn add(&mut self, seconds: f64) {
        self.merge(Self { count: 1.0, mean: seconds.ln(), variance: 0.0 });
    }

    fn merge(&mut self, other: Self) {
        self.count = (self.count + other.count).min(SAMPLE);
        let (weight, distance) = (other.count / self.count, other.mean - self.mean);
        self.mean += weight * distance;
        self.variance = (1.0 - weight) * (self.variance + weight * distance * distance)
            + weight * other.variance;
    }

    fn seconds(self) -> f64 {
        self.mean.exp()
    }

    /// How many times slower than `usual` these are at least: two standard errors may be chance.
    fn slower_than(self, usual: Self) -> f64 {
        let variance = (self.variance * self.count + usual.variance * usual.count)
            / (self.count + usual.count - 2.0);
        let error = (variance / self.count + variance / usual.count).sqrt();
        (self.mean - usual.mean - 2.0 * error).exp()
    }
}

impl Limit {
    pub(super) fn new(timeout: Duration) -> Self {
        Self {
            proven: FIRST,
            trial: FIRST,
            courage: f64::INFINITY,
            timeout: timeout.as_secs_f64(),
            usual: Times::default(),
            stepped_back_from: None,
            shrunk_in: 0,
            round: Round::default(),
        }
    }

    /// While a trial waits for its result, further calls keep to the proven limit. So a trial that
    /// went too far leaves a queue that only gets shorter.
    pub(super) fn value(&self) -> usize {
        (if self.round.is_trying() { self.trial } else { self.proven }).round() as usize
    }

    /// Whether rounds were judged, and no queue or loss has shown for many of them.
    pub(super) fn sees_no_queue(&self) -> bool {
        self.trial > FIRST && self.courage > 100.0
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
        let is_usual = running * 2.0 <= self.proven.round().min(FIRST);
        Role { round: round.number, is_usual, is_sample }
    }

    pub(super) fn ended(&mut self, role: Role, ending: Ending) {
        let is_sample = role.is_sample && role.round == self.round.number;
        self.round.open -= u32::from(is_sample);
        // A full system may still answer refusals and lookups, so in a rush they excuse no loss.
        if role.is_usual && matches!(ending, Ending::Answered(_)) {
            self.round.note_answer(self.trial, role);
        }
        match ending {
            Ending::Booked(took) => {
                // Delays that are tiny beside the timeout are no queue worth avoiding.
                let seconds = took.as_secs_f64() + self.timeout / 200.0;
                if role.is_usual {
                    self.usual.add(seconds);
                }
                self.round.note_answer(self.trial, role);
                if is_sample {
                    self.round.times.add(seconds);
                    self.round.slowest = self.round.slowest.max(seconds);
                }
            }
            Ending::Lost | Ending::Busy(_) | Ending::Unavailable(_)
                if role.round >= self.shrunk_in =>
            {
                self.round.owed += LOSS;
            }
            // Such a turn may end at once. If no booking took its place, the trial would prove
            // calls that were never under way together.
            Ending::Answered(_) | Ending::Silent
                if role.round == self.round.number && self.round.times.count == 0.0 =>
            {
                self.round.was_full = false;
            }
            _ => {}
        }
        // One call may fail for a reason of its own, unless losses have left only a few turns.
        let chance = if self.proven >= FIRST / 2.0 { LOSS } else { 0.0 };
        if self.round.owed > self.round.answered.max(self.proven.round()).max(chance) {
            self.courage = 0.02;
            self.step_back((self.trial / 2.0).min(self.proven), f64::INFINITY);
        } else if is_sample && self.round.open == 0 && self.round.times.count >= 4.0 {
            match self.round.checks_for {
                Some(enough) => self.check_usual(self.round.times, enough),
                None => self.judge(self.round.times),
            }
        }
    }

    /// The first calls of a rush may have waited for this process, which was busy with its callers.
    /// Then the usual time would hide a queue for good.
    fn check_usual(&mut self, times: Times, mut enough: f64) {
        if self.usual.slower_than(times) > 1.1 {
            enough *= times.seconds() / self.usual.seconds();
            self.usual = times;
        }
        self.next_round(enough.max(FIRST), 1.0);
    }

    fn judge(&mut self, times: Times) {
        self.follow_slower_system(times);
        let speed = self.usual.seconds() / times.seconds();
        // By Little's law, so many calls keep the workers as busy without a queue.
        let enough = self.trial * speed.min(1.0);
        let our_step = if self.round.number == 0 { FIRST } else { STEP };
        if speed < 1.0 / (our_step + 1.0) {
            // No queue of ours explains that. The system has changed, so what we know is void.
            (self.usual, self.courage) = (Times::default(), f64::INFINITY);
            self.step_back(self.proven.min(FIRST), f64::INFINITY);
        } else if times.slower_than(self.usual) > 1.1 {
            self.shrink(times, enough);
        } else {
            self.grow(times, enough);
        }
    }

    /// Lets the usual time rise only where our queue cannot be the cause. A plain moving average
    /// would follow the queue, and several processes would push each other into the timeout.
    fn follow_slower_system(&mut self, times: Times) {
        if let Some((before, seconds)) = self.stepped_back_from.take() {
            // Half as many calls would have shortened a queue. After a smaller step, chance could
            // hide that, and if the time has grown, another process may be adding to the queue.
            if self.proven <= before * 0.55 && (0.85..1.1).contains(&(times.seconds() / seconds)) {
                (self.usual, self.courage) = (times, f64::INFINITY);
            } else if self.proven <= FIRST {
                self.usual = times;
            }
        }
        if self.usual.count == 0.0 {
            self.usual = times;
        }
    }

    fn shrink(&mut self, times: Times, enough: f64) {
        // On such a system, one round at the first limit costs little.
        let is_quick = self.usual.seconds() < 0.2 * self.timeout;
        if self.courage.is_infinite() && enough > FIRST && is_quick {
            self.next_round(FIRST, 1.0);
            self.shrunk_in = self.round.number;
            self.round.checks_for = Some(enough);
        } else {
            let floor = self.proven.min(if self.margin(times) < 1.0 { FIRST / 2.0 } else { FIRST });
            let to = if self.trial <= FIRST { floor } else { enough.max(floor) };
            self.step_back(to, times.seconds());
        }
        self.courage = self.courage.min(0.1);
    }

    fn grow(&mut self, times: Times, enough: f64) {
        let is_quicker = times.mean < self.usual.mean;
        if is_quicker || (self.courage >= 1.0 && times.slower_than(self.usual) <= 1.0) {
            self.usual.merge(times);
        }
        // If the system is full already, calls take longer by the same factor, and should still end
        // in time.
        let safe = 0.6 * self.timeout / self.round.slowest;
        let most = STEP.min(1.0 + (RISK - 1.0) * self.courage);
        self.next_round(enough.max(self.proven), safe.max(RISK).min(most));
        self.courage *= self.margin(times).clamp(1.05, 2.0);
    }

    /// Below 1, calls are near the timeout: a little more queue would lose them.
    fn margin(&self, times: Times) -> f64 {
        0.4 * self.timeout / times.seconds()
    }

    fn step_back(&mut self, to: f64, seconds: f64) {
        self.stepped_back_from = Some((self.proven, seconds));
        self.next_round(to, 1.0);
        self.shrunk_in = self.round.number;
    }

    fn next_round(&mut self, proven: f64, step: f64) {
        self.round = Round { number: self.round.number + 1, ..Round::default() };
        self.proven = proven.max(1.0);
        self.trial = (self.proven * step).min(MOST);
    }
}
