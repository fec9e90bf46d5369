//! A 404 in JSON that does not name our reference is no answer. A framework or a gateway sends one
//! for a route that it does not have.

use crate::support::prelude::*;

tests!(both [
    waiting_keys_settle_after_the_repair,
    only_an_operators_release_lets_a_retry_pass,
] sqlite [
    a_cancellation_needs_a_404_or_410_with_our_reference,
    the_refusal_of_a_first_call_is_stored,
    the_refusal_of_a_repeated_call_is_not_stored,
    the_check_fails_and_shows_the_right_body,
    the_server_warns_after_its_start_and_serves,
    the_advice_does_not_repeat_and_fits_the_settings,
]);

const ADVICE: [&str; 6] = [
    "404 without our `reference`",
    "<the reference in the path>",
    "route",
    "not by the system's own id",
    "booking check --book",
    "BOOKING_LOOKUP=false",
];

/// Returns a request whose call has booked nothing, and whose key the service cannot settle.
async fn stuck_request(case: &Case) -> (Upstream, Service, String, Value) {
    case.use_short_timeouts();
    let upstream = case.upstream_with(false, true).await;
    let service = case.api(&upstream).start().await;
    let (key, body) = (case.key(), case.body());
    upstream.on_post(&body, [vec![Status(500)], vec![Answer]]);
    upstream.on_lookup([vec![Status(404)]]);
    assert_eq!(service.post(&key, &body).prefer("wait=1").await.status, 202);
    service.kill_9();
    case.database.execute("UPDATE idempotency_key SET accepted_at_ms = NULL").await;
    case.expire_leases().await;
    service.restart().await;
    let rechecked = "SELECT count(*) AS n FROM idempotency_key WHERE looks > 1";
    eventually("the key is rechecked after the in-flight window", async || {
        (case.database.number(rechecked).await == 1).then_some(())
    })
    .await;
    service.post(&key, &body).await.expect_problem(409, "outcome-unknown");
    (upstream, service, key, body)
}

async fn waiting_keys_settle_after_the_repair(case: &Case) {
    let (upstream, service, key, body) = stuck_request(case).await;
    let log = service.log();
    assert!(log.lines().any(|line| ADVICE.iter().all(|text| line.contains(text))), "{log}");
    let shown = case.jobs(&upstream).arguments(["keys", "show", &key]).run().await.stdout;
    assert!(shown.contains(ADVICE[0]), "{shown}");

    upstream.on_lookup([vec![Answer]]);
    service.settle(&key, &body).await.expect_reserved();
    assert_eq!(upstream.bookings().len(), 1);
}

async fn only_an_operators_release_lets_a_retry_pass(case: &Case) {
    let (upstream, service, key, body) = stuck_request(case).await;
    service.kill_9();
    let service =
        case.api(&upstream).set("SCHEDULER", "off").set("ANSWER_WITHIN", "1s").start().await;
    // The release job leaves the time of the call, and its final check is still due.
    let release = "UPDATE idempotency_key SET state = 'released', lease_until_ms = NULL";
    case.database.execute(release).await;
    service.post(&key, &body).await.expect_problem(503, "outcome-pending");
    assert_eq!(upstream.posts(&body).len(), 1);

    case.wait_for_workers().await;
    case.expire_leases().await;
    case.jobs(&upstream).arguments(["--once", "--job", "release"]).run().await;
    let release = ["keys", "release", &key, "--reason", "searched", "--force"];
    case.jobs(&upstream).arguments(release).run().await.expect_success();
    // A busy machine needs more than the second that the first server has.
    let service = case.api(&upstream).set("SCHEDULER", "off").start().await;
    service.post(&key, &body).await.expect_created();
}

