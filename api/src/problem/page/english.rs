//! The texts of the pages in English.

use crate::problem::page::{ProblemPageLabels, ProblemPageText};
use crate::problem::{Code, Retry};

pub(super) fn labels(retry: Retry) -> ProblemPageLabels {
    ProblemPageLabels {
        retry: "Can I retry?",
        advice: match retry {
            Retry::SameKey => {
                "Yes. Wait for the seconds in `Retry-After`, then send the same request again. If \
                 it has an `Idempotency-Key`, keep the same key."
            }
            Retry::Corrected => {
                "Yes, after you have corrected the request. Keep its key: an earlier attempt may \
                 have taken effect, and a new key could book twice."
            }
            Retry::NewKey => {
                "Not with this content. The key belongs to an earlier request, which may have \
                 taken effect, so a new key on a `POST` can book twice."
            }
            Retry::Never => {
                "No. This response is final, and sending the request again does not help."
            }
            Retry::Ask => {
                "Do not create a new key. The booking may exist, and a new key could book it \
                 twice. Ask again with this key, or ask the operator."
            }
        },
        happened: "What happened",
        to_do: "What to do",
        example: "See it",
        set_token: "First set `TOKEN` to a caller's token.",
        all_docs: "API documentation",
        other_language: "\u{65e5}\u{672c}\u{8a9e}",
    }
}

