//! The `Prefer` header: `wait` and `respond-async`.

use crate::databases::statements::{statements, until_statement_after};
use crate::support::prelude::*;
use std::collections::BTreeSet;
use std::time::Duration;

tests!(both [
    a_duplicate_that_waits_gets_the_stored_response,
    a_wait_ends_after_its_time_or_at_the_limit,
    respond_async_returns_202_and_the_key_stores_the_result,
    respond_async_returns_202_even_if_the_booking_is_fast,
    preferences_combine_and_the_response_lists_the_applied_ones,
    a_caller_can_override_a_server_that_waits_by_default,
    a_first_request_that_outlasts_its_wait_gets_202,
    an_accepted_change_shows_the_current_reservation,
    a_waiter_runs_the_request_when_the_key_is_unclaimed,
    a_waiter_takes_over_when_the_lease_expires,
] sqlite [a_preference_that_cannot_be_read_gets_400]);

/// Calls to the booking system last as long as the test wants.
async fn start_waiting_service(case: &Case, upstream: &Upstream, wait_limit: &str) -> Service {
    let setup = case
        .api(upstream)
        .set("BOOKING_TIMEOUT", "5m")
        .set("ANSWER_WITHIN", "5m")
        .set("SCHEDULER", "off");
    setup.set("WAIT_LIMIT", wait_limit).start().await
}

async fn a_duplicate_that_waits_gets_the_stored_response(case: &Case) {
    let upstream = case.upstream().await;
    let service = start_waiting_service(case, &upstream, "1m").await;
    let (key, body) = (case.key(), case.body());
    upstream.on_post(&body, [vec![Barrier("go on"), Answer]]);
    let first = service.post(&key, &body).in_flight();
    upstream.wait_for_post(&body).await;
    let before = statements(&service).await;
    let waiting = service.post(&key, &body).prefer("wait=60").in_flight();
    until_statement_after(before, &service).await;
    assert!(!waiting.is_finished(), "{:?}", waiting.await);
    upstream.open_barrier("go on");
    let (first, waited) = (first.await.unwrap(), waiting.await.unwrap());
    first.expect_created();
    waited.expect_replay_of(&first);
    assert_eq!(waited.header("preference-applied"), Some("wait=60"));
    assert_eq!(upstream.posts(&body).len(), 1);
}

async fn a_wait_ends_after_its_time_or_at_the_limit(case: &Case) {
    let upstream = case.upstream().await;
    let service = start_waiting_service(case, &upstream, "2s").await;
    let (key, body) = (case.key(), case.body());
    upstream.on_post(&body, [vec![Barrier("go on"), Answer]]);
    let first = service.post(&key, &body).in_flight();
    upstream.wait_for_post(&body).await;
    // The second wait is capped by WAIT_LIMIT. The work continues in both cases.
    for (wait, least) in [("wait=1", 900), ("wait=600", 1900)] {
        let started = std::time::Instant::now();
        service.post(&key, &body).prefer(wait).await.expect_problem(409, "key-in-progress");
        assert!(
            started.elapsed() >= Duration::from_millis(least),
            "{wait}: {:?}",
            started.elapsed()
        );
    }
    assert!(!first.is_finished());
    upstream.open_barrier("go on");
    first.await.unwrap().expect_created();
}

async fn respond_async_returns_202_and_the_key_stores_the_result(case: &Case) {
    let upstream = case.upstream().await;
    let service = start_waiting_service(case, &upstream, "2s").await;
    let (key, body) = (case.key(), case.body());
    upstream.on_post(&body, [vec![Barrier("go on"), Answer]]);
    let first = service.post(&key, &body).prefer("respond-async").await;
    let duplicate = service.post(&key, &body).prefer("respond-async").await;
    for reply in [&first, &duplicate] {
        assert_eq!(reply.status, 202, "{reply:?}");
        assert_eq!(reply.header("preference-applied"), Some("respond-async"));
        assert_eq!(
            (&reply.json()["status"], &reply.json()["booking_id"]),
            (&json!("pending"), &Value::Null)
        );
        assert!(
            reply.header("location").unwrap().ends_with(&format!("/reservations/{}", first.id()))
        );
    }
    // The first caller may return after one second. Many duplicates get different delays.
    assert_eq!(first.retry_after(), 1);
    let duplicates =
        together((0..40).map(|_| service.post(&key, &body).prefer("respond-async"))).await;
    let waits: BTreeSet<_> = duplicates.iter().map(Reply::retry_after).collect();
    assert!(
        waits.len() > 1 && waits.iter().all(|wait| (1..=5).contains(wait)),
        "they all return at once: {waits:?}"
    );
    assert_eq!(service.get(first.header("location").unwrap()).await.json()["status"], "pending");
    let busy = service.delete(&first.id()).await;
    busy.expect_problem(409, "reservation-busy");
    upstream.open_barrier("go on");
    eventually("the reservation is confirmed", async || {
        (service.reservation(&first.id()).await.json()["status"] == "confirmed").then_some(())
    })
    .await;
    let end = service.post(&key, &body).await;
    assert_eq!((end.status, end.is_replay(), end.id()), (201, true, first.id()));
    assert_eq!(upstream.posts(&body).len(), 1);
}

