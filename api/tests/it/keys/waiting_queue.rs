//! Accepted requests wait in the database. They cost few calls there, and hold up nobody.

use std::time::Instant;

use crate::support::prelude::*;

tests!(both [
    an_order_that_got_one_403_is_booked_among_a_hundred_that_always_do: "slow",
    orders_that_always_get_500_take_no_other_accounts_probes: "slow",
    accounts_take_turns_and_a_last_minute_goes_first,
    a_wrong_token_costs_one_try_per_permit_and_second_and_one_log_line: "slow",
    a_callers_retry_does_not_wait_for_the_pause,
    a_closed_port_costs_one_probe_per_second: "slow",
    a_cancellation_goes_first_when_an_outage_ends: "slow",
    a_cancellation_goes_first_in_a_new_process,
    a_cancellation_that_always_fails_holds_nothing_up: "slow",
    orders_that_expire_in_an_outage_need_no_final_check: "slow",
    a_backlog_that_drains_is_not_said_to_fail,
    an_outage_keeps_no_request_in_memory_and_ends_oldest_first,
    operators_see_how_many_wait_and_why_after_two_minutes,
] sqlite [
    a_backlog_does_not_starve_a_caller_who_waits,
    the_job_grows_to_64_workers_while_a_backlog_drains,
    each_overdue_request_is_looked_up_although_lookups_are_slow: "slow",
    a_401_ends_an_outage_for_the_queue: "slow",
    each_request_has_its_turn_as_the_probe: "slow",
    accounts_take_turns_at_the_probes: "slow",
    orders_that_fail_in_their_last_minute_starve_no_other: "slow",
    a_last_minute_does_not_wait_for_all_cancellations: "slow",
    a_probe_without_lookups_waits_for_all_cancellations: "slow",
    a_failing_cancellation_is_not_tried_before_each_order: "slow",
    a_lasting_rate_limit_keeps_no_request_in_memory: "slow",
] postgres [
    a_deadline_that_passes_during_the_last_check_needs_no_final_check,
]);

const TOKENS: &str = "acme:acme-token-1,shop:shop-token-1";
const ATTEMPTS: &str = "SELECT CAST(sum(attempt) AS bigint) AS n FROM idempotency_key";
const RELEASE: [&str; 3] = ["--once", "--job", "release"];

/// Leaves each request waiting in the database after an outage, and returns their keys.
async fn hand_over(
    case: &Case,
    upstream: &Upstream,
    service: &Service,
    bodies: &[&Value],
) -> Vec<String> {
    upstream.close().await;
    let keys = accept(case, service, None, bodies).await;
    case.wait_for_workers().await;
    upstream.open().await;
    keys
}

/// Gets a 202 for each body, and returns the keys.
async fn accept(
    case: &Case,
    service: &Service,
    account: Option<&str>,
    bodies: &[&Value],
) -> Vec<String> {
    let keys = Vec::from_iter(bodies.iter().map(|_| case.key()));
    for (key, body) in keys.iter().zip(bodies) {
        let mut post = service.post(key, body).prefer("respond-async");
        if let Some(account) = account {
            post = post.token(&format!("{account}-token-1"));
        }
        assert_eq!(post.await.status, 202);
        // Each key gets another time of arrival.
        sleep_ms(2).await;
    }
    keys
}

async fn until_at_least(case: &Case, count: i64, sql: &str) {
    eventually(sql, async || (case.database.number(sql).await >= count).then_some(())).await;
}

/// Counts the seconds that have begun. A busy machine only raises a limit that is based on it.
fn seconds_since(began: Instant) -> i64 {
    i64::try_from(began.elapsed().as_secs()).unwrap() + 1
}

