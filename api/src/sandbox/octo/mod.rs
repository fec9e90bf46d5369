//! The OCTO sandbox: a supplier for trying out `BOOKING_PROTOCOL=octo`.
//!
//! Suppliers read the standard differently, so it speaks two dialects. Below `/` it does what the
//! standard says. Below `/variant` it does what some real servers do:
//!
//! | | `/` | `/variant` |
//! |---|---|---|
//! | a second hold under the same uuid | returns the first | 500 |
//! | an unknown uuid | 404 | 400 |
//! | an expired hold | shown as `EXPIRED` | 400, as if unknown |
//! | confirming a cancelled or expired hold | refused | revives it |
//! | cancelling | `POST /bookings/{uuid}/cancel` | `DELETE /bookings/{uuid}` |
//! | a note is removed by | null or an empty text | an empty text; null is ignored |
//! | texts | stay as they are | lose the spaces around them |
//! | the products | are one list | come in pages (`Octo-Next-Page`) |
//! | a museum is open | all day | from 9 to 17, and shows these times in a booking |

mod bookings;
mod products;

use std::io;
use std::sync::Arc;
use std::time::Duration;

use chrono::NaiveDate;
use poem::http::{StatusCode, header};
use poem::web::{Data, Path, Query};
use poem::{
    Body, Endpoint, EndpointExt, IntoResponse, Request, Response, Result, Route, get, handler, post,
};
use serde::{Deserialize, Deserializer};
use serde_json::{Value, json};

use super::event_log::{EventLog, Storage};
use super::routes::{
    HANG_DURATION, cut_connection, error_to_json, read_json_body, response, storage_error as failed,
};
use crate::server::middleware::{add_security_headers, check_is_local};
use bookings::{Booking, Bookings};
use products::Behaviour;

/// The file `OCTO_ITEMS` for the products of this sandbox.
pub(crate) const ITEMS: &str = include_str!("items.toml");
const LIST_LIMIT: usize = 100;
const SLOW_CONFIRM_DELAY: Duration = Duration::from_secs(5);

type BookingLog = Arc<EventLog<Bookings>>;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Dialect {
    Standard,
    Variant,
}

/// # Errors
/// The file of bookings cannot be opened or read.
pub(super) async fn endpoint(
    storage: Storage,
    loopback_only: bool,
) -> io::Result<impl Endpoint<Output = Response> + 'static> {
    let log: BookingLog = Arc::new(EventLog::new(storage));
    // This read makes an unusable file stop the start instead of the first booking.
    transact(&log, |_, _| ((), None)).await?;
    let routes = |dialect| {
        Route::new()
            .at("/", get(overview))
            .at("/supplier", get(supplier))
            .at("/products", get(product_list))
            .at("/availability", post(check_availability))
            .at("/bookings", get(list_bookings).post(hold))
            .at("/bookings/:uuid", get(find).patch(change).delete(cancel_by_delete))
            .at("/bookings/:uuid/confirm", post(confirm))
            .at("/bookings/:uuid/cancel", post(cancel))
            .data(dialect)
    };
    let all = Route::new()
        .nest("/variant", routes(Dialect::Variant))
        .nest("/", routes(Dialect::Standard))
        .data(log);
    let local = all.before(move |request| async move {
        if loopback_only {
            check_is_local(&request)?;
        }
        Ok(request)
    });
    Ok(local.catch_all_error(error_to_json).around(add_security_headers))
}

/// Shows the bookings and the time to `decide`, and stores the booking that it returns.
async fn transact<T: Send + 'static>(
    log: &BookingLog,
    decide: impl FnOnce(&Bookings, i64) -> (T, Option<Booking>) + Send + 'static,
) -> io::Result<T> {
    let log = Arc::clone(log);
    tokio::task::spawn_blocking(move || log.transact(|bookings| decide(bookings, now_ms())))
        .await
        .map_err(io::Error::other)?
}

#[expect(
    clippy::disallowed_methods,
    reason = "holds expire by the clock of the supplier, also after a restart"
)]
fn now_ms() -> i64 {
    chrono::Utc::now().timestamp_millis()
}

type JsonResponse = (StatusCode, Value);

fn ok(booking: &Booking, now_ms: i64) -> JsonResponse {
    (StatusCode::OK, booking.to_json(now_ms))
}

fn error(code: &str, message: &str) -> JsonResponse {
    (StatusCode::BAD_REQUEST, json!({"error": code, "errorMessage": message}))
}

fn unknown_booking_error(dialect: Dialect) -> JsonResponse {
    let (status, body) =
        error("INVALID_BOOKING_UUID", "The uuid was missing, invalid or used already");
    (if dialect == Dialect::Standard { StatusCode::NOT_FOUND } else { status }, body)
}

