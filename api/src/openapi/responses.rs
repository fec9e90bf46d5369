//! The responses of each operation in the OpenAPI document.
//!
//! poem-openapi derives the schema of a success from the type that the handler returns. This module
//! adds statuses, headers and problems.

use jobs::engine::representation::{JSON, Representation, ReservationBody};
use poem::http::{StatusCode, header};
use poem::{IntoResponse, Response};
use poem_openapi::ApiResponse;
use poem_openapi::payload::{Json, Payload};
use poem_openapi::registry::{MetaResponses, Registry};
use poem_openapi::types::{ToJSON, Type};
use serde::Serialize;
use serde_json::{Value, json};

use super::operations;
use super::parameters::EntityTags;
use crate::idempotency::response::KeyedResponse;
use crate::problem::{MEDIA_TYPE, ProblemBody};

/// Status and description of a response. The description of a problem names its codes in backticks;
/// `examples` adds their examples.
type ResponseRow = (u16, &'static str);

const COMMON_RESPONSES: &[ResponseRow] = &[
    (400, "`request-invalid`"),
    (403, "`forbidden`"),
    (429, "`too-many-requests`"),
    (500, "`internal`"),
];
const AUTH_RESPONSES: &[ResponseRow] =
    &[(401, "`unauthenticated`"), (503, "`storage-unavailable`")];
const BODY_RESPONSES: &[ResponseRow] = &[
    (408, "`request-timeout`: the body did not arrive in time."),
    (413, "`body-too-large`"),
    (415, "`media-type-unsupported`"),
];
const KEY_RESPONSES: &[ResponseRow] = &[
    (
        400,
        "`key-missing`, `key-malformed`, `request-invalid`: correct the request, and keep its key. \
         An earlier attempt may have taken effect.",
    ),
    (410, "`answer-erased`: the stored response held personal data that was erased."),
];

/// The other responses of each operation. A row replaces one above with the same status.
const RESPONSES_BY_OPERATION: &[(&str, &[ResponseRow])] = &[
    (
        "createReservation",
        &[
            (201, "Booked. A retry gets the same bytes, with `Idempotent-Replayed: true`."),
            (
                202,
                "Still in progress. `Prefer` asked for this early response; it shows the pending \
                 reservation. Read `Location` until `status` is no longer `pending`. A resend \
                 restarts a request that was given up, with a new deadline.",
            ),
            (
                409,
                "`key-in-progress`: retry after `Retry-After`. `outcome-unknown`: ask again with \
                 this key, and do not create a new one.",
            ),
            (
                422,
                "`key-reused`: this key belongs to an earlier request, which may have taken \
                 effect. Read the key first: a new key on a `POST` can book twice. \
                 `booking-rejected`: the booking system refused; stored and replayed.",
            ),
            (502, "`booking-system-misconfigured`: this attempt booked nothing."),
            (
                503,
                "`booking-system-unavailable`, `booking-system-busy`, `storage-unavailable`: \
                 this attempt booked nothing. `outcome-pending`: retry.",
            ),
        ],
    ),
    (
        ENSURE,
        &[
            (
                200,
                "The order has a reservation already, and nothing was booked now. It may have been \
                 changed or cancelled since.",
            ),
            (201, "Booked by this request."),
            (
                202,
                "Still in progress. `Prefer` asked for this early response; it shows the pending \
                 reservation. Read `Location` until `status` is no longer `pending`. A resend \
                 restarts an order that was given up, with a new deadline.",
            ),
            (
                409,
                "`key-in-progress`, `reservation-busy`: retry after `Retry-After`. \
                 `outcome-unknown`: ask again with this reference, and do not use another one.",
            ),
            (
                422,
                "`reference-reused`: this number is already booked, or in progress, with other \
                 values. If that is another order, leave it alone. `booking-rejected`: the \
                 booking system refused; a corrected order may book. Or the order was cancelled.",
            ),
            (502, "`booking-system-misconfigured`: this attempt booked nothing."),
            (
                503,
                "`booking-system-unavailable`, `booking-system-busy`, `storage-unavailable`: \
                 this attempt booked nothing. `outcome-pending`: retry.",
            ),
        ],
    ),
    (
        "cancelOrder",
        &[
            (204, "The order has no active booking, and `ensure` will never make one."),
            (409, "`reservation-busy`: a change is not finished. The order is closed; retry."),
            (
                422,
                "`booking-rejected`: the booking system refused to cancel. The booking is active.",
            ),
            (502, "`booking-system-misconfigured`: the service keeps trying; retry."),
            (
                503,
                "`outcome-pending`, `booking-system-unavailable`, `booking-system-busy`: the \
                 order is closed, and the service keeps trying; retry. `storage-unavailable`: \
                 retry.",
            ),
        ],
    ),
    (
        "changeReservation",
        &[
            (200, "Changed. A retry gets the same bytes, with `Idempotent-Replayed: true`."),
            (
                202,
                "Still in progress. `Prefer` asked for this early response. \
                 It shows the reservation as it is now, usually with the old values, and its \
                 `status` stays `confirmed`. Send the same request again to get the result.",
            ),
            (404, "`not-found`"),
            (
                409,
                "`key-in-progress`, `reservation-busy`: retry after `Retry-After`. \
                 `outcome-unknown`: ask again with this key, and do not create a new one.",
            ),
            (412, "`version-stale`: the reservation has changed. Read it again."),
            (
                422,
                "`key-reused`: this key belongs to an earlier request, which may have taken \
                 effect. Read the key first: a new key on a `POST` can book twice. \
                 `booking-rejected`: the booking system refused the change, or the reservation can \
                 no longer be changed.",
            ),
            (428, "`if-match-missing`"),
            (502, "`booking-system-misconfigured`: this attempt changed nothing."),
            (
                503,
                "`booking-system-unavailable`, `booking-system-busy`, `storage-unavailable`: \
                 this attempt changed nothing. `outcome-pending`: retry.",
            ),
        ],
    ),
    (
        "cancelReservation",
        &[
            (204, "Cancelled, by this request or an earlier one."),
            (404, "`not-found`"),
            (
                409,
                "`reservation-busy`: the reservation is still being created, or another change to \
                 it is not finished.",
            ),
            (412, "`version-stale`: the reservation has changed. Read it again."),
            (
                422,
                "`booking-rejected`: the booking system refused to cancel. This response is not \
                 stored.",
            ),
            (502, "`booking-system-misconfigured`: this attempt cancelled nothing."),
            (
                503,
                "`booking-system-unavailable`, `booking-system-busy`, `storage-unavailable`: \
                 this attempt cancelled nothing. `outcome-pending`: retry.",
            ),
        ],
    ),
    (
        "refreshReservation",
        &[
            (200, "What the booking system shows, and the reservation."),
            (404, "`not-found`"),
            (
                409,
                "`reservation-busy`: the reservation is still being created, or a change to it is \
                 not finished.",
            ),
            (
                422,
                "`booking-rejected`: the reservation is rejected or released, so it has no \
                 booking.",
            ),
            (
                502,
                "`booking-system-misconfigured`: the booking system does not accept the lookup, or \
                 has no lookups.",
            ),
            (
                503,
                "`booking-system-unavailable`, `booking-system-busy`, `storage-unavailable`: \
                 retry.",
            ),
        ],
    ),
    (
        "getBooking",
        &[
            (200, "The booking as the booking system shows it now."),
            (404, "`not-found`"),
            (409, "`reservation-busy`: the reservation is still being created."),
            (422, "`booking-rejected`: the reservation is rejected or released."),
            (
                502,
                "`booking-system-misconfigured`: the booking system does not accept the lookup or \
                 does not show the booking, or the details are too large.",
            ),
            (
                503,
                "`booking-system-unavailable`, `booking-system-busy`, `storage-unavailable`: \
                 retry.",
            ),
        ],
    ),
    ("getReservation", &[(200, "The reservation."), NOT_MODIFIED_RESPONSE, (404, "`not-found`")]),
    (
        "listReservations",
        &[(200, "One page of reservations, newest first."), NOT_MODIFIED_RESPONSE],
    ),
    ("getIdempotencyKey", &[(200, "The key."), (404, "`not-found`")]),
    ("getIdempotencyPolicy", &[(200, "The policy.")]),
];
const ENSURE: &str = "ensureReservation";
const NOT_MODIFIED_RESPONSE: ResponseRow =
    (304, "The representation still has an entity tag from `If-None-Match`.");

/// The response to a read: the body with its entity tag, or 304 if the caller already has these
/// bytes.
pub(crate) struct Tagged<T> {
    pub body: T,
    pub if_none_match: EntityTags,
}

impl<T: Serialize + Send> IntoResponse for Tagged<T> {
    fn into_response(self) -> Response {
        let Representation { body, etag } = Representation::of(&self.body);
        let response = Response::builder()
            .header(header::ETAG, &etag)
            .header(header::CACHE_CONTROL, "private, no-cache");
        // A malformed `If-None-Match` is ignored: the worst that can happen is an unnecessary body.
        let known = self
            .if_none_match
            .ok()
            .flatten()
            .is_some_and(|condition| condition.matches_weak(&etag));
        if known {
            response.status(StatusCode::NOT_MODIFIED).finish()
        } else {
            response.content_type(JSON).body(body)
        }
    }
}

impl<T: ToJSON> ApiResponse for Tagged<T> {
    fn meta() -> MetaResponses {
        Json::<T>::meta()
    }

    fn register(registry: &mut Registry) {
        T::register(registry);
    }
}

/// Its stored bytes were written from a [`ReservationBody`], unless it is a refusal.
impl ApiResponse for KeyedResponse {
    fn meta() -> MetaResponses {
        Json::<ReservationBody>::meta()
    }

    fn register(registry: &mut Registry) {
        ReservationBody::register(registry);
    }
}

/// Replaces the derived responses of each operation by the real ones.
pub(super) fn add_to(document: &mut Value) {
    add_problem_schema(&mut document["components"]["schemas"]);
    for operation in operations(document) {
        let body =
            operation["responses"].take()["200"]["content"][Json::<String>::CONTENT_TYPE]["schema"]
                .take();
        let own = RESPONSES_BY_OPERATION
            .iter()
            .find(|(id, _)| operation["operationId"] == *id)
            .map_or(&[][..], |(_, own)| own);
        add_operation_responses(operation, own, &body);
    }
}

/// Adds the schema of a problem, and those that it refers to.
pub(super) fn add_problem_schema(schemas: &mut Value) {
    let mut registry = Registry::new();
    ProblemBody::register(&mut registry);
    for (name, schema) in registry.schemas {
        // A problem can show a reservation, whose schema the document has already corrected.
        if schemas[&name].is_null() {
            schemas[name] = json!(schema);
        }
    }
}

/// Adds `own` and the problems that every operation of this kind has. `body` is the schema of a
/// success.
pub(super) fn add_operation_responses(operation: &mut Value, own: &[ResponseRow], body: &Value) {
    let with_key = operation["parameters"]
        .as_array()
        .into_iter()
        .flatten()
        .any(|parameter| parameter["name"] == "Idempotency-Key");
    let is_order = operation["operationId"] == ENSURE;
    let with_tag = operation["tags"][0] == "Reservations"
        && operation["operationId"] != "refreshReservation"
        && operation["operationId"] != "getBooking";
    let rows = [
        (COMMON_RESPONSES, true),
        (AUTH_RESPONSES, operation["security"] != json!([])),
        (BODY_RESPONSES, operation["requestBody"].is_object()),
        (KEY_RESPONSES, with_key),
        (own, true),
    ];
    for &(status, description) in
        rows.into_iter().filter(|(_, applies)| *applies).flat_map(|(rows, _)| rows)
    {
        let mut response = json!({"description": description});
        match status {
            204 | 304 => {}
            400.. => {
                response["content"] =
                    json!({MEDIA_TYPE: {"schema": {"$ref": "#/components/schemas/Problem"}}})
            }
            _ => response["content"] = json!({JSON: {"schema": body}}),
        }
        for (name, kind, description, present) in headers(status, with_key, is_order, with_tag) {
            if present {
                response["headers"][name] =
                    json!({"description": description, "schema": {"type": kind}});
            }
        }
        operation["responses"][status.to_string()] = response;
    }
}

/// Name, JSON type and description of each header, and whether this response can have it.
fn headers(
    status: u16,
    with_key: bool,
    is_order: bool,
    with_tag: bool,
) -> [(&'static str, &'static str, &'static str, bool); 7] {
    [
        (
            "Location",
            "string",
            "URL of the reservation.",
            matches!(status, 201 | 202) || (is_order && status == 200),
        ),
        (
            "ETag",
            "string",
            "Strong entity tag of this representation. Send it in `If-None-Match`; that of a \
             reservation also in `If-Match`.",
            with_tag && matches!(status, 200..=202 | 304),
        ),
        (
            "Idempotent-Replayed",
            "string",
            "`true` if this response was stored for an earlier request; absent from the first \
             response.",
            (with_key && matches!(status, 200 | 201 | 422)) || (is_order && status == 422),
        ),
        (
            "Preference-Applied",
            "string",
            "The preferences that the server applied (RFC 7240). In a 202, `retry-for=N` has the \
             seconds that count, from the first 202 of the request.",
            (with_key || is_order) && matches!(status, 200..=202 | 409 | 422),
        ),
        (
            "Retry-After",
            "integer",
            if status == 202 {
                "Number of seconds to wait before asking for the result."
            } else {
                "Number of seconds to wait before sending the same request again."
            },
            matches!(status, 202 | 408 | 409 | 429 | 500 | 502 | 503),
        ),
        (
            "Link",
            "string",
            "`<.../problems/{code}>; rel=\"describedby\"`: a page that explains the problem.",
            status >= 400,
        ),
        ("WWW-Authenticate", "string", "`Bearer`.", status == 401),
    ]
}
