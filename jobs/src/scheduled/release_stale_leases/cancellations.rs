//! Cancels the bookings of closed orders and of withdrawn reservations.

use entity::database::StoreError;
use entity::tables::withdrawal;

use super::run::{Ended, Run, Work};
use crate::process::boot_clock::millis;

/// A closed order whose cancellation did not get through is checked again after this time, or after
/// `LEASE` if that is shorter.
const ORDER_RECHECK_DELAY_MS: i64 = 10_000;

impl Run<'_> {
    pub(super) async fn take_cancellations(&mut self) -> Result<(), StoreError> {
        let keys = self.settler.keys();
        let hold_ms = millis(self.settler.settings().lease).min(ORDER_RECHECK_DELAY_MS);
        let Some(room) = self.room_for(Work::Cancellation) else { return Ok(()) };
        for check in keys.take_closed_orders(hold_ms, room).await? {
            let settler = self.settler.clone();
            let queue = self.job.queue.clone();
            self.start_cancellation(async move {
                let bookings = settler.cancel_order(&check).await?;
                queue.lock().cancellations.record(&bookings);
                Ok(())
            });
        }
        let Some(room) = self.room_for(Work::Cancellation) else { return Ok(()) };
        for request in withdrawal::take_due(keys.db(), hold_ms, room).await? {
            let settler = self.settler.clone();
            self.start_cancellation(async move {
                settler.finish_withdrawal_after_decision(&request).await
            });
        }
        Ok(())
    }

    fn start_cancellation(
        &mut self,
        check: impl Future<Output = Result<(), StoreError>> + Send + 'static,
    ) {
        let task = self.settler.tasks().track_future(async move {
            if let Err(error) = check.await {
                tracing::warn!(%error, "cannot cancel a closed order or finish a withdrawal; it comes up again");
            }
            Ended::Cancellation
        });
        self.spawn(Work::Cancellation, task);
    }
}
