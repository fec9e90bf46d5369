//! Decides whether an unreadable success reports a booking, if its body does not say so.
//!
//! No list of bodies is complete, so history decides. From a system whose bookings we have read
//! before, such a response is more likely a gateway's page. From any other, it may be the way in
//! which that system confirms every booking.

use entity::tables::booking_proof;

use super::attempt::Attempt;
use crate::booking::adapter::Fault;

/// Whether this fault of a creation counts as a report. The proof is read each time, because a
/// move or a restore can void it. A failed read proves nothing.
pub(super) async fn counts_as_report(attempt: &Attempt<'_>, why: &Fault) -> bool {
    let read_proof = || booking_proof::exists(attempt.settler.keys().db());
    attempt.settler.raw_adapter().properties().has_own_protocol
        && may_be_success(why, attempt.settings().capabilities.lookup)
        && attempt.retry_statement(read_proof).await != Some(true)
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
