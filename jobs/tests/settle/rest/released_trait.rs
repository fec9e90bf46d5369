//! What another crate sees of our adapters, through the released trait.

use jobs::booking::{BookingSystem as _, LookupResult, NewBooking, SendResult, Unknown};
use tokio::io::AsyncWriteExt as _;

use super::{ID, MappedSystem, list, row};

#[tokio::test]
async fn a_result_that_the_trait_cannot_express_is_unknown() {
    let MappedSystem { system, mut server } = MappedSystem::with(&[]).await;
    let unknown = LookupResult::Unknown;
    for (header, body, expected) in [
        ("", list(&[]), LookupResult::NotFound),
        // The caller gets no stamp, so it could not tell that this absence is old.
        ("Age: 1\r\n", list(&[]), unknown(Unknown::Unreadable)),
        ("", list(&[row(1, "pending")]), unknown(Unknown::Undecided)),
        ("", r#"{"rows": [], "next": "page 2"}"#.into(), unknown(Unknown::Undecided)),
    ] {
        let response = format!("HTTP/1.1 200 OK\r\nConnection: close\r\n{header}\r\n{body}");
        let serve =
            async { server.next_request().await.stream.write_all(response.as_bytes()).await };
        let (found, served) = tokio::join!(system.look_up(ID), serve);
        served.unwrap();
        assert_eq!(found, expected, "{header}{body}");
    }
}

#[tokio::test]
async fn an_id_alone_is_a_booking_unless_the_file_names_pending() {
    let only_id = ("is = \"booked\"", "is = 'booked', id = '= body.id'");
    for (state, is_done) in [("row.state", true), ("'booked' if row.ok else 'pending'", false)] {
        let mut mapped = MappedSystem::with(&[only_id, ("row.state", state)]).await;
        let details = &super::details(&serde_json::json!({}));
        let new = NewBooking {
            reference: ID,
            reservation_id: ID,
            details,
            used_before: false,
            lease_lasts: &|| true,
        };
        let responses = [(201, r#"{"id":7}"#), (200, &list(&[]))];
        let (result, ()) =
            tokio::join!(mapped.system.create(&new), mapped.server.respond(&responses));
        assert_eq!(matches!(result, SendResult::Done { .. }), is_done, "{state}");
    }
}
