//! Several processes share one database.

use crate::support::prelude::*;
use sea_orm::ConnectionTrait;
use std::sync::atomic::{AtomicBool, Ordering};

tests!(both [
    two_hundred_duplicates_at_two_processes_book_once: "slow",
    concurrent_starts_create_one_schema,
    a_killed_migration_is_never_half_applied: "slow",
    other_processes_start_while_one_dies_during_its_migration: "slow",
    an_upgrade_under_load_fails_no_request,
    a_key_claimed_by_one_process_is_in_progress_for_the_other,
]);

/// Set `ROUNDS`, for example to 50, for a longer run.
async fn two_hundred_duplicates_at_two_processes_book_once(case: &Case) {
    let upstream = case.upstream().await;
    let setup = || case.api(&upstream).set("LEASE", "30s").set("BOOKING_TIMEOUT", "20s");
    let (one, two) = (setup().start().await, setup().start().await);
    let rounds = std::env::var("ROUNDS").ok().and_then(|n| n.parse().ok()).unwrap_or(3);
    let (mut replays, mut conflicts) = (0, 0);
    for _ in 0..rounds {
        let (key, body) = (case.key(), case.body());
        let replies = together(
            (0..200)
                .map(|n| if n % 2 == 0 { one.post(&key, &body) } else { two.post(&key, &body) }),
        )
        .await;
        let fresh: Vec<_> = replies.iter().filter(|r| r.status == 201 && !r.is_replay()).collect();
        assert_eq!(fresh.len(), 1, "{} first responses", fresh.len());
        for reply in &replies {
            match reply.status {
                201 => {
                    assert_eq!(reply.stored_part(), fresh[0].stored_part());
                    replays += u32::from(reply.is_replay());
                }
                _ => {
                    reply.expect_problem(409, "key-in-progress");
                    conflicts += 1;
                }
            }
        }
        assert_eq!(upstream.posts(&body).len(), 1);
        // No pooled connection may be left in a failed transaction.
        let bodies: Vec<_> = (0..20).map(|_| (case.key(), case.body())).collect();
        for reply in together(bodies.iter().map(|(key, body)| two.post(key, body))).await {
            reply.expect_created();
        }
    }
    eprintln!(
        "{rounds} rounds of 200: one first response and one booking each, {conflicts} conflicts, \
         {replays} replays"
    );
}

async fn concurrent_starts_create_one_schema(case: &Case) {
    let upstream = case.upstream().await;
    let run_tools = || async {
        case.program("migration").arguments(["up"]).run().await.expect_success();
        case.jobs(&upstream).arguments(["keys", "list"]).run().await.expect_success();
    };
    let (services, ()) =
        tokio::join!(together((0..5).map(|_| Box::pin(case.api(&upstream).start()))), async {
            tokio::join!(run_tools(), run_tools(), run_tools());
        });
    let (key, body) = (case.key(), case.body());
    let first = services[0].post(&key, &body).await;
    first.expect_created();
    for service in &services[1..] {
        service.post(&key, &body).await.expect_replay_of(&first);
    }
    // All migrations are applied, and another `migration up` has nothing to do.
    let status = case.program("migration").arguments(["status"]).run().await;
    assert!(!status.expect_success().stdout.contains("pending"), "{}", status.stdout);
    case.program("migration").arguments(["up"]).run().await.expect_success();
}

async fn a_killed_migration_is_never_half_applied(case: &Case) {
    let upstream = case.upstream().await;
    let migration =
        |url: &str| case.program("migration").set("DATABASE_URL", url).arguments(["up"]);
    let started = std::time::Instant::now();
    migration(&case.database.sibling_url("whole").await).run().await.expect_success();
    let whole = started.elapsed();
    let mut interrupted = 0;
    for round in 0..12 {
        let url = case.database.sibling_url(&format!("round{round}")).await;
        let migration = migration(&url).spawn();
        // The kills cover the time from before the connection until after the commit.
        tokio::time::sleep(whole * round / 16).await;
        migration.kill_9();
        let status =
            || case.program("migration").set("DATABASE_URL", &url).arguments(["status"]).run();
        let seen = status().await;
        let (applied, pending) =
            (seen.expect_success().stdout.contains("applied"), seen.stdout.contains("pending"));
        assert!(!(applied && pending), "{}", seen.stdout);
        interrupted += u32::from(pending);
        case.api(&upstream)
            .set("DATABASE_URL", &url)
            .arguments(["token", "create", "--account", "acme"])
            .run()
            .await
            .expect_success();
        assert!(!status().await.expect_success().stdout.contains("pending"));
    }
    eprintln!("{interrupted} of 12 migrations were interrupted");
}

