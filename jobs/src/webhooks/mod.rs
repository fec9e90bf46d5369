//! Sends events to webhooks, as the Standard Webhooks specification 1.0 says.
//! `scheduled/deliver_webhooks.rs` decides when.

pub(crate) mod address;
mod connections;
pub(crate) mod queue;
mod signature;

use std::sync::Arc;
use std::time::Duration;

use entity::tables::webhook::{Event, Webhook};
use entity::timestamp::Timestamp;
use reqwest::{
    Client, Url,
    header::{CONNECTION, CONTENT_TYPE, RETRY_AFTER},
};
use serde::Serialize;

use crate::booking::client::{call_webhook, retry_after_s};
use connections::Connections;

pub(crate) use address::check;
pub use signature::new_secret;

/// For one call, from the connection to the end of the response's head.
pub(crate) const CALL_TIMEOUT: Duration = Duration::from_secs(15);

/// What a receiver answered.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct ReceiverResponse {
    /// For a person: the status, or why there is none.
    pub text: String,
    pub verdict: DeliveryVerdict,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum DeliveryVerdict {
    Delivered,
    /// 410: the receiver wants no more events.
    Gone,
    Failed,
    /// 502, 503 or 504 without `Retry-After`. The receiver may be down or overloaded.
    GatewayError,
    /// Failed, and the receiver wants to be left alone for this long.
    Busy {
        seconds: i64,
    },
}

/// The body of an event. It has no personal data.
#[derive(Debug, Serialize)]
struct Payload<'a> {
    r#type: &'a str,
    timestamp: Timestamp,
    data: EventData<'a>,
}

#[derive(Debug, Serialize)]
struct EventData<'a> {
    reservation_id: &'a str,
    operation: &'a str,
    key_id: &'a str,
    #[serde(skip_serializing_if = "Option::is_none")]
    client_reference: Option<&'a str>,
}

/// Calls one webhook.
#[derive(Debug, Clone)]
pub(crate) struct Receiver {
    client: Client,
    connections: Arc<Connections>,
    webhook: Webhook,
}

impl Receiver {
    /// # Errors
    /// One line for a person, such as that this machine has no CA certificates.
    pub(crate) fn new(webhook: Webhook, proxy: Option<&Url>) -> Result<Self, String> {
        let client = address::client_for(&webhook.url, webhook.allows_private == 1, proxy)?;
        Ok(Self { client, connections: Arc::default(), webhook })
    }

    /// The same connections with what has changed, such as a new secret. The address never changes.
    pub(crate) fn with(&self, webhook: Webhook) -> Self {
        Self { client: self.client.clone(), connections: Arc::clone(&self.connections), webhook }
    }

    pub(crate) async fn finish_bodies(&self) {
        self.connections.finish_bodies().await;
    }

    /// Sends an event once.
    pub(crate) async fn send(&self, event: &Event) -> ReceiverResponse {
        let Event {
            event_type,
            operation,
            reservation_id,
            key_id,
            client_reference,
            created_at_ms,
            ..
        } = event;
        let data = EventData {
            reservation_id,
            operation,
            key_id,
            client_reference: client_reference.as_deref(),
        };
        let payload =
            Payload { r#type: event_type, timestamp: Timestamp::from_millis(*created_at_ms), data };
        let Ok(body) = serde_json::to_string(&payload) else {
            return failed("the event cannot be written");
        };
        let id = event.message_id();
        let timestamp = event.now_ms / 1000;
        let secrets = [Some(&self.webhook.secret), self.webhook.old_secret.as_ref()];
        let signature = signature::sign(secrets.into_iter().flatten(), &id, timestamp, &body);
        let request =
            self.client.post(&self.webhook.url).header(CONTENT_TYPE, "application/json").body(body);
        let mut request = request
            .header("webhook-id", id)
            .header("webhook-timestamp", timestamp)
            .header("webhook-signature", signature);
        if !self.connections.may_keep_alive() {
            request = request.header(CONNECTION, "close");
        }
        match self.connections.observe(call_webhook(request)).await {
            Ok(response) => {
                let status = response.status();
                let headers = response.headers();
                let verdict = match status.as_u16() {
                    200..=299 => DeliveryVerdict::Delivered,
                    410 => DeliveryVerdict::Gone,
                    status if status == 429 || headers.contains_key(RETRY_AFTER) => {
                        DeliveryVerdict::Busy { seconds: retry_after_s(headers).cast_signed() }
                    }
                    502..=504 => DeliveryVerdict::GatewayError,
                    _ => DeliveryVerdict::Failed,
                };
                // Any other response may pause the webhook, and further calls go out meanwhile.
                if matches!(verdict, DeliveryVerdict::Delivered | DeliveryVerdict::Failed) {
                    self.connections.discard_body(response).await;
                }
                ReceiverResponse { text: status.as_u16().to_string(), verdict }
            }
            Err(error) if error.is_timeout() => failed("no answer in time"),
            Err(error) => failed(&address::root_cause(&error)),
        }
    }
}

fn failed(why: &str) -> ReceiverResponse {
    ReceiverResponse { text: why.to_owned(), verdict: DeliveryVerdict::Failed }
}
