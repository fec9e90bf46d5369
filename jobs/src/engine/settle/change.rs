//! Changes or cancels a reservation.
//!
//! Repeating either has no further effect, so after an unknown outcome the worker sends the call
//! again under the same key. A system with approvals may restart the approval for each change, so
//! there the worker looks the booking up first.

use std::sync::Arc;

use entity::database::Database;
use entity::extras::Extras;
use entity::key::{BeforeChange, Operation};
use entity::lifecycle::{Effect, Transition};
use entity::tables::call_log_words::EntryKind;
use entity::tables::change_history::{self, CHANGEABLE};
use entity::tables::operator_action::OperatorAction;
use entity::tables::reservation::{self, Details, Reservation};
use entity::tables::reservation_versions::{self, Version};
use serde_json::Value;

use super::approval::{Approval, ApprovalOutcome, PendingSource};
use super::approval_policy::Seen;
use super::attempt::Attempt;
use super::calls::{Request, Write};
use super::outcome::Outcome;
use super::policy::Trigger;
use super::refusal::{self, Inherited};
use super::{counts, store};
use crate::booking::adapter::{Applied, Fault, Lookup, Sent};
use crate::booking::shown::{self, Shown};
use crate::booking::{Booking, Context, Refusal, Shows, is_same_id};
use crate::engine::representation;
use crate::gate::{CallResult as _, Kind};
use crate::process::boot_clock::{BootInstant, millis};

/// How long a refused cancellation is kept for the next `DELETE`, if the release job verified it.
/// Without this, each retry would start a new cancellation and never see the refusal.
const UNHEARD_REFUSAL_MS: i64 = 300_000;

struct Change<'a, 'b> {
    attempt: &'b mut Attempt<'a>,
    request: Request<'b>,
    /// `None` for a cancellation.
    update: Option<Update<'b>>,
}

/// The values that a `PATCH` changes.
#[derive(Clone, Copy)]
struct Update<'a> {
    /// The reservation without this change. The claim saw it confirmed, and no other change is
    /// possible until this key is settled.
    before: &'a Reservation,
    /// All values after the change.
    details: &'a Details,
}

impl Update<'_> {
    /// Whether the change may return to the values of an earlier version. It assumes so if the
    /// history is incomplete.
    async fn may_go_back(self, db: &Database) -> bool {
        let old = &self.before.details;
        let new = self.details;
        let has_values = |version: &Version| {
            (old.quantity == new.quantity || version.quantity == new.quantity)
                && (old.starts_at == new.starts_at || version.starts_at == new.starts_at)
                && (old.ends_at == new.ends_at || version.ends_at == new.ends_at)
        };
        let versions = reservation_versions::of(db, self.before).await.unwrap_or_default();
        usize::try_from(self.before.version) != Ok(versions.len())
            || versions.iter().any(has_values)
    }
}

/// Result of sending the change once.
enum Round {
    Applied(Applied),
    Refused(Refusal),
    Ended(Outcome),
    /// Nothing more can be done now.
    Stop,
    /// The call had no effect. The worker sends it again with its next slot.
    LinedUp,
    /// The outcome is unknown, and repeating the call may reveal it.
    Inconclusive,
    /// No lookup can settle this key, so an operator may have to.
    Undecidable,
}

/// Why the booking of a refused change is gone.
#[derive(Clone, Copy, PartialEq, Eq)]
enum LossCause {
    /// The booking system declined the change, and dropped the old booking with it.
    Declined,
    /// We cancelled the booking while the change waited for approval.
    Withdrawn,
}

