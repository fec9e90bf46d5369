//! What a worker and the release job do for a caller who has a 202, and for one who has cancelled.

use std::assert_matches;
use std::time::Duration;

use entity::key::State;
use entity::lifecycle::{
    Caller, LeasedKey, NewKey, NextRecheck, OwnLimit, QueueChoice, UnsentFacts, UnsentMark,
};
use entity::tables::broken_promise;
use entity::tables::reservation::Details;
use jobs::engine::settle::policy::Trigger;
use jobs::engine::settle::{AttemptSetup, Outcome, Settler};
use jobs::limiter::{CallKind, ConcurrencyLimiter, Lane, LimiterSettings, Priority};
use jobs::process::boot_clock::{BootInstant, skip_for_test};
use jobs::scheduled::release_stale_leases::{ReleaseReport, ReleaseStaleLeases};
use tokio::task::JoinHandle;
use tokio_util::sync::CancellationToken;

use super::booking::{NO_BOOKING, respond};
use super::release_job::job;
use super::world::{
    BOTH, DEDUPLICATION, JOB, LOOKUP, NEITHER, SETTLES_AFTER_MS, World, booking_json, details,
    is_completed, new_key, start_worker,
};

const REBOOK: Trigger = Trigger::Recovery { rebook: true };
const ABSENT: (u16, &str) = (404, NO_BOOKING);
const BUSY: (u16, &str) = (429, "{}");

fn start_job(settler: &Settler, calls: usize) -> JoinHandle<ReleaseReport> {
    let time_limit = Duration::from_secs(600);
    let job = ReleaseStaleLeases { time_limit, ..job(settler.clone(), calls) };
    tokio::spawn(async move { job.run_once(&CancellationToken::new()).await.unwrap() })
}

/// A key with a 202, as a process leaves it that has not sent it.
async fn handed_over(world: &World) -> LeasedKey {
    put_in_queue(world, world.claim().await).await
}

async fn put_in_queue(world: &World, leased: LeasedKey) -> LeasedKey {
    let mark = UnsentMark::NotSent(UnsentFacts {
        due_at_ms: Some(leased.record.created_at_ms),
        ..UnsentFacts::default()
    });
    world.keys.write_unsent_mark(&leased.lease, 1, OwnLimit::default(), mark).await.unwrap();
    leased
}

/// Starts the worker of a request that got its 202 with a free slot.
async fn start_accepted(world: &World, settler: Settler, leased: LeasedKey) -> JoinHandle<Outcome> {
    let accepted_request = AttemptSetup::default();
    assert!(accepted_request.acceptance.accept());
    let first_202 = world.keys.accept(&leased.lease, OwnLimit::default()).await.unwrap();
    assert!(accepted_request.acceptance.record_stored(first_202));
    let now = BootInstant::now();
    tokio::spawn(async move {
        settler.run_attempt(leased, now, Trigger::Request, None, accepted_request).await.outcome
    })
}

fn booked(leased: &LeasedKey) -> String {
    booking_json(&leased.record.reference, 1)
}

async fn broken(world: &World) -> i64 {
    broken_promise::count(world.keys.db()).await.unwrap()
}

pub fn limiter(world: &mut World, concurrency: &str) -> ConcurrencyLimiter {
    let (concurrency, timeout) = (concurrency.parse().unwrap(), Duration::from_secs(10));
    world
        .limiter
        .insert(ConcurrencyLimiter::new(&LimiterSettings { concurrency, rate: None, timeout }))
        .clone()
}

/// The cancellation commits after the job has taken the key, and before its worker reads the marks.
#[tokio::test]
async fn a_request_that_is_withdrawn_as_the_job_takes_it_is_never_sent() {
    for capabilities in [NEITHER, LOOKUP, DEDUPLICATION, BOTH] {
        for is_change in [false, true] {
            let mut world = World::new().await;
            let claimed = match is_change {
                true => world.claim_change(&world.confirmed_reservation().await, 2).await,
                false => world.claim().await,
            };
            let account = &put_in_queue(&world, claimed).await.record.account;
            let due = QueueChoice::Due { account, skipped_items: &[], from_ms: 0 };
            let taken = world.keys.take_from_queue("job", 600_000, 1, due).await.unwrap().remove(0);
            let settler = world.settler(capabilities);
            let is_withdrawn = match is_change {
                true => settler.try_withdraw_unsent_change(&taken.record).await,
                false => settler.try_withdraw_creation(&taken.record).await,
            };
            assert!(is_withdrawn.unwrap());
            tokio::select! {
                outcome = start_worker(settler, taken, JOB) => {
                    assert_eq!(outcome.unwrap(), Outcome::LeaseLost);
                }
                _ = world.booking.next_request() => panic!("{:?}", world.booking.methods()),
            }
        }
    }
}

#[tokio::test]
async fn an_accepted_request_ends_after_its_time() {
    let mut world = World::new().await;
    world.retry_accepted_for = Duration::from_secs(15);
    let worker = start_accepted(&world, world.settler(NEITHER), world.claim().await).await;
    world.booking.respond(&[BUSY]).await;
    let second = world.booking.next_request().await;
    skip_for_test(world.retry_accepted_for);
    respond(second, 429, "{}").await;
    assert_eq!(worker.await.unwrap(), Outcome::Released);
    assert_eq!(broken(&world).await, 1);
}

