//! With our own protocol, a change alters only the fields that its caller has set.

use crate::booking_systems::adapters::{SYSTEMS, Supplier};
use crate::support::appointment::{Appointment, at};
use crate::support::prelude::*;
use crate::support::rooms::{Rooms, ScriptedAction};

tests!(both [
    the_values_before_the_first_call_outlast_a_crash,
    an_erased_reservation_can_be_changed,
    a_key_of_the_last_release_ends_without_erasing,
    the_old_values_are_read_anew_while_no_call_is_in_doubt,
] sqlite [
    a_partial_patch_has_only_the_set_fields,
    a_partial_patch_does_not_guess_the_other_end,
    the_nulls_of_an_sdk_set_nothing,
    a_move_onto_our_old_value_is_made,
    a_change_that_is_made_in_part_is_not_refused,
    values_that_the_booking_had_before_end_no_call_in_flight,
    a_lookup_that_may_lag_gives_no_old_values,
    a_rewritten_note_does_not_hold_up_the_next_one,
    a_key_of_the_last_release_reports_a_note_that_it_has_not_erased,
    a_refusal_holds_although_staff_edit_meanwhile,
    the_sandbox_gets_partial_patches,
    a_lookup_tells_what_a_204_has_booked,
    a_lookup_that_lags_or_fails_leaves_the_204_alone,
    a_lookup_that_cannot_show_the_change_gives_no_differences,
    a_note_that_differs_in_each_lookup_holds_up_no_change,
]);

fn extras() -> Value {
    json!({"contact": {"email": "h@example.com", "phone": "03 1111"}, "metadata": {"seat": "7"}})
}

/// A value of staff in each field that a change of the quantity does not set.
fn edits() -> Value {
    json!({
        "starts_at": at("08:00"), "ends_at": at("10:00"), "note": "must not eat nuts",
        "item_code": "ROOM-2", "reserved_by": "Hanako Yamada",
        "contact": {"email": "h@example.com", "phone": "03 2222"}, "metadata": {"seat": "8"},
    })
}

fn expect_refusal(reply: &Reply, words: &[&str]) {
    reply.expect_problem(422, "booking-rejected");
    assert!(words.iter().all(|word| reply.text().contains(word)), "{}", reply.text());
}

/// Kills the server during a `PATCH` that gets this script. Later ones get the usual response.
pub(super) async fn crash_during(
    case: &Case,
    booked: &Appointment<'_>,
    change: &Value,
    script: Vec<Step>,
) -> String {
    let key = case.key();
    booked.upstream.on_change([script, vec![Answer]]);
    let _lost = booked.service.patch(&booked.id, &key, "*", change).send().await.unwrap();
    eventually("the PATCH arrives", async || (booked.calls()[1] == 1).then_some(())).await;
    booked.service.kill_9();
    case.expire_leases().await;
    key
}

async fn a_partial_patch_has_only_the_set_fields(case: &Case) {
    let booked = Appointment::book_with(case, extras(), Answer).await;
    booked.staff_set(edits());
    let differences = json!({"starts_at": at("08:00"), "ends_at": at("10:00"), "note": true});
    assert_eq!(booked.change(json!({"quantity": 2})).await["differences"], differences);
    booked.change(json!({"quantity": 2, "note": null})).await;
    assert_eq!(
        booked.sent_changes(),
        [json!({"quantity": 2}), json!({"quantity": 2, "note": null})]
    );
    assert_eq!(booked.upstream.requests("PATCH")[0].body["reference"], booked.id);
}

async fn a_partial_patch_does_not_guess_the_other_end(case: &Case) {
    let booked = Appointment::book_with(case, json!({}), Answer).await;
    booked.staff_set(json!({"starts_at": at("14:00"), "ends_at": at("14:15")}));
    expect_refusal(&booked.patch(json!({"ends_at": at("09:30")})).await, &["`starts_at`"]);
    booked.change(json!({"starts_at": at("09:00"), "ends_at": at("09:30")})).await;

    // Without a period of ours, the system judges the new time.
    let booked = Appointment::book_with(case, json!({"ends_at": null}), Answer).await;
    booked.staff_set(json!({"ends_at": at("10:00")}));
    booked.change(json!({"starts_at": at("08:00")})).await;
    assert_eq!(booked.booked(&["ends_at"]), json!([at("10:00")]));
}

