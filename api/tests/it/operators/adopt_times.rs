//! Adoption of a booking that shows times which its request did not have.

use super::adopt::restore_as_released;
use super::adopt_list::{APPLY, command, ensure, expect, forget_all, stored};
use super::adopt_mapped::{Booked, START, order, write_mapping};
use crate::support::prelude::*;
use crate::support::rooms::MAPPING;

tests!(
    both [a_repetition_clears_a_forbidden_time]
    sqlite [
        a_time_that_the_item_forbids_is_dropped_even_if_it_is_given,
        the_end_of_a_day_ticket_is_dropped,
        the_bookings_end_replaces_a_given_one_that_is_too_early,
        a_required_end_that_is_unknown_gives_a_warning,
        a_preview_warns_that_a_day_is_no_required_end,
        a_required_start_or_note_that_is_unknown_gives_a_warning,
        an_end_that_staff_have_moved_to_the_start_is_dropped,
        no_time_is_added_to_a_stored_request,
        a_reservation_that_was_not_adopted_keeps_its_times,
        a_caller_repeats_the_change_that_added_a_dropped_end,
        an_end_that_no_caller_has_added_gives_no_warning,
        no_booking_asks_for_a_required_end,
    ]
);

const END: &str = "2099-01-05T11:00:00Z";
/// No booking and no change waits for approval.
pub(super) const NO_APPROVALS: (&str, &str) =
    ("= row.state", "= 'cancelled' if row.state == 'cancelled' else 'booked'");
const FORBIDS_END: (&str, &str) = ("[items.ROOM]", "[items.ROOM]\nforbids = ['ends_at']");
const FORBIDS_TIMES: (&str, &str) =
    ("[items.ROOM]", "[items.ROOM]\nforbids = ['starts_at', 'ends_at']");
const REQUIRES_END: (&str, &str) = ("[items.ROOM]", "[items.ROOM]\nrequires = ['ends_at']");
const DAY: &str = "2099-01-05T00:00:00Z";
const KEEPS_DAYS: [(&str, &str); 5] = [
    NO_APPROVALS,
    ("= starts_at", "= starts_at | time('%F', 'UTC')"),
    ("= ends_at", "= (ends_at or starts_at) | time('%F', 'UTC')"),
    ("= row.from", "= row.from | read_time('%F', 'UTC')"),
    ("= row.until", "= row.until | read_time('%F', 'UTC')"),
];

fn no_changes() -> (&'static str, &'static str) {
    (&MAPPING[MAPPING.find("[change]").unwrap()..MAPPING.find("[cancel]").unwrap()], "")
}

fn without_end() -> Value {
    changed(&order(), json!({"ends_at": null}))
}

/// Books the order, and lets the system choose its times.
async fn book<'a>(case: &'a Case, edits: &[(&str, &str)], order: &Value) -> Booked<'a> {
    let booked = Booked::for_order(case, &[edits, &[NO_APPROVALS]].concat(), order).await;
    booked.rooms.set(0, json!({"from": START, "until": END}));
    booked
}

/// Expects that the order gets the times that it has asked for, and can be changed.
async fn expect_usable(booked: &Booked<'_>, case: &Case, order: &Value) {
    let again = ensure(&booked.service, order).await;
    let times = |it: &Value| [it["starts_at"].clone(), it["ends_at"].clone()];
    assert_eq!((again.status, times(&again.json())), (200, times(order)), "{again:?}");
    let change = booked.service.patch(&booked.id, &case.key(), "*", &json!({"note": "cot"})).await;
    assert_eq!(change.status, 200, "{change:?}");
}

async fn a_time_that_the_item_forbids_is_dropped_even_if_it_is_given(case: &Case) {
    let ticket = changed(&without_end(), json!({"starts_at": null}));
    for (item, order) in [(FORBIDS_END, without_end()), (FORBIDS_TIMES, ticket)] {
        let lost = book(case, &[item], &order).await;
        for flags in [String::new(), format!(" --starts-at {START} --ends-at {END}")] {
            forget_all(case).await;
            lost.adopt(&format!("{}{flags}", lost.id)).await.expect_success();
            expect_usable(&lost, case, &order).await;
        }
        forget_all(case).await;
    }
}

async fn the_end_of_a_day_ticket_is_dropped(case: &Case) {
    let order = changed(&without_end(), json!({"starts_at": DAY}));
    let lost = Booked::for_order(case, &KEEPS_DAYS, &order).await;
    for flags in [String::new(), format!(" --starts-at {DAY} --ends-at {DAY}")] {
        forget_all(case).await;
        lost.adopt(&format!("{}{flags}", lost.id)).await.expect_success();
        expect_usable(&lost, case, &order).await;
        // The end was never stored, so no change excuses other values.
        let more = changed(&order, json!({"quantity": 3}));
        ensure(&lost.service, &more).await.expect_problem(422, "reference-reused");
    }
}

