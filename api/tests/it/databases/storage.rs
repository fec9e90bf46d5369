//! The database is slow, busy or down, or it loses the acknowledgement of a commit.

use crate::support::Engine;
use crate::support::prelude::*;
use crate::support::service::Setup;
use sea_orm::ConnectionTrait;

tests!(both [
    without_storage_nothing_is_booked: "needs Linux",
    a_busy_database_delays_requests_but_fails_none,
    a_response_that_cannot_be_stored_yet_is_stored_later,
    a_caller_gets_503_at_the_end_of_the_lease_if_storage_is_down,
    no_database_connection_is_held_during_a_booking_call,
    stored_responses_keep_their_bytes,
    a_service_that_cannot_write_is_not_ready: "slow",
] sqlite [
    an_in_memory_database_is_refused,
] postgres [
    a_claim_with_a_lost_acknowledgement_books_once,
    a_finalize_with_a_lost_acknowledgement_is_read_back,
    a_lost_database_connection_is_replaced,
    after_a_lost_lease_the_caller_gets_the_stored_response_or_503,
    a_running_change_is_never_reported_as_not_sent,
    an_accepted_change_whose_reservation_cannot_be_read_is_pending,
]);

async fn without_storage_nothing_is_booked(case: &Case) {
    let upstream = case.upstream().await;
    if case.engine == Engine::Postgres {
        case.database.link().await;
    }
    let service =
        case.api(&upstream).set("DATABASE_ACQUIRE_TIMEOUT", "1s").set("LEASE", "5s").start().await;
    service.settle(&case.key(), &case.body()).await.expect_reserved();
    let (key, body) = (case.key(), case.body());
    let blocked = match case.engine {
        Engine::Sqlite => Some(case.database.block_writes().await),
        Engine::Postgres => {
            case.database.link().await.down();
            None
        }
    };
    for _ in 0..2 {
        let refused = service.post(&key, &body).await;
        refused.expect_problem(503, "storage-unavailable");
        assert!(refused.json()["detail"].as_str().unwrap().contains("sent nothing"), "{refused:?}");
    }
    if case.engine == Engine::Postgres {
        // The error of a read must not mention bookings.
        let refused = service.get("/reservations").await;
        refused.expect_problem(503, "storage-unavailable");
        assert!(
            !refused.json()["detail"].as_str().unwrap().contains("booking system"),
            "{refused:?}"
        );
    }
    assert!(upstream.posts(&body).is_empty());
    assert_eq!(service.get("/health/live").await.status, 200);
    let cause =
        if case.engine == Engine::Postgres { "Connection refused" } else { "is locked by process" };
    eventually("the log says why", async || service.log().contains(cause).then_some(())).await;
    match blocked {
        Some(blocked) => blocked.release().await,
        None => case.database.link().await.up().await,
    }
    let reply = service.settle(&key, &body).await;
    assert_eq!((reply.status, upstream.posts(&body).len()), (201, 1));
}

/// The 202 is stored, but a lock keeps the service from reading the reservation for its body. The
/// error must not say that nothing was sent.
async fn an_accepted_change_whose_reservation_cannot_be_read_is_pending(case: &Case) {
    let upstream = case.upstream().await;
    let setup = case
        .api(&upstream)
        .set("DATABASE_ACQUIRE_TIMEOUT", "2s")
        .set("LEASE", "60s")
        .set("BOOKING_TIMEOUT", "50s")
        .set("ANSWER_WITHIN", "50s");
    let service = setup.start().await;
    let made = service.settle(&case.key(), &case.body()).await;
    made.expect_created();
    upstream.on_change([vec![Barrier("go on"), Answer]]);
    let change = service.patch(&made.id(), &case.key(), &made.etag(), &json!({"quantity": 2}));
    let first = change.clone().prefer("wait=5").in_flight();
    eventually("the booking system receives the change", async || {
        upstream.requests("PATCH").into_iter().next()
    })
    .await;

    let lock = case.database.hold_lock("LOCK TABLE reservation IN ACCESS EXCLUSIVE MODE").await;
    first.await.unwrap().expect_problem(503, "outcome-pending");

    lock.release().await;
    upstream.open_barrier("go on");
    let changed = change.until_final().await;
    assert_eq!((changed.status, &changed.json()["quantity"]), (200, &json!(2)));
    assert_eq!(upstream.requests("PATCH").len(), 1);
}

