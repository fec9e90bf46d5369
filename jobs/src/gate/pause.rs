//! The circuit breakers, which block calls while the booking system cannot take them. They use no
//! clock; times count from the start of the process.
//!
//! An open breaker lets single calls through as *probes*, and closes when one gets a response. So a
//! wrong `Retry-After` costs little, and the queue never runs into a system that is still down.
//!
//! The time between probes doubles, up to `BOOKING_TIMEOUT`, or twice that after a 429, and never
//! exceeds `Retry-After`. After five seconds of 502, for example, probes go out 1, 3 and 7 s after
//! the fifth failure. "Pending" and "exists" are not failures.
//!
//! Repetitions of a request have their own probes and count as no further failures, so a few
//! requests that always fail do not block their item. Failed reads (tickets and refreshes) block
//! only the reads of their account. For reads and cancellations, only timeouts count as consecutive
//! failures, and they block no new booking.

use std::collections::HashMap;
use std::time::Duration;

use super::lane::Circuit::{self, Cancellations, FirstSends, Lookups, Reads, Repetitions};
use super::signal::Ending;

/// This many consecutive failures open a breaker. The number is low because each may leave an
/// unknown outcome.
const IN_A_ROW: u32 = 5;
/// The wait after a failed connection. It is short because such a call has no effect.
const RECONNECT_AFTER: Duration = Duration::from_millis(250);

/// The calls that one breaker covers: a circuit of one item, or of all items if that is `None`.
type Scope = (Option<u64>, Circuit);

#[derive(Debug)]
pub(super) struct Pauses {
    /// `BOOKING_TIMEOUT`.
    timeout: Duration,
    pauses: HashMap<Scope, Pause>,
    /// The number of consecutive failures, and the time of the last one. The scope of all items
    /// counts each failing item once.
    failures: HashMap<Scope, (u32, Duration)>,
}

#[derive(Debug, Clone, Copy)]
struct Pause {
    since: Duration,
    probe_at: Duration,
    /// The time between two probes. It doubles with each probe.
    gap: Duration,
    cause: OpenCause,
}

/// Why a circuit breaker has opened.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum OpenCause {
    RateLimit,
    Outage,
}

fn scopes(item: u64, circuit: Circuit) -> [Scope; 2] {
    [(Some(item), circuit), (None, circuit)]
}

const ALL: &[Circuit] = &[FirstSends, Repetitions, Cancellations, Lookups, Reads];

/// Returns the circuits that open when a call is told to wait. A read blocks only other reads, so
/// that it cannot delay recovery.
const fn told_to_wait(circuit: Circuit) -> &'static [Circuit] {
    match circuit {
        FirstSends | Repetitions | Cancellations | Lookups => ALL,
        Reads => &[Reads],
    }
}

/// The circuits that open after failures in a row.
const fn broken_with(circuit: Circuit) -> &'static [Circuit] {
    match circuit {
        FirstSends | Repetitions => &[FirstSends, Repetitions, Cancellations],
        Cancellations => &[Cancellations, Repetitions],
        Lookups => &[Lookups],
        Reads => &[Reads],
    }
}

/// Returns the circuits that close when a probe succeeds. A successful lookup does not prove that
/// writes work.
const fn proven_by(circuit: Circuit) -> &'static [Circuit] {
    match circuit {
        FirstSends | Repetitions => ALL,
        Cancellations => &[Cancellations, Repetitions, Lookups, Reads],
        Lookups => &[Lookups, Reads],
        Reads => &[Reads],
    }
}

impl Pauses {
    pub(super) fn new(timeout: Duration) -> Self {
        Self { timeout, pauses: HashMap::new(), failures: HashMap::new() }
    }

    fn of(&self, item: u64, circuit: Circuit) -> impl Iterator<Item = &Pause> {
        scopes(item, circuit).into_iter().filter_map(|scope| self.pauses.get(&scope))
    }

    pub(super) fn holds(&self, item: u64, circuit: Circuit, now: Duration) -> bool {
        self.of(item, circuit).any(|pause| now < pause.probe_at)
    }

    /// Returns when the oldest open breaker for these calls opened.
    pub(super) fn since(&self, item: u64, circuit: Circuit) -> Option<Duration> {
        self.of(item, circuit).map(|pause| pause.since).min()
    }

    /// Returns when the item's own breaker allows the next probe, if it is open.
    pub(super) fn item_probes_at(&self, item: u64, circuit: Circuit) -> Option<Duration> {
        self.pauses.get(&(Some(item), circuit)).map(|pause| pause.probe_at)
    }

