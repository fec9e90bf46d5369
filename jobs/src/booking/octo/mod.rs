//! OCTO, the open standard of tours, activities and attractions (<https://docs.octo.travel>, and
//! `docs/octo.md`).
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
mod time;

use async_trait::async_trait;
use entity::tables::reservation::Details;
use entity::timestamp::Timestamp;
use reqwest::header::HeaderMap;
use reqwest::{Method, RequestBuilder};
use serde_json::{Value, json};
use tokio::sync::Mutex;

pub use items::{Item, Items};

use crate::booking::client::{Client, HttpSettings, Reply, SetUpError};
use crate::booking::shown::{Shown, ShownTime};
use crate::booking::{
    Booking, BookingSystem, CheckError, Context, Created, LeaseLasts, LookupResult, NewBooking,
    NoEffect, Reason, Refusal, SendResult, Standing, Unknown, is_booking_id, is_same_id,
    unreadable,
};
use crate::process::boot_clock::{BootInstant, millis};
use catalogue::{Wanted, contact};
use errors::{Unanswered, class, code, is_gone, read};
use products::{CATALOGUE_VALID, Known};

const SECOND_US: i64 = 1_000_000;
const DAY_US: i64 = 86_400 * SECOND_US;
const REASON: &str = "cancelled by the reseller";

#[derive(Debug)]
pub struct OctoBookingSystem {
    client: Client,
    headers: HeaderMap,
    items: Items,
    known: Mutex<Known>,
}

impl OctoBookingSystem {
    /// Prepares the client. It does not connect yet. Every request carries the `headers`, such as
    /// `Octo-Capabilities`.
    ///
    /// # Errors
    /// [`SetUpError`].
    pub fn new(
        settings: &HttpSettings,
        headers: HeaderMap,
        items: Items,
    ) -> Result<Self, SetUpError> {
        Ok(Self { client: Client::new(settings)?, headers, items, known: Mutex::default() })
    }

    /// The supplier's name, if it tells.
    pub async fn supplier(&self) -> Option<String> {
        let reply = self.ask(self.question(Method::GET, "supplier")).await.ok()?;
        read::<Value>(&reply)?["name"].as_str().map(str::to_owned)
    }

    fn request(&self, method: Method, path: &[&str], trace: &str) -> RequestBuilder {
        self.client.request(method, path, trace).headers(self.headers.clone())
    }

    /// The booking in a response, if it is the one of this reference.
    fn booking(reply: &Reply, reference: &str) -> Option<messages::Booking> {
        if reply.status >= 300 {
            return None;
        }
        let lacks =
            |member: &str| read::<Value>(reply).is_some_and(|body| !body[member].is_string());
        let cause = match read::<messages::Booking>(reply) {
            Some(booking) if !is_same_id(&booking.uuid, reference) => "`uuid` is not ours",
            Some(booking) if !is_booking_id(&booking.id) => {
                "`id` is blank, too long, or has a control character"
            }
            Some(booking) => return Some(booking),
            None if !reply.json => "the body is not JSON",
            None if lacks("id") => "`id` is missing or not a string",
            None if lacks("uuid") => "`uuid` is missing or not a string",
            None if lacks("status") => "`status` is missing or not a string",
            None => "a member has another type than in the standard",
        };
        unreadable::because(cause);
        None
    }

    /// Looks the booking up. `None`: the supplier has none.
    async fn find(&self, reference: &str) -> Result<Option<messages::Booking>, Unanswered> {
        let request = self.request(Method::GET, &["bookings", reference], reference);
        let reply = self
            .client
            .exchange("look up", request)
            .await
            .map_err(|failed| Unanswered::Failed(failed.into()))?;
        match Self::booking(&reply, reference) {
            Some(booking) => Ok(Some(booking)),
            None if is_gone(&reply) => Ok(None),
            None => Err(Unanswered::of(&reply)),
        }
    }
}

#[async_trait]
impl BookingSystem for OctoBookingSystem {
    async fn check(&self) -> Result<(), CheckError> {
        match self.read_catalogue().await {
            Ok((_, mistakes)) if !mistakes.is_empty() => Err(CheckError::Mistakes(mistakes)),
            Ok((catalogue, _)) => {
                *self.known.lock().await = Known {
                    ask_at: Some(BootInstant::now().plus_ms(millis(CATALOGUE_VALID))),
                    catalogue: Some(catalogue),
                };
                Ok(())
            }
            Err(why) => Err(CheckError::Unavailable(why.to_string())),
        }
    }

