//! The final check of a released key: the release job looks once more for a booking that came late.

use entity::key::Record;
use entity::lifecycle::Transition;
use entity::tables::booking_reference;

use super::representation;
use super::retry::add_jitter_ms;
use super::settle::policy::backoff_ms;
use super::settle::{RecoveryPermits, Settler, booking_response_and_effect, counts};
use crate::booking::Context;
use crate::booking::adapter::{Adapter as _, Fault, Lookup, WriteReply};
use crate::booking::lookups;
use crate::limiter::{CallKind, CallResult as _, Lane, Priority};
use crate::process::boot_clock::millis;

impl Settler {
    /// Looks up the booking of a released key, and cancels a hold that arrived late.
    ///
    /// A retry may claim the key at this moment, and we must not cancel its booking. So the key
    /// first gets a new reference for later workers, which succeeds only if it is still released.
    async fn look_up_and_cancel_hold(&self, record: &Record, permits: &RecoveryPermits) -> Lookup {
        let reference = match self.latest_reference(record.operation, &record.reservation_id).await
        {
            Ok(reference) => reference.unwrap_or_else(|| record.reference.clone()),
            Err(_) => return Lookup::Unknown(Fault::Undecided),
        };
        let (request, extras) = representation::stored_creation(record).ok().unzip();
        let extras = extras.unwrap_or_default();
        let context = Context::of(&reference, request.as_ref(), None).or_extras(&extras);
        let context = Context { awaits_decision: true, ..context };
        let item_code = request.as_ref().map(|request| request.item_code.clone());
        let item = (record.account.clone(), item_code.unwrap_or_default());
        let lane = Lane::new(&item.0, &item.1, CallKind::Lookup);
        let slot = tokio::select! {
            biased;
            slot = self.limiter().slot(lane, Priority::Settling, self.settings().answer_within) => slot,
            _ = permits.wait_until_revoked(&item, CallKind::Lookup) => None,
        };
        let Some(slot) = slot else {
            return Lookup::Unknown(Fault::NoTurn {
                retry_after_s: self.limiter().retry_after_s(),
            });
        };
        let lookup = lookups::look_up(self.raw_adapter().as_ref(), &context, record.now_ms);
        let (mut found, stamp) = slot.call(lookup).await;
        // No call is in doubt if nothing was sent, or if an operator has said "not booked".
        if found.fault().is_some_and(Fault::is_unverified_denial)
            && record.maybe_sent_until_ms.is_none()
        {
            found = Lookup::NotFound;
        }
        let window_ms = self.settings().timing.in_flight_window_ms();
        match found {
            Lookup::Found(_) | Lookup::Pending(_) | Lookup::Unknown(_) => found,
            _ if !stamp.may_settle_call(record.maybe_sent_until_ms, window_ms) => {
                Lookup::Unknown(Fault::Outdated)
            }
            Lookup::Held => {
                let booking = self.limited_adapter(Priority::Settling);
                let next = uuid::Uuid::new_v4().to_string();
                match booking_reference::note_released(self.keys().db(), record, &next).await {
                    Ok(true) => match booking.cancel(&context, &record.reference).await {
                        WriteReply::Done { .. } => Lookup::HoldCancelled,
                        // The cancellation failed. Check again later; the hold also expires by
                        // itself.
                        _ => Lookup::Unknown(Fault::Undecided),
                    },
                    Ok(false) | Err(_) => Lookup::Held,
                }
            }
            found => found,
        }
    }

    /// The final check of a released key. A late booking becomes a confirmed reservation.
    pub(crate) async fn run_final_check(
        &self,
        record: &Record,
        permits: &RecoveryPermits,
    ) -> Option<Transition> {
        let keys = self.keys();
        let retention_ms = millis(self.settings().retention);
        // Lookup may have been switched off since the release.
        let looked = if self.settings().capabilities.lookup {
            self.look_up_and_cancel_hold(record, permits).await
        } else {
            Lookup::NotFound
        };
        self.metrics().final_check_ended(match &looked {
            Lookup::Found(_) => "booked",
            Lookup::Pending(_) => "waits for approval",
            Lookup::Held | Lookup::Declined | Lookup::Lost | Lookup::Unknown(_) => "inconclusive",
            Lookup::NotFound | Lookup::Spent | Lookup::HoldCancelled | Lookup::Refused(_) => {
                "not booked"
            }
        });
        if let Some(obstacle) = looked.fault().and_then(Fault::recovery_obstacle) {
            // This lists the key for an operator. If it fails, the next final check does it.
            let _ = keys.store_obstacle(record, Some(obstacle)).await;
        }
        let stored = match &looked {
            Lookup::Found(booking) => match representation::stored_creation(record) {
                Ok(creation) => {
                    let (response, effect) = booking_response_and_effect(
                        &self.settings().public_base,
                        record,
                        creation,
                        booking.clone(),
                    );
                    let found = keys.find_late(record, &response, &effect, retention_ms).await;
                    if matches!(found, Ok(Transition::Applied)) {
                        self.counts().add(counts::BOOKINGS);
                    }
                    found.map(Some)
                }
                Err(error) => {
                    tracing::error!(
                        %error,
                        reference = %record.reference,
                        "cannot store a late booking; an operator has to"
                    );
                    Ok(None)
                }
            },
            Lookup::NotFound | Lookup::Spent | Lookup::HoldCancelled | Lookup::Refused(_) => {
                keys.confirm_absence(record, retention_ms).await.map(|_| None)
            }
            Lookup::Pending(_) => keys.undo_release(record).await.map(|()| None),
            Lookup::Held | Lookup::Declined | Lookup::Lost | Lookup::Unknown(_) => {
                tracing::warn!(
                    reference = %record.reference,
                    result = ?looked,
                    "inconclusive final check; trying again later"
                );
                keys.postpone_final_check(record, add_jitter_ms(backoff_ms(record.recheck_count)))
                    .await
                    .map(|()| None)
            }
        };
        stored.unwrap_or_else(|error| {
            tracing::warn!(%error, "cannot store the result of a final check; it comes up again");
            None
        })
    }
}
