//! One attempt: a key, its lease, and what was sent so far.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use entity::key::{KeyMarks, Operation, Record};
use entity::lifecycle::{Lease, LeaseOrigin, LeasedKey};
use entity::tables::call_log_words::EntryKind;
use entity::tables::reservation::Reservation;
use entity::tables::waiting_key;
use tokio::time::{Instant, timeout};

use super::accepted::{AcceptedRequest, AttemptSetup, RETAKE_DELAY};
use super::heartbeat::LiveLease;
use super::outcome::Outcome;
use super::policy::{self, KeySituation, LeaveAction, Timing, Trigger};
use super::recovery_permits::AccountItem;
use super::settler::{SettleSettings, Settler};
use crate::booking::adapter::Fault;
use crate::booking::http_advice;
use crate::engine::representation::{self, UnreadableRequest};
use crate::limiter::{CallKind, Lane, Priority, QueuePlace, Slot};
use crate::process::boot_clock::{BootInstant, millis};

/// The state that creations, changes and approvals share. Each of them borrows it.
pub(super) struct Attempt<'a> {
    pub(super) settler: &'a Settler,
    settings: &'a SettleSettings,
    pub(super) record: Arc<Record>,
    pub(super) origin: LeaseOrigin,
    pub(super) lease: Lease,
    pub(super) trigger: Trigger,
    pub(super) live_lease: &'a LiveLease,
    /// The reservation that this key changes or cancels, once its claim or this attempt has read
    /// it.
    pub(super) before: Option<Arc<Reservation>>,
    pub(super) started: BootInstant,
    /// The start of `ANSWER_WITHIN`: the claim, or the moment at which the request got its slot.
    answer_from: BootInstant,
    /// The place in the limiter's queue that the request took before its claim.
    pub(super) place: Option<QueuePlace>,
    /// If the next lookup or cancellation gets an answer, the call that follows it queues like this
    /// before the slot is free. Otherwise a new booking would take that slot.
    pub(super) follow_up: Option<(Lane, Priority)>,
    /// When the request first queued. It keeps this position if it has to queue again.
    pub(super) arrived: Instant,
    pub(super) accepted: AcceptedRequest,
    /// When this attempt began its last call that may have had an effect. It guards against a
    /// second booking, so only [`Attempt::record_call_in_doubt`] sets it.
    last_sent: Option<BootInstant>,
    /// When [`BeforeWrite`](super::before_write::BeforeWrite) last checked the lease.
    pub(super) write_checked_at: Mutex<Option<BootInstant>>,
    /// The booking's current reference, if the original one was replaced, for example after its
    /// hold expired.
    pub(super) replacement_reference: Option<String>,
    /// What the key stores beside its state for the next worker, such as *not sent*
    /// (`entity/src/key/marks.md`). The attempt updates this copy when it writes one of them.
    pub(super) marks: KeyMarks,
    /// The key's row in `waiting_key`, if it waits for approval. It is boxed because most attempts
    /// have none.
    pub(super) approval: Option<Box<waiting_key::Model>>,
    /// The last lookup failed. The release job then counts the key as unknown, even if it waits for
    /// approval, and rechecks a creation sooner.
    pub(super) lookup_failed: bool,
    /// Whether the last call was a lookup that got an answer. `None` before the first call.
    pub(super) ended_with_answered_lookup: Option<bool>,
    pub(super) pauses: u32,
}

impl<'a> Attempt<'a> {
    pub(super) fn new(
        settler: &'a Settler,
        settings: &'a SettleSettings,
        leased: LeasedKey,
        trigger: Trigger,
        live_lease: &'a LiveLease,
        place: Option<QueuePlace>,
        setup: AttemptSetup,
    ) -> Self {
        let LeasedKey { lease, origin, record, before } = leased;
        // Start the clock after the claim has returned. `situation` then underestimates ages, and
        // never ends the in-flight window early.
        let started = BootInstant::now();
        Self {
            settler,
            settings,
            record,
            origin,
            lease,
            trigger,
            live_lease,
            before,
            started,
            answer_from: started,
            arrived: place.as_ref().map_or_else(Instant::now, QueuePlace::enqueued_at),
            accepted: AcceptedRequest::new(setup, origin),
            place,
            follow_up: None,
            last_sent: None,
            write_checked_at: Mutex::default(),
            replacement_reference: None,
            marks: KeyMarks::default(),
            approval: None,
            lookup_failed: false,
            ended_with_answered_lookup: None,
            pauses: 0,
        }
    }

