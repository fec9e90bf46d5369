//! The request that a new user tries first, in the `curl_example` line at the start and in Swagger
//! UI.

use std::net::SocketAddr;
use std::sync::Arc;

use chrono::{Days, Utc};
use jobs::booking::octo::Items;
use jobs::booking::rest::Mapping;
use jobs::config::{BookingArgs, Protocol};
use serde_json::{Value, json};

fn example_without_times(item_code: &str) -> Value {
    json!({"item_code": item_code, "quantity": 1, "reserved_by": "taro"})
}

/// Calendars refuse dates that are years away. The item is a placeholder.
fn example_for_tomorrow() -> Value {
    #[expect(clippy::disallowed_methods, reason = "only an example follows this clock")]
    let day = Utc::now().date_naive() + Days::new(1);
    let mut body = example_without_times("YOUR-ITEM");
    body["starts_at"] = format!("{day}T09:00:00Z").into();
    body["ends_at"] = format!("{day}T10:00:00Z").into();
    body
}

fn example_for_mapping(mapping: &Mapping) -> Value {
    let mut body = example_for_tomorrow();
    mapping.fit_example(&mut body);
    body
}

/// A command that books an item which the booking system probably has.
pub(crate) fn curl_example(address: SocketAddr, open: bool, booking: &BookingArgs) -> String {
    let file = booking.octo_items.as_ref().filter(|_| booking.protocol() == Protocol::Octo);
    let items = file.and_then(|file| Items::read(file).ok());
    let code = items.as_ref().and_then(|items| items.codes().next()).unwrap_or("ROOM-101");
    let body = booking
        .rest
        .mapping()
        .map_or_else(|| example_without_times(code), |file| example_for_mapping(file));
    let authorization = if open { "" } else { "-H 'Authorization: Bearer TOKEN' " };
    format!(
        "curl -i http://{address}/reservations {authorization}-H 'Content-Type: \
         application/json' -H 'Idempotency-Key: \"{}\"' -d '{}'",
        uuid::Uuid::new_v4(),
        body.to_string().replace('\'', r"'\''")
    )
}

/// Data of a request: the example of Swagger UI.
#[derive(Clone)]
pub(crate) enum SwaggerExample {
    OfTheDocument,
    Fitting(Arc<Mapping>),
    /// The page needs no token, so a server with tokens shows nothing of its mapping.
    WithoutItem,
}

impl SwaggerExample {
    pub(crate) fn new(booking: &BookingArgs, open: bool) -> Self {
        match booking.rest.mapping() {
            None => Self::OfTheDocument,
            Some(mapping) if open => Self::Fitting(Arc::clone(mapping)),
            Some(_) => Self::WithoutItem,
        }
    }

    pub(crate) fn example_body(&self) -> Option<Value> {
        match self {
            Self::OfTheDocument => None,
            Self::Fitting(mapping) => Some(example_for_mapping(mapping)),
            Self::WithoutItem => Some(example_for_tomorrow()),
        }
    }
}