async fn the_bookings_end_replaces_a_given_one_that_is_too_early(case: &Case) {
    let lost = book(case, &[REQUIRES_END], &order()).await;
    forget_all(case).await;
    let rest =
        format!(",item_code,reserved_by,starts_at,ends_at\n{},17,ROOM,taro,{DAY},{DAY}", lost.id);
    command(case, lost.ctl(), &rest, APPLY).run().await.expect_success();
    expect_usable(&lost, case, &order()).await;
}

async fn a_required_end_that_is_unknown_gives_a_warning(case: &Case) {
    let fixed_times = ("\"starts_at\", \"ends_at\", ", "");
    for changes in [fixed_times, no_changes()] {
        let edits = [REQUIRES_END, ("ends_at = \"= row.until\"", ""), changes];
        let lost = book(case, &edits, &order()).await;
        forget_all(case).await;
        expect(&lost.adopt_by_list().await, 0, &["requires an end", "1 adopted"]);
        assert_eq!(ensure(&lost.service, &order()).await.status, 200);
        assert_eq!(lost.rooms.calls("POST"), 1);
        let change = lost.service.patch(&lost.id, &case.key(), "*", &json!({"quantity": 3})).await;
        change.expect_problem(422, "booking-rejected");
        forget_all(case).await;
    }
}

async fn a_preview_warns_that_a_day_is_no_required_end(case: &Case) {
    let edits = [&KEEPS_DAYS[..], &[REQUIRES_END]].concat();
    let lost = Booked::for_order(case, &edits, &order()).await;
    forget_all(case).await;
    let preview = format!("{} --starts-at {DAY} --ends-at {DAY} --dry-run", lost.id);
    expect(&lost.adopt(&preview).await, 0, &["requires an end", "give the request's times"]);
    assert_eq!(stored(case).await, 0);
    let complete = lost.adopt(&format!("{} --starts-at {START} --ends-at {END}", lost.id)).await;
    assert!(!complete.expect_success().stderr.contains("requires"), "{complete:?}");
    expect_usable(&lost, case, &order()).await;
}

async fn a_required_start_or_note_that_is_unknown_gives_a_warning(case: &Case) {
    let edits = [
        ("[items.ROOM]", "[items.ROOM]\nrequires = ['starts_at', 'note']"),
        ("starts_at = \"= row.from\"", ""),
        ("\"starts_at\", \"ends_at\", ", ""),
    ];
    let order = changed(&order(), json!({"note": "late"}));
    let lost = book(case, &edits, &order).await;
    let resize =
        async || lost.service.patch(&lost.id, &case.key(), "*", &json!({"quantity": 3})).await;
    forget_all(case).await;
    expect(&lost.adopt_by_list().await, 0, &["requires a start", "requires a note"]);
    ensure(&lost.service, &order).await.expect_problem(422, "reference-reused");
    resize().await.expect_problem(422, "booking-rejected");

    forget_all(case).await;
    let complete = lost.adopt(&format!("{} --starts-at {START} --note late", lost.id)).await;
    assert!(!complete.expect_success().stderr.contains("requires"), "{complete:?}");
    assert_eq!(ensure(&lost.service, &order).await.status, 200);
    assert_eq!(resize().await.status, 200);

    forget_all(case).await;
    write_mapping(case, &[&[no_changes(), NO_APPROVALS], &edits[..]].concat());
    let unchangeable = lost.adopt_by_list().await;
    expect(&unchangeable, 0, &["requires a start"]);
    assert!(!unchangeable.stderr.contains("requires a note"), "{unchangeable:?}");
}

async fn an_end_that_staff_have_moved_to_the_start_is_dropped(case: &Case) {
    let booked = book(case, &[], &order()).await;
    booked.rooms.set(0, json!({"until": START}));
    restore_as_released(case).await;
    booked.adopt(&booked.id).await.expect_success();
    assert_eq!(ensure(&booked.service, &order()).await.status, 200);
    expect_usable(&booked, case, &without_end()).await;
}

async fn no_time_is_added_to_a_stored_request(case: &Case) {
    let order = changed(&without_end(), json!({"starts_at": null}));
    let booked = book(case, &[], &order).await;
    restore_as_released(case).await;
    // Only the command reads this newer rule, which the stored request cannot meet.
    write_mapping(case, &[REQUIRES_END, NO_APPROVALS]);
    booked.adopt(&format!("{} --starts-at {START}", booked.id)).await.expect_success();
    expect_usable(&booked, case, &order).await;
}

