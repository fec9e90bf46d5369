//! The circuit breakers, which block calls while the booking system cannot take them. They use no
//! clock; times count from the start of the process.
//!
//! An open breaker lets single calls through as *probes*, and closes when one gets a response. So a
//! wrong `Retry-After` costs little, and the queue never runs into a system that is still down.
//!
//! The first probe follows after `Retry-After`, but after half of `BOOKING_TIMEOUT` at the latest.
//! After consecutive failures, it follows after a tenth of `BOOKING_TIMEOUT`.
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

use super::lane::Circuit::{self, Cancellations, FirstWrites, Lookups, Reads, Repetitions};
use super::signal::CallOutcome;

/// This many consecutive failures open a breaker. The number is low because each may leave an
/// unknown outcome.
const FAILURE_THRESHOLD: u32 = 5;
/// The wait after a failed connection. It is short because such a call has no effect.
const RECONNECT_AFTER: Duration = Duration::from_millis(250);
/// In an outage, a booking probes at most this often without a successful lookup. Otherwise a broken
/// route for lookups would keep the breaker open although bookings work.
const BOOKING_PROBE_EVERY: Duration = Duration::from_secs(300);

/// The calls that one breaker covers: a circuit of one item, or of all items if that is `None`.
type BreakerScope = (Option<u64>, Circuit);

#[derive(Debug)]
pub(super) struct CircuitBreakers {
    /// `BOOKING_TIMEOUT`.
    timeout: Duration,
    open_breakers: HashMap<BreakerScope, OpenBreaker>,
    /// The number of consecutive failures, and the time of the last one. The scope of all items
    /// counts each failing item once.
    failures: HashMap<BreakerScope, (u32, Duration)>,
}

#[derive(Debug, Clone, Copy)]
struct OpenBreaker {
    since: Duration,
    probe_at: Duration,
    /// The time between two probes. It doubles with each probe.
    gap: Duration,
    cause: OpenCause,
    /// When a booking may next probe without a successful lookup.
    booking_probe_at: Duration,
}

/// Why a circuit breaker has opened.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum OpenCause {
    RateLimit,
    Outage,
}

fn scopes(item: u64, circuit: Circuit) -> [BreakerScope; 2] {
    [(Some(item), circuit), (None, circuit)]
}

const ALL_CIRCUITS: &[Circuit] = &[FirstWrites, Repetitions, Cancellations, Lookups, Reads];

/// Returns the circuits that open when a call is told to wait. A read blocks only other reads, so
/// that it cannot delay recovery.
const fn circuits_opened_by_busy(circuit: Circuit) -> &'static [Circuit] {
    match circuit {
        FirstWrites | Repetitions | Cancellations | Lookups => ALL_CIRCUITS,
        Reads => &[Reads],
    }
}

/// The circuits that open after failures in a row.
const fn circuits_opened_by_failures(circuit: Circuit) -> &'static [Circuit] {
    match circuit {
        FirstWrites | Repetitions => &[FirstWrites, Repetitions, Cancellations],
        Cancellations => &[Cancellations, Repetitions],
        Lookups => &[Lookups],
        Reads => &[Reads],
    }
}

/// Returns the circuits that close when a probe succeeds. A successful lookup does not prove that
/// writes work.
const fn circuits_closed_by_probe(circuit: Circuit) -> &'static [Circuit] {
    match circuit {
        FirstWrites | Repetitions => ALL_CIRCUITS,
        Cancellations => &[Cancellations, Repetitions, Lookups, Reads],
        Lookups => &[Lookups, Reads],
        Reads => &[Reads],
    }
}

impl CircuitBreakers {
    pub(super) fn new(timeout: Duration) -> Self {
        Self { timeout, open_breakers: HashMap::new(), failures: HashMap::new() }
    }

    fn open_breakers_for(&self, item: u64, circuit: Circuit) -> impl Iterator<Item = &OpenBreaker> {
        scopes(item, circuit).into_iter().filter_map(|scope| self.open_breakers.get(&scope))
    }

    pub(super) fn blocks(&self, item: u64, circuit: Circuit, now: Duration) -> bool {
        self.open_breakers_for(item, circuit).any(|pause| now < pause.probe_at)
    }

