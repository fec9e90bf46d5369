//! `BOOKING_PROTOCOL=rest` and `booking check`, against the real json-server.

use std::assert_matches;

use super::adapters::{SYSTEMS, Supplier};
use crate::support::gateway::{Call, Fault};
use crate::support::prelude::*;
use crate::support::real_systems::{Edits, JsonServer};
use crate::support::service::Exit;

tests!("needs json-server": both [
    a_reservation_is_booked_changed_and_cancelled,
    the_release_job_and_the_operator_search_by_item_and_period,
    operators_compare_adopt_and_settle_by_the_form_of_a_reference,
] sqlite [
    a_cancellation_never_hits_the_next_owner_of_an_id,
    the_system_gets_contact_and_metadata_and_an_item_may_require_them,
    a_change_that_needs_an_erased_person_is_refused,
    two_bookings_under_one_reference_wait_for_a_person,
    no_operator_cancels_here_only_what_may_be_active,
    a_cancelled_order_is_withdrawn_before_its_host_decides,
    a_misspelt_filter_or_field_books_once,
    an_error_in_the_settings_stops_the_start,
    no_process_speaks_another_language_than_its_database,
    a_moved_booking_that_no_search_shows_yet_is_not_cancelled,
    a_search_that_outlasts_the_lag_is_not_believed,
    what_only_staff_have_changed_delays_no_cancellation,
    a_search_that_still_shows_what_a_change_has_undone_is_not_believed,
    a_request_that_waited_long_leaves_the_search_its_time,
    the_bookings_of_the_sandbox_do_not_pass_as_those_of_a_mapping,
    the_bookings_of_the_sandbox_do_not_pass_as_those_of_another_system,
    an_absent_booking_is_cancelled_with_a_note_unless_the_system_keeps_them,
    a_cancellation_names_the_list_that_has_more_pages,
    a_change_stores_the_new_id_of_its_booking,
    a_booking_with_fewer_places_is_logged,
    callers_get_the_details_of_a_mapping,
    the_check_takes_no_other_refusal_for_deduplication,
    the_check_names_a_wrong_url,
    the_check_tries_a_name_in_ascii_after_a_refusal,
    the_check_passes_and_leaves_nothing,
    the_check_fails_if_the_file_claims_too_much,
    the_check_cancels_its_booking_after_a_signal,
    the_check_works_for_every_protocol,
]);

const PERIOD: &str = r#"{"starts_at":"2031-07-01T10:00:00Z","ends_at":"2031-07-01T11:00:00Z"}"#;

const KEEPS: (&str, &str) = ("keeps_cancelled = false", "keeps_cancelled = true");
const STATES: (&str, &str) = ("state = \"booked\"", "state = \"= row.state | default('booked')\"");

fn request(guest: &str) -> Value {
    let period = serde_json::from_str(PERIOD).unwrap();
    changed(&json!({"item_code": "ROOM-101", "quantity": 1, "reserved_by": guest}), period)
}

async fn a_reservation_is_booked_changed_and_cancelled(case: &Case) {
    let server = JsonServer::start(case).await;
    let service = server.program(case, "api", &[]).set("BOOKING_TIMEOUT", "10s").start().await;
    let guest = "= secret.HOME {{ 7 * 7 }} \"/../ 予約";
    let booked =
        service.settle(&case.key(), &changed(&request(guest), json!({"note": "478"}))).await;
    assert_eq!(booked.expect_created()["booking_id"], "1");
    let row = json!({
        "id": 1, "reference": booked.id(), "room": 101, "guest": guest, "people": 1, "note": "478",
        "from": "2031-07-01T10:00:00Z", "until": "2031-07-01T11:00:00Z",
    });
    assert_eq!(server.rows().await, std::slice::from_ref(&row));

    let too_many =
        service.patch(&booked.id(), &case.key(), &booked.etag(), &json!({"quantity": 5})).await;
    assert_eq!(too_many.expect_problem(422, "booking-rejected").json()["reason"], "too_many");
    assert_eq!(
        service
            .patch(&booked.id(), &case.key(), &booked.etag(), &json!({"quantity": 4}))
            .await
            .status,
        200
    );
    assert_eq!(server.rows().await, [changed(&row, json!({"people": 4}))]);
    service.delete(&booked.id()).await.expect_no_content();
    assert!(server.rows().await.is_empty());
}

async fn the_system_gets_contact_and_metadata_and_an_item_may_require_them(case: &Case) {
    let server = JsonServer::start(case).await;
    let edits = [
        ("room = 101", "room = 101\nrequires = [\"contact.email\", \"metadata.bed\"]"),
        (
            "json.room =",
            "json.to = \"= [contact.email, contact.phone, metadata.bed, metadata.view | \
             default('any')]\"\njson.room =",
        ),
    ];
    let program = |name| server.program(case, name, &edits).set("BOOKING_TIMEOUT", "10s");
    let service = program("api").start().await;
    let more = json!({"contact": {"email": "taro@example.com"}, "metadata": {"bed": "twin"}});
    for (lacks, field) in [("contact", "contact.email"), ("metadata", "metadata.bed")] {
        let mut body = changed(&request("taro"), more.clone());
        body.as_object_mut().unwrap().remove(lacks);
        let refused = service.post(&case.key(), &body).await;
        assert!(
            refused.expect_problem(422, "booking-rejected").json()["detail"]
                .as_str()
                .unwrap()
                .contains(field),
            "{refused:?}"
        );
    }
    program("jobs")
        .arguments(["booking", "check", "--book", "ROOM-101", "--with", &more.to_string()])
        .run()
        .await
        .expect_success();
    assert!(server.rows().await.is_empty());
    let booked =
        service.settle(&case.key(), &changed(&request("taro"), more)).await.expect_reserved();
    assert_eq!(server.rows().await[0]["to"], json!(["taro@example.com", null, "twin", "any"]));
    assert_eq!(
        service
            .patch(&booked.id(), &case.key(), &booked.etag(), &json!({"quantity": 2}))
            .await
            .status,
        200
    );
}

