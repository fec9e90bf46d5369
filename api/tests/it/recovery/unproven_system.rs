//! Until a booking system has confirmed a reservation, each unreadable success reports a booking.

use crate::common::seeded_rng::SeededRng;
use crate::support::prelude::*;
use crate::support::upstream::Booking;

tests!(both [
    each_success_is_sent_once_with_default_settings: "slow",
    requests_outlast_a_gateways_page_after_one_booking: "slow",
    only_a_confirmed_reservation_is_proof,
    a_resolved_key_is_no_proof,
    an_adoption_is_no_proof,
    a_move_voids_the_proof,
    a_trial_with_the_sandbox_is_no_proof,
    only_the_newest_reservations_are_read,
    without_lookups_a_200_is_sent_twice,
] sqlite [
    no_success_is_repeated_whatever_its_body: "slow",
    other_unknown_outcomes_are_repeated,
    a_failed_read_proves_nothing: "slow",
    a_failed_read_falls_back_on_the_last_successful_one: "slow",
    a_clean_stop_outlasts_a_failing_read: "slow",
    without_lookups_each_success_is_sent_twice_whatever_its_body: "slow",
    later_proof_clears_no_mark,
    a_system_that_books_after_its_202_completes,
    a_failed_job_that_shows_as_cancelled_rejects_the_request,
]);

fn json_response(status: u16, body: &str) -> Step {
    Raw(status, "application/json", &[], body.into())
}

