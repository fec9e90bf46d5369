//! A cancellation that does not succeed shows in the history, and that of a closed order also on
//! the list *Needs a person* and in its gauge.

use super::desk::OperatorClient;
use crate::support::gateway::{Call, Fault};
use crate::support::prelude::*;
use crate::support::real_systems::JsonServer;

tests!(both [
    a_refusal_is_listed_until_it_is_dismissed_or_the_booking_is_cancelled,
    a_dismissal_with_a_kind_takes_no_other_entry,
    a_dismissal_without_a_kind_takes_the_cancellation_first,
    a_refusal_is_repeated_only_if_the_shop_asks_again,
    a_refusal_keeps_its_reason_when_an_operator_fails_otherwise,
    a_cancellation_that_keeps_failing_is_listed_and_goes_on_if_it_is_dismissed: "slow",
    orders_that_the_release_before_has_finished_are_found_without_a_call,
    an_erasure_removes_the_words_of_a_refusal,
    an_unknown_outcome_is_listed_once_only_a_person_can_settle_it,
    a_cancellation_that_gets_a_stored_500_is_listed_and_has_a_way_out,
] sqlite [
    without_lookups_only_a_reported_booking_is_listed_as_maybe_booked,
    two_bookings_under_one_reference_are_listed_immediately: "needs json-server",
]);

/// Books an order, and returns the id of its reservation.
async fn book(case: &Case, service: &Service, number: &str) -> String {
    let body = changed(&case.body(), json!({"client_reference": number, "reserved_by": number}));
    service.post(&case.key(), &body).await.id()
}

async fn cancel(service: &Service, number: &str) -> u16 {
    let order = json!({"client_reference": number});
    service.request("POST", "/reservations/cancel").json(&order).await.status
}

/// The kind and the cause of each entry. The gauge must count those that are no keys.
async fn listed(service: &Service) -> Vec<String> {
    let list = OperatorClient::at(service).await.call("attention", "", None).await.json();
    let items = list["items"].as_array().unwrap();
    let bookings = items.iter().filter(|item| item["key"].is_null()).count();
    let gauge = format!("reservation_api_uncancelled_bookings {bookings}\n");
    eventually(&gauge, async || {
        service.get("/metrics").await.text().contains(&gauge).then_some(())
    })
    .await;
    let words = |item: &Value| format!("{} {}", item["kind"], item["cause"]["code"]);
    items.iter().map(|item| words(item).replace('"', "")).collect()
}

async fn dismiss(service: &Service, id: &str, body: Value) -> u16 {
    OperatorClient::at(service).await.call("reservations/{id}/dismiss", id, Some(body)).await.status
}

async fn clean_up(case: &Case, upstream: &Upstream) {
    case.jobs(upstream).arguments(["--once", "--job", "cleanup"]).run().await.expect_success();
}

async fn a_refusal_is_listed_until_it_is_dismissed_or_the_booking_is_cancelled(case: &Case) {
    let (upstream, service) = case.start_without_scheduler().await;
    let (desk, id) = (OperatorClient::at(&service).await, book(case, &service, "order-1").await);
    let run = async |words: &str| {
        let arguments = ["attention"].into_iter().chain(words.split(' '));
        case.program("reservation-ctl").arguments(arguments).run().await
    };
    upstream.on_change([vec![Refuse(409, "Too late to cancel")]]);
    assert_eq!(cancel(&service, "order-1").await, 422);
    assert_eq!(listed(&service).await, ["not_cancelled refused_because"]);
    assert_eq!(desk.history(&id).await, ["create done", "close done", "cancel refused"]);
    let step = desk.show(&id).await["history"][2].clone();
    assert_eq!(
        (&step["cause"]["value"], &step["booking_stands"]),
        (&json!("Too late to cancel"), &json!(true))
    );
    let warns = |line: &str| line.contains("WARN") && line.contains(&id);
    eventually("a warning", async || service.log().lines().any(warns).then_some(())).await;
    let table = run("list").await.expect_success().stdout.clone();
    assert!([&id, "order-1", "Too late"].iter().all(|words| table.contains(words)), "{table}");

    assert_eq!(dismiss(&service, &id, json!({"reason": " "})).await, 400);
    assert_eq!(dismiss(&service, &id, json!({"reason": "r", "dry_run": true})).await, 200);
    let command = format!("dismiss {id} --reason paid");
    run(&command).await.expect_success();
    run(&command).await.expect_refusal();
    clean_up(case, &upstream).await;
    assert_eq!(listed(&service).await, [""; 0]);
    assert_eq!(desk.history(&id).await[3..], ["operator dismissed"]);

    assert_eq!(cancel(&service, "order-1").await, 422);
    assert_eq!(listed(&service).await.len(), 1, "the shop has asked again");
    upstream.on_change([]);
    service.delete(&id).await.expect_no_content();
    assert_eq!(listed(&service).await, [""; 0]);
    assert!(!desk.show(&id).await.to_string().contains("booking_stands"));
    clean_up(case, &upstream).await;
    assert_eq!(case.database.number("SELECT count(*) AS n FROM standing_booking").await, 0);
}