async fn a_change_that_needs_an_erased_person_is_refused(case: &Case) {
    let server = JsonServer::start(case).await;
    let person = json!({"contact": {"email": "taro@example.com"}, "metadata": {"bed": "twin"}});
    let sends = |name| format!("{{booking_id}}\"\njson.guest = \"= {name}\"\n");
    let rule = r#"when = "= body.bed | default('twin') == metadata.bed", is = "done""#;
    for (old, new, status) in [
        ("{booking_id}\"\n", sends("reserved_by"), 422),
        ("{booking_id}\"\n", sends("contact.email"), 422),
        ("is = \"done\"", rule.to_owned(), 422),
        ("{booking_id}\"\n", sends("row.guest"), 200),
    ] {
        let program =
            |name| server.program(case, name, &[(old, &new)]).set("BOOKING_TIMEOUT", "10s");
        let service = program("api").start().await;
        let body = changed(&request("taro"), person.clone());
        let id = service.settle(&case.key(), &body).await.expect_reserved().id();
        let erase = ["person", "erase", "--reservation", &id, "--reason", "asked"];
        program("jobs").arguments(erase).run().await.expect_success();
        let reply = service.patch(&id, &case.key(), "*", &json!({"quantity": 2})).await;
        assert_eq!(reply.status, status, "{new}: {reply:?}");
        let row = server.rows().await.remove(0);
        let people = if status == 200 { 2 } else { 1 };
        assert_eq!((&row["guest"], &row["people"]), (&json!("taro"), &json!(people)), "{new}");
        service.delete(&id).until_final().await.expect_no_content();
        service.kill_9();
    }
}

/// Most systems cannot search by our reference.
async fn the_release_job_and_the_operator_search_by_item_and_period(case: &Case) {
    let server = JsonServer::start(case).await;
    let scan = [(
        "query.reference = \"= reference\"",
        r#"query = { room = "= item.room", from_gte = "= window.start", from_lte = "= window.end" }"#,
    )];
    let program = |name| server.program(case, name, &scan).set("BOOKING_TIMEOUT", "3s");
    let service = program("api").set("LEASE", "1s").start().await;
    service.settle(&case.key(), &request("taro")).await.expect_reserved();
    let key = case.key();
    server.gateway.on("hanako", Call::Create, Fault::Late);
    let waiting = tokio::spawn(service.post(&key, &request("hanako")).attempt());
    eventually("the request is on its way", async || (server.gateway.pending() == 0).then_some(()))
        .await;
    service.kill_9();
    let _ = waiting.await;
    service.restart().await;
    service.wait_for_state(&key, "completed").await;
    let booked = service.settle(&key, &request("hanako")).await.expect_reserved();
    assert_eq!(booked.json()["booking_id"], "2");
    let found = program("jobs").arguments(["keys", "lookup", &booked.id()]).run().await;
    assert!(found.expect_success().stdout.contains('2'), "{found:?}");
    service.delete(&booked.id()).until_final().await.expect_no_content();
    assert_eq!(server.rows().await.len(), 1);
}

async fn a_cancellation_never_hits_the_next_owner_of_an_id(case: &Case) {
    let server = JsonServer::start(case).await;
    let service = server.program(case, "api", &[]).start().await;
    let first = service.settle(&case.key(), &request("taro")).await;
    server.call("DELETE", "/bookings/1", &Value::Null).await;
    assert_eq!(server.call("POST", "/bookings", &json!({"guest": "walk-in"})).await["id"], 1);
    service.delete(&first.id()).until_final().await.expect_no_content();
    assert_eq!(server.rows().await, [json!({"id": 1, "guest": "walk-in"})]);
}

async fn two_bookings_under_one_reference_wait_for_a_person(case: &Case) {
    let server = JsonServer::start(case).await;
    // The response tells nothing, so a lookup has to.
    let service = server
        .program(case, "api", &[("is = \"booked\"", "is = \"undecided\"")])
        .set("ANSWER_WITHIN", "2s")
        .start()
        .await;
    server.gateway.on("taro", Call::Create, Fault::Duplicated);
    let key = case.key();
    assert_eq!(service.post(&key, &request("taro")).await.status, 503);
    service.wait_for_state(&key, "outcome_unknown").await;
    assert_eq!(server.rows().await.len(), 2);
    server.call("DELETE", "/bookings/1", &Value::Null).await;
    assert_eq!(
        service.settle(&key, &request("taro")).await.expect_reserved().json()["booking_id"],
        "2"
    );
}

