//! `/health/ready` reports a job that has never succeeded, as after a forgotten cron line.

use crate::common::clock::Clock;
use crate::support::prelude::*;

tests!(both [a_job_that_never_ran_is_listed] sqlite [
    it_is_overdue_once_the_process_has_outlived_two_runs: "needs Linux",
]);

async fn never_succeeded(service: &Service) -> Value {
    let ready = service.get("/health/ready").await;
    assert_eq!((ready.status, &ready.json()["status"]), (200, &json!("ready")));
    ready.json()["never_succeeded"].clone()
}

async fn a_job_that_never_ran_is_listed(case: &Case) {
    let upstream = case.upstream().await;
    let service = case.api(&upstream).set("SCHEDULER", "off").start().await;
    let run = async |words: &str| {
        case.jobs(&upstream).arguments(words.split(' ')).run().await.expect_success();
    };
    let release = json!({"job": "release-stale-leases", "overdue": false});
    let webhooks = json!({"job": "deliver-webhooks", "overdue": false});
    run("--once --job cleanup").await;
    assert_eq!(never_succeeded(&service).await, json!([release]));
    run(&format!("webhook create --account local {}", upstream.url())).await;
    assert_eq!(never_succeeded(&service).await, json!([webhooks, release]));
    run("--once --job release").await;
    assert_eq!(never_succeeded(&service).await, json!([webhooks]));
    case.database.execute("UPDATE webhook SET disabled_at_ms = 1").await;
    assert_eq!(never_succeeded(&service).await, json!([]));
}

async fn it_is_overdue_once_the_process_has_outlived_two_runs(case: &Case) {
    let clock = Clock::new(case.folder(), "clock");
    let setup = case.api(&case.upstream().await).set("SCHEDULER", "off");
    let leap_days = "0 0 0 29 2 *";
    let setup = setup.set("CLEANUP_SCHEDULE", leap_days).clock(&clock).set("FAST_BOOT_CLOCK", 1);
    let expected = json!([
        {"job": "delete-expired-keys", "overdue": false},
        {"job": "release-stale-leases", "overdue": true},
    ]);
    assert_eq!(never_succeeded(&setup.start().await).await, expected);
}