fn into_response((status, body): JsonResponse) -> Response {
    response(status, &body)
}

#[handler]
fn overview() -> Response {
    let list: String =
        products::PRODUCTS.iter().map(|(id, _, note)| format!("{id:<14}{note}\n")).collect();
    Response::builder().content_type("text/plain; charset=utf-8").body(format!(
        "An OCTO supplier to try with. Below /variant it behaves like some real suppliers that \
         deviate from the standard.\n\nGET /products, GET /bookings\n\n{list}"
    ))
}

#[handler]
fn supplier() -> Response {
    into_response((
        StatusCode::OK,
        json!({
            "id": "sandbox",
            "name": "Sandbox",
            "endpoint": "/",
            "contact": {"website": null, "email": null}
        }),
    ))
}

#[derive(Deserialize)]
struct Page {
    page: Option<String>,
}

#[handler]
fn product_list(Query(Page { page }): Query<Page>, Data(dialect): Data<&Dialect>) -> Response {
    let (list, next) = products::list(*dialect, page.as_deref());
    let response = into_response((StatusCode::OK, list));
    match next {
        Some(cursor) => response.with_header("Octo-Next-Page", cursor).into_response(),
        None => response,
    }
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Dates {
    product_id: String,
    local_date_start: NaiveDate,
    local_date_end: NaiveDate,
}

#[handler]
async fn check_availability(
    request: &Request,
    body: Body,
    Data(log): Data<&BookingLog>,
    Data(dialect): Data<&Dialect>,
) -> Result<Response> {
    let dialect = *dialect;
    let Dates { product_id, local_date_start, local_date_end } =
        read_json_body(request, body).await?;
    if Behaviour::of(&product_id).is_none() {
        return Ok(into_response(error(
            "INVALID_PRODUCT_ID",
            "The productId was missing or invalid",
        )));
    }
    let found = transact(log, move |bookings, now_ms| {
        (
            products::availabilities(
                (bookings, now_ms),
                dialect,
                &product_id,
                local_date_start,
                local_date_end,
            ),
            None,
        )
    });
    Ok(into_response((StatusCode::OK, found.await.map_err(failed)?.into())))
}

/// The fields that a hold or a change can set.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Members {
    uuid: Option<String>,
    product_id: Option<String>,
    availability_id: Option<String>,
    unit_items: Option<Vec<UnitItem>>,
    reseller_reference: Option<String>,
    contact: Option<Contact>,
    /// The outer `None`: the request does not name it.
    #[serde(default, deserialize_with = "present")]
    notes: Option<Option<String>>,
}

fn present<'de, D: Deserializer<'de>>(json: D) -> Result<Option<Option<String>>, D::Error> {
    Option::deserialize(json).map(Some)
}

#[derive(Deserialize)]
struct UnitItem {
    uuid: Option<String>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Contact {
    full_name: Option<String>,
    email_address: Option<String>,
    phone_number: Option<String>,
}

impl Members {
    /// Returns the answer, and the booking if it is to be stored.
    fn apply_to(
        self,
        mut booking: Booking,
        now: (&Bookings, i64),
        dialect: Dialect,
    ) -> (JsonResponse, Option<Booking>) {
        match self.write_to(&mut booking, now, dialect) {
            Ok(()) => (ok(&booking, now.1), Some(booking)),
            Err(refused) => (refused, None),
        }
    }

