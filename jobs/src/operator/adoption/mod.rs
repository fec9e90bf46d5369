//! Adoption: makes the reservation of a booking that a restored database has forgotten. `keys adopt`
//! and `bookings adopt` both run this code. It never writes to the booking system.

mod correction;
mod error;
mod lookup;
mod values;

use std::collections::HashMap;
use std::sync::Arc;

use entity::extras::Extras;
use entity::key::{KeyState, Record};
use entity::lifecycle::{FollowedChange, ReleasedKey};
use entity::spelling::is_same_order;
use entity::tables::operator_action::OperatorAction;
use entity::tables::reservation::{self, Details, Reservation};

use super::bookings::{created_at_ms, is_left_to_release_job};
use super::refresh::audit_followed_change;
use super::{Operator, OperatorError};
use crate::booking::adapter::Adapter;
use crate::booking::is_same_id;
use crate::engine::representation;
use crate::process::boot_clock::millis;
pub use correction::Correction;
pub use error::AdoptionError;
pub use values::KnownValues;
pub(crate) use values::{parse_guest, parse_item_code, parse_note};

const MAY_BE_COPY: &str = "several bookings have this reference; if this one is a colleague's \
     copy, a cancellation deletes that meeting and leaves the original; adopt only the original, \
     which has the caller's booking id or the oldest creation time";

/// A request to adopt one booking.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Adoption {
    /// The id that the reservation had, and gets again.
    pub id: String,
    pub order_number: Option<String>,
    pub values: KnownValues,
    pub source: Source,
}

/// Where the values of an [`Adoption`] come from.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Source {
    /// An operator has read them in the booking system, so any difference is a mistake.
    Operator {
        booking_id: String,
        /// The reference in the booking system, if it is not the reservation's id.
        booked_as: Option<String>,
    },
    /// A caller has recorded them. The booking may have changed since, and then counts.
    Caller {
        /// Only if a booking always keeps its id. Otherwise a change may have replaced it.
        booking_id: Option<String>,
    },
}

impl Adoption {
    /// Whether the operator gave an order number that is not the `stored` one.
    fn names_other_order(&self, stored: Option<&str>) -> bool {
        let is_stored = |given| stored.is_some_and(|stored| is_same_order(stored, given));
        self.order_number.as_deref().is_some_and(|given| !is_stored(given))
    }

    fn booking_id(&self) -> Option<&str> {
        match &self.source {
            Source::Operator { booking_id, .. } => Some(booking_id),
            Source::Caller { booking_id } => booking_id.as_deref(),
        }
    }

    fn booked_as(&self) -> Option<&str> {
        match &self.source {
            Source::Operator { booked_as, .. } => booked_as.as_deref(),
            Source::Caller { .. } => None,
        }
    }
}

/// The result of an adoption, or of its preview.
#[derive(Debug)]
pub struct Adopted {
    pub reservation: Reservation,
    /// What has changed in a reservation that was adopted earlier. `None`: the reservation is new.
    pub correction: Option<Correction>,
    pub warnings: Vec<String>,
}

/// The released or parked key of a booking, with its request.
struct AdoptableKey {
    record: Record,
    request: Details,
    extras: Extras,
}

/// A confirmed reservation and its booking.
struct BookingOwner {
    id: String,
    booking_id: String,
}

/// Adopts bookings for one account.
pub struct Adopter<'a> {
    operator: &'a Operator,
    system: Arc<dyn Adapter>,
    account: &'a str,
    /// The reservations that use the reference of an adoption, by its comparable form.
    owners: HashMap<String, Vec<BookingOwner>>,
}

impl<'a> Adopter<'a> {
    /// Scans the reservations once for all `adoptions`. The scan takes no lock, so it misses a
    /// booking that another operator adopts under another id afterwards.
    pub async fn prepare(
        operator: &'a Operator,
        account: &'a str,
        adoptions: &[&Adoption],
    ) -> Result<Self, OperatorError> {
        let system = operator.adapter()?;
        let adopter = Self { operator, system, account, owners: HashMap::new() };
        let mut owners = HashMap::new();
        for adoption in adoptions {
            let reference = adopter.booking_reference(adoption).await?;
            owners.insert(adopter.comparable_form(&reference), Vec::new());
        }
        reservation::for_each_booking_reference(operator.keys.db(), |reference, id, booking_id| {
            if let Some(owners) = owners.get_mut(&adopter.comparable_form(reference)) {
                owners.push(BookingOwner { id, booking_id });
            }
        })
        .await?;
        Ok(Self { owners, ..adopter })
    }