/// It never gets a slot, so it never fails by itself.
#[tokio::test]
async fn an_accepted_request_ends_in_an_open_breaker_that_lasts_too_long() {
    let mut world = World::new().await;
    world.retry_accepted_for = Duration::from_secs(1);
    let rate = Some("1/h".parse::<jobs::limiter::RateOrOff>().unwrap().0.unwrap());
    let (concurrency, timeout) = ("1".parse().unwrap(), Duration::from_secs(10));
    world.limiter = Some(ConcurrencyLimiter::new(&LimiterSettings { concurrency, rate, timeout }));
    let worker = start_accepted(&world, world.settler(NEITHER), world.claim().await).await;
    world.booking.respond(&[BUSY]).await;
    assert_eq!(worker.await.unwrap(), Outcome::Released);
    assert_eq!((broken(&world).await, world.booking.methods().len()), (1, 1));
}

#[tokio::test]
async fn a_202_outlives_a_wrong_token_and_a_wrong_url() {
    let each = [401, 403, 404, 405, 407].map(async |status| {
        let mut world = World::new().await;
        let leased = world.claim().await;
        let worker = start_accepted(&world, world.settler(NEITHER), leased.clone()).await;
        world.booking.respond(&[(status, "{}")]).await;
        assert_eq!(worker.await.unwrap(), Outcome::Pending);
        world.execute("UPDATE idempotency_key SET lease_until_ms = 1").await;
        let job = start_job(&world.settler(NEITHER), 8);
        world.booking.respond(&[(201, &booked(&leased))]).await;
        assert_eq!(job.await.unwrap().completed, 1, "{status}");
    });
    futures_util::future::join_all(each).await;
}

#[tokio::test]
async fn the_job_waits_for_a_rate_limit() {
    let mut world = World::new().await;
    let leased = handed_over(&world).await;
    let job = start_job(&world.settler(BOTH), 8);
    world.booking.respond(&[BUSY, ABSENT, BUSY, BUSY, (201, &booked(&leased))]).await;
    assert_eq!(job.await.unwrap().completed, 1);
    assert_eq!(world.record(&leased).await.unwrap().attempt, 2);
}

