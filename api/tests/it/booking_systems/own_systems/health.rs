//! `[health]`, which keeps writes back during an outage.

use super::TutorialFile::{CancelById, Deduplication};
use super::{OwnSystem, Trouble, expect_failure, expect_log, request};
use crate::support::prelude::*;

tests!(sqlite [
    nothing_is_written_until_the_system_is_up,
    a_repetition_needs_no_health_check,
    the_check_tries_it,
    the_check_sends_its_copies_without_it,
]);

async fn nothing_is_written_until_the_system_is_up(case: &Case) {
    let system = OwnSystem::start(case, CancelById).await;
    let api = system.program("api", &[]).set("BOOKING_TIMEOUT", "2s");
    let service = api.set("BOOKING_CONNECT_TIMEOUT", "1s").start().await;
    let key = case.key();
    for status in [Some(502), None] {
        system.state().health = vec![status; 1000].into();
        service.post(&key, &request()).await.expect_problem(503, "booking-system-unavailable");
        assert_eq!(service.key_state(&key).await, None);
    }
    expect_log(&service, "[health] of BOOKING_MAPPING failed: status 502").await;
    system.state().health.clear();
    let id = service.settle(&key, &request()).await.expect_reserved().id();

    system.state().health = vec![Some(500); 1000].into();
    service.delete(&id).await.expect_problem(503, "booking-system-unavailable");
    system.state().health.clear();
    service.delete(&id).until_final().await.expect_no_content();
    assert_eq!(system.calls(), ["POST /bookings/", "DELETE /bookings/1/"]);
}

async fn a_repetition_needs_no_health_check(case: &Case) {
    let system = OwnSystem::start(case, Deduplication).await;
    let service = system.program("api", &[]).start().await;
    system.state().troubles.push_back(Trouble::StatusAfterEffect(502));
    service.settle(&case.key(), &request()).await.expect_reserved();
    assert_eq!(system.calls(), ["POST /bookings/"; 2]);
    assert_eq!(system.state().health_checks, 1);
}

async fn the_check_tries_it(case: &Case) {
    let system = OwnSystem::start(case, CancelById).await;
    system.state().health = [Some(503), Some(404)].into();
    expect_failure(&system.run("booking check --book A", &[]).await, "failed: status 503");
    for is_doubted in [true, false] {
        let checked = system.run("booking check", &[]).await;
        assert_eq!(checked.expect_success().stdout.contains("counts as up"), is_doubted);
    }
    assert_eq!(system.calls(), [""; 0]);
}

/// A health check or a pause before each copy would keep the two concurrent ones apart.
async fn the_check_sends_its_copies_without_it(case: &Case) {
    let system = OwnSystem::start(case, Deduplication).await;
    // The check sends them only if it can cancel their booking.
    let cancel = r#"reuses_ids = false
        [cancel]
        method = "DELETE"
        path = "/bookings/{booking_id}/"
        rules = [{ status = 200, is = "done" }, { status = 404, when = "= 'No' in text", is = "done" }]
        [health]"#;
    let check =
        system.program("reservation-ctl", &[("[health]", cancel)]).set("BOOKING_RATE", "1/h");
    check.arguments(["booking", "check", "--book", "A"]).run().await.expect_success();
    let calls = system.calls();
    // One is the check's first step. One precedes each call but a repetition and the two copies.
    assert_eq!(system.state().health_checks, 1 + calls.len() - 3, "{calls:?}");
}