async fn an_order_that_got_one_403_is_booked_among_a_hundred_that_always_do(case: &Case) {
    let upstream = case.upstream_with(false, false).await;
    let service = case.api(&upstream).set("SCHEDULER", "off").start().await;
    let body = case.body();
    let good = changed(&body, json!({"quantity": 2}));
    let bodies = [&[&body; 90][..], &[&good], &[&body; 10]].concat();
    let keys = hand_over(case, &upstream, &service, &bodies).await;
    let limit = "UPDATE idempotency_key SET retry_until_ms = (SELECT max(lease_ended_at_ms) + 60000 \
         FROM idempotency_key) WHERE reference = (SELECT reference FROM idempotency_key \
         ORDER BY created_at_ms LIMIT 1 OFFSET 90)";
    case.database.execute(limit).await;
    // All have the same item, so each gets 403 in the first round.
    upstream.on_post(&body, [vec![Status(403)]]);
    let _jobs = case.jobs(&upstream).spawn();
    let tries = || upstream.posts(&body).iter().filter(|post| post.body["quantity"] == 2).count();
    eventually("it is tried again", async || (tries() >= 2).then_some(())).await;
    // Without their pauses, the first few would get all tries.
    until_at_least(case, 2, "SELECT min(attempt) AS n FROM idempotency_key").await;
    upstream.on_post(&body, []);
    service.wait_for_state(&keys[90], "completed").await;
}

async fn orders_that_always_get_500_take_no_other_accounts_probes(case: &Case) {
    let upstream = case.upstream().await;
    let api = case.api(&upstream).set("SCHEDULER", "off").set("API_TOKENS", TOKENS);
    let service = api.start().await;
    let failing = Vec::from_iter((0..40).map(|_| case.body()));
    let good = case.body();
    failing.iter().for_each(|body| upstream.on_post(body, [vec![Status(500)]]));
    upstream.close().await;
    accept(case, &service, Some("acme"), &Vec::from_iter(&failing)).await;
    accept(case, &service, Some("shop"), &[&good]).await;
    case.wait_for_workers().await;
    upstream.open().await;
    // The good order is not due until the others have opened the circuit breaker.
    let due_at =
        |ms| format!("UPDATE idempotency_key SET lease_until_ms = {ms} WHERE account = 'shop'");
    case.database.execute(&due_at("created_at_ms * 2")).await;
    let _jobs = case.jobs(&upstream).set("BOOKING_TIMEOUT", "3s").spawn();
    let tried = || failing.iter().filter(|body| !upstream.posts(body).is_empty()).count();
    eventually("the breaker opens", async || (tried() >= 9).then_some(())).await;
    case.database.execute(&due_at("created_at_ms")).await;
    upstream.wait_for_booking(&good).await;
    assert!(tried() < 25, "{}", tried());
}

async fn accounts_take_turns_and_a_last_minute_goes_first(case: &Case) {
    let upstream = case.upstream_with(false, false).await;
    let api = case.api(&upstream).set("SCHEDULER", "off").set("API_TOKENS", TOKENS);
    let service = api.start().await;
    upstream.close().await;
    for (account, items) in [("acme", &["a1", "a2", "a3", "a4", "a5"][..]), ("shop", &["s1", "s2"])]
    {
        let bodies = items.iter().map(|item| changed(&case.body(), json!({"item_code": item})));
        accept(case, &service, Some(account), &Vec::from_iter(&Vec::from_iter(bodies))).await;
    }
    case.wait_for_workers().await;
    upstream.open().await;
    let limit = "UPDATE idempotency_key SET retry_until_ms = accepted_at_ms + 60000 \
         WHERE unsent_item = 'a4'";
    case.database.execute(limit).await;
    case.jobs(&upstream).set("RECOVERY_CALLS", 1).arguments(RELEASE).run().await.expect_success();
    let sent = upstream.bookings().into_iter().map(|booking| booking.item_code);
    assert_eq!(Vec::from_iter(sent), ["a4", "s1", "a1", "s2", "a2", "a3", "a5"]);
}

