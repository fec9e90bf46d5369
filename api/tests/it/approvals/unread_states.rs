//! Mappings that could overlook that a booking waits for approval.

use super::{HOUR, Office, room};
use crate::support::prelude::*;
use crate::support::rooms::{MAPPING, ScriptedAction};

tests!(sqlite [
    an_id_alone_confirms_nothing_and_is_never_sent_again,
    an_approved_booking_with_an_id_alone_costs_one_lookup,
    a_booking_that_the_search_shows_as_pending_waits,
    a_rounded_time_is_confirmed_immediately,
    a_booking_that_is_declined_immediately_is_refused,
    a_failed_lookup_makes_no_second_booking,
    a_search_that_keeps_failing_is_logged_and_skipped,
    quick_failures_of_the_search_confirm_no_later_pending_booking,
    a_response_with_a_status_needs_no_lookup,
    fewer_places_than_requested_get_no_201,
    only_a_system_with_approvals_costs_a_lookup,
    a_state_that_gives_pending_must_name_it,
    the_check_says_that_a_when_must_prove_the_approval,
    the_advised_rules_confirm_no_pending_booking_while_the_search_lags,
]);

const ONLY_ID: (&str, &str) = ("is = \"booked\"", "is = \"booked\", id = \"= body.id\"");
const CONDITION: (&str, &str) = ("is = \"booked\"", "is = \"booked\", when = \"= body.id >= 0\"");
const NAMES_PENDING: (&str, &str) =
    ("row.state", "{'booked': 'booked', 'pending': 'pending'}[row.state]");

async fn office_with<'a>(case: &'a Case, edits: &[(&str, &str)]) -> Office<'a> {
    let file = edits.iter().fold(MAPPING.to_owned(), |text, (old, new)| text.replace(old, new));
    std::fs::write(case.folder().join("rooms.toml"), file).unwrap();
    Office::open(case).await
}

async fn an_id_alone_confirms_nothing_and_is_never_sent_again(case: &Case) {
    let office = office_with(case, &[ONLY_ID]).await;
    office.rooms.lag();
    assert!(!office.book().await.is_final());
    office.let_the_wait_pass().await;
    office.look_despite_warnings().await;
    office.rooms.state().search = None;
    office.waiting().await;
    office.rooms.decide(0, "booked");
    office.look().await;
    office.book().await.expect_reserved();
    assert_eq!(office.rooms.calls("POST"), 1);
}

async fn lookups_of_an_approved_booking(office: &Office<'_>) -> usize {
    let at_start = office.rooms.calls("GET");
    office.confirmed().await;
    office.rooms.calls("GET") - at_start
}

async fn an_approved_booking_with_an_id_alone_costs_one_lookup(case: &Case) {
    assert_eq!(
        lookups_of_an_approved_booking(&office_with(case, &[ONLY_ID, NAMES_PENDING]).await).await,
        1
    );
}

async fn a_booking_that_the_search_shows_as_pending_waits(case: &Case) {
    for edits in [&[ONLY_ID][..], &[ONLY_ID, NAMES_PENDING, CONDITION]] {
        let case = &Case::new(case.engine).await;
        let office = office_with(case, edits).await;
        office.waiting().await;
        office.rooms.decide(0, "booked");
        office.look().await;
        office.book().await.expect_reserved();
        assert_eq!(office.rooms.calls("POST"), 1);
    }
}

async fn a_rounded_time_is_confirmed_immediately(case: &Case) {
    let office = office_with(case, &[ONLY_ID, NAMES_PENDING]).await;
    office.rooms.on("POST", ScriptedAction::Set(json!({"state": "booked", "from": HOUR[0]})));
    let request = changed(&room(), json!({"starts_at": "2099-01-05T10:00:30Z"}));
    office.service.post(&office.key, &request).until_final().await.expect_reserved();
    assert_eq!(office.listed().await, [""; 0]);
}

async fn a_booking_that_is_declined_immediately_is_refused(case: &Case) {
    let office = office_with(case, &[ONLY_ID]).await;
    office.rooms.on("POST", ScriptedAction::Set(json!({"state": "refused"})));
    office.book().until_final().await.expect_problem(422, "booking-rejected");
}

async fn a_failed_lookup_makes_no_second_booking(case: &Case) {
    let busy = ("[items.ROOM]", "rules = [{ status = 429, is = 'busy' }]\n[items.ROOM]");
    let office = office_with(case, &[ONLY_ID, busy]).await;
    office.rooms.on("GET", ScriptedAction::Fail(429));
    office.confirmed().await;
    assert_eq!(office.rooms.states(), ["booked"]);
}

async fn a_search_that_keeps_failing_is_logged_and_skipped(case: &Case) {
    let office = office_with(case, &[ONLY_ID, CONDITION]).await;
    let mut lookups = Vec::new();
    for _ in 0..4 {
        office.rooms.on("GET", ScriptedAction::Fail(504));
        lookups.push(lookups_of_an_approved_booking(&office).await);
    }
    assert_eq!(lookups, [1, 1, 1, 0]);
    let warning = "the lookup of a new booking failed (status 504)";
    eventually(warning, async || office.service.log().contains(warning).then_some(())).await;
}

