//! The one deadline of an accepted request (`docs/reference/http-api.md#the-deadline`). All times are
//! by the database's clock.

use std::time::Duration;

use entity::key::{Acceptance, Operation, Record};
use entity::lifecycle::OwnLimit;
use entity::tables::broken_promise;

use super::accepted_policy::StopAction;
use super::attempt::Attempt;
use super::counts;
use super::policy::Trigger;
use crate::engine::representation;
use crate::process::boot_clock::millis;

/// How often the pause between rechecks may double for an accepted request. The pause grows to about
/// 16 seconds, so the request goes out soon after an outage, and ends soon after its deadline.
const MAX_BACKOFF_DOUBLINGS: i64 = 4;

/// Returns what the request of this key says about its deadline.
pub(super) fn own_limit(record: &Record, retry_for: Option<Duration>) -> OwnLimit {
    // A change stores all values of its reservation, but only an end that it asks for limits it.
    let has_end = match record.operation {
        Operation::Create => true,
        Operation::Change => serde_json::from_slice::<serde_json::Value>(&record.request)
            .is_ok_and(|change| change["ends_at"].is_string()),
        Operation::Cancel => false,
    };
    let booking = has_end.then(|| representation::stored_details(record).ok()).flatten();
    OwnLimit {
        retry_for_ms: retry_for.map(millis),
        ends_at_ms: booking.and_then(|it| it.ends_at).map(|at| at.micros().div_euclid(1000)),
    }
}

/// Returns the deadline. `RETRY_ACCEPTED_FOR` is not stored, so a restart with a longer setting
/// rescues the waiting requests.
pub fn deadline_ms(record: &Record, first_202: Acceptance, retry_accepted_for: Duration) -> i64 {
    // Read the end again, because an earlier release may have stored the 202 without it.
    let ends_at_ms = own_limit(record, None).ends_at_ms.filter(|at_ms| *at_ms > first_202.at_ms);
    let limits = [first_202.retry_until_ms, ends_at_ms].into_iter().flatten();
    limits.fold(first_202.at_ms.saturating_add(millis(retry_accepted_for)), i64::min)
}

impl Attempt<'_> {
    /// Returns the time until the deadline, or `None` while no 202 is stored.
    pub(super) fn time_to_deadline_ms(&self) -> Option<i64> {
        let first_202 = self.accepted.acceptance.stored()?;
        let settings = self.settings();
        let mut deadline_ms = deadline_ms(&self.record, first_202, settings.retry_accepted_for);
        // A caller who asks when no time is left is served like one without a 202, until a call fails.
        let asked_at_ms = self.record.now_ms.max(first_202.at_ms);
        let has_asked = self.trigger == Trigger::Request && deadline_ms <= asked_at_ms;
        if has_asked && self.accepted.last_fault().is_none() {
            let own_limit = self.accepted.acceptance.retry_for().unwrap_or(Duration::MAX);
            deadline_ms = asked_at_ms + millis(own_limit.min(settings.answer_within));
        }
        // The attempt's clock lacks the time that storing the 202 has taken.
        Some(deadline_ms - self.now_ms().max(self.accepted.acceptance.now_ms()?))
    }

    pub(super) fn is_overdue(&self) -> bool {
        self.time_to_deadline_ms().is_some_and(|left_ms| left_ms <= 0)
    }

    /// Whether the deadline has passed for an accepted request that has had no effect.
    pub(super) fn must_give_up(&self) -> bool {
        self.retry_context().stop_action() == StopAction::GiveUp
    }

    /// Returns how often to double the pause before the next recheck. For an accepted request, the
    /// number is capped until a call from before its deadline can be settled.
    pub(super) fn backoff_doublings(&self) -> i64 {
        let timing = self.timing();
        let settled_after_ms = timing.in_flight_window_ms() * 2 + timing.late_call_delay_ms();
        let is_capped = self.accepted.counts_as_failure()
            && self.time_to_deadline_ms().is_some_and(|left_ms| left_ms > -settled_after_ms);
        self.record.recheck_count.min(if is_capped { MAX_BACKOFF_DOUBLINGS } else { i64::MAX })
    }

    /// Logs and counts an accepted request that this worker has just given up. The table
    /// `broken_promise` says whether that happened. The result of the statement does not: a retry
    /// after a lost acknowledgement changes no row, and so looks like a lost lease.
    pub(super) async fn report_if_given_up(&self) {
        let is_open = || broken_promise::is_unresolved_for(self.settler.keys().db(), &self.record);
        if self.accepted.freeze_acceptance() && self.retry_statement(is_open).await == Some(true) {
            let details = representation::stored_details(&self.record).ok();
            self.settler.metrics().count_given_up();
            self.settler.counts().add(counts::GIVEN_UP_REQUESTS);
            tracing::warn!(
                target: "jobs::engine::settle::promise",
                account = %self.record.account,
                operation = self.record.operation.as_str(),
                reference = %self.record.reference,
                client_reference = details.and_then(|details| details.client_reference),
                "gave up a request that got a 202; read `reservation-ctl attention list` before \
                 its caller sends it again, because a retry may have booked"
            );
        }
    }
}
