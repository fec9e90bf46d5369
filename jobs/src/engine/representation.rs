//! Turns reservations and refusals into the bytes of a response. Nothing else does.
//!
//! A response depends only on the record of the claim and on the booking's id. So a recovery stores
//! exactly the response that the first caller would have got. Only the reason of a refusal and the
//! `differences` come from the booking system, and there the first stored response counts.

use std::collections::BTreeMap;
use std::sync::Arc;

use chrono::{DateTime, Utc};
use entity::differences::Differences;
use entity::extras::{Contact, Extras};
use entity::key::{Record, State, StoredResponse};
use entity::tables::reservation::{Details, Reservation, Status};
use entity::timestamp::Timestamp;
use poem_openapi::types::MaybeUndefined;
use poem_openapi::{Enum, Object};
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};

use super::accepted_request::AcceptedRequest;
use crate::booking::refusal::{DEADLINE, RefusalBody};
use crate::booking::{Reason, Refusal};

pub const JSON: &str = "application/json";
/// The media type of problem details (RFC 9457).
pub const PROBLEM_JSON: &str = "application/problem+json";

/// State of a reservation.
///
/// - `pending`: not booked yet, or the outcome is not known yet. Read it again later, and do not book it in another way.
/// - `confirmed`: booked. You can change or cancel it.
/// - `rejected`: not booked, because it was refused, or cancelled in time. Read `reason`. Sending the same request again does not help.
/// - `released`: no booking is known, and the service sends nothing more. If you still want it, send the same request again, with the same key or order number. Otherwise cancel it, because a late booking may still be found.
/// - `cancelled`: no longer booked. It was booked and then cancelled. To book again, use a new key and a new order number.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Enum)]
#[oai(rename = "ReservationStatus", rename_all = "lowercase")]
#[serde(rename_all = "lowercase")]
pub enum ShownStatus {
    Pending,
    Confirmed,
    Rejected,
    Released,
    Cancelled,
}

impl ShownStatus {
    /// The status of a reservation that exists only in this key.
    pub const fn of_key(creation: &Record) -> Self {
        match creation.state {
            State::InProgress { .. } | State::OutcomeUnknown { .. } => Self::Pending,
            State::Released { .. } => Self::Released,
            State::Completed { .. } => Self::Rejected,
        }
    }
}

// The doc comments of this struct appear in `openapi.yaml`. Do not reorder its fields: that would
// change the bytes of every response, and so every `ETag`.
/// A reservation.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Object)]
#[oai(rename = "Reservation")]
pub struct ReservationBody {
    /// Id of the reservation, a UUIDv7.
    #[oai(validator(min_length = 36, max_length = 36))]
    pub id: String,
    /// State of the reservation.
    pub status: ShownStatus,
    /// Code of the reserved item.
    pub item_code: String,
    /// Number of items.
    pub quantity: i32,
    /// Name of the person or company that reserves.
    pub reserved_by: String,
    /// Start of the period, in UTC.
    #[oai(nullable)]
    pub starts_at: Option<DateTime<Utc>>,
    /// End of the period, in UTC.
    #[oai(nullable)]
    pub ends_at: Option<DateTime<Utc>>,
    /// Free text.
    #[oai(nullable)]
    pub note: Option<String>,
    /// The caller's own reference. Absent if the request had none.
    // Not null: the entity tags of reservations without it stay as earlier releases made them.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub client_reference: Option<String>,
    /// How to reach the person who reserves. Absent if the request had none.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[oai(skip_serializing_if_is_none)]
    pub contact: Option<ContactBody>,
    /// The caller's own key-value pairs. Absent if the request had none.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub metadata: Option<BTreeMap<String, String>>,
    /// Id that the booking system gave the booking; null until it is booked.
    #[oai(nullable)]
    pub booking_id: Option<String>,
    /// When its key was claimed.
    pub created_at: DateTime<Utc>,
    /// When it last changed.
    pub updated_at: DateTime<Utc>,
    /// What the booking system has booked in place of the values above. Absent if no difference is known.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[oai(skip_serializing_if_is_none)]
    pub differences: Option<DifferencesBody>,
    /// Why a `rejected` or `released` reservation is not booked; absent if that is not known. The booking system refused it with `sold_out`, `not_available`, `too_many` or `other`. `cancelled`: it was cancelled before it was booked. `deadline`: it was accepted with a 202, and given up at its deadline. Later releases may add values.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[oai(skip_serializing_if_is_none)]
    pub reason: Option<String>,
    /// The words with which the booking system refused, for people. At most 200 characters, in its language.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[oai(skip_serializing_if_is_none)]
    pub reason_text: Option<String>,
}

