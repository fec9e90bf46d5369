//! Time zones and daylight saving time affect neither schedules nor leases nor retentions. All
//! times are shown in UTC.

use crate::common::clock::Clock;
use crate::support::Engine;
use crate::support::prelude::*;
use chrono::DateTime;

tests!(both [time_zones_do_not_matter] sqlite [clock_changes_neither_skip_nor_repeat_a_run: "slow"]);

const HOUR: f64 = 3600.0;

fn seconds(rfc3339: &str) -> f64 {
    assert!(rfc3339.ends_with('Z'), "not in UTC: {rfc3339}");
    DateTime::parse_from_rfc3339(rfc3339).unwrap().timestamp_micros() as f64 / 1e6
}

/// The retention of a key in seconds, according to its record.
async fn retention(service: &Service, key: &str) -> f64 {
    let record = service.key_record(key).await.unwrap();
    let at = |name: &str| seconds(record[name].as_str().unwrap());
    at("expires_at") - at("completed_at")
}

/// The process has one time zone, and on PostgreSQL the database has another.
async fn time_zones_do_not_matter(case: &Case) {
    if case.engine == Engine::Postgres {
        case.database
            .run_as_admin(&format!(
                "ALTER DATABASE {} SET timezone = 'Asia/Kolkata'",
                case.database.name()
            ))
            .await;
    }
    let upstream = case.upstream().await;
    for zone in ["America/New_York", "Asia/Tokyo"] {
        let service = case.api(&upstream).set("TZ", zone).set("KEY_RETENTION", "24h").start().await;
        let (key, body) = (case.key(), case.body());
        let first = service.post(&key, &body).await;
        let made = seconds(first.expect_created()["created_at"].as_str().unwrap());
        let date =
            DateTime::parse_from_rfc2822(first.header("date").unwrap()).unwrap().timestamp() as f64;
        assert!(
            (made - date).abs() < HOUR / 4.0,
            "{zone}: created at {made}, but the response is from {date}"
        );
        assert_eq!(retention(&service, &key).await, 24.0 * HOUR, "{zone}");
        eventually("all jobs have run", async || {
            (service.get("/health/ready").await.json()["jobs"].as_array()?.len() == 3).then_some(())
        })
        .await;
        // Messages about the start begin with `api:` and have no time.
        for line in service.log().lines().filter(|line| !line.starts_with("api:")) {
            seconds(line.split(' ').next().unwrap_or_default());
        }
    }
}

/// The test covers both clock changes in New York and the same night in Tokyo, which has none. One
/// hour passes in six seconds.
async fn clock_changes_neither_skip_nor_repeat_a_run(case: &Case) {
    case.use_short_timeouts();
    let upstream = case.upstream().await;
    let nights = [
        ("America/New_York", "2026-03-08T00:40:00-05:00", "spring"),
        ("America/New_York", "2026-11-01T00:40:00-04:00", "autumn"),
        ("Asia/Tokyo", "2026-03-08T00:40:00+09:00", "tokyo"),
    ];
    let processes = nights.map(|(zone, night, name)| {
        let url =
            format!("sqlite://{}?mode=rwc", case.folder().join(format!("{name}.db")).display());
        let setup = case
            .api(&upstream)
            .set("DATABASE_URL", url)
            .set("TZ", zone)
            .set("RUST_LOG", "jobs=debug")
            .set("KEY_RETENTION", "24h");
        let setup = setup
            .set("LEASE", "10h")
            .set("RELEASE_SCHEDULE", "0 0 * * * *")
            .set("CLEANUP_SCHEDULE", "0 * * * * *");
        let clock = Clock::new(case.folder(), name);
        clock.run(DateTime::parse_from_rfc3339(night).unwrap().into(), 600);
        Box::pin(setup.clock(&clock).start())
    });
    let processes = together(processes).await;
    let keys = [case.key(), case.key(), case.key()];
    for (service, key) in processes.iter().zip(&keys) {
        service.post(key, &case.body()).await.expect_created();
    }
    for (service, key) in processes.iter().zip(&keys) {
        let runs = |job: &str| -> Vec<f64> {
            let log = service.log();
            let begins =
                log.lines().filter(|line| line.contains("run started") && line.contains(job));
            begins.map(|line| seconds(line.split(' ').next().unwrap_or_default())).collect()
        };
        let hourly = eventually("three hourly runs", async || {
            Some(runs("release-stale-leases")).filter(|runs| runs.len() >= 3)
        })
        .await;
        // A slow machine may begin a run almost an hour late, which is six seconds.
        let hours: Vec<_> = hourly.iter().map(|at| (at / HOUR).floor()).collect();
        assert!(
            hours.windows(2).all(|two| two[1] - two[0] == 1.0),
            "a run was skipped or repeated: {hourly:?}"
        );
        // The cleanup job is due every minute. It cannot keep up at this speed, but it must run at
        // least once per hour.
        let minutely = eventually("the cleanup has run for as long", async || {
            Some(runs("delete-expired-keys")).filter(|runs| runs.last() >= hourly.last())
        })
        .await;
        assert!(minutely[0] < hourly[0] + HOUR, "it began late: {minutely:?}");
        assert!(
            minutely.windows(2).all(|two| (0.0..HOUR).contains(&(two[1] - two[0]))),
            "no run for an hour: {minutely:?}"
        );
        assert_eq!(retention(service, key).await, 24.0 * HOUR);
    }
}
