//! How a worker waits for its slot in the concurrency limiter, and when it stops waiting.

use std::time::Duration;

use tokio::time::sleep;

use super::accepted_policy::StopAction;
use super::attempt::Attempt;
use super::policy::Trigger;
use super::recovery_permits::MAX_PROBE_WAIT;
use crate::limiter::{CallKind, Priority, QueuePlace, Slot};
use crate::process::boot_clock::{BootInstant, millis};

/// How often a worker in the limiter's queue checks whether it should leave.
const QUEUE_POLL_INTERVAL: Duration = Duration::from_secs(1);
/// A rate limit opens a circuit breaker briefly and often, and the queue in memory outlasts that.
const MAX_WAIT_FOR_RATE_LIMIT: Duration = Duration::from_secs(5);
const MAX_WAIT_FOR_LAST_LOOKUP: Duration = Duration::from_secs(2);

impl Attempt<'_> {
    /// Waits until `place` gets its slot. Returns `None` if the process shuts down, the release job
    /// needs the permit back, or an accepted request should wait no longer.
    pub(super) async fn wait_in_queue(
        &mut self,
        place: QueuePlace,
        kind: CallKind,
    ) -> Option<Slot> {
        let is_marked = self.accepted.may_be_marked();
        tokio::select! {
            biased;
            () = self.settler.accepted_state().stopping.cancelled(), if is_marked => None,
            slot = place.slot() => slot,
            blocked_for = self.permit_revoked(kind) => {
                self.accepted.left_before_probe = blocked_for <= MAX_PROBE_WAIT;
                None
            }
            () = self.must_leave_queue(kind) => None,
        }
    }

    async fn permit_revoked(&self, kind: CallKind) -> Duration {
        // For an unsent key, check the breaker for writes even before a lookup, because the lookup
        // only prepares the write.
        let needs = if self.accepted.may_be_marked() { CallKind::Send } else { kind };
        match &self.accepted.permits {
            Some(permits) if !self.accepted.keeps_permit => {
                permits.wait_until_revoked(&self.item(), needs).await
            }
            Some(_) | None => std::future::pending().await,
        }
    }

    /// Completes when an accepted request that has had no effect should stop waiting for its slot.
    async fn must_leave_queue(&self, kind: CallKind) {
        let began = BootInstant::now();
        loop {
            let leaves = match self.retry_context().stop_action() {
                StopAction::AsUsual => false,
                // It waits in the database instead. The workers of the release job stay, because
                // their calls are the breaker's probes.
                StopAction::PutBack => self.trigger == Trigger::Request && self.is_blocked(kind),
                // It waits only for its last lookup. If its mark cannot come from a backup, that
                // lookup is not worth a late event.
                StopAction::GiveUp => {
                    kind == CallKind::Send
                        || self.is_blocked(kind)
                        || (self.accepted.is_known_unsent()
                            && began.elapsed_ms() >= millis(MAX_WAIT_FOR_LAST_LOOKUP))
                }
            };
            if leaves {
                return;
            }
            sleep(QUEUE_POLL_INTERVAL).await;
        }
    }

    /// Whether a circuit breaker has blocked these calls for more than a moment.
    fn is_blocked(&self, kind: CallKind) -> bool {
        let limiter = self.settler.limiter();
        let lane = self.lane(kind);
        let patience = if limiter.is_in_outage(lane) {
            QUEUE_POLL_INTERVAL / 2
        } else {
            MAX_WAIT_FOR_RATE_LIMIT
        };
        limiter.breaker_open_for(lane) > Some(patience)
    }

    /// Queues for the next call. The booking call of an unsent key counts as a new request: it
    /// keeps its order of arrival, and its failure can open a circuit breaker. The release job has a
    /// lane of its own for these calls, so that its older keys do not starve the callers who wait.
    pub(super) fn enqueue(&self, kind: CallKind) -> QueuePlace {
        let limiter = self.settler.limiter();
        let lane = self.lane(kind);
        // The last lookup of a request that is certainly unsent must not delay those that can book.
        if kind == CallKind::Lookup && self.must_give_up() && self.accepted.is_known_unsent() {
            return limiter.enqueue(lane, Priority::Background);
        }
        if kind == CallKind::Lookup || !self.accepted.may_be_marked() {
            return limiter.enqueue(lane, Priority::Settling);
        }
        let lane = if self.trigger == Trigger::Request { lane } else { lane.for_backlog() };
        let mut place = limiter.enqueue_since(lane, Priority::New, self.arrived);
        place.keep_during_shutdown();
        place
    }

    pub(super) fn is_behind_breaker(&self) -> bool {
        let is_open = |kind| self.settler.limiter().breaker_open_for(self.lane(kind)).is_some();
        is_open(CallKind::Send) || is_open(CallKind::Lookup)
    }
}
