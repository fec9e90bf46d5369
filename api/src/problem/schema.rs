//! How the API description shows a problem. [`Problem`](super::Problem) makes the responses.

use jobs::engine::representation::ReservationBody;
use poem_openapi::{Enum, Object};

use crate::problem::{Code, FieldError, Retry};

/// An error response (RFC 9457).
#[derive(Debug, Clone, Object)]
#[oai(rename = "Problem")]
pub(crate) struct ProblemBody {
    /// URL of a page that explains this problem: `/problems/{code}`.
    #[oai(rename = "type")]
    pub kind: String,
    /// Short name of the problem, in English, or in Japanese if `Accept-Language` prefers it.
    pub title: String,
    /// The status code of this response.
    #[oai(validator(minimum(value = "400"), maximum(value = "599")))]
    pub status: i32,
    /// Explains this occurrence of the problem, in English.
    pub detail: String,
    /// Identifies the problem for programs.
    pub code: Code,
    /// Advice for the caller.
    pub retry: Retry,
    /// URL of the reservation that the problem is about.
    pub instance: Option<String>,
    /// Only with `request-invalid`: every error that was found.
    pub errors: Option<Vec<FieldError>>,
    /// Only with `key-reused` and `reference-reused`: JSON Pointers to the fields that differ from the first request.
    pub mismatch: Option<Vec<String>>,
    /// Only with `reference-reused`, and only if the order has one: its reservation as it is now.
    pub reservation: Option<ReservationBody>,
    /// Only with `booking-rejected`, and only if the booking system said why.
    pub reason: Option<RefusalReason>,
    /// Only with `booking-rejected`: the words of the booking system, for people. At most 200 characters, in its language.
    #[oai(validator(max_length = 200))]
    pub reason_text: Option<String>,
}

/// Why the booking system refused.
///
/// - `sold_out`: nothing is left.
/// - `not_available`: the item cannot be booked, or not at this time.
/// - `too_many`: the quantity is larger than what is left or allowed.
/// - `other`: anything else.
#[derive(Debug, Clone, Copy, Enum)]
#[oai(rename_all = "snake_case")]
pub(crate) enum RefusalReason {
    SoldOut,
    NotAvailable,
    TooMany,
    Other,
}
