//! The two scheduled jobs: single runs, a separate process, several schedulers at the same time,
//! and recovery from outages.

use crate::common::clock::Clock;
use crate::common::wire::{HttpConnection, UnframedBody};
use crate::operators::operator::key_without_an_answer;
use crate::support::prelude::*;

tests!(both [
    cleanup_deletes_only_expired_keys,
    without_a_booking_url_only_the_cleanup_runs,
    concurrent_release_jobs_settle_each_key_once,
    the_jobs_run_as_a_separate_process,
    a_scheduler_takes_over_from_a_dead_one,
    a_scheduler_survives_a_database_outage,
    a_paused_scheduler_continues,
    a_wall_clock_that_is_set_back_stops_no_job: "needs Linux",
] sqlite [
    a_separate_scheduler_serves_its_health_and_metrics,
    a_run_fails_if_the_booking_system_does_not_answer,
    a_run_succeeds_while_a_key_only_waits,
]);

/// Returns keys whose bookings exist but whose worker was killed.
pub(crate) async fn abandoned_keys(
    case: &Case,
    upstream: &Upstream,
    count: usize,
) -> Vec<(String, Value)> {
    let setup = case
        .api(upstream)
        .set("SCHEDULER", "off")
        .set("BOOKING_TIMEOUT", "15s")
        .set("BOOKING_CONCURRENCY", "off");
    let service = setup.start().await;
    let keys: Vec<_> = (0..count).map(|_| (case.key(), case.body())).collect();
    let mut lost = Vec::new();
    for (key, body) in &keys {
        upstream.on_post(body, [vec![Book, Silence], vec![Answer]]);
        lost.push(service.post(key, body).send().await.unwrap());
    }
    for (_, body) in &keys {
        upstream.wait_for_booking(body).await;
    }
    service.kill_9();
    case.expire_leases().await;
    keys
}

pub(crate) async fn wait_until_completed(service: &Service, keys: &[(String, Value)]) {
    for (key, _) in keys {
        service.wait_for_state(key, "completed").await;
    }
}

/// If the service may not ask, only an operator can decide, and the job has done its part.
async fn a_run_fails_if_the_booking_system_does_not_answer(case: &Case) {
    for (may_ask, status) in [(false, 0), (true, 1)] {
        let upstream = case.upstream_with(may_ask, may_ask).await;
        let (.., run) = key_without_an_answer(case, &upstream).await;
        assert_eq!(run.status, Some(status), "{run:?}");
    }
}

async fn a_run_succeeds_while_a_key_only_waits(case: &Case) {
    let upstream = case.upstream_with(false, true).await;
    let setup = case.api(&upstream).set("SCHEDULER", "off").set("ABSENT_AFTER", "10m");
    let service = setup.set("BOOKING_TIMEOUT", "1s").set("ANSWER_WITHIN", "1s").start().await;
    let (key, body) = (case.key(), case.body());
    upstream.on_post(&body, [vec![Status(500)]]);
    service.post(&key, &body).await.expect_problem(503, "outcome-pending");
    case.wait_for_workers().await;
    let release = || case.jobs(&upstream).arguments(["--once", "--job", "release"]).run();
    let run = release().await;
    assert!(run.expect_success().stdout.contains("1 unknown (1 only waiting"), "{run:?}");

    upstream.on_lookup([vec![Status(500)]]);
    case.database.execute("UPDATE idempotency_key SET next_look_at_ms = 0").await;
    let run = release().await;
    assert!(run.status == Some(1) && run.stderr.contains("no key could be settled"), "{run:?}");
}