/// The database is down, so the service cannot store a 202. The error must not say that nothing
/// was sent, because the change is in progress. Its response arrives while the database is still
/// down, and is stored later.
async fn a_running_change_is_never_reported_as_not_sent(case: &Case) {
    let upstream = case.upstream().await;
    let link = case.database.link().await;
    let setup = case
        .api(&upstream)
        .set("DATABASE_ACQUIRE_TIMEOUT", "1s")
        .set("LEASE", "30s")
        .set("BOOKING_TIMEOUT", "20s");
    let service = setup.start().await;
    let made = service.settle(&case.key(), &case.body()).await;
    made.expect_created();
    upstream.on_change([vec![Barrier("go on"), Answer]]);
    let change = service.patch(&made.id(), &case.key(), &made.etag(), &json!({"quantity": 2}));
    let first = change.clone().prefer("wait=2").in_flight();
    eventually("the booking system receives the change", async || {
        upstream.requests("PATCH").into_iter().next()
    })
    .await;
    link.down();
    let refused = first.await.unwrap();
    refused.expect_problem(503, "outcome-pending");
    upstream.open_barrier("go on");
    // Longer than a statement waits for a connection.
    sleep_ms(2500).await;
    link.up().await;
    let changed = change.until_final().await;
    assert_eq!((changed.status, &changed.json()["quantity"]), (200, &json!(2)));
    assert_eq!(upstream.requests("PATCH").len(), 1);
}

async fn a_busy_database_delays_requests_but_fails_none(case: &Case) {
    let upstream = case.upstream().await;
    let service = case.api(&upstream).set("LEASE", "20s").start().await;
    let bodies: Vec<_> = (0..50).map(|_| (case.key(), case.body())).collect();
    let blocked = case.database.block_writes().await;
    let replies: Vec<_> =
        bodies.iter().map(|(key, body)| service.post(key, body).in_flight()).collect();
    sleep_ms(2000).await;
    blocked.release().await;
    for reply in together(replies).await {
        reply.unwrap().expect_created();
    }
}

/// The booking exists, but writes fail for longer than the lease.
async fn a_response_that_cannot_be_stored_yet_is_stored_later(case: &Case) {
    let upstream = case.upstream().await;
    let service = case
        .api(&upstream)
        .set("DATABASE_ACQUIRE_TIMEOUT", "1s")
        .set("LEASE", "2s")
        .set("ANSWER_WITHIN", "2s")
        .start()
        .await;
    let (key, body) = (case.key(), case.body());
    upstream.on_post(&body, [vec![Barrier("answer now"), Answer]]);
    let first = service.post_until_sent(&upstream, &key, &body).await;
    let blocked = case.database.block_writes().await;
    upstream.open_barrier("answer now");
    let booking = upstream.wait_for_booking(&body).await;
    sleep_ms(4000).await;
    let early = service.post(&key, &body).await;
    assert!(matches!(early.status, 409 | 503), "{early:?}");
    blocked.release().await;
    let first = first.await.unwrap();
    assert!(first.status == 201 || first.status == 503, "{first:?}");
    let reply = service.settle(&key, &body).await;
    assert_eq!((reply.status, reply.id()), (201, booking.reference));
    assert!(first.status != 201 || first.stored_part() == reply.stored_part());
    assert_eq!(upstream.bookings_of(&body).len(), 1);
    case.expect_no_orphans(&upstream, &service).await;
}

