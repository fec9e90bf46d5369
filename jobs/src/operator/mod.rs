//! What an operator can do with a key: find it, look at its history, and settle it by hand if
//! nobody else can.

pub mod adoption;
mod advice;
mod altered_ids;
pub mod attention;
pub(crate) mod booking_check;
pub mod booking_list;
mod booking_owners;
pub mod bookings;
pub mod cancel;
mod cause;
mod cause_code;
pub(crate) mod comparison;
mod find;
mod interrupted;
pub mod many;
mod multimap;
pub(crate) mod name_clash;
pub(crate) mod orphans;
pub(crate) mod outage;
pub mod person;
pub mod question;
pub mod refresh;
pub(crate) mod refresh_counts;
pub mod refusal;
mod release_warning;
mod repeated_change;
pub mod reservation_detail;
mod resolve;
mod versions;
mod words;

use std::sync::Arc;

use entity::database::StoreError;
use entity::key::{KeyState, Operation};
use entity::lifecycle::Keys;
use entity::tables::audit_word::AuditWord;

pub use cause::Cause;
pub use cause_code::CauseCode;
pub use release_warning::SettleWarnings;

pub use find::{History, KeyName, KeyTrace};

use crate::booking::adapter::Adapter;
use crate::engine::representation::UnreadableRequest;
use crate::engine::settle::{SettleSettings, Settler};
use crate::limiter::Priority;

/// What the operator found out about an unknown key.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Finding {
    /// The booking system has done what the request asked for. The text is the id of its booking,
    /// which matters only for a creation.
    Booked(String),
    NotBooked,
}

impl Finding {
    /// The words for the audit log.
    pub fn said(&self, operation: Operation) -> String {
        let word = self.audit_word(operation);
        match (word, self) {
            (AuditWord::BookedAs, Self::Booked(id)) => word.followed_by(id),
            _ => word.into(),
        }
    }

    const fn audit_word(&self, operation: Operation) -> AuditWord {
        match (operation, self) {
            (Operation::Create, Self::Booked(_)) => AuditWord::BookedAs,
            (Operation::Create, Self::NotBooked) => AuditWord::NotBooked,
            (Operation::Change, Self::Booked(_)) => AuditWord::Changed,
            (Operation::Change, Self::NotBooked) => AuditWord::NotChanged,
            (Operation::Cancel, Self::Booked(_)) => AuditWord::Cancelled,
            (Operation::Cancel, Self::NotBooked) => AuditWord::NotCancelled,
        }
    }
}

/// Why an operator's command failed. It changed nothing.
#[derive(Debug, thiserror::Error)]
#[error("{}", self.message())]
pub enum OperatorError {
    NotFound,
    Expired,
    NoBookingSystem,
    /// The booking system says this against the operator.
    Contradicted(Cause),
    /// The cause has its own advice.
    Declined(Cause),
    MayStillArrive {
        seconds: i64,
    },
    NothingToAsk,
    NotUnknown(KeyState),
    Changed,
    NoSuchBooking(String),
    NotDescribed,
    Ambiguous,
    SeveralReservations,
    KeyExists,
    Exists,
    ListOfTheFuture,
    Incomplete {
        reservation: String,
        booking: String,
    },
    Nobody(String),
    Unsettled(u64),
    #[error(transparent)]
    Unreadable(#[from] UnreadableRequest),
    #[error(transparent)]
    Store(#[from] StoreError),
}

/// An operator's access to the keys. Clones share everything.
#[derive(Debug, Clone)]
pub struct Operator {
    pub keys: Keys,
    /// `None` if `BOOKING_URL` is not set.
    pub booking: Option<Arc<dyn Adapter>>,
    pub settings: SettleSettings,
}

impl Operator {
    /// Uses the keys and the booking system of these workers.
    pub fn of(settler: &Settler) -> Self {
        let adapter = settler.limited_adapter(Priority::Settling);
        Self::new(settler.keys().clone(), Some(adapter), Arc::unwrap_or_clone(settler.settings()))
    }

    pub(crate) fn new(
        keys: Keys,
        adapter: Option<impl Adapter + 'static>,
        settings: SettleSettings,
    ) -> Self {
        let booking = adapter.map(|adapter| Arc::new(adapter) as Arc<dyn Adapter>);
        Self { keys, booking, settings }
    }

    pub(crate) fn adapter(&self) -> Result<Arc<dyn Adapter>, OperatorError> {
        self.booking.clone().ok_or(OperatorError::NoBookingSystem)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_reason_for_a_key_has_no_advice_and_no_words_of_the_database() {
        assert_eq!(
            OperatorError::Store(StoreError::Unreadable("SELECT".into())).cause().text,
            "the database failed"
        );
        assert_eq!(
            OperatorError::NotUnknown(KeyState::Completed).cause().text,
            "the key is completed"
        );
    }
}
