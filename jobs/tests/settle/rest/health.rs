//! The request of `[health]`, and its place between the login and the write.

use std::assert_matches;
use std::sync::atomic::{AtomicBool, Ordering};

use super::*;
use crate::booking::respond;

const HEALTH: (&str, &str) = ("[create]", "[health]\npath = '/up'\n[create]");

#[tokio::test]
async fn only_its_status_counts() {
    let mut mapped = MappedSystem::with(&[HEALTH]).await;
    for status in [429, 500, 502, 599] {
        let reply = mapped.create(&json!({}), &[(status, "")]).await;
        assert_matches!(reply, WriteReply::NoEffect(Fault::NoConnection(_)));
    }
    let booked = row(1, "booked").to_string();
    for health in [(401, ""), (302, ""), (200, &"x".repeat(2 << 20))] {
        let reply = mapped.create(&json!({}), &[health, (201, &booked)]).await;
        assert_matches!(reply, WriteReply::Done { .. });
    }
    assert_eq!(mapped.look_up(&[(404, "{}")]).await, Lookup::NotFound);
}

#[tokio::test]
async fn it_follows_the_login_and_passes_caches() {
    let mut mapped = MappedSystem::with(&[("secret.KEY", "login.token"), LOGIN, HEALTH]).await;
    mapped.create(&json!({}), &[(200, r#"{"token":"t0ken"}"#), (200, ""), (422, "")]).await;
    assert_eq!(mapped.targets(), ["POST /v1/token", "GET /v1/up", "POST /v1/rooms/7/"]);
    let sent = &mapped.server.seen()[1];
    assert!(sent.contains("x-key: t0ken") && sent.contains("cache-control: no-cache"), "{sent}");
}

#[tokio::test]
async fn no_write_follows_if_the_lease_has_ended_meanwhile() {
    let mut mapped = MappedSystem::with(&[HEALTH]).await;
    let has_lease = AtomicBool::new(true);
    let new = NewBooking {
        reference: ID,
        reservation_id: ID,
        details: &details(&json!({})),
        used_before: false,
    };
    let check = || has_lease.load(Ordering::SeqCst).then_some(()).ok_or(Fault::LeaseTooShort);
    let mut context = worker_context(ID);
    context.before_write = &check;
    let (reply, ()) = tokio::join!(mapped.system.create(&new, &context), async {
        let health = mapped.server.next_request().await;
        has_lease.store(false, Ordering::SeqCst);
        respond(health, 200, "").await;
    });
    assert_eq!(reply, WriteReply::NoEffect(Fault::LeaseTooShort));
}

#[tokio::test]
async fn the_rule_of_the_manual_knows_a_lost_route_of_traefik() {
    let manual = include_str!("../../../../docs/reference/mapping-missing-features.md");
    let rule = manual.lines().find(|line| line.starts_with("{ status = 404, when")).unwrap();
    let rules = format!("{rule}\n{{ status = 201,");
    let mut mapped = MappedSystem::with(&[HEALTH, ("{ status = 201,", &rules)]).await;
    let lost_route = (404, "404 page not found\n");
    let reply = mapped.create(&json!({}), &[lost_route, lost_route]).await;
    assert_eq!(reply, WriteReply::NoEffect(Fault::NotAccepted { status: 404 }));
    let reply = mapped.create(&json!({}), &[(200, ""), (404, "no such page")]).await;
    assert_eq!(reply, WriteReply::Unknown(status_fault(404)));
}