    /// Returns when the oldest open breaker for these calls opened.
    pub(super) fn opened_at(&self, item: u64, circuit: Circuit) -> Option<Duration> {
        self.open_breakers_for(item, circuit).map(|pause| pause.since).min()
    }

    /// Whether a breaker for these calls is open for another cause than a rate limit.
    pub(super) fn is_in_outage(&self, item: u64, circuit: Circuit) -> bool {
        self.open_breakers_for(item, circuit).any(|pause| pause.cause == OpenCause::Outage)
    }

    /// Whether an outage has opened a breaker of all items that a first write or its lookup must pass.
    pub(super) fn are_all_in_outage(&self) -> bool {
        let open = [FirstWrites, Lookups].map(|circuit| self.open_breakers.get(&(None, circuit)));
        open.into_iter().flatten().any(|breaker| breaker.cause == OpenCause::Outage)
    }

    /// Returns when the item's own breaker allows the next probe, if it is open.
    pub(super) fn next_item_probe_at(&self, item: u64, circuit: Circuit) -> Option<Duration> {
        self.open_breakers.get(&(Some(item), circuit)).map(|pause| pause.probe_at)
    }

    /// Returns the earliest time at which an open breaker allows a probe, or `None` if no breaker
    /// blocks calls now.
    pub(super) fn next_probe(&self, now: Duration) -> Option<Duration> {
        self.open_breakers.values().map(|pause| pause.probe_at).filter(|at| now < *at).min()
    }

