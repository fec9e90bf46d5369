//! A booking that waits for approval.

use super::{HOUR, Office, room};
use crate::booking_systems::adapters::{SYSTEMS, Supplier};
use crate::support::prelude::*;
use crate::support::rooms::ScriptedAction;

tests!(
    both [
        a_waiting_booking_is_no_fault_and_is_confirmed_when_it_is_approved,
        a_booking_that_has_vanished_is_listed_and_never_sent_again,
        keys_that_have_waited_for_long_get_one_lookup_a_second,
        a_pending_booking_reopens_its_released_key,
    ]
    sqlite [
        a_refusal_is_final_immediately_if_every_call_was_answered: "slow",
        a_refusal_waits_if_a_call_may_still_arrive: "slow",
        an_active_booking_outranks_the_stored_id,
        a_booking_that_is_approved_for_another_hour_is_listed,
        a_refresh_cancels_a_booking_that_a_manager_has_rejected,
        an_octo_booking_waits_and_can_be_withdrawn,
        a_cached_search_counts_only_if_it_is_young_enough,
        a_cached_absence_books_nothing_and_ends_no_final_check,
        an_approval_from_an_old_copy_confirms_nothing,
        an_old_copy_of_an_ended_booking_refuses_nothing,
        no_ticket_or_refresh_comes_from_an_old_copy,
        a_cached_search_gives_no_204_after_a_refused_cancellation,
    ]
);

async fn a_waiting_booking_is_no_fault_and_is_confirmed_when_it_is_approved(case: &Case) {
    let office = Office::open(case).await;
    assert_eq!(office.book().prefer("respond-async").await.status, 202);
    let id = office.waiting().await;
    office.let_the_wait_pass().await;
    office.look().await;
    assert!(office.ctl("keys park").await.contains("0 keys are parked"));

    let retried = office.book().await;
    assert!(retried.expect_problem(409, "outcome-unknown").text().contains("waits for approval"));
    let booking = office.service.get(&format!("/reservations/{id}/booking")).await;
    assert!(booking.expect_problem(409, "reservation-busy").text().contains("waits for approval"));
    let metrics = eventually("the gauge counts it", async || {
        let text = office.service.get("/metrics").await.text();
        text.contains("reservation_api_keys_waiting_for_approval 1\n").then_some(text)
    })
    .await;
    let alarms = ["outcome_unknown", "\"unknown\"", "oldest_unknown_key", "promise_at_risk"];
    for line in metrics.lines().filter(|line| !line.starts_with('#')) {
        assert!(line.ends_with(" 0") || !alarms.iter().any(|it| line.contains(it)), "{line}");
    }
    assert!(!office.service.log().contains("WARN"), "{}", office.service.log());
    case.database
        .execute("UPDATE idempotency_key SET created_at_ms = created_at_ms - 3600000")
        .await;
    assert_eq!(office.listed().await, [""; 0]);
    case.database.execute("UPDATE waiting_key SET list_at_ms = list_at_ms - 86400000").await;
    assert_eq!(office.listed().await, ["waits_for_approval"]);
    let keys = office.service.get("/operator/keys").unchecked().await.json();
    assert_eq!(keys[0]["waits_for_approval"], true);

    office.rooms.decide(0, "booked");
    office.look().await;
    office.book().await.expect_reserved();
    assert_eq!((office.rooms.calls("POST"), office.listed().await.len()), (1, 0));
    office.ctl("--once").await;
    assert_eq!(case.database.number("SELECT count(*) AS n FROM waiting_key").await, 0);
}

async fn a_refusal_is_final_immediately_if_every_call_was_answered(case: &Case) {
    let mut office = Office::open(case).await;
    for (row, end) in ["refused", "cancelled", "expired"].into_iter().enumerate() {
        office.key = case.key();
        office.waiting().await;
        office.look().await;
        office.rooms.decide(row, end);
        office.look().await;
        office.book().await.expect_problem(422, "booking-rejected");
    }
}

