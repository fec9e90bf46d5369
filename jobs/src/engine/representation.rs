//! Turns reservations and refusals into the bytes of a response. Nothing else does.
//!
//! A response depends only on the record of the claim and on the booking's id. So a recovery stores exactly the response that the first caller
//! would have got. Only the reason of a refusal is in the words of the booking system, and there the first stored response counts.

use std::sync::Arc;

use entity::key::{Record, State, StoredResponse};
use entity::tables::reservation::{Details, Reservation, Status};
use entity::timestamp::Timestamp;
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};

use crate::booking::{Reason, Refusal};

pub const JSON: &str = "application/json";
/// RFC 9457.
pub const PROBLEM_JSON: &str = "application/problem+json";

/// The status of a reservation in a response.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum ShownStatus {
    /// The outcome is not known yet.
    Pending,
    Confirmed,
    /// The booking system refused.
    Rejected,
    /// There is no booking, and the same request may run again.
    Released,
    Cancelled,
}

/// A reservation in a response.
#[derive(Debug, Serialize)]
struct Shown<'a> {
    id: &'a str,
    status: ShownStatus,
    item_code: &'a str,
    quantity: i32,
    reserved_by: &'a str,
    starts_at: Option<Timestamp>,
    ends_at: Option<Timestamp>,
    note: Option<&'a str>,
    /// Left out if absent: saved entity tags of reservations without it stay valid.
    #[serde(skip_serializing_if = "Option::is_none")]
    client_reference: Option<&'a str>,
    booking_id: Option<&'a str>,
    created_at: Timestamp,
    updated_at: Timestamp,
}

#[derive(Debug, Serialize)]
struct Page<'a> {
    items: Vec<Shown<'a>>,
    next_cursor: Option<&'a str>,
}

/// A problem document (RFC 9457). The API sends its other problems in this form too, with more members at the end.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize)]
pub struct Problem {
    pub r#type: String,
    /// A stored problem is always English.
    pub title: &'static str,
    pub status: u16,
    pub detail: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub instance: Option<String>,
    pub code: &'static str,
    pub retry: &'static str,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub reason: Option<Reason>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub reason_text: Option<String>,
}

/// The bytes of a reservation or a page, and the strong entity tag that is computed from them.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Representation {
    pub body: Vec<u8>,
    /// With its quotes.
    pub etag: String,
}

#[derive(Debug, thiserror::Error)]
#[error("the stored request is unreadable: {0}")]
pub struct UnreadableRequest(#[source] serde_json::Error);

/// Reads the details of the reservation that this key creates or changes.
///
/// # Errors
/// [`UnreadableRequest`]: this release did not write the record.
pub fn stored_details(record: &Record) -> Result<Details, UnreadableRequest> {
    serde_json::from_slice(record.change_to.as_deref().unwrap_or(&record.request)).map_err(UnreadableRequest)
}

#[must_use]
pub fn represent(reservation: &Reservation) -> Representation {
    tagged(json(&Shown::from(reservation)))
}

impl<'a> From<&'a Reservation> for Shown<'a> {
    fn from(reservation: &'a Reservation) -> Self {
        let status = match reservation.status {
            Status::Confirmed => ShownStatus::Confirmed,
            Status::Cancelled => ShownStatus::Cancelled,
        };
        shown(
            &reservation.id,
            status,
            &reservation.details,
            Some(&reservation.booking_id),
            (reservation.created_at_ms, reservation.updated_at_ms),
        )
    }
}

/// Represents a reservation that exists only in its key: pending, rejected or released.
///
/// # Errors
/// [`UnreadableRequest`].
pub fn represent_unsettled(record: &Record) -> Result<Representation, UnreadableRequest> {
    let status = match record.state {
        State::InProgress { .. } | State::OutcomeUnknown { .. } => ShownStatus::Pending,
        State::Released { .. } => ShownStatus::Released,
        State::Completed { .. } => ShownStatus::Rejected,
    };
    let at = record.created_at_ms;
    Ok(tagged(json(&shown(&record.reservation_id, status, &stored_details(record)?, None, (at, at)))))
}

#[must_use]
pub fn page(reservations: &[Reservation], next_cursor: Option<&str>) -> Representation {
    tagged(json(&Page { items: reservations.iter().map(Shown::from).collect(), next_cursor }))
}

/// 201: the reservation is booked.
#[must_use]
pub fn created(public_base: &str, reservation: &Reservation) -> Arc<StoredResponse> {
    let representation = represent(reservation);
    Arc::new(StoredResponse {
        status: 201,
        content_type: Some(JSON.into()),
        location: Some(location(public_base, &reservation.id)),
        etag: Some(representation.etag),
        body: representation.body,
    })
}

