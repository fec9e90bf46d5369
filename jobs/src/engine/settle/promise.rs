//! A 202 is a promise: the request is sent although its process stops or dies, or the booking
//! system is away for a while (contract, section 3, "A 202 is a promise").
//!
//! While nothing can have had an effect, the key is marked as not sent, so any worker may send it.
//! A worker commits "sending" at its turn. A request with a free turn is never marked, and pays
//! nothing for this.
//!
//! `promise_policy.rs` decides, and this file carries the decisions out.
//!
//! Three facts are kept apart: whether the caller has a 202 ([`Acceptance`]), whether the database may
//! hold the mark (`may_be_marked`), and whether the mark would be true ([`Effects`]).

use std::sync::{Arc, OnceLock};
use std::time::Duration;

use entity::lifecycle::{Keys, Lease, Mark, Origin, Transition};
use tokio::time::{Instant, sleep, timeout_at};
use tokio_util::sync::CancellationToken;

use super::attempt::Attempt;
use super::policy::{self, Trigger};
use super::promise_policy::{AfterNoEffect, Effects, Facts, Stop};
use super::{Outcome, store};
use crate::booking::adapter::Fault;
use crate::gate::{Kind, Priority, Ticket, Turn};
use crate::process::boot_clock::{BootInstant, millis};

/// The release job takes a key again after this time, so it does not spin on one that cannot go.
const LEAVE_FOR: Duration = Duration::from_secs(1);
/// The release job does not wait out a longer pause of one item, because keys of other items need
/// its place.
pub(crate) const SHORT_PAUSE: Duration = Duration::from_secs(2);

/// Decides once whether the caller of a request gets a 202, or hears that nothing was done. The
/// request and its worker each have a clone.
#[doc(hidden)]
#[derive(Debug, Clone, Default)]
pub struct Acceptance(Arc<OnceLock<bool>>);

impl Acceptance {
    /// Returns false if the worker is giving the key up, so that a 202 would be untrue.
    #[must_use]
    pub fn accept(&self) -> bool {
        *self.0.get_or_init(|| true)
    }

    /// Returns whether the caller has a 202. If not, it never gets one.
    fn decide(&self) -> bool {
        *self.0.get_or_init(|| false)
    }
}

/// What a request hands to its worker.
#[doc(hidden)]
#[derive(Debug, Default)]
pub struct Promise {
    pub acceptance: Acceptance,
    /// The mark was written, whether or not that was acknowledged.
    may_be_marked: bool,
}

impl Promise {
    /// Marks a key that was claimed for the first time, and still waits for its turn. Returns false
    /// if the mark is not stored `until` then.
    pub async fn mark(&mut self, keys: &Keys, lease: &Lease, until: Instant) -> bool {
        self.may_be_marked = self.acceptance.accept();
        let mark = Mark::NotSent { has_failed: false, leave_for_ms: None };
        matches!(timeout_at(until, keys.mark(lease, 1, mark)).await, Ok(Ok(Transition::Applied)))
    }
}

/// What the workers of a process share about their promises.
#[derive(Debug)]
pub(super) struct Promises {
    /// `RETRY_ACCEPTED_FOR`.
    pub(super) retry_for: Duration,
    /// The process stops, and a send that began now might not end within the grace.
    pub(super) hand_over: CancellationToken,
}

/// The promise of one attempt.
#[derive(Debug)]
pub(super) struct PromiseState {
    acceptance: Acceptance,
    /// As in [`Promise`].
    may_be_marked: bool,
    effects: Effects,
    /// Of the last write of the mark.
    version: i64,
    /// `RETRY_ACCEPTED_FOR` after the first failure.
    give_up_at: Option<BootInstant>,
    /// The last call failed, and `RETRY_ACCEPTED_FOR` is over.
    given_up_for: Option<Fault>,
}

impl PromiseState {
    pub(super) fn new(Promise { acceptance, may_be_marked }: Promise, origin: Origin) -> Self {
        Self {
            effects: if origin == Origin::First { Effects::None } else { Effects::Any },
            version: may_be_marked.into(),
            acceptance,
            may_be_marked,
            give_up_at: None,
            given_up_for: None,
        }
    }

    /// A lookup has shown something under this reference.
    pub(super) const fn saw_effect(&mut self) {
        self.effects = Effects::Any;
    }
}

