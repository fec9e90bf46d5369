//! The calls of an attempt to the booking system. Each needs a turn at the gate, and leaves an
//! entry in the journal.

use entity::extras::Extras;
use entity::key::{BeforeChange, Obstacle, Operation};
use entity::tables::call_log_words::EntryKind;
use entity::tables::change_history::ChangeHistory;
use entity::tables::reservation::Details;

use super::attempt::Attempt;
use super::journal::{lookup_entry, send_entry};
use super::policy::{Reading, Situation};
use super::report;
use crate::booking::adapter::{Fault, Lookup, Sent};
use crate::booking::freshness::{Stamp, Writes};
use crate::booking::{Context, Refusal, lookups};
use crate::gate::{CallResult as _, Turn};
use crate::process::boot_clock::{BootInstant, millis};

/// The request of a key, as adapters need it. Creations leave `named` and `history` empty, and
/// changes leave `extras` empty.
#[derive(Clone, Copy)]
pub(super) struct Request<'a> {
    /// `None` for a cancellation.
    pub(super) details: Option<&'a Details>,
    pub(super) extras: &'a Extras,
    /// The fields that the `PATCH` names.
    pub(super) named: &'a [&'static str],
    pub(super) history: Option<&'a ChangeHistory>,
    /// Whether the change may return to values that the booking had earlier
    /// ([`Writes::goes_back`]).
    pub(super) goes_back: bool,
}

/// A finished call that books, confirms, changes or cancels.
pub(super) struct Write {
    /// The situation in which the call began.
    pub(super) before: Situation,
    /// The latest time at which the write can have been sent. An adapter may make other requests
    /// first, so this can be after the call began. `None` if an earlier attempt made the call.
    pub(super) latest_start: Option<BootInstant>,
    /// When the reply came, by the database's clock.
    pub(super) ended_ms: i64,
    pub(super) is_conclusive: bool,
}

