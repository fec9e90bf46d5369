//! How often the programs of a test run their scheduled jobs.
//!
//! Each run ends with a commit, and SQLite commits one transaction at a time. On a slow disk, three
//! jobs per second would hold the write lock all the time, and every other writer would starve.

use std::io::Write;
use std::sync::LazyLock;
use std::time::{Duration, Instant};

const SLOW_COMMIT: Duration = Duration::from_millis(100);

/// Every second, or every five seconds on a slow disk.
pub fn settings() -> [(&'static str, &'static str); 2] {
    // A fast disk may be slow for a moment, for example just after a build.
    static IS_SLOW: LazyLock<bool> =
        LazyLock::new(|| (0..5).all(|_| time_a_commit() > SLOW_COMMIT));
    let (release, cleanup) = match *IS_SLOW {
        true => ("*/5 * * * * *", "2-59/5 * * * * *"),
        false => ("* * * * * *", "* * * * * *"),
    };
    [("RELEASE_SCHEDULE", release), ("CLEANUP_SCHEDULE", cleanup)]
}

fn time_a_commit() -> Duration {
    let mut file = tempfile::tempfile().expect("a file in TMPDIR");
    file.write_all(b"commit").expect("room in TMPDIR");
    let began = Instant::now();
    file.sync_all().expect("the disk works");
    began.elapsed()
}