pub(super) async fn run(attempt: &mut Attempt<'_>) -> Outcome {
    let db = attempt.settler.keys().db();
    let record = Arc::clone(&attempt.record);
    if attempt.before.is_none() {
        match reservation::find(db, &record.account, &record.reservation_id).await {
            Ok(found) => attempt.before = found.map(Arc::new),
            Err(error) => tracing::warn!(%error, "cannot read the reservation to change"),
        }
    }
    let before = attempt.before.clone();
    let details = representation::stored_details(&record);
    let update = match (&before, &details) {
        // A cancellation goes on even if the reservation could not be read. Adapters that need it
        // send nothing then.
        _ if record.operation == Operation::Cancel => None,
        (Some(before), Ok(details)) => Some(Update { before, details }),
        (_, Err(error)) => return attempt.stop_unreadable(error).await,
        (None, Ok(_)) => return attempt.stop().await,
    };
    let habits = attempt.settler.booking().habits();
    let mut history = None;
    if habits.asks_first {
        history = attempt.repeat(|| change_history::of(db, &record.reservation_id)).await;
        if history.is_none() {
            return attempt.stop().await;
        }
    }
    let goes_back = match update.filter(|update| update.before.version > 1) {
        Some(_) if history.is_some_and(|history| history.overwrote_edit()) => true,
        // If lookups do not lag, assume that the change goes back and skip the read. That delays it
        // by a second at most.
        Some(update) => habits.lags_for.is_zero() || update.may_go_back(db).await,
        None => false,
    };
    let patch = serde_json::from_slice::<Value>(&record.request).unwrap_or_default();
    let named = Vec::from_iter(CHANGEABLE.into_iter().filter(|name| patch.get(name).is_some()));
    let details = update.map(|update| update.details);
    let extras = Extras::NONE;
    let request =
        Request { details, extras: &extras, named: &named, history: history.as_ref(), goes_back };
    Change { attempt, request, update }.run().await
}

impl Change<'_, '_> {
    async fn run(&mut self) -> Outcome {
        let mut unchecked = refusal::take_over(self.attempt);
        let is_unheard = unchecked.is_some() && self.attempt.trigger != Trigger::Request;
        loop {
            let round = if let Some(Inherited::Refusal(refusal, write)) = unchecked.take() {
                self.refused_or_applied(refusal, &write).await
            } else if let Some(round) = self.instead_of_send().await {
                round
            } else {
                self.send_once().await
            };
            return match (round, self.update) {
                (Round::Applied(applied), Some(update)) => self.store_change(update, applied).await,
                (Round::Applied(applied), None) => self.store_cancellation(&applied).await,
                (Round::Refused(refusal), _) => self.store_refusal(refusal, is_unheard).await,
                (Round::Ended(outcome), _) => outcome,
                (Round::Undecidable, _) => self.attempt.mark_unknown(0).await,
                (Round::LinedUp, _) => continue,
                (Round::Inconclusive, _) if self.attempt.pause().await => continue,
                (Round::Inconclusive | Round::Stop, _) => self.attempt.stop().await,
            };
        }
    }

    /// In a system with approvals, looks up the result of an earlier call before repeating it.
    /// Returns `None` if the change may be sent.
    async fn instead_of_send(&mut self) -> Option<Round> {
        let update = self.update?;
        let attempt = &mut *self.attempt;
        if attempt.waiting.is_some() {
            return Some(self.wait(update, PendingSource::EarlierAttempt).await);
        }
        let habits = attempt.settler.booking().habits();
        if habits.asks_first {
            // The next call is a lookup, either below or in the adapter.
            let written_at_ms = attempt.writes(self.request).last_ms();
            attempt.delay_lookup_after(written_at_ms).await;
        }
        if !habits.decides_later || !attempt.awaits_decisions() || attempt.situation().may_unclaim()
        {
            return None;
        }
        let Some(turn) = attempt.turn(Kind::Lookup).await else { return Some(Round::Stop) };
        let (found, stamp) = attempt.look_up(turn, self.request).await;
        // Go on to the call. The adapter makes its own lookup before it sends, and reports why the
        // booking is missing.
        if matches!(found, Lookup::Unknown(Fault::Missing | Fault::NotListedYet)) {
            return None;
        }
        let writes = attempt.writes(self.request);
        match Approval::new(attempt, self.request, update.details).read(found, stamp) {
            // Wait only if the pending booking shows our change. One with the old values may have
            // been pending before.
            Some((Seen::Pending, Some(booking))) if self.shows_change(&booking) => {
                Some(self.wait(update, PendingSource::Lookup(booking)).await)
            }
            Some((Seen::Booked, Some(booking)))
                if booking.shown.differences(update.details).is_empty()
                    && stamp.may_confirm_approval(writes.window_ms) =>
            {
                Some(applied(booking))
            }
            Some((Seen::Declined, _)) => Some(self.lose_slot(update, LossCause::Declined).await),
            Some((Seen::Lost, _)) if writes.have_arrived(stamp) => {
                Some(self.lose_slot(update, LossCause::Declined).await)
            }
            Some(_) if stamp.may_repeat_change(&writes) => None,
            Some(_) | None => Some(Round::Inconclusive),
        }
    }

