//! The words of an [`OperatorError`]: what is wrong, and what to do about it.

use super::OperatorError;

impl OperatorError {
    pub(super) fn message(&self) -> String {
        self.advice().map_or_else(
            || self.problem_text(),
            |advice| format!("{}; {advice}", self.problem_text()),
        )
    }

    pub(super) fn problem_text(&self) -> String {
        match self {
            Self::Declined(cause) => cause.to_string(),
            Self::NotFound => "there is no such key".into(),
            Self::Expired => "the key has expired".into(),
            Self::NoBookingSystem => {
                "BOOKING_URL is not set, so the booking system cannot be asked".into()
            }
            Self::Contradicted(said) => format!("the booking system does not confirm this: {said}"),
            Self::MayStillArrive { seconds } => format!(
                "a request for this key may still reach the booking system in the next {seconds} s"
            ),
            Self::NothingToAsk => {
                "the booking system supports neither lookups nor deduplication (BOOKING_LOOKUP, \
                 BOOKING_IDEMPOTENT, or BOOKING_MAPPING)"
                    .into()
            }
            Self::NotUnknown(state) => format!("the key is {state}"),
            Self::Changed => "the key changed, or the release job is working on it".into(),
            Self::NoSuchBooking(said) => {
                format!("the booking system does not confirm this booking: {said}")
            }
            Self::NotDescribed => "the booking system does not show enough of the booking".into(),
            Self::Ambiguous => "several accounts sent this key".into(),
            Self::SeveralReservations => "several reservations have this client_reference".into(),
            Self::KeyExists => {
                "the key of this booking still exists, so the release job makes its reservation"
                    .into()
            }
            Self::Exists => "there is a reservation with this id already".into(),
            Self::ListOfTheFuture => {
                "the list cannot be complete until a time that has not come yet".into()
            }
            Self::Incomplete { reservation, booking } => format!(
                "the list is not complete: it lacks the booking {booking} of the confirmed \
                 reservation {reservation}"
            ),
            Self::Nobody(similar) => {
                format!("no reservation and no key has exactly this name{similar}")
            }
            Self::Unsettled(keys) => format!(
                "nothing was erased: the stored requests of {keys} keys may still be needed, \
                 because their outcome is unknown"
            ),
            Self::Unreadable(error) => error.to_string(),
            Self::Store(_) => "the database failed".into(),
        }
    }

    /// For somebody who works on a single key at the command line.
    const fn advice(&self) -> Option<&'static str> {
        Some(match self {
            Self::Expired => "`keys show` prints what remains",
            Self::Contradicted(_) => {
                "check the booking system again; --force overrules it, and a wrong finding can \
                 book twice or leave a booking active"
            }
            Self::MayStillArrive { .. } => {
                "wait that long, and then check the booking system again, because the request may \
                 take effect meanwhile"
            }
            Self::NothingToAsk => "check there yourself",
            Self::NotUnknown(_) => "only an outcome_unknown key can be changed by hand",
            Self::Changed => "run `keys show`, and check the booking system again",
            Self::NotDescribed => "add --item-code, --quantity and --reserved-by",
            Self::Ambiguous => "add --account",
            Self::SeveralReservations => "name one by its id",
            Self::Unsettled(_) => {
                "settle those that `attention list` shows, because only a person can; stop one that \
                 waits for the booking system with `reservations cancel`, or wait for the others, \
                 and then try again"
            }
            _ => return None,
        })
    }
}
