//! Mappings that could overlook that a booking waits for approval.

use super::Office;
use crate::support::prelude::*;
use crate::support::rooms::{MAPPING, ScriptedAction};

tests!(sqlite [
    an_id_alone_confirms_nothing_and_is_never_sent_again,
    an_approved_booking_with_an_id_alone_costs_one_lookup,
    an_id_confirms_with_a_condition_or_without_approvals,
    a_state_that_gives_pending_must_name_it,
]);

const ONLY_ID: (&str, &str) = ("is = \"booked\"", "is = \"booked\", id = \"= body.id\"");
const NAMES_PENDING: (&str, &str) =
    ("row.state", "{'booked': 'booked', 'pending': 'pending'}[row.state]");

async fn office_with<'a>(case: &'a Case, edits: &[(&str, &str)]) -> Office<'a> {
    let file = edits.iter().fold(MAPPING.to_owned(), |text, (old, new)| text.replace(old, new));
    std::fs::write(case.folder().join("rooms.toml"), file).unwrap();
    Office::open(case).await
}

async fn an_id_alone_confirms_nothing_and_is_never_sent_again(case: &Case) {
    let office = office_with(case, &[ONLY_ID, NAMES_PENDING]).await;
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

async fn an_id_confirms_with_a_condition_or_without_approvals(case: &Case) {
    let condition = ("is = \"booked\"", "is = \"booked\", when = \"= body.state == 'booked'\"");
    for (edits, warns) in [
        (&[ONLY_ID, NAMES_PENDING, condition][..], false),
        (&[ONLY_ID, ("= row.state", "booked")], false),
        (&[ONLY_ID], true),
    ] {
        let case = &Case::new(case.engine).await;
        let office = office_with(case, edits).await;
        assert_eq!(lookups_of_an_approved_booking(&office).await, 0, "{edits:?}");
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
