//! Bookings that a restored database has forgotten: find them, and make their reservations.

use std::borrow::Cow;
use std::collections::HashSet;

use entity::extras::Extras;
use entity::key::{KeyMarks, KeyState, Record, State};
use entity::lifecycle::ReleasedKey;
use entity::tables::operator_action::OperatorAction;
use entity::tables::reservation::{self, Details, Reservation};

use super::{Operator, OperatorError};
use crate::booking::adapter::{Fault, Lookup};
use crate::booking::freshness::LookupStamp;
use crate::booking::{Booking, Context, lookups};
use crate::engine::representation;
use crate::engine::settle::booking_response_and_effect;
use crate::process::boot_clock::millis;

// Programs written for earlier releases use these names.
pub use self::{ListedBooking as Listed, ListedStatus as Standing};

/// A booking as the booking system lists it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ListedBooking {
    /// The reservation's id.
    pub reference: String,
    pub booking_id: String,
}

/// The status of a booking in the booking system's list.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ListedStatus<'a> {
    Confirmed,
    Cancelled,
    /// Such as an expired hold, or a word that we do not know.
    Unclear(&'a str),
}

/// A booking that does not fit our reservations.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Difference {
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
#[must_use]
pub fn reference(text: &str) -> Option<String> {
    let id = uuid::Uuid::try_parse(text).ok()?;
    (id.get_version_num() == 7).then(|| id.to_string())
}

