//! The booking system answers with a success that shows no confirmed booking. That is evidence of
//! a booking, whatever its lookup or the settings say.

use std::sync::Arc;

use crate::support::prelude::*;
use crate::support::service::Exit;

tests!(both [
    the_report_survives_a_crash_and_a_repaired_lookup_completes_the_key,
    an_operators_release_clears_only_the_report,
] sqlite [
    an_operator_is_warned_and_can_enter_the_denied_booking,
    the_attention_list_names_the_report_after_ten_minutes,
    a_report_without_a_call_in_doubt_does_not_count,
    an_inherited_refusal_does_not_outweigh_the_report,
    no_success_is_repeated_after_a_denial,
    a_failed_job_that_shows_as_rejected_refuses_the_request,
    other_unknown_outcomes_are_no_reports,
    without_lookups_a_second_report_ends_the_repetitions,
    without_lookups_the_third_unreadable_success_needs_a_person,
    without_lookups_a_202_or_an_unknown_status_is_repeated,
    without_lookups_a_4xx_after_the_report_is_not_stored,
    without_lookups_an_ended_booking_is_still_refused,
]);

const WARNING: &str = "may have reported a booking";

/// Books, and responds with 201 and this body.
fn created(body: &str) -> Vec<Step> {
    vec![Packed("identity", Arc::new(body.into()))]
}

async fn count_keys(case: &Case, condition: &str) -> i64 {
    let sql = format!("SELECT count(*) AS n FROM idempotency_key WHERE {condition}");
    case.database.number(&sql).await
}

/// A request whose server was killed after the booking system had reported its booking.
struct Reported<'a> {
    case: &'a Case,
    upstream: Upstream,
    service: Service,
    key: String,
    body: Value,
}

impl<'a> Reported<'a> {
    /// Lookups deny the booking.
    async fn with_lookups(case: &'a Case) -> Self {
        let upstream = case.upstream().await;
        upstream.on_lookup([vec![Absent(404)]]);
        let request = Self::send(case, upstream).await;
        eventually("the worker goes on after a lookup", async || {
            (request.upstream.request_count() >= 4).then_some(())
        })
        .await;
        request.service.kill_9();
        assert_eq!(request.posts(), 1);
        request
    }

    async fn without_lookups(case: &'a Case) -> Self {
        let request = Self::send(case, case.upstream_with(true, false).await).await;
        eventually("the call is repeated", async || (request.posts() == 2).then_some(())).await;
        request.service.kill_9();
        request
    }

