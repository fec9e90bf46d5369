//! Tests in which a worker changes or cancels a reservation. It may send such a request again as
//! often as it likes.

use std::time::Instant;

use entity::key::State;
use entity::tables::reservation::{Reservation, Status};
use jobs::booking::Refusal;
use jobs::booking::adapter::Fault;
use jobs::engine::settle::Outcome;
use jobs::engine::settle::policy::Trigger;

use super::booking::{NO_BOOKING, respond, respond_with_headers};
use super::world::{
    BOTH, DEDUPLICATION, JOB, LOOKUP, NEITHER, SETTLES_AFTER_MS, World, booking_json, is_completed,
    start_worker,
};

/// Responds to the lookup that precedes each call.
async fn show(world: &mut World, reservation: &Reservation) {
    world.booking.respond(&[(200, &booking_json(&reservation.id, 1))]).await;
}

#[tokio::test]
async fn a_successful_change_updates_the_reservation() {
    for (capabilities, first, busy) in
        [(NEITHER, None, false), (NEITHER, Some(500), true), (BOTH, Some(500), false)]
    {
        let mut world = World::new().await;
        let before = world.confirmed_reservation().await;
        let leased = world.claim_change(&before, 7).await;
        let claimed_at_ms = leased.record.created_at_ms;
        let worker = start_worker(world.settler(capabilities), leased, Trigger::Request);
        for status in first.into_iter().chain([204]) {
            if capabilities.lookup {
                show(&mut world, &before).await;
            }
            world.booking.respond(&[(status, if status == 204 { "" } else { "{}" })]).await;
        }
        if capabilities.lookup {
            world.booking.respond(&[(200, &booking_json(&before.id, 7))]).await;
        }
        assert!(is_completed(&worker.await.unwrap(), 200));
        let after = world.reservation(&before.id).await.unwrap();
        assert_eq!(
            (after.details.quantity, after.version, after.updated_at_ms),
            (7, 2, claimed_at_ms)
        );
        // Without deduplication, a first call that takes effect late would undo the next change. So
        // the reservation stays busy until then.
        assert_eq!(after.busy_for_ms.is_some(), busy, "{capabilities:?} {first:?}");
        if let Some(busy_for_ms) = after.busy_for_ms {
            let wait_ms = 4 * SETTLES_AFTER_MS;
            assert!((wait_ms - 5000..=wait_ms).contains(&busy_for_ms), "{busy_for_ms}");
        }
    }
}

/// A gateway may answer 200 with anything. If that counted, the reservation would change here and
/// not there.
#[tokio::test]
async fn a_200_without_our_booking_confirms_nothing() {
    for cancels in [false, true] {
        let mut world = World::new().await;
        let before = world.confirmed_reservation().await;
        let leased = if cancels {
            world.claim_cancellation(&before).await
        } else {
            world.claim_change(&before, 7).await
        };
        let worker = start_worker(world.settler(DEDUPLICATION), leased, Trigger::Request);
        let other = booking_json("01980000-0000-7000-8000-000000000000", 7);
        let ours_in_capitals = booking_json(&before.id.to_uppercase(), 7);
        for body in ["", "<html>Welcome</html>", r#"{"status":"ok"}"#, &other, &ours_in_capitals] {
            assert!(!worker.is_finished());
            world.booking.respond(&[(200, body)]).await;
        }
        assert!(is_completed(&worker.await.unwrap(), if cancels { 204 } else { 200 }));
        assert_eq!(world.booking.methods(), [if cancels { "DELETE" } else { "PATCH" }; 5]);
    }
}

#[tokio::test]
async fn after_a_refused_change_the_lookup_decides() {
    for (found_quantity, status, quantity) in [(1, 422, 1), (7, 200, 7)] {
        let mut world = World::new().await;
        let before = world.confirmed_reservation().await;
        let leased = world.claim_change(&before, 7).await;
        let worker = start_worker(world.settler(LOOKUP), leased, Trigger::Request);
        show(&mut world, &before).await;
        world
            .booking
            .respond(&[(409, "{}"), (200, &booking_json(&before.id, found_quantity))])
            .await;
        assert!(
            is_completed(&worker.await.unwrap(), status),
            "the lookup found quantity {found_quantity}"
        );
        assert_eq!(world.reservation(&before.id).await.unwrap().details.quantity, quantity);
    }
}

