//! The history of a key shows an attempt that a crash has interrupted.

use crate::support::prelude::*;

tests!(both [a_crash_during_a_call_is_in_the_history] sqlite [an_unsent_request_shows_no_call]);

async fn ctl(case: &Case, upstream: &Upstream, words: &str) -> String {
    case.jobs(upstream).arguments(words.split(' ')).run().await.expect_success().stdout.clone()
}

async fn a_crash_during_a_call_is_in_the_history(case: &Case) {
    let (upstream, body) = (case.upstream_with(false, false).await, case.body());
    let setup = case.api(&upstream).set("SCHEDULER", "off").set("BOOKING_TIMEOUT", "20s");
    let service = setup.start().await;
    upstream.on_post(&body, [vec![Book, Silence]]);
    let id = service.post(&case.key(), &body).prefer("respond-async").await.id();
    upstream.wait_for_booking(&body).await;
    service.kill_9();
    let expect_only = async |result: &str| {
        let shown = ctl(case, &upstream, &format!("keys show {id}")).await;
        let lines = Vec::from_iter(shown.lines().filter(|line| line.contains("may have called")));
        let is_first = |line: &str| line.trim().starts_with("1 ") && line.contains(result);
        assert!(matches!(lines[..], [line] if is_first(line)), "{shown}");
    };
    expect_only("unfinished").await;
    case.expire_leases().await;
    expect_only("interrupted").await;
    for words in ["--once --job release", "keys park", "keys park"] {
        ctl(case, &upstream, words).await;
    }
    expect_only("interrupted").await;
    service.restart().await;
    let shown = service.get(&format!("/operator/keys/{id}")).unchecked().await.json();
    let first = &shown["history"][0];
    assert!(first["result_code"] == "interrupted" && first["duration_ms"].is_null(), "{shown}");
}

async fn an_unsent_request_shows_no_call(case: &Case) {
    let upstream = case.upstream().await;
    let service = case.api(&upstream).set("BOOKING_RATE", "1/h").start().await;
    service.post(&case.key(), &case.body()).await.expect_created();
    let id = service.post(&case.key(), &case.body()).prefer("respond-async").await.id();
    service.kill_9();
    case.expire_leases().await;
    let shown = ctl(case, &upstream, &format!("keys show {id}")).await;
    assert!(shown.contains("in_progress") && !shown.contains("may have called"), "{shown}");
}
