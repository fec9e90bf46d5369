//! Tracks an incident: the time from a drop of the limit until calls have stopped failing. It uses
//! no clock; times count from the start of the process.
//!
//! An outage and an overload both lose calls and lower the limit. Only an overload is a reason to
//! stay low, but we cannot tell them apart. So after a cooldown without losses, the limit grows as
//! in a new process. If the system then loses calls again, the next cooldown is twice as long.

use std::time::Duration;

/// The first cooldown, as a multiple of `BOOKING_TIMEOUT`.
const FIRST_COOLDOWN: f64 = 0.7;
/// If the limit drops again within this many `BOOKING_TIMEOUT`s after an incident, the cooldown
/// doubles. This is also the longest cooldown.
const MAX_COOLDOWN: u32 = 12;

#[derive(Debug, Default)]
pub(super) struct Incident {
    is_open: bool,
    /// The timeouts looked like an overloaded queue. Growing would fill it again, so bookings must
    /// be quick for the whole cooldown.
    follows_overload: bool,
    /// No write that began after the last drop of the limit has got a response. Further losses
    /// belong to the same outage, and do not lower it again.
    is_unanswered: bool,
    cooldown_since: Duration,
    cooldown: Duration,
    ended_at: Option<Duration>,
}

impl Incident {
    /// Restarts the cooldown after a lost call, and returns whether the loss may lower the limit. A
    /// total outage lowers it only once.
    pub(super) const fn record_lost_call(&mut self, now: Duration) -> bool {
        self.cooldown_since = now;
        !self.is_unanswered
    }

    pub(super) fn record_limit_drop(
        &mut self,
        follows_overload: bool,
        timeout: Duration,
        now: Duration,
    ) {
        if !self.is_open {
            self.cooldown = match self.ended_at {
                Some(at) if now < at + timeout * MAX_COOLDOWN => {
                    (self.cooldown * 2).min(timeout * MAX_COOLDOWN)
                }
                _ => timeout.mul_f64(FIRST_COOLDOWN),
            };
        }
        self.follows_overload |= follows_overload;
        self.is_open = true;
        self.is_unanswered = true;
    }

    /// Records the response to a write, and returns whether it ends the incident.
    pub(super) fn record_write_response(
        &mut self,
        has_booked: bool,
        is_quick: bool,
        now: Duration,
    ) -> bool {
        self.is_unanswered = false;
        if self.follows_overload && !is_quick {
            self.cooldown_since = now;
        }
        // After an overload, only a booking can end the incident. Refusals may be quick while
        // bookings still queue.
        let is_proof = has_booked || !self.follows_overload;
        let is_over = self.is_open && is_proof && now >= self.cooldown_since + self.cooldown;
        if is_over {
            self.is_open = false;
            self.follows_overload = false;
            self.ended_at = Some(now);
        }
        is_over
    }
}
