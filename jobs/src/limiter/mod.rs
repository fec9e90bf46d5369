//! The concurrency limiter: every call of this process to the booking system first waits here for a
//! slot (`docs/operate/rate-limits.md`). Metrics and logs call it the `gate`.
//!
//! A call that waits here has no effect, and its caller can be told so. A call that waits in the
//! booking system's queue may time out, and then nobody knows whether it booked.
//!
//! `queue` chooses the next call, `limit` sets the concurrency, `pace` sets the rate, and
//! `circuit_breaker` blocks calls after failures. All are pure; this file adds the clock and the
//! waiting. No crate fits: those that adapt a limit are layers around a call, but a worker needs
//! its slot *before* it claims a key and checks its lease.

mod circuit_breaker;
mod counting;
mod incident;
mod lane;
mod latency;
mod limit;
mod limited_adapter;
mod losses;
mod pace;
mod queue;
mod schedule;
mod settings;
mod signal;
#[cfg(test)]
mod simulation;
#[cfg(test)]
mod tests;

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use prometheus_client::metrics::family::MetricConstructor as _;
use prometheus_client::metrics::histogram::Histogram;
use prometheus_client::registry::{Registry, Unit};
use tokio::sync::oneshot;
use tokio::time::Instant;

pub use lane::{Lane, Priority};
pub use settings::{Concurrency, LimiterSettings, Rate, RateOrOff};
pub use signal::{CallKind, CallResult, LoadSignal};

use crate::process::metrics::{DurationHistograms, MetricsSource, gauge};
use limit::{DropReason, LimitDrop};
use queue::PlaceId;
use schedule::{FinishedCall, SlotScheduler};
use signal::CallOutcome;

/// The longest `Retry-After` that the limiter asks for.
const MAX_RETRY_AFTER_S: u64 = 60;

const WARN_EVERY: Duration = Duration::from_secs(60);

/// Hands out slots for calls to the booking system. Clones share one queue and one limit.
#[derive(Debug, Clone)]
pub struct ConcurrencyLimiter(Arc<LimiterInner>);

#[derive(Debug)]
struct LimiterInner {
    started: Instant,
    waited: Histogram,
    /// A quarter of `BOOKING_TIMEOUT`. If calls wait this long for a slot while the booking system
    /// has spare capacity, the limiter warns that its limit is too low.
    long_wait: Duration,
    state: Mutex<LimiterState>,
}

#[derive(Debug)]
struct LimiterState {
    schedule: SlotScheduler<Waiter>,
    /// When the pending timer fires to hand out slots.
    wakes_at: Option<Duration>,
    is_closed: bool,
    /// How long the last call waited for a slot.
    last_wait: Duration,
    warns_at: Duration,
}

#[derive(Debug)]
struct Waiter {
    sender: oneshot::Sender<()>,
    since: Instant,
    /// Whether the waiter stays in the queue during shutdown
    /// ([`QueuePlace::keep_during_shutdown`]).
    is_kept: bool,
}

impl ConcurrencyLimiter {
    pub fn new(settings: &LimiterSettings) -> Self {
        let state = Mutex::new(LimiterState {
            schedule: SlotScheduler::new(settings),
            wakes_at: None,
            is_closed: false,
            last_wait: Duration::ZERO,
            warns_at: Duration::ZERO,
        });
        let waited = DurationHistograms.new_metric();
        let long_wait = settings.timeout / 4;
        Self(Arc::new(LimiterInner { started: Instant::now(), waited, long_wait, state }))
    }

    /// Joins the queue. The slot may be granted immediately.
    pub fn enqueue(&self, lane: Lane, priority: Priority) -> QueuePlace {
        self.enqueue_since(lane, priority, Instant::now())
    }

