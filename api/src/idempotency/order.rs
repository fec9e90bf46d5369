//! `POST /reservations/ensure`: a creation whose key is the order number
//! (`docs/reference/http-api.md#orders`).
//!
//! It differs from an ordinary key in three ways. An existing reservation is returned as it is now.
//! A corrected request replaces a refused one. A closed order is refused. So the other modules
//! never replay an order's response without asking this one.

use entity::key::{Record, State, StoredResponse};
use entity::lifecycle::{ClaimResult, ERASED_NAME, KeyDisposition, OrderId, is_replaceable};
use entity::spelling::looks_the_same;
use entity::tables::change_history::{self, CHANGEABLE, ChangeHistory};
use entity::tables::reservation::{self, Reservation, Status};
use jobs::engine::representation;
use serde_json::Value;

use super::keyed::{KeyedRequest, RequestIntent};
use super::problems;
use super::response::{KeyedResponse, ResponseContent};
use crate::body;
use crate::problem::{Code, Problem};
use crate::reservations::fields::Creation;
use crate::state::Service;

/// The fields that stay when a person is erased.
const NON_PERSONAL_FIELDS: [&str; 5] =
    ["/client_reference", "/ends_at", "/item_code", "/quantity", "/starts_at"];

/// Responds in the cases in which an order behaves differently from an ordinary key. Returns `None`
/// if the usual rules for `key` apply.
///
/// The reservation is read after the key, so a key that has booked always has one. This read only
/// chooses a response: the claim makes its own check.
pub(super) async fn respond_by_order_rules(
    service: &Service,
    request: &KeyedRequest,
    number: &str,
    key: Option<&KeyDisposition>,
) -> Result<Option<KeyedResponse>, Problem> {
    let order = OrderId { account: request.account.clone(), number: number.to_owned() };
    let keys = service.keys.clone();
    let read = service.storage(async move {
        let found = reservation::of_order(keys.db(), &order.account, &order.number).await?;
        let is_closed = found.is_none() && keys.is_order_closed(&order).await?;
        Ok((found, is_closed))
    });
    match read.await? {
        (Some(found), _) => return show_reservation(service, request, &found).await.map(Some),
        (None, true) => refuse_closed_order(key)?,
        (None, false) => {}
    }
    match key {
        Some(KeyDisposition::NotClaimable(ClaimResult::Completed { response, .. }))
            if response.status == StoredResponse::ERASED =>
        {
            Err(erased_refusal())
        }
        Some(KeyDisposition::NotClaimable(ClaimResult::Mismatch(record))) => {
            Err(different_request_problem(service, record, &request.body))
        }
        Some(_) | None => Ok(None),
    }
}

/// Refuses a `POST /reservations` whose order is closed, unless its key is completed or unsettled.
/// This read only chooses a response: the claim makes its own check.
pub(super) async fn refuse_post_if_closed(
    service: &Service,
    request: &KeyedRequest,
    key: Option<&KeyDisposition>,
) -> Result<(), Problem> {
    let RequestIntent::Create { number: Some(number), .. } = &request.intent else { return Ok(()) };
    if matches!(key, Some(KeyDisposition::StaleLease(_) | KeyDisposition::NotClaimable(_))) {
        return Ok(());
    }
    let order = OrderId { account: request.account.clone(), number: number.clone() };
    let keys = service.keys.clone();
    let is_closed = service.storage(async move { keys.is_order_closed(&order).await }).await?;
    if is_closed { refuse_closed_order(key) } else { Ok(()) }
}

/// Refuses a request for a closed order. An unsettled key is let through, because it may have
/// booked or still book, and must be recovered as usual.
fn refuse_closed_order(key: Option<&KeyDisposition>) -> Result<(), Problem> {
    match key {
        Some(KeyDisposition::Released(record)) if !is_replaceable(record) => {
            let detail = "This order was cancelled. We still check that it has no booking.";
            Err(problems::reservation_busy(None).detail_is(detail))
        }
        None
        | Some(
            KeyDisposition::Expired(_)
            | KeyDisposition::Replaceable(_)
            | KeyDisposition::Released(_)
            | KeyDisposition::NotClaimable(ClaimResult::Completed { .. }),
        ) => Err(Problem::new(
            Code::BookingRejected,
            "This order was cancelled, so this attempt booked nothing, and no later one will. A new \
             order needs a new number.",
        )),
        Some(KeyDisposition::StaleLease(_) | KeyDisposition::NotClaimable(_)) => Ok(()),
    }
}

