//! `keys adopt` beside the keys that a restored database still has.

use crate::support::prelude::*;
use crate::support::service::Exit;

tests!(both [
    the_released_key_of_an_adopted_booking_is_completed,
    a_booking_that_was_changed_since_its_request_is_adopted_as_it_is,
    the_restored_key_of_an_adopted_order_is_not_sent,
    a_slot_that_the_system_has_assigned_is_recorded,
    an_empty_item_or_guest_is_no_value,
]);

/// Undoes the booking here, as if the backup had been made after its release.
pub(super) async fn restore_as_released(case: &Case) {
    let release = "DELETE FROM reservation; DELETE FROM idempotency_key \
         WHERE operation <> 'createReservation'; UPDATE idempotency_key \
         SET state = 'released', answer_status = NULL, answer_content_type = NULL, \
         answer_location = NULL, answer_etag = NULL, answer_body = NULL, completed_at_ms = NULL";
    case.database.execute(release).await;
}

async fn adopt(case: &Case, upstream: &Upstream, booked: &Value, more: &[&str]) -> Exit {
    let [id, booking_id] = ["id", "booking_id"].map(|name| booked[name].as_str().unwrap());
    let arguments = ["keys", "adopt", id, "--booking-id", booking_id, "--reason", "restored"];
    case.jobs(upstream).arguments(arguments.into_iter().chain(more.iter().copied())).run().await
}

fn ensure(service: &Service, order: &Value) -> crate::support::client::Request {
    service.request("POST", "/reservations/ensure").json(order)
}

/// The service may neither look up nor repeat, so only the key keeps a retry from booking.
async fn the_released_key_of_an_adopted_booking_is_completed(case: &Case) {
    let upstream = case.upstream_with(false, true).await;
    let setup = case.api(&upstream).set("BOOKING_LOOKUP", "false").set("ANSWER_CACHE", "off");
    let service = setup.start().await;
    let extras = json!({"client_reference": "order-17", "contact": {"email": "h@example.com"}});
    let (key, body) = (case.key(), changed(&case.body(), extras));
    let first = service.post(&key, &body).await;
    let booked = first.json();
    restore_as_released(case).await;

    for (wrong, said) in [
        (&["--account", "other"][..], "made for the account local"),
        (&["--account", "local", "--client-reference", "order-18"], "another order number"),
    ] {
        let refused = adopt(case, &upstream, &booked, wrong).await;
        assert!(refused.expect_refusal().stderr.contains(said), "{refused:?}");
    }
    adopt(case, &upstream, &booked, &["--account", "local", "--dry-run"]).await.expect_success();
    assert_eq!(service.key_state(&key).await.as_deref(), Some("released"));

    adopt(case, &upstream, &booked, &["--account", "local"]).await.expect_success();
    let retry = service.post(&key, &body).await;
    assert_eq!((retry.is_replay(), retry.text()), (true, first.text()), "{retry:?}");
    let order = ensure(&service, &body).await;
    assert_eq!((order.status, order.json()), (200, booked));
    assert_eq!(upstream.posts(&body).len(), 1);
}

async fn a_booking_that_was_changed_since_its_request_is_adopted_as_it_is(case: &Case) {
    let upstream = case.upstream().await;
    let service = case.api(&upstream).set("ANSWER_CACHE", "off").start().await;
    let (key, body) = (case.key(), case.body());
    let first = service.post(&key, &body).await;
    service.patch(&first.id(), &case.key(), &first.etag(), &json!({"quantity": 3})).await;
    restore_as_released(case).await;
    adopt(case, &upstream, &first.json(), &["--account", "local"]).await.expect_success();
    assert_eq!(service.reservation(&first.id()).await.json()["quantity"], 3);
    assert_eq!(service.post(&key, &body).await.text(), first.text());
}

async fn a_slot_that_the_system_has_assigned_is_recorded(case: &Case) {
    let upstream = case.upstream().await;
    let service = case.api(&upstream).set("ANSWER_CACHE", "off").start().await;
    let (key, body, slot) = (case.key(), case.body(), json!({"starts_at": "2031-07-01T09:00:00Z"}));
    upstream.on_post(&body, [vec![Showing(slot.clone())]]);
    upstream.on_lookup([vec![Showing(slot.clone())]]);
    let first = service.post(&key, &body).await;
    restore_as_released(case).await;
    adopt(case, &upstream, &first.json(), &["--account", "local"]).await.expect_success();
    assert_eq!(service.reservation(&first.id()).await.json()["differences"], slot);
    assert_eq!(service.post(&key, &body).await.text(), first.text());
}

async fn an_empty_item_or_guest_is_no_value(case: &Case) {
    let upstream = case.upstream().await;
    let lost = Case::new(case.engine).await;
    let (before, service) = (lost.api(&upstream).start().await, case.api(&upstream).start().await);
    for field in ["item_code", "reserved_by"] {
        let order = changed(&case.body(), json!({"client_reference": field}));
        let booked = ensure(&before, &order).until_final().await.json();
        upstream.edit(booked["id"].as_str().unwrap(), |it| it.details[field] = json!(""));
        let mut given = vec!["--account", "local", "--client-reference", field];
        let refused = adopt(case, &upstream, &booked, &given).await;
        assert!(refused.expect_refusal().stderr.contains("add --item-code"), "{refused:?}");

        given.extend(["--item-code", order["item_code"].as_str().unwrap()]);
        given.extend(["--quantity", "1", "--reserved-by", "hanako"]);
        adopt(case, &upstream, &booked, &given).await.expect_success();
        let again = ensure(&service, &order).await;
        assert_eq!((again.status, &again.json()[field]), (200, &order[field]), "{again:?}");
    }
    drop(before);
    lost.database.remove().await;
}

/// The backup has the first try of two orders, which booked nothing. Afterwards one of them was
/// booked under another reference.
async fn the_restored_key_of_an_adopted_order_is_not_sent(case: &Case) {
    let upstream = case.upstream().await;
    let [adopted, open] = ["order-17", "order-18"]
        .map(|number| changed(&case.body(), json!({"client_reference": number})));
    let service = case.api(&upstream).set("SCHEDULER", "off").set("BOOKING_TIMEOUT", "20s");
    let service = service.start().await;
    for order in [&adopted, &open] {
        upstream.on_post(order, [vec![Silence], vec![Answer]]);
        assert_eq!(ensure(&service, order).prefer("respond-async").await.status, 202);
        upstream.wait_for_post(order).await;
    }
    service.kill_9();
    case.expire_leases().await;

    let later = Case::new(case.engine).await;
    let booked = ensure(&later.api(&upstream).start().await, &adopted).until_final().await.json();
    later.database.remove().await;
    let order = ["--account", "local", "--client-reference", "order-17"];
    adopt(case, &upstream, &booked, &order).await.expect_success();

    let _jobs = case.jobs(&upstream).set("ON_ABSENT", "rebook").spawn();
    let settled = "SELECT count(*) AS n FROM idempotency_key \
         WHERE state IN ('completed', 'released')";
    eventually("both keys are settled", async || {
        (case.database.number(settled).await == 2).then_some(())
    })
    .await;
    assert_eq!([&adopted, &open].map(|order| upstream.bookings_of(order).len()), [1, 1]);
}
