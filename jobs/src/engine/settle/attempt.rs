//! One attempt: a key, its lease, and what was sent so far.

use std::sync::Arc;
use std::time::Duration;

use entity::key::{Marks, Operation, Record};
use entity::lifecycle::{Lease, LeasedKey, Origin};
use entity::tables::call_log_words::EntryKind;
use entity::tables::reservation::Reservation;
use entity::tables::waiting_key;
use tokio::time::{Instant, timeout};

use super::accepted::{AcceptedRequest, LEAVE_FOR, Promise};
use super::heartbeat::LiveLease;
use super::outcome::Outcome;
use super::policy::{self, Leave, Situation, Timing, Trigger};
use super::settler::{SettleSettings, Settler};
use super::slots::Item;
use crate::booking::adapter::Fault;
use crate::engine::representation::{self, UnreadableRequest};
use crate::gate::{Kind, Lane, Place, Turn};
use crate::process::boot_clock::{BootInstant, millis};

/// The state that creations, changes and approvals share. Each of them borrows it.
pub(super) struct Attempt<'a> {
    pub(super) settler: &'a Settler,
    pub(super) record: Arc<Record>,
    pub(super) origin: Origin,
    pub(super) lease: Lease,
    pub(super) trigger: Trigger,
    pub(super) live_lease: &'a LiveLease,
    /// The reservation that this key changes or cancels, once its claim or this attempt has read
    /// it.
    pub(super) before: Option<Arc<Reservation>>,
    pub(super) started: BootInstant,
    /// The start of `ANSWER_WITHIN`: the claim, or the moment at which `place` got its slot.
    answer_from: BootInstant,
    /// The place in the limiter's queue that the request took before its claim.
    pub(super) place: Option<Place>,
    /// When the request first queued. It keeps this position if it has to queue again.
    pub(super) arrived: Instant,
    pub(super) accepted: AcceptedRequest,
    /// When this attempt began its last call that may have had an effect. It guards against a
    /// second booking, so only [`Attempt::record_call`] sets it.
    last_sent: Option<BootInstant>,
    /// The booking's current reference, if the original one was replaced, for example after its
    /// hold expired.
    pub(super) replacement_reference: Option<String>,
    /// The marks of the key, as the attempt found them or has written them since.
    pub(super) marks: Marks,
    /// The key's row in `waiting_key`, if it waits for approval. It is boxed because most attempts
    /// have none.
    pub(super) waiting: Option<Box<waiting_key::Model>>,
    /// Why the call had no effect, once the attempt has tried to unclaim the key.
    pub(super) unclaimed_for: Option<Fault>,
    /// The last lookup failed. The release job then counts the key as unknown, even if it waits for
    /// approval.
    pub(super) lookup_failed: bool,
    pub(super) pauses: u32,
}

impl<'a> Attempt<'a> {
    pub(super) fn new(
        settler: &'a Settler,
        leased: LeasedKey,
        trigger: Trigger,
        live_lease: &'a LiveLease,
        place: Option<Place>,
        promise: Promise,
    ) -> Self {
        let LeasedKey { lease, origin, record, before } = leased;
        // Start the clock after the claim has returned. `situation` then underestimates ages, and
        // never ends the in-flight window early.
        let started = BootInstant::now();
        Self {
            settler,
            record,
            origin,
            lease,
            trigger,
            live_lease,
            before,
            started,
            answer_from: started,
            arrived: place.as_ref().map_or_else(Instant::now, Place::since),
            accepted: AcceptedRequest::new(promise, origin),
            place,
            last_sent: None,
            replacement_reference: None,
            marks: Marks::default(),
            waiting: None,
            unclaimed_for: None,
            lookup_failed: false,
            pauses: 0,
        }
    }

    /// Records a call that may have had an effect, or may still have one. The statement that ends
    /// the attempt stores its time. After a crash, the next worker uses the end of the lease
    /// instead.
    pub(super) fn record_call(&mut self, latest_start: Option<BootInstant>) {
        self.last_sent = self.last_sent.max(latest_start);
    }

    /// Records that the time of the last call is stored, so that it is not stored again. A second
    /// write would shift it, and it would no longer match `answered_until_ms`.
    pub(super) fn call_was_stored(&mut self, maybe_sent_until_ms: Option<i64>) {
        Arc::make_mut(&mut self.record).maybe_sent_until_ms = maybe_sent_until_ms;
        self.last_sent.take();
    }

    pub(super) fn last_sent_ms_ago(&self) -> Option<i64> {
        self.last_sent.map(BootInstant::elapsed_ms)
    }

    /// Whether every call got a response that named the pending booking, so that none is still in
    /// flight.
    pub(super) fn is_answered(&self) -> bool {
        let answered_until_ms = self.waiting.as_ref().and_then(|row| row.answered_until_ms);
        self.last_sent.is_none()
            && answered_until_ms.is_some_and(|at| Some(at) == self.record.maybe_sent_until_ms)
    }

    /// Whether this attempt can wait for approval. That needs lookups, and never applies to a
    /// cancellation.
    pub(super) fn awaits_decisions(&self) -> bool {
        self.record.operation != Operation::Cancel
            && (self.settings().capabilities.lookup || self.waiting.is_some())
    }

    pub(super) fn goes_on_waiting(&self, outcome: &Outcome) -> bool {
        self.waiting.is_some() && *outcome == Outcome::Pending
    }

