//! `POST /reservations/{id}/refresh`

use std::sync::Arc;

use entity::tables::reservation::{Reservation, Status};
use jobs::booking::Unknown;
use jobs::booking::adapter::Fault;
use jobs::engine::representation::{self, JSON, Representation, ReservationBody};
use jobs::limiter::Priority;
use jobs::operator::refresh::{RefreshOptions, RefreshOutcome, RefreshReport, Refresher};
use poem::{IntoResponse, Request, Response};
use poem_openapi::payload::Json;
use poem_openapi::registry::{MetaResponses, Registry};
use poem_openapi::types::ParseFromParameter as _;
use poem_openapi::{ApiResponse, Enum, Object};
use serde::Serialize;

use crate::auth::Caller;
use crate::found::FoundReservation;
use crate::idempotency::precondition::is_settled;
use crate::idempotency::problems::reservation_busy;
use crate::openapi::parameters::QueryValue;
use crate::problem::{Code, Problem};
use crate::query::check_parameters;
use crate::state::Service;
use crate::storage::storage_problem;

/// The refresh ends with one of these results.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Enum)]
#[oai(rename = "RefreshResult", rename_all = "snake_case")]
#[serde(rename_all = "snake_case")]
pub(crate) enum RefreshResult {
    Same,
    Cancelled,
    Differs,
    NotFound,
    Changed,
}

/// What a refresh copies besides a cancellation.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Enum)]
#[oai(rename = "RefreshFollow", rename_all = "snake_case")]
pub(super) enum Follow {
    Changes,
}

impl QueryValue for Follow {
    type Schema = Self;

    fn read(text: &str) -> Result<Self, String> {
        Self::parse_from_parameter(text).map_err(|_| "must be `changes`".into())
    }
}

/// The result of a refresh.
#[derive(Debug, Serialize, Object)]
#[oai(rename = "Refresh")]
pub(crate) struct RefreshBody {
    /// `same`: the booking matches the reservation. `cancelled`: the reservation is cancelled, by this request or before. `differs` and
    /// `not_found` have changed nothing; a person should look at them.
    /// Only with `follow=changes`: `changed`, the reservation was updated from the booking.
    pub(crate) result: RefreshResult,
    /// With `differs`, the fields that differ in the booking system, such as `quantity` or `status`.
    /// With `changed`, those that were updated.
    pub(crate) differences: Vec<String>,
    /// The reservation after the refresh.
    reservation: ReservationBody,
}

/// Not [`Json`], which would write the reservation otherwise than every other response does.
impl IntoResponse for RefreshBody {
    fn into_response(self) -> Response {
        Response::builder().content_type(JSON).body(Representation::of(&self).body)
    }
}

impl ApiResponse for RefreshBody {
    fn meta() -> MetaResponses {
        Json::<Self>::meta()
    }

    fn register(registry: &mut Registry) {
        <Json<Self> as ApiResponse>::register(registry);
    }
}

pub(super) async fn refresh(
    request: &Request,
    caller: &Caller,
    id: &str,
    follow: Option<Follow>,
) -> Result<RefreshBody, Problem> {
    check_parameters(request, &["follow"])?;
    let service = Service::of(request)?;
    let seen = find(&service, caller.account(), id).await?;
    let asked_by = format!("account {}", caller.account());
    Ok(refresh_reservation(&service, seen, asked_by, follow.is_some()).await?.0)
}

async fn find(service: &Service, account: &str, id: &str) -> Result<Arc<Reservation>, Problem> {
    match FoundReservation::find(service, account, id).await? {
        FoundReservation::Permanent(reservation) => Ok(reservation),
        FoundReservation::KeyOnly(record) if is_settled(&record) => {
            let problem = Problem::new(
                Code::BookingRejected,
                "The reservation is rejected or released, so it has no booking to ask about.",
            );
            Err(problem.instance(representation::location(&service.public_base, id)))
        }
        FoundReservation::KeyOnly(_) => Err(reservation_busy(None)),
    }
}

/// Also returns the reservation with the values that could be copied from the booking system, if
/// there are any.
pub(crate) async fn refresh_reservation(
    service: &Service,
    seen: Arc<Reservation>,
    asked_by: String,
    follows_changes: bool,
) -> Result<(RefreshBody, Option<Reservation>), Problem> {
    let RefreshReport { result: found, there } = if seen.status == Status::Cancelled {
        RefreshReport::of(RefreshOutcome::Cancelled)
    } else {
        run_refresh(service, Arc::clone(&seen), asked_by, follows_changes).await?
    };
    let now = find(service, &seen.account, &seen.id).await?;
    let (result, fields) = match found {
        _ if now.status == Status::Cancelled => (RefreshResult::Cancelled, Vec::new()),
        RefreshOutcome::Unanswered(why) => {
            return Err(lookup_problem(&why));
        }
        RefreshOutcome::Changed(fields) => (RefreshResult::Changed, fields),
        // The booking system was asked about another version.
        _ if now.version != seen.version => return Err(reservation_busy(None)),
        RefreshOutcome::Same => (RefreshResult::Same, Vec::new()),
        RefreshOutcome::Differs(fields) => (RefreshResult::Differs, fields),
        RefreshOutcome::NotFound => (RefreshResult::NotFound, Vec::new()),
        _ => return Err(reservation_busy(now.busy_for_ms)),
    };
    let differences = fields.into_iter().map(String::from).collect();
    Ok((RefreshBody { result, differences, reservation: ReservationBody::from(&*now) }, there))
}

async fn run_refresh(
    service: &Service,
    seen: Arc<Reservation>,
    asked_by: String,
    follows_changes: bool,
) -> Result<RefreshReport, Problem> {
    let settings = service.settler.settings();
    if !settings.capabilities.lookup {
        return Err(misconfigured(
            "The booking system answers no lookups, so it cannot be asked. This attempt changed \
             nothing.",
        ));
    }
    let adapter = Arc::new(service.settler.limited_adapter(Priority::Background));
    let refresher = Refresher::new(service.keys.clone(), adapter, &settings.timing);
    // A statement must not be cancelled half-way, even if the caller hangs up.
    let refresh = service.settler.tasks().spawn(async move {
        let options = RefreshOptions { follows_changes, asked_by: Some(&asked_by), is_job: false };
        refresher.run(&seen, options).await
    });
    match tokio::time::timeout(service.answer_within, refresh).await {
        Ok(Ok(refreshed)) => refreshed.map_err(|error| storage_problem(&error)),
        Ok(Err(_panicked)) => Err(Problem::internal()),
        Err(_elapsed) => Ok(RefreshReport::inconclusive(Fault::TimedOut)),
    }
}

fn lookup_problem(fault: &Fault) -> Problem {
    let (code, detail) = match (fault, Unknown::from(fault.clone())) {
        (Fault::LoginRefused { .. }, _) | (_, Unknown::Status(401 | 403 | 404 | 405 | 407)) => {
            return misconfigured("The booking system does not accept this service's calls.");
        }
        (_, Unknown::Status(429)) => {
            (Code::BookingSystemBusy, "The booking system is too busy.".into())
        }
        _ => (Code::BookingSystemUnavailable, fault.caller_message()),
    };
    Problem::new(code, detail).retry_after_s(rand::random_range(5..=15))
}

fn misconfigured(detail: &str) -> Problem {
    Problem::new(Code::BookingSystemMisconfigured, detail).retry_after_s(rand::random_range(5..=15))
}
