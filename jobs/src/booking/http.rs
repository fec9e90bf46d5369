//! Our own protocol (contract, section 5). Every failure and every status becomes exactly one class.

use async_trait::async_trait;
use entity::tables::reservation::Details;
use reqwest::{Method, RequestBuilder};
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::booking::client::{Client, HttpSettings, Reply, SetUpError};
use crate::booking::shown::Shown;
use crate::booking::{
    Booking, BookingSystem, Created, LeaseLasts, LookupResult, NewBooking, NoEffect, Refusal, SendResult, Unknown, is_booking_id,
};

#[derive(Debug, Clone)]
pub struct HttpBookingSystem(Client);

/// Body of a request. A change also sends all values.
#[derive(Serialize)]
struct BookingRequest<'a> {
    reference: &'a str,
    item_code: &'a str,
    quantity: i32,
    reserved_by: &'a str,
    starts_at: Option<entity::timestamp::Timestamp>,
    ends_at: Option<entity::timestamp::Timestamp>,
    note: Option<&'a str>,
}

#[derive(Deserialize)]
struct BookingResponse {
    booking_id: String,
    reference: Option<String>,
}

impl HttpBookingSystem {
    /// Prepares the client. It does not connect yet.
    ///
    /// # Errors
    /// [`SetUpError`].
    pub fn new(settings: &HttpSettings) -> Result<Self, SetUpError> {
        Client::new(settings).map(Self)
    }

    fn request(&self, method: Method, segments: &[&str], key: &str) -> RequestBuilder {
        self.0.request(method, segments, key).header("Idempotency-Key", format!("\"{key}\""))
    }
}

#[async_trait]
impl BookingSystem for HttpBookingSystem {
    /// The reference is also the idempotency key of the request.
    async fn create(&self, new: &NewBooking<'_>) -> SendResult<Created> {
        let request = self.request(Method::POST, &["bookings"], new.reference).json(&body(new.reference, new.details));
        match self.0.exchange("book", request).await {
            Err(failed) => failed.into(),
            Ok(Reply { status: status @ (200 | 201), body, .. }) => match booking(&body, new.reference, false) {
                Some(booking) => SendResult::Done { status, result: Created::Booked(booking) },
                None => SendResult::Unknown(Unknown::Unreadable),
            },
            Ok(reply @ Reply { status: 404 | 405, .. }) => SendResult::NoEffect(NoEffect::Misconfigured { status: reply.status }),
            Ok(reply) => class(&reply),
        }
    }

    async fn change(&self, reference: &str, key: &str, details: &Details, _: LeaseLasts<'_>) -> SendResult {
        let request = self.request(Method::PATCH, &["bookings", reference], key).json(&body(reference, details));
        match self.0.exchange("change", request).await {
            Err(failed) => failed.into(),
            Ok(reply @ Reply { status: 200 | 204, .. }) => done(&reply, reference),
            Ok(reply @ Reply { status: 404, json: true, .. }) => SendResult::Refused(refusal(&reply)),
            // A gateway's error page says nothing about the booking.
            Ok(Reply { status: 410, json: false, .. }) => SendResult::Unknown(Unknown::Status(410)),
            Ok(reply) => class(&reply),
        }
    }

    /// A booking that does not exist counts as cancelled.
    async fn cancel(&self, reference: &str, key: &str) -> SendResult {
        match self.0.exchange("cancel", self.request(Method::DELETE, &["bookings", reference], key)).await {
            Err(failed) => failed.into(),
            Ok(reply @ Reply { status: 200 | 204, .. }) => done(&reply, reference),
            Ok(Reply { status: status @ (404 | 410), json: true, .. }) => SendResult::Done { status, result: () },
            // A gateway's error page says nothing about the booking.
            Ok(Reply { status: 410, .. }) => SendResult::Unknown(Unknown::Status(410)),
            Ok(reply) => class(&reply),
        }
    }