    pub(super) fn settings(&self) -> &'a SettleSettings {
        self.settler.settings()
    }

    pub(super) fn timing(&self) -> &'a Timing {
        &self.settings().timing
    }

    /// Returns a lower bound for the database's current time.
    pub(super) fn now_ms(&self) -> i64 {
        self.record.now_ms + self.started.elapsed_ms()
    }

    /// What is known at this moment. Ages are measured by the database's clock up to the claim, and
    /// by our own since.
    pub(super) fn situation(&self) -> Situation {
        let mut capabilities = self.settings().capabilities;
        // Do not rely on deduplication after the reference was replaced. The booking system would
        // not recognise a call under the old reference as the same request.
        capabilities.idempotent &= self.replacement_reference.is_none();
        let recorded =
            Situation::of(&self.record, self.started.elapsed_ms(), capabilities, self.timing());
        Situation {
            unknown_send_age_ms: self.last_sent_ms_ago().or(recorded.unknown_send_age_ms),
            ..recorded
        }
    }

    /// Waits for a slot from the concurrency limiter. Minutes may pass, so check the lease and the
    /// in-flight window afterwards.
    pub(super) async fn turn(&mut self, kind: Kind) -> Option<Turn> {
        if let Some(place) = self.place.take() {
            let turn = self.turn_of(place, kind).await;
            self.answer_from = BootInstant::now();
            return turn;
        }
        // Only a write must start within `ANSWER_WITHIN`. A lookup may wait longer, because a
        // refusal cannot be stored without it.
        let left_ms = if kind == Kind::Send { self.answer_left_ms() } else { None };
        let left = left_ms.map(|ms| Duration::from_millis(ms.try_into().unwrap_or(0)));
        let place = self.line_up(kind);
        timeout(left.unwrap_or(self.settings().answer_within), self.turn_of(place, kind))
            .await
            .ok()?
    }

    pub(super) fn item(&self) -> Item {
        // Prefer the reservation's item, because the stored request of a cancellation has none.
        let code = match &self.before {
            Some(before) => before.details.item_code.clone(),
            None => representation::stored_details(&self.record)
                .map(|details| details.item_code)
                .unwrap_or_default(),
        };
        (self.record.account.clone(), code)
    }

    pub(super) fn lane(&self, kind: Kind) -> Lane {
        let (account, code) = self.item();
        Lane::new(&account, &code, kind)
    }

    pub(super) async fn turn_to_send(&mut self) -> Option<Turn> {
        let turn = self.turn(Kind::Send).await?;
        self.begin_send().await.then_some(turn)
    }

    /// Removes the mark *not sent* and checks the lease. Call it before every write, once the slot
    /// is granted. Returns false if nothing may be sent.
    pub(super) async fn begin_send(&mut self) -> bool {
        let may_send = self.remove_mark().await && self.has_time_to_send().await;
        if may_send {
            self.accepted.effects = self.accepted.effects.with_send();
        }
        may_send
    }

    /// Checks that the lease lasts longer than it takes to connect, and that a request is still
    /// within `ANSWER_WITHIN`.
    async fn has_time_to_send(&self) -> bool {
        self.answer_left_ms().is_none_or(|left| left > 0)
            && self.live_lease.has_left(self.settings().connect_timeout).await
    }

    /// What is left of `ANSWER_WITHIN`. `None`: nobody waits for this attempt.
    fn answer_left_ms(&self) -> Option<i64> {
        (self.trigger == Trigger::Request)
            .then(|| millis(self.settings().answer_within) - self.answer_from.elapsed_ms())
    }

    /// Pauses before the next call, longer each time. Returns false if the attempt should stop
    /// instead: `ANSWER_WITHIN` would be over by then, or this is the release job, which comes
    /// again later.
    pub(super) async fn pause(&mut self) -> bool {
        let Some(left_ms) = self.answer_left_ms() else { return false };
        let full_ms = policy::pause_ms(self.record.attempt, self.pauses);
        self.pauses += 1;
        let pause_ms = rand::random_range(full_ms / 2..=full_ms);
        if left_ms <= i64::try_from(pause_ms).unwrap_or(i64::MAX) {
            return false;
        }
        tokio::time::sleep(Duration::from_millis(pause_ms)).await;
        true
    }

    pub(super) fn log_unknown(&self, call: EntryKind, why: &Fault) {
        tracing::warn!(
            reference = %self.record.reference,
            call = call.as_str(),
            %why,
            "inconclusive response of the booking system"
        );
    }

    /// Ends the attempt without an outcome.
    pub(super) async fn stop(&mut self) -> Outcome {
        if self.waiting.is_none()
            && let Some(outcome) = self.stop_unsent().await
        {
            return outcome;
        }
        // Only end the lease if the circuit breaker will soon allow a probe. Marking the key
        // unknown would delay it far longer, and send a webhook event.
        if self.origin == Origin::TakeOver && self.accepted.has_left_short_pause {
            return self.end_lease_in(LEAVE_FOR).await;
        }
        let repeatable = self.record.operation != Operation::Create;
        match self.situation().leave(self.trigger, self.last_sent.is_some(), repeatable) {
            Leave::MarkUnknown => self.mark_unknown(0).await,
            Leave::EndLease => self.end_lease().await,
        }
    }

    /// Ends the attempt because no worker of this version can ever settle the key. An operator has
    /// to look at it.
    pub(super) async fn stop_unreadable(&mut self, error: &UnreadableRequest) -> Outcome {
        tracing::error!(
            %error,
            reference = %self.record.reference,
            "cannot settle this key; an operator must do it"
        );
        self.mark_unknown(0).await
    }
}
