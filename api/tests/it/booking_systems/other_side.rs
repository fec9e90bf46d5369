//! Limits of the booking system: it forgets keys, a gateway responds in its place, and a call
//! arrives late.

use crate::support::prelude::*;
use crate::support::service::Setup;

tests!(both [
    a_key_that_the_booking_system_forgot_is_not_sent_again,
    a_404_from_a_gateway_is_not_believed,
    a_delayed_change_cannot_undo_the_next_one,
    a_change_that_an_operator_settled_cannot_undo_the_next_one,
]);

/// After `BOOKING_KEY_RETENTION` the booking system no longer deduplicates by this key.
async fn a_key_that_the_booking_system_forgot_is_not_sent_again(case: &Case) {
    let upstream = case.upstream_with(true, false).await;
    let with_retention = |setup: Setup| setup.set("BOOKING_KEY_RETENTION", "1h");
    let service = with_retention(case.api(&upstream)).set("SCHEDULER", "off").start().await;
    let jobs = async |arguments: &[&str]| {
        let jobs = with_retention(case.jobs(&upstream)).arguments(arguments.iter().copied());
        jobs.run().await
    };
    let (key, body) = (case.key(), case.body());
    upstream.on_post(&body, [vec![Book, Silence], vec![Close]]);
    let interrupted = service.post(&key, &body).in_flight();
    upstream.wait_for_booking(&body).await;
    service.kill_9();
    let _ = interrupted.await;
    case.expire_leases().await;
    jobs(&["--once"]).await;
    let sent = upstream.posts(&body).len();
    assert!(sent > 1, "a young key is sent again");

    // Ten seconds of the hour are left, which is less than the in-flight window.
    let age = "UPDATE idempotency_key SET created_at_ms = created_at_ms - 3590000";
    case.database.execute(age).await;
    upstream.on_post(&body, [vec![Answer]]);
    eventually("no recheck is planned", async || {
        jobs(&["--once"]).await;
        let shown = jobs(&["keys", "show", &key]).await;
        let mut lines = shown.expect_success().stdout.lines();
        lines.any(|line| line.starts_with("next recheck") && line.ends_with('-')).then_some(())
    })
    .await;
    service.restart().await;
    service.post(&key, &body).await.expect_problem(409, "outcome-unknown");
    jobs(&["--once"]).await;
    assert_eq!(
        upstream.posts(&body).len(),
        sent,
        "the booking was sent again although its key may be forgotten"
    );
    assert_eq!(upstream.bookings_of(&body).len(), 1);
}

async fn a_404_from_a_gateway_is_not_believed(case: &Case) {
    let upstream = case.upstream_with(false, true).await;
    let service =
        case.api(&upstream).set("ANSWER_WITHIN", "1s").set("ABSENT_AFTER", "100ms").start().await;
    let (key, body) = (case.key(), case.body());
    upstream.on_post(&body, [vec![Book, Status(504)]]);
    upstream.on_lookup([vec![Page(404)]]);
    service.post(&key, &body).await.expect_problem(503, "outcome-pending");
    // By now, a 404 of the booking system itself would have been believed.
    eventually("the service repeats its lookup", async || {
        (upstream.requests("GET").len() >= 4).then_some(())
    })
    .await;
    service.wait_for_state(&key, "outcome_unknown").await;
    assert_eq!(upstream.posts(&body).len(), 1);
    upstream.on_lookup([vec![Answer]]);
    let reply = service.settle(&key, &body).await;
    assert_eq!((reply.status, upstream.posts(&body).len()), (201, 1), "{reply:?}");
    case.expect_no_orphans(&upstream, &service).await;
}

/// The last call may still arrive, whatever the operator found out.
async fn a_change_that_an_operator_settled_cannot_undo_the_next_one(case: &Case) {
    let upstream = case.upstream_with(false, true).await;
    let service = case
        .api(&upstream)
        .set("ABSENT_AFTER", "1h")
        .set("SCHEDULER", "off")
        .set("ANSWER_WITHIN", "1s")
        .start()
        .await;
    let jobs = |arguments: &[&str]| {
        case.jobs(&upstream).set("ABSENT_AFTER", "1h").arguments(arguments.iter().copied()).run()
    };
    for was_made in [true, false] {
        let first = service.settle(&case.key(), &case.body()).await;
        upstream.on_change([vec![Status(500)]]);
        service
            .patch(&first.id(), &case.key(), "*", &json!({"quantity": 2}))
            .await
            .expect_problem(503, "outcome-pending");
        case.wait_for_workers().await;
        jobs(&["--once", "--job", "release"]).await;
        let sent = upstream.requests("PATCH").pop().unwrap();
        let reference = sent.head.header("idempotency-key").unwrap().trim_matches('"').to_owned();
        let settled = match was_made {
            true => {
                jobs(&[
                    "keys",
                    "resolve",
                    &reference,
                    "--booking-id",
                    "BK-1",
                    "--reason",
                    "r",
                    "--force",
                ])
                .await
            }
            false => jobs(&["keys", "release", &reference, "--reason", "r", "--force"]).await,
        };
        settled.expect_success();
        upstream.on_change([vec![Answer]]);
        let next = service.patch(&first.id(), &case.key(), "*", &json!({"quantity": 3})).await;
        assert!(next.expect_problem(409, "reservation-busy").retry_after() > 60, "{next:?}");
    }
}

/// This booking system does not recognise repeated sends. So the next change must wait until no
/// earlier call can still arrive.
async fn a_delayed_change_cannot_undo_the_next_one(case: &Case) {
    let upstream = case.upstream_with(false, true).await;
    let service = case
        .api(&upstream)
        .set("ABSENT_AFTER", "2s")
        .set("LEASE", "20s")
        .set("ANSWER_WITHIN", "15s")
        .start()
        .await;
    let first = service.post(&case.key(), &case.body()).await;
    first.expect_created();
    // The first call takes effect only after the service has stopped waiting for it.
    upstream.on_change([vec![Delay(2500), Answer], vec![Answer]]);
    let two = service.patch(&first.id(), &case.key(), &first.etag(), &json!({"quantity": 2})).await;
    assert_eq!((two.status, upstream.requests("PATCH").len()), (200, 2), "{two:?}");
    let (key, change) = (case.key(), json!({"quantity": 3}));
    let prolong = async |by_s: i32| {
        let sql = format!("UPDATE reservation SET busy_until_ms = busy_until_ms + {by_s} * 1000");
        case.database.execute(&sql).await;
    };
    prolong(100).await;
    let busy = service.patch(&first.id(), &key, &two.etag(), &change).await;
    busy.expect_problem(409, "reservation-busy");
    assert!((60..=116).contains(&busy.retry_after()), "{busy:?}");
    service.delete(&first.id()).await.expect_problem(409, "reservation-busy");
    prolong(-100).await;
    let three = service.patch(&first.id(), &key, &two.etag(), &change).until_final().await;
    assert_eq!((three.status, &three.json()["quantity"]), (200, &json!(3)), "{three:?}");
    // The delayed send has arrived by now and has undone nothing.
    sleep_ms(500).await;
    assert_eq!(
        (&upstream.bookings()[0].details["quantity"], upstream.requests("PATCH").len()),
        (&json!(3), 3)
    );
}
