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
    /// By our own clock, counted from before the claim or renewal was sent.
    deadline: watch::Sender<BootInstant>,
    /// The worker has begun to store its outcome. From now on that statement tells who owns the
    /// key.
    closed: AtomicBool,
}

impl LiveLease {
    pub(super) fn new(leased: &LeasedKey, claim_sent_at: BootInstant, length: Duration) -> Self {
        // An unknown key has a lease during a recheck without being in progress.
        let left_ms = leased.record.lease_left_ms().unwrap_or_else(|| millis(length));
        let deadline = watch::Sender::new(claim_sent_at.plus_ms(left_ms));
        Self { lease: leased.lease.clone(), length, deadline, closed: AtomicBool::new(false) }
    }

    /// Renews the lease each time that a third of it has passed. Returns once another worker has
    /// it, and never after [`LiveLease::close`].
    pub(super) async fn renew_until_lost(&self, keys: &Keys) {
        let pause = (self.length / 12).max(Duration::from_millis(10));
        loop {
            // In short steps, because the clock of `sleep` stands still while the machine is
            // suspended.
            while self.closed.load(Ordering::Relaxed) || self.left() > self.length * 2 / 3 {
                sleep(pause).await;
            }
            // The database counts the new lease from some moment during the statement, never from
            // an earlier one.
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

    pub(super) fn left(&self) -> Duration {
        self.deadline.borrow().left()
    }

    /// Whether more than `least` is left. A slow claim may leave too little; then this waits for
    /// the renewal, until the lease is over.
    pub(super) async fn has_left(&self, least: Duration) -> bool {
        // Listen first, so that no renewal is missed.
        let mut renewed = self.deadline.subscribe();
        loop {
            let left = self.left();
            if left > least {
                return true;
            }
            if timeout(left, renewed.changed()).await.is_err() {
                return false;
            }
        }
    }

    /// Ends the renewals, because the worker stores its outcome.
    pub(super) fn close(&self) {
        self.closed.store(true, Ordering::Relaxed);
    }
}

#[cfg(test)]
#[path = "heartbeat_tests.rs"]
mod tests;