async fn no_operator_cancels_here_only_what_may_be_active(case: &Case) {
    let server = JsonServer::start(case).await;
    let program = |name| server.program(case, name, &[STATES]).set("BOOKING_TIMEOUT", "10s");
    let service = program("api").start().await;
    let id = service.settle(&case.key(), &request("taro")).await.expect_reserved().id();
    let command = ["reservations", "cancel", &id, "--here-only", "--reason", "gone"];
    let cancel = async || program("jobs").arguments(command).run().await;
    let is_refused = |exit: Exit| exit.stderr.contains("still has this booking");
    let copy = changed(&server.rows().await[0], json!({"id": 2}));
    server.call("POST", "/bookings", &copy).await;
    assert!(is_refused(cancel().await), "two bookings stand");
    server.call("DELETE", "/bookings/2", &Value::Null).await;
    server.call("PATCH", "/bookings/1", &json!({"state": "pending"})).await;
    assert!(is_refused(cancel().await), "one waits for approval");
    server.call("PATCH", "/bookings/1", &json!({"state": "refused"})).await;
    cancel().await.expect_success();
}

async fn a_cancelled_order_is_withdrawn_before_its_host_decides(case: &Case) {
    let server = JsonServer::start(case).await;
    let edits = [STATES, ("json.room =", "json.state = \"pending\"\njson.room =")];
    let service = server.program(case, "api", &edits).start().await;
    let number = json!({"client_reference": "order-17"});
    let order = changed(&request("taro"), number.clone());
    let ensure = service.request("POST", "/reservations/ensure").json(&order);
    let id = ensure.prefer("respond-async").await.id();
    eventually("the host is asked", async || server.rows().await.pop()).await;
    let cancel = service.request("POST", "/reservations/cancel").json(&number);
    cancel.until_final().await.expect_no_content();
    assert!(server.rows().await.is_empty());
    assert_eq!(service.reservation(&id).await.json()["status"], "rejected");
}

async fn a_misspelt_filter_or_field_books_once(case: &Case) {
    let server = JsonServer::start(case).await;
    server
        .call("POST", "/bookings", &json!({"guest": "somebody else", "reference": "theirs"}))
        .await;
    let service =
        server.program(case, "api", &[("query.reference", "query.refrence")]).start().await;
    server.gateway.on("taro", Call::Create, Fault::LostRequest);
    server.gateway.on("taro", Call::Create, Fault::LostResponse);
    assert_eq!(
        service.settle(&case.key(), &request("taro")).await.expect_reserved().json()["booking_id"],
        "2"
    );
    service.kill_9();

    for (guest, misspelt, cause) in [
        ("hanako", "row.refrence", "failed: undefined value"),
        ("jiro", "row.refrence | default(none)", "does not give our reference"),
    ] {
        let edits = [
            ("row.reference | default(none)", misspelt),
            ("absent_after = \"5s\"", "absent_after = \"0s\""),
        ];
        let service = server.program(case, "api", &edits).set("ANSWER_WITHIN", "2s").start().await;
        let key = case.key();
        assert_eq!(service.post(&key, &request(guest)).await.status, 503);
        service.wait_for_state(&key, "outcome_unknown").await;
        // The first request can no longer arrive, so "absent" would book again.
        assert_ne!(service.post(&key, &request(guest)).await.status, 201);
        assert_eq!(server.rows().await.iter().filter(|row| row["guest"] == guest).count(), 1);
        assert!(
            service.log().contains(&format!("`booking.reference` {cause}"))
                && !service.log().contains(guest)
        );
        service.kill_9();
    }
}

