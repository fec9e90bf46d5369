//! After a restore, `keys park` leaves the unsettled keys of the backup to a person.

use crate::booking_systems::adapters::{SYSTEMS, Supplier};
use crate::support::prelude::*;
use crate::support::service::Setup;

tests!(both [
    a_restored_202_that_was_booked_again_is_not_sent,
    a_restored_change_does_not_undo_a_later_one,
    a_restored_order_that_was_booked_under_a_second_uuid_is_adopted,
    every_unsettled_creation_and_change_is_parked_and_no_other_key,
    a_list_does_not_end_a_restored_cancellation,
    a_parked_change_hides_no_difference,
    a_restored_202_may_have_been_booked_and_cancelled,
]);

const TABLES: [&str; 2] = ["idempotency_key", "reservation"];

async fn back_up(case: &Case) {
    for table in TABLES {
        case.database.execute(&format!("CREATE TABLE old_{table} AS SELECT * FROM {table}")).await;
    }
}

/// Also parks the keys, and lets every time pass.
async fn restore(case: &Case) -> String {
    for table in TABLES {
        let copy = format!("INSERT INTO {table} SELECT * FROM old_{table}");
        for statement in [format!("DELETE FROM {table}"), copy, format!("DROP TABLE old_{table}")] {
            case.database.execute(&statement).await;
        }
    }
    case.database.execute("DELETE FROM booking_reference").await;
    let parked = ctl(case.program("reservation-ctl"), "keys park").await;
    case.expire_leases().await;
    parked
}

async fn ctl(setup: Setup, words: &str) -> String {
    setup.arguments(words.split(' ')).run().await.expect_success().stdout.clone()
}

/// The 202s of this server wait for a slot that does not come.
async fn stalled(case: &Case, setup: Setup, first: &Value) -> (Service, Reply) {
    let service = setup.set("SCHEDULER", "off").set("BOOKING_RATE", "1/h").start().await;
    let made = service.post(&case.key(), first).await.expect_reserved();
    (service, made)
}

async fn a_restored_202_that_was_booked_again_is_not_sent(case: &Case) {
    case.use_short_timeouts();
    let upstream = case.upstream_with(true, false).await;
    let (key, body) = (case.key(), changed(&case.body(), json!({"client_reference": "17"})));
    let (service, _) = stalled(case, case.api(&upstream), &case.body()).await;
    let id = service.post(&key, &body).prefer("respond-async").unchecked().await.id();
    service.kill_9();
    back_up(case).await;
    // The key was given up, and its caller has booked again under another reference.
    case.database.execute("DELETE FROM idempotency_key WHERE state = 'in_progress'").await;
    service.restart().await;
    let again = service.post(&key, &body).unchecked().await.expect_created();
    service.kill_9();

    assert!(restore(case).await.contains("1 keys are parked"));
    let jobs = || case.jobs(&upstream).set("ON_ABSENT", "rebook");
    let left = ctl(jobs(), "keys look-again --all --reason r").await;
    assert!(left.contains("left: the key was parked") && left.contains("0 keys are"), "{left}");
    // As `look-again` of 0.6.0 leaves it.
    case.database.execute("UPDATE idempotency_key SET next_look_at_ms = parked_at_ms").await;
    ctl(jobs(), "--once").await;
    service.restart().await;
    service.post(&key, &body).unchecked().await.expect_problem(409, "outcome-unknown");
    assert_eq!(upstream.posts(&body).len(), 1);
    case.database.execute("UPDATE idempotency_key SET next_look_at_ms = NULL").await;
    let listed = ctl(jobs(), "attention list").await;
    assert!([&id, "local", " 17 ", "parked"].iter().all(|it| listed.contains(it)), "{listed}");

    let release = format!("keys release {id} --reason r");
    let early = jobs().set("ABSENT_AFTER", "1h").arguments(release.split(' ')).run().await;
    assert!(early.expect_refusal().stderr.contains("may still reach"), "it counts as just sent");
    let item = body["item_code"].as_str().unwrap();
    let (new, booking) = (again["id"].as_str().unwrap(), again["booking_id"].as_str().unwrap());
    case.database
        .execute(&format!(
            "INSERT INTO reservation (id, account, status, item_code, quantity, reserved_by, \
             booking_id, created_at_ms, updated_at_ms, client_reference) \
             VALUES ('{new}', 'local', 'confirmed', '{item}', 1, 'hanako', '{booking}', 1, 1, '17')"
        ))
        .await;
    case.end_in_flight_window("state = 'outcome_unknown'").await;
    assert!(ctl(jobs(), &release).await.contains("its caller had a 202"));
    let listed = ctl(jobs(), "attention list").await;
    assert!(listed.contains(&format!("has the reservation {new}")), "{listed}");
    assert!(!listed.contains("again"), "{listed}");
}

