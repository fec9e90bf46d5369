//! Expired keys: a large backlog, several processes that delete it, and requests that claim such a
//! key meanwhile.

use crate::common::backlog::{COUNT, WATCH, expired_keys};
use crate::support::Engine;
use crate::support::prelude::*;

tests!(both [
    a_large_backlog_is_deleted_in_batches_without_harm: "slow",
    a_key_claimed_again_survives_the_cleanup_job: "slow",
    an_expired_key_leaves_nothing_to_its_next_use,
] postgres [
    a_key_claimed_again_during_its_deletion_survives,
]);

/// Set `ROWS`, for example to 2000000, for a larger backlog.
async fn a_large_backlog_is_deleted_in_batches_without_harm(case: &Case) {
    let rows: usize = std::env::var("ROWS").ok().and_then(|n| n.parse().ok()).unwrap_or(30_000);
    let postgres = case.engine == Engine::Postgres;
    let upstream = case.upstream().await;
    let service = case.api(&upstream).set("SCHEDULER", "off").start().await;
    let kept = (case.key(), case.body());
    let first = service.post(&kept.0, &kept.1).await;
    first.expect_created();
    case.database.execute(&expired_keys(postgres, rows)).await;
    if postgres {
        case.database.execute(WATCH).await;
    }
    let rows = case.database.number(COUNT).await;
    let cleanup_process = || case.jobs(&upstream).spawn();
    let mut cleanups = vec![cleanup_process(), cleanup_process(), cleanup_process()];
    let (mut left, mut seen) = (rows, vec![rows]);
    while left > 0 {
        service.post(&case.key(), &case.body()).await.expect_created();
        left = case.database.number(COUNT).await;
        assert!(left <= *seen.last().unwrap());
        seen.push(left);
        if left < rows / 2 && cleanups.len() == 3 {
            cleanups.remove(0).kill_9();
        }
        if seen.len() % 200 == 0 {
            assert_ne!(
                left,
                seen[seen.len() - 100],
                "the deletion has stopped: {left} of {rows} are left"
            );
        }
    }
    // On SQLite, each visible commit deletes one whole batch.
    assert!(
        postgres || seen.iter().all(|left| (rows - left) % 100 == 0 || *left == 0),
        "not in batches of 100: {seen:?}"
    );
    if postgres {
        assert!(case.database.number("SELECT max(n)::bigint AS n FROM batch").await <= 100);
        let deadlocks =
            "SELECT deadlocks AS n FROM pg_stat_database WHERE datname = current_database()";
        assert_eq!(case.database.number(deadlocks).await, 0);
    }
    for process in cleanups.iter().chain([&service]) {
        assert!(!process.log().contains("ERROR"), "{}", process.log());
    }
    service.post(&kept.0, &kept.1).await.expect_replay_of(&first);
}

/// Many keys expire, and callers claim them again while the jobs delete them.
async fn a_key_claimed_again_survives_the_cleanup_job(case: &Case) {
    let upstream = case.upstream().await;
    // The test changes `expires_at_ms`, which a response in memory does not notice.
    let setup = case.api(&upstream).set("ANSWER_CACHE", "off");
    let setup = setup.set("BOOKING_TIMEOUT", "60s").set("ANSWER_WITHIN", "60s");
    let (service, _cleanup) = (setup.start().await, case.jobs(&upstream).spawn());
    let keys: Vec<_> = (0..100).map(|_| (case.key(), case.body())).collect();
    for reply in together(keys.iter().map(|(key, body)| service.post(key, body))).await {
        reply.expect_created();
    }
    // All keys expire at the same time. Now the cleanup jobs and the callers compete for them.
    case.database.execute("UPDATE idempotency_key SET expires_at_ms = 1").await;
    keys.iter().for_each(|(key, _)| case.ledger.new_life(key));
    let second = together(keys.iter().map(|(key, body)| service.post(key, body))).await;
    for reply in &second {
        reply.expect_created();
    }
    // A run that began before may have looked at them too early.
    case.wait_for_jobs().await;
    case.wait_for_jobs().await;
    for ((key, body), reply) in keys.iter().zip(&second) {
        service.post(key, body).await.expect_replay_of(reply);
    }
}

