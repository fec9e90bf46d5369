//! Leases: how long a dead worker blocks its key, how long a live one tries to store its response,
//! and what many duplicates at the same time get.

use crate::support::Engine;
use crate::support::prelude::*;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

tests!(both [
    a_dead_worker_keeps_its_key_only_until_its_lease_expires,
    a_slow_claim_is_renewed_before_the_call,
    a_claim_that_commits_after_its_caller_was_refused_is_undone: "slow",
    a_response_is_stored_once_the_database_accepts_writes,
    a_completed_key_without_a_response_is_reported_and_affects_no_other,
    many_duplicates_retry_at_different_times_and_delay_no_other_caller: "slow",
] postgres [
    a_claim_that_waits_for_a_lock_ends_with_its_process,
    a_late_claim_with_the_202_of_a_duplicate_is_not_undone,
]);

const IN_PROGRESS: &str = "SELECT count(*) AS n FROM idempotency_key WHERE state = 'in_progress'";

/// The service is killed between claim and call, and between booking and finalize.
async fn a_dead_worker_keeps_its_key_only_until_its_lease_expires(case: &Case) {
    // A server at a new URL would look bookings up, and then send over that open connection.
    let upstream = case.upstream().await;
    for booked in [false, true] {
        // The restart may take longer than a lease. Then a longer one shows more.
        for lease_ms in [4000, 16_000, 64_000] {
            if retries_refused_during_a_lease(case, &upstream, booked, lease_ms).await > 0 {
                break;
            }
            assert!(lease_ms < 64_000, "no retry was refused");
        }
    }
}

async fn retries_refused_during_a_lease(
    case: &Case,
    upstream: &Upstream,
    booked: bool,
    lease_ms: i64,
) -> usize {
    let setup =
        case.api(upstream).set("LEASE", format!("{lease_ms}ms")).set("BOOKING_TIMEOUT", "10s");
    let service = setup.set("SCHEDULER", "off").start().await;
    let (key, body) = (case.key(), case.body());
    if booked {
        upstream.on_post(&body, [vec![Book, Silence], vec![Answer]]);
    } else {
        upstream.stop_reading();
    }
    let connections = upstream.connections();
    let _connection = service.post(&key, &body).send().await.unwrap();
    match booked {
        true => drop(upstream.wait_for_booking(&body).await),
        false => {
            eventually("the service connects to the booking system", async || {
                (upstream.connections() > connections).then_some(())
            })
            .await
        }
    }
    service.kill_9();
    upstream.resume_reading();
    service.restart().await;
    // A retry gets 409 until the lease expires. Its `Retry-After` never reaches beyond that.
    let mut refused = 0;
    let stale = loop {
        let record = service.key_record(&key).await;
        // On a slow machine, the call may time out and its worker end before the kill.
        let Some(left_ms) = record.and_then(|record| record["lease_remaining_ms"].as_i64()) else {
            break service.post(&key, &body).await;
        };
        assert!(
            (0..=lease_ms).contains(&left_ms),
            "the lease of a dead worker has {left_ms} ms left"
        );
        let reply = service.post(&key, &body).await;
        match reply.status {
            409 => {
                reply.expect_problem(409, "key-in-progress");
                assert!(left_ms > 0, "a retry is refused although the lease has lapsed");
                assert!(
                    (1..=left_ms.div_euclid(1000) + 1).contains(&(reply.retry_after() as i64)),
                    "{left_ms} ms left: {reply:?}"
                );
                refused += 1;
            }
            _ => break reply,
        }
        sleep_ms(200).await;
    };
    let reply = if stale.is_final() { stale } else { service.settle(&key, &body).await };
    assert_eq!((reply.status, upstream.bookings_of(&body).len()), (201, 1), "{reply:?}");
    case.expect_no_orphans(upstream, &service).await;
    refused
}

/// The database delays the claim until too little of the lease is left for a call. The service then
/// renews the lease instead of refusing the caller.
async fn a_slow_claim_is_renewed_before_the_call(case: &Case) {
    let upstream = case.upstream().await;
    let setup = case.api(&upstream).set("LEASE", "9s").set("BOOKING_CONNECT_TIMEOUT", "4500ms");
    // The release job of a slow machine would take the key over.
    let service = setup.set("SCHEDULER", "off").start().await;
    let (key, body) = (case.key(), case.body());
    let blocked = case.database.block_writes().await;
    let request = service.post(&key, &body);
    let wire = request.send().await.unwrap();
    // The delay begins when the service reads requests. The other half of the lease is left for the
    // claim and its renewal.
    service.get("/health/live").await;
    sleep_ms(4700).await;
    blocked.release().await;
    request.receive(wire).await.unwrap().expect_created();
    assert_eq!(service.key_record(&key).await.unwrap()["attempt"], 1);
    assert_eq!(upstream.posts(&body).len(), 1);
}

