//! Accepted requests wait in the database. They cost few calls there, and hold up nobody.

use crate::support::prelude::*;

tests!(both [
    a_wrong_token_costs_a_run_few_calls_however_many_wait,
    rejected_orders_hold_up_no_other: "slow",
    a_rejected_item_holds_up_no_other: "slow",
    cron_probes_every_rejected_request_in_turn,
    an_outage_keeps_no_request_in_memory_and_ends_oldest_first,
    operators_see_how_many_wait_and_why_after_two_minutes,
] sqlite [
    a_backlog_does_not_starve_a_caller_who_waits,
    the_job_grows_to_64_workers_while_a_backlog_drains,
    each_overdue_request_is_looked_up_although_lookups_are_slow: "slow",
    a_wrong_token_after_an_outage_pauses_the_tries: "slow",
    a_lasting_rate_limit_keeps_no_request_in_memory: "slow",
]);

const RELEASE: [&str; 3] = ["--once", "--job", "release"];

/// Leaves each request waiting in the database after an outage, and returns their keys.
async fn hand_over(
    case: &Case,
    upstream: &Upstream,
    service: &Service,
    bodies: &[&Value],
) -> Vec<String> {
    upstream.close().await;
    let keys = Vec::from_iter(bodies.iter().map(|_| case.key()));
    for (key, body) in keys.iter().zip(bodies) {
        assert_eq!(service.post(key, body).prefer("respond-async").await.status, 202);
        // Each key gets another time of arrival.
        sleep_ms(2).await;
    }
    case.wait_for_workers().await;
    case.expire_leases().await;
    upstream.open().await;
    keys
}

async fn a_wrong_token_costs_a_run_few_calls_however_many_wait(case: &Case) {
    let (upstream, service) = case.start_without_scheduler().await;
    let bodies = Vec::from_iter((0..150).map(|_| case.body()));
    hand_over(case, &upstream, &service, &Vec::from_iter(&bodies)).await;
    upstream.on_lookup([vec![Status(401)]]);
    case.jobs(&upstream).arguments(RELEASE).run().await;
    assert!((16..75).contains(&upstream.request_count()), "{}", upstream.request_count());

    upstream.on_lookup([]);
    case.expire_leases().await;
    case.jobs(&upstream).arguments(RELEASE).run().await.expect_success();
    assert_eq!(upstream.bookings().len(), 150);
}

/// The outage leaves its circuit breaker open, which lets every 401 through.
async fn a_wrong_token_after_an_outage_pauses_the_tries(case: &Case) {
    let ((upstream, service), body) = (case.start_service().await, case.body());
    upstream.close().await;
    upstream.on_lookup([vec![Status(401)]]);
    upstream.on_post(&body, [vec![Status(401)]]);
    for _ in 0..20 {
        assert_eq!(service.post(&case.key(), &body).prefer("respond-async").await.status, 202);
    }
    let count = async |column: &str| {
        case.database.number(&format!("SELECT count({column}) AS n FROM idempotency_key")).await
    };
    eventually("all fail", async || (count("unsent_failed_at_ms").await >= 8).then_some(())).await;
    assert_eq!(count("unsent_rejections").await, 0, "an outage is no rejection");
    upstream.open().await;
    eventually("they count", async || (count("unsent_rejections").await >= 16).then_some(())).await;
    assert!(upstream.request_count() < 150, "{}", upstream.request_count());
}

async fn rejected_orders_hold_up_no_other(case: &Case) {
    let upstream = case.upstream_with(false, false).await;
    let (service, body) = (case.api(&upstream).set("SCHEDULER", "off").start().await, case.body());
    hand_over(case, &upstream, &service, &[&body; 60]).await;
    let mut scripts = vec![vec![Status(403)]; 50];
    scripts.extend(vec![vec![Answer]; 10].into_iter().chain([vec![Status(403)]]));
    upstream.on_post(&body, scripts);
    case.jobs(&upstream).arguments(RELEASE).run().await;
    assert_eq!(upstream.bookings().len(), 10);
}

