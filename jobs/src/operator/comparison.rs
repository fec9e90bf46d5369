//! Compares listed bookings with their reservations, in batches of two statements.

use std::collections::{HashMap, HashSet};

use entity::database::StoreError;
use entity::key::{KeyState, Operation};
use entity::lifecycle::Keys;
use entity::tables::reservation::{self, Status, Summary};

use super::bookings::{Difference, ListedBooking, ListedStatus, is_left_to_release_job};
use crate::booking::is_same_id;

/// Rows of a list per batch. On SQLite a batch is padded to a power of two, so this is one.
pub(crate) const BATCH_SIZE: usize = 512;

/// The state of a key that an adoption would complete.
#[derive(Debug, Clone, Copy)]
pub(crate) enum AdoptableState {
    Parked,
    Released,
}

/// What the database has about some reservations, by their ids.
#[derive(Debug, Default)]
pub(crate) struct StoredBatch {
    reservations: HashMap<String, Summary>,
    /// The release job will make these reservations if they have a booking.
    being_created: HashSet<String>,
    /// A change or a cancellation is in progress, which may remove a difference. A parked one never
    /// will.
    being_changed: HashSet<String>,
    /// The state and the account of each key that an adoption would complete.
    adoptable: HashMap<String, (AdoptableState, String)>,
}

impl StoredBatch {
    pub(crate) async fn read(keys: &Keys, ids: &[&str]) -> Result<Self, StoreError> {
        // The keys come first. One that completes between the two reads has stored its reservation
        // by then. In the other order, neither read would show it, and its booking would look lost.
        let uncompleted = keys.find_uncompleted(ids).await?;
        let summaries = reservation::summaries(keys.db(), ids).await?;
        let reservations = summaries.into_iter().map(|ours| (ours.id.clone(), ours)).collect();
        let mut batch = Self { reservations, ..Self::default() };
        for (key, marks) in uncompleted {
            if is_left_to_release_job(&key, &marks) {
                batch.being_created.insert(key.reference.clone());
                if key.operation != Operation::Create {
                    batch.being_changed.insert(key.reservation_id.clone());
                }
            }
            let state = match key.key_state() {
                KeyState::OutcomeUnknown => AdoptableState::Parked,
                // A retry uses this reference again, until the key expires.
                KeyState::Released if !key.is_expired() => AdoptableState::Released,
                _ => continue,
            };
            batch.adoptable.insert(key.reference, (state, key.account));
        }
        Ok(batch)
    }

    pub(crate) fn compare(
        &self,
        listed: &ListedBooking,
        status: ListedStatus<'_>,
    ) -> Option<Difference> {
        let Some(ours) = self.reservations.get(&listed.reference) else {
            let is_missing = status != ListedStatus::Cancelled
                && !self.being_created.contains(&listed.reference);
            return is_missing.then(|| Difference::Missing(listed.clone()));
        };
        if !is_same_id(&ours.booking_id, &listed.booking_id) {
            return Some(Difference::OtherBooking(listed.clone(), ours.booking_id.clone()));
        }
        match (ours.status, status == ListedStatus::Confirmed) {
            (Status::Confirmed, false) if !self.being_changed.contains(&ours.id) => {
                Some(Difference::NotConfirmed(listed.clone()))
            }
            (Status::Cancelled, true) => Some(Difference::NotCancelled(listed.clone())),
            _ => None,
        }
    }

    /// Returns the quantity of a confirmed reservation, if its booking has another one and no
    /// change is in progress.
    pub(crate) fn other_quantity(&self, id: &str, listed: i32) -> Option<i64> {
        let ours = self.reservations.get(id)?;
        let differs = ours.status == Status::Confirmed && ours.quantity != i64::from(listed);
        (differs && !self.being_changed.contains(id)).then_some(ours.quantity)
    }

    /// Returns the state and the account of this reservation's key, if it is parked or released.
    pub(crate) fn adoptable_key(&self, id: &str) -> Option<(AdoptableState, &str)> {
        self.adoptable.get(id).map(|(state, account)| (*state, account.as_str()))
    }
}