async fn the_nulls_of_an_sdk_set_nothing(case: &Case) {
    let nulls = json!({"starts_at": null, "ends_at": null, "note": null});
    let with = |field: &str, value: Value| {
        let mut body = nulls.clone();
        body[field] = value;
        body
    };
    let booked = Appointment::book_with(case, nulls.clone(), Answer).await;
    booked.staff_set(edits());
    booked.change(nulls.clone()).await;
    assert_eq!(booked.calls(), [0, 0, 0]);
    booked.change(with("quantity", json!(2))).await;
    booked.change(with("clear", json!(["note"]))).await;
    assert_eq!(booked.sent_changes(), [json!({"quantity": 2}), json!({"note": null})]);
}

async fn an_erased_reservation_can_be_changed(case: &Case) {
    let booked = Appointment::book(case).await;
    let erase = ["person", "erase", "--reservation", &booked.id, "--reason", "asked"];
    case.program("jobs").arguments(erase).run().await.expect_success();
    assert_eq!(booked.change(json!({"quantity": 2})).await.get("differences"), None);
    assert_eq!(booked.sent_changes(), [json!({"quantity": 2})]);
}

/// The system adds 15 minutes to every end.
async fn a_move_onto_our_old_value_is_made(case: &Case) {
    let end = |time| json!({"ends_at": at(time)});
    for (requested, result) in [("10:15", "10:30"), ("09:45", "10:00")] {
        let booked = Appointment::book_with(case, end("10:00"), Showing(end("10:15"))).await;
        booked.staff_set(end("10:15"));
        booked.upstream.on_change([booked.showing(end(result))]);
        assert_eq!(booked.change(end(requested)).await["differences"], end(result));
    }
}

/// Staff have set 10:15. Our lost call makes that 10:00, which is also the reservation's old end.
async fn the_values_before_the_first_call_outlast_a_crash(case: &Case) {
    let end = |time| json!({"ends_at": at(time)});
    let booked = Appointment::book_with(case, end("10:00"), Answer).await;
    booked.staff_set(end("10:15"));
    let key = crash_during(case, &booked, &end("09:45"), vec![Silence]).await;
    booked.staff_set(end("10:00"));
    booked.upstream.on_change([booked.showing(end("10:00"))]);
    booked.service.restart().await;
    booked.settle_after_the_window().await;
    let done = booked.service.patch(&booked.id, &key, "*", &end("09:45")).await;
    assert_eq!(done.json()["differences"], end("10:00"), "{done:?}");

    let erase = ["person", "erase", "--reservation", &booked.id, "--reason", "asked"];
    case.program("jobs").arguments(erase).run().await.expect_success();
    assert_eq!(
        case.database.number("SELECT count(found_booking) AS n FROM idempotency_key").await,
        0
    );
}

async fn a_change_that_is_made_in_part_is_not_refused(case: &Case) {
    let booked = Appointment::book(case).await;
    booked.upstream.on_change([booked.showing(json!({"quantity": 1, "note": "aisle"}))]);
    let done = booked.change(json!({"quantity": 2, "note": "aisle"})).await;
    assert_eq!(done["differences"], json!({"quantity": 1}));
}

async fn a_refusal_holds_although_staff_edit_meanwhile(case: &Case) {
    let booked = Appointment::book(case).await;
    booked.upstream.on_change([vec![Status(409)]]);
    booked.upstream.on_lookup([vec![Answer], booked.showing(json!({"quantity": 3}))]);
    booked.patch(json!({"quantity": 2})).await.expect_problem(422, "booking-rejected");
}

/// The call may still arrive, and the system would then adjust the value.
async fn values_that_the_booking_had_before_end_no_call_in_flight(case: &Case) {
    let booked = Appointment::book(case).await;
    booked.staff_set(json!({"quantity": 2}));
    booked.upstream.on_change([vec![Status(500)], vec![Answer]]);
    booked.change(json!({"quantity": 2})).await;
    assert_eq!(booked.calls()[1], 2);
}