    /// Carries out one of the prepared adoptions in one commit. Without an `action`, it makes the
    /// same checks and stores nothing.
    ///
    /// # Errors
    /// Nothing was stored, unless the database failed. Repeating the adoption is always safe.
    pub async fn adopt(
        &self,
        adoption: &Adoption,
        action: Option<&OperatorAction>,
    ) -> Result<Adopted, AdoptionError> {
        if let Some(stored) = reservation::find_any(self.operator.keys.db(), &adoption.id).await? {
            return self.correct(adoption, stored, action).await;
        }
        let key = self.find_adoptable_key(adoption).await?;
        let request = key.as_ref().map(|key| &key.request);
        let reference = self.booking_reference(adoption).await?;
        let found = self.find_booking(adoption, &reference, key.as_ref()).await?;
        self.ensure_booking_is_free(&reference, &found.booking_id)?;
        let values = values::reconcile(&*self.system, adoption, request, &found)?;

        let created_at_ms = match &key {
            Some(key) => key.record.created_at_ms,
            None => created_at_ms(&adoption.id).ok_or(OperatorError::NotFound)?,
        };
        let first = Reservation {
            extras: key.as_ref().map(|key| key.extras.clone()).unwrap_or_default(),
            // The adoption copies every other value, so only a time that the request lacks remains.
            differences: found.shown.adjustments(&values.current),
            ..Reservation::new(
                adoption.id.clone(),
                self.account.to_owned(),
                values.first,
                found.booking_id,
                created_at_ms,
            )
        };
        let current = Reservation { details: values.current, ..first.clone() };
        let mut warnings = self.order_warnings(&current).await?;
        warnings.extend(values.warnings);
        warnings.extend(found.may_be_copy.then(|| MAY_BE_COPY.to_owned()));
        if let Some(action) = action {
            self.store(adoption, &first, &current, key.as_ref(), action).await?;
        }
        Ok(Adopted { reservation: current, correction: None, warnings })
    }

    /// Stores a changed booking as two versions, as a refresh would. So the `ensure` that made it
    /// still gets 200, and the `ETag` of its 201 no longer matches.
    async fn store(
        &self,
        adoption: &Adoption,
        first: &Reservation,
        current: &Reservation,
        key: Option<&AdoptableKey>,
        action: &OperatorAction,
    ) -> Result<(), OperatorError> {
        let Operator { keys, settings, .. } = self.operator;
        let response = key.map(|key| {
            let requested = Reservation { details: key.request.clone(), ..first.clone() };
            representation::created(&settings.public_base, &requested)
        });
        let completion = key.zip(response.as_deref()).map(|(key, response)| ReleasedKey {
            seen: &key.record,
            response,
            retention_ms: millis(settings.retention),
        });
        let change = (current != first).then(|| FollowedChange {
            there: current,
            action: audit_followed_change(first, current, &action.operator),
        });
        match keys.adopt(first, adoption.booked_as(), completion, change, action).await? {
            true => Ok(()),
            false => Err(OperatorError::Changed),
        }
    }

    async fn booking_reference(&self, adoption: &Adoption) -> Result<String, OperatorError> {
        match adoption.booked_as() {
            Some(reference) => Ok(reference.to_owned()),
            None => Ok(self.operator.current_booking_reference(&adoption.id).await?),
        }
    }

    fn comparable_form(&self, reference: &str) -> String {
        self.system.form_of(reference).to_ascii_uppercase()
    }

    /// The booking id alone proves nothing, because some systems give the id of a deleted booking
    /// to the next one.
    fn ensure_booking_is_free(
        &self,
        reference: &str,
        booking_id: &str,
    ) -> Result<(), AdoptionError> {
        let mut owners = self.owners.get(&self.comparable_form(reference)).into_iter().flatten();
        match owners.find(|owner| is_same_id(&owner.booking_id, booking_id)) {
            Some(owner) => Err(AdoptionError::Taken { by: owner.id.clone() }),
            None => Ok(()),
        }
    }

    /// The adoption must not contradict the key. Otherwise the caller's retry would get a
    /// reservation that it cannot read, or book its order again.
    async fn find_adoptable_key(
        &self,
        adoption: &Adoption,
    ) -> Result<Option<AdoptableKey>, AdoptionError> {
        let keys = &self.operator.keys;
        let is_open = |key: &Record| key.key_state() != KeyState::Completed && !key.is_expired();
        let Some(key) = keys.find_by_reference(&adoption.id).await?.filter(is_open) else {
            return Ok(None);
        };
        if key.account != self.account {
            return Err(AdoptionError::OtherAccount(key.account));
        }
        let (request, extras) = representation::stored_creation(&key)?;
        if adoption.names_other_order(request.client_reference.as_deref()) {
            return Err(AdoptionError::OtherOrderNumber(request.client_reference));
        }
        if is_left_to_release_job(&key, &keys.marks(&key).await?) {
            return Err(OperatorError::KeyExists.into());
        }
        self.operator.ensure_no_conflicting_call(&key, true).await.map_err(
            |error| match error {
                OperatorError::MayStillArrive { seconds } => OperatorError::NoSuchBooking(format!(
                    "our cancellation may still arrive in the next {seconds} s"
                )),
                error => error,
            },
        )?;
        Ok(Some(AdoptableKey { record: key, request, extras }))
    }
}
