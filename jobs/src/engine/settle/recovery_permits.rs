//! A run of the release job works on `RECOVERY_CALLS` keys concurrently, and each holds one
//! *recovery permit*. Keys behind an open circuit breaker may hold only a quarter of the permits,
//! so that they cannot block other items.

use std::collections::HashMap;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use tokio::sync::Semaphore;
use tokio::time::sleep;

use crate::limiter::{CallKind, ConcurrencyLimiter, Lane};
use crate::process::boot_clock::{BootInstant, millis};

/// The release job waits for an item's circuit breaker only if its next probe is due within this
/// time.
pub(crate) const MAX_PROBE_WAIT: Duration = Duration::from_secs(2);
const POLL_INTERVAL: Duration = Duration::from_millis(250);

/// An account and an item code.
pub(crate) type AccountItem = (String, String);

#[derive(Debug)]
pub(crate) struct RecoveryPermits {
    limiter: ConcurrencyLimiter,
    for_blocked: Semaphore,
    /// When the run stops taking keys. Blocked keys stop waiting then, so that they do not delay
    /// the next run.
    until: BootInstant,
    /// The item codes whose keys were put back because of an open circuit breaker, each with one
    /// account that uses it.
    blocked_items: Mutex<HashMap<String, String>>,
}

impl RecoveryPermits {
    pub(crate) fn new(limiter: ConcurrencyLimiter, calls: usize, time_limit: Duration) -> Self {
        Self {
            limiter,
            for_blocked: Semaphore::new((calls / 4).max(usize::from(calls > 1))),
            until: BootInstant::now().plus_ms(millis(time_limit)),
            blocked_items: Mutex::default(),
        }
    }

    /// Returns the item codes that the run should skip, because their circuit breakers would block
    /// the keys again.
    pub(crate) fn items_to_skip(&self) -> Vec<String> {
        let may_wait = match self.for_blocked.available_permits() {
            0 => Duration::ZERO,
            _ => MAX_PROBE_WAIT,
        };
        let blocked_items = self.lock();
        let held = blocked_items
            .iter()
            .filter(|(code, account)| self.blocked_for(account, code, CallKind::Send) > may_wait);
        held.map(|(code, _)| code.clone()).collect()
    }

    pub(super) fn is_before_deadline(&self) -> bool {
        !self.until.left().is_zero()
    }

    /// Completes when a key behind an open circuit breaker must give up its permit, and returns the
    /// time until the next probe. `needs` says whether the key needs only a lookup, or also a
    /// write.
    pub(crate) async fn wait_until_revoked(
        &self,
        (account, code): &AccountItem,
        needs: CallKind,
    ) -> Duration {
        let mut permit = None;
        loop {
            let blocked_for = self.blocked_for(account, code, needs);
            if !blocked_for.is_zero() {
                if permit.is_none() && blocked_for <= MAX_PROBE_WAIT {
                    permit = self.for_blocked.try_acquire().ok();
                }
                if permit.is_none() || !self.is_before_deadline() {
                    return blocked_for;
                }
            }
            sleep(POLL_INTERVAL).await;
        }
    }

    /// Records that a key is put back, so that the run can skip its item. Returns whether the
    /// item's circuit breaker blocks calls.
    pub(super) fn skip_item_if_blocked(&self, (account, code): &AccountItem) -> bool {
        let is_blocked = !self.blocked_for(account, code, CallKind::Send).is_zero();
        if is_blocked {
            self.lock().insert(code.clone(), account.clone());
        }
        is_blocked
    }

    fn blocked_for(&self, account: &str, code: &str, needs: CallKind) -> Duration {
        let blocked_for = |kind| self.limiter.item_blocked_for(Lane::new(account, code, kind));
        blocked_for(needs).max(blocked_for(CallKind::Lookup))
    }

    fn lock(&self) -> MutexGuard<'_, HashMap<String, String>> {
        self.blocked_items.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
