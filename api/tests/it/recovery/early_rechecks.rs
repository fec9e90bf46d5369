//! Inside the in-flight window, the release job keeps looking for a late booking, and `Retry-After`
//! brings the caller back twice.

use crate::support::prelude::*;

tests!(both [
    retry_after_names_the_middle_of_the_window_and_then_its_end,
] sqlite [
    the_release_job_finds_a_late_booking_inside_the_window: "slow",
]);

/// Returns a key whose only call books once the barrier "commit" opens, and whose first lookup by
/// the release job has found nothing.
async fn unknown_key(case: &Case, absent_after: &str) -> (Upstream, Service, String, Value) {
    case.use_short_timeouts();
    let upstream = case.upstream_with(false, true).await;
    let service = case.api(&upstream).set("ABSENT_AFTER", absent_after).start().await;
    let (key, body) = (case.key(), case.body());
    upstream.on_post(&body, [vec![Barrier("commit"), Book, Silence]]);
    service.post(&key, &body).prefer("respond-async").await;
    upstream.wait_for_post(&body).await;
    service.wait_for_state(&key, "outcome_unknown").await;
    (upstream, service, key, body)
}

async fn the_release_job_finds_a_late_booking_inside_the_window(case: &Case) {
    let (upstream, service, key, body) = unknown_key(case, "1h").await;
    let lookups = upstream.requests("GET").len();
    eventually("it looks again", async || (upstream.requests("GET").len() > lookups).then_some(()))
        .await;
    upstream.open_barrier("commit");
    service.wait_for_state(&key, "completed").await;
    assert_eq!(upstream.posts(&body).len(), 1);
}

async fn retry_after_names_the_middle_of_the_window_and_then_its_end(case: &Case) {
    let (upstream, service, key, body) = unknown_key(case, "399s").await;
    service.kill_9();
    let setup = case.api(&upstream).set("ABSENT_AFTER", "399s").set("SCHEDULER", "off");
    let service = setup.start().await;
    for (call_age_s, recheck_in_s, count, expected_s) in [
        (50, 10, 0, 150),
        (195, 10, 0, 213),
        (300, 10, 0, 108),
        // It never names a time before the next recheck.
        (50, 250, 0, 250),
        (50, 90, 1, 90),
    ] {
        let now_ms = std::time::UNIX_EPOCH.elapsed().unwrap().as_millis();
        let sql = format!(
            "UPDATE idempotency_key SET looks = {count}, \
             maybe_sent_until_ms = {now_ms} - {call_age_s} * 1000, \
             next_look_at_ms = {now_ms} + {recheck_in_s} * 1000"
        );
        case.database.execute(&sql).await;
        let reply = service.post(&key, &body).await;
        let passed_ms = std::time::UNIX_EPOCH.elapsed().unwrap().as_millis() - now_ms;
        let earliest_s = expected_s - u64::try_from(passed_ms.div_ceil(1000)).unwrap();
        let retry_after = reply.expect_problem(409, "outcome-unknown").retry_after();
        assert!((earliest_s..=expected_s).contains(&retry_after), "{expected_s}: {reply:?}");
    }
}
