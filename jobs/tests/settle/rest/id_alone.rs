//! The lookup that completes a response with only an id.

use super::*;
use crate::booking::respond_with_headers;

const ID_ALONE: (&str, &str) = ("is = \"booked\"", "is = 'booked', id = '= body.id'");
const CONDITION: (&str, &str) = ("status = 201,", "status = 201, when = '= body.id > 0',");
const NAMES_PENDING: (&str, &str) = ("row.state", "'pending' if row.state == 'x' else row.state");

/// Books, gets the id 7, and names the result.
async fn result(edits: &[(&str, &str)], lookup: (u16, &str)) -> &'static str {
    result_with_headers(edits, "", lookup).await
}

async fn result_with_headers(
    edits: &[(&str, &str)],
    headers: &str,
    lookup: (u16, &str),
) -> &'static str {
    let mut mapped = MappedSystem::with(&[&[ID_ALONE], edits].concat()).await;
    let responses = async {
        mapped.server.respond(&[(201, r#"{"id":7}"#)]).await;
        respond_with_headers(mapped.server.next_request().await, lookup.0, headers, lookup.1).await;
    };
    let (reply, ()) = tokio::join!(create(&mapped.system, details(&json!({}))), responses);
    assert_eq!(mapped.targets(), ["POST /v1/rooms/7/", "GET /v1/search"]);
    let (name, booking) = match reply {
        WriteReply::Done { status: 201, result: Created::Booked(booking) } => ("booked", booking),
        WriteReply::Pending { status: 201, booking, is_shown: true } => ("pending", booking),
        WriteReply::Pending { status: 201, booking, is_shown: false } => ("look again", booking),
        other => panic!("{other:?} after {lookup:?}"),
    };
    assert_eq!(booking.booking_id, "7");
    name
}

/// The edits of a file, and its result if the lookup tells nothing.
const FILES: [(&[(&str, &str)], &str); 3] = [
    (&[], "look again"),
    (&[NAMES_PENDING, CONDITION], "booked"),
    (&[NAMES_PENDING], "look again"),
];

#[tokio::test]
async fn the_row_with_that_id_is_the_response_and_never_a_refusal() {
    for (edits, _) in FILES {
        for (state, expected) in [
            ("booked", "booked"),
            ("pending", "pending"),
            ("refused", "look again"),
            ("cancelled", "look again"),
            ("expired", "look again"),
        ] {
            assert_eq!(result(edits, (200, &list(&[row(7, state)]))).await, expected, "{edits:?}");
        }
    }
}

#[tokio::test]
async fn a_cached_row_confirms_nothing() {
    for (edits, age_s, state, expected) in [
        (&[NAMES_PENDING][..], 90, "booked", "look again"),
        (&[NAMES_PENDING], 1, "booked", "booked"),
        (&[], 90, "pending", "pending"),
    ] {
        let (age, rows) = (format!("Age: {age_s}\r\n"), list(&[row(7, state)]));
        assert_eq!(result_with_headers(edits, &age, (200, &rows)).await, expected, "{age}");
    }
}

#[tokio::test]
async fn no_other_row_and_no_error_of_the_lookup_changes_the_result() {
    let others = ["booked", "pending", "refused"].map(|state| list(&[row(8, state)]));
    let nothing = list(&[]);
    let lookups = others.iter().chain([&nothing]).map(|body| (200, &**body));
    let lookups = lookups.chain([(429, ""), (401, ""), (500, ""), (200, "<html>")]);
    for lookup in lookups {
        for (edits, expected) in FILES {
            assert_eq!(result(edits, lookup).await, expected, "{edits:?} {lookup:?}");
        }
    }
}
