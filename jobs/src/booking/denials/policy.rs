//! Decides whether a "no such booking" counts. The model checker calls these functions.

/// What is known about the bookings of one period at one origin.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct DenialFacts {
    /// The system has confirmed one of them.
    pub has_confirmed: bool,
    /// A lookup has found one of them.
    pub has_found: bool,
}

impl DenialFacts {
    /// Before its first booking, a system cannot show that its lookups work. Distrust would then
    /// stall the first request of every correct system that fails once.
    pub const fn is_believed(self) -> bool {
        self.has_found || !self.has_confirmed
    }
}