/// 200: the reservation is changed.
#[must_use]
pub fn changed(reservation: &Reservation) -> Arc<StoredResponse> {
    let representation = represent(reservation);
    Arc::new(StoredResponse {
        status: 200,
        content_type: Some(JSON.into()),
        location: None,
        etag: Some(representation.etag),
        body: representation.body,
    })
}

/// 204: the reservation is cancelled.
#[must_use]
pub fn cancelled() -> Arc<StoredResponse> {
    Arc::new(StoredResponse { status: 204, content_type: None, location: None, etag: None, body: Vec::new() })
}

/// 422 `booking-rejected`: the booking system refused, and may have said why.
#[must_use]
pub fn rejected(public_base: &str, reservation_id: &str, refusal: &Refusal) -> Arc<StoredResponse> {
    let detail = refusal.detail.as_deref().unwrap_or("The booking system refused this request for good.");
    let problem = Problem {
        r#type: format!("{public_base}/problems/booking-rejected"),
        title: "Booking rejected",
        status: 422,
        detail: format!("{detail} Sending it again gives this answer again."),
        instance: Some(location(public_base, reservation_id)),
        code: "booking-rejected",
        retry: "never",
        reason: refusal.reason,
        reason_text: refusal.reason_text.clone(),
    };
    Arc::new(StoredResponse { status: 422, content_type: Some(PROBLEM_JSON.into()), location: None, etag: None, body: json(&problem) })
}

/// The reason that a stored refusal names.
#[must_use]
pub fn reason(response: &StoredResponse) -> Option<Reason> {
    #[derive(Deserialize)]
    struct Stored {
        reason: Option<Reason>,
    }
    (response.status == 422).then(|| serde_json::from_slice::<Stored>(&response.body).ok())??.reason
}

/// 410: the stored response held data of a person who was erased. It is replayed in place of the original.
#[must_use]
pub fn erased(public_base: &str) -> StoredResponse {
    let problem = Problem {
        r#type: format!("{public_base}/problems/answer-erased"),
        title: "Answer erased",
        status: 410,
        detail: "The response to this request held personal data that was erased since.".into(),
        code: "answer-erased",
        retry: "never",
        ..Problem::default()
    };
    StoredResponse { status: 410, content_type: Some(PROBLEM_JSON.into()), location: None, etag: None, body: json(&problem) }
}

/// The address of a reservation as callers see it.
#[must_use]
pub fn location(public_base: &str, reservation_id: &str) -> String {
    format!("{public_base}/reservations/{reservation_id}")
}

fn shown<'a>(
    id: &'a str,
    status: ShownStatus,
    details: &'a Details,
    booking_id: Option<&'a str>,
    (created_at_ms, updated_at_ms): (i64, i64),
) -> Shown<'a> {
    Shown {
        id,
        status,
        item_code: &details.item_code,
        quantity: details.quantity,
        reserved_by: &details.reserved_by,
        starts_at: details.starts_at,
        ends_at: details.ends_at,
        note: details.note.as_deref(),
        client_reference: details.client_reference.as_deref(),
        booking_id,
        created_at: Timestamp::from_millis(created_at_ms),
        updated_at: Timestamp::from_millis(updated_at_ms),
    }
}

fn tagged(body: Vec<u8>) -> Representation {
    let etag = format!("\"{}\"", hex::encode(&Sha256::digest(&body)[..16]));
    Representation { body, etag }
}

#[must_use]
#[expect(clippy::expect_used, reason = "strings, numbers and nulls always have a JSON form")]
pub fn json(value: &impl Serialize) -> Vec<u8> {
    serde_json::to_vec(value).expect("a plain struct serializes")
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Clients and stored responses of earlier releases know no reason.
    #[test]
    fn a_refusal_without_a_reason_has_the_bytes_of_earlier_releases() {
        let stored = rejected("", "1", &Refusal::with_status(409));
        let earlier = r#"{"type":"/problems/booking-rejected","title":"Booking rejected","status":422,"detail":"The booking system refused this request for good. Sending it again gives this answer again.","instance":"/reservations/1","code":"booking-rejected","retry":"never"}"#;
        assert_eq!((str::from_utf8(&stored.body), reason(&stored)), (Ok(earlier), None));
        let stored = rejected("", "1", &Refusal::said(409, Some("sold_out"), Some("Sorry")));
        let now = earlier.replace('}', r#","reason":"sold_out","reason_text":"Sorry"}"#);
        assert_eq!((str::from_utf8(&stored.body), reason(&stored)), (Ok(&*now), Some(Reason::SoldOut)));
    }
}
