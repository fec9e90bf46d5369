//! Whatever interrupts a move or runs beside it, the data is never live in both places.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex};

use super::{Source, expect_refusal, has_keys, migrate};
use crate::common::proxy::{Proxy, ProxyAction};
use crate::support::Engine;
use crate::support::database::HeldLock;
use crate::support::prelude::*;

tests!(postgres [
    the_same_command_finishes_after_a_crash_at_any_step,
    the_same_command_finishes_after_a_lost_connection,
    a_job_that_starts_during_the_move_sends_nothing,
    a_row_that_arrives_before_the_lock_is_noticed,
    a_source_that_changes_under_the_lock_is_not_retired,
]);

async fn the_same_command_finishes_after_a_crash_at_any_step(case: &Case) {
    let seen = case.folder().join("points");
    let source = Source::sample().await;
    let recorded = source.move_to(&case.database.url()).set("CRASH_POINTS_SEEN", seen.display());
    recorded.run().await.expect_success();
    let points = std::fs::read_to_string(seen).unwrap();

    let mut states = BTreeSet::new();
    for point in BTreeSet::from_iter(points.lines()) {
        let (source, target) =
            (Source::of_release("0.7.0").await, Case::new(Engine::Postgres).await);
        // The target must lack what `support/template.rs` adds.
        target.database.execute("DROP FUNCTION verify CASCADE; DELETE FROM origin_period").await;
        for _ in 0..2 {
            let crashed = source.move_to(&target.database.url()).set("CRASH_AT", point).run().await;
            assert_eq!(crashed.status, None, "{point}: {crashed:?}");
            let live = (source.is_live().await, has_keys(&target.database).await);
            assert_ne!(live, (true, true), "{point}");
            states.insert(live);
        }
        source.expect_move(&target.database).await;
        for suffix in ["-wal", "-shm", "-journal", ".notice", ".retired-2"] {
            assert!(!source.file(suffix).exists(), "{point} has left {suffix}");
        }
        target.verify_and_remove().await;
    }
    assert_eq!(states.len(), 3, "{states:?}");
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Loss {
    Request,
    Response,
}

/// Cuts the connection that has locked the tables, at the first request with the planned words.
async fn cutting_proxy(case: &Case, planned: Arc<Mutex<(&'static str, Loss)>>) -> Proxy {
    Proxy::inspected(case.database.address(), move || {
        let (words, loss) = *planned.lock().unwrap();
        let (mut has_locked, mut is_due) = (false, false);
        Box::new(move |is_request, piece| {
            let text = String::from_utf8_lossy(piece);
            has_locked |= text.contains("LOCK TABLE api_token");
            is_due |= has_locked && is_request && text.contains(words);
            let cuts = is_due && is_request == (loss == Loss::Request);
            if cuts { ProxyAction::Cut } else { ProxyAction::Pass }
        })
    })
    .await
}

async fn the_same_command_finishes_after_a_lost_connection(case: &Case) {
    let source = Source::sample().await;
    let planned = Arc::new(Mutex::new(("", Loss::Request)));
    let proxy = cutting_proxy(case, Arc::clone(&planned)).await;
    let url = (*case.database).url(Some(proxy.port()));
    for (words, loss, live) in [
        ("LOCK TABLE", Loss::Response, (true, false)),
        ("PGCOPY", Loss::Request, (true, false)),
        ("FROM reservation ORDER BY", Loss::Response, (true, false)),
        ("INSERT INTO operator_action", Loss::Response, (true, false)),
        ("COMMIT", Loss::Request, (false, false)),
        ("PGCOPY", Loss::Response, (false, false)),
        ("COMMIT", Loss::Response, (false, true)),
    ] {
        *planned.lock().unwrap() = (words, loss);
        let said = if live.0 { "the target has failed" } else { "repeat this command" };
        expect_refusal(source.move_to(&url), said).await;
        assert_eq!((source.is_live().await, has_keys(&case.database).await), live, "{words}");
    }
    source.move_to(&url).run().await.expect_success();
    source.expect_move(&case.database).await;
}

/// Starts a move that has migrated its source, and waits for a transaction with this statement.
async fn blocked_move(source: &Source, case: &Case, statement: &str) -> (Service, HeldLock) {
    migrate(case).await;
    let lock = case.database.hold_lock(statement).await;
    let moving = source.move_to(&case.database.url()).spawn();
    let waiting = "SELECT count(*) AS n FROM pg_stat_activity \
         WHERE datname = current_database() AND wait_event_type = 'Lock'";
    eventually("the move waits", async || {
        assert!(!moving.has_exited(), "{}", moving.log());
        (case.database.number(waiting).await > 0).then_some(())
    })
    .await;
    (moving, lock)
}

async fn a_job_that_starts_during_the_move_sends_nothing(case: &Case) {
    case.use_short_timeouts();
    let source = Source::of_release("0.7.0").await;
    source.case.expire_leases().await;
    let (moving, lock) = blocked_move(&source, case, "TABLE webhook").await;
    let upstream = case.upstream_with(false, false).await;
    let job = source.case.jobs(&upstream).arguments(["--once", "--job", "release"]).spawn();
    eventually("the job waits for the file", async || {
        assert!(!job.has_exited(), "{}", job.log());
        job.log().contains("still waiting for the database").then_some(())
    })
    .await;
    lock.release().await;
    assert_eq!(moving.wait_for_exit().await, Some(0), "{}", moving.log());
    assert_eq!(job.wait_for_exit().await, Some(1));
    assert!(job.log().contains("was retired"), "{}", job.log());
    assert_eq!(upstream.request_count(), 0);
    assert!(!source.file("-wal").exists() && !source.is_live().await);
}

async fn a_row_that_arrives_before_the_lock_is_noticed(case: &Case) {
    let source = Source::sample().await;
    let (moving, row) = blocked_move(&source, case, "INSERT INTO job_run VALUES ('', 1, '')").await;
    row.commit().await;
    assert_eq!(moving.wait_for_exit().await, Some(1));
    assert!(moving.log().contains("job_run has rows"), "{}", moving.log());
    assert!(source.is_live().await);
}

async fn a_source_that_changes_under_the_lock_is_not_retired(case: &Case) {
    let (source, other) = (Source::sample().await, Source::sample().await);
    let (moving, lock) = blocked_move(&source, case, "TABLE webhook").await;
    std::fs::rename(other.file(""), source.file("")).unwrap();
    lock.release().await;
    assert_eq!(moving.wait_for_exit().await, Some(1));
    assert!(moving.log().contains("was changed during the move"), "{}", moving.log());
    assert!(source.is_live().await && !has_keys(&case.database).await);
}
