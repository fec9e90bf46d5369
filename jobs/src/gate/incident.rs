//! Says when lost calls may lower the limit, and when their incident is over. It uses no clock;
//! times count from the start of the process.
//!
//! A broken booking system loses calls as a full one does, and the limit falls for both. Only a
//! full one is a reason to stay low, but nothing tells the two apart for certain. So after a calm
//! time the limit grows as in a new process. A full system then loses calls again, and the next
//! calm time is twice as long.

use std::time::Duration;

// Both count in `BOOKING_TIMEOUT`s.
/// The first calm time.
const CALM: f64 = 0.7;
/// A fall so soon after the end of an incident shows that it was not over. No calm time is longer.
const SOON: u32 = 12;

#[derive(Debug, Default)]
pub(super) struct Incident {
    is_open: bool,
    /// Calls have timed out as they do in a queue. Each new start would fill that queue again, so
    /// bookings must first be quick for the whole calm time.
    follows_queue: bool,
    /// No send that began after the last fall has been answered, so further losses are no news.
    is_unanswered: bool,
    calm_since: Duration,
    calm: Duration,
    ended_at: Option<Duration>,
}

impl Incident {
    /// Notes a lost call, and returns whether it may lower the limit. An outage does that once.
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
        (self.is_open, self.is_unanswered) = (true, true);
    }

    /// Returns whether this answer ends the incident.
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
        // A refusal may be quick although bookings queue.
        let is_proof = has_booked || !self.follows_queue;
        let is_over = self.is_open && is_proof && now >= self.calm_since + self.calm;
        if is_over {
            (self.is_open, self.follows_queue, self.ended_at) = (false, false, Some(now));
        }
        is_over
    }
}