/// A wrong token has rejected them all once. Cron then begins each run without any memory.
async fn a_rejected_item_holds_up_no_other(case: &Case) {
    let upstream = case.upstream_with(false, false).await;
    let service = case.api(&upstream).set("SCHEDULER", "off").start().await;
    let (rejected, good) = (case.body(), case.body());
    let bodies = [&[&rejected; 50][..], &[&good], &[&rejected; 50]].concat();
    let keys = hand_over(case, &upstream, &service, &bodies).await;
    case.database.execute("UPDATE idempotency_key SET unsent_rejections = 1").await;
    upstream.on_post(&rejected, [vec![Status(403)]]);
    case.jobs(&upstream).arguments(RELEASE).run().await;
    assert_eq!(service.key_state(&keys[50]).await.unwrap(), "completed");
    assert!(upstream.posts(&rejected).len() < 50, "the job went through the rejected item");
}

/// The probes by item begin with the first items in each run, and the random one misses the oldest.
async fn cron_probes_every_rejected_request_in_turn(case: &Case) {
    let upstream = case.upstream_with(false, false).await;
    let service = case.api(&upstream).set("SCHEDULER", "off").start().await;
    let bodies = ["Z", "A", "B", "C"].map(|item| changed(&case.body(), json!({"item_code": item})));
    let keys = hand_over(case, &upstream, &service, &Vec::from_iter(&bodies)).await;
    case.database.execute("UPDATE idempotency_key SET unsent_rejections = 1").await;
    bodies[1..].iter().for_each(|body| upstream.on_post(body, [vec![Status(403)]]));
    case.jobs(&upstream).arguments(RELEASE).run().await;
    assert_eq!(service.key_state(&keys[0]).await.unwrap(), "completed");
}

async fn each_overdue_request_is_looked_up_although_lookups_are_slow(case: &Case) {
    let ((upstream, service), body) = (case.start_without_scheduler().await, case.body());
    hand_over(case, &upstream, &service, &[&body; 5]).await;
    case.database.execute("UPDATE idempotency_key SET retry_until_ms = accepted_at_ms + 1").await;
    upstream.on_lookup([vec![Delay(1000), Answer]]);
    let job = case.jobs(&upstream).set("BOOKING_CONCURRENCY", 1).set("ANSWER_WITHIN", "60s");
    job.arguments(RELEASE).run().await.expect_success();
    assert_eq!((upstream.requests("GET").len(), upstream.requests("POST").len()), (5, 0));
}

async fn a_lasting_rate_limit_keeps_no_request_in_memory(case: &Case) {
    let ((upstream, service), body) = (case.start_without_scheduler().await, case.body());
    upstream.on_post(&body, [vec![Busy(429, "3600")]]);
    for _ in 0..5 {
        assert_eq!(service.post(&case.key(), &body).prefer("respond-async").await.status, 202);
    }
    case.wait_for_workers().await;
    assert!(service.metrics().await.contains("reservation_api_booking_gate_waiting 0\n"));
}

async fn an_outage_keeps_no_request_in_memory_and_ends_oldest_first(case: &Case) {
    let upstream = case.upstream().await;
    let service = case.api(&upstream).set("SCHEDULER", "off").start().await;
    let bodies = Vec::from_iter((0..20).map(|_| case.body()));
    hand_over(case, &upstream, &service, &Vec::from_iter(&bodies)).await;
    assert!(service.metrics().await.contains("reservation_api_booking_gate_waiting 0\n"));
    case.jobs(&upstream).set("RECOVERY_CALLS", 1).arguments(RELEASE).run().await.expect_success();
    let sent = upstream.requests("POST").into_iter().map(|post| post.body["item_code"].clone());
    assert!(sent.eq(bodies.iter().map(|body| body["item_code"].clone())));
}

