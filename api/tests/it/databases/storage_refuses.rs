//! The database is read-only, full, or has no free connection. The service books nothing, and it
//! recovers without a restart.

use crate::support::Engine;
use crate::support::prelude::*;

tests!(both [a_disk_with_room_for_claims_only_stops_new_bookings] sqlite [
    a_full_disk_causes_no_booking_and_no_loss: "needs Linux",
    a_database_file_can_be_replaced_while_the_service_runs,
    a_read_only_file_is_refused_at_the_start,
] postgres [
    a_read_only_database_books_nothing,
    a_database_without_free_connections_books_nothing,
]);

/// Expects 503 and no call to the booking system.
async fn expect_no_booking(service: &Service, upstream: &Upstream, key: &str, body: &Value) {
    for _ in 0..2 {
        service.post(key, body).await.expect_problem(503, "storage-unavailable");
    }
    assert!(upstream.posts(body).is_empty());
    assert_eq!(service.get("/health/live").await.status, 200);
}

async fn expect_normal_booking(service: &Service, upstream: &Upstream, key: &str, body: &Value) {
    let reply = service.settle(key, body).await;
    assert_eq!((reply.status, upstream.posts(body).len()), (201, 1), "{reply:?}");
    service.post(key, body).await.expect_replay_of(&reply);
}

async fn a_read_only_database_books_nothing(case: &Case) {
    let upstream = case.upstream().await;
    let service =
        case.api(&upstream).set("DATABASE_ACQUIRE_TIMEOUT", "1s").set("LEASE", "5s").start().await;
    service.settle(&case.key(), &case.body()).await.expect_reserved();
    let (key, body, name) = (case.key(), case.body(), case.database.name());
    case.database
        .run_as_admin(&format!("ALTER DATABASE {name} SET default_transaction_read_only = on"))
        .await;
    case.database.end_sessions(None).await;
    expect_no_booking(&service, &upstream, &key, &body).await;
    case.database
        .run_as_admin(&format!("ALTER DATABASE {name} RESET default_transaction_read_only"))
        .await;
    case.database.end_sessions(None).await;
    expect_normal_booking(&service, &upstream, &key, &body).await;
}

async fn a_database_without_free_connections_books_nothing(case: &Case) {
    let upstream = case.upstream().await;
    let url = case.database.owner_url().await;
    let setup = case
        .api(&upstream)
        .set("DATABASE_URL", url)
        .set("DATABASE_ACQUIRE_TIMEOUT", "1s")
        .set("LEASE", "5s");
    let service = setup.start().await;
    service.settle(&case.key(), &case.body()).await.expect_reserved();
    let (key, body, name) = (case.key(), case.body(), case.database.name());
    case.database.run_as_admin(&format!("ALTER ROLE {name} CONNECTION LIMIT 0")).await;
    case.database.end_sessions(None).await;
    expect_no_booking(&service, &upstream, &key, &body).await;
    case.database.run_as_admin(&format!("ALTER ROLE {name} CONNECTION LIMIT -1")).await;
    expect_normal_booking(&service, &upstream, &key, &body).await;
}

/// The table of keys has free pages, and that of reservations cannot grow. So a claim succeeds and
/// its outcome cannot be stored.
async fn a_disk_with_room_for_claims_only_stops_new_bookings(case: &Case) {
    let upstream = case.upstream().await;
    let service = case.api(&upstream).set("DATABASE_ACQUIRE_TIMEOUT", "5s").start().await;
    let confirmed = service.post(&case.key(), &case.body()).await;
    confirmed.expect_created();
    let fill = match case.engine {
        Engine::Sqlite => {
            "CREATE TRIGGER full BEFORE INSERT ON reservation BEGIN \
             SELECT RAISE(ABORT, 'database or disk is full'); END"
        }
        Engine::Postgres => {
            "CREATE FUNCTION full_disk() RETURNS trigger \
             LANGUAGE plpgsql AS $$ BEGIN RAISE 'could not extend file: No space left on device' \
             USING ERRCODE = 'disk_full'; END $$; CREATE TRIGGER full_disk BEFORE INSERT \
             ON reservation FOR EACH ROW EXECUTE FUNCTION full_disk()"
        }
    };
    case.database.execute(fill).await;
    let (key, body) = (case.key(), case.body());
    let first = service.post(&key, &body).in_flight();
    upstream.wait_for_booking(&body).await;
    service.wait_for_readiness(503).await;
    for _ in 0..2 {
        let (key, body) = (case.key(), case.body());
        expect_no_booking(&service, &upstream, &key, &body).await;
    }
    let change = service
        .patch(&confirmed.id(), &case.key(), &confirmed.etag(), &json!({"quantity": 2}))
        .await;
    change.expect_problem(503, "storage-unavailable");

    case.database
        .execute(if case.engine == Engine::Sqlite {
            "DROP TRIGGER full"
        } else {
            "DROP FUNCTION full_disk CASCADE"
        })
        .await;
    first.await.unwrap().expect_created();
    service.wait_for_readiness(200).await;
    let (key, body) = (case.key(), case.body());
    expect_normal_booking(&service, &upstream, &key, &body).await;
}

