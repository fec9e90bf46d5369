//! `GET /reservations/{id}/booking`. Tickets are secrets, so nothing here stores or logs a value of
//! the booking.

use std::collections::BTreeMap;

use chrono::{DateTime, Utc};
use entity::tables::change_history::{self, ChangeHistory};
use entity::tables::reservation::{Reservation, Status};
use entity::timestamp::Timestamp;
use jobs::booking::adapter::{Adapter as _, BookingState, Fault, InspectedBooking};
use jobs::booking::freshness::{LookupStamp, TicketComparison};
use jobs::booking::{Context, lookups};
use jobs::engine::representation::{self, JSON, Representation};
use jobs::limiter::Priority;
use jobs::process::boot_clock::millis;
use poem::{IntoResponse, Request, Response};
use poem_openapi::payload::Json;
use poem_openapi::registry::{MetaResponses, Registry};
use poem_openapi::{ApiResponse, Enum, Object};
use serde::Serialize;
use serde_json::Value;
use tokio::time::{Instant, sleep_until, timeout_at};

use crate::auth::Caller;
use crate::found::FoundReservation;
use crate::idempotency::approval_detail::mention_approval_in_busy;
use crate::idempotency::precondition::is_settled;
use crate::idempotency::problems::{booking_system_problem, reservation_busy};
use crate::problem::{Code, Problem};
use crate::query::check_parameters;
use crate::state::Service;

/// The most bytes of `details`, as JSON.
const DETAILS_LIMIT: usize = 256 << 10;

/// The most lookups of one request. The `Age` of a proxy can vary by a second, so the second lookup
/// may still be too early. If the third is too, a cache keeps its copy.
const MAX_LOOKUPS_PER_REQUEST: u32 = 3;

/// State of a booking in the booking system.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Enum)]
#[oai(rename_all = "snake_case")]
#[serde(rename_all = "snake_case")]
pub(crate) enum BookingStatus {
    Confirmed,
    Pending,
    Cancelled,
    Expired,
    Rejected,
    Unknown,
}

/// A booking as the booking system shows it now. Fields that it does not show are omitted.
#[derive(Serialize, Object)]
#[oai(rename = "CurrentBooking")]
pub(crate) struct BookingBody {
    /// The id in the booking system.
    booking_id: String,
    /// The state in the booking system; `unknown` if the service does not know the system's word.
    status: BookingStatus,
    /// The booked quantity.
    #[serde(skip_serializing_if = "Option::is_none")]
    quantity: Option<i64>,
    /// The booked start.
    #[serde(skip_serializing_if = "Option::is_none")]
    starts_at: Option<DateTime<Utc>>,
    /// The booked end.
    #[serde(skip_serializing_if = "Option::is_none")]
    ends_at: Option<DateTime<Utc>>,
    /// Tickets, vouchers or links, if `status` is `confirmed` or `unknown`. The fields depend on the
    /// booking system.
    #[serde(skip_serializing_if = "Option::is_none")]
    details: Option<BTreeMap<String, Value>>,
}

/// Not [`Json`], which would write times otherwise than every other response does.
impl IntoResponse for BookingBody {
    fn into_response(self) -> Response {
        Response::builder().content_type(JSON).body(Representation::of(&self).body)
    }
}

impl ApiResponse for BookingBody {
    fn meta() -> MetaResponses {
        Json::<Self>::meta()
    }

    fn register(registry: &mut Registry) {
        <Json<Self> as ApiResponse>::register(registry);
    }
}

impl From<InspectedBooking> for BookingBody {
    fn from(found: InspectedBooking) -> Self {
        let (quantity, starts_at, ends_at) = found.shown.quantity_and_period();
        let time = |at: Option<Timestamp>| DateTime::from_timestamp_micros(at?.micros());
        Self {
            booking_id: found.booking_id,
            status: match found.state {
                _ if found.shown.unknown_status().is_some() => BookingStatus::Unknown,
                BookingState::Booked => BookingStatus::Confirmed,
                BookingState::Pending => BookingStatus::Pending,
                BookingState::Cancelled => BookingStatus::Cancelled,
                BookingState::Expired => BookingStatus::Expired,
                BookingState::Refused => BookingStatus::Rejected,
            },
            quantity,
            starts_at: time(starts_at),
            ends_at: time(ends_at),
            details: found.details.map(BTreeMap::from_iter),
        }
    }
}

