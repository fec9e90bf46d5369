//! Around a move, only the old booking system knows what has become of our earlier requests.

use super::other_origin::{crash_after_one_booking, run, start};
use crate::support::prelude::*;

tests!(sqlite [
    a_key_that_was_parked_before_a_move_is_looked_up_in_the_old_system,
    a_key_that_was_parked_without_a_move_is_still_called_not_booked,
    the_commands_warn_of_a_release_after_a_move,
    the_operator_api_warns_of_a_release_after_a_move,
    a_booking_from_the_old_system_is_entered_without_a_warning,
    only_the_attention_list_has_a_cancellation_that_got_401,
]);

async fn a_key_that_was_parked_before_a_move_is_looked_up_in_the_old_system(case: &Case) {
    let (old, new) = (case.upstream().await, case.upstream().await);
    crash_after_one_booking(case, &old).await;
    let id = old.bookings().remove(2).reference;
    run(case.jobs(&old), "keys park --reason move").await.expect_success();
    let lookup = format!("keys lookup {id}");
    let before_start = run(case.jobs(&new), &lookup).await;
    assert!(before_start.stderr.contains("ask the old booking system"), "{before_start:?}");

    let service = start(case.api(&new)).await;
    let listed = run(case.jobs(&new), "attention list").await;
    assert!(listed.stdout.contains("ask the old booking system"), "{listed:?}");
    let said = run(case.jobs(&new), &lookup).await.stdout;
    assert!(!said.contains("not booked") && said.contains("with the old settings"), "{said}");

    let said = run(case.jobs(&old), &lookup).await.stdout;
    let booking_id = said.trim().strip_prefix("booked as ").expect(&said);
    let resolve = format!("keys resolve {id} --booking-id {booking_id} --force --reason old");
    run(case.jobs(&new), &resolve).await.expect_success();
    assert_eq!(service.reservation(&id).await.json()["status"], "confirmed");
    assert_eq!((old.bookings().len(), new.bookings().len()), (3, 0));
}

async fn a_key_that_was_parked_without_a_move_is_still_called_not_booked(case: &Case) {
    let upstream = case.upstream().await;
    crash_after_one_booking(case, &upstream).await;
    run(case.jobs(&upstream), "keys park").await.expect_success();
    upstream.on_lookup([vec![Absent(404)]]);
    let lookup = format!("keys lookup {}", upstream.bookings()[2].reference);
    assert_eq!(run(case.jobs(&upstream), &lookup).await.stdout, "not booked\n");
}

/// Returns the new system, its server, and the references of two parked keys that have booked in
/// the old one.
async fn park_and_move(case: &Case) -> (Upstream, Service, [String; 2]) {
    let (old, new) = (case.upstream().await, case.upstream().await);
    crash_after_one_booking(case, &old).await;
    run(case.jobs(&old), "keys park --reason move").await.expect_success();
    case.end_in_flight_window("state = 'outcome_unknown'").await;
    let service = start(case.api(&new)).await;
    let first = old.bookings().remove(0);
    let list = format!("reference,booking_id\n{},{}\n", first.reference, first.booking_id);
    std::fs::write(case.folder().join("list.csv"), list).unwrap();
    (new, service, [1, 2].map(|n| old.bookings().remove(n).reference))
}

const LISTED_AT: &str = "2020-01-01T00:00:00Z";

async fn the_commands_warn_of_a_release_after_a_move(case: &Case) {
    let (new, _service, [id, _]) = park_and_move(case).await;
    for words in [
        format!("keys release {id} --reason checked --dry-run"),
        format!("keys release {id} --reason checked"),
        format!("keys settle --bookings list.csv --complete --listed-at {LISTED_AT}"),
    ] {
        let exit = run(case.jobs(&new), &words).await;
        let said = &exit.expect_success().stderr;
        assert!(said.contains("with the old settings") && said.contains("book twice"), "{exit:?}");
    }
}

async fn the_operator_api_warns_of_a_release_after_a_move(case: &Case) {
    let (_new, service, [one, other]) = park_and_move(case).await;
    let get =
        async |path: &str| service.get(&format!("/operator/keys/{path}")).unchecked().await.json();
    let post = |path: &str| service.request("POST", &format!("/operator/{path}")).unchecked();
    let by_list = post(&format!("settle/preview?complete_at={LISTED_AT}"))
        .header("Content-Type", "application/octet-stream")
        .bytes(std::fs::read(case.folder().join("list.csv")).unwrap());
    let mut replies = vec![get(&format!("{one}/booking")).await, by_list.await.json()[0].take()];
    for dry_run in [true, false] {
        let attempt = get(&one).await["key"]["attempt"].take();
        let body =
            json!({"reason": "r", "attempt": attempt, "not_booked": true, "dry_run": dry_run});
        replies.push(post(&format!("keys/{one}/resolve")).json(&body).await.json());
        let attempt = get(&other).await["key"]["attempt"].take();
        let decision = json!({"reference": other, "attempt": attempt, "not_booked": true});
        let body = json!({"reason": "r", "keys": [decision], "dry_run": dry_run});
        replies.push(post("settle").json(&body).await.json()[0].take());
    }
    for reply in replies {
        assert_eq!(reply["warning"]["code"], "parked_before_move", "{reply}");
    }
}

async fn a_booking_from_the_old_system_is_entered_without_a_warning(case: &Case) {
    let (new, _service, [id, _]) = park_and_move(case).await;
    let resolve = format!("keys resolve {id} --booking-id B-1 --force --reason old");
    let exit = run(case.jobs(&new), &resolve).await;
    assert!(!exit.expect_success().stderr.contains("was parked"), "{exit:?}");
}

async fn only_the_attention_list_has_a_cancellation_that_got_401(case: &Case) {
    let old = case.upstream().await;
    let service = start(case.api(&old)).await;
    let order = json!({"client_reference": "17"});
    let id = service.post(&case.key(), &changed(&case.body(), order.clone())).await.id();
    old.on_change([vec![Status(401)]]);
    assert_eq!(service.request("POST", "/reservations/cancel").json(&order).await.status, 502);
    service.kill_9();
    run(case.jobs(&old), "--once").await;
    let keys = run(case.jobs(&old), "keys list").await;
    assert!(!keys.expect_success().stdout.contains("cancelReservation"), "{keys:?}");
    let a_minute_passes = "UPDATE standing_booking SET listed_at_ms = listed_at_ms - 60000";
    case.database.execute(a_minute_passes).await;
    let listed = run(case.jobs(&old), "attention list").await;
    assert!(listed.stdout.contains(&id), "{listed:?}");

    old.on_change([vec![Answer]]);
    run(case.jobs(&old), &format!("reservations cancel {id} --reason move")).await.expect_success();
    assert!(old.bookings()[0].cancelled);
}