    /// Joins the queue ahead of those in its lane who came after `arrived`.
    pub(crate) fn enqueue_since(
        &self,
        lane: Lane,
        priority: Priority,
        arrived: Instant,
    ) -> QueuePlace {
        let (sender, receiver) = oneshot::channel();
        let since = Instant::now();
        let waiter = Waiter { sender, since, is_kept: false };
        let id = self.update_and_grant_slots(|state, _| {
            state.schedule.queue.push(lane, priority, arrived, waiter)
        });
        QueuePlace { limiter: self.clone(), id, since, receiver, waited: None, call: None }
    }

    /// Waits for a slot. `None`: there was none in time, or the process stops.
    pub async fn slot(&self, lane: Lane, priority: Priority, within: Duration) -> Option<Slot> {
        tokio::time::timeout(within, self.enqueue(lane, priority).slot()).await.ok()?
    }

    /// Makes a call immediately. Only the rate learns of it, so later calls make up for it.
    pub(crate) async fn call_without_slot<R>(&self, call: impl Future<Output = R>) -> R {
        let (result, traffic) = crate::booking::traffic::measure(call).await;
        self.lock().schedule.count_requests(traffic.requests, self.0.started.elapsed());
        result
    }

    /// Begins the shutdown, and dismisses the waiting calls. Two kinds stay: calls that settle a
    /// key while their circuit breaker lets them through, and places marked by
    /// [`QueuePlace::keep_during_shutdown`].
    pub(crate) fn close(&self) {
        self.update_and_grant_slots(|state, _| state.is_closed = true);
    }

    /// Returns a random `Retry-After` for a caller who got no slot. It spreads over only a quarter
    /// of the time that the queue needs, because most waiting requests may time out too, which
    /// would leave the booking system idle.
    pub fn retry_after_s(&self) -> u64 {
        let (closed_for, needs) =
            self.lock().schedule.blocked_and_drain_times(self.0.started.elapsed());
        let earliest = (closed_for.as_secs() + 1).min(MAX_RETRY_AFTER_S / 2);
        rand::random_range(
            earliest..=earliest.saturating_add((needs.as_secs() / 4).max(1)).min(MAX_RETRY_AFTER_S),
        )
    }

    /// Returns how long this lane's circuit breaker has been open, or `None` if it is closed.
    pub(crate) fn breaker_open_for(&self, lane: Lane) -> Option<Duration> {
        let since =
            self.lock().schedule.breakers.opened_at(lane.item, lane.circuit(Priority::New))?;
        Some(self.0.started.elapsed().saturating_sub(since))
    }

    /// Whether this lane's circuit breaker is open for another cause than a rate limit.
    pub(crate) fn is_in_outage(&self, lane: Lane) -> bool {
        self.lock().schedule.breakers.is_in_outage(lane.item, lane.circuit(Priority::New))
    }

    /// The same, for the circuit breakers of all items.
    pub(crate) fn are_all_in_outage(&self) -> bool {
        self.lock().schedule.breakers.are_all_in_outage()
    }

    /// Returns how many calls may be in flight now, or `None` without a limit.
    pub(crate) fn limit(&self) -> Option<usize> {
        self.lock().schedule.limit()
    }

    /// Returns the time until the item's own circuit breaker allows the next probe. It is zero if
    /// that breaker is closed.
    pub(crate) fn item_blocked_for(&self, lane: Lane) -> Duration {
        let probe_at = self
            .lock()
            .schedule
            .breakers
            .next_item_probe_at(lane.item, lane.circuit(Priority::New));
        probe_at.unwrap_or_default().saturating_sub(self.0.started.elapsed())
    }

    fn lock(&self) -> MutexGuard<'_, LimiterState> {
        self.0.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Applies `change` under the lock, and then hands out every slot that has become available.
    fn update_and_grant_slots<T>(
        &self,
        change: impl FnOnce(&mut LimiterState, Duration) -> T,
    ) -> T {
        let mut state = self.lock();
        let now = self.0.started.elapsed();
        let result = change(&mut state, now);
        self.grant_slots(&mut state, now);
        result
    }