async fn cleanup_deletes_only_expired_keys(case: &Case) {
    case.use_short_timeouts();
    let upstream = case.upstream_with(false, false).await;
    let service = case.api(&upstream).set("SCHEDULER", "off").start().await;
    let expired = service.post(&case.key(), &case.body()).await;
    let (kept_key, kept_body) = (case.key(), case.body());
    let kept = service.post(&kept_key, &kept_body).await;
    let unknown = (case.key(), case.body());
    upstream.on_post(&unknown.1, [vec![Book, Status(500)]]);
    service.post(&unknown.0, &unknown.1).await.expect_problem(503, "outcome-pending");
    // All are older than KEY_RETENTION, but one response was stored only now.
    case.database
        .execute("UPDATE idempotency_key SET created_at_ms = created_at_ms - 7200000")
        .await;
    case.database
        .execute(&format!(
            "UPDATE idempotency_key SET expires_at_ms = 1 WHERE reference = '{}'",
            expired.id()
        ))
        .await;
    // The call log is written beside the work.
    let call_log = "SELECT count(*) AS n FROM attempt_journal WHERE what = 'attempt'";
    eventually("the journal is written", async || {
        (case.database.number(call_log).await == 3).then_some(())
    })
    .await;
    let rows = |id: String| async move { case.database.rows_with(&id).await };
    let (before, kept_before) = (rows(expired.id()).await, rows(kept.id()).await);
    case.jobs(&upstream).arguments(["--once", "--job", "cleanup"]).run().await.expect_success();
    assert!(rows(expired.id()).await < before, "the row of the expired key still exists");
    assert_eq!(rows(kept.id()).await, kept_before);
    // The reservation is permanent.
    assert_eq!(service.reservation(&expired.id()).await.json()["status"], "confirmed");
    service.post(&kept_key, &kept_body).await.expect_replay_of(&kept);
    let state = service.key_state(&unknown.0).await;
    assert!(matches!(state.as_deref(), Some("in_progress" | "outcome_unknown")), "{state:?}");
}

async fn without_a_booking_url_only_the_cleanup_runs(case: &Case) {
    let (upstream, service) = case.start_service().await;
    service.post(&case.key(), &case.body()).await.expect_created();
    let jobs = || case.jobs(&upstream).unset("BOOKING_URL");
    let refused = jobs().arguments(["--once", "--job", "release"]).run().await;
    assert!(refused.expect_refusal().stderr.contains("BOOKING_URL"), "{refused:?}");
    let refused = jobs().run().await;
    assert!(refused.expect_refusal().stderr.contains("BOOKING_URL"), "{refused:?}");
    jobs().arguments(["--once", "--job", "cleanup"]).run().await.expect_success();
    jobs().arguments(["keys", "list"]).run().await.expect_success();
}

async fn concurrent_release_jobs_settle_each_key_once(case: &Case) {
    let upstream = case.upstream().await;
    let keys = abandoned_keys(case, &upstream, 12).await;
    upstream.on_lookup([vec![Delay(300), Answer]]);
    let runs = together((0..4).map(|_| {
        Box::pin(case.jobs(&upstream).set("BOOKING_TIMEOUT", "15s").arguments(["--once"]).run())
    }))
    .await;
    for ended in &runs {
        ended.expect_success();
    }
    let service = case.api(&upstream).set("SCHEDULER", "off").start().await;
    wait_until_completed(&service, &keys).await;
    for (key, body) in &keys {
        let lookups = upstream
            .requests("GET")
            .iter()
            .filter(|r| r.path.ends_with(&upstream.bookings_of(body)[0].reference))
            .count();
        assert_eq!(lookups, 1, "several jobs looked up the same key");
        let reply = service.post(key, body).await;
        assert_eq!((reply.status, reply.is_replay()), (201, true), "{reply:?}");
    }
    case.expect_no_orphans(&upstream, &service).await;
}

async fn the_jobs_run_as_a_separate_process(case: &Case) {
    let upstream = case.upstream().await;
    let keys = abandoned_keys(case, &upstream, 3).await;
    let jobs = case.jobs(&upstream).spawn();
    let service = case.api(&upstream).set("SCHEDULER", "off").start().await;
    wait_until_completed(&service, &keys).await;
    jobs.terminate();
    assert_eq!(jobs.wait_for_exit().await, Some(0), "{}", jobs.log());
}

async fn a_scheduler_takes_over_from_a_dead_one(case: &Case) {
    let upstream = case.upstream().await;
    let keys = abandoned_keys(case, &upstream, 6).await;
    // The first scheduler takes over the keys, hangs in its lookups and is killed.
    upstream.on_lookup((0..6).map(|_| vec![Silence]).chain([vec![Answer]]));
    let one = case
        .jobs(&upstream)
        .set("LEASE", "2s")
        .set("BOOKING_TIMEOUT", "20s")
        .set("ANSWER_WITHIN", "20s")
        .spawn();
    eventually("the first scheduler makes a lookup", async || {
        upstream.requests("GET").first().cloned()
    })
    .await;
    let two = case.api(&upstream).start().await;
    one.kill_9();
    upstream.on_lookup([vec![Answer]]);
    wait_until_completed(&two, &keys).await;
    case.expect_no_orphans(&upstream, &two).await;
}

