//! A call without a response is probably still running, for example behind a lock. If its late commit
//! could do harm, it gets four in-flight windows. That holds after a timeout, after a crash, and for a
//! parked key.

use entity::key::Operation;
use entity::lifecycle::LateCallDelay;

use super::attempt::Attempt;
use super::calls::FinishedWrite;
use super::settler::SettleSettings;
use crate::booking::adapter::AdapterProperties;
use crate::process::boot_clock::millis;

/// What the booking system does with a call that commits late.
#[derive(Debug, Clone, Copy)]
pub(super) struct LateCommits {
    /// A booking call only makes a hold.
    holds: bool,
    /// It applies a repeated change again, even if it deduplicates.
    repeats_changes: bool,
}

impl LateCommits {
    const ASSUME_THE_WORST: Self = Self { holds: false, repeats_changes: true };

    pub(super) const fn of(properties: &AdapterProperties) -> Self {
        Self { holds: properties.holds, repeats_changes: properties.repeats_changes }
    }

    /// Whether it would be a second booking, or a change after its refusal or after the next one.
    const fn does_harm(self, operation: Operation, deduplicates: bool) -> bool {
        match operation {
            Operation::Create => !deduplicates && !self.holds,
            Operation::Change => !deduplicates || self.repeats_changes,
            Operation::Cancel => false,
        }
    }

    fn delay(self, settings: &SettleSettings, delay_ms: i64) -> LateCallDelay {
        let from_age_ms = |operation| {
            if self.does_harm(operation, settings.capabilities.idempotent) {
                i64::MIN
            } else if self.does_harm(operation, false) {
                settings.timing.deduplicates_for_ms()
            } else {
                i64::MAX
            }
        };
        LateCallDelay {
            delay_ms,
            creation_from_age_ms: from_age_ms(Operation::Create),
            change_from_age_ms: from_age_ms(Operation::Change),
        }
    }

    /// Returns the delay after the end of a crashed worker's lease. The four windows count from the
    /// lease's last renewal, so that recovery takes no longer than after a timeout.
    pub(super) fn delay_after_crash(self, settings: &SettleSettings) -> LateCallDelay {
        let delay_ms = settings.timing.delay_after_timeout_ms() - millis(settings.lease);
        self.delay(settings, delay_ms.max(0))
    }
}

/// Returns the delay for an operator's commands. They may run without a booking system and without
/// the server's `LEASE`, so they assume the worst of both.
pub(crate) fn late_call_delay_for_operators(settings: &SettleSettings) -> LateCallDelay {
    LateCommits::ASSUME_THE_WORST.delay(settings, settings.timing.delay_after_timeout_ms())
}

impl Attempt<'_> {
    pub(super) async fn wait_longer_after_timeout(&mut self, write: &FinishedWrite) {
        let late_commits = LateCommits::of(&self.settler.raw_adapter().properties());
        if !late_commits.does_harm(self.record.operation, write.before.capabilities.idempotent) {
            return;
        }
        let delay_ms = self.timing().delay_after_timeout_ms();
        self.record_call_in_doubt(write.latest_start.map(|start| start.plus_ms(delay_ms)));
        // Commit the time before the next lookup, which may hang too. After a crash in it, a next
        // worker of 0.18.0 would wait for only one window.
        let keys = self.settler.keys();
        self.retry_statement(|| keys.store_call_time(&self.lease, self.last_sent_ms_ago())).await;
    }
}
