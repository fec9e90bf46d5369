//! OCTO, the open standard of tours, activities and attractions (<https://docs.octo.travel>, and
//! `docs/connect/octo.md`).
//!
//! A booking takes two steps: a hold, and its confirmation. Suppliers differ in what they answer to
//! a repeated or late request, so after any doubt this adapter looks the booking up instead of
//! guessing.

mod catalogue;
mod change;
mod errors;
mod items;
mod messages;
mod products;
mod schedule;
mod time;

use async_trait::async_trait;
use entity::tables::reservation::Details;
use entity::timestamp::Timestamp;
use reqwest::header::HeaderMap;
use reqwest::{Method, RequestBuilder};
use serde_json::{Map, Value, json};
use tokio::sync::Mutex;

pub use items::{Item, Items};

use crate::booking::adapter::{
    Adapter, AdapterProperties, AppliedChange, BookingState, Fault, InspectedBooking, Lookup,
    WriteReply, reject_cached_absence,
};
use crate::booking::client::{Client, HttpReply, HttpSettings, SetUpError};
use crate::booking::shown::{Shown, ShownTime};
use crate::booking::{
    Booking, CheckError, Context, Created, NewBooking, Reason, Refusal, Standing, is_booking_id,
    is_same_id,
};
use crate::process::boot_clock::{BootInstant, millis};
use catalogue::{RequestedUnits, contact};
use errors::{classify_error, code, is_gone, parse_success_body, read_fault};
use products::{CATALOGUE_TTL, ProductCache};
use schedule::ProductSchedule;

const SECOND_US: i64 = 1_000_000;
const CANCELLATION_REASON: &str = "cancelled by the reseller";

#[derive(Debug)]
pub struct OctoBookingSystem {
    client: Client,
    headers: HeaderMap,
    items: Items,
    known: Mutex<ProductCache>,
}

impl OctoBookingSystem {
    /// Prepares the client. It does not connect yet. Every request carries the `headers`, such as
    /// `Octo-Capabilities`.
    pub fn new(
        settings: &HttpSettings,
        headers: HeaderMap,
        items: Items,
    ) -> Result<Self, SetUpError> {
        Ok(Self { client: Client::new(settings)?, headers, items, known: Mutex::default() })
    }

    /// The supplier's name, if it tells.
    pub(crate) async fn supplier(&self) -> Option<String> {
        let reply = self.send_read(self.build_read_request(Method::GET, "supplier")).await.ok()?;
        parse_success_body::<Value>(&reply)?["name"].as_str().map(str::to_owned)
    }

    fn request(&self, method: Method, path: &[&str], trace: &str) -> RequestBuilder {
        self.client.request(method, path, trace).headers(self.headers.clone())
    }

    /// The booking in a response, which must be the one of this reference. `None`: the response is
    /// an error.
    fn parse_booking(
        reply: &HttpReply,
        reference: &str,
    ) -> Option<Result<messages::Booking, Fault>> {
        if reply.status >= 300 {
            return None;
        }
        let lacks = |field: &str| {
            parse_success_body::<Value>(reply).is_some_and(|body| !body[field].is_string())
        };
        let cause = match parse_success_body::<messages::Booking>(reply) {
            Some(booking) if !is_same_id(&booking.uuid, reference) => "`uuid` is not ours",
            Some(booking) if !is_booking_id(&booking.id) => {
                "`id` is blank, too long, or has a control character"
            }
            Some(booking) => return Some(Ok(booking)),
            None if !reply.json => "the body is not JSON",
            None if lacks("id") => "`id` is missing or not a string",
            None if lacks("uuid") => "`uuid` is missing or not a string",
            None if lacks("status") => "`status` is missing or not a string",
            None => "a member has another type than in the standard",
        };
        Some(Err(Fault::unreadable(cause)))
    }

    /// What the booking in a response says.
    fn classify_booking(
        reply: &HttpReply,
        reference: &str,
        schedule: &ProductSchedule,
    ) -> Option<Lookup> {
        let booking = Self::parse_booking(reply, reference)?;
        Some(booking.map_or_else(Lookup::Unknown, |one| to_lookup_with_schedule(&one, schedule)))
    }

