//! Makes the lookups around a `PATCH` or a `DELETE` of our own protocol. `change_policy.rs` decides
//! what they mean. The other adapters make their own.
//!
//! A system that takes the path for its own id reads `01a2…` as 1, and would change or cancel that
//! booking. So nothing is sent until a lookup has named our reference.

use std::ops::ControlFlow::{self, Break, Continue};

use entity::key::Operation;
use entity::lifecycle::{LeaseOrigin, Transition};
use entity::tables::call_log_words::EntryKind;
use entity::tables::reservation::Details;
use tokio::time::timeout;

use super::{ChangeValues, ChangeWorker, SendOutcome};
use crate::booking::Booking;
use crate::booking::adapter::{AppliedChange, Fault, Lookup};
use crate::booking::freshness::LookupStamp;
use crate::engine::settle::attempt::Attempt;
use crate::engine::settle::calls::FinishedWrite;
use crate::engine::settle::change_policy::{
    CancellationFacts, ChangeFacts, ChangeStep, DeleteResponse, EarlierCall, FoundBooking,
    step_if_gone,
};
use crate::engine::settle::outcome::Outcome;
use crate::engine::settle::store;
use crate::limiter::{CallKind, CallResult as _, Lane, Priority, QueuePlace};

impl Attempt<'_> {
    pub(super) fn looks_first(&self) -> bool {
        self.settler.raw_adapter().properties().has_own_protocol
            && self.settings().capabilities.lookup
    }

    /// The first write queues like its request, whose slot the lookup uses. As a repetition, its
    /// failure would open no circuit breaker.
    fn queue_of_first_write(&self) -> (Lane, Priority) {
        let (account, item) = self.item();
        match self.record.operation {
            Operation::Cancel => (Lane::of_cancellations(&account, &item), Priority::Settling),
            Operation::Create | Operation::Change => (self.lane(CallKind::Send), Priority::New),
        }
    }
}

impl ChangeWorker<'_, '_> {
    /// Looks the booking up. Continues with the values to send, or with `None` for a cancellation.
    pub(super) async fn look_first(&mut self) -> ControlFlow<SendOutcome, Option<Details>> {
        let mut values = self.request.details.cloned();
        if !self.attempt.looks_first() {
            return Continue(values);
        }
        let Some(slot) = self.attempt.wait_for_slot(CallKind::Lookup).await else {
            return Break(SendOutcome::Stop);
        };
        let attempt = &mut *self.attempt;
        let is_first = attempt.situation().no_call_in_doubt();
        if is_first && attempt.origin == LeaseOrigin::First && !attempt.accepted.may_be_marked {
            attempt.follow_up = Some(attempt.queue_of_first_write());
        }
        let (found, stamp) = attempt.look_up(slot, self.request).await;
        let place = attempt.place.take();
        let has_ended = match is_first {
            true => matches!(found, Lookup::Refused(_)),
            false => self.cancellation_facts(DeleteResponse::Failure, stamp).has_ended(&found),
        };
        if self.update.is_some() {
            match step_if_gone(&found, self.is_recent(stamp), self.earlier_call(stamp)) {
                Some(ChangeStep::Refuse(refusal)) => return Break(SendOutcome::Refused(refusal)),
                Some(_) => return Break(self.send_nothing(Fault::NotListedYet).await),
                None => {}
            }
        }
        match (found, self.update) {
            (_, None) if has_ended => return Break(SendOutcome::Applied(AppliedChange::default())),
            (Lookup::Unknown(why), _) => return Break(self.send_nothing(why).await),
            (Lookup::Found(booking), Some(update)) => {
                values = Some(self.values_to_send(update, booking, stamp).await?);
            }
            (Lookup::Found(booking), None) => {
                let status = booking.shown.unknown_status().map(str::to_owned);
                let before = self.found_booking.clone().unwrap_or_default();
                self.store_found_booking(FoundBooking { status, ..before }).await?;
            }
            _ => {}
        }
        self.attempt.place = place;
        Continue(values)
    }

    async fn values_to_send(
        &mut self,
        update: ChangeValues<'_>,
        booking: Booking,
        stamp: LookupStamp,
    ) -> ControlFlow<SendOutcome, Details> {
        let context = self.attempt.context(self.request);
        let writes = context.writes;
        let note_changed_at_ms = self.request.history.and_then(|it| it.note_changed_at_ms);
        let facts = ChangeFacts {
            before: update.before,
            after: update.details,
            named: self.request.named,
            may_lag: writes.is_in_window(stamp, writes.changed_at_ms),
            note_may_lag: writes.is_in_window(stamp, note_changed_at_ms),
            earlier_call: self.earlier_call(stamp),
            comparison: context.compare(&booking.shown),
        };
        match facts.step(&booking.shown) {
            ChangeStep::Send(values) => Continue(values),
            ChangeStep::Refuse(refusal) => Break(SendOutcome::Refused(refusal)),
            ChangeStep::Applied => Break(self.applied(booking)),
            ChangeStep::Wait => Break(self.send_nothing(Fault::NotListedYet).await),
        }
    }

