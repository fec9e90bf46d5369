//! Files without `[find]` or without `[cancel]`.

use super::TutorialFile::{CancelById, Deduplication, Search};
use super::{
    LISTED, OwnSystem, Trouble, end_in_flight_window, expect_failure, expect_log, request,
};
use crate::advice::offers_without_warning;
use crate::support::client::Request;
use crate::support::prelude::*;
use crate::support::real_systems::Edits;

tests!(both [
    after_a_crash_cron_leaves_the_booking_to_an_operator,
    after_a_crash_cron_repeats_a_deduplicated_booking,
    another_url_is_refused_until_the_move_is_recorded,
    a_new_search_must_find_the_oldest_reservation_that_has_not_ended,
] sqlite [
    a_lost_response_is_repeated_and_a_cancellation_is_refused,
    a_refused_repetition_settles_nothing,
    without_cancel_the_release_job_books_no_cancelled_order,
    without_cancel_a_retry_books_no_cancelled_order,
    without_cancel_a_waiting_request_books_no_cancelled_order,
    with_cancel_a_cancelled_order_is_repeated_and_cancelled,
    without_cancel_a_cancellation_is_refused_after_a_crash,
    cancel_cannot_be_removed_while_a_key_is_unsettled,
    only_the_file_calls_a_repeated_cancellation_done,
    a_response_with_another_reference_or_pending_is_unknown,
    a_file_that_needs_a_lookup_is_refused,
    a_scheduler_that_started_first_notices_another_url,
    adding_or_removing_find_is_checked,
    the_advice_after_adding_find_books_no_order_again,
    deduplication_cannot_begin_while_a_key_is_unsettled,
    the_sandbox_is_named_with_every_file,
    without_cancel_the_check_leaves_one_booking,
    the_check_tests_the_ids_before_it_repeats_a_cancellation,
]);

const CHECK: &str = "booking check --book A";
const FORCE: &str = "booking moved --force --reason checked";

async fn after_a_crash_cron_leaves_the_booking_to_an_operator(case: &Case) {
    let system = OwnSystem::start(case, CancelById).await;
    let service = system.program("api", &[]).start().await;
    let key = case.key();
    system.kill_during(&service, service.post(&key, &request())).await;
    assert_eq!(system.cron(&[]).await, ["outcome_unknown"]);
    end_in_flight_window(case).await;
    assert_eq!(system.cron(&[]).await, ["outcome_unknown"]);
    service.restart().await;
    assert!(!service.post(&key, &request()).await.is_final());
    let looked = system.run(&format!("keys lookup {key}"), &[]).await;
    assert!(looked.stdout.contains("no [find]"), "{looked:?}");

    let resolve = format!("keys resolve {key} --booking-id 1 --reason seen");
    system.run(&resolve, &[]).await.expect_success();
    let id = service.settle(&key, &request()).await.expect_reserved().id();
    assert_eq!(service.get(&format!("/reservations/{id}/booking")).await.status, 502);
    service.delete(&id).until_final().await.expect_no_content();
    assert_eq!(system.calls(), ["POST /bookings/", "DELETE /bookings/1/"]);
}

async fn after_a_crash_cron_repeats_a_deduplicated_booking(case: &Case) {
    let system = OwnSystem::start(case, Deduplication).await;
    let service = system.program("api", &[]).start().await;
    let key = case.key();
    system.kill_during(&service, service.post(&key, &request())).await;
    assert_eq!(system.cron(&[]).await, ["completed"]);
    service.restart().await;
    assert_eq!(service.post(&key, &request()).await.expect_reserved().json()["booking_id"], "1");
    assert_eq!((system.calls().len(), system.count()), (2, 1));
}