async fn a_refusal_waits_if_a_call_may_still_arrive(case: &Case) {
    let mut office = Office::open(case).await;
    for (row, status) in [Some(504), Some(202), None].into_iter().enumerate() {
        office.key = case.key();
        status
            .into_iter()
            .for_each(|status| office.rooms.on("POST", ScriptedAction::Empty(status)));
        let id = office.waiting().await;
        if status.is_none() {
            // A worker of 0.6.0 has sent it once more.
            let sent = "UPDATE idempotency_key SET maybe_sent_until_ms = maybe_sent_until_ms + 1";
            case.database.execute(sent).await;
        }
        office.rooms.decide(row, "refused");
        office.look().await;
        assert_eq!(office.status(&id).await, "pending", "{status:?}");
        office.let_the_wait_pass().await;
        office.look().await;
        assert_eq!(office.status(&id).await, "rejected");
    }
}

async fn an_active_booking_outranks_the_stored_id(case: &Case) {
    let office = Office::open(case).await;
    let id = office.waiting().await;
    let copy = changed(&office.rooms.state().rows[0], json!({"id": 1}));
    office.rooms.state().rows.push(copy);
    office.rooms.decide(0, "refused");
    office.look().await;
    // No response has named this one.
    office.rooms.decide(1, "refused");
    office.look().await;
    assert_eq!(office.status(&id).await, "pending");
    office.rooms.decide(1, "booked");
    office.look().await;
    assert_eq!(office.book().await.expect_reserved().json()["booking_id"], "1");
}

async fn a_booking_that_has_vanished_is_listed_and_never_sent_again(case: &Case) {
    let office = Office::open(case).await;
    let id = office.waiting().await;
    office.rooms.state().search = Some(Vec::new());
    office.let_the_wait_pass().await;
    // The key is still in progress, so this retry takes it over.
    office.book().await.expect_problem(503, "outcome-pending");
    office.look().await;
    assert_eq!(office.listed().await, [""; 0]);
    office.let_the_wait_pass().await;
    office.look().await;
    assert_eq!(office.listed().await, ["waiting_booking_vanished"]);
    assert_eq!(office.rooms.calls("POST"), 1);

    office.rooms.state().search = None;
    office.look().await;
    assert_eq!(office.listed().await, [""; 0]);
    office.rooms.decide(0, "deleted");
    office.look().await;
    let release = office.rooms.program(case, "jobs");
    release.arguments(["keys", "release", &id, "--reason", "r"]).run().await.expect_success();
    office.waiting().await;
    assert_eq!(office.rooms.states(), ["deleted", "pending"]);
}

async fn a_booking_that_is_approved_for_another_hour_is_listed(case: &Case) {
    let office = Office::open(case).await;
    let id = office.waiting().await;
    office.rooms.set(0, json!({"state": "booked", "from": HOUR[1], "until": HOUR[2]}));
    office.look().await;
    assert_eq!(office.listed().await, ["approved_otherwise"]);
    let keys = office.service.get("/operator/keys").unchecked().await.json();
    assert_eq!(keys[0]["waits_for_approval"], false);
    assert_eq!(office.status(&id).await, "pending");
    office.service.delete(&id).until_final().await.expect_no_content();
    assert_eq!(office.rooms.states(), ["cancelled"]);
}

async fn a_refresh_cancels_a_booking_that_a_manager_has_rejected(case: &Case) {
    let office = Office::open(case).await;
    let id = office.confirmed().await;
    case.age_reservations().await;
    let refresh = || office.service.request("POST", &format!("/reservations/{id}/refresh"));
    office.rooms.set(0, json!({"state": "refused", "id": 7}));
    assert_eq!(refresh().await.status, 200);
    assert_eq!(office.status(&id).await, "confirmed");
    office.rooms.set(0, json!({"id": 0}));
    assert_eq!(refresh().await.status, 200);
    assert_eq!(office.status(&id).await, "cancelled");
}

