//! Adoption beside a colleague's copy of the booking, which has our reference too.

use super::adopt_list::{APPLY, command, expect, forget_all, stored};
use super::adopt_mapped::Booked;
use crate::support::prelude::*;
use crate::support::service::Exit;

tests!(sqlite [
    both_commands_choose_the_named_booking,
    an_operator_is_warned_that_the_named_booking_may_be_the_copy,
    a_copy_is_not_adopted_for_a_booking_that_is_gone,
    an_altered_booking_id_does_not_make_the_booking_a_copy,
    without_stable_ids_the_listed_booking_id_is_ignored,
]);

const STABLE_IDS: (&str, &str) = ("format = 1", "format = 1\nstable_ids = true");
const KEEPS_CANCELLED: (&str, &str) = ("keeps_cancelled = false", "keeps_cancelled = true");

/// Returns a lost booking with the id 1. Its copy has the id 0.
async fn lose_and_copy<'a>(case: &'a Case, edits: &[(&str, &str)]) -> Booked<'a> {
    let lost = Booked::and_lost(case, edits).await;
    add_copy(&lost);
    lost
}

fn add_copy(lost: &Booked<'_>) {
    let rows = &mut lost.rooms.state().rows;
    rows.push(changed(&rows[0], json!({"id": rows.len()})));
}

async fn adopt_by_list(case: &Case, lost: &Booked<'_>, booking_id: &str) -> Exit {
    let rest = format!(",item_code,reserved_by,booking_id\n{},17,ROOM,taro,{booking_id}", lost.id);
    command(case, lost.ctl(), &rest, APPLY).run().await
}

async fn adopt_alone(lost: &Booked<'_>) -> Exit {
    let line = format!(
        "keys adopt {} --booking-id 1 --account local --client-reference 17 --item-code ROOM \
         --quantity 2 --reserved-by taro --reason restored",
        lost.id
    );
    lost.ctl().arguments(line.split(' ')).run().await
}

async fn both_commands_choose_the_named_booking(case: &Case) {
    let lost = lose_and_copy(case, &[STABLE_IDS]).await;
    expect(&adopt_by_list(case, &lost, "").await, 1, &["several bookings have this reference"]);
    adopt_alone(&lost).await.expect_success();
    assert_eq!(lost.service.reservation(&lost.id).await.json()["booking_id"], "1");
    forget_all(case).await;
    adopt_by_list(case, &lost, "1").await.expect_success();
    lost.expect_restored().await;
    lost.service.delete(&lost.id).await.expect_no_content();
    assert_eq!(lost.rooms.states(), ["booked", "cancelled"]);
}

async fn an_operator_is_warned_that_the_named_booking_may_be_the_copy(case: &Case) {
    let lost = Booked::and_lost(case, &[STABLE_IDS]).await;
    let preview = format!("{} --dry-run", lost.id);
    let alone = lost.adopt(&preview).await;
    assert!(!alone.expect_success().stderr.contains("several bookings"), "{alone:?}");
    add_copy(&lost);
    for arguments in [&preview, &lost.id] {
        let warning = ["warning: several bookings have this reference", "deletes that meeting"];
        expect(&lost.adopt(arguments).await, 0, &warning);
    }
}

async fn a_copy_is_not_adopted_for_a_booking_that_is_gone(case: &Case) {
    let advice = ["probably a colleague's copy", "do not adopt it", "remove our reference"];
    for (edits, state) in [
        (&[STABLE_IDS][..], "deleted"),
        (&[STABLE_IDS, KEEPS_CANCELLED], "deleted"),
        (&[STABLE_IDS, KEEPS_CANCELLED], "cancelled"),
    ] {
        let lost = lose_and_copy(case, edits).await;
        lost.rooms.decide(1, state);
        for refused in [adopt_by_list(case, &lost, "1").await, adopt_alone(&lost).await] {
            expect(&refused, 1, &[&advice[..], &["the booking 0 has this reference"]].concat());
        }
        add_copy(&lost);
        expect(&adopt_by_list(case, &lost, "1").await, 1, &["several others have", advice[0]]);

        for copy in [0, 2] {
            lost.rooms.set(copy, json!({"reference": null}));
        }
        expect(&adopt_by_list(case, &lost, "1").await, 0, &["0 adopted, 0 skipped, 1 no booking"]);
        lost.service.delete(&lost.id).await.expect_problem(404, "not-found");
        assert_eq!(lost.rooms.states(), ["booked", state, "booked"]);
    }
}

async fn an_altered_booking_id_does_not_make_the_booking_a_copy(case: &Case) {
    let lost = lose_and_copy(case, &[STABLE_IDS]).await;
    lost.rooms.decide(0, "deleted");
    for altered in ["1.0", "1.00", "'1"] {
        expect(&adopt_by_list(case, &lost, altered).await, 1, &["a spreadsheet has formatted"]);
    }
    assert_eq!(stored(case).await, 0);
    expect(&adopt_by_list(case, &lost, "NULL").await, 0, &["1 adopted"]);
}

/// A change may have given the booking another id.
async fn without_stable_ids_the_listed_booking_id_is_ignored(case: &Case) {
    let lost = Booked::and_lost(case, &[]).await;
    adopt_by_list(case, &lost, "7").await.expect_success();
    lost.expect_restored().await;
}