/// The database is down from before the booking response until after the lease. The caller gets 503
/// `outcome-pending` when the lease expires. `ANSWER_WITHIN` is longer than any test. A retry gets
/// the stored response.
async fn a_caller_gets_503_at_the_end_of_the_lease_if_storage_is_down(case: &Case) {
    let upstream = case.upstream().await;
    if case.engine == Engine::Postgres {
        case.database.link().await;
    }
    let setup = case
        .api(&upstream)
        .set("DATABASE_ACQUIRE_TIMEOUT", "1s")
        .set("LEASE", "3s")
        .set("BOOKING_TIMEOUT", "20s");
    let service = setup.set("ANSWER_WITHIN", "1h").start().await;
    let (key, body) = (case.key(), case.body());
    upstream.on_post(&body, [vec![Barrier("answer now"), Answer]]);
    let first = service.post_until_sent(&upstream, &key, &body).await;
    let blocked = match case.engine {
        Engine::Sqlite => Some(case.database.block_writes().await),
        Engine::Postgres => {
            case.database.link().await.down();
            None
        }
    };
    upstream.open_barrier("answer now");
    let booking = upstream.wait_for_booking(&body).await;
    let refused = first.await.unwrap();
    refused.expect_problem(503, "outcome-pending");
    assert!(refused.retry_after() <= 3 && refused.header("location").is_none(), "{refused:?}");
    service.post(&key, &body).await.expect_problem(503, "storage-unavailable");
    match blocked {
        Some(blocked) => blocked.release().await,
        None => case.database.link().await.up().await,
    }
    let reply = service.settle(&key, &body).await;
    assert_eq!((reply.status, reply.id()), (201, booking.reference));
    assert_eq!((upstream.bookings_of(&body).len(), upstream.posts(&body).len()), (1, 1));
    service.reservation(&reply.id()).await.expect_same_reservation(&reply);
}

/// The first process loses the database, its lease expires, and another process takes over and
/// finishes. The first caller gets either the stored response or `outcome-pending`.
async fn after_a_lost_lease_the_caller_gets_the_stored_response_or_503(case: &Case) {
    let upstream = case.upstream().await;
    let settings = |setup: Setup| {
        setup
            .set("LEASE", "3s")
            .set("BOOKING_TIMEOUT", "20s")
            .set("ANSWER_WITHIN", "60s")
            .set("DATABASE_ACQUIRE_TIMEOUT", "1s")
    };
    let other = settings(case.api(&upstream)).start().await;
    let link = case.database.link().await;
    let service = settings(case.api(&upstream)).set("SCHEDULER", "off").start().await;
    for down_until_response in [false, true] {
        let (key, body) = (case.key(), case.body());
        let barrier = if down_until_response { "away" } else { "back before" };
        upstream.on_post(&body, [vec![Barrier(barrier), Answer], vec![Answer]]);
        let first = service.post(&key, &body).in_flight();
        upstream.wait_for_post(&body).await;
        link.down();
        let stored = other.settle(&key, &body).await;
        assert_eq!(stored.status, 201);
        if !down_until_response {
            // The next renewal fails, so the first process reads the stored response.
            link.up().await;
            let refused = first.await.unwrap();
            refused.expect_replay_of(&stored);
            upstream.open_barrier(barrier);
        } else {
            upstream.open_barrier(barrier);
            first.await.unwrap().expect_problem(503, "outcome-pending");
            link.up().await;
        }
        service.post(&key, &body).until_final().await.expect_replay_of(&stored);
        assert_eq!(upstream.bookings_of(&body).len(), 1);
    }
    case.expect_no_orphans(&upstream, &service).await;
}

