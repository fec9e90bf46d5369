//! A process without `BOOKING_PARTIAL_PATCH` sends no change through our own protocol, whoever has
//! claimed it.

use super::set_fields::crash_during;
use crate::support::appointment::Appointment;
use crate::support::prelude::*;

tests!(both [
    a_new_change_is_refused_before_its_claim,
    an_unsent_change_gets_a_stored_refusal,
    a_lookup_settles_a_change_in_doubt_after_its_wait,
] sqlite [
    a_person_settles_a_change_that_no_lookup_shows,
    cron_sends_a_change_only_if_the_server_would,
]);

const SETTING: &str = "BOOKING_PARTIAL_PATCH";
const NO_SCHEDULER: (&str, &str) = ("SCHEDULER", "off");

/// Starts a server with the default, which the release job then follows.
async fn start_without_setting(case: &Case, booked: &Appointment<'_>) -> Service {
    case.api(&booked.upstream).unset(SETTING).set("SCHEDULER", "off").start().await
}

async fn release(case: &Case, booked: &Appointment<'_>) {
    case.jobs(&booked.upstream).arguments(["--once", "--job", "release"]).run().await;
}

async fn release_after_the_wait(case: &Case, booked: &Appointment<'_>) {
    let is_over = "UPDATE idempotency_key SET maybe_sent_until_ms = 1, next_look_at_ms = 1 \
         WHERE state = 'outcome_unknown'";
    case.database.execute(is_over).await;
    release(case, booked).await;
}

async fn state_of_change(case: &Case) -> Vec<String> {
    let states = "SELECT state AS name FROM idempotency_key WHERE operation = 'changeReservation'";
    case.database.texts(states).await
}

fn expect_refusal(reply: &Reply) {
    let text = reply.expect_problem(422, "booking-rejected").text();
    assert!(text.contains("booking check") && text.contains(SETTING), "{text}");
}

async fn a_new_change_is_refused_before_its_claim(case: &Case) {
    let booked = Appointment::book(case).await;
    let (key, change) = (case.key(), json!({"quantity": 2}));
    let done = booked.service.patch(&booked.id, &key, "*", &change).await;
    let service = start_without_setting(case, &booked).await;
    service.patch(&booked.id, &key, "*", &change).await.expect_replay_of(&done);

    let (key, change) = (case.key(), json!({"quantity": 3}));
    expect_refusal(&service.patch(&booked.id, &key, "*", &change).prefer("respond-async").await);
    assert_eq!((state_of_change(case).await.len(), booked.calls()), (1, [1, 1, 0]));
    case.ledger.new_life(&key);
    assert_eq!(booked.service.patch(&booked.id, &key, "*", &change).await.status, 200);
}

async fn an_unsent_change_gets_a_stored_refusal(case: &Case) {
    let booked = Appointment::book_under(case, &[NO_SCHEDULER], json!({}), Answer).await;
    booked.upstream.on_change([vec![Status(401)], vec![Answer]]);
    let change = booked.service.patch(&booked.id, &case.key(), "*", &json!({"quantity": 2}));
    assert_eq!(change.clone().prefer("respond-async").await.status, 202);
    case.wait_for_workers().await;
    let _latest = start_without_setting(case, &booked).await;
    eventually("the job refuses it", async || {
        release(case, &booked).await;
        (state_of_change(case).await == ["completed"]).then_some(())
    })
    .await;
    expect_refusal(&change.await);
    assert_eq!(booked.calls(), [1, 1, 0]);
}

/// Returns the key of a change whose call is in doubt, and the server that has followed.
async fn in_doubt(case: &Case, booked: &Appointment<'_>) -> (String, Service) {
    let key = crash_during(case, booked, &json!({"quantity": 2}), vec![Silence]).await;
    let service = case.api(&booked.upstream).unset(SETTING).set("ABSENT_AFTER", "10m");
    let service = service.set("SCHEDULER", "off").start().await;
    release(case, booked).await;
    assert_eq!(state_of_change(case).await, ["outcome_unknown"]);
    (key, service)
}

async fn a_lookup_settles_a_change_in_doubt_after_its_wait(case: &Case) {
    for (quantity, status) in [(1, 422), (2, 200)] {
        let case = &Case::new(case.engine).await;
        let booked = Appointment::book_under(case, &[NO_SCHEDULER], json!({}), Answer).await;
        let (key, service) = in_doubt(case, &booked).await;
        booked.staff_set(json!({"quantity": quantity}));
        release_after_the_wait(case, &booked).await;
        let reply = service.patch(&booked.id, &key, "*", &json!({"quantity": 2})).await;
        assert_eq!((reply.status, booked.calls()[1]), (status, 1), "{reply:?}");
        case.database.remove().await;
    }
}

async fn a_person_settles_a_change_that_no_lookup_shows(case: &Case) {
    let booked = Appointment::book_under(case, &[NO_SCHEDULER], json!({}), Answer).await;
    let _service = in_doubt(case, &booked).await;
    booked.upstream.on_lookup([booked.showing(json!({}))]);
    release_after_the_wait(case, &booked).await;
    case.database.execute("UPDATE server_settings SET booking_lookup = 0").await;
    release_after_the_wait(case, &booked).await;
    assert_eq!(state_of_change(case).await, ["outcome_unknown"]);
    assert_eq!(booked.calls()[1], 1);
}

async fn cron_sends_a_change_only_if_the_server_would(case: &Case) {
    for (of_server, of_cron, calls) in [(1, None, 2), (1, Some(false), 1), (0, Some(true), 1)] {
        let case = &Case::new(case.engine).await;
        let booked = Appointment::book_under(case, &[NO_SCHEDULER], json!({}), Answer).await;
        crash_during(case, &booked, &json!({"quantity": 2}), vec![Silence]).await;
        let noted = format!("UPDATE server_settings SET booking_partial_patch = {of_server}");
        case.database.execute(&noted).await;
        let cron = case.jobs(&booked.upstream).unset(SETTING).arguments(["--once"]);
        of_cron.into_iter().fold(cron, |cron, own| cron.set(SETTING, own)).run().await;
        assert_eq!(booked.calls()[1], calls, "{of_server} {of_cron:?}");
    }
}
