//! What an adapter learns about a booking that it looks up, changes or cancels.

use entity::tables::reservation::{Details, Reservation};

use super::LeaseLasts;

/// Most systems cannot find a booking by our reference alone. Later releases may add members.
#[derive(Clone, Copy)]
#[non_exhaustive]
pub struct Context<'a> {
    /// As [`super::NewBooking::reference`].
    pub reference: &'a str,
    /// What was booked or asked for, before any change that is under way. `None`: an operator asks about a reference that we do not know.
    pub details: Option<&'a Details>,
    /// All values after the change that is under way. The booking may show either.
    pub changed_to: Option<&'a Details>,
    /// `None` until the booking is confirmed.
    pub booking_id: Option<&'a str>,
    /// See [`super::NewBooking::lease_lasts`].
    pub lease_lasts: LeaseLasts<'a>,
}

impl<'a> Context<'a> {
    /// A booking of which only the reference is known.
    #[must_use]
    pub fn new(reference: &'a str) -> Self {
        Self { reference, details: None, changed_to: None, booking_id: None, lease_lasts: &|| true }
    }

    /// `request` is what a key asks for: a new booking, or a change of the `reservation`.
    #[must_use]
    pub fn of(reference: &'a str, request: Option<&'a Details>, reservation: Option<&'a Reservation>) -> Self {
        match reservation {
            Some(Reservation { details, booking_id, .. }) => {
                Self { details: Some(details), changed_to: request, booking_id: Some(booking_id), ..Self::new(reference) }
            }
            None => Self { details: request, ..Self::new(reference) },
        }
    }
}