/// The values that the booking system showed when it booked or changed the reservation. Only the fields that differ are present.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Object)]
#[oai(rename = "Differences", skip_serializing_if_is_none)]
pub struct DifferencesBody {
    /// Number of booked items.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub quantity: Option<i64>,
    /// Start of the booking, in UTC; null if it has none.
    #[serde(skip_serializing_if = "MaybeUndefined::is_undefined")]
    #[oai(nullable)]
    pub starts_at: MaybeUndefined<DateTime<Utc>>,
    /// End of the booking, in UTC; null if it has none.
    #[serde(skip_serializing_if = "MaybeUndefined::is_undefined")]
    #[oai(nullable)]
    pub ends_at: MaybeUndefined<DateTime<Utc>>,
    /// True if the booking had another note after a change.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub note: Option<bool>,
}

impl From<Differences> for DifferencesBody {
    fn from(Differences { quantity, starts_at, ends_at, note, .. }: Differences) -> Self {
        let time = |time: Option<Option<Timestamp>>| match time {
            None => MaybeUndefined::Undefined,
            Some(None) => MaybeUndefined::Null,
            Some(Some(time)) => MaybeUndefined::Value(time.into()),
        };
        Self {
            quantity,
            starts_at: time(starts_at),
            ends_at: time(ends_at),
            note: note.then_some(true),
        }
    }
}

/// How to reach the person who reserves.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Object)]
#[oai(rename = "Contact")]
pub struct ContactBody {
    /// E-mail address. Absent if the request had none.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub email: Option<String>,
    /// Telephone number. Absent if the request had none.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub phone: Option<String>,
}

/// One page of reservations, newest first.
#[derive(Debug, Clone, Serialize, Object)]
#[oai(rename = "ReservationList")]
pub struct ReservationListBody {
    /// The reservations of this page.
    pub items: Vec<ReservationBody>,
    /// Send it as `cursor` to get the next page; null on the last page.
    #[oai(nullable)]
    pub next_cursor: Option<String>,
}

/// A problem document (RFC 9457). The API sends its other problems in this form too, with more
/// fields at the end.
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
    /// The entity tag, including its quotes.
    pub etag: String,
}

impl Representation {
    /// Serializes the body and computes its entity tag. It uses serde, because poem-openapi would
    /// reorder the fields.
    pub fn of(body: &impl Serialize) -> Self {
        let body = json(body);
        let etag = format!("\"{}\"", hex::encode(&Sha256::digest(&body)[..16]));
        Self { body, etag }
    }
}

