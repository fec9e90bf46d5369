//! Gives turns by the queue, the limit and the pace together. It uses no clock, so the tests run
//! minutes of a rush in a moment.

use std::time::Duration;

use super::limit::Limit;
use super::pace::Pace;
use super::queue::{Queue, Room};
use super::{Concurrency, GateSettings, Kind, Lane, Signal};

#[derive(Debug)]
pub(super) struct Schedule<W> {
    pub(super) queue: Queue<W>,
    pub(super) pace: Pace,
    concurrency: Concurrency,
    limit: Limit,
    /// A moving average of answered calls.
    call_takes: Duration,
}

/// The right to make one call.
#[derive(Debug, Clone, Copy)]
pub(super) struct Grant {
    lane: Lane,
    round: u64,
    pub(super) is_probe: bool,
    is_suspect: bool,
}

/// What a turn was used for.
#[derive(Debug, Clone, Copy)]
pub(super) struct Call {
    pub(super) kind: Kind,
    pub(super) signal: Signal,
    /// HTTP requests, if the adapter uses our client.
    pub(super) requests: u32,
}

impl<W> Schedule<W> {
    pub(super) fn new(settings: &GateSettings) -> Self {
        Self {
            queue: Queue::new(),
            pace: Pace::new(settings.rate, settings.timeout / 2),
            concurrency: settings.concurrency,
            limit: Limit::new(settings.timeout),
            call_takes: settings.timeout / 10,
        }
    }

    /// `None`: there is no limit.
    pub(super) const fn limit(&self) -> Option<usize> {
        match self.room() {
            Room::Unlimited => None,
            Room::Exactly(limit) | Room::About(limit) => Some(limit),
        }
    }

    const fn room(&self) -> Room {
        match self.concurrency {
            Concurrency::Auto => Room::About(self.limit.value()),
            Concurrency::Fixed(limit) => Room::Exactly(limit.get()),
            Concurrency::Off => Room::Unlimited,
        }
    }

    /// Gives the next turn, if anybody may have one now.
    pub(super) fn next(&mut self, now: Duration) -> Option<(W, Grant)> {
        if self.queue.waiting() == 0 || now < self.pace.opens_at() {
            return None;
        }
        let (waiter, lane, is_suspect) = self.queue.pop(self.room())?;
        Some((
            waiter,
            Grant {
                lane,
                round: self.limit.began(self.queue.running()),
                is_probe: self.pace.began(now),
                is_suspect,
            },
        ))
    }

    /// Ends a turn. `None`: it made no call.
    pub(super) fn ended(&mut self, grant: Grant, call: Option<Call>, now: Duration) {
        let Some(Call { kind, signal, requests }) = call else {
            self.queue.ended(grant.lane, grant.is_suspect, Signal::None);
            return self.pace.unused(grant.is_probe, now);
        };
        self.queue.ended(grant.lane, grant.is_suspect, signal);
        if requests > 1 {
            self.pace.count(requests - 1, now);
        }
        match signal {
            Signal::Answered(took) => {
                self.call_takes = (self.call_takes * 7 + took) / 8;
                if grant.is_probe {
                    self.pace.probe_succeeded();
                }
            }
            Signal::Busy(retry_after) => self.pace.busy(retry_after, now),
            Signal::Failed | Signal::None => {}
        }
        // One item that keeps failing says nothing about the capacity for the others.
        if self.concurrency == Concurrency::Auto && !(grant.is_suspect && signal == Signal::Failed)
        {
            self.limit.ended(grant.round, kind, signal, self.queue.running());
        }
    }

    /// How long nobody gets a turn, and how long those who wait now need after that.
    pub(super) fn backlog(&self, now: Duration) -> (Duration, Duration) {
        let count = |count: usize| u32::try_from(count).unwrap_or(u32::MAX);
        let per_call = self
            .limit()
            .map_or(Duration::ZERO, |limit| self.call_takes / count(limit))
            .max(self.pace.interval());
        (
            self.pace.opens_at().saturating_sub(now),
            per_call.saturating_mul(count(self.queue.waiting())),
        )
    }
}