async fn operators_compare_adopt_and_settle_by_the_form_of_a_reference(case: &Case) {
    const FORM: (&str, &str) = (
        "[create]",
        "[reference]\nalphabet = \"abcdefghijklmnopqrstuvwxyz\"\nlength = 14\n[create]",
    );
    let server = JsonServer::start(case).await;
    // Neither its bookings nor its lookups tell this process anything.
    let blind = [
        FORM,
        ("is = \"booked\"", "is = \"unknown\""),
        ("status = 200, is = \"list\"", "status = 204, is = \"list\""),
    ];
    let blind = server.program(case, "api", &blind).set("ANSWER_WITHIN", "2s").start().await;
    let key = case.key();
    assert_eq!(blind.post(&key, &request("taro")).await.status, 503);
    blind.wait_for_state(&key, "outcome_unknown").await;
    blind.kill_9();
    server.call(
        "POST",
        "/bookings",
        &json!({
            "reference": "forgottenguest", "people": 2, "from": null, "until": null, "note": null
        })
    ).await;

    let list = case.folder().join("list.csv").display().to_string();
    let rows = server.rows().await;
    let form = rows[0]["reference"].as_str().unwrap();
    std::fs::write(
        &list,
        format!("reference,id\n{},1\nforgottenguest,2\nwalk-in,3\n", form.to_uppercase()),
    )
    .unwrap();
    let command = async |line: &str| {
        let arguments = line.split(' ').map(|word| if word == "LIST" { &list } else { word });
        server
            .program(case, "jobs", &[FORM])
            .set("BOOKING_TIMEOUT", "10s")
            .arguments(arguments)
            .run()
            .await
    };
    let says = async |line: &str, expected: &str| {
        let exit = command(line).await;
        assert!(exit.expect_success().stdout.contains(expected), "{line}: {exit:?}");
    };
    says("keys settle --bookings LIST --apply --reason test", "1 settled, 0 left").await;
    says(
        "bookings compare LIST",
        "missing  forgottenguest  2\n2 compared, 1 need attention, 1 of other",
    )
    .await;
    // Only its status tells an operator that such a booking needs no adoption.
    let whole_list = std::fs::read(&list).unwrap();
    std::fs::write(&list, "reference,id,status\nforgottenguest,2,c\n").unwrap();
    says("bookings compare LIST", "missing  forgottenguest  2  status c\n").await;
    std::fs::write(&list, whole_list).unwrap();
    let adopt =
        "--account local --item-code ROOM-101 --quantity 2 --reserved-by jiro --reason test";
    command(&format!("keys adopt {form} --booking-id 1 {adopt}")).await.expect_refusal();
    command(&format!(
        "keys adopt forgottenguest --booking-id 2 {}",
        adopt.replace("--quantity 2", "--quantity 3")
    ))
    .await
    .expect_refusal();
    says(&format!("keys show {key}"), &format!("known there as    {form}")).await;
    let adopted = command(&format!("keys adopt forgottenguest --booking-id 2 {adopt}")).await;
    let id = adopted.expect_success().stdout.split(' ').next().unwrap();
    says("bookings compare LIST --complete", "2 compared, 0 need attention").await;

    let service = server.program(case, "api", &[FORM]).set("BOOKING_TIMEOUT", "10s").start().await;
    assert_eq!(service.post(&key, &request("taro")).unchecked().await.json()["booking_id"], "1");
    service.delete(id).unchecked().await.expect_no_content();
    assert_eq!(server.rows().await, rows[..1]);
}

async fn an_error_in_the_settings_stops_the_start(case: &Case) {
    let server = JsonServer::start(case).await;
    let api = |edits: Edits<'_>| server.program(case, "api", edits).set("BOOKING_TIMEOUT", "10s");
    for (setup, expected) in [
        (
            api(&[("= reserved_by", "= reservedby")]),
            "line 17: `create.json.guest` uses `reservedby`",
        ),
        (
            api(&[("404, is = \"misconfigured\"", "409, is = \"refused\"")]),
            "line 22: `create.rules` says that 409 is `refused`",
        ),
        (
            api(&[("deduplicates = false", "deduplicates = \"10s\"")]),
            "must be more than BOOKING_TIMEOUT + `absent_after`",
        ),
        (api(&[("= item.room", "= item.room ~ secret.ROOM_KEY")]), "ROOM_KEY is not set; line 16"),
        (
            api(&[]).set("BOOKING_URL", format!("http://127.0.0.1:{}/v1", server.gateway.port)),
            "answers 404",
        ),
        (
            api(&[("= item.room", "= item.room ~ secret.ROOM_KEY")]).set("ROOM_KEY", "k\r"),
            "ROOM_KEY contains a line end",
        ),
        (api(&[]).unset("BOOKING_URL"), "BOOKING_URL is not set"),
        (api(&[]).unset("BOOKING_MAPPING"), "BOOKING_MAPPING is not set"),
        (api(&[]).set("BOOKING_MAPPING", "none.toml"), "BOOKING_MAPPING (none.toml): No such file"),
        (api(&[]).unset("BOOKING_PROTOCOL"), "set BOOKING_PROTOCOL=rest"),
        (api(&[]).set("BOOKING_PROTOCOL", "http"), "set BOOKING_PROTOCOL=rest"),
        (api(&[]).set("ABSENT_AFTER", "10m"), "ABSENT_AFTER has no effect"),
    ] {
        let exit = setup.run().await;
        assert!(exit.expect_refusal().stderr.contains(expected), "{expected}: {exit:?}");
    }
}

/// Returns the arguments of the command that a refusal advises.
fn advised_command(refusal: &str) -> impl Iterator<Item = &str> {
    let rest = refusal.split_once("`reservation-ctl ").unwrap().1;
    rest.split_once('`').unwrap().0.split(' ')
}

