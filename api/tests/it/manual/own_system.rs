//! With the settings of the README's commands, a system that searches for the reference and then
//! inserts books once, and no person is needed. All durations have their defaults.
//!
//! The search of such a system misses a booking that is not committed yet. The system in these tests
//! shows the worst case, in which it misses every time.

use std::collections::BTreeMap;
use std::path::Path;

use crate::support::prelude::*;
use crate::support::service::Setup;

tests!(sqlite [
    the_check_and_the_start_have_the_same_settings_in_both_languages,
    a_500_before_the_commit_books_once: "slow",
    a_500_after_the_commit_books_once,
    a_late_commit_books_once: "slow",
    a_killed_server_books_once: "slow",
    without_those_settings_a_late_commit_books_twice: "slow",
]);

const CHECK: &str = "target/debug/reservation-ctl booking check";
const START: &str = "target/debug/api";

/// Returns what the command for one's own system claims about that system.
fn settings_of(readme: &str, program: &str) -> BTreeMap<String, String> {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("..").join(readme);
    let text = std::fs::read_to_string(path).unwrap().replace("\\\n", " ");
    let commands: Vec<_> = text
        .lines()
        .filter(|line| line.contains("BOOKING_URL=$system"))
        .filter_map(|line| Some(line.split_once(program)?.0))
        .collect();
    assert_eq!(commands.len(), 1, "{readme} runs {program} with these settings: {commands:?}");
    commands[0]
        .split_whitespace()
        .filter_map(|word| word.split_once('='))
        .filter(|(name, _)| name.starts_with("BOOKING_") && *name != "BOOKING_URL")
        .map(|(name, value)| (name.to_owned(), value.to_owned()))
        .collect()
}

fn with_defaults(case: &Case, system: &Upstream) -> Setup {
    case.api(system).with_default_settings().unset("BOOKING_IDEMPOTENT").unset("BOOKING_LOOKUP")
}

async fn start_as_the_readme_says(case: &Case) -> (Upstream, Service) {
    let system = case.upstream_with(false, true).await;
    let setup = settings_of("README.md", START)
        .iter()
        .fold(with_defaults(case, &system), |setup, (name, value)| setup.set(name, value));
    (system, setup.start().await)
}

/// The system treats the first request like this, and any further one normally.
async fn expect_one_booking(case: &Case, system: &Upstream, service: &Service, first: Vec<Step>) {
    let body = case.body();
    system.on_post(&body, [first, vec![Answer]]);
    service.settle(&case.key(), &body).await.expect_reserved();
    assert_eq!(system.bookings_of(&body).len(), 1);
}

async fn the_check_and_the_start_have_the_same_settings_in_both_languages(_: &Case) {
    let start = settings_of("README.md", START);
    assert_eq!(start.get("BOOKING_IDEMPOTENT").map(String::as_str), Some("false"));
    for readme in ["README.md", "README.ja.md"] {
        assert_eq!(settings_of(readme, CHECK), start, "{readme}");
        assert_eq!(settings_of(readme, START), start, "{readme}");
    }
}

async fn a_500_before_the_commit_books_once(case: &Case) {
    let (system, service) = start_as_the_readme_says(case).await;
    expect_one_booking(case, &system, &service, vec![Status(500)]).await;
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

async fn without_those_settings_a_late_commit_books_twice(case: &Case) {
    // The case does not know this system, because it fails a test in which a key books twice.
    let system = Upstream::start(false, true).await;
    let service = with_defaults(case, &system).start().await;
    let body = case.body();
    system.on_post(&body, [vec![Barrier("commit"), Answer], vec![Answer]]);
    service.settle(&case.key(), &body).await.expect_reserved();
    system.open_barrier("commit");
    eventually("it has booked twice", async || (system.bookings().len() == 2).then_some(())).await;
}
