//! Looks up the keys that have long waited for approval, one per second.

use std::time::Duration;

use entity::database::StoreError;

use super::run::{Ended, NewLease, Run, Work};

const LOOKUP_INTERVAL: Duration = Duration::from_secs(1);
/// The share of its time limit in which a run takes such keys. Some may always be due, and they must
/// not make the run exceed that limit.
const TIME_SHARE: f64 = 11.0 / 12.0;

impl Run<'_> {
    pub(super) async fn take_approval(&mut self) -> Result<(), StoreError> {
        let has_time = self.began.elapsed() < self.job.time_limit.mul_f64(TIME_SHARE);
        if !has_time || self.room_for(Work::Approval).is_none() {
            return Ok(());
        }
        let lease = NewLease::of(self.settler);
        let leased = self.settler.keys().take_awaiting_approval(&lease.token, lease.ms).await?;
        self.found.note(Work::Approval, leased.is_some().into(), 1);
        if let Some(leased) = leased {
            let attempt = self.attempt(leased, &lease, self.usual_setup());
            self.spawn(Work::Approval, async move {
                Ended::Attempt(tokio::join!(attempt, tokio::time::sleep(LOOKUP_INTERVAL)).0)
            });
        }
        Ok(())
    }
}