async fn quick_failures_of_the_search_confirm_no_later_pending_booking(case: &Case) {
    let unknown_state = ScriptedAction::Set(json!({"state": "checked-in"}));
    for (method, trouble) in [("GET", ScriptedAction::Fail(502)), ("POST", unknown_state)] {
        let case = &Case::new(case.engine).await;
        let office = office_with(case, &[ONLY_ID, CONDITION]).await;
        for _ in 0..3 {
            office.rooms.on(method, trouble.clone());
            office.service.settle(&case.key(), &room()).await.expect_reserved();
        }
        office.waiting().await;
        assert_eq!(office.rooms.calls("POST"), 4);
    }
}

/// The rule is that of the manual, with the field names of this system.
async fn a_response_with_a_status_needs_no_lookup(case: &Case) {
    let rule = "is = 'booked', row = \"= {'id': body.id, 'state': body.state, \
         'reference': reference, 'people': quantity, 'from': starts_at, 'until': ends_at, \
         'note': note}\"";
    let office = office_with(case, &[(ONLY_ID.0, rule)]).await;
    assert_eq!(lookups_of_an_approved_booking(&office).await, 0);
    office.waiting().await;
    assert_eq!(office.rooms.states(), ["booked", "pending"]);
}

async fn fewer_places_than_requested_get_no_201(case: &Case) {
    let office = office_with(case, &[ONLY_ID, NAMES_PENDING]).await;
    office.rooms.on("POST", ScriptedAction::Set(json!({"state": "booked", "people": 4})));
    let reply = office.service.post(&office.key, &changed(&room(), json!({"quantity": 6}))).await;
    assert!(!reply.is_final(), "{reply:?}");
}

async fn only_a_system_with_approvals_costs_a_lookup(case: &Case) {
    for (edits, lookups, warns) in [
        (&[ONLY_ID, NAMES_PENDING, CONDITION][..], 1, false),
        (&[ONLY_ID, ("= row.state", "booked")], 0, false),
        (&[ONLY_ID], 1, false),
    ] {
        let case = &Case::new(case.engine).await;
        let office = office_with(case, edits).await;
        assert_eq!(lookups_of_an_approved_booking(&office).await, lookups, "{edits:?}");
        let said = office.service.log() + &office.service.output();
        assert_eq!(said.contains("a pending one gets 201"), warns, "{said}");
    }
}

async fn a_state_that_gives_pending_must_name_it(case: &Case) {
    const SAYS: &str = "`booking.state` gave `pending`, but does not name it";
    let state = ("row.state", "'booked' if row.state == 'ok' else row.state");
    let office = office_with(case, &[state, ("\"10m\"", "\"0s\"")]).await;
    let check = || {
        let program = office.rooms.program(case, "reservation-ctl");
        program.arguments(["booking", "check", "--book", "ROOM"]).run()
    };
    let failed = check().await;
    assert!(failed.status == Some(1) && failed.stderr.contains(SAYS), "{failed:?}");
    office.waiting().await;
    eventually("the service warns", async || office.service.log().contains(SAYS).then_some(()))
        .await;

    for method in ["POST", "PATCH", "PATCH", "PATCH", "PATCH"] {
        office.rooms.on(method, ScriptedAction::Set(json!({"state": "ok"})));
    }
    check().await.expect_success();
}

async fn the_check_says_that_a_when_must_prove_the_approval(case: &Case) {
    let unreadable = (ONLY_ID.0, "is = 'booked', row = '= body.data'");
    for (edits, command, warns) in [
        (&[ONLY_ID, NAMES_PENDING, CONDITION][..], "booking check", true),
        (&[ONLY_ID, NAMES_PENDING], "booking check", false),
        (&[ONLY_ID, ("= row.state", "booked"), CONDITION], "booking check", false),
        // Here the check itself advises an `id` with a `when`.
        (&[unreadable, NAMES_PENDING, ("10m", "0s")], "booking check --book ROOM", true),
    ] {
        let case = &Case::new(case.engine).await;
        let office = office_with(case, edits).await;
        let check = office.rooms.program(case, "reservation-ctl").set("BOOKING_TIMEOUT", "20s");
        let exit = check.arguments(command.split(' ')).run().await;
        assert_eq!(exit.status == Some(0), !edits.contains(&unreadable), "{exit:?}");
        assert_eq!(exit.stdout.contains("hold only for an approved booking"), warns, "{exit:?}");
    }
}

async fn the_advised_rules_confirm_no_pending_booking_while_the_search_lags(case: &Case) {
    let rules = "is = 'booked', id = '= body.id', when = \"= body.state == 'booked'\" }, \
         { status = 200, is = 'undecided'";
    let office = office_with(case, &[(ONLY_ID.0, rules), NAMES_PENDING]).await;
    office.rooms.lag();
    office.confirmed().await;
    assert!(!office.book().await.is_final());
    office.rooms.decide(1, "booked");
    office.rooms.state().search = None;
    office.look_despite_warnings().await;
    office.book().until_final().await.expect_reserved();
    assert_eq!(office.rooms.states(), ["booked"; 2]);
}
