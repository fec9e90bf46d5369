//! The booking system.

use crate::settings::Settings;
use crate::state::{InFlightCall, Reference, ReferenceIndex, State};

/// The count of bookings stops here, because two already break the guarantee.
const MAX_BOOKINGS: u8 = 2;

/// Whether the booking system recognises a second send under this reference.
pub fn deduplicates(settings: &Settings, reference: &Reference) -> bool {
    settings.unreadable.map_or(settings.capabilities.idempotent, |system| system.deduplicates)
        && settings.booking_key_retention.is_none_or(|ticks| reference.age < ticks)
}

/// A call takes effect: it books, unless it is recognised as a repetition.
pub fn book(settings: &Settings, state: &mut State, reference: ReferenceIndex) {
    let booked = &mut state.references[usize::from(reference)];
    if booked.bookings == 0 || !deduplicates(settings, booked) {
        booked.bookings = (booked.bookings + 1).min(MAX_BOOKINGS);
    }
}

/// Keeps a call that takes effect after its worker has stopped waiting.
pub fn leave_in_flight(state: &mut State, reference: ReferenceIndex, left: i8) {
    state.in_flight.push(InFlightCall { reference, left });
}

/// The call with this index in [`State::in_flight`] takes effect.
pub fn take_effect(settings: &Settings, state: &mut State, send: usize) {
    let sent = state.in_flight.remove(send);
    book(settings, state, sent.reference);
}
