//! A run of the release job has `RECOVERY_CALLS` slots. The keys of paused items may wait in only
//! a quarter of them, so that the keys of other items still get one.

use std::collections::HashMap;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use tokio::sync::Semaphore;
use tokio::time::sleep;

use crate::gate::{Gate, Kind, Lane};
use crate::process::boot_clock::{BootInstant, millis};

/// The release job does not begin to wait for a longer pause of one item.
pub(crate) const SHORT_PAUSE: Duration = Duration::from_secs(2);
const LOOK_EVERY: Duration = Duration::from_millis(250);

/// An account and an item code.
pub(crate) type Item = (String, String);

#[derive(Debug)]
pub(crate) struct Slots {
    gate: Gate,
    for_paused: Semaphore,
    /// When the run stops taking keys. No key may hold up the next run.
    until: BootInstant,
    /// The item codes whose keys had to leave, each with one of its accounts.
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

    /// The item codes whose keys would have to leave again if the run took them now.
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

    /// Returns when a key that waits for its turn has to give up its slot, with the rest of the
    /// pause. It `needs` only a lookup, or a send too.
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

    /// A key leaves. Returns whether its item is paused.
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