/// The lookup finds neither the old nor the new quantity. Either the booking system rounds it, or
/// someone else changed the booking.
#[tokio::test]
async fn if_the_lookup_does_not_decide_only_the_refusal_of_a_first_send_is_trusted() {
    for (sent_ms_ago, is_refused) in [(None, true), (Some(SETTLES_AFTER_MS + 1000), false)] {
        let mut world = World::new().await;
        let before = world.confirmed_reservation().await;
        let leased = world.claim_change(&before, 7).await;
        let leased = world.take_over(&leased, sent_ms_ago).await;
        let worker = start_worker(world.settler(LOOKUP), leased.clone(), JOB);
        show(&mut world, &before).await;
        world.booking.respond(&[(409, "{}"), (200, &booking_json(&before.id, 4))]).await;
        let outcome = worker.await.unwrap();
        if is_refused {
            assert!(is_completed(&outcome, 422));
        } else {
            assert_eq!(outcome, Outcome::Pending);
            assert!(matches!(
                world.state(&leased).await,
                State::OutcomeUnknown { next_check_at_ms: Some(_) }
            ));
        }
        assert_eq!(world.reservation(&before.id).await.unwrap().version, 1);
    }
}

#[tokio::test]
async fn a_refused_change_is_sent_again_while_an_earlier_send_may_take_effect() {
    let mut world = World::new().await;
    let before = world.confirmed_reservation().await;
    let leased = world.claim_change(&before, 7).await;
    let worker = start_worker(world.settler(NEITHER), leased, Trigger::Request);
    let responses = [(500, "{}"), (409, "{}"), (429, "{}"), (204, "")];
    let ends = async { assert!(is_completed(&worker.await.unwrap(), 200)) };
    tokio::join!(world.booking.respond(&responses), ends);
    assert_eq!(world.booking.methods(), ["PATCH"; 4]);
}

#[tokio::test]
async fn without_lookup_the_refusal_of_a_change_is_stored() {
    let mut world = World::new().await;
    let before = world.confirmed_reservation().await;
    let leased = world.claim_change(&before, 7).await;
    let worker = start_worker(world.settler(NEITHER), leased, Trigger::Request);
    world.booking.respond(&[(422, "{}")]).await;
    assert!(is_completed(&worker.await.unwrap(), 422));
}

#[tokio::test]
async fn a_refused_change_counts_as_an_unknown_call_if_its_lookup_is_inconclusive() {
    let mut world = World::new().await;
    let before = world.confirmed_reservation().await;
    let leased = world.claim_change(&before, 7).await;
    let worker = start_worker(world.settler(LOOKUP), leased.clone(), JOB);
    show(&mut world, &before).await;
    world.booking.respond(&[(422, "{}"), (500, "{}")]).await;
    assert_eq!(worker.await.unwrap(), Outcome::Pending);
    let record = world.record(&leased).await.unwrap();
    assert!(
        record.maybe_sent_until_ms.is_some(),
        "the refusal may answer a copy of a send that took effect"
    );
}

#[tokio::test]
async fn a_change_is_refused_if_there_is_no_booking() {
    let mut world = World::new().await;
    let before = world.confirmed_reservation().await;
    let leased = world.claim_change(&before, 7).await;
    let worker = start_worker(world.settler(LOOKUP), leased, Trigger::Request);
    show(&mut world, &before).await;
    world.booking.respond(&[(404, NO_BOOKING), (404, NO_BOOKING)]).await;
    assert!(is_completed(&worker.await.unwrap(), 422));
    assert_eq!(world.reservation(&before.id).await.unwrap().details.quantity, 1);
}

#[tokio::test]
async fn a_change_without_effect_unclaims_its_key() {
    let mut world = World::new().await;
    let before = world.confirmed_reservation().await;
    let leased = world.claim_change(&before, 7).await;
    let worker = start_worker(world.settler(BOTH), leased.clone(), Trigger::Request);
    show(&mut world, &before).await;
    world.booking.respond(&[(429, "{}"), (429, "{}")]).await;
    assert_eq!(worker.await.unwrap(), Outcome::Unclaimed(Fault::Busy { retry_after_s: 1 }));
    assert_eq!(world.record(&leased).await, None);
}