async fn a_scheduler_survives_a_database_outage(case: &Case) {
    let upstream = case.upstream().await;
    let keys = abandoned_keys(case, &upstream, 2).await;
    if case.engine == crate::support::Engine::Postgres {
        case.database.link().await;
    }
    let service = case.api(&upstream).set("DATABASE_ACQUIRE_TIMEOUT", "1500ms").start().await;
    let later = {
        // For a few runs of both jobs nothing can be written. On PostgreSQL, connections fail as
        // well.
        let blocked = case.database.block_writes().await;
        let link = match case.engine {
            crate::support::Engine::Postgres => Some(case.database.link().await),
            crate::support::Engine::Sqlite => None,
        };
        if let Some(link) = link {
            link.down();
        }
        sleep_ms(3500).await;
        assert_eq!(service.get("/health/live").await.status, 200);
        blocked.release().await;
        if let Some(link) = link {
            link.up().await;
        }
        abandoned_keys(case, &upstream, 2).await
    };
    wait_until_completed(&service, &keys).await;
    wait_until_completed(&service, &later).await;
}

async fn a_paused_scheduler_continues(case: &Case) {
    let upstream = case.upstream().await;
    let service = case.api(&upstream).set("BOOKING_TIMEOUT", "15s").start().await;
    case.pause(&service).await;
    let keys = abandoned_keys(case, &upstream, 2).await;
    sleep_ms(3000).await;
    service.resume();
    wait_until_completed(&service, &keys).await;
    for (_, body) in &keys {
        let reference = &upstream.bookings_of(body)[0].reference;
        assert_eq!(
            upstream.requests("GET").iter().filter(|r| r.path.ends_with(reference)).count(),
            1,
            "missed runs were made up in a burst"
        );
    }
}

/// As after a start with a wrong clock, which a time server then corrects.
async fn a_wall_clock_that_is_set_back_stops_no_job(case: &Case) {
    let (upstream, clock) = (case.upstream().await, Clock::new(case.folder(), "clock"));
    case.program("migration").arguments(["up"]).run().await.expect_success();
    clock.set(7_200_000);
    let jobs = case.jobs(&upstream).clock(&clock).spawn();
    case.wait_for_jobs().await;
    clock.set(0);
    for _ in 0..2 {
        case.wait_for_jobs().await;
    }
    assert!(!jobs.has_exited());
}

async fn a_separate_scheduler_serves_its_health_and_metrics(case: &Case) {
    let (upstream, service) = case.start_service().await;
    let port = free_port();
    let jobs = case
        .jobs(&upstream)
        .set("LOG_FORMAT", "json")
        .set("RUST_LOG", "jobs=debug")
        .arguments(["--listen", &format!("127.0.0.1:{port}")])
        .spawn();
    let get = |path: &str| service.get(path).via_port(port).unchecked().attempt();
    eventually("it is ready", async || {
        get("/health/ready").await.is_ok_and(|reply| reply.status == 200).then_some(())
    })
    .await;
    assert_eq!(get("/health/live").await.unwrap().status, 200);
    let metrics = eventually("a scrape reads the database", async || {
        Some(get("/metrics").await.unwrap().text())
            .filter(|it| it.contains("reservation_api_keys{"))
    })
    .await;
    assert!(
        metrics.contains("reservation_api_keys{state=\"outcome_unknown\"} 0")
            && metrics.ends_with("# EOF\n"),
        "{metrics}"
    );
    let mut silent = HttpConnection::connect(port).await.unwrap();
    assert!(
        silent.read(UnframedBody::Empty).await.is_err(),
        "a connection that sends nothing is closed"
    );
    eventually("a run is logged", async || jobs.log().contains("run ended").then_some(())).await;
    assert!(
        jobs.log().lines().all(|line| serde_json::from_str::<Value>(line).is_ok()),
        "{}",
        jobs.log()
    );
}