    /// Records a call that may have had an effect, or may still have one. The statement that ends
    /// the attempt stores its time. After a crash, the next worker uses the end of the lease
    /// instead.
    pub(super) fn record_call_in_doubt(&mut self, latest_start: Option<BootInstant>) {
        self.last_sent = self.last_sent.max(latest_start);
    }

    /// Records that the time of the last call is stored, so that it is not stored again. A second
    /// write would shift it, and it would no longer match `answered_until_ms`.
    pub(super) fn mark_call_time_stored(&mut self, maybe_sent_until_ms: Option<i64>) {
        Arc::make_mut(&mut self.record).maybe_sent_until_ms = maybe_sent_until_ms;
        self.last_sent.take();
    }

    /// It is negative while that call counts as beginning in the future (`late_calls.rs`).
    pub(super) fn last_sent_ms_ago(&self) -> Option<i64> {
        self.last_sent.map(|sent| sent.elapsed_ms() - millis(sent.left()))
    }

    /// Like [`Attempt::last_sent_ms_ago`], once the system has shown the booking. The call is
    /// then over, so its true time counts. Its later one would look like the time of a
    /// withdrawal with an unknown outcome, and that withdrawal would be repeated.
    ///
    /// A change keeps the later time, because the system may show its repetition.
    pub(super) fn shown_call_ms_ago(&self) -> Option<i64> {
        match self.situation().unknown_send_age_ms {
            Some(age_ms @ ..0) if self.record.operation == Operation::Change => Some(age_ms),
            Some(age_ms @ ..0) => Some((age_ms + self.timing().late_call_delay_ms()).max(0)),
            Some(_) | None => self.last_sent_ms_ago(),
        }
    }

    /// Whether every call got a response that named the pending booking, so that none is still in
    /// flight.
    pub(super) fn all_calls_answered(&self) -> bool {
        let answered_until_ms = self.approval.as_ref().and_then(|row| row.answered_until_ms);
        self.last_sent.is_none()
            && answered_until_ms.is_some_and(|at| Some(at) == self.record.maybe_sent_until_ms)
    }

    /// Whether this attempt can wait for approval. That needs lookups, and never applies to a
    /// cancellation.
    pub(super) fn can_await_approval(&self) -> bool {
        self.record.operation != Operation::Cancel
            && (self.settings().capabilities.lookup || self.approval.is_some())
    }

    pub(super) fn still_awaits_approval(&self, outcome: &Outcome) -> bool {
        self.approval.is_some() && *outcome == Outcome::Pending
    }

    pub(super) const fn settings(&self) -> &'a SettleSettings {
        self.settings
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
    pub(super) fn situation(&self) -> KeySituation {
        let mut capabilities = self.settings().capabilities;
        // Do not rely on deduplication after the reference was replaced. The booking system would
        // not recognise a call under the old reference as the same request.
        capabilities.idempotent &= self.replacement_reference.is_none();
        let recorded =
            KeySituation::of(&self.record, self.started.elapsed_ms(), capabilities, self.timing());
        let ages = self.last_sent_ms_ago().into_iter().chain(recorded.unknown_send_age_ms);
        KeySituation { unknown_send_age_ms: ages.min(), ..recorded }
    }

    /// Waits for a slot from the concurrency limiter. Minutes may pass, so check the lease, the
    /// in-flight window and whether the system still deduplicates afterwards.
    pub(super) async fn wait_for_slot(&mut self, kind: CallKind) -> Option<Slot> {
        if let Some(place) = self.place.take() {
            let slot = self.wait_in_queue(place, kind).await;
            self.answer_from = BootInstant::now();
            return slot;
        }
        // Only a write must start within `ANSWER_WITHIN`. A lookup may wait longer, because a
        // refusal cannot be stored without it.
        let left_ms = if kind == CallKind::Send { self.response_time_left_ms() } else { None };
        let left = left_ms.map(|ms| Duration::from_millis(ms.try_into().unwrap_or(0)));
        let place = self.enqueue(kind);
        timeout(left.unwrap_or(self.settings().answer_within), self.wait_in_queue(place, kind))
            .await
            .ok()?
    }

    pub(super) fn item(&self) -> AccountItem {
        // Prefer the reservation's item, because the stored request of a cancellation has none.
        let code = match &self.before {
            Some(before) => before.details.item_code.clone(),
            None => representation::stored_details(&self.record)
                .map(|details| details.item_code)
                .unwrap_or_default(),
        };
        (self.record.account.clone(), code)
    }

    pub(super) fn lane(&self, kind: CallKind) -> Lane {
        let (account, code) = self.item();
        Lane::new(&account, &code, kind)
    }

    pub(super) async fn acquire_write_slot(&mut self) -> Option<Slot> {
        let slot = self.wait_for_slot(CallKind::Send).await?;
        self.begin_send().await.then_some(slot)
    }