/// A caller that prefers `respond-async` must always get 202. The test sends many requests, because
/// a single booking may happen to be slow.
async fn respond_async_returns_202_even_if_the_booking_is_fast(case: &Case) {
    let (upstream, service) = case.start_service().await;
    let requests: Vec<_> = (0..40).map(|_| (case.key(), case.body())).collect();
    for (key, body) in &requests {
        let reply = service.post(key, body).prefer("respond-async").await;
        assert_eq!(
            (reply.status, reply.header("preference-applied"), &reply.json()["status"]),
            (202, Some("respond-async"), &json!("pending")),
            "{reply:?}"
        );
    }
    for (key, body) in &requests {
        assert_eq!(service.settle(key, body).await.status, 201);
        assert_eq!(upstream.posts(body).len(), 1);
    }
}

async fn a_first_request_that_outlasts_its_wait_gets_202(case: &Case) {
    let upstream = case.upstream().await;
    let service = start_waiting_service(case, &upstream, "1m").await;
    let (key, body) = (case.key(), case.body());
    upstream.on_post(&body, [vec![Barrier("go on"), Answer]]);
    let first = service.post(&key, &body).prefer("wait=1").await;
    assert_eq!(
        (first.status, first.header("preference-applied")),
        (202, Some("wait=1")),
        "{first:?}"
    );
    upstream.open_barrier("go on");
    assert_eq!(service.settle(&key, &body).await.id(), first.id());
    // A request that finishes in time gets the normal response.
    service.post(&case.key(), &case.body()).prefer("wait=60").await.expect_created();
}

async fn an_accepted_change_shows_the_current_reservation(case: &Case) {
    let upstream = case.upstream().await;
    let service = start_waiting_service(case, &upstream, "2s").await;
    let first = service.post(&case.key(), &case.body()).await;
    first.expect_created();
    upstream.on_change([vec![Barrier("go on"), Answer]]);
    let key = case.key();
    let change = service
        .patch(&first.id(), &key, &first.etag(), &json!({"quantity": 6}))
        .prefer("respond-async");
    let accepted = change.clone().await;
    assert_eq!((accepted.status, &accepted.json()["quantity"]), (202, &json!(1)), "{accepted:?}");
    let other =
        service.patch(&first.id(), &case.key(), &first.etag(), &json!({"quantity": 7})).await;
    other.expect_problem(409, "reservation-busy");
    upstream.open_barrier("go on");
    eventually("the change is made", async || {
        (service.reservation(&first.id()).await.json()["quantity"] == 6).then_some(())
    })
    .await;
    let end = change.await;
    assert_eq!(
        (end.status, end.is_replay(), &end.json()["quantity"]),
        (200, true, &json!(6)),
        "{end:?}"
    );
}

async fn a_waiter_runs_the_request_when_the_key_is_unclaimed(case: &Case) {
    let upstream = case.upstream().await;
    let service = start_waiting_service(case, &upstream, "1m").await;
    let (key, body) = (case.key(), case.body());
    upstream.on_post(&body, [vec![Barrier("go on"), Busy(429, "1")], vec![Answer]]);
    let first = service.post(&key, &body).in_flight();
    upstream.wait_for_post(&body).await;
    let waiting = service.post(&key, &body).waiting_in_flight().await;
    upstream.open_barrier("go on");
    first.await.unwrap().expect_problem(503, "booking-system-busy");
    waiting.await.unwrap().expect_created();
    assert_eq!(upstream.posts(&body).len(), 2);
}

async fn a_waiter_takes_over_when_the_lease_expires(case: &Case) {
    let upstream = case.upstream().await;
    let service = case
        .api(&upstream)
        .set("SCHEDULER", "off")
        .set("LEASE", "2s")
        .set("WAIT_LIMIT", "1m")
        .start()
        .await;
    let (key, body) = (case.key(), case.body());
    upstream.on_post(&body, [vec![Book, Silence], vec![Answer]]);
    let _connection = service.post(&key, &body).send().await.unwrap();
    let booking = upstream.wait_for_booking(&body).await;
    service.kill_9();
    service.restart().await;
    let waited = service.post(&key, &body).prefer("wait=60").await;
    assert_eq!((waited.status, waited.id()), (201, booking.reference));
}

