//! UUIDs that 0.17.0 has stored, for which each letter case was another key.
//!
//! Its programs wrote the files `released/0.17.0-uuids.*`, which were saved as described in
//! `released_databases.rs`. The first digit of a UUID says what was sent, always for `ROOM-1`:
//!
//! 1. A key in capitals. The same key then changed the reservation, with three nulls.
//! 2. A key in both spellings.
//! 3. A key in capitals that was released, and then booked in small letters.
//! 4. An order in capitals.
//! 5. An order in both spellings.
//! 6. An order that was cancelled in capitals, and never sent.

use super::released_databases::load;
use crate::support::client::Request;
use crate::support::prelude::*;

tests!(both [
    they_replay_and_book_nothing,
]);

fn spellings(digit: u8) -> [String; 2] {
    let small = format!("{digit}e03978e-40d5-43e8-bc93-6894a57f9324");
    [small.to_uppercase(), small]
}

async fn they_replay_and_book_nothing(case: &Case) {
    load(case, "0.17.0-uuids").await;
    let upstream = case.upstream_with(false, false).await;
    let service = case.api(&upstream).set("SCHEDULER", "off").start().await;
    let as_acme = |request: Request| request.token("sample-token-of-acme-0123456789abcdef");
    let body = json!({"item_code": "ROOM-1", "quantity": 1, "reserved_by": "花子", "note": "late"});
    let replay = async |key: &str| {
        let reply = as_acme(service.post(key, &body)).await;
        assert_eq!((reply.status, reply.is_replay()), (201, true), "{key}: {reply:?}");
        reply.id()
    };
    let ensure = |number: &str| {
        let order = changed(&body, json!({"client_reference": number}));
        as_acme(service.request("POST", "/reservations/ensure").json(&order))
    };

    for (digit, is_one_booking) in [(1, true), (2, false), (3, true)] {
        let [capitals, small] = spellings(digit);
        assert_eq!(replay(&capitals).await == replay(&small).await, is_one_booking, "{digit}");
    }
    let nulls = json!({"quantity": 2, "starts_at": null, "ends_at": null, "note": null});
    for key in spellings(1) {
        let changed = as_acme(service.patch(&replay(&key).await, &key, "*", &nulls)).await;
        assert_eq!((changed.status, changed.is_replay()), (200, true), "{changed:?}");
    }
    for number in spellings(4) {
        assert_eq!(ensure(&number).await.json()["client_reference"], spellings(4)[0]);
    }
    for number in spellings(5) {
        assert_eq!(ensure(&number).await.json()["client_reference"], number);
    }
    for number in spellings(6) {
        ensure(&number).await.expect_problem(422, "booking-rejected");
    }
    assert_eq!(upstream.request_count(), 0);

    upstream.on_change([vec![Status(204)]]);
    let order = json!({"client_reference": spellings(5)[1]});
    as_acme(service.request("POST", "/reservations/cancel").json(&order)).await.expect_no_content();
    assert_eq!(upstream.requests("DELETE").len(), 2);
    for number in spellings(5) {
        assert_eq!(ensure(&number).await.json()["status"], "cancelled");
    }
}