/// The 503 says that nothing was sent. That must stay true even if the database commits the claim a
/// moment later: neither the release job nor anybody else may carry it out.
async fn a_claim_that_commits_after_its_caller_was_refused_is_undone(case: &Case) {
    let upstream = case.upstream().await;
    for on_absent in ["release", "rebook"] {
        let setup = case
            .api(&upstream)
            .set("LEASE", "60s")
            .set("DATABASE_ACQUIRE_TIMEOUT", "1s")
            .set("SCHEDULER", "off");
        let service = setup.set("ON_ABSENT", on_absent).start().await;
        // A slow machine may not answer within a second, so whatever must succeed is repeated.
        let book = async || service.settle(&case.key(), &case.body()).await;
        let [to_change, to_cancel] = [book().await, book().await];
        let requests = [
            service.post(&case.key(), &case.body()),
            service.patch(&to_change.id(), &case.key(), &to_change.etag(), &json!({"quantity": 2})),
            service.delete(&to_cancel.id()),
        ];
        let sent = upstream.request_count();
        for request in &requests {
            let blocked = case.database.block_writes().await;
            // A statement waits for the lock about as long as its caller does. So the later of two
            // claims is still waiting when both callers have got their 503.
            let ahead = service.post(&case.key(), &case.body()).in_flight();
            sleep_ms(500).await;
            request.clone().await.expect_problem(503, "storage-unavailable");
            ahead.await.unwrap().expect_problem(503, "storage-unavailable");
            blocked.release().await;
            // SQLite asks for a lock only every 100 ms. If the next lock came immediately, the late
            // claim would never commit.
            sleep_ms(300).await;
        }
        // A process that stops finishes what it has begun.
        service.terminate();
        assert_eq!(service.wait_for_exit().await, Some(0), "{}", service.log());
        assert_eq!(
            case.database.number(IN_PROGRESS).await,
            0,
            "a late claim is left: {}",
            service.log()
        );
        let job = case
            .jobs(&upstream)
            .set("ON_ABSENT", on_absent)
            .arguments(["--once", "--job", "release"]);
        job.run().await.expect_success();
        assert_eq!(
            upstream.request_count(),
            sent,
            "a request was sent although the 503 says that nothing was sent"
        );
        service.restart().await;
        for (request, status) in requests.into_iter().zip([201, 200, 204]) {
            assert_eq!(request.until_final().await.status, status);
        }
    }
}

/// A duplicate has only a moment between the commit and its undoing, so a trigger stores its 202.
async fn a_late_claim_with_the_202_of_a_duplicate_is_not_undone(case: &Case) {
    let (upstream, body) = (case.upstream_with(true, true).await, case.body());
    let service = case.api(&upstream).set("DATABASE_ACQUIRE_TIMEOUT", "2s").start().await;
    let late = "CREATE FUNCTION late() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN \
         PERFORM pg_sleep(3); NEW.accepted_at_ms := NEW.created_at_ms; RETURN NEW; END'; \
         CREATE TRIGGER late BEFORE INSERT ON idempotency_key FOR EACH ROW \
         WHEN (NEW.account <> 'write-check') EXECUTE FUNCTION late()";
    case.database.execute(late).await;
    service.post(&case.key(), &body).unchecked().await.expect_problem(503, "storage-unavailable");
    upstream.wait_for_booking(&body).await;
}

/// PostgreSQL goes on with a statement whose client is gone.
async fn a_claim_that_waits_for_a_lock_ends_with_its_process(case: &Case) {
    let (upstream, service) = case.start_service().await;
    let first = service.post(&case.key(), &case.body()).await;
    let held = case.database.hold_lock("SELECT id FROM reservation FOR UPDATE").await;
    let _cut = service
        .patch(&first.id(), &case.key(), &first.etag(), &json!({"quantity": 2}))
        .send()
        .await
        .unwrap();
    let sessions = "SELECT count(*) AS n FROM pg_stat_activity \
         WHERE datname = current_database() AND pid <> pg_backend_pid()";
    let waiting = format!("{sessions} AND wait_event_type = 'Lock'");
    eventually("the claim waits for the lock", async || {
        (case.database.number(&waiting).await > 0).then_some(())
    })
    .await;
    service.kill_9();
    held.release().await;
    eventually("its session has ended", async || {
        (case.database.number(sessions).await == 0).then_some(())
    })
    .await;
    assert_eq!(case.database.number(IN_PROGRESS).await, 0, "the release job would send it");
    assert!(upstream.requests("PATCH").is_empty());
}

/// Writes fail for a while, but for less than the lease. The first caller still gets the response
/// of the first attempt.
async fn a_response_is_stored_once_the_database_accepts_writes(case: &Case) {
    let upstream = case.upstream().await;
    let setup = case
        .api(&upstream)
        .set("DATABASE_ACQUIRE_TIMEOUT", "500ms")
        .set("LEASE", "60s")
        .set("BOOKING_TIMEOUT", "20s");
    let service = setup.set("ANSWER_WITHIN", "50s").start().await;
    let (key, body) = (case.key(), case.body());
    upstream.on_post(&body, [vec![Barrier("answer now"), Answer]]);
    let first = service.post_until_sent(&upstream, &key, &body).await;
    let blocked = case.database.block_writes().await;
    upstream.open_barrier("answer now");
    upstream.wait_for_booking(&body).await;
    // This is much longer than `DATABASE_ACQUIRE_TIMEOUT`.
    sleep_ms(3000).await;
    assert!(!first.is_finished(), "the caller got a response before it was stored");
    blocked.release().await;
    let first = first.await.unwrap();
    first.expect_created();
    assert_eq!(service.key_record(&key).await.unwrap()["attempt"], 1);
    service.post(&key, &body).await.expect_replay_of(&first);
    assert_eq!(upstream.posts(&body).len(), 1);
}