/// Returns the id of a reservation with a given-up change and a refused cancellation.
async fn with_two_entries(case: &Case) -> (Upstream, Service, String) {
    let upstream = case.upstream().await;
    let setup = case.api(&upstream).set("SCHEDULER", "off").set("RETRY_ACCEPTED_FOR", "0s");
    let service = setup.start().await;
    let id = book(case, &service, "order-1").await;
    upstream.on_change([vec![Status(401)], vec![Refuse(409, "Too late to cancel")]]);
    let change = service.patch(&id, &case.key(), "*", &json!({"quantity": 2}));
    assert_eq!(change.prefer("respond-async").unchecked().await.status, 202);
    let given_up = "SELECT reference AS name FROM broken_promise";
    eventually("it is given up", async || case.database.texts(given_up).await.pop()).await;
    assert_eq!(cancel(&service, "order-1").await, 422);
    assert_eq!(kinds(&service).await, ["not_cancelled", "broken_promise"]);
    (upstream, service, id)
}

async fn kinds(service: &Service) -> Vec<Value> {
    let list = OperatorClient::at(service).await.call("attention", "", None).await.json();
    list["items"].as_array().unwrap().iter().map(|item| item["kind"].clone()).collect()
}

async fn a_dismissal_with_a_kind_takes_no_other_entry(case: &Case) {
    let (_upstream, service, id) = with_two_entries(case).await;
    let of_kind =
        async |kind: &str| dismiss(&service, &id, json!({"reason": "r", "kind": kind})).await;
    // The first is the same cancellation, as an operator saw it before the service gave up.
    for kind in ["cancellation_failing", "outcome_unknown", ""] {
        assert_eq!(of_kind(kind).await, 400, "{kind}");
    }
    assert_eq!(kinds(&service).await, ["not_cancelled", "broken_promise"]);

    let set_refused = async |to: u8| {
        case.database.execute(&format!("UPDATE standing_booking SET is_refused = {to}")).await;
    };
    let command = ["attention", "dismiss", &id, "--kind", "broken_promise", "--reason", "r"];
    case.program("reservation-ctl").arguments(command).run().await.expect_success();
    assert_eq!(kinds(&service).await, ["not_cancelled"]);
    set_refused(0).await;
    for (kind, status) in
        [("broken_promise", 400), ("not_cancelled", 400), ("cancellation_failing", 200)]
    {
        let body = json!({"reason": "r", "kind": kind, "dry_run": true});
        assert_eq!(dismiss(&service, &id, body).await, status, "{kind}");
    }
    set_refused(1).await;
    assert_eq!(of_kind("not_cancelled").await, 200);
    assert_eq!(kinds(&service).await, [""; 0]);
}

async fn a_dismissal_without_a_kind_takes_the_cancellation_first(case: &Case) {
    let (_upstream, service, id) = with_two_entries(case).await;
    for left in [&["broken_promise"][..], &[]] {
        assert_eq!(dismiss(&service, &id, json!({"reason": "r"})).await, 200);
        assert_eq!(kinds(&service).await, left);
    }
}

