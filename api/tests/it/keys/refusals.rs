//! Unsuccessful responses of the booking system either become a stored refusal or unclaim the key.

use crate::support::prelude::*;

tests!(both [
    a_refusal_is_final_stored_and_replayed,
    a_refusal_of_a_duplicated_send_is_not_believed,
    a_refusal_is_stored_only_after_a_readable_lookup,
    without_lookup_a_refusal_is_stored_immediately,
    a_replay_has_the_stored_headers_and_a_new_date,
    a_call_without_effect_unclaims_the_key,
    headers_of_the_booking_system_are_not_passed_on,
    after_an_unknown_call_a_refusal_is_not_believed_until_absent_after,
    the_rate_limit_uses_up_no_key,
    the_rate_limit_refuses_no_replay,
]);

async fn a_refusal_is_final_stored_and_replayed(case: &Case) {
    let (upstream, service) = case.start_service().await;
    for status in [400, 402, 409, 410, 422] {
        let (key, body) = (case.key(), case.body());
        upstream.on_post(&body, [vec![Status(status)], vec![Answer]]);
        let first = service.post(&key, &body).header("Accept-Language", "ja").await;
        first.expect_problem(422, "booking-rejected");
        assert!(
            !first.is_replay() && first.json()["title"].as_str().unwrap().is_ascii(),
            "a stored response ignores `Accept-Language`: {first:?}"
        );
        service.post(&key, &body).await.expect_replay_of(&first);
        assert!(first.header("content-type").unwrap().starts_with("application/problem+json"));
        service
            .post(&key, &changed(&body, json!({"quantity": 2})))
            .await
            .expect_problem(422, "key-reused");
        assert_eq!(service.key_state(&key).await.as_deref(), Some("completed"));
        let rejected = service
            .get(first.json()["instance"].as_str().expect("the refusal names its reservation"))
            .await;
        assert_eq!((rejected.status, &rejected.json()["status"]), (200, &json!("rejected")));
        service.delete(&rejected.id()).await.expect_no_content();
        assert_eq!(upstream.posts(&body).len(), 1);
    }
    assert!(upstream.bookings().is_empty());
    assert_eq!(upstream.requests("GET").len(), 5, "each refusal is checked once");
}

/// A proxy sends our request twice. The first copy books, the second is refused, and we get the
/// response to the second.
async fn a_refusal_of_a_duplicated_send_is_not_believed(case: &Case) {
    let (upstream, service) = case.start_service().await;
    for status in [400, 402, 409, 410, 422] {
        let (key, body) = (case.key(), case.body());
        upstream.on_post(&body, [vec![Book, Status(status)]]);
        let first = service.post(&key, &body).await;
        first.expect_created();
        assert_eq!(first.id(), upstream.bookings_of(&body)[0].reference);
        service.post(&key, &body).await.expect_replay_of(&first);
        assert_eq!(upstream.posts(&body).len(), 1, "{status}");
    }
}

async fn a_refusal_is_stored_only_after_a_readable_lookup(case: &Case) {
    let upstream = case.upstream().await;
    let setup = |answer_within| {
        case.api(&upstream).set("ANSWER_WITHIN", answer_within).set("ABSENT_AFTER", "1s").start()
    };
    let service = setup("30s").await;
    // A repeated lookup is readable while the caller still waits.
    for books in [true, false] {
        let (key, body) = (case.key(), case.body());
        let script = if books { vec![Book, Status(409)] } else { vec![Status(409)] };
        upstream.on_post(&body, [script]);
        upstream.on_lookup([vec![Page(404)], vec![Status(500)], vec![Answer]]);
        let reply = service.post(&key, &body).await;
        assert_eq!(reply.status, if books { 201 } else { 422 }, "{reply:?}");
        service.post(&key, &body).await.expect_replay_of(&reply);
        assert_eq!(upstream.posts(&body).len(), 1);
    }
    let service = setup("2s").await;
    // No lookup is readable while the caller waits. Nothing is stored until one is.
    for books in [true, false] {
        let (key, body) = (case.key(), case.body());
        let script = if books { vec![Book, Status(409)] } else { vec![Status(409)] };
        upstream.on_post(&body, [script]);
        upstream.on_lookup([vec![Status(500)]]);
        service.post(&key, &body).await.expect_problem(503, "outcome-pending");
        assert_ne!(service.key_state(&key).await.as_deref(), Some("completed"));
        upstream.on_lookup([vec![Answer]]);
        let settled = service.settle(&key, &body).await;
        assert_eq!(settled.status, if books { 201 } else { 422 }, "{settled:?}");
    }
}

async fn without_lookup_a_refusal_is_stored_immediately(case: &Case) {
    let upstream = case.upstream_with(true, false).await;
    let service = case.api(&upstream).start().await;
    let (key, body) = (case.key(), case.body());
    upstream.on_post(&body, [vec![Status(409)]]);
    let first = service.post(&key, &body).await;
    first.expect_problem(422, "booking-rejected");
    service.post(&key, &body).await.expect_replay_of(&first);
    assert!(upstream.requests("GET").is_empty());
}