async fn no_process_speaks_another_language_than_its_database(case: &Case) {
    const FORM: (&str, &str) = (
        "[create]",
        "[reference]\nalphabet = \"abcdefghijklmnopqrstuvwxyz\"\nlength = 14\n[create]",
    );
    let server = JsonServer::start(case).await;
    let service = server.program(case, "api", &[]).start().await;
    service.settle(&case.key(), &request("taro")).await.expect_reserved();
    service.kill_9();
    let without =
        |name| server.program(case, name, &[]).unset("BOOKING_PROTOCOL").unset("BOOKING_MAPPING");
    for (setup, expected) in [
        (without("api"), "used with BOOKING_PROTOCOL=rest"),
        (without("jobs").arguments(["--once"]), "used with BOOKING_PROTOCOL=rest"),
        (without("jobs").arguments(["bookings", "refresh"]), "used with BOOKING_PROTOCOL=rest"),
    ] {
        let exit = setup.run().await;
        assert!(exit.expect_refusal().stderr.contains(expected), "{exit:?}");
    }
    let hashed = async || server.program(case, "jobs", &[FORM]).arguments(["--once"]).run().await;
    assert!(hashed().await.expect_refusal().stderr.contains("another [reference]"));

    // As if a proxy had made the booking. Only a mapping that finds it may take its place.
    case.database.execute("UPDATE booking_system SET mapping = NULL").await;
    server.program(case, "jobs", &[]).arguments(["--once"]).run().await.expect_success();
    let refused = hashed().await;
    server
        .program(case, "jobs", &[FORM])
        .arguments(advised_command(&refused.expect_refusal().stderr))
        .run()
        .await
        .expect_success();
    hashed().await.expect_success();

    case.database.execute("UPDATE booking_system SET mapping = NULL").await;
    let unsettle = "UPDATE idempotency_key SET state = 'outcome_unknown', completed_at_ms = NULL, \
         expires_at_ms = NULL, answer_status = NULL, answer_content_type = NULL, \
         answer_location = NULL, answer_etag = NULL, answer_body = NULL";
    case.database.execute(unsettle).await;
    assert!(
        server
            .program(case, "api", &[])
            .run()
            .await
            .expect_refusal()
            .stderr
            .contains("has unsettled keys")
    );
}

async fn the_bookings_of_the_sandbox_do_not_pass_as_those_of_a_mapping(case: &Case) {
    let sandboxed = case
        .program("api")
        .set("SANDBOX_LISTEN", format!("127.0.0.1:{}", free_port()))
        .start()
        .await;
    sandboxed.post(&case.key(), &case.body()).await.expect_created();
    sandboxed.kill_9();
    let server = JsonServer::start(case).await;
    assert!(
        server
            .program(case, "api", &[])
            .run()
            .await
            .expect_refusal()
            .stderr
            .contains("are trials, use a new database")
    );
}

async fn a_moved_booking_that_no_search_shows_yet_is_not_cancelled(case: &Case) {
    let server = JsonServer::start(case).await;
    let edits = [("absent_after = \"5s\"", "absent_after = \"1h\""), STATES];
    // A change that timed out would hold the refresh back too.
    let service = server.program(case, "api", &edits).set("BOOKING_TIMEOUT", "10s").start().await;
    let id = service.settle(&case.key(), &request("taro")).await.expect_reserved().id();
    case.age_reservations().await;
    assert_eq!(
        service.patch(&id, &case.key(), "*", &json!({"quantity": 2})).until_final().await.status,
        200
    );
    server.call("PATCH", "/bookings/1", &json!({"people": 1})).await;
    let follow = service.request("POST", &format!("/reservations/{id}/refresh?follow=changes"));
    follow.await.expect_problem(409, "reservation-busy");
    server.call("PATCH", "/bookings/1", &json!({"state": "cancelled"})).await;
    let refresh = service.request("POST", &format!("/reservations/{id}/refresh"));
    refresh.await.expect_problem(409, "reservation-busy");
    let here_only = ["reservations", "cancel", &id, "--here-only", "--reason", "gone"];
    let exit = server.program(case, "jobs", &edits).arguments(here_only).run().await;
    assert!(exit.stderr.contains("not settled"), "{exit:?}");
    server.call("PATCH", "/bookings/1", &json!({"reference": "not indexed yet"})).await;
    assert_matches!(service.delete(&id).await.status, 409 | 503);
}

async fn a_search_that_outlasts_the_lag_is_not_believed(case: &Case) {
    let server = JsonServer::start(case).await;
    let edits = [("absent_after = \"5s\"", "absent_after = \"1h\""), STATES];
    let service = server.program(case, "api", &edits).set("BOOKING_TIMEOUT", "10s").start().await;
    let id = service.settle(&case.key(), &request("taro")).await.expect_reserved().id();
    assert_eq!(service.patch(&id, &case.key(), "*", &json!({"quantity": 2})).await.status, 200);
    server.call("PATCH", "/bookings/1", &json!({"state": "cancelled"})).await;
    let lag_ends = async {
        case.age_reservations().await;
        case.database.execute("UPDATE reservation SET changed_at_ms = 1").await;
    };
    let refresh = async || service.request("POST", &format!("/reservations/{id}/refresh")).await;
    let ((), during) = tokio::join!(server.gateway.hold_next(lag_ends), refresh());
    during.expect_problem(409, "reservation-busy");
    assert_eq!(refresh().await.json()["result"], "cancelled");
}

async fn what_only_staff_have_changed_delays_no_cancellation(case: &Case) {
    let server = JsonServer::start(case).await;
    let edits = [("absent_after = \"5s\"", "absent_after = \"1h\"")];
    let service = server.program(case, "api", &edits).set("BOOKING_TIMEOUT", "10s").start().await;
    let id = service.settle(&case.key(), &request("taro")).await.expect_reserved().id();
    for change in [json!({"note": null}), json!({"quantity": 2})] {
        assert_eq!(service.patch(&id, &case.key(), "*", &change).until_final().await.status, 200);
    }
    server.call("PATCH", "/bookings/1", &json!({"note": "comes late"})).await;
    service.delete(&id).await.expect_no_content();
}

