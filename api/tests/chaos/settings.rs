//! The short timeouts of the worlds, and the reasons for their values.

use std::collections::BTreeMap;
use std::time::Duration;

use super::booking::SystemCapabilities;

/// The server that also runs the jobs.
pub const WITH_EMBEDDED_JOBS: &str = "api-1";
/// The server that makes one call at a time, so that many of its 202s are not sent yet.
pub const WITH_A_QUEUE: &str = "api-2";
pub const LEASE_MS: u64 = 1200;
/// A pause lasts longer than a lease. Without deduplication, a process that is paused between its
/// lease check and its call can book twice, if it sleeps until a 404 is believed.
/// `docs/start/guarantees.md` lists this as a remaining risk, so no pause is that long. A pause, a
/// delayed connection, the queue (`capacity.rs`) and a late effect (`behaviour::LATEST_MS`) add up
/// to 4220 ms (1700 + 800 + 720 + 1000). `BOOKING_TIMEOUT` + `ABSENT_AFTER` are 5700 ms. The
/// difference allows for a slow machine.
pub const PAUSE_MS: (u64, u64) = (LEASE_MS + 100, 1700);
pub const HOLD_MS: (u64, u64) = (100, 800);
/// The connection of a process to its database is silent for longer than a lease, so everything
/// arrives too late in both directions. The process itself keeps running and keeps checking its
/// lease. So this may last until the others assume that it sent nothing.
pub const SILENCE_MS: (u64, u64) = (LEASE_MS, 4000);
/// Only the responses of the database are late. They arrive after the others have settled the key.
pub const DEAF_MS: (u64, u64) = (7000, 10_000);
/// The largest step of the database's clock. The guarantees hold for steps of a fraction of a lease
/// (`docs/start/guarantees.md`).
pub const STEP_MS: u64 = LEASE_MS * 3 / 10;
/// How long a disk is full.
pub const FULL_MS: (u64, u64) = (1000, 4000);
/// How long the fault `sleep` stops a process.
pub const SLEEP_MS: u64 = 9000;

/// `BOOKING_TIMEOUT` + `ABSENT_AFTER`. After this time, the service assumes that a call with an
/// unknown outcome is over.
pub const SETTLES_AFTER: Duration = Duration::from_millis(5700);
/// `BOOKING_KEY_RETENTION` of a booking system that forgets keys.
pub const REMEMBERED_MS: u64 = 7000;

pub fn for_process(
    mode: SystemCapabilities,
    rebooks: bool,
    booking_port: u16,
) -> BTreeMap<String, String> {
    let settings = [
        ("LEASE", format!("{LEASE_MS}ms")),
        ("BOOKING_CONNECT_TIMEOUT", "200ms".into()),
        ("BOOKING_TIMEOUT", "700ms".into()),
        ("ABSENT_AFTER", "5s".into()),
        ("ANSWER_WITHIN", "2500ms".into()),
        ("KEY_RETENTION", "1h".into()),
        ("RELEASE_SCHEDULE", "* * * * * *".into()),
        ("REFRESH_SCHEDULE", "off".into()),
        ("CLEANUP_SCHEDULE", "* * * * * *".into()),
        ("SHUTDOWN_GRACE", "1500ms".into()),
        ("ALLOW_ANONYMOUS", "true".into()),
        ("DATABASE_POOL", "4".into()),
        ("DATABASE_ACQUIRE_TIMEOUT", "1s".into()),
        ("BOOKING_URL", format!("http://127.0.0.1:{booking_port}")),
        ("BOOKING_IDEMPOTENT", mode.deduplicates.to_string()),
        ("BOOKING_LOOKUP", mode.looks_up.to_string()),
        ("BOOKING_PARTIAL_PATCH", true.to_string()),
        ("ON_ABSENT", if rebooks { "rebook" } else { "release" }.into()),
    ];
    let retention = mode.forgets.then(|| ("BOOKING_KEY_RETENTION", format!("{REMEMBERED_MS}ms")));
    settings.into_iter().chain(retention).map(|(name, value)| (name.to_owned(), value)).collect()
}