async fn a_wrong_token_costs_one_try_per_permit_and_second_and_one_log_line(case: &Case) {
    let ((upstream, service), body) = (case.start_without_scheduler().await, case.body());
    hand_over(case, &upstream, &service, &[&body; 24]).await;
    upstream.on_lookup([vec![Status(401)]]);
    let began = Instant::now();
    let jobs = case.jobs(&upstream).set("RUST_LOG", "info").spawn();
    until_at_least(case, 4, "SELECT min(attempt) AS n FROM idempotency_key").await;
    let calls = i64::try_from(upstream.request_count()).unwrap();
    assert!(calls <= 8 * seconds_since(began), "{calls}");
    for (text, lines) in
        [("check BOOKING_URL and BOOKING_TOKEN", 1), ("inconclusive", 1), ("attempt ended", 0)]
    {
        let count = i64::try_from(jobs.log().matches(text).count()).unwrap();
        assert!(
            (lines..=lines * (seconds_since(began) / 60 + 1)).contains(&count),
            "{text}: {count}"
        );
    }
    let entries =
        |attempt| format!("SELECT count(*) AS n FROM attempt_journal WHERE attempt = {attempt}");
    until_at_least(case, 1, &entries(4)).await;
    assert_eq!(case.database.number(&entries(3)).await, 0);

    upstream.on_lookup([]);
    eventually("all are booked", async || (upstream.bookings().len() == 24).then_some(())).await;
}

async fn a_callers_retry_does_not_wait_for_the_pause(case: &Case) {
    let ((upstream, service), body) = (case.start_without_scheduler().await, case.body());
    upstream.on_post(&body, [vec![Status(403)], vec![Answer]]);
    let keys = accept(case, &service, None, &[&body]).await;
    case.wait_for_workers().await;
    let pause = "SELECT lease_until_ms - created_at_ms AS n FROM idempotency_key";
    assert!(case.database.number(pause).await >= 2000);
    case.database.execute("UPDATE idempotency_key SET lease_until_ms = created_at_ms * 2").await;
    case.jobs(&upstream).arguments(RELEASE).run().await.expect_success();
    assert_eq!(upstream.posts(&body).len(), 1);
    service.post(&keys[0], &body).await.expect_created();
}

async fn a_closed_port_costs_one_probe_per_second(case: &Case) {
    let ((upstream, service), body) = (case.start_without_scheduler().await, case.body());
    hand_over(case, &upstream, &service, &[&body; 30]).await;
    upstream.close().await;
    let began = Instant::now();
    let jobs = case.jobs(&upstream).set("RUST_LOG", "info").spawn();
    // The first batch finds the outage.
    until_at_least(case, 30 + 8 + 5, ATTEMPTS).await;
    let probes = case.database.number(ATTEMPTS).await - 30 - 8;
    assert!(probes <= seconds_since(began), "{probes}");
    assert!(!jobs.log().contains("attempt ended"));
    upstream.open().await;
    eventually("all are booked", async || (upstream.bookings().len() == 30).then_some(())).await;
}

/// The outage leaves its circuit breaker open, which lets every 401 through.
async fn a_401_ends_an_outage_for_the_queue(case: &Case) {
    let ((upstream, service), body) = (case.start_service().await, case.body());
    upstream.close().await;
    upstream.on_lookup([vec![Status(401)], vec![Barrier("go on"), Status(401)]]);
    upstream.on_post(&body, [vec![Status(401)]]);
    accept(case, &service, None, &[&body; 20]).await;
    until_at_least(case, 20, "SELECT count(unsent_failed_at_ms) AS n FROM idempotency_key").await;
    upstream.open().await;
    let leased = "SELECT count(*) AS n FROM idempotency_key WHERE lease_ended_at_ms IS NULL";
    until_at_least(case, 8, leased).await;
}

/// Books a room, and then cancels its order and hands another over while the port is closed. The
/// next check of the cancelled order is far away, as after a long outage.
async fn cancel_and_rebook_in_an_outage(
    case: &Case,
    upstream: &Upstream,
    service: &Service,
) -> Value {
    let room = case.body();
    let order = json!({"client_reference": "order-1"});
    service.post(&case.key(), &changed(&room, order.clone())).await.expect_created();
    upstream.close().await;
    assert!(service.request("POST", "/reservations/cancel").json(&order).await.status >= 500);
    let next = changed(&room, json!({"client_reference": "order-2"}));
    accept(case, service, None, &[&next]).await;
    case.wait_for_workers().await;
    upstream.on_post(&room, [vec![Barrier("go on"), Answer]]);
    postpone_the_cancellation(case).await;
    room
}