    /// Looks the booking up. `None`: the supplier has none.
    async fn find(&self, reference: &str) -> Result<Option<messages::Booking>, Fault> {
        let request = self.request(Method::GET, &["bookings", reference], reference);
        let reply = self.client.send_lookup(request).await.map_err(Fault::from)?;
        match Self::parse_booking(&reply, reference) {
            Some(booking) => booking.map(Some),
            None if is_gone(&reply) => Ok(None),
            None if reply.status == 404 && reply.json && code(&reply).is_none() => {
                Err(Fault::Bare404("the code INVALID_BOOKING_UUID"))
            }
            None => Err(read_fault(&reply)),
        }
    }

    /// Like [`to_lookup`], but reads the time of a booking that is active as its product says. It
    /// asks for the products only if there is a time to compare.
    async fn to_lookup_with_catalogue(
        &self,
        booking: &messages::Booking,
        context: &Context<'_>,
    ) -> Result<Lookup, Fault> {
        let has_time = |details: &&Details| details.starts_at.is_some();
        match (
            to_lookup(booking),
            context.changed_to.filter(has_time).or(context.details.filter(has_time)),
        ) {
            (found @ Lookup::Found(_), Some(details)) => {
                let catalogue = self.catalogue().await?;
                let item = catalogue.find(&details.item_code);
                Ok(item.map_or(found, |item| to_lookup_with_schedule(booking, &item.schedule)))
            }
            (state, _) => Ok(state),
        }
    }
}

#[async_trait]
impl Adapter for OctoBookingSystem {
    async fn check(&self) -> Result<(), CheckError> {
        match self.read_catalogue().await {
            Ok((_, errors)) if !errors.is_empty() => Err(CheckError::Mistakes(errors)),
            Ok((catalogue, _)) => {
                *self.known.lock().await = ProductCache {
                    ask_at: Some(BootInstant::now().plus_ms(millis(CATALOGUE_TTL))),
                    catalogue: Some(catalogue),
                };
                Ok(())
            }
            Err(why) => Err(CheckError::Unavailable(why.to_string())),
        }
    }

    /// Makes a hold. Nothing before its request has an effect.
    async fn create(&self, new: &NewBooking<'_>, context: &Context<'_>) -> WriteReply<Created> {
        let extras = context.extras;
        let details = new.details;
        let quantity = i64::from(new.details.quantity);
        if !self.items.0.contains_key(&details.item_code) {
            let detail = format!("There is no item `{}`.", details.item_code);
            return WriteReply::Refused(Refusal::before_sending(Reason::NotAvailable, detail));
        }
        let catalogue = match self.catalogue().await {
            Ok(catalogue) => catalogue,
            Err(why) => return WriteReply::NoEffect(why),
        };
        let Some(item) = catalogue.find(&details.item_code) else {
            return WriteReply::NoEffect(Fault::NotInCatalogue);
        };
        if let Err(refusal) =
            item.check_quantity(quantity).and_then(|()| item.check_contact(extras))
        {
            return WriteReply::Refused(refusal);
        }
        let availability = match self
            .availability(
                item,
                details.starts_at,
                RequestedUnits { total: quantity, more: quantity },
            )
            .await
        {
            Ok(availability) => availability,
            Err(result) => return result,
        };
        let mut body = json!({
            "uuid": new.reference,
            "productId": item.item.product,
            "optionId": item.item.option,
            "unitItems": vec![item.unit(details, extras); usize::try_from(quantity).unwrap_or(0)],
            "notes": details.note,
            "resellerReference": new.reservation_id,
            "contact": item.contact(details, extras),
        });
        if let Some(availability) = availability {
            body["availabilityId"] = json!(availability.id);
        }
        if let Err(why) = context.before_write.check().await {
            return WriteReply::NoEffect(why);
        }
        let request = self.request(Method::POST, &["bookings"], new.reservation_id).json(&body);
        let reply = match self.client.send_instrumented("book", request).await {
            Ok(reply) => reply,
            Err(failed) => return failed.into(),
        };
        if let Some(found) = Self::classify_booking(&reply, new.reference, &item.schedule) {
            return to_create_reply(reply.status, found, context);
        }
        let result = classify_error(&reply);
        // The reference was used before. If its hold is gone, it can never be used again.
        if result == WriteReply::Spent {
            return match reject_cached_absence(self.look_up(&Context::new(new.reference))).await {
                Lookup::NotFound => WriteReply::Spent,
                found => to_create_reply(reply.status, found, context),
            };
        }
        // Some suppliers say that with a 500. But after a 5xx this very request may still take
        // effect, so an absent booking proves nothing yet.
        if new.used_before && reply.status >= 500 {
            return match self.look_up(&Context::new(new.reference)).await {
                Lookup::NotFound | Lookup::Spent | Lookup::Unknown(_) => result,
                found => to_create_reply(reply.status, found, context),
            };
        }
        result
    }

