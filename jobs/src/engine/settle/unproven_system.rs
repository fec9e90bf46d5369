//! Decides whether an unreadable success reports a booking, if its body does not say so.
//!
//! No list of bodies is complete, so history decides. From a system whose bookings we have read
//! before, such a response is more likely a gateway's page. From any other, it may be the way in
//! which that system confirms every booking.

use entity::tables::booking_proof;
use tokio::time::Instant;

use super::attempt::Attempt;
use crate::booking::adapter::Fault;

/// Whether this fault of a creation counts as a report.
pub(super) async fn counts_as_report(attempt: &Attempt<'_>, why: &Fault) -> bool {
    attempt.settler.raw_adapter().properties().has_own_protocol
        && may_be_success(why, attempt.settings().capabilities.lookup)
        && read_proof(attempt).await != Some(true)
}

/// Reads the proof each time, because a move or a restore can void it. Returns `None` if the read
/// fails for the rest of the present lease.
async fn read_proof(attempt: &Attempt<'_>) -> Option<bool> {
    // If only this read fails, as for a missing grant, the heartbeat keeps renewing the lease. The
    // worker would then retry forever, and a restart would lose the report.
    let deadline = Instant::now() + attempt.live_lease.remaining();
    let read = || async {
        match booking_proof::exists(attempt.settler.keys().db()).await {
            Err(error) if Instant::now() >= deadline => {
                tracing::error!(%error, "cannot read whether the system has confirmed a reservation");
                Ok(None)
            }
            result => result.map(Some),
        }
    };
    attempt.retry_statement(read).await.flatten()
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