async fn a_lost_response_is_repeated_and_a_cancellation_is_refused(case: &Case) {
    let system = OwnSystem::start(case, Deduplication).await;
    let service = system.program("api", &[]).start().await;
    system.state().troubles.extend([Trouble::StatusAfterEffect(504), Trouble::Status(409)]);
    let number = json!({"client_reference": "order-1"});
    let order = changed(&request(), number.clone());
    let id = service.request("POST", "/reservations/ensure").json(&order).until_final().await.id();
    service.delete(&id).await.expect_problem(422, "booking-rejected");
    let cancel_order = service.request("POST", "/reservations/cancel").json(&number);
    cancel_order.until_final().await.expect_problem(422, "booking-rejected");
    assert_eq!(service.reservation(&id).await.json()["status"], "confirmed");
    let here_only = format!("reservations cancel {id} --here-only --reason staff");
    let is_cancelled = async || (system.run(&here_only, &[]).await.status == Some(0)).then_some(());
    eventually("an operator cancels between two checks of the order", is_cancelled).await;
    assert_eq!(system.calls(), ["POST /bookings/"; 3]);
    assert_eq!(system.count(), 1);
}

/// Returns the requests that book and cancel one order.
fn ensure_and_cancel(service: &Service) -> (Request, Request) {
    let number = json!({"client_reference": "order-1"});
    let order = changed(&request(), number.clone());
    (
        service.request("POST", "/reservations/ensure").json(&order),
        service.request("POST", "/reservations/cancel").json(&number),
    )
}

/// Cancels an order whose calls have all got 502. The booking system works again afterwards.
async fn cancel_order_after_502(system: &OwnSystem<'_>, edits: Edits<'_>) -> Service {
    let server = system.program("api", edits).set("SCHEDULER", "off");
    let service = server.start().await;
    system.state().troubles.extend((0..100).map(|_| Trouble::Status(502)));
    let (ensure, cancel) = ensure_and_cancel(&service);
    let _connection = ensure.send().await.unwrap();
    eventually("the call arrives", async || system.calls().pop()).await;
    service.kill_9();
    service.restart().await;
    assert_ne!(cancel.await.status, 204);
    system.case.expire_leases().await;
    system.state().troubles.clear();
    service
}

async fn without_cancel_the_release_job_books_no_cancelled_order(case: &Case) {
    let system = OwnSystem::start(case, Deduplication).await;
    let service = cancel_order_after_502(&system, &[]).await;
    for _ in 0..2 {
        assert_eq!(system.cron(&[]).await, ["outcome_unknown"]);
        end_in_flight_window(case).await;
    }
    let listed = system.run("attention list", &[]).await;
    assert!(listed.stdout.contains("order-1"), "{listed:?}");
    system.run("keys release order-1 --reason absent", &[]).await.expect_success();
    ensure_and_cancel(&service).1.until_final().await.expect_no_content();
    assert_eq!(system.count(), 0);
}

async fn without_cancel_a_retry_books_no_cancelled_order(case: &Case) {
    let system = OwnSystem::start(case, Deduplication).await;
    let service = cancel_order_after_502(&system, &[]).await;
    for _ in 0..2 {
        assert!(!ensure_and_cancel(&service).0.await.is_final());
        assert_eq!(system.cron(&[]).await, ["outcome_unknown"]);
    }
    assert_eq!(system.count(), 0);
}

async fn without_cancel_a_waiting_request_books_no_cancelled_order(case: &Case) {
    let system = OwnSystem::start(case, Deduplication).await;
    let server = system.program("api", &[]).set("SCHEDULER", "off");
    let service =
        server.set("BOOKING_TIMEOUT", "3s").set("BOOKING_CONNECT_TIMEOUT", "2s").start().await;
    system.state().troubles.extend((0..100).map(|_| Trouble::Hangs));
    let (ensure, cancel) = ensure_and_cancel(&service);
    let waiting = tokio::spawn(ensure.attempt());
    eventually("the call arrives", async || system.calls().pop()).await;
    let _connection = cancel.send().await.unwrap();
    let closed = "SELECT count(*) AS n FROM closed_order";
    eventually("the order is closed", async || {
        (case.database.number(closed).await == 1).then_some(())
    })
    .await;
    let calls = system.calls();
    let _ = waiting.await;
    assert_eq!(system.calls(), calls);
}

