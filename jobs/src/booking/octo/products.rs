//! The questions that come before a booking: the supplier's products, and what is available. They
//! have no effect on any booking.

use std::sync::Arc;
use std::time::Duration;

use chrono::NaiveDate;
use entity::timestamp::Timestamp;
use reqwest::{Method, RequestBuilder};
use serde_json::{Value, json};

use super::OctoBookingSystem;
use super::catalogue::{BookableItem, Catalogue, RequestedUnits};
use super::errors::{classify_error, parse_success_body, read_fault};
use super::messages::{self, Availability};
use super::schedule::AvailabilityType;
use crate::booking::adapter::{Fault, WriteReply};
use crate::booking::client::HttpReply;
use crate::booking::{Reason, Refusal, is_same_id};
use crate::process::boot_clock::{BootInstant, millis};

/// A page of products may be longer than a booking.
const PAGE_LIMIT_BYTES: usize = 8 << 20;
/// A supplier whose pages never end has none of the products that are still missing.
const MAX_PAGES: usize = 200;
/// Suppliers rarely change a product.
pub(super) const CATALOGUE_TTL: Duration = Duration::from_secs(3600);
/// A supplier that has just started may not list all of its products yet.
const INCOMPLETE_CATALOGUE_TTL: Duration = Duration::from_secs(60);
/// Requests that wait for an unreachable supplier share its failure for this long.
const FAILURE_TTL: Duration = Duration::from_secs(1);

/// What is known of the supplier's products.
#[derive(Debug, Default)]
pub(super) struct ProductCache {
    /// When to ask again.
    pub(super) ask_at: Option<BootInstant>,
    pub(super) catalogue: Option<Arc<Catalogue>>,
}

impl ProductCache {
    /// Records what the supplier said, and the mistakes of `OCTO_ITEMS`.
    ///
    /// # Errors
    /// It said nothing, and nothing is known from before.
    pub(super) fn update_cache(
        &mut self,
        read: Result<(Arc<Catalogue>, Vec<String>), Fault>,
    ) -> Result<(), Fault> {
        let (valid, learnt) = match read {
            Ok((catalogue, errors)) => {
                errors.iter().for_each(|error| tracing::error!("{error}"));
                // A list that suddenly lacks some of our products is probably a fault of the
                // supplier.
                if self.catalogue.as_ref().is_none_or(|known| known.len() <= catalogue.len()) {
                    self.catalogue = Some(catalogue);
                }
                (if errors.is_empty() { CATALOGUE_TTL } else { INCOMPLETE_CATALOGUE_TTL }, Ok(()))
            }
            Err(why) if self.catalogue.is_none() => (FAILURE_TTL, Err(why)),
            // The old description is better than none.
            Err(_) => (CATALOGUE_TTL, Ok(())),
        };
        self.ask_at = Some(BootInstant::now().plus_ms(millis(valid)));
        learnt
    }
}

impl OctoBookingSystem {
    pub(super) async fn send_read(&self, request: RequestBuilder) -> Result<HttpReply, Fault> {
        self.client.send(request, PAGE_LIMIT_BYTES).await.map_err(Fault::from)
    }

    pub(super) fn build_read_request(&self, method: Method, path: &str) -> RequestBuilder {
        self.request(method, &[path], &uuid::Uuid::new_v4().to_string())
    }

    /// Reads the products that `OCTO_ITEMS` names, page by page until all are found.
    async fn products(&self) -> Result<Vec<Value>, Fault> {
        let names = |product: &Value, id: &str| {
            product["id"].as_str().is_some_and(|found| is_same_id(found, id))
        };
        let (mut products, mut page) =
            (Vec::<Value>::new(), self.build_read_request(Method::GET, "products"));
        for _ in 0..MAX_PAGES {
            let reply = self.send_read(page).await?;
            let listed =
                parse_success_body::<Vec<Value>>(&reply).ok_or_else(|| read_fault(&reply))?;
            products.extend(
                listed.into_iter().filter(|product| {
                    self.items.0.values().any(|item| names(product, &item.product))
                }),
            );
            let next = reply
                .headers
                .get("octo-next-page")
                .and_then(|cursor| cursor.to_str().ok())
                .filter(|cursor| !cursor.is_empty());
            let is_complete = self
                .items
                .0
                .values()
                .all(|item| products.iter().any(|product| names(product, &item.product)));
            page = match next {
                Some(cursor) if !is_complete => {
                    with_page_cursor(self.build_read_request(Method::GET, "products"), cursor)?
                }
                _ => break,
            };
        }
        Ok(products)
    }