async fn a_refusal_is_repeated_only_if_the_shop_asks_again(case: &Case) {
    let upstream = case.upstream_with(false, false).await;
    let service = case.api(&upstream).set("SCHEDULER", "off").start().await;
    book(case, &service, "order-1").await;
    // This key keeps the checks going.
    let body = changed(&case.body(), json!({"client_reference": "order-1"}));
    upstream.on_post(&body, [vec![Close]]);
    service.post(&case.key(), &body).await;
    let unknown = "UPDATE idempotency_key SET lease_until_ms = 9e15, lease_ended_at_ms = NULL \
         WHERE state = 'in_progress'";
    case.database.execute(unknown).await;
    upstream.on_change([vec![Status(409)]]);
    assert_eq!(cancel(&service, "order-1").await, 422);
    // The shop's second request dies after it has closed the order.
    for (closings, calls) in [(1, 1), (2, 2), (2, 2)] {
        let due = format!("UPDATE closed_order SET next_check_at_ms = 1, closings = {closings}");
        case.database.execute(&due).await;
        let job = case.jobs(&upstream).arguments(["--once", "--job", "release"]).run().await;
        job.expect_success();
        let next = "SELECT next_check_at_ms AS n FROM closed_order";
        assert!(case.database.number(next).await > 1, "it was checked, and will be again");
        assert_eq!(upstream.requests("DELETE").len(), calls);
        let warns = [&job.stdout, &job.stderr].iter().any(|log| log.contains("refused to cancel"));
        assert!(closings == 2 || !warns, "the first refusal has had its warning");
    }
}

async fn a_refusal_keeps_its_reason_when_an_operator_fails_otherwise(case: &Case) {
    let (upstream, service) = case.start_without_scheduler().await;
    let (desk, id) = (OperatorClient::at(&service).await, book(case, &service, "order-1").await);
    upstream.on_change([vec![Refuse(409, "Too late to cancel")], vec![Status(403)]]);
    assert_eq!(cancel(&service, "order-1").await, 422);
    let body = json!({"reason": "by phone", "version": 1});
    desk.call("reservations/{id}/cancel", &id, Some(body)).await;
    assert_eq!(desk.history(&id).await.last().unwrap(), "cancel failed");
    assert_eq!(listed(&service).await, ["not_cancelled refused_because"]);
}

async fn a_cancellation_that_keeps_failing_is_listed_and_goes_on_if_it_is_dismissed(case: &Case) {
    let (upstream, service) = case.start_service().await;
    let (desk, id) = (OperatorClient::at(&service).await, book(case, &service, "order-1").await);
    upstream.on_change([vec![Status(403)]]);
    assert_eq!(cancel(&service, "order-1").await, 502);
    let waits = "SELECT count(*) AS n FROM standing_booking, closed_order \
         WHERE listed_at_ms >= closed_at_ms + 60000";
    assert_eq!(case.database.number(waits).await, 1, "a short failure needs nobody");
    case.database.execute("UPDATE standing_booking SET listed_at_ms = 1").await;
    assert_eq!(cancel(&service, "order-1").await / 100, 5);
    assert_eq!(listed(&service).await, ["cancellation_failing call_not_accepted"]);
    let failed = desk.history(&id).await.into_iter().filter(|step| step == "cancel failed");
    assert_eq!(failed.count(), 1);
    assert_eq!(dismiss(&service, &id, json!({"reason": "r"})).await, 200);
    let sent = upstream.requests("DELETE").len();
    eventually("the service keeps trying", async || {
        case.database.execute("UPDATE closed_order SET next_check_at_ms = 1").await;
        (upstream.requests("DELETE").len() > sent + 1).then_some(())
    })
    .await;
    assert_eq!(listed(&service).await, [""; 0]);
    upstream.on_change([]);
    eventually("the release job cancels", async || {
        (desk.show(&id).await["reservation"]["status"] == "cancelled").then_some(())
    })
    .await;
    assert_eq!(listed(&service).await, [""; 0]);
}

