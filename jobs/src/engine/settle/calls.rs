//! The calls of an attempt to the booking system. Each needs a turn at the gate, and leaves an
//! entry in the journal.

use entity::key::Obstacle;
use entity::tables::reservation::Details;

use super::attempt::Attempt;
use super::journal::{CallEntry, lookup_entry, send_entry};
use super::policy::Trigger;
use crate::booking::adapter::{Fault, Lookup, Sent};
use crate::booking::{Booking, Context, Created, LeaseLasts, NewBooking};
use crate::engine::representation;
use crate::gate::{CallResult as _, Kind, Turn};
use crate::process::boot_clock::BootInstant;

impl Attempt<'_> {
    /// The reference under which the booking system knows the booking.
    pub(super) fn booking_reference(&self) -> &str {
        self.replacement_reference.as_deref().unwrap_or(&self.record.reservation_id)
    }

    fn new_booking<'a>(
        &'a self,
        details: &'a Details,
        used_before: bool,
        lease_lasts: LeaseLasts<'a>,
    ) -> NewBooking<'a> {
        NewBooking {
            reference: self.booking_reference(),
            reservation_id: &self.record.reservation_id,
            details,
            used_before,
            lease_lasts,
        }
    }

    /// `request` is what the key asks for, unless it cancels.
    pub(super) fn context<'a>(
        &'a self,
        request: Option<&'a Details>,
        lease_lasts: LeaseLasts<'a>,
    ) -> Context<'a> {
        let now_ms = self.now_ms();
        let age_ms = self.before.as_ref().map_or(0, |before| {
            let stored_at_ms = before.updated_at_ms.max(self.past.unwrap_or_default().stored_at_ms);
            now_ms - stored_at_ms
        });
        let lag_ms = self.timing().settles_after_ms();
        let context = Context::of(self.booking_reference(), request, self.before.as_deref());
        Context {
            is_recent: age_ms < lag_ms,
            // An erasure raises the version too, but only here.
            was_changed: self
                .past
                .map_or(context.was_changed, |past| past.was_changed_within(lag_ms, now_ms)),
            past: self.past.as_ref(),
            was_sent: !self.situation().may_unclaim(),
            awaits_decision: self.awaits_decisions(),
            is_waiting: self.waiting.is_some(),
            was_pending: self.marks.was_pending,
            booking_id: self.waiting.as_ref().map(|row| &*row.booking_id).or(context.booking_id),
            named: &self.named,
            lease_lasts,
            ..context.or_extras(&self.extras)
        }
    }

    fn lease_lasts(&self) -> bool {
        self.live_lease.left() > self.settings().connect_timeout
    }

    /// The latest time at which a request with an unknown outcome was sent. An adapter may first
    /// ask for availability, so this can be later than the start of the call.
    pub(super) fn latest_send(&self, began: BootInstant) -> BootInstant {
        if self.settler.booking().habits().asks_first { BootInstant::now() } else { began }
    }

    fn call_ended(&self, call: &'static str, entry: CallEntry, began: BootInstant) {
        self.settler.metrics().call_ended(call, entry.class, began.elapsed_ms());
        self.note(call, (entry.result, entry.status), began);
    }

    pub(super) async fn send_creation(
        &self,
        turn: Turn,
        details: &Details,
        used_before: bool,
    ) -> Sent<Created> {
        let began = BootInstant::now();
        let lease_lasts = || self.lease_lasts();
        let (new, context) = (
            self.new_booking(details, used_before, &lease_lasts),
            self.context(Some(details), &lease_lasts),
        );
        let result = turn.call(self.settler.booking().create(&new, &context)).await;
        self.call_ended("book", send_entry(&result), began);
        result
    }

    pub(super) async fn send_confirmation(&self, turn: Turn, details: &Details) -> Sent<Booking> {
        let began = BootInstant::now();
        let lease_lasts = || self.lease_lasts();
        let (held, context) = (
            self.new_booking(details, true, &lease_lasts),
            self.context(Some(details), &lease_lasts),
        );
        let result = turn.call(self.settler.booking().confirm(&held, &context)).await;
        self.call_ended("confirm", send_entry(&result), began);
        result
    }

    pub(super) async fn send_change(&self, turn: Turn, details: &Details) -> Sent {
        let began = BootInstant::now();
        let lease_lasts = || self.lease_lasts();
        let context = self.context(Some(details), &lease_lasts);
        let result = turn
            .call(self.settler.booking().change(&context, &self.record.reference, details))
            .await;
        self.call_ended("change", send_entry(&result), began);
        result
    }

    pub(super) async fn send_cancellation(&self, turn: Turn) -> Sent {
        self.cancel(turn, None, &self.record.reference).await
    }

    /// Cancels the booking about which this key's `request` waits. That request has used the key's
    /// reference, and a stored refusal must not answer a later wish.
    pub(super) async fn send_withdrawal(&self, turn: Turn, request: &Details) -> Sent {
        self.cancel(turn, Some(request), &uuid::Uuid::now_v7().to_string()).await
    }

    async fn cancel(&self, turn: Turn, request: Option<&Details>, key: &str) -> Sent {
        let (began, lease_lasts) = (BootInstant::now(), || self.lease_lasts());
        let context = self.context(request, &lease_lasts);
        let result = turn.cancel(self.settler.booking().cancel(&context, key)).await;
        self.call_ended("cancel", send_entry(&result), began);
        result
    }

    /// Lists the key for a person while calls show an obstacle. A call that fails otherwise shows
    /// nothing, and a waiting key has obstacles of its own.
    pub(super) async fn note_obstacle(&mut self, fault: Option<&Fault>) {
        let obstacle = fault.and_then(Fault::obstacle);
        if obstacle.is_some() || (fault.is_none() && self.waiting.is_none()) {
            self.set_obstacle(obstacle).await;
        }
    }

    pub(super) async fn set_obstacle(&mut self, obstacle: Option<Obstacle>) {
        if std::mem::replace(&mut self.marks.obstacle, obstacle) != obstacle {
            self.repeat(|| self.settler.keys().note_obstacle(&self.record, obstacle)).await;
        }
    }

    pub(super) async fn look_up(&mut self, turn: Turn) -> Lookup {
        self.look_up_after_quiet(turn, 0).await
    }

    /// For `quiet_for_ms` see [`Context::quiet_for_ms`].
    pub(super) async fn look_up_after_quiet(&mut self, turn: Turn, quiet_for_ms: i64) -> Lookup {
        let began = BootInstant::now();
        let request = representation::stored_details(&self.record).ok();
        let context =
            Context { quiet_for_ms, settles_key: true, ..self.context(request.as_ref(), &|| true) };
        let result = turn.call(self.settler.booking().look_up(&context)).await;
        self.call_ended("look up", lookup_entry(&result), began);
        self.note_obstacle(result.fault()).await;
        result
    }

    /// Looks the booking up after a refusal; `None` if the booking system offers no lookup. While
    /// the caller waits, an inconclusive lookup is repeated. The release job repeats it after a 429,
    /// for as long: at a rate limit, the send has just used up the call that the lookup needs.
    pub(super) async fn look_up_after_refusal(&mut self) -> Option<Lookup> {
        if !self.settings().capabilities.lookup {
            return None;
        }
        self.promise.keeps_slot = true;
        let began = BootInstant::now();
        loop {
            let Some(turn) = self.turn(Kind::Lookup).await else {
                let retry_after_s = self.settler.gate().retry_after_s();
                return Some(Lookup::Unknown(Fault::NoTurn { retry_after_s }));
            };
            let result = self.look_up_after_quiet(turn, began.elapsed_ms()).await;
            let Lookup::Unknown(why) = &result else { return Some(result) };
            self.log_unknown("look up", why);
            // The gate holds the next lookup back.
            let job_waits = self.trigger != Trigger::Request
                && (why.is_429() || *why == Fault::Cached)
                && began.elapsed() < self.settings().answer_within;
            if job_waits && *why == Fault::Cached {
                tokio::time::sleep(std::time::Duration::from_secs(1)).await;
            }
            if !job_waits && !self.pause().await {
                return Some(result);
            }
        }
    }
}
