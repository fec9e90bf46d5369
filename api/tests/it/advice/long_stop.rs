//! After a long stop, no old request is carried out. "After a long stop" in `docs/operate/jobs.md`
//! has the steps for a booking system that purges its bookings.

use super::{accept, run};
use crate::support::prelude::*;

tests!(both [
    no_old_request_is_booked_unless_its_caller_asks_again,
    only_the_wanted_change_is_made,
]);

const DAY_MS: i64 = 86_400_000;

async fn age_keys(case: &Case, ms: i64) {
    let tables = case.database.columns().await;
    let (_, columns) = tables.iter().find(|(table, _)| table == "idempotency_key").unwrap();
    let times = columns.iter().filter(|column| column.ends_with("_ms"));
    let earlier: Vec<_> = times.map(|time| format!("{time} = {time} - {ms}")).collect();
    case.database.execute(&format!("UPDATE idempotency_key SET {}", earlier.join(", "))).await;
}

async fn run_jobs(case: &Case, upstream: &Upstream) {
    run(case.jobs(upstream), "--once").await.expect_success();
}

/// Stops the service for 30 days, parks and releases its keys, and starts it. None of the
/// interrupted calls has had an effect. Returns the list for operators.
async fn stop_for_a_month(case: &Case, upstream: &Upstream, service: &Service) -> String {
    service.kill_9();
    age_keys(case, 30 * DAY_MS).await;
    let park = ["keys", "park", "--reason", "long stop"];
    case.jobs(upstream).arguments(park).run().await.expect_success();
    case.end_in_flight_window("state = 'outcome_unknown'").await;
    let parked = "SELECT reference AS name FROM idempotency_key WHERE state = 'outcome_unknown'";
    for key in case.database.texts(parked).await {
        let release = format!("keys release {key} --reason asked");
        run(case.jobs(upstream), &release).await.expect_success();
    }
    service.restart().await;
    run_jobs(case, upstream).await;
    run(case.jobs(upstream), "attention list").await.expect_success().stdout.clone()
}

async fn no_old_request_is_booked_unless_its_caller_asks_again(case: &Case) {
    let (upstream, service) = case.start_without_scheduler().await;
    let [room, tour, dinner, seat] = ["trip", "trip", "evening", "concert"]
        .map(|order| changed(&case.body(), json!({"client_reference": order})));
    let ensure = |body| service.request("POST", "/reservations/ensure").json(body);
    service.post("room", &room).await.expect_created();
    let mut ids = Vec::new();
    for (body, request) in
        [(&tour, service.post("tour", &tour)), (&dinner, ensure(&dinner)), (&seat, ensure(&seat))]
    {
        upstream.on_post(body, [vec![Silence], vec![Answer]]);
        ids.push(accept(request).await);
        upstream.wait_for_post(body).await;
    }
    service.kill_9();
    age_keys(case, 30 * DAY_MS).await;
    service.restart().await;
    run(case.jobs(&upstream).set("ON_ABSENT", "rebook"), "--once").await.expect_success();
    let list = run(case.jobs(&upstream), "attention list").await.stdout;
    assert!(ids.iter().all(|id| list.contains(id)), "{list}");

    // The guests still want the room and the seat, but neither the tour nor the dinner.
    assert_eq!(ensure(&seat).until_final().await.status, 201);
    // A cancellation succeeds only after the final check of the released key.
    age_keys(case, DAY_MS / 24).await;
    run_jobs(case, &upstream).await;
    for id in &ids[..2] {
        service.delete(id).await.expect_no_content();
    }

    run_jobs(case, &upstream).await;
    let active = |body| upstream.bookings_of(body).iter().filter(|one| !one.cancelled).count();
    assert_eq!([&room, &tour, &dinner, &seat].map(active), [1, 0, 0, 1]);
    let list = run(case.jobs(&upstream), "attention list").await.stdout;
    assert_eq!(list, "nothing needs a person\n");
}

async fn only_the_wanted_change_is_made(case: &Case) {
    let (upstream, service) = case.start_without_scheduler().await;
    let wanted = service.post(&case.key(), &case.body()).await.id();
    let unwanted = service.post(&case.key(), &case.body()).await.id();
    let change = json!({"quantity": 2});
    upstream.on_change([vec![Silence], vec![Silence], vec![Answer]]);
    for id in [&wanted, &unwanted] {
        accept(service.patch(id, id, "*", &change)).await;
    }
    eventually("both calls arrive", async || (upstream.requests("PATCH").len() == 2).then_some(()))
        .await;
    assert_eq!(stop_for_a_month(case, &upstream, &service).await, "nothing needs a person\n");

    service.patch(&unwanted, &unwanted, "*", &change).await.expect_problem(422, "booking-rejected");
    let etag = service.reservation(&wanted).await.etag();
    assert_eq!(service.patch(&wanted, &case.key(), &etag, &change).until_final().await.status, 200);
    let quantities: Vec<_> =
        upstream.bookings().iter().map(|booking| booking.details["quantity"].clone()).collect();
    assert_eq!(quantities, [2, 1]);
}
