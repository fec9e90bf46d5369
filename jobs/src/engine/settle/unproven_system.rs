//! Decides whether an unreadable success reports a booking, if its body does not say so.
//!
//! No list of bodies is complete, so history decides. From a system whose bookings we have read
//! before, such a response is more likely a gateway's page. From any other, it may be the way in
//! which that system confirms every booking.

use std::time::Duration;

use entity::tables::booking_proof;
use tokio::time::timeout;

use super::attempt::Attempt;
use crate::booking::adapter::Fault;

/// The report is stored only after the read, so a stop during the read loses it. This limit is well
/// below the default `SHUTDOWN_GRACE`, so a clean stop outlasts a read that is blocked or fails.
const READ_TIMEOUT: Duration = Duration::from_secs(5);

/// Whether this fault of a creation counts as a report.
pub(super) async fn counts_as_report(attempt: &Attempt<'_>, why: &Fault) -> bool {
    attempt.settler.raw_adapter().properties().has_own_protocol
        && may_be_success(why, attempt.settings().capabilities.lookup)
        && !has_proof(attempt).await
}

/// Whether the system has confirmed a reservation. Reads that each time, because a move or a restore
/// can void the proof. A failed read proves nothing.
async fn has_proof(attempt: &Attempt<'_>) -> bool {
    let read = attempt.retry_statement(|| booking_proof::exists(attempt.settler.keys().db()));
    let proof = timeout(READ_TIMEOUT, read).await.unwrap_or_else(|_| {
        tracing::error!(
            reference = %attempt.record.reference,
            "cannot read in time whether the system has confirmed a reservation, so its response \
             counts as a report"
        );
        None
    });
    proof == Some(true)
}

const fn may_be_success(why: &Fault, has_lookups: bool) -> bool {
    match why {
        // Without lookups, only repetitions can fetch the booking that a correct system makes later.
        Fault::Status { status: 202, .. } => has_lookups,
        Fault::Status { status, .. } => matches!(status, 200..300 | 303),
        // These faults have no status, so an oversized error page counts too.
        Fault::Unreadable(_) | Fault::ContentCoding(_) => true,
        _ => false,
    }
}
