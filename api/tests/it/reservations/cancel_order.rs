//! `POST /reservations/cancel`: after its 204 the order has no booking, and never gets one.

use crate::support::client::Request;
use crate::support::prelude::*;
use crate::support::receiver::{Receiver, ReceiverAction};

tests!(both [
    an_order_without_a_booking_is_closed_permanently,
    every_reservation_of_the_order_is_cancelled,
    a_request_that_waits_is_never_sent,
    a_booking_that_shows_later_is_cancelled_without_the_caller,
    a_released_key_is_not_claimed_again,
    the_release_job_repeats_a_cancellation_until_it_is_refused: "slow",
    no_booking_follows_a_204_in_a_race,
    no_keyed_booking_follows_a_204_in_a_race,
    a_closed_order_refuses_a_new_or_released_key_and_replays_a_completed_one,
    a_keyed_request_with_the_number_is_withdrawn_or_cancelled,
    a_keyed_request_holds_the_204_back_until_it_is_settled,
    a_replayed_refusal_is_a_refusal,
    every_delete_of_a_request_that_waits_succeeds,
    a_booking_between_two_checks_of_an_old_order_is_cancelled_after_a_minute,
    the_long_pause_ends_once_the_failing_cancellation_succeeds,
    a_failing_order_leaves_the_permit_to_a_withdrawal,
] sqlite [
    the_body_names_one_order,
    a_corrected_order_follows_one_that_was_deleted_while_it_waited,
    a_cancellation_counts_once_for_the_rate_limit,
    a_throttled_cancellation_holds_no_other_item_back_and_leaves_no_key: "slow",
    the_release_job_cancels_while_bookings_of_a_blocked_item_wait,
    an_order_belongs_to_its_account,
    the_release_job_cancels_a_large_order_unless_a_whole_batch_is_refused: "slow",
]);

fn order(case: &Case) -> Value {
    let body = case.body();
    changed(&body, json!({"client_reference": format!("注文 {}", body["item_code"])}))
}

fn ensure(service: &Service, body: &Value) -> Request {
    service.request("POST", "/reservations/ensure").json(body)
}

fn cancel(service: &Service, order: &Value) -> Request {
    let body = json!({"client_reference": order["client_reference"]});
    service.request("POST", "/reservations/cancel").json(&body)
}

fn standing(upstream: &Upstream, order: &Value) -> usize {
    upstream.bookings_of(order).iter().filter(|booking| !booking.cancelled).count()
}

async fn until_checked(case: &Case) {
    let open = "SELECT count(next_check_at_ms) AS n FROM closed_order";
    eventually("no order is left", async || (case.database.number(open).await == 0).then_some(()))
        .await;
}

async fn an_order_without_a_booking_is_closed_permanently(case: &Case) {
    let (upstream, service) = case.start_service().await;
    let (unknown, refused) = (order(case), order(case));
    upstream.on_post(&refused, [vec![Status(409)], vec![Answer]]);
    ensure(&service, &refused).await.expect_problem(422, "booking-rejected");
    for body in [&unknown, &refused, &unknown, &refused] {
        cancel(&service, body).await.expect_no_content();
        // This process has never seen the order, so only its claim can refuse.
        for service in [&case.api(&upstream).start().await, &service] {
            let corrected = changed(body, json!({"quantity": 2}));
            ensure(service, &corrected).await.expect_problem(422, "booking-rejected");
            ensure(service, body).await.expect_problem(422, "booking-rejected");
        }
        case.database.execute("UPDATE idempotency_key SET expires_at_ms = 1").await;
    }
    assert_eq!(upstream.requests("POST").len(), 1);
}

async fn every_reservation_of_the_order_is_cancelled(case: &Case) {
    let (upstream, service) = case.start_service().await;
    let (body, other) = (order(case), order(case));
    ensure(&service, &body).await.expect_created();
    let keyed = changed(&case.body(), json!({"client_reference": body["client_reference"]}));
    service.post(&case.key(), &keyed).await.expect_created();
    ensure(&service, &other).await.expect_created();
    cancel(&service, &body).await.expect_no_content();
    assert_eq!([&body, &keyed, &other].map(|order| standing(&upstream, order)), [0, 0, 1]);
    cancel(&service, &body).await.expect_no_content();
    let again = ensure(&service, &body).await;
    assert_eq!((again.status, &again.json()["status"]), (200, &json!("cancelled")));
    assert_eq!(upstream.requests("DELETE").len(), 2);
}

