//! Finds how many calls the booking system can serve at once. It uses no clock and no network.
//!
//! A system that has spare workers answers as fast as ever. A full one queues our calls, so they
//! take longer. The limit is judged once per *round*, about one call per turn, by the time within
//! which three quarters of the round ended:
//!
//! | the round | the limit |
//! |---|---|
//! | took about as long as usual, and used every turn | grows |
//! | took longer | stays, but tries more now and then |
//! | came close to the timeout, or more than a tenth of it failed | shrinks |
//!
//! Processes that share a system have the same timeout, so they shrink together. If each shrank by
//! its own usual time, the one with the shortest would starve, take the queue of the others for
//! usual, and push them down in turn, until all calls time out.

use std::time::Duration;

use super::{Kind, Signal};

const FIRST: usize = 8;
/// Failures take no more turns than these from a system that answers other calls quickly: it loses
/// some calls, but has no queue.
const FLOOR: usize = 4;
const MOST: usize = 10_000;
/// So few calls make no queue worth measuring: their duration is the usual one.
const FEW: usize = 2;

#[derive(Debug)]
pub(super) struct Limit {
    value: usize,
    /// `BOOKING_TIMEOUT` in seconds. Delays that are small beside it are noise.
    timeout: f64,
    /// How long a round takes without a queue, for each [`Kind`].
    usual: [Option<f64>; 2],
    /// No queue was seen yet, so the limit grows fast, as in the slow start of TCP.
    searching: bool,
    /// The last call that was answered was so quick that `FLOOR` of them fit into half of the
    /// timeout.
    is_quick: bool,
    /// For how many rounds calls have taken longer than usual.
    held: u64,
    /// The limit and the duration before the last trial.
    before_trial: (usize, f64),
    /// The first round after the last decrease. Earlier calls were the reason for it, and must not
    /// count again.
    shrunk_in: u64,
    round: Round,
}

#[derive(Debug, Default)]
struct Round {
    number: u64,
    /// The most calls at once.
    peak: usize,
    seconds: [Vec<f64>; 2],
    failures: usize,
}

#[expect(
    clippy::cast_precision_loss,
    clippy::cast_possible_truncation,
    clippy::cast_sign_loss,
    reason = "a limit is at most `MOST`"
)]
impl Limit {
    pub(super) fn new(timeout: Duration) -> Self {
        let timeout = timeout.as_secs_f64();
        Self {
            value: FIRST,
            timeout,
            usual: [None; 2],
            searching: true,
            is_quick: false,
            held: 0,
            before_trial: (FIRST, 0.0),
            shrunk_in: 0,
            round: Round::default(),
        }
    }

    pub(super) const fn value(&self) -> usize {
        self.value
    }

    /// Notes that `running` calls have their turn now. Returns the round of the newest one.
    pub(super) fn began(&mut self, running: usize) -> u64 {
        self.round.peak = self.round.peak.max(running);
        self.round.number
    }

    /// Learns from a call that began in `round`. `running` calls are still under way.
    pub(super) fn ended(&mut self, round: u64, kind: Kind, signal: Signal, running: usize) {
        match signal {
            Signal::Answered(took) if round >= self.shrunk_in => {
                self.round.seconds[kind as usize].push(took.as_secs_f64())
            }
            Signal::Failed | Signal::Busy(_) if round >= self.shrunk_in => self.round.failures += 1,
            Signal::Answered(_) | Signal::Failed | Signal::Busy(_) | Signal::None => return,
        }
        if let Signal::Answered(took) = signal {
            self.is_quick = took.as_secs_f64() * (2 * FLOOR) as f64 <= self.timeout;
        }
        let size = self.round.peak.min(self.value);
        let [sends, lookups] = [self.round.seconds[0].len(), self.round.seconds[1].len()];
        let factor = if self.round.failures * 10 > size {
            (self.searching, self.held) = (true, 0);
            let floor = if self.is_quick && signal == Signal::Failed { FLOOR } else { 1 };
            (floor as f64 / self.value as f64).clamp(0.5, 1.0)
        } else if sends + lookups >= size {
            // A lookup may be much quicker than a booking, so each is compared with its own kind.
            self.judge(if sends >= lookups { Kind::Send } else { Kind::Lookup })
        } else {
            return;
        };
        self.round = Round { number: self.round.number + 1, peak: running, ..Round::default() };
        let scaled = self.value as f64 * factor;
        if factor < 1.0 {
            self.shrunk_in = self.round.number;
        }
        self.value =
            (if factor < 1.0 { scaled.floor() } else { scaled.ceil() } as usize).clamp(1, MOST);
    }

    /// The factor by which the limit changes after a complete round.
    fn judge(&mut self, kind: Kind) -> f64 {
        let seconds = &mut self.round.seconds[kind as usize];
        seconds.sort_by(f64::total_cmp);
        let (quick, took, slowest) = (
            seconds[seconds.len() / 4],
            seconds[seconds.len() * 3 / 4],
            seconds[seconds.len() - 1],
        );
        let made_no_queue =
            self.round.peak <= FEW && (self.round.peak < self.value || self.value == 1);
        let usual = match self.usual[kind as usize] {
            Some(usual) if !made_no_queue && took > usual * 0.8 => usual,
            // The first calls begin at once, so the later ones may have waited already.
            None => took.min(quick * 1.5),
            Some(_) => took,
        };
        self.usual[kind as usize] = Some(usual);
        // Each process that joins a rush adds this margin to the queue, so it must not grow with
        // the queue.
        let no_queue = usual + (usual / 4.0).min(self.timeout / 25.0) + self.timeout / 100.0;
        let ceiling = (usual * 1.25).max(self.timeout * 0.6);
        if took > ceiling {
            (self.searching, self.held) = (false, 0);
            return (ceiling * 0.7 / took).max(1.0 / 3.0);
        }
        if self.round.peak < self.value {
            return 1.0;
        }
        if took > no_queue {
            // The last step of the search went too far.
            let step_back =
                (usual / took).max(1.0 / 3.0).max(FIRST as f64 / self.value as f64).min(1.0);
            return if std::mem::take(&mut self.searching) {
                step_back
            } else {
                self.hold(kind, took)
            };
        }
        self.held = 0;
        // If the system is full already, calls take longer by the same factor, and must still end
        // in time. Calls that all take about equally long show no queue, so they may grow a little
        // in any case.
        let in_time =
            (0.8 * self.timeout / slowest).max(if slowest <= quick * 1.5 { 1.25 } else { 1.0 });
        (if self.searching { 3.0 } else { no_queue / took }).min(3.0).min(in_time)
    }

    /// Calls take longer than usual: there is a queue, or the system has become slower. A trial
    /// every ten rounds tells which, because only a queue grows with the limit.
    fn hold(&mut self, kind: Kind, took: f64) -> f64 {
        self.held += 1;
        match self.held % 10 {
            // The queue may be that of other processes, and then our part of it is too small to
            // see. So trials end far below the timeout.
            2 if took > self.timeout / 4.0 => self.held = 0,
            2 => {
                self.before_trial = (self.value, took);
                return 1.5;
            }
            4 if took < self.before_trial.1 * 1.1 => {
                (self.usual[kind as usize], self.held) = (Some(took), 0)
            }
            4 => return self.before_trial.0 as f64 / self.value as f64,
            _ => {}
        }
        1.0
    }
}
