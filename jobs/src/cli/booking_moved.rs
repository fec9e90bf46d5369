//! `reservation-ctl booking moved`

use std::error::Error;

use entity::lifecycle::Keys;
use entity::tables::audit_word::AuditWord;

use super::Action;
use crate::config::{self, BookingArgs};

#[derive(Debug, clap::Args)]
pub struct MovedArgs {
    /// Record any settings, even if they do not find our bookings; DELETE may then leave such a
    /// booking active
    #[arg(long)]
    force: bool,
    #[command(flatten)]
    action: Action,
}

/// Stores these settings as those of our booking system, and writes the audit log.
pub(super) async fn run(
    keys: &Keys,
    booking: &BookingArgs,
    MovedArgs { force, action }: &MovedArgs,
) -> Result<String, Box<dyn Error>> {
    let url = booking.booking_url.as_ref().ok_or("BOOKING_URL is not set: name the new URL")?;
    let origin = url.origin().ascii_serialization();
    let forced = if *force { " (forced)" } else { "" };
    let said = AuditWord::MovedTo.followed_by(&format!("{origin}{forced}"));
    let audit = (!action.dry_run).then(|| action.audit_action(said));
    if !config::identity_check(booking).record_move(keys, *force, audit.as_ref()).await? {
        return Ok("this BOOKING_URL is recorded already".into());
    }
    let changed = if *force { "settings" } else { "BOOKING_URL" };
    Ok(action.done_or_dry_run(&format!(
        "the move to {origin} is recorded; start all processes with the new {changed}"
    )))
}
