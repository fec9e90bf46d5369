//! A server behind a proxy, under `PUBLIC_URL`.

use crate::support::prelude::*;

tests!(both [
    responses_contain_the_public_url,
] sqlite [
    a_proxy_may_strip_the_sub_path_or_keep_it,
    a_sub_path_may_have_the_name_of_a_path,
    pages_show_the_url_that_their_reader_knows,
]);

async fn responses_contain_the_public_url(case: &Case) {
    let upstream = case.upstream().await;
    let service = case
        .api(&upstream)
        .set("PUBLIC_URL", "https://shop.example/booking")
        .set("API_TOKENS", "acme:acme-token-1")
        .start()
        .await;
    let (key, body) = (case.key(), case.body());
    let first = service.post(&key, &body).await;
    first.expect_created();
    let location = first.header("location").unwrap();
    assert!(location.ends_with(&format!("/booking/reservations/{}", first.id())), "{location}");
    let problem = service.get("/nowhere").await;
    assert!(
        problem.json()["type"].as_str().unwrap().contains("/booking/problems/not-found"),
        "{problem:?}"
    );
    service.post(&key, &body).await.expect_replay_of(&first);
    // The docs page must send its calls to the same address, so the document names it relative to
    // itself.
    assert_eq!(service.get("/openapi.json").await.json()["servers"][0]["url"], ".");
}

async fn a_proxy_may_strip_the_sub_path_or_keep_it(case: &Case) {
    let upstream = case.upstream().await;
    let service = case
        .api(&upstream)
        .set("PUBLIC_URL", "https://shop.example/booking/")
        .set("API_TOKENS", "acme:acme-token-1")
        .start()
        .await;
    let (key, body) = (case.key(), case.body());
    let first = service.request("POST", "/booking/reservations").key(&key).json(&body).await;
    first.expect_created();
    service.post(&key, &body).await.expect_replay_of(&first);
    assert_eq!(
        first.header("location"),
        Some(format!("https://shop.example/booking/reservations/{}", first.id()).as_str())
    );
    for target in [
        "/docs",
        "/docs/",
        "/docs/swagger-ui.css",
        "/openapi.json",
        "/health/live",
        "/problems/key-reused",
    ] {
        let (stripped, whole) =
            (service.get(target).await, service.get(&format!("/booking{target}")).await);
        assert_eq!((whole.status, whole.body().len()), (200, stripped.body().len()), "{target}");
    }
    for target in ["/", "/booking", "/booking/"] {
        let root = service.get(target).await;
        assert_eq!(
            (root.status, root.header("location")),
            (302, Some("https://shop.example/booking/docs")),
            "{target}"
        );
    }
    service.get("/bookingreservations").await.expect_problem(404, "not-found");
    service.get("/booking/booking/reservations").await.expect_problem(404, "not-found");
    let listed = service.get("/booking/reservations?limit=1").await;
    assert_eq!(listed.json()["items"][0]["id"], first.id().as_str());
}

async fn a_sub_path_may_have_the_name_of_a_path(case: &Case) {
    let upstream = case.upstream().await;
    let service = case
        .api(&upstream)
        .set("PUBLIC_URL", "https://shop.example/reservations")
        .set("API_TOKENS", "acme:acme-token-1")
        .start()
        .await;
    let (key, body) = (case.key(), case.body());
    let first = service.post(&key, &body).await;
    first.expect_created();
    service
        .request("POST", "/reservations/reservations")
        .key(&key)
        .json(&body)
        .await
        .expect_replay_of(&first);
    for target in [
        format!("/reservations/{}", first.id()),
        format!("/reservations/reservations/{}", first.id()),
    ] {
        service.get(&target).await.expect_same_reservation(&first);
    }
    assert_eq!(service.get("/reservations/health/live").unchecked().await.status, 200);
    assert_eq!(service.get("/reservations/").unchecked().await.status, 302);
}

async fn pages_show_the_url_that_their_reader_knows(case: &Case) {
    let (upstream, service) = case.start_service().await;
    let page = async |service: &Service| {
        service.get("/problems/key-missing").header("Host", "localhost:4711").await.text()
    };
    assert!(page(&service).await.contains("curl -i http://localhost:4711/reservations"));
    let public =
        case.api(&upstream).set("PUBLIC_URL", "https://shop.example/booking").start().await;
    assert!(page(&public).await.contains("curl -i https://shop.example/booking/reservations"));
    let icon = service.get("/favicon.ico").await;
    assert_eq!((icon.status, icon.header("content-type")), (200, Some("image/svg+xml")));
}
