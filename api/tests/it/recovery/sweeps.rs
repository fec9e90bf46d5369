//! The scheduled jobs under difficult conditions: long runs, paused processes, lost sessions,
//! corrupt rows, and locks.

use super::jobs::{abandoned_keys, wait_until_completed};
use crate::support::Engine;
use crate::support::prelude::*;

tests!(both [
    runs_of_a_job_never_overlap_and_missed_ones_are_skipped: "slow",
    a_failing_cleanup_affects_nothing_else_and_catches_up,
    unreadable_rows_do_not_delay_the_others,
    during_a_lock_the_service_reads_and_reports_no_successful_run,
] postgres [
    a_release_job_survives_the_end_of_its_sessions,
]);

const RELEASE: &str = "release-stale-leases";
const CLEANUP: &str = "delete-expired-keys";

/// Reads the starts (true) and ends (false) of a job's runs from the log, each with its time in
/// seconds.
fn runs(service: &Service, job: &str) -> Vec<(bool, f64)> {
    let at = |line: &str| {
        chrono::DateTime::parse_from_rfc3339(line.split(' ').next()?)
            .ok()
            .map(|at| at.timestamp_micros() as f64 / 1e6)
    };
    let log = service.log();
    let of_job = log
        .lines()
        .filter(|line| line.contains("jobs::scheduled::scheduler") && line.contains(job));
    of_job
        .filter_map(|line| match line {
            begins if begins.contains("run started") => Some((true, at(begins)?)),
            ends if ends.contains("run ended") || ends.contains("a run failed") => {
                Some((false, at(ends)?))
            }
            _ => None,
        })
        .collect()
}

fn count_runs(service: &Service, job: &str) -> usize {
    runs(service, job).iter().filter(|(begins, _)| *begins).count()
}

/// The time since the last success of a job, from the metrics.
async fn age_ms(service: &Service, job: &str) -> Option<i64> {
    // Metrics are available even if the service is not ready because it cannot write.
    let metrics = service.get("/metrics").await.text();
    let line = metrics
        .lines()
        .find(|line| line.contains("job_last_success_age_seconds") && line.contains(job))?;
    Some((line.rsplit(' ').next()?.parse::<f64>().ok()? * 1000.0) as i64)
}

async fn runs_of_a_job_never_overlap_and_missed_ones_are_skipped(case: &Case) {
    let upstream = case.upstream().await;
    let jobs = case.jobs(&upstream).set("RUST_LOG", "jobs=debug").spawn();
    eventually("both jobs run", async || {
        (count_runs(&jobs, RELEASE) > 1 && count_runs(&jobs, CLEANUP) > 1).then_some(())
    })
    .await;
    let blocked = case.database.block_writes().await;
    eventually("several runs are due while one still waits", async || {
        (jobs.log().matches("the last one is still under way").count() >= 6).then_some(())
    })
    .await;
    if case.engine == Engine::Postgres {
        let waiting = "SELECT count(*) AS n FROM pg_stat_activity \
             WHERE datname = current_database() AND wait_event_type = 'Lock'";
        let waiting = case.database.number(waiting).await;
        // The release job has a second session for the requests that are past their deadline.
        assert!((1..=4).contains(&waiting), "{waiting} sessions of three jobs wait");
    }
    blocked.release().await;
    let before = count_runs(&jobs, RELEASE);
    eventually("the runs continue", async || {
        (count_runs(&jobs, RELEASE) > before + 1).then_some(())
    })
    .await;

    jobs.pause();
    sleep_ms(8000).await;
    let before = count_runs(&jobs, RELEASE);
    jobs.resume();
    eventually("the runs continue after the pause", async || {
        (count_runs(&jobs, RELEASE) > before + 6).then_some(())
    })
    .await;
    let begins: Vec<f64> = runs(&jobs, RELEASE)
        .iter()
        .filter(|(begins, _)| *begins)
        .map(|(_, at)| *at)
        .skip(before)
        .collect();
    // One run is due every second, and eight were missed. A slow machine begins some of them a few
    // seconds late.
    let due = begins[begins.len() - 1] - begins[0] + 1.0;
    assert!(
        (begins.len() as f64) < due + 5.0,
        "the missed runs were made up in a burst: {begins:?}"
    );
    for job in [RELEASE, CLEANUP] {
        let runs = runs(&jobs, job);
        assert!(
            runs.windows(2).all(|two| two[0].0 != two[1].0),
            "{job} overlapped itself: {runs:?}"
        );
    }
}

/// The database sessions of the release job end during its lookups. The process survives.
async fn a_release_job_survives_the_end_of_its_sessions(case: &Case) {
    let upstream = case.upstream().await;
    let keys = abandoned_keys(case, &upstream, 4).await;
    upstream.on_lookup([vec![Barrier("answer now"), Answer]]);
    let url = case.database.url();
    let url =
        format!("{url}{}application_name=release_job", if url.contains('?') { '&' } else { '?' });
    let setup = case
        .jobs(&upstream)
        .set("DATABASE_URL", url)
        .set("BOOKING_TIMEOUT", "20s")
        .set("ANSWER_WITHIN", "20s");
    let _jobs = setup.spawn();
    eventually("the release job makes its lookups", async || {
        (upstream.requests("GET").len() >= 4).then_some(())
    })
    .await;
    case.database.end_sessions(Some("release_job")).await;
    upstream.open_barrier("answer now");
    let service = case.api(&upstream).set("SCHEDULER", "off").start().await;
    wait_until_completed(&service, &keys).await;
    let sessions = "SELECT count(*) AS n FROM pg_stat_activity \
         WHERE datname = current_database() AND application_name = 'release_job'";
    assert!(case.database.number(sessions).await > 0, "the release job has no new session");
}