async fn orders_that_the_release_before_has_finished_are_found_without_a_call(case: &Case) {
    let upstream = case.upstream().await;
    let service = case.api(&upstream).set("SCHEDULER", "off").start().await;
    let id = book(case, &service, "refused").await;
    book(case, &service, "cancelled").await;
    book(case, &service, "still-checked").await;
    for (number, answer) in
        [("cancelled", Answer), ("refused", Status(409)), ("still-checked", Status(403))]
    {
        upstream.on_change([vec![answer]]);
        cancel(&service, number).await;
    }
    // More than one batch.
    for number in 0..110 {
        assert_eq!(cancel(&service, &number.to_string()).await, 204);
    }
    let unreviewed = "SELECT count(*) AS n FROM closed_order WHERE reviewed_closings = 0";
    assert_eq!(case.database.number(unreviewed).await, 2);
    for as_before in [
        "UPDATE closed_order SET reviewed_closings = 0",
        "DELETE FROM standing_booking",
        "DELETE FROM failed_cancellation",
    ] {
        case.database.execute(as_before).await;
    }
    let calls = upstream.request_count();
    clean_up(case, &upstream).await;
    assert_eq!(listed(&service).await, ["not_cancelled reason_not_stored"]);
    assert_eq!(
        OperatorClient::at(&service).await.show(&id).await["history"][1]["booking_stands"],
        true
    );
    assert_eq!(case.database.number(unreviewed).await, 1);
    let checked = "SELECT count(next_check_at_ms) AS n FROM closed_order";
    assert_eq!((case.database.number(checked).await, upstream.request_count()), (1, calls));

    assert_eq!(dismiss(&service, &id, json!({"reason": "r"})).await, 200);
    case.database.execute("UPDATE closed_order SET closings = closings + 1").await;
    clean_up(case, &upstream).await;
    assert_eq!(listed(&service).await.len(), 1, "a process of that release has closed it again");
}

async fn an_erasure_removes_the_words_of_a_refusal(case: &Case) {
    let upstream = case.upstream().await;
    let service = case.api(&upstream).set("SCHEDULER", "off").start().await;
    book(case, &service, "order-1").await;
    upstream.on_change([vec![Refuse(409, "Hanako has checked in")]]);
    assert_eq!(cancel(&service, "order-1").await, 422);
    let refusals = "SELECT count(*) AS n FROM idempotency_key WHERE answer_status = 422";
    assert!(case.database.rows_with("Hanako").await > 0);
    let erase = ["person", "erase", "--reserved-by", "order-1", "--reason", "asked"];
    case.program("reservation-ctl").arguments(erase).run().await.expect_success();
    assert_eq!(case.database.number(refusals).await, 0);
    assert_eq!(case.database.rows_with("Hanako").await, 0);
    assert_eq!(cancel(&service, "order-1").await, 422);
    clean_up(case, &upstream).await;
    assert_eq!(case.database.rows_with("Hanako").await, 0, "a later refusal brings no name back");
    assert_eq!(listed(&service).await, ["not_cancelled cancellation_refused"]);
}

