//! Hands out slots by combining the queue, the limit, the rate and the circuit breakers. It uses no
//! clock, so tests can simulate minutes of load in a moment.
//!
//! A few hanging items cannot block the others. If one item holds all 8 turns, four other items may
//! each make one call beyond an automatic limit. This holds while at most half as many items as the
//! limit have calls in flight.

use std::collections::HashMap;
use std::time::Duration;

use super::counting::{Counted, counted};
use super::lane::{Lane, Purpose};
use super::limit::{Fall, Limit, Role};
use super::pace::Pace;
use super::pause::Pauses;
use super::queue::{PlaceId, Queue, Room};
use super::signal::Ending;
use super::{Concurrency, GateSettings, Kind};

#[derive(Debug)]
pub(super) struct Schedule<W> {
    pub(super) queue: Queue<W>,
    pub(super) pauses: Pauses,
    pace: Pace,
    concurrency: Concurrency,
    limit: Limit,
    /// The slots in use, by the numbers of their places.
    turns: HashMap<u64, SlotUse>,
    /// How many slots are in use for reads and cancellations.
    not_booking: usize,
    /// The moving average of the latency of calls that got a response.
    call_takes: Duration,
}

/// Whether the call of a slot counts for the adaptive limit.
#[derive(Debug, Clone, Copy)]
enum SlotUse {
    /// It probes an open circuit breaker, so its failure says nothing about the capacity.
    Probe,
    Measured(Role),
}

/// The call that was made with a slot.
#[derive(Debug, Clone, Copy)]
pub(super) struct Call {
    pub(super) kind: Kind,
    pub(super) ending: Ending,
    /// How many HTTP requests the call made, if the adapter uses our client.
    pub(super) requests: u32,
}

impl<W> Schedule<W> {
    pub(super) fn new(settings: &GateSettings) -> Self {
        Self {
            queue: Queue::new(),
            pauses: Pauses::new(settings.timeout),
            pace: Pace::new(settings.rate),
            concurrency: settings.concurrency,
            limit: Limit::new(settings.timeout),
            turns: HashMap::new(),
            not_booking: 0,
            call_takes: settings.timeout / 10,
        }
    }

    /// `None`: there is no limit.
    pub(super) fn limit(&self) -> Option<usize> {
        match self.room() {
            Room::Unlimited => None,
            Room::Exactly(limit) | Room::About(limit) => Some(limit),
        }
    }

    fn room(&self) -> Room {
        match self.concurrency {
            Concurrency::Auto => Room::About(self.limit.value()),
            Concurrency::Fixed(limit) => Room::Exactly(limit.get()),
            Concurrency::Off => Room::Unlimited,
        }
    }

    /// Whether calls wait only because the limit has not grown far enough yet.
    pub(super) fn is_too_narrow(&self) -> bool {
        self.concurrency == Concurrency::Auto
            && self.limit.sees_no_queue()
            && self.queue.waiting() > 0
            && self.queue.running() >= self.limit.value()
    }

    /// Hands out the next slot, if a waiter may have one now.
    pub(super) fn next(&mut self, now: Duration) -> Option<(W, PlaceId)> {
        if self.queue.waiting() == 0 || now < self.pace.opens_at() {
            return None;
        }
        let is_held =
            |lane: Lane, priority| self.pauses.holds(lane.item, lane.circuit(priority), now);
        let (waiter, id) = self.queue.pop(self.room(), is_held)?;
        self.pace.count(1, now);
        let is_probe = self.pauses.began(id.lane.item, id.lane.circuit(id.priority), now);
        self.not_booking += usize::from(is_beside_bookings(id.lane));
        // Do not sample bookings while reads and cancellations hold most slots. A few quick
        // bookings among them do not prove that the system can make that many concurrently.
        let running = self.queue.running();
        let may_book = id.lane.purpose == Purpose::Send
            && (self.not_booking * 2 <= running || self.queue.has_waiters(id.lane));
        let slot_use = if is_probe {
            SlotUse::Probe
        } else {
            SlotUse::Measured(self.limit.began(running, may_book))
        };
        self.turns.insert(id.number, slot_use);
        Some((waiter, id))
    }

    pub(super) fn is_probe(&self, id: PlaceId) -> bool {
        matches!(self.turns.get(&id.number), Some(SlotUse::Probe))
    }

    /// Removes a place from the queue, or frees its slot. `call` is `None` if it made no call.
    pub(super) fn ended(&mut self, id: PlaceId, call: Option<Call>, now: Duration) -> Option<Fall> {
        let Some(slot_use) = self.turns.remove(&id.number) else {
            self.queue.remove(id);
            return None;
        };
        self.queue.ended(id.lane);
        self.not_booking -= usize::from(is_beside_bookings(id.lane));
        match call {
            None => self.pace.unused(),
            Some(Call { requests: requests @ 2.., .. }) => self.pace.count(requests - 1, now),
            Some(_) => {}
        }
        let item = id.lane.item;
        let turn_of = id.lane.circuit(id.priority);
        let (kind, ending) = call.map_or((Kind::Send, Ending::Silent), |c| (c.kind, c.ending));
        let Counted { circuit, by_pauses, by_limit } =
            counted(turn_of, kind, ending, self.concurrency);
        if let Some(took) = ending.answered_in() {
            self.call_takes = (self.call_takes * 7 + took) / 8;
        }
        let was_probe = matches!(slot_use, SlotUse::Probe);
        if circuit != turn_of {
            // A slot for a write was used for a lookup. That did not test writes, so let the next
            // write probe immediately.
            self.pauses.ended((item, turn_of), was_probe, Ending::Silent, now);
        }
        self.pauses.ended((item, circuit), was_probe && circuit == turn_of, by_pauses, now);
        let limit_drop = match slot_use {
            SlotUse::Measured(role) => self.limit.ended(role, by_limit, now),
            SlotUse::Probe => {
                self.limit.send_ended(by_limit, now);
                None
            }
        };
        if self.concurrency == Concurrency::Auto { limit_drop } else { None }
    }

    /// Returns the next time at which the rate or a circuit breaker lets a call through.
    pub(super) fn opens_at(&self, now: Duration) -> Option<Duration> {
        Some(self.pace.opens_at()).filter(|at| now < *at).or_else(|| self.pauses.next_probe(now))
    }

    /// Returns how long the rate or a circuit breaker still blocks calls, and how long the queue
    /// then needs to drain.
    pub(super) fn backlog(&self, now: Duration) -> (Duration, Duration) {
        let count = |count: usize| u32::try_from(count).unwrap_or(u32::MAX);
        let per_call = self
            .limit()
            .map_or(Duration::ZERO, |limit| self.call_takes / count(limit))
            .max(self.pace.interval());
        (
            self.opens_at(now).unwrap_or(now).saturating_sub(now),
            per_call.saturating_mul(count(self.queue.waiting())),
        )
    }
}

const fn is_beside_bookings(lane: Lane) -> bool {
    matches!(lane.purpose, Purpose::Cancellation | Purpose::Read)
}
