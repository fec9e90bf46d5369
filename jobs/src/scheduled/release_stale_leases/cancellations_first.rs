//! Decides how long the queue waits for the cancellations of closed orders.
//!
//! A waiting booking may need the room of a closed order. So when the queue starts to move (after an
//! outage, after it was empty, and in a new process), every closed order is due, and the queue waits
//! for their tries. It stops waiting once none has succeeded for `BOOKING_TIMEOUT`. Requests in their
//! last minute wait for `BOOKING_TIMEOUT` at most.

use entity::database::StoreError;

use super::run::{Run, Work};
use crate::engine::closed_order::CancellationProgress;
use crate::process::boot_clock::BootInstant;

/// After a cancellation has failed on a working system, only an outage makes the queue wait again
/// within this time.
const NO_WAIT_AFTER_FAILURE_MS: i64 = 300_000;

/// Whether the queue has let the cancellations go first.
#[derive(Debug, Clone, Copy, Default)]
pub(super) enum Cancellations {
    #[default]
    Owed,
    /// `succeeded_at` is the time of the last success, or else `began`.
    Awaited {
        began: BootInstant,
        succeeded_at: BootInstant,
        has_failure: bool,
    },
    Tried {
        failed_at: Option<BootInstant>,
    },
}

impl Cancellations {
    pub(super) fn note_empty_queue(&mut self) {
        match self {
            Self::Tried { failed_at: Some(at) } if at.elapsed_ms() < NO_WAIT_AFTER_FAILURE_MS => {}
            _ => *self = Self::Owed,
        }
    }

    pub(super) fn record(&mut self, bookings: &[CancellationProgress]) {
        if let Self::Awaited { succeeded_at, has_failure, .. } = self {
            *has_failure |= bookings.contains(&CancellationProgress::InProgress);
            if bookings.contains(&CancellationProgress::Cancelled) {
                *succeeded_at = BootInstant::now();
            }
        }
    }
}

/// Which requests of the queue need not wait for the cancellations.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum MayGo {
    Nothing,
    InLastMinute,
    All,
}

impl Run<'_> {
    pub(super) async fn let_cancellations_go_first(&mut self) -> Result<MayGo, StoreError> {
        let cancellations = self.job.queue.lock().cancellations;
        match cancellations {
            Cancellations::Tried { .. } => return Ok(MayGo::All),
            Cancellations::Awaited { .. } => {}
            Cancellations::Owed => {
                self.settler.keys().end_order_pauses().await?;
                let began = BootInstant::now();
                self.job.queue.lock().cancellations =
                    Cancellations::Awaited { began, succeeded_at: began, has_failure: false };
            }
        }
        self.take_cancellations().await?;
        let is_running = self.running(Work::Cancellation) > 0;
        let timeout_ms = self.settler.settings().timing.booking_timeout_ms;
        let mut memory = self.job.queue.lock();
        // An attempt that has met an outage meanwhile has made them owed again.
        let Cancellations::Awaited { began, succeeded_at, has_failure } = memory.cancellations
        else {
            return Ok(MayGo::Nothing);
        };
        if is_running && succeeded_at.elapsed_ms() < timeout_ms {
            let is_early = began.elapsed_ms() < timeout_ms;
            return Ok(if is_early { MayGo::Nothing } else { MayGo::InLastMinute });
        }
        let failed_at = (has_failure || is_running).then(BootInstant::now);
        memory.cancellations = Cancellations::Tried { failed_at };
        Ok(MayGo::All)
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::Cancellations;
    use crate::process::boot_clock::{BootInstant, skip_for_test};

    #[test]
    fn a_failed_cancellation_goes_first_again_after_five_minutes() {
        let mut cancellations = Cancellations::Tried { failed_at: Some(BootInstant::now()) };
        cancellations.note_empty_queue();
        assert!(matches!(cancellations, Cancellations::Tried { .. }));
        skip_for_test(Duration::from_mins(5));
        cancellations.note_empty_queue();
        assert!(matches!(cancellations, Cancellations::Owed));
    }
}