async fn postpone_the_cancellation(case: &Case) {
    case.database.execute("UPDATE closed_order SET next_check_at_ms = closed_at_ms * 2").await;
}

async fn is_room_free_at_the_next_booking(upstream: &Upstream, room: &Value) -> bool {
    eventually("the booking goes out", async || (upstream.posts(room).len() == 2).then_some(()))
        .await;
    let is_free = upstream.bookings()[0].cancelled;
    upstream.open_barrier("go on");
    is_free
}

async fn a_cancellation_goes_first_when_an_outage_ends(case: &Case) {
    let (upstream, service) = case.start_without_scheduler().await;
    let room = cancel_and_rebook_in_an_outage(case, &upstream, &service).await;
    upstream.on_change([vec![Delay(500), Answer]]);
    let _jobs = case.jobs(&upstream).spawn();
    let probes = "SELECT max(attempt) AS n FROM idempotency_key";
    until_at_least(case, 4, probes).await;
    postpone_the_cancellation(case).await;
    upstream.open().await;
    assert!(is_room_free_at_the_next_booking(&upstream, &room).await);
}

async fn a_cancellation_goes_first_in_a_new_process(case: &Case) {
    let upstream = case.upstream_with(false, false).await;
    let service = case.api(&upstream).set("SCHEDULER", "off").start().await;
    let room = cancel_and_rebook_in_an_outage(case, &upstream, &service).await;
    upstream.on_change([vec![Delay(500), Answer]]);
    upstream.open().await;
    let _jobs = case.jobs(&upstream).arguments(RELEASE).spawn();
    assert!(is_room_free_at_the_next_booking(&upstream, &room).await);
}

/// Its worker repeats the call for ten minutes.
async fn a_cancellation_that_always_fails_holds_nothing_up(case: &Case) {
    let upstream = case.upstream().await;
    let api = case.api(&upstream).set("SCHEDULER", "off").set("BOOKING_TIMEOUT", "3s");
    let service = api.start().await;
    let room = cancel_and_rebook_in_an_outage(case, &upstream, &service).await;
    upstream.on_change([vec![Status(500)]]);
    upstream.open().await;
    let _jobs =
        case.jobs(&upstream).set("BOOKING_TIMEOUT", "3s").set("ANSWER_WITHIN", "10m").spawn();
    assert!(!is_room_free_at_the_next_booking(&upstream, &room).await);
    assert!(!upstream.requests("DELETE").is_empty());
}

/// Only a final release sends its event.
const FINALLY_RELEASED: &str = "SELECT count(*) AS n FROM idempotency_key WHERE state = 'released' AND next_look_at_ms IS NULL";

async fn orders_that_expire_in_an_outage_need_no_final_check(case: &Case) {
    let (upstream, service) = case.start_service().await;
    upstream.close().await;
    for number in 0..200 {
        let body = changed(&case.body(), json!({"client_reference": format!("order-{number}")}));
        let post = service.post(&case.key(), &body).prefer("respond-async, retry-for=3");
        assert_eq!(post.await.status, 202);
    }
    until_at_least(case, 200, FINALLY_RELEASED).await;
}

/// A lock keeps the worker from reading whether the order is closed.
async fn a_deadline_that_passes_during_the_last_check_needs_no_final_check(case: &Case) {
    let (upstream, service) = case.start_without_scheduler().await;
    let body = changed(&case.body(), json!({"client_reference": "order-1"}));
    hand_over(case, &upstream, &service, &[&body]).await;
    upstream.on_lookup([vec![Barrier("go on"), Answer], vec![Status(503)]]);
    let limit =
        "UPDATE idempotency_key SET retry_until_ms = extract(epoch FROM now()) * 1000 + 3000";
    case.database.execute(limit).await;
    let _jobs = case.jobs(&upstream).spawn();
    eventually("it is looked up", async || upstream.requests("GET").pop()).await;
    let lock = case.database.hold_lock("LOCK TABLE closed_order").await;
    upstream.open_barrier("go on");
    sleep_ms(3100).await;
    lock.release().await;
    until_at_least(case, 1, FINALLY_RELEASED).await;
    assert_eq!(upstream.posts(&body).len(), 0);
}