/// 200 with the reservation as it is now, or `reference-reused`.
async fn show_reservation(
    service: &Service,
    request: &KeyedRequest,
    found: &Reservation,
) -> Result<KeyedResponse, Problem> {
    let location = representation::location(&service.public_base, &found.id);
    let stored = Creation { details: found.details.clone(), extras: found.extras.clone() };
    let sent = parse_json(&request.body);
    let mut mismatch = body::mismatch(&parse_json(&stored.canonical()), &sent);
    if !mismatch.is_empty() {
        let db = service.db().clone();
        let id = found.id.clone();
        let history = service.storage(async move { change_history::of(&db, &id).await }).await?;
        mismatch.retain(|field| !is_difference_explained(field, found, &history, &sent));
    }
    if !mismatch.is_empty() {
        let detail = if found.status == Status::Cancelled {
            "This order has a cancelled reservation with other values, and its number cannot book \
             again. This attempt did nothing. Only a new order needs a new number."
        } else {
            "This number already has a reservation with other values. This attempt did nothing. \
             If that is this same order, change it once confirmed; for another item or name, \
             cancel it by its id, and after the 204 use a new number. Before that, a new number \
             can book twice. If it is another order, leave it alone: each order needs its own \
             number."
        };
        return Err(Problem::new(Code::ReferenceReused, detail)
            .instance(location)
            .mismatch(mismatch)
            .reservation(found));
    }
    let response = StoredResponse {
        location: Some(location),
        ..StoredResponse::clone(&representation::changed(found))
    };
    Ok(ResponseContent::new(&response, &service.public_base).into())
}

/// Whether a later change, erasure or adoption explains why this field differs from the request.
/// Such a field is no mismatch. We cannot compare with the original request, which expires with its
/// key.
///
/// For example, a cancelled reservation of version 4 was altered twice. If `history` records one
/// change and the name is erased, both are explained. If the name is still there, an earlier
/// release made a change without recording it, so any changeable field may differ.
fn is_difference_explained(
    field: &str,
    found: &Reservation,
    history: &ChangeHistory,
    sent: &Value,
) -> bool {
    // Each change, cancellation and erasure adds one to the version.
    let alterations = found.version - 1 - i64::from(found.status == Status::Cancelled);
    let unnoted = alterations - history.noted_changes;
    let is_erased = unnoted > 0 && found.details.reserved_by == ERASED_NAME;
    // An erasure raises the version without an entry in the change history. Allow for one such
    // step, unless the caller itself sent the name "(erased)".
    let has_other_changes = unnoted > i64::from(is_erased && sent["reserved_by"] != ERASED_NAME);
    let name = field.split('/').nth(1).unwrap_or_default();
    // An adopted reservation may lack what the operator did not know, such as the end of an OCTO
    // booking. It may also have a time that the booking system chose, its note may be
    // shortened or changed, and its guest is spelt as a list or the booking system has it.
    let details = &found.details;
    let is_unknown = match name {
        "contact" | "metadata" => found.extras.is_empty(),
        "note" => true,
        "starts_at" | "ends_at" if sent[name].is_null() => true,
        "ends_at" => details.ends_at.is_none(),
        "reserved_by" => {
            sent[name].as_str().is_some_and(|guest| looks_the_same(guest, &details.reserved_by))
        }
        _ => false,
    };
    history.has_changed(name)
        || (has_other_changes && CHANGEABLE.contains(&name))
        || (is_erased && !NON_PERSONAL_FIELDS.contains(&field))
        || (history.is_adopted && is_unknown)
}

/// Returns the problem for an order whose key belongs to a different request that may still book.
fn different_request_problem(service: &Service, record: &Record, body: &[u8]) -> Problem {
    // Ask the caller to retry: after the final check, this request can replace the released key.
    if let State::Released { next_check_at_ms, .. } = record.state {
        return problems::reservation_busy(next_check_at_ms.map(|at| at - record.now_ms))
            .detail_is(
                "An earlier request with other values may still book this order. This attempt did \
                 nothing.",
            );
    }
    Problem::new(
        Code::ReferenceReused,
        "A request with other values is under way for this order, and may book. This attempt did \
         nothing.",
    )
    .instance(representation::location(&service.public_base, &record.reservation_id))
    .mismatch(body::mismatch(&parse_json(&record.request), &parse_json(body)))
}

/// Returns the problem for an order whose stored response was erased. That response was a refusal,
/// because the order has no reservation.
fn erased_refusal() -> Problem {
    Problem::new(
        Code::BookingRejected,
        "The booking system refused this order. Its response held personal data, and was erased.",
    )
}

/// Rewords problems that mention a key, because the caller of `ensure` sent none.
pub(super) fn reword_without_key(problem: Problem) -> Problem {
    let detail = match problem.code() {
        Code::KeyInProgress => "The first request for this order is still in progress.".to_owned(),
        Code::OutcomeUnknown => {
            "We do not know yet whether this order was booked. Send it again; another reference \
             could book twice."
                .to_owned()
        }
        _ => return problem,
    };
    problem.detail_is(detail)
}

fn parse_json(body: &[u8]) -> Value {
    serde_json::from_slice(body).unwrap_or_default()
}
