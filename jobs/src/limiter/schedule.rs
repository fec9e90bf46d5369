//! Hands out slots by combining the queue, the limit, the rate and the circuit breakers. It uses no
//! clock, so tests can simulate minutes of load in a moment.
//!
//! A few hanging items cannot block the others. If one item holds all 8 slots, four other items may
//! each make one call beyond an automatic limit. This holds while at most half as many items as the
//! limit have calls in flight.

use std::collections::HashMap;
use std::time::Duration;

use super::circuit_breaker::CircuitBreakers;
use super::counting::{ClassifiedOutcome, classify_outcome};
use super::lane::{Circuit, Lane, LanePurpose};
use super::limit::{AdaptiveLimit, LimitDrop, SampleRole};
use super::pace::RateLimiter;
use super::queue::{FairQueue, PlaceId, SlotLimit};
use super::signal::CallOutcome;
use super::{CallKind, Concurrency, LimiterSettings};

#[derive(Debug)]
pub(super) struct SlotScheduler<W> {
    pub(super) queue: FairQueue<W>,
    pub(super) breakers: CircuitBreakers,
    pace: RateLimiter,
    concurrency: Concurrency,
    limit: AdaptiveLimit,
    /// The slots in use, by the `number` of their [`PlaceId`].
    slots: HashMap<u64, SlotUse>,
    /// How many slots are in use for reads and cancellations.
    not_booking: usize,
    /// The moving average of the latency of calls that got a response.
    mean_latency: Duration,
}

/// Whether the call of a slot counts for the adaptive limit.
#[derive(Debug, Clone, Copy)]
enum SlotUse {
    /// It probes an open circuit breaker, so its failure says nothing about the capacity.
    Probe,
    Measured(SampleRole),
}

/// The call that was made with a slot.
#[derive(Debug, Clone, Copy)]
pub(super) struct FinishedCall {
    pub(super) kind: CallKind,
    pub(super) ending: CallOutcome,
    /// How many HTTP requests the call made, if the adapter uses our client.
    pub(super) requests: u32,
}

impl<W> SlotScheduler<W> {
    pub(super) fn new(settings: &LimiterSettings) -> Self {
        Self {
            queue: FairQueue::new(),
            breakers: CircuitBreakers::new(settings.timeout),
            pace: RateLimiter::new(settings.rate),
            concurrency: settings.concurrency,
            limit: AdaptiveLimit::new(settings.timeout),
            slots: HashMap::new(),
            not_booking: 0,
            mean_latency: settings.timeout / 10,
        }
    }

    /// `None`: there is no limit.
    pub(super) fn limit(&self) -> Option<usize> {
        match self.slot_limit() {
            SlotLimit::Unlimited => None,
            SlotLimit::Hard(limit) | SlotLimit::Soft(limit) => Some(limit),
        }
    }

    fn slot_limit(&self) -> SlotLimit {
        match self.concurrency {
            Concurrency::Auto => SlotLimit::Soft(self.limit.value()),
            Concurrency::Fixed(limit) => SlotLimit::Hard(limit.get()),
            Concurrency::Off => SlotLimit::Unlimited,
        }
    }

    /// Whether calls wait only because the limit has not grown far enough yet.
    pub(super) fn is_limit_too_low(&self) -> bool {
        self.concurrency == Concurrency::Auto
            && self.limit.has_spare_capacity()
            && self.queue.waiting() > 0
            && self.queue.running() >= self.limit.value()
    }

    /// Hands out the next slot, if a waiter may have one now.
    pub(super) fn grant_next(&mut self, now: Duration) -> Option<(W, PlaceId)> {
        if self.queue.waiting() == 0 || now < self.pace.next_call_at() {
            return None;
        }
        let is_held =
            |lane: Lane, priority| self.breakers.blocks(lane.item, lane.circuit(priority), now);
        let (waiter, id) = self.queue.pop(self.slot_limit(), is_held)?;
        self.pace.consume(1, now);
        let is_probe = self.breakers.call_began(id.lane.item, id.lane.circuit(id.priority), now);
        self.not_booking += usize::from(is_read_or_cancellation(id.lane));
        // Do not sample bookings while reads and cancellations hold most slots. A few quick
        // bookings among them do not prove that the system can make that many concurrently.
        let running = self.queue.running();
        let may_book = matches!(id.lane.purpose, LanePurpose::Send | LanePurpose::Backlog)
            && (self.not_booking * 2 <= running || self.queue.has_waiters(id.lane));
        let slot_use = if is_probe {
            SlotUse::Probe
        } else {
            SlotUse::Measured(self.limit.call_began(running, may_book))
        };
        self.slots.insert(id.number, slot_use);
        Some((waiter, id))
    }

