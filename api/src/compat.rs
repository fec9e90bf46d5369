//! Types and signatures of earlier versions. Each only forwards to what replaced it.

use std::sync::Arc;

use entity::key::Record;
use jobs::config::ExtraArgs;
use jobs::engine::settle::Outcome;
pub use jobs::operator::cli::{octo, tokens, webhooks};
use jobs::process::boot_clock::BootInstant;

use crate::config::Settings;
use crate::idempotency::flow;
use crate::idempotency::keyed::{KeyedRequest, RequestIntent};
use crate::idempotency::prefer::Preference;
use crate::idempotency::response::KeyedResponse;
use crate::problem::Problem;
use crate::state::Service;
use request::{Action, IdempotentRequest};

/// A valid request, with the digest of its key and its fingerprints.
pub mod request {
    use entity::extras::Extras;
    use entity::key::{Fingerprint, KeyDigest, Operation};
    use entity::tables::reservation::Details;

    use crate::entity_tag::IfMatch;
    use crate::idempotency::keyed::KeyedRequest;
    use crate::reservations::fields::{Change, Creation};

    /// A requested operation with its valid headers and body.
    #[derive(Debug, Clone)]
    pub enum Action {
        Create(Details),
        Change { id: String, change: Change, if_match: IfMatch },
        Cancel { id: String, if_match: IfMatch },
    }

    impl Action {
        #[must_use]
        pub const fn operation(&self) -> Operation {
            match self {
                Self::Create(_) => Operation::Create,
                Self::Change { .. } => Operation::Change,
                Self::Cancel { .. } => Operation::Cancel,
            }
        }

        /// The reservation in the path.
        #[must_use]
        pub fn path_id(&self) -> Option<&str> {
            match self {
                Self::Create(_) => None,
                Self::Change { id, .. } | Self::Cancel { id, .. } => Some(id),
            }
        }
    }

    /// A request that has passed authentication.
    #[derive(Debug, Clone)]
    pub struct IdempotentRequest {
        pub account: String,
        pub action: Action,
        pub digest: KeyDigest,
        /// The body in the form of RFC 8785.
        pub body: Vec<u8>,
        /// Under each version of the rules that this process knows, newest first.
        pub fingerprints: Vec<Fingerprint>,
    }

    impl IdempotentRequest {
        /// `key` is the decoded idempotency key.
        #[must_use]
        pub fn new(account: String, action: Action, key: &str) -> Self {
            let digest = KeyDigest::of(&account, action.operation(), key);
            let KeyedRequest { account, body, fingerprints, .. } = match action.clone() {
                Action::Create(details) => {
                    KeyedRequest::create(account, key, Creation { details, extras: Extras::NONE })
                }
                Action::Change { id, change, if_match } => {
                    KeyedRequest::change(account, key, id, change, if_match)
                }
                Action::Cancel { id, if_match } => KeyedRequest::cancel(account, id, if_match),
            };
            Self { account, action, digest, body, fingerprints }
        }

        /// A creation with its extras.
        #[must_use]
        pub fn of_creation(account: String, creation: Creation, key: &str) -> Self {
            let action = Action::Create(creation.details.clone());
            let KeyedRequest { account, digest, body, fingerprints, .. } =
                KeyedRequest::create(account, key, creation);
            Self { account, action, digest, body, fingerprints }
        }
    }
}

/// Answers the request as its `Prefer` header asks.
///
/// # Errors
/// Every problem that the contract names.
pub async fn respond(
    service: &Arc<Service>,
    request: &IdempotentRequest,
    preference: Preference,
) -> Result<KeyedResponse, Problem> {
    let IdempotentRequest { account, action, digest, body, fingerprints } = request.clone();
    let intent = match (action, digest.order(&account, &body)) {
        (Action::Create(details), None) => RequestIntent::Create { item_code: details.item_code },
        (Action::Create(details), Some(number)) => {
            RequestIntent::Order { number, item_code: details.item_code }
        }
        (Action::Change { id, change, if_match }, _) => {
            RequestIntent::Change { id, change, if_match }
        }
        (Action::Cancel { id, if_match }, _) => RequestIntent::Cancel { id, if_match },
    };
    let request = KeyedRequest {
        account,
        intent,
        digest,
        body,
        fingerprints,
        skips_rate_limit: false,
        keeps_refusal: false,
    };
    flow::handle_request(service, &request, preference).await
}

/// Serves until SIGTERM or SIGINT. It sets no globals, so it ignores the proxies in `settings`
/// unless the program has called [`use_proxies`](jobs::config::BookingArgs::use_proxies).
///
/// # Errors
/// One line for the user: why the service did not start.
pub async fn serve(settings: Settings) -> Result<(), Box<dyn std::error::Error>> {
    crate::serve::serve_api(settings, &ExtraArgs::default()).await
}

impl Service {
    /// Called once the attempt of a request has ended.
    pub fn attempt_ended(&self, record: &Record, outcome: &Outcome, claim_sent_at: BootInstant) {
        let is_order = record.digest.order(&record.account, &record.request).is_some();
        self.record_outcome(record, is_order, outcome, claim_sent_at);
    }
}