#[derive(Debug, thiserror::Error)]
#[error("the stored request is unreadable: {0}")]
pub struct UnreadableRequest(#[source] serde_json::Error);

/// Reads the details of the reservation that this key creates or changes.
///
/// # Errors
/// [`UnreadableRequest`]: this release did not write the record.
pub(crate) fn stored_details(record: &Record) -> Result<Details, UnreadableRequest> {
    serde_json::from_slice(record.change_to.as_deref().unwrap_or(&record.request))
        .map_err(UnreadableRequest)
}

/// Like [`stored_details`], but also returns the contact and the metadata. They are empty for the
/// key of a change.
///
/// # Errors
/// This release did not write the record.
pub(crate) fn stored_creation(record: &Record) -> Result<(Details, Extras), UnreadableRequest> {
    Ok((
        stored_details(record)?,
        serde_json::from_slice(&record.request).map_err(UnreadableRequest)?,
    ))
}

pub fn represent(reservation: &Reservation) -> Representation {
    Representation::of(&ReservationBody::from(reservation))
}

/// Represents a reservation that exists only in its key.
///
/// # Errors
/// This release did not write the record.
pub fn represent_unsettled(record: &Record) -> Result<Representation, UnreadableRequest> {
    Ok(Representation::of(&ReservationBody::of_key(record, None)?))
}

impl From<&Reservation> for ReservationBody {
    fn from(reservation: &Reservation) -> Self {
        let status = match reservation.status {
            Status::Confirmed => ShownStatus::Confirmed,
            Status::Cancelled => ShownStatus::Cancelled,
        };
        Self {
            booking_id: Some(reservation.booking_id.clone()),
            updated_at: Timestamp::from_millis(reservation.updated_at_ms).into(),
            differences: Some(reservation.differences).filter(|it| !it.is_empty()).map(Into::into),
            ..Self::unbooked(
                &reservation.id,
                status,
                reservation.details.clone(),
                reservation.extras.clone(),
                reservation.created_at_ms,
            )
        }
    }
}

impl ReservationBody {
    /// A reservation that exists only in its key: pending, rejected or released. Only a released
    /// one needs `accepted`.
    ///
    /// # Errors
    /// This release did not write the record.
    pub fn of_key(
        record: &Record,
        accepted: Option<&AcceptedRequest>,
    ) -> Result<Self, UnreadableRequest> {
        let (reason, reason_text) = if let State::Completed { response, .. } = &record.state {
            let refusal = RefusalBody::parse(&response.body);
            (refusal.reason().map(Into::into), refusal.reason_text)
        } else {
            (accepted.filter(|it| it.missed_deadline).map(|_| DEADLINE.into()), None)
        };
        let status = ShownStatus::of_key(record);
        let (details, extras) = stored_creation(record)?;
        let shown =
            Self::unbooked(&record.reservation_id, status, details, extras, record.created_at_ms);
        Ok(Self { reason, reason_text, ..shown })
    }

    fn unbooked(
        id: &str,
        status: ShownStatus,
        details: Details,
        extras: Extras,
        created_at_ms: i64,
    ) -> Self {
        let Details {
            client_reference,
            ends_at,
            item_code,
            note,
            quantity,
            reserved_by,
            starts_at,
        } = details;
        // List every field, so that a new one fails to compile until the response shows it.
        let Extras { contact, metadata } = extras;
        let created_at = Timestamp::from_millis(created_at_ms).into();
        Self {
            id: id.to_owned(),
            status,
            item_code,
            quantity,
            reserved_by,
            starts_at: starts_at.map(Into::into),
            ends_at: ends_at.map(Into::into),
            note,
            client_reference,
            contact: contact.map(|Contact { email, phone }| ContactBody { email, phone }),
            metadata: Some(metadata).filter(|metadata| !metadata.is_empty()),
            booking_id: None,
            created_at,
            updated_at: created_at,
            differences: None,
            reason: None,
            reason_text: None,
        }
    }
}

impl ReservationListBody {
    pub fn new(reservations: &[Reservation], next_cursor: Option<&str>) -> Self {
        Self {
            items: reservations.iter().map(Into::into).collect(),
            next_cursor: next_cursor.map(str::to_owned),
        }
    }
}

/// 201: the reservation is booked.
pub(crate) fn created(public_base: &str, reservation: &Reservation) -> Arc<StoredResponse> {
    let representation = represent(reservation);
    Arc::new(StoredResponse {
        status: StoredResponse::BOOKED,
        content_type: Some(JSON.into()),
        location: Some(location(public_base, &reservation.id)),
        etag: Some(representation.etag),
        body: representation.body,
    })
}

/// 200: the reservation is changed.
pub fn changed(reservation: &Reservation) -> Arc<StoredResponse> {
    let representation = represent(reservation);
    Arc::new(StoredResponse {
        status: StoredResponse::CHANGED,
        content_type: Some(JSON.into()),
        location: None,
        etag: Some(representation.etag),
        body: representation.body,
    })
}

/// 204: the reservation is cancelled.
pub fn cancelled() -> Arc<StoredResponse> {
    Arc::new(StoredResponse {
        status: StoredResponse::CANCELLED,
        content_type: None,
        location: None,
        etag: None,
        body: Vec::new(),
    })
}

/// 422 `booking-rejected`: the booking system refused, and may have said why.
pub(crate) fn rejected(
    public_base: &str,
    reservation_id: &str,
    refusal: &Refusal,
) -> Arc<StoredResponse> {
    let detail =
        refusal.detail.as_deref().unwrap_or("The booking system refused this request for good.");
    let detail = format!("{detail} Sending it again gives this answer again.");
    rejected_with_detail(public_base, reservation_id, refusal, detail)
}

/// Like [`rejected`], but does not call the refusal of an order permanent, because a corrected
/// request may replace it.
pub(crate) fn rejected_for_key(
    key: &Record,
    public_base: &str,
    refusal: &Refusal,
) -> Arc<StoredResponse> {
    if key.digest.order(&key.account, &key.request).is_none() {
        return rejected(public_base, &key.reservation_id, refusal);
    }
    let detail = refusal.detail.as_deref().unwrap_or("The booking system refused this order.");
    rejected_with_detail(
        public_base,
        &key.reservation_id,
        refusal,
        format!("{detail} Nothing is booked."),
    )
}

fn rejected_with_detail(
    public_base: &str,
    reservation_id: &str,
    refusal: &Refusal,
    detail: String,
) -> Arc<StoredResponse> {
    let problem = Problem {
        r#type: format!("{public_base}/problems/booking-rejected"),
        title: "Booking rejected",
        status: StoredResponse::REFUSED,
        detail,
        instance: Some(location(public_base, reservation_id)),
        code: "booking-rejected",
        retry: "never",
        reason: refusal.reason,
        reason_text: refusal.reason_text.clone(),
    };
    Arc::new(StoredResponse {
        status: StoredResponse::REFUSED,
        content_type: Some(PROBLEM_JSON.into()),
        location: None,
        etag: None,
        body: json(&problem),
    })
}

/// The reason that a stored refusal names.
pub(crate) fn reason(response: &StoredResponse) -> Option<Reason> {
    #[derive(Deserialize)]
    struct Stored {
        reason: Option<Reason>,
    }
    if response.status != StoredResponse::REFUSED {
        return None;
    }
    serde_json::from_slice::<Stored>(&response.body).ok()?.reason
}

/// 410: the stored response held data of a person who was erased. It is replayed in place of the
/// original.
pub(crate) fn erased(public_base: &str) -> StoredResponse {
    let problem = Problem {
        r#type: format!("{public_base}/problems/answer-erased"),
        title: "Answer erased",
        status: StoredResponse::ERASED,
        detail: "The response to this request held personal data that was erased since.".into(),
        code: "answer-erased",
        retry: "never",
        ..Problem::default()
    };
    StoredResponse {
        status: StoredResponse::ERASED,
        content_type: Some(PROBLEM_JSON.into()),
        location: None,
        etag: None,
        body: json(&problem),
    }
}

/// Returns the public URL of a reservation.
pub fn location(public_base: &str, reservation_id: &str) -> String {
    format!("{public_base}/reservations/{reservation_id}")
}

#[expect(clippy::expect_used, reason = "strings, numbers and nulls always have a JSON form")]
pub fn json(value: &impl Serialize) -> Vec<u8> {
    serde_json::to_vec(value).expect("a plain struct serializes")
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Entity tags must not change between releases, because callers may keep them forever.
    #[test]
    fn a_reservation_has_the_bytes_and_the_tag_of_earlier_releases() {
        let details = r#"{"item_code":"A","quantity":2,"reserved_by":"山田 \"Y\"","client_reference":"order-17",
            "starts_at":"0000-01-01T00:00:00Z","ends_at":"9999-12-31T23:59:59.999999Z"}"#;
        let reservation = Reservation::new(
            "1".into(),
            "local".into(),
            serde_json::from_str(details).unwrap(),
            "BK-1".into(),
            1_500,
        );
        let earlier = r#"{"id":"1","status":"confirmed","item_code":"A","quantity":2,"reserved_by":"山田 \"Y\"","starts_at":"0000-01-01T00:00:00Z","ends_at":"9999-12-31T23:59:59.999999Z","note":null,"client_reference":"order-17","booking_id":"BK-1","created_at":"1970-01-01T00:00:01.500Z","updated_at":"1970-01-01T00:00:01.500Z"}"#;
        let Representation { body, etag } = represent(&reservation);
        assert_eq!(
            (str::from_utf8(&body), &*etag),
            (Ok(earlier), "\"dd898b3a4ad3494d4bd0f3487d5e2e7d\"")
        );
        assert_eq!(
            Representation::of(&ReservationListBody::new(&[reservation], None)).body,
            format!(r#"{{"items":[{earlier}],"next_cursor":null}}"#).as_bytes()
        );
    }

    /// A refusal without a reason must keep the form that earlier releases stored and their clients
    /// read.
    #[test]
    fn a_refusal_without_a_reason_has_the_bytes_of_earlier_releases() {
        let stored = rejected("", "1", &Refusal::with_status(409));
        let earlier = r#"{"type":"/problems/booking-rejected","title":"Booking rejected","status":422,"detail":"The booking system refused this request for good. Sending it again gives this answer again.","instance":"/reservations/1","code":"booking-rejected","retry":"never"}"#;
        assert_eq!((str::from_utf8(&stored.body), reason(&stored)), (Ok(earlier), None));
        let stored = rejected("", "1", &Refusal::said(409, Some("sold_out"), Some("Sorry")));
        let now = earlier.replace('}', r#","reason":"sold_out","reason_text":"Sorry"}"#);
        assert_eq!(
            (str::from_utf8(&stored.body), reason(&stored)),
            (Ok(&*now), Some(Reason::SoldOut))
        );
    }
}
