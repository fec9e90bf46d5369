//! Why something cannot be done: a sentence for people, and a code for programs. The console
//! translates by the code.

use super::{CauseCode, OperatorError};

#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{text}")]
#[non_exhaustive]
pub struct Cause {
    /// Stays the same when the sentence changes.
    pub code: &'static str,
    /// Names a special case of the `code` that needs other advice. Programs that know only the
    /// code keep working.
    #[doc(hidden)]
    pub subcode: Option<&'static str>,
    /// The part of the sentence that varies, such as a booking id or a time.
    pub value: Option<String>,
    /// In English.
    pub text: String,
}

impl Cause {
    pub(super) fn new(code: CauseCode, text: impl Into<String>) -> Self {
        Self { code: code.as_str(), subcode: None, value: None, text: text.into() }
    }

    pub(super) fn parked() -> Self {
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
        Self { subcode: Some(subcode.as_str()), ..self }
    }

    pub(super) fn has_code(&self, code: CauseCode) -> bool {
        self.code == code.as_str()
    }
}

/// What the booking system says against an operator.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Contradiction {
    pub(crate) code: CauseCode,
    /// `{}` stands for the value.
    pub(crate) words: &'static str,
}

impl Contradiction {
    pub(super) const HELD: Self = Self {
        code: CauseCode::BookingHeld,
        words: "it holds the booking and waits for a confirmation",
    };
    pub(super) const INCONCLUSIVE: Self =
        Self { code: CauseCode::NoClearAnswer, words: "it gave no clear answer ({})" };
    pub(super) const BOOKED: Self =
        Self { code: CauseCode::BookingExists, words: "it has the booking {}" };
    pub(super) const NOT_BOOKED: Self =
        Self { code: CauseCode::NoSuchBooking, words: "it has no such booking" };
    pub(super) const CHANGED: Self =
        Self { code: CauseCode::ChangeShown, words: "its booking shows the change" };
    pub(super) const NOT_CHANGED: Self =
        Self { code: CauseCode::ChangeNotShown, words: "its booking does not show the change" };
    pub(crate) const ALL: [Self; 6] = [
        Self::HELD,
        Self::INCONCLUSIVE,
        Self::BOOKED,
        Self::NOT_BOOKED,
        Self::CHANGED,
        Self::NOT_CHANGED,
    ];

    pub(super) fn error(self, value: &str) -> DeclinedAction {
        DeclinedAction {
            error: OperatorError::Contradicted(self.words.replace("{}", value)),
            contradiction: Some((self.code, self.words.contains("{}").then(|| value.into()))),
            instead: None,
        }
    }
}

/// An error, with the code that [`OperatorError::Contradicted`] has no room for.
#[derive(Debug, thiserror::Error)]
#[error("{}", instead.as_deref().map_or_else(|| error.to_string(), Cause::to_string))]
pub struct DeclinedAction {
    pub error: OperatorError,
    contradiction: Option<(CauseCode, Option<String>)>,
    /// A cause for which [`OperatorError`] has no variant.
    instead: Option<Box<Cause>>,
}

impl<E: Into<OperatorError>> From<E> for DeclinedAction {
    fn from(error: E) -> Self {
        Self { error: error.into(), contradiction: None, instead: None }
    }
}

impl DeclinedAction {
    pub(super) fn with_cause(nearest: OperatorError, cause: Cause) -> Self {
        Self { instead: Some(Box::new(cause)), ..nearest.into() }
    }

    #[must_use]
    pub fn cause(&self) -> Cause {
        let instead = self.instead.as_deref().cloned();
        instead.unwrap_or_else(|| Cause::of(&self.error, self.contradiction.clone()))
    }
}

impl Cause {
    pub(crate) fn of(
        error: &OperatorError,
        contradiction: Option<(CauseCode, Option<String>)>,
    ) -> Self {
        let (code, value) = match error {
            OperatorError::NotFound => (CauseCode::NoSuchKey, None),
            OperatorError::Expired => (CauseCode::KeyExpired, None),
            OperatorError::NoBookingSystem => (CauseCode::NoBookingSystem, None),
            OperatorError::Contradicted(_) => contradiction.unwrap_or((CauseCode::Other, None)),
            OperatorError::MayStillArrive { seconds } => {
                (CauseCode::MayStillArrive, Some(seconds.to_string()))
            }
            OperatorError::NothingToAsk => (CauseCode::NothingToAsk, None),
            OperatorError::NotUnknown(state) => (CauseCode::KeyNotUnknown, Some(state.to_string())),
            OperatorError::Changed => (CauseCode::KeyChanged, None),
            OperatorError::Ambiguous => (CauseCode::SeveralAccounts, None),
            OperatorError::SeveralReservations => (CauseCode::SeveralReservations, None),
            OperatorError::ListOfTheFuture => (CauseCode::ListOfTheFuture, None),
            OperatorError::Incomplete { booking, .. } => {
                (CauseCode::ListLacksBooking, Some(booking.clone()))
            }
            OperatorError::Store(_) => (CauseCode::DatabaseFailed, None),
            // The console neither adopts nor erases.
            OperatorError::NoSuchBooking(_)
            | OperatorError::NotDescribed
            | OperatorError::DescribedOtherwise
            | OperatorError::KeyExists
            | OperatorError::Exists
            | OperatorError::Taken
            | OperatorError::Nobody(_)
            | OperatorError::Unsettled(_)
            | OperatorError::Unreadable(_) => (CauseCode::Other, None),
        };
        Self { value, ..Self::new(code, error.cause()) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_contradiction_keeps_its_code_and_its_value() {
        for contradiction in Contradiction::ALL {
            let declined = contradiction.error("BK (1)");
            let cause = declined.cause();
            assert_eq!(cause, Cause::from(&declined.error));
            assert_eq!(
                (cause.code, cause.value.as_deref()),
                (
                    contradiction.code.as_str(),
                    contradiction.words.contains("{}").then_some("BK (1)")
                )
            );
        }
    }
}
