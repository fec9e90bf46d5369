//! The deliveries of webhooks, for the console.

use entity::tables::webhook::trouble::{self, Halted};
use entity::tables::webhook::{self, Event, EventFilter, ResendSelection};
use entity::timestamp::Timestamp;
use poem::{Request, Result};
use poem_openapi::param::{Path, Query};
use poem_openapi::payload::Json;
use poem_openapi::{Object, OpenApi};

use super::{LIST_LIMIT, operator};
use crate::body::DerivedJson;
use crate::problem::{Code, Problem};

pub(crate) struct WebhooksApi;

/// An event for a webhook.
#[derive(Debug, Object)]
#[oai(rename = "Delivery")]
pub(crate) struct DeliveryBody {
    id: i64,
    webhook: i64,
    account: String,
    /// Such as `reservation.confirmed`.
    event_type: String,
    reservation_id: String,
    client_reference: Option<String>,
    created_at: String,
    /// `waiting`, `delivered` or `given up`.
    state: String,
    attempts: i64,
    next_attempt_at: Option<String>,
    /// A status, or why there is none.
    last_answer: Option<String>,
    /// Present if a 410 or a move has disabled the webhook. Its events wait for `webhook enable`.
    #[oai(skip_serializing_if_is_none)]
    webhook_disabled_at: Option<String>,
    /// Present while the webhook is paused. No event is sent before this time.
    #[oai(skip_serializing_if_is_none)]
    webhook_paused_until: Option<String>,
}

#[derive(Debug, Object)]
#[oai(rename = "SendAgain", deny_unknown_fields)]
pub(crate) struct SendAgainBody {
    webhook: i64,
    /// Maximum age of the events, in seconds.
    since_s: u32,
}

#[derive(Debug, Object)]
#[oai(rename = "SentAgain")]
pub(crate) struct SentAgainBody {
    /// Number of events.
    count: u64,
}

impl DeliveryBody {
    fn new(event: Event, halted: &[Halted]) -> Self {
        let halt = halted.iter().find(|webhook| webhook.id == event.webhook_id);
        let pause = halt.filter(|halt| halt.disabled_at_ms.is_none());
        let at = |ms| Timestamp::from_millis(ms).to_string();
        Self {
            state: event.state().into(),
            id: event.id,
            webhook: event.webhook_id,
            account: event.account,
            event_type: event.event_type,
            reservation_id: event.reservation_id,
            client_reference: event.client_reference,
            created_at: at(event.created_at_ms),
            attempts: event.attempts,
            next_attempt_at: event.next_attempt_at_ms.map(at),
            last_answer: event.last_answer,
            webhook_disabled_at: halt.and_then(|halt| halt.disabled_at_ms).map(at),
            webhook_paused_until: pause.and_then(|halt| halt.paused_until_ms).map(at),
        }
    }
}

#[OpenApi]
impl WebhooksApi {
    /// List the events for webhooks, newest first
    #[oai(path = "/deliveries", method = "get", operation_id = "listDeliveries")]
    async fn list(
        &self,
        request: &Request,
        /// Only of this webhook.
        webhook: Query<Option<i64>>,
        /// Only events that were not delivered.
        #[oai(default)]
        undelivered: Query<bool>,
        /// Only events with a smaller id: the last one of the page before.
        before: Query<Option<i64>>,
        /// Greatest number of events; 100 if absent, at most 500.
        limit: Query<Option<u32>>,
    ) -> Result<Json<Vec<DeliveryBody>>> {
        let (service, _) = operator(request, &["webhook", "undelivered", "before", "limit"])?;
        let limit = u64::from(limit.0.unwrap_or(100)).min(LIST_LIMIT);
        let filter = EventFilter {
            webhook_id: webhook.0,
            undelivered: undelivered.0,
            before: before.0,
            limit,
        };
        let db = service.db().clone();
        let read =
            async move { Ok((webhook::events(&db, &filter).await?, trouble::halted(&db).await?)) };
        let (found, halted) = service.storage(read).await?;
        Ok(Json(found.into_iter().map(|event| DeliveryBody::new(event, &halted)).collect()))
    }

    /// Send an event again
    #[oai(path = "/deliveries/:id/send-again", method = "post", operation_id = "sendAgain")]
    async fn send_again(&self, request: &Request, id: Path<i64>) -> Result<Json<SentAgainBody>> {
        send_again(request, ResendSelection::One { id: id.0 }).await
    }

    /// Send all events of a webhook again that are not older than this
    ///
    /// This includes the delivered ones.
    #[oai(path = "/deliveries/send-again", method = "post", operation_id = "sendAllAgain")]
    async fn send_all_again(
        &self,
        request: &Request,
        body: DerivedJson<SendAgainBody>,
    ) -> Result<Json<SentAgainBody>> {
        send_again(
            request,
            ResendSelection::Since {
                webhook_id: body.0.webhook,
                ms_ago: i64::from(body.0.since_s) * 1000,
            },
        )
        .await
    }
}

async fn send_again(request: &Request, which: ResendSelection) -> Result<Json<SentAgainBody>> {
    let (service, _) = operator(request, &[])?;
    let db = service.db().clone();
    match service.storage(async move { webhook::send_again(&db, which).await }).await? {
        0 => Err(Problem::new(
            Code::NotFound,
            "There is no such event, or its webhook is switched off.",
        )
        .into()),
        count => Ok(Json(SentAgainBody { count })),
    }
}