    async fn create(&self, new: &NewBooking<'_>) -> SendResult<Created> {
        self.create_with(new, &Context::new(new.reference)).await
    }

    /// Makes a hold. Nothing before its request has an effect.
    async fn create_with(
        &self,
        new: &NewBooking<'_>,
        context: &Context<'_>,
    ) -> SendResult<Created> {
        let extras = context.extras;
        let (details, quantity) = (new.details, i64::from(new.details.quantity));
        if !self.items.0.contains_key(&details.item_code) {
            let detail = format!("There is no item `{}`.", details.item_code);
            return SendResult::Refused(Refusal::before_sending(Reason::NotAvailable, detail));
        }
        let catalogue = match self.catalogue().await {
            Ok(catalogue) => catalogue,
            Err(why) => return why.no_effect(),
        };
        let Some(item) = catalogue.find(&details.item_code) else { return not_in_catalogue() };
        if let Err(refusal) =
            item.check_quantity(quantity).and_then(|()| item.check_contact(extras))
        {
            return SendResult::Refused(refusal);
        }
        let availability = match self
            .availability(item, details.starts_at, Wanted { total: quantity, more: quantity })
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
        if !(new.lease_lasts)() {
            return SendResult::NoEffect(NoEffect::NoConnection);
        }
        let request = self.request(Method::POST, &["bookings"], new.reservation_id).json(&body);
        let reply = match self.client.exchange("book", request).await {
            Ok(reply) => reply,
            Err(failed) => return failed.into(),
        };
        if let Some(booking) = Self::booking(&reply, new.reference) {
            return created(reply.status, state(&booking));
        }
        let result = class(&reply);
        // The reference was used before. Some suppliers say so with a 500. If its hold is gone, it
        // can never be used again.
        if result == SendResult::Spent || (new.used_before && reply.status >= 500) {
            return match self.look_up(new.reference).await {
                LookupResult::NotFound => SendResult::Spent,
                found => created(reply.status, found),
            };
        }
        result
    }

    async fn confirm(&self, held: &NewBooking<'_>) -> SendResult<Booking> {
        self.confirm_with(held, &Context::new(held.reference)).await
    }