    async fn confirm(&self, held: &NewBooking<'_>, context: &Context<'_>) -> WriteReply<Booking> {
        let extras = context.extras;
        let catalogue = match self.catalogue().await {
            Ok(catalogue) => catalogue,
            Err(why) => return WriteReply::NoEffect(why),
        };
        // The item may have been removed since it was held.
        let item = catalogue.find(&held.details.item_code);
        let body = json!({
            "emailReceipt": false,
            "resellerReference": held.reservation_id,
            "contact": item.map_or_else(
                || contact(held.details, extras, false), |item| item.contact(held.details, extras)
            ),
        });
        if let Err(why) = context.before_write.check().await {
            return WriteReply::NoEffect(why);
        }
        let request = self
            .request(Method::POST, &["bookings", held.reference, "confirm"], held.reservation_id)
            .json(&body);
        let reply = match self.client.send_instrumented("confirm", request).await {
            Ok(reply) => reply,
            Err(failed) => return failed.into(),
        };
        let schedule = item.map(|item| item.schedule.clone()).unwrap_or_default();
        match Self::classify_booking(&reply, held.reference, &schedule) {
            Some(Lookup::Found(result)) => WriteReply::Done { status: reply.status, result },
            Some(Lookup::Pending(booking)) => WriteReply::pending(reply.status, booking, context),
            Some(Lookup::Spent) => WriteReply::Spent,
            Some(Lookup::Refused(_) | Lookup::Declined | Lookup::Lost | Lookup::HoldCancelled) => {
                WriteReply::Refused(Refusal::with_status(reply.status))
            }
            Some(Lookup::Held | Lookup::NotFound) => WriteReply::Unknown(Fault::Undecided),
            Some(Lookup::Unknown(why)) => WriteReply::Unknown(why),
            None if is_gone(&reply) => WriteReply::Spent,
            None => classify_error(&reply),
        }
    }

    async fn change(&self, context: &Context<'_>, _key: &str, details: &Details) -> WriteReply {
        self.change_booking(context, details).await
    }

    async fn cancel(&self, context: &Context<'_>, _key: &str) -> WriteReply {
        let reference = context.reference;
        let body = json!({"reason": CANCELLATION_REASON});
        let request =
            self.request(Method::POST, &["bookings", reference, "cancel"], reference).json(&body);
        if let Err(why) = context.before_write.check().await {
            return WriteReply::NoEffect(why);
        }
        let mut reply = self.client.send_instrumented("cancel", request).await;
        // Some suppliers have only the older URL.
        if let Ok(answer) = &reply
            && matches!(answer.status, 404 | 405)
            && code(answer).is_none()
        {
            reply = self
                .client
                .send_instrumented(
                    "cancel",
                    self.request(Method::DELETE, &["bookings", reference], reference).json(&body),
                )
                .await;
        }
        let reply = match reply {
            Ok(reply) => reply,
            Err(failed) => return failed.into(),
        };
        match Self::classify_booking(&reply, reference, &ProductSchedule::default()) {
            Some(Lookup::Found(_) | Lookup::Pending(_) | Lookup::Held) => {
                WriteReply::Unknown(Fault::Undecided)
            }
            Some(Lookup::Unknown(why)) => WriteReply::Unknown(why),
            Some(_) => WriteReply::Done { status: reply.status, result: AppliedChange::default() },
            // The engine finds out by a lookup what became of it.
            None if is_gone(&reply) => WriteReply::Refused(Refusal::with_status(reply.status)),
            None => classify_error(&reply),
        }
    }

