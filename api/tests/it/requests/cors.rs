//! Which web pages may call the API.

use crate::support::prelude::*;

tests!(sqlite [
    pages_of_allowed_origins_may_call,
    a_preflight_is_subject_to_the_host_check,
]);

async fn pages_of_allowed_origins_may_call(case: &Case) {
    let upstream = case.upstream().await;
    let service = case.api(&upstream).set("CORS_ORIGINS", "https://shop.example").start().await;
    let preflight = |origin: &str| {
        let request = service
            .request("OPTIONS", "/reservations")
            .header("Origin", origin)
            .header("Access-Control-Request-Method", "POST");
        request
            .header(
                "Access-Control-Request-Headers",
                "authorization,content-type,idempotency-key,prefer",
            )
            .unchecked()
    };
    let allowed = preflight("https://shop.example").await;
    assert!(matches!(allowed.status, 200 | 204), "{allowed:?}");
    assert_eq!(allowed.header("access-control-allow-origin"), Some("https://shop.example"));
    let headers = allowed.header("access-control-allow-headers").unwrap_or_default().to_lowercase();
    assert!(headers.contains("idempotency-key") && headers.contains("if-match"), "{headers}");
    for header in [
        "x-content-type-options",
        "referrer-policy",
        "x-frame-options",
        "content-security-policy",
        "cache-control",
    ] {
        assert!(
            allowed.header(header).is_some(),
            "a response without {header}: {:?}",
            allowed.message.headers
        );
    }
    assert_eq!(
        preflight("https://other.example").await.header("access-control-allow-origin"),
        None
    );

    let reply =
        service.post(&case.key(), &case.body()).header("Origin", "https://shop.example").await;
    reply.expect_created();
    assert_eq!(reply.header("access-control-allow-origin"), Some("https://shop.example"));
    let exposed = reply.header("access-control-expose-headers").unwrap_or_default().to_lowercase();
    for header in ["idempotent-replayed", "location", "retry-after", "etag"] {
        assert!(exposed.contains(header), "{header} is not exposed: {exposed}");
    }

    // A cache must not give a response for one origin to a page of another. So every response
    // varies by origin.
    let targets = [
        "/reservations",
        "/reservations/none",
        "/no-such-path",
        "/reservations?unknown=1",
        "/health/live",
        "/openapi.yaml",
        "/problems/internal",
    ];
    for target in targets {
        for origin in [Some("https://shop.example"), Some("https://other.example"), None] {
            let request = service.get(target).unchecked();
            let reply = match origin {
                Some(origin) => request.header("Origin", origin).await,
                None => request.await,
            };
            let vary = reply.header("vary").unwrap_or_default();
            assert!(
                vary.split(',').any(|name| name.trim().eq_ignore_ascii_case("origin")),
                "{target} from {origin:?}: {vary:?}"
            );
        }
    }
}

async fn a_preflight_is_subject_to_the_host_check(case: &Case) {
    let upstream = case.upstream().await;
    let service = case.api(&upstream).set("CORS_ORIGINS", "https://shop.example").start().await;
    let preflight = |host: &str| {
        let request = service
            .request("OPTIONS", "/reservations")
            .header("Origin", "https://shop.example")
            .header("Host", host);
        request.header("Access-Control-Request-Method", "POST").unchecked()
    };
    assert_eq!(preflight("localhost").await.status, 204);
    preflight("rebound.example").await.expect_problem(403, "forbidden");
}
