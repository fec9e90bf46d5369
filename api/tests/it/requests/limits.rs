//! Limits that protect callers from each other.

use crate::common::wire::UnframedBody;
use crate::support::prelude::*;
use std::time::Duration;

tests!(both [
    the_rate_limit_counts_neither_replays_nor_refusals,
] sqlite [
    a_long_request_gets_a_short_problem,
    requests_that_fill_the_memory_lock_no_operator_out,
    slow_and_endless_senders_do_not_affect_other_callers: "slow",
    a_spike_can_connect_while_the_process_gets_no_processor: "needs Linux",
]);

async fn a_spike_can_connect_while_the_process_gets_no_processor(case: &Case) {
    let (_upstream, service) = case.start_service().await;
    case.pause(&service).await;
    let mut wires = Vec::new();
    for _ in 0..200 {
        wires.push(service.get("/health/live").send().await.expect("a connection"));
    }
    service.resume();
    for mut wire in wires {
        assert_eq!(Reply::new(wire.read(UnframedBody::UntilClose).await.unwrap()).status, 200);
    }
}

/// While the booking system hangs, its callers fill the memory. That is when operators need the
/// console.
async fn requests_that_fill_the_memory_lock_no_operator_out(case: &Case) {
    let upstream = case.upstream().await;
    let setup = case.api(&upstream).set("REQUEST_MEMORY", "1MiB").set("BOOKING_CONCURRENCY", "off");
    let service = setup.set("BOOKING_TIMEOUT", "60s").set("ANSWER_WITHIN", "60s").start().await;
    let mut waiting = Vec::new();
    for _ in 0..10 {
        let body = case.body();
        upstream.on_post(&body, [vec![Barrier("go on"), Answer]]);
        waiting.push(service.post(&case.key(), &body).in_flight());
        upstream.wait_for_post(&body).await;
    }
    service.post(&case.key(), &case.body()).await.expect_problem(429, "too-many-requests");
    assert_eq!(service.get("/operator/summary").unchecked().await.status, 200);
    upstream.open_barrier("go on");
    for reply in waiting {
        reply.await.unwrap().expect_created();
    }
}

async fn a_long_request_gets_a_short_problem(case: &Case) {
    let (_, service) = case.start_service().await;
    let misspelled = service.get("/reservations?lmit=1").await;
    misspelled.expect_problem(400, "request-invalid");
    assert!(misspelled.text().contains("`lmit`"), "{misspelled:?}");
    let refused = service.get(&format!("/reservations?{}", "a&".repeat(30_000))).await;
    refused.expect_problem(400, "request-invalid");
    assert_eq!(refused.json()["errors"].as_array().unwrap().len(), 32);
    let name = "x".repeat(20_000);
    let refused = service.post(&case.key(), &json!({&name: 1, "a": {&name: 1}})).await;
    refused.expect_problem(400, "request-invalid");
    assert!(refused.body().len() < 64 * 1024, "{}", refused.body().len());
}