async fn with_cancel_a_cancelled_order_is_repeated_and_cancelled(case: &Case) {
    let system = OwnSystem::start(case, CancelById).await;
    let edits = [
        ("deduplicates = false", "deduplicates = \"24h\""),
        ("json.room", "headers.Idempotency-Key = \"= key\"\njson.room"),
    ];
    let service = cancel_order_after_502(&system, &edits).await;
    assert_eq!(system.cron(&edits).await[0], "completed");
    ensure_and_cancel(&service).1.until_final().await.expect_no_content();
    assert_eq!(system.calls().pop().unwrap(), "DELETE /bookings/1/");
}

async fn a_refused_repetition_settles_nothing(case: &Case) {
    let system = OwnSystem::start(case, Deduplication).await;
    let service = system.program("api", &[]).start().await;
    system.state().troubles.push_back(Trouble::Status(400));
    service.post(&case.key(), &request()).await.expect_problem(422, "booking-rejected");
    system.kill_during(&service, service.post(&case.key(), &request())).await;
    system.state().troubles.extend([Trouble::Status(400), Trouble::Status(400)]);
    // The adapter itself refuses the last repetition, because its file no longer has the item.
    for edits in [&[][..], &[], &[(LISTED.0, "[items.B]")]] {
        assert_eq!(system.cron(edits).await, ["completed", "outcome_unknown"]);
        end_in_flight_window(case).await;
    }
    assert_eq!(system.cron(&[]).await, ["completed"; 2]);
    assert_eq!(case.database.texts("SELECT booking_id AS name FROM reservation").await, ["1"]);
    let logged =
        "SELECT count(*) AS n FROM attempt_journal WHERE result LIKE 'unknown: a refusal%'";
    assert_eq!(case.database.number(logged).await, 3);
}

async fn without_cancel_a_cancellation_is_refused_after_a_crash(case: &Case) {
    let system = OwnSystem::start(case, Deduplication).await;
    let server = || system.program("api", &[]).set("SCHEDULER", "off");
    let service = server().start().await;
    let id = service.post(&case.key(), &request()).await.expect_reserved().id();
    let crashing = server().set("CRASH_AT", "read past:before").start().await;
    let _ = crashing.delete(&id).attempt().await;
    crashing.wait_for_exit().await;
    case.expire_leases().await;
    assert_eq!(system.cron(&[]).await, ["completed", "outcome_unknown"]);
    end_in_flight_window(case).await;
    assert_eq!(system.cron(&[]).await, ["completed"; 2]);
    service.delete(&id).await.expect_problem(422, "booking-rejected");
    assert_eq!(system.calls(), ["POST /bookings/"]);
}

/// The refusal would say that the booking is still active.
async fn cancel_cannot_be_removed_while_a_key_is_unsettled(case: &Case) {
    let system = OwnSystem::start(case, CancelById).await;
    let service = system.program("api", &[]).start().await;
    let id = service.post(&case.key(), &request()).await.expect_reserved().id();
    system.kill_during(&service, service.delete(&id)).await;
    let without_cancel =
        |name| Deduplication.program(case, name, system.port, &[("\"24h\"", "false")]);
    let refused = without_cancel("jobs").arguments(["--once"]).run().await;
    expect_failure(&refused, "used with [cancel]");
    assert_eq!(system.cron(&[]).await, ["completed"; 2]);
    without_cancel("api").start().await;
}

async fn only_the_file_calls_a_repeated_cancellation_done(case: &Case) {
    let system = OwnSystem::start(case, CancelById).await;
    let service = system.program("api", &[]).start().await;
    let id = service.post(&case.key(), &request()).await.expect_reserved().id();
    system.kill_during(&service, service.delete(&id)).await;
    for rule in ["{ status = 410,", "{ status = 404, is = \"refused\" }, { status = 410,"] {
        assert_eq!(
            system.cron(&[("{ status = 404,", rule)]).await,
            ["completed", "outcome_unknown"]
        );
        end_in_flight_window(case).await;
    }
    assert_eq!(system.cron(&[]).await, ["completed"; 2]);
    assert_eq!(case.database.texts("SELECT status AS name FROM reservation").await, ["cancelled"]);
}