impl Attempt<'_> {
    /// The reference under which the booking system knows the booking.
    pub(super) fn booking_reference(&self) -> &str {
        self.replacement_reference.as_deref().unwrap_or(&self.record.reservation_id)
    }

    pub(super) fn writes(&self, request: Request<'_>) -> Writes {
        let before = self.before.as_deref();
        let row = self.waiting.as_deref();
        // Without a history, assume that the previous change happened as late as possible: at the
        // claim of this key.
        let was_changed = before.is_some_and(|it| it.version > 1);
        let claimed_at_ms = was_changed.then_some(self.record.created_at_ms);
        let restores = before.is_some_and(|before| request.details == Some(&before.details));
        Writes {
            window_ms: self.timing().settles_after_ms(),
            lag_ms: millis(self.settler.booking().habits().lags_for),
            stored_at_ms: request
                .history
                .map(|it| it.stored_at_ms)
                .or(before.map(|it| it.updated_at_ms)),
            changed_at_ms: request.history.map(|history| history.changed_at_ms).or(claimed_at_ms),
            called_at_ms: self.situation().unknown_send_age_ms.map(|age| self.now_ms() - age),
            answered_at_ms: if self.is_answered() { row.map(|row| row.since_ms) } else { None },
            withdrawn_at_ms: row.and_then(|row| row.withdrawn_at_ms),
            // Adjusted values count as going back, because the system may have rounded them to
            // those of an earlier version.
            goes_back: request.goes_back
                || (claimed_at_ms.is_some() && row.is_some_and(|row| row.adjusted.is_some())),
            had_values: restores
                || self.marks.before_change == BeforeChange::AsRequested
                || (self.marks.before_change == BeforeChange::AsRepeated && row.is_some()),
        }
    }

    pub(super) fn context<'a>(&'a self, request: Request<'a>) -> Context<'a> {
        let context =
            Context::of(self.booking_reference(), request.details, self.before.as_deref())
                .with_writes(self.writes(request), self.now_ms());
        Context {
            is_recent: context.is_recent || self.before.is_none(),
            history: request.history,
            was_sent: !self.situation().may_unclaim(),
            awaits_decision: self.awaits_decisions(),
            is_waiting: self.waiting.is_some(),
            before_change: self.marks.before_change,
            booking_id: self.waiting.as_ref().map(|row| &*row.booking_id).or(context.booking_id),
            named: request.named,
            ..context.or_extras(request.extras)
        }
    }

    /// Whether enough of the lease is left to connect.
    pub(super) fn lease_lasts(&self) -> bool {
        self.live_lease.left() > self.settings().connect_timeout
    }

    /// Logs and classifies the response to a write. Every write of a worker passes through here, so
    /// each unknown outcome is recorded.
    pub(super) fn end_write<T>(
        &mut self,
        kind: EntryKind,
        (began, before): (BootInstant, Situation),
        mut reply: Sent<T>,
    ) -> (Sent<T>, Write) {
        report::call(self, kind, send_entry(&reply), began);
        let is_late = before.refusal_is_trusted(self.timing());
        // Treat this as a refusal, which a lookup then verifies. The booking still does not show
        // our change, and the in-flight window of the earlier call is over.
        if matches!(reply, Sent::Unknown(Fault::NotShown))
            && self.record.operation != Operation::Create
            && (before.capabilities.lookup && is_late && !before.may_unclaim())
        {
            reply = Sent::Refused(Refusal::not_made());
        }
        if let Sent::Unknown(why) = &reply {
            self.log_unknown(kind, why);
        }
        let asks_first = self.settler.booking().habits().asks_first;
        let latest_start = Some(if asks_first { BootInstant::now() } else { began });
        let reading = Reading::of(&reply, is_late, before.may_unclaim());
        if reading == Reading::InDoubt {
            self.record_call(latest_start);
        }
        let is_conclusive = reading == Reading::Conclusive;
        (reply, Write { before, latest_start, ended_ms: self.now_ms(), is_conclusive })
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
        self.end_write(EntryKind::Cancel, began, reply)
    }

    /// Stores the obstacle that `fault` reveals, or clears it after a successful call. Other
    /// failures change nothing. For a key that waits for approval, only `approval.rs` clears it.
    pub(super) async fn store_obstacle_of(&mut self, fault: Option<&Fault>) {
        let obstacle = fault.and_then(Fault::obstacle);
        if obstacle.is_some() || (fault.is_none() && self.waiting.is_none()) {
            self.set_obstacle(obstacle).await;
        }
    }

    pub(super) async fn set_obstacle(&mut self, obstacle: Option<Obstacle>) {
        if std::mem::replace(&mut self.marks.obstacle, obstacle) != obstacle {
            self.repeat(|| self.settler.keys().store_obstacle(&self.record, obstacle)).await;
        }
    }

    /// Waits until a second after a write, if the system sends `Age`. An earlier lookup could not
    /// prove that it includes the write, and a cache might keep serving it for minutes.
    pub(super) async fn delay_lookup_after(&mut self, written_at_ms: i64) {
        if !self.settler.booking().habits().delays_lookups {
            return;
        }
        let new_copy = Stamp { age_s: Some(0), ..Stamp::at(self.now_ms()) };
        if let Some(delay) = new_copy.delay_to_show(written_at_ms) {
            // Other calls can use the slot meanwhile.
            self.place.take_if(|place| place.has_turn());
            tokio::time::sleep(delay).await;
        }
    }

    pub(super) async fn look_up(&mut self, turn: Turn, request: Request<'_>) -> (Lookup, Stamp) {
        let began = BootInstant::now();
        let context = self.context(request);
        let lookup = lookups::look_up(self.settler.booking().as_ref(), &context, context.now_ms);
        let (found, stamp) = turn.call(lookup).await;
        report::call(self, EntryKind::LookUp, lookup_entry(&found), began);
        self.store_obstacle_of(found.fault()).await;
        (found, stamp)
    }
}
