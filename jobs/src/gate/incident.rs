//! Tracks an incident: the time from a drop of the limit until calls have stopped failing. It uses
//! no clock; times count from the start of the process.
//!
//! An outage and an overload both lose calls and lower the limit. Only an overload is a reason to
//! stay low, but we cannot tell them apart. So after a cooldown without losses, the limit grows as
//! in a new process. If the system then loses calls again, the next cooldown is twice as long.

use std::time::Duration;

/// The first cooldown, as a multiple of `BOOKING_TIMEOUT`.
const CALM: f64 = 0.7;
/// If the limit drops again within this many `BOOKING_TIMEOUT`s after an incident, the cooldown
/// doubles. This is also the longest cooldown.
const SOON: u32 = 12;

#[derive(Debug, Default)]
pub(super) struct Incident {
    is_open: bool,
    /// The timeouts looked like an overloaded queue. Growing would fill it again, so bookings must
    /// be quick for the whole cooldown.
    follows_queue: bool,
    /// No write has got a response since the limit last dropped. Further losses belong to the same
    /// outage, and do not lower it again.
    is_unanswered: bool,
    calm_since: Duration,
    calm: Duration,
    ended_at: Option<Duration>,
}

impl Incident {
    /// Restarts the cooldown after a lost call, and returns whether the loss may lower the limit. A
    /// total outage lowers it only once.
    pub(super) const fn call_lost(&mut self, now: Duration) -> bool {
        self.calm_since = now;
        !self.is_unanswered
    }

    pub(super) fn fell(&mut self, follows_queue: bool, timeout: Duration, now: Duration) {
        if !self.is_open {
            self.calm = match self.ended_at {
                Some(at) if now < at + timeout * SOON => (self.calm * 2).min(timeout * SOON),
                _ => timeout.mul_f64(CALM),
            };
        }
        self.follows_queue |= follows_queue;
        self.is_open = true;
        self.is_unanswered = true;
    }

    /// Records the response to a write, and returns whether it ends the incident.
    pub(super) fn send_answered(
        &mut self,
        has_booked: bool,
        is_quick: bool,
        now: Duration,
    ) -> bool {
        self.is_unanswered = false;
        if self.follows_queue && !is_quick {
            self.calm_since = now;
        }
        // After an overload, only a booking can end the incident. Refusals may be quick while
        // bookings still queue.
        let is_proof = has_booked || !self.follows_queue;
        let is_over = self.is_open && is_proof && now >= self.calm_since + self.calm;
        if is_over {
            self.is_open = false;
            self.follows_queue = false;
            self.ended_at = Some(now);
        }
        is_over
    }
}