async fn a_cancellation_needs_a_404_or_410_with_our_reference(case: &Case) {
    let upstream = case.upstream_with(true, false).await;
    let service = case.api(&upstream).start().await;
    for status in [404, 410] {
        let id = service.post(&case.key(), &case.body()).await.id();
        let earlier = upstream.requests("DELETE").len();
        upstream.on_change([vec![Status(status)], vec![Book, Absent(status)]]);
        assert_eq!(service.delete(&id).until_final().await.status, 204);
        assert_eq!(upstream.requests("DELETE").len() - earlier, 2);
    }
}

async fn the_refusal_of_a_first_call_is_stored(case: &Case) {
    let (upstream, service) = case.start_service().await;
    let body = case.body();
    upstream.on_post(&body, [vec![Refuse(409, "sold out")]]);
    upstream.on_lookup([vec![Status(404)]]);
    service.post(&case.key(), &body).await.expect_problem(422, "booking-rejected");
}

/// The first call may have taken the last place.
async fn the_refusal_of_a_repeated_call_is_not_stored(case: &Case) {
    case.use_short_timeouts();
    let (upstream, service) = case.start_service().await;
    let body = case.body();
    upstream.on_post(&body, [vec![Book, Status(500)], vec![Refuse(409, "sold out")]]);
    // Three slow lookups outlast the in-flight window.
    let slow = std::iter::repeat_n(vec![Delay(600), Status(500)], 3);
    upstream.on_lookup(slow.chain([vec![Absent(404)], vec![Status(404)], vec![Answer]]));
    service.settle(&case.key(), &body).await.expect_reserved();
    assert_eq!(upstream.posts(&body).len(), 2);
}

async fn the_check_fails_and_shows_the_right_body(case: &Case) {
    let upstream = case.upstream().await;
    upstream.on_lookup([vec![Status(404)]]);
    let exit = case.jobs(&upstream).arguments(["booking", "check", "--book", "ROOM"]).run().await;
    assert_eq!(exit.status, Some(1), "{exit:?}");
    assert!(ADVICE.iter().all(|text| exit.stderr.contains(text)), "{exit:?}");
    assert!(upstream.bookings().is_empty());
}

async fn the_server_warns_after_its_start_and_serves(case: &Case) {
    let upstream = case.upstream().await;
    let correct = case.api(&upstream).start().await;
    correct.post(&case.key(), &case.body()).await.expect_created();
    upstream.on_start_check(vec![Status(404)]);
    let without_lookups = case.api(&upstream).set("BOOKING_LOOKUP", false).start().await;
    let service = case.api(&upstream).start().await;
    eventually("the server warns", async || {
        service
            .log()
            .lines()
            .any(|line| ADVICE.iter().all(|text| line.contains(text)))
            .then_some(())
    })
    .await;
    service.post(&case.key(), &case.body()).await.expect_created();
    for quiet in [correct, without_lookups] {
        assert!(!quiet.log().contains(ADVICE[0]), "{}", quiet.log());
    }
}

async fn the_advice_does_not_repeat_and_fits_the_settings(case: &Case) {
    let upstream = case.upstream_with(true, false).await;
    let service = case.api(&upstream).start().await;
    let id = service.post(&case.key(), &case.body()).await.id();
    upstream.on_change(std::iter::repeat_n(vec![Status(404)], 3).chain([vec![Answer]]));
    assert_eq!(service.delete(&id).until_final().await.status, 204);
    let log = service.log();
    assert_eq!([ADVICE[0], ADVICE[1]].map(|text| log.matches(text).count()), [3, 1], "{log}");
    let advice = log.lines().find(|line| line.contains(ADVICE[1])).unwrap();
    assert!(!advice.contains("BOOKING_LOOKUP"), "{advice}");

    upstream.on_change([vec![Status(404)]]);
    let without_changes = case.jobs(&upstream).set("BOOKING_PARTIAL_PATCH", false);
    let exit = without_changes.arguments(["booking", "check", "--book", "ROOM"]).run().await;
    assert!(exit.stderr.contains(ADVICE[1]) && !exit.stderr.contains("BOOKING_LOOKUP"), "{exit:?}");
}
