//! What another crate sees of our adapters, through the released trait.

use jobs::booking::{BookingSystem as _, LookupResult, Unknown};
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
        let serve = async { server.next_request().await.write_all(response.as_bytes()).await };
        let (found, served) = tokio::join!(system.look_up(ID), serve);
        served.unwrap();
        assert_eq!(found, expected, "{header}{body}");
    }
}