    async fn look_up(&self, reference: &str) -> LookupResult {
        match self.0.exchange("look up", self.0.request(Method::GET, &["bookings", reference], reference)).await {
            Ok(Reply { status: 200, body, .. }) => match booking(&body, reference, true) {
                Some(booking) => LookupResult::Found(booking),
                None => LookupResult::Unknown(Unknown::Unreadable),
            },
            Ok(Reply { status: 404, json: true, .. }) => LookupResult::NotFound,
            Ok(reply) => LookupResult::Unknown(Unknown::Status(reply.status)),
            Err(failed) => LookupResult::Unknown(failed.into()),
        }
    }

    async fn describe(&self, reference: &str) -> Option<Details> {
        let reply = self.0.exchange("look up", self.0.request(Method::GET, &["bookings", reference], reference)).await.ok()?;
        booking(&reply.body, reference, true).filter(|_| reply.status == 200)?;
        serde_json::from_slice(&reply.body).ok()
    }
}

/// A change or cancellation with a successful status. 200 comes with the booking: a gateway may answer 200 with a page of its own.
fn done(reply: &Reply, reference: &str) -> SendResult {
    match reply.status == 204 || booking(&reply.body, reference, true).is_some() {
        true => SendResult::Done { status: reply.status, result: () },
        false => SendResult::Unknown(Unknown::Unreadable),
    }
}

/// Classifies a status that means the same for all methods.
fn class<T>(reply: &Reply) -> SendResult<T> {
    match reply.status {
        400 | 402 | 409 | 410 | 422 => SendResult::Refused(refusal(reply)),
        status @ (401 | 403 | 405) => SendResult::NoEffect(NoEffect::Misconfigured { status }),
        429 => SendResult::NoEffect(NoEffect::Busy { retry_after_s: reply.retry_after_s }),
        status => SendResult::Unknown(Unknown::Status(status)),
    }
}

/// A refusal may say why: with `code` and `message`, or as a problem document (RFC 9457).
fn refusal(reply: &Reply) -> Refusal {
    let said: Value = if reply.json { serde_json::from_slice(&reply.body).unwrap_or_default() } else { Value::Null };
    let text = ["message", "detail", "title"].iter().find_map(|name| said[*name].as_str());
    Refusal::said(reply.status, said["code"].as_str(), text)
}

fn body<'a>(reference: &'a str, details: &'a Details) -> BookingRequest<'a> {
    BookingRequest {
        reference,
        item_code: &details.item_code,
        quantity: details.quantity,
        reserved_by: &details.reserved_by,
        starts_at: details.starts_at,
        ends_at: details.ends_at,
        note: details.note.as_deref(),
    }
}

/// Reads a booking. It must name our reference; only the response to a `POST` may leave it out.
fn booking(body: &[u8], reference: &str, must_name: bool) -> Option<Booking> {
    // serde would also read a struct from an array.
    let is_object = body.trim_ascii_start().starts_with(b"{");
    let response: BookingResponse = serde_json::from_slice(body).ok().filter(|_| is_object)?;
    let named = match &response.reference {
        // A UUID may come back in capitals (RFC 9562, section 4).
        Some(named) => named.eq_ignore_ascii_case(reference),
        None => !must_name,
    };
    if !named || !is_booking_id(&response.booking_id) {
        return None;
    }
    Some(Booking { booking_id: response.booking_id, shown: Shown::read(body) })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_booking_must_have_an_id_and_name_no_other_reference() {
        let is_read = |body: &str, must_name| booking(body.as_bytes(), "ours", must_name).is_some();
        let cases = [
            (r#"{"booking_id":"BK-1","reference":"ours"}"#, true, true),
            (r#"{"booking_id":"BK-1","reference":"OURS"}"#, true, true),
            (r#"{"booking_id":"BK-1"}"#, true, false),
            (r#"{"booking_id":"BK-1","reference":"theirs"}"#, false, false),
            (r#"{"booking_id":"","reference":"ours"}"#, false, false),
            (r#"["BK-1","ours"]"#, false, false),
        ];
        for (body, after_a_post, after_a_lookup) in cases {
            assert_eq!((is_read(body, false), is_read(body, true)), (after_a_post, after_a_lookup), "{body}");
        }
    }
}
