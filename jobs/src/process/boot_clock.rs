//! A monotonic clock that also runs while the machine is suspended (`CLOCK_BOOTTIME`).
//! `std::time::Instant` stops then.
//!
//! It measures leases: after a suspension a worker must know that its lease is over.

use std::cell::Cell;
use std::time::Duration;

#[cfg(target_os = "linux")]
const CLOCK: rustix::time::ClockId = rustix::time::ClockId::Boottime;
/// On other systems the monotonic clock runs during suspension.
#[cfg(not(target_os = "linux"))]
const CLOCK: rustix::time::ClockId = rustix::time::ClockId::Monotonic;

thread_local! {
    static SKIPPED: Cell<Duration> = const { Cell::new(Duration::ZERO) };
}

/// Moves the clock of this thread forward, as a suspension would. A test whose workers run on its
/// own thread calls it instead of sleeping, because a busy machine would oversleep.
pub fn skip_for_test(time: Duration) {
    SKIPPED.set(SKIPPED.get() + time);
}

/// A moment since the machine started.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct BootInstant(Duration);

impl BootInstant {
    pub fn now() -> Self {
        let t = rustix::time::clock_gettime(CLOCK);
        let seconds = u64::try_from(t.tv_sec).unwrap_or(0);
        Self(Duration::new(seconds, u32::try_from(t.tv_nsec).unwrap_or(0)) + SKIPPED.get())
    }

    pub(crate) fn elapsed(self) -> Duration {
        Self::now().0.saturating_sub(self.0)
    }

    pub(crate) fn elapsed_ms(self) -> i64 {
        millis(self.elapsed())
    }

    pub fn plus_ms(self, ms: i64) -> Self {
        Self(self.0 + Duration::from_millis(u64::try_from(ms).unwrap_or(0)))
    }

    /// Time from now until then; zero if it has passed.
    pub fn left(self) -> Duration {
        self.0.saturating_sub(Self::now().0)
    }
}

/// Whole milliseconds of a duration.
pub fn millis(duration: Duration) -> i64 {
    i64::try_from(duration.as_millis()).unwrap_or(i64::MAX)
}
