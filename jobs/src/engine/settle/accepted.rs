//! A 202 is a promise: the request is sent although its process stops or dies, or the booking
//! system is away for a while (`docs/reference/http-api.md#accepted-requests`).
//!
//! While nothing can have had an effect, the key is marked as not sent, so any worker may send it.
//! A worker commits "sending" at its turn. A request with a free turn is never marked. Once a send
//! may have had an effect, the mark stays away. The key then only says that its caller has a 202, so
//! that the release job sends it again where that is safe.
//!
//! `accepted_policy.rs` decides, and `unsent.rs` carries the decisions out.
//!
//! Three facts are kept apart: whether the caller has a 202 ([`Acceptance`]), whether the database may
//! hold the mark (`may_be_marked`), and whether the mark would be true ([`Effects`]).

use std::sync::{Arc, OnceLock};
use std::time::Duration;

use entity::lifecycle::{Keys, Lease, Mark, Origin, Transition};
use tokio::time::{Instant, timeout_at};
use tokio_util::sync::CancellationToken;

use super::accepted_policy::Effects;
use super::looked_up::LookedUp;
use super::slots::Slots;
use crate::booking::adapter::Fault;
use crate::process::boot_clock::BootInstant;

/// The release job takes a key again after this time, so it does not spin on one that cannot go.
pub(super) const LEAVE_FOR: Duration = Duration::from_secs(1);
/// While a promise runs, the pause between rechecks doubles only this often. A longer one would use
/// up `RETRY_ACCEPTED_FOR`.
const MOST_DOUBLINGS: i64 = 4;

/// Decides once whether the caller of a request gets a 202, or hears that nothing was done. The
/// request and its worker each have a clone.
#[doc(hidden)]
#[derive(Debug, Clone, Default)]
pub struct Acceptance(pub(super) Arc<OnceLock<bool>>);

impl Acceptance {
    /// Returns false if the worker is giving the key up, so that a 202 would be untrue.
    #[must_use]
    pub fn accept(&self) -> bool {
        *self.0.get_or_init(|| true)
    }

    /// False while it is still open.
    #[must_use]
    pub fn is_accepted(&self) -> bool {
        self.0.get() == Some(&true)
    }

    /// Returns whether the caller has a 202. If not, it never gets one.
    fn decide(&self) -> bool {
        *self.0.get_or_init(|| false)
    }
}

/// What a request or the release job hands to its worker.
#[doc(hidden)]
#[derive(Debug, Default)]
pub struct Promise {
    pub acceptance: Acceptance,
    /// The mark was written, whether or not that was acknowledged.
    may_be_marked: bool,
    slots: Option<Arc<Slots>>,
}

impl Promise {
    pub(crate) fn of_release_job(slots: Arc<Slots>) -> Self {
        Self { slots: Some(slots), ..Self::default() }
    }

    /// Marks a key that was claimed for the first time, and still waits for its turn. Returns false
    /// if the mark is not stored `until` then.
    pub async fn mark(&mut self, keys: &Keys, lease: &Lease, until: Instant) -> bool {
        self.may_be_marked = self.acceptance.accept();
        let mark = Mark::NotSent { has_failed: false, leave_for_ms: None };
        matches!(timeout_at(until, keys.mark(lease, 1, mark)).await, Ok(Ok(Transition::Applied)))
    }
}

/// What the workers of a process share about their promises.
#[derive(Debug, Default)]
pub(super) struct Promises {
    /// The process stops, and a send that began now might not end within the grace.
    pub(super) hand_over: CancellationToken,
    pub(super) looked_up: LookedUp,
}

/// What one attempt knows about the 202 of its key.
#[derive(Debug)]
pub(super) struct AcceptedRequest {
    pub(super) acceptance: Acceptance,
    /// The mark was written, whether or not that was acknowledged.
    pub(super) may_be_marked: bool,
    pub(super) effects: Effects,
    /// Counts the writes of the mark, so that a delayed one cannot undo a later one.
    pub(super) version: i64,
    /// The end of `RETRY_ACCEPTED_FOR`, which counts from the first failure.
    pub(super) give_up_at: Option<BootInstant>,
    /// The fault of the last call, if `RETRY_ACCEPTED_FOR` is over.
    pub(super) given_up_for: Option<Fault>,
    pub(super) last_fault: Option<Fault>,
    /// A lookup has found nothing, in this attempt or while the key had its mark.
    pub(super) is_looked_up: bool,
    /// The release job may send the request although no caller waits.
    pub(super) is_promised: bool,
    /// The worker checks a refusal. If it left its slot now, the request would be sent again.
    pub(super) keeps_slot: bool,
    /// The worker gave up its slot while its item had a short pause.
    pub(super) has_left_short_pause: bool,
    pub(super) slots: Option<Arc<Slots>>,
}

impl AcceptedRequest {
    pub(super) fn new(
        Promise { acceptance, may_be_marked, slots }: Promise,
        origin: Origin,
    ) -> Self {
        Self {
            effects: if origin == Origin::First { Effects::None } else { Effects::Any },
            version: may_be_marked.into(),
            acceptance,
            may_be_marked,
            give_up_at: None,
            given_up_for: None,
            last_fault: None,
            is_looked_up: false,
            is_promised: origin == Origin::First,
            keeps_slot: false,
            has_left_short_pause: false,
            slots,
        }
    }

    /// Returns whether the caller has a 202. If not, it never gets one.
    pub(super) fn decide_202(&self) -> bool {
        self.acceptance.decide()
    }

    pub(super) const fn has_failed(&self) -> bool {
        self.give_up_at.is_some()
    }

    /// A lookup has shown something under this reference.
    pub(super) const fn saw_effect(&mut self) {
        self.effects = Effects::Any;
    }

    /// The booking system has the request, and the database knows that.
    pub(super) const fn has_arrived(&mut self) {
        (self.effects, self.may_be_marked) = (Effects::Any, false);
    }

    /// The adapter has returned before its request.
    pub(super) const fn sent_nothing(&mut self) {
        self.effects = self.effects.without_last_send();
    }

    /// A booking system that has the request and still decides about it has not failed.
    pub(super) fn is_failing(&self) -> bool {
        self.acceptance.is_accepted() && self.last_fault != Some(Fault::Undecided)
    }

    /// The number of rechecks from which the pause until the next one follows.
    pub(super) fn doublings(&self, recheck_count: i64) -> i64 {
        let is_running =
            self.is_failing() && self.give_up_at.is_some_and(|at| !at.left().is_zero());
        if is_running { recheck_count.min(MOST_DOUBLINGS) } else { recheck_count }
    }
}