    async fn confirm_with(
        &self,
        held: &NewBooking<'_>,
        context: &Context<'_>,
    ) -> SendResult<Booking> {
        let extras = context.extras;
        let catalogue = match self.catalogue().await {
            Ok(catalogue) => catalogue,
            Err(why) => return why.no_effect(),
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
        if !(held.lease_lasts)() {
            return SendResult::NoEffect(NoEffect::NoConnection);
        }
        let request = self
            .request(Method::POST, &["bookings", held.reference, "confirm"], held.reservation_id)
            .json(&body);
        let reply = match self.client.exchange("confirm", request).await {
            Ok(reply) => reply,
            Err(failed) => return failed.into(),
        };
        match Self::booking(&reply, held.reference).map(|booking| state(&booking)) {
            Some(LookupResult::Found(result)) => SendResult::Done { status: reply.status, result },
            Some(LookupResult::Spent) => SendResult::Spent,
            Some(LookupResult::Refused(_) | LookupResult::HoldCancelled) => {
                SendResult::Refused(Refusal::with_status(reply.status))
            }
            Some(LookupResult::Held | LookupResult::NotFound) => {
                SendResult::Unknown(Unknown::Undecided)
            }
            Some(LookupResult::Unknown(why)) => SendResult::Unknown(why),
            None if is_gone(&reply) => SendResult::Spent,
            None => class(&reply),
        }
    }

    async fn change(
        &self,
        reference: &str,
        key: &str,
        details: &Details,
        lease_lasts: LeaseLasts<'_>,
    ) -> SendResult {
        self.change_with(&Context { lease_lasts, ..Context::new(reference) }, key, details).await
    }

    async fn change_with(
        &self,
        context: &Context<'_>,
        _key: &str,
        details: &Details,
    ) -> SendResult {
        self.change_booking(context, details).await
    }

    async fn cancel(&self, reference: &str, _key: &str) -> SendResult {
        let body = json!({"reason": REASON});
        let request =
            self.request(Method::POST, &["bookings", reference, "cancel"], reference).json(&body);
        let mut reply = self.client.exchange("cancel", request).await;
        // Some suppliers have only the older address.
        if let Ok(answer) = &reply
            && matches!(answer.status, 404 | 405)
            && code(answer).is_none()
        {
            reply = self
                .client
                .exchange(
                    "cancel",
                    self.request(Method::DELETE, &["bookings", reference], reference).json(&body),
                )
                .await;
        }
        let reply = match reply {
            Ok(reply) => reply,
            Err(failed) => return failed.into(),
        };
        match Self::booking(&reply, reference).map(|booking| state(&booking)) {
            Some(LookupResult::Found(_) | LookupResult::Held | LookupResult::Unknown(_)) => {
                SendResult::Unknown(Unknown::Undecided)
            }
            Some(_) => SendResult::Done { status: reply.status, result: () },
            // The engine finds out by a lookup what became of it.
            None if is_gone(&reply) => SendResult::Refused(Refusal::with_status(reply.status)),
            None => class(&reply),
        }
    }

    async fn look_up(&self, reference: &str) -> LookupResult {
        match self.find(reference).await {
            Ok(Some(booking)) => state(&booking),
            Ok(None) => LookupResult::NotFound,
            Err(why) => why.into(),
        }
    }

    async fn standing(&self, context: &Context<'_>) -> Standing {
        match self.find(context.reference).await {
            Ok(Some(booking)) if matches!(booking.status.as_str(), "CANCELLED" | "EXPIRED") => {
                Standing::Ended { booking_id: booking.id }
            }
            Ok(Some(booking)) => state(&booking).into(),
            Ok(None) => Standing::NotFound,
            Err(why) => LookupResult::from(why).into(),
        }
    }

    async fn describe(&self, reference: &str) -> Option<Details> {
        let booking = self.find(reference).await.ok()??;
        let catalogue = self.catalogue().await.ok();
        self.items.describe(&booking, |item_code| catalogue.as_ref()?.find(item_code)?.time_zone)
    }

    fn holds_first(&self) -> bool {
        true
    }
}

/// `OCTO_ITEMS` names the item, but the supplier does not. An operator can correct that, so it is
/// no refusal.
fn not_in_catalogue<T>() -> SendResult<T> {
    SendResult::NoEffect(NoEffect::Misconfigured { status: 404 })
}

/// What the status of a booking means.
fn state(booking: &messages::Booking) -> LookupResult {
    match booking.status.as_str() {
        "ON_HOLD" => LookupResult::Held,
        // A booking that the supplier has upgraded or moved to another one still has its guest.
        "CONFIRMED" | "REDEEMED" | "NO_SHOW" | "UPGRADED" | "REBOOKED" => {
            LookupResult::Found(Booking { booking_id: booking.id.clone(), shown: shown(booking) })
        }
        "PENDING" => LookupResult::Unknown(Unknown::Undecided),
        "EXPIRED" => LookupResult::Spent,
        // A quote holds no place.
        "QUOTE" => LookupResult::HoldCancelled,
        "CANCELLED" if booking.utc_confirmed_at.is_none() => LookupResult::HoldCancelled,
        "CANCELLED" | "REJECTED" => LookupResult::Refused(Refusal::with_status(200)),
        _ => LookupResult::Unknown(unreadable::because("`status` is not one of the standard")),
    }
}

fn created(status: u16, found: LookupResult) -> SendResult<Created> {
    match found {
        LookupResult::Found(booking) => {
            SendResult::Done { status, result: Created::Booked(booking) }
        }
        LookupResult::Held => SendResult::Done { status, result: Created::Held },
        LookupResult::HoldCancelled | LookupResult::Refused(_) => {
            SendResult::Refused(Refusal::with_status(status))
        }
        LookupResult::Spent => SendResult::Spent,
        LookupResult::NotFound => SendResult::Unknown(Unknown::Undecided),
        LookupResult::Unknown(why) => SendResult::Unknown(why),
    }
}

fn shown(booking: &messages::Booking) -> Shown {
    let booked = booking.booked();
    let read = |text: Option<&str>| {
        Timestamp::from_micros(time::read(text?, None)?.timestamp_micros()).ok()
    };
    let starts_at = read(booked.local_date_time_start.as_deref()).map(|start| {
        let length_us = match booked.all_day == Some(true) || !booked.opening_hours.is_empty() {
            true => read(booked.local_date_time_end.as_deref())
                .map_or(DAY_US, |end| (end.micros() - start.micros()).clamp(SECOND_US, DAY_US)),
            false => SECOND_US,
        };
        Some(ShownTime::within(start, length_us))
    });
    Shown::new(i64::try_from(booking.units().len()).ok(), starts_at, booking.notes.clone())
}

#[cfg(test)]
mod tests;
