//! The booking system.

use crate::settings::Settings;
use crate::state::{Ref, Reference, State, UnderWay};

/// The count of bookings stops here, because two already break the promise.
const MAX_BOOKINGS: u8 = 2;

/// Whether the booking system recognises a second send under this reference.
pub fn deduplicates(settings: &Settings, reference: &Reference) -> bool {
    settings.capabilities.idempotent
        && settings.booking_key_retention.is_none_or(|ticks| reference.age < ticks)
}

/// A send takes effect: it books, unless it is recognised as a repetition.
pub fn book(settings: &Settings, state: &mut State, reference: Ref) {
    let booked = &mut state.references[usize::from(reference)];
    if booked.bookings == 0 || !deduplicates(settings, booked) {
        booked.bookings = (booked.bookings + 1).min(MAX_BOOKINGS);
    }
}

/// Keeps a send that takes effect after its worker has stopped waiting.
pub fn leave_under_way(state: &mut State, reference: Ref, left: i8) {
    state.under_way.push(UnderWay { reference, left });
}

/// The send with this index in [`State::under_way`] takes effect.
pub fn take_effect(settings: &Settings, state: &mut State, send: usize) {
    let sent = state.under_way.remove(send);
    book(settings, state, sent.reference);
}