/// A replay has the stored headers, a new `Date`, and `Idempotent-Replayed`.
async fn a_replay_has_the_stored_headers_and_a_new_date(case: &Case) {
    let (upstream, service) = case.start_service().await;
    for refused in [false, true] {
        let (key, body) = (case.key(), case.body());
        if refused {
            upstream.on_post(&body, [vec![Status(409)]]);
        }
        let first = service.post(&key, &body).await;
        sleep_ms(1100).await;
        let again = service.post(&key, &body).await;
        again.expect_replay_of(&first);
        let all = |reply: &Reply| {
            let lines = reply
                .message
                .headers
                .iter()
                .map(|(name, value)| (name.to_lowercase(), value.clone()));
            lines
                .filter(|(name, _)| {
                    !["date", "idempotent-replayed", "request-id"].contains(&name.as_str())
                })
                .collect::<std::collections::BTreeSet<_>>()
        };
        assert_eq!(all(&again), all(&first));
        assert!(
            first.header("idempotent-replayed").is_none() && first.header("set-cookie").is_none()
        );
        assert_ne!(
            again.header("date").expect("a date"),
            first.header("date").expect("a date"),
            "the date was stored"
        );
        assert_ne!(
            again.header("request-id").expect("an id"),
            first.header("request-id").expect("an id"),
            "the id was stored"
        );
    }
}

async fn a_call_without_effect_unclaims_the_key(case: &Case) {
    let (upstream, service) = case.start_service().await;
    let script =
        [401, 403, 404, 405].map(|status| (Status(status), 502, "booking-system-misconfigured"));
    for (step, status, code) in
        script.into_iter().chain([(Busy(429, "7"), 503, "booking-system-busy")])
    {
        let (key, body) = (case.key(), case.body());
        upstream.on_post(&body, [vec![step.clone()], vec![Answer]]);
        let reply = service.post(&key, &body).await;
        reply.expect_problem(status, code);
        assert!(status == 502 || reply.retry_after() == 7, "{reply:?}");
        assert_eq!(service.key_state(&key).await, None, "{step:?}");
        let reference = upstream.posts(&body)[0].body["reference"].as_str().unwrap().to_owned();
        service.reservation(&reference).await.expect_problem(404, "not-found");
        service.post(&key, &changed(&body, json!({"quantity": 2}))).await.expect_created();
    }
    // A refused connection unclaims the key as well.
    let (key, body) = (case.key(), case.body());
    upstream.close().await;
    let closed = service.post(&key, &body).await;
    closed.expect_problem(503, "booking-system-unavailable");
    assert!(
        closed.retry_after() >= 1 && closed.header("idempotent-replayed").is_none(),
        "{closed:?}"
    );
    assert_eq!(service.key_state(&key).await, None);
    upstream.open().await;
    service.post(&key, &body).await.expect_created();
}

async fn the_rate_limit_uses_up_no_key(case: &Case) {
    let upstream = case.upstream().await;
    let service = case.api(&upstream).set("RATE_LIMIT", "2/s").start().await;
    let bodies: Vec<_> = (0..60).map(|_| (case.key(), case.body())).collect();
    let replies = together(bodies.iter().map(|(key, body)| service.post(key, body))).await;
    let limited: Vec<_> =
        replies.iter().zip(&bodies).filter(|(reply, _)| reply.status == 429).collect();
    assert!(!limited.is_empty(), "{replies:?}");
    for (reply, (key, body)) in &limited {
        reply.expect_problem(429, "too-many-requests");
        assert!(upstream.posts(body).is_empty(), "{key}");
    }
    // Replays do not count, so a caller can always read a stored response.
    let replayable = replies
        .iter()
        .zip(&bodies)
        .find(|(reply, _)| reply.status == 201)
        .expect("one request is accepted");
    for _ in 0..10 {
        service.post(&replayable.1.0, &replayable.1.1).await.expect_replay_of(replayable.0);
    }
    let (_, (key, body)) = limited[0];
    eventually("the limited request is accepted", async || {
        let reply = service.post(key, body).await;
        (reply.status != 429).then(|| reply.expect_created())
    })
    .await;
    assert_eq!(upstream.posts(body).len(), 1);
}

/// Another process has stored the response, and this one has spent its rate.
async fn the_rate_limit_refuses_no_replay(case: &Case) {
    let upstream = case.upstream().await;
    let setup = || case.api(&upstream).set("RATE_LIMIT", "1/h");
    let (one, other) = (setup().start().await, setup().start().await);
    let (key, body) = (case.key(), case.body());
    let first = one.post(&key, &body).await;
    first.expect_created();
    other.post(&case.key(), &case.body()).await.expect_created();
    other.post(&case.key(), &case.body()).await.expect_problem(429, "too-many-requests");
    other.post(&key, &body).await.expect_replay_of(&first);
}

async fn headers_of_the_booking_system_are_not_passed_on(case: &Case) {
    let (upstream, service) = case.start_service().await;
    let (key, body) = (case.key(), case.body());
    upstream.on_post(&body, [vec![Chatty]]);
    let first = service.post(&key, &body).await;
    first.expect_created();
    let again = service.post(&key, &body).await;
    again.expect_replay_of(&first);
    for reply in [first, again] {
        assert!(
            reply.header("set-cookie").is_none() && reply.header("x-internal").is_none(),
            "{:?}",
            reply.message.headers
        );
        let content_types = reply
            .message
            .headers
            .iter()
            .filter(|(name, _)| name.eq_ignore_ascii_case("content-type"))
            .count();
        assert_eq!(content_types, 1);
    }
}

async fn after_an_unknown_call_a_refusal_is_not_believed_until_absent_after(case: &Case) {
    let upstream = case.upstream().await;
    let service =
        case.api(&upstream).set("ANSWER_WITHIN", "2s").set("ABSENT_AFTER", "20s").start().await;
    let (key, body) = (case.key(), case.body());
    // The first call takes effect only after the service has stopped waiting for it. A repeated
    // send is refused meanwhile.
    upstream.on_post(&body, [vec![Delay(3000), Book, Answer], vec![Status(409)]]);
    service.post(&key, &body).await.expect_problem(503, "outcome-pending");
    let reply = service.settle(&key, &body).await;
    assert_eq!((reply.status, reply.id()), (201, upstream.bookings_of(&body)[0].reference.clone()));
}