    /// Records the start of a call that the breakers have let through. Returns whether it is a
    /// probe.
    pub(super) fn call_began(&mut self, item: u64, circuit: Circuit, now: Duration) -> bool {
        // Forget idle entries. Callers choose the item codes, so the maps could otherwise grow
        // without limit.
        self.open_breakers.retain(|_, pause| now < pause.probe_at + self.timeout);
        self.failures.retain(|_, (_, last)| now < *last + self.timeout * 3);
        let mut is_probe = false;
        for scope in scopes(item, circuit) {
            if let Some(pause) = self.open_breakers.get_mut(&scope) {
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

    /// Whether a lookup must succeed before a new booking probes the item's outage. Ask once per
    /// probe.
    pub(super) fn needs_lookup_first(&mut self, item: u64, now: Duration) -> bool {
        let (mut is_outage, mut is_overdue) = (false, false);
        for scope in scopes(item, FirstWrites) {
            if let Some(pause) = self.open_breakers.get_mut(&scope)
                && pause.cause == OpenCause::Outage
            {
                is_outage = true;
                if now >= pause.booking_probe_at {
                    pause.booking_probe_at = now + BOOKING_PROBE_EVERY;
                    is_overdue = true;
                }
            }
        }
        is_outage && !is_overdue
    }

    /// Counts the lookup before a probing booking as a probe of lookups too. A long outage then gets
    /// one lookup per gap, and not one from each breaker.
    pub(super) fn first_lookup_ended(&mut self, item: u64, ending: CallOutcome, now: Duration) {
        if !ending.is_outage() {
            // The booking may fail only because it follows the lookup so closely, as behind nginx's
            // `limit_req`. So the next probe goes alone.
            for scope in scopes(item, FirstWrites) {
                self.open_breakers.entry(scope).and_modify(|pause| pause.booking_probe_at = now);
            }
        }
        if matches!(ending, CallOutcome::LookedUp(_)) {
            return self.call_ended((item, Lookups), true, ending, now);
        }
        for scope in scopes(item, Lookups) {
            // Two gaps outlast the next probe of a booking, whose lookup comes here again.
            self.open_breakers
                .entry(scope)
                .and_modify(|pause| pause.probe_at = now + pause.gap * 2);
        }
    }

    pub(super) fn call_ended(
        &mut self,
        (item, circuit): (u64, Circuit),
        was_probe: bool,
        ending: CallOutcome,
        now: Duration,
    ) {
        match ending {
            CallOutcome::Booked(_) | CallOutcome::Answered(_) | CallOutcome::LookedUp(_) => {
                for item in [Some(item), None] {
                    let counted = if circuit == Repetitions { FirstWrites } else { circuit };
                    self.failures.remove(&(item, counted));
                    // Only a probe closes a breaker. Any other call began before the breaker
                    // opened.
                    if was_probe {
                        for circuit in circuits_closed_by_probe(circuit) {
                            self.open_breakers.remove(&(item, *circuit));
                        }
                    }
                    // Close the breaker for repetitions once first calls work. Requests that always
                    // fail could otherwise keep it open.
                    if circuit == FirstWrites
                        && !self.open_breakers.contains_key(&(item, FirstWrites))
                    {
                        self.open_breakers.remove(&(item, Repetitions));
                    }
                }
            }
            CallOutcome::Busy(retry_after) => {
                let is_second_item = !self.open_breakers.contains_key(&(Some(item), circuit))
                    && self.open_breakers.iter().any(|((other, of), pause)| {
                        pause.cause == OpenCause::RateLimit
                            && *of == circuit
                            && *other != Some(item)
                    });
                self.open_with_retry_after(
                    (Some(item), circuit),
                    retry_after,
                    OpenCause::RateLimit,
                    now,
                );
                if is_second_item {
                    self.open_with_retry_after(
                        (None, circuit),
                        retry_after,
                        OpenCause::RateLimit,
                        now,
                    );
                }
                // This call may have probed the breakers of all items, which has doubled their gap.
                let retry_at = now.saturating_add(retry_after.max(RECONNECT_AFTER));
                for circuit in circuits_opened_by_busy(circuit) {
                    if let Some(pause) = self.open_breakers.get_mut(&(None, *circuit))
                        && pause.cause == OpenCause::RateLimit
                    {
                        pause.probe_at = pause.probe_at.min(retry_at);
                    }
                }
            }
            CallOutcome::Unavailable(retry_after) => {
                self.open_with_retry_after((None, circuit), retry_after, OpenCause::Outage, now)
            }
            CallOutcome::NoConnection => {
                self.open_with_retry_after((None, circuit), RECONNECT_AFTER, OpenCause::Outage, now)
            }
            CallOutcome::TimedOut
            | CallOutcome::GatewayError(_)
            | CallOutcome::NoUsableResponse => {
                if self.record_failure_and_maybe_open((Some(item), circuit), now) == 1 {
                    self.record_failure_and_maybe_open((None, circuit), now);
                }
            }
            CallOutcome::NoSignal if was_probe => {
                for scope in scopes(item, circuit) {
                    self.open_breakers.entry(scope).and_modify(|pause| pause.probe_at = now);
                }
            }
            CallOutcome::NoSignal | CallOutcome::Uncounted => {}
        }
    }

    /// Opens the breakers because the system is busy or unreachable. The next probe follows after
    /// `wait` at the latest.
    fn open_with_retry_after(
        &mut self,
        (item, circuit): BreakerScope,
        wait: Duration,
        cause: OpenCause,
        now: Duration,
    ) {
        let wait = wait.max(RECONNECT_AFTER);
        for circuit in circuits_opened_by_busy(circuit) {
            let pause = self.open((item, *circuit), wait.min(self.timeout / 2), cause, now);
            pause.probe_at = pause.probe_at.min(now.saturating_add(wait));
        }
    }

    fn record_failure_and_maybe_open(
        &mut self,
        (item, circuit): BreakerScope,
        now: Duration,
    ) -> u32 {
        let (count, last) = self.failures.entry((item, circuit)).or_default();
        *count = count.saturating_add(1);
        *last = now;
        let count = *count;
        if count >= FAILURE_THRESHOLD {
            for circuit in circuits_opened_by_failures(circuit) {
                self.open((item, *circuit), self.timeout / 10, OpenCause::Outage, now);
            }
        }
        count
    }

    fn open(
        &mut self,
        scope: BreakerScope,
        gap: Duration,
        cause: OpenCause,
        now: Duration,
    ) -> &mut OpenBreaker {
        let booking_probe_at = now + BOOKING_PROBE_EVERY;
        let new = OpenBreaker { since: now, probe_at: now + gap, gap, cause, booking_probe_at };
        self.open_breakers.entry(scope).or_insert(new)
    }
}