    fn grant_slots(&self, state: &mut LimiterState, now: Duration) {
        while let Some((waiter, _)) = state.schedule.grant_next(now) {
            state.last_wait = waiter.since.elapsed();
            // This cannot fail, because a `QueuePlace` leaves the queue before it drops its
            // receiver.
            let _ = waiter.sender.send(());
        }
        if self.is_limit_too_low(state) && now >= state.warns_at {
            state.warns_at = now + WARN_EVERY;
            tracing::warn!(
                limit = state.schedule.limit(),
                waiting = state.schedule.queue.waiting(),
                "calls wait although the booking system shows no queue; the limit grows, \
                 but if the system takes more calls at once, set BOOKING_CONCURRENCY"
            );
        }
        if state.is_closed {
            let SlotScheduler { queue, breakers: pauses, .. } = &mut state.schedule;
            queue.retain_waiters(|lane, priority, waiter| {
                let is_held = pauses.blocks(lane.item, lane.circuit(priority), now);
                waiter.is_kept || (priority == Priority::Settling && !is_held)
            });
        }
        if state.schedule.queue.waiting() > 0
            && let Some(opens_at) = state.schedule.unblocks_at(now)
            && state.wakes_at.is_none_or(|at| at <= now || opens_at < at)
        {
            state.wakes_at = Some(opens_at);
            let limiter = self.clone();
            tokio::spawn(async move {
                tokio::time::sleep_until(limiter.0.started + opens_at).await;
                limiter.update_and_grant_slots(|_, _| ());
            });
        }
    }

    fn is_limit_too_low(&self, state: &LimiterState) -> bool {
        state.last_wait >= self.0.long_wait && state.schedule.is_limit_too_low()
    }
}

impl MetricsSource for ConcurrencyLimiter {
    fn register(&self, registry: &mut Registry) {
        let state = self.lock();
        let SlotScheduler { queue, breakers: pauses, .. } = &state.schedule;
        for (name, help, value) in [
            (
                "limit",
                "Calls to the booking system that may be under way; absent without a limit",
                state.schedule.limit(),
            ),
            ("running", "Calls to the booking system that have their turn", Some(queue.running())),
            (
                "waiting",
                "Calls to the booking system that wait for their turn",
                Some(queue.waiting()),
            ),
            (
                "paused",
                "1 while a 429 or failures hold calls back",
                Some(pauses.next_probe(self.0.started.elapsed()).is_some().into()),
            ),
            (
                "too_narrow",
                "1 while calls wait long although the booking system shows no queue",
                Some(self.is_limit_too_low(&state).into()),
            ),
        ] {
            if let Some(value) = value {
                registry.register(
                    format!("booking_gate_{name}"),
                    help,
                    gauge(i64::try_from(value).unwrap_or(i64::MAX)),
                );
            }
        }
        registry.register_with_unit(
            "booking_gate_wait",
            "How long calls waited for their turn",
            Unit::Seconds,
            self.0.waited.clone(),
        );
    }
}

/// A place in the queue. Dropping it gives up the place, or the slot.
#[derive(Debug)]
pub struct QueuePlace {
    limiter: ConcurrencyLimiter,
    id: PlaceId,
    since: Instant,
    receiver: oneshot::Receiver<()>,
    /// How long the call waited for its slot. `None` while it still waits.
    waited: Option<Duration>,
    call: Option<FinishedCall>,
}

impl QueuePlace {
    pub(crate) const fn enqueued_at(&self) -> Instant {
        self.since
    }

    pub fn has_slot(&mut self) -> bool {
        if self.receiver.try_recv().is_ok() {
            self.waited = Some(self.since.elapsed());
        }
        self.waited.is_some()
    }

    /// Waits for a slot, and returns false if the process shuts down first. Cancelling this future
    /// keeps the place in the queue.
    pub async fn wait(&mut self) -> bool {
        if !self.has_slot() && !self.receiver.is_terminated() {
            self.waited = (&mut self.receiver).await.ok().map(|()| self.since.elapsed());
        }
        self.waited.is_some()
    }