    fn shows_change(&self, booking: &Booking) -> bool {
        self.attempt.context(self.request).compare(&booking.shown) == Shows::Requested
    }

    async fn wait(&mut self, update: Update<'_>, source: PendingSource<'_>) -> Round {
        let approval = Approval::new(self.attempt, self.request, update.details);
        match Box::pin(approval.wait(source)).await {
            ApprovalOutcome::Approved(booking) => applied(booking),
            ApprovalOutcome::Refused => {
                Round::Ended(self.attempt.reject(&Refusal::default()).await)
            }
            ApprovalOutcome::Lost => self.lose_slot(update, LossCause::Declined).await,
            ApprovalOutcome::Withdrawn => self.lose_slot(update, LossCause::Withdrawn).await,
            ApprovalOutcome::Held | ApprovalOutcome::Waits => Round::Stop,
            ApprovalOutcome::NotStored(outcome) => Round::Ended(outcome),
        }
    }

    async fn send_once(&mut self) -> Round {
        let attempt = &mut *self.attempt;
        let request = self.request;
        let Some(turn) = attempt.turn_to_send().await else { return Round::Stop };
        let system = attempt.settler.booking();
        let key = attempt.record.reference.clone();
        let (reply, write) = match request.details {
            None => attempt.cancel(turn, request, &key).await,
            Some(details) => {
                let began = (BootInstant::now(), attempt.situation());
                let context =
                    Context { lease_lasts: &|| attempt.lease_lasts(), ..attempt.context(request) };
                let reply = turn.call(system.change(&context, &key, details)).await;
                attempt.end_write(EntryKind::Change, began, reply)
            }
        };
        if let Some(fault) = reply.fault() {
            attempt.store_obstacle_of(Some(fault)).await;
        }
        match (reply, self.update) {
            (Sent::Done { result, .. }, _) => Round::Applied(result),
            (Sent::Pending { booking, is_shown, .. }, Some(update)) => {
                let source = PendingSource::Response { booking, write: &write, is_shown };
                self.wait(update, source).await
            }
            (Sent::Declined, Some(update)) => self.lose_slot(update, LossCause::Declined).await,
            // The pending change must come from our earlier call, because the adapter sends no
            // change to a pending booking. Wait for its approval.
            (Sent::NoEffect(Fault::EarlierChangeUndecided), Some(update))
                if attempt.awaits_decisions() && !write.is_conclusive =>
            {
                let booking_id = update.before.booking_id.clone();
                let booking = Booking { booking_id, shown: Shown::default() };
                self.wait(update, PendingSource::Lookup(booking)).await
            }
            (Sent::NoEffect(Fault::StoreFirst(before)), _) => {
                attempt.accepted.sent_nothing();
                // Pause to avoid a busy loop, because a lagging replica may make the booking
                // alternate between pending and approved.
                if attempt.marks.before_change == BeforeChange::Pending {
                    tokio::time::sleep(std::time::Duration::from_millis(250)).await;
                }
                attempt.marks.before_change = before;
                let keys = attempt.settler.keys();
                let id = &attempt.record.reservation_id;
                let store = || async {
                    if before == BeforeChange::Edited {
                        change_history::store_overwritten_edit(keys.db(), id).await?;
                    }
                    keys.store_before_change(&attempt.lease, before).await
                };
                match attempt.repeat(store).await {
                    Some(Transition::Applied) => Round::LinedUp,
                    stored => Round::Ended(store::ended(stored, Outcome::Pending)),
                }
            }
            (Sent::Refused(refusal), _) if write.is_conclusive => {
                self.refused_or_applied(refusal, &write).await
            }
            (Sent::NoEffect(why), _) if write.is_conclusive => {
                if why == Fault::Outdated && attempt.pause().await {
                    attempt.accepted.sent_nothing();
                    return Round::LinedUp;
                }
                attempt.after_no_effect(why).await.map_or(Round::LinedUp, Round::Ended)
            }
            (Sent::NoEffect(why @ (Fault::OtherBooking | Fault::Missing)), _) => {
                attempt.log_unknown(EntryKind::Change, &why);
                Round::Undecidable
            }
            // Wait out the in-flight window instead of repeating the call. A repetition would
            // change nothing and restart that window.
            (Sent::Unknown(Fault::NotShown), _) if attempt.settings().capabilities.lookup => {
                Round::Ended(attempt.mark_unknown(attempt.timing().settles_after_ms()).await)
            }
            (Sent::Unknown(Fault::NotShown), _) => Round::Undecidable,
            _ => Round::Inconclusive,
        }
    }