#[tokio::test]
async fn the_job_waits_for_the_lookup_that_checks_a_refusal() {
    let mut world = World::new().await;
    let leased = handed_over(&world).await;
    // With one slot, a key that waits in a pause would leave it.
    let job = start_job(&world.settler(LOOKUP), 1);
    world.booking.respond(&[ABSENT, (409, r#"{"code":"sold_out"}"#), BUSY, ABSENT]).await;
    assert_eq!(job.await.unwrap().completed, 1);
    let state = world.state(&leased).await;
    assert_matches!(state, State::Completed { response, .. } if response.status == 422);
}

#[tokio::test]
async fn a_recheck_waits_for_a_rate_limit_although_its_lookups_are_refused() {
    let mut world = World::new().await;
    let leased = world.claim_order(false).await;
    world
        .keys
        .mark_unknown(&leased.lease, Some(SETTLES_AFTER_MS), NextRecheck::Counted(Some(0)))
        .await
        .unwrap();
    let job = start_job(&world.settler(LOOKUP), 8);
    world.booking.respond(&[ABSENT, BUSY, BUSY, BUSY, BUSY, (201, &booked(&leased))]).await;
    assert_eq!(job.await.unwrap().completed, 1);
    assert_eq!(world.booking.methods(), ["GET", "POST", "GET", "POST", "GET", "POST"]);
}

#[tokio::test]
async fn a_marked_key_needs_one_successful_lookup() {
    let mut world = World::new().await;
    let (leased, settler) = (handed_over(&world).await, world.settler(BOTH));
    let keys = world.keys.clone();
    // With one slot, the job leaves the key after each 429.
    let runs = async {
        while start_job(&settler, 1).await.unwrap().completed == 0 {
            assert!(keys.find(&leased.lease.digest).await.unwrap().is_some());
            tokio::time::sleep(Duration::from_millis(100)).await;
        }
    };
    let made = booked(&leased);
    let responses = [ABSENT, BUSY, BUSY, BUSY, BUSY, (201, &made)];
    tokio::join!(runs, world.booking.respond(&responses));
    assert_eq!(world.booking.methods(), ["GET", "POST", "GET", "POST", "GET", "POST"]);
}

#[tokio::test]
async fn the_job_books_no_order_that_was_closed_after_the_claim() {
    for (is_ensure, trigger) in [(true, JOB), (true, REBOOK), (false, REBOOK)] {
        let mut world = World::new().await;
        let leased = world.claim_order(is_ensure).await;
        let leased = world.take_over(&leased, Some(SETTLES_AFTER_MS)).await;
        world.close_order().await;
        let worker = start_worker(world.settler(LOOKUP), leased, trigger);
        world.booking.respond(&[ABSENT]).await;
        assert_eq!((worker.await.unwrap(), broken(&world).await), (Outcome::Released, 0));
    }
}

#[tokio::test]
async fn only_the_latest_closing_of_an_order_counts() {
    for is_closed_again in [false, true] {
        let mut world = World::new().await;
        world.close_order().await;
        world.execute("UPDATE closed_order SET closed_at_ms = 1").await;
        let leased = world.take_over(&world.claim_order(false).await, None).await;
        if is_closed_again {
            world.close_order().await;
        }
        let worker = start_worker(world.settler(NEITHER), leased.clone(), JOB);
        if is_closed_again {
            assert_eq!((worker.await.unwrap(), broken(&world).await), (Outcome::Released, 0));
        } else {
            world.booking.respond(&[(201, &booked(&leased))]).await;
            assert!(is_completed(&worker.await.unwrap(), 201));
        }
    }
}

#[tokio::test]
async fn an_order_that_is_closed_during_the_wait_for_a_slot_is_not_sent() {
    let mut world = World::new().await;
    let other =
        limiter(&mut world, "1").enqueue(Lane::new("a", "b", CallKind::Send), Priority::New);
    let leased = world.take_over(&world.claim_order(false).await, None).await;
    let settler = world.settler(NEITHER);
    let metrics = settler.exposition();
    let worker = start_worker(settler, leased, JOB);
    while !metrics.text(|_| ()).await.contains("booking_gate_waiting 1\n") {
        assert!(!worker.is_finished(), "it did not line up");
    }
    world.close_order().await;
    drop(other);
    assert_eq!(worker.await.unwrap(), Outcome::Released);
}

#[tokio::test]
async fn a_repetition_settles_a_closed_order_but_never_one_with_a_reservation() {
    for has_reservation in [false, true] {
        let mut world = World::new().await;
        let leased = world.take_over(&world.claim_order(true).await, Some(0)).await;
        world.close_order().await;
        if has_reservation {
            world.confirmed_reservation().await;
            world.execute("UPDATE reservation SET client_reference = '17'").await;
        }
        let worker = start_worker(world.settler(DEDUPLICATION), leased.clone(), JOB);
        if !has_reservation {
            world.booking.respond(&[(201, &booked(&leased))]).await;
        }
        assert_eq!(is_completed(&worker.await.unwrap(), 201), !has_reservation);
        assert_eq!(world.booking.methods().len(), usize::from(!has_reservation));
    }
}

/// The pauses of the broken item last for minutes, and a key may wait as long for a slot.
#[tokio::test]
async fn a_broken_item_leaves_slots_to_others() {
    for kind in ["takeover", "recheck", "final check"] {
        let mut world = World::new().await;
        let settings = LimiterSettings {
            concurrency: "8".parse().unwrap(),
            rate: None,
            timeout: Duration::from_secs(6000),
        };
        world.limiter = Some(ConcurrencyLimiter::new(&settings));
        let mut last = None;
        for number in 0..=20 {
            let item_code = if number < 20 { "BROKEN" } else { "GOOD" }.into();
            let request = serde_json::to_vec(&Details { item_code, ..details(1) }).unwrap();
            let leased = world.claim_key(NewKey { request, ..new_key(&number.to_string()) }).await;
            let (keys, lease) = (&world.keys, &leased.lease);
            tokio::time::sleep(Duration::from_millis(2)).await;
            match kind {
                "takeover" => keys.end_lease(lease, Some(0)).await,
                "recheck" => keys.mark_unknown(lease, Some(0), NextRecheck::Counted(Some(0))).await,
                _ => keys.release(lease, Some(0), Some(0), 60_000, Caller::HasLeft).await,
            }
            .unwrap();
            last = Some(leased);
        }
        let good = last.unwrap();
        let settler = world.settler_with(LOOKUP, |it| it.answer_within = Duration::from_secs(600));
        let job = start_job(&settler, 1);
        world.booking.respond(&[(500, "{}"); 5]).await;
        world.booking.respond(&[(200, &booked(&good))]).await;
        assert_eq!(job.await.unwrap().completed, 1, "{kind}");
    }
}

/// As an unknown key it would wait far longer, and its caller would get an event.
#[tokio::test]
async fn a_takeover_that_leaves_a_short_pause_stays_in_progress() {
    let mut world = World::new().await;
    let mut keys = Vec::new();
    for name in ["first", "second"] {
        let leased = world.claim_key(new_key(name)).await;
        world.keys.end_lease(&leased.lease, Some(0)).await.unwrap();
        tokio::time::sleep(Duration::from_millis(2)).await;
        keys.push(leased);
    }
    let job = start_job(&world.settler(LOOKUP), 1);
    let made = booked(&keys[1]);
    world.booking.respond(&[BUSY]).await;
    // On a slow machine, the pause is over before the job comes to the second key.
    let late = [(200, &*made)];
    tokio::select! {
        _ = job => {}
        () = world.booking.respond(&late) => {}
    }
    assert!(!matches!(world.state(&keys[1]).await, State::OutcomeUnknown { .. }));
}
