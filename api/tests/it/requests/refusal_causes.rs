//! A refusal of an ordinary mistake names that mistake.

use crate::support::prelude::*;

tests!(sqlite [
    a_bare_key_that_may_be_a_template_books_nothing,
    a_wrong_path_or_query_is_explained,
    an_operators_wrong_field_is_named,
    a_space_in_an_address_is_named,
]);

async fn a_bare_key_that_may_be_a_template_books_nothing(case: &Case) {
    let (upstream, service) = case.start_service().await;
    let characters = "\",;\\$%<>[]{}()?".chars().map(|it| (format!("a{it}b"), format!("`{it}`")));
    let templates = [
        ("{{$guid}}", "`{`"),
        ("{order_id}", "`{`"),
        ("{8e03978e-40d5-43e8-bc93-6894a57f9324}-{n}", "`{`"),
        ("`uuidgen`", "a backtick"),
        ("!KEY!", "more than one `!`"),
        ("'key'", "a leading `'`"),
        ("(??)-1", "Java sends every non-ASCII letter as `?`"),
        ("k1, k1", "joins two keys"),
    ];
    for (key, cause) in characters.chain(templates.map(|(key, cause)| (key.into(), cause.into()))) {
        let reply = service.request("POST", "/reservations").raw_key(&key).json(&case.body()).await;
        let problem = reply.expect_problem(400, "key-malformed").json();
        let (first, _) = problem["detail"].as_str().unwrap().split_once("double quotes").unwrap();
        assert!(first.contains(&cause) && first.contains("left unexpanded?"), "{key}: {first}");
    }
    assert!(upstream.bookings().is_empty());
}

async fn a_wrong_path_or_query_is_explained(case: &Case) {
    let (upstream, service) = case.start_service().await;
    let id = service.post("a/b", &case.body()).await.id();
    for (method, target, status, cause) in [
        ("POST", "/reservations/", 404, "has a trailing slash"),
        ("POST", "/reservations/ensure/", 404, "has a trailing slash"),
        ("GET", "/operator/summary/", 404, "has a trailing slash"),
        ("DELETE", &format!("/reservations/{id}/"), 404, "has a trailing slash"),
        ("DELETE", &format!("/reservations/{}", id.replace('-', "")), 404, "with its hyphens"),
        ("DELETE", "/reservations/undefined", 404, "may still exist"),
        ("GET", "/nowhere/", 404, "This address does not exist."),
        ("GET", "/idempotency-keys/a/b", 404, "`%2F`"),
        ("GET", "/idempotency-keys/a/b", 404, "a proxy may have decoded"),
        ("GET", "/idempotency-keys//w==", 404, "`%2F`"),
        ("GET", "/operator/keys/a/b", 404, "`%2F`"),
        ("GET", "/idempotency-keys/a%2Fb", 200, &id),
        ("GET", "/idempotency-keys/a", 404, "No such key"),
        ("GET", "/idempotency-keys/order+12", 404, "write `%20`"),
        ("GET", "/reservations?cursor=", 400, "omit it for the first page"),
        ("GET", "/reservations?client_reference=M%FCller", 400, "UTF-8"),
        ("GET", "/reservations?client_reference=M%C3%BCller", 200, "[]"),
        ("GET", "/operator/keys?newest_first=True", 400, "in lower case"),
        ("GET", "/operator/keys?older_than_s=60.0", 400, "must be an integer"),
    ] {
        let reply = service.request(method, target).unchecked().await;
        assert!(reply.status == status && reply.text().contains(cause), "{target}: {reply:?}");
    }
    let reply = service.delete(&id).header("If-Match", "\"*\"").await;
    assert!(reply.expect_problem(412, "version-stale").text().contains("`*` without quotes"));
    assert!(upstream.requests("DELETE").is_empty());
}

async fn an_operators_wrong_field_is_named(case: &Case) {
    let (_upstream, service) = case.start_service().await;
    let keys = json!([{"reference": "r", "attempt": 1}, {"reference": "r", "attempt": "secret"}]);
    for (route, body, pointer, detail) in [
        (
            "search",
            json!({"text": "a", "exactOnly": true}),
            "/exactOnly",
            "is not in the API description",
        ),
        ("search", json!({"exact_only": null}), "/text", "is required"),
        (
            "search",
            json!({"text": "a", "exact_only": "secret"}),
            "/exact_only",
            "must be true or false",
        ),
        ("search", json!([]), "", "must be an object"),
        ("settle", json!({"reason": "r", "keys": keys}), "/keys/1/attempt", "must be an integer"),
        ("keys/r/resolve", json!({"reason": "r", "not_booked": true}), "/attempt", "is required"),
    ] {
        let reply =
            service.request("POST", &format!("/operator/{route}")).json(&body).unchecked().await;
        let problem = reply.expect_problem(400, "request-invalid").json();
        assert_eq!(problem["errors"], json!([{"pointer": pointer, "detail": detail}]), "{body}");
    }
}

async fn a_space_in_an_address_is_named(case: &Case) {
    let (_upstream, service) = case.start_service().await;
    for (email, status, has_space) in [
        ("ada@example.com ", 400, true),
        ("\u{3000}ada@example.com", 400, true),
        ("ada@example.com\n", 400, true),
        ("ada @example.com", 400, true),
        ("ada.example.com", 400, false),
        ("ada@example.com", 201, false),
    ] {
        let body = changed(&case.body(), json!({"contact": {"email": email}}));
        let reply = service.post(&case.key(), &body).await;
        assert_eq!(
            (reply.status, reply.text().contains("space")),
            (status, has_space),
            "{reply:?}"
        );
    }
}
