//! The outcome stays unknown while the caller keeps retrying, through a stale lease and a restart,
//! until the booking system responds.

use crate::support::prelude::*;
use std::collections::BTreeSet;

tests!(both [
    retries_find_the_booking_with_deduplication_only,
    retries_find_the_booking_with_lookup_only,
]);

/// The booking is made each time, but every response has one of these faults. Later calls meet the
/// same fault for a while.
const FAULTS: [Step; 4] = [Silence, Status(500), Status(504), Half];

async fn retries_find_the_booking_with_deduplication_only(case: &Case) {
    case.use_short_timeouts();
    retry_until_booked(case, &case.upstream_with(true, false).await).await;
}

async fn retries_find_the_booking_with_lookup_only(case: &Case) {
    case.use_short_timeouts();
    let upstream = case.upstream_with(false, true).await;
    upstream.on_lookup([vec![Status(503)]]);
    retry_until_booked(case, &upstream).await;
}

async fn retry_until_booked(case: &Case, upstream: &Upstream) {
    let service = case.api(upstream).set("ANSWER_WITHIN", "1s").start().await;
    // Without lookups, a 201 that is cut off again and again needs a person.
    let faults = FAULTS.into_iter().filter(|it| upstream.looks_up() || !matches!(it, Half));
    let requests: Vec<_> = faults.map(|fault| (fault, case.key(), case.body())).collect();
    for (fault, key, body) in &requests {
        upstream.on_post(body, [vec![Book, fault.clone()]]);
        let first = service.post(key, body).await;
        first.expect_problem(503, "outcome-pending");
        assert!(first.retry_after() >= 1, "{fault:?}: {first:?}");
    }
    for round in 0..5 {
        if round == 2 {
            service.kill_9();
            case.expire_leases().await;
            service.restart().await;
        }
        for (fault, key, body) in &requests {
            let reply = service.post(key, body).await;
            assert!(
                matches!(reply.status, 409 | 503) && reply.retry_after() >= 1,
                "{fault:?}: {reply:?}"
            );
        }
        // The release job runs every second, so it works on the keys between the rounds.
        sleep_ms(700).await;
    }
    for (fault, key, body) in &requests {
        // In this state, a retry causes no further call.
        service.wait_for_state(key, "outcome_unknown").await;
        assert!(!upstream.bookings_of(body).is_empty(), "{fault:?}");
    }
    upstream.on_lookup([vec![Answer]]);
    for (_, _, body) in &requests {
        upstream.on_post(body, [vec![Answer]]);
    }
    for (fault, key, body) in &requests {
        let reply = service.settle(key, body).await;
        let booking = upstream.wait_for_booking(body).await;
        assert_eq!(
            (reply.status, reply.id()),
            (201, booking.reference.clone()),
            "{fault:?}: {reply:?}"
        );
        assert_eq!(reply.json()["booking_id"], booking.booking_id.as_str(), "{fault:?}");
        assert_eq!(upstream.bookings_of(body).len(), 1, "{fault:?}");
        let posts = upstream.posts(body);
        let keys: BTreeSet<_> = posts
            .iter()
            .map(|post| post.head.header("idempotency-key").map(str::to_owned))
            .collect();
        assert_eq!(keys, BTreeSet::from([Some(format!("\"{}\"", booking.reference))]), "{fault:?}");
        assert!(
            upstream.deduplicates() || posts.len() == 1,
            "{fault:?} was sent twice to a system that does not deduplicate"
        );
    }
    case.expect_no_orphans(upstream, &service).await;
}