    /// Verifies a refusal with a lookup. The system may have applied the change, and refused only a
    /// duplicate of our call.
    async fn refused_or_applied(&mut self, refusal: Refusal, write: &Write) -> Round {
        let is_first = write.before.may_unclaim();
        // The adapter refused without a call, and there was no earlier one, so no lookup is needed.
        if refusal.status.is_none() && is_first {
            return Round::Refused(refusal);
        }
        let Some(found) = refusal::check(self.attempt, self.request, write).await else {
            return Round::Refused(refusal);
        };
        let is_outdated = found == Lookup::Unknown(Fault::Outdated);
        let decides_later = self.attempt.settler.booking().habits().decides_later;
        match (found, self.update) {
            // The booking is gone, perhaps because an earlier call of ours was declined. The next
            // iteration finds that out.
            (Lookup::Lost, _) if decides_later && !is_first => Round::Inconclusive,
            // Wait for approval. The system may have refused a duplicate because our first call is
            // still pending.
            (Lookup::Pending(booking), Some(update))
                if self.shows_change(&booking) || (!is_first && refusal.status.is_some()) =>
            {
                self.attempt.record_call(write.latest_start);
                self.wait(update, PendingSource::Lookup(booking)).await
            }
            (Lookup::Declined, Some(update)) => self.lose_slot(update, LossCause::Declined).await,
            (Lookup::Found(booking) | Lookup::Pending(booking), Some(update)) => {
                match booking.shown.compare(&update.before.details, update.details) {
                    shown::Change::Applied => applied(booking),
                    shown::Change::Undecidable if !is_first => Round::Undecidable,
                    // Nothing else was sent that could have had an effect, so the refusal holds.
                    shown::Change::Undecidable | shown::Change::NotApplied => {
                        Round::Refused(refusal)
                    }
                }
            }
            (Lookup::Found(_), None) => Round::Refused(refusal),
            (
                Lookup::NotFound
                | Lookup::Lost
                | Lookup::Spent
                | Lookup::HoldCancelled
                | Lookup::Refused(_),
                update,
            ) => match update {
                Some(_) => Round::Refused(refusal),
                // The booking is gone, which is all that a cancellation asks for.
                None => Round::Applied(Applied::default()),
            },
            (Lookup::Unknown(_) | Lookup::Held | Lookup::Pending(_) | Lookup::Declined, _) => {
                if is_first {
                    self.attempt.record_call(write.latest_start);
                }
                if is_outdated {
                    refusal::hand_over(self.attempt, refusal, write).await;
                    return Round::Stop;
                }
                Round::Inconclusive
            }
        }
    }

    async fn store_cancellation(&mut self, applied: &Applied) -> Outcome {
        let attempt = &mut *self.attempt;
        // Write an audit entry if the booking was missing before we sent any cancellation. After an
        // earlier call of ours, a missing booking is expected.
        if applied.was_absent && attempt.situation().may_unclaim() && !audit_absence(attempt).await
        {
            return attempt.stop().await;
        }
        let id = attempt.record.reservation_id.clone();
        let at_ms = attempt.record.created_at_ms;
        attempt.finalize(representation::cancelled(), Effect::Cancel { id, at_ms }).await
    }

    /// Clears the mark of an overwritten edit once no search can show that edit. Otherwise every later
    /// change of the reservation would wait like a change back.
    async fn forget_old_edit(&self) {
        let Attempt { settler, record, lease, marks, .. } = &*self.attempt;
        let Some(history) = self.request.history.filter(|it| it.overwrote_edit()) else { return };
        let quiet_for_ms = record.created_at_ms - history.stored_at_ms;
        let may_still_show = quiet_for_ms < self.attempt.timing().settles_after_ms();
        let may_overwrite_another = marks.before_change != BeforeChange::Booked;
        if may_still_show || may_overwrite_another {
            return;
        }
        let db = settler.keys().db();
        let cleared =
            change_history::forget_overwritten_edit(db, &record.reservation_id, lease).await;
        if let Err(error) = cleared {
            tracing::warn!(%error, "cannot clear the mark of an old edit; the next change may wait");
        }
    }