async fn a_response_with_another_reference_or_pending_is_unknown(case: &Case) {
    let system = OwnSystem::start(case, CancelById).await;
    for (line, status) in [
        ("reference = \"= row.reference\"", 201),
        ("reference = \"= row.guest\"", 503),
        ("state = \"= 'pending'\"", 503),
    ] {
        let edits = [("[booking]", &*format!("[booking]\n{line}"))];
        let service = system.program("api", &edits).start().await;
        assert_eq!(service.post(&case.key(), &request()).await.status, status, "{line}");
    }
    assert_eq!(system.count(), 3);
}

async fn a_file_that_needs_a_lookup_is_refused(case: &Case) {
    for (file, old, new, says) in [
        (CancelById, "reuses_ids = false", "stable_ids = true", "write `reuses_ids = false`"),
        (CancelById, "reuses_ids = false", "reuses_ids = true", "write `reuses_ids = false`"),
        (CancelById, "{booking_id}", "{item_code}", "must send the whole `booking_id`"),
        (CancelById, "{booking_id}", "{booking_id}/{row.id}", "uses `row`"),
        (CancelById, "[booking]", "[change]\n[booking]", "`change` needs [find]"),
        (CancelById, "[booking]", "[details]\n[booking]", "`details` needs [find]"),
        (CancelById, "format", "keeps_cancelled = true\nformat", "`keeps_cancelled` needs [find]"),
        (CancelById, "[booking]", "[booking]\nreference = '= row.a'", "is never ours"),
        (Deduplication, "= key", "= item_code", "cannot recognise a repetition"),
        (Deduplication, "= key", "= key[:8]", "cannot recognise a repetition"),
        (Search, "= reference", "= reference[:8]", "only in a slice"),
        (Search, "\nreference =", "\n#", "lacks `reference`"),
        (Search, "\nstate =", "\n#", "lacks `state`"),
    ] {
        let system = OwnSystem::start(case, file).await;
        let mut edits = vec![(old, new)];
        if !matches!(file, Search) {
            edits.push(("json.reference", "#"));
        }
        expect_failure(&system.run(CHECK, &edits).await, says);
    }
}

async fn another_url_is_refused_until_the_move_is_recorded(case: &Case) {
    let system = OwnSystem::start(case, Deduplication).await;
    let moved = system.moved().await;
    // Before the first booking, a typing mistake needs no command.
    moved.program("api", &[]).start().await.kill_9();
    let service = system.program("api", &[]).start().await;
    system.kill_during(&service, service.post(&case.key(), &request())).await;
    let with_path = async |path| {
        let url = format!("http://127.0.0.1:{}{path}", system.port);
        let jobs = system.program("jobs", &[]).set("BOOKING_URL", url);
        jobs.arguments(["--once", "--job", "release"]).run().await
    };
    expect_failure(&with_path("/v2").await, "another BOOKING_URL");
    expect_failure(
        &moved.program("api", &[]).run().await,
        "reservation-ctl booking moved --reason",
    );
    moved.run("booking moved --reason dns --dry-run", &[]).await.expect_success();
    let hashed = ("[create]", "[reference]\nalphabet = 'abcd'\nlength = 40\n[create]");
    expect_failure(&moved.run("booking moved --reason dns", &[hashed]).await, "more than");
    assert_eq!(moved.cron(&[]).await, ["in_progress"]);

    moved.run("booking moved --reason dns", &[]).await.expect_success();
    assert_eq!(case.database.texts("SELECT reason AS name FROM operator_action").await, ["dns"]);
    assert_eq!(moved.cron(&[]).await, ["completed"]);
    expect_failure(&with_path("").await, "another BOOKING_URL");
    let url = format!("http://127.0.0.1:{}/v2", system.port);
    let back = system.program("reservation-ctl", &[]).set("BOOKING_URL", url);
    back.arguments(["booking", "moved", "--reason", "v2"]).run().await.expect_success();
    with_path("/v2/").await.expect_success();
}

