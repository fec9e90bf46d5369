//! Takes the requests of the queue whose deadline has passed, so that their workers give them up.
//! They wait for no due time, no turn and no circuit breaker.

use entity::database::StoreError;
use entity::lifecycle::QueueChoice;

use super::run::{NewLease, Run, Work};
use crate::process::boot_clock::millis;

impl Run<'_> {
    pub(super) async fn take_overdue(&mut self) -> Result<(), StoreError> {
        let Some(room) = self.room_for(Work::Overdue) else { return Ok(()) };
        let retry_for_ms = millis(self.settler.settings().retry_accepted_for);
        let mut taken = 0;
        for choice in [QueueChoice::PastOwnLimit, QueueChoice::AcceptedFor(retry_for_ms)] {
            let left = room - taken as u64;
            if left > 0 {
                let lease = NewLease::of(self.settler);
                let keys = self.settler.keys();
                let overdue = keys.take_from_queue(&lease.token, lease.ms, left, choice).await?;
                taken += overdue.len();
                self.report.taken_over += self.start_attempts(Work::Overdue, overdue, &lease);
            }
        }
        self.found.note(Work::Overdue, taken, room);
        Ok(())
    }
}
