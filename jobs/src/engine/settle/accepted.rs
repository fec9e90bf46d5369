//! The state of an accepted request (202). The service sends it even if its process dies, or the
//! booking system is down for a while (`docs/reference/http-api.md#accepted-requests`).
//!
//! While no call can have had an effect, the key is marked as not sent, so any worker may send it.
//! The worker removes the mark once it has a slot, before it calls. A request that gets a slot
//! immediately is not marked. After a call that may have had an effect, the mark never returns, and
//! the release job repeats the call only where that is safe.
//!
//! `accepted_policy.rs` decides, and `unsent.rs` carries the decisions out.
//!
//! Three facts are kept apart: whether the caller has a 202 ([`AcceptanceDecision`]), whether the
//! database may hold the mark (`may_be_marked`), and whether the mark would be true
//! ([`PossibleEffects`]).

use std::sync::{Arc, OnceLock, Weak};
use std::time::Duration;

use entity::lifecycle::{Keys, Lease, LeaseOrigin, Transition, UnsentMark};
use tokio::time::{Instant, timeout_at};
use tokio_util::sync::CancellationToken;

use super::accepted_policy::PossibleEffects;
use super::looked_up::LookedUpKeys;
use super::recovery_permits::RecoveryPermits;
use crate::booking::adapter::Fault;
use crate::process::boot_clock::BootInstant;

/// The delay before the release job takes an unsent key again. It prevents a busy loop on a key
/// that cannot be sent yet.
pub(super) const RETAKE_DELAY: Duration = Duration::from_secs(1);
/// How often the pause between rechecks may double for an accepted request. Longer pauses would use
/// up `RETRY_ACCEPTED_FOR`. The pause grows to about 16 seconds.
const MAX_BACKOFF_DOUBLINGS: i64 = 4;

/// Resolves the race between a request that wants to respond with 202 and its worker that wants to
/// give up. Each has a clone, and the first to ask decides.
#[derive(Debug, Clone, Default)]
pub struct AcceptanceDecision(pub(super) Arc<OnceLock<bool>>);

impl AcceptanceDecision {
    /// Decides that the caller gets a 202. Returns false if the worker has already decided to give
    /// the key up.
    pub fn accept(&self) -> bool {
        *self.0.get_or_init(|| true)
    }

    /// Whether the caller gets a 202. Returns false while that is undecided.
    pub fn is_accepted(&self) -> bool {
        self.0.get() == Some(&true)
    }

    /// Returns whether the caller has a 202, and rules out a later one if not.
    fn freeze(&self) -> bool {
        *self.0.get_or_init(|| false)
    }
}

/// The state with which a request or the release job starts a worker.
#[derive(Debug, Default)]
pub struct AttemptSetup {
    pub acceptance: AcceptanceDecision,
    /// It is alive while the request's caller waits for the outcome.
    pub caller: Weak<()>,
    /// We have tried to write the mark *not sent*, so the database may hold it.
    may_be_marked: bool,
    permits: Option<Arc<RecoveryPermits>>,
}

impl AttemptSetup {
    pub(crate) fn of_release_job(permits: Arc<RecoveryPermits>) -> Self {
        Self { permits: Some(permits), ..Self::default() }
    }

    /// Accepts the request and marks its new key as not sent, while it waits for a slot. Returns
    /// false if the mark is not stored by `until`.
    pub async fn accept_and_mark_unsent(
        &mut self,
        keys: &Keys,
        lease: &Lease,
        until: Instant,
    ) -> bool {
        self.may_be_marked = self.acceptance.accept();
        let mark = UnsentMark::NotSent { has_failed: false, leave_for_ms: None };
        matches!(
            timeout_at(until, keys.write_unsent_mark(lease, 1, mark)).await,
            Ok(Ok(Transition::Applied))
        )
    }
}

/// The state for accepted requests that all workers of a process share.
#[derive(Debug, Default)]
pub(super) struct SharedAcceptedState {
    /// Fires during shutdown, once a new call might outlast the grace period. Workers then leave
    /// their unsent keys to other processes.
    pub(super) hand_over: CancellationToken,
    pub(super) looked_up: LookedUpKeys,
}