    /// # Errors
    /// The answer to a request that cannot be fulfilled.
    fn write_to(
        self,
        booking: &mut Booking,
        now: (&Bookings, i64),
        dialect: Dialect,
    ) -> Result<(), JsonResponse> {
        let before = booking.units.len();
        if let Some(units) = self.unit_items {
            if units.is_empty() {
                return Err(error("BAD_REQUEST", "unitItems must not be empty"));
            }
            // Units that are named stay, unnamed ones are new, and those left out are removed.
            let known = |uuid: Option<String>| uuid.filter(|uuid| booking.units.contains(uuid));
            booking.units = units
                .into_iter()
                .map(|unit| known(unit.uuid).unwrap_or_else(|| uuid::Uuid::new_v4().to_string()))
                .collect();
        }
        let moves = self.availability_id.is_some();
        if let Some(id) = self.availability_id {
            let found = products::find_availability(now, dialect, &booking.product, &id);
            booking.availability = Some(found.ok_or_else(|| {
                error("INVALID_AVAILABILITY_ID", "The availabilityId was missing or invalid")
            })?);
        }
        if let Some(availability) = &booking.availability {
            let id = availability["id"].as_str().unwrap_or_default();
            let left = products::find_availability(now, dialect, &booking.product, id)
                .and_then(|a| a["vacancies"].as_u64())
                .unwrap_or(0);
            let more = if moves {
                booking.units.len()
            } else {
                booking.units.len().saturating_sub(before)
            };
            if more as u64 > left {
                return Err(error("UNPROCESSABLE_ENTITY", "There is no availability left"));
            }
        } else if products::needs_availability(&booking.product) {
            return Err(error(
                "INVALID_AVAILABILITY_ID",
                "The availabilityId was missing or invalid",
            ));
        }
        booking.reseller_reference = self.reseller_reference.or(booking.reseller_reference.take());
        let stored =
            |text: String| if dialect == Dialect::Standard { text } else { text.trim().to_owned() };
        if let Some(contact) = self.contact {
            booking.full_name = contact.full_name.map(stored).or(booking.full_name.take());
            booking.email_address = contact.email_address.or(booking.email_address.take());
            booking.phone_number = contact.phone_number.or(booking.phone_number.take());
        }
        match self.notes {
            Some(Some(text)) => booking.notes = Some(stored(text)).filter(|text| !text.is_empty()),
            Some(None) if dialect == Dialect::Standard => booking.notes = None,
            Some(None) | None => {}
        }
        Ok(())
    }
}

#[handler]
async fn hold(
    request: &Request,
    body: Body,
    Data(log): Data<&BookingLog>,
    Data(dialect): Data<&Dialect>,
) -> Result<Response> {
    let (fields, dialect): (Members, _) = (read_json_body(request, body).await?, *dialect);
    let product = fields.product_id.clone().unwrap_or_default();
    match Behaviour::of(&product) {
        None => {
            return Ok(into_response(error(
                "INVALID_PRODUCT_ID",
                "The productId was missing or invalid",
            )));
        }
        Some(Behaviour::SoldOut) => {
            return Ok(into_response(error(
                "UNPROCESSABLE_ENTITY",
                "There is no availability left",
            )));
        }
        Some(Behaviour::Busy) => {
            let busy = response(
                StatusCode::TOO_MANY_REQUESTS,
                &json!({"error": "TOO_MANY_REQUESTS", "errorMessage": "Try again later"}),
            );
            return Ok(busy.with_header(header::RETRY_AFTER, "2").into_response());
        }
        Some(_) => {}
    }
    let held = transact(log, move |bookings, now_ms| {
        let uuid = fields
            .uuid
            .as_ref()
            .map_or_else(|| uuid::Uuid::new_v4().to_string(), |uuid| uuid.to_ascii_lowercase());
        if let Some(existing) = bookings.find(&uuid) {
            return match dialect {
                Dialect::Standard => (ok(existing, now_ms), None),
                Dialect::Variant => (
                    (
                        StatusCode::INTERNAL_SERVER_ERROR,
                        json!({"error": "INTERNAL_SERVER_ERROR", "errorMessage": "duplicate key"}),
                    ),
                    None,
                ),
            };
        }
        let first = !bookings.newest_first().any(|b| {
            b.reseller_reference.is_some() && b.reseller_reference == fields.reseller_reference
        });
        let mut booking = Booking::new(uuid, product, now_ms);
        if first && Behaviour::of(&booking.product) == Some(Behaviour::Expired) {
            booking.expires_at_ms = now_ms;
        }
        fields.apply_to(booking, (bookings, now_ms), dialect)
    });
    Ok(into_response(held.await.map_err(failed)?))
}

#[handler]
async fn confirm(
    request: &Request,
    Path(uuid): Path<String>,
    body: Body,
    Data(log): Data<&BookingLog>,
    Data(dialect): Data<&Dialect>,
) -> Result<Response> {
    let (fields, dialect): (Members, _) = (read_json_body(request, body).await?, *dialect);
    let found = uuid.clone();
    let product =
        transact(log, move |bookings, _| (bookings.find(&found).map(|b| b.product.clone()), None))
            .await
            .map_err(failed)?;
    let behaviour = product.as_deref().and_then(Behaviour::of).unwrap_or(Behaviour::Proper);
    if behaviour == Behaviour::Slow {
        tokio::time::sleep(SLOW_CONFIRM_DELAY).await;
    }
    let confirmed = transact(log, move |bookings, now_ms| {
        let Some(mut booking) = bookings.find(&uuid).cloned() else {
            return (unknown_booking_error(dialect), None);
        };
        match (booking.status(now_ms), dialect) {
            ("ON_HOLD", _) | ("EXPIRED" | "CANCELLED", Dialect::Variant) => {}
            ("EXPIRED", Dialect::Standard) => return (unknown_booking_error(dialect), None),
            ("CONFIRMED" | "PENDING", _) => return (ok(&booking, now_ms), None),
            _ => return (error("UNPROCESSABLE_ENTITY", "The booking cannot be confirmed"), None),
        }
        booking.full_name =
            fields.contact.and_then(|contact| contact.full_name).or(booking.full_name);
        booking.confirmed_at_ms = Some(now_ms);
        booking.cancelled_at_ms = None;
        (ok(&booking, now_ms), Some(booking))
    });
    let confirmed = confirmed.await.map_err(failed)?;
    match behaviour {
        _ if confirmed.0 != StatusCode::OK => {}
        Behaviour::Timeout => {
            tokio::time::sleep(HANG_DURATION).await;
            return cut_connection(request).await;
        }
        Behaviour::Drop => return cut_connection(request).await,
        Behaviour::Error => {
            return Ok(into_response(error(
                "INTERNAL_SERVER_ERROR",
                "There was an un-recoverable error, please try again",
            )));
        }
        Behaviour::Garbage => {
            return Ok(Response::builder()
                .content_type("application/json")
                .body(&b"{\"id\": \xff\xfe <html>"[..]));
        }
        _ => {}
    }
    Ok(into_response(confirmed))
}

#[handler]
async fn find(
    Path(uuid): Path<String>,
    Data(log): Data<&BookingLog>,
    Data(dialect): Data<&Dialect>,
) -> Result<Response> {
    let dialect = *dialect;
    let found = transact(log, move |bookings, now_ms| match bookings.find(&uuid) {
        Some(booking) if dialect == Dialect::Standard || booking.status(now_ms) != "EXPIRED" => {
            (ok(booking, now_ms), None)
        }
        _ => (unknown_booking_error(dialect), None),
    });
    Ok(into_response(found.await.map_err(failed)?))
}

#[handler]
async fn change(
    request: &Request,
    Path(uuid): Path<String>,
    body: Body,
    Data(log): Data<&BookingLog>,
    Data(dialect): Data<&Dialect>,
) -> Result<Response> {
    let (fields, dialect): (Members, _) = (read_json_body(request, body).await?, *dialect);
    let changed = transact(log, move |bookings, now_ms| {
        let Some(booking) = bookings.find(&uuid).cloned() else {
            return (unknown_booking_error(dialect), None);
        };
        if !matches!(booking.status(now_ms), "ON_HOLD" | "CONFIRMED") {
            return (error("UNPROCESSABLE_ENTITY", "The booking cannot be changed"), None);
        }
        fields.apply_to(booking, (bookings, now_ms), dialect)
    });
    Ok(into_response(changed.await.map_err(failed)?))
}

#[handler]
async fn cancel(
    request: &Request,
    Path(uuid): Path<String>,
    body: Body,
    Data(log): Data<&BookingLog>,
    Data(dialect): Data<&Dialect>,
) -> Result<Response> {
    let _reason: Value = read_json_body(request, body).await?;
    if *dialect == Dialect::Variant {
        return Ok(Response::builder()
            .status(StatusCode::NOT_FOUND)
            .content_type("text/html")
            .body("<h1>Not Found</h1>"));
    }
    cancel_booking(uuid, log, *dialect).await
}

#[handler]
async fn cancel_by_delete(
    Path(uuid): Path<String>,
    Data(log): Data<&BookingLog>,
    Data(dialect): Data<&Dialect>,
) -> Result<Response> {
    cancel_booking(uuid, log, *dialect).await
}

async fn cancel_booking(uuid: String, log: &BookingLog, dialect: Dialect) -> Result<Response> {
    let cancelled = transact(log, move |bookings, now_ms| {
        let Some(mut booking) = bookings.find(&uuid).cloned() else {
            return (unknown_booking_error(dialect), None);
        };
        if matches!(booking.status(now_ms), "CANCELLED" | "EXPIRED" | "REJECTED") {
            return (error("UNPROCESSABLE_ENTITY", "The booking cannot be cancelled"), None);
        }
        booking.cancelled_at_ms = Some(now_ms);
        (ok(&booking, now_ms), Some(booking))
    });
    Ok(into_response(cancelled.await.map_err(failed)?))
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Filter {
    reseller_reference: Option<String>,
}

#[handler]
async fn list_bookings(
    Query(filter): Query<Filter>,
    Data(log): Data<&BookingLog>,
) -> Result<Response> {
    let found = transact(log, move |bookings, now_ms| {
        let wanted = |b: &&Booking| {
            filter.reseller_reference.is_none() || b.reseller_reference == filter.reseller_reference
        };
        (
            bookings
                .newest_first()
                .filter(wanted)
                .take(LIST_LIMIT)
                .map(|b| b.to_json(now_ms))
                .collect::<Vec<_>>(),
            None,
        )
    });
    Ok(into_response((StatusCode::OK, found.await.map_err(failed)?.into())))
}