/// A request finds the key expired while its deletion holds the row lock and waits.
async fn a_key_claimed_again_during_its_deletion_survives(case: &Case) {
    case.use_short_timeouts();
    let upstream = case.upstream().await;
    let setup = || case.api(&upstream).set("LEASE", "1s").set("SCHEDULER", "off");
    let short_lived = setup().set("KEY_RETENTION", "2s").start().await;
    let service = setup().set("LEASE", "30s").set("BOOKING_TIMEOUT", "20s").start().await;
    let (key, body) = (case.key(), case.body());
    let first = short_lived.post(&key, &body).await;
    first.expect_created();
    eventually("the key expires", async || service.key_state(&key).await.is_none().then_some(()))
        .await;
    case.ledger.new_life(&key);
    let slow = "CREATE FUNCTION wait() RETURNS trigger LANGUAGE plpgsql SET lock_timeout = 0 AS \
         'BEGIN PERFORM pg_advisory_xact_lock_shared(4711); RETURN OLD; END'; CREATE TRIGGER wait \
         BEFORE DELETE ON idempotency_key FOR EACH ROW EXECUTE FUNCTION wait()";
    case.database.execute(slow).await;
    let lock = case.database.hold_lock("SELECT pg_advisory_xact_lock(4711)").await;
    let cleanup_once = || case.jobs(&upstream).arguments(["--once", "--job", "cleanup"]);
    let cleanup = cleanup_once().spawn();
    let wait_for_blocked_sessions = |n: i64| {
        let sql = "SELECT count(*) AS n FROM pg_stat_activity \
             WHERE datname = current_database() AND wait_event_type = 'Lock'";
        async move {
            eventually("the deletion waits", async || {
                (case.database.number(sql).await == n).then_some(())
            })
            .await
        }
    };
    wait_for_blocked_sessions(1).await;
    let other = changed(&body, json!({"quantity": 2}));
    let second = service.post(&key, &other).in_flight();
    wait_for_blocked_sessions(2).await;
    lock.release().await;
    let second = second.await.unwrap();
    assert_eq!(second.expect_created()["quantity"], 2);
    assert_ne!(second.id(), first.id());
    // If the database of a slow machine does not respond for seconds, the run fails and the next
    // one goes on.
    cleanup.wait_for_exit().await;
    eventually("the cleanup succeeds", async || {
        (cleanup_once().run().await.status == Some(0)).then_some(())
    })
    .await;
    service.post(&key, &other).await.expect_replay_of(&second);
}

/// A success and a refusal expire. Then the first key gets a refusal and the second one a success.
async fn an_expired_key_leaves_nothing_to_its_next_use(case: &Case) {
    let upstream = case.upstream().await;
    let setup = || {
        case.api(&upstream)
            .set("LEASE", "30s")
            .set("BOOKING_TIMEOUT", "20s")
            .set("ANSWER_WITHIN", "20s")
            .set("SCHEDULER", "off")
    };
    let former = setup().start().await;
    let (booked, refused) = ((case.key(), case.body()), (case.key(), case.body()));
    upstream.on_post(&refused.1, [vec![Status(409)]]);
    let first =
        [former.post(&booked.0, &booked.1).await, former.post(&refused.0, &refused.1).await];
    first[0].expect_created();
    first[1].expect_problem(422, "booking-rejected");
    // The process that answered would not notice this.
    case.database.execute("UPDATE idempotency_key SET expires_at_ms = 1").await;
    let service = setup().start().await;
    let bodies =
        [changed(&booked.1, json!({"quantity": 7})), changed(&refused.1, json!({"quantity": 8}))];
    upstream.on_post(&bodies[0], [vec![Barrier("answer now"), Status(409)]]);
    upstream.on_post(&bodies[1], [vec![Barrier("answer now"), Answer]]);
    let mut second = Vec::new();
    for ((key, _), body) in [&booked, &refused].into_iter().zip(&bodies) {
        case.ledger.new_life(key);
        second.push(service.post(key, body).in_flight());
        let record =
            eventually("the key is claimed again", async || service.key_record(key).await).await;
        assert_eq!(
            (&record["state"], &record["attempt"]),
            (&json!("in_progress"), &json!(1)),
            "{record}"
        );
        assert!(record["completed_at"].is_null() && record["expires_at"].is_null(), "{record}");
        service.post(key, body).await.expect_problem(409, "key-in-progress");
    }
    upstream.open_barrier("answer now");
    let second = [second.remove(0).await.unwrap(), second.remove(0).await.unwrap()];
    second[0].expect_problem(422, "booking-rejected");
    assert_eq!(second[1].expect_created()["quantity"], 8);
    for ((key, _), (body, reply)) in [&booked, &refused].into_iter().zip(bodies.iter().zip(&second))
    {
        service.post(key, body).await.expect_replay_of(reply);
    }
    assert_eq!(
        (second[0].header("location"), second[0].header("etag")),
        (first[1].header("location"), first[1].header("etag"))
    );
    assert!(second[1].header("location").unwrap().ends_with(&second[1].id()));
    // Only the reservation remains from the former use. It is permanent.
    let first_rows =
        format!("SELECT count(*) AS n FROM idempotency_key WHERE reference = '{}'", first[0].id());
    assert_eq!(case.database.number(&first_rows).await, 0);
    assert_eq!(service.reservation(&first[0].id()).await.json(), first[0].json());
}