    /// Removes the mark *not sent*, and checks the lease and the deadline. Call it before every write,
    /// once the slot is granted. Returns false if nothing may be sent.
    pub(super) async fn begin_send(&mut self) -> bool {
        let may_send = self.remove_unsent_mark().await
            && self.has_time_to_send().await
            && !self.must_give_up();
        if may_send {
            self.accepted.record_send();
        }
        may_send
    }

    /// Checks that the lease lasts longer than it takes to connect, and that a request is still
    /// within `ANSWER_WITHIN`.
    async fn has_time_to_send(&self) -> bool {
        self.response_time_left_ms().is_none_or(|left| left > 0)
            && self.live_lease.wait_for_remaining(self.settings().connect_timeout).await
    }

    /// What is left of `ANSWER_WITHIN`. `None`: nobody waits for this attempt.
    fn response_time_left_ms(&self) -> Option<i64> {
        (self.trigger == Trigger::Request)
            .then(|| millis(self.settings().answer_within) - self.answer_from.elapsed_ms())
    }

    /// Pauses before the next call, longer each time. Returns false if the attempt should stop
    /// instead: `ANSWER_WITHIN` would be over by then, or this is the release job, which comes
    /// again later.
    pub(super) async fn try_back_off(&mut self) -> bool {
        let Some(left_ms) = self.response_time_left_ms() else { return false };
        let full_ms = policy::pause_ms(self.record.attempt, self.pauses);
        self.pauses += 1;
        let pause_ms = rand::random_range(full_ms / 2..=full_ms);
        if left_ms <= i64::try_from(pause_ms).unwrap_or(i64::MAX) {
            return false;
        }
        tokio::time::sleep(Duration::from_millis(pause_ms)).await;
        true
    }

    /// Waits until a rate limit allows the next call, if `fault` may come from one: a 429, or the
    /// 503 of nginx. Returns false if it does not, or if the wait would outlast `ANSWER_WITHIN`.
    pub(super) async fn wait_out_rate_limit(&mut self, fault: Option<&Fault>) -> bool {
        let pause = match fault {
            Some(&Fault::Busy { retry_after_s }) => Duration::from_secs(retry_after_s),
            Some(&Fault::Status { status: 503, retry_after }) => {
                retry_after.unwrap_or(Duration::from_secs(1))
            }
            _ => return false,
        };
        let left_ms = self.response_time_left_ms().unwrap_or(millis(self.settings().answer_within));
        if millis(pause) >= left_ms {
            return false;
        }
        self.accepted.keeps_permit = true;
        tokio::time::sleep(pause).await;
        true
    }

    /// Whether the release job retries a request that has failed before, and no call of this attempt
    /// may have had an effect. A wrong token causes several such attempts per second.
    pub(super) fn only_repeats_failure(&self) -> bool {
        self.accepted.is_retry_from_queue && self.last_sent.is_none()
    }

    pub(super) fn log_inconclusive(&self, call: EntryKind, why: &Fault) {
        let advice = match call {
            _ if !self.settler.raw_adapter().properties().has_own_protocol => None,
            EntryKind::Book => http_advice::for_creation(why),
            _ => http_advice::for_booking_path(why, self.settings().capabilities.lookup),
        };
        // Every call gets the same response until somebody repairs the system.
        let logs = self.settler.no_effect_log_limiter();
        if call == EntryKind::LookUp
            && self.only_repeats_failure()
            && logs.pass("queue", BootInstant::now()).is_none()
        {
            return;
        }
        let advice = advice.filter(|advice| logs.pass(advice, BootInstant::now()).is_some());
        tracing::warn!(
            reference = %self.record.reference,
            call = call.as_str(),
            %why,
            advice,
            "inconclusive response of the booking system"
        );
    }

    /// Ends the attempt without an outcome.
    pub(super) async fn stop(&mut self) -> Outcome {
        if self.approval.is_none()
            && let Some(outcome) = self.put_back_if_unsent().await
        {
            return outcome;
        }
        // Only end the lease if the circuit breaker will soon allow a probe. Marking the key
        // unknown would delay it far longer, and send a webhook event.
        if self.origin == LeaseOrigin::TakeOver && self.accepted.left_before_probe {
            return self.end_lease_in(RETAKE_DELAY).await;
        }
        let repeatable = self.record.operation != Operation::Create;
        match self.situation().leave(self.trigger, self.last_sent.is_some(), repeatable) {
            LeaveAction::MarkUnknown => self.mark_unknown(0).await,
            LeaveAction::EndLease => self.end_lease().await,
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
