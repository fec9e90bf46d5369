//! Without `[find]`, an operator enters a booking id that belongs to another reservation.

use super::TutorialFile::{CancelById, Deduplication};
use super::{OwnSystem, Trouble, expect_failure, request};
use crate::support::prelude::*;

tests!(both [
    the_id_of_a_confirmed_reservation_is_refused,
    an_id_that_only_looks_like_another_is_refused_wherever_it_is_entered,
    the_id_of_a_cancelled_reservation_passes_only_if_it_is_forced,
] sqlite [
    a_list_settles_only_the_ids_that_have_one_owner,
    after_the_advice_on_two_mixed_up_keys_each_guest_cancels_their_own_booking,
]);

/// Confirms the booking 1, and leaves `unknown` further bookings to an operator. Returns the ids of
/// all reservations, oldest first.
async fn book(system: &OwnSystem<'_>, unknown: usize) -> (Service, Vec<String>) {
    let case = system.case;
    let service = system.program("api", &[]).set("SCHEDULER", "off").start().await;
    service.post(&case.key(), &request()).await.expect_reserved();
    for _ in 0..unknown {
        system.state().troubles.push_back(Trouble::StatusAfterEffect(502));
        assert!(!service.post(&case.key(), &request()).await.is_final());
    }
    system.cron(&[]).await;
    let ids = "SELECT reference AS name FROM idempotency_key ORDER BY created_at_ms";
    (service, case.database.texts(ids).await)
}

async fn attempt(service: &Service, id: &str) -> Value {
    service.get(&format!("/operator/keys/{id}")).unchecked().await.json()["key"]["attempt"].clone()
}

fn resolve(id: &str, booking_id: u32) -> String {
    format!("keys resolve {id} --booking-id {booking_id} --reason seen")
}

async fn the_id_of_a_confirmed_reservation_is_refused(case: &Case) {
    let system = OwnSystem::start(case, CancelById).await;
    let (service, ids) = book(&system, 1).await;
    let mistyped = resolve(&ids[1], 1);
    let refused = system.run(&mistyped, &[]).await;
    expect_failure(&refused, &ids[0]);
    expect_failure(&refused, "--force");
    let without_settings = case.program("reservation-ctl").arguments(mistyped.split(' '));
    expect_failure(&without_settings.run().await, "BOOKING_URL is not set");

    let body =
        json!({"booking_id": "1 ", "reason": "seen", "attempt": attempt(&service, &ids[1]).await});
    let in_console = service.request("POST", &format!("/operator/keys/{}/resolve", ids[1]));
    let refused = in_console.json(&body).unchecked().await;
    assert!(refused.status == 400 && refused.text().contains(&ids[0]), "{refused:?}");

    system.run(&resolve(&ids[1], 2), &[]).await.expect_success();
    service.delete(&ids[1]).until_final().await.expect_no_content();
    assert_eq!(system.calls().pop().unwrap(), "DELETE /bookings/2/");
}

async fn a_list_settles_only_the_ids_that_have_one_owner(case: &Case) {
    let system = OwnSystem::start(case, CancelById).await;
    let (service, ids) = book(&system, 4).await;
    let mut list = vec!["reference,booking_id".to_owned()];
    let mut keys = Vec::new();
    for (id, booking_id) in ids[1..].iter().zip(["1", "3", "03", "5"]) {
        // An export may have several rows for one booking.
        list.extend(vec![format!("{id},{booking_id}"); 2]);
        let attempt = attempt(&service, id).await;
        keys.push(json!({"reference": id, "booking_id": booking_id, "attempt": attempt}));
    }
    let body = json!({"keys": keys, "reason": "list", "dry_run": true});
    let results = service.request("POST", "/operator/settle").json(&body).unchecked().await.json();
    let named = [0, 1, 2, 3].map(|at| results[at]["cause"]["value"].as_str());
    assert_eq!(named, [Some(&*ids[0]), Some(&ids[3]), Some(&ids[2]), None], "{results}");

    std::fs::write(case.folder().join("list.csv"), list.join("\n") + "\n").unwrap();
    let settled = system.run("keys settle --bookings list.csv --apply --reason list", &[]).await;
    assert!(settled.expect_success().stdout.contains(&ids[0]), "{settled:?}");
    let stored = "SELECT booking_id AS name FROM reservation ORDER BY 1";
    assert_eq!(case.database.texts(stored).await, ["1", "5"]);
}