    /// Keeps this place in the queue during shutdown, even behind an open circuit breaker. If the
    /// shutdown has dismissed it already, it rejoins. The owner must drop it when the grace period
    /// ends.
    pub fn keep_during_shutdown(&mut self) {
        self.limiter.clone().update_and_grant_slots(|state, _| {
            // Replacing the channel cannot lose a slot, because slots are handed out under this
            // lock.
            if !self.has_slot() {
                let (sender, receiver) = oneshot::channel();
                let waiter = Waiter { sender, since: self.since, is_kept: true };
                state.schedule.queue.upsert_waiter(self.id, waiter);
                self.receiver = receiver;
            }
        });
    }

    /// Waits for the slot and returns it, or `None` if the process shuts down first.
    pub(crate) async fn slot(mut self) -> Option<Slot> {
        self.wait().await.then_some(Slot(self))
    }
}

impl Drop for QueuePlace {
    fn drop(&mut self) {
        let fall = self.limiter.update_and_grant_slots(|state, now| {
            state.schedule.release_place(self.id, self.call, now)
        });
        match fall {
            // Log this without a warning, because it is routine during a traffic spike.
            Some(LimitDrop { from, to, reason: reason @ DropReason::Queue }) => {
                tracing::info!(
                    from,
                    to,
                    reason = reason.as_str(),
                    "the gate has lowered its limit"
                );
            }
            Some(LimitDrop { from, to, reason }) => {
                tracing::warn!(
                    from,
                    to,
                    reason = reason.as_str(),
                    "the gate has lowered its limit"
                );
            }
            None => {}
        }
    }
}

/// The right to make one call now.
#[derive(Debug)]
pub struct Slot(QueuePlace);

impl Slot {
    /// Makes the call, and learns from its result and its duration.
    pub async fn call<R: CallResult>(self, call: impl Future<Output = R>) -> R {
        self.run_call(call, true).await
    }

    /// Whether a new booking would probe an outage with this slot. Ask only once.
    pub(crate) fn needs_lookup_first(&self) -> bool {
        let QueuePlace { limiter, id, .. } = &self.0;
        limiter.lock().schedule.needs_lookup_first(*id, limiter.0.started.elapsed())
    }

    /// Makes a lookup before the slot's own call. If the lookup shows an outage, it counts as the
    /// failed probe, and the slot is gone.
    pub(crate) async fn look_up_first<R: CallResult>(
        mut self,
        lookup: impl Future<Output = R>,
    ) -> (R, Option<Self>) {
        let began = Instant::now();
        let result = self.0.limiter.call_without_slot(lookup).await;
        let ending = CallOutcome::of(&result, began.elapsed(), false);
        let item = self.0.id.lane.item;
        self.0.limiter.update_and_grant_slots(|state, now| {
            state.schedule.breakers.first_lookup_ended(item, ending, now);
        });
        if !ending.is_outage() {
            return (result, Some(self));
        }
        self.0.call = Some(FinishedCall { kind: CallKind::Send, ending, requests: 0 });
        (result, None)
    }

    /// Like [`Slot::call`], for a cancellation.
    pub(crate) async fn run_cancellation_call<R: CallResult>(
        self,
        call: impl Future<Output = R>,
    ) -> R {
        self.run_call(call, false).await
    }

    async fn run_call<R: CallResult>(mut self, call: impl Future<Output = R>, may_book: bool) -> R {
        let place = &mut self.0;
        place.limiter.0.waited.observe(place.waited.unwrap_or_default().as_secs_f64());
        // Record the call before it starts, so that it counts towards the rate even if this future
        // is dropped.
        place.call =
            Some(FinishedCall { kind: R::KIND, ending: CallOutcome::NoSignal, requests: 1 });
        let began = Instant::now();
        let (result, traffic) = crate::booking::traffic::measure(call).await;
        let ending = CallOutcome::of(&result, began.elapsed(), may_book);
        let ending = traffic.retry_after.map_or(ending, CallOutcome::Busy);
        place.call = Some(FinishedCall { kind: R::KIND, ending, requests: traffic.requests });
        result
    }
}