async fn a_request_that_waits_is_never_sent(case: &Case) {
    let upstream = case.upstream().await;
    let setup = case.api(&upstream).set("BOOKING_CONCURRENCY", 1).set("SCHEDULER", "off");
    let service = setup.set("BOOKING_TIMEOUT", "60s").set("ANSWER_WITHIN", "60s").start().await;
    let [first, accepted, waiting] = [(); 3].map(|()| order(case));
    upstream.on_post(&first, [vec![Barrier("go on"), Answer]]);
    assert_eq!(ensure(&service, &first).prefer("respond-async").await.status, 202);
    let id = ensure(&service, &accepted).prefer("respond-async").await.id();
    let without_202 = ensure(&service, &waiting).in_flight();
    cancel(&service, &accepted).await.expect_no_content();
    cancel(&service, &waiting).await.expect_no_content();
    upstream.open_barrier("go on");
    without_202.await.unwrap().expect_problem(422, "booking-rejected");
    assert_eq!(service.reservation(&id).await.json()["status"], "rejected");
    ensure(&service, &order(case)).await.expect_created();
    assert_eq!(upstream.requests("POST").len(), 2);
}

async fn a_booking_that_shows_later_is_cancelled_without_the_caller(case: &Case) {
    let upstream = case.upstream().await;
    let setup = case.api(&upstream).set("BOOKING_TIMEOUT", "60s").set("ANSWER_WITHIN", "60s");
    let service = setup.start().await;
    let body = order(case);
    upstream.on_post(&body, [vec![Book, Silence]]);
    let id = ensure(&service, &body).prefer("respond-async").await.id();
    upstream.wait_for_booking(&body).await;
    cancel(&service, &body).await.expect_problem(503, "outcome-pending");
    ensure(&service, &body).await.expect_problem(409, "key-in-progress");
    service.kill_9();
    case.expire_leases().await;
    service.restart().await;
    until_checked(case).await;
    assert_eq!(standing(&upstream, &body), 0);
    assert_eq!(service.reservation(&id).await.json()["status"], "cancelled");
}

async fn a_released_key_is_not_claimed_again(case: &Case) {
    const END_WINDOW: &str = "UPDATE idempotency_key SET maybe_sent_until_ms = 1, \
         next_look_at_ms = 1 WHERE state = 'outcome_unknown'";
    let upstream = case.upstream().await;
    let setup = || {
        let setup = case.api(&upstream).set("BOOKING_TIMEOUT", "60s").set("ANSWER_WITHIN", "60s");
        setup.set("ABSENT_AFTER", "1h").set("RETRY_ACCEPTED_FOR", "0s")
    };
    let service = setup().start().await;
    let body = order(case);
    upstream.on_post(&body, [vec![Silence], vec![Answer]]);
    let id = ensure(&service, &body).prefer("respond-async").await.id();
    upstream.wait_for_post(&body).await;
    service.kill_9();
    case.expire_leases().await;
    let service = setup().start().await;
    eventually("the key is released", async || {
        case.database.execute(END_WINDOW).await;
        (service.reservation(&id).await.json()["status"] == "released").then_some(())
    })
    .await;
    cancel(&service, &body).await.expect_problem(503, "outcome-pending");
    ensure(&service, &body).await.expect_problem(409, "reservation-busy");
    case.database.execute("UPDATE idempotency_key SET next_look_at_ms = 1").await;
    until_checked(case).await;
    cancel(&service, &body).await.expect_no_content();
    ensure(&service, &body).await.expect_problem(422, "booking-rejected");
    assert_eq!(upstream.posts(&body).len(), 1);
}

async fn the_release_job_repeats_a_cancellation_until_it_is_refused(case: &Case) {
    let (upstream, service) = case.start_service().await;
    let body = order(case);
    ensure(&service, &body).await.expect_created();
    let receiver = Receiver::start(|_| ReceiverAction::Say("204 Fine")).await;
    let create = ["webhook", "create", "--account", "local", &receiver.url()];
    case.program("api").arguments(create).run().await.expect_success();
    upstream.on_change([vec![Status(401)], vec![Status(401)], vec![Status(409)]]);
    cancel(&service, &body).await.expect_problem(502, "booking-system-misconfigured");
    until_checked(case).await;
    assert_eq!((upstream.requests("DELETE").len(), standing(&upstream, &body)), (3, 1));
    let events = case.database.texts("SELECT event_type AS name FROM webhook_event").await;
    assert_eq!(events, ["reservation.rejected"]);
    cancel(&service, &body).await.expect_problem(422, "booking-rejected");
}

