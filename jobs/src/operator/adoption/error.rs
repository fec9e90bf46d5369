//! Why a booking is not adopted.

use entity::database::StoreError;

use crate::booking::adapter::Fault;
use crate::engine::representation::UnreadableRequest;
use crate::operator::OperatorError;

#[derive(Debug, thiserror::Error)]
pub enum AdoptionError {
    #[error("the booking system does not confirm this booking: it has none that is confirmed")]
    NoBooking,
    #[error(
        "{}; the search by period can miss it without the end that its item requires, so add \
         --ends-at",
        Self::NoBooking
    )]
    NoBookingWithoutEnd,
    #[error("the booking system does not confirm this booking: it gave no clear answer ({0})")]
    NoAnswer(Fault),
    #[error(
        "the booking is pending: it waits for approval, staff have swapped its room, or its pretix \
         order is unpaid; adopt it once staff have approved it, put the room back or marked it as \
         paid; until it is adopted or declined, its caller must send nothing for it, not even a \
         cancellation"
    )]
    WaitsForApproval,
    #[error(
        "the booking {wanted} is not shown as active, but {}; if {wanted} is exactly the id that \
         the caller got, that is probably a colleague's copy: do not adopt it, because a \
         cancellation would delete that meeting; remove our reference from it, and repeat the \
         command",
        describe_copies(.other.as_deref())
    )]
    OnlyCopy { wanted: String, other: Option<String> },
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
        "the reservation is being changed or cancelled, so it is not corrected yet; repeat this \
         once that request is settled"
    )]
    BeingChanged,
    #[error(transparent)]
    Operator(#[from] OperatorError),
}

fn describe_copies(only_id: Option<&str>) -> String {
    match only_id {
        Some(id) => format!("the booking {id} has this reference"),
        None => "several others have this reference".into(),
    }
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