    async fn store_change(&mut self, update: Update<'_>, applied: Applied) -> Outcome {
        self.forget_old_edit().await;
        let attempt = &mut *self.attempt;
        let Update { before, details } = update;
        let repeats_changes = attempt.settler.booking().habits().repeats_changes;
        let delay = attempt.situation().delays_next_change_ms(attempt.timing(), repeats_changes);
        let busy_for_ms = if attempt.is_answered() { None } else { delay };
        // Take the order number from the reservation, because a key that an earlier release claimed
        // may lack it.
        let client_reference = before.details.client_reference.clone();
        let new_id = applied.booking_id.filter(|id| !is_same_id(id, &before.booking_id));
        let after = Reservation {
            details: Details { client_reference, ..details.clone() },
            booking_id: new_id.unwrap_or_else(|| before.booking_id.clone()),
            version: before.version + 1,
            updated_at_ms: attempt.record.created_at_ms,
            ..before.clone()
        };
        let response = representation::changed(&after);
        let version = after.version;
        let outcome = attempt.finalize(response, Effect::Change { after, busy_for_ms }).await;
        let db = attempt.settler.keys().db();
        let history = self.request.history;
        if applied.was_unsent
            && matches!(outcome, Outcome::Completed(_))
            && let Some(history) = history
            && let Err(error) =
                change_history::forget_change(db, &before.id, version, history).await
        {
            tracing::warn!(%error, "cannot note that a change sent nothing; lookups may wait");
        }
        outcome
    }

    /// Stores a refusal. For a cancellation the key expires immediately, so that the next `DELETE`
    /// is a new request. If no caller has seen the refusal (`is_unheard`), it is kept for a while.
    async fn store_refusal(&mut self, refusal: Refusal, is_unheard: bool) -> Outcome {
        let Attempt { settler, record, lease, .. } = &*self.attempt;
        let base = &settler.settings().public_base;
        let response = representation::rejected(base, &record.reservation_id, &refusal);
        if self.update.is_some() {
            return self.attempt.finalize(response, Effect::Refused).await;
        }
        let kept_ms = if is_unheard { UNHEARD_REFUSAL_MS } else { 0 };
        let finalize = || settler.keys().finalize(lease, &response, &Effect::Refused, kept_ms);
        store::ended(self.attempt.store(finalize).await, Outcome::CancellationRefused(refusal))
    }

    /// Stores the refusal of a change whose booking is gone, and cancels the reservation with it.
    async fn lose_slot(&self, update: Update<'_>, cause: LossCause) -> Round {
        let (detail, operation) = match cause {
            LossCause::Withdrawn => (
                "The reservation was cancelled while this change waited for approval.",
                Operation::Cancel.as_str(),
            ),
            // Webhook receivers know `refreshReservation` as a cancellation by the booking system.
            LossCause::Declined => (
                "The booking system declined this change, and has given up the old booking with it. \
                 The reservation is cancelled.",
                "refreshReservation",
            ),
        };
        let refusal = Refusal { detail: Some(detail.into()), ..Refusal::default() };
        let Attempt { settler, lease, .. } = &*self.attempt;
        let settings = settler.settings();
        let lost = (update.before, self.attempt.now_ms());
        let response = representation::rejected(&settings.public_base, &update.before.id, &refusal);
        let keys = settler.keys();
        let retention_ms = millis(settings.retention);
        let finalize = || keys.finalize_and_cancel(lease, &response, lost, operation, retention_ms);
        let stored = self.attempt.store(finalize).await;
        if cause == LossCause::Withdrawn && stored == Some(Transition::Applied) {
            settler.counts().add(counts::CANCELLATIONS);
        }
        Round::Ended(store::ended(stored, Outcome::Completed(response)))
    }
}

fn applied(booking: Booking) -> Round {
    Round::Applied(Applied::to(Some(booking.booking_id)))
}

/// Writes an audit entry for the cancellation of a reservation whose booking was not found. Returns
/// false if that fails. It precedes the cancellation, so a crash leaves two entries rather than
/// none.
async fn audit_absence(Attempt { settler, record, .. }: &Attempt<'_>) -> bool {
    let reservation = &record.reservation_id;
    tracing::warn!(%reservation, "cancelling a reservation whose booking was not found");
    let action = OperatorAction {
        said: "booking not found".into(),
        reason: "no cancellation was sent; check that the booking is gone".into(),
        operator: format!("account {}", record.account),
    };
    let stored = action.note(settler.keys().db(), reservation, &record.account).await;
    stored.inspect_err(|error| tracing::warn!(%error, "cannot write the audit")).is_ok()
}
