//! Kills the service before the booking call, during it, and before the finalize. Then either a
//! retry or the release job recovers.

use crate::support::prelude::*;

tests!(both [
    killed_before_the_call_a_retry_books_it,
    killed_before_the_call_the_job_releases_it,
    killed_before_the_call_the_job_books_it_with_rebook,
    killed_during_the_call_a_retry_finds_the_booking,
    killed_during_the_call_the_job_finds_the_booking,
    killed_before_the_finalize_a_retry_finds_the_booking,
    killed_before_the_finalize_the_job_finds_the_booking,
    a_worker_paused_beyond_its_lease_changes_nothing,
]);

/// A killed server and the request that it was working on.
struct KilledServer {
    service: Service,
    key: String,
    body: Value,
}

async fn server(case: &Case, upstream: &Upstream) -> Service {
    case.api(upstream).set("BOOKING_TIMEOUT", "10s").set("SCHEDULER", "off").start().await
}

/// Kills the server after its claim is committed and before the booking system receives anything.
async fn killed_before_the_call(case: &Case, upstream: &Upstream) -> KilledServer {
    let service = server(case, upstream).await;
    let (key, body) = (case.key(), case.body());
    upstream.wait_for_start_check().await;
    upstream.stop_reading();
    let _connection = service.post(&key, &body).send().await.unwrap();
    eventually("the service connects to the booking system", async || {
        (upstream.connections() > 1).then_some(())
    })
    .await;
    service.kill_9();
    case.expire_leases().await;
    upstream.resume_reading();
    assert!(upstream.posts(&body).is_empty());
    KilledServer { service, key, body }
}

/// Kills the server after the booking is made and before the response arrives.
async fn killed_during_the_call(case: &Case, upstream: &Upstream) -> KilledServer {
    let service = server(case, upstream).await;
    let (key, body) = (case.key(), case.body());
    upstream.on_post(&body, [vec![Book, Silence], vec![Answer]]);
    let _connection = service.post(&key, &body).send().await.unwrap();
    upstream.wait_for_booking(&body).await;
    service.kill_9();
    case.expire_leases().await;
    KilledServer { service, key, body }
}

/// Kills the server after it receives the response and before it stores anything.
async fn killed_before_the_finalize(case: &Case, upstream: &Upstream) -> KilledServer {
    let service = server(case, upstream).await;
    let (key, body) = (case.key(), case.body());
    upstream.on_post(&body, [vec![Barrier("answer now"), Answer]]);
    let _connection = service.post(&key, &body).send().await.unwrap();
    upstream.wait_for_post(&body).await;
    let blocked = case.database.block_writes().await;
    upstream.open_barrier("answer now");
    upstream.wait_for_booking(&body).await;
    sleep_ms(300).await;
    service.kill_9();
    blocked.release().await;
    case.expire_leases().await;
    KilledServer { service, key, body }
}

/// Only a retry recovers the key. No job runs.
async fn recover_by_retry(case: &Case, upstream: &Upstream, killed: KilledServer) {
    let KilledServer { service, key, body } = killed;
    service.restart().await;
    let reply = service.settle(&key, &body).await;
    assert_eq!((reply.status, &reply.json()["status"]), (201, &json!("confirmed")));
    service.post(&key, &body).await.expect_replay_of(&reply);
    assert_eq!(upstream.bookings_of(&body).len(), 1);
    case.expect_no_orphans(upstream, &service).await;
}

/// Only the release job recovers the key. No caller retries.
async fn run_release_job(case: &Case, upstream: &Upstream, on_absent: &str) {
    let setup = case.jobs(upstream).set("BOOKING_TIMEOUT", "10s").set("ON_ABSENT", on_absent);
    setup.arguments(["--once", "--job", "release"]).run().await.expect_success();
}

