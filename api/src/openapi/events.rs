//! The events of webhooks. OpenAPI 3.0 has no place for requests that the server sends, so they
//! appear under `x-webhooks`. Generators ignore that, but make a type of the schema.

use serde_json::{Value, json};

const TYPES: [(&str, &str); 7] = [
    ("reservation.confirmed", "it is booked."),
    ("reservation.changed", "the change took effect."),
    ("reservation.cancelled", "the cancellation took effect."),
    (
        "reservation.rejected",
        "what `operation` names was refused or withdrawn, or a change has missed its deadline.",
    ),
    (
        "reservation.not_booked",
        "this request booked nothing, but a retry may have booked since, under another id. Repeat \
         it only if you still want it. If the order used `ensure`, repeat that. Repeat a key only \
         within `KEY_RETENTION` of its first attempt, because an expired key can book twice. \
         Later, search by `client_reference` or ask the operator.",
    ),
    ("reservation.outcome_unknown", "the outcome is not known yet. Wait for the next event."),
    ("webhook.test", "somebody tests the webhook."),
];

pub(super) fn add_to(document: &mut Value) {
    let text = |description: &str| json!({"type": "string", "description": description});
    let meanings = TYPES.map(|(name, meaning)| format!("- `{name}`: {meaning}")).join("\n");
    let schemas = &mut document["components"]["schemas"];
    schemas["WebhookEventType"] = json!({
        "type": "string",
        "description": format!("What happened. A later version may add values.\n\n{meanings}"),
        "enum": TYPES.map(|(name, _)| name),
    });
    schemas["WebhookEventData"] = json!({
        "type": "object",
        "description": "What an event is about. Read the reservation to learn more.",
        "required": ["reservation_id", "operation", "key_id"],
        "properties": {
            "reservation_id": text("The id of the reservation."),
            "operation": text("The `operationId` of what was done, such as `createReservation`."),
            "key_id": text("Names the key. Quote it when you report a problem."),
            "client_reference": text("The order number. Absent if the reservation has none."),
        },
    });
    schemas["WebhookEvent"] = json!({
        "type": "object",
        "description": "The body that a webhook receives. It has no personal data.",
        "required": ["type", "timestamp", "data"],
        "properties": {
            "type": {"$ref": "#/components/schemas/WebhookEventType"},
            "timestamp": {"type": "string", "format": "date-time", "description": "Event time."},
            "data": {"$ref": "#/components/schemas/WebhookEventData"},
        },
    });
    let headers = [
        ("webhook-id", "The same for each delivery of an event. Ignore an id that you have had."),
        ("webhook-timestamp", "The time of this delivery, in seconds since 1970."),
        ("webhook-signature", "Verify it over the bytes of the body, before you parse them."),
    ]
    .map(|(name, description)| {
        json!({
            "name": name,
            "in": "header",
            "required": true,
            "description": description,
            "schema": {"type": "string"},
        })
    });
    let schema = json!({"$ref": "#/components/schemas/WebhookEvent"});
    document["x-webhooks"]["event"]["post"] = json!({
        "operationId": "receiveEvent",
        "summary": "Receive an event",
        "description": "The server sends this request to each webhook that was made \
            for your account, signed by Standard Webhooks 1.0. Each event arrives at least once, \
            and in order for its reservation and its order number.",
        "tags": ["Reservations"],
        "security": [],
        "parameters": headers,
        "requestBody": {"required": true, "content": {"application/json": {"schema": schema}}},
        "responses": {
            "2XX": {"description": "The event is delivered. Respond within 15 seconds."},
            "default": {"description": "410 switches the webhook off. Anything else is retried."},
        },
    });
}