/// The schema rejects such a row. If someone has dropped the constraint, the service reports an
/// error instead of "in progress" or an empty success.
async fn a_completed_key_without_a_response_is_reported_and_affects_no_other(case: &Case) {
    let upstream = case.upstream().await;
    let service = case.api(&upstream).set("ANSWER_CACHE", "off").start().await;
    let rows: Vec<_> = (0..3).map(|_| (case.key(), case.body())).collect();
    let mut firsts = Vec::new();
    for (key, body) in &rows {
        firsts.push(service.post(key, body).await);
    }
    let row = |n: usize| format!("WHERE reference = '{}'", firsts[n].id());
    let no_response = "answer_status = NULL, answer_content_type = NULL, answer_location = NULL, \
         answer_etag = NULL, answer_body = NULL";
    let (empty, off) = match case.engine {
        Engine::Sqlite => ("answer_body = x''", "PRAGMA ignore_check_constraints = ON"),
        Engine::Postgres => (
            "answer_body = ''",
            "ALTER TABLE idempotency_key DROP CONSTRAINT idempotency_key_is_valid",
        ),
    };
    for change in [no_response, empty] {
        assert!(
            case.database.refuses(&format!("UPDATE idempotency_key SET {change} {}", row(0))).await,
            "{change}"
        );
    }
    let corrupt = |change: &str, n| format!("UPDATE idempotency_key SET {change} {}", row(n));
    case.database
        .execute(&format!("{off}; {}; {}", corrupt(no_response, 0), corrupt(empty, 1)))
        .await;
    let other = case.api(&upstream).start().await;
    for process in [&service, &other] {
        for (key, body) in &rows[..2] {
            process.post(key, body).await.expect_problem(500, "internal");
        }
        process.post(&rows[2].0, &rows[2].1).await.expect_replay_of(&firsts[2]);
    }
    eventually("the log mentions the row", async || {
        service.log().contains("unreadable").then_some(())
    })
    .await;
    let list = case.jobs(&upstream).arguments(["keys", "list"]).run().await;
    assert!(list.expect_success().stdout.contains(&firsts[2].id()), "{list:?}");
    assert!(list.stderr.contains(&firsts[0].id()), "`keys list` does not name the row: {list:?}");
    assert_eq!(upstream.request_count(), 3, "something was sent again");
}

async fn many_duplicates_retry_at_different_times_and_delay_no_other_caller(case: &Case) {
    const DUPLICATES: usize = 500;
    let upstream = case.upstream().await;
    let setup = case.api(&upstream).set("BOOKING_TIMEOUT", "10m").set("ANSWER_WITHIN", "10m");
    let service = setup.start().await;
    let (key, body) = (case.key(), case.body());
    upstream.on_post(&body, [vec![Barrier("go on"), Answer]]);
    let first = service.post(&key, &body).in_flight();
    upstream.wait_for_post(&body).await;
    let refused = Arc::new(AtomicUsize::new(0));
    let duplicates: Vec<_> = (1..DUPLICATES)
        .map(|_| {
            let (request, refused) = (service.post(&key, &body), Arc::clone(&refused));
            tokio::spawn(async move {
                let mut waits = Vec::new();
                loop {
                    let reply = request.clone().attempt().await.expect("a response");
                    if reply.status == 201 {
                        return (reply, waits);
                    }
                    reply.expect_problem(409, "key-in-progress");
                    assert!((1..=60).contains(&reply.retry_after()), "{reply:?}");
                    refused.fetch_add(usize::from(waits.is_empty()), Ordering::Relaxed);
                    waits.push(reply.retry_after());
                    tokio::time::sleep(Duration::from_secs(reply.retry_after())).await;
                }
            })
        })
        .collect();
    // Meanwhile the service serves other callers and refuses none for lack of a connection.
    for reply in together((0..20).map(|_| service.post(&case.key(), &case.body()))).await {
        reply.expect_created();
    }
    eventually("every duplicate is refused", async || {
        (refused.load(Ordering::Relaxed) == DUPLICATES - 1).then_some(())
    })
    .await;
    upstream.open_barrier("go on");
    let first = first.await.unwrap();
    first.expect_created();
    let mut first_waits = BTreeMap::<u64, usize>::new();
    for duplicate in duplicates {
        let (reply, waits) = duplicate.await.unwrap();
        reply.expect_replay_of(&first);
        *first_waits.entry(waits[0]).or_default() += 1;
    }
    // They all arrived together. At most 30 percent of them may return in the same second.
    assert!(
        first_waits.values().all(|n| n * 10 <= DUPLICATES * 3),
        "they return in waves: {first_waits:?}"
    );
    assert_eq!(upstream.posts(&body).len(), 1);
}
