//! Finds out what happened to a request that may have been carried out. Books nothing.

use chrono::DateTime;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use serde::Deserialize as _;
use serde_json::Value;

use crate::call::{Call, unknown};
use crate::models::{KeyStatus, ReservationList, is_reservation};
use crate::request::{has, reference, values_of};
use crate::response::{Failure, Success};
use crate::server::{CLOCKS_DIFFER_MS, Facts};
use crate::{Error, IntentRecord, Problem, Retry, SavedAnswer};

/// Escapes the same characters as the other helpers, because records hold the path and all helpers
/// read them.
const RESERVED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');

pub(crate) fn reservation_path(id: &str) -> String {
    format!("/reservations/{}", utf8_percent_encode(id, RESERVED))
}

pub(crate) fn list_path(reference: &str) -> String {
    format!("/reservations?client_reference={}", utf8_percent_encode(reference, RESERVED))
}

/// The path that shows what was booked for an intent.
pub(crate) fn path_to_look_at(record: &IntentRecord) -> String {
    match reference(&record.request) {
        Some(reference) => list_path(reference),
        None => record.path.clone(),
    }
}

/// What the server knows about the key of an intent, or `None` if it does not know the key.
pub(crate) async fn ask_for_key(
    call: &mut Call<'_>,
    record: &IntentRecord,
) -> Result<Option<KeyStatus>, Failure> {
    let operation = if record.method == "POST" { "createReservation" } else { "changeReservation" };
    let path = format!(
        "/idempotency-keys/{}?operation={operation}",
        utf8_percent_encode(&record.key, RESERVED)
    );
    let found =
        unless_not_found(call.get(path, |body| KeyStatus::deserialize(body).is_ok()).await)?;
    let key = found.and_then(|found| KeyStatus::deserialize(found.answer.body).ok());
    if key.as_ref().is_some_and(|key| key.operation != operation) {
        return Err(unknown("the server showed another key", call.attempts).into());
    }
    Ok(key)
}

/// Reads the outcome of a key that the server knows. Fails with [`Error::OutcomeUnknown`] if it is
/// still open.
pub(crate) async fn read_outcome(
    call: &mut Call<'_>,
    record: &IntentRecord,
    key: KeyStatus,
) -> Result<SavedAnswer, Failure> {
    match key.reservation_id.filter(|_| key.state == "completed") {
        Some(id) => read_reservation(call, record, &id).await,
        None => Err(unknown(
            format!("the key is {}; make the same call again later", key.state),
            call.attempts,
        )
        .into()),
    }
}

/// Finds the reservation of an intent whose key the server does not know.
pub(crate) async fn find_by_reference(
    call: &mut Call<'_>,
    record: &IntentRecord,
    facts: Facts,
) -> Result<Option<SavedAnswer>, Failure> {
    // Another reference may belong to many reservations.
    if !facts.has_references || reference(&record.request) != Some(&record.intent) {
        return Ok(None);
    }
    let path = format!("{}&limit=2", path_to_look_at(record));
    let found = call.get(path, |body| ReservationList::deserialize(body).is_ok()).await?;
    let mut items =
        ReservationList::deserialize(found.answer.body).map(|list| list.items).unwrap_or_default();
    // The same order number may have been used before, perhaps last year.
    items.retain(|reservation| {
        let created = DateTime::parse_from_rfc3339(&reservation.created_at)
            .map_or(0, |created| created.timestamp_millis());
        u64::try_from(created).unwrap_or(0) >= record.created_at_ms.saturating_sub(CLOCKS_DIFFER_MS)
    });
    match &items[..] {
        [] => Ok(None),
        [reservation] => read_reservation(call, record, &reservation.id).await.map(Some),
        _ => {
            Err(unknown("several reservations have this intent as their reference", call.attempts)
                .into())
        }
    }
}

async fn read_reservation(
    call: &mut Call<'_>,
    record: &IntentRecord,
    id: &str,
) -> Result<SavedAnswer, Failure> {
    let read = match call.get(reservation_path(id), is_reservation).await {
        Err(Failure::Final(error)) => {
            return Err(unknown(
                format!("reservation {id} cannot be read: {error}"),
                call.attempts,
            )
            .into());
        }
        read => read?.answer,
    };
    let status = read.body.get("status").and_then(Value::as_str);
    if record.method != "POST" {
        if read.body.as_object().is_some_and(|body| has(body, &values_of(&record.request.body))) {
            return Ok(SavedAnswer { status: 200, ..read });
        }
    } else if matches!(status, Some("confirmed" | "cancelled")) {
        return Ok(SavedAnswer { status: 201, ..read });
    } else if status == Some("rejected") {
        return Ok(SavedAnswer {
            status: 422,
            etag: None,
            body: serde_json::to_value(rejected(id)).unwrap_or_default(),
        });
    }
    Err(unknown(
        format!("reservation {id} does not show whether the request took effect; check it"),
        call.attempts,
    )
    .into())
}

/// Returns the outcome, or `None` if the server knows neither the key nor a reservation.
pub(crate) async fn find_outcome(
    call: &mut Call<'_>,
    record: &IntentRecord,
    facts: Facts,
) -> Result<Option<SavedAnswer>, Failure> {
    match ask_for_key(call, record).await? {
        Some(key) => read_outcome(call, record, key).await.map(Some),
        None => find_by_reference(call, record, facts).await,
    }
}

/// Whether this is the server, and the account, that had the reservation before.
pub(crate) async fn knows(call: &mut Call<'_>, id: &str) -> Result<bool, Failure> {
    Ok(unless_not_found(call.get(reservation_path(id), is_reservation).await)?.is_some())
}

fn unless_not_found(result: Result<Success, Failure>) -> Result<Option<Success>, Failure> {
    match result {
        Err(Failure::Final(Error::NeedsCorrection { problem, .. }))
            if problem.code == "not-found" =>
        {
            Ok(None)
        }
        result => result.map(Some),
    }
}

/// Stands in for the server's lost response if the reservation has the status `rejected`.
fn rejected(id: &str) -> Problem {
    Problem {
        r#type: "/problems/booking-rejected".to_owned(),
        title: "Booking rejected".to_owned(),
        status: 422,
        detail: "The server shows the reservation as rejected; the original response was lost."
            .to_owned(),
        code: "booking-rejected".to_owned(),
        retry: Retry::Never,
        instance: Some(reservation_path(id)),
        errors: Vec::new(),
        mismatch: Vec::new(),
    }
}