/// The lookup still shows the quantity that the second change asks for and the system would refuse.
async fn a_lookup_that_may_lag_gives_no_old_values(case: &Case) {
    let booked = Appointment::book(case).await;
    booked.change(json!({"quantity": 2})).await;
    booked.upstream.on_lookup([booked.showing(json!({"quantity": 1}))]);
    booked.upstream.on_change([vec![Status(409)]]);
    assert_eq!(booked.patch(json!({"quantity": 1})).await.status, 503);
    assert_eq!(booked.calls()[1], 1);
}

async fn a_rewritten_note_does_not_hold_up_the_next_one(case: &Case) {
    let booked = Appointment::book(case).await;
    let rewritten = json!({"note": "Web: aisle"});
    booked.upstream.on_change([booked.showing(rewritten.clone()), vec![Answer]]);
    assert_eq!(booked.change(json!({"note": "aisle"})).await["differences"], json!({"note": true}));
    booked.staff_set(rewritten);
    assert_eq!(booked.patch(json!({"note": "door"})).await.status, 200);
}

/// 0.18.0 stored no list of the cleared fields, so its key seems to set nothing.
async fn a_key_of_the_last_release_reports_a_note_that_it_has_not_erased(case: &Case) {
    let change = json!({"starts_at": null, "ends_at": null, "note": null, "clear": ["note"]});
    let nulls = json!({"starts_at": null, "ends_at": null, "note": null});
    let booked = Appointment::book_with(case, nulls, Answer).await;
    booked.staff_set(json!({"note": "must not eat nuts"}));
    let key = crash_during(case, &booked, &change, vec![Silence]).await;
    booked.staff_set(json!({"note": "must not eat nuts"}));
    let as_before = "UPDATE idempotency_key SET change_to = \
         CAST(json_remove(CAST(change_to AS TEXT), '$.clear') AS BLOB) WHERE change_to IS NOT NULL";
    case.database.execute(as_before).await;
    booked.service.restart().await;
    let done = booked.service.patch(&booked.id, &key, "*", &change).until_final().await;
    assert_eq!(done.json()["differences"], json!({"note": true}), "{done:?}");
    assert_eq!(booked.calls()[1], 1);
}

