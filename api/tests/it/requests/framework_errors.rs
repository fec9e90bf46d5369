//! Errors that occur before a handler runs have the same form as all others.

use crate::common::wire::{HttpConnection, UnframedBody};
use crate::support::ledger::problem_fault;
use crate::support::prelude::*;

tests!(sqlite [
    titles_use_the_language_of_the_caller,
    invalid_http_ends_the_connection,
    every_problem_code_has_a_page,
    no_page_of_a_real_system_has_a_command_that_books,
    every_error_is_a_problem_document,
    a_refusal_is_readable_while_the_body_is_still_being_sent,
    a_body_that_is_too_large_or_too_slow_is_refused,
    an_endless_body_is_refused_at_the_first_byte_over_the_limit,
    a_doubled_slash_is_named,
    a_wrong_method_gets_the_allowed_ones,
    a_patch_of_another_type_gets_the_accepted_one,
]);

async fn a_doubled_slash_is_named(case: &Case) {
    let upstream = case.upstream().await;
    let service = case.api(&upstream).set("PUBLIC_URL", "https://shop.example/api").start().await;
    for (path, is_named) in
        [("//reservations", true), ("/api//reservations", true), ("/nowhere?to=http://a", false)]
    {
        let reply =
            service.request("POST", path).body(case.body().to_string()).unchecked().await.json();
        assert_eq!(reply["code"], "not-found", "{path}");
        assert_eq!(reply["detail"].as_str().unwrap().contains("doubled slash"), is_named, "{path}");
    }
}

async fn every_error_is_a_problem_document(case: &Case) {
    let (upstream, service) = case.start_service().await;
    let good = case.body().to_string();
    let id = uuid::Uuid::now_v7();
    let post = || service.request("POST", "/reservations").key(&case.key());
    let replies = [
        (404, "not-found", service.get("/nowhere").await),
        (404, "not-found", service.get("/reservations/").await),
        (404, "not-found", service.get(&format!("/reservations/{id}")).await),
        (
            405,
            "method-not-allowed",
            service.request("PUT", "/reservations").key(&case.key()).body(&good).await,
        ),
        (
            405,
            "method-not-allowed",
            service
                .request("POST", &format!("/reservations/{id}"))
                .key(&case.key())
                .body(&good)
                .await,
        ),
        (405, "method-not-allowed", service.request("DELETE", "/reservations").await),
        (400, "request-invalid", post().body("{\"item_code\": ").await),
        (400, "request-invalid", post().body("").await),
        (400, "request-invalid", post().body("null").await),
        (400, "request-invalid", post().body(b"{\"item_code\": \"\xff\"}").await),
        (
            415,
            "media-type-unsupported",
            post().header("Content-Type", "text/plain").bytes(&good).await,
        ),
        (
            415,
            "media-type-unsupported",
            post().header("Content-Type", "application/json; charset=latin1").bytes(&good).await,
        ),
        (
            415,
            "media-type-unsupported",
            post().header("Content-Type", "application/x-www-form-urlencoded").bytes("a=b").await,
        ),
        (415, "media-type-unsupported", post().bytes(&good).await),
        (
            413,
            "body-too-large",
            post().body(format!("{{\"note\": \"{}\"}}", "x".repeat(70_000))).await,
        ),
        (400, "key-missing", service.request("POST", "/reservations").body(&good).await),
    ];
    for (status, code, reply) in &replies {
        reply.expect_problem(*status, code);
    }
    let allow = replies[3].2.header("allow").expect("405 lists the allowed methods");
    assert!(allow.contains("GET") && allow.contains("POST"), "{allow}");
    assert_eq!(upstream.request_count(), 0);
    let utf8 = service
        .request("POST", "/reservations")
        .key(&case.key())
        .header("Content-Type", "Application/JSON; Charset=UTF-8")
        .bytes(&good)
        .await;
    utf8.expect_created();
}