async fn a_search_that_still_shows_what_a_change_has_undone_is_not_believed(case: &Case) {
    let server = JsonServer::start(case).await;
    let edits = [("absent_after = \"5s\"", "absent_after = \"1h\"")];
    let service = server.program(case, "api", &edits).set("BOOKING_TIMEOUT", "10s").start().await;
    let mut body = request("taro");
    body["quantity"] = json!(1);
    let id = service.settle(&case.key(), &body).await.expect_reserved().id();
    server.call("PATCH", "/bookings/1", &json!({"people": 3})).await;
    assert_eq!(service.patch(&id, &case.key(), "*", &json!({"quantity": 1})).await.status, 200);
    // This is what a search that lags shows.
    server.call("PATCH", "/bookings/1", &json!({"people": 3})).await;
    assert_eq!(service.patch(&id, &case.key(), "*", &json!({"note": "hi"})).await.status, 503);
}

async fn check(case: &Case, server: &JsonServer, edits: Edits<'_>) -> Exit {
    let setup = server
        .program(case, "jobs", edits)
        .set("BOOKING_TIMEOUT", "3s")
        .set("BOOKING_TOKEN", "se/cr+et");
    setup.arguments(["booking", "check", "--book", "ROOM-101", "--with", PERIOD]).run().await
}

async fn the_check_passes_and_leaves_nothing(case: &Case) {
    let server = JsonServer::start(case).await;
    let read = server
        .program(case, "jobs", &[])
        .set("BOOKING_TIMEOUT", "10s")
        .arguments(["booking", "check"])
        .run()
        .await;
    assert!(
        read.expect_success().stdout.contains("> GET ") && !read.stdout.contains("> POST"),
        "{read:?}"
    );

    let secret = "json.key = \"= secret.BOOKING_TOKEN | base64\"\nquery.key = \"= \
         secret.BOOKING_TOKEN\"\njson.room =";
    let booked = check(case, &server, &[("json.room =", secret)]).await;
    for expected in [
        "REAL bookings",
        "> POST ",
        "key=***",
        "\"key\": \"***\"",
        "rule in line 24: booked",
        "> PATCH",
        "> DELETE",
        "second page",
    ] {
        assert!(booked.expect_success().stdout.contains(expected), "{expected}: {}", booked.stdout);
    }
    assert!(
        ["se/cr+et", "se%2Fcr", "c2UvY3IrZXQ"].iter().all(|secret| !booked.stdout.contains(secret)),
        "{}",
        booked.stdout
    );
    assert!(server.rows().await.is_empty());
}

async fn the_check_fails_if_the_file_claims_too_much(case: &Case) {
    let quick = ("absent_after = \"5s\"", "absent_after = \"1s\"");
    // The mistake, what the check says, and whether it can cancel its bookings.
    let wrong_files = [
        (
            ("deduplicates = false", "deduplicates = \"24h\""),
            "the system does not deduplicate",
            true,
        ),
        (("query.reference", "query.refrence"), "the system ignores the filter", true),
        (KEEPS, "write `keeps_cancelled = false`", true),
        (
            ("row.reference | default(none)", "row.refrence | default(none)"),
            "does not give our reference",
            false,
        ),
        (("= row.people", "= row.peple"), "`booking.quantity` failed: undefined value", true),
        (
            ("\"GET\"\npath = \"/bookings\"", "\"GET\"\npath = \"/archive\""),
            "does not find the booking",
            false,
        ),
        (
            (
                "json.from = \"= starts_at\"",
                "json.from = \"= starts_at | time('%FT%TZ', 'Asia/Tokyo')\"",
            ),
            "were sent: starts_at",
            true,
        ),
        (
            ("{booking_id}\"\njson.people", "{booking_id}\"\njson.persons"),
            "a change that the booking does not show",
            true,
        ),
        (
            ("json.people = \"= quantity\"", "json.poeple = \"= quantity\"\njson.people = 1"),
            "were sent: quantity",
            true,
        ),
        (
            ("\"PATCH\"\npath = \"/bookings/", "\"PATCH\"\npath = \"/bokings/"),
            "refused every change",
            true,
        ),
        (("\"PATCH\"", "\"PUT\""), "does not find the booking", false),
        (("\"DELETE\"", "\"GET\""), "does not show that the booking is cancelled", false),
    ];
    for (edit, expected, cleans_up) in wrong_files {
        let server = JsonServer::start(case).await;
        let exit = check(case, &server, &[quick, edit]).await;
        assert!(exit.status == Some(1) && exit.stderr.contains(expected), "{edit:?}: {exit:?}");
        assert_eq!(
            (server.rows().await.is_empty(), exit.stderr.contains("may be left")),
            (cleans_up, !cleans_up),
            "{edit:?}: {exit:?}"
        );
    }
}