/// 0.18.0 stored no list of the cleared fields, and sent the note of staff back.
async fn a_key_of_the_last_release_ends_without_erasing(case: &Case) {
    let change = json!({"quantity": 2, "starts_at": null, "ends_at": null, "note": null, "clear": ["starts_at", "ends_at"]});
    let booked = Appointment::book_with(case, json!({"note": null}), Answer).await;
    booked.staff_set(json!({"note": "must not eat nuts"}));
    let key = crash_during(case, &booked, &change, vec![Silence]).await;
    let item = &booked.created.json()["item_code"];
    let values = format!(r#"'{{"item_code":{item},"quantity":2,"reserved_by":"hanako"}}'"#);
    let values = match case.engine {
        crate::support::Engine::Sqlite => format!("CAST({values} AS BLOB)"),
        crate::support::Engine::Postgres => values,
    };
    let as_before =
        format!("UPDATE idempotency_key SET change_to = {values} WHERE change_to IS NOT NULL");
    case.database.execute(&as_before).await;
    booked.service.restart().await;
    assert_eq!(
        booked.service.patch(&booked.id, &key, "*", &change).until_final().await.status,
        200
    );
    let fields = booked.booked(&["quantity", "starts_at", "ends_at", "note"]);
    assert_eq!(fields, json!([2, null, null, "must not eat nuts"]));
}

async fn the_sandbox_gets_partial_patches(case: &Case) {
    let separate = Supplier::start(case, SYSTEMS[0]).await;
    let url = format!("http://127.0.0.1:{}", separate.gateway.port);
    let of_compose = Case::new(case.engine).await;
    let compose =
        of_compose.program("api").set("BOOKING_URL", &url).set("BOOKING_SANDBOX_URL", &url);
    for setup in [case.program("api"), compose] {
        let service = setup.start().await;
        let body = changed(&case.body(), json!({"item_code": "ROOM-101", "note": "window"}));
        let id = service.post(&case.key(), &body).await.expect_reserved().id();
        let done = service.patch(&id, &case.key(), "*", &json!({"quantity": 2})).await;
        assert_eq!((done.status, done.json().get("differences")), (200, None), "{done:?}");
    }
}

fn applied_with_204() -> Vec<Step> {
    vec![Book, Raw(204, "text/plain", &[], String::new())]
}

/// The system moves the end with the start.
async fn a_lookup_tells_what_a_204_has_booked(case: &Case) {
    let booked = Appointment::book(case).await;
    let moved = json!({"starts_at": at("08:00"), "ends_at": at("08:15")});
    booked.upstream.on_change([applied_with_204()]);
    booked.upstream.on_lookup([vec![Answer], booked.showing(moved)]);
    let done = booked.change(json!({"starts_at": at("08:00")})).await;
    assert_eq!(done["differences"], json!({"ends_at": at("08:15")}));
    assert_eq!(booked.calls(), [2, 1, 0]);
}

async fn a_lookup_that_lags_or_fails_leaves_the_204_alone(case: &Case) {
    let booked = Appointment::book(case).await;
    let cached = json!({"booking_id": "1", "reference": booked.id, "quantity": 9}).to_string();
    let cached = vec![Raw(200, "application/json", &[("Age", "30")], cached)];
    let lookups = [booked.showing(json!({"quantity": 1})), vec![Status(500)], cached];
    for (quantity, after) in (2..).zip(lookups) {
        booked.upstream.on_change([applied_with_204()]);
        booked.upstream.on_lookup([vec![Answer], after]);
        assert_eq!(booked.change(json!({"quantity": quantity})).await.get("differences"), None);
    }
}

/// Staff edit the field before and while the change waits under a token that may only read.
async fn the_old_values_are_read_anew_while_no_call_is_in_doubt(case: &Case) {
    let booked = Appointment::book(case).await;
    booked.staff_set(json!({"quantity": 3}));
    booked.upstream.on_change([vec![Status(403)]]);
    let change = booked.service.patch(&booked.id, &case.key(), "*", &json!({"quantity": 2}));
    assert_eq!(change.clone().prefer("respond-async").await.status, 202);
    eventually("a call is rejected", async || (booked.calls()[1] > 0).then_some(())).await;
    booked.staff_set(json!({"quantity": 4}));
    let next = booked.calls()[0] + 1;
    eventually("a lookup shows the edit", async || (booked.calls()[0] >= next).then_some(())).await;
    booked.upstream.on_change([vec![Status(500)], vec![Status(422)]]);
    booked.settle_after_the_window().await;
    change.await.expect_problem(422, "booking-rejected");
}

async fn a_lookup_that_cannot_show_the_change_gives_no_differences(case: &Case) {
    let booked = Appointment::book(case).await;
    booked.change(json!({"quantity": 2})).await;
    booked.upstream.on_change([applied_with_204()]);
    booked.upstream.on_lookup([booked.showing(json!({"quantity": 1}))]);
    assert_eq!(booked.change(json!({"note": "aisle"})).await.get("differences"), None);
}

async fn a_note_that_differs_in_each_lookup_holds_up_no_change(case: &Case) {
    let rooms = Rooms::start().await;
    rooms.on("POST", ScriptedAction::Set(json!({"state": "booked"})));
    let service = rooms.program(case, "api").start().await;
    let body = json!({"item_code": "ROOM", "quantity": 1, "reserved_by": "hanako"});
    let id = service.settle(&case.key(), &body).await.expect_reserved().id();
    let row = rooms.state().rows[0].clone();
    for number in 0..60 {
        let seen = changed(&row, json!({"note": format!("seen {number} times")}));
        rooms.on("GET", ScriptedAction::Show(vec![seen]));
    }
    let _caller = service.patch(&id, &case.key(), "*", &json!({"note": "aisle"})).in_flight();
    eventually("the change is sent", async || (rooms.calls("PATCH") > 0).then_some(())).await;
    assert!(rooms.calls("GET") < 40, "{}", rooms.calls("GET"));
}