    async fn look_up(&self, context: &Context<'_>) -> Lookup {
        match self.find(context.reference).await {
            Ok(Some(booking)) => match self.to_lookup_with_catalogue(&booking, context).await {
                Ok(Lookup::Pending(_)) if !context.awaits_decision => {
                    Lookup::Unknown(Fault::Undecided)
                }
                Ok(_)
                    if booking.status == "REJECTED"
                        && context.is_declined_change(&shown_values(
                            &booking,
                            &ProductSchedule::default(),
                        )) =>
                {
                    Lookup::Declined
                }
                Ok(_)
                    if matches!(&*booking.status, "CANCELLED" | "EXPIRED")
                        && context.awaits_change() =>
                {
                    Lookup::Lost
                }
                Ok(state) => state,
                // Only the outcome of a change depends on the times.
                Err(why) if context.changed_to.is_some() => Lookup::Unknown(why),
                Err(_) => to_lookup(&booking),
            },
            // The supplier would show the booking of a change if our withdrawal had cancelled it.
            Ok(None) if context.has_reservation && context.writes.is_withdrawal_in_doubt() => {
                Lookup::Unknown(Fault::Missing)
            }
            Ok(None) => Lookup::NotFound,
            Err(why) => Lookup::Unknown(why),
        }
    }

    async fn standing(&self, context: &Context<'_>) -> Result<Standing, Fault> {
        match self.find(context.reference).await? {
            Some(booking)
                if matches!(booking.status.as_str(), "CANCELLED" | "EXPIRED" | "REJECTED") =>
            {
                Ok(Standing::Ended { booking_id: booking.id })
            }
            Some(found) => {
                let is_other_item = context
                    .details
                    .is_some_and(|ours| self.items.is_other(&ours.item_code, &found));
                let standing = self.to_lookup_with_catalogue(&found, context).await?.standing()?;
                Ok(standing.with_other_item(is_other_item))
            }
            None => Ok(Standing::NotFound),
        }
    }

    async fn inspect(&self, context: &Context<'_>) -> Result<Option<InspectedBooking>, Fault> {
        let Some(found) = self.find(context.reference).await? else { return Ok(None) };
        // A guest gets the tickets even if the products cannot be read.
        let read = self
            .to_lookup_with_catalogue(&found, context)
            .await
            .unwrap_or_else(|_| to_lookup(&found));
        let state = match (read, found.status.as_str()) {
            (Lookup::Found(booking), _) => {
                let inspected = InspectedBooking::new(booking, BookingState::Booked);
                return Ok(Some(InspectedBooking { details: tickets(&found), ..inspected }));
            }
            (_, "CANCELLED") => BookingState::Cancelled,
            (_, "EXPIRED") => BookingState::Expired,
            (_, "REJECTED") => BookingState::Refused,
            (Lookup::Unknown(why @ Fault::Unreadable(_)), _) => return Err(why),
            _ => BookingState::Pending,
        };
        let booking = Booking {
            shown: shown_values(&found, &ProductSchedule::default()),
            booking_id: found.id,
        };
        Ok(Some(InspectedBooking::new(booking, state)))
    }

    async fn describe(&self, reference: &str) -> Result<Option<Details>, Fault> {
        let Some(booking) = self.find(reference).await? else { return Ok(None) };
        let catalogue = self.catalogue().await.ok();
        Ok(self.items.reservation_details(&booking, |item_code| {
            catalogue.as_ref()?.find(item_code)?.schedule.zone.clone()
        }))
    }

