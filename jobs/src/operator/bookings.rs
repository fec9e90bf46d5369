//! The bookings in a booking system's list, and how they can differ from our reservations.

use std::borrow::Cow;
use std::collections::HashSet;

use entity::key::{KeyMarks, Record, State};
use entity::tables::reservation;

use super::{Operator, OperatorError};

/// A booking as the booking system lists it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ListedBooking {
    /// The reservation's id.
    pub reference: String,
    pub booking_id: String,
}

/// The status of a booking in the booking system's list.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ListedStatus<'a> {
    Confirmed,
    Cancelled,
    /// Such as an expired hold, or a word that we do not know.
    Unclear(&'a str),
}

/// A booking that does not fit our reservations.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Difference {
    /// There is no reservation.
    Missing(ListedBooking),
    /// The reservation has this booking id instead.
    OtherBooking(ListedBooking, String),
    /// It is no longer confirmed there, and the reservation still is.
    NotConfirmed(ListedBooking),
    /// It is still confirmed there, and the reservation is cancelled.
    NotCancelled(ListedBooking),
}

/// A reference as we write it. The service makes only UUIDs of version 7.
pub(crate) fn reference(text: &str) -> Option<String> {
    let id = uuid::Uuid::try_parse(text).ok()?;
    (id.get_version_num() == 7).then(|| id.to_string())
}

impl Operator {
    /// Finds the confirmed reservations that a complete list lacks: their bookings were cancelled
    /// there, or got lost. The references contain the time at which they were made, so only
    /// reservations between the oldest and the newest of the list count.
    pub(crate) async fn not_listed(
        &self,
        list: &[ListedBooking],
    ) -> Result<Vec<ListedBooking>, OperatorError> {
        let references = || list.iter().map(|listed| &listed.reference);
        let (Some(oldest), Some(newest)) = (references().min(), references().max()) else {
            return Ok(Vec::new());
        };
        self.find_unlisted_between(list, oldest, newest).await
    }

    /// Like [`Operator::not_listed`], for reservations whose ids are greater than `oldest` and no
    /// greater than `newest`.
    pub(super) async fn find_unlisted_between(
        &self,
        list: &[ListedBooking],
        oldest: &str,
        newest: &str,
    ) -> Result<Vec<ListedBooking>, OperatorError> {
        const PAGE_SIZE: u64 = 1000;
        let booked: HashSet<_> =
            list.iter().map(|listed| with_lowercase_uuid(&listed.booking_id)).collect();
        let mut after = oldest.to_owned();
        let mut missing = Vec::new();
        loop {
            let page = reservation::confirmed(self.keys.db(), &after, newest, PAGE_SIZE).await?;
            let Some((last, _)) = page.last() else { return Ok(missing) };
            after.clone_from(last);
            let lacks = |(_, booking_id): &(String, String)| {
                !booked.contains(&with_lowercase_uuid(booking_id))
            };
            missing.extend(
                page.into_iter()
                    .filter(lacks)
                    .map(|(reference, booking_id)| ListedBooking { reference, booking_id }),
            );
        }
    }
}

/// Whether the release job still has to settle this key. It will make the reservation if there is a
/// booking.
pub(super) const fn is_left_to_release_job(key: &Record, marks: &KeyMarks) -> bool {
    match key.state {
        State::InProgress { .. } => true,
        State::OutcomeUnknown { .. } => !marks.is_parked,
        State::Released { next_check_at_ms, .. } => next_check_at_ms.is_some(),
        State::Completed { .. } => false,
    }
}

/// Gives equal texts for the ids that [`crate::booking::is_same_id`] calls the same.
pub(super) fn with_lowercase_uuid(booking_id: &str) -> Cow<'_, str> {
    if uuid::Uuid::try_parse(booking_id).is_ok() {
        booking_id.to_ascii_lowercase().into()
    } else {
        booking_id.into()
    }
}

/// A reference is a UUIDv7, which contains the time at which it was made.
pub(crate) fn created_at_ms(reference: &str) -> Option<i64> {
    let (seconds, nanos) = uuid::Uuid::parse_str(reference).ok()?.get_timestamp()?.to_unix();
    i64::try_from(seconds).ok()?.checked_mul(1000)?.checked_add(i64::from(nanos / 1_000_000))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_reference_knows_when_it_was_made() {
        assert_eq!(created_at_ms("017f22e2-79b0-7cc3-98c4-dc0c0c07398f"), Some(1_645_557_742_000));
        assert_eq!(created_at_ms("no uuid"), None);
    }
}
