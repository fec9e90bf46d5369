//! The benchmark's verdict follows "When a rate holds" in `benchmarks.md`.

#[path = "../../../benches/requests/sustained/verdict.rs"]
mod verdict;

use std::num::NonZeroU32;
use std::time::Duration;
use verdict::Run;

fn good_run() -> Run {
    Run {
        length: Duration::from_secs(300),
        retention: Duration::from_secs(40),
        period: Duration::from_secs(60),
        offered_rate: NonZeroU32::new(100),
        bookings: 30_000,
        p99_ms_by_minute: vec![5.0, 5.0, 99.9, 5.0, 5.0],
        checked_logs: 30_000,
        incomplete_logs: 0,
        waiting_events: 0,
        cleanups_ms: vec![(120_000, 121_000), (180_000, 240_000)],
    }
}

#[test]
fn a_rate_holds_only_if_it_meets_every_condition() {
    let only_an_early_cleanup = vec![(110_000, 111_000), (170_000, 230_000)];
    let short =
        Run { length: Duration::from_secs(90), cleanups_ms: vec![(60_000, 61_000)], ..good_run() };
    for (run, expected) in [
        (good_run(), "The rate held: 100 bookings per second."),
        (Run { bookings: 29_999, ..good_run() }, "NOT hold: the bookings fell behind"),
        (Run { p99_ms_by_minute: vec![5.0, 100.0, 5.0], ..good_run() }, "NOT hold: the p99"),
        (Run { incomplete_logs: 1, ..good_run() }, "NOT hold: the call log"),
        (Run { waiting_events: 1, ..good_run() }, "NOT hold: the webhook's events"),
        (Run { cleanups_ms: only_an_early_cleanup, ..good_run() }, "NOT hold: the cleanup"),
        (short, "No verdict: the cleanup needs a run of at least 220s"),
        (Run { checked_logs: 29_999, ..good_run() }, "No verdict: the logs"),
        (Run { offered_rate: None, ..good_run() }, "No verdict: at full speed"),
    ] {
        assert!(run.verdict().contains(expected), "{expected}: {}", run.verdict());
    }
}