    fn lacks_item(&self, item_code: &str) -> bool {
        !self.items.0.contains_key(item_code)
    }

    fn item_aliases(&self, item_code: &str) -> Vec<String> {
        self.items.aliases(item_code)
    }

    fn properties(&self) -> AdapterProperties {
        let properties =
            AdapterProperties { holds: true, asks_first: true, ..AdapterProperties::default() };
        let delays_lookups = self.client.age_detector.has_seen_age();
        AdapterProperties {
            delays_lookups,
            repeats_changes: true,
            decides_later: true,
            composes_names: true,
            ..properties
        }
    }
}

/// Like [`to_lookup_with_schedule`], without a product.
fn to_lookup(booking: &messages::Booking) -> Lookup {
    to_lookup_with_schedule(booking, &ProductSchedule::default())
}

/// What the status of a booking means.
fn to_lookup_with_schedule(booking: &messages::Booking, schedule: &ProductSchedule) -> Lookup {
    let read =
        || Booking { booking_id: booking.id.clone(), shown: shown_values(booking, schedule) };
    match booking.status.as_str() {
        "ON_HOLD" => Lookup::Held,
        // A booking that the supplier has upgraded or moved to another one still has its guest.
        "CONFIRMED" | "REDEEMED" | "NO_SHOW" | "UPGRADED" | "REBOOKED" => Lookup::Found(read()),
        "PENDING" => Lookup::Pending(read()),
        "EXPIRED" => Lookup::Spent,
        // A quote holds no place.
        "QUOTE" => Lookup::HoldCancelled,
        "CANCELLED" if booking.utc_confirmed_at.is_none() => Lookup::HoldCancelled,
        "CANCELLED" | "REJECTED" => Lookup::Refused(Refusal::with_status(200)),
        _ => Lookup::Unknown(Fault::unreadable("`status` is not one of the standard")),
    }
}

fn to_create_reply(status: u16, found: Lookup, context: &Context<'_>) -> WriteReply<Created> {
    match found {
        Lookup::Found(booking) => WriteReply::Done { status, result: Created::Booked(booking) },
        Lookup::Held => WriteReply::Done { status, result: Created::Held },
        Lookup::HoldCancelled | Lookup::Refused(_) => {
            WriteReply::Refused(Refusal::with_status(status))
        }
        Lookup::Spent => WriteReply::Spent,
        Lookup::Pending(booking) => WriteReply::pending(status, booking, context),
        Lookup::NotFound | Lookup::Declined | Lookup::Lost => WriteReply::Unknown(Fault::Undecided),
        Lookup::Unknown(why) => WriteReply::Unknown(why),
    }
}

/// The voucher of the booking and the tickets of its units, as the supplier has written them.
fn tickets(booking: &messages::Booking) -> Option<Map<String, Value>> {
    let tickets: Vec<_> =
        booking.active_units().iter().filter_map(|unit| unit.ticket.clone()).collect();
    let tickets = (!tickets.is_empty()).then(|| tickets.into());
    let fields = [("voucher", booking.voucher.clone()), ("tickets", tickets)];
    let details: Map<_, _> =
        fields.into_iter().filter_map(|(name, value)| Some((name.into(), value?))).collect();
    (!details.is_empty()).then_some(details)
}

/// Without the zone of the product, a time that has no offset is not shown.
fn shown_values(booking: &messages::Booking, schedule: &ProductSchedule) -> Shown {
    let booked = booking.booked_availability();
    let period = schedule.admission_period(&booked);
    let starts_at = schedule.start(&booked).and_then(|start| {
        let start = Timestamp::from_micros(start.timestamp_micros()).ok()?;
        let us = match &period {
            Some(period) => period.start.timestamp_micros()..period.end.timestamp_micros(),
            None => start.micros()..start.micros() + SECOND_US,
        };
        Some(Some(ShownTime::within(start, us)))
    });
    Shown::new(i64::try_from(booking.active_units().len()).ok(), starts_at, booking.notes.clone())
        .with_days_in(period.and(schedule.zone.clone()))
}

#[cfg(test)]
mod tests;