async fn a_restored_change_does_not_undo_a_later_one(case: &Case) {
    let upstream = case.upstream().await;
    let body = changed(&case.body(), json!({"client_reference": "17"}));
    let (service, made) = stalled(case, case.api(&upstream), &body).await;
    let (id, key) = (made.id(), case.key());
    let change = service.patch(&id, &key, "*", &json!({"quantity": 2})).unchecked();
    assert_eq!(change.prefer("respond-async").await.status, 202);
    service.kill_9();
    back_up(case).await;
    case.expire_leases().await;
    ctl(case.jobs(&upstream), "--once").await;
    let service = case.api(&upstream).set("SCHEDULER", "off").start().await;
    assert_eq!(service.patch(&id, &case.key(), "*", &json!({"quantity": 3})).await.status, 200);
    service.kill_9();

    let parked = restore(case).await;
    ctl(case.jobs(&upstream), "--once").await;
    assert_eq!(upstream.requests("PATCH").len(), 2);
    let listed = ctl(case.jobs(&upstream), "attention list").await;
    assert!(listed.contains(&format!("change of {id}")) && listed.contains(" 17 "), "{listed}");
    case.end_in_flight_window("state = 'outcome_unknown'").await;
    let reference = parked.lines().nth(1).unwrap().split(' ').next().unwrap();
    let resolve = format!("keys resolve {reference} --not-booked --reason r");
    assert!(ctl(case.jobs(&upstream), &resolve).await.contains("is completed"));
}

async fn a_restored_order_that_was_booked_under_a_second_uuid_is_adopted(case: &Case) {
    let supplier = Supplier::start(case, SYSTEMS[1]).await;
    let order = json!({
        "item_code": "ROOM-101", "quantity": 1, "reserved_by": "hanako", "client_reference": "17"
    });
    // Another request takes the only slot.
    let setup = supplier.api(case).set("SCHEDULER", "off").set("BOOKING_RATE", "1/h");
    let service = setup.start().await;
    let first = changed(&order, json!({"client_reference": null, "reserved_by": "other"}));
    assert_eq!(service.post(&case.key(), &first).prefer("respond-async").await.status, 202);
    let ensure = || service.request("POST", "/reservations/ensure").json(&order).unchecked();
    let id = ensure().prefer("respond-async").await.id();
    service.kill_9();
    case.database.execute(&format!("DELETE FROM idempotency_key WHERE reference <> '{id}'")).await;
    back_up(case).await;
    let uuid = case.key();
    let replace = format!(
        "INSERT INTO booking_reference (reference, reservation_id, created_at_ms) \
         VALUES ('{uuid}', '{id}', 9000000000000)"
    );
    case.database.execute(&replace).await;
    case.expire_leases().await;
    let jobs = || supplier.program(case, "jobs").set("BOOKING_TIMEOUT", "20s");
    ctl(jobs(), "--once").await;
    let booking = case.database.texts("SELECT booking_id AS name FROM reservation").await.remove(0);

    restore(case).await;
    ctl(jobs(), "--once").await;
    let service = supplier.api(case).start().await;
    let cancel =
        || service.request("POST", "/reservations/cancel").json(&json!({"client_reference": "17"}));
    cancel().await.expect_problem(503, "outcome-pending");
    let list = case.folder().join("list.csv");
    std::fs::write(&list, format!("reference,booking_id\n{id},{booking}\n")).unwrap();
    let compared = ctl(jobs(), &format!("bookings compare {}", list.display())).await;
    assert!(compared.contains("parked; adopt it for local\n1 compared, 1 need"), "{compared}");
    let adopt = format!("keys adopt {id} --booking-id {booking} --account local --reason r");
    ctl(jobs(), &format!("{adopt} --booking-reference {uuid}")).await;
    assert_eq!(cancel().until_final().await.status, 204);
    assert_eq!(supplier.guests(&service).await["hanako"], (0, 0));
}