async fn a_wrong_method_gets_the_allowed_ones(case: &Case) {
    let (_upstream, service) = case.start_service().await;
    let id = format!("/reservations/{}", uuid::Uuid::now_v7());
    for (target, allow) in [
        ("/reservations", "GET, HEAD, OPTIONS, POST"),
        (id.as_str(), "DELETE, GET, HEAD, OPTIONS, PATCH"),
        ("/idempotency-keys/a", "GET, HEAD, OPTIONS"),
        ("/idempotency-policy", "GET, HEAD, OPTIONS"),
        ("/", "GET, HEAD, OPTIONS"),
        ("/docs", "GET, HEAD, OPTIONS"),
        ("/docs/", "GET, HEAD, OPTIONS"),
        ("/docs/swagger-ui.css", "GET, HEAD, OPTIONS"),
        ("/docs/swagger-ui-bundle.js", "GET, HEAD, OPTIONS"),
        ("/openapi.yaml", "GET, HEAD, OPTIONS"),
        ("/openapi.json", "GET, HEAD, OPTIONS"),
        ("/problems/key-reused", "GET, HEAD, OPTIONS"),
        ("/health/live", "GET, HEAD, OPTIONS"),
        ("/health/ready", "GET, HEAD, OPTIONS"),
        ("/metrics", "GET, HEAD, OPTIONS"),
    ] {
        for method in ["PUT", "TRACE", "QUERY"] {
            let reply = service.request(method, target).await;
            reply.expect_problem(405, "method-not-allowed");
            assert_eq!(reply.header("allow"), Some(allow), "{method} {target}");
        }
        let options = service.request("OPTIONS", target).unchecked().await;
        assert_eq!((options.status, options.header("allow")), (204, Some(allow)), "{target}");
        let (head, get) =
            (service.request("HEAD", target).unchecked().await, service.get(target).await);
        assert_eq!(
            (head.status, head.header("content-type")),
            (get.status, get.header("content-type")),
            "{target}"
        );
    }
    for method in ["HEAD", "OPTIONS"] {
        let nowhere = service.request(method, "/nowhere").unchecked().await;
        assert_eq!(
            (nowhere.status, nowhere.header("content-type")),
            (404, Some("application/problem+json")),
            "{method}"
        );
    }
}

/// The server may respond before it has read the body. A connection reset must not lose that
/// response.
async fn a_refusal_is_readable_while_the_body_is_still_being_sent(case: &Case) {
    let upstream = case.upstream().await;
    let service = case.api(&upstream).set("API_TOKENS", "acme:acme-token-1").start().await;
    let large = " ".repeat(4_000_000);
    for (status, code, request) in [
        (401, "unauthenticated", service.request("POST", "/reservations").token("wrong").key("k")),
        (400, "key-missing", service.request("POST", "/reservations")),
        (404, "not-found", service.request("POST", "/nowhere")),
        (405, "method-not-allowed", service.request("PUT", "/reservations")),
        (
            415,
            "media-type-unsupported",
            service.request("POST", "/reservations").key("k").header("Content-Type", "text/plain"),
        ),
    ] {
        let request = request.header("Content-Length", large.len().to_string());
        let mut wire = request.send().await.unwrap();
        for piece in large.as_bytes().chunks(500_000) {
            sleep_ms(20).await;
            wire.write(piece).await.unwrap_or_else(|error| panic!("{code}: {error}"));
        }
        Reply::new(wire.read(UnframedBody::UntilClose).await.expect("a response"))
            .expect_problem(status, code);
    }
}

async fn titles_use_the_language_of_the_caller(case: &Case) {
    let (_upstream, service) = case.start_service().await;
    for (tag, language) in [("ja", "ja"), ("ja-JP", "ja"), ("JA_jp", "ja"), ("jav", "en")] {
        let page = service.get(&format!("/problems/not-found?lang={tag}")).await.text();
        assert!(page.contains(&format!("<html lang=\"{language}\">")), "{tag}");
    }
    let ask = |language: &'static str| service.get("/nowhere").header("Accept-Language", language);
    let english = service.get("/nowhere").await.json();
    for language in ["ja", "ja-JP", "en;q=0.5, ja", "ja;q=0.9, fr;q=0.1"] {
        let japanese = ask(language).await.json();
        assert!(!japanese["title"].as_str().unwrap().is_ascii(), "{language}: {japanese}");
        for field in ["type", "status", "code", "retry"] {
            assert_eq!(japanese[field], english[field]);
        }
    }
    for language in ["en", "fr", "ja;q=0", "*", "ja;q=0.1, en", "\u{e4}"] {
        assert!(ask(language).await.json()["title"].as_str().unwrap().is_ascii(), "{language}");
    }
}

async fn a_body_that_is_too_large_or_too_slow_is_refused(case: &Case) {
    let upstream = case.upstream().await;
    let service =
        case.api(&upstream).set("BODY_LIMIT", "2KiB").set("BODY_TIMEOUT", "1s").start().await;
    let (key, body) = (case.key(), case.body());
    let large = changed(&body, json!({"note": "x".repeat(4000)})).to_string();
    let chunked = format!("{:x}\r\n{large}\r\n0\r\n\r\n", large.len());
    service
        .request("POST", "/reservations")
        .key(&key)
        .body(&large)
        .await
        .expect_problem(413, "body-too-large");
    let in_chunks = service
        .request("POST", "/reservations")
        .key(&key)
        .header("Transfer-Encoding", "chunked")
        .body(chunked)
        .await;
    in_chunks.expect_problem(413, "body-too-large");
    // The body arrives one byte at a time and never reaches its announced length.
    let slow =
        service.request("POST", "/reservations").key(&key).header("Content-Length", "500").body("");
    let mut wire = slow.send().await.unwrap();
    for _ in 0..20 {
        if wire.write(b" ").await.is_err() {
            break;
        }
        sleep_ms(100).await;
    }
    let reply = Reply::new(
        wire.read(UnframedBody::UntilClose).await.expect("a response to a body that is too slow"),
    );
    reply.expect_problem(408, "request-timeout");
    assert_eq!(problem_fault(&reply), None);
    assert_eq!((service.key_state(&key).await, upstream.request_count()), (None, 0));
    // A caller that sends `Expect: 100-continue` may continue.
    let with_expect = service
        .request("POST", "/reservations")
        .key(&key)
        .header("Expect", "100-continue")
        .json(&body)
        .await;
    with_expect.expect_created();
}