fn foreign_success() -> Step {
    json_response(200, r#"{"bookingId":1}"#)
}

fn successes() -> Vec<Step> {
    vec![
        foreign_success(),
        json_response(200, r#"{"data":{"id":1}}"#),
        json_response(200, r#"{"ok":true}"#),
        json_response(202, "{}"),
        json_response(204, ""),
        Raw(200, "text/plain", &[], "OK".into()),
        Raw(200, "text/plain", &[("Content-Encoding", "UTF-8")], "OK".into()),
        Page(200),
        Redirect(303, "/thanks".into()),
    ]
}

/// Whether the service repeats a call that got this response, after a lookup has denied its
/// booking. It cancels the reservation afterwards, so that it leaves no proof.
async fn is_repeated(case: &Case, upstream: &Upstream, service: &Service, response: Step) -> bool {
    let body = case.body();
    upstream.on_post(&body, [vec![Book, response], vec![Answer]]);
    upstream.on_lookup([vec![Status(404)], vec![Answer]]);
    let reply = service.settle(&case.key(), &body).await.expect_reserved();
    assert_eq!(service.delete(&reply.id()).until_final().await.status, 204);
    upstream.posts(&body).len() > 1
}

async fn has_proof(case: &Case, upstream: &Upstream, service: &Service) -> bool {
    is_repeated(case, upstream, service, foreign_success()).await
}

async fn book(case: &Case, service: &Service) -> Reply {
    service.post(&case.key(), &case.body()).await.expect_reserved()
}

/// Five unreadable responses in a row open it, and each further call would wait for a probe.
async fn reset_circuit_breaker(service: &Service) {
    service.kill_9();
    service.restart().await;
}

async fn run_command(case: &Case, upstream: &Upstream, words: &str) -> String {
    case.jobs(upstream).arguments(words.split(' ')).run().await.expect_success().stdout.clone()
}

async fn expect_two_calls(case: &Case, upstream: &Upstream, service: &Service) -> Booking {
    expect_two_calls_with(case, upstream, service, Page(200)).await
}

/// Expects that a request to a system without lookups is sent twice, and then needs an operator.
/// Returns its booking.
async fn expect_two_calls_with(
    case: &Case,
    upstream: &Upstream,
    service: &Service,
    response: Step,
) -> Booking {
    let (key, body) = (case.key(), case.body());
    let unreadable = || vec![Book, response.clone()];
    upstream.on_post(&body, [unreadable(), unreadable(), vec![Answer]]);
    assert!(!service.post(&key, &body).await.is_final());
    service.wait_for_state(&key, "outcome_unknown").await;
    assert_eq!(upstream.posts(&body).len(), 2);
    upstream.bookings_of(&body).remove(0)
}

/// The system neither deduplicates nor finds its bookings, and nobody has said so.
async fn each_success_is_sent_once_with_default_settings(case: &Case) {
    let upstream = case.upstream_with(false, false).await;
    let setup = case.api(&upstream).with_default_settings();
    let service = setup.unset("BOOKING_IDEMPOTENT").unset("BOOKING_LOOKUP").start().await;
    let mut requests = Vec::new();
    for response in successes() {
        for preference in ["respond-async", "wait=30"] {
            let body = case.body();
            upstream.on_post(&body, [vec![Book, response.clone()]]);
            requests.push((case.key(), body, preference));
        }
    }
    together(requests.iter().map(async |(key, body, preference)| {
        // Behind an open circuit breaker, the last request waits for many probes.
        while upstream.posts(body).is_empty() {
            assert!(!service.post(key, body).prefer(preference).await.is_final());
            sleep_ms(500).await;
        }
        assert!(!service.post(key, body).await.is_final());
        service.wait_for_state(key, "outcome_unknown").await;
    }))
    .await;
    service.kill_9();
    case.end_in_flight_window("true").await;
    case.database.execute("UPDATE idempotency_key SET next_look_at_ms = 1, looks = 0").await;
    service.restart().await;
    let unchecked = "SELECT count(*) AS n FROM idempotency_key WHERE looks < 2";
    eventually("each key is rechecked after the in-flight window", async || {
        (case.database.number(unchecked).await == 0).then_some(())
    })
    .await;
    for (key, body, _) in &requests {
        service.post(key, body).await.expect_problem(409, "outcome-unknown");
        assert_eq!(upstream.posts(body).len(), 1);
    }
}

async fn requests_outlast_a_gateways_page_after_one_booking(case: &Case) {
    let upstream = case.upstream().await;
    let service = case.api(&upstream).with_default_settings().start().await;
    book(case, &service).await;
    let (keys, body) = ([(); 20].map(|()| case.key()), case.body());
    upstream.on_post(&body, [vec![Page(200)]]);
    upstream.on_lookup([vec![Page(200)]]);
    for half in keys.chunks(10) {
        service.kill_9();
        service.restart().await;
        for key in half {
            tokio::spawn(service.post(key, &body).attempt());
        }
        sleep_ms(10_000).await;
    }
    assert!(!upstream.posts(&body).is_empty());
    upstream.on_post(&body, [vec![Answer]]);
    upstream.on_lookup([vec![Answer]]);
    for reply in together(keys.iter().map(|key| service.settle(key, &body))).await {
        reply.expect_reserved();
    }
    assert_eq!(upstream.bookings_of(&body).len(), 20);
}

/// Responses with one of these statuses and a random body.
fn random_responses(statuses: &'static [u16]) -> impl Iterator<Item = Step> {
    const PARTS: [&str; 10] =
        ["{", "}", "[", "\"id\":", "\"error\":", "null", "1", "<p>", "予約", "\n"];
    let mut rng = SeededRng::of(1, "successes");
    std::iter::repeat_with(move || {
        let status = *rng.one_of(statuses);
        let media_type = *rng.one_of(&["application/json", "text/html", "text/plain"]);
        let body = (0..rng.between(0, 6)).map(|_| *rng.one_of(&PARTS)).collect();
        Raw(status, media_type, &[], body)
    })
}

async fn no_success_is_repeated_whatever_its_body(case: &Case) {
    let random = random_responses(&[200, 200, 201, 202, 203, 207, 299, 303]);
    let (upstream, service) = case.start_service().await;
    for response in successes().into_iter().chain(random.take(20)) {
        assert!(!is_repeated(case, &upstream, &service, response.clone()).await, "{response:?}");
        reset_circuit_breaker(&service).await;
    }
}

async fn other_unknown_outcomes_are_repeated(case: &Case) {
    let (upstream, service) = case.start_service().await;
    for response in [Status(500), Page(502), Close, Redirect(302, "/login".into())] {
        assert!(is_repeated(case, &upstream, &service, response.clone()).await, "{response:?}");
    }
}

async fn only_a_confirmed_reservation_is_proof(case: &Case) {
    let (upstream, service) = case.start_service().await;
    assert!(!has_proof(case, &upstream, &service).await);
    let id = book(case, &service).await.id();
    assert!(has_proof(case, &upstream, &service).await);
    assert_eq!(service.delete(&id).await.status, 204);
    assert!(!has_proof(case, &upstream, &service).await);
}

async fn without_lookups_a_200_is_sent_twice(case: &Case) {
    let upstream = case.upstream_with(true, false).await;
    let service = case.api(&upstream).start().await;
    let Booking { reference, .. } = expect_two_calls(case, &upstream, &service).await;
    assert!(run_command(case, &upstream, "attention list").await.contains("cannot find out"));

    run_command(case, &upstream, &format!("keys look-again {reference} --reason repaired")).await;
    case.expect_no_orphans(&upstream, &service).await;
    // The system has confirmed that reservation, although an operator has touched its key.
    let body = case.body();
    upstream.on_post(&body, [vec![Page(200)], vec![Page(200)], vec![Answer]]);
    service.post(&case.key(), &body).await.expect_created();
}

async fn a_resolved_key_is_no_proof(case: &Case) {
    let upstream = case.upstream_with(true, false).await;
    let service = case.api(&upstream).start().await;
    let Booking { reference, booking_id, .. } = expect_two_calls(case, &upstream, &service).await;
    let resolve = format!("keys resolve {reference} --booking-id {booking_id} --reason seen");
    run_command(case, &upstream, &resolve).await;
    expect_two_calls(case, &upstream, &service).await;
}

async fn an_adoption_is_no_proof(case: &Case) {
    let (upstream, service) = case.start_service().await;
    book(case, &service).await;
    case.database.execute("DELETE FROM reservation; DELETE FROM idempotency_key").await;
    let Booking { reference, booking_id, .. } = upstream.bookings().remove(0);
    let adopt =
        format!("keys adopt {reference} --booking-id {booking_id} --account local --reason lost");
    run_command(case, &upstream, &adopt).await;
    assert!(!has_proof(case, &upstream, &service).await);
    book(case, &service).await;
    assert!(has_proof(case, &upstream, &service).await);
}

async fn a_move_voids_the_proof(case: &Case) {
    let (_old, service) = case.start_service().await;
    book(case, &service).await;
    service.kill_9();
    let (new, service) = case.start_service().await;
    assert!(!has_proof(case, &new, &service).await);
    book(case, &service).await;
    assert!(has_proof(case, &new, &service).await);
}

/// Without lookups, a server starts although a reservation of the trial is still confirmed.
async fn a_trial_with_the_sandbox_is_no_proof(case: &Case) {
    let listen = format!("127.0.0.1:{}", free_port());
    let trial = case.program("api").set("SANDBOX_LISTEN", listen).start().await;
    book(case, &trial).await;
    assert_eq!(trial.delete(&book(case, &trial).await.id()).await.status, 204);
    trial.kill_9();
    let upstream = case.upstream_with(true, false).await;
    expect_two_calls(case, &upstream, &case.api(&upstream).start().await).await;
}

async fn only_the_newest_reservations_are_read(case: &Case) {
    let (upstream, service) = case.start_service().await;
    book(case, &service).await;
    let newer = "WITH RECURSIVE numbers(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM numbers \
         WHERE n < 999) INSERT INTO reservation (id, account, status, item_code, quantity, \
         reserved_by, booking_id, created_at_ms, updated_at_ms) \
         SELECT 'f' || n, 'local', 'cancelled', 'ROOM', 1, 'taro', 'B' || n, 1, 1 FROM numbers";
    case.database.execute(newer).await;
    // The first question adds the thousandth cancelled reservation.
    assert!(has_proof(case, &upstream, &service).await);
    assert!(!has_proof(case, &upstream, &service).await);
}

async fn a_failed_read_proves_nothing(case: &Case) {
    let upstream = case.upstream().await;
    let service = case.api(&upstream).set("LEASE", "10s").start().await;
    book(case, &service).await;
    case.database.execute("DROP TABLE origin_change").await;
    assert!(!has_proof(case, &upstream, &service).await);
}

async fn a_failed_read_falls_back_on_the_last_successful_one(case: &Case) {
    let upstream = case.upstream().await;
    let service = case.api(&upstream).set("LEASE", "20s").start().await;
    let has_proof_while_the_read_fails = async || {
        case.database.execute("ALTER TABLE origin_change RENAME TO hidden").await;
        let has_proof = has_proof(case, &upstream, &service).await;
        case.database.execute("ALTER TABLE hidden RENAME TO origin_change").await;
        has_proof
    };
    let id = book(case, &service).await.id();
    assert!(has_proof(case, &upstream, &service).await);
    assert!(has_proof_while_the_read_fails().await);

    assert_eq!(service.delete(&id).until_final().await.status, 204);
    assert!(!has_proof(case, &upstream, &service).await);
    assert!(!has_proof_while_the_read_fails().await);
}

async fn a_clean_stop_outlasts_a_failing_read(case: &Case) {
    let (upstream, body) = (case.upstream_with(false, false).await, case.body());
    let setup = case.api(&upstream).with_default_settings();
    let service = setup.unset("BOOKING_IDEMPOTENT").unset("BOOKING_LOOKUP").start().await;
    case.database.execute("DROP TABLE origin_change").await;
    upstream.on_post(&body, [vec![Book, foreign_success()]]);
    let _connection = service.post(&case.key(), &body).send().await.unwrap();
    upstream.wait_for_post(&body).await;
    service.terminate();
    service.wait_for_exit().await;
    let marked = "SELECT count(*) AS n FROM idempotency_key WHERE doubted_reference = 'created'";
    assert_eq!(case.database.number(marked).await, 1);
}

async fn without_lookups_each_success_is_sent_twice_whatever_its_body(case: &Case) {
    let with_warning = r#"<b>Warning</b>: x in y.php {"booking_id":"1"}"#;
    let upstream = case.upstream_with(true, false).await;
    let service = case.api(&upstream).start().await;
    let garbled = [Page(201), Raw(200, "text/html", &[], with_warning.into())];
    for response in garbled.into_iter().chain(random_responses(&[200, 201, 201, 303]).take(10)) {
        expect_two_calls_with(case, &upstream, &service, response).await;
        reset_circuit_breaker(&service).await;
    }
}

async fn later_proof_clears_no_mark(case: &Case) {
    let (upstream, service) = case.start_service().await;
    let body = case.body();
    upstream.on_post(&body, [vec![Book, foreign_success()], vec![Answer]]);
    upstream.on_lookup([vec![Barrier("proven"), Status(404)], vec![Answer]]);
    let marked = service.post(&case.key(), &body).in_flight();
    eventually("a lookup arrives", async || upstream.requests("GET").pop()).await;
    book(case, &service).await;
    upstream.open_barrier("proven");
    marked.await.unwrap().expect_reserved();
    assert_eq!(upstream.posts(&body).len(), 1);
}

async fn a_system_that_books_after_its_202_completes(case: &Case) {
    for (has_lookups, calls) in [(true, 1), (false, 3)] {
        let upstream = case.upstream_with(true, has_lookups).await;
        let service = case.api(&upstream).start().await;
        let body = case.body();
        upstream.on_post(&body, [vec![Book, Status(202)], vec![Status(202)], vec![Answer]]);
        upstream.on_lookup([vec![Status(404)], vec![Status(404)], vec![Answer]]);
        service.post(&case.key(), &body).await.expect_reserved();
        assert_eq!(upstream.posts(&body).len(), calls);
        service.kill_9();
    }
}

async fn a_failed_job_that_shows_as_cancelled_rejects_the_request(case: &Case) {
    let (upstream, service) = case.start_service().await;
    let (key, body) = (case.key(), case.body());
    upstream.on_post(&body, [vec![Status(202)]]);
    let id = service.post(&key, &body).prefer("respond-async").await.id();
    upstream.wait_for_post(&body).await;
    let job = json!({"booking_id": "job-1", "reference": id, "status": "cancelled"});
    upstream.on_lookup([vec![json_response(200, &job.to_string())]]);
    case.complete_after_the_window(&service, &key).await;
    service.post(&key, &body).await.expect_problem(422, "booking-rejected");
    assert_eq!(upstream.posts(&body).len(), 1);
}