async fn every_unsettled_creation_and_change_is_parked_and_no_other_key(case: &Case) {
    let upstream = case.upstream().await;
    let (service, made) = stalled(case, case.api(&upstream), &case.body()).await;
    let mut ids = Vec::new();
    for _ in 0..5 {
        ids.push(service.post(&case.key(), &case.body()).prefer("respond-async").await.id());
    }
    service.kill_9();
    let idle = "lease_until_ms = NULL, lease_ended_at_ms = NULL";
    for (id, state) in ids.iter().zip([
        format!("state = 'outcome_unknown', next_look_at_ms = 1, {idle}"),
        format!("state = 'released', next_look_at_ms = 1, {idle}"),
        format!("state = 'released', expires_at_ms = 9000000000000, {idle}"),
        format!("operation = 'cancelReservation', reservation_id = '{}'", made.id()),
    ]) {
        let set = format!("UPDATE idempotency_key SET {state} WHERE reference = '{id}'");
        case.database.execute(&set).await;
    }
    let parked = "SELECT reference AS name FROM idempotency_key WHERE state = 'outcome_unknown' \
         AND next_look_at_ms IS NULL AND maybe_sent_until_ms >= created_at_ms ORDER BY reference";
    let tried = ctl(case.program("reservation-ctl"), "keys park --dry-run").await;
    assert!(tried.contains("3 keys would be parked"), "{tried}");
    assert_eq!(case.database.texts(parked).await, [""; 0]);
    ctl(case.program("reservation-ctl"), "keys park").await;
    assert_eq!(case.database.texts(parked).await, [0, 1, 4].map(|at| ids[at].clone()));
    let audit = "SELECT count(*) AS n FROM operator_action WHERE said = 'parked'";
    assert_eq!(case.database.number(audit).await, 3);
}

/// Writes `list.csv` with one booking.
fn export(case: &Case, made: &Reply, status: &str, quantity: u8) {
    let row = format!("{},{},{status},{quantity}", made.id(), made.json()["booking_id"]);
    let list = format!("reference,booking_id,status,quantity\n{row}\n");
    std::fs::write(case.folder().join("list.csv"), list).unwrap();
}

async fn a_list_does_not_end_a_restored_cancellation(case: &Case) {
    case.use_short_timeouts();
    let upstream = case.upstream().await;
    let setup = case.api(&upstream).set("SCHEDULER", "off").set("ANSWER_WITHIN", "3s");
    let service = setup.start().await;
    let made = service.post(&case.key(), &case.body()).await.expect_reserved();
    upstream.on_change([vec![Status(502)]]);
    assert_eq!(service.delete(&made.id()).await.status, 503);
    service.kill_9();
    case.expire_leases().await;
    case.jobs(&upstream).arguments(["--once"]).run().await;
    back_up(case).await;
    restore(case).await;
    case.end_in_flight_window("state = 'outcome_unknown'").await;
    export(case, &made, "confirmed", 1);
    let at = made.json()["created_at"].as_str().unwrap().to_owned();
    let settle =
        format!("keys settle --bookings list.csv --complete --listed-at {at} --apply --reason r");
    let settled = ctl(case.jobs(&upstream), &settle).await;
    assert!(settled.contains("keeps sending the cancellation"), "{settled}");
    upstream.on_change([]);
    ctl(case.jobs(&upstream), "keys look-again --all --reason r").await;
    ctl(case.jobs(&upstream), "--once").await;
    assert!(upstream.bookings()[0].cancelled);
}

async fn a_parked_change_hides_no_difference(case: &Case) {
    let upstream = case.upstream().await;
    let (service, made) = stalled(case, case.api(&upstream), &case.body()).await;
    let change = service.patch(&made.id(), &case.key(), "*", &json!({"quantity": 2}));
    assert_eq!(change.prefer("respond-async").await.status, 202);
    service.kill_9();
    let compare = async |status: &str, quantity: u8| {
        export(case, &made, status, quantity);
        ctl(case.jobs(&upstream), "bookings compare list.csv").await
    };
    assert_eq!(compare("confirmed", 2).await, "1 compared, 0 need attention\n");
    ctl(case.jobs(&upstream), "keys park").await;
    assert!(compare("cancelled", 1).await.starts_with(&format!("cancelled  {}", made.id())));
    assert!(compare("confirmed", 6).await.contains("quantity 6  here 1"));
}

async fn a_restored_202_may_have_been_booked_and_cancelled(case: &Case) {
    let upstream = case.upstream().await;
    let (service, _) = stalled(case, case.api(&upstream), &case.body()).await;
    let id = service.post(&case.key(), &case.body()).prefer("respond-async").await.id();
    service.kill_9();
    back_up(case).await;
    case.expire_leases().await;
    ctl(case.jobs(&upstream), "--once").await;
    ctl(case.jobs(&upstream), &format!("reservations cancel {id} --reason r")).await;

    restore(case).await;
    case.end_in_flight_window("state = 'outcome_unknown'").await;
    ctl(case.jobs(&upstream), &format!("keys release {id} --reason r")).await;
    let listed = ctl(case.jobs(&upstream), "attention list").await;
    assert!(listed.contains("still wants it") && !listed.contains("again"), "{listed}");
}
