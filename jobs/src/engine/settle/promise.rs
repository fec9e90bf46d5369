//! A 202 is a promise: the request is sent although its process stops or dies, or the booking
//! system is away for a while (`docs/reference/http-api.md#accepted-requests`).
//!
//! While nothing can have had an effect, the key is marked as not sent, so any worker may send it.
//! A worker commits "sending" at its turn. A request with a free turn is never marked. Once a send
//! may have had an effect, the mark stays away. The key then only says that its caller has a 202, so
//! that the release job sends it again where that is safe.
//!
//! `promise_policy.rs` decides, and this file carries the decisions out.
//!
//! Three facts are kept apart: whether the caller has a 202 ([`Acceptance`]), whether the database may
//! hold the mark (`may_be_marked`), and whether the mark would be true ([`Effects`]).

use std::sync::{Arc, OnceLock};
use std::time::Duration;

use entity::key::Operation;
use entity::lifecycle::{Keys, Lease, Mark, Origin, Transition};
use entity::tables::broken_promise;
use tokio::time::{Instant, sleep, timeout_at};
use tokio_util::sync::CancellationToken;

use super::attempt::Attempt;
use super::looked_up::LookedUp;
use super::policy::{self, Trigger};
use super::promise_policy::{AfterNoEffect, Demand, Effects, Facts, Stop, pause_after};
use super::slots::{SHORT_PAUSE, Slots};
use super::{Outcome, counts, store};
use crate::booking::adapter::Fault;
use crate::engine::representation;
use crate::gate::{Kind, Place, Priority, Turn};
use crate::process::boot_clock::{BootInstant, millis};

/// The release job takes a key again after this time, so it does not spin on one that cannot go.
pub(super) const LEAVE_FOR: Duration = Duration::from_secs(1);
/// The job passes over the keys of a paused item, so they may be due sooner.
const LEAVE_PAUSED_FOR: Duration = Duration::from_millis(250);
/// While a promise runs, the pause between rechecks doubles only this often. A longer one would use
/// up `RETRY_ACCEPTED_FOR`.
const MOST_DOUBLINGS: i64 = 4;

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
#[derive(Debug)]
pub(super) struct Promises {
    /// `RETRY_ACCEPTED_FOR`.
    pub(super) retry_for: Duration,
    /// The process stops, and a send that began now might not end within the grace.
    pub(super) hand_over: CancellationToken,
    looked_up: LookedUp,
}

impl Promises {
    pub(super) fn new(retry_for: Duration) -> Self {
        Self { retry_for, hand_over: CancellationToken::new(), looked_up: LookedUp::default() }
    }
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
    last_fault: Option<Fault>,
    /// A lookup has found nothing, in this attempt or while the key had its mark.
    pub(super) is_looked_up: bool,
    /// As in [`Demand`].
    trigger: Trigger,
    is_promised: bool,
    /// The worker checks a refusal. If it left its slot now, the request would be sent again.
    pub(super) keeps_slot: bool,
    /// The worker gave up its slot while its item had a short pause.
    pub(super) has_left_short_pause: bool,
    slots: Option<Arc<Slots>>,
}

