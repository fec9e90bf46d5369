//! Crash points: places where a debug build can abort or panic, so that tests can check what a
//! crash leaves behind. A release build has none.
//!
//! Every SQL statement and every call to the booking system passes one before and one after. New
//! statements and calls get theirs automatically, because the shared code in `database` and
//! `jobs::booking` reaches them.
//!
//! - `CRASH_AT=PLACE:before` or `CRASH_AT=PLACE:after` aborts the process there.
//! - `PANIC_AT` takes the same values and panics instead.
//! - `CRASH_POINTS_SEEN=FILE` appends every crash point that is reached to the file, one per line.

/// Whether the crash point is before or after the statement or call.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Moment {
    /// Nothing has been sent.
    Before,
    /// The response has arrived, but nothing has been done with it.
    After,
}

/// Aborts or panics if the environment variables name this crash point.
#[cfg(debug_assertions)]
pub fn reach(place: &str, moment: Moment) {
    use std::io::Write as _;
    use std::sync::LazyLock;

    static CRASH_AT: LazyLock<Option<String>> = LazyLock::new(|| std::env::var("CRASH_AT").ok());
    static PANIC_AT: LazyLock<Option<String>> = LazyLock::new(|| std::env::var("PANIC_AT").ok());
    static SEEN: LazyLock<Option<String>> =
        LazyLock::new(|| std::env::var("CRASH_POINTS_SEEN").ok());
    if CRASH_AT.is_none() && PANIC_AT.is_none() && SEEN.is_none() {
        return;
    }
    let side = match moment {
        Moment::Before => "before",
        Moment::After => "after",
    };
    let here = format!("{place}:{side}");
    if let Some(path) = SEEN.as_deref()
        && let Ok(mut file) = std::fs::OpenOptions::new().append(true).create(true).open(path)
    {
        // One write per line, so that the lines of several tasks do not mix. An error is ignored
        // here: the test notices if a line is missing.
        let _ = file.write_all(format!("{here}\n").as_bytes());
    }
    if CRASH_AT.as_deref() == Some(here.as_str()) {
        std::process::abort();
    }
    assert!(PANIC_AT.as_deref() != Some(here.as_str()), "told to panic at {here}");
}

/// Does nothing in a release build.
#[cfg(not(debug_assertions))]
#[inline(always)]
pub fn reach(_place: &str, _moment: Moment) {}