pub(super) async fn get(
    request: &Request,
    caller: &Caller,
    id: &str,
) -> Result<BookingBody, Problem> {
    check_parameters(request, &[])?;
    let service = Service::of(request)?;
    let reservation = match FoundReservation::find(&service, caller.account(), id).await? {
        FoundReservation::Permanent(reservation) => reservation,
        FoundReservation::KeyOnly(record) if is_settled(&record) => {
            let detail = "The reservation is rejected or released, so it has no booking.";
            let instance = representation::location(&service.public_base, id);
            return Err(Problem::new(Code::BookingRejected, detail).instance(instance));
        }
        FoundReservation::KeyOnly(_) => {
            return Err(mention_approval_in_busy(&service, id, reservation_busy(None)).await);
        }
    };
    current_booking(&service, &reservation).await
}

/// Asks the booking system, for the caller or for an operator.
pub(crate) async fn current_booking(
    service: &Service,
    reservation: &Reservation,
) -> Result<BookingBody, Problem> {
    if !service.settler.settings().capabilities.lookup {
        return Err(misconfigured("The booking system answers no lookups, so it cannot be asked."));
    }
    let db = service.db().clone();
    let id = reservation.id.clone();
    let history = service.storage(async move { change_history::of(&db, &id).await }).await?;
    let body = fetch_booking(service, reservation, history).await.map_err(|why| {
        tracing::warn!(reservation = reservation.id, %why, "cannot read the booking");
        booking_system_problem(&why, why.caller_message())
    })?;
    if serde_json::to_vec(&body.details).map_or(true, |json| json.len() > DETAILS_LIMIT) {
        return Err(misconfigured("The details of this booking have more than 256 KiB."));
    }
    Ok(body)
}

/// Looks the booking up. If a small `Age` makes the result older than our last write, this waits
/// for those seconds and looks again.
async fn fetch_booking(
    service: &Service,
    reservation: &Reservation,
    mut history: ChangeHistory,
) -> Result<BookingBody, Fault> {
    // A guest waits for the ticket, so the call does not go last as a refresh does.
    let system = service.settler.limited_adapter(Priority::New);
    let context = Context::of(reservation.reference(), None, Some(reservation));
    let window_ms = service.settler.settings().timing.in_flight_window_ms();
    let lag_ms = service.settler.settings().timing.lag_ms(&system.properties());
    let began = Instant::now();
    let deadline = began + service.answer_within;
    let read_at_ms = history.now_ms;
    let mut lookups_left = MAX_LOOKUPS_PER_REQUEST;
    loop {
        let lookup_began = Instant::now();
        history.now_ms = read_at_ms + millis(lookup_began - began);
        let context = match reservation.status {
            Status::Cancelled => context,
            _ => context.with_history(&history, window_ms),
        };
        let inspect = lookups::inspect(&system, &context, history.now_ms);
        let (found, stamp) =
            timeout_at(deadline, inspect).await.map_err(|_elapsed| Fault::TimedOut)?;
        lookups_left -= 1;
        if found.is_ok() && stamp.is_too_old_for_ticket(window_ms, lag_ms) {
            return Err(Fault::Cached);
        }
        let result = found.and_then(|found| body_unless_stale(found, stamp, reservation, &history));
        let is_too_early = matches!(result, Err(Fault::Outdated | Fault::NotListedYet));
        let retry_at =
            stamp.delay_until_visible(history.stored_at_ms).map(|delay| lookup_began + delay);
        match retry_at {
            Some(at) if is_too_early && lookups_left > 0 && at < deadline => sleep_until(at).await,
            Some(_) | None => return result,
        }
    }
}

/// Turns a lookup into the response, unless it may be from before our last write.
fn body_unless_stale(
    found: Option<InspectedBooking>,
    stamp: LookupStamp,
    reservation: &Reservation,
    history: &ChangeHistory,
) -> Result<BookingBody, Fault> {
    match found {
        Some(found) if !stamp.may_show_ticket(compare(&found, reservation), history) => {
            Err(Fault::Outdated)
        }
        Some(found) => Ok(found.into()),
        // Many systems delete what is cancelled.
        None if reservation.status == Status::Cancelled => Ok(BookingBody {
            booking_id: reservation.booking_id.clone(),
            status: BookingStatus::Cancelled,
            quantity: None,
            starts_at: None,
            ends_at: None,
            details: None,
        }),
        None if !stamp.may_report_difference(history) => Err(Fault::Outdated),
        // A search that lags looks the same as a booking that staff have deleted.
        None => Err(Fault::Missing),
    }
}

fn compare(found: &InspectedBooking, reservation: &Reservation) -> TicketComparison {
    if reservation.status == Status::Cancelled && found.state == BookingState::Booked {
        TicketComparison::NotCancelled
    } else if found.shown.differences(&reservation.details).is_empty() {
        TicketComparison::SameValues
    } else {
        TicketComparison::OtherValues
    }
}

fn misconfigured(detail: &str) -> Problem {
    Problem::new(Code::BookingSystemMisconfigured, detail).retry_after_s(rand::random_range(5..=15))
}