    fn earlier_call(&self, stamp: LookupStamp) -> EarlierCall {
        let writes = self.attempt.write_history(self.request);
        match writes.called_at_ms {
            None => EarlierCall::None,
            Some(_) if writes.is_past_call_window(stamp) => EarlierCall::Over,
            Some(_) => EarlierCall::InFlight,
        }
    }

    /// Whether the reservation is so new that this lookup may not show its booking yet.
    fn is_recent(&self, stamp: LookupStamp) -> bool {
        let writes = self.attempt.write_history(self.request);
        writes.is_in_window(stamp, writes.stored_at_ms)
    }

    /// Ends the round like a call without an effect.
    async fn send_nothing(&mut self, why: Fault) -> SendOutcome {
        self.attempt.log_inconclusive(EntryKind::LookUp, &why);
        if !self.attempt.situation().no_call_in_doubt() {
            return SendOutcome::Inconclusive;
        }
        self.attempt.after_no_effect(why).await.map_or(SendOutcome::Requeued, SendOutcome::Ended)
    }

    /// Decides a cancellation whose response has not shown the booking as ended.
    pub(super) async fn look_after_cancellation(
        &mut self,
        response: DeleteResponse,
        write: &FinishedWrite,
        mut place: Option<QueuePlace>,
    ) -> SendOutcome {
        let ended = SendOutcome::Applied(AppliedChange::default());
        let mut stamp = LookupStamp::at(self.attempt.now_ms());
        if self.cancellation_facts(response, stamp).is_known_absent() {
            return ended;
        }
        let attempt = &mut *self.attempt;
        // Other calls can use the slot during the delay.
        place.take_if(|_| attempt.settler.raw_adapter().properties().delays_lookups);
        attempt.delay_lookup_after(write.ended_ms).await;
        let place = place.unwrap_or_else(|| attempt.enqueue(CallKind::Lookup));
        let mut found = Lookup::Unknown(Fault::NoTurn { retry_after_s: 1 });
        if let Ok(Some(slot)) = timeout(attempt.settings().answer_within, place.slot()).await {
            (found, stamp) = attempt.look_up(slot, self.request).await;
        }
        // The `DELETE` may have used up the rate limit.
        if attempt.wait_out_rate_limit(found.fault()).await
            && let Some(slot) = attempt.wait_for_slot(CallKind::Lookup).await
        {
            (found, stamp) = attempt.look_up(slot, self.request).await;
        }
        if matches!(found, Lookup::Found(_)) && !stamp.may_deny_cancellation(write.ended_ms) {
            found = Lookup::Unknown(Fault::Outdated);
        }
        if self.cancellation_facts(response, stamp).has_ended(&found) {
            return ended;
        }
        match found {
            Lookup::Unknown(why) => self.attempt.log_inconclusive(EntryKind::LookUp, &why),
            _ if response == DeleteResponse::Failure => {}
            _ => self.attempt.log_inconclusive(EntryKind::Cancel, &Fault::NotShown),
        }
        // The lookup may only lag, so nobody may hear that this call has cancelled nothing.
        self.attempt.record_call_in_doubt(write.latest_start);
        let before = self.found_booking.clone().unwrap_or_default();
        if response.is_success()
            && let Break(stop) =
                self.store_found_booking(FoundBooking { outlasted_success: true, ..before }).await
        {
            return stop;
        }
        SendOutcome::Inconclusive
    }

    pub(super) fn cancellation_facts(
        &self,
        response: DeleteResponse,
        stamp: LookupStamp,
    ) -> CancellationFacts<'_> {
        let is_recent = self.is_recent(stamp);
        CancellationFacts { response, found_before: self.found_booking.as_ref(), is_recent }
    }

    /// Commits the mark, because after a crash no lookup could tell what earlier ones have shown.
    async fn store_found_booking(&mut self, found: FoundBooking) -> ControlFlow<SendOutcome> {
        if self.found_booking.as_ref() == Some(&found) {
            return Continue(());
        }
        let json = serde_json::json!(found).to_string();
        self.found_booking = Some(found);
        let attempt = &*self.attempt;
        let store = || attempt.settler.keys().store_found_booking(&attempt.lease, &json);
        match attempt.retry_statement(store).await {
            Some(Transition::Applied) => Continue(()),
            stored => Break(SendOutcome::Ended(store::outcome_if_stored(stored, Outcome::Pending))),
        }
    }
}
