//! Notices a mistyped booking id that belongs to another reservation, or only looks like such an id.
//!
//! Unless a lookup shows the id for this key, nothing else verifies it, and a later `DELETE` could
//! cancel the other guest. The check takes no lock, so it misses an id that is stored after its
//! scan.

use std::collections::HashMap;

use entity::database::{Database, StoreError};
use entity::key::{Operation, Record};
use entity::search::look_alike_form;
use entity::tables::reservation::{self, Status};
use tokio::sync::OnceCell;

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

/// A reservation that has a booking id.
#[derive(Debug)]
struct Owner {
    id: String,
    status: Status,
}

impl Owner {
    fn refusal(&self) -> Cause {
        let Self { id, status } = self;
        let cause = |text| Cause::with_value(CauseCode::BookingIdTaken, id, text);
        match status {
            Status::Confirmed => cause(format!(
                "the confirmed reservation {id} has this booking id already, or one that looks \
                 like it; check the id; if you have mixed up two keys, swap the contents of their \
                 bookings in the booking system, and then enter the other booking's id"
            )),
            Status::Cancelled => cause(format!(
                "the cancelled reservation {id} has this booking id already, or one that looks \
                 like it; check the id, and that the booking is active; only if the booking system \
                 has given the id out again, use `keys resolve --force`"
            ))
            .with_subcode(CauseCode::BookingIdCancelled),
        }
    }
}

/// The reservations that have each entered booking id, or would get it. Both maps have the
/// [`look_alike_form`] of the id as their key.
#[derive(Debug, Default)]
pub(super) struct BookingOwners {
    assigned: Multimap,
    /// One scan reads them for all ids. It runs only if a lookup leaves an id unverified.
    stored: OnceCell<HashMap<String, Owner>>,
}

impl BookingOwners {
    pub(super) fn of<'a>(assignments: impl IntoIterator<Item = Assignment<'a>>) -> Self {
        let assigned = assignments.into_iter().map(|Assignment { reservation_id, booking_id }| {
            (look_alike_form(booking_id), reservation_id.to_owned())
        });
        Self { assigned: assigned.collect(), stored: OnceCell::new() }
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
        let stored = self.stored.get_or_try_init(|| self.read_stored(db)).await?;
        let form = look_alike_form(booking_id);
        let cause = if let Some(owner) = stored.get(&form).filter(|it| it.id != reservation_id) {
            owner.refusal()
        } else if let Some(other) = self.assigned.get(&form).find(|id| *id != reservation_id) {
            let text = format!(
                "the list has this booking id, or one that looks like it, for the reservation \
                 {other} too"
            );
            Cause::with_value(CauseCode::BookingIdRepeated, other, text)
        } else {
            return Ok(());
        };
        Err(OperatorError::Declined(cause))
    }

    /// Keeps one owner per entered id, if possible a confirmed one. So the memory does not grow with
    /// the table.
    async fn read_stored(&self, db: &Database) -> Result<HashMap<String, Owner>, StoreError> {
        let mut stored = HashMap::new();
        reservation::for_each_booking_id(db, |id, booking_id, status| {
            let form = look_alike_form(booking_id);
            let is_entered = self.assigned.get(&form).next().is_some();
            if is_entered && (status == Status::Confirmed || !stored.contains_key(&form)) {
                stored.insert(form, Owner { id, status });
            }
        })
        .await?;
        Ok(stored)
    }
}
