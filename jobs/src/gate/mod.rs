//! The gate: every call of this process to the booking system first waits here for its turn
//! (`docs/rush.md`).
//!
//! A call that waits here has no effect, and its caller can be told so. A call that waits in the
//! booking system's queue may time out, and then nobody knows whether it booked.
//!
//! `queue` says who goes next, `limit` how many go at once, and `pace` when. All three are pure;
//! this file adds the clock and the waiting.
//! No crate fits: those that adapt a limit are layers around a call, but a worker needs its turn
//! *before* it claims a key and checks its lease.

mod gated;
mod limit;
mod pace;
mod queue;
mod schedule;
mod settings;
mod signal;
#[cfg(test)]
mod tests;

use std::hash::{BuildHasher as _, RandomState};
use std::sync::{Arc, LazyLock, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use prometheus_client::metrics::family::MetricConstructor as _;
use prometheus_client::metrics::histogram::Histogram;
use prometheus_client::registry::{Registry, Unit};
use tokio::sync::oneshot;
use tokio::time::Instant;

pub use settings::{Concurrency, GateSettings, Rate, RateOrOff};
pub use signal::{CallResult, Kind, Signal};

use crate::process::metrics::{Seconds, gauge};
use queue::Place;
use schedule::{Call, Grant, Schedule};

/// The longest `Retry-After` that the gate asks for.
const RETRY_WITHIN_S: u64 = 60;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Priority {
    /// Finishes what was sent before: lookups, confirmations, repetitions.
    Settling,
    /// The first call for a request.
    New,
    /// Nothing depends on it, such as a refresh. It gets only turns that no other call can use.
    Background,
}

/// Calls of one lane wait in the order of their arrival. Lanes share the turns evenly.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct Lane {
    account: u64,
    item: u64,
    /// Lookups may work while the bookings of an item hang.
    kind: Kind,
}

impl Lane {
    #[must_use]
    pub fn new(account: &str, item_code: &str, kind: Kind) -> Self {
        static HASHER: LazyLock<RandomState> = LazyLock::new(RandomState::new);
        Self { account: HASHER.hash_one(account), item: HASHER.hash_one(item_code), kind }
    }
}

/// Clones share everything.
#[derive(Debug, Clone)]
pub struct Gate(Arc<Inner>);

#[derive(Debug)]
struct Inner {
    started: Instant,
    waited: Histogram,
    state: Mutex<State>,
}

#[derive(Debug)]
struct State {
    schedule: Schedule<Waiter>,
    /// When a timer gives turns next.
    wakes_at: Option<Duration>,
    is_closed: bool,
}

#[derive(Debug)]
struct Waiter {
    sender: oneshot::Sender<Grant>,
    /// See [`Ticket::keep_through_stop`].
    is_kept: bool,
}

impl Gate {
    #[must_use]
    pub fn new(settings: &GateSettings) -> Self {
        let state = Mutex::new(State {
            schedule: Schedule::new(settings),
            wakes_at: None,
            is_closed: false,
        });
        Self(Arc::new(Inner { started: Instant::now(), waited: Seconds.new_metric(), state }))
    }

    /// Joins the queue. The ticket may have its turn at once.
    #[must_use]
    pub fn line_up(&self, lane: Lane, priority: Priority) -> Ticket {
        self.line_up_since(lane, priority, Instant::now())
    }

    /// Joins the queue ahead of those in its lane who came after `arrived`.
    #[doc(hidden)]
    #[must_use]
    pub fn line_up_since(&self, lane: Lane, priority: Priority, arrived: Instant) -> Ticket {
        let (sender, receiver) = oneshot::channel();
        let waiter = Waiter { sender, is_kept: false };
        let place =
            self.change(|state, _| state.schedule.queue.insert(lane, priority, arrived, waiter));
        Ticket {
            gate: self.clone(),
            place,
            since: Instant::now(),
            receiver,
            grant: None,
            call: None,
        }
    }

    /// Waits for a turn. `None`: there was none in time, or the process stops.
    pub async fn turn(&self, lane: Lane, priority: Priority, within: Duration) -> Option<Turn> {
        tokio::time::timeout(within, self.line_up(lane, priority).turn()).await.ok()?
    }

    /// The process stops: from now on only calls that settle something wait for their turn, and
    /// they do not wait for the end of a pause.
    pub fn close(&self) {
        self.change(|state, _| state.is_closed = true);
    }

    /// When a caller who got no turn should come back. Callers spread over a quarter of the time
    /// that the queue needs: most of it may be about to give up too, and then the booking system
    /// would stand idle.
    #[must_use]
    pub fn retry_after_s(&self) -> u64 {
        let (closed_for, needs) = self.lock().schedule.backlog(self.0.started.elapsed());
        let earliest = (closed_for.as_secs() + 1).min(RETRY_WITHIN_S / 2);
        rand::random_range(
            earliest..=earliest.saturating_add((needs.as_secs() / 4).max(1)).min(RETRY_WITHIN_S),
        )
    }