async fn the_release_job_cancels_a_large_order_unless_a_whole_batch_is_refused(case: &Case) {
    let (upstream, service) = case.start_service().await;
    for (answer, left) in [(Answer, 0), (Status(409), 33)] {
        let body = order(case);
        for _ in 0..33 {
            service.post(&case.key(), &body).await.expect_created();
        }
        upstream.on_change([vec![Status(401)], vec![answer]]);
        cancel(&service, &body).await.expect_problem(502, "booking-system-misconfigured");
        until_checked(case).await;
        assert_eq!(standing(&upstream, &body), left);
    }
}

async fn no_booking_follows_a_204_in_a_race(case: &Case) {
    let (upstream, books) = case.start_service().await;
    let cancels = case.api(&upstream).start().await;
    let orders: Vec<_> = (0..30).map(|_| order(case)).collect();
    let race = async |body| {
        tokio::join!(ensure(&books, body).until_final(), async {
            cancel(&cancels, body).until_final().await.expect_no_content();
            assert_eq!(standing(&upstream, body), 0);
        })
    };
    together(orders.iter().map(race)).await;
    assert!(upstream.bookings().iter().all(|booking| booking.cancelled));
}

/// Most requests still wait for their slot when their order is closed.
async fn no_keyed_booking_follows_a_204_in_a_race(case: &Case) {
    let upstream = case.upstream().await;
    let (books, cancels) = (narrow(case, &upstream).await, case.api(&upstream).start().await);
    let orders: Vec<_> = (0..30).map(|_| (case.key(), order(case))).collect();
    let race = async |(key, body): &(String, Value)| {
        upstream.on_post(body, [vec![Delay(20)]]);
        tokio::join!(books.post(key, body).until_final(), async {
            cancel(&cancels, body).until_final().await.expect_no_content();
        })
    };
    together(orders.iter().map(race)).await;
    assert!(upstream.bookings().iter().all(|booking| booking.cancelled));
}

async fn a_closed_order_refuses_a_new_or_released_key_and_replays_a_completed_one(case: &Case) {
    let (upstream, service) = case.start_without_scheduler().await;
    let number = case.key();
    let body = changed(&case.body(), json!({"client_reference": number}));
    let (completed, released) = (case.key(), case.key());
    let first = service.post(&completed, &body).await;
    // An order may have several equal reservations.
    service.post(&case.key(), &body).await.expect_created();
    upstream.on_post(&body, [vec![Silence], vec![Answer]]);
    service.post(&released, &body).prefer("respond-async").await;
    eventually("the call arrives", async || upstream.posts(&body).get(2).map(drop)).await;
    service.kill_9();
    let release = "UPDATE idempotency_key SET state = 'released', lease_until_ms = NULL, \
         next_look_at_ms = 1 WHERE state = 'in_progress'";
    case.database.execute(release).await;
    service.restart().await;

    cancel(&service, &body).await.expect_problem(503, "outcome-pending");
    // This process has never seen these keys, so only their claims can refuse.
    let other = case.api(&upstream).set("SCHEDULER", "off").start().await;
    other.post(&released, &body).await.expect_problem(409, "reservation-busy");
    let in_capitals = changed(&body, json!({"client_reference": number.to_uppercase()}));
    for body in [&body, &in_capitals] {
        other.post(&case.key(), body).await.expect_problem(422, "booking-rejected");
    }
    other.post(&completed, &body).await.expect_replay_of(&first);
    assert_eq!((upstream.posts(&body).len(), standing(&upstream, &body)), (3, 0));
}

async fn the_body_names_one_order(case: &Case) {
    let (_upstream, service) = case.start_service().await;
    for body in [
        json!({}),
        json!({"client_reference": null}),
        json!({"client_reference": 17}),
        json!({"client_reference": ""}),
        json!({"client_reference": "a\nb"}),
        json!({"client_reference": "17", "quantity": 1}),
    ] {
        let reply = service.request("POST", "/reservations/cancel").json(&body).await;
        reply.expect_problem(400, "request-invalid");
    }
    assert_eq!(case.database.number("SELECT count(*) AS n FROM closed_order").await, 0);
}

