//! The operations on idempotency keys: read the state of a key, and read the policy of the server.

use entity::key::{KeyDigests, Operation, Record, State};
use entity::timestamp::Timestamp;
use jobs::process::boot_clock::millis;
use poem::{Request, Result};
use poem_openapi::param::Path;
use poem_openapi::payload::Json;
use poem_openapi::types::ParseFromParameter as _;
use poem_openapi::{OpenApi, Tags};

use crate::auth::Caller;
use crate::idempotency::fingerprint;
use crate::idempotency::key::{self, IdempotencyKey, KeySyntax};
use crate::openapi::parameters::{Query, QueryValue};
use crate::openapi::schemas::{
    FingerprintPolicyBody, IdempotencyKeyBody, IdempotencyPolicyBody, OperationBody,
};
use crate::problem::{Code, Problem};
use crate::query::check_parameters;
use crate::state::Service;

pub(crate) struct KeysApi;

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
        /// The key, with or without the quotes of its header.
        key: Path<String>,
        /// The operation that the key was used for; `createReservation` if absent.
        operation: Query<OperationBody>,
    ) -> Result<Json<IdempotencyKeyBody>> {
        Ok(Json(
            get(request, &caller, &key.0, operation.0.unwrap_or(OperationBody::CreateReservation))
                .await?,
        ))
    }

    /// Read how this server treats keys
    ///
    /// Shows which keys the server accepts, what a key is valid for, how long responses are kept, and how two requests
    /// are compared. This operation needs no token.
    #[oai(path = "/idempotency-policy", method = "get", operation_id = "getIdempotencyPolicy")]
    async fn policy(&self, request: &Request) -> Result<Json<IdempotencyPolicyBody>> {
        Ok(Json(policy(request)?))
    }
}

impl QueryValue for OperationBody {
    type Schema = Self;

    fn read(text: &str) -> Result<Self, String> {
        Self::parse_from_parameter(text)
            .map_err(|_| "must be `createReservation` or `changeReservation`".into())
    }
}

async fn get(
    request: &Request,
    caller: &Caller,
    key: &str,
    operation: OperationBody,
) -> Result<IdempotencyKeyBody, Problem> {
    check_parameters(request, &["operation"])?;
    let service = Service::of(request)?;
    let (key, record) = find(&service, caller, operation.into(), key).await?;
    let (completed_at_ms, expires_at_ms) = match record.state {
        State::Completed { completed_at_ms, expires_at_ms, .. } => {
            (Some(completed_at_ms), Some(expires_at_ms))
        }
        State::Released { expires_at_ms, .. } => (None, expires_at_ms),
        State::InProgress { .. } | State::OutcomeUnknown { .. } => (None, None),
    };
    let time = |ms| Timestamp::from_millis(ms).into();
    Ok(IdempotencyKeyBody {
        key: key.as_str().to_owned(),
        operation,
        state: record.key_state().into(),
        attempt: record.attempt,
        lease_remaining_ms: record.lease_left_ms(),
        created_at: time(record.created_at_ms),
        completed_at: completed_at_ms.map(time),
        expires_at: expires_at_ms.map(time),
        reservation_id: record.reservation_id,
    })
}

async fn find(
    service: &Service,
    caller: &Caller,
    operation: Operation,
    path: &str,
) -> Result<(IdempotencyKey, Record), Problem> {
    for key in key::candidates_from_path(path) {
        let digests = KeyDigests::of(caller.account(), operation, key.as_str());
        let record = service.find_in_either_case(digests).await?;
        if let Some(record) = record.filter(|record| !record.is_expired()) {
            return Ok((key, record));
        }
    }
    // Java's `URLEncoder` and PHP's `urlencode` write a space as `+`.
    let hint = if path.contains('+') { " If `+` stands for a space, write `%20`." } else { "" };
    Err(Problem::new(
        Code::NotFound,
        format!(
            "No such key is stored for this operation.{hint} Its request may still be queued, or \
             the key may have expired after it booked. Within the retention, send the request \
             again with the same key; a new or expired key can book twice."
        ),
    ))
}

fn policy(request: &Request) -> Result<IdempotencyPolicyBody, Problem> {
    check_parameters(request, &[])?;
    let service = Service::of(request)?;
    let settings = service.settler.settings();
    let texts = |texts: &[&str]| texts.iter().map(|text| (*text).to_owned()).collect();
    Ok(IdempotencyPolicyBody {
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
    })
}