    pub(super) fn is_probe(&self, id: PlaceId) -> bool {
        matches!(self.slots.get(&id.number), Some(SlotUse::Probe))
    }

    /// Whether this slot would let a new booking probe an outage, so that a lookup must come first.
    pub(super) fn needs_lookup_first(&mut self, id: PlaceId, now: Duration) -> bool {
        self.is_probe(id)
            && id.lane.circuit(id.priority) == Circuit::FirstWrites
            && self.breakers.needs_lookup_first(id.lane.item, now)
    }

    /// Counts requests that no slot accounts for towards the rate.
    pub(super) fn count_requests(&mut self, requests: u32, now: Duration) {
        self.pace.consume(requests, now);
    }

    /// Removes a waiter from the queue, or frees its slot. `call` is `None` if it made no call.
    pub(super) fn release_place(
        &mut self,
        id: PlaceId,
        call: Option<FinishedCall>,
        now: Duration,
    ) -> Option<LimitDrop> {
        let Some(slot_use) = self.slots.remove(&id.number) else {
            self.queue.remove(id);
            return None;
        };
        self.queue.free_slot(id.lane);
        self.not_booking -= usize::from(is_read_or_cancellation(id.lane));
        match call {
            None => self.pace.refund(),
            Some(FinishedCall { requests: requests @ 2.., .. }) => {
                self.pace.consume(requests - 1, now)
            }
            Some(_) => {}
        }
        let item = id.lane.item;
        let slot_of = id.lane.circuit(id.priority);
        let (kind, ending) =
            call.map_or((CallKind::Send, CallOutcome::NoSignal), |c| (c.kind, c.ending));
        let ClassifiedOutcome { circuit, by_breakers: by_pauses, by_limit } =
            classify_outcome(slot_of, kind, ending, self.concurrency);
        if let Some(took) = ending.latency() {
            self.mean_latency = (self.mean_latency * 7 + took) / 8;
        }
        let was_probe = matches!(slot_use, SlotUse::Probe);
        if circuit != slot_of {
            // A slot for a write was used for a lookup. That did not test writes, so let the next
            // write probe immediately.
            self.breakers.call_ended((item, slot_of), was_probe, CallOutcome::NoSignal, now);
        }
        self.breakers.call_ended((item, circuit), was_probe && circuit == slot_of, by_pauses, now);
        let limit_drop = match slot_use {
            SlotUse::Measured(role) => self.limit.call_ended(role, by_limit, now),
            SlotUse::Probe => {
                self.limit.recover_after_write(by_limit, now);
                None
            }
        };
        if self.concurrency == Concurrency::Auto { limit_drop } else { None }
    }

    /// Returns the next time at which the rate or a circuit breaker lets a call through.
    pub(super) fn unblocks_at(&self, now: Duration) -> Option<Duration> {
        Some(self.pace.next_call_at())
            .filter(|at| now < *at)
            .or_else(|| self.breakers.next_probe(now))
    }

    /// Returns how long the rate or a circuit breaker still blocks calls, and how long the queue
    /// then needs to drain.
    pub(super) fn blocked_and_drain_times(&self, now: Duration) -> (Duration, Duration) {
        let count = |count: usize| u32::try_from(count).unwrap_or(u32::MAX);
        let per_call = self
            .limit()
            .map_or(Duration::ZERO, |limit| self.mean_latency / count(limit))
            .max(self.pace.interval());
        (
            self.unblocks_at(now).unwrap_or(now).saturating_sub(now),
            per_call.saturating_mul(count(self.queue.waiting())),
        )
    }
}

const fn is_read_or_cancellation(lane: Lane) -> bool {
    matches!(lane.purpose, LanePurpose::Cancellation | LanePurpose::Read)
}
