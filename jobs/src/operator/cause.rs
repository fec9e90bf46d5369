//! Why something cannot be done: a sentence for people, and a code for programs. The console
//! translates by the code.

use super::{CauseCode, OperatorError};

#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{text}")]
pub struct Cause {
    /// Stays the same when the sentence changes.
    pub code: CauseCode,
    /// Names a special case of the `code` that needs other advice. Programs that know only the
    /// code keep working.
    pub subcode: Option<CauseCode>,
    /// The part of the sentence that varies, such as a booking id or a time.
    pub value: Option<String>,
    /// In English.
    pub text: String,
}

impl Cause {
    pub(super) fn new(code: CauseCode, text: impl Into<String>) -> Self {
        Self { code, subcode: None, value: None, text: text.into() }
    }

    pub(crate) fn parked() -> Self {
        Self::new(
            CauseCode::Parked,
            "the key was parked after a restore or a move, so only a person settles it; after a \
             move, ask the old booking system, because the new one may deny a booking that exists",
        )
    }

    pub(super) fn with_value(
        code: CauseCode,
        value: &(impl ToString + ?Sized),
        text: impl Into<String>,
    ) -> Self {
        Self { value: Some(value.to_string()), ..Self::new(code, text) }
    }

    pub(super) fn with_subcode(self, subcode: CauseCode) -> Self {
        Self { subcode: Some(subcode), ..self }
    }
}

impl OperatorError {
    /// Says what is wrong, without the advice for the command line. Only the log has the words of
    /// the database.
    pub fn cause(&self) -> Cause {
        let (code, value) = match self {
            Self::Declined(cause) => return cause.clone(),
            Self::NotFound => (CauseCode::NoSuchKey, None),
            Self::Expired => (CauseCode::KeyExpired, None),
            Self::NoBookingSystem => (CauseCode::NoBookingSystem, None),
            Self::Contradicted(said) => (said.code, said.value.clone()),
            Self::MayStillArrive { seconds } => {
                (CauseCode::MayStillArrive, Some(seconds.to_string()))
            }
            Self::NothingToAsk => (CauseCode::NothingToAsk, None),
            Self::NotUnknown(state) => (CauseCode::KeyNotUnknown, Some(state.to_string())),
            Self::Changed => (CauseCode::KeyChanged, None),
            Self::Ambiguous => (CauseCode::SeveralAccounts, None),
            Self::SeveralReservations => (CauseCode::SeveralReservations, None),
            Self::ListOfTheFuture => (CauseCode::ListOfTheFuture, None),
            Self::Incomplete { booking, .. } => {
                (CauseCode::ListLacksBooking, Some(booking.clone()))
            }
            Self::Store(error) => {
                tracing::warn!(%error, "a database operation failed");
                (CauseCode::DatabaseFailed, None)
            }
            // The console neither adopts nor erases.
            Self::NoSuchBooking(_)
            | Self::NotDescribed
            | Self::KeyExists
            | Self::Exists
            | Self::Nobody(_)
            | Self::Unsettled(_)
            | Self::Unreadable(_) => (CauseCode::Other, None),
        };
        Cause { value, ..Cause::new(code, self.problem_text()) }
    }
}
