//! A server starts at a new origin, and cannot look our bookings up there.

use super::other_origin::{
    MAY_MISS, RELEASE, count_keys, crash_after_one_booking, run, second_name, start, wait_for_log,
};
use crate::support::prelude::*;

tests!(both [a_failed_lookup_refuses_the_start_and_records_nothing] sqlite [
    each_way_out_of_the_refusal_books_once,
    one_unreadable_booking_does_not_refuse_a_second_name,
    the_system_before_the_last_move_does_not_pass_by_failing,
    a_deleted_booking_since_the_renaming_is_named,
]);

const UNVERIFIED: &str = "cannot be looked up at BOOKING_URL";

async fn book(case: &Case, upstream: &Upstream, count: usize) {
    let service = start(case.api(upstream)).await;
    for _ in 0..count {
        service.settle(&case.key(), &case.body()).await.expect_reserved();
    }
}

async fn failing(case: &Case, status: u16) -> Upstream {
    let upstream = case.upstream().await;
    upstream.on_lookup([vec![Status(status)]]);
    upstream
}

async fn a_failed_lookup_refuses_the_start_and_records_nothing(case: &Case) {
    let old = case.upstream().await;
    book(case, &old, 2).await;
    crash_after_one_booking(case, &old).await;
    for (status, lookups) in [(401, 3), (503, 1)] {
        let new = failing(case, status).await;
        let refused = case.api(&new).run().await;
        let said = &refused.expect_refusal().stderr;
        let parts = [UNVERIFIED, &format!("{status})"), "Start with the", "fix the", "keys park"];
        let positions: Option<Vec<_>> = parts.iter().map(|part| said.find(part)).collect();
        assert!(positions.is_some_and(|positions| positions.is_sorted()), "{said}");
        assert_eq!(new.request_count(), lookups, "only an outage ends the sample early");

        // Had the start recorded its origin, the next one would pass, and book the keys again.
        new.on_lookup([vec![Answer]]);
        case.api(&new).run().await.expect_refusal();
        assert!(new.bookings().is_empty());
    }
}

async fn each_way_out_of_the_refusal_books_once(case: &Case) {
    let old = case.upstream().await;
    let new = failing(case, 401).await;
    let is_settled = async || (count_keys(case, "state <> 'completed'").await == 0).then_some(());

    crash_after_one_booking(case, &old).await;
    case.api(&new).run().await.expect_refusal();
    let at_stored_origin = case.api(&old).start().await;
    eventually("the release job settles the keys", is_settled).await;
    at_stored_origin.kill_9();

    crash_after_one_booking(case, &old).await;
    let (url, _proxy) = second_name(case).await;
    let renamed = || case.api(&old).set("BOOKING_URL", &url);
    old.on_lookup([vec![Status(503)], vec![Answer]]);
    renamed().run().await.expect_refusal();
    let after_outage = renamed().start().await;
    eventually("the release job settles the keys", is_settled).await;
    after_outage.kill_9();

    crash_after_one_booking(case, &old).await;
    run(case.jobs(&new), "keys park --reason move").await.expect_success();
    wait_for_log(&start(case.api(&new)).await, MAY_MISS).await;
    new.on_lookup([vec![Answer]]);
    run(case.jobs(&new), RELEASE).await.expect_success();
    assert_eq!((old.bookings().len(), new.bookings().len()), (9, 0));
}

async fn one_unreadable_booking_does_not_refuse_a_second_name(case: &Case) {
    let ours = case.upstream().await;
    book(case, &ours, 1).await;
    crash_after_one_booking(case, &ours).await;
    let (url, _proxy) = second_name(case).await;
    ours.on_lookup([vec![Page(200)], vec![Answer]]);
    start(case.api(&ours).set("BOOKING_URL", url)).await;
}

async fn the_system_before_the_last_move_does_not_pass_by_failing(case: &Case) {
    let (old, new) = (case.upstream().await, case.upstream().await);
    book(case, &old, 1).await;
    crash_after_one_booking(case, &new).await;
    old.on_lookup([vec![Status(400)], vec![Answer], vec![Status(400)]]);
    let returning = case.api(&old).run().await;
    assert!(returning.expect_refusal().stderr.contains(UNVERIFIED), "{returning:?}");
}

async fn a_deleted_booking_since_the_renaming_is_named(case: &Case) {
    let ours = case.upstream().await;
    book(case, &ours, 1).await;
    let (url, _proxy) = second_name(case).await;
    let renamed = start(case.api(&ours).set("BOOKING_URL", url)).await;
    let id = renamed.settle(&case.key(), &case.body()).await.expect_reserved().id();
    ours.on_lookup([vec![Absent(404)], vec![Answer]]);
    let refused = run(case.jobs(&ours), RELEASE).await;
    for part in ["only those since BOOKING_URL last changed", &id, "after the next booking"] {
        assert!(refused.expect_refusal().stderr.contains(part), "{refused:?}");
    }
    renamed.settle(&case.key(), &case.body()).await.expect_reserved();
    run(case.jobs(&ours), RELEASE).await.expect_success();
}
