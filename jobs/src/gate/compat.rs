//! What only programs of earlier releases need. It reads private fields, so it cannot stand in the
//! crate's `compat.rs`.

use super::Slot;

impl Slot {
    /// Whether this call probes an open circuit breaker, and so will probably fail.
    #[must_use]
    pub fn is_probe(&self) -> bool {
        self.0.limiter.lock().schedule.is_probe(self.0.id)
    }
}
