//! Holds calls back while the booking system cannot take them. It uses no clock; times count from
//! the start of the process.
//!
//! A pause lets single calls through as *probes*, and ends when one is answered. So a wrong
//! `Retry-After` costs little, and the queue never runs into a system that is still down.

use std::collections::HashMap;
use std::time::Duration;

use super::signal::Ending;
use super::{Kind, Lane};

/// So many failures in a row are no chance. Each may leave an unknown outcome.
const IN_A_ROW: u32 = 5;
/// A probe without a connection has no effect, so it may be repeated soon.
const RECONNECT_AFTER: Duration = Duration::from_millis(250);

/// One item, or all. The kinds are apart because lookups may work while bookings do not.
type Scope = (Option<u64>, Kind);

#[derive(Debug)]
pub(super) struct Pauses {
    /// `BOOKING_TIMEOUT`.
    timeout: Duration,
    pauses: HashMap<Scope, Pause>,
    /// The failures since the last answer, and the time of the last one. The scope of all items
    /// counts each item once.
    failures: HashMap<Scope, (u32, Duration)>,
}

#[derive(Debug, Clone, Copy)]
struct Pause {
    since: Duration,
    probe_at: Duration,
    /// Between two probes. It doubles with each.
    gap: Duration,
    is_for_429: bool,
}

fn scopes(lane: Lane) -> [Scope; 2] {
    [(Some(lane.item), lane.kind), (None, lane.kind)]
}

impl Pauses {
    pub(super) fn new(timeout: Duration) -> Self {
        Self { timeout, pauses: HashMap::new(), failures: HashMap::new() }
    }

    pub(super) fn holds(&self, lane: Lane, now: Duration) -> bool {
        scopes(lane).iter().any(|scope| self.pauses.get(scope).is_some_and(|p| now < p.probe_at))
    }

    /// When the oldest pause of this lane began.
    pub(super) fn since(&self, lane: Lane) -> Option<Duration> {
        scopes(lane).iter().filter_map(|scope| Some(self.pauses.get(scope)?.since)).min()
    }

    /// When the item of this lane gets its next probe, if it has a pause of its own.
    pub(super) fn item_probes_at(&self, lane: Lane) -> Option<Duration> {
        self.pauses.get(&(Some(lane.item), lane.kind)).map(|pause| pause.probe_at)
    }

    /// `None`: no pause holds a call back now.
    pub(super) fn next_probe(&self, now: Duration) -> Option<Duration> {
        self.pauses.values().map(|pause| pause.probe_at).filter(|at| now < *at).min()
    }

    /// Notes a call that no pause holds. Returns whether it is a probe.
    pub(super) fn began(&mut self, lane: Lane, now: Duration) -> bool {
        // Callers choose the items, so what nobody has needed for a while must take no memory.
        self.pauses.retain(|_, pause| now < pause.probe_at + self.timeout);
        self.failures.retain(|_, (_, last)| now < *last + self.timeout * 3);
        let mut is_probe = false;
        for scope in scopes(lane) {
            if let Some(pause) = self.pauses.get_mut(&scope) {
                // A system that hangs always has a probe under way, which sees it recover.
                let longest = if pause.is_for_429 { self.timeout * 2 } else { self.timeout };
                pause.gap = (pause.gap * 2).min(longest);
                pause.probe_at = now + pause.gap;
                is_probe = true;
            }
        }
        is_probe
    }

    pub(super) fn ended(&mut self, lane: Lane, was_probe: bool, ending: Ending, now: Duration) {
        let [item, all] = scopes(lane);
        match ending {
            Ending::Booked(_) | Ending::Answered(_) => {
                for scope in [item, all] {
                    self.failures.remove(&scope);
                    // A call from before the pause proves nothing, nor a lookup about sends.
                    if was_probe {
                        self.pauses.remove(&scope);
                        self.pauses.remove(&(scope.0, Kind::Lookup));
                    }
                }
            }
            Ending::Busy(retry_after) => {
                let is_second_item = !self.pauses.contains_key(&item)
                    && self
                        .pauses
                        .iter()
                        .any(|((other, _), pause)| pause.is_for_429 && *other != item.0);
                self.obey(item.0, retry_after, true, now);
                if is_second_item {
                    self.obey(None, retry_after, true, now);
                }
            }
            Ending::Unavailable(retry_after) => self.obey(None, retry_after, false, now),
            Ending::Unreachable => self.obey(None, RECONNECT_AFTER, false, now),
            Ending::Lost | Ending::Failed => {
                if self.count_failure(item, now) == 1 {
                    self.count_failure(all, now);
                }
            }
            Ending::Silent if was_probe => {
                for scope in [item, all] {
                    self.pauses.entry(scope).and_modify(|pause| pause.probe_at = now);
                }
            }
            Ending::Silent | Ending::Uncounted => {}
        }
    }

    /// Pauses both kinds. The next probe comes after `wait` at the latest.
    fn obey(&mut self, item: Option<u64>, wait: Duration, is_for_429: bool, now: Duration) {
        let wait = wait.max(RECONNECT_AFTER);
        let gap = wait.min(self.timeout / 2);
        for kind in [Kind::Send, Kind::Lookup] {
            let new = Pause { since: now, probe_at: now + gap, gap, is_for_429 };
            let pause = self.pauses.entry((item, kind)).or_insert(new);
            pause.probe_at = pause.probe_at.min(now.saturating_add(wait));
        }
    }

    fn count_failure(&mut self, scope: Scope, now: Duration) -> u32 {
        let (count, last) = self.failures.entry(scope).or_default();
        (*count, *last) = (count.saturating_add(1), now);
        if *count >= IN_A_ROW {
            let gap = self.timeout / 10;
            self.pauses.entry(scope).or_insert(Pause {
                since: now,
                probe_at: now + gap,
                gap,
                is_for_429: false,
            });
        }
        *count
    }
}
