//! The values that the engine gives to an adapter and gets back, for the tests of adapters.

use jobs::booking::Context;
use jobs::booking::adapter::{AppliedChange, Fault, WriteReply};

/// A worker's context: unlike an operator's, it tells a pending booking from an unknown outcome.
pub fn worker_context(reference: &str) -> Context<'_> {
    let mut context = Context::new(reference);
    context.awaits_decision = true;
    context
}

pub const fn status_fault(status: u16) -> Fault {
    Fault::Status { status, retry_after: None }
}

pub const fn unreadable(cause: &'static str) -> Fault {
    Fault::Unreadable(Some(cause))
}

/// The reply to a change that has left the booking with this id.
pub fn applied(status: u16, booking_id: &str) -> WriteReply {
    let mut result = AppliedChange::default();
    result.booking_id = Some(booking_id.into());
    WriteReply::Done { status, result }
}
