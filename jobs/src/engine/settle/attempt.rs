//! One attempt: a key, its lease, and what was sent so far.

use std::sync::Arc;
use std::time::Duration;

use entity::extras::Extras;
use entity::key::{Marks, Operation, Record};
use entity::lifecycle::{Lease, LeasedKey, Origin};
use entity::tables::attempt_journal::Entry;
use entity::tables::reservation::Reservation;
use entity::tables::reservation_past::Past;
use entity::tables::waiting_key;
use tokio::time::{Instant, timeout};

use super::heartbeat::LiveLease;
use super::policy::{self, Leave, Situation, Timing, Trigger};
use super::promise::{LEAVE_FOR, Promise, PromiseState};
use super::slots::Item;
use super::{Outcome, SettleSettings, Settler};
use crate::booking::adapter::{Fault, FaultClass};
use crate::engine::representation::{self, UnreadableRequest};
use crate::gate::{Kind, Lane, Place, Turn};
use crate::process::boot_clock::{BootInstant, millis};
use crate::process::telemetry::REQUEST_ID;

pub(super) struct Attempt<'a> {
    pub(super) settler: &'a Settler,
    pub(super) record: Arc<Record>,
    pub(super) origin: Origin,
    pub(super) lease: Lease,
    /// The release job always has `rebook`, because `wanted.rs` decides that before each send.
    pub(super) trigger: Trigger,
    pub(super) live_lease: &'a LiveLease,
    /// The reservation that this key changes or cancels, once its claim or this attempt has read
    /// it.
    pub(super) before: Option<Arc<Reservation>>,
    /// The changes of that reservation. Read only if the lookups of this booking system may lag.
    pub(super) past: Option<Past>,
    /// Those of the reservation that this key creates.
    pub(super) extras: Extras,
    pub(super) started: BootInstant,
    /// `ANSWER_WITHIN` counts from here: from the claim, or from the turn at `place`.
    answer_from: BootInstant,
    /// The place at the gate that the request took before its claim.
    pub(super) place: Option<Place>,
    /// A request that lines up again goes before those that came after this time.
    pub(super) arrived: Instant,
    pub(super) promise: PromiseState,
    /// When this attempt began its last request to the booking system that may have had an effect.
    pub(super) last_sent: Option<BootInstant>,
    /// No booking exists under the current reference, and no earlier request can still make one: a
    /// lookup showed this, or the reference is new.
    pub(super) absent: bool,
    /// The latest reference that replaced a spent one.
    pub(super) replacement_reference: Option<String>,
    /// This attempt has noted that reference.
    pub(super) has_new_reference: bool,
    /// The booking system answered a repetition of the current reference with 5xx.
    pub(super) is_doubted: bool,
    /// As the attempt found them, or has written them since.
    pub(super) marks: Marks,
    /// Once the booking system has shown the request as pending. On the heap, because most never are.
    pub(super) waiting: Option<Box<waiting_key::Model>>,
    /// The members that the `PATCH` of this key names.
    pub(super) named: Vec<&'static str>,
    /// The least time until the release job tries a change again.
    pub(super) recheck_after_ms: i64,
    /// Why the call had no effect, once the attempt has tried to unclaim the key.
    pub(super) unclaimed_for: Option<Fault>,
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
        // The clock starts after the claim returned, so the ages that `situation` returns are never
        // too large.
        let started = BootInstant::now();
        Self {
            settler,
            record,
            origin,
            lease,
            trigger: match trigger {
                Trigger::Request => trigger,
                Trigger::Recovery { .. } => Trigger::Recovery { rebook: true },
            },
            live_lease,
            before,
            past: None,
            extras: Extras::NONE,
            started,
            answer_from: started,
            arrived: place.as_ref().map_or_else(Instant::now, Place::since),
            promise: PromiseState::new(promise, origin, trigger),
            place,
            last_sent: None,
            absent: false,
            replacement_reference: None,
            has_new_reference: false,
            is_doubted: false,
            marks: Marks::default(),
            waiting: None,
            named: Vec::new(),
            recheck_after_ms: 0,
            unclaimed_for: None,
            pauses: 0,
        }
    }

    pub(super) async fn run(&mut self) -> Outcome {
        if self.origin != Origin::First {
            // A worker that does not know the marks must not send: it could leave one behind.
            let Some(marks) = self.repeat(|| self.settler.keys().marks(&self.record)).await else {
                return Outcome::Pending;
            };
            if marks.is_waiting {
                let Some(row) = self.repeat(|| self.settler.keys().waiting(&self.record)).await
                else {
                    return Outcome::Pending;
                };
                self.waiting = row.map(Box::new);
            }
            self.marks = marks;
            self.inherit_promise();
        }
        if let Some(before) = &self.before {
            self.replacement_reference.clone_from(&before.booked_as);
        } else if self.origin != Origin::First || self.record.operation != Operation::Create {
            match self
                .settler
                .latest_reference(self.record.operation, &self.record.reservation_id)
                .await
            {
                Ok(reference) => self.replacement_reference = reference,
                Err(error) => {
                    tracing::warn!(%error, "cannot read the booking's reference");
                    return self.stop().await;
                }
            }
        }
        if self.trigger == Trigger::Request
            && self.origin == Origin::TakeOver
            && !self.situation().may_unclaim()
        {
            // The lease keeps further retries out meanwhile.
            let pause = policy::pause_before_takeover(self.record.attempt)
                .min(self.settings().answer_within / 4);
            if !pause.is_zero() {
                self.place = None;
                tokio::time::sleep(pause).await;
            }
        }
        match self.record.operation {
            Operation::Create => self.create().await,
            Operation::Change | Operation::Cancel => self.change().await,
        }
    }

    /// Counts, logs and journals the end of the attempt.
    pub(super) fn end(&self, outcome: &Outcome) {
        let Record { operation, reference, attempt, .. } = &*self.record;
        let trigger = if self.trigger == Trigger::Request { "request" } else { "release_job" };
        self.settler.metrics().attempt_ended(*operation, outcome.name(), trigger);
        let was_unknown = self.origin == Origin::Recheck && self.waiting.is_none();
        self.settler.counts().ended(*operation, outcome, was_unknown);
        // A decision may take days, and the lookup is in the journal.
        if self.origin == Origin::Recheck && self.goes_on_waiting(outcome) {
            return;
        }
        self.settler.0.journal.note(Entry {
            request_id: REQUEST_ID.try_with(Clone::clone).ok(),
            unclaimed: matches!(outcome, Outcome::Unclaimed(_)).then_some(self.lease.digest),
            ..self.entry("attempt", (outcome.name().into(), None), self.started)
        });
        tracing::info!(
            operation = operation.as_str(),
            %reference,
            attempt,
            outcome = outcome.name(),
            "attempt ended"
        );
        if let (Outcome::Unclaimed(_), Some(why)) = (outcome, &self.unclaimed_for) {
            self.log_unclaimed(why);
            if *operation == Operation::Create {
                let end = self.entry("attempt", (outcome.name().into(), None), self.started);
                self.settler.journal().note_order(&self.record.account, &self.record.request, end);
            }
        }
    }

    pub(super) fn goes_on_waiting(&self, outcome: &Outcome) -> bool {
        self.waiting.is_some() && *outcome == Outcome::Pending
    }

    /// The caller may succeed with a retry. If all callers fail, an operator must learn why.
    fn log_unclaimed(&self, why: &Fault) {
        let reference = &self.record.reference;
        let pass = |kind| self.settler.0.unclaimed_logs.pass(kind, BootInstant::now());
        match why.class() {
            FaultClass::Misconfigured if matches!(why, Fault::LoginRefused { .. }) => {
                if let Some(left_out) = pass("login") {
                    tracing::error!(
                        %reference, %why, left_out,
                        "the login failed; check [login] and its secrets. `reservation-ctl booking \
                         check` shows the provider's explanation"
                    );
                }
            }
            FaultClass::Misconfigured if matches!(why, Fault::NotAccepted { status: 407 }) => {
                if let Some(left_out) = pass("proxy") {
                    tracing::error!(
                        %reference, %why, left_out,
                        "the proxy refuses our calls; check the user and the password in \
                         BOOKING_PROXY"
                    );
                }
            }
            // Neither the address nor the token is wrong.
            FaultClass::Misconfigured if !matches!(why, Fault::NotAccepted { .. }) => {
                if let Some(left_out) = pass("not sent") {
                    tracing::error!(%reference, %why, left_out, "a request was not sent");
                }
            }
            // Only a rule of a mapping says this of a request that the system has understood.
            FaultClass::Misconfigured
                if matches!(why, Fault::NotAccepted { status: 400 | 422 }) =>
            {
                if let Some(left_out) = pass("wrong item") {
                    tracing::error!(
                        %reference, %why, left_out,
                        "the booking system does not accept the request; check the item and the \
                         secrets. `reservation-ctl booking check --book ITEM` shows its response"
                    );
                }
            }
            FaultClass::Misconfigured => {
                if let Some(left_out) = pass("misconfigured") {
                    tracing::error!(
                        %reference, %why, left_out,
                        "the booking system does not accept our calls; check BOOKING_URL and \
                         BOOKING_TOKEN"
                    );
                }
            }
            FaultClass::Unavailable => {
                if let Some(left_out) = pass("no connection") {
                    tracing::warn!(
                        %reference, %why, left_out, "a request could not be sent to the booking system"
                    );
                }
            }
            FaultClass::Busy { retry_after_s } => {
                if let Some(left_out) = pass("busy") {
                    tracing::warn!(
                        %reference, retry_after_s, left_out, "the booking system is too busy"
                    );
                }
            }
        }
    }

    pub(super) fn settings(&self) -> &'a SettleSettings {
        self.settler.settings()
    }

    pub(super) fn timing(&self) -> &'a Timing {
        &self.settings().timing
    }

    /// The database's clock, at most.
    pub(super) fn now_ms(&self) -> i64 {
        self.record.now_ms + self.started.elapsed_ms()
    }

    /// What is known at this moment. Ages are measured by the database's clock up to the claim, and
    /// by our own since.
    pub(super) fn situation(&self) -> Situation {
        let mut capabilities = self.settings().capabilities;
        // A request under an earlier reference may still be under way, and only repetitions under
        // the same reference are recognised.
        capabilities.idempotent &= self.replacement_reference.is_none();
        let recorded =
            Situation::of(&self.record, self.started.elapsed_ms(), capabilities, self.timing());
        Situation {
            unknown_send_age_ms: self
                .last_sent
                .map(BootInstant::elapsed_ms)
                .or(recorded.unknown_send_age_ms),
            ..recorded
        }
    }

    /// Waits for a turn at the gate. Minutes may pass, so everything that depends on the time is
    /// decided afterwards.
    pub(super) async fn turn(&mut self, kind: Kind) -> Option<Turn> {
        if let Some(place) = self.place.take() {
            let turn = self.turn_of(place, kind).await;
            self.answer_from = BootInstant::now();
            return turn;
        }
        // A lookup may wait beyond `ANSWER_WITHIN`. Without it, a refusal could not be stored.
        let left = self
            .answer_left_ms()
            .filter(|_| kind == Kind::Send)
            .map(|ms| Duration::from_millis(ms.try_into().unwrap_or(0)));
        let place = self.line_up(kind);
        timeout(left.unwrap_or(self.settings().answer_within), self.turn_of(place, kind))
            .await
            .ok()?
    }

    pub(super) fn item(&self) -> Item {
        // The key of a cancellation has no item.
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

    /// Every send is preceded by this, at its turn. Returns false if nothing may be sent.
    pub(super) async fn begin_send(&mut self) -> bool {
        let may_send = self.remove_mark().await && self.has_time_to_send().await;
        if may_send {
            self.send_begins();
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

    pub(super) fn log_unknown(&self, call: &str, why: &Fault) {
        tracing::warn!(
            reference = %self.record.reference,
            call,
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
        // An unknown key would wait far longer than this pause, and its caller would get an event.
        if self.origin == Origin::TakeOver && self.promise.has_left_short_pause {
            return self.end_lease_in(LEAVE_FOR).await;
        }
        let situation = self.situation();
        let repeatable = self.record.operation != Operation::Create;
        match situation.leave(self.trigger, self.last_sent.is_some(), repeatable) {
            Leave::MarkUnknown => self.mark_unknown(&situation).await,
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
        let situation = self.situation();
        self.mark_unknown(&situation).await
    }

    pub(super) fn note(
        &self,
        what: &'static str,
        result: (String, Option<u16>),
        began: BootInstant,
    ) {
        self.settler.0.journal.note(self.entry(what, result, began));
    }

    fn entry(
        &self,
        what: &'static str,
        (result, status): (String, Option<u16>),
        began: BootInstant,
    ) -> Entry {
        Entry {
            reference: self.record.reference.clone(),
            attempt: self.record.attempt,
            what,
            result,
            status,
            duration_ms: began.elapsed_ms(),
            ended_ms_ago: 0,
            request_id: None,
            unclaimed: None,
        }
    }
}
