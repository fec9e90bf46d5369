//! The calls of an attempt to the booking system. Each needs a turn at the gate, and leaves an
//! entry in the journal.

use entity::extras::Extras;
use entity::key::{Obstacle, Operation};
use entity::tables::reservation::Details;
use entity::tables::reservation_past::Past;

use super::attempt::Attempt;
use super::journal::{lookup_entry, send_entry};
use super::policy::{Reading, Situation, Trigger};
use super::report;
use crate::booking::adapter::{Fault, Lookup, Sent};
use crate::booking::{Context, Refusal};
use crate::gate::{CallResult as _, Kind, Turn};
use crate::process::boot_clock::BootInstant;

/// What a key asks for. A creation has no `named` and no `past`, and a change has no `extras`.
#[derive(Clone, Copy)]
pub(super) struct Request<'a> {
    /// `None` for a cancellation.
    pub(super) details: Option<&'a Details>,
    pub(super) extras: &'a Extras,
    /// The fields that the `PATCH` names.
    pub(super) named: &'a [&'static str],
    pub(super) past: Option<&'a Past>,
}

/// A call that books, confirms, changes or cancels, after its reply.
pub(super) struct Write {
    /// The situation in which the call began.
    pub(super) before: Situation,
    /// An adapter may first ask for availability, so this can be later than the start of the call.
    pub(super) latest_start: BootInstant,
    pub(super) is_conclusive: bool,
}

impl Attempt<'_> {
    /// The reference under which the booking system knows the booking.
    pub(super) fn booking_reference(&self) -> &str {
        self.replacement_reference.as_deref().unwrap_or(&self.record.reservation_id)
    }

    pub(super) fn context<'a>(&'a self, request: Request<'a>) -> Context<'a> {
        let now_ms = self.now_ms();
        let age_ms = self.before.as_ref().map_or(0, |before| {
            let stored_at_ms =
                before.updated_at_ms.max(request.past.copied().unwrap_or_default().stored_at_ms);
            now_ms - stored_at_ms
        });
        let lag_ms = self.timing().settles_after_ms();
        let context =
            Context::of(self.booking_reference(), request.details, self.before.as_deref());
        Context {
            is_recent: age_ms < lag_ms,
            // An erasure raises the version too, but only here.
            was_changed: request
                .past
                .map_or(context.was_changed, |past| past.was_changed_within(lag_ms, now_ms)),
            past: request.past,
            was_sent: !self.situation().may_unclaim(),
            awaits_decision: self.awaits_decisions(),
            is_waiting: self.waiting.is_some(),
            was_pending: self.marks.was_pending,
            booking_id: self.waiting.as_ref().map(|row| &*row.booking_id).or(context.booking_id),
            named: request.named,
            ..context.or_extras(request.extras)
        }
    }

    /// Whether enough of the lease is left to connect.
    pub(super) fn lease_lasts(&self) -> bool {
        self.live_lease.left() > self.settings().connect_timeout
    }

    /// Reads the reply to a call that has an effect. Every such call of a worker ends here, so none
    /// with an unknown outcome goes unrecorded.
    pub(super) fn end_write<T>(
        &mut self,
        name: &'static str,
        (began, before): (BootInstant, Situation),
        mut reply: Sent<T>,
    ) -> (Sent<T>, Write) {
        report::call(self, name, send_entry(&reply), began);
        let is_late = before.refusal_is_trusted(self.timing());
        // An earlier copy had its time. What a lookup shows now is what the booking will show.
        if matches!(reply, Sent::Unknown(Fault::NotShown))
            && self.record.operation != Operation::Create
            && (before.capabilities.lookup && is_late && !before.may_unclaim())
        {
            reply = Sent::Refused(Refusal::not_made());
        }
        if let Sent::Unknown(why) = &reply {
            self.log_unknown(name, why);
        }
        let asks_first = self.settler.booking().habits().asks_first;
        let latest_start = if asks_first { BootInstant::now() } else { began };
        let reading = Reading::of(&reply, is_late, before.may_unclaim());
        if reading == Reading::InDoubt {
            self.record_call(latest_start);
        }
        (reply, Write { before, latest_start, is_conclusive: reading == Reading::Conclusive })
    }

    /// Cancels the booking or the hold. `key` is the idempotency key of the call.
    pub(super) async fn cancel(
        &mut self,
        turn: Turn,
        request: Request<'_>,
        key: &str,
    ) -> (Sent, Write) {
        let began = (BootInstant::now(), self.situation());
        let context = Context { lease_lasts: &|| self.lease_lasts(), ..self.context(request) };
        let reply = turn.cancel(self.settler.booking().cancel(&context, key)).await;
        self.end_write("cancel", began, reply)
    }

    /// Lists the key for a person while calls show an obstacle. A call that fails otherwise shows
    /// nothing, and a waiting key has obstacles of its own.
    pub(super) async fn store_obstacle_of(&mut self, fault: Option<&Fault>) {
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

    /// For `quiet_for_ms` see [`Context::quiet_for_ms`].
    pub(super) async fn look_up(
        &mut self,
        turn: Turn,
        request: Request<'_>,
        quiet_for_ms: i64,
    ) -> Lookup {
        let began = BootInstant::now();
        let context = Context { quiet_for_ms, settles_key: true, ..self.context(request) };
        let result = turn.call(self.settler.booking().look_up(&context)).await;
        report::call(self, "look up", lookup_entry(&result), began);
        self.store_obstacle_of(result.fault()).await;
        result
    }

    /// Looks the booking up after a refusal; `None` if the booking system offers no lookup. While
    /// the caller waits, an inconclusive lookup is repeated. The release job repeats it after a 429,
    /// for as long: at a rate limit, the send has just used up the call that the lookup needs.
    pub(super) async fn look_up_after_refusal(&mut self, request: Request<'_>) -> Option<Lookup> {
        if !self.settings().capabilities.lookup {
            return None;
        }
        self.accepted.keeps_slot = true;
        let began = BootInstant::now();
        loop {
            let Some(turn) = self.turn(Kind::Lookup).await else {
                let retry_after_s = self.settler.gate().retry_after_s();
                return Some(Lookup::Unknown(Fault::NoTurn { retry_after_s }));
            };
            let result = self.look_up(turn, request, began.elapsed_ms()).await;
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
