#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]
use super::*;

#[test]
fn the_status_of_a_booking_decides_what_a_worker_does_next() {
    let of = |status: &str, confirmed_at: Option<&str>| {
        let booking =
            json!({"id": "OC-1", "uuid": "u", "status": status, "utcConfirmedAt": confirmed_at});
        to_lookup(&serde_json::from_value(booking).unwrap())
    };
    assert_eq!(of("ON_HOLD", None), Lookup::Held);
    for status in ["CONFIRMED", "REDEEMED", "NO_SHOW", "UPGRADED", "REBOOKED"] {
        assert!(matches!(
            of(status, None),
            Lookup::Found(Booking { booking_id, .. }) if booking_id == "OC-1"
        ));
    }
    assert!(matches!(of("PENDING", None), Lookup::Pending(_)));
    assert_eq!(of("EXPIRED", None), Lookup::Spent);
    assert_eq!(
        [of("CANCELLED", None), of("QUOTE", None)],
        [Lookup::HoldCancelled, Lookup::HoldCancelled]
    );
    assert_eq!(
        of("CANCELLED", Some("2031-07-01T09:00:00Z")),
        Lookup::Refused(Refusal::with_status(200))
    );
    assert_eq!(of("REJECTED", None), Lookup::Refused(Refusal::with_status(200)));
    assert!(matches!(of("NEW_IN_OCTO", None), Lookup::Unknown(Fault::Unreadable(_))));
}

#[test]
fn the_code_of_an_error_decides_before_its_status() {
    let reply = |status, body: &str| HttpReply {
        status,
        headers: HeaderMap::new(),
        retry_after_s: 7,
        json: body.starts_with('{'),
        body: body.into(),
    };
    let misconfigured = |status| WriteReply::NoEffect(Fault::NotAccepted { status });
    let unknown = |status| WriteReply::Unknown(Fault::Status { status, retry_after: None });
    let unauthorized = r#"{"error":"UNAUTHORIZED"}"#;
    let sold_out = r#"{"error":"UNPROCESSABLE_ENTITY","errorMessage":"Sold out"}"#;
    for (status, body, expected) in [
        (429, "{}", WriteReply::NoEffect(Fault::Busy { retry_after_s: 7 })),
        (401, "{}", misconfigured(401)),
        (400, unauthorized, misconfigured(401)),
        (403, "no JSON", misconfigured(403)),
        (400, r#"{"error":"FORBIDDEN"}"#, misconfigured(403)),
        (400, r#"{"error":"INVALID_BOOKING_UUID"}"#, WriteReply::Spent),
        (
            400,
            r#"{"error":"TOO_MANY_REQUESTS"}"#,
            WriteReply::NoEffect(Fault::Busy { retry_after_s: 7 }),
        ),
        (
            400,
            r#"{"error":"INVALID_OPTION_ID"}"#,
            WriteReply::Refused(Refusal {
                words: Some("error: INVALID_OPTION_ID".into()),
                ..Refusal::said(400, Some("INVALID_OPTION_ID"), None)
            }),
        ),
        (
            400,
            sold_out,
            WriteReply::Refused(Refusal::said(400, Some("UNPROCESSABLE_ENTITY"), Some("Sold out"))),
        ),
        (400, r#"{"error":"INTERNAL_SERVER_ERROR"}"#, unknown(500)),
        (400, r#"{"error":"SERVICE_UNAVAILABLE"}"#, unknown(503)),
        (400, r#"{"error":"Bad Request"}"#, unknown(400)),
        (400, r#"{"error":""}"#, unknown(400)),
        (500, r#"{"error":"INVALID_OPTION_ID"}"#, unknown(500)),
        (200, unauthorized, WriteReply::Unknown(Fault::Unreadable(None))),
    ] {
        assert_eq!(classify_error::<()>(&reply(status, body)), expected, "{status} {body}");
    }
    assert_eq!(read_fault(&reply(400, unauthorized)), Fault::NotAccepted { status: 401 });
    let busy = read_fault(&reply(400, r#"{"error":"TOO_MANY_REQUESTS"}"#));
    assert_eq!(busy, Fault::Busy { retry_after_s: 7 });
    let failed = read_fault(&reply(400, r#"{"error":"INTERNAL_SERVER_ERROR"}"#));
    assert_eq!(failed, Fault::Status { status: 500, retry_after: None });
    let is_read = |status, body| parse_success_body::<Value>(&reply(status, body)).is_some();
    assert_eq!(
        [is_read(200, "{}"), is_read(300, "{}"), is_read(500, "{}"), is_read(200, "no JSON")],
        [true, false, false, false]
    );
}

/// The service may have started while the supplier was away, so nothing has checked the items yet.
#[test]
fn an_incomplete_list_of_products_is_soon_read_again() {
    let items = Items::parse(
        "items.A = { product = \"a\", option = \"o\", unit = \"u\" }\nitems.B = { product = \"b\", \
         option = \"o\", unit = \"u\" }",
    );
    let items = items.unwrap();
    let list = |ids: &[&str]| {
        let product =
            |id: &&str| json!({"id": id, "options": [{"id": "o", "units": [{"id": "u"}]}]});
        let (catalogue, errors) =
            catalogue::Catalogue::new(&items, &ids.iter().map(product).collect::<Vec<_>>());
        Ok((std::sync::Arc::new(catalogue), errors))
    };
    let mut known = ProductCache::default();
    for (listed, finds_b, minutes) in
        [(&[][..], false, 1), (&["a"], false, 1), (&["a", "b"], true, 60), (&["a"], true, 1)]
    {
        known.update_cache(list(listed)).unwrap();
        assert_eq!(known.catalogue.as_ref().unwrap().find("B").is_some(), finds_b, "{listed:?}");
        let asks_in_s = known.ask_at.unwrap().left().as_secs_f64();
        assert!(
            asks_in_s <= 60.0 * f64::from(minutes) && (minutes == 1 || asks_in_s > 60.0),
            "{listed:?}: {asks_in_s}"
        );
    }
}