/// What one attempt knows about the 202 of its key.
#[derive(Debug)]
pub(super) struct AcceptedRequest {
    pub(super) acceptance: AcceptanceDecision,
    caller: Weak<()>,
    /// We have tried to write the mark *not sent*, so the database may hold it.
    pub(super) may_be_marked: bool,
    pub(super) effects: PossibleEffects,
    /// Counts the writes of the mark *not sent*, so that a delayed one cannot undo a later one.
    pub(super) version: i64,
    /// The end of `RETRY_ACCEPTED_FOR`, which counts from the first failure.
    pub(super) give_up_at: Option<BootInstant>,
    /// The fault of the last call, if `RETRY_ACCEPTED_FOR` is over.
    pub(super) given_up_for: Option<Fault>,
    pub(super) last_fault: Option<Fault>,
    /// A lookup has found no booking, in this attempt or since the key was marked as not sent.
    pub(super) is_looked_up: bool,
    /// The release job may send the request although no caller waits.
    pub(super) may_send_unattended: bool,
    /// The worker is verifying a refusal, and must keep its recovery permit. If it stopped now, the
    /// next worker would repeat the call.
    pub(super) keeps_permit: bool,
    /// The worker gave up its recovery permit although its item's circuit breaker will soon allow a
    /// probe.
    pub(super) left_before_probe: bool,
    pub(super) permits: Option<Arc<RecoveryPermits>>,
}

impl AcceptedRequest {
    pub(super) fn new(
        AttemptSetup { acceptance, caller, may_be_marked, permits }: AttemptSetup,
        origin: LeaseOrigin,
    ) -> Self {
        Self {
            effects: if origin == LeaseOrigin::First {
                PossibleEffects::None
            } else {
                PossibleEffects::Any
            },
            version: may_be_marked.into(),
            acceptance,
            caller,
            may_be_marked,
            give_up_at: None,
            given_up_for: None,
            last_fault: None,
            is_looked_up: false,
            may_send_unattended: origin == LeaseOrigin::First,
            keeps_permit: false,
            left_before_probe: false,
            permits,
        }
    }

    /// Returns whether the caller has a 202, and rules out a later one if not.
    pub(super) fn freeze_acceptance(&self) -> bool {
        self.acceptance.freeze()
    }

    /// Whether the caller still waits for the outcome. If so, it gets no 202 any more.
    pub(super) fn caller_gets_outcome(&self) -> bool {
        self.caller.strong_count() > 0 && !self.freeze_acceptance()
    }

    pub(super) const fn has_failed(&self) -> bool {
        self.give_up_at.is_some()
    }

    /// Records that a lookup found a trace of this request, so the key must never be marked as not
    /// sent.
    pub(super) const fn record_effect(&mut self) {
        self.effects = PossibleEffects::Any;
    }

    /// Records that the request waits for approval. The statement that stored this has removed the
    /// mark *not sent*.
    pub(super) const fn record_pending_approval(&mut self) {
        self.effects = PossibleEffects::Any;
        self.may_be_marked = false;
    }

    /// Records that the last call certainly had no effect.
    pub(super) const fn record_no_effect(&mut self) {
        self.effects = self.effects.without_last_send();
    }

    /// Whether an attempt without an outcome counts towards `RETRY_ACCEPTED_FOR`. It does not while
    /// the booking system is still deciding.
    pub(super) fn counts_toward_give_up(&self) -> bool {
        self.acceptance.is_accepted() && !self.last_fault.as_ref().is_some_and(Fault::is_undecided)
    }

    /// Returns how often to double the pause before the next recheck. The number is capped while
    /// `RETRY_ACCEPTED_FOR` runs.
    pub(super) fn backoff_doublings(&self, recheck_count: i64) -> i64 {
        let is_running =
            self.counts_toward_give_up() && self.give_up_at.is_some_and(|at| !at.left().is_zero());
        if is_running { recheck_count.min(MAX_BACKOFF_DOUBLINGS) } else { recheck_count }
    }
}
