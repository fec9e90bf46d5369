//! The network forgets open connections to PostgreSQL without a word, or a machine vanishes in the
//! middle of a transaction.

use crate::common::proxy::{Proxy, ProxyAction};
use crate::support::prelude::*;

tests!(postgres [
    bookings_go_on_after_the_network_forgets_all_connections,
    a_broken_connection_is_not_used_again,
    a_machine_that_vanishes_while_it_stores_a_change_keeps_no_lock,
    a_service_whose_claims_wait_is_not_ready,
    a_start_ends_if_the_network_forgets_its_connection,
]);

/// The forgotten connections stay open forever and carry nothing; new ones work. One claim is in
/// progress, and others arrive meanwhile.
async fn bookings_go_on_after_the_network_forgets_all_connections(case: &Case) {
    let upstream = case.upstream().await;
    let link = case.database.link().await;
    let service = case.api(&upstream).start().await;
    for _ in 0..2 {
        let bodies =
            |count: usize| (0..count).map(|_| (case.key(), case.body())).collect::<Vec<_>>();
        // More at the same time than the pool has connections, so that all of them are open.
        for reply in together(bodies(40).iter().map(|(key, body)| service.post(key, body))).await {
            reply.expect_created();
        }
        link.forget();
        let bodies = bodies(40);
        for ((_, body), reply) in bodies
            .iter()
            .zip(together(bodies.iter().map(|(key, body)| service.settle(key, body))).await)
        {
            assert_eq!((reply.status, upstream.bookings_of(body).len()), (201, 1), "{reply:?}");
        }
    }
    assert_eq!(service.get("/health/ready").await.status, 200);
    case.expect_no_orphans(&upstream, &service).await;
}

/// A proxy closes all its connections. The first read notices it, and is sent again.
async fn a_broken_connection_is_not_used_again(case: &Case) {
    let upstream = case.upstream().await;
    let link = case.database.link().await;
    let service = case.api(&upstream).start().await;
    let made = service.post(&case.key(), &case.body()).await;
    made.expect_created();
    let id = made.id();
    for _ in 0..3 {
        // These reads fill the pool.
        together((0..40).map(|_| service.reservation(&id))).await;
        link.cut();
        for _ in 0..20 {
            assert_eq!(service.reservation(&id).await.status, 200);
        }
    }
}

/// Its session has stored the change but not committed it, and PostgreSQL does not notice that
/// nobody is there.
async fn a_machine_that_vanishes_while_it_stores_a_change_keeps_no_lock(case: &Case) {
    let upstream = case.upstream().await;
    let setup = || case.api(&upstream).set("LEASE", "4s");
    let (vanishing, other) = (setup().start().await, setup().start().await);
    let made = vanishing.post(&case.key(), &case.body()).await;
    made.expect_created();
    let (key, change) = (case.key(), json!({"quantity": 2}));
    upstream.on_change([vec![Barrier("answer"), Answer]]);
    let _change = vanishing.patch(&made.id(), &key, &made.etag(), &change).in_flight();
    eventually("the change is sent", async || {
        (!upstream.requests("PATCH").is_empty()).then_some(())
    })
    .await;
    let lock = case
        .database
        .hold_lock("SELECT 1 FROM idempotency_key WHERE operation = 'changeReservation' FOR UPDATE")
        .await;
    upstream.open_barrier("answer");
    // The worker has written the reservation and needs its key. There the machine stops.
    let waits = "SELECT count(*) AS n FROM pg_stat_activity WHERE datname = current_database() \
         AND wait_event_type = 'Lock' AND query LIKE '%answer_status = $3%'";
    eventually("the worker waits for its key", async || {
        (case.database.number(waits).await > 0).then_some(())
    })
    .await;
    vanishing.pause();
    lock.release().await;
    assert_eq!(
        other.patch(&made.id(), &key, &made.etag(), &change).until_final().await.status,
        200
    );
    assert_eq!(other.reservation(&made.id()).await.json()["quantity"], 2);
    vanishing.resume();
}

/// Reads and other writes work, so only the claims themselves show it.
async fn a_service_whose_claims_wait_is_not_ready(case: &Case) {
    let upstream = case.upstream().await;
    let service = case.api(&upstream).set("DATABASE_ACQUIRE_TIMEOUT", "5s").start().await;
    let wait = "CREATE FUNCTION wait() RETURNS trigger \
         LANGUAGE plpgsql AS 'BEGIN PERFORM pg_sleep(8); RETURN NEW; END'; CREATE TRIGGER wait \
         BEFORE INSERT ON idempotency_key FOR EACH ROW WHEN (NEW.account <> 'write-check') \
         EXECUTE FUNCTION wait()";
    case.database.execute(wait).await;
    let (key, body) = (case.key(), case.body());
    let waiting = service.post(&key, &body).in_flight();
    service.wait_for_readiness(503).await;
    service.wait_for_readiness(200).await;
    case.database.execute("DROP TRIGGER wait ON idempotency_key").await;
    let _ = waiting.await;
    assert_eq!(service.settle(&key, &body).await.status, 201);
    assert_eq!(upstream.bookings_of(&body).len(), 1);
}

/// Otherwise nobody would start it again.
async fn a_start_ends_if_the_network_forgets_its_connection(case: &Case) {
    let upstream = case.upstream().await;
    // The server is checked first, then its schema.
    for (question, complaint) in
        [("server_encoding", "it does not respond"), ("pg_tables", "the server does not respond")]
    {
        // Responses are lost too. PostgreSQL gives up when we do, and its error could come first.
        let mut is_forgotten = false;
        let forget = move |is_request: bool, piece: &[u8]| {
            is_forgotten |=
                is_request && piece.windows(question.len()).any(|text| text == question.as_bytes());
            if is_forgotten { ProxyAction::Keep } else { ProxyAction::Pass }
        };
        let proxy = Proxy::inspected(case.database.address(), move || Box::new(forget)).await;
        let url = case
            .database
            .url()
            .replace(&case.database.address(), &format!("127.0.0.1:{}", proxy.port()));
        let service = case
            .api(&upstream)
            .set("DATABASE_URL", url)
            .set("DATABASE_ACQUIRE_TIMEOUT", "1s")
            .spawn();
        assert_eq!(service.wait_for_exit().await, Some(1));
        assert!(service.log().contains(complaint), "{}", service.log());
    }
}
