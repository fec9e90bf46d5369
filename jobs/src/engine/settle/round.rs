//! The steps that a change and a cancellation share. Each works in rounds: it looks the booking up,
//! sends one write, and decides what the response means. Repeating either has no further effect, so
//! the next round sends the write again under the same key.
//!
//! The worker makes the lookups only for our own protocol. The other adapters make their own.

use std::ops::ControlFlow::{self, Break, Continue};
use std::sync::Arc;

use entity::key::Operation;
use entity::lifecycle::{LeaseOrigin, Transition};
use entity::tables::call_log_words::EntryKind;
use entity::tables::change_history::{self, ChangeHistory};
use entity::tables::reservation;
use serde::Serialize;
use serde::de::DeserializeOwned;

use super::attempt::Attempt;
use super::calls::{FinishedWrite, KeyRequest};
use super::outcome::Outcome;
use super::{refusal, store};
use crate::booking::Refusal;
use crate::booking::adapter::{AppliedChange, Fault, Lookup, WriteReply};
use crate::booking::freshness::LookupStamp;
use crate::limiter::{CallKind, CallResult as _, Lane, Priority, QueuePlace};

/// Result of one round.
pub(super) enum Round {
    Applied(AppliedChange),
    Refused(Refusal),
    Unsettled(Unsettled),
}

/// Result of a round that leaves nothing to store.
pub(super) enum Unsettled {
    Ended(Outcome),
    /// Nothing more can be done now.
    Stop,
    /// The call had no effect. The worker sends it again with its next slot.
    Requeued,
    /// The outcome is unknown, and repeating the call may reveal it.
    Inconclusive,
    /// No lookup can settle this key, so an operator may have to.
    Undecidable,
}

impl From<Unsettled> for Round {
    fn from(unsettled: Unsettled) -> Self {
        Self::Unsettled(unsettled)
    }
}

