//! Which header values are valid keys, and which of them are the same key.

use crate::support::prelude::*;

tests!(sqlite [
    a_key_is_the_same_in_every_spelling,
    a_key_of_a_change_is_the_same_in_every_spelling,
    a_malformed_key_claims_nothing,
    similar_keys_are_different,
    strict_syntax_accepts_only_the_quoted_form,
]);

async fn a_key_is_the_same_in_every_spelling(case: &Case) {
    let (upstream, service) = case.start_service().await;
    let (key, body) = (case.key(), case.body());
    let first = service.post(&key, &body).await;
    first.expect_created();
    let quoted = format!("\"{key}\"");
    for (name, value) in [
        ("Idempotency-Key", key.clone()),
        ("idempotency-key", quoted.clone()),
        ("IDEMPOTENCY-KEY", key.clone()),
        ("iDeMpOtEnCy-kEy", format!(" \t{quoted}  ")),
        ("Idempotency-Key", format!("{quoted};a=1")),
        ("Idempotency-Key", format!("{quoted}; a=\"x;y\"; b")),
    ] {
        let reply = service.request("POST", "/reservations").header(name, &value).json(&body).await;
        assert!(reply.is_replay(), "{name}: {value}: {reply:?}");
        reply.expect_replay_of(&first);
    }
    assert_eq!(upstream.posts(&body).len(), 1);
}

/// The quotes are not part of the key, on any route.
async fn a_key_of_a_change_is_the_same_in_every_spelling(case: &Case) {
    let (upstream, service) = case.start_service().await;
    let first = service.post(&case.key(), &case.body()).await;
    let (key, change) = (case.key(), json!({"quantity": 2}));
    let done = service.patch(&first.id(), &key, &first.etag(), &change).await;
    assert_eq!(done.status, 200, "{done:?}");
    let target = format!("/reservations/{}", first.id());
    for (name, value) in [
        ("idempotency-key", key.clone()),
        ("IDEMPOTENCY-KEY", format!("\t\"{key}\" ")),
        ("Idempotency-Key", format!("\"{key}\";p=1")),
    ] {
        let request = service
            .request("PATCH", &target)
            .header(name, &value)
            .header("If-Match", first.etag())
            .json(&change);
        request.await.expect_replay_of(&done);
    }
    let unterminated = service
        .request("PATCH", &target)
        .raw_key(format!("\"{key}"))
        .header("If-Match", first.etag())
        .json(&change);
    unterminated.await.expect_problem(400, "key-malformed");
    // The record is found by the decoded form of the key.
    let record = service.get(&format!("/idempotency-keys/{key}?operation=changeReservation")).await;
    assert_eq!((record.status, &record.json()["state"]), (200, &json!("completed")));
    assert_eq!(upstream.requests("PATCH").len(), 1);
}

async fn similar_keys_are_different(case: &Case) {
    let (upstream, service) = case.start_service().await;
    let long = format!("\"{}\"", "k".repeat(255));
    let escaped = format!("\"{}\"", "\\\\".repeat(255));
    let values = [
        r#""a\"b""#,
        r#""a\\b""#,
        r#""a\\\"b""#,
        r#""a b""#,
        r#""A b""#,
        r#""a  b""#,
        r#""a,b""#,
        r#""a;b""#,
        r#""0""#,
        r#""00""#,
        r#""?0""#,
        &long,
        &escaped,
    ];
    let mut ids = Vec::new();
    for value in values {
        let body = case.body();
        let first = service.request("POST", "/reservations").raw_key(value).json(&body).await;
        ids.push(first.expect_created()["id"].to_string());
        service
            .request("POST", "/reservations")
            .raw_key(value)
            .json(&body)
            .await
            .expect_replay_of(&first);
    }
    ids.sort();
    ids.dedup();
    assert_eq!((ids.len(), upstream.bookings().len()), (values.len(), values.len()));
}

async fn a_malformed_key_claims_nothing(case: &Case) {
    let (upstream, service) = case.start_service().await;
    let body = case.body();
    let too_long = "k".repeat(256);
    let too_long_quoted = format!("\"{too_long}\"");
    let values: &[&[u8]] = &[
        b"",
        b"  ",
        b"\"\"",
        b"\"  \"",
        b"\"open",
        b"open\"",
        b"\"a\" \"b\"",
        b"\"a\", \"b\"",
        b"a, b",
        b"\"a\\n\"",
        b"\"a\\",
        b"\"a\tb\"",
        b"\"a\"b",
        b"\"a\";",
        b"\"a\"; =1",
        b"a\tb",
        b"(\"a\")",
        b"\"\xe4\xba\x88\"",
        b"\xe4\xba\x88",
        b"\"\xff\"",
        too_long.as_bytes(),
        too_long_quoted.as_bytes(),
    ];
    for value in values {
        let reply = service.request("POST", "/reservations").raw_key(value).json(&body).await;
        assert_eq!(
            (reply.status, reply.code().as_deref()),
            (400, Some("key-malformed")),
            "{}: {reply:?}",
            value.escape_ascii()
        );
    }
    // Two header lines are never a valid key, even if they are equal or would form one string when
    // joined.
    let key = case.key();
    let quoted = format!("\"{key}\"");
    for (one, two) in [
        (quoted.as_str(), quoted.as_str()),
        (&quoted, "\"other\""),
        ("\"half", "other half\""),
        (&quoted, ""),
    ] {
        let reply = service
            .request("POST", "/reservations")
            .raw_key(one)
            .header("idempotency-key", two)
            .json(&body)
            .await;
        reply.expect_problem(400, "key-malformed");
    }
    assert_eq!(upstream.request_count(), 0);
    service.post(&key, &body).await.expect_created();
}

async fn strict_syntax_accepts_only_the_quoted_form(case: &Case) {
    let upstream = case.upstream().await;
    let service = case.api(&upstream).set("KEY_SYNTAX", "strict").start().await;
    let (key, body) = (case.key(), case.body());
    for value in [key.as_str(), "token", "17", "1.5", "?1", ":YQ==:", "@1659578233"] {
        let reply = service.request("POST", "/reservations").raw_key(value).json(&body).await;
        assert_eq!(
            (reply.status, reply.code().as_deref()),
            (400, Some("key-malformed")),
            "{value}: {reply:?}"
        );
    }
    let first = service.post(&key, &body).await;
    first.expect_created();
    let with_parameter = format!("\"{key}\";v=2");
    service
        .request("POST", "/reservations")
        .raw_key(with_parameter)
        .json(&body)
        .await
        .expect_replay_of(&first);
}