#[tokio::test]
async fn the_release_job_sends_an_unknown_change_once_and_schedules_a_recheck() {
    for first in [true, false] {
        let mut world = World::new().await;
        let before = world.confirmed_reservation().await;
        let leased = world.claim_change(&before, 7).await;
        let leased = world.take_over(&leased, (!first).then_some(0)).await;
        let worker = start_worker(world.settler(NEITHER), leased.clone(), JOB);
        world.booking.respond(&[(500, "{}")]).await;
        assert_eq!(worker.await.unwrap(), Outcome::Pending);
        assert_eq!(world.booking.methods(), ["PATCH"]);
        assert!(matches!(
            world.state(&leased).await,
            State::OutcomeUnknown { next_check_at_ms: Some(_) }
        ));
    }
}

#[tokio::test]
async fn a_cancellation_succeeds_if_the_booking_is_gone() {
    for status in [204, 404, 409] {
        let mut world = World::new().await;
        let before = world.confirmed_reservation().await;
        let leased = world.claim_cancellation(&before).await;
        let worker = start_worker(world.settler(LOOKUP), leased, Trigger::Request);
        show(&mut world, &before).await;
        world
            .booking
            .respond(&[(status, if status == 204 { "" } else { NO_BOOKING }), (404, NO_BOOKING)])
            .await;
        assert!(is_completed(&worker.await.unwrap(), 204), "{status}");
        let after = world.reservation(&before.id).await.unwrap();
        assert_eq!((after.status, after.version), (Status::Cancelled, 2));
    }
}

/// The key expires immediately, so the next `DELETE` asks the booking system again.
#[tokio::test]
async fn a_refused_cancellation_is_not_stored() {
    let mut world = World::new().await;
    let before = world.confirmed_reservation().await;
    let leased = world.claim_cancellation(&before).await;
    let worker = start_worker(world.settler(LOOKUP), leased.clone(), Trigger::Request);
    show(&mut world, &before).await;
    world.booking.respond(&[(409, "{}"), (200, &booking_json(&before.id, 1))]).await;
    assert_eq!(worker.await.unwrap(), Outcome::CancellationRefused(Refusal::with_status(409)));
    assert_eq!(world.reservation(&before.id).await.unwrap().status, Status::Confirmed);
    assert!(world.record(&leased).await.unwrap().is_expired());
}

/// The process has never seen `Age`, so it does not delay the lookup after its call.
#[tokio::test]
async fn an_absence_that_was_cached_before_the_call_overrules_no_refused_cancellation() {
    let mut world = World::new().await;
    let before = world.confirmed_reservation().await;
    let leased = world.claim_cancellation(&before).await;
    let mut worker = start_worker(world.settler(LOOKUP), leased, Trigger::Request);
    show(&mut world, &before).await;
    let cancellation = world.booking.next_request().await;
    let cached_at = Instant::now();
    respond(cancellation, 409, "{}").await;
    let lookup = world.booking.next_request().await;
    let age = format!("Age: {}\r\n", cached_at.elapsed().as_secs());
    respond_with_headers(lookup, 404, &age, NO_BOOKING).await;
    let outcome = loop {
        tokio::select! {
            outcome = &mut worker => break outcome.unwrap(),
            () = show(&mut world, &before) => {}
        }
    };
    assert_eq!(outcome, Outcome::CancellationRefused(Refusal::with_status(409)));
}

#[tokio::test]
async fn a_worker_that_lost_its_lease_stores_no_change() {
    let mut world = World::new().await;
    let before = world.confirmed_reservation().await;
    let leased = world.claim_change(&before, 7).await;
    let worker = start_worker(world.settler(NEITHER), leased, Trigger::Request);
    let request = world.booking.next_request().await;
    world.execute(
        "UPDATE idempotency_key SET lease_token = 'other' WHERE operation = 'changeReservation'"
    ).await;
    respond(request, 204, "").await;
    assert_eq!(worker.await.unwrap(), Outcome::LeaseLost);
    assert_eq!(world.reservation(&before.id).await.unwrap(), before);
}

/// Otherwise the caller learns only that it was refused.
#[tokio::test]
async fn a_change_that_is_refused_with_404_says_why() {
    let mut world = World::new().await;
    let before = world.confirmed_reservation().await;
    let worker =
        start_worker(world.settler(LOOKUP), world.claim_change(&before, 7).await, Trigger::Request);
    show(&mut world, &before).await;
    world
        .booking
        .respond(&[(404, r#"{"code":"not_available","message":"It is over"}"#), (404, NO_BOOKING)])
        .await;
    let Outcome::Completed(response) = worker.await.unwrap() else { panic!("it is refused") };
    let body = String::from_utf8(response.body.clone()).unwrap();
    assert!(body.contains(r#""reason":"not_available","reason_text":"It is over""#), "{body}");
}