    async fn send(case: &'a Case, upstream: Upstream) -> Self {
        let service = case.api(&upstream).set("SCHEDULER", "off").start().await;
        let (key, body) = (case.key(), case.body());
        upstream.on_post(&body, [created(r#"{"id":1}"#), vec![Silence]]);
        let _connection = service.post(&key, &body).send().await.unwrap();
        upstream.wait_for_post(&body).await;
        Self { case, upstream, service, key, body }
    }

    fn posts(&self) -> usize {
        self.upstream.posts(&self.body).len()
    }

    /// Runs a command, in which `KEY` stands for the key.
    async fn command(&self, words: &str) -> Exit {
        let words = words.replace("KEY", &self.key);
        self.case.jobs(&self.upstream).arguments(words.split(' ')).run().await
    }

    /// Runs the release job within the in-flight window, and again after it.
    async fn recover(&self) {
        self.case.expire_leases().await;
        self.command("--once --job release").await;
        self.case.end_in_flight_window("maybe_sent_until_ms > 1").await;
        let due = "UPDATE idempotency_key SET next_look_at_ms = 1 WHERE next_look_at_ms > 1";
        self.case.database.execute(due).await;
        self.command("--once --job release").await;
    }

    async fn retry(&self) -> Reply {
        self.service.restart().await;
        self.service.post(&self.key, &self.body).await
    }
}

async fn the_report_survives_a_crash_and_a_repaired_lookup_completes_the_key(case: &Case) {
    let request = Reported::with_lookups(case).await;
    request.recover().await;
    assert_eq!(count_keys(case, "state = 'outcome_unknown'").await, 1);
    let log = request.service.log();
    let denials = Vec::from_iter(log.lines().filter(|line| line.contains("its lookup denies")));
    assert!(matches!(denials[..], [line] if line.contains("booking check")), "{log}");

    request.upstream.on_lookup([vec![Answer]]);
    request.recover().await;
    request.retry().await.expect_reserved();
    assert_eq!(request.posts(), 1);
}

async fn an_operator_is_warned_and_can_enter_the_denied_booking(case: &Case) {
    let request = Reported::with_lookups(case).await;
    request.recover().await;
    let lookup = request.command("keys lookup KEY").await;
    assert!(lookup.stderr.contains(WARNING) && !lookup.stdout.contains("not booked"), "{lookup:?}");
    assert!(request.command("keys show KEY").await.stdout.contains(WARNING));
    let release = request.command("keys release KEY --reason none --dry-run").await;
    assert!(release.expect_success().stderr.contains(WARNING), "{release:?}");

    let list = "reference,booking_id\n01000000-0000-7000-8000-000000000000,BK-0\n";
    std::fs::write(case.folder().join("list.csv"), list).unwrap();
    let settle = request
        .command("keys settle --bookings list.csv --complete --listed-at 2020-01-01T00:00:00Z")
        .await;
    assert!(settle.expect_success().stderr.contains(WARNING), "{settle:?}");

    let id = request.upstream.bookings().remove(0).booking_id;
    let resolve = format!("keys resolve KEY --booking-id {id} --reason seen");
    request.command(&resolve).await.expect_success();
    assert_eq!(request.retry().await.json()["booking_id"], id);
    assert_eq!(request.posts(), 1);
}

async fn the_attention_list_names_the_report_after_ten_minutes(case: &Case) {
    let request = Reported::with_lookups(case).await;
    request.recover().await;
    let list = async || request.command("attention list").await.stdout;
    assert!(!list().await.contains("outcome_unknown"));
    case.database
        .execute("UPDATE idempotency_key SET created_at_ms = created_at_ms - 600000")
        .await;
    assert!(list().await.contains(WARNING));
    request.command("keys park --reason restored").await.expect_success();
    assert!(list().await.contains("was parked"));
}

async fn an_operators_release_clears_only_the_report(case: &Case) {
    let request = Reported::with_lookups(case).await;
    request.recover().await;
    request.command("keys release KEY --reason none").await.expect_success();
    assert_eq!(count_keys(case, "doubted_reference IS NULL").await, 1);

    let doubt =
        "UPDATE idempotency_key SET state = 'outcome_unknown', doubted_reference = reference";
    case.database.execute(doubt).await;
    request.command("keys release KEY --reason none").await.expect_success();
    assert_eq!(count_keys(case, "doubted_reference = reference").await, 1);
}

/// An operator's release with 0.14.0 leaves the mark.
async fn a_report_without_a_call_in_doubt_does_not_count(case: &Case) {
    let request = Reported::with_lookups(case).await;
    request.recover().await;
    request.command("keys release KEY --reason none").await.expect_success();
    case.database.execute("UPDATE idempotency_key SET doubted_reference = 'created'").await;
    assert_eq!(request.command("keys lookup KEY").await.stdout, "not booked\n");
    request.upstream.on_post(&request.body, [vec![Answer]]);
    request.retry().await.expect_reserved();
}

/// A worker of 0.14.0 has repeated the call, and has left its refusal for the next one to verify.
async fn an_inherited_refusal_does_not_outweigh_the_report(case: &Case) {
    let request = Reported::with_lookups(case).await;
    let refusal =
        json!({"attempt": 1, "ended_ms": 1, "unknown_send_age_ms": 99_000, "status": 409});
    let leave = format!("UPDATE idempotency_key SET unchecked_refusal = '{refusal}'");
    case.database.execute(&leave).await;
    request.recover().await;
    assert_eq!(count_keys(case, "state = 'outcome_unknown' AND next_look_at_ms > 1").await, 1);
}

fn json_response(status: u16, body: &str) -> Step {
    Raw(status, "application/json", &[], body.into())
}

/// Whether a system that claims deduplication gets a second call, after this response and a lookup
/// that denies the booking. A readable booking comes first, which must change nothing.
async fn is_repeated(case: &Case, upstream: &Upstream, service: &Service, response: Step) -> bool {
    service.settle(&case.key(), &case.body()).await.expect_reserved();
    let body = case.body();
    upstream.on_post(&body, [vec![Book, response], vec![Answer]]);
    upstream.on_lookup([vec![Absent(404)], vec![Answer]]);
    service.settle(&case.key(), &body).await.expect_reserved();
    upstream.posts(&body).len() > 1
}

async fn no_success_is_repeated_after_a_denial(case: &Case) {
    let (upstream, service) = case.start_service().await;
    for response in [
        json_response(200, r#"{"bookingId":1}"#),
        json_response(200, r#"{"ok":true}"#),
        json_response(201, r#"{"booking_id":1,"status":"pending"}"#),
        json_response(202, "{}"),
        json_response(204, ""),
        Raw(200, "text/plain", &[("Content-Encoding", "UTF-8")], "OK".into()),
        Page(201),
        Page(299),
        Half,
        Packed("gzip", Arc::new("{}".into())),
    ] {
        assert!(!is_repeated(case, &upstream, &service, response.clone()).await, "{response:?}");
    }
}

async fn other_unknown_outcomes_are_no_reports(case: &Case) {
    let (upstream, service) = case.start_service().await;
    for response in [Page(200), Status(500), Close, Redirect(302, "/login".into())] {
        assert!(is_repeated(case, &upstream, &service, response.clone()).await, "{response:?}");
    }
}

async fn a_failed_job_that_shows_as_rejected_refuses_the_request(case: &Case) {
    let (upstream, service) = case.start_service().await;
    let (key, body) = (case.key(), case.body());
    upstream.on_post(&body, [vec![Status(202)]]);
    let id = service.post(&key, &body).prefer("respond-async").await.id();
    upstream.wait_for_post(&body).await;
    let job = json!({"booking_id": "job-1", "reference": id, "status": "rejected"});
    upstream.on_lookup([vec![json_response(200, &job.to_string())]]);
    case.complete_after_the_window(&service, &key).await;
    service.post(&key, &body).await.expect_problem(422, "booking-rejected");
    assert_eq!(upstream.posts(&body).len(), 1);
}

async fn without_lookups_a_second_report_ends_the_repetitions(case: &Case) {
    let request = Reported::without_lookups(case).await;
    request.upstream.on_post(&request.body, [created(r#"{"id":1}"#), vec![Answer]]);
    request.recover().await;
    assert_eq!(request.posts(), 3);
    let shown = request.command("keys show KEY").await.stdout;
    assert!(shown.contains(" unknown: an unreadable response: `booking_id` is missing"), "{shown}");
    assert!(request.command("attention list").await.stdout.contains("outcome_unknown"));

    request.command("keys look-again KEY --reason repaired").await.expect_success();
    request.recover().await;
    request.retry().await.expect_reserved();
}

async fn without_lookups_the_third_unreadable_success_needs_a_person(case: &Case) {
    let upstream = case.upstream_with(true, false).await;
    let service = case.api(&upstream).start().await;
    let body = case.body();
    upstream.on_post(&body, [created("garbage"), created("garbage"), vec![Answer]]);
    service.post(&case.key(), &body).await.expect_created();

    let body = case.body();
    upstream.on_post(&body, std::iter::repeat_n(created("garbage"), 3).chain([vec![Answer]]));
    assert!(!service.post(&case.key(), &body).await.is_final());
    assert_eq!(upstream.posts(&body).len(), 3);
    assert_eq!(count_keys(case, "state = 'outcome_unknown' AND next_look_at_ms IS NULL").await, 1);
}

async fn without_lookups_a_202_or_an_unknown_status_is_repeated(case: &Case) {
    let upstream = case.upstream_with(true, false).await;
    let service = case.api(&upstream).start().await;
    for response in [Status(202), json_response(201, r#"{"booking_id":1,"status":"queued"}"#)] {
        let body = case.body();
        upstream.on_post(&body, std::iter::repeat_n(vec![response], 3).chain([vec![Answer]]));
        service.settle(&case.key(), &body).await.expect_reserved();
        assert_eq!(upstream.posts(&body).len(), 4);
    }
}

/// The caller would believe that nothing is booked, and book again.
async fn without_lookups_a_4xx_after_the_report_is_not_stored(case: &Case) {
    let request = Reported::without_lookups(case).await;
    request.upstream.on_post(&request.body, [vec![Refuse(409, "sold out")]]);
    request.recover().await;
    assert_eq!(count_keys(case, "state = 'outcome_unknown' AND next_look_at_ms IS NULL").await, 1);
}

async fn without_lookups_an_ended_booking_is_still_refused(case: &Case) {
    let request = Reported::without_lookups(case).await;
    request.upstream.on_post(&request.body, [created(r#"{"booking_id":1,"status":"cancelled"}"#)]);
    request.recover().await;
    assert_eq!(count_keys(case, "state = 'completed'").await, 1);
}
