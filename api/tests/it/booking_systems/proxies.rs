//! `BOOKING_PROXY` and `WEBHOOK_PROXY`. Every address here is one of the test's own, on loopback.

use crate::common::process::UNUSED_CA;
use crate::support::prelude::*;
use crate::support::receiver::{Receiver, ReceiverAction};

tests!(
    sqlite [
        bookings_go_through_their_proxy,
        a_proxy_that_refuses_has_booked_nothing,
        webhooks_go_through_their_proxy
    ]
);

/// The scripted booking system answers in the proxy's place. Nothing listens at `BOOKING_URL`.
async fn bookings_go_through_their_proxy(case: &Case) {
    let (proxy, behind) = (case.upstream().await, format!("http://127.0.0.1:{}", free_port()));
    let with_password = proxy.url().replace("//", "//user:s3cret%21@");
    let service = case
        .api(&proxy)
        .set("BOOKING_URL", &behind)
        .set("BOOKING_PROXY", with_password)
        .start()
        .await;
    let body = case.body();
    service.settle(&case.key(), &body).await.expect_reserved();
    let sent = &proxy.posts(&body)[0];
    assert_eq!(
        (&sent.path, sent.head.header("proxy-authorization")),
        (&format!("{behind}/bookings"), Some("Basic dXNlcjpzM2NyZXQh"))
    );
    assert!(!service.log().contains("s3cret") && !service.output().contains("s3cret"));
}

async fn a_proxy_that_refuses_has_booked_nothing(case: &Case) {
    let (upstream, proxy) = (
        case.upstream().await,
        Receiver::start(|_| ReceiverAction::Say("407 Proxy Authentication Required")).await,
    );
    for (scheme, status, code) in [
        ("http:", 502, "booking-system-misconfigured"),
        ("https:", 503, "booking-system-unavailable"),
    ] {
        let setup = case
            .api(&upstream)
            .set("BOOKING_URL", upstream.url().replace("http:", scheme))
            .set("BOOKING_LOOKUP", false)
            .set("SSL_CERT_FILE", UNUSED_CA);
        let (service, key) = (
            setup.set("BOOKING_PROXY", proxy.url().replace("/hook", "")).start().await,
            case.key(),
        );
        service.post(&key, &case.body()).await.expect_problem(status, code);
        assert_eq!(service.key_state(&key).await, None);
    }
    assert_eq!((proxy.requests().len(), upstream.connections()), (2, 0));
}

async fn webhooks_go_through_their_proxy(case: &Case) {
    let (proxy, near) = (
        Receiver::start(|_| ReceiverAction::Say("403 Forbidden")).await,
        Receiver::start(|_| ReceiverAction::Say("204 No Content")).await,
    );
    // The service does not take this spelling of loopback for its own machine.
    let far = format!("[::ffff:7f00:1]:{}", free_port());
    for url in [format!("https://{far}/hook"), near.url()] {
        case.program("api")
            .arguments(["webhook", "create", "--account", "local", &url])
            .run()
            .await
            .expect_success();
    }
    // The name of the proxy leads to a private address, which a webhook's name may not.
    let proxy_url = proxy.url().replace("127.0.0.1", "localhost").replace("/hook", "");
    let service = case
        .api(&case.upstream().await)
        .set("WEBHOOK_PROXY", proxy_url)
        .set("SSL_CERT_FILE", UNUSED_CA)
        .start()
        .await;
    service.settle(&case.key(), &case.body()).await.expect_reserved();
    eventually("both are called", async || {
        (!proxy.requests().is_empty() && !near.accepted().is_empty()).then_some(())
    })
    .await;
    assert!(
        proxy
            .requests()
            .iter()
            .all(|request| request.start_line == format!("CONNECT {far} HTTP/1.1")),
        "{:?}",
        proxy.requests()
    );
}
