//! With the README's commands, which set only its URL, a system that searches for the reference and
//! then inserts books once, and no person is needed. All durations have their defaults.
//!
//! The search of such a system misses a booking that is not committed yet. The system in these tests
//! shows the worst case, in which it misses every time.

use std::path::Path;

use crate::support::prelude::*;

tests!(sqlite [
    the_readme_claims_no_deduplication,
    a_500_before_the_commit_books_once_after_the_wait: "slow",
    a_500_after_the_commit_books_once,
    a_late_commit_books_once: "slow",
    a_killed_server_books_once: "slow",
]);

async fn start_as_the_readme_says(case: &Case) -> (Upstream, Service) {
    let system = case.upstream_with(false, true).await;
    let setup = case.api(&system).with_default_settings();
    (system, setup.unset("BOOKING_IDEMPOTENT").unset("BOOKING_LOOKUP").start().await)
}

/// The system treats the first request like this, and any further one normally.
async fn expect_one_booking(case: &Case, system: &Upstream, service: &Service, first: Vec<Step>) {
    let body = case.body();
    system.on_post(&body, [first, vec![Answer]]);
    service.settle(&case.key(), &body).await.expect_reserved();
    assert_eq!(system.bookings_of(&body).len(), 1);
}

async fn the_readme_claims_no_deduplication(_: &Case) {
    for readme in ["README.md", "README.ja.md"] {
        let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("..").join(readme);
        let text = std::fs::read_to_string(path).unwrap();
        let commands = Vec::from_iter(text.lines().filter(|it| it.contains("BOOKING_URL=$system")));
        assert!(!commands.is_empty(), "{readme}");
        let claims =
            |line: &&str| line.replace("BOOKING_IDEMPOTENT=$unique ", "").contains("IDEMPOTENT");
        assert!(!commands.iter().any(claims), "{commands:?}");
        let values = Vec::from_iter(text.lines().filter(|line| line.starts_with("unique=")));
        assert_eq!(values, ["unique=false"], "{readme}");
    }
}

async fn a_500_before_the_commit_books_once_after_the_wait(case: &Case) {
    let (system, service) = start_as_the_readme_says(case).await;
    let (key, body) = (case.key(), case.body());
    system.on_post(&body, [vec![Status(500)], vec![Answer]]);
    service.post(&key, &body).await.expect_problem(503, "outcome-pending");
    case.wait_for_workers().await;
    assert_eq!(system.posts(&body).len(), 1);
    case.end_in_flight_window("state <> 'completed'").await;
    service.settle(&key, &body).await.expect_reserved();
    assert_eq!(system.bookings_of(&body).len(), 1);
}

async fn a_500_after_the_commit_books_once(case: &Case) {
    let (system, service) = start_as_the_readme_says(case).await;
    expect_one_booking(case, &system, &service, vec![Book, Status(500)]).await;
}

async fn a_late_commit_books_once(case: &Case) {
    let (system, service) = start_as_the_readme_says(case).await;
    let commit_after = |ms| expect_one_booking(case, &system, &service, vec![Delay(ms), Answer]);
    together([12_000, 25_000].map(commit_after)).await;
    assert_eq!(system.requests("POST").len(), 2);
}

async fn a_killed_server_books_once(case: &Case) {
    let (system, service) = start_as_the_readme_says(case).await;
    let (key, body) = (case.key(), case.body());
    system.on_post(&body, [vec![Delay(12_000), Answer], vec![Answer]]);
    let _connection = service.post(&key, &body).send().await.unwrap();
    system.wait_for_post(&body).await;
    service.kill_9();
    service.restart().await;
    service.settle(&key, &body).await.expect_reserved();
    assert_eq!((system.posts(&body).len(), system.bookings_of(&body).len()), (1, 1));
}
