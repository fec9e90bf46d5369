//! Of all limits of an accepted request, the earliest counts, up to the moment of its first write.

use crate::booking_systems::adapters::{SYSTEMS, Supplier};
use crate::support::prelude::*;
use crate::support::receiver::{Receiver, ReceiverAction};

tests!(both [
    a_slow_availability_check_books_nothing_after_the_deadline,
    a_duplicate_shortens_the_deadline_of_a_waiting_request,
    a_duplicate_shortens_the_deadline_during_the_availability_check,
    the_end_that_a_change_asks_for_limits_it,
    a_delivered_event_takes_a_given_up_request_off_the_list,
]);

fn room() -> Value {
    json!({"item_code": "ROOM-101", "quantity": 1, "reserved_by": "hanako"})
}

/// Sends each of these limits while the supplier checks the availability, and lets the last pass.
async fn outlast_the_last_limit(case: &Case, limits: &[u32]) {
    let supplier = Supplier::start(case, SYSTEMS[1]).await;
    let (service, key) = (supplier.api(case).start().await, case.key());
    let body = changed(
        &room(),
        json!({"item_code": "WALKING-TOUR", "starts_at": "2090-07-01T10:00:00+01:00"}),
    );
    // The first request has read the catalogue, and so has the start.
    service
        .post(&case.key(), &changed(&body, json!({"reserved_by": "taro"})))
        .await
        .expect_created();
    assert_eq!(supplier.guests(&service).await["taro"], (1, 0));
    let first = service.post(&case.key(), &changed(&body, json!({"reserved_by": "jiro"}))).await;
    assert_eq!(service.get(&format!("/reservations/{}/booking", first.id())).await.status, 200);

    let hand_over = async |seconds| {
        let post = service.post(&key, &body).prefer(&format!("respond-async, retry-for={seconds}"));
        assert_eq!(post.await.status, 202);
    };
    let meanwhile = async {
        for seconds in &limits[1..] {
            hand_over(*seconds).await;
        }
        sleep_ms(u64::from(limits[limits.len() - 1]) * 1000 + 200).await;
    };
    tokio::join!(supplier.gateway.hold_next(meanwhile), hand_over(limits[0]));
    service.wait_for_state(&key, "released").await;
    assert_eq!(supplier.guests(&service).await.get("hanako"), None);
}

async fn a_slow_availability_check_books_nothing_after_the_deadline(case: &Case) {
    outlast_the_last_limit(case, &[2]).await;
}

async fn a_duplicate_shortens_the_deadline_during_the_availability_check(case: &Case) {
    outlast_the_last_limit(case, &[3600, 1]).await;
}

async fn a_duplicate_shortens_the_deadline_of_a_waiting_request(case: &Case) {
    let (upstream, service) = case.start_service().await;
    upstream.close().await;
    let (key, body) = (case.key(), case.body());
    for seconds in [3600, 2] {
        let preference = format!("respond-async, retry-for={seconds}");
        let accepted = eventually("it gets a 202", async || {
            Some(service.post(&key, &body).prefer(&preference).await).filter(|it| it.status == 202)
        })
        .await;
        assert_eq!(accepted.header("preference-applied"), Some(&*preference));
    }
    service.wait_for_state(&key, "released").await;
}

async fn the_end_that_a_change_asks_for_limits_it(case: &Case) {
    let (upstream, service) = case.start_without_scheduler().await;
    let in_minutes = |minutes| jiff::Timestamp::now() + jiff::SignedDuration::from_mins(minutes);
    let period = |end| json!({"starts_at": in_minutes(1).to_string(), "ends_at": in_minutes(end).to_string()});
    let mut changes = Vec::new();
    for (end, change) in [(50_000, period(10)), (10, json!({"note": "late"}))] {
        let id = service.post(&case.key(), &changed(&case.body(), period(end))).await.id();
        changes.push(service.patch(&id, &case.key(), "*", &change));
    }
    upstream.on_change([vec![Status(401)]]);
    for change in &changes {
        assert_eq!(change.clone().prefer("respond-async").await.status, 202);
    }
    case.wait_for_workers().await;
    upstream.on_change([]);
    let an_hour_later = "UPDATE idempotency_key SET accepted_at_ms = accepted_at_ms - 3600000, \
         retry_until_ms = retry_until_ms - 3600000";
    case.database.execute(an_hour_later).await;
    let unsettled = "SELECT count(*) AS n FROM idempotency_key WHERE state <> 'completed'";
    eventually("the job settles both", async || {
        case.jobs(&upstream).arguments(["--once", "--job", "release"]).run().await;
        (case.database.number(unsettled).await == 0).then_some(())
    })
    .await;
    assert!(
        changes[0]
            .clone()
            .await
            .expect_problem(422, "booking-rejected")
            .text()
            .contains("deadline")
    );
    assert_eq!(changes[1].clone().await.status, 200);
}

async fn a_delivered_event_takes_a_given_up_request_off_the_list(case: &Case) {
    let (upstream, service) = case.start_service().await;
    let receiver = Receiver::start(|_| ReceiverAction::Say("204 Fine")).await;
    let create = ["webhook", "create", "--account", "local", &receiver.url()];
    let secret = case.program("api").arguments(create).run().await;
    receiver.verify_with(secret.expect_success().stdout.trim());
    receiver.close().await;
    upstream.close().await;
    let key = case.key();
    let post = service.post(&key, &case.body()).prefer("respond-async, retry-for=1");
    assert_eq!(post.await.status, 202);
    let failed = "SELECT count(last_answer) AS n FROM webhook_event";
    eventually("a delivery fails", async || {
        (case.database.number(failed).await == 1).then_some(())
    })
    .await;
    let listed =
        async || service.get("/operator/attention").unchecked().await.json()["items"].take();
    assert_eq!(listed().await[0]["kind"], "broken_promise");

    receiver.open().await;
    eventually("the entry goes", async || (listed().await == json!([])).then_some(())).await;
}