impl Attempt<'_> {
    /// Takes the promise of an earlier attempt over, if its key has the mark. Returns false if the
    /// mark cannot be read: then this worker must not send, because it would leave the mark behind.
    pub(super) async fn inherit_promise(&mut self) -> bool {
        if self.origin != Origin::TakeOver || self.record.maybe_sent_until_ms.is_some() {
            return true;
        }
        let Some(mark) = self.repeat(|| self.settler.keys().unsent(&self.lease)).await else {
            return false;
        };
        if let Some(mark) = mark {
            let unsent = &mut self.promise;
            (unsent.effects, unsent.may_be_marked) = (Effects::None, true);
            let _is_made = unsent.acceptance.accept();
            let retry_for_ms = millis(self.settler.promises().retry_for);
            unsent.give_up_at =
                mark.first_failure_ms_ago.map(|ago| BootInstant::now().plus_ms(retry_for_ms - ago));
            let age_ms = (self.record.now_ms - self.record.created_at_ms).unsigned_abs();
            let claimed = self.arrived.checked_sub(Duration::from_millis(age_ms));
            self.arrived = claimed.unwrap_or(self.arrived);
            if self.trigger != Trigger::Request {
                self.trigger = Trigger::Recovery { rebook: true };
            }
        }
        true
    }

    /// Waits for the turn of the ticket. `None`: the process stops, or the promise is given up.
    pub(super) async fn turn_of(&mut self, ticket: Ticket) -> Option<Turn> {
        if !self.promise.may_be_marked {
            return ticket.turn().await;
        }
        tokio::select! {
            biased;
            () = self.settler.promises().hand_over.cancelled() => None,
            turn = ticket.turn() => turn,
            given_up_for = self.pause_lasts_too_long() => {
                self.promise.given_up_for = given_up_for;
                None
            }
        }
    }

    /// Returns when a pause of the gate ends the wait, with a fault if it also ends the promise.
    /// Only probes go out during a pause, so most requests never fail by themselves.
    async fn pause_lasts_too_long(&self) -> Option<Fault> {
        let (gate, lane) = (self.settler.gate(), self.lane(Kind::Send));
        loop {
            if self.trigger != Trigger::Request && gate.item_held_for(lane) > SHORT_PAUSE {
                return None;
            }
            sleep(Duration::from_secs(1)).await;
            let paused_ms =
                gate.paused_for(lane).map(|time| millis(time).min(self.started.elapsed_ms()));
            let is_over = paused_ms >= Some(millis(self.settler.promises().retry_for));
            if is_over && self.origin == Origin::First {
                return Some(Fault::NoTurn { retry_after_s: gate.retry_after_s() });
            }
        }
    }

    /// Lines up for the next call. The first send of a marked key is a new request, whoever sends
    /// it: it keeps its order of arrival, and its failure counts towards a pause.
    pub(super) fn line_up(&self, kind: Kind) -> Ticket {
        let (gate, lane) = (self.settler.gate(), self.lane(kind));
        if kind == Kind::Lookup || !self.promise.may_be_marked {
            return gate.line_up(lane, Priority::Settling);
        }
        let mut ticket = gate.line_up_since(lane, Priority::New, self.arrived);
        ticket.keep_through_stop();
        ticket
    }

    /// Commits "sending" if the key may be marked. Returns false if nothing may be sent: the key is
    /// lost or cancelled, its order is closed, or the database does not answer.
    pub(super) async fn remove_mark(&mut self) -> bool {
        if self.promise.may_be_marked {
            if self.write_mark(Mark::Sending).await != Some(Transition::Applied) {
                return false;
            }
            self.promise.may_be_marked = false;
        }
        true
    }

    /// The send follows at once.
    pub(super) const fn send_begins(&mut self) {
        self.promise.effects = self.promise.effects.with_send();
    }

    /// A call of this attempt has failed without an effect.
    pub(super) fn call_failed(&mut self, why: &Fault) {
        let end = BootInstant::now().plus_ms(millis(self.settler.promises().retry_for));
        let end = *self.promise.give_up_at.get_or_insert(end);
        self.promise.given_up_for = end.left().is_zero().then(|| why.clone());
    }

    /// Acts on a send without an effect, when no earlier one may have had any. Returns the outcome
    /// of the attempt, or `None` if it has lined up again.
    pub(super) async fn after_no_effect(&mut self, why: Fault) -> Option<Outcome> {
        self.call_failed(&why);
        self.promise.effects = self.promise.effects.without_last_send();
        match self.facts().after_no_effect(why.class()) {
            AfterNoEffect::Unclaim => return Some(self.unclaim(why).await),
            AfterNoEffect::Stop => return Some(self.stop().await),
            AfterNoEffect::MarkAndLineUp => {
                self.promise.may_be_marked = true;
                let mark = Mark::NotSent { has_failed: true, leave_for_ms: None };
                let marked = self.write_mark(mark).await;
                if marked != Some(Transition::Applied) {
                    return Some(store::ended(marked, Outcome::Pending));
                }
            }
            AfterNoEffect::LineUp => {}
        }
        // The gate does not hold the queue back for every kind of failure.
        let pause = sleep(Duration::from_millis(policy::pause_ms(1, self.pauses)));
        self.pauses += 1;
        self.settler.promises().hand_over.run_until_cancelled(pause).await;
        self.ticket = Some(self.line_up(Kind::Send));
        None
    }

    /// Ends an attempt that has sent nothing although its caller has a 202, and leaves the key to
    /// the release job. `None`: the usual rules apply.
    pub(super) async fn stop_unsent(&mut self) -> Option<Outcome> {
        match self.facts().stop() {
            Stop::AsUsual => None,
            Stop::Unclaim => {
                let why = self.promise.given_up_for.take()?;
                Some(self.unclaim(why).await)
            }
            Stop::HandOver => Some(self.hand_over().await),
        }
    }

    /// From now on, a caller without a 202 gets none.
    fn facts(&self) -> Facts {
        Facts {
            origin: self.origin,
            trigger: self.trigger,
            effects: self.promise.effects,
            has_202: self.promise.acceptance.decide(),
            is_overdue: self.promise.given_up_for.is_some(),
        }
    }

    async fn hand_over(&mut self) -> Outcome {
        self.live_lease.close();
        let has_failed = self.promise.give_up_at.is_some();
        let leave_for = self.settler.gate().item_held_for(self.lane(Kind::Send)).max(LEAVE_FOR);
        let mark = Mark::NotSent { has_failed, leave_for_ms: Some(millis(leave_for)) };
        store::ended(self.write_mark(mark).await, Outcome::Pending)
    }

    async fn write_mark(&mut self, mark: Mark) -> Option<Transition> {
        self.promise.version += 1;
        self.repeat(|| self.settler.keys().mark(&self.lease, self.promise.version, mark)).await
    }
}