async fn no_database_connection_is_held_during_a_booking_call(case: &Case) {
    let upstream = case.upstream().await;
    let setup = case
        .api(&upstream)
        .set("DATABASE_POOL", "2")
        .set("BOOKING_TIMEOUT", "100s")
        .set("ANSWER_WITHIN", "100s");
    let service = setup.set("BOOKING_CONCURRENCY", "off").start().await;
    let known = (case.key(), case.body());
    let first = service.post(&known.0, &known.1).await;
    first.expect_created();
    let bodies: Vec<_> = (0..100).map(|_| (case.key(), case.body())).collect();
    for (_, body) in &bodies {
        upstream.on_post(body, [vec![Barrier("go on"), Answer]]);
    }
    let waiting: Vec<_> =
        bodies.iter().map(|(key, body)| service.post(key, body).in_flight()).collect();
    eventually("all calls are under way", async || {
        bodies.iter().all(|(_, b)| !upstream.posts(b).is_empty()).then_some(())
    })
    .await;
    // All calls wait at the barrier, and other requests still get a database connection.
    for _ in 0..5 {
        service.post(&known.0, &known.1).await.expect_replay_of(&first);
        assert_eq!(service.reservation(&first.id()).await.status, 200);
    }
    assert_eq!(service.get("/health/ready").await.status, 200);
    if case.engine == Engine::Postgres {
        assert_eq!(case.database.idle_in_transaction().await, 0);
    }
    upstream.open_barrier("go on");
    for reply in together(waiting).await {
        reply.unwrap().expect_created();
    }
}

async fn stored_responses_keep_their_bytes(case: &Case) {
    let upstream = case.upstream().await;
    let one = case.api(&upstream).start().await;
    let key = case.key();
    let body = json!({
        "item_code": "\u{4e88}/\"\\-1",
        "quantity": 2147483647,
        "reserved_by": "e\u{301}\u{1f600}",
        "note": "\t<&>\u{2028}\u{7f} 1.10"
    });
    let first = one.post(&key, &body).await;
    let reservation = first.expect_created();
    for (name, value) in body.as_object().unwrap() {
        assert_eq!(&reservation[name], value);
    }
    one.post(&key, &body).await.expect_replay_of(&first);
    one.post(&key, &body).header("Accept-Encoding", "gzip, br").await.expect_replay_of(&first);
    let two = case.api(&upstream).start().await;
    two.post(&key, &body).await.expect_replay_of(&first);
    one.kill_9();
    one.restart().await;
    one.post(&key, &body).await.expect_replay_of(&first);
}

/// Writes first block and then fail, as with a full disk or a standby. Reads continue, but no key
/// can be claimed.
async fn a_service_that_cannot_write_is_not_ready(case: &Case) {
    let upstream = case.upstream().await;
    if case.engine == Engine::Postgres {
        case.database.link().await;
    }
    let service = case.api(&upstream).set("DATABASE_ACQUIRE_TIMEOUT", "1s").start().await;
    let first = service.settle(&case.key(), &case.body()).await;
    first.expect_created();
    let wait_for_readiness = async |status: u16| {
        eventually("the readiness changes", async || {
            let reply = service.get("/health/ready").await;
            assert!(
                reply.status == 200 || reply.code().as_deref() == Some("storage-unavailable"),
                "{reply:?}"
            );
            (reply.status == status).then_some(())
        })
        .await;
    };
    let blocked = case.database.block_writes().await;
    wait_for_readiness(503).await;
    // Many readiness checks at the same time must not use up the connections that reads need.
    together((0..40).map(|_| service.get("/health/ready"))).await;
    service.reservation(&first.id()).await.expect_same_reservation(&first);
    blocked.release().await;
    wait_for_readiness(200).await;

    let database = case.database.connect().await;
    let (broken, repaired) = match case.engine {
        Engine::Sqlite => (
            "CREATE TRIGGER full BEFORE INSERT ON idempotency_key BEGIN \
             SELECT RAISE(ROLLBACK, 'the disk is full'); END"
                .to_owned(),
            "DROP TRIGGER full".to_owned(),
        ),
        Engine::Postgres => {
            let name = case
                .database
                .url()
                .rsplit('/')
                .next()
                .unwrap()
                .split('?')
                .next()
                .unwrap()
                .to_owned();
            let set = format!("ALTER DATABASE {name} SET default_transaction_read_only");
            (format!("{set} = on"), format!("SET default_transaction_read_only = off; {set} = off"))
        }
    };
    // PostgreSQL applies this setting only to new sessions.
    let reconnect = async || {
        if case.engine == Engine::Postgres {
            case.database.link().await.cut()
        }
    };
    database.execute_unprepared(&broken).await.unwrap();
    reconnect().await;
    wait_for_readiness(503).await;
    database.execute_unprepared(&repaired).await.unwrap();
    reconnect().await;
    wait_for_readiness(200).await;
    database.close().await.unwrap();
    assert_eq!(
        service.get("/health/ready").await.json()["jobs"]
            .to_string()
            .matches("write-check")
            .count(),
        0
    );
}