async fn the_check_cancels_its_booking_after_a_signal(case: &Case) {
    let server = JsonServer::start(case).await;
    // The system seems to be at work on the change, which it has ignored.
    let edits = [
        ("\"5s\"", "\"1h\""),
        ("{booking_id}\"\njson.people", "{booking_id}\"\njson.persons"),
        ("\"done\"", "\"undecided\""),
    ];
    let check = server
        .program(case, "jobs", &edits)
        .set("BOOKING_TIMEOUT", "10s")
        .arguments(["booking", "check", "--book", "ROOM-101"])
        .spawn();
    eventually("the check waits", async || {
        check.output().contains("Ctrl-C gives up").then_some(())
    })
    .await;
    assert_eq!(server.rows().await.len(), 1);
    check.terminate();
    assert_eq!(check.wait_for_exit().await, Some(1));
    assert!(
        server.rows().await.is_empty() && !check.log().contains("may be left"),
        "{}",
        check.log()
    );
}

async fn the_check_works_for_every_protocol(case: &Case) {
    let arguments = ["booking", "check", "--book", "ROOM-101"];
    for system in SYSTEMS {
        let supplier = Supplier::start(case, system).await;
        let exit = supplier
            .program(case, "jobs")
            .set("BOOKING_IDEMPOTENT", true)
            .set("BOOKING_TIMEOUT", "10s")
            .arguments(arguments)
            .run()
            .await;
        assert!(exit.expect_success().stdout.contains("Sending two copies at once"), "{exit:?}");
        let service = supplier.api(case).start().await;
        assert_eq!(
            supplier.guests(&service).await.into_values().collect::<Vec<_>>(),
            [(0, 0)],
            "{system:?}"
        );
    }
    // A booking system of its own test, because the ledger allows no second booking.
    let upstream = Upstream::start(false, true).await;
    let exit = case
        .jobs(&upstream)
        .set("BOOKING_IDEMPOTENT", true)
        .set("BOOKING_TIMEOUT", "10s")
        .arguments(arguments)
        .run()
        .await;
    assert!(exit.status == Some(1) && exit.stderr.contains("does not deduplicate"), "{exit:?}");
}

async fn the_bookings_of_the_sandbox_do_not_pass_as_those_of_another_system(case: &Case) {
    let listen = format!("127.0.0.1:{}", free_port());
    let sandboxed = case.program("api").set("SANDBOX_LISTEN", listen).start().await;
    sandboxed.post(&case.key(), &case.body()).await.expect_created();
    sandboxed.kill_9();
    let upstream = case.upstream().await;
    let refused = case.api(&upstream).run().await;
    let stderr = &refused.expect_refusal().stderr;
    assert!(stderr.contains("reservations of the sandbox"), "{stderr}");
    case.jobs(&upstream).arguments(advised_command(stderr)).run().await.expect_success();
    case.api(&upstream).start().await;
}

async fn an_absent_booking_is_cancelled_with_a_note_unless_the_system_keeps_them(case: &Case) {
    let server = JsonServer::start(case).await;
    let keeping = server.program(case, "api", &[KEEPS]).start().await;
    let id = keeping.settle(&case.key(), &request("taro")).await.expect_reserved().id();
    keeping.kill_9();
    case.age_reservations().await;
    server.call("PATCH", "/bookings/1", &json!({"reference": "edited by the guest"})).await;
    keeping.restart().await;
    keeping.delete(&id).await.expect_problem(502, "booking-system-misconfigured");
    assert_eq!(keeping.get(&format!("/reservations/{id}")).await.json()["status"], "confirmed");
    keeping.kill_9();

    let service = server.program(case, "api", &[]).start().await;
    service.delete(&id).await.expect_no_content();
    let audit = format!("SELECT said AS name FROM operator_action WHERE reference = '{id}'");
    assert_eq!(case.database.texts(&audit).await, ["booking not found"]);
    assert!(service.log().contains("whose booking was not found"));
}

async fn a_cancellation_names_the_list_that_has_more_pages(case: &Case) {
    let server = JsonServer::start(case).await;
    let edits = [("complete = true", "complete = false")];
    let service = server.program(case, "api", &edits).start().await;
    let id = service.settle(&case.key(), &request("taro")).await.expect_reserved().id();
    server.call("PATCH", "/bookings/1", &json!({"reference": "as on a second page"})).await;
    let reply = service.delete(&id).await;
    let problem = reply.expect_problem(503, "booking-system-unavailable").json();
    assert!(problem["detail"].as_str().unwrap().contains("the list has more pages"), "{problem}");
}

async fn a_change_stores_the_new_id_of_its_booking(case: &Case) {
    let server = JsonServer::start(case).await;
    // The id changes with the quantity.
    let edits = [
        ("= row.id", "= row.id ~ '-' ~ row.people"),
        ("{booking_id}", "{row.id}"),
        ("{booking_id}", "{row.id}"),
    ];
    let claims = [&edits[..], &[("format = 1", "format = 1\nstable_ids = true")]].concat();
    let failed = check(case, &server, &claims).await;
    assert!(failed.stderr.contains("remove `stable_ids`"), "{failed:?}");
    check(case, &server, &edits).await.expect_success();
    let service = server.program(case, "api", &edits).start().await;
    let id = service.settle(&case.key(), &request("taro")).await.expect_reserved().id();
    let changed = service.patch(&id, &case.key(), "*", &json!({"quantity": 3})).until_final().await;
    let read = service.get(&format!("/reservations/{id}")).await;
    assert_eq!([&changed.json()["booking_id"], &read.json()["booking_id"]], ["1-3"; 2]);
}

