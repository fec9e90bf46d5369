//! Create a reservation: book, or find out whether an earlier attempt has booked.

use std::ops::ControlFlow::{self, Break, Continue};
use std::sync::Arc;

use entity::extras::Extras;
use entity::key::{Record, StoredResponse};
use entity::lifecycle::{Effect, Origin};
use entity::tables::booking_reference;
use entity::tables::reservation::{Details, Reservation};

use super::Outcome;
use super::attempt::Attempt;
use super::policy::{Situation, Step};
use super::promise_policy::Verdict;
use super::waiting::Left;
use crate::booking::adapter::{Fault, Lookup, Sent};
use crate::booking::{Booking, Created, Refusal};
use crate::engine::representation;
use crate::gate::{Kind, Turn};
use crate::process::boot_clock::BootInstant;

impl Attempt<'_> {
    pub(super) async fn create(&mut self) -> Outcome {
        // Read from the record, so the first attempt and a recovery send the same bytes.
        let details;
        (details, self.extras) = match representation::stored_creation(&self.record) {
            Ok(creation) => creation,
            Err(error) => return self.stop_unreadable(&error).await,
        };
        self.is_doubted = self.may_doubt()
            && self.marks.doubted_reference.as_deref() == Some(self.booking_reference());
        let mut step = self.situation().begin(self.origin, self.trigger);
        if self.waiting.is_some() {
            step = Step::LookUp;
        } else if self.promise.is_looked_up {
            (step, self.absent) = (Step::Send, true);
        }
        loop {
            // Whatever the other rules say, a key that waits is neither sent again nor released.
            if self.waiting.is_some() && !matches!(step, Step::Confirm | Step::Stop) {
                step = match Box::pin(self.wait(&details, None)).await.into() {
                    Break(outcome) => return outcome,
                    Continue(next) => next,
                };
            }
            let next = match (self.verdict(step, &details).await, step) {
                (Verdict::Go, Step::LookUp) => self.look_up_booking(&details).await,
                (Verdict::Go, Step::Send) => self.book(&details).await,
                (Verdict::Go, Step::Confirm) => self.confirm(&details).await,
                (Verdict::Go, Step::NewReference) => Continue(self.note_new_reference().await),
                (Verdict::CancelHold, _) => self.cancel_hold(&Refusal::withdrawn()).await,
                (Verdict::Withdraw, _) => return self.reject(&Refusal::withdrawn()).await,
                (Verdict::Release, _) | (_, Step::Release) => return self.release().await,
                (Verdict::Stop, _) | (_, Step::Stop) => return self.stop().await,
            };
            step = match next {
                Break(outcome) => return outcome,
                Continue(next) => next,
            };
        }
    }

    /// Looks up the booking. Each of these calls returns the outcome of the attempt, or its next
    /// step.
    async fn look_up_booking(&mut self, details: &Details) -> ControlFlow<Outcome, Step> {
        let Some(turn) = self.turn(Kind::Lookup).await else { return Continue(Step::Stop) };
        // The result is as old as the beginning of the lookup: a request may have arrived since.
        let began = self.situation();
        let settles_ms = self.timing().settles_after_ms();
        let quiet_for_ms = began.unknown_send_age_ms.map_or(0, |age| age - settles_ms);
        match self.look_up_after_quiet(turn, quiet_for_ms).await {
            Lookup::NotFound => {
                self.promise.is_looked_up = true;
                self.absent = began.absence_is_certain(self.timing());
                Continue(began.after_absent(self.is_doubted, self.trigger, self.timing()))
            }
            Lookup::Unknown(why) => {
                self.log_unknown("look up", &why);
                if why == Fault::Undecided {
                    self.found_undecided().await;
                }
                self.call_failed(&why);
                Continue(if self.looks_up_again() { Step::LookUp } else { self.next_step().await })
            }
            found => self.conclude(found, details, &began).await,
        }
    }

    /// Acts on a conclusive lookup.
    async fn conclude(
        &mut self,
        found: Lookup,
        details: &Details,
        began: &Situation,
    ) -> ControlFlow<Outcome, Step> {
        self.promise.saw_effect();
        match found {
            Lookup::Found(booking) => Break(self.store_booking(details.clone(), booking).await),
            Lookup::Pending(booking) => Box::pin(self.wait(details, Some(booking))).await.into(),
            Lookup::Held => Continue(Step::Confirm),
            Lookup::Spent => Continue(began.after_spent(self.trigger, self.timing())),
            // The supplier cancelled the hold, or one of our workers did after its confirmation was
            // refused.
            Lookup::Refused(_) | Lookup::HoldCancelled
                if !began.refusal_is_trusted(self.timing()) =>
            {
                Continue(Step::Stop)
            }
            Lookup::Refused(refusal) => Break(self.reject(&refusal).await),
            Lookup::HoldCancelled | Lookup::NotFound => {
                Break(self.reject(&Refusal::default()).await)
            }
            Lookup::Unknown(_) | Lookup::Declined => Continue(Step::Stop),
        }
    }

    /// Waits for the turn of a send or a confirmation, or returns the next step. The order may be
    /// cancelled during the wait.
    async fn turn_if_wanted(&mut self, step: Step, details: &Details) -> Result<Turn, Step> {
        let turn = self.turn(Kind::Send).await.ok_or(Step::Stop)?;
        match self.verdict(step, details).await {
            Verdict::Go if self.begin_send().await => Ok(turn),
            Verdict::Go | Verdict::Stop => Err(Step::Stop),
            // The loop of `create` carries these out.
            Verdict::Release | Verdict::Withdraw | Verdict::CancelHold => Err(step),
        }
    }

    /// Sends the booking once.
    async fn book(&mut self, details: &Details) -> ControlFlow<Outcome, Step> {
        let turn = match self.turn_if_wanted(Step::Send, details).await {
            Ok(turn) => turn,
            Err(next) => return Continue(next),
        };
        let began = BootInstant::now();
        let before = self.situation();
        if !before.may_send(self.absent) {
            return Continue(Step::Stop);
        }
        // `absent` is also set for a new reference, which was never used.
        let used_before =
            (self.absent || self.record.maybe_sent_until_ms.is_some()) && !self.has_new_reference;
        let was_absent = std::mem::take(&mut self.absent);
        match self.send_creation(turn, details, used_before).await {
            Sent::Done { result: Created::Booked(booking), .. } => {
                Break(self.store_booking(details.clone(), booking).await)
            }
            Sent::Done { result: Created::Held, .. } => Continue(Step::Confirm),
            Sent::Pending { booking, .. } => {
                Box::pin(self.wait_after_response(details, (booking, true), (began, &before)))
                    .await
                    .into()
            }
            Sent::Spent => Continue(before.after_spent(self.trigger, self.timing())),
            Sent::Refused(refusal) if before.refusal_is_trusted(self.timing()) => {
                tracing::info!(
                    reference = %self.record.reference,
                    status = refusal.status,
                    "the booking system refused"
                );
                self.refused_or_booked(details, refusal, began, &before).await
            }
            Sent::NoEffect(why) if before.may_unclaim() => {
                self.after_no_effect(why).await.map_or(Continue(Step::Send), Break)
            }
            Sent::NoEffect(why) if self.origin == Origin::Recheck => {
                // This send did nothing, so what the lookup showed still holds.
                self.absent = was_absent;
                Continue(if self.sends_again(&why) { Step::Send } else { Step::Stop })
            }
            // An earlier request may still arrive there, so this response proves nothing.
            Sent::Refused(_) | Sent::Declined | Sent::NoEffect(_) => {
                Continue(self.next_step().await)
            }
            Sent::Unknown(why) => {
                self.last_sent = Some(self.latest_send(began));
                self.log_unknown("book", &why);
                self.call_failed(&why);
                if used_before && matches!(why, Fault::Status { status: 500.., .. }) {
                    self.doubt_reference().await;
                }
                Continue(self.next_step().await)
            }
        }
    }

    /// Only a system that makes holds can spend a reference, and only a lookup can tell that.
    fn may_doubt(&self) -> bool {
        self.settler.booking().habits().holds && self.settings().capabilities.lookup
    }

    /// From now on, no worker asks for a booking under the current reference.
    async fn doubt_reference(&mut self) {
        if self.may_doubt() {
            self.is_doubted = true;
            let (keys, reference) = (self.settler.keys(), self.booking_reference());
            self.repeat(|| keys.doubt(&self.lease, reference)).await;
        }
    }

    /// A proxy or the HTTP client may have sent our request twice. Then the refusal answers the
    /// second copy, and the first has booked. So a lookup decides; if it is inconclusive, the
    /// refusal counts as no response.
    async fn refused_or_booked(
        &mut self,
        details: &Details,
        refusal: Refusal,
        sent: BootInstant,
        before: &Situation,
    ) -> ControlFlow<Outcome, Step> {
        // Nothing was ever sent, so there is nothing to find.
        if refusal.status.is_none() && before.may_unclaim() {
            return Break(self.reject(&refusal).await);
        }
        match self.look_up_after_refusal().await {
            Some(Lookup::NotFound | Lookup::Spent) | None => Break(self.reject(&refusal).await),
            Some(Lookup::Unknown(_)) => {
                self.last_sent = Some(sent);
                Continue(Step::Stop)
            }
            Some(found) => self.conclude(found, details, before).await,
        }
    }

    /// Confirms the hold. From here on a hold exists, so the key is never unclaimed.
    async fn confirm(&mut self, details: &Details) -> ControlFlow<Outcome, Step> {
        let turn = match self.turn_if_wanted(Step::Confirm, details).await {
            Ok(turn) => turn,
            Err(next) => return Continue(next),
        };
        let (began, before) = (BootInstant::now(), self.situation());
        let result = self.send_confirmation(turn, details).await;
        let began = self.latest_send(began);
        match result {
            Sent::Done { result: booking, .. } => {
                Break(self.store_booking(details.clone(), booking).await)
            }
            Sent::Pending { booking, .. } => {
                Box::pin(self.wait_after_response(details, (booking, true), (began, &before)))
                    .await
                    .into()
            }
            Sent::Unknown(why) => {
                self.last_sent = Some(began);
                self.log_unknown("confirm", &why);
                self.call_failed(&why);
                Continue(self.next_step().await)
            }
            Sent::Refused(refusal) if before.refusal_is_trusted(self.timing()) => {
                match self.look_up_after_refusal().await {
                    Some(Lookup::Held) => self.cancel_hold(&refusal).await,
                    Some(Lookup::Unknown(_)) | None => {
                        self.last_sent = Some(began);
                        Continue(Step::Stop)
                    }
                    Some(found) => self.conclude(found, details, &before).await,
                }
            }
            Sent::Spent => match self.look_up_after_refusal().await {
                Some(Lookup::NotFound | Lookup::Spent) => {
                    Continue(before.after_spent(self.trigger, self.timing()))
                }
                Some(Lookup::Unknown(_) | Lookup::Held) | None => {
                    // This may be the response to a copy of our request.
                    self.last_sent = Some(began);
                    Continue(Step::Stop)
                }
                Some(found) => self.conclude(found, details, &before).await,
            },
            Sent::Refused(_) | Sent::Declined | Sent::NoEffect(_) => {
                Continue(self.next_step().await)
            }
        }
    }

    /// Cancels a hold that will not be confirmed. Otherwise nobody else can book the place until
    /// the hold expires.
    async fn cancel_hold(&mut self, refusal: &Refusal) -> ControlFlow<Outcome, Step> {
        let Some(turn) = self.turn_to_send().await else { return Continue(Step::Stop) };
        match self.send_cancellation(turn).await {
            Sent::Done { .. } => Break(self.reject(refusal).await),
            _ => {
                self.last_sent = Some(BootInstant::now());
                Continue(Step::Stop)
            }
        }
    }

    /// Notes a new reference and returns the next step. The note is committed before the reference
    /// is used, so every later worker finds it. One attempt does this once: a supplier that refuses
    /// every reference must not get one hold after the other.
    async fn note_new_reference(&mut self) -> Step {
        if std::mem::replace(&mut self.has_new_reference, true) {
            return Step::Stop;
        }
        let reference = uuid::Uuid::new_v4().to_string();
        match booking_reference::note(
            self.settler.keys().db(),
            &self.lease,
            &self.record.reservation_id,
            &reference,
        )
        .await
        {
            Ok(true) => {
                self.replacement_reference = Some(reference);
                (self.absent, self.is_doubted) = (true, false);
                Step::Send
            }
            Ok(false) => Step::Stop,
            Err(error) => {
                tracing::warn!(%error, "cannot store a new reference");
                Step::Stop
            }
        }
    }

    pub(super) async fn reject(&mut self, refusal: &Refusal) -> Outcome {
        let response =
            representation::refusal_of(&self.record, &self.settings().public_base, refusal);
        self.finalize(response, Effect::Refused).await
    }

    async fn next_step(&mut self) -> Step {
        let next = self.situation().after_inconclusive(self.trigger);
        if next == Step::Stop || self.pause().await { next } else { Step::Stop }
    }

    pub(super) async fn store_booking(&mut self, details: Details, booking: Booking) -> Outcome {
        let (response, effect) = booked(
            &self.settings().public_base,
            &self.record,
            (details, self.extras.clone()),
            booking,
        );
        self.finalize(response, effect).await
    }
}

impl From<Left> for ControlFlow<Outcome, Step> {
    fn from(left: Left) -> Self {
        match left {
            Left::Ended(outcome) => Break(outcome),
            Left::Held => Continue(Step::Confirm),
            Left::Waits => Continue(Step::Stop),
        }
    }
}

/// The response and the reservation that follow from a booking. They are the same whoever finds the
/// booking, and whenever.
pub(crate) fn booked(
    public_base: &str,
    record: &Record,
    (details, extras): (Details, Extras),
    booking: Booking,
) -> (Arc<StoredResponse>, Effect) {
    // Booking systems shorten texts.
    let mut others = booking.shown.differences(&details);
    others.retain(|member| *member != "note");
    if !others.is_empty() {
        let (reference, members) = (&record.reference, others.join(", "));
        tracing::warn!(%reference, members, "the booking shows other values than were asked for");
    }
    let new = Reservation::new(
        record.reservation_id.clone(),
        record.account.clone(),
        details,
        booking.booking_id,
        record.created_at_ms,
    );
    let new = Reservation { extras, ..new };
    (representation::created(public_base, &new), Effect::Create(new))
}
