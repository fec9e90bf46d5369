//! `POST /reservations/ensure` adds one rule to a creation: a reservation with the order's
//! reference outranks its key (contract, section 3, "Orders").

use entity::key::{Record, State, StoredResponse};
use entity::lifecycle::{ClaimResult, ERASED_NAME, Meaning};
use entity::tables::reservation::{self, Reservation, Status};
use jobs::engine::representation;
use serde_json::Value;

use super::keyed::KeyedRequest;
use super::problems;
use super::response::{Content, KeyedResponse};
use crate::body;
use crate::problem::{Code, Problem};
use crate::reservations::fields::Creation;
use crate::state::Service;

/// The members that a `PATCH` can change.
const CHANGEABLE: [&str; 4] = ["/ends_at", "/note", "/quantity", "/starts_at"];
/// The members that stay when a person is erased.
const IMPERSONAL: [&str; 5] =
    ["/client_reference", "/ends_at", "/item_code", "/quantity", "/starts_at"];

/// Answers where an order differs from a key. `None`: the `key` decides, as for any creation.
///
/// The reservation is read after the key, so a key that has booked always has one. This read only
/// chooses a response: the claim makes its own check.
pub(super) async fn answer(
    service: &Service,
    request: &KeyedRequest,
    number: &str,
    key: Option<&Meaning>,
) -> Result<Option<KeyedResponse>, Problem> {
    let (db, account, number) = (service.db().clone(), request.account.clone(), number.to_owned());
    let found = service.storage(async move { reservation::of_order(&db, &account, &number).await });
    if let Some(found) = found.await? {
        return show(service, request, &found).map(Some);
    }
    match key {
        Some(Meaning::Answers(ClaimResult::Completed { response, .. }))
            if response.status == 410 =>
        {
            Err(erased_refusal())
        }
        Some(Meaning::Answers(ClaimResult::Mismatch(record))) => {
            Err(other_body(service, record, &request.body))
        }
        Some(_) | None => Ok(None),
    }
}

/// 200 with the reservation as it is now, or `reference-reused`.
fn show(
    service: &Service,
    request: &KeyedRequest,
    found: &Reservation,
) -> Result<KeyedResponse, Problem> {
    let location = representation::location(&service.public_base, &found.id);
    let mismatch = mismatch(found, &request.body);
    if !mismatch.is_empty() {
        let detail = "This order already has a reservation with other values. Nothing was done. \
             Change or cancel that reservation.";
        return Err(Problem::new(Code::ReferenceReused, detail)
            .instance(location)
            .mismatch(mismatch)
            .reservation(found));
    }
    let response = StoredResponse {
        location: Some(location),
        ..StoredResponse::clone(&representation::changed(found))
    };
    Ok(Content::new(&response, &service.public_base).into())
}

/// The members in which the request differs from the one that made the reservation. That request is
/// gone after its retention, so a member that may have been altered since does not count.
fn mismatch(found: &Reservation, body: &[u8]) -> Vec<String> {
    // Each change, cancellation and erasure adds one to the version.
    let alterations = found.version - 1 - i64::from(found.status == Status::Cancelled);
    let is_erased = alterations > 0 && found.details.reserved_by == ERASED_NAME;
    // A caller who sends that name itself proves no erasure.
    let sent = read(body);
    let is_changed = alterations > i64::from(is_erased && sent["reserved_by"] != ERASED_NAME);
    let may_be_altered = |member: &str| {
        (is_changed && CHANGEABLE.contains(&member)) || (is_erased && !IMPERSONAL.contains(&member))
    };
    let stored = Creation { details: found.details.clone(), extras: found.extras.clone() };
    let mut members = body::mismatch(&read(&stored.canonical()), &sent);
    members.retain(|member| !may_be_altered(member));
    members
}

/// The key of the order belongs to another body, which may still book.
fn other_body(service: &Service, record: &Record, body: &[u8]) -> Problem {
    // After its final check the key gives way, so this request may still succeed.
    if let State::Released { next_check_at_ms, .. } = record.state {
        return problems::reservation_busy(next_check_at_ms.map(|at| at - record.now_ms))
            .detail_is(
                "An earlier request with other values may still book this order. Nothing was done.",
            );
    }
    Problem::new(
        Code::ReferenceReused,
        "A request with other values is under way for this order, and may book. Nothing was done.",
    )
    .instance(representation::location(&service.public_base, &record.reservation_id))
    .mismatch(body::mismatch(&read(&record.request), &read(body)))
}

/// A booked order has its reservation, so an erased response was a refusal.
fn erased_refusal() -> Problem {
    Problem::new(
        Code::BookingRejected,
        "The booking system refused this order. Its response held personal data, and was erased.",
    )
}

/// The caller sent no key, so a problem must not speak of one.
pub(super) fn without_key(problem: Problem) -> Problem {
    let detail = match problem.code() {
        Code::KeyInProgress => "The first request for this order is still in progress.".to_owned(),
        Code::OutcomeUnknown => {
            "We do not know yet whether this order was booked. Send it again; another reference \
             could book twice."
                .to_owned()
        }
        _ => problem.detail().replace(" with the same key", ""),
    };
    problem.detail_is(detail)
}

fn read(body: &[u8]) -> Value {
    serde_json::from_slice(body).unwrap_or_default()
}