    pub(crate) fn register(&self, registry: &mut Registry) {
        let state = self.lock();
        let Schedule { queue, pace, .. } = &state.schedule;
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
                "1 while a 429 holds calls back",
                Some(pace.is_paused(self.0.started.elapsed()).into()),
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

    fn lock(&self) -> MutexGuard<'_, State> {
        self.0.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Changes the state, and gives all turns that have become possible.
    fn change<T>(&self, change: impl FnOnce(&mut State, Duration) -> T) -> T {
        let mut state = self.lock();
        let now = self.0.started.elapsed();
        let result = change(&mut state, now);
        self.give_turns(&mut state, now);
        result
    }

    fn give_turns(&self, state: &mut State, now: Duration) {
        while let Some((waiter, grant)) = state.schedule.next(now) {
            // A ticket leaves the queue before it drops its receiver.
            let _ = waiter.sender.send(grant);
        }
        if state.is_closed {
            state.schedule.queue.dismiss(Priority::New, |waiter| waiter.is_kept);
            state.schedule.queue.dismiss(Priority::Background, |waiter| waiter.is_kept);
            if state.schedule.pace.is_paused(now) {
                state.schedule.queue.dismiss(Priority::Settling, |waiter| waiter.is_kept);
            }
        }
        let opens_at = state.schedule.pace.opens_at();
        if state.schedule.queue.waiting() > 0
            && now < opens_at
            && state.wakes_at.is_none_or(|at| at <= now || opens_at < at)
        {
            state.wakes_at = Some(opens_at);
            let gate = self.clone();
            tokio::spawn(async move {
                tokio::time::sleep_until(gate.0.started + opens_at).await;
                gate.change(|_, _| ());
            });
        }
    }
}

/// A place in the queue. Dropping it gives up the place, or the turn.
#[derive(Debug)]
pub struct Ticket {
    gate: Gate,
    place: Place,
    since: Instant,
    receiver: oneshot::Receiver<Grant>,
    /// With the time waited for it.
    grant: Option<(Grant, Duration)>,
    call: Option<Call>,
}

impl Ticket {
    pub fn has_turn(&mut self) -> bool {
        self.grant =
            self.grant.or_else(|| Some((self.receiver.try_recv().ok()?, self.since.elapsed())));
        self.grant.is_some()
    }

    /// Waits for the turn, and returns false if the process stops first. A caller that stops
    /// waiting keeps the place.
    pub async fn wait(&mut self) -> bool {
        if !self.has_turn() && !self.receiver.is_terminated() {
            self.grant = (&mut self.receiver).await.ok().map(|grant| (grant, self.since.elapsed()));
        }
        self.grant.is_some()
    }

    /// Keeps the place although the process stops, also during a pause. A ticket that the stop has
    /// dismissed already gets its place back. Its owner must drop it when the grace ends.
    #[doc(hidden)]
    pub fn keep_through_stop(&mut self) {
        self.gate.clone().change(|state, _| {
            if !self.has_turn() {
                let Place { lane, priority, arrived, .. } = self.place;
                let (sender, receiver) = oneshot::channel();
                state.schedule.queue.remove(self.place);
                self.place = state.schedule.queue.insert(
                    lane,
                    priority,
                    arrived,
                    Waiter { sender, is_kept: true },
                );
                self.receiver = receiver;
            }
        });
    }

    /// As [`Ticket::wait`].
    pub async fn turn(mut self) -> Option<Turn> {
        self.wait().await.then_some(Turn(self))
    }
}

impl Drop for Ticket {
    fn drop(&mut self) {
        self.gate.clone().change(|state, now| {
            // Turns are given under this lock, so the ticket either has one or gets none.
            self.has_turn();
            match self.grant {
                Some((grant, _)) => state.schedule.ended(grant, self.call, now),
                None => drop(state.schedule.queue.remove(self.place)),
            }
        });
    }
}

/// The right to make one call now.
#[derive(Debug)]
pub struct Turn(Ticket);

impl Turn {
    /// Whether this call goes through a pause, so that it will probably get 429.
    #[must_use]
    pub fn is_probe(&self) -> bool {
        self.0.grant.is_some_and(|(grant, _)| grant.is_probe)
    }

    /// Makes the call, and learns from its result and its duration.
    pub async fn call<R: CallResult>(mut self, call: impl Future<Output = R>) -> R {
        let ticket = &mut self.0;
        ticket.gate.0.waited.observe(ticket.grant.map_or(0.0, |(_, waited)| waited.as_secs_f64()));
        // A call that is dropped half-way has used its turn too.
        ticket.call = Some(Call { kind: R::KIND, signal: Signal::None, requests: 1 });
        let began = Instant::now();
        let (result, traffic) = crate::booking::traffic::of(call).await;
        let signal =
            traffic.retry_after.map_or_else(|| result.signal(began.elapsed()), Signal::Busy);
        ticket.call = Some(Call { kind: R::KIND, signal, requests: traffic.requests });
        result
    }
}
