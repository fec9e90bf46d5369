//! The operations on reservations: create, change, cancel, read and list.

mod change;
mod create;
pub mod fields;
mod read;

use entity::tables::reservation::Details;
use poem::{Request, Result};
use poem_openapi::param::Path;
use poem_openapi::{Enum, OpenApi, Tags};

use crate::auth::Caller;
use crate::body::StrictJson;
use crate::openapi::parameters::{HeaderParameter, KeyParameter, QueryParameter};
use crate::openapi::responses::{Documented, documented};
use crate::openapi::schemas::{ReservationBody, ReservationListBody};
use fields::Change;

pub struct ReservationsApi;

#[derive(Tags)]
enum Tag {
    /// Create, change, cancel and read reservations.
    Reservations,
}

/// State of the reservations to list.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Enum)]
#[oai(rename = "ReservationStatusFilter", rename_all = "lowercase")]
pub enum StatusFilter {
    Confirmed,
    Cancelled,
}

#[OpenApi(tag = "Tag::Reservations")]
impl ReservationsApi {
    /// Create a reservation
    ///
    /// Books at most once for each key, even after crashes, timeouts and retries. Create one key for each booking that
    /// you intend, before the first attempt. Send the same request with the same key until you get a final response.
    #[oai(path = "/reservations", method = "post", operation_id = "createReservation")]
    async fn create(
        &self,
        request: &Request,
        caller: Caller,
        /// One key per intended booking, reused for every retry: a quoted string of 1 to 255 visible ASCII characters.
        #[oai(name = "Idempotency-Key")]
        key: KeyParameter,
        /// `wait=N`: wait up to N seconds for the response. `respond-async`: respond with 202 immediately (RFC 7240).
        #[oai(name = "Prefer")]
        _prefer: HeaderParameter,
        body: StrictJson<Details>,
    ) -> Result<Documented<ReservationBody>> {
        documented(create::create(request, caller, key.0, body.0).await)
    }

    /// Change a reservation
    ///
    /// Changes the quantity, the period or the note, in the booking system and here. `If-Match` names the version that
    /// you want to change. It is not checked again for a replay.
    #[oai(path = "/reservations/:id", method = "patch", operation_id = "changeReservation")]
    async fn change(
        &self,
        request: &Request,
        caller: Caller,
        /// Id of the reservation.
        id: Path<String>,
        /// One key per intended change, reused for every retry: a quoted string of 1 to 255 visible ASCII characters.
        #[oai(name = "Idempotency-Key")]
        key: KeyParameter,
        /// The `ETag` of the reservation as you read it, or `*`. A new change needs it.
        #[oai(name = "If-Match")]
        _if_match: HeaderParameter,
        /// `wait=N`: wait up to N seconds for the response. `respond-async`: respond with 202 immediately (RFC 7240).
        #[oai(name = "Prefer")]
        _prefer: HeaderParameter,
        body: StrictJson<Change>,
    ) -> Result<Documented<ReservationBody>> {
        documented(change::change(request, caller, &id.0, key.0, body.0).await)
    }

    /// Cancel a reservation
    ///
    /// A cancelled reservation stays cancelled, so every repetition gets 204 too. An `Idempotency-Key` is not needed
    /// and is ignored. `If-Match` is optional; it is not checked if the reservation is already cancelled.
    #[oai(path = "/reservations/:id", method = "delete", operation_id = "cancelReservation")]
    async fn cancel(
        &self,
        request: &Request,
        caller: Caller,
        /// Id of the reservation.
        id: Path<String>,
        /// The `ETag` of the reservation as you read it. If the reservation has changed since, it is not cancelled.
        #[oai(name = "If-Match")]
        _if_match: HeaderParameter,
    ) -> Result<Documented<ReservationBody>> {
        documented(change::cancel(request, caller, &id.0).await)
    }

    /// Read a reservation
    ///
    /// A pending, rejected or released reservation can be read as long as its key exists.
    #[oai(path = "/reservations/:id", method = "get", operation_id = "getReservation")]
    async fn get(
        &self,
        request: &Request,
        caller: Caller,
        /// Id of the reservation.
        id: Path<String>,
        /// Entity tags that you already have. The response is 304 if one of them is still current.
        #[oai(name = "If-None-Match")]
        _if_none_match: HeaderParameter,
    ) -> Result<Documented<ReservationBody>> {
        documented(read::get(request, &caller, &id.0).await)
    }

    /// List reservations
    ///
    /// Lists confirmed and cancelled reservations, newest first. The pages neither repeat nor skip a reservation that
    /// existed when you read the first page.
    #[oai(path = "/reservations", method = "get", operation_id = "listReservations")]
    async fn list(
        &self,
        request: &Request,
        caller: Caller,
        /// Only reservations in this state.
        #[oai(name = "status")]
        _status: QueryParameter<StatusFilter>,
        /// Only reservations with exactly this `client_reference`; upper and lower case differ.
        #[oai(name = "client_reference", validator(min_length = 1, max_length = 255))]
        _client_reference: QueryParameter<String>,
        /// Greatest number of reservations on a page, 1 to 100; 20 if absent.
        #[oai(name = "limit", default = "read::default_limit", validator(minimum(value = "1"), maximum(value = "100")))]
        _limit: QueryParameter<i32>,
        /// `next_cursor` of the previous page.
        #[oai(name = "cursor")]
        _cursor: QueryParameter<String>,
        /// Entity tags of pages that you already have. The response is 304 if one of them is still current.
        #[oai(name = "If-None-Match")]
        _if_none_match: HeaderParameter,
    ) -> Result<Documented<ReservationListBody>> {
        documented(read::list(request, &caller).await)
    }
}
