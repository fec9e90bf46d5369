//! Finds how many calls the booking system can serve at once. It uses no clock and no network.
//!
//! A system that has spare workers books as fast as ever. A full one queues our calls, so they take
//! longer. The limit is judged once per *round*: a sample of the bookings that began while more
//! than half of the turns were in use. `ARCHITECTURE.md` tells the rule. Its numbers come from
//! `population.rs`, so judge a change there and not by one system.

use std::time::Duration;

use super::signal::Ending;

const FIRST: f64 = 8.0;
const MOST: f64 = 10_000.0;
/// The most by which one round multiplies or divides the limit.
const STEP: f64 = 3.0;
/// The most bookings in a round, and about as many make the usual time.
const SAMPLE: f64 = 32.0;

#[derive(Debug)]
pub(super) struct Limit {
    value: f64,
    /// `BOOKING_TIMEOUT` in seconds.
    timeout: f64,
    /// How long bookings take without a queue of ours.
    usual: Times,
    /// A little below the limit at which a queue showed or calls were lost. At `MOST`, that is
    /// forgotten.
    ceiling: f64,
    /// The rounds without a queue since the last one with a queue. Chance may look like a queue, so
    /// each lifts the ceiling further. `None` after lost calls, which are certain.
    doubts: Option<i32>,
    /// The limit and the mean time of the last round, if the limit fell because of it.
    stepped_back_from: Option<(f64, f64)>,
    /// The first round after the last decrease. Earlier calls were the reason for it, and must not
    /// count again.
    shrunk_in: u64,
    round: Round,
}

#[derive(Debug, Default)]
struct Round {
    number: u64,
    /// Calls of the sample that are under way. The round waits for them, or only the quick ones
    /// would count.
    open: u32,
    times: Times,
    slowest: f64,
    /// Also calls outside the sample.
    lost: u32,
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
            value: FIRST,
            timeout: timeout.as_secs_f64(),
            usual: Times::default(),
            ceiling: MOST,
            doubts: None,
            stepped_back_from: None,
            shrunk_in: 0,
            round: Round::default(),
        }
    }

    pub(super) const fn value(&self) -> usize {
        self.value.round() as usize
    }

    /// Whether rounds were judged, and no queue or loss is remembered.
    pub(super) fn sees_no_queue(&self) -> bool {
        self.value > FIRST && self.ceiling >= MOST
    }

    /// Notes that a call begins, which makes `running` calls. [`Limit::ended`] must follow.
    pub(super) fn began(&mut self, running: usize, may_book: bool) -> Role {
        let (running, limit, round) = (running as f64, self.value.round(), &mut self.round);
        // The first round is the second half of the first calls, so it takes the time of one call.
        let least = if round.number == 0 { 4.0 } else { (2.0 * self.value).clamp(4.0, 12.0) };
        let has_room =
            f64::from(round.open) + round.times.count < (self.value / 2.0).clamp(least, SAMPLE);
        let is_sample = may_book && running * 2.0 > limit && has_room;
        round.open += u32::from(is_sample);
        Role { round: round.number, is_usual: running * 2.0 <= limit.min(FIRST), is_sample }
    }

    pub(super) fn ended(&mut self, role: Role, ending: Ending) {
        let is_sample = role.is_sample && role.round == self.round.number;
        self.round.open -= u32::from(is_sample);
        match ending {
            Ending::Booked(took) => {
                // Delays that are tiny beside the timeout are no queue worth avoiding.
                let seconds = took.as_secs_f64() + self.timeout / 200.0;
                if role.is_usual {
                    self.usual.add(seconds);
                }
                if is_sample {
                    self.round.times.add(seconds);
                    self.round.slowest = self.round.slowest.max(seconds);
                }
            }
            Ending::Lost | Ending::Busy(_) | Ending::Unavailable(_)
                if role.round >= self.shrunk_in =>
            {
                self.round.lost += 1;
            }
            _ => {}
        }
        // One call may hang for a reason of its own, unless the system was full before.
        let is_chance = self.round.lost < 2 && self.ceiling >= MOST;
        if f64::from(self.round.lost) * 10.0 > self.value.round() && !is_chance {
            (self.ceiling, self.doubts) = ((self.value * 0.6).max(1.0), None);
            self.step_back(self.value / 2.0, f64::INFINITY);
        } else if is_sample && self.round.open == 0 && self.round.times.count >= 4.0 {
            self.judge(self.round.times);
        }
    }

    fn judge(&mut self, times: Times) {
        // The usual time rises only where our queue cannot be the cause. A plain moving average
        // would follow the queue, and several processes would push each other into the timeout.
        if let Some((limit, seconds)) = self.stepped_back_from.take() {
            if self.value <= FIRST {
                self.usual = times;
            } else if self.value <= limit * 0.55 && times.seconds() >= seconds * 0.9 {
                // Half as many calls would have shortened a queue. After a smaller step, chance
                // could hide that.
                (self.usual, self.ceiling) = (times, limit);
            }
        }
        if self.usual.count == 0.0 {
            self.usual = times;
        }
        if times.seconds() > (STEP + 1.0) * self.usual.seconds() {
            // No step of ours explains that. The system has changed, so what we know is void.
            (self.usual, self.ceiling) = (Times::default(), MOST);
            self.next_round(self.value.min(FIRST));
        } else if times.slower_than(self.usual) > 1.1 {
            // By Little's law, so many calls keep the workers as busy without a queue.
            let factor = (self.usual.seconds() / times.seconds()).max(1.0 / STEP);
            self.step_back((self.value * factor).max(self.value.min(FIRST)), times.seconds());
            (self.ceiling, self.doubts) = (self.ceiling.min(self.value), Some(0));
        } else {
            // Only a risk can show that a slow system has more workers. A round that was slower
            // than usual may have met a queue after all, so it risks less.
            let risk = (1.6 * (self.usual.seconds() / times.seconds()).powi(4)).clamp(1.0, 1.6);
            if times.mean < self.usual.mean || self.ceiling >= MOST {
                self.usual.merge(times);
            }
            // Close to the timeout, a wrong doubt would lose calls before it shows a queue.
            let doubts = self.doubts.filter(|_| times.seconds() < 0.6 * self.timeout);
            let least = 1.0 + 0.02 * 1.5_f64.powi(doubts.unwrap_or(0));
            let rise = (self.timeout / 3.0 / times.seconds()).max(least).min(1.5);
            self.ceiling = (self.ceiling * rise).min(MOST);
            self.doubts = self.doubts.map(|doubts| doubts.saturating_add(1));
            // If the system is full already, calls take longer by the same factor, and should still
            // end in time.
            let factor = (0.7 * self.timeout / self.round.slowest).clamp(risk, STEP);
            self.next_round((self.value * factor).min(self.ceiling));
        }
    }

    fn step_back(&mut self, to: f64, seconds: f64) {
        self.stepped_back_from = Some((self.value, seconds));
        self.next_round(to);
    }

    fn next_round(&mut self, value: f64) {
        self.round = Round { number: self.round.number + 1, ..Round::default() };
        if value < self.value {
            self.shrunk_in = self.round.number;
        }
        self.value = value.clamp(1.0, MOST);
    }
}