async fn an_order_belongs_to_its_account(case: &Case) {
    let upstream = case.upstream().await;
    let (owner, other) = ("a".repeat(40), "b".repeat(40));
    let tokens = format!("a:{owner},b:{other}");
    let service = case.api(&upstream).set("API_TOKENS", tokens).start().await;
    let (booked, later) = (order(case), order(case));
    ensure(&service, &booked).token(&owner).await.expect_created();
    for body in [&booked, &later] {
        cancel(&service, body).token(&other).await.expect_no_content();
    }
    ensure(&service, &later).token(&owner).await.expect_created();
    assert_eq!(standing(&upstream, &booked), 1);
}

async fn a_throttled_cancellation_holds_no_other_item_back_and_leaves_no_key(case: &Case) {
    let upstream = case.upstream().await;
    let setup = case.api(&upstream).set("BOOKING_TIMEOUT", "10m").set("ANSWER_WITHIN", "10m");
    let (service, body) = (setup.set("RECOVERY_CALLS", 1).start().await, order(case));
    ensure(&service, &body).await.expect_created();
    upstream.on_change([vec![Busy(429, "3600")]]);
    cancel(&service, &body).await.expect_problem(503, "booking-system-busy");
    let checked = "SELECT count(*) AS n FROM closed_order \
         WHERE next_check_at_ms > closed_at_ms + 15000";
    eventually("the release job has come twice", async || {
        (case.database.number(checked).await == 1).then_some(())
    })
    .await;
    ensure(&service, &order(case)).await.expect_created();
    let unsettled = "SELECT count(*) AS n FROM idempotency_key WHERE expires_at_ms IS NULL";
    assert_eq!((case.database.number(unsettled).await, upstream.requests("DELETE").len()), (0, 1));
}

/// Each probe of the pause would go to a waiting booking, unless the job queues too.
async fn the_release_job_cancels_while_bookings_of_a_blocked_item_wait(case: &Case) {
    let (upstream, patient) = case.start_without_scheduler().await;
    let body = order(case);
    ensure(&patient, &body).await.expect_created();
    // The job queues only if the next probe is due within 2 s. Probes are at most two timeouts
    // apart. If they were more frequent, all three bookings could be in their backoff at once.
    let service = case.api(&upstream).set("BOOKING_TIMEOUT", "1s").start().await;
    upstream.on_post(&body, [vec![Busy(429, "2")]]);
    upstream.on_change([vec![Busy(429, "1")], vec![Busy(429, "1")], vec![Answer]]);
    let keyed = changed(&body, json!({"client_reference": null}));
    for _ in 0..3 {
        assert_eq!(service.post(&case.key(), &keyed).prefer("respond-async").await.status, 202);
    }
    assert_eq!(cancel(&service, &body).await.status, 503);
    until_checked(case).await;
    assert_eq!(standing(&upstream, &body), 0);
}

/// One call at a time, for as long as the test wants.
async fn narrow(case: &Case, upstream: &Upstream) -> Service {
    let setup = case.api(upstream).set("BOOKING_CONCURRENCY", 1).set("BOOKING_TIMEOUT", "60s");
    setup.set("ANSWER_WITHIN", "60s").start().await
}

/// Returns the id of a keyed request that has its 202.
async fn accept(case: &Case, service: &Service, body: &Value) -> String {
    let reply = service.post(&case.key(), body).prefer("respond-async").await;
    assert_eq!(reply.status, 202, "{reply:?}");
    reply.id()
}

