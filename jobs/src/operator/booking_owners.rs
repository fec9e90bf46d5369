//! Notices a mistyped booking id that belongs to another reservation.
//!
//! Without lookups, the booking system cannot verify the id that an operator enters, and a later
//! `DELETE` would cancel the other guest. The check takes no lock, so it misses an id that is
//! stored after its scan.

use std::collections::{BTreeSet, HashMap};

use entity::database::StoreError;
use entity::key::{Operation, Record};
use entity::tables::reservation;

use super::bookings::with_lowercase_uuid;
use super::{Cause, CauseCode, DeclinedAction, Finding, Operator, OperatorError};

/// An operator or a list says that this reservation has this booking.
pub(super) struct Assignment<'a> {
    pub(super) reservation_id: &'a str,
    pub(super) booking_id: &'a str,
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

/// The reservations that have each entered booking id, or would get it.
#[derive(Debug, Default)]
pub(super) struct BookingOwners(HashMap<String, Owners>);

#[derive(Debug, Default)]
struct Owners {
    confirmed: BTreeSet<String>,
    assigned: BTreeSet<String>,
}

impl BookingOwners {
    /// Returns the refusal of a finding whose booking id belongs to another reservation.
    pub(super) fn refusal_of(&self, key: &Record, finding: &Finding) -> Option<DeclinedAction> {
        let Assignment { reservation_id, booking_id } = Assignment::of(key, finding)?;
        let owners = self.0.get(&normalize_booking_id(booking_id))?;
        let is_other = |id: &&String| *id != reservation_id;
        let cause = if let Some(other) = owners.confirmed.iter().find(is_other) {
            let text = format!("the confirmed reservation {other} has this booking id already");
            Cause::with_value(CauseCode::BookingIdTaken, other, text)
        } else {
            let other = owners.assigned.iter().find(is_other)?;
            let text = format!("the list has this booking id for the reservation {other} too");
            Cause::with_value(CauseCode::BookingIdRepeated, other, text)
        };
        Some(DeclinedAction::with_cause(OperatorError::Taken, cause))
    }
}

/// Also drops spaces around an id, because a system may read `37 ` as 37.
fn normalize_booking_id(booking_id: &str) -> String {
    with_lowercase_uuid(booking_id.trim()).into_owned()
}

impl Operator {
    /// Finds the owners of all these booking ids in one scan. It finds none if a lookup verifies
    /// each id, or if two bookings may have the same id.
    pub(super) async fn read_booking_owners(
        &self,
        assignments: &[Assignment<'_>],
    ) -> Result<BookingOwners, StoreError> {
        let has_unique_ids = self.adapter().is_ok_and(|system| system.properties().has_unique_ids);
        if assignments.is_empty() || self.settings.capabilities.lookup || !has_unique_ids {
            return Ok(BookingOwners::default());
        }
        let mut by_booking = HashMap::<_, Owners>::new();
        for assignment in assignments {
            let owners = by_booking.entry(normalize_booking_id(assignment.booking_id)).or_default();
            owners.assigned.insert(assignment.reservation_id.to_owned());
        }
        reservation::for_each_confirmed(self.keys.db(), |id, booking_id| {
            if let Some(owners) = by_booking.get_mut(&normalize_booking_id(&booking_id)) {
                owners.confirmed.insert(id);
            }
        })
        .await?;
        Ok(BookingOwners(by_booking))
    }
}
