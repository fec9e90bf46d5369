//! Tests in which a worker creates a reservation, for every response of the booking system, with
//! and without an earlier call whose effect is unknown.

use std::assert_matches;
use std::time::Duration;

use entity::key::State;
use jobs::booking::adapter::Fault;
use jobs::engine::settle::Outcome;
use jobs::engine::settle::policy::{Capabilities, Trigger};
use sea_orm::ConnectionTrait as _;

use super::booking::{NO_BOOKING, respond};
use super::world::{
    BOTH, DEDUPLICATION, JOB, LEASE_MS, LOOKUP, NEITHER, SETTLES_AFTER_MS, World, booking_json,
    is_completed, start_worker,
};

/// The release job, with `ON_ABSENT=rebook`.
const REBOOK: Trigger = Trigger::Recovery { rebook: true };

#[tokio::test]
async fn a_booking_is_stored_with_its_reservation() {
    let mut world = World::new().await;
    let leased = world.claim().await;
    let settler = world.settler(NEITHER);
    let worker = start_worker(settler.clone(), leased.clone(), Trigger::Request);
    world.booking.respond(&[(201, &booking_json(&leased.record.reference, 1))]).await;
    assert!(is_completed(&worker.await.unwrap(), 201));
    let metrics = settler.exposition().text(|_| {}).await;
    let counted =
        r#"attempts_total{operation="createReservation",outcome="completed",trigger="request"} 1"#;
    assert!(metrics.contains(counted), "{metrics}");
    let State::Completed { response, .. } = world.state(&leased).await else {
        panic!("not completed")
    };
    let reservation = world.reservation(&leased.record.reservation_id).await.unwrap();
    assert_eq!(
        response.location,
        Some(format!("http://localhost/reservations/{}", reservation.id))
    );
    assert_eq!(
        (reservation.booking_id.as_str(), reservation.version, reservation.details.quantity),
        ("BK-1", 1, 1)
    );
    assert_eq!(world.booking.methods(), ["POST"]);
}

#[tokio::test]
async fn a_refusal_is_stored_unless_a_lookup_finds_a_booking() {
    for (capabilities, lookup, status, methods) in [
        (NEITHER, None, 422, &["POST"][..]),
        (DEDUPLICATION, None, 422, &["POST"]),
        (BOTH, Some(404), 422, &["POST", "GET"]),
        (BOTH, Some(200), 201, &["POST", "GET"]),
    ] {
        let mut world = World::new().await;
        let leased = world.claim().await;
        let booking = booking_json(&leased.record.reference, 1);
        let worker = start_worker(world.settler(capabilities), leased, Trigger::Request);
        world.booking.respond(&[(409, "{}")]).await;
        if let Some(lookup) = lookup {
            world.booking.respond(&[(lookup, &booking)]).await;
        }
        assert!(is_completed(&worker.await.unwrap(), status), "{capabilities:?} {lookup:?}");
        assert_eq!(world.booking.methods(), methods);
    }
}

#[tokio::test]
async fn a_request_repeats_an_inconclusive_lookup_after_a_refusal() {
    let mut world = World::new().await;
    let leased = world.claim().await;
    let worker = start_worker(world.settler(LOOKUP), leased, Trigger::Request);
    world.booking.respond(&[(409, "{}"), (500, "{}"), (200, "[]"), (404, NO_BOOKING)]).await;
    assert!(is_completed(&worker.await.unwrap(), 422));
}

#[tokio::test]
async fn a_refusal_counts_as_an_unknown_call_if_its_lookup_is_inconclusive() {
    let mut world = World::new().await;
    let leased = world.claim().await;
    let worker =
        start_worker(world.settler(LOOKUP), leased.clone(), Trigger::Recovery { rebook: true });
    world.booking.respond(&[(409, "{}"), (500, "{}")]).await;
    assert_eq!(worker.await.unwrap(), Outcome::Pending);
    assert_eq!(world.booking.methods(), ["POST", "GET"]);
    assert_matches!(world.state(&leased).await, State::OutcomeUnknown { .. });
    assert!(world.record(&leased).await.unwrap().maybe_sent_until_ms.is_some());
}

#[tokio::test]
async fn a_first_send_without_effect_unclaims_the_key() {
    for (status, no_effect) in [
        (429, Fault::Busy { retry_after_s: 1 }),
        (401, Fault::NotAccepted { status: 401 }),
        (403, Fault::NotAccepted { status: 403 }),
        (404, Fault::NotAccepted { status: 404 }),
        (405, Fault::NotAccepted { status: 405 }),
    ] {
        let mut world = World::new().await;
        let leased = world.claim().await;
        let worker = start_worker(world.settler(BOTH), leased.clone(), Trigger::Request);
        world.booking.respond(&[(status, "{}"), (404, NO_BOOKING)]).await;
        assert_eq!(worker.await.unwrap(), Outcome::Unclaimed(no_effect));
        assert_eq!(world.record(&leased).await, None);
    }
}

