//! Gives turns by the queue, the limit, the pace and the pauses together. It uses no clock, so the
//! tests run minutes of a rush in a moment.

use std::collections::HashMap;
use std::time::Duration;

use super::limit::{Limit, Role};
use super::pace::Pace;
use super::pause::Pauses;
use super::queue::{Queue, Room, TicketId};
use super::signal::Ending;
use super::{Concurrency, GateSettings, Kind, Priority};

#[derive(Debug)]
pub(super) struct Schedule<W> {
    pub(super) queue: Queue<W>,
    pub(super) pauses: Pauses,
    pace: Pace,
    concurrency: Concurrency,
    limit: Limit,
    /// The turns under way, by the numbers of their tickets. A probe has no role: it meets the
    /// cause of its pause, which says nothing about the capacity.
    turns: HashMap<u64, Option<Role>>,
    /// A moving average of answered calls.
    call_takes: Duration,
}

/// What a turn was used for.
#[derive(Debug, Clone, Copy)]
pub(super) struct Call {
    pub(super) ending: Ending,
    /// HTTP requests, if the adapter uses our client.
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

    /// Gives the next turn, if anybody may have one now.
    pub(super) fn next(&mut self, now: Duration) -> Option<(W, TicketId)> {
        if self.queue.waiting() == 0 || now < self.pace.opens_at() {
            return None;
        }
        let (waiter, id) = self.queue.pop(self.room(), |lane| self.pauses.holds(lane, now))?;
        self.pace.count(1, now);
        let is_probe = self.pauses.began(id.lane, now);
        let may_book = id.lane.kind == Kind::Send;
        let role = (!is_probe).then(|| self.limit.began(self.queue.running(), may_book));
        self.turns.insert(id.number, role);
        Some((waiter, id))
    }

    pub(super) fn is_probe(&self, id: TicketId) -> bool {
        matches!(self.turns.get(&id.number), Some(None))
    }

    /// Ends the wait or the turn of a ticket. `None`: it made no call.
    pub(super) fn ended(&mut self, id: TicketId, call: Option<Call>, now: Duration) {
        let Some(role) = self.turns.remove(&id.number) else { return self.queue.remove(id) };
        self.queue.ended(id.lane);
        match call {
            None => self.pace.unused(),
            Some(Call { requests: requests @ 2.., .. }) => self.pace.count(requests - 1, now),
            Some(_) => {}
        }
        // A repetition may fail for a reason that lies in its one request.
        let is_repetition = id.priority == Priority::Settling && id.lane.kind == Kind::Send;
        let is_off = self.concurrency == Concurrency::Off;
        let ending = match call.map_or(Ending::Silent, |call| call.ending) {
            Ending::Lost | Ending::Failed if is_repetition || is_off => Ending::Uncounted,
            ending => ending,
        };
        if let Ending::Booked(took) | Ending::Answered(took) = ending {
            self.call_takes = (self.call_takes * 7 + took) / 8;
        }
        self.pauses.ended(id.lane, role.is_none(), ending, now);
        if let Some(role) = role {
            self.limit.ended(role, ending);
        }
    }

    /// When time alone may give a turn next.
    pub(super) fn opens_at(&self, now: Duration) -> Option<Duration> {
        Some(self.pace.opens_at()).filter(|at| now < *at).or_else(|| self.pauses.next_probe(now))
    }

    /// How long the pace or a pause holds calls back, and how long those who wait need after that.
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