/// Sends a duplicate of a running request for each row: its preferences, the expected status, and
/// the expected `Preference-Applied`.
async fn check_duplicates(
    case: &Case,
    service: &Service,
    upstream: &Upstream,
    table: &[(&[&str], u16, Option<&str>)],
) {
    let (key, body) = (case.key(), case.body());
    upstream.on_post(&body, [vec![Barrier("go on"), Answer]]);
    let first = service.post(&key, &body).in_flight();
    upstream.wait_for_post(&body).await;
    for (preferences, status, applied) in table {
        let request = preferences
            .iter()
            .fold(service.post(&key, &body), |request, preference| request.prefer(preference));
        let reply = request.await;
        assert_eq!(
            (reply.status, reply.header("preference-applied")),
            (*status, *applied),
            "{preferences:?}: {reply:?}"
        );
        assert!(
            reply.retry_after() >= 1 && reply.header("idempotent-replayed").is_none(),
            "{preferences:?}: {reply:?}"
        );
        match status {
            202 => assert_eq!(reply.json()["status"], "pending"),
            _ => drop(reply.expect_problem(409, "key-in-progress")),
        }
    }
    upstream.open_barrier("go on");
    let first = first.await.unwrap();
    first.expect_created();
    // For a stored response, the preferences do not matter.
    let replay = service.post(&key, &body).prefer("respond-async").await;
    replay.expect_replay_of(&first);
    assert_eq!(replay.header("preference-applied"), None);
    assert_eq!(upstream.posts(&body).len(), 1);
}

async fn preferences_combine_and_the_response_lists_the_applied_ones(case: &Case) {
    let upstream = case.upstream().await;
    let service = start_waiting_service(case, &upstream, "2s").await;
    let table: &[(&[&str], u16, Option<&str>)] = &[
        (&["wait=0"], 409, Some("wait=0")),
        (&["wait=0, respond-async"], 202, Some("respond-async, wait=0")),
        (&["respond-async, wait=1"], 202, Some("respond-async, wait=1")),
        (&["wait=1", "respond-async"], 202, Some("respond-async, wait=1")),
        (&["respond-async, wait=600"], 202, Some("respond-async, wait=2")),
        (&["wait=x"], 409, None),
        (&["wait"], 409, None),
        (&["handling=lenient, return=minimal"], 409, None),
    ];
    check_duplicates(case, &service, &upstream, table).await;
    // The same applies to the first request under a key.
    for (preference, applied) in
        [("wait=0", "wait=0"), ("respond-async, wait=0", "respond-async, wait=0")]
    {
        let body = case.body();
        upstream.on_post(&body, [vec![Delay(700), Answer]]);
        let reply = service.post(&case.key(), &body).prefer(preference).await;
        assert_eq!(
            (reply.status, reply.header("preference-applied")),
            (202, Some(applied)),
            "{reply:?}"
        );
    }
}

async fn a_caller_can_override_a_server_that_waits_by_default(case: &Case) {
    let upstream = case.upstream().await;
    let setup = case
        .api(&upstream)
        .set("BOOKING_TIMEOUT", "5m")
        .set("ANSWER_WITHIN", "5m")
        .set("WAIT_LIMIT", "1s");
    let service = setup.set("ON_DUPLICATE", "wait").start().await;
    let table: &[(&[&str], u16, Option<&str>)] = &[
        (&[], 409, None),
        (&["wait=0"], 409, Some("wait=0")),
        (&["respond-async"], 202, Some("respond-async")),
        (&["respond-async, wait=1"], 202, Some("respond-async, wait=1")),
    ];
    check_duplicates(case, &service, &upstream, table).await;
}

async fn a_preference_that_cannot_be_read_gets_400(case: &Case) {
    let (upstream, service) = case.start_service().await;
    let post = |prefer: &str| service.post(&case.key(), &case.body()).prefer(prefer);
    for prefer in [
        "respond-async\u{a0}retry-for=5",
        "\"respond-async, retry-for=5\"",
        "Prefer: respond-async, retry-for=5",
    ] {
        post(prefer).await.expect_problem(400, "request-invalid");
    }
    assert!(upstream.bookings().is_empty());
    let reply = post("respond-async, retry-for=600, retry-for=x").await;
    assert_eq!(reply.header("preference-applied"), Some("respond-async, retry-for=600"));
}