/// Five processes start on an empty database, and one of them is killed during its start.
async fn other_processes_start_while_one_dies_during_its_migration(case: &Case) {
    for round in 0..6 {
        let fresh = Case::empty(case.engine).await;
        let upstream = fresh.upstream().await;
        let killed = fresh.api(&upstream).spawn();
        let services: Vec<_> = (0..4).map(|_| fresh.api(&upstream).spawn()).collect();
        sleep_ms(round * 30).await;
        killed.kill_9();
        for service in &services {
            service.wait_until_ready().await;
        }
        killed.restart().await;
        let (key, body) = (fresh.key(), fresh.body());
        let first = killed.post(&key, &body).await;
        first.expect_created();
        for service in &services {
            service.post(&key, &body).await.expect_replay_of(&first);
        }
        let status = fresh.program("migration").arguments(["status"]).run().await;
        let lines: Vec<_> = status.expect_success().stdout.lines().collect();
        assert!(
            lines.len() >= 6 && lines.iter().all(|line| line.starts_with("applied ")),
            "{}",
            status.stdout
        );
        let rows = fresh.database.number("SELECT count(*) AS n FROM seaql_migrations").await;
        assert_eq!(rows, lines.len() as i64, "a migration is recorded twice or not at all");
        fresh.verify_and_remove().await;
    }
}

/// One process works on a schema without the last migration. Two processes of the next release then
/// start at the same time.
async fn an_upgrade_under_load_fails_no_request(case: &Case) {
    let (upstream, old) = case.start_service().await;
    let database = case.database.connect().await;
    for sql in [
        "DROP TABLE operator_action",
        "DELETE FROM seaql_migrations WHERE version = 'm20261202_000006_create_operator_action'",
    ] {
        database.execute_unprepared(sql).await.unwrap();
    }
    database.close().await.unwrap();
    let status = case.program("migration").arguments(["status"]).run().await;
    assert_eq!(status.expect_success().stdout.matches("pending ").count(), 1, "{}", status.stdout);
    let stop = AtomicBool::new(false);
    let load = async {
        let mut sent = 0;
        while !stop.load(Ordering::SeqCst) {
            let (key, body) = (case.key(), case.body());
            let first = old.post(&key, &body).await;
            first.expect_created();
            old.post(&key, &body).await.expect_replay_of(&first);
            sent += 1;
        }
        sent
    };
    let upgrade = async {
        let new = together((0..2).map(|_| Box::pin(case.api(&upstream).start()))).await;
        new[0].post(&case.key(), &case.body()).await.expect_created();
        stop.store(true, Ordering::SeqCst);
    };
    let (sent, ()) = tokio::join!(load, upgrade);
    assert!(sent > 0);
    let status = case.program("migration").arguments(["status"]).run().await;
    assert_eq!(status.expect_success().stdout.matches("pending ").count(), 0, "{}", status.stdout);
}

async fn a_key_claimed_by_one_process_is_in_progress_for_the_other(case: &Case) {
    let upstream = case.upstream().await;
    let setup = || case.api(&upstream).set("LEASE", "20s").set("BOOKING_TIMEOUT", "15s");
    let (one, two) = (setup().start().await, setup().start().await);
    let (key, body) = (case.key(), case.body());
    upstream.on_post(&body, [vec![Barrier("go on"), Answer]]);
    let first = one.post(&key, &body).in_flight();
    upstream.wait_for_post(&body).await;
    two.post(&key, &body).await.expect_problem(409, "key-in-progress");
    two.post(&key, &changed(&body, json!({"quantity": 2}))).await.expect_problem(422, "key-reused");
    let waiting = two.post(&key, &body).waiting_in_flight().await;
    upstream.open_barrier("go on");
    let first = first.await.unwrap();
    first.expect_created();
    waiting.await.unwrap().expect_replay_of(&first);
    assert_eq!(upstream.posts(&body).len(), 1);
}