async fn keys_that_have_waited_for_long_get_one_lookup_a_second(case: &Case) {
    let office = Office::open(case).await;
    for _ in 0..3 {
        assert_eq!(
            office.service.post(&case.key(), &room()).prefer("respond-async").await.status,
            202
        );
    }
    office.look().await;
    case.database.execute("UPDATE waiting_key SET slow_from_ms = 1").await;
    office.rooms.decide(1, "booked");
    office.look().await;
    assert_eq!(case.database.number("SELECT count(*) AS n FROM reservation").await, 1);
    // A slow machine only makes this time longer.
    let last =
        "SELECT max(at_ms) AS at FROM attempt_journal WHERE what = 'look up' GROUP BY reference";
    let spread = format!("SELECT max(at) - min(at) AS n FROM ({last}) AS last");
    assert!(case.database.number(&spread).await >= 1_000);
    let soonest = "SELECT min(next_look_at_ms - created_at_ms) AS n FROM idempotency_key";
    assert!(case.database.number(soonest).await >= 45_000);
}

async fn a_pending_booking_reopens_its_released_key(case: &Case) {
    let office = Office::open(case).await;
    let id = office.waiting().await;
    // The booking has come late, after a lookup that showed none.
    case.database.execute("DELETE FROM waiting_key").await;
    let release = "UPDATE idempotency_key SET state = 'released', next_look_at_ms = 1, \
         lease_until_ms = NULL, lease_ended_at_ms = NULL";
    case.end_in_flight_window("true").await;
    case.database.execute(release).await;
    office.look().await;
    office.look().await;
    office.rooms.decide(0, "deleted");
    office.look().await;
    assert_eq!((office.status(&id).await, office.rooms.calls("POST")), ("pending".into(), 1));
}

async fn an_octo_booking_waits_and_can_be_withdrawn(case: &Case) {
    let supplier = Supplier::start(case, SYSTEMS[1]).await;
    let setup = supplier.api(case).set("ABSENT_AFTER", "10m").set("BOOKING_TIMEOUT", "20s");
    let service = setup.start().await;
    let body = |item, guest| json!({"item_code": item, "quantity": 1, "reserved_by": guest});
    let declined = service.post(&case.key(), &body("REJECTED", "a")).until_final().await;
    declined.expect_problem(422, "booking-rejected");

    let id = service.post(&case.key(), &body("PENDING", "b")).prefer("respond-async").await.id();
    let rows = format!("SELECT count(*) AS n FROM waiting_key WHERE reference = '{id}'");
    eventually("it waits", async || (case.database.number(&rows).await == 1).then_some(())).await;
    service.delete(&id).until_final().await.expect_no_content();
    assert_eq!(supplier.guests(&service).await["b"], (0, 0));
    assert!(!service.log().contains("inconclusive"), "{}", service.log());
}

async fn a_cached_search_counts_only_if_it_is_young_enough(case: &Case) {
    let office = Office::open(case).await;
    let id = office.confirmed().await;
    // The copy is from after the booking, so only its `Age` speaks against it.
    case.database.execute("UPDATE reservation SET updated_at_ms = updated_at_ms - 60000").await;
    case.database
        .execute("UPDATE idempotency_key SET completed_at_ms = completed_at_ms - 60000")
        .await;
    office.rooms.state().age = 7;
    assert_eq!(office.service.delete(&id).await.status, 503);
    assert_eq!(office.rooms.calls("DELETE"), 0);

    office.rooms.state().age = 1;
    office.rooms.on("POST", ScriptedAction::Fail(409));
    let setup = office.rooms.program(case, "api").set("SCHEDULER", "off");
    let patient = setup.set("ANSWER_WITHIN", "60s").start().await;
    patient.post(&case.key(), &super::room()).await.expect_problem(422, "booking-rejected");

    let waiting = office.waiting().await;
    office.rooms.decide(1, "refused");
    case.database.execute("UPDATE waiting_key SET since_ms = since_ms - 5000").await;
    office.look().await;
    assert_eq!(office.status(&waiting).await, "rejected");
}