async fn slow_and_endless_senders_do_not_affect_other_callers(case: &Case) {
    let upstream = case.upstream().await;
    let service = case.api(&upstream).set("BODY_TIMEOUT", "6s").start().await;
    let post = |_| {
        service
            .request("POST", "/reservations")
            .key(&case.key())
            .header("Content-Type", "application/json")
    };
    for _ in 0..100 {
        service.post(&case.key(), &case.body()).await.expect_created();
    }
    let idle_kib = service.peak_memory_kib().unwrap_or_default();

    let senders: Vec<_> = (0..100)
        .map(|n| {
            let request = post(n).header("Content-Length", "60000");
            tokio::spawn(async move {
                let mut wire = request.send().await.unwrap();
                while wire.write(b" ").await.is_ok() {
                    if let Ok(message) = tokio::time::timeout(
                        Duration::from_secs(1),
                        wire.read(UnframedBody::UntilClose),
                    )
                    .await
                    {
                        return message.ok().map(Reply::new);
                    }
                }
                None
            })
        })
        .collect();
    let endless: Vec<_> = (0..20)
        .map(|n| {
            let request = post(n).header("Transfer-Encoding", "chunked");
            tokio::spawn(async move {
                let mut wire = request.send().await.unwrap();
                let chunk = [b"4000\r\n".as_slice(), &[b' '; 0x4000], b"\r\n"].concat();
                while wire.write(&chunk).await.is_ok() {
                    tokio::time::sleep(Duration::from_millis(20)).await;
                }
                wire.read(UnframedBody::UntilClose).await.ok().map(Reply::new)
            })
        })
        .collect();

    while !senders.iter().all(tokio::task::JoinHandle::is_finished) {
        service.post(&case.key(), &case.body()).await.expect_created();
        sleep_ms(10).await;
    }
    for sender in senders {
        sender.await.unwrap().expect("a response").expect_problem(408, "request-timeout");
    }
    for sender in endless {
        // This sender does not read while it writes, so it may lose the response with the
        // connection.
        if let Some(reply) = sender.await.unwrap() {
            // On a very slow machine, the body times out before it reaches the size limit.
            match reply.status {
                408 => reply.expect_problem(408, "request-timeout"),
                _ => reply.expect_problem(413, "body-too-large"),
            };
        }
    }
    let peak_kib = service.peak_memory_kib().unwrap_or_default();
    // 100 bodies of at most 64 KiB take 6 MiB. A single endless body would exceed this bound within
    // seconds if it were buffered.
    assert!(peak_kib < idle_kib + 64 * 1024, "{idle_kib} KiB before, {peak_kib} KiB at the peak");
}

async fn the_rate_limit_counts_neither_replays_nor_refusals(case: &Case) {
    let upstream = case.upstream().await;
    let tokens = "acme:acme-token-1,other:other-token-1";
    let service =
        case.api(&upstream).set("RATE_LIMIT", "3/h").set("API_TOKENS", tokens).start().await;
    let (key, body) = (case.key(), case.body());
    let first = service.post(&key, &body).await;
    first.expect_created();
    for _ in 0..20 {
        service.post(&key, &body).await.expect_replay_of(&first);
        service
            .post(&key, &changed(&body, json!({"quantity": 2})))
            .await
            .expect_problem(422, "key-reused");
        service
            .request("POST", "/reservations")
            .key(&case.key())
            .body("{")
            .await
            .expect_problem(400, "request-invalid");
        // A request that is refused because of the reservation creates no key, so it does not
        // count.
        let change = json!({"quantity": 2});
        service
            .patch(&first.id(), &case.key(), "\"old\"", &change)
            .await
            .expect_problem(412, "version-stale");
        service
            .patch(&case.key(), &case.key(), "*", &change)
            .await
            .expect_problem(404, "not-found");
    }
    // Ten requests at the same time under one key count as one new key. After an unclaim the key
    // counts again.
    let (at_once, item) = (case.key(), case.body());
    upstream.on_post(&item, [vec![Busy(429, "1")], vec![Delay(300), Answer]]);
    service.post(&at_once, &item).await.expect_problem(503, "booking-system-busy");
    let statuses: Vec<_> = together((0..10).map(|_| service.post(&at_once, &item)))
        .await
        .iter()
        .map(|reply| reply.status)
        .collect();
    assert!(
        statuses.contains(&201) && statuses.iter().all(|status| matches!(status, 201 | 409)),
        "{statuses:?}"
    );
    let limited = service.post(&case.key(), &case.body()).await;
    limited.expect_problem(429, "too-many-requests");
    assert!((3000..=3601).contains(&limited.retry_after()), "{limited:?}");
    // Each account has its own limit. A restart resets the counts, and a replay still does not
    // count.
    service.post(&case.key(), &case.body()).token("other-token-1").await.expect_created();
    service.kill_9();
    service.restart().await;
    for _ in 0..5 {
        service.post(&key, &body).await.expect_replay_of(&first);
    }
    for status in [201, 201, 201, 429] {
        assert_eq!(service.post(&case.key(), &case.body()).await.status, status);
    }
}
