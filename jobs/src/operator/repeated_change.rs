//! Leads an operator to a change that always fails, and to the moment at which it can be released.
//!
//! The release job repeats a change or a cancellation until it has an outcome. Giving up could lose
//! a change that took effect, so only a person ends that. Until then, the reservation is busy.

use entity::database::StoreError;
use entity::key::{KeyState, Operation, Record, State};

use super::{Cause, CauseCode, Operator};
use crate::engine::settle::late_calls::LateCommits;
use crate::engine::settle::policy::{KeySituation, repetition_pause_ms};

/// A pause helps only if it leaves a person this long to check the booking system and release.
const TIME_TO_ACT_MS: i64 = 30_000;

/// When the wait of a repeated request ends before its next repetition.
#[derive(Debug, PartialEq, Eq)]
enum ChanceToRelease {
    InThisPause,
    /// Jitter and the job's schedule lengthen the pauses, so this time is rather too early. An
    /// operator who comes too early is told to wait again, and misses nothing.
    InLaterPause {
        in_ms: i64,
    },
    OnlyWithoutJob,
}

impl ChanceToRelease {
    fn of(wait_ms: i64, wait_left_ms: i64, repeats_in_ms: i64, recheck_count: i64) -> Self {
        if wait_left_ms + TIME_TO_ACT_MS <= repeats_in_ms {
            return Self::InThisPause;
        }
        let is_too_short = |pause_ms: &i64| *pause_ms < wait_ms + TIME_TO_ACT_MS;
        if is_too_short(&repetition_pause_ms(i64::MAX)) {
            return Self::OnlyWithoutJob;
        }
        let short_pauses_ms: i64 =
            (recheck_count..).map(repetition_pause_ms).take_while(is_too_short).sum();
        Self::InLaterPause { in_ms: repeats_in_ms + short_pauses_ms + wait_ms }
    }
}

impl Cause {
    /// Adds that the change with this `reference` blocks the cancellation, and how to settle it.
    pub(super) fn blocked_by_change(self, reference: &str) -> Self {
        let text = format!(
            "{self}; the change {reference} blocks every cancellation until it is settled; if it \
             always fails, `keys show {reference}` says how to settle it"
        );
        Self { value: Some(reference.into()), text, ..self }
            .with_subcode(CauseCode::BlockedByChange)
    }
}

impl Operator {
    /// Adds the change to the cause of a busy reservation, if that change has an unknown outcome.
    pub(super) async fn name_blocking_change(
        &self,
        busy: Cause,
        reservation_id: &str,
    ) -> Result<Cause, StoreError> {
        let Some(key) = self.keys.find_unsettled_change(reservation_id).await? else {
            return Ok(busy);
        };
        // A cancellation withdraws a change that waits for approval.
        let blocks = (key.operation, key.key_state())
            == (Operation::Change, KeyState::OutcomeUnknown)
            && !self.keys.awaits_approval(&key).await?;
        Ok(if blocks { busy.blocked_by_change(&key.reference) } else { busy })
    }

    /// Returns the wait that each failed repetition of this key starts.
    fn wait_after_repetition_ms(&self, key: &Record) -> i64 {
        let timing = &self.settings.timing;
        let system = self.booking.as_ref().map(|system| LateCommits::of(&system.properties()));
        let system = system.unwrap_or(LateCommits::WITHOUT_ADAPTER);
        let situation = KeySituation::of(key, 0, self.settings.capabilities, timing);
        let call = system.last_call_of(key.operation);
        timing.in_flight_window_ms() + system.delay_ms(call, situation.capabilities, timing)
    }

    /// Replaces the advice to come back when the wait ends, if the release job repeats this key and
    /// so restarts the wait. Returns `None` otherwise.
    pub(super) async fn advise_on_repetition(
        &self,
        key: &Record,
        wait_left_s: i64,
    ) -> Result<Option<Cause>, StoreError> {
        let what = match key.operation {
            Operation::Create => return Ok(None),
            Operation::Change => "change",
            Operation::Cancel => "cancellation",
        };
        let State::OutcomeUnknown { next_check_at_ms: Some(repeats_at_ms) } = key.state else {
            return Ok(None);
        };
        if self.keys.awaits_approval(key).await? {
            return Ok(None);
        }
        let wait_ms = self.wait_after_repetition_ms(key);
        let repeats_in_ms = (repeats_at_ms - key.now_ms).max(0);
        let chance =
            ChanceToRelease::of(wait_ms, wait_left_s * 1000, repeats_in_ms, key.recheck_count);
        let (subcode, wait_s, advice) = match chance {
            ChanceToRelease::InThisPause => (
                CauseCode::RepeatedReleaseSoon,
                wait_left_s,
                format!(
                    "a release can succeed in {wait_left_s} s, until the next repetition in {} s; \
                     wait that long, check the booking system again, and then release the key",
                    repeats_in_ms / 1000
                ),
            ),
            ChanceToRelease::InLaterPause { in_ms } => (
                CauseCode::RepeatedReleaseLater,
                in_ms / 1000,
                format!(
                    "its pauses grow, so a release can succeed in about {} s; wait that long, check \
                     the booking system again, and then release the key",
                    in_ms / 1000
                ),
            ),
            ChanceToRelease::OnlyWithoutJob => (
                CauseCode::RepeatedStopJob,
                wait_ms / 1000,
                format!(
                    "no pause of the job is long enough for a release, so first stop the release \
                     job everywhere (SCHEDULER=off for `api`, and no `jobs` or cron); wait {} s, \
                     check the booking system again, release the key, and start the job again",
                    wait_ms / 1000
                ),
            ),
        };
        let text = format!(
            "the release job repeats this {what}, and each call may still reach the booking system \
             for {} s; {advice}",
            wait_ms / 1000
        );
        let cause = Cause::with_value(CauseCode::MayStillArrive, &wait_s, text);
        Ok(Some(cause.with_subcode(subcode)))
    }
}

#[cfg(test)]
mod tests {
    use super::ChanceToRelease::{InLaterPause, InThisPause, OnlyWithoutJob};
    use super::*;

    const SHORT_WAIT_MS: i64 = 70_000;

    #[test]
    fn a_release_needs_a_pause_that_leaves_time_to_act() {
        let chance = |repeats_in_ms, recheck_count| {
            ChanceToRelease::of(SHORT_WAIT_MS, 60_000, repeats_in_ms, recheck_count)
        };
        assert_eq!(chance(90_000, 8), InThisPause);
        assert_eq!(chance(89_000, 8), InLaterPause { in_ms: 89_000 + 70_000 });
        assert_eq!(chance(6000, 5), InLaterPause { in_ms: 6000 + 32_000 + 64_000 + 70_000 });
    }

    #[test]
    fn only_a_wait_that_outlasts_every_pause_needs_a_stopped_job() {
        assert_eq!(ChanceToRelease::of(280_000, 280_000, 0, 30), InLaterPause { in_ms: 280_000 });
        assert_eq!(ChanceToRelease::of(331_000, 331_000, 360_000, 30), OnlyWithoutJob);
    }
}