pub(super) fn text(code: Code) -> ProblemPageText {
    match code {
        Code::KeyMissing => ProblemPageText {
            happened: "The request has no `Idempotency-Key` header. `POST` and `PATCH` need one, \
                 so that a retry cannot book twice. This attempt did nothing.",
            to_do: "Create one random key, such as a UUID, for each new request. Store it, and \
                 send it with the request and with every retry.",
        },
        Code::KeyMalformed => ProblemPageText {
            happened: "The request does not have exactly one valid key. The header was sent twice, \
                 contains a list, has no closing quote, is empty, is longer than 255 characters, \
                 or contains characters that are not visible ASCII. Or the key has no quotes, and \
                 has a character that needs them. This attempt did nothing.",
            to_do: "First check that the key is not an unexpanded template, and that no letter has \
                 become `?`, because different requests would then share one key. \
                 Send one header line with the key in double quotes: `Idempotency-Key: \
                 \"8e03978e-40d5-43e8-bc93-6894a57f9324\"`. Inside the quotes, write `\\\"` for a \
                 quote and `\\\\` for a backslash. Replace the key only if every attempt got this \
                 error, because any other attempt may have booked.",
        },
        Code::RequestInvalid => ProblemPageText {
            happened: "The body, a query parameter or a header does not match the API description. \
                 `errors` lists everything that is wrong, with a JSON Pointer to the place. \
                 This attempt did nothing.",
            to_do: "Correct everything in `errors`. JSON is read strictly: unknown and duplicate \
                 members are errors, and an integer has no fraction, exponent or quotes.",
        },
        Code::Unauthenticated => ProblemPageText {
            happened: "The token is missing, unknown or revoked. This attempt did nothing.",
            to_do: "Send `Authorization: Bearer TOKEN` with a valid token. In Swagger UI, press \
                 Authorize and enter it. An operator makes a token with `reservation-ctl token \
                 create --account NAME`. A retry needs a token of the same account, or it books \
                 again.",
        },
        Code::Forbidden => ProblemPageText {
            happened: "The server runs without tokens, so it accepts only requests from its own \
                 machine, and this request may come from elsewhere. Or the address is for \
                 operators, and the token is not an operator's. This attempt did nothing.",
            to_do: "Call the server directly as `localhost` or `127.0.0.1`. To call it from \
                 elsewhere, create a token with `reservation-ctl token create --account local` (in \
                 the repository: `cargo run --bin api token create --account local`), start the \
                 server again, and send the token. The account `local` has the keys made so far. \
                 An operator's token needs `--role operator`.",
        },
        Code::NotFound => ProblemPageText {
            happened: "This address does not exist, or it belongs to another account. A \
                 reservation also disappears if nothing was booked and its key became free again.",
            to_do: "Check the address. If you were retrying a request, send that request again \
                 with its key, but only within the retention of keys. An expired key can book \
                 twice, so later search by `client_reference` or ask the operator.",
        },
        Code::AnswerErased => ProblemPageText {
            happened: "The request got a final response earlier. That response held personal data, \
                 which the operator has erased since, so this one does not say whether the request \
                 took effect.",
            to_do: "Read the key at `GET /idempotency-keys/{key}`, and then its reservation, or \
                 ask the operator. For a `PATCH`, add `?operation=changeReservation`. A new key \
                 can book twice.",
        },
        Code::MethodNotAllowed => ProblemPageText {
            happened: "The address exists, but it does not support this method.",
            to_do: "Use one of the methods in the `Allow` header.",
        },
        Code::RequestTimeout => ProblemPageText {
            happened: "The request did not arrive completely in time. This attempt did nothing.",
            to_do: "Send it again.",
        },
        Code::TooManyRequests => ProblemPageText {
            happened: "The account creates new keys faster than it may, or the service is handling \
                 as many requests as it can. This attempt did nothing, and the key is unchanged. \
                 Replays of stored responses do not count.",
            to_do: "Wait for the seconds in `Retry-After`, then send the request again with the same key.",
        },
        Code::KeyInProgress => ProblemPageText {
            happened: "The first request with this key is still in progress, or waits for its \
                 turn. Once it has begun, it continues even if its caller has disconnected.",
            to_do: "Wait for the seconds in `Retry-After`, then send the request again to get the \
                 response. With `Prefer: wait=10` the service waits up to 10 seconds for it.",
        },
        Code::ReservationBusy => ProblemPageText {
            happened: "The reservation is still being created, or another change to it is not \
                 finished. Your request was not started.",
            to_do: "Wait for the seconds in `Retry-After`, read the reservation again, then send \
                 your request again.",
        },
        Code::OutcomeUnknown => ProblemPageText {
            happened: "The request was sent to the booking system, but it is not known yet whether \
                 it took effect.",
            to_do: "Keep this key. A new key could book twice. If the response has `Retry-After`, \
                 the service will check again, so send the same request again later. If it has \
                 none, an operator must settle the key.",
        },
        Code::VersionStale => ProblemPageText {
            happened: "The reservation has changed since you read it: `If-Match` does not name its \
                 current `ETag`. This attempt changed nothing.",
            to_do: "Read the reservation again and decide whether you still want the change. Then \
                 send it with the new `ETag`. If your tag begins with `W/`, a proxy has weakened \
                 it: send it without `W/`. Likewise, remove a suffix such as `-gzip`.",
        },
        Code::IfMatchMissing => ProblemPageText {
            happened: "The request has no `If-Match` header. A change must name the version that \
                 it changes, so that it cannot overwrite a change by somebody else. This attempt \
                 changed nothing.",
            to_do: "Read the reservation and send its `ETag` in `If-Match`.",
        },
        Code::BodyTooLarge => ProblemPageText {
            happened: "The body is larger than this service accepts. This attempt did nothing.",
            to_do: "Send a smaller body. A note has at most 1000 characters.",
        },
        Code::MediaTypeUnsupported => ProblemPageText {
            happened: "The body is not declared as JSON in UTF-8, or it is compressed. This \
                 attempt did nothing.",
            to_do: "Send `Content-Type: application/json` and no `Content-Encoding`.",
        },
        Code::KeyReused => ProblemPageText {
            happened: "This key was used before, with different content or for another \
                 reservation. `mismatch` lists the members that differ; it is empty if only the \
                 reservation differs. This attempt did nothing.",
            to_do: "Read the key at `GET /idempotency-keys/{key}`, and then its reservation. For \
                 the key of a `PATCH`, add `?operation=changeReservation`. If that is this same \
                 order, change it once confirmed; for another item or name, cancel it by its id, \
                 and after the 204 book under a new key. Before that, a new key can book twice, \
                 unless the reservation is rejected. While it is not settled, send exactly the \
                 first request again. If it is another order, leave it alone: each order needs its \
                 own key.",
        },
        Code::ReferenceReused => ProblemPageText {
            happened: "This `client_reference` already has a reservation, or a request under way, \
                 with different content. `mismatch` lists the members that differ, and \
                 `reservation` shows the reservation if it is booked or cancelled. This attempt \
                 did nothing.",
            to_do: "Check whose order has this number. If that is this same order, change it once \
                 confirmed; for another item or name, cancel it by its id, and after the 204 use \
                 a new number. Before that, a new number can book twice. While your first request \
                 is under way, send exactly that request again. If it is another order, leave it \
                 alone: each order needs its own number. A cancelled reservation cannot be \
                 changed, and its number never books again.",
        },
        Code::BookingRejected => ProblemPageText {
            happened: "The booking system refused the request, for example because the item is \
                 sold out, or the reservation can no longer be changed. `reason` and `reason_text` \
                 say why, if the booking system does. If it refuses a `POST` or `PATCH`, the \
                 refusal is stored with the key. A change also gets this error while the operator \
                 has not turned changes on.",
            to_do: "Do not retry. After a refused change or cancellation, read the reservation: \
                 its booking may still be active, so a new `POST` would book twice. Another \
                 request needs another key.",
        },
        Code::Internal => ProblemPageText {
            happened: "The service failed. The key records whether anything was booked.",
            to_do: "Send the request again with the same key. If this happens repeatedly, tell the \
                 operator.",
        },
        Code::BookingSystemMisconfigured => ProblemPageText {
            happened: "The booking system does not accept calls from this service (401, 403, 404 \
                 or 405), or does not show the booking that it should have. This attempt booked \
                 nothing, and you can retry with the same key. After a cancellation, the booking \
                 may still be active.",
            to_do: "The operator must correct the settings, or look for the booking. After that, \
                 send the request again with the same key.",
        },
        Code::BookingSystemUnavailable => ProblemPageText {
            happened: "The service could not reach the booking system, or got no clear answer to a \
                 question. This attempt booked nothing, and you can retry with the same key.",
            to_do: "Wait for the seconds in `Retry-After`, then send the request again with the same key.",
        },
        Code::BookingSystemBusy => ProblemPageText {
            happened: "The booking system accepts no more requests at the moment. This attempt \
                 booked nothing, and you can retry with the same key.",
            to_do: "Wait for the seconds in `Retry-After`, then send the request again with the same key.",
        },
        Code::OutcomePending => ProblemPageText {
            happened: "The request was sent to the booking system, but its outcome was not known \
                 in time. It may have taken effect. The service continues to check.",
            to_do: "Wait for the seconds in `Retry-After`, then send the request again with the \
                 same key. You get the response as soon as the outcome is known. Do not create a \
                 new key.",
        },
        Code::StorageUnavailable => ProblemPageText {
            happened: "The service cannot reach its database. Until it can, it sends nothing to \
                 the booking system.",
            to_do: "Wait for the seconds in `Retry-After`, then send the request again with the same key.",
        },
    }
}
