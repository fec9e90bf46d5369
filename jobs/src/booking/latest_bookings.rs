//! Looks up the latest bookings of the database, to tell whether a booking system is the one that
//! made them.

use entity::database::{Database, StoreError};
use entity::tables::reservation::{self, Reservation};

use super::adapter::Adapter;
use super::{Context, Standing, Unknown};

/// One booking is not enough, because staff may have deleted it.
const BOOKINGS_TO_FIND: u64 = 5;

/// The latest confirmed reservations, newest first.
pub(super) struct LatestBookings(Vec<Reservation>);

/// What a booking system says about the [`LatestBookings`].
#[derive(PartialEq, Eq)]
pub(super) enum BookingsLookup {
    /// It shows one of them as active or ended.
    Found,
    /// The same, but it denies a newer one. Staff have deleted that, or another system has made it.
    FoundOnlyOlder,
    /// It shows one of them only in another state, as when a change waits for approval.
    FoundInOtherState,
    /// It denies each of them.
    Denied,
    /// It shows none of them, and a lookup failed.
    Failed(Unknown),
}

impl LatestBookings {
    pub(super) async fn read(db: &Database) -> Result<Self, StoreError> {
        Ok(Self(reservation::latest_confirmed(db, BOOKINGS_TO_FIND).await?))
    }

    pub(super) const fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(super) fn reservation_ids(&self) -> Vec<String> {
        self.0.iter().map(|reservation| reservation.id.clone()).collect()
    }

    pub(super) async fn look_up(&self, system: &dyn Adapter) -> BookingsLookup {
        let mut result = BookingsLookup::Denied;
        let mut if_found = BookingsLookup::Found;
        for reservation in &self.0 {
            let context = Context::of(reservation.reference(), None, Some(reservation));
            let standing = system.standing(&context).await;
            match standing.unwrap_or_else(|why| Standing::Unknown(why.into())) {
                Standing::Booked(_) | Standing::Ended { .. } => return if_found,
                Standing::NotFound => if_found = BookingsLookup::FoundOnlyOlder,
                Standing::Other => result = BookingsLookup::FoundInOtherState,
                Standing::Unknown(why) if result != BookingsLookup::FoundInOtherState => {
                    result = BookingsLookup::Failed(why);
                }
                Standing::Unknown(_) => {}
            }
        }
        result
    }
}
