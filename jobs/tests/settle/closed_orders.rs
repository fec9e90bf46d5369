//! The release job cancels the booking of a closed order, unless the circuit breaker of the item's
//! cancellations would keep it waiting.

use std::time::Duration;

use jobs::booking::adapter::{Fault, WriteReply};
use jobs::engine::settle::policy::Trigger;
use jobs::limiter::{CallKind, ConcurrencyLimiter, Lane, LimiterSettings, Priority};
use jobs::scheduled::release_stale_leases::{QueueMemory, ReleaseStaleLeases};
use tokio_util::sync::CancellationToken;

use super::booking::respond;
use super::world::{BOTH, World, booking_json, is_completed, start_worker};

const TIMEOUT: Duration = Duration::from_secs(60);

/// Returns whether one run of the job cancels the booking, just after calls in this lane got 429
/// with these values of `Retry-After`.
async fn is_cancelled_after_429(lane: Lane, retry_afters_s: &[u64]) -> bool {
    let mut world = World::new().await;
    let leased = world.claim_order(true).await;
    let booking = booking_json(&leased.record.reference, 1);
    let worker = start_worker(world.settler(BOTH), leased, Trigger::Request);
    world.booking.respond(&[(201, &booking)]).await;
    assert!(is_completed(&worker.await.unwrap(), 201));
    world.close_order().await;
    world.execute("UPDATE closed_order SET next_check_at_ms = 1").await;

    let settings =
        LimiterSettings { concurrency: "8".parse().unwrap(), rate: None, timeout: TIMEOUT };
    let limiter = world.limiter.insert(ConcurrencyLimiter::new(&settings)).clone();
    let job = ReleaseStaleLeases {
        queue: QueueMemory::default(),
        settler: world.settler(BOTH),
        calls: 4,
        backlog_calls: 4,
        time_limit: TIMEOUT,
    };
    for &retry_after_s in retry_afters_s {
        let slot = limiter.slot(lane, Priority::New, TIMEOUT).await.unwrap();
        slot.call(async { WriteReply::<()>::NoEffect(Fault::Busy { retry_after_s }) }).await;
    }

    let stop = CancellationToken::new();
    let mut run = Box::pin(job.run_once(&stop));
    loop {
        tokio::select! {
            report = &mut run => { report.unwrap(); break; }
            request = world.booking.next_request() => {
                let is_cancelled = world.booking.methods().contains(&"DELETE".to_owned());
                let (status, body) = if is_cancelled { (204, "") } else { (200, &*booking) };
                respond(request, status, body).await;
            }
        }
    }
    world.booking.methods().contains(&"DELETE".to_owned())
}

#[tokio::test]
async fn the_cancellation_does_not_wait_for_the_bookings_of_its_item() {
    // Each probe doubles the pause of the bookings, which is 4 s in the end.
    let bookings = Lane::new("local", "ROOM-101", CallKind::Send);
    assert!(is_cancelled_after_429(bookings, &[1, 30, 30]).await);
}

#[tokio::test]
async fn the_cancellation_waits_only_for_a_probe_that_is_due_soon() {
    let cancellations = Lane::of_cancellations("local", "ROOM-101");
    assert!(is_cancelled_after_429(cancellations, &[1]).await);
    assert!(!is_cancelled_after_429(cancellations, &[25]).await);
}