/// Expects that the job has confirmed the reservation before any retry, and stored the response
/// that the first caller would have received.
async fn expect_completed_by_job(case: &Case, upstream: &Upstream, killed: KilledServer) {
    let KilledServer { service, key, body } = killed;
    let booking = upstream.bookings_of(&body).remove(0);
    service.restart().await;
    let read = service.reservation(&booking.reference).await;
    assert_eq!(
        (&read.json()["status"], &read.json()["booking_id"]),
        (&json!("confirmed"), &json!(booking.booking_id))
    );
    let reply = service.post(&key, &body).await;
    assert_eq!(
        (reply.status, reply.is_replay(), reply.json(), reply.etag()),
        (201, true, read.json(), read.etag()),
        "{reply:?}"
    );
    assert!(reply.header("location").unwrap().ends_with(&booking.reference));
    case.expect_no_orphans(upstream, &service).await;
}

async fn killed_before_the_call_a_retry_books_it(case: &Case) {
    let upstream = case.upstream().await;
    let killed = killed_before_the_call(case, &upstream).await;
    recover_by_retry(case, &upstream, killed).await;
}

async fn killed_before_the_call_the_job_releases_it(case: &Case) {
    let upstream = case.upstream().await;
    let killed = killed_before_the_call(case, &upstream).await;
    run_release_job(case, &upstream, "release").await;
    killed.service.restart().await;
    assert_eq!(killed.service.key_state(&killed.key).await.as_deref(), Some("released"));
    assert!(upstream.bookings().is_empty());
    let reply = killed.service.post(&killed.key, &killed.body).await;
    assert_eq!((reply.status, upstream.bookings_of(&killed.body).len()), (201, 1), "{reply:?}");
}

async fn killed_before_the_call_the_job_books_it_with_rebook(case: &Case) {
    let upstream = case.upstream().await;
    let killed = killed_before_the_call(case, &upstream).await;
    run_release_job(case, &upstream, "rebook").await;
    expect_completed_by_job(case, &upstream, killed).await;
}

async fn killed_during_the_call_a_retry_finds_the_booking(case: &Case) {
    let upstream = case.upstream().await;
    let killed = killed_during_the_call(case, &upstream).await;
    recover_by_retry(case, &upstream, killed).await;
}

async fn killed_during_the_call_the_job_finds_the_booking(case: &Case) {
    let upstream = case.upstream().await;
    let killed = killed_during_the_call(case, &upstream).await;
    run_release_job(case, &upstream, "release").await;
    expect_completed_by_job(case, &upstream, killed).await;
}

async fn killed_before_the_finalize_a_retry_finds_the_booking(case: &Case) {
    let upstream = case.upstream().await;
    let killed = killed_before_the_finalize(case, &upstream).await;
    recover_by_retry(case, &upstream, killed).await;
}

async fn killed_before_the_finalize_the_job_finds_the_booking(case: &Case) {
    let upstream = case.upstream().await;
    let killed = killed_before_the_finalize(case, &upstream).await;
    run_release_job(case, &upstream, "release").await;
    expect_completed_by_job(case, &upstream, killed).await;
}

/// A process is paused while another one takes over its key. It then resumes and receives a
/// response for the old attempt.
async fn a_worker_paused_beyond_its_lease_changes_nothing(case: &Case) {
    let upstream = case.upstream().await;
    let setup = || {
        case.api(&upstream)
            .set("LEASE", "2s")
            .set("BOOKING_TIMEOUT", "60s")
            .set("ANSWER_WITHIN", "60s")
            .set("SCHEDULER", "off")
    };
    let (one, two) = (setup().start().await, setup().start().await);
    let (key, body) = (case.key(), case.body());
    upstream
        .on_post(&body, [vec![Book, Barrier("answer the paused process"), Answer], vec![Answer]]);
    let paused = one.post_until_sent(&upstream, &key, &body).await;
    upstream.wait_for_booking(&body).await;
    case.pause(&one).await;
    let taken_over = two.settle(&key, &body).await;
    upstream.open_barrier("answer the paused process");
    one.resume();
    // It has lost its lease, so it reads what the other worker stored.
    paused.await.unwrap().expect_replay_of(&taken_over);
    one.post(&key, &body).await.expect_replay_of(&taken_over);
    assert_eq!(upstream.bookings_of(&body).len(), 1);
}
