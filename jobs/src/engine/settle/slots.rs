//! A run of the release job works on `RECOVERY_CALLS` keys concurrently, and each holds one
//! *recovery permit*. Keys behind an open circuit breaker may hold only a quarter of the permits,
//! so that they cannot block other items.

use std::collections::HashMap;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use tokio::sync::Semaphore;
use tokio::time::sleep;

use crate::gate::{Gate, Kind, Lane};
use crate::process::boot_clock::{BootInstant, millis};

/// The release job waits for an item's circuit breaker only if its next probe is due within this
/// time.
pub(crate) const SHORT_PAUSE: Duration = Duration::from_secs(2);
const LOOK_EVERY: Duration = Duration::from_millis(250);

/// An account and an item code.
pub(crate) type Item = (String, String);

#[derive(Debug)]
pub(crate) struct Slots {
    gate: Gate,
    for_paused: Semaphore,
    /// When the run stops taking keys. Blocked keys stop waiting then, so that they do not delay
    /// the next run.
    until: BootInstant,
    /// The item codes whose keys were put back because of an open circuit breaker, each with one
    /// account that uses it.
    paused: Mutex<HashMap<String, String>>,
}

impl Slots {
    pub(crate) fn new(gate: Gate, calls: usize, time_limit: Duration) -> Self {
        Self {
            gate,
            for_paused: Semaphore::new((calls / 4).max(usize::from(calls > 1))),
            until: BootInstant::now().plus_ms(millis(time_limit)),
            paused: Mutex::default(),
        }
    }

    /// Returns the item codes that the run should skip, because their circuit breakers would block
    /// the keys again.
    pub(crate) fn items_to_pass_over(&self) -> Vec<String> {
        let may_wait = match self.for_paused.available_permits() {
            0 => Duration::ZERO,
            _ => SHORT_PAUSE,
        };
        let paused = self.lock();
        let held = paused
            .iter()
            .filter(|(code, account)| self.held_for(account, code, Kind::Send) > may_wait);
        held.map(|(code, _)| code.clone()).collect()
    }

    pub(super) fn has_time(&self) -> bool {
        !self.until.left().is_zero()
    }

    /// Completes when a key behind an open circuit breaker must give up its permit, and returns the
    /// time until the next probe. `needs` says whether the key needs only a lookup, or also a
    /// write.
    pub(crate) async fn must_leave(&self, (account, code): &Item, needs: Kind) -> Duration {
        let mut permit = None;
        loop {
            let held_for = self.held_for(account, code, needs);
            if !held_for.is_zero() {
                if permit.is_none() && held_for <= SHORT_PAUSE {
                    permit = self.for_paused.try_acquire().ok();
                }
                if permit.is_none() || !self.has_time() {
                    return held_for;
                }
            }
            sleep(LOOK_EVERY).await;
        }
    }

    /// Records that a key is put back, so that the run can skip its item. Returns whether the
    /// item's circuit breaker blocks calls.
    pub(super) fn leaves(&self, (account, code): &Item) -> bool {
        let is_paused = !self.held_for(account, code, Kind::Send).is_zero();
        if is_paused {
            self.lock().insert(code.clone(), account.clone());
        }
        is_paused
    }

    fn held_for(&self, account: &str, code: &str, needs: Kind) -> Duration {
        let held_for = |kind| self.gate.item_held_for(Lane::new(account, code, kind));
        held_for(needs).max(held_for(Kind::Lookup))
    }

    fn lock(&self) -> MutexGuard<'_, HashMap<String, String>> {
        self.paused.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
