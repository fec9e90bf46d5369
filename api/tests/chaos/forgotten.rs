//! Checks sends to a booking system that forgets keys. A later write must follow a conclusive
//! lookup.

use std::time::{Duration, Instant};

use super::booking_request::BookingRequest;
use super::database::Lease;
use super::fault_periods::FaultEffect;
use super::ledger::Ledger;
use super::settings::{REMEMBERED_MS, SETTLES_AFTER};

/// Allowance for the time between the worker's check and the arrival of its call.
const LATE_MS: i64 = 250;
/// How long ago a fault may have started that delays a call or makes two clocks differ.
const BEFORE: Duration = Duration::from_secs(4);

/// From this age of a reference on, a worker may no longer rely on its key being remembered,
/// because its call may be in flight for `SETTLES_AFTER`.
fn limit_ms() -> i64 {
    i64::try_from(REMEMBERED_MS).unwrap_or(i64::MAX)
        - i64::try_from(SETTLES_AFTER.as_millis()).unwrap_or(i64::MAX)
}

/// How long to delay the response to a lookup, so that the key is still remembered when the lookup
/// arrives but not when the response does. `None` if the caller would not wait that long.
pub fn delay_for(age_ms: i64) -> Option<Duration> {
    const AFTER_MS: i64 = LATE_MS + 30;
    const MOST_MS: i64 = 600;
    let left_ms = limit_ms() + AFTER_MS - age_ms;
    (left_ms <= MOST_MS).then(|| Duration::from_millis(u64::try_from(left_ms).unwrap_or(0)))
}

/// Reports a repeated send that no conclusive lookup allowed.
pub fn check_send(ledger: &Ledger, request: &BookingRequest, process: &str, lease: Option<&Lease>) {
    let Some(lease) = lease else { return };
    if lease.age_ms <= limit_ms() + LATE_MS {
        return ledger.count("checks", "sends within the key retention");
    }
    let now = Instant::now();
    let before = now.checked_sub(BEFORE).unwrap_or(now);
    if ledger.troubles.hit(&[FaultEffect::Sending, FaultEffect::Stepped], process, before, now) {
        return ledger.count("checks", "late sends during a fault");
    }
    let (reference, age_ms) = (request.text("reference"), lease.age_ms);
    ledger.violation(format!(
        "{reference} was sent again by {process} when its key may be forgotten: it is {age_ms} \
             ms old"
    ));
}