async fn a_backlog_that_drains_is_not_said_to_fail(case: &Case) {
    let upstream = case.upstream_with(false, false).await;
    let (service, body) = (case.api(&upstream).set("SCHEDULER", "off").start().await, case.body());
    hand_over(case, &upstream, &service, &[&body; 12]).await;
    let columns =
        ["created_at_ms", "lease_until_ms", "unsent_failed_at_ms", "unsent_last_failed_at_ms"];
    let older = columns.map(|column| format!("{column} = {column} - 138000")).join(", ");
    case.database.execute(&format!("UPDATE idempotency_key SET {older}")).await;
    let list = async || case.jobs(&upstream).arguments(["attention", "list"]).run().await.stdout;
    assert!(list().await.contains("12 accepted requests wait"));

    // One is booked, some are in flight, and the others still queue.
    upstream.on_post(&body, [vec![Answer], vec![Silence]]);
    let _jobs =
        case.jobs(&upstream).set("BOOKING_TIMEOUT", "60s").set("ANSWER_WITHIN", "60s").spawn();
    until_at_least(case, 1, "SELECT count(*) AS n FROM reservation").await;
    assert_eq!(list().await, "nothing needs a person\n");
    let metrics = service.metrics().await;
    assert!(metrics.contains("reservation_api_oldest_promise_at_risk_seconds 0"), "{metrics}");

    // A request that still fails counts, although others are booked.
    let paused = "UPDATE idempotency_key SET lease_until_ms = created_at_ms * 2 \
         WHERE lease_ended_at_ms IS NOT NULL";
    case.database.execute(paused).await;
    assert!(list().await.contains("11 accepted requests wait"));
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

/// Otherwise one request whose lookups always fail would keep an outage going.
async fn each_request_has_its_turn_as_the_probe(case: &Case) {
    let (upstream, service) = case.start_without_scheduler().await;
    let bodies = Vec::from_iter((0..12).map(|_| case.body()));
    hand_over(case, &upstream, &service, &Vec::from_iter(&bodies)).await;
    upstream.close().await;
    let _jobs = case.jobs(&upstream).spawn();
    // The first batch has eight, so only the probes can reach the last one.
    until_at_least(case, 2, "SELECT min(attempt) AS n FROM idempotency_key").await;
    upstream.open().await;
    eventually("all are booked", async || (upstream.bookings().len() == 12).then_some(())).await;
}

async fn accounts_take_turns_at_the_probes(case: &Case) {
    let upstream = case.upstream().await;
    let api = case.api(&upstream).set("SCHEDULER", "off").set("API_TOKENS", TOKENS);
    let (service, body) = (api.start().await, case.body());
    upstream.close().await;
    accept(case, &service, Some("acme"), &[&body; 5]).await;
    accept(case, &service, Some("shop"), &[&case.body()]).await;
    case.wait_for_workers().await;
    let _jobs = case.jobs(&upstream).set("RECOVERY_CALLS", 1).spawn();
    until_at_least(case, 5, "SELECT attempt AS n FROM idempotency_key WHERE account = 'shop'")
        .await;
}

async fn orders_that_fail_in_their_last_minute_starve_no_other(case: &Case) {
    let upstream = case.upstream_with(false, false).await;
    let service = case.api(&upstream).set("SCHEDULER", "off").start().await;
    let (failing, good) = (case.body(), case.body());
    hand_over(case, &upstream, &service, &[&[&failing; 30][..], &[&good]].concat()).await;
    upstream.on_post(&failing, [vec![Status(403)]]);
    let limit = format!(
        "UPDATE idempotency_key SET retry_until_ms = {} WHERE unsent_item = '{}'",
        jiff::Timestamp::now().as_millisecond() + 59_000,
        failing["item_code"].as_str().unwrap()
    );
    case.database.execute(&limit).await;
    let _jobs = case.jobs(&upstream).set("RECOVERY_CALLS", 4).spawn();
    upstream.wait_for_booking(&good).await;
    let given_up = "SELECT count(*) AS n FROM idempotency_key WHERE state = 'released'";
    assert_eq!(case.database.number(given_up).await, 0);
}

/// Books 30 orders. Then it cancels them and hands another over, while the port is closed.
async fn cancel_thirty_in_an_outage(case: &Case) -> (Upstream, Value) {
    let upstream = case.upstream_with(false, false).await;
    let service = case.api(&upstream).set("SCHEDULER", "off").start().await;
    let orders = Vec::from_iter((0..30).map(|n| json!({"client_reference": format!("order-{n}")})));
    for order in &orders {
        service.post(&case.key(), &changed(&case.body(), order.clone())).await.expect_created();
    }
    upstream.close().await;
    let cancel = async |order| service.request("POST", "/reservations/cancel").json(order).await;
    together(orders.iter().map(cancel)).await;
    let next = case.body();
    hand_over(case, &upstream, &service, &[&next]).await;
    (upstream, next)
}

async fn a_last_minute_does_not_wait_for_all_cancellations(case: &Case) {
    let (upstream, urgent) = cancel_thirty_in_an_outage(case).await;
    let limit = format!(
        "UPDATE idempotency_key SET retry_until_ms = {} WHERE state = 'in_progress'",
        jiff::Timestamp::now().as_millisecond() + 59_000
    );
    case.database.execute(&limit).await;
    upstream.on_change([vec![Delay(700), Answer]]);
    let _jobs = case.jobs(&upstream).set("RECOVERY_CALLS", 2).set("BOOKING_TIMEOUT", "4s").spawn();
    upstream.wait_for_booking(&urgent).await;
    assert!(upstream.requests("DELETE").len() < 30);
}

/// Such a probe books, and the cancellations take longer than `BOOKING_TIMEOUT`.
async fn a_probe_without_lookups_waits_for_all_cancellations(case: &Case) {
    let (upstream, next) = cancel_thirty_in_an_outage(case).await;
    upstream.close().await;
    upstream.on_change([vec![Delay(700), Answer]]);
    let jobs = case.jobs(&upstream).set("RECOVERY_CALLS", 2).set("BOOKING_TIMEOUT", "8s").spawn();
    // The outage must end between two probes. One that is under way would book immediately.
    let put_back = "SELECT count(*) AS n FROM idempotency_key \
         WHERE unsent_item > '' AND attempt >= 3 AND lease_ended_at_ms IS NOT NULL";
    eventually("a probe has failed", async || {
        case.pause(&jobs).await;
        let has_failed = case.database.number(put_back).await == 1;
        if !has_failed {
            jobs.resume();
        }
        has_failed.then_some(())
    })
    .await;
    // The job may have begun its next round of cancellations, which would then pause.
    case.database.execute("UPDATE closed_order SET next_check_at_ms = 1").await;
    upstream.open().await;
    jobs.resume();
    upstream.wait_for_booking(&next).await;
    assert!(upstream.requests("DELETE").len() >= 30, "{}", jobs.log());
}

async fn a_failing_cancellation_is_not_tried_before_each_order(case: &Case) {
    let upstream = case.upstream_with(false, false).await;
    let service = case.api(&upstream).set("SCHEDULER", "off").start().await;
    let room = cancel_and_rebook_in_an_outage(case, &upstream, &service).await;
    upstream.on_change([vec![Status(403)]]);
    upstream.open().await;
    let _jobs = case.jobs(&upstream).spawn();
    assert!(!is_room_free_at_the_next_booking(&upstream, &room).await);
    case.wait_for_workers().await;
    postpone_the_cancellation(case).await;
    // The job finds the queue empty.
    sleep_ms(2500).await;
    let (tries, body) = (upstream.requests("DELETE").len(), case.body());
    upstream.on_post(&body, [vec![Status(403)], vec![Answer]]);
    accept(case, &service, None, &[&body]).await;
    upstream.wait_for_booking(&body).await;
    assert_eq!(upstream.requests("DELETE").len(), tries);
}