impl Operator {
    /// Finds the confirmed reservations that a complete list lacks: their bookings were cancelled
    /// there, or got lost. The references contain the time at which they were made, so only
    /// reservations between the oldest and the newest of the list count.
    ///
    /// # Errors
    /// [`OperatorError`]
    pub async fn not_listed(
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

    /// Makes the reservation of a booking, or only checks everything without an `action`. The
    /// booking system says what is booked; if it does not, the operator has `given` it. `booked_as`
    /// is the reference under which it knows the booking, if that is not the reservation's id. It
    /// does not know the caller's own `client_reference`.
    ///
    /// If the booking has a released or parked key, its request fills in the rest, and the key is
    /// completed.
    ///
    /// # Errors
    /// [`OperatorError`]
    pub async fn adopt(
        &self,
        listed: ListedBooking,
        booked_as: Option<&str>,
        account: String,
        client_reference: Option<String>,
        given: Option<Details>,
        action: Option<&OperatorAction>,
    ) -> Result<Details, OperatorError> {
        let ListedBooking { reference, booking_id } = listed;
        let booking = self.adapter()?;
        let known_as = match booked_as {
            Some(reference) => reference.to_owned(),
            None => self.current_booking_reference(&reference).await?,
        };
        let key =
            self.find_adoptable_key(&reference, &account, client_reference.as_deref()).await?;
        let requested = key.as_ref().map(|(_, (details, _))| details);
        let record = key.as_ref().map(|(record, _)| record);
        let now_ms = record.map_or(0, |record| record.now_ms);
        let context = Context {
            booking_id: Some(&booking_id),
            ..Context::of(&known_as, given.as_ref().or(requested), None)
        };
        let (found, stamp) = lookups::look_up(&*booking, &context, now_ms).await;
        self.ensure_lookup_is_fresh(stamp, record).await?;
        let shown = match found {
            Lookup::Found(found) if found.booking_id == booking_id => {
                // Nobody has to type the note.
                let mut others =
                    given.as_ref().map(|given| found.shown.differences(given)).unwrap_or_default();
                others.retain(|field| *field != "note");
                // An adapter that describes its bookings gets a better message below.
                if !others.is_empty()
                    && lookups::describe(&*booking, &known_as, now_ms).await.0.is_none()
                {
                    return Err(OperatorError::NoSuchBooking(format!(
                        "it shows another {}",
                        others.join(" and ")
                    )));
                }
                found.shown
            }
            Lookup::Found(found) => {
                return Err(OperatorError::NoSuchBooking(format!("it has {}", found.booking_id)));
            }
            Lookup::Unknown(why) => return Err(inconclusive_lookup_error(&why)),
            _ => return Err(OperatorError::NoSuchBooking("it has none that is confirmed".into())),
        };
        if reservation::find_any(self.keys.db(), &reference).await?.is_some() {
            return Err(OperatorError::Exists);
        }
        if reservation::find_by_booking(self.keys.db(), &booking_id).await?.is_some() {
            return Err(OperatorError::Taken);
        }
        // The booking may have been changed since its request.
        let size = |details: &Details| (details.quantity, details.starts_at, details.ends_at);
        let unchanged = requested.filter(|requested| {
            shown.differences(requested).is_empty()
                && given.as_ref().is_none_or(|given| size(given) == size(requested))
        });
        let (described, stamp) = lookups::describe(&*booking, &known_as, now_ms).await;
        self.ensure_lookup_is_fresh(stamp, record).await?;
        let described = match (described, given) {
            (Some(shown), Some(given)) if shown != given => {
                return Err(OperatorError::DescribedOtherwise);
            }
            (shown, given) => unchanged.cloned().or(shown).or(given),
        };
        let client_reference = requested.map_or(client_reference, |it| it.client_reference.clone());
        let details = Details { client_reference, ..described.ok_or(OperatorError::NotDescribed)? };
        let Some(action) = action else { return Ok(details) };
        let created_at_ms = created_at_ms(&reference).ok_or(OperatorError::NotFound)?;
        let mut new =
            Reservation::new(reference, account, details.clone(), booking_id, created_at_ms);
        let Some((seen, request)) = key else {
            let is_stored = self.keys.adopt(&new, booked_as, action).await?;
            return if is_stored { Ok(details) } else { Err(OperatorError::Exists) };
        };
        new.extras = request.1.clone();
        new.created_at_ms = seen.created_at_ms;
        let booking = Booking { booking_id: new.booking_id.clone(), shown };
        let (response, _) =
            booking_response_and_effect(&self.settings.public_base, &seen, request, booking);
        let retention_ms = millis(self.settings.retention);
        let key = ReleasedKey { seen: &seen, response: &response, retention_ms };
        let is_stored = self.keys.adopt_with_key(&new, booked_as, Some(key), action).await?;
        if is_stored { Ok(details) } else { Err(OperatorError::Changed) }
    }

    /// Refuses a lookup that may show a booking which has since been changed or cancelled.
    async fn ensure_lookup_is_fresh(
        &self,
        stamp: LookupStamp,
        key: Option<&Record>,
    ) -> Result<(), OperatorError> {
        let cancelled_at_ms = match key {
            Some(key) if self.may_be_cancelled(key).await? => key.last_possible_send_ms(),
            Some(_) | None => None,
        };
        if !stamp.may_adopt(cancelled_at_ms, self.settings.timing.in_flight_window_ms()) {
            return Err(inconclusive_lookup_error(&Fault::Cached));
        }
        Ok(())
    }

    /// The released or parked key of this reservation, and its request. The operator must not
    /// contradict it: the caller's retry would get a reservation that it cannot read, or book its
    /// order again.
    async fn find_adoptable_key(
        &self,
        reference: &str,
        account: &str,
        order: Option<&str>,
    ) -> Result<Option<(Record, (Details, Extras))>, OperatorError> {
        let key = self.keys.find_by_reference(reference).await?;
        if self.awaits_release_job(key.as_ref()).await? {
            return Err(OperatorError::KeyExists);
        }
        let Some(key) =
            key.filter(|key| key.key_state() != KeyState::Completed && !key.is_expired())
        else {
            return Ok(None);
        };
        self.ensure_no_conflicting_call(&key, true).await.map_err(|error| match error {
            // That error advises `--force`, which an adoption does not have.
            OperatorError::MayStillArrive { seconds } => OperatorError::NoSuchBooking(format!(
                "our cancellation may still arrive in the next {seconds} s"
            )),
            error => error,
        })?;
        let request = representation::stored_creation(&key)?;
        let theirs = request.0.client_reference.as_deref();
        let other = if key.account != account {
            format!("it was made for the account {}", key.account)
        } else if order.is_some() && order != theirs {
            "its request has another order number or none; leave out --client-reference".to_owned()
        } else {
            return Ok(Some((key, request)));
        };
        Err(OperatorError::NoSuchBooking(other))
    }

    async fn awaits_release_job(&self, key: Option<&Record>) -> Result<bool, OperatorError> {
        let Some(key) = key else { return Ok(false) };
        Ok(is_left_to_release_job(key, &self.keys.marks(key).await?))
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

fn inconclusive_lookup_error(why: &Fault) -> OperatorError {
    OperatorError::NoSuchBooking(format!("it gave no clear answer ({why})"))
}

/// A reference is a UUIDv7, which contains the time at which it was made.
pub(super) fn created_at_ms(reference: &str) -> Option<i64> {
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