/// Stores [`END`], as the adoption of 0.12.0 did.
const STORE_END: &str = "UPDATE reservation SET ends_at_us = starts_at_us + 3600000000";

async fn a_repetition_clears_a_forbidden_time(case: &Case) {
    let lost = book(case, &[FORBIDS_END], &without_end()).await;
    forget_all(case).await;
    lost.adopt_by_list().await.expect_success();
    case.database.execute(STORE_END).await;
    let refused = lost.service.patch(&lost.id, &case.key(), "*", &json!({"note": "cot"})).await;
    refused.expect_problem(422, "booking-rejected");

    let preview = lost.adopt(&format!("{} --dry-run", lost.id)).await;
    expect(&preview, 0, &["would be a reservation without its unusable time"]);
    expect(&lost.adopt_by_list().await, 0, &["lost an unusable time", "1 adopted"]);
    expect(&lost.adopt_by_list().await, 0, &["0 adopted, 1 skipped"]);
    assert_eq!(case.database.rows_with("adoption corrected").await, 1);
    let more = changed(&without_end(), json!({"quantity": 3}));
    ensure(&lost.service, &more).await.expect_problem(422, "reference-reused");
    expect_usable(&lost, case, &without_end()).await;

    case.database.execute(&format!("{STORE_END}, client_reference = NULL")).await;
    expect(&lost.adopt_by_list().await, 0, &["got its order number, and lost an unusable time"]);
    expect_usable(&lost, case, &without_end()).await;
}

/// Its caller asked for the end, before the mapping forbade one.
async fn a_reservation_that_was_not_adopted_keeps_its_times(case: &Case) {
    let booked = book(case, &[FORBIDS_END], &without_end()).await;
    case.database.execute(STORE_END).await;
    expect(&booked.adopt_by_list().await, 0, &["0 adopted, 1 skipped"]);
    assert_eq!(booked.service.reservation(&booked.id).await.json()["ends_at"], END);
}

async fn a_caller_repeats_the_change_that_added_a_dropped_end(case: &Case) {
    let booked = Booked::for_order(case, &[NO_APPROVALS], &without_end()).await;
    let change = async |fields: Value| {
        let reply = booked.service.patch(&booked.id, &case.key(), "*", &fields).until_final().await;
        assert_eq!(reply.status, 200, "{reply:?}");
    };
    change(json!({"ends_at": END})).await;
    restore_as_released(case).await;
    let adopted = booked.adopt(&format!("{} --starts-at {START} --ends-at {END}", booked.id)).await;
    expect(&adopted, 0, &["has no `ends_at`", "must repeat that `PATCH`"]);
    assert_eq!(booked.service.reservation(&booked.id).await.json()["ends_at"], Value::Null);
    change(json!({"ends_at": END})).await;
    change(json!({"starts_at": DAY})).await;
    assert_eq!(booked.rooms.state().rows[0]["until"], END);
}

async fn an_end_that_no_caller_has_added_gives_no_warning(case: &Case) {
    for (edits, order) in [(&[][..], order()), (&[FORBIDS_END], without_end())] {
        let booked = book(case, edits, &order).await;
        restore_as_released(case).await;
        let adopted =
            booked.adopt(&format!("{} --starts-at {START} --ends-at {END}", booked.id)).await;
        assert!(!adopted.expect_success().stderr.contains("PATCH"), "{adopted:?}");
        forget_all(case).await;
    }
}

async fn no_booking_asks_for_a_required_end(case: &Case) {
    const DEPARTURE: &str = "2099-01-09T10:00:00Z";
    // This search shows the stay only if the period includes its end.
    let search =
        format!("query.reference = \"= reference if window.end > '{DEPARTURE}' else '-'\"");
    let edits = [REQUIRES_END, ("query.reference = \"= reference\"", &search)];
    let lost =
        Booked::for_order(case, &edits, &changed(&order(), json!({"ends_at": DEPARTURE}))).await;
    forget_all(case).await;
    let adopt_until = async |end: &str| {
        let row = format!("{},17,ROOM,taro,{START},{end}", lost.id);
        let rest = format!(",item_code,reserved_by,starts_at,ends_at\n{row}");
        command(case, lost.ctl(), &rest, APPLY).run().await
    };
    expect(&adopt_until(END).await, 0, &["  no booking\n"]);
    expect(&adopt_until("").await, 0, &["  no booking; ", "fill in ends_at", "1 no booking"]);
    expect(&lost.adopt(&format!("{} --starts-at {START}", lost.id)).await, 1, &["add --ends-at"]);
    expect(&adopt_until(DEPARTURE).await, 0, &["1 adopted"]);
}
