//! Puts an accepted request that has had no effect in the queue, and gives it its due time.
//! `scheduled/release_stale_leases/queue.rs` has the whole rule.

use entity::key::Operation;
use entity::lifecycle::{UnsentFacts, UnsentMark};

use super::accepted_policy::StopAction;
use super::attempt::Attempt;
use super::outcome::Outcome;
use super::store;
use crate::booking::adapter::Fault;

const MIN_PAUSE_MS: i64 = 2_000;
const MAX_PAUSE_MS: i64 = 60_000;

/// What keeps the release job from taking a key again and again, after its worker has put it back.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum PutBack {
    /// The run skips its item, whose circuit breaker is open.
    ItemIsSkipped,
    /// The worker keeps its permit for a moment.
    WorkerRests,
}

/// Returns the pause after a failure that no circuit breaker limits. The time of an outage counts as
/// failing, so without `left_ms` the pause could outlast the deadline.
fn pause_ms(failing_for_ms: i64, left_ms: i64) -> i64 {
    (failing_for_ms / 10).min(left_ms / 2).clamp(MIN_PAUSE_MS, MAX_PAUSE_MS)
}

impl Attempt<'_> {
    /// Ends an attempt that has sent nothing although its caller has a 202, and leaves the key to
    /// the release job. `None`: the usual rules apply.
    pub(super) async fn put_back_if_unsent(&mut self) -> Option<Outcome> {
        self.accepted.freeze_acceptance();
        if self.retry_context().stop_action() != StopAction::AsUsual {
            return Some(self.put_back().await);
        }
        if self.accepted.counts_as_failure() && self.record.operation == Operation::Create {
            let cause = self.accepted.last_fault().map(Fault::stored_words);
            self.retry_statement(|| {
                self.settler.keys().store_failure(&self.lease, cause.as_deref())
            })
            .await;
        }
        None
    }

    /// Marks the key as not sent, and ends the lease.
    async fn put_back(&mut self) -> Outcome {
        if self.accepted.is_known_unsent() {
            self.settler.accepted_state().looked_up.remember(&self.record.reference);
        }
        let facts = UnsentFacts { due_at_ms: Some(self.due_at_ms()), ..self.unsent_facts() };
        self.live_lease.stop_renewing();
        self.accepted.put_back = Some(match &self.accepted.permits {
            Some(permits) if permits.skip_item_if_blocked(&self.item()) => PutBack::ItemIsSkipped,
            Some(_) | None => PutBack::WorkerRests,
        });
        let marked = self.write_unsent_mark(UnsentMark::NotSent(facts)).await;
        store::outcome_if_stored(marked, Outcome::Pending)
    }

    /// Returns the time of the claim, unless the request's own call has failed in a way that no
    /// circuit breaker limits.
    fn due_at_ms(&self) -> i64 {
        // The request keeps its place if nothing has failed, or if an open breaker paces this failure.
        // No breaker paces a 401, not even one that an earlier outage has left open.
        let is_limited = |why: &Fault| why.is_outage() && self.is_behind_breaker();
        if self.accepted.last_fault().is_none_or(is_limited) {
            return self.record.created_at_ms;
        }
        let now_ms = self.now_ms();
        let failing_for_ms = self.accepted.failing_for_ms(now_ms);
        now_ms + pause_ms(failing_for_ms, self.time_to_deadline_ms().unwrap_or(i64::MAX))
    }

    /// Whether this is a probe that has done its work, so that it must not go on to book.
    pub(super) fn has_probed(&self) -> bool {
        self.accepted.is_unsent_probe() && self.ended_with_answered_lookup == Some(true)
    }

    /// Whether the attempt has shown that the booking system is up, if only by a 401 or a 429.
    pub(super) fn has_reached_system(&self) -> bool {
        match self.accepted.last_fault() {
            Some(why) => !why.is_outage() || why.is_429(),
            None => self.ended_with_answered_lookup.is_some(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::pause_ms;

    #[test]
    fn the_pause_is_a_tenth_of_the_failure_and_at_most_half_of_the_time_left() {
        for (failing_for_s, left_s, expected_s) in
            [(0, 900, 2), (50, 900, 5), (3600, 900, 60), (3600, 30, 15), (3600, 1, 2)]
        {
            assert_eq!(pause_ms(failing_for_s * 1000, left_s * 1000), expected_s * 1000);
        }
    }
}