#[tokio::test]
async fn after_an_unknown_call_neither_429_nor_a_refusal_settles_the_key() {
    for status in [429, 409] {
        let mut world = World::new().await;
        let leased = world.claim().await;
        let worker = start_worker(world.settler(BOTH), leased.clone(), Trigger::Request);
        let booking = booking_json(&leased.record.reference, 1);
        world
            .booking
            .respond(&[
                (500, "{}"),
                (404, NO_BOOKING),
                (status, "{}"),
                (404, NO_BOOKING),
                (200, &booking),
            ])
            .await;
        assert!(is_completed(&worker.await.unwrap(), 201));
        assert_eq!(world.booking.methods(), ["POST", "GET", "POST", "GET", "POST"]);
    }
}

#[tokio::test]
async fn the_capabilities_decide_what_follows_an_unknown_call() {
    for (capabilities, next_status, methods) in [
        (LOOKUP, Some(200), &["POST", "GET"][..]),
        (DEDUPLICATION, Some(200), &["POST", "POST"]),
        (NEITHER, None, &["POST"]),
    ] {
        let mut world = World::new().await;
        let leased = world.claim().await;
        let worker = start_worker(world.settler(capabilities), leased.clone(), Trigger::Request);
        let booking = booking_json(&leased.record.reference, 1);
        // The body is not a booking, so the effect of the call is unknown.
        world.booking.respond(&[(201, "[]")]).await;
        if let Some(next_status) = next_status {
            world.booking.respond(&[(next_status, &booking)]).await;
        }
        let outcome = worker.await.unwrap();
        assert_eq!(world.booking.methods(), methods, "{capabilities:?}");
        if next_status.is_some() {
            assert!(is_completed(&outcome, 201), "{capabilities:?}");
        } else {
            assert_eq!(outcome, Outcome::Pending);
            // The worker ended its lease and stored the time of its call, so the release job can
            // take over immediately.
            let record = world.record(&leased).await.unwrap();
            assert!(
                matches!(record.state, State::InProgress { ended_by_worker: true, .. }),
                "{record:?}"
            );
            assert!(
                record
                    .maybe_sent_until_ms
                    .is_some_and(|at| (0..30_000).contains(&(record.now_ms - at))),
                "{record:?}"
            );
        }
    }
}

#[tokio::test]
async fn the_worker_of_a_request_stops_retrying_after_answer_within() {
    let mut world = World::new().await;
    let leased = world.claim().await;
    let (settler, began) = (world.settler(LOOKUP), std::time::Instant::now());
    let answer_within = settler.settings().answer_within;
    let worker = start_worker(settler, leased, Trigger::Request);
    world.booking.respond(&[(500, "{}"); 4]).await;
    let last = world.booking.next_request().await;
    // Each pause is twice as long as the one before. A busy machine can only add to them.
    assert!(began.elapsed() >= Duration::from_millis(50 + 100 + 200 + 400));
    jobs::process::boot_clock::skip_for_test(answer_within);
    respond(last, 500, "{}").await;
    assert_eq!(worker.await.unwrap(), Outcome::Pending);
    assert_eq!(world.booking.methods(), ["POST", "GET", "GET", "GET", "GET"]);
}

/// Its caller has a response by then, and the release job decides what comes next.
#[tokio::test]
async fn a_lookup_that_outlasts_answer_within_is_followed_by_no_send() {
    let mut world = World::new().await;
    let leased = world.claim().await;
    let settler = world.settler(BOTH);
    let answer_within = settler.settings().answer_within;
    let worker = start_worker(settler, leased, Trigger::Request);
    world.booking.respond(&[(500, "{}")]).await;
    let lookup = world.booking.next_request().await;
    jobs::process::boot_clock::skip_for_test(answer_within);
    respond(lookup, 404, NO_BOOKING).await;
    assert_eq!(worker.await.unwrap(), Outcome::Pending);
    assert_eq!(world.booking.methods(), ["POST", "GET"]);
}

#[tokio::test]
async fn a_takeover_believes_not_found_only_if_no_second_booking_can_follow() {
    enum Expected {
        Released,
        SentAgain,
        Pending,
    }
    let settled = SETTLES_AFTER_MS + 1000;
    // The second value is the age of the last call with an unknown outcome.
    let cases: [(Capabilities, Option<i64>, Trigger, Expected); 8] = [
        (LOOKUP, Some(settled), JOB, Expected::Released),
        (LOOKUP, Some(settled), REBOOK, Expected::SentAgain),
        (LOOKUP, Some(settled), Trigger::Request, Expected::SentAgain),
        (LOOKUP, Some(0), JOB, Expected::Pending),
        (LOOKUP, Some(0), REBOOK, Expected::Pending),
        (LOOKUP, Some(0), Trigger::Request, Expected::Pending),
        (BOTH, Some(0), JOB, Expected::Released),
        (LOOKUP, None, JOB, Expected::Released),
    ];
    for (capabilities, sent_ms_ago, trigger, expected) in cases {
        let mut world = World::new().await;
        let leased = world.claim().await;
        let leased = world.take_over(&leased, sent_ms_ago).await;
        let booking = booking_json(&leased.record.reference, 1);
        let worker = start_worker(world.settler(capabilities), leased.clone(), trigger);
        world.booking.respond(&[(404, NO_BOOKING)]).await;
        let case = format!("{capabilities:?} {sent_ms_ago:?} {trigger:?}");
        match expected {
            Expected::SentAgain => {
                world.booking.respond(&[(201, &booking)]).await;
                assert!(is_completed(&worker.await.unwrap(), 201), "{case}");
                assert_eq!(world.booking.methods(), ["GET", "POST"], "{case}");
            }
            Expected::Released => {
                assert_eq!(worker.await.unwrap(), Outcome::Released, "{case}");
                let State::Released { next_check_at_ms, expires_at_ms } =
                    world.state(&leased).await
                else {
                    panic!("{case}")
                };
                assert!(
                    next_check_at_ms.is_some() && expires_at_ms.is_none(),
                    "{case}: a final check must come first"
                );
            }
            Expected::Pending => {
                assert_eq!(worker.await.unwrap(), Outcome::Pending, "{case}");
                assert_eq!(world.booking.methods(), ["GET"], "{case}");
            }
        }
    }
}