async fn without_lookups_only_a_reported_booking_is_listed_as_maybe_booked(case: &Case) {
    let foreign_success = Raw(200, "application/json", &[], r#"{"bookingId":1}"#.into());
    for (deduplicates, response, is_reported) in
        [(true, foreign_success, true), (false, Close, false)]
    {
        let upstream = case.upstream_with(deduplicates, false).await;
        let (service, key, body) = (case.api(&upstream).start().await, case.key(), case.body());
        upstream.on_post(&body, [vec![Book, response.clone()], vec![Book, response]]);
        service.post(&key, &body).await;
        service.wait_for_state(&key, "outcome_unknown").await;

        let list = OperatorClient::at(&service).await.call("attention", "", None).await.json();
        let cause = &list["items"][0]["cause"];
        assert_eq!(cause["code"], "cannot_find_out");
        assert_eq!(cause["subcode"].as_str(), is_reported.then_some("reported_created"));
        let command = case.jobs(&upstream).arguments(["attention", "list"]).run().await;
        let printed = &command.expect_success().stdout;
        assert!(printed.contains("the service cannot find out what happened"), "{printed}");
        assert_eq!(printed.contains("may have reported a booking"), is_reported, "{printed}");

        service.kill_9();
        case.database.execute("DELETE FROM idempotency_key").await;
    }
}

async fn an_unknown_outcome_is_listed_once_only_a_person_can_settle_it(case: &Case) {
    let upstream = case.upstream_with(false, false).await;
    let (service, key, body) = (case.api(&upstream).start().await, case.key(), case.body());
    upstream.on_post(&body, [vec![Book, Close]]);
    service.post(&key, &body).await;
    service.wait_for_state(&key, "outcome_unknown").await;
    assert_eq!(listed(&service).await, ["outcome_unknown cannot_find_out"]);
    let id = &upstream.bookings()[0].reference;
    assert_eq!(dismiss(&service, id, json!({"reason": "r"})).await, 400);
    case.database.execute("UPDATE idempotency_key SET next_look_at_ms = 9000000000000000").await;
    assert_eq!(listed(&service).await, [""; 0]);
}

async fn a_cancellation_that_gets_a_stored_500_is_listed_and_has_a_way_out(case: &Case) {
    let upstream = case.upstream().await;
    let service = case.api(&upstream).set("ANSWER_WITHIN", "3s").start().await;
    let id = book(case, &service, "order-1").await;
    upstream.on_change([vec![Status(500)]]);
    service.delete(&id).await.expect_problem(503, "outcome-pending");
    let unknown = "SELECT reference AS name FROM idempotency_key WHERE state = 'outcome_unknown'";
    let key = eventually("it is unknown", async || case.database.texts(unknown).await.pop()).await;
    service.kill_9();
    let run = async |words: &str| case.jobs(&upstream).arguments(words.split(' ')).run().await;
    assert_eq!(run("attention list").await.stdout, "nothing needs a person\n");
    let age = "UPDATE idempotency_key SET created_at_ms = created_at_ms - 600000, \
         lease_until_ms = NULL WHERE state = 'outcome_unknown'";
    case.database.execute(age).await;
    let table = run("attention list").await.stdout;
    let words = [&key, &format!("cancellation of {id}"), "order-1", "ten minutes"];
    assert!(words.iter().all(|words| table.contains(words)), "{table}");

    run(&format!("keys resolve {key} --not-booked --force --reason r")).await.expect_success();
    upstream.on_change([]);
    service.restart().await;
    assert_eq!(service.delete(&id).until_final().await.status, 204);
    let last = upstream.requests("DELETE").pop().unwrap();
    assert!(!format!("{:?}", last.head).contains(&key), "the next one has a new key");
}

async fn two_bookings_under_one_reference_are_listed_immediately(case: &Case) {
    let system = JsonServer::start(case).await;
    let service = system.program(case, "api", &[]).set("SCHEDULER", "off").start().await;
    let (key, body) = (case.key(), changed(&case.body(), json!({"item_code": "ROOM-101"})));
    system.gateway.on("hanako", Call::Create, Fault::LostRequest);
    let id = service.post(&key, &body).prefer("respond-async").await.id();
    let ended = "SELECT count(lease_ended_at_ms) AS n FROM idempotency_key";
    eventually("it ends", async || (case.database.number(ended).await == 1).then_some(())).await;
    let other = service.post(&case.key(), &body).await.expect_reserved();
    let row = system.rows().await.remove(0).to_string().replace(&other.id(), &id);
    let copy = changed(&serde_json::from_str(&row).unwrap(), json!({"id": null}));
    let second = system.call("POST", "/bookings", &copy).await;
    system.call("POST", "/bookings", &copy).await;
    let job = || system.program(case, "jobs", &[]).arguments(["--once", "--job", "release"]);
    job().run().await;
    assert_eq!(listed(&service).await, ["outcome_unknown booked_twice"]);
    system.call("DELETE", &format!("/bookings/{}", second["id"]), &Value::Null).await;
    case.database
        .execute("UPDATE idempotency_key SET next_look_at_ms = 1 WHERE obstacle > ''")
        .await;
    job().run().await.expect_success();
    assert_eq!(listed(&service).await, [""; 0]);
}