/// The refusal does not wait for the end of the body. `BODY_TIMEOUT` is longer than any test, so it
/// cannot cause it.
async fn an_endless_body_is_refused_at_the_first_byte_over_the_limit(case: &Case) {
    let upstream = case.upstream().await;
    let service =
        case.api(&upstream).set("BODY_LIMIT", "2KiB").set("BODY_TIMEOUT", "1h").start().await;
    let (key, body) = (case.key(), case.body());
    let piece = " ".repeat(2048);
    let chunked = service
        .request("POST", "/reservations")
        .key(&key)
        .header("Transfer-Encoding", "chunked")
        .body("");
    let mut wire = chunked.send().await.unwrap();
    wire.write(format!("800\r\n{piece}\r\n").as_bytes()).await.unwrap();
    sleep_ms(300).await;
    wire.write(b"1\r\n \r\n").await.unwrap();
    Reply::new(wire.read(UnframedBody::UntilClose).await.expect("a response"))
        .expect_problem(413, "body-too-large");
    // If `Content-Length` exceeds the limit, the head alone is refused.
    let announced = service
        .request("POST", "/reservations")
        .key(&key)
        .header("Content-Length", "2049")
        .body("");
    let mut wire = announced.send().await.unwrap();
    Reply::new(wire.read(UnframedBody::UntilClose).await.expect("a response"))
        .expect_problem(413, "body-too-large");
    assert_eq!((service.key_state(&key).await, upstream.request_count()), (None, 0));
    // A body of exactly the limit is accepted.
    let exact = body.to_string() + &" ".repeat(2048 - body.to_string().len());
    service.request("POST", "/reservations").key(&key).body(exact).await.expect_created();
}

async fn invalid_http_ends_the_connection(case: &Case) {
    let (_upstream, service) = case.start_service().await;
    let long = format!("GET /{} HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n", "x".repeat(200_000));
    let many =
        format!("GET / HTTP/1.1\r\nHost: 127.0.0.1\r\n{}\r\n", "X-Filler: y\r\n".repeat(20_000));
    for garbage in ["\x16\x03\x01\x02\x00 no http\r\n\r\n", "GET\r\n\r\n", &long, &many] {
        let mut wire = HttpConnection::connect(service.port()).await.unwrap();
        let _ = wire.write(garbage.as_bytes()).await;
        if let Ok(message) = wire.read(UnframedBody::UntilClose).await {
            assert!(matches!(Reply::new(message.clone()).status, 400 | 414 | 431), "{message:?}");
        }
    }
    assert_eq!(service.get("/health/live").await.status, 200);
}

async fn every_problem_code_has_a_page(case: &Case) {
    let (_upstream, service) = case.start_service().await;
    for code in crate::support::ledger::RETRY.iter().flat_map(|(_, codes)| *codes) {
        let page = service.get(&format!("/problems/{code}")).await;
        assert_eq!(page.status, 200, "{code}: {page:?}");
        assert!(page.text().contains(code), "{code}: {page:?}");
    }
    service.get("/problems/no-such-code").await.expect_problem(404, "not-found");
}

/// `clients/browser/problem-pages.test.mjs` runs the commands.
async fn no_page_of_a_real_system_has_a_command_that_books(case: &Case) {
    let (_upstream, service) = case.start_service().await;
    for code in ["key-reused", "reference-reused", "version-stale", "outcome-pending", "internal"] {
        let page = service.get(&format!("/problems/{code}")).await.text();
        assert!(!page.contains("curl"), "{page}");
    }
}

async fn a_patch_of_another_type_gets_the_accepted_one(case: &Case) {
    let (_upstream, service) = case.start_service().await;
    let patch = service.request("PATCH", &format!("/reservations/{}", case.key())).key("k");
    let reply = patch.header("Content-Type", "application/json-patch+json").bytes("[]").await;
    reply.expect_problem(415, "media-type-unsupported");
    assert_eq!(reply.header("accept-patch"), Some("application/json"));
}