async fn a_failing_cleanup_affects_nothing_else_and_catches_up(case: &Case) {
    let upstream = case.upstream().await;
    let url = match case.engine {
        Engine::Postgres => {
            // The role must create the tables to own them.
            case.database.recreate("").await;
            case.database.owner_url().await
        }
        Engine::Sqlite => case.database.url(),
    };
    let service = case.api(&upstream).set("DATABASE_URL", url).start().await;
    let name = case.database.name();
    let (refuse, allow) = match case.engine {
        // PostgreSQL lets an owner lose rights on its own table.
        Engine::Postgres => (
            format!("REVOKE DELETE ON idempotency_key FROM {name}"),
            format!("GRANT DELETE ON idempotency_key TO {name}"),
        ),
        Engine::Sqlite => (
            "CREATE TRIGGER refuse BEFORE DELETE ON idempotency_key \
             WHEN old.account <> 'write-check' BEGIN SELECT RAISE(ABORT, 'refused'); END"
                .to_owned(),
            "DROP TRIGGER refuse".to_owned(),
        ),
    };
    eventually("the cleanup has run", async || age_ms(&service, CLEANUP).await).await;
    case.database.execute(&refuse).await;
    let expired = service.post(&case.key(), &case.body()).await;
    expired.expect_created();
    case.database.execute("UPDATE idempotency_key SET expires_at_ms = 1").await;
    let row =
        format!("SELECT count(*) AS n FROM idempotency_key WHERE reference = '{}'", expired.id());
    // Every cleanup run fails, and the metrics show it. The release job and the callers are not
    // affected.
    eventually("the cleanup fails", async || {
        (age_ms(&service, CLEANUP).await? > 4000).then_some(())
    })
    .await;
    assert_eq!(case.database.number(&row).await, 1);
    let keys = abandoned_keys(case, &upstream, 2).await;
    for (_, body) in &keys {
        let reference = upstream.bookings_of(body)[0].reference.clone();
        eventually("the release job works", async || {
            (service.reservation(&reference).await.status == 200).then_some(())
        })
        .await;
    }
    eventually("the metrics show that the release job works", async || {
        (age_ms(&service, RELEASE).await? + 4000 < age_ms(&service, CLEANUP).await?).then_some(())
    })
    .await;
    service.post(&case.key(), &case.body()).await.expect_created();
    case.database.execute(&allow).await;
    eventually("the cleanup catches up", async || {
        (case.database.number(&row).await == 0).then_some(())
    })
    .await;
    eventually("the metrics show the success", async || {
        (age_ms(&service, CLEANUP).await? < 4000).then_some(())
    })
    .await;
}

/// There are more corrupt rows than one batch holds, and they are due before the good ones.
async fn unreadable_rows_do_not_delay_the_others(case: &Case) {
    let upstream = case.upstream().await;
    let keys = abandoned_keys(case, &upstream, 7).await;
    let references: Vec<_> =
        keys.iter().map(|(_, body)| upstream.bookings_of(body)[0].reference.clone()).collect();
    let (bad, good) = references.split_at(4);
    let (off, fingerprint) = match case.engine {
        Engine::Sqlite => ("PRAGMA ignore_check_constraints = ON", "x'00'"),
        Engine::Postgres => {
            ("ALTER TABLE idempotency_key DROP CONSTRAINT idempotency_key_is_valid", r"'\x00'")
        }
    };
    let corrupt = |change: &str, references: &[String]| {
        format!(
            "UPDATE idempotency_key SET lease_until_ms = 1000, {change} WHERE reference IN ('{}')",
            references.join("', '")
        )
    };
    let (names, digests) = (
        corrupt("operation = 'nonsense'", &bad[..2]),
        corrupt(&format!("fingerprint = {fingerprint}"), &bad[2..]),
    );
    case.database.execute(&format!("{off}; {names}; {digests}")).await;
    let service = case.api(&upstream).set("RECOVERY_CALLS", "2").start().await;
    wait_until_completed(&service, &keys[4..]).await;
    for reference in good {
        assert_eq!(service.reservation(reference).await.json()["status"], "confirmed");
    }
    for reference in bad {
        eventually("the log mentions the key", async || {
            service.log().contains(reference).then_some(())
        })
        .await;
    }
    service.post(&keys[0].0, &keys[0].1).await.expect_problem(500, "internal");
}

async fn during_a_lock_the_service_reads_and_reports_no_successful_run(case: &Case) {
    let upstream = case.upstream().await;
    let service = case.api(&upstream).set("DATABASE_ACQUIRE_TIMEOUT", "1s").start().await;
    let reservation = service.settle(&case.key(), &case.body()).await.expect_reserved();
    eventually("both jobs have run", async || {
        age_ms(&service, RELEASE).await.and(age_ms(&service, CLEANUP).await)
    })
    .await;
    let keys = abandoned_keys(case, &upstream, 2).await;
    let blocked = case.database.block_writes().await;
    eventually("no run succeeds", async || (age_ms(&service, RELEASE).await? > 5000).then_some(()))
        .await;
    assert_eq!(service.get("/health/live").await.status, 200);
    assert_eq!(service.reservation(&reservation.id()).await.status, 200);
    let metrics = service.get("/metrics").await.text();
    let age = metrics
        .lines()
        .find(|line| line.contains("job_last_success_age_seconds") && line.contains(RELEASE))
        .unwrap();
    assert!(age.rsplit(' ').next().unwrap().parse::<f64>().unwrap() >= 5.0, "{age}");
    blocked.release().await;
    wait_until_completed(&service, &keys).await;
    eventually("the runs succeed again", async || {
        (age_ms(&service, RELEASE).await? < 5000).then_some(())
    })
    .await;
}