async fn a_scheduler_that_started_first_notices_another_url(case: &Case) {
    let system = OwnSystem::start(case, Deduplication).await;
    let stranger = OwnSystem::start(case, Deduplication).await;
    let scheduler = stranger.program("jobs", &[]).spawn();
    case.wait_for_jobs().await;
    let service = system.program("api", &[]).start().await;
    expect_log(&scheduler, "the latest server has another BOOKING_URL").await;
    system.kill_during(&service, service.post(&case.key(), &request())).await;
    assert_eq!(system.cron(&[]).await, ["completed"]);
    assert_eq!((system.count(), stranger.count()), (1, 0));
}

async fn adding_or_removing_find_is_checked(case: &Case) {
    let system = OwnSystem::start(case, CancelById).await;
    let with_find = || Search.program(case, "api", system.port, &[]);
    let service = system.program("api", &[]).start().await;
    service.post(&case.key(), &request()).await.expect_created();
    service.kill_9();
    with_find().start().await.kill_9();
    expect_failure(&system.run("booking moved --reason no", &[]).await, "more than");
    let refused = system.program("api", &[]).run().await;
    expect_failure(&refused, "used with [find]");
    expect_failure(&refused, "booking moved --force");
    system.run(FORCE, &[]).await.expect_success();
    service.restart().await;
    system.kill_during(&service, service.post(&case.key(), &request())).await;
    expect_failure(
        &with_find().run().await,
        "without [find] in BOOKING_MAPPING, and has unsettled",
    );
    let searching = OwnSystem { file: Search, ..system };
    expect_failure(&searching.run(FORCE, &[]).await, "has unsettled keys");
}

async fn a_new_search_must_find_the_oldest_reservation_that_has_not_ended(case: &Case) {
    let system = OwnSystem::start(case, CancelById).await;
    let service = system.program("api", &[]).start().await;
    let oldest = service.post(&case.key(), &request()).await.expect_reserved().id();
    service.post(&case.key(), &request()).await.expect_reserved();
    service.kill_9();
    // The first booking was made before the file sent the reference.
    system.state().rows[0]["reference"] = "".into();
    let system = OwnSystem { file: Search, ..system };
    let edits = [super::BY_ROOM, super::LITERAL];
    let refused = system.program("api", &edits).run().await;
    expect_failure(&refused, &oldest);
    expect_failure(&refused, "booking moved --force");

    let set = async |values| {
        case.database
            .execute(&format!("UPDATE reservation SET {values} WHERE id = '{oldest}'"))
            .await
    };
    set("starts_at_us = 1, ends_at_us = 2").await;
    system.run("keys list", &edits).await.expect_success();
    set("starts_at_us = NULL, ends_at_us = NULL").await;
    expect_failure(&system.run("keys list", &edits).await, &oldest);
    system.run(FORCE, &edits).await.expect_success();
    system.program("api", &edits).start().await;
}

async fn the_advice_after_adding_find_books_no_order_again(case: &Case) {
    let system = OwnSystem::start(case, CancelById).await;
    let order = changed(&request(), json!({"client_reference": "17"}));
    let ensure = |service: &Service| service.request("POST", "/reservations/ensure").json(&order);
    ensure(&system.program("api", &[]).start().await).await.expect_created();
    system.state().rows[0]["reference"] = json!("not sent by the earlier file");
    let with_find = || Search.program(case, "api", system.port, &[]);
    let advice = with_find().run().await.expect_refusal().stderr.clone();
    assert!(advice.contains("Use the earlier settings"), "{advice}");
    let next = if offers_without_warning(&advice, &["DATABASE_URL", "new database"], "book again") {
        with_find().set("DATABASE_URL", case.database.sibling_url("another").await)
    } else {
        system.program("api", &[])
    };
    let service = next.start().await;
    let retry = ensure(&service).await;
    assert_eq!((retry.status, system.count()), (200, 1));
}

