//! Why a booking is not adopted. The released [`OperatorError`] can get no further variant.

use entity::database::StoreError;

use crate::booking::adapter::Fault;
use crate::engine::representation::UnreadableRequest;
use crate::operator::OperatorError;

#[derive(Debug, thiserror::Error)]
pub(crate) enum AdoptionError {
    #[error("the booking system does not confirm this booking: it has none that is confirmed")]
    NoBooking,
    #[error("the booking system does not confirm this booking: it gave no clear answer ({0})")]
    NoAnswer(Fault),
    #[error(
        "the booking waits for approval, with no decision yet; adopt it once staff have approved \
         it; until it is adopted or declined, its caller must send nothing for it, not even a \
         cancellation"
    )]
    WaitsForApproval,
    #[error(
        "BOOKING_MAPPING searches by period; add the booking's --starts-at, with --item-code, \
         --quantity and --reserved-by"
    )]
    NeedsStart,
    #[error("the booking system shows another {} for this booking", .0.join(" and "))]
    OtherValues(Vec<&'static str>),
    #[error("no reservation can have these values; check the quantity, the start and the end")]
    InvalidValues,
    #[error("this reservation was made for the account {0}")]
    OtherAccount(String),
    #[error("{}", describe_stored_number(.0.as_deref()))]
    OtherOrderNumber(Option<String>),
    #[error("this reservation has the booking {0}")]
    OtherBooking(String),
    #[error(
        "another reservation has this booking already: {by}; its caller must use that id, and \
         adopting that id adds a missing order number"
    )]
    Taken { by: String },
    #[error(
        "the reservation is being changed or cancelled, so it has no order number yet; repeat this \
         once that request is settled"
    )]
    BeingChanged,
    #[error(transparent)]
    Operator(#[from] OperatorError),
}

fn describe_stored_number(number: Option<&str>) -> String {
    match number {
        Some(number) => format!("this reservation has another order number: {number}"),
        None => {
            "this reservation was requested without an order number, and cannot get one; leave \
             the number out"
                .into()
        }
    }
}

impl From<StoreError> for AdoptionError {
    fn from(error: StoreError) -> Self {
        Self::Operator(error.into())
    }
}

impl From<UnreadableRequest> for AdoptionError {
    fn from(error: UnreadableRequest) -> Self {
        Self::Operator(error.into())
    }
}