async fn an_in_memory_database_is_refused(case: &Case) {
    let upstream = case.upstream().await;
    let service = case.api(&upstream).set("DATABASE_URL", "sqlite::memory:").spawn();
    assert_ne!(service.wait_for_exit().await, Some(0));
    assert!(service.log().contains("in-memory"), "{}", service.log());
}

/// The claim is committed, but the service never gets the acknowledgement.
async fn a_claim_with_a_lost_acknowledgement_books_once(case: &Case) {
    let upstream = case.upstream().await;
    let link = case.database.link().await;
    let service = case.api(&upstream).set("SCHEDULER", "off").set("LEASE", "2s").start().await;
    let (key, body) = (case.key(), case.body());
    link.lose_acknowledgement_after(0);
    let first = service.post(&key, &body).in_flight();
    link.wait_for_lost_acknowledgement().await;
    let first = first.await.unwrap();
    assert!(matches!(first.status, 201 | 503), "{first:?}");
    let reply = service.settle(&key, &body).await;
    assert_eq!((reply.status, upstream.bookings_of(&body).len()), (201, 1));
    assert!(first.status != 201 || first.stored_part() == reply.stored_part());
    case.expect_no_orphans(&upstream, &service).await;
}

/// The response is committed, but the service never gets the acknowledgement. It may return 201
/// only after reading the row back.
async fn a_finalize_with_a_lost_acknowledgement_is_read_back(case: &Case) {
    let upstream = case.upstream().await;
    let link = case.database.link().await;
    // The lease is so long that no renewal occurs. The next write is the finalize.
    let service = case
        .api(&upstream)
        .set("SCHEDULER", "off")
        .set("LEASE", "60s")
        .set("BOOKING_TIMEOUT", "10s")
        .start()
        .await;
    let (key, body) = (case.key(), case.body());
    upstream.on_post(&body, [vec![Barrier("answer now"), Answer]]);
    let first = service.post(&key, &body).in_flight();
    upstream.wait_for_post(&body).await;
    link.lose_acknowledgement_after(0);
    upstream.open_barrier("answer now");
    link.wait_for_lost_acknowledgement().await;
    let first = first.await.unwrap();
    assert!(matches!(first.status, 201 | 503), "{first:?}");
    let reply = service.post(&key, &body).await;
    assert_eq!((reply.status, reply.is_replay()), (201, true), "{reply:?}");
    assert!(first.status != 201 || first.stored_part() == reply.stored_part());
    assert_eq!(upstream.posts(&body).len(), 1);
}

async fn a_lost_database_connection_is_replaced(case: &Case) {
    let upstream = case.upstream().await;
    let link = case.database.link().await;
    let service = case.api(&upstream).set("LEASE", "5s").set("BOOKING_TIMEOUT", "5s").start().await;
    let (key, body) = (case.key(), case.body());
    upstream.on_post(&body, [vec![Barrier("answer now"), Answer]]);
    let first = service.post(&key, &body).in_flight();
    upstream.wait_for_post(&body).await;
    link.cut();
    upstream.open_barrier("answer now");
    let first = first.await.unwrap();
    assert!(matches!(first.status, 201 | 503), "{first:?}");
    assert_eq!(service.settle(&key, &body).await.status, 201);
    assert_eq!(upstream.bookings_of(&body).len(), 1);
    // The same holds for a database that does not respond for a while.
    link.hold();
    let held = (case.key(), case.body());
    let waiting = service.post(&held.0, &held.1).in_flight();
    sleep_ms(1000).await;
    link.resume();
    let waiting = waiting.await.unwrap();
    assert!(matches!(waiting.status, 201 | 503), "{waiting:?}");
    assert_eq!(service.settle(&held.0, &held.1).await.status, 201);
}
