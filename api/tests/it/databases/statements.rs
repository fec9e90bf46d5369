//! The number of SQL statements per request, as counted by the service itself.

use crate::support::prelude::*;

tests!(both [
    each_request_path_sends_the_documented_number_of_statements,
    a_key_used_by_another_account_costs_the_same_statements: "slow",
    the_call_log_has_every_call_and_no_personal_data,
    a_waiting_duplicate_reads_less_and_less_often,
] postgres [
    responses_do_not_wait_for_the_call_log,
]);

const CALL_LOG: &str = "SELECT count(*) AS n FROM attempt_journal";

/// Statements that `/metrics` itself sends. It reads the job runs, the number of unknown keys, the
/// oldest event for a webhook, the webhooks that are off, the bookings of closed orders, the oldest
/// unknown key and accepted request at risk, the given-up requests, the findings of the refresh
/// job, and the keys that wait for approval.
const METRICS: u64 = 10;

/// The number of statements since the process started. Each call adds [`METRICS`].
pub(crate) async fn statements(service: &Service) -> u64 {
    let metrics = service.get("/metrics").await;
    let line = metrics.text().lines().find_map(|line| {
        line.strip_prefix("reservation_api_sql_statements_total ").map(str::to_owned)
    });
    line.expect("the counter is in the metrics").trim().parse().expect("a number")
}

/// Waits until the service has sent a statement for something else than its metrics. Nothing else
/// may run there.
pub(crate) async fn until_statement_after(mut before: u64, service: &Service) {
    eventually("a statement is sent", async || {
        before += METRICS;
        (statements(service).await > before).then_some(())
    })
    .await;
}

async fn each_request_path_sends_the_documented_number_of_statements(case: &Case) {
    let upstream = case.upstream().await;
    let service = case.api(&upstream).set("SCHEDULER", "off").set("LEASE", "60s").start().await;
    // The first booking of a database is looked up in the background.
    service.post(&case.key(), &case.body()).await.expect_created();
    let found = "SELECT count(found_in_ms) AS n FROM origin_period";
    eventually("it is found", async || (case.database.number(found).await > 0).then_some(())).await;
    let (key, body) = (case.key(), case.body());

    let before = statements(&service).await;
    let first = service.post(&key, &body).await;
    first.expect_created();
    let fresh = statements(&service).await - before - METRICS;
    assert_eq!(fresh, 2, "a fresh request: one claim and one finalize");

    let before = statements(&service).await;
    service.post(&key, &body).await.expect_replay_of(&first);
    assert_eq!(statements(&service).await - before - METRICS, 0, "a replay from memory");

    // A change reads its reservation, claims its key, reads its history, and stores the reservation
    // and the response. A cancellation also stores that its lookup found the booking.
    let before = statements(&service).await;
    let changed =
        service.patch(&first.id(), &case.key(), &first.etag(), &json!({"quantity": 2})).await;
    assert_eq!(
        (changed.status, statements(&service).await - before - METRICS),
        (200, 5),
        "a fresh change"
    );

    let before = statements(&service).await;
    service.delete(&first.id()).await.expect_no_content();
    assert_eq!(statements(&service).await - before - METRICS, 6, "a fresh cancellation");

    // A process that does not know the key tries to claim it, and then reads it.
    let other = case
        .api(&upstream)
        .set("SCHEDULER", "off")
        .set("LEASE", "60s")
        .set("ANSWER_CACHE", "off")
        .start()
        .await;
    for (expected, replay) in [(2, "of an unknown key"), (1, "of a known key")] {
        let before = statements(&other).await;
        other.post(&key, &body).await.expect_replay_of(&first);
        assert_eq!(statements(&other).await - before - METRICS, expected, "a replay {replay}");
    }
}

async fn a_waiting_duplicate_reads_less_and_less_often(case: &Case) {
    let upstream = case.upstream().await;
    let service = case
        .api(&upstream)
        .set("SCHEDULER", "off")
        .set("LEASE", "60s")
        .set("ON_DUPLICATE", "wait")
        .start()
        .await;
    let (key, body) = (case.key(), case.body());
    upstream.on_post(&body, [vec![Barrier("answer"), Answer]]);
    let first = service.post(&key, &body).in_flight();
    upstream.wait_for_post(&body).await;
    let before = statements(&service).await;
    let duplicate = service.post(&key, &body).in_flight();
    sleep_ms(1500).await;
    // The claim, and reads after about 50, 125, 240, 400, 660, 1040 ms. A slower machine reads less
    // often.
    let sent = statements(&service).await - before - METRICS;
    assert!((2..=15).contains(&sent), "{sent} statements");
    upstream.open_barrier("answer");
    duplicate.await.unwrap().expect_replay_of(&first.await.unwrap());
}

