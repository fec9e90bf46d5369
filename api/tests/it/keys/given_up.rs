//! An operator hears of each 202 that is given up, unless its caller has cancelled the order since.

use crate::support::prelude::*;

tests!(both [
    a_202_is_reported_if_its_order_was_closed_before_it,
    a_202_is_not_reported_if_its_order_is_closed_during_its_last_send,
    a_given_up_request_is_listed_until_it_is_booked_closed_or_dismissed,
] sqlite [
    a_202_is_not_reported_after_a_takeover,
    a_request_that_cron_gives_up_is_listed_also_after_a_crash,
]);

fn order() -> Value {
    json!({"client_reference": "17"})
}

/// A process that stops finishes its attempts first.
async fn reports(service: &Service) -> usize {
    service.terminate();
    assert_eq!(service.wait_for_exit().await, Some(0));
    service.log().matches("gave up a request that got a 202").count()
}

/// Returns during a call that gets 401 when the test opens the barrier "answer".
async fn during_the_last_send(case: &Case) -> (Upstream, Service) {
    let (upstream, body) = (case.upstream().await, changed(&case.body(), order()));
    upstream.on_post(&body, [vec![Barrier("answer"), Status(401)]]);
    let setup = case.api(&upstream).set("SCHEDULER", "off").set("LEASE", "5m");
    let setup = setup.set("RETRY_ACCEPTED_FOR", "0s");
    let service = setup.set("BOOKING_TIMEOUT", "60s").set("ANSWER_WITHIN", "60s").start().await;
    assert_eq!(service.post(&case.key(), &body).prefer("respond-async").await.status, 202);
    upstream.wait_for_post(&body).await;
    (upstream, service)
}

async fn a_202_is_reported_if_its_order_was_closed_before_it(case: &Case) {
    case.use_short_timeouts();
    let upstream = case.upstream_with(false, true).await;
    let service = case.api(&upstream).set("RETRY_ACCEPTED_FOR", "0s").start().await;
    assert_eq!(service.request("POST", "/reservations/cancel").json(&order()).await.status, 204);
    let (key, body) = (case.key(), changed(&case.body(), order()));
    upstream.on_post(&body, [vec![Barrier("go on"), Status(502)]]);
    let post = service.post(&key, &body).prefer("respond-async");
    assert_eq!(case.despite_closed_orders(post).await.status, 202);
    upstream.open_barrier("go on");
    service.wait_for_state(&key, "released").await;
    assert_eq!(reports(&service).await, 1);
}

/// The report would ask for another request, and that one would book the cancelled order.
async fn a_202_is_not_reported_if_its_order_is_closed_during_its_last_send(case: &Case) {
    let (upstream, service) = during_the_last_send(case).await;
    let cancel = service.request("POST", "/reservations/cancel").json(&order());
    cancel.await.expect_problem(503, "outcome-pending");
    upstream.open_barrier("answer");
    assert_eq!(reports(&service).await, 0);
    let open = "SELECT count(*) AS n FROM idempotency_key WHERE state <> 'released'";
    assert_eq!(case.database.number(open).await, 0);
}

async fn a_202_is_not_reported_after_a_takeover(case: &Case) {
    let (upstream, service) = during_the_last_send(case).await;
    case.database.execute("UPDATE idempotency_key SET lease_token = 'another'").await;
    upstream.open_barrier("answer");
    assert_eq!(reports(&service).await, 0);
}

/// The order number and the cause of each entry. The gauge must count them.
async fn listed(service: &Service, count: usize) -> Vec<String> {
    let gauge = format!("reservation_api_open_broken_promises {count}\n");
    eventually(&gauge, async || {
        service.get("/metrics").await.text().contains(&gauge).then_some(())
    })
    .await;
    let list = service.get("/operator/attention").unchecked().await.json();
    let words = |item: &Value| format!("{} {}", item["client_reference"], item["cause"]["code"]);
    let items = list["items"].as_array().unwrap().iter();
    let mut entries = Vec::from_iter(items.map(|item| words(item).replace('"', "")));
    entries.sort();
    entries
}

async fn a_given_up_request_is_listed_until_it_is_booked_closed_or_dismissed(case: &Case) {
    let (upstream, item) = (case.upstream().await, case.body());
    let setup = case.api(&upstream).set("SCHEDULER", "off").set("RETRY_ACCEPTED_FOR", "0s");
    let service = setup.start().await;
    let body = |number: &str| changed(&item, json!({"client_reference": number}));
    let keyed = |number: &str| service.post(number, &body(number)).unchecked();
    let ensure = |number: &str| service.request("POST", "/reservations/ensure").json(&body(number));
    upstream.on_post(&item, [vec![Status(401)]]);
    keyed("no-202").await.expect_problem(502, "booking-system-misconfigured");
    let mut id = String::new();
    for number in ["booked", "closed", "elsewhere", "ignored"] {
        id = keyed(number).prefer("respond-async").await.id();
    }
    assert_eq!(ensure("order").prefer("respond-async").unchecked().await.status, 202);
    let all = ["booked", "closed", "elsewhere", "ignored", "order"];
    assert_eq!(listed(&service, 5).await, all.map(|number| format!("{number} send_again")));
    eventually("the log has the order number", async || {
        let says_so = |line: &str| line.contains("gave up") && line.contains("elsewhere");
        service.log().lines().any(says_so).then_some(())
    })
    .await;

    upstream.on_post(&item, []);
    keyed("booked").await.expect_created();
    keyed("order").await.expect_created();
    service.post(&case.key(), &body("elsewhere")).await.expect_created();
    let closed = json!({"client_reference": "closed"});
    assert_eq!(service.request("POST", "/reservations/cancel").json(&closed).await.status, 204);
    let dismiss = || case.jobs(&upstream).arguments(["attention", "dismiss", &id, "--reason", "r"]);
    dismiss().run().await.expect_success();
    dismiss().run().await.expect_refusal();
    assert_eq!(listed(&service, 1).await, ["elsewhere order_has_reservation"]);

    let expire = "UPDATE idempotency_key SET expires_at_ms = 1";
    case.database.execute(expire).await;
    case.jobs(&upstream).arguments(["--once", "--job", "cleanup"]).run().await.expect_success();
    assert_eq!(listed(&service, 1).await, ["elsewhere order_has_reservation"]);
}

async fn a_request_that_cron_gives_up_is_listed_also_after_a_crash(case: &Case) {
    let (_, service) = during_the_last_send(case).await;
    service.kill_9();
    case.database.execute("UPDATE idempotency_key SET unsent_attempt = attempt").await;
    case.expire_leases().await;
    let upstream = case.upstream().await;
    let cron = case.jobs(&upstream).set("RETRY_ACCEPTED_FOR", "0s").set("CRASH_AT", "commit:after");
    let run = cron.arguments(["--once", "--job", "release"]).run().await;
    assert!(run.status != Some(0) && !run.stderr.contains("gave up"), "{run:?}");
    service.restart().await;
    assert_eq!(listed(&service, 1).await, ["17 send_again"]);
}
