//! The operations on idempotency keys: read the state of a key, and read the policy of the server.

use entity::key::{KeyDigest, Operation, State};
use entity::timestamp::Timestamp;
use jobs::process::boot_clock::millis;
use poem::web::Json;
use poem::{IntoResponse, Request, Response, Result};
use poem_openapi::param::Path;
use poem_openapi::types::ToJSON as _;
use poem_openapi::{OpenApi, Tags};
use serde_json::json;

use crate::auth::Caller;
use crate::idempotency::fingerprint;
use crate::idempotency::key::{self, KeySyntax};
use crate::openapi::parameters::QueryParameter;
use crate::openapi::responses::{Documented, documented};
use crate::openapi::schemas::{FingerprintPolicyBody, IdempotencyKeyBody, IdempotencyPolicyBody, OperationBody};
use crate::problem::{Code, Problem};
use crate::query::{QueryParameters, invalid};
use crate::state::Service;

pub struct KeysApi;

#[derive(Tags)]
enum Tag {
    /// Read the state of a key, and how the server treats keys.
    Idempotency,
}

#[OpenApi(tag = "Tag::Idempotency")]
impl KeysApi {
    /// Read the state of a key
    ///
    /// This operation changes nothing. To get the response itself, send the request again with its key.
    #[oai(path = "/idempotency-keys/:key", method = "get", operation_id = "getIdempotencyKey")]
    async fn get(
        &self,
        request: &Request,
        caller: Caller,
        /// The key, decoded and without quotes.
        key: Path<String>,
        /// The operation that the key was used for; `createReservation` if absent.
        #[oai(name = "operation")]
        _operation: QueryParameter<OperationBody>,
    ) -> Result<Documented<IdempotencyKeyBody>> {
        documented(get(request, &caller, &key.0).await)
    }

    /// Read how this server treats keys
    ///
    /// Shows which keys the server accepts, what a key is valid for, how long responses are kept, and how two requests
    /// are compared. This operation needs no token.
    #[oai(path = "/idempotency-policy", method = "get", operation_id = "getIdempotencyPolicy")]
    async fn policy(&self, request: &Request) -> Result<Documented<IdempotencyPolicyBody>> {
        documented(policy(request))
    }
}

async fn get(request: &Request, caller: &Caller, key: &str) -> Result<Response, Problem> {
    let query = QueryParameters::read(request, &["operation"])?;
    let service = Service::of(request)?;
    let operation = match query.get("operation") {
        None => Operation::Create,
        // Callers send no key with a cancellation.
        Some(name) => name
            .parse()
            .ok()
            .filter(|o| *o != Operation::Cancel)
            .ok_or_else(|| invalid("operation", "must be `createReservation` or `changeReservation`"))?,
    };
    let not_found = || Problem::new(Code::NotFound, "This key was never used for this operation, or it has expired.");
    let key = key::from_path(key).map_err(|()| not_found())?;
    let record = service.find(&KeyDigest::of(caller.account(), operation, key.as_str())).await?;
    let record = record.filter(|r| !r.is_expired()).ok_or_else(not_found)?;
    let (completed_at_ms, expires_at_ms) = match record.state {
        State::Completed { completed_at_ms, expires_at_ms, .. } => (Some(completed_at_ms), Some(expires_at_ms)),
        State::Released { expires_at_ms, .. } => (None, expires_at_ms),
        State::InProgress { .. } | State::OutcomeUnknown { .. } => (None, None),
    };
    // `IdempotencyKeyBody` would write times with `+00:00`, and callers get them with `Z`.
    let body = json!({
        "key": key.as_str(),
        "operation": operation.as_str(),
        "state": record.key_state().as_str(),
        "attempt": record.attempt,
        "reservation_id": record.reservation_id,
        "lease_remaining_ms": record.lease_left_ms(),
        "created_at": Timestamp::from_millis(record.created_at_ms),
        "completed_at": completed_at_ms.map(Timestamp::from_millis),
        "expires_at": expires_at_ms.map(Timestamp::from_millis),
    });
    Ok(Json(body).into_response())
}

fn policy(request: &Request) -> Result<Response, Problem> {
    QueryParameters::read(request, &[])?;
    let service = Service::of(request)?;
    let settings = service.settler.settings();
    let texts = |texts: &[&str]| texts.iter().map(|text| (*text).to_owned()).collect();
    let body = IdempotencyPolicyBody {
        header: "Idempotency-Key".into(),
        key_syntax: match service.key_syntax {
            KeySyntax::Lenient => "lenient".into(),
            KeySyntax::Strict => "strict".into(),
        },
        key_max_length: 255,
        scope: texts(&["account", "method", "route"]),
        retention_ms: millis(settings.retention),
        lease_ms: millis(settings.lease),
        stored: texts(&["status", "Content-Type", "Location", "ETag", "body"]),
        fingerprint: FingerprintPolicyBody {
            version: fingerprint::CURRENT.into(),
            algorithm: "SHA-256".into(),
            canonical_form: "RFC 8785".into(),
            members: texts(&["version", "method", "route", "path_parameters", "body"]),
        },
        client_reference: Some(true),
    };
    Ok(Json(body.to_json()).into_response())
}
