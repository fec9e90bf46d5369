//! The operations on reservations: create, ensure, change, cancel, refresh, read and list.

pub(crate) mod booking;
mod cancel;
mod change;
mod create;
pub mod fields;
pub(crate) mod read;
pub(crate) mod refresh;

use entity::spelling::reservation_id;
use entity::tables::reservation::{Cursor, ListSelection};
use entity::timestamp::Timestamp;
use poem::http::header::CACHE_CONTROL;
use poem::{Request, Result};
use poem_openapi::param::Path;
use poem_openapi::payload::Response;
use poem_openapi::{Enum, OpenApi, Tags};

use crate::auth::Caller;
use crate::body::StrictJson;
use crate::entity_tag::CACHE_CONTROL_OF_READ;
use crate::idempotency::prefer::Preference;
use crate::idempotency::response::KeyedResponse;
use crate::openapi::parameters::{EntityTags, Header, KeyParameter, Query};
use crate::openapi::responses::Tagged;
use crate::openapi::schemas::{ReservationBody, ReservationListBody};
use booking::BookingBody;
use fields::{Change, Creation, OrderNumber, OrderRequest};
use read::{ClientReference, ItemCode, PageLimit};
use refresh::{Follow, RefreshBody};

pub(crate) struct ReservationsApi;

#[derive(Tags)]
enum Tag {
    /// Create, change, cancel and read reservations.
    Reservations,
}

/// State of the reservations to list.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Enum)]
#[oai(rename = "ReservationStatusFilter", rename_all = "lowercase")]
pub(crate) enum StatusFilter {
    Confirmed,
    Cancelled,
}

#[OpenApi(tag = "Tag::Reservations")]
impl ReservationsApi {
    /// Create a reservation
    ///
    /// Books at most once for each key, even after crashes, timeouts and retries. Create one key for each booking that
    /// you intend, before the first attempt. Send the same request with the same key until you get a final response.
    ///
    /// Put the guest's phone number and email address in `contact`, and data of your own, such as a price, in `metadata`.
    ///
    /// Some generators leave out header parameters, and so the key, unless you ask for them: orval needs `headers: true`.
    #[oai(path = "/reservations", method = "post", operation_id = "createReservation")]
    async fn create(
        &self,
        request: &Request,
        caller: Caller,
        // A parameter's description is one line: generators put it into a list, which a line break would end.
        #[doc = "One key per intended booking, reused for every retry: a quoted string of 1 to 255 visible ASCII characters. \
                 Every retry must send the characters of the first attempt, in the same case. Only a UUID is the same key in small letters and in capitals."]
        #[oai(name = "Idempotency-Key")]
        key: KeyParameter,
        /// `wait=N`: wait up to N seconds for the response. `respond-async`: respond with 202 immediately (RFC 7240). `retry-for=N`: after a 202, keep trying for at most N seconds, instead of the server's limit (24 hours by default). Example: `respond-async, retry-for=600`.
        #[oai(name = "Prefer")]
        prefer: Header<Preference>,
        body: StrictJson<Creation>,
    ) -> Result<KeyedResponse> {
        Ok(create::create(request, caller, key.0, prefer.0, body.0).await?)
    }

    /// Ensure that an order is booked
    ///
    /// Books at most once for each `client_reference` of your account, such as an order number, with no limit in time. It
    /// needs no `Idempotency-Key`, so you store nothing but your orders. Send the same request until you get a final
    /// response, and again whenever you are not sure. If the order has a reservation, nothing is booked, and you get the
    /// reservation as it is now: **check its `status`**, because it may have been cancelled.
    ///
    /// After a 202, read `Location` instead. A resend restarts an order that was given up, with a new deadline.
    ///
    /// Put the guest's phone number and email address in `contact`, and data of your own, such as a price, in `metadata`.
    #[oai(path = "/reservations/ensure", method = "post", operation_id = "ensureReservation")]
    async fn ensure(
        &self,
        request: &Request,
        caller: Caller,
        /// `wait=N`: wait up to N seconds for the response. `respond-async`: respond with 202 immediately (RFC 7240). `retry-for=N`: after a 202, keep trying for at most N seconds, instead of the server's limit (24 hours by default). Example: `respond-async, retry-for=600`.
        #[oai(name = "Prefer")]
        prefer: Header<Preference>,
        body: StrictJson<OrderRequest>,
    ) -> Result<KeyedResponse> {
        Ok(create::ensure(request, caller, prefer.0, body.0).await?)
    }

    /// Cancel an order
    ///
    /// The counterpart of `ensure`: it needs only the order number, and works in any state
    /// of the order. **204 means that the order has no active booking, and that no request
    /// will make one.** Send the same request until you get a final response. If a booking is
    /// still in progress, the service cancels it when it appears, even if you stop retrying.
    ///
    /// A `POST /reservations` with this `client_reference` is cancelled too, and a later one gets 422.
    ///
    /// The number is closed permanently, even if no order has it. A mistyped number gets 204 too.
    #[oai(path = "/reservations/cancel", method = "post", operation_id = "cancelOrder")]
    async fn cancel_order(
        &self,
        request: &Request,
        caller: Caller,
        body: StrictJson<OrderNumber>,
    ) -> Result<KeyedResponse> {
        Ok(cancel::cancel_order(request, caller, body.0).await?)
    }