async fn a_booking_with_fewer_places_is_logged(case: &Case) {
    let server = JsonServer::start(case).await;
    let edits = [("json.people = \"= quantity\"", "json.people = \"= quantity - 2\"")];
    let service = server.program(case, "api", &edits).start().await;
    let body = changed(&request("taro"), json!({"quantity": 4}));
    service.settle(&case.key(), &body).await.expect_reserved();
    eventually("the warning is logged", async || {
        service.log().contains("other values than were asked for").then_some(())
    })
    .await;
}

async fn callers_get_the_details_of_a_mapping(case: &Case) {
    let server = JsonServer::start(case).await;
    let details =
        "[details]\nroom = \"= item.room\"\ncodes = \"= row.tickets | pluck('code')\"\n[change]";
    let service = server.program(case, "api", &[("[change]", details)]).start().await;
    let id = service.settle(&case.key(), &request("taro")).await.expect_reserved().id();
    let booking = async || service.get(&format!("/reservations/{id}/booking")).await;
    booking().await.expect_problem(503, "booking-system-unavailable");
    server.call("PATCH", "/bookings/1", &json!({"tickets": [{"code": "T1"}]})).await;
    let shown = json!({"booking_id": "1", "status": "confirmed", "quantity": 1});
    let shown = changed(&shown, json!({"details": {"room": 101, "codes": ["T1"]}}));
    assert_eq!(booking().await.json(), changed(&shown, serde_json::from_str(PERIOD).unwrap()));
}

async fn the_check_takes_no_other_refusal_for_deduplication(case: &Case) {
    for (meaning, status) in [("refused", 1), ("exists", 0)] {
        let server = JsonServer::start(case).await;
        // json-server answers a second row with the same id with 500.
        let rule = format!(
            "{{ status = 500, when = \"= 'duplicate' in text\", is = \"{meaning}\" }}, \
             {{ status = 201"
        );
        let edits = [
            ("deduplicates = false", "deduplicates = \"forever\""),
            ("json.room =", "json.id = \"= reference\"\njson.room ="),
            ("{ status = 201", &*rule),
        ];
        let exit = check(case, &server, &edits).await;
        assert_eq!(exit.status, Some(status), "{exit:?}");
        assert_eq!(exit.stderr.contains("does not prove"), status == 1, "{exit:?}");
        assert!(exit.stdout.contains("Jörg"), "{exit:?}");
    }
}

async fn the_check_names_a_wrong_url(case: &Case) {
    let server = JsonServer::start(case).await;
    let check = async |url: &str| {
        let setup = case.program("jobs").set("BOOKING_URL", url).set("BOOKING_TIMEOUT", "10s");
        setup.arguments(["booking", "check"]).run().await
    };
    // json-server answers every path with a bare 404.
    let wrong_path = format!("http://127.0.0.1:{}/wrong", server.gateway.port);
    let exit = check(&wrong_path).await;
    assert!(
        exit.status == Some(1) && exit.stderr.contains("that BOOKING_URL is right"),
        "{exit:?}"
    );
    let closed = format!("http://127.0.0.1:{}", free_port());
    let exit = check(&closed).await;
    assert!(exit.stderr.contains(&format!("{closed}: Connection refused")), "{exit:?}");
}

async fn a_request_that_waited_long_leaves_the_search_its_time(case: &Case) {
    let server = JsonServer::start(case).await;
    let lags = [("absent_after = \"5s\"", "absent_after = \"1h\"")];
    let service = server.program(case, "api", &lags).start().await;
    for (row, is_changed) in [("/bookings/1", false), ("/bookings/2", true)] {
        let id = service.settle(&case.key(), &request("taro")).await.expect_reserved().id();
        if is_changed {
            case.age_reservations().await;
            let change = service.patch(&id, &case.key(), "*", &json!({"quantity": 2}));
            assert_eq!(change.until_final().await.status, 200);
        }
        // These are the times of the claims.
        case.database.execute("UPDATE reservation SET created_at_ms = 1, updated_at_ms = 1").await;
        server.call("PATCH", row, &json!({"reference": "not indexed yet"})).await;
        assert!(matches!(service.delete(&id).await.status, 409 | 503), "{row}");
    }
}

async fn the_check_tries_a_name_in_ascii_after_a_refusal(case: &Case) {
    let server = JsonServer::start(case).await;
    let edits = [
        ("\"/bookings\"", "\"/{'nowhere' if 'ö' in reserved_by else 'bookings'}\""),
        ("404, is = \"misconfigured\"", "404, is = \"refused\""),
    ];
    let exit = check(case, &server, &edits).await;
    assert!(exit.expect_success().stdout.contains("booked only a name in ASCII"), "{exit:?}");
    // This rule calls a booking a refusal.
    let rule = r#"{ status = 201, when = "= 'ö' in text", is = "refused" }, { status = 201,"#;
    let exit = check(case, &server, &[("{ status = 201,", rule)]).await;
    let says = ["the booking gave a refusal", "but the lookup does not confirm that"];
    assert!(says.iter().all(|words| exit.stderr.contains(words)), "{exit:?}");
    assert!(server.rows().await.is_empty());
}