#[tokio::test]
async fn without_lookup_a_takeover_sends_only_if_no_second_booking_can_follow() {
    for (capabilities, sent_ms_ago, trigger, sends) in [
        (DEDUPLICATION, Some(0), JOB, true),
        (NEITHER, Some(0), Trigger::Request, false),
        (NEITHER, Some(SETTLES_AFTER_MS), REBOOK, false),
        (NEITHER, None, REBOOK, true),
        (NEITHER, None, Trigger::Request, true),
    ] {
        let mut world = World::new().await;
        let leased = world.claim().await;
        let leased = world.take_over(&leased, sent_ms_ago).await;
        let worker = start_worker(world.settler(capabilities), leased.clone(), trigger);
        if sends {
            world.booking.respond(&[(201, &booking_json(&leased.record.reference, 1))]).await;
            assert!(is_completed(&worker.await.unwrap(), 201));
        } else {
            assert_eq!(worker.await.unwrap(), Outcome::Pending);
            assert_eq!(world.booking.methods(), [""; 0]);
            // No recheck is scheduled, because only an operator can settle this key.
            assert_eq!(
                world.state(&leased).await,
                State::OutcomeUnknown { next_check_at_ms: None }
            );
        }
    }
}

#[tokio::test]
async fn the_release_job_releases_a_key_permanently_if_nothing_was_sent() {
    let world = World::new().await;
    let leased = world.claim().await;
    let leased = world.take_over(&leased, None).await;
    let worker = start_worker(world.settler(NEITHER), leased.clone(), JOB);
    assert_eq!(worker.await.unwrap(), Outcome::Released);
    assert!(matches!(
        world.state(&leased).await,
        State::Released { next_check_at_ms: None, expires_at_ms: Some(_) }
    ));
}

/// Another connection locks the database. The worker tries again until the lock is gone.
#[tokio::test]
async fn a_response_is_returned_only_after_it_is_stored() {
    let mut world = World::with_short_lock_timeout().await;
    let leased = world.claim().await;
    let mut worker = start_worker(world.settler(NEITHER), leased.clone(), Trigger::Request);
    let request = world.booking.next_request().await;
    let writer = world.connect().await;
    writer.execute_unprepared("BEGIN IMMEDIATE").await.unwrap();
    respond(request, 201, &booking_json(&leased.record.reference, 1)).await;
    // Longer than one attempt to store, which waits up to 1 s for the lock.
    let early = tokio::time::timeout(Duration::from_millis(1500), &mut worker).await;
    assert!(early.is_err(), "the worker returned a response that is not stored: {early:?}");
    writer.execute_unprepared("ROLLBACK").await.unwrap();
    assert!(is_completed(&worker.await.unwrap(), 201));
}

/// Another worker takes the key over during the call to the booking system.
#[tokio::test]
async fn a_worker_that_lost_its_lease_stores_no_reservation() {
    let mut world = World::new().await;
    let leased = world.claim().await;
    let worker = start_worker(world.settler(NEITHER), leased.clone(), Trigger::Request);
    let request = world.booking.next_request().await;
    let take_over = format!(
        "UPDATE idempotency_key SET lease_token = 'other', \
         lease_until_ms = lease_until_ms + {LEASE_MS}"
    );
    world.execute(&take_over).await;
    respond(request, 201, &booking_json(&leased.record.reference, 1)).await;
    assert_eq!(worker.await.unwrap(), Outcome::LeaseLost);
    assert_eq!(world.reservation(&leased.record.reservation_id).await, None);
    assert_matches!(world.state(&leased).await, State::InProgress { .. });
}

/// For example, a newer release has stored the request.
#[tokio::test]
async fn an_unreadable_request_is_left_to_an_operator() {
    let world = World::new().await;
    let mut leased = world.claim().await;
    std::sync::Arc::make_mut(&mut leased.record).request = b"[]".to_vec();
    assert_eq!(
        start_worker(world.settler(NEITHER), leased.clone(), Trigger::Request).await.unwrap(),
        Outcome::Pending
    );
    assert_eq!(world.booking.methods(), [""; 0]);
    assert_matches!(world.state(&leased).await, State::OutcomeUnknown { .. });
}