    /// Change a reservation
    ///
    /// Changes the quantity, the period or the note, in the booking system and here. `If-Match` names the version that
    /// you want to change. It is not checked again for a replay.
    ///
    /// Send only the fields that you want to change, and list those that you want to erase in `clear`.
    #[oai(path = "/reservations/:id", method = "patch", operation_id = "changeReservation")]
    async fn change(
        &self,
        request: &Request,
        caller: Caller,
        /// Id of the reservation.
        id: Path<String>,
        #[doc = "One key per intended change, reused for every retry: a quoted string of 1 to 255 visible ASCII characters. \
                 Every retry must send the characters of the first attempt, in the same case. Only a UUID is the same key in small letters and in capitals."]
        #[oai(name = "Idempotency-Key")]
        key: KeyParameter,
        /// The `ETag` of the reservation as you read it, or `*`. A new change needs it.
        #[oai(name = "If-Match")]
        if_match: Header<EntityTags>,
        /// `wait=N`: wait up to N seconds for the response. `respond-async`: respond with 202 immediately (RFC 7240). `retry-for=N`: after a 202, keep trying for at most N seconds, instead of the server's limit (24 hours by default). Example: `respond-async, retry-for=600`.
        #[oai(name = "Prefer")]
        prefer: Header<Preference>,
        body: StrictJson<Change>,
    ) -> Result<KeyedResponse> {
        let id = reservation_id(&id);
        Ok(change::change(request, caller, id, key.0, if_match.0, prefer.0, body.0).await?)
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
        if_match: Header<EntityTags>,
    ) -> Result<KeyedResponse> {
        Ok(cancel::cancel(request, caller, &reservation_id(&id), if_match.0).await?)
    }

    /// Refresh a reservation
    ///
    /// Asks the booking system about the booking. If it shows the booking as cancelled or expired, the reservation is
    /// cancelled here. Everything else is only reported, unless you set `follow`.
    /// This never changes the booking, so it needs no key.
    #[oai(path = "/reservations/:id/refresh", method = "post", operation_id = "refreshReservation")]
    async fn refresh(
        &self,
        request: &Request,
        caller: Caller,
        /// Id of the reservation.
        id: Path<String>,
        /// `changes`: also copy the quantity, the times and the id that the booking system shows.
        follow: Query<Follow>,
    ) -> Result<RefreshBody> {
        Ok(refresh::refresh(request, &caller, &reservation_id(&id), follow.0).await?)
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
        if_none_match: Header<EntityTags>,
    ) -> Result<Response<Tagged<ReservationBody>>> {
        let body = read::get(request, &caller, &reservation_id(&id)).await?;
        let tagged = Tagged { body, if_none_match: if_none_match.0 };
        Ok(Response::new(tagged).header(CACHE_CONTROL, CACHE_CONTROL_OF_READ))
    }

    /// Read the booking and its tickets
    ///
    /// Asks the booking system, and returns what it shows now. `details` has the tickets, vouchers
    /// or links. Some systems issue them late: ask again. They are secrets, and are never stored.
    #[oai(path = "/reservations/:id/booking", method = "get", operation_id = "getBooking")]
    async fn booking(
        &self,
        request: &Request,
        caller: Caller,
        /// Id of the reservation.
        id: Path<String>,
    ) -> Result<BookingBody> {
        Ok(booking::get(request, &caller, &reservation_id(&id)).await?)
    }

    /// List reservations
    ///
    /// Lists confirmed and cancelled reservations, newest first. With `starts_from` or
    /// `starts_before`, it lists those that have a start, earliest first. The pages neither repeat
    /// nor skip a reservation that existed when you read the first page, unless a change moves it
    /// within a list by start.
    #[oai(path = "/reservations", method = "get", operation_id = "listReservations")]
    #[expect(clippy::too_many_arguments, reason = "one for each parameter")]
    async fn list(
        &self,
        request: &Request,
        caller: Caller,
        /// Only reservations in this state.
        status: Query<StatusFilter>,
        /// Only reservations with exactly this `client_reference`; upper and lower case differ, except in a UUID.
        #[oai(validator(min_length = 1, max_length = 255))]
        client_reference: Query<ClientReference>,
        /// Maximum number of reservations on a page, 1 to 100; 20 if absent.
        #[oai(
            default = "read::default_limit",
            validator(minimum(value = "1"), maximum(value = "100"))
        )]
        limit: Query<PageLimit>,
        /// `next_cursor` of the previous page.
        cursor: Query<Cursor>,
        /// Entity tags of pages that you already have. The response is 304 if one of them is still current.
        #[oai(name = "If-None-Match")]
        if_none_match: Header<EntityTags>,
        // New parameters come last, because some generated clients take them by position.
        /// Only reservations that start at this time or later, such as `2031-05-01T00:00:00+09:00`.
        starts_from: Query<Timestamp>,
        /// Only reservations that start before this time.
        starts_before: Query<Timestamp>,
        /// Only reservations of exactly this item.
        #[oai(validator(min_length = 1, max_length = 64))]
        item_code: Query<ItemCode>,
    ) -> Result<Tagged<ReservationListBody>> {
        let selection = ListSelection {
            account: Some(caller.principal.account),
            status: status.0.map(Into::into),
            client_reference: client_reference.0.map(|order| order.0),
            item_code: item_code.0.map(|code| code.0),
            starts_from: starts_from.0,
            starts_before: starts_before.0,
            after: cursor.0,
        };
        let body = read::list(request, selection, limit.0).await?;
        Ok(Tagged { body, if_none_match: if_none_match.0 })
    }
}
