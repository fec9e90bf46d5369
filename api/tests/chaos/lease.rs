//! Checks in the database that each arriving send has a lease.

use std::time::{Duration, Instant};

use super::booking_request::BookingRequest;
use super::database::{Database, Lease};
use super::fault_periods::FaultEffect;
use super::ledger::Ledger;

/// Allowance for the time between the worker's check and the arrival of its call. The worker makes
/// sure that 200 ms of its lease are left (`BOOKING_CONNECT_TIMEOUT`).
const LATE_MS: i64 = 300;
/// If the database takes longer, skip the check. Another worker may have the key by then.
const SOON: Duration = Duration::from_millis(150);
/// How long ago a fault may have started that delays a call.
const BEFORE: Duration = Duration::from_secs(2);

/// Checks the lease of a call. A worker checks its lease just before it sends, so it must have one
/// unless a fault delayed the call. Returns the lease, or `None` if the database did not respond in
/// time.
pub async fn check_send(
    database: &Database,
    ledger: &Ledger,
    request: &BookingRequest,
    process: &str,
) -> Option<Lease> {
    let arrived = Instant::now();
    let reference = request.key.trim_matches('"');
    let Ok(Ok(lease)) = tokio::time::timeout(SOON, database.lease(reference)).await else {
        ledger.count("checks", "leases that could not be read");
        return None;
    };
    compare(ledger, request, process, arrived, lease.as_ref());
    lease
}

fn compare(
    ledger: &Ledger,
    request: &BookingRequest,
    process: &str,
    arrived: Instant,
    lease: Option<&Lease>,
) {
    let reference = request.key.trim_matches('"');
    let (state, left_ms) = match lease {
        Some(lease) => (lease.state.as_str(), lease.left_ms),
        None => ("gone", None),
    };
    if left_ms.is_some_and(|left| left > -LATE_MS) {
        return ledger.count("checks", "valid leases");
    }
    let before = arrived.checked_sub(BEFORE).unwrap_or(arrived);
    if ledger.troubles.hit(&[FaultEffect::Sending], process, before, Instant::now()) {
        return ledger.count("checks", "sends during a fault");
    }
    if ledger.troubles.hit(&[FaultEffect::Stepped], process, arrived, arrived) {
        return ledger.count("checks", "leases ended by a clock step");
    }
    ledger.violation(format!(
        "{} {reference} was sent by {process} without a lease: {state}, left {left_ms:?} ms",
        request.method
    ));
}