async fn operators_see_how_many_wait_and_why_after_two_minutes(case: &Case) {
    let (upstream, service) = case.start_without_scheduler().await;
    let body = case.body();
    upstream.on_post(&body, [vec![Status(401)]]);
    for _ in 0..3 {
        assert_eq!(service.post(&case.key(), &body).prefer("respond-async").await.status, 202);
    }
    case.wait_for_workers().await;
    let list = async || case.jobs(&upstream).arguments(["attention", "list"]).run().await.stdout;
    assert_eq!(list().await, "nothing needs a person\n");

    let older = "UPDATE idempotency_key SET unsent_failed_at_ms = unsent_failed_at_ms - 120000, \
         lease_until_ms = 1";
    case.database.execute(older).await;
    let listed = list().await;
    assert!(listed.contains("3 accepted requests wait") && listed.contains("401"), "{listed}");
    let entry = &service.get("/operator/attention").unchecked().await.json()["items"][0];
    assert_eq!((&entry["kind"], &entry["count"]), (&json!("requests_waiting"), &json!(3)));
    let metrics = service.metrics().await;
    assert!(metrics.contains("reservation_api_oldest_lapsed_lease_seconds 0"), "{metrics}");

    // A key inside its in-flight window does not count.
    let sent = "UPDATE idempotency_key SET unsent_attempt = NULL, \
         maybe_sent_until_ms = created_at_ms + 3600000";
    case.database.execute(sent).await;
    assert_eq!(list().await, "nothing needs a person\n");
}

async fn a_backlog_does_not_starve_a_caller_who_waits(case: &Case) {
    let upstream = case.upstream_with(false, false).await;
    let (body, first) = (case.body(), case.api(&upstream).set("SCHEDULER", "off").start().await);
    hand_over(case, &upstream, &first, &[&body; 6]).await;
    upstream.on_post(&body, [vec![Barrier("go on"), Answer]]);
    let setup = case.api(&upstream).set("BOOKING_CONCURRENCY", 1).set("BOOKING_TIMEOUT", "60s");
    let service = setup.set("ANSWER_WITHIN", "60s").start().await;
    let until_waiting = async |count: u8| {
        let line = format!("reservation_api_booking_gate_waiting {count}\n");
        eventually(&line, async || service.metrics().await.contains(&line).then_some(())).await;
    };
    until_waiting(5).await;
    let caller = service.post(&case.key(), &changed(&body, json!({"quantity": 2}))).in_flight();
    until_waiting(6).await;
    upstream.open_barrier("go on");
    caller.await.unwrap().expect_created();
    let position = upstream.posts(&body).iter().position(|post| post.body["quantity"] == 2);
    assert!(position <= Some(2), "{position:?}");
}

/// The job gains one worker per outcome, so 70 bookings would allow more than 64.
async fn the_job_grows_to_64_workers_while_a_backlog_drains(case: &Case) {
    let upstream = case.upstream_with(false, false).await;
    let (service, body) = (case.api(&upstream).set("SCHEDULER", "off").start().await, case.body());
    hand_over(case, &upstream, &service, &[&body; 140]).await;
    upstream.on_post(&body, vec![vec![Answer]; 70].into_iter().chain([vec![Silence]]));
    let job = case.jobs(&upstream).set("BOOKING_CONCURRENCY", "off").set("BOOKING_TIMEOUT", "60s");
    let job = job.set("ANSWER_WITHIN", "60s").arguments(RELEASE).spawn();
    eventually("64 calls wait for a response", async || {
        (upstream.posts(&body).len() >= 70 + 64).then_some(())
    })
    .await;
    let leased = "SELECT count(*) AS n FROM idempotency_key \
         WHERE lease_until_ms IS NOT NULL AND lease_ended_at_ms IS NULL";
    assert_eq!(case.database.number(leased).await, 64);
    job.kill_9();
}
