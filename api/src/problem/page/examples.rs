//! A command for each page. It shows the problem, or what to do about it.

use crate::problem::Code;

/// Stands for the URL of the server.
const SERVER_PLACEHOLDER: &str = "{server}";
const KEY: &str = r#""8e03978e-40d5-43e8-bc93-6894a57f9324""#;

pub(super) fn curl(code: Code, server: &str) -> String {
    command(code).replace(SERVER_PLACEHOLDER, server)
}

fn command(code: Code) -> String {
    let room = curl_data_argument("ROOM-101");
    match code {
        Code::KeyMissing => format!(
            "curl -i {SERVER_PLACEHOLDER}/reservations -H 'Content-Type: application/json' \\\n  {room}"
        ),
        Code::KeyMalformed => post("\"no closing quote", &room),
        Code::RequestInvalid => post(KEY, r#"-d '{"item_code":"ROOM-101","quantity":1.0}'"#),
        Code::Unauthenticated => {
            format!("curl -i {SERVER_PLACEHOLDER}/reservations -H 'Authorization: Bearer wrong'")
        }
        Code::Forbidden => {
            format!("curl -i {SERVER_PLACEHOLDER}/reservations -H 'Host: example.com'")
        }
        Code::NotFound => format!("curl -i {SERVER_PLACEHOLDER}/reservations/nothing-here"),
        Code::MethodNotAllowed => format!("curl -i -X PUT {SERVER_PLACEHOLDER}/reservations"),
        Code::RequestTimeout => format!("(printf '{{'; sleep 15) | {}", post(KEY, "-X POST -T -")),
        Code::KeyInProgress => {
            format!(
                "for i in 1 2; do {} & done; wait",
                post("\"two-at-once\"", &curl_data_argument("SLOW-5"))
            )
        }
        Code::ReservationBusy => format!(
            "ID=$({} | tr -d '\\r' | sed -n 's|^location: .*/||p')\n\
             curl -i -X DELETE {SERVER_PLACEHOLDER}/reservations/$ID",
            post(
                "\"running-'$RANDOM'\"",
                &format!("-s -H 'Prefer: respond-async' {}", curl_data_argument("SLOW-5"))
            )
        ),
        Code::OutcomeUnknown => {
            format!(
                "curl -i \
                 '{SERVER_PLACEHOLDER}/idempotency-keys/8e03978e-40d5-43e8-bc93-6894a57f9324?operation=createReservation'"
            )
        }
        Code::VersionStale => patch("-H 'If-Match: \"an-old-one\"' "),
        Code::IfMatchMissing => patch(""),
        Code::BodyTooLarge => {
            format!("head -c 100000 /dev/zero | {}", post(KEY, "--data-binary @-"))
        }
        Code::MediaTypeUnsupported => {
            post(KEY, "-d '{}'").replace("application/json", "text/plain")
        }
        Code::KeyReused => format!(
            "for n in 1 2; do {}; done",
            post("\"one-key\"", &room.replace(":1,", ":'$n',"))
        ),
        Code::ReferenceReused => format!(
            "for n in 1 2; do curl -i {SERVER_PLACEHOLDER}/reservations/ensure -H 'Content-Type: \
             application/json' \\\n  {}; done",
            room.replace(":1,", r#":'$n',"client_reference":"order-reused","#)
        ),
        Code::BookingRejected => post("\"sold-out\"", &curl_data_argument("SOLD-OUT")),
        Code::BookingSystemBusy => post("\"busy\"", &curl_data_argument("BUSY")),
        Code::TooManyRequests
        | Code::Internal
        | Code::AnswerErased
        | Code::BookingSystemMisconfigured
        | Code::BookingSystemUnavailable
        | Code::OutcomePending
        | Code::StorageUnavailable => post(KEY, &room),
    }
}

fn curl_data_argument(item_code: &str) -> String {
    format!(r#"-d '{{"item_code":"{item_code}","quantity":1,"reserved_by":"Hanako Yamada"}}'"#)
}

fn post(key: &str, arguments: &str) -> String {
    format!(
        "curl -i {SERVER_PLACEHOLDER}/reservations -H 'Content-Type: application/json' \\\n  -H \
         'Idempotency-Key: {key}' {arguments}"
    )
}

fn patch(if_match: &str) -> String {
    format!(
        "curl -i -X PATCH {SERVER_PLACEHOLDER}/reservations/$ID -H 'Content-Type: application/json' \\\n  -H \
         'Idempotency-Key: \"a-change\"' {if_match}-d '{{\"quantity\":2}}'"
    )
}