/// The disk is full before the claim, and then between the booking and the finalize.
async fn a_full_disk_causes_no_booking_and_no_loss(case: &Case) {
    let upstream = case.upstream().await;
    let setup = case
        .api(&upstream)
        .set("DATABASE_ACQUIRE_TIMEOUT", "1s")
        .set("LEASE", "2s")
        .set("ANSWER_WITHIN", "2s");
    let service = setup.start().await;
    service.settle(&case.key(), &case.body()).await.expect_reserved();
    let (key, body) = (case.key(), case.body());
    service.set_disk_full(true);
    expect_no_booking(&service, &upstream, &key, &body).await;
    service.set_disk_full(false);
    expect_normal_booking(&service, &upstream, &key, &body).await;

    let (key, body) = (case.key(), case.body());
    upstream.on_post(&body, [vec![Barrier("answer now"), Answer]]);
    let first = service.post_until_sent(&upstream, &key, &body).await;
    service.set_disk_full(true);
    upstream.open_barrier("answer now");
    let booking = upstream.wait_for_booking(&body).await;
    // Wait until the lease has expired.
    first.await.unwrap().expect_problem(503, "outcome-pending");
    sleep_ms(2500).await;
    service.set_disk_full(false);
    let reply = service.settle(&key, &body).await;
    assert_eq!(
        (reply.status, reply.id(), upstream.bookings_of(&body).len()),
        (201, booking.reference, 1),
        "{reply:?}"
    );
    case.expect_no_orphans(&upstream, &service).await;
}

/// An operator restores a backup while the service runs: first the old file is moved away, then the
/// backup is put in its place. The service must not write to the moved file, because those writes
/// would be lost.
async fn a_database_file_can_be_replaced_while_the_service_runs(case: &Case) {
    let upstream = case.upstream().await;
    let service =
        case.api(&upstream).set("DATABASE_ACQUIRE_TIMEOUT", "1s").set("LEASE", "5s").start().await;
    let (first_key, first_body) = (case.key(), case.body());
    let first = service.settle(&first_key, &first_body).await;
    first.expect_created();
    let file = |suffix: &str| case.folder().join(format!("reservations.db{suffix}"));
    case.database.execute(&format!("VACUUM INTO '{}'", file(".backup").display())).await;
    for suffix in ["", "-wal", "-shm"] {
        std::fs::rename(file(suffix), file(&format!(".old{suffix}"))).unwrap();
    }
    let (key, body) = (case.key(), case.body());
    expect_no_booking(&service, &upstream, &key, &body).await;
    service.wait_for_readiness(503).await;
    assert!(!file("").exists(), "a running server creates no database, which others could read");

    std::fs::rename(file(".backup"), file("")).unwrap();
    expect_normal_booking(&service, &upstream, &key, &body).await;
    assert!(service.log().contains("was moved or replaced"), "{}", service.log());
    service.kill_9();
    service.restart().await;
    for (key, body) in [(&first_key, &first_body), (&key, &body)] {
        let reply = service.settle(key, body).await;
        assert!(reply.is_replay(), "{reply:?}");
        assert_eq!(upstream.bookings_of(body).len(), 1);
    }
}

async fn a_read_only_file_is_refused_at_the_start(case: &Case) {
    let (upstream, service) = case.start_service().await;
    service.post(&case.key(), &case.body()).await.expect_created();
    service.terminate();
    assert_eq!(service.wait_for_exit().await, Some(0), "{}", service.log());
    let file = case.folder().join("reservations.db");
    let read_only = |yes: bool| {
        let mut permissions = std::fs::metadata(&file).unwrap().permissions();
        permissions.set_readonly(yes);
        std::fs::set_permissions(&file, permissions).unwrap();
    };
    read_only(true);
    // Root ignores file permissions, so drop its capabilities.
    let without_root_rights = "if [ \"$(id -u)\" = 0 ]; then exec setpriv --inh-caps=-all \
         --bounding-set=-all \"$@\"; else exec \"$@\"; fi";
    let refused = case.api(&upstream).wrapped_by(without_root_rights).run().await;
    assert!(
        refused.expect_refusal().stderr.contains("readonly")
            || refused.stderr.contains("read-only"),
        "{refused:?}"
    );
    read_only(false);
    service.restart().await;
    service.post(&case.key(), &case.body()).await.expect_created();
}
