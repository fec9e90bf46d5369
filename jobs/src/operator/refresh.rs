//! Refresh: asks the booking system about a confirmed reservation, and follows if its staff have
//! cancelled the booking.

use std::sync::Arc;

use entity::database::StoreError;
use entity::lifecycle::{ERASED_NAME, Keys};
use entity::tables::operator_action::OperatorAction;
use entity::tables::reservation::{self, Reservation};

use crate::booking::{BookingSystem, Context, Standing, Unknown, is_same_id};

#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub enum Refreshed {
    Same,
    /// The booking system shows it as cancelled or expired.
    Cancelled,
    /// The names of the members that the booking system shows otherwise.
    Differs(Vec<&'static str>),
    NotFound,
    /// A change of it is under way, or was made meanwhile. The booking may show the old values or
    /// the new ones.
    Busy,
    Unanswered(Unknown),
}

/// Clones share everything.
#[derive(Debug, Clone)]
pub struct Refresher {
    keys: Keys,
    booking: Arc<dyn BookingSystem>,
}

impl Refresher {
    /// In a process that also serves callers, `booking` waits at the gate with
    /// [`Priority::Background`](crate::gate::Priority::Background).
    #[must_use]
    pub fn new(keys: Keys, booking: Arc<dyn BookingSystem>) -> Self {
        Self { keys, booking }
    }

    /// Asks the booking system, and changes nothing.
    ///
    /// # Errors
    /// [`StoreError`]: nothing is known.
    pub async fn compare(&self, reservation: &Reservation) -> Result<Refreshed, StoreError> {
        if reservation.busy_for_ms.is_some()
            || self.keys.find_unsettled_change(&reservation.id).await?.is_some()
        {
            return Ok(Refreshed::Busy);
        }
        let found = self.ask(reservation).await;
        // A change or a cancellation of ours may have caused the difference.
        let is_outdated = matches!(found, Refreshed::Differs(_) | Refreshed::NotFound)
            && self.was_touched(reservation).await?;
        Ok(if is_outdated { Refreshed::Busy } else { found })
    }

    async fn ask(&self, reservation: &Reservation) -> Refreshed {
        let is_ours = |booking_id: &str| is_same_id(booking_id, &reservation.booking_id);
        match self
            .booking
            .standing(&Context::of(reservation.reference(), None, Some(reservation)))
            .await
        {
            Standing::Ended { booking_id } if is_ours(&booking_id) => Refreshed::Cancelled,
            Standing::Ended { .. } => Refreshed::Differs(vec!["booking_id", "status"]),
            Standing::Booked(booking) => {
                let mut members = booking.shown.differences(&reservation.details);
                // An erasure removes the note only here.
                members.retain(|member| {
                    *member != "note" || reservation.details.reserved_by != ERASED_NAME
                });
                members.extend((!is_ours(&booking.booking_id)).then_some("booking_id"));
                if members.is_empty() { Refreshed::Same } else { Refreshed::Differs(members) }
            }
            Standing::Other => Refreshed::Differs(vec!["status"]),
            Standing::NotFound => Refreshed::NotFound,
            Standing::Unknown(why) => Refreshed::Unanswered(why),
        }
    }

    /// Reads the key first: a change that is settled between the two reads shows in the version.
    async fn was_touched(&self, seen: &Reservation) -> Result<bool, StoreError> {
        Ok(self.keys.find_unsettled_change(&seen.id).await?.is_some()
            || reservation::find_any(self.keys.db(), &seen.id)
                .await?
                .is_none_or(|now| now.version != seen.version))
    }

    /// As [`Refresher::compare`], and stores a cancellation. The audit names the one who `asked`.
    ///
    /// # Errors
    /// [`StoreError`]: the reservation may have been cancelled. Another refresh does no harm.
    pub async fn refresh(
        &self,
        reservation: &Reservation,
        asked: &str,
    ) -> Result<Refreshed, StoreError> {
        let found = self.compare(reservation).await?;
        if found != Refreshed::Cancelled {
            return Ok(found);
        }
        let reason = "the booking system shows it as cancelled or expired".into();
        let action = OperatorAction { said: "refresh".into(), reason, operator: asked.into() };
        Ok(if self.keys.follow_cancellation(reservation, &action).await? {
            found
        } else {
            Refreshed::Busy
        })
    }
}