async fn a_keyed_request_with_the_number_is_withdrawn_or_cancelled(case: &Case) {
    let upstream = case.upstream().await;
    let service = narrow(case, &upstream).await;
    let (sent, waits) = (order(case), changed(&case.body(), json!({"client_reference": "\"1\\"})));
    let others =
        [json!({"client_reference": "\"1\\7"}), json!({"metadata": {"client_reference": "\"1\\"}})]
            .map(|more| changed(&case.body(), more));
    upstream.on_post(&sent, [vec![Barrier("go on"), Answer]]);
    accept(case, &service, &sent).await;
    upstream.wait_for_post(&sent).await;
    let id = accept(case, &service, &waits).await;
    for body in &others {
        accept(case, &service, body).await;
    }
    cancel(&service, &waits).await.expect_no_content();
    assert_eq!(service.reservation(&id).await.json()["status"], "rejected");
    cancel(&service, &sent).await.expect_problem(503, "outcome-pending");
    upstream.open_barrier("go on");
    until_checked(case).await;
    for body in &others {
        upstream.wait_for_booking(body).await;
    }
    assert_eq!((upstream.bookings_of(&sent).len(), standing(&upstream, &sent)), (1, 0));
    assert!(upstream.posts(&waits).is_empty());
}

async fn a_keyed_request_holds_the_204_back_until_it_is_settled(case: &Case) {
    let upstream = case.upstream().await;
    let setup = case.api(&upstream).set("SCHEDULER", "off").set("BOOKING_TIMEOUT", "60s");
    let (service, body) = (setup.set("ANSWER_WITHIN", "60s").start().await, order(case));
    upstream.on_post(&body, [vec![Silence]]);
    accept(case, &service, &body).await;
    upstream.wait_for_post(&body).await;
    for (key, status) in [
        ("state = 'outcome_unknown', lease_until_ms = NULL", 503),
        ("account = 'other'", 204),
        ("account = 'local', state = 'released', next_look_at_ms = 1", 503),
        ("next_look_at_ms = NULL, expires_at_ms = 9000000000000000", 204),
    ] {
        case.database.execute(&format!("UPDATE idempotency_key SET {key}")).await;
        assert_eq!(cancel(&service, &body).await.status, status, "{key}");
    }
}

/// A minute, and the 10 s for which a check holds its order.
const SHORT_PAUSE_MS: i64 = 70_000;
const HOUR_MS: i64 = 3_600_000;

/// Lets this time pass for the closed orders, and runs a release job that has one permit for
/// cancellations.
async fn release_after(case: &Case, upstream: &Upstream, ms: i64) {
    let pass = format!(
        "UPDATE closed_order SET closed_at_ms = closed_at_ms - {ms}, \
         next_check_at_ms = next_check_at_ms - {ms}"
    );
    case.database.execute(&pass).await;
    let job = case.program("jobs").set("BOOKING_URL", upstream.url()).set("RECOVERY_CALLS", 2);
    job.arguments(["--once", "--job", "release"]).run().await.expect_success();
}

/// Starts a server whose call can wait at a barrier through several runs of the job.
async fn start_patient_service(case: &Case, upstream: &Upstream) -> Service {
    let setup = case.api(upstream).set("SCHEDULER", "off").set("BOOKING_TIMEOUT", "60s");
    setup.set("ANSWER_WITHIN", "60s").set("LEASE", "10m").start().await
}

async fn a_booking_between_two_checks_of_an_old_order_is_cancelled_after_a_minute(case: &Case) {
    let (upstream, body) = (case.upstream().await, order(case));
    let service = start_patient_service(case, &upstream).await;
    upstream.on_post(&body, [vec![Barrier("go on"), Answer]]);
    let booking = service.post(&case.key(), &body).in_flight();
    upstream.wait_for_post(&body).await;
    cancel(&service, &body).await.expect_problem(503, "outcome-pending");
    release_after(case, &upstream, HOUR_MS).await;
    upstream.open_barrier("go on");
    booking.await.unwrap().expect_created();
    assert_eq!(standing(&upstream, &body), 1);
    release_after(case, &upstream, SHORT_PAUSE_MS).await;
    assert_eq!(standing(&upstream, &body), 0);
}

async fn the_long_pause_ends_once_the_failing_cancellation_succeeds(case: &Case) {
    let (upstream, first) = (case.upstream().await, order(case));
    let late = changed(&case.body(), json!({"client_reference": first["client_reference"]}));
    let service = start_patient_service(case, &upstream).await;
    ensure(&service, &first).await.expect_created();
    upstream.on_post(&late, [vec![Barrier("go on"), Answer]]);
    let booking = service.post(&case.key(), &late).in_flight();
    upstream.wait_for_post(&late).await;
    upstream.on_change([vec![Status(401)], vec![Answer]]);
    cancel(&service, &first).await.expect_problem(502, "booking-system-misconfigured");
    release_after(case, &upstream, HOUR_MS).await;
    assert_eq!(standing(&upstream, &first), 0);

    upstream.open_barrier("go on");
    booking.await.unwrap().expect_created();
    assert_eq!(standing(&upstream, &late), 1);
    release_after(case, &upstream, SHORT_PAUSE_MS).await;
    assert_eq!(standing(&upstream, &late), 0);
}

