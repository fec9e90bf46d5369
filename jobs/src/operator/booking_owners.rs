//! Notices a mistyped booking id that belongs to another reservation.
//!
//! Unless a lookup shows the id for this key, nothing else verifies it, and a later `DELETE` could
//! cancel the other guest. The check takes no lock, so it misses an id that is stored after its
//! scan.

use entity::database::{Database, StoreError};
use entity::key::{Operation, Record};
use entity::tables::reservation;
use tokio::sync::OnceCell;

use super::bookings::with_lowercase_uuid;
use super::multimap::Multimap;
use super::{Cause, CauseCode, Finding, OperatorError};

/// An operator or a list says that this reservation has this booking.
pub(super) struct Assignment<'a> {
    pub(crate) reservation_id: &'a str,
    pub(crate) booking_id: &'a str,
}

impl<'a> Assignment<'a> {
    /// Only a creation stores the id of a finding.
    pub(super) fn of(key: &'a Record, finding: &'a Finding) -> Option<Self> {
        match (key.operation, finding) {
            (Operation::Create, Finding::Booked(booking_id)) => {
                Some(Self { reservation_id: &key.reservation_id, booking_id })
            }
            _ => None,
        }
    }
}

/// The ids of reservations, by booking id.
type Owners = Multimap;

/// The reservations that have each entered booking id, or would get it.
#[derive(Debug, Default)]
pub(super) struct BookingOwners {
    assigned: Owners,
    /// One scan reads them for all ids. It runs only if a lookup leaves an id unverified.
    confirmed: OnceCell<Owners>,
}

impl BookingOwners {
    pub(super) fn of<'a>(assignments: impl IntoIterator<Item = Assignment<'a>>) -> Self {
        let assigned = assignments.into_iter().map(|Assignment { reservation_id, booking_id }| {
            (normalize_booking_id(booking_id), reservation_id.to_owned())
        });
        Self { assigned: assigned.collect(), confirmed: OnceCell::new() }
    }

    /// Refuses a finding whose booking id belongs to another reservation.
    pub(super) async fn check(
        &self,
        db: &Database,
        key: &Record,
        finding: &Finding,
    ) -> Result<(), OperatorError> {
        let Some(Assignment { reservation_id, booking_id }) = Assignment::of(key, finding) else {
            return Ok(());
        };
        let confirmed = self.confirmed.get_or_try_init(|| self.read_confirmed(db)).await?;
        let booking_id = normalize_booking_id(booking_id);
        let other_in = |owners: &Owners| {
            owners.get(&booking_id).find(|id| *id != reservation_id).map(str::to_owned)
        };
        let cause = if let Some(other) = other_in(confirmed) {
            let text = format!("the confirmed reservation {other} has this booking id already");
            Cause::with_value(CauseCode::BookingIdTaken, &other, text)
        } else if let Some(other) = other_in(&self.assigned) {
            let text = format!("the list has this booking id for the reservation {other} too");
            Cause::with_value(CauseCode::BookingIdRepeated, &other, text)
        } else {
            return Ok(());
        };
        Err(OperatorError::Declined(cause))
    }

    async fn read_confirmed(&self, db: &Database) -> Result<Owners, StoreError> {
        let mut confirmed = Vec::new();
        reservation::for_each_confirmed(db, |id, booking_id| {
            let booking_id = normalize_booking_id(&booking_id);
            if self.assigned.get(&booking_id).next().is_some() {
                confirmed.push((booking_id, id));
            }
        })
        .await?;
        Ok(Owners::from_iter(confirmed))
    }
}

/// Also drops spaces around an id, because a system may read `37 ` as 37.
fn normalize_booking_id(booking_id: &str) -> String {
    with_lowercase_uuid(booking_id.trim()).into_owned()
}
