//! `reservation-ctl booking moved`

use std::error::Error;

use entity::lifecycle::Keys;

use super::Action;
use crate::config::{self, BookingArgs};

/// Stores these settings as those of our booking system, and writes the audit log.
pub(super) async fn run(
    keys: &Keys,
    booking: &BookingArgs,
    action: &Action,
) -> Result<String, Box<dyn Error>> {
    let url = booking.booking_url.as_ref().ok_or("BOOKING_URL is not set: name the new URL")?;
    let origin = url.origin().ascii_serialization();
    let audit = (!action.dry_run).then(|| action.audit_action(&format!("moved to {origin}")));
    if !config::identity_check(booking).record_move(keys, audit.as_ref()).await? {
        return Ok("this BOOKING_URL is recorded already".into());
    }
    Ok(action.done_or_dry_run(&format!(
        "the move to {origin} is recorded; start all processes with the new BOOKING_URL"
    )))
}
