//! With no setting but its URL and short times, an ordinary booking system books once. None of
//! these systems deduplicates, which is also the worst case of one that searches and then inserts.

use crate::support::prelude::*;

tests!(both [
    a_correct_system_needs_no_person,
] sqlite [
    a_system_that_confirms_by_202_or_302_books_once: "slow",
    a_system_without_a_working_lookup_books_at_most_once: "slow",
]);

/// The first call of each request. The barrier opens once the service has given that call up.
fn faults() -> [Vec<Step>; 5] {
    [
        vec![Status(500)],
        vec![Book, Status(500)],
        vec![Close],
        vec![Book, Close],
        vec![Barrier("commit"), Book, Close],
    ]
}

/// Sends one request per fault, and one more during whose call the server is killed. Each further
/// call gets `usual`. Returns the server, with each key and its body.
async fn send_through_faults(
    case: &Case,
    system: &Upstream,
    usual: Vec<Step>,
) -> (Service, Vec<(String, Value)>) {
    case.use_short_timeouts();
    let setup = case.api(system).unset("BOOKING_IDEMPOTENT").unset("BOOKING_LOOKUP");
    let service = setup.set("ABSENT_AFTER", "1h").start().await;
    let mut requests = Vec::new();
    for first in faults().into_iter().chain([vec![Barrier("commit"), Book, Silence]]) {
        let (key, body) = (case.key(), case.body());
        system.on_post(&body, [first, usual.clone()]);
        // A readable booking keeps the circuit breaker closed.
        service.settle(&case.key(), &case.body()).await.expect_reserved();
        service.post(&key, &body).prefer("respond-async").await;
        system.wait_for_post(&body).await;
        requests.push((key, body));
    }
    service.kill_9();
    case.expire_leases().await;
    service.restart().await;
    let open = "SELECT count(*) AS n FROM idempotency_key WHERE state = 'in_progress'";
    eventually("the release job has seen each key", async || {
        (case.database.number(open).await == 0).then_some(())
    })
    .await;
    system.open_barrier("commit");
    for (_, body) in &requests[4..] {
        system.wait_for_booking(body).await;
    }
    (service, requests)
}

async fn end_the_windows(case: &Case) {
    let sql = "UPDATE idempotency_key SET maybe_sent_until_ms = 1, next_look_at_ms = 1 \
         WHERE state = 'outcome_unknown'";
    case.database.execute(sql).await;
}

async fn expect_one_booking_each(case: &Case, usual: Vec<Step>) {
    let system = case.upstream_with(false, true).await;
    let (service, requests) = send_through_faults(case, &system, usual).await;
    for (key, body) in &requests {
        eventually("the key is completed", async || {
            end_the_windows(case).await;
            (service.key_state(key).await? == "completed").then_some(())
        })
        .await;
        service.post(key, body).await.expect_reserved();
        assert_eq!(system.bookings_of(body).len(), 1);
    }
    service.kill_9();
}

async fn a_correct_system_needs_no_person(case: &Case) {
    expect_one_booking_each(case, vec![Answer]).await;
}

async fn a_system_that_confirms_by_202_or_302_books_once(case: &Case) {
    for confirmation in [Status(202), Redirect(302, "/thanks".into())] {
        let case = Case::new(case.engine).await;
        expect_one_booking_each(&case, vec![Book, confirmation]).await;
        case.verify_and_remove().await;
    }
}

/// These are the 404s of FastAPI without the route, of a system that looks up by its own id, and of
/// a gateway.
async fn a_system_without_a_working_lookup_books_at_most_once(case: &Case) {
    for not_found in [r#"{"detail":"Not Found"}"#, "{}", r#"{"message":"no Route matched"}"#] {
        let case = Case::new(case.engine).await;
        let system = case.upstream_with(false, true).await;
        let bare = vec![Raw(404, "application/json", &[], not_found.into())];
        system.on_lookup([bare.clone()]);
        system.on_change([bare]);
        let (service, requests) = send_through_faults(&case, &system, vec![Answer]).await;
        let rechecked = "SELECT count(*) AS n FROM idempotency_key WHERE looks > 1";
        eventually("each key is rechecked after the in-flight window", async || {
            end_the_windows(&case).await;
            (case.database.number(rechecked).await == 6).then_some(())
        })
        .await;
        for (key, body) in &requests {
            service.post(key, body).await.expect_problem(409, "outcome-unknown");
            assert_eq!(system.posts(body).len(), 1);
        }
        let id = service.settle(&case.key(), &case.body()).await.id();
        assert_ne!(service.delete(&id).prefer("wait=1").await.status, 204);
        service.kill_9();
        case.verify_and_remove().await;
    }
}