/// The first call had no `Idempotency-Key`, so its repetition would be a new request.
async fn deduplication_cannot_begin_while_a_key_is_unsettled(case: &Case) {
    let system = OwnSystem::start(case, CancelById).await;
    let service = system.program("api", &[]).start().await;
    let key = case.key();
    system.kill_during(&service, service.post(&key, &request())).await;
    let cron = async || {
        Deduplication.program(case, "jobs", system.port, &[]).arguments(["--once"]).run().await
    };
    expect_failure(&cron().await, "`deduplicates = false`");
    assert_eq!(system.cron(&[]).await, ["outcome_unknown"]);
    let resolve = format!("keys resolve {key} --booking-id 1 --reason seen");
    system.run(&resolve, &[]).await.expect_success();
    Deduplication.program(case, "api", system.port, &[]).start().await.kill_9();
    cron().await.expect_success();
    assert_eq!(system.count(), 1);
}

async fn the_sandbox_is_named_with_every_file(case: &Case) {
    let listen = format!("127.0.0.1:{}", free_port());
    let sandboxed = case.program("api").set("SANDBOX_LISTEN", listen).start().await;
    sandboxed.settle(&case.key(), &case.body()).await.expect_reserved();
    sandboxed.kill_9();
    for file in [Search, Deduplication, CancelById] {
        let refused = OwnSystem::start(case, file).await.program("api", &[]).run().await;
        let says = ["sandbox", "are trials, use a new database", "--force"];
        let said = says.map(|text| refused.expect_refusal().stderr.contains(text));
        assert_eq!(said, [true, true, false], "{refused:?}");
    }
}

async fn without_cancel_the_check_leaves_one_booking(case: &Case) {
    let system = OwnSystem::start(case, Deduplication).await;
    expect_failure(&system.run("booking check", &[("[health]\npath", "#")]).await, "add --book");
    let checked = system.run(CHECK, &[]).await;
    let (steps, conclusion) = checked.expect_success().stdout.split_once("OK:").unwrap();
    assert!(steps.contains("will stay"), "{steps}");
    assert!(conclusion.contains("id 1 stays") && conclusion.contains("NOT PROVEN"), "{conclusion}");
    assert_eq!(system.count(), 1);
    let ignored = system.run(CHECK, &[("Idempotency-Key", "Request-Id")]).await;
    expect_failure(&ignored, "does not deduplicate");
    expect_failure(&ignored, "(id 2) (id 3) may be left");
    expect_failure(&system.run(CHECK, &[("= quantity", "= quantity - 1")]).await, "sent: quantity");

    let system = OwnSystem::start(case, Search).await;
    let edits = [
        super::BY_ROOM,
        ("[cancel]\nmethod = \"DELETE\"\npath = \"/bookings/{booking_id}/\"\nrules", "#"),
    ];
    assert!(system.run(CHECK, &edits).await.expect_success().stdout.contains("id 1 stays"));
    let service = system.program("api", &edits).start().await;
    let id = service.post(&case.key(), &request()).await.expect_reserved().id();
    system.state().calls.clear();
    let refused = service.delete(&id).await;
    let text = refused.expect_problem(422, "booking-rejected").text();
    assert!(text.contains("Only staff can cancel"), "{text}");
    assert_eq!(system.calls(), [""; 0]);
}

async fn the_check_tests_the_ids_before_it_repeats_a_cancellation(case: &Case) {
    let [book, first, second] = ["POST /bookings/", "DELETE /bookings/1/", "DELETE /bookings/2/"];
    let system = OwnSystem::start(case, CancelById).await;
    system.run(CHECK, &[]).await.expect_success();
    assert_eq!(system.calls(), [book, first, book, first, second]);
    expect_failure(
        &system.run(CHECK, &[("status = 404", "status = 410")]).await,
        "add a rule `done`",
    );
    assert_eq!(system.count(), 0);
    let wrong_path = system.run(CHECK, &[("/bookings/{", "/bokings/{")]).await;
    expect_failure(&wrong_path, "needs a 2xx");
    expect_failure(&wrong_path, "(id 5) may be left");

    let system = OwnSystem::start(case, CancelById).await;
    system.state().reuses_ids = true;
    expect_failure(&system.run(CHECK, &[]).await, "`reuses_ids = false` is wrong");
    assert_eq!(system.calls(), [book, first, book, first]);
}