async fn an_id_that_only_looks_like_another_is_refused_wherever_it_is_entered(case: &Case) {
    let system = OwnSystem::start(case, CancelById).await;
    let (service, ids) = book(&system, 2).await;
    system
        .run(&format!("keys resolve {} --booking-id BK-1001 --reason seen", ids[1]), &[])
        .await
        .expect_success();
    let (key, attempt) = (&ids[2], attempt(&service, &ids[2]).await);
    let numbers = ["１", "01", "1\u{200b}"].map(|entered| (entered, &ids[0]));
    let texts = ["bk-1001", "#BK-1001", "BK-\u{200b}1001"].map(|entered| (entered, &ids[1]));
    for (entered, owner) in numbers.into_iter().chain(texts) {
        let command = format!("keys resolve {key} --booking-id {entered} --reason seen");
        expect_failure(&system.run(&command, &[]).await, owner);

        let list = format!("reference,booking_id\n{key},{entered}\n");
        std::fs::write(case.folder().join("list.csv"), list).unwrap();
        let listed = system.run("keys settle --bookings list.csv --apply --reason list", &[]).await;
        assert!(listed.expect_success().stdout.contains(owner), "{entered}: {listed:?}");

        let one = json!({"booking_id": entered, "attempt": attempt});
        let alone = service.request("POST", &format!("/operator/keys/{key}/resolve"));
        let alone = alone.json(&changed(&one, json!({"reason": "seen"}))).unchecked().await.json();
        let many = json!({"keys": [changed(&one, json!({"reference": key}))], "reason": "seen"});
        let many = service.request("POST", "/operator/settle").json(&many).unchecked().await.json();
        let cause = json!({"code": "booking_id_taken", "value": owner});
        assert_eq!([&alone["cause"], &many[0]["cause"]], [&cause; 2], "{entered}");
    }
    system.run(&resolve(key, 10), &[]).await.expect_success();
}

async fn after_the_advice_on_two_mixed_up_keys_each_guest_cancels_their_own_booking(case: &Case) {
    let system = OwnSystem::start(case, CancelById).await;
    let (service, ids) = book(&system, 2).await;
    for (row, id) in system.state().rows.iter_mut().zip(&ids) {
        row["guest"] = id.as_str().into();
    }
    system.run(&resolve(&ids[1], 3), &[]).await.expect_success();
    expect_failure(&system.run(&resolve(&ids[2], 3), &[]).await, "swap the contents");
    for (at, id) in [(1, &ids[2]), (2, &ids[1])] {
        system.state().rows[at]["guest"] = id.as_str().into();
    }
    system.run(&resolve(&ids[2], 2), &[]).await.expect_success();
    service.delete(&ids[1]).until_final().await.expect_no_content();
    let guests = Vec::from_iter(system.state().rows.iter().map(|row| row["guest"].clone()));
    assert_eq!(guests, [&*ids[0], &*ids[2]]);
}

async fn the_id_of_a_cancelled_reservation_passes_only_if_it_is_forced(case: &Case) {
    let system = OwnSystem::start(case, CancelById).await;
    let (service, ids) = book(&system, 2).await;
    service.delete(&ids[0]).until_final().await.expect_no_content();
    // Once a confirmed reservation has the id too, the refusal names that one.
    for (owner, status) in [(0, "cancelled"), (1, "confirmed")] {
        let command = resolve(&ids[owner + 1], 1);
        let named = format!("the {status} reservation {}", ids[owner]);
        expect_failure(&system.run(&command, &[]).await, &named);
        system.run(&(command + " --force"), &[]).await.expect_success();
    }
    service.kill_9();

    // This file does not say `reuses_ids = false`.
    let system = OwnSystem { file: Deduplication, ..system };
    let edits = [("\"24h\"", "false")];
    let service = system.program("api", &edits).start().await;
    let key = case.key();
    system.kill_during(&service, service.post(&key, &request())).await;
    system.cron(&edits).await;
    expect_failure(&system.run(&resolve(&key, 1), &edits).await, "has this booking id already");
}