impl Attempt<'_> {
    /// Whether a lookup precedes each write. A system that takes the path for its own id reads
    /// `01a2…` as 1, and would change or cancel that booking. So nothing is sent until a lookup has
    /// named our reference.
    pub(super) fn looks_first(&self) -> bool {
        self.settler.raw_adapter().properties().has_own_protocol
            && self.settings().capabilities.lookup
    }

    /// Reads the reservation into `before`, unless the claim has done that.
    pub(super) async fn read_reservation(&mut self) {
        if self.before.is_none() {
            let db = self.settler.keys().db();
            match reservation::find(db, &self.record.account, &self.record.reservation_id).await {
                Ok(found) => self.before = found.map(Arc::new),
                Err(error) => tracing::warn!(%error, "cannot read the reservation to change"),
            }
        }
    }

    /// Reads the reservation's history, if a lookup will need it. Breaks if the database fails.
    pub(super) async fn read_history(&self) -> ControlFlow<(), Option<ChangeHistory>> {
        if !self.settler.raw_adapter().properties().asks_first && !self.looks_first() {
            return Continue(None);
        }
        let read = || change_history::of(self.settler.keys().db(), &self.record.reservation_id);
        self.retry_statement(read).await.map_or(Break(()), |history| Continue(Some(history)))
    }

    /// Returns the outcome of the attempt, or `None` if it makes another round.
    pub(super) async fn end_round(&mut self, round: Unsettled) -> Option<Outcome> {
        Some(match round {
            Unsettled::Ended(outcome) => outcome,
            Unsettled::Undecidable => self.mark_unknown(0).await,
            Unsettled::Requeued => return None,
            Unsettled::Inconclusive if self.try_back_off().await => return None,
            Unsettled::Inconclusive | Unsettled::Stop => self.stop().await,
        })
    }

    /// Makes the lookup before a write. It also returns the write's place in the queue, which the
    /// worker puts back if it sends.
    pub(super) async fn look_before_write(
        &mut self,
        request: KeyRequest<'_>,
    ) -> ControlFlow<Round, (Lookup, LookupStamp, Option<QueuePlace>)> {
        let Some(slot) = self.wait_for_slot(CallKind::Lookup).await else {
            return Break(Unsettled::Stop.into());
        };
        let is_first = self.situation().no_call_in_doubt();
        if is_first && self.origin == LeaseOrigin::First && !self.accepted.may_be_marked() {
            self.follow_up = Some(self.queue_of_first_write());
        }
        let (found, stamp) = self.look_up(slot, request).await;
        Continue((found, stamp, self.place.take()))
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

    /// Whether the reservation is so new that this lookup may not show its booking yet.
    pub(super) fn is_recent(&self, request: KeyRequest<'_>, stamp: LookupStamp) -> bool {
        let writes = self.write_history(request);
        writes.is_in_window(stamp, writes.stored_at_ms)
    }

    /// Ends the round like a call without an effect.
    pub(super) async fn send_nothing(&mut self, why: Fault) -> Round {
        self.log_inconclusive(EntryKind::LookUp, &why);
        if !self.situation().no_call_in_doubt() {
            return Unsettled::Inconclusive.into();
        }
        self.after_no_effect(why).await.map_or(Unsettled::Requeued, Unsettled::Ended).into()
    }

    /// Waits out a rate limit, and returns true if the worker should repeat the write without a new
    /// lookup. That lookup may have used up the limit, and would do so in every round.
    pub(super) async fn repeats_write(
        &mut self,
        (reply, write): &(WriteReply, FinishedWrite),
    ) -> bool {
        let repeats = self.looks_first() && self.wait_out_rate_limit(reply.fault()).await;
        if repeats && write.is_conclusive {
            self.accepted.record_no_effect();
        }
        repeats
    }

    /// Lists the key for an operator if the fault of this write needs a person.
    pub(super) async fn record_obstacle(&mut self, reply: &WriteReply) {
        if let Some(fault) = reply.fault() {
            self.update_obstacle_from_fault(Some(fault)).await;
        }
    }

    /// Decides about a write that has neither succeeded nor got a refusal that counts.
    pub(super) async fn after_failed_write(
        &mut self,
        reply: WriteReply,
        write: &FinishedWrite,
    ) -> Unsettled {
        match reply {
            WriteReply::NoEffect(why) if write.is_conclusive => {
                if why == Fault::Outdated && self.try_back_off().await {
                    self.accepted.record_no_effect();
                    return Unsettled::Requeued;
                }
                self.after_no_effect(why).await.map_or(Unsettled::Requeued, Unsettled::Ended)
            }
            WriteReply::NoEffect(why @ (Fault::OtherBooking | Fault::Missing)) => {
                self.log_inconclusive(EntryKind::Change, &why);
                Unsettled::Undecidable
            }
            // Wait out the in-flight window instead of repeating the call. A repetition would
            // change nothing and restart that window.
            WriteReply::Unknown(Fault::NotShown) if self.settings().capabilities.lookup => {
                Unsettled::Ended(self.mark_unknown(self.timing().in_flight_window_ms()).await)
            }
            WriteReply::Unknown(Fault::NotShown) => Unsettled::Undecidable,
            _ => Unsettled::Inconclusive,
        }
    }

    /// Looks the booking up after a refusal. The system may have carried out our call, and refused
    /// only a duplicate of it. Returns `None` if the refusal holds without a lookup.
    pub(super) async fn look_after_refusal(
        &mut self,
        request: KeyRequest<'_>,
        refusal: &Refusal,
        write: &FinishedWrite,
    ) -> Option<Lookup> {
        // The adapter refused without a call, and there was no earlier one.
        if refusal.status.is_none() && write.before.no_call_in_doubt() {
            return None;
        }
        refusal::verify_by_lookup(self, request, write).await
    }

    /// Counts a refused call as unknown, because its lookup has `found` nothing conclusive.
    pub(super) async fn doubt_refusal(
        &mut self,
        found: &Lookup,
        refusal: Refusal,
        write: &FinishedWrite,
    ) -> Unsettled {
        if write.before.no_call_in_doubt() {
            self.record_unknown_outcome(write);
        }
        if *found == Lookup::Unknown(Fault::Outdated) {
            refusal::store_for_next_attempt(self, refusal, write).await;
            return Unsettled::Stop;
        }
        Unsettled::Inconclusive
    }

    /// Reads the mark `found_booking`. A change and a cancellation store different things in it.
    pub(super) fn found_booking<T: DeserializeOwned>(&self) -> Option<T> {
        serde_json::from_str(self.marks.found_booking.as_deref()?).ok()
    }

    /// Commits the mark, because after a crash no lookup could tell what earlier ones have shown.
    pub(super) async fn store_found_booking(
        &mut self,
        found: impl Serialize,
    ) -> ControlFlow<Round> {
        let json = serde_json::json!(found).to_string();
        if self.marks.found_booking.replace(json.clone()).as_ref() == Some(&json) {
            return Continue(());
        }
        let store = || self.settler.keys().store_found_booking(&self.lease, &json);
        match self.retry_statement(store).await {
            Some(Transition::Applied) => Continue(()),
            stored => {
                Break(Unsettled::Ended(store::outcome_if_stored(stored, Outcome::Pending)).into())
            }
        }
    }
}