/// Staff have cancelled the booking and restored it. One node of a cache has the copy in between.
async fn a_cached_search_gives_no_204_after_a_refused_cancellation(case: &Case) {
    let office = Office::open(case).await;
    let id = office.confirmed().await;
    let copy = changed(&office.rooms.state().rows[0], json!({"state": "cancelled"}));
    office.rooms.state().cache_after_failure = Some((300, vec![copy]));
    office.rooms.on("DELETE", ScriptedAction::Fail(409));
    assert_ne!(office.service.delete(&id).await.status, 204);
    eventually("it is refused", async || (office.rooms.calls("DELETE") > 0).then_some(())).await;
    office.until_idle().await;
    assert_ne!(office.status(&id).await, "cancelled");
    assert_eq!(office.rooms.states(), ["booked"]);
}

async fn a_cached_absence_books_nothing_and_ends_no_final_check(case: &Case) {
    let office = Office::open(case).await;
    office.rooms.lag();
    office.rooms.on("POST", ScriptedAction::Empty(504));
    let id = office.book().prefer("respond-async").await.id();
    office.until_idle().await;
    // The cache made its copy 200 s after the call. A restored database does not know of the call.
    office.rooms.state().age = 500;
    for called in ["NULL", "created_at_ms - 700000"] {
        let call = format!("UPDATE idempotency_key SET maybe_sent_until_ms = {called}");
        case.database.execute(&call).await;
        office.look_despite_warnings().await;
        assert_eq!((office.rooms.calls("POST"), office.status(&id).await), (1, "pending".into()));
    }
    let release = |words: &[&str]| {
        let command = ["keys", "release", &id, "--reason", "r"].into_iter().chain(words.to_vec());
        office.rooms.program(case, "jobs").arguments(command)
    };
    release(&[]).run().await.expect_refusal();
    release(&["--force"]).run().await.expect_success();
    office.look_despite_warnings().await;
    let finals = "SELECT count(*) AS n FROM idempotency_key WHERE expires_at_ms IS NOT NULL";
    assert_eq!(case.database.number(finals).await, 0);
}

async fn an_approval_from_an_old_copy_confirms_nothing(case: &Case) {
    let office = Office::open(case).await;
    let id = office.waiting().await;
    office.rooms.decide(0, "booked");
    for (age, status) in [(700, "pending"), (500, "confirmed")] {
        office.rooms.state().age = age;
        office.look_despite_warnings().await;
        assert_eq!(office.status(&id).await, status);
    }
}

/// The copy stands for an earlier booking of this reference, whose id the system has used again.
async fn an_old_copy_of_an_ended_booking_refuses_nothing(case: &Case) {
    let office = Office::open(case).await;
    let id = office.waiting().await;
    office.rooms.state().age = 700;
    office.rooms.decide(0, "cancelled");
    office.rooms.lag();
    office.rooms.decide(0, "booked");
    office.look_despite_warnings().await;
    assert_eq!(office.status(&id).await, "pending");
    office.rooms.state().search = None;
    office.rooms.state().age = 0;
    office.look().await;
    office.book().await.expect_reserved();
}

async fn no_ticket_or_refresh_comes_from_an_old_copy(case: &Case) {
    let office = Office::open(case).await;
    let id = office.confirmed().await;
    for (age, status) in [(700, 503), (500, 200)] {
        office.rooms.state().age = age;
        let ticket = office.service.get(&format!("/reservations/{id}/booking")).await;
        let refresh = office.service.request("POST", &format!("/reservations/{id}/refresh")).await;
        assert_eq!((ticket.status, refresh.status), (status, status));
    }
}