    /// Reads the products of the supplier, and returns the mistakes of `OCTO_ITEMS`.
    pub(super) async fn read_catalogue(&self) -> Result<(Arc<Catalogue>, Vec<String>), Fault> {
        let (catalogue, errors) = Catalogue::new(&self.items, &self.products().await?);
        Ok((Arc::new(catalogue), errors))
    }

    pub(super) async fn catalogue(&self) -> Result<Arc<Catalogue>, Fault> {
        let mut known = self.known.lock().await;
        if known.ask_at.is_none_or(|at| at <= BootInstant::now()) {
            let read = self.read_catalogue().await;
            known.update_cache(read)?;
        }
        known
            .catalogue
            .clone()
            .ok_or_else(|| Fault::NoConnection(Some("the products could not be read".into())))
    }

    /// Finds the availability to book for this item; `None` if it is booked without one.
    pub(super) async fn availability<T>(
        &self,
        item: &BookableItem,
        starts_at: Option<Timestamp>,
        wanted: RequestedUnits,
    ) -> Result<Option<Availability>, WriteReply<T>> {
        let (Some((first, last)), Some(starts_at)) =
            (item.date_range_to_query(starts_at).map_err(WriteReply::Refused)?, starts_at)
        else {
            return Ok(None);
        };
        let on_time = item
            .choose_availability(
                &self.availabilities::<T>(item, (first, last), wanted).await?,
                starts_at,
                wanted,
            )
            .cloned();
        // Opening hours that last past midnight belong to the day before. Only a time that is in no
        // others needs this question: some suppliers refuse dates that are over.
        let chosen = match (on_time, first.pred_opt()) {
            (Err(refusal), Some(before))
                if item.schedule.kind == Some(AvailabilityType::OpeningHours)
                    && refusal.reason == Some(Reason::NotAvailable) =>
            {
                match self.availabilities::<T>(item, (before, before), wanted).await {
                    Ok(found) => {
                        let is_closed =
                            |before: &Refusal| before.reason == Some(Reason::NotAvailable);
                        item.choose_availability(&found, starts_at, wanted)
                            .cloned()
                            .map_err(|before| if is_closed(&before) { refusal } else { before })
                    }
                    Err(WriteReply::Refused(_)) => Err(refusal),
                    Err(other) => return Err(other),
                }
            }
            (on_time, _) => on_time,
        };
        chosen.map(Some).map_err(WriteReply::Refused)
    }

    /// Asks what is available on these local dates.
    async fn availabilities<T>(
        &self,
        item: &BookableItem,
        (first, last): (NaiveDate, NaiveDate),
        wanted: RequestedUnits,
    ) -> Result<Vec<Availability>, WriteReply<T>> {
        let question = json!({
            "productId": item.item.product,
            "optionId": item.item.option,
            "localDateStart": first.to_string(),
            "localDateEnd": last.to_string(),
            "units": [{"id": item.item.unit, "quantity": wanted.more.max(1)}],
        });
        let reply = self
            .send_read(self.build_read_request(Method::POST, "availability").json(&question))
            .await
            .map_err(WriteReply::NoEffect)?;
        parse_success_body(&reply).map(messages::parse_valid_entries::<Availability>).ok_or_else(
            || match classify_error::<T>(&reply) {
                WriteReply::Refused(refusal) => {
                    WriteReply::Refused(Refusal { status: None, ..refusal })
                }
                _ => WriteReply::NoEffect(read_fault(&reply)),
            },
        )
    }
}

/// Asks for the page after the one that came with this cursor.
fn with_page_cursor(request: RequestBuilder, cursor: &str) -> Result<RequestBuilder, Fault> {
    let (client, request) = request.build_split();
    let mut request = request.map_err(|_| Fault::NotBuilt)?;
    request.url_mut().query_pairs_mut().append_pair("page", cursor);
    Ok(RequestBuilder::from_parts(client, request))
}
