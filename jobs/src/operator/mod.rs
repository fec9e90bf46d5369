//! What an operator can do with a key: find it, look at its history, and settle it by hand if
//! nobody else can.

mod booking_check;
pub mod booking_list;
pub mod bookings;
#[doc(hidden)]
pub mod cancel;
mod cause;
pub mod cli;
mod find;
pub mod many;
pub mod person;
pub mod refresh;
mod resolve;
#[doc(hidden)]
pub mod story;

use std::sync::Arc;

use entity::database::StoreError;
use entity::key::{KeyState, Operation};
use entity::lifecycle::Keys;

pub use cause::Cause;

pub use find::{History, KeyName, KeyTrace};
// The name of earlier releases.
#[doc(hidden)]
pub use find::KeyTrace as Found;

use crate::booking::BookingSystem;
use crate::booking::adapter::{self, Adapter};
use crate::engine::representation::UnreadableRequest;
use crate::engine::settle::{SettleSettings, Settler};
use crate::gate::Priority;

/// What the operator found out about an unknown key.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Finding {
    /// The booking system has done what the request asked for. The text is the id of its booking,
    /// which matters only for a creation.
    Booked(String),
    NotBooked,
}

impl Finding {
    /// The words for the audit.
    #[must_use]
    pub fn said(&self, operation: Operation) -> String {
        match (operation, self) {
            (Operation::Create, Self::Booked(id)) => format!("booked as {id}"),
            (Operation::Create, Self::NotBooked) => "not booked".into(),
            (Operation::Change, Self::Booked(_)) => "changed".into(),
            (Operation::Change, Self::NotBooked) => "not changed".into(),
            (Operation::Cancel, Self::Booked(_)) => "cancelled".into(),
            (Operation::Cancel, Self::NotBooked) => "not cancelled".into(),
        }
    }
}

/// Why an operator's command failed. It changed nothing.
#[derive(Debug, thiserror::Error)]
pub enum OperatorError {
    #[error("there is no such key")]
    NotFound,
    #[error("the key has expired; `keys show` prints what remains")]
    Expired,
    #[error("BOOKING_URL is not set, so the booking system cannot be asked")]
    NoBookingSystem,
    #[error("the booking system does not confirm this: {0}; use --force if you are sure")]
    Contradicted(String),
    #[error(
        "a request for this key may still reach the booking system in the next {seconds} s; wait, \
         or use --force"
    )]
    MayStillArrive { seconds: i64 },
    #[error(
        "the booking system supports neither lookups nor deduplication (BOOKING_LOOKUP, \
         BOOKING_IDEMPOTENT); check there yourself"
    )]
    NothingToAsk,
    #[error("the key is {0}; only an outcome_unknown key can be changed by hand")]
    NotUnknown(KeyState),
    #[error("the key changed, or the release job is working on it; run `keys show` and try again")]
    Changed,
    #[error("the booking system does not confirm this booking: {0}")]
    NoSuchBooking(String),
    #[error(
        "the booking system does not show enough of the booking; add --item-code, --quantity and \
         --reserved-by"
    )]
    NotDescribed,
    #[error(
        "the booking system shows other values for this booking; leave out --item-code, --quantity \
         and --reserved-by"
    )]
    DescribedOtherwise,
    #[error("several accounts sent this key; add --account")]
    Ambiguous,
    #[error("several reservations have this client_reference; name one by its id")]
    SeveralReservations,
    #[error("the key of this booking still exists, so the release job makes its reservation")]
    KeyExists,
    #[error("there is a reservation with this id already")]
    Exists,
    #[error("another reservation has this booking already")]
    Taken,
    #[error("the list cannot be complete until a time that has not come yet")]
    ListOfTheFuture,
    #[error(
        "the list is not complete: it lacks the booking {booking} of the confirmed reservation \
         {reservation}"
    )]
    Incomplete { reservation: String, booking: String },
    #[error("no reservation and no key has exactly this name{0}")]
    Nobody(String),
    #[error(
        "nothing was erased: the stored requests of {0} keys may still be needed, because their \
         outcome is unknown; try again later"
    )]
    Unsettled(u64),
    #[error(transparent)]
    Unreadable(#[from] UnreadableRequest),
    #[error(transparent)]
    Store(#[from] StoreError),
}

impl OperatorError {
    /// The message without its advice, which is for somebody who works on a single key at the
    /// command line. Only the log has the words of the database.
    #[must_use]
    pub fn cause(&self) -> String {
        if let Self::Store(error) = self {
            tracing::warn!(%error, "a database operation failed");
            return "the database failed".into();
        }
        self.to_string().split("; ").next().unwrap_or_default().to_owned()
    }
}

/// An operator's access to the keys. Clones share everything.
#[derive(Debug, Clone)]
pub struct Operator {
    pub keys: Keys,
    /// `None` if `BOOKING_URL` is not set.
    pub booking: Option<Arc<dyn BookingSystem>>,
    pub settings: SettleSettings,
}

impl Operator {
    /// Uses the keys and the booking system of these workers.
    #[must_use]
    pub fn of(settler: &Settler) -> Self {
        Self {
            keys: settler.keys().clone(),
            booking: Some(settler.gated_booking(Priority::Settling)),
            settings: settler.settings().clone(),
        }
    }

    fn adapter(&self) -> Result<Arc<dyn Adapter>, OperatorError> {
        self.booking.clone().map(adapter::of).ok_or(OperatorError::NoBookingSystem)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_reason_for_a_key_has_no_advice_and_no_words_of_the_database() {
        assert_eq!(
            OperatorError::Store(StoreError::Unreadable("SELECT".into())).cause(),
            "the database failed"
        );
        assert_eq!(OperatorError::NotUnknown(KeyState::Completed).cause(), "the key is completed");
    }
}