    /// Returns the earliest time at which an open breaker allows a probe, or `None` if no breaker
    /// blocks calls now.
    pub(super) fn next_probe(&self, now: Duration) -> Option<Duration> {
        self.pauses.values().map(|pause| pause.probe_at).filter(|at| now < *at).min()
    }

    /// Records the start of a call that the breakers have let through. Returns whether it is a
    /// probe.
    pub(super) fn began(&mut self, item: u64, circuit: Circuit, now: Duration) -> bool {
        // Forget idle entries. Callers choose the item codes, so the maps could otherwise grow
        // without limit.
        self.pauses.retain(|_, pause| now < pause.probe_at + self.timeout);
        self.failures.retain(|_, (_, last)| now < *last + self.timeout * 3);
        let mut is_probe = false;
        for scope in scopes(item, circuit) {
            if let Some(pause) = self.pauses.get_mut(&scope) {
                // Cap the gap at the timeout. A hanging system then always has a probe in flight,
                // which notices its recovery.
                let longest = if pause.cause == OpenCause::RateLimit {
                    self.timeout * 2
                } else {
                    self.timeout
                };
                pause.gap = (pause.gap * 2).min(longest);
                pause.probe_at = now + pause.gap;
                is_probe = true;
            }
        }
        is_probe
    }

    pub(super) fn ended(
        &mut self,
        (item, circuit): (u64, Circuit),
        was_probe: bool,
        ending: Ending,
        now: Duration,
    ) {
        match ending {
            Ending::Booked(_) | Ending::Answered(_) | Ending::LookedUp(_) => {
                for item in [Some(item), None] {
                    let counted = if circuit == Repetitions { FirstSends } else { circuit };
                    self.failures.remove(&(item, counted));
                    // Only a probe closes a breaker. Any other call began before the breaker
                    // opened.
                    if was_probe {
                        for circuit in proven_by(circuit) {
                            self.pauses.remove(&(item, *circuit));
                        }
                    }
                    // Close the breaker for repetitions once first calls work. Requests that always
                    // fail could otherwise keep it open.
                    if circuit == FirstSends && !self.pauses.contains_key(&(item, FirstSends)) {
                        self.pauses.remove(&(item, Repetitions));
                    }
                }
            }
            Ending::Busy(retry_after) => {
                let is_second_item = !self.pauses.contains_key(&(Some(item), circuit))
                    && self.pauses.iter().any(|((other, of), pause)| {
                        pause.cause == OpenCause::RateLimit
                            && *of == circuit
                            && *other != Some(item)
                    });
                self.obey((Some(item), circuit), retry_after, OpenCause::RateLimit, now);
                if is_second_item {
                    self.obey((None, circuit), retry_after, OpenCause::RateLimit, now);
                }
            }
            Ending::Unavailable(retry_after) => {
                self.obey((None, circuit), retry_after, OpenCause::Outage, now)
            }
            Ending::NoConnection => {
                self.obey((None, circuit), RECONNECT_AFTER, OpenCause::Outage, now)
            }
            Ending::TimedOut | Ending::GatewayError(_) | Ending::NoUsableResponse => {
                if self.count_failure((Some(item), circuit), now) == 1 {
                    self.count_failure((None, circuit), now);
                }
            }
            Ending::Silent if was_probe => {
                for scope in scopes(item, circuit) {
                    self.pauses.entry(scope).and_modify(|pause| pause.probe_at = now);
                }
            }
            Ending::Silent | Ending::Uncounted => {}
        }
    }

    /// Opens the breakers because the system is busy or unreachable. The next probe follows after
    /// `wait` at the latest.
    fn obey(&mut self, (item, circuit): Scope, wait: Duration, cause: OpenCause, now: Duration) {
        let wait = wait.max(RECONNECT_AFTER);
        for circuit in told_to_wait(circuit) {
            let pause = self.open((item, *circuit), wait.min(self.timeout / 2), cause, now);
            pause.probe_at = pause.probe_at.min(now.saturating_add(wait));
        }
    }

    fn count_failure(&mut self, (item, circuit): Scope, now: Duration) -> u32 {
        let (count, last) = self.failures.entry((item, circuit)).or_default();
        *count = count.saturating_add(1);
        *last = now;
        let count = *count;
        if count >= IN_A_ROW {
            for circuit in broken_with(circuit) {
                self.open((item, *circuit), self.timeout / 10, OpenCause::Outage, now);
            }
        }
        count
    }

    fn open(&mut self, scope: Scope, gap: Duration, cause: OpenCause, now: Duration) -> &mut Pause {
        let new = Pause { since: now, probe_at: now + gap, gap, cause };
        self.pauses.entry(scope).or_insert(new)
    }
}