/// A caller must not learn whether another account uses the same key. So the service sends the same
/// number of statements in both cases.
async fn a_key_used_by_another_account_costs_the_same_statements(case: &Case) {
    let upstream = case.upstream().await;
    let tokens = "acme:acme-token-1,other:other-token-1";
    let service = case
        .api(&upstream)
        .set("API_TOKENS", tokens)
        .set("SCHEDULER", "off")
        .set("LEASE", "60s")
        .start()
        .await;
    let (used, unused) = (case.key(), case.key());
    service.post(&used, &case.body()).await.expect_created();
    // After this request the token is cached and needs no statement.
    let refresh_token = || service.get("/idempotency-policy").token("other-token-1");
    let cost = async |request: crate::support::client::Request, status: u16| {
        // The service checks a token again every few seconds. The minimum ignores that extra
        // statement.
        let mut minimum = u64::MAX;
        for _ in 0..3 {
            refresh_token().await;
            service.get("/reservations?limit=1").token("other-token-1").await;
            let before = statements(&service).await;
            assert_eq!(request.clone().await.status, status);
            minimum = minimum.min(statements(&service).await - before - METRICS);
        }
        minimum
    };
    let record =
        |key: &str| service.get(&format!("/idempotency-keys/{key}?operation=createReservation"));
    for token in [Some("other-token-1"), Some("wrong"), None] {
        let (with, status) = (
            |request: crate::support::client::Request| {
                token.map_or(request.clone().no_token(), |t| request.token(t))
            },
            if token == Some("other-token-1") { 404 } else { 401 },
        );
        assert_eq!(
            cost(with(record(&used)), status).await,
            cost(with(record(&unused)), status).await,
            "{token:?}"
        );
        if status == 401 {
            let body = case.body();
            let post = |key: &str| with(service.post(key, &body));
            assert_eq!(cost(post(&used), 401).await, cost(post(&unused), 401).await, "{token:?}");
        }
    }
    // A first request of the other account costs the same, whether or not the key was used before.
    let fresh = async |used_before: bool| {
        let mut minimum = u64::MAX;
        for _ in 0..3 {
            let key = case.key();
            if used_before {
                service.post(&key, &case.body()).await.expect_created();
            }
            let before = statements(&service).await;
            service.post(&key, &case.body()).token("other-token-1").await.expect_created();
            minimum = minimum.min(statements(&service).await - before - METRICS);
        }
        minimum
    };
    assert_eq!(fresh(true).await, fresh(false).await);
}

async fn the_call_log_has_every_call_and_no_personal_data(case: &Case) {
    let (upstream, service) = case.start_service().await;
    let (key, body) = (case.key(), changed(&case.body(), json!({"note": "for hanako"})));
    upstream.on_post(&body, [vec![Book, Status(500)], vec![Answer]]);
    let reference = service.settle(&key, &body).await.id();
    // The call log has the booking call, the lookup that found the booking, and the end of the
    // attempt.
    let of_key = format!("{CALL_LOG} WHERE reference = '{reference}'");
    eventually("the journal is written", async || {
        (case.database.number(&of_key).await == 3).then_some(())
    })
    .await;
    let personal =
        format!("{CALL_LOG} WHERE reference || what || result || worker LIKE '%hanako%'");
    assert_eq!(case.database.number(&personal).await, 0);
}

/// The call log is written in the background. Requests succeed even while it cannot be written.
async fn responses_do_not_wait_for_the_call_log(case: &Case) {
    let (_, service) = case.start_service().await;
    let blocked =
        case.database.hold_lock("LOCK TABLE attempt_journal IN ACCESS EXCLUSIVE MODE").await;
    for _ in 0..50 {
        service.post(&case.key(), &case.body()).await.expect_created();
    }
    blocked.release().await;
    let ended = format!("{CALL_LOG} WHERE what = 'attempt'");
    eventually("the journal catches up", async || {
        (case.database.number(&ended).await == 50).then_some(())
    })
    .await;
}
