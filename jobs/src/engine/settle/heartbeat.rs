//! The heartbeat: a worker renews its lease beside its work.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use entity::lifecycle::{Keys, Lease, LeasedKey, Transition};
use tokio::sync::watch;
use tokio::time::{sleep, timeout};

use crate::process::boot_clock::{BootInstant, millis};

/// The lease of a worker, as far as the worker knows.
#[derive(Debug)]
pub(super) struct LiveLease {
    lease: Lease,
    length: Duration,
    /// When the lease ends by our own clock. It counts from before the claim or renewal was sent,
    /// so it is never too late.
    deadline: watch::Sender<BootInstant>,
    /// Set once the worker begins to store its outcome. A failed renewal no longer stops the worker
    /// then, because its own commit may have ended the lease.
    closed: AtomicBool,
}

impl LiveLease {
    pub(super) fn new(leased: &LeasedKey, claim_sent_at: BootInstant, length: Duration) -> Self {
        // During a recheck the record shows no remaining lease, because the key is not
        // `in_progress`. Use the full length then.
        let left_ms = leased.record.lease_left_ms().unwrap_or_else(|| millis(length));
        let deadline = watch::Sender::new(claim_sent_at.plus_ms(left_ms));
        Self { lease: leased.lease.clone(), length, deadline, closed: AtomicBool::new(false) }
    }

    /// Renews the lease each time that a third of it has passed. Returns once another worker has
    /// it, and never after [`LiveLease::stop_renewing`].
    pub(super) async fn renew_until_lost(&self, keys: &Keys) {
        let pause = (self.length / 12).max(Duration::from_millis(10));
        loop {
            // Sleep in short steps, because the clock of `sleep` stops while the machine is
            // suspended.
            while self.closed.load(Ordering::Relaxed) || self.remaining() > self.length * 2 / 3 {
                sleep(pause).await;
            }
            // Take the time before the statement, so that our deadline is never later than the
            // database's.
            let sent = BootInstant::now();
            match keys.renew(&self.lease, millis(self.length)).await {
                Ok(Transition::Applied) => {
                    self.deadline.send_replace(sent.plus_ms(millis(self.length)));
                }
                Ok(Transition::NotApplied) if self.closed.load(Ordering::Relaxed) => {}
                Ok(Transition::NotApplied) => return,
                Err(error) => {
                    tracing::warn!(%error, "cannot renew a lease");
                    sleep(pause).await;
                }
            }
        }
    }

    pub(super) fn remaining(&self) -> Duration {
        self.deadline.borrow().left()
    }

    /// Whether more than `least` of the lease is left. If not, as after a slow claim, it waits for
    /// a renewal until the lease ends.
    pub(super) async fn wait_for_remaining(&self, least: Duration) -> bool {
        // Listen first, so that no renewal is missed.
        let mut renewed = self.deadline.subscribe();
        loop {
            let left = self.remaining();
            if left > least {
                return true;
            }
            if timeout(left, renewed.changed()).await.is_err() {
                return false;
            }
        }
    }

    /// Ends the renewals, because the worker stores its outcome.
    pub(super) fn stop_renewing(&self) {
        self.closed.store(true, Ordering::Relaxed);
    }
}

#[cfg(test)]
#[path = "heartbeat_tests.rs"]
mod tests;
