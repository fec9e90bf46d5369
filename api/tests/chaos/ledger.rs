//! Counts events and records every violation with its time.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard};
use std::time::Instant;

use super::common::reply::Reply;
use super::fault_periods::FaultPeriods;
use super::requests::{RequestNumber, Requests};

/// The parts of a final response that must be identical in every replay.
pub type ReplayedParts = (u16, [Option<String>; 3], Vec<u8>);

/// A request that a caller wants to complete.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Intent {
    pub method: &'static str,
    pub target: String,
    /// `None` for a cancellation.
    pub key: Option<String>,
    pub if_match: Option<String>,
    pub body: String,
}

#[derive(Default)]
struct Observations {
    counts: BTreeMap<(&'static str, String), u64>,
    violations: Vec<String>,
    /// Every request with a key, with its final response.
    intents: BTreeMap<String, (Intent, Option<ReplayedParts>)>,
    /// Requests that were told that nothing was sent, and that nobody repeats.
    given_up: Vec<Intent>,
    /// The reservations of requests that got a 202, and that nobody repeats.
    accepted: Vec<String>,
    /// Items whose cancellation got 204.
    cancelled: Vec<String>,
    /// The expected final state of each reservation.
    last: BTreeMap<String, LastKnownState>,
    /// References whose worker lost its database connections just before it learned that it had
    /// booked.
    cut_when_booked: Vec<String>,
    requests: Requests,
}

/// The last state that the caller of a reservation got. No other caller changes it.
#[derive(Clone, Copy, Debug)]
pub struct LastKnownState {
    pub quantity: i64,
    pub cancelled: bool,
}

pub struct Ledger {
    pub started: Instant,
    pub troubles: FaultPeriods,
    seen: Mutex<Observations>,
}

impl Ledger {
    pub fn new() -> Self {
        Self { started: Instant::now(), troubles: FaultPeriods::default(), seen: Mutex::default() }
    }

    pub fn count(&self, what: &'static str, kind: impl Into<String>) {
        *self.seen().counts.entry((what, kind.into())).or_default() += 1;
    }

    pub fn violation(&self, what: impl Into<String>) {
        let at = self.started.elapsed().as_secs_f64();
        self.seen().violations.push(format!("after {at:.1} s: {}", what.into()));
    }

    /// Call this before sending, since even a request without a response may book.
    pub fn record_intent(&self, intent: &Intent) {
        if let Some(key) = &intent.key {
            self.seen().intents.entry(key.clone()).or_insert_with(|| (intent.clone(), None));
        }
    }

    /// The request must never be carried out.
    pub fn record_given_up(&self, intent: &Intent) {
        self.count("checks", format!("given up {}", intent.method));
        let mut seen = self.seen();
        if let Some(key) = &intent.key {
            seen.intents.remove(key);
        }
        seen.given_up.push(intent.clone());
    }

    pub fn record_guarantee(&self, intent: &Intent, id: String) {
        self.count("checks", "callers who left after their 202");
        let mut seen = self.seen();
        seen.intents.retain(|_, (known, _)| known != intent);
        seen.accepted.push(id);
    }

    pub fn accepted(&self) -> Vec<String> {
        self.seen().accepted.clone()
    }

    pub fn given_up(&self) -> Vec<Intent> {
        self.seen().given_up.clone()
    }

    pub fn record_cancelled(&self, item: &str) {
        self.seen().cancelled.push(item.to_owned());
    }

    pub fn cancelled(&self) -> Vec<String> {
        self.seen().cancelled.clone()
    }

    /// Records a final response. It must equal the earlier ones for the same key.
    pub fn record_final(&self, intent: &Intent, reply: &Reply) {
        let stored = reply.stored_part();
        let other = {
            let mut seen = self.seen();
            let Some((_, known)) = intent.key.as_ref().and_then(|key| seen.intents.get_mut(key))
            else {
                return;
            };
            match known {
                Some(first) if *first != stored => Some(first.clone()),
                Some(_) => None,
                None => {
                    *known = Some(stored.clone());
                    None
                }
            }
        };
        if let Some(first) = other {
            self.violation(format!(
                "different final responses for one key, {intent:?}: {} and {}",
                show(&first),
                show(&stored)
            ));
        }
    }

    /// Records that a request to create a reservation is being sent to a process.
    pub fn record_request(&self, process: &str, item: &str) -> RequestNumber {
        self.seen().requests.record(process, item)
    }

    pub fn record_not_sent(&self, number: &RequestNumber) {
        self.seen().requests.record_not_sent(number);
    }

    pub fn explains_send(&self, process: &str, item: &str, arrived: Instant) -> bool {
        self.seen().requests.explains_send(process, item, arrived)
    }

    pub fn record_cut_when_booked(&self, reference: String) {
        self.seen().cut_when_booked.push(reference);
    }

    pub fn all_cut_when_booked(&self) -> Vec<String> {
        self.seen().cut_when_booked.clone()
    }

    pub fn record_last_state(&self, reservation: String, last: LastKnownState) {
        self.seen().last.insert(reservation, last);
    }

    pub fn last(&self) -> BTreeMap<String, LastKnownState> {
        self.seen().last.clone()
    }

    /// Every request with a key, with its final response.
    pub fn intents(&self) -> Vec<(Intent, Option<ReplayedParts>)> {
        self.seen().intents.values().cloned().collect()
    }

    pub fn violations(&self) -> Vec<String> {
        self.seen().violations.clone()
    }

    /// All counts of a category in one line.
    pub fn summary(&self, what: &str) -> String {
        let seen = self.seen();
        let of_kind: Vec<_> = seen.counts.iter().filter(|((of, _), _)| *of == what).collect();
        let sum: u64 = of_kind.iter().map(|(_, n)| **n).sum();
        let each: Vec<_> = of_kind.iter().map(|((_, kind), n)| format!("{kind} {n}")).collect();
        format!("{sum} ({})", each.join(", "))
    }

    pub fn count_of(&self, what: &'static str, kind: &str) -> u64 {
        self.seen().counts.get(&(what, kind.to_owned())).copied().unwrap_or(0)
    }

    pub fn sum(&self, what: &str) -> u64 {
        self.seen().counts.iter().filter(|((of, _), _)| *of == what).map(|(_, n)| n).sum()
    }

    fn seen(&self) -> MutexGuard<'_, Observations> {
        self.seen.lock().unwrap()
    }
}

pub fn show((status, headers, body): &ReplayedParts) -> String {
    format!("{status} {headers:?} {}", String::from_utf8_lossy(body))
}