impl PromiseState {
    pub(super) fn new(
        Promise { acceptance, may_be_marked, slots }: Promise,
        origin: Origin,
        trigger: Trigger,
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
            trigger,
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

    /// The demand for a key whose order is open and has no reservation.
    pub(super) const fn demand(&self) -> Demand {
        Demand {
            trigger: self.trigger,
            is_marked: self.may_be_marked,
            is_promised: self.is_promised,
            is_closed: false,
            is_outranked: false,
        }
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
    fn is_failing(&self) -> bool {
        self.acceptance.is_accepted() && self.last_fault != Some(Fault::Undecided)
    }

    /// The number of rechecks from which the pause until the next one follows.
    pub(super) fn doublings(&self, recheck_count: i64) -> i64 {
        let is_running =
            self.is_failing() && self.give_up_at.is_some_and(|at| !at.left().is_zero());
        if is_running { recheck_count.min(MOST_DOUBLINGS) } else { recheck_count }
    }
}

impl Attempt<'_> {
    /// Takes the promise of an earlier attempt over.
    pub(super) fn inherit_promise(&mut self) {
        if self.origin == Origin::AfterRelease {
            return;
        }
        let promises = self.settler.promises();
        let is_marked = self.marks.is_unsent && self.record.maybe_sent_until_ms.is_none();
        self.promise.is_looked_up = promises.looked_up.take(&self.record.reference) && is_marked;
        // An earlier version wrote only the mark.
        if !self.marks.is_accepted && !is_marked {
            return;
        }
        let has_202 = self.promise.acceptance.accept();
        let left_ms = self.marks.first_failure_ms_ago.map(|ago| millis(promises.retry_for) - ago);
        self.promise.give_up_at = left_ms.map(|ms| BootInstant::now().plus_ms(ms));
        // A marked key gets one try, however late it is.
        self.promise.is_promised =
            is_marked || (has_202 && left_ms.unwrap_or(millis(promises.retry_for)) > 0);
        if is_marked {
            (self.promise.effects, self.promise.may_be_marked) = (Effects::None, true);
            let age_ms = (self.record.now_ms - self.record.created_at_ms).unsigned_abs();
            let claimed = self.arrived.checked_sub(Duration::from_millis(age_ms));
            self.arrived = claimed.unwrap_or(self.arrived);
        }
    }

    /// Waits at this place for the turn. `None`: the process stops, the release job needs the
    /// slot, or the promise is given up.
    pub(super) async fn turn_of(&mut self, place: Place, kind: Kind) -> Option<Turn> {
        let is_marked = self.promise.may_be_marked;
        tokio::select! {
            biased;
            () = self.settler.promises().hand_over.cancelled(), if is_marked => None,
            turn = place.turn() => turn,
            held_for = self.must_leave_slot(kind) => {
                self.promise.has_left_short_pause = held_for <= SHORT_PAUSE;
                None
            }
            why = self.pause_lasts_too_long(), if is_marked && self.origin == Origin::First => {
                self.promise.given_up_for = Some(why);
                None
            }
        }
    }

    async fn must_leave_slot(&self, kind: Kind) -> Duration {
        // A marked key is looked up only for its send.
        let needs = if self.promise.may_be_marked { Kind::Send } else { kind };
        match self.promise.slots.as_ref().filter(|_| !self.promise.keeps_slot) {
            Some(slots) => slots.must_leave(&self.item(), needs).await,
            None => std::future::pending().await,
        }
    }

    /// Returns when a pause of the gate ends the promise. Only probes go out during a pause, so
    /// most requests never fail by themselves.
    async fn pause_lasts_too_long(&self) -> Fault {
        let (gate, lane) = (self.settler.gate(), self.lane(Kind::Send));
        loop {
            sleep(Duration::from_secs(1)).await;
            let Some(paused_for) = gate.paused_for(lane) else { continue };
            let paused_ms = millis(paused_for).min(self.started.elapsed_ms());
            self.settler.metrics().promise_is_paused(paused_ms);
            if paused_ms >= millis(self.settler.promises().retry_for) {
                return Fault::NoTurn { retry_after_s: gate.retry_after_s() };
            }
        }
    }

    /// Lines up for the next call. The first send of a marked key is a new request, whoever sends
    /// it: it keeps its order of arrival, and its failure counts towards a pause.
    pub(super) fn line_up(&self, kind: Kind) -> Place {
        let (gate, lane) = (self.settler.gate(), self.lane(kind));
        if kind == Kind::Lookup || !self.promise.may_be_marked {
            return gate.line_up(lane, Priority::Settling);
        }
        let mut place = gate.line_up_since(lane, Priority::New, self.arrived);
        place.keep_through_stop();
        place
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

    /// A call of this attempt has failed.
    pub(super) fn call_failed(&mut self, why: &Fault) {
        let end = BootInstant::now().plus_ms(millis(self.settler.promises().retry_for));
        let end = *self.promise.give_up_at.get_or_insert(end);
        self.promise.given_up_for = end.left().is_zero().then(|| why.clone());
        self.promise.last_fault = Some(why.clone());
    }

    /// The booking system has the request and may decide for days, so an earlier failure puts the
    /// promise at risk no more.
    pub(super) async fn found_undecided(&mut self) {
        if self.promise.is_failing() && self.promise.give_up_at.take().is_some() {
            self.repeat(|| self.settler.keys().forget_failure(&self.lease)).await;
        }
    }

    /// After a lookup that failed. The gate holds the next one back.
    pub(super) fn looks_up_again(&self) -> bool {
        self.trigger != Trigger::Request && self.decide_facts().looks_up_again()
    }

    /// After a send of a recheck that had no effect. The gate holds the next one back.
    pub(super) fn sends_again(&mut self, why: &Fault) -> bool {
        self.call_failed(why);
        self.decide_facts().sends_again()
    }

    /// Acts on a send without an effect, when no earlier one may have had any. Returns the outcome
    /// of the attempt, or `None` if it has lined up again.
    pub(super) async fn after_no_effect(&mut self, why: Fault) -> Option<Outcome> {
        self.call_failed(&why);
        self.promise.sent_nothing();
        match self.decide_facts().after_no_effect(&why) {
            AfterNoEffect::Unclaim => return Some(self.unclaim_or_leave_to_job(why).await),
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
        if self.trigger != Trigger::Request {
            // It got 429, so the gate holds its next turn back.
            return None;
        }
        // The gate does not hold the queue back for every kind of failure.
        let usual = Duration::from_millis(policy::pause_ms(1, self.pauses));
        let pause = sleep(self.own_pause().unwrap_or(usual));
        self.pauses += 1;
        self.settler.promises().hand_over.run_until_cancelled(pause).await;
        self.place = Some(self.line_up(Kind::Send));
        None
    }

    /// The pause after the last call, if the gate makes none for its fault.
    fn own_pause(&self) -> Option<Duration> {
        let (fault, left) = (self.promise.last_fault.as_ref()?, self.promise.give_up_at?.left());
        let pause = pause_after(fault, self.settler.promises().retry_for.saturating_sub(left))?;
        Some(pause.mul_f64(rand::random_range(1.0..1.25)).min(left))
    }

    /// If a key whose caller has no 202 cannot be unclaimed, a duplicate has got one, or the lease
    /// is lost. In the second case, the statements that follow change nothing either.
    async fn unclaim_or_leave_to_job(&mut self, why: Fault) -> Outcome {
        let outcome = self.unclaim(why.clone()).await;
        if outcome != Outcome::LeaseLost || self.promise.decide_202() {
            return outcome;
        }
        self.promise.acceptance = Acceptance(Arc::new(true.into()));
        match self.decide_facts().after_no_effect(&why) {
            AfterNoEffect::Unclaim => self.unclaim(why).await,
            // The heartbeat has ended, so this worker cannot wait for another turn.
            AfterNoEffect::Stop | AfterNoEffect::MarkAndLineUp | AfterNoEffect::LineUp => {
                self.stop().await
            }
        }
    }

    /// Ends an attempt that has sent nothing although its caller has a 202, and leaves the key to
    /// the release job. `None`: the usual rules apply.
    pub(super) async fn stop_unsent(&mut self) -> Option<Outcome> {
        match self.decide_facts().stop() {
            Stop::AsUsual => {
                if self.promise.is_failing() && self.record.operation == Operation::Create {
                    self.repeat(|| self.settler.keys().note_failure(&self.lease)).await;
                }
                None
            }
            Stop::Unclaim => {
                let why = self.promise.given_up_for.take()?;
                Some(self.unclaim(why).await)
            }
            Stop::HandOver => Some(self.hand_over().await),
        }
    }

    /// As [`PromiseState::decide_202`], with all that the policy needs.
    fn decide_facts(&self) -> Facts {
        let got_429 = self.promise.last_fault.as_ref().is_some_and(Fault::is_429);
        Facts {
            origin: self.origin,
            trigger: self.trigger,
            effects: self.promise.effects,
            has_202: self.promise.decide_202(),
            is_overdue: self.promise.given_up_for.is_some(),
            may_wait: got_429 && self.promise.slots.as_deref().is_some_and(Slots::has_time),
        }
    }

    async fn hand_over(&mut self) -> Outcome {
        let item = self.item();
        let is_paused = self.promise.slots.as_ref().is_some_and(|slots| slots.leaves(&item));
        if is_paused {
            self.repeat(|| self.settler.keys().note_item(&self.lease, &item.1)).await;
        }
        if self.promise.is_looked_up {
            self.settler.promises().looked_up.remember(&self.record.reference);
        }
        self.live_lease.close();
        let has_failed = self.promise.give_up_at.is_some();
        // A process that stops may be replaced by one with a new token.
        let own_pause = self.own_pause().filter(|_| self.trigger != Trigger::Request);
        let leave_for = own_pause.unwrap_or(if is_paused { LEAVE_PAUSED_FOR } else { LEAVE_FOR });
        let mark = Mark::NotSent { has_failed, leave_for_ms: Some(millis(leave_for)) };
        store::ended(self.write_mark(mark).await, Outcome::Pending)
    }

    /// Follows the statement that gives a key up, which also stores a broken promise. Its row
    /// tells, because a statement whose acknowledgement was lost looks like a lost lease.
    pub(super) async fn tell_if_broken(&self, outcome: &Outcome) {
        let is_open = || broken_promise::is_open_for(self.settler.keys().db(), &self.record);
        if self.promise.decide_202() && self.repeat(is_open).await == Some(true) {
            let details = representation::stored_details(&self.record).ok();
            self.settler.metrics().promise_broken();
            self.settler.counts().add(counts::BROKEN_PROMISES);
            tracing::warn!(
                account = %self.record.account,
                operation = self.record.operation.as_str(),
                reference = %self.record.reference,
                client_reference = details.and_then(|details| details.client_reference),
                outcome = outcome.name(),
                "gave up a request that got a 202; its caller must send it again"
            );
        }
    }

    async fn write_mark(&mut self, mark: Mark) -> Option<Transition> {
        self.promise.version += 1;
        self.repeat(|| self.settler.keys().mark(&self.lease, self.promise.version, mark)).await
    }
}