/// Closed orders get the permits first.
async fn a_failing_order_leaves_the_permit_to_a_withdrawal(case: &Case) {
    let (upstream, service) = case.start_without_scheduler().await;
    let (failing, withdrawn) = (order(case), order(case));
    ensure(&service, &failing).await.expect_created();
    let id = ensure(&service, &withdrawn).await.id();
    upstream.on_change([vec![Status(401)], vec![Status(401)], vec![Answer]]);
    cancel(&service, &failing).await.expect_problem(502, "booking-system-misconfigured");
    release_after(case, &upstream, HOUR_MS).await;
    assert_eq!(upstream.requests("DELETE").len(), 2);

    let withdraw = format!(
        "INSERT INTO withdrawal (reservation_id, account, wished_at_ms, next_check_at_ms) \
         VALUES ('{id}', 'local', 1, 1)"
    );
    case.database.execute(&withdraw).await;
    release_after(case, &upstream, SHORT_PAUSE_MS).await;
    assert_eq!([&failing, &withdrawn].map(|order| standing(&upstream, order)), [1, 0]);
    release_after(case, &upstream, 240_000).await;
    assert_eq!(standing(&upstream, &failing), 0);
}

/// A refusal expires immediately, but the database's clock may step back.
async fn a_replayed_refusal_is_a_refusal(case: &Case) {
    let upstream = case.upstream().await;
    let (service, body) = (case.api(&upstream).set("SCHEDULER", "off").start().await, order(case));
    ensure(&service, &body).await.expect_created();
    upstream.on_change([vec![Status(409)]]);
    let first = cancel(&service, &body).await;
    first.expect_problem(422, "booking-rejected");
    case.database.execute("UPDATE idempotency_key SET expires_at_ms = 9000000000000000").await;
    assert_eq!(cancel(&service, &body).await.json(), first.json());
    assert_eq!((upstream.requests("DELETE").len(), standing(&upstream, &body)), (1, 1));
}

async fn every_delete_of_a_request_that_waits_succeeds(case: &Case) {
    let upstream = case.upstream().await;
    let (service, first) = (narrow(case, &upstream).await, case.body());
    upstream.on_post(&first, [vec![Silence]]);
    accept(case, &service, &first).await;
    let mut ids = Vec::new();
    for _ in 0..5 {
        ids.push(accept(case, &service, &case.body()).await);
    }
    let delete = async |id: &String| service.delete(id).await.status;
    let statuses = together(ids.iter().flat_map(|id| [id; 8]).map(delete)).await;
    assert_eq!(statuses, [204; 40]);
}

async fn a_corrected_order_follows_one_that_was_deleted_while_it_waited(case: &Case) {
    let upstream = case.upstream().await;
    let (service, first, body) = (narrow(case, &upstream).await, case.body(), order(case));
    upstream.on_post(&first, [vec![Barrier("go on"), Answer]]);
    accept(case, &service, &first).await;
    let id = ensure(&service, &body).prefer("respond-async").await.id();
    service.delete(&id).await.expect_no_content();
    let corrected = ensure(&service, &changed(&body, json!({"quantity": 2}))).in_flight();
    eventually("it waits behind the withdrawn request, or has its response", async || {
        let waits = service.get("/metrics").await.text().contains("booking_gate_waiting 2");
        (waits || corrected.is_finished()).then_some(())
    })
    .await;
    upstream.open_barrier("go on");
    assert_eq!(corrected.await.unwrap().expect_created()["quantity"], 2);
    assert_eq!(upstream.posts(&body).len(), 1);
}

async fn a_cancellation_counts_once_for_the_rate_limit(case: &Case) {
    let upstream = case.upstream().await;
    let (service, body) = (case.api(&upstream).set("RATE_LIMIT", "2/h").start().await, order(case));
    ensure(&service, &body).await.expect_created();
    cancel(&service, &body).await.expect_no_content();
    cancel(&service, &order(case)).await.expect_problem(429, "too-many-requests");
}
